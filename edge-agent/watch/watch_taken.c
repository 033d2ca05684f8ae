#include "edge-agent/watch/watch_taken.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/files/fs.h"
#include "base/files/whole_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/watch/watch_queue.h"

#define HASH_BYTES 8
#define KEY_BYTES 7
#define ENTRY_BYTES 12
#define FORGOTTEN 0
#define STALE_MIN 1024 /* Fewer are not worth writing the file anew. */
#define BATCH 65536    /* entries; memory has no room for the file as well */

struct taken {
    uint8_t hash[HASH_BYTES];
    /* A hash of the name alone, once this run has met the file. While a batch
     * is sorted, it is the entry's number. */
    uint8_t key[KEY_BYTES];
    bool is_found;   /* since the last scan began */
    uint32_t volume; /* as in the file */
};

struct watch_taken {
    char *path;
    struct taken *files; /* sorted by their hashes */
    size_t count;
    size_t saved;       /* entries of the file, also of forgotten files */
    struct buf unsaved; /* entries to append */
    bool must_rewrite;  /* appending them would not bring the file up to date */
};

/* ---- the list ---- */

static void put_entry(struct buf *out, const struct taken *f)
{
    buf_append(out, f->hash, HASH_BYTES);
    put_u32(out, f->volume);
}

static void set_volume(struct watch_taken *t, struct taken *f, uint32_t volume)
{
    f->volume = volume;
    t->must_rewrite |= t->unsaved.len >= BATCH * ENTRY_BYTES;
    if (!t->must_rewrite) {
        put_entry(&t->unsaved, f);
    }
}

/* Takes out the forgotten files, and all entries of a file but its last. */
static void compact(struct watch_taken *t)
{
    size_t left = 0;

    for (size_t i = 0; i < t->count; i++) {
        const struct taken *f = &t->files[i];

        if (f->volume != FORGOTTEN &&
            (i + 1 == t->count || memcmp(f->hash, f[1].hash, HASH_BYTES))) {
            t->files[left++] = *f;
        }
    }
    t->count = left;
    t->files = mem_realloc(t->files, left * sizeof *t->files);
}

/* Frees @text. */
static void digest(char *text, uint8_t *out, size_t len)
{
    uint8_t whole[PRIM_SHA256];

    prim_sha256(text, strlen(text), whole);
    memcpy(out, whole, len);
    free(text);
}

