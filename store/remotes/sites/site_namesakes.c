/* Keeps a user, group, role, managed policy or bucket from changing its meaning
 * when it merges with a namesake, which another cluster has made on its own. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/tables/users/command_account.h"
#include "meta/tables/users/revocation.h"
#include "policy/iam_record.h"
#include "store/documents/owner_id.h"
#include "store/identity/access.h"
#include "store/identity/iam_merge.h"
#include "store/identity/key_terms.h"
#include "store/remotes/sites/site_owners.h"
#include "store/remotes/sites/site_state.h"

/* The spaces in a document make no difference. */
static void add_document(const char *text, struct buf *out)
{
    struct json_tree *tree = text != NULL ? json_tree_of(text) : NULL;
    const struct json_node *root = json_tree_root(tree);
    char *plain = root != NULL ? json_merge_text(root) : NULL;

    if (text != NULL && text[0] != '\0') {
        buf_printf(out, "%s\n", plain != NULL ? plain : text);
    }
    free(plain);
    json_tree_free(tree);
}

static void add_record(const struct iam_record *r, struct buf *out)
{
    for (size_t i = 0; i < r->policies.count; i++) {
        add_document(r->policies.entries[i].text, out);
    }
    for (size_t i = 0; i < r->attached.count; i++) {
        buf_printf(out, "%s\n", r->attached.entries[i].name);
    }
    /* A policy can read the tags as aws:PrincipalTag. */
    for (size_t i = 0; i < r->about.count; i++) {
        const struct iam_entry *e = &r->about.entries[i];
        if (text_starts(e->name, IAM_TAG)) {
            buf_printf(out, "%s\n%s\n", e->name, e->text);
        }
    }
    add_document(iam_list_find(&r->about, IAM_TRUST_POLICY), out);
    buf_str(out, iam_record_is_disabled(r) ? IAM_DISABLED : "");
}

/* Writes what @holder grants to @out, without its id and its times. */
static void describe_rights(const struct site_item *holder, struct buf *out)
{
    struct iam_record record = {.path = ""};
    struct buf json = {0};
    const char *text = site_record_import(holder, &json);

    buf_char(out, '+');
    if (strchr(site_subject(holder), '/') == NULL ||
        !iam_record_try(text, strlen(text), &record)) {
        add_document(text, out);
    } else if (strstr(holder->name, "/" IAM_POLICY) != NULL) {
        add_document(iam_record_document(&record), out);
    } else {
        add_record(&record, out);
    }
    iam_record_free(&record);
    buf_free(&json);
}

static const char *noun_of(const char *name)
{
    if (site_kind_of(name) == SITE_GROUP) {
        return "group";
    }
    if (strstr(name, "/" IAM_ROLE) != NULL) {
        return "role";
    }
    return strstr(name, "/" IAM_POLICY) != NULL ? "policy" : "user";
}

static bool grant_the_same(const struct site_item *a, const struct site_item *b)
{
    struct buf first = {0}, second = {0};
    bool same;

    describe_rights(a, &first);
    describe_rights(b, &second);
    same = first.len == second.len &&
           memcmp(first.data, second.data, first.len) == 0;
    buf_free(&first);
    buf_free(&second);
    return same;
}

/* An account with a plain policy gives an empty record. */
static void read_record(const struct site_item *holder, struct iam_record *out)
{
    struct buf json = {0};
    const char *text = site_record_import(holder, &json);

    iam_record_try(text, strlen(text), out);
    buf_free(&json);
}

static bool lifts_a_block(const struct iam_record *own,
                          const struct iam_record *theirs)
{
    return !iam_list_has_all(&theirs->inactive, &own->inactive) ||
           (iam_record_is_disabled(own) && !iam_record_is_disabled(theirs));
}

/* Returns true if @items give @user a thing of this @kind that @other lack. */
static bool has_further(enum site_kind kind, const struct site_item *user,
                        const struct site_items *items,
                        const struct site_items *other)
{
    for (size_t i = 0; i < items->count; i++) {
        const struct site_item *item = &items->list[i];
        if (site_kind_of(item->name) == kind && site_exists(item) &&
            revocation_user_of(item, items) == site_find(items, user->name) &&
            !site_exists(site_find(other, item->name))) {
            return true;
        }
    }
    return false;
}

