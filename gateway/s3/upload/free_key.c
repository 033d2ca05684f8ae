#include "gateway/s3/upload/free_key.h"

#include <stdlib.h>

#include "base/err.h"
#include "fleet/batch.h"
#include "gateway/access/edge_auth.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "store/identity/access.h"
#include "store/store.h"

int free_key_is_needed(struct store *store, const char *bucket, bool *needed,
                       struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket b = {};
    int rc = meta_bucket_get(store->meta, bucket, &b, err);

    if (rc != 0) {
        return rc;
    }
    *needed = !meta_device_history_is_kept(&b);
    return 0;
}

static bool is_asked(const struct request *r)
{
    return r->user != nullptr && r->user->device != 0 &&
           request_header(r, BATCH_IF_FREE_HEADER) != nullptr;
}

/* Returns ERR_PRECONDITION if another object than that of @delivery is in the
 * way. The completion tells the device of a repeat, or of a number that a copy
 * of it has used. */
static int check_key(struct request *r, const struct command_more *delivery,
                     struct err *err)
{
    [[gnu::cleanup(meta_object_free)]] struct meta_object o = {};
    bool needed = false, repeated = false;
    int rc = free_key_is_needed(r->store, r->bucket, &needed, err);

    if (rc != 0 || !needed) {
        return rc;
    }
    rc = meta_object_get(r->store->meta, r->bucket, r->key, false, &o, err);
    if (rc != 0) {
        return rc == ERR_NO_KEY ? 0 : rc;
    }
    if (delivery->device != 0) {
        rc = meta_delivered(r->store->meta, r->bucket, r->key, delivery,
                            &repeated, err);
    }
    if (rc != 0 || repeated) {
        return rc == ERR_MISMATCH ? 0 : rc;
    }
    return err_set(err, ERR_PRECONDITION, "another object has this name");
}

bool free_key_admit(struct request *r)
{
    struct command_more delivery = {};
    struct err err = {};

    return !is_asked(r) || (edge_delivery(r, &delivery) &&
                            request_ok(r, check_key(r, &delivery, &err), &err));
}

bool free_key_relax(struct request *r, struct meta_condition *c)
{
    struct err err = {};
    bool needed = true;

    if (is_asked(r) &&
        !request_ok(r, free_key_is_needed(r->store, r->bucket, &needed, &err),
                    &err)) {
        return false;
    }
    if (!needed && !access_only_adds(r->user, r->bucket, r->key)) {
        free((char *)c->if_none_match);
        c->if_none_match = nullptr;
    }
    return true;
}
