#include "meta/members/meta_contest.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/db/meta_era.h"
#include "meta/disk/meta_stop.h"
#include "meta/meta_net_internal.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/history/meta_timeline.h"

/* The statuses with which the later era answers META_CONTEST. */
enum {
    CONTEST_STANDS = ERR_UNSUPPORTED,
    CONTEST_RAN_FIRST = ERR_EXISTS,
    CONTEST_UNDECIDED = ERR_UNAVAILABLE,
};

/* ---- the later era ---- */

static bool awaits_acceptance(struct meta *m)
{
    struct meta_doubts doubts = {0};
    const struct meta_doubt *doubt;
    bool awaits;

    if (meta_doubts_get(m, false, &doubts, NULL) != 0) {
        return false;
    }
    doubt = meta_doubt_of(&doubts, DOUBT_OF_CATALOGUE);
    awaits = doubt != NULL && !doubt->resolved;
    free(doubts.items);
    return awaits;
}

void meta_contest_probe(struct net_call *call)
{
    static const uint64_t any_era =
        META_ERA_NONE; /* all ones in any byte order */

    *call = (struct net_call){.service = NET_META,
                              .type = META_READ_INDEX,
                              .head = &any_era,
                              .head_len = sizeof any_era,
                              .timeout_ms = META_CALL_TIMEOUT_MS};
}

bool meta_contest_is_open(struct meta *m)
{
    struct meta_member members[META_MEMBERS_MAX];

    m = meta_first(m);
    for (size_t i = meta_members(m, members); i-- > 0;) {
        if (members[i].role == META_VOTER && members[i].server != m->server) {
            return false;
        }
    }
    return fs_has(m->dir, META_ERA_RECOVERED) && awaits_acceptance(m);
}

void meta_contest_yield(struct meta *m, uint32_t rival)
{
    meta_era_mark(meta_first(m)->dir, META_ERA_DIVERGED, NULL);
    meta_stop(
        "the catalogue has diverged",
        mem_printf("this copy comes from a recovery, but server %u still has a "
                   "working majority. To return to it, run \"godwit catalogue "
                   "rejoin\" here. To keep this copy instead, stop the other "
                   "servers and run that command there",
                   rival));
}

/* The recovered server decides, also for those that have rejoined it. A restore
 * is meant to replace a working catalogue, so it stands. */
static int judge_contest(struct meta_net *n, uint32_t rival, uint64_t rival_ms)
{
    struct raft_core_view raft = meta_raft(n->m);

    if (!awaits_acceptance(n->m)) {
        return CONTEST_STANDS;
    }
    if (!fs_has(n->m->dir, META_ERA_RECOVERED)) {
        return raft.state == RAFT_LEADER ? CONTEST_STANDS : CONTEST_UNDECIDED;
    }
    if (rival_ms > clock_mono_ms() - n->opened_ms) {
        meta_contest_yield(n->m, rival);
    }
    return CONTEST_RAN_FIRST;
}

void meta_contest_serve(struct meta_net *n, struct net_request *r)
{
    int status = ERR_BAD_INPUT;

    if (n->m->partition == 0 && r->head_len == 2 * sizeof(uint64_t)) {
        uint64_t ours = atomic_load(&n->m->era);
        status = ours != META_ERA_NONE && ours > load_u64(r->head)
                     ? judge_contest(n, r->server,
                                     load_u64(r->head + sizeof(uint64_t)))
                     : CONTEST_UNDECIDED;
    }
    net_reply(n->net, r, status, NULL, NULL, 0, NULL, 0, NULL, NULL);
}

/* ---- the earlier era ---- */

static void end_outdated(struct meta_net *n)
{
    meta_era_mark(n->m->dir, META_ERA_OUTDATED, NULL);
    meta_stop("this catalogue is outdated",
              mem_printf("another server (%u) has a newer catalogue from a "
                         "restore or recovery; run \"godwit catalogue rejoin "
                         "--data DIR\" here, then restart this server",
                         atomic_load(&n->rival)));
}

/* A follower may have been restarted in a majority that is much older. If its
 * leader ends, it loses the next contest for want of a majority. */
static void on_verdict(struct net_call *call)
{
    struct call *c = LIST_OF(call, struct call, call);
    struct meta_stats stats;

    if (call->status == CONTEST_STANDS) {
        end_outdated(c->n);
    }
    if (call->status == CONTEST_RAN_FIRST) {
        meta_stats(c->n->m, &stats);
        if (stats.leader) {
            end_outdated(c->n);
        }
    }
    atomic_store(&c->n->rival, 0);
    meta_call_free(c);
}

static void on_barrier(void *arg, const char *failure)
{
    struct meta_net *n = arg;
    struct call *c;

    if (failure != NULL) {
        end_outdated(n);
    }
    c = meta_call_new(n, META_CONTEST, META_CALL_TIMEOUT_MS, NULL);
    c->call.done = on_verdict;
    store_u64(c->head.data, META_ERA_NONE); /* or the rival would not listen */
    put_u64(&c->head, atomic_load(&n->m->era));
    put_u64(&c->head, clock_mono_ms() - atomic_load(&n->first_led_ms));
    meta_call_send(c, atomic_load(&n->rival));
}

void meta_contest_begin(struct meta_net *n, uint32_t rival)
{
    unsigned none = 0;

    CHECK(rival != 0);
    if (n->m->of != NULL) { /* the first partition speaks for all */
        n = n->m->of->group[0]->net_calls;
    }
    if (!atomic_compare_exchange_strong(&n->rival, &none, rival)) {
        return;
    }
    if (atomic_load(&n->first_led_ms) == 0) {
        end_outdated(n);
    }
    meta_net_barrier(&n->m, 1, on_barrier, n);
}
