#include "store/follow/sweep.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/s3_abilities.h"
#include "meta/restore/window.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/store.h"

enum owner { OWN, FOREIGN, OTHER_CLUSTER };

static int find_owner(struct store *store, const struct chain *c, uint64_t era,
                      enum owner *out, struct err *err)
{
    const struct piece_label *l = &c->last;
    bool passed = c->readable && l->era <= era;
    int rc = 0;

    if (c->readable &&
        memcmp(l->cluster, store->cluster_id, sizeof l->cluster) != 0) {
        *out = OTHER_CLUSTER;
        return 0;
    }
    if (passed && l->era < era && l->written_ms < era) {
        *out = OWN; /* an era is the time of the restore that began it */
        return 0;
    }
    for (unsigned i = 0; passed && rc == 0 && i < l->partitions; i++) {
        const struct meta_point point = {i, l->points[i].timeline,
                                         l->points[i].index, l->era};
        rc = meta_point_passed(store->meta, &point, &passed, err);
    }
    *out = passed ? OWN : FOREIGN;
    return rc;
}

static uint64_t unless_void(const struct sweep *s, uint64_t date_ms)
{
    return window_is_void(date_ms, s->now_ms) ? 0 : date_ms;
}

/* Returns the time from which a later chain serves in place of chain @i. If the
 * clock has gone back, that is later than the later chain's head says. */
static uint64_t replaced_ms(const struct chains *all, const enum owner *owners,
                            const struct sweep *s, size_t i)
{
    uint64_t served_ms = unless_void(s, all->items[i].last.written_ms);

    while (++i < all->count) {
        const struct chain *next = &all->items[i];
        if (strcmp(next->id, s->current) == 0) {
            served_ms = larger_u64(served_ms, unless_void(s, s->current_ms));
        }
        if (owners[i] == OWN && next->complete) {
            return larger_u64(next->made_ms, served_ms);
        }
    }
    return UINT64_MAX;
}

static int delete_due(struct store *store, struct place *p, struct chains *all,
                      const enum owner *owners, struct sweep *s,
                      struct err *err)
{
    uint64_t era = meta_point_now(store->meta, 0).era;
    int rc = 0;

    for (size_t i = 0; i < all->count && rc == 0; i++) {
        struct chain *c = &all->items[i];
        uint64_t due_ms = replaced_ms(all, owners, s, i);
        bool has_erased = c->last.entry < s->erased;
        if (owners[i] != OWN || strcmp(c->id, s->current) == 0) {
            continue;
        }
        /* The other writer may still need the history that both share. */
        if (s->foreign[0] != '\0' && c->last.era != era) {
            continue;
        }
        due_ms += due_ms != UINT64_MAX ? store->options->gc_delay_ms : 0;
        if (has_erased || !c->complete || due_ms <= s->now_ms) {
            rc = store_may_delete(store, err) ? place_remove(p, c->id, err)
                                              : ERR_PRECONDITION;
            c->complete = false;
        } else if (due_ms < s->next_ms) {
            s->next_ms = due_ms;
        }
    }
    return rc;
}

/* Returns true if @c has all changes up to the head of @next. */
static bool leads_to(const struct chain *c, const struct chain *next)
{
    bool leads = !c->has_gap && c->last.era == next->last.era;

    for (unsigned i = 0; i < c->last.partitions && leads; i++) {
        leads = c->last.points[i].index >= next->first_changes[i];
    }
    return leads;
}

static struct recovery_window find_window(const struct chains *all,
                                          const enum owner *owners)
{
    struct recovery_window w = {0, 0};
    const struct chain *before = NULL;

    for (size_t i = 0; i < all->count; i++) {
        const struct chain *c = &all->items[i];
        if (owners[i] != OWN || !c->complete) {
            continue;
        }
        if (before == NULL) {
            w.oldest_ms = c->made_ms;
        }
        if (before == NULL || !leads_to(before, c)) {
            w.unbroken_ms = c->made_ms;
        }
        before = c;
    }
    return w;
}

int sweep_run(struct store *store, struct place *p, struct sweep *s,
              struct err *err)
{
    uint64_t era = meta_point_now(store->meta, 0).era;
    struct chains all;
    int rc = place_chains(p, true, &all, err);
    enum owner *owners = mem_calloc(all.count + 1, sizeof *owners);

    s->lost = rc == 0;
    s->foreign[0] = '\0';
    s->next_ms = UINT64_MAX;
    for (size_t i = 0; i < all.count && rc == 0; i++) {
        const struct chain *c = &all.items[i];
        if (strcmp(c->id, s->current) == 0) {
            s->lost =
                !c->readable || !c->complete || c->has_gap || c->logs < s->logs;
            owners[i] = OWN;
        } else if ((rc = find_owner(store, c, era, &owners[i], err)) == 0 &&
                   owners[i] == FOREIGN) {
            strcpy(s->foreign, c->id);
        }
    }
    s->lost = s->lost && rc == 0;
    if (rc == 0 && !s->lost) {
        rc = delete_due(store, p, &all, owners, s, err);
        s->window = find_window(&all, owners);
    }
    s->whole = s->foreign[0] == '\0' && !p->hides_versions &&
               !s3_abilities_may_soft_delete(p->client);
    free(owners);
    free(all.items);
    return rc;
}
