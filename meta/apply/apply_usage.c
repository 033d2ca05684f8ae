#include "meta/apply/apply_usage.h"

#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"

/* Counting an upload reads all its parts, so it weighs as many rows. */
#define UPLOAD_WEIGHT 100

/* ---- changes in memory ---- */

static int write_slot(struct meta_db *db, const struct usage_slot *slot,
                      struct err *err)
{
    sqlite3_stmt *get = meta_db_stmt(db, STMT_USAGE_GET);
    sqlite3_stmt *put = meta_db_stmt(db, STMT_USAGE_PUT);
    int step;

    bind_u64(get, 1, slot->bucket);
    step = sqlite3_step(get);
    if (step != SQLITE_ROW && step != SQLITE_DONE) {
        return meta_db_error(db, "usage", err);
    }
    bind_u64(put, 1, slot->bucket);
    for (int i = 0; i < META_COUNTS; i++) {
        uint64_t before = step == SQLITE_ROW ? column_u64(get, i) : 0;
        bind_u64(put, i + 2, before + slot->change[i]);
    }
    meta_db_done(db, STMT_USAGE_GET);
    if (sqlite3_step(put) != SQLITE_DONE) {
        return meta_db_error(db, "usage", err);
    }
    meta_db_done(db, STMT_USAGE_PUT);
    return 0;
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

int usage_remove(struct step *s, uint64_t bucket)
{
    static const enum meta_statement removals[] = {
        STMT_USAGE_REMOVE, STMT_LIMIT_OF_BUCKET_REMOVE, STMT_ALLOWANCE_REMOVE};
    int rc = usage_write(s->a, s->err);

    for (size_t i = 0; i < sizeof removals / sizeof removals[0] && rc == 0;
         i++) {
        sqlite3_stmt *q = meta_db_stmt(s->db, removals[i]);
        bind_u64(q, 1, bucket);
        rc = step_run(s, removals[i], q);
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
    sqlite3_stmt *q = meta_db_stmt(a->db, STMT_USAGE_REACHED_GET);
    int step = sqlite3_step(q);

    a->usage = (struct apply_usage){.slots = 0};
    if (step == SQLITE_ROW) {
        reach(&a->usage, q);
    } else if (step != SQLITE_DONE) {
        return meta_db_error(a->db, "usage", err);
    }
    meta_db_done(a->db, STMT_USAGE_REACHED_GET);
    return limit_load(a, err);
}

/* Counts the next rows. It stops only between two keys. */
static int count_rows(struct step *s)
{
    struct apply_usage *u = &s->a->usage;
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_USAGE_ROWS);
    uint8_t after[META_KEY_MAX];
    uint64_t rows = 0;
    bool found;
    int rc;

    memcpy(after, u->reached_key, u->reached_len);
    bind_u64(q, 1, u->reached_bucket);
    bind_bytes(q, 2, after, u->reached_len);
    while ((rc = step_find(s, q, &found)) == 0 && found) {
        const struct command_bytes key = {sqlite3_column_blob(q, 1),
                                          (size_t)sqlite3_column_bytes(q, 1)};
        enum usage_row row = (enum usage_row)sqlite3_column_int(q, 2);
        if (rows >= s->c->number &&
            compare_to_reached(u, column_u64(q, 0), &key) > 0) {
            break;
        }
        reach(u, q);
        rows += row == USAGE_UPLOAD ? UPLOAD_WEIGHT : 1;
        rc = add_row(s, u->reached_bucket, row, 1, column_u64(q, 3));
        if (rc != 0) {
            break;
        }
    }
    meta_db_done(s->db, STMT_USAGE_ROWS);
    if (!found) {
        u->reached_bucket = META_ALL_COUNTED;
        u->reached_len = 0;
    }
    return rc;
}

int apply_usage_count(struct step *s)
{
    const struct apply_usage *u = &s->a->usage;
    sqlite3_stmt *q;
    int rc = 0;

    if (u->reached_bucket == 0) {
        /* An older program would change rows without counting them. */
        rc = meta_db_require_format(s->db, META_FORMAT_USAGE, s->err);
    }
    if (rc == 0) {
        rc = count_rows(s);
    }
    if (rc != 0) {
        return rc;
    }
    s->body = u->reached_bucket == META_ALL_COUNTED;
    q = meta_db_stmt(s->db, STMT_USAGE_REACHED_SET);
    bind_u64(q, 1, u->reached_bucket);
    bind_bytes(q, 2, u->reached_key, u->reached_len);
    return step_run(s, STMT_USAGE_REACHED_SET, q);
}
