/* Translates between what a cluster stores and the items of its site group.
 * They differ where root's account is named, because each site has its own. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "meta/tables/users/command_user.h"
#include "policy/acl.h"
#include "store/documents/owner_id.h"
#include "store/identity/access.h"
#include "store/remotes/sites/site_secret.h"
#include "store/remotes/sites/site_state.h"

/* Neither JSON nor XML can contain these. */
#define ACCOUNT "\001A"
#define CANONICAL "\001C"

struct root {
    const char *name;
    char account[13], canonical[65];
    bool spares_names; /* the account's id stays where it is part of a name */
};

static void read_root(const struct store *store, struct root *out)
{
    *out = (struct root){.name = access_root_name(store)};
    access_account(out->name, out->account);
    owner_id(out->name, out->canonical);
}

/* The others name things of one cluster, such as event targets and drives. */
bool site_shares_setting(uint64_t kind)
{
    switch (kind) {
        case META_CONFIG_OBJECT_LOCK:
        case META_CONFIG_POLICY:
        case META_CONFIG_ACL:
        case META_CONFIG_OWNERSHIP:
        case META_CONFIG_PUBLIC_ACCESS:
        case META_CONFIG_CORS:
        case META_CONFIG_LIFECYCLE:
        case META_CONFIG_TAGGING:
        case META_CONFIG_ENCRYPTION:
        case META_CONFIG_ACCELERATE:
        case META_CONFIG_REQUEST_PAYMENT:
        case META_CONFIG_WEBSITE:
            return true;
        default:
            return false;
    }
}

/* Returns the kind of setting that the item @name is, or 0. */
static uint64_t setting_of(const char *name)
{
    uint64_t kind = 0;

    if (site_kind_of(name) == SITE_SETTING) {
        text_u64(strrchr(name, '\n') + 1, &kind);
    }
    return kind;
}

static bool is_of_name(uint8_t c)
{
    return isalnum(c) || c > 127 || (c != '\0' && strchr("-_./=<>", c) != NULL);
}

/* Returns true if a name has begun before @at, in the same JSON string or XML
 * element. It may then contain any character. */
static bool follows_a_name(const struct buf *b, const uint8_t *at)
{
    const uint8_t *value = at;
    size_t len;

    while (value > b->data && value[-1] != '"' && value[-1] != '>') {
        value--;
    }
    len = (size_t)(at - value);
    if (memchr(value, '/', len) != NULL ||
        memmem(value, len, ":::", 3) != NULL) {
        return true;
    }
    /* In XML, only an ARN names an account. */
    return value > b->data && value[-1] == '>' &&
           (len < 4 || memcmp(value, "arn:", 4) != 0);
}

/* Returns true if the @len bytes at @at belong to the name of a bucket, a key
 * or a tag, which is the same at all sites. An id that names an account is a
 * whole JSON value, or a whole field of an ARN. */
static bool is_in_name(const struct buf *b, const uint8_t *at, size_t len)
{
    size_t before = (size_t)(at - b->data);

    return (before > 0 && (is_of_name(at[-1]) || at[-1] == '*')) ||
           (before + len < b->len && is_of_name(at[len])) ||
           follows_a_name(b, at);
}

static void replace_text(struct buf *b, const char *from, const char *to,
                         bool spares_names)
{
    size_t len = strlen(from), at = 0;
    struct buf out = {0};
    const uint8_t *found;

    while ((found = memmem(b->data + at, b->len - at, from, len)) != NULL) {
        buf_append(&out, b->data + at, (size_t)(found - b->data) - at);
        buf_str(&out, spares_names && is_in_name(b, found, len) ? from : to);
        at = (size_t)(found - b->data) + len;
    }
    if (at > 0) {
        buf_append(&out, b->data + at, b->len - at);
        buf_wipe(b);
        *b = out;
    }
}

static void replace_name(char name[ACL_NAME_MAX + 1], const char *from,
                         const char *to)
{
    if (strcmp(name, from) == 0) {
        snprintf(name, ACL_NAME_MAX + 1, "%s", to);
    }
}

static void replace_in_acl(struct buf *value, const char *from, const char *to)
{
    struct acl acl = {.count = 0};

    if (acl_decode(value->data + 1, value->len - 1, &acl, NULL) == 0) {
        replace_name(acl.owner, from, to);
        for (size_t i = 0; i < acl.count; i++) {
            replace_name(acl.grants[i].name, from, to);
        }
        value->len = 1;
        acl_encode(&acl, value);
    }
    acl_free(&acl);
}

/* @value is not empty. With @out it becomes an item's, else this cluster's. */
static void translate(const struct root *root, const char *name, bool out,
                      struct buf *value)
{
    const char *const pairs[][2] = {{root->name, META_ROOT_USER},
                                    {root->canonical, CANONICAL},
                                    {root->account, ACCOUNT}};
    uint64_t setting = setting_of(name);

    if (site_kind_of(name) == SITE_RULES) {
        return; /* they call root "root" */
    }
    if (setting == META_CONFIG_ACL) {
        replace_in_acl(value, pairs[0][!out], pairs[0][out]);
    } else if (setting != META_CONFIG_OBJECT_LOCK) { /* which is binary */
        replace_text(value, pairs[1][!out], pairs[1][out], false);
        replace_text(value, pairs[2][!out], pairs[2][out], root->spares_names);
    }
}

