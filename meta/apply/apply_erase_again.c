/* Erasure requests from before a restore (meta/command/command_erase_again.h).
 */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_erase_again.h"
#include "meta/command/values.h"
#include "meta/db/query.h"

/* Gets the version number below which the request applies, or 0 if it must go
 * by the time. */
static int find_place(struct step *s, uint64_t *place)
{
    struct query q = query_open(s->db, s->err,
                                "SELECT place FROM restored WHERE as_of < ?1");

    bind_u64(q.row, 1, s->c->time_ms);
    *place = query_next(&q) ? column_u64(q.row, 0) : 0;
    return query_close(&q);
}

static int add_share(struct step *s, uint64_t place)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_ERASURE_SHARE);

    bind_u64(q, 1, s->c->request);
    bind_text(q, 2, s->c->bucket.p, s->c->bucket.len);
    bind_u64(q, 3, place);
    return step_run(s, STMT_ERASURE_SHARE, q);
}

static int add_request(struct step *s, uint64_t place)
{
    const struct command *c = s->c;
    struct query q = query_open(
        s->db, s->err,
        "INSERT OR IGNORE INTO erasure (id, bucket, selector, key, version,"
        " field, value, reason, who, created, state, until, versions, keys,"
        " bytes, held, retained, digest, done, entry) VALUES (?1, ?2, ?3, ?4,"
        " ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, 0, 0, 0, 0, 0, zeroblob(32), 0, "
        "0)");
    int rc;

    bind_u64(q.row, 1, c->request);
    bind_text(q.row, 2, c->bucket.p, c->bucket.len);
    bind_u64(q.row, 3, c->state);
    bind_bytes(q.row, 4, c->key.p, c->key.len);
    bind_u64(q.row, 5, c->state == META_ERASE_VERSION ? c->version : place);
    bind_text(q.row, 6, c->field.p, c->field.len);
    bind_text(q.row, 7, c->value.p, c->value.len);
    bind_text(q.row, 8, c->reason.p, c->reason.len);
    bind_text(q.row, 9, c->by.p, c->by.len);
    bind_u64(q.row, 10, c->time_ms);
    bind_u64(
        q.row, 11,
        c->flags == ERASE_AGAIN_RUN ? META_ERASE_RUNNING : META_ERASE_BLOCKED);
    /* A blocked request is tried again once this time has passed. */
    bind_u64(q.row, 12, c->flags == ERASE_AGAIN_BLOCKED ? 1 : 0);
    rc = query_run(&q);
    if (rc == 0 && sqlite3_changes(s->db->sqlite) == 0) {
        s->status = ERR_EXISTS;
    }
    return rc;
}

int apply_erase_again(struct step *s)
{
    uint64_t place;
    int rc = find_place(s, &place);

    if (rc != 0) {
        return rc;
    }
    return s->a->partition == 0 ? add_request(s, place) : add_share(s, place);
}
