/* Goal: a plan leads to a map that keeps the rules, and moves no more than that
 * takes; its waves never lower what a group survives.
 * Method: random fleets (zones, nodes and drives of different size) that gain a
 * drive or a node and lose each drive in turn; after each plan the caps and the
 * loads are checked slot by slot, and the number of moves is held against a
 * bound below which no plan can be (least_moves). Covers map_balancing.c and
 * map_state.c too.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "erasure/map_group.h"
#include "erasure/map_plan.h"
#include "erasure/map_shares.h"

#define FLEET_MAX 2100
#define FLEETS 40
#define GROUPS_OF_A_DRIVE 100

struct fleet {
    struct map_drive drives[FLEET_MAX];
    size_t count;
};

static uint64_t seed = 1;

static uint32_t below(uint32_t n)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(seed >> 33) % n;
}

static void add(struct fleet *f, uint16_t zone, uint16_t node, uint32_t weight)
{
    f->drives[f->count] = (struct map_drive){.id = (uint16_t)f->count,
                                             .zone = zone,
                                             .node = node,
                                             .weight = weight,
                                             .free_bytes = 1};
    f->count++;
}

static void random_fleet(struct fleet *f)
{
    uint32_t zones = 1 + below(6);

    f->count = 0;
    for (uint16_t z = 0; z < zones; z++) {
        uint32_t nodes = 1 + below(8);
        for (uint16_t n = 0; n < nodes; n++) {
            uint32_t drives = 1 + below(12), base = 1000 * (1 + below(4));
            for (uint32_t d = 0; d < drives; d++) {
                add(f, z, n, below(3) == 0 ? 2 * base : base);
            }
        }
    }
}

static void even_fleet(struct fleet *f, uint16_t zones, uint16_t nodes,
                       unsigned drives)
{
    f->count = 0;
    for (uint16_t z = 0; z < zones; z++) {
        for (uint16_t n = 0; n < nodes; n++) {
            for (unsigned d = 0; d < drives; d++) {
                add(f, z, n, 4);
            }
        }
    }
}

static struct ec_policy random_policy(void)
{
    static const struct ec_policy policies[] = {{.k = 4, .m = 2},
                                                {.k = 2, .m = 1},
                                                {.k = 8, .m = 4},
                                                {.k = 1, .m = 2},
                                                {.k = 6, .m = 3}};

    return policies[below(5)];
}

/* About GROUPS_OF_A_DRIVE slots for each drive. */
static void make(const struct fleet *f, struct ec_policy policy,
                 struct placement_map *out)
{
    uint32_t n = (uint32_t)policy.k + policy.m;
    uint32_t groups = (uint32_t)f->count * GROUPS_OF_A_DRIVE / n + 1;

    assert_int_equal(map_make(policy, groups, f->drives, f->count, out, NULL),
                     0);
}

/* Whether the slots @at (MAP_NO_NUMBER for none) allow one more on @drive. */
static bool fits(const struct map_shares *s, const uint32_t *at, unsigned n,
                 uint32_t drive)
{
    const struct map_usable *d = &s->drives[drive];
    unsigned in_drive = 0, in_node = 0, in_zone = 0;

    for (unsigned i = 0; i < n; i++) {
        if (at[i] != MAP_NO_NUMBER) {
            in_drive += at[i] == drive;
            in_node += at[i] >= d->node_first && at[i] < d->node_end;
            in_zone += at[i] >= d->zone_first && at[i] < d->zone_end;
        }
    }
    return in_drive < s->caps.drive && in_node < s->caps.node &&
           in_zone < s->caps.zone;
}

/* Into @at those slots of the group that may stay; how many may not. */
static unsigned staying(const struct map_shares *s,
                        const struct placement_group *g, unsigned n,
                        uint32_t *at)
{
    unsigned homeless = 0;

    memset(at, 0xff, n * sizeof at[0]);
    for (unsigned i = 0; i < n; i++) {
        uint32_t d = s->number[g->slots[i]];
        if (d != MAP_NO_NUMBER && fits(s, at, n, d)) {
            at[i] = d;
        } else {
            homeless++;
        }
    }
    return homeless;
}

