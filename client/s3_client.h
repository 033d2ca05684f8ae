/* s3_client.h: the S3 operations that the command line and agents use.
 *
 * Requests are path-style and signed (SigV4). Each request body is sent with
 * its CRC64NVME, so that it is checked end to end. A download of a whole object
 * is checked against the stored checksum. Over plain HTTP, the signature covers
 * the SHA-256 of a small body. All other bodies are sent as UNSIGNED-PAYLOAD.
 * If a store refuses the checksum headers, the client sends Content-MD5
 * instead.
 *
 * An upload counts only if the answer repeats that checksum, or else has the
 * body's MD5 as its ETag. Any ETag counts if the answer says that the object is
 * under SSE-KMS or SSE-C, or if it does not have the form of an MD5.
 *
 * The client retries a request in three cases: the request never reached the
 * server; the answer asks for a retry, or is a 200 that does not show success
 * (base/s3/s3_answer.h); or the request is idempotent and got no answer. The
 * client makes up to attempts_max attempts, and the pauses between them have
 * jitter. A conditional write is retried only if it certainly was not executed.
 * An interrupted read resumes with If-Match. A refusal by Godwit's rate limit
 * is not counted as an attempt, unless attempts_max is 1: the request waits for
 * its turn, until minutes pass in which the client gets no request through.
 *
 * An S3 error becomes an ERR_* code (s3_code_error) and a message such as
 * "NoSuchKey: The specified key does not exist."
 *
 * Source: AWS S3 API Reference.
 * Threads: any; operations block their caller.
 */
#ifndef GODWIT_CLIENT_S3_CLIENT_H
#define GODWIT_CLIENT_S3_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/http_response.h"

struct err;
struct s3_client;

#define S3_CLIENT_KEY_MAX 1024
#define S3_CLIENT_DELETE_MAX 1000 /* keys of one DeleteObjects */
#define S3_CLIENT_PARTS_MAX 10000
#define S3_CLIENT_PART_MAX ((uint64_t)5 << 30)

struct s3_client_options {
    const char *endpoint;
    const char *region; /* NULL: us-east-1 */
    const char *access_key;
    const char *secret_key;
    const char *session_token; /* NULL unless the keys are temporary */
    const char *ca_file;       /* or NULL */
    bool insecure;
    const char *pinned_key;                 /* as in http_client_options */
    const struct http_remote_trust *remote; /* replaces @ca_file, unless NULL */
    bool direct;                            /* ignore the proxy variables */
    /* The maximum number of attempts per request; 0 means 4. If it is 1, no
     * write is ever executed twice. An answer of 429, or a conflict (409),
     * always allows 4. */
    unsigned attempts_max;
    /* These two time limits are passed to the HTTP client. 0 selects the
     * default that http_client.h gives. */
    uint64_t connect_timeout_ms;
    uint64_t stall_timeout_ms;
    /* If set, it is asked before each request but GET and HEAD. If it refuses,
     * nothing is sent, and the request fails with ERR_UNAVAILABLE. */
    bool (*may_change)(void *arg, struct err *why);
    void *may_change_arg;
};

/* Creates a client and copies the option strings. Returns ERR_BAD_INPUT if the
 * endpoint or the certificate file is invalid. */
int s3_client_new(const struct s3_client_options *options,
                  struct s3_client **out, struct err *err);
void s3_client_free(struct s3_client *c); /* wipes */
/* Aborts running and future requests, like http_client_break. */
void s3_client_break(struct s3_client *c);

/* Fails if the server is a Godwit that is too old (peer_release.h), or cannot
 * be reached. Each of Godwit's own requests does this by itself, so call it
 * only if a change by plain S3 precedes such a request. The refusal is
 * ERR_UNAVAILABLE for the client of a remote, and else ERR_PRECONDITION. */
[[nodiscard]] int s3_client_validate_release(struct s3_client *c,
                                             struct err *err);

/* One attempt at a request. */
struct s3_exchange {
    const char *bucket, *key; /* each may be NULL */
    bool reads, uploads;      /* the bytes of an object */
    uint64_t sent_us;
    const struct http_response *response; /* NULL: it is not sent yet */
    bool anonymous;                       /* as in struct s3_outcome */
    /* The answer is a 404 without a body or a request id, to a request for a
     * bucket's setting. Only the guard can tell whether it is the store's. */
    bool bare;
};
typedef int s3_guard_fn(void *arg, const struct s3_exchange *, struct err *);
/* Has @fn approve each attempt, and then its answer. A foreign answer
 * (base/s3/s3_answer.h) then gives ERR_IO. The client frees @arg. */
