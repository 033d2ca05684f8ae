/* arrival_now.h: reads the place (arrival_place.h) that the catalogue has
 * reached.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ARRIVAL_NOW_H
#define GODWIT_GATEWAY_ARRIVAL_NOW_H

struct arrival_place;
struct err;
struct store;

/* Every write that was acknowledged before the call precedes the place. */
[[nodiscard]] int arrival_now(struct store *store, struct arrival_place *out,
                              struct err *err);

#endif