static uint32_t domain_end(const struct map_shares *s, int level, uint32_t d)
{
    return level == 0   ? d + 1
           : level == 1 ? s->drives[d].node_end
                        : s->drives[d].zone_end;
}

struct domain_load {
    int64_t kept;   /* slots that may stay */
    int64_t forced; /* homeless slots that can go nowhere else */
    int64_t able;   /* homeless slots that could come here */
};

static void count_group(const struct map_shares *s, int level,
                        const uint32_t *at, unsigned n, unsigned homeless,
                        struct domain_load *load)
{
    uint32_t only = 0, domains = 0;

    for (uint32_t d = 0; homeless > 0 && d < s->count;) {
        uint32_t end = domain_end(s, level, d), i = d;
        while (i < end && !fits(s, at, n, i)) {
            i++;
        }
        if (i < end) {
            load[d].able += homeless;
            only = d;
            domains++;
        }
        d = end;
    }
    if (domains == 1) {
        load[only].forced += homeless;
    }
}

/* No plan is shorter than this: the slots that must go, and then, at the level
 * of drives, of nodes or of zones, what domains must give beyond those because
 * they keep too many, or must get beyond those because too few can come. */
static size_t least_moves(const struct placement_map *map,
                          const struct fleet *f)
{
    unsigned n = map_slots(map);
    struct map_shares s;
    size_t homeless = 0, most = 0;

    assert_int_equal(
        map_shares_new(f->drives, f->count, n, map->count, map, &s, NULL), 0);
    for (int level = 0; level < 3; level++) {
        struct domain_load *load = calloc(s.count, sizeof load[0]);
        size_t up = 0, down = 0;
        homeless = 0;
        for (uint32_t g = 0; g < map->count; g++) {
            uint32_t at[GEOMETRY_SLOTS_MAX];
            unsigned h = staying(&s, &map->groups[g], n, at);
            homeless += h;
            for (unsigned i = 0; i < n; i++) {
                if (at[i] != MAP_NO_NUMBER) {
                    load[at[i]].kept++;
                }
            }
            count_group(&s, level, at, n, h, load);
        }
        for (uint32_t d = 0; d < s.count;) {
            uint32_t end = domain_end(&s, level, d);
            int64_t kept = 0, low = 0, high = 0;
            for (uint32_t i = d; i < end; i++) {
                kept += load[i].kept;
                low += s.drives[i].share / MAP_SHARE_ONE;
                high += (s.drives[i].share + MAP_SHARE_ONE - 1) / MAP_SHARE_ONE;
            }
            up += kept + load[d].forced > high
                      ? (size_t)(kept + load[d].forced - high)
                      : 0;
            down += low > kept + load[d].able
                        ? (size_t)(low - kept - load[d].able)
                        : 0;
            d = end;
        }
        most = up > most ? up : most;
        most = down > most ? down : most;
        free(load);
    }
    map_shares_free(&s);
    return homeless + most;
}

/* Caps and usable drives for every slot; loads within the slack. */
static void assert_keeps_the_rules(const struct placement_map *map,
                                   const struct fleet *f, bool strict)
{
    unsigned n = map_slots(map);
    struct map_shares s;

    assert_int_equal(
        map_shares_new(f->drives, f->count, n, map->count, map, &s, NULL), 0);
    for (uint32_t g = 0; g < map->count; g++) {
        uint32_t at[GEOMETRY_SLOTS_MAX];
        assert_int_equal(staying(&s, &map->groups[g], n, at), 0);
    }
    for (uint32_t d = 0; d < s.count; d++) {
        int64_t share = s.drives[d].share / MAP_SHARE_ONE;
        int64_t slack = (share + 1) * MAP_SLACK_PERCENT / 100;
        slack = strict ? 0 : slack > 1 ? slack : 1;
        assert_true(s.drives[d].load >= share - slack);
        assert_true(s.drives[d].load <= share + 1 + slack);
    }
    map_shares_free(&s);
}

