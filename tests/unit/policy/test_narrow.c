/* test_narrow.c: a restored state allows nothing that it must deny.
 *
 * Goal: what docs/reference/RESTORES.md promises under "Withdrawn access".
 * Method: a backup's state and a later one are drawn from few words, so that
 * they overlap. They are combined as a restore does it, and the real evaluator
 * decides every request of a small world in all three states. Each test also
 * counts what is still allowed, because denying everything would pass too.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "policy/acl.h"
#include "policy/holder.h"
#include "policy/iam.h"
#include "policy/iam_record.h"
#include "policy/narrow.h"
#include "policy/provider_narrow.h"
#include "policy/provider_record.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define PICK(array) (array)[draw(COUNT(array))]
#define TEXT(b) ((b).len > 0 ? (const char *)(b).data : "")
#define ACCOUNT "111122223333"
#define USER(name) "arn:aws:iam::" ACCOUNT ":user/" name
#define IN(key) "\"arn:aws:s3:::b/" key "\""

static uint64_t seed = 1;

static size_t draw(size_t count)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (size_t)(seed >> 33) % count;
}

/* ---- policies and requests ---- */

static void draw_statement(enum iam_kind kind, struct buf *out)
{
    static const char *const effects[] = {
        "\"Effect\":\"Allow\"", "\"Effect\":\"Allow\"", "\"Effect\":\"Deny\""};
    static const char *const principals[] = {
        "\"Principal\":\"*\"",
        "\"Principal\":{\"AWS\":\"*\"}",
        "\"Principal\":{\"AWS\":\"" ACCOUNT "\"}",
        "\"Principal\":{\"AWS\":\"" USER("ann") "\"}",
        "\"Principal\":{\"AWS\":[\"" USER("ann") "\",\"" USER("bob") "\"]}",
        "\"NotPrincipal\":{\"AWS\":\"" USER("bob") "\"}"};
    static const char *const actions[] = {
        "\"Action\":\"s3:*\"",
        "\"Action\":\"s3:*\"",
        "\"Action\":\"s3:Get*\"",
        "\"Action\":\"s3:*Object\"",
        "\"Action\":[\"s3:GetObject\",\"s3:PutObject\"]",
        "\"NotAction\":\"s3:PutObject\""};
    static const char *const resources[] = {
        "\"Resource\":" IN("*"),
        "\"Resource\":" IN("*"),
        "\"Resource\":" IN("a*"),
        "\"Resource\":" IN("$*"),
        "\"Resource\":" IN("?n*"),
        "\"Resource\":" IN("${aws:username}/*"),
        "\"Resource\":" IN("\\u0024{aws:username}/*"),
        "\"Resource\":[" IN("ann/*") "," IN("deny/*") "]",
        "\"NotResource\":" IN("${aws:username}/*")};
    static const char *const conditions[] = {
        "",
        "",
        "",
        "",
        ",\"Condition\":{\"Bool\":{\"aws:SecureTransport\":\"true\"}}",
        (",\"Condition\":{\"StringEquals\":"
         "{\"aws:username\":\"${aws:username}\"}}")};

    buf_printf(out, "{%s,", PICK(effects));
    if (kind == IAM_RESOURCE) {
        buf_printf(out, "%s,", PICK(principals));
        buf_str(out, draw(4) == 0 ? "\"Sid\":\"" IAM_SID_ANY_OWNER "\"," : "");
    }
    buf_printf(out, "%s,", PICK(actions));
    buf_str(out, PICK(resources));
    buf_printf(out, "%s}", PICK(conditions));
}

/* Two calls with the same @origin give policies that are similar or equal. */
static char *draw_policy(enum iam_kind kind, uint64_t origin)
{
    static const char *const versions[] = {"\"Version\":\"2012-10-17\",",
                                           "\"Version\":\"2012-10-17\",",
                                           "\"Version\":\"2008-10-17\",", ""};
    const size_t count = 1 + draw(3);
    struct buf text = {0};

    buf_printf(&text, "{%s\"Statement\":[", PICK(versions));
    for (size_t i = 0; i < count; i++) {
        const bool is_shared = draw(3) > 0;
        const uint64_t next = seed;
        buf_str(&text, i > 0 ? "," : "");
        seed = is_shared ? origin * 4 + i : ~seed;
        draw_statement(kind, &text);
        seed = next;
    }
    buf_str(&text, "]}");
    return (char *)text.data;
}

