#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/tables/classes/apply_away.h"
#include "meta/tables/history/apply_backup.h"

/* ---- runs and garbage ---- */

/* INVARIANT (garbage): a run is garbage exactly when no row names it. Its
 * chunks are deleted from the drives then, so an object that named it would
 * lose its bytes. */
static bool is_sound(const struct run_row *r)
{
    return (r->refs == 0) == (r->garbage != 0);
}

int apply_run_read(struct step *s, const uint8_t *manifest, struct run_row *r)
{
    struct query q;
    int rc;

    r->hi = load_u64(manifest + 8);
    r->lo = load_u64(manifest + 16) & ~(uint64_t)APPLY_RUN_LOW_BITS;
    q = step_query(
        s, SQL("SELECT refs, garbage FROM run WHERE hi = ?1 AND lo = ?2",
               U64(r->hi), U64(r->lo)));
    r->refs = r->garbage = 0;
    rc = QUERY_ROW(q, &r->there, TO(r->refs), TO(r->garbage));
    if (r->there && !is_sound(r)) {
        rc = err_set(s->err, ERR_CORRUPT,
                     "run of chunks %016llx%016llx: has %llu references, but "
                     "is %s as garbage",
                     (unsigned long long)r->hi, (unsigned long long)r->lo,
                     (unsigned long long)r->refs,
                     r->garbage != 0 ? "marked" : "not marked");
    }
    return rc;
}

static int run_write(struct step *s, const struct run_row *r)
{
    CHECK(is_sound(r));
    return step_run(
        s,
        SQL("UPDATE run SET refs = ?3, garbage = ?4 WHERE hi = ?1 AND lo = ?2",
            U64(r->hi), U64(r->lo), U64(r->refs), U64(r->garbage)));
}

int apply_manifest_check(struct step *s, const uint8_t *manifest, size_t len)
{
    const struct command_bytes m = {manifest, len};
    struct run_row r;
    int rc;

    if (command_is_away(manifest, len)) {
        return apply_away_check(s, manifest, len);
    }
    rc = apply_run_read(s, manifest, &r);
    if (rc == 0 && !r.there) {
        rc = bundle_judge_first(s, &m);
    } else if (rc == 0 && r.garbage != 0) {
        s->status = ERR_BUSY;
    }
    return rc;
}

int apply_content_check(struct step *s, const struct command_content *content)
{
    return content->kind == COMMAND_MANIFEST
               ? apply_manifest_check(s, content->bytes.p, content->bytes.len)
               : 0;
}

int apply_manifest_keep(struct step *s, const uint8_t *manifest, size_t len)
{
    struct run_row r;
    int rc;

    if (command_is_away(manifest, len)) {
        return apply_away_keep(s, manifest, len);
    }
    rc = apply_run_read(s, manifest, &r);
    if (rc != 0) {
        return rc;
    }
    if (r.there) {
        CHECK(r.garbage == 0); /* apply_content_check refused it */
        r.refs++;
        return run_write(s, &r);
    }
    return step_run(
        s, SQL("INSERT INTO run VALUES (?1, ?2, 1, 0)", U64(r.hi), U64(r.lo)));
}

int apply_content_keep(struct step *s, const struct command_content *content)
{
    return content->kind == COMMAND_MANIFEST
               ? apply_manifest_keep(s, content->bytes.p, content->bytes.len)
               : 0;
}

/* When the cluster's time has been later than it is, whoever proposed this
 * dated it so: that day may be far off, and the drives would fill up until
 * then. */
uint64_t apply_released_ms(const struct step *s)
{
    const struct meta_state *state = &s->a->state;

    /* A command has the time at which its request began. The delay of what a
     * long upload replaces must not run from then. */
    bool is_stale = timeline_has_begun(s) && s->c->time_ms < state->clock_ms;

    return is_stale || state->latest_ms > state->clock_ms ? state->clock_ms
                                                          : s->c->time_ms;
}

