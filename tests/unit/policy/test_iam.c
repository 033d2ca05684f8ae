/* test_iam.c: what policies say.
 *
 * Goal: policies judge as AWS documents it.
 * Method: tables of statements by their outcome; every pair of rules against
 * the law "deny beats allow beats nothing"; random policies over a small world
 * against a reference of a few lines; half-cut documents.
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
#include "policy/action_keys.h"
#include "policy/iam.h"
#include "policy/iam_check.h"

#define V12 "{\"Version\":\"2012-10-17\",\"Statement\":["
#define END "]}"
#define ANY_GET                                          \
    "{\"Effect\":\"Allow\",\"Action\":\"s3:GetObject\"," \
    "\"Resource\":\"arn:aws:s3:::b/*\""
#define ANYONE_IF(condition) \
    V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{" condition "}}" END

static const char *const ips[] = {"10.1.2.3"};
static const char *const name_ann[] = {"ann"};
static const char *const star_name[] = {"*"};
static const char *const yes[] = {"true"};
static const char *const ten[] = {"10"};
static const char *const now[] = {"2026-11-23T10:00:00Z"};
static const char *const arn[] = {"arn:aws:iam::111122223333:user/ann"};
static const char *const account[] = {"111122223333"};
static const char *const tags[] = {"a", "b"};
static const char *const letters[] = {"ÖȺς€𐐀"};
static const struct iam_key context[] = {
    {"aws:sourceip", ips, 1},        {"aws:username", name_ann, 1},
    {"aws:securetransport", yes, 1}, {"s3:max-keys", ten, 1},
    {"aws:currenttime", now, 1},     {"aws:principalarn", arn, 1},
    {"aws:tagkeys", tags, 2},        {"my:star", star_name, 1},
    {"my:word", letters, 1},         {"aws:principalaccount", account, 1},
    {"my:Équipe", name_ann, 1},
};
static const struct iam_request ann_gets = {
    .principal = "arn:aws:iam::111122223333:user/ann",
    .account = "111122223333",
    .canonical = "c0ffee",
    .action = "s3:getobject",
    .resource = "arn:aws:s3:::b/home/ann/x",
    .keys = context,
    .key_count = sizeof context / sizeof context[0],
};

static enum iam_effect judge(enum iam_kind kind, const char *text,
                             const struct iam_request *q)
{
    struct iam_policy *p = NULL;
    struct err err = {{0}};
    enum iam_effect e;

    if (iam_read(kind, kind == IAM_RESOURCE ? "b" : NULL, text, strlen(text),
                 &p, &err) != 0) {
        fail_msg("%s: %s", text, err.text);
    }
    e = iam_explain(p, q).effect;
    iam_free(p);
    return e;
}

static void conditions_hold_as_documented(void **state)
{
    static const struct {
        const char *condition;
        bool holds;
    } table[] = {
        {"\"StringEquals\":{\"aws:username\":\"ann\"}", true},
        {"\"StringEquals\":{\"AWS:UserName\":[\"bob\",\"ann\"]}", true},
        {"\"StringEquals\":{\"aws:username\":\"Ann\"}", false},
        {"\"StringEquals\":{\"aws:username\":\"a*\"}", false},
        {"\"StringEqualsIgnoreCase\":{\"aws:username\":\"ANN\"}", true},
        {"\"StringNotEqualsIgnoreCase\":{\"aws:username\":\"ANN\"}", false},
        {"\"StringNotEquals\":{\"aws:username\":[\"bob\",\"ann\"]}", false},
        {"\"StringNotEquals\":{\"aws:username\":[\"bob\",\"eve\"]}", true},
        {"\"ArnLike\":{\"aws:PrincipalArn\":\"*\"}", true},
        {"\"ArnLike\":{\"aws:username\":\"*\"}", false},
        {"\"ArnLike\":{\"aws:PrincipalArn\":"
         "\"arn:aws:iam::${aws:PrincipalAccount}:user/*\"}",
         true},
        {"\"ArnLike\":{\"aws:PrincipalArn\":"
         "\"arn:aws:iam::${aws:username}:user/*\"}",
         false},
        {"\"StringLike\":{\"aws:username\":\"a?n\"}", true},
        {"\"StringNotLike\":{\"aws:username\":\"a?n\"}", false},
        {"\"StringEquals\":{\"aws:none\":\"\"}", false},
        {"\"StringNotEquals\":{\"aws:none\":\"x\"}", true},
        {"\"StringEqualsIfExists\":{\"aws:none\":\"x\"}", true},
        {"\"StringEqualsIfExists\":{\"aws:username\":\"x\"}", false},
        {"\"Null\":{\"aws:none\":\"true\"}", true},
        {"\"Null\":{\"aws:none\":false}", false},
        {"\"Null\":{\"aws:username\":\"false\"}", true},
        {"\"Bool\":{\"aws:SecureTransport\":true}", true},
        {"\"Bool\":{\"aws:SecureTransport\":\"false\"}", false},
        {"\"NumericLessThanEquals\":{\"s3:max-keys\":10}", true},
        {"\"NumericLessThan\":{\"s3:max-keys\":\"10\"}", false},
        {"\"NumericGreaterThan\":{\"s3:max-keys\":9.5}", true},
        {"\"NumericGreaterThanEquals\":{\"s3:max-keys\":11}", false},
        {"\"NumericEquals\":{\"s3:max-keys\":\"10.0\"}", true},
        {"\"NumericNotEquals\":{\"s3:max-keys\":10}", false},
        {"\"NumericEquals\":{\"aws:username\":10}", false},
        {"\"DateLessThan\":{\"aws:CurrentTime\":\"2026-11-24\"}", true},
        {"\"DateLessThanEquals\":{\"aws:CurrentTime\":\"2026-11-23\"}", false},
        {"\"DateGreaterThan\":{\"aws:CurrentTime\":\"1600000000\"}", true},
        {"\"DateGreaterThanEquals\":{\"aws:CurrentTime\":"
         "\"2026-11-23T10:00:00Z\"}",
         true},
        {"\"DateEquals\":{\"aws:CurrentTime\":\"2026-11-23T10:00:00.5Z\"}",
         false},
        {"\"DateNotEquals\":{\"aws:CurrentTime\":\"2020-01-01\"}", true},
        {"\"IpAddress\":{\"aws:SourceIp\":\"10.0.0.0/8\"}", true},
        {"\"IpAddress\":{\"aws:SourceIp\":\"10.1.2.3\"}", true},
        {"\"IpAddress\":{\"aws:SourceIp\":[\"10.1.2.4/31\",\"::/0\"]}", false},
        {"\"IpAddress\":{\"aws:SourceIp\":\"10.1.2.2/31\"}", true},
        {"\"IpAddress\":{\"aws:SourceIp\":\"::ffff:10.1.0.0/112\"}", true},
        {"\"NotIpAddress\":{\"aws:SourceIp\":\"10.0.0.0/8\"}", false},
        {"\"NotIpAddress\":{\"aws:none\":\"10.0.0.0/8\"}", true},
        {"\"ArnLike\":{\"aws:PrincipalArn\":\"arn:aws:iam::*:user/*\"}", true},
        {"\"ArnEquals\":{\"aws:PrincipalArn\":\"arn:*:user/ann:*:*:*\"}",
         false},
        {"\"ArnNotLike\":{\"aws:PrincipalArn\":\"arn:aws:iam::*:role/*\"}",
         true},
        {"\"ForAllValues:StringEquals\":{\"aws:TagKeys\":[\"a\",\"b\"]}", true},
        {"\"ForAllValues:StringEquals\":{\"aws:TagKeys\":\"a\"}", false},
        {"\"ForAllValues:StringEquals\":{\"aws:none\":\"a\"}", true},
        {"\"ForAnyValue:StringEquals\":{\"aws:TagKeys\":\"b\"}", true},
        {"\"ForAnyValue:StringEquals\":{\"aws:TagKeys\":\"c\"}", false},
        {"\"ForAnyValue:StringNotEquals\":{\"aws:none\":\"a\"}", false},
        {"\"StringEquals\":{\"aws:username\":\"${aws:username}\"}", true},
        {"\"StringEquals\":{\"aws:username\":\"${aws:no, 'ann'}\"}", true},
        {"\"StringLike\":{\"aws:username\":\"${my:star}\"}", false},
        {"\"StringLike\":{\"my:star\":\"${*}\"}", true},
        {"\"StringLike\":{\"aws:username\":\"${*}\"}", false},
        {"\"StringEquals\":{\"aws:username\":\"${aws:none}\"}", false},
        {"\"StringNotEquals\":{\"aws:username\":\"${aws:none}\"}", true},
        {"\"StringNotLike\":{\"aws:username\":[\"${aws:none}\",\"a*\"]}",
         false},
        {"\"ForAnyValue:StringEqualsIfExists\":{\"aws:none\":\"a\"}", false},
        {"\"ForAnyValue:StringNotLikeIfExists\":{\"aws:none\":\"a\"}", false},
        {"\"ForAnyValue:StringEqualsIfExists\":{\"aws:TagKeys\":\"a\"}", true},
        {"\"StringLike\":{\"my:word\":\"???€?\"}", true},
        {"\"StringLike\":{\"my:word\":\"??????*\"}", false},
        {"\"StringLike\":{\"my:word\":\"*??????\"}", false},
        {"\"StringLike\":{\"my:word\":\"${aws:no, 'Ö'}?ς*\"}", true},
        {"\"StringEquals\":{\"my:word\":\"ÖȺς€𐐀\"}", true},
        {"\"StringEquals\":{\"my:word\":\"öȺς€𐐀\"}", false},
        {"\"StringEqualsIgnoreCase\":{\"my:word\":\"öⱥΣ€𐐨\"}", true},
        {"\"StringEqualsIgnoreCase\":{\"my:word\":\"oⱥΣ€𐐨\"}", false},
        {"\"StringNotEqualsIgnoreCase\":{\"my:word\":\"${my:word}\"}", false},
        {"\"StringEqualsIgnoreCase\":{\"aws:username\":\"${MY:Équipe}\"}",
         true},
        {"\"StringEqualsIgnoreCase\":{\"my:word\":\"Ö${aws:no, 'Ⱥ'}Σ€𐐀\"}",
         true},
        {"\"Bool\":{\"aws:SecureTransport\":\"true\"},"
         "\"StringEquals\":{\"aws:username\":\"bob\"}",
         false},
        {"\"StringEquals\":{\"aws:username\":\"ann\",\"s3:max-keys\":\"9\"}",
         false},
    };
    char text[1024];

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        snprintf(text, sizeof text, V12 ANY_GET ",\"Condition\":{%s}}" END,
                 table[i].condition);
        if ((judge(IAM_IDENTITY, text, &ann_gets) == IAM_ALLOW) !=
            table[i].holds) {
            fail_msg("%s", table[i].condition);
        }
    }
}

static void a_master_key_keeps_the_slashes_of_its_name(void **state)
{
    static const struct {
        const char *value, *matches, *misses;
    } table[] = {
        {"team/a", "team/a", "a"},
        {"alias/team/a", "team/a", "a"},
        {"arn:aws:kms:eu-1:1:key/team/a", "team/a", "a"},
        {"arn:aws:kms:*:*:alias/team/*", "team/a", "other"},
        {"arn:aws:kms:*:${aws:PrincipalAccount}:key/a", "a", "team/a"},
        {"alias/home/${aws:username}", "home/ann", "ann"},
        {"alias/${aws:username}/a", "ann/a", "a"},
        {"*key/team/*", "team/a", "other"},
        {"*/a", "a", "b"},
        {"*/a", "team/a", "team-a"},
        {"arn:aws:kms:::key/*/a", "team/a", "a"},
        {"key/*/*", "team/a", "a"},
        {"*/aws/s3", "s3", "team/s3"},
        {"key/a", "a", "b"},
        {"alias/aws/s3", "s3", "other"},
        {"alias/aws/*", "s3", "other"},
    };
    char text[512], name[128];
    const char *values[] = {name};
    const struct iam_key keys[] = {{KEY_NAME_SSE "-aws-kms-key-id", values, 1},
                                   {"aws:username", name_ann, 1}};
    struct iam_request q = ann_gets;

    (void)state;
    q.keys = keys;
    q.key_count = 2;
    for (size_t i = 0; i < 2 * (sizeof table / sizeof table[0]); i++) {
        const bool holds = i % 2 == 0;
        snprintf(text, sizeof text,
                 V12 ANY_GET
                 ",\"Condition\":{\"StringLike\":{\"%s\":\"%s\"}}}" END,
                 keys[0].name, table[i / 2].value);
        snprintf(name, sizeof name, MASTER_KEY_ARN "%s",
                 holds ? table[i / 2].matches : table[i / 2].misses);
        if ((judge(IAM_IDENTITY, text, &q) == IAM_ALLOW) != holds) {
            fail_msg("%s against %s", table[i / 2].value, name);
        }
    }
}

