/* command.h: the commands that change the catalogue, and their encoding.
 *
 * A server (the "proposer") proposes a command to the Raft log. Once the
 * command is committed, every server executes it; that step is called "apply".
 * A command carries everything that apply needs, so that the same log gives the
 * same rows on every server. The proposer therefore chooses ids and times, and
 * apply evaluates the conditions. Up to COMMAND_BATCH_MAX commands form one log
 * entry.
 *
 * Each encoder appends one command to a buf (docs/DISK.md gives the encoding).
 * The encoder's comment describes what applying the command does, and which
 * errors the proposer can get. The answer (struct meta_proposal) also has two
 * numbers, @body and @version, in which some commands return a result.
 *
 * Strings are NUL-terminated, and keys are 1..1024 bytes of UTF-8 without NUL.
 * "attrs" are an object's headers, in an encoding that only the gateway reads.
 *
 * The commands on servers, drives and join tokens are in command_cluster.h,
 * which this file includes. command_decode.h decodes commands, and packs them
 * into log entries.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_H
#define GODWIT_META_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/audit_entry.h"
#include "meta/command/command_cluster.h"
#include "meta/command/command_table.h"
#include "meta/command/version_name.h"

struct buf;
struct command;         /* command_decode.h */
struct meta_master_key; /* values.h */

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
#define X(name, number, format, decode, apply) COMMAND_##name = number,
    COMMAND_TABLE(X)
#undef X
};

/* A byte string that points into memory owned by somebody else, usually into
 * an encoded command. */
struct command_bytes {
    const uint8_t *p; /* NULL: not given */
    size_t len;
};

/* If @create is set, adds a user, and fails with ERR_EXISTS if the name is
 * taken. Otherwise replaces the user's policy, and fails with ERR_NOT_FOUND if
 * there is no such user. A @policy_len of 0 means no policy. Only the gateway
 * parses @policy. */
void command_user_put(struct buf *out, const char *name, bool create,
                      const void *policy, size_t policy_len, uint64_t time_ms);
/* Replaces a user's policy. Fails with ERR_PRECONDITION if the stored policy no
 * longer equals @read. */
void command_user_replace(struct buf *out, const char *name, const void *read,
                          size_t read_len, const void *policy,
                          size_t policy_len, uint64_t time_ms);
/* Renames a user, keeping its keys. Fails with ERR_NOT_FOUND or ERR_EXISTS. */
void command_user_rename(struct buf *out, const char *name, const char *to);
/* Adds a uniqueness check to the user or group command at offset @start of
 * @out. The command then fails with ERR_EXISTS if the name is already used in
 * the same account, ignoring case. Call this before command_add_actor. */
void command_add_alone(struct buf *out, size_t start);
/* Removes a user and its access keys. If the user is an account, the account's
 * groups (named NAME/...) are removed too. Fails with ERR_NOT_FOUND if there is
 * no such user. Fails with ERR_PRECONDITION if the user owns buckets, or if it
 * is an account that still contains other users. */
void command_user_remove(struct buf *out, const char *name);
/* These are like command_user_put and command_user_replace, but for a group. A
 * group's policy applies to all its members. */
void command_group_put(struct buf *out, const char *name, bool create,
                       const void *policy, size_t policy_len, uint64_t time_ms);
void command_group_replace(struct buf *out, const char *name, const void *read,
                           size_t read_len, const void *policy,
                           size_t policy_len, uint64_t time_ms);
/* Renames a group of users, and keeps its members. Fails with ERR_NOT_FOUND if
 * there is no such group, and with ERR_EXISTS if the name @to is taken. */
void command_group_rename(struct buf *out, const char *name, const char *to);
void command_group_remove(struct buf *out, const char *name);
/* Adds a user to a group if @in is set, or else removes the user from it. Fails
 * with ERR_LIMIT if the user is in too many groups, and with ERR_NOT_FOUND if
 * the group, user or membership does not exist. */
void command_group_member(struct buf *out, const char *group, const char *user,
                          bool in);
/* Adds an access key. Fails with ERR_NOT_FOUND if there is no such user, and
 * with ERR_EXISTS if the access key already exists. */
