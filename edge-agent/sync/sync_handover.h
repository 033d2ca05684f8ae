/* sync_handover.h: carries out the order by which the device changes hands
 * (fleet/handover.h).
 *
 * The order comes in the settings, together with the new owner's policy, which
 * does not count until the order is carried out. First the sources put what
 * they have into the spool. Then the agent stops, replaces its identity's
 * settings in one step, and starts anew in the same process. So every object
 * has the place, the recipients and the policy of one owner, and after a power
 * cut the device either has changed hands or fetches the order again.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_HANDOVER_H
#define GODWIT_EDGE_SYNC_HANDOVER_H

struct buf;
struct json_writer;
struct sync;
struct sync_handover;
struct sync_options;

/* Call it before later settings replace those of the enrolment in s->id. */
[[nodiscard]] struct sync_handover *sync_handover_new(
    struct sync *s, const struct sync_options *o);
/* Carries out an order that is due, so no source may be open. Frees @h. */
void sync_handover_end(struct sync_handover *h);

/* Returns true if the @settings have an order that is not carried out yet. */
[[nodiscard]] bool sync_handover_take(struct sync_handover *h,
                                      const struct buf *settings);
/* Writes members of the status and the report. */
void sync_handover_put(const struct sync_handover *h, struct json_writer *w);

#endif
