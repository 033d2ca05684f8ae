/* POST /-/apply: the server's part of `godwit apply`, for one item of the file.
 *
 *     ?bucket=B   says what the bucket has, and whether the store could give it
 *                 &ec, &compression and the body's "policy"; changes nothing
 *     &applied    also notes that the bucket has got the body's values
 *     &retain     lets a slice of its versions keep the retention that the
 *                 policy in the body would take from them
 *     ?user=U     makes a user of root's account what the body says
 *
 * With &check, it finds the same refusals and changes nothing. With &more, the
 * request for another user follows.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/wire.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/access/users/user_policies.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/rule_retention.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_class.h"
#include "gateway/s3/s3_expiry.h"
#include "meta/meta.h"
#include "meta/tables/users/command_user.h"
#include "policy/acl.h"
#include "policy/iam_check.h"
#include "policy/narrow.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/rules_json.h"
#include "store/identity/declared_keys.h"
#include "store/identity/principals.h"
#include "store/identity/record_row.h"
#include "store/identity/user_names.h"
#include "store/jobs/key_slice.h"
#include "store/keys/secret.h"
#include "store/objects/bucket_rules.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

static void put_or(struct request *r, const char *name, const void *text,
                   const char *otherwise)
{
    json_write_text(r->json, name, text != NULL ? text : otherwise);
}

/* ---- what a file has given before ---- */

/* The note about a bucket or a user has a hash for each member whose value can
 * lift a restriction. A repeated value leaves a later change alone. */
struct note {
    struct record_row row;
    bool is_outdated; /* the row has got a hash since it was read */
};

static void note_free(struct note *n)
{
    record_row_free(&n->row);
}

static int note_read(struct request *r, const char *kind, const char *name,
                     struct note *out, struct err *err)
{
    char *subject = mem_printf("%s\n%s", kind, name);
    int rc = declared_read_note(r->store, subject, &out->row, err);

    free(subject);
    return rc;
}

/* Returns true if @n had this @value of @member already, with the same
 * @context. */
static bool note_repeats(struct note *n, const char *member,
                         const struct json_node *value, const char *context)
{
    char *text = value != nullptr ? json_merge_text(value) : mem_strdup("");
    char hash[RECORD_ROW_HASH + 1];

    record_row_hash(context, text, hash);
    free(text);
    if (strcmp(record_row_text(&n->row, member), hash) == 0) {
        return true;
    }
    n->is_outdated = true;
    CHECK(record_row_set(&n->row, member, hash)); /* it has few entries */
    return false;
}

static int note_finish(struct request *r, const struct note *n, bool writes,
                       struct err *err)
{
    json_write_bool(r->json, "unnoted", n->is_outdated);
    int rc = writes && n->is_outdated
                 ? record_row_store(r->store, &n->row, r->time_ms, err)
                 : 0;

    /* Then another server has just applied the file. */
    return record_row_is_conflict(rc) ? 0 : rc;
}

/* ---- buckets ---- */

/* @born tells the bucket from an earlier one of its name. Public reading is a
 * part of the bucket's policy. */
static int put_repeated(struct request *r, const char *name, uint64_t born,
                        struct err *err)
{
    [[gnu::cleanup(note_free)]] struct note note = {};
    int rc = note_read(r, "bucket", name, &note, err);

    if (rc != 0) {
        return rc;
    }
    json_write_object(r->json, "repeated");
    for (const char *const *member =
             STRINGS("versioning", "retention", "encryption", "public_read",
                     "policy", "bucket_policy");
         *member != nullptr; member++) {
        const struct json_node *value = admin_member(r, *member);
        const struct json_node *part = strcmp(*member, "bucket_policy") == 0
                                           ? admin_member(r, "public_read")
                                           : nullptr;
        char *context = mem_printf("%s %.*s", DECIMAL(born),
                                   part != nullptr ? (int)part->raw_len : 0,
                                   part != nullptr ? part->raw : "");
        json_write_bool(
            r->json, *member,
            value != nullptr && note_repeats(&note, *member, value, context));
        free(context);
    }
    json_write_end(r->json);
    return note_finish(r, &note, admin_boolean(r, "applied"), err);
}