static unsigned missing(const struct placement_map *map, uint32_t group,
                        const struct fleet *f)
{
    unsigned lost = 0;

    for (unsigned s = 0; s < map_slots(map); s++) {
        uint16_t id = map->groups[group].slots[s];
        lost += id >= f->count || f->drives[id].state == MAP_DRIVE_GONE;
    }
    return lost;
}

/* Of the moves of a wave a group has one, or only such as leave lost drives. */
static void assert_waves(const struct placement_map *map,
                         const struct map_plan *plan, const struct fleet *f)
{
    uint32_t *wave_of = calloc(map->count, sizeof wave_of[0]);
    uint32_t *alone = calloc(map->count, sizeof alone[0]);

    for (size_t i = 0; i < plan->count; i++) {
        const struct map_move *m = &plan->moves[i];
        bool lost =
            m->from >= f->count || f->drives[m->from].state == MAP_DRIVE_GONE;
        assert_true(i == 0 || m->wave >= plan->moves[i - 1].wave);
        assert_true(m->wave < plan->waves);
        assert_true(m->from != m->to);
        if (wave_of[m->group] == m->wave + 1) {
            assert_true(lost);
            assert_int_equal(alone[m->group], 0);
        }
        if (lost) { /* all at once, before the others */
            assert_int_equal(m->wave, 0);
        }
        wave_of[m->group] = m->wave + 1;
        alone[m->group] = !lost;
    }
    free(wave_of);
    free(alone);
}

/* Carry out @plan; no group misses more than it did at any time. */
static void carry_out(struct placement_map *map, const struct map_plan *plan,
                      const struct fleet *f)
{
    for (size_t i = 0; i < plan->count; i++) {
        const struct map_move *m = &plan->moves[i];
        unsigned before = missing(map, m->group, f);
        assert_int_equal(map_apply(map, m, NULL), 0);
        assert_true(missing(map, m->group, f) <= before);
    }
}

struct tally {
    size_t plans, over, moves, least;
    double worst;
};

/* Plan, check, carry out, check; and nothing is left to do. */
static void change(const struct placement_map *map, const struct fleet *f,
                   struct tally *t)
{
    struct placement_map after;
    struct map_plan plan;
    size_t least = least_moves(map, f);

    map_copy(map, &after);
    assert_int_equal(map_plan(map, f->drives, f->count, &plan, NULL), 0);
    assert_int_equal(plan.homeless, 0);
    assert_int_equal(plan.uneven, 0);
    assert_waves(map, &plan, f);
    carry_out(&after, &plan, f);
    assert_keeps_the_rules(&after, f, false);
    t->plans++;
    t->moves += plan.count;
    t->least += least;
    if (plan.count > least + least / 10 + 2) {
        t->over++;
    }
    if (least > 0 && (double)plan.count / (double)least > t->worst) {
        t->worst = (double)plan.count / (double)least;
    }
    map_plan_free(&plan);
    assert_int_equal(map_plan(&after, f->drives, f->count, &plan, NULL), 0);
    assert_int_equal(plan.count, 0);
    map_plan_free(&plan);
    map_free(&after);
}

/* The bound is not tight where caps of nodes and zones meet, so that a few
 * plans lie more than a tenth above it. */
static void assert_tally(const struct tally *t)
{
    print_message(
        "%zu plans, %zu moves, least %zu, worst %.3f, over 1.1: "
        "%zu\n",
        t->plans, t->moves, t->least, t->worst, t->over);
    assert_true(t->moves <= t->least + t->least / 100);
    assert_true(t->over * 50 <= t->plans);
    assert_true(t->worst < 1.25);
}

