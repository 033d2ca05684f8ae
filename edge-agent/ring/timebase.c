#include "edge-agent/ring/timebase.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/units.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "edge-agent/link/cert_time.h"

#define DRIFT_MS 2000  /* a smaller change of an offset is noise */
#define WRONG_MS 60000 /* a clock that is further off did not merely drift */
/* So many epochs stay without objects, for triggers and as bounds. */
#define RECENT_EPOCHS 32
#define UNSEEN_MS 3600000 /* a boot may last so long after its last object */
#define SET_MS ((int64_t)CERT_TIME_FLOOR_MS)
/* An earlier date of a file than 2020 comes from a clock that was not set. */
#define FILE_SET_MS 1577836800000LL

struct epoch {
    uint32_t id;
    uint64_t boot;
    int64_t first_ms, last_ms; /* since the boot */
    int64_t clock_ms;          /* the date of the boot by the device's clock */
    int64_t offset_ms;         /* the date of the boot as far as it is known */
    enum time_certainty certainty;
    bool adjusted; /* something set the clock during its boot */
    bool used;     /* an object may have it; this is not saved */
};

struct timebase {
    uint64_t boot, version;
    uint32_t next_id;
    struct epoch *epochs; /* oldest first */
    size_t count;
};

/* ---- the table ---- */

static struct epoch *find(const struct timebase *t, uint32_t id)
{
    for (size_t i = t->count; i-- > 0;) {
        if (t->epochs[i].id == id) {
            return &t->epochs[i];
        }
    }
    return NULL;
}

/* Returns the number of epochs that belong to earlier boots. */
static size_t earlier_count(const struct timebase *t)
{
    size_t count = t->count;

    while (count > 0 && t->epochs[count - 1].boot == t->boot) {
        count--;
    }
    return count;
}

static struct epoch *current(const struct timebase *t)
{
    bool exists = t->count > 0 && t->epochs[t->count - 1].boot == t->boot;

    return exists ? &t->epochs[t->count - 1] : NULL;
}

static void prune(struct timebase *t)
{
    bool full = t->count == TIMEBASE_EPOCHS_MAX;
    size_t kept = 0;

    for (size_t i = 0; i < t->count; i++) {
        const struct epoch *e = &t->epochs[i];
        if (e->used || t->count - i <= RECENT_EPOCHS ||
            (e->boot == t->boot && !full)) {
            t->epochs[kept++] = *e;
        }
    }
    if (kept == TIMEBASE_EPOCHS_MAX) {
        memmove(t->epochs, t->epochs + 1, --kept * sizeof *t->epochs);
    }
    t->count = kept;
}

static void append(struct timebase *t, struct epoch e)
{
    prune(t);
    e.id = t->next_id++;
    e.boot = t->boot;
    e.first_ms = e.last_ms;
    e.used = false;
    t->epochs = mem_realloc(t->epochs, (t->count + 1) * sizeof e);
    t->epochs[t->count++] = e;
    t->version++;
}

/* ---- learning ---- */

static bool is_plausible(const struct timebase *t, int64_t date_ms)
{
    for (size_t i = earlier_count(t); i-- > 0;) {
        const struct epoch *e = &t->epochs[i];
        if (e->certainty != TIME_UNKNOWN) {
            return date_ms + DRIFT_MS >= e->offset_ms + e->last_ms;
        }
    }
    return date_ms >= SET_MS;
}

/* The clock is read for the first time in this boot, or has jumped. Unless the
 * cluster has spoken, its latest plausible reading dates the whole boot. */
static void follow_clock(struct timebase *t, int64_t now_ms, int64_t clock_ms)
{
    const struct epoch *before = current(t);
    struct epoch next = {.certainty = TIME_UNKNOWN};

    if (before != NULL) {
        next = *before;
        next.adjusted = true;
    }
    next.clock_ms = clock_ms;
    append(t, next);
    if (next.certainty == TIME_CONFIRMED ||
        !is_plausible(t, clock_ms + now_ms)) {
        return;
    }
    for (size_t i = earlier_count(t); i < t->count; i++) {
        t->epochs[i].offset_ms = clock_ms;
        t->epochs[i].certainty = TIME_DEVICE;
        t->epochs[i].adjusted = next.adjusted;
    }
}

