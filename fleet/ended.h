/* ended.h: the settings that one change ends, over any number of devices.
 *
 * A setting ends if it is gone or has another value afterwards. Each item of a
 * list counts as a setting. There is one entry for each field, so the many
 * values of one field cannot crowd out another.
 *
 * Pure functions. Threads: one at a time.
 */
#ifndef GODWIT_FLEET_ENDED_H
#define GODWIT_FLEET_ENDED_H

#include <stdbool.h>
#include <stddef.h>

struct ended_field;
struct json_writer;

/* It begins with no fields. */
struct ended {
    /* The operator has named each field that changes, so only what is removed
     * is news. */
    bool only_removals;
    struct ended_field *fields;
    size_t count;
};

/* Compares the settings of @owner, which are JSON objects. */
void ended_compare(struct ended *e, const char *owner, const char *before,
                   const char *after);
/* Returns a sentence, which the caller frees, or NULL if nothing ends. */
char *ended_text(const struct ended *e);
/* Writes any such sentence as the member "warning", and frees the fields. */
void ended_finish(struct ended *e, struct json_writer *w);

#endif