static void a_first_map_is_distinct_and_follows_weight(void **state)
{
    static struct fleet f;

    (void)state;
    for (int round = 0; round < FLEETS; round++) {
        struct placement_map map;
        random_fleet(&f);
        make(&f, random_policy(), &map);
        assert_keeps_the_rules(&map, &f, true);
        for (uint32_t g = 0; g < map.count; g++) {
            assert_int_equal(map.groups[g].id, g);
            assert_int_equal(map.groups[g].epoch, 1);
        }
        map_free(&map);
    }
}

static void new_drives_take_their_fair_share_and_no_more(void **state)
{
    static struct fleet f;
    struct tally t = {0};

    (void)state;
    for (int round = 0; round < FLEETS; round++) {
        struct placement_map map;
        struct map_drive like;
        uint16_t zone;
        random_fleet(&f);
        make(&f, random_policy(), &map);
        like = f.drives[below((uint32_t)f.count)];
        add(&f, like.zone, like.node, like.weight);
        change(&map, &f, &t);
        f.count--;
        zone = (uint16_t)below(6);
        for (int i = 0; i < 6; i++) {
            add(&f, zone, 99, 2000);
        }
        change(&map, &f, &t);
        map_free(&map);
    }
    assert_tally(&t);
}

static void a_drive_that_goes_moves_what_it_had_and_no_more(void **state)
{
    static struct fleet f;
    struct tally t = {0};

    (void)state;
    for (int round = 0; round < FLEETS / 2; round++) {
        struct placement_map map;
        random_fleet(&f);
        make(&f, random_policy(), &map);
        for (size_t d = 0; d < f.count && f.count > 1; d += 1 + f.count / 16) {
            f.drives[d].state = d % 2 ? MAP_DRIVE_GONE : MAP_DRIVE_DRAINING;
            change(&map, &f, &t);
            f.drives[d].state = MAP_DRIVE_UP;
        }
        map_free(&map);
    }
    assert_tally(&t);
}

static void every_drive_of_a_small_fleet_may_go(void **state)
{
    static struct fleet f;
    struct tally t = {0};

    (void)state;
    for (int round = 0; round < 5; round++) {
        struct placement_map map;
        even_fleet(&f, 3, 2, 1 + (unsigned)round);
        make(&f, (struct ec_policy){.k = 2, .m = 1}, &map);
        for (size_t d = 0; d < f.count; d++) {
            f.drives[d].state = MAP_DRIVE_GONE;
            change(&map, &f, &t);
            f.drives[d].state = MAP_DRIVE_UP;
        }
        map_free(&map);
    }
    assert_tally(&t);
}

static void a_node_and_a_zone_may_go_and_come_back(void **state)
{
    static struct fleet f;
    struct placement_map map;
    struct map_plan plan;

    (void)state;
    even_fleet(&f, 4, 3, 4);
    make(&f, (struct ec_policy){.k = 4, .m = 2}, &map);
    for (int step = 0; step < 4; step++) {
        for (size_t i = 0; i < f.count; i++) {
            struct map_drive *d = &f.drives[i];
            bool hit = step == 0 ? d->zone == 1 && d->node == 2
                                 : step == 2 && d->zone == 3;
            d->state = hit ? MAP_DRIVE_GONE : MAP_DRIVE_UP;
        }
        assert_int_equal(map_plan(&map, f.drives, f.count, &plan, NULL), 0);
        assert_true(plan.count > 0);
        assert_waves(&map, &plan, &f);
        carry_out(&map, &plan, &f);
        assert_keeps_the_rules(&map, &f, false);
        map_plan_free(&plan);
    }
    map_free(&map);
}

