/* watch_reuse.h: notices that a recorder uses a file's name again.
 *
 * A clock that goes back repeats the latest names, and a counter that restarts
 * with the device repeats the first ones. So both are remembered, as hashes.
 * Only a few early names of each start are written to DATA/watch-names.
 *
 * That file holds up to 512 SHA-256 digests, cut to 8 bytes, the oldest first.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_REUSE_H
#define GODWIT_EDGE_WATCH_REUSE_H

struct account;
struct agent_config;
struct intake;
struct watch_reuse;
struct watched;

/* Keeps both arguments. */
struct watch_reuse *watch_reuse_new(const struct agent_config *c,
                                    struct intake *in);
void watch_reuse_free(struct watch_reuse *r);
/* Call when the stored file @f has been deleted. That happens once, however
 * often the file was extended and delivered. */
void watch_reuse_note(struct watch_reuse *r, const struct watched *f,
                      struct account *account);

#endif
