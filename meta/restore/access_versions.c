/* The ACLs of restored versions, and those that return (access_buckets.h). */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/db/query.h"
#include "meta/db/stage.h"
#include "meta/restore/access_buckets.h"
#include "meta/restore/access_source.h"
#include "meta/restore/losses.h"
#include "meta/restore/survivor.h"
#include "meta/restore/tally.h"
#include "meta/tables/objects/version_name.h"
#include "policy/acl.h"

/* It can be only the first attribute (store/documents/s3_attrs.h). */
#define ACL_ATTRIBUTE "godwit-acl"

/* The columns of a version. */
enum {
    BUCKET_NAME,
    BUCKET,
    KEY,
    SEQ,
    MODIFIED,
    ATTRS,
    TAGS,
    ETAG,
    FLAGS,
    NAME,
    IS_CURRENT
};

/* What another catalogue has of a version. */
struct later {
    struct buf attrs;
    bool is_current;
    bool differs; /* in its tags, or in its bytes, as after a reseal */
};

struct work {
    struct survivor made, source, heir, other; /* one partition of each */
    bool has_source, has_heir;
    struct meta_db *accepted; /* that of @heir or @other, or null */
    uint64_t source_as_of_ms;
    struct tally changed, closed, returned;
    struct err *err;
};

/* Returns the ACL in @attrs, which may be empty, and leaves @rest behind it. */
static struct command_bytes split(struct command_bytes attrs,
                                  struct command_bytes *rest)
{
    struct command_bytes acl = {};
    struct wire_reader in;

    wire_init(&in, attrs.p, attrs.len);
    get_u8(&in); /* the version */
    *rest = bytes_at(in.p, in.left);
    char *name = get_text(&in, attrs.len);
    if (name != nullptr && strcmp(name, ACL_ATTRIBUTE) == 0) {
        acl.p = get_blob(&in, attrs.len, &acl.len);
        *rest = bytes_at(in.p, in.left);
    }
    free(name);
    return acl;
}

/* Looks for the version @row in @db. Returns false if
 * it is missing or cannot be read; the version is then made private. */
static bool find(struct meta_db *db, sqlite3_stmt *row, struct later *out)
{
#define SAME_VERSION                                                       \
    " WHERE bucket = (SELECT id FROM bucket WHERE name = ?1) AND key = ?2" \
    " AND seq = ?3 AND modified = ?4"
    struct query q = sql_open(
        db, nullptr,
        SQL("SELECT attrs, true, tags, etag FROM version" SAME_VERSION
            " UNION ALL SELECT attrs, false, tags, etag FROM "
            "history" SAME_VERSION,
            TEXT(column_bytes(row, BUCKET_NAME)), BLOB(column_bytes(row, KEY)),
            U64(column_u64(row, SEQ)), U64(column_u64(row, MODIFIED))));
    const bool found = query_next(&q);

    if (found) {
        column_append(q.row, 0, &out->attrs);
        out->is_current = column_u64(q.row, 1) != 0;
        out->differs =
            !bytes_same(column_bytes(q.row, 2), column_bytes(row, TAGS)) ||
            !bytes_same(column_bytes(q.row, 3), column_bytes(row, ETAG));
    }
    query_close(&q);
    return found;
}

/* Appends @stored without the grants to others than its owner. */
static void make_private(struct command_bytes stored, struct buf *out)
{
    struct acl old = {}, only_owner = {};

    if (stored.len == 0 ||
        acl_decode(stored.p, stored.len, &old, nullptr) != 0 ||
        !acl_grants_others(&old, old.owner)) {
        buf_append(out, stored.p, stored.len); /* it grants nothing */
    } else {
        CHECK(acl_canned("private", old.owner, nullptr, &only_owner, nullptr) ==
              0);
        acl_encode(&only_owner, out);
    }
    acl_free(&only_owner);
    acl_free(&old);
}

static int write_acl(struct work *w, sqlite3_stmt *row,
                     struct command_bytes head, struct command_bytes acl,
                     struct command_bytes rest)
{
#define SET_ATTRS " SET attrs = ?4 WHERE bucket = ?1 AND key = ?2 AND seq = ?3"
    struct buf attrs = {}, key = {};

    put_bytes(&attrs, head.p, 1);
    if (acl.len > 0) {
        put_text(&attrs, ACL_ATTRIBUTE);
        put_blob(&attrs, acl.p, acl.len);
    }
    put_bytes(&attrs, rest.p, rest.len);
    column_append(row, KEY, &key);
    const struct sql_value bucket = U64(column_u64(row, BUCKET)),
                           seq = U64(column_u64(row, SEQ)),
                           name = BLOB(bytes_of_buf(&key)),
                           value = BLOB(bytes_of_buf(&attrs));
    int rc = sql_run(&w->made.db, w->err,
                     SQL("UPDATE version" SET_ATTRS, bucket, name, seq, value));
    if (rc == 0) {
        rc = sql_run(&w->made.db, w->err,
                     SQL("UPDATE history" SET_ATTRS, bucket, name, seq, value));
    }
    buf_free(&key);
    buf_free(&attrs);
    return rc;
}

static void add_path(struct tally *t, sqlite3_stmt *row)
{
    char *path = mem_printf("%s/%s", sqlite3_column_text(row, BUCKET_NAME),
                            sqlite3_column_text(row, KEY));

    tally_add(t, path);
    free(path);
}

/* @now is null if the other catalogue lacks the version. A version also returns
 * if that has it only behind a later one, or in another form. */
static bool stays(sqlite3_stmt *row, const struct later *now)
{
    return now != nullptr && !now->differs &&
           (now->is_current || column_u64(row, IS_CURRENT) == 0);
}

