/* Listings of versions: the current ones and the history, merged.
 *
 * Both tables are in the order of the listing, so two statements are stepped
 * side by side; what a delimiter hides is skipped by seeking both.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/replication/command_link.h"

/* One table under way. */
struct rows {
    struct query q; /* if it is closed: seek first */
    bool rest;      /* q gives but the rest of one key; then seek */
    bool end;       /* nothing more comes */
    bool have;      /* a row is at hand: */
    const uint8_t *key;
    size_t key_len;
    uint64_t seq;
};

struct walk {
    struct meta_db *db;
    const struct meta_list_query *q;
    uint64_t bucket;
    size_t prefix_len;
    struct list_position position;
    struct rows current, history;
    bool within; /* of key q->after, only versions under this: */
    uint64_t below;
    char *seen; /* a newer version of this key has gone by */
    size_t seen_len;
};

static void skip_all_with(struct walk *w, const void *p, size_t len)
{
    list_position_skip(&w->position, p, len);
    query_close(&w->current.q);
    query_close(&w->history.q);
    w->current = w->history = (struct rows){.have = false};
}

/* Goes on behind the key at hand in @t, which the pattern does not match. No
 * key of either table lies before it. */
static void skip_mismatch(struct walk *w, struct rows *t)
{
    query_close(t == &w->current ? &w->history.q : &w->current.q);
    list_position_seek(&w->position, w->q->pattern, t->key, t->key_len, &t->q);
    w->current = w->history = (struct rows){.have = false};
}

/* ---- where it begins ---- */

/* The number of the newest version of the key, and of its null version; 0 when
 * there is none (or it is older than all numbers). */
static int key_numbers(struct walk *w, const char *key, uint64_t *newest,
                       bool *has_null, uint64_t *null, struct err *err)
{
    static const enum version_lookup all[] = {LOOKUP_CURRENT, LOOKUP_NEWEST,
                                              LOOKUP_NULL};
    int rc = 0;

    *newest = 0;
    *null = 0;
    *has_null = false;
    for (size_t i = 0; i < sizeof all / sizeof all[0] && rc == 0; i++) {
        struct query q =
            lookup_version(w->db, err, all[i], w->bucket, key, strlen(key), 0);
        if (query_next(&q)) {
            uint64_t seq = column_u64(q.row, VERSION_COLUMN_SEQ);
            *newest = seq > *newest ? seq : *newest;
            if ((column_u64(q.row, VERSION_COLUMN_FLAGS) & VERSION_IS_NULL) !=
                0) {
                *has_null = true;
                *null = seq;
            }
        }
        rc = query_close(&q);
    }
    return rc;
}

/* Returns true, and sets w->below to its number, if the version
 * q->after_version is still there. */
static bool find_named(struct walk *w, int *rc, struct err *err)
{
    static const enum version_lookup all[] = {LOOKUP_CURRENT, LOOKUP_NUMBER,
                                              LOOKUP_NAME};
    bool found = false;

    for (size_t i = 0; i < sizeof all / sizeof all[0] && *rc == 0 && !found;
         i++) {
        struct query q =
            lookup_version(w->db, err, all[i], w->bucket, w->q->after,
                           strlen(w->q->after), w->q->after_version);
        if (query_next(&q)) {
            w->below = column_u64(q.row, VERSION_COLUMN_SEQ);
            found = w->q->after_version ==
                    version_name_in_row(column_u64(q.row, VERSION_COLUMN_FLAGS),
                                        w->below,
                                        column_u64(q.row, VERSION_COLUMN_NAME));
        }
        *rc = query_close(&q);
    }
    return found;
}

/* Sets w->below to the number that the version q->after_version had. A caller
 * that empties the bucket removes it before it asks for the next page. */
