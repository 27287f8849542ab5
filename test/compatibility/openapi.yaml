components:
  schemas:
    Errors:
      properties:
        errors:
          items:
            properties:
              code:
                type: string
              message:
                type: string
            required:
              - code
              - message
            type: object
          type: array
      required:
        - errors
      type: object
  securitySchemes:
    password:
      scheme: basic
      type: http
info:
  description: Operations, fields and errors follow Harbor's API v2.0. Operations whose ID starts with `sampan` are Sampan extensions.
  title: Sampan
  version: 0.0.0
openapi: 3.1.0
paths:
  /api/v2.0/access-report:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetAccessReport
      parameters:
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page_size
          required: false
          schema:
            default: 1000
            maximum: 1000
            minimum: 1
            type: integer
        - in: query
          name: cursor
          required: false
          schema:
            maxLength: 2048
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    actions:
                      items:
                        type: string
                      type: array
                    created_at:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    creator_inactive:
                      type: boolean
                    expires_at:
                      format: date-time
                      type: string
                    group:
                      type: string
                    last_used_at:
                      format: date-time
                      type: string
                    name:
                      type: string
                    permissions:
                      items:
                        type: string
                      type: array
                    project:
                      type: string
                    repositories:
                      items:
                        type: string
                      type: array
                    role:
                      type: string
                    state:
                      enum:
                        - active
                        - disabled
                        - expired
                        - unconfirmed
                        - damaged
                      type: string
                    type:
                      enum:
                        - anonymous
                        - authenticated
                        - group
                        - user
                        - token
                        - robot
                      type: string
                    via:
                      enum:
                        - administrator
                        - member
                        - group
                        - permissions
                        - system
                        - visibility
                        - none
                      type: string
                  required:
                    - type
                    - name
                    - state
                    - via
                    - actions
                    - permissions
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/audit-logs:
    get:
      description: Requires a login.
      operationId: listAuditLogs
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: before
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    changes:
                      items:
                        properties:
                          field:
                            type: string
                          new:
                            type: string
                          old:
                            type: string
                        required:
                          - field
                        type: object
                      type: array
                    client_address:
                      type: string
                    credential:
                      type: string
                    details:
                      type: string
                    id:
                      type: integer
                    op_time:
                      format: date-time
                      type: string
                    operation:
                      type: string
                    operation_description:
                      type: string
                    operation_result:
                      type: boolean
                    resource:
                      type: string
                    resource_type:
                      type: string
                    username:
                      type: string
                  required:
                    - id
                    - username
                    - resource
                    - resource_type
                    - operation
                    - op_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/audit/verify:
    get:
      description: Requires system permission `audit-log:list`.
      operationId: sampanVerifyAuditLog
      parameters:
        - in: query
          name: after
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  broken:
                    type:
                      - integer
                      - "null"
                  checked:
                    type: integer
                  done:
                    type: boolean
                  last:
                    anyOf:
                      - properties:
                          hash:
                            type: string
                          seq:
                            type: integer
                        required:
                          - seq
                          - hash
                        type: object
                      - type: "null"
                required:
                  - checked
                  - last
                  - done
                  - broken
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/auditlog-exts:
    get:
      description: Requires a login.
      operationId: listAuditLogExts
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: before
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    changes:
                      items:
                        properties:
                          field:
                            type: string
                          new:
                            type: string
                          old:
                            type: string
                        required:
                          - field
                        type: object
                      type: array
                    client_address:
                      type: string
                    credential:
                      type: string
                    details:
                      type: string
                    id:
                      type: integer
                    op_time:
                      format: date-time
                      type: string
                    operation:
                      type: string
                    operation_description:
                      type: string
                    operation_result:
                      type: boolean
                    resource:
                      type: string
                    resource_type:
                      type: string
                    username:
                      type: string
                  required:
                    - id
                    - username
                    - resource
                    - resource_type
                    - operation
                    - op_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/auditlog-exts/events:
    get:
      description: Requires system permission `audit-log:list`.
      operationId: listAuditLogEventTypes
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    event_type:
                      type: string
                  required:
                    - event_type
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/auditlog-exts/export:
    get:
      description: Requires a login.
      operationId: sampanExportAuditLog
      parameters:
        - in: query
          name: after
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: format
          required: false
          schema:
            default: csv
            enum:
              - csv
              - jsonl
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/auditlog-exts/stream:
    get:
      description: Requires a login.
      operationId: sampanStreamAuditLog
      parameters:
        - in: query
          name: after
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/configurations:
    get:
      description: Requires system permission `configuration:read`.
      operationId: getConfigurations
      responses:
        2XX:
          content:
            application/json:
              schema:
                additionalProperties:
                  properties:
                    editable:
                      type: boolean
                    type:
                      type: string
                    value:
                      type:
                        - string
                        - number
                        - boolean
                  type: object
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: updateConfigurations
      parameters:
        - description: The ETag of getConfigurations. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: true
              maxProperties: 200
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/export/cve:
    post:
      description: Requires a login.
      operationId: exportScanData
      requestBody:
        content:
          application/json:
            schema:
              properties:
                cveIds:
                  maxLength: 255
                  type: string
                job_name:
                  maxLength: 255
                  type: string
                labels:
                  items:
                    type: integer
                  maxItems: 100
                  type:
                    - array
                    - "null"
                projects:
                  items:
                    type: integer
                  maxItems: 100
                  type:
                    - array
                    - "null"
                repositories:
                  maxLength: 255
                  type: string
                tags:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  id:
                    type: integer
                required:
                  - id
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/export/cve/download/{execution}:
    get:
      description: Requires a login.
      operationId: downloadScanData
      parameters:
        - in: path
          name: execution
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
        - in: query
          name: format
          required: false
          schema:
            maxLength: 32
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/export/cve/execution/{execution}:
    get:
      description: Requires a login.
      operationId: getScanDataExportExecution
      parameters:
        - in: path
          name: execution
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  end_time:
                    format: date-time
                    type: string
                  file_present:
                    type: boolean
                  id:
                    type: integer
                  start_time:
                    format: date-time
                    type: string
                  status:
                    type: string
                  status_text:
                    type: string
                  trigger:
                    type: string
                  user_id:
                    type: integer
                  user_name:
                    type: string
                required:
                  - id
                  - user_id
                  - user_name
                  - status
                  - status_text
                  - file_present
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/export/cve/executions:
    get:
      description: Requires a login.
      operationId: getScanDataExportExecutionList
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  items:
                    items:
                      properties:
                        end_time:
                          format: date-time
                          type: string
                        file_present:
                          type: boolean
                        id:
                          type: integer
                        start_time:
                          format: date-time
                          type: string
                        status:
                          type: string
                        status_text:
                          type: string
                        trigger:
                          type: string
                        user_id:
                          type: integer
                        user_name:
                          type: string
                      required:
                        - id
                        - user_id
                        - user_name
                        - status
                        - status_text
                        - file_present
                      type: object
                    type: array
                required:
                  - items
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/health:
    get:
      description: Requires no login.
      operationId: getHealth
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  components:
                    items:
                      properties:
                        error:
                          type: string
                        name:
                          type: string
                        status:
                          enum:
                            - healthy
                            - unhealthy
                          type: string
                      required:
                        - name
                        - status
                      type: object
                    type: array
                  status:
                    enum:
                      - healthy
                      - unhealthy
                    type: string
                required:
                  - status
                  - components
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /api/v2.0/icons/{digest}:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: getIcon
      parameters:
        - in: path
          name: digest
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  content:
                    type: string
                  content-type:
                    type: string
                required:
                  - content-type
                  - content
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /api/v2.0/imports/ids:
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanReserveImportedIds
      requestBody:
        content:
          application/json:
            schema:
              properties:
                dry_run:
                  type: boolean
                highest:
                  minimum: 0
                  type: integer
                kind:
                  enum:
                    - group
                    - immutability rule
                    - label
                    - member
                    - preheat instance
                    - preheat policy
                    - project
                    - registry
                    - replication policy
                    - retention policy
                    - robot
                    - scanner
                    - user
                    - webhook
                  type: string
                objects:
                  items:
                    properties:
                      id:
                        maxLength: 64
                        minLength: 1
                        type: string
                      name:
                        maxLength: 4096
                        type: string
                      project:
                        maxLength: 255
                        type: string
                    required:
                      - id
                      - name
                    type: object
                  maxItems: 200
                  type: array
                source:
                  maxLength: 255
                  minLength: 1
                  type: string
              required:
                - source
                - kind
                - highest
                - objects
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  first:
                    type: integer
                  last:
                    type: integer
                  states:
                    items:
                      enum:
                        - reserved
                        - used
                        - taken
                      type: string
                    type: array
                required:
                  - first
                  - last
                  - states
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/imports/robots:
    put:
      description: Requires system permission `robot:update`.
      operationId: sampanImportRobot
      requestBody:
        content:
          application/json:
            schema:
              properties:
                created_at:
                  maximum: 253402300799
                  minimum: 0
                  type: integer
                dry_run:
                  type: boolean
                name:
                  maxLength: 512
                  type: string
                secret_hash:
                  maxLength: 255
                  type: string
              required:
                - name
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  disabled:
                    type: boolean
                  email_refused:
                    type: boolean
                  kept:
                    items:
                      type: string
                    type: array
                  name:
                    type: string
                  needs_secret:
                    type: boolean
                required:
                  - name
                  - kept
                  - needs_secret
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/imports/users:
    put:
      description: Requires system permission `user:update`.
      operationId: sampanImportUser
      requestBody:
        content:
          application/json:
            schema:
              properties:
                comment:
                  maxLength: 512
                  type: string
                disabled:
                  type: boolean
                dry_run:
                  type: boolean
                email:
                  maxLength: 512
                  type: string
                ldap:
                  type: boolean
                oidc:
                  properties:
                    cli_secret:
                      maxLength: 128
                      minLength: 1
                      type: string
                    issuer:
                      maxLength: 512
                      minLength: 1
                      type: string
                    subject:
                      maxLength: 512
                      minLength: 1
                      type: string
                    tokens:
                      properties:
                        access_token:
                          maxLength: 16384
                          type: string
                        expiry:
                          maxLength: 64
                          type: string
                        id_token:
                          maxLength: 16384
                          type: string
                        refresh_token:
                          maxLength: 16384
                          type: string
                      type: object
                  required:
                    - issuer
                    - subject
                  type: object
                origin:
                  maxLength: 512
                  minLength: 1
                  type: string
                password_hash:
                  maxLength: 255
                  type: string
                realname:
                  maxLength: 512
                  type: string
                sysadmin_flag:
                  type: boolean
                username:
                  maxLength: 512
                  type: string
              required:
                - origin
                - username
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  disabled:
                    type: boolean
                  email_refused:
                    type: boolean
                  kept:
                    items:
                      type: string
                    type: array
                  name:
                    type: string
                  needs_secret:
                    type: boolean
                required:
                  - name
                  - kept
                  - needs_secret
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/internalconfig:
    get:
      description: Requires system permission `configuration:read`.
      operationId: getInternalconfig
      responses:
        2XX:
          content:
            application/json:
              schema:
                additionalProperties:
                  properties:
                    editable:
                      type: boolean
                    type:
                      type: string
                    value:
                      type:
                        - string
                        - number
                        - boolean
                  type: object
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/jobs:
    get:
      description: Requires system permission `jobservice-monitor:list`.
      operationId: sampanListJobs
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: job_type
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: status
          required: false
          schema:
            enum:
              - Pending
              - Running
              - Success
              - Error
              - Stopped
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    digest:
                      type: string
                    end_time:
                      format: date-time
                      type: string
                    id:
                      type: integer
                    job_type:
                      type: string
                    repository:
                      type: string
                    start_time:
                      format: date-time
                      type: string
                    status:
                      enum:
                        - Pending
                        - Running
                        - Success
                        - Error
                        - Stopped
                      type: string
                    status_message:
                      type: string
                  required:
                    - id
                    - job_type
                    - status
                    - status_message
                    - creation_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/jobs/{job}:
    put:
      description: Requires system permission `jobservice-monitor:stop`.
      operationId: stopRunningJob
      parameters:
        - in: path
          name: job
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/jobs/{job}/log:
    get:
      description: Requires system permission `jobservice-monitor:list`.
      operationId: actionGetJobLog
      parameters:
        - in: path
          name: job
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/pools:
    get:
      description: Requires system permission `jobservice-monitor:list`.
      operationId: getWorkerPools
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    concurrency:
                      type: integer
                    heartbeat_at:
                      format: date-time
                      type: string
                    host:
                      type: string
                    pid:
                      type: integer
                    start_at:
                      format: date-time
                      type: string
                    worker_pool_id:
                      type: string
                  required:
                    - worker_pool_id
                    - concurrency
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/pools/{pool}/workers:
    get:
      description: Requires system permission `jobservice-monitor:list`.
      operationId: getWorkers
      parameters:
        - in: path
          name: pool
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    checkin_at:
                      format: date-time
                      type: string
                    id:
                      type: string
                    job_id:
                      type: string
                    job_name:
                      type: string
                    pool_id:
                      type: string
                    start_at:
                      format: date-time
                      type: string
                  required:
                    - id
                    - pool_id
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/queues:
    get:
      description: Requires system permission `jobservice-monitor:list`.
      operationId: listJobQueues
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    count:
                      type: integer
                    hold:
                      type: string
                    job_type:
                      type: string
                    latency:
                      type: integer
                    paused:
                      type: boolean
                  required:
                    - job_type
                    - count
                    - latency
                    - paused
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/jobservice/queues/{queue}:
    put:
      description: Requires system permission `jobservice-monitor:stop`.
      operationId: actionPendingJobs
      parameters:
        - in: path
          name: queue
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                action:
                  enum:
                    - stop
                    - pause
                    - resume
                  type: string
              required:
                - action
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/labels:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: ListLabels
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: scope
          required: false
          schema:
            maxLength: 8
            type: string
        - in: query
          name: project_id
          required: false
          schema:
            type: integer
        - in: query
          name: name
          required: false
          schema:
            maxLength: 128
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    color:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    description:
                      type: string
                    id:
                      type: integer
                    name:
                      type: string
                    project_id:
                      type: integer
                    scope:
                      enum:
                        - g
                        - p
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - name
                    - scope
                    - creation_time
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
    post:
      description: Requires a login.
      operationId: CreateLabel
      requestBody:
        content:
          application/json:
            schema:
              properties:
                color:
                  maxLength: 32
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                id:
                  type: integer
                name:
                  maxLength: 128
                  type: string
                project_id:
                  type:
                    - integer
                    - "null"
                scope:
                  maxLength: 8
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/labels/{label}:
    delete:
      description: Requires a login.
      operationId: DeleteLabel
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: integer
        - description: The ETag of GetLabelByID. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: GetLabelByID
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  color:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  description:
                    type: string
                  id:
                    type: integer
                  name:
                    type: string
                  project_id:
                    type: integer
                  scope:
                    enum:
                      - g
                      - p
                    type: string
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - name
                  - scope
                  - creation_time
                  - update_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
    put:
      description: Requires a login.
      operationId: UpdateLabel
      parameters:
        - in: path
          name: label
          required: true
          schema:
            type: integer
        - description: The ETag of GetLabelByID. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                color:
                  maxLength: 32
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                id:
                  type: integer
                name:
                  maxLength: 128
                  type: string
                project_id:
                  type:
                    - integer
                    - "null"
                scope:
                  maxLength: 8
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/ldap/groups/search:
    get:
      description: Requires system permission `ldap-user:list`.
      operationId: searchLdapGroup
      parameters:
        - in: query
          name: groupname
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: groupdn
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    group_name:
                      type: string
                    group_type:
                      type: integer
                    ldap_group_dn:
                      type: string
                  required:
                    - group_name
                    - group_type
                    - ldap_group_dn
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/ldap/ping:
    post:
      description: Requires system permission `configuration:read`.
      operationId: pingLdap
      requestBody:
        content:
          application/json:
            schema:
              properties:
                ldap_base_dn:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                ldap_connection_timeout:
                  maximum: 60
                  minimum: 0
                  type:
                    - integer
                    - "null"
                ldap_filter:
                  maxLength: 4096
                  type:
                    - string
                    - "null"
                ldap_scope:
                  maximum: 2
                  minimum: 0
                  type:
                    - integer
                    - "null"
                ldap_search_dn:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                ldap_search_password:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                ldap_start_tls:
                  type:
                    - boolean
                    - "null"
                ldap_uid:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                ldap_url:
                  maxLength: 2048
                  type:
                    - string
                    - "null"
                ldap_verify_cert:
                  type:
                    - boolean
                    - "null"
              type:
                - object
                - "null"
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  message:
                    type: string
                  success:
                    type: boolean
                required:
                  - success
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/ldap/users/import:
    post:
      description: Requires system permission `ldap-user:create`.
      operationId: importLdapUser
      requestBody:
        content:
          application/json:
            schema:
              properties:
                ldap_uid_list:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 1000
                  type: array
              required:
                - ldap_uid_list
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/ldap/users/search:
    get:
      description: Requires system permission `ldap-user:list`.
      operationId: searchLdapUser
      parameters:
        - in: query
          name: username
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    email:
                      type: string
                    realname:
                      type: string
                    username:
                      type: string
                  required:
                    - username
                    - realname
                    - email
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/openapi.json:
    get:
      description: Requires no login.
      operationId: sampanGetOpenApi
      responses:
        2XX:
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /api/v2.0/overrides:
    delete:
      description: Requires system permission `project:create`.
      operationId: sampanRemoveOverride
      parameters:
        - in: query
          name: name
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `project:create`.
      operationId: sampanListOverrides
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    name:
                      type: string
                    origin:
                      enum:
                        - declared
                        - upgrade
                      type: string
                  required:
                    - name
                    - origin
                    - creator
                    - creation_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `project:create`.
      operationId: sampanAddOverride
      parameters:
        - in: query
          name: name
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/preheat/instances:
    get:
      description: Requires system permission `preheat-instance:list`.
      operationId: ListInstances
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    auth_mode:
                      type: string
                    default:
                      type: boolean
                    description:
                      type: string
                    enabled:
                      type: boolean
                    endpoint:
                      type: string
                    id:
                      type: integer
                    insecure:
                      type: boolean
                    name:
                      type: string
                    setup_timestamp:
                      type: integer
                    status:
                      type: string
                    vendor:
                      type: string
                  required:
                    - id
                    - name
                    - description
                    - vendor
                    - endpoint
                    - auth_mode
                    - enabled
                    - default
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `preheat-instance:create`.
      operationId: CreateInstance
      requestBody:
        content:
          application/json:
            schema:
              properties:
                auth_info:
                  additionalProperties:
                    maxLength: 4096
                    type: string
                  maxProperties: 4
                  type:
                    - object
                    - "null"
                auth_mode:
                  maxLength: 255
                  type: string
                default:
                  type:
                    - boolean
                    - "null"
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                endpoint:
                  maxLength: 1024
                  type: string
                id:
                  type: integer
                insecure:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 255
                  type: string
                vendor:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/preheat/instances/ping:
    post:
      description: Requires system permission `preheat-instance:read`.
      operationId: PingInstances
      requestBody:
        content:
          application/json:
            schema:
              properties:
                auth_info:
                  additionalProperties:
                    maxLength: 4096
                    type: string
                  maxProperties: 4
                  type:
                    - object
                    - "null"
                auth_mode:
                  maxLength: 255
                  type: string
                default:
                  type:
                    - boolean
                    - "null"
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                endpoint:
                  maxLength: 1024
                  type: string
                id:
                  type: integer
                insecure:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 255
                  type: string
                vendor:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/preheat/instances/{instance}:
    delete:
      description: Requires system permission `preheat-instance:delete`.
      operationId: DeleteInstance
      parameters:
        - in: path
          name: instance
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of GetInstance. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `preheat-instance:read`.
      operationId: GetInstance
      parameters:
        - in: path
          name: instance
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  auth_mode:
                    type: string
                  default:
                    type: boolean
                  description:
                    type: string
                  enabled:
                    type: boolean
                  endpoint:
                    type: string
                  id:
                    type: integer
                  insecure:
                    type: boolean
                  name:
                    type: string
                  setup_timestamp:
                    type: integer
                  status:
                    type: string
                  vendor:
                    type: string
                required:
                  - id
                  - name
                  - description
                  - vendor
                  - endpoint
                  - auth_mode
                  - enabled
                  - default
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `preheat-instance:update`.
      operationId: UpdateInstance
      parameters:
        - in: path
          name: instance
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of GetInstance. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                auth_info:
                  additionalProperties:
                    maxLength: 4096
                    type: string
                  maxProperties: 4
                  type:
                    - object
                    - "null"
                auth_mode:
                  maxLength: 255
                  type: string
                default:
                  type:
                    - boolean
                    - "null"
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                endpoint:
                  maxLength: 1024
                  type: string
                id:
                  type: integer
                insecure:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 255
                  type: string
                vendor:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/preheat/providers:
    get:
      description: Requires system permission `preheat-instance:list`.
      operationId: ListProviders
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    id:
                      type: string
                    name:
                      type: string
                  required:
                    - id
                    - name
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/roll-out-supernodes:
    get:
      description: Requires a login.
      operationId: sampanListRollOutSupernodes
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    error:
                      type: string
                    state:
                      enum:
                        - up
                        - down
                        - refused
                      type: string
                    url:
                      type: string
                  required:
                    - state
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/roll-outs:
    get:
      description: Requires a login.
      operationId: sampanListRollOuts
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: repository
          required: false
          schema:
            maxLength: 512
            type: string
        - in: query
          name: digest
          required: false
          schema:
            maxLength: 512
            type: string
        - in: query
          name: search
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    bytes:
                      properties:
                        direct:
                          type: integer
                        from_origin:
                          type: integer
                        from_origin_incomplete:
                          type: boolean
                        from_peers:
                          type: integer
                        from_supernode:
                          type: integer
                        saved_by_deltas:
                          type: integer
                      required:
                        - from_peers
                        - from_supernode
                        - from_origin
                        - direct
                      type: object
                    connected_nodes:
                      type: integer
                    counts:
                      properties:
                        done:
                          type: integer
                        failed:
                          type: integer
                        not_pulled:
                          type: integer
                        not_reporting:
                          type: integer
                        pulling:
                          type: integer
                      required:
                        - done
                        - pulling
                        - failed
                        - not_pulled
                        - not_reporting
                      type: object
                    digest:
                      type: string
                    id:
                      type: string
                    manifests:
                      items:
                        type: string
                      type: array
                    registry:
                      type: string
                    repository:
                      type: string
                    size:
                      type: integer
                    start_time:
                      format: date-time
                      type: string
                    tag:
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - registry
                    - repository
                    - digest
                    - manifests
                    - size
                    - start_time
                    - update_time
                    - counts
                    - connected_nodes
                    - bytes
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/roll-outs/{id}:
    get:
      description: Requires a login.
      operationId: sampanGetRollOut
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes:
                    properties:
                      direct:
                        type: integer
                      from_origin:
                        type: integer
                      from_origin_incomplete:
                        type: boolean
                      from_peers:
                        type: integer
                      from_supernode:
                        type: integer
                      saved_by_deltas:
                        type: integer
                    required:
                      - from_peers
                      - from_supernode
                      - from_origin
                      - direct
                    type: object
                  connected_nodes:
                    type: integer
                  counts:
                    properties:
                      done:
                        type: integer
                      failed:
                        type: integer
                      not_pulled:
                        type: integer
                      not_reporting:
                        type: integer
                      pulling:
                        type: integer
                    required:
                      - done
                      - pulling
                      - failed
                      - not_pulled
                      - not_reporting
                    type: object
                  digest:
                    type: string
                  id:
                    type: string
                  manifests:
                    items:
                      type: string
                    type: array
                  median_seconds:
                    type: number
                  progress:
                    properties:
                      done:
                        items:
                          type: integer
                        type: array
                      failed:
                        items:
                          type: integer
                        type: array
                      pulling:
                        items:
                          type: integer
                        type: array
                      start_time:
                        format: date-time
                        type: string
                      step_seconds:
                        type: number
                    required:
                      - start_time
                      - step_seconds
                      - done
                      - pulling
                      - failed
                    type: object
                  registry:
                    type: string
                  repository:
                    type: string
                  size:
                    type: integer
                  slowest:
                    items:
                      properties:
                        bytes_per_second:
                          type: integer
                        connected:
                          type: boolean
                        duration_seconds:
                          type: number
                        id:
                          type: string
                        name:
                          type: string
                        percent:
                          type: integer
                        reason:
                          enum:
                            - slow-link
                            - slow-client
                            - reading-origin
                            - waiting-for-origin
                            - cache-full
                            - stalled
                            - disconnected
                            - client-stopped
                            - preheat-stopped
                            - refused
                            - corrupt
                            - unavailable
                            - had-layers
                            - lazy
                            - preheated
                            - in-runtime
                          type: string
                        start_time:
                          format: date-time
                          type: string
                        state:
                          enum:
                            - done
                            - pulling
                            - failed
                            - not-pulled
                            - not-reporting
                          type: string
                      required:
                        - id
                        - name
                        - connected
                        - state
                      type: object
                    type: array
                  start_time:
                    format: date-time
                    type: string
                  tag:
                    type: string
                  update_time:
                    format: date-time
                    type: string
                  visible_nodes:
                    enum:
                      - all
                      - pulled
                      - none
                    type: string
                required:
                  - id
                  - registry
                  - repository
                  - digest
                  - manifests
                  - size
                  - start_time
                  - update_time
                  - counts
                  - connected_nodes
                  - bytes
                  - progress
                  - slowest
                  - median_seconds
                  - visible_nodes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/p2p/roll-outs/{id}/nodes:
    get:
      description: Requires a login.
      operationId: sampanListRollOutNodes
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maxLength: 512
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: state
          required: false
          schema:
            enum:
              - done
              - pulling
              - failed
              - not-pulled
              - not-reporting
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    bytes_per_second:
                      type: integer
                    connected:
                      type: boolean
                    duration_seconds:
                      type: number
                    id:
                      type: string
                    name:
                      type: string
                    percent:
                      type: integer
                    reason:
                      enum:
                        - slow-link
                        - slow-client
                        - reading-origin
                        - waiting-for-origin
                        - cache-full
                        - stalled
                        - disconnected
                        - client-stopped
                        - preheat-stopped
                        - refused
                        - corrupt
                        - unavailable
                        - had-layers
                        - lazy
                        - preheated
                        - in-runtime
                      type: string
                    start_time:
                      format: date-time
                      type: string
                    state:
                      enum:
                        - done
                        - pulling
                        - failed
                        - not-pulled
                        - not-reporting
                      type: string
                  required:
                    - id
                    - name
                    - connected
                    - state
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/permissions:
    get:
      description: Requires a login.
      operationId: getPermissions
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  project:
                    items:
                      properties:
                        action:
                          type: string
                        resource:
                          type: string
                      required:
                        - resource
                        - action
                      type: object
                    type: array
                  system:
                    items:
                      properties:
                        action:
                          type: string
                        resource:
                          type: string
                      required:
                        - resource
                        - action
                      type: object
                    type: array
                required:
                  - project
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/ping:
    get:
      description: Requires no login.
      operationId: getPing
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /api/v2.0/projects:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: listProjects
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: public
          required: false
          schema:
            type: boolean
        - in: query
          name: owner
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    current_user_role_id:
                      type: integer
                    current_user_role_ids:
                      items:
                        type: integer
                      type: array
                    cve_allowlist:
                      properties:
                        creation_time:
                          format: date-time
                          type: string
                        expires_at:
                          type:
                            - integer
                            - "null"
                        expiring_items:
                          items:
                            properties:
                              cve_id:
                                maxLength: 64
                                type: string
                              expires_at:
                                maximum: 253402300799
                                minimum: 0
                                type: integer
                            required:
                              - cve_id
                              - expires_at
                            type: object
                          maxItems: 1000
                          type: array
                        id:
                          type: integer
                        items:
                          items:
                            properties:
                              cve_id:
                                maxLength: 64
                                type: string
                            required:
                              - cve_id
                            type: object
                          maxItems: 1000
                          type:
                            - array
                            - "null"
                        project_id:
                          type: integer
                        reasons:
                          items:
                            properties:
                              cve_id:
                                maxLength: 64
                                type: string
                              reason:
                                maxLength: 255
                                type: string
                            required:
                              - cve_id
                              - reason
                            type: object
                          maxItems: 1000
                          type: array
                        update_time:
                          format: date-time
                          type: string
                      type: object
                    deleted:
                      type: boolean
                    metadata:
                      additionalProperties:
                        type: string
                      properties:
                        internal:
                          enum:
                            - "true"
                            - "false"
                          type: string
                        public:
                          enum:
                            - "true"
                            - "false"
                          type: string
                      required:
                        - public
                      type: object
                    minimums:
                      properties:
                        immutable_rules:
                          items:
                            properties:
                              action:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              disabled:
                                type: boolean
                              id:
                                type: integer
                              priority:
                                type: integer
                              problem:
                                type: string
                              scope_selectors:
                                additionalProperties:
                                  items:
                                    properties:
                                      decoration:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                      extras:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                      kind:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                      pattern:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                    type: object
                                  maxItems: 16
                                  type: array
                                type: object
                              tag_selectors:
                                items:
                                  properties:
                                    decoration:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    extras:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    kind:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    pattern:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                  type: object
                                maxItems: 16
                                type: array
                              template:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 15
                          type: array
                        metadata:
                          additionalProperties:
                            maxLength: 1024
                            type: string
                          type: object
                        retention_rules:
                          items:
                            properties:
                              action:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              disabled:
                                type: boolean
                              exclude_labels:
                                items:
                                  maxLength: 128
                                  minLength: 1
                                  type: string
                                maxItems: 8
                                type: array
                              expiry:
                                type: boolean
                              id:
                                type: integer
                              labels:
                                items:
                                  maxLength: 128
                                  minLength: 1
                                  type: string
                                maxItems: 8
                                type: array
                              params:
                                additionalProperties: true
                                type:
                                  - object
                                  - "null"
                              priority:
                                type: integer
                              scope_selectors:
                                additionalProperties:
                                  items:
                                    properties:
                                      decoration:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                      extras:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                      kind:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                      pattern:
                                        maxLength: 255
                                        type:
                                          - string
                                          - "null"
                                    type: object
                                  maxItems: 16
                                  type:
                                    - array
                                    - "null"
                                type:
                                  - object
                                  - "null"
                              tag_selectors:
                                items:
                                  properties:
                                    decoration:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    extras:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    kind:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    pattern:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                  type: object
                                maxItems: 16
                                type:
                                  - array
                                  - "null"
                              template:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              versions:
                                enum:
                                  - loose
                                  - strict
                                type: string
                            type: object
                          maxItems: 15
                          type: array
                        retention_schedule:
                          maxLength: 255
                          type: string
                      type: object
                    mirror:
                      type: boolean
                    mirror_host:
                      type: string
                    name:
                      type: string
                    owner_id:
                      type: integer
                    owner_name:
                      type: string
                    project_id:
                      type: integer
                    registry_id:
                      type: integer
                    repo_count:
                      type: integer
                    shared_name:
                      type: boolean
                    update_time:
                      format: date-time
                      type: string
                    virtual_members:
                      items:
                        type: string
                      type: array
                  required:
                    - project_id
                    - name
                    - owner_name
                    - creation_time
                    - update_time
                    - metadata
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
    head:
      description: Requires a login.
      operationId: headProject
      parameters:
        - in: query
          name: project_name
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires a login.
      operationId: createProject
      requestBody:
        content:
          application/json:
            schema:
              properties:
                cve_allowlist:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    expires_at:
                      type:
                        - integer
                        - "null"
                    expiring_items:
                      items:
                        properties:
                          cve_id:
                            maxLength: 64
                            type: string
                          expires_at:
                            maximum: 253402300799
                            minimum: 0
                            type: integer
                        required:
                          - cve_id
                          - expires_at
                        type: object
                      maxItems: 1000
                      type: array
                    id:
                      type: integer
                    items:
                      items:
                        properties:
                          cve_id:
                            maxLength: 64
                            type: string
                        required:
                          - cve_id
                        type: object
                      maxItems: 1000
                      type:
                        - array
                        - "null"
                    project_id:
                      type: integer
                    reasons:
                      items:
                        properties:
                          cve_id:
                            maxLength: 64
                            type: string
                          reason:
                            maxLength: 255
                            type: string
                        required:
                          - cve_id
                          - reason
                        type: object
                      maxItems: 1000
                      type: array
                    update_time:
                      format: date-time
                      type: string
                  type:
                    - object
                    - "null"
                metadata:
                  additionalProperties:
                    maxLength: 1024
                    type:
                      - string
                      - "null"
                  type:
                    - object
                    - "null"
                mirror:
                  type:
                    - boolean
                    - "null"
                mirror_host:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                project_name:
                  maxLength: 255
                  type: string
                public:
                  type:
                    - boolean
                    - "null"
                registry_id:
                  type:
                    - integer
                    - "null"
                shared_name:
                  type: boolean
                storage_limit:
                  type:
                    - integer
                    - "null"
                use_defaults:
                  enum:
                    - all
                    - settings
                    - none
                  type: string
                virtual_members:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 16
                  type:
                    - array
                    - "null"
              required:
                - project_name
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}:
    delete:
      description: Requires project permission `project:delete`.
      operationId: deleteProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: permanent
          required: false
          schema:
            type: boolean
        - in: query
          name: recursive
          required: false
          schema:
            type: boolean
        - in: query
          name: repo_count
          required: false
          schema:
            minimum: 0
            type: integer
        - description: The ETag of getProject. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  held:
                    items:
                      properties:
                        digest:
                          type: string
                        holder:
                          enum:
                            - artifact
                            - trash
                            - upload
                          type: string
                        manifest:
                          type:
                            - string
                            - "null"
                        repository:
                          type:
                            - string
                            - "null"
                      required:
                        - digest
                        - holder
                        - repository
                        - manifest
                      type: object
                    type: array
                  held_count:
                    type: integer
                required:
                  - entries
                  - held
                  - held_count
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `project:read`.
      operationId: getProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  current_user_role_id:
                    type: integer
                  current_user_role_ids:
                    items:
                      type: integer
                    type: array
                  cve_allowlist:
                    properties:
                      creation_time:
                        format: date-time
                        type: string
                      expires_at:
                        type:
                          - integer
                          - "null"
                      expiring_items:
                        items:
                          properties:
                            cve_id:
                              maxLength: 64
                              type: string
                            expires_at:
                              maximum: 253402300799
                              minimum: 0
                              type: integer
                          required:
                            - cve_id
                            - expires_at
                          type: object
                        maxItems: 1000
                        type: array
                      id:
                        type: integer
                      items:
                        items:
                          properties:
                            cve_id:
                              maxLength: 64
                              type: string
                          required:
                            - cve_id
                          type: object
                        maxItems: 1000
                        type:
                          - array
                          - "null"
                      project_id:
                        type: integer
                      reasons:
                        items:
                          properties:
                            cve_id:
                              maxLength: 64
                              type: string
                            reason:
                              maxLength: 255
                              type: string
                          required:
                            - cve_id
                            - reason
                          type: object
                        maxItems: 1000
                        type: array
                      update_time:
                        format: date-time
                        type: string
                    type: object
                  deleted:
                    type: boolean
                  metadata:
                    additionalProperties:
                      type: string
                    properties:
                      internal:
                        enum:
                          - "true"
                          - "false"
                        type: string
                      public:
                        enum:
                          - "true"
                          - "false"
                        type: string
                    required:
                      - public
                    type: object
                  minimums:
                    properties:
                      immutable_rules:
                        items:
                          properties:
                            action:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            disabled:
                              type: boolean
                            id:
                              type: integer
                            priority:
                              type: integer
                            problem:
                              type: string
                            scope_selectors:
                              additionalProperties:
                                items:
                                  properties:
                                    decoration:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    extras:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    kind:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    pattern:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                  type: object
                                maxItems: 16
                                type: array
                              type: object
                            tag_selectors:
                              items:
                                properties:
                                  decoration:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  extras:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  kind:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  pattern:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                type: object
                              maxItems: 16
                              type: array
                            template:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 15
                        type: array
                      metadata:
                        additionalProperties:
                          maxLength: 1024
                          type: string
                        type: object
                      retention_rules:
                        items:
                          properties:
                            action:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            disabled:
                              type: boolean
                            exclude_labels:
                              items:
                                maxLength: 128
                                minLength: 1
                                type: string
                              maxItems: 8
                              type: array
                            expiry:
                              type: boolean
                            id:
                              type: integer
                            labels:
                              items:
                                maxLength: 128
                                minLength: 1
                                type: string
                              maxItems: 8
                              type: array
                            params:
                              additionalProperties: true
                              type:
                                - object
                                - "null"
                            priority:
                              type: integer
                            scope_selectors:
                              additionalProperties:
                                items:
                                  properties:
                                    decoration:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    extras:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    kind:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                    pattern:
                                      maxLength: 255
                                      type:
                                        - string
                                        - "null"
                                  type: object
                                maxItems: 16
                                type:
                                  - array
                                  - "null"
                              type:
                                - object
                                - "null"
                            tag_selectors:
                              items:
                                properties:
                                  decoration:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  extras:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  kind:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  pattern:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                type: object
                              maxItems: 16
                              type:
                                - array
                                - "null"
                            template:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            versions:
                              enum:
                                - loose
                                - strict
                              type: string
                          type: object
                        maxItems: 15
                        type: array
                      retention_schedule:
                        maxLength: 255
                        type: string
                    type: object
                  mirror:
                    type: boolean
                  mirror_host:
                    type: string
                  name:
                    type: string
                  owner_id:
                    type: integer
                  owner_name:
                    type: string
                  project_id:
                    type: integer
                  registry_id:
                    type: integer
                  repo_count:
                    type: integer
                  shared_name:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                  virtual_members:
                    items:
                      type: string
                    type: array
                required:
                  - project_id
                  - name
                  - owner_name
                  - creation_time
                  - update_time
                  - metadata
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `project:update`.
      operationId: updateProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of getProject. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                cve_allowlist:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    expires_at:
                      type:
                        - integer
                        - "null"
                    expiring_items:
                      items:
                        properties:
                          cve_id:
                            maxLength: 64
                            type: string
                          expires_at:
                            maximum: 253402300799
                            minimum: 0
                            type: integer
                        required:
                          - cve_id
                          - expires_at
                        type: object
                      maxItems: 1000
                      type: array
                    id:
                      type: integer
                    items:
                      items:
                        properties:
                          cve_id:
                            maxLength: 64
                            type: string
                        required:
                          - cve_id
                        type: object
                      maxItems: 1000
                      type:
                        - array
                        - "null"
                    project_id:
                      type: integer
                    reasons:
                      items:
                        properties:
                          cve_id:
                            maxLength: 64
                            type: string
                          reason:
                            maxLength: 255
                            type: string
                        required:
                          - cve_id
                          - reason
                        type: object
                      maxItems: 1000
                      type: array
                    update_time:
                      format: date-time
                      type: string
                  type:
                    - object
                    - "null"
                metadata:
                  additionalProperties:
                    maxLength: 1024
                    type:
                      - string
                      - "null"
                  type:
                    - object
                    - "null"
                mirror:
                  type:
                    - boolean
                    - "null"
                mirror_host:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                public:
                  type:
                    - boolean
                    - "null"
                registry_id:
                  type:
                    - integer
                    - "null"
                storage_limit:
                  type:
                    - integer
                    - "null"
                virtual_members:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 16
                  type:
                    - array
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/CVEAllowlist:
    patch:
      description: Requires project permission `project:update`.
      operationId: sampanChangeProjectCVEAllowlist
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of getProject. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                add:
                  items:
                    properties:
                      cve_id:
                        maxLength: 64
                        type: string
                      expires_at:
                        maximum: 253402300799
                        minimum: 0
                        type:
                          - integer
                          - "null"
                      reason:
                        maxLength: 255
                        type: string
                    required:
                      - cve_id
                    type: object
                  maxItems: 1000
                  type: array
                expires_at:
                  maximum: 253402300799
                  minimum: 0
                  type:
                    - integer
                    - "null"
                remove:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 2000
                  type: array
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/_deletable:
    get:
      description: Requires project permission `project:delete`.
      operationId: getProjectDeletable
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: recursive
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  deletable:
                    type: boolean
                  message:
                    type: string
                required:
                  - deletable
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/artifacts:
    get:
      description: Requires project permission `artifact:list`.
      operationId: listArtifactsOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: with_tag
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_label
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_accessory
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_inherited_accessory
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_immutable_status
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_index_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_scan_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_sbom_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_lazy_pull
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_running
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: latest_in_repository
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    accessories:
                      items:
                        properties:
                          artifact_id:
                            type: integer
                          creation_time:
                            format: date-time
                            type: string
                          digest:
                            type: string
                          icon:
                            type: string
                          id:
                            type: integer
                          size:
                            type: integer
                          subject_artifact_digest:
                            type: string
                          subject_artifact_id:
                            type: integer
                          subject_artifact_repo:
                            type: string
                          type:
                            type: string
                        required:
                          - id
                          - artifact_id
                          - digest
                          - type
                          - size
                          - creation_time
                        type: object
                      type: array
                    addition_links:
                      additionalProperties:
                        properties:
                          absolute:
                            type: boolean
                          href:
                            type: string
                        type: object
                      type: object
                    annotations:
                      additionalProperties:
                        type: string
                      type: object
                    artifact_type:
                      type: string
                    digest:
                      type: string
                    extra_attrs:
                      additionalProperties: true
                      type: object
                    icon:
                      type: string
                    id:
                      type: integer
                    inherited_accessories:
                      items:
                        properties:
                          artifact_id:
                            type: integer
                          creation_time:
                            format: date-time
                            type: string
                          digest:
                            type: string
                          icon:
                            type: string
                          id:
                            type: integer
                          size:
                            type: integer
                          subject_artifact_digest:
                            type: string
                          subject_artifact_id:
                            type: integer
                          subject_artifact_repo:
                            type: string
                          type:
                            type: string
                        required:
                          - id
                          - artifact_id
                          - digest
                          - type
                          - size
                          - creation_time
                        type: object
                      type: array
                    labels:
                      items:
                        properties:
                          color:
                            type: string
                          creation_time:
                            format: date-time
                            type: string
                          description:
                            type: string
                          id:
                            type: integer
                          name:
                            type: string
                          project_id:
                            type: integer
                          scope:
                            enum:
                              - g
                              - p
                            type: string
                          update_time:
                            format: date-time
                            type: string
                        required:
                          - id
                          - name
                          - scope
                          - creation_time
                          - update_time
                        type: object
                      type: array
                    lazy_pull:
                      properties:
                        digest:
                          type: string
                        error:
                          type: string
                        original:
                          type: string
                        size:
                          type: integer
                        status:
                          type: string
                        tags:
                          items:
                            type: string
                          type: array
                        warning:
                          type: string
                      required:
                        - status
                      type: object
                    manifest_media_type:
                      type: string
                    media_type:
                      type: string
                    model:
                      properties:
                        architecture:
                          type: string
                        context_size:
                          type: integer
                        description:
                          type: string
                        family:
                          type: string
                        file_format:
                          type: string
                        format:
                          type: string
                        has_card:
                          type: boolean
                        has_license:
                          type: boolean
                        licenses:
                          items:
                            type: string
                          type: array
                        name:
                          type: string
                        options:
                          additionalProperties:
                            type: string
                          type: object
                        parameter_size:
                          type: string
                        precision:
                          type: string
                        quantization:
                          type: string
                      required:
                        - format
                        - has_card
                        - has_license
                      type: object
                    project_id:
                      type: integer
                    pull_time:
                      format: date-time
                      type: string
                    push_time:
                      format: date-time
                      type: string
                    references:
                      items:
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            type: object
                          child_digest:
                            type: string
                          child_id:
                            type: integer
                          parent_id:
                            type: integer
                          platform:
                            properties:
                              "'os.version'":
                                type: string
                              architecture:
                                type: string
                              os:
                                type: string
                              variant:
                                type: string
                            type: object
                          urls:
                            items:
                              type: string
                            type: array
                        required:
                          - parent_id
                          - child_id
                          - child_digest
                        type: object
                      type: array
                    repository_id:
                      type: integer
                    repository_name:
                      type: string
                    running:
                      properties:
                        containers:
                          type: integer
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                      required:
                        - nodes
                        - containers
                      type: object
                    sbom_overview:
                      properties:
                        cyclonedx_digest:
                          type: string
                        duration:
                          type: integer
                        end_time:
                          format: date-time
                          type: string
                        error:
                          type: string
                        report_id:
                          type: string
                        sbom_digest:
                          type: string
                        scan_status:
                          type: string
                        scanner:
                          properties:
                            name:
                              type: string
                            vendor:
                              type: string
                            version:
                              type: string
                          required:
                            - name
                            - vendor
                            - version
                          type: object
                        start_time:
                          format: date-time
                          type: string
                      required:
                        - report_id
                        - scan_status
                        - start_time
                        - duration
                      type: object
                    scan_overview:
                      additionalProperties:
                        properties:
                          complete_percent:
                            type: integer
                          coverage:
                            properties:
                              covered:
                                type: boolean
                              reasons:
                                items:
                                  type: string
                                type: array
                            required:
                              - covered
                              - reasons
                            type: object
                          duration:
                            type: integer
                          end_time:
                            format: date-time
                            type: string
                          error:
                            type: string
                          report_id:
                            type: string
                          scan_status:
                            type: string
                          scanner:
                            properties:
                              name:
                                type: string
                              vendor:
                                type: string
                              version:
                                type: string
                            required:
                              - name
                              - vendor
                              - version
                            type: object
                          severity:
                            type: string
                          start_time:
                            format: date-time
                            type: string
                          summary:
                            properties:
                              fixable:
                                type: integer
                              summary:
                                additionalProperties:
                                  type: integer
                                type: object
                              total:
                                type: integer
                            required:
                              - total
                              - fixable
                              - summary
                            type: object
                        required:
                          - report_id
                          - scan_status
                          - start_time
                          - duration
                          - complete_percent
                        type: object
                      type: object
                    signatures:
                      items:
                        properties:
                          format:
                            type: string
                          identity:
                            type: string
                          index_digest:
                            type: string
                          message:
                            type: string
                          reason:
                            type: string
                          signer:
                            type: string
                          valid:
                            type: boolean
                        required:
                          - format
                          - valid
                        type: object
                      type: array
                    size:
                      type: integer
                    tags:
                      anyOf:
                        - items:
                            properties:
                              artifact_id:
                                type: integer
                              id:
                                type: integer
                              immutable:
                                type: boolean
                              name:
                                type: string
                              pull_time:
                                format: date-time
                                type: string
                              push_time:
                                format: date-time
                                type: string
                              repository_id:
                                type: integer
                            required:
                              - id
                              - name
                              - push_time
                              - immutable
                            type: object
                          type: array
                        - type: "null"
                    type:
                      type: string
                  required:
                    - id
                    - type
                    - digest
                    - manifest_media_type
                    - size
                    - push_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/auditlog-exts:
    get:
      description: Requires project permission `log:list`.
      operationId: getLogExts
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: before
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    changes:
                      items:
                        properties:
                          field:
                            type: string
                          new:
                            type: string
                          old:
                            type: string
                        required:
                          - field
                        type: object
                      type: array
                    client_address:
                      type: string
                    credential:
                      type: string
                    details:
                      type: string
                    id:
                      type: integer
                    op_time:
                      format: date-time
                      type: string
                    operation:
                      type: string
                    operation_description:
                      type: string
                    operation_result:
                      type: boolean
                    resource:
                      type: string
                    resource_type:
                      type: string
                    username:
                      type: string
                  required:
                    - id
                    - username
                    - resource
                    - resource_type
                    - operation
                    - op_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/auditlog-exts/export:
    get:
      description: Requires project permission `log:list`.
      operationId: sampanExportProjectLog
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: after
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: format
          required: false
          schema:
            default: csv
            enum:
              - csv
              - jsonl
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/auditlog-exts/stream:
    get:
      description: Requires project permission `log:list`.
      operationId: sampanStreamProjectLog
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: after
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/blocks:
    get:
      description: Requires project permission `repository:pull`.
      operationId: sampanGetProjectBlocks
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 135
            pattern: ^[0-9a-z:]*$
            type: string
        - in: query
          name: unless
          required: false
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  after:
                    maxLength: 135
                    pattern: ^[0-9a-z:]*$
                    type: string
                  blocks:
                    items:
                      properties:
                        created:
                          maximum: 8000000000000000
                          minimum: 0
                          type: integer
                        digest:
                          pattern: ^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$
                          type: string
                        foreign:
                          type: boolean
                        hops:
                          maximum: 255
                          minimum: 0
                          type: integer
                        manifests:
                          items:
                            pattern: ^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$
                            type: string
                          maxItems: 1280
                          type: array
                        reason:
                          maxLength: 500
                          minLength: 1
                          type: string
                      required:
                        - digest
                        - reason
                        - created
                        - hops
                        - manifests
                      type: object
                    maxItems: 200
                    type: array
                  only_adds:
                    type: boolean
                  state:
                    maxLength: 64
                    type: string
                  until:
                    maxLength: 135
                    pattern: ^[0-9a-z:]*$
                    type: string
                required:
                  - state
                  - after
                  - until
                  - only_adds
                  - blocks
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/following:
    delete:
      description: Requires project permission `project:update`.
      operationId: sampanStopFollowingSources
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of sampanGetProjectFollowing. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `member:list`.
      operationId: sampanGetProjectFollowing
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  account:
                    type: string
                  follows:
                    type: boolean
                  own:
                    items:
                      type: string
                    type: array
                  sources:
                    items:
                      properties:
                        confirmed_time:
                          format: date-time
                          type: string
                        project_name:
                          type: string
                        through:
                          type: string
                      required:
                        - project_name
                        - through
                      type: object
                    type: array
                required:
                  - follows
                  - sources
                  - own
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `project:update`.
      operationId: sampanFollowSources
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of sampanGetProjectFollowing. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                account:
                  maxLength: 255
                  minLength: 1
                  type: string
                own:
                  items:
                    maxLength: 255
                    minLength: 1
                    type: string
                  maxItems: 1000
                  type: array
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/immutabletagrules:
    get:
      description: Requires project permission `immutable-tag:list`.
      operationId: ListImmuRules
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    action:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    disabled:
                      type: boolean
                    id:
                      type: integer
                    priority:
                      type: integer
                    problem:
                      type: string
                    scope_selectors:
                      additionalProperties:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type: array
                      type: object
                    tag_selectors:
                      items:
                        properties:
                          decoration:
                            maxLength: 255
                            type:
                              - string
                              - "null"
                          extras:
                            maxLength: 255
                            type:
                              - string
                              - "null"
                          kind:
                            maxLength: 255
                            type:
                              - string
                              - "null"
                          pattern:
                            maxLength: 255
                            type:
                              - string
                              - "null"
                        type: object
                      maxItems: 16
                      type: array
                    template:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `immutable-tag:create`.
      operationId: CreateImmuRule
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                action:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                disabled:
                  type: boolean
                id:
                  type: integer
                priority:
                  type: integer
                problem:
                  type: string
                scope_selectors:
                  additionalProperties:
                    items:
                      properties:
                        decoration:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        extras:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        kind:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        pattern:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type: object
                    maxItems: 16
                    type: array
                  type: object
                tag_selectors:
                  items:
                    properties:
                      decoration:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      extras:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      kind:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      pattern:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                    type: object
                  maxItems: 16
                  type: array
                template:
                  maxLength: 255
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/immutabletagrules/{rule}:
    delete:
      description: Requires project permission `immutable-tag:delete`.
      operationId: DeleteImmuRule
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: rule
          required: true
          schema:
            type: integer
        - description: The ETag of ListImmuRules. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `immutable-tag:update`.
      operationId: UpdateImmuRule
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: rule
          required: true
          schema:
            type: integer
        - description: The ETag of ListImmuRules. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                action:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                disabled:
                  type: boolean
                id:
                  type: integer
                priority:
                  type: integer
                problem:
                  type: string
                scope_selectors:
                  additionalProperties:
                    items:
                      properties:
                        decoration:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        extras:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        kind:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        pattern:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type: object
                    maxItems: 16
                    type: array
                  type: object
                tag_selectors:
                  items:
                    properties:
                      decoration:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      extras:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      kind:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      pattern:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                    type: object
                  maxItems: 16
                  type: array
                template:
                  maxLength: 255
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/in-use:
    get:
      description: Requires project permission `artifact:list`.
      operationId: sampanGetProjectInUse
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  images:
                    items:
                      properties:
                        digest:
                          type: string
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                        repository:
                          type: string
                      required:
                        - repository
                        - digest
                        - nodes
                      type: object
                    type: array
                  total:
                    type: integer
                required:
                  - images
                  - total
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/lazy-pull:
    delete:
      description: Requires project permission `artifact:delete`.
      operationId: sampanRemoveProjectCopies
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        outcome:
                          type: string
                        reason:
                          type: string
                        repository:
                          type: string
                        tag:
                          type: string
                      required:
                        - repository
                        - digest
                        - outcome
                      type: object
                    type: array
                  next:
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `repository:push`.
      operationId: sampanConvertProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        outcome:
                          type: string
                        reason:
                          type: string
                        repository:
                          type: string
                        tag:
                          type: string
                      required:
                        - repository
                        - digest
                        - outcome
                      type: object
                    type: array
                  next:
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/logs:
    get:
      description: Requires project permission `log:list`.
      operationId: getLogs
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: before
          required: false
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    changes:
                      items:
                        properties:
                          field:
                            type: string
                          new:
                            type: string
                          old:
                            type: string
                        required:
                          - field
                        type: object
                      type: array
                    client_address:
                      type: string
                    credential:
                      type: string
                    details:
                      type: string
                    id:
                      type: integer
                    op_time:
                      format: date-time
                      type: string
                    operation:
                      type: string
                    operation_description:
                      type: string
                    operation_result:
                      type: boolean
                    resource:
                      type: string
                    resource_type:
                      type: string
                    username:
                      type: string
                  required:
                    - id
                    - username
                    - resource
                    - resource_type
                    - operation
                    - op_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/members:
    get:
      description: Requires project permission `member:list`.
      operationId: listProjectMembers
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: entityname
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    entity_id:
                      type: integer
                    entity_name:
                      type: string
                    entity_type:
                      type: string
                    id:
                      type: integer
                    project_id:
                      type: integer
                    repositories:
                      items:
                        maxLength: 255
                        type: string
                      maxItems: 50
                      type: array
                    role_id:
                      type: integer
                    role_name:
                      type: string
                    sampan_ldap_group_dn:
                      type: string
                  required:
                    - id
                    - project_id
                    - entity_id
                    - entity_name
                    - entity_type
                    - role_id
                    - role_name
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `member:create`.
      operationId: createProjectMember
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                member_group:
                  properties:
                    group_name:
                      type: string
                    group_type:
                      type: integer
                    id:
                      type: integer
                    ldap_group_dn:
                      type: string
                    sampan_issuer:
                      maxLength: 2048
                      type: string
                  type:
                    - object
                    - "null"
                member_user:
                  properties:
                    user_id:
                      type: integer
                    username:
                      maxLength: 255
                      type: string
                  type:
                    - object
                    - "null"
                repositories:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 50
                  type: array
                role_id:
                  type: integer
              required:
                - role_id
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/members/{member}:
    delete:
      description: Requires project permission `member:delete`.
      operationId: deleteProjectMember
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: member
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getProjectMember. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `member:read`.
      operationId: getProjectMember
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: member
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  entity_id:
                    type: integer
                  entity_name:
                    type: string
                  entity_type:
                    type: string
                  id:
                    type: integer
                  project_id:
                    type: integer
                  repositories:
                    items:
                      maxLength: 255
                      type: string
                    maxItems: 50
                    type: array
                  role_id:
                    type: integer
                  role_name:
                    type: string
                  sampan_ldap_group_dn:
                    type: string
                required:
                  - id
                  - project_id
                  - entity_id
                  - entity_name
                  - entity_type
                  - role_id
                  - role_name
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `member:update`.
      operationId: updateProjectMember
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: member
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getProjectMember. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                repositories:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 50
                  type: array
                role_id:
                  type: integer
              required:
                - role_id
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/metadatas/:
    get:
      description: Requires project permission `metadata:list`.
      operationId: listProjectMetadatas
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                additionalProperties:
                  maxLength: 1024
                  type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `metadata:create`.
      operationId: addProjectMetadatas
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties:
                maxLength: 1024
                type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/metadatas/{key}:
    delete:
      description: Requires project permission `metadata:delete`.
      operationId: deleteProjectMetadata
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: key
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of getProjectMetadata. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `metadata:read`.
      operationId: getProjectMetadata
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: key
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                additionalProperties:
                  maxLength: 1024
                  type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `metadata:update`.
      operationId: updateProjectMetadata
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: key
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of getProjectMetadata. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties:
                maxLength: 1024
                type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/policies:
    get:
      description: Requires project permission `preheat-policy:list`.
      operationId: ListPolicies
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    description:
                      maxLength: 4096
                      type: string
                    enabled:
                      type: boolean
                    extra_attrs:
                      maxLength: 4096
                      type: string
                    filters:
                      maxLength: 4096
                      type: string
                    id:
                      type: integer
                    name:
                      maxLength: 255
                      type: string
                    project_id:
                      type: integer
                    provider_id:
                      type: integer
                    provider_name:
                      type: string
                    trigger:
                      maxLength: 4096
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - name
                    - provider_id
                    - provider_name
                    - filters
                    - trigger
                    - enabled
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `preheat-policy:create`.
      operationId: CreatePolicy
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                extra_attrs:
                  maxLength: 4096
                  type: string
                filters:
                  maxLength: 4096
                  type: string
                name:
                  maxLength: 255
                  type: string
                provider_id:
                  type: integer
                trigger:
                  maxLength: 4096
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/policies/{policy}:
    delete:
      description: Requires project permission `preheat-policy:delete`.
      operationId: DeletePolicy
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of GetPolicy. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `preheat-policy:read`.
      operationId: GetPolicy
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  description:
                    maxLength: 4096
                    type: string
                  enabled:
                    type: boolean
                  extra_attrs:
                    maxLength: 4096
                    type: string
                  filters:
                    maxLength: 4096
                    type: string
                  id:
                    type: integer
                  name:
                    maxLength: 255
                    type: string
                  project_id:
                    type: integer
                  provider_id:
                    type: integer
                  provider_name:
                    type: string
                  trigger:
                    maxLength: 4096
                    type: string
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - name
                  - provider_id
                  - provider_name
                  - filters
                  - trigger
                  - enabled
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `preheat-policy:read`.
      operationId: ManualPreheat
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of GetPolicy. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `preheat-policy:update`.
      operationId: UpdatePolicy
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of GetPolicy. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                extra_attrs:
                  maxLength: 4096
                  type: string
                filters:
                  maxLength: 4096
                  type: string
                name:
                  maxLength: 255
                  type: string
                provider_id:
                  type: integer
                trigger:
                  maxLength: 4096
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/policies/{policy}/executions:
    get:
      description: Requires project permission `preheat-policy:list`.
      operationId: ListExecutions
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    end_time:
                      format: date-time
                      type: string
                    id:
                      type: integer
                    metrics:
                      properties:
                        error_task_count:
                          type: integer
                        pending_task_count:
                          type: integer
                        running_task_count:
                          type: integer
                        stopped_task_count:
                          type: integer
                        success_task_count:
                          type: integer
                        task_count:
                          type: integer
                      required:
                        - task_count
                        - success_task_count
                        - error_task_count
                      type: object
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_message:
                      type: string
                    trigger:
                      enum:
                        - manual
                        - scheduled
                        - event_based
                      type: string
                    vendor_id:
                      type: integer
                    vendor_type:
                      type: string
                  required:
                    - id
                    - status
                    - status_message
                    - trigger
                    - metrics
                    - start_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/policies/{policy}/executions/{execution}:
    get:
      description: Requires project permission `preheat-policy:read`.
      operationId: GetExecution
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  end_time:
                    format: date-time
                    type: string
                  id:
                    type: integer
                  metrics:
                    properties:
                      error_task_count:
                        type: integer
                      pending_task_count:
                        type: integer
                      running_task_count:
                        type: integer
                      stopped_task_count:
                        type: integer
                      success_task_count:
                        type: integer
                      task_count:
                        type: integer
                    required:
                      - task_count
                      - success_task_count
                      - error_task_count
                    type: object
                  start_time:
                    format: date-time
                    type: string
                  status:
                    type: string
                  status_message:
                    type: string
                  trigger:
                    enum:
                      - manual
                      - scheduled
                      - event_based
                    type: string
                  vendor_id:
                    type: integer
                  vendor_type:
                    type: string
                required:
                  - id
                  - status
                  - status_message
                  - trigger
                  - metrics
                  - start_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    patch:
      description: Requires project permission `preheat-policy:update`.
      operationId: StopExecution
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      requestBody:
        content:
          application/json:
            schema:
              properties:
                status:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/policies/{policy}/executions/{execution}/tasks:
    get:
      description: Requires project permission `preheat-policy:list`.
      operationId: ListTasks
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    end_time:
                      format: date-time
                      type: string
                    execution_id:
                      type: integer
                    extra_attrs:
                      properties:
                        artifact:
                          type: string
                        digest:
                          type: string
                        kind:
                          type: string
                      required:
                        - artifact
                        - digest
                      type: object
                    id:
                      type: integer
                    run_count:
                      type: integer
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_message:
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - status
                    - status_message
                    - extra_attrs
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/policies/{policy}/executions/{execution}/tasks/{task}/logs:
    get:
      description: Requires project permission `preheat-policy:read`.
      operationId: GetPreheatLog
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: path
          name: task
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/preheat/providers:
    get:
      description: Requires project permission `preheat-policy:list`.
      operationId: ListProvidersUnderProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    default:
                      type: boolean
                    enabled:
                      type: boolean
                    id:
                      type: integer
                    provider:
                      type: string
                  required:
                    - id
                    - provider
                    - enabled
                    - default
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories:
    get:
      description: Requires project permission `repository:list`.
      operationId: listRepositories
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    artifact_count:
                      type: integer
                    creation_time:
                      format: date-time
                      type: string
                    description:
                      type: string
                    id:
                      type: integer
                    name:
                      type: string
                    project_id:
                      type: integer
                    pull_count:
                      type: integer
                    size:
                      type: integer
                    size_state:
                      enum:
                        - current
                        - outdated
                        - unmeasured
                      type: string
                    size_time:
                      format: date-time
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - project_id
                    - name
                    - artifact_count
                    - creation_time
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}:
    delete:
      description: Requires project permission `repository:delete`.
      operationId: deleteRepository
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: permanent
          required: false
          schema:
            type: boolean
        - in: query
          name: artifact_count
          required: false
          schema:
            minimum: 0
            type: integer
        - description: The ETag of getRepository. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  held:
                    items:
                      properties:
                        digest:
                          type: string
                        holder:
                          enum:
                            - artifact
                            - trash
                            - upload
                          type: string
                        manifest:
                          type:
                            - string
                            - "null"
                        repository:
                          type:
                            - string
                            - "null"
                      required:
                        - digest
                        - holder
                        - repository
                        - manifest
                      type: object
                    type: array
                  held_count:
                    type: integer
                required:
                  - entries
                  - held
                  - held_count
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `repository:read`.
      operationId: getRepository
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifact_count:
                    type: integer
                  creation_time:
                    format: date-time
                    type: string
                  description:
                    type: string
                  id:
                    type: integer
                  name:
                    type: string
                  project_id:
                    type: integer
                  pull_count:
                    type: integer
                  size:
                    type: integer
                  size_state:
                    enum:
                      - current
                      - outdated
                      - unmeasured
                    type: string
                  size_time:
                    format: date-time
                    type: string
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - project_id
                  - name
                  - artifact_count
                  - creation_time
                  - update_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `repository:update`.
      operationId: updateRepository
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - description: The ETag of getRepository. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts:
    get:
      description: Requires project permission `artifact:list`.
      operationId: listArtifacts
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: with_tag
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_label
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_accessory
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_inherited_accessory
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_immutable_status
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_index_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_scan_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_sbom_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_lazy_pull
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_running
          required: false
          schema:
            default: false
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    accessories:
                      items:
                        properties:
                          artifact_id:
                            type: integer
                          creation_time:
                            format: date-time
                            type: string
                          digest:
                            type: string
                          icon:
                            type: string
                          id:
                            type: integer
                          size:
                            type: integer
                          subject_artifact_digest:
                            type: string
                          subject_artifact_id:
                            type: integer
                          subject_artifact_repo:
                            type: string
                          type:
                            type: string
                        required:
                          - id
                          - artifact_id
                          - digest
                          - type
                          - size
                          - creation_time
                        type: object
                      type: array
                    addition_links:
                      additionalProperties:
                        properties:
                          absolute:
                            type: boolean
                          href:
                            type: string
                        type: object
                      type: object
                    annotations:
                      additionalProperties:
                        type: string
                      type: object
                    artifact_type:
                      type: string
                    digest:
                      type: string
                    extra_attrs:
                      additionalProperties: true
                      type: object
                    icon:
                      type: string
                    id:
                      type: integer
                    inherited_accessories:
                      items:
                        properties:
                          artifact_id:
                            type: integer
                          creation_time:
                            format: date-time
                            type: string
                          digest:
                            type: string
                          icon:
                            type: string
                          id:
                            type: integer
                          size:
                            type: integer
                          subject_artifact_digest:
                            type: string
                          subject_artifact_id:
                            type: integer
                          subject_artifact_repo:
                            type: string
                          type:
                            type: string
                        required:
                          - id
                          - artifact_id
                          - digest
                          - type
                          - size
                          - creation_time
                        type: object
                      type: array
                    labels:
                      items:
                        properties:
                          color:
                            type: string
                          creation_time:
                            format: date-time
                            type: string
                          description:
                            type: string
                          id:
                            type: integer
                          name:
                            type: string
                          project_id:
                            type: integer
                          scope:
                            enum:
                              - g
                              - p
                            type: string
                          update_time:
                            format: date-time
                            type: string
                        required:
                          - id
                          - name
                          - scope
                          - creation_time
                          - update_time
                        type: object
                      type: array
                    lazy_pull:
                      properties:
                        digest:
                          type: string
                        error:
                          type: string
                        original:
                          type: string
                        size:
                          type: integer
                        status:
                          type: string
                        tags:
                          items:
                            type: string
                          type: array
                        warning:
                          type: string
                      required:
                        - status
                      type: object
                    manifest_media_type:
                      type: string
                    media_type:
                      type: string
                    model:
                      properties:
                        architecture:
                          type: string
                        context_size:
                          type: integer
                        description:
                          type: string
                        family:
                          type: string
                        file_format:
                          type: string
                        format:
                          type: string
                        has_card:
                          type: boolean
                        has_license:
                          type: boolean
                        licenses:
                          items:
                            type: string
                          type: array
                        name:
                          type: string
                        options:
                          additionalProperties:
                            type: string
                          type: object
                        parameter_size:
                          type: string
                        precision:
                          type: string
                        quantization:
                          type: string
                      required:
                        - format
                        - has_card
                        - has_license
                      type: object
                    project_id:
                      type: integer
                    pull_time:
                      format: date-time
                      type: string
                    push_time:
                      format: date-time
                      type: string
                    references:
                      items:
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            type: object
                          child_digest:
                            type: string
                          child_id:
                            type: integer
                          parent_id:
                            type: integer
                          platform:
                            properties:
                              "'os.version'":
                                type: string
                              architecture:
                                type: string
                              os:
                                type: string
                              variant:
                                type: string
                            type: object
                          urls:
                            items:
                              type: string
                            type: array
                        required:
                          - parent_id
                          - child_id
                          - child_digest
                        type: object
                      type: array
                    repository_id:
                      type: integer
                    repository_name:
                      type: string
                    running:
                      properties:
                        containers:
                          type: integer
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                      required:
                        - nodes
                        - containers
                      type: object
                    sbom_overview:
                      properties:
                        cyclonedx_digest:
                          type: string
                        duration:
                          type: integer
                        end_time:
                          format: date-time
                          type: string
                        error:
                          type: string
                        report_id:
                          type: string
                        sbom_digest:
                          type: string
                        scan_status:
                          type: string
                        scanner:
                          properties:
                            name:
                              type: string
                            vendor:
                              type: string
                            version:
                              type: string
                          required:
                            - name
                            - vendor
                            - version
                          type: object
                        start_time:
                          format: date-time
                          type: string
                      required:
                        - report_id
                        - scan_status
                        - start_time
                        - duration
                      type: object
                    scan_overview:
                      additionalProperties:
                        properties:
                          complete_percent:
                            type: integer
                          coverage:
                            properties:
                              covered:
                                type: boolean
                              reasons:
                                items:
                                  type: string
                                type: array
                            required:
                              - covered
                              - reasons
                            type: object
                          duration:
                            type: integer
                          end_time:
                            format: date-time
                            type: string
                          error:
                            type: string
                          report_id:
                            type: string
                          scan_status:
                            type: string
                          scanner:
                            properties:
                              name:
                                type: string
                              vendor:
                                type: string
                              version:
                                type: string
                            required:
                              - name
                              - vendor
                              - version
                            type: object
                          severity:
                            type: string
                          start_time:
                            format: date-time
                            type: string
                          summary:
                            properties:
                              fixable:
                                type: integer
                              summary:
                                additionalProperties:
                                  type: integer
                                type: object
                              total:
                                type: integer
                            required:
                              - total
                              - fixable
                              - summary
                            type: object
                        required:
                          - report_id
                          - scan_status
                          - start_time
                          - duration
                          - complete_percent
                        type: object
                      type: object
                    signatures:
                      items:
                        properties:
                          format:
                            type: string
                          identity:
                            type: string
                          index_digest:
                            type: string
                          message:
                            type: string
                          reason:
                            type: string
                          signer:
                            type: string
                          valid:
                            type: boolean
                        required:
                          - format
                          - valid
                        type: object
                      type: array
                    size:
                      type: integer
                    tags:
                      anyOf:
                        - items:
                            properties:
                              artifact_id:
                                type: integer
                              id:
                                type: integer
                              immutable:
                                type: boolean
                              name:
                                type: string
                              pull_time:
                                format: date-time
                                type: string
                              push_time:
                                format: date-time
                                type: string
                              repository_id:
                                type: integer
                            required:
                              - id
                              - name
                              - push_time
                              - immutable
                            type: object
                          type: array
                        - type: "null"
                    type:
                      type: string
                  required:
                    - id
                    - type
                    - digest
                    - manifest_media_type
                    - size
                    - push_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `artifact:create`.
      operationId: CopyArtifact
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: from
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: tag
          required: false
          schema:
            maxLength: 128
            minLength: 1
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}:
    delete:
      description: Requires project permission `artifact:delete`.
      operationId: deleteArtifact
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: permanent
          required: false
          schema:
            type: boolean
        - description: The ETag of listTags. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  held:
                    items:
                      properties:
                        digest:
                          type: string
                        holder:
                          enum:
                            - artifact
                            - trash
                            - upload
                          type: string
                        manifest:
                          type:
                            - string
                            - "null"
                        repository:
                          type:
                            - string
                            - "null"
                      required:
                        - digest
                        - holder
                        - repository
                        - manifest
                      type: object
                    type: array
                  held_count:
                    type: integer
                required:
                  - entries
                  - held
                  - held_count
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `artifact:read`.
      operationId: getArtifact
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: with_tag
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_label
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_accessory
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_inherited_accessory
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_immutable_status
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_index_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_scan_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_sbom_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_lazy_pull
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_running
          required: false
          schema:
            default: false
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  accessories:
                    items:
                      properties:
                        artifact_id:
                          type: integer
                        creation_time:
                          format: date-time
                          type: string
                        digest:
                          type: string
                        icon:
                          type: string
                        id:
                          type: integer
                        size:
                          type: integer
                        subject_artifact_digest:
                          type: string
                        subject_artifact_id:
                          type: integer
                        subject_artifact_repo:
                          type: string
                        type:
                          type: string
                      required:
                        - id
                        - artifact_id
                        - digest
                        - type
                        - size
                        - creation_time
                      type: object
                    type: array
                  addition_links:
                    additionalProperties:
                      properties:
                        absolute:
                          type: boolean
                        href:
                          type: string
                      type: object
                    type: object
                  annotations:
                    additionalProperties:
                      type: string
                    type: object
                  artifact_type:
                    type: string
                  digest:
                    type: string
                  extra_attrs:
                    additionalProperties: true
                    type: object
                  icon:
                    type: string
                  id:
                    type: integer
                  inherited_accessories:
                    items:
                      properties:
                        artifact_id:
                          type: integer
                        creation_time:
                          format: date-time
                          type: string
                        digest:
                          type: string
                        icon:
                          type: string
                        id:
                          type: integer
                        size:
                          type: integer
                        subject_artifact_digest:
                          type: string
                        subject_artifact_id:
                          type: integer
                        subject_artifact_repo:
                          type: string
                        type:
                          type: string
                      required:
                        - id
                        - artifact_id
                        - digest
                        - type
                        - size
                        - creation_time
                      type: object
                    type: array
                  labels:
                    items:
                      properties:
                        color:
                          type: string
                        creation_time:
                          format: date-time
                          type: string
                        description:
                          type: string
                        id:
                          type: integer
                        name:
                          type: string
                        project_id:
                          type: integer
                        scope:
                          enum:
                            - g
                            - p
                          type: string
                        update_time:
                          format: date-time
                          type: string
                      required:
                        - id
                        - name
                        - scope
                        - creation_time
                        - update_time
                      type: object
                    type: array
                  lazy_pull:
                    properties:
                      digest:
                        type: string
                      error:
                        type: string
                      original:
                        type: string
                      size:
                        type: integer
                      status:
                        type: string
                      tags:
                        items:
                          type: string
                        type: array
                      warning:
                        type: string
                    required:
                      - status
                    type: object
                  manifest_media_type:
                    type: string
                  media_type:
                    type: string
                  model:
                    properties:
                      architecture:
                        type: string
                      context_size:
                        type: integer
                      description:
                        type: string
                      family:
                        type: string
                      file_format:
                        type: string
                      format:
                        type: string
                      has_card:
                        type: boolean
                      has_license:
                        type: boolean
                      licenses:
                        items:
                          type: string
                        type: array
                      name:
                        type: string
                      options:
                        additionalProperties:
                          type: string
                        type: object
                      parameter_size:
                        type: string
                      precision:
                        type: string
                      quantization:
                        type: string
                    required:
                      - format
                      - has_card
                      - has_license
                    type: object
                  project_id:
                    type: integer
                  pull_time:
                    format: date-time
                    type: string
                  push_time:
                    format: date-time
                    type: string
                  references:
                    items:
                      properties:
                        annotations:
                          additionalProperties:
                            type: string
                          type: object
                        child_digest:
                          type: string
                        child_id:
                          type: integer
                        parent_id:
                          type: integer
                        platform:
                          properties:
                            "'os.version'":
                              type: string
                            architecture:
                              type: string
                            os:
                              type: string
                            variant:
                              type: string
                          type: object
                        urls:
                          items:
                            type: string
                          type: array
                      required:
                        - parent_id
                        - child_id
                        - child_digest
                      type: object
                    type: array
                  repository_id:
                    type: integer
                  repository_name:
                    type: string
                  running:
                    properties:
                      containers:
                        type: integer
                      node_names:
                        items:
                          type: string
                        type: array
                      nodes:
                        type: integer
                    required:
                      - nodes
                      - containers
                    type: object
                  sbom_overview:
                    properties:
                      cyclonedx_digest:
                        type: string
                      duration:
                        type: integer
                      end_time:
                        format: date-time
                        type: string
                      error:
                        type: string
                      report_id:
                        type: string
                      sbom_digest:
                        type: string
                      scan_status:
                        type: string
                      scanner:
                        properties:
                          name:
                            type: string
                          vendor:
                            type: string
                          version:
                            type: string
                        required:
                          - name
                          - vendor
                          - version
                        type: object
                      start_time:
                        format: date-time
                        type: string
                    required:
                      - report_id
                      - scan_status
                      - start_time
                      - duration
                    type: object
                  scan_overview:
                    additionalProperties:
                      properties:
                        complete_percent:
                          type: integer
                        coverage:
                          properties:
                            covered:
                              type: boolean
                            reasons:
                              items:
                                type: string
                              type: array
                          required:
                            - covered
                            - reasons
                          type: object
                        duration:
                          type: integer
                        end_time:
                          format: date-time
                          type: string
                        error:
                          type: string
                        report_id:
                          type: string
                        scan_status:
                          type: string
                        scanner:
                          properties:
                            name:
                              type: string
                            vendor:
                              type: string
                            version:
                              type: string
                          required:
                            - name
                            - vendor
                            - version
                          type: object
                        severity:
                          type: string
                        start_time:
                          format: date-time
                          type: string
                        summary:
                          properties:
                            fixable:
                              type: integer
                            summary:
                              additionalProperties:
                                type: integer
                              type: object
                            total:
                              type: integer
                          required:
                            - total
                            - fixable
                            - summary
                          type: object
                      required:
                        - report_id
                        - scan_status
                        - start_time
                        - duration
                        - complete_percent
                      type: object
                    type: object
                  signatures:
                    items:
                      properties:
                        format:
                          type: string
                        identity:
                          type: string
                        index_digest:
                          type: string
                        message:
                          type: string
                        reason:
                          type: string
                        signer:
                          type: string
                        valid:
                          type: boolean
                      required:
                        - format
                        - valid
                      type: object
                    type: array
                  size:
                    type: integer
                  tags:
                    anyOf:
                      - items:
                          properties:
                            artifact_id:
                              type: integer
                            id:
                              type: integer
                            immutable:
                              type: boolean
                            name:
                              type: string
                            pull_time:
                              format: date-time
                              type: string
                            push_time:
                              format: date-time
                              type: string
                            repository_id:
                              type: integer
                          required:
                            - id
                            - name
                            - push_time
                            - immutable
                          type: object
                        type: array
                      - type: "null"
                  type:
                    type: string
                required:
                  - id
                  - type
                  - digest
                  - manifest_media_type
                  - size
                  - push_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/accessories:
    get:
      description: Requires project permission `accessory:list`.
      operationId: listAccessories
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    artifact_id:
                      type: integer
                    creation_time:
                      format: date-time
                      type: string
                    digest:
                      type: string
                    icon:
                      type: string
                    id:
                      type: integer
                    size:
                      type: integer
                    subject_artifact_digest:
                      type: string
                    subject_artifact_id:
                      type: integer
                    subject_artifact_repo:
                      type: string
                    type:
                      type: string
                  required:
                    - id
                    - artifact_id
                    - digest
                    - type
                    - size
                    - creation_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/additions/vulnerabilities:
    get:
      description: Requires project permission `artifact-addition:read`.
      operationId: getVulnerabilitiesAddition
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                additionalProperties:
                  properties:
                    coverage:
                      properties:
                        covered:
                          type: boolean
                        reasons:
                          items:
                            type: string
                          type: array
                      required:
                        - covered
                        - reasons
                      type: object
                    examined:
                      properties:
                        notes:
                          items:
                            type: string
                          type: array
                        parts:
                          items:
                            properties:
                              name:
                                type: string
                              packages:
                                type: integer
                            required:
                              - name
                              - packages
                            type: object
                          type: array
                        unrated_distribution:
                          type: string
                      required:
                        - parts
                        - notes
                      type: object
                    generated_at:
                      format: date-time
                      type: string
                    scanner:
                      properties:
                        name:
                          type: string
                        vendor:
                          type: string
                        version:
                          type: string
                      required:
                        - name
                        - vendor
                        - version
                      type: object
                    severity:
                      type: string
                    vulnerabilities:
                      items:
                        properties:
                          aliases:
                            items:
                              type: string
                            type: array
                          artifact_digests:
                            items:
                              type: string
                            type: array
                          cwe_ids:
                            items:
                              type: string
                            type: array
                          description:
                            type: string
                          exemption:
                            type: string
                          exemption_end_time:
                            format: date-time
                            type: string
                          fix_version:
                            type: string
                          id:
                            type: string
                          justification:
                            type: string
                          layer:
                            type: string
                          links:
                            items:
                              type: string
                            type: array
                          package:
                            type: string
                          package_path:
                            type: string
                          package_type:
                            type: string
                          preferred_cvss:
                            properties:
                              score_v2:
                                type:
                                  - number
                                  - "null"
                              score_v3:
                                type:
                                  - number
                                  - "null"
                              vector_v2:
                                type: string
                              vector_v3:
                                type: string
                            required:
                              - score_v3
                              - score_v2
                              - vector_v3
                              - vector_v2
                            type: object
                          published_time:
                            format: date-time
                            type: string
                          rated_by:
                            type: string
                          severity:
                            type: string
                          status:
                            type: string
                          vendor_attributes:
                            type: "null"
                          version:
                            type: string
                        required:
                          - id
                          - package
                          - version
                          - fix_version
                          - severity
                          - description
                          - links
                          - artifact_digests
                          - preferred_cvss
                          - cwe_ids
                          - aliases
                        type: object
                      type: array
                    warnings:
                      items:
                        type: string
                      type: array
                  required:
                    - generated_at
                    - scanner
                    - severity
                    - vulnerabilities
                    - coverage
                    - warnings
                  type: object
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/additions/{addition}:
    get:
      description: Requires project permission `artifact-addition:read`.
      operationId: getAddition
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: addition
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema: {}
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/in-use:
    get:
      description: Requires project permission `artifact:read`.
      operationId: sampanGetArtifactInUse
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  images:
                    items:
                      properties:
                        digest:
                          type: string
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                        repository:
                          type: string
                      required:
                        - repository
                        - digest
                        - nodes
                      type: object
                    type: array
                  total:
                    type: integer
                required:
                  - images
                  - total
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/labels:
    post:
      description: Requires project permission `artifact-label:create`.
      operationId: addLabel
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                color:
                  maxLength: 32
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                id:
                  type: integer
                name:
                  maxLength: 128
                  type: string
                project_id:
                  type:
                    - integer
                    - "null"
                scope:
                  maxLength: 8
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/labels/{label}:
    delete:
      description: Requires project permission `artifact-label:delete`.
      operationId: removeLabel
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: label
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/layers:
    get:
      description: Requires project permission `artifact-addition:read`.
      operationId: sampanListLayers
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    digest:
                      type: string
                    media_type:
                      type: string
                    size:
                      type: integer
                    title:
                      type: string
                  required:
                    - digest
                    - media_type
                    - size
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/lazy-pull:
    delete:
      description: Requires project permission `artifact:delete`.
      operationId: sampanRemoveArtifactCopies
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        outcome:
                          type: string
                        reason:
                          type: string
                        repository:
                          type: string
                        tag:
                          type: string
                      required:
                        - repository
                        - digest
                        - outcome
                      type: object
                    type: array
                  next:
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `repository:pull`.
      operationId: sampanGetLazyPull
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  digest:
                    type: string
                  error:
                    type: string
                  original:
                    type: string
                  size:
                    type: integer
                  status:
                    type: string
                  tags:
                    items:
                      type: string
                    type: array
                  warning:
                    type: string
                required:
                  - status
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `repository:push`.
      operationId: sampanConvertArtifact
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        outcome:
                          type: string
                        reason:
                          type: string
                        repository:
                          type: string
                        tag:
                          type: string
                      required:
                        - repository
                        - digest
                        - outcome
                      type: object
                    type: array
                  next:
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/policy-violations:
    get:
      description: Requires project permission `repository:pull`.
      operationId: sampanListPolicyViolations
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    enforced:
                      type: boolean
                    policy:
                      type: string
                    reason:
                      type: string
                  required:
                    - policy
                    - enforced
                    - reason
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/running:
    get:
      description: Requires project permission `artifact:read`.
      operationId: sampanGetArtifactRunning
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  containers:
                    type: integer
                  items:
                    items:
                      properties:
                        confirmed_time:
                          format: date-time
                          type: string
                        container_names:
                          items:
                            type: string
                          type: array
                        containers:
                          type: integer
                        image:
                          type: string
                        name:
                          type: string
                        node:
                          type: string
                        source:
                          type: string
                        source_name:
                          type: string
                      required:
                        - source
                        - source_name
                        - node
                        - name
                        - image
                        - containers
                        - container_names
                        - confirmed_time
                      type: object
                    type: array
                  nodes:
                    type: integer
                required:
                  - nodes
                  - containers
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/sbom:
    get:
      description: Requires project permission `artifact-addition:read`.
      operationId: sampanGetSbom
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: format
          required: false
          schema:
            default: spdx
            enum:
              - spdx
              - cyclonedx
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/scan:
    post:
      description: Requires project permission `scan:create`.
      operationId: scanArtifact
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                scan_type:
                  enum:
                    - vulnerability
                    - sbom
                  type: string
              type:
                - object
                - "null"
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/scan/stop:
    post:
      description: Requires project permission `scan:stop`.
      operationId: stopScanArtifact
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                scan_type:
                  enum:
                    - vulnerability
                    - sbom
                  type: string
              type:
                - object
                - "null"
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/scan/{report}/log:
    get:
      description: Requires project permission `scan:read`.
      operationId: getReportLog
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: report
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/tags:
    get:
      description: Requires project permission `tag:list`.
      operationId: listTags
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: with_signature
          required: false
          schema:
            type: boolean
        - in: query
          name: with_immutable_status
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    artifact_id:
                      type: integer
                    id:
                      type: integer
                    immutable:
                      type: boolean
                    name:
                      type: string
                    pull_time:
                      format: date-time
                      type: string
                    push_time:
                      format: date-time
                      type: string
                    repository_id:
                      type: integer
                  required:
                    - id
                    - name
                    - push_time
                    - immutable
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `tag:create`.
      operationId: createTag
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                name:
                  maxLength: 255
                  type: string
              required:
                - name
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/artifacts/{reference}/tags/{tag}:
    delete:
      description: Requires project permission `tag:delete`.
      operationId: deleteTag
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: reference
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: tag
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/in-use:
    get:
      description: Requires project permission `artifact:list`.
      operationId: sampanGetRepositoryInUse
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  images:
                    items:
                      properties:
                        digest:
                          type: string
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                        repository:
                          type: string
                      required:
                        - repository
                        - digest
                        - nodes
                      type: object
                    type: array
                  total:
                    type: integer
                required:
                  - images
                  - total
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/lazy-pull:
    delete:
      description: Requires project permission `artifact:delete`.
      operationId: sampanRemoveRepositoryCopies
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        outcome:
                          type: string
                        reason:
                          type: string
                        repository:
                          type: string
                        tag:
                          type: string
                      required:
                        - repository
                        - digest
                        - outcome
                      type: object
                    type: array
                  next:
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `repository:push`.
      operationId: sampanConvertRepository
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        outcome:
                          type: string
                        reason:
                          type: string
                        repository:
                          type: string
                        tag:
                          type: string
                      required:
                        - repository
                        - digest
                        - outcome
                      type: object
                    type: array
                  next:
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/pull-times:
    get:
      description: Requires project permission `repository:push`.
      operationId: sampanListPullTimes
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: asked
          required: false
          schema:
            maxLength: 1088
            pattern: ^[0-9a-f,]*$
            type: string
        - in: query
          name: only_running
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  asked:
                    items:
                      type: string
                    type: array
                  complete:
                    type: boolean
                  pulls:
                    items:
                      properties:
                        age_ms:
                          type: integer
                        digest:
                          type: string
                      required:
                        - digest
                        - age_ms
                      type: object
                    type: array
                  running:
                    items:
                      type: string
                    type: array
                  stopped:
                    items:
                      type: string
                    type: array
                required:
                  - pulls
                  - complete
                  - asked
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/size:
    get:
      description: Requires project permission `artifact:list`.
      operationId: sampanGetRepositorySize
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: cursor
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  next:
                    type: string
                  reclaimable_size:
                    type: integer
                  shared_size:
                    type: integer
                  size:
                    type: integer
                  trash_size:
                    type: integer
                required:
                  - size
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/tags:
    get:
      description: Requires project permission `artifact:list`.
      operationId: sampanListRepositoryTags
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: with_label
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_accessory
          required: false
          schema:
            default: true
            type: boolean
        - in: query
          name: with_inherited_accessory
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_immutable_status
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_index_signature
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_scan_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_sbom_overview
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_lazy_pull
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_running
          required: false
          schema:
            default: false
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    artifact:
                      properties:
                        accessories:
                          items:
                            properties:
                              artifact_id:
                                type: integer
                              creation_time:
                                format: date-time
                                type: string
                              digest:
                                type: string
                              icon:
                                type: string
                              id:
                                type: integer
                              size:
                                type: integer
                              subject_artifact_digest:
                                type: string
                              subject_artifact_id:
                                type: integer
                              subject_artifact_repo:
                                type: string
                              type:
                                type: string
                            required:
                              - id
                              - artifact_id
                              - digest
                              - type
                              - size
                              - creation_time
                            type: object
                          type: array
                        addition_links:
                          additionalProperties:
                            properties:
                              absolute:
                                type: boolean
                              href:
                                type: string
                            type: object
                          type: object
                        annotations:
                          additionalProperties:
                            type: string
                          type: object
                        artifact_type:
                          type: string
                        digest:
                          type: string
                        extra_attrs:
                          additionalProperties: true
                          type: object
                        icon:
                          type: string
                        id:
                          type: integer
                        inherited_accessories:
                          items:
                            properties:
                              artifact_id:
                                type: integer
                              creation_time:
                                format: date-time
                                type: string
                              digest:
                                type: string
                              icon:
                                type: string
                              id:
                                type: integer
                              size:
                                type: integer
                              subject_artifact_digest:
                                type: string
                              subject_artifact_id:
                                type: integer
                              subject_artifact_repo:
                                type: string
                              type:
                                type: string
                            required:
                              - id
                              - artifact_id
                              - digest
                              - type
                              - size
                              - creation_time
                            type: object
                          type: array
                        labels:
                          items:
                            properties:
                              color:
                                type: string
                              creation_time:
                                format: date-time
                                type: string
                              description:
                                type: string
                              id:
                                type: integer
                              name:
                                type: string
                              project_id:
                                type: integer
                              scope:
                                enum:
                                  - g
                                  - p
                                type: string
                              update_time:
                                format: date-time
                                type: string
                            required:
                              - id
                              - name
                              - scope
                              - creation_time
                              - update_time
                            type: object
                          type: array
                        lazy_pull:
                          properties:
                            digest:
                              type: string
                            error:
                              type: string
                            original:
                              type: string
                            size:
                              type: integer
                            status:
                              type: string
                            tags:
                              items:
                                type: string
                              type: array
                            warning:
                              type: string
                          required:
                            - status
                          type: object
                        manifest_media_type:
                          type: string
                        media_type:
                          type: string
                        model:
                          properties:
                            architecture:
                              type: string
                            context_size:
                              type: integer
                            description:
                              type: string
                            family:
                              type: string
                            file_format:
                              type: string
                            format:
                              type: string
                            has_card:
                              type: boolean
                            has_license:
                              type: boolean
                            licenses:
                              items:
                                type: string
                              type: array
                            name:
                              type: string
                            options:
                              additionalProperties:
                                type: string
                              type: object
                            parameter_size:
                              type: string
                            precision:
                              type: string
                            quantization:
                              type: string
                          required:
                            - format
                            - has_card
                            - has_license
                          type: object
                        project_id:
                          type: integer
                        pull_time:
                          format: date-time
                          type: string
                        push_time:
                          format: date-time
                          type: string
                        references:
                          items:
                            properties:
                              annotations:
                                additionalProperties:
                                  type: string
                                type: object
                              child_digest:
                                type: string
                              child_id:
                                type: integer
                              parent_id:
                                type: integer
                              platform:
                                properties:
                                  "'os.version'":
                                    type: string
                                  architecture:
                                    type: string
                                  os:
                                    type: string
                                  variant:
                                    type: string
                                type: object
                              urls:
                                items:
                                  type: string
                                type: array
                            required:
                              - parent_id
                              - child_id
                              - child_digest
                            type: object
                          type: array
                        repository_id:
                          type: integer
                        repository_name:
                          type: string
                        running:
                          properties:
                            containers:
                              type: integer
                            node_names:
                              items:
                                type: string
                              type: array
                            nodes:
                              type: integer
                          required:
                            - nodes
                            - containers
                          type: object
                        sbom_overview:
                          properties:
                            cyclonedx_digest:
                              type: string
                            duration:
                              type: integer
                            end_time:
                              format: date-time
                              type: string
                            error:
                              type: string
                            report_id:
                              type: string
                            sbom_digest:
                              type: string
                            scan_status:
                              type: string
                            scanner:
                              properties:
                                name:
                                  type: string
                                vendor:
                                  type: string
                                version:
                                  type: string
                              required:
                                - name
                                - vendor
                                - version
                              type: object
                            start_time:
                              format: date-time
                              type: string
                          required:
                            - report_id
                            - scan_status
                            - start_time
                            - duration
                          type: object
                        scan_overview:
                          additionalProperties:
                            properties:
                              complete_percent:
                                type: integer
                              coverage:
                                properties:
                                  covered:
                                    type: boolean
                                  reasons:
                                    items:
                                      type: string
                                    type: array
                                required:
                                  - covered
                                  - reasons
                                type: object
                              duration:
                                type: integer
                              end_time:
                                format: date-time
                                type: string
                              error:
                                type: string
                              report_id:
                                type: string
                              scan_status:
                                type: string
                              scanner:
                                properties:
                                  name:
                                    type: string
                                  vendor:
                                    type: string
                                  version:
                                    type: string
                                required:
                                  - name
                                  - vendor
                                  - version
                                type: object
                              severity:
                                type: string
                              start_time:
                                format: date-time
                                type: string
                              summary:
                                properties:
                                  fixable:
                                    type: integer
                                  summary:
                                    additionalProperties:
                                      type: integer
                                    type: object
                                  total:
                                    type: integer
                                required:
                                  - total
                                  - fixable
                                  - summary
                                type: object
                            required:
                              - report_id
                              - scan_status
                              - start_time
                              - duration
                              - complete_percent
                            type: object
                          type: object
                        signatures:
                          items:
                            properties:
                              format:
                                type: string
                              identity:
                                type: string
                              index_digest:
                                type: string
                              message:
                                type: string
                              reason:
                                type: string
                              signer:
                                type: string
                              valid:
                                type: boolean
                            required:
                              - format
                              - valid
                            type: object
                          type: array
                        size:
                          type: integer
                        tags:
                          anyOf:
                            - items:
                                properties:
                                  artifact_id:
                                    type: integer
                                  id:
                                    type: integer
                                  immutable:
                                    type: boolean
                                  name:
                                    type: string
                                  pull_time:
                                    format: date-time
                                    type: string
                                  push_time:
                                    format: date-time
                                    type: string
                                  repository_id:
                                    type: integer
                                required:
                                  - id
                                  - name
                                  - push_time
                                  - immutable
                                type: object
                              type: array
                            - type: "null"
                        type:
                          type: string
                      required:
                        - id
                        - type
                        - digest
                        - manifest_media_type
                        - size
                        - push_time
                      type: object
                    artifact_id:
                      type: integer
                    id:
                      type: integer
                    immutable:
                      type: boolean
                    name:
                      type: string
                    pull_time:
                      format: date-time
                      type: string
                    push_time:
                      format: date-time
                      type: string
                    repository_id:
                      type: integer
                  required:
                    - id
                    - name
                    - push_time
                    - immutable
                    - artifact
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/tags/{tag}/history:
    get:
      description: Requires project permission `tag:list`.
      operationId: sampanListTagHistory
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: tag
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: at
          required: false
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    action:
                      enum:
                        - created
                        - moved
                        - deleted
                        - set
                      type: string
                    artifact:
                      enum:
                        - present
                        - trash
                        - gone
                        - null
                      type:
                        - string
                        - "null"
                    cause:
                      anyOf:
                        - properties:
                            execution_id:
                              type: integer
                            remote:
                              type: boolean
                            type:
                              type: string
                          required:
                            - type
                          type: object
                        - type: "null"
                    digest:
                      type:
                        - string
                        - "null"
                    previous_digest:
                      type:
                        - string
                        - "null"
                    time:
                      format: date-time
                      type: string
                    user:
                      type:
                        - string
                        - "null"
                  required:
                    - time
                    - action
                    - digest
                    - previous_digest
                    - user
                    - cause
                    - artifact
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/repositories/{repository}/tags/{tag}/rollback:
    post:
      description: Requires project permission `repository:push`.
      operationId: sampanRollbackTag
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: repository
          required: true
          schema:
            maxLength: 1024
            type: string
        - in: path
          name: tag
          required: true
          schema:
            maxLength: 1024
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                digest:
                  maxLength: 255
                  type: string
                expected_digest:
                  maxLength: 255
                  type: string
                time:
                  maxLength: 64
                  type: string
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  changed:
                    type: boolean
                  digest:
                    type: string
                  previous_digest:
                    type:
                      - string
                      - "null"
                  repository:
                    type: string
                  restored:
                    type: boolean
                  tag:
                    type: string
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - repository
                  - tag
                  - digest
                  - previous_digest
                  - changed
                  - restored
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/rule-matches:
    get:
      description: Requires project permission `tag-retention:read`.
      operationId: sampanCountRuleMatches
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: repositories
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: except_repositories
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: tags
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: except_tags
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: versions
          required: false
          schema:
            enum:
              - loose
              - strict
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  problem:
                    type: string
                  repositories:
                    type: integer
                  tags:
                    type: integer
                required:
                  - tags
                  - repositories
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/rules:
    get:
      description: Requires project permission `repository:pull`.
      operationId: sampanGetProjectRules
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  accepts_any_signature:
                    type: boolean
                  cve_allowlist:
                    properties:
                      creation_time:
                        format: date-time
                        type: string
                      expires_at:
                        type:
                          - integer
                          - "null"
                      expiring_items:
                        items:
                          properties:
                            cve_id:
                              maxLength: 64
                              type: string
                            expires_at:
                              maximum: 253402300799
                              minimum: 0
                              type: integer
                          required:
                            - cve_id
                            - expires_at
                          type: object
                        maxItems: 1000
                        type: array
                      id:
                        type: integer
                      items:
                        items:
                          properties:
                            cve_id:
                              maxLength: 64
                              type: string
                          required:
                            - cve_id
                          type: object
                        maxItems: 1000
                        type:
                          - array
                          - "null"
                      project_id:
                        type: integer
                      reasons:
                        items:
                          properties:
                            cve_id:
                              maxLength: 64
                              type: string
                            reason:
                              maxLength: 255
                              type: string
                          required:
                            - cve_id
                            - reason
                          type: object
                        maxItems: 1000
                        type: array
                      update_time:
                        format: date-time
                        type: string
                    type: object
                  metadata:
                    additionalProperties:
                      maxLength: 1024
                      type: string
                    type: object
                  origin:
                    maxLength: 600
                    minLength: 1
                    type: string
                  project_name:
                    maxLength: 255
                    minLength: 1
                    type: string
                  roots:
                    items:
                      properties:
                        hops:
                          minimum: 0
                          type: integer
                        origin:
                          maxLength: 600
                          minLength: 1
                          type: string
                      required:
                        - origin
                        - hops
                      type: object
                    maxItems: 2000
                    type: array
                  signers:
                    items:
                      properties:
                        certificates:
                          maxLength: 262144
                          type: string
                        identity:
                          maxLength: 2048
                          type: string
                        identity_pattern:
                          maxLength: 2048
                          type: string
                        issuer:
                          maxLength: 2048
                          type: string
                        name:
                          maxLength: 64
                          type: string
                        public_key:
                          maxLength: 262144
                          type: string
                        subject:
                          maxLength: 2048
                          type: string
                        timestamp_certificates:
                          maxLength: 262144
                          type: string
                        trusted_root:
                          maxLength: 262144
                          type: string
                        type:
                          enum:
                            - key
                            - keyless
                            - certificate
                          type: string
                      required:
                        - name
                        - type
                      type: object
                    maxItems: 128
                    type: array
                  visibility:
                    enum:
                      - private
                      - internal
                      - public
                    type: string
                required:
                  - origin
                  - project_name
                  - roots
                  - visibility
                  - metadata
                  - signers
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/scanner:
    get:
      description: Requires project permission `scanner:read`.
      operationId: getScannerOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  access_credential:
                    type: string
                  adapter:
                    type: string
                  auth:
                    type: string
                  capabilities:
                    additionalProperties:
                      type: boolean
                    type: object
                  create_time:
                    format: date-time
                    type: string
                  description:
                    type: string
                  disabled:
                    type: boolean
                  health:
                    enum:
                      - healthy
                      - unhealthy
                    type: string
                  is_default:
                    type: boolean
                  name:
                    type: string
                  sampan_chosen:
                    type: boolean
                  skip_certVerify:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                  url:
                    type: string
                  use_internal_addr:
                    type: boolean
                  uuid:
                    type: string
                  vendor:
                    type: string
                  version:
                    type: string
                required:
                  - uuid
                  - name
                  - description
                  - url
                  - auth
                  - disabled
                  - is_default
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `scanner:create`.
      operationId: setScannerOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of getScannerOfProject. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                uuid:
                  maxLength: 64
                  type: string
              required:
                - uuid
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/scanner/candidates:
    get:
      description: Requires project permission `scanner:create`.
      operationId: listScannerCandidatesOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: description
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: url
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: ex_name
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: ex_url
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    access_credential:
                      type: string
                    adapter:
                      type: string
                    auth:
                      type: string
                    capabilities:
                      additionalProperties:
                        type: boolean
                      type: object
                    create_time:
                      format: date-time
                      type: string
                    description:
                      type: string
                    disabled:
                      type: boolean
                    health:
                      enum:
                        - healthy
                        - unhealthy
                      type: string
                    is_default:
                      type: boolean
                    name:
                      type: string
                    sampan_chosen:
                      type: boolean
                    skip_certVerify:
                      type: boolean
                    update_time:
                      format: date-time
                      type: string
                    url:
                      type: string
                    use_internal_addr:
                      type: boolean
                    uuid:
                      type: string
                    vendor:
                      type: string
                    version:
                      type: string
                  required:
                    - uuid
                    - name
                    - description
                    - url
                    - auth
                    - disabled
                    - is_default
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/signers:
    get:
      description: Requires project permission `member:list`.
      operationId: sampanListProjectSigners
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: with_trusted_root
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    certificates:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    fingerprint:
                      type: string
                    identity:
                      type: string
                    identity_pattern:
                      type: string
                    issuer:
                      type: string
                    name:
                      type: string
                    public_key:
                      type: string
                    scope:
                      enum:
                        - project
                        - system
                      type: string
                    subject:
                      type: string
                    timestamp_certificates:
                      type: string
                    trusted_root:
                      type: string
                    type:
                      enum:
                        - key
                        - keyless
                        - certificate
                      type: string
                  required:
                    - name
                    - type
                    - scope
                    - creator
                    - creation_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `project:update`.
      operationId: sampanAddProjectSigner
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                certificates:
                  maxLength: 262144
                  type: string
                identity:
                  maxLength: 2048
                  type: string
                identity_pattern:
                  maxLength: 2048
                  type: string
                issuer:
                  maxLength: 2048
                  type: string
                name:
                  maxLength: 64
                  type: string
                public_key:
                  maxLength: 262144
                  type: string
                subject:
                  maxLength: 2048
                  type: string
                timestamp_certificates:
                  maxLength: 262144
                  type: string
                trusted_root:
                  maxLength: 262144
                  type: string
                type:
                  enum:
                    - key
                    - keyless
                    - certificate
                  type: string
              required:
                - name
                - type
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  certificates:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  creator:
                    type: string
                  fingerprint:
                    type: string
                  identity:
                    type: string
                  identity_pattern:
                    type: string
                  issuer:
                    type: string
                  name:
                    type: string
                  public_key:
                    type: string
                  scope:
                    enum:
                      - project
                      - system
                    type: string
                  subject:
                    type: string
                  timestamp_certificates:
                    type: string
                  trusted_root:
                    type: string
                  type:
                    enum:
                      - key
                      - keyless
                      - certificate
                    type: string
                required:
                  - name
                  - type
                  - scope
                  - creator
                  - creation_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/signers/{signer}:
    delete:
      description: Requires project permission `project:update`.
      operationId: sampanRemoveProjectSigner
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: signer
          required: true
          schema:
            type: string
        - description: The ETag of sampanListProjectSigners. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/summary:
    get:
      description: Requires project permission `project:read`.
      operationId: getProjectSummary
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  custom_role_count:
                    type: integer
                  developer_count:
                    type: integer
                  guest_count:
                    type: integer
                  limited_guest_count:
                    type: integer
                  maintainer_count:
                    type: integer
                  project_admin_count:
                    type: integer
                  quota:
                    properties:
                      hard:
                        properties:
                          storage:
                            type: integer
                        required:
                          - storage
                        type: object
                      used:
                        properties:
                          storage:
                            type: integer
                        required:
                          - storage
                        type: object
                    required:
                      - hard
                      - used
                    type: object
                  registry:
                    properties:
                      creation_time:
                        format: date-time
                        type: string
                      description:
                        type: string
                      id:
                        type: integer
                      insecure:
                        type: boolean
                      name:
                        type: string
                      status:
                        type: string
                      type:
                        type: string
                      update_time:
                        format: date-time
                        type: string
                      url:
                        type: string
                    required:
                      - id
                      - name
                      - type
                      - url
                      - status
                    type: object
                  repo_count:
                    type: integer
                required:
                  - repo_count
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/trash:
    delete:
      description: Requires project permission `project:delete`.
      operationId: sampanPurgeTrash
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: repository
          required: false
          schema:
            maxLength: 255
            minLength: 1
            type: string
        - in: query
          name: tag
          required: false
          schema:
            maxLength: 128
            minLength: 1
            type: string
        - in: query
          name: digest
          required: false
          schema:
            maxLength: 135
            minLength: 1
            type: string
        - in: query
          name: cause
          required: false
          schema:
            enum:
              - push
              - user
              - copy
              - retention
              - replication
              - gc
              - repository-deletion
              - project-deletion
              - proxy-cache
              - import
              - restore
              - rollback
            type: string
        - in: query
          name: execution_id
          required: false
          schema:
            maximum: 4294967295
            minimum: 1
            type: integer
        - in: query
          name: remote
          required: false
          schema:
            type: boolean
        - in: query
          name: all
          required: false
          schema:
            type: boolean
        - in: query
          name: mark
          required: false
          schema:
            pattern: ^[0-9]{1,20}-[0-9]{1,15}$
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  held:
                    items:
                      properties:
                        digest:
                          type: string
                        holder:
                          enum:
                            - artifact
                            - trash
                            - upload
                          type: string
                        manifest:
                          type:
                            - string
                            - "null"
                        repository:
                          type:
                            - string
                            - "null"
                      required:
                        - digest
                        - holder
                        - repository
                        - manifest
                      type: object
                    type: array
                  held_count:
                    type: integer
                required:
                  - entries
                  - held
                  - held_count
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `repository:push`.
      operationId: sampanListTrash
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: repository
          required: false
          schema:
            maxLength: 255
            minLength: 1
            type: string
        - in: query
          name: tag
          required: false
          schema:
            maxLength: 128
            minLength: 1
            type: string
        - in: query
          name: digest
          required: false
          schema:
            maxLength: 135
            minLength: 1
            type: string
        - in: query
          name: search
          required: false
          schema:
            maxLength: 512
            minLength: 1
            type: string
        - in: query
          name: cause
          required: false
          schema:
            enum:
              - push
              - user
              - copy
              - retention
              - replication
              - gc
              - repository-deletion
              - project-deletion
              - proxy-cache
              - import
              - restore
              - rollback
            type: string
        - in: query
          name: execution_id
          required: false
          schema:
            maximum: 4294967295
            minimum: 1
            type: integer
        - in: query
          name: remote
          required: false
          schema:
            type: boolean
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: purge
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    accessory_count:
                      type: integer
                    artifact_type:
                      type:
                        - string
                        - "null"
                    cause:
                      properties:
                        execution_id:
                          type: integer
                        remote:
                          type: boolean
                        type:
                          enum:
                            - push
                            - user
                            - copy
                            - retention
                            - replication
                            - gc
                            - repository-deletion
                            - project-deletion
                            - proxy-cache
                            - import
                            - restore
                            - rollback
                          type: string
                      required:
                        - type
                      type: object
                    child_count:
                      type: integer
                    deletion_time:
                      format: date-time
                      type: string
                    digest:
                      type: string
                    expiry_time:
                      format: date-time
                      type: string
                    guaranteed_time:
                      format: date-time
                      type: string
                    id:
                      type: string
                    kind:
                      enum:
                        - artifact
                        - tag
                      type: string
                    labels:
                      items:
                        type: string
                      type: array
                    media_type:
                      type: string
                    present:
                      type: boolean
                    project_id:
                      type: integer
                    pull_time:
                      type:
                        - string
                        - "null"
                    push_time:
                      format: date-time
                      type: string
                    repository:
                      type: string
                    size:
                      type: integer
                    tag_count:
                      type: integer
                    tags:
                      items:
                        type: string
                      type: array
                    user:
                      type: string
                  required:
                    - id
                    - kind
                    - project_id
                    - repository
                    - digest
                    - tags
                    - tag_count
                    - media_type
                    - artifact_type
                    - size
                    - child_count
                    - accessory_count
                    - labels
                    - push_time
                    - pull_time
                    - deletion_time
                    - expiry_time
                    - user
                    - cause
                    - present
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/trash/entries/{id}:
    delete:
      description: Requires project permission `project:delete`.
      operationId: sampanPurgeTrashEntry
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: id
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  held:
                    items:
                      properties:
                        digest:
                          type: string
                        holder:
                          enum:
                            - artifact
                            - trash
                            - upload
                          type: string
                        manifest:
                          type:
                            - string
                            - "null"
                        repository:
                          type:
                            - string
                            - "null"
                      required:
                        - digest
                        - holder
                        - repository
                        - manifest
                      type: object
                    type: array
                  held_count:
                    type: integer
                required:
                  - entries
                  - held
                  - held_count
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `repository:push`.
      operationId: sampanGetTrashEntry
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: id
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  accessory_count:
                    type: integer
                  artifact_type:
                    type:
                      - string
                      - "null"
                  cause:
                    properties:
                      execution_id:
                        type: integer
                      remote:
                        type: boolean
                      type:
                        enum:
                          - push
                          - user
                          - copy
                          - retention
                          - replication
                          - gc
                          - repository-deletion
                          - project-deletion
                          - proxy-cache
                          - import
                          - restore
                          - rollback
                        type: string
                    required:
                      - type
                    type: object
                  child_count:
                    type: integer
                  deletion_time:
                    format: date-time
                    type: string
                  digest:
                    type: string
                  expiry_time:
                    format: date-time
                    type: string
                  guaranteed_time:
                    format: date-time
                    type: string
                  id:
                    type: string
                  kind:
                    enum:
                      - artifact
                      - tag
                    type: string
                  labels:
                    items:
                      type: string
                    type: array
                  media_type:
                    type: string
                  present:
                    type: boolean
                  project_id:
                    type: integer
                  pull_time:
                    type:
                      - string
                      - "null"
                  push_time:
                    format: date-time
                    type: string
                  repository:
                    type: string
                  size:
                    type: integer
                  tag_count:
                    type: integer
                  tags:
                    items:
                      type: string
                    type: array
                  user:
                    type: string
                required:
                  - id
                  - kind
                  - project_id
                  - repository
                  - digest
                  - tags
                  - tag_count
                  - media_type
                  - artifact_type
                  - size
                  - child_count
                  - accessory_count
                  - labels
                  - push_time
                  - pull_time
                  - deletion_time
                  - expiry_time
                  - user
                  - cause
                  - present
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/trash/in-use:
    get:
      description: Requires project permission `repository:push`.
      operationId: sampanGetTrashInUse
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: repository
          required: false
          schema:
            maxLength: 255
            minLength: 1
            type: string
        - in: query
          name: tag
          required: false
          schema:
            maxLength: 128
            minLength: 1
            type: string
        - in: query
          name: digest
          required: false
          schema:
            maxLength: 135
            minLength: 1
            type: string
        - in: query
          name: cause
          required: false
          schema:
            enum:
              - push
              - user
              - copy
              - retention
              - replication
              - gc
              - repository-deletion
              - project-deletion
              - proxy-cache
              - import
              - restore
              - rollback
            type: string
        - in: query
          name: execution_id
          required: false
          schema:
            maximum: 4294967295
            minimum: 1
            type: integer
        - in: query
          name: remote
          required: false
          schema:
            type: boolean
        - in: query
          name: all
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  images:
                    items:
                      properties:
                        digest:
                          type: string
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                        repository:
                          type: string
                      required:
                        - repository
                        - digest
                        - nodes
                      type: object
                    type: array
                  total:
                    type: integer
                required:
                  - images
                  - total
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/trash/period:
    get:
      description: Requires project permission `artifact:list`.
      operationId: sampanGetTrashPeriod
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  guaranteed_seconds:
                    type: number
                  retention:
                    type: string
                  retention_seconds:
                    type: number
                  retention_source:
                    enum:
                      - proxy_cache
                      - project
                      - system
                      - server
                      - upgrade
                      - default
                    type: string
                  system_retention:
                    type: string
                required:
                  - retention
                  - retention_seconds
                  - retention_source
                  - system_retention
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/trash/restore:
    post:
      description: Requires project permission `repository:push`.
      operationId: sampanRestoreTrashEntry
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                id:
                  maxLength: 255
                  minLength: 1
                  type: string
                overwrite:
                  type: boolean
                reference:
                  maxLength: 255
                  minLength: 1
                  type: string
                repository:
                  maxLength: 255
                  minLength: 1
                  type: string
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  conflicts:
                    items:
                      properties:
                        digest:
                          type: string
                        tag:
                          type: string
                      required:
                        - tag
                        - digest
                      type: object
                    type: array
                  digest:
                    type: string
                  repository:
                    type: string
                  tags:
                    items:
                      type: string
                    type: array
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - repository
                  - digest
                  - tags
                  - conflicts
                  - warnings
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/trash/status:
    get:
      description: Requires project permission `repository:push`.
      operationId: sampanGetTrashStatus
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  guaranteed_seconds:
                    type: number
                  reclaimable_size:
                    type: integer
                  retention:
                    type: string
                  retention_seconds:
                    type: number
                  retention_source:
                    enum:
                      - proxy_cache
                      - project
                      - system
                      - server
                      - upgrade
                      - default
                    type: string
                  size:
                    type: integer
                  system_retention:
                    type: string
                required:
                  - retention
                  - retention_seconds
                  - retention_source
                  - system_retention
                  - entries
                  - size
                  - reclaimable_size
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/vex:
    get:
      description: Requires project permission `project:read`.
      operationId: sampanListVexDocuments
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    author:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    document_id:
                      type: string
                    id:
                      type: integer
                    statements:
                      type: integer
                    warnings:
                      items:
                        type: string
                      type: array
                  required:
                    - id
                    - document_id
                    - author
                    - statements
                    - creator
                    - creation_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `project:update`.
      operationId: sampanAddVexDocument
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: true
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  author:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  creator:
                    type: string
                  document_id:
                    type: string
                  id:
                    type: integer
                  statements:
                    type: integer
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - id
                  - document_id
                  - author
                  - statements
                  - creator
                  - creation_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/vex/{document}:
    delete:
      description: Requires project permission `project:update`.
      operationId: sampanDeleteVexDocument
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: document
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/events:
    get:
      description: Requires project permission `notification-policy:read`.
      operationId: GetSupportedEventTypes
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  event_type:
                    items:
                      type: string
                    type: array
                  notify_type:
                    items:
                      type: string
                    type: array
                  payload_formats:
                    items:
                      properties:
                        formats:
                          items:
                            type: string
                          type: array
                        notify_type:
                          type: string
                      type: object
                    type: array
                required:
                  - event_type
                  - notify_type
                  - payload_formats
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/jobs:
    get:
      description: Requires project permission `notification-policy:list`.
      operationId: ListWebhookJobs
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: policy_id
          required: true
          schema:
            type: integer
        - in: query
          name: status
          required: false
          schema:
            items:
              maxLength: 255
              type: string
            maxItems: 10
            type: array
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    event_type:
                      type: string
                    id:
                      type: integer
                    job_detail:
                      type: string
                    notify_type:
                      type: string
                    policy_id:
                      type: integer
                    status:
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - policy_id
                    - event_type
                    - notify_type
                    - status
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/lasttrigger:
    get:
      description: Requires project permission `notification-policy:read`.
      operationId: LastTrigger
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    enabled:
                      type: boolean
                    event_type:
                      type: string
                    last_trigger_time:
                      format: date-time
                      type: string
                    policy_name:
                      type: string
                  required:
                    - policy_name
                    - event_type
                    - enabled
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies:
    get:
      description: Requires project permission `notification-policy:list`.
      operationId: ListWebhookPoliciesOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    description:
                      type: string
                    enabled:
                      type: boolean
                    event_types:
                      items:
                        type: string
                      type: array
                    id:
                      type: integer
                    name:
                      type: string
                    project_id:
                      type: integer
                    targets:
                      items:
                        properties:
                          address:
                            type: string
                          backlog:
                            type: integer
                          dropped:
                            type: integer
                          has_auth_header:
                            type: boolean
                          has_secret:
                            type: boolean
                          last_error:
                            type: string
                          payload_format:
                            type: string
                          skip_cert_verify:
                            type: boolean
                          type:
                            type: string
                        required:
                          - type
                          - address
                          - skip_cert_verify
                          - has_auth_header
                          - has_secret
                          - backlog
                        type: object
                      type: array
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - name
                    - description
                    - project_id
                    - targets
                    - event_types
                    - enabled
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `notification-policy:create`.
      operationId: CreateWebhookPolicyOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                event_types:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 100
                  type:
                    - array
                    - "null"
                name:
                  maxLength: 255
                  type: string
                targets:
                  items:
                    properties:
                      address:
                        maxLength: 2048
                        type: string
                      auth_header:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      payload_format:
                        maxLength: 255
                        type: string
                      secret:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      skip_cert_verify:
                        type:
                          - boolean
                          - "null"
                      type:
                        maxLength: 255
                        type: string
                    type: object
                  maxItems: 5
                  type:
                    - array
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies/{policy}:
    delete:
      description: Requires project permission `notification-policy:delete`.
      operationId: DeleteWebhookPolicyOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of GetWebhookPolicyOfProject. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `notification-policy:read`.
      operationId: GetWebhookPolicyOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  creator:
                    type: string
                  description:
                    type: string
                  enabled:
                    type: boolean
                  event_types:
                    items:
                      type: string
                    type: array
                  id:
                    type: integer
                  name:
                    type: string
                  project_id:
                    type: integer
                  targets:
                    items:
                      properties:
                        address:
                          type: string
                        backlog:
                          type: integer
                        dropped:
                          type: integer
                        has_auth_header:
                          type: boolean
                        has_secret:
                          type: boolean
                        last_error:
                          type: string
                        payload_format:
                          type: string
                        skip_cert_verify:
                          type: boolean
                        type:
                          type: string
                      required:
                        - type
                        - address
                        - skip_cert_verify
                        - has_auth_header
                        - has_secret
                        - backlog
                      type: object
                    type: array
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - name
                  - description
                  - project_id
                  - targets
                  - event_types
                  - enabled
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `notification-policy:update`.
      operationId: UpdateWebhookPolicyOfProject
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of GetWebhookPolicyOfProject. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                event_types:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 100
                  type:
                    - array
                    - "null"
                name:
                  maxLength: 255
                  type: string
                targets:
                  items:
                    properties:
                      address:
                        maxLength: 2048
                        type: string
                      auth_header:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      payload_format:
                        maxLength: 255
                        type: string
                      secret:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      skip_cert_verify:
                        type:
                          - boolean
                          - "null"
                      type:
                        maxLength: 255
                        type: string
                    type: object
                  maxItems: 5
                  type:
                    - array
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies/{policy}/executions:
    get:
      description: Requires project permission `notification-policy:read`.
      operationId: ListExecutionsOfWebhookPolicy
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    end_time:
                      format: date-time
                      type: string
                    extra_attrs:
                      properties:
                        address:
                          type: string
                        attempts:
                          type: integer
                        event_type:
                          type: string
                        payload:
                          type: string
                      required:
                        - event_type
                        - payload
                        - address
                        - attempts
                      type: object
                    id:
                      type: integer
                    metrics:
                      properties:
                        error_task_count:
                          type: integer
                        pending_task_count:
                          type: integer
                        running_task_count:
                          type: integer
                        stopped_task_count:
                          type: integer
                        success_task_count:
                          type: integer
                        task_count:
                          type: integer
                      type: object
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_message:
                      type: string
                    trigger:
                      type: string
                    vendor_id:
                      type: integer
                    vendor_type:
                      type: string
                  required:
                    - id
                    - status
                    - status_message
                    - extra_attrs
                    - start_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies/{policy}/executions/{execution}/redeliver:
    post:
      description: Requires project permission `notification-policy:update`.
      operationId: sampanRedeliverWebhook
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies/{policy}/executions/{execution}/stop:
    post:
      description: Requires project permission `notification-policy:update`.
      operationId: sampanStopWebhookDelivery
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies/{policy}/executions/{execution}/tasks:
    get:
      description: Requires project permission `notification-policy:read`.
      operationId: ListTasksOfWebhookExecution
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    end_time:
                      format: date-time
                      type: string
                    execution_id:
                      type: integer
                    id:
                      type: integer
                    run_count:
                      type: integer
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_message:
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - execution_id
                    - status
                    - status_message
                    - run_count
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/webhook/policies/{policy}/executions/{execution}/tasks/{task}/log:
    get:
      description: Requires project permission `notification-policy:read`.
      operationId: GetLogsOfWebhookTask
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: path
          name: task
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/projects/{project}/withdrawn-trust:
    get:
      description: Requires project permission `member:list`.
      operationId: sampanGetProjectWithdrawnTrust
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  accepts_any_signature:
                    type: boolean
                  formats:
                    items:
                      enum:
                        - cosign
                        - notation
                      type: string
                    maxItems: 2
                    type: array
                required:
                  - formats
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `project:update`.
      operationId: sampanSetProjectWithdrawnTrust
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - description: The ETag of sampanGetProjectWithdrawnTrust. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                accepts_any_signature:
                  type: boolean
                formats:
                  items:
                    enum:
                      - cosign
                      - notation
                    type: string
                  maxItems: 2
                  type: array
              required:
                - formats
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/quotas:
    get:
      description: Requires system permission `quota:list`.
      operationId: listQuotas
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: reference
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: reference_id
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    hard:
                      properties:
                        storage:
                          type: integer
                      required:
                        - storage
                      type: object
                    id:
                      type: integer
                    ref:
                      properties:
                        id:
                          type: integer
                        name:
                          type: string
                        owner_name:
                          type: string
                      required:
                        - id
                        - name
                        - owner_name
                      type: object
                    update_time:
                      format: date-time
                      type: string
                    used:
                      properties:
                        storage:
                          type: integer
                      required:
                        - storage
                      type: object
                  required:
                    - id
                    - ref
                    - hard
                    - used
                    - creation_time
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/quotas/{id}:
    get:
      description: Requires system permission `quota:read`.
      operationId: getQuota
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  hard:
                    properties:
                      storage:
                        type: integer
                    required:
                      - storage
                    type: object
                  id:
                    type: integer
                  ref:
                    properties:
                      id:
                        type: integer
                      name:
                        type: string
                      owner_name:
                        type: string
                    required:
                      - id
                      - name
                      - owner_name
                    type: object
                  update_time:
                    format: date-time
                    type: string
                  used:
                    properties:
                      storage:
                        type: integer
                    required:
                      - storage
                    type: object
                required:
                  - id
                  - ref
                  - hard
                  - used
                  - creation_time
                  - update_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `quota:update`.
      operationId: updateQuota
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: integer
        - description: The ETag of getQuota. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                hard:
                  additionalProperties:
                    type: integer
                  type:
                    - object
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/registries:
    get:
      description: Requires system permission `registry:list`.
      operationId: listRegistries
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    ca_certificate:
                      type: string
                    client_certificate:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    credential:
                      properties:
                        access_key:
                          type: string
                        access_secret:
                          type: string
                        type:
                          type: string
                      type: object
                    description:
                      type: string
                    id:
                      type: integer
                    insecure:
                      type: boolean
                    name:
                      type: string
                    status:
                      enum:
                        - healthy
                        - unhealthy
                      type: string
                    type:
                      type: string
                    update_time:
                      format: date-time
                      type: string
                    url:
                      type: string
                  required:
                    - id
                    - name
                    - type
                    - url
                    - insecure
                    - status
                    - credential
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `registry:create`.
      operationId: createRegistry
      requestBody:
        content:
          application/json:
            schema:
              properties:
                ca_certificate:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
                client_certificate:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
                client_key:
                  maxLength: 16384
                  type:
                    - string
                    - "null"
                credential:
                  properties:
                    access_key:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    access_secret:
                      maxLength: 4096
                      type:
                        - string
                        - "null"
                    type:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                  type:
                    - object
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                force:
                  type:
                    - boolean
                    - "null"
                insecure:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                type:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                url:
                  maxLength: 256
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/registries/ping:
    post:
      description: Requires system permission `registry:read`.
      operationId: pingRegistry
      requestBody:
        content:
          application/json:
            schema:
              properties:
                access_key:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                access_secret:
                  maxLength: 4096
                  type:
                    - string
                    - "null"
                ca_certificate:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
                client_certificate:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
                client_key:
                  maxLength: 16384
                  type:
                    - string
                    - "null"
                credential_type:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                id:
                  type:
                    - integer
                    - "null"
                insecure:
                  type:
                    - boolean
                    - "null"
                type:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                url:
                  maxLength: 256
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/registries/{registry}:
    delete:
      description: Requires system permission `registry:delete`.
      operationId: deleteRegistry
      parameters:
        - in: path
          name: registry
          required: true
          schema:
            type: integer
        - description: The ETag of getRegistry. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `registry:read`.
      operationId: getRegistry
      parameters:
        - in: path
          name: registry
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  ca_certificate:
                    type: string
                  client_certificate:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  credential:
                    properties:
                      access_key:
                        type: string
                      access_secret:
                        type: string
                      type:
                        type: string
                    type: object
                  description:
                    type: string
                  id:
                    type: integer
                  insecure:
                    type: boolean
                  name:
                    type: string
                  status:
                    enum:
                      - healthy
                      - unhealthy
                    type: string
                  type:
                    type: string
                  update_time:
                    format: date-time
                    type: string
                  url:
                    type: string
                required:
                  - id
                  - name
                  - type
                  - url
                  - insecure
                  - status
                  - credential
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `registry:update`.
      operationId: updateRegistry
      parameters:
        - in: path
          name: registry
          required: true
          schema:
            type: integer
        - description: The ETag of getRegistry. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                access_key:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                access_secret:
                  maxLength: 4096
                  type:
                    - string
                    - "null"
                ca_certificate:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
                client_certificate:
                  maxLength: 65536
                  type:
                    - string
                    - "null"
                client_key:
                  maxLength: 16384
                  type:
                    - string
                    - "null"
                credential_type:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                force:
                  type:
                    - boolean
                    - "null"
                insecure:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                url:
                  maxLength: 256
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/registries/{registry}/info:
    get:
      description: Requires system permission `registry:read`.
      operationId: getRegistryInfo
      parameters:
        - in: path
          name: registry
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  description:
                    type: string
                  supported_copy_by_chunk:
                    type: boolean
                  supported_resource_filters:
                    items:
                      properties:
                        style:
                          type: string
                        type:
                          type: string
                        values:
                          items:
                            type: string
                          type: array
                      type: object
                    type: array
                  supported_triggers:
                    items:
                      type: string
                    type: array
                  type:
                    type: string
                required:
                  - type
                  - supported_resource_filters
                  - supported_triggers
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/adapterinfos:
    get:
      description: Requires system permission `replication-adapter:list`.
      operationId: listRegistryProviderInfos
      responses:
        2XX:
          content:
            application/json:
              schema:
                additionalProperties:
                  properties:
                    credential_pattern:
                      properties:
                        access_key_data:
                          type: string
                        access_key_type:
                          type: string
                        access_secret_type:
                          type: string
                      type: object
                    endpoint_pattern:
                      properties:
                        endpoint_type:
                          type: string
                        endpoints:
                          items:
                            properties:
                              key:
                                type: string
                              value:
                                type: string
                            type: object
                          type: array
                      type: object
                  type: object
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/adapters:
    get:
      description: Requires system permission `replication-adapter:list`.
      operationId: listRegistryProviderTypes
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  type: string
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/blocks:
    put:
      description: Requires a login.
      operationId: sampanOfferBlocks
      requestBody:
        content:
          application/json:
            schema:
              properties:
                origin:
                  maxLength: 320
                  minLength: 1
                  type: string
                page:
                  properties:
                    after:
                      maxLength: 135
                      pattern: ^[0-9a-z:]*$
                      type: string
                    blocks:
                      items:
                        properties:
                          created:
                            maximum: 8000000000000000
                            minimum: 0
                            type: integer
                          digest:
                            pattern: ^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$
                            type: string
                          foreign:
                            type: boolean
                          hops:
                            maximum: 255
                            minimum: 0
                            type: integer
                          manifests:
                            items:
                              pattern: ^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$
                              type: string
                            maxItems: 1280
                            type: array
                          reason:
                            maxLength: 500
                            minLength: 1
                            type: string
                        required:
                          - digest
                          - reason
                          - created
                          - hops
                          - manifests
                        type: object
                      maxItems: 200
                      type: array
                    only_adds:
                      type: boolean
                    state:
                      maxLength: 64
                      type: string
                    until:
                      maxLength: 135
                      pattern: ^[0-9a-z:]*$
                      type: string
                  required:
                    - state
                    - after
                    - until
                    - only_adds
                    - blocks
                  type: object
                project_name:
                  maxLength: 255
                  type: string
              required:
                - project_name
                - origin
                - page
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/executions:
    get:
      description: Requires system permission `replication:list`.
      operationId: listReplicationExecutions
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: policy_id
          required: false
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
        - in: query
          name: status
          required: false
          schema:
            enum:
              - ""
              - InProgress
              - Succeed
              - Failed
              - Stopped
            type: string
        - in: query
          name: trigger
          required: false
          schema:
            enum:
              - ""
              - manual
              - scheduled
              - event_based
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    end_time:
                      format: date-time
                      type: string
                    failed:
                      type: integer
                    id:
                      type: integer
                    in_progress:
                      type: integer
                    policy_id:
                      type: integer
                    saved_by_deltas:
                      type: integer
                    start_time:
                      format: date-time
                      type: string
                    status:
                      enum:
                        - InProgress
                        - Succeed
                        - Failed
                        - Stopped
                      type: string
                    status_text:
                      type: string
                    stopped:
                      type: integer
                    succeed:
                      type: integer
                    total:
                      type: integer
                    trigger:
                      enum:
                        - manual
                        - scheduled
                        - event_based
                      type: string
                  required:
                    - id
                    - policy_id
                    - status
                    - status_text
                    - trigger
                    - start_time
                    - total
                    - failed
                    - succeed
                    - in_progress
                    - stopped
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `replication:create`.
      operationId: startReplication
      parameters:
        - description: The ETag of getReplicationPolicy. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                policy_id:
                  maximum: 4294967295
                  minimum: 0
                  type: integer
              required:
                - policy_id
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/executions/{execution}:
    get:
      description: Requires system permission `replication:read`.
      operationId: getReplicationExecution
      parameters:
        - in: path
          name: execution
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  end_time:
                    format: date-time
                    type: string
                  failed:
                    type: integer
                  id:
                    type: integer
                  in_progress:
                    type: integer
                  policy_id:
                    type: integer
                  saved_by_deltas:
                    type: integer
                  start_time:
                    format: date-time
                    type: string
                  status:
                    enum:
                      - InProgress
                      - Succeed
                      - Failed
                      - Stopped
                    type: string
                  status_text:
                    type: string
                  stopped:
                    type: integer
                  succeed:
                    type: integer
                  total:
                    type: integer
                  trigger:
                    enum:
                      - manual
                      - scheduled
                      - event_based
                    type: string
                required:
                  - id
                  - policy_id
                  - status
                  - status_text
                  - trigger
                  - start_time
                  - total
                  - failed
                  - succeed
                  - in_progress
                  - stopped
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `replication:create`.
      operationId: stopReplication
      parameters:
        - in: path
          name: execution
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/executions/{execution}/tasks:
    get:
      description: Requires system permission `replication:list`.
      operationId: listReplicationTasks
      parameters:
        - in: path
          name: execution
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: status
          required: false
          schema:
            enum:
              - ""
              - Pending
              - InProgress
              - Succeed
              - Failed
              - Stopped
            type: string
        - in: query
          name: resource_type
          required: false
          schema:
            enum:
              - ""
              - image
              - artifact
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    dst_resource:
                      type: string
                    end_time:
                      format: date-time
                      type: string
                    execution_id:
                      type: integer
                    id:
                      type: integer
                    operation:
                      type: string
                    references:
                      items:
                        type: string
                      type: array
                    resource_type:
                      type: string
                    src_resource:
                      type: string
                    start_time:
                      format: date-time
                      type: string
                    status:
                      enum:
                        - Pending
                        - InProgress
                        - Succeed
                        - Failed
                        - Stopped
                      type: string
                    status_text:
                      type: string
                  required:
                    - id
                    - execution_id
                    - status
                    - operation
                    - resource_type
                    - src_resource
                    - dst_resource
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/executions/{execution}/tasks/{task}/log:
    get:
      description: Requires system permission `replication:read`.
      operationId: getReplicationLog
      parameters:
        - in: path
          name: execution
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
        - in: path
          name: task
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/policies:
    get:
      description: Requires system permission `replication-policy:list`.
      operationId: listReplicationPolicies
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    copy_by_chunk:
                      type: boolean
                    creation_time:
                      format: date-time
                      type: string
                    deletion:
                      type: boolean
                    description:
                      type: string
                    dest_namespace:
                      type: string
                    dest_namespace_replace_count:
                      type: integer
                    dest_registry:
                      properties:
                        ca_certificate:
                          type: string
                        client_certificate:
                          type: string
                        creation_time:
                          format: date-time
                          type: string
                        credential:
                          properties:
                            access_key:
                              type: string
                            access_secret:
                              type: string
                            type:
                              type: string
                          type: object
                        description:
                          type: string
                        id:
                          type: integer
                        insecure:
                          type: boolean
                        name:
                          type: string
                        status:
                          enum:
                            - healthy
                            - unhealthy
                          type: string
                        type:
                          type: string
                        update_time:
                          format: date-time
                          type: string
                        url:
                          type: string
                      required:
                        - id
                        - name
                        - type
                        - url
                        - insecure
                        - status
                        - credential
                      type: object
                    enabled:
                      type: boolean
                    filters:
                      items:
                        properties:
                          decoration:
                            enum:
                              - matches
                              - excludes
                            type: string
                          type:
                            enum:
                              - name
                              - tag
                              - label
                              - resource
                            type: string
                          value:
                            anyOf:
                              - type: string
                              - items:
                                  type: string
                                type: array
                        required:
                          - type
                          - value
                        type: object
                      type: array
                    id:
                      type: integer
                    name:
                      type: string
                    override:
                      type: boolean
                    platforms:
                      items:
                        type: string
                      type: array
                    replicate_deletion:
                      type: boolean
                    single_active_replication:
                      type: boolean
                    speed:
                      type: integer
                    src_registry:
                      properties:
                        ca_certificate:
                          type: string
                        client_certificate:
                          type: string
                        creation_time:
                          format: date-time
                          type: string
                        credential:
                          properties:
                            access_key:
                              type: string
                            access_secret:
                              type: string
                            type:
                              type: string
                          type: object
                        description:
                          type: string
                        id:
                          type: integer
                        insecure:
                          type: boolean
                        name:
                          type: string
                        status:
                          enum:
                            - healthy
                            - unhealthy
                          type: string
                        type:
                          type: string
                        update_time:
                          format: date-time
                          type: string
                        url:
                          type: string
                      required:
                        - id
                        - name
                        - type
                        - url
                        - insecure
                        - status
                        - credential
                      type: object
                    trigger:
                      properties:
                        trigger_settings:
                          properties:
                            cron:
                              type: string
                          type: object
                        type:
                          enum:
                            - manual
                            - scheduled
                            - event_based
                          type: string
                      required:
                        - type
                        - trigger_settings
                      type: object
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - name
                    - description
                    - src_registry
                    - dest_registry
                    - dest_namespace
                    - dest_namespace_replace_count
                    - trigger
                    - filters
                    - replicate_deletion
                    - deletion
                    - override
                    - enabled
                    - speed
                    - copy_by_chunk
                    - single_active_replication
                    - creation_time
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `replication-policy:create`.
      operationId: createReplicationPolicy
      requestBody:
        content:
          application/json:
            schema:
              properties:
                copy_by_chunk:
                  type:
                    - boolean
                    - "null"
                deletion:
                  type:
                    - boolean
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                dest_namespace:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                dest_namespace_replace_count:
                  maximum: 127
                  minimum: -1
                  type:
                    - integer
                    - "null"
                dest_registry:
                  properties:
                    id:
                      maximum: 4294967295
                      minimum: 0
                      type:
                        - integer
                        - "null"
                  type:
                    - object
                    - "null"
                enabled:
                  type:
                    - boolean
                    - "null"
                filters:
                  items:
                    properties:
                      decoration:
                        maxLength: 32
                        type:
                          - string
                          - "null"
                      type:
                        maxLength: 32
                        type:
                          - string
                          - "null"
                      value: {}
                    type: object
                  maxItems: 32
                  type:
                    - array
                    - "null"
                name:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                override:
                  type:
                    - boolean
                    - "null"
                platforms:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 16
                  type:
                    - array
                    - "null"
                replicate_deletion:
                  type:
                    - boolean
                    - "null"
                single_active_replication:
                  type:
                    - boolean
                    - "null"
                speed:
                  maximum: 2147483647
                  minimum: -1
                  type:
                    - integer
                    - "null"
                src_registry:
                  properties:
                    id:
                      maximum: 4294967295
                      minimum: 0
                      type:
                        - integer
                        - "null"
                  type:
                    - object
                    - "null"
                trigger:
                  properties:
                    trigger_settings:
                      properties:
                        cron:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type:
                        - object
                        - "null"
                    type:
                      maxLength: 32
                      type:
                        - string
                        - "null"
                  type:
                    - object
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/policies/{policy}:
    delete:
      description: Requires system permission `replication-policy:delete`.
      operationId: deleteReplicationPolicy
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
        - description: The ETag of getReplicationPolicy. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `replication-policy:read`.
      operationId: getReplicationPolicy
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  copy_by_chunk:
                    type: boolean
                  creation_time:
                    format: date-time
                    type: string
                  deletion:
                    type: boolean
                  description:
                    type: string
                  dest_namespace:
                    type: string
                  dest_namespace_replace_count:
                    type: integer
                  dest_registry:
                    properties:
                      ca_certificate:
                        type: string
                      client_certificate:
                        type: string
                      creation_time:
                        format: date-time
                        type: string
                      credential:
                        properties:
                          access_key:
                            type: string
                          access_secret:
                            type: string
                          type:
                            type: string
                        type: object
                      description:
                        type: string
                      id:
                        type: integer
                      insecure:
                        type: boolean
                      name:
                        type: string
                      status:
                        enum:
                          - healthy
                          - unhealthy
                        type: string
                      type:
                        type: string
                      update_time:
                        format: date-time
                        type: string
                      url:
                        type: string
                    required:
                      - id
                      - name
                      - type
                      - url
                      - insecure
                      - status
                      - credential
                    type: object
                  enabled:
                    type: boolean
                  filters:
                    items:
                      properties:
                        decoration:
                          enum:
                            - matches
                            - excludes
                          type: string
                        type:
                          enum:
                            - name
                            - tag
                            - label
                            - resource
                          type: string
                        value:
                          anyOf:
                            - type: string
                            - items:
                                type: string
                              type: array
                      required:
                        - type
                        - value
                      type: object
                    type: array
                  id:
                    type: integer
                  name:
                    type: string
                  override:
                    type: boolean
                  platforms:
                    items:
                      type: string
                    type: array
                  replicate_deletion:
                    type: boolean
                  single_active_replication:
                    type: boolean
                  speed:
                    type: integer
                  src_registry:
                    properties:
                      ca_certificate:
                        type: string
                      client_certificate:
                        type: string
                      creation_time:
                        format: date-time
                        type: string
                      credential:
                        properties:
                          access_key:
                            type: string
                          access_secret:
                            type: string
                          type:
                            type: string
                        type: object
                      description:
                        type: string
                      id:
                        type: integer
                      insecure:
                        type: boolean
                      name:
                        type: string
                      status:
                        enum:
                          - healthy
                          - unhealthy
                        type: string
                      type:
                        type: string
                      update_time:
                        format: date-time
                        type: string
                      url:
                        type: string
                    required:
                      - id
                      - name
                      - type
                      - url
                      - insecure
                      - status
                      - credential
                    type: object
                  trigger:
                    properties:
                      trigger_settings:
                        properties:
                          cron:
                            type: string
                        type: object
                      type:
                        enum:
                          - manual
                          - scheduled
                          - event_based
                        type: string
                    required:
                      - type
                      - trigger_settings
                    type: object
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - name
                  - description
                  - src_registry
                  - dest_registry
                  - dest_namespace
                  - dest_namespace_replace_count
                  - trigger
                  - filters
                  - replicate_deletion
                  - deletion
                  - override
                  - enabled
                  - speed
                  - copy_by_chunk
                  - single_active_replication
                  - creation_time
                  - update_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `replication-policy:update`.
      operationId: updateReplicationPolicy
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
        - description: The ETag of getReplicationPolicy. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                copy_by_chunk:
                  type:
                    - boolean
                    - "null"
                deletion:
                  type:
                    - boolean
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                dest_namespace:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                dest_namespace_replace_count:
                  maximum: 127
                  minimum: -1
                  type:
                    - integer
                    - "null"
                dest_registry:
                  properties:
                    id:
                      maximum: 4294967295
                      minimum: 0
                      type:
                        - integer
                        - "null"
                  type:
                    - object
                    - "null"
                enabled:
                  type:
                    - boolean
                    - "null"
                filters:
                  items:
                    properties:
                      decoration:
                        maxLength: 32
                        type:
                          - string
                          - "null"
                      type:
                        maxLength: 32
                        type:
                          - string
                          - "null"
                      value: {}
                    type: object
                  maxItems: 32
                  type:
                    - array
                    - "null"
                name:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                override:
                  type:
                    - boolean
                    - "null"
                platforms:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 16
                  type:
                    - array
                    - "null"
                replicate_deletion:
                  type:
                    - boolean
                    - "null"
                single_active_replication:
                  type:
                    - boolean
                    - "null"
                speed:
                  maximum: 2147483647
                  minimum: -1
                  type:
                    - integer
                    - "null"
                src_registry:
                  properties:
                    id:
                      maximum: 4294967295
                      minimum: 0
                      type:
                        - integer
                        - "null"
                  type:
                    - object
                    - "null"
                trigger:
                  properties:
                    trigger_settings:
                      properties:
                        cron:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type:
                        - object
                        - "null"
                    type:
                      maxLength: 32
                      type:
                        - string
                        - "null"
                  type:
                    - object
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/policies/{policy}/dry-run:
    post:
      description: Requires system permission `replication:create`.
      operationId: sampanDryRunReplication
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  collisions:
                    items:
                      type: string
                    type: array
                  items:
                    items:
                      properties:
                        action:
                          enum:
                            - copy
                            - overwrite
                            - conflict
                            - error
                          type: string
                        digest:
                          type: string
                        dst_resource:
                          type: string
                        message:
                          type: string
                        src_resource:
                          type: string
                      required:
                        - action
                        - src_resource
                        - dst_resource
                      type: object
                    type: array
                  truncated:
                    type: boolean
                  up_to_date:
                    type: integer
                required:
                  - items
                  - up_to_date
                  - truncated
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/rule-matches:
    get:
      description: Requires system permission `replication-policy:create`.
      operationId: sampanCountReplicationMatches
      parameters:
        - in: query
          name: repositories
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: except_repositories
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: tags
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: except_tags
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: versions
          required: false
          schema:
            enum:
              - loose
              - strict
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  problem:
                    type: string
                  repositories:
                    type: integer
                  tags:
                    type: integer
                required:
                  - tags
                  - repositories
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/rules:
    put:
      description: Requires a login.
      operationId: sampanOfferProjectRules
      requestBody:
        content:
          application/json:
            schema:
              properties:
                create:
                  type: boolean
                project_name:
                  maxLength: 255
                  minLength: 1
                  type: string
                reduces_indexes:
                  type: boolean
                since:
                  type: number
                source:
                  properties:
                    accepts_any_signature:
                      type: boolean
                    cve_allowlist:
                      properties:
                        creation_time:
                          format: date-time
                          type: string
                        expires_at:
                          type:
                            - integer
                            - "null"
                        expiring_items:
                          items:
                            properties:
                              cve_id:
                                maxLength: 64
                                type: string
                              expires_at:
                                maximum: 253402300799
                                minimum: 0
                                type: integer
                            required:
                              - cve_id
                              - expires_at
                            type: object
                          maxItems: 1000
                          type: array
                        id:
                          type: integer
                        items:
                          items:
                            properties:
                              cve_id:
                                maxLength: 64
                                type: string
                            required:
                              - cve_id
                            type: object
                          maxItems: 1000
                          type:
                            - array
                            - "null"
                        project_id:
                          type: integer
                        reasons:
                          items:
                            properties:
                              cve_id:
                                maxLength: 64
                                type: string
                              reason:
                                maxLength: 255
                                type: string
                            required:
                              - cve_id
                              - reason
                            type: object
                          maxItems: 1000
                          type: array
                        update_time:
                          format: date-time
                          type: string
                      type: object
                    metadata:
                      additionalProperties:
                        maxLength: 1024
                        type: string
                      type: object
                    origin:
                      maxLength: 600
                      minLength: 1
                      type: string
                    project_name:
                      maxLength: 255
                      minLength: 1
                      type: string
                    roots:
                      items:
                        properties:
                          hops:
                            minimum: 0
                            type: integer
                          origin:
                            maxLength: 600
                            minLength: 1
                            type: string
                        required:
                          - origin
                          - hops
                        type: object
                      maxItems: 2000
                      type: array
                    signers:
                      items:
                        properties:
                          certificates:
                            maxLength: 262144
                            type: string
                          identity:
                            maxLength: 2048
                            type: string
                          identity_pattern:
                            maxLength: 2048
                            type: string
                          issuer:
                            maxLength: 2048
                            type: string
                          name:
                            maxLength: 64
                            type: string
                          public_key:
                            maxLength: 262144
                            type: string
                          subject:
                            maxLength: 2048
                            type: string
                          timestamp_certificates:
                            maxLength: 262144
                            type: string
                          trusted_root:
                            maxLength: 262144
                            type: string
                          type:
                            enum:
                              - key
                              - keyless
                              - certificate
                            type: string
                        required:
                          - name
                          - type
                        type: object
                      maxItems: 128
                      type: array
                    visibility:
                      enum:
                        - private
                        - internal
                        - public
                      type: string
                  required:
                    - origin
                    - project_name
                    - roots
                    - visibility
                    - metadata
                    - signers
                  type: object
              required:
                - project_name
                - source
                - since
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  changed:
                    type: boolean
                  needs_whole_indexes:
                    type: boolean
                  unenforced:
                    items:
                      type: string
                    type: array
                required:
                  - changed
                  - unenforced
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/replication/status:
    get:
      description: Requires system permission `replication:list`.
      operationId: sampanListReplicationStatus
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: policy_id
          required: false
          schema:
            maximum: 4294967295
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    comparing:
                      type: boolean
                    enabled:
                      type: boolean
                    failing:
                      type: integer
                    failures:
                      items:
                        properties:
                          attempts:
                            type: integer
                          message:
                            type: string
                          resource:
                            type: string
                          retry_time:
                            format: date-time
                            type: string
                        required:
                          - resource
                          - message
                          - attempts
                        type: object
                      type: array
                    lag_seconds:
                      type: integer
                    last_error:
                      type: string
                    last_execution:
                      properties:
                        end_time:
                          format: date-time
                          type: string
                        failed:
                          type: integer
                        id:
                          type: integer
                        in_progress:
                          type: integer
                        policy_id:
                          type: integer
                        saved_by_deltas:
                          type: integer
                        start_time:
                          format: date-time
                          type: string
                        status:
                          enum:
                            - InProgress
                            - Succeed
                            - Failed
                            - Stopped
                          type: string
                        status_text:
                          type: string
                        stopped:
                          type: integer
                        succeed:
                          type: integer
                        total:
                          type: integer
                        trigger:
                          enum:
                            - manual
                            - scheduled
                            - event_based
                          type: string
                      required:
                        - id
                        - policy_id
                        - status
                        - status_text
                        - trigger
                        - start_time
                        - total
                        - failed
                        - succeed
                        - in_progress
                        - stopped
                      type: object
                    name:
                      type: string
                    pending:
                      type: integer
                    policy_id:
                      type: integer
                    state:
                      enum:
                        - disabled
                        - paused
                        - waiting_for_registry
                        - failing
                        - copying
                        - catching_up
                        - up_to_date
                        - never_run
                        - succeeded
                        - failed
                        - stopped
                      type: string
                    trigger:
                      enum:
                        - manual
                        - scheduled
                        - event_based
                      type: string
                    unread_events:
                      type: integer
                  required:
                    - policy_id
                    - name
                    - enabled
                    - trigger
                    - state
                    - pending
                    - failing
                    - failures
                    - unread_events
                    - lag_seconds
                    - comparing
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/repositories:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: listAllRepositories
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    artifact_count:
                      type: integer
                    creation_time:
                      format: date-time
                      type: string
                    description:
                      type: string
                    id:
                      type: integer
                    name:
                      type: string
                    project_id:
                      type: integer
                    pull_count:
                      type: integer
                    size:
                      type: integer
                    size_state:
                      enum:
                        - current
                        - outdated
                        - unmeasured
                      type: string
                    size_time:
                      format: date-time
                      type: string
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - project_id
                    - name
                    - artifact_count
                    - creation_time
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /api/v2.0/reserved-hosts:
    get:
      description: Requires system permission `project:create`.
      operationId: sampanListReservedHosts
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    name:
                      maxLength: 255
                      type: string
                  required:
                    - name
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `project:create`.
      operationId: sampanReserveHost
      parameters:
        - in: query
          name: name
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/reserved-names:
    delete:
      description: Requires system permission `project:create`.
      operationId: sampanReleaseName
      parameters:
        - in: query
          name: name
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `project:create`.
      operationId: sampanListReservedNames
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 25000
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    kind:
                      enum:
                        - deleted
                        - members
                        - local
                        - routed
                      type: string
                    name:
                      maxLength: 255
                      type: string
                  required:
                    - kind
                    - name
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `project:create`.
      operationId: sampanReserveName
      parameters:
        - in: query
          name: kind
          required: true
          schema:
            enum:
              - deleted
              - members
              - local
              - routed
            type: string
        - in: query
          name: name
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/restores:
    get:
      description: Requires system permission `configuration:update`, or project permission `repository:push` for a project's resource.
      operationId: sampanListRestores
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    counts:
                      properties:
                        artifacts:
                          type: integer
                        conflicts:
                          type: integer
                        deleted_artifacts:
                          type: integer
                        deleted_tags:
                          type: integer
                        failed:
                          type: integer
                        tags:
                          type: integer
                      required:
                        - artifacts
                        - tags
                        - deleted_artifacts
                        - deleted_tags
                        - conflicts
                        - failed
                      type: object
                    end_time:
                      format: date-time
                      type: string
                    id:
                      type: integer
                    message:
                      type: string
                    operator:
                      type: string
                    problems:
                      items:
                        properties:
                          action:
                            enum:
                              - restore
                              - tag
                              - untag
                              - delete
                            type: string
                          conflicts:
                            items:
                              properties:
                                digest:
                                  type: string
                                tag:
                                  type: string
                              required:
                                - tag
                                - digest
                              type: object
                            type: array
                          digest:
                            type: string
                          problem:
                            type: string
                          repository:
                            type: string
                          tags:
                            items:
                              type: string
                            type: array
                        required:
                          - action
                          - repository
                          - digest
                          - tags
                          - conflicts
                        type: object
                      type: array
                    request:
                      properties:
                        at:
                          format: date-time
                          type: string
                        overwrite:
                          type: boolean
                        planned_at:
                          format: date-time
                          type: string
                        project:
                          maxLength: 255
                          minLength: 1
                          type: string
                        remote:
                          type: boolean
                        replication_execution:
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                        repository:
                          maxLength: 255
                          minLength: 1
                          type: string
                        retention_execution:
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                      type: object
                    start_time:
                      format: date-time
                      type: string
                    status:
                      enum:
                        - Pending
                        - Running
                        - Success
                        - Error
                        - Stopped
                      type: string
                    warnings:
                      items:
                        type: string
                      type: array
                  required:
                    - id
                    - request
                    - operator
                    - status
                    - message
                    - start_time
                    - counts
                    - problems
                    - warnings
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `configuration:update`, or project permission `repository:push` for a project's resource.
      operationId: sampanStartRestore
      requestBody:
        content:
          application/json:
            schema:
              properties:
                at:
                  format: date-time
                  type: string
                overwrite:
                  type: boolean
                planned_at:
                  format: date-time
                  type: string
                project:
                  maxLength: 255
                  minLength: 1
                  type: string
                remote:
                  type: boolean
                replication_execution:
                  maximum: 4294967295
                  minimum: 1
                  type: integer
                repository:
                  maxLength: 255
                  minLength: 1
                  type: string
                retention_execution:
                  maximum: 4294967295
                  minimum: 1
                  type: integer
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  counts:
                    properties:
                      artifacts:
                        type: integer
                      conflicts:
                        type: integer
                      deleted_artifacts:
                        type: integer
                      deleted_tags:
                        type: integer
                      failed:
                        type: integer
                      tags:
                        type: integer
                    required:
                      - artifacts
                      - tags
                      - deleted_artifacts
                      - deleted_tags
                      - conflicts
                      - failed
                    type: object
                  end_time:
                    format: date-time
                    type: string
                  id:
                    type: integer
                  message:
                    type: string
                  operator:
                    type: string
                  problems:
                    items:
                      properties:
                        action:
                          enum:
                            - restore
                            - tag
                            - untag
                            - delete
                          type: string
                        conflicts:
                          items:
                            properties:
                              digest:
                                type: string
                              tag:
                                type: string
                            required:
                              - tag
                              - digest
                            type: object
                          type: array
                        digest:
                          type: string
                        problem:
                          type: string
                        repository:
                          type: string
                        tags:
                          items:
                            type: string
                          type: array
                      required:
                        - action
                        - repository
                        - digest
                        - tags
                        - conflicts
                      type: object
                    type: array
                  request:
                    properties:
                      at:
                        format: date-time
                        type: string
                      overwrite:
                        type: boolean
                      planned_at:
                        format: date-time
                        type: string
                      project:
                        maxLength: 255
                        minLength: 1
                        type: string
                      remote:
                        type: boolean
                      replication_execution:
                        maximum: 4294967295
                        minimum: 1
                        type: integer
                      repository:
                        maxLength: 255
                        minLength: 1
                        type: string
                      retention_execution:
                        maximum: 4294967295
                        minimum: 1
                        type: integer
                    type: object
                  start_time:
                    format: date-time
                    type: string
                  status:
                    enum:
                      - Pending
                      - Running
                      - Success
                      - Error
                      - Stopped
                    type: string
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - id
                  - request
                  - operator
                  - status
                  - message
                  - start_time
                  - counts
                  - problems
                  - warnings
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/restores/plan:
    post:
      description: Requires system permission `configuration:update`, or project permission `repository:push` for a project's resource.
      operationId: sampanPlanRestore
      requestBody:
        content:
          application/json:
            schema:
              properties:
                at:
                  format: date-time
                  type: string
                overwrite:
                  type: boolean
                planned_at:
                  format: date-time
                  type: string
                project:
                  maxLength: 255
                  minLength: 1
                  type: string
                remote:
                  type: boolean
                replication_execution:
                  maximum: 4294967295
                  minimum: 1
                  type: integer
                repository:
                  maxLength: 255
                  minLength: 1
                  type: string
                retention_execution:
                  maximum: 4294967295
                  minimum: 1
                  type: integer
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  counts:
                    properties:
                      artifacts:
                        type: integer
                      conflicts:
                        type: integer
                      deleted_artifacts:
                        type: integer
                      deleted_tags:
                        type: integer
                      failed:
                        type: integer
                      tags:
                        type: integer
                    required:
                      - artifacts
                      - tags
                      - deleted_artifacts
                      - deleted_tags
                      - conflicts
                      - failed
                    type: object
                  planned_at:
                    format: date-time
                    type: string
                  quota:
                    properties:
                      added_bytes:
                        type: integer
                      fits:
                        type: boolean
                      freed_bytes:
                        type: integer
                      hard_bytes:
                        type: integer
                      used_bytes:
                        type: integer
                    required:
                      - hard_bytes
                      - used_bytes
                      - added_bytes
                      - freed_bytes
                      - fits
                    type: object
                  steps:
                    items:
                      properties:
                        action:
                          enum:
                            - restore
                            - tag
                            - untag
                            - delete
                          type: string
                        conflicts:
                          items:
                            properties:
                              digest:
                                type: string
                              tag:
                                type: string
                            required:
                              - tag
                              - digest
                            type: object
                          type: array
                        digest:
                          type: string
                        problem:
                          type: string
                        repository:
                          type: string
                        tags:
                          items:
                            type: string
                          type: array
                      required:
                        - action
                        - repository
                        - digest
                        - tags
                        - conflicts
                      type: object
                    type: array
                  total:
                    type: integer
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - counts
                  - total
                  - steps
                  - warnings
                  - planned_at
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/restores/{restore}:
    get:
      description: Requires system permission `configuration:update`, or project permission `repository:push` for a project's resource.
      operationId: sampanGetRestore
      parameters:
        - in: path
          name: restore
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  counts:
                    properties:
                      artifacts:
                        type: integer
                      conflicts:
                        type: integer
                      deleted_artifacts:
                        type: integer
                      deleted_tags:
                        type: integer
                      failed:
                        type: integer
                      tags:
                        type: integer
                    required:
                      - artifacts
                      - tags
                      - deleted_artifacts
                      - deleted_tags
                      - conflicts
                      - failed
                    type: object
                  end_time:
                    format: date-time
                    type: string
                  id:
                    type: integer
                  message:
                    type: string
                  operator:
                    type: string
                  problems:
                    items:
                      properties:
                        action:
                          enum:
                            - restore
                            - tag
                            - untag
                            - delete
                          type: string
                        conflicts:
                          items:
                            properties:
                              digest:
                                type: string
                              tag:
                                type: string
                            required:
                              - tag
                              - digest
                            type: object
                          type: array
                        digest:
                          type: string
                        problem:
                          type: string
                        repository:
                          type: string
                        tags:
                          items:
                            type: string
                          type: array
                      required:
                        - action
                        - repository
                        - digest
                        - tags
                        - conflicts
                      type: object
                    type: array
                  request:
                    properties:
                      at:
                        format: date-time
                        type: string
                      overwrite:
                        type: boolean
                      planned_at:
                        format: date-time
                        type: string
                      project:
                        maxLength: 255
                        minLength: 1
                        type: string
                      remote:
                        type: boolean
                      replication_execution:
                        maximum: 4294967295
                        minimum: 1
                        type: integer
                      repository:
                        maxLength: 255
                        minLength: 1
                        type: string
                      retention_execution:
                        maximum: 4294967295
                        minimum: 1
                        type: integer
                    type: object
                  start_time:
                    format: date-time
                    type: string
                  status:
                    enum:
                      - Pending
                      - Running
                      - Success
                      - Error
                      - Stopped
                    type: string
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - id
                  - request
                  - operator
                  - status
                  - message
                  - start_time
                  - counts
                  - problems
                  - warnings
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/restores/{restore}/log:
    get:
      description: Requires system permission `configuration:update`, or project permission `repository:push` for a project's resource.
      operationId: sampanGetRestoreLog
      parameters:
        - in: path
          name: restore
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/restores/{restore}/stop:
    post:
      description: Requires system permission `configuration:update`, or project permission `repository:push` for a project's resource.
      operationId: sampanStopRestore
      parameters:
        - in: path
          name: restore
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions:
    post:
      description: Requires project permission `tag-retention:create`.
      operationId: createRetention
      requestBody:
        content:
          application/json:
            schema:
              properties:
                algorithm:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                id:
                  type: integer
                rules:
                  items:
                    properties:
                      action:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      disabled:
                        type: boolean
                      exclude_labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      expiry:
                        type: boolean
                      id:
                        type: integer
                      labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      params:
                        additionalProperties: true
                        type:
                          - object
                          - "null"
                      priority:
                        type: integer
                      scope_selectors:
                        additionalProperties:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        type:
                          - object
                          - "null"
                      tag_selectors:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type:
                          - array
                          - "null"
                      template:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      versions:
                        enum:
                          - loose
                          - strict
                        type: string
                    type: object
                  type:
                    - array
                    - "null"
                scope:
                  properties:
                    level:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    ref:
                      type: integer
                  type: object
                trigger:
                  properties:
                    kind:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    settings:
                      properties:
                        cron:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        next_scheduled_time:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type:
                        - object
                        - "null"
                  type: object
                unit:
                  enum:
                    - artifact
                    - tag
                  type: string
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  emptied_repositories:
                    items:
                      type: string
                    type: array
                required:
                  - emptied_repositories
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/metadatas:
    get:
      description: Requires a login.
      operationId: getRentenitionMetadata
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  scope_selectors:
                    items:
                      properties:
                        decorations:
                          items:
                            type: string
                          type: array
                        display_text:
                          type: string
                        kind:
                          type: string
                      type: object
                    type: array
                  tag_selectors:
                    items:
                      properties:
                        decorations:
                          items:
                            type: string
                          type: array
                        display_text:
                          type: string
                        kind:
                          type: string
                      type: object
                    type: array
                  templates:
                    items:
                      properties:
                        action:
                          type: string
                        display_text:
                          type: string
                        params:
                          items:
                            properties:
                              required:
                                type: boolean
                              type:
                                type: string
                              unit:
                                type: string
                            type: object
                          type: array
                        rule_template:
                          type: string
                      type: object
                    type: array
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/{policy}:
    delete:
      description: Requires project permission `tag-retention:delete`.
      operationId: deleteRetention
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of getRetention. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires project permission `tag-retention:read`.
      operationId: getRetention
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  algorithm:
                    maxLength: 255
                    type:
                      - string
                      - "null"
                  id:
                    type: integer
                  rules:
                    items:
                      properties:
                        action:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        disabled:
                          type: boolean
                        exclude_labels:
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 8
                          type: array
                        expiry:
                          type: boolean
                        id:
                          type: integer
                        labels:
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 8
                          type: array
                        params:
                          additionalProperties: true
                          type:
                            - object
                            - "null"
                        priority:
                          type: integer
                        scope_selectors:
                          additionalProperties:
                            items:
                              properties:
                                decoration:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                extras:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                kind:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                pattern:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                              type: object
                            maxItems: 16
                            type:
                              - array
                              - "null"
                          type:
                            - object
                            - "null"
                        tag_selectors:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        template:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        versions:
                          enum:
                            - loose
                            - strict
                          type: string
                      type: object
                    type:
                      - array
                      - "null"
                  scope:
                    properties:
                      level:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      ref:
                        type: integer
                    type: object
                  trigger:
                    properties:
                      kind:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      settings:
                        properties:
                          cron:
                            maxLength: 255
                            type:
                              - string
                              - "null"
                          next_scheduled_time:
                            maxLength: 255
                            type:
                              - string
                              - "null"
                        type:
                          - object
                          - "null"
                    type: object
                  unit:
                    enum:
                      - artifact
                      - tag
                    type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires project permission `tag-retention:update`.
      operationId: updateRetention
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of getRetention. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                algorithm:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                id:
                  type: integer
                rules:
                  items:
                    properties:
                      action:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      disabled:
                        type: boolean
                      exclude_labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      expiry:
                        type: boolean
                      id:
                        type: integer
                      labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      params:
                        additionalProperties: true
                        type:
                          - object
                          - "null"
                      priority:
                        type: integer
                      scope_selectors:
                        additionalProperties:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        type:
                          - object
                          - "null"
                      tag_selectors:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type:
                          - array
                          - "null"
                      template:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      versions:
                        enum:
                          - loose
                          - strict
                        type: string
                    type: object
                  type:
                    - array
                    - "null"
                scope:
                  properties:
                    level:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    ref:
                      type: integer
                  type: object
                trigger:
                  properties:
                    kind:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    settings:
                      properties:
                        cron:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        next_scheduled_time:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type:
                        - object
                        - "null"
                  type: object
                unit:
                  enum:
                    - artifact
                    - tag
                  type: string
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  emptied_repositories:
                    items:
                      type: string
                    type: array
                required:
                  - emptied_repositories
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/{policy}/executions:
    get:
      description: Requires project permission `tag-retention:list`.
      operationId: listRetentionExecutions
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    deleted_artifacts:
                      type: integer
                    deleted_tags:
                      type: integer
                    dry_run:
                      type: boolean
                    emptied:
                      type: integer
                    emptied_repositories:
                      items:
                        type: string
                      type: array
                    end_time:
                      format: date-time
                      type: string
                    freed_bytes:
                      type: integer
                    id:
                      type: integer
                    policy_id:
                      type: integer
                    retained:
                      type: integer
                    running:
                      type: integer
                    spared:
                      type: integer
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_message:
                      type: string
                    total:
                      type: integer
                    trash_bytes:
                      type: integer
                    trigger:
                      type: string
                  required:
                    - id
                    - policy_id
                    - status
                    - trigger
                    - dry_run
                    - start_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires project permission `tag-retention:update`.
      operationId: triggerRetentionExecution
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of getRetention. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                dry_run:
                  type: boolean
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/{policy}/executions/{execution}:
    patch:
      description: Requires project permission `tag-retention:update`.
      operationId: operateRetentionExecution
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      requestBody:
        content:
          application/json:
            schema:
              properties:
                action:
                  maxLength: 255
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/{policy}/executions/{execution}/deletions:
    get:
      description: Requires project permission `tag-retention:read`.
      operationId: sampanListRetentionDeletions
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    complete:
                      type: boolean
                    items:
                      items:
                        properties:
                          digest:
                            type: string
                          tags:
                            type: string
                        required:
                          - digest
                          - tags
                        type: object
                      type: array
                    repository:
                      type: string
                    task_id:
                      type: integer
                  required:
                    - task_id
                    - repository
                    - items
                    - complete
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/{policy}/executions/{execution}/tasks:
    get:
      description: Requires project permission `tag-retention:list`.
      operationId: listRetentionTasks
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    deleted_artifacts:
                      type: integer
                    deleted_tags:
                      type: integer
                    emptied:
                      type: integer
                    end_time:
                      format: date-time
                      type: string
                    execution_id:
                      type: integer
                    freed_bytes:
                      type: integer
                    id:
                      type: integer
                    job_id:
                      type: string
                    repository:
                      type: string
                    retained:
                      type: integer
                    running:
                      type: integer
                    spared:
                      type: integer
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_code:
                      type: integer
                    total:
                      type: integer
                    trash_bytes:
                      type: integer
                  required:
                    - id
                    - execution_id
                    - repository
                    - status
                    - total
                    - retained
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/retentions/{policy}/executions/{execution}/tasks/{task}:
    get:
      description: Requires project permission `tag-retention:read`.
      operationId: getRetentionTaskLog
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: path
          name: task
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/robots:
    get:
      description: Requires system permission `robot:list`, or project permission `robot:list` for a project's resource.
      operationId: ListRobot
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    creator_ref:
                      type: integer
                    creator_type:
                      type: string
                    description:
                      maxLength: 1024
                      type: string
                    disable:
                      type: boolean
                    duration:
                      type:
                        - integer
                        - "null"
                    editable:
                      type: boolean
                    expires_at:
                      type: integer
                    id:
                      type: integer
                    level:
                      enum:
                        - system
                        - project
                      type: string
                    name:
                      maxLength: 512
                      type: string
                    permissions:
                      items:
                        properties:
                          access:
                            items:
                              properties:
                                action:
                                  maxLength: 64
                                  type: string
                                effect:
                                  enum:
                                    - ""
                                    - allow
                                  type: string
                                resource:
                                  maxLength: 64
                                  type: string
                              required:
                                - resource
                                - action
                              type: object
                            maxItems: 256
                            minItems: 1
                            type: array
                          kind:
                            enum:
                              - system
                              - project
                            type: string
                          namespace:
                            maxLength: 255
                            type: string
                          repositories:
                            items:
                              maxLength: 255
                              type: string
                            maxItems: 50
                            type: array
                        required:
                          - kind
                          - namespace
                          - access
                        type: object
                      type: array
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - name
                    - level
                    - duration
                    - disable
                    - editable
                    - expires_at
                    - permissions
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `robot:create`, or project permission `robot:create` for a project's resource.
      operationId: CreateRobot
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 1024
                  type: string
                disable:
                  type: boolean
                duration:
                  type:
                    - integer
                    - "null"
                level:
                  enum:
                    - system
                    - project
                  type: string
                name:
                  maxLength: 512
                  type: string
                permissions:
                  items:
                    properties:
                      access:
                        items:
                          properties:
                            action:
                              maxLength: 64
                              type: string
                            effect:
                              enum:
                                - ""
                                - allow
                              type: string
                            resource:
                              maxLength: 64
                              type: string
                          required:
                            - resource
                            - action
                          type: object
                        maxItems: 256
                        minItems: 1
                        type: array
                      kind:
                        enum:
                          - system
                          - project
                        type: string
                      namespace:
                        maxLength: 255
                        type: string
                      repositories:
                        items:
                          maxLength: 255
                          type: string
                        maxItems: 50
                        type: array
                    required:
                      - kind
                      - namespace
                      - access
                    type: object
                  maxItems: 500
                  minItems: 0
                  type: array
                sampan_allow_empty:
                  type: boolean
                secret:
                  type:
                    - string
                    - "null"
              required:
                - name
                - level
                - permissions
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  expires_at:
                    type: integer
                  id:
                    type: integer
                  name:
                    type: string
                  secret:
                    type: string
                required:
                  - id
                  - name
                  - secret
                  - creation_time
                  - expires_at
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/robots/{robot}:
    delete:
      description: Requires system permission `robot:delete`, or project permission `robot:delete` for a project's resource.
      operationId: DeleteRobot
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of GetRobotByID. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `robot:read`, or project permission `robot:read` for a project's resource.
      operationId: GetRobotByID
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  creator_ref:
                    type: integer
                  creator_type:
                    type: string
                  description:
                    maxLength: 1024
                    type: string
                  disable:
                    type: boolean
                  duration:
                    type:
                      - integer
                      - "null"
                  editable:
                    type: boolean
                  expires_at:
                    type: integer
                  id:
                    type: integer
                  level:
                    enum:
                      - system
                      - project
                    type: string
                  name:
                    maxLength: 512
                    type: string
                  permissions:
                    items:
                      properties:
                        access:
                          items:
                            properties:
                              action:
                                maxLength: 64
                                type: string
                              effect:
                                enum:
                                  - ""
                                  - allow
                                type: string
                              resource:
                                maxLength: 64
                                type: string
                            required:
                              - resource
                              - action
                            type: object
                          maxItems: 256
                          minItems: 1
                          type: array
                        kind:
                          enum:
                            - system
                            - project
                          type: string
                        namespace:
                          maxLength: 255
                          type: string
                        repositories:
                          items:
                            maxLength: 255
                            type: string
                          maxItems: 50
                          type: array
                      required:
                        - kind
                        - namespace
                        - access
                      type: object
                    type: array
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - name
                  - level
                  - duration
                  - disable
                  - editable
                  - expires_at
                  - permissions
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    patch:
      description: Requires system permission `robot:update`, or project permission `robot:update` for a project's resource.
      operationId: RefreshSec
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of GetRobotByID. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                secret:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  secret:
                    maxLength: 1024
                    type:
                      - string
                      - "null"
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `robot:update`, or project permission `robot:update` for a project's resource.
      operationId: UpdateRobot
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of GetRobotByID. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 1024
                  type: string
                disable:
                  type: boolean
                duration:
                  type:
                    - integer
                    - "null"
                level:
                  enum:
                    - system
                    - project
                  type: string
                name:
                  maxLength: 512
                  type: string
                permissions:
                  items:
                    properties:
                      access:
                        items:
                          properties:
                            action:
                              maxLength: 64
                              type: string
                            effect:
                              enum:
                                - ""
                                - allow
                              type: string
                            resource:
                              maxLength: 64
                              type: string
                          required:
                            - resource
                            - action
                          type: object
                        maxItems: 256
                        minItems: 1
                        type: array
                      kind:
                        enum:
                          - system
                          - project
                        type: string
                      namespace:
                        maxLength: 255
                        type: string
                      repositories:
                        items:
                          maxLength: 255
                          type: string
                        maxItems: 50
                        type: array
                    required:
                      - kind
                      - namespace
                      - access
                    type: object
                  maxItems: 500
                  minItems: 0
                  type: array
                sampan_allow_empty:
                  type: boolean
                secret:
                  type:
                    - string
                    - "null"
              required:
                - name
                - level
                - permissions
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/robots/{robot}/workload-identities:
    get:
      description: Requires system permission `robot:read`, or project permission `robot:read` for a project's resource.
      operationId: sampanListWorkloadRules
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    audience:
                      maxLength: 512
                      type: string
                    claims:
                      additionalProperties:
                        items:
                          maxLength: 512
                          minLength: 1
                          type: string
                        maxItems: 16
                        minItems: 1
                        type: array
                      maxProperties: 16
                      type: object
                    issuer:
                      maxLength: 512
                      type: string
                    jwks:
                      anyOf:
                        - properties:
                            keys:
                              items:
                                type: object
                              maxItems: 16
                              minItems: 1
                              type: array
                          required:
                            - keys
                          type: object
                        - type: "null"
                    name:
                      type: string
                    private_addresses:
                      type: boolean
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - name
                    - issuer
                    - audience
                    - claims
                    - jwks
                    - private_addresses
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/robots/{robot}/workload-identities/{rule}:
    delete:
      description: Requires system permission `robot:update`, or project permission `robot:update` for a project's resource.
      operationId: sampanDeleteWorkloadRule
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
        - in: path
          name: rule
          required: true
          schema:
            maxLength: 64
            type: string
        - description: The ETag of sampanListWorkloadRules. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `robot:update`, or project permission `robot:update` for a project's resource.
      operationId: sampanSaveWorkloadRule
      parameters:
        - in: path
          name: robot
          required: true
          schema:
            minimum: 1
            type: integer
        - in: path
          name: rule
          required: true
          schema:
            maxLength: 64
            type: string
        - description: The ETag of sampanListWorkloadRules. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                audience:
                  maxLength: 512
                  type: string
                claims:
                  additionalProperties:
                    items:
                      maxLength: 512
                      minLength: 1
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                  maxProperties: 16
                  type: object
                issuer:
                  maxLength: 512
                  type: string
                jwks:
                  properties:
                    keys:
                      items:
                        type: object
                      maxItems: 16
                      minItems: 1
                      type: array
                  required:
                    - keys
                  type:
                    - object
                    - "null"
              required:
                - issuer
                - audience
                - claims
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  audience:
                    maxLength: 512
                    type: string
                  claims:
                    additionalProperties:
                      items:
                        maxLength: 512
                        minLength: 1
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                    maxProperties: 16
                    type: object
                  issuer:
                    maxLength: 512
                    type: string
                  jwks:
                    anyOf:
                      - properties:
                          keys:
                            items:
                              type: object
                            maxItems: 16
                            minItems: 1
                            type: array
                        required:
                          - keys
                        type: object
                      - type: "null"
                  name:
                    type: string
                  private_addresses:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                required:
                  - name
                  - issuer
                  - audience
                  - claims
                  - jwks
                  - private_addresses
                  - update_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/roles:
    get:
      description: Requires a login.
      operationId: sampanListRoles
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    built_in:
                      type: boolean
                    description:
                      maxLength: 1024
                      type: string
                    id:
                      type: integer
                    name:
                      maxLength: 64
                      type: string
                    permissions:
                      items:
                        maxLength: 64
                        type: string
                      maxItems: 256
                      type: array
                  required:
                    - id
                    - name
                    - description
                    - permissions
                    - built_in
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanCreateRole
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 1024
                  type: string
                name:
                  maxLength: 64
                  type: string
                permissions:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 256
                  type: array
              required:
                - name
                - permissions
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  built_in:
                    type: boolean
                  description:
                    maxLength: 1024
                    type: string
                  id:
                    type: integer
                  name:
                    maxLength: 64
                    type: string
                  permissions:
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 256
                    type: array
                required:
                  - id
                  - name
                  - description
                  - permissions
                  - built_in
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/roles/{role}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanDeleteRole
      parameters:
        - in: path
          name: role
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of sampanGetRole. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires a login.
      operationId: sampanGetRole
      parameters:
        - in: path
          name: role
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  built_in:
                    type: boolean
                  description:
                    maxLength: 1024
                    type: string
                  id:
                    type: integer
                  name:
                    maxLength: 64
                    type: string
                  permissions:
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 256
                    type: array
                required:
                  - id
                  - name
                  - description
                  - permissions
                  - built_in
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanUpdateRole
      parameters:
        - in: path
          name: role
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of sampanGetRole. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 1024
                  type: string
                name:
                  maxLength: 64
                  type: string
                permissions:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 256
                  type: array
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  built_in:
                    type: boolean
                  description:
                    maxLength: 1024
                    type: string
                  id:
                    type: integer
                  name:
                    maxLength: 64
                    type: string
                  permissions:
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 256
                    type: array
                required:
                  - id
                  - name
                  - description
                  - permissions
                  - built_in
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/running/images:
    get:
      description: Requires a login.
      operationId: sampanListRunningImages
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: status
          required: false
          schema:
            enum:
              - scanned
              - not-scanned
              - unknown
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  items:
                    items:
                      properties:
                        digest:
                          type: string
                        name:
                          type: string
                        repository_name:
                          type: string
                        running:
                          properties:
                            containers:
                              type: integer
                            node_names:
                              items:
                                type: string
                              type: array
                            nodes:
                              type: integer
                          required:
                            - nodes
                            - containers
                          type: object
                        severity:
                          type: string
                        status:
                          enum:
                            - scanned
                            - not-scanned
                            - unknown
                          type: string
                        tags:
                          items:
                            type: string
                          type: array
                      required:
                        - digest
                        - status
                        - tags
                        - running
                      type: object
                    type: array
                  reported:
                    type: boolean
                  totals:
                    properties:
                      not_scanned:
                        type: integer
                      scanned:
                        type: integer
                      unknown:
                        type: integer
                    required:
                      - scanned
                      - not_scanned
                      - unknown
                    type: object
                required:
                  - items
                  - totals
                  - reported
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/running/images/{digest}:
    get:
      description: Requires system permission `running:list`.
      operationId: sampanGetDigestRunning
      parameters:
        - in: path
          name: digest
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  containers:
                    type: integer
                  items:
                    items:
                      properties:
                        confirmed_time:
                          format: date-time
                          type: string
                        container_names:
                          items:
                            type: string
                          type: array
                        containers:
                          type: integer
                        image:
                          type: string
                        name:
                          type: string
                        node:
                          type: string
                        source:
                          type: string
                        source_name:
                          type: string
                      required:
                        - source
                        - source_name
                        - node
                        - name
                        - image
                        - containers
                        - container_names
                        - confirmed_time
                      type: object
                    type: array
                  nodes:
                    type: integer
                required:
                  - nodes
                  - containers
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/running/nodes:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanForgetRunningNodes
      parameters:
        - in: query
          name: node
          required: false
          schema:
            maxLength: 320
            minLength: 1
            type: string
        - in: query
          name: source
          required: false
          schema:
            maxLength: 320
            minLength: 1
            type: string
        - in: query
          name: silent
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  nodes:
                    type: integer
                required:
                  - nodes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/running/reports:
    get:
      description: Requires system permission `running:create`.
      operationId: sampanListOwnReports
      parameters:
        - in: query
          name: after
          required: false
          schema:
            maxLength: 320
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  next:
                    type:
                      - string
                      - "null"
                  nodes:
                    items:
                      properties:
                        node:
                          type: string
                        state:
                          type: string
                      required:
                        - node
                        - state
                      type: object
                    type: array
                required:
                  - nodes
                  - next
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `running:create`.
      operationId: sampanReportRunning
      requestBody:
        content:
          application/json:
            schema:
              properties:
                reports:
                  items:
                    properties:
                      images:
                        items:
                          properties:
                            containers:
                              items:
                                maxLength: 320
                                type: string
                              maxItems: 8
                              type: array
                            count:
                              maximum: 1000000
                              minimum: 0
                              type: integer
                            digest:
                              type: string
                            name:
                              maxLength: 320
                              type: string
                          required:
                            - digest
                            - name
                            - count
                            - containers
                          type: object
                        maxItems: 700
                        type: array
                      name:
                        maxLength: 320
                        type: string
                      node:
                        maxLength: 320
                        minLength: 1
                        type: string
                      since:
                        maxLength: 64
                        minLength: 1
                        type:
                          - string
                          - "null"
                      state:
                        maxLength: 64
                        minLength: 1
                        type:
                          - string
                          - "null"
                    required:
                      - node
                      - name
                      - since
                      - state
                      - images
                    type: object
                  maxItems: 1000
                  type: array
              required:
                - reports
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  resend:
                    items:
                      type: string
                    type: array
                  too_many_images:
                    items:
                      type: string
                    type: array
                  too_many_nodes:
                    items:
                      type: string
                    type: array
                required:
                  - resend
                  - too_many_images
                  - too_many_nodes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/running/silent-nodes:
    get:
      description: Requires system permission `running:list`.
      operationId: sampanListSilentNodes
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  items:
                    items:
                      properties:
                        dropped:
                          type: boolean
                        name:
                          type: string
                        node:
                          type: string
                        source:
                          type: string
                        source_name:
                          type: string
                      required:
                        - source
                        - source_name
                        - node
                        - name
                        - dropped
                      type: object
                    type: array
                  total:
                    type: integer
                required:
                  - items
                  - total
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/scanners:
    get:
      description: Requires system permission `scanner:list`.
      operationId: listScanners
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: name
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: description
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: url
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: ex_name
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: ex_url
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    access_credential:
                      type: string
                    adapter:
                      type: string
                    auth:
                      type: string
                    capabilities:
                      additionalProperties:
                        type: boolean
                      type: object
                    create_time:
                      format: date-time
                      type: string
                    description:
                      type: string
                    disabled:
                      type: boolean
                    health:
                      enum:
                        - healthy
                        - unhealthy
                      type: string
                    is_default:
                      type: boolean
                    name:
                      type: string
                    sampan_chosen:
                      type: boolean
                    skip_certVerify:
                      type: boolean
                    update_time:
                      format: date-time
                      type: string
                    url:
                      type: string
                    use_internal_addr:
                      type: boolean
                    uuid:
                      type: string
                    vendor:
                      type: string
                    version:
                      type: string
                  required:
                    - uuid
                    - name
                    - description
                    - url
                    - auth
                    - disabled
                    - is_default
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `scanner:create`.
      operationId: createScanner
      requestBody:
        content:
          application/json:
            schema:
              properties:
                access_credential:
                  maxLength: 4096
                  type:
                    - string
                    - "null"
                auth:
                  maxLength: 64
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                disabled:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 128
                  type: string
                skip_certVerify:
                  type:
                    - boolean
                    - "null"
                url:
                  maxLength: 256
                  type: string
                use_internal_addr:
                  type:
                    - boolean
                    - "null"
              required:
                - name
                - url
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/scanners/ping:
    post:
      description: Requires system permission `scanner:read`.
      operationId: pingScanner
      requestBody:
        content:
          application/json:
            schema:
              properties:
                access_credential:
                  maxLength: 4096
                  type:
                    - string
                    - "null"
                auth:
                  maxLength: 64
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                disabled:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 128
                  type: string
                skip_certVerify:
                  type:
                    - boolean
                    - "null"
                url:
                  maxLength: 256
                  type: string
                use_internal_addr:
                  type:
                    - boolean
                    - "null"
              required:
                - name
                - url
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/scanners/{scanner}:
    delete:
      description: Requires system permission `scanner:delete`.
      operationId: deleteScanner
      parameters:
        - in: path
          name: scanner
          required: true
          schema:
            maxLength: 64
            type: string
        - description: The ETag of getScanner. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  access_credential:
                    type: string
                  adapter:
                    type: string
                  auth:
                    type: string
                  capabilities:
                    additionalProperties:
                      type: boolean
                    type: object
                  create_time:
                    format: date-time
                    type: string
                  description:
                    type: string
                  disabled:
                    type: boolean
                  health:
                    enum:
                      - healthy
                      - unhealthy
                    type: string
                  is_default:
                    type: boolean
                  name:
                    type: string
                  sampan_chosen:
                    type: boolean
                  skip_certVerify:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                  url:
                    type: string
                  use_internal_addr:
                    type: boolean
                  uuid:
                    type: string
                  vendor:
                    type: string
                  version:
                    type: string
                required:
                  - uuid
                  - name
                  - description
                  - url
                  - auth
                  - disabled
                  - is_default
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `scanner:read`.
      operationId: getScanner
      parameters:
        - in: path
          name: scanner
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  access_credential:
                    type: string
                  adapter:
                    type: string
                  auth:
                    type: string
                  capabilities:
                    additionalProperties:
                      type: boolean
                    type: object
                  create_time:
                    format: date-time
                    type: string
                  description:
                    type: string
                  disabled:
                    type: boolean
                  health:
                    enum:
                      - healthy
                      - unhealthy
                    type: string
                  is_default:
                    type: boolean
                  name:
                    type: string
                  sampan_chosen:
                    type: boolean
                  skip_certVerify:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                  url:
                    type: string
                  use_internal_addr:
                    type: boolean
                  uuid:
                    type: string
                  vendor:
                    type: string
                  version:
                    type: string
                required:
                  - uuid
                  - name
                  - description
                  - url
                  - auth
                  - disabled
                  - is_default
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    patch:
      description: Requires system permission `scanner:update`.
      operationId: setScannerAsDefault
      parameters:
        - in: path
          name: scanner
          required: true
          schema:
            maxLength: 64
            type: string
        - description: The ETag of getScanner. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                is_default:
                  type: boolean
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `scanner:update`.
      operationId: updateScanner
      parameters:
        - in: path
          name: scanner
          required: true
          schema:
            maxLength: 64
            type: string
        - description: The ETag of getScanner. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                access_credential:
                  maxLength: 4096
                  type:
                    - string
                    - "null"
                auth:
                  maxLength: 64
                  type:
                    - string
                    - "null"
                description:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                disabled:
                  type:
                    - boolean
                    - "null"
                name:
                  maxLength: 128
                  type: string
                skip_certVerify:
                  type:
                    - boolean
                    - "null"
                url:
                  maxLength: 256
                  type: string
                use_internal_addr:
                  type:
                    - boolean
                    - "null"
              required:
                - name
                - url
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/scanners/{scanner}/metadata:
    get:
      description: Requires system permission `scanner:read`.
      operationId: getScannerMetadata
      parameters:
        - in: path
          name: scanner
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  capabilities:
                    items:
                      properties:
                        consumes_mime_types:
                          items:
                            type: string
                          type: array
                        produces_mime_types:
                          items:
                            type: string
                          type: array
                        type:
                          type: string
                      required:
                        - type
                        - consumes_mime_types
                        - produces_mime_types
                      type: object
                    type: array
                  properties:
                    additionalProperties:
                      type: string
                    type: object
                  scanner:
                    properties:
                      name:
                        type: string
                      vendor:
                        type: string
                      version:
                        type: string
                    required:
                      - name
                      - vendor
                      - version
                    type: object
                required:
                  - scanner
                  - capabilities
                  - properties
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/scans/all/metrics:
    get:
      description: Requires system permission `scan-all:read`.
      operationId: getLatestScanAllMetrics
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  completed:
                    type: integer
                  metrics:
                    additionalProperties:
                      type: integer
                    type: object
                  ongoing:
                    type: boolean
                  total:
                    type: integer
                  trigger:
                    enum:
                      - Manual
                      - Schedule
                      - Event
                    type: string
                required:
                  - total
                  - completed
                  - ongoing
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/scans/schedule/metrics:
    get:
      description: Requires system permission `scan-all:read`.
      operationId: getLatestScheduledScanAllMetrics
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  completed:
                    type: integer
                  metrics:
                    additionalProperties:
                      type: integer
                    type: object
                  ongoing:
                    type: boolean
                  total:
                    type: integer
                  trigger:
                    enum:
                      - Manual
                      - Schedule
                      - Event
                    type: string
                required:
                  - total
                  - completed
                  - ongoing
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/schedules:
    get:
      description: Requires system permission `jobservice-monitor:list`.
      operationId: listSchedules
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    cron:
                      type: string
                    id:
                      type: integer
                    update_time:
                      format: date-time
                      type: string
                    vendor_id:
                      type: integer
                    vendor_type:
                      type: string
                  required:
                    - id
                    - vendor_type
                    - vendor_id
                    - cron
                    - update_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/schedules/{queue}/paused:
    get:
      description: Requires a login.
      operationId: getSchedulePaused
      parameters:
        - in: path
          name: queue
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  paused:
                    type: boolean
                required:
                  - paused
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/search:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: search
      parameters:
        - in: query
          name: q
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  project:
                    items:
                      properties:
                        creation_time:
                          format: date-time
                          type: string
                        current_user_role_id:
                          type: integer
                        current_user_role_ids:
                          items:
                            type: integer
                          type: array
                        cve_allowlist:
                          properties:
                            creation_time:
                              format: date-time
                              type: string
                            expires_at:
                              type:
                                - integer
                                - "null"
                            expiring_items:
                              items:
                                properties:
                                  cve_id:
                                    maxLength: 64
                                    type: string
                                  expires_at:
                                    maximum: 253402300799
                                    minimum: 0
                                    type: integer
                                required:
                                  - cve_id
                                  - expires_at
                                type: object
                              maxItems: 1000
                              type: array
                            id:
                              type: integer
                            items:
                              items:
                                properties:
                                  cve_id:
                                    maxLength: 64
                                    type: string
                                required:
                                  - cve_id
                                type: object
                              maxItems: 1000
                              type:
                                - array
                                - "null"
                            project_id:
                              type: integer
                            reasons:
                              items:
                                properties:
                                  cve_id:
                                    maxLength: 64
                                    type: string
                                  reason:
                                    maxLength: 255
                                    type: string
                                required:
                                  - cve_id
                                  - reason
                                type: object
                              maxItems: 1000
                              type: array
                            update_time:
                              format: date-time
                              type: string
                          type: object
                        deleted:
                          type: boolean
                        metadata:
                          additionalProperties:
                            type: string
                          properties:
                            internal:
                              enum:
                                - "true"
                                - "false"
                              type: string
                            public:
                              enum:
                                - "true"
                                - "false"
                              type: string
                          required:
                            - public
                          type: object
                        minimums:
                          properties:
                            immutable_rules:
                              items:
                                properties:
                                  action:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  disabled:
                                    type: boolean
                                  id:
                                    type: integer
                                  priority:
                                    type: integer
                                  problem:
                                    type: string
                                  scope_selectors:
                                    additionalProperties:
                                      items:
                                        properties:
                                          decoration:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                          extras:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                          kind:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                          pattern:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                        type: object
                                      maxItems: 16
                                      type: array
                                    type: object
                                  tag_selectors:
                                    items:
                                      properties:
                                        decoration:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                        extras:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                        kind:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                        pattern:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                      type: object
                                    maxItems: 16
                                    type: array
                                  template:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                type: object
                              maxItems: 15
                              type: array
                            metadata:
                              additionalProperties:
                                maxLength: 1024
                                type: string
                              type: object
                            retention_rules:
                              items:
                                properties:
                                  action:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  disabled:
                                    type: boolean
                                  exclude_labels:
                                    items:
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                    maxItems: 8
                                    type: array
                                  expiry:
                                    type: boolean
                                  id:
                                    type: integer
                                  labels:
                                    items:
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                    maxItems: 8
                                    type: array
                                  params:
                                    additionalProperties: true
                                    type:
                                      - object
                                      - "null"
                                  priority:
                                    type: integer
                                  scope_selectors:
                                    additionalProperties:
                                      items:
                                        properties:
                                          decoration:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                          extras:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                          kind:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                          pattern:
                                            maxLength: 255
                                            type:
                                              - string
                                              - "null"
                                        type: object
                                      maxItems: 16
                                      type:
                                        - array
                                        - "null"
                                    type:
                                      - object
                                      - "null"
                                  tag_selectors:
                                    items:
                                      properties:
                                        decoration:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                        extras:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                        kind:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                        pattern:
                                          maxLength: 255
                                          type:
                                            - string
                                            - "null"
                                      type: object
                                    maxItems: 16
                                    type:
                                      - array
                                      - "null"
                                  template:
                                    maxLength: 255
                                    type:
                                      - string
                                      - "null"
                                  versions:
                                    enum:
                                      - loose
                                      - strict
                                    type: string
                                type: object
                              maxItems: 15
                              type: array
                            retention_schedule:
                              maxLength: 255
                              type: string
                          type: object
                        mirror:
                          type: boolean
                        mirror_host:
                          type: string
                        name:
                          type: string
                        owner_id:
                          type: integer
                        owner_name:
                          type: string
                        project_id:
                          type: integer
                        registry_id:
                          type: integer
                        repo_count:
                          type: integer
                        shared_name:
                          type: boolean
                        update_time:
                          format: date-time
                          type: string
                        virtual_members:
                          items:
                            type: string
                          type: array
                      required:
                        - project_id
                        - name
                        - owner_name
                        - creation_time
                        - update_time
                        - metadata
                      type: object
                    type: array
                  repository:
                    items:
                      properties:
                        artifact_count:
                          type: integer
                        project_id:
                          type: integer
                        project_internal:
                          type: boolean
                        project_name:
                          type: string
                        project_public:
                          type: boolean
                        repository_name:
                          type: string
                      required:
                        - repository_name
                        - project_name
                        - project_id
                        - project_public
                        - artifact_count
                      type: object
                    type: array
                required:
                  - project
                  - repository
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /api/v2.0/search/artifacts:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: sampanSearchArtifacts
      parameters:
        - in: query
          name: q
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: by
          required: false
          schema:
            enum:
              - tag
              - digest
              - label
            type: string
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: repository
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: limit
          required: false
          schema:
            maximum: 1000
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        digest:
                          type: string
                        match:
                          enum:
                            - tag
                            - digest
                            - label
                            - blob
                          type: string
                        push_time:
                          format: date-time
                          type: string
                        repository_name:
                          type: string
                        size:
                          type: integer
                        tags:
                          items:
                            type: string
                          type: array
                        value:
                          type: string
                      required:
                        - repository_name
                        - digest
                        - tags
                        - match
                        - value
                        - size
                        - push_time
                      type: object
                    type: array
                  complete:
                    type: boolean
                required:
                  - artifacts
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /api/v2.0/security/affected:
    get:
      description: Requires a login.
      operationId: sampanListAffectedImages
      parameters:
        - in: query
          name: cve_id
          required: true
          schema:
            maxLength: 255
            minLength: 1
            type: string
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: running
          required: false
          schema:
            type: boolean
        - in: query
          name: page_size
          required: false
          schema:
            default: 100
            maximum: 100
            minimum: 1
            type: integer
        - in: query
          name: after
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    cve_id:
                      type: string
                    cvss_v3_score:
                      type: number
                    desc:
                      type: string
                    digest:
                      type: string
                    fixed_version:
                      type: string
                    links:
                      items:
                        type: string
                      type: array
                    package:
                      type: string
                    project_id:
                      type: integer
                    repository_name:
                      type: string
                    running:
                      properties:
                        containers:
                          type: integer
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                      required:
                        - nodes
                        - containers
                      type: object
                    scanned_in:
                      type: string
                    severity:
                      type: string
                    status:
                      type: string
                    tags:
                      items:
                        type: string
                      type: array
                    version:
                      type: string
                  required:
                    - project_id
                    - repository_name
                    - digest
                    - cve_id
                    - severity
                    - status
                    - cvss_v3_score
                    - package
                    - version
                    - fixed_version
                    - desc
                    - links
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/security/packages:
    get:
      description: Requires a login.
      operationId: sampanSearchPackages
      parameters:
        - in: query
          name: name
          required: true
          schema:
            maxLength: 1000
            minLength: 1
            type: string
        - in: query
          name: version
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: running
          required: false
          schema:
            type: boolean
        - in: query
          name: page_size
          required: false
          schema:
            default: 100
            maximum: 100
            minimum: 1
            type: integer
        - in: query
          name: after
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  images:
                    properties:
                      external:
                        type: integer
                      incomplete:
                        type: integer
                      not_scanned:
                        type: integer
                      searched:
                        type: integer
                    required:
                      - searched
                      - incomplete
                      - not_scanned
                      - external
                    type: object
                  items:
                    items:
                      properties:
                        digest:
                          type: string
                        package:
                          type: string
                        path:
                          type: string
                        project_id:
                          type: integer
                        repository_name:
                          type: string
                        running:
                          properties:
                            containers:
                              type: integer
                            node_names:
                              items:
                                type: string
                              type: array
                            nodes:
                              type: integer
                          required:
                            - nodes
                            - containers
                          type: object
                        tags:
                          items:
                            type: string
                          type: array
                        type:
                          type: string
                        uncertain:
                          type: boolean
                        version:
                          type: string
                      required:
                        - project_id
                        - repository_name
                        - digest
                        - tags
                        - package
                        - version
                        - type
                        - path
                        - uncertain
                      type: object
                    type: array
                required:
                  - items
                  - images
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/security/summary:
    get:
      description: Requires system permission `security-hub:read`.
      operationId: getSecuritySummary
      parameters:
        - in: query
          name: with_dangerous_cve
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_dangerous_artifact
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: running
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  critical_cnt:
                    type: integer
                  dangerous_artifacts:
                    items:
                      properties:
                        critical_cnt:
                          type: integer
                        digest:
                          type: string
                        high_cnt:
                          type: integer
                        medium_cnt:
                          type: integer
                        project_id:
                          type: integer
                        repository_name:
                          type: string
                        running:
                          properties:
                            containers:
                              type: integer
                            node_names:
                              items:
                                type: string
                              type: array
                            nodes:
                              type: integer
                          required:
                            - nodes
                            - containers
                          type: object
                      required:
                        - project_id
                        - repository_name
                        - digest
                        - critical_cnt
                        - high_cnt
                        - medium_cnt
                      type: object
                    type: array
                  dangerous_cves:
                    items:
                      properties:
                        cve_id:
                          type: string
                        cvss_score_v3:
                          type: number
                        desc:
                          type: string
                        package:
                          type: string
                        severity:
                          type: string
                        version:
                          type: string
                      required:
                        - cve_id
                        - severity
                        - cvss_score_v3
                        - desc
                        - package
                        - version
                      type: object
                    type: array
                  fixable_cnt:
                    type: integer
                  high_cnt:
                    type: integer
                  low_cnt:
                    type: integer
                  medium_cnt:
                    type: integer
                  none_cnt:
                    type: integer
                  not_covered_cnt:
                    type: integer
                  scanned_cnt:
                    type: integer
                  total_artifact:
                    type: integer
                  total_vuls:
                    type: integer
                  unknown_cnt:
                    type: integer
                  unknown_image_cnt:
                    type: integer
                required:
                  - critical_cnt
                  - high_cnt
                  - medium_cnt
                  - low_cnt
                  - none_cnt
                  - unknown_cnt
                  - total_vuls
                  - fixable_cnt
                  - scanned_cnt
                  - total_artifact
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/security/unscanned:
    get:
      description: Requires a login.
      operationId: sampanCountUnscannedImages
      parameters:
        - in: query
          name: project
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  count:
                    type: integer
                required:
                  - count
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/security/vul:
    get:
      description: Requires system permission `security-hub:list`.
      operationId: ListVulnerabilities
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: tune_count
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: with_tag
          required: false
          schema:
            default: false
            type: boolean
        - in: query
          name: running
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    cve_id:
                      type: string
                    cvss_v3_score:
                      type: number
                    desc:
                      type: string
                    digest:
                      type: string
                    fixed_version:
                      type: string
                    links:
                      items:
                        type: string
                      type: array
                    package:
                      type: string
                    project_id:
                      type: integer
                    repository_name:
                      type: string
                    running:
                      properties:
                        containers:
                          type: integer
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                      required:
                        - nodes
                        - containers
                      type: object
                    scanned_in:
                      type: string
                    severity:
                      type: string
                    status:
                      type: string
                    tags:
                      items:
                        type: string
                      type: array
                    version:
                      type: string
                  required:
                    - project_id
                    - repository_name
                    - digest
                    - cve_id
                    - severity
                    - status
                    - cvss_v3_score
                    - package
                    - version
                    - fixed_version
                    - desc
                    - links
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/statistics:
    get:
      description: Requires a login.
      operationId: getStatistic
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  private_project_count:
                    type: integer
                  private_repo_count:
                    type: integer
                  public_project_count:
                    type: integer
                  public_repo_count:
                    type: integer
                  sampan_storage_time:
                    format: date-time
                    type: string
                  total_project_count:
                    type: integer
                  total_repo_count:
                    type: integer
                  total_storage_consumption:
                    type: integer
                required:
                  - private_project_count
                  - private_repo_count
                  - public_project_count
                  - public_repo_count
                  - total_project_count
                  - total_repo_count
                  - total_storage_consumption
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/CVEAllowlist:
    get:
      description: Requires a login.
      operationId: getSystemCVEAllowlist
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  expires_at:
                    type:
                      - integer
                      - "null"
                  expiring_items:
                    items:
                      properties:
                        cve_id:
                          maxLength: 64
                          type: string
                        expires_at:
                          maximum: 253402300799
                          minimum: 0
                          type: integer
                      required:
                        - cve_id
                        - expires_at
                      type: object
                    maxItems: 1000
                    type: array
                  id:
                    type: integer
                  items:
                    items:
                      properties:
                        cve_id:
                          maxLength: 64
                          type: string
                      required:
                        - cve_id
                      type: object
                    maxItems: 1000
                    type:
                      - array
                      - "null"
                  project_id:
                    type: integer
                  reasons:
                    items:
                      properties:
                        cve_id:
                          maxLength: 64
                          type: string
                        reason:
                          maxLength: 255
                          type: string
                      required:
                        - cve_id
                        - reason
                      type: object
                    maxItems: 1000
                    type: array
                  update_time:
                    format: date-time
                    type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    patch:
      description: Requires system permission `configuration:update`.
      operationId: sampanChangeSystemCVEAllowlist
      parameters:
        - description: The ETag of getSystemCVEAllowlist. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                add:
                  items:
                    properties:
                      cve_id:
                        maxLength: 64
                        type: string
                      expires_at:
                        maximum: 253402300799
                        minimum: 0
                        type:
                          - integer
                          - "null"
                      reason:
                        maxLength: 255
                        type: string
                    required:
                      - cve_id
                    type: object
                  maxItems: 1000
                  type: array
                expires_at:
                  maximum: 253402300799
                  minimum: 0
                  type:
                    - integer
                    - "null"
                remove:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 2000
                  type: array
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: putSystemCVEAllowlist
      parameters:
        - description: The ETag of getSystemCVEAllowlist. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                creation_time:
                  format: date-time
                  type: string
                expires_at:
                  type:
                    - integer
                    - "null"
                expiring_items:
                  items:
                    properties:
                      cve_id:
                        maxLength: 64
                        type: string
                      expires_at:
                        maximum: 253402300799
                        minimum: 0
                        type: integer
                    required:
                      - cve_id
                      - expires_at
                    type: object
                  maxItems: 1000
                  type: array
                id:
                  type: integer
                items:
                  items:
                    properties:
                      cve_id:
                        maxLength: 64
                        type: string
                    required:
                      - cve_id
                    type: object
                  maxItems: 1000
                  type:
                    - array
                    - "null"
                project_id:
                  type: integer
                reasons:
                  items:
                    properties:
                      cve_id:
                        maxLength: 64
                        type: string
                      reason:
                        maxLength: 255
                        type: string
                    required:
                      - cve_id
                      - reason
                    type: object
                  maxItems: 1000
                  type: array
                update_time:
                  format: date-time
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/advisories:
    get:
      description: Requires system permission `scan-all:read`.
      operationId: sampanAdvisoryStatus
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  ecosystems:
                    items:
                      properties:
                        advisories:
                          type: integer
                        data_time:
                          format: date-time
                          type: string
                        loaded:
                          type: boolean
                        message:
                          type: string
                        name:
                          type: string
                        newest_record_time:
                          format: date-time
                          type: string
                        progress:
                          properties:
                            done:
                              type: integer
                            phase:
                              enum:
                                - downloading
                                - reading
                                - storing
                              type: string
                            total:
                              type:
                                - integer
                                - "null"
                            unit:
                              enum:
                                - bytes
                                - records
                              type: string
                          required:
                            - phase
                            - unit
                            - done
                            - total
                          type: object
                        releases:
                          items:
                            type: string
                          type: array
                        skipped:
                          type: integer
                        skipped_examples:
                          items:
                            type: string
                          type: array
                        stale:
                          type: boolean
                        state:
                          enum:
                            - queued
                            - updating
                            - ok
                            - failed
                            - missing
                            - "off"
                          type: string
                        update_time:
                          format: date-time
                          type: string
                      required:
                        - name
                        - state
                        - loaded
                        - advisories
                        - skipped
                        - releases
                      type: object
                    type: array
                  feed:
                    type: string
                  revision:
                    type: integer
                  update_interval_seconds:
                    type: number
                required:
                  - feed
                  - update_interval_seconds
                  - revision
                  - ecosystems
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/advisories/update:
    post:
      description: Requires system permission `scan-all:create`.
      operationId: sampanUpdateAdvisories
      requestBody:
        content:
          application/json:
            schema:
              properties:
                ecosystems:
                  items:
                    maxLength: 64
                    type: string
                  maxItems: 64
                  type: array
                full:
                  type: boolean
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  ecosystems:
                    items:
                      type: string
                    type: array
                required:
                  - ecosystems
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetBackupStatus
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  manual:
                    properties:
                      last_failure:
                        properties:
                          destination:
                            type: string
                          error:
                            type: string
                          master_key:
                            type: string
                          time:
                            format: date-time
                            type: string
                          warning:
                            type: string
                        required:
                          - time
                          - destination
                        type: object
                      last_success:
                        properties:
                          destination:
                            type: string
                          error:
                            type: string
                          master_key:
                            type: string
                          time:
                            format: date-time
                            type: string
                          warning:
                            type: string
                        required:
                          - time
                          - destination
                        type: object
                    type: object
                  running_since:
                    items:
                      format: date-time
                      type: string
                    type: array
                  schedule:
                    properties:
                      cron:
                        type: string
                      destination:
                        type: string
                      encrypted:
                        type: boolean
                      failures:
                        type: integer
                      keep:
                        type: integer
                      last_failure:
                        properties:
                          destination:
                            type: string
                          error:
                            type: string
                          master_key:
                            type: string
                          time:
                            format: date-time
                            type: string
                          warning:
                            type: string
                        required:
                          - time
                          - destination
                        type: object
                      last_success:
                        properties:
                          destination:
                            type: string
                          error:
                            type: string
                          master_key:
                            type: string
                          time:
                            format: date-time
                            type: string
                          warning:
                            type: string
                        required:
                          - time
                          - destination
                        type: object
                      next_time:
                        format: date-time
                        type: string
                      requested:
                        type: boolean
                      running:
                        type: boolean
                    required:
                      - destination
                      - cron
                      - encrypted
                      - running
                      - failures
                    type: object
                required:
                  - running_since
                  - manual
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanStartBackup
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  blob_location:
                    type: string
                  expires_in_seconds:
                    type: integer
                  id:
                    type: string
                  pruning_waits:
                    type: string
                  renew_in_seconds:
                    type: integer
                required:
                  - id
                  - expires_in_seconds
                  - renew_in_seconds
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups/results:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanReportBackup
      requestBody:
        content:
          application/json:
            schema:
              properties:
                destination:
                  maxLength: 1000
                  type: string
                error:
                  maxLength: 1000
                  type: string
                master_key:
                  maxLength: 1000
                  type: string
                warning:
                  maxLength: 1000
                  type: string
              required:
                - destination
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups/runs:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanRunScheduledBackup
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  destination:
                    type: string
                required:
                  - destination
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups/{backup}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanEndBackup
      parameters:
        - in: path
          name: backup
          required: true
          schema:
            maxLength: 64
            pattern: ^[0-9A-Za-z-]+$
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanRenewBackup
      parameters:
        - in: path
          name: backup
          required: true
          schema:
            maxLength: 64
            pattern: ^[0-9A-Za-z-]+$
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  blob_location:
                    type: string
                  expires_in_seconds:
                    type: integer
                  id:
                    type: string
                  pruning_waits:
                    type: string
                  renew_in_seconds:
                    type: integer
                required:
                  - id
                  - expires_in_seconds
                  - renew_in_seconds
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups/{backup}/blobs:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanReadBackupBlobs
      parameters:
        - in: path
          name: backup
          required: true
          schema:
            maxLength: 64
            pattern: ^[0-9A-Za-z-]+$
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                blobs:
                  items:
                    properties:
                      bytes:
                        maximum: 65536
                        minimum: 0
                        type: integer
                      location:
                        maxLength: 128
                        type: string
                    required:
                      - location
                      - bytes
                    type: object
                  maxItems: 128
                  type: array
              required:
                - blobs
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups/{backup}/blobs/{digest}:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanGetBackupBlob
      parameters:
        - in: path
          name: backup
          required: true
          schema:
            maxLength: 64
            pattern: ^[0-9A-Za-z-]+$
            type: string
        - in: path
          name: digest
          required: true
          schema:
            maxLength: 135
            type: string
        - in: query
          name: location
          required: true
          schema:
            maxLength: 128
            type: string
        - in: query
          name: bytes
          required: true
          schema:
            minimum: 0
            type: integer
        - in: query
          name: verify
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/backups/{backup}/items:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanGetBackupItems
      parameters:
        - in: path
          name: backup
          required: true
          schema:
            maxLength: 64
            pattern: ^[0-9A-Za-z-]+$
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/blocks:
    get:
      description: Requires system permission `block:list`.
      operationId: sampanListBlocks
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    actor:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    digest:
                      type: string
                    image:
                      type: string
                    manifests:
                      items:
                        type: string
                      type: array
                    reason:
                      type: string
                    repositories:
                      items:
                        type: string
                      type: array
                    source:
                      type: string
                    warnings:
                      items:
                        type: string
                      type: array
                  required:
                    - digest
                    - image
                    - reason
                    - actor
                    - creation_time
                    - manifests
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `block:create`.
      operationId: sampanBlockImage
      requestBody:
        content:
          application/json:
            schema:
              properties:
                image:
                  maxLength: 512
                  type: string
                reason:
                  maxLength: 500
                  minLength: 1
                  type: string
              required:
                - image
                - reason
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  actor:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  digest:
                    type: string
                  image:
                    type: string
                  manifests:
                    items:
                      type: string
                    type: array
                  reason:
                    type: string
                  repositories:
                    items:
                      type: string
                    type: array
                  source:
                    type: string
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - digest
                  - image
                  - reason
                  - actor
                  - creation_time
                  - manifests
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/blocks/{digest}:
    delete:
      description: Requires system permission `block:delete`.
      operationId: sampanUnblockImage
      parameters:
        - in: path
          name: digest
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: source
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    actor:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    digest:
                      type: string
                    image:
                      type: string
                    manifests:
                      items:
                        type: string
                      type: array
                    reason:
                      type: string
                    repositories:
                      items:
                        type: string
                      type: array
                    source:
                      type: string
                    warnings:
                      items:
                        type: string
                      type: array
                  required:
                    - digest
                    - image
                    - reason
                    - actor
                    - creation_time
                    - manifests
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/clock/confirm:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanConfirmClock
      requestBody:
        content:
          application/json:
            schema:
              properties:
                time:
                  maxLength: 64
                  type: string
              required:
                - time
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/connection:
    get:
      description: Requires no login.
      operationId: sampanGetConnection
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  failing:
                    items:
                      type: string
                    type: array
                  has_authorization:
                    type: boolean
                  has_external_url:
                    type: boolean
                  origin:
                    type: string
                required:
                  - origin
                  - has_external_url
                  - has_authorization
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /api/v2.0/system/gc:
    get:
      description: Requires system permission `garbage-collection:list`.
      operationId: getGCHistory
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    deleted:
                      type: boolean
                    id:
                      type: integer
                    job_kind:
                      type: string
                    job_name:
                      type: string
                    job_parameters:
                      type: string
                    job_status:
                      type: string
                    schedule:
                      properties:
                        cron:
                          maxLength: 255
                          type: string
                        next_scheduled_time:
                          format: date-time
                          type: string
                        type:
                          enum:
                            - Hourly
                            - Daily
                            - Weekly
                            - Custom
                            - Manual
                            - None
                            - Schedule
                          type: string
                      required:
                        - type
                      type: object
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - job_name
                    - job_kind
                    - job_parameters
                    - job_status
                    - schedule
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/gc/schedule:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: getGCSchedule
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  deleted:
                    type: boolean
                  id:
                    type: integer
                  job_kind:
                    type: string
                  job_name:
                    type: string
                  job_parameters:
                    type: string
                  job_status:
                    type: string
                  schedule:
                    properties:
                      cron:
                        maxLength: 255
                        type: string
                      next_scheduled_time:
                        format: date-time
                        type: string
                      type:
                        enum:
                          - Hourly
                          - Daily
                          - Weekly
                          - Custom
                          - Manual
                          - None
                          - Schedule
                        type: string
                    required:
                      - type
                    type: object
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - job_name
                  - job_kind
                  - job_parameters
                  - job_status
                  - schedule
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `garbage-collection:create`.
      operationId: createGCSchedule
      requestBody:
        content:
          application/json:
            schema:
              properties:
                parameters:
                  additionalProperties: true
                  type:
                    - object
                    - "null"
                schedule:
                  properties:
                    cron:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    type:
                      enum:
                        - Hourly
                        - Daily
                        - Weekly
                        - Custom
                        - Manual
                        - None
                        - Schedule
                      type: string
                  type: object
              required:
                - schedule
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `garbage-collection:update`.
      operationId: updateGCSchedule
      parameters:
        - description: The ETag of getGCSchedule. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                parameters:
                  additionalProperties: true
                  type:
                    - object
                    - "null"
                schedule:
                  properties:
                    cron:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    type:
                      enum:
                        - Hourly
                        - Daily
                        - Weekly
                        - Custom
                        - Manual
                        - None
                        - Schedule
                      type: string
                  type: object
              required:
                - schedule
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/gc/status:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: sampanGcStatus
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  condemned:
                    properties:
                      blobs:
                        type: integer
                      bytes:
                        type: integer
                      complete:
                        type: boolean
                      links:
                        type: integer
                      manifests:
                        type: integer
                      oldest:
                        format: date-time
                        type: string
                    required:
                      - links
                      - blobs
                      - manifests
                      - bytes
                      - complete
                    type: object
                  grace_seconds:
                    type: number
                  to_look_at:
                    properties:
                      blobs:
                        type: integer
                      bytes:
                        type: integer
                      complete:
                        type: boolean
                      links:
                        type: integer
                      manifests:
                        type: integer
                      oldest:
                        format: date-time
                        type: string
                    required:
                      - links
                      - blobs
                      - manifests
                      - bytes
                      - complete
                    type: object
                  young:
                    properties:
                      blobs:
                        type: integer
                      bytes:
                        type: integer
                      complete:
                        type: boolean
                      links:
                        type: integer
                      manifests:
                        type: integer
                      oldest:
                        format: date-time
                        type: string
                    required:
                      - links
                      - blobs
                      - manifests
                      - bytes
                      - complete
                    type: object
                required:
                  - grace_seconds
                  - to_look_at
                  - young
                  - condemned
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/gc/{id}:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: getGC
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  deleted:
                    type: boolean
                  id:
                    type: integer
                  job_kind:
                    type: string
                  job_name:
                    type: string
                  job_parameters:
                    type: string
                  job_status:
                    type: string
                  schedule:
                    properties:
                      cron:
                        maxLength: 255
                        type: string
                      next_scheduled_time:
                        format: date-time
                        type: string
                      type:
                        enum:
                          - Hourly
                          - Daily
                          - Weekly
                          - Custom
                          - Manual
                          - None
                          - Schedule
                        type: string
                    required:
                      - type
                    type: object
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - job_name
                  - job_kind
                  - job_parameters
                  - job_status
                  - schedule
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `garbage-collection:stop`.
      operationId: stopGC
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/gc/{id}/log:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: getGCLog
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/health:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetHealthReport
      parameters:
        - in: query
          name: refresh
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  checks:
                    items:
                      type: string
                    type: array
                  findings:
                    items:
                      properties:
                        check:
                          type: string
                        checked:
                          format: date-time
                          type: string
                        message:
                          type: string
                        mute:
                          properties:
                            check:
                              type: string
                            object:
                              type: string
                            reason:
                              type: string
                            until:
                              format: date-time
                              type: string
                            username:
                              type: string
                          required:
                            - check
                            - until
                            - reason
                            - username
                          type: object
                        object:
                          type: string
                        page:
                          type: string
                        registry:
                          type: string
                        remedy:
                          type: string
                        severity:
                          enum:
                            - warning
                            - error
                          type: string
                        since:
                          format: date-time
                          type: string
                      required:
                        - check
                        - severity
                        - object
                        - message
                        - remedy
                        - since
                      type: object
                    type: array
                  mutes:
                    items:
                      properties:
                        check:
                          type: string
                        object:
                          type: string
                        reason:
                          type: string
                        until:
                          format: date-time
                          type: string
                        username:
                          type: string
                      required:
                        - check
                        - until
                        - reason
                        - username
                      type: object
                    type: array
                  status:
                    enum:
                      - ok
                      - warning
                      - error
                    type: string
                  titles:
                    additionalProperties:
                      type: string
                    type: object
                required:
                  - status
                  - findings
                  - mutes
                  - checks
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/health/bundle:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetSupportBundle
      responses:
        2XX:
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/health/mutes:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanUnmuteFinding
      parameters:
        - in: query
          name: check
          required: true
          schema:
            maxLength: 64
            minLength: 1
            type: string
        - in: query
          name: object
          required: false
          schema:
            maxLength: 400
            minLength: 1
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanMuteFinding
      requestBody:
        content:
          application/json:
            schema:
              properties:
                check:
                  maxLength: 64
                  minLength: 1
                  type: string
                object:
                  maxLength: 400
                  minLength: 1
                  type: string
                reason:
                  maxLength: 500
                  type: string
                seconds:
                  maximum: 31622400
                  minimum: 1
                  type: integer
              required:
                - check
                - seconds
                - reason
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/history/{part}:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetHistory
      parameters:
        - in: path
          name: part
          required: true
          schema:
            enum:
              - registry
              - swarm
              - store
            type: string
        - in: query
          name: span
          required: false
          schema:
            default: hour
            enum:
              - hour
              - day
              - month
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  missing:
                    items:
                      properties:
                        error:
                          type: string
                        url:
                          type: string
                      required:
                        - url
                        - error
                      type: object
                    type: array
                  series:
                    items:
                      properties:
                        name:
                          type: string
                        unit:
                          enum:
                            - per-second
                            - bytes-per-second
                            - bytes
                            - seconds
                            - count
                          type: string
                        values:
                          items:
                            type:
                              - number
                              - "null"
                          type: array
                      required:
                        - name
                        - unit
                        - values
                      type: object
                    type: array
                  span:
                    enum:
                      - hour
                      - day
                      - month
                    type: string
                  start_time:
                    format: date-time
                    type: string
                  step_seconds:
                    type: integer
                required:
                  - span
                  - start_time
                  - step_seconds
                  - series
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/import-ledger:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetImportLedger
      parameters:
        - in: query
          name: after
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  entries:
                    items:
                      properties:
                        key:
                          maxLength: 512
                          minLength: 1
                          pattern: ^[ -~]*$
                          type: string
                        value:
                          maxLength: 16384
                          type:
                            - string
                            - "null"
                      required:
                        - key
                        - value
                      type: object
                    maxItems: 50
                    type: array
                required:
                  - entries
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanUpdateImportLedger
      requestBody:
        content:
          application/json:
            schema:
              properties:
                entries:
                  items:
                    properties:
                      key:
                        maxLength: 512
                        minLength: 1
                        pattern: ^[ -~]*$
                        type: string
                      value:
                        maxLength: 16384
                        type:
                          - string
                          - "null"
                    required:
                      - key
                      - value
                    type: object
                  maxItems: 50
                  type: array
              required:
                - entries
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/import-ledger/backlog:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetImportBacklog
      parameters:
        - in: query
          name: before
          required: false
          schema:
            pattern: ^[1-9]\d{0,18}$
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  before:
                    pattern: ^[1-9]\d{0,18}$
                    type: string
                  pending:
                    type: boolean
                required:
                  - before
                  - pending
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/imported-content:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListImportedContent
      parameters:
        - in: query
          name: repository
          required: true
          schema:
            maxLength: 255
            type: string
        - in: query
          name: type
          required: true
          schema:
            enum:
              - digest
              - tag
            type: string
        - in: query
          name: after
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  next:
                    type: string
                  references:
                    items:
                      type: string
                    type: array
                required:
                  - references
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanUpdateImportedContent
      requestBody:
        content:
          application/json:
            schema:
              properties:
                artifacts:
                  items:
                    properties:
                      digest:
                        maxLength: 255
                        type: string
                      label_ids:
                        items:
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                        maxItems: 100
                        type: array
                      pulled_ms:
                        maximum: 100000000000000
                        minimum: 0
                        type: integer
                      pushed_ms:
                        maximum: 100000000000000
                        minimum: 0
                        type: integer
                      tags:
                        items:
                          properties:
                            name:
                              maxLength: 255
                              type: string
                            pulled_ms:
                              maximum: 100000000000000
                              minimum: 0
                              type: integer
                            pushed_ms:
                              maximum: 100000000000000
                              minimum: 0
                              type: integer
                          required:
                            - name
                            - pushed_ms
                            - pulled_ms
                          type: object
                        maxItems: 1000
                        type: array
                    required:
                      - digest
                      - pushed_ms
                      - pulled_ms
                      - label_ids
                      - tags
                    type: object
                  maxItems: 200
                  type: array
                details:
                  properties:
                    created_ms:
                      maximum: 100000000000000
                      minimum: 0
                      type: integer
                    description:
                      maxLength: 65536
                      type: string
                    pull_count:
                      maximum: 1000000000000000
                      minimum: 0
                      type: integer
                  required:
                    - description
                    - pull_count
                    - created_ms
                  type: object
                dry_run:
                  type: boolean
                repository:
                  maxLength: 255
                  type: string
              required:
                - repository
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  artifacts:
                    items:
                      properties:
                        state:
                          enum:
                            - absent
                            - outdated
                            - conflict
                            - current
                          type: string
                        tags:
                          items:
                            properties:
                              state:
                                enum:
                                  - absent
                                  - local
                                  - conflict
                                  - current
                                type: string
                              version:
                                type: integer
                            required:
                              - state
                            type: object
                          type: array
                      required:
                        - state
                        - tags
                      type: object
                    type: array
                  details:
                    enum:
                      - absent
                      - outdated
                      - conflict
                      - current
                    type: string
                required:
                  - artifacts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/imported-content/deletions:
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanDeleteImportedContent
      requestBody:
        content:
          application/json:
            schema:
              properties:
                detach:
                  type: boolean
                dry_run:
                  type: boolean
                reference:
                  maxLength: 255
                  type: string
                repository:
                  maxLength: 255
                  type: string
              required:
                - repository
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  dependants:
                    type: integer
                  state:
                    enum:
                      - deleted
                      - absent
                      - local
                      - listed
                      - attached
                      - immutable
                      - no-bin
                      - running
                    type: string
                  subject:
                    type: string
                required:
                  - state
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/keys:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListKeys
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    end_time:
                      format: date-time
                      type: string
                    id:
                      type: string
                    kind:
                      enum:
                        - sealing
                        - token
                        - swarm-ca
                        - master
                      type: string
                    state:
                      enum:
                        - pending
                        - active
                        - retiring
                        - revoked
                      type: string
                    waiting_for:
                      type: string
                  required:
                    - kind
                    - id
                    - state
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/keys/{kind}/rotate:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanRotateKey
      parameters:
        - in: path
          name: kind
          required: true
          schema:
            enum:
              - sealing
              - token
              - swarm-ca
              - master
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                revoke:
                  type: boolean
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetKvStatus
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  cluster:
                    properties:
                      id:
                        type: string
                      members:
                        items:
                          properties:
                            leader:
                              type: boolean
                            name:
                              type: string
                            reachable:
                              type: boolean
                            urls:
                              items:
                                type: string
                              type: array
                          required:
                            - name
                            - urls
                            - leader
                            - reachable
                          type: object
                        type: array
                      regions:
                        type: integer
                      regions_complete:
                        type: boolean
                      regions_without_quorum:
                        type: integer
                      stores:
                        type: integer
                      stores_disconnected:
                        type: integer
                      stores_up:
                        type: integer
                    required:
                      - id
                      - members
                      - stores
                      - stores_up
                      - stores_disconnected
                      - regions
                      - regions_without_quorum
                      - regions_complete
                    type: object
                  embedded:
                    properties:
                      directory:
                        type: string
                      disk:
                        properties:
                          available:
                            type: integer
                          capacity:
                            type: integer
                        required:
                          - capacity
                          - available
                        type: object
                      open_transactions:
                        type: integer
                      pending_commits:
                        type: integer
                      writable:
                        type: boolean
                    required:
                      - directory
                      - disk
                      - writable
                      - open_transactions
                      - pending_commits
                    type: object
                  postgres:
                    properties:
                      address:
                        type: string
                      open_connections:
                        type: integer
                      open_transactions:
                        type: integer
                    required:
                      - address
                      - open_connections
                      - open_transactions
                    type: object
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/heat-map:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetKvHeatMap
      parameters:
        - in: query
          name: figure
          required: false
          schema:
            default: written_bytes
            enum:
              - written_bytes
              - read_bytes
              - writes
              - reads
            type: string
        - in: query
          name: span
          required: false
          schema:
            default: hour
            enum:
              - hour
              - day
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  columns:
                    items:
                      items:
                        type: number
                      type: array
                    type: array
                  figure:
                    enum:
                      - written_bytes
                      - read_bytes
                      - writes
                      - reads
                    type: string
                  hottest:
                    items:
                      properties:
                        average:
                          type: number
                        latest:
                          type: number
                        peak:
                          type: number
                        range:
                          type: integer
                      required:
                        - range
                        - peak
                        - average
                        - latest
                      type: object
                    type: array
                  ranges:
                    items:
                      properties:
                        end_key:
                          properties:
                            index_id:
                              type: string
                            keyspace:
                              type: string
                            keyspace_id:
                              type: integer
                            raw:
                              type: boolean
                            row_id:
                              type: string
                            table_id:
                              type: string
                            text:
                              type: string
                          required:
                            - text
                          type: object
                        keyspaces:
                          items:
                            properties:
                              id:
                                type: integer
                              name:
                                type: string
                              raw:
                                type: boolean
                            required:
                              - id
                              - name
                              - raw
                            type: object
                          type: array
                        leader_stores:
                          items:
                            type: integer
                          type: array
                        more_keyspaces:
                          type: boolean
                        more_regions:
                          type: boolean
                        region_ids:
                          items:
                            type: integer
                          type: array
                        start_key:
                          properties:
                            index_id:
                              type: string
                            keyspace:
                              type: string
                            keyspace_id:
                              type: integer
                            raw:
                              type: boolean
                            row_id:
                              type: string
                            table_id:
                              type: string
                            text:
                              type: string
                          required:
                            - text
                          type: object
                      required:
                        - region_ids
                      type: object
                    type: array
                  span:
                    enum:
                      - hour
                      - day
                    type: string
                  start_time:
                    format: date-time
                    type: string
                  step_seconds:
                    type: integer
                required:
                  - figure
                  - span
                  - start_time
                  - step_seconds
                  - ranges
                  - columns
                  - hottest
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/moves:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetKvMoves
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  region_count:
                    type: integer
                  regions:
                    items:
                      properties:
                        bytes:
                          type: integer
                        from_store:
                          type: integer
                        kind:
                          enum:
                            - copy
                            - peers
                            - leader
                            - split
                            - merge
                          type: string
                        region_id:
                          type: integer
                        to_store:
                          type: integer
                      required:
                        - region_id
                        - kind
                        - bytes
                      type: object
                    type: array
                  stores:
                    items:
                      properties:
                        bytes_left:
                          type: integer
                        kind:
                          enum:
                            - removing
                            - evicting
                            - filling
                          type: string
                        left:
                          type: integer
                        seconds_left:
                          type: integer
                        store_id:
                          type: integer
                        stores_needed:
                          type: integer
                      required:
                        - store_id
                        - kind
                        - left
                      type: object
                    type: array
                required:
                  - stores
                  - regions
                  - region_count
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/restore-times:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetKvRestoreTimes
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  backups:
                    items:
                      properties:
                        full_backups:
                          items:
                            format: date-time
                            type: string
                          type: array
                        kind:
                          enum:
                            - sampan
                            - br
                          type: string
                        listed_time:
                          format: date-time
                          type: string
                        log:
                          properties:
                            checkpoint_time:
                              format: date-time
                              type: string
                            error:
                              type: string
                            lag_seconds:
                              type: integer
                            state:
                              enum:
                                - running
                                - paused
                                - failing
                                - stopped
                                - broken
                              type: string
                          required:
                            - state
                            - checkpoint_time
                            - lag_seconds
                          type: object
                        name:
                          type: string
                        ranges:
                          items:
                            properties:
                              from:
                                format: date-time
                                type: string
                              to:
                                format: date-time
                                type: string
                            required:
                              - from
                              - to
                            type: object
                          type: array
                      required:
                        - kind
                        - ranges
                        - full_backups
                      type: object
                    type: array
                required:
                  - backups
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/sites:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListKvSites
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    bytes:
                      type: integer
                    leaders:
                      type: integer
                    name:
                      type: string
                    regions:
                      type: integer
                    stores:
                      items:
                        type: integer
                      type: array
                    stores_up:
                      type: integer
                  required:
                    - name
                    - stores
                    - stores_up
                    - regions
                    - leaders
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/stores:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListKvStores
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    address:
                      type: string
                    bytes:
                      type: integer
                    disk:
                      properties:
                        available:
                          type: integer
                        capacity:
                          type: integer
                      required:
                        - capacity
                        - available
                      type: object
                    evicted:
                      type: boolean
                    id:
                      type: integer
                    labels:
                      items:
                        type: string
                      type: array
                    last_heartbeat:
                      format: date-time
                      type: string
                    leaders:
                      type: integer
                    reachable:
                      type: boolean
                    regions:
                      type: integer
                    site:
                      type: string
                    state:
                      enum:
                        - up
                        - disconnected
                        - offline
                        - tombstone
                      type: string
                    version:
                      type: string
                  required:
                    - id
                    - address
                    - version
                    - labels
                    - state
                    - regions
                    - leaders
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/stores/{store}/eviction:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanUnevictKvStore
      parameters:
        - in: path
          name: store
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanEvictKvStore
      parameters:
        - in: path
          name: store
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/kv/stores/{store}/removal:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanKeepKvStore
      parameters:
        - in: path
          name: store
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanRemoveKvStore
      parameters:
        - in: path
          name: store
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 1
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/oidc/issuers:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListOidcIssuers
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    accounts:
                      type: integer
                    current:
                      type: boolean
                    url:
                      type: string
                  required:
                    - url
                    - accounts
                    - current
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/oidc/move-accounts:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanMoveOidcAccounts
      requestBody:
        content:
          application/json:
            schema:
              properties:
                dry_run:
                  type: boolean
                from:
                  maxLength: 2048
                  type: string
                groups_only:
                  type: boolean
              required:
                - from
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  conflicts:
                    items:
                      properties:
                        new_username:
                          type: string
                        username:
                          type: string
                      required:
                        - username
                        - new_username
                      type: object
                    type: array
                  from:
                    type: string
                  groups:
                    type: integer
                  moved:
                    type: integer
                  skipped:
                    type: integer
                  to:
                    type: string
                required:
                  - from
                  - to
                  - moved
                  - skipped
                  - conflicts
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/oidc/ping:
    post:
      description: Requires system permission `configuration:update`.
      operationId: pingOIDC
      requestBody:
        content:
          application/json:
            schema:
              properties:
                url:
                  maxLength: 2048
                  type: string
                verify_cert:
                  type: boolean
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetP2pStatus
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  supernode:
                    properties:
                      active_downloads:
                        type: integer
                      address:
                        type: string
                      allows_unlisted_sources:
                        type: boolean
                      blobs:
                        type: integer
                      ca:
                        properties:
                          creation_time:
                            format: date-time
                            type: string
                          id:
                            type: string
                          old_id:
                            type: string
                          stage:
                            enum:
                              - announced
                              - active
                              - done
                            type: string
                          waiting_for:
                            items:
                              type: string
                            type: array
                        required:
                          - id
                          - stage
                          - waiting_for
                        type: object
                      ca_expiry_time:
                        format: date-time
                        type: string
                      cache_bytes:
                        type: integer
                      cache_full:
                        type: boolean
                      cache_limit_bytes:
                        type: integer
                      connected_nodes:
                        type: integer
                      disconnected_nodes:
                        type: integer
                      id:
                        type: string
                      origin_bytes:
                        type: integer
                      other_supernodes:
                        items:
                          type: string
                        type: array
                      received_bytes:
                        properties:
                          from_peers:
                            type: integer
                          from_source:
                            type: integer
                          from_supernode:
                            type: integer
                        required:
                          - from_peers
                          - from_supernode
                          - from_source
                        type: object
                      start_time:
                        format: date-time
                        type: string
                      unlisted_sources:
                        items:
                          type: string
                        type: array
                      unreachable_supernodes:
                        items:
                          type: string
                        type: array
                      version:
                        type: string
                    required:
                      - id
                      - address
                      - start_time
                      - other_supernodes
                      - connected_nodes
                      - disconnected_nodes
                      - blobs
                      - active_downloads
                      - cache_bytes
                      - cache_limit_bytes
                      - received_bytes
                    type: object
                  supernodes:
                    items:
                      properties:
                        error:
                          type: string
                        state:
                          enum:
                            - up
                            - down
                            - refused
                          type: string
                        status:
                          properties:
                            active_downloads:
                              type: integer
                            address:
                              type: string
                            allows_unlisted_sources:
                              type: boolean
                            blobs:
                              type: integer
                            ca:
                              properties:
                                creation_time:
                                  format: date-time
                                  type: string
                                id:
                                  type: string
                                old_id:
                                  type: string
                                stage:
                                  enum:
                                    - announced
                                    - active
                                    - done
                                  type: string
                                waiting_for:
                                  items:
                                    type: string
                                  type: array
                              required:
                                - id
                                - stage
                                - waiting_for
                              type: object
                            ca_expiry_time:
                              format: date-time
                              type: string
                            cache_bytes:
                              type: integer
                            cache_full:
                              type: boolean
                            cache_limit_bytes:
                              type: integer
                            connected_nodes:
                              type: integer
                            disconnected_nodes:
                              type: integer
                            id:
                              type: string
                            origin_bytes:
                              type: integer
                            other_supernodes:
                              items:
                                type: string
                              type: array
                            received_bytes:
                              properties:
                                from_peers:
                                  type: integer
                                from_source:
                                  type: integer
                                from_supernode:
                                  type: integer
                              required:
                                - from_peers
                                - from_supernode
                                - from_source
                              type: object
                            start_time:
                              format: date-time
                              type: string
                            unlisted_sources:
                              items:
                                type: string
                              type: array
                            unreachable_supernodes:
                              items:
                                type: string
                              type: array
                            version:
                              type: string
                          required:
                            - id
                            - address
                            - start_time
                            - other_supernodes
                            - connected_nodes
                            - disconnected_nodes
                            - blobs
                            - active_downloads
                            - cache_bytes
                            - cache_limit_bytes
                            - received_bytes
                          type: object
                        url:
                          type: string
                      required:
                        - state
                      type: object
                    type: array
                  totals:
                    properties:
                      active_downloads:
                        type: integer
                      blobs:
                        type: integer
                      connected_nodes:
                        type: integer
                      disconnected_nodes:
                        type: integer
                      origin_bytes:
                        type: integer
                      received_bytes:
                        properties:
                          from_peers:
                            type: integer
                          from_source:
                            type: integer
                          from_supernode:
                            type: integer
                        required:
                          - from_peers
                          - from_supernode
                          - from_source
                        type: object
                    required:
                      - connected_nodes
                      - disconnected_nodes
                      - blobs
                      - active_downloads
                      - received_bytes
                    type: object
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/control:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetSwarmControl
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  supernodes:
                    items:
                      properties:
                        access:
                          enum:
                            - all
                            - preheat
                            - none
                          type: string
                        name:
                          type: string
                        reason:
                          type: string
                      required:
                        - name
                        - access
                      type: object
                    type: array
                required:
                  - supernodes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/downloads:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListP2pDownloads
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    digest:
                      type: string
                    downloading_bytes:
                      type: integer
                    downloading_nodes:
                      type: integer
                    nodes:
                      type: integer
                    received_bytes:
                      properties:
                        from_peers:
                          type: integer
                        from_source:
                          type: integer
                        from_supernode:
                          type: integer
                      required:
                        - from_peers
                        - from_supernode
                        - from_source
                      type: object
                    repository:
                      type: string
                    size:
                      type: integer
                    source_failing:
                      type: boolean
                    start_time:
                      format: date-time
                      type: string
                    url:
                      type: string
                  required:
                    - digest
                    - repository
                    - size
                    - start_time
                    - nodes
                    - downloading_nodes
                    - downloading_bytes
                    - source_failing
                    - received_bytes
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/evictions:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListEvictedNodes
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    id:
                      type: string
                    name:
                      type: string
                  required:
                    - id
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/evictions/{node}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanReadmitNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  supernodes:
                    items:
                      properties:
                        confirmed:
                          type: boolean
                        name:
                          type: string
                        reason:
                          type: string
                      required:
                        - name
                        - confirmed
                      type: object
                    type: array
                required:
                  - supernodes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanEvictNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  supernodes:
                    items:
                      properties:
                        confirmed:
                          type: boolean
                        name:
                          type: string
                        reason:
                          type: string
                      required:
                        - name
                        - confirmed
                      type: object
                    type: array
                required:
                  - supernodes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/jobs/{job}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanCancelSwarmJob
      parameters:
        - in: path
          name: job
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes_done:
                    type: integer
                  bytes_total:
                    type: integer
                  error:
                    type: string
                  id:
                    type: string
                  nodes:
                    properties:
                      failed:
                        type: integer
                      running:
                        type: integer
                      skipped:
                        type: integer
                      succeeded:
                        type: integer
                      total:
                        type: integer
                    required:
                      - total
                      - running
                      - succeeded
                      - failed
                      - skipped
                    type: object
                  problems:
                    items:
                      properties:
                        error:
                          type: string
                        name:
                          type: string
                      required:
                        - name
                        - error
                      type: object
                    type: array
                  state:
                    enum:
                      - pending
                      - running
                      - succeeded
                      - failed
                      - cancelled
                    type: string
                required:
                  - id
                  - state
                  - nodes
                  - bytes_done
                  - bytes_total
                  - problems
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetSwarmJob
      parameters:
        - in: path
          name: job
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes_done:
                    type: integer
                  bytes_total:
                    type: integer
                  error:
                    type: string
                  id:
                    type: string
                  nodes:
                    properties:
                      failed:
                        type: integer
                      running:
                        type: integer
                      skipped:
                        type: integer
                      succeeded:
                        type: integer
                      total:
                        type: integer
                    required:
                      - total
                      - running
                      - succeeded
                      - failed
                      - skipped
                    type: object
                  problems:
                    items:
                      properties:
                        error:
                          type: string
                        name:
                          type: string
                      required:
                        - name
                        - error
                      type: object
                    type: array
                  state:
                    enum:
                      - pending
                      - running
                      - succeeded
                      - failed
                      - cancelled
                    type: string
                required:
                  - id
                  - state
                  - nodes
                  - bytes_done
                  - bytes_total
                  - problems
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/join-tokens:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanCreateJoinToken
      requestBody:
        content:
          application/json:
            schema:
              properties:
                hours:
                  default: 24
                  maximum: 168
                  minimum: 1
                  type: integer
              required:
                - hours
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  address:
                    type: string
                  expiry_time:
                    format: date-time
                    type: string
                  token:
                    type: string
                required:
                  - address
                  - token
                  - expiry_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/nodes:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListP2pNodes
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    address:
                      type: string
                    condition:
                      properties:
                        bypassing:
                          type: boolean
                        cache_full:
                          type: boolean
                        clock_ahead_seconds:
                          type: integer
                        departure:
                          enum:
                            - stopped
                            - lost
                            - evicted
                          type: string
                        version:
                          type: string
                      type: object
                    connected:
                      type: boolean
                    id:
                      type: string
                    last_seen:
                      format: date-time
                      type: string
                    name:
                      type: string
                    received_bytes:
                      properties:
                        from_peers:
                          type: integer
                        from_source:
                          type: integer
                        from_supernode:
                          type: integer
                      required:
                        - from_peers
                        - from_supernode
                        - from_source
                      type: object
                    zone:
                      type: string
                  required:
                    - id
                    - name
                    - zone
                    - address
                    - connected
                    - last_seen
                    - received_bytes
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/pending-blocks:
    get:
      description: Requires system permission `block:list`.
      operationId: sampanListPendingBlocks
      parameters:
        - in: query
          name: digest
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  blocks:
                    items:
                      properties:
                        digest:
                          type: string
                        pending_count:
                          type: integer
                        pending_nodes:
                          items:
                            properties:
                              id:
                                type: string
                              name:
                                type: string
                              needs_upgrade:
                                type: boolean
                            required:
                              - id
                              - name
                              - needs_upgrade
                            type: object
                          type: array
                      required:
                        - digest
                        - pending_count
                        - pending_nodes
                      type: object
                    type: array
                  node_count:
                    type: integer
                  problems:
                    items:
                      type: string
                    type: array
                required:
                  - node_count
                  - problems
                  - blocks
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/p2p/preheats:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanPreheatImage
      requestBody:
        content:
          application/json:
            schema:
              properties:
                digest:
                  maxLength: 255
                  type: string
                repository:
                  maxLength: 255
                  type: string
                tag:
                  maxLength: 128
                  type: string
                zone:
                  maxLength: 256
                  type: string
              required:
                - repository
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes_done:
                    type: integer
                  bytes_total:
                    type: integer
                  error:
                    type: string
                  id:
                    type: string
                  nodes:
                    properties:
                      failed:
                        type: integer
                      running:
                        type: integer
                      skipped:
                        type: integer
                      succeeded:
                        type: integer
                      total:
                        type: integer
                    required:
                      - total
                      - running
                      - succeeded
                      - failed
                      - skipped
                    type: object
                  problems:
                    items:
                      properties:
                        error:
                          type: string
                        name:
                          type: string
                      required:
                        - name
                        - error
                      type: object
                    type: array
                  state:
                    enum:
                      - pending
                      - running
                      - succeeded
                      - failed
                      - cancelled
                    type: string
                required:
                  - id
                  - state
                  - nodes
                  - bytes_done
                  - bytes_total
                  - problems
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/policies/defaults:
    get:
      description: Requires a login.
      operationId: sampanGetPolicyDefaults
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  immutable_rules:
                    items:
                      properties:
                        action:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        disabled:
                          type: boolean
                        id:
                          type: integer
                        priority:
                          type: integer
                        problem:
                          type: string
                        scope_selectors:
                          additionalProperties:
                            items:
                              properties:
                                decoration:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                extras:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                kind:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                pattern:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                              type: object
                            maxItems: 16
                            type: array
                          type: object
                        tag_selectors:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type: array
                        template:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type: object
                    maxItems: 15
                    type: array
                  metadata:
                    additionalProperties:
                      maxLength: 1024
                      type: string
                    type: object
                  retention_rules:
                    items:
                      properties:
                        action:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        disabled:
                          type: boolean
                        exclude_labels:
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 8
                          type: array
                        expiry:
                          type: boolean
                        id:
                          type: integer
                        labels:
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 8
                          type: array
                        params:
                          additionalProperties: true
                          type:
                            - object
                            - "null"
                        priority:
                          type: integer
                        scope_selectors:
                          additionalProperties:
                            items:
                              properties:
                                decoration:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                extras:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                kind:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                pattern:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                              type: object
                            maxItems: 16
                            type:
                              - array
                              - "null"
                          type:
                            - object
                            - "null"
                        tag_selectors:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        template:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        versions:
                          enum:
                            - loose
                            - strict
                          type: string
                      type: object
                    maxItems: 15
                    type: array
                  retention_schedule:
                    maxLength: 255
                    type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanUpdatePolicyDefaults
      parameters:
        - description: The ETag of sampanGetPolicyDefaults. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                immutable_rules:
                  items:
                    properties:
                      action:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      disabled:
                        type: boolean
                      id:
                        type: integer
                      priority:
                        type: integer
                      problem:
                        type: string
                      scope_selectors:
                        additionalProperties:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type: array
                        type: object
                      tag_selectors:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type: array
                      template:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                    type: object
                  maxItems: 15
                  type: array
                metadata:
                  additionalProperties:
                    maxLength: 1024
                    type: string
                  type: object
                retention_rules:
                  items:
                    properties:
                      action:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      disabled:
                        type: boolean
                      exclude_labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      expiry:
                        type: boolean
                      id:
                        type: integer
                      labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      params:
                        additionalProperties: true
                        type:
                          - object
                          - "null"
                      priority:
                        type: integer
                      scope_selectors:
                        additionalProperties:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        type:
                          - object
                          - "null"
                      tag_selectors:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type:
                          - array
                          - "null"
                      template:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      versions:
                        enum:
                          - loose
                          - strict
                        type: string
                    type: object
                  maxItems: 15
                  type: array
                retention_schedule:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/policies/minimums:
    get:
      description: Requires a login.
      operationId: sampanGetPolicyMinimums
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  immutable_rules:
                    items:
                      properties:
                        action:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        disabled:
                          type: boolean
                        id:
                          type: integer
                        priority:
                          type: integer
                        problem:
                          type: string
                        scope_selectors:
                          additionalProperties:
                            items:
                              properties:
                                decoration:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                extras:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                kind:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                pattern:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                              type: object
                            maxItems: 16
                            type: array
                          type: object
                        tag_selectors:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type: array
                        template:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                      type: object
                    maxItems: 15
                    type: array
                  metadata:
                    additionalProperties:
                      maxLength: 1024
                      type: string
                    type: object
                  retention_rules:
                    items:
                      properties:
                        action:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        disabled:
                          type: boolean
                        exclude_labels:
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 8
                          type: array
                        expiry:
                          type: boolean
                        id:
                          type: integer
                        labels:
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 8
                          type: array
                        params:
                          additionalProperties: true
                          type:
                            - object
                            - "null"
                        priority:
                          type: integer
                        scope_selectors:
                          additionalProperties:
                            items:
                              properties:
                                decoration:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                extras:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                kind:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                                pattern:
                                  maxLength: 255
                                  type:
                                    - string
                                    - "null"
                              type: object
                            maxItems: 16
                            type:
                              - array
                              - "null"
                          type:
                            - object
                            - "null"
                        tag_selectors:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        template:
                          maxLength: 255
                          type:
                            - string
                            - "null"
                        versions:
                          enum:
                            - loose
                            - strict
                          type: string
                      type: object
                    maxItems: 15
                    type: array
                  retention_schedule:
                    maxLength: 255
                    type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanUpdatePolicyMinimums
      parameters:
        - description: The ETag of sampanGetPolicyMinimums. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                immutable_rules:
                  items:
                    properties:
                      action:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      disabled:
                        type: boolean
                      id:
                        type: integer
                      priority:
                        type: integer
                      problem:
                        type: string
                      scope_selectors:
                        additionalProperties:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type: array
                        type: object
                      tag_selectors:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type: array
                      template:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                    type: object
                  maxItems: 15
                  type: array
                metadata:
                  additionalProperties:
                    maxLength: 1024
                    type: string
                  type: object
                retention_rules:
                  items:
                    properties:
                      action:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      disabled:
                        type: boolean
                      exclude_labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      expiry:
                        type: boolean
                      id:
                        type: integer
                      labels:
                        items:
                          maxLength: 128
                          minLength: 1
                          type: string
                        maxItems: 8
                        type: array
                      params:
                        additionalProperties: true
                        type:
                          - object
                          - "null"
                      priority:
                        type: integer
                      scope_selectors:
                        additionalProperties:
                          items:
                            properties:
                              decoration:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              extras:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              kind:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                              pattern:
                                maxLength: 255
                                type:
                                  - string
                                  - "null"
                            type: object
                          maxItems: 16
                          type:
                            - array
                            - "null"
                        type:
                          - object
                          - "null"
                      tag_selectors:
                        items:
                          properties:
                            decoration:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            extras:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            kind:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                            pattern:
                              maxLength: 255
                              type:
                                - string
                                - "null"
                          type: object
                        maxItems: 16
                        type:
                          - array
                          - "null"
                      template:
                        maxLength: 255
                        type:
                          - string
                          - "null"
                      versions:
                        enum:
                          - loose
                          - strict
                        type: string
                    type: object
                  maxItems: 15
                  type: array
                retention_schedule:
                  maxLength: 255
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/purgeaudit:
    get:
      description: Requires system permission `purge-audit:list`.
      operationId: getPurgeHistory
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    deleted:
                      type: boolean
                    id:
                      type: integer
                    job_kind:
                      type: string
                    job_name:
                      type: string
                    job_parameters:
                      type: string
                    job_status:
                      type: string
                    schedule:
                      properties:
                        cron:
                          maxLength: 255
                          type: string
                        next_scheduled_time:
                          format: date-time
                          type: string
                        type:
                          enum:
                            - Hourly
                            - Daily
                            - Weekly
                            - Custom
                            - Manual
                            - None
                            - Schedule
                          type: string
                      required:
                        - type
                      type: object
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - job_name
                    - job_kind
                    - job_parameters
                    - job_status
                    - schedule
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/purgeaudit/schedule:
    get:
      description: Requires system permission `purge-audit:read`.
      operationId: getPurgeSchedule
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  deleted:
                    type: boolean
                  id:
                    type: integer
                  job_kind:
                    type: string
                  job_name:
                    type: string
                  job_parameters:
                    type: string
                  job_status:
                    type: string
                  schedule:
                    properties:
                      cron:
                        maxLength: 255
                        type: string
                      next_scheduled_time:
                        format: date-time
                        type: string
                      type:
                        enum:
                          - Hourly
                          - Daily
                          - Weekly
                          - Custom
                          - Manual
                          - None
                          - Schedule
                        type: string
                    required:
                      - type
                    type: object
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - job_name
                  - job_kind
                  - job_parameters
                  - job_status
                  - schedule
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `purge-audit:create`.
      operationId: createPurgeSchedule
      requestBody:
        content:
          application/json:
            schema:
              properties:
                parameters:
                  additionalProperties: true
                  type:
                    - object
                    - "null"
                schedule:
                  properties:
                    cron:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    type:
                      enum:
                        - Hourly
                        - Daily
                        - Weekly
                        - Custom
                        - Manual
                        - None
                        - Schedule
                      type: string
                  type: object
              required:
                - schedule
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `purge-audit:update`.
      operationId: updatePurgeSchedule
      parameters:
        - description: The ETag of getPurgeSchedule. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                parameters:
                  additionalProperties: true
                  type:
                    - object
                    - "null"
                schedule:
                  properties:
                    cron:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    type:
                      enum:
                        - Hourly
                        - Daily
                        - Weekly
                        - Custom
                        - Manual
                        - None
                        - Schedule
                      type: string
                  type: object
              required:
                - schedule
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/purgeaudit/{id}:
    get:
      description: Requires system permission `purge-audit:read`.
      operationId: getPurgeJob
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  deleted:
                    type: boolean
                  id:
                    type: integer
                  job_kind:
                    type: string
                  job_name:
                    type: string
                  job_parameters:
                    type: string
                  job_status:
                    type: string
                  schedule:
                    properties:
                      cron:
                        maxLength: 255
                        type: string
                      next_scheduled_time:
                        format: date-time
                        type: string
                      type:
                        enum:
                          - Hourly
                          - Daily
                          - Weekly
                          - Custom
                          - Manual
                          - None
                          - Schedule
                        type: string
                    required:
                      - type
                    type: object
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - job_name
                  - job_kind
                  - job_parameters
                  - job_status
                  - schedule
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `purge-audit:stop`.
      operationId: stopPurge
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/purgeaudit/{id}/log:
    get:
      description: Requires system permission `purge-audit:read`.
      operationId: getPurgeJobLog
      parameters:
        - in: path
          name: id
          required: true
          schema:
            maximum: 9007199254740991
            minimum: 0
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/scanAll/schedule:
    get:
      description: Requires system permission `scan-all:read`.
      operationId: getScanAllSchedule
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  id:
                    type: integer
                  schedule:
                    properties:
                      cron:
                        type: string
                      next_scheduled_time:
                        format: date-time
                        type: string
                      type:
                        type: string
                    required:
                      - type
                      - cron
                    type: object
                  status:
                    type: string
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - schedule
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `scan-all:create`.
      operationId: createScanAllSchedule
      requestBody:
        content:
          application/json:
            schema:
              properties:
                parameters:
                  additionalProperties: true
                  type:
                    - object
                    - "null"
                schedule:
                  properties:
                    cron:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    type:
                      enum:
                        - Hourly
                        - Daily
                        - Weekly
                        - Custom
                        - Manual
                        - None
                        - Schedule
                      type: string
                  type: object
              required:
                - schedule
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `scan-all:update`.
      operationId: updateScanAllSchedule
      parameters:
        - description: The ETag of getScanAllSchedule. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                parameters:
                  additionalProperties: true
                  type:
                    - object
                    - "null"
                schedule:
                  properties:
                    cron:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    type:
                      enum:
                        - Hourly
                        - Daily
                        - Weekly
                        - Custom
                        - Manual
                        - None
                        - Schedule
                      type: string
                  type: object
              required:
                - schedule
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/scanAll/stop:
    post:
      description: Requires system permission `scan-all:stop`.
      operationId: stopScanAll
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/signers:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListSystemSigners
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: with_trusted_root
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    certificates:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    fingerprint:
                      type: string
                    identity:
                      type: string
                    identity_pattern:
                      type: string
                    issuer:
                      type: string
                    name:
                      type: string
                    public_key:
                      type: string
                    scope:
                      enum:
                        - project
                        - system
                      type: string
                    subject:
                      type: string
                    timestamp_certificates:
                      type: string
                    trusted_root:
                      type: string
                    type:
                      enum:
                        - key
                        - keyless
                        - certificate
                      type: string
                  required:
                    - name
                    - type
                    - scope
                    - creator
                    - creation_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanAddSystemSigner
      requestBody:
        content:
          application/json:
            schema:
              properties:
                certificates:
                  maxLength: 262144
                  type: string
                identity:
                  maxLength: 2048
                  type: string
                identity_pattern:
                  maxLength: 2048
                  type: string
                issuer:
                  maxLength: 2048
                  type: string
                name:
                  maxLength: 64
                  type: string
                public_key:
                  maxLength: 262144
                  type: string
                subject:
                  maxLength: 2048
                  type: string
                timestamp_certificates:
                  maxLength: 262144
                  type: string
                trusted_root:
                  maxLength: 262144
                  type: string
                type:
                  enum:
                    - key
                    - keyless
                    - certificate
                  type: string
              required:
                - name
                - type
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  certificates:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  creator:
                    type: string
                  fingerprint:
                    type: string
                  identity:
                    type: string
                  identity_pattern:
                    type: string
                  issuer:
                    type: string
                  name:
                    type: string
                  public_key:
                    type: string
                  scope:
                    enum:
                      - project
                      - system
                    type: string
                  subject:
                    type: string
                  timestamp_certificates:
                    type: string
                  trusted_root:
                    type: string
                  type:
                    enum:
                      - key
                      - keyless
                      - certificate
                    type: string
                required:
                  - name
                  - type
                  - scope
                  - creator
                  - creation_time
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/signers/{signer}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanRemoveSystemSigner
      parameters:
        - in: path
          name: signer
          required: true
          schema:
            type: string
        - description: The ETag of sampanListSystemSigners. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/store/accept-loss:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanAcceptLoss
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/store/challenge:
    get:
      description: Requires no login.
      operationId: sampanAnswerChallenge
      parameters:
        - in: query
          name: nonce
          required: true
          schema:
            maxLength: 64
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  proofs:
                    items:
                      type: string
                    type: array
                  salt:
                    type: string
                required:
                  - salt
                  - proofs
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /api/v2.0/system/store/check:
    post:
      description: Requires system permission `garbage-collection:create`.
      operationId: sampanCheckStore
      parameters:
        - in: query
          name: after
          required: false
          schema:
            maxLength: 512
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes:
                    type: integer
                  checked:
                    type: integer
                  findings:
                    items:
                      properties:
                        damage:
                          enum:
                            - missing
                            - wrong-size
                            - wrong-digest
                            - unreadable
                          type: string
                        detail:
                          type: string
                        digest:
                          type: string
                        kind:
                          enum:
                            - blob
                            - manifest
                            - record
                          type: string
                        transient:
                          type: boolean
                        unused:
                          type: boolean
                      required:
                        - kind
                        - digest
                        - damage
                        - detail
                      type: object
                    type: array
                  next:
                    type:
                      - string
                      - "null"
                required:
                  - checked
                  - bytes
                  - findings
                  - next
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/store/connect:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanConnectStore
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  ended:
                    enum:
                      - found
                      - disconnected
                      - new-database
                      - none
                    type: string
                  original:
                    type: string
                required:
                  - ended
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/store/repair-record:
    post:
      description: Requires a login.
      operationId: sampanRepairRecord
      requestBody:
        content:
          application/json:
            schema:
              properties:
                key:
                  maxLength: 4096
                  pattern: ^[\w-]+$
                  type: string
              required:
                - key
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  name:
                    type: string
                  outcome:
                    enum:
                      - deleted
                      - replaced
                    type: string
                required:
                  - name
                  - outcome
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/store/resume-pulls:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanResumePulls
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  resumed:
                    type: boolean
                required:
                  - resumed
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/store/scrub:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: sampanGetScrub
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes_per_second:
                    type: integer
                  depth:
                    enum:
                      - full
                      - size
                    type: string
                  interval_seconds:
                    type: integer
                  last:
                    properties:
                      bytes:
                        type: integer
                      checked:
                        type: integer
                      damaged:
                        type: integer
                      depth:
                        enum:
                          - full
                          - size
                        type: string
                      end_time:
                        format: date-time
                        type: string
                      reason:
                        enum:
                          - schedule
                          - request
                          - recovery
                        type: string
                      skipped:
                        type: integer
                      start_time:
                        format: date-time
                        type: string
                    required:
                      - reason
                      - depth
                      - start_time
                      - checked
                      - bytes
                      - damaged
                      - skipped
                    type: object
                  next_time:
                    format: date-time
                    type: string
                  running:
                    properties:
                      bytes:
                        type: integer
                      checked:
                        type: integer
                      damaged:
                        type: integer
                      depth:
                        enum:
                          - full
                          - size
                        type: string
                      end_time:
                        format: date-time
                        type: string
                      reason:
                        enum:
                          - schedule
                          - request
                          - recovery
                        type: string
                      skipped:
                        type: integer
                      start_time:
                        format: date-time
                        type: string
                    required:
                      - reason
                      - depth
                      - start_time
                      - checked
                      - bytes
                      - damaged
                      - skipped
                    type: object
                required:
                  - interval_seconds
                  - bytes_per_second
                  - depth
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `garbage-collection:create`.
      operationId: sampanStartScrub
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  bytes_per_second:
                    type: integer
                  depth:
                    enum:
                      - full
                      - size
                    type: string
                  interval_seconds:
                    type: integer
                  last:
                    properties:
                      bytes:
                        type: integer
                      checked:
                        type: integer
                      damaged:
                        type: integer
                      depth:
                        enum:
                          - full
                          - size
                        type: string
                      end_time:
                        format: date-time
                        type: string
                      reason:
                        enum:
                          - schedule
                          - request
                          - recovery
                        type: string
                      skipped:
                        type: integer
                      start_time:
                        format: date-time
                        type: string
                    required:
                      - reason
                      - depth
                      - start_time
                      - checked
                      - bytes
                      - damaged
                      - skipped
                    type: object
                  next_time:
                    format: date-time
                    type: string
                  running:
                    properties:
                      bytes:
                        type: integer
                      checked:
                        type: integer
                      damaged:
                        type: integer
                      depth:
                        enum:
                          - full
                          - size
                        type: string
                      end_time:
                        format: date-time
                        type: string
                      reason:
                        enum:
                          - schedule
                          - request
                          - recovery
                        type: string
                      skipped:
                        type: integer
                      start_time:
                        format: date-time
                        type: string
                    required:
                      - reason
                      - depth
                      - start_time
                      - checked
                      - bytes
                      - damaged
                      - skipped
                    type: object
                required:
                  - interval_seconds
                  - bytes_per_second
                  - depth
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/trash/period:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: sampanGetSystemTrashPeriod
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  guaranteed_seconds:
                    type: number
                  retention:
                    type: string
                  retention_seconds:
                    type: number
                  retention_source:
                    enum:
                      - proxy_cache
                      - project
                      - system
                      - server
                      - upgrade
                      - default
                    type: string
                  system_retention:
                    type: string
                required:
                  - retention
                  - retention_seconds
                  - retention_source
                  - system_retention
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/trash/status:
    get:
      description: Requires system permission `garbage-collection:read`.
      operationId: sampanGetSystemTrashStatus
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  guaranteed_seconds:
                    type: number
                  reclaimable_size:
                    type: integer
                  retention:
                    type: string
                  retention_seconds:
                    type: number
                  retention_source:
                    enum:
                      - proxy_cache
                      - project
                      - system
                      - server
                      - upgrade
                      - default
                    type: string
                  size:
                    type: integer
                  system_retention:
                    type: string
                required:
                  - retention
                  - retention_seconds
                  - retention_source
                  - system_retention
                  - entries
                  - size
                  - reclaimable_size
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/webhook/policies:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanListSystemWebhooks
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    creation_time:
                      format: date-time
                      type: string
                    creator:
                      type: string
                    description:
                      type: string
                    enabled:
                      type: boolean
                    event_types:
                      items:
                        type: string
                      type: array
                    id:
                      type: integer
                    name:
                      type: string
                    project_id:
                      type: integer
                    targets:
                      items:
                        properties:
                          address:
                            type: string
                          backlog:
                            type: integer
                          dropped:
                            type: integer
                          has_auth_header:
                            type: boolean
                          has_secret:
                            type: boolean
                          last_error:
                            type: string
                          payload_format:
                            type: string
                          skip_cert_verify:
                            type: boolean
                          type:
                            type: string
                        required:
                          - type
                          - address
                          - skip_cert_verify
                          - has_auth_header
                          - has_secret
                          - backlog
                        type: object
                      type: array
                    update_time:
                      format: date-time
                      type: string
                  required:
                    - id
                    - name
                    - description
                    - project_id
                    - targets
                    - event_types
                    - enabled
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanCreateSystemWebhook
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                event_types:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 100
                  type:
                    - array
                    - "null"
                name:
                  maxLength: 255
                  type: string
                targets:
                  items:
                    properties:
                      address:
                        maxLength: 2048
                        type: string
                      auth_header:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      payload_format:
                        maxLength: 255
                        type: string
                      secret:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      skip_cert_verify:
                        type:
                          - boolean
                          - "null"
                      type:
                        maxLength: 255
                        type: string
                    type: object
                  maxItems: 5
                  type:
                    - array
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/webhook/policies/{policy}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanDeleteSystemWebhook
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of sampanGetSystemWebhook. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanGetSystemWebhook
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  creation_time:
                    format: date-time
                    type: string
                  creator:
                    type: string
                  description:
                    type: string
                  enabled:
                    type: boolean
                  event_types:
                    items:
                      type: string
                    type: array
                  id:
                    type: integer
                  name:
                    type: string
                  project_id:
                    type: integer
                  targets:
                    items:
                      properties:
                        address:
                          type: string
                        backlog:
                          type: integer
                        dropped:
                          type: integer
                        has_auth_header:
                          type: boolean
                        has_secret:
                          type: boolean
                        last_error:
                          type: string
                        payload_format:
                          type: string
                        skip_cert_verify:
                          type: boolean
                        type:
                          type: string
                      required:
                        - type
                        - address
                        - skip_cert_verify
                        - has_auth_header
                        - has_secret
                        - backlog
                      type: object
                    type: array
                  update_time:
                    format: date-time
                    type: string
                required:
                  - id
                  - name
                  - description
                  - project_id
                  - targets
                  - event_types
                  - enabled
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanUpdateSystemWebhook
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - description: The ETag of sampanGetSystemWebhook. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 4096
                  type: string
                enabled:
                  type:
                    - boolean
                    - "null"
                event_types:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 100
                  type:
                    - array
                    - "null"
                name:
                  maxLength: 255
                  type: string
                targets:
                  items:
                    properties:
                      address:
                        maxLength: 2048
                        type: string
                      auth_header:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      payload_format:
                        maxLength: 255
                        type: string
                      secret:
                        maxLength: 4096
                        type:
                          - string
                          - "null"
                      skip_cert_verify:
                        type:
                          - boolean
                          - "null"
                      type:
                        maxLength: 255
                        type: string
                    type: object
                  maxItems: 5
                  type:
                    - array
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/webhook/policies/{policy}/executions:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanListSystemWebhookDeliveries
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    end_time:
                      format: date-time
                      type: string
                    extra_attrs:
                      properties:
                        address:
                          type: string
                        attempts:
                          type: integer
                        event_type:
                          type: string
                        payload:
                          type: string
                      required:
                        - event_type
                        - payload
                        - address
                        - attempts
                      type: object
                    id:
                      type: integer
                    metrics:
                      properties:
                        error_task_count:
                          type: integer
                        pending_task_count:
                          type: integer
                        running_task_count:
                          type: integer
                        stopped_task_count:
                          type: integer
                        success_task_count:
                          type: integer
                        task_count:
                          type: integer
                      type: object
                    start_time:
                      format: date-time
                      type: string
                    status:
                      type: string
                    status_message:
                      type: string
                    trigger:
                      type: string
                    vendor_id:
                      type: integer
                    vendor_type:
                      type: string
                  required:
                    - id
                    - status
                    - status_message
                    - extra_attrs
                    - start_time
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/webhook/policies/{policy}/executions/{execution}/redeliver:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanRedeliverSystemWebhook
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/webhook/policies/{policy}/executions/{execution}/stop:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanStopSystemWebhookDelivery
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/webhook/policies/{policy}/executions/{execution}/tasks/{task}/log:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanGetSystemWebhookLog
      parameters:
        - in: path
          name: policy
          required: true
          schema:
            type: integer
        - in: path
          name: execution
          required: true
          schema:
            type: integer
        - in: path
          name: task
          required: true
          schema:
            type: integer
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/system/withdrawn-trust:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanGetSystemWithdrawnTrust
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  accepts_any_signature:
                    type: boolean
                  formats:
                    items:
                      enum:
                        - cosign
                        - notation
                      type: string
                    maxItems: 2
                    type: array
                required:
                  - formats
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `configuration:update`.
      operationId: sampanSetSystemWithdrawnTrust
      parameters:
        - description: The ETag of sampanGetSystemWithdrawnTrust. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                accepts_any_signature:
                  type: boolean
                formats:
                  items:
                    enum:
                      - cosign
                      - notation
                    type: string
                  maxItems: 2
                  type: array
              required:
                - formats
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/systeminfo:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: getSystemInfo
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  auth_mode:
                    type: string
                  banner_message:
                    type: string
                  current_time:
                    format: date-time
                    type: string
                  external_url:
                    type: string
                  harbor_version:
                    type: string
                  has_ca_root:
                    type: boolean
                  notification_enable:
                    type: boolean
                  oidc_provider_name:
                    type: string
                  primary_auth_mode:
                    type: boolean
                  project_creation_restriction:
                    type: string
                  read_only:
                    type: boolean
                  registry_storage_provider_name:
                    type: string
                  registry_url:
                    type: string
                  sampan_anonymous_access:
                    type: boolean
                  sampan_auth:
                    enum:
                      - password
                      - none
                    type: string
                  sampan_public_project_restriction:
                    type: string
                  sampan_robot_prefix:
                    type: string
                  sampan_version:
                    type: string
                  self_registration:
                    type: boolean
                required:
                  - auth_mode
                  - self_registration
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /api/v2.0/systeminfo/getcert:
    get:
      description: Requires no login.
      operationId: getCert
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /api/v2.0/systeminfo/volumes:
    get:
      description: Requires system permission `system-volumes:read`.
      operationId: getVolumes
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  storage:
                    items:
                      properties:
                        free:
                          type: integer
                        total:
                          type: integer
                      required:
                        - total
                        - free
                      type: object
                    type: array
                required:
                  - storage
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/trash/projects:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanListDeletedProjects
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    deleted_by:
                      type: string
                    deletion_time:
                      format: date-time
                      type: string
                    expiry_time:
                      format: date-time
                      type: string
                    name:
                      type: string
                    name_taken:
                      type: boolean
                    project_id:
                      type: integer
                  required:
                    - project_id
                    - name
                    - deleted_by
                    - deletion_time
                    - expiry_time
                    - name_taken
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/trash/projects/{id}:
    delete:
      description: Requires system permission `configuration:update`.
      operationId: sampanPurgeProject
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  complete:
                    type: boolean
                  entries:
                    type: integer
                  held:
                    items:
                      properties:
                        digest:
                          type: string
                        holder:
                          enum:
                            - artifact
                            - trash
                            - upload
                          type: string
                        manifest:
                          type:
                            - string
                            - "null"
                        repository:
                          type:
                            - string
                            - "null"
                      required:
                        - digest
                        - holder
                        - repository
                        - manifest
                      type: object
                    type: array
                  held_count:
                    type: integer
                required:
                  - entries
                  - held
                  - held_count
                  - complete
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/trash/projects/{id}/in-use:
    get:
      description: Requires system permission `configuration:update`.
      operationId: sampanGetDeletedProjectInUse
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  images:
                    items:
                      properties:
                        digest:
                          type: string
                        node_names:
                          items:
                            type: string
                          type: array
                        nodes:
                          type: integer
                        repository:
                          type: string
                      required:
                        - repository
                        - digest
                        - nodes
                      type: object
                    type: array
                  total:
                    type: integer
                required:
                  - images
                  - total
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/trash/projects/{id}/restore:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanRestoreProject
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: integer
      requestBody:
        content:
          application/json:
            schema:
              properties:
                name:
                  maxLength: 255
                  minLength: 1
                  type: string
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  job:
                    properties:
                      counts:
                        properties:
                          artifacts:
                            type: integer
                          conflicts:
                            type: integer
                          deleted_artifacts:
                            type: integer
                          deleted_tags:
                            type: integer
                          failed:
                            type: integer
                          tags:
                            type: integer
                        required:
                          - artifacts
                          - tags
                          - deleted_artifacts
                          - deleted_tags
                          - conflicts
                          - failed
                        type: object
                      end_time:
                        format: date-time
                        type: string
                      id:
                        type: integer
                      message:
                        type: string
                      operator:
                        type: string
                      problems:
                        items:
                          properties:
                            action:
                              enum:
                                - restore
                                - tag
                                - untag
                                - delete
                              type: string
                            conflicts:
                              items:
                                properties:
                                  digest:
                                    type: string
                                  tag:
                                    type: string
                                required:
                                  - tag
                                  - digest
                                type: object
                              type: array
                            digest:
                              type: string
                            problem:
                              type: string
                            repository:
                              type: string
                            tags:
                              items:
                                type: string
                              type: array
                          required:
                            - action
                            - repository
                            - digest
                            - tags
                            - conflicts
                          type: object
                        type: array
                      request:
                        properties:
                          at:
                            format: date-time
                            type: string
                          overwrite:
                            type: boolean
                          planned_at:
                            format: date-time
                            type: string
                          project:
                            maxLength: 255
                            minLength: 1
                            type: string
                          remote:
                            type: boolean
                          replication_execution:
                            maximum: 4294967295
                            minimum: 1
                            type: integer
                          repository:
                            maxLength: 255
                            minLength: 1
                            type: string
                          retention_execution:
                            maximum: 4294967295
                            minimum: 1
                            type: integer
                        type: object
                      start_time:
                        format: date-time
                        type: string
                      status:
                        enum:
                          - Pending
                          - Running
                          - Success
                          - Error
                          - Stopped
                        type: string
                      warnings:
                        items:
                          type: string
                        type: array
                    required:
                      - id
                      - request
                      - operator
                      - status
                      - message
                      - start_time
                      - counts
                      - problems
                      - warnings
                    type: object
                  name:
                    type: string
                  project_id:
                    type: integer
                  warnings:
                    items:
                      type: string
                    type: array
                required:
                  - project_id
                  - name
                  - job
                  - warnings
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/usergroups:
    get:
      description: Requires system permission `user-group:list`.
      operationId: listUserGroups
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: group_name
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: ldap_group_dn
          required: false
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    group_name:
                      type: string
                    group_type:
                      type: integer
                    id:
                      type: integer
                    ldap_group_dn:
                      type: string
                    sampan_issuer:
                      maxLength: 2048
                      type: string
                  required:
                    - id
                    - group_name
                    - group_type
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires system permission `user-group:create`.
      operationId: createUserGroup
      requestBody:
        content:
          application/json:
            schema:
              properties:
                group_name:
                  type: string
                group_type:
                  type: integer
                id:
                  type: integer
                ldap_group_dn:
                  type: string
                sampan_issuer:
                  maxLength: 2048
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/usergroups/search:
    get:
      description: Requires a login.
      operationId: searchUserGroups
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: groupname
          required: true
          schema:
            maxLength: 255
            minLength: 1
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    group_name:
                      type: string
                    group_type:
                      type: integer
                    id:
                      type: integer
                  required:
                    - id
                    - group_name
                    - group_type
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/usergroups/{group}:
    delete:
      description: Requires system permission `user-group:delete`.
      operationId: deleteUserGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUserGroup. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires system permission `user-group:read`.
      operationId: getUserGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  group_name:
                    type: string
                  group_type:
                    type: integer
                  id:
                    type: integer
                  ldap_group_dn:
                    type: string
                  sampan_issuer:
                    maxLength: 2048
                    type: string
                required:
                  - id
                  - group_name
                  - group_type
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires system permission `user-group:update`.
      operationId: updateUserGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUserGroup. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                group_name:
                  type: string
                group_type:
                  type: integer
                id:
                  type: integer
                ldap_group_dn:
                  type: string
                sampan_issuer:
                  maxLength: 2048
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users:
    get:
      description: Requires system permission `user:list`.
      operationId: listUsers
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: username
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: email
          required: false
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    admin_role_in_auth:
                      type: boolean
                    auth_source:
                      enum:
                        - local
                        - ldap
                        - oidc
                      type: string
                    comment:
                      type: string
                    creation_time:
                      format: date-time
                      type: string
                    disabled:
                      type: boolean
                    email:
                      type: string
                    imported_from:
                      type: string
                    oidc_user_meta:
                      properties:
                        creation_time:
                          format: date-time
                          type: string
                        id:
                          type: integer
                        secret:
                          type: string
                        subiss:
                          type: string
                        update_time:
                          format: date-time
                          type: string
                        user_id:
                          type: integer
                      type: object
                    realname:
                      type: string
                    second_factor:
                      properties:
                        recovery_codes_left:
                          type: integer
                      required:
                        - recovery_codes_left
                      type: object
                    sysadmin_flag:
                      type: boolean
                    update_time:
                      format: date-time
                      type: string
                    user_id:
                      type: integer
                    username:
                      type: string
                  required:
                    - user_id
                    - username
                    - email
                    - realname
                    - comment
                    - sysadmin_flag
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: createUser
      requestBody:
        content:
          application/json:
            schema:
              properties:
                comment:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                email:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                password:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                realname:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                username:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /api/v2.0/users/current:
    get:
      description: Requires a login.
      operationId: getCurrentUserInfo
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  admin_role_in_auth:
                    type: boolean
                  auth_source:
                    enum:
                      - local
                      - ldap
                      - oidc
                    type: string
                  comment:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  disabled:
                    type: boolean
                  email:
                    type: string
                  imported_from:
                    type: string
                  oidc_user_meta:
                    properties:
                      creation_time:
                        format: date-time
                        type: string
                      id:
                        type: integer
                      secret:
                        type: string
                      subiss:
                        type: string
                      update_time:
                        format: date-time
                        type: string
                      user_id:
                        type: integer
                    type: object
                  realname:
                    type: string
                  second_factor:
                    properties:
                      recovery_codes_left:
                        type: integer
                    required:
                      - recovery_codes_left
                    type: object
                  sysadmin_flag:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                  user_id:
                    type: integer
                  username:
                    type: string
                required:
                  - user_id
                  - username
                  - email
                  - realname
                  - comment
                  - sysadmin_flag
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/current/permissions:
    get:
      description: Requires a login.
      operationId: getCurrentUserPermissions
      parameters:
        - in: query
          name: scope
          required: false
          schema:
            maxLength: 512
            type: string
        - in: query
          name: relative
          required: false
          schema:
            type: boolean
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    action:
                      type: string
                    repositories:
                      items:
                        type: string
                      type: array
                    resource:
                      type: string
                  required:
                    - resource
                    - action
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/current/tokens:
    get:
      description: Requires a login.
      operationId: sampanListOwnAccessTokens
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    created_at:
                      format: date-time
                      type: string
                    description:
                      type: string
                    expires_at:
                      format: date-time
                      type:
                        - string
                        - "null"
                    id:
                      type: integer
                    last_used_at:
                      format: date-time
                      type:
                        - string
                        - "null"
                    name:
                      type: string
                    projects:
                      anyOf:
                        - items:
                            type: string
                          type: array
                        - type: "null"
                    read_only:
                      type: boolean
                  required:
                    - id
                    - name
                    - read_only
                    - projects
                    - created_at
                    - expires_at
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    post:
      description: Requires a login.
      operationId: sampanCreateAccessToken
      requestBody:
        content:
          application/json:
            schema:
              properties:
                description:
                  maxLength: 255
                  type:
                    - string
                    - "null"
                expires_in_days:
                  maximum: 36500
                  minimum: 1
                  type:
                    - integer
                    - "null"
                name:
                  maxLength: 64
                  minLength: 1
                  type: string
                projects:
                  items:
                    maxLength: 255
                    type: string
                  maxItems: 100
                  minItems: 1
                  type:
                    - array
                    - "null"
                read_only:
                  type:
                    - boolean
                    - "null"
              required:
                - name
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  created_at:
                    format: date-time
                    type: string
                  description:
                    type: string
                  expires_at:
                    format: date-time
                    type:
                      - string
                      - "null"
                  id:
                    type: integer
                  last_used_at:
                    format: date-time
                    type:
                      - string
                      - "null"
                  name:
                    type: string
                  projects:
                    anyOf:
                      - items:
                          type: string
                        type: array
                      - type: "null"
                  read_only:
                    type: boolean
                  secret:
                    type: string
                required:
                  - id
                  - name
                  - read_only
                  - projects
                  - created_at
                  - expires_at
                  - secret
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/current/tokens/{token}:
    delete:
      description: Requires a login.
      operationId: sampanDeleteOwnAccessToken
      parameters:
        - in: path
          name: token
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of sampanListOwnAccessTokens. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/search:
    get:
      description: Requires a login.
      operationId: searchUsers
      parameters:
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
        - in: query
          name: q
          required: false
          schema:
            maxLength: 1024
            type: string
        - in: query
          name: sort
          required: false
          schema:
            maxLength: 255
            type: string
        - in: query
          name: username
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    user_id:
                      type: integer
                    username:
                      type: string
                  required:
                    - user_id
                    - username
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}:
    delete:
      description: Requires system permission `user:delete`.
      operationId: deleteUser
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    get:
      description: Requires a login.
      operationId: getUser
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  admin_role_in_auth:
                    type: boolean
                  auth_source:
                    enum:
                      - local
                      - ldap
                      - oidc
                    type: string
                  comment:
                    type: string
                  creation_time:
                    format: date-time
                    type: string
                  disabled:
                    type: boolean
                  email:
                    type: string
                  imported_from:
                    type: string
                  oidc_user_meta:
                    properties:
                      creation_time:
                        format: date-time
                        type: string
                      id:
                        type: integer
                      secret:
                        type: string
                      subiss:
                        type: string
                      update_time:
                        format: date-time
                        type: string
                      user_id:
                        type: integer
                    type: object
                  realname:
                    type: string
                  second_factor:
                    properties:
                      recovery_codes_left:
                        type: integer
                    required:
                      - recovery_codes_left
                    type: object
                  sysadmin_flag:
                    type: boolean
                  update_time:
                    format: date-time
                    type: string
                  user_id:
                    type: integer
                  username:
                    type: string
                required:
                  - user_id
                  - username
                  - email
                  - realname
                  - comment
                  - sysadmin_flag
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
    put:
      description: Requires a login.
      operationId: updateUserProfile
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                comment:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                email:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
                realname:
                  maxLength: 1024
                  type:
                    - string
                    - "null"
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/cli_secret:
    put:
      description: Requires a login.
      operationId: setCliSecret
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                secret:
                  maxLength: 1024
                  type: string
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/disabled:
    put:
      description: Requires system permission `user:update`.
      operationId: sampanSetUserDisabled
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                disabled:
                  type: boolean
              required:
                - disabled
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/password:
    put:
      description: Requires a login.
      operationId: updateUserPassword
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                new_password:
                  maxLength: 1024
                  type: string
                old_password:
                  maxLength: 1024
                  type: string
              required:
                - new_password
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/robots:
    get:
      description: Requires system permission `configuration:read`.
      operationId: sampanListUserRobots
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    disabled:
                      type: boolean
                    id:
                      type: integer
                    name:
                      type: string
                  required:
                    - id
                    - name
                    - disabled
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/robots/disable:
    post:
      description: Requires system permission `configuration:update`.
      operationId: sampanDisableUserRobots
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    disabled:
                      type: boolean
                    id:
                      type: integer
                    name:
                      type: string
                  required:
                    - id
                    - name
                    - disabled
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/second-factor:
    delete:
      description: Requires a login.
      operationId: sampanResetSecondFactor
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/sysadmin:
    put:
      description: Requires system permission `user:update`.
      operationId: setUserSysAdmin
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of getUser. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              properties:
                sysadmin_flag:
                  type: boolean
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/tokens:
    get:
      description: Requires a login.
      operationId: sampanListAccessTokens
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - in: query
          name: page
          required: false
          schema:
            default: 1
            type: integer
        - in: query
          name: page_size
          required: false
          schema:
            default: 10
            maximum: 100
            type: integer
      responses:
        2XX:
          content:
            application/json:
              schema:
                items:
                  properties:
                    created_at:
                      format: date-time
                      type: string
                    description:
                      type: string
                    expires_at:
                      format: date-time
                      type:
                        - string
                        - "null"
                    id:
                      type: integer
                    last_used_at:
                      format: date-time
                      type:
                        - string
                        - "null"
                    name:
                      type: string
                    projects:
                      anyOf:
                        - items:
                            type: string
                          type: array
                        - type: "null"
                    read_only:
                      type: boolean
                  required:
                    - id
                    - name
                    - read_only
                    - projects
                    - created_at
                    - expires_at
                  type: object
                type: array
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/v2.0/users/{user}/tokens/{token}:
    delete:
      description: Requires a login.
      operationId: sampanDeleteAccessToken
      parameters:
        - in: path
          name: user
          required: true
          schema:
            minimum: 1
            type: integer
        - in: path
          name: token
          required: true
          schema:
            minimum: 1
            type: integer
        - description: The ETag of sampanListAccessTokens. The request fails with 412 if it has changed.
          in: header
          name: If-Match
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /api/version:
    get:
      description: Requires no login.
      operationId: sampanApiVersion
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  version:
                    type: string
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/log_out:
    get:
      description: Requires no login.
      operationId: sampanLogout
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/login:
    post:
      description: Requires no login.
      operationId: sampanLogin
      requestBody:
        content:
          application/json:
            schema:
              properties:
                code:
                  maxLength: 64
                  type: string
                password:
                  maxLength: 1024
                  type: string
                principal:
                  maxLength: 1024
                  type: string
              required:
                - principal
                - password
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/oidc/callback:
    get:
      description: Requires no login.
      operationId: sampanOidcCallback
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/oidc/login:
    get:
      description: Requires no login.
      operationId: sampanOidcLogin
      parameters:
        - in: query
          name: redirect_url
          required: false
          schema:
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/oidc/logout:
    get:
      description: Requires no login.
      operationId: sampanOidcLogout
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/oidc/onboard:
    post:
      description: Requires no login.
      operationId: sampanOidcOnboard
      requestBody:
        content:
          application/json:
            schema:
              properties:
                username:
                  maxLength: 1024
                  type: string
              required:
                - username
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/second-factor/disable:
    post:
      description: Requires no login.
      operationId: sampanDisableSecondFactor
      requestBody:
        content:
          application/json:
            schema:
              properties:
                code:
                  maxLength: 64
                  type: string
                password:
                  maxLength: 1024
                  type: string
                principal:
                  maxLength: 1024
                  type: string
              required:
                - principal
                - password
              type: object
        required: true
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/second-factor/enable:
    post:
      description: Requires no login.
      operationId: sampanEnableSecondFactor
      requestBody:
        content:
          application/json:
            schema:
              properties:
                code:
                  maxLength: 64
                  type: string
                password:
                  maxLength: 1024
                  type: string
                principal:
                  maxLength: 1024
                  type: string
                secret:
                  pattern: ^[A-Z2-7]{32}$
                  type: string
                token:
                  properties:
                    description:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    expires_in_days:
                      maximum: 36500
                      minimum: 1
                      type:
                        - integer
                        - "null"
                    name:
                      maxLength: 64
                      minLength: 1
                      type: string
                    projects:
                      items:
                        maxLength: 255
                        type: string
                      maxItems: 100
                      minItems: 1
                      type:
                        - array
                        - "null"
                    read_only:
                      type:
                        - boolean
                        - "null"
                  required:
                    - name
                  type: object
              required:
                - principal
                - password
                - secret
                - code
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  recovery_codes:
                    items:
                      type: string
                    type: array
                  token:
                    properties:
                      created_at:
                        format: date-time
                        type: string
                      description:
                        type: string
                      expires_at:
                        format: date-time
                        type:
                          - string
                          - "null"
                      id:
                        type: integer
                      last_used_at:
                        format: date-time
                        type:
                          - string
                          - "null"
                      name:
                        type: string
                      projects:
                        anyOf:
                          - items:
                              type: string
                            type: array
                          - type: "null"
                      read_only:
                        type: boolean
                      secret:
                        type: string
                    required:
                      - id
                      - name
                      - read_only
                      - projects
                      - created_at
                      - expires_at
                      - secret
                    type: object
                required:
                  - recovery_codes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/second-factor/key:
    post:
      description: Requires no login.
      operationId: sampanCreateAuthenticatorKey
      requestBody:
        content:
          application/json:
            schema:
              properties:
                code:
                  maxLength: 64
                  type: string
                password:
                  maxLength: 1024
                  type: string
                principal:
                  maxLength: 1024
                  type: string
              required:
                - principal
                - password
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  qr:
                    items:
                      type: string
                    type: array
                  secret:
                    type: string
                  uri:
                    type: string
                required:
                  - secret
                  - uri
                  - qr
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/second-factor/recovery-codes:
    post:
      description: Requires no login.
      operationId: sampanReplaceRecoveryCodes
      requestBody:
        content:
          application/json:
            schema:
              properties:
                code:
                  maxLength: 64
                  type: string
                password:
                  maxLength: 1024
                  type: string
                principal:
                  maxLength: 1024
                  type: string
              required:
                - principal
                - password
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  recovery_codes:
                    items:
                      type: string
                    type: array
                  token:
                    properties:
                      created_at:
                        format: date-time
                        type: string
                      description:
                        type: string
                      expires_at:
                        format: date-time
                        type:
                          - string
                          - "null"
                      id:
                        type: integer
                      last_used_at:
                        format: date-time
                        type:
                          - string
                          - "null"
                      name:
                        type: string
                      projects:
                        anyOf:
                          - items:
                              type: string
                            type: array
                          - type: "null"
                      read_only:
                        type: boolean
                      secret:
                        type: string
                    required:
                      - id
                      - name
                      - read_only
                      - projects
                      - created_at
                      - expires_at
                      - secret
                    type: object
                required:
                  - recovery_codes
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/second-factor/token:
    post:
      description: Requires no login.
      operationId: sampanLoginForAccessToken
      requestBody:
        content:
          application/json:
            schema:
              properties:
                code:
                  maxLength: 64
                  type: string
                password:
                  maxLength: 1024
                  type: string
                principal:
                  maxLength: 1024
                  type: string
                token:
                  properties:
                    description:
                      maxLength: 255
                      type:
                        - string
                        - "null"
                    expires_in_days:
                      maximum: 36500
                      minimum: 1
                      type:
                        - integer
                        - "null"
                    name:
                      maxLength: 64
                      minLength: 1
                      type: string
                    projects:
                      items:
                        maxLength: 255
                        type: string
                      maxItems: 100
                      minItems: 1
                      type:
                        - array
                        - "null"
                    read_only:
                      type:
                        - boolean
                        - "null"
                  required:
                    - name
                  type: object
              required:
                - principal
                - password
                - token
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  created_at:
                    format: date-time
                    type: string
                  description:
                    type: string
                  expires_at:
                    format: date-time
                    type:
                      - string
                      - "null"
                  id:
                    type: integer
                  last_used_at:
                    format: date-time
                    type:
                      - string
                      - "null"
                  name:
                    type: string
                  projects:
                    anyOf:
                      - items:
                          type: string
                        type: array
                      - type: "null"
                  read_only:
                    type: boolean
                  secret:
                    type: string
                required:
                  - id
                  - name
                  - read_only
                  - projects
                  - created_at
                  - expires_at
                  - secret
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
  /c/userExists:
    post:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: sampanUserExists
      requestBody:
        content:
          application/json:
            schema:
              properties:
                target:
                  enum:
                    - username
                    - email
                  type: string
                value:
                  maxLength: 1024
                  type: string
              required:
                - target
                - value
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                type: boolean
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
  /chartrepo/{project}/index.yaml:
    get:
      description: Requires project permission `repository:pull`.
      operationId: sampanGetChartIndex
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /chartrepo/{project}/{file}:
    get:
      description: Requires project permission `repository:pull`.
      operationId: sampanGetChartFile
      parameters:
        - in: path
          name: project
          required: true
          schema:
            maxLength: 255
            type: string
        - in: path
          name: file
          required: true
          schema:
            maxLength: 1024
            type: string
      responses:
        2XX:
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - password: []
  /service/token:
    get:
      description: Requires no login; the response depends on the caller's permissions.
      operationId: sampanGetToken
      parameters:
        - in: query
          name: service
          required: false
          schema:
            type: string
        - in: query
          name: account
          required: false
          schema:
            type: string
        - in: query
          name: scope
          required: false
          schema:
            anyOf:
              - type: string
              - items:
                  type: string
                type: array
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  access_token:
                    type: string
                  expires_in:
                    type: integer
                  issued_at:
                    format: date-time
                    type: string
                  scope:
                    type: string
                  token:
                    type: string
                required:
                  - token
                  - access_token
                  - expires_in
                  - issued_at
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security:
        - {}
        - password: []
    post:
      description: Requires no login.
      operationId: sampanPostToken
      requestBody:
        content:
          application/json:
            schema:
              properties:
                client_id:
                  type: string
                grant_type:
                  type: string
                password:
                  type: string
                scope:
                  anyOf:
                    - type: string
                    - items:
                        type: string
                      type: array
                service:
                  type: string
                username:
                  type: string
              required:
                - grant_type
              type: object
        required: true
      responses:
        2XX:
          content:
            application/json:
              schema:
                properties:
                  access_token:
                    type: string
                  expires_in:
                    type: integer
                  issued_at:
                    format: date-time
                    type: string
                  scope:
                    type: string
                  token:
                    type: string
                required:
                  - token
                  - access_token
                  - expires_in
                  - issued_at
                type: object
          description: Success.
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Errors"
          description: Error.
      security: []
