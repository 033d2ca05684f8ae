#include "object/object_move.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/deletion.h"
#include "base/threads/latch.h"
#include "node/peers.h"
#include "node/shard_wire.h"
#include "object/drive_pulse.h"
#include "object/object_copy.h"
#include "object/object_index.h"
#include "object/object_internal.h"

#define PAGE 1024
/* Shards on their way at once: OBJECT_COPY_BYTES of those of 64 KiB. */
#define BATCH_SHARDS 64

/* ---- a batch: read here, write there ---- */

struct batch {
    struct object_store *store;
    struct latch latch;
    atomic_uint refs;
    unsigned count;
    struct batch_item {
        struct shard_key key; /* of the copy */
        struct shard_get get;
        struct shard_put put;
        struct shard_send send;
        struct pulse_ask pulse;
        struct batch *all;
        uint8_t *data;
        uint32_t length, group;
        int status;
        struct err err;
    } items[BATCH_SHARDS];
};

static struct batch *batch_new(struct object_store *s)
{
    struct batch *b = mem_alloc(sizeof *b);

    b->store = s;
    latch_init(&b->latch);
    atomic_store(&b->refs, 1);
    return b;
}

static void batch_unref(struct batch *b)
{
    if (atomic_fetch_sub(&b->refs, 1) != 1) {
        return;
    }
    for (unsigned i = 0; i < b->count; i++) {
        mem_pages_free(b->items[i].data,
                       mem_round_up(b->items[i].length, MEM_PAGE));
    }
    latch_close(&b->latch);
    free(b);
}

static void answered(struct batch_item *item, int status, const struct err *err)
{
    struct batch *b = item->all;
    struct object_store *s = b->store;

    pulse_answered(&item->pulse);
    item->status = status;
    if (status != 0 && err != NULL) {
        item->err = *err;
    }
    latch_signal(&b->latch);
    batch_unref(b);
    atomic_fetch_sub(&s->pending, 1);
}

static void on_got(struct shard_get *get, int status, const struct err *err)
{
    answered(LIST_OF(get, struct batch_item, get), status, err);
}

static void on_stored(struct shard_put *put, int status, const struct err *err)
{
    answered(LIST_OF(put, struct batch_item, put), status, err);
}

static void expect(struct batch_item *item, uint16_t drive,
                   enum pulse_verb verb)
{
    struct object_store *s = item->all->store;

    atomic_fetch_add(&item->all->refs, 1);
    atomic_fetch_add(&s->pending, 1);
    pulse_begin(s->pulse, &item->pulse, drive, verb);
}

static int no_answer(uint16_t drive, struct err *err)
{
    return err_set(err, ERR_TIMEOUT, "drive %u does not answer",
                   (unsigned)drive);
}

/* Waits for @count answers in all, and abandons what is open after that. */
static bool batch_wait(struct batch *b, unsigned count, uint64_t timeout_ms)
{
    if (object_latch_wait(b->store, &b->latch, count, timeout_ms)) {
        return true;
    }
    for (unsigned i = 0; i < b->count; i++) {
        pulse_abandon(&b->items[i].pulse);
    }
    return false;
}

/* False when there was no memory. */
static bool batch_add(struct batch *b, const struct shard_info *info)
{
    struct batch_item *item = &b->items[b->count];

    item->data = mem_pages(mem_round_up(info->length, MEM_PAGE));
    if (item->data == NULL) {
        return false;
    }
    item->all = b;
    item->key = info->key;
    item->length = info->length;
    item->group = info->group;
    item->get = (struct shard_get){.key = info->key,
                                   .length = info->length,
                                   .out = item->data,
                                   .background = true,
                                   .done = on_got};
    b->count++;
    return true;
}

/* A drive that says this of one shard is well. */
static bool is_of_shard(int status)
{
    return status == ERR_CORRUPT || status == ERR_NOT_FOUND ||
           status == ERR_RANGE;
}

/* ERR_IO may mean a failed drive, a broken connection or a bad sector. Returns
 * true for the last, where the drive answers and still cannot read @key. */
static bool has_bad_sector(struct object_store *s, uint16_t drive,
                           const struct shard_key *key)
{
    struct peers *peers = s->options.peers;
    struct shard_info info;

    /* Only a local drive tells what it has marked as damaged. */
    if (peers_store(peers, drive) != NULL) {
        return peers_stat(peers, drive, key, &info, NULL) == 0 && info.damaged;
    }
    return peers_verify(peers, drive, key, &info, NULL) == ERR_IO &&
           peers_stat(peers, drive, key, &info, NULL) == 0;
}

