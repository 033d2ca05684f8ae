/* test_part_record.c: how much of a part file its record proves.
 *
 * Goal: whatever a power cut does to either file, only intact bytes are used,
 * and the download can go on from there.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/mem.h"
#include "cli/transfer/part_record.h"
#include "tests/lib/temp_dir.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])
#define INTACT (-1)

static void append(struct part_record *r, int fd)
{
    assert_int_equal(pwrite(fd, "abcd", 4, (off_t)r->bytes), 4);
    part_record_add(r, "abcd", 4);
    part_record_flush(r);
}

static uint64_t proven(char *path, int fd, struct part_record *r)
{
    *r = (struct part_record){.path = path};
    part_record_verify(r, fd);
    return r->bytes;
}

static void only_intact_bytes_are_proven(void **state)
{
    /* The part file has 12 bytes, and the record three entries of 16. */
    static const struct {
        off_t part_bytes, wrong_byte, record_bytes;
        uint64_t proven;
    } rows[] = {
        {12, INTACT, 48, 12}, {20, INTACT, 48, 12}, {11, INTACT, 48, 8},
        {12, 11, 48, 8},      {12, 4, 48, 4},       {12, 0, 48, 0},
        {12, INTACT, 47, 8},  {12, INTACT, 0, 0},   {12, INTACT, 64, 12},
    };
    char *folder = temp_dir_new();
    char *part = mem_printf("%s/part", folder);
    char *path = mem_printf("%s/record", folder);

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct part_record r = {.path = path};
        int fd = open(part, O_RDWR | O_CREAT | O_TRUNC, 0600);

        for (int n = 0; n < 3; n++) {
            append(&r, fd);
        }
        assert_int_equal(ftruncate(fd, rows[i].part_bytes), 0);
        assert_int_equal(truncate(path, rows[i].record_bytes), 0);
        if (rows[i].wrong_byte != INTACT) {
            assert_int_equal(pwrite(fd, "", 1, rows[i].wrong_byte), 1);
        }
        assert_int_equal(proven(path, fd, &r), rows[i].proven);
        append(&r, fd);
        assert_int_equal(proven(path, fd, &r), rows[i].proven + 4);
        close(fd);
    }
    free(part);
    free(path);
    temp_dir_free(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_intact_bytes_are_proven),
    };

    return cmocka_run_group_tests_name("part_record", tests, NULL, NULL);
}
