/* audit_entry.h: the encoding, hash and JSON form of an audit log entry.
 *
 * An entry records either a decision to allow or deny a request, or a change to
 * something that such decisions depend on, such as a user or a policy. It is
 * encoded as follows, with little-endian integers:
 *
 *     0   u64   entry number, counting from 1 (audit_entry_follows)
 *     8   u64   cluster time in ms; 0: not yet set
 *     16  u8    format of the remaining bytes, always 1
 *     17  u8    kind (enum audit_kind)
 *     18  u8    1 if the request was denied
 *     19  u8    deciding rule (enum audit_rule)
 *     20  u16   HTTP status; 0: none
 *     22  u32   server id; 0: a standalone server
 *     26  u64   time in ms on the server that proposed the entry
 *     34  u64   version of the object; 0: none was named
 *     42  u64   device; 0: none
 *     50  u64   count, for the kinds LOST and CUT, and for a restore
 *     58        for each of AUDIT_TEXTS in order: u16 length, UTF-8
 *
 *     hash = SHA-256(hash of the previous entry || these bytes); the first
 *            entry uses 32 zero bytes as the previous hash
 *
 * A gateway proposes the bytes from offset 16 on, which are called a "draft".
 * The catalogue prepends the number and the time when it applies the command.
 * An exported entry is one line of JSON with all these fields, in a canonical
 * form. audit_line_read refuses JSON in any other form.
 *
 * Threads: any; no state.
 */
#ifndef GODWIT_META_AUDIT_ENTRY_H
#define GODWIT_META_AUDIT_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define AUDIT_HASH 32
#define AUDIT_KEY 32       /* bytes of a signer's public key */
#define AUDIT_SIGNATURE 64 /* Ed25519 */
#define AUDIT_HEAD 16      /* number and cluster time */

/* The kinds of audit entry. Each row has the kind's name in C, its encoded
 * value and its name in JSON. */
#define AUDIT_KIND_TABLE(X)                                           \
    X(DECISION, 1, "decision") /* on a request */                     \
    X(CHANGE, 2, "change")     /* a setting was changed */            \
    X(LOST, 3, "lost")         /* @count decisions were not logged */ \
    X(CUT, 4, "cut")           /* entries 1 to @count have expired */

/* The kinds of rule that can allow or deny a request. */
#define AUDIT_RULE_TABLE(X)                                          \
    X(NONE, 0, "")                                                   \
    X(ROOT, 1, "root")                                               \
    X(USER_POLICY, 2, "user policy")                                 \
    X(BUCKET_POLICY, 3, "bucket policy")                             \
    X(OWNER, 4, "owner")                                             \
    X(BUCKET_ACL, 5, "bucket acl")                                   \
    X(OBJECT_ACL, 6, "object acl")                                   \
    X(SIGNATURE, 7, "signature") /* a bad signature, key or token */ \
    X(LOCK, 8, "lock")                                               \
    X(BLOCK, 9, "public access block")                               \
    X(NOBODY, 10, "no rule allows") /* and none denies */            \
    X(OTHER, 11, "other")                                            \
    X(SESSION_POLICY, 12, "session policy")                          \
    X(STORE_POLICY, 13, "store policy") /* of the bucket: POLICY.md */

/* The text fields of an entry. Each row has the field's name, its key in JSON
 * and its maximum length in bytes. */
#define AUDIT_TEXTS(X)               \
    X(REQUEST, "request", 32)        \
    X(OPERATION, "operation", 64)    \
    X(USER, "user", 192)             \
    X(ACCESS_KEY, "access_key", 128) \
    X(ADDRESS, "address", 64)        \
    X(BUCKET, "bucket", 63)          \
    X(KEY, "key", 1024)              \
    X(DETAIL, "detail", 512)

enum audit_kind {
#define X(name, value, text) AUDIT_##name = value,
    AUDIT_KIND_TABLE(X)
#undef X
};

enum audit_rule {
#define X(name, value, text) AUDIT_BY_##name = value,
    AUDIT_RULE_TABLE(X)
#undef X
};

enum audit_text {
#define X(name, json, max) AUDIT_TEXT_##name,
    AUDIT_TEXTS(X)
#undef X
        AUDIT_TEXT_COUNT
};

#define AUDIT_DRAFT_MAX (42 + 16 + 32 + 64 + 192 + 128 + 64 + 63 + 1024 + 512)

/* Selects which access decisions are logged. Changes to settings are logged at
 * every level. */
enum audit_level {
    AUDIT_LEVEL_NONE,
    AUDIT_LEVEL_DENIED,
    AUDIT_LEVEL_WRITES, /* writes and denied requests */
    AUDIT_LEVEL_ALL,
    AUDIT_LEVELS
};
const char *audit_level_name(enum audit_level l);
bool audit_level_parse(const char *name, enum audit_level *out);

