/* test_store_policy.c: the document that says what a bucket demands.
 *
 * Goal: what is wrong is refused with the field's path and the reason; rules
 * add up, and the strictest decides, whatever their order.
 * Method: documents, and what they say of keys.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/kept_locks.h"
#include "policy/store_policy.h"

#define DAY ((uint64_t)86400000)
#define RECIPIENT \
    "age13aqvttdk3ujkyjh9kg2w5an6dmy5mq5a84a4uxk3hfhnugfc9p0sy5p2wh"

static struct store_policy *read_rules(const char *rules)
{
    char *text = mem_printf(
        "{\"version\":1,\"bucket\":\"clinic\",\"rules\":[%s]}", rules);
    struct store_policy *p = NULL;
    struct err err = {{0}};

    if (store_policy_read(text, strlen(text), &p, &err) != 0) {
        fail_msg("%s", err.text);
    }
    free(text);
    return p;
}

static void is_refused(const char *text, const char *why)
{
    struct store_policy *p = NULL;
    struct err err = {{0}};

    assert_int_equal(store_policy_read(text, strlen(text), &p, &err),
                     ERR_BAD_INPUT);
    assert_string_equal(err.text, why);
    assert_null(p);
}

static void a_rule_is_refused(const char *rule, const char *why)
{
    char *text = mem_printf(
        "{\"version\":1,\"bucket\":\"clinic\","
        "\"rules\":[{\"name\":\"a\"},{\"name\":\"b\",%s}]}",
        rule);

    is_refused(text, why);
    free(text);
}

static void what_is_wrong_is_named_by_its_path(void **state)
{
    (void)state;
    is_refused("[]", "an object was expected");
    is_refused("{}", "version: is missing");
    is_refused("{\"version\":2}", "version: only version 1 exists");
    is_refused("{\"version\":1,\"bucket\":\"b\"}",
               "bucket: must be a string of 3 to 63 bytes");
    is_refused("{\"version\":1,\"bucket\":\"clinic\"}",
               "rules: is missing or empty, and the policy has no subject, "
               "redact or residency");
    is_refused("{\"version\":1,\"rules\":{}}",
               "rules: must be an array of at most 100 rules");
    is_refused("{\"version\":1,\"rules\":[{}]}",
               "rules[0]: every rule needs a name");
    is_refused(
        "{\"version\":1,\"rules\":[{\"name\":\"a\"},{\"name\":\"a\"}]}",
        "rules[1]: the name of rules[0] is also a; rule names must be unique");
    is_refused("{\"version\":1,\"subject\":\"Person\"}",
               "subject: must be a metadata name of at most 128 bytes, using "
               "only a-z, 0-9, '-', '_' and '.', and must not begin with "
               "godwit-");
    is_refused("{\"version\":1,\"redact\":{\"json\":[\"gps\",3]}}",
               "redact.json[1]: must be a string of 1 to 128 bytes");
    a_rule_is_refused("\"colour\":1", "rules[1].colour: not known");
    a_rule_is_refused("\"retention\":3",
                      "rules[1].retention: an object was expected");
    a_rule_is_refused(
        "\"retention\":{\"minimum\":\"7\"}",
        "rules[1].retention.minimum: must be a duration, such as \"12h\", "
        "\"30d\" or \"7y\", up to 100 years");
    a_rule_is_refused("\"retention\":{\"mode\":\"strict\"}",
                      "rules[1].retention.mode: one of: governance, "
                      "compliance");
    a_rule_is_refused("\"retention\":{\"mode\":\"compliance\"}",
                      "rules[1].retention: \"mode\" requires \"minimum\"");
    a_rule_is_refused(
        "\"retention\":{\"minimum\":\"2d\",\"maximum\":\"1d\"}",
        "rules[1].retention: the maximum is shorter than the minimum");
    a_rule_is_refused("\"privacy\":{\"key\":\"k\"}",
                      "rules[1].privacy: \"key\" is allowed only if "
                      "\"sealing\" is \"cluster\"");
    a_rule_is_refused("\"privacy\":{\"recipients\":[\"" RECIPIENT
                      "\",\"age1x\"]}",
                      "rules[1].privacy.recipients[1]: must be a public key in "
                      "age format (age1...)");
}

static void the_most_is_told_that_any_rule_wants(void **state)
{
    struct store_policy *p = read_rules(
        "{\"name\":\"a\",\"privacy\":{\"access_log\":\"writes\"}},"
        "{\"name\":\"b\",\"prefix\":\"b/\","
        "\"privacy\":{\"access_log\":\"all\"}},"
        "{\"name\":\"c\",\"privacy\":{\"access_log\":\"denied\"}}");

    (void)state;
    assert_int_equal(store_policy_telling(p, "a"), STORE_TELLING_WRITES);
    assert_int_equal(store_policy_telling(p, "b/1"), STORE_TELLING_ALL);
    assert_int_equal(store_policy_telling(p, NULL), STORE_TELLING_ALL);
    assert_int_equal(store_policy_telling(NULL, "a"), STORE_TELLING_UNSAID);
    store_policy_free(p);
}

static void who_opens_it_is_in_the_list_of_every_rule(void **state)
{
    struct store_policy *p = read_rules(
        "{\"name\":\"a\",\"privacy\":{\"sealing\":\"cluster\","
        "\"may_open\":[\"ann\",\"bob\"]}},"
        "{\"name\":\"b\",\"prefix\":\"b/\",\"privacy\":{\"sealing\":"
        "\"cluster\",\"may_open\":[\"bob\",\"eve\"]}}");

    (void)state;
    assert_null(store_policy_closed(p, "x", false, "ann"));
    assert_null(store_policy_closed(p, "b/x", false, "bob"));
    assert_string_equal(store_policy_closed(p, "", true, "ann")->name, "b");
    assert_null(store_policy_closed(p, "x", true, "ann"));
    assert_string_equal(store_policy_closed(p, "b/x", false, "ann")->name, "b");
    assert_string_equal(store_policy_closed(p, "b/x", false, "eve")->name, "a");
    assert_string_equal(store_policy_closed(p, "x", false, NULL)->name, "a");
    assert_null(store_policy_closed(NULL, "x", false, NULL));
    store_policy_free(p);
}

static void a_name_is_sealed_behind_the_prefix(void **state)
{
    static const char sealed[] = "b/OguiaAZ4vTASMVdhx75LPaU";
    struct store_policy *p = read_rules(
        "{\"name\":\"a\"},{\"name\":\"b\",\"prefix\":\"b/\","
        "\"privacy\":{\"names\":\"sealed\"}}");

    (void)state;
    assert_null(store_policy_readable(p, "ann", 3));
    assert_null(store_policy_readable(p, "b/", 2));
    assert_null(store_policy_readable(p, sealed, sizeof sealed - 1));
    assert_string_equal(store_policy_readable(p, "b/ann", 5)->name, "b");
    assert_null(store_policy_readable(NULL, "b/ann", 5));
    store_policy_free(p);
    a_rule_is_refused("\"privacy\":{\"names\":\"plain\"}",
                      "rules[1].privacy.names: one of: sealed");
    a_rule_is_refused(
        "\"prefix\":\"b\",\"privacy\":{\"names\":\"sealed\"}",
        "rules[1]: the prefix must end in / if \"names\" is \"sealed\"");
}

static const char *code_at(const struct store_policy *p, const char *key,
                           uint64_t days)
{
    const struct store_rule *r =
        store_policy_recode(p, key, strlen(key), days * DAY);

    return r != NULL ? r->name : "";
}

static void the_longest_time_that_has_passed_gives_the_code(void **state)
{
    static const char *const rules[] = {
        "{\"name\":\"month\",\"recode\":{\"after\":\"30d\",\"ec\":\"6+2+2\"}}",
        "{\"name\":\"year\",\"prefix\":\"x/\",\"recode\":{\"after\":\"365d\","
        "\"ec\":\"12+3\"}}",
        "{\"name\":\"also\",\"prefix\":\"x/\",\"recode\":{\"after\":\"365d\","
        "\"ec\":\"8+3\"}}"};

    (void)state;
    for (int turn = 0; turn < 3; turn++) {
        char *text = mem_printf("%s,%s,%s", rules[turn], rules[(turn + 1) % 3],
                                rules[(turn + 2) % 3]);
        struct store_policy *p = read_rules(text);
        assert_int_not_equal(p->recodes, 0);
        assert_string_equal(code_at(p, "x/y", 0), "month");
        assert_string_equal(code_at(p, "x/y", 30), "month");
        assert_string_equal(code_at(p, "x/y", 364), "month");
        assert_string_equal(code_at(p, "x/y", 365), "also");
        assert_string_equal(code_at(p, "y", 400), "month");
        store_policy_free(p);
        free(text);
    }
    a_rule_is_refused("\"recode\":{\"after\":\"1d\",\"ec\":\"x\"}",
                      "rules[1].recode.ec: x is not K+M, such as 4+2, or "
                      "K+L+G, such as 6+2+2");
    a_rule_is_refused(
        "\"recode\":{\"ec\":\"4+2\"}",
        "rules[1].recode: \"after\" and \"ec\" must both be given");
}

static void times_are_never_shorter_than_the_calendar(void **state)
{
    static const struct {
        const char *text;
        uint64_t days;
    } cases[] = {{"1d", 1}, {"1y", 366}, {"4y", 1461}, {"7y", 2557}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char *rule =
            mem_printf("{\"name\":\"a\",\"retention\":{\"minimum\":\"%s\"}}",
                       cases[i].text);
        struct store_policy *p = read_rules(rule);
        assert_int_equal(p->rules[0].minimum_ms, cases[i].days * DAY);
        assert_int_equal(p->rules[0].mode, STORE_MODE_GOVERNANCE);
        store_policy_free(p);
        free(rule);
    }
}

static void the_strictest_of_all_rules_decides(void **state)
{
    static const char *const rules[] = {
        "{\"name\":\"all\",\"retention\":{\"minimum\":\"9d\",\"maximum\":"
        "\"90d\","
        "\"versions\":5}}",
        "{\"name\":\"x\",\"prefix\":\"x/\",\"retention\":{\"minimum\":\"3d\","
        "\"mode\":\"compliance\",\"maximum\":\"30d\",\"at_end\":\"erase\","
        "\"versions\":9}}",
        "{\"name\":\"held\",\"prefix\":\"x/y\",\"retention\":{\"hold\":true}}"};

    (void)state;
    for (int turn = 0; turn < 3; turn++) {
        char *text = mem_printf("%s,%s,%s", rules[turn], rules[(turn + 1) % 3],
                                rules[(turn + 2) % 3]);
        struct store_policy *p = read_rules(text);
        struct store_care c;
        store_policy_care(p, "x/y", 3, &c);
        assert_int_equal(c.minimum_ms, 9 * DAY);
        assert_string_equal(c.minimum_by->name, "all");
        assert_int_equal(c.mode, STORE_MODE_COMPLIANCE);
        assert_int_equal(c.maximum_ms, 30 * DAY);
        assert_int_equal(c.at_end, STORE_END_ERASE);
        assert_string_equal(c.hold_by->name, "held");
        assert_int_equal(c.versions, 5);
        store_policy_care(p, "x/", 2, &c);
        assert_null(c.hold_by);
        store_policy_care(p, "x", 1, &c);
        assert_int_equal(c.mode, STORE_MODE_GOVERNANCE);
        assert_int_equal(c.maximum_ms, 90 * DAY);
        assert_int_equal(c.at_end, STORE_END_DELETE);
        store_policy_free(p);
        free(text);
    }
}

static bool takes(const char *sealing, const struct object_facts *f)
{
    char *rule = mem_printf(
        "{\"name\":\"a\",\"prefix\":\"p\",\"privacy\":{%s}}", sealing);
    struct store_policy *p = read_rules(rule);
    bool taken = store_policy_unsealed(p, "pq", 2, f) == NULL;

    assert_null(store_policy_unsealed(p, "q", 1, f));
    store_policy_free(p);
    free(rule);
    return taken;
}

static void each_sealing_is_what_it_says(void **state)
{
    const struct object_facts plain = {.master = NULL};
    const struct object_facts client = {.by_client = true};
    const struct object_facts cluster = {
        .by_cluster = true, .master = "s3 1", .master_len = 2};
    const struct object_facts ours = {.envelope = true,
                                      .recipients = "af5cd6a2d4ea1cd8",
                                      .recipients_len = 16};
    const struct object_facts age = {
        .envelope = true, .recipients = "age", .recipients_len = 3};

    (void)state;
    assert_true(takes("\"sealing\":\"none\"", &plain));
    assert_false(takes("\"sealing\":\"at-rest\"", &plain));
    assert_true(takes("\"sealing\":\"at-rest\"", &client));
    assert_true(takes("\"sealing\":\"at-rest\"", &age));
    assert_false(takes("\"sealing\":\"cluster\"", &client));
    assert_false(takes("\"sealing\":\"cluster\"", &ours));
    assert_true(takes("\"sealing\":\"cluster\"", &cluster));
    assert_true(takes("\"sealing\":\"cluster\",\"key\":\"s3\"", &cluster));
    assert_false(takes("\"sealing\":\"cluster\",\"key\":\"s\"", &cluster));
    assert_false(takes("\"sealing\":\"end-to-end\"", &cluster));
    assert_true(takes("\"sealing\":\"end-to-end\"", &ours));
    assert_true(takes("\"sealing\":\"end-to-end\"", &age));
}

/* Its id, as docs/internals/SEAL.md has it: the first bytes of SHA-256(public
 * key). */
