/* Servers, drives, usage and quotas in MinIO's admin API.
 *
 * The first two are translated from /-/status. Godwit has no pools or erasure
 * sets, so all drives are shown as one set of one pool.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/usage_report.h"
#include "gateway/http/request.h"
#include "gateway/minio/minio_call.h"
#include "store/documents/s3_names.h"
#include "store/store.h"

#define ERASURE_BACKEND 2 /* MinIO's number for it */
#define ANY_SERVER UINT64_MAX

/* ---- /-/status ---- */

struct status {
    char *json;
    bool in_cluster;
    const char *first_drive; /* within @json */
    uint64_t online, offline;
};

static bool is_online(const char *drive)
{
    return json_is(drive, "state", "up") || json_is(drive, "state", "full") ||
           json_is(drive, "state", "draining");
}

/* The caller frees s->json. */
static void read_status(struct request *r, struct status *s)
{
    size_t len;

    admin_status(r);
    *s = (struct status){.json = (char *)buf_take(&r->reply_body, &len),
                         .in_cluster = r->store->cluster != NULL};
    reply_forget(r);
    s->first_drive =
        json_item(s->json, s->in_cluster ? "cluster.drives" : "drives", 0);
    for (const char *d = s->first_drive; d != NULL; d = json_next(d)) {
        *(is_online(d) ? &s->online : &s->offline) += 1;
    }
}

static void copy_text(struct buf *b, const char *name, const char *item,
                      const char *path)
{
    char *text = json_text(item, path);

    minio_put_text(b, name, text);
    free(text);
}

/* Appends the member @name with the drives of @server. */
static void put_drives(struct buf *b, const char *name, const struct status *s,
                       uint64_t server)
{
    uint64_t index = 0;

    minio_put_name(b, name);
    buf_char(b, '[');
    for (const char *d = s->first_drive; d != NULL; d = json_next(d), index++) {
        uint64_t used = json_u64(d, "used_bytes");
        uint64_t room = json_u64(d, "room_bytes");
        if (server != ANY_SERVER && json_u64(d, "server") != server) {
            continue;
        }
        minio_put_comma(b);
        buf_printf(b, "{\"endpoint\":\"drive %llu\"",
                   (unsigned long long)json_u64(d, "id"));
        copy_text(b, "path", d, "path");
        minio_put_text(b, "state", is_online(d) ? "ok" : "offline");
        minio_put_u64(b, "totalspace", used + room);
        minio_put_u64(b, "usedspace", used);
        minio_put_u64(b, "availspace", room);
        minio_put_u64(b, "disk_index", index);
        buf_str(b, ",\"pool_index\":0,\"set_index\":0}");
    }
    buf_char(b, ']');
}

/* @server is an item of the cluster's servers, or NULL for a single server. A
 * server knows only its own uptime. */
static void put_server(struct minio_call *c, const struct status *s,
                       const char *server)
{
    const char *host = request_header(c->r, "host");
    uint64_t id = server != NULL ? json_u64(server, "id") : ANY_SERVER;
    bool is_this = server == NULL || id == json_u64(s->json, "cluster.server");
    struct buf *b = &c->out;

    minio_put_comma(b);
    buf_char(b, '{');
    if (server != NULL) {
        copy_text(b, "endpoint", server, "name");
    } else {
        minio_put_text(b, "endpoint", host != NULL ? host : "");
    }
    minio_put_text(
        b, "state",
        is_this || json_true(server, "heard") ? "online" : "offline");
    copy_text(b, "version", server != NULL ? server : s->json, "version");
    if (is_this) {
        minio_put_u64(b, "uptime", json_u64(s->json, "uptime_s"));
    }
    put_drives(b, "drives", s, id);
    buf_str(b, ",\"poolNumber\":1,\"poolNumbers\":[1]}");
}

/* ---- usage ---- */

static uint64_t total(const struct usage_report *u, enum meta_count which)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < u->bucket_count; i++) {
        sum += u->buckets[i].count[which];
    }
    return sum;
}

static void put_count(struct buf *b, const char *name, uint64_t count)
{
    minio_put_name(b, name);
    buf_printf(b, "{\"count\":%llu}", (unsigned long long)count);
}

int minio_usage_info(struct minio_call *c, struct err *err)
{
    struct usage_report u;
    struct buf *b = &c->out;
    int rc = usage_report_read(c->r->store, false, &u, err);

    if (rc != 0) {
        return rc;
    }
    buf_char(b, '{');
    minio_put_time(b, "lastUpdate", c->r->time_ms);
    minio_put_u64(b, "bucketsCount", u.bucket_count);
    minio_put_u64(b, "objectsCount", total(&u, META_COUNT_OBJECTS));
    minio_put_u64(b, "objectsTotalSize", total(&u, META_COUNT_BYTES));
    buf_str(b, ",\"bucketsUsageInfo\":{");
    for (size_t i = 0; i < u.bucket_count; i++) {
        const uint64_t *count = u.buckets[i].count;
        minio_put_name(b, u.buckets[i].bucket);
        buf_char(b, '{');
        minio_put_u64(b, "size", count[META_COUNT_BYTES]);
        minio_put_u64(b, "objectsCount", count[META_COUNT_OBJECTS]);
        minio_put_u64(b, "versionsCount", count[META_COUNT_VERSIONS]);
        minio_put_u64(b, "deleteMarkersCount", count[META_COUNT_MARKERS]);
        buf_char(b, '}');
    }
    buf_str(b, "}}");
    usage_report_free(&u);
    return 0;
}