void s3_client_guard(struct s3_client *c, s3_guard_fn *fn, void *arg);
/* Returns that @arg, or NULL if the client has no guard. */
void *s3_client_guard_arg(const struct s3_client *c);

/* ---- buckets ---- */

struct s3_bucket {
    char *name;
    uint64_t time_ms;
};
struct s3_buckets {
    struct s3_bucket *items;
    size_t count;
};

int s3_client_list_buckets(struct s3_client *c, struct s3_buckets *out,
                           struct err *err);
void s3_buckets_free(struct s3_buckets *b);
/* Creates a bucket, with Object Lock enabled if @locked. */
int s3_client_create_bucket(struct s3_client *c, const char *bucket,
                            bool locked, struct err *err);
int s3_client_head_bucket(struct s3_client *c, const char *bucket,
                          struct err *err);
int s3_client_delete_bucket(struct s3_client *c, const char *bucket,
                            struct err *err);

/* ---- listing ----
 * Both listings pass over empty pages, so only the last page can be empty. They
 * return ERR_CORRUPT if such pages do not end, or if the store's markers do not
 * advance (s3_paging.h). Here and in struct s3_info, every ETag has quotes,
 * even if the store has sent none. */

struct s3_object {
    char *key;
    char *etag; /* with its quotes */
    uint64_t size;
    uint64_t time_ms;
    struct buf headers; /* as in struct s3_version */
};
struct s3_page {
    struct s3_object *objects;
    size_t object_count;
    char **prefixes;
    size_t prefix_count;
    /* The continuation token for the next page, or NULL on the last page. */
    char *next;
    char undone[64]; /* "", or the times that answer s3_list.period */
};
struct s3_list {
    const char *bucket;
    const char *prefix;    /* or NULL */
    const char *delimiter; /* or NULL */
    /* The continuation token that came with the previous page, or NULL to
     * request the first page. */
    const char *token;
    unsigned max_keys; /* 0: the server's 1,000 */
    /* If not NULL, the listing starts after this key. */
    const char *after;
    const char *period; /* NULL, or the header x-godwit-period (WIRE.md) */
    bool with_metadata; /* Godwit and MinIO then give the objects' headers. */
};

int s3_client_list_objects(struct s3_client *c, const struct s3_list *l,
                           struct s3_page *out, struct err *err);
void s3_page_free(struct s3_page *p);

/* One entry of a version listing. Listings are sorted by key, and have the
 * newest version of each key first. */
struct s3_version {
    char *key;
    char *version; /* the version id */
    /* The ETag, including its quotes, or NULL for a delete marker. */
    char *etag;
    uint64_t size;
    uint64_t time_ms;
    bool is_marker;
    bool is_latest;
    /* Holds most of the object's HTTP headers, including its tags as the header
     * x-amz-tagging. Each header is stored as a NUL-terminated name followed by
     * a NUL-terminated value. Only MinIO supplies these headers, and only if
     * the listing was requested with @with_metadata. */
    struct buf headers;
};
struct s3_versions {
    struct s3_version *items;
    size_t count;
    char **prefixes; /* into which a delimiter has grouped keys */
    size_t prefix_count;
    /* The key at which the listing continues, or NULL on the last page. */
    char *next_key;
    char *next_version;
};
struct s3_list_versions {
    const char *bucket;
    const char *prefix; /* or NULL */
    /* The key at which to continue the listing: pass next_key of the previous
     * page, or NULL to request the first page. */
    const char *after_key;
    const char *after_version; /* or NULL */
    /* If true, the request asks MinIO to include each version's metadata in the
     * listing. Other stores ignore this option. */
    bool with_metadata;
    const char *delimiter; /* or NULL */
};

int s3_client_list_versions(struct s3_client *c,
                            const struct s3_list_versions *l,
                            struct s3_versions *out, struct err *err);
void s3_versions_free(struct s3_versions *v);
/* Returns true if the page after @v may have more versions of @key, which is
 * the listing's prefix. */
bool s3_versions_go_on(const struct s3_versions *v, const char *key);
/* Reorders one page of a version listing, so that its delete markers and
 * versions are interleaved in listing order. This is needed because some stores
 * list all versions first and the delete markers afterwards. */
void s3_versions_interleave(struct s3_versions *v);

/* ---- objects ---- */

/* A request body of @size bytes. They come from @data, from the callback @read,
 * or from the file @fd at @offset. */
