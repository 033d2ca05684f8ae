/* Policies in MinIO's admin API. They are the managed policies of root's
 * account.
 *
 * A policy is stored twice: rewritten (minio_policy.h), which is what counts,
 * and as it was sent, because tools compare what they read with what they
 * wrote.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/users/account_life.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/minio/minio_call.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_group.h"
#include "store/identity/minio_parts.h"
#include "store/identity/minio_policy.h"
#include "store/identity/ready_policies.h"
#include "store/store.h"

/* ---- holders ---- */

/* Returns the ARN under which @record has the policy @name attached, or NULL.
 */
static const char *attached_as(const struct iam_record *record,
                               const char *name)
{
    for (size_t i = 0; i < record->attached.count; i++) {
        if (strcmp(minio_attached(record, i), name) == 0) {
            return record->attached.entries[i].name;
        }
    }
    return NULL;
}

static bool holds(const struct minio_entity *e, const char *policy)
{
    return names_include(e->held.names, e->held.count, policy);
}

/* With @for_part, the policy stands for an imported part, and so a later import
 * may take it away. What is attached already stays as it is. */
static int attach_arn(struct iam_record *record, const char *arn, bool for_part,
                      struct err *err)
{
    return iam_list_find(&record->attached, arn) != NULL ||
                   iam_list_put(&record->attached, arn,
                                for_part ? IAM_IMPORTED : "")
               ? 0
               : err_set(err, ERR_LIMIT,
                         "policies: the user or group would have more than "
                         "%d policies attached",
                         IAM_LIST_MAX);
}

/* A new policy, for the imported parts of its name. */
struct successor {
    const char *name;
    const char *as_imported; /* "" if an import would refuse it */
    char arn[ACCESS_ARN_MAX];
};

/* One change does both, so that no Deny is missing in between. The part's name
 * stays, so that a script's next step, which attaches the policy, succeeds. */
static int replace_part(struct iam_record *record, void *arg, struct err *err)
{
    const struct successor *s = arg;

    if (!minio_parts_differ(record, s->name, s->as_imported)) {
        return 0;
    }
    minio_parts_empty(record, s->name);
    return attach_arn(record, s->arn, true, err);
}

static int replace_parts_of(struct minio_call *c, const struct iam_sort *kind,
                            struct successor *s, struct err *err)
{
    struct minio_entities all;
    int rc = minio_entities_read(c, kind, &all, err);

    for (size_t i = 0; i < all.count && rc == 0; i++) {
        const struct minio_entity *e = &all.items[i];
        if (!holds(e, s->name) ||
            !minio_parts_differ(&e->record, s->name, s->as_imported)) {
            continue;
        }
        rc = identities_change(c->r, kind, e->row.name, replace_part, s, err);
        if (rc == ERR_NOT_FOUND) { /* it was removed meanwhile */
            rc = 0;
        } else if (rc != 0) {
            err_wrap(err, rc,
                     "the policy is stored, but the %s %s still has "
                     "the imported one",
                     kind->type, e->name);
        }
    }
    minio_entities_free(&all);
    return rc;
}

/* In MinIO a new document holds at once for all who have its name. A part that
 * already says the same stays, and so its holder gains no administration. */
static int replace_parts(struct minio_call *c, const char *name,
                         struct err *err)
{
    struct successor s = {.name = name};
    struct buf text = {0};
    int rc = identities_policy_arn(c->r, "", name, s.arn, err);

    minio_policy_as_imported(c->body, &text, &(struct err){{0}});
    s.as_imported = text.len > 0 ? (const char *)text.data : "";
    rc = rc == 0 ? replace_parts_of(c, &iam_groups, &s, err) : rc;
    rc = rc == 0 ? replace_parts_of(c, &iam_users, &s, err) : rc;
    buf_free(&text);
    return rc;
}

/* ---- documents ---- */

struct version {
    const struct minio_call *call;
    struct buf rewritten;
};

static int replace_versions(struct iam_record *record, void *arg,
                            struct err *err)
{
    const struct version *v = arg;

    return identities_set_only_version(record, v->call->text,
                                       (char *)v->rewritten.data,
                                       v->call->r->time_ms, err);
}

