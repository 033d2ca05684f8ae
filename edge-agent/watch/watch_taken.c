#include "edge-agent/watch/watch_taken.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/small_file.h"

#define ENTRY_BYTES 12
#define STALE_MIN 1024 /* Fewer are not worth writing the file anew. */

/* Entries are appended, so there is no checksum. Damage can only make a file be
 * stored again. */
static const struct small_format format = {
    .damage =
        "the list of stored originals is damaged; some may be stored again",
    .bytes_max = 1U << 30,
    .entry_bytes = ENTRY_BYTES};

struct taken {
    uint64_t hash;
    uint32_t volume;
    bool is_found; /* since the last scan began */
};

struct watch_taken {
    const char *data;
    char *path;
    struct taken *files; /* sorted by their hashes */
    size_t count;
    size_t saved;       /* entries of the file, also of forgotten files */
    struct buf unsaved; /* entries to append */
};

/* ---- the list ---- */

/* Returns where @hash is, or belongs. */
static size_t place_of(const struct watch_taken *t, uint64_t hash)
{
    _Static_assert(offsetof(struct taken, hash) == 0, "the key comes first");
    return array_lower_bound(t->files, t->count, sizeof t->files[0], hash);
}

static void put_entry(struct buf *out, const struct taken *f)
{
    put_u64(out, f->hash);
    put_u32(out, f->volume);
}

uint64_t watch_taken_hash(const char *below, const char *name,
                          const struct stat *st)
{
    char *text =
        mem_printf("%lld %llu %s%s", (long long)st->st_size,
                   (unsigned long long)file_modified_ns(st), below, name);
    uint8_t digest[PRIM_SHA256];

    prim_sha256(text, strlen(text), digest);
    free(text);
    return load_u64(digest);
}

bool watch_taken_find(struct watch_taken *t, uint64_t hash, uint32_t volume)
{
    size_t i = place_of(t, hash);

    if (i == t->count || t->files[i].hash != hash) {
        return false;
    }
    t->files[i] = (struct taken){hash, volume, true};
    return true;
}

void watch_taken_add(struct watch_taken *t, uint64_t hash, uint32_t volume)
{
    size_t i = place_of(t, hash);

    if (watch_taken_find(t, hash, volume)) {
        return;
    }
    t->files = array_grow(t->files, t->count, sizeof t->files[0]);
    memmove(t->files + i + 1, t->files + i,
            (t->count++ - i) * sizeof t->files[0]);
    t->files[i] = (struct taken){hash, volume, true};
    put_entry(&t->unsaved, &t->files[i]);
}

/* ---- the file ---- */

static bool append(struct watch_taken *t)
{
    int fd = open(t->path, O_WRONLY | O_CLOEXEC);
    bool is_saved;

    if (fd < 0) {
        return false;
    }
    is_saved =
        pwrite(fd, t->unsaved.data, t->unsaved.len,
               (off_t)t->saved * ENTRY_BYTES) == (ssize_t)t->unsaved.len &&
        fdatasync(fd) == 0;
    close(fd);
    if (is_saved) {
        t->saved += t->unsaved.len / ENTRY_BYTES;
        buf_clear(&t->unsaved);
    }
    return is_saved;
}

static void save_all(struct watch_taken *t)
{
    struct buf body = {0};
    struct err err = {{0}};

    for (size_t i = 0; i < t->count; i++) {
        put_entry(&body, &t->files[i]);
    }
    if (small_file_save(&format, t->data, t->path, &body, &err) == 0) {
        t->saved = t->count;
        buf_clear(&t->unsaved);
    } else {
        log_line(LOG_WARN,
                 "could not save which originals are stored; a restart may "
                 "store some again",
                 "err", err.text, NULL);
    }
    buf_free(&body);
}

void watch_taken_sync(struct watch_taken *t)
{
    if (t != NULL && t->unsaved.len > 0 && !append(t)) {
        save_all(t);
    }
}

static int by_hash(const void *a, const void *b)
{
    const struct taken *x = a, *y = b;

    return (x->hash > y->hash) - (x->hash < y->hash);
}

static void load(struct watch_taken *t)
{
    struct buf body = {0};
    struct wire_reader in;

    (void)small_file_load(&format, t->path, &body, NULL);
    wire_init(&in, body.data, body.len);
    while (in.left >= ENTRY_BYTES) {
        t->files = array_grow(t->files, t->count, sizeof t->files[0]);
        t->files[t->count] = (struct taken){.hash = get_u64(&in)};
        t->files[t->count++].volume = get_u32(&in);
    }
    buf_free(&body);
    t->saved = t->count;
    if (t->count > 0) {
        qsort(t->files, t->count, sizeof t->files[0], by_hash);
    }
}

/* ---- scans ---- */

void watch_taken_begin_scan(struct watch_taken *t)
{
    for (size_t i = 0; i < t->count; i++) {
        t->files[i].is_found = false;
    }
}

static bool is_among(uint32_t volume, const uint32_t *volumes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (volumes[i] == volume) {
            return true;
        }
    }
    return false;
}

void watch_taken_end_scan(struct watch_taken *t, const uint32_t *volumes,
                          size_t count)
{
    size_t absent = 0, left = 0;

    for (size_t i = 0; i < t->count; i++) {
        absent += !is_among(t->files[i].volume, volumes, count);
    }
    for (size_t i = 0; i < t->count; i++) {
        const struct taken *f = &t->files[i];

        if (f->is_found || (absent <= WATCH_TAKEN_ABSENT_MAX &&
                            !is_among(f->volume, volumes, count))) {
            t->files[left++] = *f;
        }
    }
    t->count = left;
    if (t->saved >= 2 * t->count + STALE_MIN) {
        save_all(t);
    }
}

/* ---- life ---- */

struct watch_taken *watch_taken_new(const char *data)
{
    struct watch_taken *t = mem_alloc(sizeof *t);

    t->data = data;
    t->path = mem_printf("%s/watch-taken", data);
    load(t);
    return t;
}

void watch_taken_free(struct watch_taken *t)
{
    if (t == NULL) {
        return;
    }
    watch_taken_sync(t);
    buf_free(&t->unsaved);
    free(t->files);
    free(t->path);
    free(t);
}
