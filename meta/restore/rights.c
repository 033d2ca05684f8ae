#include "meta/restore/rights.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/restore/narrow.h"
#include "meta/tables/users/command_account.h"

#define OF_AWS "arn:aws:iam::aws:policy/"

/* store/identity/iam_record.h describes the records and their rows' names. */
static const struct site_item *find_policy(const struct site_item *holder,
                                           const char *arn,
                                           const struct site_items *all)
{
    const char *row = site_subject(holder);
    char *name = mem_printf("user\n%.*s/policy:%s", (int)strcspn(row, "/"), row,
                            name_last(arn));
    const struct site_item *policy = site_find(all, name);

    free(name);
    return policy;
}

static const struct json_node *first_of(const struct json_tree *record,
                                        const char *list)
{
    const struct json_node *node = json_at(json_tree_root(record), list);

    return node != NULL && node->kind == JSON_OBJECT ? node->first : NULL;
}

static bool has_entry(const struct json_tree *record, const char *list,
                      const struct json_node *entry)
{
    const struct json_node *n = first_of(record, list);

    while (n != NULL && strcmp(n->name, entry->name) != 0) {
        n = n->next;
    }
    return n != NULL && strcmp(n->text, entry->text) == 0;
}

static bool has_all(const struct json_tree *record, const char *list,
                    const struct json_tree *other)
{
    const struct json_node *n = first_of(other, list);

    while (n != NULL && has_entry(record, list, n)) {
        n = n->next;
    }
    return n == NULL;
}

/* An escape could spell the word too. */
static bool may_deny(const char *json)
{
    return strcasestr(json, "deny") != NULL || strstr(json, "\\u00") != NULL;
}

void rights_attached(const struct site_item *holder,
                     const struct site_items *all, struct site_items *out)
{
    struct json_tree *record = json_tree_of(site_text(holder));

    for (const struct json_node *n = first_of(record, "attached"); n != NULL;
         n = n->next) {
        const struct site_item *policy = find_policy(holder, n->name, all);
        if (policy != NULL) {
            site_copy(policy, out);
        }
    }
    json_tree_free(record);
}

bool rights_may_deny(const struct site_item *holder,
                     const struct site_items *all)
{
    struct site_items policies = {.count = 0};
    bool denies = may_deny(site_text(holder));

    rights_attached(holder, all, &policies);
    for (size_t i = 0; i < policies.count && !denies; i++) {
        denies = may_deny(site_text(&policies.list[i]));
    }
    site_items_free(&policies);
    return denies;
}

static const struct site_item *find_named(const struct site_items *all,
                                          const char *kind, const char *name)
{
    char *text = mem_printf("%s\n%.*s", kind, (int)strcspn(name, "\n"), name);
    const struct site_item *item = site_find(all, text);

    free(text);
    return item;
}

bool rights_is_tenant(const struct site_item *account)
{
    return strtoul(site_text(account), NULL, 10) == META_ACCOUNT_TENANT;
}

static const char *user_of(const struct site_item *member)
{
    return strrchr(member->name, '\n') + 1;
}

static const struct site_item *group_of(const struct site_item *member,
                                        const struct site_items *all)
{
    return find_named(all, "group", site_subject(member));
}

static bool has_policy_by_group(const char *user, const struct site_items *all)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct site_item *item = &all->list[i];
        if (text_starts(item->name, "member\n") &&
            strcmp(user_of(item), user) == 0 &&
            site_text(group_of(item, all))[0] != '\0') {
            return true;
        }
    }
    return false;
}

/* No policy restricts such a tenant, so none can give it more. */
static bool is_free_tenant(const char *name, const struct site_items *all)
{
    return rights_is_tenant(find_named(all, "account", name)) &&
           site_text(find_named(all, "user", name))[0] == '\0' &&
           !has_policy_by_group(name, all);
}

/* @item is a user or a membership, or NULL. */
static bool brings_deny(const struct site_item *item,
                        const struct site_items *all)
{
    const struct site_item *holder =
        item != NULL && text_starts(item->name, "member\n")
            ? group_of(item, all)
            : item;

    return holder != NULL && rights_may_deny(holder, all);
}

bool rights_lifted(const struct site_item *item, const struct site_items *then,
                   const struct site_items *now)
{
    const bool is_user = text_starts(item->name, "user\n");
    const char *user;

    if (!is_user && !text_starts(item->name, "member\n")) {
        return false;
    }
    user = user_of(item);
    if (find_named(now, "user", user) == NULL) {
        return false;
    }
    if (brings_deny(item, then) &&
        !brings_deny(site_find(now, item->name), now)) {
        return true;
    }
    return is_user && rights_is_tenant(find_named(then, "account", user)) &&
           is_free_tenant(user, now) && !is_free_tenant(user, then);
}

