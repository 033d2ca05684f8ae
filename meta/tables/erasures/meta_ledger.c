#include "meta/tables/erasures/meta_ledger.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/erasures/apply_ledger.h"
#include "meta/tables/erasures/meta_erase.h"

/* ---- facts ---- */

struct ledger_id meta_identity_id(const struct meta_identity *v)
{
    return ledger_id_of_version(bytes_of(v->bucket), bytes_of(v->key),
                                v->version, v->modified_ms);
}

/* Finds the fact @id, which is about @v. */
static int find_fact(struct meta *m, const struct meta_identity *v,
                     struct ledger_id id, uint64_t *request, struct err *err)
{
    struct query q =
        meta_query_as(meta_at_key(m, v->bucket, v->key), READ_LOCAL, err,
                      SQL("SELECT request FROM ledger WHERE id = ?1",
                          BLOB_OF(id.bytes, sizeof id.bytes)));
    bool found;
    int rc = QUERY_ROW(q, &found, TO(*request));

    return rc != 0 || found ? rc : ERR_NOT_FOUND;
}

int meta_ledger_find(struct meta *m, const struct meta_identity *v,
                     uint64_t *request, struct err *err)
{
    return find_fact(m, v, meta_identity_id(v), request, err);
}

int meta_ledger_date(struct meta *m, const struct meta_identity *v,
                     struct meta_erase_date *out, struct err *err)
{
    uint64_t request;
    int rc = meta_ledger_find(m, v, &request, err);

    return rc != 0 ? rc : meta_erase_date(m, request, v->modified_ms, out, err);
}

int meta_ledger_readmit(struct meta *m, const char *bucket, const char *key,
                        struct command_more *more, struct err *err)
{
    constexpr uint32_t FORMAT_READMITS = 15;
    const struct meta_identity v = {.bucket = bucket,
                                    .key = key,
                                    .version = more->replica.name,
                                    .modified_ms = more->replica.modified_ms};
    struct meta_erase_date date = {};
    int rc = meta_ledger_date(m, &v, &date, err);

    more->readmitted =
        rc == 0 && date.is_former && meta_format(m) >= FORMAT_READMITS;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int meta_ledger_find_returned(struct meta *m, const struct meta_identity *v,
                              uint64_t *request, struct err *err)
{
    return find_fact(m, v, ledger_id_of_returned(meta_identity_id(v)), request,
                     err);
}

int meta_ledger_erase(struct meta *m, const struct meta_identity *v,
                      uint64_t request, bool reveals, struct err *err)
{
    const struct command_doomed item = {.key = bytes_of(v->key),
                                        .version = v->version,
                                        .modified_ms = v->modified_ms,
                                        .request = request,
                                        .reveals = reveals};

    return PROPOSE(m, err, LEDGER_ERASE, .bucket = bytes_of(v->bucket),
                   .time_ms = clock_real_ms(), .items = COMMAND_LIST(&item, 1));
}

int meta_ledger_note_returned(struct meta *m, const struct meta_identity *v,
                              uint64_t request, bool is_final, struct err *err)
{
    const struct ledger_id returned =
        ledger_id_of_returned(meta_identity_id(v));
    const struct ledger_id id =
        is_final ? returned : ledger_id_unless_cancelled(returned, request);
    const struct command_fact fact = {id.bytes, request, false};

    return PROPOSE(meta_at_key(m, v->bucket, v->key), err, LEDGER_ADD,
                   .items = COMMAND_LIST(&fact, 1));
}

int meta_ledger_erase_unseen(struct meta *m, const struct meta_identity *v,
                             uint64_t request, struct err *err)
{
    const struct ledger_id id = ledger_id_of_unseen(meta_identity_id(v));
    const struct command_fact fact = {id.bytes, request, false};
    int rc = PROPOSE(meta_at_key(m, v->bucket, v->key), err, LEDGER_ADD,
                     .items = COMMAND_LIST(&fact, 1));

    return rc != 0 ? rc : meta_ledger_erase(m, v, request, false, err);
}

/* No version has an empty key. */
static struct meta_identity unlinked_fact(const struct meta_erase *e)
{
    return (struct meta_identity){.bucket = e->bucket,
                                  .key = "",
                                  .version = META_VERSION_NULL,
                                  .modified_ms = e->created_ms};
}

int meta_ledger_note_unlinked(struct meta *m, const struct meta_erase *e,
                              struct err *err)
{
    const struct meta_identity v = unlinked_fact(e);
    const struct ledger_id id = meta_identity_id(&v);
    const struct command_fact fact = {id.bytes, e->id, false};
    struct query q = meta_query(
        meta_first(m), err,
        SQL("SELECT 1 FROM bucket b WHERE name = ?1 AND created <= ?2"
            " AND NOT EXISTS (SELECT 1 FROM link WHERE bucket = b.id)"
            " AND NOT EXISTS (SELECT 1 FROM bucket_config"
            " WHERE bucket = b.id AND kind IN (?3, ?4))",
            STRING(e->bucket), U64(e->created_ms), U64(META_CONFIG_REPLICATION),
            U64(META_RECORD_DESTINATIONS)));
    bool is_unlinked = query_next(&q);
    int rc = query_close(&q);

