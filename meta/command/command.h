/* command.h: the commands that change the catalogue, and their encoding.
 *
 * A command carries everything that apply needs, so that the same log gives the
 * same rows everywhere: the proposer chooses ids and times, and apply evaluates
 * the conditions. Up to COMMAND_BATCH_MAX commands form one log entry.
 *
 * Each encoder appends one command to a buf (docs/DISK.md gives the encoding).
 * Its comment describes what applying the command does, and the errors in the
 * answer. Strings are NUL-terminated; keys are 1..1024 bytes of UTF-8 without
 * NUL. "attrs" are an object's headers, in an encoding only the gateway reads.
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_H
#define GODWIT_META_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/audit_entry.h"
#include "meta/command/command_table.h"
#include "meta/command/version_name.h"

struct buf;
struct command;
struct err;
struct meta_master_key; /* values.h */

#define META_KEY_MAX 1024
#define META_BUCKET_MAX 63
#define META_ATTRS_MAX (16 << 10)
#define META_INLINE_MAX 4096 /* bytes of an object stored in its row */
#define META_ETAG_MAX 64
#define META_CHECK_MAX 192 /* bytes of a part's checksum */
#define META_PARTS_MAX 10000
#define META_DELETE_MAX 1000
#define META_COMMAND_MAX (16 << 20)
/* Bytes per bucket and kind of configuration; 1,000 lifecycle rules fit. */
#define META_CONFIG_MAX (1 << 20)
#define META_UPLOAD_ID 16        /* bytes */
#define META_TAGS_MAX (16 << 10) /* bytes of an object's encoded tags */

#define META_USER_MAX 128 /* bytes of a full name: ACCOUNT/NAME */
#define META_USER_POLICY_MAX (20 << 10)
#define META_GROUPS_OF_USER_MAX 10 /* as in AWS IAM */
#define META_ACCESS_KEY_MIN 3
#define META_ACCESS_KEY_MAX 128
#define META_SECRET_KEY_MIN 8
#define META_SECRET_KEY_MAX 128

#define META_MASTER_NAME_MAX 64
#define META_MASTER_WRAPPED_MAX 256
#define META_ROOT_MARK 8           /* bytes of a root key's fingerprint */
#define META_MASTER_KEYS_MAX 10000 /* counting each version of each key */
#define META_DEVICE_MAX 64         /* bytes of a device's name */
#define META_DEVICE_SETTINGS_MAX (8 << 10) /* bytes of its settings */
#define META_DEVICE_REPORT_MAX (4 << 10)   /* bytes of its last report */
#define META_CODE_HASH 32                  /* an enrolment code's SHA-256 */
#define META_ERASE_FIELD_MAX 128           /* name of a metadata field */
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

/* Limits of the registry. The sizes of ids and digests are in bytes. */
#define META_CLUSTER_ID 16
#define META_FINGERPRINT 32 /* SHA-256 of a server's public key */
#define META_TOKEN_HASH 32  /* SHA-256 of a join token's secret */
#define META_DRIVE_UUID 16
#define META_NAME_MAX 63 /* A-Z a-z 0-9 . _ - */
#define META_ZONE_MAX 63 /* a-z 0-9 - */
#define META_ADDRESS_MAX 255
#define META_NOTE_MAX 255
#define META_USES_MAX 100000
#define META_TOKENS_MAX 1000       /* join tokens that are usable at once */
#define META_SERVER_DRIVES_MAX 64  /* active drives of one server */
#define META_SERVERS_MAX 256       /* active servers in a cluster */
#define META_DRIVES_MAX 10000      /* active; placement's limit */
#define META_SERVER_ID_MAX 0xffffu /* placement uses 16-bit server ids */
#define META_DRIVE_ID_MAX 0xfffeu  /* 0xffff is "no drive" */
#define META_ZONE_ID_MAX 0xffffu

enum command_type {
#define X(name, number, format, decode, apply) COMMAND_##name = number,
    COMMAND_TABLE(X)
#undef X
};

/* With @create, adds a user (ERR_EXISTS); otherwise replaces its policy
 * (ERR_NOT_FOUND). Only the gateway parses @policy; length 0 means none. */
void command_user_put(struct buf *out, const char *name, bool create,
                      const void *policy, size_t policy_len, uint64_t time_ms);
/* Replaces a user's policy if it still equals @read, else ERR_PRECONDITION. */
void command_user_replace(struct buf *out, const char *name, const void *read,
                          size_t read_len, const void *policy,
                          size_t policy_len, uint64_t time_ms);
/* Renames a user, keeping its keys. Fails with ERR_NOT_FOUND or ERR_EXISTS. */
void command_user_rename(struct buf *out, const char *name, const char *to);
/* Makes the user or group command at @start fail with ERR_EXISTS if another in
 * its account has that name, ignoring case. Call before command_add_actor. */
void command_add_alone(struct buf *out, size_t start);
/* Removes a user, its keys and its account's groups (NAME/...). Fails with
 * ERR_NOT_FOUND; with ERR_PRECONDITION if it owns buckets or its account still
 * has users. */
void command_user_remove(struct buf *out, const char *name);
/* These work as for users. A group's policy applies to all its members. */
void command_group_put(struct buf *out, const char *name, bool create,
                       const void *policy, size_t policy_len, uint64_t time_ms);
void command_group_replace(struct buf *out, const char *name, const void *read,
                           size_t read_len, const void *policy,
                           size_t policy_len, uint64_t time_ms);
