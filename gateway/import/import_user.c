/* Imports MinIO's users and groups (import.h). */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/removed_imports.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/access/users/user_policies.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/import/import_item.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_group.h"
#include "store/identity/minio_parts.h"
#include "store/identity/user_names.h"
#include "store/identity/user_policy.h"
#include "store/store.h"

#define NAME_MARKS "+=,.@_-$" /* those of IAM, and one more */
#define CHANGING "changing"   /* stands for a digest, and equals none */
#define BY_IMPORT "import"    /* the text of IAM_DISABLED that an import sets */

/* ---- what users and groups share ---- */

struct entity {
    struct import_item *item;
    const struct iam_sort *sort;
    char row[META_USER_MAX + 1];
    bool exists;
    struct iam_record record; /* as it was before this request */
};

static bool says(const struct iam_list *list, const char *name,
                 const char *text)
{
    const char *found = iam_list_find(list, name);

    return found != NULL && strcmp(found, text) == 0;
}

static bool is_imported(const struct entity *e)
{
    return iam_list_find(&e->record.about, IAM_IMPORTED) != NULL;
}

static bool is_of_source(const struct entity *e)
{
    return says(&e->record.about, IAM_IMPORTED, e->item->source);
}

static bool has_rights(const struct entity *e)
{
    return says(&e->record.about, IAM_IMPORTED_RIGHTS, e->item->digest);
}

static bool is_current(const struct entity *e)
{
    return is_of_source(e) && has_rights(e) &&
           !says(&e->record.about, IAM_DISABLED, BY_IMPORT);
}

