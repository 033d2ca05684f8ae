#include "gateway/edge/device_terms.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/seal/seal_key.h"
#include "crypto/seal/seal_name.h"
#include "fleet/handover.h"
#include "gateway/s3/sealed/edge_open.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

#define RECIPIENTS_MAX 7               /* one more may be the device's own */
#define RESOURCE "arn:aws:s3:::%s/%s*" /* a device's bucket and prefix */

int device_name_check(const char *field, const char *name, struct err *err)
{
    if (!name_is_plain(name, "._-", META_DEVICE_MAX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must have 1 to %d letters, digits, dots, hyphens "
                       "or underscores",
                       field, META_DEVICE_MAX);
    }
    return 0;
}

int device_name_check_new(const char *name, struct err *err)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0
               ? err_set(err, ERR_BAD_INPUT, "name: must not be . or ..")
               : 0;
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
                            seal_holds_identity(n->text) ? "..." : n->text);
        }
    }
    return 0;
}

static bool *flag_named(struct device_terms *t, const char *name)
{
    bool *const flags[] = {&t->may_read, &t->names, &t->write_only};
    int i = names_find(STRINGS("read", "names", "write_only"), name);

    return i >= 0 ? flags[i] : NULL;
}

int device_terms_take(struct device_terms *t, const struct json_node *member,
                      struct err *err)
{
    const char *name = member->name;
    const char **text = strcmp(name, "bucket") == 0   ? &t->bucket
                        : strcmp(name, "prefix") == 0 ? &t->prefix
                        : strcmp(name, "seal") == 0   ? &t->seal
                                                      : NULL;
    bool *flag = flag_named(t, name);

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

bool device_terms_has(const char *member)
{
    return !names_have(STRINGS("updates", "parcels", "rollouts"), member);
}

static bool is_for_cluster(const struct device_terms *t)
{
    return strcmp(t->seal, EDGE_FORMAT_CLUSTER) == 0;
}

int device_terms_merge(const char *old, const struct json_node *patch,
                       struct json_tree **tree, struct device_terms *out,
                       struct err *err)
{
    const struct json_node *prefix = json_at(patch, "prefix");
    char *text;
    int rc;

    device_terms_init(out);
    if (patch->kind != JSON_OBJECT) {
        return err_set(err, ERR_BAD_INPUT, "merge: not an object");
    }
    if (prefix != NULL && prefix->kind == JSON_NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "prefix: cannot be removed, because that would give "
                       "rights to the whole bucket; name the new prefix");
    }
    text = json_merge(old, patch);
    rc = json_tree_read(text, strlen(text), tree, err);
    free(text);
    if (rc != 0) {
        return rc;
    }
    for (const struct json_node *m = json_tree_root(*tree)->first;
         m != NULL && rc == 0; m = m->next) {
        rc = device_terms_take(out, m, err);
    }
    if (json_at(patch, "names") != NULL || (out->names && prefix != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "merge: no server can seal a prefix, so give all "
                       "settings to change names or a sealed prefix");
    }
    return rc;
}

static int check_write_only(const struct device_terms *t,
                            const struct meta_bucket *bucket, struct err *err)
{
    if (t->may_read) {
        return err_set(err, ERR_BAD_INPUT,
                       "write_only: cannot be combined with read");
    }
    if (!meta_device_history_is_kept(bucket)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "write_only: without versioning, a device could overwrite its "
            "history; run godwit bucket set %s --versioning on",
            t->bucket);
    }
    return 0;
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
    if (rc == 0 && t->write_only) {
        rc = check_write_only(t, &bucket, err);
    }
    meta_bucket_free(&bucket);
    if (rc == 0 && !is_for_cluster(t) && !has_keys) {
        return err_set(
            err, ERR_BAD_INPUT,
            "recipients: a public key is required; give one with --recipient "
            "(`godwit identity add` makes a key pair), or set seal to "
            "\"cluster\" to encrypt with the cluster's key");
    }
    return rc;
}

char *device_setting(const struct meta_device *d, const char *name)
{
    struct json_tree *settings = json_tree_of(d->settings);
    char *text = mem_strdup(json_text_or(json_tree_root(settings), name, ""));

    json_tree_free(settings);
    return text;
}

bool device_setting_is(const struct meta_device *d, const char *name,
                       const char *text)
{
    struct json_tree *settings = json_tree_of(d->settings);
    bool same = json_is_text(json_tree_root(settings), name, text);

    json_tree_free(settings);
    return same;
}

/* ---- writing ---- */