static void the_order_of_the_drives_does_not_matter(void **state)
{
    static struct fleet f, turned;
    struct placement_map map, other;
    struct map_plan plan, again;

    (void)state;
    random_fleet(&f);
    while (f.count < 20) {
        random_fleet(&f);
    }
    turned.count = f.count;
    for (size_t i = 0; i < f.count; i++) {
        turned.drives[f.count - 1 - i] = f.drives[i];
    }
    make(&f, (struct ec_policy){.k = 4, .m = 2}, &map);
    make(&turned, (struct ec_policy){.k = 4, .m = 2}, &other);
    assert_memory_equal(map.groups, other.groups,
                        map.count * sizeof map.groups[0]);
    f.drives[5].state = turned.drives[f.count - 6].state = MAP_DRIVE_GONE;
    assert_int_equal(map_plan(&map, f.drives, f.count, &plan, NULL), 0);
    assert_int_equal(map_plan(&map, turned.drives, f.count, &again, NULL), 0);
    assert_int_equal(plan.count, again.count);
    for (size_t i = 0; i < plan.count; i++) {
        const struct map_move *a = &plan.moves[i], *b = &again.moves[i];
        assert_true(a->group == b->group && a->slot == b->slot &&
                    a->from == b->from && a->to == b->to && a->wave == b->wave);
    }
    map_plan_free(&plan);
    map_plan_free(&again);
    map_free(&map);
    map_free(&other);
}

/* A drive of 100 slots shares groups with hundreds of others, not with five:
 * all of them help when it is rebuilt. Data slots are spread as well. */
static void the_groups_of_a_drive_spread_over_all_others(void **state)
{
    static struct fleet f;
    struct placement_map map;
    unsigned data[200] = {0};
    bool peer[200] = {false};
    unsigned peers = 0;

    (void)state;
    even_fleet(&f, 1, 200, 1);
    make(&f, (struct ec_policy){.k = 4, .m = 2}, &map);
    for (uint32_t g = 0; g < map.count; g++) {
        const uint16_t *slots = map.groups[g].slots;
        bool in = false;
        for (unsigned s = 0; s < 6; s++) {
            in = in || slots[s] == 17;
            data[slots[s]] += s < 4;
        }
        for (unsigned s = 0; s < 6 && in; s++) {
            peers += !peer[slots[s]];
            peer[slots[s]] = true;
        }
    }
    assert_true(peers > 170); /* 184 of 200 when chosen at random */
    for (int i = 0; i < 200; i++) {
        assert_in_range(data[i], 45, 88); /* 67 is the mean */
    }
    map_free(&map);
}

/* The highest load of a drive, by its weight, over the mean load. */
static double map_balance(const struct placement_map *map,
                          const struct map_drive *drives, size_t count)
{
    uint32_t *load = mem_calloc(UINT16_MAX + 1, sizeof load[0]);
    unsigned n = map_slots(map);
    double weights = 0, slots = 0, fullest = 0;

    for (uint32_t i = 0; i < map->count; i++) {
        for (unsigned s = 0; s < n; s++) {
            load[map->groups[i].slots[s]]++;
        }
    }
    for (size_t i = 0; i < count; i++) {
        const struct map_drive *d = &drives[i];
        if (d->state == MAP_DRIVE_UP && d->weight > 0) {
            double fill = (double)load[d->id] / d->weight;
            fullest = fill > fullest ? fill : fullest;
            weights += d->weight;
            slots += load[d->id];
        }
    }
    free(load);
    return slots > 0 ? fullest / (slots / weights) : 0;
}

static void balance_at_a_hundred_groups_a_drive_is_near_perfect(void **state)
{
    static struct fleet f;
    struct placement_map map;
    double balance;

    (void)state;
    even_fleet(&f, 10, 20, 10);
    for (size_t i = 0; i < f.count; i += 3) {
        f.drives[i].weight = 8;
    }
    make(&f, (struct ec_policy){.k = 4, .m = 2}, &map);
    balance = map_balance(&map, f.drives, f.count);
    print_message("fullest over mean, 2000 drives: %.4f\n", balance);
    assert_true(balance <= 1.02); /* one slot more than the mean of 75 */
    map_free(&map);
}

/* 12+2+2 over four zones: a zone holds four slots, one more than any losses may
 * be; their numbers are chosen so that it may go all the same. */
