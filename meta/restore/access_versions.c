/* The ACLs of restored versions (access_buckets.h). */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/db/query.h"
#include "meta/db/stage.h"
#include "meta/restore/access_buckets.h"
#include "meta/restore/access_source.h"
#include "meta/restore/survivor.h"
#include "meta/restore/tally.h"
#include "policy/acl.h"

/* It can be only the first attribute (store/documents/s3_attrs.h). */
#define ACL_ATTRIBUTE "godwit-acl"

enum { BUCKET_NAME, BUCKET, KEY, SEQ, MODIFIED, ATTRS }; /* of a version */

struct work {
    struct survivor made, source, heir; /* one partition of each */
    bool has_source, has_heir;
    uint64_t source_as_of_ms;
    struct tally changed, closed;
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

/* Appends the attributes of the version @row in @db to @out. Returns false if
 * they are missing or cannot be read; the version is then made private. */
static bool find(struct meta_db *db, sqlite3_stmt *row, struct buf *out)
{
#define SAME_VERSION                                                       \
    " WHERE bucket = (SELECT id FROM bucket WHERE name = ?1) AND key = ?2" \
    " AND seq = ?3 AND modified = ?4"
    struct query q = sql_open(
        db, nullptr,
        SQL("SELECT attrs FROM version" SAME_VERSION
            " UNION ALL SELECT attrs FROM history" SAME_VERSION,
            TEXT(column_bytes(row, BUCKET_NAME)), BLOB(column_bytes(row, KEY)),
            U64(column_u64(row, SEQ)), U64(column_u64(row, MODIFIED))));
    const bool found = query_next(&q);

    if (found) {
        column_append(q.row, 0, out);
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

static int settle(struct work *w, sqlite3_stmt *row)
{
    const struct command_bytes attrs = column_bytes(row, ATTRS);
    struct command_bytes rest, ignored, now;
    const struct command_bytes then = split(attrs, &rest);
    struct buf later = {};
    int rc = 0;

    const bool is_known =
        (w->has_source && find(&w->source.db, row, &later)) ||
        (w->has_heir && column_u64(row, MODIFIED) > w->source_as_of_ms &&
         find(&w->heir.db, row, &later));
    if (is_known) {
        now = split(bytes_of_buf(&later), &ignored);
    } else {
        make_private(then, &later);
        now = bytes_of_buf(&later);
    }
    if (!bytes_same(then, now)) {
        char *name = mem_printf("%s/%s", sqlite3_column_text(row, BUCKET_NAME),
                                sqlite3_column_text(row, KEY));
        /* A deleted version may have been erased, so its key is not shown. */
        tally_add(is_known ? &w->changed : &w->closed,
                  is_known ? name : nullptr);
        free(name);
        rc = write_acl(w, row, attrs.len > 0 ? attrs : bytes_of_buf(&later),
                       now, rest);
    }
    buf_free(&later);
    return rc;
}

static int settle_all(struct work *w)
{
#define VERSIONS(table)                                            \
    "SELECT b.name, bucket, key, seq, modified, attrs FROM " table \
    " v"                                                           \
    " JOIN bucket b ON b.id = v.bucket"
    /* SQLite may show a changed row again, which then has nothing to change. */
    struct query q =
        sql_open(&w->made.db, w->err,
                 SQL(VERSIONS("version") " UNION ALL " VERSIONS("history")));

    while (query_next(&q)) {
        q.status = settle(w, q.row);
    }
    return query_close(&q) == 0 ? survivor_finish(&w->made, w->err) : q.status;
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
    w->has_heir =
        w->has_source && source->heir != nullptr &&
        sql_number(&w->source.db, nullptr, &w->source_as_of_ms,
                   SQL("SELECT as_of FROM restored")) == 0 &&
        survivor_open_in(&w->heir, source->heir, partition, nullptr) == 0;
    /* This partition of the source may have nothing that is later. */
    if (!w->has_source || !survivor_continues(&w->made, &w->source.db)) {
        rc = settle_all(w);
    }
    survivor_close(&w->heir);
    survivor_close(&w->source);
    survivor_close(&w->made);
    return rc;
}

int access_versions_take(const struct access_source *source, const char *made,
                         unsigned partitions, struct buf *report,
                         struct err *err)
{
    struct work w = {.err = err};
    int rc = 0;

    CHECK(source->dir != nullptr);
    stage_begin("comparing the ACLs of objects");
    for (unsigned i = 0; i < partitions && rc == 0; i++) {
        rc = take_partition(&w, source, made, i);
    }
    tally_print(&w.changed, "Versions that keep a later ACL", report);
    tally_print(&w.closed, "Versions that come back private", report);
    tally_free(&w.changed);
    tally_free(&w.closed);
    return rc;
}
