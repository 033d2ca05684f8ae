/* sync_live.h: sends gathered readings at once while somebody follows them.
 *
 * It has a connection of its own. While nobody follows, a long poll waits there
 * for that to change. Otherwise each request carries the newest pieces, and its
 * answer says whether to go on. A device without new pieces asks that now and
 * then. Nothing is sent again after a failure, because the spool delivers every
 * reading anyway.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_LIVE_H
#define GODWIT_EDGE_SYNC_LIVE_H

#include <stdint.h>

struct edge_tls_trust;
struct json_writer;
struct sync;
struct sync_live;
struct uplink_options;

struct sync_live *sync_live_new(struct sync *s, const struct uplink_options *o);
void sync_live_free(struct sync_live *l);
/* Begins whatever is due. Call it after the deliveries have had their turn. */
void sync_live_pump(struct sync_live *l);
/* Closes the connection. The next one uses @trust. */
void sync_live_reset(struct sync_live *l, struct edge_tls_trust *trust);

[[nodiscard]] uint64_t sync_live_traffic(const struct sync_live *l);
/* Writes members of the status. */
void sync_live_put(const struct sync_live *l, struct json_writer *w);

#endif