static int judge_birth(struct request *r, struct err *err)
{
    struct site_state group = {.sites = NULL};
    int rc = site_state_read(r->store, false, &group, err);

    if (rc == 0 && site_versions_new_buckets(&group) &&
        (admin_boolean(r, "unversioned") ||
         json_at(r->body, "policy.residency.data") != NULL)) {
        rc =
            err_set(err, ERR_PRECONDITION,
                    "a new bucket of a site group is versioned and replicated");
    }
    site_state_free(&group);
    return rc;
}

static void put_lock(struct request *r, const struct meta_config *c)
{
    struct buf text = {0};

    if (c->len == META_LOCK_CONFIG) {
        const char *unit = c->value[1] == META_LOCK_DAYS ? "Days" : "Years";
        buf_str(&text,
                "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</"
                "ObjectLockEnabled>");
        if (c->value[0] != META_LOCK_NONE) {
            buf_printf(&text,
                       "<Rule><DefaultRetention><Mode>%s</Mode><%s>%u</%s></"
                       "DefaultRetention></Rule>",
                       c->value[0] == META_LOCK_COMPLIANCE ? "COMPLIANCE"
                                                           : "GOVERNANCE",
                       unit, load_u32(c->value + 4), unit);
        }
        buf_str(&text, "</ObjectLockConfiguration>");
    }
    put_or(r, "object-lock", text.data, "");
    buf_free(&text);
}

/* A bucket's policy may deny root the reading of these. Root may remove that
 * policy, so they are no secret. An ACL is told only if it is not public. */
static void put_settings(struct request *r, const struct meta_config *config)
{
    const struct meta_config *v = &config[META_CONFIG_VERSIONING],
                             *list = &config[META_CONFIG_ACL];
    struct acl acl = {.count = 0};

    json_write_object(r->json, "settings");
    if (v->len == 0) {
        json_write_text(r->json, "versioning", "");
    } else {
        json_write_textf(
            r->json, "versioning",
            "<VersioningConfiguration><Status>%s</Status></"
            "VersioningConfiguration>",
            v->value[0] == META_VERSIONING_ENABLED ? "Enabled" : "Suspended");
    }
    put_lock(r, &config[META_CONFIG_OBJECT_LOCK]);
    put_or(r, "encryption", config[META_CONFIG_ENCRYPTION].value, "");
    put_or(r, "cors", config[META_CONFIG_CORS].value, "");
    put_or(r, "lifecycle", config[META_CONFIG_LIFECYCLE].value, "");
    put_or(r, "publicAccessBlock", config[META_CONFIG_PUBLIC_ACCESS].value, "");
    if (list->len == 0 ||
        (acl_decode(list->value, list->len, &acl, NULL) == 0 &&
         !acl_is_public(&acl))) {
        json_write_text(r->json, "acl", "");
    }
    acl_free(&acl);
    json_write_end(r->json);
}

[[nodiscard]] static int validate_policy(struct request *r, const char *text,
                                         struct err *err)
{
    int rc = *text != '\0' ? iam_check_arns(text, strlen(text), err) : 0;

    return rc != 0 ? rc : policy_door_validate_text(r, text, err);
}

struct unknowns {
    struct json_writer *json;
    const struct meta_config *was; /* the bucket's present policy */
};

/* A Deny of a removed user stays, and may be declared again. */
static void put_unknown(void *unknowns, const struct principal_unknown *unknown)
{
    const struct unknowns *u = unknowns;
    struct json_writer *json = u->json;
    char *quoted = mem_printf("\"%s\"", unknown->principal);
    const bool is_new =
        u->was->len == 0 ||
        memmem(u->was->value, u->was->len, quoted, strlen(quoted)) == nullptr;

    free(quoted);
    json_write_object(json, NULL);
    json_write_text(json, "user", unknown->user);
    json_write_bool(json, "denied", unknown->denied && is_new);
    json_write_text(json, "warning", unknown->warning);
    json_write_end(json);
}

/* The command knows which of the unknown principals it is about to create. */
[[nodiscard]] static int validate_access(struct request *r,
                                         const struct meta_bucket *b,
                                         struct err *err)
{
    const struct json_node *n = admin_member(r, "bucket_policy");
    const struct meta_config *was = &b->config[META_CONFIG_POLICY];
    [[gnu::cleanup(principals_free)]] struct principals all = {.store =
                                                                   r->store};
    int rc = 0;

