/* sync_parcel.h: takes the parcel (fleet/parcel.h) that the cluster offers.
 *
 * The answer to each report names the offer. The device fetches the parcel,
 * judges and saves it (edge-agent/update/parcel_state.h), and seals to its
 * recipients from then on. While the offer stands, it then fetches and tries
 * the sources (edge-agent/sources_trial.h), and after those the files that it
 * lacks (sync_download.h, edge-agent/update/parcel_folder.h).
 *
 * An offer that failed is tried again when the operator repeats it, or after a
 * restart unless its sources have failed. If the folder was not ready or lacked
 * space, it is also tried after each report, which costs no traffic.
 *
 * Without s->parcel, parcels are off and these functions do nothing.
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_PARCEL_H
#define GODWIT_EDGE_SYNC_PARCEL_H

#include <stdbool.h>
#include <stdint.h>

struct flight;
struct http_head;
struct json_writer;
struct sync;
struct sync_options;
struct sync_parcel;

/* Keeps what @o points to. Call it before later settings replace those of the
 * enrolment in s->id. */
struct sync_parcel *sync_parcel_new(struct sync *s,
                                    const struct sync_options *o);
void sync_parcel_free(struct sync_parcel *p); /* accepts NULL */

/* Writes members of the status. */
void sync_parcel_put(const struct sync *s, struct json_writer *w);
/* Call it with the answer to each report that the cluster has accepted. */
void sync_parcel_reported(struct sync *s, const struct http_head *head);
/* Requests the next piece if one is due. @busy: objects may be waiting. */
bool sync_parcel_start(struct flight *f, bool busy);
/* Returns when there may be something to do (clock_mono_ms), or UINT64_MAX. */
uint64_t sync_parcel_due(const struct sync *s);

#endif
