#include "meta/tables/objects/meta_runs.h"

#include "base/err.h"
#include "base/wire.h"
#include "meta/db/meta_sql.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/clean_marks.h"
#include "meta/tables/objects/command_object.h"

/* A lost write can leave a count too low, so that it reaches 0 too early. The
 * objects of a shared chunk are also listed in a table of their own. */
static int find_sharer(struct meta_db *db, struct meta_run *r, struct err *err)
{
    uint8_t id[16]; /* as in a manifest */

    store_u64(id, r->hi);
    store_u64(id + 8, r->lo);
    return sql_has(db, err, &r->named,
                   SQL("SELECT 1 FROM bundled s JOIN body b ON b.id = s.body"
                       " WHERE hi = ?1 AND lo = ?2 AND kind = ?3"
                       " AND substr(content, 9, 16) = ?4",
                       U64(r->hi), U64(r->lo), U64(COMMAND_MANIFEST),
                       BLOB_OF(id, sizeof id)));
}

static int find_one(struct meta_db *db, struct meta_run *r, struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT refs FROM run WHERE hi = ?1 AND lo = ?2",
                     U64(r->hi), U64(r->lo)));
    uint64_t refs = 0;
    bool has_row = false;
    int rc = QUERY_ROW(q, &has_row, TO(refs));

    if (rc != 0 || !has_row) {
        return rc;
    }
    r->known = true;
    r->named = refs > 0;
    return r->named ? 0 : find_sharer(db, r, err);
}

static int find_in(struct meta *one, bool current, struct meta_run *runs,
                   size_t count, struct err *err)
{
    struct meta_db *db;
    int rc = meta_read_begin_as(one, !current, &db, err);

    if (rc != 0) {
        return rc;
    }
    for (struct meta_run *r = runs; r < runs + count && rc == 0; r++) {
        if (r > runs && r->hi == r[-1].hi && r->lo == r[-1].lo) {
            *r = r[-1];
        } else if (!r->named) {
            rc = find_one(db, r, err);
        }
    }
    meta_read_end(one, db);
    return rc;
}

static bool all_named(const struct meta_run *runs, size_t count)
{
    while (count > 0 && runs[count - 1].named) {
        count--;
    }
    return count == 0;
}

static void set_all(struct meta_run *runs, size_t count, bool value)
{
    for (size_t i = 0; i < count; i++) {
        runs[i].known = runs[i].named = value;
    }
}

static int find(struct meta *m, bool current, struct meta_run *runs,
                size_t count, struct err *err)
{
    int rc = 0;

    set_all(runs, count, false);
    for (unsigned i = 0; i < meta_partitions(m) && !all_named(runs, count);
         i++) {
        rc = find_in(meta_partition(m, i), current, runs, count, err);
        if (rc != 0) {
            set_all(runs, count, true);
        }
    }
    return rc;
}

int meta_runs_find(struct meta *m, struct meta_run *runs, size_t count,
                   struct err *err)
{
    return find(m, true, runs, count, err);
}

int meta_runs_find_locally(struct meta *m, struct meta_run *runs, size_t count,
                           struct err *err)
{
    return find(m, false, runs, count, err);
}

int meta_run_garbage(struct meta *m, const struct meta_run *run,
                     struct meta_run_garbage *out, struct err *err)
{
    struct meta_run_garbage all = {0};

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct query q = meta_query_as(
            meta_partition(m, i), READ_LOCAL, err,
            SQL("SELECT since % " META_SQL_KEPT ", EXISTS (SELECT 1"
                " FROM bundle_left WHERE hi = ?1 AND lo = ?2 AND body = 0),"
                " id <= ifnull((SELECT upto FROM erase_clean"
                " WHERE server = ?3), 0) FROM run"
                " JOIN garbage ON id = run.garbage WHERE hi = ?1 AND lo = ?2",
                U64(run->hi), U64(run->lo), U64(META_ERASE_MOVED_GARBAGE)));
        uint64_t ms = 0, erased = 0, moved = 0;
        int rc = QUERY_ROW(q, NULL, TO(ms), TO(erased), TO(moved));
        if (rc != 0) {
            return rc;
        }
        all.since_ms = ms > all.since_ms ? ms : all.since_ms;
        all.has_erased_bytes |= erased != 0;
        all.may_be_outside_zones |= moved != 0;
    }
    *out = all;
    return 0;
}

int meta_body_manifest(struct meta *m, uint64_t body, uint8_t **manifest,
                       size_t *len, struct err *err)
{
    struct query q = meta_query_as(
        meta_at_id(m, body), READ_LOCAL, err,
        SQL("SELECT content FROM body WHERE id = ?1 AND kind = ?2", U64(body),
            U64(COMMAND_MANIFEST)));

    if (query_expect(&q, ERR_NOT_FOUND, "the object has no manifest")) {
        *manifest = meta_column_bytes(q.row, 0, len);
    }
    return query_close(&q);
}

int meta_extents_each(struct meta *m, uint64_t body, uint32_t after,
                      uint64_t end,
                      void (*fn)(void *arg, const struct meta_extent *part),
                      void *arg, struct err *err)
{
    struct query q = meta_query_as(
        meta_at_id(m, body), READ_LOCAL, err,
        SQL("SELECT offset, size, ifnull(checksum, ''), kind, content FROM part"
            " WHERE body = ?1 AND number > ?2 AND size > 0 ORDER BY number",
            U64(body), U64(after)));

    /* Offsets have no index, so a condition on them would visit every row. */
    while (query_next(&q) && column_u64(q.row, 0) < end) {
        struct command_bytes content = column_bytes(q.row, 4);
        const struct meta_extent part = {
            .offset = column_u64(q.row, 0),
            .size_bytes = column_u64(q.row, 1),
            .check = (const char *)sqlite3_column_text(q.row, 2),
            .is_inline = column_u64(q.row, 3) == COMMAND_INLINE,
            .content = content.p,
            .content_len = content.len};
        fn(arg, &part);
    }
    return query_close(&q);
}
