/* test_move_policies.c: the rights of a user that was made here, beside
 * MinIO's, and what a bucket's policy allows everyone in each store.
 *
 * Goal: each wider right is found, and the same rights raise no alarm.
 * Method: a table of the policies that the user has in each store.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "cli/remotes/move_compare.h"
#include "cli/remotes/move_policies.h"
#include "policy/narrow.h"
#include "store/identity/minio_policy.h"
#include "store/identity/ready_policies.h"

/* clang-format off */
#define RULE(effect, actions, resource, more) \
    "{\"Effect\":\"" effect "\",\"Action\":[\"" actions "\"]," \
    "\"Resource\":[\"arn:aws:s3:::" resource "\"]" more "}"
#define POLICY(name, rules) \
    "\"" name "\":{\"Version\":\"2012-10-17\",\"Statement\":[" rules "]}"
#define FROM(net) ",\"Condition\":{\"IpAddress\":{\"aws:SourceIp\":\"" net "\"}}"

static const char policies[] = "{"
    POLICY("get", RULE("Allow", "s3:GetObject", "app/*", "")) ","
    POLICY("put", RULE("Allow", "s3:PutObject", "app/*", "")) ","
    POLICY("both", RULE("Allow", "s3:GetObject\",\"s3:PutObject", "app/*", "")) ","
    POLICY("folder", RULE("Allow", "s3:GetObject", "app/a/*", "")) ","
    POLICY("lan", RULE("Allow", "s3:GetObject", "app/*", FROM("10.0.0.0/8"))) ","
    POLICY("desk", RULE("Allow", "s3:GetObject", "app/*", FROM("10.1.1.0/24"))) ","
    POLICY("frozen", RULE("Deny", "s3:PutObject", "app/*", "")) ","
    POLICY("logs", RULE("Deny", "s3:PutObject", "logs/*", "")) ","
    POLICY("s3", RULE("Allow", "s3:*", "*", "")) ","
    POLICY("reads", RULE("Allow", "s3:GetBucketLocation\",\"s3:GetObject", "*", "")) ","
    POLICY("writes", RULE("Allow", "s3:PutObject", "*", "")) ","
    POLICY("admin", RULE("Allow", "admin:*", "*", "") "," RULE("Allow", "s3:*", "*", ""))
    "}";
/* clang-format on */

static void only_wider_rights_count_as_more(void **state)
{
    static const struct {
        const char *here, *minio;
        bool of_user;
        enum move_rights outcome;
        const char *words;
    } rows[] = {
        {"", "", true, MOVE_RIGHTS_SAME, ""},
        {"both,frozen", "frozen,both", true, MOVE_RIGHTS_SAME, ""},
        {"both", "get,put", true, MOVE_RIGHTS_SAME, ""},
        {"lan", "lan", true, MOVE_RIGHTS_SAME, ""},
        {"readwrite", "s3", true, MOVE_RIGHTS_SAME, ""},
        {"consoleAdmin", "admin", true, MOVE_RIGHTS_SAME, ""},
        {"writeonly", "writes", true, MOVE_RIGHTS_FEWER, "s3:PutObjectAcl"},
        {"writeonly", "put", true, MOVE_RIGHTS_MORE, "is allowed here"},
        {"writeonly", "writes,logs", true, MOVE_RIGHTS_MORE,
         "is denied in MinIO"},
        {"both", "both,logs", true, MOVE_RIGHTS_SAME, ""},
        {"both", "both,logs", false, MOVE_RIGHTS_MORE,
         ":logs/* is denied in MinIO"},
        {"both", "both,frozen", true, MOVE_RIGHTS_MORE,
         ":app/* is denied in MinIO"},
        {"readwrite", "s3,logs", true, MOVE_RIGHTS_MORE, "is denied in MinIO"},
        {"get", "", true, MOVE_RIGHTS_MORE, "is allowed here"},
        {"both", "get", true, MOVE_RIGHTS_MORE, "is allowed here"},
        {"get", "folder", true, MOVE_RIGHTS_MORE, ":app/* is allowed here"},
        {"get", "lan", true, MOVE_RIGHTS_MORE, "is allowed here"},
        {"lan", "desk", true, MOVE_RIGHTS_MORE, "is allowed here"},
        {"readonly", "reads", true, MOVE_RIGHTS_MORE, "is allowed here"},
        {"consoleAdmin", "s3", true, MOVE_RIGHTS_MORE,
         "* on * is allowed here"},
        {"", "both,frozen", true, MOVE_RIGHTS_FEWER, "is allowed in MinIO"},
        {"folder", "s3", true, MOVE_RIGHTS_FEWER, "is allowed in MinIO"},
        {"lan", "get", true, MOVE_RIGHTS_FEWER, "is allowed in MinIO"},
        {"both,frozen", "both", true, MOVE_RIGHTS_FEWER, "is denied here"},
    };
    struct json_tree *all = json_tree_of(policies);

    (void)state;
    assert_non_null(all);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *built_in = ready_policies_find(rows[i].here);
        struct buf here = {0}, minio = {0}, words = {0};
        enum move_rights outcome;
        if (built_in != NULL) {
            narrow_add(&here, built_in);
        } else {
            move_policies_add(json_tree_root(all), rows[i].here, &here);
        }
        move_policies_add(json_tree_root(all), rows[i].minio, &minio);
        outcome = move_policies_compare(&here, &minio, rows[i].of_user, &words);
        buf_char(&words, '.');
        if (outcome != rows[i].outcome ||
            strstr((char *)words.data, rows[i].words) == NULL) {
            fail_msg("row %zu: %d, %s", i, outcome, (char *)words.data);
        }
        buf_free(&words);
        buf_free(&minio);
        buf_free(&here);
    }
    json_tree_free(all);
}

