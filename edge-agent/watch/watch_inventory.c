#include "edge-agent/watch/watch_inventory.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/intake/account.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/watch/watch_queue.h"

#define HEAD_BYTES 8
#define ITEM_BYTES 12
/* After a burst, the list costs the flash one block in ten minutes. */
#define BLOCK_BYTES 4096
#define BLOCK_MS ((uint64_t)10 * 60 * 1000)
#define BURST_BLOCKS 4
#define FOUND 1u /* the lowest bit of a stamp: this scan has met the file */

static const struct small_format format = {
    .damage =
        "the list of waiting files is damaged; those that have vanished are "
        "not counted",
    .bytes_max = 4 + HEAD_BYTES + WATCH_INVENTORY_MAX * ITEM_BYTES,
    .sum = SMALL_FILE_SUM_FIRST,
    .head_bytes = HEAD_BYTES,
    .entry_bytes = ITEM_BYTES,
    /* A full disk's reserve is for the records that deliveries depend on. */
    .reserve_bytes_max = BLOCK_BYTES};

/* Each member is a hash. A collision can only hide a loss. */
struct item {
    uint32_t path;
    uint32_t stamp; /* of size, time and perhaps inode */
    uint32_t volume;
};

struct watch_inventory {
    const char *data;
    const struct watch_tree *tree;
    struct intake *intake;
    struct account *const *accounts;
    char *path;
    struct item *items; /* sorted by path */
    size_t count;
    uint32_t *stamps; /* sorted; they show a scan which files were renamed */
    size_t stamp_count;
    bool on_disk, dirty;
    uint64_t delivered; /* the spool's count at the latest save */
    uint64_t rested_ms; /* when a whole burst is allowed again */
};

static uint32_t hash_path(const struct watch_inventory *v,
                          const struct watched *f)
{
    const char *dir = watch_tree_dir(v->tree, f->root);

    return crc32c(crc32c(0, dir, strlen(dir) + 1), f->name, strlen(f->name));
}

/* Frames of one size may also have one time. Only their inodes tell them from a
 * file that was renamed. */
static uint32_t hash_stamp(const struct watch_inventory *v,
                           const struct watched *f)
{
    const struct watch_volume *volume = watch_tree_volume(v->tree, f->volume);
    const uint64_t facts[] = {(uint64_t)f->seen.st_size,
                              file_modified_ms(&f->seen), f->seen.st_ino};
    size_t count = volume != NULL && volume->fs.keeps_inodes ? 3 : 2;

    return crc32c(0, facts, count * sizeof facts[0]) & ~FOUND;
}

