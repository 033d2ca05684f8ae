/* Imports MinIO's named policies as managed policies (import.h). The imported
 * users do not depend on them, because each has its rights inline. */
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "gateway/access/users/identities.h"
#include "gateway/http/request.h"
#include "gateway/import/import_item.h"
#include "meta/tables/users/command_user.h"
#include "store/identity/minio_policy.h"
#include "store/identity/ready_policies.h"

static int translate(const char *policy, struct buf *out, struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = json_tree_read(policy, strlen(policy), &tree, err);

    if (rc == 0) {
        rc = minio_policy_rewrite(json_tree_root(tree), out, err);
    }
    json_tree_free(tree);
    return rc != 0 ? err_wrap(err, ERR_BAD_INPUT, "policy") : 0;
}

static int create(struct import_item *item, const char *row,
                  const char *translation, struct err *err)
{
    struct iam_record record = {.path = ""};
    int rc = identities_set_only_version(&record, item->policy, translation,
                                         item->r->time_ms, err);

    item->change = IMPORT_CREATED;
    if (rc == 0 && !item->check) {
        rc = identities_create(item->r, &iam_policies, row, &record, err);
    }
    iam_record_free(&record);
    return rc;
}

static int create_or_compare(struct import_item *item, const char *row,
                             const char *translation, struct err *err)
{
    struct meta_user found = {.policy = NULL};
    struct iam_record record = {.path = ""};
    int rc = identities_read(item->r, &iam_policies, row, &found, &record, err);

    if (rc == ERR_NOT_FOUND) {
        rc = create(item, row, translation, err);
    } else if (rc == 0) {
        const char *here = iam_record_document(&record);
        json_write_bool(item->r->json, "differs",
                        here == NULL || strcmp(here, translation) != 0);
    }
    iam_record_free(&record);
    meta_user_free(&found);
    return rc;
}

int import_policy(struct import_item *item, struct err *err)
{
    char row[META_USER_MAX + 1];
    struct buf translation = {0};
    int rc;

    if (item->revoked) {
        return err_set(err, ERR_BAD_INPUT,
                       "revoke: an import removes no policy");
    }
    if (ready_policies_find(item->name) != NULL) {
        return 0; /* it is built in */
    }
    rc = identities_row(&iam_policies, "", item->name, row, err);
    if (rc == 0) {
        rc = translate(item->policy, &translation, err);
    }
    if (rc == 0) {
        rc = create_or_compare(item, row, (const char *)translation.data, err);
    }
    buf_free(&translation);
    return rc;
}
