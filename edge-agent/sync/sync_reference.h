/* sync_reference.h: what the delivery does differently for references
 * (edge-agent/spool/spool_reference.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_REFERENCE_H
#define GODWIT_EDGE_SYNC_REFERENCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct spool_object;
struct spool_reference;
struct sync;

/* ---- for the owner of the references ---- */

/* Returns why @r is not on its way, or "". The text is a constant. */
const char *sync_reference_waiting(const struct sync *s,
                                   const struct spool_reference *r);
/* Some were dropped undelivered. This aborts what was uploaded of them. */
void sync_reference_withdrawn(struct sync *s);
bool sync_reference_seals_names(const struct sync *s);
/* Returns true if the ring's object @id was recorded after a handover. */
[[nodiscard]] bool sync_reference_is_after_handover(const struct sync *s,
                                                    uint64_t id);
/* Appends the "BUCKET/KEY" under which the cluster would get @o. */
int sync_reference_name(const struct sync *s, const struct spool_object *o,
                        struct buf *out, struct err *err);
/* The same for @key, as if no enrolment had moved it to another place. Returns
 * false if none has moved anything, or if there is no such name. */
bool sync_reference_unmoved_name(const struct sync *s, const char *key,
                                 size_t len, struct buf *out);
/* Returns true if a delivery that began by @mono_ms still awaits its answer. */
bool sync_reference_sends_since(const struct sync *s, uint64_t mono_ms);
/* Makes the device's report due. */
void sync_reference_report_soon(struct sync *s);

/* ---- for sync*.c; @id may be that of any object ---- */

/* Returns how many bytes of @id may be sent now. */
uint64_t sync_reference_allowance(const struct sync *s, uint64_t id);
/* Like sync_request_max, for a request that carries @id. */
size_t sync_reference_request_max(const struct sync *s, uint64_t id,
                                  size_t max);
/* These two call the owner's functions of the same names. */
void sync_reference_charge(struct sync *s, uint64_t id, uint64_t bytes,
                           bool completes);
int sync_reference_commit(struct sync *s, struct err *err);
/* The cluster has refused @id for its name. It goes again under another one, or
 * is set aside if that was refused too. */
void sync_reference_rename(struct sync *s, uint64_t id);
/* Returns true if the upload in parts may take its next step. */
bool sync_reference_large_may_go(const struct sync *s);
/* Interrupts an upload that has to wait, if it would hold up others that do
 * not. It resumes later. */
void sync_reference_preempt(struct sync *s);
/* Interrupts the upload under way, and returns true, if an object of a higher
 * priority waits for its place. */
bool sync_reference_yield(struct sync *s);

#endif
