/* test_move_space.c: whether the data of a move fits.
 *
 * Goal: only data that does not fit, or barely does, gets a warning.
 * Method: a table of sizes at the boundaries.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "cli/remotes/move_space.h"

static void only_a_lack_of_space_is_described(void **state)
{
    static const struct {
        struct move_space space;
        enum move_fit fit;
    } rows[] = {
        {{0, 0}, MOVE_FITS},
        {{300, 400}, MOVE_FITS},
        {{301, 400}, MOVE_FITS_BARELY},
        {{400, 400}, MOVE_FITS_BARELY},
        {{401, 400}, MOVE_DOES_NOT_FIT},
        {{1, 0}, MOVE_DOES_NOT_FIT},
        {{401, UINT64_MAX}, MOVE_FIT_UNKNOWN},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf text = {0};
        assert_int_equal(move_space_fit(rows[i].space), rows[i].fit);
        move_space_describe(rows[i].space, &text);
        assert_int_equal(text.len > 0, rows[i].fit == MOVE_FITS_BARELY ||
                                           rows[i].fit == MOVE_DOES_NOT_FIT);
        buf_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_lack_of_space_is_described),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