/* Renames a group, keeping members. Fails with ERR_NOT_FOUND or ERR_EXISTS. */
void command_group_rename(struct buf *out, const char *name, const char *to);
void command_group_remove(struct buf *out, const char *name);
/* Adds a user to a group if @in is set, or else removes the user from it. Fails
 * with ERR_LIMIT if the user is in too many groups; with ERR_NOT_FOUND if the
 * group, user or membership does not exist. */
void command_group_member(struct buf *out, const char *group, const char *user,
                          bool in);
/* Adds an access key. Fails with ERR_NOT_FOUND if there is no such user; with
 * ERR_EXISTS if the key is taken. */
void command_key_put(struct buf *out, const char *user, const char *access_key,
                     const char *secret_key, uint64_t time_ms);
/* Removes an access key. Fails with ERR_NOT_FOUND. */
void command_key_remove(struct buf *out, const char *access_key);
/* Permanently names the root account @name, whatever access keys root has. A
 * second such command gets ERR_EXISTS. */
void command_root_account(struct buf *out, const char *name, uint64_t time_ms);

/* Adds version @number (from 1) of the master key @name, wrapped by the root
 * key. Fails if that version exists (ERR_EXISTS), skips one (ERR_NOT_FOUND), is
 * one too many (ERR_LIMIT), or if @name is disabled (ERR_PRECONDITION). */
void command_master_key_put(struct buf *out, const char *name, uint32_t number,
                            const void *wrapped, size_t wrapped_len,
                            uint64_t time_ms);
/* Disables or enables every version of key @name. Fails with ERR_NOT_FOUND. */
void command_master_key_state(struct buf *out, const char *name, bool disabled);
/* Replaces the root key @from. @keys are all master keys, wrapped by the new
 * one; adding a key wrapped by another then gets ERR_MISMATCH. @revision is 0,
 * or the registry revision at which all servers had the new key. Fails with
 * ERR_PRECONDITION if the master keys, the servers or @from have changed. */
void command_root_key(struct buf *out, const uint8_t from[META_ROOT_MARK],
                      const uint8_t to[META_ROOT_MARK], uint64_t revision,
                      const struct meta_master_key *keys, size_t count,
                      uint64_t time_ms);

/* ---- the audit log: audit_entry.h ---- */

/* Appends the @count entries that command_audit_draft wrote to @drafts; apply
 * adds numbers, time and hashes. A non-NULL @set changes the settings, which is
 * logged as an entry too. */
void command_audit_append(struct buf *out, const struct audit_settings *set,
                          const void *drafts, size_t len, uint32_t count);
void command_audit_draft(struct buf *out, const struct audit_entry *e);
/* Stores a signed checkpoint and drops entries older than the settings allow,
 * up to a checkpoint. Only the log's verifier checks the signature, not apply.
 * Fails with ERR_PRECONDITION if the entry is missing or has another hash. */
void command_audit_checkpoint(struct buf *out,
                              const struct audit_checkpoint *c);

/* Who requested a command, for the audit entry of the change that it makes. */
struct command_actor {
    uint32_t server;
    const char *request, *user, *access_key, *address; /* or NULL */
};
/* Adds @actor to the last command in @out, which begins at @start, unless it
 * already has one. Add all other options first. */
void command_add_actor(struct buf *out, size_t start,
                       const struct command_actor *actor);

/* ---- devices and their deliveries ----
 * A device is identified by its public key. Each enrolment gives it a new
 * number, because its sequence numbers then restart at 1. */

/* Creates a device, or replaces its IAM policy and settings. @code_hash sets a
 * code for enrolling, or enrolling again, before @expires_ms; NULL keeps any
 * pending code. The device's state stays as it is until it enrols. Fails with
 * ERR_EXISTS if another device has this code. */
void command_device_put(struct buf *out, const char *name, const void *policy,
                        size_t policy_len, const void *settings,
                        size_t settings_len, const uint8_t *code_hash,
                        uint64_t expires_ms, uint64_t time_ms);
/* Enrols a device; the answer's body is its number. Fails with ERR_NOT_FOUND if
 * the code is unknown or used; with ERR_TIMEOUT if it expired; with ERR_EXISTS
 * if another device has the key. Here and for revoke and remove, the answer's
 * version is the device number that became invalid, or 0. */
void command_device_enroll(struct buf *out,
                           const uint8_t code_hash[META_CODE_HASH],
                           const uint8_t fingerprint[META_FINGERPRINT],
                           uint64_t time_ms);
/* Replaces a device's public key. Fails with ERR_DENIED if the device is not
 * enrolled or was revoked; with ERR_EXISTS if another device has the key. */
void command_device_key(struct buf *out, uint64_t number,
                        const uint8_t fingerprint[META_FINGERPRINT],
                        uint64_t time_ms);
/* Denies the device access until it enrols again. Fails with ERR_NOT_FOUND. */
void command_device_revoke(struct buf *out, const char *name, uint64_t time_ms);
/* Removes a device, but not its delivered objects. Fails with ERR_NOT_FOUND. */
void command_device_remove(struct buf *out, const char *name);
/* Replaces the device's last status report. Fails with ERR_DENIED. */
void command_device_report(struct buf *out, uint64_t number, const void *report,
                           size_t len, uint64_t time_ms);
/* Tells a partition other than the first that @number is no longer valid. */
void command_device_end(struct buf *out, uint64_t number);

/* Conditions on the key's current object: each is NULL, "*" or an unquoted
 * ETag. A failed condition gives ERR_PRECONDITION, but if_match on a missing
 * key gives ERR_NO_KEY. */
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
    const void *inline_bytes; /* size_bytes of them, <= META_INLINE_MAX */
    const void *manifest;     /* opaque; starts with a 24-byte run header */
    size_t manifest_len;
};

