#include "crypto/root_key.h"

#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/stored_text.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/prim.h"

#define DIGITS ((size_t)2 * ROOT_KEY)
#define TEXT_MAX 4096
#define SCRYPT_N ((uint64_t)1 << 17)
#define SCRYPT_R 8
#define SCRYPT_MEMORY ((uint64_t)256 << 20) /* it needs half of it */
#define MARK_INFO "godwit root key mark 1"

/* ---- lines ---- */

static int read_line(const char *p, size_t len, const uint8_t *salt,
                     uint8_t out[ROOT_KEY], struct err *err)
{
    if (salt == NULL) {
        return len == DIGITS && text_unhex(p, len, out, ROOT_KEY)
                   ? 0
                   : err_set(err, ERR_CORRUPT, "is not 64 hex digits");
    }
    if (len < ROOT_PASSPHRASE_MIN) {
        return err_set(err, ERR_CORRUPT,
                       "the passphrase must have at least %d bytes",
                       ROOT_PASSPHRASE_MIN);
    }
    CHECK(EVP_PBE_scrypt(p, len, salt, ROOT_SALT, SCRYPT_N, SCRYPT_R, 1,
                         SCRYPT_MEMORY, out, ROOT_KEY) == 1);
    return 0;
}

int root_keys_parse(const char *from, const void *text, size_t len,
                    const uint8_t *salt, struct root_keys *out, struct err *err)
{
    const char *p = text, *end = p + len;
    int rc = 0;

    out->count = 0;
    for (int line = 1; p < end && rc == 0; line++) {
        const char *next = memchr(p, '\n', (size_t)(end - p));
        size_t n = (size_t)((next != NULL ? next : end) - p);
        while (n > 0 && (p[n - 1] == ' ' || p[n - 1] == '\r')) {
            n--;
        }
        if (salt == NULL) { /* a passphrase may end in anything else */
            p = text_file_trim(p, &n);
        }
        if (n > 0 && out->count == ROOT_KEYS_MAX) {
            rc = err_set(err, ERR_CORRUPT, "%s: more than %d keys", from,
                         ROOT_KEYS_MAX);
        } else if (n > 0) {
            rc = read_line(p, n, salt, out->key[out->count++], err);
            rc = rc == 0 ? 0 : err_wrap(err, rc, "%s: line %d", from, line);
        }
        p = next != NULL ? next + 1 : end;
    }
    if (rc == 0 && out->count == 0) {
        rc = err_set(err, ERR_CORRUPT, "%s: contains no key", from);
    }
    if (rc != 0) {
        mem_wipe(out, sizeof *out);
    }
    return rc;
}

bool root_keys_has(const struct root_keys *keys, const uint8_t key[ROOT_KEY])
{
    for (size_t i = 0; i < keys->count; i++) {
        if (mem_diff(keys->key[i], key, ROOT_KEY) == 0) {
            return true;
        }
    }
    return false;
}

const uint8_t *root_keys_find(const struct root_keys *keys,
                              const uint8_t mark[ROOT_MARK])
{
    for (size_t i = 0; i < keys->count; i++) {
        uint8_t own[ROOT_MARK];
        root_key_mark(keys->key[i], own);
        if (memcmp(own, mark, ROOT_MARK) == 0) {
            return keys->key[i];
        }
    }
    return NULL;
}

void root_keys_add(struct root_keys *keys, const uint8_t key[ROOT_KEY])
{
    if (!root_keys_has(keys, key) && keys->count < ROOT_KEYS_MAX) {
        memcpy(keys->key[keys->count++], key, ROOT_KEY);
    }
}

void root_key_mark(const uint8_t key[ROOT_KEY], uint8_t out[ROOT_MARK])
{
    uint8_t prk[PRIM_SHA256];

    prim_hkdf_extract(NULL, 0, key, ROOT_KEY, prk);
    prim_hkdf_expand(prk, MARK_INFO, strlen(MARK_INFO), out, ROOT_MARK);
    mem_wipe(prk, sizeof prk);
}

/* ---- where they come from ---- */

/* Version 0.1.0 takes the byte-order mark before a passphrase, and each byte of
 * UTF-16, for a part of it. What it wrapped opens by the keys of @bytes. */
static void add_marked(const struct buf *bytes, const uint8_t *salt,
                       struct root_keys *out)
{
    struct root_keys marked;

