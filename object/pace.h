/* pace.h: limits a transfer to a number of bytes per second.
 *
 * This is a token bucket that stores only the time at which the next byte may
 * be sent. Each byte sent advances that time by 1 / rate seconds, and the
 * caller waits while the time is in the future. After an idle period, the
 * caller may send a burst of as many bytes as the rate allows in PACE_BURST_US.
 * It does no I/O and reads no clock.
 * Threads: the owner must provide any locking.
 */
#ifndef GODWIT_OBJECT_PACE_H
#define GODWIT_OBJECT_PACE_H

#include <stdint.h>

#define PACE_BURST_US 250000ull

struct pace {
    uint64_t rate;   /* bytes per second; 0: unlimited */
    uint64_t due_us; /* when the next byte may be sent */
};

/* Records that the caller has sent @bytes bytes. Returns how many microseconds
 * the caller must wait before it sends more. @now_us is the current time. */
uint64_t pace_take(struct pace *p, uint64_t bytes, uint64_t now_us);

#endif
