/* Actions of the IAM API on access keys. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/sts.h"
#include "gateway/http/request.h"
#include "gateway/http/sts_reply.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/credentials.h"
#include "store/store.h"

int iam_count_keys(struct iam_call *c, size_t *count, struct err *err)
{
    struct meta_key *keys = NULL;
    int rc = meta_keys(c->r->store->meta, c->row, &keys, count, err);

    if (rc == 0) {
        mem_wipe(keys, *count * sizeof *keys);
        free(keys);
    }
    return rc;
}

bool iam_create_key(struct iam_call *c)
{
    char access_key[21], secret_key[41];
    struct err err = {{0}};
    size_t keys = 0;
    struct buf *b;
    int rc = iam_count_keys(c, &keys, &err);

    if (strcmp(c->row, access_root_name(c->r->store)) == 0) {
        return iam_call_refuse(c, S3_AccessDenied,
                               "%s: root's keys are configured on the server",
                               c->action->name);
    }
    if (rc == 0 && keys >= IAM_LIST_MAX) {
        return iam_call_refuse(c, S3_LimitExceeded,
                               "Cannot exceed quota for AccessKeysPerUser%s",
                               "");
    }
    if (rc == 0) {
        credentials_draw(access_key, secret_key);
        command_key_put(&c->r->command, c->row, access_key, secret_key,
                        c->r->time_ms);
        rc = request_propose_wait(c->r, NULL, &err);
        buf_clear(&c->r->command);
    }
    if (rc != 0) {
        mem_wipe(secret_key, sizeof secret_key);
        reply_err(c->r, rc, &err);
        return false;
    }
    b = sts_begin(c->r, c->action->name);
    xml_open(b, "AccessKey");
    xml_text(b, "UserName", c->name);
    xml_text(b, "AccessKeyId", access_key);
    xml_text(b, "Status", "Active");
    xml_text(b, "SecretAccessKey", secret_key);
    xml_time(b, "CreateDate", c->r->time_ms);
    xml_close(b, "AccessKey");
    sts_end(c->r, c->action->name);
    mem_wipe(secret_key, sizeof secret_key);
    return false;
}

/* Has the user the key AccessKeyId? False: a reply was made. */
static bool find_key(struct iam_call *c)
{
    const char *id = iam_call_arg(c, "AccessKeyId");
    struct meta_key *keys = NULL;
    size_t count = 0;
    struct err err = {{0}};
    bool found = false;
    int rc = meta_keys(c->r->store->meta, c->row, &keys, &count, &err);

    if (rc != 0) {
        reply_err(c->r, rc, &err);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        found = found || strcmp(keys[i].access_key, id) == 0;
    }
    mem_wipe(keys, count * sizeof *keys);
    free(keys);
    return found ||
           iam_call_refuse(c, S3_NoSuchEntity,
                           "The Access Key with id %s cannot be found.", id);
}

bool iam_delete_key(struct iam_call *c)
{
    struct err err = {{0}};
    int rc;

    if (!find_key(c)) {
        return false;
    }
    command_key_remove(&c->r->command, iam_call_arg(c, "AccessKeyId"));
    rc = request_propose_wait(c->r, NULL, &err);
    buf_clear(&c->r->command);
    if (rc != 0) {
        reply_err(c->r, rc, &err);
        return false;
    }
    iam_list_remove(&c->record.inactive, iam_call_arg(c, "AccessKeyId"));
    return true;
}

bool iam_update_key(struct iam_call *c)
{
    const char *id = iam_call_arg(c, "AccessKeyId"),
               *status = iam_call_arg(c, "Status");

    if (strcmp(status, "Active") != 0 && strcmp(status, "Inactive") != 0) {
        return iam_call_refuse_value(c, "status",
                                     "Member must be Active or Inactive");
    }
    if (!find_key(c)) {
        return false;
    }
    if (strchr(c->row, '/') == NULL) {
        return iam_call_refuse(c, S3_AccessDenied,
                               "%s: not allowed for the account itself",
                               c->action->name);
    }
    if (status[0] == 'A') {
        iam_list_remove(&c->record.inactive, id);
        return true;
    }
    return iam_list_put(&c->record.inactive, id, "") ||
           iam_call_refuse(c, S3_LimitExceeded, "%s: too many",
                           "inactive keys");
}

bool iam_list_keys(struct iam_call *c)
{
    struct meta_key *keys = NULL;
    size_t count = 0;
    struct err err = {{0}};
    struct buf *b;
    int rc = meta_keys(c->r->store->meta, c->row, &keys, &count, &err);

    if (rc != 0) {
        reply_err(c->r, rc, &err);
        return false;
    }
    b = sts_begin(c->r, c->action->name);
    xml_open(b, "AccessKeyMetadata");
    for (size_t i = 0; i < count; i++) {
        bool active =
            iam_list_find(&c->record.inactive, keys[i].access_key) == NULL;
        if (!iam_call_is_on_page(&c->page, keys[i].access_key)) {
            continue;
        }
        xml_open(b, "member");
        xml_text(b, "UserName", c->name);
        xml_text(b, "AccessKeyId", keys[i].access_key);
        xml_text(b, "Status", active ? "Active" : "Inactive");
        xml_time(b, "CreateDate", keys[i].created_ms);
        xml_close(b, "member");
    }
    xml_close(b, "AccessKeyMetadata");
    iam_call_end_page(&c->page, b);
    sts_end(c->r, c->action->name);
    mem_wipe(keys, count * sizeof *keys);
    free(keys);
    return false;
}
