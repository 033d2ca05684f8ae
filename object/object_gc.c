#include "object/object_gc.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/deletion.h"
#include "base/threads/latch.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/manifest.h"
#include "object/object_compare.h"
#include "object/object_handoff.h"
#include "object/object_internal.h"

#define PAGE 1024
/* Deletes in flight at once; enough to fill a drive's batches. */
#define DELETES_MAX 256
/* Of one drive, which takes 24 MiB. The next search finds the rest. */
#define ORPHANS_AT_ONCE ((size_t)1 << 20)

/* ---- deleting ---- */

/* Deletes under way together. Lives until the last drive has answered. */
struct deletes {
    struct object_store *store;
    struct latch latch;
    atomic_uint refs;
    unsigned count;
    struct shard_delete_item {
        struct shard_delete del;
        struct pulse_ask pulse;
        struct deletes *all;
    } items[DELETES_MAX];
};

static struct deletes *deletes_new(struct object_store *s)
{
    struct deletes *d = mem_alloc(sizeof *d);

    d->store = s;
    latch_init(&d->latch);
    atomic_store(&d->refs, 1);
    return d;
}

static void deletes_unref(struct deletes *d)
{
    if (atomic_fetch_sub(&d->refs, 1) == 1) {
        latch_close(&d->latch);
        free(d);
    }
}

static void on_deleted(struct shard_delete *del, int status,
                       const struct err *err)
{
    struct shard_delete_item *item =
        LIST_OF(del, struct shard_delete_item, del);
    struct deletes *d = item->all;
    struct object_store *s = d->store;

    pulse_answered(&item->pulse);
    (void)status; /* a shard that stays is an orphan */
    (void)err;
    latch_signal(&d->latch);
    deletes_unref(d);
    atomic_fetch_sub(&s->pending, 1);
}

/* Wait for what is under way and begin anew. */
static struct deletes *deletes_flush(struct deletes *d)
{
    struct object_store *s = d->store;

    if (!object_latch_wait(s, &d->latch, d->count, s->options.put_timeout_ms)) {
        for (unsigned i = 0; i < d->count; i++) {
            pulse_abandon(&d->items[i].pulse);
        }
    }
    deletes_unref(d);
    return deletes_new(s);
}

static struct deletes *deletes_add(struct deletes *d, uint16_t drive,
                                   const struct shard_key *key)
{
    struct shard_delete_item *item;

    if (drive_is_hung(d->store->pulse, drive, PULSE_WRITE)) {
        return d; /* an orphan */
    }
    if (d->count == DELETES_MAX) {
        d = deletes_flush(d);
    }
    item = &d->items[d->count++];
    item->all = d;
    item->del = (struct shard_delete){.key = *key, .done = on_deleted};
    atomic_fetch_add(&d->refs, 1);
    atomic_fetch_add(&d->store->pending, 1);
    pulse_begin(d->store->pulse, &item->pulse, drive, PULSE_WRITE);
    peers_delete(d->store->options.peers, drive, &item->del);
    return d;
}

static struct deletes *delete_slots(struct deletes *d,
                                    const struct chunk_ref *chunk,
                                    uint32_t slots)
{
    for (unsigned slot = 0; slot < GEOMETRY_SLOTS_MAX; slot++) {
        struct shard_key key = chunk_key(chunk, slot);
        if (slots >> slot & 1) {
            d = deletes_add(d, object_drive(d->store, chunk, slot), &key);
        }
    }
    return d;
}

void object_delete_shards(struct object_store *s, const struct chunk_ref *chunk,
                          uint32_t slots)
{
    if (slots != 0) {
        deletes_unref(
            deletes_flush(delete_slots(deletes_new(s), chunk, slots)));
    }
}

struct forgotten {
    struct shard_delete del;
    struct object_store *store;
};

static void on_forgotten(struct shard_delete *del, int status,
                         const struct err *err)
{
    struct forgotten *f = LIST_OF(del, struct forgotten, del);
    struct object_store *s = f->store;

    (void)status; /* it is a stray, or an orphan */
    (void)err;
    free(f);
    atomic_fetch_sub(&s->pending, 1);
}

