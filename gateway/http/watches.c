#include "gateway/http/watches.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"

struct watch {
    uint64_t watcher;
    struct watch_filter filter;
    uint64_t lapses_ms;
    size_t room;
    struct watch_batch batch;
};

/* ---- filters ---- */

bool watch_status_is_valid(const char *list)
{
    for (const char *p = list;; p += 4) {
        if (p[0] < '1' || p[0] > '5' ||
            (strspn(p, "0123456789") != 3 && strspn(p + 1, "xX") != 2)) {
            return false;
        }
        if (p[3] != ',') {
            return p[3] == '\0';
        }
    }
}

static bool is_listed(const char *list, int status)
{
    for (const char *p = list;; p += 4) {
        bool is_class = p[1] == 'x' || p[1] == 'X';
        if (is_class ? p[0] - '0' == status / 100
                     : strtol(p, NULL, 10) == status) {
            return true;
        }
        if (p[3] == '\0') {
            return false;
        }
    }
}

bool watch_filter_matches(const struct watch_filter *f,
                          const struct watch_facts *facts)
{
    return facts->duration_us >= f->least_us &&
           (f->public_routes || !facts->is_public_route) &&
           (f->bucket[0] == '\0' || strcmp(f->bucket, facts->bucket) == 0) &&
           (f->user[0] == '\0' || strcmp(f->user, facts->user) == 0) &&
           (f->status[0] == '\0' || is_listed(f->status, facts->status));
}

static bool is_same(const struct watch_filter *a, const struct watch_filter *b)
{
    return a->least_us == b->least_us && a->public_routes == b->public_routes &&
           strcmp(a->bucket, b->bucket) == 0 && strcmp(a->user, b->user) == 0 &&
           strcmp(a->status, b->status) == 0;
}

/* ---- watches ---- */

struct watches *watches_new(void)
{
    struct watches *w = mem_alloc(sizeof *w);

    CHECK(pthread_mutex_init(&w->mutex, NULL) == 0);
    return w;
}

/* The mutex is held. Returns the number of watches that are left. */
static unsigned end_lapsed(struct watches *w, uint64_t now_ms)
{
    unsigned count = atomic_load(&w->count);

    for (unsigned i = count; i-- > 0;) {
        if (now_ms >= w->items[i]->lapses_ms) {
            buf_free(&w->items[i]->batch.lines);
            free(w->items[i]);
            w->items[i] = w->items[--count];
            atomic_store(&w->count, count);
        }
    }
    return count;
}

void watches_free(struct watches *w)
{
    if (w != NULL) {
        end_lapsed(w, UINT64_MAX);
        pthread_mutex_destroy(&w->mutex);
        free(w);
    }
}

unsigned watches_count(struct watches *w, uint64_t now_ms)
{
    unsigned count;

    pthread_mutex_lock(&w->mutex);
    count = end_lapsed(w, now_ms);
    pthread_mutex_unlock(&w->mutex);
    return count;
}

bool watches_want(struct watches *w, const struct watch_facts *facts,
                  uint64_t now_ms)
{
    bool wanted = false;

    pthread_mutex_lock(&w->mutex);
    for (unsigned i = end_lapsed(w, now_ms); i-- > 0 && !wanted;) {
        wanted = watch_filter_matches(&w->items[i]->filter, facts);
    }
    pthread_mutex_unlock(&w->mutex);
    return wanted;
}

static void enqueue(struct watch *watch, const struct buf *line)
{
    struct buf *lines = &watch->batch.lines;

    watch->batch.matched++;
    if (lines->len + 1 + line->len < watch->room) {
        buf_str(lines, lines->len > 0 ? "," : "");
        buf_append(lines, line->data, line->len);
    }
}

void watches_add(struct watches *w, const struct watch_facts *facts,
                 const struct buf *line)
{
    pthread_mutex_lock(&w->mutex);
    for (unsigned i = atomic_load(&w->count); i-- > 0;) {
        if (watch_filter_matches(&w->items[i]->filter, facts)) {
            enqueue(w->items[i], line);
        }
    }
    pthread_mutex_unlock(&w->mutex);
}

/* The mutex is held. Returns NULL if there is no room for another watch. */
static struct watch *find_or_begin(struct watches *w, uint64_t watcher,
                                   const struct watch_filter *filter,
                                   uint64_t now_ms, bool *began)
{
    unsigned count = end_lapsed(w, now_ms);
    struct watch *watch;

    for (unsigned i = 0; i < count; i++) {
        watch = w->items[i];
        if (watch->watcher == watcher && is_same(&watch->filter, filter)) {
            *began = false;
            return watch;
        }
    }
    if (count == WATCHES_MAX) {
        return NULL;
    }
    watch = w->items[count] = mem_alloc(sizeof *watch);
    *watch = (struct watch){
        .watcher = watcher, .filter = *filter, .batch.queue = rng_u64()};
    atomic_store(&w->count, count + 1);
    *began = true;
    return watch;
}

int watches_collect(struct watches *w, uint64_t watcher,
                    const struct watch_filter *filter, size_t room,
                    uint64_t now_ms, struct watch_batch *out, bool *began,
                    struct err *err)
{
    struct watch *watch;

    pthread_mutex_lock(&w->mutex);
    watch = find_or_begin(w, watcher, filter, now_ms, began);
    if (watch != NULL) {
        watch->lapses_ms = now_ms + WATCH_LAPSE_MS;
        watch->room = room < WATCH_BYTES_MAX ? room : WATCH_BYTES_MAX;
        *out = watch->batch;
        watch->batch.lines = (struct buf){0};
    }
    pthread_mutex_unlock(&w->mutex);
    return watch != NULL ? 0
                         : err_set(err, ERR_LIMIT, "it has %d watchers already",
                                   WATCHES_MAX);
}
