#include "meta/command/command_task.h"

#include <string.h>

#include "meta/command/command_internal.h"

void command_target_users(struct buf *out, const char *target,
                          const char *users)
{
    command_put_head(out, COMMAND_TARGET_USERS);
    put_text(out, target);
    put_text(out, users);
}

void command_users_follow(struct buf *out, const char *from, const char *to)
{
    command_put_head(out, COMMAND_USERS_FOLLOW);
    put_text(out, from);
    put_text(out, to);
}

void command_event_hold(struct buf *out, const char *target, const char *bucket,
                        enum command_hold mode)
{
    command_put_head(out, COMMAND_EVENT_HOLD);
    put_text(out, target);
    put_text(out, bucket);
    put_u8(out, (uint8_t)mode);
}

static struct command_bytes decode_name(struct decoder *d, const char *field,
                                        size_t min)
{
    struct command_bytes name =
        decode_text(d, field, min, META_USER_MAX, false);

    if (name.len > 0 && memchr(name.p, ',', name.len) != NULL) {
        wire_fail(&d->r);
    }
    return name;
}

/* The users, or the new name, go into @note, and the mode into @flags. */
void decode_task(struct decoder *d, struct command *c)
{
    if (c->type == COMMAND_USERS_FOLLOW) {
        c->name = decode_name(d, "name", 1);
        c->note = decode_name(d, "new name", 0);
        return;
    }
    c->name = decode_text(d, "target", 1, META_EVENT_NAME_MAX, false);
    if (c->type == COMMAND_TARGET_USERS) {
        c->note = decode_text(d, "users", 0, META_TARGET_USERS_MAX, false);
        return;
    }
    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    decode_note(d, "mode");
    c->flags = get_u8(&d->r);
    if (c->flags >= HOLD_MODES) {
        wire_fail(&d->r);
    }
}