static void an_envelope_is_for_those_that_are_named(void **state)
{
    const char *to =
        "\"sealing\":\"end-to-end\",\"recipients\":[\"" RECIPIENT "\"]";
    struct store_policy *p = read_rules(
        "{\"name\":\"a\",\"privacy\":{\"sealing\":\"end-to-end\","
        "\"recipients\":"
        "[\"" RECIPIENT "\"]}}");
    struct object_facts f = {.envelope = true, .recipients_len = 16};
    char ids[64] = "";

    (void)state;
    text_hex(p->rules[0].recipients[0], OBJECT_RECIPIENT, ids);
    f.recipients = ids;
    assert_true(takes(to, &f));
    strcat(ids, ",0011223344556677"); /* one more could open it */
    f.recipients_len = strlen(ids);
    assert_false(takes(to, &f));
    f.recipients = "age";
    f.recipients_len = 3;
    assert_false(takes(to, &f));
    store_policy_free(p);
}

static bool weakens(const char *old, const char *new)
{
    struct store_policy *a = read_rules(old);
    struct store_policy *b = new != NULL ? read_rules(new) : NULL;
    bool does = store_policy_weakens(a, b) != NULL;

    store_policy_free(a);
    store_policy_free(b);
    return does;
}

#define COMPLIANCE(prefix, days)                    \
    "{\"name\":\"" prefix "\",\"prefix\":\"" prefix \
    "\",\"retention\":{\"minimum\":\"" days "\",\"mode\":\"compliance\"}}"

