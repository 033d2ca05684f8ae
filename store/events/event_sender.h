/* event_sender.h: delivers events to their targets.
 *
 * An event stays in the catalogue from its change until the target answers 2xx,
 * so a crash loses none but may repeat one. The leader sends each target one
 * message at a time, in order, with up to 100 events. It retries after a delay
 * of between 250 ms and a minute. A target that hangs does not delay the
 * others.
 *
 * A message is signed: x-godwit-signature: t=SECONDS,v1=HEX, the HMAC-SHA256 by
 * the target's secret of "SECONDS.BODY".
 *
 * A target may also be a message broker. Its events go to a sender program
 * (event_process.h), and stay until the broker has confirmed them. There is one
 * process for each target and partition, while it has work.
 *
 * Threads: the job's thread looks for queued events. A target has threads of
 * its own that send them, while it has work.
 */
#ifndef GODWIT_STORE_EVENT_SENDER_H
#define GODWIT_STORE_EVENT_SENDER_H

#include <stdint.h>

struct err;
struct event_sender;
struct store;

/* Counts the failing targets and the dropped events. Both are 0 except on the
 * leader. */
void event_sender_look(struct event_sender *s, uint64_t *failing,
                       uint64_t *lost);

/* Returns ERR_BAD_INPUT unless @url is "http://HOST[:PORT][/PATH]" or the same
 * with https. */
int event_url_check(const char *url, struct err *err);

#endif
