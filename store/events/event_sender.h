/* event_sender.h: delivers events to their targets.
 *
 * An event is stored in the catalogue together with the change that caused it,
 * and stays there until the target answers with a 2xx status. A crash therefore
 * loses no event, but may deliver one twice. The leader sends each target one
 * message at a time, in order. A message holds up to 100 events. The leader
 * retries a failed message after a delay of between 250 ms and a minute. A
 * target that hangs does not delay the others.
 *
 * An event that the target refuses as invalid is set aside for an operator
 * (meta/tables/events/command_refused.h), and the events behind it go on.
 *
 * Each message is signed with the header x-godwit-signature: t=SECONDS,v1=HEX.
 * HEX is the HMAC-SHA256 of "SECONDS.BODY", keyed with the target's secret.
 *
 * A target may also be a message broker. Its events are passed to a sender
 * program (event_process.h), and stay in the catalogue until the broker has
 * confirmed them. A separate sender process runs for each pair of a target and
 * a catalogue partition, if that partition has events for that target.
 *
 * Threads: the job's thread looks for queued events. Each target has its own
 * sending threads for as long as it has events to send.
 */
#ifndef GODWIT_STORE_EVENT_SENDER_H
#define GODWIT_STORE_EVENT_SENDER_H

#include <stdint.h>

struct err;
struct event_sender;

#define EVENT_ROOM 100000 /* events that may wait, when nothing is said */
#define EVENT_ROOM_MAX 10000000

/* Gets the number of targets to which delivery is failing, and the number of
 * events that were dropped because a queue was full. Both are 0 except on the
 * leader. */
void event_sender_look(struct event_sender *s, uint64_t *failing,
                       uint64_t *lost);

/* Returns ERR_BAD_INPUT unless @url is "http://HOST[:PORT][/PATH]" or the same
 * with https. */
int event_url_check(const char *url, struct err *err);

#endif
