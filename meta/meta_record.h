/* meta_record.h: reads and changes the records of buckets.
 *
 * meta/command/command_record.h says what a record is.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_META_META_RECORD_H
#define GODWIT_META_META_RECORD_H

#include "base/buf.h"
#include "meta/command/command_record.h"

struct err;
struct meta;

/* Appends a bucket's record to @out, or nothing if it has none. Returns
 * ERR_NO_BUCKET if there is no such bucket. */
int meta_record_get(struct meta *m, const char *bucket,
                    enum meta_record_kind kind, struct buf *out,
                    struct err *err);

struct meta_record {
    char *bucket;
    uint8_t *value;
    size_t len;
};
/* Lists all records of one kind, ordered by bucket. Free them with
 * meta_records_free. */
int meta_records(struct meta *m, enum meta_record_kind kind,
                 struct meta_record **out, size_t *count, struct err *err);
void meta_records_free(struct meta_record *list, size_t count);

struct meta_record_change {
    const char *bucket;
    enum meta_record_kind kind;
    /* Computes the new value from the @old one. An empty value, old or new,
     * means that there is no record. The function is called again whenever
     * another writer came first. If it returns an error, the change is
     * abandoned. */
    int (*change)(void *arg, const struct buf *old, struct buf *out,
                  struct err *err);
    void *arg;
    /* These two go into the audit log. Set both to NULL to log nothing. */
    const char *note;
    const struct command_actor *actor;
};
/* Changes a record atomically. Returns an error of @change or of a proposal,
 * or ERR_LIMIT if the new value has more than META_CONFIG_MAX bytes. */
int meta_record_change(struct meta *m, const struct meta_record_change *c,
                       struct err *err);

#endif
