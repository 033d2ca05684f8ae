#include "store/identity/minio_parts.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/command/command.h"
#include "policy/iam_record.h"
#include "policy/iam_statement.h"
#include "store/identity/minio_policy.h"

#define DIGEST_BYTES 16
#define SPARE_BYTES 256 /* of a record, for its id and its state */
#define HEAD "{\"Version\":\"2012-10-17\",\"Statement\":["
#define ALLOWS_NOTHING HEAD MINIO_POLICY_NOTHING "]}"

/* ---- grants ---- */

struct grants {
    struct json_tree *tree;
    size_t count;
    struct grant {
        const struct json_node *statement;
        const struct json_node *list, *resource; /* NULL without a list */
        uint64_t owners;
    } * items;
};

static void add_grant(struct grants *g, struct grant grant)
{
    g->items = array_grow(g->items, g->count, sizeof *g->items);
    g->items[g->count++] = grant;
}

/* The result borrows @policy. What is no policy has no grants. */
static struct grants grants_of(const char *policy)
{
    struct grants g = {.tree = NULL};

    if (json_tree_read(policy, strlen(policy), &g.tree, NULL) != 0) {
        return g;
    }
    JSON_EACH (s, iam_statement_list(json_tree_root(g.tree)), "") {
        const struct json_node *list = json_tree_member(s, "Resource");
        if (json_first(list, "") == NULL) {
            add_grant(&g, (struct grant){.statement = s});
        }
        JSON_EACH (resource, list, "") {
            add_grant(&g, (struct grant){s, list, resource, 0});
        }
    }
    return g;
}

static void grants_free(struct grants *g)
{
    json_tree_free(g->tree);
    free(g->items);
}

/* Returns the length of the statement's text before its resources. A
 * translation has nothing behind them. */
static size_t head_len(const struct grant *g)
{
    return g->list != NULL ? (size_t)(g->list->raw - g->statement->raw)
                           : g->statement->raw_len;
}

static bool has_grant(const struct grants *all, const struct grant *wanted)
{
    size_t len = head_len(wanted);

    for (size_t i = 0; i < all->count; i++) {
        const struct grant *g = &all->items[i];
        if (head_len(g) == len && (g->list == NULL) == (wanted->list == NULL) &&
            (g->list == NULL ||
             strcmp(g->resource->text, wanted->resource->text) == 0) &&
            memcmp(g->statement->raw, wanted->statement->raw, len) == 0) {
            return true;
        }
    }
    return false;
}

static void end_statement(const struct grant *last, struct buf *out)
{
    const struct json_node *s = last->statement;

    if (last->list != NULL) {
        const char *rest = last->list->raw + last->list->raw_len;
        buf_char(out, ']');
        buf_append(out, rest, (size_t)(s->raw + s->raw_len - rest));
    }
}

static void put_policy(const struct grants *all, struct buf *out)
{
    CHECK(all->count > 0);
    buf_str(out, HEAD);
    for (size_t i = 0; i < all->count; i++) {
        const struct grant *g = &all->items[i];
        bool begins = i == 0 || g[-1].statement != g->statement;
        buf_str(out, i > 0 ? "," : "");
        if (begins) {
            buf_append(out, g->statement->raw, head_len(g));
        }
        if (g->list != NULL) {
            buf_str(out, begins ? "[" : "");
            buf_append(out, g->resource->raw, g->resource->raw_len);
        }
        if (i + 1 == all->count || g[1].statement != g->statement) {
            end_statement(g, out);
        }
    }
    buf_str(out, "]}");
}

/* ---- descriptions ---- */

struct parts {
    char *text; /* which @names point into */
    size_t count;
    const char *names[MINIO_PARTS_MAX];
    struct grants grants;
};

static void parts_free(struct parts *p)
{
    free(p->text);
    grants_free(&p->grants);
}

static bool read_owners(char *text, struct grants *grants)
{
    size_t i = 0;

    for (const char *number; (number = strsep(&text, ".")) != NULL; i++) {
        size_t digits = strspn(number, "0123456789abcdef");
        if (i == grants->count || digits == 0 || digits > MINIO_PARTS_MAX / 4 ||
            number[digits] != '\0') {
            return false;
        }
        grants->items[i].owners = strtoull(number, NULL, 16);
    }
    return i == grants->count;
}

/* Returns false if @description does not fit @policy. Free @out in any case. */
static bool parts_read(const char *policy, const char *description,
                       struct parts *out)
{
    char *owners, *names;

    *out = (struct parts){.text = mem_strdup(description),
                          .grants = grants_of(policy)};
    owners = out->text;
    names = strsep(&owners, " ");
    while (names != NULL && out->count < MINIO_PARTS_MAX) {
        out->names[out->count++] = strsep(&names, ",");
    }
    return names == NULL && owners != NULL && read_owners(owners, &out->grants);
}

