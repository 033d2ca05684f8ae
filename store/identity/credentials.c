#include "store/store.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/wire.h"
#include "client/credentials.h"
#include "crypto/digest.h"
#include "store/identity/access.h"
#include "store/identity/credentials.h"

#define ACCESS_KEY_LEN 20
#define SECRET_KEY_LEN 40

static void random_text(char *out, size_t len, const char *alphabet)
{
    size_t n = strlen(alphabet);

    for (size_t i = 0; i < len; i++) {
        out[i] = alphabet[rng_u64() % n];
    }
    out[len] = '\0';
}

/* The file has no escapes, so a part of a secret may look like a comment. */
static bool reads_back(const struct buf *text, const char *section,
                       const struct credentials *written)
{
    struct credentials c = {0};
    bool same = credentials_parse((const char *)text->data, text->len, section,
                                  &c, NULL) == 0 &&
                strcmp(c.secret_key, written->secret_key) == 0;

    credentials_free(&c);
    return same;
}

int credentials_write(const char *path, const struct credentials *keys,
                      size_t count, struct err *err)
{
    struct buf text = {0};
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        const char *section = i == 0 ? "default" : "previous";

        buf_printf(&text,
                   "%s[%s]\naws_access_key_id = %s\n"
                   "aws_secret_access_key = %s\n",
                   i == 0 ? "" : "\n", section, keys[i].access_key,
                   keys[i].secret_key);
        if (!reads_back(&text, section, &keys[i])) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "%s cannot hold root's secret key as it is; give this "
                         "server root's keys in GODWIT_ACCESS_KEY_ID and "
                         "GODWIT_SECRET_ACCESS_KEY",
                         path);
        }
    }
    if (rc == 0) {
        rc = fs_write(path, text.data, text.len, 0600, err);
    }
    buf_wipe(&text);
    return rc;
}

int credentials_save(const char *data, const struct credentials *keys,
                     size_t count, struct err *err)
{
    char *path = mem_printf("%s/credentials", data);
    int rc = credentials_write(path, keys, count, err);

    free(path);
    return rc;
}

void credentials_draw(char access_key[21], char secret_key[41])
{
    _Static_assert(ACCESS_KEY_LEN == 20 && SECRET_KEY_LEN == 40, "as it says");
    access_key[0] = 'G';
    access_key[1] = 'W';
    random_text(access_key + 2, ACCESS_KEY_LEN - 2,
                "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567");
    random_text(secret_key, SECRET_KEY_LEN,
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                "0123456789");
}

/* ---- loading ----
 * While other keys take the place of root's, both are said: the newest in
 * [default] or GODWIT_..., those before them in [previous] or
 * GODWIT_PREVIOUS_... */

struct root_credentials {
    struct credentials keys[ACCESS_ROOT_KEYS]; /* the newest first */
    size_t count;
};

static void drop(struct root_credentials *c)
{
    for (size_t i = 0; i < ACCESS_ROOT_KEYS; i++) {
        credentials_free(&c->keys[i]);
    }
}

static int from_environment(const char *access_name, const char *secret_name,
                            struct root_credentials *out, struct err *err)
{
    struct credentials *c = &out->keys[out->count];
    int rc = credentials_of_variables(access_name, secret_name, c, err);

    if (rc == 0 && (strlen(c->access_key) < META_ACCESS_KEY_MIN ||
                    strlen(c->access_key) > META_ACCESS_KEY_MAX ||
                    strlen(c->secret_key) < META_SECRET_KEY_MIN)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s must have %d to %d characters, and %s at least %d",
                     access_name, META_ACCESS_KEY_MIN, META_ACCESS_KEY_MAX,
                     secret_name, META_SECRET_KEY_MIN);
    }
    out->count += rc == 0;
    return rc;
}

static int from_section(const struct buf *text, const char *section,
                        struct root_credentials *out, struct err *err)
{
    struct credentials *c = &out->keys[out->count];
    int rc =
        credentials_parse((const char *)text->data, text->len, section, c, err);

    if (rc == 0) { /* an access key has no blank, but a secret may have some */
        c->access_key[strcspn(c->access_key, " \t")] = '\0';
        out->count++;
    }
    return rc;
}

static int from_file(const char *data, struct root_credentials *out,
                     struct err *err)
{
    char *path = mem_printf("%s/credentials", data);
    struct buf text = {0};
    int rc = text_file_read(path, CREDENTIALS_FILE_MAX, &text, err);

