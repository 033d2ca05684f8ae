#include "meta/tables/erasures/meta_erase.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "meta/apply/apply_step.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/meta_ledger.h"

/* ---- requests ---- */

#define ERASURES                                                       \
    "SELECT id, bucket, selector, key, version, field, value, reason," \
    " who, created, state, versions, keys, bytes, held, retained,"     \
    " until, digest, done, entry FROM erasure"

/* Reads the columns of ERASURES. */
static void erase_row(sqlite3_stmt *s, void *row)
{
    struct meta_erase *e = row;

    READ_ROW(s, TO(e->id), TO(e->bucket), TO(e->selector), TO(e->key),
             TO(e->version), TO(e->field), TO(e->value), TO(e->reason),
             TO(e->by), TO(e->created_ms), TO(e->state), TO(e->versions),
             TO(e->keys), TO(e->bytes), TO(e->held), TO(e->retained),
             TO(e->until_ms), TO(e->digest), TO(e->done_ms), TO(e->entry));
}

void meta_erase_free(struct meta_erase *e)
{
    free(e->bucket);
    free(e->key);
    free(e->field);
    free(e->value);
    free(e->reason);
    free(e->by);
    free(e->shares);
    free(e->places);
    *e = (struct meta_erase){.id = 0};
}

bool meta_erase_is_of_scope(const struct meta_erase *e)
{
    return e->selector == META_ERASE_PREFIX ||
           e->selector == META_ERASE_PATTERN;
}

struct key_scope meta_erase_scope(const struct meta_erase *e)
{
    if (e->selector == META_ERASE_SUBJECT || e->selector == META_ERASE_DEVICE) {
        return key_prefix("");
    }
    return (struct key_scope){e->key, e->selector == META_ERASE_PATTERN};
}

uint64_t meta_erase_place(struct meta *m, const struct meta_erase *e,
                          const char *key)
{
    unsigned i = meta_partition_number(meta_at_key(m, e->bucket, key));

    if (i == 0) {
        return e->version;
    }
    return e->places != NULL ? e->places[i - 1] : 0;
}

static void drop_erase(void *row)
{
    meta_erase_free(row);
}

void meta_erase_free_all(struct meta_erase *list, size_t count)
{
    ROWS_FREE(list, count, drop_erase);
}

/* ---- shares of other partitions ---- */

static void add_share(struct meta_erase *e, const struct meta_erase *share,
                      unsigned partition)
{
    uint8_t both[2 * META_ERASE_DIGEST], out[DIGEST_MAX];

    e->versions += share->versions;
    e->keys += share->keys;
    e->bytes += share->bytes;
    e->held += share->held;
    e->retained += share->retained;
    if (e->until_ms == 0 ||
        (share->until_ms != 0 && share->until_ms < e->until_ms)) {
        e->until_ms = share->until_ms;
    }
    e->shares[partition - 1] = share->entry;
    e->places[partition - 1] = share->version;
    e->unplaced = e->unplaced || (e->version != 0 && share->version == 0);
    memcpy(both, e->digest, META_ERASE_DIGEST);
    memcpy(both + META_ERASE_DIGEST, share->digest, META_ERASE_DIGEST);
    digest_of(DIGEST_SHA256, both, sizeof both, out);
    memcpy(e->digest, out, META_ERASE_DIGEST);
}

static int add_shares_of(struct meta *m, unsigned partition,
                         struct meta_erase *list, size_t count, struct err *err)
{
    struct meta *one = meta_partition(m, partition);
    struct meta_db *db;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        struct query q =
            sql_open(db, err, SQL(ERASURES " WHERE id = ?1", U64(list[i].id)));
        struct meta_erase share = {.id = 0};
        if (query_next(&q)) {
            erase_row(q.row, &share);
        }
        rc = query_close(&q);
        add_share(&list[i], &share, partition);
        meta_erase_free(&share);
    }
    meta_read_end(one, db);
    return rc;
}

/* The digest is that of the list, if all are in it. */
static int digest_list(struct meta *m, struct meta_erase *e, struct err *err)
{
    struct meta_erased *list = NULL;
    size_t count = 0;
    int rc = e->versions <= META_ERASE_LISTED_MAX
                 ? meta_erased_list(m, e->id, &list, &count, err)
                 : 0;

    if (rc == 0 && e->versions <= META_ERASE_LISTED_MAX) {
        memset(e->digest, 0, sizeof e->digest);
    }
    for (size_t i = 0; i < count; i++) {
        const struct command_erased item = {.key = bytes_of(list[i].key),
                                            .version = list[i].version,
                                            .how = list[i].how};
        erase_link(e->digest, &item, list[i].size_bytes, list[i].etag,
                   strlen(list[i].etag));
    }
    meta_erased_free(list, count);
    return rc;
}

