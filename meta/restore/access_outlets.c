#include "meta/restore/access_outlets.h"

#include <string.h>

#include "base/check.h"
#include "meta/apply/apply_step.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/access_source.h"
#include "meta/restore/survivor.h"
#include "meta/restore/tally.h"
#include "meta/tables/events/event.h"

struct work {
    struct survivor source, heir; /* their first partitions */
    struct survivor made;         /* one partition at a time */
    bool has_heir;
    uint64_t source_as_of_ms;
    struct tally links, notifications, follows, remotes, targets;
    struct err *err;
};

/* Returns the catalogue that knows the fate of what was made at @made_ms. */
static struct meta_db *witness_of(struct work *w, uint64_t made_ms)
{
    return w->has_heir && made_ms > w->source_as_of_ms ? &w->heir.db
                                                       : &w->source.db;
}

/* The rows have a name first. Their sort reads all before one is changed. */
static int for_each(struct work *w, struct sql rows,
                    int (*fn)(struct work *w, struct step *s,
                              sqlite3_stmt *row))
{
    struct query q = sql_open(&w->made.db, w->err, rows);

    while (query_next(&q)) {
        const struct command c = {
            .type = COMMAND_BUCKET_CONFIG,
            .bucket = bytes_of((const char *)sqlite3_column_text(q.row, 0))};
        struct step s = {
            .a = &w->made.apply, .db = &w->made.db, .c = &c, .err = w->err};
        q.status = fn(w, &s, q.row);
        buf_free(&s.audit.detail);
    }
    return query_close(&q);
}

static const char *name_of(const struct step *s)
{
    return (const char *)s->c->bucket.p;
}

/* ---- the settings of buckets ---- */

enum { BUCKET_ID = 1, VALUE };
#define SETTINGS(kind)                                                       \
    SQL("SELECT name, id, value FROM bucket JOIN bucket_config ON bucket = " \
        "id WHERE kind = ?1 ORDER BY +name",                                 \
        U64(kind))

/* Appends the later value of the setting in @row. A bucket that is gone has
 * none. */
static int read_later(struct meta_db *db, const struct step *s,
                      sqlite3_stmt *row, enum meta_config_kind kind,
                      struct buf *out)
{
    const uint64_t id = column_u64(row, BUCKET_ID);
    bool has_bucket = false;
    const int rc =
        sql_has(db, s->err, &has_bucket,
                SQL("SELECT 1 FROM bucket WHERE id = ?1 AND name = ?2", U64(id),
                    TEXT(s->c->bucket)));

    return rc == 0 && has_bucket ? meta_config_append(db, id, kind, out, s->err)
                                 : rc;
}

static int configure(struct step *s, enum meta_config_kind kind,
                     struct command_bytes value)
{
    s->status = 0;
    return apply_bucket_config(
        s, &(struct command_bucket_config){
               .bucket = s->c->bucket, .kind = kind, .value = value});
}

/* The @later value may name a remote or a target that the restore loses. */
static int take_or_remove(struct step *s, enum meta_config_kind kind,
                          const struct buf *later)
{
    const int rc =
        configure(s, kind, later->len > 0 ? bytes_of_buf(later) : bytes_of(""));

    return rc == 0 && s->status != 0 ? configure(s, kind, bytes_of("")) : rc;
}

/* Their first number tracks progress too, so only its choices count. */
static bool is_same_link(struct command_bytes then, const struct buf *now)
{
    const size_t head = sizeof(uint64_t);

    CHECK(then.len > head);
    return now->len == then.len &&
           memcmp(then.p + head, now->data + head, then.len - head) == 0 &&
           ((command_link_flags(then.p) ^ command_link_flags(now->data)) &
            LINK_EXPIRY) == 0;
}

static int settle_link(struct work *w, struct step *s, sqlite3_stmt *row)
{
    const struct command_bytes value = column_bytes(row, VALUE);
    struct command_bytes remote;
    [[gnu::cleanup(buf_free)]] struct buf later = {};

    if (command_link_remote(value.p, value.len, &remote) == 0) {
        return 0; /* it leads nowhere */
    }
    struct meta_db *db = witness_of(w, command_link_since(value.p));
    const int rc = read_later(db, s, row, META_CONFIG_REPLICATION, &later);
    if (rc != 0 || is_same_link(value, &later)) {
        return rc;
    }
    tally_add(&w->links, name_of(s));
    return take_or_remove(s, META_CONFIG_REPLICATION, &later);
}

