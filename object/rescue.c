/* Gets the pieces of a range that are missing, damaged or slow from the chunk's
 * other shards.
 *
 * A rescue asks for the same bytes of just those shards that it needs. It plans
 * anew whenever one fails, and without those that are slow whenever hedge_ms
 * passes again. It seeks shards on other drives than their own once nothing is
 * left to ask, and what it awaits has failed, hangs, or is long overdue.
 *
 * No decoded byte leaves unchecked. What checks it depends on the read:
 *
 *     the read is of            it needs                 the check
 *     a whole chunk             enough shards to decode  the chunk's checksum
 *     a chunk of one piece      any copy                 none is needed
 *     a range, trusted shards   enough of those          the checksum, earlier
 *     any other range           a further shard          the shards agree
 *
 * If no further shard is to be had soon, or the shards disagree, the rescue
 * ends with READ_UNCHECKED, and the read is widened to the whole chunk.
 */
#include "object/chunk_read.h"

#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "erasure/codec.h"
#include "erasure/summary.h"
#include "node/peers.h"
#include "object/object_handoff.h"

/* Does @f have all that @shard has of the rescue's range? */
static bool covers(const struct chunk_read *r, const struct fetch *f,
                   unsigned shard)
{
    uint32_t bytes = shape_shard_bytes(&r->chunk.shape, shard);
    uint32_t end = r->rescue->end < bytes ? r->rescue->end : bytes;

    return fetch_is_good(f) && f->begin <= r->rescue->begin && f->end >= end;
}

/* Lock held. Shards that can serve as input, as a mask. */
static uint32_t sources(const struct chunk_read *r)
{
    uint32_t have = 0;

    for (unsigned i = 0; i < shape_shards(&r->chunk.shape); i++) {
        if (fetch_is_good(&r->rescue->fetches[i]) ||
            (i < r->chunk.shape.pieces && covers(r, &r->pieces[i], i))) {
            have |= 1u << i;
        }
    }
    return have;
}

void rescue_ask(struct chunk_read *r, unsigned shard, uint16_t drive)
{
    struct rescue *x = r->rescue;
    struct fetch *f = &x->fetches[shard];
    uint32_t bytes = shape_shard_bytes(&r->chunk.shape, shard);
    uint32_t length = x->end - x->begin;

    f->drive = drive;
    if (x->spans[shard].p == NULL &&
        !object_bytes_new(r->store, length, false, &x->spans[shard])) {
        struct err err;
        err_set(&err, ERR_NOMEM, "no memory for a read");
        fetch_settle(r, f, ERR_NOMEM, &err);
        return;
    }
    f->begin = x->begin;
    f->end = x->end < bytes ? x->end : bytes;
    f->data = x->spans[shard].p;
    if (f->end <= f->begin) { /* all of it is padding */
        f->end = f->begin;
        memset(f->data, 0, length);
        fetch_settle(r, f, 0, NULL);
        return;
    }
    memset(f->data + (f->end - f->begin), 0, length - (f->end - f->begin));
    fetch_ask(r, f, shard);
}

/* How a rescue stands. */
struct rescue_view {
    uint32_t bad;  /* shards still wanted */
    uint32_t have; /* shards at hand */
    uint32_t open; /* asked in the rescue, not answered */
    uint32_t slow; /* pieces that may still come */
};

/* Lock held. */
static struct rescue_view view(const struct chunk_read *r)
{
    const struct rescue *x = r->rescue;
    struct rescue_view v = {.bad = chunk_read_bad_pieces(r),
                            .have = sources(r)};

    for (unsigned i = 0; i < GEOMETRY_SLOTS_MAX; i++) {
        v.open |= x->fetches[i].asked && !x->fetches[i].done ? 1u << i : 0;
    }
    for (unsigned i = r->first; i <= r->last; i++) {
        v.slow |= r->pieces[i].done ? 0 : 1u << i;
    }
    return v;
}