/* Let the rows of the first partition be of all. */
static int add_shares(struct meta *m, bool digests, struct meta_erase *list,
                      size_t count, struct err *err)
{
    unsigned partitions = meta_partitions(m);
    int rc = 0;

    for (size_t i = 0; i < count && partitions > 1; i++) {
        list[i].shares = mem_calloc(partitions - 1, sizeof *list[i].shares);
        list[i].places = mem_calloc(partitions - 1, sizeof *list[i].places);
    }
    for (unsigned p = 1; p < partitions && count > 0 && rc == 0; p++) {
        rc = add_shares_of(m, p, list, count, err);
    }
    for (size_t i = 0; i < count && partitions > 1 && digests && rc == 0; i++) {
        rc = digest_list(m, &list[i], err);
    }
    return rc;
}

#define WITH_DIGESTS true

_Static_assert(META_ERASE_RUNNING == 1 && META_ERASE_BLOCKED == 2 &&
                   META_ERASE_DONE == 3 && META_ERASE_INTERIM == 7,
               "a partial index needs them in the statements below");

static int list_of(struct meta *m, bool digests, struct sql sql,
                   struct meta_erase **out, size_t *count, struct err *err)
{
    int rc =
        QUERY_ROWS(meta_query(m, err, sql), erase_row, drop_erase, out, count);

    if (rc == 0 && (rc = add_shares(m, digests, *out, *count, err)) != 0) {
        meta_erase_free_all(*out, *count);
        *out = NULL;
        *count = 0;
    }
    return rc;
}

int meta_erase_list(struct meta *m, uint64_t after, size_t max,
                    struct meta_erase **out, size_t *count, struct err *err)
{
    return list_of(m, WITH_DIGESTS,
                   SQL(ERASURES " WHERE id > ?1 AND selector <> 7"
                                " ORDER BY id LIMIT ?2",
                       U64(after), U64(max)),
                   out, count, err);
}

int meta_erase_pending(struct meta *m, uint64_t after, size_t max,
                       struct meta_erase **out, size_t *count, struct err *err)
{
    return list_of(m, !WITH_DIGESTS,
                   SQL(ERASURES " WHERE state IN (1, 2) AND id > ?1"
                                " ORDER BY id LIMIT ?2",
                       U64(after), U64(max)),
                   out, count, err);
}

int meta_erase_running(struct meta *m, uint64_t after, size_t max,
                       struct meta_erase **out, size_t *count, struct err *err)
{
    return list_of(m, !WITH_DIGESTS,
                   SQL(ERASURES " INDEXED BY erasure_running WHERE state = 1"
                                " AND id > ?1 ORDER BY id LIMIT ?2",
                       U64(after), U64(max)),
                   out, count, err);
}

/* A bucket's id contains the entry of the log that has created it. */
static_assert(META_IDS_PER_ENTRY == 1024);
#define OF_FORMER_BUCKET                                           \
    "EXISTS (SELECT 1 FROM bucket b WHERE b.name = erasure.bucket" \
    " AND erasure.entry BETWEEN 1 AND b.id / 1024 - 1)"

int meta_erase_date(struct meta *m, uint64_t request, uint64_t modified_ms,
                    struct meta_erase_date *out, struct err *err)
{
    struct query q = meta_query_as(
        meta_first(m), READ_LOCAL, err,
        SQL("SELECT created, " OF_FORMER_BUCKET " FROM erasure WHERE id = ?1",
            U64(request)));

    *out = (struct meta_erase_date){.earliest_ms = modified_ms};
    return QUERY_ROW(q, nullptr, TO(out->earliest_ms), TO(out->is_former));
}

int meta_erase_of_bucket(struct meta *m, const char *bucket, uint64_t since_ms,
                         struct meta_erase **out, size_t *count,
                         struct err *err)
{
    return list_of(m, !WITH_DIGESTS,
                   SQL(ERASURES " WHERE bucket = ?1 AND selector <> ?2"
                                " AND state <= 3 AND max(created, done) >= ?3"
                                " AND NOT " OF_FORMER_BUCKET,
                       STRING(bucket), U64(META_ERASE_POLICY), U64(since_ms)),
                   out, count, err);
}

static int get_row(struct meta *m, uint64_t id, struct meta_erase *out,
                   struct err *err)
{
    struct meta_erase *list = NULL;
    size_t count = 0;
    int rc = list_of(m, WITH_DIGESTS,
                     SQL(ERASURES " WHERE id = ?1 AND state > 0", U64(id)),
                     &list, &count, err);

    if (rc == 0 && count == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no erasure %llu",
                     (unsigned long long)id);
    }
    if (rc == 0) {
        *out = list[0];
    }
    free(list);
    return rc;
}

