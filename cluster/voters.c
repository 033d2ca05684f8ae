/* Changes who votes in the catalogue, as cluster/members.h decides.
 *
 * A server that was heard some seconds ago may have died since, or may have
 * forgotten its log. So a roll call precedes each change of the voters and each
 * removal of a server, and only those who answer it count for the quorum.
 *
 * Its request belongs to service 5:
 *
 *   30 ROLL_CALL; reply: nothing, or ERR_PRECONDITION from a server that has
 *      forgotten its log and not caught up yet
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/cluster_internal.h"
#include "cluster/members.h"
#include "meta/format.h"
#include "meta/members/meta_fitness.h"

#define ROLL_CALL_MS 2000 /* as long as a ping may take */

/* One partition, as this server sees it. */
struct roll {
    struct meta_member members[META_MEMBERS_MAX];
    size_t member_count;
    struct member_server *servers; /* the caller frees them */
    size_t server_count;
};

/* A server that is down counts with the version that it had last. */
static bool has_other_version(struct cluster *c, const struct meta_server *s)
{
    char version[CLUSTER_VERSION_MAX + 1];

    cluster_version(c, s->id, version);
    return s->format != format_own() ||
           (version[0] != '\0' && strcmp(version, format_program()) != 0);
}

static void roll_read(struct cluster *c, unsigned partition,
                      const struct meta_registry *r, struct roll *out)
{
    struct meta *m = meta_partition(c->meta, partition);

    out->member_count = meta_members(m, out->members);
    out->server_count = r->server_count;
    out->servers = mem_calloc(r->server_count + 1, sizeof *out->servers);
    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        out->servers[i] = (struct member_server){
            .id = s->id,
            .in = s->state != META_SERVER_REMOVED,
            .meta = (s->roles & META_SERVER_META) != 0,
            .heard = cluster_hears(c, s->id),
            .leaving = s->state == META_SERVER_DRAINING,
            .zone = s->zone_id,
            .fit = s->id == c->identity.server || meta_is_successor(m, s->id),
            .other_version = has_other_version(c, s)};
    }
}

/* ---- the roll call ---- */

enum presence { ABSENT, CATCHING_UP, PRESENT };

static enum presence own_presence(struct cluster *c)
{
    struct meta_stats stats;

    meta_stats(c->meta, &stats);
    return stats.forgot_ms == 0 ? PRESENT : CATCHING_UP;
}

void cluster_answer_roll_call(struct cluster *c, struct net_request *r)
{
    net_reply(c->net, r, own_presence(c) == PRESENT ? 0 : ERR_PRECONDITION,
              "it has not caught up", NULL, 0, NULL, 0, NULL, NULL);
}

static enum presence presence_of(struct cluster *c, uint32_t server)
{
    struct net_call call = {.service = NET_CLUSTER,
                            .type = CLUSTER_ROLL_CALL,
                            .timeout_ms = ROLL_CALL_MS};
    int rc;

    if (server == c->identity.server) {
        return own_presence(c);
    }
    rc = net_call_wait(c->net, server, &call);
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
    if (rc == 0) {
        return PRESENT;
    }
    return rc == ERR_PRECONDITION ? CATCHING_UP : ABSENT;
}

/* Raft itself waits until the server that is to be @promoted has caught up. */
static bool has_quorum_now(struct cluster *c, struct roll *roll,
                           uint32_t promoted)
{
    for (size_t i = 0; i < roll->server_count; i++) {
        struct member_server *s = &roll->servers[i];
        enum presence needed = s->id == promoted ? CATCHING_UP : PRESENT;
        if (s->in && s->heard &&
            members_votes(roll->members, roll->member_count, s->id)) {
            s->heard = presence_of(c, s->id) >= needed;
        }
    }
    return members_have_quorum(roll->members, roll->member_count, roll->servers,
                               roll->server_count);
}

/* ---- a step of the leader ---- */

static bool is_safe(struct cluster *c, struct roll *roll,
                    const struct member_step *step)
{
    bool will_vote = !step->remove && step->role == META_VOTER;

    if (will_vote ==
        members_votes(roll->members, roll->member_count, step->server)) {
        return true;
    }
    for (size_t i = 0; i < roll->member_count; i++) {
        if (roll->members[i].server == step->server) {
            roll->members[i].role = will_vote ? META_VOTER : META_SPARE;
        }
    }
    return has_quorum_now(c, roll, step->server);
}

static const char *step_text(const struct member_step *step)
{
    static const char *const roles[] = {[META_VOTER] = "votes",
                                        [META_STANDBY] = "stands by",
                                        [META_SPARE] = "is added"};

    return step->remove ? "leaves" : roles[step->role];
}

static bool take_step(struct cluster *c, unsigned partition,
                      const struct meta_registry *r,
                      const struct member_step *step)
{
    const struct meta_server *s = meta_registry_server(r, step->server);
    struct meta *m = meta_partition(c->meta, partition);
    struct err err;

    CHECK(s != NULL || step->remove);
    if (step->lead) {
        return meta_give_lead(m, step->server);
    }
    if (meta_member_change(m, step->server, s != NULL ? s->address : "",
                           step->role, step->remove, &err) != 0) {
        log_errf(LOG_WARN, "catalogue membership change",
                 "partition %u: server %u: %s: %s", partition, step->server,
                 step_text(step), err.text);
        return false;
    }
    log_errf(LOG_INFO, "catalogue membership change",
             "partition %u: server %u: %s", partition, step->server,
             step_text(step));
    return true;
}

bool cluster_change_voters(struct cluster *c, unsigned partition,
                           const struct meta_registry *r)
{
    struct member_step step;
    struct roll roll;
    bool safe;

    roll_read(c, partition, r, &roll);
    step = members_next(roll.members, roll.member_count, roll.servers,
                        roll.server_count, c->identity.server, CLUSTER_VOTERS);
    safe = step.server != 0 && is_safe(c, &roll, &step);
    free(roll.servers);
    return safe && take_step(c, partition, r, &step);
}

/* ---- before a removal ---- */

static bool partition_can_spare(struct cluster *c, unsigned partition,
                                const struct meta_registry *r, uint32_t server)
{
    struct roll roll;
    bool takes_a_vote, can;

    roll_read(c, partition, r, &roll);
    takes_a_vote = cluster_hears(c, server) &&
                   members_votes(roll.members, roll.member_count, server);
    for (size_t i = 0; i < roll.server_count; i++) {
        struct member_server *s = &roll.servers[i];
        /* Other drained servers may be removed at the same moment. */
        if (s->id == server || (takes_a_vote && s->leaving)) {
            s->in = false;
        }
    }
    can = has_quorum_now(c, &roll, 0);
    free(roll.servers);
    return can;
}

bool cluster_can_spare(struct cluster *c, const struct meta_registry *r,
                       uint32_t server)
{
    for (unsigned i = 0; i < meta_partitions(c->meta); i++) {
        if (!partition_can_spare(c, i, r, server)) {
            return false;
        }
    }
    return true;
}