void command_key_put(struct buf *out, const char *user, const char *access_key,
                     const char *secret_key, uint64_t time_ms);
/* Removes an access key. Fails with ERR_NOT_FOUND. */
void command_key_remove(struct buf *out, const char *access_key);
/* Sets the name of the root account to @name. The name is permanent, even if
 * root's access keys change later. A second such command fails with
 * ERR_EXISTS. */
void command_root_account(struct buf *out, const char *name, uint64_t time_ms);

/* Adds version @number of the master key @name; versions count from 1. @wrapped
 * is the master key, encrypted with the root key. The command fails with:
 * - ERR_EXISTS if that version exists;
 * - ERR_NOT_FOUND if the previous version does not exist;
 * - ERR_LIMIT if there are too many master keys;
 * - ERR_PRECONDITION if the master key is disabled. */
void command_master_key_put(struct buf *out, const char *name, uint32_t number,
                            const void *wrapped, size_t wrapped_len,
                            uint64_t time_ms);
/* Disables or enables all versions of the master key @name. Fails with
 * ERR_NOT_FOUND if there is no such master key. */
void command_master_key_state(struct buf *out, const char *name, bool disabled);
/* Replaces the root key, which encrypts the master keys. @from and @to are the
 * fingerprints of the old and the new root key. @keys must hold all master
 * keys, encrypted with the new root key. Afterwards, adding a master key that
 * is encrypted with any other root key fails with ERR_MISMATCH.
 *
 * The proposer must first send the new root key to all servers that are listed
 * in the cluster's registry. @revision is the revision of the registry that the
 * proposer used for this. It is 0 on a standalone server. Fails with
 * ERR_PRECONDITION if the master keys, the registry or the root key have
 * changed meanwhile. */
void command_root_key(struct buf *out, const uint8_t from[META_ROOT_MARK],
                      const uint8_t to[META_ROOT_MARK], uint64_t revision,
                      const struct meta_master_key *keys, size_t count,
                      uint64_t time_ms);

/* ---- the audit log: audit_entry.h ---- */

/* Appends @count entries to the audit log. The caller encodes the entries into
 * @drafts with command_audit_draft. The catalogue adds the entries' numbers,
 * times and hashes when it applies the command. If @set is not NULL, the
 * command also changes the audit settings, and records this change in the
 * log. */
void command_audit_append(struct buf *out, const struct audit_settings *set,
                          const void *drafts, size_t len, uint32_t count);
void command_audit_draft(struct buf *out, const struct audit_entry *e);
/* Stores a signed checkpoint of the audit log. The command also drops expired
 * entries from the start of the log, but only up to a checkpoint. The catalogue
 * does not check the signature; that is left to whoever verifies the log. Fails
 * with ERR_PRECONDITION if the entry that @c names is missing or has a
 * different hash. */
void command_audit_checkpoint(struct buf *out,
                              const struct audit_checkpoint *c);

/* Identifies who requested a command. The audit entry for the command's change
 * records these fields. */
struct command_actor {
    uint32_t server;
    const char *request, *user, *access_key, *address; /* or NULL */
};
/* Adds @actor to the last command in @out. That command begins at offset
 * @start. Does nothing if that command already has an actor. Call this after
 * all other command_add_* functions. */
void command_add_actor(struct buf *out, size_t start,
                       const struct command_actor *actor);

/* ---- devices and their deliveries ----
 * A device is identified by its public key. Each enrolment gives it a new
 * number, because its sequence numbers then restart at 1. */

/* Creates a device, or replaces its IAM policy and settings. @code_hash is the
 * hash of a new enrolment code, with which the device can enrol (or enrol
 * again) until @expires_ms. If @code_hash is NULL, any pending code stays
 * valid. The device's state does not change until the device enrols. Fails with
 * ERR_EXISTS if another device has the same code. */
void command_device_put(struct buf *out, const char *name, const void *policy,
                        size_t policy_len, const void *settings,
                        size_t settings_len, const uint8_t *code_hash,
                        uint64_t expires_ms, uint64_t time_ms);
