/* Reads the documents of access policies (iam.h) and compiles them. */
#include "policy/iam.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/action_keys.h"
#include "policy/condition.h"
#include "policy/iam_policy.h"
#include "policy/pattern.h"
#include "policy/s3_actions.h"

#define S3_ARN "arn:aws:s3:::"
#define USER_ARN "arn:aws:iam::"
#define STS_ARN "arn:aws:sts::"

struct reading {
    enum iam_kind kind;
    const char *bucket;
    bool vars;
    struct iam_policy *policy; /* that is being made */
    struct err *err;
    bool strict; /* it is a new one: iam_read_new */
};

static int refuse(const struct reading *r, const char *fmt, const char *what)
{
    return err_set(r->err, ERR_BAD_INPUT, fmt, what);
}

/* The first of a string or of an array of strings, and the rest by next. */
static const struct json_node *items_of(const struct json_node *n,
                                        size_t *count)
{
    *count = n->kind == JSON_ARRAY ? n->count : 1;
    return n->kind == JSON_ARRAY ? n->first : n;
}

static int check_action(const struct reading *r, const char *s)
{
    const char *colon = strchr(s, ':');

    if (strcmp(s, "*") == 0) {
        return 0;
    }
    if (colon == NULL || colon == s || colon[1] == '\0') {
        return refuse(r, "Policy has invalid action: \"%.80s\"", s);
    }
    if (r->kind == IAM_RESOURCE && (strncasecmp(s, "s3:", 3) != 0 ||
                                    (r->strict && strpbrk(s, "*?") == NULL &&
                                     !s3_action_is_known(s + 3)))) {
        return refuse(r, "Policy has invalid action: \"%.80s\"", s);
    }
    return 0;
}

static int check_resource(const struct reading *r, const char *s)
{
    size_t n = r->bucket != NULL ? strlen(r->bucket) : 0;
    const char *at;

    if (strcmp(s, "*") == 0) {
        return 0;
    }
    if (r->kind == IAM_IDENTITY) {
        return strncmp(s, "arn:", 4) == 0
                   ? 0
                   : refuse(r, "\"%.80s\" is neither \"*\" nor an ARN", s);
    }
    at = s + strlen(S3_ARN);
    if (!text_starts(s, S3_ARN) ||
        (n > 0 && (strncmp(at, r->bucket, n) != 0 ||
                   (at[n] != '\0' && strchr("/*?", at[n]) == NULL)))) {
        return refuse(r, "Policy has invalid resource: \"%.80s\"", s);
    }
    return 0;
}

static int read_patterns(const struct reading *r, const struct json_node *n,
                         bool action, struct patterns *out)
{
    int flags = PATTERN_WILD;
    size_t count;
    int rc = 0;

    flags |= !action && r->vars ? PATTERN_VARS : 0;
    n = items_of(n, &count);
    if (count == 0) {
        return refuse(r, "%s", "is empty");
    }
    out->items = mem_calloc(count, sizeof *out->items);
    for (size_t i = 0; i < count && rc == 0; i++, n = n->next) {
        if (n->kind != JSON_STRING) {
            return refuse(r, "%s",
                          "is neither a string nor an array of strings");
        }
        rc = action ? check_action(r, n->text) : check_resource(r, n->text);
        if (rc == 0) {
            char *text = mem_strdup(n->text);
            if (action) {
                text_lower(text);
            }
            rc = pattern_make(&out->items[i], text, flags, r->err);
            free(text);
        }
        if (rc == 0) {
            out->count++;
        }
    }
    return rc;
}

static bool all_digits(const char *s, size_t len)
{
    return strspn(s, "0123456789") >= len;
}

static bool is_hex(const char *s, size_t len)
{
    return strlen(s) == len && strspn(s, "0123456789abcdefABCDEF") == len;
}

/* Does an ARN name one who can ask? Of what is no ARN, read_aws judges. */
static bool is_asker(const char *s)
{
    static const char *const types[] = {":root", ":user/", ":role/",
                                        ":assumed-role/", ":federated-user/"};
    const char *type;

    if (!text_starts(s, USER_ARN) && !text_starts(s, STS_ARN)) {
        return true;
    }
    type = strchr(s + strlen(USER_ARN), ':');
    for (size_t i = 0; type != NULL && i < sizeof types / sizeof *types; i++) {
        if (text_starts(type, types[i])) {
            return true;
        }
    }
    return false;
}

