/* The audit log: entries, checkpoints, and what every change leaves in it.
 *
 * Which commands are changes is said by what they are not: a command that is
 * new is in the log before anybody has thought of it.
 */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_account.h"
#include "meta/command/command_refused.h"

#define CUTS_MAX 8 /* checkpoints at once: a command takes no long time */

struct log {
    uint64_t number, base;
    uint8_t hash[AUDIT_HASH];
    struct audit_settings set;
};

static int log_get(struct step *s, struct log *l)
{
    struct query q =
        step_query(s, SQL("SELECT number, hash, base, level, hash_keys, keep"
                          " FROM audit_state"));

    if (!query_next(&q) || sqlite3_column_bytes(q.row, 1) != AUDIT_HASH) {
        return query_close(&q) != 0
                   ? q.status
                   : err_set(s->err, ERR_CORRUPT,
                             "audit log: its state row is missing or damaged");
    }
    l->number = column_u64(q.row, 0);
    memcpy(l->hash, sqlite3_column_blob(q.row, 1), AUDIT_HASH);
    l->base = column_u64(q.row, 2);
    l->set = (struct audit_settings){
        .level = (uint8_t)column_u64(q.row, 3),
        .hash_keys = column_u64(q.row, 4) != 0,
        .keep_ms = column_u64(q.row, 5),
    };
    return query_close(&q);
}

static int log_set(struct step *s, const struct log *l)
{
    return step_run(
        s, SQL("UPDATE audit_state SET number = ?1, hash = ?2, base = ?3",
               U64(l->number), BLOB_OF(l->hash, AUDIT_HASH), U64(l->base)));
}

/* One more entry, of a draft of @len bytes. */
static int log_add(struct step *s, struct log *l, const void *draft, size_t len)
{
    uint8_t bytes[AUDIT_HEAD + AUDIT_DRAFT_MAX];

    store_u64(bytes, ++l->number);
    store_u64(bytes + 8, s->a->state.latest_ms);
    memcpy(bytes + AUDIT_HEAD, draft, len);
    len += AUDIT_HEAD;
    audit_chain(l->hash, bytes, len);
    return step_run(s,
                    SQL("INSERT INTO audit VALUES (?1, ?2, ?3)", U64(l->number),
                        BLOB_OF(l->hash, AUDIT_HASH), BLOB_OF(bytes, len)));
}

static int log_add_entry(struct step *s, struct log *l,
                         const struct audit_entry *e)
{
    struct buf draft = {0};
    int rc;

    audit_draft_put(&draft, e);
    rc = log_add(s, l, draft.data, draft.len);
    buf_free(&draft);
    return rc;
}

/* ---- changes ---- */

