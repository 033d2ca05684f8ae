#include "gateway/tls_auto.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/sockets/dual_stack.h"
#include "base/units.h"
#include "cluster/ca_cert.h"
#include "cluster/cluster.h"
#include "cluster/identity.h"
#include "gateway/http/s3_router.h"
#include "gateway/tls_cert.h"
#include "store/store.h"

#define LOOK_MS 10000  /* the clock may have been set, or the machine slept */
#define SOON_MS 1000   /* while there is no certificate */
#define AGAIN_MS 30000 /* while an old one does */

struct tls_auto {
    struct store *store;
    struct identity identity; /* once it runs, of others its ca_key alone */
    char *ca_file;
    struct ca_certs ca; /* of a store that stands alone */
    const struct ca_cert *shown_ca;
    char *names[PKI_NAMES_MAX];
    size_t name_count;
    uint64_t from_s, until_s; /* of the certificate that is shown */
    bool fresh;               /* it was made by this start */
    uint64_t told_ms;         /* when a failure was last logged; 0: never */
};

/* ---- names ---- */

static int add_name(struct tls_auto *t, const char *name)
{
    if (!pki_name_ok(name)) {
        return ERR_BAD_INPUT;
    }
    for (size_t i = 0; i < t->name_count; i++) {
        if (strcasecmp(t->names[i], name) == 0) {
            return 0;
        }
    }
    if (t->name_count == PKI_NAMES_MAX) {
        log_errf(
            LOG_WARN, "the certificate lacks a name",
            "%s: it has the limit of %d names; those of --tls-name come first",
            name, PKI_NAMES_MAX);
        return ERR_LIMIT;
    }
    t->names[t->name_count++] = mem_strdup(name);
    return 0;
}

/* The host of ADDR:PORT; free(). */
static char *host_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    size_t len = colon != NULL ? (size_t)(colon - address) : strlen(address);

    if (len >= 2 && address[0] == '[' && address[len - 1] == ']') {
        return mem_strndup(address + 1, len - 2);
    }
    return mem_strndup(address, len);
}

static void add_interfaces(struct tls_auto *t)
{
    struct ifaddrs *all = NULL;
    char text[INET6_ADDRSTRLEN];

    if (getifaddrs(&all) != 0) {
        return;
    }
    for (struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const struct sockaddr *a = i->ifa_addr;
        const void *address = NULL;
        if (a != NULL && a->sa_family == AF_INET) {
            address = &((const struct sockaddr_in *)(const void *)a)->sin_addr;
        } else if (a != NULL && a->sa_family == AF_INET6) {
            address =
                &((const struct sockaddr_in6 *)(const void *)a)->sin6_addr;
        }
        if (address != NULL && (i->ifa_flags & IFF_UP) &&
            inet_ntop(a->sa_family, address, text, sizeof text) != NULL) {
            add_name(t, text);
        }
    }
    freeifaddrs(all);
}

/* With all names in front of it. */
static void add_domain(struct tls_auto *t, const char *option)
{
    size_t len;
    const char *name = s3_domain_name(option, &len);
    char *domain = mem_strndup(name, len), *any = mem_printf("*.%s", domain);

    add_name(t, domain);
    add_name(t, any);
    free(domain);
    free(any);
}

/* Adds the host of @address, which may be NULL. Returns true if it stands for
 * all addresses of this machine. */
static bool add_host(struct tls_auto *t, const char *address)
{
    char *host;
    bool is_any;

    if (address == NULL) {
        return false;
    }
    host = dual_stack_is(address) ? mem_strdup("0.0.0.0") : host_of(address);
    add_name(t, host); /* also "0.0.0.0": the endpoint is called so */
    is_any = names_have(STRINGS("", "0.0.0.0", "::"), host);
    free(host);
    return is_any;
}

