/* The rows from which receipts are made: interim ones (command_erase.h), and
 * those that a restored catalogue gets back (command_ledger.h).
 *
 * An interim receipt is a finished row of the table erasure, so that its traces
 * are removed like any others. It has no bucket, and so selects nothing. Its
 * column version has the number of its request.
 */
#include "base/err.h"
#include "meta/tables/erasures/apply_ledger.h"

#define STATE_RESERVED 0 /* an interim receipt has only its number so far */

_Static_assert(META_ERASE_INTERIM == 7, "in the index erasure_interim");

/* ---- interim receipts ---- */

static int add_interim(struct step *s, uint64_t id, uint64_t request,
                       uint64_t time_ms)
{
    return step_run(
        s, SQL("INSERT OR IGNORE INTO erasure VALUES (?1, '', 7, x'', ?2, '',"
               " '', '', '', ?3, ?4, 0, 0, 0, 0, 0, 0, zeroblob(32), 0, 0)",
               U64(id), U64(request), U64(time_ms), U64(STATE_RESERVED)));
}

int apply_erase_reserve(struct step *s, const struct command_erase_reserve *c)
{
    int rc = step_number(s, &s->body, SQL("SELECT " SQL_NEXT_ERASURE));

    if (rc != 0) {
        return rc;
    }
    return add_interim(s, s->body, c->request, c->time_ms);
}

int apply_erase_interim(struct step *s, const struct command_erase_interim *c)
{
    bool filled = false;
    int rc = add_interim(s, c->id, c->request, c->time_ms);

    if (rc != 0) {
        return rc;
    }
    rc = step_has(
        s, &filled,
        SQL("UPDATE erasure SET state = ?3, done = ?4, entry = ?5,"
            " (versions, keys, bytes, held, retained, until, digest) ="
            " (SELECT versions, keys, bytes, held, retained, until, digest"
            " FROM erasure WHERE id = ?2) WHERE id = ?1 AND state = ?6"
            " AND EXISTS (SELECT 1 FROM erasure WHERE id = ?2) RETURNING 1",
            U64(c->id), U64(c->request), U64(META_ERASE_DONE), U64(c->time_ms),
            U64(step_entry(s)), U64(STATE_RESERVED)));
    if (rc != 0 || !filled) {
        return rc;
    }
    s->a->erased = step_entry(s);
    return step_run(
        s, SQL("INSERT OR REPLACE INTO erase_waiting SELECT ?1, key, seq,"
               " version, modified, size, until, how, held FROM erase_waiting"
               " WHERE request = ?2 ORDER BY key, seq LIMIT ?3",
               U64(c->id), U64(c->request), U64(META_ERASE_NAMED_MAX)));
}

/* ---- receipts from before a restore ---- */

int apply_receipt_erased(struct step *s, const struct command_receipt_erased *c)
{
    struct command_list rest = c->items;
    struct command_listed v;
    int rc = 0;

    while (rc == 0 && COMMAND_NEXT(&rest, &v)) {
        rc = step_run(s, SQL("INSERT OR REPLACE INTO erased"
                             " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
                             U64(c->request), U64(v.position), BLOB(v.key),
                             U64(v.version), U64(v.size_bytes), TEXT(v.etag),
                             U64(v.how)));
    }
    return rc;
}

int apply_receipt_waiting(struct step *s,
                          const struct command_receipt_waiting *c)
{
    struct command_list rest = c->items;
    struct command_waiting w;
    int rc = 0;

    while (rc == 0 && COMMAND_NEXT(&rest, &w)) {
        rc = erase_wait_for(s, c->request, &w);
    }
    return rc;
}

int apply_receipt_result(struct step *s, const struct command_receipt_result *c)
{
    bool waits = c->interim || c->state == META_ERASE_BLOCKED;
    int rc = 0;

    if (c->interim) {
        rc = add_interim(s, c->request, c->version, c->created_ms);
    }
    if (rc != 0) {
        return rc;
    }
    s->a->erased = step_entry(s);
    rc = step_run_all(
        s,
        SQL("UPDATE erasure SET versions = ?2, keys = ?3, bytes = ?4,"
            " digest = ?5, entry = ?6 WHERE id = ?1",
            U64(c->request), U64(c->versions), U64(c->keys), U64(c->bytes),
            BLOB_OF(c->digest, META_ERASE_DIGEST), U64(step_entry(s))),
        SQL("DELETE FROM erased WHERE request = ?1 AND n >= ?2",
            U64(c->request), U64(c->versions)));
    if (rc != 0 || c->state == META_ERASE_RUNNING) {
        return rc;
    }
    return step_run_all(
        s,
        SQL("UPDATE erasure SET state = ?2, version = ?3, done = ?4, held = ?5,"
            " retained = ?6, until = ?7 WHERE id = ?1",
            U64(c->request), U64(c->state), U64(c->version), U64(c->done_ms),
            U64(c->held), U64(c->retained), U64(c->until_ms)),
        SQL("DELETE FROM erase_waiting WHERE request = ?1 AND NOT ?2",
            U64(c->request), U64(waits)));
}