void object_forget_shard(struct object_store *s, uint16_t drive,
                         const struct shard_key *key)
{
    struct forgotten *f = mem_alloc(sizeof *f);

    f->store = s;
    f->del = (struct shard_delete){.key = *key, .done = on_forgotten};
    atomic_fetch_add(&s->pending, 1);
    peers_delete(s->options.peers, drive, &f->del);
}

/* The shards of a run that may be on substitutes. */
struct displaced {
    uint32_t slots;
    size_t drive_count;
    uint16_t drives[SUBSTITUTES_MAX];
};

/* A substitute hands a shard on as soon as its home takes it, so only the slots
 * of the other homes count. A healthy store has none. */
static struct displaced find_displaced(struct object_store *s,
                                       const struct manifest *m)
{
    const struct chunk_ref first = object_chunk_ref(m, 0);
    struct displaced out = {0};

    for (unsigned slot = 0; slot < (unsigned)m->policy.k + m->policy.m;
         slot++) {
        if (!object_drive_is_well(s, object_drive(s, &first, slot))) {
            out.slots |= 1u << slot;
        }
    }
    if (out.slots != 0) {
        out.drive_count = object_possible_substitutes(s, &first, out.drives);
    }
    return out;
}

static struct deletes *delete_displaced(struct deletes *d,
                                        const struct chunk_ref *chunk,
                                        const struct displaced *from)
{
    EACH_BIT (slot, from->slots & shape_slots(&chunk->shape)) {
        const struct shard_key key = chunk_key(chunk, slot);
        uint16_t home = object_drive(d->store, chunk, slot);
        for (size_t i = 0; i < from->drive_count; i++) {
            if (from->drives[i] != home) {
                d = deletes_add(d, from->drives[i], &key);
            }
        }
    }
    return d;
}

static struct deletes *delete_run(struct deletes *d, const struct manifest *m)
{
    const struct displaced displaced = find_displaced(d->store, m);

    for (uint32_t i = 0; i < m->count; i++) {
        struct chunk_ref chunk = object_chunk_ref(m, i);

        object_repair_forget(d->store, chunk.id_hi, chunk.id_lo);
        d = delete_slots(d, &chunk, shape_slots(&chunk.shape));
        d = delete_displaced(d, &chunk, &displaced);
    }
    return d;
}

void object_delete_runs(struct object_store *s, const struct manifest *runs,
                        size_t count)
{
    struct deletes *d = deletes_new(s);

    for (size_t i = 0; i < count; i++) {
        d = delete_run(d, &runs[i]);
    }
    deletes_unref(deletes_flush(d));
}

int object_delete(struct object_store *s, const void *manifest, size_t len,
                  struct err *err)
{
    struct manifest m;
    int rc = manifest_decode(manifest, len, &m, err);

    if (rc == 0) {
        object_delete_runs(s, &m, 1);
        manifest_free(&m);
    }
    return rc;
}

static bool is_short(const struct shard_store_stats *d, uint64_t reserve_bytes)
{
    return d->state == DRIVE_FULL ||
           (d->state == DRIVE_UP && d->size_bytes > 0 &&
            d->free_bytes < reserve_bytes + d->used_bytes / 10);
}

bool object_space_is_short(struct object_store *s, uint64_t reserve_bytes)
{
    struct peers *peers = s->options.peers;
    size_t count;
    struct peer_info *all = object_all_drives(s, &count);
    bool any = false;

    for (size_t i = 0; i < count && !any; i++) {
        struct shard_store_stats stats;
        any = peers_stats(peers, all[i].drive, &stats) &&
              is_short(&stats, reserve_bytes);
    }
    free(all);
    return any;
}

/* ---- orphans ---- */

struct orphan_walk {
    struct object_store *store;
    enum object_run (*known)(void *arg, uint64_t hi, uint64_t lo);
    void *arg;
    uint64_t before_ms;
    uint64_t hi, lo; /* the run judged last */
    enum object_run run;
    struct object_orphans found;
    struct buf old; /* struct shard_key of the orphans that are old enough */
};