static bool has_rule(const struct buf *value, const struct event_rule *rule)
{
    struct event_rules rules;
    struct event_rule one;

    if (value->len == 0 || !event_rules_open(value->data, value->len, &rules)) {
        return false;
    }
    while (event_rules_next(&rules, &one)) {
        if ((rule->events & ~one.events) == 0 &&
            bytes_same(one.target, rule->target) &&
            bytes_same(one.prefix, rule->prefix) &&
            bytes_same(one.suffix, rule->suffix)) {
            return true;
        }
    }
    return false;
}

/* Gets the setting in @row as the witness of @rule has it. */
static int read_later_rules(struct work *w, const struct step *s,
                            sqlite3_stmt *row, const struct event_rule *rule,
                            struct buf *later)
{
    uint64_t created_ms = 0;
    const int rc = sql_number(
        s->db, w->err, &created_ms,
        SQL("SELECT max(t.created, b.created) FROM event_target t, bucket b"
            " WHERE t.name = ?1 AND b.id = ?2",
            TEXT(rule->target), U64(column_u64(row, BUCKET_ID))));

    buf_clear(later);
    return rc == 0 ? read_later(witness_of(w, created_ms), s, row,
                                META_CONFIG_NOTIFICATION, later)
                   : rc;
}

static int settle_notification(struct work *w, struct step *s,
                               sqlite3_stmt *row)
{
    const struct command_bytes value = column_bytes(row, VALUE);
    [[gnu::cleanup(buf_free)]] struct buf later = {};
    struct event_rules rules;
    struct event_rule rule;
    bool stays = true;
    int rc = 0;

    if (!event_rules_open(value.p, value.len, &rules)) {
        return 0; /* it leads nowhere */
    }
    while (rc == 0 && stays && event_rules_next(&rules, &rule)) {
        rc = read_later_rules(w, s, row, &rule, &later);
        stays = has_rule(&later, &rule);
    }
    if (rc != 0 || stays) {
        return rc;
    }
    tally_add(&w->notifications, name_of(s));
    return take_or_remove(s, META_CONFIG_NOTIFICATION, &later);
}

/* ---- remotes and targets ---- */

enum { CREATED = 1, FOLLOWED_REMOTE };

/* The name in @row is the path of the continuous backup. */
static int settle_follow(struct work *w, struct step *s, sqlite3_stmt *row)
{
    bool goes_on = false;
    const int rc = sql_has(
        witness_of(w, column_u64(row, CREATED)), w->err, &goes_on,
        SQL("SELECT 1 FROM follow WHERE path = ?1 AND remote = ?2",
            TEXT(s->c->bucket), TEXT(column_bytes(row, FOLLOWED_REMOTE))));

    if (rc != 0 || goes_on) {
        return rc;
    }
    tally_add(&w->follows, name_of(s));
    return apply_follow_stop(s, nullptr);
}

static int settle_remote(struct work *w, struct step *s, sqlite3_stmt *row)
{
    const struct command_bytes name = s->c->bucket;
    bool exists = false;
    const struct command_remote_remove c = {.name = name};
    int rc = sql_has(witness_of(w, column_u64(row, CREATED)), w->err, &exists,
                     SQL("SELECT 1 FROM remote WHERE name = ?1", TEXT(name)));

    if (rc != 0 || exists) {
        return rc;
    }
    rc = apply_remote_remove(s, &c);
    if (s->status == 0) {
        tally_add(&w->remotes, name_of(s));
    }
    return rc;
}

static int settle_target(struct work *w, struct step *s, sqlite3_stmt *row)
{
    const struct command_bytes name = s->c->bucket;
    bool exists = false;
    int rc =
        sql_has(witness_of(w, column_u64(row, CREATED)), w->err, &exists,
                SQL("SELECT 1 FROM event_target WHERE name = ?1", TEXT(name)));

    if (rc != 0 || exists) {
        return rc;
    }
    rc = apply_event_target_remove(s,
                                   &(struct command_event_target_remove){name});
    if (s->status == 0 && s->a->partition == 0) {
        tally_add(&w->targets, name_of(s));
    }
    return rc;
}

/* The remotes' marks stay, so a link notices if another store is at the
 * address. */
