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
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/read/meta_link.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/documents/s3_xml.h"
#include "store/documents/version_id.h"
#include "store/links/link_internal.h"
#include "store/store.h"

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

/* Was it made here, and came back from where it was sent? */
static bool came_back(const struct link_transfer *t,
                      const struct meta_object *o)
{
    char *source = s3_attrs_get(o->attrs, o->attrs_len, LINK_SOURCE);
    char cluster[CLUSTER_TEXT];
    bool is;

    cluster_text(t->store, cluster);
    is = source != NULL && text_starts(source, cluster);
    free(source);
    return is;
}

bool link_plain_takes(const struct link_transfer *t,
                      const struct meta_list_entry *e)
{
    const struct meta_object o = {.attrs = e->attrs, .attrs_len = e->attrs_len};

    return !came_back(t, &o);
}

/* ---- finding it there ---- */

/* Is the version @version (NULL: the current one) there ours? Gives its id. */
static int is_ours(const struct link_transfer *t, const char *version,
                   const char *source, char **id, struct err *err)
{
    struct s3_info info;
    const char *value;
    int rc = s3_client_head_version(t->client, t->rules->bucket, t->owed->key,
                                    version, &info, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY ? 0 : rc;
    }
    value = http_response_header(&info.response, LINK_SOURCE);
    if (value != NULL && strcmp(value, source) == 0) {
        value = http_response_header(&info.response, "x-amz-version-id");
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
        *more = next.next_key != NULL && strcmp(next.next_key, l.prefix) == 0;
    }
    return rc;
}

/* Sets *@id to the remote's id of the version, which the caller frees, or to
 * NULL if the remote does not have it. */
static int find_there(const struct link_transfer *t, const char *source,
                      char **id, struct err *err)
{
    struct s3_versions last = {.count = 0};
    bool more = true;
    int rc;

    *id = NULL;
    rc = is_ours(t, NULL, source, id, err);
    while (rc == 0 && *id == NULL && more) {
        rc = link_next_versions(t, &last, &more, err);
        for (size_t i = 0; rc == 0 && i < last.count && *id == NULL; i++) {
            const struct s3_version *v = &last.items[i];
            if (!v->is_marker && strcmp(v->key, t->owed->key) == 0) {
                rc = is_ours(t, v->version, source, id, err);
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
    char *query =
        mem_strndup(o->tags_len > 0 ? (char *)o->tags : "", o->tags_len);
    struct s3_tags tags = {0};
    struct buf document = {0};
    int rc;

    s3_tags_query(query, S3_TAGS_OBJECT_MAX, &tags, NULL);
    s3_tags_write(&tags, &document);
    buf_char(&document, '\0');
    rc = s3_client_put_document(t->client, t->rules->bucket, t->owed->key, id,
                                "tagging", (char *)document.data, err);
    s3_tags_free(&tags);
    buf_free(&document);
    free(query);
    return rc;
}

static int send_lock(const struct link_transfer *t, const struct meta_object *o,
                     const char *id, struct err *err)
{
    const char *mode = link_retention(o);
    char until[TEXT_TIME_MAX];
    char *document;
    int rc = 0;

    /* The hold comes first, because a remote refuses a shortened retention. */
    if (o->hold_said) {
        document = mem_printf("<LegalHold><Status>%s</Status></LegalHold>",
                              o->hold ? "ON" : "OFF");
        rc = s3_client_put_document(t->client, t->rules->bucket, t->owed->key,
                                    id, "legal-hold", document, err);
        free(document);
    }
    if (rc == 0 && mode != NULL) {
        document = mem_printf(
            "<Retention><Mode>%s</Mode><RetainUntilDate>%s"
            "</RetainUntilDate></Retention>",
            mode, text_iso8601(o->retain_ms, until));
        rc = s3_client_put_document(t->client, t->rules->bucket, t->owed->key,
                                    id, "retention", document, err);
        free(document);
    }
    return rc;
}

int link_plain_set(const struct link_transfer *t, const struct meta_object *o,
                   const char *id, struct err *err)
{
    int rc = 0;

    if ((t->owed->what & META_OWED_TAGS) != 0) {
        rc = send_tags(t, o, id, err);
    }
    if (rc == 0 && (t->owed->what & META_OWED_LOCK) != 0) {
        rc = send_lock(t, o, id, err);
    }
    return rc;
}

/* ---- one change ---- */

/* Returns true if the version itself is to be sent. One that was not current
 * when the walk met it is not, because it would become the newest there. */
static bool is_sent(const struct link_transfer *t)
{
    return (t->owed->what & (META_OWED_NEW | META_OWED_OLDER)) == META_OWED_NEW;
}

static int send_object(const struct link_transfer *t,
                       const struct meta_object *o, struct err *err)
{
    bool is_new = is_sent(t);
    char source[SOURCE_MAX];
    char *id = NULL;
    int rc = 0;

    if (came_back(t, o) ||
        (!is_new && (t->owed->what & (META_OWED_TAGS | META_OWED_LOCK)) == 0)) {
        return 0;
    }
    source_text(t, o->version, o->modified_ms, source);
    if (!is_new || t->tried) {
        rc = find_there(t, source, &id, err);
    } else if ((t->owed->what & META_OWED_WALK) != 0) {
        rc = is_ours(t, NULL, source, &id, err);
    }
    if (rc == 0 && id != NULL) {
        rc = link_plain_set(t, o, id, err);
    } else if (rc == 0 && is_new) {
        struct link_naming naming = {.headers = {{LINK_SOURCE, source}},
                                     .count = 1};
        rc = link_send_object(t, o, &naming, err);
    }
    free(id);
    return rc;
}

/* A marker has no metadata. After a lost response it counts as sent if the key
 * is deleted there, because a second marker would hide nothing more. */
static int send_marker(const struct link_transfer *t, struct err *err)
{
    struct s3_info info;
    int rc;

    if (t->tried) {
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
    if (o->is_marker) {
        return is_sent(t) ? send_marker(t, err) : 0;
    }
    return send_object(t, o, err);
}

int link_plain_remove(const struct link_transfer *t, struct err *err)
{
    char source[SOURCE_MAX];
    struct meta_replica replica;
    char *id = NULL;
    int rc = link_read_replica(t, t->owed->modified_ms, &replica, err);

    if (rc == 0) {
        source_text(t, link_removed_name(t, &replica), t->owed->modified_ms,
                    source);
        rc = find_there(t, source, &id, err);
    }
    if (rc == 0 && id != NULL) {
        rc = s3_client_delete_version(t->client, t->rules->bucket, t->owed->key,
                                      id, err);
    }
    free(id);
    return rc;
}