/* Has S3 such principals? */
static bool is_principal(const char *kind, const char *s)
{
    if (strcmp(kind, "AWS") == 0) {
        return is_asker(s);
    }
    if (strcmp(kind, "CanonicalUser") == 0) { /* 96: of CloudFront */
        return is_hex(s, 64) || is_hex(s, 96);
    }
    return strcmp(kind, "Service") != 0 || strcmp(s, "*") == 0 ||
           strstr(s, ".amazonaws.com") != NULL;
}

/* "*", an account (12 digits or its :root), or the ARN of one principal. */
static int read_aws(const struct reading *r, const char *s,
                    struct principal *out)
{
    size_t head = strlen(USER_ARN);

    if (strcmp(s, "*") == 0) {
        out->who = EVERYONE;
    } else if (strlen(s) == 12 && all_digits(s, 12)) {
        *out = (struct principal){ACCOUNT, mem_strdup(s)};
    } else if (strncmp(s, USER_ARN, head) == 0 && strlen(s) > head + 13 &&
               all_digits(s + head, 12) && s[head + 12] == ':') {
        const char *rest = s + head + 13;
        if (strcmp(rest, "root") == 0) {
            *out = (struct principal){ACCOUNT, mem_strndup(s + head, 12)};
        } else if (strpbrk(rest, "*?") == NULL && strchr(rest, '/') != NULL) {
            *out = (struct principal){PRINCIPAL, mem_strdup(s)};
        } else {
            return refuse(r, "Invalid principal in policy: \"%.80s\"", s);
        }
    } else if (text_starts(s, USER_ARN ":user/") && s[head + 6] != '\0' &&
               strpbrk(s, "*?") == NULL) {
        *out = (struct principal){PRINCIPAL, mem_strdup(s)}; /* no account */
    } else if (text_starts(s, STS_ARN) && strpbrk(s, "*?") == NULL) {
        *out = (struct principal){PRINCIPAL, mem_strdup(s)};
    } else {
        return refuse(r, "Invalid principal in policy: \"%.80s\"", s);
    }
    return 0;
}

static int read_principal_kind(const struct reading *r,
                               const struct json_node *kind,
                               struct statement *s)
{
    size_t count;
    const struct json_node *n = items_of(kind, &count);
    int rc = 0;

    if (count == 0) {
        return refuse(r, "%s", "Invalid principal in policy: it is empty");
    }
    s->principals = mem_realloc(
        s->principals, (s->principal_count + count) * sizeof *s->principals);
    for (; n != NULL && count > 0 && rc == 0; n = n->next, count--) {
        struct principal p = {NOBODY, NULL};
        if (n->kind != JSON_STRING) {
            return refuse(r, "%s", "Invalid principal in policy: not a string");
        }
        if (r->strict && !is_principal(kind->name, n->text)) {
            return refuse(r, "Invalid principal in policy: \"%.80s\"", n->text);
        }
        if (strcmp(kind->name, "AWS") == 0) {
            rc = read_aws(r, n->text, &p);
        } else if (strcmp(kind->name, "CanonicalUser") == 0) {
            p = (struct principal){CANONICAL, mem_strdup(n->text)};
        } else if (strcmp(kind->name, "Federated") == 0) {
            p = (struct principal){FEDERATED, mem_strdup(n->text)};
        } else if (strcmp(kind->name, "Service") != 0) {
            rc =
                refuse(r, "Invalid principal in policy: \"%.80s\"", kind->name);
        }
        if (rc == 0) {
            s->principals[s->principal_count++] = p;
        }
    }
    return rc;
}

static int read_principal(const struct reading *r, const struct json_node *n,
                          struct statement *s)
{
    int rc = 0;

