#include "meta/restore/access_source.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/names.h"
#include "meta/db/lookup.h"
#include "meta/db/query.h"
#include "meta/restore/access_take.h"
#include "meta/restore/meta_aside.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/survivor.h"
#include "meta/tables/registry/command_cluster.h"

/* A higher one wins, whatever the age of the two. */
enum rank : uint8_t {
    RANK_NONE,
    RANK_UNACCEPTED, /* it has a backup's access, which nobody has accepted */
    RANK_ASIDE,
    RANK_UNPROVEN, /* it is in use, but its access may be outdated */
    RANK_IN_USE,
};

struct candidate {
    struct survivor first; /* its first partition; open unless RANK_NONE */
    const char *dir;
    enum rank rank;
    enum access_origin origin;
    bool continues; /* the new catalogue */
};

struct choice {
    const struct meta_rebuild *rebuild;
    struct survivor made;
    struct candidate best;
    const char *heir, *accepted;
    uint64_t heir_applied, accepted_applied;
};

static enum rank rank_of(bool is_in_use, enum access_origin origin)
{
    if (origin == ACCESS_IS_CURRENT || origin == ACCESS_IS_HELD) {
        return is_in_use ? RANK_IN_USE : RANK_ASIDE;
    }
    return is_in_use && origin == ACCESS_IS_UNPROVEN ? RANK_UNPROVEN
                                                     : RANK_UNACCEPTED;
}

/* Each start and each restore begins a timeline. Returns 0 without one. */
static uint64_t last_start_ms(struct survivor *s)
{
    uint64_t ms = 0;
    const int rc = sql_number(
        &s->db, nullptr, &ms,
        SQL("SELECT begun FROM timeline ORDER BY number DESC LIMIT 1"));

    return rc == 0 ? ms : 0;
}

/* Of two branches of the history, the later one is that which ran last. Eras do
 * not tell, because a restore can be undone. */
static bool is_later(struct survivor *a, struct survivor *b)
{
    if (survivor_continues(b, &a->db)) {
        return false;
    }
    return survivor_continues(a, &b->db) || last_start_ms(a) > last_start_ms(b);
}

/* The newest state of a mirror is the present, unless a catalogue goes on. */
static bool is_of_present(const struct meta_rebuild *r)
{
    return r->from == nullptr || (r->from_mirror && r->until_ms == 0);
}

/* Leaves @one without a rank if it cannot be the source. */
static void examine(struct choice *c, struct candidate *one, bool is_in_use)
{
    if (!survivor_is_related(&one->first, &c->made.db) ||
        !access_is_readable(&one->first) ||
        meta_access_origin_read(&one->first.db, &one->origin, nullptr) != 0) {
        return;
    }
    if (!is_in_use && one->origin == ACCESS_IS_CURRENT &&
        one->first.apply.state.applied >= c->accepted_applied) {
        c->accepted = one->dir;
        c->accepted_applied = one->first.apply.state.applied;
    }
    one->continues = survivor_continues(&one->first, &c->made.db);
    const bool is_newer = is_later(&one->first, &c->made);
    if (is_of_present(c->rebuild) ? is_newer && is_in_use
                                  : is_newer || one->continues) {
        one->rank = rank_of(is_in_use, one->origin);
    }
}

static void consider(struct choice *c, const char *dir, bool is_in_use)
{
    struct candidate one = {.dir = dir};

    if (survivor_open_in(&one.first, dir, 0, nullptr) != 0) {
        return; /* the survey reports it */
    }
    examine(c, &one, is_in_use);
    if (one.rank >= RANK_ASIDE && one.continues &&
        one.first.apply.state.applied >= c->heir_applied) {
        c->heir = dir;
        c->heir_applied = one.first.apply.state.applied;
    }
    if (one.rank == RANK_NONE || one.rank < c->best.rank ||
        (one.rank == c->best.rank && !is_later(&one.first, &c->best.first))) {
        survivor_close(&one.first);
        return;
    }
    survivor_close(&c->best.first);
    c->best = one;
    c->best.first.apply.db = &c->best.first.db;
}

/* Returns true unless @s has all that the drives have seen from @first_era on.
 * They have seen a later era than that of @s if a restore was undone. */
static bool lags_behind_drives(const struct meta_rebuild *r, struct survivor *s,
                               uint64_t first_era)
{
    for (size_t i = 0; i < r->seen_count; i++) {
        const struct meta_point *p = &r->seen[i];
        uint64_t passed = 0;
        if (p->partition == 0 && p->era >= first_era &&
            (lookup_passed(&s->db, nullptr, p->timeline, p->index, &passed) !=
                 0 ||
             passed == 0)) {
            return true;
        }
    }
    return false;
}

