#include "store/remotes/links/link_hide.h"

#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "client/s3_first_versions.h"
#include "meta/meta.h"
#include "meta/tables/erasures/ledger_id.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/identity/accounts.h"
#include "store/remotes/links/link_internal.h"
#include "store/store.h"

#define SITE_OF_NOBODY 4 /* replica_site gives it to no bucket */
#define NEWEST_MAX 4     /* versions that are listed before a whole page is */

static int tell(const struct link_transfer *t, const char *change,
                const char *key, const struct command_replica *name,
                const char *id, struct err *err)
{
    char text[REPLICA_NAME_MAX];
    struct meta_account owner;
    int rc = accounts_read(t->store, t->shared->header, &owner, err);

    if (rc != 0) {
        return rc;
    }
    const struct http_header headers[] = {
        {REPLICA_HEADER, replica_name_text(name, text)},
        {REPLICA_ID_HEADER, id},
        {REPLICA_LINK_HEADER, t->shared->header},
        {REPLICA_EPOCH_HEADER, DECIMAL(owner.epoch)}};
    const struct s3_put p = {.bucket = t->rules->bucket,
                             .key = key,
                             .headers = headers,
                             .header_count = t->rules->options.both ? 4 : 2,
                             .body.data = ""};
    const char *const pairs[] = {REPLICA_SUBRESOURCE, change, NULL};
    struct buf answer = {0};

    rc = s3_client_post(t->client, &p, pairs, &answer, err);
    buf_free(&answer);
    return rc;
}

/* Returns the site that the markers of tell_marker are named after. A version
 * is never sent back to its origin, so on a two-way link that must be none of
 * the sites. All of them then get the marker, and make the same one. */
static uint64_t hiding_site(const struct link_transfer *t)
{
    return t->rules->options.both ? SITE_OF_NOBODY : t->shared->own_site;
}

/* A marker with its own time hides no write that is still on its way. That
 * time is also its number, by which it is known again. */
static int tell_marker(const struct link_transfer *t, const char *change,
                       const char *key, uint64_t site, uint64_t time_ms,
                       struct err *err)
{
    const struct command_replica name = {
        .site = site, .origin = time_ms, .modified_ms = time_ms};
    char id[META_VERSION_ID_MAX + 1];

    version_name_text(version_name_shared(site, time_ms), id);
    return tell(t, change, key, &name, id, err);
}

/* The remote finds the version by its id and the second of its time. */
int link_tell_erased(const struct link_transfer *t, const struct s3_version *v,
                     struct err *err)
{
    const struct command_replica name = {.site = t->shared->own_site,
                                         .origin = v->time_ms,
                                         .modified_ms = v->time_ms};

    return tell(t, "erase", v->key, &name, v->version, err);
}

int link_hide_below(const struct link_transfer *t, bool is_godwit,
                    const struct s3_version *v, uint64_t made_ms, bool *stays,
                    struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_version_get(t->store->meta, t->bucket, v->key,
                              META_VERSION_CURRENT, false, &o, err);
    bool is_deleted = rc == ERR_NO_KEY || (rc == 0 && o.is_marker);

    meta_object_free(&o);
    /* An erased marker is refused here for ever. So the other side of a two-way
     * link needs a new one, which can follow the versions below it to here. */
    *stays = is_deleted && v->is_marker && !t->rules->options.both;
    if (!is_deleted) {
        return rc;
    }
    if (*stays) {
        return 0;
    }
    rc =
        is_godwit
            ? tell_marker(t, "marker", v->key, hiding_site(t), made_ms + 1, err)
            : s3_client_delete_object(t->client, t->rules->bucket, v->key, err);
    if (rc != ERR_DENIED) {
        return rc;
    }
    /* To go on serving the erased version would be worse. */
    log_errf(LOG_WARN,
             "an erasure makes an older version current at the remote",
             "%s/%s: its delete marker was refused: %s", t->bucket, v->key,
             err->text);
    return 0;
}

/* When its newest version is deleted, SeaweedFS makes the next object current,
 * also one below a marker. So only a Godwit's older markers are relied on. */
bool link_hide_is_needed(bool is_godwit, bool object_is_next,
                         bool object_is_below)
{
    return is_godwit ? object_is_next : object_is_below;
}

/* @page begins with at least two versions of one key. */
static bool would_reveal(const struct s3_versions *page, bool is_godwit,
                         const char *id)
{
    const struct s3_version *v = page->items;
    bool object_is_below = false;

    if (v[0].version == NULL || strcmp(v[0].version, id) != 0) {
        return false;
    }
    for (size_t i = 1; i < page->count && !object_is_below; i++) {
        object_is_below = !v[i].is_marker && strcmp(v[i].key, v[0].key) == 0;
    }
    return link_hide_is_needed(is_godwit, !v[1].is_marker, object_is_below);
}

/* Returns the time of the marker @v if tell_marker has named it after @site, or
 * else 0. */
static uint64_t marker_ms(uint64_t site, const struct s3_version *v)
{
    uint64_t number = version_name_number(
        site, version_name_of(v->version, strlen(v->version)));

    return number / LISTED_STEP_MS == v->time_ms / LISTED_STEP_MS ? number : 0;
}

/* Erases the marker @v if tell_marker has made it. */
static int erase_own_marker(const struct link_transfer *t,
                            const struct s3_version *v, struct err *err)
{
    const uint64_t sites[] = {t->shared->own_site, SITE_OF_NOBODY};

    for (size_t i = 0; i < sizeof sites / sizeof *sites; i++) {
        uint64_t time_ms = marker_ms(sites[i], v);
        if (time_ms != 0) {
            return tell_marker(t, "erase", v->key, sites[i], time_ms, err);
        }
    }
    return 0;
}

