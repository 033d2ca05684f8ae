#include "cli/transfer/target.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"

#define KIND "x-amz-server-side-encryption"
#define KEY KIND "-aws-kms-key-id"

/* Copies take turns, so that each trial is made once. */
static pthread_mutex_t trying = PTHREAD_MUTEX_INITIALIZER;

int target_examine(struct target *t, struct err *err)
{
    if (!t->greeted) {
        struct s3_peer peer = {.time_ms = 0};

        t->missing =
            s3_client_greet(t->client, t->bucket, &peer, NULL) == ERR_NO_BUCKET;
        t->kind = peer.offer;
        t->greeted_ms = peer.time_ms;
        t->is_device = peer.is_device;
        t->greeted = true;
    }
    return t->missing
               ? err_set(err, ERR_NO_BUCKET,
                         "s3://%s: NoSuchBucket: there is no such bucket",
                         t->bucket)
               : 0;
}

void target_read_default(struct target *t)
{
    char *rules = NULL;
    int rc;

    if (t->encryption != TARGET_UNASKED || t->wish != TARGET_WISH_NONE) {
        return;
    }
    rc = s3_client_get_document(t->client, t->bucket, "encryption", &rules,
                                NULL);
    if (rc == 0) {
        t->encryption = strstr(rules, ">aws:kms") != NULL   ? TARGET_SSE_KMS
                        : strstr(rules, ">AES256<") != NULL ? TARGET_SSE_S3
                                                            : TARGET_CLEAR;
    } else {
        t->encryption =
            rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED || rc == ERR_NO_BUCKET
                ? TARGET_CLEAR
                : TARGET_UNKNOWN;
    }
    free(rules);
}

bool target_keeps_keys(const struct target *t)
{
    return t->kind == REMOTE_GODWIT || t->is_device;
}

bool target_honours_conditions(const struct target *t)
{
    return t->kind == REMOTE_GODWIT;
}

bool target_needs_asking(const struct target *t)
{
    /* Godwit's CopyObject keeps the encryption unless the bucket has a
     * default. */
    bool inherits = t->same_store && t->kind == REMOTE_GODWIT;

    if (t->wish != TARGET_WISH_NONE) {
        return t->wish == TARGET_WISH_SOURCE;
    }
    switch (t->encryption) {
        case TARGET_CLEAR: /* a sealing rule acts as a default, but is not shown
                            */
            return true;
        case TARGET_SSE_S3:
            return t->same_store;
        case TARGET_SSE_KMS:
            return false;
        default:
            return !inherits;
    }
}

/* A dry run cannot try, and so reports no refusal that may not come. */
static enum s3_trial_encryption try_default(struct target *t, const char *key)
{
    char *folder = mem_strndup(key, (size_t)(name_last(key) - key));
    enum s3_trial_encryption how;

    pthread_mutex_lock(&trying);
    if (!t->tried_upload && !t->dry_run) {
        int rc =
            s3_trial_upload(t->client, t->bucket, folder, &t->upload, NULL);
        t->tried_upload = rc == 0 || s3_trial_is_refusal(rc);
    }
    how = t->dry_run ? S3_TRIAL_SSE_KMS : t->upload;
    pthread_mutex_unlock(&trying);
    free(folder);
    return how;
}

/* Some stores accept a request for encryption, and store the bytes as they are.
 * The copy would show that only when its plaintext is there. */
[[nodiscard]] static int check_encrypts(struct target *t, const char *key,
                                        struct err *err)
{
    bool encrypts;
    int rc;

    if (t->same_store || t->dry_run || t->kind == REMOTE_GODWIT ||
        t->is_device) {
        return 0;
    }
    rc = target_try_encrypting(t, key, &encrypts, err);
    if (rc != 0) {
        return err_wrap(err, s3_trial_is_refusal(rc) ? ERR_UNSUPPORTED : rc,
                        "in a trial");
    }
    return encrypts ? 0
                    : err_set(err, ERR_UNSUPPORTED,
                              "the target ignores requests for encryption");
}

int target_encryption(struct target *t, const char *key,
                      const struct http_response *source,
                      struct http_header out[TARGET_HEADERS_MAX], size_t *count,
                      struct err *err)
{
    const char *kind = http_response_header(source, KIND);
    const char *master = http_response_header(source, KEY);
    bool unknown = t->encryption == TARGET_UNKNOWN;
    bool keeps_master = master != NULL && t->same_store;

    *count = 0;
    if (kind == NULL) {
        return 0;
    }
    if (unknown) {
        enum s3_trial_encryption how = try_default(t, key);

        if (how == S3_TRIAL_SSE_KMS ||
            (how == S3_TRIAL_SSE_S3 && !keeps_master)) {
            return 0;
        }
        unknown = how == S3_TRIAL_CLEAR;
    }
    if (keeps_master) {
        out[(*count)++] = (struct http_header){KIND, kind};
        out[(*count)++] = (struct http_header){KEY, master};
    } else {
        out[(*count)++] = (struct http_header){KIND, "AES256"};
    }
    if (unknown) {
        return err_set(err, ERR_UNSUPPORTED,
                       "the target's default encryption cannot be read");
    }
    return check_encrypts(t, key, err);
}

int target_try_encrypting(struct target *t, const char *key, bool *encrypts,
                          struct err *err)
{
    char *probe =
        mem_printf("%.*s" S3_TRIAL_NAME, (int)(name_last(key) - key), key);
    int rc = 0;

    pthread_mutex_lock(&trying);
    if (!t->tried_asking) {
        rc = s3_trial_encrypted_upload(t->client, t->bucket, probe,
                                       &t->asked_upload, err);
        if (rc == ERR_DENIED) { /* a policy may allow only certain names */
            rc = s3_trial_encrypted_upload(t->client, t->bucket, key,
                                           &t->asked_upload, err);
        }
        t->tried_asking = rc == 0;
    }
    *encrypts = t->asked_upload != S3_TRIAL_CLEAR;
    pthread_mutex_unlock(&trying);
    free(probe);
    return rc;
}

int target_check_key(struct target *t, const char *key, uint64_t size_bytes,
                     struct err *err)
{
    struct err why = {{0}};
    int rc;

    if (target_keeps_keys(t) || s3_trial_forms(key, size_bytes) == 0) {
        return 0;
    }
    pthread_mutex_lock(&trying);
    t->keys.read_only = t->dry_run;
    rc = s3_trial_key(t->client, t->bucket, key, size_bytes, &t->keys, &why);
    pthread_mutex_unlock(&trying);
    if (rc == 0 || (rc == ERR_PRECONDITION && t->dry_run)) {
        return 0;
    }
    return err_set(err, ERR_DENIED,
                   "%s: not copied: %s; godwit cp copies it nevertheless", key,
                   why.text);
}
