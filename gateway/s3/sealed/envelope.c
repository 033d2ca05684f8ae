#include "gateway/s3/sealed/envelope.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal/seal.h"
#include "fleet/sealed_to.h"
#include "gateway/http/request.h"
#include "gateway/s3/sealed/s3_reseal.h"
#include "object/object_bytes.h"
#include "policy/store_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"
#include "store/store.h"

void envelope_attr(const void *p, size_t len, struct buf *attrs)
{
    const struct sealed_to ids = sealed_to_read(p, len);

    if (ids.text[0] != '\0') {
        s3_attrs_add(attrs, OBJECT_ENVELOPE, ids.text);
    }
}

static bool is_wanted(struct request *r)
{
    struct access_bucket *b = NULL;
    bool wanted = s3_reseal_asked(r);

    if (access_bucket(r->store, r->bucket, &b, NULL) == 0) {
        for (size_t i = 0; b->demands != NULL && i < b->demands->count; i++) {
            const struct store_rule *rule = &b->demands->rules[i];
            wanted = wanted || (rule->sealing == STORE_SEALING_END_TO_END &&
                                key_scope_has(rule->keys, r->key));
        }
    }
    access_bucket_free(b);
    return wanted;
}

bool envelope_is_refused(const struct access_bucket *bucket, const char *key,
                         const struct buf *attr)
{
    const struct store_policy *p = bucket != NULL ? bucket->demands : NULL;
    struct object_facts facts;
    struct buf attrs = {0};
    bool refused = false;

    if (p == NULL) {
        return false;
    }
    s3_attrs_begin(&attrs);
    buf_append(&attrs, attr->data, attr->len);
    object_facts_read(attrs.data, attrs.len, &facts);
    for (size_t i = 0; i < p->count && !refused; i++) {
        const struct store_policy alone = {.rules = &p->rules[i], .count = 1};
        refused =
            p->rules[i].sealing == STORE_SEALING_END_TO_END &&
            store_policy_unsealed(&alone, key, strlen(key), &facts) != NULL;
    }
    buf_free(&attrs);
    return refused;
}

bool envelope_is_refused_now(const struct request *r, const struct buf *attr)
{
    struct access_bucket *b = NULL;
    bool refused = access_bucket(r->store, r->bucket, &b, NULL) != 0 ||
                   envelope_is_refused(b, r->key, attr);

    access_bucket_free(b);
    return refused;
}

/* Appends the attr that the first bytes of @o give, if they can be read. */
static void read_attr(struct store *store, const struct meta_object *o,
                      const uint8_t *key, struct buf *attrs)
{
    struct store_get reader = {.store = store,
                               .object = o,
                               .left = o->size_bytes < SEAL_OPENING_MAX
                                           ? o->size_bytes
                                           : SEAL_OPENING_MAX,
                               .key = key};
    struct object_bytes bytes;

    if (reader.left > 0 &&
        store_get_take(&reader, reader.left, &bytes, NULL) == 0) {
        envelope_attr(bytes.p, bytes.len, attrs);
        object_bytes_free(store->objects, &bytes);
    }
    store_get_close(&reader);
}

void envelope_of_copy(struct request *r, const struct meta_object *source,
                      const uint8_t *key, struct buf *attrs)
{
    char *known =
        s3_attrs_get(source->attrs, source->attrs_len, OBJECT_ENVELOPE);

    if (known != NULL) {
        s3_attrs_add(attrs, OBJECT_ENVELOPE, known);
    } else if (is_wanted(r)) {
        read_attr(r->store, source, key, attrs);
    }
    free(known);
}

bool envelope_refuses_copy(struct request *r, const struct meta_object *source,
                           const uint8_t *key)
{
    struct buf attr = {0};
    bool refused;

    envelope_of_copy(r, source, key, &attr);
    refused = envelope_is_refused(r->target, r->key, &attr);
    buf_free(&attr);
    return refused;
}

/* The key that opens the part; false: the client has it, or there is none. */
static bool key_of(struct request *r, const struct meta_upload *u,
                   const struct meta_part *part, bool *sealed,
                   uint8_t key[AEAD_KEY])
{
    uint8_t data_key[AEAD_KEY];
    struct err err = {{0}};
    struct sse_how how;
    bool good;

    if (sse_is_hidden(part->etag)) {
        *sealed = true;
        return sse_hidden_key(r->store, part->etag, part->check, key, &err) ==
               0;
    }
    sse_how_of(u->attrs, u->attrs_len, &how);
    *sealed = how.kind != SSE_NONE;
    if (how.kind == SSE_NONE || how.kind == SSE_C) {
        return !*sealed;
    }
    good = sse_unwrap(r->store, u->attrs, u->attrs_len, NULL, true, data_key,
                      &err) == 0 &&
           sse_part_key(data_key, part->check, key);
    mem_wipe(data_key, sizeof data_key);
    return good;
}

void envelope_of_upload(struct request *r, const struct meta_upload *upload,
                        const struct s3_wanted_part *first, struct buf *attrs)
{
    struct meta_part *part = NULL;
    struct meta_object o = {.attrs = NULL};
    uint8_t key[AEAD_KEY];
    char etag[META_ETAG_MAX + 1];
    bool sealed = false;
    size_t count = 0;

    if (!is_wanted(r) ||
        meta_upload_parts(r->store->meta, upload->id, first->number - 1, 1,
                          true, &part, &count, NULL) != 0) {
        return;
    }
    if (count == 1 && part->number == first->number &&
        strcmp(sse_shown_etag(part->etag, etag), first->etag) == 0 &&
        key_of(r, upload, part, &sealed, key)) {
        o.size_bytes = part->size_bytes;
        o.inline_bytes = part->inline_bytes;
        o.manifest = part->manifest;
        o.manifest_len = part->manifest_len;
        read_attr(r->store, &o, sealed ? key : NULL, attrs);
    }
    mem_wipe(key, sizeof key);
    for (size_t i = 0; i < count; i++) {
        meta_part_free(&part[i]);
    }
    free(part);
}
