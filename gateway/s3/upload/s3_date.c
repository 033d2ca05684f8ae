#include "gateway/s3/upload/s3_date.h"

#include "base/number.h"
#include "gateway/access/s3_context.h"
#include "gateway/http/request.h"
#include "gateway/s3/sealed/s3_reseal.h"
#include "store/store.h"

/* HTTP dates are whole seconds. */
static uint64_t next_second_ms(uint64_t ms)
{
    return (ms / 1000 + 1) * 1000;
}

/* Replicas and resealed versions keep the date that they have. */
bool s3_date_is_doubtful(const struct request *r)
{
    return store_date_ms(r->store) >= next_second_ms(r->date_ms) &&
           !s3_is_replica(r) && !s3_reseal_asked(r);
}

bool s3_date_settle(struct request *r)
{
    [[gnu::cleanup(meta_object_free)]] struct meta_object current = {};
    struct err err = {};

    /* The loop asks s3_date_is_doubtful itself, and a second may end since. */
    if (request_on_loop(r) || !s3_date_is_doubtful(r)) {
        return true;
    }
    int rc = meta_object_get(r->store->meta, r->bucket, r->key, false, &current,
                             &err);
    if (rc == ERR_NO_KEY) {
        return true;
    }
    if (!request_ok(r, rc, &err)) {
        return false;
    }
    /* However many writes overtake each other, no date is over a second ahead.
     */
    if (current.modified_ms > r->date_ms) {
        r->date_ms = next_second_ms(
            smaller_u64(current.modified_ms, store_date_ms(r->store)));
    }
    return true;
}
