#include "object/object_space.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "erasure/map_space.h"
#include "node/peers.h"
#include "object/object_handoff.h"
#include "object/object_internal.h"

/* A drive measures its space every second, and other servers ask as often. */
#define REPORT_AGE_MS (2 * PEERS_REFRESH_MS)
#define POLL_MS 100
/* So many groups are all of a small store, and a fair sample of a large one. */
#define GROUP_TRIES_MAX 256

void object_space_measure(struct peers *peers, struct map_drive *d)
{
    struct shard_store_stats s;
    uint64_t reserve;

    if (peers == NULL || !peers_stats(peers, d->id, &s) ||
        s.state == DRIVE_FAILED || s.unwritable || s.sharing == 0) {
        return;
    }
    reserve = s.reserve_bytes / s.sharing;
    d->measured = true;
    d->stored_bytes = s.live_bytes;
    d->free_bytes = s.state == DRIVE_UP && s.room_bytes > reserve
                        ? s.room_bytes - reserve
                        : 0;
}

static uint64_t room_of(struct object_store *s, uint16_t drive)
{
    struct map_drive d = {.id = drive};

    object_space_measure(s->options.peers, &d);
    return map_space_room(&d);
}

bool object_space_takes(struct object_store *s, uint16_t drive, uint64_t bytes)
{
    return bytes <= room_of(s, drive);
}

uint64_t object_space_left(struct object_store *s, uint32_t realm)
{
    size_t count;
    struct peer_info *all = object_all_drives(s, &count);
    uint64_t sum = 0;

    for (size_t i = 0; i < count && sum != UINT64_MAX; i++) {
        if (!peers_is_retiring(s->options.peers, all[i].drive) &&
            object_realm_has(s, realm, all[i].drive)) {
            uint64_t room = room_of(s, all[i].drive);
            sum = room > UINT64_MAX - sum ? UINT64_MAX : sum + room;
        }
    }
    free(all);
    return sum;
}

/* ---- groups ---- */

/* The drive of a group that has the least room for each of its slots. */
struct tightest {
    uint16_t drive;
    uint64_t room_bytes;
};

static struct tightest find_tightest(struct object_store *s,
                                     struct ec_policy policy, uint32_t group)
{
    const unsigned slots = (unsigned)policy.k + policy.m;
    struct tightest out = {PLACEMENT_NO_DRIVE, UINT64_MAX};

    for (unsigned slot = 0; slot < slots && out.room_bytes > 0; slot++) {
        uint16_t drive = object_group_drive(s, group, slot);
        unsigned held = 1;
        uint64_t room;
        for (unsigned other = 0; other < slots; other++) {
            held +=
                other != slot && object_group_drive(s, group, other) == drive;
        }
        room = room_of(s, drive) / held;
        if (room < out.room_bytes) {
            out = (struct tightest){drive, room};
        }
    }
    return out;
}

/* Returns about how much a run of @bytes adds to each slot. */
static uint64_t slot_bytes(struct ec_policy policy, uint64_t bytes)
{
    uint32_t chunk_bytes = (uint32_t)MIN(MAX(bytes, 1), GEOMETRY_CHUNK_MAX);

    return MAX(geometry_shape(policy, chunk_bytes).piece_bytes,
               bytes / policy.k);
}

static int refuse(uint16_t drive, struct err *err)
{
    return err_set(err, ERR_FULL,
                   "drive %u would be more than %d%% full, and the rest of its "
                   "space is kept for uploads; delete objects or add drives",
                   (unsigned)drive, MAP_FILL_PERCENT);
}

int object_space_choose(struct object_store *s, const struct group_range *range,
                        uint64_t bytes, uint32_t *group, struct err *err)
{
    const uint64_t need = slot_bytes(range->policy, bytes);
    struct tightest tightest = {.drive = PLACEMENT_NO_DRIVE};

    CHECK(*group >= range->first && *group - range->first < range->count);
    for (uint32_t i = 0; i < MIN(range->count, GROUP_TRIES_MAX); i++) {
        uint32_t id = range->first + (*group - range->first + i) % range->count;
        tightest = find_tightest(s, range->policy, id);
        if (need <= tightest.room_bytes) {
            *group = id;
            return 0;
        }
    }
    return refuse(tightest.drive, err);
}

bool object_space_fits(struct object_store *s, struct ec_policy policy,
                       uint32_t realm, uint64_t bytes)
{
    const struct group_range *range = object_groups(s, policy, realm);
    uint32_t group = range->first;

    return object_space_choose(s, range, bytes, &group, NULL) == 0;
}

/* ---- claims ---- */

/* Adds a claim of @bytes, if they fit in @room_bytes beside the recent ones.
 * Those count as if they had all gone to the same drive. */
static bool add_claim(struct space_claims *c, uint64_t bytes,
                      uint64_t room_bytes, uint64_t now_ms)
{
    uint64_t periods = (now_ms - c->began_ms) / REPORT_AGE_MS;

    if (periods > 0) {
        c->earlier_bytes = periods == 1 ? c->bytes : 0;
        c->bytes = 0;
        c->began_ms += periods * REPORT_AGE_MS;
    }
    if (c->earlier_bytes + c->bytes + bytes > room_bytes) {
        return false;
    }
    c->bytes += bytes;
    return true;
}

int object_space_claim(struct object_store *s, struct ec_policy policy,
                       uint32_t group, uint32_t chunk_bytes, struct err *err)
{
    const uint64_t need = slot_bytes(policy, chunk_bytes);

    while (!atomic_load(&s->leaving)) {
        const struct tightest tightest = find_tightest(s, policy, group);
        bool claimed;
        if (need > tightest.room_bytes) {
            return refuse(tightest.drive, err);
        }
        pthread_mutex_lock(&s->mutex);
        claimed =
            add_claim(&s->claims, need, tightest.room_bytes, clock_mono_ms());
        pthread_mutex_unlock(&s->mutex);
        if (claimed) {
            return 0;
        }
        clock_sleep_ms(POLL_MS);
    }
    return err_set(err, ERR_CLOSED, "the server is stopping");
}
