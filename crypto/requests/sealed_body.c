#include "crypto/requests/sealed_body.h"

#include <argon2.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"

#define CIPHER_AT SEALED_BODY_SALT
#define NONCE_AT (CIPHER_AT + 1)
#define NONCE_BYTES (SEALED_BODY_HEAD - NONCE_AT)
#define LAST_PIECE 0x80
#define MEMORY_KIB (64 << 10)
#define LANES 4
/* Each caller that waits holds a worker. Terraform sends ten calls at once. */
#define CALLERS_MAX 12

enum cipher { AES_GCM, CHACHA20_POLY1305, CIPHERS };

static pthread_mutex_t deriving = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint callers;

static int derive(const char *secret, const uint8_t salt[SEALED_BODY_SALT],
                  uint8_t key[PRIM_KEY], struct err *err)
{
    argon2_context context = {.out = key,
                              .outlen = PRIM_KEY,
                              .pwd = (uint8_t *)secret,
                              .pwdlen = (uint32_t)strlen(secret),
                              .salt = (uint8_t *)salt,
                              .saltlen = SEALED_BODY_SALT,
                              .t_cost = 1,
                              .m_cost = MEMORY_KIB,
                              .lanes = LANES,
                              .threads = 1,
                              .version = ARGON2_VERSION_13};
    int rc;

    if (atomic_fetch_add(&callers, 1) >= CALLERS_MAX) {
        rc = err_set(
            err, ERR_BUSY,
            "too many encrypted bodies are waiting to be processed; try again");
    } else {
        int status;
        pthread_mutex_lock(&deriving);
        status = argon2id_ctx(&context);
        pthread_mutex_unlock(&deriving);
        rc = status == ARGON2_OK ? 0
                                 : err_set(err, ERR_NOMEM, "Argon2id: %s",
                                           argon2_error_message(status));
    }
    atomic_fetch_sub(&callers, 1);
    return rc;
}

/* The cipher's inputs for one piece after another. */
struct pieces {
    enum prim_algorithm algorithm;
    uint32_t number;
    uint8_t nonce[PRIM_NONCE], ad[1 + PRIM_TAG];
};

static void pieces_begin(struct pieces *s, const uint8_t key[PRIM_KEY],
                         const uint8_t head[SEALED_BODY_HEAD])
{
    CHECK(head[CIPHER_AT] < CIPHERS);
    *s = (struct pieces){.algorithm = head[CIPHER_AT] == AES_GCM
                                          ? PRIM_AES_256_GCM
                                          : PRIM_CHACHA20_POLY1305};
    memcpy(s->nonce, head + NONCE_AT, NONCE_BYTES);
    prim_seal(s->algorithm, key, s->nonce, "", 0, "", 0, s->ad + 1);
}

static void pieces_next(struct pieces *s, bool last)
{
    s->number++;
    for (int i = 0; i < 4; i++) {
        s->nonce[NONCE_BYTES + i] = (uint8_t)(s->number >> (8 * i));
    }
    s->ad[0] = last ? LAST_PIECE : 0;
}

static int check_head(const uint8_t *p, size_t len, struct err *err)
{
    if (len < SEALED_BODY_HEAD + PRIM_TAG) {
        return err_set(err, ERR_BAD_INPUT,
                       "body: is too short to be valid encrypted data");
    }
    return p[CIPHER_AT] < CIPHERS
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "body: is encrypted with the unknown cipher %u; "
                         "expected Argon2id with AES-GCM or ChaCha20-Poly1305, "
                         "so use a client that is not built for FIPS",
                         p[CIPHER_AT]);
}

int sealed_body_open_by(const uint8_t key[PRIM_KEY], const void *p, size_t len,
                        struct buf *out, struct err *err)
{
    const size_t whole = SEALED_BODY_PIECE + PRIM_TAG;
    const uint8_t *in = p;
    struct buf plain = {0};
    struct pieces s;
    int rc = check_head(in, len, err);

    if (rc != 0) {
        return rc;
    }
    pieces_begin(&s, key, in);
    buf_reserve(&plain, len);
    for (size_t at = SEALED_BODY_HEAD; at < len && rc == 0; at += whole) {
        size_t size = len - at < whole ? len - at : whole;
        pieces_next(&s, at + size == len);
        if (prim_open(s.algorithm, key, s.nonce, s.ad, sizeof s.ad, in + at,
                      size, plain.data + plain.len, NULL) != 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "body: is damaged, or is not encrypted with the "
                         "secret key that signed the request");
        } else {
            plain.len += size - PRIM_TAG;
        }
    }
    if (rc == 0) {
        buf_append(out, plain.data, plain.len);
    }
    buf_wipe(&plain);
    return rc;
}

void sealed_body_seal_by(const uint8_t key[PRIM_KEY],
                         const uint8_t head[SEALED_BODY_HEAD], const void *p,
                         size_t len, struct buf *out)
{
    const uint8_t *in = len > 0 ? p : (const uint8_t *)"";
    uint8_t piece[SEALED_BODY_PIECE + PRIM_TAG];
    struct pieces s;
    size_t at = 0;

    pieces_begin(&s, key, head);
    buf_append(out, head, SEALED_BODY_HEAD);
    do {
        size_t size =
            len - at < SEALED_BODY_PIECE ? len - at : SEALED_BODY_PIECE;
        pieces_next(&s, at + size == len);
        prim_seal(s.algorithm, key, s.nonce, s.ad, sizeof s.ad, in + at, size,
                  piece);
        buf_append(out, piece, size + PRIM_TAG);
        at += size;
    } while (at < len);
}

int sealed_body_open(const char *secret, const void *p, size_t len,
                     struct buf *out, struct err *err)
{
    uint8_t key[PRIM_KEY];
    int rc = check_head(p, len, err);

    if (rc == 0) {
        rc = derive(secret, p, key, err);
    }
    if (rc == 0) {
        rc = sealed_body_open_by(key, p, len, out, err);
    }
    mem_wipe(key, sizeof key);
    return rc;
}

int sealed_body_begin(const char *secret, uint8_t head[SEALED_BODY_HEAD],
                      uint8_t key[PRIM_KEY], struct err *err)
{
    rng_bytes(head, SEALED_BODY_HEAD);
    head[CIPHER_AT] = AES_GCM;
    return derive(secret, head, key, err);
}
