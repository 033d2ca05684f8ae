#include "store/objects/sse.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "meta/meta.h"
#include "meta/tables/objects/meta_attrs.h"
#include "policy/store_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/keys/master_keys.h"
#include "store/store.h"

#define SSE "x-amz-server-side-encryption"
#define KEY_ID SSE "-aws-kms-key-id"
#define BUCKET_KEY SSE "-bucket-key-enabled"
#define ALGORITHM SSE "-customer-algorithm"
#define KEY_MD5 SSE "-customer-key-MD5"
#define WRAPPED_KEY S3_ATTRS_HIDDEN "sse-key"
#define WRAPPED_BY_CLIENT S3_ATTRS_HIDDEN "sse-c-key"
#define CLIENT_WRAPPED (AEAD_NONCE + AEAD_KEY + AEAD_TAG)
#define WRAPPED_MAX MASTER_WRAPPED
#define PART_INFO "godwit part key 1"
#define HIDDEN_INFO "godwit hidden part 1"
#define HIDDEN_MARK ':'
#define SALT S3_ATTRS_HIDDEN "salt:"
#define SALT_TEXT (sizeof SALT - 1 + (size_t)2 * SSE_SALT + 1)

_Static_assert(CLIENT_WRAPPED <= WRAPPED_MAX, "either fits");

/* What the attrs of an object or upload say of how it is sealed. */
struct envelope {
    struct sse_how how; /* without the client's key */
    uint32_t number;    /* of the master key */
    uint8_t wrapped[WRAPPED_MAX + 2];
};

struct sse {
    struct envelope envelope;
    uint8_t key[AEAD_KEY]; /* what seals: the data key, or a part's */
    bool is_part;
    bool is_hidden;
    bool is_sealed; /* the bytes arrive encrypted */
    uint8_t salt[SSE_SALT];
    struct aead_stream *stream;
    uint32_t segment; /* the next one */
};

/* ---- arithmetic ---- */

uint64_t sse_sealed_bytes(uint64_t plain)
{
    uint64_t segments = (plain + AEAD_SEGMENT - 1) / AEAD_SEGMENT;

    return plain + segments * AEAD_TAG;
}

uint32_t sse_room(uint32_t room)
{
    uint32_t segments = room / (uint32_t)SSE_SEALED;

    CHECK(room > AEAD_TAG);
    return segments > 0 ? segments * (uint32_t)AEAD_SEGMENT : room - AEAD_TAG;
}

/* ---- attrs ---- */

static bool unbase64(const char *text, size_t len, uint8_t *out)
{
    size_t got = 0;

    return strlen(text) == BASE64_MAX(len) - 1 &&
           base64_read(text, strlen(text), out, &got) && got == len;
}

/* "name number base64"; what is damaged opens with no key. */
static void take_wrapped(struct envelope *e, const char *value)
{
    const char *first = strchr(value, ' ');
    const char *second = first != NULL ? strchr(first + 1, ' ') : NULL;
    uint64_t number = 0;
    char *text;

    if (e->how.kind == SSE_NONE) {
        e->how.kind = SSE_S3;
    }
    if (second == NULL || first - value > META_MASTER_NAME_MAX) {
        return;
    }
    memcpy(e->how.name, value, (size_t)(first - value));
    e->how.name[first - value] = '\0';
    text = mem_strndup(first + 1, (size_t)(second - first - 1));
    if (text_u64(text, &number) && number <= UINT32_MAX &&
        unbase64(second + 1, MASTER_WRAPPED, e->wrapped)) {
        e->number = (uint32_t)number;
    }
    free(text);
}

static bool take_attr(void *arg, const char *name, const char *value)
{
    struct envelope *e = arg;

    if (strcmp(name, WRAPPED_BY_CLIENT) == 0) {
        e->how.kind = SSE_C;
        unbase64(value, CLIENT_WRAPPED, e->wrapped);
    } else if (strcmp(name, KEY_MD5) == 0 &&
               strlen(value) < sizeof e->how.md5) {
        memcpy(e->how.md5, value, strlen(value) + 1);
    } else if (strcmp(name, SSE) == 0) {
        e->how.kind = strcmp(value, "AES256") == 0 ? SSE_S3 : SSE_KMS;
    } else if (strcmp(name, BUCKET_KEY) == 0) {
        e->how.bucket_key = true;
    } else if (strcmp(name, WRAPPED_KEY) == 0) {
        take_wrapped(e, value);
    }
    return true;
}

