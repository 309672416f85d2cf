# The HTTP API of cairn's configuration: on the client port and on --listen-registry-urls. A unit test compares it with
# the routes that the server has and with proto/cairn/v1/config.proto.
openapi: 3.0.3
info:
  title: cairn configuration
  version: v1
  description: >-
    Releases, drafts, rollouts and the effective configuration of clients. JSON is protobuf's mapping of cairn.v1.Config:
    names in lowerCamelCase (the proto's own names are taken, too), 64-bit numbers as strings, unknown fields refused.
    Every error is an Error.
    While authentication is on, send a login in the header Authorization. docs/reference/calls.md lists the grant that each call
    needs. Status 401 means a missing or bad login, and 403 a missing grant.
servers:
  - url: http://127.0.0.1:2379
  - url: http://127.0.0.1:8080
paths:
  /v1/config/get:
    get:
      summary: "The effective configuration of a namespace, as this client is to have it."
      operationId: getConfigByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: id
          in: query
          description: "Stable over restarts and different for each process. Up to 256 bytes."
          schema: {type: string}
        - name: labels
          in: query
          description: "Pairs KEY:VALUE. Up to 64 pairs; keys up to 128, values up to 1024 bytes."
          schema: {type: array, items: {type: string}}
        - name: zone
          in: query
          description: "Up to 128 bytes."
          schema: {type: string}
        - name: keys
          in: query
          description: "Only these keys; empty = all. At most 1000."
          schema: {type: array, items: {type: string}}
        - name: prefix
          in: query
          description: "Only keys that begin with it."
          schema: {type: string}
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
        - name: understands_secrets
          in: query
          description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."
          schema: {type: boolean}
        - name: withhold_secrets
          in: query
          description: "All secrets come withheld, also those that the caller may read."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The effective configuration of a namespace, as this client is to have it."
      operationId: getConfig
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GetConfigRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/list:
    get:
      summary: "Ordered by name."
      operationId: listConfigsByQuery
      parameters:
        - name: search
          in: query
          description: "Only names that contain this text. Case is ignored."
          schema: {type: string}
        - name: prefix
          in: query
          description: "Names that begin with it."
          schema: {type: string}
        - name: limit
          in: query
          description: "0 = 1000, at most 10000. Go on with after."
          schema: {type: integer, minimum: 0}
        - name: after
          in: query
          schema: {type: string}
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
        - name: count_clients
          in: query
          description: "Counts the clients of all members."
          schema: {type: boolean}
        - name: reveal_reasons
          in: query
          description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."
          schema: {type: boolean}
        - name: order
          in: query
          schema: {$ref: '#/components/schemas/ConfigOrder'}
        - name: offset
          in: query
          description: "With an order: skips so many namespaces."
          schema: {type: integer, minimum: 0}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListConfigsResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Ordered by name."
      operationId: listConfigs
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListConfigsRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListConfigsResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/describe:
    get:
      summary: "What is known of one namespace: its newest releases, drafts, rollout, retention."
      operationId: describeConfigByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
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
        - name: count_clients
          in: query
          description: "Counts the clients of all members."
          schema: {type: boolean}
        - name: reveal_reasons
          in: query
          description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DescribeConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "What is known of one namespace: its newest releases, drafts, rollout, retention."
      operationId: describeConfig
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DescribeConfigRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DescribeConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/history:
    get:
      summary: "Newest first, without items and schemas."
      operationId: historyByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: limit
          in: query
          description: "0 = 20, at most 1000."
          schema: {type: integer, minimum: 0}
        - name: before
          in: query
          description: "Only numbers below; 0 = from the newest on."
          schema: {type: string, format: uint64}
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
              schema: {$ref: '#/components/schemas/HistoryResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Newest first, without items and schemas."
      operationId: history
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HistoryRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/HistoryResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/release:
    get:
      summary: "One release with its own items."
      operationId: getReleaseByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: number
          in: query
          description: "0 = the current one."
          schema: {type: string, format: uint64}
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
        - name: understands_secrets
          in: query
          description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."
          schema: {type: boolean}
        - name: withhold_secrets
          in: query
          description: "All secrets come withheld, also those that the caller may read."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetReleaseResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "One release with its own items."
      operationId: getRelease
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GetReleaseRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetReleaseResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/items:
    get:
      summary: "One page of a configuration's items, also of its own hidden ones. Secrets come withheld."
      operationId: listConfigItemsByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: search
          in: query
          description: "This text must occur in the key or the value. Case matters."
          schema: {type: string}
        - name: inherited
          in: query
          description: "True selects the inherited items, and false the namespace's own."
          schema: {type: boolean}
        - name: key
          in: query
          description: "Selects exactly this key, and returns its whole value. Without it, values are cut after 1,024 bytes."
          schema: {type: string}
        - name: offset
          in: query
          description: "Skips so many items."
          schema: {type: integer, minimum: 0}
        - name: limit
          in: query
          description: "0 = 1000, which is also the maximum."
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
              schema: {$ref: '#/components/schemas/ListConfigItemsResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "One page of a configuration's items, also of its own hidden ones. Secrets come withheld."
      operationId: listConfigItems
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListConfigItemsRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListConfigItemsResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/diff:
    get:
      summary: "What differs between two releases, or between a draft and its base."
      operationId: diffReleasesByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: from
          in: query
          description: "0 = nothing at all: everything is new."
          schema: {type: string, format: uint64}
        - name: to
          in: query
          description: "0 = the current one."
          schema: {type: string, format: uint64}
        - name: draft
          in: query
          description: "Instead of both: this draft against its base."
          schema: {type: string}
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
        - name: understands_secrets
          in: query
          description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."
          schema: {type: boolean}
        - name: withhold_secrets
          in: query
          description: "All secrets come withheld, also those that the caller may read."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DiffReleasesResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "What differs between two releases, or between a draft and its base."
      operationId: diffReleases
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DiffReleasesRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DiffReleasesResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/draft:
    get:
      summary: "GetDraft"
      operationId: getDraftByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: draft
          in: query
          description: "empty = \"draft\""
          schema: {type: string}
        - name: items
          in: query
          description: "Answer what the next release would be: all items, not only the edits."
          schema: {type: boolean}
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
        - name: understands_secrets
          in: query
          description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."
          schema: {type: boolean}
        - name: withhold_secrets
          in: query
          description: "All secrets come withheld, also those that the caller may read."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetDraftResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "GetDraft"
      operationId: getDraft
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GetDraftRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetDraftResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/rollout:
    get:
      summary: "The rollout that is under way, or else the last one, with what clients reported."
      operationId: getRolloutByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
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
        - name: reveal_reasons
          in: query
          description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetRolloutResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The rollout that is under way, or else the last one, with what clients reported."
      operationId: getRollout
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GetRolloutRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetRolloutResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/clients:
    get:
      summary: "Which clients watch, and what each has: gathered from all members."
      operationId: listConfigClientsByQuery
      parameters:
        - name: namespace
          in: query
          description: "Empty = all."
          schema: {type: string}
        - name: limit
          in: query
          description: "0 = 1000, at most 10000."
          schema: {type: integer, minimum: 0}
        - name: reveal_reasons
          in: query
          description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."
          schema: {type: boolean}
        - name: worst_first
          in: query
          description: "Lists rejecting clients first, and counts all. It needs a namespace."
          schema: {type: boolean}
        - name: only_needing_restart
          in: query
          description: "Only clients that need a restart, also those of children that inherit from the namespace."
          schema: {type: boolean}
        - name: only_orphaned
          in: query
          description: "Only clients and fetches that miss a deleted namespace."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListConfigClientsResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Which clients watch, and what each has: gathered from all members."
      operationId: listConfigClients
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListConfigClientsRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListConfigClientsResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/edit-draft:
    post:
      summary: "Changes a draft; the first edit makes it, on top of the current release."
      operationId: editDraft
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EditDraftRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EditDraftResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/discard-draft:
    post:
      summary: "DiscardDraft"
      operationId: discardDraft
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DiscardDraftRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DiscardDraftResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/reject-draft:
    post:
      summary: "Turns a draft down with a reason. Nobody can publish it until its next edit."
      operationId: rejectDraft
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RejectDraftRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RejectDraftResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/rebase-draft:
    post:
      summary: "Moves a draft's edits onto the current release. An open conflict gives 409."
      operationId: rebaseDraft
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RebaseDraftRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RebaseDraftResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/plan-import:
    post:
      summary: "Reads a file and answers the edit that imports it. It changes nothing."
      operationId: planImport
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PlanImportRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PlanImportResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/export:
    get:
      summary: "Writes the items of a release as a file, without secrets."
      operationId: exportConfigByQuery
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
        - name: format
          in: query
          schema: {$ref: '#/components/schemas/ConfigFileFormat'}
        - name: release
          in: query
          description: "0 = the current release."
          schema: {type: string, format: uint64}
        - name: effective
          in: query
          description: "Include what parents give. Not together with release."
          schema: {type: boolean}
        - name: prefix
          in: query
          description: "Only keys with this prefix, which is left off."
          schema: {type: string}
        - name: env_names
          in: query
          description: "Write db.host as DB_HOST."
          schema: {type: boolean}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ExportConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "Writes the items of a release as a file, without secrets."
      operationId: exportConfig
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ExportConfigRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ExportConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/check-item:
    post:
      summary: "Says whether an item's value is well formed. It does not apply the schema."
      operationId: checkItem
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CheckItemRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CheckItemResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/publish:
    post:
      summary: "Makes the next release of a draft or of edits: for everybody at once, or by a rollout in steps."
      operationId: publish
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PublishRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PublishResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/rollback:
    post:
      summary: "Makes the next release with all that an earlier one had: items, formats, schema, parents."
      operationId: rollback
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RollbackRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PublishResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/set-retention:
    post:
      summary: "How many releases are kept, and for how long."
      operationId: setRetention
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetRetentionRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SetRetentionResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/delete:
    post:
      summary: "Ends a namespace with all its releases and drafts. Its number goes on: releases published later have higher ones."
      operationId: deleteConfig
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DeleteConfigRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DeleteConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/protect:
    post:
      summary: "Makes namespaces demand a second person, a bake, or both."
      operationId: protect
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ProtectRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ProtectResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/unprotect:
    post:
      summary: "Removes a protection."
      operationId: unprotect
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UnprotectRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UnprotectResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/protections:
    get:
      summary: "The protections of the namespaces that the caller may read."
      operationId: listProtectionsByQuery
      parameters:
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
              schema: {$ref: '#/components/schemas/ListProtectionsResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The protections of the namespaces that the caller may read."
      operationId: listProtections
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListProtectionsRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListProtectionsResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/waiting-drafts:
    get:
      summary: "The drafts that wait for a second person, and that the caller may release."
      operationId: listWaitingDraftsByQuery
      parameters:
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
              schema: {$ref: '#/components/schemas/ListWaitingDraftsResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The drafts that wait for a second person, and that the caller may release."
      operationId: listWaitingDrafts
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListWaitingDraftsRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListWaitingDraftsResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/folder:
    get:
      summary: "The git commits that a folder was last applied from, and the rights that it has given."
      operationId: getFolderByQuery
      parameters:
        - {name: folder, in: query, schema: {type: string}}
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
              schema: {$ref: '#/components/schemas/GetFolderResponse'}
        default:
          $ref: '#/components/responses/Error'
    post:
      summary: "The git commits that a folder was last applied from, and the rights that it has given."
      operationId: getFolder
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GetFolderRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetFolderResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/record-folder:
    post:
      summary: "Notes a folder's git commit, or the rights that it has given."
      operationId: recordFolder
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RecordFolderRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RecordFolderResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/promote-rollout:
    post:
      summary: "The next step; after the last one, and with `complete`, the target becomes everybody's release."
      operationId: promoteRollout
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PromoteRolloutRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetRolloutResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/pause-rollout:
    post:
      summary: "Stops or resumes the clock of a rollout with `bakeS`. The guard goes on meanwhile."
      operationId: pauseRollout
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PauseRolloutRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetRolloutResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/abort-rollout:
    post:
      summary: "Everybody gets the base again."
      operationId: abortRollout
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AbortRolloutRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetRolloutResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/report:
    post:
      summary: "A client says whether it runs on what it was sent."
      operationId: reportConfig
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReportConfigRequest'}
      responses:
        '200':
          description: Done
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReportConfigResponse'}
        default:
          $ref: '#/components/responses/Error'
  /v1/config/watch:
    get:
      summary: "The same, then each change of it. Of a change only the items that differ are sent."
      operationId: watchConfig
      description: >-
        Server-sent events, one for each WatchConfigResponse, which is its data. Events are named state (part of a full
        state), changes, progress and error. What came since the last complete one is one change, to be applied at once; its
        id is where the watch can go on from, by Last-Event-ID.
      parameters:
        - name: namespace
          in: query
          schema: {type: string}
          required: true
        - name: id
          in: query
          description: "Stable over restarts and different for each process. Up to 256 bytes."
          schema: {type: string}
        - name: labels
          in: query
          description: "Pairs KEY:VALUE. Up to 64 pairs; keys up to 128, values up to 1024 bytes."
          schema: {type: array, items: {type: string}}
        - name: zone
          in: query
          description: "Up to 128 bytes."
          schema: {type: string}
        - name: pings
          in: query
          description: "The client answers each event `ping` by repeating its last report, so that a rollout notices if it hangs."
          schema: {type: boolean}
        - name: after_version
          in: query
          description: "Go on from this configuration (GetConfigResponse.version or that of the last complete response), instead of a full state. If its releases are no longer kept, or were published after `after_revision` (by a cluster that was restored from a backup since), a full state comes with `reset`."
          schema: {type: string}
        - name: after_revision
          in: query
          description: "The revision of the last response seen: nothing older is shown, whichever member answers. 0 = whatever there is."
          schema: {type: string, format: int64}
        - name: client_name
          in: query
          description: "For ListConfigClients: what the client calls itself. Up to 128 bytes."
          schema: {type: string}
        - name: Last-Event-ID
          in: header
          description: "The id of the last complete event; stands above after_revision and after_version."
          schema: {type: string}
        - name: understands_secrets
          in: query
          description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."
          schema: {type: boolean}
        - name: withhold_secrets
          in: query
          description: "All secrets come withheld, also those that the caller may read."
          schema: {type: boolean}
      responses:
        '200':
          description: Events, for as long as the client stays
          content:
            text/event-stream:
              schema: {type: string}
        default:
          $ref: '#/components/responses/Error'
components:
  responses:
    Error:
      description: What happened, and what to do
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Error'}
  schemas:
    Error:
      type: object
      required: [code, message, hint]
      properties:
        code: {type: string, description: A gRPC status code by name}
        message: {type: string}
        hint: {type: string}
    ConfigItem:
      type: object
      properties:
        key: {type: string}
        value: {type: string}
        format: {$ref: '#/components/schemas/ConfigFormat'}
        hidden: {type: boolean, description: "The item is not there, and hides one of that key that a parent has. `value` is empty."}
        literalDots: {type: array, items: {type: integer, format: uint32}, description: "The dots of `key` that belong to a name and do not nest, as ascending byte offsets. Exports use them."}
        release: {type: string, format: uint64, description: "The release of `from` in which the item became as it is."}
        from: {type: string, description: "The namespace it comes from; only in effective configurations, and there empty when it is the one asked for."}
        secret: {type: boolean, description: "True: the item is a secret. In a request, an item without this field is a secret if its key is one (docs/guides/secrets.md)."}
        withheld: {type: boolean, description: "The item is a secret, and this answer leaves out its value."}
        ciphertext: {type: string, format: byte, description: "Only members store this field. No answer has it."}
    ConfigParent:
      type: object
      description: "A namespace whose items are had too, where nothing nearer has the key. Of the namespaces at equal distance the one that is named first wins."
      properties:
        namespace: {type: string}
        release: {type: string, format: uint64, description: "Always this release of it; 0 = the one that is current (or that its rollout selects) just then."}
    ConfigParents:
      type: object
      properties:
        parents: {type: array, items: {$ref: '#/components/schemas/ConfigParent'}, description: "At most 8; nobody may be his own ancestor."}
    ConfigEdit:
      type: object
      description: "A change of a release or draft."
      properties:
        clear: {type: boolean, description: "Begin without any items, then do the rest: what is not in `set` is gone."}
        set: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "Adds or replaces."}
        remove: {type: array, items: {type: string}, description: "Keys; those that are not there are passed over."}
        parents: {description: "Set: the parents from now on.", allOf: [{$ref: '#/components/schemas/ConfigParents'}]}
        schema: {type: string, description: "Set: the JSON Schema from now on, empty = none. Up to 256 KiB. It sees an object of the release's own items: by key the parsed document (JSON, YAML, TOML), an object of strings (PROPERTIES) or a string (TEXT). What parents give is not in it: neither can `required` ask for that, nor is a parent's release held to the schemas of its children. Drafts 4 to 2020-12 of JSON Schema, `$ref` within the schema, patterns as RE2 has them. A key such as `db.port` is nested where the schema describes `db`. A schema that was stored below feature level 3 sees whole keys only and ends at draft 7."}
        guard: {description: "Set: the namespace's guard from now on. An edit of only this field makes no release.", allOf: [{$ref: '#/components/schemas/ConfigGuard'}]}
    ConfigGuard:
      type: object
      description: "The plan that each rollout of a namespace follows. Without `plan`, it has none."
      properties:
        plan: {$ref: '#/components/schemas/RolloutPlan'}
        folder: {type: string, description: "The folder of `cairn apply` that has declared it."}
    ConfigRelease:
      type: object
      properties:
        namespace: {type: string}
        number: {type: string, format: uint64, description: "1, 2, …: never used twice."}
        base: {type: string, format: uint64, description: "The release that was current when it was published; 0 = there was none."}
        author: {type: string, description: "Who published it. While authentication is on, this is the caller's user. Otherwise the client chooses the text."}
        comment: {type: string}
        timeMs: {type: string, format: int64, description: "Milliseconds since 1970, for display: order is by number. Never before that of an earlier release."}
        revision: {type: string, format: int64, description: "The store's revision that published it."}
        items: {type: integer, minimum: 0}
        bytes: {type: string, format: uint64, description: "Of keys and values."}
        parents: {type: array, items: {$ref: '#/components/schemas/ConfigParent'}}
        schema: {type: string}
        restored: {type: string, format: uint64, description: "The release whose content a rollback restored; 0 = it was none."}
        state: {$ref: '#/components/schemas/ReleaseState'}
        forced: {type: boolean, description: "It was published although it breaks its schema."}
        authorRemark: {type: string, description: "What the client sent as author, if `author` is the caller's user."}
        editors: {type: array, items: {type: string}, description: "Who wrote the draft that `author` has released."}
        undo: {type: boolean, description: "It went back to the content before, without what a protection demands."}
        emergency: {type: string, description: "The reason that somebody gave to override a protection."}
    ConfigHeader:
      type: object
      properties:
        clusterId: {type: string, format: uint64}
        memberId: {type: string, format: uint64, description: "The member that answered."}
        revision: {type: string, format: int64, description: "The store's revision that the answer shows."}
        ageMs: {type: string, format: uint64, description: "Of a stale read: milliseconds since the member last knew itself in step with a leader; 0 otherwise."}
    ConfigClientIdentity:
      type: object
      description: "Who asks. It decides what a rollout gives; without an id it is always the base."
      properties:
        id: {type: string, description: "Stable over restarts and different for each process. Up to 256 bytes."}
        labels: {type: object, additionalProperties: {type: string}, description: "Up to 64 pairs; keys up to 128, values up to 1024 bytes."}
        zone: {type: string, description: "Up to 128 bytes."}
        runId: {type: string, description: "A random text of up to 64 bytes, which stays the same over reconnections. It lets a rollout notice a restart."}
    GetConfigRequest:
      type: object
      properties:
        namespace: {type: string}
        client: {$ref: '#/components/schemas/ConfigClientIdentity'}
        keys: {type: array, items: {type: string}, description: "Only these keys; empty = all. At most 1000."}
        prefix: {type: string, description: "Only keys that begin with it."}
        read: {$ref: '#/components/schemas/ReadOptions'}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
    GetConfigResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        items: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "Ordered by key; hidden ones are left out."}
        version: {type: string, description: "Names the configuration as a whole: equal on all members exactly when all releases that make it up are. For ReportConfig and WatchConfigRequest.after_version. Up to 8 KiB."}
        release: {type: string, format: uint64, description: "Of the namespace itself; 0 = it has no release."}
        changedRevision: {type: string, format: int64, description: "The revision since which this configuration is as it is."}
    WatchConfigRequest:
      type: object
      properties:
        namespace: {type: string}
        client: {$ref: '#/components/schemas/ConfigClientIdentity'}
        afterVersion: {type: string, description: "Go on from this configuration (GetConfigResponse.version or that of the last complete response), instead of a full state. If its releases are no longer kept, or were published after `after_revision` (by a cluster that was restored from a backup since), a full state comes with `reset`."}
        afterRevision: {type: string, format: int64, description: "The revision of the last response seen: nothing older is shown, whichever member answers. 0 = whatever there is."}
        clientName: {type: string, description: "For ListConfigClients: what the client calls itself. Up to 128 bytes."}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
    WatchConfigResponse:
      type: object
      properties:
        header: {description: "`revision`: the configuration is known to be as sent up to it. A complete response without changes is progress.", allOf: [{$ref: '#/components/schemas/ConfigHeader'}]}
        items: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "Added or changed."}
        removed: {type: array, items: {type: string}, description: "Gone."}
        fullState: {type: boolean, description: "The configuration begins anew with the first of the responses that say so."}
        complete: {type: boolean, description: "All of this change has been sent: apply what came since the last complete response, at once."}
        reset: {type: boolean, description: "`after_version` was not known any more: a full state comes instead."}
        version: {type: string, description: "With `complete`: as in GetConfigResponse."}
        release: {type: string, format: uint64}
        changedRevision: {type: string, format: int64}
        unknownNamespace: {type: boolean, description: "The cluster has never heard of the namespace. A client that has a release should keep it."}
    EditDraftRequest:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string, description: "Empty = \"draft\"."}
        edit: {$ref: '#/components/schemas/ConfigEdit'}
        author: {type: string, description: "Who edits. The caller's user replaces it while authentication is on. Up to 128 bytes."}
        restart: {type: boolean, description: "Begin the draft anew on top of the current release."}
        seen: {description: "If set, the call fails with 409 when the edit would replace a change of an item that the caller has not seen.", allOf: [{$ref: '#/components/schemas/ConfigSeen'}]}
        comment: {type: string, description: "If set, it replaces the draft's comment. Up to 4096 bytes."}
        draftRevision: {type: string, format: int64, description: "If set, the call fails with 409 when the draft has another revision by now."}
    ConfigSeen:
      type: object
      properties:
        release: {type: string, format: uint64, description: "The release that was current when the editing began; 0 = there was none."}
        draftRevision: {type: string, format: int64, description: "The draft's revision; 0 = the editor showed none of its edits."}
    ConfigDraft:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string}
        base: {type: string, format: uint64, description: "The release that was current when it was begun."}
        author: {type: string, description: "Of the last edit."}
        timeMs: {type: string, format: int64}
        revision: {type: string, format: int64}
        edits: {type: integer, minimum: 0, description: "Items that it sets or removes."}
        bytes: {type: string, format: uint64, description: "Of its edits' keys and values; at most twice what a release may have."}
        editors: {type: array, items: {type: string}, description: "All who have edited it. Empty if they are unknown."}
        comment: {type: string, description: "Why its editors want it. Its release gets this comment, unless the publisher writes one."}
        rejection: {$ref: '#/components/schemas/DraftRejection'}
    DraftRejection:
      type: object
      description: A reviewer has turned the draft down since its last edit.
      properties:
        author: {type: string}
        reason: {type: string}
        timeMs: {type: string, format: int64}
    RejectDraftRequest:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string, description: "Empty = \"draft\"."}
        reason: {type: string, description: "What the editors should know. Required; up to 4096 bytes."}
        author: {type: string}
        draftRevision: {type: string, format: int64, description: "If not 0, the call fails with 409 unless the draft has this revision."}
    RejectDraftResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        draft: {$ref: '#/components/schemas/ConfigDraft'}
    EditDraftResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        draft: {$ref: '#/components/schemas/ConfigDraft'}
        warnings: {type: array, items: {type: string}, description: "Sentences for a person."}
    GetDraftRequest:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string, description: "empty = \"draft\""}
        items: {type: boolean, description: "Answer what the next release would be: all items, not only the edits."}
        read: {$ref: '#/components/schemas/ReadOptions'}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
    GetDraftResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        draft: {$ref: '#/components/schemas/ConfigDraft'}
        edit: {description: "All of its edits together.", allOf: [{$ref: '#/components/schemas/ConfigEdit'}]}
        items: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "With GetDraftRequest.items, ordered by key."}
        demands: {$ref: '#/components/schemas/ConfigDemands'}
        reviewObstacle: {type: string, description: "Why the caller cannot be the second person."}
        guard: {$ref: '#/components/schemas/ConfigGuard'}
    DiscardDraftRequest:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string, description: "empty = \"draft\""}
        draftRevision: {type: string, format: int64, description: "If set, the call fails with 409 when the draft has another revision by now."}
    DiscardDraftResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
    RebaseDraftRequest:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string, description: "Empty = \"draft\"."}
        author: {type: string}
        keep: {type: array, items: {type: string}, description: "The keys of conflicting items whose edits the draft keeps."}
        drop: {type: array, items: {type: string}, description: "The keys of conflicting items whose edits the draft loses. A draft on the current release can lose any edit."}
        others: {$ref: '#/components/schemas/RebaseChoice'}
        seen: {description: "If set, the call fails with 409 when the current release or the draft is another one by now.", allOf: [{$ref: '#/components/schemas/ConfigSeen'}]}
        dryRun: {type: boolean, description: "Answer the conflicts, and change nothing."}
    RebaseDraftResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        draft: {$ref: '#/components/schemas/ConfigDraft'}
        conflicts: {description: "`before` is the release's item, and `after` is the draft's. Secrets are withheld.", allOf: [{$ref: '#/components/schemas/ConfigDiff'}]}
        warnings: {type: array, items: {type: string}, description: "Sentences for a person."}
    PublishRequest:
      type: object
      properties:
        namespace: {type: string}
        draft: {type: string, description: "Publish this draft (which ends it); empty = none. Its base must still be the current release."}
        edit: {description: "Publish this change of the current release; not together with a draft.", allOf: [{$ref: '#/components/schemas/ConfigEdit'}]}
        base: {type: string, format: uint64, description: "The release that must be current: 0 = there is none yet, not set = whichever. Of a draft: not set = the draft's base."}
        author: {type: string, description: "Up to 128 bytes."}
        comment: {type: string, description: "Up to 4096 bytes."}
        force: {type: boolean, description: "Although it breaks its schema. What is not well formed is refused even so."}
        abortRollout: {type: boolean, description: "End the rollout that is under way in the same revision; otherwise a publication meanwhile is refused."}
        rollout: {description: "Set: only for the clients that its first step selects, for now.", allOf: [{$ref: '#/components/schemas/RolloutPlan'}]}
        dryRun: {type: boolean, description: "Check everything and answer the release and the difference, but publish nothing."}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
        draftRevision: {type: string, format: int64, description: "If not 0, the call fails with ABORTED unless this is the revision of the draft."}
        emergency: {type: string, description: "A reason that overrides a protection. Up to 1024 bytes. Needs the right `config approve`."}
    RollbackRequest:
      type: object
      properties:
        namespace: {type: string}
        to: {type: string, format: uint64, description: "Whose content the next release is to have."}
        base: {type: string, format: uint64, description: "As in PublishRequest."}
        author: {type: string}
        comment: {type: string}
        force: {type: boolean, description: "Although it breaks the schema that is current today."}
        abortRollout: {type: boolean}
        rollout: {$ref: '#/components/schemas/RolloutPlan'}
        dryRun: {type: boolean}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
        keepSecrets: {type: boolean, description: "The namespace's own secrets stay as they are now, also where the call would otherwise ask for a choice."}
        emergency: {type: string, description: "A reason that overrides a protection. Up to 1024 bytes. Needs the right `config approve`."}
        restoreSecrets: {type: boolean, description: "The secrets get the values of that release."}
    PublishResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        release: {$ref: '#/components/schemas/ConfigRelease'}
        rollout: {description: "With a rollout.", allOf: [{$ref: '#/components/schemas/Rollout'}]}
        diff: {description: "From the base; with dry_run only.", allOf: [{$ref: '#/components/schemas/ConfigDiff'}]}
        unchanged: {type: boolean, description: "It was already so: nothing was published, and `release` is the current one."}
        warnings: {type: array, items: {type: string}, description: "Sentences for a person, for example that the new schema matches no item."}
        olderSecrets: {type: array, items: {type: string}, description: "Of a rollback: the secrets that differ in the earlier release."}
        featureLevel: {type: integer, minimum: 0, description: "With dry_run only: the cluster's feature level."}
    PlanImportRequest:
      type: object
      properties:
        namespace: {type: string}
        format: {$ref: '#/components/schemas/ConfigFileFormat'}
        content: {type: string, description: "The text of the file."}
        prefix: {type: string, description: "Put before each key."}
        replace: {type: boolean, description: "Also remove the items with the prefix that the file lacks, except secrets."}
        profiles: {type: array, items: {type: string}, description: "Merge the documents of these Spring profiles."}
        draft: {type: string, description: "Compare with this draft if it exists, and otherwise with the current release."}
        secretPatterns: {type: array, items: {type: string}, description: "Marks the items whose keys match as secrets. `*` stands for any text, and case is ignored."}
    PlanImportResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        edit: {$ref: '#/components/schemas/ConfigEdit'}
        base: {type: string, format: uint64, description: "The current release or the draft's base; 0 = there is none."}
        items: {type: integer, minimum: 0, description: "How many items the file has."}
        blankSecrets: {type: array, items: {type: string}, description: "The secrets for which the file has no value. The edit leaves them alone."}
    ExportConfigRequest:
      type: object
      properties:
        namespace: {type: string}
        format: {$ref: '#/components/schemas/ConfigFileFormat'}
        release: {type: string, format: uint64, description: "0 = the current release."}
        effective: {type: boolean, description: "Include what parents give. Not together with release."}
        prefix: {type: string, description: "Only keys with this prefix, which is left off."}
        envNames: {type: boolean, description: "Write db.host as DB_HOST."}
        withoutSecrets: {type: boolean, description: "Without it, the call fails if the file would lack a secret."}
    ExportConfigResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        content: {type: string, description: "The text of the file."}
        release: {type: string, format: uint64}
        secretKeys: {type: array, items: {type: string}, description: "The secrets, which the file lacks."}
        hiddenKeys: {type: array, items: {type: string}, description: "The hidden items that the file lacks, because its format has no null."}
    CheckItemRequest:
      type: object
      properties:
        namespace: {type: string}
        item: {$ref: '#/components/schemas/ConfigItem'}
        draft: {type: string, description: "The draft that the item is meant for, if any."}
    CheckItemResponse:
      type: object
      properties:
        problem: {type: string, description: "What is wrong, and in which line. Empty if the value is well formed."}
        secret: {type: boolean, description: "The item would be stored as a secret."}
    ListConfigsRequest:
      type: object
      properties:
        prefix: {type: string, description: "Names that begin with it."}
        limit: {type: integer, minimum: 0, description: "0 = 1000, at most 10000. Go on with after."}
        after: {type: string}
        read: {$ref: '#/components/schemas/ReadOptions'}
        countClients: {type: boolean, description: "Counts the clients of all members."}
        search: {type: string, description: "Only names that contain this text. Case is ignored."}
        revealReasons: {type: boolean, description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."}
        order: {$ref: '#/components/schemas/ConfigOrder'}
        offset: {type: integer, minimum: 0, description: "With an order: skips so many namespaces."}
    ConfigRejection:
      type: object
      properties:
        reason: {type: string}
        clients: {type: integer, minimum: 0, description: "How many clients gave this reason."}
        clientId: {type: string, description: "The id of one of these clients."}
        namespace: {type: string, description: "The namespace that these clients watch."}
    ConfigClientCounts:
      type: object
      properties:
        running: {type: integer, minimum: 0, description: "These clients have reported that they use the current release."}
        lagging: {type: integer, minimum: 0, description: "These clients have not got it yet, or have reported only on an earlier one."}
        rejecting: {type: integer, minimum: 0, description: "These clients have reported that they did not take it."}
        silent: {type: integer, minimum: 0, description: "These clients have got it, and have never reported."}
        inRollout: {type: integer, minimum: 0, description: "These clients have the target of a rollout instead."}
        leftAfterRejecting: {type: integer, minimum: 0, description: "These clients rejected it and left within the last 10 minutes."}
        rejected: {type: boolean, description: "A client rejects it, or clients have left after rejecting it and no client runs it."}
        rejections: {type: array, items: {$ref: '#/components/schemas/ConfigRejection'}, description: "Up to five reasons. The most frequent one comes first."}
        unansweredMembers: {type: integer, minimum: 0, description: "The clients of so many members are not counted."}
        needingRestart: {type: integer, minimum: 0, description: "Of the running clients, these use the release only after a restart."}
        unhealthy: {type: integer, minimum: 0, description: "Of all counted clients, these say that they are unhealthy."}
    ConfigSummary:
      type: object
      properties:
        namespace: {type: string}
        release: {type: string, format: uint64, description: "The current release; 0 = there is none yet."}
        items: {type: integer, minimum: 0}
        bytes: {type: string, format: uint64}
        modRevision: {type: string, format: int64, description: "Of the last change of anything but drafts."}
        rollingOut: {type: boolean, description: "A rollout is under way."}
        drafts: {type: integer, minimum: 0}
        clients: {$ref: '#/components/schemas/ConfigClientCounts'}
        publishedMs: {type: string, format: int64, description: "With an order: when the newest release was published."}
        aborted: {type: boolean, description: "With an order: the rollout of the newest release was aborted."}
        rolloutRejections: {type: integer, minimum: 0, description: "With an order: how many clients have rejected the release of the running rollout."}
        guarded: {type: boolean, description: "It has a stored guard."}
    ConfigCounts:
      type: object
      properties:
        total: {type: integer, minimum: 0}
        rejected: {type: integer, minimum: 0, description: "Only counted for CONFIG_ORDER_WORST_FIRST."}
        aborted: {type: integer, minimum: 0}
        rollingOut: {type: integer, minimum: 0}
        rejectedRollouts: {type: integer, minimum: 0, description: "How many of the running rollouts a client has rejected."}
    ListConfigsResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigSummary'}}
        more: {type: boolean}
        knowsSecrets: {type: boolean, description: "Always true. See knowsCanaries."}
        knowsBaking: {type: boolean, description: "Always true. See knowsCanaries."}
        knowsCanaries: {type: boolean, description: "Always true. A cluster below feature level 14 leaves it out, and may ignore fields of this API, such as the mark of a secret."}
        knowsGuards: {type: boolean, description: "True from feature level 15 on. Older members ignore the guard of an edit."}
        counts: {$ref: '#/components/schemas/ConfigCounts'}
    ConfigRetention:
      type: object
      properties:
        releases: {type: integer, minimum: 0, description: "1 to 1000; 0 = 100. The current release, those of a rollout and those that a child has pinned are kept in any case."}
        maxAgeS: {type: string, format: uint64, description: "Releases that are older are not kept, whatever their number; 0 = no limit. Looked at with each publication."}
    DescribeConfigRequest:
      type: object
      properties:
        namespace: {type: string}
        read: {$ref: '#/components/schemas/ReadOptions'}
        countClients: {type: boolean, description: "Counts the clients of all members."}
        revealReasons: {type: boolean, description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."}
    DescribeConfigResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        summary: {$ref: '#/components/schemas/ConfigSummary'}
        current: {description: "The current release, without items.", allOf: [{$ref: '#/components/schemas/ConfigRelease'}]}
        newest: {type: string, format: uint64, description: "The newest number given; the oldest that is kept."}
        oldest: {type: string, format: uint64}
        drafts: {type: array, items: {$ref: '#/components/schemas/ConfigDraft'}}
        retention: {$ref: '#/components/schemas/ConfigRetention'}
        rollout: {description: "The one under way, if any.", allOf: [{$ref: '#/components/schemas/Rollout'}]}
        children: {type: array, items: {type: string}, description: "Namespaces that have this one for a parent."}
        demands: {$ref: '#/components/schemas/ConfigDemands'}
        guard: {$ref: '#/components/schemas/ConfigGuard'}
    SetRetentionRequest:
      type: object
      properties:
        namespace: {type: string}
        retention: {$ref: '#/components/schemas/ConfigRetention'}
        emergency: {type: string, description: "A reason that overrides a protection. Up to 1024 bytes. Needs the right `config approve`."}
    SetRetentionResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        retention: {$ref: '#/components/schemas/ConfigRetention'}
    DeleteConfigRequest:
      type: object
      properties:
        namespace: {type: string, description: "FAILED_PRECONDITION when other namespaces have it for a parent."}
        base: {type: string, format: uint64, description: "Only if this release is current (0 = none, drafts alone); unset: whichever is."}
        author: {type: string, description: "Who does it. The caller's user replaces it while authentication is on. Up to 128 bytes."}
        abortRollout: {type: boolean, description: "Also when a rollout is under way; otherwise this is refused meanwhile."}
        emergency: {type: string, description: "A reason that overrides a protection. Up to 1024 bytes. Needs the right `config approve`."}
        despiteClients: {type: boolean, description: "Without it, the call fails while clients use the namespace."}
    DeleteConfigResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        was: {type: string, format: uint64, description: "The release that was current; 0 = none."}
    ConfigProtection:
      type: object
      properties:
        scope: {type: string, description: "A tenant, tenant/environment, or a whole namespace."}
        review: {type: boolean, description: "Somebody who has not edited a draft must release it."}
        minBakeS: {type: integer, minimum: 0, description: "Each release must be a rollout with at least this bake. Up to 7 days."}
        pipelineUsers: {type: array, items: {type: string}, description: "These users need no second person. Up to 16."}
    ConfigDemands:
      type: object
      properties:
        protections: {type: array, items: {type: string}, description: "The scopes of the protections that cover the namespace."}
        review: {type: boolean, description: "The caller's next release needs a second person."}
        minBakeS: {type: integer, minimum: 0, description: "It needs at least this bake; 0 = none."}
    ProtectRequest:
      type: object
      properties:
        protection: {$ref: '#/components/schemas/ConfigProtection'}
    ProtectResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        warnings: {type: array, items: {type: string}, description: "Sentences for a person."}
    UnprotectRequest:
      type: object
      properties:
        scope: {type: string}
    UnprotectResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
    ListProtectionsRequest:
      type: object
      properties:
        read: {$ref: '#/components/schemas/ReadOptions'}
    ListProtectionsResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        protections: {type: array, items: {$ref: '#/components/schemas/ConfigProtection'}}
    ListWaitingDraftsRequest:
      type: object
      properties:
        read: {$ref: '#/components/schemas/ReadOptions'}
    ListWaitingDraftsResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        drafts: {type: array, items: {$ref: '#/components/schemas/ConfigDraft'}}
        more: {type: boolean}
    FolderCommit:
      type: object
      properties:
        folder: {type: string}
        namespace: {type: string, description: "One of the folder's namespaces. Empty for a folder with rights."}
        only: {type: boolean, description: "Only that namespace has got the commit."}
        id: {type: string}
        unixS: {type: string, format: int64}
    FolderRights:
      type: object
      properties:
        folder: {type: string}
        hashes: {type: array, items: {type: string, format: uint64}}
        removed: {type: array, items: {type: string, format: uint64}}
    RecordFolderRequest:
      type: object
      properties:
        rights: {$ref: '#/components/schemas/FolderRights'}
        commit: {$ref: '#/components/schemas/FolderCommit'}
    RecordFolderResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
    GetFolderRequest:
      type: object
      properties:
        folder: {type: string}
        read: {$ref: '#/components/schemas/ReadOptions'}
    GetFolderResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        commits: {type: array, items: {$ref: '#/components/schemas/FolderCommit'}}
        rights: {$ref: '#/components/schemas/FolderRights'}
    HistoryRequest:
      type: object
      properties:
        namespace: {type: string}
        limit: {type: integer, minimum: 0, description: "0 = 20, at most 1000."}
        before: {type: string, format: uint64, description: "Only numbers below; 0 = from the newest on."}
        read: {$ref: '#/components/schemas/ReadOptions'}
    HistoryResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        releases: {type: array, items: {$ref: '#/components/schemas/ConfigRelease'}}
        more: {type: boolean}
    GetReleaseRequest:
      type: object
      properties:
        namespace: {type: string}
        number: {type: string, format: uint64, description: "0 = the current one."}
        read: {$ref: '#/components/schemas/ReadOptions'}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
    GetReleaseResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        release: {$ref: '#/components/schemas/ConfigRelease'}
        items: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "Ordered by key."}
    ListConfigItemsRequest:
      type: object
      properties:
        namespace: {type: string}
        search: {type: string, description: "This text must occur in the key or the value. Case matters."}
        inherited: {type: boolean, description: "True selects the inherited items, and false the namespace's own."}
        key: {type: string, description: "Selects exactly this key, and returns its whole value. Without it, values are cut after 1,024 bytes."}
        offset: {type: integer, minimum: 0, description: "Skips so many items."}
        limit: {type: integer, minimum: 0, description: "0 = 1000, which is also the maximum."}
        read: {$ref: '#/components/schemas/ReadOptions'}
    ListConfigItemsResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        items: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "Ordered by key."}
        total: {type: integer, minimum: 0, description: "The number of matching items on all pages."}
        release: {type: string, format: uint64, description: "The namespace's current release; 0 = it has none."}
    DiffReleasesRequest:
      type: object
      properties:
        namespace: {type: string}
        from: {type: string, format: uint64, description: "0 = nothing at all: everything is new."}
        to: {type: string, format: uint64, description: "0 = the current one."}
        draft: {type: string, description: "Instead of both: this draft against its base."}
        read: {$ref: '#/components/schemas/ReadOptions'}
        understandsSecrets: {type: boolean, description: "The caller checks `withheld` of each item. A secret that it may not read then comes withheld, and the call succeeds."}
        withholdSecrets: {type: boolean, description: "All secrets come withheld, also those that the caller may read."}
    ConfigItemChange:
      type: object
      description: "One item in two releases; at least one of them has it."
      properties:
        key: {type: string}
        before: {description: "Not set = it was, or is, not there.", allOf: [{$ref: '#/components/schemas/ConfigItem'}]}
        after: {$ref: '#/components/schemas/ConfigItem'}
    ConfigDiff:
      type: object
      properties:
        from: {type: string, format: uint64}
        to: {type: string, format: uint64}
        items: {type: array, items: {$ref: '#/components/schemas/ConfigItemChange'}, description: "Ordered by key."}
        schemaChanged: {type: boolean}
        parentsChanged: {type: boolean}
        more: {type: boolean, description: "There are more changes than fit a response (4 MiB)."}
        inherited: {type: array, items: {$ref: '#/components/schemas/ConfigItemChange'}, description: "For a draft: how the values from parents change."}
        overridden: {type: array, items: {$ref: '#/components/schemas/ConfigItem'}, description: "For a draft: the items of new parents that nearer ones override."}
        guardChanged: {type: boolean, description: "For a draft or a dry run: it changes the namespace's guard."}
    DiffReleasesResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        diff: {$ref: '#/components/schemas/ConfigDiff'}
    RolloutSelector:
      type: object
      description: "Clients. All conditions hold together; an empty one holds always."
      properties:
        labels: {type: object, additionalProperties: {type: string}, description: "All of these pairs."}
        cidrs: {type: array, items: {type: string}, description: "One of these networks, \"10.1.0.0/16\" or \"2001:db8::/32\", has the address that the connection comes from. Up to 64."}
        zones: {type: array, items: {type: string}, description: "One of these. Up to 64."}
        percent: {type: number, format: double, description: "Of all clients that the other conditions select, chosen by a hash of rollout and client id: 0 to 100 in steps of 0.01; not set = all of them. To raise it adds clients and takes none away."}
    RolloutStep:
      type: object
      properties:
        selectors: {type: array, items: {$ref: '#/components/schemas/RolloutSelector'}, description: "Clients that any of these selects. At least 1, at most 16."}
    RolloutMetric:
      type: object
      properties:
        name: {type: string, description: "Unique within the plan. 1 to 64 letters, digits and any of _-."}
        query: {type: string, description: "PromQL that gives one number. Up to 4 KiB."}
        max: {type: number, format: double, description: "A higher value breaks the limit. Set this or `min`."}
        min: {type: number, format: double, description: "A lower value breaks the limit."}
        forS: {type: integer, minimum: 0, description: "The rollout aborts when the time beyond the limit adds up to this in one step. 0 = twice the query's longest range, and at least two minutes."}
    RolloutMetricState:
      type: object
      properties:
        name: {type: string}
        value: {type: number, format: double, description: "The latest value. Not set = there is no fresh one, and `problem` says why."}
        problem: {type: string}
        before: {type: number, format: double, description: "The value at the start of the rollout."}
        knowsBefore: {type: boolean, description: "Prometheus has answered the question for `before`, with or without a value."}
        wasWithin: {type: boolean, description: "The metric has been within its limit at the start of the rollout, or since."}
        beyondMs: {type: string, format: uint64, description: "The time beyond the limit in this step that counts toward `forS`."}
        points:
          type: array
          description: "Up to 64 answers of Prometheus, the oldest first."
          items:
            type: object
            properties:
              atS: {type: integer, minimum: 0, description: "Seconds since the start of the rollout."}
              step: {type: integer, minimum: 0, description: "Counted from 0."}
              value: {type: number, format: double, description: "Not set = there was no value."}
    RolloutGuard:
      type: object
      properties:
        maxRejected: {type: integer, minimum: 0, description: "More rejections than this abort the rollout. Without either limit, it is 0."}
        maxRejectedPercent: {type: number, format: double, description: "More than this share of the selected clients, 0 to 100; not set = no such limit."}
        minAppliedPercent: {type: number, format: double, description: "This share of the selected clients must have applied it when `within_s` have passed since a step began, else it is aborted. Looked at once in each step. 0 = no such rule."}
        withinS: {type: integer, minimum: 0, description: "1 to 86400."}
        maxLost: {type: integer, minimum: 0, description: "More lost clients than this abort the rollout."}
        maxLostPercent: {type: number, format: double, description: "The same as a share of the selected and the lost clients, 0 to 100."}
        service: {type: string, description: "A service whose instance ids are the clients' ids. Without a limit, it implies a `maxUnhealthyPercent` of 10."}
        serviceNamespace: {type: string, description: "Empty = default."}
        maxUnhealthy: {type: integer, minimum: 0, description: "More unhealthy instances than this abort the rollout."}
        maxUnhealthyPercent: {type: number, format: double, description: "The same as a share of the instances that have been healthy on the target, 0 to 100."}
        weighsEvidence: {type: boolean, description: "Only earlier releases set it."}
        lostLimitIsImplied: {type: boolean, description: "Set by the member: the limit on lost clients aborts only for lasting harm."}
        unhealthyLimitIsImplied: {type: boolean, description: "The same for unhealthy instances."}
        namesCanaries: {type: boolean, description: "Set by the member: the leader names the clients of a percentage by count."}
        findsServices: {type: boolean, description: "Set by the member: the guard looks for the instance of each client."}
        metrics: {type: array, items: {$ref: '#/components/schemas/RolloutMetric'}, description: "Up to five. They need the setting --prometheus-url on each member."}
    RolloutPlan:
      type: object
      properties:
        steps: {type: array, items: {$ref: '#/components/schemas/RolloutStep'}, description: "A step also selects whom those before it select. Up to 32. The namespace's guard gives what a plan leaves out."}
        guard: {$ref: '#/components/schemas/RolloutGuard'}
        bakeS: {type: integer, minimum: 0, description: "Not 0: each step ends by itself after this time, up to 7 days. docs/guides/rollouts.md lists the steps and limits that it implies."}
        deadlineS: {type: integer, minimum: 0, description: "A step that has not ended after this time aborts the rollout. Not set = three bakes and ten minutes."}
        repair: {type: boolean, description: "The release ends an outage: it completes at once, unless most clients are healthy. Needs `bakeS`."}
        requiresRestart: {type: boolean, description: "If all canaries need a restart, one must restart before the step's deadline. Needs `bakeS`."}
    Rollout:
      type: object
      properties:
        id: {type: string, format: int64, description: "The revision that began it."}
        namespace: {type: string}
        base: {type: string, format: uint64}
        target: {type: string, format: uint64}
        plan: {$ref: '#/components/schemas/RolloutPlan'}
        step: {type: integer, minimum: 0, description: "Counted from 0; the number of steps when it is completed."}
        state: {$ref: '#/components/schemas/RolloutState'}
        author: {type: string}
        timeMs: {type: string, format: int64}
        modRevision: {type: string, format: int64, description: "Of the last change of this rollout itself."}
        reason: {type: string, description: "Why it ended, as the person or the guard said."}
        selected: {type: integer, minimum: 0, description: "Clients that watch and are selected by the steps so far, those of child namespaces that get the target by inheritance among them, and those that have `gone`; of these, who reported what. The rest is silent. At most two seconds old."}
        applied: {type: integer, minimum: 0}
        rejected: {type: integer, minimum: 0, description: "Who reported that they did not take it. They count, among the selected too, until that same run applies it."}
        rejections: {type: array, items: {type: string}, description: "Of rejections, some."}
        gone: {type: integer, minimum: 0, description: "Of the selected, who was sent the target in this step and left without a report, as clients do that crash on it. They count from some seconds after they have left, until they are back or report, or the next step begins."}
        movedBy: {type: string, description: "Who promoted, completed or aborted it last: the caller's user, or without a login what the client said. \"guard\" = its guard; empty = nobody has yet, or did not say."}
        lost: {type: integer, minimum: 0, description: "Clients that got the target, left without closing, and did not come back with the same `runId` within 15 seconds."}
        lostClients: {type: array, items: {type: string}, description: "The ids of a few of them."}
        unhealthy: {type: integer, minimum: 0, description: "Instances that were healthy when their client got the target, and have failed since."}
        unhealthyInstances: {type: array, items: {type: string}, description: "The ids of a few of them."}
        wait: {$ref: '#/components/schemas/RolloutWait'}
        nextStepInS: {type: integer, minimum: 0, description: "With `bakeS`: what is left of the step's time."}
        pausedBy: {type: string}
        undecided: {type: integer, minimum: 0, description: "Clients that have left with the target, and are neither back nor lost yet."}
        skippedSteps: {type: array, items: {type: integer, minimum: 0}, description: "Steps, counted from 0, whose percentage selected nobody."}
        clockRestarts: {type: integer, minimum: 0, description: "How often the step's time began again, because a member restarted or was lost."}
        concern: {type: string, description: "The evidence that the step lacks."}
        concernedChild: {type: string, description: "The child namespace that `concern` or `reason` is about."}
        fetchers: {$ref: '#/components/schemas/RolloutFetchers'}
        canaries: {type: array, items: {$ref: '#/components/schemas/RolloutCanary'}, description: "Up to 20 clients that have had the target before the last step, also after the end."}
        deadlineInS: {type: integer, minimum: 0, description: "The time until the step's deadline, if it has one at present."}
        metrics: {type: array, items: {$ref: '#/components/schemas/RolloutMetricState'}, description: "One for each metric of the guard, once the leader has asked."}
        awaitsRestart: {type: boolean, description: "The step waits without a deadline, because all canaries of a namespace need a restart."}
        services: {type: array, items: {$ref: '#/components/schemas/RolloutService'}, description: "While it runs: up to 20 services with instances of its clients."}
    RolloutService:
      type: object
      properties:
        namespace: {type: string, description: "That its clients follow: the rollout's own, or a child."}
        serviceNamespace: {type: string, description: "Empty = default."}
        service: {type: string}
    RolloutCanary:
      type: object
      properties:
        namespace: {type: string, description: "The rollout's own, or a child."}
        id: {type: string}
    RolloutFetchers:
      type: object
      description: "Counts the addresses that fetch through Spring's API, and so neither watch nor report."
      properties:
        behind: {type: integer, minimum: 0, description: "They have not fetched the target yet."}
        judged: {type: integer, minimum: 0, description: "They have the target, and the guard judges their instances."}
        unseen: {type: integer, minimum: 0, description: "They have the target, and the guard cannot see how they fare."}
        addresses: {type: array, items: {type: string}, description: "A few of them."}
    GetRolloutRequest:
      type: object
      properties:
        namespace: {type: string}
        read: {$ref: '#/components/schemas/ReadOptions'}
        revealReasons: {type: boolean, description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."}
    GetRolloutResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        rollout: {description: "Not set = there was none.", allOf: [{$ref: '#/components/schemas/Rollout'}]}
    PromoteRolloutRequest:
      type: object
      properties:
        namespace: {type: string}
        id: {type: string, format: int64, description: "0 = whichever is under way."}
        complete: {type: boolean, description: "All steps at once."}
        author: {type: string}
        step: {type: integer, minimum: 0, description: "The step, counted from 0, that the rollout must be in."}
        force: {type: boolean, description: "Promote although clients reject the release, or the loss of the undecided clients would break the guard."}
        emergency: {type: string, description: "A reason that overrides a protection. Up to 1024 bytes. Needs the right `config approve`."}
    PauseRolloutRequest:
      type: object
      properties:
        namespace: {type: string}
        id: {type: string, format: int64, description: "0 = whichever is under way."}
        author: {type: string}
        resume: {type: boolean, description: "False stops the clock, and true lets it go on."}
    AbortRolloutRequest:
      type: object
      properties:
        namespace: {type: string}
        id: {type: string, format: int64, description: "0 = whichever is under way."}
        author: {type: string}
        reason: {type: string, description: "Up to 1024 bytes."}
    ReportConfigRequest:
      type: object
      properties:
        namespace: {type: string}
        clientId: {type: string}
        version: {type: string, description: "Of the configuration that it is about. Of an older one than the client was sent last it is passed over."}
        rejected: {type: boolean, description: "It was not taken; otherwise it is in use."}
        reason: {type: string, description: "Why. Up to 1024 bytes."}
        closing: {type: boolean, description: "The program ends in order, so no rollout counts it as lost. Send it with `runId` and without `version`."}
        runId: {type: string}
        needsRestart: {type: boolean, description: "The program has accepted it, but uses it only after a restart."}
        unhealthy: {type: boolean, description: "The program does not work at present. Repeat the last report whenever that changes."}
        reasonHasNoSecret: {type: boolean, description: "The client has made sure that `reason` quotes no secret. Members then show it to all readers."}
    ReportConfigResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        counted: {type: boolean, description: "The client's watch is known, and `version` is what it was sent last."}
    ListConfigClientsRequest:
      type: object
      properties:
        namespace: {type: string, description: "Empty = all."}
        limit: {type: integer, minimum: 0, description: "0 = 1000, at most 10000."}
        revealReasons: {type: boolean, description: "Shows clients' reasons that may quote a secret, if the caller may reveal those secrets."}
        worstFirst: {type: boolean, description: "Lists rejecting clients first, and counts all. It needs a namespace."}
        after: {$ref: '#/components/schemas/ConfigClientInfo'}
        onlyNeedingRestart: {type: boolean, description: "Only clients that need a restart, also those of children that inherit from the namespace."}
        onlyOrphaned: {type: boolean, description: "Only clients and fetches that miss a deleted namespace."}
    ConfigClientInfo:
      type: object
      properties:
        memberId: {type: string, format: uint64}
        namespace: {type: string}
        clientId: {type: string}
        clientName: {type: string}
        peerAddress: {type: string, description: "Host and port the watch comes from."}
        version: {type: string, description: "What it was sent last."}
        release: {type: string, format: uint64}
        state: {$ref: '#/components/schemas/ConfigClientState'}
        reason: {type: string}
        watchingMs: {type: string, format: uint64}
        selected: {type: boolean, description: "A rollout selects it."}
        needsRestart: {type: boolean}
        unhealthy: {type: boolean}
        orphaned: {type: boolean, description: "It follows a namespace that has been deleted."}
    ListConfigClientsResponse:
      type: object
      properties:
        header: {$ref: '#/components/schemas/ConfigHeader'}
        clients: {type: array, items: {$ref: '#/components/schemas/ConfigClientInfo'}}
        more: {type: boolean}
        unanswered: {type: array, items: {$ref: '#/components/schemas/Unanswered'}}
        fetches: {type: array, items: {$ref: '#/components/schemas/ConfigFetch'}}
        total: {type: integer, minimum: 0, description: "With worstFirst: the number of clients on all pages."}
    ConfigFetch:
      type: object
      description: "The last time that an address read a namespace through Spring's API without watching it."
      properties:
        namespace: {type: string}
        address: {type: string}
        release: {type: string, format: uint64}
        ageMs: {type: string, format: uint64}
        orphaned: {type: boolean, description: "The namespace has been deleted since."}
    Unanswered:
      type: object
      description: "Members whose clients are not among these, and why."
      properties:
        memberId: {type: string, format: uint64}
        reason: {type: string}
    ReadOptions:
      type: object
      description: "How fresh an answer must be."
      properties:
        stale: {type: boolean, description: "Answer from what this member has, also without a quorum. Otherwise the read is linearizable."}
        maxAgeMs: {type: string, format: uint64, description: "With `stale`: UNAVAILABLE when this member has not been in step for longer; 0 = any age."}
        minRevision: {type: string, format: int64, description: "Wait (at most a request's time limit) until this member shows at least this revision; 0 = do not wait."}
    ConfigFormat:
      type: string
      description: "How an item's value is written. Values are UTF-8 in all of them; all but TEXT must be well formed."
      enum: [CONFIG_FORMAT_UNSPECIFIED, CONFIG_FORMAT_TEXT, CONFIG_FORMAT_PROPERTIES, CONFIG_FORMAT_JSON, CONFIG_FORMAT_YAML, CONFIG_FORMAT_TOML]
    ConfigFileFormat:
      type: string
      description: "How a file with many items is written. The default is YAML."
      enum: [CONFIG_FILE_FORMAT_UNSPECIFIED, CONFIG_FILE_FORMAT_YAML, CONFIG_FILE_FORMAT_JSON, CONFIG_FILE_FORMAT_PROPERTIES, CONFIG_FILE_FORMAT_ENV]
    RebaseChoice:
      type: string
      description: "Decides the conflicts that `keep` and `drop` do not name, including those of the schema and the parents."
      enum: [REBASE_CHOICE_UNSPECIFIED, REBASE_CHOICE_KEEP, REBASE_CHOICE_DROP]
    ReleaseState:
      type: string
      enum: [RELEASE_STATE_UNSPECIFIED, RELEASE_STATE_CURRENT, RELEASE_STATE_PAST, RELEASE_STATE_ROLLING_OUT, RELEASE_STATE_ABORTED]
    ConfigOrder:
      type: string
      enum: [CONFIG_ORDER_UNSPECIFIED, CONFIG_ORDER_WORST_FIRST, CONFIG_ORDER_NEWEST_FIRST]
    RolloutState:
      type: string
      enum: [ROLLOUT_STATE_UNSPECIFIED, ROLLOUT_STATE_RUNNING, ROLLOUT_STATE_COMPLETED, ROLLOUT_STATE_ABORTED]
    RolloutWait:
      type: string
      description: "Why a rollout with `bakeS` does not advance at present."
      enum: [ROLLOUT_WAIT_UNSPECIFIED, ROLLOUT_WAIT_PAUSED, ROLLOUT_WAIT_NO_CLIENT, ROLLOUT_WAIT_NOT_APPLIED, ROLLOUT_WAIT_MEMBER, ROLLOUT_WAIT_DEPARTURE, ROLLOUT_WAIT_GUARD, ROLLOUT_WAIT_EVIDENCE, ROLLOUT_WAIT_METRIC]
    ConfigClientState:
      type: string
      enum: [CONFIG_CLIENT_STATE_UNSPECIFIED, CONFIG_CLIENT_STATE_APPLIED, CONFIG_CLIENT_STATE_REJECTED]
