#include "store/jobs/link_transfer.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/read/meta_link.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/link_internal.h"
#include "store/store.h"

uint64_t link_removed_name(const struct link_transfer *t,
                           const struct meta_replica *r)
{
    bool brought = (t->owed->what & META_OWED_BROUGHT) != 0;
    uint64_t number =
        brought ? r->origin : t->owed->version & ~META_OWED_REMOVAL;

    if ((t->owed->what & META_OWED_SHARED) == 0 ||
        number >= META_VERSION_SHARED) {
        return number;
    }
    return version_name_shared(brought ? r->site : t->own_site, number);
}

int link_read_replica(const struct link_transfer *t, uint64_t modified_ms,
                      struct meta_replica *out, struct err *err)
{
    return meta_replica_of(t->store->meta, t->bucket, t->owed->key,
                           t->owed->version & ~META_OWED_REMOVAL, modified_ms,
                           out, err);
}

int link_read_version(const struct link_transfer *t, bool with_content,
                      struct meta_object *out, struct err *err)
{
    uint64_t which = t->owed->version;

    which |= which != META_VERSION_NULL ? META_VERSION_NUMBER : 0;
    return meta_version_get(t->store->meta, t->bucket, t->owed->key, which,
                            with_content, out, err);
}

static int find_site(const struct link_transfer *t, uint64_t *site,
                     struct err *err)
{
    char *text = NULL;
    int rc;

    *site = t->rules->ordered ? atomic_load(t->site) : LINK_SITE_PLAIN;
    if (*site != LINK_SITE_UNKNOWN) {
        return 0;
    }
    rc = s3_client_get_header(t->client, t->rules->bucket, "versioning",
                              REPLICA_SITE_HEADER, &text, err);
    if (rc == 0) {
        if (!text_u64(text, site) || *site == LINK_SITE_UNKNOWN) {
            *site = LINK_SITE_PLAIN;
        }
        atomic_store(t->site, *site);
    }
    free(text);
    return rc;
}

static int send_removal(const struct link_transfer *t, struct err *err)
{
    uint64_t site;
    int rc;

    if (!s3_replication_removes(t->rules, t->owed->key,
                                (t->owed->what & META_OWED_ERASED) != 0)) {
        return 0;
    }
    rc = find_site(t, &site, err);
    if (rc != 0) {
        return rc;
    }
    rc = site == LINK_SITE_PLAIN ? link_plain_remove(t, err)
                                 : link_site_remove(t, err);
    /* A locked version is refused with AccessDenied. That must not slow down
     * the other keys, as a wrong access key does. */
    return rc == ERR_DENIED ? ERR_RETAINED : rc;
}

static int send_version(const struct link_transfer *t,
                        const struct meta_object *o, struct err *err)
{
    const struct s3_replication_rule *rule =
        s3_replication_rule_of(t->rules, t->owed->key, o->tags, o->tags_len);
    uint64_t site;
    int rc;

    if (rule == NULL || (o->is_marker && !rule->markers)) {
        return 0;
    }
    rc = find_site(t, &site, err);
    if (rc != 0) {
        return rc;
    }
    return site == LINK_SITE_PLAIN ? link_plain_send(t, o, err)
                                   : link_site_send(t, site, o, err);
}

static int send_change(const struct link_transfer *t, struct err *err)
{
    struct meta_object o = {0};
    int rc = link_read_version(t, true, &o, err);

    if (rc == ERR_NO_VERSION || rc == ERR_NO_KEY || rc == ERR_NO_BUCKET) {
        return 0; /* it was removed meanwhile */
    }
    if (rc == 0) {
        rc = send_version(t, &o, err);
    }
    meta_object_free(&o);
    return rc;
}

int link_transfer(const struct link_transfer *t, struct err *err)
{
    int rc = (t->owed->version & META_OWED_REMOVAL) != 0 ? send_removal(t, err)
                                                         : send_change(t, err);

    if (rc != 0) { /* the remote may have been upgraded or replaced */
        atomic_store(t->site, LINK_SITE_UNKNOWN);
    }
    return rc;
}
