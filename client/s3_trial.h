/* s3_trial.h: finds out what an S3 store can do, by trying it.
 *
 * A store's name proves nothing: a proxy replaces it, and other stores borrow
 * it. The servers and the command line both use these trials instead.
 *
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_S3_TRIAL_H
#define GODWIT_CLIENT_S3_TRIAL_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct http_response;
struct s3_client;

/* Returns true if the error @rc says that the store does not allow a request,
 * or does not know it. Other errors say nothing about the store. */
bool s3_trial_is_refusal(int rc);

/* ---- protocols ---- */

/* What a store speaks besides S3. With the protocols of Godwit and MinIO, a
 * replica keeps its version id, time and ETag. The numbers are on disk. */
enum remote_kind { REMOTE_PLAIN, REMOTE_GODWIT, REMOTE_MINIO };

/* Returns the protocol that an answer offers. A store that offers none may
 * still speak MinIO's. */
enum remote_kind s3_trial_offer(const struct http_response *r);

/* Finds out whether the store reads the headers of MinIO's replication. This
 * writes nothing, and needs no right. @bucket may be NULL. */
int s3_trial_minio(struct s3_client *c, const char *bucket, bool *speaks,
                   struct err *err);

/* Finds out whether rclone serves @bucket. A store that refuses to tell counts
 * as another kind. */
int s3_trial_rclone(struct s3_client *c, const char *bucket, bool *is_rclone,
                    struct err *err);

constexpr size_t S3_REGION_SIZE = 64; /* a label of a host name fits */

/* What any answer tells of its server, even a refusal. */
struct s3_peer {
    enum remote_kind offer;
    bool is_device;              /* a device's agent, which passes objects on */
    uint64_t time_ms;            /* its clock, or 0 */
    char release[32];            /* a Godwit's PEER_RELEASE_HEADER, or "" */
    char region[S3_REGION_SIZE]; /* the one that the answer names, or "" */
};
/* Finds out whether the server is a Godwit under the name `minio`. */
[[nodiscard]] int s3_client_ask_as_minio(struct s3_client *c, bool *out,
                                         struct err *err);
/* Like s3_client_head_bucket, and fills @peer if there is any answer. */
int s3_client_greet(struct s3_client *c, const char *bucket,
                    struct s3_peer *peer, struct err *err);
/* Checks that an S3 store answers and knows the access key, whatever its rights
 * are. Fills @peer in the same way. @err must not be NULL. */
int s3_trial_access_key(struct s3_client *c, struct s3_peer *peer,
                        struct err *err);
/* Gets the region that the store names, or "". A refusal may name it too, and
 * is then no error. */
[[nodiscard]] int s3_trial_region(struct s3_client *c, char out[S3_REGION_SIZE],
                                  struct err *err);

/* ---- uploads ---- */

enum s3_trial_encryption { S3_TRIAL_CLEAR, S3_TRIAL_SSE_S3, S3_TRIAL_SSE_KMS };
/* Begins a multipart upload below @prefix, and aborts it, which leaves no
 * object even in a locked bucket. Sets *@how to how the store would
 * have encrypted the object without being asked. */
int s3_trial_upload(struct s3_client *c, const char *bucket, const char *prefix,
                    enum s3_trial_encryption *how, struct err *err);
/* Does the same, but for @key itself, and asks for SSE-S3. */
int s3_trial_encrypted_upload(struct s3_client *c, const char *bucket,
                              const char *key, enum s3_trial_encryption *how,
                              struct err *err);
/* Returns ERR_DENIED if the store denies an upload below @prefix. It begins
 * none that the access key could not abort. */
int s3_trial_write(struct s3_client *c, const char *bucket, const char *prefix,
                   struct err *err);

/* ---- keys (s3_trial_keys.c) ---- */

#define S3_TRIAL_NAME ".godwit-probe" /* is in the keys that trials make up */

/* The forms of keys that a store changes if it treats keys as paths. */
enum s3_key_form {
    S3_KEY_LEADING,
    S3_KEY_EMPTY,
    S3_KEY_DOT,
    S3_KEY_DOTS,
    S3_KEY_BACKSLASH,
    S3_KEY_FOLDER,
    S3_KEY_FORMS
};
/* Returns a bit for each form that the key of an object has. */
unsigned s3_trial_forms(const char *key, uint64_t size_bytes);

/* What is known of one bucket, with a bit for each form. It starts as zeroes,
 * and its owner lets one thread use it at a time. */
struct s3_key_trials {
    unsigned tried, kept;
    uint64_t
        probe; /* names the probes, so that a trial removes a failed one's */
    bool read_only; /* no trial may write */
};
/* Returns ERR_UNSUPPORTED if @bucket would not keep such an object under @key,
 * and ERR_PRECONDITION if that cannot be tried. */
int s3_trial_key(struct s3_client *c, const char *bucket, const char *key,
                 uint64_t size_bytes, struct s3_key_trials *known,
                 struct err *err);

#endif
