#include "cli/remotes/move_settings.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "cli/remotes/move_compare.h"
#include "cli/remotes/move_report.h"
#include "client/s3_abilities.h"
#include "client/s3_client.h"
#include "store/documents/default_key.h"
#include "store/documents/minio_lifecycle.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_tree.h"
#include "store/identity/minio_policy.h"
#include "store/remotes/moves/move_digest.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

void move_leave_out(const struct move_bucket *b, const char *format, ...)
{
    char line[ERR_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    buf_printf(b->left_out, "%s\n", line);
}

int move_read_setting(const struct move_bucket *b, const char *sub, char **out,
                      bool *of_minio, struct err *err)
{
    struct answer a = {0};
    int rc = answer_ask(
        b->client, "GET", "/-/moves/source",
        STRINGS("remote", b->remote, "bucket", b->name, "setting", sub), &a,
        err);

    *out = mem_strdup(rc == 0 ? answer_text(a.root, "document") : "");
    if (of_minio != NULL) {
        *of_minio = answer_bool(a.root, "minio?");
    }
    answer_free(&a);
    return rc;
}

int move_read_own_setting(const struct move_bucket *b, const char *sub,
                          char **out, struct err *err)
{
    char *document = NULL;
    int rc = s3_client_get_document(b->client, b->name, sub, &document, err);

    *out = document != NULL ? document : mem_strdup("");
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* The policy is copied all the same, because its other statements protect the
 * bucket, and the users may come later. `godwit status` also names these
 * Denies, so a failure to ask loses nothing. */
static void warn_of_strangers(const struct move_bucket *b, const char *policy)
{
    [[gnu::cleanup(buf_free)]] struct buf body = {};
    struct answer a = {};

    buf_printf(&body, "{\"bucket_policy\":%s}", policy);
    if (answer_post(b->client, "/-/apply",
                    STRINGS("bucket", b->name, "check", ""), &body, &a,
                    &(struct err){}) == 0) {
        JSON_EACH (p, a.root, "unknown_principals") {
            if (json_is_true(p, "denied")) {
                move_report_warning("%s: policy: %s", b->name,
                                    json_text_or(p, "warning", ""));
            }
        }
    }
    answer_free(&a);
}

/* Without its default, the bucket would store objects that lack the old store's
 * protection. With it, the move waits until the key is created. */
static int put_encryption(const struct move_bucket *b, const char *document,
                          struct err *err)
{
    const struct http_header later = {DEFAULT_KEY_LATER_HEADER, "true"};
    const struct s3_put p = {
        .bucket = b->name, .headers = &later, .header_count = 1};

    return s3_client_put_document_with(b->client, &p, "encryption", document,
                                       err);
}

static int put_setting(const struct move_bucket *b, const char *sub,
                       const char *document, struct err *err)
{
    if (document[0] == '\0') {
        return s3_client_delete_document(b->client, b->name, sub, err);
    }
    if (strcmp(sub, "encryption") == 0) {
        return put_encryption(b, document, err);
    }
    if (strcmp(sub, "policy") == 0) {
        misspelt_policy(b->name, document, strlen(document));
        warn_of_strangers(b, document);
    }
    return s3_client_put_document(b->client, b->name, NULL, NULL, sub, document,
                                  err);
}

/* ---- the bucket ---- */

static int set_versioning(const struct move_bucket *b, const char *status,
                          struct err *err)
{
    char document[128];

    snprintf(document, sizeof document,
             "<VersioningConfiguration><Status>%s</Status>"
             "</VersioningConfiguration>",
             status);
    return put_setting(b, "versioning", document, err);
}

/* A suspension would let writes destroy what the bucket here has protected. */
static int suspend_versioning(const struct move_bucket *b, bool force,
                              struct err *err)
{
    char *before = NULL;
    int rc = move_read_own_setting(b, "versioning", &before, err);
    const bool is_on = s3_abilities_versioning(before) == S3_VERSIONS_ENABLED;

    free(before);
    if (rc == 0 && is_on && !force) {
        printf("%s: versioning stays on, although the old store suspends it\n",
               b->name);
        return 0;
    }
    return rc == 0 ? set_versioning(b, "Suspended", err) : rc;
}

int move_bucket(const struct move_bucket *b, bool force, struct err *err)
{
    char *versioning, *lock = NULL;
    bool locked = false;
    int rc = move_read_setting(b, "versioning", &versioning, NULL, err);
    enum s3_versioning_state state = s3_abilities_versioning(versioning);

    if (rc == 0) {
        rc = move_read_setting(b, "object-lock", &lock, NULL, err);
        locked = s3_abilities_has_lock(lock);
    }
    if (rc == 0 && (rc = s3_client_head_bucket(b->client, b->name, err)) ==
                       ERR_NO_BUCKET) {
        rc = s3_client_create_bucket(b->client, b->name, locked, err);
    }
    if (rc == 0 && state == S3_VERSIONS_ENABLED) {
        rc = set_versioning(b, "Enabled", err);
    } else if (rc == 0 && state == S3_VERSIONS_SUSPENDED) {
        rc = suspend_versioning(b, force, err);
    }
    free(versioning);
    free(lock);
    return rc;
}

/* ---- the rest ---- */

/* MinIO has neither ACLs nor owners of objects. With them, the policy would not
 * cover what users upload, and an anonymous upload could make itself public. */
static int put_minio_policy(const struct move_bucket *b, const char *document,
                            bool again, struct err *err)
{
    static const char no_acls[] =
        "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced"
        "</ObjectOwnership></Rule></OwnershipControls>";
    struct json_tree *tree = NULL;
    struct buf policy = {0};
    int rc = json_tree_read(document, strlen(document), &tree, err);

    if (rc == 0) {
        rc =
            minio_policy_of_bucket(json_tree_root(tree), b->name, &policy, err);
        json_tree_free(tree);
    }
    if (rc == 0 && policy.len == 0) {
        printf(
            "%s: the policy is left out, because it has no effect in MinIO\n",
            b->name);
        rc = again ? put_setting(b, "policy", "", err) : 0;
    } else if (rc == 0 &&
               (rc = put_setting(b, "ownershipControls", no_acls, err)) == 0) {
        rc = put_setting(b, "policy", (char *)policy.data, err);
    }
    buf_free(&policy);
    return rc;
}

static char *text_of(const struct s3_node *tag, const char *name)
{
    const struct s3_node *child = s3_node_child(tag, name);

    return child != NULL ? child->text : (char *)"";
}

/* AWS sets the tags that begin with "aws:" itself, as CloudFormation does for
 * its buckets. No client may set them, and a set with one is refused whole. */
static int put_tags(const struct move_bucket *b, const char *document,
                    struct err *err)
{
    struct s3_node *root = NULL;
    struct s3_tags tags = {0};
    struct buf xml = {0};
    int rc = s3_tree_read(document, strlen(document), "Tagging", &root, err);

    for (const struct s3_node *n =
             s3_node_child(s3_node_child(root, "TagSet"), "Tag");
         n != NULL && rc == 0; n = s3_node_again(n)) {
        const struct s3_tag tag = {text_of(n, "Key"), text_of(n, "Value")};
        if (text_starts(tag.key, "aws:")) {
            move_leave_out(b, "the tag %s, which only AWS may set", tag.key);
        } else if (s3_tags_add(&tags, &tag, S3_TAGS_BUCKET_MAX, err) != S3_OK) {
            rc = err_wrap(err, ERR_BAD_INPUT, "the tag %s", tag.key);
        }
    }
    if (rc == 0) {
        s3_tags_write(&tags, &xml);
        rc = put_setting(b, "tagging", tags.count > 0 ? (char *)xml.data : "",
                         err);
    }
    buf_free(&xml);
    s3_tags_free(&tags);
    s3_tree_free(root);
    return rc;
}

static bool is_same_setting(const char *sub, const char *a, const char *b)
{
    return move_digest(a) == move_digest(b) ||
           (strcmp(sub, "policy") == 0 && move_compare_is_same_policy(a, b));
}

/* @before is this store's document until the old store's, @there, was copied.
 * Both stores' forms count, because a policy may be shown untranslated. */
static void warn_if_replaced(const struct move_bucket *b, const char *sub,
                             const char *before, const char *there)
{
    bool is_bare_lock = strcmp(sub, "object-lock") == 0 &&
                        strstr(before, "<DefaultRetention>") == NULL;
    char *after = NULL;

    if (before[0] != '\0' && !is_bare_lock &&
        !is_same_setting(sub, before, there) &&
        move_read_own_setting(b, sub, &after, &(struct err){{0}}) == 0 &&
        !is_same_setting(sub, before, after)) {
        move_report_warning(
            "%s: the bucket's setting \"%s\" was replaced by the old store's",
            b->name, sub);
    }
    free(after);
}

/* Returns true if @a has each target, event and filter that @b has. */
static bool has_elements_of(const char *a, const char *b)
{
    static const char *const tags[] = {"<Queue>", "<Topic>", "<CloudFunction>",
                                       "<Event>", "<Value>"};
    bool has = true;

    for (size_t i = 0; i < COUNT(tags); i++) {
        for (const char *at = strstr(b, tags[i]); at != NULL && has;
             at = strstr(at + 1, tags[i])) {
            has = memmem(a, strlen(a), at, strcspn(at + 1, "<") + 2) != NULL;
        }
    }
    return has;
}

/* Notifications are never copied, but they may have been set up here too. */
static int compare_events(const char *here, const char *there, struct err *err)
{
    if (has_elements_of(here, there) && has_elements_of(there, here)) {
        return 0;
    }
    return err_set(err, ERR_UNSUPPORTED,
                   "the bucket here has its own, which differ; compare them, "
                   "and configure what is missing with godwit event");
}

bool move_settings(const struct move_bucket *b, bool again)
{
    /* Those with a @mark name things that only the old store has. */
    static const struct {
        const char *sub, *mark, *how;
    } rows[] = {
        {"object-lock", NULL, NULL},
        {"policy", NULL, NULL},
        {"cors", NULL, NULL},
        {"tagging", NULL, NULL},
        {"website", NULL, NULL},
        {"encryption", NULL, NULL},
        {"notification", "<Event>", "godwit event"},
        {"replication", "<Rule>", "godwit link"},
    };
    bool whole = true;

    for (size_t i = 0; i < COUNT(rows); i++) {
        struct err err = {{0}};
        char *document, *own = NULL;
        bool of_minio;
        int rc = move_read_setting(b, rows[i].sub, &document, &of_minio, &err);
        if (document[0] != '\0') {
            move_read_own_setting(b, rows[i].sub, &own, &(struct err){{0}});
        }
        if (own != NULL && strcmp(rows[i].sub, "notification") == 0 &&
            strstr(own, rows[i].mark) != NULL &&
            strstr(document, rows[i].mark) != NULL) {
            rc = compare_events(own, document, &err);
        } else if (rc == 0 && of_minio) {
            rc = put_minio_policy(b, document, again, &err);
        } else if (document[0] != '\0' && strcmp(rows[i].sub, "tagging") == 0) {
            rc = put_tags(b, document, &err);
        } else if (rc == 0 && rows[i].mark == NULL &&
                   (document[0] != '\0' ||
                    (again && i > 0))) { /* a lock stays */
            rc = put_setting(b, rows[i].sub, document, &err);
        } else if (rc == 0 && rows[i].mark != NULL &&
                   strstr(document, rows[i].mark) != NULL) {
            rc = err_set(&err, ERR_UNSUPPORTED,
                         "configure this setting with %s", rows[i].how);
        }
        if (rc != 0) {
            move_leave_out(b, "%s: %s", rows[i].sub, err.text);
            err_wrap(&err, rc, "%s: %s was not copied", b->name, rows[i].sub);
            cli_fail(&cli_move, ERR_IO, &err);
            whole = false;
        } else if (own != NULL && !again) {
            warn_if_replaced(b, rows[i].sub, own, document);
        }
        free(own);
        free(document);
    }
    return whole;
}

bool move_has_named(const struct move_bucket *b, const char *path,
                    const char *list, const char *name)
{
    struct answer a = {0};
    bool has =
        answer_ask(b->client, "GET", path, NULL, &a, &(struct err){{0}}) == 0 &&
        answer_find(a.root, list, "name", name) != NULL;

    answer_free(&a);
    return has;
}

/* ---- lifecycle rules ---- */

static bool has_class(void *bucket, const char *name)
{
    return move_has_named(bucket, "/-/classes", "classes", name);
}

static void leave_out_rule(void *bucket, const char *id, const char *why)
{
    move_leave_out(bucket, "the lifecycle rule \"%s\": %s", id, why);
}

int move_lifecycle(const struct move_bucket *b, enum move_rules what,
                   struct err *err)
{
    const struct minio_lifecycle_choice choice = {has_class, leave_out_rule,
                                                  (void *)b};
    struct buf rules = {0};
    char *own = NULL, *theirs = NULL;
    int rc = s3_client_get_document(b->client, b->name, "lifecycle", &own, err);

    if (rc == ERR_NOT_FOUND || (rc == 0 && what != MOVE_RULES_REMIND)) {
        rc = move_read_setting(b, "lifecycle", &theirs, NULL, err);
    }
    if (rc == 0 && theirs != NULL && theirs[0] != '\0') {
        rc = minio_lifecycle_pick(theirs, &choice, &rules, err);
    }
    if (rc == 0 && rules.len > 0 && own != NULL) {
        move_leave_out(b, "the lifecycle rules: the bucket here has its own");
    } else if (rc == 0 && rules.len > 0 && what == MOVE_RULES_COPY) {
        rc = put_setting(b, "lifecycle", (char *)rules.data, err);
    } else if (rc == 0 && rules.len > 0 && what == MOVE_RULES_REMIND) {
        printf(
            "%s: the lifecycle rules at the remote %s have not been copied "
            "to this store\n",
            b->name, b->remote);
    } else if (rc != 0 && what == MOVE_RULES_PREVIEW) {
        move_leave_out(b, "the lifecycle rules, if any: %s", err->text);
    }
    free(own);
    free(theirs);
    buf_free(&rules);
    return rc != 0 ? err_wrap(err, rc, "the lifecycle rules were not copied")
                   : 0;
}
