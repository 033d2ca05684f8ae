#include "cli/bench/load_mix.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"

#define CYCLE 20
#define ROOM_MIN 64

/* The kinds are spread evenly, so that a short run has the same mix as a long
 * one. Each DELETE follows a PUT, so the pool never shrinks. */
static const enum load_kind cycle[CYCLE] = {
    KIND_PUT,  KIND_GET,  KIND_HEAD,   KIND_GET,  KIND_DELETE,
    KIND_GET,  KIND_HEAD, KIND_PUT,    KIND_GET,  KIND_HEAD,
    KIND_GET,  KIND_HEAD, KIND_GET,    KIND_PUT,  KIND_GET,
    KIND_HEAD, KIND_GET,  KIND_DELETE, KIND_HEAD, KIND_GET,
};

struct load_mix {
    pthread_mutex_t lock; /* guards all the rest */
    uint64_t begun;
    uint64_t keys;
    uint64_t random;
    uint64_t *pool; /* the numbers of objects that no request uses */
    uint64_t count, room;
};

static void add(struct load_mix *m, uint64_t number)
{
    if (m->count == LOAD_MIX_OBJECTS_MAX) {
        return;
    }
    if (m->count == m->room) {
        m->room = smaller_u64(2 * m->room + ROOM_MIN, LOAD_MIX_OBJECTS_MAX);
        m->pool = mem_realloc(m->pool, m->room * sizeof *m->pool);
    }
    m->pool[m->count++] = number;
}

/* Knuth's linear congruential generator spares a system call. */
static uint64_t take_any(struct load_mix *m)
{
    uint64_t at, number;

    CHECK(m->count > 0);
    m->random = m->random * 6364136223846793005u + 1442695040888963407u;
    at = (m->random >> 32) % m->count;
    number = m->pool[at];
    m->pool[at] = m->pool[--m->count];
    return number;
}

struct load_mix *load_mix_new(uint64_t objects)
{
    struct load_mix *m = mem_calloc(1, sizeof *m);

    CHECK(pthread_mutex_init(&m->lock, NULL) == 0);
    m->random = rng_u64();
    m->keys = objects;
    for (uint64_t n = 0; n < smaller_u64(objects, LOAD_MIX_OBJECTS_MAX); n++) {
        add(m, n);
    }
    return m;
}

void load_mix_free(struct load_mix *m)
{
    if (m == NULL) {
        return;
    }
    pthread_mutex_destroy(&m->lock);
    free(m->pool);
    free(m);
}

struct load_step load_mix_begin(struct load_mix *m)
{
    struct load_step step;

    pthread_mutex_lock(&m->lock);
    step.kind = m->count > 0 ? cycle[m->begun % CYCLE] : KIND_PUT;
    step.number = step.kind == KIND_PUT ? m->keys++ : take_any(m);
    m->begun++;
    pthread_mutex_unlock(&m->lock);
    return step;
}

void load_mix_end(struct load_mix *m, struct load_step step, bool succeeded)
{
    /* After a PUT or a DELETE that failed, the object may not be there. */
    if (step.kind == KIND_DELETE || (step.kind == KIND_PUT && !succeeded)) {
        return;
    }
    pthread_mutex_lock(&m->lock);
    add(m, step.number);
    pthread_mutex_unlock(&m->lock);
}

uint64_t load_mix_keys(struct load_mix *m)
{
    uint64_t keys;

    pthread_mutex_lock(&m->lock);
    keys = m->keys;
    pthread_mutex_unlock(&m->lock);
    return keys;
}
