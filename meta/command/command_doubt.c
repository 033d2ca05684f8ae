#include "meta/command/command_doubt.h"

#include "meta/command/command_internal.h"

void command_doubt_raise(struct buf *out, uint16_t drive, enum doubt_kind kind,
                         uint64_t evidence, uint64_t time_ms)
{
    command_put_head(out, COMMAND_DOUBT_RAISE);
    put_u16(out, drive);
    put_u64(out, evidence);
    put_u8(out, (uint8_t)kind);
    put_u64(out, time_ms);
}

void command_deletion_resume(struct buf *out, uint64_t time_ms)
{
    command_put_head(out, COMMAND_DELETION_RESUME);
    put_u64(out, time_ms);
}

void command_doubt_forget(struct buf *out, uint16_t drive, uint64_t evidence)
{
    command_put_head(out, COMMAND_DOUBT_FORGET);
    put_u16(out, drive);
    put_u64(out, evidence);
}

void decode_doubt(struct decoder *d, struct command *c)
{
    if (c->type != COMMAND_DELETION_RESUME) {
        decode_note(d, "drive");
        c->drive = get_u16(&d->r);
        decode_note(d, "evidence");
        c->evidence = get_u64(&d->r);
    }
    if (c->type == COMMAND_DOUBT_RAISE) {
        decode_note(d, "kind");
        c->state = get_u8(&d->r);
        if (c->state < DOUBT_ORPHANS || c->state > DOUBT_RESTORED ||
            (c->state == DOUBT_RESTORED) != (c->drive == DOUBT_OF_CATALOGUE)) {
            wire_fail(&d->r);
        }
    }
    if (c->type != COMMAND_DOUBT_FORGET) {
        decode_time(d, c);
    }
}
