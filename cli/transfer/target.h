/* target.h: what the bucket that gets a copy would do to it.
 *
 * S3 gives a copy only its bucket's default encryption, so a copy must ask for
 * its source's. And many stores treat a key as a path, and so change it.
 *
 * Threads: one examines the target and reads its default; then any may use it.
 * Each function blocks its caller.
 */
#ifndef GODWIT_CLI_TARGET_H
#define GODWIT_CLI_TARGET_H

#include "client/s3_client.h"
#include "client/s3_trial.h"

#define TARGET_HEADERS_MAX 2

/* The bucket's default encryption. */
enum target_default {
    TARGET_UNASKED,
    TARGET_UNKNOWN, /* it could not be read */
    TARGET_CLEAR,
    TARGET_SSE_S3,
    TARGET_SSE_KMS
};

/* Whose encryption a copy is to get, as --encryption says. */
enum target_wish { TARGET_WISH_NONE, TARGET_WISH_SOURCE, TARGET_WISH_TARGET };

struct target {
    struct s3_client *client;
    const char *bucket;
    bool same_store; /* as the source's, so it has the same master keys */
    bool dry_run;    /* no trial may write */
    enum target_wish wish;
    /* What the functions below have found out. It starts as zeroes. */
    bool greeted, missing, is_device;
    enum remote_kind kind;
    uint64_t greeted_ms; /* by the store's clock, or 0 */
    enum target_default encryption;
    /* The results of trials (client/s3_trial.h), which a mutex guards. */
    bool tried_upload, tried_asking;
    enum s3_trial_encryption upload, asked_upload;
    struct s3_key_trials keys;
    /* What the comparisons of copies with their sources have shown. */
    _Atomic bool checked_tags;
    _Atomic unsigned checked_headers; /* as in struct transfer_source */
    _Atomic unsigned unconfirmed;     /* a set of enum copy_aspect */
    _Atomic bool wrote_blindly;       /* as in struct upload_options */
};

/* Each asks the store only the first time. target_examine fails only if there
 * is no such bucket. */
int target_examine(struct target *t, struct err *err);
void target_read_default(struct target *t);

/* Returns true if the store takes every key as it is, without a trial. */
bool target_keeps_keys(const struct target *t);
/* Returns true if the store is known to obey If-None-Match in every write. */
bool target_honours_conditions(const struct target *t);

/* Returns false if no copy needs target_encryption. */
bool target_needs_asking(const struct target *t);
/* Writes the headers that keep the encryption of the object whose HEAD or GET
 * got @source. They point into @source, and *@count is 0 if the object is not
 * encrypted, or if the bucket encrypts its copy at @key anyway. Returns
 * ERR_UNSUPPORTED if they might override a default key, or be ignored. */
int target_encryption(struct target *t, const char *key,
                      const struct http_response *source,
                      struct http_header out[TARGET_HEADERS_MAX], size_t *count,
                      struct err *err);

/* Tries whether the store heeds a request to encrypt @key. */
int target_try_encrypting(struct target *t, const char *key, bool *encrypts,
                          struct err *err);

/* Returns ERR_DENIED if @key with that many bytes might be stored as another.
 */
int target_check_key(struct target *t, const char *key, uint64_t size_bytes,
                     struct err *err);

#endif
