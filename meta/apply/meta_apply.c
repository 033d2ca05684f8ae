#include "meta/apply/meta_apply.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "meta/command/command.h"
#include "meta/command/partition.h"
#include "meta/tables/history/apply_backup.h"

/* ---- the rest ---- */

static int garbage_remove(struct step *s, uint64_t id)
{
    struct query q = step_query(
        s, SQL("SELECT manifest FROM garbage WHERE id = ?1", U64(id)));
    struct command_bytes manifest;

    if (!query_next(&q)) {
        return query_close(&q); /* done before: the janitor may ask twice */
    }
    manifest = column_bytes(q.row, 0);
    q.status = manifest.len < COMMAND_RUN_SIZE
                   ? err_set(s->err, ERR_CORRUPT,
                             "garbage entry %llu: has no manifest",
                             (unsigned long long)id)
                   : bundle_forget(s, manifest.p, manifest.len);
    if (q.status == 0) {
        q.status = apply_run_forget(s, manifest.p);
    }
    if (query_close(&q) != 0) {
        return q.status;
    }
    s->a->state.garbage--;
    return step_run(s, SQL("DELETE FROM garbage WHERE id = ?1", U64(id)));
}

int apply_garbage_done(struct step *s, const struct command_garbage_done *c)
{
    struct command_list rest = c->ids;
    struct command_garbage item;
    int rc = 0;

    while (rc == 0 && COMMAND_NEXT(&rest, &item)) {
        rc = garbage_remove(s, partition_unmark(item.id));
    }
    return rc;
}

int apply_layout_epoch(struct step *s, uint64_t *epoch)
{
    return step_number(s, epoch, SQL("SELECT max(epoch) FROM layout"));
}

int apply_layout_set(struct step *s, const struct command_layout_set *c)
{
    uint64_t epoch;
    int rc = apply_layout_epoch(s, &epoch);

    if (rc != 0) {
        return rc;
    }
    if (c->epoch != epoch + 1) {
        return step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_LAYOUT_CHANGED);
    }
    s->a->layouts++;
    rc = step_run(s, SQL("DELETE FROM layout"));
    rc = rc == 0 ? backup_spoil(s, META_SPOILED_LAYOUT) : rc;
    if (rc != 0) {
        return rc;
    }
    return step_run(s, SQL("INSERT INTO layout VALUES (?1, ?2)", U64(c->epoch),
                           BLOB(c->layout)));
}

static int apply_command(struct step *s)
{
    switch (s->c->type) {
#define X(name, number, format, fields, apply, ...) \
    case COMMAND_##name:                            \
        return apply_##apply(s, &s->c->as_##name);
        COMMAND_TABLE(X)
#undef X
    }
    CHECK(false); /* a decoded command has a known type */
    return 0;
}

/* A command of a device is applied once, however often it comes. */
static int apply_delivery(struct step *s)
{
    int rc;

    if (s->c->more.sequence == 0) {
        return apply_command(s);
    }
    rc = device_judge(s);
    if (rc == 0 && s->status == 0) {
        rc = apply_command(s);
    }
    if (rc == 0 && s->status == 0) {
        rc = device_delivered(s);
    }
    return rc;
}

/* ---- entries and transactions ---- */

static int load(struct meta_apply *a, struct err *err)
{
    int rc = meta_state_get(a->db, &a->state, err);

    return rc == 0 ? usage_load(a, err) : rc;
}

int meta_apply_init(struct meta_apply *a, struct meta_db *db, struct err *err)
{
    *a = (struct meta_apply){.db = db};
    return load(a, err);
}

int meta_apply_begin(struct meta_apply *a, struct err *err)
{
    a->bucket.len = 0;
    return sql_run(a->db, err, SQL("BEGIN IMMEDIATE"));
}

int meta_apply_write_state(struct meta_apply *a, struct err *err)
{
    const struct meta_state *n = &a->state;
    int rc = sql_run(
        a->db, err,
        SQL("UPDATE state SET applied = ?1, buckets = ?2, objects = ?3,"
            " uploads = ?4, garbage = ?5, timeline = ?6, changed = ?7",
            U64(n->applied), U64(n->buckets), U64(n->objects), U64(n->uploads),
            U64(n->garbage), U64(n->timeline), U64(n->changed)));

    return rc == 0 ? usage_write(a, err) : rc;
}

int meta_apply_commit(struct meta_apply *a, struct err *err)
{
    int rc = meta_apply_write_state(a, err);

    return rc == 0 ? sql_run(a->db, err, SQL("COMMIT")) : rc;
}

int meta_apply_rollback(struct meta_apply *a, struct err *err)
{
    int rc = meta_db_rollback(a->db, err);

    return rc == 0 ? load(a, err) : rc;
}

static int apply_one(struct meta_apply *a, uint64_t id,
                     const struct command_bytes *bytes,
                     struct meta_result *result, struct err *err)
{
    struct command c;
    struct step s = {.a = a, .db = a->db, .c = &c, .id = id, .err = err};
    int rc;

    if (command_decode(bytes->p, bytes->len, &c, err) != 0) {
        /* Who proposed it could read it. To pass over it would make of this
         * copy another catalogue. */
        return err_wrap(err, ERR_VERSION,
                        "the log contains a command that this version does not "
                        "know; install the version that the other servers run");
    }
    if (c.type != COMMAND_OBJECT_PUT) {
        a->bucket.len = 0; /* it may change one */
    }
    s.codes = result != NULL ? result->codes : NULL;
    a->db->doing = command_row((int)c.type)->name;
    rc = revision_validate(&s);
    if (rc == 0 && s.status == 0) {
        rc = apply_delivery(&s);
    }
    if (rc == 0) {
        timeline_note(&s);
        rc = audit_note_change(&s);
    }
    a->db->doing = "transaction";
    free(s.made.tags);
    buf_free(&s.audit.detail);
    if (rc != 0) {
        return err_wrap(err, rc, "apply %s", command_row((int)c.type)->name);
    }
    a->commands++;
    if (result != NULL) {
        result->status = s.status;
        result->body = s.status == 0 ? s.body : s.refusal;
        result->version =
            s.status == 0 || s.status == ERR_QUOTA ? s.version : 0;
    }
    return 0;
}

int meta_apply_entry(struct meta_apply *a, uint64_t index, const void *entry,
                     size_t len, struct meta_result *results, struct err *err)
{
    struct command_batch batch;
    struct command_bytes bytes;
    uint64_t position = 0;
    int rc;

    if (index <= a->state.applied) {
        return 0;
    }
    rc = command_batch_open(&batch, entry, len, err);
    while (rc == 0 && command_batch_next(&batch, &bytes)) {
        uint64_t id = index * META_IDS_PER_ENTRY + position;
        rc = apply_one(a, partition_mark(id, a->partition), &bytes,
                       results != NULL ? &results[position] : NULL, err);
        position++;
    }
    if (rc != 0) {
        return err_wrap(err, rc, "entry %llu", (unsigned long long)index);
    }
    meta_apply_empty(a, index);
    return 0;
}

void meta_apply_empty(struct meta_apply *a, uint64_t index)
{
    if (index > a->state.applied) {
        a->state.applied = index;
    }
}
