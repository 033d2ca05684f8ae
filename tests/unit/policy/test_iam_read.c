/* test_iam_read.c: which policies are refused.
 *
 * Goal: a malformed policy is refused with the place and the reason, and each
 * document is read by its own version.
 * Method: tables of documents and their errors; documents beyond the limits.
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

static void a_malformed_policy_is_refused_with_its_place(void **state)
{
    static const struct {
        const char *text, *says;
    } table[] = {
        {"", "valid JSON"},
        {"[]", "not a JSON object"},
        {"{}", "required field Statement"},
        {"{\"Statement\":[]}", "required field Statement"},
        {"{\"Version\":\"2013-01-01\",\"Statement\":{}}", "Version"},
        {"{\"Id\":1,\"Statement\":{}}", "Id"},
        {"{\"Foo\":1,\"Statement\":{}}", "Foo: Unknown field"},
        {V12 "1" END, "Statement[0]: is not an object"},
        {V12 ANY_GET "}" END, "Statement[0]: Missing required field Principal"},
        {V12 ANY_GET ",\"Principal\":\"x\"}" END, "Invalid principal"},
        {V12 ANY_GET ",\"Principal\":{\"AWS\":\"arn:aws:iam::1:x\"}}" END,
         "Statement[0]: Principal: Invalid principal in policy"},
        {V12 ANY_GET ",\"Principal\":{\"AWS\":[]}}" END, "Invalid principal"},
        {V12 ANY_GET ",\"Principal\":{\"Foo\":\"*\"}}" END, "\"Foo\""},
        {V12 ANY_GET ",\"Principal\":\"*\",\"NotPrincipal\":\"*\"}" END,
         "cannot be combined with NotPrincipal"},
        {V12 ANY_GET ",\"NotAction\":\"*\",\"Principal\":\"*\"}" END,
         "NotAction"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Sid\":1}" END,
         "Sid: is not a string"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Sids\":1}" END, "Unknown field"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":[]}" END,
         "Condition: is not an object"},
        {ANYONE_IF("\"Bool\":true"), "is not an object"},
        {ANYONE_IF("\"StringNotEquals\":{\"aws:username\":[]}"), "Condition"},
        {ANYONE_IF("\"StringNotEquals\":{\"aws:username\":[null]}"),
         "is not a string"},
        {ANYONE_IF("\"IpAddress\":{\"aws:SourceIp\":\"10.0.0.0/33\"}"),
         "10.0.0.0/33"},
        {ANYONE_IF("\"IpAddress\":{\"aws:SourceIp\":\"10.0.0.0/\"}"),
         "10.0.0.0/"},
        {ANYONE_IF("\"StringLike\":{\"s3:prefix\":\"${username}\"}"),
         "is not a policy variable"},
        {ANYONE_IF("\"StringLike\":{\"s3:prefix\":\"${aws:username, a }\"}"),
         "Condition"},
        {V12 ANY_GET
         ",\"Principal\":{\"AWS\":\"arn:aws:iam::111122223333:user/*\"}}" END,
         "Invalid principal"},
        {V12 ANY_GET
         ",\"Principal\":\"*\",\"Condition\":{\"Foo\":{\"a:b\":1}}}" END,
         "Condition: Foo.a:b: Invalid Condition type : Foo"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"NullIfExists\":"
                     "{\"a:b\":true}}}" END,
         "Invalid Condition type"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"IpAddress\":"
                     "{\"aws:SourceIp\":\"300.1\"}}}" END,
         "IpAddress.aws:SourceIp: \"300.1\" is not an IP"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"Bool\":"
                     "{\"a:b\":\"x\"}}}" END,
         "not true or false"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"NumericEquals\":"
                     "{\"a:b\":\"x\"}}}" END,
         "not a number"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"DateEquals\":"
                     "{\"a:b\":\"2026-99-01\"}}}" END,
         "not a date"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"ArnLike\":"
                     "{\"a:b\":\"x\"}}}" END,
         "is not an ARN"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"StringEquals\":"
                     "{\"a:b\":\"${x\"}}}" END,
         "no closing }"},
        {V12 ANY_GET ",\"Principal\":\"*\",\"Condition\":{\"StringEquals\":"
                     "{\"ab\":\"x\"}}}" END,
         "not a condition key"},
        {V12 "{\"Effect\":\"allow\"}" END, "Invalid effect: allow"},
        {V12 "{\"Effect\":\"Deny\"}" END, "Missing required field Action"},
        {V12 "{\"Effect\":\"Deny\",\"Action\":\"foo\"}" END,
         "invalid action: \"foo\""},
        {V12 "{\"Effect\":\"Deny\",\"Action\":\"iam:*\"}" END,
         "invalid action"},
        {V12 "{\"Effect\":\"Deny\",\"Action\":[]}" END, "is empty"},
        {V12 "{\"Effect\":\"Deny\",\"Action\":\"*\",\"Resource\":"
             "\"arn:aws:s3:::bc/*\"}" END,
         "Resource: Policy has invalid resource"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct iam_policy *p = NULL;
        struct err err = {{0}};
        int rc = iam_read(IAM_RESOURCE, "b", table[i].text,
                          strlen(table[i].text), &p, &err);
        if (rc != ERR_BAD_INPUT || p != NULL ||
            strstr(err.text, table[i].says) == NULL) {
            fail_msg("%s: %d %s", table[i].text, rc, err.text);
        }
    }
}

/* @action and @principal in a policy that b is to have, and has if @there. */
static int read_with(bool there, const char *action, const char *principal,
                     struct err *err)
{
    struct iam_policy *p = NULL;
    struct iam_text t, none = {NULL, 0, NULL};
    char text[512];
    int rc;

