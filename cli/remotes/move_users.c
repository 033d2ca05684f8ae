#include "cli/remotes/move_users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "cli/frame/result.h"
#include "cli/remotes/minio_export.h"
#include "cli/remotes/name_index.h"
#include "gateway/admin/admin.h"
#include "store/identity/minio_policy.h"

struct mover {
    bool json;
    struct minio_export from;
    struct s3_client *to;
    bool check, whole;
    struct name_index named[MINIO_FILES];
    struct name_index groups_of; /* the export's groups, by member */
    struct name_index
        here; /* this store's items of the kind that is being moved */
    /* Of each group and user of the export, in its order: it is here as it is
     * there, or with @check it could be. */
    bool *group_good, *user_good;
};

/* What became of a group, user or key. */
struct outcome {
    bool was_here;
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
                     const char *name, struct buf *out, struct outcome *o)
{
    const struct json_node *mapping =
        name_index_node(&m->named[mappings], name);
    int rc = minio_policy_join(minio_export_file(&m->from, MINIO_POLICIES),
                               minio_export_text(mapping, "policy"), out,
                               &o->dropped, &o->err);

    misspelt_policy(admin_is_user_name(name) ? name : "MinIO", out->data,
                    out->len);
    return rc;
}

/* ---- this store ---- */

/* Posts the @pairs as a JSON object. */
static int post(struct mover *m, const char *path, const char *const *pairs,
                struct answer *out, struct err *err)
{
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    int rc;

    cli_write_texts(&w, pairs);
    json_write_finish(&w);
    rc = answer_post(m->to, path, NULL, &body, out, err);
    buf_wipe(&body);
    return rc;
}

/* ERR_NOT_FOUND: there is no such user. */
static int has_key(struct mover *m, const char *user, const char *key,
                   bool *has, struct err *err)
{
    struct answer a = {0};
    int rc =
        answer_ask(m->to, "GET", "/-/keys", STRINGS("user", user), &a, err);

    /* The server also finds /NAME, in root's account, by this name. */
    *has = rc == 0 && answer_find(a.root, "keys", "access_key", key) != NULL;
    answer_free(&a);
    return rc;
}

/* The name of @item is the access key. @policy and @expires may be "". */
static int add_key(struct mover *m, const char *user,
                   const struct json_node *item, const char *policy,
                   const char *expires, struct err *err)
{
    const char *const pairs[] = {
        "name",       user,         "access_key",
        item->name,   "secret_key", minio_export_text(item, "secretKey"),
        "key_policy", policy,       "expires",
        expires,      NULL};

    return post(m, "/-/keys", pairs, NULL, err);
}

/* ---- one of each kind ---- */

static int move_group(struct mover *m, const struct json_node *group,
                      struct outcome *o)
{
    const struct json_node *here = name_index_node(&m->here, group->name);
    struct buf policy = {0};
    int rc = policy_of(m, MINIO_GROUP_POLICIES, group->name, &policy, o);

    if (rc == 0 && here != NULL) {
        o->was_here = true;
        if (!answer_is(here, "policy", (char *)policy.data)) {
            rc = err_set(&o->err, ERR_EXISTS,
                         "a group with this name already exists here, with a "
                         "different policy");
        }
    } else if (rc == 0 && !m->check) {
        rc = answer_post(m->to, "/-/groups", STRINGS("name", group->name),
                         &policy, NULL, &o->err);
    }
    buf_free(&policy);
    return rc;
}

/* A disabled group is not moved, and MinIO allows its members nothing. */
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

/* A new user gets a key that the store draws. Nobody learns that one, and it
 * goes when the user's own key is in place. */
static int add_user(struct mover *m, const struct json_node *user,
                    const char *policy, struct err *err)
{
    struct answer drawn = {0};
    int rc = post(m, "/-/users", STRINGS("name", user->name, "policy", policy),
                  &drawn, err);

    if (rc != 0) {
        return rc;
    }
    for (const struct name_entry *g =
             name_index_find(&m->groups_of, user->name);
         g != NULL && rc == 0; g = name_index_next(&m->groups_of, g)) {
        rc = answer_ask(m->to, "POST", "/-/groups/members",
                        STRINGS("name", g->node->name, "user", user->name),
                        NULL, err);
    }
    if (rc == 0) {
        rc = add_key(m, user->name, user, "", "", err);
    }
    if (rc == 0) {
        rc = answer_ask(
            m->to, "DELETE", "/-/keys",
            STRINGS("access_key", answer_text(drawn.root, "access_key")), NULL,
            err);
    }
    if (rc != 0) {
        answer_ask(m->to, "DELETE", "/-/users", STRINGS("name", user->name),
                   NULL, NULL);
    }
    answer_free(&drawn);
    return rc;
}

static int move_user(struct mover *m, const struct json_node *user,
                     struct outcome *o)
{
    struct buf policy = {0};
    int rc = has_key(m, user->name, user->name, &o->was_here, &o->err);

    if (rc == 0 && !o->was_here) {
        return err_set(&o->err, ERR_EXISTS,
                       "a user with this name already exists here, with "
                       "different keys; if an interrupted move created that "
                       "user, remove the user and try again");
    }
    if (rc != ERR_NOT_FOUND) {
        return rc;
    }
    rc = judge_groups(m, user->name, &o->err);
    if (rc == 0) {
        rc = policy_of(m, MINIO_USER_POLICIES, user->name, &policy, o);
    }
    if (rc == 0 && !m->check) {
        rc = add_user(m, user, (char *)policy.data, &o->err);
    }
    buf_free(&policy);
    return rc;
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

