/* test_restored_policy.c: a restored bucket has the later privacy and the
 * backup's other rules, and a private one keeps its Denies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "policy/restored_policy.h"
#include "policy/store_policy.h"

#define HEAD "{\"version\":1,\"bucket\":\"bkt\","
#define POLICY(rules) HEAD "\"rules\":[" rules "]}"
#define REDACTING(rules) \
    HEAD "\"redact\":{\"metadata\":[\"x\"]},\"rules\":[" rules "]}"
#define RULE(name, members) "{\"name\":\"" name "\"," members "}"
#define BELOW(prefix) "\"prefix\":\"" prefix "\","
#define MATCHING(pattern) "\"pattern\":\"" pattern "\","
#define FOR(user) \
    "\"privacy\":{\"sealing\":\"cluster\",\"may_open\":[\"" user "\"]}"
#define ENDS(time) "\"retention\":{\"maximum\":\"" time "\"}"

static void the_privacy_is_the_later_one(void **)
{
    static const struct {
        bool adds;
        const char *older, *later, *expected;
    } table[] = {
        {false, POLICY(RULE("a", FOR("eve"))), POLICY(RULE("a", FOR("root"))),
         POLICY(RULE("a", FOR("root")))},
        {false, POLICY(RULE("a", ENDS("9d") "," FOR("eve"))),
         POLICY(RULE("a", ENDS("1d") "," FOR("root"))),
         POLICY(RULE("a", ENDS("9d") "," FOR("root")))},
        {false, POLICY(RULE("a", FOR("eve") "," ENDS("9d"))),
         POLICY(RULE("a", ENDS("1d") "," FOR("eve"))),
         POLICY(RULE("a", FOR("eve") "," ENDS("9d")))},
        {false, POLICY(RULE("a", ENDS("9d") "," FOR("eve"))), "",
         POLICY(RULE("a", ENDS("9d")))},
        {false, POLICY(RULE("a", FOR("eve"))), POLICY(RULE("b", ENDS("1d"))),
         ""},
        {false, "", REDACTING(RULE("a", ENDS("1d") "," FOR("eve"))),
         REDACTING(RULE("a", FOR("eve")))},
        {false, POLICY(RULE("a", BELOW("x/") ENDS("9d"))),
         POLICY(RULE("a", FOR("eve")) "," RULE("privacy-1", FOR("ann"))),
         POLICY(RULE("a", BELOW("x/") ENDS("9d")) "," RULE(
             "privacy-2", FOR("eve")) "," RULE("privacy-1", FOR("ann")))},
        {false, POLICY(RULE("a", BELOW("*/") ENDS("9d"))),
         POLICY(RULE("a", MATCHING("*/") FOR("eve"))),
         POLICY(RULE("a", BELOW("*/") ENDS("9d")) "," RULE(
             "privacy-1", MATCHING("*/") FOR("eve")))},
        {true, REDACTING(RULE("a", FOR("eve"))), POLICY(RULE("a", FOR("ann"))),
         REDACTING(RULE("a", FOR("eve")) "," RULE("privacy-1", FOR("ann")))},
    };

    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct store_policy *read = nullptr;
        struct buf out = {};
        restored_policy_compose(table[i].older, table[i].later, table[i].adds,
                                &out);
        const size_t len =
            out.len - (out.len > 0 && out.data[out.len - 1] == '\n');
        if (len != strlen(table[i].expected) ||
            (len > 0 &&
             (memcmp(out.data, table[i].expected, len) != 0 ||
              store_policy_read(out.data, len, &read, nullptr) != 0))) {
            fail_msg("row %zu: %.*s", i, (int)len, (char *)out.data);
        }
        store_policy_free(read);
        buf_free(&out);
    }
}

#define ALLOW "{\"Effect\":\"Allow\"}"
#define DENY(sid) "{\"Sid\":\"" sid "\",\"Effect\":\"Deny\"}"

static void only_denies_are_left(void **)
{
    struct buf out = {};

    restored_policy_denies("{\"Statement\":" ALLOW "}", "", &out);
    assert_int_equal(out.len, 0);
    restored_policy_denies("{\"Statement\":[" ALLOW "," DENY("a") "]}",
                           "{\"Statement\":" DENY("b") "}", &out);
    assert_non_null(strstr((char *)out.data, "[" DENY("a") "," DENY("b") "]"));
    buf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_privacy_is_the_later_one),
        cmocka_unit_test(only_denies_are_left),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
