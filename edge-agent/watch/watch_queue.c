#include "edge-agent/watch/watch_queue.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/link/file_times.h"

/* With so many entries in use, only the regular scans fill the others. */
#define BUSY_MIN (WATCH_FILES_MAX / 2)
/* Retrying parked files takes scans, so each one delays the next by so much. */
#define PARKED_PAUSE_MS 100

static struct watched *entry(struct list_node *node)
{
    return LIST_OF(node, struct watched, node);
}

static struct unspooled backlog_of(const struct stat *st)
{
    return (struct unspooled){1, (uint64_t)st->st_size, file_modified_ms(st)};
}

/* Counts a file that has no entry, in @sum and for its volume. */
static void add_unlisted(struct watch_queue *q, struct unspooled *sum,
                         const struct watched *f)
{
    unspooled_add(sum, backlog_of(&f->seen));
    watch_tree_count_unlisted(q->tree, f->volume);
}

/* Times of files are coarse, and recorders number their files. */
static int compare(const struct watched *f, const char *name,
                   const struct stat *st)
{
    uint64_t own = file_modified_ms(&f->seen), other = file_modified_ms(st);

    if (own != other) {
        return own < other ? -1 : 1;
    }
    return strcmp(f->name, name);
}

/* To forget such a file would store it twice. */
static bool is_pinned(const struct watched *f)
{
    return f->state == WATCHED_OPEN || f->state == WATCHED_STORED;
}

void watch_queue_update(struct watch_queue *q, struct watched *f,
                        const struct stat *st)
{
    struct list_node *next = &q->files;

    f->seen = *st;
    list_remove(&f->node);
    while (next->prev != &q->files &&
           compare(entry(next->prev), f->name, st) > 0) {
        next = next->prev;
    }
    list_push(next, &f->node);
}

void watch_queue_remove(struct watch_queue *q, struct watched *f)
{
    CHECK(f->state != WATCHED_OPEN);
    list_remove(&f->node);
    q->count--;
    free(f->name);
    free(f);
}

static struct watched *find(const struct watch_queue *q, unsigned root,
                            const char *name)
{
    LIST_EACH (node, &q->files) {
        if (entry(node)->root == root && strcmp(entry(node)->name, name) == 0) {
            return entry(node);
        }
    }
    return NULL;
}

/* Returns true if a new file gets an entry, perhaps that of a younger one. */
static bool make_room(struct watch_queue *q, const char *name,
                      const struct stat *st)
{
    if (q->may_pass && q->count < WATCH_FILES_MAX + WATCH_PASSING_MAX) {
        return true;
    }
    if (q->count < WATCH_FILES_MAX) {
        return q->beyond.objects == 0 ||
               file_modified_ms(st) < q->beyond.oldest_ms;
    }
    for (struct list_node *n = q->files.prev;
         n != &q->files && compare(entry(n), name, st) > 0; n = n->prev) {
        if (!is_pinned(entry(n))) {
            if (entry(n)->listed) { /* or else the scan is yet to count it */
                add_unlisted(q, &q->beyond, entry(n));
            }
            watch_queue_remove(q, entry(n));
            return true;
        }
    }
    return false;
}

static struct watched *admit(struct watch_queue *q, const struct watched *found)
{
    /* This spares most files of a huge folder the search. */
    bool too_young =
        q->scanning && q->count >= WATCH_FILES_MAX &&
        compare(entry(q->files.prev), found->name, &found->seen) < 0;
    struct watched *f = too_young ? NULL : find(q, found->root, found->name);

    if (f == NULL && !make_room(q, found->name, &found->seen)) {
        add_unlisted(q, &q->beyond, found);
        return NULL;
    }
    if (f == NULL) {
        f = mem_dup(found, sizeof *f);
        f->watch = NULL;
        f->name = mem_strdup(found->name);
        list_push(&q->files, &f->node);
        q->count++;
        watch_queue_update(q, f, &found->seen);
    }
    f->listed = true;
    return f;
}

struct watched *watch_queue_note(struct watch_queue *q,
                                 const struct watched *found, uint64_t now_ms)
{
    struct parked_file *p = watch_parked_find(&q->parked, found);
    struct watched *f;
    bool rests;

    q->newest_ms = larger_u64(q->newest_ms, file_modified_ms(&found->seen));
    if (p == NULL) {
        return admit(q, found);
    }
    rests = now_ms < p->due_ms;
    if (rests && !p->listed && !p->stored) {
        add_unlisted(q, &q->resting, found);
    }
    p->listed = true;
    f = rests ? NULL : admit(q, found);
    if (f != NULL && f->watch == NULL) {
        f->state = p->stored ? WATCHED_STORED : f->state;
        f->failures = p->failures;
    }
    return f;
}

static bool has_failed(const struct watched *f)
{
    return f->state == WATCHED_STUCK ||
           (f->state == WATCHED_STORED && f->stuck != NULL);
}

