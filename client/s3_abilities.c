#include "client/s3_abilities.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "client/s3_about.h"
#include "client/s3_internal.h"
#include "client/s3_trial.h"
#include "client/xml_walk.h"

/* A document whose root has a child that says "Enabled" or "Suspended". */
struct setting {
    const char *root, *status;
    enum s3_versioning_state state;
};

static int take_status(void *setting, const char *path, const char *text,
                       struct err *err)
{
    struct setting *s = setting;

    (void)err;
    if (text == NULL && strcmp(path, s->root) == 0) {
        s->state = S3_VERSIONS_NEVER;
    }
    if (text == NULL || strcmp(path, s->status) != 0) {
        return 0;
    }
    if (strcmp(text, "Enabled") == 0) {
        s->state = S3_VERSIONS_ENABLED;
    } else if (strcmp(text, "Suspended") == 0) {
        s->state = S3_VERSIONS_SUSPENDED;
    }
    return 0;
}

static enum s3_versioning_state parse(const char *document, const char *root,
                                      const char *status)
{
    struct setting s = {root, status, S3_VERSIONS_UNKNOWN};
    struct err ignored = {{0}};

    if (document == NULL ||
        xml_walk(document, strlen(document), take_status, &s, &ignored) != 0) {
        return S3_VERSIONS_UNKNOWN;
    }
    return s.state;
}

enum s3_versioning_state s3_abilities_versioning(const char *document)
{
    return parse(document, "VersioningConfiguration",
                 "VersioningConfiguration/Status");
}

static enum s3_versioning_state parse_lock(const char *document)
{
    return parse(document, "ObjectLockConfiguration",
                 "ObjectLockConfiguration/ObjectLockEnabled");
}

bool s3_abilities_has_lock(const char *document)
{
    return parse_lock(document) == S3_VERSIONS_ENABLED;
}

/* Returns ERR_UNSUPPORTED if @bucket has the @lack. */
static int probe(struct s3_client *c, const char *bucket, enum s3_lack lack,
                 struct err *err)
{
    struct s3_about tags = {.count = 0};
    char *document = NULL;
    bool lacks;
    int rc;

    if (lack == S3_LACKS_TAGS) {
        rc = s3_client_take_tags(c, bucket, S3_TRIAL_NAME, NULL, &tags, err);
        s3_about_free(&tags);
        return rc == ERR_NO_KEY ? 0 : rc;
    }
    if (lack == S3_LACKS_LOCKS) {
        rc = s3_client_get_document(c, bucket, "object-lock", &document, err);
        lacks =
            rc == ERR_NOT_FOUND || parse_lock(document) == S3_VERSIONS_NEVER;
    } else {
        rc = s3_client_get_document(c, bucket, "versioning", &document, err);
        lacks = s3_abilities_versioning(document) == S3_VERSIONS_NEVER;
    }
    free(document);
    return lacks ? ERR_UNSUPPORTED : rc;
}

int s3_abilities_probe(struct s3_client *c, const char *bucket, unsigned which,
                       unsigned *lacks, struct err *err)
{
    unsigned found = 0;

    for (unsigned lack = 1; lack <= S3_LACKS_TAGS; lack <<= 1) {
        int rc = (which & lack) != 0 ? probe(c, bucket, lack, err) : 0;
        if (rc == ERR_UNSUPPORTED) {
            found |= lack;
        } else if (rc != 0 && !s3_trial_is_refusal(rc)) {
            return rc;
        }
    }
    *lacks = found;
    return 0;
}

bool s3_abilities_may_soft_delete(const struct s3_client *c)
{
    return atomic_load(&c->soft_deletes);
}