    s->has_principal = true;
    if (n->kind == JSON_STRING && strcmp(n->text, "*") == 0) {
        s->principals = mem_alloc(sizeof *s->principals);
        s->principals[s->principal_count++] =
            (struct principal){EVERYONE, NULL};
        return 0;
    }
    if (n->kind != JSON_OBJECT || n->count == 0) {
        return refuse(r, "%s",
                      "Invalid principal in policy: neither \"*\" nor an "
                      "object");
    }
    for (const struct json_node *k = n->first; k != NULL && rc == 0;
         k = k->next) {
        rc = read_principal_kind(r, k, s);
    }
    return rc;
}

/* Returns all that condition_make is given, so that equal texts mean equal
 * conditions. Lengths keep values apart. The caller frees the text. */
static char *condition_text(const char *op, const struct json_node *k,
                            bool vars, uint32_t *hash)
{
    struct buf b = {0};
    size_t count;
    const struct json_node *n = items_of(k, &count);

    buf_printf(&b, "%d:%zu:%s%zu:%s", vars, strlen(op), op, strlen(k->name),
               k->name);
    for (; count > 0; count--, n = n->next) {
        buf_printf(&b, "%d:%zu:%s", (int)n->kind, strlen(n->text), n->text);
    }
    *hash = 0;
    for (size_t i = 0; i < b.len; i++) {
        *hash = pattern_hash_step(*hash, b.data[i]);
    }
    return (char *)buf_take(&b, &count);
}

static int share_condition(const struct reading *r, const char *op,
                           const struct json_node *k, size_t *out)
{
    struct iam_policy *p = r->policy;
    struct shared s = {0};
    int rc;

    s.text = condition_text(op, k, r->vars, &s.hash);
    for (size_t i = 0; i < p->shared_count; i++) {
        if (p->shared[i].hash == s.hash &&
            strcmp(p->shared[i].text, s.text) == 0) {
            free(s.text);
            *out = i;
            return 0;
        }
    }
    rc = condition_make(op, k->name, k, r->vars, &s.condition, r->err);
    if (rc != 0) {
        free(s.text);
        return rc;
    }
    p->shared =
        mem_realloc(p->shared, (p->shared_count + 1) * sizeof *p->shared);
    *out = p->shared_count;
    p->shared[p->shared_count++] = s;
    return 0;
}

static int read_conditions(const struct reading *r, const struct json_node *n,
                           struct statement *s)
{
    int rc = 0;

    if (n->kind != JSON_OBJECT) {
        return refuse(r, "%s", "is not an object");
    }
    for (const struct json_node *op = n->first; op != NULL; op = op->next) {
        if (op->kind != JSON_OBJECT) {
            return refuse(r, "\"%.80s\" is not an object", op->name);
        }
        for (const struct json_node *k = op->first; k != NULL; k = k->next) {
            size_t c;
            rc = share_condition(r, op->name, k, &c);
            if (rc != 0) {
                return err_wrap(r->err, rc, "%.80s.%.80s", op->name, k->name);
            }
            s->conditions =
                mem_realloc(s->conditions,
                            (s->condition_count + 1) * sizeof *s->conditions);
            s->conditions[s->condition_count++] = c;
        }
    }
    return 0;
}

static int read_element(const struct reading *r, const struct json_node *n,
                        struct statement *s, bool *has_effect)
{
    bool negated = strncmp(n->name, "Not", 3) == 0;
    const char *base = negated ? n->name + 3 : n->name;

    if (strcmp(n->name, "Sid") == 0) {
        return n->kind == JSON_STRING ? 0 : refuse(r, "%s", "is not a string");
    }
    if (strcmp(n->name, "Effect") == 0) {
        s->deny = strcmp(n->text, "Deny") == 0;
        *has_effect = true;
        return n->kind == JSON_STRING &&
                       (s->deny || strcmp(n->text, "Allow") == 0)
                   ? 0
                   : refuse(r, "Invalid effect: %.80s", n->text);
    }
    if (strcmp(n->name, "Condition") == 0) {
        return read_conditions(r, n, s);
    }
    if (strcmp(base, "Principal") == 0) {
        if (r->kind == IAM_IDENTITY) {
            return refuse(r, "%s", "is allowed only in bucket policies");
        }
        if (s->has_principal) {
            return refuse(r, "%s",
                          "Principal cannot be combined with NotPrincipal");
        }
        s->not_principal = negated;
        return read_principal(r, n, s);
    }
    if (strcmp(base, "Action") == 0 || strcmp(base, "Resource") == 0) {
        bool action = base[0] == 'A';
        struct patterns *p = action ? &s->actions : &s->resources;
        if (p->items != NULL) {
            return refuse(r, "%s",
                          "an element cannot be combined with its negated "
                          "form, such as Action with NotAction");
        }
        if (!action && r->kind == IAM_TRUST) {
            return refuse(r, "%s", "is not allowed in a role's trust policy");
        }
        p->negated = negated;
        return read_patterns(r, n, action, p);
    }
    return refuse(r, "%s", "Unknown field");
}