/* Enrols a device, and returns its new number in the answer's @body. Fails with
 * ERR_NOT_FOUND if the code is unknown or already used; with ERR_TIMEOUT if the
 * code has expired; with ERR_EXISTS if another device has the same public key.
 *
 * Enrolling, revoking or removing a device invalidates its previous number. The
 * commands for these three actions return the invalidated number in the
 * answer's @version, or 0 if the device had no number. */
void command_device_enroll(struct buf *out,
                           const uint8_t code_hash[META_CODE_HASH],
                           const uint8_t fingerprint[META_FINGERPRINT],
                           uint64_t time_ms);
/* Replaces a device's public key. Fails with ERR_DENIED if the device is not
 * enrolled or was revoked, and with ERR_EXISTS if another device has the same
 * key. */
void command_device_key(struct buf *out, uint64_t number,
                        const uint8_t fingerprint[META_FINGERPRINT],
                        uint64_t time_ms);
/* Denies the device access until it enrols again. Fails with ERR_NOT_FOUND. */
void command_device_revoke(struct buf *out, const char *name, uint64_t time_ms);
/* Removes a device, but not its delivered objects. Fails with ERR_NOT_FOUND. */
void command_device_remove(struct buf *out, const char *name);
/* Replaces the device's last status report. Fails with ERR_DENIED if the device
 * is not enrolled or was revoked. */
void command_device_report(struct buf *out, uint64_t number, const void *report,
                           size_t len, uint64_t time_ms);
/* Makes one partition refuse further uploads that carry the device number
 * @number, because that number is no longer valid. Only the first partition
 * stores the device records, so propose this command to each of the other
 * partitions. */
void command_device_end(struct buf *out, uint64_t number);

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

/* Selects what an erasure request erases in a bucket. */
enum meta_erase_selector {
    META_ERASE_VERSION = 1, /* one version of a key */
    META_ERASE_KEY,         /* all versions of a key */
    META_ERASE_PREFIX,      /* all versions of all keys with a prefix */
    META_ERASE_SUBJECT,     /* versions with a given metadata value */
    META_ERASE_DEVICE,      /* versions that a given device delivered */
    /* Selects the versions that have expired according to the bucket's store
     * policy (policy/store_policy.h). */
    META_ERASE_POLICY,
    META_ERASE_SELECTORS
};
struct command_erase {
    const char *bucket;
    enum meta_erase_selector selector;
    const char *key; /* the key or prefix to erase, or "" */
    /* For META_ERASE_VERSION, this field is the version to erase. For the other
     * selectors, the field is the current position in the Raft log
     * (meta_position); versions that are written after that position are not
     * erased. */
    uint64_t version;
    /* For META_ERASE_SUBJECT, these are the metadata field and the value to
     * match. For META_ERASE_DEVICE, @value is the device's name. Unused fields
     * are "". */
    const char *field, *value;
    /* @reason says why the erasure was requested, and @by says who requested
     * it. */
    const char *reason, *by;
};

/* Says how an erasure made a version's bytes unreadable. */
enum meta_erased_how {
    META_ERASED_KEY = 1, /* its key was destroyed */
    /* The version had no encryption key, so its bytes were released for
     * deletion. */
    META_ERASED_BYTES,
    /* The version was a delete marker, so it had no bytes to erase. */
    META_ERASED_MARKER,
    /* The erased version's bytes are still readable, because a copy of the
     * object uses the same bytes and the same encryption key. Commands never
     * carry this value. The catalogue detects the case when it applies the
     * command. */
    META_ERASED_SHARED,
    META_ERASED_HOWS
};
struct command_erased {
    const char *key;
    uint64_t version; /* a number or META_VERSION_NULL */
    /* These fields hold the version's modification time and size, as the
     * proposer read them. The command skips the version if either value has
     * changed since then. */
    uint64_t modified_ms, size_bytes;
    enum meta_erased_how how;
};