static int take_addresses(struct work *w)
{
#define MOVED " FROM remote WHERE name = ?1 AND (url, access_key) <> (?2, ?3)"
    static const char *const steps[][2] = {
        {"SELECT 0, name, url, access_key FROM remote",
         "DELETE FROM remote_ca WHERE remote IN (SELECT name" MOVED ")"},
        {"SELECT 0, name, url, access_key, ca FROM remote JOIN remote_ca ON "
         "remote = name",
         "INSERT INTO remote_ca SELECT name, ?4" MOVED},
        {"SELECT 0, name, url, access_key, secret, region FROM remote",
         "UPDATE remote SET url = ?2, access_key = ?3, secret = ?4, region = ?5"
         " WHERE name IN (SELECT name" MOVED ")"},
        {"SELECT 0, name, url, secret FROM event_target",
         "UPDATE event_target SET url = ?2, secret = ?3 WHERE name = ?1 AND "
         "url <> ?2"},
        /* The later continuous backup runs, unless its remote is lost. */
        {"SELECT 0, remote FROM follow WHERE remote <> ''",
         "UPDATE follow SET remote = '', author = x''"
         " WHERE ?1 IN (SELECT name FROM remote)"},
        {"SELECT 0, url, path, remote, author, since FROM follow",
         "UPDATE follow SET remote = ?3, author = ?4, since = ?5 WHERE url = ?1"
         " AND path = ?2 AND ?3 IN (SELECT name FROM remote)"}};
    int rc = 0;

    for (size_t i = 0; i < sizeof steps / sizeof steps[0] && rc == 0; i++) {
        rc = survivor_join(&w->source.db, steps[i][0], &w->made.db, steps[i][1],
                           nullptr, nullptr, w->err);
    }
    return rc;
}

/* ---- all of it ---- */

/* The other partitions get the settings of buckets from the first. */
static int settle_first(struct work *w)
{
    int rc = for_each(w, SETTINGS(META_CONFIG_REPLICATION), settle_link);

    if (rc != 0 || (rc = for_each(w, SETTINGS(META_CONFIG_NOTIFICATION),
                                  settle_notification)) != 0) {
        return rc;
    }
    rc = for_each(w,
                  SQL("SELECT path, since, remote FROM follow"
                      " WHERE remote <> '' ORDER BY +path"),
                  settle_follow);
    if (rc != 0) {
        return rc;
    }
    return for_each(w, SQL("SELECT name, created FROM remote ORDER BY +name"),
                    settle_remote);
}

static int settle_partition(struct work *w, const char *made,
                            unsigned partition)
{
    int rc = survivor_edit(&w->made, made, partition, w->err);

    if (rc == 0 && partition == 0) {
        rc = settle_first(w);
    }
    if (rc == 0) {
        rc = for_each(
            w, SQL("SELECT name, created FROM event_target ORDER BY +name"),
            settle_target);
    }
    if (rc == 0 && (rc = take_addresses(w)) == 0) {
        rc = survivor_finish(&w->made, w->err);
    }
    survivor_close(&w->made);
    return rc;
}

static void print(struct tally *t, const char *what, struct buf *report)
{
    tally_print(t, what, report);
    tally_free(t);
}

int access_outlets_take(const struct access_source *source, const char *made,
                        unsigned partitions, struct buf *report,
                        struct err *err)
{
    struct work w = {.links.names_max = TALLY_NAMES_OF_ACCESS, .err = err};

    CHECK(source->dir != nullptr);
    int rc = survivor_open_in(&w.source, source->dir, 0, err);
    if (rc != 0) {
        return rc;
    }
    rc = sql_number(&w.source.db, err, &w.source_as_of_ms,
                    SQL("SELECT as_of FROM restored"));
    w.has_heir = source->heir != nullptr &&
                 survivor_open_in(&w.heir, source->heir, 0, nullptr) == 0;
    for (unsigned i = 0; i < partitions && rc == 0; i++) {
        rc = settle_partition(&w, made, i);
    }
    survivor_close(&w.heir);
    survivor_close(&w.source);
    print(&w.links, "Buckets whose earlier link does not return", report);
    print(&w.notifications, "Buckets whose earlier notifications do not return",
          report);
    print(&w.follows, "Continuous backups that stay stopped", report);
    print(&w.remotes, "Remotes that stay removed", report);
    print(&w.targets, "Event targets that stay removed", report);
    return rc;
}