static void put_description(const struct parts *p, struct buf *out)
{
    for (size_t i = 0; i < p->count; i++) {
        buf_printf(out, "%s%s", i > 0 ? "," : "", p->names[i]);
    }
    for (size_t i = 0; i < p->grants.count; i++) {
        buf_printf(out, "%c%" PRIx64, i > 0 ? '.' : ' ',
                   p->grants.items[i].owners);
    }
}

static void add_part(struct parts *p, const struct json_node *policies,
                     const char *name)
{
    struct buf alone = {0};
    struct grants own;
    bool dropped = false;

    minio_policy_join(policies, name, &alone, &dropped, &(struct err){{0}});
    own = grants_of(alone.len > 0 ? (const char *)alone.data : "");
    for (size_t i = 0; i < p->grants.count; i++) {
        if (has_grant(&own, &p->grants.items[i])) {
            p->grants.items[i].owners |= (uint64_t)1 << p->count;
        }
    }
    p->names[p->count++] = name;
    grants_free(&own);
    buf_free(&alone);
}

void minio_parts_describe(const struct json_node *policies, const char *names,
                          const char *joined, struct buf *out)
{
    struct parts p = {.text = mem_strdup(names), .grants = grants_of(joined)};
    struct buf text = {0};
    char *rest = p.text;
    const char *name;

    while ((name = strtok_r(rest, ", ", &rest)) != NULL &&
           p.count < MINIO_PARTS_MAX) {
        add_part(&p, policies, name);
    }
    put_description(&p, &text);
    if (name == NULL && p.count > 0 &&
        text.len <= MINIO_PARTS_DESCRIPTION_MAX) {
        buf_append(out, text.data, text.len);
    }
    buf_free(&text);
    parts_free(&p);
}

/* ---- the record ---- */

/* Appends what precedes the description of @policy in @record's entry. */
static void put_marks(const struct iam_record *record, const char *policy,
                      struct buf *out)
{
    const char *rights = iam_list_find(&record->about, IAM_IMPORTED_RIGHTS);
    uint8_t sum[DIGEST_MAX];
    char hex[2 * DIGEST_BYTES + 1];

    digest_of(DIGEST_SHA256, policy, strlen(policy), sum);
    buf_printf(out, "%s %s ", rights != NULL ? rights : "",
               text_hex(sum, DIGEST_BYTES, hex));
}

/* Returns the description that the last import has recorded, or NULL. */
static const char *recorded(const struct iam_record *record)
{
    const char *entry = iam_list_find(&record->about, IAM_IMPORTED_PARTS);
    const char *rights = iam_list_find(&record->about, IAM_IMPORTED_RIGHTS);
    size_t marks_len;

    if (entry == NULL || rights == NULL || !text_starts(entry, rights)) {
        return NULL;
    }
    marks_len = strlen(rights) + 2 * DIGEST_BYTES + 2;
    return strlen(entry) > marks_len ? entry + marks_len : NULL;
}

/* Returns false unless the inline policy is the one that was described. Free
 * @out in any case. */
static bool parts_in_force(const struct iam_record *record, struct parts *out)
{
    const char *own = iam_list_find(&record->policies, IAM_DEFAULT);
    const char *description = recorded(record);
    struct buf marks = {0};
    bool same;

    *out = (struct parts){.count = 0};
    if (own == NULL || description == NULL) {
        return false;
    }
    put_marks(record, own, &marks);
    same = text_starts(iam_list_find(&record->about, IAM_IMPORTED_PARTS),
                       (const char *)marks.data);
    buf_free(&marks);
    return same && parts_read(own, description, out);
}

static void put_entry(struct iam_record *record, const char *policy,
                      const struct parts *p)
{
    struct buf entry = {0};

    put_marks(record, policy, &entry);
    put_description(p, &entry);
    iam_list_put(&record->about, IAM_IMPORTED_PARTS, (char *)entry.data);
    buf_free(&entry);
}

static bool has_detached_part(const char *description)
{
    return description[0] == ',' || description[0] == ' ' ||
           strstr(description, ",,") != NULL ||
           strstr(description, ", ") != NULL;
}

bool minio_parts_are_news(const struct iam_record *record,
                          const char *description)
{
    const char *known = recorded(record);

    return known == NULL ||
           (!has_detached_part(known) && strcmp(known, description) != 0);
}

int minio_parts_record(struct iam_record *record, const char *policy,
                       const char *description, struct err *err)
{
    struct buf stored = {0};
    struct parts p;
    size_t len = strlen(description);
    bool fits = parts_read(policy, description, &p) &&
                len <= MINIO_PARTS_DESCRIPTION_MAX &&
                text_utf8(description, len);

    if (fits) {
        put_entry(record, policy, &p);
        iam_record_write(record, &stored);
    }
    if (stored.len + SPARE_BYTES > META_USER_POLICY_MAX) {
        iam_list_remove(&record->about, IAM_IMPORTED_PARTS);
    }
    buf_free(&stored);
    parts_free(&p);
    return fits ? 0
                : err_set(err, ERR_BAD_INPUT,
                          "parts: does not describe the policy");
}

