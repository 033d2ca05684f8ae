#include "store/remotes/sites/site_secret.h"

#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "meta/meta.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/keys/meta_secret.h"
#include "store/keys/master_keys.h"
#include "store/store.h"

#define SEEN_PURPOSE "godwit site digest 1"
#define ODD 0x100000001u /* the lowest bit of both digests */

/* ---- the field ---- */

/* Returns the number of the field that has the secret, or 0. */
static unsigned field_of(const struct site_item *item)
{
    enum site_kind kind = site_kind_of(item->name);

    return kind == SITE_KEY ? 1 : kind == SITE_SITE ? 3 : 0;
}

static bool find_field(const struct site_item *item, size_t *at, size_t *len)
{
    const struct buf *v = &item->value;
    unsigned field = field_of(item), passed = 0;

    for (*at = 0; *at < v->len && passed < field; ++*at) {
        passed += v->data[*at] == '\n';
    }
    *len = field > 0 && *at < v->len ? strcspn((char *)v->data + *at, "\n") : 0;
    return *len > 0 && *len <= META_STORED_SECRET_MAX;
}

bool site_secret_get(const struct site_item *item, struct secret *out)
{
    size_t at, len;
    bool found = find_field(item, &at, &len);

    if (found) {
        memcpy(out->text, item->value.data + at, len);
        out->text[len] = '\0';
    }
    return found;
}

static void set_field(struct site_item *item, const struct secret *secret)
{
    struct buf value = {0};
    size_t at, len;

    find_field(item, &at, &len);
    buf_append(&value, item->value.data, at);
    buf_str(&value, secret->text);
    buf_append(&value, item->value.data + at + len, item->value.len - at - len);
    buf_wipe(&item->value);
    item->value = value;
}

bool site_secret_is_locked(const struct site_item *item)
{
    size_t at, len;

    return item != NULL && find_field(item, &at, &len) &&
           command_secret_is_encrypted(item->value.data + at, len);
}

static bool has_plaintext(const struct site_item *item)
{
    size_t at, len;

    return find_field(item, &at, &len) && !site_secret_is_locked(item);
}

static bool has_digests(const struct site_item *item)
{
    return field_of(item) > 0 && (item->seen & ODD) != 0;
}

bool site_secret_is_exposed(const struct site_item *item)
{
    return has_plaintext(item) || has_digests(item);
}

/* The secret belongs to the row @name of the kind @kind. */
static bool unlock(struct store *store, enum meta_secret_kind kind,
                   const char *name, struct site_item *item)
{
    struct secret stored, plain;

    if (!site_secret_is_locked(item)) {
        return true;
    }
    site_secret_get(item, &stored);
    if (secret_read(store, kind, name, stored.text, &plain, NULL) != 0) {
        return false;
    }
    set_field(item, &plain);
    mem_wipe(&plain, sizeof plain);
    return true;
}

void site_secrets_unlock(struct store *store, struct site_state *s)
{
    for (size_t i = 0; i < s->stored.count; i++) {
        struct site_item *item = &s->stored.list[i];
        s->locked |= !unlock(store, META_SECRET_OF_ITEM, item->name, item);
    }
    for (size_t i = 0; i < s->present.count; i++) {
        struct site_item *item = &s->present.list[i];
        unlock(store, META_SECRET_OF_KEY, strchr(item->name, '\n') + 1, item);
    }
}

/* ---- the digests ---- */

/* It comes from the oldest master key that can be read, so that a rotation does
 * not change it. */
static int seen_key(struct store *store, uint8_t key[MASTER_KEY],
                    struct err *err)
{
    uint32_t newest = 0, number = 1;

    if (master_keys_derive_own(store, &newest, false, SEEN_PURPOSE, key, err) !=
        0) {
        return ERR_UNAVAILABLE;
    }
    while (number < newest &&
           !master_keys_is_readable(store, MASTER_S3, number)) {
        number++;
    }
    return master_keys_derive_own(store, &number, false, SEEN_PURPOSE, key,
                                  err);
}

/* Returns a value that is not a digest unchanged. */
static uint32_t hide(const uint8_t key[MASTER_KEY], uint32_t digest)
{
    uint8_t mac[PRIM_SHA256];

    if (digest % 2 == 0) {
        return digest;
    }
    store_u32(mac, digest);
    prim_hmac(key, MASTER_KEY, mac, sizeof digest, mac);
    return load_u32(mac) << 2 | 2; /* 0 stands for no value */
}

/* Only the digests of these two values matter to site_compare. */
static uint32_t recognize(const uint8_t key[MASTER_KEY], uint32_t hidden,
                          uint32_t present, uint32_t stored)
{
    return hidden == hide(key, present)  ? present
           : hidden == hide(key, stored) ? stored
                                         : hidden;
}

