/* subject.h: finds out whose data a reading is.
 *
 * A gather rule names a field. Its value comes from the reading's metadata, or
 * else from a member of the reading's JSON object. The value becomes metadata,
 * which is not sealed, and the rule comes from the server. So a member is used
 * only if the device's own settings allow that.
 *
 * For intake*.c alone. Threads: any; no state.
 */
#ifndef GODWIT_EDGE_SUBJECT_H
#define GODWIT_EDGE_SUBJECT_H

#include "edge-agent/intake/intake.h"

/* The bytes of a value that is taken from the content. It must fit into an
 * object's metadata beside INTAKE_MARKS_MAX marks. */
#define SUBJECT_VALUE_MAX 128

struct subject {
    char *value; /* NULL if there is none; the caller frees it */
    /* Why the reading may have a value that could not be used, or NULL. */
    const char *hidden;
};

/* Looks for @field in a reading that has been redacted. @text is NULL if the
 * reading is too large to be searched. */
struct subject subject_find(const struct intake_rules *rules, const char *field,
                            const struct intake_meta *meta,
                            const struct buf *text);

#endif
