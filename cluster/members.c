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

/* One of one or two, three of three or four, five of five or more. */
unsigned members_voters_among(unsigned with_role, unsigned voters_max)
{
    unsigned n = with_role < voters_max ? with_role : voters_max;

    return n == 0 ? 0 : n - (n % 2 == 0);
}

/* Servers that are not heard count, because they may return. */
static unsigned wanted_voters(const struct member_server *servers, size_t count,
                              unsigned max)
{
    unsigned with_role = 0, staying = 0;
    bool has_successor = false;

    for (size_t i = 0; i < count; i++) {
        const struct member_server *s = &servers[i];
        with_role += s->in && s->meta;
        staying += s->in && s->meta && !s->leaving;
        has_successor |= fitness_of(s) == STAYING;
    }
    if (has_successor && with_role >= 2 * staying && max >= 2 * staying) {
        return 2 * staying - 1; /* the most of which they are a majority */
    }
    return members_voters_among(with_role, max);
}

static bool votes(const struct meta_member *m)
{
    return m != NULL && m->role == META_VOTER;
}

/* A server, and the staying voters in its zone. Its id is 0 if there is none.
 */
struct candidate {
    uint32_t id;
    unsigned zone_votes;
    bool fit;
};

/* The servers of one fitness. */
struct tally {
    unsigned voters;
    struct candidate to_demote; /* never the leader */
    struct candidate to_promote;
};

static unsigned votes_in_zone(const struct meta_member *members,
                              size_t member_count,
                              const struct member_server *servers,
                              size_t server_count, uint16_t zone)
{
    unsigned count = 0;

    for (size_t i = 0; i < server_count; i++) {
        count += servers[i].zone == zone &&
                 fitness_of(&servers[i]) == STAYING &&
                 members_votes(members, member_count, servers[i].id);
    }
    return count;
}

/* Among equals, the oldest servers get and keep the votes. */
static void count_in(struct tally *t, struct candidate c, bool is_voter,
                     bool leads)
{
    t->voters += is_voter;
    if (is_voter && !leads && c.zone_votes >= t->to_demote.zone_votes) {
        t->to_demote = c;
    }
    if (!is_voter &&
        (t->to_promote.id == 0 || c.zone_votes < t->to_promote.zone_votes)) {
        t->to_promote = c;
    }
}

static struct member_step give_role(uint32_t server, enum meta_role role)
{
    return (struct member_step){.server = server, .role = role};
}

/* The voter that is then too many is demoted by the next step. */
static struct member_step even_out_zones(const struct tally *t)
{
    if (t->to_promote.fit &&
        t->to_promote.zone_votes + 1 < t->to_demote.zone_votes) {
        return give_role(t->to_promote.id, META_VOTER);
    }
    return (struct member_step){0};
}

static struct member_step next_vote(const struct tally t[FITNESSES],
                                    unsigned want, unsigned max, bool is_calm)
{
    unsigned able = t[STAYING].voters + t[LEAVING].voters;
    bool has_room = able < want || able + t[UNABLE].voters <= max;

    if (t[STAYING].voters < want && t[STAYING].to_promote.id != 0 && has_room) {
        return give_role(t[STAYING].to_promote.id, META_VOTER);
    }
    if (able < want) {
        return give_role(t[LEAVING].to_promote.id, META_VOTER);
    }
    if (t[UNABLE].to_demote.id != 0) {
        return give_role(t[UNABLE].to_demote.id, META_SPARE);
    }
    if (able == want) {
        return is_calm ? even_out_zones(&t[STAYING]) : (struct member_step){0};
    }
    if (t[LEAVING].to_demote.id != 0) {
        return give_role(t[LEAVING].to_demote.id, META_STANDBY);
    }
    if (t[LEAVING].voters > 0) { /* the leader itself */
        return (struct member_step){.server = t[STAYING].to_demote.id,
                                    .role = META_VOTER,
                                    .lead = true};
    }
    return give_role(t[STAYING].to_demote.id, META_STANDBY);
}

struct member_step members_next(const struct meta_member *members,
                                size_t member_count,
                                const struct member_server *servers,
                                size_t server_count, uint32_t self,
                                unsigned voters_max)
{
    const struct member_server *own = server_of(servers, server_count, self);
    struct tally tallies[FITNESSES] = {{0}};
    bool is_calm = true;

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
        const struct candidate c = {
            s->id,
            votes_in_zone(members, member_count, servers, server_count,
                          s->zone),
            s->fit};
        if (s->in && s->heard && m == NULL) { /* first let it in */
            return give_role(s->id, META_SPARE);
        }
        if (s->in && s->heard && m->role == META_SPARE) { /* gets the log */
            return give_role(s->id, META_STANDBY);
        }
        count_in(&tallies[fitness_of(s)], c, votes(m), s->id == self);
        is_calm = is_calm && !(s->in && s->other_version) &&
                  (!votes(m) || (fitness_of(s) == STAYING && s->fit));
    }
    return next_vote(tallies, wanted_voters(servers, server_count, voters_max),
                     voters_max, is_calm);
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
