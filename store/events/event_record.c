#include "store/events/event_record.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "events/protocol.h"
#include "meta/tables/events/event.h"
#include "store/documents/version_id.h"

void event_put_text(struct json_writer *w, const char *name,
                    const struct command_bytes *value)
{
    char *text = mem_strndup((const char *)value->p, value->len);

    json_write_text(w, name, text);
    free(text);
}

/* As a form has it: a blank is a plus. */
static void put_key(struct json_writer *w, const struct command_bytes *key)
{
    const char *p = (const char *)key->p, *end = p + key->len;
    struct buf escaped = {0};

    while (p < end) {
        const char *blank = memchr(p, ' ', (size_t)(end - p));
        size_t len = (size_t)((blank != NULL ? blank : end) - p);
        text_uri_encode(&escaped, p, len, true);
        if (blank != NULL) {
            buf_char(&escaped, '+');
        }
        p += len + (blank != NULL);
    }
    json_write_text(w, "key", (const char *)escaped.data);
    buf_free(&escaped);
}

static void put_time(struct json_writer *w, const char *name, uint64_t time_ms)
{
    char text[TEXT_TIME_MAX];

    json_write_text(w, name, text_iso8601(time_ms, text));
}

bool event_has_bytes(enum event_type type)
{
    return type <= EVENT_UPLOAD || type >= EVENT_TAGGED;
}

void event_put_version(struct json_writer *w, const struct event *e)
{
    char version[VERSION_ID_TEXT];

    if (e->id.len > 0) {
        event_put_text(w, "versionId", &e->id);
    } else if (e->version != 0) {
        json_write_text(w, "versionId", version_id_text(e->version, version));
    }
}

void event_put_sequencer(struct json_writer *w, const struct event *e,
                         uint64_t number)
{
    json_write_textf(w, "sequencer", "%016llX",
                     (unsigned long long)(e->late != 0 ? e->late : number));
}

static void put_object(struct json_writer *w, const struct event *e,
                       uint64_t number)
{
    json_write_object(w, "object");
    put_key(w, &e->key);
    if (event_has_bytes(e->type)) {
        json_write_u64(w, "size", e->size_bytes);
        event_put_text(w, "eTag", &e->etag);
    }
    event_put_version(w, e);
    event_put_sequencer(w, e, number);
    json_write_end(w);
}

/* Writes the member that AWS adds to these two events. */
static void put_class_data(struct json_writer *w, const struct event *e)
{
    if (e->type == EVENT_RESTORED) {
        json_write_object(w, "glacierEventData");
        json_write_object(w, "restoreEventData");
        put_time(w, "lifecycleRestorationExpiryTime", e->expires_ms);
        event_put_text(w, "lifecycleRestoreStorageClass", &e->class);
        json_write_end(w);
        json_write_end(w);
    } else if (e->type == EVENT_TRANSITION) {
        json_write_object(w, "lifecycleEventData");
        json_write_object(w, "transitionEventData");
        event_put_text(w, "destinationStorageClass", &e->class);
        json_write_end(w);
        json_write_end(w);
    }
}

/* What came to S3's events later has a later version of them. */
static const char *version_of(enum event_type type)
{
    return type < EVENT_EXPIRED || type == EVENT_RESTORE_ASKED ||
                   type == EVENT_RESTORED
               ? "2.1"
               : "2.3";
}

void event_record(struct json_writer *w, const struct event *e, uint64_t number,
                  const char *region, const char *owner, const char *prefix)
{
    json_write_object(w, NULL);
    json_write_text(w, "eventVersion", version_of(e->type));
    json_write_text(w, "eventSource", "aws:s3");
    json_write_text(w, "awsRegion", region);
    put_time(w, "eventTime", e->time_ms);
    json_write_textf(w, "eventName", "%s%s", prefix, event_name(e->type));
    json_write_object(w, "userIdentity");
    event_put_text(w, "principalId", &e->user);
    json_write_end(w);
    json_write_object(w, "requestParameters");
    event_put_text(w, "sourceIPAddress", &e->address);
    json_write_end(w);
    json_write_object(w, "responseElements");
    event_put_text(w, "x-amz-request-id", &e->request);
    event_put_text(w, "x-amz-id-2", &e->request);
    json_write_end(w);
    json_write_object(w, "s3");
    json_write_text(w, "s3SchemaVersion", "1.0");
    event_put_text(w, "configurationId", &e->rule);
    json_write_object(w, "bucket");
    event_put_text(w, "name", &e->bucket);
    json_write_object(w, "ownerIdentity");
    json_write_text(w, "principalId", owner);
    json_write_end(w);
    json_write_textf(w, "arn", "arn:aws:s3:::%.*s", (int)e->bucket.len,
                     e->bucket.p);
    json_write_end(w);
    put_object(w, e, number);
    json_write_end(w);
    put_class_data(w, e);
    json_write_end(w);
}

void event_broker_message(struct protocol_message *out, const struct event *e,
                          uint64_t number, const char *region,
                          const char *owner)
{
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    size_t len;

    out->key = mem_printf("%.*s/%.*s", (int)e->bucket.len, e->bucket.p,
                          (int)e->key.len, e->key.p);
    json_write_textf(&w, "EventName", "s3:%s", event_name(e->type));
    json_write_text(&w, "Key", out->key);
    json_write_array(&w, "Records");
    event_record(&w, e, number, region, owner, "s3:");
    json_write_finish(&w);
    out->body = (char *)buf_take(&body, &len);
}

void event_test_message(struct buf *out, const struct event *e)
{
    struct json_writer w = json_write_start(out);

    json_write_text(&w, "Service", "Amazon S3");
    json_write_text(&w, "Event", "s3:TestEvent");
    put_time(&w, "Time", e->time_ms);
    event_put_text(&w, "Bucket", &e->bucket);
    event_put_text(&w, "RequestId", &e->request);
    event_put_text(&w, "HostId", &e->request);
    json_write_finish(&w);
}