/* Selects what an erasure request erases in a bucket. */
enum meta_erase_selector {
    META_ERASE_VERSION = 1, /* one version of a key */
    META_ERASE_KEY,         /* all versions of a key */
    META_ERASE_PREFIX,      /* ... of all keys with this prefix */
    META_ERASE_SUBJECT,     /* ... whose metadata field has this value */
    META_ERASE_DEVICE,      /* ... that this device delivered */
    META_ERASE_POLICY,      /* versions that the bucket's policy has expired */
    META_ERASE_SELECTORS
};
struct command_erase {
    const char *bucket;
    enum meta_erase_selector selector;
    const char *key; /* the key or prefix to erase, or "" */
    /* The version for META_ERASE_VERSION, or else the current meta_position. */
    uint64_t version;
    /* META_ERASE_SUBJECT uses both, _DEVICE only @value. Unused ones are "". */
    const char *field, *value;
    const char *reason, *by; /* the reason and the requester */
};

/* How a version's bytes became unreadable. */
enum meta_erased_how {
    META_ERASED_KEY = 1, /* its key was destroyed */
    META_ERASED_BYTES,   /* it had no key; its bytes were released */
    META_ERASED_MARKER,  /* a delete marker: it had no bytes */
    /* Still readable, because a copy shares its bytes and their key. Commands
     * never carry this value; apply detects the case. */
    META_ERASED_SHARED,
    META_ERASED_HOWS
};
struct command_erased {
    const char *key;
    uint64_t version;                 /* a number or META_VERSION_NULL */
    uint64_t modified_ms, size_bytes; /* the values that the proposer saw */
    enum meta_erased_how how;
};

/* Optional fields of a command. A zeroed struct sets none of them. */
struct command_more {
    /* For OBJECT_DELETE, _TAGS, _RETAIN, _HOLD, _ATTRS, or a copy's source. */
    uint64_t version;
    const uint64_t *versions; /* OBJECTS_DELETE: one for each key, or NULL */
    /* These apply to the version that a put, copy or upload creates, or to the
     * existing version for OBJECT_TAGS, OBJECT_RETAIN and OBJECT_HOLD. */
    const void *tags; /* if NULL, OBJECT_COPY keeps the source's tags */
    size_t tags_len;
    enum meta_lock_mode lock; /* NONE: the bucket's default */
    uint64_t retain_ms;       /* retain until this time */
    bool hold;
    bool bypass; /* the requester may bypass GOVERNANCE retention */
    bool locked; /* BUCKET_CREATE: enable Object Lock and versioning */
    /* OBJECT_PUT: it came from a POST form or a copy, as its event will say. */
    bool posted, copied;
    /* For OBJECT_PUT, OBJECT_DELETE and UPLOAD_COMPLETE: the sending device (or
     * 0), its sequence number (from 1), and the lowest that it may still send.
     * Lower ones count as delivered. A repeated delivery changes nothing and
     * gets ERR_EXISTS. An unknown or revoked device gets ERR_DENIED, and a
     * @sequence of META_DELIVERED_MAX or more above @floor gets ERR_LIMIT. */
    uint64_t device, sequence, floor;
    /* A fingerprint of the delivered object (from format 7), or 0. Repeating a
     * sequence number with another fingerprint gets ERR_MISMATCH. */
    uint64_t mark;
    struct command_replica replica;
};
/* Adds @more, at most once, to the last command in @out, at offset @start. */
void command_add_more(struct buf *out, size_t start,
                      const struct command_more *more);

/* Creates a bucket. Fails with ERR_BUCKET_EXISTS. */
void command_bucket_create(struct buf *out, const char *bucket,
                           const char *owner, uint64_t time_ms);
/* Deletes a bucket. Fails with ERR_NO_BUCKET, or with ERR_BUCKET_NOT_EMPTY if
 * it has objects or uploads in progress. */
void command_bucket_delete(struct buf *out, const char *bucket);

/* The kinds of bucket configuration, with their wire values. The gateway
 * encodes all but three, which apply reads. VERSIONING is one byte: 1 enabled,
 * 2 suspended. OBJECT_LOCK is the default retention: u8 mode (0: none), u8 unit
 * (1 days, 2 years), u16 zero, u32 count. STORE_POLICY is a document
 * (policy/store_policy.h); weakening compliance retention gets ERR_POLICY. */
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
#define META_LOCK_COUNT_MAX 36500 /* days of default retention, as in AWS */

/* Sets a configuration; @len 0 removes it, except VERSIONING and OBJECT_LOCK.
 * NOTIFICATION starts with rules (event.h), REPLICATION with a remote's name
 * (command_link.h); an unknown target or remote gets ERR_NOT_FOUND. Fails with
 * ERR_NO_BUCKET, or ERR_BUCKET_STATE if a setting would lack versioning. */
void command_bucket_config(struct buf *out, const char *bucket,
                           enum meta_config_kind kind, const void *value,
                           size_t len);
/* Stores an object. Without versioning it replaces the old one, whose bytes
 * become garbage unless shared. Fails with ERR_NO_BUCKET, ERR_PRECONDITION or
 * ERR_NO_KEY; with ERR_NO_LOCK if it needs Object Lock and the bucket has none;
 * with ERR_RETAINED if it would replace a locked version. */
void command_object_put(struct buf *out, const char *bucket, const char *key,
                        const struct meta_condition *condition,
                        const struct meta_content *content, const char *etag,
                        const void *attrs, size_t attrs_len, uint64_t time_ms);
