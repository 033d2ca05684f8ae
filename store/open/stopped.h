/* stopped.h: operations on a store whose server is stopped.
 *
 * Threads: one.
 */
#ifndef GODWIT_STORE_STOPPED_H
#define GODWIT_STORE_STOPPED_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/backup/copy_order.h"
#include "meta/command/partition.h"
#include "meta/restore/survivor.h"
#include "store/mirror/prospect.h"

struct config_list;
struct err;
struct meta_backup_info;
struct meta_rebuild;
struct server_options;

/* Implements `godwit verify`: checks the database and every shard of every
 * object, passes one line per defect to @report, and counts them in *@defects.
 * With @repair it rebuilds what it can. On a cluster member it checks only the
 * local drives, and repairs nothing. */
int store_verify(const struct server_options *options, bool repair,
                 void (*report)(void *arg, const char *line), void *arg,
                 uint64_t *defects, struct err *err);

/* ---- the catalogue of a stopped server: `godwit catalogue` ----
 * These functions use only the option --data and the options for the root key.
 * They return ERR_LOCKED if the server is running; meta/restore/meta_rebuild.h
 * describes the other errors. */

/* Writes a backup of the catalogue to the file @output. The backup is encrypted
 * with the root key, unless the option --master-key is "none". Returns
 * ERR_PRECONDITION if the backup is to be encrypted but there is not exactly
 * one root key. */
int store_catalogue_backup(const struct server_options *o, const char *output,
                           struct meta_backup_info *info, struct err *err);
/* Rebuilds the catalogue from the backup @r->from. If no backup is given, the
 * function rebuilds from this server's copy of the catalogue instead. The
 * caller sets @r->from and @r->replace, and with @r->source also @r->cluster.
 * This function fills in the output fields of @r. */
int store_catalogue_rebuild(const struct server_options *o,
                            struct meta_rebuild *r, struct err *err);
/* The same from the mirror on the drives, as from_drives.h describes. It also
 * uses the option --drive, and needs @r->confirm. */
int store_catalogue_from_drives(const struct server_options *o,
                                const struct config_list *others,
                                struct meta_rebuild *r, struct err *err);
/* Renames the catalogue's folder, so that the server fetches a new copy from
 * the other servers at its next start. *@aside receives the new path. */
int store_catalogue_rejoin(const char *data, char **aside, struct err *err);

/* What a server's folders show. */
struct sight {
    enum {
        SIGHT_RUNNING, /* then only @cluster and @server are set */
        SIGHT_UNREADABLE,
        SIGHT_MISSING,
        SIGHT_DAMAGED,
        SIGHT_BEHIND, /* the drives have changes that the catalogue lacks */
        SIGHT_SOUND,
    } state;
    struct err why;          /* the catalogue cannot be read */
    bool member;             /* DATA has the identity of a cluster's server */
    uint32_t server;         /* the id in that identity, or 0 */
    uint8_t cluster[16];     /* of DATA or its drives, or zeros */
    bool outdated, diverged; /* as in survivor_end, for any partition */
    struct survivor_end own; /* of the first partition */
    /* How far the other partitions reach. The unused items are zero. */
    struct copy_reach others[META_PARTITIONS_MAX - 1];
    struct prospect mirror;
    bool has_drives, has_mirror; /* of its own */
    struct err unseen;     /* names a drive that cannot be seen, or is "" */
    struct err foreign;    /* names a drive of another store, or is "" */
    unsigned others_empty; /* drives of other servers */
    bool others_run;
};
/* Looks at a server, which may be running, and at the drives of @others. It
 * takes no lock and changes nothing. */
void store_sight(const struct server_options *o,
                 const struct config_list *others, struct sight *out);
/* Compares the catalogues of two stopped servers in all partitions. It is a
 * pure function. */
enum copy_order store_sight_order(const struct sight *a, const struct sight *b);

/* Makes a start's checks of what lies beside a usable catalogue, and changes
 * nothing. Returns ERR_MISMATCH for the wrong drives, ERR_IO for a file that
 * may not be read, and ERR_PRECONDITION with a remedy for the rest. */
int store_obstacle(const struct server_options *o, const struct sight *sight,
                   struct err *err);
bool store_ids_differ(const uint8_t a[16], const uint8_t b[16]); /* if known */
/* Returns ERR_MISMATCH if the intact @copy is of another store, and ERR_DENIED
 * if the options lack its root key. */
int store_check_copy(const struct server_options *o, const struct sight *sight,
                     const struct meta_backup_info *copy, struct err *err);

#endif