/* What is no change of who may what, or of what must stay. */
static bool is_change(const struct command *c)
{
    switch (c->type) {
        case COMMAND_OBJECT_PUT:
        case COMMAND_OBJECT_COPY:
        case COMMAND_OBJECT_TAGS:
        case COMMAND_UPLOAD_CREATE:
        case COMMAND_PART_PUT:
        case COMMAND_UPLOAD_COMPLETE:
        case COMMAND_UPLOAD_ABORT:
        case COMMAND_GARBAGE_DONE:
        case COMMAND_LAYOUT_SET:
        case COMMAND_LAYOUT_CHANGE:
        case COMMAND_SERVER_UPDATE:
        case COMMAND_DRIVE_ADD:
        case COMMAND_DRIVE_WEIGHT:
        case COMMAND_DEVICE_REPORT:
        case COMMAND_DEVICE_END:
        case COMMAND_EXPIRE:
        case COMMAND_DUE_RULES:
        case COMMAND_DUE_TIMES:
        case COMMAND_BODY_RECODE:
        case COMMAND_BUNDLE_MOVE:
        case COMMAND_BUNDLE_REWRITE:
        case COMMAND_BUNDLE_HOLE:
        case COMMAND_BACKUP_MADE:
        case COMMAND_FOLLOW_DONE:
        case COMMAND_SECRETS_REPLACE:
        case COMMAND_AWAY_BEGIN:
        case COMMAND_AWAY_CHANGE:
        case COMMAND_VERSION_PLACE:
        case COMMAND_MOVE_REPAIR:
        case COMMAND_ERASE_SOME:
        case COMMAND_ERASE_SHARE:
        case COMMAND_ERASE_PLACE:
        case COMMAND_ERASE_CLEAN:
        case COMMAND_SHARES_RENEW:
        case COMMAND_PURGE_ASK:
        case COMMAND_PURGE_TELL:
        case COMMAND_CLOCK_VOTE:
        case COMMAND_CLOCK_FOLLOW:
        case COMMAND_BUCKET_SHADOW:
        case COMMAND_BUCKET_CLOSE:
        case COMMAND_AUDIT_APPEND:
        case COMMAND_AUDIT_CHECKPOINT:
        case COMMAND_EVENT_SENT:
        case COMMAND_EVENT_HOLD:
        case COMMAND_EVENT_SET_ASIDE:
        case COMMAND_EVENT_REQUEUE:
        case COMMAND_OWED_TOLD:
        case COMMAND_OWED_WALK:
        case COMMAND_OWED_SKIPPED:
        case COMMAND_OWED_UNSENT:
        case COMMAND_OWED_AGAIN:
        case COMMAND_REPLICA_MARK:
        case COMMAND_MOVE_WATCH:
        case COMMAND_USAGE_COUNT:
        case COMMAND_ALLOWANCE_LOWER:
        case COMMAND_ALLOWANCE_SET:
        case COMMAND_ROOT_ACCOUNT:
        case COMMAND_KEY_USED:
        case COMMAND_TIMELINE_BEGIN:
        case COMMAND_DOUBT_RAISE:
        case COMMAND_DOUBT_FORGET:
            return false;
        case COMMAND_OBJECT_DELETE:
        case COMMAND_OBJECTS_DELETE:
            return c->bypass; /* of a retention */
        case COMMAND_BUCKET_RECORD:
            return c->note.len > 0;
        case COMMAND_ACCOUNT_TERMS: /* the others come with a change of a user
                                     */
            return c->flags == COMMAND_ACCOUNT_SET;
        default:
            return true;
    }
}

static const char *config_name(enum meta_config_kind kind)
{
    switch (kind) {
#define X(name, value)       \
    case META_CONFIG_##name: \
        return #name;
        META_CONFIG_TABLE(X)
#undef X
        default:
            return "?";
    }
}

static void put_word(struct buf *b, const char *name,
                     const struct command_bytes *value)
{
    if (value->p != NULL && value->len > 0) {
        buf_printf(b, "%s%s=%.*s", b->len > 0 ? " " : "", name, (int)value->len,
                   (const char *)value->p);
    }
}

static void put_sum(struct buf *b, const char *name,
                    const struct command_bytes *value)
{
    uint8_t sum[DIGEST_MAX];
    char hex[2 * DIGEST_MAX + 1];

    if (value->p != NULL && value->len > 0) {
        size_t n = digest_of(DIGEST_SHA256, value->p, value->len, sum);
        buf_printf(b, "%s%s=sha256:%s", b->len > 0 ? " " : "", name,
                   text_hex(sum, n, hex));
    }
}

/* https://HOST:PORT of a URL: the path behind it often is a secret. */
static struct command_bytes without_path(struct command_bytes url)
{
    size_t len = 0;

    for (int slashes = 0; len < url.len && url.p[len] != '?'; len++) {
        slashes += url.p[len] == '/';
        if (slashes == 3) {
            break;
        }
    }
    url.len = len;
    return url;
}

static void put_limits(struct buf *b, const struct command *c)
{
    for (unsigned i = 0; i < META_LIMIT_KINDS; i++) {
        if (command_amount(c, i) != META_LIMIT_KEEP) {
            buf_printf(b, " %s=%llu", meta_limit_names[i],
                       (unsigned long long)command_amount(c, i));
        }
    }
}

