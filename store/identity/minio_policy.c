#include "store/identity/minio_policy.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "policy/action_keys.h"
#include "policy/iam.h"
#include "store/documents/minio_json.h"
#include "store/identity/access_judge.h"
#include "store/identity/minio_actions.h"
#include "store/identity/minio_conditions.h"

#define ARN "arn:aws:s3:::"
#define COUNT(a) (sizeof(a) / sizeof(a)[0])

/* ---- sets of texts ---- */

struct set {
    char **items;
    size_t count;
};

/* Takes over @text. */
static void set_take(struct set *s, char *text)
{
    s->items = array_grow(s->items, s->count, sizeof *s->items);
    s->items[s->count++] = text;
}

static void set_add(struct set *s, const char *text)
{
    set_take(s, mem_strdup(text));
}

static void set_add_all(struct set *s, const struct set *more)
{
    for (size_t i = 0; i < more->count; i++) {
        set_add(s, more->items[i]);
    }
}

static void set_free(struct set *s)
{
    names_free(s->items, s->count);
    *s = (struct set){0};
}

/* Sorts the texts, and removes repetitions. */
static void set_sort(struct set *s)
{
    size_t kept = 0;

    if (s->count > 1) {
        qsort(s->items, s->count, sizeof *s->items, text_order);
    }
    for (size_t i = 0; i < s->count; i++) {
        if (kept > 0 && strcmp(s->items[kept - 1], s->items[i]) == 0) {
            free(s->items[i]);
        } else {
            s->items[kept++] = s->items[i];
        }
    }
    s->count = kept;
}

static bool set_equals(struct set *a, struct set *b)
{
    size_t i = 0;

    set_sort(a);
    set_sort(b);
    while (i < a->count && i < b->count &&
           strcmp(a->items[i], b->items[i]) == 0) {
        i++;
    }
    return i == a->count && i == b->count;
}

/* Statements are sorted and merged by their unfinished text, so they are put
 * together from pieces and not by one writer. */
static void put_list(struct buf *out, const char *name, struct set *s)
{
    struct json_writer w = {.out = out};

    set_sort(s);
    json_write_quoted(out, name);
    buf_char(out, ':');
    json_write_array(&w, NULL);
    for (size_t i = 0; i < s->count; i++) {
        json_write_text(&w, NULL, s->items[i]);
    }
    json_write_finish(&w);
}

/* ---- one statement of MinIO ---- */

struct statement {
    struct minio_setting setting;
    bool deny;
    bool negated; /* it has NotResource */
    const struct json_node *actions;
    struct set conditions; /* each is "OPERATOR":{"KEY":[VALUES] */
    struct set resources[MINIO_SCOPES];
};

static int refuse(struct err *err, const char *format, const char *what)
{
    return err_set(err, ERR_BAD_INPUT, format, what);
}

/* MinIO writes an empty list, or null, for some members that are missing. */
static const struct json_node *list_of(const struct json_node *statement,
                                       const char *name)
{
    const struct json_node *n = minio_json_member(statement, name);

    return json_tree_first(n) != NULL && n->kind != JSON_NULL ? n : NULL;
}

/* IAM takes a list of texts wherever it takes a text, number or boolean. */
static int read_texts(const struct statement *s, const struct json_node *list,
                      struct set *out, struct err *err)
{
    int rc = 0;

    for (const struct json_node *n = json_tree_first(list);
         n != NULL && rc == 0; n = json_tree_next(list, n)) {
        if (n->kind == JSON_NULL || n->kind == JSON_ARRAY ||
            n->kind == JSON_OBJECT) {
            return refuse(err, "%.80s: must be a string or a list of strings",
                          list->name);
        }
        if (strlen(n->text) > IAM_PATTERN_MAX) {
            return refuse(err, "%.80s: a value is too long", list->name);
        }
        set_add(out, n->kind == JSON_TRUE    ? "true"
                     : n->kind == JSON_FALSE ? "false"
                                             : n->text);
        rc = minio_conditions_variables(&s->setting, n->text, err);
    }
    return out->count > 0 ? rc : refuse(err, "%.80s: is empty", list->name);
}

