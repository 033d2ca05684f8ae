/* meta_record.h: reads and changes the records of buckets.
 *
 * A record is an opaque value that is stored with a bucket. One example is the
 * state of the bucket's migration. Several writers may change a record, so it
 * is updated by compare-and-swap (meta/tables/buckets/command_record.h).
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_META_META_RECORD_H
#define GODWIT_META_META_RECORD_H

#include "base/buf.h"
#include "meta/tables/buckets/command_record.h"

struct err;
struct meta;
struct meta_bucket;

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
/* The same from this server's copy, which answers without a majority too. */
[[nodiscard]] int meta_records_local(struct meta *m, enum meta_record_kind kind,
                                     struct meta_record **out, size_t *count,
                                     struct err *err);
void meta_records_free(struct meta_record *list, size_t count);

struct meta_record_change {
    const char *bucket;
    enum meta_record_kind kind;
    /* Computes the new value from the @old one. An empty value, old or new,
     * means that there is no record. If another writer changes the record in
     * the meantime, this callback is called again. If the callback returns an
     * error, the change is abandoned. */
    int (*change)(void *arg, const struct buf *old, struct buf *out,
                  struct err *err);
    void *arg;
    /* @note and @actor are written to the audit log. Set both to NULL to log
     * nothing. */
    const char *note;
    const struct command_actor *actor;
};
/* Changes a record atomically. Returns ERR_LIMIT if the new value has more than
 * META_CONFIG_MAX bytes. It also passes on any error from the callback @change
 * or from proposing the command. */
int meta_record_change(struct meta *m, const struct meta_record_change *c,
                       struct err *err);

/* Appends a BUCKET_CONFIG that replaces the setting which @read has. */
void meta_config_rewrite(struct buf *out, const struct meta_bucket *read,
                         enum meta_config_kind kind,
                         struct command_bytes value);

#endif
