#include "gateway/s3/edge_open.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json_tree.h"
#include "base/mem.h"
#include "crypto/seal.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_sse.h"
#include "meta/tables/devices/meta_device.h"
#include "store/identity/access.h"
#include "store/keys/master_keys.h"
#include "store/store.h"

#define INFO "godwit cluster recipient 1"

/* A segment's root: a device seals many objects by one. */
struct edge_opener {
    struct store *store;
    struct seal_root root;
    uint8_t header[SEAL_HEADER_MAX]; /* that it is of */
    size_t header_len;               /* 0: none yet */
    struct seal_reader *reader;
};

/* ---- the cluster's identities ---- */

/* *@number 0: the newest, whose number is given. */
static int identity(struct store *store, uint32_t *number,
                    struct seal_identity *out, struct err *err)
{
    uint8_t key[MASTER_KEY];
    int rc = master_keys_derive(store, MASTER_S3, number, true, INFO, key, err);

    if (rc == 0) {
        seal_identity_from(key, out);
        mem_wipe(key, sizeof key);
    }
    return rc;
}

int edge_open_recipient(struct store *store, char out[SEAL_RECIPIENT_TEXT],
                        struct err *err)
{
    struct seal_identity own;
    struct seal_recipient r;
    uint32_t newest = 0;
    int rc = identity(store, &newest, &own, err);

    if (rc == 0) {
        seal_identity_recipient(&own, &r);
        seal_recipient_format(&r, out);
        mem_wipe(&own, sizeof own);
    }
    return rc;
}

int edge_open_identity(struct store *store, const void *header, size_t len,
                       struct seal_identity *out, struct err *err)
{
    struct seal_recipient r;
    struct seal_header h;
    uint32_t number = 0;
    int rc = seal_header_parse(header, len, &h, err);

    while (rc == 0) {
        rc = identity(store, &number, out, err);
        if (rc != 0) {
            return rc == ERR_DENIED ? ERR_UNAVAILABLE : rc; /* disabled */
        }
        seal_identity_recipient(out, &r);
        if (seal_header_names(&h, &r)) {
            return 0;
        }
        mem_wipe(out, sizeof *out);
        if (--number == 0) {
            return err_set(
                err, ERR_DENIED,
                "the object is not encrypted with the cluster's key");
        }
    }
    return rc;
}

bool edge_open_names_cluster(struct store *store, const void *header,
                             size_t len)
{
    struct seal_identity own;
    struct seal_recipient r;
    struct seal_header h;
    uint8_t key[MASTER_KEY];
    uint32_t number = 0;
    bool named = false, more = seal_header_parse(header, len, &h, NULL) == 0;

    while (more &&
           master_keys_derive_own(store, &number, INFO, key, NULL) == 0) {
        seal_identity_from(key, &own);
        seal_identity_recipient(&own, &r);
        named = seal_header_names(&h, &r);
        more = !named && --number > 0;
    }
    mem_wipe(key, sizeof key);
    mem_wipe(&own, sizeof own);
    return named;
}

/* ---- objects at hand ---- */

bool edge_open_asked(struct request *r)
{
    struct meta_device d = {.policy = NULL};
    struct json_tree *settings;
    bool yes;

    if (r->user == NULL || r->user->device == 0 ||
        meta_device_local(r->store->meta, r->user->device, &d, NULL) != 0) {
        return false;
    }
    settings = json_tree_of(d.settings);
    yes = json_is_text(json_tree_root(settings), "format", EDGE_FORMAT_CLUSTER);
    json_tree_free(settings);
    meta_device_free(&d);
    return yes;
}

struct edge_opener *edge_opener_new(struct store *store)
{
    struct edge_opener *o = mem_alloc(sizeof *o);

    o->store = store;
    o->reader = seal_reader_new();
    return o;
}

void edge_opener_free(struct edge_opener *o)
{
    if (o != NULL) {
        seal_reader_free(o->reader);
        mem_wipe(o, sizeof *o);
        free(o);
    }
}

/* The root of this header. */
static int find_root(struct edge_opener *o, const struct seal_head *head,
                     struct err *err)
{
    struct seal_identity own;
    int rc;

    if (o->header_len == head->header_len &&
        memcmp(o->header, head->header, o->header_len) == 0) {
        return 0;
    }
    o->header_len = 0;
    rc =
        edge_open_identity(o->store, head->header, head->header_len, &own, err);
    if (rc != 0) {
        return rc;
    }
    rc = seal_open_root(&own, head->header, head->header_len, &o->root, err);
    mem_wipe(&own, sizeof own);
    if (rc == 0) {
        memcpy(o->header, head->header, head->header_len);
        o->header_len = head->header_len;
    }
    return rc;
}

int edge_open_bytes(struct edge_opener *o, struct buf *bytes, struct err *err)
{
    struct buf text = {0};
    struct seal_head head;
    struct seal_key key;
    size_t body, end, made = 0;
    int rc = seal_head_parse(bytes->data, bytes->len, &head, err);

    if (rc == 0 && (head.flags != 0 || bytes->len < head.size + SEAL_SALT)) {
        rc = err_set(err, ERR_CORRUPT,
                     "the cluster cannot decrypt this envelope format");
    }
    if (rc == 0) {
        rc = find_root(o, &head, err);
    }
    if (rc == 0) {
        rc = seal_root_key(&o->root, head.link, &key, err);
    }
    if (rc != 0) {
        return rc;
    }
    body = head.size + SEAL_SALT;
    seal_reader_init(o->reader, &key, head.flags, bytes->data + head.size);
    buf_reserve(&text, SEAL_OPEN_UPDATE_MAX(bytes->len - body) + SEAL_CHUNK);
    rc = seal_reader_update(o->reader, bytes->data + body, bytes->len - body,
                            text.data, &made, err);
    if (rc == 0) {
        text.len = made;
        rc = seal_reader_final(o->reader, text.data + made, &end, err);
    }
    if (rc != 0) {
        buf_wipe(&text);
        return rc;
    }
    text.len += end;
    buf_free(bytes);
    *bytes = text;
    return 0;
}

bool edge_open_stays(int rc)
{
    return rc == ERR_DENIED || rc == ERR_MISMATCH || rc == ERR_CORRUPT ||
           rc == ERR_VERSION || rc == ERR_UNSUPPORTED;
}

bool edge_open_sse(struct request *r, struct sse **out)
{
    struct sse_how how;
    bool good = s3_sse_asked(r, &how);

    if (good && how.kind == SSE_NONE) {
        how.kind = SSE_S3;
        memcpy(how.name, MASTER_S3, sizeof MASTER_S3);
    }
    good = good && s3_sse_new_as(r, &how, NULL, out);
    mem_wipe(&how, sizeof how);
    return good;
}
