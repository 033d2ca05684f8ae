/* stream_writer.h: writes a stream to its drives, and never waits for one of
 * them without a deadline.
 *
 * Each drive has two threads. The fast one writes what a client may be waiting
 * for, and the slow one does all else. A fragment that fails or is late is
 * given up, and the stream goes on with the others.
 *
 * Threads: one at a time may append to a stream; any may call the rest.
 */
#ifndef GODWIT_STORE_MIRROR_STREAM_WRITER_H
#define GODWIT_STORE_MIRROR_STREAM_WRITER_H

#include "erasure/geometry.h"
#include "store/mirror/fragment.h"
#include "store/mirror/mirror_drive.h"

struct stream_writer;

/* The drive of each fragment; NULL where there is none. */
struct stream_drives {
    struct mirror_drive *of[GEOMETRY_SLOTS_MAX];
    /* The fast thread of the first drive writes for all. Where they share a
     * disk and nothing is synced, waking a thread costs more than its write. */
    bool together;
};

/* Begins to create the fragments, durably, on the slow threads. Only a journal
 * has its final name from the start. */
struct stream_writer *stream_create(const struct stream_head *head,
                                    const uint8_t root[ROOT_KEY],
                                    const struct stream_drives *drives);
/* The same for fragments that an existing stream lacks. It needs that stream's
 * @secret, and exactly its frames, because their nonces are used again. The
 * fragments get their final names from stream_finish, and one is enough for
 * stream_wait. */
struct stream_writer *stream_complete(const struct stream_head *head,
                                      const uint8_t root[ROOT_KEY],
                                      const uint8_t secret[SHARE_BYTES],
                                      const struct stream_drives *drives);
/* What was begun is still done. It accepts NULL. */
void stream_writer_free(struct stream_writer *w);

void stream_append(struct stream_writer *w, enum mirror_thread thread,
                   const void *frame, size_t len, bool sync);
/* Begins to sync the fragments that have been written to since their last sync.
 */
void stream_sync(struct stream_writer *w, enum mirror_thread thread);
/* Waits for all that was begun on @thread. Returns ERR_UNAVAILABLE if fewer
 * than k fragments are left. */
int stream_wait(struct stream_writer *w, enum mirror_thread thread,
                struct err *err);
/* Makes the stream durable, and then gives the fragments their final names. */
int stream_finish(struct stream_writer *w, struct err *err);
/* Gives up the fragment on the failed drive @d, if there is one, and closes its
 * file. */
void stream_leave_drive(struct stream_writer *w, const struct mirror_drive *d);

struct stream_state {
    struct stream_name name;
    uint64_t bytes; /* of its frames */
    int status;     /* of the first fragment that was given up */
    struct err why;
};
void stream_state(struct stream_writer *w, struct stream_state *out);

#endif
