/* command.h: the commands that change the catalogue, and their encoding.
 *
 * A server (the "proposer") proposes a command to the Raft log. Once the
 * command is committed, every server executes it; that step is called "apply".
 * A command carries everything that apply needs, so that the same log gives the
 * same rows on every server. The proposer therefore chooses ids and times, and
 * apply evaluates the conditions. Up to COMMAND_BATCH_MAX commands form one log
 * entry.
 *
 * command_table.h lists the commands. Each has a struct and a list of fields
 * (field.h) in the header of its subject. The struct's comment says what
 * applying the command does, and which errors the proposer can get. The answer
 * (struct meta_proposal) also has two numbers, @body and @version, in which
 * some commands return a result.
 *
 * Keys are 1..1024 bytes of UTF-8 without NUL.
 * "attrs" are an object's headers, in an encoding that only the gateway reads.
 *
 * command_decode.h decodes commands, and packs them into log entries.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_H
#define GODWIT_META_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_table.h"
#include "meta/command/field.h"
#include "meta/tables/audit/audit_entry.h"
#include "meta/tables/objects/version_name.h"
#include "meta/tables/registry/command_cluster.h"

struct command; /* command_decode.h */

#define META_KEY_MAX 1024
#define META_BUCKET_MAX 63
#define META_ATTRS_MAX (16 << 10)
/* The size in bytes of the largest object that can be stored inline, in its
 * catalogue row. */
#define META_INLINE_MAX 4096
#define META_ETAG_MAX 64
#define META_CHECK_MAX 192 /* bytes of a part's checksum */
#define META_PARTS_MAX 10000
#define META_DELETE_MAX 1000
#define META_COMMAND_MAX (16 << 20)
/* The maximum size in bytes of one bucket configuration. It is enough for 1,000
 * lifecycle rules. */
#define META_CONFIG_MAX (1 << 20)
#define META_UPLOAD_ID 16        /* bytes */
#define META_TAGS_MAX (16 << 10) /* bytes of an object's encoded tags */

/* The maximum length of a user's full name, ACCOUNT/NAME, in bytes. */
#define META_USER_MAX 128
#define META_USER_POLICY_MAX (20 << 10)
#define META_GROUPS_OF_USER_MAX 10 /* as in AWS IAM */
#define META_ACCESS_KEY_MIN 3
#define META_ACCESS_KEY_MAX 128
#define META_SECRET_KEY_MIN 8
#define META_SECRET_KEY_MAX 128

#define META_MASTER_NAME_MAX 64
#define META_MASTER_WRAPPED_MAX 256
#define META_ROOT_MARK 8 /* bytes of a root key's fingerprint */
/* The maximum number of master key versions, summed over all master keys. */
#define META_MASTER_KEYS_MAX 10000
#define META_DEVICE_MAX 64                 /* bytes of a device's name */
#define META_DEVICE_SETTINGS_MAX (8 << 10) /* bytes of its settings */
#define META_DEVICE_REPORT_MAX (4 << 10)   /* bytes of a status report */
#define META_CODE_HASH 32                  /* an enrolment code's SHA-256 */
#define META_ERASE_FIELD_MAX 128           /* bytes of a metadata field name */
#define META_ERASE_VALUE_MAX 1024          /* ... and its value */
#define META_ERASE_REASON_MAX 1024
#define META_ERASE_BY_MAX 256
#define META_ERASE_OPEN_MAX 10000              /* unfinished requests */
#define META_ERASE_LISTED_MAX 10000            /* versions listed per request */
#define META_DELIVERED_MAX ((uint64_t)1 << 20) /* see struct command_more */

#define META_AUDIT_BATCH_MAX 500 /* audit entries per command */

#define META_EVENT_TARGETS_MAX 100
#define META_EVENT_NAME_MAX 64
#define META_EVENT_URL_MAX 1024
#define META_EVENT_SECRET_MIN 16
#define META_EVENT_SECRET_MAX 256
#define META_EVENT_TROUBLE_MAX 255

enum command_type {
#define X(name, number, ...) COMMAND_##name = number,
    COMMAND_TABLE(X)
#undef X
};

#define X(name, number, format, fields, ...) \
    typedef struct command_##fields command_struct_##name;
COMMAND_TABLE(X)
#undef X

/* Appends the command NAME with these members to @out, as in
 *
 *     COMMAND(&out, BUCKET_DELETE, .bucket = bytes_of("photos"));
 */
