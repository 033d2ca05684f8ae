/* test_blame.c: whose fault a refusal is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/sync/blame.h"

static void each_refusal_has_its_blame(void **state)
{
    static const struct {
        enum blame want;
        struct refusal r;
    } rows[] = {
        {BLAME_OBJECT, {.verdict = S3_VERDICT_INVALID, .code = "KeyTooLong"}},
        {BLAME_OBJECT,
         {.verdict = S3_VERDICT_SETTINGS, .code = "AccessDenied"}},
        {BLAME_UPLOAD, {.verdict = S3_VERDICT_INVALID, .code = "NoSuchUpload"}},
        {BLAME_UPLOAD,
         {.verdict = S3_VERDICT_INVALID, .code = "InvalidPartOrder"}},
        {BLAME_OBJECT,
         {.verdict = S3_VERDICT_INVALID,
          .code = "NoSuchUpload",
          .was_lost = true}},
        {BLAME_STORE,
         {.verdict = S3_VERDICT_RETRY,
          .code = "SlowDown",
          .others_passed = true}},
        {BLAME_UNKNOWN,
         {.verdict = S3_VERDICT_SETTINGS, .code = "", .others_wait = true}},
        {BLAME_UNKNOWN,
         {.verdict = S3_VERDICT_SETTINGS,
          .code = "",
          .strikes = BLAME_STRIKES_MAX}},
        {BLAME_SUSPECT,
         {.verdict = S3_VERDICT_SETTINGS, .code = "", .others_passed = true}},
        {BLAME_SUSPECT,
         {.verdict = S3_VERDICT_SETTINGS,
          .code = "",
          .strikes = BLAME_STRIKES_MAX,
          .others_wait = true}},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(blame_decide(rows[i].r), rows[i].want);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_refusal_has_its_blame),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