    CHECK(e->state == META_ERASE_DONE);
    if (rc != 0 || !is_unlinked) {
        return rc;
    }
    return PROPOSE(meta_at_key(m, v.bucket, v.key), err, LEDGER_ADD,
                   .items = COMMAND_LIST(&fact, 1));
}

bool meta_ledger_is_unlinked(struct meta *m, const struct meta_erase *e)
{
    const struct meta_identity v = unlinked_fact(e);
    uint64_t request = 0;

    return meta_ledger_find(m, &v, &request, NULL) == 0;
}

int meta_body_refs(struct meta *m, uint64_t body, uint64_t *out,
                   struct err *err)
{
    struct query q =
        meta_query(meta_at_id(m, body), err,
                   SQL("SELECT refs FROM body WHERE id = ?1", U64(body)));

    *out = 0;
    return QUERY_ROW(q, NULL, TO(*out));
}

/* A backup that has a fact is taken to obey it, so the fact belongs to the
 * partition of its body. */
int meta_ledger_add_bodies(struct meta *m, const uint64_t *bodies, size_t count,
                           uint64_t request, struct err *err)
{
    struct command_fact facts[META_DELETE_MAX];
    struct ledger_id ids[META_DELETE_MAX];
    int rc = 0;

    for (unsigned p = 0; p < meta_partitions(m); p++) {
        struct meta *one = meta_partition(m, p);
        size_t n = 0;
        for (size_t i = 0; i < count && rc == 0; i++) {
            if (meta_at_id(m, bodies[i]) == one) {
                ids[n] = ledger_id_of_body(bytes_of(""), bodies[i]);
                facts[n] = (struct command_fact){ids[n].bytes, request, false};
                n++;
            }
            if (n == META_DELETE_MAX || (n > 0 && i + 1 == count)) {
                rc = PROPOSE(one, err, LEDGER_ADD,
                             .items = COMMAND_LIST(facts, n));
                n = 0;
            }
        }
    }
    return rc;
}

struct meta_identity meta_identity_of(sqlite3_stmt *row)
{
    enum { BUCKET, KEY, FLAGS, NUMBER, NAME, MODIFIED, BODY };

    return (struct meta_identity){
        .bucket = (const char *)sqlite3_column_text(row, BUCKET),
        .key = (const char *)sqlite3_column_text(row, KEY),
        .version =
            version_name_in_row(column_u64(row, FLAGS), column_u64(row, NUMBER),
                                column_u64(row, NAME)),
        .modified_ms = column_u64(row, MODIFIED),
        .number = column_u64(row, NUMBER),
        .body = column_u64(row, BODY)};
}

int meta_identities_each(struct meta *m,
                         void (*fn)(void *arg, const struct meta_identity *v),
                         void *arg, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct query q =
            meta_query(meta_partition(m, i), err,
                       SQL(SQL_IDENTITIES(
                           "version") " UNION ALL " SQL_IDENTITIES("history")));
        while (query_next(&q)) {
            const struct meta_identity v = meta_identity_of(q.row);
            fn(arg, &v);
        }
        rc = query_close(&q);
    }
    return rc;
}

/* ---- what a request waits for ---- */

#define SQL_WAITING                                              \
    "SELECT key, seq, version, modified, size, until, how, held" \
    " FROM erase_waiting WHERE request = ?1"