static int number_of_removed(struct walk *w, struct err *err)
{
    uint64_t name = w->q->after_version;
    uint64_t key = command_replica_key(w->q->after, strlen(w->q->after));
    /* The last condition is version_name_shared. */
    struct query q = sql_open(
        w->db, err,
        SQL("SELECT version FROM replica WHERE bucket = ?1 AND key = ?2"
            " AND site <> 0 AND version > 1 AND ?3 IN (origin, (1 << 61) +"
            " ((origin + (site & 0x0ffffffffffffc00)) & 0x0fffffffffffffff))",
            U64(w->bucket), U64(key), U64(name)));
    bool brought = query_next(&q);

    w->below = brought ? column_u64(q.row, 0) : name;
    if (query_close(&q) != 0 || brought || name < META_VERSION_SHARED) {
        return q.status;
    }
    q = lookup_bucket(w->db, err, w->q->bucket, strlen(w->q->bucket));
    if (query_next(&q)) {
        w->below = version_name_number(column_u64(q.row, 3), name);
    }
    return query_close(&q);
}

/* The columns of meta_versions_from. */
#define HISTORY                                                           \
    "SELECT key, size, modified, etag, attrs, seq, flags, tags, name, id" \
    " FROM history WHERE bucket = ?1"

static void seek(struct walk *w, struct rows *t, struct err *err)
{
    t->q = t == &w->current
               ? meta_versions_from(w->db, err, w->bucket, w->position.key,
                                    w->position.len)
               : sql_open(w->db, err,
                          SQL(HISTORY " AND key >= ?2 ORDER BY key, seq DESC",
                              U64(w->bucket),
                              BLOB_OF(w->position.key, w->position.len)));
}

/* Go on within the versions of q->after. When the null version, of which the
 * number is not known, is gone meanwhile, the key starts anew: something may be
 * shown twice, nothing is left out. */
static int start_behind_version(struct walk *w, struct err *err)
{
    const char *after = w->q->after;
    uint64_t newest, null;
    bool has_null;
    int rc = key_numbers(w, after, &newest, &has_null, &null, err);

    if (rc == 0 && w->q->after_version != META_VERSION_NULL &&
        !find_named(w, &rc, err) && rc == 0) {
        rc = number_of_removed(w, err);
    }
    if (rc != 0) {
        return rc;
    }
    list_position_set(&w->position, after, strlen(after));
    if (w->q->after_version == META_VERSION_NULL) {
        if (!has_null) {
            return 0;
        }
        w->below = null;
    }
    w->within = true;
    if (newest >= w->below) {
        w->seen = mem_strdup(after);
        w->seen_len = strlen(after);
    }
    w->history.rest = true;
    w->history.q =
        sql_open(w->db, err,
                 SQL(HISTORY " AND key = ?2 AND seq < ?3 ORDER BY seq DESC",
                     U64(w->bucket), STRING_BLOB(after), U64(w->below)));
    seek(w, &w->current, err);
    list_position_step(&w->position); /* where the history goes on */
    return w->history.q.status != 0 ? w->history.q.status : w->current.q.status;
}

/* ---- stepping ---- */

/* See that the next row of the table, if any, is at hand. */
static int fill(struct walk *w, struct rows *t, struct err *err)
{
    bool found;

    if (t->have || t->end) {
        return 0;
    }
    if (t->q.row == NULL) {
        seek(w, t, err);
    }
    found = query_next(&t->q);
    if (!found && t->rest && query_close(&t->q) == 0) {
        t->rest = false;
        seek(w, t, err);
        found = query_next(&t->q);
    }
    if (!found) {
        t->end = true; /* to step again would begin anew */
        return t->q.status;
    }
    t->key = sqlite3_column_blob(t->q.row, 0);
    t->key_len = (size_t)sqlite3_column_bytes(t->q.row, 0);
    t->seq = column_u64(t->q.row, 5);
    t->have = t->key_len >= w->prefix_len &&
              (!w->q->exact || t->key_len == w->prefix_len) &&
              memcmp(t->key, w->q->prefix, w->prefix_len) == 0;
    t->end = !t->have;
    return 0;
}

static int compare(const struct rows *a, const struct rows *b)
{
    size_t len = a->key_len < b->key_len ? a->key_len : b->key_len;
    int c = len > 0 ? memcmp(a->key, b->key, len) : 0;

    return c != 0 ? c : (a->key_len > b->key_len) - (a->key_len < b->key_len);
}

static bool is_key(const struct rows *t, const char *key, size_t len)
{
    return t->key_len == len && memcmp(t->key, key, len) == 0;
}

