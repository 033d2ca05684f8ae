/* diagnosis.h: the decision table of `godwit diagnose`. It chooses a server's
 * state, as docs/operate/RECOVER.md names it, and the remedy that loses least.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_DIAGNOSIS_H
#define GODWIT_CLI_DIAGNOSIS_H

#include "meta/backup/meta_backup.h"
#include "store/open/stopped.h"

struct json_node;

struct inspected_server {
    const char *data;
    struct sight sight;
    const struct json_node *status; /* NULL unless it runs, and answers */
    bool has_files;  /* DATA has files that only a working store leaves */
    bool is_ignored; /* it is no further server of this cluster */
};

struct evidence {
    const struct inspected_server *servers; /* this one, and then the others */
    size_t server_count;
    const struct json_node *findings; /* of this server's status */
    const char *address;              /* in its cluster, or NULL */
    bool has_peers;                   /* it finds its cluster by --peer */
    size_t other_drive_count;
    const struct meta_backup_info *backup; /* NULL if none is named */
    /* How far the backup's other partitions reach. */
    struct copy_reach backup_others[META_PARTITIONS_MAX - 1];
    int backup_status; /* of store_check_copy */
    int obstacle;      /* of store_obstacle */
};

enum remedy {
    REMEDY_NONE,
    REMEDY_OF_FINDING,
    REMEDY_FIX_DRIVE,
    REMEDY_HEAL,
    REMEDY_UNDO_RESTORE,
    REMEDY_RESUME,
    REMEDY_STOP,
    REMEDY_START_VOTERS,
    REMEDY_WAIT,
    REMEDY_FIX_ACCESS,
    REMEDY_FIX_OPTIONS,
    REMEDY_FIRST_START,
    REMEDY_CHOOSE_HISTORY,
    REMEDY_REJOIN,
    REMEDY_START_OTHERS,
    REMEDY_JOIN,
    REMEDY_START,
    REMEDY_STOP_OTHERS,
    REMEDY_MOUNT_DRIVE,
    REMEDY_FIX_MIRROR,
    REMEDY_PASS_BACKUP_KEY,
    REMEDY_RESTORE_BACKUP,
    REMEDY_USE_OTHER_SERVER,
    REMEDY_COMBINE_MIRRORS,
    REMEDY_NAME_DRIVES,
    REMEDY_RESTORE_MIRROR,
    REMEDY_RESTORE_PARTIAL_MIRROR,
    REMEDY_RECOVER,
    REMEDY_FIND_COPY,
};

/* Its pointers lead into the evidence, or to constants. */
struct diagnosis {
    const char *state;
    enum remedy remedy;
    const struct json_node *finding;    /* the one to deal with, or NULL */
    const struct inspected_server *led; /* another one with a leader, or NULL */
};

struct diagnosis diagnosis_of(const struct evidence *e);
/* Returns true if the catalogue is about to be restored or recovered, or waits
 * to be resumed. */
bool diagnosis_needs_ending(const struct diagnosis *d);

#endif