    if (root_keys_parse("", bytes->data, bytes->len, salt, &marked, NULL) ==
        0) {
        for (size_t i = 0; i < marked.count; i++) {
            root_keys_add(out, marked.key[i]);
        }
        mem_wipe(&marked, sizeof marked);
    }
}

int root_keys_load(const char *path, const uint8_t *salt, struct root_keys *out,
                   struct err *err)
{
    struct buf text = {0}, bytes = {0};
    int rc = fs_read(path, TEXT_MAX, &bytes, err);

    if (rc == 0 && salt == nullptr &&
        text_file_is_utf16(bytes.data, bytes.len)) {
        rc = err_set(err, ERR_CORRUPT, "%s: " TEXT_FILE_NOT_UTF8, path);
    }
    if (rc == 0) {
        buf_append(&text, bytes.data, bytes.len);
        stored_text_decode(&text);
        rc = root_keys_parse(path, text.data, text.len, salt, out, err);
    }
    if (rc == 0 && salt != NULL && text.len != bytes.len) {
        add_marked(&bytes, salt, out);
    }
    buf_wipe(&text);
    buf_wipe(&bytes);
    return rc;
}

/* ---- a file of ours ---- */

/* Zeros over a file that has no name any more. */
static int overwrite(int fd, struct err *err)
{
    static const uint8_t zeros[TEXT_MAX];
    struct stat st;

    if (fstat(fd, &st) != 0 || st.st_size > TEXT_MAX ||
        pwrite(fd, zeros, (size_t)st.st_size, 0) != st.st_size ||
        fsync(fd) != 0) {
        return err_errno(err, "overwriting the old key");
    }
    return 0;
}

/* Opens the file that is about to be replaced, so that it can be overwritten
 * afterwards. Returns -1 if it is missing, or if it has a second name: that is
 * the operator's copy, which older backups may need. */
static int open_replaced(const char *path)
{
    struct stat st;

    if (stat(path, &st) != 0 || st.st_nlink > 1) {
        return -1;
    }
    /* Operators often make the file of a key read-only. */
    if ((st.st_mode & S_IWUSR) == 0) {
        (void)chmod(path, 0600);
    }
    return open(path, O_WRONLY | O_CLOEXEC);
}

static int replace_file(const char *path, const struct root_keys *keys,
                        struct err *err)
{
    int old = open_replaced(path);
    struct buf text = {0};
    char hex[DIGITS + 1];
    int rc;

    CHECK(keys->count > 0 && keys->count <= ROOT_KEYS_MAX);
    buf_reserve(&text, keys->count * (DIGITS + 1)); /* one place to wipe */
    for (size_t i = 0; i < keys->count; i++) {
        buf_str(&text, text_hex(keys->key[i], ROOT_KEY, hex));
        buf_char(&text, '\n');
    }
    rc = fs_write(path, text.data, text.len, 0600, err);
    mem_wipe(hex, sizeof hex);
    buf_wipe(&text);
    if (old >= 0) {
        rc = rc == 0 ? overwrite(old, err) : rc;
        close(old);
    }
    /* An interrupted save has left the keys of its time. */
    return rc == 0 ? fs_wipe_leftovers(path, err) : rc;
}

static bool holds_exactly(const char *path, const struct root_keys *keys)
{
    struct root_keys found = {.count = 0};
    bool same = root_keys_load(path, NULL, &found, NULL) == 0 &&
                found.count == keys->count &&
                mem_diff(found.key, keys->key, keys->count * ROOT_KEY) == 0;

    mem_wipe(&found, sizeof found);
    return same;
}

/* A link says on which disk the operator wants the key. A missing target may be
 * on a disk that is not mounted, and one that is right may be read-only. */
int root_keys_save(const char *path, const struct root_keys *keys,
                   struct err *err)
{
    struct stat st;
    char *target;
    int rc;

    if (lstat(path, &st) != 0 || !S_ISLNK(st.st_mode)) {
        return replace_file(path, keys, err);
    }
    target = realpath(path, NULL);
    if (target == NULL) {
        return err_set(err, ERR_PRECONDITION,
                       "%s: the target of this symbolic link cannot be found; "
                       "mount its disk, or remove the link",
                       path);
    }
    rc = holds_exactly(target, keys) ? 0 : replace_file(target, keys, err);
    free(target);
    return rc;
}
