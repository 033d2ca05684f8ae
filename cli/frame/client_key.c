#include "cli/frame/client_key.h"

#include <string.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "client/credentials.h"
#include "store/identity/credentials.h"

constexpr size_t SECRET_MIN = 16; /* characters; nothing slows down a guesser */

static int read_or_create(const char *path, const struct credentials *store,
                          struct credentials *out, struct err *err)
{
    int rc;

    if (fs_lacks(path)) {
        credentials_generate(out);
        return credentials_write(path, out, 1, err);
    }
    rc = credentials_of_file(path, out, err);
    if (rc != 0) {
        return rc;
    }
    if (strcmp(out->secret_key, store->secret_key) == 0) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s has the key that is used for the store; this command "
            "needs one of its own, which no server knows",
            path);
    }
    if (strlen(out->secret_key) < SECRET_MIN) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: the secret key must have at least %zu characters",
                       path, SECRET_MIN);
    }
    return 0;
}

int client_key_read(const char *path, const struct credentials *store,
                    struct credentials *out, struct err *err)
{
    int rc = read_or_create(path, store, out, err);

    return rc == 0 ? 0 : err_wrap(err, rc, "--credentials");
}