/* What was changed; of long values and secrets the digest, or nothing. */
static void put_detail(struct buf *b, const struct command *c)
{
    /* Of a server and of a drive. */
    static const char *const states[] = {"up", "draining", "removed"};
    struct command_bytes address = c->type == COMMAND_EVENT_TARGET ||
                                           c->type == COMMAND_FOLLOW_SET ||
                                           c->type == COMMAND_REMOTE_PUT ||
                                           c->type == COMMAND_REMOTE_PUT_CA
                                       ? without_path(c->address)
                                       : c->address;

    put_word(b, "name", &c->name);
    put_word(b, "owner", &c->owner);
    put_word(b, "access_key", &c->access_key);
    put_word(b, "address", &address);
    put_word(b, "note", &c->note);
    switch (c->type) {
        case COMMAND_BUCKET_CONFIG:
            buf_printf(b, "kind=%s", config_name(c->config));
            if (c->content.len == 0) {
                buf_str(b, " removed");
            }
            break;
        case COMMAND_OBJECT_RETAIN:
            buf_printf(b, "mode=%s until_ms=%llu",
                       c->lock == META_LOCK_COMPLIANCE   ? "compliance"
                       : c->lock == META_LOCK_GOVERNANCE ? "governance"
                                                         : "none",
                       (unsigned long long)c->retain_ms);
            break;
        case COMMAND_OBJECT_HOLD:
            buf_str(b, c->hold ? "hold=on" : "hold=off");
            break;
        case COMMAND_GROUP_MEMBER:
            put_word(b, c->force ? "takes" : "loses", &c->by);
            break;
        case COMMAND_MASTER_KEY_STATE:
            buf_str(b, c->force ? " disabled" : " enabled");
            break;
        case COMMAND_MASTER_KEY_PUT:
            buf_printf(b, " number=%u", c->number);
            break;
        case COMMAND_SERVER_STATE:
            buf_printf(b, "server=%u state=%s", c->server, states[c->state]);
            break;
        case COMMAND_SERVER_REMOVE:
        case COMMAND_SERVER_RETURN:
            buf_printf(b, "%sserver=%u", b->len > 0 ? " " : "", c->server);
            break;
        case COMMAND_DRIVE_STATE:
            buf_printf(b, "drive=%u state=%s", c->drive, states[c->state]);
            break;
        case COMMAND_EVENT_RETRY:
        case COMMAND_EVENT_DROP:
            if (c->revision != 0) {
                buf_printf(b, " id=" META_REFUSED_ID, c->number,
                           (unsigned long long)c->revision);
            }
            break;
        case COMMAND_LIMIT_SET:
            put_limits(b, c);
            break;
        case COMMAND_CLOCK_SET_BACK:
            buf_printf(b, "from_ms=%llu", (unsigned long long)c->after);
            break;
        default:
            break;
    }
    if (c->type != COMMAND_MASTER_KEY_PUT) {
        put_sum(b, "value", &c->content);
    }
    put_sum(b, "settings", &c->settings);
    if (c->bypass) {
        buf_str(b, b->len > 0 ? " bypass" : "bypass");
    }
}

static void set_actor(struct audit_entry *e, const struct command *c)
{
    static const enum audit_text to[4] = {AUDIT_TEXT_REQUEST, AUDIT_TEXT_USER,
                                          AUDIT_TEXT_ACCESS_KEY,
                                          AUDIT_TEXT_ADDRESS};
    struct command_bytes who[4];

    if (command_read_actor(c, &e->server, who)) {
        for (int i = 0; i < 4; i++) {
            audit_set_bytes(e, to[i], who[i].p, who[i].len);
        }
    }
}

