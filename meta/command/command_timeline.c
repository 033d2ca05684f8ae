#include "meta/command/command_timeline.h"

#include "meta/command/command_internal.h"

void command_timeline_begin(struct buf *out, uint64_t id, uint64_t time_ms)
{
    command_put_head(out, COMMAND_TIMELINE_BEGIN);
    put_u64(out, id);
    put_u64(out, time_ms);
}

void decode_timeline(struct decoder *d, struct command *c)
{
    decode_note(d, "timeline");
    c->timeline = get_u64(&d->r);
    if (c->timeline == 0 || c->timeline > INT64_MAX) {
        wire_fail(&d->r);
    }
    decode_time(d, c);
}

/* All copies of the catalogue must agree on the last change, so the answer for
 * a released command never changes. */
bool command_is_change(int type)
{
    switch (type) {
        case COMMAND_TIMELINE_BEGIN:
        case COMMAND_DOUBT_RAISE:
        case COMMAND_DOUBT_FORGET:
        case COMMAND_CLOCK_VOTE:
        case COMMAND_CLOCK_FOLLOW:
        case COMMAND_AUDIT_APPEND:
        case COMMAND_AUDIT_CHECKPOINT:
        case COMMAND_SERVER_UPDATE:
        case COMMAND_DRIVE_WEIGHT:
        case COMMAND_DEVICE_REPORT:
        case COMMAND_KEY_USED:
        case COMMAND_ERASE_CLEAN:
        case COMMAND_SHARES_RENEW:
        case COMMAND_PURGE_ASK:
        case COMMAND_PURGE_TELL:
        case COMMAND_BACKUP_MADE:
        case COMMAND_FOLLOW_DONE:
        case COMMAND_SECRETS_REPLACE:
        case COMMAND_DUE_RULES:
        case COMMAND_DUE_TIMES:
        case COMMAND_BUCKET_SHADOW:
        case COMMAND_EVENT_SENT:
        case COMMAND_EVENT_HOLD:
        case COMMAND_EVENT_SET_ASIDE:
        case COMMAND_EVENT_REQUEUE:
        case COMMAND_OWED_TOLD:
        case COMMAND_OWED_SKIPPED:
        case COMMAND_USAGE_COUNT:
        case COMMAND_ALLOWANCE_LOWER:
        case COMMAND_ALLOWANCE_SET:
            return false;
        default:
            return true;
    }
}
