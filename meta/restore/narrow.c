#include "meta/restore/narrow.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "policy/acl.h"
#include "policy/iam.h"

#define EACH_ITEM(item, list)                                                \
    for (const struct json_node *item = json_tree_first(list); item != NULL; \
         item = json_tree_next(list, item))

static void take(struct command_bytes value, struct buf *out)
{
    buf_clear(out);
    if (value.len > 0) {
        buf_append(out, value.p, value.len);
    }
}

struct json_tree *narrow_parse(struct command_bytes text)
{
    struct json_tree *tree = NULL;

    return text.len > 0 && json_tree_read(text.p, text.len, &tree, NULL) == 0
               ? tree
               : NULL;
}

static void copy_node(struct json_writer *w, const char *name,
                      const struct json_node *n)
{
    if (n != NULL) {
        buf_append(json_write_value(w, name), n->raw, n->raw_len);
    }
}

/* ---- bucket policies ---- */

static bool is_same(const struct json_node *a, const struct json_node *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    if (a->kind != b->kind || a->count != b->count ||
        strcmp(a->text, b->text) != 0) {
        return false;
    }
    for (const struct json_node *m = a->first, *n = b->first; m != NULL;
         m = m->next, n = n->next) {
        if (!is_same(m, m->name != NULL ? json_tree_member(b, m->name) : n)) {
            return false;
        }
    }
    return true;
}

static bool is_listed(const struct json_node *list,
                      const struct json_node *item)
{
    EACH_ITEM (n, list) {
        if (is_same(n, item)) {
            return true;
        }
    }
    return false;
}

/* Of wildcards, it knows only a final star. */
static bool list_covers(const struct json_node *list, const char *pattern)
{
    EACH_ITEM (n, list) {
        if (strcmp(n->text, pattern) == 0 ||
            (text_ends(n->text, "*") &&
             strncmp(n->text, pattern, strlen(n->text) - 1) == 0)) {
            return true;
        }
    }
    return false;
}

static bool is_everyone(const struct json_node *n)
{
    return list_covers(n, "*") || list_covers(json_tree_member(n, "AWS"), "*");
}

/* Compares two values of Principal, Action or Resource. */
static bool covers(const struct json_node *wide, const struct json_node *part)
{
    if (wide == NULL || part == NULL) {
        return wide == part;
    }
    if (is_everyone(wide)) {
        return true;
    }
    if (part->kind == JSON_OBJECT) {
        for (const struct json_node *m = part->first; m != NULL; m = m->next) {
            if (!covers(json_tree_member(wide, m->name), m)) {
                return false;
            }
        }
        return true;
    }
    EACH_ITEM (n, part) {
        if (!list_covers(wide, n->text)) {
            return false;
        }
    }
    return true;
}

/* Writes what two such values share, and returns false if that is nothing. */
static bool write_shared(struct json_writer *w, const char *name,
                         const struct json_node *a, const struct json_node *b)
{
    const struct json_writer before = *w;
    const size_t len = w->out->len;
    bool any = false;

    if (covers(a, b) || covers(b, a)) {
        copy_node(w, name, covers(b, a) ? a : b);
        return true;
    }
    if (a != NULL && a->kind == JSON_OBJECT) {
        json_write_object(w, name);
        for (const struct json_node *m = a->first; m != NULL; m = m->next) {
            any |= write_shared(w, m->name, m, json_tree_member(b, m->name));
        }
    } else {
        json_write_array(w, name);
        EACH_ITEM (n, a) {
            if (list_covers(b, n->text)) {
                copy_node(w, NULL, n);
                any = true;
            }
        }
        EACH_ITEM (n, b) {
            if (list_covers(a, n->text) && !is_listed(a, n)) {
                copy_node(w, NULL, n);
                any = true;
            }
        }
    }
    json_write_end(w);
    if (!any) {
        *w = before;
        w->out->len = len;
    }
    return any;
}