/* Makes the run of @key the walk's. Returns false if it was that already. */
static bool enter_run(struct orphan_walk *w, const struct shard_key *key)
{
    uint64_t lo = key->lo & ~MANIFEST_CHUNK_LO_MASK;
    bool is_other = w->hi != key->hi || w->lo != lo;

    w->hi = key->hi;
    w->lo = lo;
    return is_other;
}

static bool is_orphan(const struct orphan_walk *w)
{
    return w->run == OBJECT_RUN_UNKNOWN || w->run == OBJECT_RUN_ABANDONED;
}

/* Steps 2 and 3 of collecting orphans (object_gc.h); step 1, the listing, came
 * before. A run is judged again at the @first shard of a page, because that was
 * listed later. */
static void see_shard(struct orphan_walk *w, const struct shard_info *shard,
                      bool first)
{
    const struct shard_key *key = &shard->key;
    bool entered = enter_run(w, key), counted = !entered && is_orphan(w);
    bool old;

    if (entered || first) {
        w->run = object_put_in_flight(w->store, w->hi, w->lo)
                     ? OBJECT_RUN_KNOWN
                     : w->known(w->arg, w->hi, w->lo);
    }
    w->found.all_shards++;
    if (!is_orphan(w)) {
        return;
    }
    old = w->run == OBJECT_RUN_ABANDONED || key->hi >> 16 < w->before_ms;
    w->found.runs += !counted;
    w->found.old_runs += !counted && old;
    w->found.shards++;
    w->found.bytes += shard->length;
    if (old && w->old.len < ORPHANS_AT_ONCE * sizeof *key) {
        buf_append(&w->old, key, sizeof *key);
    }
}

/* One question without an answer ends the work on a drive, because each further
 * one could take as long. */
static bool goes_on(const struct orphan_walk *w)
{
    return w->run != OBJECT_RUN_UNSURE && !atomic_load(&w->store->leaving);
}

static bool is_usable(const struct orphan_walk *w)
{
    return goes_on(w) &&
           !drive_is_hung(w->store->pulse, w->found.drive, PULSE_WRITE);
}

/* Returns false if the drive's folder was opened again, or has failed. */
static bool is_attached(const struct orphan_walk *w, struct shard_store *store)
{
    struct shard_note note;

    return shard_store_note(store, &note, NULL) &&
           note.attachment == w->found.attachment;
}

/* Returns true if all shards of the drive were seen. */
static bool search_drive(struct orphan_walk *w, struct shard_store *store)
{
    struct shard_info *page = mem_calloc(PAGE, sizeof *page);
    struct shard_note note;
    struct shard_key after;
    const struct shard_key *from = NULL;
    bool works = shard_store_note(store, &note, NULL);
    size_t n;

    w->found.attachment = note.attachment;
    while (works && (works = is_usable(w)) &&
           (n = shard_store_list(store, from, page, PAGE)) > 0) {
        for (size_t i = 0; i < n && goes_on(w); i++) {
            see_shard(w, &page[i], i == 0);
        }
        after = page[n - 1].key;
        from = &after;
    }
    free(page);
    return works && is_attached(w, store);
}

/* Returns true if @key's run is still an orphan. A run that has become known
 * belongs to a put that ended without a trace, and was committed later than
 * orphan-age allows for (object_gc.h). */
static bool is_still_orphan(struct orphan_walk *w, const struct shard_key *key,
                            bool first)
{
    if (enter_run(w, key) || first) {
        w->run = w->known(w->arg, w->hi, w->lo);
        if (w->run == OBJECT_RUN_KNOWN) {
            deletion_refuse(DELETER_ORPHANS, w->found.drive,
                            "the run %016llx%016llx on drive %u was taken for "
                            "an orphan, but the catalogue knows it",
                            (unsigned long long)w->hi,
                            (unsigned long long)w->lo, w->found.drive);
        }
    }
    return is_orphan(w);
}

