#include "store/remotes/links/link_destinations.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/store.h"

char *link_destination_name(const char *url, const char *bucket)
{
    size_t len = strlen(url);

    len -= len > 0 && url[len - 1] == '/';
    return mem_printf("%.*s/%s", (int)len, url, bucket);
}

int link_destinations_get(struct store *store, const char *bucket,
                          struct link_destinations *out, struct err *err)
{
    struct buf record = {0};
    int rc = meta_record_get(store->meta, bucket, META_RECORD_DESTINATIONS,
                             &record, err);

    *out = (struct link_destinations){.count = 0};
    if (rc != 0) {
        buf_free(&record);
        return rc;
    }
    rc = link_destinations_decode(&record, out, err);
    buf_free(&record);
    return rc;
}

static int add_one(void *destination, const struct buf *old, struct buf *out,
                   struct err *err)
{
    const struct link_destination *d = destination;
    struct link_destinations all;
    int rc = link_destinations_decode(old, &all, err);

    link_destinations_add(&all, d->name, d->since_ms);
    link_destinations_encode(&all, out);
    link_destinations_free(&all);
    return rc;
}

int link_destinations_note(struct store *store, const char *bucket,
                           const struct s3_replication *rules, const char *url,
                           struct err *err)
{
    struct link_destination d = {link_destination_name(url, rules->bucket),
                                 rules->since_ms};
    const struct meta_record_change change = {.bucket = bucket,
                                              .kind = META_RECORD_DESTINATIONS,
                                              .change = add_one,
                                              .arg = &d};
    struct link_destinations all;
    int rc = link_destinations_get(store, bucket, &all, err);

    if (rc == 0 && !link_destinations_have(&all, d.name)) {
        rc = meta_record_change(store->meta, &change, err);
    }
    link_destinations_free(&all);
    free(d.name);
    return rc;
}

static int names_bucket(const struct meta_record *r, const char *remote_bucket,
                        bool *names, struct err *err)
{
    const struct buf record = {.data = r->value, .len = r->len};
    struct link_destinations all;
    int rc = link_destinations_decode(&record, &all, err);

    for (size_t i = 0; i < all.count && !*names; i++) {
        const char *slash = strrchr(all.items[i].name, '/');
        *names = slash != NULL && strcmp(slash + 1, remote_bucket) == 0;
    }
    link_destinations_free(&all);
    return rc;
}

int link_destination_is_shared(struct store *store, const char *bucket,
                               const char *remote_bucket, bool *is,
                               struct err *err)
{
    struct meta_record *list = NULL;
    size_t count = 0;
    int rc =
        meta_records(store->meta, META_RECORD_DESTINATIONS, &list, &count, err);

    *is = false;
    for (size_t i = 0; i < count && rc == 0 && !*is; i++) {
        if (strcmp(list[i].bucket, bucket) != 0) {
            rc = names_bucket(&list[i], remote_bucket, is, err);
        }
    }
    meta_records_free(list, count);
    return rc;
}

int link_was_linked(struct store *store, const char *bucket, bool *was,
                    struct err *err)
{
    struct meta_link *list = NULL;
    size_t count = 0;
    int rc = meta_links(meta_partition(store->meta, 0), &list, &count, err);

    *was = false;
    for (size_t i = 0; i < count; i++) {
        *was = *was || strcmp(list[i].bucket, bucket) == 0;
    }
    meta_links_free(list, count);
    return rc;
}
