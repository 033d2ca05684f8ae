#include "cluster/members.h"

static const struct meta_member *member_of(const struct meta_member *members,
                                           size_t count, uint32_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (members[i].server == id) {
            return &members[i];
        }
    }
    return NULL;
}

static const struct member_server *server_of(const struct member_server *s,
                                             size_t count, uint32_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (s[i].id == id) {
            return &s[i];
        }
    }
    return NULL;
}

/* How well a server is suited to vote. */
enum fitness { UNABLE, LEAVING, STAYING, FITNESSES };

static enum fitness fitness_of(const struct member_server *s)
{
    if (!s->in || !s->meta || !s->heard) {
        return UNABLE;
    }
    return s->leaving ? LEAVING : STAYING;
}

/* One of one or two, three of three or four, five of five or more. Servers that
 * are not heard count, because they may return. */
static unsigned wanted_voters(const struct member_server *servers, size_t count,
                              unsigned max)
{
    unsigned with_role = 0, staying = 0, n;
    bool has_successor = false;

    for (size_t i = 0; i < count; i++) {
        const struct member_server *s = &servers[i];
        with_role += s->in && s->meta;
        staying += s->in && s->meta && !s->leaving;
        has_successor |= fitness_of(s) == STAYING;
    }
    n = with_role < max ? with_role : max;
    if (has_successor && n >= 2 * staying) {
        return 2 * staying - 1; /* the most of which they are a majority */
    }
    return n == 0 ? 0 : n - (n % 2 == 0);
}

static bool votes(const struct meta_member *m)
{
    return m != NULL && m->role == META_VOTER;
}

/* The servers of one fitness. An id of 0 means that there is none. */
struct tally {
    unsigned voters;
    uint32_t last_voter; /* apart from the leader */
    uint32_t first_standby;
};

static struct member_step give_role(uint32_t server, enum meta_role role)
{
    return (struct member_step){.server = server, .role = role};
}

static struct member_step next_vote(const struct tally t[FITNESSES],
                                    unsigned want, unsigned max)
{
    unsigned able = t[STAYING].voters + t[LEAVING].voters;
    bool has_room = able < want || able + t[UNABLE].voters <= max;

    if (t[STAYING].voters < want && t[STAYING].first_standby != 0 && has_room) {
        return give_role(t[STAYING].first_standby, META_VOTER);
    }
    if (able < want) {
        return give_role(t[LEAVING].first_standby, META_VOTER);
    }
    if (t[UNABLE].last_voter != 0) {
        return give_role(t[UNABLE].last_voter, META_SPARE);
    }
    if (able == want) {
        return (struct member_step){0};
    }
    if (t[LEAVING].last_voter != 0) {
        return give_role(t[LEAVING].last_voter, META_STANDBY);
    }
    if (t[LEAVING].voters > 0) { /* the leader itself */
        return (struct member_step){
            .server = t[STAYING].last_voter, .role = META_VOTER, .lead = true};
    }
    return give_role(t[STAYING].last_voter, META_STANDBY);
}

struct member_step members_next(const struct meta_member *members,
                                size_t member_count,
                                const struct member_server *servers,
                                size_t server_count, uint32_t self,
                                unsigned voters_max)
{
    const struct member_server *own = server_of(servers, server_count, self);
    struct tally tallies[FITNESSES] = {{0}};

    /* A leader that was removed is listened to no longer: with a vote less the
     * others may be no majority, for ever. Its successor goes on. */
    if (own != NULL && !own->in) {
        return (struct member_step){0};
    }
    for (size_t i = 0; i < member_count; i++) {
        const struct member_server *s =
            server_of(servers, server_count, members[i].server);
        if ((s == NULL || !s->in) && members[i].server != self) {
            return (struct member_step){.server = members[i].server,
                                        .remove = true};
        }
    }
    for (size_t i = 0; i < server_count; i++) {
        const struct member_server *s = &servers[i];
        const struct meta_member *m = member_of(members, member_count, s->id);
        struct tally *t = &tallies[fitness_of(s)];
        if (s->in && s->heard && m == NULL) { /* first let it in */
            return give_role(s->id, META_SPARE);
        }
        if (s->in && s->heard && m->role == META_SPARE) { /* gets the log */
            return give_role(s->id, META_STANDBY);
        }
        t->voters += votes(m);
        if (votes(m) && s->id != self) {
            t->last_voter = s->id;
        } else if (!votes(m) && t->first_standby == 0) {
            t->first_standby = s->id;
        }
    }
    return next_vote(tallies, wanted_voters(servers, server_count, voters_max),
                     voters_max);
}

bool members_votes(const struct meta_member *members, size_t count,
                   uint32_t server)
{
    return votes(member_of(members, count, server));
}

bool members_have_quorum(const struct meta_member *members, size_t member_count,
                         const struct member_server *servers,
                         size_t server_count)
{
    unsigned voters = 0, present = 0;

    for (size_t i = 0; i < member_count; i++) {
        const struct member_server *s =
            server_of(servers, server_count, members[i].server);
        voters += votes(&members[i]);
        present += votes(&members[i]) && s != NULL && s->in && s->heard;
    }
    return 2 * present > voters;
}

uint32_t members_lead(const struct meta_member *members, size_t count,
                      unsigned partition)
{
    unsigned voters = 0;

    for (size_t i = 0; i < count; i++) {
        voters += votes(&members[i]);
    }
    for (size_t i = 0, n = 0; i < count; i++) {
        if (votes(&members[i]) && n++ == partition % voters) {
            return members[i].server;
        }
    }
    return 0;
}
