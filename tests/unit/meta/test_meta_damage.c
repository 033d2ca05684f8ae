/* Goal: damage to the files of a single server's catalogue is noticed, and
 * never becomes a wrong answer (P5). Method: a real catalogue, whose files are
 * changed while it is closed or open.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/fs.h"
#include "meta/db/meta_db.h"
#include "meta/meta_damage.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

static void a_page_of_zeros_is_noticed(void **state)
{
    static const uint8_t zeros[META_DB_PAGE];
    char *dir = temp_dir_new(), *path = mem_printf("%s/catalogue.db", dir);
    struct meta *m = must_open(dir);
    struct meta_object o;
    struct buf file = {0};
    const uint8_t *at;
    int fd;

    (void)state;
    assert_int_equal(bucket_create(m, "b"), 0);
    assert_int_equal(put(m, "k", "a needle"), 0);
    assert_false(meta_damaged(m));
    meta_close(m);
    assert_int_equal(fs_read(path, SIZE_MAX, &file, NULL), 0);
    at = memmem(file.data, file.len, "a needle", 8);
    fd = open(path, O_WRONLY);
    assert_int_equal(pwrite(fd, zeros, sizeof zeros,
                            (at - file.data) / META_DB_PAGE * META_DB_PAGE),
                     sizeof zeros);
    close(fd);
    m = must_open(dir);
    assert_int_not_equal(meta_object_get(m, "b", "k", true, &o, NULL), 0);
    assert_true(meta_damaged(m));
    meta_close(m);
    buf_free(&file);
    free(path);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_of_zeros_is_noticed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
