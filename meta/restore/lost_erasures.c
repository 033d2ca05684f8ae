#include "meta/restore/lost_erasures.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/survivor.h"
#include "meta/tables/erasures/command_erase.h"

#define MAGIC 0x31414547u /* "GEA1" */
#define FILE_MAX ((size_t)1 << 31)

bool lost_erasure_is_whole(const struct lost_erasure *e)
{
    return e->request.state == META_ERASE_DONE &&
           e->request.selector != META_ERASE_VERSION &&
           e->request.selector != META_ERASE_POLICY;
}

static struct lost_erasure *add_request(struct lost_erasures *l)
{
    l->items = array_grow(l->items, l->count, sizeof *l->items);
    l->items[l->count] = (struct lost_erasure){.era = 0};
    return &l->items[l->count++];
}

static struct meta_erased *add_version(struct lost_erasure *e)
{
    e->erased = array_grow(e->erased, e->erased_count, sizeof *e->erased);
    e->erased[e->erased_count] = (struct meta_erased){.key = NULL};
    return &e->erased[e->erased_count++];
}

void lost_erasures_free(struct lost_erasures *l)
{
    for (size_t i = 0; i < l->count; i++) {
        meta_erase_free(&l->items[i].request);
        meta_erased_free(l->items[i].erased, l->items[i].erased_count);
    }
    free(l->items);
    *l = (struct lost_erasures){0};
}

/* ---- from a database ---- */

struct finding {
    struct lost_erasures *list;
    uint64_t era, *by_policy;
};

static bool take_request(void *arg, sqlite3_stmt *row)
{
    const struct finding *f = arg;
    struct lost_erasure *e;
    uint64_t unused;

    if (column_u64(row, 4) == META_ERASE_POLICY && f->by_policy != NULL) {
        ++*f->by_policy;
        return true;
    }
    e = add_request(f->list);
    e->era = f->era;
    READ_ROW(row, TO(unused), TO(e->request.id), TO(e->request.created_ms),
             TO(e->request.state), TO(e->request.selector),
             TO(e->request.version), TO(e->request.bucket), TO(e->request.key),
             TO(e->request.field), TO(e->request.value), TO(e->request.reason),
             TO(e->request.by));
    return true;
}

int lost_erasures_find(struct lost_erasures *l, struct meta_db *survivor,
                       uint64_t era, struct meta_db *replacement,
                       uint64_t *by_policy, struct err *err)
{
    struct finding f = {l, era, by_policy};

    /* The states 3 and 4 are the ended ones. */
    return survivor_join(
        survivor,
        "SELECT 0, id, created, state, selector, version, bucket, key, field,"
        " value, reason, who FROM erasure ORDER BY id",
        replacement != NULL ? replacement : survivor,
        replacement != NULL
            ? "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM erasure WHERE id = ?1"
              " AND created = ?2 AND (state >= 3 OR state = ?3))"
            : "SELECT 1",
        take_request, &f, err);
}

int lost_erasures_list(struct lost_erasures *l, size_t first,
                       struct meta_db *survivor, struct err *err)
{
    int rc = 0;

    for (size_t i = first; i < l->count && rc == 0; i++) {
        struct lost_erasure *e = &l->items[i];
        struct query q =
            sql_open(survivor, err,
                     SQL("SELECT key, version, size, etag, how FROM erased"
                         " WHERE request = ?1",
                         U64(e->request.id)));
        while (query_next(&q)) {
            struct meta_erased *v = add_version(e);
            READ_ROW(q.row, TO(v->key), TO(v->version), TO(v->size_bytes),
                     TO(v->etag), TO(v->how));
        }
        rc = query_close(&q);
    }
    return rc;
}

/* ---- locked versions that were deleted before the erasure ---- */

/* Each one costs the next start a command or two. */
#define LIFTED_MAX (2 * META_ERASE_LISTED_MAX)

#define LOCKED(table)                                                       \
    "SELECT key, seq, modified, flags, name, size, etag,"                   \
    " EXISTS (SELECT 1 FROM erasure WHERE id = ?6) FROM " table             \
    " WHERE bucket = (SELECT id FROM bucket WHERE name = ?1) AND key >= ?2" \
    " AND key < ?3 AND (flags & ?4 OR (lock <> 0 AND retain > ?5))"
#define HAS(table)                                                         \
    "SELECT 1 FROM " table                                                 \
    " WHERE bucket = (SELECT id FROM bucket WHERE name = ?1) AND key = ?2" \
    " AND (seq = ?3 OR modified = ?4) UNION ALL "

/* @row is one of LOCKED. */
static int see_locked(struct lost_erasure *e, sqlite3_stmt *row, bool proves,
                      struct meta_db *survivor, uint64_t *doubtful,
                      struct err *err)
{
    const struct command_bytes key = column_bytes(row, 0);
    uint64_t seq = column_u64(row, 1), modified_ms = column_u64(row, 2);
    uint64_t name =
        version_name_in_row(column_u64(row, 3), seq, column_u64(row, 4));
    /* A lock must not be lifted unless the start will erase its version. */
    bool covered =
        modified_ms <= e->request.created_ms && column_u64(row, 7) == 0;
    bool known = false;
    int rc = sql_has(
        survivor, err, &known,
        SQL(HAS("version") HAS("history") "SELECT 1 FROM erased WHERE key = ?2"
                                          " AND version = ?5 AND request = ?6",
            STRING(e->request.bucket), BLOB(key), U64(seq), U64(modified_ms),
            U64(name), U64(e->request.id)));