int minio_add_policy(struct minio_call *c, struct err *err)
{
    struct version v = {.call = c};
    struct iam_record record = {.path = ""};
    const char *name = request_param_text(c->r, "name");
    char row[META_USER_MAX + 1];
    int rc = identities_row(&iam_policies, "", name, row, err);

    if (rc == 0 && !dialect_is_minio(c->r)) {
        rc = minio_policy_refuse_principal(c->body, err);
    }
    if (rc == 0) {
        rc = minio_policy_rewrite(c->body, &v.rewritten, err);
    }
    if (rc == 0) {
        rc = policy_door_validate_minio(c->r, c->body, err);
    }
    if (rc == 0) {
        rc = identities_change(c->r, &iam_policies, row, replace_versions, &v,
                               err);
    }
    if (rc == ERR_NOT_FOUND) {
        replace_versions(&record, &v, NULL);
        rc = identities_create(c->r, &iam_policies, row, &record, err);
    }
    if (rc == ERR_LIMIT) {
        err_wrap(err, rc,
                 "split the policy into several, since its %zu bytes are "
                 "stored beside a translation of %zu bytes",
                 strlen(c->text), v.rewritten.len);
    }
    if (rc == 0) {
        rc = replace_parts(c, name, err);
    }
    iam_record_free(&record);
    buf_free(&v.rewritten);
    return rc;
}

static const char *document_of(const struct iam_record *record)
{
    const char *original = iam_record_original(record);

    if (iam_list_find(&record->about, IAM_DEFAULT) == nullptr) {
        return "{}";
    }
    return original != nullptr ? original : iam_record_document(record);
}

static uint64_t updated_ms(const struct iam_record *record)
{
    const char *version = iam_list_find(&record->about, IAM_DEFAULT);
    const char *text =
        version != NULL ? iam_list_find(&record->about, version) : NULL;
    uint64_t ms;

    return text != NULL && text_u64(text, &ms) ? ms : 0;
}

/* Returns the document of a policy that has no row, or NULL. AWS's policies are
 * among them, because the IAM API can attach these. */
static const char *built_in(const char *name)
{
    const char *arn;

    for (size_t i = 0; (arn = iam_managed_arn(i)) != NULL; i++) {
        if (strcmp(strrchr(arn, '/') + 1, name) == 0) {
            return iam_managed_policy(arn);
        }
    }
    return ready_policies_find(name);
}

/* Writes the built-in policy @name. Under the name minio, consoleAdmin also has
 * MinIO's name for all calls, or a copy would lose them in translation. */
static void put_built_in(struct minio_call *c, const char *member,
                         const char *name)
{
    static const char end[] = "]}";
    const bool as_minio = dialect_is_minio(c->r);
    const char *original = as_minio ? ready_policies_of_minio(name) : nullptr;
    const char *document = original != nullptr ? original : built_in(name);

    if (!as_minio || strcmp(name, "consoleAdmin") != 0) {
        json_write_raw(&c->json, member, "%s", document);
        return;
    }
    CHECK(text_ends(document, end));
    json_write_raw(&c->json, member,
                   "%.*s,{\"Effect\":\"Allow\",\"Action\":[\"admin:*\"]}%s",
                   (int)(strlen(document) - strlen(end)), document, end);
}

/* Free @found and @record even after a failure. */
static int read_policy(struct minio_call *c, const char *name,
                       struct meta_user *found, struct iam_record *record,
                       struct err *err)
{
    char row[META_USER_MAX + 1];
    int rc = identities_row(&iam_policies, "", name, row, err);

    return rc == 0
               ? identities_read(c->r, &iam_policies, row, found, record, err)
               : rc;
}

