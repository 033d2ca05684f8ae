/* sent_sources.h: the sources that a device has received in parcels.
 *
 *     DATA/sources.json   {"current":TEXT,"next":TEXT,"offer":N,"starts":N,
 *                          "phase":"none|trial|failed","error":TEXT}
 *
 * The texts are those of fleet/parcel_sources.h. "current" has passed its
 * trial, and is "" while the device has only its own settings. The other
 * members refer to "next", and mean the same as for an update (update_state.h).
 * The file is replaced atomically, and outlasts an enrolment.
 *
 * Threads: any; a state belongs to its caller.
 */
#ifndef GODWIT_EDGE_SENT_SOURCES_H
#define GODWIT_EDGE_SENT_SOURCES_H

#include "edge-agent/update/update_state.h"
#include "fleet/parcel.h"

struct sent_sources {
    const char *data;
    char current[PARCEL_SOURCES_MAX + 1], next[PARCEL_SOURCES_MAX + 1];
    enum update_phase phase;
    uint64_t offer, starts;
    char error[ERR_TEXT_SIZE];
    bool is_given_up; /* The agent could not start with @current. Not stored. */
};

/* Reads the file in @s->data. A missing or unreadable one gives the state of a
 * device that has received nothing, which fetches the sources again. */
void sent_sources_load(struct sent_sources *s);
/* Saves a request for a trial of @text. */
[[nodiscard]] int sent_sources_try(struct sent_sources *s, const char *text,
                                   uint64_t offer, struct err *err);
[[nodiscard]] int sent_sources_save(const struct sent_sources *s,
                                    struct err *err);
/* Saves that the trial is passed. @s stays on trial until the agent stops. */
[[nodiscard]] int sent_sources_pass(const struct sent_sources *s,
                                    struct err *err);
/* Moves @s to UPDATE_FAILED, logs @why, and saves it if the disk allows. */
void sent_sources_fail(struct sent_sources *s, const char *why);

#endif
