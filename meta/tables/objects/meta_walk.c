#include "meta/tables/objects/meta_walk.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/objects/command_bundle.h"

/* A page ends once it has reached one of these limits. */
#define PAGE_ITEMS 1024
#define PAGE_BYTES ((size_t)1 << 20)
#define PAGE_ROWS 16384 /* that were read, with or without a result */

#define NO_BODY UINT64_MAX

struct reader {
    struct meta_db *db;
    struct err *err;
    struct meta_walk_page page;
    size_t rows, bytes;
};

struct hashed_part {
    uint64_t hash, number;
};

int meta_walk_end(struct meta *one, uint64_t *body, struct err *err)
{
    return query_number(
        meta_query(one, err,
                   SQL("SELECT max(ifnull((SELECT max(id) FROM body), 0),"
                       " ifnull((SELECT max(body) FROM part), 0))")),
        body);
}

static bool is_full(const struct reader *r)
{
    return r->page.count == PAGE_ITEMS || r->bytes >= PAGE_BYTES;
}

static uint64_t hash_of(struct command_bytes manifest)
{
    return crc64nvme(0, manifest.p, manifest.len);
}

static void add(struct reader *r, uint64_t body, uint64_t last_body,
                struct command_bytes manifest)
{
    CHECK(!is_full(r));
    r->page.items[r->page.count++] =
        (struct meta_walk_item){.place = {body, hash_of(manifest)},
                                .last_body = last_body,
                                .manifest = mem_dup(manifest.p, manifest.len),
                                .manifest_len = manifest.len};
    r->bytes += manifest.len;
}

/* ---- bodies with one manifest ---- */

static int add_slice(struct reader *r, uint64_t body,
                     struct command_bytes manifest)
{
    uint64_t hi = load_u64(manifest.p + 8), lo = load_u64(manifest.p + 16);
    uint64_t first = 0, last = 0;
    struct query q = sql_open(r->db, r->err,
                              SQL("SELECT (SELECT min(body) FROM bundled"
                                  "  WHERE hi = ?1 AND lo = ?2),"
                                  " (SELECT max(body) FROM bundled"
                                  "  WHERE hi = ?1 AND lo = ?2)",
                                  U64(hi), U64(lo)));
    int rc = QUERY_ROW(q, NULL, TO(first), TO(last));

    if (rc == 0 && (first == 0 || first >= body)) {
        add(r, body, last > body ? last : body, manifest);
    }
    return rc;
}

/* Reads the bodies from the page's next place up to @last. */
static int add_bodies(struct reader *r, uint64_t last)
{
    /* With iif, SQLite does not copy the content of an inline object. */
    struct query q =
        sql_open(r->db, r->err,
                 SQL("SELECT id, iif(kind = ?3, content, NULL) FROM body"
                     " WHERE id BETWEEN ?1 AND ?2 ORDER BY id",
                     U64(r->page.next.body), U64(last), U64(COMMAND_MANIFEST)));

    r->page.next = (struct meta_place){.body = last + 1};
    while (query_next(&q)) {
        struct command_bytes manifest = column_bytes(q.row, 1);
        uint64_t body = column_u64(q.row, 0);
        if (is_full(r) || r->rows++ >= PAGE_ROWS) {
            r->page.next.body = body;
            break;
        }
        if (command_is_slice(&manifest)) {
            q.status = add_slice(r, body, manifest);
        } else if (manifest.len > 0) {
            add(r, body, body, manifest);
        }
    }
    return query_close(&q);
}

/* ---- bodies with parts ---- */

static int by_hash(const void *a, const void *b)
{
    const struct hashed_part *x = a, *y = b;

    return (x->hash > y->hash) - (x->hash < y->hash);
}

/* Appends a struct hashed_part for each part of the body from @from on. */
static int hash_parts(struct reader *r, struct meta_place from, struct buf *out)
{
    struct query q = sql_open(
        r->db, r->err,
        SQL("SELECT number, content FROM part WHERE body = ?1 AND kind = ?2",
            U64(from.body), U64(COMMAND_MANIFEST)));

    for (r->rows++; query_next(&q); r->rows++) {
        const struct hashed_part part = {hash_of(column_bytes(q.row, 1)),
                                         column_u64(q.row, 0)};
        if (part.hash >= from.hash) {
            buf_append(out, &part, sizeof part);
        }
    }
    return query_close(&q);
}

static int add_part(struct reader *r, uint64_t body, uint64_t number)
{
    struct query q =
        sql_open(r->db, r->err,
                 SQL("SELECT content FROM part WHERE body = ?1 AND number = ?2",
                     U64(body), U64(number)));

    if (query_expect(&q, ERR_CORRUPT, "a part has vanished during a read")) {
        add(r, body, body, column_bytes(q.row, 0));
    }
    return query_close(&q);
}

/* Reads the parts of the body at the page's next place. */
static int add_parts(struct reader *r)
{
    const struct meta_place from = r->page.next;
    struct buf list = {0};
    int rc = hash_parts(r, from, &list);
    struct hashed_part *parts = (void *)list.data;
    size_t count = list.len / sizeof *parts;

    if (count > 0) {
        qsort(parts, count, sizeof *parts, by_hash);
    }
    r->page.next = (struct meta_place){.body = from.body + 1};
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (i > 0 && parts[i].hash == parts[i - 1].hash) {
            continue; /* Parts may be copies of each other. */
        }
        if (is_full(r)) {
            r->page.next = (struct meta_place){from.body, parts[i].hash};
            break;
        }
        rc = add_part(r, from.body, parts[i].number);
    }
    buf_free(&list);
    return rc;
}

/* ---- pages ---- */

/* An unfinished upload has parts, but no row in the table body. So the two
 * tables are read in turns. */
static int read_on(struct reader *r, uint64_t last_body)
{
    uint64_t parted = NO_BODY;
    struct query q = sql_open(
        r->db, r->err,
        SQL("SELECT body FROM part WHERE body >= ?1 ORDER BY body LIMIT 1",
            U64(r->page.next.body)));
    int rc = QUERY_ROW(q, NULL, TO(parted));

    if (rc != 0) {
        return rc;
    }
    if (parted == r->page.next.body) {
        return add_parts(r);
    }
    return add_bodies(r, parted <= last_body ? parted - 1 : last_body);
}

int meta_walk_read(struct meta *one, struct meta_place from, uint64_t last_body,
                   struct meta_walk_page *out, struct err *err)
{
    struct reader r = {.err = err, .page.next = from};
    int rc = meta_read_begin(one, &r.db, err);

    CHECK(last_body <= META_WALK_BODY_MAX);
    if (rc != 0) {
        return rc;
    }
    r.page.items = mem_calloc(PAGE_ITEMS, sizeof *r.page.items);
    while (rc == 0 && r.page.next.body <= last_body && !is_full(&r) &&
           r.rows < PAGE_ROWS) {
        rc = read_on(&r, last_body);
    }
    meta_read_end(one, r.db);
    if (rc != 0) {
        meta_walk_free(&r.page);
        return rc;
    }
    *out = r.page;
    out->rows = r.rows;
    return 0;
}

void meta_walk_free(struct meta_walk_page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        free(page->items[i].manifest);
    }
    free(page->items);
    *page = (struct meta_walk_page){0};
}
