# The keys of etcd's space over plain HTTP: on the client port and on --listen-registry-urls. A unit test compares it
# with the routes that the server has.
openapi: 3.0.3
info:
  title: cairn keys
  version: v1
  description: >-
    Values byte for byte, revisions as entity tags. Numbers of 64 bits are strings in JSON; bytes that are not UTF-8
    stand as {"base64": "…"}. Every error is an Error. While authentication is on, 401 means no login or a bad one, and
    403 means that the caller may not read or write the keys.
security:
  - {}
  - password: []
  - token: []
servers:
  - url: http://127.0.0.1:2379
  - url: http://127.0.0.1:8080
paths:
  /kv/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: All that follows /kv/, slashes included; with keys or prefix, what the keys begin with.
        schema: {type: string}
    get:
      summary: "The value of a key; what begins with a prefix; or changes."
      operationId: get
      parameters:
        - {name: stale, in: query, description: "What this member has, without asking a quorum.", schema: {type: boolean}}
        - {name: revision, in: query, description: "As of this revision of the store.", schema: {type: string, format: int64}}
        - {name: wait, in: query, description: "Hold the answer until the key changes: 30s, 5m, at most 10m.", schema: {type: string}}
        - {name: after, in: query, description: "With wait or watch: what changes after this revision of the store.", schema: {type: string, format: int64}}
        - {name: watch, in: query, description: "Server-sent events, as with Accept: text/event-stream.", schema: {type: boolean}}
        - {name: keys, in: query, description: "The names of all keys that begin with the path.", schema: {type: boolean}}
        - {name: prefix, in: query, description: "All keys that begin with the path, with their values.", schema: {type: boolean}}
        - {name: limit, in: query, description: "With keys or prefix: of a page.", schema: {type: integer, default: 1000, maximum: 10000}}
        - {name: from, in: query, description: "With keys or prefix: what next said on the page before.", schema: {type: string}}
        - {name: If-None-Match, in: header, schema: {type: string}}
        - {name: Last-Event-ID, in: header, schema: {type: string}}
      responses:
        '200':
          description: The value, a Listing with keys or prefix, or events with watch
          headers:
            ETag: {description: The key's mod revision, schema: {type: string}}
            X-Cairn-Revision: {description: The store's revision, schema: {type: string}}
            X-Cairn-Create-Revision: {schema: {type: string}}
            X-Cairn-Mod-Revision: {schema: {type: string}}
            X-Cairn-Version: {description: Changes since the key was made, schema: {type: string}}
            X-Cairn-Lease: {description: 16 hexadecimal digits; absent without a lease, schema: {type: string}}
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
            application/json:
              schema: {$ref: '#/components/schemas/Listing'}
            text/event-stream:
              schema: {type: string}
        '304': {description: The value is the one that If-None-Match names; or nothing has changed while it waited}
        default: {$ref: '#/components/responses/Error'}
    put:
      summary: "Stores the body as the value."
      operationId: put
      parameters:
        - {name: lease, in: query, description: "16 hexadecimal digits.", schema: {type: string}}
        - {name: If-Match, in: header, description: "One tag, or *.", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "Only *: there must be no such key.", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200': {$ref: '#/components/responses/Put'}
        '201': {$ref: '#/components/responses/Put'}
        '412': {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      summary: "Deletes a key, or with prefix all that begin with it."
      operationId: delete
      parameters:
        - {name: prefix, in: query, schema: {type: boolean}}
        - {name: If-Match, in: header, description: "One tag, or *; not with prefix.", schema: {type: string}}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema:
                type: object
                properties:
                  revision: {type: string, format: int64}
                  deleted: {type: string, format: int64}
        '412': {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
components:
  securitySchemes:
    password: {type: http, scheme: basic}
    token: {type: http, scheme: bearer, description: A fixed token or a session token}
  responses:
    Put:
      description: >-
        201 for a new key, 200 for a changed one. A caller who may not read the key always gets 200, with revision alone
        and without ETag.
      headers:
        ETag: {schema: {type: string}}
      content:
        application/json:
          schema:
            type: object
            properties:
              revision: {type: string, format: int64}
              createRevision: {type: string, format: int64}
              version: {type: string, format: int64}
    Error:
      description: What happened, and what to do; with 412 the present ETag, if there is one
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Error'}
  schemas:
    Bytes:
      oneOf:
        - {type: string}
        - type: object
          properties:
            base64: {type: string, format: byte}
    KeyValue:
      type: object
      properties:
        key: {$ref: '#/components/schemas/Bytes'}
        value: {$ref: '#/components/schemas/Bytes'}
        createRevision: {type: string, format: int64}
        modRevision: {type: string, format: int64}
        version: {type: string, format: int64}
        lease: {type: string, description: 16 hexadecimal digits; absent without a lease}
    Listing:
      type: object
      properties:
        revision: {type: string, format: int64}
        count: {type: string, format: int64, description: Of all keys that begin with the prefix}
        keys: {type: array, items: {$ref: '#/components/schemas/Bytes'}}
        kvs: {type: array, items: {$ref: '#/components/schemas/KeyValue'}}
        next: {$ref: '#/components/schemas/Bytes'}
    Error:
      type: object
      required: [code, message, hint]
      properties:
        code: {type: string, description: A gRPC status code by name}
        message: {type: string}
        hint: {type: string}
