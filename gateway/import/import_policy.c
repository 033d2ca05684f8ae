/* Imports MinIO's named policies as managed policies (import.h). The imported
 * users do not depend on them, because each has its rights inline. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/removed_imports.h"
#include "gateway/http/request.h"
#include "gateway/import/import_item.h"
#include "meta/tables/users/command_user.h"
#include "policy/narrow.h"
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

struct policy {
    struct import_item *item;
    const char *row, *translation;
    char *mark; /* the source, a space, and the digest */
};

static int fill(struct iam_record *record, void *policy, struct err *err)
{
    const struct policy *p = policy;

    if (!iam_list_put(&record->about, IMPORTED_POLICY, p->mark)) {
        return err_set(err, ERR_LIMIT, "it has too many tags and settings");
    }
    return identities_set_only_version(record, p->item->policy, p->translation,
                                       p->item->r->time_ms, err);
}

static int create(struct policy *p, struct err *err)
{
    [[gnu::cleanup(iam_record_free)]] struct iam_record record = {.path = ""};
    struct import_item *item = p->item;
    int rc = removed_imports_has_user(item->r, p->row, &item->was_removed, err);

    if (rc != 0 || item->was_removed) {
        return rc;
    }
    item->change = IMPORT_CREATED;
    rc = fill(&record, p, err);
    return rc == 0 && !item->check
               ? identities_create(item->r, &iam_policies, p->row, &record, err)
               : rc;
}

static int replace_or_compare(struct policy *p, const struct iam_record *record,
                              struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf rights = {};
    struct import_item *item = p->item;
    const char *mark = iam_list_find(&record->about, IMPORTED_POLICY);
    const char *here = iam_record_document(record);

    if (mark != nullptr && strcmp(mark, p->mark) == 0) {
        return 0;
    }
    if (mark != nullptr &&
        strncmp(mark, p->mark, strlen(item->source) + 1) == 0) {
        item->change = IMPORT_UPDATED;
        return item->check ? 0
                           : identities_change(item->r, &iam_policies, p->row,
                                               fill, p, err);
    }
    if (here == nullptr || strcmp(here, p->translation) != 0) {
        narrow_add(&rights, here != nullptr ? here : "{}");
        json_write_bool(item->r->json, "differs", true);
        json_write_text(item->r->json, "rights", (const char *)rights.data);
    }
    return 0;
}

static int put(struct import_item *item, const char *row,
               const char *translation, struct err *err)
{
    /* MinIO's own text has its lists in any order. */
    struct import_item translated = {.policy = translation, .expires = ""};
    struct policy p = {item, row, translation, nullptr};
    struct meta_user found = {.policy = NULL};
    struct iam_record record = {.path = ""};
    int rc = identities_read(item->r, &iam_policies, row, &found, &record, err);

    import_digest(&translated);
    p.mark = mem_printf("%s %s", item->source, translated.digest);
    if (rc == ERR_NOT_FOUND) {
        rc = create(&p, err);
    } else if (rc == 0) {
        rc = replace_or_compare(&p, &record, err);
    }
    free(p.mark);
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
        rc = put(item, row, (const char *)translation.data, err);
    }
    buf_free(&translation);
    return rc;
}