static int read_condition(struct statement *s, const char *op,
                          const struct json_node *key, struct err *err)
{
    struct set values = {0};
    struct buf text = {0};
    char *ours = NULL;
    int rc = read_texts(s, key, &values, err);

    if (rc == 0) {
        rc = minio_conditions_operator(&s->setting, op, key, &ours, err);
    }
    if (rc == 0 && strchr(ours, '{') != NULL) {
        rc = refuse(err, "Condition: \"%.80s\" is not an operator", op);
    }
    if (rc == 0) {
        json_write_quoted(&text, ours);
        buf_str(&text, ":{");
        put_list(&text, key->name, &values);
        set_add(&s->conditions, (char *)text.data);
    }
    free(ours);
    buf_free(&text);
    set_free(&values);
    return rc;
}

static int read_conditions(struct statement *s, const struct json_node *all,
                           struct err *err)
{
    int rc = all->kind == JSON_OBJECT || all->kind == JSON_NULL
                 ? 0
                 : refuse(err, "%s: is not an object", all->name);

    for (const struct json_node *op = all->first; op != NULL && rc == 0;
         op = op->next) {
        if (op->kind != JSON_OBJECT) {
            return refuse(err, "Condition: \"%.80s\" is not an object",
                          op->name);
        }
        for (const struct json_node *key = op->first; key != NULL && rc == 0;
             key = key->next) {
            rc = read_condition(s, op->name, key, err);
        }
    }
    return rc;
}

/* Adds the buckets whose names match the first @len bytes of @pattern. */
static void add_buckets(struct statement *s, const char *pattern, size_t len)
{
    size_t fixed = strcspn(pattern, "*?");
    bool is_prefix = fixed + 1 == len && pattern[fixed] == '*';

    if (len == 0 || memchr(pattern, '/', len) != NULL) {
        return;
    }
    set_take(&s->resources[MINIO_ON_BUCKET],
             mem_printf(ARN "%.*s", (int)len, pattern));
    /* Any other wildcard could match a part of a key, and so cover too much. */
    if (fixed >= len || is_prefix || s->deny != s->negated) {
        set_take(
            &s->resources[MINIO_ON_OBJECTS_BUCKET],
            mem_printf(ARN "%.*s%s", (int)len, pattern, is_prefix ? "" : "/*"));
    }
}

/* MinIO calls a bucket "NAME/", except in bucket policies. A pattern without
 * wildcards also matches a bucket or key that has one more slash at its end. */
static void add_resource(struct statement *s, const char *pattern)
{
    size_t len = strlen(pattern), stem = len;
    bool wild = strpbrk(pattern, "*?") != NULL;

    while (stem > 0 && pattern[stem - 1] == '*') {
        stem--;
    }
    if (s->setting.anonymous || !wild || stem < len) {
        add_buckets(s, pattern, len);
    }
    if (!s->setting.anonymous && stem > 0 &&
        strchr("/?", pattern[stem - 1]) != NULL) {
        add_buckets(s, pattern, stem - 1);
    }
    if (wild || strchr(pattern, '/') != NULL) {
        set_take(&s->resources[MINIO_ON_OBJECT], mem_printf(ARN "%s", pattern));
        if (!wild && pattern[len - 1] != '/') {
            set_take(&s->resources[MINIO_ON_OBJECT],
                     mem_printf(ARN "%s/", pattern));
        }
    }
}

static int read_resources(struct statement *s, const struct json_node *n,
                          struct err *err)
{
    const struct json_node *named = list_of(n, "Resource");
    const struct json_node *spared = list_of(n, "NotResource");
    struct set arns = {0};
    int rc;

    if ((named == NULL) == (spared == NULL)) {
        return refuse(err, "%s",
                      "a statement needs either Resource or NotResource");
    }
    s->negated = spared != NULL;
    rc = read_texts(s, s->negated ? spared : named, &arns, err);
    for (size_t i = 0; i < arns.count && rc == 0; i++) {
        const char *arn = arns.items[i];
        if (strcmp(arn, "*") == 0 || text_starts(arn, ARN)) {
            add_resource(s, arn[0] == '*' ? arn : arn + strlen(ARN));
        } else if (!text_starts(arn, "arn:minio:")) {
            rc = refuse(err, "the resource \"%.80s\" does not begin with " ARN,
                        arn);
        }
    }
    set_free(&arns);
    return rc;
}

static int read_actions(const struct statement *s, struct set *out,
                        struct err *err)
{
    int rc = read_texts(s, s->actions, out, err);

