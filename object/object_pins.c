#include "object/object_pins.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/units.h"
#include "node/peers.h"
#include "object/object_internal.h"

/* The margins above the reserve. The larger is what a fast drive fills while
 * garbage is deleted and compacted, and the smaller covers the chunks that are
 * on their way. A small drive can spare only one part in so many. */
#define LOW_BYTES (2 * GIB)
#define LOW_PARTS 4
#define CRITICAL_BYTES (512 * MIB)
#define CRITICAL_PARTS 6
/* The collector, the compaction and the drives' reports each take about a
 * second to react. */
#define SPACE_WAIT_MS 8000
#define SPACE_POLL_MS 50

struct pins {
    pthread_mutex_t mutex; /* guards the list, and the runs of its pins */
    struct list_node list;
    atomic_ullong garbage_until_ms, reserve_bytes;
};

struct pin {
    struct pins *all;
    struct list_node node;
    struct pin_run current;
    const struct pin_run *later;
    size_t passed, count;
    atomic_ullong renewed_ms;
};

struct pins *pins_new(void)
{
    struct pins *all = mem_alloc(sizeof *all);

    CHECK(pthread_mutex_init(&all->mutex, NULL) == 0);
    list_init(&all->list);
    return all;
}

void pins_free(struct pins *all)
{
    pthread_mutex_destroy(&all->mutex);
    free(all);
}

/* ---- one read ---- */

struct pin *pin_new(struct object_store *s, struct pin_run current,
                    const struct pin_run *later, size_t count)
{
    struct pin *p = mem_alloc(sizeof *p);

    p->all = s->pins;
    p->current = current;
    p->later = later;
    p->count = count;
    pin_renew(p);
    pthread_mutex_lock(&p->all->mutex);
    list_push(&p->all->list, &p->node);
    pthread_mutex_unlock(&p->all->mutex);
    return p;
}

void pin_advance(struct pin *p, struct pin_run current, size_t passed)
{
    CHECK(passed >= p->passed);
    CHECK(passed <= p->count);
    pthread_mutex_lock(&p->all->mutex);
    p->current = current;
    p->passed = passed;
    pthread_mutex_unlock(&p->all->mutex);
}

void pin_renew(struct pin *p)
{
    atomic_store(&p->renewed_ms, clock_mono_ms());
}

void pin_free(struct pin *p)
{
    if (p == NULL) {
        return;
    }
    pthread_mutex_lock(&p->all->mutex);
    list_remove(&p->node);
    pthread_mutex_unlock(&p->all->mutex);
    free(p);
}

/* ---- searching ---- */

struct candidate {
    struct pin_run run; /* first, so that compare_runs takes both types */
    bool pinned;
};

static int compare_runs(const void *left, const void *right)
{
    const struct pin_run *a = left, *b = right;

    if (a->hi != b->hi) {
        return a->hi < b->hi ? -1 : 1;
    }
    return (a->lo > b->lo) - (a->lo < b->lo);
}

static void flag(struct candidate *sorted, size_t count,
                 const struct pin_run *run)
{
    struct candidate *c = bsearch(run, sorted, count, sizeof *c, compare_runs);

    if (c != NULL) {
        c->pinned = true;
    }
}

void pins_find(struct object_store *s, const struct pin_run *runs, size_t count,
               uint64_t now_ms, bool *pinned)
{
    struct candidate *sorted = mem_calloc(count + 1, sizeof *sorted);

    for (size_t i = 0; i < count; i++) {
        sorted[i].run = runs[i];
    }
    qsort(sorted, count, sizeof *sorted, compare_runs);
    pthread_mutex_lock(&s->pins->mutex);
    LIST_EACH (node, &s->pins->list) {
        struct pin *p = LIST_OF(node, struct pin, node);
        if (now_ms > atomic_load(&p->renewed_ms) + PIN_STALL_MS) {
            continue;
        }
        flag(sorted, count, &p->current);
        for (size_t i = p->passed; i < p->count; i++) {
            flag(sorted, count, &p->later[i]);
        }
    }
    pthread_mutex_unlock(&s->pins->mutex);
    for (size_t i = 0; i < count; i++) {
        const struct candidate *c =
            bsearch(&runs[i], sorted, count, sizeof *c, compare_runs);
        CHECK(c != NULL);
        pinned[i] = c->pinned;
    }
    free(sorted);
}

/* ---- free space ---- */

enum pin_space pins_drive_space(const struct shard_store_stats *drive,
                                uint64_t reserve_bytes)
{
    uint64_t size = drive->size_bytes;
    uint64_t critical = smaller_u64(CRITICAL_BYTES, size / CRITICAL_PARTS);
    uint64_t low = smaller_u64(LOW_BYTES, size / LOW_PARTS);

    /* No deletion helps a drive that has failed or is read-only. */
    if (drive->state == DRIVE_FAILED || drive->unwritable || size == 0) {
        return PIN_SPACE_AMPLE;
    }
    if (drive->state == DRIVE_FULL ||
        drive->free_bytes < reserve_bytes + critical) {
        return PIN_SPACE_CRITICAL;
    }
    return drive->free_bytes < reserve_bytes + low ? PIN_SPACE_LOW
                                                   : PIN_SPACE_AMPLE;
}

enum pin_space pins_space(struct object_store *s, uint64_t reserve_bytes)
{
    enum pin_space worst = PIN_SPACE_AMPLE;
    size_t count;
    struct peer_info *drives = object_all_drives(s, &count);

    for (size_t i = 0; i < count; i++) {
        struct shard_store_stats stats;
        if (peers_stats(s->options.peers, drives[i].drive, &stats)) {
            enum pin_space space = pins_drive_space(&stats, reserve_bytes);
            worst = space > worst ? space : worst;
        }
    }
    free(drives);
    return worst;
}

void pins_note_garbage(struct object_store *s, uint64_t reserve_bytes,
                       uint64_t ms)
{
    atomic_store(&s->pins->reserve_bytes, reserve_bytes);
    atomic_store(&s->pins->garbage_until_ms, clock_mono_ms() + ms);
}

void pins_await_space(struct object_store *s)
{
    struct pins *all = s->pins;
    uint64_t began_ms = object_now_ms(s), now_ms = began_ms;

    while (now_ms < atomic_load(&all->garbage_until_ms) &&
           pins_space(s, atomic_load(&all->reserve_bytes)) ==
               PIN_SPACE_CRITICAL) {
        if (now_ms - began_ms >= SPACE_WAIT_MS) {
            atomic_store(&all->garbage_until_ms, 0);
            return;
        }
        clock_sleep_ms(SPACE_POLL_MS);
        now_ms = object_now_ms(s);
    }
}