/* Optional fields of a command. A zeroed struct sets none of them. */
struct command_more {
    /* The version that OBJECT_DELETE, OBJECT_TAGS, OBJECT_RETAIN, OBJECT_HOLD
     * or OBJECT_ATTRS acts on. For OBJECT_COPY, it is the source's version. */
    uint64_t version;
    /* For OBJECTS_DELETE, this is the version to delete for each key, or
     * NULL. */
    const uint64_t *versions;
    /* The next fields give the tags, retention and legal hold of the version
     * that a put, copy or upload creates. OBJECT_TAGS, OBJECT_RETAIN and
     * OBJECT_HOLD use the same fields to change an existing version. */
    const void *tags; /* if NULL, OBJECT_COPY keeps the source's tags */
    size_t tags_len;
    enum meta_lock_mode lock; /* NONE: the bucket's default */
    uint64_t retain_ms;       /* retain until this time */
    bool hold;
    bool bypass;    /* the requester may bypass GOVERNANCE retention */
    bool locked;    /* BUCKET_CREATE: enable Object Lock and versioning */
    bool versioned; /* BUCKET_CREATE: enable versioning; needs format 9 */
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
    /* A fingerprint of the object that the device delivers, or 0. The field may
     * be set only if the cluster uses data format 7 or later. If a device
     * repeats a sequence number with a different fingerprint, the command fails
     * with ERR_MISMATCH. */
    uint64_t mark;
    struct command_replica replica;
};
/* Adds the optional fields @more to the last command in @out. That command
 * begins at offset @start. Call this function at most once for each command. */
void command_add_more(struct buf *out, size_t start,
                      const struct command_more *more);

/* Creates a bucket. Fails with ERR_BUCKET_EXISTS. */
void command_bucket_create(struct buf *out, const char *bucket,
                           const char *owner, uint64_t time_ms);
/* Deletes a bucket. Fails with ERR_NO_BUCKET, or with ERR_BUCKET_NOT_EMPTY if
 * it has objects or uploads in progress. */
void command_bucket_delete(struct buf *out, const char *bucket);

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

/* Sets one kind of configuration of a bucket. A @len of 0 removes the
 * configuration, but VERSIONING and OBJECT_LOCK cannot be removed. A
 * NOTIFICATION value starts with event rules (event.h), and a REPLICATION value
 * names a remote store (command_link.h).
 *
 * The command fails with:
 * - ERR_NO_BUCKET if there is no such bucket;
 * - ERR_NOT_FOUND if the value names an unknown event target or remote store;
 * - ERR_BUCKET_STATE if the bucket would have Object Lock or replication
 *   without versioning. */
void command_bucket_config(struct buf *out, const char *bucket,
                           enum meta_config_kind kind, const void *value,
                           size_t len);
/* Stores an object. In a bucket without versioning, the new object replaces the
 * old one, whose bytes become garbage unless a copy shares them. The command
 * fails with:
 * - ERR_NO_BUCKET if there is no such bucket;
 * - ERR_PRECONDITION or ERR_NO_KEY if @condition does not hold;
 * - ERR_NO_LOCK if the object needs Object Lock, but the bucket does not have
 *   Object Lock enabled;
 * - ERR_RETAINED if a locked version would be replaced. */
void command_object_put(struct buf *out, const char *bucket, const char *key,
                        const struct meta_condition *condition,
                        const struct meta_content *content, const char *etag,
                        const void *attrs, size_t attrs_len, uint64_t time_ms);
/* Replaces an object's stored data with @content, which is a re-encoded copy of
 * the same bytes. @body is the id of the object's data. @part is the number of
 * the part to replace, or 0 if the object has no parts.
 *
 * The old bytes are stored in a run (the chunks of one upload). @hi and @lo are
 * the two halves of that run's id. The low 24 bits of @lo must be cleared. If
 * the old bytes are inline, @hi and @lo are both 0. The old run becomes garbage
 * unless it is shared. Fails with ERR_PRECONDITION if the data was replaced,
 * deleted or re-encoded meanwhile. */
void command_body_recode(struct buf *out, uint64_t body, uint32_t part,
                         uint64_t hi, uint64_t lo,
                         const struct meta_content *content, uint64_t time_ms);