    json_write_array(r->json, "unknown_principals");
    if (n != nullptr) {
        rc = principals_check(&all, n->raw, n->raw_len, put_unknown,
                              &(struct unknowns){r->json, was}, err);
    }
    json_write_end(r->json);
    if (rc != 0 || n == nullptr) {
        return rc;
    }
    rc = policy_door_validate(r,
                              &(struct new_policy){.p = n->raw,
                                                   .len = n->raw_len,
                                                   .was = was->value,
                                                   .was_len = was->len,
                                                   .is_planned = true},
                              err);
    return err_wrap(err, rc, "bucket_policy");
}

/* Only the store knows its storage classes. */
static int judge_lifecycle(struct request *r, struct err *err)
{
    const struct json_node *n = admin_member(r, rules_json_lifecycle.sub);
    struct buf rules = {0};
    int rc =
        n != NULL ? rules_json_read(&rules_json_lifecycle, n, &rules, err) : 0;

    if (rc == 0 && rules.len > 0 &&
        !(s3_expiry_validate(r, &rules) && s3_class_rules_fit(r, &rules))) {
        rc = ADMIN_REPLIED;
    }
    buf_free(&rules);
    return rc;
}

static int judge_bucket(struct request *r, const char *name, struct err *err)
{
    const char *compression = admin_param(r, "compression");
    struct meta_bucket b = {.owner = NULL};
    int rc = meta_bucket_get(r->store->meta, name, &b, err);
    bool compress;

    json_write_bool(r->json, "exists", rc == 0);
    if (rc == 0 && !access_is_root(r->store, b.owner)) {
        rc = err_set(err, ERR_EXISTS, "belongs to another account than root's");
    }
    rc = rc == ERR_NO_BUCKET ? 0 : rc;
    put_or(r, "ec", b.config[META_CONFIG_ERASURE].value, "default");
    put_or(r, "compression", b.config[META_CONFIG_COMPRESSION].value,
           "default");
    put_or(r, "document", b.config[META_CONFIG_STORE_POLICY].value, "");
    json_write_bool(r->json, "can_retain", true);
    put_settings(r, b.config);
    if (rc == 0) {
        rc = validate_access(r, &b, err);
    }
    if (rc == 0) {
        rc = judge_lifecycle(r, err);
    }
    rc = rc == 0 && b.owner == NULL ? judge_birth(r, err) : rc;
    if (rc == 0 && compression != NULL && strcmp(compression, "default") != 0) {
        rc = bucket_compression_parse(compression, &compress, err);
    }
    rc = rc == 0 ? admin_policy_judge(r, &b, admin_param(r, "ec"),
                                      admin_member(r, "policy"), err)
                 : rc;
    if (rc == 0) {
        rc = put_repeated(r, name, b.created_ms, err);
    }
    meta_bucket_free(&b);
    return rc;
}

static int retain_versions(struct request *r, const char *name, struct err *err)
{
    struct store_policy *present = NULL, *next = NULL;
    struct meta_bucket b = {.owner = NULL};
    struct key_slice slice = admin_read_slice(r);
    int rc;

    if (store_policy_read(r->body->raw, r->body->raw_len, &next, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "policy");
    }
    rc = meta_bucket_get(r->store->meta, name, &b, err);
    if (rc == 0) {
        present = policy_of_bucket(&b);
    }
    if (present != NULL) {
        rc = rule_retention_preserve(r, present, next, &slice, err);
    }
    json_write_bool(r->json, "exists", true);
    put_or(r, "document", b.config[META_CONFIG_STORE_POLICY].value, "");
    admin_write_slice(r, &slice);
    store_policy_free(present);
    store_policy_free(next);
    meta_bucket_free(&b);
    return rc;
}

/* ---- users ---- */

struct item {
    struct request *r;
    bool writes;
    char row[META_USER_MAX + 1];
    struct buf changes, warnings; /* lines */
};

static int set_policy(struct iam_record *record, void *text, struct err *err)
{
    struct buf stored = {0};
    bool fits;

    iam_list_remove(&record->policies, USER_POLICIES_OWN);
    fits = *(char *)text == '\0' ||
           iam_list_put(&record->policies, USER_POLICIES_OWN, text);
    iam_record_write(record, &stored);
    fits = fits && stored.len + IAM_ID <
                       META_USER_POLICY_MAX; /* a new one has no id yet */
    buf_free(&stored);
    return fits ? 0
                : err_set(err, ERR_LIMIT,
                          "policy: the user's policies would exceed the limit "
                          "of %d policies or %d bytes",
                          IAM_LIST_MAX, META_USER_POLICY_MAX);
}

