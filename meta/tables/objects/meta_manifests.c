/* Reads all manifests in the order in which they are stored, a page at a time.
 *
 * A walk by object name can miss a manifest, because a copy, a completed upload
 * or a deleted version moves it to a name that the walk has passed. A manifest
 * stays with its body, however, and a copy of a body gets a higher id.
 */
#include "meta/tables/objects/meta_manifests.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"
#include "meta/read/meta_internal.h"

/* A page is read in one transaction, which must be short. It ends with the body
 * that reaches one of these limits. */
#define PAGE_ROWS 4096
#define PAGE_BYTES ((size_t)1 << 20)

enum table { TABLE_BODY, TABLE_PART, TABLE_GARBAGE };

struct page {
    uint64_t last_body;
    bool is_last;
    struct buf manifests; /* each after its length */
};

/* With iif, SQLite does not copy the content of an inline object. */
static struct query rows_after(struct meta *m, enum table table, uint64_t id,
                               struct err *err)
{
    if (table == TABLE_GARBAGE) {
        return meta_query(
            m, err,
            SQL("SELECT id, manifest FROM garbage WHERE id > ?1 ORDER BY id",
                U64(id)));
    }
    if (table == TABLE_PART) {
        return meta_query(
            m, err,
            SQL("SELECT body, iif(kind = ?2, content, NULL) FROM part"
                " WHERE body > ?1 ORDER BY body, number",
                U64(id), U64(COMMAND_MANIFEST)));
    }
    return meta_query(m, err,
                      SQL("SELECT id, iif(kind = ?2, content, NULL) FROM body"
                          " WHERE id > ?1 ORDER BY id",
                          U64(id), U64(COMMAND_MANIFEST)));
}

/* The parts of one body stay together, because completing an upload renumbers
 * them. */
static int read_page(struct meta *m, enum table table, struct page *p,
                     struct err *err)
{
    struct query q = rows_after(m, table, p->last_body, err);

    buf_clear(&p->manifests);
    for (size_t rows = 0; query_next(&q); rows++) {
        struct command_bytes manifest = column_bytes(q.row, 1);
        if (column_u64(q.row, 0) != p->last_body &&
            (rows >= PAGE_ROWS || p->manifests.len >= PAGE_BYTES)) {
            return query_close(&q);
        }
        p->last_body = column_u64(q.row, 0);
        if (manifest.len > 0) {
            put_u32(&p->manifests, (uint32_t)manifest.len);
            put_bytes(&p->manifests, manifest.p, manifest.len);
        }
    }
    p->is_last = true;
    return query_close(&q);
}

static int scan_table(struct meta *m, enum table table, meta_scan_fn fn,
                      void *arg, struct err *err)
{
    struct page p = {0};
    int rc = 0;

    while (!p.is_last && rc == 0) {
        struct wire_reader in;
        rc = read_page(m, table, &p, err);
        wire_init(&in, p.manifests.data, p.manifests.len);
        while (rc == 0 && in.left > 0) {
            uint32_t len = get_u32(&in);
            if (!fn(arg, get_bytes(&in, len), len)) {
                rc = err_set(err, ERR_CLOSED, "the scan was stopped");
            }
        }
    }
    buf_free(&p.manifests);
    return rc;
}

int meta_scan_manifests(struct meta *m, meta_scan_fn fn, void *arg,
                        struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = scan_table(meta_partition(m, i), TABLE_BODY, fn, arg, err);
        if (rc == 0) {
            rc = scan_table(meta_partition(m, i), TABLE_PART, fn, arg, err);
        }
    }
    return rc;
}

int meta_scan_garbage(struct meta *m, meta_scan_fn fn, void *arg,
                      struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = scan_table(meta_partition(m, i), TABLE_GARBAGE, fn, arg, err);
    }
    return rc;
}