/* Deletes an object or one of its versions. If the bucket is versioned and the
 * command names no version, the command creates a delete marker instead. A
 * missing key or version is an error only if @condition has if_match. Fails
 * with ERR_NO_BUCKET or ERR_RETAINED. */
void command_object_delete(struct buf *out, const char *bucket, const char *key,
                           const struct meta_condition *condition,
                           uint64_t time_ms);
/* command_objects_delete deletes up to META_DELETE_MAX keys. @etags[i] is the
 * ETag that key i must have, or NULL. The answer has one byte for each key.
 * Each byte holds a status (in the bits META_CODE_STATUS) and the flags
 * META_CODE_MADE_MARKER and META_CODE_WAS_MARKER. */

/* The answer to OBJECTS_DELETE has one result code for each key. This flag is
 * set in a key's code if deleting the key created a delete marker. For the key
 * at index i, the marker's version is the answer's @version plus i, unless the
 * marker has the version id "null". */
#define META_CODE_MADE_MARKER 0x80
/* This flag is set in a key's result code if OBJECTS_DELETE removed a delete
 * marker. */
#define META_CODE_WAS_MARKER 0x40
#define META_CODE_STATUS 0x3f
void command_objects_delete(struct buf *out, const char *bucket,
                            const char *const *keys, const char *const *etags,
                            size_t count, uint64_t time_ms);
/* Copies an object without copying its data: the new object has @attrs and
 * @etag, and shares the source's bytes. @body is the id of the source's data,
 * as the proposer read it. If the source's data has a different id by now, the
 * command fails with ERR_PRECONDITION, and the proposer must read the source
 * again. */
void command_object_copy(struct buf *out, const char *src_bucket,
                         const char *src_key, uint64_t body, const char *bucket,
                         const char *key,
                         const struct meta_condition *condition,
                         const char *etag, const void *attrs, size_t attrs_len,
                         uint64_t time_ms);
/* Sets a version's tags, retention or legal hold to the value in @more; @type
 * selects which of the three. Fails with ERR_NO_BUCKET, ERR_NO_KEY,
 * ERR_NO_VERSION, ERR_IS_MARKER or ERR_NO_LOCK. Setting a retention also fails
 * with ERR_BAD_INPUT if the new retention does not end in the future. It fails
 * with ERR_RETAINED if it would weaken an existing retention that the requester
 * is not allowed to bypass. */
void command_object_set(struct buf *out, enum command_type type,
                        const char *bucket, const char *key,
                        const struct command_more *more, uint64_t time_ms);
/* Replaces the attrs (the stored headers) of version @which. Fails with
 * ERR_PRECONDITION if the stored attrs no longer equal @read. It can also fail
 * with ERR_NO_BUCKET, ERR_NO_KEY, ERR_NO_VERSION or ERR_IS_MARKER. */
void command_object_attrs(struct buf *out, const char *bucket, const char *key,
                          uint64_t which, const void *read, size_t read_len,
                          const void *attrs, size_t attrs_len,
                          uint64_t time_ms);
/* Starts a multipart upload. Fails with ERR_NO_BUCKET. */
void command_upload_create(struct buf *out, const char *bucket, const char *key,
                           const uint8_t upload[META_UPLOAD_ID],
                           const void *attrs, size_t attrs_len,
                           uint64_t time_ms);
/* Stores or replaces part @number (1..META_PARTS_MAX). @check is the part's
 * checksum as text, or NULL. Listings of the parts show this checksum. Fails
 * with ERR_NO_UPLOAD. */
void command_part_put(struct buf *out, const uint8_t upload[META_UPLOAD_ID],
                      uint32_t number, const struct meta_content *content,
                      const char *etag, const char *check, uint64_t time_ms);

struct command_part {
    uint32_t number;
    const char *etag; /* the ETag that the part must have */
};

/* Completes a multipart upload by joining @parts into an object. Parts that are
 * not listed become garbage. The proposer computes the object's @etag and
 * @attrs from the parts.
 *
 * The command fails with:
 * - ERR_NO_UPLOAD if the key has no such upload;
 * - ERR_BAD_PART if a part has changed;
 * - ERR_PART_ORDER if the parts are out of order;
 * - ERR_PART_TOO_SMALL if a part other than the last has fewer than @part_min
 *   bytes;
 * - ERR_PRECONDITION if @condition does not hold. */