enum { SCOPES = 3, LIMITS = 4 };
static const char *const scopes[SCOPES] = {"Principal", "Action", "Resource"};
static const char *const limits[LIMITS] = {"NotPrincipal", "NotAction",
                                           "NotResource", "Condition"};

static bool denies(const struct json_node *statement)
{
    return json_is_text(statement, "Effect", "Deny");
}

static bool has_any_owner(const struct json_node *statement)
{
    return json_is_text(statement, "Sid", IAM_SID_ANY_OWNER);
}

static bool statement_covers(const struct json_node *wide,
                             const struct json_node *part)
{
    bool all = denies(wide) == denies(part) &&
               (has_any_owner(wide) || !has_any_owner(part));

    for (size_t i = 0; i < SCOPES && all; i++) {
        all = covers(json_at(wide, scopes[i]), json_at(part, scopes[i]));
    }
    for (size_t i = 0; i < LIMITS && all; i++) {
        const struct json_node *limit = json_at(wide, limits[i]);
        all = limit == NULL || is_same(limit, json_at(part, limits[i]));
    }
    return all;
}

static bool is_covered(const struct json_node *statement,
                       const struct json_node *list)
{
    EACH_ITEM (s, list) {
        if (statement_covers(s, statement)) {
            return true;
        }
    }
    return false;
}

/* Returns true if the statements @a are known to allow no more than @b. */
static bool is_within(const struct json_node *a, const struct json_node *b)
{
    EACH_ITEM (s, a) {
        if (!denies(s) && !is_covered(s, b)) {
            return false;
        }
    }
    EACH_ITEM (s, b) {
        if (denies(s) && !is_covered(s, a)) {
            return false;
        }
    }
    return true;
}

static void write_shared_allow(struct json_writer *list,
                               const struct json_node *a,
                               const struct json_node *b)
{
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    bool shared = !denies(a) && !denies(b);

    if (has_any_owner(b) || !has_any_owner(a)) {
        copy_node(&w, "Sid", json_at(a, "Sid"));
    }
    json_write_text(&w, "Effect", "Allow");
    for (size_t i = 0; i < SCOPES && shared; i++) {
        shared = write_shared(&w, scopes[i], json_at(a, scopes[i]),
                              json_at(b, scopes[i]));
    }
    for (size_t i = 0; i < LIMITS && shared; i++) {
        const struct json_node *x = json_at(a, limits[i]),
                               *y = json_at(b, limits[i]);
        shared = x == NULL || y == NULL || is_same(x, y);
        copy_node(&w, limits[i], x != NULL ? x : y);
    }
    json_write_finish(&w);
    if (shared) {
        buf_append(json_write_value(list, NULL), text.data, text.len);
    }
    buf_free(&text);
}

static void merge_policies(const struct json_node *then,
                           const struct json_node *now, struct buf *out)
{
    const struct json_node *old = json_at(then, "Statement"),
                           *new = json_at(now, "Statement");
    struct json_writer w = json_write_start(out);
    size_t empty_len;

    copy_node(&w, "Version", json_at(then != NULL ? then : now, "Version"));
    json_write_array(&w, "Statement");
    empty_len = out->len;
    EACH_ITEM (s, old) {
        if (denies(s) || is_covered(s, new)) {
            copy_node(&w, NULL, s);
            continue;
        }
        EACH_ITEM (later, new) {
            write_shared_allow(&w, s, later);
        }
    }
    EACH_ITEM (s, new) {
        if (denies(s) && !is_covered(s, old)) {
            copy_node(&w, NULL, s);
        }
    }
    if (out->len == empty_len) {
        buf_clear(out);
        return;
    }
    json_write_end(&w);
    json_write_finish(&w);
}

void narrow_policy(struct command_bytes then, struct command_bytes now,
                   struct buf *out)
{
    struct json_tree *a = narrow_parse(then), *b = narrow_parse(now);
    const struct json_node *old = json_at(json_tree_root(a), "Statement");
    const struct json_node *new = json_at(json_tree_root(b), "Statement");