    return u != NULL && m->user_good[u->position]
               ? 0
               : err_set(err, ERR_PRECONDITION, "its user %s was not moved",
                         parent);
}

/* The server also finds /NAME, in root's account, by the name @user. */
static bool is_key_here(const struct mover *m, const char *user,
                        const char *key)
{
    const char *owner =
        json_text_or(name_index_node(&m->here, key), "user", "");

    return owner[0] != '\0' && strcmp(owner + (owner[0] == '/'), user) == 0;
}

static int move_key(struct mover *m, const struct json_node *key,
                    struct outcome *o)
{
    const char *parent = minio_export_text(key, "parent");
    const struct json_node *own = json_tree_member(key, "sessionPolicy");
    struct buf policy = {0};
    int rc = judge_parent(m, parent, &o->err);

    if (rc == 0 && own != NULL && own->kind != JSON_NULL) {
        rc = minio_policy_rewrite(own, &policy, &o->err);
        misspelt_policy("a service account", policy.data, policy.len);
    }
    o->was_here = is_key_here(m, parent, key->name);
    if (rc == 0 && !o->was_here && !m->check) {
        rc = add_key(m, parent, key, policy.len > 0 ? (char *)policy.data : "",
                     expiry_of(key), &o->err);
    }
    buf_free(&policy);
    return rc;
}

/* ---- all of them ---- */

/* @note follows @state after @between, and may be NULL. */
static void print_item(const struct mover *m, const char *kind,
                       const char *name, const char *state, const char *between,
                       const char *note)
{
    if (result_texts(m->json, STRINGS("kind", kind, "name", name, "state",
                                      state, "note", note))) {
        printf("%-6s", kind);
        cli_print_name(name);
        printf(": %s%s", state, note != NULL ? between : "");
        cli_print_line("", note != NULL ? note : "");
    }
}

static void print_outcome(const struct mover *m, const char *kind,
                          const char *name, int rc, const struct outcome *o)
{
    if (rc != 0) {
        print_item(m, kind, name, "not moved", ": ", o->err.text);
    } else if (o->was_here) {
        print_item(m, kind, name, "here already", "", NULL);
    } else {
        print_item(m, kind, name, m->check ? "missing" : "moved", ", ",
                   o->dropped ? "without its MinIO admin permissions" : NULL);
    }
}

/* Returns for each item whether it is good; the caller frees that. */
static bool *move_each(struct mover *m, enum minio_file file, const char *kind,
                       int (*move)(struct mover *m, const struct json_node *n,
                                   struct outcome *o))
{
    const struct json_node *all = minio_export_file(&m->from, file);
    bool *good = mem_calloc(all->count + 1, sizeof *good), *at = good;

    for (const struct json_node *n = all->first; n != NULL; n = n->next, at++) {
        if (has_expired(n)) {
            print_item(m, kind, n->name, "left out", ", ",
                       "because it has expired");
        } else if (is_enabled(n)) {
            struct outcome o = {.was_here = false};
            int rc = move(m, n, &o);
            print_outcome(m, kind, n->name, rc, &o);
            *at = rc == 0;
            m->whole = m->whole && rc == 0 && (o.was_here || !m->check);
        } else {
            print_item(m, kind, n->name, "left out", ", ",
                       "because it is disabled");
        }
    }
    fflush(stdout);
    return good;
}

static int move_groups_and_users(struct mover *m, struct err *err)
{
    struct answer a = {0};
    int rc = answer_ask(m->to, "GET", "/-/groups", NULL, &a, err);

    if (rc == 0) {
        m->here = name_index_of(answer_list(a.root, "groups"), "name");
        m->group_good = move_each(m, MINIO_GROUPS, "group", move_group);
        name_index_free(&m->here);
        m->user_good = move_each(m, MINIO_USERS, "user", move_user);
    }
    answer_free(&a);
    return rc;
}

static int move_keys(struct mover *m, struct err *err)
{
    struct answer a = {0};
    int rc = answer_ask(m->to, "GET", "/-/keys", STRINGS("all", ""), &a, err);

    if (rc == 0) {
        m->here = name_index_of(answer_list(a.root, "keys"), "access_key");
        free(move_each(m, MINIO_KEYS, "key", move_key));
        name_index_free(&m->here);
    }
    answer_free(&a);
    return rc;
}

int move_users(const char *folder, struct s3_client *to, bool check, bool json,
               bool *whole, struct err *err)
{
    struct mover m = {.to = to, .check = check, .json = json, .whole = true};
    int rc = minio_export_read(folder, &m.from, err);

    if (rc == 0) {
        index_export(&m);
        rc = move_groups_and_users(&m, err);
        rc = rc != 0 ? rc : move_keys(&m, err);
        *whole = *whole && m.whole;
    }
    for (int f = 0; f < MINIO_FILES; f++) {
        name_index_free(&m.named[f]);
    }
    name_index_free(&m.groups_of);
    free(m.group_good);
    free(m.user_good);
    minio_export_close(&m.from);
    return rc;
}
