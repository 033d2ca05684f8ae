/* readonly_source.h: where a read-only endpoint gets what it serves.
 *
 * Clients see the messages of all errors. ERR_MISMATCH means a damaged object,
 * and ERR_PRECONDITION one that was replaced while it was read.
 *
 * Threads: many call at once, and each call may block. One thread at a time
 * uses an open object.
 */
#ifndef GODWIT_GATEWAY_READONLY_SOURCE_H
#define GODWIT_GATEWAY_READONLY_SOURCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct meta_list;
struct meta_list_query;
struct meta_object;

struct readonly_name {
    const char *bucket, *key;
    const char *version; /* NULL: the current one */
    /* It was replaced during an earlier attempt, and may soon be again. */
    bool is_volatile;
};

struct readonly_range {
    uint64_t offset, length;
    /* It was asked for as "bytes=N-". A player does that at each seek, and
     * hangs up when it has enough. */
    bool open_ended;
};

typedef int readonly_sink(void *arg, const void *p, size_t len,
                          struct err *err);

struct readonly_source {
    void *arg;
    /* Each entry has a bucket's name, and the time of its creation. */
    int (*buckets)(void *arg, struct meta_list *out, struct err *err);
    int (*check_bucket)(void *arg, const char *bucket, struct err *err);
    /* Like meta_list_objects. */
    int (*list)(void *arg, const struct meta_list_query *q,
                struct meta_list *out, struct err *err);
    /* Gives an open *@object, and its size, time, ETag and attrs in @row. */
    int (*open)(void *arg, const struct readonly_name *name,
                struct meta_object *row, void **object, struct err *err);
    /* Gives @sink exactly the bytes of @range, which is not empty, or fails. */
    int (*read)(void *object, const struct readonly_range *range,
                readonly_sink *sink, void *sink_arg, struct err *err);
    void (*close)(void *object);
};

/* Returns true if the error @rc of a source may be gone at the next attempt. */
bool readonly_may_pass(int rc);

#endif
