#include "store/health/survival.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/mem.h"

/* A margin is the number of drives that may be lost. This one means that even
 * all drives do not suffice. */
#define NO_MARGIN (-1)

static bool works(const struct survival_drive *d)
{
    return (d->flags & SURVIVAL_WORKS) != 0;
}

static bool outlasts_data_folder(const struct survival_drive *d)
{
    return works(d) && !(d->flags & SURVIVAL_NESTED);
}

static bool takes_shards(const struct survival_drive *d)
{
    return works(d) && !(d->flags & (SURVIVAL_READ_ONLY | SURVIVAL_FULL));
}

static unsigned drives_with_any(const struct survival_facts *f, unsigned flags)
{
    unsigned count = 0;

    for (size_t i = 0; i < f->drive_count; i++) {
        count += (f->drives[i].flags & flags) != 0;
    }
    return count;
}

static unsigned drives_on_disk(const struct survival_facts *f, uint64_t disk)
{
    unsigned count = 0;

    for (size_t i = 0; i < f->drive_count; i++) {
        count += works(&f->drives[i]) && f->drives[i].disk == disk;
    }
    return count;
}

/* ---- the servers ---- */

struct census {
    bool all_answered;
    unsigned voters, voters_up;
    unsigned voters_per_disk, voters_per_zone, drives_per_disk; /* at most */
    bool drives_share_data_disk;
    unsigned key_flags; /* of any server */
};

static void count_voter(const struct survival_facts *f,
                        const struct survival_server *voter, struct census *c)
{
    unsigned same_disk = 0, same_zone = 0;

    for (size_t i = 0; i < f->server_count; i++) {
        const struct survival_server *s = &f->servers[i];
        same_disk += s->votes && s->data_disk == voter->data_disk;
        same_zone += s->votes && s->zone == voter->zone;
    }
    c->voters++;
    c->voters_up += voter->answered;
    c->voters_per_disk = MAX(c->voters_per_disk, same_disk);
    c->voters_per_zone = MAX(c->voters_per_zone, same_zone);
}

static struct census take_census(const struct survival_facts *f)
{
    struct census c = {.all_answered = true,
                       .voters_per_disk = 1,
                       .voters_per_zone = 1,
                       .drives_per_disk = 1};

    for (size_t i = 0; i < f->server_count; i++) {
        const struct survival_server *s = &f->servers[i];
        c.all_answered &= s->answered;
        c.key_flags |= s->key_flags;
        c.drives_share_data_disk |= drives_on_disk(f, s->data_disk) > 0;
        if (s->votes) {
            count_voter(f, s, &c);
        }
    }
    for (size_t i = 0; i < f->drive_count; i++) {
        unsigned sharing = drives_on_disk(f, f->drives[i].disk);
        CHECK(f->drives[i].server < f->server_count);
        c.drives_per_disk = MAX(c.drives_per_disk, sharing);
    }
    return c;
}

static unsigned quorum(const struct census *c)
{
    return c->voters / 2 + 1;
}

static unsigned spare_voters(const struct census *c)
{
    return c->voters_up > quorum(c) ? c->voters_up - quorum(c) : 0;
}

bool survival_keeps_quorum(const struct survival_facts *f, size_t server)
{
    const struct census c = take_census(f);
    const struct survival_server *s;

    CHECK(server < f->server_count);
    s = &f->servers[server];
    return c.voters_up - (s->votes && s->answered) >= quorum(&c);
}

/* ---- the objects ---- */

enum node_kind { NODE_IS_SERVER, NODE_IS_DISK };

static uint16_t disk_index(const struct survival_facts *f, uint64_t disk)
{
    uint16_t first = 0;

    while (f->drives[first].disk != disk) {
        first++;
    }
    return first;
}

/* Returns the code as far as it can be relied on. */
static struct ec_policy proved_code(const struct survival_facts *f,
                                    struct ec_policy code)
{
    if (f->doubts_global_parity && code.l > 0) {
        code.m = code.l; /* The global parity has the last slots. */
    }
    return code;
}

/* Parity that is in doubt lowers the promises. But it is no reason to call a
 * placement group degraded or unreadable. */
