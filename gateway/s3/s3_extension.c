#include "gateway/s3/s3_extension.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_xml.h"
#include "store/documents/version_id.h"
#include "store/store.h"

#define EXTRACT "x-minio-extract"
#define PURGE "x-minio-force-delete"

static bool is_true(const char *text)
{
    return text != NULL && text_ieq(text, "true");
}

bool s3_extension_check(struct request *r)
{
    const char *path =
        r->key != NULL ? r->key : request_param_text(r, "prefix");

    if (r->key == NULL && strcmp(r->method, "GET") == 0 &&
        request_param(r, "events") != NULL) {
        return reply_refuse(r, S3_NotImplemented,
                            "listening for events is not implemented; send "
                            "them to a target of `godwit event` instead");
    }
    if (strstr(path, ".zip/") != NULL && is_true(request_header(r, EXTRACT))) {
        return reply_refuse(r, S3_NotImplemented,
                            EXTRACT
                            ": reading inside ZIP archives is not implemented");
    }
    return true;
}

/* ---- deletions ---- */

bool s3_extension_purges(const struct request *r)
{
    return is_true(request_header(r, PURGE)) &&
           request_param_text(r, "versionId")[0] == '\0';
}

bool s3_extension_check_purge(struct request *r)
{
    char *folder =
        mem_printf("%s%s", r->key, text_ends(r->key, "/") ? "" : "/");
    const struct meta_list_query query = {.bucket = r->bucket,
                                          .prefix = folder,
                                          .delimiter = "",
                                          .after = r->key,
                                          .max = 1};
    struct meta_bucket bucket = {0};
    struct meta_list below = {0};
    struct err err = {{0}};
    int rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, &err);
    bool leaves_data;

    if (rc == 0 && strlen(folder) <= META_KEY_MAX) {
        rc = meta_list_objects(r->store->meta, &query, &below, &err);
    }
    leaves_data =
        below.count > 0 || bucket.config[META_CONFIG_VERSIONING].len > 0;
    meta_list_free(&below);
    meta_bucket_free(&bucket);
    free(folder);
    if (leaves_data) {
        return reply_refuse(r, S3_NotImplemented,
                            PURGE
                            " is not implemented for folders and versions; use "
                            "`mc rm --recursive --versions`");
    }
    return request_ok(r, rc, &err);
}

/* ---- listings ---- */

/* A migration to any release of Godwit lists versions in this way too. It would
 * take the answer for all that a version has, and lose its lock. */
bool s3_extension_lists_metadata(const struct request *r)
{
    const char *agent = request_header(r, "user-agent");

    return is_true(request_param(r, "metadata")) &&
           (r->op == S3_OP_ListObjectsV2 ||
            (agent != NULL && text_starts(agent, "MinIO")));
}

/* Clients expect the spelling X-Amz-Meta-Name. A name or a value that XML does
 * not allow is left out, because it would spoil the whole page. */
static bool show_attribute(void *xml, const char *name, const char *value)
{
    if (!text_utf8(value, strlen(value))) {
        return true;
    }
    if (text_starts(name, "content-") ||
        names_have(STRINGS("cache-control", "expires"), name)) {
        xml_text(xml, name, value);
    } else if (text_starts(name, METADATA_HEADER) &&
               name_is_plain(name, "-_.", META_ATTRS_MAX)) {
        char *element = mem_strdup(name);
        for (char *c = element; *c != '\0'; c++) {
            if (c == element || c[-1] == '-') {
                *c = (char)toupper((unsigned char)*c);
            }
        }
        xml_text(xml, element, value);
        free(element);
    }
    return true;
}

void s3_extension_show_metadata(struct request *r,
                                const struct meta_list_entry *e,
                                struct buf *xml)
{
    const struct meta_object o = {.attrs = e->attrs,
                                  .attrs_len = e->attrs_len,
                                  .tags = e->tags,
                                  .tags_len = e->tags_len};
    bool of_version = r->op == S3_OP_ListObjectVersions;
    const char *read = of_version ? "s3:GetObjectVersion" : "s3:GetObject";
    const char *read_tags =
        of_version ? "s3:GetObjectVersionTagging" : "s3:GetObjectTagging";
    char id[VERSION_ID_TEXT];
    struct buf values = {0};

    if (of_version) {
        s3_values_add(&values, KEY_VERSION,
                      version_id_shown(e->version, e->id, id));
    }
    if (s3_listed_allowed_with(r, read, e->name, &o, &values)) {
        xml_open(xml, "UserMetadata");
        s3_attrs_each(e->attrs, e->attrs_len, show_attribute, xml);
        xml_close(xml, "UserMetadata");
    }
    if (e->tags_len > 0 &&
        s3_listed_allowed_with(r, read_tags, e->name, &o, &values)) {
        xml_open(xml, "UserTags");
        xml_escape(xml, (const char *)e->tags, e->tags_len);
        xml_close(xml, "UserTags");
    }
    buf_free(&values);
}
