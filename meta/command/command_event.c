/* Commands of events: where they are sent, and what was. */
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/command/command_internal.h"
#include "meta/command/event.h"

void command_event_target(struct buf *out, const char *name, const char *url,
                          const char *secret, uint64_t room, uint64_t time_ms)
{
    command_put_head(out, COMMAND_EVENT_TARGET);
    put_text(out, name);
    put_text(out, url);
    put_text(out, secret);
    put_u64(out, room);
    put_u64(out, time_ms);
}

void command_event_target_remove(struct buf *out, const char *name)
{
    command_put_head(out, COMMAND_EVENT_TARGET_REMOVE);
    put_text(out, name);
}

void command_event_sent(struct buf *out, const char *name, uint64_t upto,
                        const char *trouble, uint64_t time_ms)
{
    command_put_head(out, COMMAND_EVENT_SENT);
    put_text(out, name);
    put_u64(out, upto);
    put_text(out, trouble);
    put_u64(out, time_ms);
}

bool event_target_is_broker(const struct command *c)
{
    return c->address.len < 4 ||
           strncasecmp((const char *)c->address.p, "http", 4) != 0;
}

void decode_event(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "name", 1, META_EVENT_NAME_MAX, false);
    if (c->type == COMMAND_EVENT_TARGET_REMOVE) {
        return;
    }
    if (c->type == COMMAND_EVENT_TARGET) {
        c->address = decode_text(d, "url", 1, META_EVENT_URL_MAX, false);
        c->secret =
            decode_secret(d, "secret", META_EVENT_SECRET_MIN,
                          event_target_is_broker(c) ? EVENT_SEALED_MAX
                                                    : META_EVENT_SECRET_MAX,
                          true);
    }
    decode_note(d, "number");
    c->revision = get_u64(&d->r);
    if (c->revision > (uint64_t)INT64_MAX) {
        wire_fail(&d->r);
    }
    if (c->type == COMMAND_EVENT_SENT) {
        c->reason = decode_text(d, "trouble", 0, META_EVENT_TROUBLE_MAX, false);
    }
    decode_time(d, c);
}