static void read_envelope(const void *attrs, size_t len, struct envelope *e)
{
    memset(e, 0, sizeof *e);
    s3_attrs_each(attrs, len, take_attr, e);
}

void sse_how_of(const void *attrs, size_t len, struct sse_how *how)
{
    struct envelope e;

    read_envelope(attrs, len, &e);
    *how = e.how;
}

enum sse_kind sse_kind_of(const void *attrs, size_t len)
{
    struct envelope e;

    read_envelope(attrs, len, &e);
    return e.how.kind;
}

int sse_count_wrapped(struct store *store, uint64_t *count, struct err *err)
{
    struct buf name = {0};
    int rc;

    put_text(&name, WRAPPED_KEY);
    rc = meta_attrs_count(store->meta, name.data, name.len, count, err);
    buf_free(&name);
    return rc;
}

void sse_attrs(const struct sse *s, struct buf *attrs)
{
    const struct envelope *e = &s->envelope;
    char text[BASE64_MAX(WRAPPED_MAX)];
    char *value;

    if (e->how.kind == SSE_C) {
        s3_attrs_add(attrs, ALGORITHM, "AES256");
        s3_attrs_add(attrs, KEY_MD5, e->how.md5);
        s3_attrs_add(attrs, WRAPPED_BY_CLIENT,
                     base64_write(e->wrapped, CLIENT_WRAPPED, text));
        return;
    }
    s3_attrs_add(attrs, SSE, e->how.kind == SSE_S3 ? "AES256" : "aws:kms");
    if (e->how.kind == SSE_KMS) {
        s3_attrs_add(attrs, KEY_ID, e->how.name);
    }
    if (e->how.bucket_key) {
        s3_attrs_add(attrs, BUCKET_KEY, "true");
    }
    value = mem_printf("%s %u %s", e->how.name, e->number,
                       base64_write(e->wrapped, MASTER_WRAPPED, text));
    s3_attrs_add(attrs, WRAPPED_KEY, value);
    free(value);
}

/* ---- keys ---- */

/* Wrap @s's key as its envelope says. */
static int wrap(struct store *store, struct sse *s, bool wait, struct err *err)
{
    struct envelope *e = &s->envelope;

    if (e->how.kind == SSE_C) {
        rng_bytes(e->wrapped, AEAD_NONCE);
        aead_seal(e->how.client, e->wrapped, NULL, 0, s->key, AEAD_KEY,
                  e->wrapped + AEAD_NONCE);
        mem_wipe(e->how.client, sizeof e->how.client);
        return 0;
    }
    return master_keys_wrap(store, e->how.name, wait, s->key, &e->number,
                            e->wrapped, err);
}

static int unwrap(struct store *store, const struct envelope *e,
                  const struct sse_how *client, bool wait,
                  uint8_t key[AEAD_KEY], struct err *err)
{
    if (e->how.kind == SSE_C) {
        return client != NULL && aead_open(client->client, e->wrapped, NULL, 0,
                                           e->wrapped + AEAD_NONCE,
                                           AEAD_KEY + AEAD_TAG, key, NULL) == 0
                   ? 0
                   : err_set(err, ERR_MISMATCH,
                             "this object can be decrypted only with the "
                             "client's key (SSE-C)");
    }
    return master_keys_open(store, e->how.name, e->number, wait, e->wrapped,
                            key, err);
}

int sse_unwrap(struct store *store, const void *attrs, size_t len,
               const struct sse_how *client, bool wait, uint8_t key[AEAD_KEY],
               struct err *err)
{
    struct envelope e;

