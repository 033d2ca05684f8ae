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
};

struct survival survival_evaluate(const struct survival_facts *f);

#endif