/* One bit for each request of the world. */
struct verdicts {
    uint64_t allowed, denied, any_owner;
};

static struct iam_verdict ask(const struct iam_policy *p, unsigned number)
{
    static const char *const names[] = {"ann", "bob"};
    static const char *const arns[] = {USER("ann"), USER("bob")};
    static const char *const secure[] = {"true", "false"};
    static const char *const actions[] = {"s3:getobject", "s3:putobject",
                                          "s3:getobjectacl"};
    static const char *const resources[] = {
        "arn:aws:s3:::b/ann/x", "arn:aws:s3:::b/bob/x", "arn:aws:s3:::b/a",
        "arn:aws:s3:::b/deny/x", "arn:aws:s3:::b/${aws:username}/x"};
    const struct iam_key keys[] = {
        {"aws:username", &names[number % 2], 1},
        {"aws:securetransport", &secure[number / 2 % 2], 1}};

    return iam_explain(p,
                       &(struct iam_request){.principal = arns[number % 2],
                                             .account = ACCOUNT,
                                             .member = true,
                                             .action = actions[number / 4 % 3],
                                             .resource = resources[number / 12],
                                             .keys = keys,
                                             .key_count = COUNT(keys)});
}
#define REQUESTS 60

/* Adds what the policy @text says. NULL is a missing policy. */
static void evaluate(enum iam_kind kind, const char *text, struct verdicts *v)
{
    struct err err = {{0}};
    struct iam_policy *p;

    if (text == NULL) {
        v->denied = UINT64_MAX;
        return;
    }
    if (text[0] == '\0') {
        return;
    }
    if (iam_read(kind, kind == IAM_RESOURCE ? "b" : NULL, text, strlen(text),
                 &p, &err) != 0) {
        fail_msg("%s: %s", text, err.text);
    }
    for (unsigned i = 0; i < REQUESTS; i++) {
        const struct iam_verdict verdict = ask(p, i);
        v->allowed |= (uint64_t)(verdict.effect == IAM_ALLOW) << i;
        v->denied |= (uint64_t)(verdict.effect == IAM_DENY) << i;
        v->any_owner |=
            (uint64_t)(verdict.effect == IAM_ALLOW && verdict.any_owner) << i;
    }
    iam_free(p);
}

static uint64_t granted(struct verdicts v)
{
    return v.allowed & ~v.denied;
}

/* A Deny must stay too, because another policy or an ACL may allow the request.
 */
static bool is_within(struct verdicts a, struct verdicts b)
{
    return (granted(a) & ~granted(b)) == 0 && (b.denied & ~a.denied) == 0 &&
           (a.any_owner & ~b.any_owner) == 0;
}

static struct iam_text text_of(const char *text)
{
    return (struct iam_text){.p = text, .len = strlen(text)};
}

/* ---- buckets ---- */

static bool is_public(const char *text)
{
    struct iam_policy *p;
    bool is;

    if (text[0] == '\0') {
        return false;
    }
    assert_int_equal(iam_read(IAM_RESOURCE, "b", text, strlen(text), &p, NULL),
                     0);
    is = iam_is_public(p);
    iam_free(p);
    return is;
}

static void a_bucket_policy_allows_only_what_both_allow(void **state)
{
    int possible = 0, kept = 0;

    (void)state;
    for (uint64_t round = 0; round < 3000; round++) {
        char *then = draw_policy(IAM_RESOURCE, round);
        char *now =
            draw(10) > 0 ? draw_policy(IAM_RESOURCE, round) : mem_strdup("");
        struct verdicts old = {0}, new = {0}, restored = {0};
        struct buf both = {0};
        const struct narrow_values v = {.then = text_of(then),
                                        .now = text_of(now),
                                        .was_restricted = round % 2,
                                        .is_restricted = round / 2 % 2};
        narrow_policy(&v, &both);
        evaluate(IAM_RESOURCE, then, &old);
        evaluate(IAM_RESOURCE, now, &new);
        evaluate(IAM_RESOURCE, TEXT(both), &restored);
        if (!is_within(restored, old) || !is_within(restored, new)) {
            fail_msg("then %s\nnow %s\nrestored %s", then, now, TEXT(both));
        }
        /* Other accounts are shut out only while the policy is public. */
        if ((v.was_restricted && is_public(then)) ||
            (v.is_restricted && is_public(now))) {
            assert_true(granted(restored) == 0 || is_public(TEXT(both)));
        }
        possible += __builtin_popcountll(granted(old) & granted(new));
        kept += __builtin_popcountll(granted(restored));
        buf_free(&both);
        free(then);
        free(now);
    }
    assert_true(kept > possible * 2 / 3);
}