static int64_t bounded(uint64_t ms)
{
    return (int64_t)smaller_u64(ms, TIMEBASE_MS_MAX);
}

struct stamp timebase_now(struct timebase *t)
{
    int64_t now_ms = bounded(clock_elapsed_ms());
    int64_t clock_ms = bounded(clock_real_ms()) - now_ms;
    struct epoch *e = current(t);

    if (e == NULL || llabs(clock_ms - e->clock_ms) > DRIFT_MS) {
        follow_clock(t, now_ms, clock_ms);
        e = &t->epochs[t->count - 1];
    }
    e->last_ms = now_ms;
    return (struct stamp){e->id, now_ms, now_ms};
}

/* A clock that came up wrong in this boot probably did so in the boots before,
 * as one does that is restored from a file. */
static void doubt_earlier_boots(struct timebase *t, int64_t offset_ms)
{
    size_t count = earlier_count(t);
    bool came_up_wrong =
        llabs(t->epochs[count].clock_ms - offset_ms) > WRONG_MS;
    int64_t now_ms = offset_ms + t->epochs[t->count - 1].last_ms;

    while (count-- > 0 && t->epochs[count].certainty != TIME_CONFIRMED) {
        struct epoch *e = &t->epochs[count];
        if ((came_up_wrong && !e->adjusted) ||
            e->offset_ms + e->last_ms > now_ms + WRONG_MS) {
            e->certainty = TIME_UNKNOWN;
        }
    }
}

void timebase_confirm(struct timebase *t, uint64_t cluster_ms,
                      uint64_t error_ms)
{
    int64_t offset_ms = bounded(cluster_ms) - timebase_now(t).end_ms;
    int64_t slack_ms = bounded(error_ms) + DRIFT_MS;
    struct epoch next = t->epochs[t->count - 1];
    bool was_confirmed = next.certainty == TIME_CONFIRMED;
    int64_t change_ms = llabs(offset_ms - next.offset_ms);

    if (slack_ms > WRONG_MS || (was_confirmed && change_ms <= slack_ms)) {
        return;
    }
    if (llabs(offset_ms - next.clock_ms) <= slack_ms) {
        offset_ms = next.clock_ms; /* It is right, and more precise. */
    }
    if (was_confirmed) {
        next.offset_ms = offset_ms;
        append(t, next);
    } else {
        doubt_earlier_boots(t, offset_ms);
    }
    for (size_t i = earlier_count(t); i < t->count; i++) {
        struct epoch *e = &t->epochs[i];
        /* If the cluster contradicts itself, only those of its earlier dates
         * stand with which the device's clock agreed. */
        if (!was_confirmed || (change_ms > WRONG_MS &&
                               llabs(e->offset_ms - e->clock_ms) > WRONG_MS)) {
            e->offset_ms = offset_ms;
            e->certainty = TIME_CONFIRMED;
        }
    }
    t->version++;
}

/* ---- answering ---- */

/* A boot of unknown date lies between its confirmed neighbours. */
static struct dated bounds_of(const struct timebase *t, const struct stamp *s)
{
    struct dated d = {TIME_UNKNOWN, 0, TIMEBASE_MS_MAX};

    for (size_t i = 0; i < t->count; i++) {
        const struct epoch *e = &t->epochs[i];
        if (e->certainty != TIME_CONFIRMED) {
            continue;
        }
        if (e->id > s->epoch) {
            d.end_ms = e->offset_ms + e->first_ms;
            break;
        }
        d.begin_ms = e->offset_ms + e->last_ms;
    }
    if (d.begin_ms > d.end_ms) {
        return (struct dated){TIME_UNKNOWN, 0, TIMEBASE_MS_MAX};
    }
    return d;
}