int apply_manifest_release(struct step *s, const uint8_t *manifest, size_t len)
{
    struct run_row r;
    int rc;

    if (command_is_away(manifest, len)) {
        return apply_away_release(s, manifest, len);
    }
    rc = apply_run_read(s, manifest, &r);
    if (rc != 0) {
        return rc;
    }
    if (!r.there || r.refs == 0) {
        return err_set(s->err, ERR_CORRUPT,
                       "run of chunks %016llx%016llx: is referenced, but has "
                       "no reference count",
                       (unsigned long long)r.hi, (unsigned long long)r.lo);
    }
    r.refs--;
    if (r.refs == 0) {
        rc = step_run(
            s, SQL("INSERT INTO garbage (since, manifest) VALUES (?1, ?2)",
                   U64(apply_released_ms(s)), BLOB_OF(manifest, len)));
        if (rc != 0) {
            return rc;
        }
        r.garbage = (uint64_t)sqlite3_last_insert_rowid(s->db->sqlite);
        s->a->state.garbage++;
    }
    return run_write(s, &r);
}

int apply_run_forget(struct step *s, const uint8_t *manifest)
{
    struct run_row r;
    int rc = apply_run_read(s, manifest, &r);

    if (rc != 0 || !r.there) {
        return rc;
    }
    if (r.refs != 0) {
        return err_set(s->err, ERR_CORRUPT,
                       "run of chunks %016llx%016llx: cannot be deleted, "
                       "because it still has %llu references",
                       (unsigned long long)r.hi, (unsigned long long)r.lo,
                       (unsigned long long)r.refs);
    }
    return step_run(s, SQL("DELETE FROM run WHERE hi = ?1 AND lo = ?2",
                           U64(r.hi), U64(r.lo)));
}

/* ---- bodies ---- */

int apply_part_manifest_release(struct step *s, const uint8_t *manifest,
                                size_t len)
{
    return len < COMMAND_RUN_SIZE
               ? err_set(s->err, ERR_CORRUPT,
                         "part: a manifest of %zu bytes is too short", len)
               : apply_manifest_release(s, manifest, len);
}

int apply_parts_release(struct step *s, uint64_t body)
{
    struct query q = lookup_parts(s->db, s->err, body, 0, META_PARTS_MAX);

    while (query_next(&q)) {
        struct command_bytes content = column_bytes(q.row, 1);
        if (column_u64(q.row, 0) == COMMAND_MANIFEST) {
            q.status = apply_part_manifest_release(s, content.p, content.len);
        }
    }
    if (query_close(&q) != 0) {
        return q.status;
    }
    return step_run(s, SQL("DELETE FROM part WHERE body = ?1", U64(body)));
}

int apply_body_names(struct step *s, uint64_t body, uint64_t *count)
{
    return step_number(s, count,
                       SQL("SELECT refs FROM body WHERE id = ?1", U64(body)));
}

int apply_body_set_manifest(struct step *s, uint64_t body,
                            const uint8_t *manifest, size_t len)
{
    return step_run(s,
                    SQL("UPDATE body SET kind = 2, content = ?2 WHERE id = ?1",
                        U64(body), BLOB_OF(manifest, len)));
}

int apply_body_refs(struct step *s, uint64_t body, int64_t more)
{
    return step_run(s, SQL("UPDATE body SET refs = refs + ?2 WHERE id = ?1",
                           U64(body), U64(more)));
}

static int content_release(struct step *s, uint64_t body)
{
    struct query q = lookup_body(s->db, s->err, body);
    size_t len = query_next(&q) ? (size_t)sqlite3_column_bytes(q.row, 2) : 0;
    uint8_t *manifest;
    int rc;

    if (len < COMMAND_RUN_SIZE) {
        return query_close(&q) != 0
                   ? q.status
                   : err_set(s->err, ERR_CORRUPT,
                             "body %llu: its manifest is missing or too short "
                             "(%zu bytes)",
                             (unsigned long long)body, len);
    }
    manifest = mem_dup(sqlite3_column_blob(q.row, 2), len);
    query_close(&q);
    rc = apply_manifest_release(s, manifest, len);
    if (rc == 0) {
        rc = bundle_end(s, body, manifest, len);
    }
    mem_wipe(manifest, len);
    free(manifest);
    return rc;
}

