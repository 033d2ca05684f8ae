#include "store/health/health.h"

void health_take(struct store *store, struct health *out)
{
    measured_gather(store, &out->measured);
    findings_judge(&out->measured, &out->found);
}

void health_free(struct health *h)
{
    findings_free(&h->found);
    measured_free(&h->measured);
}

const char *health_unready(struct store *store)
{
    const struct service_record own = measured_service(store);

    return findings_unready(&own);
}