void command_upload_complete(
    struct buf *out, const char *bucket, const char *key,
    const uint8_t upload[META_UPLOAD_ID], const struct command_part *parts,
    size_t count, uint64_t part_min, const struct meta_condition *condition,
    const char *etag, const void *attrs, size_t attrs_len, uint64_t time_ms);
/* Aborts a multipart upload. Fails with ERR_NO_UPLOAD. */
void command_upload_abort(struct buf *out, const char *bucket, const char *key,
                          const uint8_t upload[META_UPLOAD_ID],
                          uint64_t time_ms);
/* Removes the rows @ids from the garbage table. Each row of that table names a
 * run of chunks that is waiting to be deleted. Propose the command after
 * deleting those chunks from the drives. */
void command_garbage_done(struct buf *out, const uint64_t *ids, size_t count);

/* Sets the data layout (store/open/layout.h), which says which drives hold
 * which shards. The catalogue stores @layout without parsing it. Fails with
 * ERR_PRECONDITION unless @epoch is the current layout's epoch plus one. */
void command_layout_set(struct buf *out, uint32_t epoch, const void *layout,
                        size_t len);
/* Like command_layout_set, but also fails with ERR_PRECONDITION if the registry
 * of servers and drives has changed since @revision. This check keeps a new
 * layout from using a drive that was removed while the layout was being
 * planned. */
void command_layout_change(struct buf *out, uint32_t epoch, uint64_t revision,
                           const void *layout, size_t len);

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
 * (meta/apply/apply_policy.c). */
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

/* ---- expiry, erasure and the cluster time ---- */

/* command_expire deletes up to META_DELETE_MAX versions that have expired under
 * a bucket's rules. This struct describes one such version. If @version is
 * META_VERSION_CURRENT, the command acts like a delete without a version id.
 * Otherwise @version must be a noncurrent version, and the command removes that
 * version permanently.
 *
 * The command silently skips a version if the version is locked, if its
 * modification time or size has changed, or if the cluster time has not reached
 * @due_ms. The command fails with ERR_NO_BUCKET if there is no such bucket. */
struct command_expiry {
    const char *key;
    uint64_t version;
    uint64_t modified_ms, size_bytes;
    uint64_t due_ms;
};
void command_expire(struct buf *out, const char *bucket,
                    const struct command_expiry *items, size_t count,
                    uint64_t time_ms);
/* A bucket's expiry index tells the lifecycle job when to check each key
 * (meta_due.h). command_due_rules sets the state of this index, and fails with
 * ERR_NO_BUCKET if there is no such bucket. There are three cases:
 *
 * - If @rules is META_DUE_NONE, the command removes the index. One command
 *   deletes up to META_DELETE_MAX rows. The answer's @body is 1 if more rows
 *   remain.
 * - If @rules is META_DUE_FILLING, the command records that a build of the
 *   index has begun.
 * - Otherwise @rules is the id of the bucket's expiry rules, and the command
 *   records that the index is complete for those rules. @position must be the
 *   log position (meta_position) at which the build began. The command fails
 *   with ERR_PRECONDITION if, after that position, another build has begun or
 *   the bucket was recreated. */
#define META_DUE_NONE 0
#define META_DUE_FILLING 1
void command_due_rules(struct buf *out, const char *bucket, uint64_t rules,
                       uint64_t position);
/* A bucket's expiry index (meta_due.h) tells the lifecycle job when to check
 * each key next. command_due_times stores these times for up to META_DELETE_MAX
 * keys, and this struct gives the time for one key. If @at_ms is 0, the key is
 * checked again only when the key changes.
 *
 * The index also has a numbered list of the keys that have changed. The command
 * marks the entries of that list as processed, up to entry number @changes.
 *
 * @position is the log position (meta_position) at which the caller began to
 * read the keys. If a DUE_TIMES or DUE_RULES command has already recorded a
 * later position for the bucket, the command fails with ERR_PRECONDITION. It
 * can also fail with ERR_NO_BUCKET. */
