#include "cli/remotes/move_left_out.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "client/s3_client.h"
#include "client/xml_walk.h"
#include "store/documents/s3_encryption.h"
#include "store/keys/master_keys.h"

/* A setting is in use if an element below the root has a text other than
 * "false", at a path that begins with @path. */
static const struct row {
    const char *sub, *path, *what, *advice;
} rows[] = {
    {"versioning", "Exclude", "the exceptions from versioning",
     "all objects get versions here"},
    {"acl", "AccessControlList/Grant/Grantee/URI", "the bucket's ACL",
     "use a bucket policy"},
    {"publicAccessBlock", "", "Block Public Access",
     "set it with PutPublicAccessBlock"},
    {"ownershipControls", "Rule", "Object Ownership",
     "set it with PutBucketOwnershipControls"},
    {"logging", "LoggingEnabled", "access logging",
     "set it with PutBucketLogging"},
    {"inventory", "InventoryConfiguration/Id", "the inventory reports",
     "set them with PutBucketInventoryConfiguration"},
    {"uploads", "Upload/Key", "unfinished multipart uploads",
     "complete them before the switch"},
};

struct search {
    const char *path;
    struct buf found; /* each path and its text */
};

static int collect(void *arg, const char *path, const char *text,
                   struct err *err)
{
    struct search *s = arg;
    const char *below = strchr(path, '/');

    (void)err;
    if (text != NULL && below != NULL && text_starts(below + 1, s->path) &&
        text[strspn(text, " \t\r\n")] != '\0' && strcmp(text, "false") != 0) {
        buf_printf(&s->found, "%s=%s\n", below, text);
    }
    return 0;
}

/* Returns what @document says of @r, or NULL for nothing. Free it. */
static char *find_in_use(const char *document, const struct row *r)
{
    struct search s = {.path = r->path};

    if (document != NULL) {
        xml_walk(document, strlen(document), collect, &s, &(struct err){{0}});
    }
    return (char *)s.found.data;
}

/* Many settings have a default, which is no loss if it is this store's too. */
static bool is_same_here(const struct move_bucket *b, const struct row *r,
                         const char *there)
{
    char *document = NULL, *here;
    bool same;

    s3_client_get_document(b->client, b->name, r->sub, &document,
                           &(struct err){{0}});
    here = find_in_use(document, r);
    same = here != NULL && strcmp(here, there) == 0;
    free(here);
    free(document);
    return same;
}

/* Returns the old store's document, which the caller frees. */
static char *read_or_note(const struct move_bucket *b, const char *sub,
                          const char *what)
{
    struct err err = {{0}};
    char *document;

    if (move_read_setting(b, sub, &document, NULL, &err) != 0) {
        move_leave_out(b, "%s, if any: %s", what, err.text);
    }
    return document;
}

/* The document is MinIO's or Godwit's, so every member is optional. */
static void name_limits(const struct move_bucket *b, const struct json_node *q)
{
    char text[TEXT_SIZE_MAX];
    uint64_t bytes = answer_u64(q, "bytes?");

    bytes = bytes > 0 ? bytes : answer_u64(q, "size?"); /* MinIO's two names */
    bytes = bytes > 0 ? bytes : answer_u64(q, "quota?");
    if (bytes > 0) {
        move_leave_out(b, "the quota of %s: set it with godwit limit",
                       text_size_human(bytes, text));
    }
    if (answer_u64(q, "objects?") > 0 || answer_u64(q, "requests?") > 0 ||
        answer_u64(q, "upload?") > 0 || answer_u64(q, "download?") > 0) {
        move_leave_out(
            b, "the limits on objects or rates: set them with godwit limit");
    }
}

static void find_quota(const struct move_bucket *b,
                       const struct json_node *usage)
{
    const struct json_node *item =
        answer_find(usage, "buckets?", "bucket", b->name);
    char *json = item == NULL ? read_or_note(b, "quota", "the quota") : NULL;
    struct json_tree *tree = json_tree_of(json);

    name_limits(b,
                item != NULL ? json_at(item, "limits") : json_tree_root(tree));
    json_tree_free(tree);
    free(json);
}

/* A move sets the default key even if it does not exist. */
static void find_default_key(const struct move_bucket *b)
{
    struct s3_encryption e = {.kind = SSE_NONE};
    char *document = NULL;

    if (s3_client_get_document(b->client, b->name, "encryption", &document,
                               &(struct err){{0}}) == 0) {
        s3_encryption_read(document, strlen(document), &e);
    }
    if (e.kind == SSE_KMS && strcmp(e.name, MASTER_S3) != 0 &&
        !move_has_named(b, "/-/master-keys", "keys", e.name)) {
        move_leave_out(b,
                       "the default KMS key: the bucket takes no object "
                       "unless you have run godwit kms add %s",
                       e.name);
    }
    free(document);
}

void move_find_left_out(const struct move_bucket *b,
                        const struct json_node *usage)
{
    find_quota(b, usage);
    find_default_key(b);
    for (const struct row *r = rows; r < rows + sizeof rows / sizeof *r; r++) {
        char *document = read_or_note(b, r->sub, r->what);
        char *there = find_in_use(document, r);
        if (there != NULL && !is_same_here(b, r, there)) {
            move_leave_out(b, "%s: %s", r->what, r->advice);
        }
        free(there);
        free(document);
    }
}
