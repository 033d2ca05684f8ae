/* arrival_newest.h: the newest objects of one folder.
 *
 * An object is a *part* if it shows little without the ones before it, as a
 * piece does that a killed agent has delivered. Parts count for no depth.
 *
 * It does no I/O. Threads: one at a time.
 */
#ifndef GODWIT_GATEWAY_ARRIVAL_NEWEST_H
#define GODWIT_GATEWAY_ARRIVAL_NEWEST_H

#include <stddef.h>
#include <stdint.h>

/* With their parts. After a power cut, each device of a fleet costs a follower
 * so many requests. */
constexpr size_t ARRIVAL_NEWEST_MAX = 100;

struct arrival {
    char *key;
    uint64_t size_bytes, modified_ms;
    uint64_t taken_ms, order; /* The order decides between equal times. */
    bool is_part;
};

/* It starts zeroed, but for its depth. Others may read its fields. */
struct arrival_newest {
    size_t depth; /* how many objects it keeps that are no parts */
    struct arrival items[ARRIVAL_NEWEST_MAX]; /* newest first */
    size_t count;
};

/* Copies @a if it is among the newest, and returns whether it is. */
bool arrival_newest_add(struct arrival_newest *n, struct arrival a);
void arrival_newest_clear(struct arrival_newest *n);

#endif