    read_envelope(attrs, len, &e);
    CHECK(e.how.kind != SSE_NONE);
    return unwrap(store, &e, client, wait, key, err);
}

static void derive_part(const uint8_t key[AEAD_KEY],
                        const uint8_t salt[SSE_SALT], uint8_t out[AEAD_KEY])
{
    prim_hkdf_extract(salt, SSE_SALT, key, AEAD_KEY, out);
    prim_hkdf_expand(out, PART_INFO, strlen(PART_INFO), out, AEAD_KEY);
}

static bool has_salt(const char *check)
{
    return check != NULL && text_starts(check, SALT) &&
           strlen(check) >= SALT_TEXT && check[SALT_TEXT - 1] == ';';
}

const char *sse_unsalted(const char *check)
{
    return has_salt(check) ? check + SALT_TEXT : check;
}

char *sse_salted(const struct sse *s, const char *check)
{
    char hex[2 * SSE_SALT + 1];

    if (s == NULL || !s->is_part) {
        return mem_strdup(check);
    }
    return mem_printf("%s%s;%s", SALT, text_hex(s->salt, SSE_SALT, hex), check);
}

bool sse_part_key(const uint8_t key[AEAD_KEY], const char *check,
                  uint8_t out[AEAD_KEY])
{
    uint8_t salt[SSE_SALT];

    if (!has_salt(check) || !text_unhex(check + sizeof SALT - 1,
                                        (size_t)2 * SSE_SALT, salt, SSE_SALT)) {
        return false;
    }
    derive_part(key, salt, out);
    return true;
}

/* ---- what seals ---- */

static void start_stream(struct sse *s)
{
    static const uint8_t prefix[AEAD_PREFIX] = {0}; /* one stream for a key */

    s->stream = aead_stream_new(s->key, prefix);
}

static void start_part(struct sse *s, const uint8_t key[AEAD_KEY])
{
    s->is_part = true;
    rng_bytes(s->salt, sizeof s->salt);
    derive_part(key, s->salt, s->key);
    start_stream(s);
}

int sse_make(struct store *store, const struct sse_how *how, bool wait,
             const uint8_t *key, struct sse **out, struct err *err)
{
    struct sse *s;
    int rc;

    *out = NULL;
    if (how->kind == SSE_NONE) {
        return 0;
    }
    s = mem_alloc(sizeof *s);
    s->envelope.how = *how;
    if (key != NULL) {
        memcpy(s->key, key, AEAD_KEY);
    } else {
        rng_bytes(s->key, sizeof s->key);
    }
    rc = wrap(store, s, wait, err);
    if (rc != 0) {
        sse_free(s);
        return rc;
    }
    start_stream(s);
    *out = s;
    return 0;
}

int sse_make_part(struct store *store, const void *attrs, size_t len,
                  const struct sse_how *client, bool wait, struct sse **out,
                  struct err *err)
{
    struct sse *s = mem_alloc(sizeof *s);
    uint8_t key[AEAD_KEY];
    int rc = 0;

    *out = NULL;
    read_envelope(attrs, len, &s->envelope);
    if (s->envelope.how.kind != SSE_NONE) {
        rc = unwrap(store, &s->envelope, client, wait, key, err);
        if (rc == 0) {
            start_part(s, key);
            *out = s;
            s = NULL;
        }
        mem_wipe(key, sizeof key);
    }
    sse_free(s);
    return rc;
}

const struct sse_how *sse_how(const struct sse *s)
{
    return &s->envelope.how;
}

const uint8_t *sse_key(const struct sse *s)
{
    return s->key;
}

void sse_free(struct sse *s)
{
    if (s != NULL) {
        aead_stream_free(s->stream);
        mem_wipe(s, sizeof *s);
        free(s);
    }
}

/* From the last to the first, as each moves up to make room for the tags of
 * those before it. */