static bool only_restricts(const char *text, const char *was)
{
    [[gnu::cleanup(buf_free)]] struct buf next = {}, present = {};

    narrow_add(&next, text);
    narrow_add(&present, was);
    return narrow_is_within(&next, &present);
}

static int apply_record(struct item *it, bool is_repeated, struct err *err)
{
    struct request *r = it->r;
    struct meta_user found;
    struct iam_record record;
    int rc = identities_read(r, &iam_users, it->row, &found, &record, err);
    const char *own = iam_list_find(&record.policies, USER_POLICIES_OWN);
    const char *was = own != NULL ? own : "",
               *text = json_text_or(r->body, "policy", was);
    bool absent = rc == ERR_NOT_FOUND;

    json_write_bool(r->json, "exists", !absent);
    json_write_text(r->json, "document", was);
    if (rc == 0 && is_repeated && !only_restricts(text, was)) {
        json_write_raw(r->json, "repeated", "{\"policy\":true}");
        text = was;
    }
    if (absent || (rc == 0 && strcmp(text, was) != 0)) {
        text = json_text_or(r->body, "policy", "");
        rc = validate_policy(r, text, err);
        rc = rc == 0 ? set_policy(&record, (void *)text, err) : rc;
        rc = rc != 0 || !it->writes ? rc
             : absent ? identities_create(r, &iam_users, it->row, &record, err)
                      : identities_change(r, &iam_users, it->row, set_policy,
                                          (void *)text, err);
    }
    iam_record_free(&record);
    meta_user_free(&found);
    return rc;
}

/* As with a key, the note is read before the user and written after it. */
static int apply_noted_record(struct item *it, struct err *err)
{
    [[gnu::cleanup(note_free)]] struct note note = {};
    const char *text = json_text_or(it->r->body, "policy", nullptr);
    int rc = note_read(it->r, "user", it->row, &note, err);

    if (rc != 0) {
        return rc;
    }
    struct json_tree *tree = json_tree_of(text);
    const bool is_repeated =
        text != nullptr &&
        note_repeats(&note, "policy", json_tree_root(tree), "");

    json_tree_free(tree);
    rc = apply_record(it, is_repeated, err);
    return rc != 0 ? rc : note_finish(it->r, &note, it->writes, err);
}

static int add_key(struct item *it, const char *id, const char *secret,
                   enum declared_key note, struct err *err)
{
    [[gnu::cleanup(user_key_free)]] struct user_key key = {};

    if (note != DECLARED_KEY_UNNOTED) {
        buf_printf(&it->warnings,
                   "the key %s was removed, and stays so until the file has "
                   "another secret for it\n",
                   id);
        return 0;
    }
    buf_printf(&it->changes, "add the key %s\n", id);
    return it->writes ? user_keys_add(it->r, it->row, id, secret, &key, err)
                      : 0;
}

/* A key keeps its terms, so that no restart revives one that was disabled. */
static int change_key(struct item *it, const char *id, const char *secret,
                      enum declared_key note, struct err *err)
{
    [[gnu::cleanup(user_key_free)]] struct user_key key = {};
    struct secret was = {""};

    if (user_keys_get(it->r, id, &key, NULL) != 0 ||
        strcmp(key.row.user, it->row) != 0) {
        return ERR_EXISTS; /* @err says so already */
    }
    int rc = secret_read(it->r->store, META_SECRET_OF_KEY, id,
                         key.row.stored_secret, &was, err);
    const bool is_same = strcmp(was.text, secret) == 0;
    mem_wipe(&was, sizeof was);
    if (rc != 0) {
        return rc;
    }
    if (key.inactive || key.user_disabled || key.terms.expires_ms != 0) {
        buf_printf(&it->warnings,
                   "the key %s is disabled or has an expiry, and stays so\n",
                   id);
    }
    if (!is_same && note == DECLARED_KEY_NOTED) {
        buf_printf(&it->warnings,
                   "the secret of the key %s was replaced, and stays so until "
                   "the file has another secret for it\n",
                   id);
    } else if (!is_same) {
        buf_printf(&it->changes, "change the secret of the key %s\n", id);
        return it->writes ? user_keys_change(it->r, &key, secret, err) : 0;
    }
    if (note != DECLARED_KEY_NOTED) {
        buf_printf(&it->changes, "record that the file declares the key %s\n",
                   id);
    }
    return 0;
}