struct dated timebase_date(const struct timebase *t, const struct stamp *s)
{
    const struct epoch *e = find(t, s->epoch);

    if (s->epoch == TIMEBASE_DATED) {
        return s->begin_ms >= FILE_SET_MS
                   ? (struct dated){TIME_DEVICE, s->begin_ms, s->end_ms}
                   : (struct dated){TIME_UNKNOWN, 0, TIMEBASE_MS_MAX};
    }
    if (e == NULL || e->certainty == TIME_UNKNOWN) {
        return bounds_of(t, s);
    }
    return (struct dated){e->certainty, e->offset_ms + s->begin_ms,
                          e->offset_ms + s->end_ms};
}

struct dated timebase_proven_date(const struct timebase *t,
                                  const struct stamp *s)
{
    const struct dated d = timebase_date(t, s);

    return d.certainty == TIME_DEVICE && s->epoch != TIMEBASE_DATED
               ? bounds_of(t, s)
               : d;
}

bool timebase_same_boot(const struct timebase *t, uint32_t a, uint32_t b)
{
    const struct epoch *x = find(t, a), *y = find(t, b);

    return a == b || (x != NULL && y != NULL && x->boot == y->boot);
}

/* A container gets a new boot id at each start, but goes on with its host's
 * uptime. Then the date of the boot stays, which it does not after a reboot. */
static bool continues_uptime(const struct timebase *t, size_t index)
{
    const struct epoch *e = &t->epochs[index], *next = e + 1;

    return index + 1 < t->count && next->certainty != TIME_UNKNOWN &&
           llabs(next->offset_ms - e->offset_ms) <= WRONG_MS &&
           llabs(next->clock_ms - e->clock_ms) <= WRONG_MS;
}

/* Returns how long the device has been running since the period ended. */
static int64_t running_ms(const struct timebase *t, const struct stamp *s)
{
    const struct epoch *own = find(t, s->epoch);
    int64_t sum = bounded(clock_elapsed_ms());

    if (own == NULL) {
        return 0;
    }
    for (size_t i = (size_t)(own - t->epochs), n = earlier_count(t); i < n;
         i++) {
        if ((i + 1 == n || t->epochs[i + 1].boot != t->epochs[i].boot) &&
            !continues_uptime(t, i)) {
            sum += t->epochs[i].last_ms;
        }
    }
    return sum - s->end_ms;
}

uint64_t timebase_age_ms(const struct timebase *t, const struct stamp *s)
{
    const struct epoch *now = current(t);
    int64_t age_ms = running_ms(t, s);

    if (now != NULL && now->certainty == TIME_CONFIRMED &&
        !timebase_same_boot(t, now->id, s->epoch)) {
        uint64_t cluster_ms = (uint64_t)now->offset_ms + clock_elapsed_ms();
        int64_t by_date = bounded(cert_time_sure(clock_real_ms(), cluster_ms)) -
                          timebase_date(t, s).end_ms;
        age_ms = by_date > age_ms ? by_date : age_ms;
    }
    return age_ms > 0 ? (uint64_t)age_ms : 0;
}

struct stamp timebase_locate(struct timebase *t, uint64_t clock_ms)
{
    struct stamp now = timebase_now(t);
    int64_t date_ms = bounded(clock_ms);

    for (size_t i = t->count; i-- > 0;) {
        const struct epoch *e = &t->epochs[i];
        int64_t ms = date_ms - e->clock_ms;
        int64_t last_ms =
            e->boot == t->boot ? now.end_ms : e->last_ms + UNSEEN_MS;
        if (ms >= e->first_ms && ms <= last_ms + DRIFT_MS) {
            ms = ms < last_ms ? ms : last_ms;
            return (struct stamp){e->id, ms, ms};
        }
    }
    if (clock_ms >= clock_real_ms()) {
        return now;
    }
    return (struct stamp){TIMEBASE_DATED, date_ms, date_ms};
}

