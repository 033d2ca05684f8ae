/* s3_internal.h: one signed request of s3_client, shared by its files.
 *
 * Threads: a call belongs to its caller.
 */
#ifndef GODWIT_CLIENT_S3_INTERNAL_H
#define GODWIT_CLIENT_S3_INTERNAL_H

#include <stdatomic.h>

#include "base/buf.h"
#include "base/s3/s3_answer.h"
#include "client/http_client.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"

/* What an object may have of its own, and what a call says besides. */
#define S3_CALL_HEADERS_MAX (HTTP_HEADERS_MAX + 16)

struct s3_client {
    struct http_client *http;
    char *region;
    char *access_key;
    char *secret_key;
    char *session_token; /* or NULL */
    unsigned attempts_max;
    bool tls;
    bool to_remote;     /* of a server, which takes no large answers */
    s3_guard_fn *guard; /* or NULL */
    void *guard_arg;
    bool (*may_change)(void *arg, struct err *why);
    void *may_change_arg;
    atomic_uint admitted;     /* counts the requests that have succeeded */
    atomic_bool no_checksums; /* the store takes only requests without them */
    atomic_bool interop;      /* it lists versions as S3 does only on request */
    atomic_bool soft_deletes; /* see s3_abilities_may_soft_delete */
    atomic_bool virtual_hosts; /* it has refused a bucket's name in the path */
    atomic_bool takes_paths;   /* it has accepted one */
    /* From when on the server's release must be checked (s3_release.c). */
    _Atomic uint64_t release_due_ms;
};

struct s3_call {
    const char *method;
    const char *bucket; /* or NULL */
    const char *key;    /* or NULL */
    struct buf query;   /* encoded and freed by s3_call; see s3_query */
    struct http_header headers[S3_CALL_HEADERS_MAX]; /* lower-case names */
    size_t header_count;
    const struct s3_body *body; /* or NULL */
    bool md5;                   /* send Content-MD5 (of a body in memory) */
    bool no_crc;      /* the header would speak of the object, not the body */
    bool conditional; /* again only when surely not done */
    const char *path; /* instead of bucket and key */
    int (*sink)(void *arg, const struct http_response *r, const void *p,
                size_t len, struct err *err);
    void *sink_arg;
    bool setting;         /* it reads a setting that the bucket may lack */
    bool accepts_gzip;    /* the answer is passed on as it comes */
    bool once;            /* the caller tries again by itself */
    struct s3_peer *peer; /* is filled by each answer; or NULL */
    /* What shows success. s3_call adds the checksum of the body. */
    struct s3_expected expected;
    /* s3_call sets these by the last answer; both are 0 if there was none. */
    int status;
    enum s3_verdict verdict;
    bool over_limit; /* a rate limit refused the attempt before it began */
    bool checksums;  /* the attempt has such headers, which may be at fault */
    bool is_virtual; /* the attempt has the bucket's name in the host name */
    bool was_heard;  /* an answer has come, even if the guard has rejected it */
};

/* Append "name=value" (value may be NULL: just "name"), encoded. */
void s3_query(struct s3_call *k, const char *name, const char *value);
/* Does nothing if @value is NULL. */
void s3_query_given(struct s3_call *k, const char *name, const char *value);
void s3_query_u64(struct s3_call *k, const char *name, uint64_t value);
/* Does nothing if @value is NULL. */
void s3_call_header(struct s3_call *k, const char *name, const char *value);
/* The headers that the object gets. */
void s3_call_about(struct s3_call *k, const struct s3_put *p);

/* Do it; only a 2xx with what k->expected names is a success. Frees k->query.
 * @r must be freed after success. */
int s3_call(struct s3_client *c, struct s3_call *k, struct http_response *r,
            struct err *err);

/* As s3_call, but whatever the server's release is (peer_release.h). */
[[nodiscard]] int s3_call_unchecked(struct s3_client *c, struct s3_call *k,
                                    struct http_response *r, struct err *err);

/* As s3_call when nothing of the answer matters. */
int s3_call_plain(struct s3_client *c, struct s3_call *k, struct err *err);

/* True when the attempt at @k that gave @rc may be made again; then waits.
 * @attempt counts from 0. */
bool s3_again(struct s3_client *c, const struct s3_call *k, int rc,
              unsigned attempt);

/* Text of encoding-type=url: '+' is a blank, %XX a byte; free(). NULL: a bad
 * escape or a NUL. */
char *s3_url_text(const char *s);

/* Returns ERR_CORRUPT unless the head of the 2xx @r can be an object's. A GET
 * asks this before it hands out any byte. */
int s3_check_object(const struct http_response *r, struct err *err);

#endif
