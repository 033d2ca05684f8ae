#include "gateway/import/import.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "gateway/import/import_item.h"
#include "policy/iam_check.h"
#include "store/identity/declared_keys.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])
#define SOURCE_MAX 64 /* like other names */

static const struct kind {
    const char *name;
    const char *right; /* which it needs besides that of the route */
    bool has_secret;
    int (*import)(struct import_item *item, struct err *err);
} kinds[] = {
    {"group", "godwit:AdminGroupPut", false, import_group},
    {"policy", "godwit:AdminGroupPut", false, import_policy},
    {"user", "godwit:AdminKeyPut", true, import_user},
    {"key", "godwit:AdminKeyPut", true, import_key},
    {"root-key", "godwit:AdminKeyPut", true, import_root_key},
};

static int read_item(struct import_item *item, const struct kind *kind,
                     struct err *err)
{
    const struct request *r = item->r;

    item->name = admin_member_text(r, "name", "");
    item->source = admin_member_text(r, "source", "");
    item->policy = admin_member_text(r, "policy", "");
    item->secret_key = admin_member_text(r, "secret_key", "");
    item->user = admin_member_text(r, "user", "");
    item->expires = admin_member_text(r, "expires", "");
    item->groups = admin_member(r, "groups");
    if (item->name[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "name: is missing");
    }
    if (item->source[0] != '\0' &&
        !iam_call_is_name(item->source, SOURCE_MAX)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "source: must have up to %d letters, digits and any of _+=,.@-",
            SOURCE_MAX);
    }
    if (kind->has_secret && !item->revoked && item->secret_key[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "secret_key: is missing");
    }
    if (item->policy[0] != '\0' &&
        iam_check_arns(item->policy, strlen(item->policy), err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "policy");
    }
    return 0;
}

void import_digest(struct import_item *item)
{
    uint8_t sum[DIGEST_MAX];
    struct buf rights = {0};

    buf_printf(&rights, "%s\n%s", item->policy, item->expires);
    JSON_EACH (group, item->groups, "") {
        buf_printf(&rights, "\n%s", group->text);
    }
    digest_of(DIGEST_SHA256, rights.data, rights.len, sum);
    text_hex(sum, IMPORT_DIGEST_BYTES, item->digest);
    buf_free(&rights);
}

static int require(struct request *r, const char *right, struct err *err)
{
    return s3_may_administer(r, right)
               ? 0
               : err_set(err, ERR_DENIED, "this import needs the right %s",
                         right);
}

/* The note has a name of its own, because a file may declare the key too. */
static int import_with_secret(struct import_item *item, const struct kind *kind,
                              struct err *err)
{
    struct store *store = item->r->store;
    char *name = mem_printf("imported\n%s", item->name);
    enum declared_key note = DECLARED_KEY_UNNOTED;
    int rc = declared_keys_find(store, name, item->secret_key, &note, err);

    item->has_new_secret = note != DECLARED_KEY_NOTED;
    if (rc == 0) {
        rc = kind->import(item, err);
    }
    if (rc == 0 && item->has_new_secret && !item->check && !item->was_removed) {
        rc = declared_keys_note(store, name, item->secret_key, err);
    }
    free(name);
    return rc;
}

static int import_as(struct request *r, const struct kind *kind,
                     struct err *err)
{
    static const char *const changes[] = {"none", "created", "updated",
                                          "revoked"};
    struct import_item item = {.r = r,
                               .parts = admin_param(r, "parts"),
                               .compare = admin_param(r, "compare"),
                               .revoked = admin_boolean(r, "revoke"),
                               .check = admin_boolean(r, "check")};
    int rc = read_item(&item, kind, err);

    if (rc == 0) {
        rc = require(r, kind->right, err);
    }
    if (rc == 0 && item.revoked && kind->import == import_key) {
        rc = require(r, "godwit:AdminKeyRemove", err);
    }
    if (rc == 0 && json_tree_first(item.groups) != NULL) {
        rc = require(r, "godwit:AdminGroupJoin", err);
    }
    if (rc != 0) {
        return rc;
    }
    import_digest(&item);
    rc = kind->has_secret && !item.revoked
             ? import_with_secret(&item, kind, err)
             : kind->import(&item, err);
    json_write_text(r->json, "change", changes[item.change]);
    if (item.was_removed) {
        json_write_bool(r->json, "removed", true);
    }
    return rc;
}

int import_request(struct request *r, struct err *err)
{
    const struct kind *kind = kinds;

    while (strcmp(admin_param_text(r, "import"), kind->name) != 0) {
        kind++;
        CHECK(kind < kinds + COUNT(kinds)); /* the route's row has no other */
    }
    return import_as(r, kind, err);
}
