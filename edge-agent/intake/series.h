/* series.h: recognizes which recording continues which.
 *
 * A clip arrives after its last frame, and its source seldom says when it
 * began. Its predecessor is the latest object whose name differs only in a
 * counter or a time, or else the latest one in its folder. Times are since the
 * boot.
 *
 * Threads: any; a table belongs to its caller.
 */
#ifndef GODWIT_EDGE_SERIES_H
#define GODWIT_EDGE_SERIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SERIES_MAX 64 /* a device has fewer cameras */
#define SERIES_GAP_MAX_MS (10 * 60 * 1000)
#define SERIES_NAME_MAX 160 /* exceeds the prefix of any rule */
#define SERIES_LIKENESSES 4

struct series {
    uint32_t hashes[SERIES_LIKENESSES]; /* the closest likeness is first */
    char name[SERIES_NAME_MAX + 1];     /* of its latest object, cut short */
    int64_t end_ms;                     /* of that object */
    int64_t recorded_ms;                /* where its recording ends */
    int64_t interval_ms;
    int64_t overdue_ms; /* from then on, no next object is expected */
    bool repeats;
};

/* It starts zeroed. */
struct series_table {
    struct series all[SERIES_MAX];
    size_t count;
};

enum duration_kind {
    DURATION_OF_WRITING, /* if that took long, it was recorded meanwhile */
    DURATION_AT_LEAST,
    DURATION_DECLARED,
    DURATION_OF_LINES, /* it is exact, and promises no next object */
};

/* What a source knows of an object's period. */
struct series_clue {
    const char *name;
    size_t name_len;
    int64_t end_ms;
    int64_t duration_ms; /* 0: nothing */
    enum duration_kind kind;
    int64_t lateness_ms; /* Its recording ended so long before @end_ms. */
};

/* Returns a hash that the names of one camera share, also across its folders.
 */
uint32_t series_source(const char *name, size_t len);
/* Returns when the object began. */
int64_t series_begin(const struct series_table *t, const struct series_clue *c);
/* The object has arrived at @now_ms. */
void series_note(struct series_table *t, const struct series_clue *c,
                 int64_t now_ms);

#endif
