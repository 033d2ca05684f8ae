/* timebase.h: turns the times since a boot into dates, and says how sure.
 *
 * An epoch is a part of one boot in which the clocks kept their distance. A
 * stamp names its epoch, so one row changes when the device learns the time.
 * Times since the boot are those of clock_elapsed_ms, and can be compared
 * between the epochs of one boot.
 *
 * Only timebase_boot does I/O. The ring feeds the clock in and saves the table
 * (ring_sync), and the agent feeds the cluster's time in.
 *
 * The ring does not stamp objects with dates, because a device's date often
 * begins in 1970 and jumps. An object covers a period, because selecting by
 * arrival would miss the clip that shows the event.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TIMEBASE_H
#define GODWIT_EDGE_TIMEBASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct timebase;
struct wire_reader;

/* The stamps of this epoch are dates: those of files from no known boot. */
#define TIMEBASE_DATED 1
/* No time lies further from 0, so sums of times cannot overflow. */
#define TIMEBASE_MS_MAX ((int64_t)1 << 50)
#define TIMEBASE_EPOCHS_MAX 2048 /* half a year with ten boots a day */

struct stamp {
    uint32_t epoch;
    int64_t begin_ms, end_ms; /* since the boot; both belong to the period */
};

enum time_certainty {
    TIME_UNKNOWN,   /* the clock was unset, went back or was shown wrong */
    TIME_DEVICE,    /* only the device's clock says so */
    TIME_CONFIRMED, /* by the cluster's time during that boot */
};

/* With TIME_UNKNOWN, the period lies somewhere between the two dates, which may
 * be 0 and TIMEBASE_MS_MAX. */
struct dated {
    enum time_certainty certainty;
    int64_t begin_ms, end_ms; /* since 1970 */
};

struct dated timebase_date(const struct timebase *t, const struct stamp *s);
/* The same, but a date that only the device's clock has given counts as
 * unknown. */
struct dated timebase_proven_date(const struct timebase *t,
                                  const struct stamp *s);
/* Returns the present moment, after looking at the clocks. */
struct stamp timebase_now(struct timebase *t);
bool timebase_same_boot(const struct timebase *t, uint32_t a, uint32_t b);
/* Returns how long ago the period ended at least. No single clock that jumps
 * forward makes it longer. */
uint64_t timebase_age_ms(const struct timebase *t, const struct stamp *s);
/* Returns the moment at which the device's clock showed @clock_ms. */
struct stamp timebase_locate(struct timebase *t, uint64_t clock_ms);
/* Lets the period end when the device's clock showed @clock_ms in the same
 * boot. Returns false if that was before its beginning, or over a day later. */
bool timebase_extend(const struct timebase *t, struct stamp *s,
                     uint64_t clock_ms);
/* Returns a number that changes whenever the date of a stamp may have. */
uint64_t timebase_version(const struct timebase *t);
/* The cluster's time is @cluster_ms now, give or take @error_ms. */
void timebase_confirm(struct timebase *t, uint64_t cluster_ms,
                      uint64_t error_ms);

/* ---- for the ring ---- */

/* Returns a number for this boot, or a random one if the system has none. */
uint64_t timebase_boot(void);
struct timebase *timebase_new(uint64_t boot);
void timebase_free(struct timebase *t);
void timebase_encode(const struct timebase *t, struct buf *out);
/* Fills a new table. Invalid input fails @in, and leaves the table empty. */
void timebase_decode(struct timebase *t, struct wire_reader *in);
/* Reads a time, and fails @in if it is out of bounds. */
int64_t timebase_get_ms(struct wire_reader *in);
/* An object has this stamp. A start tells of all before timebase_now. */
void timebase_note_used(struct timebase *t, const struct stamp *s);

#endif