    for (size_t i = 0; i < out->count && rc == 0; i++) {
        const char *action = out->items[i];
        if (strcmp(action, "*") != 0 && action[strcspn(action, ":*?")] != ':') {
            rc = refuse(err,
                        "the action \"%.80s\" does not begin with a service, "
                        "such as s3:",
                        action);
        }
    }
    return rc;
}

/* MinIO ignores the Principal of a user's policy, and any unknown member. Here
 * that may only be a remark, since anything else could be a misspelt Condition.
 */
static bool is_tolerated(const struct json_node *statement,
                         const struct json_node *m)
{
    static const char *const known[] = {"Sid",         "Effect",    "Principal",
                                        "Action",      "NotAction", "Resource",
                                        "NotResource", "Condition", NULL};

    for (const char *const *name = known; *name != NULL; name++) {
        if (text_ieq(m->name, *name)) { /* a second spelling would be ignored */
            return minio_json_member(statement, *name) == m;
        }
    }
    return m->kind == JSON_NULL ||
           (m->kind == JSON_STRING && !text_ieq(m->name, "NotPrincipal"));
}

static int check_members(const struct statement *s, const struct json_node *n,
                         struct err *err)
{
    const struct json_node *effect = minio_json_member(n, "Effect");

    if (list_of(n, "NotAction") != NULL) {
        return refuse(err, "%s",
                      "the policy uses NotAction, which would match different "
                      "actions in Godwit than in MinIO");
    }
    if (s->actions == NULL || effect == NULL) {
        return refuse(err, "%s", "a statement has no Action or no Effect");
    }
    for (const struct json_node *m = n->first; m != NULL; m = m->next) {
        if (!is_tolerated(n, m)) {
            return refuse(err, "%.80s: a statement has no such field", m->name);
        }
    }
    return s->deny || strcmp(effect->text, "Allow") == 0
               ? 0
               : refuse(err, "Effect: \"%.80s\" is neither Allow nor Deny",
                        effect->text);
}

/* ---- the statements of Godwit ---- */

/* Statements that differ only in Resource are written as one, because a policy
 * has a limited size. */
struct piece {
    char *text;           /* the beginning of a statement, up to its Resource */
    struct set resources; /* empty if @text has NotResource */
};

struct rewriting {
    struct piece *pieces;
    size_t count;
    const char *bucket; /* whose policy it is, or NULL */
    bool keeps_admin;   /* MinIO's actions of administration can be allowed */
    bool dropped;       /* an allowed action was left out */
};

static void put_conditions(struct buf *out, const struct statement *s,
                           bool incidental)
{
    struct set all = {0};

    set_add_all(&all, &s->conditions);
    if (s->setting.anonymous) {
        set_add(&all, "\"StringEquals\":{\"aws:PrincipalType\":\"Anonymous\"");
    }
    if (incidental) { /* an Allow is only for such checks, and a Deny is not */
        set_take(&all, mem_printf("\"Null\":{\"" ACCESS_INCIDENTAL "\":\"%s\"",
                                  s->deny ? "true" : "false"));
    }
    set_sort(&all);
    for (size_t i = 0; i < all.count; i++) {
        const char *text = all.items[i];
        size_t op = strcspn(text, "{") + 1;
        bool same = i > 0 && strncmp(all.items[i - 1], text, op) == 0;
        buf_str(out, i == 0 ? ",\"Condition\":{" : same ? "," : "},");
        buf_str(out, same ? text + op : text);
    }
    buf_str(out, all.count > 0 ? "}}" : "");
    set_free(&all);
}

/* Adds @s with these @actions and @resources, unless it would cover nothing. If
 * @resources is NULL, it covers all. Empties @actions. */
static void add_piece(struct rewriting *w, const struct statement *s,
                      struct set *actions, struct set *resources,
                      bool incidental)
{
    struct buf text = {0};
    struct piece p = {0};

    if (actions->count == 0 ||
        (resources != NULL && resources->count == 0 && !s->negated)) {
        set_free(actions);
        return;
    }
    buf_printf(&text, "{\"Effect\":\"%s\",%s", s->deny ? "Deny" : "Allow",
               s->setting.anonymous ? "\"Principal\":\"*\"," : "");
    put_list(&text, "Action", actions);
    put_conditions(&text, s, incidental);
    buf_char(&text, ',');
    if (resources == NULL || resources->count == 0) {
        set_add(&p.resources, "*");
    } else if (s->negated) {
        put_list(&text, "NotResource", resources);
    } else {
        set_add_all(&p.resources, resources);
    }
    p.text = mem_strdup((char *)text.data);
    w->pieces = array_grow(w->pieces, w->count, sizeof *w->pieces);
    w->pieces[w->count++] = p;
    buf_free(&text);
    set_free(actions);
}