    snprintf(text, sizeof text,
             "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"%s\","
             "\"Principal\":%s,\"Resource\":\"arn:aws:s3:::b/*\"}}",
             action, principal);
    t = (struct iam_text){text, strlen(text), NULL};
    rc = iam_read_new("b", there ? t : none, t, &p, err);
    iam_free(p);
    p = NULL;
    assert_int_equal(iam_read(IAM_RESOURCE, "b", text, t.len, &p, NULL), 0);
    iam_free(p);
    return rc;
}

static void what_s3_does_not_know_is_refused_in_new_policies(void **state)
{
#define ONE(kind, id) "{\"" kind "\":\"" id "\"}"
#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
    static const struct {
        const char *action, *principal;
        const char *why; /* NULL: it is good */
    } table[] = {
        {"s3:GetObject", "\"*\"", NULL},
        {"S3:getobject", "\"*\"", NULL},
        {"s3:*", "\"*\"", NULL},
        {"*", "\"*\"", NULL},
        {"s3:Get*Acl", "\"*\"", NULL},
        {"s3:CreateAccessPoint", "\"*\"", NULL}, /* Godwit has none */
        {"s3:ListMultipartUploadParts", "\"*\"", NULL},
        {"s3:List*", "\"*\"", NULL}, /* of the two, one applies to b/ */
        {"s3:ListBucket", "\"*\"",
         "Action does not apply to any resource(s) in statement: s3:ListBuck"},
        {"s3:GetBucketObjectLockConfiguration", "\"*\"", "does not apply"},
        {"s3:GetObjects", "\"*\"", "invalid action: \"s3:GetObjects\""},
        {"s3:ListObjectsV2", "\"*\"", "invalid action"},
        {"s3:GetObject GetObjectAcl", "\"*\"", "invalid action"},
        {"*", ONE("AWS", "111122223333"), NULL},
        {"*", ONE("AWS", "arn:aws:iam::111122223333:root"), NULL},
        {"*", ONE("AWS", "arn:aws:iam::111122223333:user/a/b"), NULL},
        {"*", ONE("AWS", "arn:aws:iam::111122223333:role/a"), NULL},
        {"*", ONE("AWS", "arn:aws:iam:::user/a"), NULL},
        {"*", ONE("AWS", "arn:aws:sts::111122223333:assumed-role/a/b"), NULL},
        {"*", ONE("AWS", "arn:aws:iam::111122223333:group/a"),
         "Invalid principal in policy: \"arn:aws:iam::111122223333:group/a"},
        {"*", ONE("AWS", "arn:aws:sts::x"), "Invalid principal"},
        {"*", ONE("CanonicalUser", ID), NULL},
        {"*", ONE("CanonicalUser", "ann"), "Invalid principal"},
        {"*", ONE("Service", "logging.s3.amazonaws.com"), NULL},
        {"*", ONE("Service", "logging"), "Invalid principal"},
        {"*", ONE("Federated", "accounts.google.com"), NULL},
    };

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct err err = {{0}};
        int rc = read_with(false, table[i].action, table[i].principal, &err);
        if (rc != (table[i].why == NULL ? 0 : ERR_BAD_INPUT) ||
            (rc != 0 && strstr(err.text, table[i].why) == NULL)) {
            fail_msg("%s, %s: %d %s", table[i].action, table[i].principal, rc,
                     err.text);
        }
        assert_int_equal(
            read_with(true, table[i].action, table[i].principal, &err), 0);
    }
}