/* Points @body (or its @part, if not 0) to the rewritten copy @content. The old
 * bytes are in the run @hi, @lo (low 24 bits clear), or inline if both are 0.
 * The old run becomes garbage unless it is shared. Fails with ERR_PRECONDITION
 * if the body was replaced, deleted or recoded meanwhile. */
void command_body_recode(struct buf *out, uint64_t body, uint32_t part,
                         uint64_t hi, uint64_t lo,
                         const struct meta_content *content, uint64_t time_ms);
/* Deletes a version; if none is named in a versioned bucket, it creates a
 * delete marker. A missing key or version is an error only with if_match. Fails
 * with ERR_NO_BUCKET or ERR_RETAINED. */
void command_object_delete(struct buf *out, const char *bucket, const char *key,
                           const struct meta_condition *condition,
                           uint64_t time_ms);
/* Deletes up to META_DELETE_MAX keys; @etags[i] is a condition or NULL. The
 * answer has a code for each key, which holds a status and these flags: */
#define META_CODE_MADE_MARKER \
    0x80 /* made a marker: the answer's version + i, or the null version */
#define META_CODE_WAS_MARKER 0x40 /* the removed version was a marker */
#define META_CODE_STATUS 0x3f
void command_objects_delete(struct buf *out, const char *bucket,
                            const char *const *keys, const char *const *etags,
                            size_t count, uint64_t time_ms);
/* Creates an object with @attrs and @etag that shares the source's bytes. @body
 * is the source's body id as the proposer read it. If that has changed, the
 * answer is ERR_PRECONDITION and the proposer must read it again. */
void command_object_copy(struct buf *out, const char *src_bucket,
                         const char *src_key, uint64_t body, const char *bucket,
                         const char *key,
                         const struct meta_condition *condition,
                         const char *etag, const void *attrs, size_t attrs_len,
                         uint64_t time_ms);
/* Sets a version's tags, retention or hold from @more, as @type says. Fails
 * with ERR_NO_BUCKET, _NO_KEY, _NO_VERSION, _IS_MARKER or _NO_LOCK. A new
 * retention must end in the future (else ERR_BAD_INPUT), and may be weaker than
 * the old one only with the right to bypass it (else ERR_RETAINED). */
void command_object_set(struct buf *out, enum command_type type,
                        const char *bucket, const char *key,
                        const struct command_more *more, uint64_t time_ms);
/* Replaces the attrs of version @which. Fails with ERR_PRECONDITION unless they
 * equal @read; with ERR_NO_BUCKET, _NO_KEY, _NO_VERSION or _IS_MARKER. */
void command_object_attrs(struct buf *out, const char *bucket, const char *key,
                          uint64_t which, const void *read, size_t read_len,
                          const void *attrs, size_t attrs_len,
                          uint64_t time_ms);
/* Starts a multipart upload. Fails with ERR_NO_BUCKET. */
void command_upload_create(struct buf *out, const char *bucket, const char *key,
                           const uint8_t upload[META_UPLOAD_ID],
                           const void *attrs, size_t attrs_len,
                           uint64_t time_ms);
/* Stores or replaces part @number (1..META_PARTS_MAX). @check is NULL or the
 * part's checksum as text, which listings show. Fails with ERR_NO_UPLOAD. */
void command_part_put(struct buf *out, const uint8_t upload[META_UPLOAD_ID],
                      uint32_t number, const struct meta_content *content,
                      const char *etag, const char *check, uint64_t time_ms);

struct command_part {
    uint32_t number;
    const char *etag; /* the ETag that the part must have */
};

/* Joins the parts into an object; unlisted parts become garbage. The proposer
 * computes the object's @etag and @attrs from the parts, and apply checks that
 * the parts are unchanged (ERR_BAD_PART) and in order (ERR_PART_ORDER). All but
 * the last need @part_min bytes (ERR_PART_TOO_SMALL). Fails with ERR_NO_UPLOAD
 * if the key has no such upload, or with ERR_PRECONDITION. */
void command_upload_complete(
    struct buf *out, const char *bucket, const char *key,
    const uint8_t upload[META_UPLOAD_ID], const struct command_part *parts,
    size_t count, uint64_t part_min, const struct meta_condition *condition,
    const char *etag, const void *attrs, size_t attrs_len, uint64_t time_ms);
/* Aborts a multipart upload. Fails with ERR_NO_UPLOAD. */
void command_upload_abort(struct buf *out, const char *bucket, const char *key,
                          const uint8_t upload[META_UPLOAD_ID],
                          uint64_t time_ms);
/* Removes garbage rows whose runs have been deleted from the drives. */
void command_garbage_done(struct buf *out, const uint64_t *ids, size_t count);

/* Sets the layout (store/open/layout.h), which apply does not parse. @epoch
 * must be the current layout's epoch plus one, else ERR_PRECONDITION. */
void command_layout_set(struct buf *out, uint32_t epoch, const void *layout,
                        size_t len);

/* ---- the registry of servers, drives and join tokens ----
 * If a command is refused, the answer's body is an enum command_refusal with
 * the exact reason. Before CLUSTER_INIT, all others get ERR_PRECONDITION. Each
 * change of a server or drive raises the registry's revision. */

enum meta_server_role {
    META_SERVER_GATEWAY = 1,
    META_SERVER_NODE = 2,
    META_SERVER_META = 4,
};
#define META_SERVER_ROLES 7

enum meta_server_state {
    META_SERVER_JOINED,
    META_SERVER_DRAINING,
    META_SERVER_REMOVED, /* for ever */
};

enum meta_drive_state {
    META_DRIVE_UP,
    META_DRIVE_DRAINING,
    META_DRIVE_REMOVED, /* for ever */
};