enum prospect {
    PROSPECT_NONE, /* it is at hand or awaited, or the rescue has asked for it
                    */
    PROSPECT_GOOD,
    /* Its drive hangs, or has failed to give the piece. But a piece may have
     * been asked for long ago, for a slow client, and its drive may be back. */
    PROSPECT_POOR,
};

/* Lock held. Says what asking for @shard may bring. */
static enum prospect prospect_of(const struct chunk_read *r, unsigned shard)
{
    const struct fetch *piece =
        shard < r->chunk.shape.pieces ? &r->pieces[shard] : NULL;

    if (r->rescue->fetches[shard].asked) {
        return PROSPECT_NONE;
    }
    if (piece != NULL && piece->asked) {
        if (!piece->done || covers(r, piece, shard)) {
            return PROSPECT_NONE;
        }
        if (piece->status != 0 && piece->status != ERR_TIMEOUT) {
            return PROSPECT_POOR;
        }
    }
    return chunk_read_is_hung(r, shard) ? PROSPECT_POOR : PROSPECT_GOOD;
}

/* Lock held. */
static uint32_t shards_with(const struct chunk_read *r, enum prospect prospect)
{
    uint32_t mask = 0;

    for (unsigned i = 0; i < shape_shards(&r->chunk.shape); i++) {
        mask |= (uint32_t)(prospect_of(r, i) == prospect) << i;
    }
    return mask;
}

static bool decodes(const struct chunk_read *r, uint32_t can, uint32_t bad)
{
    uint32_t use;

    return codec_plan(codec_of(&r->chunk.shape), can, bad, &use, NULL) == 0;
}

/* Can the bad ones be had and checked with the shards in @can, themselves
 * perhaps among them? Then *@use are those that it takes. */
static bool suffices(const struct chunk_read *r, uint32_t can, uint32_t bad,
                     uint32_t *use)
{
    const struct codec *codec = codec_of(&r->chunk.shape);
    bool needs_witness =
        r->length < r->chunk.bytes && r->chunk.shape.pieces > 1;
    uint32_t trusted = needs_witness ? can & r->trusted : can;

    if (codec_plan(codec, trusted, bad & ~can, use, NULL) != 0 &&
        !(needs_witness && codec_plan_checked(codec, can, bad, use))) {
        return false;
    }
    *use |= bad & can;
    return true;
}

/* Lock held. Returns the shards that are at hand or may come soon. */
static uint32_t prompt_shards(const struct chunk_read *r,
                              const struct rescue_view *v)
{
    return v->have | (v->open & ~r->rescue->late) |
           shards_with(r, PROSPECT_GOOD);
}

/* Lock held. Returns true if the bad ones can soon be decoded, but not be
 * checked. */
static bool lacks_witness(const struct chunk_read *r,
                          const struct rescue_view *v)
{
    uint32_t prompt = prompt_shards(r, v), use;

    return decodes(r, prompt, v->bad) && !suffices(r, prompt, v->bad, &use);
}

/* Lock held. What to ask now: as little as will do, if all answer that are not
 * late. When it cannot be done without those, or without poor prospects, then
 * all others: one of them may still be the earlier. */
static uint32_t next_shards(const struct chunk_read *r,
                            const struct rescue_view *v)
{
    uint32_t others = shards_with(r, PROSPECT_GOOD);
    uint32_t poor = shards_with(r, PROSPECT_POOR);
    uint32_t use;

    if (suffices(r, prompt_shards(r, v), v->bad, &use)) {
        return use & others;
    }
    if (suffices(r, v->have | v->open | others, v->bad, &use)) {
        return others;
    }
    if (suffices(r, v->have | v->open | others | poor, v->bad, &use)) {
        return others | (use & poor);
    }
    return others | poor;
}

/* Returns the drive to ask for @shard. A drive that hangs would occupy the
 * shard's request for good, so a substitute that has the shard comes first. */
