/* test_meta_readers.c: no read goes back in time.
 *
 * Goal: once a new connection can see a commit, so does one that has kept a
 * snapshot. Otherwise a client could read a new value, and then the old. P2.
 * Method: SQLite's WAL hook reads just after the commit has become visible,
 * while the apply thread has done nothing more.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/meta_core.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

static int status_at_commit = ERR_UNKNOWN;

static int read_bucket(struct meta *m)
{
    struct meta_bucket bucket;
    int rc = meta_bucket_get(m, "new", &bucket, NULL);

    meta_bucket_free(&bucket);
    return rc;
}

static int read_at_commit(void *m, sqlite3 *db, const char *name, int pages)
{
    status_at_commit = read_bucket(m);
    return meta_on_wal(m, db, name, pages);
}

static void a_kept_snapshot_is_not_used_after_a_commit(void **state)
{
    char *dir = temp_dir_new();
    struct meta *m = must_open(dir);

    (void)state;
    assert_int_equal(bucket_create(m, "old"), 0);
    assert_int_equal(read_bucket(m), ERR_NO_BUCKET);
    sqlite3_wal_hook(m->db.sqlite, read_at_commit, m);
    assert_int_equal(bucket_create(m, "new"), 0);
    assert_int_equal(status_at_commit, 0);
    meta_close(m);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_kept_snapshot_is_not_used_after_a_commit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