/* Each row has a refusal's name, its wire value and its message. */
#define COMMAND_REGISTRY_REFUSALS(X)                                          \
    X(NO_CLUSTER, 1, "this server has not created or joined a cluster yet")   \
    X(CLUSTER_DIFFERS, 2, "a different cluster was already created here")     \
    X(TOKEN_UNKNOWN, 3, "the join token is not known")                        \
    X(TOKEN_EXPIRED, 4, "the join token has expired")                         \
    X(TOKEN_USED_UP, 5, "the join token is used up")                          \
    X(TOKEN_EXISTS, 6, "the join token exists already")                       \
    X(TOKENS_MAX, 7, "too many join tokens")                                  \
    X(IDENTITY_REMOVED, 8,                                                    \
      "this server was removed; it needs a new identity to join")             \
    X(NAME_TAKEN, 9, "another server has this name")                          \
    X(ADDRESS_TAKEN, 10, "another server has this address")                   \
    X(SERVERS_MAX, 11, "too many servers")                                    \
    X(ZONES_MAX, 12, "too many zones")                                        \
    X(SERVER_UNKNOWN, 13, "there is no such server")                          \
    X(SERVER_REMOVED, 14, "the server was removed")                           \
    X(SERVER_HAS_DRIVES, 15, "the server has drives that are not removed")    \
    X(LAST_META, 16, "no other server keeps the catalogue")                   \
    X(NOT_A_NODE, 17,                                                         \
      "the server does not have the role \"node\", so it cannot have drives") \
    X(DRIVE_TAKEN, 18, "the drive belongs to another server, or was removed") \
    X(DRIVES_MAX, 19, "too many drives")                                      \
    X(DRIVE_UNKNOWN, 20, "there is no such drive")                            \
    X(DRIVE_REMOVED, 21, "the drive was removed")                             \
    X(LAYOUT_CHANGED, 22, "the data layout was changed concurrently")         \
    X(REGISTRY_CHANGED, 23, "servers or drives were changed concurrently")    \
    X(OLDER, 29,                                                              \
      "all servers of the cluster have a newer Godwit by now: upgrade to "    \
      "their version")
/* Refusals that bucket policies cause (meta/apply/apply_policy.c). */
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

/* Returns the message for an answer's body, or NULL if it is not a refusal. */
const char *command_refusal_text(uint64_t body);

/* These check names as apply does; see META_NAME_MAX and META_ZONE_MAX. */
bool command_is_server_name(const char *text);
bool command_is_zone(const char *text);

/* The proposer picks a random uuid, so that apply can recognize a retry. */
struct command_drive {
    uint32_t weight; /* MiB, > 0 */
    uint8_t uuid[META_DRIVE_UUID];
};

struct command_server {
    const char *name;
    const char *address;  /* the cluster port; printable, no blanks */
    const char *endpoint; /* the S3 port's URL; may be "" */
    const char *zone;
    uint32_t roles; /* one or more meta_server_role bits */
    const uint8_t *fingerprint;
    uint32_t format; /* the highest format it supports, > 0 */
    /* At most META_SERVER_DRIVES_MAX, and only if the server is a node. */
    const struct command_drive *drives;
    size_t drive_count;
};

/* Creates the cluster and its first server, which needs the role meta and gets
 * id 1 and drive ids 0, 1, ... Answers with the server's id. Repeating it is
 * not an error, but a different cluster gets ERR_EXISTS. */
void command_cluster_init(struct buf *out,
                          const uint8_t cluster[META_CLUSTER_ID],
                          const struct command_server *server,
                          uint64_t time_ms);
/* Creates a token for @uses joins before @expires_ms (> @time_ms). Fails with
 * ERR_EXISTS, or with ERR_LIMIT beyond META_TOKENS_MAX usable tokens. */
void command_token_create(struct buf *out, const uint8_t hash[META_TOKEN_HASH],
                          uint32_t uses, uint64_t expires_ms, const char *note,
                          uint64_t time_ms);
/* Revokes a join token. Fails with ERR_NOT_FOUND. */
void command_token_revoke(struct buf *out, const uint8_t hash[META_TOKEN_HASH]);
/* Adds a server and answers with its id. Fails with ERR_DENIED if the token is
 * unknown, expired or used up, or the server was removed; with ERR_EXISTS if
 * its name, address or a drive is taken; with ERR_LIMIT if the cluster is full.
 * A repeated join (same fingerprint) changes nothing and gets the same id,
 * whatever its other fields say. It needs an unexpired token: either its
 * original one, or one with a use left. */
void command_server_join(struct buf *out, const uint8_t token[META_TOKEN_HASH],
                         const struct command_server *server, uint64_t time_ms);

/* New values for a server. NULL or 0 leaves a field unchanged. */
struct command_server_update {
    const char *address, *endpoint, *zone;
    uint32_t roles, format;
};
/* Updates a server. Fails with ERR_NOT_FOUND or ERR_LIMIT; with ERR_EXISTS if
 * the address is taken; with ERR_PRECONDITION if the server was removed, would
 * lose the role node while it has drives, or would lose the role meta as the
 * last server with that role. */
void command_server_update(struct buf *out, uint32_t server,
                           const struct command_server_update *update);
/* Sets JOINED or DRAINING, which empties the server's drives but keeps their
 * states. Fails with ERR_NOT_FOUND, or ERR_PRECONDITION if it was removed. */
void command_server_state(struct buf *out, uint32_t server,
                          enum meta_server_state state);
