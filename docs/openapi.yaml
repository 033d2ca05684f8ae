# tests/reference.py makes the parameters and request bodies of the admin API from gateway/admin/*/*_inputs.c.
openapi: 3.1.0
info:
  title: Godwit, all below /-/
  version: 0.9.0
  description: |
    What the command line and the console ask beside S3. S3 itself is in docs/reference/S3.md.

    Requests are signed as those of S3 are (Signature Version 4, service s3), by root, by a
    user whose policy allows `godwit:` and the operation (the operationId here, as in
    `godwit:AdminUsers`), or by temporary credentials of theirs. Errors are S3's: XML with Code and Message,
    and nothing has changed then. Later releases may add members to an answer, so ignore those that you do not know.

    An operation of the admin API takes only the parameters and members that are listed here, each once. It refuses
    all others, and any combination in which one would have no effect. The routes for devices, and those that need
    no signature, ignore what they do not know.

    A boolean parameter is on if it is `true`, `1` or empty, and off if it is `false`, `0`, `no` or `off`, in any case.
    Other values are refused. So is the empty one, unless the parameter has `allowEmptyValue`.

    Any JSON answer may have `notices`, a list of warnings in words, which a front end should show.
servers:
  - url: http://127.0.0.1:9000
security:
  - signature: []
tags:
  - {name: health}
  - {name: cluster}
  - {name: buckets}
  - {name: users}
  - {name: audit}
  - {name: erasures}
  - {name: devices}
  - {name: device itself, description: "By the device's certificate over TLS: docs/start/EDGE.md"}