/* The S3 actions that a statement covers. */
struct coverage {
    struct set names[MINIO_SCOPES][2]; /* [1]: incidental checks matter */
    bool any, all, reads;
};

static void find_coverage(struct statement *s, struct coverage *c)
{
    unsigned apart = s->deny ? MINIO_ALSO_INCIDENTAL : MINIO_INCIDENTAL;
    unsigned unused = s->deny ? MINIO_INCIDENTAL : MINIO_DENY_ONLY;
    const struct minio_action *row;

    c->all = true;
    for (size_t i = 0; (row = minio_actions_row(i)) != NULL; i++) {
        if (minio_actions_cover(s->actions, s->deny, row)) {
            set_add(&c->names[row->scope][(row->traits & apart) != 0],
                    row->name);
            s->setting.traits |= row->traits;
            c->any = true;
            c->reads = c->reads || strcmp(row->name, "s3:GetObject") == 0;
        } else if ((row->traits & unused) == 0) {
            c->all = false;
        }
    }
}

/* Returns true if each resource of @s is a bucket with all of its objects. */
static bool has_whole_buckets(struct statement *s)
{
    const struct set *buckets = &s->resources[MINIO_ON_BUCKET];

    for (size_t i = 0; i < buckets->count; i++) {
        const char *wild = strpbrk(buckets->items[i], "*?");
        if (wild != NULL && strcmp(wild, "*") != 0) {
            return false;
        }
    }
    return set_equals(&s->resources[MINIO_ON_OBJECT],
                      &s->resources[MINIO_ON_OBJECTS_BUCKET]);
}

/* MinIO checks the ACLs of objects on their bucket, so a Deny for a part of a
 * bucket misses them there. Here it holds for all actions that it names. */
static void deny_object_acls(struct rewriting *w, struct statement *s)
{
    struct set names[2] = {{0}, {0}};
    const struct minio_action *row;

    if (!s->deny || s->setting.anonymous ||
        set_equals(&s->resources[MINIO_ON_OBJECT],
                   &s->resources[MINIO_ON_OBJECTS_BUCKET])) {
        return;
    }
    for (size_t i = 0; (row = minio_actions_row(i)) != NULL; i++) {
        struct minio_action by_name = *row;

        by_name.by = row->name;
        if (row->scope == MINIO_ON_OBJECTS_BUCKET &&
            minio_actions_cover(s->actions, true, &by_name)) {
            set_add(&names[(row->traits & MINIO_ALSO_INCIDENTAL) != 0],
                    row->name);
        }
    }
    add_piece(w, s, &names[0], &s->resources[MINIO_ON_OBJECT], false);
    add_piece(w, s, &names[1], &s->resources[MINIO_ON_OBJECT], true);
}

static void add_s3(struct rewriting *w, struct statement *s, struct coverage *c)
{
    struct set names = {0};

    if (c->all && has_whole_buckets(s)) {
        set_add(&names, "s3:*");
        set_add_all(&s->resources[MINIO_ON_OBJECT],
                    &s->resources[MINIO_ON_BUCKET]);
        add_piece(w, s, &names, &s->resources[MINIO_ON_OBJECT], false);
    } else {
        for (size_t i = 0; i < MINIO_SCOPES; i++) {
            add_piece(w, s, &c->names[i][0], &s->resources[i], false);
            add_piece(w, s, &c->names[i][1], &s->resources[i], true);
        }
        deny_object_acls(w, s);
    }
    /* MinIO tells every reader that an object is missing. This needs no
     * resource or condition, because Godwit checks s3:GetObject as well. */
    if (c->reads && !s->deny) {
        set_add(&names, "s3:ListBucket");
        add_piece(w, &(struct statement){.setting = s->setting}, &names, NULL,
                  true);
    }
}

/* Whoever administers through MinIO's API could use Godwit's own actions to
 * take a Deny away, so it covers them too. These actions concern no resource.
 */