/* Returns true if the failed read of @item is no reason to end the batch. */
static bool may_skip(const struct batch_item *item, uint16_t from)
{
    return is_of_shard(item->status) ||
           (item->status == ERR_IO &&
            has_bad_sector(item->all->store, from, &item->get.key));
}

/* Read all, then write what could be read: 0, or the first error that is not of
 * a single shard. */
static int batch_run(struct batch *b, uint16_t from, uint16_t to,
                     struct err *err)
{
    struct object_store *s = b->store;
    unsigned asked = b->count;
    int rc = 0;

    /* A drive that hangs would hold the memory of one batch after another. */
    if (drive_is_hung(s->pulse, from, PULSE_READ)) {
        return no_answer(from, err);
    }
    if (drive_is_hung(s->pulse, to, PULSE_WRITE)) {
        return no_answer(to, err);
    }
    for (unsigned i = 0; i < b->count; i++) {
        expect(&b->items[i], from, PULSE_READ);
        peers_get(s->options.peers, from, &b->items[i].get);
    }
    if (!batch_wait(b, asked, s->options.get_timeout_ms)) {
        return no_answer(from, err);
    }
    for (unsigned i = 0; i < b->count; i++) {
        struct batch_item *item = &b->items[i];
        if (item->status != 0) {
            if (rc == 0 && !may_skip(item, from)) {
                rc = err_set(err, item->status, "drive %u: %s", (unsigned)from,
                             item->err.text);
            }
            continue;
        }
        item->put = (struct shard_put){.key = item->key,
                                       .group = item->group,
                                       .data = item->data,
                                       .length = item->length,
                                       .checksum = item->get.checksum,
                                       .background = true,
                                       .done = on_stored};
        expect(item, to, PULSE_WRITE);
        asked++;
        peers_put(s->options.peers, to, &item->put);
    }
    if (!batch_wait(b, asked, s->options.put_timeout_ms)) {
        return no_answer(to, err);
    }
    for (unsigned i = 0; i < b->count && rc == 0; i++) {
        const struct batch_item *item = &b->items[i];
        if (item->put.done != NULL && item->status != 0) {
            rc = err_set(err, item->status, "drive %u: %s", (unsigned)to,
                         item->err.text);
        }
    }
    return rc;
}

static void count_batch(const struct batch *b, struct object_copied *out)
{
    for (unsigned i = 0; i < b->count; i++) {
        if (b->items[i].status != 0) {
            out->missed++;
        } else {
            out->shards++;
            out->bytes += b->items[i].length;
        }
    }
}

/* ---- a slot ---- */

static int cancelled(struct err *err)
{
    return err_set(err, ERR_CLOSED, "the move was cancelled");
}

struct slot_copy {
    struct object_store *store;
    uint16_t from, to;
    bool is_direct; /* the shards need not pass through this server */
    bool (*go_on)(void *arg, uint64_t bytes);
    void *arg;
    struct object_copied *copied;
};

static int copy_through_here(struct slot_copy *c,
                             const struct shard_info *shards, size_t count,
                             struct err *err)
{
    struct batch *b = batch_new(c->store);
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        if (!batch_add(b, &shards[i])) {
            rc = err_set(err, ERR_NOMEM, "no memory for a move");
        }
    }
    rc = rc == 0 ? batch_run(b, c->from, c->to, err) : rc;
    if (rc == 0) {
        count_batch(b, c->copied);
    }
    batch_unref(b);
    return rc;
}

static void on_sent(struct shard_send *send, int status, const struct err *err)
{
    answered(LIST_OF(send, struct batch_item, send), status, err);
}

/* Has the source's server send the shards. Returns false if that failed for any
 * reason but a missing or damaged shard. */
static bool copy_directly(struct slot_copy *c, const struct shard_info *shards,
                          size_t count)
{
    struct object_store *s = c->store;
    struct batch *b = batch_new(s);
    bool done;

    for (; b->count < count; b->count++) {
        struct batch_item *item = &b->items[b->count];
        item->all = b;
        item->length = shards[b->count].length;
        item->send = (struct shard_send){shards[b->count], c->to, on_sent};
        /* A delay may be either drive's, so neither counts as hung for it. */
        expect(item, PLACEMENT_NO_DRIVE, PULSE_READ);
        peers_send(s->options.peers, c->from, &item->send);
    }
    done = batch_wait(b, b->count,
                      s->options.get_timeout_ms + s->options.put_timeout_ms);
    for (unsigned i = 0; done && i < b->count; i++) {
        done = b->items[i].status == 0 || is_of_shard(b->items[i].status);
    }
    if (done) {
        count_batch(b, c->copied);
    }
    batch_unref(b);
    return done;
}