/* Can @action be done to what @resource names, the bucket or what is in it?
 * Both were checked. */
static bool can_be_done_to(const struct reading *r, const char *action,
                           const char *resource)
{
    const char *name = action + strlen("s3:");
    char behind;

    if (strcmp(action, "*") == 0 || strcmp(resource, "*") == 0 ||
        strpbrk(name, "*?") != NULL) {
        return true;
    }
    behind = resource[strlen(S3_ARN) + strlen(r->bucket)];
    return behind == '\0'  ? !s3_action_is_of_objects(name)
           : behind == '/' ? !s3_action_is_of_buckets(name)
                           : true;
}

/* Each action has a resource that it applies to. A statement that never comes
 * into effect is a mistake, which nobody would see of a Deny. */
static int check_applies(const struct reading *r, const struct json_node *n)
{
    const struct json_node *action = json_tree_member(n, "Action");
    const struct json_node *resources = json_tree_member(n, "Resource");
    size_t actions, count;

    if (!r->strict || action == NULL || resources == NULL) {
        return 0;
    }
    action = items_of(action, &actions);
    for (size_t i = 0; i < actions; i++, action = action->next) {
        const struct json_node *resource = items_of(resources, &count);
        bool any = false;
        for (size_t k = 0; k < count && !any; k++, resource = resource->next) {
            any = can_be_done_to(r, action->text, resource->text);
        }
        if (!any) {
            return refuse(r,
                          "Action does not apply to any resource(s) in "
                          "statement: %.80s",
                          action->text);
        }
    }
    return 0;
}

static int read_statement(const struct reading *r, const struct json_node *n,
                          struct statement *s)
{
    const char *missing = NULL;
    bool has_effect = false;

    if (n->kind != JSON_OBJECT) {
        return refuse(r, "%s", "is not an object");
    }
    for (const struct json_node *e = n->first; e != NULL; e = e->next) {
        int rc = read_element(r, e, s, &has_effect);
        if (rc != 0) {
            return err_wrap(r->err, rc, "%.80s", e->name);
        }
    }
    missing = !has_effect                                          ? "Effect"
              : s->actions.items == NULL                           ? "Action"
              : s->resources.items == NULL && r->kind != IAM_TRUST ? "Resource"
              : r->kind != IAM_IDENTITY && !s->has_principal       ? "Principal"
                                                                   : NULL;
    return missing == NULL ? check_applies(r, n)
                           : refuse(r, "Missing required field %s", missing);
}

static int read_version(struct reading *r, const struct json_node *n)
{
    if (n->kind == JSON_STRING && strcmp(n->text, "2012-10-17") == 0) {
        r->vars = true;
        return 0;
    }
    return n->kind == JSON_STRING && strcmp(n->text, "2008-10-17") == 0
               ? 0
               : refuse(r,
                        "Version: \"%.80s\" is neither 2012-10-17 nor "
                        "2008-10-17",
                        n->text);
}