/* ---- comparing ---- */

/* One of the two states of a user, group or managed policy. */
struct side {
    const struct site_item *item;
    const struct site_items *all;
    const char *(*aws_policy)(const char *arn);
    struct json_tree *record;
    struct buf own; /* a JSON array of the policies that only this side has */
};

static void add_own(struct side *s, const char *document)
{
    buf_printf(&s->own, "%s%s", s->own.len > 1 ? "," : "", document);
}

/* Returns the version in effect of a managed policy, or NULL. */
static const char *in_effect(const struct json_tree *record)
{
    const struct json_node *root = json_tree_root(record);
    const char *version = json_text_or(json_at(root, "about"), "default", "");

    for (const struct json_node *n = first_of(record, "policies"); n != NULL;
         n = n->next) {
        if (strcmp(n->name, version) == 0) {
            return n->text;
        }
    }
    return NULL;
}

char *rights_document(const struct site_item *policy)
{
    struct json_tree *record = json_tree_of(site_text(policy));
    const char *document = in_effect(record);
    char *copy = document != NULL ? mem_strdup(document) : NULL;

    json_tree_free(record);
    return copy;
}

/* Returns false if the policy's document is not known. */
static bool add_attached(struct side *s, const char *arn)
{
    struct json_tree *policy =
        json_tree_of(site_text(find_policy(s->item, arn, s->all)));
    const char *document =
        text_starts(arn, OF_AWS) ? s->aws_policy(arn) : in_effect(policy);
    const bool known = document != NULL;

    if (known) {
        add_own(s, document);
    }
    json_tree_free(policy);
    return known;
}

static void add_inline(struct side *s, const struct side *other)
{
    for (const struct json_node *n = first_of(s->record, "policies"); n != NULL;
         n = n->next) {
        if (!has_entry(other->record, "policies", n)) {
            add_own(s, n->text);
        }
    }
}

/* A detached policy must be unchanged, or attaching it again could give rights
 * that the holder never had. */
static bool collect_of_holder(struct side *then, struct side *now)
{
    add_inline(then, now);
    add_inline(now, then);
    for (const struct json_node *n = first_of(now->record, "attached");
         n != NULL; n = n->next) {
        if (!has_entry(then->record, "attached", n) &&
            !add_attached(now, n->name)) {
            return false;
        }
    }
    for (const struct json_node *n = first_of(then->record, "attached");
         n != NULL; n = n->next) {
        if (has_entry(now->record, "attached", n)) {
            continue;
        }
        if (strcmp(site_text(find_policy(then->item, n->name, then->all)),
                   site_text(find_policy(now->item, n->name, now->all))) != 0 ||
            !add_attached(then, n->name)) {
            return false;
        }
    }
    return has_all(then->record, "inactive", now->record) &&
           has_all(then->record, "about", now->record) &&
           has_all(now->record, "about", then->record);
}

/* Returns false if the two differ in more than can be compared. */
static bool collect(struct side *then, struct side *now)
{
    const char *path = json_text_or(json_tree_root(then->record), "path", NULL);
    const char *old = site_text(then->item), *new = site_text(now->item);

    if (path != NULL) {
        if (!json_is_text(json_tree_root(now->record), "path", path)) {
            return false;
        }
        if (strstr(site_subject(then->item), "/policy:") == NULL) {
            return collect_of_holder(then, now);
        }
        old = in_effect(then->record);
        new = in_effect(now->record);
    }
    /* An account without a policy has an owner's rights. */
    if (old == NULL || new == NULL || old[0] == '\0' || strcmp(old, new) == 0) {
        return false;
    }
    add_own(then, old);
    if (new[0] != '\0') {
        add_own(now, new);
    }
    return true;
}

bool rights_only_grow(const struct site_item *earlier,
                      const struct site_items *all_then,
                      const struct site_item *later,
                      const struct site_items *all,
                      const char *(*aws_policy)(const char *arn))
{
    struct side then = {.item = earlier,
                        .all = all_then,
                        .aws_policy = aws_policy,
                        .record = json_tree_of(site_text(earlier))};
    struct side now = {.item = later,
                       .all = all,
                       .aws_policy = aws_policy,
                       .record = json_tree_of(site_text(later))};
    bool grows;

    buf_char(&then.own, '[');
    buf_char(&now.own, '[');
    grows = collect(&then, &now);
    buf_char(&then.own, ']');
    buf_char(&now.own, ']');
    grows = grows && (narrow_is_within(&then.own, &now.own) ||
                      (text_starts(later->name, "user\n") &&
                       is_free_tenant(site_subject(later), all)));
    json_tree_free(then.record);
    json_tree_free(now.record);
    buf_free(&then.own);
    buf_free(&now.own);
    return grows;
}
