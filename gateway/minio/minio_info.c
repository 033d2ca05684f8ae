/* Servers, drives, usage and quotas in MinIO's admin API.
 *
 * The first two are translated from /-/status. Godwit has no pools or erasure
 * sets, so all drives are shown as one set of one pool.
 */
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/usage_report.h"
#include "gateway/http/request.h"
#include "gateway/minio/minio_call.h"
#include "store/documents/s3_names.h"
#include "store/events/minio_hooks.h"
#include "store/health/health.h"
#include "store/store.h"

#define ERASURE_BACKEND 2 /* MinIO's number for it */
#define ANY_SERVER UINT64_MAX

/* ---- /-/status ---- */

struct status {
    struct json_tree *tree;
    const struct json_node *root, *drives; /* within @tree */
    uint64_t online, offline;
};

static bool is_online(const struct json_node *drive)
{
    return json_is_text(drive, "state", "up") ||
           json_is_text(drive, "state", "full") ||
           json_is_text(drive, "state", "draining");
}

/* The caller frees s->tree. */
static void read_status(struct store *store, struct status *s)
{
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    struct health health;

    health_take(store, &health);
    admin_status_json(store, &health, &w);
    health_free(&health);
    json_write_finish(&w);
    *s = (struct status){.tree = json_tree_of((const char *)text.data)};
    buf_free(&text);
    s->root = json_tree_root(s->tree);
    s->drives =
        json_at(s->root, store->cluster != NULL ? "cluster.drives" : "drives");
    JSON_EACH (d, s->drives, "") {
        *(is_online(d) ? &s->online : &s->offline) += 1;
    }
}

/* Writes the member @name with the drives of @server. */
static void put_drives(struct json_writer *w, const char *name,
                       const struct status *s, uint64_t server)
{
    const struct json_node *d = json_first(s->drives, "");

    json_write_array(w, name);
    for (uint64_t index = 0; d != NULL; d = d->next, index++) {
        uint64_t used = json_u64_or(d, "used_bytes", 0);
        uint64_t room = json_u64_or(d, "room_bytes", 0);
        if (server != ANY_SERVER && json_u64_or(d, "server", 0) != server) {
            continue;
        }
        json_write_object(w, NULL);
        json_write_textf(w, "endpoint", "drive %llu",
                         (unsigned long long)json_u64_or(d, "id", 0));
        json_write_text(w, "path", json_text_or(d, "path", ""));
        json_write_text(w, "state", is_online(d) ? "ok" : "offline");
        json_write_u64(w, "totalspace", used + room);
        json_write_u64(w, "usedspace", used);
        json_write_u64(w, "availspace", room);
        json_write_u64(w, "disk_index", index);
        json_write_u64(w, "pool_index", 0);
        json_write_u64(w, "set_index", 0);
        json_write_end(w);
    }
    json_write_end(w);
}

/* @server is an item of the cluster's servers, or NULL for a single server. A
 * server knows only its own uptime. */