/* Removes a server, and with @force its drives too. It is idempotent. Fails
 * with ERR_NOT_FOUND; with ERR_PRECONDITION if it still has drives and @force
 * is not set, or if it is the last server with the role meta. */
void command_server_remove(struct buf *out, uint32_t server, bool force);
/* Adds a drive and answers with its id; it is idempotent. Fails with ERR_LIMIT;
 * with ERR_NOT_FOUND for an unknown server; with ERR_EXISTS if the uuid is
 * taken; with ERR_PRECONDITION if the server is removed or is not a node. */
void command_drive_add(struct buf *out, uint32_t server,
                       const struct command_drive *drive, uint64_t time_ms);
/* Sets a drive's state. An unknown drive gets ERR_NOT_FOUND. A removed one gets
 * ERR_PRECONDITION, but removing it again succeeds. Before a removal the
 * proposer checks that no placement group in layout @epoch (0: none) uses the
 * drive. If that layout is no longer current, the answer is ERR_PRECONDITION
 * unless @force is set. */
void command_drive_state(struct buf *out, uint16_t drive,
                         enum meta_drive_state state, uint32_t epoch,
                         bool force);
/* Sets a drive's weight, which must be > 0. Fails with ERR_NOT_FOUND; with
 * ERR_PRECONDITION if the drive was removed. */
void command_drive_weight(struct buf *out, uint16_t drive, uint32_t weight);
/* Expires up to META_DELETE_MAX versions under a bucket's rules. It silently
 * skips a version whose time or size has changed, that is locked, or whose
 * @due_ms the cluster time has not reached. META_VERSION_CURRENT acts like a
 * delete without a version id. Any other version is removed permanently, unless
 * it is the current one. Fails with ERR_NO_BUCKET. */
struct command_expiry {
    const char *key;
    uint64_t version;
    uint64_t modified_ms, size_bytes;
    uint64_t due_ms;
};
void command_expire(struct buf *out, const char *bucket,
                    const struct command_expiry *items, size_t count,
                    uint64_t time_ms);
/* Sets the state of a bucket's expiry index (meta_due.h): META_DUE_FILLING
 * during a build, then an id of the rules. @position is the meta_position at
 * the build's start. Fails with ERR_NO_BUCKET, or with ERR_PRECONDITION if
 * another build began or the bucket was recreated. META_DUE_NONE drops up to
 * META_DELETE_MAX index rows; the answer's body says whether more remain. */
#define META_DUE_NONE 0
#define META_DUE_FILLING 1
void command_due_rules(struct buf *out, const char *bucket, uint64_t rules,
                       uint64_t position);
/* Schedules the next check of up to META_DELETE_MAX keys (0: when they change),
 * and marks changes up to number @changes as seen. @position is the
 * meta_position at which the caller began to read. Fails with ERR_NO_BUCKET, or
 * with ERR_PRECONDITION if another caller has read keys at a later one. */
struct command_due {
    const char *key;
    uint64_t at_ms;
};
void command_due_times(struct buf *out, const char *bucket, uint64_t position,
                       uint64_t changes, const struct command_due *items,
                       size_t count);
/* Requests an erasure; the answer's body is its number. Fails with
 * ERR_NO_BUCKET; with ERR_LIMIT if too many requests are unfinished. */
void command_erase_begin(struct buf *out, const struct command_erase *e,
                         uint64_t time_ms);
/* Permanently removes up to META_DELETE_MAX unchanged versions for erasure
 * @request. It keeps and counts those under legal hold, then those under any
 * retention. @begin starts a pass and resets the counts; @end completes the
 * request unless a version was kept. Fails with ERR_NOT_FOUND; with
 * ERR_PRECONDITION if the request is complete or cancelled. */
void command_erase_some(struct buf *out, uint64_t request, bool begin, bool end,
                        const struct command_erased *items, size_t count,
                        uint64_t time_ms);
/* Encodes the part of the ERASE_SOME @some for partition @which; @of[i] is the
 * partition of item i. The first partition stores the request, and the others
 * only their own results. The answer's body counts the versions kept there.
 * @kept tells the first partition that another one kept a version. */
void command_erase_share(struct buf *out, const struct command *some,
                         const char *bucket, const uint16_t *of, unsigned which,
                         bool kept);
/* Makes a partition other than the first record its log position for erasure
 * @request, which then covers only earlier versions. It is idempotent. */
void command_erase_place(struct buf *out, const char *bucket, uint64_t request);
/* Cancels a request and keeps what is left. Errors are as for ERASE_SOME. */
void command_erase_cancel(struct buf *out, uint64_t request);
/* Records that @server has no trace of erasures up to log index @upto. */
void command_erase_clean(struct buf *out, uint32_t server, uint64_t upto);
/* Reports the servers' clocks, ordered by id; a single server may use any id.
 * The cluster time advances to the time that a majority of the active meta
 * servers have reached. Listing fewer than a majority gets ERR_PRECONDITION. */
struct command_clock {
    uint32_t server;
    uint64_t time_ms;
};
void command_clock_vote(struct buf *out, const struct command_clock *votes,
                        size_t count);
/* The same, but the time also goes back if a majority of clocks did. New
 * retention periods still count from the highest time so far. */
void command_clock_follow(struct buf *out, const struct command_clock *votes,
                          size_t count);
/* Forgets the highest time so far, after an operator has confirmed that the
 * clocks are right and that the time was wrongly ahead, up to @latest_ms. */
void command_clock_set_back(struct buf *out, uint64_t latest_ms,
                            uint64_t time_ms);
/* Like LAYOUT_SET, but also gets ERR_PRECONDITION if the registry is no longer
 * at @revision. So a layout cannot use a drive removed while it was planned. */
