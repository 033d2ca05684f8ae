#include "gateway/s3/s3_more.h"

#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "store/documents/s3_tags.h"
#include "store/store.h"

#define LOCK_MODE "x-amz-object-lock-mode"
#define LOCK_UNTIL "x-amz-object-lock-retain-until-date"
#define LOCK_HOLD "x-amz-object-lock-legal-hold"

/* ---- modes ---- */

static const char *const modes[] = {
    [META_LOCK_NONE] = "",
    [META_LOCK_GOVERNANCE] = "GOVERNANCE",
    [META_LOCK_COMPLIANCE] = "COMPLIANCE",
};

const char *s3_lock_mode_text(enum meta_lock_mode mode)
{
    return mode <= META_LOCK_COMPLIANCE ? modes[mode] : "";
}

bool s3_lock_mode_parse(const char *text, enum meta_lock_mode *out)
{
    for (int i = META_LOCK_GOVERNANCE; i <= META_LOCK_COMPLIANCE; i++) {
        if (strcmp(text, modes[i]) == 0) {
            *out = (enum meta_lock_mode)i;
            return true;
        }
    }
    return false;
}

/* ---- from headers ---- */

static bool take_tags(struct request *r, struct s3_more *m)
{
    const char *text = request_header(r, "x-amz-tagging");
    struct s3_tags tags = {0};
    struct err err = {{0}};
    enum s3_error e;

    if (text == NULL) {
        return true;
    }
    e = s3_tags_query(text, S3_TAGS_OBJECT_MAX, &tags, &err);
    if (e != S3_OK) {
        return reply_refuse(r, e, "%s", err.text);
    }
    s3_tags_write_query(&tags, &m->tags);
    s3_tags_free(&tags);
    m->more.tags = m->tags.len > 0 ? bytes_of_buf(&m->tags) : bytes_of("");
    return true;
}

static bool take_retention(struct request *r, struct s3_more *m)
{
    const char *mode = request_header(r, LOCK_MODE);
    const char *until = request_header(r, LOCK_UNTIL);

    if (mode == NULL && until == NULL) {
        return true;
    }
    if (mode == NULL || until == NULL) {
        return reply_refuse(r, S3_InvalidArgument,
                            LOCK_UNTIL " and " LOCK_MODE
                                       " must both be supplied");
    }
    if (!s3_lock_mode_parse(mode, &m->more.lock)) {
        return reply_refuse(r, S3_InvalidArgument,
                            "Unknown wormMode directive.");
    }
    if (!text_parse_iso8601(until, &m->more.retain_ms)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "The retain until date must be provided in ISO 8601 "
            "format");
    }
    if (m->more.retain_ms <= r->time_ms && s3_is_replica(r)) {
        m->more.lock = META_LOCK_NONE; /* it has ended since it was set */
        m->more.retain_ms = 0;
    } else if (m->more.retain_ms <= r->time_ms) {
        return reply_refuse(r, S3_InvalidArgument,
                            "The retain until date must be in the future!");
    }
    return true;
}

static bool take_hold(struct request *r, struct s3_more *m)
{
    const char *hold = request_header(r, LOCK_HOLD);

    m->more.hold = hold != NULL && strcmp(hold, "ON") == 0;
    if (hold != NULL && !m->more.hold && strcmp(hold, "OFF") != 0) {
        return reply_refuse(r, S3_InvalidArgument,
                            "Legal Hold must be either of 'ON' or 'OFF'");
    }
    return true;
}

bool s3_more_from(struct request *r, struct s3_more *out)
{
    struct s3_more m = {.tags = {0}};

    if (!take_tags(r, &m) || !take_retention(r, &m) || !take_hold(r, &m)) {
        s3_more_free(&m);
        return false;
    }
    *out = m;
    return true;
}

void s3_more_free(struct s3_more *m)
{
    buf_free(&m->tags);
    *m = (struct s3_more){.tags = {0}};
}

void s3_more_add(struct request *r, const struct s3_more *m)
{
    const struct command_more *c = &m->more;

    if (c->version != META_VERSION_CURRENT || c->tags.p != NULL ||
        c->lock != META_LOCK_NONE || c->hold || c->device != 0 || c->posted ||
        c->copied || c->replica.site != 0) {
        command_add_more(&r->command, 0, c);
    }
}

void s3_more_state(struct request *r, enum command_type type,
                   const struct command_more *more)
{
    if (type == COMMAND_OBJECT_HOLD) {
        s3_values_add(s3_effect_of(r), KEY_HOLD, more->hold ? "ON" : "OFF");
    } else {
        s3_values_retention(s3_effect_of(r), more->lock, more->retain_ms,
                            r->time_ms);
    }
}

/* ---- to headers ---- */

/* Returns true if the caller has the @action that reads a detail of @o. Links
 * compare their replicas by these headers, so a link's key needs none. */
static bool shows(struct request *r, const char *action,
                  const struct meta_object *o)
{
    const char *key = r->key != NULL ? r->key : "";

    return s3_listed_allowed_with(r, action, key, o, &r->values) ||
           s3_listed_allowed(r, "s3:ReplicateObject", key, o);
}

void s3_more_reply(struct request *r, const struct meta_object *o)
{
    char date[TEXT_TIME_MAX];
    unsigned count = o->tags_len > 0;

    for (size_t i = 0; i < o->tags_len; i++) {
        count += o->tags[i] == '&';
    }
    /* Every reader gets this, as in MinIO, or a copy would lose the tags
     * unnoticed. */
    if (count > 0) {
        reply_header(r, "x-amz-tagging-count", "%u", count);
    }
    if (o->lock != META_LOCK_NONE && shows(r, "s3:GetObjectRetention", o)) {
        reply_header(r, LOCK_MODE, "%s", s3_lock_mode_text(o->lock));
        reply_header(r, LOCK_UNTIL, "%s", text_iso8601(o->retain_ms, date));
    }
    if (o->hold_said && shows(r, "s3:GetObjectLegalHold", o)) {
        reply_header(r, LOCK_HOLD, "%s", o->hold ? "ON" : "OFF");
    }
}
