/* playlist.h: lists the clips of a period so that they play as one film.
 *
 * Segments of a stream give a playlist of HLS (RFC 8216). That cannot hold
 * complete files, so they give a script for FFmpeg's concat demuxer.
 *
 * Only the sealed content tells whether a transport stream continues the
 * timestamps of the one before. So each is marked as a discontinuity, which a
 * player accepts in both cases.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_PLAYLIST_H
#define GODWIT_CLI_PLAYLIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

struct playlist_clip {
    const char *key;
    uint64_t begin_ms, end_ms; /* 0: not known */
    uint64_t taken_ms; /* by the agent, which pairs segments by this order */
};

struct playlist {
    const struct playlist_clip *clips; /* the oldest first */
    size_t count;
    const struct playlist_clip *inits; /* initialization segments */
    size_t init_count;
    char *(*link)(void *arg, const char *key); /* the caller frees it */
    void *arg;
    bool mp4_are_fragments; /* and not complete files */
};

/* Returns true for a segment in fragmented MP4. */
bool playlist_needs_init(const struct playlist *p, const char *key);
/* Returns true if @len first bytes of a file are those of such a segment. */
bool playlist_is_fragment(const uint8_t *bytes, size_t len);
/* Returns the initialization segment that has this key itself, or NULL. */
const struct playlist_clip *playlist_find_init(const struct playlist *p,
                                               const char *key);
/* Returns the initialization segment that @clip needs, or NULL. */
const struct playlist_clip *playlist_init_of(const struct playlist *p,
                                             const struct playlist_clip *clip);
/* Returns why the film may not be what its user expects, or NULL. */
const char *playlist_warning(const struct playlist *p);
/* It leaves out what is no video. ERR_NOT_FOUND: nothing is left, or a segment
 * lacks its initialization. ERR_BAD_INPUT: the clips are of several kinds. */
int playlist_write(const struct playlist *p, struct buf *out, struct err *err);

#endif