static void draw_acl(struct buf *out)
{
    static const unsigned permissions[] = {ACL_READ, ACL_WRITE,
                                           ACL_FULL_CONTROL};
    static const enum acl_grantee grantees[] = {
        ACL_USER, ACL_USER, ACL_ALL_USERS, ACL_AUTHENTICATED_USERS};
    static const char *const names[] = {"ann", "bob"};
    struct acl acl = {.count = 0};

    acl_begin(&acl, "owner");
    for (size_t left = draw(4); left > 0; left--) {
        const unsigned permission = PICK(permissions);
        const enum acl_grantee grantee = PICK(grantees);
        assert_int_equal(acl_add(&acl, permission, grantee, PICK(names), NULL),
                         0);
    }
    acl_encode(&acl, out);
    acl_free(&acl);
}

static unsigned permissions_of(const struct buf *text, const char *user,
                               bool ignores)
{
    struct acl acl = {.count = 0};
    unsigned bits;

    assert_int_equal(acl_decode(text->data, text->len, &acl, NULL), 0);
    bits = acl_permissions(&acl, user, ignores);
    acl_free(&acl);
    return bits;
}

static void an_acl_allows_exactly_what_both_allow(void **state)
{
    static const char *const users[] = {NULL, "ann", "bob", "eve"};
    static const char *const blocks[] = {
        "", "<IgnorePublicAcls>true</IgnorePublicAcls>"};

    (void)state;
    for (unsigned round = 0; round < 3000; round++) {
        const bool was = round % 2, is = round / 2 % 2;
        struct buf then = {0}, now = {0}, block = {0}, both = {0};
        bool ignores;
        draw_acl(&then);
        draw_acl(&now);
        narrow_public_access(
            &(struct narrow_values){.then = text_of(blocks[was]),
                                    .now = text_of(blocks[is])},
            &block);
        ignores = narrow_ignores_public_acls(narrow_text(&block));
        assert_int_equal(ignores, was || is);
        narrow_acl(&(struct narrow_values){.then = narrow_text(&then),
                                           .now = narrow_text(&now),
                                           .ignores_public_acls = ignores},
                   &both);
        for (size_t i = 0; i < COUNT(users); i++) {
            assert_int_equal(permissions_of(&both, users[i], ignores),
                             permissions_of(&then, users[i], ignores) &
                                 permissions_of(&now, users[i], ignores));
        }
        buf_free(&then);
        buf_free(&now);
        buf_free(&block);
        buf_free(&both);
    }
}

/* ---- managed policies ---- */

/* The last is also the name of a built-in policy. */
static const char *const policy_names[] = {"one", "two", "readonly"};

static const char *built_in(const char *name)
{
    return strcmp(name, "readonly") == 0
               ? iam_managed_policy(
                     "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess")
               : NULL;
}

/* A state's managed policies are a list of rows with their records. */
static struct holder find_row(const void *arg, const char *row, bool any_case)
{
    const struct iam_list *rows = arg;

    (void)any_case;
    for (size_t i = 0; i < rows->count; i++) {
        if (strcmp(rows->entries[i].name, row) == 0) {
            return (struct holder){rows->entries[i].name,
                                   rows->entries[i].text};
        }
    }
    return (struct holder){NULL, NULL};
}

struct world {
    struct iam_list then, now, restored;
    struct rule_policies policies;
    bool has_edits; /* a policy of the backup was edited or removed */
};

static void put_policy(struct iam_list *rows, const char *row, const char *id,
                       uint64_t origin)
{
    char *document = draw_policy(IAM_IDENTITY, origin);
    struct iam_record record = {.path = "/"};
    struct buf text = {0};

    strcpy(record.id, id);
    iam_list_put(&record.policies, "v1", document);
    iam_list_put(&record.about, IAM_DEFAULT, "v1");
    iam_record_write(&record, &text);
    iam_list_put(rows, row, TEXT(text));
    iam_record_free(&record);
    buf_free(&text);
    free(document);
}

