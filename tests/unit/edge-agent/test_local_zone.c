/* test_local_zone.c: the time zone of OpenWrt.
 *
 * Goal: its file counts only if nothing else names a zone. Method: a table.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "edge-agent/intake/local_zone.h"

static void the_file_is_the_last_resort(void **state)
{
    char tz[] = "/tmp/godwit-zone.XXXXXX";
    const struct {
        const char *before, *tz, *localtime, *after;
    } rows[] = {{NULL, tz, "", "EST5"},
                {"CET-1", tz, "", "CET-1"},
                {NULL, tz, "/", "unset"},
                {NULL, "", "", "unset"}};
    int fd = mkstemp(tz);

    (void)state;
    assert_int_equal(write(fd, "EST5\n", 5), 5);
    close(fd);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *zone;

        unsetenv("TZ");
        if (rows[i].before != NULL) {
            setenv("TZ", rows[i].before, 1);
        }
        local_zone_adopt(rows[i].tz, rows[i].localtime);
        zone = getenv("TZ");
        assert_string_equal(zone != NULL ? zone : "unset", rows[i].after);
    }
    unlink(tz);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_file_is_the_last_resort),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