static void add_admin(struct rewriting *w, const struct statement *s,
                      const struct set *actions)
{
    static const char *const kinds[] = {"admin:", "godwit:", "iam:", "sts:"};
    size_t count = s->deny && w->keeps_admin   ? COUNT(kinds)
                   : s->deny || w->keeps_admin ? 1
                                               : 0;
    struct set kept = {0};

    for (size_t a = 0; a < actions->count; a++) {
        const char *action = actions->items[a];
        bool is_all = strcmp(action, "*") == 0;
        for (size_t i = 0; i < count; i++) {
            if (strncasecmp(action, kinds[i], strlen(kinds[i])) == 0) {
                set_add(&kept, action);
            } else if (is_all && s->deny) {
                set_take(&kept, mem_printf("%s*", kinds[i]));
            }
        }
        if (!s->deny && !is_all && strncasecmp(action, "s3:", 3) != 0) {
            w->dropped = true;
        }
    }
    add_piece(w, s, &kept, NULL, false);
}

/* MinIO matches the principal of a bucket policy against an empty name. */
static bool names_anonymous(const struct json_node *statement)
{
    const struct json_node *who = minio_json_member(statement, "Principal");

    if (who != NULL && who->kind == JSON_OBJECT) {
        who = minio_json_member(who, "AWS");
    }
    for (const struct json_node *n = json_tree_first(who); n != NULL;
         n = json_tree_next(who, n)) {
        if (strcmp(n->text, "*") == 0) {
            return true;
        }
    }
    return false;
}

static int add_statement(struct rewriting *w, const struct json_node *n,
                         struct err *err)
{
    const struct json_node *effect = minio_json_member(n, "Effect");
    const struct json_node *conditions = minio_json_member(n, "Condition");
    struct statement s = {
        .setting.anonymous = w->bucket != NULL,
        .deny = effect != NULL && strcmp(effect->text, "Deny") == 0,
        .actions = list_of(n, "Action")};
    struct coverage c = {.any = false};
    struct set actions = {0};
    int rc = check_members(&s, n, err);

    if (rc == 0 && s.setting.anonymous && !names_anonymous(n)) {
        return s.deny ? refuse(err, "%s",
                               "a Deny has a Principal other than \"*\", which "
                               "has no effect in MinIO")
                      : 0;
    }
    if (rc == 0 && (rc = read_actions(&s, &actions, err)) == 0) {
        find_coverage(&s, &c);
    }
    if (rc == 0 && conditions != NULL && (c.any || s.deny || w->keeps_admin)) {
        rc = read_conditions(&s, conditions, err);
    }
    if (rc == 0 && c.any && (rc = read_resources(&s, n, err)) == 0) {
        add_s3(w, &s, &c);
    }
    if (rc == 0 && !s.setting.anonymous) {
        add_admin(w, &s, &actions);
    }
    for (size_t i = 0; i < MINIO_SCOPES; i++) {
        set_free(&c.names[i][0]);
        set_free(&c.names[i][1]);
        set_free(&s.resources[i]);
    }
    set_free(&s.conditions);
    set_free(&actions);
    return rc;
}

static int add_policy(struct rewriting *w, const struct json_node *policy,
                      struct err *err)
{
    const struct json_node *all =
        policy != NULL ? minio_json_member(policy, "Statement") : NULL;
    int rc = 0;

    if (all == NULL) {
        return refuse(err, "%s",
                      policy == NULL
                          ? "the policy is missing from MinIO's export"
                          : "it has no Statement");
    }
    for (const struct json_node *s = json_tree_first(all); s != NULL && rc == 0;
         s = json_tree_next(all, s)) {
        rc = add_statement(w, s, err);
    }
    return rc;
}

/* ---- documents ---- */

static int by_beginning(const void *a, const void *b)
{
    return strcmp(((const struct piece *)a)->text,
                  ((const struct piece *)b)->text);
}

static void put_document(struct buf *out, struct rewriting *w)
{
    buf_str(out, "{\"Version\":\"2012-10-17\",\"Statement\":[");
    if (w->count == 0) {
        buf_str(out, MINIO_POLICY_NOTHING);
    } else {
        qsort(w->pieces, w->count, sizeof *w->pieces, by_beginning);
    }
    for (size_t i = 0, next; i < w->count; i = next) {
        struct piece *p = &w->pieces[i];
        for (next = i + 1;
             next < w->count && by_beginning(p, &w->pieces[next]) == 0;
             next++) {
            set_add_all(&p->resources, &w->pieces[next].resources);
        }
        buf_printf(out, "%s%s", i > 0 ? "," : "", p->text);
        if (p->resources.count > 0) {
            put_list(out, "Resource", &p->resources);
        }
        buf_char(out, '}');
    }
    buf_str(out, "]}");
}