static void compliance_only_gets_stricter(void **state)
{
    (void)state;
    assert_true(weakens(COMPLIANCE("a", "9d"), NULL));
    assert_true(weakens(COMPLIANCE("a", "9d"), COMPLIANCE("a", "8d")));
    assert_true(weakens(COMPLIANCE("a", "9d"), COMPLIANCE("ab", "9d")));
    assert_false(weakens(COMPLIANCE("ab", "9d"), COMPLIANCE("a", "9d")));
    assert_false(weakens(COMPLIANCE("a", "9d"),
                         COMPLIANCE("a", "10d") "," COMPLIANCE("ab", "1d")));
    assert_false(
        weakens("{\"name\":\"a\",\"retention\":{\"minimum\":\"9d\"}}", NULL));
}

/* ---- residency ---- */

#define RESIDENCY(members)                                               \
    "{\"version\":1,\"bucket\":\"clinic\",\"rules\":[{\"name\":\"a\"}]," \
    "\"residency\":{\"data\":[\"a\",\"b\"]," members "}}"

static void servers_stand_where_all_that_they_have_may_be(void **state)
{
    static const char text[] = RESIDENCY(
        "\"parity\":[\"b\",\"a\"],\"catalogue\":[\"b\",\"c\",\"a\"],"
        "\"keys\":[\"c\",\"b\"]");
    struct store_policy *p = NULL;
    struct store_policy *free_one = read_rules("{\"name\":\"a\"}");

    (void)state;
    assert_int_equal(store_policy_read(text, strlen(text), &p, NULL), 0);
    assert_false(store_policy_admits(p, "a", 1));
    assert_true(store_policy_admits(p, "b", 1));
    assert_true(store_policy_admits(p, "c", 1));
    assert_false(store_policy_admits(p, "bc", 2));
    assert_true(store_policy_admits(free_one, "a", 1));
    store_policy_free(p);
    store_policy_free(free_one);
    is_refused(RESIDENCY("\"parity\":[\"a\"]"),
               "residency.parity: must name the same zones as residency.data");
    is_refused(RESIDENCY("\"repair\":[\"a\"],\"keys\":[\"b\"]"),
               "residency.keys: the lists \"catalogue\", \"keys\" and "
               "\"repair\" must have at least one zone in common, because "
               "servers may run only in zones that are in all of these lists");
}