/* Describes @f in @want, and returns where that is, or belongs. */
static size_t place_of(const struct watch_taken *t, const char *below,
                       const struct watched *f, struct taken *want)
{
    size_t low = 0, high = t->count;

    *want = (struct taken){.is_found = true, .volume = ~f->volume};
    digest(mem_printf("%lld %llu %s%s", (long long)f->seen.st_size,
                      (unsigned long long)file_modified_ns(&f->seen), below,
                      f->name),
           want->hash, HASH_BYTES);
    digest(mem_printf("%s%s", below, f->name), want->key, KEY_BYTES);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (memcmp(t->files[middle].hash, want->hash, HASH_BYTES) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool watch_taken_find(struct watch_taken *t, const char *below,
                      const struct watched *f)
{
    struct taken want;
    size_t i = place_of(t, below, f, &want);

    if (i == t->count || memcmp(t->files[i].hash, want.hash, HASH_BYTES) != 0) {
        return false;
    }
    if (t->files[i].volume != want.volume) {
        set_volume(t, &t->files[i], want.volume);
    }
    t->files[i] = want;
    return true;
}

void watch_taken_add(struct watch_taken *t, const char *below,
                     const struct watched *f)
{
    struct taken want;
    size_t at = place_of(t, below, f, &want);
    bool has_stale =
        at < t->count && memcmp(t->files[at].hash, want.hash, HASH_BYTES) == 0;

    for (size_t i = 0; i < t->count; i++) {
        if (memcmp(t->files[i].key, want.key, KEY_BYTES) == 0 &&
            t->files[i].volume == want.volume) {
            set_volume(t, &t->files[i], FORGOTTEN);
            has_stale = true;
        }
    }
    at += at < t->count && !memcmp(t->files[at].hash, want.hash, HASH_BYTES);
    t->files = mem_realloc(t->files, (t->count + 1) * sizeof want);
    memmove(t->files + at + 1, t->files + at, (t->count++ - at) * sizeof want);
    t->files[at] = want;
    set_volume(t, &t->files[at], want.volume);
    if (has_stale) {
        compact(t);
    }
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
    t->saved += is_saved ? t->unsaved.len / ENTRY_BYTES : 0;
    return is_saved;
}

static bool rewrite(struct watch_taken *t)
{
    char *part = mem_printf("%s.new", t->path);
    int fd = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    struct buf batch = {0};
    bool ok = fd >= 0;

    for (size_t i = 0; ok && i < t->count; i++) {
        put_entry(&batch, &t->files[i]);
        if (batch.len == BATCH * ENTRY_BYTES || i + 1 == t->count) {
            ok = fs_write_all(fd, batch.data, batch.len) == 0;
            buf_clear(&batch);
        }
    }
    ok = ok && fsync(fd) == 0 &&
         whole_file_rename(part, t->path, false, NULL) == 0;
    if (!ok) {
        log_line(LOG_WARN,
                 "could not save which originals are stored; a restart may "
                 "store some again",
                 "err", strerror(errno), NULL);
        unlink(part);
    }
    if (fd >= 0) {
        close(fd);
    }
    t->saved = ok ? t->count : t->saved;
    buf_free(&batch);
    free(part);
    return ok;
}

void watch_taken_sync(struct watch_taken *t)
{
    bool is_stale;

    if (t == NULL || (t->unsaved.len == 0 && !t->must_rewrite)) {
        return;
    }
    is_stale =
        t->saved + t->unsaved.len / ENTRY_BYTES >= 2 * t->count + STALE_MIN;
    /* A disk without space for a new list may have some for its next entries.
     */
    if ((is_stale && rewrite(t)) || (!t->must_rewrite && append(t)) ||
        (!is_stale && rewrite(t))) {
        t->must_rewrite = false;
        buf_free(&t->unsaved);
    }
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, HASH_BYTES + KEY_BYTES);
}

/* Adds @count entries of the file, which are later than those of the list. */
static void merge(struct watch_taken *t, const uint8_t *entries, size_t count)
{
    struct taken *batch = mem_calloc(count, sizeof *batch);
    size_t older = t->count;

    _Static_assert(BATCH <= 1 << 16, "two bytes number the entries");
    for (size_t i = 0; i < count; i++) {
        memcpy(batch[i].hash, entries + i * ENTRY_BYTES, HASH_BYTES);
        batch[i].key[0] = (uint8_t)(i >> 8);
        batch[i].key[1] = (uint8_t)i;
        batch[i].volume = load_u32(entries + i * ENTRY_BYTES + HASH_BYTES);
    }
    qsort(batch, count, sizeof *batch, compare);
    t->count += count;
    t->saved += count;
    t->files = mem_realloc(t->files, t->count * sizeof *batch);
    for (size_t to = t->count; count > 0;) {
        bool is_older = older > 0 && memcmp(&t->files[older - 1],
                                            &batch[count - 1], HASH_BYTES) > 0;
        t->files[--to] = is_older ? t->files[--older] : batch[--count];
    }
    free(batch);
    compact(t);
}

/* Entries are appended, so there is no checksum. Damage can only make a file be
 * stored again. */
static void load(struct watch_taken *t)
{
    int fd = open(t->path, O_RDONLY | O_CLOEXEC);
    uint8_t *entries;
    ssize_t n = -1;

    if (fd < 0 && errno == ENOENT) {
        return;
    }
    entries = mem_realloc(NULL, BATCH * ENTRY_BYTES);
    while (fd >= 0 &&
           (n = pread(fd, entries, BATCH * ENTRY_BYTES,
                      (off_t)t->saved * ENTRY_BYTES)) >= ENTRY_BYTES) {
        merge(t, entries, (size_t)n / ENTRY_BYTES);
    }
    t->must_rewrite = n != 0;
    if (n != 0) {
        log_line(LOG_ERROR,
                 "the list of stored originals is damaged; some may be stored "
                 "again",
                 "path", t->path, NULL);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(entries);
}

/* ---- scans ---- */

void watch_taken_begin_scan(struct watch_taken *t)
{
    for (size_t i = 0; t != NULL && i < t->count; i++) {
        t->files[i].is_found = false;
    }
}

enum missing { MISSING_REMOVED, MISSING_FORMER, MISSING_ABSENT, MISSING_KINDS };

static enum missing why_missing(const struct taken *f,
                                const struct watch_tree *tree)
{
    if (watch_tree_has_read(tree, ~f->volume)) {
        return MISSING_REMOVED;
    }
    return watch_tree_has_read(tree, f->volume) ? MISSING_FORMER
                                                : MISSING_ABSENT;
}

void watch_taken_end_scan(struct watch_taken *t, const struct watch_tree *tree)
{
    static const size_t kept_max[MISSING_KINDS] = {
        [MISSING_FORMER] = WATCH_TAKEN_FORMER_MAX,
        [MISSING_ABSENT] = WATCH_TAKEN_ABSENT_MAX};
    size_t missing[MISSING_KINDS] = {0};

    if (t == NULL) {
        return;
    }
    for (size_t i = 0; i < t->count; i++) {
        missing[why_missing(&t->files[i], tree)] += !t->files[i].is_found;
    }
    for (size_t i = 0; i < t->count; i++) {
        enum missing why = why_missing(&t->files[i], tree);

        if (!t->files[i].is_found && missing[why] > kept_max[why]) {
            set_volume(t, &t->files[i], FORGOTTEN);
        }
    }
    compact(t);
}

/* ---- life ---- */

bool watch_taken_may_exist(const char *data)
{
    char *path = mem_printf("%s/watch-taken", data);
    bool may_exist = access(path, F_OK) == 0 || errno != ENOENT;

    free(path);
    return may_exist;
}

struct watch_taken *watch_taken_new(const char *data)
{
    struct watch_taken *t = mem_alloc(sizeof *t);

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