static uint16_t drive_to_ask(const struct chunk_read *r, unsigned shard)
{
    const struct shard_key key =
        chunk_key(&r->chunk, shard_slot(&r->chunk.shape, shard));
    uint16_t home = chunk_read_drive(r, shard), other;

    if (!chunk_read_is_hung(r, shard)) {
        return home;
    }
    other = object_find_stray(r->store, &key, home);
    return other != PLACEMENT_NO_DRIVE ? other : home;
}

/* Lock held, let go to ask. False when there is nothing to ask. */
static bool ask_more(struct chunk_read *r, const struct rescue_view *v)
{
    uint32_t shards = next_shards(r, v);

    pthread_mutex_unlock(&r->mutex);
    for (uint32_t rest = shards; rest != 0; rest &= rest - 1) {
        unsigned shard = (unsigned)__builtin_ctz(rest);
        rescue_ask(r, shard, drive_to_ask(r, shard));
    }
    pthread_mutex_lock(&r->mutex);
    return shards != 0;
}

/* The drive that was asked last. */
static uint16_t asked_drive(const struct chunk_read *r, unsigned shard)
{
    const struct fetch *f = &r->rescue->fetches[shard];

    if (!f->asked && shard < r->chunk.shape.pieces) {
        f = &r->pieces[shard];
    }
    return f->asked ? f->drive : PLACEMENT_NO_DRIVE;
}

/* Shards that their drives do not have may be on others: written while theirs
 * were gone, not yet moved, or moved since they were asked. */
bool rescue_ask_strays(struct chunk_read *r, uint32_t have)
{
    struct rescue *x = r->rescue;
    uint32_t rest = shape_all_shards(&r->chunk.shape) & ~have & ~x->sought;

    if (rest == 0) {
        return false;
    }
    x->sought |= rest;
    pthread_mutex_unlock(&r->mutex);
    for (; rest != 0; rest &= rest - 1) {
        unsigned shard = (unsigned)__builtin_ctz(rest);
        struct shard_key key =
            chunk_key(&r->chunk, shard_slot(&r->chunk.shape, shard));
        uint16_t drive =
            object_find_stray(r->store, &key, asked_drive(r, shard));
        if (drive != PLACEMENT_NO_DRIVE) {
            x->fetches[shard] = (struct fetch){0};
            rescue_ask(r, shard, drive);
        }
    }
    pthread_mutex_lock(&r->mutex);
    return true;
}

/* Lock not held, and no fetch is open. Asks again for the shards that another
 * server has failed to give. */
static void ask_silent_drives(struct chunk_read *r)
{
    struct rescue *x = r->rescue;

    for (unsigned shard = 0; shard < shape_shards(&r->chunk.shape); shard++) {
        const struct fetch last = x->fetches[shard];
        if (last.status == ERR_IO &&
            peers_store(r->store->options.peers, last.drive) == NULL) {
            x->fetches[shard] = (struct fetch){0};
            rescue_ask(r, shard, last.drive);
        }
    }
}

/* A server may have come back a moment ago, with shards on their own drives or
 * on others. So a read fails only on what new polls say. Lock held, let go to
 * ask. Returns false if that has been tried, or there is no other server. */
static bool try_after_new_polls(struct chunk_read *r)
{
    struct rescue *x = r->rescue;
    bool has_polled;

    if (x->insists) {
        return false;
    }
    x->insists = true;
    x->sought = 0;
    pthread_mutex_unlock(&r->mutex);
    has_polled = peers_poll_now(r->store->options.peers);
    if (has_polled) {
        ask_silent_drives(r);
    }
    pthread_mutex_lock(&r->mutex);
    return has_polled;
}