static int collect_names(struct tls_auto *t, struct err *err)
{
    const struct server_options *o = t->store->options;
    char host[256] = {0};
    bool listens_on_all;

    for (size_t i = 0; i < o->tls_name.count; i++) {
        int rc = add_name(t, o->tls_name.items[i]);
        if (rc != 0) {
            return err_set(err, rc,
                           "tls-name: %s is not an IP address or a host name, "
                           "or there are more than %d names",
                           o->tls_name.items[i], PKI_NAMES_MAX);
        }
    }
    add_name(t, "localhost");
    add_name(t, "127.0.0.1");
    add_name(t, "::1");
    listens_on_all = add_host(t, o->listen);
    add_host(t, o->advertise);
    if (gethostname(host, sizeof host - 1) == 0) {
        add_name(t, host);
    }
    if (o->domain != NULL && o->domain[0] != '\0') {
        add_domain(t, o->domain);
    }
    for (size_t i = 0; i < o->website_domain.count; i++) {
        add_domain(t, o->website_domain.items[i]);
    }
    listens_on_all |= add_host(t, o->admin_listen);
    listens_on_all |= add_host(t, o->minio.console);
    if (listens_on_all) {
        add_interfaces(t);
    }
    return 0;
}

/* ---- what is shown ---- */

const struct ca_cert *tls_auto_ca(const struct tls_auto *t)
{
    return t->store->cluster != NULL ? cluster_ca(t->store->cluster)
                                     : ca_certs_newest(&t->ca);
}

static int show(struct tls_auto *t, struct err *err)
{
    const struct identity *id = &t->identity;
    const struct ca_cert *ca = tls_auto_ca(t);
    struct buf chain = {0};
    struct pki_cert info;
    int rc = pki_cert_read(id->https_cert.data, id->https_cert.len, &info, err);

    if (rc != 0) {
        return rc;
    }
    /* The CA goes along: who enrols knows it by its fingerprint only. */
    buf_append(&chain, id->https_cert.data, id->https_cert.len);
    buf_append(&chain, ca->pem.data, ca->pem.len);
    rc = tls_cert_show(TLS_CLUSTER, &chain, &id->https_key, err);
    buf_free(&chain);
    if (rc == 0) {
        t->from_s = info.not_before_s;
        t->until_s = info.not_after_s;
        t->shown_ca = ca;
    }
    return rc;
}

/* ---- certificates ---- */

/* A new certificate, by the key at hand or by another server. */
static int certify(struct tls_auto *t, struct err *err)
{
    const char *const *names = (const char *const *)t->names;
    struct identity *id = &t->identity;
    struct buf request = {0}, cert = {0};
    int rc = identity_https_request(id, &request, err);

    if (rc == 0 && id->ca_key.len > 0) {
        rc = pki_issue_https(&id->ca_key, &id->ca_cert, request.data,
                             request.len, names, t->name_count,
                             clock_real_ms() / 1000, &cert, err);
    } else if (rc == 0) {
        rc = cluster_issue_https(t->store->cluster, &request, names,
                                 t->name_count, &cert, err);
    }
    if (rc == 0) {
        rc = identity_https_accept(id, &cert, err);
    }
    if (rc == 0) {
        rc = show(t, err);
    }
    t->fresh = t->fresh || rc == 0;
    buf_free(&request);
    buf_free(&cert);
    return rc;
}

int tls_auto_issue_device(struct tls_auto *t, const void *request,
                          size_t request_len, uint64_t number, struct buf *cert,
                          struct err *err)
{
    const struct identity *id = &t->identity;

    if (t->store->cluster != NULL) {
        return cluster_issue_device(t->store->cluster, request, request_len,
                                    number, cert, err);
    }
    return pki_issue_device(&id->ca_key, &tls_auto_ca(t)->pem, request,
                            request_len, number, clock_real_ms() / 1000, cert,
                            err);
}

int tls_auto_sign_policy(struct tls_auto *t, const void *p, size_t len,
                         struct buf *signature, struct err *err)
{
    if (t->store->cluster != NULL) {
        return cluster_sign_policy(t->store->cluster, p, len, signature, err);
    }
    return pki_sign_policy(&t->identity.ca_key, p, len, signature, err);
}