int apply_body_release(struct step *s, uint64_t body)
{
    struct query q = step_query(
        s, SQL("SELECT kind, refs FROM body WHERE id = ?1", U64(body)));
    uint64_t kind, refs;
    bool found;
    int rc = QUERY_ROW(q, &found, TO(kind), TO(refs));

    if (rc != 0) {
        return rc;
    }
    if (!found) {
        return err_set(s->err, ERR_CORRUPT,
                       "body %llu: is referenced, but does not exist",
                       (unsigned long long)body);
    }
    if (refs == 0) {
        return err_set(s->err, ERR_CORRUPT,
                       "body %llu: is referenced, but its reference count is 0",
                       (unsigned long long)body);
    }
    if (refs > 1) {
        return apply_body_refs(s, body, -1);
    }
    if (kind == COMMAND_MANIFEST) {
        rc = content_release(s, body);
    } else if (kind == APPLY_BODY_PARTS) {
        rc = apply_parts_release(s, body);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run_all(s, SQL("DELETE FROM twin WHERE body = ?1", U64(body)),
                        SQL("DELETE FROM body WHERE id = ?1", U64(body)));
}

int apply_body_insert(struct step *s, uint64_t id, unsigned kind,
                      uint64_t parts, const struct command_bytes *content)
{
    return step_run(s, SQL("INSERT INTO body VALUES (?1, 1, ?2, ?3, ?4)",
                           U64(id), U64(kind), U64(parts), BLOB(*content)));
}

int apply_body_make(struct step *s, const struct command_content *content)
{
    int rc = apply_content_keep(s, content);

    if (rc == 0) {
        rc = apply_body_insert(s, s->id, content->kind, 0, &content->bytes);
    }
    if (rc == 0 && content->kind == COMMAND_MANIFEST) {
        rc = bundle_join(s, s->id, content->bytes.p, content->bytes.len);
    }
    return rc;
}

_Static_assert(COMMAND_MANIFEST == 2, "in the text of statements, too");

int apply_recoded_row(struct step *s, const struct command_body_recode *c,
                      uint8_t **manifest, size_t *len)
{
    struct query q =
        c->part > 0 ? step_query(s, SQL("SELECT kind, number, content FROM part"
                                        " WHERE body = ?1 AND number = ?2",
                                        U64(c->body), U64(c->part)))
                    : lookup_body(s->db, s->err, c->body);
    bool found = query_next(&q);

    s->status = ERR_PRECONDITION;
    if (found && column_u64(q.row, 0) == COMMAND_MANIFEST) {
        const uint8_t *p = sqlite3_column_blob(q.row, 2);
        *len = (size_t)sqlite3_column_bytes(q.row, 2);
        if (*len >= COMMAND_RUN_SIZE && load_u64(p + 8) == c->run_hi &&
            (load_u64(p + 16) & ~(uint64_t)APPLY_RUN_LOW_BITS) == c->run_lo) {
            *manifest = mem_dup(p, *len);
            s->status = 0;
        }
    } else if (found && column_u64(q.row, 0) == COMMAND_INLINE &&
               c->run_hi == 0 && c->run_lo == 0) {
        s->status = 0;
    }
    return query_close(&q);
}

int apply_content_replace(struct step *s, const struct command_body_recode *c,
                          const struct command_bytes *check, uint64_t body,
                          const uint8_t *old, size_t old_len, bool leaves)
{
    bool part = c->part > 0;
    int rc = apply_content_keep(s, &c->content);

    if (rc != 0) {
        return rc;
    }
    /* Only MOVE_REPAIR has a checksum. */
    rc = part ? step_run(s, SQL("UPDATE part SET kind = 2, content = ?3,"
                                " checksum = ifnull(?4, checksum)"
                                " WHERE body = ?1 AND number = ?2",
                                U64(body), U64(c->part), BLOB(c->content.bytes),
                                NULL_UNLESS(check->p != NULL, TEXT(*check))))
              : apply_body_set_manifest(s, body, c->content.bytes.p,
                                        c->content.bytes.len);
    if (rc != 0 || old == NULL) {
        return rc;
    }
    rc = backup_see_replaced(s, &c->content.bytes, old, old_len);
    rc = rc == 0 ? apply_manifest_release(s, old, old_len) : rc;
    return rc == 0 && leaves && !part ? bundle_leave(s, body, old, old_len)
                                      : rc;
}

int apply_body_recode(struct step *s, const struct command_body_recode *c)
{
    uint8_t *manifest = NULL;
    size_t len = 0;
    int rc = apply_recoded_row(s, c, &manifest, &len);

    if (rc == 0 && s->status == 0) {
        rc = apply_content_check(s, &c->content);
    }
    if (rc == 0 && s->status == 0) {
        rc = apply_content_replace(s, c, &(struct command_bytes){0}, c->body,
                                   manifest, len, true);
    }
    free(manifest);
    return rc;
}