static void a_wildcard_alone_is_no_subject_of_a_public_issuer(void **state)
{
#define GITHUB "token.actions.githubusercontent.com"
    static const struct {
        const char *operator, * values;
        bool accepted;
    } table[] = {
        {"StringLike", "\"repo:acme/*\"", true},
        {"StringEquals", "[\"repo:acme/a\",\"repo:acme/b\"]", true},
        {"StringLike", "\"*\"", false},
        {"StringLike", "\"?*\"", false},
        {"StringLike", "\"repo:acme@12/*\"", true},
        {"StringLike", "\"repository_owner:acme:*\"", true},
        {"StringLike", "\"repo:*\"", false},
        {"StringLike", "\"repo:acme*/site:*\"", false},
        {"StringLike", "\"*:ref:refs/heads/main\"", false},
        {"ForAnyValue:StringLike", "[\"repo:acme/*\",\"*\"]", false},
    };
    char text[512];

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct err err = {{0}};
        snprintf(text, sizeof text,
                 V12
                 "{\"Effect\":\"Allow\",\"Action\":\"sts:*\","
                 "\"Principal\":{\"Federated\":\"" GITHUB
                 "\"},"
                 "\"Condition\":{\"%s\":{\"" GITHUB ":sub\":%s}}}" END,
                 table[i].operator, table[i].values);
        assert_int_equal(iam_check(IAM_TRUST, text, strlen(text), &err),
                         table[i].accepted ? 0 : ERR_BAD_INPUT);
        assert_true(table[i].accepted ||
                    strstr(err.text, "requires a condition on") != NULL);
    }
}

