#include "cli/transfer/names_key.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "cli/transfer/objects.h"
#include "crypto/seal/seal_name.h"

struct survey {
    const struct seal_names *names;
    bool has_sealed, has_own;
};

static void look_at(struct survey *s, const char *key)
{
    char *plain;

    /* An empty component opens with every key. */
    if (key[0] == '/' || !seal_name_formed(key, strlen(key))) {
        return;
    }
    plain = objects_plain_key(s->names, key);
    s->has_sealed = true;
    s->has_own |= plain != NULL;
    free(plain);
}

/* Ends the listing at the first page with a name that opens. */
static int look_at_page(void *arg, const struct s3_page *p, struct err *err)
{
    struct survey *s = arg;

    (void)err;
    for (size_t i = 0; i < p->object_count; i++) {
        look_at(s, p->objects[i].key);
    }
    for (size_t i = 0; i < p->prefix_count; i++) {
        look_at(s, p->prefixes[i]);
    }
    return s->has_own ? ERR_EXISTS : 0;
}

int names_key_check(struct s3_client *client, const char *bucket,
                    const struct seal_names *names, struct err *err)
{
    const struct objects top = {
        .client = client, .bucket = bucket, .delimiter = "/"};
    struct survey s = {.names = names};
    int rc = objects_each_page(&top, "", look_at_page, &s, err);

    /* A user of one folder needs the right key to be allowed any listing. */
    if (s.has_own || rc == ERR_DENIED) {
        return 0;
    }
    if (rc != 0 || !s.has_sealed) {
        return rc;
    }
    return err_set(err, ERR_DENIED,
                   "--names: this key opens none of the sealed names in %s; "
                   "names keep their first key when objects are resealed",
                   bucket);
}

void names_key_explain(struct s3_client *client, const char *bucket,
                       const struct seal_names *names, struct err *err)
{
    struct err why = {{0}}, missing = *err;

    if (names_key_check(client, bucket, names, &why) == ERR_DENIED) {
        err_set(err, ERR_DENIED, "%s; %s", missing.text, why.text);
    }
}
