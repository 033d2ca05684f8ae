/* Remembers which shards of a drive were found damaged, until they are written
 * again or deleted.
 *
 * The mark is in the index. The file "damaged" repeats the keys, because a
 * scrub may take weeks to find the same damage again after a restart. The file
 * "damage-count" outlasts the repairs too, because a growing count is how an
 * operator recognizes a failing disk.
 *
 * Each record of "damaged" names a shard:
 *
 *   offset  size  field
 *        0     8  chunk id, hi
 *        8     8  chunk id, lo
 *       16     4  slot
 *       20     4  CRC32C of bytes 0..19
 *
 * Records are appended within a second, if the drive takes writes. A record
 * with a wrong checksum is ignored. The file is removed when all these shards
 * have been rebuilt or deleted.
 */
#include "node/shard_store_private.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "node/drive_identity.h"

#define FILE_NAME "damaged"
#define RECORD_BYTES 24
#define RECORDS_AT_ONCE 256
#define COUNT_NAME "damage-count"
#define COUNT_BYTES 12

/* The callback runs under the mutex, so that no call is under way after
 * shard_store_on_bad(s, NULL, NULL). */
void store_report_bad(struct shard_store *s, const struct segment *g,
                      const struct segment_entry *e)
{
    const struct shard_info bad = {
        .key = e->key, .group = e->group, .length = e->length};

    pthread_mutex_lock(&s->mutex);
    if (s->volume != NULL && !volume_is_superseded(s->volume, g, e) &&
        volume_mark_damaged(s->volume, &e->key) && s->on_bad != NULL) {
        s->on_bad(s->on_bad_arg, &bad);
    }
    pthread_mutex_unlock(&s->mutex);
}

static void encode(const struct shard_key *key, uint8_t out[RECORD_BYTES])
{
    store_u64(out, key->hi);
    store_u64(out + 8, key->lo);
    store_u32(out + 16, key->slot);
    store_u32(out + 20, crc32c(0, out, 20));
}

static void mark_record(struct volume *v, const uint8_t in[RECORD_BYTES])
{
    struct shard_key key = {load_u64(in), load_u64(in + 8), in[16]};

    if (load_u32(in + 20) == crc32c(0, in, 20)) {
        volume_mark_damaged(v, &key);
    }
}

static int mark_records(struct volume *v, struct drive_file *file,
                        struct err *err)
{
    uint8_t records[RECORDS_AT_ONCE * RECORD_BYTES];
    struct iovec iov = {records, sizeof records};
    size_t got = sizeof records;

    for (uint64_t at = 0; got == sizeof records; at += got) {
        int status = v->ops->read(v->ops->data, file, &iov, 1, at, &got, err);
        if (status != 0) {
            return status;
        }
        for (size_t i = 0; i + RECORD_BYTES <= got; i += RECORD_BYTES) {
            mark_record(v, records + i);
        }
    }
    return 0;
}

int damage_load(struct shard_store *s, struct volume *v, struct err *err)
{
    const struct drive_ops *ops = v->ops;
    size_t found_by_recovery = v->unsaved_count;
    struct drive_file *file;
    int status = ops->open(ops->data, v->dir, FILE_NAME, 0, &file, err);

    if (status == ERR_NOT_FOUND) {
        return 0;
    }
    if (status == 0) {
        status = mark_records(v, file, err);
        ops->close(ops->data, file);
    }
    v->unsaved_count = found_by_recovery;
    v->has_damage_file = true;
    /* It may name shards that are not marked now. */
    v->keeps_damage_file = status != 0 || v->has_unread;
    return store_tolerate(s, FILE_NAME, status, err);
}

int damage_load_count(struct shard_store *s, bool is_new, struct err *err)
{
    uint8_t record[COUNT_BYTES] = {0};
    struct iovec iov = {record, sizeof record};
    uint64_t saved = 0, unsaved;
    int status = store_read_small_file(s, COUNT_NAME, iov, err);

    if (status != 0) {
        return status;
    }
    if (load_u32(record + 8) == crc32c(0, record, 8)) {
        saved = load_u64(record);
    }
    pthread_mutex_lock(&s->mutex);
    CHECK(s->count_corrupt >= s->saved_corrupt);
    unsaved = is_new ? 0 : s->count_corrupt - s->saved_corrupt;
    s->saved_corrupt = MIN(saved, INT64_MAX); /* so the count cannot wrap */
    s->count_corrupt = s->saved_corrupt + unsaved;
    pthread_mutex_unlock(&s->mutex);
    return 0;
}

