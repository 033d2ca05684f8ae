#include "meta/tables/usage/apply_usage.h"

#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/db/meta_share.h"

/* Counting an upload reads all its parts, so it weighs as many rows. */
#define UPLOAD_WEIGHT 100

/* ---- changes in memory ---- */

static int write_slot(struct meta_db *db, const struct usage_slot *slot,
                      struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT " USAGE_COLUMNS " FROM usage WHERE bucket = ?1",
                     U64(slot->bucket)));
    bool found = query_next(&q);
    uint64_t sum[META_COUNTS];

    for (int i = 0; i < META_COUNTS; i++) {
        sum[i] = (found ? column_u64(q.row, i) : 0) + slot->change[i];
    }
    if (query_close(&q) != 0) {
        return q.status;
    }
    _Static_assert(META_COUNTS == 6, "a column for each");
    return sql_run(
        db, err,
        SQL("INSERT OR REPLACE INTO usage VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
            U64(slot->bucket), U64(sum[0]), U64(sum[1]), U64(sum[2]),
            U64(sum[3]), U64(sum[4]), U64(sum[5])));
}

int usage_write(struct meta_apply *a, struct err *err)
{
    struct apply_usage *u = &a->usage;
    int rc = 0;

    for (size_t i = 0; i < u->slots && rc == 0; i++) {
        rc = u->slot[i].changed ? write_slot(a->db, &u->slot[i], err) : 0;
    }
    u->slots = 0;
    return rc;
}

int usage_slot(struct step *s, uint64_t bucket, struct usage_slot **out)
{
    struct apply_usage *u = &s->a->usage;
    int rc;

    for (size_t i = 0; i < u->slots; i++) {
        if (u->slot[i].bucket == bucket) {
            *out = &u->slot[i];
            return 0;
        }
    }
    rc = u->slots == USAGE_SLOTS ? usage_write(s->a, s->err) : 0;
    *out = &u->slot[u->slots++];
    **out = (struct usage_slot){.bucket = bucket};
    return rc == 0 && u->limited ? limit_bounds(s, *out) : rc;
}

static int add_row(struct step *s, uint64_t bucket, enum usage_row row,
                   int sign, uint64_t size_bytes)
{
    uint64_t one = (uint64_t)(int64_t)sign;
    struct usage_slot *slot;
    int rc = usage_slot(s, bucket, &slot);
    uint64_t *change = slot->change;

    slot->changed = true;
    change[META_COUNT_BYTES] += one * size_bytes;
    if (row == USAGE_CURRENT || row == USAGE_UPLOAD) {
        change[META_COUNT_OBJECTS] += one;
    }
    if (row == USAGE_CURRENT || row == USAGE_OLDER) {
        change[META_COUNT_VERSIONS] += one;
    } else if (row == USAGE_MARKER) {
        change[META_COUNT_MARKERS] += one;
    } else {
        change[META_COUNT_UPLOADS] += row == USAGE_UPLOAD ? one : 0;
        change[META_COUNT_UPLOAD_BYTES] += one * size_bytes;
    }
    return rc;
}

/* Compares a key with the last one that was counted, as the tables sort them.
 */
static int compare_to_reached(const struct apply_usage *u, uint64_t bucket,
                              const struct command_bytes *key)
{
    int order;

    if (bucket != u->reached_bucket) {
        return bucket < u->reached_bucket ? -1 : 1;
    }
    order = memcmp(key->p, u->reached_key,
                   key->len < u->reached_len ? key->len : u->reached_len);
    return order != 0
               ? order
               : (key->len > u->reached_len) - (key->len < u->reached_len);
}

int usage_note(struct step *s, uint64_t bucket, const struct command_bytes *key,
               enum usage_row row, int sign, uint64_t size_bytes)
{
    return compare_to_reached(&s->a->usage, bucket, key) <= 0
               ? add_row(s, bucket, row, sign, size_bytes)
               : 0;
}