/* The note is read before the key and written after it. So a key that another
 * server is adding is never taken for a removed one. */
static int apply_key(struct item *it, const char *id, const char *secret,
                     struct err *err)
{
    enum declared_key note = DECLARED_KEY_UNNOTED;

    if (id[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "access_key: is empty");
    }
    int rc = declared_keys_find(it->r->store, id, secret, &note, err);
    if (rc != 0) {
        return rc;
    }
    rc = user_keys_check(it->r, id, secret, err);
    if (rc != 0 && rc != ERR_EXISTS) {
        return rc;
    }
    rc = (rc == 0 ? add_key : change_key)(it, id, secret, note, err);
    if (rc != 0 || !it->writes || note == DECLARED_KEY_NOTED) {
        return rc;
    }
    return declared_keys_note(it->r->store, id, secret, err);
}

static void warn_of_undeclared(struct item *it)
{
    struct user_key *keys = NULL;
    struct buf others = {0};
    size_t count = 0;

    user_keys_list(it->r, it->row, &keys, &count, NULL);
    for (size_t i = 0; i < count; i++) {
        bool declared = false;
        JSON_EACH (k, it->r->body, "keys") {
            declared |= json_is_text(k, "access_key", keys[i].row.access_key);
        }
        if (!declared) {
            buf_printf(&it->warnings,
                       "also has the key %s; godwit key rm removes it\n",
                       keys[i].row.access_key);
        }
    }
    user_policies_put_others(it->r, it->row, &others);
    if (others.len > 0) {
        buf_printf(&it->warnings, "also has %s\n", (char *)others.data);
    }
    buf_free(&others);
    user_keys_free(keys, count);
}

static void warn_of_namesake(struct item *it)
{
    char *text = user_names_clash(it->r->store, it->row);

    if (text != NULL) {
        buf_printf(&it->warnings, "%s\n", text);
    }
    free(text);
}

static int apply_user(struct request *r, const char *name, struct err *err)
{
    struct item it = {.r = r, .writes = !admin_boolean(r, "check")};
    const struct json_node *policy = admin_member(r, "policy");
    size_t i = 0;
    int rc = identities_row(&iam_users, "", name, it.row, err);

    if (policy != NULL && policy->kind != JSON_STRING) {
        return err_set(err, ERR_BAD_INPUT,
                       "policy: must be a string with the text of the policy");
    }
    rc = rc == 0 ? meta_user_spelling(r->store->meta, false, it.row, err) : rc;
    if (rc == 0 && strcmp(it.row + 1, name) != 0) {
        return err_set(err, ERR_EXISTS, "differs only in case from the user %s",
                       it.row);
    }
    rc = rc == 0 ? apply_noted_record(&it, err) : rc;
    JSON_EACH (k, r->body, "keys") {
        rc = rc != 0
                 ? rc
                 : err_wrap(err,
                            apply_key(&it, json_text_or(k, "access_key", ""),
                                      json_text_or(k, "secret_key", ""), err),
                            "keys[%zu]", i++);
    }
    warn_of_namesake(&it);
    warn_of_undeclared(&it);
    put_or(r, "changes", it.changes.data, "");
    put_or(r, "warnings", it.warnings.data, "");
    buf_free(&it.changes);
    buf_free(&it.warnings);
    return rc;
}

/* A file's users share one wait for the other servers. That comes with the last
 * user or with a failure, even if this request itself has changed nothing. */
static enum request_spreading spreading_of_user(struct request *r, int rc)
{
    if (admin_boolean(r, "check")) {
        return SPREADING_IF_CHANGED;
    }
    return rc == 0 && admin_boolean(r, "more") ? SPREADING_LATER
                                               : SPREADING_NOW;
}

int admin_apply(struct request *r, struct err *err)
{
    const char *bucket = admin_param(r, "bucket");
    int rc;

    if (bucket == NULL) {
        rc = apply_user(r, admin_param_text(r, "user"), err);
        r->spreading = spreading_of_user(r, rc);
    } else if (admin_boolean(r, "retain")) {
        rc = retain_versions(r, bucket, err);
    } else {
        rc = judge_bucket(r, bucket, err);
    }
    return admin_identity_error(r, rc, err);
}