/* Takes those shards out of @shards that may hold erased bytes. They stay
 * behind as strays. */
static int leave_out_erased(struct object_store *s, struct shard_info *shards,
                            size_t *count, struct err *err)
{
    size_t copied = 0;

    for (size_t i = 0; i < *count; i++) {
        const struct shard_key *key = &shards[i].key;
        enum run_need need;
        int rc = object_run_need(s, key->hi, key->lo, &need, err);
        if (rc != 0) {
            return rc;
        }
        if (run_need_allows_copy(need)) {
            shards[copied++] = shards[i];
        }
    }
    *count = copied;
    return 0;
}

static int copy_shards(struct slot_copy *c, const struct shard_info *shards,
                       size_t count, struct err *err)
{
    struct drive_pulse *pulse = c->store->pulse;

    c->is_direct = c->is_direct && !drive_is_hung(pulse, c->from, PULSE_READ) &&
                   !drive_is_hung(pulse, c->to, PULSE_WRITE) &&
                   copy_directly(c, shards, count);
    return c->is_direct ? 0 : copy_through_here(c, shards, count, err);
}

static int copy_batch(struct slot_copy *c, struct shard_info *shards,
                      size_t count, size_t bytes, struct err *err)
{
    struct object_copy copy = {0};
    int rc;

    if (!object_pace(c->store, bytes, c->go_on, c->arg)) {
        return cancelled(err);
    }
    object_copy_begin(c->store, &copy);
    rc = leave_out_erased(c->store, shards, &count, err);
    if (rc == 0 && count > 0) {
        rc = copy_shards(c, shards, count, err);
    }
    object_copy_end(c->store, &copy);
    return rc == 0 && !c->go_on(c->arg, bytes) ? cancelled(err) : rc;
}

static int copy_page(struct slot_copy *c, unsigned slot,
                     const struct shard_page *page, struct err *err)
{
    struct shard_info batch[BATCH_SHARDS];
    size_t count = 0, bytes = 0;

    for (size_t i = 0; i < page->count; i++) {
        const struct shard_info *shard = &page->shards[i];
        if (shard->key.slot != slot) {
            continue;
        }
        if (count == BATCH_SHARDS ||
            (count > 0 && bytes + shard->length > OBJECT_COPY_BYTES)) {
            int rc = copy_batch(c, batch, count, bytes, err);
            if (rc != 0) {
                return rc;
            }
            count = bytes = 0;
        }
        batch[count++] = *shard;
        bytes += shard->length;
    }
    if (count == 0) {
        return page->count > 0 && !c->go_on(c->arg, 0) ? cancelled(err) : 0;
    }
    return copy_batch(c, batch, count, bytes, err);
}

int object_copy_slot(struct object_store *s, uint32_t group, unsigned slot,
                     uint16_t from, uint16_t to,
                     bool (*go_on)(void *arg, uint64_t bytes), void *arg,
                     struct object_copied *out, struct err *err)
{
    struct peers *peers = s->options.peers;
    struct slot_copy copy = {.store = s,
                             .from = from,
                             .to = to,
                             .is_direct = peers_store(peers, from) == NULL &&
                                          peers_store(peers, to) == NULL,
                             .go_on = go_on,
                             .arg = arg,
                             .copied = out};
    struct shard_info *shards = mem_calloc(PAGE, sizeof *shards);
    struct shard_page page = {0};
    struct shard_key after;
    const struct shard_key *at = NULL;
    int rc;

    *out = (struct object_copied){0};
    do {
        rc = peers_list(peers, from, group, at, shards, PAGE, &page, err);
        if (rc == 0) {
            rc = copy_page(&copy, slot, &page, err);
        }
        after = page.last;
        at = &after;
    } while (rc == 0 && !page.end);
    free(shards);
    return rc;
}

/* ---- strays ---- */

struct settle {
    struct object_store *store;
    bool (*ask)(void *arg, struct object_arrival *out, size_t *count);
    void *arg;
    uint16_t drive;
    uint64_t strays;
    bool (*may_delete)(void *arg);
    bool blind; /* nobody can say what arrives */
    size_t count;
    struct object_arrival arrivals[OBJECT_ARRIVALS_MAX];
};

