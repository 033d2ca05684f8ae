/* survival.h: the one judgement of which losses the objects, the catalogue and
 * the root key would survive together. In doubt, the numbers are too low.
 *
 * survival_facts.h measures, and survival_text.h words the result for every
 * view.
 *
 * Threads: any; the function is pure.
 */
#ifndef GODWIT_STORE_SURVIVAL_H
#define GODWIT_STORE_SURVIVAL_H

#include "store/health/survival_facts.h"

/* How many may fail at once, whichever they are. The numbers are alternatives.
 * The loss of so many servers or zones also leaves a quorum. */
struct tolerance {
    unsigned drives, disks, servers, zones;
};

/* What can fail as a whole. */
enum failure_scope { SCOPE_DRIVE, SCOPE_SERVER, SCOPE_ZONE, SCOPES };

/* Why the drives could not replace all data folders. */
enum restore_obstacle {
    OBSTACLE_NONE,
    OBSTACLE_UNKNOWN, /* a server has not answered */
    OBSTACLE_SHARDS,
    OBSTACLE_NESTED_DRIVES,
    OBSTACLE_MIRROR,
    OBSTACLE_ROOT_KEY,
};

struct survival {
    struct tolerance store;
    struct map_survival objects; /* without the catalogue and the key */
    enum restore_obstacle obstacle;
    unsigned drives_with_data_folders; /* 0 if there is an obstacle */
    /* How many of each scope may be away while all downloads, or all uploads,
     * succeed. Such an upload survives the loss of one more drive. */
    unsigned keeps_reading[SCOPES], keeps_writing[SCOPES];

    /* The rest says why the numbers are not higher. */
    bool is_uncertain; /* shards may be missing on drives that work */
    bool has_lost_data;
    bool is_distributed; /* over several servers */
    unsigned drives_down;
    unsigned drives_per_disk; /* at most */
    bool shards_share_drives;
    bool shards_share_servers; /* so that one server has too many */
    bool catalogue_limits_disks;
    bool quorum_has_no_spare;
    bool key_needs_copy;
    /* It is uncertain, but only missing shards could make the next lost drive
     * lose data. */
    bool layout_spares_a_drive;
};

struct survival survival_evaluate(const struct survival_facts *f);

/* Returns true if a quorum remains when the server with the index @server
 * stops. */
bool survival_keeps_quorum(const struct survival_facts *f, size_t server);

/* Returns a number below f->server_count that is the same for all servers in
 * one domain of @scope, which is not SCOPE_DRIVE. It is the index of one. */
size_t survival_domain_of(const struct survival_facts *f,
                          enum failure_scope scope, size_t server);
/* Returns, for each domain of @scope, how many writable drives @map has there.
 * It sets *@count to the array's length. The caller frees the array. */
unsigned *survival_drives_by_domain(const struct survival_facts *f,
                                    const struct placement_map *map,
                                    enum failure_scope scope, size_t *count);
/* Returns how many domains of @scope have a server with the role gateway. */
unsigned survival_gateway_domains(const struct survival_facts *f,
                                  enum failure_scope scope);

#endif
