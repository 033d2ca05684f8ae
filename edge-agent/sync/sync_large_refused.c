/* sync_large_refused.c: acts on a refusal of a step of the upload in parts. */
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "edge-agent/sync/sync_reference.h"
#include "edge-agent/sync/sync_upload.h"
#include "fleet/batch.h"

/* Ends the upload, with an abort unless the store has said that it has none. */
static void end_upload(struct sync *s, const struct s3_outcome *o)
{
    if (strcmp(o->code, "NoSuchUpload") == 0) {
        sync_large_end(s);
    } else {
        sync_large_abandon(s);
    }
}

/* Lets the object be chosen again, for a new upload. */
static void start_over(struct sync *s, const struct s3_outcome *o)
{
    uint64_t id = s->large->id;

    sync_large_close_file(s, ERR_UNAVAILABLE, "");
    end_upload(s, o);
    sync_plan_put_back(&s->plan, id);
}

static void set_aside(struct sync *s, const struct uplink_answer *a,
                      const struct s3_outcome *o)
{
    if (blame_is_loss(o->code)) {
        sync_succeeded(s);
        sync_refused(s, s->large->id,
                     "the store keeps aborting the upload of a large object, "
                     "perhaps by a lifecycle rule, so the upload begins again");
    } else {
        sync_s3_set_aside(s, s->large->id, BLAME_OBJECT, a, o);
    }
    sync_large_close_file(s, ERR_DENIED, o->code);
    end_upload(s, o);
}

/* A file cannot keep its parts, because its source sends one file at a time.
 * The source offers it again after a pause. */
static void make_way(struct sync *s, const struct uplink_answer *a,
                     const struct s3_outcome *o)
{
    if (s->large->id != FILE_ID) {
        sync_s3_set_aside(s, s->large->id, BLAME_SUSPECT, a, o);
        sync_large_put_off(s);
        return;
    }
    sync_succeeded(s); /* so that the others go in the same flush */
    sync_large_close_file(s, ERR_DENIED, o->code);
    end_upload(s, o);
}

static void follow_blame(struct sync *s, const struct uplink_answer *a,
                         const struct s3_outcome *o)
{
    struct large *l = s->large;
    const uint64_t id = l->id;
    enum blame blame;

    l->strikes += o->verdict != S3_VERDICT_RETRY;
    blame = sync_blame(s, id, o->verdict, o->code);
    switch (blame) {
        case BLAME_UPLOAD:
            log_line(LOG_WARN,
                     "the store has lost the upload of a large object; "
                     "starting again",
                     nullptr);
            s->file_was_lost |= id == FILE_ID;
            start_over(s, o);
            break;
        case BLAME_OBJECT:
            s->file_was_lost &= id != FILE_ID;
            set_aside(s, a, o);
            break;
        case BLAME_SUSPECT:
            make_way(s, a, o);
            break;
        case BLAME_UNKNOWN:
        case BLAME_STORE:
            sync_s3_failed(s, a, o);
            sync_put_off(s, id);
            /* Without an upload, it loses nothing by leaving its place. */
            if (blame == BLAME_UNKNOWN && l->upload == nullptr) {
                s->file_strikes = id == FILE_ID ? l->strikes : s->file_strikes;
                start_over(s, o);
            }
            break;
    }
}

void sync_large_refused(struct sync *s, const struct uplink_answer *a,
                        const struct s3_outcome *o)
{
    struct large *l = s->large;
    const bool is_taken =
        http_field(a->head, BATCH_NAME_TAKEN_HEADER) != nullptr;
    const bool may_rename =
        l->is_conditional || (is_taken && !sync_own_key_is_renamed(s, l->id));

    if (s->store == nullptr && sync_conflict(a) != 0) {
        sync_copied(s, l->sequence);
    } else if (l->is_reference && is_taken) {
        sync_reference_rename(s, l->id);
        sync_large_abandon(s);
    } else if (may_rename && sync_own_key_heed(s, l->id, a, o)) {
        start_over(s, o);
    } else {
        follow_blame(s, a, o);
    }
}
