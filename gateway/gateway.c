#include "gateway/gateway.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/topics.h"
#include "crypto/requests/sigv4.h"
#include "gateway/admin/admin.h"
#include "gateway/gateway_internal.h"
#include "gateway/live/live_hub.h"
#include "gateway/serve/http.h"
#include "gateway/signin/signin.h"
#include "gateway/stop_limit.h"
#include "gateway/tls_auto.h"
#include "gateway/tls_cert.h"
#include "gateway/tls_files.h"
#include "meta/tables/devices/meta_device.h"
#include "store/events/minio_hooks.h"
#include "store/garbage/pin_poll.h"
#include "store/health/measured.h"
#include "store/health/survival_facts.h"
#include "store/identity/credentials.h"
#include "store/jobs/job_request.h"
#include "store/keys/root_source.h"
#include "store/logs/audit.h"
#include "store/logs/traffic.h"
#include "store/open/folders.h"
#include "store/repair/copy_poll.h"
#include "store/repair/group_use.h"
#include "store/repair/replace_turn.h"

#define STOP_GRACE_MS 10000 /* for requests at hand */

static bool is_auto(const struct server_options *o)
{
    return o->tls != NULL && strcmp(o->tls, "auto") == 0;
}

void gateway_tell_deletion(struct gateway *g, const char *bucket,
                           const char *key)
{
    live_hub_tell_deletion(g->live, bucket, key);
}

bool gateway_is_https(const struct gateway *g)
{
    return g->tls != NULL || g->store->options->tls_cert != NULL;
}

/* The URL at which this machine reaches a port that listens at @address. */
static char *local_url(const char *scheme, const char *address)
{
    const char *port = strrchr(address, ':');

    if (text_starts(address, "0.0.0.0:")) {
        return mem_printf("%s://127.0.0.1%s", scheme, port);
    }
    return text_starts(address, "[::]:")
               ? mem_printf("%s://[::1]%s", scheme, port)
               : mem_printf("%s://%s", scheme, address);
}

/* In a cluster, other servers may serve them. */
static void warn_of_devices(const struct gateway *g)
{
    struct meta_device *devices = NULL;
    size_t count = 0;

    if (g->tls == NULL && g->store->cluster == NULL &&
        meta_devices_local(g->store->meta, "", 1, &devices, &count, NULL) ==
            0 &&
        count > 0) {
        log_line(
            LOG_WARN,
            "this store has devices, which cannot connect without --tls auto",
            NULL);
        meta_device_free(devices);
    }
    free(devices);
}

static int open_http(struct gateway *g, struct err *err)
{
    const char *scheme;
    int rc = 0;

    if (is_auto(g->store->options)) {
        rc = tls_auto_open(g->store, &g->tls, err);
    }
    if (rc == 0 && g->store->options->tls_cert != NULL) {
        rc = tls_files_open(g->store->options, &g->tls_files, err);
    }
    if (rc != 0) {
        return rc;
    }
    g->keys = sigv4_keys_new();
    g->signin = signin_new(g->store);
    admin_register_metrics(g->store);
    traffic_begin(g->store, http_traffic);
    topic_serve(g->store->cluster, &admin_support_topic, g->store);
    topic_serve(g->store->cluster, &admin_index_topic, g->store);
    topic_serve(g->store->cluster, &survival_facts_topic, g->store);
    topic_serve(g->store->cluster, &measured_topic, g->store);
    topic_serve(g->store->cluster, &pin_poll_topic, g->store);
    topic_serve(g->store->cluster, &job_request_topic, g->store);
    topic_serve(g->store->cluster, &group_use_topic, g->store);
    topic_serve(g->store->cluster, &copy_poll_topic, g->store);
    topic_serve(g->store->cluster, &replace_turn_topic, g->store);
    admin_trace_open(g);
    g->live = live_hub_new(g->store);
    rc = http_open(g, &g->http, err);
    if (rc != 0) {
        return rc;
    }
    scheme = gateway_is_https(g) ? "https" : "http";
    g->endpoint = mem_printf("%s://%s", scheme, http_address(g->http, false));
    g->admin_endpoint = local_url(
        scheme, http_address(g->http, g->store->options->admin_listen != NULL));
    return 0;
}

static void close_tls(struct gateway *g)
{
    tls_cert_leave(TLS_CLUSTER);
    tls_cert_close();
    tls_auto_free(g->tls);
    tls_files_free(g->tls_files);
}

static void gateway_free(struct gateway *g)
{
    admin_trace_close(g);
    live_hub_free(g->live);
    sigv4_keys_free(g->keys);
    free(g->endpoint);
    free(g->admin_endpoint);
    free(g);
}

int gateway_start(const struct server_options *options, struct gateway **out,
                  struct err *err)
{
    struct gateway *g;
    int rc = options_check(options, err);

    if (rc == 0) {
        rc = http_check_address(options, err);
    }
    if (rc != 0) {
        return rc;
    }
    g = mem_alloc(sizeof *g);
    g->store = store_new(options);
    g->domain = options->domain != NULL ? options->domain : "";
    rc = store_open(g->store, err);
    if (rc == 0 && (rc = folders_to_buckets(g->store, err)) == 0) {
        minio_hooks_store(g->store);
        rc = open_http(g, err);
    }
    if (rc == 0) {
        rc = control_write(g, err);
    }
    if (rc != 0) {
        http_close(g->http);
        signin_free(g->signin);
        close_tls(g);
        store_end(g->store);
        gateway_free(g);
        return rc;
    }
    store_connect(g->store, g->endpoint);
    live_hub_start(g->live);
    http_start(g->http);
    warn_of_devices(g);
    store_begin(g->store);
    if (g->tls != NULL) {
        tls_auto_start(g->tls);
    }
    if (g->tls_files != NULL) {
        tls_files_start(g->tls_files, g->control);
    }
    *out = g;
    return 0;
}

void gateway_reload(struct gateway *g)
{
    log_line(LOG_INFO, "reloading certificates and the root user's access keys",
             "https", gateway_is_https(g) ? "yes" : "no", NULL);
    tls_cert_look_now();
    if (credentials_reload(g->store)) {
        audit_add_root_keys(g->store);
    }
}

bool gateway_is_serving(const struct gateway *g)
{
    return atomic_load(&g->store->ready);
}

void gateway_set_applied(struct gateway *g)
{
    atomic_store(&g->store->applied, true);
}

void gateway_leave(struct gateway *g)
{
    atomic_store(&g->store->leaving, true);
}

void gateway_stop(struct gateway *g)
{
    struct stop_limit *limit = stop_limit_new(STOP_GRACE_MS + STOP_LIMIT_MS);

    gateway_leave(g);
    tls_cert_leave(TLS_OPERATOR); /* it wakes the job that ends next */
    control_remove(g);
    live_hub_leave(g->live);
    topics_close(g->store->cluster);
    http_stop(g->http, STOP_GRACE_MS);
    stop_limit_set(limit, STOP_LIMIT_MS);
    store_leave(g->store);
    signin_free(g->signin);
    close_tls(g);
    store_end(g->store);
    gateway_free(g);
    stop_limit_free(limit);
}

const char *gateway_endpoint(const struct gateway *g)
{
    return g->endpoint;
}

const char *gateway_admin_endpoint(const struct gateway *g)
{
    return g->admin_endpoint;
}

const char *gateway_ca_file(const struct gateway *g)
{
    return g->tls != NULL ? tls_auto_ca_file(g->tls) : NULL;
}

bool gateway_made_credentials(const struct gateway *g)
{
    return g->store->made_credentials;
}
