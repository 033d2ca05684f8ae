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
#include "meta/db/meta_sql.h"
#include "meta/tables/history/apply_backup.h"
#include "meta/tables/objects/command_bundle.h"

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

/* The first two arguments of a statement about a run. */
#define RUN(run) U64((run).hi), U64((run).lo)

/* Raises the share of the chunk that counts as dead to at least @share. */
static int raise_hollow(struct step *s, struct run_id run, uint64_t share)
{
    return step_run(s,
                    SQL("UPDATE hollow SET share = max(share, ?3) WHERE hi = ?1"
                        " AND lo = ?2",
                        RUN(run), U64(share)));
}

int bundle_join(struct step *s, uint64_t body, const uint8_t *manifest,
                size_t len)
{
    return is_slice(manifest, len)
               ? step_run(s, SQL("INSERT INTO bundled VALUES (?1, ?2, ?3)",
                                 RUN(run_of(manifest)), U64(body)))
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
    return step_run(
        s, SQL("INSERT OR REPLACE INTO bundle_left VALUES (?1, ?2, ?3, ?4)",
               RUN(run), U64(body), U64(needed)));
}

/* Restores the invariant. Does nothing unless the chunk is garbage. */
static int judge_kept(struct step *s, struct run_id run)
{
    return step_run(
        s,
        SQL("UPDATE garbage SET since = since % " META_SQL_KEPT
            " + " META_SQL_KEPT " * (EXISTS (SELECT 1 FROM bundle_left"
            " WHERE hi = ?1 AND lo = ?2 AND needed)"
            " AND NOT EXISTS (SELECT 1 FROM bundle_left"
            " WHERE hi = ?1 AND lo = ?2 AND body = 0))"
            " WHERE id = (SELECT garbage FROM run WHERE hi = ?1 AND lo = ?2)",
            RUN(run)));
}

/* The chunk is rewritten at once if it is in use, and is never kept. */
static int note_erased(struct step *s, struct run_id run)
{
    int rc = note_left(s, run, ERASED_MARK, false);

    if (rc == 0) {
        rc = raise_hollow(s, run, META_HOLLOW_ERASED);
    }
    return rc == 0 ? judge_kept(s, run) : rc;
}

/* Finds a chunk that @body has left; with @needed, one that is kept for it. */
static int find_left(struct step *s, uint64_t body, bool needed,
                     struct run_id *run, bool *found)
{
    struct query q = step_query(
        s,
        SQL("SELECT hi, lo FROM bundle_left WHERE body = ?1 AND needed >= ?2",
            U64(body), U64(needed)));

    return QUERY_ROW(q, found, TO(run->hi), TO(run->lo));
}

