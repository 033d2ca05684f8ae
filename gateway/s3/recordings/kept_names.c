#include "gateway/s3/recordings/kept_names.h"

#include <stdlib.h>

#include "base/err.h"
#include "fleet/batch.h"
#include "fleet/keep_orders.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/objects/readable.h"
#include "store/store.h"

#define RECORDED METADATA_HEADER KEEP_RECORDED
#define DEVICE_TIME METADATA_HEADER METADATA_OWN "device-time"

static bool differs(const struct meta_object *o, const void *attrs,
                    size_t attrs_len, const char *name)
{
    char *value = s3_attrs_get(attrs, attrs_len, name);
    bool same =
        value == NULL || s3_attrs_has(o->attrs, o->attrs_len, name, value);

    free(value);
    return !same;
}

/* While a drive is silent, the bytes may still be there. */
static int judge_same(struct store *store, const struct meta_object *o,
                      enum kept_name *out, struct err *err)
{
    bool silent = false;
    int rc = readable_check(store, o, UINT64_MAX, false, &silent, err);

    if (rc == 0 || silent) {
        *out = KEPT_NAME_STORED;
        return 0;
    }
    return rc == ERR_UNAVAILABLE || rc == ERR_CORRUPT ? 0 : rc;
}

int kept_names_check(struct store *store, const char *bucket, const char *key,
                     const void *attrs, size_t attrs_len, enum kept_name *out,
                     struct err *err)
{
    struct meta_object o = {0};
    int rc;

    *out = KEPT_NAME_FREE;
    if (!s3_attrs_has(attrs, attrs_len, RECORDED, NULL)) {
        return 0;
    }
    rc = meta_object_get(store->meta, bucket, key, true, &o, err);
    if (rc != 0) {
        *out =
            rc == ERR_NOT_FOUND ? KEPT_NAME_TAKEN : KEPT_NAME_FREE; /* erased */
        return rc == ERR_NO_KEY || rc == ERR_NOT_FOUND ? 0 : rc;
    }
    if (differs(&o, attrs, attrs_len, RECORDED) ||
        differs(&o, attrs, attrs_len, DEVICE_TIME)) {
        *out = KEPT_NAME_TAKEN;
    } else {
        rc = judge_same(store, &o, out, err);
    }
    meta_object_free(&o);
    return rc;
}

bool kept_names_admit(struct request *r, const void *attrs, size_t attrs_len,
                      bool *is_stored)
{
    enum kept_name name = KEPT_NAME_FREE;
    struct err err = {{0}};
    int rc = 0;

    if (r->user != NULL && r->user->device != 0) {
        rc = kept_names_check(r->store, r->bucket, r->key, attrs, attrs_len,
                              &name, &err);
    }
    if (is_stored != NULL) {
        *is_stored = name == KEPT_NAME_STORED;
    }
    if (name != KEPT_NAME_TAKEN) {
        return request_ok(r, rc, &err);
    }
    reply_error(r, S3_PreconditionFailed, "another object has this name");
    reply_header_text(r, BATCH_NAME_TAKEN_HEADER, "true");
    return false;
}
