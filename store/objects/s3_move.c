#include "store/objects/s3_move.h"

#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "store/objects/sse.h"
#include "store/objects/store_put.h"
#include "store/store.h"

/* Fill @out with exactly @len bytes. */
static int read_bytes(struct s3_move *m, uint8_t *out, size_t len,
                      struct err *err)
{
    struct store_get *s = &m->reader;

    if (m->read != NULL) {
        s->left -= len;
        return m->read(m->arg, out, len, err);
    }
    while (len > 0) {
        struct object_bytes b;
        int rc = store_get_take(s, len, &b, err);
        if (rc != 0) {
            return rc;
        }
        memcpy(out, b.p, b.len);
        out += b.len;
        len -= b.len;
        object_bytes_free(s->store->objects, &b);
    }
    return 0;
}

static void digest_bytes(struct s3_move *m, const void *p, size_t len)
{
    digest_update(&m->md5, p, len);
    digest_update(&m->check, p, len);
}

static int move_all(struct s3_move *m, struct err *err)
{
    uint64_t size = m->reader.left;
    struct store_put_how how = {
        .bucket = m->bucket, .sse = m->sse, .size_bytes = size};
    int rc = 0;

    m->put = store_put_open(m->store, &how);
    while (rc == 0 && m->reader.left > 0) {
        uint8_t *to;
        size_t len;
        rc = store_put_room(m->put, &to, &len, err);
        if (rc == 0) {
            len = m->reader.left < len ? (size_t)m->reader.left : len;
            rc = read_bytes(m, to, len, err);
        }
        if (rc == 0) {
            digest_bytes(m, to, len);
            rc = store_put_add(m->put, len, err);
        }
    }
    if (rc == 0) {
        rc = store_put_commit(m->put, size, &m->content, err);
    }
    if (rc != 0) {
        store_put_close(m->put, false);
        m->put = NULL;
    }
    return rc;
}

static void end_digests(struct s3_move *m)
{
    uint8_t sum[DIGEST_MAX];
    size_t size;

    digest_final(&m->md5, sum);
    if (m->sse != NULL) {
        sse_etag(m->sse, sum, m->etag);
    } else {
        text_hex(sum, 16, m->etag);
    }
    size = digest_final(&m->check, sum);
    base64_write(sum, size, m->value);
}

int s3_move_bytes(struct s3_move *m, struct err *err)
{
    int rc;

    digest_init(&m->md5, DIGEST_MD5);
    digest_init(&m->check, m->kind);
    rc = move_all(m, err);
    if (rc != 0) {
        return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT
                   ? err_wrap(err, ERR_UNAVAILABLE,
                              "cannot read the source object of the copy")
                   : rc;
    }
    end_digests(m);
    return 0;
}

void s3_move_close(struct s3_move *m, bool stored)
{
    store_put_close(m->put, stored);
    m->put = NULL;
    store_get_close(&m->reader);
    digest_free(&m->md5);
    digest_free(&m->check);
}
