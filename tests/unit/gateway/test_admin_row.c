/* Goal: a request passes only if its row takes all of it, and a refusal names
 * the field and the reason. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "gateway/http/admin_row.h"
#include "gateway/http/request.h"

/* clang-format off */
static ADMIN_INPUTS(Sample,
    PARAMS(
        IN_TEXT("name", "", .required = true, .max = 3),
        IN_TEXT("action", "", .words = "keep remove"),
        IN_BOOLEAN("force", "", .needs_value = true, .with = "action=remove"),
        IN_BOOLEAN("dry", ""),
        IN_NUMBER("max", "", 1, 9, .with = "dry !action"),
        IN_BOOLEAN("raw", "", .allows = "name"),
        IN_RETIRED("old")),
    MEMBERS(
        IN_TEXT("note", "", .nullable = true, .without = "dry"),
        IN_NUMBER("size", "", 0, 5),
        IN_BOOLEAN("on", ""),
        IN_OBJECT("keys", "", .is_list = true, MEMBERS(IN_REQUIRED("id", "")))),
    .document_with = "raw");

static const struct {
    const char *query, *body, *refusal;
} cases[] = {
    {"name=a", "{}", ""},
    {"name=a&old=true&X-Amz-Date=1&x-amz-security-token=t", "{}", ""},
    {"name=a&AWSAccessKeyId=k&Signature=s&Expires=1", "{}", ""},
    {"name=a&Expires=1", "{}",
     "Expires: this parameter is not known; the route takes name, action, "
     "force, dry, max, raw"},
    {"dry=", "{}", "name: is missing"},
    {"name=", "{}", "name: is missing"},
    {"name=abcd", "{}", "name: is longer than 3 bytes"},
    {"name=a&name=a", "{}",
     "name: is given twice; make a request for each value"},
    {"name=a&action=kee", "{}", "action: must be keep or remove"},
    {"name=a&dry=yes", "{}", "dry: must be true or false"},
    {"name=a&action=remove&force=", "{}", "force: must be true or false"},
    {"name=a&action=remove&force=TRUE", "{}", ""},
    {"name=a&action=keep&force=1", "{}", "force: requires action=remove"},
    {"name=a&action=keep&force=off", "{}", ""},
    {"name=a&max=", "{}", "max: must be an integer between 1 and 9"},
    {"name=a&max=10", "{}", "max: must be an integer between 1 and 9"},
    {"name=a&max=9", "{}", ""},
    {"name=a&max=9&action=keep&dry=", "{}", ""},
    {"name=a&max=9&action=keep&dry=0", "{}",
     "max: requires dry or the absence of action"},
    {"name=a&raw=&dry=", "{}", "raw: cannot be combined with dry"},
    {"name=a&raw=", "{\"any\":1}", ""},
    {"name=a", "{\"any\":1}",
     "any: this member is not known; the route takes note, size, on, keys"},
    {"name=a", "{\"note\":1}", "note: must be a string"},
    {"name=a", "{\"size\":\"1\"}", "size: must be an integer between 0 and 5"},
    {"name=a", "{\"size\":1.5}", "size: must be an integer between 0 and 5"},
    {"name=a", "{\"on\":null}", "on: must be true or false"},
    {"name=a&dry=", "{\"note\":null}", ""},
    {"name=a&dry=", "{\"note\":\"\"}", ""},
    {"name=a&dry=", "{\"note\":\"x\"}", "note: cannot be combined with dry"},
    {"name=a", "{\"keys\":{}}", "keys: must be a list"},
    {"name=a", "{\"keys\":[1]}", "keys[0]: must be an object"},
    {"name=a", "{\"keys\":[{\"id\":\"a\"},{}]}", "keys[1].id: is missing"},
    {"name=a", "{\"keys\":[{\"di\":\"a\"}]}",
     "keys[0].di: this member is not known; that object takes id"},
};
/* clang-format on */

static void a_row_takes_or_refuses_the_whole_request(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct json_tree *body = json_tree_of(cases[i].body);
        struct request_param params[REQUEST_PARAMS_MAX];
        struct admin_given given = {params, 0, json_tree_root(body)};
        char *query = mem_strdup(cases[i].query);
        struct err err = {};

        for (char *rest = query; rest != nullptr;) {
            struct request_param *p = &params[given.param_count++];

            p->name = strsep(&rest, "=");
            p->value = strsep(&rest, "&");
        }
        int rc = admin_row_validate(&admin_row_Sample, &given, &err);

        assert_string_equal(err.text, cases[i].refusal);
        assert_int_equal(rc, cases[i].refusal[0] != '\0' ? ERR_BAD_INPUT : 0);
        json_tree_free(body);
        free(query);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_takes_or_refuses_the_whole_request),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
