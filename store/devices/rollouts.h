/* rollouts.h: counts the devices of rollouts (fleet/rollout.h), and halts those
 * that fail.
 *
 * Every server does so in each round of the job "devices", which a report of a
 * failure wakes. The halt names the revision of the group that it has read, so
 * it never undoes a step of the operator.
 *
 * Threads: workers and jobs.
 */
#ifndef GODWIT_STORE_ROLLOUTS_H
#define GODWIT_STORE_ROLLOUTS_H

#include "fleet/rollout.h"
#include "meta/tables/devices/meta_device.h"

struct json_tree;
struct store;

constexpr size_t ROLLOUT_NAMED_MAX = 20;   /* devices fill a terminal */
constexpr size_t ROLLOUT_REASON_MAX = 256; /* bytes, as an agent sends them */

/* A device's row, parsed. It points into the row. */
struct rollout_member {
    struct rollout_device device;
    struct json_tree *settings, *report;
};
void rollout_member_read(const struct meta_device *d,
                         struct rollout_member *out);
void rollout_member_free(struct rollout_member *m);

struct rollout_problem {
    char device[META_DEVICE_MAX + 1], reason[ROLLOUT_REASON_MAX];
    enum rollout_state state;
};

struct rollout_progress {
    uint64_t devices;
    struct rollout_tally tally;
    uint64_t states[ROLLOUT_STATE_COUNT]; /* of the selected devices */
    /* The first devices that have failed, or count against it. */
    struct rollout_problem *problems;
    size_t problem_count;
};

/* The rollouts of one group. */
struct rollouts {
    const struct meta_device_group *group;
    struct json_tree *defaults;
    size_t count;
    struct rollout items[ROLLOUTS_MAX];
    struct rollout_progress progress[ROLLOUTS_MAX];
};

/* Keeps @group, and leaves the progress at zero. */
void rollouts_of(const struct meta_device_group *group, struct rollouts *out);
void rollouts_free(struct rollouts *all);
/* Counts the devices of one group. */
[[nodiscard]] int rollouts_count(struct meta *m, struct rollouts *all,
                                 uint64_t now_ms, struct err *err);

/* Halts the rollouts that must halt, and raises the alarm for all that have.
 * *@outage_ms is the last time at which the store may have been out of the
 * devices' reach. It begins as the server's start, and this moves it on. */
void rollouts_watch(struct store *store, uint64_t *outage_ms);
void rollouts_clear_alarm(void);

#endif
