/* test_init_segment.c: only a file without frames counts as an initialization
 * segment, because such a file outlives its rule's age. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "fleet/init_segment.h"

#define FTYP "\0\0\0\14ftypiso5"
#define MOOV "\0\0\0\12moov.."
#define IS_CONTENT(text) \
    init_segment_is_content((const uint8_t *)(text), sizeof(text) - 1)

static uint32_t stream(const char *key)
{
    return init_segment_stream(key, strlen(key));
}

static void frames_or_stray_bytes_make_it_a_recording(void **state)
{
    (void)state;
    assert_true(IS_CONTENT(FTYP MOOV));
    assert_false(IS_CONTENT(""));
    assert_false(IS_CONTENT(FTYP));
    assert_false(IS_CONTENT(FTYP MOOV "\0\0\0\11mdat."));
    assert_false(IS_CONTENT(FTYP MOOV "rest"));
    assert_false(IS_CONTENT(FTYP "\0\0\0\0moov"));
}

static void no_changed_byte_leads_beyond_the_file(void **state)
{
    static const char whole[] = FTYP MOOV;

    (void)state;
    for (size_t len = 1; len < sizeof whole; len++) {
        for (size_t change = 0; change < len * 256; change++) {
            uint8_t *bytes = mem_dup(whole, len);

            bytes[change / 256] = (uint8_t)change;
            assert_true(!init_segment_is_content(bytes, len) ||
                        len == sizeof whole - 1 || change / 256 == 15);
            free(bytes);
        }
    }
}

static void names_tell_streams_apart_but_not_runs(void **state)
{
    (void)state;
    assert_true(init_segment_is_named("a/front-init.mp4", 16));
    assert_false(init_segment_is_named("init/front.mp4", 14));
    assert_int_equal(stream("init-20261123.mp4"), stream("init-20261124.mp4"));
    assert_int_not_equal(stream("init_0.mp4"), stream("init_1.mp4"));
    assert_int_not_equal(stream("front/init.mp4"), stream("rear/init.mp4"));
}

static void only_a_fragment_needs_one(void **)
{
    assert_true(init_segment_is_needed_by((const uint8_t *)"\0\0\0\30styp"));
    assert_true(init_segment_is_needed_by((const uint8_t *)"\0\0\2\30moof"));
    assert_false(init_segment_is_needed_by((const uint8_t *)"\0\0\0\30ftyp"));
    assert_false(init_segment_is_needed_by((const uint8_t *)"the moof"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_fragment_needs_one),
        cmocka_unit_test(frames_or_stray_bytes_make_it_a_recording),
        cmocka_unit_test(no_changed_byte_leads_beyond_the_file),
        cmocka_unit_test(names_tell_streams_apart_but_not_runs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
