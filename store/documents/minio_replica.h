/* minio_replica.h: the headers of MinIO's bucket replication.
 *
 * When a PutObject, a multipart upload or a DeleteObject carries these headers
 * and the query parameter versionId, MinIO creates a version with the id, time
 * and ETag that the request gives. The id must be a UUID or "null".
 *
 * Source: the requests that one MinIO server sends to replicate to another.
 */
#ifndef GODWIT_STORE_MINIO_REPLICA_H
#define GODWIT_STORE_MINIO_REPLICA_H

#define MINIO_REPLICATION "x-minio-source-replication-request"
#define MINIO_TIME "x-minio-source-mtime"
#define MINIO_ETAG "x-minio-source-etag"
#define MINIO_MARKER "x-minio-source-deletemarker"
/* When MinIO gets a request for a version that it does not have, it normally
 * forwards the request to its own replication targets. Setting this header to
 * "false" prevents the forwarding. */
#define MINIO_PROXY "x-minio-source-proxy-request"
/* These headers say when the tags and the legal hold were last set. */
#define MINIO_TAGS_TIME "x-minio-source-replication-tagging-timestamp"
#define MINIO_HOLD_TIME "x-minio-source-replication-legalhold-timestamp"
/* A request carries this header if its body is an SSE-C object in MinIO's own
 * encrypted format. Godwit refuses such a request. */
#define MINIO_SEALED_KEY "x-minio-replication-server-side-encryption-sealed-key"
#define MINIO_STATUS "x-amz-replication-status"

#endif