void command_layout_change(struct buf *out, uint32_t epoch, uint64_t revision,
                           const void *layout, size_t len);

/* ---- partitions: partition.h ----
 * Each partition except the first holds a "shadow" of every bucket: a copy of
 * settings such as versioning and Object Lock. */

enum meta_shadow_state {
    META_SHADOW_GONE, /* there is no such bucket */
    META_SHADOW_OPEN, /* the bucket exists */
    /* The bucket is being deleted. If this partition holds nothing of it,
     * nothing can be added, and requests get ERR_BUSY. */
    META_SHADOW_CLOSED,
    META_SHADOW_STATES
};
/* Updates this partition's copy of a bucket (its shadow) to @revision. Fails
 * with ERR_PRECONDITION if the shadow is newer. If this partition holds data of
 * the bucket, CLOSED answers 1 and GONE gets ERR_BUCKET_NOT_EMPTY. */
struct command_shadow {
    const char *bucket;
    uint64_t revision;
    enum meta_shadow_state state;
    uint8_t flags;       /* BUCKET_* of meta_db.h */
    const uint8_t *lock; /* META_LOCK_CONFIG bytes, or NULL */
    const void *rules;   /* for events (event.h), or NULL */
    size_t rules_len;
    const void *policy; /* STORE_POLICY's value, or NULL */
    size_t policy_len;
    const char *owner; /* NULL leaves it unchanged */
};
void command_bucket_shadow(struct buf *out, const struct command_shadow *s);
/* With @ticket 0, starts deleting a bucket in the first partition and answers
 * with a ticket, or ERR_BUSY if a deletion is already running. Otherwise it
 * releases @ticket, which is idempotent. */
void command_bucket_close(struct buf *out, const char *bucket, uint64_t ticket);
/* Copies the BUCKET_DELETE at @p, adding @ticket. A wrong one gets ERR_BUSY. */
void command_with_ticket(struct buf *out, const void *p, size_t len,
                         uint64_t ticket);
/* Marks the last command in @out, an AUDIT_APPEND at @start, as holding entries
 * @after + 1 to @upto of another partition. It gets ERR_PRECONDITION if those
 * are not the next ones, because they were already appended. */
void command_of_partition(struct buf *out, size_t start, unsigned partition,
                          uint64_t after, uint64_t upto);
/* Copies the OBJECTS_DELETE, EXPIRE or GARBAGE_DONE at @p, keeping only the
 * items whose @of[i] is @which. */
void command_select(struct buf *out, const void *p, size_t len,
                    const uint16_t *of, unsigned which);
/* ---- events: event.h ---- */

/* Sets a target's URL, signing @secret (NULL keeps it) and queue size @room.
 * Fails with ERR_LIMIT, or with ERR_BAD_INPUT if a new target has no secret. */
void command_event_target(struct buf *out, const char *name, const char *url,
                          const char *secret, uint64_t room, uint64_t time_ms);
/* Removes a target and its queued events. Fails with ERR_NOT_FOUND; with
 * ERR_PRECONDITION if the rules of a bucket use it. */
void command_event_target_remove(struct buf *out, const char *name);
/* Records that the target accepted all events up to number @upto (0: none).
 * @trouble says why a delivery failed, or is "". */
void command_event_sent(struct buf *out, const char *name, uint64_t upto,
                        const char *trouble, uint64_t time_ms);

/* ---- decoding: a decoded command points into the encoded bytes ---- */

struct command_bytes {
    const uint8_t *p; /* NULL: not given */
    size_t len;
};

enum command_content { COMMAND_EMPTY, COMMAND_INLINE, COMMAND_MANIFEST };

#define COMMAND_RUN_SIZE 24 /* bytes of a manifest that name its run */

