/* survival_advice.h: says why the loss of one server or zone would stop a
 * cluster's requests, and names the smallest change that would help.
 *
 * Threads: any; the function is pure.
 */
#ifndef GODWIT_STORE_SURVIVAL_ADVICE_H
#define GODWIT_STORE_SURVIVAL_ADVICE_H

#include "store/health/survival.h"

struct json_writer;

/* Adds sentences to the open array of @w. There are none while anything is
 * down, full or moving, because the shape is not the cause then. There are none
 * about zones if all servers are in one. */
void survival_advice_json(const struct survival_facts *f,
                          const struct survival *s, struct json_writer *w);

#endif