enum minio_parts minio_parts_of(const struct iam_record *record,
                                struct iam_list *names)
{
    const char *own = iam_list_find(&record->policies, IAM_DEFAULT);
    struct parts p;
    bool named = parts_in_force(record, &p);

    for (size_t i = 0; named && names != NULL && i < p.count; i++) {
        if (p.names[i][0] != '\0') {
            iam_list_put(names, p.names[i], "");
        }
    }
    parts_free(&p);
    if (named) {
        return MINIO_PARTS_NAMED;
    }
    /* With a description that does not fit, the policy was replaced here. */
    return own != NULL && strcmp(own, ALLOWS_NOTHING) != 0 &&
                   iam_list_find(&record->about, IAM_IMPORTED) != NULL &&
                   recorded(record) == NULL
               ? MINIO_PARTS_UNNAMED
               : MINIO_PARTS_NONE;
}

static uint64_t bits_of(const struct parts *p, const char *name)
{
    uint64_t bits = 0;

    for (size_t i = 0; i < p->count && name[0] != '\0'; i++) {
        bits |= (uint64_t)(strcmp(p->names[i], name) == 0) << i;
    }
    return bits;
}

bool minio_parts_have(const struct iam_record *record, const char *name)
{
    struct parts p;
    bool found = parts_in_force(record, &p) && bits_of(&p, name) != 0;

    parts_free(&p);
    return found;
}

/* Returns false if @p has no part @name. */
static bool drop_part(struct parts *p, const char *name)
{
    uint64_t dropped = bits_of(p, name);
    size_t kept = 0;

    for (size_t i = 0; i < p->count; i++) {
        if ((dropped >> i & 1) != 0) {
            p->names[i] = "";
        }
    }
    for (size_t i = 0; i < p->grants.count; i++) {
        struct grant g = p->grants.items[i];
        g.owners &= ~dropped;
        if (g.owners != 0) {
            p->grants.items[kept++] = g;
        }
    }
    p->grants.count = kept;
    if (kept == 0) {
        grants_free(&p->grants);
        p->grants = grants_of(ALLOWS_NOTHING);
    }
    return dropped != 0;
}

static void store_parts(struct iam_record *record, const struct parts *p)
{
    struct buf policy = {0};

    put_policy(&p->grants, &policy);
    put_entry(record, (char *)policy.data, p);
    iam_list_put(&record->policies, IAM_DEFAULT, (char *)policy.data);
    buf_free(&policy);
}

bool minio_parts_detach(struct iam_record *record, const char *name)
{
    struct parts p;
    bool found = parts_in_force(record, &p) && drop_part(&p, name);

    if (found) {
        store_parts(record, &p);
    }
    parts_free(&p);
    return found;
}

/* Returns the grants of the part @name, which borrow from @p. */
static struct grants grants_of_part(const struct parts *p, const char *name)
{
    uint64_t bits = bits_of(p, name);
    struct grants own = {.tree = NULL};

    for (size_t i = 0; i < p->grants.count; i++) {
        if ((p->grants.items[i].owners & bits) != 0) {
            add_grant(&own, p->grants.items[i]);
        }
    }
    return own;
}

static bool has_grants(const struct grants *all, const struct grants *wanted)
{
    for (size_t i = 0; i < wanted->count; i++) {
        if (!has_grant(all, &wanted->items[i])) {
            return false;
        }
    }
    return true;
}

bool minio_parts_hand_over(struct iam_record *record, const char *name,
                           const char *policy)
{
    struct parts p;
    bool named = parts_in_force(record, &p);
    struct grants own = grants_of_part(&p, name), attached = grants_of(policy);
    bool covered = named && has_grants(&attached, &own);

    grants_free(&own);
    grants_free(&attached);
    parts_free(&p);
    return covered && minio_parts_detach(record, name);
}

bool minio_parts_differ(const struct iam_record *record, const char *name,
                        const char *policy)
{
    struct parts p;
    bool found = parts_in_force(record, &p) && bits_of(&p, name) != 0;
    struct grants own = grants_of_part(&p, name), other = grants_of(policy);
    /* Beside other parts, one that allows nothing has no grant at all. */
    bool same =
        has_grants(&other, &own) &&
        (has_grants(&own, &other) || strcmp(policy, ALLOWS_NOTHING) == 0);

    grants_free(&own);
    grants_free(&other);
    parts_free(&p);
    return found && !same;
}

void minio_parts_empty(struct iam_record *record, const char *name)
{
    struct parts p;
    bool named = parts_in_force(record, &p);
    struct grants own = grants_of_part(&p, name);

    /* The name gets a new place. The empty one that it leaves keeps a repeated
     * import from replacing the description. */
    if (named && own.count > 0 && drop_part(&p, name)) {
        if (p.count < MINIO_PARTS_MAX) {
            p.names[p.count++] = name;
        }
        store_parts(record, &p);
    }
    grants_free(&own);
    parts_free(&p);
}