/* Does the drive of this server answer, and have the shard? Its verifying has
 * no deadline. */
static int probe(struct object_store *s, const struct shard_info *info,
                 uint16_t drive)
{
    const struct shard_info byte = {.key = info->key, .length = 1};
    struct batch *b = batch_new(s);
    struct batch_item *item = b->items;
    int rc = ERR_NOMEM;

    if (batch_add(b, &byte)) {
        item->get.background = false; /* or it might only be waiting */
        expect(item, drive, PULSE_READ);
        peers_get(s->options.peers, drive, &item->get);
        rc = batch_wait(b, 1, s->options.get_timeout_ms) ? item->status
                                                         : ERR_TIMEOUT;
    }
    batch_unref(b);
    return rc;
}

/* Read the shard whole on drive @to: 0 when every block of it is good there.
 * That it is listed says nothing of its bytes. */
static int check_there(struct settle *w, const struct shard_info *info,
                       uint16_t to)
{
    struct object_store *s = w->store;
    struct shard_info there;
    int rc = 0;

    if (drive_is_hung(s->pulse, to, PULSE_READ)) {
        return ERR_TIMEOUT;
    }
    if (peers_store(s->options.peers, to) != NULL) {
        rc = probe(s, info, to);
    }
    if (rc != 0) {
        return rc;
    }
    rc = peers_verify(s->options.peers, to, &info->key, &there, NULL);
    if (rc == 0) {
        object_pace(s, info->length, NULL, NULL);
    }
    return rc == 0 && there.length != info->length ? ERR_CORRUPT : rc;
}

/* Writes the shard to drive @to, with the bytes of @slot on drive @from. */
static bool copy_from(struct settle *w, const struct shard_info *info,
                      uint8_t slot, uint16_t from, uint16_t to)
{
    struct batch *b = batch_new(w->store);
    bool done = batch_add(b, info);

    if (done) {
        b->items[0].get.key.slot = slot;
        done = batch_run(b, from, to, NULL) == 0 && b->items[0].status == 0;
    }
    batch_unref(b);
    if (done) {
        object_pace(w->store, info->length, NULL, NULL);
    }
    return done;
}

static bool copy_there(struct settle *w, const struct shard_info *info,
                       uint16_t to)
{
    if (copy_from(w, info, info->key.slot, w->drive, to)) {
        return true;
    }
    if (!info->damaged || !object_is_index(&info->key)) {
        return false;
    }
    /* Nobody rebuilds an index, but its other slots hold the same bytes. */
    for (uint8_t slot = 0; slot < GEOMETRY_SLOTS_MAX; slot++) {
        uint16_t from = object_group_drive(w->store, info->group, slot);
        if (from != PLACEMENT_NO_DRIVE && copy_from(w, info, slot, from, to)) {
            return true;
        }
    }
    return false;
}

static bool copy_unless_erased(struct settle *w, const struct shard_info *info,
                               uint16_t to)
{
    struct object_store *s = w->store;
    struct object_copy copy = {0};
    enum run_need need;
    bool done;

    object_copy_begin(s, &copy);
    done = object_run_need(s, info->key.hi, info->key.lo, &need, NULL) == 0 &&
           run_need_allows_copy(need) && copy_there(w, info, to);
    object_copy_end(s, &copy);
    return done;
}

/* Is the shard good on drive @to, or can it be made so now? What was just
 * written is read, too: the copy here is the last one that is known good. */
static bool hand_on(struct settle *w, const struct shard_info *info,
                    uint16_t to)
{
    int rc = check_there(w, info, to);

    if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) {
        rc = copy_unless_erased(w, info, to) ? check_there(w, info, to) : rc;
    }
    return rc == 0;
}

static bool is_arriving(const struct settle *w, const struct shard_info *info)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct object_arrival *a = &w->arrivals[i];
        if (a->drive == w->drive && a->group == info->group &&
            a->slot == info->key.slot) {
            return true;
        }
    }
    return false;
}

/* Where the groups have the shard, if that is another drive. */
static uint16_t other_home(const struct settle *w,
                           const struct shard_info *info)
{
    uint16_t to = object_group_drive(w->store, info->group, info->key.slot);

    return to == w->drive ? PLACEMENT_NO_DRIVE : to;
}

