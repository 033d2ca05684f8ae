/* meta_rebuild.h: rebuilds the catalogue with this server as the only voter.
 *
 * The server must be stopped. The source is a backup or, if the majority is
 * permanently lost, the server's own copy. The new folder is built completely
 * beside the old one and then replaces it; the old one is kept as
 * DIR.aside-<milliseconds>. The new catalogue starts a new era (meta_era.h) and
 * its log begins with a snapshot, so every other member must fetch a full copy.
 *
 * Threads: one, with exclusive use of the folder.
 */
#ifndef GODWIT_META_META_REBUILD_H
#define GODWIT_META_META_REBUILD_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/meta_backup.h"

struct err;

struct meta_rebuild {
    const char *dir; /* DATA/meta */
    uint8_t cluster[16];
    uint32_t server; /* 1 on a single server */
    /* Set in a cluster. The rebuilt catalogue must then list this server. */
    bool member;
    const char *from; /* a backup, or NULL to use the catalogue in dir */
    const struct root_keys *roots; /* keys to unseal the backup, or NULL */
    bool replace;                  /* a catalogue in dir may be set aside */
    /* The number of partitions in @dir; 0 takes it from the backup. */
    unsigned partitions;
    /* Out: log entries that were replayed onto the database. */
    uint64_t log_unread;
    uint64_t applied; /* out */
    uint64_t made_ms; /* out: when the backup was made */
    char *aside; /* out: the old folder's path, or NULL; the caller frees it */
};

/* Returns ERR_EXISTS if dir has a catalogue and @replace is false; ERR_MISMATCH
 * if the backup is from another cluster; ERR_PRECONDITION if the catalogue does
 * not list this server, or no longer does; ERR_NOT_FOUND if there is no
 * catalogue to recover; or an error of meta_backup_extract or meta_open.
 * Nothing is changed before the last step. */
int meta_rebuild(struct meta_rebuild *r, struct err *err);

/* Moves the folder aside, so that this server fetches the catalogue from
 * another server. */
int meta_set_aside(const char *dir, char **aside, struct err *err);

/* Finds any one folder that was set aside, or that a power cut left as DIR.new.
 * Sets *@aside to its path, which the caller must free(), or to NULL. */
int meta_find_aside(const char *dir, char **aside, struct err *err);

/* Opens a backup of all @partitions of the stopped server's catalogue in @dir.
 * With @log it includes the log entries not yet applied, which is correct if
 * this server is the only voter. @root is as in meta_backup_open. */
int meta_rebuild_backup(const char *dir, const struct meta_backup_info *who,
                        unsigned partitions, bool log, const uint8_t *root,
                        struct meta_backup **out, struct err *err);

#endif
