/* fuzz_signin.c: identity tokens, key sets and DNs, of any bytes.
 *
 * Goal: nothing crashes; no key set verifies a token that nobody signed; a
 * person's name is always valid text; so is a canonical DN.
 * Method: the input is used as a whole token, as the claims of a token that is
 * judged by rules, as a key set, and as a DN.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "gateway/signin/dn.h"
#include "store/identity/issuer.h"
#include "store/identity/person.h"
#include "store/identity/web_token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define HEADER "eyJhbGciOiJFUzI1NiJ9" /* {"alg":"ES256"} */
#define SIGNATURE                     /* 64 bytes */ \
    "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB"   \
    "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQ"

static void make_provider(struct record_row *p)
{
    record_row_init(p, PROVIDER_ROWS "0");
    record_row_set(p, WEB_URL, "https://a");
    record_row_set(p, WEB_CLIENT "c", "1");
    record_row_set(p, PROVIDER_POLICY_CLAIM, "policy");
    record_row_set(p, PROVIDER_RULE "groups=g", "#00000001,readonly");
    record_row_set(p, PROVIDER_RULE "a.b.c=d*", "#00000002,writeonly");
}

static void token(const struct record_row *p, const char *text)
{
    struct buf grant = {0}, named = {0}, context = {0};
    struct session_claims c = {0};
    struct web_token t;

    if (web_token_read(text, &t, NULL) == 0 &&
        web_token_judge(&t, &p->record, 1000, NULL) == 0) {
        CHECK(strcmp(t.issuer, "https://a") == 0);
        CHECK(strcmp(t.audience, "c") == 0);
        web_token_context(&t, &context);
        web_token_person_context(&t, &context);
        if (provider_fit_token(p, &t, &grant, &named, NULL) == 0 &&
            person_claims(p, t.subject, t.subject, (char *)grant.data, &c,
                          NULL) == 0) {
            CHECK(text_utf8(c.user, strlen(c.user)));
            CHECK(!text_has_control(c.user, strlen(c.user)));
        }
    }
    web_token_free(&t);
    buf_free(&grant);
    buf_free(&named);
    buf_free(&context);
}

static void claims(const struct record_row *p, const uint8_t *data, size_t size)
{
    char *part = mem_alloc(BASE64_MAX(size)), *text;

    base64_write(data, size, part);
    for (char *c = part; *c != '\0'; c++) {
        *c = *c == '+' ? '-' : *c == '/' ? '_' : *c;
    }
    text = mem_printf(HEADER ".%.*s." SIGNATURE, (int)strcspn(part, "="), part);
    token(p, text);
    free(text);
    free(part);
}

/* A key set that begins with '{' is used as it is, and nothing is fetched. */
static void key_set(struct record_row *p, const char *text)
{
    if (issuer_check_keys(text, strlen(text), NULL) == 0 && text[0] == '{') {
        struct issuers *issuers = issuers_new();
        struct jwt t;
        record_row_set(p, PROVIDER_JWKS, text);
        CHECK(jwt_read(HEADER ".e30." SIGNATURE, &t, NULL) == 0);
        CHECK(issuer_verify(issuers, p, "", &t, NULL) != 0);
        jwt_free(&t);
        issuers_free(issuers);
    }
}

static void dn(const char *text)
{
    char *once = dn_canonical(text);

    CHECK(once == NULL || text_utf8(once, strlen(once)));
    free(once);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = mem_strndup((const char *)data, size);
    struct record_row p;

    make_provider(&p);
    token(&p, text);
    claims(&p, data, size);
    key_set(&p, text);
    dn(text);
    record_row_free(&p);
    free(text);
    return 0;
}
