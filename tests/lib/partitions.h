/* partitions.h: a catalogue in partitions, in a folder of its own, for tests.
 *
 * In a header, because only tests that link meta/ may have it; include it after
 * cmocka.h.
 *
 * Threads: any.
 */
#ifndef GODWIT_TESTS_PARTITIONS_H
#define GODWIT_TESTS_PARTITIONS_H

#include <stdint.h>

#include "meta/meta_groups.h"
#include "meta/tables/buckets/command_bucket.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define PARTITIONS 5

struct store {
    char *dir;
    struct meta *m;
};

static inline struct meta *open_in(const char *dir, unsigned partitions)
{
    struct meta_options o = {.dir = dir,
                             .log_segment_bytes = STORE_SEGMENT,
                             .partitions = partitions};
    struct meta *m;
    struct err err = {0};

    if (meta_open(&o, &m, &err) != 0) {
        fail_msg("open: %s", err.text);
    }
    return m;
}

static inline struct store store_new(unsigned partitions)
{
    char *dir = temp_dir_new();

    return (struct store){dir, open_in(dir, partitions)};
}

static inline void store_free(struct store *s)
{
    verify(s->m);
    meta_close(s->m);
    temp_dir_free(s->dir);
}

/* Propose and empty @b. */
static inline int ask(struct meta *m, struct buf *b, struct meta_proposal *p)
{
    int rc = meta_propose_wait(m, b, p, NULL);

    buf_clear(b);
    return rc;
}

static inline int bucket_delete(struct meta *m, const char *name)
{
    struct buf b = {0};
    int rc;

    COMMAND(&b, BUCKET_DELETE, .bucket = bytes_of(name));
    rc = ask(m, &b, NULL);
    buf_free(&b);
    return rc;
}

static inline int keep_versions(struct meta *m)
{
    static const uint8_t on[1] = {META_VERSIONING_ENABLED};
    struct buf b = {0};
    int rc;

    COMMAND(&b, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(on, sizeof on));
    rc = ask(m, &b, NULL);
    buf_free(&b);
    return rc;
}

#endif
