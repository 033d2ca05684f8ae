#include "gateway/s3/sealed/edge_open.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal/seal.h"
#include "fleet/key_id.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_sse.h"
#include "store/keys/master_keys.h"
#include "store/store.h"

/* A segment's root: a device seals many objects by one. */
struct edge_opener {
    struct store *store;
    struct seal_root root;
    uint8_t header[SEAL_HEADER_MAX]; /* that it is of */
    size_t header_len;               /* 0: none yet */
    struct seal_reader *reader;
};

/* ---- the cluster's identities ---- */

int edge_open_recipient(struct store *store, char out[SEAL_RECIPIENT_TEXT],
                        struct err *err)
{
    struct seal_identity own;
    struct seal_recipient r;
    uint32_t newest = 0;
    int rc = cluster_recipient_identity(store, &newest, &own, err);

    if (rc == 0) {
        seal_identity_recipient(&own, &r);
        seal_recipient_format(&r, out);
        mem_wipe(&own, sizeof own);
    }
    return rc;
}

static enum edge_key_state find_version_of_header(struct store *store,
                                                  const struct seal_header *h,
                                                  uint32_t *number)
{
    enum edge_key_state state;
    struct buf ids = {0};

    for (size_t i = 0; i < h->count; i++) {
        struct key_id id = {""};

        text_hex(h->recipients[i], SEAL_RECIPIENT_ID, id.text);
        key_id_append(&ids, id);
    }
    state = cluster_recipient_find(store, (const char *)ids.data, number);
    buf_free(&ids);
    return state;
}

enum edge_key_state edge_open_key_state(struct store *store, const char *ids)
{
    uint32_t number;

    return cluster_recipient_find(store, ids, &number);
}

int edge_open_identity(struct store *store, const void *header, size_t len,
                       struct seal_identity *out, struct err *err)
{
    struct seal_header h;
    uint32_t number;
    int rc = seal_header_parse(header, len, &h, err);

    if (rc != 0) {
        return rc;
    }
    /* A key that is disabled, or a root key that is missing, may come back. */
    if (master_keys_check(store, MASTER_S3, true, err) != 0) {
        return ERR_UNAVAILABLE;
    }
    if (find_version_of_header(store, &h, &number) != EDGE_KEY_HELD) {
        return err_set(err, ERR_DENIED, KEY_ID_MISSING);
    }
    return cluster_recipient_identity(store, &number, out, err) == 0
               ? 0
               : ERR_UNAVAILABLE;
}

bool edge_open_names_cluster(struct store *store, const void *header,
                             size_t len)
{
    struct seal_header h;
    uint32_t number;

    return seal_header_parse(header, len, &h, NULL) == 0 &&
           find_version_of_header(store, &h, &number) == EDGE_KEY_HELD;
}

/* ---- objects at hand ---- */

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

bool edge_open_is_hopeless(int rc)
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