static void bounds_are_refused(void **state)
{
    struct iam_policy *p = NULL;
    char *big = mem_alloc(IAM_RESOURCE_BYTES_MAX + 2);
    struct buf b = {0};

    (void)state;
    memset(big, ' ', IAM_RESOURCE_BYTES_MAX + 1);
    assert_int_equal(
        iam_read(IAM_RESOURCE, "b", big, IAM_RESOURCE_BYTES_MAX + 1, &p, NULL),
        ERR_LIMIT);
    memset(big, 'x', IAM_PATTERN_MAX);
    big[IAM_PATTERN_MAX] = '\0';
    buf_printf(&b,
               "{\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"*\","
               "\"Resource\":\"arn:%s\"}}",
               big);
    assert_int_equal(iam_read(IAM_IDENTITY, NULL, b.data, b.len, &p, NULL),
                     ERR_LIMIT);
    assert_null(p);
    buf_free(&b);
    free(big);
}

static void each_document_reads_a_common_condition_by_its_version(void **state)
{
#define OLD "{\"Statement\":["
#define IF_OWN \
    ",\"Condition\":{\"StringEquals\":{\"s3:prefix\":\"${s3:prefix}\"}}}"
#define DENY_ALL "{\"Effect\":\"Deny\",\"Action\":\"*\",\"Resource\":\"*\""
    static const struct {
        const char *first, *second;
        enum iam_effect effect;
    } table[] = {
        {OLD DENY_ALL IF_OWN END, V12 DENY_ALL IF_OWN END, IAM_DENY},
        {V12 ANY_GET IF_OWN END, OLD DENY_ALL IF_OWN END, IAM_ALLOW},
    };
    const char *prefix = "a";
    const struct iam_request q = {
        .action = "s3:getobject",
        .resource = "arn:aws:s3:::b/a",
        .keys = &(struct iam_key){"s3:prefix", &prefix, 1},
        .key_count = 1};

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        const struct iam_text texts[] = {
            {table[i].first, strlen(table[i].first), NULL},
            {table[i].second, strlen(table[i].second), NULL}};
        struct iam_policy *p = NULL;
        assert_int_equal(iam_read_all(IAM_IDENTITY, NULL, texts, 2, &p, NULL),
                         0);
        assert_int_equal(iam_explain(p, &q).effect, table[i].effect);
        iam_free(p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_malformed_policy_is_refused_with_its_place),
        cmocka_unit_test(what_s3_does_not_know_is_refused_in_new_policies),
        cmocka_unit_test(bounds_are_refused),
        cmocka_unit_test(each_document_reads_a_common_condition_by_its_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
