#include "meta/command/command_move.h"

#include "meta/command/command_internal.h"

void command_move_watch(struct buf *out, const char *bucket, bool on)
{
    command_put_head(out, COMMAND_MOVE_WATCH);
    put_text(out, bucket);
    put_u8(out, on);
}

void decode_move(struct decoder *d, struct command *c)
{
    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    decode_note(d, "on");
    c->begin = get_u8(&d->r) != 0;
}
