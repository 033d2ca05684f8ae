/* survival_facts.h: where the shards, the catalogue and the root key are, as
 * all servers report it. cluster/topics.h gives the bytes.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_SURVIVAL_FACTS_H
#define GODWIT_STORE_SURVIVAL_FACTS_H

#include "cluster/survey.h"
#include "erasure/map_list.h"

struct health;
struct store;

/* The numbers of both enums are sent to other servers. */
enum survival_drive_flag {
    SURVIVAL_WORKS = 1,
    SURVIVAL_HANGS = 2,
    SURVIVAL_READ_ONLY = 4,
    SURVIVAL_NESTED = 8, /* it lies inside the data folder */
    SURVIVAL_HAS_SHARE = 16,
    SURVIVAL_FULL = 32, /* the server that asks sets it */
};

enum survival_key_flag {
    SURVIVAL_KEY_EXISTS = 1,
    SURVIVAL_KEY_CONFIRMED = 2,
    SURVIVAL_KEY_PROVIDED = 4,
};

struct survival_server {
    uint32_t id; /* 0 without a cluster */
    bool answered, votes;
    uint16_t zone;
    const char *name, *zone_name; /* NULL without a cluster */
    bool lacks_gateway_role, lacks_meta_role;
    uint64_t data_disk;
    /* The fewest lost drives that can break its mirror of the catalogue. It is
     * 0 if that mirror would not outlast the data folder anyway. */
    unsigned mirror_fatal_losses;
    unsigned key_flags;
    /* So many shares of the same round yield the root key. */
    unsigned share_threshold;
    uint64_t share_round;
};

struct survival_drive {
    uint16_t id;
    uint16_t server; /* an index into the servers */
    uint64_t disk;
    unsigned flags;
};

struct survival_facts {
    struct survival_server *servers;
    size_t server_count;
    struct survival_drive *drives; /* of the servers that have answered */
    size_t drive_count;
    size_t drives_expected;
    const struct map_list *maps;
    struct survey shards;
    bool doubts_global_parity; /* see struct proof_state */
    bool slots_are_moving;
    bool catalogue_is_full; /* on any server */
    uint32_t groups_lost;   /* awaited drives do not count as lost here */
};

extern const struct topic survival_facts_topic;

/* Asks all servers, and blocks as measured_gather does. @out borrows from
 * @health. */
void survival_facts_gather(struct store *store, const struct health *health,
                           struct survival_facts *out);
void survival_facts_free(struct survival_facts *f);

#endif
