#include "meta/tables/keys/command_secret.h"

#include <string.h>

#include "crypto/prim.h"
#include "meta/tables/replication/command_site.h"

_Static_assert(META_SECRET_DIGEST == PRIM_SHA256, "the digest is an HMAC");

bool command_secret_is_encrypted(const void *p, size_t len)
{
    return len > strlen(META_SECRET_PREFIX) &&
           memcmp(p, META_SECRET_PREFIX, strlen(META_SECRET_PREFIX)) == 0;
}

bool command_secret_fits(const struct command_bytes *secret, size_t max)
{
    return secret->len <= max ||
           (secret->len <= META_STORED_SECRET_MAX &&
            command_secret_is_encrypted(secret->p, secret->len));
}

void command_secret_digest(const void *value, size_t len, uint64_t seen,
                           uint8_t out[META_SECRET_DIGEST])
{
    uint8_t key[sizeof seen];

    store_u64(key, seen);
    prim_hmac(key, sizeof key, len > 0 ? value : "", len, out);
}

void command_secret_put(struct buf *list, enum meta_secret_kind kind,
                        const struct site_item *from,
                        const struct site_item *to)
{
    uint8_t expected[META_SECRET_DIGEST];

    command_secret_digest(from->value.data, from->value.len, from->seen,
                          expected);
    put_u8(list, (uint8_t)kind);
    put_text(list, from->name);
    buf_append(list, expected, sizeof expected);
    put_blob(list, to->value.data, to->value.len);
    put_u64(list, to->seen);
}

void command_secret_get(struct wire_reader *list, struct command_secret *out)
{
    uint8_t kind = get_u8(list);

    *out = (struct command_secret){.kind = kind % META_SECRET_KINDS};
    out->name.p = get_blob(list, SITE_NAME_MAX, &out->name.len);
    out->expected = get_bytes(list, META_SECRET_DIGEST);
    out->value.p = get_blob(
        list,
        kind == META_SECRET_OF_ITEM ? META_COMMAND_MAX : META_STORED_SECRET_MAX,
        &out->value.len);
    out->seen = get_u64(list);
    if (kind >= META_SECRET_KINDS ||
        (kind != META_SECRET_OF_ITEM &&
         !command_secret_is_encrypted(out->value.p, out->value.len))) {
        wire_fail(list);
    }
}

bool command_secrets_are_valid(const void *list)
{
    const struct command_bytes *bytes = list;
    struct command_secret change;
    struct wire_reader r;

    wire_init(&r, bytes->p, bytes->len);
    while (wire_ok(&r) && r.left > 0) {
        command_secret_get(&r, &change);
    }
    return wire_ok(&r);
}