bool timebase_extend(const struct timebase *t, struct stamp *s,
                     uint64_t clock_ms)
{
    for (size_t i = t->count; i-- > 0;) {
        const struct epoch *e = &t->epochs[i];
        int64_t ms = bounded(clock_ms) - e->clock_ms;

        /* FAT rounds a file's time down by up to two seconds. */
        if (e->id >= s->epoch && timebase_same_boot(t, e->id, s->epoch) &&
            ms + DRIFT_MS >= s->begin_ms && ms + DRIFT_MS >= e->first_ms &&
            ms - s->begin_ms <= (int64_t)DAY_MS) {
            *s = (struct stamp){e->id, s->begin_ms,
                                ms > s->begin_ms ? ms : s->begin_ms};
            return true;
        }
    }
    return false;
}

uint64_t timebase_version(const struct timebase *t)
{
    return t->version;
}

/* ---- life ---- */

uint64_t timebase_boot(void)
{
    uint8_t hash[PRIM_SHA256];
    struct buf id = {0};

    if (fs_read("/proc/sys/kernel/random/boot_id", 64, &id, NULL) == 0 &&
        id.len > 0) {
        prim_sha256(id.data, id.len, hash);
    } else {
        rng_bytes(hash, sizeof hash);
    }
    buf_free(&id);
    return load_u64(hash);
}

struct timebase *timebase_new(uint64_t boot)
{
    struct timebase *t = mem_alloc(sizeof *t);

    t->boot = boot;
    t->next_id = TIMEBASE_DATED + 1;
    return t;
}

void timebase_free(struct timebase *t)
{
    if (t != NULL) {
        free(t->epochs);
        free(t);
    }
}

void timebase_encode(const struct timebase *t, struct buf *out)
{
    put_u16(out, (uint16_t)t->count);
    for (size_t i = 0; i < t->count; i++) {
        const struct epoch *e = &t->epochs[i];
        put_u32(out, e->id);
        put_u64(out, e->boot);
        put_u64(out, (uint64_t)e->first_ms);
        put_u64(out, (uint64_t)e->last_ms);
        put_u64(out, (uint64_t)e->clock_ms);
        put_u64(out, (uint64_t)e->offset_ms);
        put_u8(out, (uint8_t)e->certainty);
        put_u8(out, e->adjusted);
    }
}

int64_t timebase_get_ms(struct wire_reader *in)
{
    int64_t ms = (int64_t)get_u64(in);

    if (ms < -TIMEBASE_MS_MAX || ms > TIMEBASE_MS_MAX) {
        wire_fail(in);
        return 0;
    }
    return ms;
}

void timebase_decode(struct timebase *t, struct wire_reader *in)
{
    size_t count = get_u16(in);

    CHECK(t->epochs == NULL);
    if (count > TIMEBASE_EPOCHS_MAX) {
        wire_fail(in);
        return;
    }
    t->epochs = mem_calloc(count + 1, sizeof *t->epochs);
    for (size_t i = 0; i < count; i++) {
        struct epoch *e = &t->epochs[i];
        e->id = get_u32(in);
        e->boot = get_u64(in);
        e->first_ms = timebase_get_ms(in);
        e->last_ms = timebase_get_ms(in);
        e->clock_ms = timebase_get_ms(in);
        e->offset_ms = timebase_get_ms(in);
        e->certainty = (enum time_certainty)get_u8(in);
        e->adjusted = get_u8(in) != 0;
        if (e->id < t->next_id || e->certainty > TIME_CONFIRMED) {
            wire_fail(in);
            return;
        }
        t->next_id = e->id + 1;
    }
    t->count = wire_ok(in) ? count : 0;
}

void timebase_note_used(struct timebase *t, const struct stamp *s)
{
    struct epoch *e = find(t, s->epoch);

    if (e != NULL) {
        e->used = true;
        e->last_ms = s->end_ms > e->last_ms ? s->end_ms : e->last_ms;
    } else if (s->epoch >= t->next_id) {
        t->next_id = s->epoch + 1; /* Its row was lost. */
    }
}
