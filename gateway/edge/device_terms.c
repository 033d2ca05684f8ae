#include "gateway/edge/device_terms.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/mem.h"
#include "crypto/seal_key.h"
#include "gateway/s3/edge_open.h"
#include "meta/command/command_device.h"
#include "meta/meta.h"
#include "meta/read/meta_device.h"
#include "store/store.h"

#define RECIPIENTS_MAX 7 /* one more may be the device's own */

int device_name_check(const char *field, const char *name, struct err *err)
{
    size_t len = 0;

    while (isalnum((unsigned char)name[len]) ||
           (name[len] != '\0' && strchr("._-", name[len]) != NULL)) {
        len++;
    }
    if (len == 0 || len > META_DEVICE_MAX || name[len] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must have 1 to %d letters, digits, dots, hyphens "
                       "or underscores",
                       field, META_DEVICE_MAX);
    }
    return 0;
}

/* ---- reading ---- */

void device_terms_init(struct device_terms *t)
{
    *t =
        (struct device_terms){.bucket = "", .prefix = "", .seal = "end-to-end"};
}

static int check_recipients(const struct json_node *list, struct err *err)
{
    if (list->kind != JSON_ARRAY || list->count > RECIPIENTS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "recipients: must be a list of at most %d public keys "
                       "(age1...)",
                       RECIPIENTS_MAX);
    }
    for (const struct json_node *n = list->first; n != NULL; n = n->next) {
        struct seal_recipient recipient;
        if (n->kind != JSON_STRING) {
            return err_set(err, ERR_BAD_INPUT,
                           "recipients: each key must be a string");
        }
        if (seal_recipient_parse(n->text, &recipient, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "recipients: \"%.80s\"",
                            n->text);
        }
    }
    return 0;
}

int device_terms_take(struct device_terms *t, const struct json_node *member,
                      struct err *err)
{
    const char *name = member->name;
    const char **text = strcmp(name, "bucket") == 0   ? &t->bucket
                        : strcmp(name, "prefix") == 0 ? &t->prefix
                        : strcmp(name, "seal") == 0   ? &t->seal
                                                      : NULL;
    bool *flag = strcmp(name, "read") == 0    ? &t->may_read
                 : strcmp(name, "names") == 0 ? &t->names
                                              : NULL;

    if (text != NULL && member->kind == JSON_STRING) {
        *text = member->text;
    } else if (flag != NULL &&
               (member->kind == JSON_TRUE || member->kind == JSON_FALSE)) {
        *flag = member->kind == JSON_TRUE;
    } else if (strcmp(name, "recipients") == 0) {
        t->recipients = member;
        return check_recipients(member, err);
    } else {
        return err_set(err, ERR_BAD_INPUT,
                       "body: the field %.64s is unknown or has an invalid "
                       "value",
                       name);
    }
    return 0;
}

static bool is_for_cluster(const struct device_terms *t)
{
    return strcmp(t->seal, EDGE_FORMAT_CLUSTER) == 0;
}

int device_terms_check(struct store *store, const struct device_terms *t,
                       struct err *err)
{
    bool has_keys = t->recipients != NULL && t->recipients->count > 0;
    struct meta_bucket bucket = {.owner = NULL};
    int rc;

    if (strlen(t->prefix) > META_KEY_MAX / 2 ||
        strpbrk(t->prefix, "*?$") != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "prefix: must have at most %d bytes, and none of the "
                       "characters *?$",
                       META_KEY_MAX / 2);
    }
    if (!is_for_cluster(t) && strcmp(t->seal, "end-to-end") != 0 &&
        strcmp(t->seal, "age") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "seal: must be cluster, end-to-end or age");
    }
    if (is_for_cluster(t) && has_keys) {
        return err_set(err, ERR_BAD_INPUT,
                       "recipients: not allowed with seal \"cluster\", which "
                       "uses the cluster's own key");
    }
    rc = meta_bucket_get(store->meta, t->bucket, &bucket, err);
    meta_bucket_free(&bucket);
    if (rc == 0 && !is_for_cluster(t) && !has_keys) {
        return err_set(
            err, ERR_BAD_INPUT,
            "recipients: a public key is required; give one with --recipient "
            "(`godwit identity create` makes a key pair), or set seal to "
            "\"cluster\" to encrypt with the cluster's key");
    }
    return rc;
}

/* ---- writing ---- */

