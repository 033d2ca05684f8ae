/* readonly_playlist.h: makes the link to an HLS playlist playable.
 *
 * A player resolves the playlist's relative URIs without the link's signature.
 * So each gets a signature of its own, which ends when the link does. Only URIs
 * in or below the playlist's folder get one, because whoever has written the
 * playlist may have no right to others.
 *
 * Source: RFC 8216, section 4.
 * Threads: the connection's, which it blocks.
 */
#ifndef GODWIT_GATEWAY_READONLY_PLAYLIST_H
#define GODWIT_GATEWAY_READONLY_PLAYLIST_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct readonly_options;
struct request;

/* Returns true if the authenticated @r is a presigned GET of a playlist. */
bool readonly_playlist_is_asked(const struct request *r);
/* Replies with the whole signed playlist, which is the open @object. */
int readonly_playlist(struct request *r, const struct readonly_options *o,
                      void *object, uint64_t size, struct err *err);

#endif
