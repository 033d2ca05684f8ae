#include "store/events/event_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "events/protocol.h"
#include "meta/command/event.h"
#include "store/documents/version_id.h"

static void put_run(struct buf *out, const char *name,
                    const struct command_bytes *value, bool last)
{
    char *text = mem_strndup((const char *)value->p, value->len);

    put_json_member(out, name, text, last);
    free(text);
}

/* As a form has it: a blank is a plus. */
static void put_key(struct buf *out, const struct command_bytes *key)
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
    put_json_member(out, "key", (const char *)escaped.data, false);
    buf_free(&escaped);
}

static void put_time(struct buf *out, const char *name, uint64_t time_ms)
{
    char text[TEXT_TIME_MAX];

    put_json_member(out, name, text_iso8601(time_ms, text), false);
}

/* Removed objects have neither. */
static bool has_bytes(enum event_type type)
{
    return type <= EVENT_UPLOAD || type >= EVENT_TAGGED;
}

static void put_object(struct buf *out, const struct event *e, uint64_t number)
{
    char sequencer[17];
    char version[VERSION_ID_TEXT];

    buf_str(out, "\"object\":{");
    put_key(out, &e->key);
    if (has_bytes(e->type)) {
        put_json_u64(out, "size", e->size_bytes, false);
        put_run(out, "eTag", &e->etag, false);
    }
    if (e->id.len > 0) {
        put_run(out, "versionId", &e->id, false);
    } else if (e->version != 0) {
        put_json_member(out, "versionId", version_id_text(e->version, version),
                        false);
    }
    snprintf(sequencer, sizeof sequencer, "%016llX",
             (unsigned long long)number);
    put_json_member(out, "sequencer", sequencer, true);
    buf_char(out, '}');
}

/* Appends the member, after a comma, that AWS adds to these two events. */
static void put_class_data(struct buf *out, const struct event *e)
{
    if (e->type == EVENT_RESTORED) {
        buf_str(out, ",\"glacierEventData\":{\"restoreEventData\":{");
        put_time(out, "lifecycleRestorationExpiryTime", e->expires_ms);
        put_run(out, "lifecycleRestoreStorageClass", &e->class, true);
        buf_str(out, "}}");
    } else if (e->type == EVENT_TRANSITION) {
        buf_str(out, ",\"lifecycleEventData\":{\"transitionEventData\":{");
        put_run(out, "destinationStorageClass", &e->class, true);
        buf_str(out, "}}");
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

/* @prefix goes before the name of the event. */
static void put_record(struct buf *out, const struct event *e, uint64_t number,
                       const char *region, const char *owner,
                       const char *prefix)
{
    char *arn =
        mem_printf("arn:aws:s3:::%.*s", (int)e->bucket.len, e->bucket.p);

    buf_char(out, '{');
    put_json_member(out, "eventVersion", version_of(e->type), false);
    put_json_member(out, "eventSource", "aws:s3", false);
    put_json_member(out, "awsRegion", region, false);
    put_time(out, "eventTime", e->time_ms);
    buf_printf(out, "\"eventName\":\"%s%s\",", prefix, event_name(e->type));
    buf_str(out, "\"userIdentity\":{");
    put_run(out, "principalId", &e->user, true);
    buf_str(out, "},\"requestParameters\":{");
    put_run(out, "sourceIPAddress", &e->address, true);
    buf_str(out, "},\"responseElements\":{");
    put_run(out, "x-amz-request-id", &e->request, false);
    put_run(out, "x-amz-id-2", &e->request, true);
    buf_str(out, "},\"s3\":{\"s3SchemaVersion\":\"1.0\",");
    put_run(out, "configurationId", &e->rule, false);
    buf_str(out, "\"bucket\":{");
    put_run(out, "name", &e->bucket, false);
    buf_str(out, "\"ownerIdentity\":{");
    put_json_member(out, "principalId", owner, true);
    buf_str(out, "},");
    put_json_member(out, "arn", arn, true);
    buf_str(out, "},");
    put_object(out, e, number);
    buf_char(out, '}');
    put_class_data(out, e);
    buf_char(out, '}');
    free(arn);
}

void event_record(struct buf *out, const struct event *e, uint64_t number,
                  const char *region, const char *owner)
{
    put_record(out, e, number, region, owner, "");
}

void event_broker_message(struct protocol_message *out, const struct event *e,
                          uint64_t number, const char *region,
                          const char *owner)
{
    struct buf body = {0};
    size_t len;

    out->key = mem_printf("%.*s/%.*s", (int)e->bucket.len, e->bucket.p,
                          (int)e->key.len, e->key.p);
    buf_printf(&body, "{\"EventName\":\"s3:%s\",", event_name(e->type));
    put_json_member(&body, "Key", out->key, false);
    buf_str(&body, "\"Records\":[");
    put_record(&body, e, number, region, owner, "s3:");
    buf_str(&body, "]}");
    out->body = (char *)buf_take(&body, &len);
}

void event_test_message(struct buf *out, const struct event *e)
{
    buf_str(out, "{\"Service\":\"Amazon S3\",\"Event\":\"s3:TestEvent\",");
    put_time(out, "Time", e->time_ms);
    put_run(out, "Bucket", &e->bucket, false);
    put_run(out, "RequestId", &e->request, false);
    put_run(out, "HostId", &e->request, true);
    buf_char(out, '}');
}