static struct map_survival layout_survives(const struct survival_facts *f,
                                           const struct map_drive *drives,
                                           size_t count)
{
    struct map_survival result = map_list_survives(f->maps, drives, count);
    struct map_list proved = *f->maps;
    struct map_survival least;

    if (!f->doubts_global_parity) {
        return result;
    }
    for (unsigned i = 0; i < proved.count; i++) {
        proved.maps[i].policy = proved_code(f, proved.maps[i].policy);
    }
    least = map_list_survives(&proved, drives, count);
    result.drives = least.drives;
    result.nodes = least.nodes;
    result.zones = least.zones;
    return result;
}

/* The drives that are not @present count as lost already. */
static struct map_survival objects_survive(
    const struct survival_facts *f, enum node_kind nodes,
    bool (*present)(const struct survival_drive *d))
{
    struct map_drive *list = mem_calloc(f->drive_count + 1, sizeof *list);
    struct map_survival result;
    size_t count = 0;

    for (size_t i = 0; i < f->drive_count; i++) {
        const struct survival_drive *d = &f->drives[i];
        if (!present(d)) {
            continue;
        }
        list[count].id = d->id;
        if (nodes == NODE_IS_DISK) {
            list[count].node = disk_index(f, d->disk);
        } else {
            list[count].node = d->server;
            list[count].zone = f->servers[d->server].zone;
        }
        count++;
    }
    result = layout_survives(f, list, count);
    free(list);
    return result;
}

static unsigned weakest_code_tolerates(const struct survival_facts *f)
{
    unsigned least = UINT_MAX;

    for (unsigned i = 0; i < f->maps->count; i++) {
        struct ec_policy code = proved_code(f, f->maps->maps[i].policy);
        least = MIN(least, ec_policy_tolerates(code));
    }
    return least;
}

/* A silent server may be the only one that knows of a missing shard. */
static bool shards_may_be_missing(const struct survey *s)
{
    return s->silent.count > 0 || s->unchecked.count > 0 ||
           s->chunks_queued > 0 || s->chunks_lost > 0;
}

/* ---- the catalogue and the root key ---- */

/* A restore fails once as many mirrors are broken as make a quorum. At worst,
 * the losses strike the weakest mirrors. */
static int mirror_margin(const struct survival_facts *f, const struct census *c)
{
    unsigned broken = 0, fatal = 0;

    for (unsigned losses = 0; losses <= UINT8_MAX; losses++) {
        for (size_t i = 0; i < f->server_count && broken < quorum(c); i++) {
            if (f->servers[i].mirror_fatal_losses == losses) {
                fatal += losses;
                broken++;
            }
        }
    }
    return (int)fatal - 1;
}

/* Returns the first server with a share of the root key, or NULL. Only the
 * shares of its round count, because different rounds do not combine. */
static const struct survival_server *first_shareholder(
    const struct survival_facts *f)
{
    for (size_t i = 0; i < f->drive_count; i++) {
        if (f->drives[i].flags & SURVIVAL_HAS_SHARE) {
            return &f->servers[f->drives[i].server];
        }
    }
    return NULL;
}

static int key_margin(const struct survival_facts *f, const struct census *c)
{
    const struct survival_server *first = first_shareholder(f);
    int shares = 0;

    if (c->key_flags & SURVIVAL_KEY_PROVIDED &&
        c->key_flags & SURVIVAL_KEY_CONFIRMED) {
        return INT_MAX;
    }
    if (first == NULL) {
        return NO_MARGIN;
    }
    for (size_t i = 0; i < f->drive_count; i++) {
        const struct survival_drive *d = &f->drives[i];
        shares += d->flags & SURVIVAL_HAS_SHARE && outlasts_data_folder(d) &&
                  f->servers[d->server].share_round == first->share_round;
    }
    return MAX(shares - (int)MAX(first->share_threshold, 1), NO_MARGIN);
}

