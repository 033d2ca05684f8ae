/* Reads whole records from the disk itself, past the system's cache, and checks
 * them. The scrub, compaction, a verify and an examination all read this way,
 * and each of them holds only one record at a time for it.
 */
#include "node/shard_store_private.h"

#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/mem.h"
#include "crypto/digest.h"

/* One record that is to be read. */
struct reading {
    struct shard_store *s;
    struct sweep *sweep; /* reads for it; or NULL */
    struct found f;
    bool only_header;
    bool report; /* wrong checksums go to store_report_bad */
};

void record_bytes_free(struct record_bytes *r)
{
    if (r->pages != NULL) {
        mem_pages_free(r->pages, r->span);
        r->pages = NULL;
    }
}

static int read_at(const struct reading *r, struct drive_file *file,
                   struct iovec iov, uint32_t at, struct err *err)
{
    uint64_t offset = (uint64_t)r->f.e.unit * SEGMENT_UNIT + at;

    if (r->sweep != NULL) {
        return sweep_read(r->sweep, file, &iov, 1, offset, err);
    }
    return reader_read_all(r->s, file, &iov, 1, offset, err);
}

/* A disk may give in small pieces what it has refused at once. */
static int read_bytes(const struct reading *r, struct drive_file *file,
                      struct record_bytes *out, struct err *err)
{
    int status = 0;

    if (read_at(r, file, (struct iovec){out->pages, out->span}, 0, NULL) == 0) {
        return 0;
    }
    for (uint32_t at = 0; at < out->span && status == 0; at += SEGMENT_UNIT) {
        status = read_at(r, file, (struct iovec){out->pages + at, SEGMENT_UNIT},
                         at, err);
    }
    return status;
}

static const uint8_t *data_of(const struct record_bytes *r)
{
    return r->pages + record_data_offset(r->header.length);
}

static uint32_t count_bad_blocks(const struct record_bytes *r)
{
    const uint8_t *p = data_of(r);
    uint32_t bad = 0;

    for (uint32_t i = 0, left = r->header.length; left > 0; i++) {
        uint32_t n = MIN(left, SHARD_BLOCK);
        bad += crc32c(0, p, n) != r->header.block_crc[i];
        p += n;
        left -= n;
    }
    return bad;
}

static void count_damage(struct shard_store *s, uint32_t blocks)
{
    pthread_mutex_lock(&s->mutex);
    s->count_corrupt += blocks;
    pthread_mutex_unlock(&s->mutex);
}

static int check_bytes(const struct reading *r, struct record_bytes *out,
                       struct err *err)
{
    const struct found *f = &r->f;
    uint32_t blocks = record_blocks(f->e.length), bad = blocks;

    if (record_header_decode(out->pages, record_header_bytes(f->e.length),
                             &out->header, NULL) == 0 &&
        reader_header_is_of(&out->header, f)) {
        bad = r->only_header ? 0 : count_bad_blocks(out);
    }
    if (bad == 0) {
        return 0;
    }
    count_damage(r->s, bad);
    if (r->report) {
        store_report_bad(r->s, f->g, &f->e);
    }
    return err_set(err, ERR_CORRUPT,
                   "drive %u: segment %08x at unit %u: %u of %u blocks have "
                   "wrong checksums",
                   (unsigned)r->s->drive, (unsigned)f->g->number,
                   (unsigned)f->e.unit, (unsigned)bad, (unsigned)blocks);
}

/* Finds out what a read that has failed with @status stands for. Only a failure
 * at one place of a working drive counts against the shard. It is always noted,
 * because no caller may overwrite a shard on the strength of ERR_IO. */
