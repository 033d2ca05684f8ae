/* Sends changes to a remote that only speaks S3.
 *
 * It gives versions its own ids and times, so ours travel as metadata:
 *
 *     x-amz-meta-godwit-source: CLUSTER/VERSION/MILLISECONDS
 *
 * That is how a version is found there again: to change or remove it, and to
 * avoid sending it twice after a response was lost.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "crypto/requests/sigv4.h"
#include "meta/meta.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/documents/version_id.h"
#include "store/remotes/links/link_cache.h"
#include "store/remotes/links/link_hide.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_parts.h"
#include "store/store.h"

#define SOON_MS 3000 /* more than a request takes to arrive */
#define SOURCE_MAX (VERSION_ID_TEXT + 48)
#define CLUSTER_TEXT 17 /* of its id, as much as tells clusters apart */

static void cluster_text(const struct store *store, char out[CLUSTER_TEXT])
{
    text_hex(store->cluster_id, (CLUSTER_TEXT - 1) / 2, out);
}

static void source_text(const struct link_transfer *t, uint64_t name,
                        uint64_t modified_ms, char out[SOURCE_MAX])
{
    char cluster[CLUSTER_TEXT], version[VERSION_ID_TEXT];

    cluster_text(t->store, cluster);
    snprintf(out, SOURCE_MAX, "%s/%s/%llu", cluster,
             version_id_text(name, version), (unsigned long long)modified_ms);
}

bool link_plain_is_source(const struct link_transfer *t, const char *source,
                          uint64_t name, uint64_t modified_ms)
{
    char text[SOURCE_MAX];

    source_text(t, name, modified_ms, text);
    return strcmp(source, text) == 0;
}

static bool is_id_of(const char *id, uint64_t name)
{
    return id != NULL && version_name_of(id, strlen(id)) == name;
}

bool link_plain_is_original(const struct s3_info *info, const char *listed_id,
                            uint64_t name, uint64_t modified_ms)
{
    const char *id = http_response_header(&info->response, "x-amz-version-id");

    if (info->time_ms / 1000 != modified_ms / 1000) {
        return false;
    }
    if (id != NULL) {
        return is_id_of(id, name);
    }
    /* Some stores give ids only in their listings. */
    return name == META_VERSION_NULL || is_id_of(listed_id, name);
}

bool link_plain_read_source(const struct store *store, const char *source,
                            uint64_t *name, uint64_t *modified_ms)
{
    char cluster[CLUSTER_TEXT];
    const char *id, *time;

    cluster_text(store, cluster);
    if (source == NULL || !text_starts(source, cluster) ||
        source[CLUSTER_TEXT - 1] != '/') {
        return false;
    }
    id = source + CLUSTER_TEXT;
    time = strrchr(id, '/');
    if (time == NULL || version_name_of(id, (size_t)(time - id)) == 0 ||
        !text_u64(time + 1, modified_ms)) {
        return false;
    }
    *name = version_name_of(id, (size_t)(time - id));
    return true;
}

/* Returns true if the destination is named like another bucket of this store
 * that replicates to this one. Behind a proxy that hides Godwit, the two links
 * are plain, and each takes what the other delivers for a client's write. */
static bool has_opposite_link(const struct link_transfer *t)
{
    struct meta_bucket other = {0};
    const struct meta_config *c = &other.config[META_CONFIG_REPLICATION];
    struct s3_replication rules = {.count = 0};
    bool has = strcmp(t->rules->bucket, t->bucket) != 0 &&
               meta_bucket_local(t->store->meta, t->rules->bucket, &other,
                                 &(struct err){{0}}) == 0 &&
               s3_replication_read(c->value, c->len, &rules) &&
               strcmp(rules.bucket, t->bucket) == 0;

    s3_replication_free(&rules);
    meta_bucket_free(&other);
    return has;
}

static bool has_version(const struct link_transfer *t, uint64_t name,
                        uint64_t modified_ms)
{
    struct meta_object o = {0};
    bool has = meta_version_get(t->store->meta, t->bucket, t->owed->key, name,
                                false, &o, &(struct err){{0}}) == 0 &&
               o.modified_ms == modified_ms;

    meta_object_free(&o);
    return has;
}

