/* Bodies that share a chunk: who they are, so that they can be moved, and how
 * much of the chunk is nobody's any more, so that it is known when to.
 *
 * The references of such a chunk are counted as those of any run
 * (apply_body.c): it is garbage when no row names it.
 */
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/apply/apply_backup.h"
#include "meta/command/command_bundle.h"

static bool is_slice(const uint8_t *manifest, size_t len)
{
    const struct command_bytes m = {manifest, len};

    return command_is_slice(&m);
}

struct run_id {
    uint64_t hi, lo;
};

static struct run_id run_of(const uint8_t *manifest)
{
    return (struct run_id){
        load_u64(manifest + 8),
        load_u64(manifest + 16) & ~(uint64_t)APPLY_RUN_LOW_BITS};
}

/* Returns the statement @name with @run as its first two parameters. */
static sqlite3_stmt *of_run(struct step *s, enum meta_statement name,
                            struct run_id run)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_u64(q, 1, run.hi);
    bind_u64(q, 2, run.lo);
    return q;
}

/* Runs the statement @name, whose third parameter is @number. */
static int change(struct step *s, enum meta_statement name, struct run_id run,
                  uint64_t number)
{
    sqlite3_stmt *q = of_run(s, name, run);

    bind_u64(q, 3, number);
    return step_run(s, name, q);
}

int bundle_begin(struct step *s, const uint8_t *manifest, size_t len)
{
    /* A server without a cluster could otherwise go back to a program that
     * cannot read a slice. */
    return is_slice(manifest, len)
               ? meta_db_require_format(s->db, META_FORMAT_BUNDLES, s->err)
               : 0;
}

int bundle_join(struct step *s, uint64_t body, const uint8_t *manifest,
                size_t len)
{
    return is_slice(manifest, len)
               ? change(s, STMT_BUNDLED_PUT, run_of(manifest), body)
               : 0;
}

/* ---- chunks that bodies have left ---- */

/* INVARIANT (kept). A backup of the catalogue names the chunk that a body had
 * when the backup was made. So a garbage chunk is marked as kept exactly while
 * a body that BUNDLE_MOVE took out of it is still stored unchanged, and nothing
 * in the chunk was erased. The janitor deletes kept chunks much later. After a
 * BUNDLE_REWRITE nothing is kept, because a backup can find the new chunk.
 *
 * Table bundle_left has a row for each chunk that still holds old bytes of a
 * living body, so that erasing the body reaches these chunks, too. */

#define ERASED_MARK 0 /* in place of a body: the chunk holds erased bytes */

static int note_left(struct step *s, struct run_id run, uint64_t body,
                     bool needed)
{
    sqlite3_stmt *q = of_run(s, STMT_LEFT_PUT, run);

    bind_u64(q, 3, body);
    bind_u64(q, 4, needed);
    return step_run(s, STMT_LEFT_PUT, q);
}

/* Restores the invariant. Does nothing unless the chunk is garbage. */
static int judge_kept(struct step *s, struct run_id run)
{
    return step_run(s, STMT_KEPT_SET, of_run(s, STMT_KEPT_SET, run));
}

/* The chunk is rewritten at once if it is in use, and is never kept. */
static int note_erased(struct step *s, struct run_id run)
{
    int rc = note_left(s, run, ERASED_MARK, false);

    if (rc == 0) {
        rc = change(s, STMT_HOLLOW_RAISE, run, META_HOLLOW_ERASED);
    }
    return rc == 0 ? judge_kept(s, run) : rc;
}

/* Finds a chunk that @body has left; with @needed, one that is kept for it. */
static int find_left(struct step *s, uint64_t body, bool needed,
                     struct run_id *run, bool *found)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_LEFT_OF_BODY);
    int rc;

    bind_u64(q, 1, body);
    bind_u64(q, 2, needed);
    rc = step_find(s, q, found);
    if (rc == 0 && *found) {
        *run = (struct run_id){column_u64(q, 0), column_u64(q, 1)};
    }
    meta_db_done(s->db, STMT_LEFT_OF_BODY);
    return rc;
}

/* No chunk is kept for @body any more. @ends: the body is deleted. */
static int release_left(struct step *s, uint64_t body, bool ends)
{
    struct run_id run = {0, 0};
    bool found;
    int rc;

    while ((rc = find_left(s, body, !ends, &run, &found)) == 0 && found) {
        rc = ends ? change(s, STMT_LEFT_REMOVE, run, body)
                  : note_left(s, run, body, false);
        if (rc == 0) {
            rc = s->erases ? note_erased(s, run) : judge_kept(s, run);
        }
        if (rc != 0) {
            break;
        }
    }
    return rc;
}

