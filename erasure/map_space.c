#include "erasure/map_space.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/mem.h"

#define FILL (MAP_FILL_PERCENT / 100.0)
/* Less than one in so many of a map's slots is too small a sample. */
#define SAMPLE_PARTS 8

/* What a drive holds and may take, in bytes. */
struct account {
    struct map_drive *drive;
    uint32_t slots;
    double expected; /* once all its slots have their shards */
    double arriving;
};

struct ledger {
    const struct map_list *maps;
    struct map_drive
        *drives; /* a copy; no free bytes means that it is closed */
    const struct map_drive *given;
    struct account *accounts;
    size_t count;
    struct account **by_id;
    size_t ids;
    double slot_bytes[MAP_LIST_MAX];
};

/* ---- estimates ---- */

/* Returns NULL for a drive that is lost. */
static struct account *account_of(const struct ledger *l, uint16_t id)
{
    return id < l->ids ? l->by_id[id] : NULL;
}

static uint32_t slot_count(const struct placement_map *map)
{
    return map->count * map_slots(map);
}

static struct account *holder(const struct ledger *l,
                              const struct placement_map *map, uint32_t slot)
{
    unsigned width = map_slots(map);

    return account_of(l, map->groups[slot / width].slots[slot % width]);
}

static double own_slot_bytes(const struct account *a)
{
    return a->slots > 0 ? (double)a->drive->stored_bytes / a->slots : 0;
}

/* A draining drive still stores the shards of slots that have left it, so it
 * counts only if the others hold too little. */
static double mean_slot_bytes(const struct ledger *l,
                              const struct placement_map *map)
{
    double all_bytes = 0, up_bytes = 0;
    uint32_t all = 0, up = 0;

    for (uint32_t slot = 0; slot < slot_count(map); slot++) {
        const struct account *a = holder(l, map, slot);
        if (a == NULL || !a->drive->measured) {
            continue;
        }
        all++;
        all_bytes += own_slot_bytes(a);
        if (a->drive->state == MAP_DRIVE_UP) {
            up++;
            up_bytes += own_slot_bytes(a);
        }
    }
    if (up > all / SAMPLE_PARTS) {
        return up_bytes / up;
    }
    return all_bytes / MAX(all, 1);
}

static void estimate(struct ledger *l)
{
    const struct placement_map *maps = l->maps->maps;

    for (unsigned i = 0; i < l->maps->count; i++) {
        for (uint32_t slot = 0; slot < slot_count(&maps[i]); slot++) {
            struct account *a = holder(l, &maps[i], slot);
            if (a != NULL) {
                a->slots++;
            }
        }
    }
    for (unsigned i = 0; i < l->maps->count; i++) {
        l->slot_bytes[i] = mean_slot_bytes(l, &maps[i]);
        for (uint32_t slot = 0; slot < slot_count(&maps[i]); slot++) {
            struct account *a = holder(l, &maps[i], slot);
            if (a != NULL) {
                a->expected += l->slot_bytes[i];
            }
        }
    }
}

static void ledger_init(struct ledger *l, const struct map_list *maps,
                        const struct map_drive *drives, size_t count)
{
    *l = (struct ledger){.maps = maps, .given = drives, .count = count};
    for (size_t i = 0; i < count; i++) {
        l->ids = MAX(l->ids, drives[i].id + 1u);
    }
    l->drives = mem_calloc(count + 1, sizeof *l->drives);
    l->accounts = mem_calloc(count + 1, sizeof *l->accounts);
    l->by_id = mem_calloc(l->ids + 1, sizeof *l->by_id);
    for (size_t i = 0; i < count; i++) {
        l->drives[i] = drives[i];
        l->accounts[i].drive = &l->drives[i];
        if (drives[i].state != MAP_DRIVE_GONE) {
            l->by_id[drives[i].id] = &l->accounts[i];
        }
    }
    estimate(l);
}

static void ledger_close(struct ledger *l)
{
    free(l->by_id);
    free(l->accounts);
    free(l->drives);
}

static double limit_of(const struct map_drive *d)
{
    return ((double)d->stored_bytes + (double)d->free_bytes) * FILL;
}

uint64_t map_space_room(const struct map_drive *d)
{
    if (!d->measured) {
        return UINT64_MAX;
    }
    return (uint64_t)MAX(limit_of(d) - (double)d->stored_bytes, 0);
}

/* Returns by how many bytes @more would take a drive over its limit, or 0. */
static double excess(const struct ledger *l, const struct account *a,
                     double more)
{
    const struct map_drive *d = &l->given[a - l->accounts];
    double stored = (double)d->stored_bytes;

    if (!d->measured || more <= 0) {
        return 0;
    }
    return MAX(MAX(stored, a->expected) + more - limit_of(d), 0);
}