struct command_due {
    const char *key;
    uint64_t at_ms;
};
void command_due_times(struct buf *out, const char *bucket, uint64_t position,
                       uint64_t changes, const struct command_due *items,
                       size_t count);
/* Creates an erasure request, and returns its number in the answer's @body.
 * Fails with ERR_NO_BUCKET, or with ERR_LIMIT if too many requests are
 * unfinished. */
void command_erase_begin(struct buf *out, const struct command_erase *e,
                         uint64_t time_ms);
/* Permanently removes up to META_DELETE_MAX versions for the erasure @request,
 * and skips any version that has changed. The command keeps versions that are
 * under legal hold or under retention (governance or compliance). The request
 * counts versions under legal hold as "held", and versions under retention as
 * "retained". A version with both a legal hold and a retention counts as held.
 *
 * One pass over the bucket can take many commands. Set @begin in the first
 * command, to reset the two counts. Set @end in the last command, to complete
 * the request if no version was kept. Fails with ERR_NOT_FOUND, or with
 * ERR_PRECONDITION if the request is already complete or cancelled. */
void command_erase_some(struct buf *out, uint64_t request, bool begin, bool end,
                        const struct command_erased *items, size_t count,
                        uint64_t time_ms);
/* Encodes one partition's part of the ERASE_SOME command @some, which may list
 * versions from several partitions. The new command has only the items that
 * belong to partition @which. @of[i] is the partition of item i. The answer's
 * @body is the number of versions that the partition could not erase because of
 * a legal hold or retention.
 *
 * The first partition stores the erasure request, and the other partitions
 * store only their own results. If one of the other partitions could not erase
 * a version, set @kept in the command for the first partition, so that the
 * request is not marked as complete. */
void command_erase_share(struct buf *out, const struct command *some,
                         const char *bucket, const uint16_t *of, unsigned which,
                         bool kept);
/* Records a partition's current log position for the erasure @request, so that
 * the request erases only versions written before that position. Propose the
 * command to every partition except the first. The command is idempotent. */
void command_erase_place(struct buf *out, const char *bucket, uint64_t request);
/* Cancels an erasure request; versions that it has not erased yet are kept.
 * Fails with the same errors as command_erase_some. */
void command_erase_cancel(struct buf *out, uint64_t request);
/* Records that the catalogue files on @server no longer hold any of the data
 * that erasures removed at or before log index @upto. */
void command_erase_clean(struct buf *out, uint32_t server, uint64_t upto);
/* This struct holds one reading of a server's clock. command_clock_vote uses
 * such readings to advance the cluster time. The cluster time is the shared
 * clock that decides when locks and objects expire. The command sets the
 * cluster time to the latest time that has been reached on a majority of the
 * active meta servers.
 *
 * @votes must be sorted by server id; a standalone server may use any id. The
 * command fails with ERR_PRECONDITION if it has readings from fewer than a
 * majority. */
struct command_clock {
    uint32_t server;
    uint64_t time_ms;
};
void command_clock_vote(struct buf *out, const struct command_clock *votes,
                        size_t count);
/* Like command_clock_vote, but the cluster time also moves back if a majority
 * of the clocks were set back. New retention periods still start from the
 * highest cluster time so far. */
void command_clock_follow(struct buf *out, const struct command_clock *votes,
                          size_t count);
/* An operator uses this command after the cluster time has moved back
 * (command_clock_follow), to confirm that the earlier, higher time was wrong.
 * Until then, new retention periods start from the highest time that the
 * cluster has ever reached. After the command, they start from the current
 * cluster time. @latest_ms is that highest time, and is used only for the audit
 * log. */
void command_clock_set_back(struct buf *out, uint64_t latest_ms,
                            uint64_t time_ms);

/* ---- partitions: partition.h ----
 * Each partition except the first holds a "shadow" of every bucket: a copy of
 * settings such as versioning and Object Lock. */