#define RULE(name, prefix, retention)             \
    "{\"name\":\"" name "\",\"prefix\":\"" prefix \
    "\",\"retention\":{" retention "}}"
#define POLICY(rules) "{\"version\":1,\"bucket\":\"abc\",\"rules\":[" rules "]}"
#define HOLD "\"hold\":true"
#define DAYS(n) "\"minimum\":\"" #n "d\""
#define STRICT(n) DAYS(n) ",\"mode\":\"compliance\""

static void a_rule_adds_only_what_the_version_lacks(void **state)
{
    struct store_policy *p = read_rules(RULE("a", "p", STRICT(2)));
    const struct version_lock own = {.governance_ms = 9 * DAY};
    struct version_lock rule = store_policy_lock(p, "pq", 2, DAY);
    struct version_lock all = version_lock_union(own, rule);

    (void)state;
    assert_int_equal(version_lock_until(all, false, DAY), 9 * DAY);
    assert_int_equal(version_lock_until(all, true, DAY), 3 * DAY);
    assert_int_equal(version_lock_until(all, true, 3 * DAY), 0);
    assert_true(version_lock_exceeds(rule, own, DAY));
    assert_false(version_lock_exceeds(rule, own, 3 * DAY));
    assert_false(
        version_lock_exceeds(store_policy_lock(p, "q", 1, DAY), own, 0));
    store_policy_free(p);
}

