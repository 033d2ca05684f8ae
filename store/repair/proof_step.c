#include "store/repair/proof_step.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/meta.h"
#include "object/manifest.h"
#include "object/repair/object_prove.h"
#include "store/jobs/timekeeper.h"
#include "store/repair/proof_pass.h"
#include "store/repair/proof_state.h"
#include "store/store.h"

/* A step ends with its page, with a batch, or after so many chunks. Each step
 * writes to the catalogue once, and a restart repeats at most one step. */
#define STEP_CHUNKS 1024

struct step {
    enum proof_kind kind;
    struct proof_pass *pass;
    struct meta_walk_page page;
    struct manifest *manifests; /* one for each item of the page */
    struct chunk_proof chunks[STEP_CHUNKS];
    size_t count;
    uint64_t began_ms, cost, batch_cost;
    /* Where the next step begins. */
    struct meta_place next;
    uint64_t next_chunk;
};

static void miss(struct step *s, const struct meta_walk_item *item)
{
    proof_pass_miss(s->pass,
                    (struct proof_span){item->place.body, item->last_body});
}

static uint64_t first_chunk_of(const struct step *s, struct meta_place place)
{
    const struct proof_pass *p = s->pass;

    return place.body == p->ahead.items[0].first && place.hash == p->hash
               ? p->chunk
               : 0;
}

/* Adds the chunks of the page's item @index. Returns false if the step has no
 * room for them all. */
static bool take_item(struct step *s, size_t index)
{
    const struct meta_walk_item *item = &s->page.items[index];
    struct manifest *m = &s->manifests[index];
    struct err err = {{0}};

    if (manifest_decode(item->manifest, item->manifest_len, m, &err) != 0) {
        log_errf(LOG_WARN, "a manifest cannot be proved", "body %llu: %s",
                 (unsigned long long)item->place.body, err.text);
        miss(s, item);
        return true;
    }
    if (!proof_pass_covers(s->pass, item->place.body, m->id_hi >> 16)) {
        return true;
    }
    for (uint64_t i = first_chunk_of(s, item->place); i < m->count; i++) {
        uint64_t cost = object_proof_cost(s->kind, m, (uint32_t)i);
        if (cost == 0) {
            continue;
        }
        if (s->count == STEP_CHUNKS || s->cost >= s->batch_cost) {
            s->next = item->place;
            s->next_chunk = i;
            return false;
        }
        s->chunks[s->count++] =
            (struct chunk_proof){.manifest = m, .chunk = (uint32_t)i};
        s->cost += cost;
    }
    return true;
}

static void take_page(struct step *s)
{
    s->manifests = mem_calloc(s->page.count + 1, sizeof *s->manifests);
    s->next = s->page.next;
    for (size_t i = 0; i < s->page.count; i++) {
        if (!take_item(s, i)) {
            return;
        }
    }
}

static void note_results(struct step *s)
{
    for (size_t i = 0; i < s->count; i++) {
        if (!s->chunks[i].is_settled) {
            miss(s, &s->page.items[s->chunks[i].manifest - s->manifests]);
        }
    }
    proof_pass_advance(s->pass, s->next, s->next_chunk);
    proof_pass_charge(s->pass, s->began_ms, s->cost, s->batch_cost);
}

static void step_free(struct step *s)
{
    for (size_t i = 0; i < s->page.count; i++) {
        manifest_free(&s->manifests[i]);
    }
    free(s->manifests);
    meta_walk_free(&s->page);
    free(s);
}

uint64_t proof_now_ms(struct store *store)
{
    uint64_t agreed_ms = meta_clock_ms(store->meta);

    if (agreed_ms == 0) { /* A new store has no time yet. */
        return clock_real_ms();
    }
    return larger_u64(timekeeper_now_ms(store), agreed_ms);
}

int proof_step(struct store *store, unsigned partition, enum proof_kind kind,
               struct proof_pass *pass, uint64_t batch_cost,
               bool (*go_on)(void *arg), void *arg, uint64_t *rows,
               struct err *err)
{
    const struct proof_span span = pass->ahead.items[0];
    struct step *s = mem_alloc(sizeof *s);
    int rc;

    CHECK(proof_pass_is_walking(pass));
    s->kind = kind;
    s->pass = pass;
    s->began_ms = proof_now_ms(store);
    s->batch_cost = batch_cost;
    rc = meta_walk_read(meta_partition(store->meta, partition),
                        (struct meta_place){span.first, pass->hash}, span.last,
                        &s->page, err);
    if (rc == 0) {
        take_page(s);
        if (!object_prove(store->objects, kind, s->chunks, s->count, go_on,
                          arg)) {
            rc = err_set(err, ERR_CLOSED, "the proof was stopped");
        }
    }
    if (rc == 0) {
        note_results(s);
        rc = proof_state_save(store->meta, partition, kind, pass, err);
    }
    *rows = s->page.rows;
    step_free(s);
    return rc;
}
