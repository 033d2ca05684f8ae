#include "cli/move_settings.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "client/s3_client.h"

/* The document that a bucket has as @sub; *@out is NULL when it has none, or
 * its store does not know of such. */
static int read_setting(struct s3_client *c, const char *bucket,
                        const char *sub, char **out, struct err *err)
{
    int rc;

    *out = NULL;
    rc = s3_client_get_document(c, bucket, sub, out, err);
    return rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED ? 0 : rc;
}

/* ---- the bucket ---- */

static int make_bucket(struct s3_client *c, const char *bucket, bool locked,
                       struct err *err)
{
    int rc = s3_client_head_bucket(c, bucket, err);

    if (rc != ERR_NO_BUCKET) {
        return rc;
    }
    return locked ? s3_client_create_locked_bucket(c, bucket, err)
                  : s3_client_create_bucket(c, bucket, err);
}

int move_bucket(struct s3_client *from, struct s3_client *to,
                const char *bucket, bool make, bool *versioned, bool *locked,
                struct err *err)
{
    char *versioning = NULL, *lock = NULL;
    int rc = read_setting(from, bucket, "versioning", &versioning, err);

    if (rc == 0) {
        rc = read_setting(from, bucket, "object-lock", &lock, err);
    }
    *versioned = versioning != NULL && strstr(versioning, "<Status>") != NULL;
    *locked = lock != NULL && strstr(lock, "Enabled") != NULL;
    if (rc == 0 && make) {
        rc = make_bucket(to, bucket, *locked, err);
    }
    if (rc == 0 && make && *versioned && !*locked) {
        rc = s3_client_put_document(
            to, bucket, NULL, NULL, "versioning",
            "<VersioningConfiguration><Status>Enabled</Status>"
            "</VersioningConfiguration>",
            err);
    }
    free(versioning);
    free(lock);
    return rc;
}

/* ---- the rest ---- */

static int bring(struct s3_client *from, struct s3_client *to,
                 const char *bucket, const char *sub, struct err *err)
{
    char *document;
    int rc = read_setting(from, bucket, sub, &document, err);

    if (rc == 0 && document != NULL) {
        rc = s3_client_put_document(to, bucket, NULL, NULL, sub, document, err);
    }
    free(document);
    return rc;
}

/* What names things that only the other store has. */
static int find_left(struct s3_client *from, const char *bucket,
                     const char *sub, const char *mark, const char *how,
                     struct err *err)
{
    char *document;
    int rc = read_setting(from, bucket, sub, &document, err);

    if (rc == 0 && document != NULL && strstr(document, mark) != NULL) {
        rc = err_set(err, ERR_UNSUPPORTED,
                     "not copied; configure it in this store: %s", how);
    }
    free(document);
    return rc;
}

unsigned move_settings(struct s3_client *from, struct s3_client *to,
                       const char *bucket,
                       void (*tell)(const char *bucket, const char *what,
                                    int rc, const struct err *why))
{
    static const char *const taken[] = {"object-lock", "policy",  "lifecycle",
                                        "cors",        "tagging", "website",
                                        "encryption"};
    static const struct {
        const char *sub, *mark, *how;
    } left[] = {
        {"notification", "<Event>", "godwit event"},
        {"replication", "<Rule>", "godwit remote, PutBucketReplication"},
    };
    unsigned missed = 0;

    for (size_t i = 0; i < sizeof taken / sizeof taken[0]; i++) {
        struct err err = {{0}};
        int rc = bring(from, to, bucket, taken[i], &err);
        if (rc != 0) {
            tell(bucket, taken[i], rc, &err);
            missed++;
        }
    }
    for (size_t i = 0; i < sizeof left / sizeof left[0]; i++) {
        struct err err = {{0}};
        int rc = find_left(from, bucket, left[i].sub, left[i].mark, left[i].how,
                           &err);
        if (rc != 0) {
            tell(bucket, left[i].sub, rc, &err);
            missed++;
        }
    }
    return missed;
}