struct s3_body {
    /* The body in memory. If this is NULL, @read or @fd supplies the body. */
    const void *data;
    int fd;
    uint64_t offset;
    uint64_t size;
    /* Supplies up to @max bytes of the body, starting at offset @at. If the
     * request is retried, this callback is called again with earlier
     * offsets. */
    int (*read)(void *arg, uint64_t at, void *p, size_t max, size_t *len,
                struct err *err);
    void *read_arg;
    /* An optional callback that reports that @bytes more bytes have been sent.
     * After a failed attempt it is called with a negative @bytes, to subtract
     * what that attempt sent. */
    void (*progress)(void *arg, int64_t bytes);
    void *progress_arg;
    /* An ETag, without quotes, that confirms an upload although it may not be
     * the body's MD5; or NULL. */
    const char *etag;
    /* The body's CRC64NVME, or NULL if the client has to compute it. A body is
     * read before it is sent only if the request needs a digest of it. */
    const uint64_t *crc64;
};

struct s3_put {
    const char *bucket;
    const char *key;
    const char *content_type; /* or NULL */
    /* Additional request headers, with names in lower case. */
    const struct http_header *headers;
    size_t header_count;
    const char *if_match;      /* or NULL */
    const char *if_none_match; /* "*" or NULL */
    /* The version id to send as the query parameter versionId, or NULL for
     * none. When an object is replicated to MinIO, MinIO stores the replica
     * under this id. */
    const char *version;
    struct s3_body body;
};

/* Uploads an object. If @etag is not NULL, it receives the ETag, which the
 * caller frees. */
int s3_client_put_object(struct s3_client *c, const struct s3_put *p,
                         char **etag, struct err *err);

/* An object's attributes from HEAD or GET. The strings point into @response,
 * which also has all other headers. */
struct s3_info {
    uint64_t size; /* of the whole object */
    uint64_t time_ms;
    const char *etag;         /* "" when none */
    const char *content_type; /* "" when none */
    struct http_response response;
};
void s3_info_free(struct s3_info *i);

/* @out may be NULL, to learn only whether the object exists. */
int s3_client_head_object(struct s3_client *c, const char *bucket,
                          const char *key, struct s3_info *out,
                          struct err *err);

/* Like s3_client_head_object, for @version; NULL means the current version. */
int s3_client_head_version(struct s3_client *c, const char *bucket,
                           const char *key, const char *version,
                           struct s3_info *out, struct err *err);

/* Sets *@size to the size of part @number of a multipart object. @parts is the
 * expected number of parts. Returns ERR_UNSUPPORTED if the store's response has
 * no part count, or if its count differs from @parts. */
int s3_client_part_size(struct s3_client *c, const char *bucket,
                        const char *key, const char *version, unsigned number,
                        unsigned parts, uint64_t *size, struct err *err);

/* Takes the next bytes of a stream. An error ends the stream. */
typedef int s3_sink_fn(void *arg, const void *p, size_t len, struct err *err);

struct s3_get {
    const char *bucket;
    const char *key;
    const char *version;              /* NULL: the current one */
    const char *if_match;             /* or NULL */
    uint64_t offset;                  /* first byte */
    uint64_t length;                  /* 0: to the end */
    const struct http_header *header; /* one more, or NULL */
    /* An optional callback that is called once, before @sink receives the first
     * byte of the object. */
    int (*begin)(void *arg, const struct s3_info *info, struct err *err);
    /* This callback receives the downloaded bytes, in order. */
    s3_sink_fn *sink;
    void *arg;
    struct buf *into; /* instead of @sink: the bytes are appended to it */
};

/* Downloads an object. Returns ERR_MISMATCH if a whole object does not match
 * its checksum. The sink has already received all bytes when that is
 * detected. */
int s3_client_get_object(struct s3_client *c, const struct s3_get *g,
                         struct err *err);

int s3_client_delete_object(struct s3_client *c, const char *bucket,
                            const char *key, struct err *err);
/* Permanently deletes one version of an object. If @version is NULL, it acts
 * like s3_client_delete_object. */
int s3_client_delete_version(struct s3_client *c, const char *bucket,
                             const char *key, const char *version,
                             struct err *err);
/* Deletes an object if it has @etag, and else returns ERR_PRECONDITION. */
int s3_client_delete_matching(struct s3_client *c, const char *bucket,
                              const char *key, const char *etag,
                              struct err *err);
/* Deletes up to S3_CLIENT_DELETE_MAX keys. Calls @failed, unless it is NULL,
 * for each key that was not deleted, and counts these in *@failures. */
int s3_client_delete_objects(struct s3_client *c, const char *bucket,
                             const char *const *keys, size_t count,
                             void (*failed)(void *arg, const char *key,
                                            const char *why),
                             void *arg, size_t *failures, struct err *err);
/* Permanently deletes up to S3_CLIENT_DELETE_MAX versions. Returns ERR_DENIED
 * if the store has kept any of them. */
