#include "meta/command/command_follow.h"

#include "base/buf.h"
#include "meta/command/command_internal.h"
#include "meta/command/command_link.h"

#define AUTHOR_MAX 65536 /* a session's policy makes up most of it */

void command_follow_set(struct buf *out, const char *remote, const char *url,
                        const char *path, const struct buf *author,
                        uint64_t time_ms)
{
    command_put_head(out, COMMAND_FOLLOW_SET);
    put_u64(out, time_ms);
    put_text(out, url);
    put_text(out, path);
    put_text(out, remote);
    put_blob(out, author->data, author->len);
}

void command_follow_stop(struct buf *out, uint64_t time_ms)
{
    command_put_head(out, COMMAND_FOLLOW_STOP);
    put_u64(out, time_ms);
}

void command_follow_done(struct buf *out, const char *url, const char *path,
                         uint64_t copied_ms, uint64_t wiped, bool whole)
{
    command_put_head(out, COMMAND_FOLLOW_DONE);
    put_u64(out, copied_ms);
    put_text(out, url);
    put_text(out, path);
    put_u64(out, wiped);
    put_u8(out, whole);
}

void decode_follow(struct decoder *d, struct command *c)
{
    decode_time(d, c);
    if (c->type == COMMAND_FOLLOW_STOP) {
        return;
    }
    c->address = decode_text(d, "url", 1, META_REMOTE_URL_MAX, false);
    c->note = decode_text(d, "path", 1, META_FOLLOW_PATH_MAX, false);
    if (c->type == COMMAND_FOLLOW_SET) {
        c->name = decode_text(d, "remote", 1, META_REMOTE_NAME_MAX, false);
        c->value = decode_blob(d, "author", AUTHOR_MAX);
        return;
    }
    decode_note(d, "wiped");
    c->upto = get_u64(&d->r);
    c->force = get_u8(&d->r) != 0;
}
