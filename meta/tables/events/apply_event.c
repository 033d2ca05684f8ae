/* Events: recorded with the change that they tell of, until they are sent.
 *
 * A bucket that tells nobody has not the flag BUCKET_TELLS, and costs a look at
 * that. A target that has no room left loses what is new: that is counted.
 */
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/events/event.h"

/* ---- recording ---- */

int event_target_exists(struct step *s, const struct command_bytes *name,
                        bool *found)
{
    return step_has(
        s, found,
        SQL("SELECT 1 FROM event_target WHERE name = ?1", TEXT(*name)));
}

int event_note_lost(struct step *s, const struct command_bytes *target)
{
    return step_run(
        s, SQL("UPDATE event_target SET lost = lost + 1 WHERE name = ?1",
               TEXT(*target)));
}

/* Is there room at the target? If not, one more is lost. A target that was
 * removed hears nothing. */
static int take_room(struct step *s, const struct command_bytes *target,
                     bool *room)
{
    int rc = step_has(
        s, room,
        SQL("UPDATE event_target SET waiting = waiting + 1 WHERE name = ?1"
            " AND waiting < room RETURNING 1",
            TEXT(*target)));

    return rc == 0 && !*room ? event_note_lost(s, target) : rc;
}

static int record(struct step *s, const struct command_bytes *target,
                  const struct event *e)
{
    struct buf content = {0};
    bool held, room = false;
    int rc;

    event_put(&content, e);
    rc = task_hold_event(s, target, &e->bucket,
                         &(struct command_bytes){content.data, content.len},
                         &held);
    if (rc == 0 && !held) {
        rc = take_room(s, target, &room);
    }
    if (rc == 0 && room) {
        rc = step_run(s, SQL("INSERT INTO event VALUES (?1, ?2, ?3)",
                             TEXT(*target), U64(version_number(s, s->events)),
                             BLOB_OF(content.data, content.len)));
        s->a->events++;
    }
    buf_free(&content);
    return rc;
}

/* Did a rule before the @n-th send it to the same target? */
static bool is_told(struct event_rules rules, size_t n, enum event_type type,
                    const struct command_bytes *key,
                    const struct command_bytes *target)
{
    struct event_rule rule;

    for (size_t i = 0; i < n && event_rules_next(&rules, &rule); i++) {
        if (event_rule_fits(&rule, type, key) &&
            bytes_same(rule.target, *target)) {
            return true;
        }
    }
    return false;
}

static int record_by(struct step *s, const struct event_rules *all,
                     struct event *e)
{
    struct event_rules rules = *all;
    struct event_rule rule;
    int rc = 0;

    for (size_t n = 0; rc == 0 && event_rules_next(&rules, &rule); n++) {
        if (event_rule_fits(&rule, e->type, &e->key) &&
            !is_told(*all, n, e->type, &e->key, &rule.target)) {
            e->rule = rule.id;
            rc = record(s, &rule.target, e);
        }
    }
    s->events++;
    return rc;
}

static bool open_rules(const struct query *q, struct event_rules *rules)
{
    struct command_bytes value = column_bytes(q->row, 0);

    return event_rules_open(value.p, value.len, rules);
}

int event_note(struct step *s, uint64_t bucket, enum event_type type,
               const struct command_bytes *key, uint64_t version,
               uint64_t size_bytes, const struct command_bytes *etag)
{
    struct event e = {.type = type,
                      .time_ms = s->c->time_ms,
                      .size_bytes = size_bytes,
                      .version = version & ~META_VERSION_MARKER,
                      .bucket = s->bucket_name,
                      .key = *key,
                      .etag = *etag,
                      .id = s->version_id};
    struct command_bytes who[4] = {{0}};
    struct event_rules rules;
    struct query q;
    uint32_t server;

    if ((s->bucket_flags & BUCKET_TELLS) == 0 || s->c->more.silent) {
        return 0;
    }
    if (event_is_of_class(type)) {
        e.class = s->class_event->class;
        e.expires_ms = s->class_event->expires_ms;
    }
    if (s->c->more.ordered && (type <= EVENT_UPLOAD || type == EVENT_MARKER) &&
        s->place.late) {
        e.late = s->place.number;
    }
    if (command_read_actor(s->c, &server, who)) {
        e.request = who[0];
        e.user = who[1];
        e.access_key = who[2];
        e.address = who[3];
    }
    q = lookup_config(s->db, s->err, bucket, META_CONFIG_NOTIFICATION);
    if (query_next(&q) && open_rules(&q, &rules)) {
        q.status = record_by(s, &rules, &e);
    }
    return query_close(&q);
}

enum event_type event_of_put(const struct command *c)
{
    switch (c->type) {
        case COMMAND_OBJECT_COPY:
            return EVENT_COPY;
        case COMMAND_UPLOAD_COMPLETE:
            return EVENT_UPLOAD;
        default:
            return c->more.posted   ? EVENT_POST
                   : c->more.copied ? EVENT_COPY
                                    : EVENT_PUT;
    }
}

int event_note_removed(struct step *s, uint64_t bucket,
                       const struct command_bytes *key, uint64_t version,
                       bool marker)
{
    static const struct command_bytes none = {(const uint8_t *)"", 0};
    bool expired = s->c->type == COMMAND_EXPIRE;
    enum event_type type = marker ? EVENT_MARKER : EVENT_DELETE;

    if (expired) {
        type = marker ? EVENT_EXPIRED_MARKER : EVENT_EXPIRED;
    }
    return event_note(s, bucket, type, key, version, 0, &none);
}