static void waiting_row(sqlite3_stmt *row, void *waiting)
{
    struct command_waiting *w = waiting;
    char *key = NULL;

    READ_ROW(row, TO(key), TO(w->number), TO(w->version), TO(w->modified_ms),
             TO(w->size_bytes), TO(w->until_ms), TO(w->how), TO(w->held));
    w->key = bytes_of(key);
}

static void drop_waiting(void *waiting)
{
    free((void *)((struct command_waiting *)waiting)->key.p);
}

void meta_waiting_free(struct meta_waiting *w)
{
    ROWS_FREE(w->items, w->count, drop_waiting);
    *w = (struct meta_waiting){.items = NULL};
}

int meta_waiting_read(struct meta_db *db, uint64_t id, struct meta_waiting *out,
                      struct err *err)
{
    struct query q = sql_open(db, err, SQL(SQL_WAITING, U64(id)));

    return QUERY_ROWS(q, waiting_row, drop_waiting, &out->items, &out->count);
}

int meta_waiting_list(struct meta *m, uint64_t id, struct meta_waiting *out,
                      struct err *err)
{
    int rc = 0;

    *out = (struct meta_waiting){.items = NULL};
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct query q =
            meta_query(meta_partition(m, i), err,
                       SQL(SQL_WAITING " ORDER BY key, seq LIMIT ?2", U64(id),
                           U64(META_ERASE_NAMED_MAX - out->count)));
        rc = QUERY_MORE_ROWS(q, waiting_row, drop_waiting, &out->items,
                             &out->count);
    }
    return rc;
}

static int has_changed(struct step *s, uint64_t bucket,
                       const struct command_waiting *w, bool *changed)
{
    const struct command_erased item = command_erased_of(w);
    enum version_kept kept;
    struct version_row v;
    uint64_t until_ms;
    int rc = erase_find(s, bucket, &item, &v);

    if (rc != 0 || !v.there) {
        return rc;
    }
    kept = version_kept(s, &v, false, &until_ms);
    *changed = kept == VERSION_FREE || (kept == VERSION_ON_HOLD) != w->held ||
               until_ms != w->until_ms;
    return 0;
}

/* The rules that will apply the command judge here too, and write nothing. */
static int find_changes(struct meta_db *db, const char *name,
                        const struct meta_waiting *page, bool *changed,
                        struct err *err)
{
    const struct command c = {.bucket = bytes_of(name)};
    struct meta_apply apply = {.db = db};
    struct step s = {.a = &apply, .db = db, .c = &c, .err = err};
    uint64_t bucket = 0;
    int rc = meta_state_get(db, &apply.state, err);

    CHECK(page->count <= META_DELETE_MAX);
    if (rc == 0) {
        rc = step_bucket(&s, &c.bucket, &bucket);
    }
    for (size_t i = 0; i < page->count && rc == 0; i++) {
        changed[i] = true;
        if (s.status != ERR_NO_BUCKET) {
            rc = has_changed(&s, bucket, &page->items[i], &changed[i]);
        }
    }
    return rc;
}

int meta_waiting_next(struct meta *one, uint64_t id, const char *bucket,
                      struct meta_waiting *page, bool changed[META_DELETE_MAX],
                      struct err *err)
{
    struct command_waiting last = {.key = bytes_of("")};
    struct meta_waiting next;
    struct meta_db *db;
    struct query q;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    if (page->count > 0) {
        last = page->items[page->count - 1];
    }
    q = sql_open(
        db, err,
        SQL(SQL_WAITING " AND (key, seq) > (?2, ?3) ORDER BY key, seq LIMIT ?4",
            U64(id), BLOB(last.key), U64(last.number), U64(META_DELETE_MAX)));
    rc = QUERY_ROWS(q, waiting_row, drop_waiting, &next.items, &next.count);
    meta_waiting_free(page);
    *page = next;
    if (rc == 0 && page->count > 0) {
        rc = find_changes(db, bucket, page, changed, err);
    }
    meta_read_end(one, db);
    return rc;
}

int meta_waiting_any(struct meta *m, uint64_t id, bool *any, struct err *err)
{
    uint64_t partitions = 0;
    int rc = meta_sum(m, false, err, &partitions,
                      SQL("SELECT EXISTS (" SQL_WAITING ")", U64(id)));

    *any = partitions > 0;
    return rc;
}
