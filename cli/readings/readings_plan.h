/* readings_plan.h: finds the objects of readings, and groups them by hour.
 *
 * An object belongs to the hour in its name (fleet/readings_name.h), but its
 * readings may have other times (readings_search.h).
 *
 * Threads: a finished plan is immutable.
 */
#ifndef GODWIT_CLI_READINGS_PLAN_H
#define GODWIT_CLI_READINGS_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/s3/key_scope.h"
#include "cli/readings/readings_search.h"

struct err;
struct s3_client;
struct seal_names;

/* Bounds a plan at about 1.7 GiB. It is a week of a thousand devices that each
 * deliver every minute. */
#define READINGS_OBJECTS_MAX 10100000

struct readings_source {
    const char *bucket;
    const char *prefix;  /* as the store knows it */
    const char *pattern; /* NULL, or what keys below @prefix must match too */
    const struct seal_names *names; /* NULL unless names are sealed */
    struct readings_span period;    /* selects the objects that reach into it */
    bool has_own_times; /* The rows get their times from their content. */
    /* An object of an hour outside the period joins the nearest hour inside. */
    bool is_for_folder;
    bool needs_no_rule; /* as in struct readings_object, for all small ones */
    size_t objects_max; /* 0 stands for READINGS_OBJECTS_MAX */
};

/* Returns the pattern of @s, or else its prefix. */
static inline struct key_scope readings_scope(const struct readings_source *s)
{
    return s->pattern != nullptr ? key_pattern(s->pattern)
                                 : key_prefix(s->prefix);
}

enum readings_kind {
    READINGS_LINES,
    /* One reading, which no rule has gathered (readings_single.h). */
    READINGS_MESSAGE,
    READINGS_PUT, /* its name has no time, so it belongs to its arrival's hour
                   */
};

struct readings_object {
    char *key;  /* as the store knows it */
    char *name; /* the plain key; it is @key unless names are sealed */
    uint64_t time_ms, received_ms, size, tag;
    uint64_t taken_by_ms, hour_ms;
    struct readings_span reach;
    uint8_t etag[16]; /* a hash of the ETag */
    enum readings_kind kind;
    /* A single reading counts although no rule's objects lie beside it. */
    bool needs_no_rule;
    struct {
        uint64_t first_ms;
        size_t stem_len;
    } rule; /* of a single reading: the gathered objects beside it */
};

struct readings_hour {
    uint64_t start_ms;
    const struct readings_object *objects; /* in the order of their names */
    size_t count;
    uint64_t bytes;
};

/* A number of objects, and the name of one, which its owner frees. */
struct readings_count {
    uint64_t count;
    char *first;
};

void readings_count_add(struct readings_count *c, const char *name);

struct readings_plan {
    struct readings_object *objects;
    size_t count;
    struct readings_hour *hours; /* oldest first; none is empty */
    size_t hour_count;
    size_t
        puts; /* objects of READINGS_PUT, which may prove to be no readings */
    uint64_t others;       /* listed objects that have other names */
    uint64_t other_sealed; /* those of them whose names look sealed */
    /* Those of them that arrived in the period, beside the gathered objects of
     * an agent that gave large readings no line. */
    uint64_t strays;
    char *first_stray;
    /* Small objects of the period below a prefix that nothing gathers. */
    uint64_t ungathered;
    char *first_ungathered;
    /* Those below a gathered prefix that may be readings without a line. */
    struct readings_count doubted;
    char undone[64]; /* as in struct s3_page */
};

/* Returns ERR_LIMIT for more than the source's objects_max. */
int readings_plan_make(struct s3_client *c, const struct readings_source *s,
                       struct readings_plan *out, struct err *err);
void readings_plan_free(struct readings_plan *p);
bool readings_plan_has(const struct readings_plan *p, uint64_t hour_ms);

#endif
