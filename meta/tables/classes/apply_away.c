/* Bytes that are stored at a remote (meta/tables/classes/command_away.h).
 *
 * INVARIANT (away): a sealed manifest in a body or part has a row in the table
 * away that is USED, and the row's refs counts these manifests. Only a BEGUN
 * row can become USED, and only a DOOMED row's bytes are deleted, so no version
 * ever refers to deleted bytes. No row has a data key: it is destroyed with the
 * last manifest.
 */
#include "meta/tables/classes/apply_away.h"

#include <string.h>

#include "base/err.h"
#include "meta/tables/classes/away_slice.h"

struct away_row {
    bool there;
    enum meta_away_state state;
    uint64_t refs;
    enum meta_away_loss loss;
};

/* The key of a row. */
struct away_name {
    struct command_bytes place;
    const uint8_t *id;
};

static struct away_name name_of(const struct meta_away *a)
{
    return (struct away_name){{(const uint8_t *)a->place, strlen(a->place)},
                              a->id};
}

#define ROW_OF(n) TEXT((n)->place), BLOB_OF((n)->id, META_AWAY_ID)

static int read_row(struct step *s, const struct away_name *n,
                    struct away_row *r)
{
    struct query q = step_query(
        s, SQL("SELECT state, refs, missing FROM away WHERE place = ?1"
               " AND id = ?2",
               ROW_OF(n)));

    *r = (struct away_row){.there = false};
    return QUERY_ROW(q, &r->there, TO(r->state), TO(r->refs), TO(r->loss));
}

static int add_counts(struct step *s, const struct command_bytes *place,
                      int64_t runs, int64_t bytes, int64_t unused,
                      int64_t missing)
{
    return step_run(
        s, SQL("INSERT INTO away_count VALUES (?1, ?2, ?3, ?4, ?5)"
               " ON CONFLICT (place) DO UPDATE"
               " SET runs = runs + ?2, bytes = bytes + ?3,"
               " unused = unused + ?4, missing = missing + ?5",
               TEXT(*place), U64(runs), U64(bytes), U64(unused), U64(missing)));
}

/* Changes the row from @old to @r, and keeps the counts of its place right. */
static int write_row(struct step *s, const struct away_name *n,
                     const struct away_row *old, const struct away_row *r)
{
    bool released = old->refs > 0 && r->refs == 0;
    int rc = step_run(
        s, SQL("UPDATE away SET state = ?3, refs = ?4, missing = ?5,"
               " since = ifnull(?6, since) WHERE place = ?1 AND id = ?2",
               ROW_OF(n), U64(r->state), U64(r->refs), U64(r->loss),
               NULL_UNLESS(released, U64(apply_released_ms(s)))));

    return rc == 0 ? add_counts(s, &n->place, 0, 0,
                                (r->refs == 0) - (old->refs == 0),
                                (r->loss != META_AWAY_INTACT) -
                                    (old->loss != META_AWAY_INTACT))
                   : rc;
}

/* ---- manifests in bodies and parts ---- */

static int decode(struct step *s, const uint8_t *manifest, size_t len,
                  struct meta_away *a)
{
    return command_away_decode(manifest, len, a)
               ? 0
               : err_set(s->err, ERR_CORRUPT,
                         "the manifest of data in a remote store is damaged");
}

static bool may_be_used(const struct away_row *r)
{
    return r->there &&
           (r->state == META_AWAY_BEGUN || r->state == META_AWAY_USED);
}

int apply_away_check(struct step *s, const uint8_t *manifest, size_t len)
{
    struct away_name n;
    struct away_row r;
    struct meta_away a;
    int rc = decode(s, manifest, len, &a);

    if (rc != 0 || !a.sealed) {
        return rc;
    }
    n = name_of(&a);
    rc = read_row(s, &n, &r);
    if (rc == 0 && !may_be_used(&r)) {
        s->status = ERR_BUSY;
    } else if (rc == 0 && a.copy.len > 0) {
        rc = apply_manifest_check(s, a.copy.p, a.copy.len);
    }
    return rc;
}

/* Adds @more, which is 1 or -1, to the references of sealed bytes. */
static int refer(struct step *s, const struct away_name *n, int more)
{
    struct away_row old, r;
    int rc = read_row(s, n, &old);

    if (rc != 0) {
        return rc;
    }
    if (!may_be_used(&old) || (more < 0 && old.refs == 0)) {
        return err_set(
            s->err, ERR_CORRUPT,
            "data in a remote store is referenced, but recorded as unused");
    }
    r = old;
    r.refs = more > 0 ? old.refs + 1 : old.refs - 1;
    r.state = r.refs > 0  ? META_AWAY_USED
              : s->erases ? META_AWAY_DOOMED
                          : META_AWAY_RELEASED;
    r.loss = r.refs > 0 ? old.loss : META_AWAY_INTACT;
    return write_row(s, n, &old, &r);
}