static bool is_due(const struct tls_auto *t)
{
    return !t->fresh || t->shown_ca != tls_auto_ca(t) ||
           pki_renewal_due(t->from_s, t->until_s, clock_real_ms() / 1000);
}

/* In a cluster its keeper does it. */
static int renew_ca(struct tls_auto *t, struct err *err)
{
    bool renewed = false;
    int rc = t->store->cluster == NULL
                 ? identity_ca_renew(&t->identity, clock_real_ms() / 1000,
                                     &renewed, err)
                 : 0;

    if (renewed) {
        ca_certs_add(&t->ca, &t->identity.ca_cert);
    }
    return rc;
}

/* Called by the thread of tls_cert.h: renews the certificate when that is due,
 * and gives the time until the next look. */
static uint64_t look(void *arg, bool asked)
{
    struct tls_auto *t = arg;
    uint64_t now_ms = clock_mono_ms();
    struct err err = {{0}};
    int rc = renew_ca(t, &err);

    (void)asked;
    if (rc == 0 && !is_due(t)) {
        return LOOK_MS;
    }
    if (rc == 0 && certify(t, &err) == 0) {
        log_errf(LOG_INFO, "https certificate renewed", "valid for %d days",
                 PKI_CERT_DAYS);
        return LOOK_MS;
    }
    if (t->told_ms == 0 || now_ms - t->told_ms > HOUR_MS) {
        log_errf(LOG_WARN, "could not renew the https certificate", "%s",
                 err.text);
        t->told_ms = now_ms;
    }
    return tls_cert_is_shown(TLS_CLUSTER) ? AGAIN_MS : SOON_MS;
}

/* ---- life ---- */

/* Makes the key of the first start; a damaged one is found now. */
static int load_key(struct tls_auto *t, struct err *err)
{
    struct buf request = {0};
    int rc = identity_https_request(&t->identity, &request, err);

    buf_free(&request);
    return rc;
}

/* Others read it from other folders. */
static char *whole_path(const char *dir)
{
    char *path = mem_printf("%s/ca.crt", dir);
    char *whole = realpath(path, NULL);

    if (whole == NULL) {
        return path;
    }
    free(path);
    return whole;
}

/* What is there, made whole as far as this server can by itself. */
static int load(struct tls_auto *t, struct err *err)
{
    struct store *store = t->store;
    struct identity *id = &t->identity;
    int rc = identity_load(store->options->data, id, err);

    if (rc == 0 && store->cluster == NULL) {
        rc = identity_ca(id, store->cluster_id, clock_real_ms() / 1000, err);
        if (rc == 0) {
            ca_certs_add(&t->ca, &id->ca_cert);
        }
    }
    if (rc == 0) {
        rc = load_key(t, err);
    }
    if (rc == 0) {
        rc = collect_names(t, err);
    }
    if (rc != 0) {
        return rc;
    }
    t->ca_file = whole_path(id->dir);
    if (id->ca_key.len > 0) {
        return certify(t, err);
    }
    if (id->https_cert.len > 0 && show(t, err) != 0) {
        log_errf(LOG_WARN, "https certificate", "%s", err->text);
    }
    return 0;
}

int tls_auto_open(struct store *store, struct tls_auto **out, struct err *err)
{
    struct tls_auto *t = mem_alloc(sizeof *t);
    int rc;

    t->store = store;
    rc = load(t, err);
    if (rc != 0) {
        tls_auto_free(t);
        return err_wrap(err, rc, "tls");
    }
    *out = t;
    return 0;
}

void tls_auto_start(struct tls_auto *t)
{
    tls_cert_keep(TLS_CLUSTER, look, t);
}

void tls_auto_free(struct tls_auto *t)
{
    if (t == NULL) {
        return;
    }
    names_free_each(t->names, t->name_count);
    identity_free(&t->identity);
    ca_certs_free(&t->ca);
    free(t->ca_file);
    free(t);
}

const char *tls_auto_ca_file(const struct tls_auto *t)
{
    return t->ca_file;
}
