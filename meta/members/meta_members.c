/* Members: who votes, and who leads. One change at a time: the core does not
 * take a second one before the first is committed. */

#include "base/check.h"
#include "base/err.h"
#include "base/threads/latch.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

struct member_change {
    struct loop_call call;
    struct latch latch;
    struct meta *m;
    uint32_t server;
    const char *address;
    enum meta_role role;
    bool remove;
    int status;
    struct err err;
};

static enum meta_role role_of(enum raft_role role)
{
    return role == RAFT_VOTER     ? META_VOTER
           : role == RAFT_STANDBY ? META_STANDBY
                                  : META_SPARE;
}

static enum raft_role raft_role_of(enum meta_role role)
{
    return role == META_VOTER     ? RAFT_VOTER
           : role == META_STANDBY ? RAFT_STANDBY
                                  : RAFT_SPARE;
}

_Static_assert(META_MEMBERS_MAX == RAFT_SERVERS_MAX &&
                   META_SERVERS_MAX < META_MEMBERS_MAX,
               "whoever is let in can be written down");

void meta_show_members(struct meta *m)
{
    const struct raft_core *core = raft_driver_core(m->driver);
    const struct raft_servers *s = raft_core_servers(core);

    pthread_mutex_lock(&m->apply_mutex);
    m->member_count = 0;
    for (unsigned i = 0; i < s->count && i < META_MEMBERS_MAX; i++) {
        m->is_successor[i] = raft_core_is_successor(core, s->list[i].id);
        m->members[m->member_count++] =
            (struct meta_member){.server = (uint32_t)s->list[i].id,
                                 .role = role_of(s->list[i].role)};
    }
    pthread_mutex_unlock(&m->apply_mutex);
}

size_t meta_members(struct meta *m, struct meta_member out[META_MEMBERS_MAX])
{
    size_t n;

    CHECK_OBJ(m, META_MAGIC);
    m = meta_first(m);
    pthread_mutex_lock(&m->apply_mutex);
    n = m->member_count;
    for (size_t i = 0; i < n; i++) {
        out[i] = m->members[i];
    }
    pthread_mutex_unlock(&m->apply_mutex);
    return n;
}

static void finish(struct member_change *c, int status, const char *why)
{
    c->status = status == 0 ? 0 : err_set(&c->err, status, "%s", why);
    latch_signal(&c->latch);
}

void meta_changed(struct meta *m, enum raft_outcome outcome)
{
    struct member_change *c = m->change;

    if (c == NULL) {
        return;
    }
    m->change = NULL;
    meta_show_members(m);
    if (outcome == RAFT_REFUSED) {
        finish(
            c, ERR_UNAVAILABLE,
            "this server is not the leader, or the new member cannot catch up");
    } else {
        finish(c, outcome == RAFT_DONE ? 0 : ERR_UNKNOWN,
               "the leader changed, so the outcome is unknown");
    }
}

static void on_change(struct loop_call *call)
{
    struct member_change *c = LIST_OF(call, struct member_change, call);
    struct meta *m = c->m;

    if (m->raft_closed || m->change != NULL) {
        finish(c, ERR_UNAVAILABLE,
               m->change != NULL ? "another membership change is in progress"
                                 : "closing");
        return;
    }
    m->change = c;
    raft_driver_change(m->driver, c->server, c->address, raft_role_of(c->role),
                       c->remove);
}

int meta_member_change(struct meta *m, uint32_t server, const char *address,
                       enum meta_role role, bool remove, struct err *err)
{
    struct member_change c = {.call.fn = on_change,
                              .server = server,
                              .address = address,
                              .role = role,
                              .remove = remove};

    CHECK_OBJ(m, META_MAGIC);
    c.m = meta_first(m);
    CHECK(c.m->net != NULL);
    latch_init(&c.latch);
    loop_post(c.m->loop, &c.call);
    meta_await(&c.latch, 1); /* always answered */
    return c.status == 0 ? 0 : err_set(err, c.status, "%s", c.err.text);
}

/* ---- handing over the lead ---- */

struct handover {
    struct loop_call call;
    struct latch latch;
    struct meta *m;
    uint32_t server;
    bool done; /* another leads */
};

void meta_handed_over(struct meta *m, enum raft_outcome outcome)
{
    struct handover *h = m->handover;

    if (h != NULL) {
        meta_show_leader(m);
        m->handover = NULL;
        h->done = outcome == RAFT_DONE;
        latch_signal(&h->latch);
        meta_post_pump(m);
    }
}

static void on_hand_over(struct loop_call *call)
{
    struct handover *h = LIST_OF(call, struct handover, call);
    struct meta *m = h->m;

    if (m->raft_closed || m->handover != NULL) {
        latch_signal(&h->latch);
        return;
    }
    m->handover = h;
    if (meta_raft(m).state != RAFT_LEADER) {
        meta_handed_over(m, RAFT_DONE);
    } else {
        raft_driver_hand_over(m->driver, h->server);
    }
}

bool meta_give_lead(struct meta *m, uint32_t server)
{
    struct handover h = {.server = server, .call.fn = on_hand_over};

    CHECK_OBJ(m, META_MAGIC);
    m = meta_first(m);
    CHECK(m->net != NULL);
    h.m = m;
    latch_init(&h.latch);
    loop_post(m->loop, &h.call);
    meta_await(&h.latch, 1); /* always answered */
    return h.done;
}
