/* Keeps a user, group, role, managed policy or bucket from changing its meaning
 * when it merges with a namesake, which another cluster has made on its own. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/iam_record.h"
#include "store/identity/iam_merge.h"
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
    /* A policy can read a role's tags as aws:PrincipalTag. */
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

/* Returns why @own must not give way to @theirs, or NULL. */
static const char *find_obstacle(const struct site_item *own,
                                 const struct site_item *theirs)
{
    const char *noun = noun_of(own->name), *why = NULL;
    bool is_user = strcmp(noun, "user") == 0;
    bool has_arn = strchr(site_subject(own), '/') != NULL &&
                   (is_user || strcmp(noun, "role") == 0);
    struct iam_record here = {.path = ""}, there = {.path = ""};

    read_record(own, &here);
    read_record(theirs, &there);
    if (has_arn && strcmp(here.path, there.path) != 0) {
        why =
            "has different paths in the two clusters, so a policy that names "
            "it would no longer apply; make them the same, or give one "
            "another name";
    } else if (is_user && lifts_a_block(&here, &there)) {
        why =
            "is disabled or has inactive keys here, but not in the other "
            "cluster; delete those keys, disable it there too, or give one "
            "another name";
    } else if (!is_user && !grant_the_same(own, theirs)) {
        why =
            "grants different rights in the two clusters; make its policies "
            "and any tags of a role the same in both, or give one another name";
    }
    iam_record_free(&here);
    iam_record_free(&there);
    return why;
}

int site_judge_namesake(const struct site_item *own,
                        const struct site_item *theirs, struct err *err)
{
    enum site_kind kind = site_kind_of(own->name);
    const char *slash = strrchr(own->name, '/');
    const char *why = kind == SITE_USER || kind == SITE_GROUP
                          ? find_obstacle(own, theirs)
                          : NULL;

    if (why == NULL) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION, "the %s %s %s", noun_of(own->name),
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
        char *bucket;
        if (site_kind_of(setting) != SITE_SETTING ||
            site_digest(site_find(here, setting)) ==
                site_digest(site_find(there, setting))) {
            continue;
        }
        site_split_name(setting, &name);
        text_u64(name.at[2], &kind);
        bucket = mem_printf("bucket\n%s\n%s", name.at[0], name.at[1]);
        if (kind != META_CONFIG_TAGGING && site_find(here, bucket) != NULL &&
            site_digest(site_find(there, bucket)) != 0) {
            rc = err_set(err, ERR_PRECONDITION,
                         "bucket %s: its setting %s differs between the two "
                         "clusters; make it the same in both first",
                         name.at[0], setting_name(kind));
        }
        free(bucket);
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