/* Returns true if the version with the metadata @attrs was made in this store,
 * and replication has brought it back. The metadata alone does not tell,
 * because a client or a migration copies it with the object. */
static bool came_back(const struct link_transfer *t, bool is_replicated,
                      const void *attrs, size_t attrs_len)
{
    char *source = s3_attrs_get(attrs, attrs_len, LINK_SOURCE);
    uint64_t name, modified_ms;
    bool is_ours =
        link_plain_read_source(t->store, source, &name, &modified_ms);

    free(source);
    if (!is_ours || is_replicated) {
        return is_ours;
    }
    return has_opposite_link(t) && !has_version(t, name, modified_ms);
}

bool link_plain_takes(const struct link_transfer *t,
                      const struct meta_list_entry *e, bool is_moved)
{
    return !came_back(t, e->is_replica && !is_moved, e->attrs, e->attrs_len);
}

/* ---- finding it there ---- */

/* A search for the replicas of one version. */
struct search {
    char source[SOURCE_MAX];
    /* The name and time of a version that a migration may have brought from
     * this remote, or 0. */
    uint64_t moved_name, moved_ms;
    /* If this is not NULL, a replica counts only if it has these bytes. */
    const struct meta_object *like;
    char *id;      /* of the replica that was found; free() */
    char *damaged; /* the id of one that has other bytes; free() */
};

static bool has_other_bytes(const struct s3_info *info,
                            const struct meta_object *o,
                            enum link_replica_origin origin)
{
    const struct link_content source = {o->size_bytes, o->etag, o->attrs,
                                        o->attrs_len, o->is_replica};

    CHECK(!o->is_marker);
    return link_compare_content(&source, info, origin).differs != 0;
}

/* Where encryption hides the ETag, the upload's checksum is the evidence. */
bool link_plain_is_intact(const struct s3_info *info,
                          const struct meta_object *o)
{
    return !has_other_bytes(info, o, LINK_UPLOADED);
}

static bool is_original(const struct s3_info *info, const char *listed_id,
                        const struct search *s)
{
    return s->moved_name != 0 &&
           link_plain_is_original(info, listed_id, s->moved_name,
                                  s->moved_ms) &&
           (s->like == NULL || !has_other_bytes(info, s->like, LINK_ORIGINAL));
}

/* Looks at the remote's version @version, or at the current one if that is
 * NULL. */
static int look_at(const struct link_transfer *t, const char *version,
                   struct search *s, struct err *err)
{
    struct s3_info info;
    const char *value;
    int rc = s3_client_head_version(t->client, t->rules->bucket, t->owed->key,
                                    version, &info, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY ? 0 : rc;
    }
    value = http_response_text(&info.response, LINK_SOURCE);
    if (version != NULL) {
        link_cache_put(t->shared->replicas, t->owed->key, version, value);
    }
    if (strcmp(value, s->source) == 0 || is_original(&info, version, s)) {
        char **id = s->like == NULL || link_plain_is_intact(&info, s->like)
                        ? &s->id
                        : &s->damaged;
        value = version != NULL
                    ? version
                    : http_response_header(&info.response, "x-amz-version-id");
        free(*id);
        *id = mem_strdup(value != NULL ? value : "null");
    }
    s3_info_free(&info);
    return 0;
}

int link_next_versions(const struct link_transfer *t, struct s3_versions *page,
                       bool *more, struct err *err)
{
    struct s3_list_versions l = {.bucket = t->rules->bucket,
                                 .prefix = t->owed->key,
                                 .after_key = page->next_key,
                                 .after_version = page->next_version};
    struct s3_versions next;
    int rc = s3_client_list_versions(t->client, &l, &next, err);

    if (rc == 0) {
        s3_versions_free(page);
        *page = next;
        *more = s3_versions_go_on(&next, l.prefix);
    }
    return rc;
}

/* An original names no source, and is recognized by its id or its time. */
static bool may_be_replica(const struct link_transfer *t,
                           const struct s3_version *v, const struct search *s)
{
    if (v->is_marker || strcmp(v->key, t->owed->key) != 0) {
        return false;
    }
    return v->version == NULL || s->moved_name == META_VERSION_NULL ||
           is_id_of(v->version, s->moved_name) ||
           !link_cache_excludes(t->shared->replicas, v->key, v->version,
                                s->source);
}

