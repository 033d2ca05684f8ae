/* Join tokens and enrolment codes: no crypto, so that the agent of a device has
 * it, too.
 */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/tls/pki.h"

#define TOKEN_PREFIX "gwj1."
#define CODE_PREFIX "gwe1."
#define CA_TEXT 43                        /* base64url of 32 bytes */
#define SECRET_TEXT (PKI_SECRET_TEXT - 1) /* ... of 16 bytes */

/* Exactly @len bytes from exactly their text. */
static bool get_url(const char *text, size_t text_len, uint8_t *out, size_t len)
{
    return text_len * 3 / 4 == len && base64url_read(text, text_len, out, &len);
}

void pki_token_new(const uint8_t ca[PKI_FINGERPRINT], struct pki_token *out)
{
    memcpy(out->ca, ca, sizeof out->ca);
    rng_bytes(out->secret, sizeof out->secret);
}

static void format(const char *prefix, const struct pki_token *t,
                   char out[PKI_TOKEN_TEXT])
{
    char *at = out + sprintf(out, "%s", prefix);

    at = base64url_write(at, t->ca, sizeof t->ca);
    *at++ = '.';
    base64url_write(at, t->secret, sizeof t->secret);
}

static int parse(const char *prefix, const char *what, const char *text,
                 struct pki_token *out, struct err *err)
{
    const char *ca = text + strlen(prefix);
    const char *secret = ca + CA_TEXT + 1;

    if (!text_starts(text, prefix)) {
        return err_set(err, ERR_BAD_INPUT, "%s must begin with %s", what,
                       prefix);
    }
    if (strlen(text) != strlen(prefix) + CA_TEXT + 1 + SECRET_TEXT) {
        return err_set(
            err, ERR_BAD_INPUT, "%s must have %d characters, not %zu", what,
            (int)strlen(prefix) + CA_TEXT + 1 + SECRET_TEXT, strlen(text));
    }
    if (ca[CA_TEXT] != '.' || !get_url(ca, CA_TEXT, out->ca, sizeof out->ca) ||
        !get_url(secret, SECRET_TEXT, out->secret, sizeof out->secret)) {
        mem_wipe(out, sizeof *out);
        return err_set(err, ERR_BAD_INPUT,
                       "%s must consist of two base64url parts", what);
    }
    return 0;
}

void pki_token_format(const struct pki_token *t, char out[PKI_TOKEN_TEXT])
{
    format(TOKEN_PREFIX, t, out);
}

int pki_token_parse(const char *text, struct pki_token *out, struct err *err)
{
    return parse(TOKEN_PREFIX, "a join token", text, out, err);
}

void pki_code_format(const struct pki_token *t, char out[PKI_TOKEN_TEXT])
{
    format(CODE_PREFIX, t, out);
}

bool pki_secret_parse(const char *text, uint8_t out[PKI_TOKEN_SECRET])
{
    return strlen(text) == SECRET_TEXT &&
           get_url(text, SECRET_TEXT, out, PKI_TOKEN_SECRET);
}

void pki_names_format(const uint8_t key[32], char out[PKI_NAMES_TEXT])
{
    base64url_write(out, key, 32);
}
