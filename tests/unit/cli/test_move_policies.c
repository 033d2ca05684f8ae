/* test_move_policies.c: the rights of a user that was made here, beside
 * MinIO's.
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
#include "cli/remotes/move_policies.h"
#include "policy/narrow.h"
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_wider_rights_count_as_more),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