static uint64_t delete_found(struct orphan_walk *w, struct shard_store *store)
{
    struct deletes *d = deletes_new(w->store);
    uint64_t count = 0;

    for (size_t at = 0;
         at < w->old.len && is_usable(w) && is_attached(w, store);
         at += sizeof(struct shard_key)) {
        struct shard_key key;
        memcpy(&key, w->old.data + at, sizeof key);
        if (is_still_orphan(w, &key, at == 0)) {
            d = deletes_add(d, w->found.drive, &key);
            count++;
        }
    }
    deletes_unref(deletes_flush(d));
    return count;
}

uint64_t object_collect_orphans(
    struct object_store *s,
    enum object_run (*known)(void *arg, uint64_t hi, uint64_t lo),
    bool (*may_delete)(void *arg, const struct object_orphans *found),
    void *arg)
{
    uint64_t now = clock_real_ms();
    uint64_t age = s->options.orphan_age_ms;
    struct shard_store *store;
    uint64_t collected = 0;
    uint16_t drive;

    for (size_t i = 0; peers_at(s->options.peers, i, &drive, &store); i++) {
        struct orphan_walk w = {.store = s,
                                .known = known,
                                .arg = arg,
                                .run = OBJECT_RUN_KNOWN,
                                .before_ms = now > age ? now - age : 0,
                                .found.drive = drive};
        w.found.doomed = &w.old;
        if (search_drive(&w, store) && may_delete(arg, &w.found)) {
            collected += delete_found(&w, store);
        }
        buf_free(&w.old);
    }
    atomic_fetch_add(&s->orphans_collected, collected);
    return collected;
}

/* ---- verifying ---- */

struct verify {
    struct object_store *store;
    bool repair, compares;
    void (*report)(void *arg, enum object_defect defect,
                   const struct shard_key *key, uint16_t drive,
                   const char *why);
    void *arg;
    uint64_t defects;
};

/* Read a shard past the system's cache, once the drive is known to answer:
 * that read has no deadline where the drive is. */
static int check_shard(struct object_store *s, const struct chunk_ref *chunk,
                       unsigned slot, uint16_t drive, struct err *err)
{
    struct shard_key key = chunk_key(chunk, slot);
    struct shard_info info;
    int rc;

    if (peers_state(s->options.peers, drive) == PEER_UNKNOWN) {
        return err_set(err, ERR_IO, "drive %u is unknown to this server",
                       (unsigned)drive);
    }
    if (drive_is_hung(s->pulse, drive, PULSE_READ)) {
        return err_set(err, ERR_TIMEOUT, "drive %u does not answer",
                       (unsigned)drive);
    }
    rc = object_probe_shard(s, chunk, slot, err);
    if (rc != 0) {
        return rc;
    }
    rc = peers_verify(s->options.peers, drive, &key, &info, err);
    if (rc == 0 && info.length != geometry_shard_bytes(&chunk->shape, slot)) {
        rc = err_set(err, ERR_CORRUPT,
                     "drive %u: the shard has an unexpected size of %u bytes",
                     (unsigned)drive, info.length);
    }
    return rc;
}

static bool verify_shard(struct verify *v, const struct chunk_ref *chunk,
                         unsigned slot)
{
    uint16_t drive = object_drive(v->store, chunk, slot);
    struct shard_key key = chunk_key(chunk, slot);
    enum object_defect defect = OBJECT_SHARD_UNREADABLE;
    struct err err = {{0}};

    switch (check_shard(v->store, chunk, slot, drive, &err)) {
        case 0:
            return true;
        case ERR_NOT_FOUND:
            defect = OBJECT_SHARD_MISSING;
            break;
        case ERR_CORRUPT:
        case ERR_RANGE: /* shorter than it should be */
            defect = OBJECT_SHARD_CORRUPT;
            break;
        default:
            break;
    }
    v->defects++;
    v->report(v->arg, defect, &key, drive, err.text);
    return false;
}

static bool is_elsewhere(struct object_store *s, const struct chunk_ref *chunk,
                         unsigned slot)
{
    return s->options.only_own &&
           peers_state(s->options.peers, object_drive(s, chunk, slot)) ==
               PEER_UNKNOWN;
}

static void report_chunk(struct verify *v, const struct chunk_ref *chunk,
                         enum object_defect defect, const char *why)
{
    struct shard_key key = chunk_key(chunk, 0);