/* ---- dead space ---- */

/* Counts the slice as dead space, unless the whole chunk is garbage. */
static int note_hole(struct step *s, const uint8_t *manifest)
{
    struct run_id run = run_of(manifest);
    struct run_row r;
    sqlite3_stmt *q;
    int rc = apply_run_read(s, manifest, &r);

    if (rc != 0) {
        return rc;
    }
    if (r.refs == 0) {
        rc =
            step_run(s, STMT_HOLLOW_REMOVE, of_run(s, STMT_HOLLOW_REMOVE, run));
        return rc == 0 ? judge_kept(s, run) : rc;
    }
    q = of_run(s, STMT_HOLLOW_ADD, run);
    bind_u64(q, 3, command_slice_get(manifest).bytes);
    bind_u64(q, 4, command_slice_of(manifest));
    return step_run(s, STMT_HOLLOW_ADD, q);
}

static int give_up_slice(struct step *s, uint64_t body, const uint8_t *manifest)
{
    int rc = change(s, STMT_BUNDLED_REMOVE, run_of(manifest), body);

    return rc == 0 ? note_hole(s, manifest) : rc;
}

/* The body lives on elsewhere. @needed: keep this chunk for it. */
static int leave_slice(struct step *s, uint64_t body, const uint8_t *manifest,
                       bool needed)
{
    int rc = note_left(s, run_of(manifest), body, needed);

    return rc == 0 ? give_up_slice(s, body, manifest) : rc;
}

/* Nothing is kept for a body that was stored anew: its old chunks may be
 * outside the zones that it must now stay in. */
int bundle_leave(struct step *s, uint64_t body, const uint8_t *manifest,
                 size_t len)
{
    int rc;

    if (!is_slice(manifest, len)) {
        return 0;
    }
    rc = leave_slice(s, body, manifest, false);
    if (rc == 0 && s->c->type == COMMAND_BODY_RECODE) {
        rc =
            change(s, STMT_HOLLOW_RAISE, run_of(manifest), META_HOLLOW_RECODED);
    }
    return rc == 0 ? release_left(s, body, false) : rc;
}

int bundle_end(struct step *s, uint64_t body, const uint8_t *manifest,
               size_t len)
{
    int rc = release_left(s, body, true);

    if (rc != 0 || !is_slice(manifest, len)) {
        return rc;
    }
    rc = give_up_slice(s, body, manifest);
    return rc == 0 && s->erases ? note_erased(s, run_of(manifest)) : rc;
}

/* ---- what is forgotten ---- */

/* INVARIANT (bundles). A chunk whose bodies were all deleted is deleted, though
 * another that shares it may be named yet: its command may be on its way, for
 * as long as a server sleeps. By then nothing tells the run from a new one but
 * its age: ids begin with the time, and what is as old as the latest run that
 * was forgotten is refused. */

int bundle_judge_first(struct step *s, const struct command_bytes *manifest)
{
    sqlite3_stmt *q;
    bool found;
    int rc;

    /* Nobody but the command itself has the chunk that it moves bodies to. */
    if (!command_is_slice(manifest) || s->c->type == COMMAND_BUNDLE_MOVE ||
        s->c->type == COMMAND_BUNDLE_REWRITE) {
        return 0;
    }
    q = meta_db_stmt(s->db, STMT_FORGOTTEN_GET);
    rc = step_find(s, q, &found);
    if (rc == 0 && found && load_u64(manifest->p + 8) <= column_u64(q, 0)) {
        s->status = ERR_BUSY;
    }
    meta_db_done(s->db, STMT_FORGOTTEN_GET);
    return rc;
}

int bundle_forget(struct step *s, const uint8_t *manifest, size_t len)
{
    sqlite3_stmt *q;
    int rc;

    if (!is_slice(manifest, len)) {
        return 0;
    }
    q = meta_db_stmt(s->db, STMT_FORGOTTEN_SET);
    bind_u64(q, 1, load_u64(manifest + 8));
    rc = step_run(s, STMT_FORGOTTEN_SET, q);
    if (rc == 0) {
        rc = backup_see_deleted(s, run_of(manifest).hi, run_of(manifest).lo);
    }
    if (rc != 0) {
        return rc;
    }
    q = of_run(s, STMT_LEFT_FORGET, run_of(manifest));
    return step_run(s, STMT_LEFT_FORGET, q);
}