/* @detail may be NULL. */
static int add_change(struct step *s, struct log *l, const char *operation,
                      const struct buf *detail)
{
    const struct command *c = s->c;
    struct audit_entry e = {.kind = AUDIT_CHANGE,
                            .time_ms = c->time_ms,
                            .version = c->version,
                            .device = c->device};
    char hashed[72];

    audit_set_text(&e, AUDIT_TEXT_OPERATION, operation);
    audit_set_bytes(&e, AUDIT_TEXT_BUCKET, c->bucket.p, c->bucket.len);
    audit_set_bytes(&e, AUDIT_TEXT_KEY, c->key.p, c->key.len);
    if (l->set.hash_keys && c->key.len > 0) {
        audit_hash_key((const char *)c->bucket.p, c->bucket.len,
                       (const char *)c->key.p, c->key.len, hashed);
        audit_set_text(&e, AUDIT_TEXT_KEY, hashed);
    }
    if (detail != NULL) {
        audit_set_bytes(&e, AUDIT_TEXT_DETAIL, detail->data, detail->len);
    }
    set_actor(&e, c);
    return log_add_entry(s, l, &e);
}

/* Of a catalogue in partitions only the first tells of what is no object: the
 * others were told of it, too. */
static bool is_told_here(const struct step *s)
{
    return s->a->partition == 0 || s->c->key.p != NULL || s->c->items.p != NULL;
}

/* A variant of a command is logged under the name of its plain form, because it
 * makes the same change, and programs search the log for that name. */
static const char *operation_of(const struct command *c)
{
    switch (c->type) {
        case COMMAND_DEVICE_PUT_IF:
            return command_name(COMMAND_DEVICE_PUT);
        case COMMAND_DEVICE_GROUP_IF:
            return command_name(COMMAND_DEVICE_GROUP_PUT);
        case COMMAND_USER_REMOVE_IF:
            return command_name(COMMAND_USER_REMOVE);
        case COMMAND_REMOTE_PUT_CA:
            return command_name(COMMAND_REMOTE_PUT);
        default:
            return command_name((int)c->type);
    }
}

int audit_note_change(struct step *s)
{
    struct buf detail = {0};
    struct log l;
    int rc;

    if (s->status != 0 || !is_change(s->c) || !is_told_here(s)) {
        return 0;
    }
    rc = log_get(s, &l);
    if (rc == 0) {
        put_detail(&detail, s->c);
        rc = add_change(s, &l, operation_of(s->c), &detail);
        buf_free(&detail);
    }
    return rc == 0 ? log_set(s, &l) : rc;
}

/* ---- the commands ---- */

static int change_settings(struct step *s, struct log *l)
{
    const struct audit_settings *set = &s->c->audit;
    struct buf detail = {0};
    int rc = step_run(
        s, SQL("UPDATE audit_state SET level = ?1, hash_keys = ?2, keep = ?3",
               U64(set->level), U64(set->hash_keys), U64(set->keep_ms)));

    if (rc == 0) {
        buf_printf(&detail, "level=%s keys=%s keep_ms=%llu",
                   audit_level_name(set->level),
                   set->hash_keys ? "hashed" : "plain",
                   (unsigned long long)set->keep_ms);
        rc = add_change(s, l, "AUDIT_SETTINGS", &detail);
        buf_free(&detail);
    }
    l->set = *set;
    s->a->access_changes++;
    return rc;
}

/* Removes the entries up to @number, and the checkpoints before it. */
static int cut_below(struct step *s, uint64_t number)
{
    return step_run_all(
        s, SQL("DELETE FROM audit WHERE number <= ?1", U64(number)),
        SQL("DELETE FROM audit_checkpoint WHERE number < ?1", U64(number)));
}

static int read_hash(struct step *s, uint64_t number, uint8_t hash[AUDIT_HASH],
                     bool *found)
{
    struct query q = step_query(
        s, SQL("SELECT hash FROM audit WHERE number = ?1", U64(number)));

    *found = query_next(&q);
    if (*found && sqlite3_column_bytes(q.row, 0) == AUDIT_HASH) {
        memcpy(hash, sqlite3_column_blob(q.row, 0), AUDIT_HASH);
    }
    return query_close(&q);
}

