#include "edge-agent/watch/watch_origin.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_queue.h"

#define PATH "%s/watch-origins"
#define ORIGIN_BYTES sizeof(struct intake_origin)
#define GET_GENERATION \
    _IOR('v', 1, long) /* FS_IOC_GETVERSION, which musl lacks */
#define FAT_BIRTH_NS                                         \
    10000000 /* A device without a clock repeats such times. \
              */

static const struct small_format format = {
    .damage =
        "the list of stored files is damaged; one that is back may be "
        "stored again",
    .bytes_max = 12 + WATCH_ORIGINS_MAX * ORIGIN_BYTES,
    .magic = 0x4f575747u, /* "GWWO" */
    .sum = SMALL_FILE_SUM_LAST,
    .entry_bytes = ORIGIN_BYTES};

_Static_assert(ORIGIN_BYTES == 24, "the file has the struct's bytes");

/* The upper half of an identity is the inode's number, by which a scan looks it
 * up, or a hash of the path. The lower half is 0 unless it is certain. */
static uint64_t identity_by_name(const char *root, const char *name,
                                 const struct stat *st)
{
    char *own = watch_file_own_name(name, st);
    uint32_t hash = crc32c(crc32c(0, root, strlen(root) + 1), own, strlen(own));

    free(own);
    return (uint64_t)hash << 32;
}

struct intake_origin watch_origin_of(int fd, const char *root, const char *name,
                                     const struct stat *st)
{
    struct intake_origin o = {identity_by_name(root, name, st),
                              (uint64_t)st->st_size, file_modified_ns(st)};
    /* Another link to the file is another object, so the path counts too. */
    uint64_t facts[] = {file_birth_ns(fd, ""), 0, o.identity};
    long generation = 0;

    if (syscall(SYS_ioctl, fd, GET_GENERATION, &generation) == 0) {
        facts[1] = (uint32_t)generation;
    }
    if (facts[0] % FAT_BIRTH_NS != 0 || facts[1] != 0) {
        o.identity =
            (uint64_t)st->st_ino << 32 | crc32c(0, facts, sizeof facts) | 1;
    }
    return o;
}

static struct intake_origin origin_of_original(const struct watched *f)
{
    char *text = mem_printf("%u %s", f->volume, f->name);
    uint8_t digest[PRIM_SHA256];

    prim_sha256(text, strlen(text), digest);
    free(text);
    return (struct intake_origin){load_u64(digest), (uint64_t)f->seen.st_size,
                                  file_modified_ns(&f->seen)};
}

bool watch_origin_is_certain(const struct intake_origin *o)
{
    return (uint32_t)o->identity != 0;
}

/* ---- the list ---- */

/* Returns the first index whose identity is at least @identity. */
static size_t find(const struct watch_origins *all, uint64_t identity)
{
    _Static_assert(offsetof(struct intake_origin, identity) == 0,
                   "the key comes first");
    return array_lower_bound(all->items, all->count, ORIGIN_BYTES, identity);
}

static void add(void *arg, const struct spool_object *o)
{
    struct intake_origin origin;

    if (intake_origin_read(o, &origin)) {
        buf_append(arg, &origin, ORIGIN_BYTES);
    }
}

void watch_origins_load(struct watch_origins *all, const char *data,
                        struct intake *in, bool recent)
{
    char *path = mem_printf(PATH, data);
    struct buf list = {0};
    size_t saved, len;

    (void)small_file_load(&format, path, &list, NULL);
    saved = list.len;
    if (recent) {
        intake_visit_latest(in, INTAKE_UNSETTLED_MAX, add, &list);
    }
    len = (size_t)smaller_u64(list.len, WATCH_ORIGINS_MAX * ORIGIN_BYTES);
    all->data = data;
    all->items = mem_realloc(NULL, len);
    all->recent = (size_t)smaller_u64(len, list.len - saved) / ORIGIN_BYTES;
    for (size_t at = list.len - len; at < list.len; at += ORIGIN_BYTES) {
        struct intake_origin o, *place;

        memcpy(&o, list.data + at, ORIGIN_BYTES);
        place = all->items + find(all, o.identity + 1);
        memmove(place + 1, place,
                (size_t)(all->items + all->count++ - place) * ORIGIN_BYTES);
        *place = o;
    }
    buf_free(&list);
    free(path);
}

