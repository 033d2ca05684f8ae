/* trigger.h: what a program on the device says when it asks for the recordings
 * around an event. Flags, parameters and JSON members have the same names.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_TRIGGER_H
#define GODWIT_EDGE_TRIGGER_H

#include "fleet/keep_state.h"

#define TRIGGER_UNSET UINT64_MAX
#define TRIGGER_JSON_MAX 4096 /* Both texts fit, however they are escaped. */

struct trigger {
    /* The event's own period, by the device's clock. 0 stands for now. */
    uint64_t since_ms, until_ms;
    /* The time around it, or TRIGGER_UNSET until trigger_finish. */
    uint64_t before_ms, after_ms;
    char prefix[KEEP_PREFIX_MAX + 1], reason[KEEP_REASON_MAX + 1];
    bool urgent;
    uint64_t waited_ms; /* It may have been sent so long ago. */
};

#define TRIGGER_DEFAULT \
    ((struct trigger){.before_ms = TRIGGER_UNSET, .after_ms = TRIGGER_UNSET})

/* These change the fields that their input names, which may be empty. They
 * return ERR_BAD_INPUT with the field and the reason. */
int trigger_set(struct trigger *t, const char *name, const char *value,
                struct err *err);
int trigger_read_json(struct trigger *t, const void *json, size_t len,
                      struct err *err);
int trigger_read_query(struct trigger *t, const char *query, struct err *err);
/* Writes the fields that are set into an open object. */
void trigger_write(struct json_writer *w, const struct trigger *t);
/* Checks the fields together, given the device's clock, and fills in the
 * defaults: a minute before and 30 seconds after a moment, and nothing around a
 * period. */
int trigger_finish(struct trigger *t, uint64_t now_ms, struct err *err);
/* Adds @more to the @reasons of merged triggers, unless it is one of them.
 * Returns true if they have changed. The first that has no room adds "...". */
bool trigger_add_reason(char reasons[KEEP_REASON_MAX + 1], const char *more);

#endif
