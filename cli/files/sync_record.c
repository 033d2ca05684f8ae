#include "cli/files/sync_record.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/stores.h"
#include "cli/transfer/upload.h"
#include "crypto/digest.h"

constexpr size_t NAME_BYTES = 8;
constexpr size_t SUM_BYTES = 16;
/* The listings of that many objects need far more memory than this. */
constexpr size_t RECORD_BYTES_MAX = (size_t)2 << 30;

struct proof {
    uint8_t name[NAME_BYTES];
    uint8_t sum[SUM_BYTES]; /* all zeroes if nothing was noted */
};

struct sync_record {
    const struct sync_side *source;
    uint64_t listed_ms;
    char *folder, *path;  /* both NULL if the user has no state folder */
    struct buf stored;    /* the file's proofs */
    struct proof *proofs; /* for each entry of the source */
};

static void hash(const void *text, size_t len, uint8_t *out, size_t out_len)
{
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_SHA256, text, len, sum);
    memcpy(out, sum, out_len);
}

static void put_place(struct buf *text, const struct sync_side *side)
{
    const struct copy_place *place = side->place;
    char *real;

    if (place->bucket != nullptr) {
        buf_printf(text, "%s\n%s\n%s\n", place->store->endpoint, place->bucket,
                   side->root);
        return;
    }
    real = realpath(side->root, nullptr);
    buf_printf(text, "%s\n", real != nullptr ? real : side->root);
    free(real);
}

struct sync_record *sync_record_open(const struct sync_side *source,
                                     const struct sync_side *target,
                                     uint64_t listed_ms)
{
    [[gnu::cleanup(buf_free)]] struct buf places = {};
    struct sync_record *r = mem_calloc(1, sizeof *r);
    char hex[2 * SUM_BYTES + 1];
    uint8_t sum[SUM_BYTES];

    CHECK(target->place->bucket != nullptr); /* a download has its stamp */
    r->source = source;
    r->listed_ms = listed_ms;
    r->proofs = mem_calloc(source->count + 1, sizeof *r->proofs);
    for (size_t i = 0; i < source->count; i++) {
        const char *name = source->entries[i].name;

        hash(name, strlen(name), r->proofs[i].name, NAME_BYTES);
    }
    r->folder = upload_state_folder("sync");
    if (r->folder != nullptr) {
        put_place(&places, source);
        put_place(&places, target);
        hash(places.data, places.len, sum, sizeof sum);
        r->path =
            mem_printf("%s/%s", r->folder, text_hex(sum, sizeof sum, hex));
        (void)fs_read(r->path, RECORD_BYTES_MAX, &r->stored, nullptr);
    }
    return r;
}

void sync_record_free(struct sync_record *r)
{
    if (r != nullptr) {
        buf_free(&r->stored);
        free(r->proofs);
        free(r->folder);
        free(r->path);
        free(r);
    }
}

/* Some stores quote an ETag in one answer, and not in another. */
static void put_object(struct buf *text, const struct sync_entry *object)
{
    const char *etag = object->etag + (object->etag[0] == '"');
    int len = (int)strcspn(etag, "\"");

    buf_printf(text, "\n%.*s %llu", len, etag,
               len > 0 ? 0 : (unsigned long long)object->time_ms);
}

static struct proof proof_of(const struct sync_record *r, size_t number,
                             const struct sync_entry *object)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    const struct sync_entry *from = &r->source->entries[number];
    const struct folder_file *f = &from->file;
    struct proof p = r->proofs[number];

    buf_printf(&text, "%llu %llu %llu %llu", (unsigned long long)f->size,
               (unsigned long long)f->inode, (unsigned long long)f->mtime_ns,
               (unsigned long long)f->ctime_ns);
    if (from->etag != nullptr) {
        put_object(&text, from);
    }
    put_object(&text, object);
    hash(text.data, text.len, p.sum, SUM_BYTES);
    return p;
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct proof));
}

static int by_name(const void *a, const void *b)
{
    return memcmp(a, b, NAME_BYTES);
}

bool sync_record_has(const struct sync_record *r, size_t number,
                     const struct sync_entry *object)
{
    size_t count = r->stored.len / sizeof(struct proof);
    struct proof p = proof_of(r, number, object);

    return count > 0 &&
           bsearch(&p, r->stored.data, count, sizeof p, by_bytes) != nullptr;
}

void sync_record_note(struct sync_record *r, size_t number,
                      const struct sync_entry *object)
{
    const struct sync_entry *from;

    CHECK(number < r->source->count); /* the listing does not change */
    from = &r->source->entries[number];
    if (from->etag != nullptr ||
        sync_rule_is_settled(&from->file, r->listed_ms)) {
        r->proofs[number] = proof_of(r, number, object);
    }
}

/* Appends the proofs that the file is to have to @out, in their order. */
static void collect(const struct sync_record *r, bool keeps_others,
                    struct buf *out)
{
    static const uint8_t none[SUM_BYTES];
    const struct proof *stored = (const void *)r->stored.data;
    size_t count = r->source->count, size = sizeof *stored;
    struct proof *listed = mem_dup(r->proofs, (count + 1) * size);

    qsort(listed, count, size, by_bytes);
    for (size_t i = 0; i < count; i++) {
        if (memcmp(listed[i].sum, none, SUM_BYTES) != 0) {
            buf_append(out, &listed[i], size);
        }
    }
    for (size_t i = 0; keeps_others && i < r->stored.len / size; i++) {
        if (bsearch(&stored[i], listed, count, size, by_name) == nullptr) {
            buf_append(out, &stored[i], size);
        }
    }
    if (out->len > 0) {
        qsort(out->data, out->len / size, size, by_bytes);
    }
    free(listed);
}

void sync_record_save(struct sync_record *r, bool keeps_others)
{
    struct buf now = {};

    collect(r, keeps_others, &now);
    if (r->path != nullptr && now.len > 0 &&
        (now.len != r->stored.len ||
         memcmp(now.data, r->stored.data, now.len) != 0) &&
        fs_mkdirs(r->folder, nullptr) == 0) {
        (void)fs_write(r->path, now.data, now.len, 0600, nullptr);
    }
    buf_free(&r->stored);
    r->stored = now;
}
