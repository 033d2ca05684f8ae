#include "meta/apply/meta_apply.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/wire.h"
#include "meta/apply/apply_backup.h"
#include "meta/command/command.h"
#include "meta/command/partition.h"

/* ---- the rest ---- */

static int garbage_remove(struct step *s, uint64_t id)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_GARBAGE_GET);
    uint8_t head[COMMAND_RUN_SIZE];
    bool found;
    int rc;

    bind_u64(q, 1, id);
    rc = step_find(s, q, &found);
    if (rc != 0 || !found) {
        return rc; /* done before: the janitor may ask twice */
    }
    if (sqlite3_column_bytes(q, 0) < COMMAND_RUN_SIZE) {
        return err_set(s->err, ERR_CORRUPT,
                       "garbage entry %llu: has no manifest",
                       (unsigned long long)id);
    }
    memcpy(head, sqlite3_column_blob(q, 0), sizeof head);
    rc = bundle_forget(s, sqlite3_column_blob(q, 0),
                       (size_t)sqlite3_column_bytes(q, 0));
    meta_db_done(s->db, STMT_GARBAGE_GET);
    if (rc == 0) {
        rc = apply_run_forget(s, head);
    }
    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_GARBAGE_REMOVE);
    bind_u64(q, 1, id);
    s->a->state.garbage--;
    return step_run(s, STMT_GARBAGE_REMOVE, q);
}

int apply_garbage_done(struct step *s)
{
    size_t at = 0;

    for (uint32_t i = 0; i < s->c->count; i++) {
        struct command_item item;
        int rc;
        command_item(s->c, &at, &item);
        rc = garbage_remove(s, partition_unmark(item.id));
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int apply_layout_epoch(struct step *s, uint64_t *epoch)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_LAYOUT_GET);
    bool found;
    int rc = step_find(s, q, &found);

    if (rc == 0) {
        *epoch = found ? column_u64(q, 0) : 0;
        meta_db_done(s->db, STMT_LAYOUT_GET);
    }
    return rc;
}

int apply_layout_set(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t epoch;
    int rc = apply_layout_epoch(s, &epoch);

    if (rc != 0) {
        return rc;
    }
    if (s->c->epoch != epoch + 1) {
        s->status = ERR_PRECONDITION;
        s->refusal = COMMAND_REFUSED_LAYOUT_CHANGED;
        return 0;
    }
    s->a->layouts++;
    q = meta_db_stmt(s->db, STMT_LAYOUT_CLEAR);
    rc = step_run(s, STMT_LAYOUT_CLEAR, q);
    rc = rc == 0 ? backup_spoil(s, META_SPOILED_LAYOUT) : rc;
    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_LAYOUT_INSERT);
    bind_u64(q, 1, s->c->epoch);
    bind_bytes(q, 2, s->c->content.p, s->c->content.len);
    return step_run(s, STMT_LAYOUT_INSERT, q);
}

static int apply_command(struct step *s)
{
    switch (s->c->type) {
#define X(name, number, format, decode, apply) \
    case COMMAND_##name:                       \
        return apply_##apply(s);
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

    if (s->c->sequence == 0) {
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

static int plain(struct meta_apply *a, enum meta_statement name, struct err *e)
{
    sqlite3_stmt *q = meta_db_stmt(a->db, name);

    if (sqlite3_step(q) != SQLITE_DONE) {
        return meta_db_error(a->db, "transaction", e);
    }
    meta_db_done(a->db, name);
    return 0;
}

int meta_apply_begin(struct meta_apply *a, struct err *err)
{
    a->bucket.len = 0;
    return plain(a, STMT_BEGIN, err);
}

int meta_apply_write_state(struct meta_apply *a, struct err *err)
{
    sqlite3_stmt *q = meta_db_stmt(a->db, STMT_STATE_SET);

    bind_u64(q, 1, a->state.applied);
    bind_u64(q, 2, a->state.buckets);
    bind_u64(q, 3, a->state.objects);
    bind_u64(q, 4, a->state.uploads);
    bind_u64(q, 5, a->state.garbage);
    bind_u64(q, 6, a->state.timeline);
    bind_u64(q, 7, a->state.changed);
    if (sqlite3_step(q) != SQLITE_DONE) {
        return meta_db_error(a->db, "state", err);
    }
    meta_db_done(a->db, STMT_STATE_SET);
    return usage_write(a, err);
}

int meta_apply_commit(struct meta_apply *a, struct err *err)
{
    int rc = meta_apply_write_state(a, err);

    return rc == 0 ? plain(a, STMT_COMMIT, err) : rc;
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
    rc = apply_delivery(&s);
    if (rc == 0) {
        timeline_note(&s);
        rc = audit_note_change(&s);
    }
    free(s.made.tags);
    if (rc != 0) {
        return err_wrap(err, rc, "apply %s", command_name((int)c.type));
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
