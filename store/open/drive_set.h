/* drive_set.h: which folders are this server's drives, and whether they are the
 * ones that it had.
 *
 * An empty folder becomes a drive by itself, because that is how a disk is
 * replaced. But a forgotten option also leads to empty folders, and what is
 * written there is lost when the right drives return. So DATA/drive-paths
 * records the folders, and a start with others needs --accept-new-drives.
 *
 * Threads: only the thread that starts the server.
 */
#ifndef GODWIT_STORE_DRIVE_SET_H
#define GODWIT_STORE_DRIVE_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cluster_held;
struct err;
struct store;

struct drive_paths {
    char **items;
    size_t count;
};

/* Decides which folder is which drive (drive_order.h), and sets
 * @store->drive_order. It also checks that each folder at a new path is the
 * drive that was at the old one. It changes no file, and its errors give
 * advice. */
int drive_set_arrange(struct store *store, struct err *err);

/* Returns the folders that the options name. After drive_set_arrange they are
 * in the order of the server's drives. */
struct drive_paths drive_paths(const struct store *store);
/* Gets the folders of the last start in @data; none if they were not recorded.
 */
int drive_paths_recorded(const char *data, struct drive_paths *out,
                         struct err *err);
/* For a stopped server: returns the folders that --drive names, or else those
 * of the last start, or else those below DATA/drives. */
struct drive_paths drive_paths_known(const struct store *store);
/* Records the folders, in the order of drive_paths. */
int drive_paths_record(const struct store *store, struct err *err);
void drive_paths_free(struct drive_paths *p);

/* Returns ERR_IO if a part of DATA may exist, but cannot be read. */
int drive_set_check_readable(const char *data, struct err *err);
bool drive_set_has_catalogue(const char *data);
/* Returns true if DATA holds no part of a store. */
bool drive_set_is_bare(const struct store *store);
/* Gets the drives that the folders hold, in the order of drive_paths. */
void drive_set_held(const struct store *store, struct cluster_held *out);

/* Returns the path of the file that marks a single server's @drive as removed.
 * The caller frees it. */
char *drive_set_removal_path(const char *data, size_t drive);
/* Like mounts_judge, for a single server. It also refuses to create the folder
 * of a removed drive. Any thread may call these two. */
int drive_set_judge_alone(void *data, const char *path, uint16_t *drive,
                          struct err *err);

/* These checks change no file, and return ERR_PRECONDITION with advice. */

/* Checks that DATA has a catalogue if the drives have been used with one. */
int drive_set_check_catalogue(const struct store *store, struct err *err);
/* Checks that at most @max of the first @had folders are empty. */
int drive_set_check_empty(const struct store *store, size_t had, size_t max,
                          struct err *err);

#endif
