/* event_record.h: an event as S3's message has it, in JSON.
 *
 * Source: AWS S3 User Guide, "Event message structure".
 * Threads: any.
 */
#ifndef GODWIT_STORE_EVENT_RECORD_H
#define GODWIT_STORE_EVENT_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/events/event.h"

struct buf;
struct json_writer;
struct protocol_message;

/* Returns true if such an event has a size and an ETag; a removal has neither.
 */
bool event_has_bytes(enum event_type type);
/* Writes the member @name with one of an event's texts. */
void event_put_text(struct json_writer *w, const char *name,
                    const struct command_bytes *value);
/* Writes the member "versionId", if the event has a version. */
void event_put_version(struct json_writer *w, const struct event *e);
/* Writes the member "sequencer", which is @number in 16 hex digits: of two
 * events of a key the later one has the greater. Only a version that arrives
 * behind a newer one has its own number instead. */
void event_put_sequencer(struct json_writer *w, const struct event *e,
                         uint64_t number);
/* One member of "Records". @owner: of the bucket. @number is for the sequencer.
 * @prefix goes before the name of the event. */
void event_record(struct json_writer *w, const struct event *e, uint64_t number,
                  const char *region, const char *owner, const char *prefix);
/* Builds the message for a broker, in MinIO's form: EventName, Key and one
 * record, whose eventName begins with "s3:". The caller frees both texts. */
void event_broker_message(struct protocol_message *out, const struct event *e,
                          uint64_t number, const char *region,
                          const char *owner);
/* What a target hears when a bucket is told to send to it: a whole message. */
void event_test_message(struct buf *out, const struct event *e);

#endif