static void put_server(struct minio_call *c, const struct status *s,
                       const struct json_node *server)
{
    uint64_t id = json_u64_or(server, "id", ANY_SERVER);
    bool is_this =
        server == NULL || id == json_u64_or(s->root, "cluster.server", 0);
    struct json_writer *w = &c->json;

    json_write_object(w, NULL);
    json_write_text(w, "endpoint",
                    json_text_or(server, "name", request_host(c->r)));
    json_write_text(
        w, "state",
        is_this || json_is_true(server, "heard") ? "online" : "offline");
    json_write_text(
        w, "version",
        json_text_or(server != NULL ? server : s->root, "version", ""));
    if (is_this) {
        json_write_u64(w, "uptime", json_u64_or(s->root, "uptime_s", 0));
    }
    put_drives(w, "drives", s, id);
    json_write_u64(w, "poolNumber", 1);
    json_write_raw(w, "poolNumbers", "[1]");
    json_write_end(w);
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

static void put_count(struct json_writer *w, const char *name, uint64_t count)
{
    json_write_object(w, name);
    json_write_u64(w, "count", count);
    json_write_end(w);
}

int minio_usage_info(struct minio_call *c, struct err *err)
{
    struct usage_report u;
    struct json_writer *w = &c->json;
    int rc = usage_report_read(c->r->store, false, &u, err);

    if (rc != 0) {
        return rc;
    }
    json_write_object(w, NULL);
    minio_put_time(w, "lastUpdate", c->r->time_ms);
    json_write_u64(w, "bucketsCount", u.bucket_count);
    json_write_u64(w, "objectsCount", total(&u, META_COUNT_OBJECTS));
    json_write_u64(w, "objectsTotalSize", total(&u, META_COUNT_BYTES));
    json_write_object(w, "bucketsUsageInfo");
    for (size_t i = 0; i < u.bucket_count; i++) {
        const uint64_t *count = u.buckets[i].count;
        json_write_object(w, u.buckets[i].bucket);
        json_write_u64(w, "size", count[META_COUNT_BYTES]);
        json_write_u64(w, "objectsCount", count[META_COUNT_OBJECTS]);
        json_write_u64(w, "versionsCount", count[META_COUNT_VERSIONS]);
        json_write_u64(w, "deleteMarkersCount", count[META_COUNT_MARKERS]);
        json_write_end(w);
    }
    usage_report_free(&u);
    return 0;
}

/* ---- servers and drives ---- */

/* Scripts look here for the ARNs that they give to `mc event add`. */
static void put_webhooks(struct json_writer *w, const struct store *store)
{
    const struct minio_habits *m = &store->options->minio;
    const char *region = store->options->region != NULL ? store->region : "";

    if (m->hook_count == 0) {
        return;
    }
    json_write_array(w, "sqsARN");
    for (size_t i = 0; i < m->hook_count; i++) {
        json_write_textf(w, NULL, "arn:minio:sqs:%s:%s:webhook", region,
                         m->hooks[i].name);
    }
    json_write_end(w);
}

/* It reads this server's copy, so that it also answers without a majority. */
int minio_info(struct minio_call *c, struct err *err)
{
    struct usage_report u;
    struct json_writer *w = &c->json;
    struct status s;
    int rc = usage_report_read(c->r->store, true, &u, err);

    if (rc != 0) {
        return rc;
    }
    read_status(c->r->store, &s);
    json_write_object(w, NULL);
    json_write_text(w, "mode",
                    json_is_true(s.root, "ready") ? "online" : "offline");
    json_write_text(w, "region", c->r->store->region);
    put_webhooks(w, c->r->store);
    put_count(w, "buckets", u.bucket_count);
    put_count(w, "objects", total(&u, META_COUNT_OBJECTS));
    put_count(w, "versions", total(&u, META_COUNT_VERSIONS));
    put_count(w, "deletemarkers", total(&u, META_COUNT_MARKERS));
    json_write_object(w, "usage");
    json_write_u64(w, "size", total(&u, META_COUNT_BYTES));
    json_write_end(w);
    json_write_object(w, "backend");
    json_write_text(w, "backendType", "Erasure");
    json_write_u64(w, "onlineDisks", s.online);
    json_write_u64(w, "offlineDisks", s.offline);
    json_write_u64(w, "standardSCParity", c->r->store->policy.m);
    json_write_raw(w, "totalSets", "[1]");
    json_write_raw(w, "totalDrivesPerSet", "[%llu]",
                   (unsigned long long)(s.online + s.offline));
    json_write_end(w);
    json_write_array(w, "servers");
    if (c->r->store->cluster == NULL) {
        put_server(c, &s, NULL);
    }
    JSON_EACH (server, s.root, "cluster.servers") {
        put_server(c, &s, server);
    }
    usage_report_free(&u);
    json_tree_free(s.tree);
    return 0;
}

int minio_storage_info(struct minio_call *c, struct err *err)
{
    struct status s;

    (void)err;
    read_status(c->r->store, &s);
    json_write_object(&c->json, NULL);
    put_drives(&c->json, "Disks", &s, ANY_SERVER);
    json_write_object(&c->json, "Backend");
    json_write_u64(&c->json, "Type", ERASURE_BACKEND);
    json_write_u64(&c->json, "StandardSCParity", c->r->store->policy.m);
    json_tree_free(s.tree);
    return 0;
}

/* It shows which drives are offline. Godwit repairs shards and not drives, so
 * no drive is ever shown as healing. */
int minio_heal_status(struct minio_call *c, struct err *err)
{
    struct status s;

    (void)err;
    read_status(c->r->store, &s);
    json_write_object(&c->json, NULL);
    json_write_array(&c->json, "sets");
    json_write_object(&c->json, NULL);
    json_write_text(&c->json, "id", "0-0");
    put_drives(&c->json, "disks", &s, ANY_SERVER);
    json_write_end(&c->json);
    json_write_end(&c->json);
    json_write_object(&c->json, "sc_parity");
    json_write_u64(&c->json, "STANDARD", c->r->store->policy.m);
    json_tree_free(s.tree);
    return 0;
}

/* ---- quotas ---- */

int minio_get_quota(struct minio_call *c, struct err *err)
{
    const char *bucket = request_param_text(c->r, "bucket");
    struct usage_report u;
    int rc = usage_report_read(c->r->store, false, &u, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < u.bucket_count; i++) {
        uint64_t bytes = u.buckets[i].limit[META_LIMIT_BYTES];
        if (strcmp(u.buckets[i].bucket, bucket) == 0) {
            json_write_object(&c->json, NULL);
            json_write_u64(&c->json, "quota", bytes);
            json_write_u64(&c->json, "size", bytes);
            if (bytes > 0) {
                json_write_text(&c->json, "quotatype", "hard");
            }
        }
    }
    usage_report_free(&u);
    return c->json.out->len > 0 ? 0
                                : err_set(err, ERR_NO_BUCKET, "no such bucket");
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
    const char *bucket = request_param_text(c->r, "bucket"), *why = NULL;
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
