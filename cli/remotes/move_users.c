#include "cli/remotes/move_users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "cli/frame/result.h"
#include "cli/frame/summary.h"
#include "cli/frame/warnings.h"
#include "cli/remotes/minio_export.h"
#include "cli/remotes/move_policies.h"
#include "cli/remotes/move_report.h"
#include "cli/remotes/name_index.h"
#include "gateway/admin/admin.h"
#include "meta/tables/users/command_user.h"
#include "policy/iam_record.h"
#include "store/identity/key_terms.h"
#include "store/identity/minio_parts.h"
#include "store/identity/minio_policy.h"

#define UNNAMED "unnamed-" /* with a number, a further MinIO */
#define NUMBER_SIZE 10
#define ALL_OF_S3                                                       \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\"," \
    "\"Action\":\"s3:*\",\"Resource\":\"*\"}]}"

struct mover {
    const struct move_users_options *o;
    struct minio_export from;
    struct s3_client *to;
    bool whole;
    bool interrupted; /* the store has failed to judge an item */
    const char *source;
    char unnamed[sizeof UNNAMED + NUMBER_SIZE];
    struct name_index named[MINIO_FILES];
    struct name_index groups_of; /* the export's groups, by member */
    /* What this store had when the import began. The groups and users are those
     * that came from the same MinIO, by their names there. */
    struct answer group_list, user_list, key_list;
    struct name_index groups_here, users_here, keys_here;
    struct name_index made_here; /* the users that no import has made */
    /* Of each group and user of the export, in its order: it is here as it is
     * there, or with @check it could be. */
    bool *group_good, *user_good;
    struct name_index skipped; /* the users that stay removed */
};

/* A group, user or key, as the server takes it. */
struct item {
    enum minio_file file;
    const char *name;
    const struct json_node *node; /* in the export; NULL to revoke it */
    const char *user;             /* of a key */
    bool of_root;                 /* the key is root's here */
};

/* What an item may do. */
struct rights {
    struct buf policy;
    struct buf parts; /* minio_parts.h; empty for a key */
};

static const char *const kinds[MINIO_FILES] = {
    [MINIO_GROUPS] = "group", [MINIO_USERS] = "user", [MINIO_KEYS] = "key"};

/* What became of it. */
struct outcome {
    bool changed, created;
    bool removed; /* it had been removed here */
    bool dropped; /* see minio_policy_join */
    struct err err;
};

/* ---- the export ---- */

static const struct json_node *first(const struct mover *m, enum minio_file f)
{
    return minio_export_file(&m->from, f)->first;
}

static bool is_enabled(const struct json_node *item)
{
    const char *status = minio_export_text(item, "status");

    return strcmp(status, "enabled") == 0 || strcmp(status, "on") == 0;
}

static void index_export(struct mover *m)
{
    size_t position = 0;

    for (int f = 0; f < MINIO_FILES; f++) {
        m->named[f] = name_index_of(minio_export_file(&m->from, f), NULL);
    }
    for (const struct json_node *g = first(m, MINIO_GROUPS); g != NULL;
         g = g->next, position++) {
        const struct json_node *members = json_tree_member(g, "members");
        for (const struct json_node *n = members != NULL ? members->first
                                                         : NULL;
             n != NULL; n = n->next) {
            name_index_add(&m->groups_of,
                           (struct name_entry){n->text, g, position});
        }
    }
    name_index_sort(&m->groups_of);
}

static int policy_of(const struct mover *m, enum minio_file mappings,
                     const char *name, struct rights *out, struct outcome *o)
{
    const struct json_node *mapping =
        name_index_node(&m->named[mappings], name);
    const struct json_node *all = minio_export_file(&m->from, MINIO_POLICIES);
    const char *names = minio_export_text(mapping, "policy");
    int rc = minio_policy_join(all, names, &out->policy, &o->dropped, &o->err);

    misspelt_import(admin_is_user_name(name) ? name : "MinIO", out->policy.data,
                    out->policy.len);
    if (rc == 0) {
        minio_parts_describe(all, names, (char *)out->policy.data, &out->parts);
    }
    return rc;
}

/* A group that was not moved may have restricted its members. */
static int judge_groups(const struct mover *m, const char *user,
                        struct err *err)
{
    for (const struct name_entry *g = name_index_find(&m->groups_of, user);
         g != NULL; g = name_index_next(&m->groups_of, g)) {
        if (!m->group_good[g->position]) {
            return err_set(err, ERR_PRECONDITION, "its group %s was not moved",
                           g->node->name);
        }
    }
    return 0;
}