/* In another store, such a marker looks like any other. But if nothing of the
 * key is left here, they would all only keep its name in listings. */
static int remove_marker(const struct link_transfer *t, bool is_godwit,
                         const struct s3_version *v, struct err *err)
{
    const struct meta_list_query q = {t->bucket,   v->key,   .delimiter = "",
                                      .after = "", .max = 1, .exact = true};
    struct meta_list here = {0};
    int rc;

    if (is_godwit) {
        return erase_own_marker(t, v, err);
    }
    rc = meta_list_versions(t->store->meta, &q, &here, err);
    if (rc == 0 && here.count == 0) {
        rc = s3_client_delete_version(t->client, t->rules->bucket, v->key,
                                      v->version, err);
    }
    meta_list_free(&here);
    return rc;
}

/* Returns true if @page begins with the current version of @key, and has an
 * object below it. Older versions then change nothing about hiding. */
static bool shows_older_object(const struct s3_versions *page, const char *key)
{
    for (size_t i = 1; i < page->count && page->items[0].is_latest; i++) {
        if (!page->items[i].is_marker && strcmp(page->items[i].key, key) == 0) {
            return true;
        }
    }
    return false;
}

/* Lists the key's first page of versions, in order. If @others are owed for the
 * key, the newest few may do, because a page for each version would cost the
 * square of their number. */
static int list_newest(const struct link_transfer *t, bool others,
                       struct s3_versions *page, bool *more, struct err *err)
{
    const struct s3_list_versions l = {t->rules->bucket,
                                       .prefix = t->owed->key};
    int rc;

    if (others) {
        rc = s3_first_versions(t->client, &l, NEWEST_MAX, page, err);
        *more = s3_versions_go_on(page, l.prefix);
        s3_versions_interleave(page);
        if (rc != 0 || page->next_key == NULL ||
            shows_older_object(page, l.prefix)) {
            return rc;
        }
        s3_versions_free(page);
        *page = (struct s3_versions){.count = 0};
    }
    rc = link_next_versions(t, page, more, err);
    s3_versions_interleave(page);
    return rc;
}

int link_hide_end(const struct link_transfer *t, bool is_godwit,
                  const struct link_hiding *h, struct err *err)
{
    struct s3_versions page = {.count = 0};
    bool hides = false; /* what a further page has is not known */
    bool others = false;
    int rc;

    if (!h->may_leave_markers) {
        return 0;
    }
    rc = meta_owes_beside(t->store->meta, t->bucket, t->owed, &others, err);
    if (rc == 0) {
        rc = list_newest(t, others, &page, &hides, err);
    }
    for (size_t i = page.count; i-- > 0 && rc == 0 && !hides;) {
        const struct s3_version *v = &page.items[i];
        if (strcmp(v->key, t->owed->key) == 0) {
            hides = !v->is_marker || v->version == NULL;
            rc = hides ? 0 : remove_marker(t, is_godwit, v, err);
        }
    }
    s3_versions_free(&page);
    return rc;
}

/* Returns true if @page shows a version of the owed key whose id is not @id. */
static bool shows_another(const struct link_transfer *t,
                          const struct s3_versions *page, const char *id)
{
    const struct s3_version *v = page->items;

    if (page->count > 1 && strcmp(v[1].key, t->owed->key) == 0) {
        return true;
    }
    /* On a two-way link, a marker can arrive where its versions have not. */
    return t->rules->options.both && page->count > 0 &&
           strcmp(v->key, t->owed->key) == 0 && v->version != NULL &&
           strcmp(v->version, id) != 0;
}

/* Returns true if the owed removal is that of a marker of hiding_site. */
static bool removes_hiding_marker(const struct link_transfer *t, const char *id)
{
    return version_name_of(id, strlen(id)) ==
           version_name_shared(SITE_OF_NOBODY, t->owed->modified_ms);
}

int link_hide_for_removal(const struct link_transfer *t, bool is_godwit,
                          const char *id, struct link_hiding *out,
                          struct err *err)
{
    struct s3_versions page = {.count = 0};
    bool more = false, others = false, reveals;
    int rc;

    *out = (struct link_hiding){.stays = false};
    if ((t->owed->what & META_OWED_ERASED) == 0 && !t->owed->is_expired) {
        return 0;
    }
    /* In this order, the listing shows all that is no longer owed. */
    rc = meta_owes_beside(t->store->meta, t->bucket, t->owed, &others, err);
    if (rc == 0) {
        rc = list_newest(t, others, &page, &more, err);
    }
    if (rc != 0) {
        /* A key that may not list must still be able to erase. */
        return rc == ERR_DENIED ? 0 : rc;
    }
    reveals = page.count > 1 && strcmp(page.items[1].key, t->owed->key) == 0 &&
              would_reveal(&page, is_godwit, id);
    /* If the end of one marker ended others, a site that still needs one would
     * replace it for ever. */
    out->may_leave_markers = reveals || (shows_another(t, &page, id) &&
                                         !removes_hiding_marker(t, id));
    if (reveals) {
        rc = others ? LINK_LATER
                    : link_hide_below(t, is_godwit, &page.items[0],
                                      t->owed->modified_ms, &out->stays, err);
    }
    s3_versions_free(&page);
    return rc;
}