int minio_policy_info(struct minio_call *c, struct err *err)
{
    const char *name = request_param_text(c->r, "name"), *member = NULL;
    struct meta_user found = {.policy = NULL};
    struct iam_record record = {.path = ""};
    int rc = read_policy(c, name, &found, &record, err);
    bool is_built_in = rc == ERR_NOT_FOUND && built_in(name) != NULL;

    if ((rc == 0 || is_built_in) && request_param_has(c->r, "v", "2")) {
        json_write_object(&c->json, NULL);
        json_write_text(&c->json, "PolicyName", name);
        if (found.created_ms != 0) {
            minio_put_time(&c->json, "CreateDate", found.created_ms);
            minio_put_time(&c->json, "UpdateDate", updated_ms(&record));
        }
        member = "Policy";
    }
    if (is_built_in) {
        put_built_in(c, member, name);
        rc = 0;
    } else if (rc == 0) {
        json_write_raw(&c->json, member, "%s", document_of(&record));
    }
    meta_user_free(&found);
    iam_record_free(&record);
    return minio_found(c, &iam_policies, rc);
}

static const struct minio_entity *find(const struct minio_entities *all,
                                       const char *name)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->items[i].name, name) == 0) {
            return &all->items[i];
        }
    }
    return NULL;
}

int minio_list_policies(struct minio_call *c, struct err *err)
{
    struct minio_entities own;
    const char *name;
    int rc = minio_entities_read(c, &iam_policies, &own, err);

    json_write_object(&c->json, NULL);
    for (size_t i = 0; (name = ready_policies_name(i)) != NULL; i++) {
        if (find(&own, name) == NULL) {
            put_built_in(c, name, name);
        }
    }
    for (size_t i = 0; i < own.count && rc == 0; i++) {
        json_write_raw(&c->json, own.items[i].name, "%s",
                       document_of(&own.items[i].record));
    }
    json_write_end(&c->json);
    minio_entities_free(&own);
    return rc;
}

/* Sets *@may_stay if rights of that name may be in an imported policy. Removing
 * the policy would not end an imported part, so that counts as a use. */
static int check_unused(struct minio_call *c, const struct iam_sort *kind,
                        const char *name, bool exists, bool *may_stay,
                        struct err *err)
{
    struct minio_entities all;
    int rc = minio_entities_read(c, kind, &all, err);

    for (size_t i = 0; i < all.count && rc == 0; i++) {
        const struct minio_entity *e = &all.items[i];
        *may_stay = *may_stay || holds(e, name) || holds(e, MINIO_PARTS_LEFT);
        if (attached_as(&e->record, name) != NULL ||
            (exists && holds(e, name))) {
            c->code = "XMinioIAMPolicyInUse";
            rc = err_set(err, ERR_BAD_INPUT,
                         "%s: the policy is attached to the %s %s", name,
                         kind->type, e->name);
        }
    }
    minio_entities_free(&all);
    return rc;
}

int minio_remove_policy(struct minio_call *c, struct err *err)
{
    const struct iam_sort *kinds[] = {&iam_users, &iam_groups, &iam_roles};
    const char *name = request_param_text(c->r, "name");
    char row[META_USER_MAX + 1];
    struct meta_user found = {.policy = NULL};
    bool may_stay = false, exists;
    int rc = identities_row(&iam_policies, "", name, row, err);

    if (rc == 0) {
        rc = iam_policies.get(c->r->store->meta, row, &found, err);
    }
    exists = rc == 0;
    rc = rc == ERR_NOT_FOUND ? 0 : rc;
    meta_user_free(&found);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] && rc == 0; i++) {
        rc = check_unused(c, kinds[i], name, exists, &may_stay, err);
    }
    if (rc == 0) {
        rc = identities_check_policy_removal(c->r, row, err);
    }
    if (rc == ERR_PRECONDITION) {
        c->code = "XMinioIAMPolicyInUse";
        return ERR_BAD_INPUT;
    }
    if (rc == 0) {
        rc = account_life_remove(c->r, row, err);
    }
    if (rc == ERR_NOT_FOUND && dialect_is_minio(c->r) && !may_stay &&
        built_in(name) == NULL) {
        return 0; /* as MinIO, so that a script can run again */
    }
    if (rc == ERR_NOT_FOUND) {
        rc = built_in(name) != NULL
                 ? err_set(err, ERR_BAD_INPUT, "%s: is a built-in policy", name)
                 : err_set(err, rc, "%s: there is no such policy%s", name,
                           may_stay
                               ? ", but imported rights of that name can stay "
                                 "until they are detached"
                               : "");
    }
    return minio_found(c, &iam_policies, rc);
}

/* ---- attaching ---- */