static int count_manifest(struct step *s, const struct meta_away *a, int more)
{
    struct away_name n = name_of(a);
    int64_t bytes = (int64_t)a->bytes;
    int rc = add_counts(s, &n.place, more, more > 0 ? bytes : -bytes, 0, 0);

    return rc == 0 && a->sealed ? refer(s, &n, more) : rc;
}

int apply_away_keep(struct step *s, const uint8_t *manifest, size_t len)
{
    struct meta_away a;
    int rc = decode(s, manifest, len, &a);

    if (rc == 0) {
        rc = count_manifest(s, &a, 1);
    }
    return rc == 0 && a.copy.len > 0
               ? apply_manifest_keep(s, a.copy.p, a.copy.len)
               : rc;
}

int apply_away_release(struct step *s, const uint8_t *manifest, size_t len)
{
    struct meta_away a;
    int rc = decode(s, manifest, len, &a);

    if (rc == 0) {
        rc = count_manifest(s, &a, -1);
    }
    return rc == 0 && a.copy.len > 0
               ? apply_manifest_release(s, a.copy.p, a.copy.len)
               : rc;
}

int apply_away_judge_copy(struct step *s, uint64_t body)
{
    bool away;
    int rc = lookup_is_away(s->db, s->err, body, &away);

    if (rc == 0 && away) {
        s->status = ERR_PRECONDITION;
    }
    return rc;
}

/* ---- the commands ---- */

int apply_away_begin(struct step *s, const struct command_away_begin *c)
{
    const struct command_bytes *manifest = &c->manifest;
    struct away_name n;
    struct away_row r;
    struct meta_away a;
    int rc = decode(s, manifest->p, manifest->len, &a);

    if (rc != 0) {
        return rc;
    }
    n = name_of(&a);
    rc = read_row(s, &n, &r);
    if (rc != 0 || r.there) {
        s->status = rc == 0 ? ERR_EXISTS : 0;
        return rc;
    }
    rc = step_run(s, SQL("INSERT INTO away VALUES (?1, ?2, ?3, 0, 0, ?4, ?5)",
                         ROW_OF(&n), U64(META_AWAY_BEGUN),
                         U64(apply_released_ms(s)), BLOB(*manifest)));
    return rc == 0 ? add_counts(s, &n.place, 0, 0, 1, 0) : rc;
}

/* Damaged bytes that go missing may come back as damaged as they were. */
static enum meta_away_loss loss_after(enum meta_away_loss old,
                                      enum meta_away_change change)
{
    if (change == META_AWAY_FIND) {
        return META_AWAY_INTACT;
    }
    return change == META_AWAY_DAMAGE || old == META_AWAY_DAMAGED
               ? META_AWAY_DAMAGED
               : META_AWAY_MISSING;
}

static int change_row(struct step *s, const struct command_away_change *c,
                      const struct away_name *n)
{
    enum meta_away_change change = (enum meta_away_change)c->change;
    struct away_row old, r;
    int rc = read_row(s, n, &old);

    if (rc != 0 || !old.there) {
        return rc;
    }
    if (change == META_AWAY_FORGET && old.state == META_AWAY_DOOMED) {
        rc = step_run(
            s, SQL("DELETE FROM away WHERE place = ?1 AND id = ?2", ROW_OF(n)));
        return rc == 0 ? add_counts(s, &n->place, 0, 0, -1, 0) : rc;
    }
    r = old;
    if (change == META_AWAY_DOOM && old.state != META_AWAY_USED) {
        r.state = META_AWAY_DOOMED;
    } else if (change >= META_AWAY_MISS && old.state == META_AWAY_USED) {
        r.loss = loss_after(old.loss, change);
    } else {
        return 0;
    }
    return write_row(s, n, &old, &r);
}

int apply_away_change(struct step *s, const struct command_away_change *c)
{
    const struct command_bytes *ids = &c->ids;
    int rc = 0;

    for (size_t at = 0; at < ids->len && rc == 0; at += META_AWAY_ID) {
        const struct away_name n = {c->place, ids->p + at};
        rc = change_row(s, c, &n);
    }
    return rc;
}
