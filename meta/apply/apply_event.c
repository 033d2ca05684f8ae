/* Events: recorded with the change that they tell of, until they are sent.
 *
 * A bucket that tells nobody has not the flag BUCKET_TELLS, and costs a look at
 * that. A target that has no room left loses what is new: that is counted.
 */
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/event.h"

/* ---- recording ---- */

/* Is there room at the target? If not, one more is lost. A target that was
 * removed hears nothing. */
static int take_room(struct step *s, const struct command_bytes *target,
                     bool *room)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_EVENT_ROOM);
    int rc;

    bind_text(q, 1, target->p, target->len);
    rc = step_find(s, q, room);
    meta_db_done(s->db, STMT_EVENT_ROOM);
    if (rc != 0 || *room) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_EVENT_LOST);
    bind_text(q, 1, target->p, target->len);
    return step_run(s, STMT_EVENT_LOST, q);
}

static int record(struct step *s, const struct command_bytes *target,
                  const struct event *e)
{
    struct buf content = {0};
    sqlite3_stmt *q;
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
        q = meta_db_stmt(s->db, STMT_EVENT_INSERT);
        bind_text(q, 1, target->p, target->len);
        bind_u64(q, 2, version_number(s, s->events));
        bind_bytes(q, 3, content.data, content.len);
        rc = step_run(s, STMT_EVENT_INSERT, q);
        s->a->events++;
    }
    buf_free(&content);
    return rc;
}

static bool same(const struct command_bytes *a, const struct command_bytes *b)
{
    return a->len == b->len && memcmp(a->p, b->p, a->len) == 0;
}

/* Did a rule before the @n-th send it to the same target? */
static bool is_told(struct event_rules rules, size_t n, enum event_type type,
                    const struct command_bytes *key,
                    const struct command_bytes *target)
{
    struct event_rule rule;

    for (size_t i = 0; i < n && event_rules_next(&rules, &rule); i++) {
        if (event_rule_fits(&rule, type, key) && same(&rule.target, target)) {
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
    sqlite3_stmt *q;
    uint32_t server;
    bool found;
    int rc;

    if ((s->bucket_flags & BUCKET_TELLS) == 0) {
        return 0;
    }
    if (event_is_of_class(type)) {
        e.class = s->c->name;
        e.expires_ms = s->c->expires_ms;
    }
    if (command_read_actor(s->c, &server, who)) {
        e.request = who[0];
        e.user = who[1];
        e.access_key = who[2];
        e.address = who[3];
    }
    q = meta_db_stmt(s->db, STMT_CONFIG_GET);
    bind_u64(q, 1, bucket);
    bind_u64(q, 2, META_CONFIG_NOTIFICATION);
    rc = step_find(s, q, &found);
    if (rc == 0 && found &&
        event_rules_open(sqlite3_column_blob(q, 0),
                         (size_t)sqlite3_column_bytes(q, 0), &rules)) {
        rc = record_by(s, &rules, &e);
    }
    meta_db_done(s->db, STMT_CONFIG_GET);
    return rc;
}

enum event_type event_of_put(const struct command *c)
{
    switch (c->type) {
        case COMMAND_OBJECT_COPY:
            return EVENT_COPY;
        case COMMAND_UPLOAD_COMPLETE:
            return EVENT_UPLOAD;
        default:
            return c->posted ? EVENT_POST : c->copied ? EVENT_COPY : EVENT_PUT;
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

int event_config(struct step *s, uint64_t bucket)
{
    const struct command_bytes *v = &s->c->content;
    struct event e = {.type = EVENT_TEST, .bucket = s->c->bucket};
    struct event_rules rules = {0}, all;
    struct event_rule rule;
    uint64_t flags = s->bucket_flags & ~(uint64_t)BUCKET_TELLS;
    sqlite3_stmt *q;
    bool found;
    int rc = 0;

    if (v->len > 0 && !event_rules_open(v->p, v->len, &rules)) {
        s->status = ERR_BAD_INPUT;
        return 0;
    }
    all = rules;
    while (rc == 0 && event_rules_next(&rules, &rule)) {
        rc = step_has(s, STMT_EVENT_TARGET_GET, &rule.target, &found);
        if (rc == 0 && !found) {
            s->status = ERR_NOT_FOUND;
            return 0;
        }
    }
    flags |= all.count > 0 ? BUCKET_TELLS : 0;
    if (rc == 0 && flags != s->bucket_flags) {
        q = meta_db_stmt(s->db, STMT_BUCKET_FLAGS);
        bind_u64(q, 1, bucket);
        bind_u64(q, 2, flags);
        rc = step_run(s, STMT_BUCKET_FLAGS, q);
    }
    if (rc != 0 || all.count == 0) {
        return rc;
    }
    e.time_ms = s->a->state.clock_ms;
    return record_by(s, &all, &e);
}

/* ---- the commands ---- */

/* How many targets there are, and is @name one? */
static int count_targets(struct step *s, uint64_t *count)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_EVENT_TARGET_COUNT);
    bool found;
    int rc = step_find(s, q, &found);

    *count = rc == 0 && found ? column_u64(q, 0) : 0;
    meta_db_done(s->db, STMT_EVENT_TARGET_COUNT);
    return rc;
}

int apply_event_target(struct step *s)
{
    const struct command *c = s->c;
    uint64_t count;
    sqlite3_stmt *q;
    bool found;
    int rc = step_has(s, STMT_EVENT_TARGET_GET, &c->name, &found);

    if (rc == 0) {
        rc = count_targets(s, &count);
    }
    if (rc == 0 && !found && count >= META_EVENT_TARGETS_MAX) {
        s->status = ERR_LIMIT;
    } else if (rc == 0 && !found && c->secret.p == NULL) {
        s->status = ERR_BAD_INPUT;
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_EVENT_TARGET_PUT);
    bind_text(q, 1, c->name.p, c->name.len);
    bind_text(q, 2, c->address.p, c->address.len);
    if (c->secret.p != NULL) { /* else it keeps the one it has */
        bind_text(q, 3, c->secret.p, c->secret.len);
    }
    bind_u64(q, 4, c->revision);
    bind_u64(q, 5, c->time_ms);
    s->a->events++;
    return step_run(s, STMT_EVENT_TARGET_PUT, q);
}

/* Does a bucket send to the target? */
static int is_named(struct step *s, const struct command_bytes *name,
                    bool *named)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_EVENT_CONFIGS);
    struct event_rules rules;
    struct event_rule rule;
    bool found = true;
    int rc = 0;

    *named = false;
    bind_u64(q, 1, META_CONFIG_NOTIFICATION);
    while (rc == 0 && !*named && found) {
        rc = step_find(s, q, &found);
        if (rc != 0 || !found ||
            !event_rules_open(sqlite3_column_blob(q, 0),
                              (size_t)sqlite3_column_bytes(q, 0), &rules)) {
            continue;
        }
        while (!*named && event_rules_next(&rules, &rule)) {
            *named = same(&rule.target, name);
        }
    }
    meta_db_done(s->db, STMT_EVENT_CONFIGS);
    return rc;
}

