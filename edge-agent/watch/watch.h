/* watch.h: files that come into folders become objects.
 *
 * A file that is renamed into a watched folder is complete and taken at once.
 * One that is written there is taken when no process has it open for writing
 * and its size and time have not changed for WATCH_STABLE_MS. Where the kernel
 * does not tell who has it open (file_lease.h), a writer must have closed it,
 * or nothing has changed for WATCH_QUIET_MS.
 *
 * Where the folder's mode allows it (watch_mode.h), a file is deleted after its
 * object is durable, and only if it is still as it was delivered; otherwise it
 * is delivered again. What a power cut leaves of a stored file is not
 * (watch_origin.h).
 *
 * Files are taken in order of age, and only if the spool has room for them.
 * Until then they wait where they are, as backlog. If deliveries cannot make
 * room for a file, it goes straight to the store (struct sync_files), and
 * younger ones may pass it.
 *
 * Names that begin with '.' or end in ".tmp" or ".part" are left alone, as are
 * unfinished downloads and all that is no plain file. The key is the prefix,
 * the folder's name (watch_name.h) and the file's path below the folder. If
 * that is taken, the file gets a key of its own (sync_own_key.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_H
#define GODWIT_EDGE_WATCH_H

#include <stdint.h>

#include "edge-agent/intake/unspooled.h"

struct agent_config;
struct err;
struct intake;
struct loop;
struct outages;
struct sync;
struct watch;

#define WATCH_OPEN_MAX 64 /* being read, or sharing a sync of the spool */
#define WATCH_STABLE_MS 2000
#define WATCH_QUIET_MS (60 * 1000)
#define WATCH_RETRY_MS 5000 /* between two looks for room */
/* While deliveries succeed, a file waits so long before anything is dropped. */
#define WATCH_GRACE_MS (60 * 1000)

struct watch_status {
    uint64_t taken, refused, waiting;
    uint64_t unstored; /* of those that wait; the others are being deleted */
    const char *question; /* for a folder's mode, or NULL; the watch owns it */
};

/* Watches the folders of --watch in @c, which it keeps, but leaves the files of
 * --tail alone. @sync may be NULL. Returns ERR_NOT_FOUND or ERR_IO if a folder
 * cannot be watched and never was, ERR_LIMIT, or ERR_BAD_INPUT, also if a file
 * of the agent would be taken. */
int watch_new(struct loop *loop, struct intake *in, struct sync *sync,
              const struct agent_config *c, struct watch **out,
              struct err *err);
void watch_free(struct watch *w);
void watch_status(const struct watch *w, struct watch_status *out);
/* Returns the complete files that are neither spooled nor delivered. */
struct unspooled watch_backlog(const struct watch *w);
/* Begins a flush of the files that are there now, unless they are being
 * written. */
void watch_flush(struct watch *w);
struct unspooled_debt watch_debt(const struct watch *w);
/* Adds the folders that cannot be read, or in which a file is stuck for another
 * reason than a full spool. */
void watch_outages(const struct watch *w, struct outages *out);

#endif