/* Turns @request into its interim receipt, whose row is @result. */
static void take_result(struct meta_erase *request, struct meta_erase *result)
{
    uint64_t *shares = request->shares;

    request->interim_of = request->id;
    request->id = result->id;
    request->state = result->state;
    request->versions = result->versions;
    request->keys = result->keys;
    request->bytes = result->bytes;
    request->held = result->held;
    request->retained = result->retained;
    request->until_ms = result->until_ms;
    memcpy(request->digest, result->digest, sizeof request->digest);
    request->done_ms = result->done_ms;
    request->entry = result->entry;
    request->shares = result->shares;
    result->shares = shares;
}

int meta_erase_get(struct meta *m, uint64_t id, struct meta_erase *out,
                   struct err *err)
{
    struct meta_erase row = {.id = 0};
    int rc = get_row(m, id, &row, err);

    if (rc != 0) {
        return rc;
    }
    if (row.selector != META_ERASE_INTERIM) {
        *out = row;
        return 0;
    }
    rc = get_row(m, row.version, out, err);
    if (rc == 0) {
        take_result(out, &row);
    }
    meta_erase_free(&row);
    return rc;
}

int meta_erase_interim(struct meta *m, uint64_t request, uint64_t *id,
                       uint64_t *versions, struct err *err)
{
    int rc = query_number(
        meta_query(m, err,
                   SQL("SELECT max(id) FROM erasure INDEXED BY erasure_interim"
                       " WHERE selector = 7 AND version = ?1 AND state = 3",
                       U64(request))),
        id);

    *versions = 0;
    if (rc != 0 || *id == 0) {
        return rc;
    }
    return meta_sum(
        m, false, err, versions,
        SQL("SELECT versions FROM erasure WHERE id = ?1", U64(*id)));
}

/* ---- what was erased ---- */

/* An interim receipt lists the beginning of its request's list. */
#define LISTED_BY                                                         \
    " FROM erasure r CROSS JOIN erased d WHERE r.id = ?1 AND d.request =" \
    " iif(r.selector = 7, r.version, r.id) AND d.n < r.versions"

static void erased_row(sqlite3_stmt *s, void *row)
{
    struct meta_erased *e = row;

    READ_ROW(s, TO(e->key), TO(e->version), TO(e->size_bytes), TO(e->etag),
             TO(e->how));
}

static void drop_erased(void *row)
{
    free(((struct meta_erased *)row)->key);
}

void meta_erased_free(struct meta_erased *list, size_t count)
{
    ROWS_FREE(list, count, drop_erased);
}

static int by_key(const void *a, const void *b)
{
    const struct meta_erased *x = a, *y = b;
    int order = strcmp(x->key, y->key);

    return order != 0 ? order
                      : (x->version < y->version) - (x->version > y->version);
}

int meta_erased_list(struct meta *m, uint64_t id, struct meta_erased **out,
                     size_t *count, struct err *err)
{
    struct meta_erased *list = NULL;
    unsigned partitions = meta_partitions(m);
    size_t n = 0;
    int rc = 0;

    for (unsigned i = 0; i < partitions && rc == 0; i++) {
        struct query q =
            meta_query(meta_partition(m, i), err,
                       SQL("SELECT d.key, d.version, size, etag, how" LISTED_BY
                           " ORDER BY n",
                           U64(id)));

        rc = QUERY_MORE_ROWS(q, erased_row, drop_erased, &list, &n);
    }
    if (rc != 0) {
        return rc;
    }
    if (partitions > 1 && n > 1) {
        qsort(list, n, sizeof *list, by_key);
    }
    while (n > META_ERASE_LISTED_MAX) {
        free(list[--n].key);
    }
    *out = list;
    *count = n;
    return 0;
}

int meta_erased_find(struct meta *m, const char *bucket, struct meta_erased *e,
                     uint64_t *request, struct err *err)
{
    struct query q = meta_query_as(
        meta_at_key(m, bucket, e->key), READ_LOCAL, err,
        SQL("SELECT d.size, d.etag, d.how, r.id FROM erased d"
            " INDEXED BY erased_by_key CROSS JOIN erasure r ON r.id = d.request"
            " WHERE d.key = ?1 AND d.version = ?2 AND r.bucket = ?3",
            STRING_BLOB(e->key), U64(e->version), STRING(bucket)));
    bool found;
    int rc = QUERY_ROW(q, &found, TO(e->size_bytes), TO(e->etag), TO(e->how),
                       TO(*request));

    return rc != 0 || found ? rc : ERR_NOT_FOUND;
}