#define NAME_OF_BUCKET "(SELECT name FROM bucket WHERE id = ?1)"

int usage_remove(struct step *s, uint64_t bucket)
{
    int rc = usage_write(s->a, s->err);

    if (rc == 0) {
        rc = step_run_all(
            s, SQL("DELETE FROM usage WHERE bucket = ?1", U64(bucket)),
            SQL("DELETE FROM limits WHERE subject = " NAME_OF_BUCKET,
                U64(bucket)),
            SQL("DELETE FROM allowance WHERE subject = " NAME_OF_BUCKET,
                U64(bucket)));
    }
    return rc == 0 ? limit_load(s->a, s->err) : rc;
}

/* ---- counting what was there before ---- */

/* Reads a bucket and a key from the first two columns of @q. */
static void reach(struct apply_usage *u, sqlite3_stmt *q)
{
    size_t len = (size_t)sqlite3_column_bytes(q, 1);

    u->reached_bucket = column_u64(q, 0);
    u->reached_len = len < META_KEY_MAX ? len : META_KEY_MAX;
    if (len > 0) {
        memcpy(u->reached_key, sqlite3_column_blob(q, 1), u->reached_len);
    }
}

int usage_load(struct meta_apply *a, struct err *err)
{
    struct query q =
        sql_open(a->db, err, SQL("SELECT bucket, key FROM usage_reached"));

    a->usage = (struct apply_usage){.slots = 0};
    if (query_next(&q)) {
        reach(&a->usage, q.row);
    }
    return query_close(&q) == 0 ? limit_load(a, err) : q.status;
}

#define AFTER_KEY " WHERE (bucket, key) > (?1, ?2)"

/* Counts the next rows. It stops only between two keys. */
static int count_rows(struct step *s, const struct command_usage_count *c)
{
    struct apply_usage *u = &s->a->usage;
    uint8_t after[META_KEY_MAX];
    uint64_t rows = 0;
    struct query q;
    bool found;

    memcpy(after, u->reached_key, u->reached_len);
    /* The third column is an enum usage_row. SQLite merges the three indexes,
     * so a step costs only the rows that it reads. */
    q = step_query(
        s, SQL("SELECT bucket, key, 0, size FROM version" AFTER_KEY
               " UNION ALL SELECT bucket, key, iif(flags & 2, 2, 1), size"
               " FROM history" AFTER_KEY
               " UNION ALL SELECT bucket, key, 3, (" PARTS_BYTES
               " WHERE body = u.body) FROM upload u" AFTER_KEY " ORDER BY 1, 2",
               U64(u->reached_bucket), BLOB_OF(after, u->reached_len)));
    while ((found = query_next(&q))) {
        const struct command_bytes key = column_bytes(q.row, 1);
        enum usage_row row = (enum usage_row)column_u64(q.row, 2);
        if (rows >= c->rows &&
            compare_to_reached(u, column_u64(q.row, 0), &key) > 0) {
            break;
        }
        reach(u, q.row);
        rows += row == USAGE_UPLOAD ? UPLOAD_WEIGHT : 1;
        q.status = add_row(s, u->reached_bucket, row, 1, column_u64(q.row, 3));
    }
    if (!found && q.status == 0) {
        u->reached_bucket = META_ALL_COUNTED;
        u->reached_len = 0;
    }
    return query_close(&q);
}

int apply_usage_count(struct step *s, const struct command_usage_count *c)
{
    const struct apply_usage *u = &s->a->usage;
    int rc = count_rows(s, c);

    if (rc != 0) {
        return rc;
    }
    s->body = u->reached_bucket == META_ALL_COUNTED;
    return step_run(
        s,
        SQL("INSERT OR REPLACE INTO usage_reached VALUES (1, ?1, ?2)",
            U64(u->reached_bucket), BLOB_OF(u->reached_key, u->reached_len)));
}