uint32_t sse_seal(struct sse *s, uint8_t *data, uint32_t len)
{
    uint32_t count = (uint32_t)((len + AEAD_SEGMENT - 1) / AEAD_SEGMENT);

    if (s->is_sealed) {
        return len;
    }
    for (uint32_t i = count; i-- > 0;) {
        const uint8_t *from = data + (size_t)i * AEAD_SEGMENT;
        uint8_t *to = data + (size_t)i * SSE_SEALED;
        size_t n = i + 1 < count ? AEAD_SEGMENT : len - i * AEAD_SEGMENT;
        memmove(to, from, n);
        aead_stream_seal(s->stream, s->segment + i, n < AEAD_SEGMENT, to, n,
                         to);
    }
    s->segment += count;
    return len + count * (uint32_t)AEAD_TAG;
}

void sse_etag(const struct sse *s, const uint8_t md5[16], char etag[33])
{
    uint8_t mac[32];

    if (s->envelope.how.kind == SSE_S3 || s->is_hidden) { /* clients compare */
        text_hex(md5, 16, etag);
        return;
    }
    hmac_sha256(s->key, sizeof s->key, md5, 16, mac);
    text_hex(mac, 16, etag);
}

/* ---- hidden parts ---- */

/* The version 0 stands for a key of zeros, which leaves only the part's salt
 * secret. A server without a root key has nothing better. */
int sse_make_hidden(struct store *store, bool wait, struct sse **out,
                    struct err *err)
{
    uint8_t key[AEAD_KEY] = {0};
    uint32_t number = 0;
    struct sse *s;
    int rc = 0;

    if (master_keys_has_root(store)) {
        rc =
            master_keys_derive_own(store, &number, wait, HIDDEN_INFO, key, err);
    }
    if (rc != 0) {
        return rc;
    }
    s = mem_alloc(sizeof *s);
    s->envelope.number = number;
    s->is_hidden = true;
    start_part(s, key);
    mem_wipe(key, sizeof key);
    *out = s;
    return 0;
}

const char *sse_stored_etag(const struct sse *s, const char *etag,
                            char out[META_ETAG_MAX + 1])
{
    if (s != NULL && s->is_hidden) {
        snprintf(out, META_ETAG_MAX + 1, "%s%c%u", etag, HIDDEN_MARK,
                 s->envelope.number);
    } else {
        snprintf(out, META_ETAG_MAX + 1, "%s", etag);
    }
    return out;
}

const char *sse_shown_etag(const char *stored, char out[META_ETAG_MAX + 1])
{
    snprintf(out, META_ETAG_MAX + 1, "%s", stored);
    *strchrnul(out, HIDDEN_MARK) = '\0';
    return out;
}

bool sse_is_hidden(const char *stored_etag)
{
    return strchr(stored_etag, HIDDEN_MARK) != NULL;
}

int sse_hidden_key(struct store *store, const char *stored_etag,
                   const char *check, uint8_t out[AEAD_KEY], struct err *err)
{
    const char *mark = strchr(stored_etag, HIDDEN_MARK);
    uint8_t key[AEAD_KEY] = {0};
    uint64_t value;
    uint32_t number;
    int rc = 0;

    CHECK(mark != NULL);
    if (!text_u64(mark + 1, &value) || value > UINT32_MAX) {
        return err_set(err, ERR_CORRUPT, "its ETag names no master key");
    }
    number = (uint32_t)value;
    if (number != 0) {
        rc =
            master_keys_derive_own(store, &number, true, HIDDEN_INFO, key, err);
    }
    if (rc == 0 && !sse_part_key(key, check, out)) {
        rc = err_set(err, ERR_CORRUPT, "its salt is missing");
    }
    mem_wipe(key, sizeof key);
    return rc;
}

/* ---- bytes that another store has encrypted ---- */

bool sse_is_sealed_size(uint64_t sealed)
{
    return sealed % SSE_SEALED == 0 || sealed % SSE_SEALED > AEAD_TAG;
}

char *sse_envelope_text(const void *attrs, size_t len)
{
    char text[BASE64_MAX(CLIENT_WRAPPED)];
    struct envelope e;

    read_envelope(attrs, len, &e);
    return mem_printf("%s %s", e.how.md5,
                      base64_write(e.wrapped, CLIENT_WRAPPED, text));
}

