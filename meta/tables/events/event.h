/* event.h: the encoding of event notifications and their rules.
 *
 * Rules say which events of a bucket go to which target. The rules are stored
 * at the start of the bucket's META_CONFIG_NOTIFICATION value. The catalogue
 * evaluates them when it applies a change. An event is recorded in the same
 * transaction as its change, and is kept until its target has accepted it.
 *
 * The rules are u8 version (1) and u8 count (at most 100). Each has a u32 set
 * of 1 << event type, and target, id, prefix and suffix, each as a u16 length
 * and bytes.
 *
 * An event is u8 version (1), u8 type (from 0, in the order of EVENT_TABLE),
 * u64 time, u64 size and u64 version. Then come bucket, key, etag, id of the
 * rule, request id, user, access key and address, each as a u16 length and
 * bytes. The types 12 to 15 add the class, and then the u64 expiry of the
 * restored copy. Last is the version's id, if its name is a hash. The event of
 * a replica that is placed behind a newer version has that id even if it is
 * empty, and then the replica's u64 number, which is its sequencer.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_EVENT_H
#define GODWIT_META_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct buf;

#define EVENT_RULES_MAX 100 /* per bucket, as in AWS */
#define EVENT_ID_MAX 255    /* bytes of a rule's id */
/* The maximum size of the encrypted password for a message broker. The
 * encrypted password is stored as the secret of the event target. */
#define EVENT_SEALED_MAX 2048

/* The event types. Each row has a type and its S3 name without the "s3:"
 * prefix. The catalogue stores a type as its row index, so do not reorder the
 * rows. */
#define EVENT_TABLE(X)                                            \
    X(PUT, "ObjectCreated:Put")                                   \
    X(POST, "ObjectCreated:Post")                                 \
    X(COPY, "ObjectCreated:Copy")                                 \
    X(UPLOAD, "ObjectCreated:CompleteMultipartUpload")            \
    X(DELETE, "ObjectRemoved:Delete")                             \
    X(MARKER, "ObjectRemoved:DeleteMarkerCreated")                \
    X(EXPIRED, "LifecycleExpiration:Delete")                      \
    X(EXPIRED_MARKER, "LifecycleExpiration:DeleteMarkerCreated")  \
    X(TAGGED, "ObjectTagging:Put")                                \
    X(UNTAGGED, "ObjectTagging:Delete")                           \
    X(ACL, "ObjectAcl:Put")                                       \
    X(TEST, "TestEvent") /* sent when the rules are configured */ \
    X(RESTORE_ASKED, "ObjectRestore:Post")                        \
    X(RESTORED, "ObjectRestore:Completed")                        \
    X(RESTORE_EXPIRED, "ObjectRestore:Delete")                    \
    X(TRANSITION, "LifecycleTransition")

enum event_type {
#define X(name, text) EVENT_##name,
    EVENT_TABLE(X)
#undef X
        EVENT_TYPES
};
const char *event_name(enum event_type type);
/* Returns true if @type is an event about storage classes: a restore or a
 * transition. */
bool event_is_of_class(unsigned type);
/* Returns the set of event types that a name such as "s3:ObjectCreated:*" or
 * "s3:ObjectCreated:Put" matches. Each type is the bit 1 << type. Returns 0 if
 * the name is not supported. */
uint32_t event_set(const char *name);

/* ---- rules ---- */

struct event_rule {
    uint32_t events; /* bits 1 << type */
    struct command_bytes target, id, prefix, suffix;
};
/* To encode rules, call event_rules_begin with their number (at most
 * EVENT_RULES_MAX), and then event_rules_add for each rule. */
void event_rules_begin(struct buf *out, size_t count);
void event_rules_add(struct buf *out, const struct event_rule *rule);

struct event_rules {
    size_t count; /* not yet read */
    const uint8_t *p;
    size_t left;
};
/* Starts reading the encoded rules at @p. The function first validates all the
 * rules, and returns false if any rule is malformed. The gateway's
 * configuration document follows the last rule; event_rules_end gives the
 * document's offset. */
bool event_rules_open(const void *p, size_t len, struct event_rules *out);
bool event_rules_next(struct event_rules *r, struct event_rule *out);
/* Returns the length in bytes of the encoded rules at the start of @p, or 0 if
 * they are malformed. */
size_t event_rules_end(const void *p, size_t len);

/* Returns true if one of the encoded rules at @p sends to @target. */
bool event_rules_name(const void *p, size_t len, const char *target);

/* Returns true if @rule matches the event. EVENT_TEST matches every rule. */
bool event_rule_fits(const struct event_rule *rule, enum event_type type,
                     const struct command_bytes *key);

/* ---- events ---- */

struct event {
    enum event_type type;
    uint64_t time_ms;
    uint64_t size_bytes;
    /* The S3 version id in its internal 64-bit form (version_name.h), or 0 if
     * the bucket is unversioned. */
    uint64_t version;
    struct command_bytes bucket, key, etag, rule;
    struct command_bytes request, user, access_key, address; /* who did it */
    /* The S3 version id as text. This field is set only if the id came from
     * another store, because @version is then just a hash of the id. */
    struct command_bytes id;
    /* The number of a version that has arrived behind a newer one, or 0. It is
     * then the event's sequencer. */
    uint64_t late;
    /* The next fields are only for restore and transition events. */
    struct command_bytes class; /* the version's class afterwards */
    uint64_t expires_ms;        /* when the restored copy expires, or 0 */
};
void event_put(struct buf *out, const struct event *e);
/* Decodes an event; the strings in @out point into @p. Returns false if the
 * event is malformed. */
bool event_read(const void *p, size_t len, struct event *out);

#endif
