/* minio_replica.h: the headers of MinIO's bucket replication.
 *
 * With them and the query parameter versionId, a PutObject, a multipart upload
 * or a DeleteObject makes a version with a given id, time and ETag. The id must
 * be a UUID or "null".
 *
 * Source: the requests of a MinIO server that replicates to another one.
 */
#ifndef GODWIT_STORE_MINIO_REPLICA_H
#define GODWIT_STORE_MINIO_REPLICA_H

#define MINIO_SERVER "MinIO" /* the start of MinIO's Server header */
#define MINIO_REPLICATION "x-minio-source-replication-request"
#define MINIO_TIME "x-minio-source-mtime"
#define MINIO_ETAG "x-minio-source-etag"
#define MINIO_MARKER "x-minio-source-deletemarker"
/* If this header is "false", MinIO does not ask its own replication targets for
 * a version that it lacks. */
#define MINIO_PROXY "x-minio-source-proxy-request"
/* When the tags and the legal hold were last set. */
#define MINIO_TAGS_TIME "x-minio-source-replication-tagging-timestamp"
#define MINIO_HOLD_TIME "x-minio-source-replication-legalhold-timestamp"
/* With this header, the body is an SSE-C object in MinIO's encrypted format. */
#define MINIO_SEALED_KEY "x-minio-replication-server-side-encryption-sealed-key"
#define MINIO_STATUS "x-amz-replication-status"

#endif
