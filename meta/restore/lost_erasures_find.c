/* Reads what a surviving database knows of erasures (lost_erasures.h). */
#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "meta/apply/apply_step.h"
#include "meta/db/query.h"
#include "meta/restore/lost_erasures.h"
#include "meta/restore/survivor.h"
#include "meta/tables/objects/version_order.h"

struct finding {
    struct lost_catalogue *lost;
    unsigned partition;
    struct meta_db *survivor, *replacement;
    struct err *err;
};

/* Calls @take for the rows of @select for which @lacks finds a row in the
 * replacement, or for all if there is none. */
static int take_lacking(struct finding *f, const char *select,
                        const char *lacks,
                        bool (*take)(void *finding, sqlite3_stmt *row))
{
    if (f->replacement == NULL) {
        return survivor_join(f->survivor, select, f->survivor, "SELECT 1", take,
                             f, f->err);
    }
    return survivor_join(f->survivor, select, f->replacement, lacks, take, f,
                         f->err);
}

/* ---- facts and requests ---- */

static bool take_fact(void *finding, sqlite3_stmt *row)
{
    const struct finding *f = finding;
    struct lost_fact *fact = lost_add_fact(f->lost);

    READ_ROW(row, TO(fact->request), TO(fact->id.bytes), TO(fact->reveals));
    fact->partition = (uint16_t)f->partition;
    return true;
}

static int find_facts(struct finding *f)
{
    return take_lacking(
        f, "SELECT request, id, reveals FROM ledger",
        "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM ledger WHERE id = ?1)",
        take_fact);
}

static bool take_request(void *finding, sqlite3_stmt *row)
{
    const struct finding *f = finding;
    struct meta_erase *r = &lost_add_request(f->lost)->request;

    READ_ROW(row, TO(r->selector), TO(r->id), TO(r->created_ms), TO(r->state),
             TO(r->entry), TO(r->version), TO(r->bucket), TO(r->key),
             TO(r->field), TO(r->value), TO(r->reason), TO(r->by));
    return true;
}

_Static_assert(META_ERASE_DONE == 3 && META_ERASE_CANCELLED == 4,
               "the query below takes them for the ends");

static int find_requests(struct finding *f)
{
    return take_lacking(
        f,
        "SELECT selector, id, created, state, entry, version, bucket, key,"
        " field, value, reason, who FROM erasure WHERE state > 0 ORDER BY id",
        "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM erasure WHERE id = ?1"
        " AND created = ?2 AND (state >= 3 OR (state = ?3 AND entry = ?4)))",
        take_request);
}

/* ---- one request's receipt ---- */

/* Takes @command. */
static void add_command(const struct finding *f, struct buf *command,
                        struct buf *out)
{
    put_u16(out, (uint16_t)f->partition);
    put_blob(out, command->data, command->len);
    buf_free(command);
}

static size_t batch_of(size_t left)
{
    return left < META_DELETE_MAX ? left : META_DELETE_MAX;
}

static void encode_erased(const struct finding *f, const struct lost_erasure *e,
                          size_t first, struct buf *out)
{
    size_t count = e->erased_count - first;
    struct command_listed *items = mem_calloc(count + 1, sizeof *items);

    for (size_t i = 0; i < count; i++) {
        const struct meta_erased *v = &e->erased[first + i];
        items[i] = (struct command_listed){
            bytes_of(v->key), bytes_of(v->etag), i,
            v->version,       v->size_bytes,     v->how};
    }
    for (size_t i = 0; i < count; i += META_DELETE_MAX) {
        struct buf command = {0};
        COMMAND(&command, RECEIPT_ERASED, .request = e->request.id,
                .items = COMMAND_LIST(items + i, batch_of(count - i)));
        add_command(f, &command, out);
    }
    free(items);
}

static int find_erased(const struct finding *f, struct lost_erasure *e,
                       struct buf *out)
{
    size_t first = e->erased_count;
    struct query q =
        sql_open(f->survivor, f->err,
                 SQL("SELECT key, version, size, etag, how FROM erased"
                     " WHERE request = ?1 ORDER BY n",
                     U64(e->request.id)));

    while (query_next(&q)) {
        struct meta_erased *v = lost_add_erased(e);
        READ_ROW(q.row, TO(v->key), TO(v->version), TO(v->size_bytes),
                 TO(v->etag), TO(v->how));
    }
    encode_erased(f, e, first, out);
    return query_close(&q);
}

static int find_waiting(const struct finding *f, const struct lost_erasure *e,
                        struct buf *out)
{
    struct meta_waiting all;
    int rc = meta_waiting_read(f->survivor, e->request.id, &all, f->err);

    for (size_t i = 0; i < all.count; i += META_DELETE_MAX) {
        struct buf command = {0};
        COMMAND(&command, RECEIPT_WAITING, .request = e->request.id,
                .items = COMMAND_LIST(all.items + i, batch_of(all.count - i)));
        add_command(f, &command, out);
    }
    meta_waiting_free(&all);
    return rc;
}

static int find_result(const struct finding *f, struct lost_erasure *e,
                       struct buf *out)
{
    uint8_t digest[META_ERASE_DIGEST] = {0};
    struct command_receipt_result r = {
        .request = e->request.id,
        .interim = e->request.selector == META_ERASE_INTERIM,
        .state = e->request.state,
        .created_ms = e->request.created_ms,
        .digest = digest};
    struct buf command = {0};
    struct query q =
        sql_open(f->survivor, f->err,
                 SQL("SELECT version, done, versions, keys, bytes, held,"
                     " retained, until, digest FROM erasure WHERE id = ?1",
                     U64(r.request)));
    int rc = QUERY_ROW(q, NULL, TO(r.version), TO(r.done_ms), TO(r.versions),
                       TO(r.keys), TO(r.bytes), TO(r.held), TO(r.retained),
                       TO(r.until_ms), TO(digest));

