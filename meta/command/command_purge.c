#include "meta/command/command_purge.h"

#include "meta/command/command_internal.h"

void command_purge_ask(struct buf *out, enum meta_purge_task task,
                       uint64_t upto)
{
    command_put_head(out, COMMAND_PURGE_ASK);
    put_u8(out, (uint8_t)task);
    put_u64(out, upto);
}

void command_purge_tell(struct buf *out, uint32_t server, uint64_t step,
                        const char *waiting)
{
    command_put_head(out, COMMAND_PURGE_TELL);
    put_u32(out, server);
    put_u64(out, step);
    put_text(out, waiting);
}

void decode_purge(struct decoder *d, struct command *c)
{
    if (c->type == COMMAND_PURGE_ASK) {
        decode_note(d, "task");
        c->state = get_u8(&d->r);
        if (c->state >= META_PURGE_TASKS) {
            wire_fail(&d->r);
        }
        decode_note(d, "upto");
        c->upto = get_u64(&d->r);
        return;
    }
    decode_note(d, "server");
    c->server = get_u32(&d->r);
    decode_note(d, "step");
    c->request = get_u64(&d->r);
    c->reason = decode_text(d, "waiting", 0, META_PURGE_WAITING_MAX, false);
}
