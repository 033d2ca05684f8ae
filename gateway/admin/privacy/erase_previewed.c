#include "gateway/admin/privacy/erase_previewed.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/live/arrival_now.h"
#include "gateway/live/arrival_place.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/objects/version_order.h"
#include "store/documents/s3_replication.h"
#include "store/erase/erase_walk.h"
#include "store/remotes/links/link_erasure.h"
#include "store/store.h"

int erase_previewed_mark(struct request *r, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    struct arrival_place now;
    int rc = arrival_now(r->store, &now, err);

    if (rc != 0) {
        return rc;
    }
    arrival_place_write(&now, &text);
    json_write_text(r->json, "preview", (const char *)text.data);
    return 0;
}

/* Leaves @out without rules unless a link carries @asked to its remote. */
static int read_carrier(struct store *store, const struct meta_erase *asked,
                        struct s3_replication *out, struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    int rc = meta_bucket_get(store->meta, asked->bucket, &bucket, err);

    if (rc == 0 && s3_replication_read(c->value, c->len, out) &&
        !link_erasure_may_reach(out, asked)) {
        s3_replication_free(out);
        *out = (struct s3_replication){};
    }
    return rc;
}

int erase_previewed_replicas(struct request *r, const struct meta_erase *asked,
                             struct err *err)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication link = {};
    int rc = read_carrier(r->store, asked, &link, err);

    if (link.options.group) {
        notices_add(r, "this also erases the replicas at the other sites");
    } else if (link.count > 0) {
        notices_add(r, "this also erases the replicas in %s/%s", link.remote,
                    link.bucket);
    }
    return rc;
}

struct search {
    struct meta *meta;
    const char *bucket;
    struct arrival_place preview, now;
};

/* The number of a late replica does not show when it has arrived. */
static int is_late_arrival(const struct search *s,
                           const struct meta_list_entry *e, uint64_t place,
                           bool *is, struct err *err)
{
    [[gnu::cleanup(meta_object_free)]] struct meta_object o = {};
    int rc = meta_listed_get(s->meta, s->bucket, e, false, &o, err);

    *is = rc == 0 && !version_came_before(e->order, o.body, place);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}

static int refuse_version(void *search, const struct meta_list_entry *e,
                          enum meta_erased_how, struct err *err)
{
    const struct search *s = search;
    struct arrival_window since = arrival_window_of(
        &s->preview, &s->now, meta_partition_of(s->meta, s->bucket, e->name));
    int rc = 0;

    since.until = UINT64_MAX;
    bool is_new = arrival_window_has(&since, e->order, e->modified_ms);

    if (!is_new && !e->is_marker && version_is_late(e->order)) {
        rc = is_late_arrival(s, e, since.since, &is_new, err);
    }
    return is_new ? err_set(err, ERR_PRECONDITION, "a version has arrived")
                  : rc;
}

static int refuse_upload(const struct erase_walk *w,
                         const struct meta_list_entry *e, struct err *err)
{
    const struct search *s = w->arg;

    return e->modified_ms >= s->preview.time_ms
               ? err_set(err, ERR_PRECONDITION, "an upload has begun")
               : 0;
}

/* Returns ERR_PRECONDITION, and says what has happened since the preview. */
static int find_news(struct store *store, const struct meta_erase *asked,
                     struct search *s, struct err *err)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication link = {};
    int rc = read_carrier(store, asked, &link, err);

    CHECK(s->now.store == s->preview.store);
    if (rc != 0) {
        return rc;
    }
    if (link.count > 0 && link.since_ms >= s->preview.time_ms) {
        return err_set(err, ERR_PRECONDITION, "the bucket has been linked");
    }
    return erase_walk(&(struct erase_walk){.store = store,
                                           .erase = asked,
                                           .version = refuse_version,
                                           .upload = refuse_upload,
                                           .arg = s},
                      err);
}

int erase_previewed_validate(struct request *r, const struct meta_erase *asked,
                             struct err *err)
{
    const char *preview = admin_param(r, "preview");
    struct search s = {.meta = r->store->meta, .bucket = asked->bucket};

    if (preview == nullptr) {
        return 0;
    }
    int rc = arrival_now(r->store, &s.now, err);

    if (rc != 0) {
        return rc;
    }
    if (!arrival_place_read(preview, &s.preview) ||
        s.preview.store != s.now.store) {
        return err_set(err, ERR_BAD_INPUT,
                       "preview: is not from a dry run at this store");
    }
    rc = find_news(r->store, asked, &s, err);
    if (rc == ERR_PRECONDITION) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "preview: %s since then, so the erasure has not started",
            err->text);
    }
    return rc;
}
