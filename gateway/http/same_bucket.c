#include "gateway/http/same_bucket.h"

#include "gateway/http/request.h"
#include "meta/meta_current.h"
#include "meta/tables/users/meta_user.h"
#include "store/identity/access.h"
#include "store/store.h"

static bool predates(const struct request *r, const char *bucket)
{
    struct meta_bucket row = {0};
    bool is_older =
        meta_bucket_local(r->store->meta, bucket, &row, NULL) == 0 &&
        row.created_ms < r->time_ms;

    meta_bucket_free(&row);
    return is_older;
}

int same_bucket(const struct request *r, const char *bucket, uint64_t site,
                struct err *err)
{
    struct access_bucket *now = NULL;
    int rc = access_bucket(r->store, bucket, &now, err);
    bool is_replaced = rc == 0 && now->site != site;

    access_bucket_free(now);
    if (!is_replaced) {
        return rc;
    }
    /* The clocks only choose between two refusals. */
    if (r->store->cluster != NULL && predates(r, bucket)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this server has only just learned that the bucket was "
                       "made again; repeat the request");
    }
    return err_set(err, ERR_NO_BUCKET,
                   "the bucket %s was deleted during the request", bucket);
}

bool same_bucket_needs_barrier(const struct request *r)
{
    return r->store->cluster != NULL && !meta_is_current(r->store->meta);
}

int same_bucket_barrier_wait(const struct request *r, struct err *err)
{
    return same_bucket_needs_barrier(r)
               ? meta_barrier(meta_partition(r->store->meta, 0), err)
               : 0;
}

/* A part belongs to its upload, which does not outlive its bucket. */
bool same_target_matters(const struct request *r)
{
    return r->target != NULL && r->op != S3_OP_UploadPart;
}

int same_target_wait(const struct request *r, struct err *err)
{
    int rc;

    if (!same_target_matters(r)) {
        return 0;
    }
    rc = same_bucket_barrier_wait(r, err);
    if (rc != 0) {
        return rc;
    }
    return same_bucket(r, r->bucket, r->target->site, err);
}