static void local_groups_are_numbered_so_that_a_zone_may_go(void **state)
{
    static struct fleet f;
    struct ec_policy policy = {12, 4, 2};
    struct placement_map map;
    struct map_survival v;

    (void)state;
    even_fleet(&f, 4, 4, 4);
    make(&f, policy, &map);
    assert_keeps_the_rules(&map, &f, true);
    v = map_survives(&map, f.drives, f.count);
    assert_int_equal(v.zones, 1);
    assert_int_equal(v.nodes, 3);
    assert_int_equal(v.drives, 3);
    map_free(&map);
}

/* Carries out plans until none is left. Returns the fewest nodes that a group
 * has survived just after one of its moves. */
static unsigned settle(struct placement_map *map, const struct fleet *f)
{
    const struct map_drive *by_id[FLEET_MAX];
    unsigned fewest = UINT32_MAX;
    size_t moves = 1;

    for (size_t i = 0; i < f->count; i++) {
        by_id[i] = &f->drives[i];
    }
    for (int plans = 0; moves > 0; plans++) {
        struct map_plan plan;
        assert_true(plans < 5);
        assert_int_equal(map_plan(map, f->drives, f->count, &plan, NULL), 0);
        assert_waves(map, &plan, f);
        moves = plan.count;
        for (const struct map_move *m = plan.moves;
             moves > 0 && m < plan.moves + moves; m++) {
            unsigned nodes;
            assert_int_equal(map_apply(map, m, NULL), 0);
            nodes =
                map_group_survives(map->policy, &map->groups[m->group], by_id)
                    .nodes;
            fewest = nodes < fewest ? nodes : fewest;
        }
        map_plan_free(&plan);
    }
    assert_keeps_the_rules(map, f, false);
    return fewest;
}

static void a_node_may_go_while_each_gets_more_drives(void **state)
{
    static const struct ec_policy policies[] = {
        {4, 2, 0}, {6, 4, 0}, {6, 4, 2}, {4, 3, 2}};
    static struct fleet f;

    (void)state;
    for (size_t i = 0; i < sizeof policies / sizeof policies[0]; i++) {
        for (uint16_t nodes = 3; nodes <= 4; nodes++) {
            struct placement_map map;
            even_fleet(&f, 1, nodes, 6);
            make(&f, policies[i], &map);
            for (uint16_t n = 0; n < 2 * nodes; n++) {
                add(&f, 0, n % nodes, 8);
            }
            assert_int_equal(settle(&map, &f), 1);
            map_free(&map);
        }
    }
}

/* A node holds four slots of 6+2+2, and not any four may be lost. */
static void local_groups_outlast_a_node_once_there_are_three(void **state)
{
    static struct fleet f;
    struct placement_map map;

    (void)state;
    even_fleet(&f, 1, 1, 4);
    assert_int_equal(map_make((struct ec_policy){6, 4, 2}, 256, f.drives,
                              f.count, &map, NULL),
                     0);
    for (uint16_t nodes = 2; nodes <= 3; nodes++) {
        even_fleet(&f, 1, nodes, 4);
        settle(&map, &f);
    }
    assert_int_equal(map_survives(&map, f.drives, f.count).nodes, 1);

    /* Earlier releases have left such groups. */
    for (uint32_t g = 0; g < map.count; g++) {
        uint16_t *slots = map.groups[g].slots, first = slots[0];
        slots[0] = slots[g % 10];
        slots[g % 10] = first;
    }
    assert_int_equal(map_survives(&map, f.drives, f.count).nodes, 0);
    settle(&map, &f);
    assert_int_equal(map_survives(&map, f.drives, f.count).nodes, 1);
    map_free(&map);
}

