/* keep.h: delivers the kept objects that the cluster or a trigger asks for, and
 * says how far that has come.
 *
 * A request marks the objects of its period in the ring. A bounded number of
 * them at a time enters the delivery queue (spool_reference.h). The requests
 * and those references are saved together in DATA/requests.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_KEEP_H
#define GODWIT_EDGE_KEEP_H

#include <stdbool.h>
#include <stdint.h>

#include "edge-agent/intake/unspooled.h"

struct buf;
struct err;
struct intake;
struct json_writer;
struct keep;
struct keep_orders;
struct loop;
struct sync;
struct trigger;

/* Call this when the intake has its ring, and before the sync is made. It keeps
 * its arguments. @fetch_limit is in bytes a day, or 0. It fails if
 * DATA/requests cannot be read, but not if it is damaged. */
int keep_new(struct loop *loop, struct intake *in, const char *data,
             uint64_t fetch_limit, struct keep **out, struct err *err);
/* Keeps @sync, and begins to deliver. */
void keep_start(struct keep *k, struct sync *sync);
/* Call this after sync_free. It accepts NULL. */
void keep_free(struct keep *k);

/* ---- on the device; @k may be NULL ---- */

struct trigger_answer {
    uint64_t id; /* of the trigger, or of the one that it has extended */
    const char *warning; /* why its period is not safe, or NULL; a constant */
};

/* Asks for the trigger's period, durably. ERR_BAD_INPUT: as for trigger_finish,
 * or nothing is kept under its prefix. ERR_BUSY: too many different triggers
 * are open. */
int keep_trigger(struct keep *k, const struct trigger *given,
                 struct trigger_answer *out, struct err *err);
/* Adds what is asked for, and not yet in the delivery queue. */
void keep_backlog(const struct keep *k, struct unspooled *sum);
/* A flush begins. keep_collect then adds what it still has to wait for. */
void keep_flush(struct keep *k);
void keep_collect(struct keep *k, struct unspooled_debt *debt);
/* Writes members of the status to @w, or if that is NULL metrics to @out. */
void keep_figures(const struct keep *k, struct buf *out, struct json_writer *w);

/* ---- towards the cluster ---- */

/* Takes verified orders. Taking the same ones again changes nothing. On failure
 * they are not durable, and must be offered again. */
int keep_obey(struct keep *k, const struct keep_orders *orders,
              struct err *err);

/* While it is paused, no byte of a kept object is sent. Requests and triggers
 * still protect their objects. */
void keep_pause(struct keep *k, bool paused);
/* Call this after objects were erased from the ring. It withdraws their
 * references, which aborts their upload. */
void keep_withdraw_erased(struct keep *k);

#endif
