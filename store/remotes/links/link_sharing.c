#include "store/remotes/links/link_sharing.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/s3/key_scope.h"
#include "client/http_endpoint.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/store.h"

static bool prefixes_overlap(const struct s3_replication *a,
                             const struct s3_replication *b)
{
    for (size_t i = 0; i < a->count; i++) {
        for (size_t k = 0; k < b->count; k++) {
            if (key_scope_overlaps(key_prefix(a->rules[i].prefix),
                                   key_prefix(b->rules[k].prefix))) {
                return true;
            }
        }
    }
    return false;
}

/* Two remotes can have the same address. */
static int shares_keys(struct meta *m, const struct s3_replication *a,
                       const struct s3_replication *b, bool *shares,
                       struct err *err)
{
    [[gnu::cleanup(meta_remote_free)]] struct meta_remote x = {}, y = {};
    int rc;

    *shares = false;
    if (strcmp(a->bucket, b->bucket) != 0 || !prefixes_overlap(a, b)) {
        return 0;
    }
    rc = meta_remote_get(m, a->remote, &x, err);
    if (rc != 0 || (rc = meta_remote_get(m, b->remote, &y, err)) != 0) {
        return rc;
    }
    *shares = http_endpoint_same(x.url, y.url);
    return 0;
}

static int begins_to_share(struct meta *m, const struct meta_record *link,
                           const struct s3_replication *next,
                           const struct s3_replication *present, bool *begins,
                           struct err *err)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication other = {};
    bool shared = false;

    s3_replication_read(link->value, link->len, &other);
    int rc = shares_keys(m, next, &other, begins, err);

    if (*begins) {
        rc = shares_keys(m, present, &other, &shared, err);
    }
    *begins = *begins && !shared;
    return rc;
}

int link_sharing_find(struct store *store, const char *bucket,
                      const struct s3_replication *next,
                      const struct s3_replication *present,
                      char out[META_BUCKET_MAX + 1], struct err *err)
{
    struct meta_record *links = nullptr;
    size_t count = 0;
    bool found = false;
    int rc = meta_records(store->meta,
                          (enum meta_record_kind)META_CONFIG_REPLICATION,
                          &links, &count, err);

    CHECK(next->count > 0);
    out[0] = '\0';
    for (size_t i = 0; i < count && rc == 0 && !found; i++) {
        if (strcmp(links[i].bucket, bucket) != 0) {
            rc = begins_to_share(store->meta, &links[i], next, present, &found,
                                 err);
        }
        if (found) {
            snprintf(out, META_BUCKET_MAX + 1, "%s", links[i].bucket);
        }
    }
    meta_records_free(links, count);
    return rc;
}