/* Another disk may have been mounted in the folder's place, and must stay
 * empty. */
static int open_own(struct shard_store *s, const char *name,
                    struct drive_file **out)
{
    int rc = store_check_folder(s, NULL);

    if (rc != 0) {
        return rc;
    }
    return s->ops->open(s->ops->data, s->path, name, DRIVE_CREATE, out, NULL);
}

static int write_durably(struct shard_store *s, struct drive_file *file,
                         struct iovec iov, uint64_t offset)
{
    const struct drive_ops *ops = s->ops;
    int rc;

    if ((rc = ops->write(ops->data, file, &iov, 1, offset, NULL)) != 0 ||
        (rc = ops->sync(ops->data, file, NULL)) != 0) {
        return rc;
    }
    return ops->sync_dir(ops->data, s->path, NULL);
}

/* The records overwrite one that a crash has cut short. */
static int append(struct shard_store *s, uint8_t *records, size_t count)
{
    struct iovec iov = {records, count * RECORD_BYTES};
    struct drive_file *file;
    uint64_t end = 0;
    int rc = open_own(s, FILE_NAME, &file);

    if (rc != 0) {
        return rc;
    }
    rc = s->ops->size(s->ops->data, file, &end, NULL);
    if (rc == 0) {
        rc = write_durably(s, file, iov, end - end % RECORD_BYTES);
    }
    s->ops->close(s->ops->data, file);
    return rc;
}

/* The lock is held, and released for the I/O. */
static void save_count(struct shard_store *s)
{
    uint64_t count = s->count_corrupt;
    uint8_t record[COUNT_BYTES];
    struct drive_file *file;
    int rc;

    pthread_mutex_unlock(&s->mutex);
    store_u64(record, count);
    store_u32(record + 8, crc32c(0, record, 8));
    rc = open_own(s, COUNT_NAME, &file);
    if (rc == 0) {
        rc = write_durably(s, file, (struct iovec){record, sizeof record}, 0);
        s->ops->close(s->ops->data, file);
    }
    pthread_mutex_lock(&s->mutex);
    if (rc == 0) {
        s->saved_corrupt = count;
    }
}

/* The lock is held, and released for the I/O. */
static void save_new_keys(struct shard_store *s, struct volume *v)
{
    size_t count = v->unsaved_count;
    uint8_t *records = mem_calloc(count, RECORD_BYTES);
    int rc;

    for (size_t i = 0; i < count; i++) {
        encode(&v->unsaved[i], records + i * RECORD_BYTES);
    }
    v->has_damage_file = true;
    pthread_mutex_unlock(&s->mutex);
    rc = append(s, records, count);
    free(records);
    pthread_mutex_lock(&s->mutex);
    if (rc == 0) {
        v->unsaved_count -= count;
        memmove(v->unsaved, v->unsaved + count,
                v->unsaved_count * sizeof *v->unsaved);
    }
}

void damage_save(struct shard_store *s)
{
    bool obsolete = false;
    struct volume *v;

    pthread_mutex_lock(&s->mutex);
    v = s->state != DRIVE_FAILED ? s->volume : NULL;
    if (v != NULL && v->damaged == 0) {
        obsolete = v->has_damage_file && !v->keeps_damage_file;
        v->has_damage_file = false;
        v->unsaved_count = 0;
    } else if (v != NULL && v->unsaved_count > 0) {
        save_new_keys(s, v);
    }
    if (v != NULL && s->count_corrupt > s->saved_corrupt) {
        save_count(s);
    }
    pthread_mutex_unlock(&s->mutex);
    /* If the file stays, good shards are only rebuilt once more. */
    if (obsolete && store_check_folder(s, NULL) == 0) {
        s->ops->unlink(s->ops->data, s->path, FILE_NAME, NULL);
    }
}