/* The elements of the top; the version first, as it says how to read. */
static int read_top(struct reading *r, const struct json_node *root,
                    const struct json_node **statement)
{
    int rc = 0;

    if (root->kind != JSON_OBJECT) {
        return refuse(r, "%s", "the policy is not a JSON object");
    }
    for (const struct json_node *e = root->first; e != NULL && rc == 0;
         e = e->next) {
        if (strcmp(e->name, "Version") == 0) {
            rc = read_version(r, e);
        } else if (strcmp(e->name, "Statement") == 0) {
            *statement = e;
        } else if (strcmp(e->name, "Id") != 0) {
            rc = refuse(r, "%.80s: Unknown field", e->name);
        } else if (e->kind != JSON_STRING) {
            rc = refuse(r, "%s", "Id: is not a string");
        }
    }
    if (rc == 0 && (*statement == NULL || ((*statement)->kind == JSON_ARRAY &&
                                           (*statement)->count == 0))) {
        rc = refuse(r, "%s", "Missing required field Statement");
    }
    return rc;
}

/* 0: too many. */
static uint16_t key_of(struct iam_policy *p, const char *key)
{
    size_t i = 0;

    while (i < p->key_count && strcmp(p->keys[i], key) != 0) {
        i++;
    }
    if (i == KEYS_MAX) {
        return 0;
    }
    if (i == p->key_count) {
        p->keys[p->key_count++] = key;
    }
    return (uint16_t)(i + 1);
}

static struct sieve sieve_of(struct iam_policy *p, const struct statement *s)
{
    struct sieve v = {.key = 0};
    struct pattern_part part;
    const char *key;

    if (s->actions.count == 1 && !s->actions.negated) {
        part = pattern_head(&s->actions.items[0]);
        v.action = part.hash;
        v.action_len = part.len;
    }
    if (s->resources.count == 1 && !s->resources.negated) {
        const struct pattern *resource = &s->resources.items[0];
        part = pattern_head(resource);
        v.head = part.hash;
        v.head_len = part.len;
        part = pattern_tail(resource);
        v.tail = part.hash;
        v.tail_len = part.len;
        part = pattern_behind(resource, &key);
        v.behind = part.hash;
        v.behind_len = part.len;
        v.variable = key != NULL ? key_of(p, key) : 0;
    }
    if (s->condition_count > 0) {
        size_t first = s->conditions[0];
        v.condition = first < KNOWN_MAX ? (uint16_t)(first + 1) : 0;
        if (condition_is_exact(p->shared[first].condition, &key, &v.text)) {
            v.key = key_of(p, key);
        }
    }
    return v;
}

/* The first statement that applies decides, so the stronger come first. */
enum rank { RANK_DENY, RANK_ANY_OWNER, RANK_ALLOW, RANKS };

static enum rank rank_of(const struct statement *s)
{
    if (s->deny) {
        return RANK_DENY;
    }
    return s->any_owner ? RANK_ANY_OWNER : RANK_ALLOW;
}

static void put_denials_first(struct iam_policy *p)
{
    size_t n = 0;

    p->order = mem_calloc(p->count + 1, sizeof *p->order);
    p->sieves = mem_calloc(p->count + 1, sizeof *p->sieves);
    for (enum rank rank = RANK_DENY; rank < RANKS; rank++) {
        for (size_t i = 0; i < p->count; i++) {
            if (rank_of(&p->statements[i]) == rank) {
                p->sieves[n] = sieve_of(p, &p->statements[i]);
                p->order[n++] = &p->statements[i];
            }
        }
        p->denials = rank == RANK_DENY ? n : p->denials;
    }
}

/* The keys that the document names anywhere, in conditions or as variables. */
static uint64_t keys_named(const struct json_node *n)
{
    uint64_t keys = 0;

    if (n->name != NULL && strchr(n->name, ':') != NULL) {
        keys = action_key_bit(action_key_find(n->name));
    }
    for (const char *at = n->text; (at = strstr(at, "${")) != NULL;) {
        char name[IAM_PATTERN_MAX];
        size_t len = strcspn(at, " ,}");
        snprintf(name, sizeof name, "%.*s", (int)len - 2, at + 2);
        at += len;
        keys |= action_key_bit(action_key_find(name));
    }
    for (n = n->first; n != NULL; n = n->next) {
        keys |= keys_named(n);
    }
    return keys;
}

static char *label_of(const char *document, const struct json_node *statement,
                      size_t index)
{
    const struct json_node *sid = json_tree_member(statement, "Sid");
    struct buf b = {0};
    size_t len;

    if (document != NULL) {
        buf_printf(&b, "%s, ", document);
    }
    buf_printf(&b, "statement %zu", index + 1);
    if (sid != NULL && sid->text[0] != '\0') {
        buf_printf(&b, " (%s)", sid->text);
    }
    return (char *)buf_take(&b, &len);
}