static void actions_resources_and_principals_match(void **state)
{
    static const struct {
        const char *middle;
        bool matches;
    } table[] = {
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":\"*\"", true},
        {"\"Action\":\"S3:getOBJECT\",\"Resource\":\"*\",\"Principal\":\"*\"",
         true},
        {"\"Action\":[\"s3:Put*\",\"s3:Get?bject\"],\"Resource\":\"*\","
         "\"Principal\":\"*\"",
         true},
        {"\"NotAction\":\"s3:Get*\",\"Resource\":\"*\",\"Principal\":\"*\"",
         false},
        {"\"Action\":\"*\",\"Resource\":\"arn:aws:s3:::b\",\"Principal\":\"*\"",
         false},
        {"\"Action\":\"*\",\"Resource\":\"arn:aws:s3:::b/*/x\","
         "\"Principal\":\"*\"",
         true},
        {"\"Action\":\"*\",\"Resource\":\"arn:aws:s3:::b/HOME/*\","
         "\"Principal\":\"*\"",
         false},
        {"\"Action\":\"*\",\"NotResource\":\"arn:aws:s3:::b/home/*\","
         "\"Principal\":\"*\"",
         false},
        {"\"Action\":\"*\",\"NotResource\":\"arn:aws:s3:::b/${aws:none}\","
         "\"Principal\":\"*\"",
         true},
        {"\"Action\":\"*\",\"Resource\":"
         "\"arn:aws:s3:::b/home/${aws:username}/*\",\"Principal\":\"*\"",
         true},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":{\"AWS\":"
         "\"111122223333\"}",
         true},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":{\"AWS\":"
         "[\"999922223333\",\"arn:aws:iam::111122223333:root\"]}",
         true},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":{\"AWS\":"
         "\"arn:aws:iam::111122223333:user/ann\"}",
         true},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":{\"AWS\":"
         "\"arn:aws:iam::111122223333:user/bob\"}",
         false},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"NotPrincipal\":{\"AWS\":"
         "\"arn:aws:iam::111122223333:user/bob\"}",
         true},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":"
         "{\"CanonicalUser\":\"c0ffee\"}",
         true},
        {"\"Action\":\"*\",\"Resource\":\"*\",\"Principal\":"
         "{\"Service\":\"logging.s3.amazonaws.com\"}",
         false},
    };
    char text[1024];

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        snprintf(text, sizeof text, V12 "{\"Effect\":\"Allow\",%s}" END,
                 table[i].middle);
        if ((judge(IAM_RESOURCE, text, &ann_gets) == IAM_ALLOW) !=
            table[i].matches) {
            fail_msg("%s", table[i].middle);
        }
    }
}