struct association {
    enum { ATTACH, DETACH, REPLACE } how;
    struct iam_list
        policies; /* by name, with the ARN unless they are detached */
    struct iam_list documents; /* of those that are attached, by name */
    struct iam_list changed;   /* those that were attached or detached */
};

static int add_document(struct minio_call *c, struct association *a,
                        const char *name, struct err *err)
{
    struct meta_user found = {.policy = NULL};
    struct iam_record record = {.path = ""};
    int rc = read_policy(c, name, &found, &record, err);

    if (rc == 0 && iam_record_document(&record) != NULL) {
        iam_list_put(&a->documents, name, iam_record_document(&record));
    }
    meta_user_free(&found);
    iam_record_free(&record);
    return rc == ERR_NOT_FOUND ? 0 : rc; /* AWS's policies have no row */
}

static int add_name(struct minio_call *c, struct association *a,
                    const char *name, struct err *err)
{
    char arn[ACCESS_ARN_MAX] = "";
    int rc =
        a->how == DETACH ? 0 : identities_policy_arn(c->r, "", name, arn, err);

    if (rc == 0 && !iam_list_put(&a->policies, name, arn)) {
        rc = err_set(err, ERR_LIMIT, "policies: there are more than %d",
                     IAM_LIST_MAX);
    }
    if (rc == 0 && a->how != DETACH) {
        rc = add_document(c, a, name, err);
    }
    return minio_found(c, &iam_policies, rc);
}

/* Can the rights of the policy @name be in the entity's own, under no name?
 * --policy copies a ready-made one there, and an import all that MinIO had. */
static bool may_have_as_own(const struct iam_record *record, const char *name)
{
    const char *own = iam_list_find(&record->policies, IAM_DEFAULT);

    if (own == NULL || minio_parts_of(record, NULL) == MINIO_PARTS_NAMED) {
        return false;
    }
    return iam_list_find(&record->about, IAM_IMPORTED) != NULL ||
           (built_in(name) != NULL &&
            (strcmp(own, built_in(name)) == 0 ||
             strcmp(own, ready_policies_built_in_as(true, name)) == 0));
}

static int detach_one(struct iam_record *record, struct association *a,
                      const char *name, struct err *err)
{
    const char *there = attached_as(record, name);

    if (minio_parts_detach(record, name) || there != NULL) {
        iam_list_put(&a->changed, name, "");
    } else if (may_have_as_own(record, name)) {
        /* mc would report "none is attached" as a success. */
        return err_set(err, ERR_BAD_INPUT,
                       "%s: is not attached, but its rights can stay in "
                       "force in an inline policy; "
                       "godwit user policy NAME --clear removes that",
                       name);
    }
    /* One of AWS's policies and one of the account may share the name. */
    for (; there != NULL; there = attached_as(record, name)) {
        iam_list_remove(&record->attached, there);
    }
    return 0;
}

/* A part of the same name does not count, so a set-up's script can run again.
 * The policy takes the part's place, or its next version could not narrow it.
 */
static int attach_one(struct iam_record *record, struct association *a,
                      const struct iam_entry *policy, struct err *err)
{
    const char *document = iam_list_find(&a->documents, policy->name);
    bool for_part = minio_parts_have(record, policy->name);

    if (document != NULL &&
        minio_parts_hand_over(record, policy->name, document)) {
        iam_list_put(&a->changed, policy->name, "");
    }
    if (attached_as(record, policy->name) != NULL) {
        return 0;
    }
    iam_list_put(&a->changed, policy->name, "");
    return attach_arn(record, policy->text, for_part, err);
}

/* Detaches all that mc shows, except what @a is to attach. */
static int detach_others(struct iam_record *record, struct association *a,
                         struct err *err)
{
    struct minio_held held = minio_held_by(record);
    int rc = 0;

    for (size_t i = 0; i < held.count && rc == 0; i++) {
        if (iam_list_find(&a->policies, held.names[i]) == NULL) {
            rc = detach_one(record, a, held.names[i], err);
        }
    }
    names_free(held.names, held.count);
    /* One of AWS's policies may have the name of one that is to be attached. */
    for (size_t i = record->attached.count; i-- > 0;) {
        const char *arn = record->attached.entries[i].name;
        const char *wanted = iam_list_find(&a->policies, name_last(arn));
        if (wanted != NULL && strcmp(wanted, arn) != 0) {
            iam_list_remove(&record->attached, arn);
        }
    }
    return rc;
}