/* Sets *@index to where @path is, or belongs. */
static bool find(const struct watch_inventory *v, uint32_t path, size_t *index)
{
    size_t low = 0, high = v->count;

    while (low < high) {
        size_t middle = (low + high) / 2;
        if (v->items[middle].path < path) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *index = low;
    return low < v->count && v->items[low].path == path;
}

static void insert(struct watch_inventory *v, size_t index, struct item item)
{
    CHECK(v->count < WATCH_INVENTORY_MAX);
    v->items = array_grow(v->items, v->count, sizeof item);
    memmove(v->items + index + 1, v->items + index,
            (v->count++ - index) * sizeof item);
    v->items[index] = item;
}

/* ---- the file ---- */

static uint64_t count_delivered(const struct watch_inventory *v)
{
    struct spool_status st;

    spool_status(intake_spool(v->intake), &st);
    return st.counters.delivered_objects;
}

static void invalidate(struct watch_inventory *v)
{
    if (v->on_disk && unlink(v->path) == 0) {
        (void)fs_sync_dir(v->data, NULL);
        v->on_disk = false;
    }
    v->dirty = true;
}

/* After later deliveries the list proves nothing, because an agent that does
 * not know of it may have made them. */
static void load(struct watch_inventory *v)
{
    struct buf b = {0};

    v->delivered = count_delivered(v);
    v->on_disk = true;
    if (small_file_load(&format, v->path, &b, NULL) != 0 ||
        load_u64(b.data) < v->delivered) {
        invalidate(v);
        b.len = 0;
    }
    for (size_t at = HEAD_BYTES; at < b.len; at += ITEM_BYTES) {
        const uint8_t *p = b.data + at;
        insert(v, v->count,
               (struct item){load_u32(p), load_u32(p + 4), load_u32(p + 8)});
    }
    buf_free(&b);
}

static void save(struct watch_inventory *v)
{
    uint64_t delivered = count_delivered(v);
    struct err err = {{0}};
    struct buf b = {0};

    if (v->count == 0 || (!v->dirty && delivered == v->delivered)) {
        return;
    }
    buf_reserve(&b, HEAD_BYTES + v->count * ITEM_BYTES);
    put_u64(&b, delivered);
    for (size_t i = 0; i < v->count; i++) {
        put_u32(&b, v->items[i].path);
        put_u32(&b, v->items[i].stamp);
        put_u32(&b, v->items[i].volume);
    }
    v->dirty = small_file_save(&format, v->data, v->path, &b, &err) != 0;
    if (v->dirty) {
        log_line(LOG_WARN, "could not save which watched files wait", "err",
                 err.text, NULL);
    }
    v->on_disk = true;
    v->delivered = delivered;
    v->rested_ms = larger_u64(v->rested_ms, clock_mono_ms()) +
                   (b.len / BLOCK_BYTES + 1) * BLOCK_MS;
    buf_free(&b);
}

/* ---- the list ---- */

struct watch_inventory *watch_inventory_new(const char *data,
                                            const struct watch_tree *tree,
                                            struct intake *in,
                                            struct account *const *accounts)
{
    struct watch_inventory *v = mem_alloc(sizeof *v);

    v->data = data;
    v->tree = tree;
    v->intake = in;
    v->accounts = accounts;
    v->path = mem_printf("%s/watch-waiting", data);
    load(v);
    return v;
}

void watch_inventory_free(struct watch_inventory *v)
{
    save(v);
    free(v->items);
    free(v->path);
    free(v);
}

void watch_inventory_add(struct watch_inventory *v, const struct watched *f)
{
    const struct item item = {hash_path(v, f), hash_stamp(v, f) | FOUND,
                              f->volume};
    size_t i = 0;

    if (v->count < WATCH_INVENTORY_MAX && !find(v, item.path, &i) &&
        !f->is_latest) {
        insert(v, i, item);
        v->dirty = true;
    }
}

/* The file may be listed under an earlier name too. */
void watch_inventory_remove(struct watch_inventory *v, const struct watched *f)
{
    uint32_t path = hash_path(v, f), stamp = hash_stamp(v, f);
    size_t kept = 0;

    for (size_t i = 0; i < v->count; i++) {
        if (v->items[i].path != path && (v->items[i].stamp & ~FOUND) != stamp) {
            v->items[kept++] = v->items[i];
        }
    }
    if (kept < v->count) {
        v->count = kept;
        invalidate(v);
    }
}

void watch_inventory_checkpoint(struct watch_inventory *v)
{
    if (v->rested_ms <= clock_mono_ms() + (BURST_BLOCKS - 1) * BLOCK_MS) {
        save(v);
    }
}

/* ---- scans ---- */

static int compare_stamps(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a | FOUND, y = *(const uint32_t *)b | FOUND;

    return (x > y) - (x < y);
}

static uint32_t *find_stamp(const struct watch_inventory *v, uint32_t stamp)
{
    if (v->stamps == NULL) {
        return NULL;
    }
    return bsearch(&stamp, v->stamps, v->stamp_count, sizeof stamp,
                   compare_stamps);
}

void watch_inventory_begin_scan(struct watch_inventory *v)
{
    CHECK(v->stamps == NULL);
    v->stamp_count = v->count;
    v->stamps = mem_alloc((v->count + 1) * sizeof *v->stamps);
    for (size_t i = 0; i < v->count; i++) {
        v->items[i].stamp &= ~FOUND;
        v->stamps[i] = v->items[i].stamp;
    }
    qsort(v->stamps, v->count, sizeof *v->stamps, compare_stamps);
}

/* Gives a listed file the volume and the stamp with which it was found. */
static void adopt(struct watch_inventory *v, struct item *item,
                  const struct watched *f)
{
    const struct item now = {item->path, hash_stamp(v, f) | FOUND, f->volume};

    if (item->volume != f->volume) {
        account_found_file(v->accounts[f->root], item->volume);
    }
    v->dirty |= (item->stamp | FOUND) != now.stamp || item->volume != f->volume;
    *item = now;
}

/* Some file systems get another number whenever they are mounted. But a name
 * alone proves nothing there, because cameras number each card from 1. */
bool watch_inventory_found(struct watch_inventory *v, const struct watched *f)
{
    uint32_t stamp = hash_stamp(v, f), *listed = find_stamp(v, stamp);
    size_t i = 0;

    if (listed != NULL) {
        *listed |= FOUND;
    }
    if (find(v, hash_path(v, f), &i) &&
        ((v->items[i].stamp & ~FOUND) == stamp ||
         watch_tree_volume(v->tree, v->items[i].volume) ==
             watch_tree_volume(v->tree, f->volume))) {
        adopt(v, &v->items[i], f);
        return true;
    }
    return false;
}

void watch_inventory_restored(struct watch_inventory *v,
                              const struct watched *f)
{
    struct account *account = v->accounts[f->root];
    size_t i = 0;

    if (find(v, hash_path(v, f), &i)) {
        adopt(v, &v->items[i], f);
    } else if (account->now.volume != f->volume) {
        account_found_file(account, account->now.volume);
    }
}

/* Counts the file if it is lost. Returns true if it stays in the list. Files of
 * absent volumes give way when that is full. */
static bool reconcile(struct watch_inventory *v, const struct item *item)
{
    const struct watch_volume *volume =
        watch_tree_volume(v->tree, item->volume);
    const uint32_t *stamp;

    if ((item->stamp & FOUND) != 0) {
        return true;
    }
    stamp = find_stamp(v, item->stamp);
    CHECK(stamp != NULL);
    if ((*stamp & FOUND) != 0) { /* Its card may be mounted elsewhere now. */
        for (unsigned i = 0; !volume && i < watch_tree_count(v->tree); i++) {
            account_found_file(v->accounts[i], item->volume);
        }
        return false;
    }
    if (volume == NULL || !watch_tree_has_read(v->tree, volume->fs.id)) {
        return v->count < WATCH_INVENTORY_MAX;
    }
    intake_deleted_file(v->intake, v->accounts[volume->root],
                        watch_tree_dir(v->tree, volume->root), 0);
    return false;
}

void watch_inventory_end_scan(struct watch_inventory *v)
{
    size_t kept = 0;

    for (size_t i = 0; i < v->count; i++) {
        if (reconcile(v, &v->items[i])) {
            v->items[kept++] = v->items[i];
        }
    }
    if (kept < v->count) {
        v->count = kept;
        invalidate(v);
    }
    free(v->stamps);
    v->stamps = NULL;
}