bool site_gains_rights(const struct site_item *old,
                       const struct site_items *old_items,
                       const struct site_item *next,
                       const struct site_items *next_items)
{
    return !grant_the_same(old, next) ||
           has_further(SITE_MEMBER, next, next_items, old_items);
}

/* Writes the text by which a bucket's policy names @user. */
static void write_principal(const struct site_item *user, const char *path,
                            const struct site_items *items, struct buf *out)
{
    const char *name = site_subject(user), *slash = strchr(name, '/');
    char owner[OWNER_NAME_SIZE], account[13];

    if (slash != nullptr) {
        buf_printf(out, ":user%s%s\"", path, slash + 1);
        return;
    }
    owner_name(name, site_epoch(site_find_note(items, SITE_ACCOUNT, name)),
               owner);
    access_account(owner, account);
    buf_str(out, account);
}

static bool has_bucket_of(const struct site_items *items,
                          const struct site_item *item)
{
    struct site_fields name;

    site_split_name(item->name, &name);
    char *id = mem_printf("%s\n%s", name.at[0], name.at[1]);
    bool has = site_exists(site_find_note(items, SITE_BUCKET, id));

    free(id);
    site_fields_free(&name);
    return has;
}

/* Returns true if a bucket that only @items have belongs to @user, or names it,
 * and keys that only @other have would gain by that. */
static bool has_further_bucket(const struct site_item *user, const char *path,
                               const struct site_items *items,
                               const struct site_items *other)
{
    [[gnu::cleanup(buf_free)]] struct buf principal = {}, opener = {};
    const char *name = site_subject(user);

    write_principal(user, path, items, &principal);
    buf_printf(&opener, "\"%s\"", name);
    for (size_t i = 0; i < items->count; i++) {
        const struct site_item *item = &items->list[i];
        enum site_kind kind = site_kind_of(item->name);
        const struct buf *mention = kind == SITE_RULES ? &opener : &principal;
        if (kind < SITE_BUCKET || kind > SITE_RULES || !site_exists(item) ||
            has_bucket_of(other, item)) {
            continue;
        }
        if (kind == SITE_BUCKET
                ? strcmp(strrchr(item->name, '\n') + 1, name) == 0
                : strstr(site_text(item), (const char *)mention->data) !=
                      nullptr) {
            return has_further(SITE_KEY, user, other, items);
        }
    }
    return false;
}

/* One of two namesakes, among the items of its cluster. */
struct side {
    const struct site_item *item;
    const struct site_items *items;
    struct iam_record record;
};

static bool is_same_account(const struct side *a, const struct side *b)
{
    const char *name = site_subject(a->item),
               tenant = '0' + META_ACCOUNT_TENANT;
    const struct site_item *first =
        site_find_note(a->items, SITE_ACCOUNT, name);
    const struct site_item *second =
        site_find_note(b->items, SITE_ACCOUNT, name);

    return site_epoch(first) == site_epoch(second) &&
           (site_text(first)[0] == tenant) == (site_text(second)[0] == tenant);
}

/* Returns why @own must not give way to @theirs, or NULL. */
static const char *find_obstacle(const struct side *own,
                                 const struct side *theirs)
{
    const char *noun = noun_of(own->item->name), *path = own->record.path;
    bool is_user = strcmp(noun, "user") == 0;

    if (strchr(site_subject(own->item), '/') != NULL &&
        (is_user || strcmp(noun, "role") == 0) &&
        strcmp(path, theirs->record.path) != 0) {
        return "has different paths in the two clusters, so a policy that "
               "names it would no longer apply; make them the same";
    }
    if (is_user && lifts_a_block(&own->record, &theirs->record)) {
        return "is disabled or has inactive keys here, but not in the other "
               "cluster; delete those keys, disable it there too";
    }
    if (site_gains_rights(own->item, own->items, theirs->item, theirs->items) ||
        has_further(SITE_MEMBER, own->item, own->items, theirs->items)) {
        return "grants different rights in the two clusters; make its "
               "policies, groups and tags the same in both";
    }
    if (is_user && !is_same_account(own, theirs)) {
        return "is an account of another kind or id in the other cluster; "
               "remove one";
    }
    if (is_user &&
        (has_further_bucket(own->item, path, own->items, theirs->items) ||
         has_further_bucket(own->item, path, theirs->items, own->items))) {
        return "has rights in a bucket of only one cluster, and other keys in "
               "the second; remove those keys";
    }
    return NULL;
}