/* No chunk is kept for @body any more. @ends: the body is deleted. */
static int release_left(struct step *s, uint64_t body, bool ends)
{
    struct run_id run = {0, 0};
    bool found;
    int rc;

    while ((rc = find_left(s, body, !ends, &run, &found)) == 0 && found) {
        rc = ends ? step_run(s, SQL("DELETE FROM bundle_left"
                                    " WHERE hi = ?1 AND lo = ?2 AND body = ?3",
                                    RUN(run), U64(body)))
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
    int rc = apply_run_read(s, manifest, &r);

    if (rc != 0) {
        return rc;
    }
    if (r.refs == 0) {
        rc = step_run(
            s, SQL("DELETE FROM hollow WHERE hi = ?1 AND lo = ?2", RUN(run)));
        return rc == 0 ? judge_kept(s, run) : rc;
    }
    return step_run(s,
                    SQL("INSERT INTO hollow VALUES (?1, ?2, ?3, ?3 * 100 / ?4)"
                        " ON CONFLICT DO UPDATE SET dead = dead + ?3,"
                        " share = max(share, (dead + ?3) * 100 / ?4)",
                        RUN(run), U64(command_slice_get(manifest).bytes),
                        U64(command_slice_of(manifest))));
}

static int give_up_slice(struct step *s, uint64_t body, const uint8_t *manifest)
{
    int rc = step_run(
        s, SQL("DELETE FROM bundled WHERE hi = ?1 AND lo = ?2 AND body = ?3",
               RUN(run_of(manifest)), U64(body)));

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
        rc = raise_hollow(s, run_of(manifest), META_HOLLOW_RECODED);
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
    struct query q;

    /* Nobody but the command itself has the chunk that it moves bodies to. */
    if (!command_is_slice(manifest) || s->c->type == COMMAND_BUNDLE_MOVE ||
        s->c->type == COMMAND_BUNDLE_REWRITE) {
        return 0;
    }
    q = step_query(s, SQL("SELECT hi FROM bundle_forgotten"));
    if (query_next(&q) && load_u64(manifest->p + 8) <= column_u64(q.row, 0)) {
        s->status = ERR_BUSY;
    }
    return query_close(&q);
}

int bundle_forget(struct step *s, const uint8_t *manifest, size_t len)
{
    int rc;

    if (!is_slice(manifest, len)) {
        return 0;
    }
    rc = step_run(s,
                  SQL("INSERT INTO bundle_forgotten VALUES (1, ?1) ON CONFLICT"
                      " DO UPDATE SET hi = max(hi, ?1)",
                      U64(load_u64(manifest + 8))));
    if (rc == 0) {
        rc = backup_see_deleted(s, run_of(manifest).hi, run_of(manifest).lo);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(s, SQL("DELETE FROM bundle_left WHERE hi = ?1 AND lo = ?2",
                           RUN(run_of(manifest))));
}

int apply_bundle_hole(struct step *s, const struct command_bundle_hole *c)
{
    return note_hole(s, c->content.bytes.p);
}

/* ---- moving ---- */

/* The manifest of the body, as a copy, when it has the run that is said; else
 * NULL. */
static int find_body(struct step *s, const struct command_bundled *b,
                     uint8_t **manifest, size_t *len)
{
    struct query q = lookup_body(s->db, s->err, b->body);

    *manifest = NULL;
    if (query_next(&q) && column_u64(q.row, 0) == COMMAND_MANIFEST) {
        const uint8_t *p = sqlite3_column_blob(q.row, 2);
        *len = (size_t)sqlite3_column_bytes(q.row, 2);
        if (*len >= COMMAND_RUN_SIZE && load_u64(p + 8) == b->run_hi &&
            (load_u64(p + 16) & ~(uint64_t)APPLY_RUN_LOW_BITS) == b->run_lo) {
            *manifest = mem_dup(p, *len);
        }
    }
    return query_close(&q);
}

/* Let the body have @to, and let go of what it had. */
static int move_body(struct step *s, const struct command_bundle_move *c,
                     uint64_t body, const uint8_t *to, const uint8_t *from,
                     size_t from_len)
{
    size_t len = c->content.bytes.len;
    int rc = apply_content_keep(s, &c->content);

    if (rc != 0) {
        return rc;
    }
    rc = apply_body_set_manifest(s, body, to, len);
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
    bool doubtful;
    int rc = step_has(
        s, &doubtful,
        SQL("SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM run WHERE hi = ?1"
            " AND lo = ?2) OR EXISTS (SELECT 1 FROM bundle_left"
            " WHERE hi = ?1 AND lo = ?2 AND body IN (0, ?3))",
            U64(b->run_hi), U64(b->run_lo), U64(b->body)));

    o->skipped_bytes += b->slice.bytes;
    o->must_go = o->must_go || doubtful;
    return rc;
}

/* Moves the bodies that still have the run that the command names. */
static int move_all(struct step *s, const struct command_bundle_move *c,
                    uint8_t *to, struct outcome *o)
{
    struct command_list rest = c->bodies;
    struct command_bundled b;
    int rc = 0;

    while (rc == 0 && COMMAND_NEXT(&rest, &b)) {
        uint8_t *from;
        size_t len = 0;

        rc = find_body(s, &b, &from, &len);
        if (from == NULL) {
            rc = rc == 0 ? skip_body(s, &b, o) : rc;
            continue;
        }
        command_slice_set(to, &b.slice);
        rc = move_body(s, c, b.body, to, from, len);
        o->moved++;
        free(from);
    }
    return rc;
}

int apply_bundle_move(struct step *s, const struct command_bundle_move *c)
{
    struct outcome o = {.moved = 0};
    uint8_t *to;
    int rc = apply_content_check(s, &c->content);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    to = mem_dup(c->content.bytes.p, c->content.bytes.len);
    rc = move_all(s, c, to, &o);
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