static int remove_events(struct step *s, uint64_t upto, uint64_t *count)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_EVENT_REMOVE);
    int rc;

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    bind_u64(q, 2, upto);
    rc = step_run(s, STMT_EVENT_REMOVE, q);
    *count = rc == 0 ? (uint64_t)sqlite3_changes(s->db->sqlite) : 0;
    return rc;
}

static int judge_remove(struct step *s)
{
    bool found, named = false;
    int rc = step_has(s, STMT_EVENT_TARGET_GET, &s->c->name, &found);

    if (rc == 0 && found) {
        rc = is_named(s, &s->c->name, &named);
    }
    s->status = !found ? ERR_NOT_FOUND : named ? ERR_PRECONDITION : 0;
    return rc;
}

int apply_event_target_remove(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t count;
    /* Others than the first partition are told when it was judged there. */
    int rc = s->a->partition == 0 ? judge_remove(s) : 0;

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = remove_events(s, INT64_MAX, &count);
    if (rc == 0) {
        rc = task_forget_target(s);
    }
    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_EVENT_TARGET_REMOVE);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    return step_run(s, STMT_EVENT_TARGET_REMOVE, q);
}

int apply_event_sent(struct step *s)
{
    const struct command *c = s->c;
    sqlite3_stmt *q;
    uint64_t count = 0;
    int rc = 0;

    if (c->revision > 0) {
        rc = remove_events(s, c->revision, &count);
    }
    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_EVENT_TARGET_SET);
    bind_text(q, 1, c->name.p, c->name.len);
    bind_u64(q, 2, count);
    bind_text(q, 3, c->reason.p, c->reason.len);
    bind_u64(q, 4, c->time_ms);
    return step_run(s, STMT_EVENT_TARGET_SET, q);
}