paths:
  /-/live:
    get:
      operationId: Live
      tags: [health]
      summary: Does the process answer?
      security: []
      responses:
        "200": {$ref: "#/components/responses/Text"}
  /-/ready:
    get:
      operationId: Ready
      tags: [health]
      summary: Are requests served here?
      security: []
      parameters:
        - {name: after, in: query, description: Answer 503 until the server has served for so many seconds since its start, schema: {type: integer}}
      responses:
        "200": {$ref: "#/components/responses/Text"}
        "503": {$ref: "#/components/responses/Text"}
  /-/metrics:
    get:
      operationId: Metrics
      tags: [health]
      summary: For Prometheus, text format 0.0.4
      security: []
      responses:
        "200": {$ref: "#/components/responses/Text"}
  /-/health:
    get:
      operationId: Health
      tags: [health]
      summary: Is the store healthy, and if not, what is to be done?
      security: []
      parameters:
        - {name: detail, in: query, allowEmptyValue: true, description: "Every check", schema: {type: string}}
      responses:
        "200":
          description: It serves; a warning is for somebody to look at
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503":
          description: Something fails
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
  /-/console:
    get:
      operationId: Console
      tags: [health]
      summary: The web page; its files are below this path
      description: >-
        /-/console/buckets and /-/console/permissions tell the console what the user may use.
        /-/console/principal gives it the ARN for a name, and /-/console/warnings the warnings about S3 settings.
        They need a signature but no permission, and may change with the console.
        /-/console/sign-in names the identity providers, and needs no signature.
      security: []
      responses:
        "200":
          description: HTML, packed by gzip
          content: {text/html: {}}
  /-/status:
    get:
      operationId: Status
      tags: [health]
      summary: How this server is, and what it knows of the cluster
      parameters:
        - {name: history, in: query, description: "Also ask all servers for the S3 traffic of this period", schema: {type: string, enum: [hour, day, week]}}
        - {name: shown, in: query, deprecated: true, allowEmptyValue: true, description: "It has no effect", schema: {type: boolean}}
      responses:
        "200":
          description: Works while the cluster cannot serve, too
          content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}
        "403": {$ref: "#/components/responses/Error"}
  /-/explain:
    get:
      operationId: AdminExplain
      tags: [buckets]
      summary: Where every shard of an object lies
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: key, in: query, required: true, schema: {type: string}}
        - {name: version, in: query, description: "Its id; without it, the current version", schema: {type: string}}
      responses:
        "200":
          description: Of the first 64 chunks
          content: {application/json: {schema: {$ref: "#/components/schemas/Explain"}}}
        "404": {$ref: "#/components/responses/Error"}
  /-/trace:
    get:
      operationId: AdminTrace
      tags: [cluster]
      summary: The requests that have ended on any server since this watcher last asked
      description: |
        The first call begins a watch on every server. Repeat it with the same parameters, at
        any server, several times a second. A watch ends five seconds after its last call.
        It needs no leader.
      parameters:
        - {name: watcher, in: query, required: true, description: "16 random hex digits", schema: {type: string}}
        - {name: bucket, in: query, schema: {type: string, maxLength: 255}}
        - {name: user, in: query, schema: {type: string, maxLength: 255}}
        - {name: status, in: query, description: "Statuses or their classes, such as 403,5xx", schema: {type: string, maxLength: 255}}
        - {name: least_ms, in: query, description: "The shortest duration", schema: {type: integer, minimum: 0, maximum: 86400000}}
        - {name: all, in: query, allowEmptyValue: true, description: "Also the routes that need no signature", schema: {type: boolean}}
      responses:
        "200":
          description: Each server's requests, or why they are missing
          content: {application/json: {schema: {$ref: "#/components/schemas/Trace"}}}
        "400": {$ref: "#/components/responses/Error"}
  /-/support:
    get:
      operationId: AdminSupport
      tags: [cluster]
      summary: Every server's state for a bug report, without secrets or the names of objects
      description: It needs no leader. A text that could hold either reads "(withheld)".
      responses:
        "200":
          description: Each server's report, or why it is missing
          content: {application/json: {schema: {$ref: "#/components/schemas/Support"}}}
  /-/lost:
    get:
      operationId: AdminLost
      tags: [buckets]
      summary: Objects and unfinished uploads that cannot be read, page by page
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: prefix, in: query, schema: {type: string}}
        - {name: key, in: query, description: "Go on behind this one", schema: {type: string}}
        - {name: version, in: query, description: "Of that key. Only with key", schema: {type: string}}
      responses:
        "200":
          description: What was found, and where to go on; next is null at the end
          content: {application/json: {schema: {$ref: "#/components/schemas/Lost"}}}
    post:
      operationId: AdminHeal
      tags: [buckets]
      summary: Fetch such objects from the remote of the bucket's link, page by page
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: prefix, in: query, schema: {type: string}}
        - {name: key, in: query, description: "Go on behind this one", schema: {type: string}}
        - {name: version, in: query, description: "Of that key. Only with key", schema: {type: string}}
      responses:
        "200":
          description: What is still lost, and where to go on; next is null at the end
          content: {application/json: {schema: {$ref: "#/components/schemas/Lost"}}}
  /-/catalogue:
    get:
      operationId: AdminCatalogue
      tags: [cluster]
      summary: A backup of the catalogue
      parameters:
        - {name: unconfirmed, in: query, allowEmptyValue: true, description: "Let the backup end the alarm backup-needed when it is confirmed, and not when it is sent", schema: {type: boolean}}
        - {name: confirm, in: query, description: "The header x-godwit-backup of an unconfirmed backup that is now safely stored; no backup is sent. It must come alone", schema: {type: string}}
      responses:
        "200":
          description: For `godwit catalogue restore`
          content: {application/octet-stream: {}, application/json: {schema: {type: object}}}
        "400": {$ref: "#/components/responses/Error"}
        "503": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminCatalogueShrink
      tags: [cluster]
      summary: Let this server's database give back what is free in it
      responses:
        "200": {$ref: "#/components/responses/Done"}
  /-/catalogue/follow:
    get:
      operationId: AdminFollow
      tags: [cluster]
      summary: Where a copy of the catalogue is kept up to date
      responses:
        "200":
          description: The place, and how far its copy is behind
          content:
            application/json:
              schema: {type: object, required: [follow], properties: {follow: {$ref: "#/components/schemas/Follow"}}}
    post:
      operationId: AdminFollowSet
      tags: [cluster]
      summary: Keep an encrypted copy of the catalogue at a remote, in place of any earlier one
      parameters:
        - {name: remote, in: query, required: true, description: "The caller must be among its users or an administrator of remotes", schema: {type: string}}
        - {name: path, in: query, required: true, description: "BUCKET or BUCKET/PREFIX", schema: {type: string}}
      responses:
        "200":
          description: It is done; a warning names a bucket whose residency covers the catalogue
          content: {application/json: {schema: {type: object, properties: {warning: {type: string}}}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminFollowStop
      tags: [cluster]
      summary: Stop updating the copy, which stays where it is
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
  /-/catalogue/rehearse:
    post:
      operationId: AdminRehearse
      tags: [cluster]
      summary: Let this server read now what a recovery would need; /-/status has the result
      responses:
        "200":
          description: The rehearsal has been asked for
          content:
            application/json:
              schema: {type: object, required: [rehearsal], properties: {rehearsal: {$ref: "#/components/schemas/Rehearsal"}}}
  /-/catalogue/resume:
    post:
      operationId: AdminCatalogueResume
      tags: [cluster]
      summary: Accept the catalogue, resume deletion, free the shards that were kept in doubt, and declare this the live store unless it is a drill
      parameters:
        - {name: force, in: query, allowEmptyValue: true, description: "Give up small objects that have not been found again", schema: {type: boolean}}
        - {name: drill, in: query, allowEmptyValue: true, description: "Go on as a drill, which changes nothing outside itself. Not with live", schema: {type: boolean}}
        - {name: live, in: query, allowEmptyValue: true, description: "End a drill", schema: {type: boolean}}
      responses:
        "200":
          description: resumed is false if nothing was in doubt
          content:
            application/json:
              schema:
                type: object
                required: [resumed, live]
                properties:
                  resumed: {type: boolean}
                  live: {type: boolean, description: "Is this the live store now?"}
                  standing: {type: string, description: "As in the status. If the store is live now, this and outside are those from before the request"}
                  outside: {$ref: "#/components/schemas/Outside"}
        "412": {$ref: "#/components/responses/Error"}
  /-/tokens:
    get:
      operationId: AdminTokens
      tags: [cluster]
      summary: Tokens that let in a server
      responses:
        "200":
          description: Without what they are; that was shown once
          content:
            application/json:
              schema:
                type: object
                required: [tokens]
                properties:
                  tokens: {type: array, items: {$ref: "#/components/schemas/Token"}}
    post:
      operationId: AdminTokenCreate
      tags: [cluster]
      summary: Make one
      parameters:
        - {name: expires, in: query, description: "In seconds", schema: {type: integer, minimum: 1, maximum: 31536000, default: 3600}}
        - {name: uses, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1}}
        - {name: note, in: query, schema: {type: string}}
      responses:
        "200":
          description: Shown this once
          content:
            application/json:
              schema:
                type: object
                required: [token, expires_ms, uses]
                properties:
                  token: {type: string, pattern: "^gwj1\\."}
                  expires_ms: {$ref: "#/components/schemas/Ms"}
                  uses: {type: integer}
    delete:
      operationId: AdminTokenRevoke
      tags: [cluster]
      summary: Revoke one
      parameters:
        - {name: id, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
  /-/servers:
    post:
      operationId: AdminServer
      tags: [cluster]
      summary: Empty a server, use it again, remove it
      parameters:
        - {name: server, in: query, required: true, description: "Its number or name", schema: {type: string}}
        - {name: action, in: query, required: true, schema: {type: string, enum: [drain, resume, remove, forecast]}}
        - {name: force, in: query, description: "Treat it as lost for ever. Only with action=remove", schema: {type: boolean}}
        - {name: accept-loss, in: query, description: "Go on even if objects become unreadable. Only with force", schema: {type: boolean}}
      responses:
        "200":
          description: It is done
          content:
            application/json:
              schema:
                type: object
                properties:
                  warning: {type: string, description: "Of drain: what the cluster will not bear once it is empty"}
                  now: {$ref: "#/components/schemas/Survival"}
                  stopped: {$ref: "#/components/schemas/Survival"}
                  moved: {$ref: "#/components/schemas/Survival"}
                  homeless: {type: integer, description: "Of forecast: slots that no other drive can take"}
        "412": {$ref: "#/components/responses/Error"}
  /-/drives:
    post:
      operationId: AdminDrive
      tags: [cluster]
      summary: Empty a drive, use it again, remove it, label it
      parameters:
        - {name: drive, in: query, required: true, description: "An id; for label, also several with commas", schema: {type: string}}
        - {name: action, in: query, required: true, schema: {type: string, enum: [drain, resume, remove, forecast, label]}}
        - {name: label, in: query, description: "It works on a single server too. An empty one removes the label. Only with action=label", schema: {type: string}}
        - {name: force, in: query, description: "Treat it as lost for ever. Only with action=remove", schema: {type: boolean}}
        - {name: accept-loss, in: query, description: "Go on even if objects become unreadable. Only with force", schema: {type: boolean}}
      responses:
        "200":
          description: It is done
          content:
            application/json:
              schema:
                type: object
                properties:
                  warning: {type: string, description: "For drain and label: which failures the data will no longer survive"}
                  now: {$ref: "#/components/schemas/Survival"}
                  stopped: {$ref: "#/components/schemas/Survival"}
                  moved: {$ref: "#/components/schemas/Survival"}
                  homeless: {type: integer, description: "Of forecast: slots that no other drive can take"}
        "412": {$ref: "#/components/responses/Error"}
  /-/rebalance:
    post:
      operationId: AdminRebalance
      tags: [cluster]
      summary: Plan anew where data lies
      responses:
        "200": {$ref: "#/components/responses/Done"}
  /-/jobs:
    post:
      operationId: AdminJob
      tags: [cluster]
      summary: Pause a background job of this server, or let it go on
      parameters:
        - {name: name, in: query, required: true, description: "As jobs of /-/status has it", schema: {type: string}}
        - {name: paused, in: query, required: true, schema: {type: boolean}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
  /-/jobs/run:
    post:
      operationId: AdminJobRun
      tags: [cluster]
      summary: Start a round of a background job, here and at the leader
      description: The answer is 412 if the job is paused, and 503 if the leader does not answer.
      parameters:
        - {name: name, in: query, required: true, description: "As jobs of /-/status has it", schema: {type: string}}
        - {name: wait, in: query, allowEmptyValue: true, description: "Answer when the round has ended, or after ten seconds", schema: {type: boolean}}
        - {name: request, in: query, description: "From an earlier answer, to ask about that round instead of starting another", schema: {type: integer, minimum: 1, maximum: 9007199254740991}}
      responses:
        "200":
          description: Whether a round that began after the request has ended
          content:
            application/json:
              schema:
                type: object
                required: [name, request, done]
                properties:
                  name: {type: string}
                  request: {type: integer}
                  done: {type: boolean}
                  warning: {type: string, description: "Why deletion is paused, if it is"}
  /-/clock:
    get:
      operationId: AdminClock
      tags: [cluster]
      summary: The time that retention goes by, beside this server's clock
      responses:
        "200":
          description: With what to do when they do not agree
          content: {application/json: {schema: {$ref: "#/components/schemas/Clock"}}}
    post:
      operationId: AdminClockSetBack
      tags: [cluster]
      summary: Forget that the store's time has been later than it is
      description: New objects are then dated by the clocks again. Nothing that is retained ends earlier by it.
      responses:
        "200":
          description: How it is now
          content: {application/json: {schema: {$ref: "#/components/schemas/Clock"}}}
  /-/buckets:
    get:
      operationId: AdminBucket
      tags: [buckets]
      summary: How a bucket stores its bytes
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
      responses:
        "200":
          description: With how far it is when it is being stored anew
          content: {application/json: {schema: {$ref: "#/components/schemas/Bucket"}}}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminBucketSet
      tags: [buckets]
      summary: Another erasure code, compression
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: ec, in: query, description: "Such as 4+2, 6+2+2, 1+2 or default", schema: {type: string}}
        - {name: compression, in: query, description: "zstd, off or default", schema: {type: string}}
      responses:
        "200":
          description: As it is now
          content: {application/json: {schema: {$ref: "#/components/schemas/Bucket"}}}
        "400": {$ref: "#/components/responses/Error"}
  /-/users:
    get:
      operationId: AdminUsers
      tags: [users]
      summary: All users but root
      parameters:
        - {name: name, in: query, description: "Only the user that this name means. A bare name means an account, or else a user in root's account", schema: {type: string}}
      responses:
        "200":
          description: With their policies
          content:
            application/json:
              schema:
                type: object
                required: [users]
                properties:
                  users: {type: array, items: {$ref: "#/components/schemas/User"}}
                  name_warning: {$ref: "#/components/schemas/NameWarning"}
    post:
      operationId: AdminUserPut
      tags: [users]
      summary: Make a user with a key, or (update) give one another policy
      description: >-
        With import, it creates or updates one item of MinIO's export in root's account. The body then
        has the strings name, source, policy and secret_key; for a user also groups, an array of names;
        and for a key also user and expires. That needs AdminGroupPut or AdminKeyPut too, AdminGroupJoin
        for groups, and AdminKeyRemove to revoke a key. Only root may import a root-key, which needs a
        policy, and whose user must be an access key of root.
        It leaves out a user, policy or key that was removed here.
        A policy is sent as MinIO has it, needs AdminGroupPut, and replaces only one that an import from the same source has made.
      parameters:
        - {name: update, in: query, allowEmptyValue: true, description: "Change a user's policies, or an account's kind. Not with import", schema: {type: boolean}}
        - {name: import, in: query, description: "Bring such an item from MinIO's export into root's account", schema: {type: string, enum: [group, policy, user, key, root-key]}}
        - {name: compare, in: query, description: "Answer with the rights of a user or group that no import has made, and let imported users join such a group. With the value accept, an account may have other rights too. Only with import", schema: {type: string}}
        - {name: label, in: query, description: "The name of a key, unless it has one here. Only with import=key or import=root-key", schema: {type: string, maxLength: 256}}
        - {name: description, in: query, description: "The description of a key, unless it has one here. Only with import=key or import=root-key", schema: {type: string, maxLength: 256}}
        - {name: parts, in: query, description: "Which of MinIO's policies the policy consists of (store/identity/minio_parts.h). Only with import", schema: {type: string}}
        - {name: revoke, in: query, allowEmptyValue: true, description: "Disable the user or group, or remove the key. Only with import", schema: {type: boolean}}
        - {name: check, in: query, allowEmptyValue: true, description: "Change nothing. Only with import", schema: {type: boolean}}
        - {name: unique, in: query, deprecated: true, allowEmptyValue: true, description: "It has no effect", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string}
                policy: {type: string, description: "An IAM policy, as text"}
                account: {type: string, description: "Create the user within this account, such as root. Not with update or import"}
                kind: {type: string, description: "Of an account: tenant, or by default colleague. With update, it changes the kind and keeps the policy. Not with import"}
                attach: {type: string, description: "With account or update: managed or ready-made policies, separated by commas. Not with import"}
                detach: {type: string, description: "Names or ARNs of attached policies, separated by commas. An update with attach or detach keeps the user's own policy unless it has the member policy. Only with update"}
                access_key: {type: string, description: "Random if it is left out. Not with update or import"}
                secret_key: {type: string, description: "Not with update"}
                source: {type: string, description: "A name for the MinIO that the item comes from. Only with import"}
                user: {type: string, description: "The user of a key. Only with import=key or import=root-key"}
                expires: {type: string, description: "When a key expires. Only with import=key or import=root-key"}
                removed: {type: string, description: "It has no effect"}
                groups: {type: array, items: {type: string}, description: "The groups of a user. Only with import=user"}
      responses:
        "200":
          description: The secret is shown this once; with update, {} or a warning
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: "#/components/schemas/NewKey"}
                  - {$ref: "#/components/schemas/Nothing"}
                  - {type: object, required: [change], properties: {change: {enum: [none, created, updated, revoked]}, removed: {type: boolean, description: "The user, policy or key was removed here, and stays so"}, rights: {type: string, description: "With compare or differs: a JSON array of the policies that apply here, or empty"}, differs: {type: boolean, description: "The policy of this name here is another one"}}}
                  - type: object
                    required: [warning]
                    properties:
                      warning: {type: string, description: "The user's other policies, which stay in force"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminUserRemove
      tags: [users]
      summary: Remove a user or role, or an account without buckets, users and roles
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "412": {$ref: "#/components/responses/Error"}
  /-/access/who:
    get:
      operationId: AdminAccessWho
      tags: [users]
      summary: Who may read, write, delete or list at a place, and by which rule
      parameters:
        - {name: resource, in: query, required: true, description: "s3://BUCKET, s3://BUCKET/PREFIX/ or s3://BUCKET/KEY", schema: {type: string}}
      responses:
        "200":
          description: Everybody who has at least one of these rights. Only a whole bucket has the right to list
          content: {application/json: {schema: {$ref: "#/components/schemas/AccessWho"}}}
        "404": {$ref: "#/components/responses/Error"}
  /-/access/can:
    get:
      operationId: AdminAccessCan
      tags: [users]
      summary: Whether a user may do an action on a resource, and by which rule
      parameters:
        - {name: user, in: query, required: true, description: "A user, a role, device/NAME, an access key, root or anonymous", schema: {type: string}}
        - {name: action, in: query, required: true, schema: {type: string}}
        - {name: resource, in: query, required: true, description: "s3://BUCKET[/KEY], an ARN, or *", schema: {type: string}}
      responses:
        "200":
          description: The answer for a request from the caller's address, with the caller's protocol
          content: {application/json: {schema: {$ref: "#/components/schemas/AccessCan"}}}
        "404": {$ref: "#/components/responses/Error"}
  /-/apply:
    post:
      operationId: AdminApply
      tags: [users]
      summary: Judge a bucket, or create or update a user, of the file of godwit apply (docs/reference/APPLY.md)
      description: Only for a permanent key of root. A request about a bucket changes nothing, except with retain or applied.
      parameters:
        - {name: bucket, in: query, description: "Give either this or user. Not with user", schema: {type: string}}
        - {name: user, in: query, description: "Its name in root's account", schema: {type: string}}
        - {name: check, in: query, allowEmptyValue: true, description: "Change nothing", schema: {type: boolean}}
        - {name: more, in: query, allowEmptyValue: true, description: "The request for another user follows, so a success does not wait until all servers have the change. The last request waits for all of them. Only with user", schema: {type: boolean}}
        - {name: ec, in: query, description: "What the bucket is to get. Only with bucket. Not with retain", schema: {type: string}}
        - {name: compression, in: query, description: "What the bucket is to get. Only with bucket. Not with retain", schema: {type: string}}
        - {name: unversioned, in: query, allowEmptyValue: true, description: "The bucket is to have no versioning. Only with bucket. Not with retain", schema: {type: boolean}}
        - {name: applied, in: query, allowEmptyValue: true, description: "Note that the bucket has got the values in the body. Only with bucket. Not with check", schema: {type: boolean}}
        - {name: retain, in: query, allowEmptyValue: true, description: "Give each version the governance retention that it would lose by the policy in the body. Only with bucket. Not with check", schema: {type: boolean}}
        - {name: slice, in: query, description: "Look at so many versions, and at the rest of the last one's key. Any counts are then of these. Unless the answer's slice_next is empty, more follow. Only with retain", schema: {type: integer, minimum: 1}}
        - {name: slice-after, in: query, description: "The slice_next of the previous answer. Only with retain", schema: {type: string, maxLength: 1024}}
      requestBody:
        description: "With retain, the body is the bucket's next policy instead"
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                policy: {description: "Of a bucket, docs/policy.schema.json; of a user, the text of an IAM policy"}
                keys: {type: array, items: {type: object, additionalProperties: false, required: [access_key, secret_key], properties: {access_key: {type: string}, secret_key: {type: string}}}, description: "Only with user"}
                versioning: {description: "As in the file. Only with bucket"}
                object_lock: {description: "As in the file. Only with bucket"}
                retention: {description: "As in the file. Only with bucket"}
                encryption: {description: "As in the file. Only with bucket"}
                kms_key: {description: "As in the file. Only with bucket"}
                public_read: {description: "As in the file. Only with bucket"}
                compression: {description: "As in the file. Only with bucket"}
                ec: {description: "As in the file. Only with bucket"}
                bucket_policy: {description: "As in the file. Only with bucket"}
                cors: {description: "As in the file. Only with bucket"}
                lifecycle: {description: "As in the file. Only with bucket"}
      responses:
        "200":
          description: How it was before the request
          content:
            application/json:
              schema:
                type: object
                required: [exists, document]
                properties:
                  exists: {type: boolean}
                  document: {type: string, description: "The text of its policy, or empty"}
                  repeated: {type: object, description: "True for each member of the body that has been applied with this value before, so that a later change of it stays"}
                  unnoted: {type: boolean, description: The body has a value that is not noted as applied}
                  can_retain: {type: boolean, description: The server knows the parameter retain}
                  slice_next: {type: string, description: "Where the next slice begins; empty after the last one"}
                  ec: {type: string, description: "As it was set for the bucket, or default"}
                  compression: {type: string, description: "Likewise"}
                  settings: {type: object, description: "The bucket's versioning, object-lock, encryption, cors, lifecycle and publicAccessBlock as S3's documents, or empty; and an empty acl unless that is public"}
                  unknown_principals: {type: array, items: {type: object, required: [user, warning]}, description: "Those in bucket_policy that name nobody; user is who would have that ARN in root's account, or empty; denied is true in a new Deny"}
                  changes: {type: string, description: "A line for each of the user's keys that is added or changed"}
                  warnings: {type: string, description: "A line for each thing about the user that stays as it is"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/groups:
    get:
      operationId: AdminGroups
      tags: [users]
      summary: All groups, with their policies and members
      parameters:
        - {name: name, in: query, description: "Only the group that this name means", schema: {type: string}}
        - {name: removal, in: query, allowEmptyValue: true, description: "Add the notices that its removal would give. Only with name", schema: {type: boolean}}
      responses:
        "200":
          description: In order of their names
          content:
            application/json:
              schema:
                type: object
                required: [groups]
                properties:
                  name_warning: {$ref: "#/components/schemas/NameWarning"}
                  groups:
                    type: array
                    items:
                      type: object
                      required: [name, created_ms, policy, members]
                      properties:
                        name: {type: string}
                        created_ms: {type: integer}
                        policy: {type: string, description: "An IAM policy, as text; \"\": none; of ACCOUNT/NAME, which the IAM API made, all that it keeps of it"}
                        imported: {type: boolean, description: It came from MinIO}
                        state: {enum: [active, disabled]}
                        members: {type: array, items: {type: string}}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminGroupPut
      tags: [users]
      summary: Make a group, or (update) give one another policy. A group /NAME or ACCOUNT/NAME holds users, any other holds accounts
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: update, in: query, allowEmptyValue: true, description: "Replace the policy of an existing group", schema: {type: boolean}}
      requestBody:
        description: "The policy; empty for none"
        content: {application/json: {schema: {type: object}}}
      responses:
        "200": {$ref: "#/components/responses/GroupChanged"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminGroupRemove
      tags: [users]
      summary: Remove a group, also one of an account (ACCOUNT/NAME); its members stay
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/GroupChanged"}
        "404": {$ref: "#/components/responses/Error"}
  /-/groups/members:
    post:
      operationId: AdminGroupJoin
      tags: [users]
      summary: Let a user be in a group
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: user, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminGroupLeave
      tags: [users]
      summary: Let a user be in a group no more
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: user, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/GroupChanged"}
        "404": {$ref: "#/components/responses/Error"}
  /-/keys:
    get:
      operationId: AdminKeys
      tags: [users]
      summary: Access keys of a user, without secrets
      parameters:
        - {name: user, in: query, description: "NAME, ACCOUNT/NAME or root. It must come alone", schema: {type: string}}
        - {name: all, in: query, allowEmptyValue: true, description: "The keys of all users. It must come alone", schema: {type: boolean}}
        - {name: own, in: query, allowEmptyValue: true, description: "The keys of the person who signed in; needs no permission", schema: {type: boolean}}
      responses:
        "200":
          description: Root's configured keys are included only once they are rotated
          content:
            application/json:
              schema:
                type: object
                required: [keys]
                properties:
                  keys:
                    type: array
                    items:
                      type: object
                      required: [access_key, created_ms]
                      properties:
                        access_key: {type: string}
                        user: {type: string, description: "\"/\" is root"}
                        state: {enum: [active, disabled, expired, unreadable], description: "unreadable: this server cannot decrypt the secret"}
                        key_policy: {type: string, description: "\"\": none"}
                        expires_ms: {type: integer, description: "0: never"}
                        imported: {type: boolean, description: "It was a service account in MinIO"}
                        used_ms: {type: integer, description: "Up to ten minutes before the last use; 0: none is recorded"}
                        created_ms: {$ref: "#/components/schemas/Ms"}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminKeyPut
      tags: [users]
      summary: Create a key for a user, or (rotate) the successor of a key
      parameters:
        - {name: own, in: query, allowEmptyValue: true, description: "The key is for the person who signed in", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, description: "NAME, ACCOUNT/NAME or root. Not with own or rotate"}
                access_key: {type: string, description: "Random if it is left out"}
                secret_key: {type: string}
                key_policy: {type: string, description: "An IAM policy, as text, that narrows the key. Not with rotate"}
                expires: {type: string, description: "Such as 90d or 2030-06-01T00:00:00Z"}
                rotate: {type: string, minLength: 1, description: "The key to replace"}
                old_for: {type: string, description: "How long that key stays valid; 7d if it is left out. Only with rotate"}
      responses:
        "200":
          description: The secret is shown this once
          content: {application/json: {schema: {$ref: "#/components/schemas/NewKey"}}}
        "404": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminKeyRemove
      tags: [users]
      summary: Remove a key
      parameters:
        - {name: access_key, in: query, required: true, schema: {type: string}}
        - {name: own, in: query, allowEmptyValue: true, description: "It is a key of the person who signed in", schema: {type: boolean}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
  /-/master-keys:
    get:
      operationId: AdminMasterKeys
      tags: [buckets]
      summary: Named keys of encryption, by name and number
      responses:
        "200":
          description: No key itself ever leaves a server
          content:
            application/json:
              schema:
                type: object
                required: [root, keys]
                properties:
                  root:
                    type: object
                    required: [mark, source, changed_ms, clean, unclean, aside]
                    properties:
                      mark: {type: string, description: "Of the root key; empty: this server has none"}
                      source: {type: string}
                      changed_ms: {$ref: "#/components/schemas/Ms"}
                      clean: {type: boolean}
                      unclean: {type: array, items: {type: integer}, description: "Servers with traces of the one before"}
                      aside: {type: string, description: "What you must remove on this server: an old catalogue as for an erasure, or a master.key that a provided key has replaced"}
                      unused_key: {type: boolean, description: "This server's master.key keeps an unused key until the next rotation"}
                  secrets:
                    type: object
                    description: The secrets of access keys, event targets and site groups
                    required: [encrypting, plaintext, unreadable, clean, unclean, aside]
                    properties:
                      encrypting: {type: boolean, description: "New secrets are stored encrypted"}
                      plaintext: {type: integer, description: "Rows that are not encrypted yet"}
                      unreadable: {type: integer, description: "Rows that this server cannot decrypt"}
                      clean: {type: boolean, description: "No server's catalogue has a plaintext in any file"}
                      unclean: {type: array, items: {type: integer}, description: "Servers that still overwrite plaintext"}
                      aside: {type: string, description: "As of an erasure"}
                  keys: {type: array, items: {$ref: "#/components/schemas/MasterKey"}}
    post:
      operationId: AdminMasterKeySet
      tags: [buckets]
      summary: Make, rotate, disable or enable one
      parameters:
        - {name: name, in: query, schema: {type: string}}
        - {name: create, in: query, allowEmptyValue: true, description: "Nothing but name may come with it", schema: {type: boolean}}
        - {name: rotate, in: query, allowEmptyValue: true, description: "Nothing but name may come with it", schema: {type: boolean}}
        - {name: disable, in: query, allowEmptyValue: true, description: "Nothing but name may come with it", schema: {type: boolean}}
        - {name: enable, in: query, allowEmptyValue: true, description: "Nothing but name may come with it", schema: {type: boolean}}
        - {name: root, in: query, allowEmptyValue: true, description: "Replace the root key, which wraps the master keys. Nothing but accept-loss may come with it", schema: {type: boolean}}
        - {name: accept-loss, in: query, description: "Replace a lost root key although something was encrypted with it. Only with root", schema: {type: boolean}}
        - {name: save-root, in: query, allowEmptyValue: true, description: "Write the root key to DATA/master.key again, on every server. It must come alone", schema: {type: boolean}}
        - {name: confirm-root, in: query, allowEmptyValue: true, description: "Note that the operator keeps a copy of the present root key. It must come alone", schema: {type: boolean}}
      responses:
        "200":
          description: number is of the newest
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  number: {type: integer}
        "412": {$ref: "#/components/responses/Error"}
  /-/events:
    get:
      operationId: AdminEvents
      tags: [buckets]
      summary: Targets of events, and what waits for them
      responses:
        "200":
          description: "docs/operate/EVENTS.md"
          content:
            application/json:
              schema:
                type: object
                required: [targets]
                properties:
                  targets: {type: array, items: {$ref: "#/components/schemas/EventTarget"}}
    post:
      operationId: AdminEventTarget
      tags: [buckets]
      summary: Add a target, or change it
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, url]
              properties:
                name: {type: string}
                url: {type: string, description: "An HTTP endpoint or a message broker: docs/operate/EVENTS.md"}
                secret: {type: string, minLength: 16, maxLength: 256, description: "It signs the messages. Without it, an existing target keeps its own"}
                password: {type: string, description: "For a broker. If omitted, it is kept while scheme, user and hosts stay the same; an empty one removes it"}
                users: {type: string, description: "Who may send events to it (docs/reference/ACCESS.md), separated by commas, or *. If omitted, an existing target keeps its users"}
                room: {type: [integer, "null"], minimum: 1, maximum: 10000000, description: "The size of its queue. If omitted, an existing target keeps its size, and a new one gets 100000"}
      responses:
        "200":
          description: secret is that which a new target got, and is told once; else it is empty
          content:
            application/json:
              schema:
                type: object
                required: [name, secret]
                properties:
                  name: {type: string}
                  secret: {type: string}
        "400": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminEventTargetRemove
      tags: [buckets]
      summary: Remove a target that no bucket names
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "412": {$ref: "#/components/responses/Error"}
  /-/events/refused:
    get:
      operationId: AdminEventsRefused
      tags: [buckets]
      summary: Up to 1,000 events that a target has refused as invalid
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: after, in: query, description: "The next of the previous page", schema: {type: string}}
      responses:
        "200":
          description: "docs/operate/EVENTS.md"
          content:
            application/json:
              schema:
                type: object
                required: [total, refused]
                properties:
                  next: {type: string, description: Missing on the last page}
                  total: {$ref: "#/components/schemas/Count"}
                  refused:
                    type: array
                    items:
                      type: object
                      required: [id, refused_ms, reason]
                      properties:
                        id: {type: string}
                        event: {type: string}
                        time_ms: {$ref: "#/components/schemas/Ms"}
                        bucket: {type: string}
                        key: {type: string, description: Missing if the object was erased}
                        erased: {type: boolean}
                        refused_ms: {$ref: "#/components/schemas/Ms"}
                        reason: {type: string}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminEventRetry
      tags: [buckets]
      summary: Queue refused events again
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: id, in: query, required: true, description: "An event's id, or all", schema: {type: string}}
      responses:
        "200":
          description: The number of events
          content:
            application/json:
              schema:
                type: object
                required: [events]
                properties:
                  events: {$ref: "#/components/schemas/Count"}
        "404": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminEventDrop
      tags: [buckets]
      summary: Drop refused events
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: id, in: query, required: true, description: "An event's id, or all", schema: {type: string}}
      responses:
        "200":
          description: The number of events
          content:
            application/json:
              schema:
                type: object
                required: [events]
                properties:
                  events: {$ref: "#/components/schemas/Count"}
        "404": {$ref: "#/components/responses/Error"}
  /-/providers:
    get:
      operationId: AdminProviders
      tags: [users]
      summary: OpenID Connect providers and LDAP directories, with their rules
      responses:
        "200":
          description: "docs/operate/SIGNIN.md"
          content:
            application/json:
              schema:
                type: object
                required: [providers]
                properties:
                  providers: {type: array, items: {$ref: "#/components/schemas/Provider"}}
    post:
      operationId: AdminProviderPut
      tags: [users]
      summary: Add a provider without contacting it, or change its settings
      parameters:
        - {name: provider, in: query, description: "The name or issuer of the one to change. An empty text in the body removes a setting. `godwit provider --help` explains the settings. Not with sign_out", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string}
                url: {type: string, description: "The issuer, or ldaps://HOST or ldap://HOST"}
                ca: {type: string, description: "Certificates in PEM form"}
                timeout_ms: {type: integer, minimum: 0}
                clients: {type: array, items: {type: string}}
                client_secret: {type: string}
                jwks: {type: string, description: "A key set or its URL"}
                hosts: {type: string, description: "Other hosts of the keys and the token endpoint, separated by commas"}
                policy_claim: {type: string}
                scopes: {type: string}
                console: {type: boolean}
                starttls: {type: boolean}
                base: {type: string}
                bind_dn: {type: string}
                bind_password: {type: string, description: "It must be given again with a new url"}
                user_filter: {type: string}
                group_base: {type: string}
                nested: {type: boolean}
                keys: {type: boolean, description: "Its people may create access keys for themselves"}
                recheck_ms: {type: integer, minimum: 0}
                sign_out: {type: string, minLength: 1, description: "End the sessions of the person with this login name or subject. Only with provider. Nothing but provider may come with it"}
                provider: {type: string, description: "Its name or issuer. Only with sign_out"}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminProviderRemove
      tags: [users]
      summary: Remove a provider, and end the sessions that its rules gave
      parameters:
        - {name: provider, in: query, required: true, description: "Its name or issuer", schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
  /-/providers/rules:
    post:
      operationId: AdminProviderMap
      tags: [users]
      summary: Set the policies of a rule; an empty list removes the rule
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [provider, match, policies]
              properties:
                provider: {type: string, description: "Its name or issuer"}
                match: {type: string, description: "CLAIM=VALUE; for a directory, group=DN or user=DN"}
                policies: {type: array, items: {type: string, minLength: 1}, description: "An empty list removes the rule"}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
  /-/providers/test:
    post:
      operationId: AdminProviderTest
      tags: [users]
      summary: Check a token, a directory or one of its users, as a sign-in does
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                provider: {type: [string, "null"], description: "It is needed without a token"}
                token: {type: string, description: "Nothing but provider may come with it"}
                user: {type: [string, "null"], description: "A login name"}
                password: {type: string, description: "Only with user"}
      responses:
        "200":
          description: The checks that passed, and what the rules give
          content:
            application/json:
              schema:
                type: object
                required: [provider, checks, claims]
                properties:
                  provider: {type: string, description: "Its ARN, or a directory's name"}
                  subject: {type: string}
                  audience: {type: string}
                  checks: {type: array, items: {type: string}}
                  claims:
                    type: array
                    items:
                      type: object
                      required: [name, values]
                      properties:
                        name: {type: string}
                        values: {type: array, items: {type: string}}
                  rules: {type: array, items: {type: string}}
                  policies: {type: array, items: {type: string}}
                  refusal: {type: string, description: "Why the rules refuse the person, or empty"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
  /-/remotes:
    get:
      operationId: AdminRemotes
      tags: [buckets]
      summary: Other stores, to which buckets may be linked
      responses:
        "200":
          description: "docs/operate/LINKS.md"
          content:
            application/json:
              schema:
                type: object
                required: [remotes]
                properties:
                  remotes: {type: array, items: {$ref: "#/components/schemas/Remote"}}
    post:
      operationId: AdminRemotePut
      tags: [buckets]
      summary: Add another store, or change it, after its key was tried
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string, minLength: 1, maxLength: 63, description: "A new remote needs url, access_key and secret. An existing one keeps what is not named"}
                url: {type: string}
                region: {type: string, description: "By default the one that the store names, or else us-east-1"}
                access_key: {type: string}
                secret: {type: string}
                users: {type: string, description: "Who may replicate to it (docs/reference/ACCESS.md), separated by commas, or *"}
                accept: {type: [string, "null"], description: "What replicas may lose: ids,times in a store other than Godwit or MinIO, and locks in a bucket without Object Lock"}
                assume: {type: string, description: "What to assume where it cannot be tested: literal-keys, or nothing"}
                ca: {type: string, description: "The only CA certificates to trust for it, as PEM of up to 32 KiB. If it is empty, the system's are trusted"}
      responses:
        "200":
          description: The remote is stored
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RemoteStored"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminRemoteRemove
      tags: [buckets]
      summary: Remove one that no bucket is linked to
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "412": {$ref: "#/components/responses/Error"}
  /-/remotes/ca:
    post:
      operationId: AdminRemoteTrust
      tags: [buckets]
      summary: Replace only a remote's CA, after it was tried; for a site of a site group only root may
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, ca]
              properties:
                name: {type: string}
                ca: {type: string, description: "As PEM of up to 32 KiB. If it is empty, the system's CAs are trusted"}
      responses:
        "200":
          description: The CA is stored
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RemoteStored"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/remotes/accept:
    post:
      operationId: AdminRemoteAccept
      tags: [buckets]
      summary: Take the store that answers at a remote's address, and check the remote's links
      description: "docs/operate/REMOTES.md. The remote of a site cannot be accepted."
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200":
          description: The store and its buckets are the remote's now
          content:
            application/json:
              schema: {type: object, required: [name], properties: {name: {type: string}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/remotes/bucket:
    post:
      operationId: AdminRemoteBucket
      tags: [buckets]
      summary: Create a bucket at a remote unless it exists, and enable its versioning
      description: It uses the remote's access key. For a site of a site group only root may.
      parameters:
        - {name: name, in: query, required: true, description: "Of the remote", schema: {type: string}}
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: lock, in: query, description: "Give a new bucket Object Lock", schema: {type: boolean}}
      responses:
        "200":
          description: The bucket can be the destination of a link
          content:
            application/json:
              schema: {type: object, required: [created], properties: {created: {type: boolean}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/links:
    get:
      operationId: AdminLinks
      tags: [buckets]
      summary: Linked buckets, and what they still owe
      parameters:
        - {name: review, in: query, description: "Only this bucket", schema: {type: string}}
        - {name: removal, in: query, allowEmptyValue: true, description: "Give the notices that removing its link would. Only with review", schema: {type: boolean}}
        - {name: remote, in: query, description: "Of a link that this bucket is to get. Only with review", schema: {type: string, maxLength: 63}}
        - {name: target, in: query, description: "That link's destination. The answer has a notice if another bucket sends the same keys there. Only with remote", schema: {type: string, maxLength: 63}}
        - {name: prefix, in: query, description: "That link's prefix. Only with target", schema: {type: string, maxLength: 1024}}
      responses:
        "200":
          description: "docs/operate/LINKS.md"
          content:
            application/json:
              schema:
                type: object
                required: [links]
                properties:
                  links: {type: array, items: {$ref: "#/components/schemas/Link"}}
  /-/links/check:
    post:
      operationId: AdminLinkCheck
      tags: [buckets]
      summary: Compare a linked bucket with its remote, and send what is missing
      description: >-
        It starts the check, in place of one that is running. The check has ended when the
        link's check has at least this number and the state idle.
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: force, in: query, description: "Also send what would be withheld", schema: {type: boolean}}
      responses:
        "200":
          description: It has started
          content:
            application/json:
              schema: {type: object, required: [number], properties: {number: {type: integer}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
        "501": {$ref: "#/components/responses/Error"}
  /-/moves:
    get:
      operationId: AdminMoves
      tags: [buckets]
      summary: Buckets that are being moved in from other stores
      parameters:
        - {name: bucket, in: query, description: "Only the move of this bucket", schema: {type: string}}
        - {name: migration, in: query, description: "The name of a remote, which need not exist. The answer then has migration too", schema: {type: string}}
      responses:
        "200":
          description: "docs/start/MOVE.md"
          content:
            application/json:
              schema:
                type: object
                required: [moves]
                properties:
                  moves: {type: array, items: {$ref: "#/components/schemas/Move"}}
                  migration: {$ref: "#/components/schemas/Migration"}
        "412": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminMove
      tags: [buckets]
      summary: Start, switch, prove or end the move of a bucket
      description: >-
        It only records the request, which the leader's jobs carry out. The bucket must exist
        in both stores. It copies no bucket settings; godwit move does that by S3 requests.
        catch-up makes a last pass over a frozen store, and another that confirms it. Once that
        has set caught_up, cutover switches the bucket at once.
        keep-key makes the remote's key a further key of root, which only root may do, and
        answers with access_key and added; that is false if the key works here already.
        record stores that the migration from the remote has reached a stage, and is refused
        unless its moves show that.
      parameters:
        - {name: action, in: query, required: true, schema: {type: string, enum: [start, catch-up, cutover, switch, prove, end, keep-key, record]}}
        - {name: remote, in: query, required: true, schema: {type: string}}
        - {name: stage, in: query, description: "As in Migration. An earlier one than the recorded changes nothing. Only with action=record", schema: {type: string, enum: [open, proved, complete]}}
        - {name: bucket, in: query, description: "Every other action needs it. Not with action=keep-key or action=record", schema: {type: string}}
        - {name: force, in: query, description: "start: the caller has copied the settings again; switch: even if versions fail or settings have changed; prove: accept this store's side of conflicts; end: without a last pass. Not with action=keep-key or action=record", schema: {type: boolean}}
        - {name: rate, in: query, description: "The bytes a second that fetching and proofs may read; 0 means any. Without it, the rate stays. Only with action=start", schema: {type: integer, minimum: 0, maximum: 1099511627776}}
        - {name: all, in: query, allowEmptyValue: true, description: "start: all buckets of the remote are being moved, so a new one stops the switch. Not with action=keep-key or action=record", schema: {type: boolean}}
        - {name: rules, in: query, allowEmptyValue: true, description: "start: sets copies_rules. Not with action=keep-key or action=record", schema: {type: boolean}}
        - {name: no_events, in: query, deprecated: true, allowEmptyValue: true, description: "It has no effect", schema: {type: boolean}}
        - {name: left_out, in: query, description: "start: a line for each setting that the caller has not copied. Not with action=keep-key or action=record", schema: {type: string}}
        - {name: bytes, in: query, allowEmptyValue: true, description: "prove: compare all bytes too. Not with action=keep-key or action=record", schema: {type: boolean}}
      responses:
        "200":
          description: It is recorded
          content:
            application/json:
              schema: {type: object, properties: {access_key: {type: string}, added: {type: boolean}}}
        "403": {$ref: "#/components/responses/Error"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/moves/proof:
    get:
      operationId: AdminMoveProof
      tags: [buckets]
      summary: The last finished proof of a move, signed with the audit log's key
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
      responses:
        "200":
          description: >-
            A JSON Web Signature (Ed25519). Its payload has godwit ("move proof"), cluster, bucket,
            old_store, began, done, bytes_compared, complete, conflicts_accepted, and the members of MoveTally.
          content:
            application/jose: {schema: {type: string}}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/moves/source:
    get:
      operationId: AdminMoveSource
      tags: [buckets]
      summary: The buckets of a remote, or one setting of one of them
      parameters:
        - {name: remote, in: query, description: "It is required, except with count", schema: {type: string}}
        - {name: bucket, in: query, description: "Only with setting or space or count", schema: {type: string}}
        - {name: setting, in: query, description: "Only with bucket", schema: {type: string, enum: [versioning, object-lock, policy, lifecycle, cors, tagging, website, encryption, notification, replication, quota, acl, publicAccessBlock, ownershipControls, logging, inventory, uploads, rules]}}
        - {name: space, in: query, allowEmptyValue: true, description: "Measure the space that the move of the bucket needs here. Nothing but remote or bucket may come with it", schema: {type: boolean}}
        - {name: count, in: query, allowEmptyValue: true, description: "Compare MinIO's own count of the bucket's objects with the last pass of its move. Nothing but remote or bucket may come with it", schema: {type: boolean}}
        - {name: list, in: query, description: "The document is another Godwit's answer to GET /-/LIST. Not with bucket", schema: {type: string, enum: [usage, erasures, devices, "devices/groups"]}}
        - {name: after, in: query, description: "Where its page begins. Only with list=erasures or list=devices", schema: {type: string}}
        - {name: id, in: query, description: "One erasure, and the versions that it waits for. Only with list=erasures", schema: {type: integer, minimum: 1}}
      responses:
        "200":
          description: With space it has needed_bytes, and with count it has late and counted_ms. Without bucket and list it has buckets, and otherwise document
          content:
            application/json:
              schema:
                type: object
                properties:
                  buckets: {type: array, items: {type: object, properties: {name: {type: string}}}}
                  document: {type: string, description: "As S3 gives it, or for quota and rules as the store's admin API does; empty if there is none"}
                  minio: {type: boolean, description: "Present and true if the document is a policy from MinIO"}
                  late: {type: boolean, description: "The old store gives a count, and a proof would fail because of it"}
                  counted_ms: {type: integer, description: "The time of that count by the old store's clock, or 0"}
                  needed_bytes: {type: integer, description: "What the move has yet to store, including parity. Until its first pass has finished, this is an estimate that may be too low"}
                  spare_bytes: {type: integer, description: "What the drives can take before only the space for uploads is left. It is absent if a drive's space is unknown"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/classes:
    get:
      operationId: AdminClasses
      tags: [buckets]
      summary: List the storage classes
      responses:
        "200":
          description: "docs/operate/CLASSES.md"
          content:
            application/json:
              schema:
                type: object
                required: [classes]
                properties:
                  classes:
                    type: array
                    items:
                      type: object
                      required: [name, state, trouble]
                      properties:
                        state: {enum: [open, emptying, empty]}
                        trouble: {type: string, description: "Why moves are failing, or empty"}
                        read_trouble: {type: string, description: "Why this server's reads from the remote are failing, or empty"}
                        rules_unread: {type: boolean, description: "The remote refuses to show its lifecycle rules or its bucket's policy"}
                      oneOf:
                        - required: [ec, drives, label]
                        - required: [remote, bucket, prefix, piece_bytes, keep_ms, read_max, check_ms, checked_ms, runs, bytes, to_delete, missing]
    post:
      operationId: AdminClassPut
      tags: [buckets]
      summary: Add a class, or reopen it and change its settings
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: ec, in: query, description: "An erasure code, K+M or K+L+G", schema: {type: string}}
        - {name: drives, in: query, description: "A label of drives, which the class reserves; otherwise zones, separated by commas", schema: {type: string}}
        - {name: remote, in: query, description: "Instead of ec and drives", schema: {type: string}}
        - {name: bucket, in: query, description: "The remote's bucket", schema: {type: string}}
        - {name: keep, in: query, description: "How long unused data stays at the remote; default 7d", schema: {type: string}}
        - {name: read-max, in: query, description: "The size that each server may read in a day; default 0, no limit", schema: {type: string}}
        - {name: check-every, in: query, description: "The time between comparisons with the remote; default 7d", schema: {type: string}}
        - {name: piece-bytes, in: query, description: "A power of two from 1MiB to 4GiB; default 128MiB", schema: {type: string}}
      responses:
        "200":
          description: It is done
          content:
            application/json:
              schema:
                type: object
                properties:
                  warning: {type: string, description: "Which failures the data will no longer survive"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminClassRemove
      tags: [buckets]
      summary: Remove an empty class
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/classes/empty:
    post:
      operationId: AdminClassEmpty
      tags: [buckets]
      summary: Close a class and move its objects out in the background
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: keep, in: query, description: "How long unused data stays at the remote; default 7d", schema: {type: string}}
        - {name: read-max, in: query, description: "The size that each server may read in a day; default 0, no limit", schema: {type: string}}
        - {name: check-every, in: query, description: "The time between comparisons with the remote; default 7d", schema: {type: string}}
        - {name: piece-bytes, in: query, description: "A power of two from 1MiB to 4GiB; default 128MiB", schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
  /-/classes/check:
    post:
      operationId: AdminClassCheck
      tags: [buckets]
      summary: Compare a class's remote with the catalogue and delete its unknown data; checked_ms is 0 until that has ended
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200":
          description: The comparison is requested
          content:
            application/json:
              schema:
                type: object
                properties:
                  warning: {type: string, description: "Why the remote cannot be listed now; the server keeps trying"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/site:
    get:
      operationId: AdminSite
      tags: [buckets]
      summary: The sites of this cluster's group, and how far they agree
      parameters:
        - {name: alone, in: query, allowEmptyValue: true, description: "Report only on this cluster", schema: {type: boolean}}
      responses:
        "200":
          description: "docs/operate/SITES.md"
          content:
            application/json:
              schema:
                type: object
                required: [cluster, digest, owed, trouble, sites]
                properties:
                  cluster: {type: string}
                  digest: {type: integer, description: "Equal at sites that know the same changes"}
                  shares_rules: {type: boolean, description: "True in a group, once it has been upgraded from release 0.8.0"}
                  can_block_sse_c: {type: boolean, description: "Always true"}
                  takes_patterns: {type: boolean, description: "True once all its servers can read a rule with a pattern"}
                  owed: {type: integer, description: "Changes that this cluster has yet to send or apply"}
                  unchecked: {type: integer, description: "Buckets whose link to the other sites is yet to be made or checked"}
                  trouble: {type: string}
                  sites:
                    type: array
                    items:
                      type: object
                      required: [id, url, own, state, owed, trouble]
                      properties:
                        id: {type: string}
                        url: {type: string}
                        own: {type: boolean}
                        state: {type: string, enum: [synced, syncing, failing, unreachable]}
                        owed: {type: integer}
                        trouble: {type: string}
    post:
      operationId: AdminSiteJoin
      tags: [buckets]
      summary: Join the site group of another cluster, or change this site's address; only root may
      parameters:
        - {name: erasures_timeout_ms, in: query, description: "How long a site that returns may look for what the group has erased", schema: {type: integer, minimum: 0, maximum: 86400000, default: 15000}}
        - {name: report, in: query, deprecated: true, allowEmptyValue: true, description: "It has no effect", schema: {type: boolean}}
        - {name: share-rules, in: query, deprecated: true, allowEmptyValue: true, description: "It has no effect", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [url, region, access_key, secret, own_url]
              properties:
                url: {type: string, minLength: 1, maxLength: 1024}
                region: {type: string, minLength: 1, maxLength: 63}
                access_key: {type: string, minLength: 1, maxLength: 128, description: "Of root at the other cluster"}
                secret: {type: string, minLength: 1, maxLength: 128}
                own_url: {type: string, minLength: 1, maxLength: 1024, description: "Where the other sites reach this cluster"}
                ca: {type: [string, "null"], description: "The CA certificates for url, as PEM. Default: the system's"}
                own_ca: {type: [string, "null"], description: "The same for own_url. Default: the CA of --tls auto if it fits, or else the system's"}
      responses:
        "200":
          description: "docs/operate/SITES.md"
          content:
            application/json:
              schema:
                type: object
                properties:
                  revoked: {type: array, items: {type: string}, description: "What one side had revoked, and the other now loses"}
                  address: {type: string, description: "The new address of a site that was in the group already"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminSiteLeave
      tags: [buckets]
      summary: Take a site out of the group; only root may
      parameters:
        - {name: id, in: query, description: "Default: this cluster", schema: {type: string, minLength: 1}}
        - {name: force, in: query, description: "Even if a site is behind or unreachable", schema: {type: boolean}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/site/rotate:
    post:
      operationId: AdminSiteRotate
      tags: [buckets]
      summary: Have all sites replace the secrets with which they sign; only root may
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "412": {$ref: "#/components/responses/Error"}
  /-/site/rules:
    get:
      operationId: AdminSiteRules
      tags: [buckets]
      summary: "Between sites: the buckets and their rules"
      responses:
        "200":
          description: "docs/internals/WIRE.md"
          content:
            application/octet-stream: {}
        "412": {$ref: "#/components/responses/Error"}
  /-/site/devices:
    get:
      operationId: AdminSiteDevices
      tags: [buckets]
      summary: "Between sites: the devices that may hold data from before an erasure"
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: device, in: query, schema: {type: string}}
        - {name: age, in: query, description: "Of the erasure, in milliseconds", schema: {type: integer, minimum: 0}}
        - {name: selector, in: query, description: "1 version, 2 key, 3 prefix, 4 subject, 5 device", schema: {type: integer, minimum: 1, maximum: 5}}
        - {name: key, in: query, schema: {type: string}}
        - {name: pattern, in: query, description: "It replaces the prefix in key. Only with selector", schema: {type: string, maxLength: 1024}}
        - {name: selection, in: query, description: "Its digest, as in a device's orders; absent for an export", schema: {type: string}}
        - {name: ca, in: query, description: "The fingerprint of a CA's key. It asks instead for the unfinished erasures of that CA's device, whose prefix is in key. Nothing but bucket or device or key or number may come with it", schema: {type: string}}
        - {name: number, in: query, description: "Of that device. Only with ca", schema: {type: integer, minimum: 0}}
        - {name: enrolled, in: query, allowEmptyValue: true, description: "Ask instead for the bucket's devices that have reported since their enrolment. Nothing but bucket may come with it", schema: {type: boolean}}
      responses:
        "200":
          description: "As in the member left of an erasure"
          content:
            application/json:
              schema:
                type: object
                anyOf: [{required: [devices, revoked_devices, device_names]}, {required: [former]}, {required: [enrolled]}]
                properties:
                  enrolled: {type: array, items: {type: object, required: [place, age_ms]}, description: "The name and prefix of each, and the age of its enrolment"}
                  former: {type: object, description: "As in a device's orders"}
                  devices: {type: integer}
                  revoked_devices: {type: integer}
                  device_names: {type: array, maxItems: 10, items: {type: string}}
                  in_transit: {type: boolean}
                  counts_prefix: {type: boolean, description: "The counts hold for an erasure by prefix too"}
                  kept: {$ref: "#/components/schemas/KeptLeft"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
  /-/site/items:
    get:
      operationId: AdminSiteOffer
      tags: [buckets]
      summary: "Between sites: everything that the group shares, with secret keys"
      parameters:
        - {name: stored, in: query, allowEmptyValue: true, description: "For a site of the group that catches up, and not for a join", schema: {type: boolean}}
        - {name: rules, in: query, deprecated: true, allowEmptyValue: true, description: "It has no effect", schema: {type: boolean}}
      responses:
        "200":
          description: "docs/internals/WIRE.md"
          content:
            application/octet-stream: {}
        "412": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminSiteTake
      tags: [buckets]
      summary: "Between sites: changed items"
      requestBody:
        description: "See docs/internals/WIRE.md"
        content: {application/octet-stream: {}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Error"}
  /-/site/invite:
    post:
      operationId: AdminSiteInvite
      tags: [buckets]
      summary: "Between sites: accept the key of a cluster that joins"
      parameters:
        - {name: bucket, in: query, description: "Instead say which of its versions are erased", schema: {type: string}}
      requestBody:
        description: "See docs/internals/WIRE.md"
        content: {application/octet-stream: {}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/usage:
    get:
      operationId: AdminUsage
      tags: [buckets]
      summary: What each bucket and account holds, and its limits
      responses:
        "200":
          description: "Both lists are sorted by name; see docs/operate/LIMITS.md"
          content:
            application/json:
              schema:
                type: object
                required: [buckets, accounts]
                properties:
                  buckets: {type: array, items: {$ref: "#/components/schemas/Usage"}}
                  accounts: {type: array, items: {$ref: "#/components/schemas/Usage"}}
  /-/limits:
    post:
      operationId: AdminLimitSet
      tags: [buckets]
      summary: Change the limits of a bucket or an account
      description: A limit that is not named stays as it is. The value 0 removes one.
      parameters:
        - {name: bucket, in: query, description: "Give either this or account", schema: {type: string}}
        - {name: account, in: query, description: "As /-/usage names it", schema: {type: string}}
        - {name: bytes, in: query, schema: {type: integer, minimum: 0}}
        - {name: objects, in: query, schema: {type: integer, minimum: 0}}
        - {name: warn_at, in: query, description: "Percent of bytes or objects", schema: {type: integer, minimum: 0, maximum: 100}}
        - {name: requests, in: query, description: "Requests a second", schema: {type: integer, minimum: 0}}
        - {name: upload, in: query, description: "Bytes a second", schema: {type: integer, minimum: 0}}
        - {name: download, in: query, description: "Bytes a second", schema: {type: integer, minimum: 0}}
      responses:
        "200":
          description: The limits are stored
          content:
            application/json:
              schema:
                type: object
                required: [counted]
                properties:
                  counted: {type: boolean, description: "False while limits of bytes and objects wait for the store to be counted"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "501": {$ref: "#/components/responses/Error"}
  /-/audit:
    get:
      operationId: AdminAudit
      tags: [audit]
      summary: Entries of the log, a line each; or (state) its settings
      parameters:
        - {name: state, in: query, allowEmptyValue: true, description: "Show the log's state instead of its lines", schema: {type: boolean}}
        - {name: sign, in: query, allowEmptyValue: true, description: "Sign the last entry first. Only with state. Nothing but state may come with it", schema: {type: boolean}}
        - {name: account, in: query, description: "A name to look up. Only with state. Nothing but state may come with it", schema: {type: string}}
        - {name: verify, in: query, description: "Check one page on the way to the checkpoint with this number. Only with state", schema: {type: integer, minimum: 1}}
        - {name: resume, in: query, description: "That member of the previous answer. Only with verify", schema: {type: string}}
        - {name: rotated, in: query, allowEmptyValue: true, description: "Accept up to 16 signing keys. Only with verify", schema: {type: boolean}}
        - {name: after, in: query, description: "Behind this number; without it, from the head on. Not with state or since", schema: {type: integer, minimum: 0}}
        - {name: since, in: query, description: "From the last checkpoint before this time on, in milliseconds. Not with state", schema: {type: integer, minimum: 0}}
        - {name: containing, in: query, description: "Leave out the checkpoints, and the entries whose texts lack one of these words, whatever the case of A to Z. The first and the last entry of the page stay, so that the reader can go on from them. Only with after or since", schema: {type: string, maxLength: 2048}}
        - {name: max, in: query, description: "The entries of a page. Only with verify or without state", schema: {type: integer, minimum: 1, maximum: 5000, default: 1000}}
      responses:
        "200":
          description: What is hashed and signed stands in meta/tables/audit/audit_entry.h
          content:
            application/json: {schema: {$ref: "#/components/schemas/AuditState"}}
            application/x-ndjson: {schema: {$ref: "#/components/schemas/AuditLine"}}
    post:
      operationId: AdminAuditSet
      tags: [audit]
      summary: What is told and how long it is kept; or (checkpoint) sign the last entry
      parameters:
        - {name: level, in: query, schema: {type: string, enum: [none, denied, writes, all]}}
        - {name: keys, in: query, schema: {type: string, enum: [plain, hashed]}}
        - {name: keep_ms, in: query, description: "0 means for ever", schema: {type: integer, minimum: 0}}
        - {name: checkpoint, in: query, allowEmptyValue: true, description: "Sign the last entry", schema: {type: boolean}}
      responses:
        "200":
          description: The number of the entry that was signed, or nothing
          content:
            application/json:
              schema:
                type: object
                properties:
                  checkpoint: {type: integer}
        "400": {$ref: "#/components/responses/Error"}
  /-/policy:
    get:
      operationId: AdminPolicy
      tags: [buckets]
      summary: The policy of a bucket; with a key, what it means for its versions
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
        - {name: removal, in: query, allowEmptyValue: true, description: "Add the notices that its removal would give", schema: {type: boolean}}
        - {name: key, in: query, description: "Say what the policy means for each version of this key", schema: {type: string}}
      responses:
        "200":
          description: The document (docs/policy.schema.json) or null; or the versions
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    required: [bucket, policy]
                    properties: {bucket: {type: string}, policy: {type: [object, "null"]}}
                  - type: object
                    required: [bucket, key, rules, listed, now_ms]
                    properties:
                      listed: {type: array, items: {$ref: "#/components/schemas/Judged"}}
                      versions_hidden: {type: boolean, description: "The caller may neither list nor read the object, so listed is empty"}
    post:
      operationId: AdminPolicyPut
      tags: [buckets]
      summary: Let a policy hold for the bucket that it names
      parameters:
        - {name: dry-run, in: query, allowEmptyValue: true, description: "Only say what it would mean. godwit:AdminPolicy is enough for that, but then versions are listed and counted only for a caller who may list them", schema: {type: boolean}}
        - {name: after, in: query, description: "The next of the previous answer, to get only more of what it lists. Only with dry-run", schema: {type: string}}
        - {name: copied, in: query, allowEmptyValue: true, description: "The body is a policy as another store has stored it, and keeps that meaning", schema: {type: boolean}}
        - {name: slice, in: query, description: "Look at so many versions, and at the rest of the last one's key. Any counts are then of these. Unless the answer's slice_next is empty, more follow. Only with dry-run", schema: {type: integer, minimum: 1}}
        - {name: slice-after, in: query, description: "The slice_next of the previous answer. Only with dry-run", schema: {type: string, maxLength: 1024}}
      requestBody:
        description: "docs/policy.schema.json"
        content: {application/json: {schema: {type: object}}}
      responses:
        "200":
          description: Nothing, or what a dry run found
          content:
            application/json:
              schema:
                anyOf:
                  - {type: object}
                  - type: object
                    required: [bucket, locks, weakens, outside, refused, listed, next, now_ms]
                  - type: object
                    required: [bucket, locks, weakens, outside, refused, listed, next, now_ms, versions, held, retained, due, due_bytes, elsewhere, recoded, unsealed]
                    properties:
                      due_in_day: {type: integer, description: "Versions that are not due yet, but would be within a day"}
                      due_later: {type: integer, description: "Versions that would be due after that"}
                      without_purpose: {type: integer, description: "Versions that have none of the purposes that a rule demands"}
                      refused: {type: array, description: "Why apply would refuse it as things are", items: {type: string}}
                      listed: {type: array, items: {$ref: "#/components/schemas/Judged"}}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminPolicyRemove
      tags: [buckets]
      summary: The bucket has no policy any more
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "412": {$ref: "#/components/responses/Error"}
  /-/erasures:
    get:
      operationId: AdminErasures
      tags: [erasures]
      summary: What was asked to be erased for ever, and how far it is
      parameters:
        - {name: id, in: query, description: "Only this one. Not with after or max", schema: {type: integer, minimum: 1}}
        - {name: left, in: query, description: "Say what it has not reached. The value all scans the bucket. Only with id", schema: {type: string, enum: [devices, all]}}
        - {name: replicas, in: query, allowEmptyValue: true, description: "If it is finished, ask the bucket's remotes, as for a receipt. Only with id", schema: {type: boolean}}
        - {name: after, in: query, schema: {type: integer, minimum: 0}}
        - {name: max, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
      responses:
        "200":
          description: By number
          content:
            application/json:
              schema:
                type: object
                required: [erasures]
                properties:
                  erasures: {type: array, items: {$ref: "#/components/schemas/Erasure"}}
                  replicas: {type: string, description: "One of none, confirmed, sent and not verified, pending, incomplete and unknown"}
                  replicas_may_remain: {type: array, items: {type: string}}
                  replicas_confirmed_at: {type: array, items: {type: string}}
                  replicas_passed_on_by: {type: array, items: {type: string}}
                  copies_remain: {type: boolean, description: "With left=all, if the erasure has left data to copies: whether one is still stored"}
                  copies: {type: array, description: "Up to 20 of them, as far as the caller may list them", items: {type: string}}
                  folder_remains: {type: boolean, description: "With left, of one key: the folder of that name has other objects"}
                  old_store: {type: string, description: "As in the receipt"}
                  report: {type: string, description: "With left: what is not erased, in lines of text"}
                  gathered_lines_may_remain: {type: boolean, description: "With left, and in the receipt: the erased keys are under a gather rule, whose objects may hold their content too"}
                  locked:
                    type: object
                    description: With left, and in an interim receipt. Without s3:ListBucketVersions, only the receipt names versions.
                    required: [held, retained, versions]
                    properties:
                      versions: {type: array, maxItems: 1000, items: {type: object, required: [key, version, legal_hold, until_ms]}}
                  left:
                    type: object
                    required: [devices, device_names]
                    properties:
                      devices: {type: integer, description: "Devices of the bucket that have not reported the delivery of all that they held at the request, or have not confirmed the erasure. For a prefix, only those count that deliver below it. It is 0 for one key. An erasure of a key or a prefix has left only if something is left."}
                      revoked_devices: {type: integer, description: "The same for revoked devices"}
                      device_names: {type: array, maxItems: 10, items: {type: string}}
                      devices_not_counted_at: {type: array, items: {type: string}, description: "The URLs of sites, two-way links and a migration's old store, whose devices are missing from these counts"}
                      unreachable_sites: {type: integer, description: "How many of those may yet answer"}
                      in_transit: {type: boolean, description: "Another site has such devices, and has yet to send versions of the bucket"}
                      kept: {$ref: "#/components/schemas/KeptLeft"}
                      later_versions: {type: integer, description: "Versions of the subject or of a device that arrived after the request"}
                      unsorted_versions: {type: integer, description: "Objects of gathered readings that are not sorted by the field"}
                      unsorted_key: {type: string, description: "The first of them. All such examples need s3:ListBucketVersions"}
                      joint_versions: {type: integer, description: "Versions whose field has the value among others, between commas"}
                      joint_key: {type: string, description: "The first of them"}
                      encoded_versions: {type: integer, description: "Versions whose field has the value in another encoding: RFC 2047, percent signs or Latin-1"}
                      encoded_key: {type: string, description: "The first of them"}
                      unmarked_versions: {type: integer, description: "Versions below the prefix of an erased device that no device has marked"}
                      unmarked_key: {type: string, description: "The first of them"}
                      scan_cut_short: {type: boolean, description: "The scan ended after 20 seconds, so the counts may be too low"}
    post:
      operationId: AdminErase
      tags: [erasures]
      summary: Erase by key, prefix, metadata or device
      description: A bucket and one of key (with version), prefix, field with value, subject, and device; or start alone.
      parameters:
        - {name: start, in: query, description: "The id of a finished erasure whose start_ms is not 0: remove its traces now. It must come alone", schema: {type: integer, minimum: 1}}
        - {name: bucket, in: query, schema: {type: string, maxLength: 63}}
        - {name: key, in: query, schema: {type: string, maxLength: 1024}}
        - {name: version, in: query, description: "Only with key", schema: {type: string}}
        - {name: hide-older, in: query, allowEmptyValue: true, description: "Let no older version become current. Only with version or without key", schema: {type: boolean}}
        - {name: prefix, in: query, schema: {type: string, maxLength: 1024}}
        - {name: pattern, in: query, description: "Folders, of which each * stands for any one, such as fleet/*/cam/", schema: {type: string, maxLength: 1024}}
        - {name: field, in: query, description: "A name of metadata", schema: {type: string, maxLength: 128}}
        - {name: value, in: query, description: "It belongs to field. An empty value selects the objects whose field is empty", schema: {type: string, maxLength: 1024}}
        - {name: subject, in: query, description: "A value of the metadata that the bucket's policy names", schema: {type: string, minLength: 1, maxLength: 1024}}
        - {name: device, in: query, schema: {type: string, maxLength: 1024}}
        - {name: reason, in: query, schema: {type: string, maxLength: 1024}}
        - {name: dry-run, in: query, allowEmptyValue: true, description: "Only say what it would erase", schema: {type: boolean}}
        - {name: preview, in: query, description: "That member of a dry run's first slice. The answer is 412 if the erasure would cover a later version, upload or link. Not with dry-run", schema: {type: string}}
        - {name: names, in: query, description: "How many versions to name, if the caller has s3:ListBucketVersions. Only with dry-run", schema: {type: integer, minimum: 0, maximum: 1000}}
        - {name: slice, in: query, description: "Look at so many versions, and at the rest of the last one's key. Any counts are then of these. Unless the answer's slice_next is empty, more follow. Only with dry-run", schema: {type: integer, minimum: 1}}
        - {name: slice-after, in: query, description: "The slice_next of the previous answer. Only with dry-run", schema: {type: string, maxLength: 1024}}
      responses:
        "200":
          description: Its number, or what a dry run found; it counts keys as if no copy had them
          content:
            application/json:
              schema:
                anyOf:
                  - {type: object, required: [id], properties: {id: {type: integer}}}
                  - type: object
                    required: [versions, keys_destroyed, bytes, held, retained, uploads]
                    properties:
                      joint_versions: {type: integer, description: "As in left"}
                      beyond_folder: {type: integer, description: "Of a prefix that does not end in a slash: the versions and uploads that are neither that key nor in the folder of that name"}
                      folder_remains: {type: boolean, description: "As in an erasure"}
                      encoded_versions: {type: integer, description: "As in left"}
                      moves: {type: integer, description: "1 while the bucket is moved in, so that more may be covered"}
                      only_replicas: {type: boolean, description: "The key has no version here, but the remote of the bucket's link may have one"}
                      keeping_devices: {type: integer, description: "Devices whose kept recordings it would reach, if any"}
                      preview: {type: string, description: "For the parameter of that name"}
                      slice_next: {type: string}
                      names: {type: array, items: {type: object, required: [key, bytes, modified_ms, delete_marker, postponed]}}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminEraseCancel
      tags: [erasures]
      summary: Cancel one that is not done
      parameters:
        - {name: id, in: query, required: true, schema: {type: integer, minimum: 1}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "412": {$ref: "#/components/responses/Error"}
  /-/erasures/receipt:
    get:
      operationId: AdminEraseReceipt
      tags: [erasures]
      summary: The signed receipt; without an id the key that signs
      parameters:
        - {name: id, in: query, description: "Without it, the answer has only the public key", schema: {type: integer, minimum: 1}}
      responses:
        "200":
          description: >-
            A JWS in compact form, Ed25519; `godwit receipt verify` checks it. Its member old_store
            is "not erased" if the bucket was ever moved in from another store, "none" if it never
            was, and "unknown" if the bucket has been deleted since. Its member drives is "wiped" or
            "not wiped", as in Erasure. A receipt without that member makes no claim about the drives.
            docs/reference/REPLICATION.md explains its members that begin with replicas, and
            docs/reference/ERASURES.md its member catalogue_copies_may_remain. The receipt for a subject or a device has the
            member left, as in AdminErasures but without names.
          content:
            application/jose: {}
            application/json:
              schema: {type: object, required: [key], properties: {key: {type: string}}}
        "412": {$ref: "#/components/responses/Error"}
  /-/subject:
    get:
      operationId: AdminSubject
      tags: [erasures]
      summary: The versions whose metadata names a person
      description: A page may be empty and yet have a next one.
      parameters:
        - {name: bucket, in: query, required: true, schema: {type: string, maxLength: 63}}
        - {name: value, in: query, required: true, schema: {type: string}}
        - {name: field, in: query, description: "A name of metadata; by default the subject of the bucket's policy", schema: {type: string}}
        - {name: prefix, in: query, schema: {type: string, maxLength: 1024}}
        - {name: max, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {name: continuation-token, in: query, description: "The member next of the previous page", schema: {type: string}}
      responses:
        "200":
          description: By key, and then newest first
          content:
            application/json:
              schema:
                type: object
                required: [field, moving, versions, unsorted_versions, unsorted_key]
                properties:
                  field: {type: string}
                  moving: {type: boolean, description: "The bucket is being moved in, so the old store may have more"}
                  versions: {type: array, items: {type: object, required: [key, version, latest, modified, size, etag]}}
                  unsorted_versions: {type: integer, description: "Objects of gathered readings in this page's range that are not sorted by the field"}
                  unsorted_key: {type: string, description: "The first of them, or empty"}
                  joint_versions: {type: integer, description: "As in an erasure's left"}
                  joint_key: {type: string, description: "As in an erasure's left"}
                  encoded_versions: {type: integer, description: "As in an erasure's left"}
                  encoded_key: {type: string, description: "As in an erasure's left"}
                  devices: {type: integer, description: "As in an erasure's left; on the first page"}
                  revoked_devices: {type: integer, description: "As in an erasure's left; on the first page"}
                  kept: {$ref: "#/components/schemas/KeptLeft"}
                  next: {type: string}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices:
    get:
      operationId: AdminDevices
      tags: [devices]
      summary: Devices, by name
      parameters:
        - {name: name, in: query, description: "Only this one. Not with after", schema: {type: string}}
        - {name: removal, in: query, allowEmptyValue: true, description: "Give the notices that removing it would. Only with name", schema: {type: boolean}}
        - {name: group, in: query, description: "Only the devices of this group", schema: {type: string}}
        - {name: after, in: query, schema: {type: string}}
        - {name: max, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
      responses:
        "200":
          description: With what each reported last
          content:
            application/json:
              schema:
                type: object
                required: [now_ms, devices]
                properties:
                  now_ms: {$ref: "#/components/schemas/Ms"}
                  devices: {type: array, items: {$ref: "#/components/schemas/Device"}}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminDevicePut
      tags: [devices]
      summary: Let in a device, or enrol one anew
      parameters:
        - {name: new, in: query, allowEmptyValue: true, description: "Refuse a name that exists, with 412", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string}
                group: {type: string, description: "Without a bucket, the group's defaults apply"}
                sealed_prefix: {type: string, description: "With the defaults of a group that seals names: the group's prefix, the device's sealed name and /"}
                expires_ms: {type: integer, minimum: 1, maximum: 31536000000, default: 3600000, description: "How long the code is valid"}
                bucket: {type: string}
                prefix: {type: string, description: "A device without one has the whole bucket. Unless that has versioning, no two living devices' may overlap. A group's must not be empty, and each device gets PREFIX/NAME/"}
                seal: {type: string, description: "end-to-end, age or cluster"}
                names: {type: boolean, description: "Seal the names of objects. The prefix must then be sealed, and a group's must end in /"}
                read: {type: boolean}
                write_only: {type: boolean, description: "Allow no deletions. The bucket needs versioning"}
                recipients: {type: array, items: {type: string}, description: "One to seven public keys of age, but none with the seal cluster"}
                merge: {type: object, additionalProperties: false, properties: {bucket: {type: [string, "null"]}, prefix: {type: [string, "null"], description: "A device without one has the whole bucket. Unless that has versioning, no two living devices' may overlap. A group's must not be empty, and each device gets PREFIX/NAME/"}, seal: {type: [string, "null"], description: "end-to-end, age or cluster"}, names: {type: [boolean, "null"], description: "Seal the names of objects. The prefix must then be sealed, and a group's must end in /"}, read: {type: [boolean, "null"]}, write_only: {type: [boolean, "null"], description: "Allow no deletions. The bucket needs versioning"}, recipients: {type: [array, "null"], items: {type: string}, description: "One to seven public keys of age, but none with the seal cluster"}}, description: "Instead of the settings: a JSON Merge Patch of the present ones"}
      responses:
        "200":
          description: The code is shown this once
          content:
            application/json:
              schema:
                type: object
                required: [name, code, expires_ms]
                properties:
                  name: {type: string}
                  code: {type: string, pattern: "^gwe1\\."}
                  warning: {$ref: "#/components/schemas/Ended"}
                  enrolled: {type: boolean, description: "A device of this name is enrolled, and has the new rights from now on"}
                  expires_ms: {$ref: "#/components/schemas/Ms"}
        "412": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminDeviceRemove
      tags: [devices]
      summary: Revoke and forget
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices/approve:
    post:
      operationId: AdminDeviceApprove
      tags: [devices]
      summary: Give a device's name and settings to the machine that waits for them
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: fingerprint, in: query, description: "That of the machine. It is required if several wait", schema: {type: string}}
      responses:
        "200":
          description: The machine, with the device's name. The device's former key is refused
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Waiting"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/devices/metrics:
    get:
      operationId: AdminDeviceMetrics
      tags: [devices]
      summary: For Prometheus, the series of the groups and devices that the caller's right covers
      responses:
        "200": {$ref: "#/components/responses/Text"}
  /-/devices/revoke:
    post:
      operationId: AdminDeviceRevoke
      tags: [devices]
      summary: Let it in no more, from its next request on
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices/policy:
    post:
      operationId: AdminDevicePolicy
      tags: [devices]
      summary: Set the policy of one device, of a group or of all devices (docs/operate/SETTINGS.md)
      parameters:
        - {name: name, in: query, description: "Give one of name, group and all", schema: {type: string}}
        - {name: group, in: query, schema: {type: string}}
        - {name: all, in: query, schema: {type: boolean}}
        - {name: dry-run, in: query, allowEmptyValue: true, description: "Change nothing. The answer has the warning, and as its member policy what the device would follow. Only with name", schema: {type: boolean}}
        - {name: share, in: query, description: "Roll the policy out to this percentage of the group. With an empty patch it is the present one, which 0 withdraws. Only with group", schema: {type: integer, minimum: 0, maximum: 100}}
        - {name: tolerate, in: query, description: "The rollout halts if a higher percentage of the devices that it has reached fail or fall silent. Only with share", schema: {type: integer, minimum: 0, maximum: 100, default: 10}}
      requestBody:
        description: "The whole policy, or {\"merge\": PATCH} with a JSON Merge Patch (RFC 7396) of it"
        content: {application/json: {schema: {type: object}}}
      responses:
        "200":
          description: The device's new version, or the name and version of each device that changed
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: {type: integer}
                  warning: {$ref: "#/components/schemas/Ended"}
                  devices: {type: array, items: {type: object, required: [name, version]}}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/devices/move:
    post:
      operationId: AdminDeviceMove
      tags: [devices]
      summary: Move a device into a group, or out of its group
      description: It answers 412 if the device would go on sealing to a key that the group lacks, or is changing hands.
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: group, in: query, description: "Without one, the device leaves its group", schema: {type: string}}
        - {name: dry-run, in: query, allowEmptyValue: true, description: "Change nothing. The answer has the warning, and as its member policy what the device would follow", schema: {type: boolean}}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices/handover:
    post:
      operationId: AdminDeviceHandover
      tags: [devices]
      summary: Give a device to another group, with its bucket, prefix and recipients, by a signed order
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, group, order, signature]
              properties:
                name: {type: string}
                group: {type: string, description: "The new owner's"}
                order: {type: string, description: "The document of docs/internals/WIRE.md"}
                signature: {type: string, description: "Of the order, in hexadecimal"}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/devices/fetches:
    post:
      operationId: AdminFetch
      tags: [devices]
      summary: Ask a device or a group for the recordings of a period
      description: This right also lets a user list, show and cancel their own requests.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [since_ms, until_ms]
              properties:
                device: {type: string, description: "Give one of device and group"}
                group: {type: string}
                since_ms: {type: integer, minimum: 0, maximum: 253402300799999}
                until_ms: {type: integer, minimum: 0, maximum: 253402300799999}
                prefix: {type: string, maxLength: 128, description: "It follows the device's own. With sealed names, it must be that of a keep rule"}
                urgent: {type: boolean, description: "Ignore budgets, hours and metered links"}
                uncertain: {type: boolean, description: "Also take objects with an unknown or unconfirmed date that may belong to the period"}
                again: {type: boolean, description: "Also send objects that were delivered before"}
      responses:
        "200": {description: "The request", content: {application/json: {schema: {$ref: "#/components/schemas/Fetch"}}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
    get:
      operationId: AdminFetches
      tags: [devices]
      summary: List requests and triggers, newest first, or show one
      parameters:
        - {name: id, in: query, description: "Show this one; after and max then apply to its devices. Not with device or group", schema: {type: string}}
        - {name: device, in: query, description: "Those in which this device takes part", schema: {type: string}}
        - {name: group, in: query, schema: {type: string}}
        - {name: after, in: query, description: "The member next of the previous answer", schema: {type: string}}
        - {name: max, in: query, description: "It may be 0 only with id", schema: {type: integer, minimum: 0, maximum: 1000, default: 100}}
      responses:
        "200":
          description: In a list, the request to a group has no devices but the one that was asked about
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: "#/components/schemas/Fetch"}
                  - type: object
                    required: [now_ms, fetches]
                    properties:
                      fetches: {type: array, items: {$ref: "#/components/schemas/Fetch"}}
                      next: {type: string, description: "Only if more follow"}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
    delete:
      operationId: AdminFetchCancel
      tags: [devices]
      summary: Cancel a request for the devices that have not finished it. A trigger cannot be cancelled
      parameters:
        - {name: id, in: query, required: true, schema: {type: string}}
      responses:
        "200": {description: "The request", content: {application/json: {schema: {$ref: "#/components/schemas/Fetch"}}}}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/devices/kept:
    get:
      operationId: AdminKept
      tags: [devices]
      summary: Show which periods a device holds
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {description: "As of reported_ms", content: {application/json: {schema: {$ref: "#/components/schemas/Holdings"}}}}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices/groups:
    get:
      operationId: AdminDeviceGroups
      tags: [devices]
      summary: List the groups, with the sums of their devices' reports
      responses:
        "200":
          description: code_uses is how many more devices the group's code may enrol
          content:
            application/json:
              schema:
                type: object
                required: [now_ms, groups]
                properties:
                  groups:
                    type: array
                    items:
                      type: object
                      required: [name, defaults, policy, code_expires_ms, code_uses, devices, overdue,
                                 source_down, updating, update_failed, changing_hands,
                                 backlog_objects, backlog_bytes, delivered_objects, shed_objects,
                                 rejected_objects, damaged_objects, data_month_bytes]
    post:
      operationId: AdminDeviceGroupPut
      tags: [devices]
      summary: Create a group, or replace the defaults for its new devices
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string}
                bucket: {type: string}
                prefix: {type: string, description: "A device without one has the whole bucket. Unless that has versioning, no two living devices' may overlap. A group's must not be empty, and each device gets PREFIX/NAME/"}
                seal: {type: string, description: "end-to-end, age or cluster"}
                names: {type: boolean, description: "Seal the names of objects. The prefix must then be sealed, and a group's must end in /"}
                read: {type: boolean}
                write_only: {type: boolean, description: "Allow no deletions. The bucket needs versioning"}
                recipients: {type: array, items: {type: string}, description: "One to seven public keys of age, but none with the seal cluster"}
                merge: {type: object, additionalProperties: false, properties: {bucket: {type: [string, "null"]}, prefix: {type: [string, "null"], description: "A device without one has the whole bucket. Unless that has versioning, no two living devices' may overlap. A group's must not be empty, and each device gets PREFIX/NAME/"}, seal: {type: [string, "null"], description: "end-to-end, age or cluster"}, names: {type: [boolean, "null"], description: "Seal the names of objects. The prefix must then be sealed, and a group's must end in /"}, read: {type: [boolean, "null"]}, write_only: {type: [boolean, "null"], description: "Allow no deletions. The bucket needs versioning"}, recipients: {type: [array, "null"], items: {type: string}, description: "One to seven public keys of age, but none with the seal cluster"}}, description: "Instead of the settings: a JSON Merge Patch of the present ones"}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
    delete:
      operationId: AdminDeviceGroupRemove
      tags: [devices]
      summary: Remove a group that has no devices
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/devices/groups/code:
    post:
      operationId: AdminDeviceGroupCode
      tags: [devices]
      summary: Replace the group's enrolment code by a new one for up to limit devices
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: limit, in: query, description: "How many devices it may enrol", schema: {type: integer, minimum: 0, maximum: 1000000, default: 1}}
        - {name: names, in: query, description: "Must be true if the group seals names, to say that the caller appends their key to the code", schema: {type: boolean}}
        - {name: expires_ms, in: query, description: "How long the code is valid", schema: {type: integer, minimum: 1, maximum: 31536000000, default: 3600000}}
      responses:
        "200":
          description: The code is shown only once
          content: {application/json: {schema: {type: object, required: [name, code, expires_ms]}}}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices/groups/updates:
    get:
      operationId: AdminDeviceUpdates
      tags: [devices]
      summary: The releases of the agent that a group offers, and their progress
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200": {description: "One for each processor", content: {application/json: {schema: {$ref: "#/components/schemas/Updates"}}}}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminDeviceUpdatePut
      tags: [devices]
      summary: Offer the release in an object to a share of a group's devices
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: share, in: query, required: true, description: "Percent. 0 withdraws the offer for the release's processor, or without bucket and key all offers", schema: {type: integer, minimum: 0, maximum: 100}}
        - {name: tolerate, in: query, description: "The rollout halts if a higher percentage of the devices that it has reached fail or fall silent. Only with share", schema: {type: integer, minimum: 0, maximum: 100, default: 10}}
        - {name: bucket, in: query, schema: {type: string}}
        - {name: key, in: query, schema: {type: string}}
      responses:
        "200": {description: "The group's offers", content: {application/json: {schema: {$ref: "#/components/schemas/Updates"}}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/devices/groups/rollouts:
    get:
      operationId: AdminDeviceRollouts
      tags: [devices]
      summary: How far the policy, the parcel and the updates of a group have got
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
      responses:
        "200":
          description: The counts by state are those of the selected devices. Until all servers are upgraded, available is false and no rollout halts
          content:
            application/json:
              schema:
                type: object
                required: [available, rollouts]
                properties:
                  rollouts:
                    type: array
                    items:
                      type: object
                      required: [kind, state, share, tolerate, halted_ms, devices, selected, current, trial, downloading, paused, waiting, held, failed, silent, unable, problems]
                      properties:
                        kind: {enum: [policy, parcel, update]}
                        state: {enum: [running, done, halted]}
                        problems: {type: array, maxItems: 20, items: {type: object, required: [name, state, reason]}}
        "404": {$ref: "#/components/responses/Error"}
  /-/devices/groups/parcels:
    get:
      operationId: AdminDeviceParcels
      tags: [devices]
      summary: The newest parcel of a group, and which enrolled device has what
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: device, in: query, description: "List only this device. Not with after", schema: {type: string}}
        - {name: after, in: query, schema: {type: string}}
        - {name: max, in: query, schema: {type: integer, minimum: 0, maximum: 1000, default: 1000}}
      responses:
        "200":
          description: Until a parcel is sent, it is absent and no device is listed
          content:
            application/json:
              schema:
                type: object
                required: [now_ms, place, seal, devices]
                properties:
                  parcel: {type: object, required: [serial, share, sha256, bucket, prefix, restored, recipients, bytes, files, text]}
                  devices: {type: array, items: {type: object, required: [name, state, reason, serial, files_serial, seen_ms]}}
        "404": {$ref: "#/components/responses/Error"}
    post:
      operationId: AdminDeviceParcelPut
      tags: [devices]
      summary: Offer a parcel to a share of a group's devices
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: share, in: query, required: true, description: "Percent", schema: {type: integer, minimum: 0, maximum: 100}}
        - {name: tolerate, in: query, description: "The rollout halts if a higher percentage of the devices that it has reached fail or fall silent. Only with share", schema: {type: integer, minimum: 0, maximum: 100, default: 10}}
        - {name: sha256, in: query, description: "Of the parcel. Without it, the newest offer is repeated", schema: {type: string}}
        - {name: bucket, in: query, description: "Only with sha256", schema: {type: string}}
        - {name: prefix, in: query, description: "It precedes the SHA-256 in the keys of the parcel and its files. Only with sha256", schema: {type: string}}
        - {name: previous, in: query, description: "The SHA-256 that the newest parcel must have, or none", schema: {type: string}}
      responses:
        "200": {description: "It is offered", content: {application/json: {schema: {type: object}}}}
        "400": {$ref: "#/components/responses/Error"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
  /-/edge/v1/parcel:
    get:
      operationId: EdgeParcel
      tags: [device itself]
      summary: A piece of the parcel that is offered to the device, or of one of its files
      security: [{certificate: []}]
      parameters:
        - {name: sha256, in: query, required: true, schema: {type: string}}
        - {name: offset, in: query, required: true, schema: {type: integer, minimum: 0}}
        - {name: bytes, in: query, required: true, schema: {type: integer, minimum: 1, maximum: 524288}}
      responses:
        "200": {description: "The bytes", content: {application/octet-stream: {}}}
        "400": {$ref: "#/components/responses/EdgeError"}
        "403": {$ref: "#/components/responses/EdgeError"}
        "404": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/update:
    get:
      operationId: EdgeUpdate
      tags: [device itself]
      summary: A piece of the program that is offered to the device
      security: [{certificate: []}]
      parameters:
        - {name: arch, in: query, required: true, schema: {enum: [x86_64, arm64, armhf]}}
        - {name: sha256, in: query, required: true, schema: {type: string}}
        - {name: offset, in: query, required: true, schema: {type: integer, minimum: 0}}
        - {name: bytes, in: query, required: true, schema: {type: integer, minimum: 1, maximum: 131072}}
      responses:
        "200": {description: "The bytes", content: {application/octet-stream: {}}}
        "403": {$ref: "#/components/responses/EdgeError"}
        "404": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/enroll:
    post:
      operationId: EdgeEnroll
      tags: [device itself]
      summary: A certificate for a code
      security: []
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [code, request], properties: {former: {type: object}, sealed_to: {type: array, maxItems: 64, items: {type: string}}}}}}}
      responses:
        "200": {description: "Number, certificate, CA and settings, in `parcel` the group's parcel if it has recipients, in `former` the unfinished erasures of that enrolment, and in `opens` the keys of sealed_to that the store has", content: {application/json: {schema: {type: object}}}}
        "403": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/renew:
    post:
      operationId: EdgeRenew
      tags: [device itself]
      summary: The next certificate
      security: [{certificate: []}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [request]}}}}
      responses:
        "200": {description: "The certificate", content: {application/json: {schema: {type: object}}}}
        "403": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/batch:
    post:
      operationId: EdgeBatch
      tags: [device itself]
      summary: Many small objects (fleet/batch.h)
      security: [{certificate: []}]
      requestBody: {required: true, content: {application/octet-stream: {}}}
      responses:
        "200": {description: "A status for each", content: {application/octet-stream: {}}}
        "403": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/report:
    post:
      operationId: EdgeReport
      tags: [device itself]
      summary: How it is
      security: [{certificate: []}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}}
      responses:
        "204": {description: "x-godwit-policy names the version that it should obey"}
        "403": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/listen:
    get:
      operationId: EdgeListen
      tags: [device itself]
      summary: Which recordings the cluster wants from it (docs/internals/WIRE.md)
      security: [{certificate: []}]
      parameters:
        - {name: seen, in: query, description: "The tag of the last answer", schema: {type: string}}
        - {name: wait, in: query, description: "Seconds for which to wait for a change", schema: {type: integer, minimum: 0, maximum: 900, default: 240}}
      responses:
        "200": {description: "Its signed orders", content: {application/json: {schema: {type: object, required: [tag, policy_version, time_ms, document, signature]}}}}
        "204": {description: "Nothing has changed"}
        "400": {$ref: "#/components/responses/EdgeError"}
        "403": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/live:
    get:
      operationId: EdgeFollowed
      tags: [device itself]
      summary: Whether somebody follows its readings (docs/internals/WIRE.md)
      security: [{certificate: []}]
      parameters:
        - {name: wait, in: query, description: "Seconds for which to wait for a follower", schema: {type: integer, minimum: 0, maximum: 900, default: 240}}
      responses:
        "200": {description: "Somebody follows"}
        "204": {description: "Nobody follows"}
        "403": {$ref: "#/components/responses/EdgeError"}
    post:
      operationId: EdgeLive
      tags: [device itself]
      summary: Its newest readings, sealed, for its followers (docs/internals/WIRE.md)
      security: [{certificate: []}]
      requestBody: {required: true, content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses:
        "200": {description: "Somebody still follows"}
        "204": {description: "Nobody follows"}
        "400": {$ref: "#/components/responses/EdgeError"}
        "403": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/kept:
    post:
      operationId: EdgeKept
      tags: [device itself]
      summary: What it holds, and how far its requests are (docs/internals/WIRE.md)
      security: [{certificate: []}]
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "204": {description: "It is stored"}
        "400": {$ref: "#/components/responses/EdgeError"}
        "403": {$ref: "#/components/responses/EdgeError"}
        "413": {$ref: "#/components/responses/EdgeError"}
  /-/edge/v1/settings:
    get:
      operationId: EdgeSettings
      tags: [device itself]
      summary: What it is to do
      security: [{certificate: []}]
      responses:
        "200": {description: "Its settings", content: {application/json: {schema: {$ref: "#/components/schemas/DeviceSettings"}}}}
        "403": {$ref: "#/components/responses/EdgeError"}

components:
  securitySchemes:
    signature:
      type: apiKey
      in: header
      name: Authorization
      description: AWS4-HMAC-SHA256, as for S3; or the X-Amz- parameters of a presigned link
    certificate: {type: mutualTLS}
  responses:
    Text: {description: "A line or more", content: {text/plain: {}}}
    Changed:
      description: It is done
      content: {application/json: {schema: {type: object, properties: {warning: {$ref: "#/components/schemas/Ended"}}}}}
    GroupChanged:
      description: It is done
      content: {application/json: {schema: {type: object, properties: {warning: {type: string, description: "Accounts are left without rights"}}}}}
    Done:
      description: It is done
      content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}
    Error:
      description: "S3's: an XML document Error with Code, Message and RequestId"
      content: {application/xml: {}}
    EdgeError:
      description: What is wrong
      content:
        application/json:
          schema: {type: object, required: [error], properties: {error: {type: string}}}
  schemas:
    Judged:
      description: A version, and what a policy says of it; names of rules, or ""
      type: object
      required: [key, version, latest, marker, modified_ms, bytes, kept, mode, until_ms, kept_by, ends_ms, at_end, ended_by, due, elsewhere, recode, recode_ms, recoded_by, unsealed_by]
      properties:
        kept: {enum: ["", hold, retention]}
        mode: {enum: [none, governance, compliance]}
        at_end: {enum: [delete, erase]}
        own_lock: {type: object, required: [hold, compliance_ms, governance_ms], description: Its locks without those of rules}
        lifecycle: {type: object, required: [rule, ends_ms, at_end], description: "With key: a lifecycle rule that will hide or delete it earlier"}
    Nothing: {type: object}
    NameWarning: {type: string, description: "Any answer about a named user or group has this member if that name has two meanings"}
    Ended: {type: string, description: "The settings of devices that the change has ended, if any"}
    Ms: {type: integer, minimum: 0, description: "Milliseconds since 1970; 0: never"}
    Count: {type: integer, minimum: 0}
    DriveState: {enum: [up, full, failed, silent, awaited, draining, removed]}
    Clock:
      type: object
      required: [own_ms, agreed_ms, latest_ms, says, todo]
      properties:
        own_ms: {$ref: "#/components/schemas/Ms"}
        agreed_ms: {type: integer, minimum: 0, description: "The store's time, by which retention ends; 0: not known now"}
        latest_ms: {type: integer, minimum: 0, description: "The latest that it has been; new objects are not dated before it"}
        says: {type: string, description: "How it is"}
        todo: {type: string, description: "What to do; empty when the clocks agree"}
    Absences:
      type: object
      description: How many may be away at once, whichever they are, while requests succeed. The numbers are alternatives.
      required: [drives, servers, zones]
      properties:
        drives: {type: integer}
        servers: {type: integer}
        zones: {type: integer}
    Rehearsal:
      type: object
      required: [running, failure, succeeded_ms]
      properties:
        running: {type: boolean, description: "Whether a rehearsal that was asked for has yet to end"}
        failure: {type: string, description: "Why the last such rehearsal did not succeed; empty if it did"}
        untested: {type: string, description: "What a recovery needs and this server's rehearsals leave out; empty if nothing"}
        process: {type: integer, description: "A random number that differs between servers, and after a restart. Only a status with the same number has the result of a request"}
        succeeded_ms: {$ref: "#/components/schemas/Ms"}
    Status:
      type: object
      required: [version, uptime_s, ready, unready, removed, ec, drives, recoding, jobs, catalogue, traffic, memory, object]
      properties:
        version: {type: string}
        uptime_s: {$ref: "#/components/schemas/Count"}
        ready: {type: boolean, description: "Are requests served here?"}
        serves: {type: boolean, description: "Whatever the findings are, reads and writes succeed at every server that answers. False in doubt"}
        unready: {type: string, description: "Why not, as /-/ready says it; empty when they are"}
        removed: {type: boolean, description: "From the cluster"}
        standing: {type: string, enum: [live, restored, copied, drill], description: "Only the live store changes anything outside itself"}
        outside: {$ref: "#/components/schemas/Outside"}
        ec: {type: string, description: "The erasure code when a bucket says none, such as 4+2"}
        drives: {type: array, description: "Of this server", items: {$ref: "#/components/schemas/OwnDrive"}}
        cluster: {$ref: "#/components/schemas/Cluster"}
        labels:
          type: array
          description: The labels of all drives, in name order
          items:
            type: object
            required: [name, reserved, drives]
            properties:
              name: {type: string}
              reserved: {type: boolean, description: "Does a storage class reserve these drives?"}
              drives: {type: array, items: {type: integer}}
        moves_left: {type: integer, description: "On a single server: slots that must still move to other drives"}
        recoding: {$ref: "#/components/schemas/Recoding"}
        follow: {$ref: "#/components/schemas/Follow"}
        rehearsal: {$ref: "#/components/schemas/Rehearsal"}
        survives:
          type: object
          description: What the objects, the catalogue and the root key would survive together (STATUS.md, "What the store would survive now")
          required: [drives, disks, drives_with_data_folders, says]
          properties:
            drives: {type: integer, description: "The loss of any so many drive folders"}
            disks: {type: integer, description: "The loss of any so many disks"}
            drives_with_data_folders: {type: [integer, "null"], description: "The loss of every data folder and so many drives; null if not even with all drives"}
            says: {type: array, items: {type: string}, description: "Sentences on what lowers these numbers"}
            servers: {type: integer, description: "The loss of any so many servers, with a quorum left"}
            zones: {type: integer, description: "The loss of any so many zones, with a quorum left"}
            quorum_needs: {type: array, items: {type: integer}, description: "The ids of a cluster's servers without any one of which too few voters would answer"}
            title: {type: string, description: "A headline"}
            summary: {type: string, description: "The numbers in words, which follow 'The store survives'"}
            details: {type: array, items: {type: string}, description: "The sentences of says, and those on the erasure code and the data folders"}
            keeps_reading: {$ref: "#/components/schemas/Absences"}
            keeps_writing: {$ref: "#/components/schemas/Absences"}
            service: {type: array, items: {type: string}, description: "Those two in words, and advice if the loss of one server or zone would stop requests"}
        undecided_accounts:
          type: object
          description: Accounts of an earlier release whose policies can grant access to other accounts
          properties:
            count: {type: integer}
            names: {type: string, description: "The first 20, separated by commas"}
        bad_rules: {type: array, description: "Stored bucket rules that would be refused as new ones. The last line may count those left out", items: {type: string}}
        access_advice: {type: array, items: {type: string}, description: "About public buckets that hide the uploads of other accounts, and imported policies that mc cannot detach"}
        idle_denials: {type: array, description: "The mistakes in stored policies for which a new policy is refused. The last line may count those left out", items: {type: string}}
        deny_gaps:
          type: object
          description: Stored Denies that a request can get around. The last line may count those left out
          properties:
            versions: {type: array, description: "By naming a version", items: {type: string}}
        limit_warnings_omitted: {type: integer, description: "How many more there are, if any; /-/usage has all"}
        limit_warnings: {type: array, description: "Up to 100 accounts and buckets at a soft or hard limit", items: {$ref: "#/components/schemas/Usage"}}
        redundancy:
          type: object
          description: Whether every object has all its shards, as all servers answer now (STATUS.md, "Missing shards")
          required: [state, says, todo, servers_unchecked, chunks_queued, chunks_lost]
          properties:
            state: {type: string, enum: [complete, checking, repairing, degraded, lost]}
            says: {type: string}
            todo: {type: string, description: Empty if the state is complete}
            servers_unchecked: {type: integer, description: Servers that have not finished their check or did not answer}
            chunks_queued: {type: integer, description: "Chunks that wait for repair, summed over the servers"}
            chunks_lost: {type: integer, description: The most unreadable chunks that any server has found}
        proof:
          type: object
          description: When the shards of every chunk were last compared with each other and with their manifest (STATUS.md, "The proof of redundancy")
          required: [proved_ms, details, global_parity_unchecked]
          properties:
            proved_ms: {type: integer, description: "Every chunk that was stored by this time has been proved since; 0 if no pass has shown that yet"}
            details: {type: array, items: {type: string}, description: "That time in words, and what holds up the next proof"}
            global_parity_unchecked: {type: boolean, description: "Chunks of K+L+G codes may still have the wrong global parity of a release before 0.8.0"}
        findings:
          type: array
          description: What is wrong with the store, the most severe first. Every server gives the same list (FINDINGS.md)
          items:
            type: object
            required: [name, severity, server, title, says, todo, alarm]
            properties:
              name: {type: string, description: Later releases may add names}
              severity: {type: string, enum: [advice, degraded, critical]}
              server: {type: integer, description: "0 on a single server, and for the whole store"}
              title: {type: string}
              says: {type: string, description: The details}
              todo: {type: string}
              alarm: {type: boolean, description: Whether it is also in the list of alarms}
        records:
          type: array
          description: What each server has measured. The findings follow from these
          items:
            type: object
            required: [server, state, drives]
            properties:
              server: {type: integer}
              state: {type: string, enum: [fresh, awaited, stale, silent], description: Only a fresh record has the optional members}
              starting: {type: boolean, description: "Whether it is still starting, as a new server is until it has the catalogue"}
              clock_ms: {$ref: "#/components/schemas/Ms"}
              applied_entry: {type: integer, description: The index of the last log entry that it has applied}
              certificate_until_ms: {type: integer, description: "When its certificate for the other servers expires; 0 on a single server"}
              key_source: {type: string, enum: [none, data-folder, file, passphrase, command]}
              data_folder:
                type: object
                required: [takes_writes, disk, size_bytes, free_bytes, write_age_ms]
              drives:
                type: array
                items:
                  type: object
                  required: [id, state, disk, size_bytes, free_bytes, write_age_ms, scrub_percent, scrub_age_ms]
                  properties:
                    state: {type: string, enum: [up, full, unwritable, failed, unreachable, awaited]}
                    disk: {type: string, description: "Equal for folders on one disk, and zeros if unknown. It may change when a machine starts"}
                    write_age_ms: {type: integer, description: "Since a write last succeeded; 0 if none has since the server's start"}
                    scrub_age_ms: {type: integer, description: Since the last whole scrub began}
        alarms:
          type: array
          description: Conditions that need an operator, on this server and on those that answer it (ALARMS.md)
          items:
            type: object
            required: [name, server, title, says, todo]
            properties:
              name: {type: string}
              server: {type: integer, description: "0 on a single server, and if several servers have the same alarm"}
              title: {type: string}
              says: {type: string, description: The details}
              todo: {type: string}
        jobs:
          type: array
          description: Background jobs of this server; none before it is ready
          items:
            type: object
            required: [name, purpose, runs_on, state, task, done, total, rounds]
            properties:
              name: {type: string}
              purpose: {type: string}
              runs_on: {enum: [every-server, leader, each-partition]}
              state: {enum: [idle, running, paused, elsewhere], description: "elsewhere: another server runs it"}
              task: {type: string, description: "What it is at, if that takes long"}
              done: {$ref: "#/components/schemas/Count"}
              total: {type: integer, description: "Steps or bytes of the task; 0: nobody knows"}
              eta_s: {type: integer, description: "Until the task ends, by its pace so far"}
              rounds: {type: integer, description: "That ended since the start"}
        oldest_due:
          type: array
          description: The oldest due item for each job and each value of waits_for. It is empty except on the leader.
          items:
            type: object
            required: [job, age_s, bucket, waits_for, late]
            properties:
              job: {type: string}
              age_s: {type: integer, description: "For so long the item has been due"}
              bucket: {type: string, description: "Empty for deleted data"}
              waits_for: {enum: [nothing, pause, lock, remote], description: "What the item waits for, besides its job"}
              late: {type: boolean, description: "Whether the finding job-late names the job"}
        applied_indexes: {type: array, items: {type: integer}, description: "For each partition of the catalogue, the last log entry that this server has applied"}
        catalogue_copying: {type: string, description: "How far this server has come with a copy of another's catalogue, or with a long part of its log; empty if it needs neither"}
        catalogue:
          type: object
          required: [leader, buckets, objects, uploads, garbage, term, applied_index]
          properties:
            leader: {type: integer, description: "Number of the server that leads; 0: none is known"}
            applied_index: {type: integer, description: "The last log entry that this server has applied in the first partition"}
            leaderless_ms: {type: integer, description: "For so long no leader was heard; elections take less than 5 seconds"}
            database_free_bytes: {type: integer, description: "Of database_bytes, what deleted rows have left"}
            shrinking: {type: boolean, description: "Is that being given back?"}
            checksums: {type: boolean, description: "Whether every page of this server's database has a checksum"}
            no_room: {type: string, description: "Why the catalogue's disk takes only deletes, or nothing; empty when it has room"}
        mirror:
          type: object
          description: The copy of the catalogue on this server's drives
          required: [state, drives, needed, key_drives, key_shared, bytes, waits, why]
          properties:
            state: {type: string, enum: [kept, writing, failing, "off", no-key, no-drives]}
            restores: {type: string, enum: [all, older, newer, nothing], description: "What the drives would bring back, compared with the catalogue; older means that they may lack changes"}
            yields_key: {type: boolean, description: "Whether the shares on this server's drives alone give the root key"}
            drives: {type: integer, description: "How many drives hold it"}
            needed: {type: integer, description: "How many of them bring it back"}
            key_drives: {type: integer, description: "How many of the store's drives yield the root key; 0 if the operator provides that"}
            key_shared: {type: boolean, description: "Whether the drives of all servers that keep shares of the root key are known to have the newest; otherwise it may take more than key_drives"}
            bytes: {$ref: "#/components/schemas/Count"}
            waits: {type: boolean, description: "Whether a write is acknowledged only when the drives have it; otherwise they have it within a second"}
            why: {type: string, description: "The reason for that"}
            window: {$ref: "#/components/schemas/Window"}
        checks:
          type: array
          description: Those of /-/health?detail, but with a todo also for a check that is ok
          items: {type: object, required: [name, state, says, todo]}
        history:
          type: object
          description: Only with ?history. Servers keep it in memory, so a restart loses that server's share
          required: [begin_ms, step_ms, steps, total, silent]
          properties:
            steps:
              type: array
              description: The oldest first; null where no server has a record
              items:
                type: [object, "null"]
                required: [watched_ms, servers_missing, received_bytes, sent_bytes, ok, client_errors, server_errors, median_us, p99_us]
                properties:
                  watched_ms: {type: integer, description: "How much of the step the longest record covers"}
                  servers_missing: {type: integer, description: "Servers whose record of the step is absent or incomplete"}
            total: {type: object, description: Counts by name}
            silent: {type: array, description: "Servers that gave no history", items: {type: object, required: [name, why]}}
        traffic:
          type: object
          description: What S3 was asked for at this server since its start
          required: [received_bytes, sent_bytes, ok, client_errors, server_errors, times]
          properties:
            times:
              type: array
              description: Requests by how long they took; the last has no bound
              items:
                type: object
                required: [requests]
                properties:
                  up_to_us: {$ref: "#/components/schemas/Count"}
                  requests: {$ref: "#/components/schemas/Count"}
        clock: {$ref: "#/components/schemas/Clock"}
        index:
          type: object
          description: The index of shards, which each server keeps in memory (STATUS.md, "Small shards")
          required: [servers, counted_shards, small_shards, todo]
          properties:
            servers:
              type: array
              items:
                type: object
                required: [id, name]
                oneOf: [{required: [error]}, {required: [bytes, shards]}]
                properties:
                  id: {type: integer, description: "0 for a standalone server"}
                  name: {type: string}
                  error: {type: string, description: The server does not answer}
                  bytes: {$ref: "#/components/schemas/Count"}
                  shards: {$ref: "#/components/schemas/Count"}
            counted_shards: {type: integer, description: "In the whole store, when the leader last counted; 0 before that. Shared chunks are left out"}
            small_shards: {type: integer, description: "Those of them that are needlessly small"}
            todo: {type: string, description: "How to rewrite them; empty unless they are many"}
        memory: {type: object, description: Counts by name}
        object: {type: object, description: Counts by name}
    Drive:
      type: object
      required: [id, state, reason, shards, live_bytes, used_bytes, free_bytes, room_bytes, size_bytes]
      properties:
        id: {type: integer}
        state: {$ref: "#/components/schemas/DriveState"}
        reason: {type: string, description: "Why it is not up"}
        shards: {$ref: "#/components/schemas/Count"}
        live_bytes: {$ref: "#/components/schemas/Count"}
        used_bytes: {$ref: "#/components/schemas/Count"}
        free_bytes: {$ref: "#/components/schemas/Count"}
        room_bytes: {type: integer, description: "Its share of the free bytes, because drives may share a disk; 0 if the drive cannot be used"}
        size_bytes: {$ref: "#/components/schemas/Count"}
    Outside:
      type: array
      description: What a store that is not live leaves alone; empty for the live store
      items:
        type: object
        required: [kind, name, url]
        properties:
          kind: {type: string, enum: [remote, event target]}
          name: {type: string}
          url: {type: string, description: "Empty for an event target"}
    OwnDrive:
      allOf:
        - {$ref: "#/components/schemas/Drive"}
        - type: object
          required: [path, corrupt]
          properties:
            path: {type: string}
            corrupt: {$ref: "#/components/schemas/Count"}
    Cluster:
      type: object
      description: Only of a server with --cluster
      required: [id, server, servers, drives, layout]
      properties:
        id: {type: string}
        server: {type: integer, description: "The one that is asked"}
        starting: {type: boolean, description: "It has just started, and others may not have been heard for that reason alone"}
        servers:
          type: array
          items:
            type: object
            required: [id, name, address, endpoint, zone, roles, version, format, state, catalogue, heard]
            properties:
              id: {type: integer}
              name: {type: string}
              address: {type: string}
              endpoint: {type: string}
              zone: {type: string}
              roles: {type: string}
              state: {enum: [in, draining, removed]}
              catalogue: {enum: [votes, stands by, is added, none], description: Its role in Raft}
              version: {type: string, description: "Of its program; empty until it has answered."}
              format: {type: integer, description: "What it can read. What is new is used once all servers have it."}
              heard: {type: boolean, description: "Has it answered in the last 5 seconds?"}
              awaited: {type: boolean, description: "Not heard yet, as it, or the server that is asked, has just started"}
        drives:
          type: array
          items:
            allOf:
              - {$ref: "#/components/schemas/Drive"}
              - type: object
                required: [server, zone, slots]
                properties:
                  server: {type: integer}
                  zone: {type: string}
                  label: {type: string, description: "Empty if it has none"}
                  slots: {$ref: "#/components/schemas/Count"}
                  draining: {type: boolean, description: "Is it being emptied by itself, not with its server?"}
                  holds: {type: string, description: "Why it cannot be removed without force; empty: it can"}
        layout:
          type: object
          properties:
            survives: {type: string, description: "survives the loss of any 2 drives"}
            groups: {$ref: "#/components/schemas/Count"}
            degraded: {$ref: "#/components/schemas/Count"}
            lost: {$ref: "#/components/schemas/Count"}
            moves_left: {$ref: "#/components/schemas/Count"}
            moves_held: {type: integer, description: "Those of moves_left that wait until a new residency rule's data has left the other zones"}
            eta_s: {type: integer, description: "0: it cannot be told"}
    Recoding:
      type: object
      required: [objects_done, objects, bytes_done, bytes, runs_recoded, failed, eta_s]
      properties:
        bucket: {type: string}
        wanted: {type: boolean}
        here: {type: boolean, description: "Done by the server that is asked"}
        waiting:
          type: object
          description: "Present at the leader while the rewriting of a bucket waits for space"
          required: [bucket, reason]
          properties:
            bucket: {type: string}
            reason: {type: string}
    Bucket:
      type: object
      required: [bucket, created_ms, compression, compression_set, ec, ec_set, configured, recoding]
      properties:
        bucket: {type: string}
        created_ms: {$ref: "#/components/schemas/Ms"}
        compression: {enum: [zstd, "off"]}
        compression_set: {type: boolean, description: "Or by default"}
        ec: {type: string}
        ec_set: {type: boolean}
        configured: {type: array, description: "Sub-resources of S3 that it has", items: {type: string}}
        recoding: {$ref: "#/components/schemas/Recoding"}
    Explain:
      type: object
      required: [bucket, key, bytes, kept, parts, chunks, shards_lost, truncated]
      properties:
        kept: {enum: [catalogue, shards, parts, remote]}
        away:
          type: array
          description: The bytes that are stored at remotes; class is empty while they are being moved in
          items: {type: object, required: [part, bytes, class, remote, bucket]}
        chunks:
          type: array
          items:
            type: object
            required: [chunk, id, bytes, plain_bytes, group, ec, shards]
            properties:
              shards:
                type: array
                items:
                  type: object
                  required: [slot, kind, drive, bytes, state]
                  properties:
                    kind: {enum: [data, parity]}
                    state: {enum: [here, missing, silent]}
    Follow:
      type: [object, "null"]
      description: null if the catalogue is not being followed
      required: [remote, url, path, since_ms, trouble, state]
      properties:
        remote: {type: string}
        url: {type: string}
        path: {type: string}
        since_ms: {type: integer}
        age_ms: {type: integer, description: The copy has all changes that are older. Only the leader reports it}
        trouble: {type: string, description: Why the last upload failed}
        state: {type: string, enum: [starting, following, elsewhere], description: elsewhere means that this server is not the leader}
        window: {$ref: "#/components/schemas/Window"}
    Window:
      type: object
      description: The moments to which a copy of the catalogue can go back. It is left out while the server does not know them
      required: [oldest_ms, unbroken_ms]
      properties:
        oldest_ms: {type: integer, description: The earliest such moment}
        unbroken_ms: {type: integer, description: "From this moment on, the copy has no gap"}
    Trace:
      type: object
      required: [servers]
      properties:
        servers:
          type: array
          items:
            type: object
            required: [id, name]
            oneOf: [{required: [error]}, {required: [queue, matched, requests]}]
            properties:
              id: {type: integer, description: "0 for a standalone server"}
              name: {type: string}
              error: {type: string}
              queue: {type: string, description: "If it changes, the watch has begun anew, and requests were missed"}
              matched: {type: integer, description: "Requests since the watch began; those that you have not received are lost"}
              requests:
                type: array
                items:
                  type: object
                  required: [time_ms, server, request, method, operation, bucket, key, user, address, status, error, duration_us, received_bytes, sent_bytes]
    Support:
      type: object
      required: [servers]
      properties:
        servers:
          type: array
          items:
            type: object
            required: [id, name]
            oneOf: [{required: [error]}, {required: [report]}]
            properties:
              id: {type: integer, description: "0 for a standalone server"}
              name: {type: string}
              error: {type: string}
              report: {type: object, required: [system, settings, status, health, log, metrics]}
    Lost:
      type: object
      required: [lost, looked, next]
      properties:
        lost:
          type: array
          items:
            type: object
            required: [key, version, bytes, modified_ms, silent, why]
        unread: {type: integer, description: "Versions that were not read, because they are archived or their class has a read limit"}
        lost_uploads:
          type: array
          description: Unfinished uploads, each with the first of its parts that cannot be read. They follow the last version.
          items:
            type: object
            required: [key, upload_id, part, silent, why]
        looked: {$ref: "#/components/schemas/Count"}
        healed: {$ref: "#/components/schemas/Count"}
        next: {type: ["object", "null"], required: [key, version]}
    Token:
      type: object
      required: [id, created_ms, expires_ms, uses, note]
      properties:
        id: {type: string}
        created_ms: {$ref: "#/components/schemas/Ms"}
        expires_ms: {$ref: "#/components/schemas/Ms"}
        uses: {type: integer, description: "That are left"}
        note: {type: string}
    User:
      type: object
      required: [name, canonical_id, created_ms, policy]
      properties:
        name: {type: string}
        imported: {type: boolean, description: It came from MinIO}
        account: {type: string}
        canonical_id: {type: string, pattern: "^[0-9a-f]{64}$"}
        created_ms: {$ref: "#/components/schemas/Ms"}
        policy: {type: string, description: "An IAM policy, as text; \"\": none"}
        arn: {type: string, description: "How a policy names it; only in the answer for one name"}
        kind: {enum: [tenant, colleague, unknown, user, role, policy]}
        state: {enum: [active, disabled]}
    AccessCan:
      type: object
      required: [allowed, conditional, rule, statement]
      properties:
        allowed: {type: boolean}
        conditional: {type: boolean, description: Another request can get the other answer}
        rule: {type: string, description: docs/reference/ACCESS.md lists the rules}
        statement: {type: string, description: "The statement of a policy that decided, or \"\""}
    AccessRight:
      type: object
      required: [action, some_keys, conditional, rule, statement]
      properties:
        action: {type: string}
        some_keys: {type: boolean, description: It does not cover all keys of the bucket or prefix}
        conditional: {type: boolean}
        rule: {type: string}
        statement: {type: string}
    AccessWho:
      type: object
      required: [object_acls, principals]
      properties:
        object_acls: {type: boolean, description: Single objects can have other readers}
        principals:
          type: array
          items:
            type: object
            required: [name, kind]
            properties:
              name: {type: string}
              kind: {enum: [anonymous, root, tenant, colleague, user, role, people, device]}
              read: {$ref: "#/components/schemas/AccessRight"}
              write: {$ref: "#/components/schemas/AccessRight"}
              delete: {$ref: "#/components/schemas/AccessRight"}
              list: {$ref: "#/components/schemas/AccessRight"}
    NewKey:
      type: object
      required: [name, canonical_id, access_key, secret_key]
      properties:
        name: {type: string}
        account: {type: string}
        canonical_id: {type: string}
        expires_ms: {$ref: "#/components/schemas/Ms"}
        old_expires_ms: {$ref: "#/components/schemas/Ms"}
        name_warning: {$ref: "#/components/schemas/NameWarning"}
        access_key: {type: string}
        secret_key: {type: string}
    Health:
      type: object
      required: [state]
      properties:
        state: {enum: [ok, warning, failing]}
        checks:
          type: array
          items:
            type: object
            required: [name, state, says, todo]
            properties:
              name: {type: string}
              state: {enum: [ok, warning, failing]}
              says: {type: string}
              todo: {type: string, description: "Empty when it is ok"}
    EventTarget:
      type: object
      required: [name, url, created_ms, room, waiting, sent, lost, sent_ms, trouble, trouble_ms]
      properties:
        name: {type: string}
        url: {type: string}
        created_ms: {$ref: "#/components/schemas/Ms"}
        room: {$ref: "#/components/schemas/Count"}
        waiting: {$ref: "#/components/schemas/Count"}
        refused: {type: integer, description: "The events that were set aside as invalid"}
        held: {type: integer, description: "The waiting events whose bucket's notifications are paused"}
        users: {type: string, description: "Who may send events to it; absent if an older release made the target"}
        sent: {$ref: "#/components/schemas/Count"}
        lost: {$ref: "#/components/schemas/Count"}
        sent_ms: {$ref: "#/components/schemas/Ms"}
        trouble: {type: string, description: "Why it takes nothing; empty: it does"}
        trouble_ms: {$ref: "#/components/schemas/Ms"}
    Provider:
      allOf:
        - {$ref: "#/components/schemas/ProviderSettings"}
        - required: [name, url, created_ms, clients, has_secret, rules]
          properties:
            created_ms: {$ref: "#/components/schemas/Ms"}
            has_secret: {type: boolean}
            rules: {type: array, items: {$ref: "#/components/schemas/ProviderRule"}}
    ProviderSettings:
      type: object
      description: "`godwit provider --help` explains each of them"
      properties:
        sign_out: {type: string, description: "Instead of any setting: end the sessions of the person with this login name or subject, and suspend the person's access keys. An unknown name gets 404"}
        provider: {type: string, description: "With sign_out: the provider's name or issuer"}
        name: {type: string, maxLength: 32}
        url: {type: string, maxLength: 255, description: "The issuer, or ldaps://HOST or ldap://HOST"}
        ca: {type: string, maxLength: 8192, description: Certificates in PEM form}
        timeout_ms: {type: integer, minimum: 1000, maximum: 60000}
        clients: {type: array, items: {type: string, maxLength: 255}}
        client_secret: {type: string, maxLength: 1024, writeOnly: true}
        jwks: {type: string, maxLength: 8192, description: A key set or its URL}
        hosts: {type: string, maxLength: 1000, description: "Other hosts of the keys and the token endpoint, separated by commas"}
        policy_claim: {type: string, maxLength: 255}
        scopes: {type: string, maxLength: 255}
        console: {type: boolean}
        starttls: {type: boolean}
        base: {type: string, maxLength: 1000}
        bind_dn: {type: string, maxLength: 1000}
        bind_password: {type: string, maxLength: 1024, writeOnly: true, description: Must be given again with a new url}
        user_filter: {type: string, maxLength: 1000}
        group_base: {type: string, maxLength: 1000}
        nested: {type: boolean}
        keys: {type: boolean, description: Its people may create access keys for themselves}
        recheck_ms: {type: integer, minimum: 1000, maximum: 300000}
    ProviderRule:
      type: object
      required: [match, policies]
      properties:
        match: {type: string, maxLength: 1024, description: "CLAIM=VALUE; for a directory, group=DN or user=DN"}
        policies: {type: array, items: {type: string}}
    Remote:
      type: object
      required: [name, url, region, access_key, users, created_ms]
      properties:
        name: {type: string}
        url: {type: string}
        region: {type: string}
        access_key: {type: string}
        users: {type: string}
        created_ms: {$ref: "#/components/schemas/Ms"}
        ca: {$ref: "#/components/schemas/RemoteCa"}
        store: {type: string, enum: ["", Godwit, MinIO, S3], description: "The protocol that it speaks; empty until that is recorded"}
        assume: {type: string}
        accept: {type: string, enum: ["", locks], description: "What its replicas may lose besides ids and times"}
    RemoteStored:
      type: object
      properties:
        denied_rights: {type: array, items: {type: string}, description: "After a change of the key: a sentence for each link or storage class whose bucket denies it a right"}
        users: {type: string}
        store: {type: string, enum: [Godwit, MinIO, S3]}
        ca: {$ref: "#/components/schemas/RemoteCa"}
    RemoteCa:
      type: array
      description: The certificates that are trusted for a remote; none if the system's CAs are
      items:
        type: object
        required: [subject, sha256, expires_ms]
        properties:
          subject: {type: string}
          sha256: {type: string, description: "The fingerprint, in hex"}
          expires_ms: {$ref: "#/components/schemas/Ms"}
    Link:
      type: object
      required: [bucket, remote, target, owed, owed_bytes, oldest_ms, failed, trouble, existing]
      properties:
        bucket: {type: string}
        remote: {type: string}
        target: {type: string, description: "The bucket there"}
        owed: {$ref: "#/components/schemas/Count"}
        owed_bytes: {$ref: "#/components/schemas/Count"}
        oldest_ms: {$ref: "#/components/schemas/Ms"}
        failed: {$ref: "#/components/schemas/Count"}
        trouble: {type: string, description: "Why one of those failed"}
        forbidden: {type: string, description: "The right that its author lacks, so that it sends nothing; or empty"}
        both: {type: boolean, description: "It goes both ways, and ends on both sides"}
        expiry: {type: boolean, description: "It deletes the replicas of what the bucket's policy expires"}
        rate: {type: integer, description: "Bytes a second; 0: no limit"}
        paused: {type: boolean, description: "It is outside its hours"}
        disabled: {type: boolean, description: "All its rules are disabled"}
        existing: {type: string, enum: ["", walking, done], description: "What was there before the link; empty: it stays"}
        check: {$ref: "#/components/schemas/LinkCheck"}
    LinkCheck:
      type: object
      description: "The counts are those of the last check that has ended; docs/reference/REPLICATION.md explains them"
      required: [number, state, progress, trouble, store, ended_ms, compared, sent, different, withheld, ended, pending, uncompared, hidden, only_there]
      properties:
        number: {type: integer, description: "Of the latest check; 0: none has started"}
        state: {type: string, enum: [idle, comparing, sending, waiting, confirming]}
        progress: {type: integer, description: "Versions that the running comparison has compared"}
        trouble: {type: string, description: "Why the running check cannot go on; or empty"}
        store: {type: string, enum: ["", Godwit, MinIO, S3]}
        ended_ms: {$ref: "#/components/schemas/Ms"}
        compared: {$ref: "#/components/schemas/Count"}
        sent: {$ref: "#/components/schemas/Count"}
        different: {$ref: "#/components/schemas/Count"}
        withheld: {$ref: "#/components/schemas/Count"}
        ended: {$ref: "#/components/schemas/Count"}
        pending: {$ref: "#/components/schemas/Count"}
        uncompared: {$ref: "#/components/schemas/Count"}
        hidden: {$ref: "#/components/schemas/Count"}
        superseded: {$ref: "#/components/schemas/Count"}
        only_there: {$ref: "#/components/schemas/Count"}
        healed: {$ref: "#/components/schemas/Count"}
        lost: {$ref: "#/components/schemas/Count"}
    MoveTally:
      type: object
      description: Counts of versions and delete markers
      required: [versions, bytes, equal, taken, only_listed, removed, changed_here, deleted_here, only_here, away, missing, different, failed, problems]
      properties:
        versions: {type: integer, description: "All that the old store has listed"}
        bytes: {type: integer, description: "Their size"}
        keys: {type: integer, description: "Their keys"}
        newest_ms: {type: integer, description: "The time of the newest of them"}
        equal: {type: integer}
        taken: {type: integer, description: "Taken over by a pass, or fetched again by a proof"}
        only_listed: {type: integer, description: "Taken from MinIO's listing, which omits Expires and checksums; the next pass copies these"}
        removed: {type: integer, description: "Removed by this pass, as the old store has deleted them"}
        changed_here: {type: integer, description: "Overwritten, tagged or locked by a client of this store"}
        deleted_here: {type: integer}
        only_here: {type: integer, description: "Not in the old store"}
        away: {type: integer, description: "Of a proof: their bytes are still in the old store"}
        missing: {type: integer, description: "Of a proof"}
        different: {type: integer, description: "Of a proof"}
        conflicts: {type: integer, description: "Keys that were changed in both stores"}
        failed: {type: integer, description: "Versions or whole keys that could not be read or stored"}
        problems: {type: string, description: "A line for each of the first few"}
        notes: {type: string, description: "Lines about what a pass has left out, or what a proof could not know"}
    MoveWalk:
      description: A pass or a proof
      allOf: [{$ref: "#/components/schemas/MoveTally"}]
      required: [number, began_ms, done_ms, due_ms, reached, trouble]
      properties:
        number: {type: integer, description: "Grows whenever it begins anew; 0: it never began"}
        began_ms: {$ref: "#/components/schemas/Ms"}
        done_ms: {$ref: "#/components/schemas/Ms"}
        due_ms: {type: integer, description: "It rests until this time"}
        reached: {type: string, description: "The last key that is counted"}
        trouble: {type: string, description: "Why it does not get on"}
    Migration:
      type: object
      description: How far godwit move all has come with a remote. The record outlasts the remote and its buckets.
      required: [stage, time_ms, ended]
      properties:
        stage: {type: string, enum: [open, proved, complete], description: "proved: all buckets were switched and proved with their bytes; complete: their moves have ended too"}
        time_ms: {type: integer, description: "When it reached that stage, or 0 if it is open"}
        ended: {type: array, items: {type: string}, description: "The buckets whose move from any remote has ended"}
    Move:
      type: object
      required: [bucket, state, away_bytes, remote, started_ms, switched_ms, mirrors, order, force, pass, last, proof, proof_bytes, fetched]
      properties:
        bucket: {type: string}
        state: {type: string, enum: [listing, incomplete, ready, switching, switched, ending]}
        away_bytes: {type: integer, description: "Still to be fetched from the old store"}
        proved: {type: boolean, description: "A proof that began after the switch has compared all bytes without a fault, and no later pass has found more versions"}
        remote: {type: string}
        started_ms: {$ref: "#/components/schemas/Ms"}
        switched_ms: {$ref: "#/components/schemas/Ms"}
        mirrors: {type: boolean, description: "The bucket was empty at the start, so deletions are followed until the switch"}
        rate: {type: integer, description: "The most bytes a second that it reads; 0: any"}
        first_erasure: {type: integer, description: "Passes leave out what the bucket's erasures from this id on cover"}
        order: {type: string, enum: ["", catch-up, confirm, switch, end, ending], description: "What is not yet carried out"}
        force: {type: boolean}
        pass: {$ref: "#/components/schemas/MoveWalk", description: "The running or next pass"}
        last: {$ref: "#/components/schemas/MoveWalk", description: "The last complete pass"}
        proof: {$ref: "#/components/schemas/MoveWalk"}
        left_out: {type: string, description: "A line for each setting or property that is not copied"}
        read_trouble: {type: string, description: "Why data cannot be read from the old store, or empty"}
        proof_bytes: {type: boolean}
        caught_up: {type: boolean, description: "catch-up has succeeded, and no pass has found a change since"}
        conflicts_accepted: {type: boolean, description: "The proof was asked for with force"}
        conflicts_open: {type: boolean, description: "The last pass found conflicts that no proof has accepted"}
        all_buckets: {type: boolean, description: "It was started with all"}
        rules: {type: integer, description: A digest of the rules that were copied}
        no_events: {type: boolean, description: What the move copies raises no events}
        keeps_setters: {type: boolean, description: The locks of copied rules end with those rules}
        copies_rules: {type: boolean, description: "godwit move copies an old Godwit's rules, waiting erasures and device policies"}
        unordered: {type: boolean, description: "The old store does not list its keys in order, so passes sort them"}
        settings: {type: array, items: {type: integer}, description: "Digests of the old store's settings when they were copied"}
        start_url: {type: string, description: "The old store's address when the move started"}
        proof_url: {type: string, description: "The address of the store that the proof compares"}
        fetched: {$ref: "#/components/schemas/MoveTally", description: "Failures to fetch bytes"}
    Survival:
      type: object
      description: >-
        How many drives, servers or zones can be lost without losing data. The action forecast
        changes nothing and gives this for now, for the case that the server or drive stopped,
        and for the time when its shards have moved.
      required: [drives, servers, zones, lost]
      properties:
        drives: {type: integer}
        servers: {type: integer}
        zones: {type: integer}
        lost: {type: integer, description: "Placement groups that cannot be read"}
        says: {type: string, description: "The same as a sentence"}
    Usage:
      type: object
      required: [account, counted, bytes, objects, versions, delete_markers, uploads, upload_bytes, warning, limits]
      properties:
        bucket: {type: string, description: "Missing in the sum of an account"}
        account: {type: string, description: "The owner. Root is called root; a user of that name is user:root"}
        counted: {type: boolean, description: "False while the counts may still be too low"}
        bytes: {type: integer, description: "Of all versions, and of the parts of open uploads"}
        objects: {type: integer, description: "Current objects and open uploads"}
        versions: {type: integer, description: "Current and older ones, without delete markers"}
        delete_markers: {$ref: "#/components/schemas/Count"}
        uploads: {$ref: "#/components/schemas/Count"}
        upload_bytes: {$ref: "#/components/schemas/Count"}
        percent: {type: integer, description: "How much is used of the nearer of the limits of bytes and objects, if there is one"}
        warning: {type: boolean, description: "True from warn_at on, or from 100 percent without it"}
        limits:
          type: object
          description: Those that are set, named as the parameters of /-/limits
    MasterKey:
      type: object
      required: [name, number, created_ms, rotated_ms, disabled]
      properties:
        name: {type: string}
        number: {type: integer}
        created_ms: {$ref: "#/components/schemas/Ms"}
        rotated_ms: {$ref: "#/components/schemas/Ms"}
        unreadable_versions: {type: integer, description: Versions whose root key this server does not have}
        disabled: {type: boolean}
    AuditState:
      type: object
      required: [level, keys, keep_ms, number, base, checkpoint, checkpoint_ms, dropped, key]
      properties:
        signed: {type: integer, description: "With sign: the number of the checkpoint"}
        is_account: {type: boolean, description: "With account: an account has that name"}
        checked: {type: integer, description: "With verify: the last entry that has passed"}
        resume: {type: string, description: "With verify, until there is a verdict"}
        verdict: {type: string, description: "What godwit audit verify says"}
        complete: {type: boolean, description: "The log has passed, and no entry was dropped"}
        several_keys: {type: boolean, description: "With rotated: the log is complete if every key in the verdict was the store's"}
        level: {enum: [none, denied, writes, all]}
        keys: {enum: [plain, hashed]}
        keep_ms: {$ref: "#/components/schemas/Count"}
        number: {type: integer, description: "Of the last entry"}
        base: {type: integer, description: "Entries up to this one were cut"}
        key: {type: string, description: "That signs checkpoints, in hex"}
        root: {type: string, description: "The name under which entries have root"}
    AuditLine:
      type: object
      required: [type]
      oneOf:
        - {required: [cluster]}
        - {required: [number, clock_ms, kind, denied, rule, operation, user, hash]}
        - {required: [number, clock_ms, server, hash, key, signature]}
    KeptLeft:
      type: object
      description: "Devices that may keep such recordings, by reason. Only an export has unfetched."
      properties:
        unconfirmed: {$ref: "#/components/schemas/DeviceNames"}
        revoked: {$ref: "#/components/schemas/DeviceNames"}
        locked: {$ref: "#/components/schemas/DeviceNames"}
        unsorted: {$ref: "#/components/schemas/DeviceNames"}
        untold: {$ref: "#/components/schemas/DeviceNames"}
        unfetched: {$ref: "#/components/schemas/DeviceNames"}
    DeviceNames:
      type: object
      required: [count, names]
      properties:
        count: {type: integer}
        names: {type: array, maxItems: 1000, items: {type: string}}
    Erasure:
      type: object
      required: [id, bucket, selector, key, version, field, value, reason, by, created_ms, done_ms,
                 versions, keys_destroyed, bytes, sha256, state, held, retained, until_ms, clean, unclean,
                 aside]
      properties:
        selector: {enum: [version, key, prefix, pattern, subject, device]}
        state: {enum: [running, blocked, done, cancelled]}
        shared: {type: integer, description: "When asked by id: how many of the first 10,000 were shared with a copy, which then still had key and bytes"}
        shared_then_erased: {type: integer, description: "Those of shared whose last copy the same request is recorded to have erased"}
        drives: {enum: [pending, wiped, not wiped], description: "Whether the bytes are gone from all drives. Not wiped: it was cancelled, or finished before all servers were upgraded from release 0.2.0"}
        interim: {type: integer, description: "The id of its newest interim receipt, which is not listed, but can be asked for like a finished erasure"}
        interim_of: {type: integer, description: "Of an interim receipt: the id of its erasure"}
        start_ms: {type: integer, description: "In a large store: when the removal of a finished erasure's traces will start; 0 if it does not wait for a time"}
        waiting: {type: string, description: "What keeps a finished erasure's bytes or traces from being wiped; or empty"}
        replicas: {enum: [none, sent, unknown, pending], description: "What the catalogue knows without asking a remote. Pending: the link has yet to send erased versions of this time. Unknown: the bucket has had a destination that its link does not send this erasure to, or it was deleted and may have had one. Sent: it owes nothing"}
        replicas_may_remain: {type: array, items: {type: string}, description: "The destinations, if replicas is pending or unknown"}
        paused_job: {type: string, description: "The job for its next step, if the server that is asked has paused it; or empty"}
        clean: {type: boolean, description: "On every server: there is a receipt"}
        unclean: {type: array, items: {type: integer}}
        aside: {type: string, description: "What keeps the server that is asked from being clean: a catalogue from before, to be removed; or empty"}
    Device:
      type: object
      required: [name, number, state, created_ms, enrolled_ms, code_expires_ms, seen_ms, floor,
                 policy, settings, report]
      properties:
        name: {type: string}
        state: {enum: [new, enrolled, revoked]}
        overdue: {type: boolean, description: "It has been silent for longer than overdue_after_ms"}
        overdue_after_ms: {type: integer}
        waiting: {type: array, items: {$ref: "#/components/schemas/Waiting"}}
        policy_state: {enum: [current, behind, foreign], description: "Whether it has applied the policy in its settings, has yet to, or follows one that the store does not have"}
        handover_state: {enum: [none, changing, refused, done], description: "While it is changing or refused, the settings are the new owner's, and the data is the former one's"}
        key_sha256: {type: string, description: "Of its public key, as the order of a handover names it; empty until it enrols"}
        policy: {type: string, description: "What S3 lets it do, an IAM policy"}
        settings: {$ref: "#/components/schemas/DeviceSettings"}
        report: {anyOf: [{$ref: "#/components/schemas/Report"}, {type: "null"}]}
    Waiting:
      description: A machine that has a group's code, and asks for the name of a known device
      type: object
      required: [fingerprint, since_ms, contested]
      properties:
        fingerprint: {type: string, description: "The beginning of its key's SHA-256, which its log shows too"}
        address: {type: string, description: "Only with code_group"}
        code_group: {type: string, description: "The group of its code, if the caller's right covers that"}
        since_ms: {$ref: "#/components/schemas/Ms"}
        contested: {type: boolean, description: "The device has reported since, so this is another machine"}
    Periods:
      description: "Up to 32 of [from_ms, to_ms], in order. In holdings, a third number gives the bytes"
      type: array
      items: {type: array, minItems: 2, items: {type: integer, minimum: 0}}
    FetchState: {enum: [waiting, delivering, done, cancelled, failed]}
    Fetch:
      description: It is waiting or delivering while any of its devices is, and done only if all are
      type: object
      required: [id, since_ms, until_ms, prefix, urgent, uncertain, again, trigger, reason, by, created_ms, state, totals, devices]
      properties:
        id: {type: string}
        device: {type: string}
        group: {type: string}
        until_ms: {type: integer, description: "0 for a trigger whose date the device does not know"}
        reason: {type: string, description: "Of a trigger, in the device's words"}
        state: {$ref: "#/components/schemas/FetchState"}
        totals:
          type: object
          required: [devices, waiting, delivering, done, cancelled, failed, skipped, incomplete,
                     delivered_objects, delivered_bytes, pending_objects, pending_bytes, uncertain_objects]
          properties:
            skipped: {type: integer, description: "Further devices of the group, which keep nothing or are not enrolled"}
            incomplete: {type: integer, description: "Devices that lack a part of the period"}
            estimated: {type: integer, description: "Devices whose delivered time rests partly on an estimate"}
        devices: {type: array, items: {$ref: "#/components/schemas/FetchProgress"}}
        next: {type: string, description: "Only if more devices follow"}
    FetchProgress:
      description: Each moment of the period is in one of delivered, pending and missing
      type: object
      required: [name, state, reported_ms, finished, delivered, pending, missing, delivered_objects, delivered_bytes,
                 pending_objects, pending_bytes, unprotected_bytes, uncertain_objects, unconfirmed_objects, waiting_reason]
      properties:
        state: {$ref: "#/components/schemas/FetchState"}
        error: {type: string, description: "Why it has failed"}
        reported_ms: {$ref: "#/components/schemas/Ms"}
        delivered: {$ref: "#/components/schemas/Periods"}
        pending: {$ref: "#/components/schemas/Periods"}
        missing: {$ref: "#/components/schemas/Periods"}
        estimated: {$ref: "#/components/schemas/Periods", description: "Delivered time within these may have gaps. It is absent if there is none"}
        lacks_init: {type: boolean, description: "Some clips cannot be played, because the device has had no initialization segment for them since it changed hands"}
        gaps_under: {type: string, description: "The prefixes of the rules that lack a part of what counts as delivered"}
        unprotected_bytes: {type: integer, description: "They are pending, but new recordings may displace them"}
        uncertain_objects: {type: integer, description: "They have no date, but may belong to the period"}
        unconfirmed_objects: {type: integer, description: "Only the device's clock has dated them"}
    Holdings:
      type: object
      required: [name, now_ms, keeps, reported_ms, clock, triggers_refused, trigger_endless, damaged_objects, fetch_limit, rules]
      properties:
        keeps: {type: boolean, description: "Its policy has keep rules"}
        reported_ms: {$ref: "#/components/schemas/Ms"}
        clock: {enum: [confirmed, device, unknown]}
        fetch_limit: {type: integer, description: "Bytes a day; 0: none"}
        rules:
          type: array
          items:
            type: object
            required: [prefix, size, objects, bytes, asked_bytes, uncertain_objects, recording, ended, disk_limited, periods]
            properties:
              recording: {type: boolean, description: "The last period is still growing"}
              ended: {type: boolean, description: "The policy no longer has this rule"}
              disk_limited: {type: boolean, description: "The disk has less space than size"}
              periods: {$ref: "#/components/schemas/Periods"}
    DeviceSettings:
      type: object
      required: [bucket, prefix, recipients]
      properties:
        bucket: {type: string}
        prefix: {type: string}
        recipients: {type: array, items: {type: string}}
        handover: {type: object, required: [number, serial, order, signature, former], description: "The latest order, and the places to which the device may still deliver older data. If there are any, it is shown only to callers with the right for all devices"}
        former_keys: {type: string, description: "With the seal cluster: the ids of its former end-to-end keys, separated by commas"}
        group: {type: string}
        policy: {type: object, required: [version, document, signature], properties: {keeps: {type: boolean, description: "It has keep rules"}}}
    Updates:
      type: object
      required: [updates]
      properties:
        updates:
          type: array
          items:
            type: object
            description: The counts are of devices that take updates for this processor
            required: [arch, version, bucket, key, share, devices, selected, updated, failed]
        unreached: {type: integer, description: "Devices of the group that no offered release can reach"}
        unreached_devices:
          type: array
          description: The first 20 of them
          items: {type: object, required: [name, reason]}
    Report:
      type: object
      description: What a device says of itself; each minute while it is busy
      properties:
        version: {type: string}
        backlog_objects: {$ref: "#/components/schemas/Count"}
        backlog_bytes: {$ref: "#/components/schemas/Count"}
        oldest_ms: {$ref: "#/components/schemas/Ms"}
        handover_ms: {type: integer, description: "When it last got another place by a handover, or 0"}
        handover_reason: {type: string, description: "Why it has refused the order of a handover, or what that waits for"}
        shed: {$ref: "#/components/schemas/Count"}
        rejected: {$ref: "#/components/schemas/Count"}
        damaged: {$ref: "#/components/schemas/Count"}
        overwritten: {type: integer, description: "Watched files that were overwritten while they waited, since the agent's start"}
        lost_files: {type: integer, description: Watched files that were overwritten or deleted while they waited}
        lost_logs: {type: integer, description: Files of followed logs that vanished with unread lines}
        lost_messages: {type: integer, description: Lines and messages that could not be stored}
        dropped_files: {type: integer, description: Watched files that were dropped from a full disk or for a newer one}
        replaced_files: {type: integer, description: Watched files that had the name of an earlier one}
        vanished_lines: {type: integer, description: Lines that were only in memory when the agent stopped}
        possible_losses: {type: integer, description: How often a source may have lost data in a sudden stop or with its session at a broker}
        stopped_after_ms: {type: integer, description: "The last such stop came after this time, by the device's clock"}
        stopped_before_ms: {type: integer, description: And before this one}
        repeated_files: {type: integer, description: Watched files that may have been stored twice}
        absent_files: {type: integer, description: Watched files that wait on a volume that is gone}
        erasures_damaged: {type: integer, description: "1 while the device has a damaged list of erasures"}
        discarded: {type: integer, description: "Rejected messages and lines that are lost, since the agent's start"}
        unredacted: {$ref: "#/components/schemas/Count"}
        recipients: {type: array, items: {type: string}, description: "The public keys that the device seals to"}
        delivery_failures: {$ref: "#/components/schemas/Count"}
        delivery_error: {type: string, description: "Why deliveries fail although the device reaches the store"}
        set_aside_objects: {$ref: "#/components/schemas/Count"}
        set_aside_reason: {type: string, description: "Why the store last refused an object that the device still holds"}
        policy_unsaved: {type: integer, description: "1 while a restart of the agent would undo its policy"}
        policy_unsaved_error: {type: string}
        settings_ignored: {type: integer, description: "1 if the settings differ from those of the device's enrolment"}
        settings_error: {type: string}
        sources_down: {$ref: "#/components/schemas/Count"}
        source_error: {type: string, description: "Which sources are down, and why"}
        data_day: {$ref: "#/components/schemas/Count"}
        data_month: {$ref: "#/components/schemas/Count"}
        arch: {enum: [x86_64, arm64, armhf], description: "Absent unless the device takes updates"}
        update: {enum: [none, downloading, trial, failed]}
        update_version: {type: string}
        update_bytes: {$ref: "#/components/schemas/Count"}
        update_error: {type: string}
        data_budget: {enum: [reserve, used up], description: "Absent while any object may be sent"}
        skew_ms: {type: integer, description: "The cluster's clock less its own"}
        flash_bytes: {$ref: "#/components/schemas/Count"}
