/* stream_reader.h: reads a stream's frames from any k of its fragments.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_STORE_MIRROR_STREAM_READER_H
#define GODWIT_STORE_MIRROR_STREAM_READER_H

#include "store/mirror/folder.h"

struct stream_reader;

/* The folders in which fragments are looked for, and what was found there. */
struct mirror_folders {
    const char *dirs[MIRROR_FOLDERS_MAX];
    size_t count;
    struct listing listing;
    const struct root_keys *roots;
};

/* Gets the head from any fragment of @s. */
int stream_peek(const struct mirror_folders *f, const struct listed *s,
                struct stream_head *out, struct err *err);
/* Returns ERR_UNAVAILABLE for too few fragments, and ERR_DENIED if the stream's
 * root key is missing. */
int stream_open(const struct mirror_folders *f, const struct listed *s,
                struct stream_reader **out, struct err *err);
void stream_reader_free(struct stream_reader *r); /* accepts NULL */
const struct stream_head *stream_head_of(const struct stream_reader *r);
/* Returns the SHARE_BYTES of the secret that the fragments share. */
const uint8_t *stream_secret_of(const struct stream_reader *r);
/* Returns a bit for each slot whose fragment was found in one of the @folders.
 */
uint32_t stream_slots_in(const struct stream_reader *r, uint64_t folders);

/* Gets the next frame, which is valid until the next call. Returns false where
 * fewer than k fragments have it intact: at the end, or after a torn write. */
bool stream_next(struct stream_reader *r, const uint8_t **frame, size_t *len);
/* From now on all fragments are checked, not only k of them. */
void stream_check_all(struct stream_reader *r);
/* After the last frame: were all listed fragments intact, and did they end
 * there?
 */
bool stream_was_whole(const struct stream_reader *r);

#endif