char *sse_salt_text(const char *check)
{
    return has_salt(check)
               ? mem_strndup(check + strlen(SALT), (size_t)2 * SSE_SALT)
               : mem_strdup("");
}

static bool parse_envelope(const char *text, struct envelope *e)
{
    const size_t len = sizeof e->how.md5 - 1;
    uint8_t md5[SSE_MD5_TEXT];

    if (strlen(text) <= len || text[len] != ' ') {
        return false;
    }
    memcpy(e->how.md5, text, len);
    return unbase64(e->how.md5, digest_size(DIGEST_MD5), md5) &&
           unbase64(text + len + 1, CLIENT_WRAPPED, e->wrapped);
}

struct sse *sse_make_sealed(const char *text, bool is_part)
{
    struct sse *s = mem_alloc(sizeof *s);

    *s = (struct sse){
        .envelope.how.kind = SSE_C, .is_part = is_part, .is_sealed = true};
    if (is_part ? !text_unhex(text, strlen(text), s->salt, sizeof s->salt)
                : !parse_envelope(text, &s->envelope)) {
        sse_free(s);
        return NULL;
    }
    return s;
}

uint64_t sse_stored_size(const struct sse *s, uint64_t given)
{
    return s != NULL && !s->is_sealed ? sse_sealed_bytes(given) : given;
}

uint64_t sse_plain_size(const struct sse *s, uint64_t given)
{
    uint64_t segments = (given + SSE_SEALED - 1) / SSE_SEALED;

    return s != NULL && s->is_sealed ? given - segments * AEAD_TAG : given;
}

/* ---- the default of a bucket ---- */

/* What its own policy wants sealed, unless the default does that. */
static void by_policy(const struct store_policy *p, const char *key,
                      struct sse_how *how)
{
    const char *master;

    if (store_policy_seals(p, key, &master) &&
        (how->kind == SSE_NONE || master != NULL)) {
        master = master != NULL ? master : MASTER_S3;
        how->kind = strcmp(master, MASTER_S3) == 0 ? SSE_S3 : SSE_KMS;
        snprintf(how->name, sizeof how->name, "%s", master);
    }
}

/* A bucket that was made through another server just now may be missing in this
 * copy of the catalogue. */
static int find_bucket(struct store *store, const char *bucket, bool wait,
                       struct access_bucket **out)
{
    int rc = access_bucket(store, bucket, out, NULL);

    if (rc == ERR_NO_BUCKET && store->cluster != NULL && wait &&
        meta_barrier(store->meta, NULL) == 0) {
        rc = access_bucket(store, bucket, out, NULL);
    }
    return rc;
}

bool sse_default(struct store *store, const char *bucket, const char *key,
                 bool wait, struct sse_how *how)
{
    struct access_bucket *b = NULL;

    if (find_bucket(store, bucket, wait, &b) != 0) {
        return false;
    }
    how->kind = b->encryption.kind;
    memcpy(how->name, b->encryption.name, sizeof how->name);
    how->bucket_key = b->encryption.bucket_key;
    by_policy(b->demands, key, how);
    access_bucket_free(b);
    return true;
}

int sse_c_is_blocked(struct store *store, const char *bucket, bool wait,
                     bool *blocks, struct err *err)
{
    struct access_bucket *b = NULL;
    int rc = find_bucket(store, bucket, wait, &b);

    if (rc != 0) {
        return err_set(err, rc, "bucket %s: %s", bucket, err_text(rc));
    }
    *blocks = b->encryption.blocks_sse_c;
    access_bucket_free(b);
    return 0;
}

bool sse_part_check(const char *check, enum digest_kind *kind,
                    const char **value)
{
    char header[32];
    size_t len;

    check = sse_unsalted(check);
    len = check != NULL ? strcspn(check, ":") : 0;

    if (len == 0 || len >= sizeof header || check[len] != ':') {
        return false;
    }
    memcpy(header, check, len);
    header[len] = '\0';
    if (!s3_checksum_kind(header, kind)) {
        return false;
    }
    *value = check + len + 1;
    return true;
}