int apply_bundle_hole(struct step *s)
{
    return note_hole(s, s->c->content.p);
}

/* ---- moving ---- */

/* The manifest of the body, as a copy, when it has the run that is said; else
 * NULL. */
static int find_body(struct step *s, const struct command_bundled *b,
                     uint8_t **manifest, size_t *len)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_BODY_GET);
    const uint8_t *p;
    bool found;
    int rc;

    *manifest = NULL;
    bind_u64(q, 1, b->body);
    rc = step_find(s, q, &found);
    if (rc != 0) {
        return rc;
    }
    if (found && sqlite3_column_int(q, 0) == COMMAND_MANIFEST) {
        p = sqlite3_column_blob(q, 2);
        *len = (size_t)sqlite3_column_bytes(q, 2);
        if (*len >= COMMAND_RUN_SIZE && load_u64(p + 8) == b->run_hi &&
            (load_u64(p + 16) & ~(uint64_t)APPLY_RUN_LOW_BITS) == b->run_lo) {
            *manifest = mem_dup(p, *len);
        }
    }
    meta_db_done(s->db, STMT_BODY_GET);
    return 0;
}

/* Let the body have @to, and let go of what it had. */
static int move_body(struct step *s, uint64_t body, const uint8_t *to,
                     const uint8_t *from, size_t from_len)
{
    size_t len = s->c->content.len;
    sqlite3_stmt *q;
    int rc = apply_content_keep(s);

    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_BODY_CONTENT);
    bind_u64(q, 1, body);
    bind_bytes(q, 2, to, len);
    rc = step_run(s, STMT_BODY_CONTENT, q);
    if (rc == 0) {
        rc = bundle_join(s, body, to, len);
    }
    if (rc == 0) {
        rc = apply_manifest_release(s, from, from_len);
    }
    return rc == 0 && is_slice(from, from_len)
               ? leave_slice(s, body, from, s->c->type == COMMAND_BUNDLE_MOVE)
               : rc;
}

/* What became of the bodies of a BUNDLE_MOVE. */
struct outcome {
    uint32_t moved;
    uint32_t skipped_bytes; /* of the bodies that changed meanwhile */
    bool must_go;           /* these bytes must not stay in the new chunk */
};

/* The new chunk has the bytes of a body that no longer has its old run. They
 * may stay as dead space only if the body is known to be simply deleted. */
static int skip_body(struct step *s, const struct command_bundled *b,
                     struct outcome *o)
{
    sqlite3_stmt *q =
        of_run(s, STMT_LEFT_DOUBTFUL, (struct run_id){b->run_hi, b->run_lo});
    bool doubtful = false;
    int rc;

    bind_u64(q, 3, b->body);
    rc = step_find(s, q, &doubtful);
    meta_db_done(s->db, STMT_LEFT_DOUBTFUL);
    o->skipped_bytes += b->slice.bytes;
    o->must_go = o->must_go || doubtful;
    return rc;
}

/* Moves the bodies that still have the run that the command names. */
static int move_all(struct step *s, uint8_t *to, struct outcome *o)
{
    int rc = 0;

    for (uint32_t i = 0; i < s->c->count && rc == 0; i++) {
        struct command_bundled b;
        uint8_t *from;
        size_t len = 0;
        command_bundled_at(s->c, i, &b);
        rc = find_body(s, &b, &from, &len);
        if (from == NULL) {
            rc = rc == 0 ? skip_body(s, &b, o) : rc;
            continue;
        }
        command_slice_set(to, &b.slice);
        rc = move_body(s, b.body, to, from, len);
        o->moved++;
        free(from);
    }
    return rc;
}

int apply_bundle_move(struct step *s)
{
    struct outcome o = {.moved = 0};
    uint8_t *to;
    int rc = apply_content_check(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    to = mem_dup(s->c->content.p, s->c->content.len);
    rc = move_all(s, to, &o);
    if (rc == 0 && o.moved == 0) {
        s->status = ERR_PRECONDITION;
    } else if (rc == 0 && o.skipped_bytes > 0) {
        command_slice_set(to,
                          &(struct command_slice){.bytes = o.skipped_bytes});
        rc = note_hole(s, to);
        rc = rc == 0 && o.must_go ? note_erased(s, run_of(to)) : rc;
    }
    free(to);
    return rc;
}