static bool key_needs_copy(const struct survival_facts *f,
                           const struct census *c)
{
    const struct survival_server *first = first_shareholder(f);

    if (!c->all_answered || !(c->key_flags & SURVIVAL_KEY_EXISTS) ||
        c->key_flags & SURVIVAL_KEY_CONFIRMED) {
        return false;
    }
    return first == NULL ||
           drives_with_any(f, SURVIVAL_HAS_SHARE) < first->share_threshold;
}

/* The catalogue outlasts disks on a majority of the voters, or in its mirrors.
 * The mirrors are only needed once the disk of a data folder has failed. */
static unsigned catalogue_disks(const struct census *c, int margin)
{
    unsigned by_voters = spare_voters(c) / c->voters_per_disk, by_mirrors;

    if (margin == NO_MARGIN) {
        return by_voters;
    }
    by_mirrors =
        (unsigned)margin / c->drives_per_disk + !c->drives_share_data_disk;
    return MAX(by_voters, by_mirrors);
}

/* ---- the service ---- */

/* Two drives can each hold a whole chunk (erasure/spread.h). */
#define WRITE_DRIVES_MIN 2

size_t survival_domain_of(const struct survival_facts *f,
                          enum failure_scope scope, size_t server)
{
    size_t first = 0;

    CHECK(scope != SCOPE_DRIVE);
    if (scope == SCOPE_SERVER) {
        return server;
    }
    while (f->servers[first].zone != f->servers[server].zone) {
        first++;
    }
    return first;
}

unsigned *survival_drives_by_domain(const struct survival_facts *f,
                                    const struct placement_map *map,
                                    enum failure_scope scope, size_t *count)
{
    bool *has_slots = mem_calloc(UINT16_MAX + 1, sizeof *has_slots); /* by id */
    unsigned *drives;

    *count = scope == SCOPE_DRIVE ? f->drive_count : f->server_count;
    drives = mem_calloc(*count + 1, sizeof *drives);
    for (uint32_t i = 0; i < map->count; i++) {
        for (unsigned slot = 0; slot < map_slots(map); slot++) {
            has_slots[map->groups[i].slots[slot]] = true;
        }
    }
    for (size_t i = 0; i < f->drive_count; i++) {
        const struct survival_drive *d = &f->drives[i];
        size_t domain =
            scope == SCOPE_DRIVE ? i : survival_domain_of(f, scope, d->server);
        drives[domain] += takes_shards(d) && has_slots[d->id];
    }
    free(has_slots);
    return drives;
}

unsigned survival_gateway_domains(const struct survival_facts *f,
                                  enum failure_scope scope)
{
    bool *seen = mem_calloc(f->server_count + 1, sizeof *seen);
    unsigned count = 0;

    for (size_t i = 0; i < f->server_count; i++) {
        size_t domain = survival_domain_of(f, scope, i);
        if (!f->servers[i].lacks_gateway_role && !seen[domain]) {
            seen[domain] = true;
            count++;
        }
    }
    free(seen);
    return count;
}

/* Returns how many domains, but at most @most, may be away before @map has too
 * few drives for a write. At worst those with the most drives go first. */
static unsigned domains_before_writes_stop(const struct survival_facts *f,
                                           const struct placement_map *map,
                                           enum failure_scope scope,
                                           unsigned most)
{
    size_t count;
    unsigned *drives = survival_drives_by_domain(f, map, scope, &count);
    unsigned left = 0, away = 0;

    for (size_t i = 0; i < count; i++) {
        left += drives[i];
    }
    for (; away < most; away++) {
        size_t largest = 0;
        for (size_t i = 1; i < count; i++) {
            largest = drives[i] > drives[largest] ? i : largest;
        }
        left -= drives[largest];
        drives[largest] = 0;
        if (left < WRITE_DRIVES_MIN) {
            break;
        }
    }
    free(drives);
    return away;
}

/* Reads need what survival needs, and a gateway. Writes also need the working
 * homes to yield a chunk, and enough drives (object/chunk_write.c). */