/* Writes what restricts the @key, without its labels. */
static void describe_terms(const struct site_item *key, struct buf *out)
{
    struct key_terms terms = {};
    struct site_fields value;

    site_split_value(&key->value, 3, &value);
    if (key_terms_read(value.at[2], &terms, &(struct err){}) != 0) {
        buf_str(out, value.at[2]);
    }
    buf_printf(out, "%d %llu ", terms.disabled,
               (unsigned long long)terms.expires_ms);
    add_document(terms.policy, out);
    key_terms_free(&terms);
    site_fields_free(&value);
}

static int validate_key(const struct site_item *own,
                        const struct site_item *theirs, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf here = {}, there = {};

    describe_terms(own, &here);
    describe_terms(theirs, &there);
    if (strcmp((const char *)here.data, (const char *)there.data) == 0) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "access key %s has another policy, expiry or state in the "
                   "other cluster; remove it from one",
                   site_subject(own));
}

int site_validate_namesake(const struct site_item *own,
                           const struct site_items *here,
                           const struct site_item *theirs,
                           const struct site_items *there, struct err *err)
{
    enum site_kind kind = site_kind_of(own->name);
    const char *slash = strrchr(own->name, '/'), *why;
    struct side first = {own, here, {}}, second = {theirs, there, {}};

    if (kind != SITE_USER && kind != SITE_GROUP) {
        return kind == SITE_KEY ? validate_key(own, theirs, err) : 0;
    }
    read_record(own, &first.record);
    read_record(theirs, &second.record);
    why = find_obstacle(&first, &second);
    iam_record_free(&first.record);
    iam_record_free(&second.record);
    if (why == NULL) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "the %s %s %s, or give one another name", noun_of(own->name),
                   slash != NULL ? slash + 1 : site_subject(own), why);
}

bool site_keep_blocks(const char *own, const char *theirs, uint64_t now_ms,
                      struct buf *out)
{
    struct iam_record here = {.path = ""}, there = {.path = ""};
    bool keeps = iam_record_try(own, strlen(own), &here) &&
                 iam_record_try(theirs, strlen(theirs), &there) &&
                 strcmp(here.id, there.id) != 0 && lifts_a_block(&here, &there);

    for (size_t i = 0; keeps && i < here.inactive.count; i++) {
        iam_list_put(&there.inactive, here.inactive.entries[i].name, "");
    }
    if (keeps && iam_record_is_disabled(&here)) {
        iam_list_put(&there.about, IAM_DISABLED,
                     iam_list_find(&here.about, IAM_DISABLED));
    }
    if (keeps) {
        iam_merge_write(&there, theirs, now_ms, out);
    }
    iam_record_free(&here);
    iam_record_free(&there);
    return keeps;
}

/* ---- buckets ---- */

static const char *setting_name(uint64_t kind)
{
    switch (kind) {
#define X(name, value) \
    case value:        \
        return #name;
        META_CONFIG_TABLE(X)
#undef X
        default:
            return "(unknown to this version)";
    }
}

static int judge_settings(const struct site_items *here,
                          const struct site_items *there,
                          const struct site_items *of, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < of->count && rc == 0; i++) {
        const char *setting = of->list[i].name;
        struct site_fields name;
        uint64_t kind = 0;
        if (site_kind_of(setting) != SITE_SETTING ||
            site_digest(site_find(here, setting)) ==
                site_digest(site_find(there, setting))) {
            continue;
        }
        site_split_name(setting, &name);
        text_u64(name.at[2], &kind);
        if (kind != META_CONFIG_TAGGING && has_bucket_of(here, &of->list[i]) &&
            has_bucket_of(there, &of->list[i])) {
            rc = err_set(err, ERR_PRECONDITION,
                         "bucket %s: its setting %s differs between the two "
                         "clusters; make it the same in both first",
                         name.at[0], setting_name(kind));
        }
        site_fields_free(&name);
    }
    return rc;
}

/* A bucket that both clusters have must have the same settings in both, apart
 * from its tags. One's lifecycle rules or policy would otherwise delete or
 * publish the other's objects. */
int site_judge_settings(const struct site_items *here,
                        const struct site_items *there, struct err *err)
{
    int rc = judge_settings(here, there, here, err);

    return rc == 0 ? judge_settings(here, there, there, err) : rc;
}
