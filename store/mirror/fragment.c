#include "store/mirror/fragment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "erasure/codec.h"
#include "meta/command/partition.h"

#define MAGIC 0x4d435747u /* "GWCM" */
#define VERSION 1
#define COMMON_BYTES 88 /* of a head; they are the same in all fragments */
#define SHARE_AT 92
#define CRC_AT (FRAGMENT_HEAD - 4)
#define RANDOM_BITS 12
#define UNFINISHED ".part"

static const char *const kind_names[] = {[STREAM_BASE] = "base",
                                         [STREAM_JOURNAL] = "journal",
                                         [STREAM_FILES] = "files",
                                         [STREAM_KEY] = "key"};

/* ---- names ---- */

uint64_t stream_sequence(uint64_t last, uint64_t now_ms, uint64_t random)
{
    uint64_t next_ms = stream_sequence_ms(last) + 1;

    return (now_ms > next_ms ? now_ms : next_ms) << RANDOM_BITS |
           (random & ((1u << RANDOM_BITS) - 1));
}

uint64_t stream_sequence_ms(uint64_t sequence)
{
    return sequence >> RANDOM_BITS;
}

void fragment_name(const struct stream_name *name, bool unfinished,
                   char out[FRAGMENT_NAME_MAX])
{
    char mark[2 * ROOT_MARK + 1];

    snprintf(
        out, FRAGMENT_NAME_MAX, "%s-%u-%016llx-%s%s", kind_names[name->kind],
        name->partition, (unsigned long long)name->sequence,
        text_hex(name->mark, ROOT_MARK, mark), unfinished ? UNFINISHED : "");
}

/* The name is valid if it would be written in this way. */
bool fragment_parse_name(const char *text, struct stream_name *out,
                         bool *unfinished)
{
    struct stream_name name = {.kind = STREAM_BASE};
    const char *dash = strchr(text, '-');
    char again[FRAGMENT_NAME_MAX], *end = NULL;

    if (dash == NULL) {
        return false;
    }
    while (name.kind < STREAM_KEY &&
           !text_starts(text, kind_names[name.kind])) {
        name.kind++;
    }
    name.partition = (unsigned)strtoul(dash + 1, &end, 10);
    if (*end == '-') {
        name.sequence = strtoull(end + 1, &end, 16);
    }
    if (*end != '-' || name.partition >= META_PARTITIONS_MAX ||
        !text_unhex(end + 1, strcspn(end + 1, "."), name.mark, ROOT_MARK)) {
        return false;
    }
    *unfinished = strchr(end, '.') != NULL;
    *out = name;
    fragment_name(&name, *unfinished, again);
    return strcmp(again, text) == 0;
}

int stream_name_order(const struct stream_name *a, const struct stream_name *b)
{
    if (a->sequence != b->sequence) {
        return a->sequence < b->sequence ? -1 : 1;
    }
    if (a->kind != b->kind || a->partition != b->partition) {
        return a->kind != b->kind ? (int)a->kind - (int)b->kind
                                  : (int)a->partition - (int)b->partition;
    }
    return memcmp(a->mark, b->mark, ROOT_MARK);
}

/* ---- heads ---- */

void fragment_encode_head(const struct stream_head *h,
                          const struct share *share, uint8_t out[FRAGMENT_HEAD])
{
    memset(out, 0, FRAGMENT_HEAD);
    store_u32(out, MAGIC);
    store_u16(out + 4, VERSION);
    out[6] = (uint8_t)h->name.kind;
    out[7] = (uint8_t)h->name.partition;
    store_u16(out + 8, (uint16_t)h->partitions);
    out[10] = (uint8_t)h->k;
    out[11] = (uint8_t)h->n;
    store_u32(out + 12, h->server);
    memcpy(out + 16, h->cluster, sizeof h->cluster);
    store_u64(out + 32, h->name.sequence);
    store_u64(out + 40, h->era);
    store_u64(out + 48, h->made_ms);
    store_u64(out + 56, h->index);
    store_u64(out + 64, h->bytes);
    store_u64(out + 72, h->applied);
    memcpy(out + 80, h->name.mark, ROOT_MARK);
    store_u16(out + COMMON_BYTES, share->number);
    memcpy(out + SHARE_AT, share->bytes, SHARE_BYTES);
    store_u32(out + CRC_AT, crc32c(0, out, CRC_AT));
}

static bool is_possible(const struct stream_head *h, const struct share *share)
{
    bool coded =
        h->n >= h->k && h->n - h->k <= GEOMETRY_M_MAX && share->number <= h->n;

    return h->name.kind >= STREAM_BASE && h->name.kind <= STREAM_KEY &&
           h->partitions <= META_PARTITIONS_MAX &&
           h->name.partition < h->partitions && h->k >= 1 &&
           h->k <= GEOMETRY_K_MAX && share->number >= 1 &&
           (coded || h->name.kind == STREAM_KEY);
}