/* An erasure looks at all versions, and so do the workers that erase the
 * others. In the same order, each would ask about each version before the cache
 * has it. */
static void shuffle(struct s3_versions *page)
{
    for (size_t left = page->count; left > 1; left--) {
        size_t i = rng_u64() % left;
        const struct s3_version drawn = page->items[i];
        page->items[i] = page->items[left - 1];
        page->items[left - 1] = drawn;
    }
}

/* Looks at the remote's versions of the key until it finds a replica. */
static int find_there(const struct link_transfer *t, struct search *s,
                      struct err *err)
{
    struct s3_versions last = {.count = 0};
    bool more = true;
    char *likely =
        link_cache_find(t->shared->replicas, t->owed->key, s->source);
    int rc;

    CHECK(s->id == NULL);
    rc = look_at(t, NULL, s, err);
    if (rc == 0 && s->id == NULL && likely != NULL) {
        rc = look_at(t, likely, s, err);
    }
    free(likely);
    if (s->id != NULL && strcmp(s->id, "null") == 0) {
        free(s->id); /* some stores give ids only in their listings */
        s->id = NULL;
    }
    while (rc == 0 && s->id == NULL && more) {
        rc = link_next_versions(t, &last, &more, err);
        if ((t->owed->what & META_OWED_ERASED) != 0) {
            shuffle(&last);
        }
        for (size_t i = 0; rc == 0 && i < last.count && s->id == NULL; i++) {
            const struct s3_version *v = &last.items[i];
            if (may_be_replica(t, v, s)) {
                rc = look_at(t, v->version, s, err);
            }
        }
    }
    s3_versions_free(&last);
    return rc;
}

/* ---- sending what was said of one that is there ---- */

static int send_tags(const struct link_transfer *t, const struct meta_object *o,
                     const char *id, struct err *err)
{
    struct s3_tags tags = {0};
    struct buf document = {0};
    int rc;

    s3_tags_stored(o->tags, o->tags_len, &tags, NULL);
    s3_tags_write(&tags, &document);
    buf_char(&document, '\0');
    rc = s3_client_put_document(t->client, t->rules->bucket, t->owed->key, id,
                                "tagging", (char *)document.data, err);
    s3_tags_free(&tags);
    buf_free(&document);
    if (rc == ERR_UNSUPPORTED &&
        atomic_load(&t->shared->site) == LINK_SITE_PLAIN) {
        link_omit_tags(t);
        return 0;
    }
    return rc;
}

static int send_hold(const struct link_transfer *t, bool on, const char *id,
                     struct err *err)
{
    return s3_client_put_document(
        t->client, t->rules->bucket, t->owed->key, id, "legal-hold",
        on ? "<LegalHold><Status>ON</Status></LegalHold>"
           : "<LegalHold><Status>OFF</Status></LegalHold>",
        err);
}

/* Returns a request about the remote's version @id. */
static struct s3_put about(const struct link_transfer *t, const char *id,
                           bool bypass)
{
    static const struct http_header header = {
        "x-amz-bypass-governance-retention", "true"};

    return (struct s3_put){.bucket = t->rules->bucket,
                           .key = t->owed->key,
                           .version = id,
                           .headers = &header,
                           .header_count = bypass};
}

static int send_retention(const struct link_transfer *t, const struct s3_put *p,
                          const char *mode, uint64_t until_ms, struct err *err)
{
    char until[TEXT_TIME_MAX];
    char *document = mem_printf(
        "<Retention><Mode>%s</Mode><RetainUntilDate>%s"
        "</RetainUntilDate></Retention>",
        mode, text_iso8601(until_ms, until));
    int rc =
        s3_client_put_document_with(t->client, p, "retention", document, err);

    free(document);
    return rc;
}

/* Some stores, such as SeaweedFS, can only shorten a retention, to a date that
 * is still ahead by their own clock. */