    if (is_within(old, new)) {
        take(then, out);
    } else if (is_within(new, old)) {
        take(now, out);
    } else {
        merge_policies(json_tree_root(a), json_tree_root(b), out);
        if (out->len > IAM_RESOURCE_BYTES_MAX) {
            take(then, out);
        }
    }
    json_tree_free(a);
    json_tree_free(b);
}

/* Returns true if each statement of @parts that has the effect of @denying is
 * covered by one of @wholes. The version decides what a variable means. */
static bool are_covered(const struct json_node *parts, bool denying,
                        const struct json_node *wholes)
{
    EACH_ITEM (part, parts) {
        const struct json_node *statements = json_at(part, "Statement");
        if (statements == NULL) {
            return false;
        }
        EACH_ITEM (s, statements) {
            bool has_variable = memchr(s->raw, '$', s->raw_len) != NULL;
            bool covered = denies(s) != denying;
            EACH_ITEM (whole, wholes) {
                covered |=
                    is_covered(s, json_at(whole, "Statement")) &&
                    (!has_variable || is_same(json_at(part, "Version"),
                                              json_at(whole, "Version")));
            }
            if (!covered) {
                return false;
            }
        }
    }
    return true;
}

bool narrow_is_within(const struct buf *a, const struct buf *b)
{
    struct json_tree *x = narrow_parse(bytes_of_buf(a)),
                     *y = narrow_parse(bytes_of_buf(b));
    bool within = x != NULL && y != NULL &&
                  are_covered(json_tree_root(x), false, json_tree_root(y)) &&
                  are_covered(json_tree_root(y), true, json_tree_root(x));

    json_tree_free(x);
    json_tree_free(y);
    return within;
}

bool narrow_allows_no_more(const char *policy, const struct buf *others)
{
    struct json_tree *x = json_tree_of(policy),
                     *y = narrow_parse(bytes_of_buf(others));
    bool within = x != NULL && y != NULL &&
                  are_covered(json_tree_root(x), false, json_tree_root(y));

    json_tree_free(x);
    json_tree_free(y);
    return within;
}

/* Returns one policy with the statements of all @policies. */
static struct json_tree *join_policies(const struct buf *policies,
                                       struct buf *text)
{
    struct json_tree *all = narrow_parse(bytes_of_buf(policies));
    struct json_writer w = json_write_start(text);

    json_write_text(&w, "Version", "2012-10-17");
    json_write_array(&w, "Statement");
    EACH_ITEM (policy, json_tree_root(all)) {
        EACH_ITEM (s, json_at(policy, "Statement")) {
            copy_node(&w, NULL, s);
        }
    }
    json_write_end(&w);
    json_write_finish(&w);
    json_tree_free(all);
    return narrow_parse(bytes_of_buf(text));
}

void narrow_identity_policies(const struct buf *a, const struct buf *b,
                              struct buf *out)
{
    struct buf a_text = {0}, b_text = {0};
    struct json_tree *x = join_policies(a, &a_text),
                     *y = join_policies(b, &b_text);

    merge_policies(json_tree_root(x), json_tree_root(y), out);
    json_tree_free(x);
    json_tree_free(y);
    buf_free(&a_text);
    buf_free(&b_text);
}

/* ---- public access blocks, as s3_public_access_judge writes them ---- */

static bool has_flag(struct command_bytes block, const char *flag)
{
    char *on = mem_printf("<%s>true<", flag);
    bool has =
        block.len > 0 && memmem(block.p, block.len, on, strlen(on)) != NULL;

    free(on);
    return has;
}

void narrow_public_access(struct command_bytes then, struct command_bytes now,
                          struct buf *out)
{
    static const char *const flags[] = {"BlockPublicAcls", "IgnorePublicAcls",
                                        "BlockPublicPolicy",
                                        "RestrictPublicBuckets"};
    bool added = false;

    buf_str(out,
            "<PublicAccessBlockConfiguration "
            "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        bool was = has_flag(then, flags[i]), is = has_flag(now, flags[i]);
        buf_printf(out, "<%s>%s</%s>", flags[i], was || is ? "true" : "false",
                   flags[i]);
        added |= is && !was;
    }
    buf_str(out, "</PublicAccessBlockConfiguration>");
    if (!added) {
        take(then, out);
    }
}