static int explain_failure(const struct reading *r, int status, struct err *err)
{
    int cause = store_is_fatal(status) ? reader_check_drive(r->s) : status;

    if (cause == 0) {
        count_damage(r->s, 1);
        store_report_bad(r->s, r->f.g, &r->f.e);
    }
    if (cause != 0 && !store_is_fatal(cause)) {
        status = cause;
    } else if (status != ERR_CORRUPT) { /* which a short file gives */
        status = ERR_IO;
    }
    return err_wrap(err, status, "drive %u: %s", (unsigned)r->s->drive,
                    r->f.g->name);
}

/* Gives @out only if the record is intact. */
static int read_record(const struct reading *r, struct record_bytes *out,
                       struct err *err)
{
    struct shard_store *s = r->s;
    struct drive_file *file;
    int status;

    memset(out, 0, sizeof *out);
    out->span = r->only_header ? SEGMENT_UNIT : record_span(r->f.e.length);
    out->pages = mem_pages(out->span);
    if (out->pages == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    status = s->ops->open(s->ops->data, s->path, r->f.g->name, DRIVE_DIRECT,
                          &file, err);
    if (status == 0) {
        status = read_bytes(r, file, out, err);
        s->ops->close(s->ops->data, file);
    }
    status = status == 0 ? check_bytes(r, out, err)
                         : explain_failure(r, status, err);
    if (status != 0) {
        record_bytes_free(out);
    }
    return status;
}

int record_read(struct shard_store *s, struct segment *g,
                const struct segment_entry *e, struct record_bytes *out,
                struct err *err)
{
    const struct reading r = {.s = s, .f = {.g = g, .e = *e}, .report = true};

    return read_record(&r, out, err);
}

int record_verify(struct shard_store *s, const struct shard_key *key,
                  bool report, struct err *err)
{
    struct reading r = {.s = s, .report = report};
    struct record_bytes bytes;
    int status;

    pthread_mutex_lock(&s->mutex);
    status = reader_find(s, key, &r.f, err);
    s->gets_busy += status == 0;
    pthread_mutex_unlock(&s->mutex);
    if (status != 0) {
        return status;
    }
    status = read_record(&r, &bytes, err);
    record_bytes_free(&bytes);
    pthread_mutex_lock(&s->mutex);
    reader_unref(s, &r.f);
    s->gets_busy--;
    pthread_cond_broadcast(&s->quiet_cond);
    pthread_mutex_unlock(&s->mutex);
    return status;
}

/* ---- examinations ---- */

static bool has_checksums_of_zeros(const struct record_header *h)
{
    static uint8_t zeros[SHARD_BLOCK]; /* not const, so not in the program */

    for (uint32_t i = 0; i < record_blocks(h->length); i++) {
        uint32_t n = MIN(h->length - i * SHARD_BLOCK, SHARD_BLOCK);
        if (h->block_crc[i] != crc32c(0, zeros, n)) {
            return false;
        }
    }
    return true;
}

static struct shard_digest make_digest(const struct record_bytes *r,
                                       bool only_header)
{
    struct shard_digest d = {
        .length = r->header.length,
        .may_be_zeros = has_checksums_of_zeros(&r->header)};

    if (!only_header) {
        d.crc64 = crc64nvme(0, data_of(r), d.length);
        summary_add(&d.summary, 0, data_of(r), d.length);
    }
    return d;
}

int record_examine(struct shard_store *s, struct sweep *sweep,
                   struct shard_examine *e, struct err *err)
{
    struct reading r = {
        .s = s, .sweep = sweep, .only_header = e->only_header, .report = true};
    struct record_bytes bytes;
    int status = reader_find(s, &e->key, &r.f, err);

    CHECK(s->gets_busy > 0);
    if (status != 0) {
        return status;
    }
    pthread_mutex_unlock(&s->mutex);
    status = read_record(&r, &bytes, err);
    if (status == 0) {
        e->digest = make_digest(&bytes, e->only_header);
    }
    record_bytes_free(&bytes);
    pthread_mutex_lock(&s->mutex);
    if (status == 0 && !e->only_header) {
        scrub_note_examined(s, &r.f);
    }
    reader_unref(s, &r.f);
    return status;
}