/* The settings of the audit log. They apply to the whole store. */
struct audit_settings {
    uint8_t level; /* of enum audit_level */
    /* If true, the log does not show object keys. It shows "sha256:" and the
     * hash of "bucket/key" in hex instead. */
    bool hash_keys;
    uint64_t keep_ms; /* 0: for ever */
};

struct audit_bytes {
    const char *p; /* not terminated */
    size_t len;
};

struct audit_entry {
    uint64_t number, clock_ms;
    uint64_t time_ms;
    enum audit_kind kind;
    bool denied;
    enum audit_rule rule;
    uint16_t status;
    uint32_t server;
    uint64_t version, device, count;
    struct audit_bytes text[AUDIT_TEXT_COUNT];
};

/* These functions set a text field of the entry, without copying the text. Text
 * that is too long is truncated, and invalid UTF-8 becomes "?". */
void audit_set_text(struct audit_entry *e, enum audit_text which,
                    const char *s);
void audit_set_bytes(struct audit_entry *e, enum audit_text which,
                     const void *p, size_t len);

/* Appends the draft of an entry to @out. A draft is the entry's encoding
 * without the first 16 bytes (the number and the cluster time). */
void audit_draft_put(struct buf *out, const struct audit_entry *e);
/* Decodes a draft (see audit_draft_put); the texts in @out point into @p. If
 * the draft is malformed, the function returns ERR_CORRUPT with a message that
 * says where the problem is. */
int audit_draft_read(const void *p, size_t len, struct audit_entry *out,
                     struct err *err);
/* Like audit_draft_read, but decodes a whole entry, including its number and
 * cluster time. */
int audit_entry_read(const void *p, size_t len, struct audit_entry *out,
                     struct err *err);
/* The operations of the entries that a restore and a recovery leave. */
#define AUDIT_RESTORE "CATALOGUE_RESTORE"
#define AUDIT_RECOVER "CATALOGUE_RECOVER"
/* Returns true if @e is a change with this @operation. */
bool audit_entry_is(const struct audit_entry *e, const char *operation);
/* Returns true if @e may come next after the entry number @last. The numbers
 * have no gaps, except that a restore or recovery skips @e->count of them,
 * which the lost history may have used. */
bool audit_entry_follows(const struct audit_entry *e, uint64_t last);
/* Computes the next hash of the chain. Before the call, @hash must hold the
 * hash of the previous log entry. Afterwards it holds the hash of the log entry
 * at @p. */
void audit_chain(uint8_t hash[AUDIT_HASH], const void *p, size_t len);
/* Writes the text that is logged instead of a key when hash_keys is set. */
void audit_hash_key(const char *bucket, size_t bucket_len, const char *key,
                    size_t key_len, char out[72]);

/* ---- lines ---- */

struct audit_checkpoint {
    /* The number of the last entry that the checkpoint covers, or 0 if the log
     * has no entries yet. */
    uint64_t number;
    uint64_t clock_ms;
    uint32_t server; /* the signer */
    uint8_t hash[AUDIT_HASH];
    uint8_t key[AUDIT_KEY];
    uint8_t signature[AUDIT_SIGNATURE];
};

#define AUDIT_SIGNED (26 + 16 + 8 + 8 + 4 + AUDIT_HASH)
/* Writes the bytes that a checkpoint's signature covers: the text "godwit audit
 * checkpoint 1\0", the cluster id, and the checkpoint's number, time, server
 * and hash. */
void audit_checkpoint_text(const struct audit_checkpoint *c,
                           const uint8_t cluster[16],
                           uint8_t out[AUDIT_SIGNED]);

/* These functions each append one line of an exported audit log to @out,
 * including the newline. They write the header, an entry and a checkpoint,
 * respectively. */
void audit_line_head(struct buf *out, const uint8_t cluster[16]);
void audit_line_entry(struct buf *out, const struct audit_entry *e,
                      const uint8_t hash[AUDIT_HASH]);
void audit_line_checkpoint(struct buf *out, const struct audit_checkpoint *c);

struct audit_line {
    enum { AUDIT_LINE_HEAD, AUDIT_LINE_ENTRY, AUDIT_LINE_CHECKPOINT } kind;
    uint8_t cluster[16];
    struct buf *bytes; /* an entry's bytes, in the form that is hashed */
    uint8_t hash[AUDIT_HASH];
    struct audit_entry entry; /* borrows from bytes */
    struct audit_checkpoint checkpoint;
};
/* Parses one line of an exported log. The line has @len bytes and no newline.
 * The caller must first set @out->bytes to a buf. Returns ERR_CORRUPT unless
 * the line is exactly what audit_line_head, audit_line_entry or
 * audit_line_checkpoint would write. */
int audit_line_read(const char *line, size_t len, struct audit_line *out,
                    struct err *err);

#endif