/* ---- ACLs ---- */

/* Returns the permissions that @acl gives to the grantee of @to. */
static unsigned granted(const struct acl *acl, const struct acl_grant *to)
{
    unsigned all = 0;

    for (size_t i = 0; i < acl->count; i++) {
        const struct acl_grant *g = &acl->grants[i];
        if (g->grantee == ACL_ALL_USERS ||
            (g->grantee == ACL_AUTHENTICATED_USERS &&
             to->grantee == ACL_USER) ||
            (g->grantee == to->grantee && strcmp(g->name, to->name) == 0)) {
            all |= g->permission;
        }
    }
    return all;
}

static void keep_bits(const struct acl_grant *g, unsigned bits, struct acl *out)
{
    for (unsigned bit = ACL_READ; bit <= ACL_WRITE_ACP; bit <<= 1) {
        if ((bits & bit) != 0 &&
            acl_add(out, bit, g->grantee, g->name, NULL) != 0) {
            break;
        }
    }
}

/* Returns false if some of @g is lost. */
static bool keep_grant(const struct acl_grant *g, const struct acl *now,
                       struct acl *out)
{
    unsigned left = g->permission & granted(now, g);

    if (left == g->permission || strcmp(g->name, out->owner) == 0) {
        return acl_add(out, g->permission, g->grantee, g->name, NULL) == 0;
    }
    keep_bits(g, left, out);
    return false;
}

void narrow_bucket_acl(struct command_bytes then, struct command_bytes now,
                       struct buf *out)
{
    struct acl old = {.count = 0}, new = {.count = 0}, both = {.count = 0};
    bool whole = true;

    if (then.len > 0 && acl_decode(then.p, then.len, &old, NULL) == 0 &&
        (now.len == 0 || acl_decode(now.p, now.len, &new, NULL) == 0)) {
        acl_begin(&both, old.owner);
        for (size_t i = 0; i < old.count; i++) {
            whole &= keep_grant(&old.grants[i], &new, &both);
        }
        /* A later grantee may have been one of a group that has lost access. */
        for (size_t i = 0; i < new.count && !whole; i++) {
            struct acl_grant g = new.grants[i];
            g.permission &= ~granted(&both, &g);
            if (g.permission != 0 && strcmp(g.name, old.owner) != 0) {
                keep_bits(&g, g.permission & granted(&old, &g), &both);
            }
        }
    }
    if (whole) {
        take(then, out);
    } else if (now.len > 0) {
        acl_encode(&both, out);
    }
    acl_free(&old);
    acl_free(&new);
    acl_free(&both);
}

/* Returns the ACL in @attrs, which can be only the first attribute
 * (store/documents/s3_attrs.h), and leaves @in behind it. */
static struct command_bytes read_acl(struct command_bytes attrs,
                                     struct wire_reader *in)
{
    struct command_bytes acl = {.len = 0};
    char *name;

    wire_init(in, attrs.p, attrs.len);
    get_u8(in);
    name = get_text(in, attrs.len);
    if (name != NULL && strcmp(name, NARROW_ACL_ATTRIBUTE) == 0) {
        acl.p = get_blob(in, attrs.len, &acl.len);
    }
    free(name);
    return acl;
}

void narrow_object_acl(struct command_bytes then, struct command_bytes now,
                       struct buf *out)
{
    struct wire_reader rest, later;
    const struct command_bytes old = read_acl(then, &rest);
    struct buf acl = {0};

    if (old.p == NULL) {
        take(then, out);
        return;
    }
    narrow_bucket_acl(old, read_acl(now, &later), &acl);
    put_bytes(out, then.p, 1); /* the version */
    if (acl.len > 0) {
        put_text(out, NARROW_ACL_ATTRIBUTE);
        put_blob(out, acl.data, acl.len);
    }
    put_bytes(out, rest.p, rest.left);
    buf_free(&acl);
}
