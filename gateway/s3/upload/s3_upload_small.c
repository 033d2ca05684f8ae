/* Uploads of small objects, whose bytes stand in the catalogue or share a chunk
 * with others. */
#include "base/check.h"
#include "base/threads/workers.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"
#include "gateway/s3/upload/s3_upload.h"
#include "gateway/s3/upload/s3_upload_internal.h"
#include "store/objects/bundle.h"
#include "store/objects/store_put.h"
#include "store/store.h"

static void share_in_worker(struct work *w)
{
    struct s3_upload *u = LIST_OF(w, struct s3_upload, work);

    store_put_commit_then(u->put, u->received, &u->content, &u->err, &u->then,
                          true);
}

/* Have the bytes of a small object share a chunk: in its row they are on every
 * server. False: there they go. */
static bool share_inline(struct s3_upload *u)
{
    const struct store_put_how how = {.bucket = u->request->bucket,
                                      .key = s3_upload_shared_key(u),
                                      .size_bytes = u->received};

    if (how.key == NULL || !bundle_wanted(u->store, u->received) ||
        !bundle_pays(u->store->cluster != NULL,
                     atomic_load(&u->request->gateway->small_bytes))) {
        return false;
    }
    u->put = store_put_open(u->store, &how);
    u->then.done = s3_upload_on_committed;
    u->work.fn = share_in_worker;
    u->busy = true;
    request_hold(u->request);
    if (store_put_write(u->put, u->inline_bytes, u->received, &u->err) == 0 &&
        (store_put_commit_then(u->put, u->received, &u->content, &u->err,
                               &u->then, false) ||
         workers_run(u->store->workers, &u->work))) {
        return true;
    }
    u->busy = false;
    request_release(u->request);
    store_put_close(u->put, false);
    u->put = NULL;
    return false;
}

/* A small object is whole. Others may follow before the loop waits, but not
 * when this is its only request. */
void s3_upload_small_whole(struct s3_upload *u)
{
    struct http_loop *l = u->request->http;

    list_push(&l->small, &u->small);
    if (l->requests.next == l->requests.prev) {
        s3_upload_end_small(l);
    }
}

/* The digests have its bytes. */
static void name_inline(struct s3_upload *u)
{
    if (!s3_upload_check_digests(u) ||
        !s3_upload_check_sealing(u, u->inline_bytes, (size_t)u->received)) {
        s3_upload_reply_failure(u);
        return;
    }
    if (share_inline(u)) {
        return;
    }
    u->content.size_bytes = u->received;
    u->content.inline_bytes = u->received > 0 ? u->inline_bytes : NULL;
    s3_upload_name(u);
}

void s3_upload_end_small(struct http_loop *l)
{
    while (!list_empty(&l->small)) {
        struct s3_upload *uploads[S3_CLAIMED_MAX];
        struct s3_claimed claimed[S3_CLAIMED_MAX];
        size_t count = 0;
        for (; count < S3_CLAIMED_MAX && !list_empty(&l->small); count++) {
            struct s3_upload *u =
                LIST_OF(list_pop(&l->small), struct s3_upload, small);
            CHECK_OBJ(u, UPLOAD_MAGIC);
            uploads[count] = u;
            claimed[count] = (struct s3_claimed){&u->claims, u->inline_bytes,
                                                 (size_t)u->received};
        }
        s3_claims_update_each(claimed, count);
        for (size_t i = 0; i < count; i++) {
            name_inline(uploads[i]);
        }
    }
}