struct command {
    enum command_type type;
    struct command_bytes bucket, key;
    struct command_bytes src_bucket, src_key;
    struct command_bytes owner;
    struct command_bytes if_match, if_none_match;
    struct command_bytes etag, attrs, check;
    enum command_content kind;
    uint64_t size_bytes;
    /* Inline bytes, a manifest, a layout, a value, or OBJECT_ATTRS's @read. */
    struct command_bytes content;
    uint64_t time_ms;
    uint64_t body;         /* OBJECT_COPY, BODY_RECODE */
    uint64_t part_min;     /* UPLOAD_COMPLETE */
    const uint8_t *upload; /* META_UPLOAD_ID bytes */
    uint32_t number;       /* PART_PUT, BODY_RECODE */
    uint32_t epoch;        /* LAYOUT_SET, LAYOUT_CHANGE, DRIVE_STATE */
    uint32_t count;        /* of items */
    /* OBJECTS_DELETE, UPLOAD_COMPLETE, GARBAGE_DONE, CLUSTER_INIT,
     * SERVER_JOIN: read with command_item */
    struct command_bytes items;
    /* Fields of the registry's commands. */
    struct command_bytes name, address, endpoint, zone, note;
    const uint8_t *cluster;     /* META_CLUSTER_ID bytes */
    const uint8_t *from, *to;   /* ROOT_KEY: META_ROOT_MARK bytes */
    const uint8_t *token;       /* META_TOKEN_HASH bytes */
    const uint8_t *fingerprint; /* META_FINGERPRINT bytes */
    const uint8_t *uuid;        /* DRIVE_ADD: META_DRIVE_UUID bytes */
    uint64_t expires_ms;        /* TOKEN_CREATE */
    uint64_t revision; /* LAYOUT_CHANGE, ROOT_KEY; DUE_RULES: the rules' id */
    uint32_t uses;     /* TOKEN_CREATE */
    uint32_t server, roles, format;
    uint32_t drive, weight;
    uint8_t state; /* enum meta_server_state, _drive_state, _erase_selector */
    bool force, alone;                       /* alone: command_add_alone */
    struct command_bytes access_key, secret; /* KEY_PUT, KEY_REMOVE */
    enum meta_config_kind config; /* BUCKET_CONFIG; its value is in @content */
    /* The fields of struct command_more. */
    uint64_t version;
    struct command_bytes versions; /* u64 each; NULL: all current */
    struct command_bytes tags;     /* NULL: not given */
    enum meta_lock_mode lock;
    uint64_t retain_ms;
    bool hold, bypass, locked, posted, copied;
    uint64_t run_hi, run_lo; /* BODY_RECODE */
    uint64_t device, sequence, floor, mark;
    struct command_replica replica;
    struct command_bytes settings; /* DEVICE_PUT; its policy is in @content */
    /* These are for ERASE_BEGIN. GROUP_MEMBER has its user in @by. */
    struct command_bytes field, value, reason, by;
    uint64_t request; /* the other ERASE_* commands */
    bool begin, end;  /* ERASE_SOME, _SHARE */
    bool sees_copies; /* detect bytes shared by copies; new commands set it */
    bool kept;        /* ERASE_SHARE */
    /* The hash (META_CODE_HASH bytes) of a code or of a checkpoint, or NULL. */
    const uint8_t *code;
    /* These are for AUDIT_APPEND. AUDIT_CHECKPOINT has its number in @revision,
     * its key in @fingerprint and its signature in @content. */
    bool audit_set;
    struct audit_settings audit;
    struct command_bytes actor; /* read with command_read_actor */
    uint64_t ticket;            /* BUCKET_CLOSE, BUCKET_DELETE */
    uint8_t flags; /* BUCKET_SHADOW; its Object Lock setting is in @content */
    struct command_bytes rules; /* BUCKET_SHADOW; NULL: none */
    const uint8_t *amounts;     /* read with command_amount */
    /* These commands reuse fields. EVENT_TARGET: @address (URL), @revision
     * (room). EVENT_SENT: @revision (number), @reason (trouble). REMOTE_PUT:
     * @address (URL), @field (region), @by (users). OWED_TOLD: @revision
     * (number), @after (retry time), @number (failures), @reason (trouble).
     * OWED_WALK: @revision (walk id), @value (key reached). */
    unsigned partition; /* AUDIT_APPEND: source partition; 0 for a gateway */
    /* AUDIT_APPEND: the range in @partition. DUE_TIMES: position and changes.
     * DUE_RULES: position. CLOCK_SET_BACK: latest_ms. */
    uint64_t after, upto;
};

struct command_item {
    /* A key for OBJECTS_DELETE and EXPIRE, a draft entry for AUDIT_APPEND, or a
     * master key's name for ROOT_KEY. */
    struct command_bytes key;
    /* An ETag (OBJECTS_DELETE, UPLOAD_COMPLETE) or a wrapped key (ROOT_KEY). */
    struct command_bytes etag;
    /* A part number for UPLOAD_COMPLETE, a key version for ROOT_KEY, or a
     * server id for CLOCK_VOTE and CLOCK_FOLLOW. */
    uint32_t number;
    /* A garbage id (GARBAGE_DONE) or a server's time (CLOCK_VOTE, _FOLLOW). */
    uint64_t id;
    uint32_t weight;     /* CLUSTER_INIT, SERVER_JOIN */
    const uint8_t *uuid; /* CLUSTER_INIT, SERVER_JOIN */
    /* These are for EXPIRE and ERASE_SOME; DUE_TIMES uses only @due_ms. */
    uint64_t version, modified_ms, size_bytes, due_ms;
    uint8_t how; /* ERASE_SOME */
};

/* Decodes a command and its items, or returns ERR_BAD_INPUT with the reason. */
int command_decode(const void *p, size_t len, struct command *out,
                   struct err *err);
/* Reads the next item of @c. Start with *@at 0, and stop after @c->count. */
void command_item(const struct command *c, size_t *at,
                  struct command_item *out);
/* Gets the actor's request id, user, access key and address. Returns false if
 * the command has no actor. */
bool command_read_actor(const struct command *c, uint32_t *server,
                        struct command_bytes out[4]);
/* Returns the type of an encoded command without decoding it, or 0 if empty. */
int command_peek(const void *p, size_t len);
const char *command_name(int type);
/* Returns true for commands that add data; they are refused if space is low. */
bool command_adds(int type);

/* ---- many commands as one log entry ---- */

#define COMMAND_BATCH_MAX 1000
#define COMMAND_BATCH_BYTES_MAX (4 << 20)

/* Returns the size of an entry with @count commands that total @bytes. */
size_t command_batch_size(size_t count, size_t bytes);

struct command_batch {
    const uint8_t *p;
    size_t left;
    uint32_t count; /* commands not yet read */
};
/* Writes an entry's header at @p, and returns where the first command goes. */
uint8_t *command_batch_head(uint8_t *p, size_t count);
/* Writes one command at @at, and returns where the next one goes. */
uint8_t *command_batch_put(uint8_t *at, const void *command, size_t len);
/* Starts reading an entry. Returns ERR_CORRUPT if it is not a valid batch. */
int command_batch_open(struct command_batch *b, const void *p, size_t len,
                       struct err *err);
/* Gets the bytes of the next command. Returns false at the end. */
bool command_batch_next(struct command_batch *b, struct command_bytes *out);

#endif
