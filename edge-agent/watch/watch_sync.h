/* watch_sync.h: syncs what a power cut must not undo in watched folders.
 *
 * The removal of stored files is synced only before their objects could be
 * forgotten, so that many files share that. Their contents mostly never reach
 * the flash. They are synced only where watch_origin.h cannot help.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_SYNC_H
#define GODWIT_EDGE_WATCH_SYNC_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct watched;

#define WATCH_SYNC_FOLDERS_MAX 32 /* then they are synced early */

/* Starts zeroed. Nothing is held open, so a card can be unmounted. */
struct watch_sync {
    size_t count;
    struct changed_folder {
        const char *root;
        char *path; /* below it, with a slash at its end; or "" */
    } folders[WATCH_SYNC_FOLDERS_MAX];
    dev_t device;       /* that was last synced as a whole ... */
    uint64_t synced_ms; /* ... from this time on; monotonic */
};

/* Notes that the stored file @name has left the folder @root, which it keeps.
 */
void watch_sync_note(struct watch_sync *s, const char *root, const char *name);
/* Syncs the noted folders. @arg is a struct watch_sync. */
void watch_sync_folders(void *arg);
/* Makes the contents of the open file @f durable. One sync serves for the
 * @others too, which wait behind it, if they are many. */
void watch_sync_file(struct watch_sync *s, const struct watched *f,
                     size_t others);

#endif