static int associate(struct iam_record *record, void *arg, struct err *err)
{
    struct association *a = arg;
    int rc = 0;

    iam_list_free(&a->changed);
    if (a->how == REPLACE) {
        rc = detach_others(record, a, err);
    }
    for (size_t i = 0; i < a->policies.count && rc == 0; i++) {
        const struct iam_entry *p = &a->policies.entries[i];
        rc = a->how == DETACH ? detach_one(record, a, p->name, err)
                              : attach_one(record, a, p, err);
    }
    return rc;
}

static int change(struct minio_call *c, bool is_group, const char *name,
                  struct association *a, struct err *err)
{
    const struct iam_sort *kind = is_group ? &iam_groups : &iam_users;
    char row[META_USER_MAX + 1];
    int rc = minio_row(c, kind, name, row, err);

    if (rc == 0) {
        rc = identities_change(c->r, kind, row, associate, a, err);
    }
    return minio_found(c, kind, rc);
}

static int attach_or_detach(struct minio_call *c, bool attach, struct err *err)
{
    const struct json_node *names = minio_member(c, "policies");
    const char *user = minio_text(c, "user"), *group = minio_text(c, "group");
    struct association a = {.how = attach ? ATTACH : DETACH};
    int rc = 0;

    if (names == NULL || names->first == NULL ||
        (user[0] == '\0') == (group[0] == '\0')) {
        return err_set(err, ERR_BAD_INPUT,
                       "body: needs policies, and either a user or a group");
    }
    for (const struct json_node *n = names->first; n != NULL && rc == 0;
         n = n->next) {
        rc = add_name(c, &a, n->text, err);
    }
    if (rc == 0) {
        rc =
            change(c, user[0] == '\0', user[0] == '\0' ? group : user, &a, err);
    }
    if (rc == 0 && a.changed.count == 0) {
        c->code = "XMinioAdminPolicyChangeAlreadyApplied";
        rc = err_set(
            err, ERR_BAD_INPUT, "policies: %s",
            attach ? "all of them are already attached" : "none is attached");
    }
    if (rc == 0) {
        json_write_object(&c->json, NULL);
        json_write_array(&c->json,
                         attach ? "policiesAttached" : "policiesDetached");
        for (size_t i = 0; i < a.changed.count; i++) {
            json_write_text(&c->json, NULL, a.changed.entries[i].name);
        }
        json_write_end(&c->json);
        minio_put_time(&c->json, "updatedAt", c->r->time_ms);
        json_write_end(&c->json);
    }
    iam_list_free(&a.policies);
    iam_list_free(&a.documents);
    iam_list_free(&a.changed);
    return rc;
}

int minio_attach(struct minio_call *c, struct err *err)
{
    return attach_or_detach(c, true, err);
}

int minio_detach(struct minio_call *c, struct err *err)
{
    return attach_or_detach(c, false, err);
}

int minio_set_policies(struct minio_call *c, struct err *err)
{
    char *names = mem_strdup(request_param_text(c->r, "policyName")),
         *rest = names, *name;
    struct association a = {.how = REPLACE};
    int rc = 0;

    while (rc == 0 && (name = strtok_r(rest, ", ", &rest)) != NULL) {
        rc = add_name(c, &a, name, err);
    }
    if (rc == 0) {
        rc = change(c, request_param_has(c->r, "isGroup", "true"),
                    request_param_text(c->r, "userOrGroup"), &a, err);
    }
    iam_list_free(&a.policies);
    iam_list_free(&a.documents);
    iam_list_free(&a.changed);
    free(names);
    return rc;
}

/* ---- who has which ---- */

/* Writes the object for a user or group, but leaves it open. */
static void open_mapping(struct json_writer *w, const char *kind,
                         const struct minio_entity *e)
{
    json_write_object(w, NULL);
    json_write_text(w, kind, e->name);
    json_write_array(w, "policies");
    for (size_t i = 0; i < e->held.count; i++) {
        json_write_text(w, NULL, e->held.names[i]);
    }
    json_write_end(w);
}

