/* watch_reuse.h: notices that a recorder uses a file's name again.
 *
 * A clock that goes back repeats the latest names, and a counter that restarts
 * with the device repeats the first ones. So both are remembered, as hashes.
 * Only a few early names of each start are written to DATA/watch-names.
 *
 * That file holds up to 512 SHA-256 digests, cut to 8 bytes, the oldest first.
 * They are of keys, because another folder may come to use the same ones. One
 * entry for each folder has 4 bytes for its keys' beginning, and 4 for its
 * path. With --watch-leave, a name comes with a digest of the file's beginning,
 * by which a file that has only grown is told from a new one.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_REUSE_H
#define GODWIT_EDGE_WATCH_REUSE_H

struct account;
struct agent_config;
struct intake;
struct watch_name;
struct watch_reuse;
struct watched;

/* Keeps both arguments. */
struct watch_reuse *watch_reuse_new(const struct agent_config *c,
                                    struct intake *in);
void watch_reuse_free(struct watch_reuse *r);
/* Call at the start. Warns if the keys of the folder @dir were another's. */
void watch_reuse_check_folder(struct watch_reuse *r,
                              const struct watch_name *name, const char *dir);
/* Call when the stored file @f has been deleted, or, while it is still open,
 * when an original has been stored. */
void watch_reuse_note(struct watch_reuse *r, const struct watch_name *name,
                      const struct watched *f, struct account *account);

#endif