/* Statements are ruled out by what stands behind the first variable: never one
 * that matches. */
static void what_stands_behind_a_variable_counts(void **state)
{
    static const struct {
        const char *key;
        bool matches;
    } table[] = {
        {"home/${aws:username}/x", true},
        {"home/${aws:username}/?", true},
        {"home/${aws:username}*", true},
        {"home/${aws:username}", false},
        {"home/${aws:username}/y", false},
        {"home/${aws:username}/x/*", false},
        {"home/${aws:username}/x1234567890123456789", false},
        {"home/${aws:none, 'ann'}/x", true},
        {"home/${aws:none, 'bob'}/x", false},
        {"home/${aws:none}/x", false},
        {"home/${aws:tagkeys, 'ann'}/x", true},
        {"${my:star, 'no'}/ann/x", false},
        {"home/${aws:username}${aws:none, '/'}x", true},
    };
    char text[1024];

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        snprintf(text, sizeof text,
                 V12
                 "{\"Effect\":\"Allow\",\"Action\":\"*\",\"Resource\":"
                 "\"arn:aws:s3:::b/%s\"}" END,
                 table[i].key);
        if ((judge(IAM_IDENTITY, text, &ann_gets) == IAM_ALLOW) !=
            table[i].matches) {
            fail_msg("%s", table[i].key);
        }
    }
}

static void variables_are_text_in_the_old_version(void **state)
{
    (void)state;
    assert_int_equal(
        judge(IAM_IDENTITY,
              "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"*\","
              "\"Resource\":\"arn:aws:s3:::b/home/${aws:username}/*\"}}",
              &ann_gets),
        IAM_NOTHING);
}

static void a_deny_with_an_unknown_variable_still_denies(void **state)
{
    (void)state;
    assert_int_equal(
        judge(IAM_IDENTITY,
              V12 "{\"Effect\":\"Deny\",\"Action\":\"*\","
                  "\"NotResource\":\"arn:aws:s3:::b/${aws:none}/*\"}" END,
              &ann_gets),
        IAM_DENY);
}

static void a_malformed_arn_is_refused_but_still_loads(void **state)
{
    static const struct {
        const char *arn;
        bool good;
    } table[] = {
        {"arn:aws:s3:::b/a:b", true},
        {"arn:aws:s3:*", true},
        {"arn:*", true},
        {"arn:*:s3:*:*:b", true},
        {"arn:aws:iam::aws:policy/x", true},
        {"arn:aws:iam::${aws:PrincipalAccount}:user/*", true},
        {"arn:aws:s3:eu-west-1:111122223333:accesspoint/a", true},
        {"arn:aws:s3::b/*", false},
        {"arn:aws:s3::b*", false},
        {"arn:aws:s3:b/*", false},
        {"arn:aws:s3:b*", false},
        {"arn:aws:s3::aws-logs*", false},
        {"arn:aws:s3::2026*", false},
        {"arn:aws:s3::b/${aws:username}/*", false},
        {"arn:aws:s3::${aws:username}/*", false},
        {"arn:aws:iam::user/ann", false},
        {"arn:aws:s3::::b", false},
        {"arn:aws:s3:::", false},
        {"arn::s3:::b", false},
        {"arn:aws:S3:::b", false},
        {"arn:aws:s3:eu-west-1::b", false},
    };

    (void)state;
    for (size_t i = 0; i < 2 * (sizeof table / sizeof table[0]); i++) {
        char *text = mem_printf(V12
                                "{\"Effect\":\"Deny\",\"Action\":\"*\",\"%"
                                "sResource\":[\"%s\"]}" END,
                                i % 2 ? "Not" : "", table[i / 2].arn);
        struct err err = {{0}};
        if ((iam_check_arns(text, strlen(text), &err) == 0) !=
            table[i / 2].good) {
            fail_msg("%s: %s", text, err.text);
        }
        judge(IAM_IDENTITY, text, &ann_gets);
        free(text);
    }
}

