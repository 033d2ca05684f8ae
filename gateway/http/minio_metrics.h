/* minio_metrics.h: who may read the metrics of a server under the name `minio`.
 *
 * As in MinIO, a reader needs credentials unless MINIO_PROMETHEUS_AUTH_TYPE is
 * "public". They are a signature, or the bearer token that `mc admin prometheus
 * generate` makes. Their user needs admin:Prometheus or godwit:Metrics.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_MINIO_METRICS_H
#define GODWIT_GATEWAY_MINIO_METRICS_H

struct request;

/* Returns true if the server runs under that name, and @r asks for one of the
 * paths at which MinIO has its metrics. */
[[nodiscard]] bool minio_metrics_is(const struct request *r);
/* Authenticates and authorizes a request for the metrics, at any of their
 * paths. Returns false if an error reply was sent. */
[[nodiscard]] bool minio_metrics_admit(struct request *r);

#endif