enum meta_shadow_state {
    /* The bucket does not exist. */
    META_SHADOW_GONE,
    META_SHADOW_OPEN, /* the bucket exists */
    /* The bucket is being deleted. If the bucket is empty in this partition,
     * the partition keeps it empty by refusing requests for it with
     * ERR_BUSY. */
    META_SHADOW_CLOSED,
    META_SHADOW_STATES
};
/* This struct describes a "shadow", which is a partition's copy of a bucket's
 * settings. command_bucket_shadow updates the copy to @revision, and fails with
 * ERR_PRECONDITION if the partition already has a newer revision.
 *
 * Two values of @state are used to delete a bucket, and both check that the
 * bucket is empty in this partition. If it is not empty, META_SHADOW_CLOSED
 * reports that by returning 1 in the answer's @body, and META_SHADOW_GONE fails
 * with ERR_BUCKET_NOT_EMPTY. */
struct command_shadow {
    const char *bucket;
    uint64_t revision;
    enum meta_shadow_state state;
    uint8_t flags;       /* BUCKET_* of meta_db.h */
    const uint8_t *lock; /* META_LOCK_CONFIG bytes, or NULL */
    const void *rules;   /* notification rules (event.h), or NULL */
    size_t rules_len;
    const void *policy; /* STORE_POLICY's value, or NULL */
    size_t policy_len;
    const char *owner; /* NULL leaves it unchanged */
};
void command_bucket_shadow(struct buf *out, const struct command_shadow *s);
/* Takes or releases a bucket's deletion lock, which the first partition stores.
 * The lock allows only one deletion of the bucket at a time.
 *
 * If @ticket is 0, the command takes the lock, and the answer's @body is a new
 * ticket that identifies the lock's holder. The command fails with ERR_BUSY if
 * the lock is already taken.
 *
 * If @ticket is not 0, the command releases the lock that was taken with that
 * ticket. Releasing the lock twice is harmless. */
void command_bucket_close(struct buf *out, const char *bucket, uint64_t ticket);
/* Copies the BUCKET_DELETE command at @p to @out, and adds the @ticket from
 * command_bucket_close. The deletion fails with ERR_BUSY if the ticket is
 * wrong. */
void command_with_ticket(struct buf *out, const void *p, size_t len,
                         uint64_t ticket);
/* Marks an AUDIT_APPEND command as one that forwards audit entries from
 * @partition to the audit log in the first partition. The entries have the
 * numbers @after + 1 to @upto. The command must be the last one in @out, and
 * begin at offset @start.
 *
 * The command fails with ERR_PRECONDITION unless @after is the number of the
 * last entry that was forwarded from @partition. This check keeps an entry from
 * being appended twice. */
void command_of_partition(struct buf *out, size_t start, unsigned partition,
                          uint64_t after, uint64_t upto);
/* Copies the OBJECTS_DELETE, EXPIRE or GARBAGE_DONE command at @p to @out,
 * keeping only the items that belong to partition @which. @of[i] is the
 * partition of item i. */
void command_select(struct buf *out, const void *p, size_t len,
                    const uint16_t *of, unsigned which);
/* ---- events: event.h ---- */

/* Creates or changes a target for event notifications. @secret is used to sign
 * the notifications. If @secret is NULL, the target keeps its current secret.
 * @room is the size of the target's queue. Fails with ERR_LIMIT if there are
 * too many targets, and with ERR_BAD_INPUT if a new target has no secret. */
void command_event_target(struct buf *out, const char *name, const char *url,
                          const char *secret, uint64_t room, uint64_t time_ms);
/* Removes a target for event notifications, together with its queued events.
 * Fails with ERR_NOT_FOUND if there is no such target, and with
 * ERR_PRECONDITION if a bucket's notification rules use the target. */
void command_event_target_remove(struct buf *out, const char *name);
/* Records that the target @name has accepted all events up to number @upto.
 * @upto is 0 if the target accepted no events. @trouble says why a delivery
 * failed, or is "". */
void command_event_sent(struct buf *out, const char *name, uint64_t upto,
                        const char *trouble, uint64_t time_ms);

#endif