/* ---- trial plans ---- */

enum counted { REBUILDS, ALL_MOVES };

static void count_move(struct ledger *l, unsigned map,
                       const struct map_move *move, enum counted what)
{
    struct account *to = account_of(l, move->to);

    CHECK(to != NULL);
    if (account_of(l, move->from) == NULL) {
        /* The mean is too low while other drives still await their part. */
        to->arriving += MAX(l->slot_bytes[map], own_slot_bytes(to));
    } else if (what == ALL_MOVES) {
        to->arriving += l->slot_bytes[map];
    }
}

/* Returns true if rebuilding the slots of the drives that are gone would crowd
 * them on so few drives that the map survived no drive's loss. Writes can do
 * better while those slots stay where they are (spread.h). */
static bool is_better_to_wait(const struct placement_map *map,
                              const struct map_drive *drives,
                              const struct map_drive *all_up, size_t count)
{
    size_t usable = map_usable_drives(&map->zones, drives, count);

    return usable > 1 &&
           usable * ec_policy_tolerates(map->policy) < map_slots(map) &&
           map_survives(map, all_up, count).drives > 0 &&
           map_survives(map, drives, count).groups_lost == 0;
}

/* Like map_plan, unless it is better to wait for the drives that are gone. */
static int plan_moves(const struct placement_map *map,
                      const struct map_drive *drives, size_t count,
                      struct map_plan *out, struct err *err)
{
    struct map_drive *all_up = mem_calloc(count + 1, sizeof *all_up);
    bool any_gone = false;
    int rc;

    for (size_t i = 0; i < count; i++) {
        all_up[i] = drives[i];
        if (drives[i].state == MAP_DRIVE_GONE) {
            all_up[i].state = MAP_DRIVE_UP;
            all_up[i].free_bytes = 0;
            any_gone = true;
        }
    }
    if (any_gone && is_better_to_wait(map, drives, all_up, count)) {
        drives = all_up;
    }
    rc = map_plan(map, drives, count, out, err);
    free(all_up);
    return rc;
}

struct trial {
    size_t homeless;
    double excess; /* of the drives that were closed */
};

/* Plans all maps, because they share the space, and closes the drives that
 * would go over their limit. */
static struct trial try_once(struct ledger *l, enum counted what)
{
    struct trial t = {0};

    for (unsigned i = 0; i < l->maps->count; i++) {
        struct map_plan plan = {0}; /* stays empty without a usable drive */
        plan_moves(&l->maps->maps[i], l->drives, l->count, &plan, NULL);
        for (size_t n = 0; n < plan.count; n++) {
            count_move(l, i, &plan.moves[n], what);
        }
        t.homeless += plan.homeless;
        map_plan_free(&plan);
    }
    for (struct account *a = l->accounts; a < l->accounts + l->count; a++) {
        double over = excess(l, a, a->arriving);
        bool takes_a_part = what == REBUILDS && a->slots == 0;
        if (over > 0 && a->drive->free_bytes > 0 && !takes_a_part) {
            a->drive->free_bytes = 0;
            t.excess += over;
        }
        a->arriving = 0;
    }
    return t;
}

/* Each trial but the last closes a drive. Returns the slots without a place. */
static size_t try_until_it_fits(struct ledger *l, enum counted what)
{
    struct trial t;

    do {
        t = try_once(l, what);
    } while (t.excess > 0);
    return t.homeless;
}

/* ---- the plan ---- */

/* Drops the moves that do not fit, and those that must wait for them. */
static void trim(struct ledger *l, unsigned map, struct map_plan *plan)
{
    bool *waits = mem_calloc(l->maps->maps[map].count, sizeof *waits);
    size_t kept = 0;

    for (size_t i = 0; i < plan->count; i++) {
        struct map_move move = plan->moves[i];
        struct account *to = account_of(l, move.to);
        CHECK(to != NULL);
        waits[move.group] |=
            excess(l, to, to->arriving + l->slot_bytes[map]) > 0;
        if (!waits[move.group]) {
            to->arriving += l->slot_bytes[map];
            plan->moves[kept++] = move;
        }
    }
    plan->count = kept;
    free(waits);
}

static size_t count_copies(const struct ledger *l, const struct map_plan *plan)
{
    size_t copies = 0;

    for (size_t i = 0; i < plan->count; i++) {
        copies += account_of(l, plan->moves[i].from) != NULL;
    }
    return copies;
}

int map_space_plan(const struct map_list *maps, unsigned index,
                   const struct map_drive *drives, size_t count,
                   struct map_plan *out, struct err *err)
{
    bool any_closed = false;
    struct ledger l;
    size_t wanted;
    int rc;

