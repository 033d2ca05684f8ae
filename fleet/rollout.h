/* rollout.h: how far a policy, a parcel or an update has got in a group, and
 * when it must halt.
 *
 * A rollout is an offer to a share of the group's devices. A device learns of
 * it in the answer to a report. Once a rollout has halted, it reaches no
 * further device until the operator resumes it. Its record is in the group's
 * defaults, under "policy", "parcel" or the name of a processor:
 *
 *     "rollouts":{NAME:{"since_ms":N,"tolerate":PERCENT,"halted_ms":N}}
 *
 * Only what has happened to devices that were told since "since_ms" counts
 * against it (habit.h). That time stays while the share rises. An offer without
 * a record never halts.
 *
 * The offers of parcels and updates are other members of the defaults. A
 * group's policy is always the newest, and its record is also its offer. That
 * has "id", "share", and the "earlier" policy as a string, which the other
 * devices follow. A device that was given the newest has that id as
 * "policy.rollout" in its settings.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_ROLLOUT_H
#define GODWIT_FLEET_ROLLOUT_H

#include "fleet/habit.h"

struct err;
struct json_node;
struct json_writer;

#define ROLLOUT_OF_POLICY "policy"
#define ROLLOUT_OF_PARCEL "parcel"
constexpr size_t ROLLOUTS_MAX = 2 + RELEASE_ARCHS; /* of one group */
constexpr uint64_t ROLLOUT_TOLERATE = 10;          /* percent, by default */

enum rollout_kind : uint8_t { ROLLOUT_POLICY, ROLLOUT_PARCEL, ROLLOUT_UPDATE };

/* It points into the tree of the defaults. */
struct rollout {
    enum rollout_kind kind;
    const char *name;
    const struct json_node *offer;
    char version[RELEASE_VERSION_MAX + 1]; /* of an update */
    uint64_t id, share;                    /* of the offer */
    uint64_t since_ms, tolerate, halted_ms;
};

/* Returns false if the group with these @defaults has no such offer. */
[[nodiscard]] bool rollout_read(const struct json_node *defaults,
                                const char *name, struct rollout *out);
/* Gives all offers of the group, and returns their number. */
size_t rollouts_read(const struct json_node *defaults,
                     struct rollout out[ROLLOUTS_MAX]);

/* ---- the operator's steps ---- */

struct rollout_step {
    uint64_t share, tolerate, now_ms;
    bool is_same; /* It offers what the rollout has offered so far. */
};

/* Writes the members of the record after @step. @old may be NULL. Returns
 * ERR_BAD_INPUT for a higher share of a rollout that has halted. */
[[nodiscard]] int rollout_put_step(const struct rollout *old,
                                   const struct rollout_step *step,
                                   struct json_writer *w, struct err *err);

/* ---- one device ---- */

struct rollout_device {
    const char *name;
    const struct json_node *settings, *report; /* the latter may be NULL */
    struct habit habit;
    uint64_t enrolled_ms, seen_ms;
};

/* Returns true if @d, which needs no habit, has what @r offers, or has tried to
 * get it. A halt leaves such a device its offer. */
bool rollout_has_begun(const struct rollout *r, const struct rollout_device *d);
/* Returns true if the parcel or update @name in these @defaults has halted, and
 * the device with this @report has not begun it. */
bool rollout_holds_back(const struct json_node *defaults, const char *name,
                        const struct json_node *report);
/* Returns true if the answer to a report of @d would offer it @r anew. */
bool rollout_reaches(const struct rollout *r, const struct rollout_device *d);
/* Notes in the habit that the answer to the report of @d does so. */
void rollout_note_told(const struct rollout *r, struct rollout_device *d);

#define ROLLOUT_STATES(X)       \
    X(CURRENT, current)         \
    X(TRIAL, trial)             \
    X(DOWNLOADING, downloading) \
    X(PAUSED, paused)           \
    X(WAITING, waiting)         \
    X(HELD, held)               \
    X(FAILED, failed)           \
    X(SILENT, silent)           \
    X(UNABLE, unable)           \
    X(UNSELECTED, unselected)

enum rollout_state : uint8_t {
#define X(NAME, name) ROLLOUT_##NAME,
    ROLLOUT_STATES(X)
#undef X
        ROLLOUT_STATE_COUNT
};
const char *rollout_state_name(enum rollout_state state);

struct rollout_standing {
    enum rollout_state state;
    const char *reason; /* may be "", or a text of the report */
    bool is_reached;    /* Its state says something about the offer. */
    bool is_against;    /* And that is a failure or a silence. */
};

/* Returns false for an update that is for another processor than that of @d. */
bool rollout_concerns(const struct rollout *r, const struct rollout_device *d);
struct rollout_standing rollout_standing_of(const struct rollout *r,
                                            const struct rollout_device *d,
                                            uint64_t now_ms);

/* ---- outages of the store ---- */

/* What the devices of all groups show about the store. Starts zeroed. */
struct rollout_hearing {
    uint64_t heard_ms; /* the latest report */
    /* The latest time at which a report was due and has not come, from a device
     * that no offer can have silenced. */
    uint64_t missed_ms;
};

void rollout_hear(struct rollout_hearing *h, const struct rollout_device *d,
                  uint64_t now_ms);
/* Returns true if the store seems to be out of the devices' reach. */
bool rollout_is_cut_off(struct rollout_hearing h, uint64_t now_ms);
/* Returns true while an outage of the store, which lasted until @outage_ms, may
 * explain why @d is silent. */
bool rollout_excuses(const struct rollout_device *d, uint64_t outage_ms,
                     uint64_t now_ms);

/* ---- all devices ---- */

struct rollout_tally {
    uint64_t selected, reached, against;
};

/* Returns true if more than the tolerated part of the devices that were reached
 * count against @r. While those are few, one or two are taken for chance,
 * unless they already exceed that part of the whole share. */
bool rollout_must_halt(const struct rollout *r, struct rollout_tally t);

#endif