static void nobody_is_no_account(void **state)
{
    struct iam_request q = ann_gets;

    (void)state;
    q.principal = q.account = q.canonical = "";
    assert_int_equal(
        judge(IAM_RESOURCE,
              V12 "{\"Effect\":\"Allow\",\"Action\":\"*\",\"Resource\":\"*\","
                  "\"Principal\":{\"CanonicalUser\":\"\"}}" END,
              &q),
        IAM_NOTHING);
    assert_int_equal(
        judge(IAM_RESOURCE,
              V12 "{\"Effect\":\"Allow\",\"Action\":\"*\",\"Resource\":\"*\","
                  "\"Principal\":{\"AWS\":\"*\"}}" END,
              &q),
        IAM_ALLOW);
}

static void what_an_account_has_is_its_users_when_they_may(void **state)
{
    static const struct {
        const char *effect, *who;
        enum iam_effect says;
    } table[] = {
        {"Allow", "\"Principal\":{\"AWS\":\"111122223333\"}", IAM_NOTHING},
        {"Deny", "\"Principal\":{\"AWS\":\"111122223333\"}", IAM_DENY},
        {"Allow", "\"Principal\":{\"CanonicalUser\":\"c0ffee\"}", IAM_NOTHING},
        {"Allow", "\"NotPrincipal\":{\"AWS\":\"111122223333\"}", IAM_NOTHING},
        {"Allow", "\"Principal\":\"*\"", IAM_ALLOW},
        {"Allow",
         "\"Principal\":{\"AWS\":\"arn:aws:iam::111122223333:user/ann\"}",
         IAM_ALLOW},
    };
    struct iam_request q = ann_gets;

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        char text[512];
        snprintf(text, sizeof text,
                 V12
                 "{\"Effect\":\"%s\",\"Action\":\"*\",\"Resource\":"
                 "\"arn:aws:s3:::b/*\",%s}" END,
                 table[i].effect, table[i].who);
        q.unbacked = true;
        assert_int_equal(judge(IAM_RESOURCE, text, &q), table[i].says);
        q.unbacked = false;
        if (i == 0 || i == 2) {
            assert_int_equal(judge(IAM_RESOURCE, text, &q), IAM_ALLOW);
        }
    }
}

/* By either of its names, and no negated condition holds by the other. */
static void root_is_called_as_a_user_too(void **state)
{
    static const char *const root[] = {"arn:aws:iam::111122223333:root"};
    static const struct iam_key keys[] = {{"aws:principalarn", root, 1}};
    static const struct {
        const char *who, *operator, * arn;
        bool matches;
    } table[] = {
        {":user/ROOT", "ArnLike", ":user/*", true},
        {":root", "ArnLike", ":root", true},
        {":user/ann", "ArnLike", ":root", false},
        {":root", "StringEquals", ":user/ROOT", true},
        {":root", "StringEquals", ":root", true},
        {":root", "StringEquals", ":user/ann", false},
        {":root", "StringNotEquals", ":user/ann", true},
        {":root", "StringNotEquals", ":user/ROOT", false},
        {":root", "ArnNotEquals", ":root", false},
    };
    struct iam_request q = ann_gets;

    (void)state;
    q.principal = root[0];
    q.root_as_user = "arn:aws:iam::111122223333:user/ROOT";
    q.keys = keys;
    q.key_count = 1;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        char text[512];
        snprintf(text, sizeof text,
                 V12
                 "{\"Effect\":\"Allow\",\"Action\":\"*\",\"Resource\":"
                 "\"arn:aws:s3:::b/*\",\"Principal\":{\"AWS\":"
                 "\"arn:aws:iam::111122223333%s\"},\"Condition\":{\"%s\":"
                 "{\"aws:PrincipalArn\":"
                 "\"arn:aws:iam::111122223333%s\"}}}" END,
                 table[i].who, table[i].operator, table[i].arn);
        if ((judge(IAM_RESOURCE, text, &q) == IAM_ALLOW) != table[i].matches) {
            fail_msg("%s", text);
        }
    }
}