int event_note_set(struct step *s, uint64_t bucket, enum event_type type,
                   const struct version_row *v)
{
    struct command_bytes etag = {(const uint8_t *)v->etag, v->etag_len};

    return event_note(s, bucket, type, &s->c->key, s->version, v->size_bytes,
                      &etag);
}

/* ---- what a bucket is told ---- */

int event_config(struct step *s, const struct command_bucket_config *c,
                 uint64_t bucket)
{
    const struct command_bytes *v = &c->value;
    struct event e = {.type = EVENT_TEST, .bucket = c->bucket};
    struct event_rules rules = {0}, all;
    struct event_rule rule;
    uint64_t flags = s->bucket_flags & ~(uint64_t)BUCKET_TELLS;
    bool found;
    int rc = 0;

    if (v->len > 0 && !event_rules_open(v->p, v->len, &rules)) {
        s->status = ERR_BAD_INPUT;
        return 0;
    }
    all = rules;
    while (rc == 0 && event_rules_next(&rules, &rule)) {
        rc = event_target_exists(s, &rule.target, &found);
        if (rc == 0 && !found) {
            s->status = ERR_NOT_FOUND;
            return 0;
        }
    }
    flags |= all.count > 0 ? BUCKET_TELLS : 0;
    if (rc == 0 && flags != s->bucket_flags) {
        rc = bucket_set_flags(s, bucket, flags);
    }
    if (rc != 0 || all.count == 0) {
        return rc;
    }
    e.time_ms = s->a->state.clock_ms;
    return record_by(s, &all, &e);
}

/* ---- the commands ---- */

int apply_event_target(struct step *s, const struct command_event_target *c)
{
    uint64_t count;
    bool found;
    int rc = event_target_exists(s, &c->name, &found);

    if (rc == 0) {
        rc = step_number(s, &count, SQL("SELECT count(*) FROM event_target"));
    }
    if (rc == 0 && !found && count >= META_EVENT_TARGETS_MAX) {
        s->status = ERR_LIMIT;
    } else if (rc == 0 && !found && c->secret.p == NULL) {
        s->status = ERR_BAD_INPUT;
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    /* Without a secret, it keeps the one that it has. */
    s->a->events++;
    return step_run(
        s, SQL("INSERT INTO event_target VALUES (?1, ?2, ifnull(?3, ''), ?5,"
               " ?4, 0, 0, 0, 0, '', 0) ON CONFLICT (name) DO UPDATE"
               " SET url = ?2, secret = ifnull(?3, secret), room = ?4,"
               " lost = 0",
               TEXT(c->name), TEXT(c->url),
               NULL_UNLESS(c->secret.p != NULL, TEXT(c->secret)), U64(c->room),
               U64(c->time_ms)));
}

/* Does a bucket send to the target? */
static int is_named(struct step *s, const struct command_bytes *name,
                    bool *named)
{
    struct query q = bucket_configs_of_kind(s, META_CONFIG_NOTIFICATION);
    struct event_rules rules;
    struct event_rule rule;

    *named = false;
    while (!*named && query_next(&q)) {
        bool readable = open_rules(&q, &rules);
        while (readable && !*named && event_rules_next(&rules, &rule)) {
            *named = bytes_same(rule.target, *name);
        }
    }
    return query_close(&q);
}

static int remove_events(struct step *s, const struct command_bytes *target,
                         uint64_t upto, uint64_t *count)
{
    int rc =
        step_run(s, SQL("DELETE FROM event WHERE target = ?1 AND number <= ?2",
                        TEXT(*target), U64(upto)));

    *count = rc == 0 ? (uint64_t)sqlite3_changes(s->db->sqlite) : 0;
    return rc;
}

static int judge_remove(struct step *s,
                        const struct command_event_target_remove *c)
{
    bool found, named = false;
    int rc = event_target_exists(s, &c->name, &found);

    if (rc == 0 && found) {
        rc = is_named(s, &c->name, &named);
    }
    s->status = !found ? ERR_NOT_FOUND : named ? ERR_PRECONDITION : 0;
    return rc;
}

int apply_event_target_remove(struct step *s,
                              const struct command_event_target_remove *c)
{
    uint64_t count;
    /* Others than the first partition are told when it was judged there. */
    int rc = s->a->partition == 0 ? judge_remove(s, c) : 0;

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = remove_events(s, &c->name, INT64_MAX, &count);
    if (rc == 0) {
        rc = task_forget_target(s, c);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(
        s, SQL("DELETE FROM event_target WHERE name = ?1", TEXT(c->name)));
}

int apply_event_sent(struct step *s, const struct command_event_sent *c)
{
    uint64_t count = 0;
    int rc = 0;

    if (c->upto > 0) {
        rc = remove_events(s, &c->target, c->upto, &count);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(
        s, SQL("UPDATE event_target SET waiting = waiting - ?2,"
               " sent = sent + ?2, sent_at = iif(?2 > 0, ?4, sent_at),"
               " trouble_since = iif(?3 = '', 0, iif(trouble = '', ?4,"
               " trouble_since)), trouble = ?3 WHERE name = ?1",
               TEXT(c->target), U64(count), TEXT(c->trouble), U64(c->time_ms)));
}
