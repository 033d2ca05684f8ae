/* successors.h: finds the records that devices have left behind at this site.
 *
 * A device that fails over is enrolled anew, and its former site is not told.
 * An erasure would wait for ever for a report there.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_SUCCESSORS_H
#define GODWIT_GATEWAY_SUCCESSORS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct json_writer;
struct meta_device;
struct store;

/* The devices of one bucket at the other sites. It starts zeroed. */
struct successors {
    struct successor *items; /* in the order of their names */
    size_t count;
    bool is_known;
};
void successors_free(struct successors *s);

/* Returns true if another site has enrolled a device with the name, bucket and
 * prefix of @d since @d last reported here, and has had a report from it. The
 * first call asks the sites. One that does not answer has no such device. */
bool successors_have(struct successors *s, struct store *store,
                     const struct meta_device *d);

/* Answers that question of another site with the member "enrolled". */
int successors_answer(struct store *store, const char *bucket,
                      struct json_writer *w, struct err *err);

#endif