/* A restore keeps a removal, loses an addition, and keeps an edit unless that
 * only grants more. */
static void draw_history(struct world *w, const char *row, uint64_t origin)
{
    enum { ADDED, REMOVED, REPLACED, EDITED, NEVER }; /* or else unchanged */
    const size_t history = draw(12);
    struct holder old, new;

    if (history != ADDED && history != NEVER) {
        put_policy(&w->then, row, "FIRST", origin);
    }
    old = find_row(&w->then, row, false);
    if (history == ADDED || history == REPLACED || history == EDITED) {
        put_policy(&w->now, row, history == EDITED ? "FIRST" : "SECOND",
                   origin);
    } else if (history > NEVER) {
        iam_list_put(&w->now, row, old.text);
    }
    new = find_row(&w->now, row, false);
    if (history == EDITED || history > NEVER) {
        const bool grows = holder_only_grows(old, &w->policies.then, new,
                                             &w->policies.now, false);
        iam_list_put(&w->restored, row, grows ? old.text : new.text);
    }
    w->has_edits |=
        history == REMOVED || history == REPLACED || history == EDITED;
}

static void world_open(struct world *w, uint64_t origin)
{
    *w = (struct world){
        .policies = {{find_row, &w->then}, {find_row, &w->now}, built_in}};
    for (size_t i = 0; i < COUNT(policy_names); i++) {
        char *row = iam_policy_row("", policy_names[i]);
        draw_history(w, row, origin);
        free(row);
    }
}

static void world_close(struct world *w)
{
    iam_list_free(&w->then);
    iam_list_free(&w->now);
    iam_list_free(&w->restored);
}

static void evaluate_managed(const struct iam_list *rows, const char *name,
                             const char *otherwise, struct verdicts *v)
{
    char *row = iam_policy_row("", name);
    const char *text = iam_list_find(rows, row);
    struct iam_record record = {.path = ""};

    if (text != NULL) {
        assert_true(iam_record_try(text, strlen(text), &record));
    }
    evaluate(IAM_IDENTITY,
             text != NULL ? iam_record_document(&record) : otherwise, v);
    iam_record_free(&record);
    free(row);
}

/* ---- users and groups ---- */

static void draw_user(uint64_t origin, struct buf *out)
{
    struct iam_record user = {.path = "/", .id = "USER"};

    for (size_t i = 0; i < COUNT(policy_names); i++) {
        char *document = draw_policy(IAM_IDENTITY, origin);
        if (draw(3) == 0) {
            iam_list_put(&user.policies, policy_names[i], document);
        }
        if (draw(3) == 0) {
            iam_list_put(&user.attached, policy_names[i], "");
        }
        free(document);
    }
    iam_record_write(&user, out);
    iam_record_free(&user);
}

static struct verdicts evaluate_user(const struct buf *text,
                                     const struct iam_list *rows)
{
    struct verdicts v = {0};
    struct iam_record user;

    assert_true(iam_record_try(text->data, text->len, &user));
    for (size_t i = 0; i < user.policies.count; i++) {
        evaluate(IAM_IDENTITY, user.policies.entries[i].text, &v);
    }
    for (size_t i = 0; i < user.attached.count; i++) {
        evaluate_managed(rows, user.attached.entries[i].name, NULL, &v);
    }
    iam_record_free(&user);
    return v;
}

static void a_user_keeps_the_backups_policies_only_if_they_allow_less(
    void **state)
{
    unsigned grown = 0;

    (void)state;
    for (uint64_t round = 0; round < 3000; round++) {
        struct buf then = {0}, now = {0};
        struct holder old, new;
        struct world w;
        world_open(&w, round);
        draw_user(round, &then);
        draw_user(round, &now);
        old = (struct holder){"/ann", TEXT(then)};
        new = (struct holder){"/ann", TEXT(now)};
        if (holder_only_grows(old, &w.policies.then, new, &w.policies.now,
                              false)) {
            grown++;
            if (!is_within(evaluate_user(&then, &w.restored),
                           evaluate_user(&now, &w.now))) {
                fail_msg("then %s\nnow %s", old.text, new.text);
            }
        }
        if (!holder_may_deny(new, &w.policies.now)) {
            assert_int_equal(evaluate_user(&now, &w.now).denied, 0);
        }
        buf_free(&then);
        buf_free(&now);
        world_close(&w);
    }
    assert_true(grown > 100);
}

