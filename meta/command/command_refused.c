#include "meta/command/command_refused.h"

#include "meta/command/command_internal.h"

void command_event_set_aside(struct buf *out, const char *target,
                             uint64_t number, const char *reason,
                             uint64_t time_ms)
{
    command_put_head(out, COMMAND_EVENT_SET_ASIDE);
    put_text(out, target);
    put_text(out, reason);
    put_u64(out, number);
    put_u64(out, time_ms);
}

void command_event_requeue(struct buf *out, const char *target)
{
    command_put_head(out, COMMAND_EVENT_REQUEUE);
    put_text(out, target);
}

static void put_choice(struct buf *out, const char *target, uint32_t partition,
                       uint64_t number, uint64_t time_ms)
{
    put_text(out, target);
    put_u32(out, partition);
    put_u64(out, number);
    put_u64(out, time_ms);
}

void command_event_retry(struct buf *out, const char *target,
                         uint32_t partition, uint64_t number, uint64_t time_ms)
{
    command_put_head(out, COMMAND_EVENT_RETRY);
    put_choice(out, target, partition, number, time_ms);
}

void command_event_drop(struct buf *out, const char *target, uint32_t partition,
                        uint64_t number, uint64_t time_ms)
{
    command_put_head(out, COMMAND_EVENT_DROP);
    put_choice(out, target, partition, number, time_ms);
}

/* The partition goes into @number, and the event's number into @revision. */
void decode_refused(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "target", 1, META_EVENT_NAME_MAX, false);
    if (c->type == COMMAND_EVENT_REQUEUE) {
        return;
    }
    if (c->type == COMMAND_EVENT_SET_ASIDE) {
        c->reason = decode_text(d, "reason", 0, META_EVENT_TROUBLE_MAX, false);
    } else {
        decode_note(d, "partition");
        c->number = get_u32(&d->r);
    }
    decode_note(d, "number");
    c->revision = get_u64(&d->r);
    if (c->revision > (uint64_t)INT64_MAX) {
        wire_fail(&d->r);
    }
    decode_time(d, c);
}