/* ---- servers and drives ---- */

/* It reads this server's copy, so that it also answers without a majority. */
int minio_info(struct minio_call *c, struct err *err)
{
    struct usage_report u;
    struct buf *b = &c->out;
    struct status s;
    int rc = usage_report_read(c->r->store, true, &u, err);

    if (rc != 0) {
        return rc;
    }
    read_status(c->r, &s);
    buf_char(b, '{');
    minio_put_text(b, "mode",
                   json_true(s.json, "ready") ? "online" : "offline");
    minio_put_text(b, "region", c->r->store->region);
    put_count(b, "buckets", u.bucket_count);
    put_count(b, "objects", total(&u, META_COUNT_OBJECTS));
    put_count(b, "versions", total(&u, META_COUNT_VERSIONS));
    put_count(b, "deletemarkers", total(&u, META_COUNT_MARKERS));
    buf_str(b, ",\"usage\":{");
    minio_put_u64(b, "size", total(&u, META_COUNT_BYTES));
    buf_str(b, "},\"backend\":{\"backendType\":\"Erasure\"");
    minio_put_u64(b, "onlineDisks", s.online);
    minio_put_u64(b, "offlineDisks", s.offline);
    minio_put_u64(b, "standardSCParity", c->r->store->policy.m);
    buf_printf(b, ",\"totalSets\":[1],\"totalDrivesPerSet\":[%llu]}",
               (unsigned long long)(s.online + s.offline));
    buf_str(b, ",\"servers\":[");
    if (!s.in_cluster) {
        put_server(c, &s, NULL);
    }
    for (const char *server = json_item(s.json, "cluster.servers", 0);
         server != NULL; server = json_next(server)) {
        put_server(c, &s, server);
    }
    buf_str(b, "]}");
    usage_report_free(&u);
    free(s.json);
    return 0;
}

int minio_storage_info(struct minio_call *c, struct err *err)
{
    struct status s;

    (void)err;
    read_status(c->r, &s);
    buf_char(&c->out, '{');
    put_drives(&c->out, "Disks", &s, ANY_SERVER);
    buf_str(&c->out, ",\"Backend\":{");
    minio_put_u64(&c->out, "Type", ERASURE_BACKEND);
    minio_put_u64(&c->out, "StandardSCParity", c->r->store->policy.m);
    buf_str(&c->out, "}}");
    free(s.json);
    return 0;
}

/* It shows which drives are offline. Godwit repairs shards and not drives, so
 * no drive is ever shown as healing. */
int minio_heal_status(struct minio_call *c, struct err *err)
{
    struct status s;

    (void)err;
    read_status(c->r, &s);
    buf_str(&c->out, "{\"sets\":[{\"id\":\"0-0\"");
    put_drives(&c->out, "disks", &s, ANY_SERVER);
    buf_str(&c->out, "}],\"sc_parity\":{");
    minio_put_u64(&c->out, "STANDARD", c->r->store->policy.m);
    buf_str(&c->out, "}}");
    free(s.json);
    return 0;
}

/* ---- quotas ---- */

int minio_get_quota(struct minio_call *c, struct err *err)
{
    const char *bucket = minio_param(c, "bucket");
    struct usage_report u;
    int rc = usage_report_read(c->r->store, false, &u, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < u.bucket_count; i++) {
        uint64_t bytes = u.buckets[i].limit[META_LIMIT_BYTES];
        if (strcmp(u.buckets[i].bucket, bucket) == 0) {
            buf_char(&c->out, '{');
            minio_put_u64(&c->out, "quota", bytes);
            minio_put_u64(&c->out, "size", bytes);
            buf_str(&c->out, bytes > 0 ? ",\"quotatype\":\"hard\"}" : "}");
        }
    }
    usage_report_free(&u);
    return c->out.len > 0 ? 0 : err_set(err, ERR_NO_BUCKET, "no such bucket");
}

static int read_number(const struct minio_call *c, const char *field,
                       uint64_t *value, struct err *err)
{
    *value = 0;
    return minio_member(c, field) == NULL ||
                   (text_u64(minio_text(c, field), value) &&
                    *value < META_UNLIMITED)
               ? 0
               : err_set(err, ERR_BAD_INPUT, "%s: is not a whole number",
                         field);
}

/* Older clients call the size "quota". A size of 0 removes the limit. */
int minio_set_quota(struct minio_call *c, struct err *err)
{
    const char *bucket = minio_param(c, "bucket"), *why = NULL;
    const char *type = minio_text(c, "quotatype");
    uint64_t value[META_LIMIT_KINDS], size, quota, rate, requests;
    bool counted;

    if (read_number(c, "size", &size, err) != 0 ||
        read_number(c, "quota", &quota, err) != 0 ||
        read_number(c, "rate", &rate, err) != 0 ||
        read_number(c, "requests", &requests, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (!s3_bucket_name_valid(bucket, &why)) {
        return err_set(err, ERR_BAD_INPUT, "bucket: %s", why);
    }
    if (rate > 0 || requests > 0 ||
        (type[0] != '\0' && strcmp(type, "hard") != 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "quota: only a hard limit on bytes can be set here; use "
                       "`godwit limit set` for others");
    }
    for (int k = 0; k < META_LIMIT_KINDS; k++) {
        value[k] = META_LIMIT_KEEP;
    }
    value[META_LIMIT_BYTES] = size > 0 ? size : quota;
    return admin_set_limits(c->r, bucket, value, &counted, err);
}