static int too_few(struct chunk_read *r, uint32_t have, int rc, struct err *err)
{
    const char *why =
        r->err.text[0] != '\0' ? r->err.text : "no answer in time";
    int count = __builtin_popcount(have);

    /* With local groups, enough shards may not be the right ones. */
    if (count >= r->chunk.shape.pieces) {
        return err_set(err, rc,
                       "%d shards can be read, but this combination of shards "
                       "cannot reconstruct the chunk: %s",
                       count, why);
    }
    return err_set(err, rc, "only %d of the %u required shards can be read: %s",
                   count, r->chunk.shape.pieces, why);
}

/* Returns true if none of the @awaited shards can be expected soon. */
static bool is_stalled(const struct chunk_read *r, uint32_t awaited)
{
    EACH_BIT (i, awaited) {
        if (!chunk_read_is_hung(r, i)) {
            return false;
        }
    }
    return true;
}

/* Ask and wait until nothing is bad any more or enough is at hand to decode:
 * then *@use. */
static int gather(struct chunk_read *r, uint64_t deadline,
                  struct rescue_view *out, uint32_t *use, struct err *err)
{
    uint64_t hedge_ms = chunk_read_hedge_ms(r->store) + 1; /* never a spin */
    uint64_t now = clock_mono_ms();
    uint64_t hedge_at = now + hedge_ms;
    uint64_t seek_at =
        now + r->store->options.get_timeout_ms / HEDGE_WAIT_PARTS;
    int rc = 0;

    pthread_mutex_lock(&r->mutex);
    for (;;) {
        struct rescue_view v = view(r);
        *out = v;
        if (suffices(r, v.have, v.bad, use)) {
            break;
        }
        if (lacks_witness(r, &v)) {
            rc = READ_UNCHECKED;
            break;
        }
        if (now >= deadline) {
            rc = too_few(r, v.have, ERR_TIMEOUT, err);
            break;
        }
        if (ask_more(r, &v)) {
            continue; /* some may have answered already */
        }
        if ((now >= seek_at || is_stalled(r, v.open | v.slow)) &&
            rescue_ask_strays(r, v.have | v.open | v.slow)) {
            continue;
        }
        if (v.open == 0 && v.slow == 0) {
            if (try_after_new_polls(r)) {
                continue;
            }
            rc = too_few(r, v.have, ERR_UNAVAILABLE, err);
            break;
        }
        object_wait(&r->cond, &r->mutex,
                    (hedge_at < deadline ? hedge_at : deadline) - now);
        now = object_now_ms(r->store);
        if (now >= hedge_at) {
            r->rescue->late |= view(r).open;
            hedge_at = now + hedge_ms;
        }
    }
    pthread_mutex_unlock(&r->mutex);
    return rc;
}

/* The rescue's range of a shard at hand, padded. */
static uint8_t *source_data(struct chunk_read *r, unsigned shard)
{
    struct rescue *x = r->rescue;
    uint32_t length = x->end - x->begin;
    const struct fetch *f;

    if (fetch_is_good(&x->fetches[shard])) {
        return x->fetches[shard].data;
    }
    f = &r->pieces[shard];
    if (f->end >= x->end) {
        return f->data + (x->begin - f->begin);
    }
    if (x->spans[shard].p == NULL &&
        !object_bytes_new(r->store, length, false, &x->spans[shard])) {
        return NULL;
    }
    memset(x->spans[shard].p, 0, length);
    if (f->end > x->begin) {
        memcpy(x->spans[shard].p, f->data + (x->begin - f->begin),
               f->end - x->begin);
    }
    return x->spans[shard].p;
}

/* Where the rescue's range of the shards in @use is; others are NULL. */
static int find_inputs(struct chunk_read *r, uint32_t use, uint8_t **inputs,
                       struct err *err)
{
    for (unsigned i = 0; i < GEOMETRY_SLOTS_MAX; i++) {
        inputs[i] = use >> i & 1 ? source_data(r, i) : NULL;
        if ((use >> i & 1) && inputs[i] == NULL) {
            return err_set(err, ERR_NOMEM, "no memory for a read");
        }
    }
    return 0;
}

/* Releases up to 0.7 could write all global parity shards as zeros, and two
 * such shards may agree with a wrong decoding of data that repeats. */
