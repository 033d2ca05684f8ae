/* habit.h: learns how long a device is usually silent, and decides when its
 * next report is overdue.
 *
 * A camera reports every minute and a ship once in a few days, so no single
 * limit suits both. The *habit* of a device is the longest gap between two of
 * its reports in the current and the previous week. The device is overdue when
 * it has been silent for twice that long, or for HABIT_LIMIT_MIN_MS if that is
 * longer. Until a new device's reports span a whole day, the device is allowed
 * at least a day of silence.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_HABIT_H
#define GODWIT_FLEET_HABIT_H

#include <stddef.h>
#include <stdint.h>

#include "fleet/release.h"

struct buf;
struct json_node;

#define HABIT_DAY_MS ((uint64_t)86400 * 1000)
#define HABIT_LIMIT_MIN_MS ((uint64_t)10 * 60 * 1000)

constexpr size_t HABIT_OFFERS = 3; /* the kinds of rollouts (rollout.h) */

/* When the device was first told of a rollout. */
struct habit_told {
    uint64_t since_ms; /* that of the rollout; 0: of none */
    uint64_t at_ms;
    bool had_trouble; /* already, so the rollout is not blamed for any */
};

struct habit {
    uint64_t since_ms; /* time of the first report; 0 if none */
    /* The longest gap between two reports during the week in which the device
     * last reported. */
    uint64_t gap_ms;
    /* The longest gap between two reports during the week before the one that
     * @gap_ms covers. */
    uint64_t earlier_gap_ms;
    /* When a report last told of more lost, or rejected, objects; or 0. */
    uint64_t lost_ms, rejected_ms;
    /* The same for a loss that none of the device's settings asks for. */
    uint64_t unplanned_ms;
    uint64_t replaced_ms; /* the same for watched files that reuse a name */
    uint64_t stopped_ms;  /* for what a sudden stop has lost, or may have */
    uint64_t absent_ms;   /* for files on a volume that is gone */
    /* The release that the last report's User-Agent named, or "". */
    char agent[RELEASE_VERSION_MAX + 1];
    struct habit_told told[HABIT_OFFERS];
};

/* Updates @h for a report that arrived at @now_ms. @seen_ms is the time of the
 * device's previous report. */
void habit_note(struct habit *h, uint64_t seen_ms, uint64_t now_ms);
/* Notes which counters of @report have grown since @before, which may be NULL.
 */
void habit_note_losses(struct habit *h, const struct json_node *before,
                       const struct json_node *report, uint64_t now_ms);
/* Returns how long a device may be silent before it is overdue. @seen_ms is the
 * time of its last report. */
uint64_t habit_limit_ms(const struct habit *h, uint64_t seen_ms);

/* Appends the JSON object @report to @out, with @h inserted as its first
 * member. The catalogue stores a device's report in this form. */
void habit_put(const struct habit *h, const char *report, size_t len,
               struct buf *out);
/* Extracts the habit from the report @stored, where habit_put inserted it as a
 * JSON member. If @stored is NULL or has no such member, @out is zeroed. */
void habit_read(const char *stored, struct habit *out);
/* Appends the report @stored to @out, but leaves out the JSON member in which
 * habit_put saved the device's habit (struct habit). */
void habit_strip(const char *stored, struct buf *out);

#endif