static void promise_service(const struct survival_facts *f, struct survival *s)
{
    const struct map_survival writable =
        objects_survive(f, NODE_IS_SERVER, takes_shards);
    const unsigned survived[SCOPES] = {s->store.drives, s->store.servers,
                                       s->store.zones};
    const unsigned decodable[SCOPES] = {writable.drives, writable.nodes,
                                        writable.zones};

    for (enum failure_scope scope = SCOPE_DRIVE; scope < SCOPES; scope++) {
        unsigned away = survived[scope];
        if (scope != SCOPE_DRIVE) {
            unsigned gateways = survival_gateway_domains(f, scope);
            away = gateways > 0 ? MIN(away, gateways - 1) : 0;
        }
        s->keeps_reading[scope] = away;
        away = f->catalogue_is_full ? 0 : MIN(away, decodable[scope]);
        for (unsigned i = 0; i < f->maps->count && away > 0; i++) {
            away =
                domains_before_writes_stop(f, &f->maps->maps[i], scope, away);
        }
        s->keeps_writing[scope] = away;
    }
}

/* ---- all together ---- */

/* Call it only if the drives cannot restore the store. */
static enum restore_obstacle find_obstacle(const struct survival_facts *f,
                                           const struct census *c,
                                           const struct map_survival *objects)
{
    if (!c->all_answered || f->maps->count == 0) {
        return OBSTACLE_UNKNOWN;
    }
    if (f->shards.chunks_lost > 0 || objects->groups_lost > 0) {
        return OBSTACLE_SHARDS;
    }
    if (drives_with_any(f, SURVIVAL_NESTED) > 0) {
        return OBSTACLE_NESTED_DRIVES;
    }
    return mirror_margin(f, c) == NO_MARGIN ? OBSTACLE_MIRROR
                                            : OBSTACLE_ROOT_KEY;
}

static void promise(const struct survival_facts *f, const struct census *c,
                    int margin, struct survival *s)
{
    unsigned object_disks = objects_survive(f, NODE_IS_DISK, works).nodes;
    bool intact = s->objects.groups_degraded + s->objects.groups_lost == 0;

    CHECK(!s->is_uncertain);
    s->store = (struct tolerance){
        .drives = s->objects.drives,
        .disks = MIN(object_disks, catalogue_disks(c, margin)),
        .servers = MIN(s->objects.nodes, spare_voters(c)),
        .zones = MIN(s->objects.zones, spare_voters(c) / c->voters_per_zone)};
    s->catalogue_limits_disks = s->store.disks < object_disks;
    s->shards_share_drives =
        intact && s->objects.drives < weakest_code_tolerates(f);
    s->shards_share_servers = intact && s->is_distributed &&
                              !f->doubts_global_parity &&
                              s->objects.drives > 0 && s->objects.nodes == 0;
}

struct survival survival_evaluate(const struct survival_facts *f)
{
    const struct census c = take_census(f);
    const struct map_survival outside =
        objects_survive(f, NODE_IS_SERVER, outlasts_data_folder);
    const int margin = MIN(mirror_margin(f, &c), key_margin(f, &c));
    size_t seen = drives_with_any(f, SURVIVAL_WORKS | SURVIVAL_HANGS);
    struct survival s = {
        .objects = objects_survive(f, NODE_IS_SERVER, works),
        .is_uncertain = !c.all_answered || f->maps->count == 0 ||
                        shards_may_be_missing(&f->shards),
        .has_lost_data = f->shards.chunks_lost > 0,
        .is_distributed = f->server_count > 1,
        .drives_down = (unsigned)(MAX(f->drives_expected, seen) - seen),
        .drives_per_disk = c.drives_per_disk,
        .quorum_has_no_spare = f->server_count > 1 && c.voters_up == quorum(&c),
        .key_needs_copy = key_needs_copy(f, &c)};

    if (margin == NO_MARGIN || s.has_lost_data || outside.groups_lost > 0) {
        s.obstacle = find_obstacle(f, &c, &s.objects);
    }
    if (s.is_uncertain) {
        s.layout_spares_a_drive = f->maps->count > 0 && s.objects.drives > 0;
        s.objects = (struct map_survival){.groups_lost = f->groups_lost};
        return s;
    }
    promise(f, &c, margin, &s);
    promise_service(f, &s);
    if (s.obstacle == OBSTACLE_NONE) {
        s.drives_with_data_folders = MIN(outside.drives, (unsigned)margin);
    }
    return s;
}