/* Appends the document to @out if @rc is 0 and it compiles. Frees @w. */
static int finish(struct rewriting *w, int rc, struct buf *out, struct err *err)
{
    struct iam_policy *compiled = NULL;
    struct buf text = {0};

    if (rc == 0 && (w->count > 0 || w->bucket == NULL)) {
        put_document(&text, w);
        rc = iam_read(w->bucket != NULL ? IAM_RESOURCE : IAM_IDENTITY,
                      w->bucket, text.data, text.len, &compiled, err);
    }
    if (compiled != NULL) {
        buf_append(out, text.data, text.len);
    }
    for (size_t i = 0; i < w->count; i++) {
        free(w->pieces[i].text);
        set_free(&w->pieces[i].resources);
    }
    free(w->pieces);
    iam_free(compiled);
    buf_free(&text);
    return rc == 0 ? 0 : ERR_BAD_INPUT;
}

int minio_policy_join(const struct json_node *policies, const char *names,
                      struct buf *out, bool *dropped, struct err *err)
{
    char *list = mem_strdup(names), *rest = list;
    const char *name = NULL;
    struct rewriting w = {.keeps_admin = false};
    int rc = 0;

    while (rc == 0 && (name = strtok_r(rest, ", ", &rest)) != NULL) {
        const struct json_node *policy = json_tree_member(policies, name);

        rc =
            minio_policy_refuse_principal(policy, err); /* MinIO exports none */
        if (rc == 0) {
            rc = add_policy(&w, policy, err);
        }
    }
    *dropped = *dropped || w.dropped;
    rc = finish(&w, rc, out, err);
    if (rc != 0) {
        err_wrap(err, rc, "policy %s", name != NULL ? name : names);
    }
    free(list);
    return rc;
}

int minio_policy_as_imported(const struct json_node *policy, struct buf *out,
                             struct err *err)
{
    struct rewriting w = {.keeps_admin = false};

    return finish(&w, add_policy(&w, policy, err), out, err);
}

int minio_policy_rewrite(const struct json_node *policy, struct buf *out,
                         struct err *err)
{
    struct rewriting w = {.keeps_admin = true};
    int rc = finish(&w, add_policy(&w, policy, err), out, err);

    return rc == 0 ? 0 : err_wrap(err, rc, "policy");
}

int minio_policy_refuse_principal(const struct json_node *policy,
                                  struct err *err)
{
    const struct json_node *all = minio_json_member(policy, "Statement");

    for (const struct json_node *s = json_tree_first(all); s != NULL;
         s = json_tree_next(all, s)) {
        if (minio_json_member(s, "Principal") != NULL) {
            return refuse(err, "%s",
                          "Principal: is allowed only in bucket policies");
        }
    }
    return 0;
}

static int refuse_misspelt_key(const struct json_node *conditions,
                               struct err *err)
{
    for (const struct json_node *op = conditions->first; op != NULL;
         op = op->next) {
        for (const struct json_node *k = op->first;
             k != NULL && k->name != NULL; k = k->next) {
            enum action_key key = action_key_find(k->name);
            if (key == KEY_UNKNOWN || key == KEY_OTHER_HEADER) {
                return refuse(err, "Condition: the key \"%.80s\" is unknown",
                              k->name);
            }
        }
    }
    return 0;
}

int minio_policy_refuse_misspelt(const struct json_node *policy,
                                 struct err *err)
{
    const struct json_node *all = minio_json_member(policy, "Statement");

    for (const struct json_node *s = json_tree_first(all); s != NULL;
         s = json_tree_next(all, s)) {
        const struct json_node *actions = list_of(s, "Action");
        const struct json_node *conditions = minio_json_member(s, "Condition");

        for (const struct json_node *a = json_tree_first(actions); a != NULL;
             a = json_tree_next(actions, a)) {
            if (!minio_actions_exist(a->text)) {
                return refuse(err, "Action: \"%.80s\" is unknown", a->text);
            }
        }
        if (conditions != NULL && refuse_misspelt_key(conditions, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    return 0;
}

int minio_policy_of_bucket(const struct json_node *policy, const char *bucket,
                           struct buf *out, struct err *err)
{
    struct rewriting w = {.bucket = bucket};

    return finish(&w, add_policy(&w, policy, err), out, err);
}
