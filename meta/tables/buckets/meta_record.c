#include "meta/tables/buckets/meta_record.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "meta/command/revision.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"

int meta_record_get(struct meta *m, const char *bucket,
                    enum meta_record_kind kind, struct buf *out,
                    struct err *err)
{
    struct meta *first = meta_first(m);
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(first, false, bucket, &db, &id, err);

    if (rc == 0) {
        rc = meta_config_append(db, id, kind, out, err);
        meta_read_end(first, db);
    }
    return rc;
}

static void record_row(sqlite3_stmt *s, void *row)
{
    struct meta_record *r = row;

    READ_ROW(s, TO(r->bucket), TO_SIZED(r->value, r->len));
}

static void record_drop(void *row)
{
    struct meta_record *r = row;

    free(r->bucket);
    free(r->value);
}

static int list_records(struct meta *m, bool local, enum meta_record_kind kind,
                        struct meta_record **out, size_t *count,
                        struct err *err)
{
    struct query q = meta_query_as(
        meta_first(m), local, err,
        SQL("SELECT name, value FROM bucket"
            " JOIN bucket_config ON bucket_config.bucket = id AND kind = ?1"
            " ORDER BY name",
            U64(kind)));

    return QUERY_ROWS(q, record_row, record_drop, out, count);
}

int meta_records(struct meta *m, enum meta_record_kind kind,
                 struct meta_record **out, size_t *count, struct err *err)
{
    return list_records(m, !READ_LOCAL, kind, out, count, err);
}

int meta_records_local(struct meta *m, enum meta_record_kind kind,
                       struct meta_record **out, size_t *count, struct err *err)
{
    return list_records(m, READ_LOCAL, kind, out, count, err);
}

void meta_records_free(struct meta_record *list, size_t count)
{
    ROWS_FREE(list, count, record_drop);
}

/* Sets *@again if another writer came first. */
static int change_once(struct meta *m, const struct meta_record_change *c,
                       bool *again, struct err *err)
{
    struct buf old = {0}, value = {0}, command = {0};
    int rc = meta_record_get(m, c->bucket, c->kind, &old, err);

    *again = false;
    if (rc == 0) {
        rc = c->change(c->arg, &old, &value, err);
    }
    if (rc == 0 && value.len > META_CONFIG_MAX) {
        rc = err_set(err, ERR_LIMIT,
                     "a bucket's configurations of one type may have at most "
                     "%d bytes in total",
                     META_CONFIG_MAX);
    }
    if (rc == 0) {
        command_bucket_record(&command, c->bucket, c->kind, &old, &value,
                              c->note != NULL ? c->note : "", clock_real_ms());
        command_add_actor(&command, 0, c->actor);
        rc = meta_propose_wait(m, &command, NULL, err);
        *again = rc == ERR_PRECONDITION;
    }
    buf_free(&old);
    buf_free(&value);
    buf_free(&command);
    return rc;
}

int meta_record_change(struct meta *m, const struct meta_record_change *c,
                       struct err *err)
{
    bool again = false;
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, again, &rc, err); i++) {
        rc = change_once(m, c, &again, err);
    }
    return rc;
}

void meta_config_rewrite(struct buf *out, const struct meta_bucket *read,
                         enum meta_config_kind kind, struct command_bytes value)
{
    const struct meta_config *old = &read->config[kind];

    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of(read->name), .kind = kind,
            .value = value);
    command_config_replaces(out, bytes_at(old->value, old->len));
}
