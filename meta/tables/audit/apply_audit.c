/* The audit log: entries, checkpoints, and what every change leaves in it. */
#include <stdarg.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/audit/audit_stamp.h"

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
    READ_ROW(q.row, TO(l->number), TO(l->hash), TO(l->base), TO(l->set.level),
             TO(l->set.hash_keys), TO(l->set.keep_ms));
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

static void put_word(struct buf *b, const char *name,
                     const struct command_bytes *value)
{
    if (value != NULL && value->len > 0) {
        buf_printf(b, "%s%s=%.*s", b->len > 0 ? " " : "", name, (int)value->len,
                   (const char *)value->p);
    }
}

static void put_sum(struct buf *b, const char *name,
                    const struct command_bytes *value)
{
    uint8_t sum[DIGEST_MAX];
    char hex[2 * DIGEST_MAX + 1];

    if (value != NULL && value->len > 0) {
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

void audit_detail(struct step *s, const char *format, ...)
{
    va_list args;

    buf_str(&s->audit.detail, s->audit.detail.len > 0 ? " " : "");
    va_start(args, format);
    buf_vprintf(&s->audit.detail, format, args);
    va_end(args);
}

/* The words and their order are part of the log's hashes, on which all servers
 * must agree. */
static void put_detail(struct buf *b, const struct step *s)
{
    const struct command_bytes *url = command_field(s->c, AS_URL);

    put_word(b, "name", command_field(s->c, AS_NAME));
    put_word(b, "owner", command_field(s->c, AS_OWNER));
    put_word(b, "access_key", command_field(s->c, AS_ACCESS_KEY));
    put_word(b, "address", command_field(s->c, AS_ADDRESS));
    if (url != NULL) {
        const struct command_bytes host = without_path(*url);
        put_word(b, "address", &host);
    }
    put_word(b, "note", command_field(s->c, AS_NOTE));
    if (s->audit.detail.len > 0) {
        buf_str(b, b->len > 0 ? " " : "");
        buf_append(b, s->audit.detail.data, s->audit.detail.len);
    }
    put_sum(b, "value", command_field(s->c, AS_VALUE));
    put_sum(b, "settings", command_field(s->c, AS_SETTINGS));
    if (s->c->more.bypass) {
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

static int add_change(struct step *s, struct log *l, const char *operation,
                      const struct buf *detail)
{
    const struct command *c = s->c;
    const uint64_t *version = command_field(c, AS_VERSION);
    const uint64_t *device = command_field(c, AS_DEVICE);
    const struct audit_stamp stamp = audit_stamp_of(c);
    struct audit_entry e = {
        .kind = AUDIT_CHANGE,
        .time_ms = stamp.time_ms != 0 ? stamp.time_ms : c->time_ms,
        .version = version != NULL ? *version : c->more.version,
        .device = device != NULL ? *device : c->more.device};
    struct buf words = {0};
    char hashed[72];
    int rc;

    audit_set_text(&e, AUDIT_TEXT_OPERATION, operation);
    audit_set_bytes(&e, AUDIT_TEXT_BUCKET, c->bucket.p, c->bucket.len);
    audit_set_bytes(&e, AUDIT_TEXT_KEY, c->key.p, c->key.len);
    if (l->set.hash_keys && c->key.len > 0) {
        audit_hash_key((const char *)c->bucket.p, c->bucket.len,
                       (const char *)c->key.p, c->key.len, hashed);
        audit_set_text(&e, AUDIT_TEXT_KEY, hashed);
    }
    /* The session comes first, where no other word can pose as it. */
    if (c->more.session.len > 0) {
        buf_append(&words, c->more.session.p, c->more.session.len);
        buf_str(&words, detail->len > 0 ? " " : "");
    }
    buf_append(&words, detail->data, detail->len);
    if (stamp.words.len > 0) {
        buf_str(&words, words.len > 0 ? " " : "");
        buf_append(&words, stamp.words.p, stamp.words.len);
    }
    audit_set_bytes(&e, AUDIT_TEXT_DETAIL, words.data, words.len);
    set_actor(&e, c);
    rc = log_add_entry(s, l, &e);
    buf_free(&words);
    return rc;
}

/* Of a catalogue in partitions only the first tells of what is no object: the
 * others were told of it, too. */
static bool is_told_here(const struct step *s)
{
    return s->a->partition == 0 || s->c->key.p != NULL ||
           command_field(s->c, AS_ITEMS) != NULL;
}

int audit_note_change(struct step *s)
{
    enum command_type type = s->audit.as != 0 ? s->audit.as : s->c->type;
    struct buf detail = {0};
    struct log l;
    int rc;

    if (s->status != 0 || command_row((int)type)->kind != COMMAND_IS_AUDITED ||
        s->audit.skip || !is_told_here(s)) {
        return 0;
    }
    rc = log_get(s, &l);
    if (rc == 0) {
        put_detail(&detail, s);
        rc = add_change(s, &l, command_row((int)type)->name, &detail);
        buf_free(&detail);
    }
    return rc == 0 ? log_set(s, &l) : rc;
}

int audit_note_deletion(struct step *s, const struct command_bytes *key,
                        uint64_t version)
{
    struct command one = {.type = COMMAND_OBJECT_DELETE,
                          .bucket = s->c->bucket,
                          .key = *key,
                          .time_ms = s->c->time_ms,
                          .more = s->c->more};
    struct step alone = {.a = s->a, .db = s->db, .c = &one, .err = s->err};

    one.more.version = version;
    return audit_note_change(&alone);
}

/* ---- the commands ---- */

static int change_settings(struct step *s, const struct command_audit_append *c,
                           struct log *l)
{
    const struct audit_settings *set = &c->settings;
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
    struct query q;
    bool found = false;
    int rc = log_get(s, &l);

    if (rc != 0 || upto <= l.base) {
        return rc;
    }
    q = step_query(s,
                   SQL("SELECT hash FROM audit WHERE number = ?1", U64(upto)));
    rc = QUERY_ROW(q, &found, TO(hash));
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

int apply_audit_append(struct step *s, const struct command_audit_append *c)
{
    struct log l;
    struct command_list rest = c->drafts;
    struct command_draft item;
    int rc;

    if (s->c->more.origin.partition != 0 &&
        s->c->more.origin.partition == s->a->partition) {
        return forget(s, s->c->more.origin.upto);
    }
    rc = audit_judge_origin(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = log_get(s, &l);
    if (rc == 0 && c->set) {
        rc = change_settings(s, c, &l);
    }
    while (rc == 0 && COMMAND_NEXT(&rest, &item)) {
        rc = log_add(s, &l, item.draft.p, item.draft.len);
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
    struct audit_entry e = {.kind = AUDIT_CUT,
                            .time_ms = audit_stamp_of(s->c).time_ms};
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

int apply_audit_checkpoint(struct step *s,
                           const struct command_audit_checkpoint *c)
{
    struct log l;
    bool same = false;
    int rc = log_get(s, &l);

    if (rc == 0) {
        rc = hash_is(s, c->point.number, c->point.hash, &same);
    }
    if (rc != 0 || !same) {
        s->status = rc == 0 ? ERR_PRECONDITION : 0;
        return rc;
    }
    rc = put_checkpoint(s, c->point.number, c->point.clock_ms, c->point.server,
                        c->point.hash, c->point.key, c->point.signature);
    if (rc == 0) {
        rc = cut(s, &l);
    }
    return rc == 0 ? log_set(s, &l) : rc;
}