int meta_erased_may_have(struct meta *m, const struct meta_erase *e,
                         const char *key, bool *has, struct err *err)
{
    int rc = query_has(meta_query(meta_at_key(m, e->bucket, key), err,
                                  SQL("SELECT 1" LISTED_BY " AND d.key = ?2",
                                      U64(e->id), STRING_BLOB(key))),
                       has);

    *has |= e->versions > META_ERASE_LISTED_MAX;
    return rc;
}

int meta_has_erasures(struct meta *m, const char *bucket, bool *has,
                      struct err *err)
{
    struct query q = meta_query(
        meta_first(m), err,
        SQL("SELECT 1 FROM erasure WHERE bucket = ?1", STRING(bucket)));

    return query_has(q, has);
}

#define LEFT_FAMILIES                                          \
    " FROM erasure o CROSS JOIN erased_copy c WHERE o.id = ?1" \
    " AND c.request = iif(o.selector = 7, o.version, o.id)"

/* Within the list, its marks count, because a restore brings back only those,
 * and earlier releases have nothing else. */
int meta_erased_shared(struct meta *m, uint64_t id, struct meta_shared *out,
                       struct err *err)
{
    const struct sql_value shared = U64(META_ERASED_SHARED);
    const struct sql_value listed = U64(META_ERASE_LISTED_MAX);
    int rc = meta_sum(m, false, err, &out->count,
                      SQL("SELECT (SELECT count(*)" LISTED_BY " AND how = ?2)"
                          " + (SELECT count(*)" LEFT_FAMILIES
                          " AND c.n >= ?3 AND c.n < o.versions)",
                          U64(id), shared, listed));

    out->then_erased = 0;
    if (rc != 0 || out->count == 0) {
        return rc;
    }
    return meta_sum(
        m, false, err, &out->then_erased,
        SQL("SELECT count(DISTINCT c.n)" LEFT_FAMILIES
            " AND c.last < o.versions"
            " AND (c.n >= ?3 OR EXISTS (SELECT 1 FROM erased d"
            " WHERE d.request = c.request AND d.n = c.n AND d.how = ?2))",
            U64(id), shared, listed));
}

static void copy_row(sqlite3_stmt *s, void *row)
{
    struct meta_copy_name *c = row;

    READ_ROW(s, TO(c->bucket), TO(c->key));
}

static void copy_drop(void *row)
{
    struct meta_copy_name *c = row;

    free(c->bucket);
    free(c->key);
}

int meta_erased_copies(struct meta *m, uint64_t id, size_t max, bool *is_known,
                       struct meta_copy_name **out, size_t *count,
                       struct err *err)
{
    uint64_t records;
    int rc = meta_sum(m, false, err, &records,
                      SQL("SELECT count(*)" LEFT_FAMILIES, U64(id)));

    if (rc != 0) {
        return rc;
    }
    *is_known = records > 0;
    *out = nullptr;
    *count = 0;
    for (unsigned i = 0;
         *is_known && i < meta_partitions(m) && *count < max && rc == 0; i++) {
        struct query q = meta_query(
            meta_partition(m, i), err,
            SQL("WITH f AS (SELECT c.family" LEFT_FAMILIES "),"
                " b AS (SELECT id FROM body WHERE id IN f"
                " UNION SELECT body FROM twin WHERE family IN f),"
                " v AS (SELECT bucket, key FROM version WHERE body IN b"
                " UNION ALL SELECT bucket, key FROM history WHERE body IN b"
                " LIMIT (SELECT ifnull(sum(refs), 0) FROM body WHERE id IN b))"
                " SELECT DISTINCT bucket.name, v.key FROM v"
                " CROSS JOIN bucket ON bucket.id = v.bucket LIMIT ?2",
                U64(id), U64(max - *count)));

        rc = QUERY_MORE_ROWS(q, copy_row, copy_drop, out, count);
    }
    return rc;
}

void meta_copy_names_free(struct meta_copy_name *list, size_t count)
{
    ROWS_FREE(list, count, copy_drop);
}

/* ---- who is clean ---- */

static void clean_row(sqlite3_stmt *s, void *row)
{
    struct meta_erase_clean *c = row;

    READ_ROW(s, TO(c->server), TO(c->upto));
}

int meta_erase_cleaned(struct meta *m, struct meta_erase_clean **out,
                       size_t *count, struct err *err)
{
    struct meta_erase_clean *list = NULL;
    size_t n = 0;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct query q =
            meta_query(meta_partition(m, i), err,
                       SQL("SELECT server, upto FROM erase_clean"));
        size_t from = n;

        rc = QUERY_MORE_ROWS(q, clean_row, NULL, &list, &n);
        for (; from < n; from++) {
            list[from].partition = i;
        }
    }
    if (rc == 0) {
        *out = list;
        *count = n;
    }
    return rc;
}
