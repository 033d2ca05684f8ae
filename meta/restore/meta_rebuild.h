/* meta_rebuild.h: rebuilds the catalogue with this server as the only voter.
 *
 * The server must be stopped. The catalogue is rebuilt from a backup or, if a
 * majority of the voters is permanently lost, from the server's own copy. The
 * new catalogue folder is built completely beside the old folder and then
 * replaces it. The old folder is kept as DIR.aside-<milliseconds>. The new
 * catalogue gets a new generation number, called its era (meta_era.h), and its
 * log begins with a snapshot. So every other member must fetch a full copy. It
 * also starts with deletion paused (meta/restore/new_era.h), and gets the
 * erasures of the catalogues that it replaces (meta/restore/lost_erasures.h),
 * and the access of the newest (meta/restore/access_source.h).
 *
 * Threads: one, with exclusive use of the folder.
 */
#ifndef GODWIT_META_RESTORE_META_REBUILD_H
#define GODWIT_META_RESTORE_META_REBUILD_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/backup/meta_backup.h"

struct backup_root;
struct buf;
struct err;
struct meta_point;
struct meta_source;
struct root_keys;

/* Gets the times of a version's first and last reading, if it has any. */
typedef bool (*meta_readings_span_f)(const char *name, const void *attrs,
                                     size_t len, uint64_t *first_ms,
                                     uint64_t *last_ms);

struct meta_rebuild {
    const char *dir; /* DATA/meta */
    uint8_t cluster[16];
    /* This server's id, which is 1 on a standalone server. */
    uint32_t server;
    /* Set this if the server belongs to a cluster. The rebuild then fails
     * unless the catalogue lists this server, or predates the cluster that this
     * server has founded. */
    bool member;
    /* The path of a backup, or NULL to rebuild from the catalogue in @dir. */
    const char *from;
    /* If set, it is read instead of a backup, and @from is only its name. */
    const struct meta_source *source;
    bool from_mirror; /* the @source is the drives' mirror */
    /* Set this if the drives' mirror may know more than the catalogue in @dir.
     * The store then sets @mirror, whose erasures are carried over, too. */
    bool asks_mirror;
    const struct meta_source *mirror;
    bool mirror_read; /* Output: @mirror was read, and is not older. */
    /* Unless 0, the @source is read only up to this time. The rebuild then
     * fails with ERR_PRECONDITION, after @confirm, where going_back.h says so.
     * With @incomplete, a time before the source's beginning is moved there. */
    uint64_t until_ms;
    bool incomplete;    /* as in going_back_judge */
    bool revives_users; /* access comes from the backup too */
    /* They decrypt the backup, and the server will have them all. May be NULL.
     */
    const struct root_keys *roots;
    meta_readings_span_f readings_span;
    /* Allows an existing catalogue in @dir to be renamed and replaced. */
    bool replace;
    bool dry_run; /* @confirm will end the rebuild */
    /* The number of partitions in @dir, or 0 to use the number in the
     * backup. */
    unsigned partitions;
    /* The points that this server's drives have seen, as far as they are known.
     */
    const struct meta_point *seen;
    size_t seen_count;
    bool unmirrored; /* a drive says that its mirror was not kept */
    /* If set, this is called before anything changes, with lines that say what
     * would be undone. An error ends the rebuild, but a refusal of @until_ms is
     * returned in its place. The outputs are set by then, except for @aside. */
    int (*confirm)(const struct meta_rebuild *r, const char *report,
                   struct err *err);
    /* If set, this is called once nothing can refuse the rebuild any more, and
     * before the catalogue is replaced. */
    int (*prepare)(const struct meta_rebuild *r, struct err *err);
    void *arg;
    /* If set, it gets a u32 for each server that belongs to the cluster
     * according to the result. It is filled before @confirm. */
    struct buf *servers;
    bool exists; /* Output: @dir has a catalogue. */
    bool behind; /* Output: the drives have seen changes that the result lacks.
                  */
    /* Output: the number of log entries that were replayed onto the
     * database. */
    uint64_t log_unread;
    uint64_t applied; /* Output: the last log entry that the result has. */
    /* Output: the time at which the backup was made. */
    uint64_t made_ms;
    /* Output: the path to which the old catalogue folder was renamed, or NULL.
     * The caller frees the path. */
    char *aside;
};

/* Rebuilds the catalogue as @r describes. The existing folder stays unchanged
 * until the last step.
 *
 * Returns ERR_EXISTS if @dir has a catalogue and @replace is false, and
 * ERR_MISMATCH if the backup is from another cluster. Returns ERR_PRECONDITION
 * if this server is missing from the catalogue or was removed, and
 * ERR_NOT_FOUND if there is no catalogue to recover. It can also return an
 * error of meta_backup_extract or meta_open. */
int meta_rebuild(struct meta_rebuild *r, struct err *err);

/* Removes the folders beside @dir that a rebuild only made to look at them,
 * and the links to old catalogues that are gone. */
void meta_remove_trials(const char *dir);

/* Renames the catalogue folder @dir, so that this server fetches a new copy of
 * the catalogue from another server. Its erasures wait for the next start. Sets
 * *@aside to the path of the renamed folder. */
int meta_set_aside(const char *dir, unsigned partitions, char **aside,
                   struct err *err);

/* Looks for a leftover catalogue folder next to @dir. A leftover is either an
 * old catalogue folder that was renamed ("set aside"), or the folder DIR.new
 * from a rebuild that a power cut interrupted. Sets *@aside to the path of one
 * such folder, or to NULL if there is none. The caller frees the path. */
int meta_find_aside(const char *dir, char **aside, struct err *err);

/* Like meta_backup_open, but backs up all @partitions of a stopped server's
 * catalogue in @dir. With @log, the backup also includes the log entries that
 * were not yet applied. Set @log only if this server is the only voter, because
 * otherwise those entries might be uncommitted. Without @root, the backup is
 * not encrypted. */
int meta_rebuild_backup(const char *dir, const struct meta_backup_info *who,
                        unsigned partitions, bool log, struct backup_root *root,
                        struct meta_backup **out, struct err *err);
/* The same for the one partition in the folder @dir, which must be writable. */
int meta_rebuild_backup_one(const char *dir, const struct meta_backup_info *who,
                            bool log, struct backup_root *root,
                            struct meta_backup **out, struct err *err);

#endif
