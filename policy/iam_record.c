#include "policy/iam_record.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "policy/iam.h"

#define MANAGED "arn:aws:iam::aws:policy/"

/* ---- lists ---- */

static size_t place_of(const struct iam_list *l, const char *name)
{
    size_t i = 0;

    while (i < l->count && strcmp(l->entries[i].name, name) < 0) {
        i++;
    }
    return i;
}

static bool is_at(const struct iam_list *l, size_t i, const char *name)
{
    return i < l->count && strcmp(l->entries[i].name, name) == 0;
}

const char *iam_list_find(const struct iam_list *l, const char *name)
{
    size_t i = place_of(l, name);

    return is_at(l, i, name) ? l->entries[i].text : NULL;
}

bool iam_list_has(const struct iam_list *l, const struct iam_entry *entry)
{
    const char *text = iam_list_find(l, entry->name);

    return text != NULL && strcmp(text, entry->text) == 0;
}

bool iam_list_has_all(const struct iam_list *l, const struct iam_list *part)
{
    for (size_t i = 0; i < part->count; i++) {
        if (!iam_list_has(l, &part->entries[i])) {
            return false;
        }
    }
    return true;
}

bool iam_list_put(struct iam_list *l, const char *name, const char *text)
{
    size_t i = place_of(l, name);

    if (is_at(l, i, name)) {
        free(l->entries[i].text);
        l->entries[i].text = mem_strdup(text);
        return true;
    }
    if (l->count == IAM_LIST_MAX) {
        return false;
    }
    l->entries = mem_realloc(l->entries, (l->count + 1) * sizeof *l->entries);
    memmove(&l->entries[i + 1], &l->entries[i],
            (l->count - i) * sizeof *l->entries);
    l->entries[i] = (struct iam_entry){mem_strdup(name), mem_strdup(text)};
    l->count++;
    return true;
}

bool iam_list_remove(struct iam_list *l, const char *name)
{
    size_t i = place_of(l, name);

    if (!is_at(l, i, name)) {
        return false;
    }
    free(l->entries[i].name);
    free(l->entries[i].text);
    l->count--;
    memmove(&l->entries[i], &l->entries[i + 1],
            (l->count - i) * sizeof *l->entries);
    return true;
}

void iam_list_free(struct iam_list *l)
{
    while (l->count > 0) {
        l->count--;
        free(l->entries[l->count].name);
        free(l->entries[l->count].text);
    }
    free(l->entries);
    l->entries = NULL;
}

/* ---- the record ---- */

static int read_text(const struct json_node *root, const char *name, char *out,
                     size_t max, struct err *err)
{
    const struct json_node *n = json_tree_member(root, name);

    if (n == NULL || n->kind != JSON_STRING || strlen(n->text) > max) {
        return err_set(err, ERR_BAD_INPUT, "%s is not a string", name);
    }
    memcpy(out, n->text, strlen(n->text) + 1);
    return 0;
}

static int read_list(const struct json_node *root, const char *name,
                     struct iam_list *out, struct err *err)
{
    const struct json_node *n = json_tree_member(root, name);

    if (n == NULL || n->kind != JSON_OBJECT) {
        return err_set(err, ERR_BAD_INPUT, "%s is not an object", name);
    }
    for (n = n->first; n != NULL; n = n->next) {
        if (n->kind != JSON_STRING || !iam_list_put(out, n->name, n->text)) {
            return err_set(
                err, ERR_BAD_INPUT,
                "%s has too many members, or a member that is not a string",
                name);
        }
    }
    return 0;
}

int iam_record_read(const void *p, size_t len, struct iam_record *out,
                    struct err *err)
{
    const struct json_node *root;
    struct json_tree *tree;
    int rc;

    *out = (struct iam_record){.path = ""};
    rc = json_tree_read(p, len, &tree, err);
    if (rc != 0) {
        return ERR_BAD_INPUT;
    }
    root = json_tree_root(tree);
    rc = read_text(root, "path", out->path, IAM_PATH_MAX, err);
    if (rc == 0) {
        rc = read_text(root, "id", out->id, IAM_ID_MAX, err);
    }
    if (rc == 0) {
        rc = read_list(root, "policies", &out->policies, err);
    }
    if (rc == 0) {
        rc = read_list(root, "attached", &out->attached, err);
    }
    if (rc == 0) {
        rc = read_list(root, "inactive", &out->inactive, err);
    }
    if (rc == 0) {
        rc = read_list(root, "about", &out->about, err);
    }
    if (rc == 0 && json_tree_member(root, "changed") != NULL) {
        rc = read_list(root, "changed", &out->changed, err);
    }
    json_tree_free(tree);
    return rc;
}

