#include "store/keys/remote_abilities.h"

#include "base/check.h"
#include "meta/tables/replication/meta_link.h"
#include "store/keys/remote.h"
#include "store/store.h"

struct update {
    uint64_t which, lacks;
};

unsigned remote_lacks(struct store *store, const char *remote,
                      const char *bucket)
{
    struct remote_marks m = {{0}};

    if (remote_recorded(store, remote, bucket, &m, NULL) != 0) {
        return 0;
    }
    return (unsigned)m.of[MARK_LACKS];
}

static void apply_update(const void *update, struct remote_marks *m)
{
    const struct update *u = update;

    m->of[MARK_LACKS] = (m->of[MARK_LACKS] & ~u->which) | u->lacks;
}

int remote_record_lacks(struct store *store, const char *remote,
                        const char *bucket, unsigned which, unsigned lacks,
                        struct err *err)
{
    const struct update u = {which, lacks};
    struct meta_remote r = {0};
    int rc;

    CHECK(bucket[0] != '\0');
    CHECK((lacks & ~which) == 0);
    rc = meta_remote_get(store->meta, remote, &r, err);
    if (rc != 0) {
        return rc;
    }
    rc = remote_change_marks(store, &r, bucket, apply_update, &u, NULL, err);
    meta_remote_free(&r);
    return rc;
}

int remote_probe_lacks(struct store *store, struct s3_client *client,
                       const char *remote, const char *bucket, unsigned which,
                       struct err *err)
{
    unsigned lacks = 0;
    int rc = s3_abilities_probe(client, bucket, which, &lacks, err);

    if (rc != 0) {
        return rc;
    }
    return remote_record_lacks(store, remote, bucket, which, lacks, err);
}