/* Gives a bucket or a setting the name that it has in all sites. */
static void rename_item(const struct store *store, struct site_item *item)
{
    bool is_bucket = site_kind_of(item->name) == SITE_BUCKET;
    bool is_rules = setting_of(item->name) == META_CONFIG_STORE_POLICY;
    struct site_fields name, value;
    const char *owner;

    site_split_name(item->name, &name);
    site_split_value(&item->value, 1, &value);
    owner = is_bucket ? value.at[0] : name.at[1];
    owner = access_is_root(store, owner) ? META_ROOT_USER : owner;
    free(item->name);
    if (is_bucket) {
        item->name = mem_printf("bucket\n%s\n%s", name.at[0], owner);
        item->value.len = 1;
    } else if (is_rules) {
        item->name = mem_printf("rules\n%s\n%s", name.at[0], owner);
    } else {
        item->name =
            mem_printf("setting\n%s\n%s\n%s", name.at[0], owner, name.at[2]);
    }
    site_fields_free(&name);
    site_fields_free(&value);
}

/* The user table also has rows of identity providers, whose secrets only this
 * cluster can decrypt, and of the people who sign in there. */
static bool is_shared_user(const char *user)
{
    size_t len = strcspn(user, "\n");
    const char *slash = memchr(user, '/', len);

    return slash == NULL || memchr(user, ':', len) == NULL ||
           text_starts(slash + 1, IAM_ROLE) ||
           text_starts(slash + 1, IAM_POLICY);
}

/* Root's keys stay local: a site that is removed must keep none of them. */
static bool is_shared(const struct site_item *item)
{
    const char *name = item->name;

    switch (site_kind_of(name)) {
        case SITE_SETTING:
            return site_shares_setting(setting_of(name)) ||
                   setting_of(name) == META_CONFIG_STORE_POLICY;
        case SITE_KEY:
            return !text_starts(name, "key\n" SITE_KEY_PREFIX) &&
                   !text_starts((const char *)item->value.data + 1,
                                META_ROOT_USER "\n") &&
                   is_shared_user((const char *)item->value.data + 1);
        case SITE_USER:
        case SITE_MEMBER:
            return is_shared_user(strrchr(name, '\n') + 1);
        default:
            return true;
    }
}

static bool has_placeholder_in_name(const struct buf *value)
{
    const size_t len = strlen(ACCOUNT);

    for (size_t i = 0; i + len <= value->len; i++) {
        if (memcmp(value->data + i, ACCOUNT, len) == 0 &&
            is_in_name(value, value->data + i, len)) {
            return true;
        }
    }
    return false;
}

/* Releases before 0.8.0 translated the account's id within names too. An item
 * that they have shared so keeps that form. Otherwise each site would find a
 * change of its own in it, and overwrite the names at the other sites. */
static bool keeps_old_form(struct store *store, const struct site_item *stored,
                           const struct site_item *new_form,
                           const struct site_item *old_form)
{
    if (stored == NULL || site_digest(new_form) == site_digest(old_form) ||
        site_secret_has_seen(store, stored, site_digest(new_form))) {
        return false;
    }
    return site_secret_has_seen(store, stored, site_digest(old_form)) ||
           has_placeholder_in_name(&stored->value);
}

static void export_value(struct store *store, struct root root,
                         const struct site_items *stored,
                         struct site_item *item)
{
    struct site_item old_form = {.name = item->name};

    buf_append(&old_form.value, item->value.data, item->value.len);
    translate(&root, item->name, true, &old_form.value);
    root.spares_names = true;
    translate(&root, item->name, true, &item->value);
    if (keeps_old_form(store, site_find(stored, item->name), item, &old_form)) {
        buf_wipe(&item->value);
        item->value = old_form.value;
    } else {
        buf_wipe(&old_form.value);
    }
}

void site_export(struct store *store, const struct site_items *stored,
                 struct site_items *present)
{
    struct root root;
    size_t kept = 0;

    read_root(store, &root);
    for (size_t i = 0; i < present->count; i++) {
        struct site_item *item = &present->list[i];
        enum site_kind kind = site_kind_of(item->name);
        if (!is_shared(item)) {
            free(item->name);
            buf_wipe(&item->value);
            continue;
        }
        if (kind == SITE_BUCKET || kind == SITE_SETTING) {
            rename_item(store, item);
        }
        export_value(store, root, stored, item);
        present->list[kept++] = *item;
    }
    present->count = kept;
    site_sort(present);
}

void site_import(const struct store *store, const struct site_item *item,
                 struct buf *out)
{
    struct buf value = {0};
    struct root root;

    if (item->value.len > 0) {
        read_root(store, &root);
        buf_append(&value, item->value.data, item->value.len);
        translate(&root, item->name, false, &value);
        buf_append(out, value.data, value.len);
    }
    buf_wipe(&value);
}

/* JSON allows this character, but no id has it. */
static const struct root neutral_root = {META_ROOT_USER, "\177account\177",
                                         "\177canonical\177", false};

const char *site_record_import(const struct site_item *holder, struct buf *out)
{
    buf_str(out, site_text(holder));
    translate(&neutral_root, holder->name, false, out);
    return (const char *)out->data;
}

void site_record_export(const char *record, struct buf *value)
{
    buf_printf(value, "+%s", record);
    translate(&neutral_root, "", true, value);
}