/* clang-format off */
#define ALL(effect, action, resource) \
    RULE(effect, action, resource, ",\"Principal\":{\"AWS\":[\"*\"]}")
#define ANN(effect, resource) RULE(effect, "s3:GetObject", resource, \
    ",\"Principal\":{\"AWS\":\"arn:aws:iam::123456789012:user/ann\"}")
#define OF(rules) "{\"Version\":\"2012-10-17\",\"Statement\":[" rules "]}"
#define WHOLE ALL("Allow", "s3:GetObject", "app/*")
#define OPEN ALL("Allow", "s3:GetObject", "app/open/*")
#define UPLOAD ALL("Allow", "s3:PutObject", "app/*")
#define SECRET ALL("Deny", "s3:GetObject", "app/secret/*")
#define FREEZE ALL("Deny", "s3:PutObject", "app/*")
/* clang-format on */

static enum move_public compare_public(const char *here, const char *there,
                                       bool of_minio)
{
    struct buf words = {0};
    enum move_public outcome =
        move_compare_policies("app", here, there, of_minio, &words);

    assert_true(outcome != MOVE_PUBLIC_MORE_HERE || words.len > 0);
    buf_free(&words);
    return outcome;
}

static void only_what_everyone_gains_is_more_public(void **state)
{
    static const struct {
        const char *here, *there;
        enum move_public outcome;
    } rows[] = {
        {OF(WHOLE), "", MOVE_PUBLIC_NOT_THERE},
        {OF(WHOLE), OF(ANN("Allow", "app/*")), MOVE_PUBLIC_NOT_THERE},
        {"", OF(WHOLE), MOVE_PUBLIC_WITHIN},
        {OF(WHOLE), OF(WHOLE), MOVE_PUBLIC_WITHIN},
        {OF(OPEN), OF(WHOLE), MOVE_PUBLIC_WITHIN},
        {OF(OPEN), OF(WHOLE "," SECRET), MOVE_PUBLIC_WITHIN},
        {OF(WHOLE "," SECRET), OF(WHOLE "," SECRET), MOVE_PUBLIC_WITHIN},
        {OF(UPLOAD), OF(UPLOAD "," WHOLE "," FREEZE), MOVE_PUBLIC_WITHIN},
        {OF(OPEN "," ANN("Allow", "app/*")), OF(OPEN), MOVE_PUBLIC_WITHIN},
        {OF(WHOLE), OF(OPEN), MOVE_PUBLIC_MORE_HERE},
        {OF(WHOLE), OF(OPEN "," ANN("Allow", "app/*")), MOVE_PUBLIC_MORE_HERE},
        {OF(WHOLE "," UPLOAD), OF(WHOLE), MOVE_PUBLIC_MORE_HERE},
        {OF(WHOLE), OF(WHOLE "," SECRET), MOVE_PUBLIC_MORE_HERE},
        {OF(WHOLE "," ANN("Deny", "app/*")), OF(WHOLE "," SECRET),
         MOVE_PUBLIC_MORE_HERE},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct json_tree *tree = json_tree_of(rows[i].there);
        struct buf copied = {0};

        if (compare_public(rows[i].here, rows[i].there, false) !=
                rows[i].outcome ||
            compare_public(rows[i].here, rows[i].there, true) !=
                rows[i].outcome) {
            fail_msg("row %zu", i);
        }
        if (rows[i].outcome != MOVE_PUBLIC_NOT_THERE) {
            assert_int_equal(minio_policy_of_bucket(json_tree_root(tree), "app",
                                                    &copied, NULL),
                             0);
            assert_int_equal(
                compare_public((char *)copied.data, rows[i].there, true),
                MOVE_PUBLIC_WITHIN);
        }
        buf_free(&copied);
        json_tree_free(tree);
    }
    /* A user of another store has another name here. */
    assert_int_equal(
        compare_public(OF(WHOLE), OF(WHOLE "," ANN("Deny", "app/*")), false),
        MOVE_PUBLIC_WITHIN);
}

static void only_the_spelling_of_a_policy_may_differ(void **state)
{
    /* clang-format off */
#define TERSE(more) "{\"Resource\":\"arn:aws:s3:::app/*\",\"Principal\":\"*\"," \
    "\"Action\":\"s3:GetObject\",\"Effect\":\"Allow\"" more "}"
    static const struct {
        const char *a, *b;
        bool same;
    } rows[] = {
        {OF(WHOLE), OF(TERSE("")), true},
        {OF(WHOLE), OF(TERSE(",\"Sid\":\"\"")), true},
        {OF(WHOLE "," SECRET), OF(SECRET "," WHOLE "," SECRET), true},
        {OF(WHOLE), OF(OPEN), false},
        {OF(WHOLE), OF(WHOLE "," SECRET), false},
        {OF(WHOLE), OF(ANN("Allow", "app/*")), false},
        {OF(WHOLE), OF(WHOLE "," ANN("Deny", "app/*")), false},
        {OF(WHOLE), OF(TERSE(FROM("10.0.0.0/8"))), false},
        {OF(TERSE(FROM("10.1.1.0/24"))), OF(TERSE(FROM("10.0.0.0/8"))), false},
        {OF(WHOLE), "", false},
    };
    /* clang-format on */

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (move_compare_is_same_policy(rows[i].a, rows[i].b) != rows[i].same ||
            move_compare_is_same_policy(rows[i].b, rows[i].a) != rows[i].same) {
            fail_msg("row %zu", i);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_wider_rights_count_as_more),
        cmocka_unit_test(only_what_everyone_gains_is_more_public),
        cmocka_unit_test(only_the_spelling_of_a_policy_may_differ),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