static int end_retention(const struct link_transfer *t, const struct s3_put *p,
                         struct err *err)
{
    static const uint64_t leads_ms[] = {SOON_MS, SOON_MS + SIGV4_SKEW_MAX_MS};
    int rc = s3_client_put_document_with(t->client, p, "retention",
                                         "<Retention></Retention>", err);

    for (size_t i = 0;
         i < sizeof leads_ms / sizeof *leads_ms && rc == ERR_BAD_INPUT; i++) {
        rc = send_retention(t, p, "GOVERNANCE", clock_real_ms() + leads_ms[i],
                            err);
    }
    return rc;
}

static int send_lock(const struct link_transfer *t, const struct meta_object *o,
                     const char *id, struct err *err)
{
    const struct s3_put p = about(t, id, o->is_weakened);
    const char *mode = link_retention(o);
    /* The hold comes first, because a remote may refuse the retention. */
    int rc = o->hold_said ? send_hold(t, o->hold, id, err) : 0;

    if (rc != 0 || (mode == NULL && !o->is_weakened)) {
        return rc;
    }
    return mode != NULL ? send_retention(t, &p, mode, o->retain_ms, err)
                        : end_retention(t, &p, err);
}

int link_plain_set(const struct link_transfer *t, const struct meta_object *o,
                   const char *id, struct err *err)
{
    int rc = 0;

    if ((t->owed->what & META_OWED_TAGS) != 0 && !link_omits_tags(t)) {
        rc = send_tags(t, o, id, err);
    }
    if (rc == 0 && (t->owed->what & META_OWED_LOCK) != 0) {
        rc = send_lock(t, o, id, err);
    }
    return rc;
}

/* ---- one change ---- */

static bool owes(const struct link_transfer *t, unsigned what)
{
    return (t->owed->what & what) != 0;
}

/* A version that was not current when it was queued is not sent, because it
 * would become the newest there. The remote may have it from before. */
static int send_older(const struct link_transfer *t,
                      const struct meta_object *o, struct search *s,
                      struct err *err)
{
    int rc;

    if (!owes(t, META_OWED_TAGS | META_OWED_LOCK) &&
        o->modified_ms >= t->rules->since_ms) {
        return 0; /* it was sent in its turn */
    }
    rc = find_there(t, s, err);
    if (rc != 0) {
        return rc;
    }
    return s->id != NULL ? link_plain_set(t, o, s->id, err) : LINK_SKIPPED;
}

/* Looks for a replica wherever the remote may have one already. */
static int find_earlier(const struct link_transfer *t, struct search *s,
                        struct err *err)
{
    if (t->tried) {
        return find_there(t, s, err);
    }
    if (!owes(t, META_OWED_WALK)) {
        return 0;
    }
    /* An original has no metadata of ours, and may be known only by the id that
     * a listing gives. */
    return s->moved_name != 0 ? find_there(t, s, err)
                              : look_at(t, NULL, s, err);
}

static int send_new(const struct link_transfer *t, const struct meta_object *o,
                    struct search *s, struct err *err)
{
    const struct link_naming naming = {.headers = {{LINK_SOURCE, s->source}},
                                       .count = 1,
                                       .refused_parts = LINK_PARTS_SMALL};
    int rc;

    s->like = o;
    rc = find_earlier(t, s, err);
    if (rc != 0 || s->id != NULL) {
        return rc != 0 ? rc : link_plain_set(t, o, s->id, err);
    }
    rc = link_send_object(t, o, &naming, err);
    /* A failed attempt has left it, and the next must not leave one more. */
    if (s->damaged != NULL && t->tried && (rc == 0 || rc == ERR_MISMATCH) &&
        strcmp(s->damaged, "null") != 0) {
        s3_client_delete_version(t->client, t->rules->bucket, t->owed->key,
                                 s->damaged, NULL);
    }
    return rc;
}

static int send_object(const struct link_transfer *t,
                       const struct meta_object *o, struct err *err)
{
    struct search s = {.id = NULL};
    int rc;

    if (came_back(t, o->is_replica && !o->is_moved, o->attrs, o->attrs_len)) {
        return 0;
    }
    source_text(t, o->version, o->modified_ms, s.source);
    if (o->is_moved) {
        s.moved_name = o->version;
        s.moved_ms = o->modified_ms;
    }
    rc = owes(t, META_OWED_NEW) && !owes(t, META_OWED_OLDER)
             ? send_new(t, o, &s, err)
             : send_older(t, o, &s, err);
    free(s.id);
    free(s.damaged);
    return rc;
}