static void save(const struct watch_origins *all)
{
    const struct buf list = {.data = (uint8_t *)all->items,
                             .len = all->count * ORIGIN_BYTES};
    char *path = mem_printf(PATH, all->data);
    struct err err = {{0}};

    if (small_file_save(&format, all->data, path, &list, &err) != 0) {
        log_line(LOG_WARN, "could not save which watched files are stored",
                 "err", err.text, NULL);
    }
    free(path);
}

void watch_origins_settle(struct watch_origins *all, bool is_missing)
{
    if (is_missing && all->recent > 0) {
        save(all);
    } else if (all->recent == all->count) {
        watch_origins_free(all);
    }
}

/* A saved origin must not speak for an original that has a later object. */
struct intake_origin watch_origins_begin(struct watch_origins *all,
                                         const char *root,
                                         const struct watched *f)
{
    struct intake_origin o;
    size_t first, end;

    if (!f->leaves) {
        return watch_origin_of(f->fd, root, f->name, &f->seen);
    }
    o = origin_of_original(f);
    first = find(all, o.identity);
    end = find(all, o.identity + 1);
    if (first < end) {
        memmove(all->items + first, all->items + end,
                (all->count - end) * ORIGIN_BYTES);
        all->count -= end - first;
        save(all);
    }
    return o;
}

void watch_origins_free(struct watch_origins *all)
{
    free(all->items);
    *all = (struct watch_origins){0};
}

/* ---- judging ---- */

static bool has_upper_half(const struct watch_origins *all, uint64_t identity)
{
    size_t i = find(all, identity);

    return i < all->count && all->items[i].identity >> 32 == identity >> 32;
}

static bool is_alike(const struct intake_origin *a,
                     const struct intake_origin *b)
{
    return a->size == b->size && a->changed_ns == b->changed_ns;
}

/* An original was synced, so an earlier time is no sign of a remnant there. */
static enum watch_return judge(const struct watch_origins *all, int fd,
                               const char *root, const struct watched *f)
{
    const struct intake_origin now =
        watch_origin_of(fd, root, f->name, &f->seen);

    for (size_t i = find(all, now.identity);
         i < all->count && all->items[i].identity == now.identity; i++) {
        const struct intake_origin *o = &all->items[i];

        if (!watch_origin_is_certain(o) || f->leaves) {
            if (is_alike(o, &now)) {
                return WATCH_ALIKE;
            }
        } else if (watch_file_is_remnant(o->size, o->changed_ns, &f->seen,
                                         file_birth_ns(fd, ""))) {
            return WATCH_STORED;
        }
    }
    return WATCH_UNKNOWN;
}

enum watch_return watch_origins_judge(const struct watch_origins *all,
                                      const char *root, const struct watched *f)
{
    enum watch_return found = WATCH_UNKNOWN;
    struct stat now;
    int fd;

    if (all->count == 0) {
        return WATCH_UNKNOWN;
    }
    if (f->leaves) {
        const struct intake_origin o = origin_of_original(f);
        size_t end = find(all, o.identity + 1);

        if (end > 0 && all->items[end - 1].identity == o.identity) {
            return is_alike(&all->items[end - 1], &o) ? WATCH_STORED
                                                      : WATCH_REPLACED;
        }
    }
    if ((!has_upper_half(all, (uint64_t)f->seen.st_ino << 32) &&
         !has_upper_half(all, identity_by_name(root, f->name, &f->seen))) ||
        (fd = watch_file_open(root, f->name)) < 0) {
        return WATCH_UNKNOWN;
    }
    if (fstat(fd, &now) == 0 && file_is_same(&now, &f->seen)) {
        found = judge(all, fd, root, f);
    }
    close(fd);
    return found;
}