static void put_recipients(const struct device_terms *t, struct buf *b)
{
    const struct json_node *n =
        t->recipients != NULL ? t->recipients->first : NULL;

    for (; n != NULL; n = n->next) {
        put_json_text(b, n->text);
        buf_str(b, n->next != NULL ? "," : "");
    }
}

void device_terms_put(const struct device_terms *t, struct buf *out)
{
    buf_char(out, '{');
    put_json_member(out, "bucket", t->bucket, false);
    put_json_member(out, "prefix", t->prefix, false);
    put_json_member(out, "seal", t->seal, false);
    put_json_bool(out, "read", t->may_read, false);
    buf_str(out, "\"recipients\":[");
    put_recipients(t, out);
    buf_str(out, "]}");
}

static void put_iam(const struct device_terms *t, struct buf *b)
{
    char *resource = mem_printf("arn:aws:s3:::%s/%s*", t->bucket, t->prefix);

    buf_str(b,
            "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\","
            "\"Action\":[\"s3:PutObject\",\"s3:DeleteObject\","
            "\"s3:AbortMultipartUpload\",\"s3:ListMultipartUploadParts\"");
    buf_str(b, t->may_read ? ",\"s3:GetObject\"" : "");
    buf_str(b, "],\"Resource\":");
    put_json_text(b, resource);
    buf_str(b, "}]}");
    free(resource);
}

void device_row_free(struct device_row *row)
{
    buf_free(&row->iam);
    buf_free(&row->settings);
}

int device_row_make(struct store *store, const struct device_terms *t,
                    const char *group, const char *signed_policy,
                    struct device_row *out, struct err *err)
{
    char cluster[SEAL_RECIPIENT_TEXT] = "";
    struct buf *b = &out->settings;
    int rc = is_for_cluster(t) ? edge_open_recipient(store, cluster, err) : 0;

    if (rc != 0) {
        return rc;
    }
    put_iam(t, &out->iam);
    buf_char(b, '{');
    put_json_member(b, "bucket", t->bucket, false);
    put_json_member(b, "prefix", t->prefix, false);
    if (strcmp(t->seal, "end-to-end") != 0) {
        put_json_member(b, "format", t->seal, false);
    }
    if (t->names) {
        put_json_bool(b, "names", true, false);
    }
    if (*group != '\0') {
        put_json_member(b, "group", group, false);
    }
    buf_str(b, "\"recipients\":[");
    if (is_for_cluster(t)) {
        put_json_text(b, cluster);
    }
    put_recipients(t, b);
    buf_char(b, ']');
    if (signed_policy != NULL) {
        buf_printf(b, ",\"policy\":%s", signed_policy);
    }
    buf_str(b, "}");
    if (b->len > META_DEVICE_SETTINGS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "recipients: the recipients and the device's policy "
                       "together exceed the size limit; use fewer recipients");
    }
    return 0;
}

int device_row_of_group(struct store *store, const struct meta_device_group *g,
                        const char *name, const char *signed_policy,
                        struct device_row *out, struct err *err)
{
    struct json_tree *tree = NULL;
    struct device_terms t;
    int rc = json_tree_read(g->defaults, strlen(g->defaults), &tree, err);
    const struct json_node *m = rc == 0 ? json_tree_root(tree)->first : NULL;

    device_terms_init(&t);
    for (; m != NULL && rc == 0; m = m->next) {
        if (strcmp(m->name, "updates") != 0) { /* device_update.h */
            rc = device_terms_take(&t, m, err);
        }
    }
    if (rc == 0) {
        char *prefix = mem_printf("%s%s/", t.prefix, name);
        t.prefix = prefix;
        rc = device_row_make(store, &t, g->name, signed_policy, out, err);
        free(prefix);
    }
    json_tree_free(tree);
    return rc;
}

void device_row_command(struct store *store, const struct meta_device *old,
                        const struct command_device *d, uint64_t time_ms,
                        struct buf *out)
{
    if (old != NULL && meta_knows_updates(store->meta)) {
        COMMAND(out, DEVICE_PUT_IF, .device = *d,
                .read = command_device_digest(bytes_of(old->policy),
                                              bytes_of(old->settings),
                                              (uint8_t[META_FINGERPRINT]){0}),
                .time_ms = time_ms);
    } else {
        COMMAND(out, DEVICE_PUT, .device = *d, .time_ms = time_ms);
    }
}
