/* Members that are half alive. The random faults of sim_world.c check safety;
 * these scenes check that the others go on, and that nobody yields in vain. */
#include "tests/sim/sim.h"

#define SETTLE_SECONDS 10
#define HANG_SECONDS 10 /* for a new leader, even after split votes */
#define CUT_SECONDS 6

static void run_for(struct sim *s, unsigned seconds)
{
    sim_run_until(s, s->now + seconds * SIM_SECOND);
}

static bool serves(const struct sim_member *m)
{
    struct sim_view v;

    sim_core_see(m, &v);
    return v.serves;
}

/* @sick may be NULL. */
static void check_others_serve(struct sim *s, const struct sim_member *sick)
{
    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        if (&s->members[i] != sick && !serves(&s->members[i])) {
            sim_fail(s, "member %u is unfit, but no worse than the others", i);
        }
    }
}

static void check_replaced(struct sim_member *sick, unsigned seconds)
{
    struct sim *s = sick->s;
    uint64_t acked;

    run_for(s, seconds);
    acked = s->acked;
    run_for(s, 1);
    if (sick->leading || s->acked == acked) {
        sim_fail(s, "member %u holds up the others", sick->id);
    }
    check_others_serve(s, sick);
}

static void hang_disk(struct sim_member *m)
{
    sim_trace(m->s, m, "has a disk that hangs");
    m->hangs_until = UINT64_MAX;
    check_replaced(m, HANG_SECONDS);
    if (serves(m)) {
        sim_fail(m->s, "member %u is fit, although its disk hangs", m->id);
    }
    m->hangs_until = 0;
}

static void cut_one_way(struct sim_member *m, bool outgoing)
{
    struct sim *s = m->s;

    sim_trace(s, m, outgoing ? "reaches nobody" : "is reached by nobody");
    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        s->blocked[m->id][i] = outgoing;
        s->blocked[i][m->id] = !outgoing;
    }
    check_replaced(m, CUT_SECONDS);
    run_for(s, HANG_SECONDS);
    if (outgoing && serves(m)) {
        sim_fail(s, "member %u is fit, although nobody hears it", m->id);
    }
    sim_net_heal(s);
}

static void fill_disks(struct sim *s, struct sim_member *with_space)
{
    uint64_t elections = s->elections;

    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        s->members[i].lacks_space = true;
    }
    run_for(s, CUT_SECONDS);
    check_others_serve(s, NULL);
    if (s->elections != elections) {
        sim_fail(s, "the leader has yielded to a member without space");
    }
    with_space->lacks_space = false;
    run_for(s, CUT_SECONDS);
    if (!with_space->leading) {
        sim_fail(s, "only member %u has space, but does not lead",
                 with_space->id);
    }
}

static void slow_all_disks(struct sim *s)
{
    const struct sim_knobs before = s->knobs;
    uint64_t elections = s->elections;

    sim_trace(s, NULL, "all disks are slow");
    s->knobs.write_min = 7 * SIM_SECOND;
    s->knobs.write_max = 9 * SIM_SECOND;
    for (unsigned second = 0; second < 30; second++) {
        run_for(s, 1);
        check_others_serve(s, NULL);
    }
    if (s->elections != elections) {
        sim_fail(s, "an election was held, although all disks are slow");
    }
    s->knobs = before;
}

void sim_stall(struct sim *s)
{
    struct sim_member *m = &s->members[sim_draw(s, s->knobs.servers) + 1];

    /* A member that needs a snapshot is no successor, so all catch up first. */
    s->knobs.snapshot_entries = UINT32_MAX;
    s->knobs.client_every = 200 * SIM_MS;
    run_for(s, SETTLE_SECONDS);
    switch (sim_draw(s, 4)) {
        case 0:
            hang_disk(m);
            break;
        case 1:
            cut_one_way(m, sim_draw(s, 2) == 0);
            break;
        case 2:
            fill_disks(s, m);
            break;
        default:
            slow_all_disks(s);
    }
    run_for(s, SETTLE_SECONDS);
    check_others_serve(s, NULL);
}
