/* Members that need more than is in memory: core.h, L1 to L3. */
#include "meta/raft/core_internal.h"
#include "meta/raft/raft_entry.h"

#define SNAPSHOT_AGAIN_MS 2000 /* the member fetches meanwhile, or not */

uint64_t core_lag_oldest(const struct raft_core *c)
{
    uint64_t known = raft_terms_known_from(&c->terms);
    uint64_t oldest = known > c->filed_after ? known : c->filed_after;

    return oldest < c->log.before ? oldest : c->log.before;
}

/* ---- who needs what ---- */

static bool is_awaited(const struct raft_core *c, const struct core_peer *p,
                       uint64_t oldest)
{
    uint64_t silent_ms = c->now - p->answered_ms;

    return p->gets && p->needs >= oldest &&
           (p->state == CORE_SNAPSHOT
                ? p->answered && silent_ms < RAFT_CORE_FETCHER_AWAY_MS
                : silent_ms < RAFT_CORE_AWAY_MS);
}

struct raft_need core_lag_need(const struct raft_core *c)
{
    uint64_t oldest = core_lag_oldest(c);
    struct raft_need need = {0};

    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct core_peer *p = &c->peers[i];
        if (is_awaited(c, p, oldest) &&
            (need.server == 0 || p->needs < need.index)) {
            need = (struct raft_need){.server = p->id, .index = p->needs};
        }
    }
    return need;
}

/* A leader that has not heard from a member since its own start asks for all
 * that it has itself. That may be more than is here, and more than is needed.
 */
struct raft_need raft_core_need(const struct raft_core *c)
{
    struct raft_need need = c->need;

    if (need.server != 0 && need.index < core_lag_oldest(c)) {
        need.index = core_lag_oldest(c);
    }
    return need;
}

/* ---- entries from the files ---- */

/* Only when nothing is in flight, so nothing is read for a member that is away
 * or slow, and several that lag take turns. */
void core_lag_load(struct raft_core *c, const struct core_peer *p)
{
    uint64_t count = c->log.before - p->next + 1;

    if (!c->loading && (p->next - 1 == p->match || p->next - 1 == p->sure)) {
        c->loading = true;
        c->out->load = p->next;
        c->out->load_count =
            count < RAFT_CORE_FLIGHT_ENTRIES ? count : RAFT_CORE_FLIGHT_ENTRIES;
    }
}

/* A crash while a snapshot was installed leaves files of the log before, whose
 * last entries may never have been committed. */
static size_t count_committed(const struct raft_core *c,
                              const struct raft_event *e)
{
    size_t n = 0;

    while (n < e->count &&
           e->entries[n]->term == raft_terms_at(&c->terms, e->index + n)) {
        n++;
    }
    return n;
}

void core_lag_loaded(struct raft_core *c, const struct raft_event *e)
{
    size_t n = count_committed(c, e);

    c->loading = false;
    if (n == 0 && e->index > c->filed_after) {
        c->filed_after = e->index;
    }
    if (c->state != RAFT_LEADER || e->index <= core_lag_oldest(c)) {
        return;
    }
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct core_peer *p = &c->peers[i];
        if (p->gets && p->state == CORE_STREAM && p->next == e->index) {
            core_lead_send(c, p, e->index - 1, e->entries, n);
            p->next += n;
        }
    }
}

/* ---- snapshots ---- */

bool raft_core_offer_is_fetched(const struct raft_core *c)
{
    uint64_t oldest = core_lag_oldest(c);

    for (unsigned i = 0; i < c->peer_count && c->state == RAFT_LEADER; i++) {
        const struct core_peer *p = &c->peers[i];
        if (p->state == CORE_SNAPSHOT && is_awaited(c, p, oldest)) {
            return true;
        }
    }
    return false;
}

/* A member that needs less than is offered may be fetching what an earlier
 * leader offered. */
void core_lag_offer(struct raft_core *c, struct core_peer *p)
{
    if (p->state == CORE_SNAPSHOT &&
        c->now - p->snapshot_ms < SNAPSHOT_AGAIN_MS) {
        return;
    }
    if (!raft_core_offer_is_fetched(c)) {
        raft_base_close(&c->offered);
        raft_base_copy(&c->offered, &c->base);
    }
    p->state = CORE_SNAPSHOT;
    p->snapshot_ms = c->now;
    if (!is_awaited(c, p, core_lag_oldest(c)) || p->needs > c->offered.index) {
        p->needs = c->offered.index;
    }
    core_send(c, &(struct raft_message){.type = RAFT_SNAPSHOT,
                                        .peer = p->id,
                                        .term = c->term,
                                        .base = &c->offered});
}
