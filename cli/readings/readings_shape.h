/* readings_shape.h: turns a nested reading into flat rows with their own time.
 *
 * Source: RFC 8428 (SenML), section 4.
 * Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_SHAPE_H
#define GODWIT_CLI_READINGS_SHAPE_H

#include "cli/readings/readings_rows.h"

struct readings_shape {
    bool flatten, senml;
    char *time; /* the path of a member, or NULL */
};

/* Passes the rows of @r to @sink, and fails only if that does. It increments
 * *@untimed for each row that lacks the time that @s names. */
int readings_shape_apply(const struct readings_shape *s,
                         const struct reading *r, uint64_t *untimed,
                         reading_sink_f sink, void *arg, struct err *err);

#endif
