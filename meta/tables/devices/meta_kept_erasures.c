#include "meta/tables/devices/meta_kept_erasures.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/devices/apply_fetch.h"
#include "meta/tables/devices/command_device.h"

_Static_assert(META_ERASE_PREFIX == 3 && META_ERASE_SUBJECT == 4 &&
                   META_ERASE_DEVICE == 5 && META_ERASE_PATTERN == 8,
               "in CONCERNS");

/* Its arguments are SQL expressions, of which @key and @prefix are blobs. It
 * passes every pattern, which is_apart then decides. */
/* clang-format off */
#define STARTS(whole, part) \
    "(length(" part ") = 0 OR substr(" whole ", 1, length(" part ")) = " part ")"
#define CONCERNS(selector, key, value, device, prefix)                \
    "(" selector " IN (4, 8) OR (" selector " = 5 AND " value " = " device ")" \
    " OR (" selector " <= 3 AND " STARTS(key, prefix) ")"             \
    " OR (" selector " = 3 AND " STARTS(prefix, key) "))"

#define FORMER(member) "json_extract(f.value, '$." member "')"
#define FORMER_PREFIX "CAST(" FORMER("prefix") " AS BLOB)"

#define ERASURES_OF_DEVICE                                                \
    "SELECT id, created, selector, bucket, key, field, value FROM erasure e" \
    " WHERE id > ?1 AND id <= ?2 AND (state = ?4) = ?5 AND (bucket = ?3 AND " \
    CONCERNS("selector", "key", "value", "?6", "CAST(?7 AS BLOB)")        \
    " OR EXISTS (SELECT 1 FROM json_each(?8, '$.handover.former') f WHERE " \
    FORMER("bucket") " = e.bucket AND "                                   \
    CONCERNS("e.selector", "e.key", "e.value", "?6", FORMER_PREFIX) "))"  \
    " ORDER BY id"

/* A rule that has ended stays among the holdings while it has objects. */
#define HOLDS "json_array_length(holdings, '$.rules') > 0"
#define KEEPERS_OF_ERASURE                                                \
    "SELECT name, settings, ifnull(mark, ''), state = ?1, report,"        \
    " iif(EXISTS (SELECT 1 FROM " SQL_DEVICE_FORMER "), '',"              \
    " ifnull(" SQL_DEVICE_SETTING("prefix") ", '')) FROM device"          \
    " LEFT JOIN device_report USING (number)"                             \
    " LEFT JOIN device_kept USING (number) WHERE number <> 0 AND (("      \
    SQL_DEVICE_SETTING("policy.keeps") " IS 1 OR " HOLDS ") AND "         \
    SQL_DEVICE_SETTING("bucket") " = ?2 AND "                             \
    CONCERNS("?3", "CAST(?4 AS BLOB)", "?5", "name",                      \
             "CAST(ifnull(" SQL_DEVICE_SETTING("prefix") ", '') AS BLOB)") \
    " OR EXISTS (SELECT 1 FROM " SQL_DEVICE_FORMER " f WHERE ("           \
    FORMER("keeps") " OR " HOLDS ") AND " FORMER("bucket") " = ?2 AND "   \
    CONCERNS("?3", "CAST(?4 AS BLOB)", "?5", "name", FORMER_PREFIX) "))"  \
    " ORDER BY name"
/* clang-format on */

static bool is_apart(const struct meta_erase *e, const char *prefix)
{
    return e->selector == META_ERASE_PATTERN &&
           !key_scope_overlaps(key_pattern(e->key), key_prefix(prefix));
}

int meta_newest_erasure_local(struct meta *m, uint64_t *id, struct err *err)
{
    struct query q =
        meta_query_as(m, READ_LOCAL, err, SQL("SELECT max(id) FROM erasure"));

    return QUERY_ROW(q, NULL, TO(*id));
}

static void selection_row(sqlite3_stmt *s, void *row)
{
    struct meta_erase *e = row;

    READ_ROW(s, TO(e->id), TO(e->created_ms), TO(e->selector), TO(e->bucket),
             TO(e->key), TO(e->field), TO(e->value));
}

static void selection_drop(void *row)
{
    meta_erase_free(row);
}

int meta_later_erasures_local(struct meta *m, uint64_t after, size_t max,
                              struct meta_erase **out, size_t *count,
                              struct err *err)
{
    struct query rows = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT id, created, selector, bucket, key, field, value"
            " FROM erasure WHERE id > ?1 ORDER BY id LIMIT ?2",
            U64(after), U64(max)));

    return QUERY_ROWS(rows, selection_row, selection_drop, out, count);
}

int meta_device_erasures_local(struct meta *m,
                               const struct meta_erasures_query *q,
                               struct meta_erase **out, size_t *count,
                               struct err *err)
{
    struct query rows = meta_query_as(
        m, READ_LOCAL, err,
        SQL(ERASURES_OF_DEVICE, U64(q->after), U64(q->upto), STRING(q->bucket),
            U64(META_ERASE_CANCELLED), U64(q->cancelled), STRING(q->device),
            STRING(q->prefix),
            STRING(q->settings != nullptr ? q->settings : "{}")));
    struct meta_erase *list = nullptr;
    size_t n = 0;

    while (n < q->max && query_next(&rows)) {
        struct meta_erase e = {};

        selection_row(rows.row, &e);
        if (is_apart(&e, meta_erasures_prefix(q))) {
            meta_erase_free(&e);
            continue;
        }
        list = array_grow(list, n, sizeof e);
        list[n++] = e;
    }
    int rc = query_close(&rows);

    if (rc != 0) {
        meta_erase_free_all(list, n);
        return rc;
    }
    *out = list;
    *count = n;
    return 0;
}

int meta_store_policy_local(struct meta *m, const char *bucket, struct buf *out,
                            struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT value FROM bucket_config WHERE kind = ?2"
            " AND bucket = (SELECT id FROM bucket WHERE name = ?1)",
            STRING(bucket), U64(META_CONFIG_STORE_POLICY)));

    if (query_next(&q)) {
        const struct command_bytes value = column_bytes(q.row, 0);

        buf_append(out, value.p, value.len);
    }
    return query_close(&q);
}

int meta_keepers_each(struct meta *m, const struct meta_erase *e,
                      void (*fn)(void *arg, const struct meta_keeper *keeper),
                      void *arg, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL(KEEPERS_OF_ERASURE, U64(META_DEVICE_REVOKED), STRING(e->bucket),
            U64(e->selector), STRING(e->key), STRING(e->value)));

    while (query_next(&q)) {
        struct meta_keeper k = {.name = NULL};

        READ_ROW(q.row, TO(k.name), TO(k.settings), TO(k.mark), TO(k.revoked),
                 TO(k.report), TO(k.prefix));
        if (!is_apart(e, k.prefix)) {
            fn(arg, &k);
        }
        free(k.prefix);
        free(k.report);
        free(k.name);
        free(k.settings);
        free(k.mark);
    }
    return query_close(&q);
}
