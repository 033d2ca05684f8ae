/* test_web_token.c: what a token of an identity provider says.
 *
 * Goal: it is taken within its times and for a client only, and a refusal names
 * the claim (M1). Method: tables of claims; no signature is looked at here.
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
#include "crypto/base64.h"
#include "policy/iam_record.h"
#include "store/identity/web_token.h"

#define NOW_MS 1000000000ull
#define ISS "\"iss\":\"https://Sso.example.org/x\",\"sub\":\"ann\","
#define GOOD ISS "\"aud\":\"godwit\",\"exp\":1000300"
#define TAGGED(tags) \
    GOOD ",\"https://aws.amazon.com/tags\":{\"principal_tags\":" tags "}"

static void put_part(struct buf *out, const char *text)
{
    char part[2048];

    assert_true(BASE64_MAX(strlen(text)) <= sizeof part);
    base64_write(text, strlen(text), part);
    for (char *p = part; *p != '\0' && *p != '='; p++) {
        buf_char(out, *p == '+' ? '-' : *p == '/' ? '_' : *p);
    }
}

static int read_token(const char *header, const char *claims,
                      struct web_token *t, struct err *err)
{
    static struct buf text; /* the token borrows it */

    buf_clear(&text);
    put_part(&text, header);
    buf_char(&text, '.');
    put_part(&text, claims);
    buf_str(&text, ".AAAA");
    return web_token_read((char *)text.data, t, err);
}

static int judge(const char *claims, struct err *err)
{
    struct iam_record provider = {.path = "/"};
    struct web_token t;
    char text[1024];
    int rc;

    iam_list_put(&provider.about, WEB_URL, "https://Sso.example.org/x");
    iam_list_put(&provider.about, WEB_CLIENT "godwit", "");
    snprintf(text, sizeof text, "{%s}", claims);
    rc = read_token("{\"alg\":\"RS256\"}", text, &t, err);
    if (rc == 0) {
        rc = web_token_judge(&t, &provider, NOW_MS, err);
    }
    web_token_free(&t);
    iam_record_free(&provider);
    return rc;
}

static void a_token_is_good_within_two_minutes(void **state)
{
    static const struct {
        const char *claims;
        int rc;
        const char *named;
    } rows[] = {
        {GOOD, 0, ""},
        {ISS "\"aud\":[\"a\",\"godwit\"],\"exp\":999881", 0, ""},
        {ISS "\"aud\":\"godwit\",\"exp\":999880", ERR_TIMEOUT, "exp"},
        {ISS "\"aud\":\"godwit\"", ERR_MISMATCH, "exp"},
        {ISS "\"aud\":\"godwit\",\"exp\":\"1000300\"", ERR_MISMATCH, "exp"},
        {GOOD ",\"nbf\":1000120,\"iat\":1000120.0", 0, ""},
        {GOOD ",\"nbf\":1000121", ERR_MISMATCH, "nbf"},
        {GOOD ",\"iat\":1000121", ERR_MISMATCH, "iat"},
        {GOOD ",\"iat\":null", ERR_MISMATCH, "iat"},
        {ISS "\"aud\":\"Godwit\",\"exp\":1000300", ERR_MISMATCH, "aud"},
        {ISS "\"aud\":[],\"exp\":1000300", ERR_MISMATCH, "aud"},
        {ISS "\"exp\":1000300", ERR_MISMATCH, "aud"},
        {"\"iss\":\"https://sso.example.org/x\",\"sub\":\"a\"", ERR_MISMATCH,
         "iss"},
        {"\"sub\":\"a\"", ERR_BAD_INPUT, "iss"},
        {"\"iss\":\"a\",\"sub\":7", ERR_BAD_INPUT, "sub"},
        {GOOD ",\"exp\":9999999", ERR_BAD_INPUT, "claims"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err err = {{0}};
        if (judge(rows[i].claims, &err) != rows[i].rc ||
            strstr(err.text, rows[i].named) == NULL) {
            fail_msg("%s: %s", rows[i].claims, err.text);
        }
    }
}

static void other_algorithms_are_refused_by_name(void **state)
{
    static const char *const names[] = {"none", "HS256", "RS512", "rs256", ""};

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct err err = {{0}};
        struct web_token t;
        char header[64];
        snprintf(header, sizeof header, "{\"alg\":\"%s\"}", names[i]);
        assert_int_equal(read_token(header, "{" GOOD "}", &t, &err),
                         ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, names[i]));
        web_token_free(&t);
    }
}

/* A Deny may depend on a tag, so none is left out. */
static void a_token_with_an_unclear_tag_is_refused(void **state)
{
    static const char *const claims[] = {
        TAGGED("{\"team\":[\"a\",\"b\"]}"), TAGGED("{\"team\":[]}"),
        TAGGED("{\"site\":\"a\",\"team\":7}"), TAGGED("{\"\":\"a\"}"),
        TAGGED("[\"team\"]")};
    struct err err = {{0}};

    (void)state;
    assert_int_equal(judge(TAGGED("{\"team\":[\"a\"]}"), &err), 0);
    for (size_t i = 0; i < sizeof claims / sizeof claims[0]; i++) {
        assert_int_equal(judge(claims[i], &err), ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, "principal_tags"));
    }
}

static void a_header_that_is_not_understood_is_refused(void **state)
{
    static const struct {
        const char *header, *named;
    } rows[] = {{"{\"alg\":\"RS256\",\"crit\":[\"b64\"]}", "crit"},
                {"{\"alg\":\"RS256\",\"alg\":\"none\"}", "header"}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err err = {{0}};
        struct web_token t;
        assert_int_equal(read_token(rows[i].header, "{" GOOD "}", &t, &err),
                         ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, rows[i].named));
        web_token_free(&t);
    }
}

static const struct iam_key *find(const struct web_token *t, const char *name)
{
    for (size_t i = 0; i < t->key_count; i++) {
        if (strcmp(t->keys[i].name, name) == 0) {
            return &t->keys[i];
        }
    }
    return NULL;
}

static void policies_know_claims_and_tags(void **state)
{
    static const char claims[] =
        "{" GOOD
        ",\"Groups\":[\"a\",\"b\"],\"ok\":true,\"deep\":{\"a\":1},"
        "\"https://aws.amazon.com/tags\":{\"principal_tags\":"
        "{\"Team\":[\"red\"]},\"transitive_tag_keys\":[\"Team\"]}}";
    struct web_token t;

    (void)state;
    assert_int_equal(
        read_token("{\"alg\":\"ES256\",\"kid\":\"k\"}", claims, &t, NULL), 0);
    assert_string_equal(t.key_id, "k");
    assert_string_equal(find(&t, "sso.example.org/x:sub")->values[0], "ann");
    assert_int_equal(find(&t, "sso.example.org/x:groups")->count, 2);
    assert_string_equal(find(&t, "sso.example.org/x:ok")->values[0], "true");
    assert_null(find(&t, "sso.example.org/x:deep"));
    assert_string_equal(find(&t, "aws:requesttag/team")->values[0], "red");
    assert_string_equal(find(&t, "aws:tagkeys")->values[0], "Team");
    assert_int_equal(t.tag_count, 1);
    web_token_free(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_is_good_within_two_minutes),
        cmocka_unit_test(other_algorithms_are_refused_by_name),
        cmocka_unit_test(a_token_with_an_unclear_tag_is_refused),
        cmocka_unit_test(a_header_that_is_not_understood_is_refused),
        cmocka_unit_test(policies_know_claims_and_tags),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
