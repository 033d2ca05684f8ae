/* keep_erasures.h: the erasures and retention rules in a device's orders, and
 * the mark by which it confirms them (docs/internals/WIRE.md).
 *
 * Keys and subjects travel as digests. So a device can recognise those that it
 * has, and must guess all others.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_KEEP_ERASURES_H
#define GODWIT_FLEET_KEEP_ERASURES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct err;
struct json_node;
struct json_writer;

#define KEEP_ERASURES_MAX 256   /* in one document, where they take 30 kB */
#define KEEP_RETENTIONS_MAX 100 /* the rules of a bucket's policy */
#define KEEP_DIGEST 16
#define KEEP_NAME_MAX 2048 /* more than "BUCKET/KEY" can have */
/* A 412 with this header tells a device to fetch its orders first. */
#define KEEP_UNCONFIRMED_HEADER "x-godwit-unconfirmed-erasure"

/* ---- selecting objects ---- */

#define KEEP_PATTERNS_RELEASE "0.9.0"

enum keep_selector_kind {
    KEEP_BY_PREFIX,
    KEEP_BY_KEY,
    /* A version's id means nothing on the device. This takes the key's objects
     * that were delivered, and so would never be sent again. */
    KEEP_BY_DELIVERED_KEY,
    KEEP_BY_SUBJECT,
    KEEP_BY_PATTERN, /* Agents before KEEP_PATTERNS_RELEASE refuse it. */
    KEEP_SELECTOR_KINDS
};

struct keep_selector {
    enum keep_selector_kind kind;
    /* Of a prefix, with "BUCKET/"; the shape of a pattern; else 0. */
    uint16_t length;
    uint8_t digest[KEEP_DIGEST];
};

/* @scope and @text are a bucket and a key, or a field and its value. */
struct keep_selector keep_selector_of(enum keep_selector_kind kind,
                                      const char *scope, const char *text);

/* The format of a field that selects only in one bucket. A device that has
 * changed hands may keep the same subject for two owners. */
#define KEEP_FIELD_IN_BUCKET "%.*s/%s"

/* An object that is compared with many selectors. It starts zeroed. */
struct keep_candidate {
    struct buf name; /* "BUCKET/KEY" as the cluster would get it */
    bool delivered;
    struct buf subjects, prefixes; /* the digests that are known so far */
    /* The same object before its device changed places, or NULL. Borrowed. */
    struct keep_candidate *unmoved;
};
void keep_candidate_add_field(struct keep_candidate *c, const char *field,
                              const char *value);
void keep_candidate_free(struct keep_candidate *c);
bool keep_selects(const struct keep_selector *s, struct keep_candidate *c);

/* ---- retention ---- */

struct keep_retention {
    struct keep_selector selector;
    uint64_t minimum_ms, maximum_ms; /* 0: none */
    bool hold;
};

enum keep_verdict { KEEP_UNLOCKED, KEEP_LOCKED, KEEP_EXPIRED };
/* As in the store, the strictest rule counts, and a lock beats a maximum. */
enum keep_verdict keep_retention_verdict(const struct keep_retention *rules,
                                         size_t count, struct keep_candidate *c,
                                         uint64_t age_ms);

/* ---- the mark ---- */

struct keep_mark {
    uint64_t upto; /* it has applied all erasures with ids up to this one */
    /* The first and the last that wait for locked objects; or 0. */
    uint64_t locked_from, locked_to;
};
#define KEEP_MARK_TEXT 64
const char *keep_mark_format(struct keep_mark mark, char out[KEEP_MARK_TEXT]);
/* Text that is no mark confirms nothing. */
struct keep_mark keep_mark_parse(const char *text);

/* ---- the orders ---- */

struct keep_erasure {
    uint64_t id;
    uint64_t time_ms; /* of the request */
    struct keep_selector selector;
};

struct keep_erasures {
    struct keep_mark confirmed; /* as the cluster has it */
    uint64_t upto;              /* what the device may confirm after @items */
    uint64_t created_ms;        /* when the cluster first knew the device */
    size_t count, cancelled_count, retention_count;
    struct keep_erasure items[KEEP_ERASURES_MAX];
    uint64_t cancelled[KEEP_ERASURES_MAX]; /* among those that wait for locks */
    struct keep_retention retentions[KEEP_RETENTIONS_MAX];
};

/* Writes members into the open object of @w; none if @e is zeroed. */
void keep_erasures_write(struct json_writer *w, const struct keep_erasures *e);
/* Returns ERR_BAD_INPUT, after which @out is undefined. */
int keep_erasures_read(const struct json_node *document,
                       struct keep_erasures *out, struct err *err);

#endif
