#include "meta/tables/audit/meta_audit.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/audit/command_audit.h"

#define CHECKPOINTS \
    "SELECT number, clock, server, hash, key, signature FROM audit_checkpoint"

static void point_row(sqlite3_stmt *s, void *row)
{
    struct audit_checkpoint *c = row;

    READ_ROW(s, TO(c->number), TO(c->clock_ms), TO(c->server), TO(c->hash),
             TO(c->key), TO(c->signature));
}

static int read_state(struct meta_db *db, struct meta_audit_state *out,
                      struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT number, hash, base, level, hash_keys, keep"
                     " FROM audit_state"));
    int rc;

    *out = (struct meta_audit_state){0};
    rc = QUERY_ROW(q, NULL, TO(out->number), TO(out->hash), TO(out->base),
                   TO(out->set.level), TO(out->set.hash_keys),
                   TO(out->set.keep_ms));
    if (rc != 0) {
        return rc;
    }
    q = sql_open(db, err,
                 SQL(CHECKPOINTS " WHERE number > ?1 ORDER BY number LIMIT 1",
                     U64(out->base)));
    if (query_next(&q)) {
        point_row(q.row, &out->oldest);
    }
    if (query_close(&q) != 0) {
        return q.status;
    }
    q = sql_open(db, err, SQL(CHECKPOINTS " ORDER BY number DESC LIMIT 1"));
    return QUERY_ROW(q, NULL, TO(out->checkpoint), TO(out->checkpoint_ms));
}

static int get_state(struct meta *m, bool local, struct meta_audit_state *out,
                     struct err *err)
{
    struct meta_db *db;
    int rc = meta_read_begin_as(m, local, &db, err);

    if (rc == 0) {
        rc = read_state(db, out, err);
        meta_read_end(m, db);
    }
    return rc;
}

int meta_audit_state(struct meta *m, struct meta_audit_state *out,
                     struct err *err)
{
    return get_state(m, !READ_LOCAL, out, err);
}

int meta_audit_state_local(struct meta *m, struct meta_audit_state *out,
                           struct err *err)
{
    return get_state(m, READ_LOCAL, out, err);
}

#define ENTRIES(after, max)                                 \
    SQL("SELECT hash, content FROM audit WHERE number > ?1" \
        " ORDER BY number LIMIT ?2",                        \
        U64(after), U64(max))

static void audit_row(sqlite3_stmt *s, void *row)
{
    struct meta_audit_row *r = row;

    READ_ROW(s, TO(r->hash), TO_SIZED(r->content, r->len));
}

static void audit_drop(void *row)
{
    free(((struct meta_audit_row *)row)->content);
}

int meta_audit_list(struct meta *m, uint64_t after, size_t max,
                    struct meta_audit_row **out, size_t *count, struct err *err)
{
    return QUERY_ROWS(meta_query(m, err, ENTRIES(after, max)), audit_row,
                      audit_drop, out, count);
}

int meta_audit_checkpoints(struct meta *m, uint64_t from, size_t max,
                           struct audit_checkpoint **out, size_t *count,
                           struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL(CHECKPOINTS " WHERE number >= ?1 ORDER BY number LIMIT ?2",
            U64(from), U64(max)));

    return QUERY_ROWS(q, point_row, NULL, out, count);
}

/* Entries are only roughly in the order of their times, because servers and
 * partitions hand them in by batches. So many older ones in a row end a search
 * for newer ones. */
#define OLDER_IN_A_ROW_MAX (4 * META_AUDIT_BATCH_MAX)

/* Lowers *@last until no entry up to it has a time of @since_ms or later. */
static int pass_newer(struct meta *m, uint64_t since_ms, uint64_t *last,
                      struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT content FROM audit WHERE number <= ?1 ORDER BY number DESC",
            U64(*last)));

    for (int older = 0; older < OLDER_IN_A_ROW_MAX && query_next(&q); older++) {
        struct command_bytes entry = column_bytes(q.row, 0);
        struct audit_entry e;

        if (audit_entry_read(entry.p, entry.len, &e, NULL) == 0 &&
            e.time_ms >= since_ms) {
            *last = e.number - 1;
            older = 0;
        }
    }
    return query_close(&q);
}

/* A checkpoint has the cluster's time, which moves in steps. So it can look
 * older than the entries that it covers, and serves only as a first guess. */
int meta_audit_before(struct meta *m, uint64_t since_ms, uint64_t *number,
                      struct err *err)
{
    uint64_t last = 0;
    int rc = query_number(
        meta_query(m, err,
                   SQL("SELECT number FROM audit_checkpoint WHERE clock < ?1"
                       " ORDER BY number DESC LIMIT 1",
                       U64(since_ms))),
        &last);

    if (rc != 0) {
        return rc;
    }
    rc = pass_newer(m, since_ms, &last, err);
    if (rc != 0) {
        return rc;
    }
    return query_number(
        meta_query(m, err,
                   SQL("SELECT number FROM audit_checkpoint WHERE number <= ?1"
                       " ORDER BY number DESC LIMIT 1",
                       U64(last))),
        number);
}

/* ---- is it whole ---- */

/* The hash and number that the first entry that is there is chained to. */
static int find_base(struct meta_db *db, uint64_t base,
                     uint8_t hash[AUDIT_HASH], struct err *err)
{
    struct query q;

    memset(hash, 0, AUDIT_HASH);
    if (base == 0) {
        return 0;
    }
    q = sql_open(
        db, err,
        SQL("SELECT hash FROM audit_checkpoint WHERE number = ?1", U64(base)));
    if (query_expect(&q, ERR_CORRUPT,
                     "audit log: no checkpoint precedes its first entry")) {
        column_fixed(q.row, 0, hash, AUDIT_HASH);
    }
    return query_close(&q);
}

/* @number and @hash go along the rows. */
static int follow(struct meta_db *db, uint64_t *number,
                  uint8_t hash[AUDIT_HASH], struct err *err)
{
    const struct command_bytes chained = {hash, AUDIT_HASH};
    struct query q = sql_open(db, err, ENTRIES(*number, INT64_MAX));
    struct audit_entry e;

    while (query_next(&q)) {
        struct command_bytes entry = column_bytes(q.row, 1);
        q.status = audit_entry_read(entry.p, entry.len, &e, err);
        if (q.status != 0) {
            break;
        }
        audit_chain(hash, entry.p, entry.len);
        if (!audit_entry_follows(&e, *number) ||
            !column_is(q.row, 0, &chained)) {
            q.status =
                err_set(err, ERR_CORRUPT,
                        "audit log: entry %llu does not match the hash chain",
                        (unsigned long long)*number + 1);
            break;
        }
        *number = e.number;
    }
    return query_close(&q);
}

int meta_audit_check_on(struct meta_db *db, struct err *err)
{
    struct meta_audit_state state = {0};
    uint8_t hash[AUDIT_HASH] = {0};
    uint64_t number;
    int rc = read_state(db, &state, err);

    if (rc == 0) {
        rc = find_base(db, state.base, hash, err);
    }
    number = state.base;
    if (rc == 0) {
        rc = follow(db, &number, hash, err);
    }
    if (rc == 0 &&
        (number != state.number || memcmp(hash, state.hash, AUDIT_HASH) != 0)) {
        rc = err_set(err, ERR_CORRUPT,
                     "audit log: its last entry (%llu) does not match the "
                     "recorded end of the log (entry %llu)",
                     (unsigned long long)number,
                     (unsigned long long)state.number);
    }
    return rc;
}
