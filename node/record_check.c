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

/* Read unit by unit what cannot be read at once; zeros for what cannot be
 * read at all. Not 0 when it is the drive that fails. */
static int read_piecewise(const struct reading *r, struct drive_file *file,
                          struct record_bytes *out)
{
    bool any = false;

    for (uint32_t at = 0; at < out->span; at += SEGMENT_UNIT) {
        struct iovec iov = {out->pages + at, SEGMENT_UNIT};
        if (read_at(r, file, iov, at, NULL) == 0) {
            any = true;
        } else {
            memset(out->pages + at, 0, SEGMENT_UNIT);
        }
    }
    return any ? 0 : reader_check_drive(r->s);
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

static void check_bytes(const struct reading *r, struct record_bytes *out)
{
    uint32_t length = r->f.e.length;

    out->header_good =
        record_header_decode(out->pages, record_header_bytes(length),
                             &out->header, NULL) == 0 &&
        reader_header_is_of(&out->header, &r->f);
    if (!out->header_good) {
        out->bad_blocks = record_blocks(length);
    } else if (!r->only_header) {
        out->bad_blocks = count_bad_blocks(out);
    }
    if (out->bad_blocks > 0) {
        pthread_mutex_lock(&r->s->mutex);
        r->s->count_corrupt += out->bad_blocks;
        pthread_mutex_unlock(&r->s->mutex);
    }
}

static int read_record(const struct reading *r, struct record_bytes *out,
                       struct err *err)
{
    struct shard_store *s = r->s;
    const char *name = r->f.g->name;
    struct drive_file *file;
    int status;

    memset(out, 0, sizeof *out);
    out->span = r->only_header ? SEGMENT_UNIT : record_span(r->f.e.length);
    out->pages = mem_pages(out->span);
    if (out->pages == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    status =
        s->ops->open(s->ops->data, s->path, name, DRIVE_DIRECT, &file, err);
    if (status == 0) {
        struct iovec iov = {out->pages, out->span};

        if (read_at(r, file, iov, 0, err) != 0) {
            status = read_piecewise(r, file, out);
        }
        s->ops->close(s->ops->data, file);
    }
    if (status != 0) {
        record_bytes_free(out);
        return err_wrap(err, store_is_fatal(status) ? ERR_IO : status, "%s",
                        name);
    }
    check_bytes(r, out);
    return 0;
}

int record_read(struct shard_store *s, struct segment *g,
                const struct segment_entry *e, struct record_bytes *out,
                struct err *err)
{
    const struct reading r = {.s = s, .f = {.g = g, .e = *e}};

    return read_record(&r, out, err);
}

/* Like read_record, but damage is an error. The caller frees @out in any case.
 */
static int read_intact(const struct reading *r, bool report,
                       struct record_bytes *out, struct err *err)
{
    const struct found *f = &r->f;
    int status = read_record(r, out, err);

    if (status == 0 && out->bad_blocks > 0) {
        status = err_set(err, ERR_CORRUPT,
                         "drive %u: segment %08x at unit %u: %u of %u "
                         "blocks have wrong checksums",
                         (unsigned)r->s->drive, (unsigned)f->g->number,
                         (unsigned)f->e.unit, (unsigned)out->bad_blocks,
                         (unsigned)record_blocks(f->e.length));
    } else if (status == ERR_IO) {
        reader_check_drive(r->s);
    }
    if (report && (status == ERR_CORRUPT || status == ERR_IO)) {
        store_report_bad(r->s, f->g, &f->e);
    }
    return status;
}

int record_verify(struct shard_store *s, const struct shard_key *key,
                  bool report, struct err *err)
{
    struct reading r = {.s = s};
    struct record_bytes bytes;
    int status;

    pthread_mutex_lock(&s->mutex);
    status = reader_find(s, key, &r.f, err);
    s->gets_busy += status == 0;
    pthread_mutex_unlock(&s->mutex);
    if (status != 0) {
        return status;
    }
    status = read_intact(&r, report, &bytes, err);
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

    CHECK(r->header_good && r->bad_blocks == 0);
    if (!only_header) {
        d.crc64 = crc64nvme(0, data_of(r), d.length);
        summary_add(&d.summary, 0, data_of(r), d.length);
    }
    return d;
}

int record_examine(struct shard_store *s, struct sweep *sweep,
                   struct shard_examine *e, struct err *err)
{
    struct reading r = {.s = s, .sweep = sweep, .only_header = e->only_header};
    struct record_bytes bytes;
    int status = reader_find(s, &e->key, &r.f, err);

    CHECK(s->gets_busy > 0);
    if (status != 0) {
        return status;
    }
    pthread_mutex_unlock(&s->mutex);
    status = read_intact(&r, true, &bytes, err);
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