    if (rc != 0 || known) {
        return rc;
    }
    if (proves && covered && e->erased_count < LIFTED_MAX) {
        struct meta_erased *v = add_version(e);
        *v = (struct meta_erased){.key = meta_column_text(row, 0),
                                  .version = name,
                                  .size_bytes = column_u64(row, 5),
                                  .how = META_ERASED_BYTES};
        column_text(row, 6, v->etag, META_ETAG_MAX);
    } else {
        ++*doubtful;
    }
    return 0;
}

bool lost_erasure_is_by_name(const struct lost_erasure *e)
{
    return e->request.selector == META_ERASE_KEY ||
           e->request.selector == META_ERASE_PREFIX;
}

int lost_erasure_add_deleted(struct lost_erasure *e, struct meta_db *survivor,
                             struct meta_db *replacement, bool descends,
                             uint64_t *doubtful, struct err *err)
{
    const struct meta_erase *r = &e->request;
    bool exact = r->selector == META_ERASE_KEY;
    bool by_name = lost_erasure_is_by_name(e);
    const char *from = by_name ? r->key : "";
    char *to = mem_printf("%s%s", from, exact ? "\x01" : "\xff");
    struct query q =
        sql_open(replacement, err,
                 SQL(LOCKED("version") " UNION ALL " LOCKED("history"),
                     STRING(r->bucket), STRING_BLOB(from), STRING_BLOB(to),
                     U64(VERSION_HELD), U64(clock_real_ms()), U64(r->id)));
    int rc;

    while (query_next(&q)) {
        q.status =
            see_locked(e, q.row, descends && by_name, survivor, doubtful, err);
    }
    rc = query_close(&q);
    free(to);
    return rc;
}

/* ---- the file ---- */

static void encode(struct buf *out, const struct lost_erasure *e)
{
    const struct meta_erase *r = &e->request;
    const char *texts[] = {r->bucket, r->key,    r->field,
                           r->value,  r->reason, r->by};

    put_u64(out, e->era);
    put_u64(out, r->id);
    put_u64(out, r->created_ms);
    put_u8(out, (uint8_t)r->state);
    put_u8(out, (uint8_t)r->selector);
    put_u64(out, r->version);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        put_text(out, texts[i]);
    }
    put_u32(out, (uint32_t)e->erased_count);
    for (size_t i = 0; i < e->erased_count; i++) {
        put_text(out, e->erased[i].key);
        put_u64(out, e->erased[i].version);
        put_u64(out, e->erased[i].size_bytes);
        put_text(out, e->erased[i].etag);
        put_u8(out, (uint8_t)e->erased[i].how);
    }
}

static char *take_text(struct wire_reader *in, size_t max)
{
    char *text = get_text(in, max);

    if (text == NULL) {
        wire_fail(in);
    }
    return text;
}

static void decode(struct wire_reader *in, struct lost_erasure *e)
{
    struct meta_erase *r = &e->request;
    char **texts[] = {&r->bucket, &r->key,    &r->field,
                      &r->value,  &r->reason, &r->by};

    e->era = get_u64(in);
    r->id = get_u64(in);
    r->created_ms = get_u64(in);
    r->state = (enum meta_erase_state)get_u8(in);
    r->selector = (enum meta_erase_selector)get_u8(in);
    r->version = get_u64(in);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        *texts[i] = take_text(in, META_KEY_MAX);
    }
    for (uint32_t left = get_u32(in); left > 0 && wire_ok(in); left--) {
        struct meta_erased *v = add_version(e);
        char *etag;
        v->key = take_text(in, META_KEY_MAX);
        v->version = get_u64(in);
        v->size_bytes = get_u64(in);
        etag = take_text(in, META_ETAG_MAX);
        strcpy(v->etag, etag != NULL ? etag : "");
        free(etag);
        v->how = (enum meta_erased_how)get_u8(in);
    }
}

static char *path_of(const char *data)
{
    return mem_printf("%s/erase-again", data);
}

int lost_erasures_load(const char *data, struct lost_erasures *l,
                       struct err *err)
{
    char *path = path_of(data);
    struct buf file = {0};
    struct wire_reader in;
    int rc = fs_read(path, FILE_MAX, &file, err);
    size_t len = file.len >= 4 ? file.len - 4 : 0;

    wire_init(&in, file.data, len);
    if (get_u32(&in) != MAGIC ||
        load_u32(file.data + len) != crc32c(0, file.data, len)) {
        wire_fail(&in);
    }
    while (wire_ok(&in) && in.left > 0) {
        decode(&in, add_request(l));
    }
    if (rc == 0 && !wire_ok(&in)) {
        rc = err_set(
            err, ERR_CORRUPT,
            "%s: this list of erasures to repeat is damaged: remove it, "
            "and restore again or request the erasures again",
            path);
    }
    buf_free(&file);
    free(path);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int lost_erasures_save(const char *data, const struct lost_erasures *l,
                       struct err *err)
{
    char *path = path_of(data);
    struct buf file = {0};
    int rc;

    put_u32(&file, MAGIC);
    for (size_t i = 0; i < l->count; i++) {
        encode(&file, &l->items[i]);
    }
    put_u32(&file, crc32c(0, file.data, file.len));
    rc = l->count > 0 ? fs_write(path, file.data, file.len, 0600, err)
                      : fs_wipe(path, err);
    buf_free(&file);
    free(path);
    return rc;
}
