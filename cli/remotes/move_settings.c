#include "cli/remotes/move_settings.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "client/s3_client.h"
#include "store/documents/minio_lifecycle.h"
#include "store/identity/minio_policy.h"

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

static int put_setting(const struct move_bucket *b, const char *sub,
                       const char *document, struct err *err)
{
    if (document[0] == '\0') {
        return s3_client_delete_document(b->client, b->name, sub, err);
    }
    if (strcmp(sub, "policy") == 0) {
        misspelt_policy(b->name, document, strlen(document));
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

int move_bucket(const struct move_bucket *b, struct err *err)
{
    char *versioning, *lock = NULL;
    bool locked = false;
    int rc = move_read_setting(b, "versioning", &versioning, NULL, err);

    if (rc == 0) {
        rc = move_read_setting(b, "object-lock", &lock, NULL, err);
        locked = strstr(lock, ">Enabled<") != NULL;
    }
    if (rc == 0 && (rc = s3_client_head_bucket(b->client, b->name, err)) ==
                       ERR_NO_BUCKET) {
        rc = s3_client_create_bucket(b->client, b->name, locked, err);
    }
    if (rc == 0 && strstr(versioning, "<Status>Enabled<") != NULL) {
        rc = set_versioning(b, "Enabled", err);
    } else if (rc == 0 && strstr(versioning, "<Status>Suspended<") != NULL) {
        rc = set_versioning(b, "Suspended", err);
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
        char *document;
        bool of_minio;
        int rc = move_read_setting(b, rows[i].sub, &document, &of_minio, &err);
        if (rc == 0 && of_minio) {
            rc = put_minio_policy(b, document, again, &err);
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
        }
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
