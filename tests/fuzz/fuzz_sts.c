/* fuzz_sts.c: forms to STS, session tokens and their claims, of any bytes.
 *
 * Goal: nothing crashes; what is given is within its bounds; no token opens but
 * one that was sealed; claims that are read are written as they were.
 * Method: the input is read as a form, as a token and as claims; claims that
 * are good are sealed, and the token opened, whole and with a byte changed. And
 * as the record of a user of an account.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "gateway/access/sts/sts_form.h"
#include "policy/iam.h"
#include "policy/iam_record.h"
#include "store/identity/session_token.h"
#include "store/identity/web_token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t root[ROOT_KEY] = {5};

static void form(const uint8_t *data, size_t size)
{
    struct sts_form f;
    struct err err = {{0}};

    if (sts_form_read(data, size, &f, &err) != S3_OK) {
        CHECK(err.text[0] != '\0');
        return;
    }
    CHECK(f.action == STS_GET_CALLER_IDENTITY ||
          (f.duration_s >= STS_DURATION_MIN_S &&
           f.duration_s <= STS_DURATION_MAX_S));
    CHECK(strlen(f.policy) == f.policy_len);
}

static void token(const uint8_t *data, size_t size)
{
    char *text = mem_strndup((const char *)data, size);
    uint8_t id[SESSION_ID];
    struct session_claims c;
    struct web_token web;

    CHECK(session_token_open(root, text, id, &c, NULL) == ERR_BAD_INPUT);
    (void)web_token_read(text, &web, NULL);
    web_token_free(&web);
    free(text);
}

static void claims(const uint8_t *data, size_t size)
{
    struct session_claims c, again;
    uint8_t id[SESSION_ID] = {0}, got[SESSION_ID];
    struct buf b = {0};
    char *text;

    if (session_claims_read(data, size, &c, NULL) != 0) {
        return;
    }
    session_claims_put(&b, &c);
    CHECK(b.len == size && memcmp(b.data, data, size) == 0);
    buf_clear(&b);
    session_token_seal(root, id, &c, &b);
    text = (char *)b.data;
    CHECK(session_token_open(root, text, got, &again, NULL) == 0);
    CHECK(memcmp(&c, &again, sizeof c) == 0);
    text[size % b.len] ^= 1;
    CHECK(session_token_open(root, text, got, &again, NULL) != 0);
    buf_free(&b);
}

/* What is read of a user of an account is written once in one form, and never
 * judged unless all of it could be read. */
static void record(const uint8_t *data, size_t size)
{
    struct iam_record u, v;
    struct iam_text texts[IAM_TEXTS_MAX];
    size_t count = 0;
    struct iam_policy *policy = NULL;
    struct buf once = {0}, twice = {0};

    if (iam_record_read(data, size, &u, NULL) == 0) {
        iam_record_write(&u, &once);
        CHECK(iam_record_read(once.data, once.len, &v, NULL) == 0);
        iam_record_write(&v, &twice);
        CHECK(once.len == twice.len &&
              memcmp(once.data, twice.data, once.len) == 0);
        if (iam_record_texts(&u, texts, &count, NULL) == 0) {
            CHECK((iam_read_all(IAM_IDENTITY, NULL, texts, count, &policy,
                                NULL) == 0) == (policy != NULL));
        }
        iam_free(policy);
        iam_record_free(&v);
    }
    iam_record_free(&u);
    buf_free(&once);
    buf_free(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    form(data, size);
    record(data, size);
    token(data, size);
    claims(data, size);
    return 0;
}