int fragment_decode_head(const uint8_t bytes[FRAGMENT_HEAD],
                         struct stream_head *h, struct share *share,
                         struct err *err)
{
    if (load_u32(bytes) != MAGIC ||
        load_u32(bytes + CRC_AT) != crc32c(0, bytes, CRC_AT)) {
        return err_set(err, ERR_CORRUPT, "its head is damaged");
    }
    if (load_u16(bytes + 4) != VERSION) {
        return err_set(err, ERR_VERSION, "a newer Godwit has written it");
    }
    *h = (struct stream_head){.name.kind = (enum stream_kind)bytes[6],
                              .name.partition = bytes[7],
                              .partitions = load_u16(bytes + 8),
                              .k = bytes[10],
                              .n = bytes[11],
                              .server = load_u32(bytes + 12),
                              .name.sequence = load_u64(bytes + 32),
                              .era = load_u64(bytes + 40),
                              .made_ms = load_u64(bytes + 48),
                              .index = load_u64(bytes + 56),
                              .bytes = load_u64(bytes + 64),
                              .applied = load_u64(bytes + 72)};
    memcpy(h->cluster, bytes + 16, sizeof h->cluster);
    memcpy(h->name.mark, bytes + 80, ROOT_MARK);
    share->number = load_u16(bytes + COMMON_BYTES);
    memcpy(share->bytes, bytes + SHARE_AT, SHARE_BYTES);
    return is_possible(h, share)
               ? 0
               : err_set(err, ERR_CORRUPT, "its head is invalid");
}

struct prim_aead *stream_cipher(const struct stream_head *h,
                                const uint8_t root[ROOT_KEY],
                                const uint8_t secret[SHARE_BYTES])
{
    uint8_t head[FRAGMENT_HEAD], key[PRIM_KEY];
    struct prim_aead *cipher;

    fragment_encode_head(h, &(struct share){0}, head);
    prim_hkdf_extract(secret, SHARE_BYTES, root, ROOT_KEY, key);
    prim_hkdf_expand(key, head, COMMON_BYTES, key, sizeof key);
    cipher = prim_aead_new(PRIM_AES_256_GCM, key);
    mem_wipe(key, sizeof key);
    return cipher;
}

/* ---- frames ---- */

static size_t body_bytes(const struct stream_head *h, size_t len)
{
    return (len + PRIM_TAG + h->k - 1) / h->k;
}

size_t part_bytes(const struct stream_head *h, size_t len)
{
    return PART_HEAD + body_bytes(h, len);
}

size_t part_frame_len(const uint8_t part[PART_HEAD])
{
    return load_u32(part + 4);
}

static uint32_t part_crc(const struct stream_head *h, unsigned slot,
                         uint64_t number, const uint8_t *part)
{
    return crc32c((uint32_t)(h->name.sequence + (number << 8) + slot), part + 4,
                  part_bytes(h, part_frame_len(part)) - 4);
}

bool part_is_intact(const struct stream_head *h, unsigned slot, uint64_t number,
                    const uint8_t *part)
{
    return load_u32(part) == part_crc(h, slot, number, part);
}

void frame_split(const struct stream_head *h, struct prim_aead *cipher,
                 uint64_t number, const void *p, size_t len, uint8_t *out)
{
    size_t body = body_bytes(h, len), part = part_bytes(h, len);
    uint8_t nonce[PRIM_NONCE] = {0}, *bodies[GEOMETRY_SLOTS_MAX];

    store_u64(nonce, number);
    prim_aead_seal(cipher, nonce, NULL, 0, p, len, out);
    memset(out + len + PRIM_TAG, 0, h->k * body - len - PRIM_TAG);
    for (unsigned i = h->n; i-- > 0;) { /* make room for the heads */
        bodies[i] = out + i * part + PART_HEAD;
        if (i < h->k) {
            memmove(bodies[i], out + i * body, body);
        }
    }
    codec_encode(codec_get(h->k, h->n - h->k), body,
                 (const uint8_t *const *)bodies, bodies + h->k);
    for (unsigned i = 0; i < h->n; i++) {
        store_u32(out + i * part + 4, (uint32_t)len);
        store_u32(out + i * part, part_crc(h, i, number, out + i * part));
    }
}

int frame_join(const struct stream_head *h, struct prim_aead *cipher,
               uint64_t number, const uint8_t *const *parts, size_t len,
               uint8_t *out, struct err *err)
{
    uint8_t nonce[PRIM_NONCE] = {0}, *bodies[GEOMETRY_SLOTS_MAX] = {0};
    size_t body = body_bytes(h, len);
    uint32_t have = 0, want = 0;
    int rc;

    for (unsigned i = 0; i < h->n; i++) {
        have |= (uint32_t)(parts[i] != NULL) << i;
        if (i < h->k) {
            bodies[i] = out + i * body;
            want |= (uint32_t)(parts[i] == NULL) << i;
        }
        if (i < h->k && parts[i] != NULL) {
            memcpy(bodies[i], parts[i] + PART_HEAD, body);
        } else if (parts[i] != NULL) {
            bodies[i] = (uint8_t *)parts[i] + PART_HEAD;
        }
    }
    rc = codec_rebuild(codec_get(h->k, h->n - h->k), body, bodies, have, want,
                       err);
    store_u64(nonce, number);
    return rc == 0 ? prim_aead_open(cipher, nonce, NULL, 0, out, len + PRIM_TAG,
                                    out, err)
                   : rc;
}