static bool is_shut_out(const struct mover *m, const char *user)
{
    const struct json_node *node =
        name_index_node(&m->named[MINIO_USERS], user);
    bool is = node != NULL && !is_enabled(node);

    for (const struct name_entry *g = name_index_find(&m->groups_of, user);
         g != NULL; g = name_index_next(&m->groups_of, g)) {
        is = is || !is_enabled(g->node);
    }
    return is;
}

/* Returns when @key expires, or "". MinIO writes "never" as 1970 or the year 1.
 */
static const char *expiry_of(const struct json_node *key)
{
    const char *expires = minio_export_text(key, "expiration");

    return strcmp(expires, "1971") > 0 ? expires : "";
}

static bool has_expired(const struct json_node *item)
{
    uint64_t ms;

    return text_parse_iso8601(expiry_of(item), &ms) && ms <= clock_real_ms();
}

static int judge_parent(const struct mover *m, const char *parent,
                        struct err *err)
{
    const struct name_entry *u =
        name_index_find(&m->named[MINIO_USERS], parent);

    if (u == NULL) {
        return err_set(err, ERR_PRECONDITION,
                       "its user %s was not moved; if that is MinIO's root, "
                       "add --root-keys",
                       parent);
    }
    return m->user_good[u->position]
               ? 0
               : err_set(err, ERR_PRECONDITION, "its user %s was not moved",
                         parent);
}

/* MinIO takes a policy that is empty in all its fields for none, and exports
 * imported keys with one. An empty list of statements allows nothing. Source:
 * MinIO's cmd/iam.go. */
static bool inherits_all(const struct json_node *policy)
{
    if (policy == NULL || policy->kind == JSON_NULL) {
        return true;
    }
    for (const struct json_node *m = policy->first; m != NULL; m = m->next) {
        if (m->kind != JSON_NULL &&
            (m->kind != JSON_STRING || m->text[0] != '\0')) {
            return false;
        }
    }
    return policy->kind == JSON_OBJECT;
}

/* Root may do everything, so only the key's policy keeps it to S3. */
static int policy_of_root_key(const struct json_node *key, struct buf *out,
                              struct outcome *o)
{
    if (inherits_all(json_tree_member(key, "sessionPolicy"))) {
        o->dropped = true;
        buf_str(out, ALL_OF_S3);
        return 0;
    }
    return minio_policy_join(key, "sessionPolicy", out, &o->dropped, &o->err);
}

/* Gets the rights of an enabled @item, or says why it cannot be moved. */
static int translate(const struct mover *m, const struct item *item,
                     struct rights *out, struct outcome *o)
{
    struct buf *policy = &out->policy;
    const struct json_node *own = json_tree_member(item->node, "sessionPolicy");
    int rc;

    if (item->file == MINIO_GROUPS) {
        return policy_of(m, MINIO_GROUP_POLICIES, item->name, out, o);
    }
    if (item->file == MINIO_USERS) {
        rc = judge_groups(m, item->name, &o->err);
        return rc == 0 ? policy_of(m, MINIO_USER_POLICIES, item->name, out, o)
                       : rc;
    }
    if (item->of_root) {
        return policy_of_root_key(item->node, policy, o);
    }
    rc = judge_parent(m, item->user, &o->err);
    if (rc == 0 && !inherits_all(own)) {
        rc = minio_policy_rewrite(own, policy, &o->err);
        misspelt_import("a service account", policy->data, policy->len);
    }
    return rc;
}

/* ---- this store ---- */

static struct name_index index_imported(const struct mover *m,
                                        const struct json_node *rows)
{
    struct name_index index = {0};

    JSON_EACH (row, rows, "") {
        const char *name = answer_text(row, "name"),
                   *text = answer_text(row, "policy"), *source = NULL;
        struct iam_record record = {.path = ""};
        if (name[0] == '/' &&
            iam_record_read(text, strlen(text), &record, NULL) == 0) {
            source = iam_list_find(&record.about, IAM_IMPORTED);
        }
        if (source != NULL && strcmp(source, m->source) == 0) {
            name_index_add(&index, (struct name_entry){name + 1, row, 0});
        }
        iam_record_free(&record);
    }
    name_index_sort(&index);
    return index;
}

static struct name_index index_made_here(const struct json_node *users)
{
    struct name_index index = {0};