/* The statements of one more document. They are freed even when half read. */
static int add_document(struct reading *r, const struct iam_text *text)
{
    size_t max = r->kind == IAM_RESOURCE ? IAM_RESOURCE_BYTES_MAX
                                         : IAM_IDENTITY_BYTES_MAX;
    struct iam_policy *p = r->policy;
    const struct json_node *n = NULL;
    struct json_tree *tree;
    size_t count;
    int rc;

    if (text->len > max) {
        return err_set(r->err, ERR_LIMIT, "the policy is longer than %zu bytes",
                       max);
    }
    rc = json_tree_read(text->p, text->len, &tree, r->err);
    if (rc != 0) {
        return err_wrap(r->err, rc, "Policies must be valid JSON");
    }
    p->asks |= keys_named(json_tree_root(tree));
    r->vars = false;
    rc = read_top(r, json_tree_root(tree), &n);
    if (rc == 0) {
        n = items_of(n, &count);
        p->statements = mem_realloc(p->statements,
                                    (p->count + count) * sizeof *p->statements);
        for (size_t i = 0; i < count && rc == 0; i++, n = n->next) {
            struct statement *s = &p->statements[p->count++];
            *s = (struct statement){.label = label_of(text->name, n, i)};
            rc = read_statement(r, n, s);
            s->any_owner =
                !s->deny && json_is_text(n, "Sid", IAM_SID_ANY_OWNER);
            if (rc != 0) {
                err_wrap(r->err, rc, "Statement[%zu]", i);
            }
        }
    }
    json_tree_free(tree);
    return rc;
}

static int read_all(struct reading *r, const struct iam_text *texts,
                    size_t count, struct iam_policy **out)
{
    int rc = 0;

    r->policy = mem_alloc(sizeof *r->policy);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = add_document(r, &texts[i]);
    }
    if (rc != 0) {
        iam_free(r->policy);
        return rc;
    }
    put_denials_first(r->policy);
    *out = r->policy;
    return 0;
}

int iam_read_all(enum iam_kind kind, const char *bucket,
                 const struct iam_text *texts, size_t count,
                 struct iam_policy **out, struct err *err)
{
    struct reading r = {.kind = kind, .bucket = bucket, .err = err};

    return read_all(&r, texts, count, out);
}

int iam_read_new(const char *bucket, struct iam_text there,
                 struct iam_text text, struct iam_policy **out, struct err *err)
{
    struct reading r = {.kind = IAM_RESOURCE, .bucket = bucket, .err = err};

    r.strict = there.p == NULL || there.len != text.len ||
               memcmp(there.p, text.p, text.len) != 0;
    return read_all(&r, &text, 1, out);
}

int iam_read(enum iam_kind kind, const char *bucket, const void *p, size_t len,
             struct iam_policy **out, struct err *err)
{
    const struct iam_text text = {p, len, NULL};

    return iam_read_all(kind, bucket, &text, 1, out, err);
}

uint64_t iam_asks(const struct iam_policy *p)
{
    return p != NULL ? p->asks : 0;
}

static void free_patterns(struct patterns *p)
{
    for (size_t i = 0; i < p->count; i++) {
        pattern_free(&p->items[i]);
    }
    free(p->items);
}

void iam_free(struct iam_policy *p)
{
    if (p == NULL) {
        return;
    }
    for (size_t i = 0; i < p->count; i++) {
        struct statement *s = &p->statements[i];
        for (size_t k = 0; k < s->principal_count; k++) {
            free(s->principals[k].id);
        }
        free(s->principals);
        free(s->label);
        free_patterns(&s->actions);
        free_patterns(&s->resources);
        free(s->conditions);
    }
    for (size_t i = 0; i < p->shared_count; i++) {
        condition_free(p->shared[i].condition);
        free(p->shared[i].text);
    }
    free(p->shared);
    free(p->statements);
    free(p->order);
    free(p->sieves);
    free(p);
}
