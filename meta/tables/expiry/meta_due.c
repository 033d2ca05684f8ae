#include "meta/tables/expiry/meta_due.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/apply_step.h"
#include "meta/read/meta_internal.h"

#define KEY_PAGE 16 /* versions of one key at a time: most have few */

int meta_due_changes(struct meta *one, const char *bucket, size_t count,
                     uint64_t *number, struct err *err)
{
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc == 0) {
        rc = sql_number(
            db, err, number,
            SQL("SELECT ifnull(max(number), 0) FROM (SELECT number FROM changed"
                " WHERE bucket = ?1 ORDER BY number LIMIT ?2)",
                U64(id), U64(count)));
        meta_read_end(one, db);
    }
    return rc;
}

/* ---- the versions of one key after the other ---- */

struct reader {
    struct meta_db *db;
    const char *bucket;
    uint64_t bucket_id;
    enum meta_due_by by;
    size_t max;
    struct meta_due_place *place;
    struct meta_list *out;
};

/* Sets *@later to whether the caller will come to another change of the key,
 * because it was put once more. @page has its newest versions. */
static int comes_later(const struct reader *r, const struct meta_list *page,
                       bool *later, struct err *err)
{
    const struct meta_due_place *place = r->place;
    uint64_t last = 0;
    int rc;

    *later = r->by == META_DUE_BY_CHANGE && place->version == 0 &&
             page->count > 0 &&
             version_is_later(page->entries[0].order, place->at);
    if (!*later || place->horizon == 0 ||
        page->entries[0].order < place->horizon) {
        return 0;
    }
    /* A key that is written all the time always has a version beyond the
     * horizon, so no walk may leave it to the next one for that reason. */
    rc = sql_number(
        r->db, err, &last,
        SQL("SELECT max(seq) FROM history WHERE bucket = ?1"
            " AND key = ?2 AND seq < ?3",
            U64(r->bucket_id), STRING_BLOB(place->key), U64(place->horizon)));
    *later = version_is_later(last, place->at);
    return rc;
}

/* Append the versions of the place's key behind its version, as far as there is
 * room, and let the place be behind them. */
static int add_key(struct reader *r, struct err *err)
{
    struct meta_due_place *place = r->place;
    struct meta_list *out = r->out;
    struct meta_list_query q = {.bucket = r->bucket,
                                .prefix = place->key,
                                .delimiter = "",
                                .exact = true,
                                .whole = true};
    struct meta_list page;
    bool later = false;
    int rc;

    do {
        size_t room = r->max - out->count;
        page = (struct meta_list){0};
        q.after = place->version != 0 ? place->key : "";
        q.after_version = place->version;
        q.max = room < KEY_PAGE ? room : KEY_PAGE;
        rc = meta_list_versions_on(r->db, &q, &page, err);
        if (rc == 0) {
            rc = comes_later(r, &page, &later, err);
        }
        if (rc != 0 || later) {
            meta_list_free(&page);
            return rc;
        }
        place->version =
            page.truncated ? page.entries[page.count - 1].version : 0;
        memcpy(&out->entries[out->count], page.entries,
               page.count * sizeof *page.entries);
        out->count += page.count;
        free(page.entries);
    } while (page.truncated && out->count < r->max);
    return 0;
}

static int read_keys(struct reader *r, uint64_t until, struct err *err)
{
    struct meta_due_place *place = r->place;
    struct query q;
    int rc = meta_read_bucket(r->db, r->bucket, &r->bucket_id, err);

    if (rc == 0 && place->version != 0) {
        rc = add_key(r, err);
    }
    if (rc != 0 || r->out->count > 0) {
        return rc;
    }
    /* A change's number is that of one key alone. */
    q = sql_open(
        r->db, err,
        r->by == META_DUE_BY_TIME
            ? SQL("SELECT at, key FROM due WHERE bucket = ?1 AND at <= ?2"
                  " AND (at, key) > (?3, ?4) ORDER BY at, key",
                  U64(r->bucket_id), U64(until), U64(place->at),
                  STRING_BLOB(place->key))
            : SQL("SELECT max(number), key FROM changed WHERE bucket = ?1"
                  " AND number <= ?2 GROUP BY key HAVING max(number) > ?3"
                  " ORDER BY 1",
                  U64(r->bucket_id), U64(until), U64(place->at)));
    while (r->out->count < r->max && query_next(&q)) {
        place->at = column_u64(q.row, 0);
        column_text(q.row, 1, place->key, sizeof place->key - 1);
        q.status = add_key(r, err);
    }
    return query_close(&q);
}

int meta_due_list(struct meta *one, const char *bucket, enum meta_due_by by,
                  uint64_t until, size_t max, struct meta_due_place *place,
                  struct meta_list *out, struct err *err)
{
    struct meta_list list = {.entries = mem_calloc(max, sizeof *list.entries)};
    struct reader r = {
        .bucket = bucket, .by = by, .max = max, .place = place, .out = &list};
    int rc = meta_read_begin(one, &r.db, err);

    if (rc == 0) {
        rc = read_keys(&r, until, err);
        meta_read_end(one, r.db);
    }
    if (rc != 0) {
        meta_list_free(&list);
        return rc;
    }
    list.truncated = place->version != 0;
    *out = list;
    return 0;
}