/* The table whose row is next; NULL at the end. */
static int next(struct walk *w, struct rows **out, struct err *err)
{
    struct rows *a = &w->current, *b = &w->history;
    int rc = 0;

    *out = NULL;
    if (w->position.end) {
        return 0;
    }
    do {
        rc = fill(w, a, err);
        /* Shown on the page before, if it is not newly the current one. */
        if (rc == 0 && a->have && w->within && a->seq >= w->below &&
            is_key(a, w->q->after, strlen(w->q->after))) {
            a->have = false;
        } else {
            break;
        }
    } while (rc == 0);
    if (rc == 0) {
        rc = fill(w, b, err);
    }
    if (rc == 0 && (a->have || b->have)) {
        *out = a->have && (!b->have || compare(a, b) <= 0) ? a : b;
    }
    return rc;
}

static int take(struct walk *w, struct rows *t, struct meta_list_entry *e,
                struct err *err)
{
    uint64_t flags = column_u64(t->q.row, 6);

    e->name = mem_strndup((const char *)t->key, t->key_len);
    e->size_bytes = column_u64(t->q.row, 1);
    e->modified_ms = column_u64(t->q.row, 2);
    column_text(t->q.row, 3, e->etag, META_ETAG_MAX);
    e->attrs = meta_column_bytes(t->q.row, 4, &e->attrs_len);
    if (w->q->with_tags) {
        e->tags = meta_column_bytes(t->q.row, 7, &e->tags_len);
    }
    e->version = version_name_in_row(flags, t->seq, column_u64(t->q.row, 8));
    if (version_name_is_hashed(e->version)) {
        e->id = meta_column_text(t->q.row, 9);
    }
    e->order = t->seq;
    e->is_replica = (flags & VERSION_IS_REPLICA) != 0;
    e->is_marker = (flags & VERSION_IS_MARKER) != 0;
    e->is_latest = w->seen == NULL || !is_key(t, w->seen, w->seen_len);
    if (e->is_latest) {
        free(w->seen);
        w->seen = mem_strndup((const char *)t->key, t->key_len);
        w->seen_len = t->key_len;
    }
    t->have = false;
    return w->q->whole ? 0 : meta_list_hide_erased(w->db, e->version, e, err);
}

static int collect(struct walk *w, struct meta_list *list, struct err *err)
{
    struct rows *t;
    int rc = 0;

    while (rc == 0 && (rc = next(w, &t, err)) == 0 && t != NULL) {
        struct meta_list_entry *e;
        size_t common = meta_common_prefix(w->q, t->key, t->key_len);
        if (list_pattern_misses(w->q->pattern, t->key, t->key_len)) {
            skip_mismatch(w, t);
            continue;
        }
        if (list->count == w->q->max) {
            list->truncated = true;
            break;
        }
        e = &list->entries[list->count++];
        if (common > 0) {
            e->is_prefix = true;
            e->name = mem_strndup((const char *)t->key, common);
            skip_all_with(w, e->name, common);
        } else {
            rc = take(w, t, e, err);
        }
    }
    return rc;
}

int meta_list_versions_on(struct meta_db *db, const struct meta_list_query *q,
                          struct meta_list *out, struct err *err)
{
    struct walk w = {.db = db, .q = q, .prefix_len = strlen(q->prefix)};
    struct meta_list list = {0};
    int rc = meta_read_bucket(db, q->bucket, &w.bucket, err);

    CHECK(q->max > 0);
    if (rc == 0 && list_position_start(&w.position, q) &&
        q->after_version != META_VERSION_CURRENT) {
        rc = start_behind_version(&w, err);
    }
    if (rc == 0) {
        list.entries = mem_calloc(q->max, sizeof *list.entries);
        rc = collect(&w, &list, err);
    }
    query_close(&w.current.q);
    query_close(&w.history.q);
    free(w.seen);
    if (rc != 0) {
        meta_list_free(&list);
        return rc;
    }
    *out = list;
    return 0;
}

int meta_list_versions(struct meta *m, const struct meta_list_query *q,
                       struct meta_list *out, struct err *err)
{
    return meta_list_all(m, q, meta_list_versions_on, out, err);
}