/* A source that nobody has accepted has versions that have returned, and lacks
 * some that were never deleted. */
static bool was_removed(struct work *w, sqlite3_stmt *row,
                        const struct later *now)
{
    struct later last = {};

    if (w->accepted == nullptr) {
        return !stays(row, now);
    }
    const bool was_there = find(w->accepted, row, &last) && stays(row, &last);
    buf_free(&last.attrs);
    return !was_there || (!stays(row, now) &&
                          column_u64(row, MODIFIED) <= w->source_as_of_ms);
}

static bool returns(struct work *w, sqlite3_stmt *row, const struct later *now)
{
    const uint64_t flags = column_u64(row, FLAGS);

    if ((flags & VERSION_IS_MARKER) != 0 || !was_removed(w, row, now)) {
        return false;
    }
    const struct ledger_id id = ledger_id_of_version(
        column_bytes(row, BUCKET_NAME), column_bytes(row, KEY),
        version_name_in_row(flags, column_u64(row, SEQ), column_u64(row, NAME)),
        column_u64(row, MODIFIED));
    return !(w->has_source && losses_was_erased(&w->source.db, id)) &&
           !(w->accepted != nullptr && losses_was_erased(w->accepted, id));
}

static int settle(struct work *w, sqlite3_stmt *row)
{
    const struct command_bytes attrs = column_bytes(row, ATTRS);
    struct command_bytes rest, ignored, now;
    const struct command_bytes then = split(attrs, &rest);
    struct later later = {};
    int rc = 0;

    const bool is_in_source = w->has_source && find(&w->source.db, row, &later);
    if (returns(w, row, is_in_source ? &later : nullptr)) {
        add_path(&w->returned, row);
    }
    const bool is_known =
        is_in_source ||
        (w->has_heir && column_u64(row, MODIFIED) > w->source_as_of_ms &&
         find(&w->heir.db, row, &later));
    if (is_known) {
        now = split(bytes_of_buf(&later.attrs), &ignored);
    } else {
        make_private(then, &later.attrs);
        now = bytes_of_buf(&later.attrs);
    }
    if (!bytes_same(then, now)) {
        if (is_known) {
            add_path(&w->changed, row);
        } else { /* it may have been erased, so its key is not shown */
            tally_add(&w->closed, nullptr);
        }
        rc = write_acl(w, row,
                       attrs.len > 0 ? attrs : bytes_of_buf(&later.attrs), now,
                       rest);
    }
    buf_free(&later.attrs);
    return rc;
}

static int settle_all(struct work *w)
{
#define VERSIONS(table, is_current)                                  \
    "SELECT b.name, bucket, key, seq, modified, attrs, tags, etag, " \
    "v.flags, v.name, " is_current " FROM " table                    \
    " v JOIN bucket b ON b.id = v.bucket"
    /* SQLite may show a changed row again, which then has nothing to change. */
    struct query q =
        sql_open(&w->made.db, w->err,
                 SQL(VERSIONS("version", "true") " UNION ALL " VERSIONS(
                     "history", "false")));

    while (query_next(&q)) {
        q.status = settle(w, q.row);
    }
    return query_close(&q) == 0 ? survivor_finish(&w->made, w->err) : q.status;
}

/* An open survivor may hold its database's lock, so none is opened twice. */
static struct meta_db *open_accepted(struct work *w,
                                     const struct access_source *source,
                                     unsigned partition)
{
    if (source->accepted == nullptr) {
        return nullptr;
    }
    if (w->has_heir && strcmp(source->accepted, source->heir) == 0) {
        return &w->heir.db;
    }
    return survivor_open_in(&w->other, source->accepted, partition, nullptr) ==
                   0
               ? &w->other.db
               : nullptr;
}

static int take_partition(struct work *w, const struct access_source *source,
                          const char *made, unsigned partition)
{
    int rc = survivor_edit(&w->made, made, partition, w->err);

    if (rc != 0) {
        return rc;
    }
    w->has_source =
        survivor_open_in(&w->source, source->dir, partition, nullptr) == 0;
    const bool is_dated =
        w->has_source && sql_number(&w->source.db, nullptr, &w->source_as_of_ms,
                                    SQL("SELECT as_of FROM restored")) == 0;
    w->has_heir =
        is_dated && source->heir != nullptr &&
        survivor_open_in(&w->heir, source->heir, partition, nullptr) == 0;
    w->accepted = is_dated ? open_accepted(w, source, partition) : nullptr;
    /* This partition of the source may have nothing that is later. */
    if (!w->has_source || !survivor_continues(&w->made, &w->source.db)) {
        rc = settle_all(w);
    }
    survivor_close(&w->other);
    survivor_close(&w->heir);
    survivor_close(&w->source);
    survivor_close(&w->made);
    return rc;
}

int access_versions_take(const struct access_source *source, const char *made,
                         unsigned partitions, bool *has_returning,
                         struct buf *report, struct err *err)
{
    struct work w = {.returned.names_max = TALLY_NAMES_OF_ACCESS, .err = err};
    int rc = 0;

    CHECK(source->dir != nullptr);
    stage_begin("comparing the ACLs of objects");
    for (unsigned i = 0; i < partitions && rc == 0; i++) {
        rc = take_partition(&w, source, made, i);
    }
    tally_print(&w.changed, "Versions that keep a later ACL", report);
    tally_print(&w.closed, "Versions that come back private", report);
    tally_print(&w.returned, "Versions that return, or get earlier tags back",
                report);
    *has_returning |= w.returned.count > 0;
    tally_free(&w.returned);
    tally_free(&w.changed);
    tally_free(&w.closed);
    return rc;
}