    CHECK(index < maps->count);
    rc = plan_moves(&maps->maps[index], drives, count, out, err);
    if (rc != 0 || out->count == 0) {
        return rc;
    }
    wanted = out->count;
    ledger_init(&l, maps, drives, count);
    if (account_of(&l, out->moves[0].from) ==
        NULL) { /* lost slots come first */
        try_until_it_fits(&l, REBUILDS);
    }
    for (size_t i = 0; i < count; i++) {
        if (excess(&l, &l.accounts[i], l.slot_bytes[index]) > 0) {
            l.drives[i].free_bytes = 0;
        }
        any_closed |= l.drives[i].free_bytes != drives[i].free_bytes;
    }
    if (any_closed) {
        map_plan_free(out);
        rc = plan_moves(&maps->maps[index], l.drives, count, out, err);
        CHECK(rc == 0); /* free space decides no error */
    }
    trim(&l, index, out);
    out->awaits_space = out->count < wanted;
    out->deferred = out->awaits_space ? count_copies(&l, out) / 2 : 0;
    ledger_close(&l);
    return 0;
}

/* ---- what is lacking ---- */

static uint64_t lacking_bytes(const struct map_list *maps,
                              const struct map_drive *drives, size_t count)
{
    struct trial unlimited;
    struct ledger l;
    bool fits;

    ledger_init(&l, maps, drives, count);
    for (size_t i = 0; i < count; i++) {
        if (drives[i].measured) {
            l.drives[i].free_bytes = UINT64_MAX;
        }
    }
    unlimited = try_once(&l, ALL_MOVES);
    fits = unlimited.excess <= 0 ||
           try_until_it_fits(&l, ALL_MOVES) <= unlimited.homeless;
    ledger_close(&l);
    return fits ? 0 : (uint64_t)(unlimited.excess / FILL) + 1;
}

static uint64_t lacking_without(const struct map_list *maps,
                                const struct map_drive *drives, size_t count,
                                uint16_t server)
{
    struct map_drive *left = mem_dup(drives, count * sizeof *drives);
    uint64_t bytes = 0;

    for (size_t i = 0; i < count; i++) {
        if (left[i].node == server) {
            left[i].state = MAP_DRIVE_GONE;
        }
    }
    if (map_list_survives(maps, left, count).groups_lost == 0) {
        bytes = lacking_bytes(maps, left, count);
    }
    free(left);
    return bytes;
}

struct server {
    uint16_t id;
    uint64_t stored_bytes;
};

static int most_data_first(const void *a, const void *b)
{
    const struct server *x = a, *y = b;

    if (x->stored_bytes != y->stored_bytes) {
        return x->stored_bytes > y->stored_bytes ? -1 : 1;
    }
    return x->id - y->id;
}

static void try_losses(const struct map_list *maps,
                       const struct map_drive *drives, size_t count,
                       struct map_space *out)
{
    struct server *all = mem_calloc(count + 1, sizeof *all);
    size_t servers = 0;

    for (size_t i = 0; i < count; i++) {
        size_t n = 0;
        while (n < servers && all[n].id != drives[i].node) {
            n++;
        }
        servers = MAX(servers, n + 1);
        all[n].id = drives[i].node;
        all[n].stored_bytes += drives[i].stored_bytes;
    }
    qsort(all, servers, sizeof *all, most_data_first);
    for (size_t n = 0; n < MIN(servers, MAP_LOSSES_TRIED_MAX); n++) {
        uint64_t bytes = lacking_without(maps, drives, count, all[n].id);
        if (bytes > out->unabsorbed_bytes) {
            out->unabsorbed_server = all[n].id;
            out->unabsorbed_bytes = bytes;
        }
    }
    free(all);
}

/* No plan is needed if each drive could take a copy of everything. */
static bool is_nearly_empty(const struct map_drive *drives, size_t count)
{
    uint64_t stored = 0, least_free = UINT64_MAX;

    for (size_t i = 0; i < count; i++) {
        if (!drives[i].measured) {
            return false;
        }
        stored += drives[i].stored_bytes;
        least_free = MIN(least_free, drives[i].free_bytes);
    }
    return stored < least_free / 2; /* the half allows for FILL */
}

struct map_space map_space_judge(const struct map_list *maps,
                                 const struct map_drive *drives, size_t count)
{
    struct map_space space = {0};

    if (is_nearly_empty(drives, count)) {
        return space;
    }
    space.lacking_bytes = lacking_bytes(maps, drives, count);
    if (space.lacking_bytes == 0) {
        try_losses(maps, drives, count, &space);
    }
    return space;
}
