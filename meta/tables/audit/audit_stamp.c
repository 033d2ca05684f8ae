#include "meta/tables/audit/audit_stamp.h"

#include "base/buf.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"

/* It goes by the type alone, so that uploads and deletions are not decoded. A
 * deletion has a time of its own. */
static bool may_be_logged(int type)
{
    if (type == COMMAND_OBJECT_DELETE || type == COMMAND_OBJECTS_DELETE) {
        return false;
    }
    return command_row(type)->kind == COMMAND_IS_AUDITED ||
           type == COMMAND_AUDIT_APPEND || type == COMMAND_AUDIT_CHECKPOINT;
}

static bool needs_stamp(const struct command *c)
{
    if (c->more.actor.p != NULL) {
        return audit_stamp_of(c).time_ms == 0;
    }
    /* Without an actor, these two make no entry of their own. Events about an
     * object would name the empty actor. */
    return c->type != COMMAND_AUDIT_APPEND &&
           c->type != COMMAND_REMOTE_IDENTITY &&
           (c->key.len == 0 || c->time_ms == 0);
}

static bool has_result(enum command_type type)
{
    return type == COMMAND_ERASE_REQUEST || type == COMMAND_DEVICE_ENROLL;
}

bool audit_stamp_add(const struct buf *command, uint64_t time_ms,
                     uint32_t format, struct buf *out)
{
    static const uint8_t nobody[sizeof(uint32_t) + 4]; /* four empty texts */
    struct buf actor = {0}, words = {0};
    size_t len = command->len;
    struct command c;

    if (!may_be_logged(command_peek(command->data, len)) || time_ms == 0 ||
        len > META_COMMAND_MAX - META_TAGS_MAX ||
        command_decode(command->data, len, &c, NULL) != 0 || !needs_stamp(&c)) {
        return false;
    }
    if (c.more.actor.p != NULL) { /* the last option, which is replaced */
        put_bytes(&actor, c.more.actor.p, c.more.actor.len);
        len -= sizeof(uint8_t) + sizeof(uint32_t) + c.more.actor.len;
    } else {
        put_bytes(&actor, nobody, sizeof nobody);
    }
    audit_words(&c, &words);
    put_u64(&actor, time_ms);
    put_text(&actor, words.len > 0 ? (const char *)words.data : "");
    if (has_result(c.type) && format >= AUDIT_RESULT_FORMAT) {
        put_u8(&actor, 1);
    }
    buf_reserve(out,
                len + META_TAGS_MAX); /* no copy of a secret is left behind */
    buf_append(out, command->data, len);
    command_add_more(out, 0,
                     &(struct command_more){.actor = bytes_of_buf(&actor)});
    buf_free(&words);
    buf_free(&actor);
    return true;
}