    e->request.versions += r.versions;
    command_encode(&command, COMMAND_RECEIPT_RESULT, &r);
    add_command(f, &command, out);
    return rc;
}

/* The first partition's commands come last, because they end the request. The
 * list of a running request is not whole, so it has to be made again. */
static int find_receipt(const struct finding *f, struct lost_erasure *e)
{
    struct buf commands = {0};
    int rc = find_erased(f, e, &commands);

    if (rc == 0 && e->request.state != META_ERASE_RUNNING) {
        rc = find_waiting(f, e, &commands);
    }
    if (rc == 0) {
        rc = find_result(f, e, &commands);
    }
    buf_append(&commands, e->receipt.data, e->receipt.len);
    buf_free(&e->receipt);
    e->receipt = commands;
    return rc;
}

/* ---- what the requests have left ---- */

/* Takes @q, a query of SQL_IDENTITIES. */
static int keep_all(const struct finding *f, struct query q)
{
    while (query_next(&q)) {
        const struct meta_identity v = meta_identity_of(q.row);
        *lost_add_kept(f->lost) = meta_identity_id(&v);
    }
    return query_close(&q);
}

#define HAS_NEW_BODY " WHERE v.flags & ?1 OR body IN (SELECT body FROM twin)"

/* The erasure of a copy may have put their earlier bodies into the ledger. */
static int find_rewritten(const struct finding *f)
{
    return keep_all(
        f, sql_open(f->survivor, f->err,
                    SQL(SQL_IDENTITIES("version") HAS_NEW_BODY
                        " UNION ALL " SQL_IDENTITIES("history") HAS_NEW_BODY,
                        U64(VERSION_IS_RESEALED))));
}

#define MAY_BE_SELECTED                             \
    " WHERE b.name = ?1 AND key >= ?2 AND key < ?3" \
    " AND (length(?4) = 0 OR instr(attrs, ?4))"

/* It finds the versions with any value of the field, which does no harm. So one
 * scan serves all the subjects of a bucket. */
static int find_kept(const struct finding *f, const struct meta_erase *r)
{
    char *head = key_scope_head(meta_erase_scope(r));
    char *end = mem_printf("%s%s", head,
                           r->selector == META_ERASE_KEY ? "\x01" : "\xff");
    struct query q =
        sql_open(f->survivor, f->err,
                 SQL(SQL_IDENTITIES("version") MAY_BE_SELECTED
                     " UNION ALL " SQL_IDENTITIES("history") MAY_BE_SELECTED,
                     STRING(r->bucket), STRING_BLOB(head), STRING_BLOB(end),
                     STRING_BLOB(r->field)));
    int rc = keep_all(f, q);

    free(end);
    free(head);
    return rc;
}

static bool is_scanned(const struct lost_catalogue *c, size_t request)
{
    const struct meta_erase *r = &c->requests[request].request;

    for (size_t i = 0; i < request && r->key[0] == '\0'; i++) {
        const struct meta_erase *earlier = &c->requests[i].request;
        if (lost_erasure_selects(&c->requests[i]) && earlier->key[0] == '\0' &&
            strcmp(earlier->bucket, r->bucket) == 0 &&
            strcmp(earlier->field, r->field) == 0) {
            return true;
        }
    }
    return false;
}

/* Metadata is corrected by copying an object onto itself. */
static int find_corrected(const struct finding *f)
{
    struct query q = sql_open(
        f->survivor, f->err,
        SQL(SQL_IDENTITIES("version") " UNION ALL " SQL_IDENTITIES("history")));

    while (query_next(&q)) {
        const struct meta_identity v = meta_identity_of(q.row);
        if (version_may_be_copy(v.number, v.body)) {
            *lost_add_kept(f->lost) =
                ledger_id_of_body(bytes_of(v.key), v.body);
        }
    }
    return query_close(&q);
}

int lost_erasures_find(struct lost_catalogue *c, unsigned partition,
                       struct meta_db *survivor, struct meta_db *replacement,
                       struct err *err)
{
    struct finding f = {c, partition, survivor, replacement, err};
    bool by_subject = false;
    /* Whichever part a damaged database yields is worth having. */
    int of_facts = find_facts(&f), rc = 0;

    CHECK(partition > 0 || c->request_count == 0);
    if (partition == 0) {
        rc = find_requests(&f);
    }
    for (size_t i = 0; i < c->request_count && rc == 0; i++) {
        rc = find_receipt(&f, &c->requests[i]);
    }
    for (size_t i = 0; i < c->request_count && rc == 0; i++) {
        const struct lost_erasure *e = &c->requests[i];
        if (lost_erasure_selects(e) && !is_scanned(c, i)) {
            by_subject |= e->request.selector == META_ERASE_SUBJECT;
            rc = find_kept(&f, &e->request);
        }
    }
    if (rc == 0 && c->request_count > 0) {
        rc = find_rewritten(&f);
    }
    if (rc == 0 && by_subject) {
        rc = find_corrected(&f);
    }
    return rc != 0 ? rc : of_facts;
}