void device_copy_member(struct json_writer *w, const struct json_node *member)
{
    buf_append(json_write_value(w, member->name), member->raw, member->raw_len);
}

/* @first, unless it is "", precedes the recipients of the terms. */
static void put_recipients(const struct device_terms *t, const char *first,
                           struct json_writer *w)
{
    json_write_array(w, "recipients");
    if (first[0] != '\0') {
        json_write_text(w, NULL, first);
    }
    JSON_EACH (n, t->recipients, "") {
        json_write_text(w, NULL, n->text);
    }
    json_write_end(w);
}

/* Older programs refuse these members, so they are written only if true. */
static void put_flags(const struct device_terms *t, struct json_writer *w)
{
    if (t->names) {
        json_write_bool(w, "names", true);
    }
    if (t->write_only) {
        json_write_bool(w, "write_only", true);
    }
}

void device_terms_put(const struct device_terms *t, struct buf *out)
{
    struct json_writer w = json_write_start(out);

    json_write_text(&w, "bucket", t->bucket);
    json_write_text(&w, "prefix", t->prefix);
    json_write_text(&w, "seal", t->seal);
    json_write_bool(&w, "read", t->may_read);
    put_flags(t, &w);
    put_recipients(t, "", &w);
    json_write_finish(&w);
}

bool device_may_read(const char *iam)
{
    return strstr(iam, "\"s3:GetObject\"") != NULL;
}

char *device_terms_of(const char *iam, const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    const struct json_node *s = json_tree_root(tree);
    struct device_terms t = {.bucket = json_text_or(s, "bucket", ""),
                             .prefix = json_text_or(s, "prefix", ""),
                             .seal = json_text_or(s, "format", "end-to-end"),
                             .may_read = device_may_read(iam),
                             .names = json_is_true(s, "names"),
                             .write_only = json_is_true(s, "write_only")};
    struct buf out = {0};

    if (!is_for_cluster(&t)) {
        t.recipients = json_at(s, "recipients");
    }
    device_terms_put(&t, &out);
    json_tree_free(tree);
    return (char *)out.data;
}

/* A @place has the members "bucket" and "prefix". */
static void put_resource(struct json_writer *w, const char *name,
                         const struct json_node *place)
{
    json_write_textf(w, name, RESOURCE, json_text_or(place, "bucket", ""),
                     json_text_or(place, "prefix", ""));
}

static void put_allowance(struct json_writer *w, const struct json_node *place,
                          bool may_delete, bool may_read)
{
    json_write_object(w, NULL);
    json_write_text(w, "Effect", "Allow");
    json_write_array(w, "Action");
    json_write_text(w, NULL, "s3:PutObject");
    if (may_delete) {
        json_write_text(w, NULL, "s3:DeleteObject");
    }
    json_write_text(w, NULL, "s3:AbortMultipartUpload");
    json_write_text(w, NULL, "s3:ListMultipartUploadParts");
    if (may_read) {
        json_write_text(w, NULL, "s3:GetObject");
    }
    json_write_end(w);
    put_resource(w, "Resource", place);
    json_write_end(w);
}

/* It holds whatever a bucket's policy grants to devices. */
static void begin_denial(struct json_writer *w)
{
    json_write_object(w, NULL);
    json_write_text(w, "Effect", "Deny");
    json_write_text(w, "Action", "s3:Delete*");
}

void device_row_derive_rights(struct device_row *row, bool may_read)
{
    struct json_tree *tree = json_tree_of((const char *)row->settings.data);
    const struct json_node *settings = json_tree_root(tree);
    const bool write_only = json_is_true(settings, "write_only");
    struct json_writer w = json_write_start(&row->iam);

    CHECK(settings != nullptr);
    json_write_text(&w, "Version", "2012-10-17");
    json_write_array(&w, "Statement");
    put_allowance(&w, settings, !write_only, may_read);
    if (write_only) {
        begin_denial(&w);
        json_write_text(&w, "Resource", "*");
        json_write_end(&w);
    }
    /* No policy can forbid a replacement, so access_only_adds does that. */
    JSON_EACH (place, settings, HANDOVER_FORMER) {
        put_allowance(&w, place, false, false);
        if (!handover_place_has(place, json_text_or(settings, "bucket", ""),
                                json_text_or(settings, "prefix", ""))) {
            begin_denial(&w);
            put_resource(&w, "Resource", place);
            json_write_end(&w);
        }
    }
    json_write_finish(&w);
    json_tree_free(tree);
}

void device_row_free(struct device_row *row)
{
    buf_free(&row->iam);
    buf_free(&row->settings);
}