[[nodiscard]] int s3_client_delete_versions(struct s3_client *c,
                                            const char *bucket,
                                            const struct s3_versions *v,
                                            struct err *err);
/* Copies an object, or its @version, to @to, whose body and if_match are
 * ignored. */
int s3_client_copy_object(struct s3_client *c, const char *from_bucket,
                          const char *from_key, const char *version,
                          const struct s3_put *to, struct err *err);

/* Uploads a subresource, such as "tagging", of an object version. A NULL
 * @version means the current one. */
int s3_client_put_document(struct s3_client *c, const char *bucket,
                           const char *key, const char *version,
                           const char *sub, const char *document,
                           struct err *err);
/* The same for the bucket, key and version of @p, with the headers of @p. */
int s3_client_put_document_with(struct s3_client *c, const struct s3_put *p,
                                const char *sub, const char *document,
                                struct err *err);
/* Fetches the bucket's subresource @sub into *@out, which the caller frees. */
int s3_client_get_document(struct s3_client *c, const char *bucket,
                           const char *sub, char **out, struct err *err);
int s3_client_delete_document(struct s3_client *c, const char *bucket,
                              const char *sub, struct err *err);

/* ---- multipart uploads ---- */

struct s3_part {
    unsigned number; /* 1..S3_CLIENT_PARTS_MAX */
    uint64_t size;
    char *etag; /* with its quotes */
    /* The part's CRC64NVME checksum in base64, or "" if the store has not told
     * it. */
    char crc64nvme[16];
};
struct s3_parts {
    struct s3_part *items;
    size_t count;
};
void s3_parts_free(struct s3_parts *p);

struct s3_client_upload {
    const char *bucket;
    const char *key;
    const char *id;
    bool no_clobber;       /* fail if the object exists */
    const char *crc64nvme; /* expected checksum in base64, or NULL */
    /* Additional request headers for UploadPart and CompleteMultipartUpload. */
    const struct http_header *headers;
    size_t header_count;
    /* Unless it is NULL, a completion sets it to the object's ETag, if the
     * answer has one. The caller frees that. */
    char **etag;
};

/* Starts a multipart upload. It ignores the fields if_match, if_none_match and
 * body of @p. Unless @encryption is NULL, it gets the kind and the key of the
 * upload's encryption, or "". The caller frees both strings. */
int s3_client_create_upload(struct s3_client *c, const struct s3_put *p,
                            char **id, char **encryption, struct err *err);
/* Fills @out, whose ETag the caller frees. */
int s3_client_upload_part(struct s3_client *c, const struct s3_client_upload *u,
                          unsigned number, const struct s3_body *body,
                          struct s3_part *out, struct err *err);
/* Lists all parts of an upload, ordered by number. */
int s3_client_list_parts(struct s3_client *c, const struct s3_client_upload *u,
                         struct s3_parts *out, struct err *err);
int s3_client_complete_upload(struct s3_client *c,
                              const struct s3_client_upload *u,
                              const struct s3_part *parts, size_t count,
                              struct err *err);
int s3_client_abort_upload(struct s3_client *c,
                           const struct s3_client_upload *u, struct err *err);

/* ---- beside S3 ---- */

/* s3_client_tell and s3_client_ask send a signed request for a path such as
 * "/-/status", and append the response body to @out. s3_client_tell sends a
 * POST with @body, and s3_client_ask sends @method without a body. @pairs holds
 * the query parameters as alternating names and values, ending with a NULL
 * name. A parameter whose value is NULL is left out. @pairs itself may be
 * NULL. */
int s3_client_tell(struct s3_client *c, const char *path,
                   const char *const *pairs, const void *body, size_t len,
                   struct buf *out, struct err *err); /* POST with @body */
int s3_client_ask(struct s3_client *c, const char *method, const char *path,
                  const char *const *pairs, struct buf *out, struct err *err);

/* Sends a POST with the bucket, key, headers and body given in @p, and appends
 * the response body to @out. @pairs holds the query parameters, as in
 * s3_client_ask. */
int s3_client_post(struct s3_client *c, const struct s3_put *p,
                   const char *const *pairs, struct buf *out, struct err *err);
/* Sends a request with the HTTP method @method. @p has the bucket, key, headers
 * and any body, which is in memory. If @p->key is NULL, the request addresses
 * the bucket itself. @pairs holds the query parameters as alternating names and
 * values, ending with a NULL name. If a value is NULL, the parameter is sent
 * with an empty value (s3_client_ask would omit it). After a success the caller
 * frees @out. */
int s3_client_call(struct s3_client *c, const char *method,
                   const struct s3_put *p, const char *const *pairs,
                   struct http_response *out, struct err *err);

#endif