/* Who comes with a token is let in by the name of its provider alone. */
static void a_provider_is_named(void **state)
{
    static const struct {
        const char *effect, *who;
        enum iam_effect says;
    } table[] = {
        {"Allow", "\"Principal\":{\"Federated\":\"arn:p\"}", IAM_ALLOW},
        {"Allow", "\"Principal\":{\"Federated\":[\"a\",\"arn:p\"]}", IAM_ALLOW},
        {"Allow", "\"Principal\":{\"Federated\":\"arn:q\"}", IAM_NOTHING},
        {"Allow", "\"Principal\":\"*\"", IAM_NOTHING},
        {"Allow", "\"Principal\":{\"AWS\":\"*\"}", IAM_NOTHING},
        {"Allow", "\"NotPrincipal\":{\"Federated\":\"arn:q\"}", IAM_NOTHING},
        {"Deny", "\"Principal\":\"*\"", IAM_DENY},
        {"Deny", "\"Principal\":{\"Federated\":\"arn:p\"}", IAM_DENY},
        {"Deny", "\"NotPrincipal\":{\"Federated\":\"arn:p\"}", IAM_NOTHING},
        {"Deny", "\"NotPrincipal\":{\"Federated\":\"arn:q\"}", IAM_DENY},
    };
    struct iam_request q = {.action = "sts:assumerolewithwebidentity",
                            .resource = "arn:aws:iam::1:role/r",
                            .federated = "arn:p"};

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        char text[512];
        snprintf(text, sizeof text,
                 V12 "{\"Effect\":\"%s\",\"Action\":\"sts:*\",%s}" END,
                 table[i].effect, table[i].who);
        if (judge(IAM_TRUST, text, &q) != table[i].says) {
            fail_msg("%s", text);
        }
    }
    q.federated = NULL; /* and nobody else is, by that name */
    q.principal = "arn:p";
    assert_int_equal(judge(IAM_TRUST,
                           V12 "{\"Effect\":\"Allow\",\"Action\":\"*\","
                               "\"Principal\":{\"Federated\":\"arn:p\"}}" END,
                           &q),
                     IAM_NOTHING);
}

static void deny_beats_allow_beats_nothing_in_every_pair(void **state)
{
    static const char *const rules[] = {
        "{\"Effect\":\"Allow\",\"Action\":\"*\",\"Resource\":\"*\"}",
        "{\"Effect\":\"Deny\",\"Action\":\"s3:Get*\",\"Resource\":\"*\"}",
        "{\"Effect\":\"Allow\",\"Action\":\"s3:Put*\",\"Resource\":\"*\"}",
        "{\"Effect\":\"Deny\",\"Action\":\"s3:Put*\",\"Resource\":\"*\"}",
        "{\"Effect\":\"Deny\",\"NotAction\":\"s3:Put*\",\"Resource\":\"*\"}",
        "{\"Effect\":\"Allow\",\"NotAction\":\"s3:Put*\",\"Resource\":"
        "\"arn:aws:s3:::b/home/*\"}",
        "{\"Effect\":\"Allow\",\"Action\":\"*\",\"NotResource\":"
        "\"arn:aws:s3:::b/home/*\"}",
    };
    static const enum iam_effect alone[] = {
        IAM_ALLOW, IAM_DENY,  IAM_NOTHING, IAM_NOTHING,
        IAM_DENY,  IAM_ALLOW, IAM_NOTHING,
    };
    const size_t n = sizeof rules / sizeof rules[0];
    char text[1024];

    (void)state;
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < n; k++) {
            enum iam_effect want = alone[i] > alone[k] ? alone[i] : alone[k];
            snprintf(text, sizeof text, V12 "%s,%s" END, rules[i], rules[k]);
            assert_int_equal(judge(IAM_IDENTITY, text, &ann_gets), want);
        }
    }
}

/* The reference: '*' alone, by recursion. */
static bool glob(const char *p, const char *s)
{
    if (*p == '\0') {
        return *s == '\0';
    }
    if (*p == '*') {
        return glob(p + 1, s) || (*s != '\0' && glob(p, s + 1));
    }
    return *s != '\0' && (*p == '?' || *p == *s) && glob(p + 1, s + 1);
}

static void random_policies_agree_with_the_reference(void **state)
{
    uint64_t seed = 20261123;
    struct buf b = {0};

    (void)state;
#define NEXT(n)                                       \
    (seed = seed * 6364136223846793005u + 1442695040, \
     (unsigned)(seed >> 33) % (unsigned)(n))
    for (int round = 0; round < 20000; round++) {
        struct iam_request q = {.action = "s3:a", .resource = NULL};
        enum iam_effect want = IAM_NOTHING;
        char name[8] = "arn:";
        size_t count = 1 + NEXT(4);
        for (size_t i = 4; i < 7; i++) {
            name[i] = "ab"[NEXT(2)];
        }
        q.resource = name;
        buf_clear(&b);
        buf_str(&b, V12);
        for (size_t i = 0; i < count; i++) {
            bool deny = NEXT(2) == 0, not = NEXT(4) == 0;
            char pattern[8] = "arn:";
            size_t len = 1 + NEXT(3);
            bool hit;
            for (size_t k = 0; k < len; k++) {
                pattern[4 + k] = "ab*?"[NEXT(4)];
            }
            pattern[4 + len] = '\0';
            hit = glob(pattern, name) != not ;
            if (hit && (deny || want == IAM_NOTHING)) {
                want = deny ? IAM_DENY : IAM_ALLOW;
            }
            buf_printf(&b,
                       "%s{\"Effect\":\"%s\",\"Action\":\"s3:?\","
                       "\"%sResource\":\"%s\"}",
                       i > 0 ? "," : "", deny ? "Deny" : "Allow",
                       not ? "Not" : "", pattern);
        }
        buf_str(&b, END);
        if (judge(IAM_IDENTITY, (char *)b.data, &q) != want) {
            fail_msg("%s on %s is not %d", (char *)b.data, name, want);
        }
    }
    buf_free(&b);
}

