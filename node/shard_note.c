/* The note of a drive that is in use: any thread sets it, and the writer writes
 * it (node/drive_note.h). */
#include "node/shard_store_private.h"

#include "base/clock.h"
#include "node/drive_identity.h"

int note_attach(struct shard_store *s, const struct volume *v, struct err *err)
{
    struct drive_note file;
    struct buf bytes = {0};
    int status = drive_note_read(s->ops, s->path, &file, &bytes, err);

    if (status != 0) {
        buf_free(&bytes);
        return status;
    }
    pthread_mutex_lock(&s->mutex);
    buf_free(&s->note);
    s->note = bytes;
    s->note_file = file;
    s->note_changed = s->note_sync = false;
    s->noted.attachment++;
    s->noted.was_empty = v->shards == 0;
    pthread_mutex_unlock(&s->mutex);
    return 0;
}

bool note_flush(struct shard_store *s)
{
    bool sync = s->note_sync;
    struct buf bytes = {0};
    struct err err = {{0}};
    int status;

    if (!s->note_changed || s->state == DRIVE_FAILED) {
        return false;
    }
    buf_append(&bytes, s->note.data, s->note.len);
    s->note_changed = s->note_sync = false;
    s->writer_busy = true;
    pthread_mutex_unlock(&s->mutex);
    /* Another disk may have been mounted in the folder's place. */
    status = store_check_folder(s, &err);
    if (status == 0) {
        status = drive_note_write(s->ops, s->path, &s->note_file, &bytes, sync,
                                  &err);
    }
    buf_free(&bytes);
    pthread_mutex_lock(&s->mutex);
    s->writer_busy = false;
    pthread_cond_broadcast(&s->quiet_cond);
    if (status == 0) {
        s->written_ms = clock_mono_ms();
    }
    /* A full or read-only disk takes no shards either, and gets the next note.
     */
    if (store_is_fatal(status)) {
        store_fail_locked(s, &err);
    }
    return true;
}

bool shard_store_note(struct shard_store *s, struct shard_note *out,
                      struct buf *bytes)
{
    bool works;

    pthread_mutex_lock(&s->mutex);
    works = s->state != DRIVE_FAILED;
    *out = s->noted;
    if (works && bytes != NULL) {
        buf_append(bytes, s->note.data, s->note.len);
    }
    pthread_mutex_unlock(&s->mutex);
    return works;
}

void shard_store_set_note(struct shard_store *s, uint64_t attachment,
                          const struct buf *bytes, bool sync)
{
    pthread_mutex_lock(&s->mutex);
    if (attachment == s->noted.attachment) {
        buf_clear(&s->note);
        buf_append(&s->note, bytes->data, bytes->len);
        s->note_changed = true;
        s->note_sync = s->note_sync || sync;
        pthread_cond_signal(&s->writer_cond);
    }
    pthread_mutex_unlock(&s->mutex);
}
