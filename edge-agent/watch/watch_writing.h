/* watch_writing.h: observes when a recorder begins and ends a file.
 *
 * A file's own times go by the device's clock, which may be set while a clip is
 * written or fall back after a power cut. FAT rounds them, and some file
 * systems have no time of birth. So the agent notes, in times since the boot,
 * when it sees a file created and closed. DATA/watch-writing has the files that
 * were open for WATCH_WRITING_MIN_MS and are not stored yet. In between, the
 * agent looks whether each file grows (watch_growth.h).
 *
 * Nothing is observed unless the device keeps recordings.
 *
 * DATA/watch-writing holds "GWWW", the version 1, the entries and a CRC32C. An
 * entry has the identity of the file's origin (u64), an epoch of the ring
 * (u32), the beginning and the end in ms since that boot (i64 each), and 1 if
 * the file was closed without a pause before (u8).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_WRITING_H
#define GODWIT_EDGE_WATCH_WRITING_H

#include "edge-agent/ring/timebase.h"
#include "edge-agent/watch/watch_tree.h"

struct intake;
struct intake_duration;
struct watch_writing;

#define WATCH_WRITING_MAX 128 /* then the oldest is forgotten */
/* A file that is written faster, or whose last change is older at its close,
 * was copied and not recorded. */
#define WATCH_WRITING_MIN_MS 2000
#define WATCH_WRITING_IDLE_MS 3000

/* Keeps all arguments. */
struct watch_writing *watch_writing_new(struct loop *loop, struct intake *in,
                                        const char *data);
void watch_writing_free(struct watch_writing *w);

/* Each of these takes the file @name below the folder @root. */
void watch_writing_created(struct watch_writing *w, const char *root,
                           const char *name);
/* An old file has been written to, and may have been truncated. */
void watch_writing_reused(struct watch_writing *w, const char *root,
                          const char *name);
void watch_writing_note(struct watch_writing *w, const char *root,
                        const char *name, const struct stat *st,
                        enum watch_event event);
/* Returns false unless the file's period was observed. One that is still open,
 * or was so when the agent stopped, ends with its last change. */
bool watch_writing_period(struct watch_writing *w, const char *root,
                          const char *name, const struct stat *st,
                          struct intake_duration *out);
/* Returns true if the file was seen to begin and to grow, and not to be closed.
 * That tells of a writer where no lease does. A new link does not grow. */
bool watch_writing_is_open(struct watch_writing *w, const struct stat *st);
/* Call when the file is stored. One that is still open may go on, and stays. */
void watch_writing_forget(struct watch_writing *w, const char *root,
                          const char *name, const struct stat *st);

#endif