void site_secrets_recognize(struct store *store, struct site_state *s)
{
    uint8_t key[MASTER_KEY];
    bool has_key = false;

    for (size_t i = 0; i < s->stored.count && !s->locked; i++) {
        struct site_item *item = &s->stored.list[i];
        uint32_t present, stored;
        if (field_of(item) == 0 || item->seen == 0 || has_digests(item)) {
            continue;
        }
        has_key = has_key || seen_key(store, key, NULL) == 0;
        if (!has_key) {
            s->locked = true;
            break;
        }
        present = (uint32_t)site_digest(site_find(&s->present, item->name));
        stored = (uint32_t)site_digest(item);
        item->seen = site_seen(
            recognize(key, (uint32_t)(item->seen >> 32), present, stored),
            recognize(key, (uint32_t)item->seen, present, stored));
    }
    mem_wipe(key, sizeof key);
}

bool site_secret_has_seen(struct store *store, const struct site_item *stored,
                          uint64_t digest)
{
    uint32_t sought = (uint32_t)digest;
    uint8_t key[MASTER_KEY];

    if (field_of(stored) > 0 && stored->seen != 0 && !has_digests(stored) &&
        seen_key(store, key, NULL) == 0) {
        sought = hide(key, sought);
        mem_wipe(key, sizeof key);
    }
    return stored->seen >> 32 == sought || (uint32_t)stored->seen == sought;
}

/* ---- storing ---- */

int site_secret_lock(struct store *store, struct site_item *item,
                     struct err *err)
{
    struct secret plain, stored;
    uint8_t key[MASTER_KEY];
    int rc = 0;

    if (has_digests(item) && (rc = seen_key(store, key, err)) == 0) {
        item->seen = site_seen(hide(key, (uint32_t)(item->seen >> 32)),
                               hide(key, (uint32_t)item->seen));
        mem_wipe(key, sizeof key);
    }
    if (rc == 0 && has_plaintext(item)) {
        site_secret_get(item, &plain);
        rc = secret_encrypt(store, META_SECRET_OF_ITEM, item->name, plain.text,
                            &stored, err);
        mem_wipe(&plain, sizeof plain);
        if (rc == 0) {
            set_field(item, &stored);
        }
    }
    return rc;
}

/* The catalogue's order of two values. */
static bool is_greater(const struct buf *a, const struct buf *b)
{
    int order = memcmp(a->data, b->data, a->len < b->len ? a->len : b->len);

    return order != 0 ? order > 0 : a->len > b->len;
}

/* Gives the stored @row the value of @item. */
static int replace(struct store *store, const struct site_item *row,
                   const struct site_item *item, struct err *err)
{
    struct site_items made = {.count = 0};
    struct site_item *to = site_copy(item, &made);
    struct buf list = {0}, command = {0};
    struct meta_proposal answer = {0};
    int rc;

    to->seen = row->seen;
    rc = site_secret_lock(store, to, err);
    if (rc == 0) {
        command_secret_put(&list, META_SECRET_OF_ITEM, row, to);
        COMMAND(&command, SECRETS_REPLACE, .list = bytes_of_buf(&list));
        rc = meta_propose_wait(store->meta, &command, &answer, err);
    }
    if (rc == 0 && answer.body > 0) {
        rc = err_set(err, ERR_BUSY, "an item has just been changed");
    }
    buf_free(&list);
    buf_free(&command);
    site_items_free(&made);
    return rc;
}

/* If the stored item has the same timestamp, this lets the greater plaintext
 * win. It then empties the value of @item, so that the catalogue keeps the
 * stored value. */
static int settle_tie(struct store *store, struct site_item *item,
                      struct err *err)
{
    struct site_items rows = {.count = 0}, copies = {.count = 0};
    int rc = meta_secrets_list(store->meta, META_SECRET_OF_ITEM, item->name, 1,
                               &rows, err);
    const struct site_item *row = site_find(&rows, item->name);

    if (row != NULL && row->stamp == item->stamp && row->value.len > 0) {
        struct site_item *plain = site_copy(row, &copies);
        if (!unlock(store, META_SECRET_OF_ITEM, row->name, plain)) {
            rc = err_set(err, ERR_UNAVAILABLE, SITE_LOCKED);
        } else if (is_greater(&item->value, &plain->value)) {
            rc = replace(store, row, item, err);
        }
        buf_wipe(&item->value);
    }
    site_items_free(&rows);
    site_items_free(&copies);
    return rc;
}

static int encode_locked(struct store *store, const struct site_item *item,
                         struct buf *out, struct err *err)
{
    struct site_item copy = *item;
    int rc = 0;

    copy.value = (struct buf){0};
    if (item->value.len > 0) {
        buf_append(&copy.value, item->value.data, item->value.len);
        rc = settle_tie(store, &copy, err);
    }
    rc = rc == 0 ? site_secret_lock(store, &copy, err) : rc;
    if (rc == 0) {
        site_item_encode(&copy, out);
    }
    buf_wipe(&copy.value);
    return rc;
}

int site_secrets_encode(struct store *store, const struct site_item *items,
                        size_t count, struct buf *out, struct err *err)
{
    struct meta_secrets state;
    int rc = meta_secrets_get(store->meta, false, &state, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        if (site_secret_is_locked(&items[i])) {
            rc = err_set(err, ERR_BAD_INPUT, "an item has an invalid secret");
        } else if (state.begun && field_of(&items[i]) > 0) {
            rc = encode_locked(store, &items[i], out, err);
        } else {
            site_item_encode(&items[i], out);
        }
    }
    return rc;
}