/* Sets *@is to whether the marker @o is the newest version of its key. */
static int is_newest(const struct link_transfer *t, const struct meta_object *o,
                     bool *is, struct err *err)
{
    const struct meta_list_query q = {.bucket = t->bucket,
                                      .prefix = t->owed->key,
                                      .exact = true,
                                      .delimiter = "",
                                      .after = "",
                                      .max = 1};
    struct meta_list page = {0};
    int rc = meta_list_versions(t->store->meta, &q, &page, err);

    *is = page.count > 0 && page.entries[0].version == o->version;
    meta_list_free(&page);
    return rc;
}

/* A marker has no metadata. After a lost response it counts as sent if the key
 * is deleted there, because a second marker would hide nothing more. That also
 * keeps opposite links from passing markers to and fro for ever. One that
 * earlier rules have skipped is sent only if it would hide no later version. */
static int send_marker(const struct link_transfer *t,
                       const struct meta_object *o, struct err *err)
{
    bool wanted = !owes(t, META_OWED_OLDER);
    struct s3_info info;
    int rc = !wanted && o->is_unsent ? is_newest(t, o, &wanted, err) : 0;

    if (rc != 0 || !wanted || !owes(t, META_OWED_NEW)) {
        return rc;
    }
    if (t->tried || owes(t, META_OWED_WALK) || has_opposite_link(t)) {
        rc = s3_client_head_object(t->client, t->rules->bucket, t->owed->key,
                                   &info, err);
        if (rc != 0) {
            return rc == ERR_NO_KEY ? 0 : rc;
        }
        s3_info_free(&info);
    }
    return s3_client_delete_object(t->client, t->rules->bucket, t->owed->key,
                                   err);
}

int link_plain_send(const struct link_transfer *t, const struct meta_object *o,
                    struct err *err)
{
    return o->is_marker ? send_marker(t, o, err) : send_object(t, o, err);
}

/* ---- a removal ---- */

int link_plain_drop(const struct link_transfer *t,
                    const struct link_removal *what, const char *id,
                    struct err *err)
{
    const struct s3_put p = about(t, id, true);
    struct http_response response = {0};
    int rc = what->lift ? send_hold(t, false, id, err) : 0;
    struct link_hiding hiding;

    if (!what->remove) {
        return rc;
    }
    rc = link_hide_for_removal(t, false, id, &hiding, err);
    if (rc != 0) {
        return rc;
    }
    if (hiding.stays) {
        return LINK_SKIPPED;
    }
    rc = what->bypass
             ? s3_client_call(t->client, "DELETE", &p, NULL, &response, err)
             : s3_client_delete_version(t->client, p.bucket, p.key, id, err);
    http_response_free(&response);
    if (rc != 0) {
        return rc;
    }
    return link_hide_end(t, false, &hiding, err);
}

/* An erasure looks again after each replica, because an attempt that failed may
 * have left a damaged one. */
int link_plain_remove(const struct link_transfer *t,
                      const struct link_removal *what, struct err *err)
{
    struct search s = {.id = NULL};
    struct meta_replica replica;
    char *last = NULL;
    int rc = link_read_replica(t, t->owed->modified_ms, &replica, err);

    source_text(t, link_removed_name(t, &replica), t->owed->modified_ms,
                s.source);
    if (replica.site == REPLICA_SITE_FOREIGN) {
        s.moved_name = link_removed_name(t, &replica);
        s.moved_ms = t->owed->modified_ms;
    }
    while (rc == 0 && (rc = find_there(t, &s, err)) == 0 && s.id != NULL) {
        rc = last != NULL && strcmp(last, s.id) == 0
                 ? err_set(err, ERR_MISMATCH, LINK_STILL_THERE)
                 : link_plain_drop(t, what, s.id, err);
        free(last);
        last = s.id;
        s.id = NULL;
        if (!owes(t, META_OWED_ERASED)) {
            break;
        }
    }
    free(last);
    return rc;
}
