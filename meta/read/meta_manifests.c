/* Reads all manifests in the order in which they are stored, a page at a time.
 *
 * A walk by object name can miss a manifest, because a copy, a completed upload
 * or a deleted version moves it to a name that the walk has passed. A manifest
 * stays with its body, however, and a copy of a body gets a higher id.
 */
#include "meta/read/meta_manifests.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"
#include "meta/db/meta_sql.h"
#include "meta/read/meta_internal.h"

/* A page is read in one transaction, which must be short. It ends with the body
 * that reaches one of these limits. */
#define PAGE_ROWS 4096
#define PAGE_BYTES ((size_t)1 << 20)

/* With iif, SQLite does not copy the content of an inline object. */
static const char *const tables[] = {
    "SELECT id, iif(kind = ?2, content, NULL) FROM body"
    " WHERE id > ?1 ORDER BY id",
    "SELECT body, iif(kind = ?2, content, NULL) FROM part"
    " WHERE body > ?1 ORDER BY body, number",
};

struct page {
    uint64_t last_body;
    bool is_last;
    struct buf manifests; /* each after its length */
};

/* The parts of one body stay together, because completing an upload renumbers
 * them. */
static int fill_page(struct meta_db *db, sqlite3_stmt *s, struct page *p,
                     struct err *err)
{
    int rc = 0;

    bind_u64(s, 1, p->last_body);
    bind_u64(s, 2, COMMAND_MANIFEST);
    for (size_t rows = 0; meta_read_step(db, s, &rc, err) == 1; rows++) {
        const void *manifest = sqlite3_column_blob(s, 1);
        uint32_t len = (uint32_t)sqlite3_column_bytes(s, 1);
        if (column_u64(s, 0) != p->last_body &&
            (rows >= PAGE_ROWS || p->manifests.len >= PAGE_BYTES)) {
            return 0;
        }
        p->last_body = column_u64(s, 0);
        if (len > 0) {
            put_u32(&p->manifests, len);
            put_bytes(&p->manifests, manifest, len);
        }
    }
    p->is_last = true;
    return rc;
}

static int read_page(struct meta *m, const char *sql, struct page *p,
                     struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s = NULL;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    buf_clear(&p->manifests);
    rc = sqlite3_prepare_v2(db->sqlite, sql, -1, &s, NULL) == SQLITE_OK
             ? fill_page(db, s, p, err)
             : err_set(err, ERR_IO, "cannot read the manifests: %s",
                       sqlite3_errmsg(db->sqlite));
    sqlite3_finalize(s);
    meta_read_end(m, db);
    return rc;
}

static int scan_table(struct meta *m, const char *sql, meta_scan_fn fn,
                      void *arg, struct err *err)
{
    struct page p = {0};
    int rc = 0;

    while (!p.is_last && rc == 0) {
        struct wire_reader in;
        rc = read_page(m, sql, &p, err);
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
        for (size_t t = 0; t < sizeof tables / sizeof *tables && rc == 0; t++) {
            rc = scan_table(meta_partition(m, i), tables[t], fn, arg, err);
        }
    }
    return rc;
}
