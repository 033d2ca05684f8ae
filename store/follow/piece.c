#include "store/follow/piece.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"

#define MAGIC "GWFOLLOW"
#define VERSION 1
#define SALT 32
#define INFO "godwit followed catalogue 1 "

static const uint8_t nonce[PRIM_NONCE]; /* each key is used once */

char *piece_base_name(const char *chain, unsigned partition, uint64_t number,
                      char out[PIECE_NAME_MAX])
{
    snprintf(out, PIECE_NAME_MAX, "%s/base-%03u-%08llu", chain, partition,
             (unsigned long long)number);
    return out;
}

char *piece_head_name(const char *chain, char out[PIECE_NAME_MAX])
{
    snprintf(out, PIECE_NAME_MAX, "%s/head", chain);
    return out;
}

char *piece_log_name(const char *chain, uint64_t number,
                     char out[PIECE_NAME_MAX])
{
    snprintf(out, PIECE_NAME_MAX, "%s/log-%010llu", chain,
             (unsigned long long)number);
    return out;
}

enum piece_kind piece_kind(const char *name, uint64_t *number)
{
    if (strspn(name, "0123456789abcdef") != CHAIN_ID_LEN ||
        strlen(name) >= PIECE_NAME_MAX) {
        return PIECE_NONE;
    }
    name += CHAIN_ID_LEN;
    if (text_starts(name, "/log-")) {
        return text_u64(name + strlen("/log-"), number) ? PIECE_LOG
                                                        : PIECE_NONE;
    }
    return text_starts(name, "/base-")  ? PIECE_BASE
           : strcmp(name, "/head") == 0 ? PIECE_HEAD
                                        : PIECE_NONE;
}

/* The whole label is the salt, so it cannot be changed unnoticed. */
static void derive(const uint8_t root[ROOT_KEY], const uint8_t *label,
                   size_t len, const char *name, uint8_t key[PRIM_KEY])
{
    char info[sizeof INFO + PIECE_NAME_MAX];

    snprintf(info, sizeof info, INFO "%s", name);
    prim_hkdf_extract(label, len, root, ROOT_KEY, key);
    prim_hkdf_expand(key, info, strlen(info), key, PRIM_KEY);
}

void piece_seal(const struct piece_label *label, const uint8_t root[ROOT_KEY],
                const char *name, const struct buf *contents, struct buf *out)
{
    uint8_t mark[ROOT_MARK], salt[SALT], key[PRIM_KEY];
    size_t at = out->len;

    root_key_mark(root, mark);
    rng_bytes(salt, sizeof salt);
    put_bytes(out, MAGIC, strlen(MAGIC));
    put_u32(out, VERSION);
    put_bytes(out, label->cluster, sizeof label->cluster);
    put_bytes(out, mark, sizeof mark);
    put_bytes(out, salt, sizeof salt);
    put_u64(out, label->era);
    put_u64(out, label->entry);
    put_u64(out, label->written_ms);
    put_u32(out, label->bases);
    put_u32(out, label->partitions);
    for (uint32_t i = 0; i < label->partitions; i++) {
        put_u64(out, label->points[i].timeline);
        put_u64(out, label->points[i].index);
    }
    put_u32(out, crc32c(0, out->data + at, out->len - at));
    derive(root, out->data + at, out->len - at, name, key);
    buf_reserve(out, contents->len + PRIM_TAG);
    prim_seal(PRIM_AES_256_GCM, key, nonce, NULL, 0, contents->data,
              contents->len, out->data + out->len);
    out->len += contents->len + PRIM_TAG;
    mem_wipe(key, sizeof key);
}

static void take(struct wire_reader *in, void *out, size_t len)
{
    const uint8_t *p = get_bytes(in, len);

    if (p != NULL) {
        memcpy(out, p, len);
    }
}

/* Sets *@len to the label's size. */
static int read_label(const struct buf *piece, struct piece_label *out,
                      size_t *len, struct err *err)
{
    char magic[sizeof MAGIC] = "";
    struct wire_reader in;
    uint32_t version, sum;

    wire_init(&in, piece->data, piece->len);
    take(&in, magic, strlen(MAGIC));
    version = get_u32(&in);
    if (strcmp(magic, MAGIC) == 0 && version > VERSION) {
        return err_set(err, ERR_VERSION, "was written by a later release");
    }
    take(&in, out->cluster, sizeof out->cluster);
    take(&in, out->mark, sizeof out->mark);
    get_bytes(&in, SALT);
    out->era = get_u64(&in);
    out->entry = get_u64(&in);
    out->written_ms = get_u64(&in);
    out->bases = get_u32(&in);
    out->partitions = get_u32(&in);
    if (out->partitions == 0 || out->partitions > META_PARTITIONS_MAX) {
        wire_fail(&in);
    }
    for (uint32_t i = 0; wire_ok(&in) && i < out->partitions; i++) {
        out->points[i].timeline = get_u64(&in);
        out->points[i].index = get_u64(&in);
    }
    sum = get_u32(&in);
    *len = piece->len - in.left;
    return wire_ok(&in) && sum == crc32c(0, piece->data, *len - sizeof sum)
               ? 0
               : err_set(err, ERR_CORRUPT, "is damaged");
}

int piece_read_label(const struct buf *piece, struct piece_label *out,
                     struct err *err)
{
    size_t len;

    return read_label(piece, out, &len, err);
}

int piece_open(const struct buf *piece, const struct root_keys *roots,
               const char *name, struct buf *out, struct err *err)
{
    struct piece_label label;
    const uint8_t *root;
    uint8_t key[PRIM_KEY];
    size_t len = 0;
    int rc = read_label(piece, &label, &len, err);

    if (rc != 0) {
        return rc;
    }
    root = root_keys_find(roots, label.mark);
    if (root == NULL) {
        return err_set(err, ERR_DENIED,
                       "needs another root key: pass the key of that time, "
                       "too, in the file of --master-key");
    }
    derive(root, piece->data, len, name, key);
    buf_reserve(out, piece->len);
    rc = prim_open(PRIM_AES_256_GCM, key, nonce, NULL, 0, piece->data + len,
                   piece->len - len, out->data + out->len, NULL);
    mem_wipe(key, sizeof key);
    out->len += rc == 0 ? piece->len - len - PRIM_TAG : 0;
    return rc == 0 ? 0 : err_set(err, ERR_CORRUPT, "is damaged");
}
