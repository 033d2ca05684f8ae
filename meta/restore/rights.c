#include "meta/restore/rights.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "meta/tables/users/command_account.h"
#include "policy/iam_record.h"

static const struct site_item *find_named(const struct site_items *all,
                                          const char *kind, const char *name)
{
    char *text = mem_printf("%s\n%.*s", kind, (int)strcspn(name, "\n"), name);
    const struct site_item *item = site_find(all, text);

    free(text);
    return item;
}

static struct holder holder_of(const struct site_item *item)
{
    return (struct holder){item != NULL ? site_subject(item) : NULL,
                           site_text(item)};
}

static struct holder find_policy(const void *arg, const char *row,
                                 bool any_case)
{
    const struct site_items *all = arg;
    const struct site_item *item = find_named(all, "user", row);

    for (size_t i = 0; i < all->count && item == NULL && any_case; i++) {
        if (text_starts(all->list[i].name, "user\n") &&
            strcasecmp(site_subject(&all->list[i]), row) == 0) {
            item = &all->list[i];
        }
    }
    return holder_of(item);
}

struct holder_state rights_state(const struct site_items *all)
{
    return (struct holder_state){find_policy, all};
}

void rights_attached(const struct site_item *holder,
                     const struct site_items *all, struct site_items *out)
{
    const char *text = site_text(holder);
    struct iam_record record;

    iam_record_try(text, strlen(text), &record);
    for (size_t i = 0; i < record.attached.count; i++) {
        const char *arn = record.attached.entries[i].name;
        char *row = iam_policy_row(site_subject(holder), arn);
        const struct site_item *policy = find_named(all, "user", row);
        if (policy != NULL && !iam_is_of_aws(arn)) {
            site_copy(policy, out);
        }
        free(row);
    }
    iam_record_free(&record);
}

static bool shuts_out(const struct site_item *holder)
{
    const char *text = site_text(holder);
    struct iam_record record;
    bool does;

    iam_record_try(text, strlen(text), &record);
    does = text_starts(holder->name, "group\n") && holder_shuts_out(&record);
    iam_record_free(&record);
    return does;
}

bool rights_may_deny(const struct site_item *holder,
                     const struct site_items *all)
{
    const struct holder_state state = rights_state(all);

    return shuts_out(holder) || holder_may_deny(holder_of(holder), &state);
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

bool rights_only_grow(const struct site_item *earlier,
                      const struct site_items *all_then,
                      const struct site_item *later,
                      const struct site_items *all)
{
    const struct holder_state then = rights_state(all_then),
                              now = rights_state(all);

    return holder_only_grows(holder_of(earlier), &then, holder_of(later), &now,
                             text_starts(later->name, "user\n") &&
                                 is_free_tenant(site_subject(later), all));
}