static void full_drives_take_nothing(void **state)
{
    static struct fleet f;
    struct placement_map map;
    struct map_plan plan;

    (void)state;
    even_fleet(&f, 1, 8, 1);
    make(&f, (struct ec_policy){.k = 2, .m = 1}, &map);
    f.drives[0].state = MAP_DRIVE_GONE;
    f.drives[3].free_bytes = f.drives[4].free_bytes = 0;
    assert_int_equal(map_plan(&map, f.drives, f.count, &plan, NULL), 0);
    assert_int_equal(plan.homeless, 0);
    assert_true(plan.count > 0);
    for (size_t i = 0; i < plan.count; i++) {
        assert_true(plan.moves[i].to != 3 && plan.moves[i].to != 4);
    }
    map_plan_free(&plan);
    for (size_t i = 0; i < f.count; i++) {
        f.drives[i].free_bytes = 0;
    }
    assert_int_equal(map_plan(&map, f.drives, f.count, &plan, NULL), 0);
    assert_int_equal(plan.count, 0);
    assert_true(plan.homeless > 0);
    map_plan_free(&plan);
    map_free(&map);
}

/* What a store on one machine has: ids 0..5, no zones. */
static void a_map_of_one_machine_grows_into_a_cluster(void **state)
{
    static struct fleet f;
    struct placement_map map;
    struct map_plan plan;

    (void)state;
    even_fleet(&f, 1, 1, 6);
    make(&f, (struct ec_policy){.k = 4, .m = 2}, &map);
    assert_int_equal(map_survives(&map, f.drives, f.count).drives, 2);
    assert_int_equal(map_survives(&map, f.drives, f.count).nodes, 0);
    for (uint16_t node = 1; node < 6; node++) {
        for (int i = 0; i < 6; i++) {
            add(&f, 0, node, 4);
        }
        assert_int_equal(map_plan(&map, f.drives, f.count, &plan, NULL), 0);
        assert_waves(&map, &plan, &f);
        carry_out(&map, &plan, &f);
        assert_keeps_the_rules(&map, &f, false);
        map_plan_free(&plan);
    }
    assert_int_equal(map_survives(&map, f.drives, f.count).drives, 2);
    assert_int_equal(map_survives(&map, f.drives, f.count).nodes, 2);
    map_free(&map);
}

static void no_usable_drive_is_an_error(void **state)
{
    static struct fleet f;
    struct placement_map map;
    struct map_plan plan;
    struct err err;

    (void)state;
    assert_int_equal(
        map_make((struct ec_policy){.k = 4, .m = 2}, 10, NULL, 0, &map, &err),
        ERR_UNAVAILABLE);
    assert_string_equal(err.text, "placement map: no usable drive is up");
    even_fleet(&f, 1, 1, 6);
    make(&f, (struct ec_policy){.k = 4, .m = 2}, &map);
    assert_int_equal(map_plan(&map, NULL, 0, &plan, &err), ERR_UNAVAILABLE);
    assert_string_equal(err.text, "placement plan: no usable drive is up");
    f.drives[1].id = 0;
    assert_int_equal(map_plan(&map, f.drives, f.count, &plan, &err),
                     ERR_BAD_INPUT);
    map_free(&map);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_first_map_is_distinct_and_follows_weight),
        cmocka_unit_test(new_drives_take_their_fair_share_and_no_more),
        cmocka_unit_test(a_drive_that_goes_moves_what_it_had_and_no_more),
        cmocka_unit_test(every_drive_of_a_small_fleet_may_go),
        cmocka_unit_test(a_node_and_a_zone_may_go_and_come_back),
        cmocka_unit_test(the_order_of_the_drives_does_not_matter),
        cmocka_unit_test(the_groups_of_a_drive_spread_over_all_others),
        cmocka_unit_test(balance_at_a_hundred_groups_a_drive_is_near_perfect),
        cmocka_unit_test(local_groups_are_numbered_so_that_a_zone_may_go),
        cmocka_unit_test(a_node_may_go_while_each_gets_more_drives),
        cmocka_unit_test(local_groups_outlast_a_node_once_there_are_three),
        cmocka_unit_test(full_drives_take_nothing),
        cmocka_unit_test(a_map_of_one_machine_grows_into_a_cluster),
        cmocka_unit_test(no_usable_drive_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
