#include "store/events/event_password.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "meta/tables/events/event.h"
#include "store/keys/secret.h"

#define PURPOSE "godwit event password 1"
#define SEALED_MAX SECRET_SEALED(BROKER_PASSWORD_MAX)

_Static_assert(BASE64_MAX(SEALED_MAX) <= EVENT_SEALED_MAX,
               "the catalogue takes the longest password");

int event_password_seal(struct store *store, const struct broker_url *url,
                        const char *password, char **secret, struct err *err)
{
    struct buf sealed = {0};
    char text[BASE64_MAX(SEALED_MAX)];
    size_t len = strlen(password);
    int rc;

    if (len == 0) {
        *secret = mem_strdup(EVENT_PASSWORD_NONE);
        return 0;
    }
    if (len > BROKER_PASSWORD_MAX || text_has_control(password, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "password: it must be one line of at most %d bytes",
                       BROKER_PASSWORD_MAX);
    }
    rc = secret_seal(store, PURPOSE, url->login, password, &sealed, err);
    if (rc != 0) {
        return err_wrap(err, rc, "password: it cannot be encrypted");
    }
    *secret = mem_strdup(base64_write(sealed.data, sealed.len, text));
    buf_free(&sealed);
    return 0;
}

int event_password_open(struct store *store, const struct broker_url *url,
                        const char *secret, char out[BROKER_PASSWORD_MAX + 1],
                        struct err *err)
{
    uint8_t sealed[EVENT_SEALED_MAX];
    size_t len = strlen(secret);
    int rc;

    if (strcmp(secret, EVENT_PASSWORD_NONE) == 0) {
        out[0] = '\0';
        return 0;
    }
    if (len > EVENT_SEALED_MAX || !base64_read(secret, len, sealed, &len)) {
        return err_set(err, ERR_MISMATCH, "the stored password is damaged");
    }
    rc = secret_open(store, PURPOSE, url->login, sealed, len, out,
                     BROKER_PASSWORD_MAX, err);
    return rc == 0 ? 0 : err_wrap(err, rc, "the password cannot be decrypted");
}