/* Learn what arrives, after the page with the shard was read: what came after
 * is not on it. False: it stays for now. */
static bool may_settle(struct settle *w, bool *asked)
{
    if (!*asked && !w->blind && w->ask != NULL) {
        w->blind = !w->ask(w->arg, w->arrivals, &w->count);
    }
    *asked = true;
    return !w->blind;
}

/* The copy on drive @to has just been verified, which took time. */
static bool may_still_delete(struct settle *w, const struct shard_info *info,
                             uint16_t to)
{
    struct peers *peers = w->store->options.peers;

    if (w->may_delete != NULL && !w->may_delete(w->arg)) {
        return false;
    }
    if (peers_store(peers, to) == peers_store(peers, w->drive)) {
        deletion_refuse(DELETER_STRAYS, w->drive,
                        "the drives %u and %u are one, so the copy that was "
                        "verified is the only one",
                        w->drive, to);
        return false;
    }
    return other_home(w, info) == to;
}

/* A stray, from before its other copy is verified until it is gone or stays. */
struct departure {
    struct object_store *store;
    struct leaving_shard leaving;
    struct shard_delete del;
};

static void end_departure(struct departure *d)
{
    struct object_store *s = d->store;

    peers_leaving_end(s->options.peers, &d->leaving);
    free(d);
    atomic_fetch_sub(&s->pending, 1);
}

static void on_deleted(struct shard_delete *del, int status,
                       const struct err *err)
{
    (void)status; /* the next search finds a stray that has stayed */
    (void)err;
    end_departure(LIST_OF(del, struct departure, del));
}

static void move_stray(struct settle *w, const struct shard_info *info,
                       uint16_t to)
{
    struct object_store *s = w->store;
    struct departure *d = mem_alloc(sizeof *d);

    *d = (struct departure){.store = s,
                            .leaving = {.drive = w->drive, .key = info->key},
                            .del = {.key = info->key, .done = on_deleted}};
    atomic_fetch_add(&s->pending, 1);
    peers_leaving_begin(s->options.peers, &d->leaving);
    if (hand_on(w, info, to) && may_still_delete(w, info, to)) {
        peers_delete(s->options.peers, w->drive, &d->del);
    } else {
        end_departure(d);
    }
}

static void settle_page(struct settle *w, const struct shard_info *page,
                        size_t n)
{
    bool asked = false;

    for (size_t i = 0; i < n && !atomic_load(&w->store->leaving); i++) {
        bool may;
        uint16_t to;
        if (other_home(w, &page[i]) == PLACEMENT_NO_DRIVE) {
            continue;
        }
        may = may_settle(w, &asked);
        to = other_home(w, &page[i]); /* the groups may be newer */
        if (to == PLACEMENT_NO_DRIVE || (may && is_arriving(w, &page[i]))) {
            continue;
        }
        w->strays++;
        if (may) {
            move_stray(w, &page[i], to);
        }
    }
}

static void settle_drive(struct settle *w, struct shard_store *store)
{
    struct shard_info *page = mem_calloc(PAGE, sizeof *page);
    struct shard_key after;
    const struct shard_key *from = NULL;
    size_t n;

    while (!atomic_load(&w->store->leaving) &&
           (n = shard_store_list(store, from, page, PAGE)) > 0) {
        settle_page(w, page, n);
        after = page[n - 1].key;
        from = &after;
    }
    free(page);
}

uint64_t object_settle(struct object_store *s, bool (*may_delete)(void *arg),
                       bool (*ask)(void *arg, struct object_arrival *out,
                                   size_t *count),
                       void *arg)
{
    struct settle *w = mem_alloc(sizeof *w);
    struct shard_store *store;
    uint64_t strays;

    w->store = s;
    w->may_delete = may_delete;
    w->ask = ask;
    w->arg = arg;
    for (size_t i = 0; peers_at(s->options.peers, i, &w->drive, &store); i++) {
        settle_drive(w, store);
    }
    strays = w->strays;
    free(w);
    return strays;
}

bool object_is_stray(const struct object_store *s, uint16_t drive,
                     const struct shard_info *shard)
{
    uint16_t home = object_group_drive(s, shard->group, shard->key.slot);

    return home != drive && home != PLACEMENT_NO_DRIVE;
}

void object_delete_stray(struct object_store *s, uint16_t drive,
                         const struct shard_info *shard)
{
    if (object_is_stray(s, drive, shard)) {
        object_forget_shard(s, drive, &shard->key);
    }
}