static int put_checkpoint(struct step *s, uint64_t number, uint64_t clock_ms,
                          uint32_t server, const uint8_t *hash,
                          const uint8_t *key, const uint8_t *signature)
{
    return step_run(s, SQL("INSERT OR REPLACE INTO audit_checkpoint"
                           " VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
                           U64(number), U64(clock_ms), U64(server),
                           BLOB_OF(hash, AUDIT_HASH), BLOB_OF(key, AUDIT_KEY),
                           BLOB_OF(signature, AUDIT_SIGNATURE)));
}

/* All up to entry @upto stands in the first partition: let go of it. What is
 * left chains to a checkpoint that nobody signed. */
static int forget(struct step *s, uint64_t upto)
{
    static const uint8_t nobody[AUDIT_SIGNATURE];
    uint8_t hash[AUDIT_HASH] = {0};
    struct log l;
    bool found = false;
    int rc = log_get(s, &l);

    if (rc != 0 || upto <= l.base) {
        return rc;
    }
    rc = read_hash(s, upto, hash, &found);
    if (rc != 0 || !found) {
        return rc;
    }
    rc = put_checkpoint(s, upto, s->a->state.clock_ms, 0, hash, nobody, nobody);
    if (rc == 0) {
        rc = cut_below(s, upto);
    }
    l.base = upto;
    return rc == 0 ? log_set(s, &l) : rc;
}

int apply_audit_append(struct step *s)
{
    struct log l;
    size_t at = 0;
    int rc;

    if (s->c->partition != 0 && s->c->partition == s->a->partition) {
        return forget(s, s->c->upto);
    }
    rc = audit_judge_origin(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = log_get(s, &l);
    if (rc == 0 && s->c->audit_set) {
        rc = change_settings(s, &l);
    }
    for (uint32_t i = 0; i < s->c->count && rc == 0; i++) {
        struct command_item item;
        command_item(s->c, &at, &item);
        rc = log_add(s, &l, item.key.p, item.key.len);
    }
    s->body = l.number;
    return rc == 0 ? log_set(s, &l) : rc;
}

/* Is @hash that of entry @number? */
static int hash_is(struct step *s, uint64_t number, const uint8_t *hash,
                   bool *same)
{
    return step_has(s, same,
                    SQL("SELECT 1 FROM audit WHERE number = ?1 AND hash = ?2",
                        U64(number), BLOB_OF(hash, AUDIT_HASH)));
}

/* Let go of what was kept long enough, up to a checkpoint, which stays: what is
 * left chains to it. */
static int cut(struct step *s, struct log *l)
{
    uint64_t now = s->a->state.clock_ms, to = 0;
    struct audit_entry e = {.kind = AUDIT_CUT};
    int rc;

    if (l->set.keep_ms == 0 || now <= l->set.keep_ms) {
        return 0;
    }
    rc = step_number(
        s, &to,
        SQL("SELECT max(number) FROM (SELECT number FROM audit_checkpoint"
            " WHERE number > ?1 AND clock <= ?2 ORDER BY number LIMIT ?3)",
            U64(l->base), U64(now - l->set.keep_ms), U64(CUTS_MAX)));
    if (rc != 0 || to == 0) {
        return rc;
    }
    rc = cut_below(s, to);
    l->base = to;
    e.count = to;
    return rc == 0 ? log_add_entry(s, l, &e) : rc;
}

int apply_audit_checkpoint(struct step *s)
{
    const struct command *c = s->c;
    struct log l;
    bool same = false;
    int rc = log_get(s, &l);

    if (rc == 0) {
        rc = hash_is(s, c->revision, c->code, &same);
    }
    if (rc != 0 || !same) {
        s->status = rc == 0 ? ERR_PRECONDITION : 0;
        return rc;
    }
    rc = put_checkpoint(s, c->revision, c->time_ms, c->server, c->code,
                        c->fingerprint, c->content.p);
    if (rc == 0) {
        rc = cut(s, &l);
    }
    return rc == 0 ? log_set(s, &l) : rc;
}
