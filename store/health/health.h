/* health.h: measures a store and judges it, for those who show the result.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_HEALTH_H
#define GODWIT_STORE_HEALTH_H

#include "store/health/findings.h"
#include "store/health/measured.h"

struct health {
    struct measured measured;
    struct findings found;
};

/* It blocks as measured_gather does. */
void health_take(struct store *store, struct health *out);
void health_free(struct health *h);

/* Returns why this server cannot serve requests, or NULL. It does not block. */
const char *health_unready(struct store *store);

#endif
