/* members.h: who should vote in the catalogue.
 *
 * Every server is a member of the catalogue and gets its log, so that it can
 * be asked for reads; of those with the meta role CLUSTER_VOTERS (three until
 * there are five) vote, and the others stand by. A voter that is
 * not heard gives its vote to a standby that is; a removed server leaves. An
 * even number of voters gains nothing, so the second server stands by until
 * there is a third.
 *
 * A new vote goes to the zone with the fewest, and a spare one is taken from
 * the zone with the most. While all voters are well, a vote also moves to even
 * the zones out.
 *
 * A server that is being drained will be removed, and then nobody listens to it
 * any more. So it gives its vote to one that stays, and the servers that stay
 * become a majority of the voters. A successor is always promoted first.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLUSTER_MEMBERS_H
#define GODWIT_CLUSTER_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/meta.h"

struct member_server {
    uint32_t id;
    bool in;      /* was not removed */
    bool meta;    /* and has the role */
    bool heard;   /* lately */
    bool leaving; /* is being drained */
    uint16_t zone;
    bool fit;           /* has caught up, and could lead */
    bool other_version; /* than the leader, so an upgrade is under way */
};

struct member_step {
    uint32_t server; /* 0: nothing to do */
    enum meta_role role;
    bool remove;
    bool lead; /* this voter is to lead, so that it can demote the leader */
};

/* The next single change that leads from @members (as the catalogue's
 * configuration has them) to who should be; @self leads and is never demoted
 * here. One that was itself removed changes nothing. */
struct member_step members_next(const struct meta_member *members,
                                size_t member_count,
                                const struct member_server *servers,
                                size_t server_count, uint32_t self,
                                unsigned voters_max);

/* Returns how many of @with_role servers with the role meta vote. */
unsigned members_voters_among(unsigned with_role, unsigned voters_max);

bool members_votes(const struct meta_member *members, size_t count,
                   uint32_t server);

/* Returns true if the servers that are in and heard are a majority of the
 * voters. This must hold after every change. */
bool members_have_quorum(const struct meta_member *members, size_t member_count,
                         const struct member_server *servers,
                         size_t server_count);

/* The voter that should lead partition @partition; 0: there is none. */
uint32_t members_lead(const struct meta_member *members, size_t count,
                      unsigned partition);

#endif