/* A restore keeps a later membership in a group that may deny, with all that
 * the group grants. */
static void a_group_that_only_names_the_word_deny_does_not_deny(void **state)
{
    static const struct iam_list none;
    const struct holder group = {
        "staff",
        "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"s3:*\","
        "\"Resource\":" IN("deny/*") "}}"};

    (void)state;
    assert_false(
        holder_may_deny(group, &(struct holder_state){find_row, &none}));
}

/* ---- migrations ---- */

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

/* ---- identity providers ---- */

static const char *const matches[] = {"group=a", "group=b"};

static void draw_provider(struct buf *out)
{
    struct iam_record provider = {.path = "/", .id = "PROVIDER"};

    for (size_t i = 0; i < COUNT(matches); i++) {
        struct buf names = {0};
        for (size_t left = draw(4); left > 0; left--) {
            provider_list_add(&names, PICK(policy_names));
        }
        if (names.len > 0) {
            provider_put_rule(&provider, matches[i], "#00000000", TEXT(names));
        }
        buf_free(&names);
    }
    iam_record_write(&provider, out);
    iam_record_free(&provider);
}

/* @groups has a bit for each rule that matches the person. */
static struct verdicts evaluate_person(const struct buf *text,
                                       const struct iam_list *rows,
                                       unsigned groups)
{
    struct verdicts v = {0};
    struct iam_record provider;
    struct provider_rule rule;

    assert_true(iam_record_try(text->data, text->len, &provider));
    for (size_t i = 0; i < COUNT(matches); i++) {
        if ((groups >> i & 1) == 0 ||
            !provider_find_rule(&provider, matches[i], &rule)) {
            continue;
        }
        for (char *name; (name = provider_list_next(&rule.policies)) != NULL;
             free(name)) {
            evaluate_managed(rows, name, built_in(name), &v);
        }
    }
    iam_record_free(&provider);
    return v;
}

static void add_needed(void *arg, const char *row, const char *record)
{
    struct world *w = arg;

    if (iam_list_find(&w->restored, row) == NULL) {
        iam_list_put(&w->restored, row,
                     record != NULL ? record : iam_list_find(&w->now, row));
    }
}

static void a_provider_allows_only_what_both_allow(void **state)
{
    int possible = 0, kept = 0;

    (void)state;
    for (uint64_t round = 0; round < 1500; round++) {
        struct buf then = {0}, now = {0}, both = {0};
        struct world w;
        world_open(&w, round);
        draw_provider(&then);
        draw_provider(&now);
        provider_narrow(&w.policies,
                        &(struct narrow_values){.then = narrow_text(&then),
                                                .now = narrow_text(&now)},
                        &both, add_needed, &w);
        for (unsigned groups = 1; groups < 1u << COUNT(matches); groups++) {
            const struct verdicts old = evaluate_person(&then, &w.then, groups),
                                  new = evaluate_person(&now, &w.now, groups),
                                  restored = evaluate_person(&both, &w.restored,
                                                             groups);
            /* A kept edit may also grant, and a missing policy is a mistake
             * that a restore need not bring back. */
            const bool backup_binds = !w.has_edits && old.denied != UINT64_MAX;
            if (!is_within(restored, new) ||
                (backup_binds && !is_within(restored, old))) {
                fail_msg("then %s\nnow %s\nrestored %s", TEXT(then), TEXT(now),
                         TEXT(both));
            }
            possible += __builtin_popcountll(granted(old) & granted(new));
            kept += __builtin_popcountll(granted(restored));
        }
        buf_free(&then);
        buf_free(&now);
        buf_free(&both);
        world_close(&w);
    }
    assert_true(kept > possible * 2 / 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bucket_policy_allows_only_what_both_allow),
        cmocka_unit_test(an_acl_allows_exactly_what_both_allow),
        cmocka_unit_test(
            a_user_keeps_the_backups_policies_only_if_they_allow_less),
        cmocka_unit_test(a_group_that_only_names_the_word_deny_does_not_deny),
        cmocka_unit_test(only_a_difference_in_meaning_is_an_excess),
        cmocka_unit_test(a_provider_allows_only_what_both_allow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