/* Returns true unless @s knows no other server. */
static bool may_have_peers(struct survivor *s)
{
    uint64_t count = 0;

    return sql_number(&s->db, nullptr, &count,
                      SQL("SELECT count(*) FROM server WHERE state <> ?1",
                          U64(META_SERVER_REMOVED))) != 0 ||
           count > 1;
}

/* A cluster may have gone on without any one server, which cannot tell that. So
 * only the mirrors of a majority prove a cluster's last change. A mirror that
 * was kept may lack the last second, which has to do. */
static bool has_last_change(const struct meta_rebuild *r, struct survivor *s,
                            bool is_mirror)
{
    const bool has_majority =
        r->from_mirror && r->until_ms == 0 && !r->incomplete;

    if (!has_majority && may_have_peers(s)) {
        return false;
    }
    const bool is_kept_mirror = is_mirror && !r->unmirrored;
    return !lags_behind_drives(r, s, is_kept_mirror ? s->era + 1 : s->era);
}

/* @own is that of the state which is being restored. */
static enum access_origin origin_of(struct choice *c, const char *newest,
                                    enum access_origin own)
{
    const struct meta_rebuild *r = c->rebuild;

    if (r->revives_users) {
        return ACCESS_IS_REVIVED;
    }
    if (c->best.rank == RANK_NONE) {
        return is_of_present(r) && has_last_change(r, &c->made, r->from_mirror)
                   ? own
                   : ACCESS_IS_UNPROVEN;
    }
    const bool is_copy = c->best.dir == newest;
    /* A continuous backup may have stopped long ago. */
    const bool is_continuous = is_copy && !r->from_mirror && r->until_ms != 0;
    return c->best.rank == RANK_IN_USE && !is_continuous &&
                   has_last_change(r, &c->best.first, is_copy)
               ? c->best.origin
               : ACCESS_IS_UNPROVEN;
}

static void consider_all(struct choice *c, const struct asides *found,
                         const char *made, const char *newest)
{
    if (c->rebuild->from == nullptr) {
        return; /* the new catalogue is the server's own */
    }
    /* In a tie the first wins. A mirror is read if the other is in doubt, but a
     * continuous backup proves less than the catalogue. */
    const bool mirror_leads =
        c->rebuild->from_mirror || c->rebuild->until_ms == 0;
    if (newest != nullptr && mirror_leads) {
        consider(c, newest, true);
    }
    consider(c, c->rebuild->dir, true);
    if (newest != nullptr && !mirror_leads) {
        consider(c, newest, true);
    }
    for (size_t i = 0; i < found->count; i++) {
        const char *dir = found->paths[i];
        if (strcmp(dir, made) != 0 &&
            (newest == nullptr || strcmp(dir, newest) != 0)) {
            consider(c, dir, false);
        }
    }
}

int access_source_choose(const struct meta_rebuild *r, const char *made,
                         const char *newest, struct access_source *out,
                         struct err *err)
{
    struct choice c = {.rebuild = r};
    struct asides found = {};
    enum access_origin own;

    *out = (struct access_source){};
    int rc = survivor_open_in(&c.made, made, 0, err);
    if (rc != 0) {
        return rc;
    }
    rc = meta_access_origin_read(&c.made.db, &own, err);
    if (rc == 0) {
        rc = meta_aside_list(r->dir, &found, err);
    }
    if (rc == 0) {
        consider_all(&c, &found, made, newest);
        out->origin = origin_of(&c, newest, own);
    }
    if (c.best.rank != RANK_NONE) {
        CHECK(strcmp(c.best.dir, made) != 0);
        out->name = out->dir = mem_strdup(c.best.dir);
        if (c.best.dir == newest) {
            out->name = r->until_ms != 0 ? r->from : "the mirror";
        }
        if (!c.best.continues && c.heir != nullptr) {
            out->heir = mem_strdup(c.heir);
        }
        if (access_origin_admits_only_root(c.best.origin) &&
            c.accepted != nullptr) {
            out->accepted = mem_strdup(c.accepted);
        }
    }
    survivor_close(&c.best.first);
    survivor_close(&c.made);
    names_free(found.paths, found.count);
    return rc;
}

void access_source_free(struct access_source *source)
{
    free(source->dir);
    free(source->heir);
    free(source->accepted);
}