    JSON_EACH (user, users, "") {
        const char *name = answer_text(user, "name");
        if (name[0] == '/' && strchr(name, ':') == NULL &&
            !answer_bool(user, "imported?")) {
            name_index_add(&index, (struct name_entry){name + 1, user, 0});
        }
    }
    name_index_sort(&index);
    return index;
}

static void use_source(struct mover *m, const char *source)
{
    m->source = source;
    name_index_free(&m->groups_here);
    name_index_free(&m->users_here);
    m->groups_here = index_imported(m, json_at(m->group_list.root, "groups"));
    m->users_here = index_imported(m, json_at(m->user_list.root, "users"));
}

static void use_unnamed(struct mover *m, unsigned number)
{
    snprintf(m->unnamed, sizeof m->unnamed, UNNAMED "%u", number);
    use_source(m, number == 1 ? "" : m->unnamed);
}

/* Returns by how many the users that the export shares with the source
 * outnumber those that it would replace. A name belongs to the first source
 * that had it, so the shared ones are taken off *@unknown. */
static int64_t likeness(const struct mover *m, int64_t *unknown)
{
    int64_t shared = 0, gone = 0;

    for (size_t i = 0; i < m->users_here.count; i++) {
        const struct name_entry *user = &m->users_here.entries[i];
        if (name_index_find(&m->named[MINIO_USERS], user->name) != NULL) {
            shared++;
        } else if (answer_is(user->node, "state", "active")) {
            gone++;
        }
    }
    *unknown -= shared;
    return shared - (*unknown < gone ? *unknown : gone);
}

/* An export does not say which MinIO has made it. One that is like no earlier
 * one is no evidence that their users were removed. */
static void find_source(struct mover *m)
{
    unsigned number = 1, best = 0;
    int64_t most = 0, unknown = (int64_t)m->named[MINIO_USERS].count;

    for (use_unnamed(m, number); m->users_here.count > 0;
         use_unnamed(m, ++number)) {
        int64_t like = likeness(m, &unknown);
        if (like > most) {
            most = like;
            best = number;
        }
    }
    if (best != 0) {
        use_unnamed(m, best);
    } else if (number > 1) {
        warnings_print(
            "this export seems to be from another MinIO, so the users "
            "that were imported before stay. If it is from the first one, add "
            "--force");
    }
}