    if (rc == 0) {
        rc = from_section(&text, "default", out, err);
        if (rc == 0) {
            rc = from_section(&text, "previous", out, err);
            rc = rc == ERR_NOT_FOUND ? 0 : rc;
        }
        rc = rc == 0
                 ? 0
                 : err_wrap(err, ERR_BAD_INPUT,
                            "correct this file, or move it away and restart "
                            "to get the mirror's copy: %s",
                            path);
    }
    buf_wipe(&text);
    free(path);
    return rc;
}

/* ERR_NOT_FOUND: nobody has said any. */
static int read_all(const char *data, struct root_credentials *out,
                    struct err *err)
{
    int rc = from_environment("GODWIT_ACCESS_KEY_ID",
                              "GODWIT_SECRET_ACCESS_KEY", out, err);

    if (rc == 0) {
        rc = from_environment("GODWIT_PREVIOUS_ACCESS_KEY_ID",
                              "GODWIT_PREVIOUS_SECRET_ACCESS_KEY", out, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    } else if (rc == ERR_NOT_FOUND) {
        rc = from_file(data, out, err);
    }
    if (rc == 0 && out->count == 2 &&
        strcmp(out->keys[0].access_key, out->keys[1].access_key) == 0) {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "the root user's new and previous credentials have the same access "
            "key, %s; to change the secret, change the access key too",
            out->keys[0].access_key);
    }
    return rc;
}

void credentials_generate(struct credentials *c)
{
    c->access_key = mem_alloc(ACCESS_KEY_LEN + 1);
    c->secret_key = mem_alloc(SECRET_KEY_LEN + 1);
    credentials_draw(c->access_key, c->secret_key);
}

static int make(const char *data, struct root_credentials *out, struct err *err)
{
    struct credentials *c = &out->keys[out->count++];

    credentials_generate(c);
    return credentials_save(data, c, 1, err);
}

uint64_t credentials_mark(struct store *store)
{
    struct credentials keys[ACCESS_ROOT_KEYS];
    size_t count = access_root_keys(store->access, keys);
    uint64_t mark = 1;

    for (size_t i = 0; i < count; i++) {
        uint8_t mac[32];
        hmac_sha256(keys[i].secret_key, strlen(keys[i].secret_key),
                    keys[i].access_key, strlen(keys[i].access_key), mac);
        mark += load_u32(mac) >> 8;
        credentials_free(&keys[i]);
    }
    return mark;
}

int credentials_load(struct store *store, struct err *err)
{
    struct root_credentials c = {.count = 0};
    int rc = read_all(store->options->data, &c, err);

    if (rc == ERR_NOT_FOUND) {
        store->made_credentials = true;
        rc = make(store->options->data, &c, err);
    }
    if (rc == 0) {
        access_set_root(store->access, c.keys, c.count);
    }
    drop(&c);
    return rc;
}

int credentials_check(const char *data, struct err *err)
{
    struct root_credentials c = {.count = 0};
    int rc = read_all(data, &c, err);

    drop(&c);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A server does not remember the keys of its last run, but root's account is
 * named after its first key. */
bool credentials_are_replaced(struct store *store)
{
    struct root_credentials c = {.count = 0};
    bool replaced;

    c.count = access_root_keys(store->access, c.keys);
    replaced = c.count > 1 ||
               (c.count == 1 && !store->made_credentials &&
                strcmp(c.keys[0].access_key, access_root_name(store)) != 0);
    drop(&c);
    return replaced;
}

static bool are_in_use(struct store *store, const struct root_credentials *c)
{
    struct root_credentials now = {.count = 0};
    bool same = access_root_keys(store->access, now.keys) == c->count;

    for (size_t i = 0; same && i < c->count; i++) {
        same = strcmp(now.keys[i].access_key, c->keys[i].access_key) == 0 &&
               strcmp(now.keys[i].secret_key, c->keys[i].secret_key) == 0;
    }
    drop(&now);
    return same;
}

bool credentials_reload(struct store *store)
{
    bool changed = false;
    struct root_credentials c = {.count = 0};
    struct err err = {{0}};

    if (read_all(store->options->data, &c, &err) != 0) {
        log_errf(LOG_ERROR,
                 "could not reload the root user's access keys; keeping the "
                 "current ones",
                 "%s", err.text);
    } else {
        changed = !are_in_use(store, &c);
        access_set_root(store->access, c.keys, c.count);
        log_line(LOG_INFO, "loaded the root user's access keys", "valid",
                 c.count > 1 ? "both the new key and the previous key" : "one",
                 NULL);
    }
    drop(&c);
    return changed;
}
