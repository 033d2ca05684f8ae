/* Compares what the groups, roles and managed policies of two clusters grant,
 * before they join for the first time. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "policy/iam_record.h"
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
    add_document(iam_list_find(&r->about, IAM_TRUST_POLICY), out);
    buf_str(out, iam_record_is_disabled(r) ? IAM_DISABLED : "");
}

/* Writes what @holder grants to @out, without its id, its tags and its times.
 */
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
    if (site_kind_of(name) != SITE_USER) {
        return NULL;
    }
    if (strstr(name, "/" IAM_ROLE) != NULL) {
        return "role";
    }
    return strstr(name, "/" IAM_POLICY) != NULL ? "policy" : NULL;
}

int site_judge_namesake(const struct site_item *own,
                        const struct site_item *theirs, struct err *err)
{
    const char *noun = noun_of(own->name);
    const char *slash = strrchr(own->name, '/');
    struct buf here = {0}, there = {0};
    int rc = 0;

    if (noun == NULL) {
        return 0;
    }
    describe_rights(own, &here);
    describe_rights(theirs, &there);
    if (here.len != there.len || memcmp(here.data, there.data, here.len) != 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the %s %s grants different rights in the two clusters; "
                     "make it the same in both, or give one another name",
                     noun, slash != NULL ? slash + 1 : site_subject(own));
    }
    buf_free(&here);
    buf_free(&there);
    return rc;
}