static int read_store(struct mover *m, struct err *err)
{
    int rc = answer_ask(m->to, "GET", "/-/groups", NULL, &m->group_list, err);

    if (rc == 0) {
        rc = answer_ask(m->to, "GET", "/-/users", NULL, &m->user_list, err);
    }
    if (rc == 0) {
        rc = answer_ask(m->to, "GET", "/-/keys", STRINGS("all", ""),
                        &m->key_list, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (m->o->source != NULL) {
        use_source(m, m->o->source);
    } else if (m->o->force) {
        use_source(m, "");
    } else {
        find_source(m);
    }
    m->made_here = index_made_here(json_at(m->user_list.root, "users"));
    m->keys_here =
        name_index_of(answer_list(m->key_list.root, "keys"), "access_key");
    return 0;
}

/* "source" is always sent, so that a server without imports refuses the request
 * instead of creating an account. "removed" is for a server of 0.8.0. */
static void write_item(const struct mover *m, const struct item *item,
                       const char *policy, struct buf *body)
{
    struct json_writer w = json_write_start(body);

    cli_write_texts(
        &w, STRINGS("source", m->source, "name", item->name, "user", item->user,
                    "policy", policy, "secret_key",
                    minio_export_text(item->node, "secretKey"), "expires",
                    expiry_of(item->node), "removed", "skip"));
    if (item->file == MINIO_USERS && item->node != NULL) {
        json_write_array(&w, "groups");
        for (const struct name_entry *g =
                 name_index_find(&m->groups_of, item->name);
             g != NULL; g = name_index_next(&m->groups_of, g)) {
            json_write_text(&w, NULL, g->node->name);
        }
    }
    json_write_finish(&w);
}

static void add_policies_of(const struct mover *m, enum minio_file mappings,
                            const char *name, struct buf *set)
{
    move_policies_add(
        minio_export_file(&m->from, MINIO_POLICIES),
        minio_export_text(name_index_node(&m->named[mappings], name), "policy"),
        set);
}

static void find_rights_in_minio(const struct mover *m, const struct item *item,
                                 struct buf *set)
{
    if (item->file == MINIO_GROUPS) {
        add_policies_of(m, MINIO_GROUP_POLICIES, item->name, set);
        return;
    }
    add_policies_of(m, MINIO_USER_POLICIES, item->name, set);
    for (const struct name_entry *g =
             name_index_find(&m->groups_of, item->name);
         g != NULL; g = name_index_next(&m->groups_of, g)) {
        add_policies_of(m, MINIO_GROUP_POLICIES, g->node->name, set);
    }
}

/* For a user or group that no import has made, and that has @rights here. */
static int compare_rights(const struct mover *m, const struct item *item,
                          const char *rights, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf minio = {};

    find_rights_in_minio(m, item, &minio);
    return move_policies_validate(m->o, kinds[item->file], item->name, rights,
                                  &minio, err);
}

/* Returns NULL unless @item is a key whose label @name can be kept. */
static const char *label_of(const struct item *item, const char *name)
{
    const char *text = minio_export_text(item->node, name);

    return item->file == MINIO_KEYS && text[0] != '\0' &&
                   strlen(text) <= KEY_LABEL_MAX
               ? text
               : NULL;
}

static bool has_user(const struct mover *m, const char *name)
{
    return name_index_find(&m->users_here, name) != nullptr ||
           name_index_find(&m->made_here, name) != nullptr ||
           name_index_find(&m->keys_here, name) != nullptr;
}

static int send_item(const struct mover *m, const struct item *item,
                     const struct rights *rights, struct outcome *o)
{
    bool revokes = item->node == NULL;
    bool is_new_key = item->file == MINIO_KEYS &&
                      name_index_find(&m->keys_here, item->name) == NULL;
    struct answer a = {0};
    struct buf body = {0};
    int rc;

    /* There may be very many. But only the store knows root's names, and which
     * keys were removed from a user that it has. */
    if (is_new_key && (revokes || (m->o->check && !item->of_root &&
                                   !has_user(m, item->user)))) {
        o->changed = o->created = !revokes;
        return 0;
    }
    write_item(m, item, (char *)rights->policy.data, &body);
    rc = answer_post(
        m->to, "/-/users",
        STRINGS("import", item->of_root ? "root-key" : kinds[item->file],
                "revoke", revokes ? "" : NULL, "check", m->o->check ? "" : NULL,
                "parts", (char *)rights->parts.data, "compare",
                m->o->allows_wider ? "accept" : "", "label",
                label_of(item, "name"), "description",
                label_of(item, "description")),
        &body, &a, &o->err);
    if (rc == 0) {
        o->changed = !answer_is(a.root, "change", "none");
        o->created = answer_is(a.root, "change", "created");
        o->removed = answer_bool(a.root, "removed?");
    }
    if (rc == 0 && json_at(a.root, "rights") != NULL) {
        rc = compare_rights(m, item, answer_text(a.root, "rights"), &o->err);
    }
    buf_wipe(&body);
    answer_free(&a);
    return rc;
}

/* ---- one item ---- */

/* @note follows @state after @between, and may be NULL. */
static void print_item(const struct mover *m, const struct item *item,
                       const char *state, const char *between, const char *note)
{
    const char *kind = kinds[item->file], *name = item->name;

    if (result_texts(m->o->json, STRINGS("kind", kind, "name", name, "state",
                                         state, "note", note))) {
        printf("%-6s", kind);
        cli_print_name(name);
        printf(": %s%s", state, note != NULL ? between : "");
        cli_print_line("", note != NULL ? note : "");
    }
}

static int send_revocation(const struct mover *m, struct item item,
                           struct outcome *o)
{
    item.node = NULL;
    return send_item(m, &item, &(struct rights){.policy = {0}}, o);
}

static void revoke_item(struct mover *m, const struct item *item,
                        const char *why)
{
    struct outcome o = {.changed = false};

    if (send_revocation(m, *item, &o) != 0) {
        print_item(m, item, "not revoked", ": ", o.err.text);
        m->whole = false;
    } else if (o.changed) {
        print_item(m, item, m->o->check ? "to be revoked" : "revoked", ", ",
                   why);
        m->whole = m->whole && !m->o->check;
    } else if (item->node != NULL) {
        print_item(m, item, "left out", ", ", why);
    }
}

/* Returns true if the store's error @rc is about the item, and no outage. */
static bool is_verdict(int rc)
{
    return rc == ERR_BAD_INPUT || rc == ERR_DENIED || rc == ERR_NOT_FOUND ||
           rc == ERR_EXISTS || rc == ERR_PRECONDITION || rc == ERR_LIMIT;
}

/* What an earlier import has brought may allow more than MinIO does now. But an
 * outage is no evidence of that, nor is what fails because of it. */
static void refuse_item(struct mover *m, const struct item *item,
                        const struct err *why)
{
    struct outcome o = {.changed = false};
    bool revoked = !m->o->check && !m->interrupted &&
                   send_revocation(m, *item, &o) == 0 && o.changed;

    print_item(m, item, revoked ? "revoked" : "not moved", ": ", why->text);
    m->whole = false;
}

static const char *state_of(const struct outcome *o, bool check)
{
    if (o->created) {
        return check ? "missing" : "moved";
    }
    if (o->changed) {
        return check ? "to be updated" : "updated";
    }
    return "here already";
}

static const char *note_of(const struct outcome *o)
{
    return o->changed && o->dropped ? "without its MinIO admin permissions"
                                    : NULL;
}

/* Only plain successes are summarized: the others ask for action. */
static bool shows_outcome(const struct mover *m, const struct outcome *o)
{
    char kind[64];

    snprintf(kind, sizeof kind, "users, groups and keys that are %s",
             state_of(o, m->o->check));
    return m->o->json || (o->changed && o->dropped) || summary_shows(kind);
}

/* Returns true if the item is good (struct mover). */
static bool move_item(struct mover *m, const struct item *item)
{
    struct outcome o = {.changed = false};
    struct rights rights = {.policy = {0}};
    int rc;

    if (has_expired(item->node) || !is_enabled(item->node)) {
        revoke_item(m, item,
                    has_expired(item->node) ? "because it has expired"
                                            : "because it is disabled");
        return false;
    }
    if (item->file != MINIO_GROUPS &&
        is_shut_out(m, item->file == MINIO_KEYS ? item->user : item->name)) {
        revoke_item(m, item,
                    item->file == MINIO_KEYS
                        ? "because its user may do nothing in MinIO"
                        : "because it is in a disabled group");
        return false;
    }
    if (item->file == MINIO_KEYS &&
        name_index_find(&m->skipped, item->user) != NULL) {
        print_item(m, item, "left out", ", ",
                   "because its user was removed here");
        return false;
    }
    rc = translate(m, item, &rights, &o);
    if (rc == 0) {
        rc = send_item(m, item, &rights, &o);
        m->interrupted |= rc != 0 && !is_verdict(rc);
    }
    buf_free(&rights.policy);
    buf_free(&rights.parts);
    if (rc != 0) {
        refuse_item(m, item, &o.err);
        return false;
    }
    if (o.removed) {
        print_item(m, item, "left out", ", ", "because it was removed here");
        if (item->file == MINIO_USERS) {
            name_index_add(&m->skipped,
                           (struct name_entry){item->name, item->node, 0});
        }
        return false;
    }
    if (shows_outcome(m, &o)) {
        print_item(m, item, state_of(&o, m->o->check), ", ", note_of(&o));
    }
    m->whole = m->whole && !(o.changed && m->o->check);
    return true;
}

/* ---- all of them ---- */

#define WHY_GONE "because MinIO no longer has it"

static bool is_imported_for_root(const struct json_node *key_here)
{
    return json_is_text(key_here, "user", META_ROOT_USER) &&
           json_is_true(key_here, "imported");
}

/* A key that was once imported for root follows MinIO without --root-keys too,
 * or it would outlast its revocation. */
static bool may_be_roots(const struct mover *m, const struct json_node *key)
{
    return name_index_find(&m->named[MINIO_USERS],
                           minio_export_text(key, "parent")) == NULL &&
           (m->o->root_keys ||
            is_imported_for_root(name_index_node(&m->keys_here, key->name)));
}

/* Returns for each item whether it is good; the caller frees that. */
static bool *move_each(struct mover *m, enum minio_file file)
{
    const struct json_node *all = minio_export_file(&m->from, file);
    bool *good = mem_calloc(all->count + 1, sizeof *good), *at = good;

    for (const struct json_node *n = all->first; n != NULL; n = n->next) {
        const struct item item = {file, n->name, n,
                                  minio_export_text(n, "parent"),
                                  file == MINIO_KEYS && may_be_roots(m, n)};
        *at++ = move_item(m, &item);
    }
    fflush(stdout);
    return good;
}

static void revoke_absent(struct mover *m, enum minio_file file,
                          const struct name_index *here)
{
    for (size_t i = 0; i < here->count; i++) {
        const struct item item = {.file = file, .name = here->entries[i].name};
        if (name_index_find(&m->named[file], item.name) == NULL) {
            revoke_item(m, &item, WHY_GONE);
        }
    }
}

/* That includes a key whose name MinIO has since given to another user. */
static void revoke_absent_keys(struct mover *m)
{
    ANSWER_EACH (key, m->key_list.root, "keys") {
        const char *row = answer_text(key, "user");
        const struct item item = {.file = MINIO_KEYS,
                                  .name = answer_text(key, "access_key"),
                                  .user = row + (row[0] == '/'),
                                  .of_root = is_imported_for_root(key)};
        const struct json_node *there =
            name_index_node(&m->named[MINIO_KEYS], item.name);
        bool is_made_here =
            row[0] != '/' || name_index_find(&m->made_here, item.user) != NULL;
        bool of_this_minio =
            name_index_find(&m->users_here, item.user) != NULL ||
            (is_made_here &&
             name_index_find(&m->named[MINIO_USERS], item.user) != NULL);
        /* The store knows which MinIO a key of root came from. */
        bool is_gone = item.of_root
                           ? there == NULL || !may_be_roots(m, there)
                           : answer_bool(key, "imported?") && of_this_minio &&
                                 !json_is_text(there, "parent", item.user);
        if (is_gone) {
            revoke_item(m, &item, WHY_GONE);
        }
    }
}

/* Older releases of MinIO export no expiry, not even "never". */
static void warn_of_unknown_expiry(const struct mover *m)
{
    const char *example = NULL;
    size_t count = 0;

    for (const struct json_node *key = first(m, MINIO_KEYS); key != NULL;
         key = key->next) {
        if (is_enabled(key) &&
            minio_export_text(key, "expiration")[0] == '\0') {
            example = count++ == 0 ? key->name : example;
        }
    }
    if (count > 0) {
        move_report_warning(
            "the export does not say when %zu of its service accounts expire, "
            "such as %s, so they never expire here; upgrade MinIO and export "
            "again, or set the dates with mc admin user svcacct edit --expiry",
            count, example);
    }
}

/* A set-up's script may create a user that was removed from MinIO long ago. */
static void warn_of_users_only_here(const struct mover *m)
{
    const char *example = NULL;
    size_t count = 0;

    for (size_t i = 0; i < m->made_here.count; i++) {
        const struct name_entry *user = &m->made_here.entries[i];
        if (answer_is(user->node, "state", "active") &&
            name_index_find(&m->named[MINIO_USERS], user->name) == NULL) {
            example = count++ == 0 ? user->name : example;
        }
    }
    if (count > 0) {
        move_report_warning(
            "MinIO lacks %zu of the users that were made here, such as %s; "
            "they keep their rights and all their access keys",
            count, example);
    }
}

static void move_all(struct mover *m)
{
    revoke_absent(m, MINIO_USERS, &m->users_here);
    revoke_absent_keys(m);
    m->group_good = move_each(m, MINIO_GROUPS);
    m->user_good = move_each(m, MINIO_USERS);
    name_index_sort(&m->skipped);
    if (m->users_here.count > 0) { /* they show which MinIO this is */
        revoke_absent(m, MINIO_GROUPS, &m->groups_here);
    }
    free(move_each(m, MINIO_KEYS));
    if (!m->interrupted) {
        m->whole &= move_policies_import(
            m->o, m->source, minio_export_file(&m->from, MINIO_POLICIES),
            m->to);
    }
    warn_of_unknown_expiry(m);
    warn_of_users_only_here(m);
}

int move_users(const struct move_users_options *o, struct s3_client *to,
               bool *whole, struct err *err)
{
    struct mover m = {.o = o, .to = to, .whole = true};
    int rc = minio_export_read(o->folder, &m.from, err);

    if (rc == 0) {
        index_export(&m);
        rc = read_store(&m, err);
    }
    if (rc == 0) {
        move_all(&m);
        summary_end();
        *whole = *whole && m.whole;
    }
    for (int f = 0; f < MINIO_FILES; f++) {
        name_index_free(&m.named[f]);
    }
    name_index_free(&m.groups_of);
    name_index_free(&m.skipped);
    name_index_free(&m.groups_here);
    name_index_free(&m.users_here);
    name_index_free(&m.keys_here);
    name_index_free(&m.made_here);
    answer_free(&m.group_list);
    answer_free(&m.user_list);
    answer_free(&m.key_list);
    free(m.group_good);
    free(m.user_good);
    minio_export_close(&m.from);
    return rc;
}