static bool rests_on_zeros(const struct chunk_read *r, uint32_t use,
                           const struct summary *summaries)
{
    const struct chunk_shape *shape = &r->chunk.shape;
    unsigned first_global = (unsigned)shape->pieces + shape->l;

    if (shape->l == 0) {
        return false;
    }
    EACH_BIT (i, (use & ~r->trusted) >> first_global << first_global) {
        if (summary_is_zero(&summaries[i])) {
            return true;
        }
    }
    return false;
}

/* Checks @len bytes of the @decoded shard against the shards in @use. */
static int check_decoded(const struct chunk_read *r, uint8_t *const *shards,
                         uint32_t use, unsigned decoded, size_t len)
{
    struct summary summaries[GEOMETRY_SLOTS_MAX];
    uint32_t all = use | 1u << decoded;

    EACH_BIT (i, all) {
        summaries[i] = summary_of(shards[i], len);
    }
    if (!summaries_agree(&r->chunk.shape, all, summaries)) {
        object_repair_dispute(r->store, &r->chunk);
        return READ_UNCHECKED;
    }
    return rests_on_zeros(r, use, summaries) ? READ_UNCHECKED : 0;
}

/* Makes what the range has of @piece, from the rescue's range of the shards in
 * @use. */
static int make_piece(const struct chunk_read *r, uint8_t *const *inputs,
                      uint32_t use, unsigned piece, uint8_t *out)
{
    const struct fetch *f = &r->pieces[piece];
    uint32_t skip = f->begin - r->rescue->begin, len = f->end - f->begin;
    uint8_t *shards[GEOMETRY_SLOTS_MAX] = {NULL};

    CHECK(f->begin >= r->rescue->begin && f->end <= r->rescue->end);
    if (use >> piece & 1) { /* its drive was asked again and answered */
        memcpy(out, inputs[piece] + skip, len);
        return 0;
    }
    EACH_BIT (i, use) {
        shards[i] = inputs[i] + skip;
    }
    shards[piece] = out;
    CHECK(codec_rebuild(codec_of(&r->chunk.shape), len, shards, use,
                        1u << piece, NULL) == 0);
    if (r->length == r->chunk.bytes) {
        return 0;
    }
    return check_decoded(r, shards, use, piece, len);
}

/* Make the bad pieces' part of the range from the shards in @use. */
static int decode(struct chunk_read *r, uint32_t bad, uint32_t use,
                  uint8_t *out, struct err *err)
{
    uint8_t *inputs[GEOMETRY_SLOTS_MAX];
    int rc = find_inputs(r, use, inputs, err);

    for (unsigned i = r->first; rc == 0 && i <= r->last; i++) {
        if (bad >> i & 1) {
            rc = make_piece(r, inputs, use, i,
                            out + (r->pieces[i].data - r->window.p));
        }
    }
    atomic_fetch_add(&r->store->reads_degraded, rc == 0);
    return rc;
}

int rescue_pieces(struct chunk_read *r, uint32_t bad, uint64_t deadline,
                  uint8_t *out, uint32_t *made, struct err *err)
{
    struct rescue *x = mem_alloc(sizeof *x);
    struct rescue_view v;
    uint32_t use;
    int rc;

    CHECK(bad != 0 && r->rescue == NULL);
    x->begin = r->chunk.shape.piece_bytes;
    EACH_BIT (i, bad) {
        const struct fetch *f = &r->pieces[i];
        x->begin = f->begin < x->begin ? f->begin : x->begin;
        x->end = f->end > x->end ? f->end : x->end;
    }
    r->rescue = x;
    rc = gather(r, deadline, &v, &use, err);
    r->decoded = rc == 0 && v.bad != 0;
    if (rc != 0) {
        return rc;
    }
    *made = v.bad;
    r->used = use;
    return v.bad != 0 ? decode(r, v.bad, use, out, err) : 0;
}