    v->defects++;
    v->report(v->arg, defect, &key, 0, why);
}

static void report_slots(struct verify *v, const struct chunk_ref *chunk,
                         uint32_t slots, enum object_defect defect,
                         const char *why)
{
    EACH_BIT (slot, slots) {
        struct shard_key key = chunk_key(chunk, slot);
        v->defects++;
        v->report(v->arg, defect, &key, object_drive(v->store, chunk, slot),
                  why);
    }
}

/* The slots in @good have passed their drives' checks, and those in @elsewhere
 * belong to other servers. Returns the slots that it has written. */
static uint32_t compare_shards(struct verify *v, const struct chunk_ref *chunk,
                               uint32_t good, uint32_t elsewhere)
{
    struct shard_comparison found = {0};
    struct err err = {{0}};
    int rc = object_compare_shards(v->store, chunk, v->repair, &found, &err);

    if (rc == 0) {
        report_slots(v, chunk, found.wrong & good, OBJECT_SHARD_WRONG,
                     "it does not fit the other shards and the manifest");
        report_slots(v, chunk, found.unread & good, OBJECT_SHARD_UNREADABLE,
                     "it could not be read for the comparison");
        return found.written;
    }
    report_chunk(v, chunk,
                 rc == ERR_CORRUPT && elsewhere == 0 ? OBJECT_CHUNK_LOST
                                                     : OBJECT_CHUNK_UNPROVED,
                 err.text);
    return 0;
}

/* Unlike the check of each shard, this also finds those on substitutes. */
static bool is_readable(struct object_store *s, const struct chunk_ref *chunk)
{
    struct shard_comparison found;

    return object_compare_shards(s, chunk, false, &found, NULL) == 0;
}

static void verify_chunk(struct verify *v, const struct chunk_ref *chunk)
{
    uint32_t good = 0, bad = 0, elsewhere = 0; /* slots */

    EACH_BIT (slot, shape_slots(&chunk->shape)) {
        if (is_elsewhere(v->store, chunk, slot)) {
            elsewhere |= 1u << slot;
        } else if (verify_shard(v, chunk, slot)) {
            good |= 1u << slot;
        } else {
            bad |= 1u << slot;
        }
    }
    if (!spread_decodes(&chunk->shape, good | elsewhere) &&
        !is_readable(v->store, chunk)) {
        report_chunk(v, chunk, OBJECT_CHUNK_LOST, "");
        return;
    }
    /* This comes first, so that no rebuild starts from a wrong shard. */
    if (v->compares && spread_decodes(&chunk->shape, good)) {
        bad &= ~compare_shards(v, chunk, good, elsewhere);
    }
    EACH_BIT (slot, v->repair ? bad : 0) {
        object_repair_shard(v->store, chunk, slot, NULL);
    }
}

static uint64_t verify_run(struct verify v, const void *manifest, size_t len)
{
    struct manifest m;
    struct err err;

    if (manifest_decode(manifest, len, &m, &err) != 0) {
        v.report(v.arg, OBJECT_MANIFEST_BAD, NULL, 0, err.text);
        return 1;
    }
    for (uint32_t i = 0; i < m.count; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m, i);
        verify_chunk(&v, &chunk);
    }
    manifest_free(&m);
    return v.defects;
}

uint64_t object_verify(struct object_store *s, const void *manifest, size_t len,
                       bool repair,
                       void (*report)(void *arg, enum object_defect defect,
                                      const struct shard_key *key,
                                      uint16_t drive, const char *why),
                       void *arg)
{
    const struct verify v = {
        .store = s, .repair = repair, .report = report, .arg = arg};

    return verify_run(v, manifest, len);
}

uint64_t object_verify_and_compare(
    struct object_store *s, const void *manifest, size_t len, bool repair,
    void (*report)(void *arg, enum object_defect defect,
                   const struct shard_key *key, uint16_t drive,
                   const char *why),
    void *arg)
{
    const struct verify v = {.store = s,
                             .repair = repair,
                             .compares = true,
                             .report = report,
                             .arg = arg};

    return verify_run(v, manifest, len);
}