/* Applying the file once more must change nothing. */
static void assert_kept(const char *present, const char *file,
                        const char *result)
{
    struct json_tree *tree = json_tree_of(file);

    for (int again = 0; again < 2; again++) {
        struct buf out = {0}, lines = {0};
        kept_locks_add(again ? result : present, json_tree_root(tree), &out,
                       &lines);
        assert_string_equal((char *)out.data, result);
        assert_int_equal(lines.len > 0, strcmp(file, result) != 0);
        buf_free(&out);
        buf_free(&lines);
    }
    json_tree_free(tree);
}

static void a_declared_policy_keeps_the_locks_that_it_lacks(void **state)
{
    const char *file = POLICY(RULE("a", "p", DAYS(2)));

    (void)state;
    assert_kept("", file, file);
    assert_kept(POLICY(RULE("b", "pq", DAYS(1))), file, file);
    assert_kept(POLICY(RULE("a", "p", STRICT(2))), file, file);
    assert_kept(POLICY(RULE("b", "p", HOLD ",\"maximum\":\"9d\"")), file,
                POLICY(RULE("a", "p", DAYS(2)) "," RULE("b", "p", HOLD)));
    assert_kept(POLICY(RULE("b", "p", STRICT(1))), file,
                POLICY(RULE("a", "p", DAYS(2)) "," RULE("b", "p", STRICT(1))));
    assert_kept(
        POLICY(RULE("a", "", DAYS(2))), file,
        POLICY(RULE("a", "p", DAYS(2)) "," RULE("kept-1", "", DAYS(2))));
}

/* ---- patterns ---- */

#define PATTERN(name, pattern, retention)           \
    "{\"name\":\"" name "\",\"pattern\":\"" pattern \
    "\",\"retention\":{" retention "}}"