/* Statements are ruled out by the one text that their condition wants: of more
 * keys than are kept for that, of keys with no, one and several texts. */
static void a_condition_that_wants_one_text_holds_where_it_is(void **state)
{
    const char *texts[] = {"yes", "no"};
    struct buf b = {0};

    (void)state;
    buf_str(&b, V12);
    for (int i = 0; i < 40; i++) {
        buf_printf(&b,
                   "%s{\"Effect\":\"Deny\",\"Action\":\"*\",\"Resource\":\"*\","
                   "\"Condition\":{\"%sStringEquals\":{\"s3:Key%d\":\"yes\"}}}",
                   i > 0 ? "," : "", i % 2 ? "ForAnyValue:" : "", i);
    }
    buf_str(&b, END);
    for (int i = 0; i < 40; i++) {
        char name[24];
        struct iam_key key = {name, texts, 1};
        struct iam_request q = {.action = "s3:a",
                                .resource = "arn:aws:s3:::b/k",
                                .keys = &key,
                                .key_count = 1};
        snprintf(name, sizeof name, "s3:key%d", i);
        for (key.count = 0; key.count <= 2; key.count++) {
            assert_int_equal(judge(IAM_IDENTITY, (char *)b.data, &q),
                             key.count > 0 ? IAM_DENY : IAM_NOTHING);
        }
        key.values = texts + 1;
        key.count = 1;
        assert_int_equal(judge(IAM_IDENTITY, (char *)b.data, &q), IAM_NOTHING);
    }
    buf_free(&b);
}

static void conditions_in_common_are_judged_for_each_statement(void **state)
{
#define IP "\"Condition\":{\"IpAddress\":{\"aws:SourceIp\":\"%s\"}}"
#define RULE(effect, condition) \
    "{\"Effect\":\"" effect     \
    "\",\"Action\":\"*\",\"Resource\":\"*\"," condition "}"
    static const char far[] = "11.0.0.0/8", near[] = "10.0.0.0/8";
    char text[1024];

    (void)state;
    snprintf(text, sizeof text, V12 RULE("Allow", IP) "," RULE("Deny", IP) END,
             far, far);
    assert_int_equal(judge(IAM_IDENTITY, text, &ann_gets), IAM_NOTHING);
    snprintf(text, sizeof text, V12 RULE("Allow", IP) "," RULE("Deny", IP) END,
             near, far);
    assert_int_equal(judge(IAM_IDENTITY, text, &ann_gets), IAM_ALLOW);
    snprintf(text, sizeof text, V12 RULE("Allow", IP) "," RULE("Deny", IP) END,
             near, near);
    assert_int_equal(judge(IAM_IDENTITY, text, &ann_gets), IAM_DENY);
}

static void public_is_what_confines_nobody(void **state)
{
    static const struct {
        const char *more;
        bool is_public;
    } table[] = {
        {"\"Principal\":\"*\"", true},
        {"\"Principal\":{\"AWS\":\"*\"}", true},
        {"\"Principal\":{\"AWS\":\"111122223333\"}", false},
        {"\"NotPrincipal\":{\"AWS\":\"111122223333\"}", true},
        {"\"Principal\":\"*\",\"Condition\":{\"IpAddress\":{\"aws:SourceIp\":"
         "\"10.0.0.0/8\"}}",
         false},
        {"\"Principal\":\"*\",\"Condition\":{\"IpAddress\":{\"aws:SourceIp\":"
         "\"0.0.0.0/1\"}}",
         true},
        {"\"Principal\":\"*\",\"Condition\":{\"StringEquals\":"
         "{\"aws:SourceVpc\":\"vpc-1\"}}",
         false},
        {"\"Principal\":\"*\",\"Condition\":{\"StringLike\":"
         "{\"aws:SourceVpc\":\"vpc-*\"}}",
         true},
        {"\"Principal\":\"*\",\"Condition\":{\"Bool\":"
         "{\"aws:SecureTransport\":true}}",
         true},
    };
    char text[1024];

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct iam_policy *p = NULL;
        snprintf(text, sizeof text, V12 ANY_GET ",%s}" END, table[i].more);
        assert_int_equal(
            iam_read(IAM_RESOURCE, "b", text, strlen(text), &p, NULL), 0);
        if (iam_is_public(p) != table[i].is_public) {
            fail_msg("%s", table[i].more);
        }
        iam_free(p);
    }
}

static enum iam_effect judge_all(const char *const *documents, size_t count)
{
    struct iam_text texts[4];
    struct iam_policy *p = NULL;
    enum iam_effect e;

    for (size_t i = 0; i < count; i++) {
        texts[i] = (struct iam_text){documents[i], strlen(documents[i]), NULL};
    }
    assert_int_equal(iam_read_all(IAM_IDENTITY, NULL, texts, count, &p, NULL),
                     0);
    e = iam_explain(p, &ann_gets).effect;
    iam_free(p);
    return e;
}

