/* Sends changes to a MinIO, which keeps ids, times and ETags
 * (store/documents/minio_replica.h).
 *
 * MinIO takes only UUIDs as ids. A version with any other id gets a UUID there
 * that is computed from its site and number.
 */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/minio_replica.h"
#include "store/documents/s3_replication.h"
#include "store/documents/version_id.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_parts.h"

static bool is_uuid(const char *id)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

    for (size_t i = 0; i < sizeof form; i++) {
        if (form[i] == 'x'
                ? id[i] == '\0' || strchr("0123456789abcdef", id[i]) == NULL
                : id[i] != form[i]) {
            return false;
        }
    }
    return true;
}

/* Returns MinIO's id of the version @name, unless that has a UUID of another
 * store. A null version of ours must not replace MinIO's own. */
static const char *id_there(const struct link_transfer *t,
                            const struct meta_replica *r, uint64_t name,
                            uint64_t modified_ms, char out[VERSION_ID_TEXT])
{
    uint64_t site = r->site != 0 ? r->site : t->shared->own_site;

    if (name == META_VERSION_NULL && site != REPLICA_SITE_FOREIGN) {
        name = version_name_shared(site, modified_ms);
    } else if (name != META_VERSION_NULL && name < META_VERSION_SHARED) {
        name = version_name_shared(site, r->origin);
    }
    return version_id_text(name, out);
}

static const char *id_of(const struct link_transfer *t,
                         const struct meta_replica *r,
                         const struct meta_object *o, char out[VERSION_ID_TEXT])
{
    return is_uuid(o->id) ? o->id
                          : id_there(t, r, o->version, o->modified_ms, out);
}

static int call(const struct link_transfer *t, const char *method,
                const struct link_naming *n, struct err *err)
{
    const struct s3_put p = {.bucket = t->rules->bucket,
                             .key = t->owed->key,
                             .version = n->version,
                             .headers = n->headers,
                             .header_count = n->count};
    struct http_response response = {0};
    int rc = s3_client_call(t->client, method, &p, NULL, &response, err);

    http_response_free(&response);
    return rc;
}

static int ask(const struct link_transfer *t, const char *id, bool *known,
               struct err *err)
{
    const struct link_naming n = {
        .headers = {{MINIO_PROXY, "false"}}, .count = 1, .version = id};
    int rc = call(t, "HEAD", &n, err);

    /* A delete marker is answered with 405 and no document. */
    *known = rc == 0 || (rc == ERR_BAD_INPUT && strstr(err->text, " 405 "));
    if (rc == ERR_BAD_INPUT && link_minio_lacks_key(t->owed->key)) {
        return 0;
    }
    return *known || rc == ERR_NOT_FOUND ? 0 : rc;
}

static int send_new(const struct link_transfer *t, const struct meta_object *o,
                    const char *id, struct err *err)
{
    char time[TEXT_TIME_MAX];
    const struct link_naming n = {
        .headers = {{MINIO_REPLICATION, "true"},
                    {MINIO_STATUS, "REPLICA"},
                    {MINIO_TIME, text_iso8601(o->modified_ms, time)},
                    {o->is_marker ? MINIO_MARKER : MINIO_ETAG,
                     o->is_marker ? "true" : o->etag}},
        .count = 4,
        .version = id,
        .replica = true,
        .refused_parts = LINK_PARTS_SMALL};

    return o->is_marker ? call(t, "DELETE", &n, err)
                        : link_send_object(t, o, &n, err);
}

int link_minio_knows(const struct link_transfer *t, const struct meta_object *o,
                     bool *known, struct err *err)
{
    char text[VERSION_ID_TEXT];
    struct meta_replica r;
    int rc = link_read_replica(t, o->modified_ms, &r, err);

    return rc == 0 ? ask(t, id_of(t, &r, o, text), known, err) : rc;
}

int link_minio_send(const struct link_transfer *t, const struct meta_object *o,
                    struct err *err)
{
    bool is_new = (t->owed->what & META_OWED_NEW) != 0, known = false;
    char text[VERSION_ID_TEXT];
    struct meta_replica r;
    int rc = link_read_replica(t, o->modified_ms, &r, err);
    const char *id = id_of(t, &r, o, text);

    if (rc == 0 && (!is_new || t->tried || o->is_replica ||
                    (t->owed->what & META_OWED_WALK) != 0)) {
        rc = ask(t, id, &known, err);
    }
    if (rc == 0 && known && !o->is_marker) {
        return link_plain_set(t, o, id, err);
    }
    if (rc != 0 || known) {
        return rc;
    }
    return is_new ? send_new(t, o, id, err) : LINK_SKIPPED;
}

/* Only the hash of a removed version's foreign id is left, so the id is looked
 * up among the key's versions there. @id is unchanged if none has that hash. */
static int find_id(const struct link_transfer *t, uint64_t name,
                   char id[VERSION_ID_TEXT], struct err *err)
{
    struct s3_versions last = {.count = 0};
    bool more = true;
    int rc = 0;

    while (rc == 0 && more) {
        rc = link_next_versions(t, &last, &more, err);
        for (size_t i = 0; rc == 0 && i < last.count; i++) {
            const char *there = last.items[i].version;
            if (version_name_of(there, strlen(there)) == name) {
                snprintf(id, VERSION_ID_TEXT, "%s", there);
                more = false;
            }
        }
    }
    s3_versions_free(&last);
    return rc;
}

/* An erasure counts only once the store says that the version is gone. */
static int erase(const struct link_transfer *t, const struct link_removal *what,
                 const char *id, struct err *err)
{
    bool known = false;
    int rc = link_plain_drop(t, what, id, err);

    if (rc == 0 && what->remove) {
        rc = ask(t, id, &known, err);
    }
    return rc == 0 && known ? err_set(err, ERR_MISMATCH, LINK_STILL_THERE) : rc;
}

int link_minio_remove(const struct link_transfer *t,
                      const struct link_removal *what, struct err *err)
{
    char id[VERSION_ID_TEXT];
    struct meta_replica r;
    int rc = link_read_replica(t, t->owed->modified_ms, &r, err);
    uint64_t name = link_removed_name(t, &r);
    bool known = false;

    id_there(t, &r, name, t->owed->modified_ms, id);
    if (rc == 0 && version_name_is_hashed(name)) {
        rc = find_id(t, name, id, err);
    }
    if (rc == 0) { /* or a removal might go back and forth between two stores */
        rc = ask(t, id, &known, err);
    }
    if (rc != 0) {
        return rc;
    }
    if ((t->owed->what & META_OWED_ERASED) == 0) {
        return known ? link_plain_drop(t, what, id, err) : 0;
    }
    if (!known && link_minio_lacks_key(t->owed->key)) {
        return 0;
    }
    /* An earlier release may have sent it as plain S3, through a proxy. */
    rc = known ? erase(t, what, id, err) : link_plain_remove(t, what, err);
    return rc == LINK_SKIPPED ? 0 : rc;
}