static void a_star_is_a_wildcard_only_in_a_pattern(void **)
{
    struct store_policy *p =
        read_rules(RULE("old", "a/*/", HOLD) "," PATTERN("new", "b/*/", HOLD));

    assert_false(store_policy_lock(p, "a/x/k", 5, 0).hold);
    assert_true(store_policy_lock(p, "a/*/k", 5, 0).hold);
    assert_true(store_policy_lock(p, "b/x/k", 5, 0).hold);
    store_policy_free(p);
    a_rule_is_refused("\"prefix\":\"\",\"pattern\":\"*/\"",
                      "rules[1].pattern: a rule has a prefix or a pattern, but "
                      "not both");
    a_rule_is_refused("\"pattern\":\"a/\"",
                      "rules[1].pattern: has no *, so give it as a prefix");
}

static void privacy_follows_a_pattern(void **)
{
    struct store_policy *p = read_rules(
        "{\"name\":\"a\",\"pattern\":\"f/*/p/\",\"privacy\":{\"names\":"
        "\"sealed\",\"sealing\":\"cluster\",\"may_open\":[\"ann\"]}}");
    const char *sealed = "f/long-name/p/AAAAAAAAAAAAAAAAAAAAAAAA";

    assert_null(store_policy_readable(p, sealed, strlen(sealed)));
    assert_non_null(store_policy_readable(p, "f/d/p/k", 7));
    assert_non_null(store_policy_closed(p, "f/d/p/k", false, "bob"));
    assert_null(store_policy_closed(p, "f/d/", false, "bob"));
    assert_non_null(store_policy_closed(p, "f/d/", true, "bob"));
    assert_null(store_policy_closed(p, "f/d/q", true, "bob"));
    store_policy_free(p);
}

static void no_pattern_weakens_compliance(void **)
{
    assert_true(
        weakens(PATTERN("a", "f/*/", STRICT(9)), RULE("a", "f/*/", STRICT(9))));
    assert_true(
        weakens(RULE("a", "f/", STRICT(9)), PATTERN("a", "f/*/", STRICT(9))));
    assert_false(
        weakens(PATTERN("a", "f/*/", STRICT(9)), RULE("a", "f/", STRICT(9))));
    assert_false(
        weakens(RULE("a", "f/d/", STRICT(9)), PATTERN("a", "f/*/", STRICT(9))));
    /* Only f/d/cam/ has the mode of one rule and the minimum of the other. */
    assert_true(weakens(
        RULE("a", "f/d/", STRICT(1)) "," PATTERN("b", "f/*/cam/", DAYS(9)),
        RULE("a", "f/d/", STRICT(1))));
    assert_false(weakens(
        RULE("a", "g/d/", STRICT(1)) "," PATTERN("b", "f/*/cam/", DAYS(9)),
        RULE("a", "g/d/", STRICT(1))));
}

static void a_kept_lock_keeps_its_pattern(void **)
{
    assert_kept(POLICY(PATTERN("b", "p/*/", HOLD)),
                POLICY(RULE("a", "p/*/", HOLD)),
                POLICY(RULE("a", "p/*/", HOLD) "," PATTERN("b", "p/*/", HOLD)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_wrong_is_named_by_its_path),
        cmocka_unit_test(the_most_is_told_that_any_rule_wants),
        cmocka_unit_test(who_opens_it_is_in_the_list_of_every_rule),
        cmocka_unit_test(a_name_is_sealed_behind_the_prefix),
        cmocka_unit_test(the_longest_time_that_has_passed_gives_the_code),
        cmocka_unit_test(times_are_never_shorter_than_the_calendar),
        cmocka_unit_test(the_strictest_of_all_rules_decides),
        cmocka_unit_test(each_sealing_is_what_it_says),
        cmocka_unit_test(an_envelope_is_for_those_that_are_named),
        cmocka_unit_test(a_rule_adds_only_what_the_version_lacks),
        cmocka_unit_test(a_declared_policy_keeps_the_locks_that_it_lacks),
        cmocka_unit_test(a_star_is_a_wildcard_only_in_a_pattern),
        cmocka_unit_test(privacy_follows_a_pattern),
        cmocka_unit_test(no_pattern_weakens_compliance),
        cmocka_unit_test(a_kept_lock_keeps_its_pattern),
        cmocka_unit_test(compliance_only_gets_stricter),
        cmocka_unit_test(servers_stand_where_all_that_they_have_may_be),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