static void several_documents_are_one_policy(void **state)
{
#define HOME "\"Resource\":\"arn:aws:s3:::b/home/${aws:username}/*\"}"
#define DENY "{\"Effect\":\"Deny\",\"Action\":\"s3:*\"," HOME
    static const char *const documents[] = {
        V12 ANY_GET "}" END,
        "{\"Statement\":[" DENY END, /* the older version has no variables */
        V12 DENY END,
        "{}",
    };
    struct iam_text bad = {documents[3], 2, NULL};
    struct iam_policy *p = NULL;

    (void)state;
    assert_int_equal(judge_all(documents, 0), IAM_NOTHING);
    assert_int_equal(judge_all(documents, 1), IAM_ALLOW);
    assert_int_equal(judge_all(documents, 2), IAM_ALLOW);
    assert_int_equal(judge_all(documents, 3), IAM_DENY);
    assert_int_equal(iam_read_all(IAM_IDENTITY, NULL, &bad, 1, &p, NULL),
                     ERR_BAD_INPUT);
    assert_null(p);
}

static void the_trust_of_a_role_has_principals_and_no_resource(void **state)
{
#define ASSUME(more) \
    V12 "{\"Effect\":\"Allow\",\"Action\":\"sts:AssumeRole\"" more "}" END
#define ANN "{\"AWS\":\"arn:aws:iam::111122223333:user/ann\"}"
    static const char *const bad[] = {
        ASSUME(""),
        ASSUME(",\"Principal\":\"*\",\"Resource\":\"*\""),
    };
    struct iam_request q = ann_gets;
    struct iam_policy *p = NULL;

    (void)state;
    q.action = "sts:assumerole";
    assert_int_equal(judge(IAM_TRUST, ASSUME(",\"Principal\":" ANN), &q),
                     IAM_ALLOW);
    q.principal = "arn:aws:iam::111122223333:user/bob";
    assert_int_equal(judge(IAM_TRUST, ASSUME(",\"Principal\":" ANN), &q),
                     IAM_NOTHING);
    q.action = "sts:getsessiontoken";
    assert_int_equal(judge(IAM_TRUST, ASSUME(",\"Principal\":\"*\""), &q),
                     IAM_NOTHING);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(
            iam_read(IAM_TRUST, NULL, bad[i], strlen(bad[i]), &p, NULL),
            ERR_BAD_INPUT);
    }
}

static void a_policy_knows_whether_it_asks_for_tags(void **state)
{
    static const struct {
        const char *resource, *condition;
        bool asks;
    } table[] = {
        {"*", "\"StringEquals\":{\"s3:prefix\":\"a\"}", false},
        {"*", "\"StringEquals\":{\"s3:RequestObjectTag/a\":\"a\"}", false},
        {"*", "\"StringEquals\":{\"s3:ExistingObjectTag/a\":\"a\"}", true},
        {"*", "\"Null\":{\"S3:EXISTINGOBJECTTAG/a\":\"true\"}", true},
        {"*", "\"Null\":{\"s3:\\u0045xistingObjectTag/a\":\"true\"}", true},
        {"arn:aws:s3:::b/${s3:ExistingObjectTag/a}",
         "\"StringEquals\":{\"s3:prefix\":\"a\"}", true},
        {"*", "\"StringEquals\":{\"s3:prefix\":\"${s3:existingobjecttag/a}\"}",
         true},
    };

    (void)state;
    assert_int_equal(iam_asks(NULL), 0);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        char text[600];
        struct iam_policy *p;
        snprintf(text, sizeof text,
                 "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":"
                 "\"Deny\",\"Action\":\"s3:*\",\"Resource\":\"%s\","
                 "\"Condition\":{%s}}]}",
                 table[i].resource, table[i].condition);
        assert_int_equal(
            iam_read(IAM_IDENTITY, NULL, text, strlen(text), &p, NULL), 0);
        if (((iam_asks(p) & action_key_bit(KEY_EXISTING_TAG)) != 0) !=
            table[i].asks) {
            fail_msg("%s", text);
        }
        iam_free(p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_hold_as_documented),
        cmocka_unit_test(a_master_key_keeps_the_slashes_of_its_name),
        cmocka_unit_test(a_wildcard_alone_is_no_subject_of_a_public_issuer),
        cmocka_unit_test(actions_resources_and_principals_match),
        cmocka_unit_test(what_stands_behind_a_variable_counts),
        cmocka_unit_test(variables_are_text_in_the_old_version),
        cmocka_unit_test(a_deny_with_an_unknown_variable_still_denies),
        cmocka_unit_test(a_malformed_arn_is_refused_but_still_loads),
        cmocka_unit_test(nobody_is_no_account),
        cmocka_unit_test(what_an_account_has_is_its_users_when_they_may),
        cmocka_unit_test(root_is_called_as_a_user_too),
        cmocka_unit_test(a_provider_is_named),
        cmocka_unit_test(deny_beats_allow_beats_nothing_in_every_pair),
        cmocka_unit_test(random_policies_agree_with_the_reference),
        cmocka_unit_test(a_condition_that_wants_one_text_holds_where_it_is),
        cmocka_unit_test(conditions_in_common_are_judged_for_each_statement),
        cmocka_unit_test(public_is_what_confines_nobody),
        cmocka_unit_test(several_documents_are_one_policy),
        cmocka_unit_test(the_trust_of_a_role_has_principals_and_no_resource),
        cmocka_unit_test(a_policy_knows_whether_it_asks_for_tags),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
