# The HTTP API of cairn's registry: on the client port and on --listen-registry-urls. A unit test compares it with
# the routes that the server has and with proto/cairn/v1/registry.proto.
openapi: 3.0.3
info:
  title: cairn registry
  version: v1
  description: >-
    Registration and discovery of services. JSON is protobuf's mapping of cairn.v1.Registry: names in lowerCamelCase
    (the proto's own names are taken, too), 64-bit numbers as strings, unknown fields refused. Every error is an Error.
    While authentication is on, send a login in the header Authorization. docs/reference/calls.md lists the grant that each call
    needs. Status 401 means a missing or bad login, and 403 a missing grant.
servers:
  - url: http://127.0.0.1:8080
  - url: http://127.0.0.1:2379
paths:
  /v1/registry/register:
    post:
      summary: "Adds instances, or replaces those whose (namespace, service, id) is known. Each is a change of its own."
      operationId: register
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RegisterRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RegisterResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/heartbeat:
    post:
      summary: "Says that instances live. Thousands in one message cost little more than one."
      operationId: heartbeat
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HeartbeatRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/HeartbeatResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/deregister:
    post:
      summary: "Removes instances: at once, for everybody who watches."
      operationId: deregister
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DeregisterRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DeregisterResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/drain:
    post:
      summary: "Takes an instance out of use (or back in), whatever its checks say: it finishes what it has, and gets nothing new."
      operationId: drain
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DrainRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DrainResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/set-status:
    post:
      summary: "Sets an instance's state by hand, above its TTL and checks, until it is cleared. Survives a new registration, and an unhealthy one survives a removal by a week."
      operationId: setStatus
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetStatusRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SetStatusResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/edit:
    post:
      summary: "Changes an instance's weight and metadata until its program starts again."
      operationId: edit
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EditRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EditResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/discover:
    get:
      summary: "The instances of one service, ordered by id."
      operationId: getDiscover
      parameters:
        - name: namespace
          in: query
          description: "empty = \"default\""
          schema: {type: string}
        - name: service
          in: query
          schema: {type: string}
          required: true
        - name: tags
          in: query
          description: "All of these."
          schema: {type: array, items: {type: string}}
        - name: version
          in: query
          schema: {type: string}
        - name: metadata
          in: query
          description: "Pairs KEY:VALUE. All of these pairs."
          schema: {type: array, items: {type: string}}
        - name: zone
          in: query
          schema: {type: string}
        - name: only_healthy
          in: query
          description: "PASSING or WARNING."
          schema: {type: boolean}
        - name: limit
          in: query
          description: "0 = all."
          schema: {type: integer, minimum: 0}
        - name: stale
          in: query
          description: "Answer from what this member has, also without a quorum. Otherwise the read is linearizable."
          schema: {type: boolean}
        - name: max_age_ms
          in: query
          description: "With `stale`: UNAVAILABLE when this member has not been in step for longer; 0 = any age."
          schema: {type: string, format: uint64}
        - name: min_revision
          in: query
          description: "Wait (at most a request's time limit) until this member shows at least this revision; 0 = do not wait."
          schema: {type: string, format: int64}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DiscoverResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The instances of one service, ordered by id."
      operationId: discover
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DiscoverRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DiscoverResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/pick:
    get:
      summary: "One instance of a service to use now, chosen by the member that answers."
      operationId: getPick
      parameters:
        - name: namespace
          in: query
          description: "empty = \"default\""
          schema: {type: string}
        - name: service
          in: query
          schema: {type: string}
          required: true
        - name: tags
          in: query
          description: "All of these."
          schema: {type: array, items: {type: string}}
        - name: version
          in: query
          schema: {type: string}
        - name: metadata
          in: query
          description: "Pairs KEY:VALUE. All of these pairs."
          schema: {type: array, items: {type: string}}
        - name: zone
          in: query
          schema: {type: string}
        - name: policy
          in: query
          schema: {$ref: '#/components/schemas/PickPolicy'}
        - name: key
          in: query
          description: "For RING_HASH and MAGLEV, which need it: equal keys get the same instance. 1 to 1024 bytes."
          schema: {type: string}
        - name: from_zone
          in: query
          description: "The caller's own zone: its instances first, others as they are needed."
          schema: {type: string}
        - name: avoid_ids
          in: query
          description: "Ids that are not wanted: those tried already. Up to 100."
          schema: {type: array, items: {type: string}}
        - name: linearizable
          in: query
          description: "Read linearizably. Otherwise the member answers from what it has, also without a quorum."
          schema: {type: boolean}
        - name: max_age_ms
          in: query
          description: "Unless linearizable: UNAVAILABLE when the member has not been in step for longer; 0 = any age."
          schema: {type: string, format: uint64}
        - name: min_revision
          in: query
          description: "Wait (at most a request's time limit) until this member shows at least this revision; 0 = do not wait."
          schema: {type: string, format: int64}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PickResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "One instance of a service to use now, chosen by the member that answers."
      operationId: pick
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PickRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PickResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/services:
    get:
      summary: "The services of a namespace, ordered by name."
      operationId: getListServices
      parameters:
        - name: namespace
          in: query
          description: "empty = \"default\""
          schema: {type: string}
        - name: all_namespaces
          in: query
          schema: {type: boolean}
        - name: limit
          in: query
          description: "0 = all. Go on with after_namespace and after_service."
          schema: {type: integer, minimum: 0}
        - name: after_namespace
          in: query
          schema: {type: string}
        - name: after_service
          in: query
          schema: {type: string}
        - name: prefix
          in: query
          description: "Only names that begin with this text."
          schema: {type: string}
        - name: search
          in: query
          description: "Only names that contain this text. The case of ASCII letters is ignored."
          schema: {type: string}
        - name: only_unhealthy
          in: query
          description: "Only services that are degraded or have an instance that is not healthy."
          schema: {type: boolean}
        - name: worst_first
          in: query
          description: "Lists failing services first, and counts all. Go on with offset."
          schema: {type: boolean}
        - name: offset
          in: query
          description: "With worst_first: skips so many services."
          schema: {type: integer, minimum: 0}
        - name: tag_limit
          in: query
          description: "The most tags of each service; not set = all."
          schema: {type: integer, minimum: 0}
        - name: stale
          in: query
          description: "Answer from what this member has, also without a quorum. Otherwise the read is linearizable."
          schema: {type: boolean}
        - name: max_age_ms
          in: query
          description: "With `stale`: UNAVAILABLE when this member has not been in step for longer; 0 = any age."
          schema: {type: string, format: uint64}
        - name: min_revision
          in: query
          description: "Wait (at most a request's time limit) until this member shows at least this revision; 0 = do not wait."
          schema: {type: string, format: int64}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListServicesResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The services of a namespace, ordered by name."
      operationId: listServices
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListServicesRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListServicesResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/instances:
    get:
      summary: "Searches and counts the instances of one or all services. The worst state comes first."
      operationId: getListInstances
      parameters:
        - name: namespace
          in: query
          description: "Empty = default. Ignored with all_namespaces."
          schema: {type: string}
        - name: all_namespaces
          in: query
          schema: {type: boolean}
        - name: service
          in: query
          description: "Empty = all services."
          schema: {type: string}
        - name: id
          in: query
          description: "Exactly this id."
          schema: {type: string}
        - name: address
          in: query
          description: "Exactly this host name or IP address, without a port."
          schema: {type: string}
        - name: port
          in: query
          description: "Only instances that have this port; 0 = any."
          schema: {type: integer, minimum: 0}
        - name: search
          in: query
          description: "Each text must occur in the id, or in the address with the first port. Case is ignored."
          schema: {type: array, items: {type: string}}
        - name: only_unhealthy
          in: query
          description: "Lists only instances that are not healthy, or held."
          schema: {type: boolean}
        - name: brief
          in: query
          description: "Leaves out tags, metadata and the definitions of checks."
          schema: {type: boolean}
        - name: offset
          in: query
          description: "Skips so many instances."
          schema: {type: integer, minimum: 0}
        - name: limit
          in: query
          description: "0 = 100, at most 1000. An answer also ends at 1 MiB."
          schema: {type: integer, minimum: 0}
        - name: tags
          in: query
          description: "All of these."
          schema: {type: array, items: {type: string}}
        - name: version
          in: query
          schema: {type: string}
        - name: zone
          in: query
          schema: {type: string}
        - name: stale
          in: query
          description: "Answer from what this member has, also without a quorum."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListInstancesResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Searches and counts the instances of one or all services. The worst state comes first."
      operationId: listInstances
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListInstancesRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListInstancesResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/history:
    get:
      summary: "Lists what has happened to instances, with the cause and the user."
      operationId: getServiceHistory
      parameters:
        - name: namespace
          in: query
          description: "Empty = default. Ignored with all_namespaces."
          schema: {type: string}
        - name: all_namespaces
          in: query
          schema: {type: boolean}
        - name: service
          in: query
          description: "Empty = all services."
          schema: {type: string}
        - name: id
          in: query
          description: "Exactly this id."
          schema: {type: string}
        - name: address
          in: query
          description: "Exactly this host name or IP address, without a port."
          schema: {type: string}
        - name: port
          in: query
          description: "The instance's first port."
          schema: {type: integer, minimum: 0}
        - name: since_ms
          in: query
          description: "Milliseconds since 1970."
          schema: {type: string, format: int64}
        - name: until_ms
          in: query
          description: "0 = now."
          schema: {type: string, format: int64}
        - name: limit
          in: query
          description: "The newest events up to this number. 0 = 200, at most 2000."
          schema: {type: integer, minimum: 0}
        - name: offset
          in: query
          description: "Skips so many of the newest events."
          schema: {type: integer, minimum: 0}
        - name: stale
          in: query
          description: "Answer from what this member has, also without a quorum."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ServiceHistoryResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Lists what has happened to instances, with the cause and the user."
      operationId: serviceHistory
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ServiceHistoryRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ServiceHistoryResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/inspect:
    get:
      summary: "Shows one instance with its times, and the rule that keeps it listed."
      operationId: getInspectInstance
      parameters:
        - name: namespace
          in: query
          description: "Empty = default."
          schema: {type: string}
        - name: service
          in: query
          schema: {type: string}
        - name: id
          in: query
          schema: {type: string}
        - name: stale
          in: query
          description: "Answer from what this member has, also without a quorum."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/InspectInstanceResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Shows one instance with its times, and the rule that keeps it listed."
      operationId: inspectInstance
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/InspectInstanceRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/InspectInstanceResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/subscribers:
    get:
      summary: "Who watches what, at which revision: gathered from all members."
      operationId: getSubscribers
      parameters:
        - name: namespace
          in: query
          description: "Both empty = of all services."
          schema: {type: string}
        - name: service
          in: query
          schema: {type: string}
        - name: limit
          in: query
          description: "0 = 1000, at most 10000."
          schema: {type: integer, minimum: 0}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SubscribersResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Who watches what, at which revision: gathered from all members."
      operationId: subscribers
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SubscribersRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SubscribersResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/registry/watch:
    get:
      summary: "The instances of one service, then each change of them."
      operationId: watch
      description: >-
        Server-sent events, one for each WatchResponse, which is its data. Events are named state (part of a full state),
        changes, progress and error. An event with an id is one that the watch can go on from, by Last-Event-ID or
        after_revision.
      parameters:
        - name: namespace
          in: query
          description: "empty = \"default\""
          schema: {type: string}
        - name: service
          in: query
          schema: {type: string}
          required: true
        - name: tags
          in: query
          description: "All of these."
          schema: {type: array, items: {type: string}}
        - name: version
          in: query
          schema: {type: string}
        - name: metadata
          in: query
          description: "Pairs KEY:VALUE. All of these pairs."
          schema: {type: array, items: {type: string}}
        - name: zone
          in: query
          schema: {type: string}
        - name: only_healthy
          in: query
          description: "PASSING or WARNING."
          schema: {type: boolean}
        - name: after_revision
          in: query
          description: "Go on after this revision (of the last response seen), instead of the full state. When what changed since is no longer known, the full state comes with `reset`. 0 = full state."
          schema: {type: string, format: int64}
        - name: client_name
          in: query
          description: "For Subscribers: who is watching. Up to 128 bytes."
          schema: {type: string}
        - name: Last-Event-ID
          in: header
          description: "The id of the last event seen; stands above after_revision."
          schema: {type: string, format: int64}
      responses:
        '200':
          description: Events, for as long as the client stays
          content:
            text/event-stream:
              schema: {type: string}
        default:
          $ref: '#/components/responses/Error'
  /register:
    post:
      summary: "Adds an address to a name."
      operationId: plainRegister
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PlainAddress'}
      responses:
        '200':
          description: Registered
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PlainAddress'}
        default:
          $ref: '#/components/responses/Error'
  /discover/{name}:
    get:
      summary: "One of a name's healthy addresses, in turn by weight."
      operationId: plainDiscover
      parameters:
        - name: name
          in: path
          required: true
          schema: {type: string}
      responses:
        '200':
          description: Found
          headers:
            X-Cairn-Stale-Ms:
              description: "Only while there is no quorum: how old the answer may be."
              schema: {type: integer}
          content:
            application/json:
              schema:
                type: object
                properties:
                  address: {type: string}
        default:
          $ref: '#/components/responses/Error'
  /unregister/{name}:
    delete:
      summary: "Takes all addresses of a name away, or one."
      operationId: plainUnregister
      parameters:
        - name: name
          in: path
          required: true
          schema: {type: string}
        - name: address
          in: query
          schema: {type: string}
      responses:
        '200':
          description: Removed
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  removed: {type: integer}
        default:
          $ref: '#/components/responses/Error'
components:
  responses:
    Error:
      description: "What went wrong, and what to do about it."
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Error'}
  schemas:
    Error:
      type: object
      properties:
        code: {type: string, description: "The name of a gRPC status code: NOT_FOUND, INVALID_ARGUMENT, UNAVAILABLE, …"}
        message: {type: string}
        hint: {type: string}
    PlainAddress:
      type: object
      required: [name, address]
      properties:
        name: {type: string}
        address: {type: string, description: "An IP address or a host name, with or without :PORT."}
    InstanceState:
      type: string
      description: "Whether an instance can be used. What is shown is the worst of TTL and checks, unless a state set by hand stands above it; draining stands above both."
      enum:
        - INSTANCE_STATE_UNSPECIFIED
        - INSTANCE_STATE_STARTING
        - INSTANCE_STATE_PASSING
        - INSTANCE_STATE_WARNING
        - INSTANCE_STATE_CRITICAL
        - INSTANCE_STATE_DRAINING
    Port:
      type: object
      description: "Where an instance listens."
      properties:
        name:
          description: "Of this port among the instance's; may be empty when there is only one. Up to 64 bytes."
          type: string
        number:
          description: "1 to 65535."
          type: integer
          minimum: 0
        protocol:
          description: "As the service's users call it: \"http\", \"grpc\", \"tcp\", …; empty = \"tcp\". Up to 32 bytes."
          type: string
    Instance:
      type: object
      description: "--- What its owner says."
      properties:
        namespace:
          description: "Empty = \"default\"."
          type: string
        service:
          type: string
        id:
          description: "Unique within the service."
          type: string
        address:
          description: "A host name or an IP address, without a port. 1 to 255 bytes."
          type: string
        ports:
          description: "The first is the one meant when nobody asks for another by name. Up to 16; none is allowed (a name for an address)."
          type: array
          items: {$ref: '#/components/schemas/Port'}
        zone:
          description: "Where it runs, as the clients name their own zone. Up to 128 bytes."
          type: string
        weight:
          description: "Its share among instances of the same priority: 0 (only when there is nothing else) to 65535; not set = 1."
          type: integer
          minimum: 0
        priority:
          description: "0 to 65535; lower is used first, as in DNS SRV records."
          type: integer
          minimum: 0
        version:
          description: "Of the program, for selectors. Up to 128 bytes."
          type: string
        tags:
          description: "Up to 256 of up to 1024 bytes each, 64 KiB together; order and repetition mean nothing."
          type: array
          items: {type: string}
        metadata:
          description: "Up to 512 pairs of 72 KiB together; keys up to 256 bytes, values up to 32 KiB. Keys that begin with `consul-` do not count."
          type: object
          additionalProperties: {type: string}
        ttlS:
          description: "Seconds without a heartbeat after which it turns critical (2 to 2592000: shorter ones are raised to the cluster's floor, see RegisterResult.ttl_s). 0 = permanent: no heartbeat, stays until it is deregistered."
          type: integer
          minimum: 0
        removeAfterS:
          description: "Seconds that it stays critical after its TTL ran out before its record is removed; 0 = three times ttl_s. Only with ttl_s."
          type: integer
          minimum: 0
        checks:
          description: "Up to 64."
          type: array
          items: {$ref: '#/components/schemas/Check'}
        state:
          $ref: '#/components/schemas/InstanceState'
        generation:
          description: "Raised by every registration of this id. Heartbeats and expiries carry it; older ones change nothing."
          type: string
          format: int64
        createRevision:
          description: "The store's revision of the first registration and of the last change."
          type: string
          format: int64
        modRevision:
          type: string
          format: int64
        setState:
          description: "Set by hand; UNSPECIFIED = it is not."
          allOf: [{$ref: '#/components/schemas/InstanceState'}]
        draining:
          type: boolean
        expired:
          description: "Its TTL ran out: no heartbeat came in time. If the TTL flaps, the state recovers up to a minute after this field."
          type: boolean
        note:
          description: "The reason of the decision that gives it its state, or else of the last heartbeat with a note. Up to 1024 bytes."
          type: string
        checkStatus:
          description: "In the order of `checks`. From the fifth change of a check within a minute on, a recovery shows up to a minute later."
          type: array
          items: {$ref: '#/components/schemas/CheckStatus'}
        held:
          description: "It has failed, and is shown as it was before: too many of its service failed for all of them to be believed."
          type: boolean
        decisions:
          description: "All that apply, ordered by kind."
          type: array
          items: {$ref: '#/components/schemas/InstanceDecision'}
    InstanceDecision:
      type: object
      description: "What an operator has decided about an instance."
      properties:
        kind:
          type: string
          enum: [KIND_UNSPECIFIED, KIND_DRAIN, KIND_MAINTENANCE, KIND_STATE, KIND_EDIT, KIND_HOST_MAINTENANCE]
        summary: {type: string, description: "The decision in words."}
        author: {type: string, description: "The user. Empty without a login."}
        reason: {type: string, description: "The note that the user has given."}
    Check:
      type: object
      description: "How it is found out whether an instance works: by its owner's word (ttl), or by the members. One of http, tcp, grpc and ttl."
      properties:
        id:
          description: "Unique among the instance's checks: 1 to 64 letters, digits and `. _ - : @ + ~`."
          type: string
        http:
          $ref: '#/components/schemas/HttpCheck'
        tcp:
          $ref: '#/components/schemas/TcpCheck'
        grpc:
          $ref: '#/components/schemas/GrpcCheck'
        ttl:
          $ref: '#/components/schemas/TtlCheck'
        port:
          description: "0 = the instance's first."
          type: integer
          minimum: 0
        intervalMs:
          description: "Between the beginnings of two runs: 1000 to 2592000000 (30 days); 0 = 10000."
          type: integer
          minimum: 0
        timeoutMs:
          description: "100 to 60000; 0 = 5000, or the interval if that is less."
          type: integer
          minimum: 0
        passingAfter:
          description: "So many good runs in a row make it passing (or warning): 1 to 100; 0 = 1."
          type: integer
          minimum: 0
        failingAfter:
          description: "So many bad runs in a row make it critical: 1 to 100; 0 = 3."
          type: integer
          minimum: 0
        beginState:
          description: "What a new check is taken to have come to until its runs say more: PASSING, WARNING or CRITICAL; not set = STARTING. Of kind ttl it counts with every registration; not set = as it was before."
          allOf: [{$ref: '#/components/schemas/InstanceState'}]
        removeAfterS:
          description: "Seconds that it stays critical before the instance is removed; 0 = it never is. Up to 2592000 (30 days)."
          type: integer
          minimum: 0
        address:
          description: "The host name or IP address to connect to; empty = the instance's address."
          type: string
        tlsServerName:
          description: "The server's name in TLS; empty = HttpCheck.host, or else the address."
          type: string
        warningAfter:
          description: "So many bad runs in a row turn a passing check into a warning, until failingAfter is reached: 1 to 100; 0 = never."
          type: integer
          minimum: 0
    HttpCheck:
      type: object
      description: "Status 200 to 299 is good, 429 a warning, all else bad. The answer's body is not read. Up to 10 redirects are followed."
      properties:
        path:
          description: "With its query; empty = \"/\". Up to 1024 bytes."
          type: string
        tls:
          type: boolean
        tlsSkipVerify:
          description: "Takes any certificate."
          type: boolean
        host:
          description: "Sent as Host, and as the server's name in TLS; empty = the instance's address. Up to 255 bytes."
          type: string
        method:
          description: "Empty = GET."
          type: string
        headers:
          description: "Up to 64, with 16 KiB together. Never in a response."
          type: array
          items: {$ref: '#/components/schemas/HttpHeader'}
        body:
          description: "Up to 16 KiB. Never in a response."
          type: string
        disableRedirects:
          description: "A redirect is a failure."
          type: boolean
        redacted:
          description: "Set in responses if headers or a body were left out. A registration that sets it is refused."
          type: boolean
    HttpHeader:
      type: object
      description: "One header of a check's request."
      properties:
        name:
          type: string
        value:
          description: "Without line breaks or other control characters, except tabs."
          type: string
    TcpCheck:
      type: object
      description: "A connection that is taken is good."
      properties:
        tls:
          description: "A TLS handshake must succeed, too."
          type: boolean
        tlsSkipVerify:
          description: "As in HttpCheck."
          type: boolean
    GrpcCheck:
      type: object
      description: "grpc.health.v1.Health/Check: SERVING is good, all else bad."
      properties:
        service:
          description: "Empty = the server as a whole. Up to 128 bytes."
          type: string
        tls:
          type: boolean
        tlsSkipVerify:
          description: "As in HttpCheck."
          type: boolean
    TtlCheck:
      type: object
      description: "A part of the instance that reports for itself: heartbeats that name the check say how it is."
      properties:
        ttlS:
          description: "Seconds without such a heartbeat after which it turns critical. 2 to 2592000 (30 days)."
          type: integer
          minimum: 0
    CheckStatus:
      type: object
      description: "What a check has come to."
      properties:
        id:
          type: string
        state:
          $ref: '#/components/schemas/InstanceState'
        note:
          description: "What the run that decided it was answered."
          type: string
    InstanceId:
      type: object
      description: "Names one instance; with a generation, only in that life of it."
      properties:
        namespace:
          description: "empty = \"default\""
          type: string
        service:
          type: string
        id:
          type: string
        generation:
          description: "0 = whichever there is."
          type: string
          format: int64
    RegistryHeader:
      type: object
      properties:
        clusterId:
          type: string
          format: uint64
        memberId:
          description: "The member that answered."
          type: string
          format: uint64
        revision:
          description: "The store's revision that the answer shows."
          type: string
          format: int64
        ageMs:
          description: "Of a stale read: milliseconds since the member last knew itself in step with a leader; 0 otherwise."
          type: string
          format: uint64
    ReadOptions:
      type: object
      description: "How fresh an answer must be."
      properties:
        stale:
          description: "Answer from what this member has, also without a quorum. Otherwise the read is linearizable."
          type: boolean
        maxAgeMs:
          description: "With `stale`: UNAVAILABLE when this member has not been in step for longer; 0 = any age."
          type: string
          format: uint64
        minRevision:
          description: "Wait (at most a request's time limit) until this member shows at least this revision; 0 = do not wait."
          type: string
          format: int64
    RegisterRequest:
      type: object
      properties:
        instances:
          description: "1 to 1000."
          type: array
          items: {$ref: '#/components/schemas/Instance'}
        ifUnchanged:
          description: "Each replaces only the `generation` that it names, 0 = it must not be there yet. Otherwise its result is NOT_FOUND or FAILED_PRECONDITION, and it changes nothing: read it again. One that drains goes on doing so."
          type: boolean
    RegisterResult:
      type: object
      properties:
        warning:
          description: "The instance is registered, but its owner should log this text."
          type: string
        code:
          description: "A google.rpc.Code; 0 = done."
          type: integer
        error:
          type: string
        generation:
          description: "For heartbeats."
          type: string
          format: int64
        ttlS:
          description: "The TTL that counts; 0 = permanent."
          type: integer
          minimum: 0
    RegisterResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        results:
          description: "In the order of the request."
          type: array
          items: {$ref: '#/components/schemas/RegisterResult'}
    Heartbeat:
      type: object
      properties:
        instance:
          $ref: '#/components/schemas/InstanceId'
        state:
          description: "What the instance says of itself from now on: PASSING, WARNING, CRITICAL or STARTING; not set = as before."
          allOf: [{$ref: '#/components/schemas/InstanceState'}]
        note:
          description: "Why; kept only when the state changes. Up to 1024 bytes."
          type: string
        check:
          description: "The id of a check of kind ttl: it alone is meant, and a state has to be given. Empty = the instance."
          type: string
    HeartbeatRequest:
      type: object
      properties:
        heartbeats:
          description: "1 to 10000."
          type: array
          items: {$ref: '#/components/schemas/Heartbeat'}
    HeartbeatResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        notFound:
          description: "Positions in the request of those that are not known, or of a later generation: register them again if they live. All others have a full TTL again."
          type: array
          items: {type: integer, minimum: 0}
    DeregisterRequest:
      type: object
      properties:
        instances:
          description: "1 to 1000."
          type: array
          items: {$ref: '#/components/schemas/InstanceId'}
    DeregisterResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        notFound:
          description: "Positions in the request of those that were not there (any more)."
          type: array
          items: {type: integer, minimum: 0}
    DrainRequest:
      type: object
      properties:
        instance:
          $ref: '#/components/schemas/InstanceId'
        cancel:
          description: "Back into use."
          type: boolean
        note:
          type: string
    DrainResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        instance:
          $ref: '#/components/schemas/Instance'
    SetStatusRequest:
      type: object
      properties:
        instance:
          $ref: '#/components/schemas/InstanceId'
        state:
          description: "PASSING, WARNING, CRITICAL or STARTING; UNSPECIFIED clears what was set."
          allOf: [{$ref: '#/components/schemas/InstanceState'}]
        note:
          type: string
    SetStatusResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        instance:
          $ref: '#/components/schemas/Instance'
    EditRequest:
      type: object
      properties:
        instance: {$ref: '#/components/schemas/InstanceId'}
        weight: {type: integer, minimum: 0, maximum: 65535, description: "Not set = as before."}
        setMetadata: {type: object, additionalProperties: {type: string}, description: "These pairs are added or replaced."}
        removeMetadata: {type: array, items: {type: string}, description: "These keys are removed first."}
        note: {type: string, description: "Why. Up to 1024 bytes."}
    EditResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/RegistryHeader'}
        instance: {$ref: '#/components/schemas/Instance'}
    Selector:
      type: object
      description: "Which instances of a service are meant. All conditions hold together; an empty one holds always."
      properties:
        tags:
          description: "All of these."
          type: array
          items: {type: string}
        version:
          type: string
        metadata:
          description: "All of these pairs."
          type: object
          additionalProperties: {type: string}
        zone:
          type: string
        onlyHealthy:
          description: "PASSING or WARNING."
          type: boolean
    DiscoverRequest:
      type: object
      properties:
        namespace:
          description: "empty = \"default\""
          type: string
        service:
          type: string
        selector:
          $ref: '#/components/schemas/Selector'
        limit:
          description: "0 = all."
          type: integer
          minimum: 0
        read:
          $ref: '#/components/schemas/ReadOptions'
    DiscoverResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        instances:
          type: array
          items: {$ref: '#/components/schemas/Instance'}
        more:
          description: "There are more than `limit`."
          type: boolean
        degraded:
          description: "Instances of the service are `held`: what is shown as healthy may not be."
          type: boolean
    PickPolicy:
      type: string
      description: "How an instance is chosen among those that can be used. UNSPECIFIED is SMOOTH_WEIGHTED; RING_HASH and MAGLEV choose by a key."
      enum:
        - PICK_POLICY_UNSPECIFIED
        - PICK_POLICY_ROUND_ROBIN
        - PICK_POLICY_SMOOTH_WEIGHTED
        - PICK_POLICY_WEIGHTED_RANDOM
        - PICK_POLICY_RING_HASH
        - PICK_POLICY_MAGLEV
    PickRequest:
      type: object
      properties:
        namespace:
          description: "empty = \"default\""
          type: string
        service:
          description: "NOT_FOUND when no instance of it is registered that the selector selects."
          type: string
        selector:
          $ref: '#/components/schemas/Selector'
        policy:
          $ref: '#/components/schemas/PickPolicy'
        key:
          description: "For RING_HASH and MAGLEV, which need it: a user, a session, a shard. 1 to 1024 bytes."
          type: string
        fromZone:
          description: "The caller's own zone: its instances first, others as they are needed. Up to 128 bytes."
          type: string
        avoidIds:
          description: "Ids that are not wanted: those tried already. Up to 100."
          type: array
          items: {type: string}
        linearizable:
          description: "Read linearizably. Otherwise the member answers from what it has, also without a quorum."
          type: boolean
        maxAgeMs:
          description: "Unless linearizable: UNAVAILABLE when the member has not been in step with a leader for longer; 0 = any age."
          type: string
          format: uint64
        minRevision:
          description: "Wait (at most a request's time limit) until the member shows at least this revision; 0 = do not wait."
          type: string
          format: int64
    PickResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        instance:
          $ref: '#/components/schemas/Instance'
    WatchRequest:
      type: object
      properties:
        namespace:
          description: "empty = \"default\""
          type: string
        service:
          type: string
        selector:
          $ref: '#/components/schemas/Selector'
        afterRevision:
          description: "Go on after this revision (of the last response seen), instead of the full state. When what changed since is no longer known, the full state comes with `reset`. 0 = full state."
          type: string
          format: int64
        clientName:
          description: "For Subscribers: who is watching. Up to 128 bytes."
          type: string
    InstanceChange:
      type: object
      properties:
        removed:
          description: "It is gone, or matches the selector no more: `instance` has its names and mod_revision only."
          type: boolean
        instance:
          description: "As it is now."
          allOf: [{$ref: '#/components/schemas/Instance'}]
    WatchResponse:
      type: object
      properties:
        header:
          description: "`revision`: all changes up to it have been sent. A response without changes is progress."
          allOf: [{$ref: '#/components/schemas/RegistryHeader'}]
        changes:
          type: array
          items: {$ref: '#/components/schemas/InstanceChange'}
        fullState:
          description: "Part of a full state: forget all that came before, at the first of its parts (parts stay under 1 MiB)."
          type: boolean
        fullStateEnd:
          description: "The full state is complete."
          type: boolean
        reset:
          description: "`after_revision` was too old (or newer than all this cluster knows): a full state comes instead."
          type: boolean
        degraded:
          description: "As in DiscoverResponse, whatever the selector selects; a response without changes comes when it changes alone. Not set in early parts of a full state."
          type: boolean
    ListServicesRequest:
      type: object
      properties:
        namespace:
          description: "empty = \"default\""
          type: string
        allNamespaces:
          type: boolean
        limit:
          description: "0 = all. Go on with after_namespace and after_service."
          type: integer
          minimum: 0
        afterNamespace:
          type: string
        afterService:
          type: string
        read:
          $ref: '#/components/schemas/ReadOptions'
        prefix: {type: string, description: "Only names that begin with this text."}
        search: {type: string, description: "Only names that contain this text. The case of ASCII letters is ignored."}
        onlyUnhealthy: {type: boolean, description: "Only services that are degraded or have an instance that is not healthy."}
        worstFirst: {type: boolean, description: "Lists failing services first, and counts all. Go on with offset."}
        offset: {type: integer, minimum: 0, description: "With worst_first: skips so many services."}
        tagLimit: {type: integer, minimum: 0, description: "The most tags of each service; not set = all."}
    ServiceSummary:
      type: object
      properties:
        namespace:
          type: string
        service:
          type: string
        instances:
          type: integer
          minimum: 0
        healthy:
          type: integer
          minimum: 0
        tags:
          description: "Of all its instances, sorted."
          type: array
          items: {type: string}
        modRevision:
          description: "The greatest of its instances; when one of them goes, it may fall."
          type: string
          format: int64
        degraded:
          description: "As in DiscoverResponse."
          type: boolean
        moreTags: {type: integer, minimum: 0, description: "The number of tags beyond the request's tagLimit."}
        held: {type: integer, minimum: 0, description: "How many of the healthy instances have failed, and are held. Missing if there is none."}
        draining: {type: integer, minimum: 0, description: "How many instances are draining. Missing if there is none."}
    ServiceCounts:
      type: object
      properties:
        total: {type: integer, minimum: 0}
        failing: {type: integer, minimum: 0, description: "Degraded, or without a healthy instance."}
        partlyHealthy: {type: integer, minimum: 0}
    ListServicesResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        services:
          type: array
          items: {$ref: '#/components/schemas/ServiceSummary'}
        more:
          type: boolean
        counts: {$ref: '#/components/schemas/ServiceCounts'}
    ListInstancesRequest:
      type: object
      properties:
        namespace: {type: string, description: "Empty = default. Ignored with all_namespaces."}
        allNamespaces: {type: boolean}
        service: {type: string, description: "Empty = all services."}
        id: {type: string, description: "Exactly this id."}
        address: {type: string, description: "Exactly this host name or IP address, without a port."}
        port: {type: integer, minimum: 0, description: "Only instances that have this port; 0 = any."}
        search: {type: array, items: {type: string}, description: "Each text must occur in the id, or in the address with the first port. Case is ignored."}
        onlyUnhealthy: {type: boolean, description: "Lists only instances that are not healthy, or held."}
        brief: {type: boolean, description: "Leaves out tags, metadata and the definitions of checks."}
        offset: {type: integer, minimum: 0, description: "Skips so many instances."}
        limit: {type: integer, minimum: 0, description: "0 = 100, at most 1000. An answer also ends at 1 MiB."}
        selector: {$ref: '#/components/schemas/Selector'}
        read: {$ref: '#/components/schemas/ReadOptions'}
    ListInstancesResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/RegistryHeader'}
        instances: {type: array, items: {$ref: '#/components/schemas/Instance'}}
        more: {type: boolean}
        total: {type: integer, minimum: 0, description: "The number of all instances that meet the conditions."}
        healthy: {type: integer, minimum: 0, description: "How many of them are PASSING or WARNING, and not held."}
    ServiceEvent:
      type: object
      properties:
        timeMs: {type: string, format: int64, description: "Milliseconds since 1970."}
        revision: {type: string, format: int64}
        namespace: {type: string}
        service: {type: string}
        id: {type: string, description: "Empty if the event sums up the waits of many instances."}
        address: {type: string}
        port: {type: integer, minimum: 0}
        kind: {type: string, enum: [KIND_UNSPECIFIED, KIND_REGISTERED, KIND_REPLACED, KIND_CHANGED, KIND_EDITED, KIND_WAITS, KIND_RELEASED, KIND_HELD, KIND_REMOVED, KIND_FLOOD]}
        state: {$ref: '#/components/schemas/InstanceState'}
        previousState: {$ref: '#/components/schemas/InstanceState'}
        cause: {type: string, description: "Why, for people."}
        user: {type: string, description: "Empty without a login, and for expiries and checks."}
        healthy: {type: integer, minimum: 0, description: "Of the service, after the event."}
        instances: {type: integer, minimum: 0}
        callerAddress: {type: string, description: "The IP address from which the change came. Not set for expiries and checks."}
    ServiceHistoryRequest:
      type: object
      properties:
        namespace: {type: string, description: "Empty = default. Ignored with all_namespaces."}
        allNamespaces: {type: boolean}
        service: {type: string, description: "Empty = all services."}
        id: {type: string, description: "Exactly this id."}
        address: {type: string, description: "Exactly this host name or IP address, without a port."}
        port: {type: integer, minimum: 0, description: "The instance's first port."}
        sinceMs: {type: string, format: int64, description: "Milliseconds since 1970."}
        untilMs: {type: string, format: int64, description: "0 = now."}
        limit: {type: integer, minimum: 0, description: "The newest events up to this number. 0 = 200, at most 2000."}
        offset: {type: integer, minimum: 0, description: "Skips so many of the newest events."}
        read: {$ref: '#/components/schemas/ReadOptions'}
    ServiceHealthPoint:
      type: object
      properties:
        timeMs: {type: string, format: int64}
        healthy: {type: integer, minimum: 0}
        instances: {type: integer, minimum: 0}
    ServiceHistoryResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/RegistryHeader'}
        events: {type: array, items: {$ref: '#/components/schemas/ServiceEvent'}, description: "The oldest comes first."}
        more: {type: boolean, description: "Older events match too."}
        completeSinceMs: {type: string, format: int64, description: "The member has every event of the searched services from this time on."}
        nowMs: {type: string, format: int64, description: "The member's clock."}
        points: {type: array, items: {$ref: '#/components/schemas/ServiceHealthPoint'}, description: "The size of the service over time, if the request names one."}
    InspectInstanceRequest:
      type: object
      properties:
        instance: {$ref: '#/components/schemas/InstanceId'}
        read: {$ref: '#/components/schemas/ReadOptions'}
    InspectInstanceResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/RegistryHeader'}
        instance: {$ref: '#/components/schemas/Instance'}
        nowMs: {type: string, format: int64, description: "All times are milliseconds since 1970. 0 = there is none, or it is not known."}
        registeredMs: {type: string, format: int64, description: "Its latest registration."}
        firstRegisteredMs: {type: string, format: int64}
        stateSinceMs: {type: string, format: int64}
        stateIsOlder: {type: boolean, description: "The history does not reach back to the change."}
        lastHeartbeatMs: {type: string, format: int64}
        keptBy: {type: string, description: "member-lost, fleet-silent, few-alive, siblings-silent or held."}
        keptBecause: {type: string, description: "That rule, for people."}
        keptUntilMs: {type: string, format: int64}
        removalMs: {type: string, format: int64}
        problem: {type: string, description: "Why the answer lacks what only the leader knows."}
    SubscribersRequest:
      type: object
      properties:
        namespace:
          description: "Both empty = of all services."
          type: string
        service:
          type: string
        limit:
          description: "0 = 1000, at most 10000."
          type: integer
          minimum: 0
        page: {$ref: '#/components/schemas/SubscriberPage'}
    SubscriberPage:
      type: object
      properties:
        byClientName: {type: boolean, description: "One row for each service and client name, instead of one for each connection."}
        involving: {type: string, description: "Only rows whose service or client has this name."}
        after: {$ref: '#/components/schemas/Subscriber'}
    Subscriber:
      type: object
      properties:
        memberId:
          type: string
          format: uint64
        namespace:
          type: string
        service:
          type: string
        clientName:
          description: "As the client gave it."
          type: string
        peerAddress:
          description: "Host and port the watch comes from."
          type: string
        revision:
          description: "All changes up to it have been handed to the connection."
          type: string
          format: int64
        watchingMs:
          type: string
          format: uint64
        watches: {type: integer, minimum: 0, description: "Only in a page: the number of watches in this row."}
    SubscribersResponse:
      type: object
      properties:
        header:
          $ref: '#/components/schemas/RegistryHeader'
        subscribers:
          type: array
          items: {$ref: '#/components/schemas/Subscriber'}
        more:
          type: boolean
        unanswered:
          type: array
          items: {$ref: '#/components/schemas/Unanswered'}
        watches: {type: integer, minimum: 0, description: "For a page: the number of watches on all pages."}
    Unanswered:
      type: object
      description: "Members whose subscribers are not among these, and why."
      properties:
        memberId:
          type: string
          format: uint64
        reason:
          type: string