#define COMMAND(out, NAME, ...)         \
    command_encode(out, COMMAND_##NAME, \
                   &(const command_struct_##NAME){__VA_ARGS__})
/* @fields is the struct of @type. */
void command_encode(struct buf *out, enum command_type type,
                    const void *fields);

/* Fields that many commands have. */
#define FIELD_BUCKET(m) FIELD_TEXT(m, 1, META_BUCKET_MAX, .role = AS_BUCKET)
#define FIELD_KEY(m) FIELD_TEXT(m, 1, META_KEY_MAX, .role = AS_KEY)

/* The second byte of a command says whether options follow its fields. */
#define COMMAND_PLAIN 1
#define COMMAND_WITH_OPTIONS 2

/* Identifies who requested a command. The audit entry for the command's change
 * records these fields. */
struct command_actor {
    uint32_t server;
    const char *request, *user, *access_key, *address; /* or NULL */
    const char *session; /* command_more.session, or NULL */
};
/* Adds @actor to the last command in @out. That command begins at offset
 * @start. Does nothing if that command already has an actor. Call this after
 * command_add_more. */
void command_add_actor(struct buf *out, size_t start,
                       const struct command_actor *actor);

/* The If-Match and If-None-Match conditions on a key's current object. Each is
 * NULL, "*" or an ETag without quotes. If a condition does not hold, the
 * command fails with ERR_PRECONDITION. As an exception, it fails with
 * ERR_NO_KEY if @if_match is set and the key does not exist. */
struct meta_condition {
    const char *if_match;
    const char *if_none_match;
};

enum meta_lock_mode {
    META_LOCK_NONE,
    META_LOCK_GOVERNANCE,
    META_LOCK_COMPLIANCE,
};

/* The content of an object or part: either inline bytes or a manifest. For an
 * empty object both are NULL and the size is 0. */
struct meta_content {
    uint64_t size_bytes;
    /* The data itself, if it is stored inline. It has @size_bytes bytes, at
     * most META_INLINE_MAX. */
    const void *inline_bytes;
    /* The manifest says where the shards are. The catalogue interprets only the
     * manifest's first 24 bytes, which identify the run (the chunks of one
     * upload). */
    const void *manifest;
    size_t manifest_len;
};

#define META_SESSION_MAX 384 /* leaves room in an audit entry's detail */

/* Optional fields of a command. A zeroed struct sets none of them. */
struct command_more {
    /* The version that OBJECT_DELETE, OBJECT_TAGS, OBJECT_RETAIN, OBJECT_HOLD
     * or OBJECT_ATTRS acts on. For OBJECT_COPY, it is the source's version. */
    uint64_t version;
    /* For OBJECTS_DELETE, these are the versions to delete: one u64 for each
     * key. Without them, the command acts on the current versions. */
    struct command_bytes versions;
    /* The next fields give the tags, retention and legal hold of the version
     * that a put, copy or upload creates. OBJECT_TAGS, OBJECT_RETAIN and
     * OBJECT_HOLD use the same fields to change an existing version. */
    struct command_bytes tags; /* if NULL, OBJECT_COPY keeps the source's */
    enum meta_lock_mode lock;  /* NONE: the bucket's default */
    uint64_t retain_ms;        /* retain until this time */
    bool hold;
    bool bypass;    /* the requester may bypass GOVERNANCE retention */
    bool locked;    /* BUCKET_CREATE: enable Object Lock and versioning */
    bool versioned; /* BUCKET_CREATE: enable versioning */
    /* For OBJECT_PUT, these flags say that the object came from a POST form or
     * from a copy request. The flags select the type of the event
     * notification. */
    bool posted, copied;
    /* These fields make OBJECT_PUT, OBJECT_DELETE and UPLOAD_COMPLETE
     * idempotent when a device sends them. @device is the device's number, or 0
     * for other clients. @sequence is the number of this delivery; a device
     * counts its deliveries from 1. @floor is the lowest sequence number that
     * the device may still send; all lower numbers count as delivered.
     *
     * A repeated delivery changes nothing and fails with ERR_EXISTS. The
     * command fails with ERR_DENIED if the device is unknown or revoked, and
     * with ERR_LIMIT if @sequence - @floor >= META_DELIVERED_MAX. */
    uint64_t device, sequence, floor;
    /* A fingerprint of the object that the device delivers, or 0. If a device
     * repeats a sequence number with a different fingerprint, the command fails
     * with ERR_MISMATCH. */
    uint64_t mark;
    struct command_replica replica;
    /* With this, the event of a replica that arrives
     * behind a newer version sorts before that version's. And tags, holds
     * and retentions get their stamps even after the bucket's link has ended.
     */
    bool ordered;
    /* BUCKET_DELETE: the ticket from BUCKET_CLOSE. The deletion fails with
     * ERR_BUSY if it is wrong. */
    uint64_t ticket;
    /* BUCKET_SHADOW: the notification rules (event.h), the value of
     * STORE_POLICY, and the owner, which NULL leaves unchanged. */
    struct command_bytes rules, policy, owner;
    /* An AUDIT_APPEND with a partition forwards that partition's entries
     * @after + 1 to @upto to the audit log in the first. It fails with
     * ERR_PRECONDITION unless @after is the last entry that was forwarded, so
     * that no entry is appended twice. */
    struct {
        uint64_t partition, after, upto;
    } origin;
    /* A command that creates or renames a user or group fails with ERR_EXISTS
     * if the account already uses the name, ignoring case. */
    bool alone;
    /* An OBJECT_PUT also aborts this multipart upload of the same key, or fails
     * with ERR_NO_UPLOAD. It has META_UPLOAD_ID bytes. */
    const uint8_t *upload;
    /* BUCKET_CONFIG: a policy that enables Object Lock leaves the link on. */
    bool keeps_link;
    /* OBJECTS_DELETE with @bypass: each deletion gets an audit entry. */
    bool itemized;
    /* Words for the audit log that say who has assumed the actor's role. */
    struct command_bytes session;
    /* A command on users, groups or keys records what it does in the ledger of
     * revocations, with this time (meta/tables/users/revocation.h). */
    uint64_t ledger_ms;
    /* The ledger also records a removal by the user's id, whatever its name. */
    bool ledger_ids;
    /* An enum lock_setter (meta/tables/replication/lock_setter.h), or 0. */
    uint8_t lock_setter;
    /* A command that writes a remote or its marks is refused unless it was
     * formed from what is stored (meta/tables/replication/command_link.h). */
    const uint8_t *basis;
    /* A new version is dated after the newest of its key (version_order.h). */
    bool monotonic;
    /* A replica without a retention gets the bucket's default. */
    bool default_lock;
    /* The bucket's link passes an EXPIRE or a reseal on to the replicas. */
    bool with_replicas;
    /* A migrated version comes with the rules of its old store, and stands
     * under them as it did there (meta/tables/moves/command_move.h). */
    bool with_rules;
    /* The command raises no event. */
    bool silent;
    /* CLOCK_FOLLOW: garbage does not age by the jump with which a slow
     * clock is corrected (meta/tables/registry/apply_clock.c). */
    bool keeps_ages;
    /* The ledger does not refuse this replica, because it was a former bucket
     * of this name that has erased it. */
    bool readmitted;
    /* FETCH_ASK: the audit entry does not show the prefix. */
    bool hides_prefix;
    /* The revision of the record that the command rewrites (revision.h). The
     * first is for the commands that could name it before format 15. */
    const uint8_t *replaces, *revision;
    struct command_bytes actor; /* see command_add_actor */
};
/* Adds the optional fields @more to the last command in @out. That command
 * begins at offset @start. The log has them in the order of command_options.c,
 * so a second call may add only later ones. */
void command_add_more(struct buf *out, size_t start,
                      const struct command_more *more);

/* The kinds of bucket configuration, with their encoded numbers. The gateway
 * defines how most values are encoded. The catalogue itself interprets these
 * three kinds:
 *
 * VERSIONING is one byte: 1 for enabled, 2 for suspended.
 *
 * OBJECT_LOCK is the default retention: u8 mode (0 for none), u8 unit (1 for
 * days, 2 for years), u16 zero, u32 count.
 *
 * STORE_POLICY is a document (policy/store_policy.h). A change that weakens the
 * policy's compliance retention fails with ERR_POLICY. */
#define META_CONFIG_TABLE(X) \
    X(VERSIONING, 1)         \
    X(OBJECT_LOCK, 2)        \
    X(POLICY, 3)             \
    X(ACL, 4)                \
    X(OWNERSHIP, 5)          \
    X(PUBLIC_ACCESS, 6)      \
    X(CORS, 7)               \
    X(LIFECYCLE, 8)          \
    X(TAGGING, 9)            \
    X(ENCRYPTION, 10)        \
    X(LOGGING, 11)           \
    X(NOTIFICATION, 12)      \
    X(ERASURE, 13)           \
    X(COMPRESSION, 14)       \
    X(RULES, 15)             \
    X(RECODED, 16)           \
    X(ACCELERATE, 17)        \
    X(REQUEST_PAYMENT, 18)   \
    X(STORE_POLICY, 19)      \
    X(REPLICATION, 20)       \
    X(WEBSITE, 21)

enum meta_config_kind {
#define X(name, value) META_CONFIG_##name = value,
    META_CONFIG_TABLE(X)
#undef X
        META_CONFIG_END
};

#define META_VERSIONING_ENABLED 1
#define META_VERSIONING_SUSPENDED 2
#define META_LOCK_CONFIG 8 /* bytes of OBJECT_LOCK's value */
#define META_LOCK_DAYS 1
#define META_LOCK_YEARS 2
/* The longest default retention, in days. AWS has the same limit. */
#define META_LOCK_COUNT_MAX 36500

/* ---- the reasons why a command is refused ---- */

/* The reasons why the catalogue can refuse a change to the registry, which
 * lists the cluster's servers, drives and join tokens. Each row has a reason's
 * name, its encoded value and its message. */
#define COMMAND_REGISTRY_REFUSALS(X)                                           \
    X(NO_CLUSTER, 1, "this server has not created or joined a cluster yet")    \
    X(CLUSTER_DIFFERS, 2, "a different cluster was already created here")      \
    X(TOKEN_UNKNOWN, 3, "the join token is not known")                         \
    X(TOKEN_EXPIRED, 4, "the join token has expired")                          \
    X(TOKEN_USED_UP, 5, "the join token is used up")                           \
    X(TOKEN_EXISTS, 6, "the join token exists already")                        \
    X(TOKENS_MAX, 7, "too many join tokens")                                   \
    X(IDENTITY_REMOVED, 8,                                                     \
      "this server was removed; it needs a new identity to join")              \
    X(NAME_TAKEN, 9, "another server has this name")                           \
    X(ADDRESS_TAKEN, 10, "another server has this address")                    \
    X(SERVERS_MAX, 11, "too many servers")                                     \
    X(ZONES_MAX, 12, "too many zones")                                         \
    X(SERVER_UNKNOWN, 13, "there is no such server")                           \
    X(SERVER_REMOVED, 14, "the server was removed")                            \
    X(SERVER_HAS_DRIVES, 15, "the server has drives that are not removed")     \
    X(LAST_META, 16, "no other server keeps the catalogue")                    \
    X(NOT_A_NODE, 17,                                                          \
      "the server does not have the role \"node\", so it cannot have drives")  \
    X(DRIVE_TAKEN, 18, "the drive belongs to another server, or was removed")  \
    X(DRIVES_MAX, 19, "too many drives")                                       \
    X(DRIVE_UNKNOWN, 20, "there is no such drive")                             \
    X(DRIVE_REMOVED, 21, "the drive was removed")                              \
    X(LAYOUT_CHANGED, 22, "the data layout was changed concurrently")          \
    X(REGISTRY_CHANGED, 23, "servers or drives were changed concurrently")     \
    X(KEY_TAKEN, 60, "another server has this key: join with an empty folder") \
    X(OLDER, 29,                                                               \
      "the cluster's other servers have a newer Godwit by now: upgrade this "  \
      "server to their version")
/* The reasons why a bucket's policy can refuse a command
 * (meta/tables/buckets/apply_policy.c). */
#define COMMAND_POLICY_REFUSALS(X)                                             \
    X(UNSEALED, 24,                                                            \
      "the bucket's policy requires a different kind of encryption (sealing)") \
    X(WEAKER, 25, "a policy's compliance retention cannot be weakened")        \
    X(ELSEWHERE, 26,                                                           \
      "the bucket's policy requires the data to be in other zones")            \
    X(AIMLESS, 27,                                                             \
      "the bucket's policy requires a different x-amz-meta-purpose")           \
    X(READABLE, 28, "the bucket's policy requires a sealed name")              \
    X(OUTSIDE, 30, "a server is outside the zones that the policy allows")     \
    X(FOREIGN, 31, "a bucket's policy does not allow servers in this zone")
#define COMMAND_REFUSAL_TABLE(X) \
    COMMAND_REGISTRY_REFUSALS(X) COMMAND_POLICY_REFUSALS(X)

enum command_refusal {
#define X(name, value, text) COMMAND_REFUSED_##name = value,
    COMMAND_REFUSAL_TABLE(X)
#undef X
};

/* Returns the message that explains why a command was refused. Pass the
 * answer's @body, which holds an enum command_refusal. Returns NULL if @body is
 * not a value of that enum. */
const char *command_refusal_text(uint64_t body);

#endif