static void park(struct watch_queue *q, struct watched *f)
{
    struct parked_file *p = watch_parked_add(&q->parked, f);

    if (p == NULL) {
        return;
    }
    p->due_ms = f->due_ms + q->parked.count * PARKED_PAUSE_MS;
    p->failures = f->failures;
    p->stored = f->state == WATCHED_STORED;
    if (!p->stored) {
        add_unlisted(q, &q->resting, f);
    }
    watch_queue_remove(q, f);
}

bool watch_queue_make_way(struct watch_queue *q)
{
    if (q->beyond.objects == 0) {
        return false;
    }
    LIST_EACH_SAFE (node, &q->files) {
        if (has_failed(entry(node))) {
            park(q, entry(node));
        }
    }
    return q->count < BUSY_MIN;
}

/* Returns true if watch_queue_make_way can no longer succeed. */
static bool is_clogged(const struct watch_queue *q)
{
    size_t failed = 0;

    LIST_EACH (node, &q->files) {
        failed += has_failed(entry(node));
    }
    return q->parked.count == WATCH_PARKED_MAX && failed >= BUSY_MIN;
}

void watch_queue_begin_scan(struct watch_queue *q)
{
    q->scanning = true;
    watch_parked_begin_scan(&q->parked);
    q->beyond = q->resting = (struct unspooled){0};
    q->newest_ms = 0;
    LIST_EACH (node, &q->files) {
        entry(node)->listed = false;
    }
}

void watch_queue_end_scan(struct watch_queue *q)
{
    q->scanning = false;
    watch_parked_end_scan(&q->parked);
}

void watch_queue_align(struct watch_queue *q, uint64_t start_ms,
                       uint64_t end_ms)
{
    LIST_EACH (node, &q->files) {
        struct watched *f = entry(node);
        if (f->state == WATCHED_NEW && f->changed_ms >= start_ms &&
            f->due_ms > f->changed_ms) {
            f->due_ms += end_ms - f->changed_ms;
            f->changed_ms = end_ms;
        }
    }
}

const struct watched *watch_queue_successor(const struct watch_queue *q,
                                            const struct watched *f)
{
    for (struct list_node *n = q->files.prev; n != &f->node; n = n->prev) {
        if (!is_pinned(entry(n)) && entry(n)->seen.st_dev == f->seen.st_dev) {
            return entry(n);
        }
    }
    return NULL;
}

const char *watch_queue_trouble(const struct watch_queue *q, unsigned root)
{
    for (struct list_node *n = q->files.prev; n != &q->files; n = n->prev) {
        if (entry(n)->root == root && entry(n)->stuck != NULL) {
            return entry(n)->stuck;
        }
    }
    for (size_t i = 0; i < q->parked.count; i++) {
        const struct parked_file *p = &q->parked.files[i];
        if (p->root == root) {
            return p->stored ? WATCH_CANNOT_DELETE : WATCH_CANNOT_STORE;
        }
    }
    return NULL;
}

struct unspooled watch_queue_backlog(const struct watch_queue *q)
{
    struct unspooled sum = q->beyond;

    unspooled_add(&sum, q->resting);
    LIST_EACH (node, &q->files) {
        const struct watched *f = entry(node);
        if (f->state != WATCHED_WRITTEN && f->state != WATCHED_MISSING &&
            f->state != WATCHED_STORED) {
            unspooled_add(&sum, backlog_of(&f->seen));
        }
    }
    return sum;
}

uint64_t watch_queue_waiting(const struct watch_queue *q, uint32_t volume)
{
    uint64_t count = 0;

    LIST_EACH (node, &q->files) {
        const struct watched *f = entry(node);
        count += f->volume == volume && f->state != WATCHED_STORED &&
                 (f->sampled || f->state != WATCHED_WRITTEN);
    }
    return count;
}

struct unspooled_debt watch_queue_debt(const struct watch_queue *q,
                                       uint64_t through_ms)
{
    struct unspooled_debt debt = {0};
    bool held_up = false, stuck = q->resting.objects > 0;

    LIST_EACH (node, &q->files) {
        const struct watched *f = entry(node);
        if (file_modified_ms(&f->seen) > through_ms) {
            break;
        }
        debt.coming |= !f->late && (f->state == WATCHED_OPEN ||
                                    (f->state == WATCHED_NEW && !held_up));
        debt.blocked |= watched_is_blocked(f);
        held_up |= f->state == WATCHED_NEEDS_ROOM;
        stuck |= f->state == WATCHED_STUCK;
    }
    if (stuck) {
        debt.stuck =
            "a watched file cannot be stored, and stays in its folder; see the "
            "agent's log";
    }
    if (q->beyond.objects == 0 || q->beyond.oldest_ms > through_ms) {
        return debt;
    }
    if (is_clogged(q)) {
        debt.stuck =
            "too many watched files cannot be stored or deleted, and others "
            "wait behind them; see the agent's log";
    } else {
        debt.coming |= !debt.blocked;
    }
    return debt;
}
