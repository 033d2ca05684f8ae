/* survival_text.h: the words for what a store survives. `godwit status` and the
 * console show them as they are. They name no folder or bucket.
 *
 * Threads: any; the functions are pure, and append to @out.
 */
#ifndef GODWIT_STORE_SURVIVAL_TEXT_H
#define GODWIT_STORE_SURVIVAL_TEXT_H

#include "store/health/survival.h"

struct buf;
struct json_writer;

/* Writes the member "survives" of /-/status. @s must follow from @f. */
void survival_text_json(const struct survival_facts *f,
                        const struct survival *s, struct json_writer *w);

/* Continues "It survives", as in "2 drive failures, but no disk failure". */
void survival_text_summary(const struct survival_facts *f,
                           const struct survival *s, struct buf *out);
/* Says in a sentence whether the drives can replace all data folders. */
void survival_text_restore(const struct survival *s, struct buf *out);
/* Continues "The data", for the objects alone. */
void survival_text_layout(const struct survival *s, struct buf *out);
/* Says in a sentence what the objects would survive after a planned step. */
void survival_text_forecast(const struct map_survival *objects,
                            struct buf *out);

#endif