/* Free the record even after a failure. */
static int read_entity(struct import_item *item, const struct iam_sort *sort,
                       const char *name, struct entity *out, struct err *err)
{
    struct meta_user found;
    int rc;

    *out = (struct entity){.item = item, .sort = sort};
    if (name[0] == '\0' || !name_is_plain(name, NAME_MARKS, sort->name_max) ||
        snprintf(out->row, sizeof out->row, "/%s", name) > META_USER_MAX) {
        return err_set(
            err, ERR_BAD_INPUT,
            "name: a %s needs 1 to %zu letters, digits and any of " NAME_MARKS,
            sort->type, sort->name_max);
    }
    rc = identities_read(item->r, sort, out->row, &found, &out->record, err);
    meta_user_free(&found);
    out->exists = rc == 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int note(struct iam_record *record, const char *name, const char *text,
                struct err *err)
{
    return iam_list_put(&record->about, name, text)
               ? 0
               : err_set(err, ERR_LIMIT,
                         "it has more than %d tags and settings", IAM_LIST_MAX);
}

static int disable(struct iam_record *record, void *unused, struct err *err)
{
    (void)unused;
    return iam_record_is_disabled(record)
               ? 0
               : note(record, IAM_DISABLED, BY_IMPORT, err);
}

/* An earlier release has recorded no names, and MinIO may rename a policy. */
static bool lacks_parts(const struct iam_record *record,
                        const struct import_item *item)
{
    return item->parts != NULL && minio_parts_are_news(record, item->parts);
}

static int name_parts(struct iam_record *record, void *import_item,
                      struct err *err)
{
    const struct import_item *item = import_item;

    return lacks_parts(record, item)
               ? minio_parts_record(record, item->policy, item->parts, err)
               : 0;
}

/* mc has attached these in the place of the former import's parts. Even one
 * whose name MinIO still gives may allow what MinIO has since taken away. */
static void detach_former_parts(struct iam_record *record)
{
    for (size_t i = record->attached.count; i-- > 0;) {
        const struct iam_entry *policy = &record->attached.entries[i];
        if (strcmp(policy->text, IAM_IMPORTED) == 0) {
            iam_list_remove(&record->attached, policy->name);
        }
    }
}

static int complete(struct iam_record *record, void *import_item,
                    struct err *err)
{
    const struct import_item *item = import_item;
    int rc;

    if (says(&record->about, IAM_DISABLED, BY_IMPORT)) {
        iam_list_remove(&record->about, IAM_DISABLED);
    }
    if (says(&record->about, IAM_IMPORTED_RIGHTS, item->digest)) {
        return name_parts(record, import_item, err);
    }
    iam_list_remove(&record->about, IAM_IMPORTED_PARTS);
    rc = user_policies_set_own(record, (void *)item->policy, err);
    if (rc == 0) {
        rc = note(record, IAM_IMPORTED_RIGHTS, item->digest, err);
    }
    if (rc == 0) {
        rc = name_parts(record, import_item, err);
    }
    if (rc == 0) {
        detach_former_parts(record);
    }
    return rc;
}

/* Edits the entity's record, and creates it first if need be. */
static int store_with(struct entity *e,
                      int (*edit)(struct iam_record *, void *, struct err *),
                      struct err *err)
{
    struct iam_record record = {.path = ""};
    int rc;

    if (e->exists) {
        return identities_change(e->item->r, e->sort, e->row, edit, e->item,
                                 err);
    }
    iam_list_put(&record.about, IAM_IMPORTED, e->item->source);
    rc = edit(&record, e->item, err);
    if (rc == 0) {
        rc = identities_create(e->item->r, e->sort, e->row, &record, err);
    }
    e->exists = rc == 0;
    iam_record_free(&record);
    return rc;
}

/* For an entity whose rights are current. Names are no change of rights. */
static int catch_up_on_parts(struct entity *e, struct err *err)
{
    return !e->item->check && lacks_parts(&e->record, e->item)
               ? store_with(e, name_parts, err)
               : 0;
}

/* It is kept, so that an import of the wrong export can be undone. */
static int revoke_entity(struct entity *e, struct err *err)
{
    if (!is_of_source(e) || iam_record_is_disabled(&e->record)) {
        return 0;
    }
    e->item->change = IMPORT_REVOKED;
    return e->item->check ? 0 : store_with(e, disable, err);
}

/* Writes the member "rights" for an entity that no import has made. */
static int tell_rights(const struct entity *e, struct err *err)
{
    struct request *r = e->item->r;
    struct meta_user row = {.policy = NULL};
    struct buf set = {0};
    int rc = e->sort->get(r->store->meta, e->row, &row, err);

    if (rc == 0) {
        rc = user_policy_list(r->store, &row,
                              e->sort == &iam_users ? &e->record : NULL, &set,
                              err);
    }
    if (rc == 0) {
        json_write_text(r->json, "rights",
                        set.len > 0 ? (const char *)set.data : "");
    }
    buf_free(&set);
    meta_user_free(&row);
    return rc;
}

/* ---- groups ---- */

/* Returns true if imported users join and leave the group as in MinIO. */
static bool follows_minio(const struct entity *group)
{
    return is_imported(group) ||
           iam_list_find(&group->record.about, IAM_IMPORTED_MEMBERS) != NULL;
}

static int note_members(struct iam_record *record, void *unused,
                        struct err *err)
{
    (void)unused;
    return note(record, IAM_IMPORTED_MEMBERS, "", err);
}

/* A group that was made here stands in for MinIO's. If it allows more, the
 * caller imports none of its members. */
static int compare_group(struct entity *group, struct err *err)
{
    int rc = tell_rights(group, err);

    if (rc != 0 || group->item->check || follows_minio(group)) {
        return rc;
    }
    return store_with(group, note_members, err);
}

static int put_group(struct entity *group, struct err *err)
{
    struct import_item *item = group->item;

    if (group->exists && !is_imported(group) && item->compare != NULL) {
        return compare_group(group, err);
    }
    if (group->exists && !is_of_source(group) && !has_rights(group)) {
        return err_set(err, ERR_EXISTS,
                       "a group with this name already exists here, with a "
                       "different policy");
    }
    if (is_current(group)) {
        return catch_up_on_parts(group, err);
    }
    if (group->exists && !is_of_source(group)) {
        return 0;
    }
    item->change = group->exists ? IMPORT_UPDATED : IMPORT_CREATED;
    return item->check ? 0 : store_with(group, complete, err);
}

int import_group(struct import_item *item, struct err *err)
{
    struct entity group;
    int rc = read_entity(item, &iam_groups, item->name, &group, err);

    if (rc == 0) {
        rc =
            item->revoked ? revoke_entity(&group, err) : put_group(&group, err);
    }
    iam_record_free(&group.record);
    return rc;
}

static bool is_member(const struct import_item *user, const char *name)
{
    JSON_EACH (group, user->groups, "") {
        if (strcmp(group->text, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The user stays in a group that MinIO has never had. */
static int set_member(const struct entity *user, const char *name, bool in,
                      struct err *err)
{
    struct request *r = user->item->r;
    struct entity group;
    int rc = read_entity(user->item, &iam_groups, name, &group, err);

    if (rc == 0 && follows_minio(&group)) {
        COMMAND(&r->command, GROUP_MEMBER, .group = bytes_of(group.row),
                .user = bytes_of(user->row), .in = in);
        rc = identities_propose(r, err);
    } else if (rc == 0 && in) {
        rc = err_set(err, ERR_NOT_FOUND, "groups: %s is not imported", name);
    }
    if (rc == ERR_LIMIT) {
        err_set(err, rc, "groups: a user can be in at most %d",
                META_GROUPS_OF_USER_MAX);
    }
    iam_record_free(&group.record);
    return rc;
}

static int set_groups(const struct entity *user, struct err *err)
{
    struct meta_user *groups = NULL;
    size_t count = 0;
    int rc = meta_groups_of(user->item->r->store->meta, user->row, false,
                            &groups, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        const char *row = groups[i].name;
        if (row[0] == '/' && !is_member(user->item, row + 1)) {
            rc = set_member(user, row + 1, false, err);
        }
    }
    iam_call_free_rows(groups, count);
    for (const struct json_node *g = json_tree_first(user->item->groups);
         g != NULL && rc == 0; g = g->next) {
        rc = set_member(user, g->text, true, err);
    }
    return rc;
}

/* ---- users ---- */

bool import_owns_user(struct request *r, const char *name)
{
    struct import_item item = {.r = r};
    struct entity user;
    bool owns = read_entity(&item, &iam_users, name, &user, NULL) == 0 &&
                is_imported(&user);

    iam_record_free(&user.record);
    return owns;
}

/* The access key that has the user's name. */
struct main_key {
    bool exists, same_secret;
    struct user_key key;
};

static int read_main_key(const struct import_item *item, const char *row,
                         struct main_key *out, struct err *err)
{
    int rc = user_keys_get(item->r, item->name, &out->key, err);

    out->exists = rc == 0 && strcmp(out->key.row.user, row) == 0;
    if (out->exists && !item->revoked) {
        return import_compare_secret(item, &out->key, &out->same_secret, err);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int add_main_key(const struct entity *user, struct err *err)
{
    const struct import_item *item = user->item;
    struct user_key key = {.inactive = false};
    int rc = user_keys_add(item->r, user->row, item->name, item->secret_key,
                           &key, err);

    identities_warn_of_namesake(item->r, user->row);
    user_key_free(&key);
    return rc;
}

/* From here on the user has neither the former rights nor the new ones. So if
 * this import fails, the next sets all of them, whichever export it has. */
static int begin_change(struct iam_record *record, void *unused,
                        struct err *err)
{
    int rc = disable(record, unused, err);

    if (rc != 0 || iam_list_find(&record->about, IAM_IMPORTED_RIGHTS) == NULL) {
        return rc;
    }
    return note(record, IAM_IMPORTED_RIGHTS, CHANGING, err);
}

/* The user is disabled while its rights change, because half of them may allow
 * more than all. A key that was removed here does not come back. */
static int put_user(struct entity *user, const struct main_key *own,
                    struct err *err)
{
    struct import_item *item = user->item;
    bool is_new =
        iam_list_find(&user->record.about, IAM_IMPORTED_RIGHTS) == NULL;
    bool needs_key = is_new && !own->exists;
    bool needs_secret =
        own->exists && !own->same_secret && item->has_new_secret;
    int rc = 0;

    if (is_current(user) && !needs_secret) {
        return catch_up_on_parts(user, err);
    }
    item->change = is_new ? IMPORT_CREATED : IMPORT_UPDATED;
    if (needs_key) {
        rc = user_keys_check(item->r, item->name, item->secret_key, err);
    }
    if (rc != 0 || item->check) {
        return rc;
    }
    if (!has_rights(user) && (rc = store_with(user, begin_change, err)) == 0) {
        rc = set_groups(user, err);
    }
    if (rc == 0 && needs_key) {
        rc = add_main_key(user, err);
    } else if (rc == 0 && needs_secret) {
        rc = user_keys_change(item->r, &own->key, item->secret_key, err);
    }
    return rc == 0 ? store_with(user, complete, err) : rc;
}

static int compare_unmarked(struct import_item *item, const char *row,
                            const struct main_key *own, struct err *err)
{
    bool works = own->exists && !own->key.inactive && !own->key.user_disabled;

    if (item->revoked && !works) {
        return 0;
    }
    if (!item->revoked && !own->same_secret) {
        return err_set(
            err, ERR_EXISTS,
            "a user with this name already exists here, with different keys; "
            "to replace it, run godwit user rm %s, and import again",
            row);
    }
    if (!item->revoked && row[0] == '/') {
        return 0; /* the caller compares the rights */
    }
    if (!item->revoked && item->compare != NULL &&
        strcmp(item->compare, "accept") == 0) {
        notices_add(item->r,
                    "the account %s keeps its rights, whatever MinIO's user of "
                    "that name has",
                    row);
        return 0;
    }
    return err_set(err, ERR_EXISTS,
                   "the user here may have other rights than in MinIO, and is "
                   "not marked as "
                   "imported; run godwit user rm %s, and import again",
                   row);
}

/* @row is who has the name here, or NULL. */
static int import_onto(struct import_item *item, const char *row,
                       struct err *err)
{
    struct entity user = {.item = item};
    struct main_key own = {.exists = false};
    int rc = 0;

    if (row == NULL || row[0] == '/') {
        rc = read_entity(item, &iam_users, item->name, &user, err);
    }
    if (rc == 0 && row != NULL) {
        rc = read_main_key(item, row, &own, err);
    } else if (rc == 0) {
        rc = removed_imports_has_user(item->r, user.row, &item->was_removed,
                                      err);
    }
    if (rc != 0 || item->was_removed) {
        goto out;
    }
    if (item->revoked && is_of_source(&user)) {
        rc = revoke_entity(&user, err);
    } else if (row == NULL || is_of_source(&user)) {
        rc = put_user(&user, &own, err);
    } else if (is_imported(&user) && own.same_secret && !has_rights(&user)) {
        rc = err_set(err, ERR_EXISTS,
                     "the user came from another MinIO, with other rights");
    } else {
        rc = compare_unmarked(item, row, &own, err);
    }
    if (rc == 0 && row != NULL && row[0] == '/' && !is_imported(&user) &&
        !item->revoked && item->compare != NULL) {
        rc = tell_rights(&user, err);
    }

out:
    user_key_free(&own.key);
    iam_record_free(&user.record);
    return rc;
}

int import_user(struct import_item *item, struct err *err)
{
    struct user_name found;
    int rc = user_names_resolve(item->r->store, item->name,
                                USER_NAMES_USER_FIRST, &found, err);

    if (rc == 0 && strcmp(found.row, META_ROOT_USER) != 0) {
        rc = import_onto(item, found.row, err);
    } else if (rc == 0 || rc == ERR_NOT_FOUND) {
        rc = item->revoked ? 0 : import_onto(item, NULL, err);
    }
    return rc;
}
