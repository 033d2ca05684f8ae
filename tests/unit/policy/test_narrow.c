/* test_narrow.c: two sets of policies differ only if their meanings do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "policy/narrow.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define TEXT(b) ((b).len > 0 ? (const char *)(b).data : "")
#define IN(key) "\"arn:aws:s3:::b/" key "\""
#define BUCKET "\"arn:aws:s3:::b\""
#define LIST "\"s3:ListBucket\""
#define GET "\"s3:GetObject\""
#define RULE(effect, action, resource)                                        \
    "{\"Effect\":\"" effect "\",\"Action\":" action ",\"Resource\":" resource \
    "}"
#define JOINED(effect) \
    RULE(effect, "[" LIST "," GET "]", "[" BUCKET "," IN("*") "]")
#define SPLIT(effect) RULE(effect, LIST, BUCKET) "," RULE(effect, GET, IN("*"))
#define ALL RULE("Allow", "\"*\"", "\"*\"")
#define PREFIXES(values) \
    RULE("Allow", LIST,  \
         BUCKET ",\"Condition\":{\"StringLike\":{\"s3:prefix\":" values "}}")

static void only_a_difference_in_meaning_is_an_excess(void **state)
{
    static const struct {
        const char *a, *b;
        enum narrow_excess excess;
    } table[] = {
        {JOINED("Allow"), SPLIT("Allow"), NARROW_NO_EXCESS},
        {PREFIXES("10"), PREFIXES("[\"10\"]"), NARROW_NO_EXCESS},
        {PREFIXES("\"false\""), PREFIXES("[false]"), NARROW_NO_EXCESS},
        {PREFIXES("true"), PREFIXES("false"), NARROW_ALLOWS_MORE},
        {ALL "," SPLIT("Deny"), ALL "," JOINED("Deny"), NARROW_NO_EXCESS},
        {RULE("Allow", "\"s3:getobject\"", IN("*")), SPLIT("Allow"),
         NARROW_NO_EXCESS},
        {PREFIXES("\"a\""), PREFIXES("[\"a\"]"), NARROW_NO_EXCESS},
        {PREFIXES("[\"a\",\"b\"]"), PREFIXES("[\"b\",\"a\"]"),
         NARROW_NO_EXCESS},
        {PREFIXES("[\"a\",\"b\"]"), PREFIXES("[\"a\",\"a\"]"),
         NARROW_ALLOWS_MORE},
        {JOINED("Allow"), RULE("Allow", GET, IN("*")), NARROW_ALLOWS_MORE},
        {RULE("Allow", GET, IN("A")), RULE("Allow", GET, IN("a")),
         NARROW_ALLOWS_MORE},
        {RULE("Allow", "\"*\"", IN("*")), SPLIT("Allow"), NARROW_ALLOWS_MORE},
        {RULE("Allow", LIST, "\"arn:aws:s3:::b*\""), SPLIT("Allow"),
         NARROW_ALLOWS_MORE},
        {ALL "," RULE("Deny", LIST, BUCKET), ALL "," JOINED("Deny"),
         NARROW_DENIES_LESS},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(table); i++) {
        struct buf a = {0}, b = {0}, words = {0};
        buf_printf(&a, "{\"Statement\":[%s]}", table[i].a);
        buf_printf(&b, "{\"Statement\":[%s]}", table[i].b);
        if (narrow_find_excess(&a, &b, true, &words) != table[i].excess) {
            fail_msg("row %zu: %s", i, TEXT(words));
        }
        buf_free(&a);
        buf_free(&b);
        buf_free(&words);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_difference_in_meaning_is_an_excess),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
