#include "edge-agent/link/cert_refusal.h"

#include <string.h>

#include "base/buf.h"
#include "crypto/base64.h"

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define DER_SEQUENCE 0x30
/* The identifier of an extension (RFC 5280, section 4.2.1), and "critical". */
#define CRITICAL(number) "\x06\x03\x55\x1d" number "\x01\x01\xff"
#define CAUSE(bytes, why)             \
    {                                 \
        bytes, sizeof(bytes) - 1, why \
    }
#define USE_OTHER \
    ", which the agent's TLS library cannot check; use a CA without them"

static const struct {
    const char *der;
    size_t len;
    const char *why;
} causes[] = {
    CAUSE(CRITICAL("\x1e"), "the certificate has name constraints" USE_OTHER),
    CAUSE(CRITICAL("\x24"), "the certificate has policy constraints" USE_OTHER),
    CAUSE(CRITICAL("\x36"), "the certificate has policy constraints" USE_OTHER),
    /* RFC 8410, section 3 */
    CAUSE("\x06\x03\x2b\x65\x70",
          "the certificate uses Ed25519; the agent needs RSA or ECDSA"),
    CAUSE("\x06\x03\x2b\x65\x71",
          "the certificate uses Ed448; the agent needs RSA or ECDSA"),
};

static const char *find_cause(const uint8_t *der, size_t len)
{
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        if (memmem(der, len, causes[i].der, causes[i].len) != NULL) {
            return causes[i].why;
        }
    }
    return NULL;
}

/* Takes the text after a certificate's first line. */
static const char *find_cause_in_pem(const char *text)
{
    struct buf base64 = {0}, der = {0};
    const char *why = NULL;
    size_t len = 0;

    for (; *text != '\0' && *text != '-'; text++) {
        if (*text > ' ') {
            buf_char(&base64, *text);
        }
    }
    buf_reserve(&der, base64.len + 1);
    if (base64.len > 0 &&
        base64_read((char *)base64.data, base64.len, der.data, &len)) {
        why = find_cause(der.data, len);
    }
    buf_free(&base64);
    buf_free(&der);
    return why;
}

const char *cert_refusal(const uint8_t *file, size_t len)
{
    const char *text = (const char *)file, *pem = strstr(text, BEGIN);

    if (pem != NULL) {
        return find_cause_in_pem(pem + strlen(BEGIN));
    }
    if (len > 0 && file[0] == DER_SEQUENCE) {
        return find_cause(file, len);
    }
    return strstr(text, "PRIVATE KEY-----") != NULL
               ? "the file has a private key, but no certificate"
               : "the file has no certificate in PEM or DER";
}
