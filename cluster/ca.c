/* The CA's certificate, exchanged when it is not good by the clock or ends soon
 * (identity_ca_renew).
 *
 * Servers and devices believe the CA's key and look at no date of it
 * (crypto/tls/x509_dates.h); clients of https look at the dates, too. So who
 * leads the catalogue makes another certificate for the same key, and the
 * others take the leader's, of which its pongs tell. What the CA issued stays
 * good all the while, and no connection ends.
 */
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "cluster/cluster_internal.h"
#include "crypto/tls/tls.h"
#include "meta/meta.h"

#define AGAIN_MS 60000 /* when it failed */

const struct ca_cert *cluster_ca(const struct cluster *c)
{
    return ca_certs_newest(&c->ca);
}

int cluster_answer_ca(struct cluster *c, struct net_request *r,
                      struct buf *answer, struct err *err)
{
    const struct buf *pem = &cluster_ca(c)->pem;

    (void)r;
    (void)err;
    buf_append(answer, pem->data, pem->len);
    return 0;
}

/* Has @server told of another than the one here? */
static bool has_other(struct cluster *c, uint32_t server)
{
    static const uint8_t unknown[PKI_FINGERPRINT];
    const uint8_t *own = cluster_ca(c)->info.fingerprint;
    bool other = false;

    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (p->id == server) {
            other = memcmp(p->ca, unknown, sizeof p->ca) != 0 &&
                    memcmp(p->ca, own, sizeof p->ca) != 0;
        }
    }
    pthread_mutex_unlock(&c->mutex);
    return other;
}

static int take(struct cluster *c, uint32_t from, struct err *err)
{
    struct buf question = {0}, cert = {0};
    int rc = cluster_ask(c, from, CLUSTER_CA, &question, &cert, err);

    if (rc == 0) {
        rc = identity_ca_take(&c->identity, &cert, err);
    }
    buf_free(&cert);
    return rc;
}

int cluster_use_ca(struct cluster *c, struct err *err)
{
    struct tls_context *tls;
    int rc = identity_tls(&c->identity, &tls, err);

    if (rc == 0) {
        ca_certs_add(&c->ca, &c->identity.ca_cert);
        net_renew(c->net, tls);
    }
    return rc;
}

void cluster_keep_ca(struct cluster *c, const struct meta_stats *stats)
{
    uint64_t now_ms = clock_mono_ms();
    struct err err = {{0}};
    bool changed = false;
    int rc = 0;

    if (now_ms < c->ca_again_ms) {
        return;
    }
    if (stats->leader) {
        rc = identity_ca_renew(&c->identity, clock_real_ms() / 1000, &changed,
                               &err);
    } else if (has_other(c, stats->leader_server)) {
        rc = take(c, stats->leader_server, &err);
        changed = rc == 0;
    }
    if (changed) {
        rc = cluster_use_ca(c, &err);
    }
    if (rc != 0) {
        log_errf(LOG_WARN, "could not replace the CA's certificate", "%s",
                 err.text);
        c->ca_again_ms = now_ms + AGAIN_MS;
    }
}