int device_row_make(struct store *store, const struct device_terms *t,
                    const char *group, const struct json_node *signed_policy,
                    struct device_row *out, struct err *err)
{
    char cluster[SEAL_RECIPIENT_TEXT] = "";
    struct json_writer w;
    int rc = is_for_cluster(t) ? edge_open_recipient(store, cluster, err) : 0;

    if (rc != 0) {
        return rc;
    }
    w = json_write_start(&out->settings);
    json_write_text(&w, "bucket", t->bucket);
    json_write_text(&w, "prefix", t->prefix);
    if (strcmp(t->seal, "end-to-end") != 0) {
        json_write_text(&w, "format", t->seal);
    }
    put_flags(t, &w);
    if (*group != '\0') {
        json_write_text(&w, "group", group);
    }
    put_recipients(t, cluster, &w);
    if (signed_policy != NULL) {
        device_copy_member(&w, signed_policy);
    }
    json_write_finish(&w);
    device_row_derive_rights(out, t->may_read);
    if (out->settings.len > META_DEVICE_SETTINGS_MAX) {
        return err_set(
            err, ERR_BAD_INPUT,
            "recipients: the recipients and the device's policy "
            "together exceed the size limit of %d bytes; use fewer recipients",
            META_DEVICE_SETTINGS_MAX);
    }
    return 0;
}

bool device_group_seals_names(const struct meta_device_group *g)
{
    struct json_tree *tree = json_tree_of(g->defaults);
    const struct json_node *names = json_at(json_tree_root(tree), "names");
    bool seals = names != NULL && names->kind == JSON_TRUE;

    json_tree_free(tree);
    return seals;
}

/* Without the key, only the form of @sealed can be checked. So a device could
 * name the folder of another device, and gain the right to delete its objects.
 */
static int check_sealed_folder(struct store *store,
                               const struct device_terms *t, const char *name,
                               const char *sealed, struct err *err)
{
    size_t at = strlen(t->prefix), len = SEAL_NAME_LEN(strlen(name));
    bool taken = false;
    char *resource;
    int rc;

    if (*sealed == '\0') {
        return err_set(err, ERR_BAD_INPUT, "names: " DEVICE_GROUP_NEEDS_NAMES);
    }
    if (!text_starts(sealed, t->prefix) || strcspn(sealed + at, "/") != len ||
        strcmp(sealed + at + len, "/") != 0 ||
        !seal_name_formed(sealed + at, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "sealed_prefix: must be the group's prefix, the "
                       "device's sealed name and '/'");
    }
    resource = mem_printf(RESOURCE, t->bucket, sealed);
    rc = meta_device_other_has(store->meta, name, resource, &taken, err);
    free(resource);
    if (rc == 0 && taken) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "sealed_prefix: another device writes to this folder");
    }
    return rc;
}

int device_row_of_group(struct store *store, const struct meta_device_group *g,
                        const char *name, const char *sealed,
                        const struct json_node *signed_policy,
                        struct device_row *out, struct err *err)
{
    struct json_tree *tree = NULL;
    struct device_terms t;
    int rc = json_tree_read(g->defaults, strlen(g->defaults), &tree, err);
    const struct json_node *m = rc == 0 ? json_tree_root(tree)->first : NULL;

    device_terms_init(&t);
    for (; m != NULL && rc == 0; m = m->next) {
        if (device_terms_has(m->name)) {
            rc = device_terms_take(&t, m, err);
        }
    }
    if (rc == 0 && t.names) {
        rc = check_sealed_folder(store, &t, name, sealed, err);
    } else if (rc == 0 && *sealed != '\0') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "sealed_prefix: the group does not seal names");
    }
    if (rc == 0) {
        char *prefix =
            t.names ? mem_strdup(sealed) : mem_printf("%s%s/", t.prefix, name);

        t.prefix = prefix;
        rc = device_row_make(store, &t, g->name, signed_policy, out, err);
        free(prefix);
    }
    json_tree_free(tree);
    return rc;
}

void device_row_command(const struct meta_device *old,
                        const struct command_device *d, uint64_t time_ms,
                        struct buf *out)
{
    if (old != NULL) {
        COMMAND(
            out, DEVICE_PUT_IF, .device = *d,
            .read = REVISION_OF(bytes_of(old->policy), bytes_of(old->settings))
                        .bytes,
            .time_ms = time_ms);
    } else {
        COMMAND(out, DEVICE_PUT, .device = *d, .time_ms = time_ms);
    }
}
