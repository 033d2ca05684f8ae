#include "meta/command/command_move.h"

#include "base/buf.h"
#include "meta/command/command_internal.h"

void command_move_watch(struct buf *out, const char *bucket, bool on)
{
    command_put_head(out, COMMAND_MOVE_WATCH);
    put_text(out, bucket);
    put_u8(out, on);
}

void command_move_attrs(struct buf *out, const char *bucket, const char *key,
                        const struct command_replica *r,
                        const struct command_bytes *read,
                        const struct buf *attrs, uint64_t time_ms)
{
    command_object_attrs(out, bucket, key, META_VERSION_CURRENT, read->p,
                         read->len, attrs->data, attrs->len, time_ms);
    command_put_replica(out, r);
}

void decode_move(struct decoder *d, struct command *c)
{
    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    decode_note(d, "on");
    c->begin = get_u8(&d->r) != 0;
}