bool iam_record_try(const void *p, size_t len, struct iam_record *out)
{
    *out = (struct iam_record){.path = ""};
    if (len > 0 && iam_record_read(p, len, out, NULL) == 0) {
        return true;
    }
    iam_record_free(out);
    *out = (struct iam_record){.path = ""};
    return false;
}

static void write_list(const char *name, const struct iam_list *l,
                       struct json_writer *w)
{
    json_write_object(w, name);
    for (size_t i = 0; i < l->count; i++) {
        json_write_text(w, l->entries[i].name, l->entries[i].text);
    }
    json_write_end(w);
}

void iam_record_write(const struct iam_record *u, struct buf *out)
{
    struct json_writer w = json_write_start(out);

    json_write_text(&w, "path", u->path);
    json_write_text(&w, "id", u->id);
    write_list("policies", &u->policies, &w);
    write_list("attached", &u->attached, &w);
    write_list("inactive", &u->inactive, &w);
    write_list("about", &u->about, &w);
    if (u->changed.count > 0) {
        write_list("changed", &u->changed, &w);
    }
    json_write_finish(&w);
}

void iam_record_free(struct iam_record *u)
{
    iam_list_free(&u->policies);
    iam_list_free(&u->attached);
    iam_list_free(&u->inactive);
    iam_list_free(&u->about);
    iam_list_free(&u->changed);
}

/* ---- what it may ---- */

#define ALLOW(actions)                                                  \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\"," \
    "\"Action\":" actions ",\"Resource\":\"*\"}]}"

static const struct {
    const char *arn, *document;
} managed[] = {
    {MANAGED "AdministratorAccess", ALLOW("\"*\"")},
    {MANAGED "AmazonS3FullAccess", ALLOW("\"s3:*\"")},
    {MANAGED "AmazonS3ReadOnlyAccess",
     ALLOW("[\"s3:Get*\",\"s3:List*\",\"s3:Describe*\"]")},
    {MANAGED "IAMFullAccess", ALLOW("\"iam:*\"")},
    {MANAGED "IAMReadOnlyAccess", ALLOW("[\"iam:Get*\",\"iam:List*\"]")},
};

const char *iam_managed_arn(size_t i)
{
    return i < sizeof managed / sizeof managed[0] ? managed[i].arn : NULL;
}

const char *iam_managed_policy(const char *arn)
{
    for (size_t i = 0; i < sizeof managed / sizeof managed[0]; i++) {
        if (strcmp(managed[i].arn, arn) == 0) {
            return managed[i].document;
        }
    }
    return NULL;
}

bool iam_is_of_aws(const char *arn)
{
    return text_starts(arn, MANAGED);
}

char *iam_policy_row(const char *holder, const char *arn)
{
    return mem_printf("%.*s/" IAM_POLICY "%s", (int)strcspn(holder, "/"),
                      holder, name_last(arn));
}

bool iam_record_is_disabled(const struct iam_record *u)
{
    return iam_list_find(&u->about, IAM_DISABLED) != NULL;
}

const char *iam_record_document(const struct iam_record *policy)
{
    const char *version = iam_list_find(&policy->about, IAM_DEFAULT);

    return version != NULL ? iam_list_find(&policy->policies, version) : NULL;
}

const char *iam_record_original(const struct iam_record *policy)
{
    const char *version = iam_list_find(&policy->about, IAM_DEFAULT);
    char *name = mem_printf(IAM_ORIGINAL "%s", version != NULL ? version : "");
    const char *text = iam_list_find(&policy->about, name);

    free(name);
    return text;
}

int iam_record_texts(const struct iam_record *u, struct iam_text *out,
                     size_t *count, struct err *err)
{
    for (size_t i = 0; i < u->policies.count; i++) {
        const char *text = u->policies.entries[i].text;
        out[(*count)++] =
            (struct iam_text){text, strlen(text), u->policies.entries[i].name};
    }
    for (size_t i = 0; i < u->attached.count; i++) {
        const char *arn = u->attached.entries[i].name;
        const char *text = iam_managed_policy(arn);
        if (text != NULL) {
            out[(*count)++] =
                (struct iam_text){text, strlen(text), strrchr(arn, '/') + 1};
        } else if (iam_is_of_aws(
                       arn)) { /* not as if it were none: it may deny */
            return err_set(err, ERR_BAD_INPUT, "%s is not known", arn);
        }
    }
    return 0;
}