static int put_user_mapping(struct minio_call *c,
                            const struct minio_entity *user,
                            const struct minio_entities *groups,
                            struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_groups_of(c->r->store->meta, user->row.name, true, &rows,
                            &count, err);

    open_mapping(&c->json, "user", user);
    json_write_array(&c->json, "memberOfMappings");
    for (size_t i = 0; i < count; i++) {
        const struct minio_entity *group = find(groups, rows[i].name + 1);
        if (rows[i].name[0] == '/' && group != NULL && group->held.count > 0) {
            open_mapping(&c->json, "group", group);
            json_write_end(&c->json);
        }
    }
    json_write_end(&c->json);
    json_write_end(&c->json);
    iam_call_free_rows(rows, count);
    return rc;
}

static bool is_held(const struct minio_entities *all, const char *policy)
{
    bool held = false;

    for (size_t i = 0; i < all->count && !held; i++) {
        held = holds(&all->items[i], policy);
    }
    return held;
}

static void put_holders(struct json_writer *w, const char *name,
                        const struct minio_entities *all, const char *policy)
{
    json_write_array(w, name);
    for (size_t i = 0; i < all->count; i++) {
        if (holds(&all->items[i], policy)) {
            json_write_text(w, NULL, all->items[i].name);
        }
    }
    json_write_end(w);
}

/* Writes nothing for a policy that nobody has. */
static void put_policy_mapping(struct json_writer *w, const char *policy,
                               const struct minio_entities *users,
                               const struct minio_entities *groups)
{
    if (is_held(users, policy) || is_held(groups, policy)) {
        json_write_object(w, NULL);
        json_write_text(w, "policy", policy);
        put_holders(w, "users", users, policy);
        put_holders(w, "groups", groups, policy);
        json_write_end(w);
    }
}

/* Adds all that is held to @names. Imported parts and AWS's policies have no
 * rows. */
static void add_held(struct minio_held *names, const struct minio_entities *all)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct minio_entity *e = &all->items[i];
        for (size_t k = 0; k < e->held.count; k++) {
            minio_hold(names, e->held.names[k]);
        }
    }
}

/* A query that names nothing asks for all policies. */
int minio_policy_entities(struct minio_call *c, struct err *err)
{
    struct minio_entities users, groups = {0}, policies = {0};
    struct minio_held known = {.count = 0};
    struct json_writer *w = &c->json;
    int rc = minio_entities_read(c, &iam_users, &users, err);

    rc = rc == 0 ? minio_entities_read(c, &iam_groups, &groups, err) : rc;
    rc = rc == 0 ? minio_entities_read(c, &iam_policies, &policies, err) : rc;
    json_write_object(w, NULL);
    minio_put_time(w, "timestamp", c->r->time_ms);
    json_write_array(w, "userMappings");
    for (size_t i = 0; i < users.count && rc == 0; i++) {
        if (request_param_has(c->r, "user", users.items[i].name)) {
            rc = put_user_mapping(c, &users.items[i], &groups, err);
        }
    }
    json_write_end(w);
    json_write_array(w, "groupMappings");
    for (size_t i = 0; i < groups.count; i++) {
        if (request_param_has(c->r, "group", groups.items[i].name)) {
            open_mapping(w, "group", &groups.items[i]);
            json_write_end(w);
        }
    }
    json_write_end(w);
    json_write_array(w, "policyMappings");
    for (size_t i = 0; i < policies.count; i++) {
        minio_hold(&known, policies.items[i].name);
    }
    add_held(&known, &users);
    add_held(&known, &groups);
    for (size_t i = 0; i < known.count; i++) {
        const char *name = known.names[i];
        if (c->r->param_count == 0 || request_param_has(c->r, "policy", name)) {
            put_policy_mapping(w, name, &users, &groups);
        }
    }
    json_write_end(w);
    json_write_end(w);
    names_free(known.names, known.count);
    minio_entities_free(&users);
    minio_entities_free(&groups);
    minio_entities_free(&policies);
    return rc;
}
