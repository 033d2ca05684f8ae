/* event.h: the encoding of event notifications and their rules.
 *
 * Rules say which events of a bucket go to which target. They are stored at the
 * start of the bucket's META_CONFIG_NOTIFICATION, and apply evaluates them. An
 * event is recorded in the same transaction as its change, and is kept until
 * its target has accepted it. docs/DISK.md gives both encodings.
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
/* The maximum size of a broker target's secret, its encrypted password. */
#define EVENT_SEALED_MAX 2048

/* Returns true if the EVENT_TARGET command @c names a message broker instead of
 * an HTTP endpoint. */
bool event_target_is_broker(const struct command *c);

/* Each row has an event type and its S3 name without "s3:". The catalogue
 * stores a type by its index, so keep the order. */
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
    X(TEST, "TestEvent") /* sent when a bucket gets the target */ \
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
/* Returns true for the events of restores and transitions. */
bool event_is_of_class(unsigned type);
/* Returns the events that a name such as "s3:ObjectCreated:*" or
 * "s3:ObjectCreated:Put" matches, as bits 1 << type; 0 if it is not
 * supported. */
uint32_t event_set(const char *name);

/* ---- rules ---- */

struct event_rule {
    uint32_t events; /* bits 1 << type */
    struct command_bytes target, id, prefix, suffix;
};
/* Write the count of rules first (at most EVENT_RULES_MAX), then each rule. */
void event_rules_begin(struct buf *out, size_t count);
void event_rules_add(struct buf *out, const struct event_rule *rule);

struct event_rules {
    size_t count; /* not yet read */
    const uint8_t *p;
    size_t left;
};
/* Validates all rules, and returns false if they are malformed. The gateway's
 * document follows the last rule; see event_rules_end. */
bool event_rules_open(const void *p, size_t len, struct event_rules *out);
bool event_rules_next(struct event_rules *r, struct event_rule *out);
/* Returns the length of the rules at the start of @p, or 0 if malformed. */
size_t event_rules_end(const void *p, size_t len);

/* Returns true if @rule matches the event. EVENT_TEST matches every rule. */
bool event_rule_fits(const struct event_rule *rule, enum event_type type,
                     const struct command_bytes *key);

/* ---- events ---- */

struct event {
    enum event_type type;
    uint64_t time_ms;
    uint64_t size_bytes;
    uint64_t version; /* the version's name; 0 if unversioned */
    struct command_bytes bucket, key, etag, rule;
    struct command_bytes request, user, access_key, address; /* who did it */
    struct command_bytes id; /* the version's id, if its name is a hash */
    /* These are for the events of storage classes. */
    struct command_bytes class; /* the version's class afterwards */
    uint64_t expires_ms;        /* when the restored copy expires, or 0 */
};
void event_put(struct buf *out, const struct event *e);
/* Decodes an event, which then points into @p. Returns false if malformed. */
bool event_read(const void *p, size_t len, struct event *out);

#endif
