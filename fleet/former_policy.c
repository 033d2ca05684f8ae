#include "fleet/former_policy.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"

static const char *const lists[] = {"metadata", "json"};
#define LISTS (sizeof lists / sizeof lists[0])

static bool lists_name(const struct json_node *redact, const char *list,
                       const char *name)
{
    JSON_EACH (item, redact, list) {
        if (json_is_text(item, "", name)) {
            return true;
        }
    }
    return false;
}

/* Writes the @list of @own with the names of @more that neither it nor @known
 * has. Returns false, and writes nothing, if there are none. */
static bool put_union(struct json_writer *w, const char *list,
                      const struct json_node *own, const struct json_node *more,
                      const struct json_node *known)
{
    bool adds = false;

    JSON_EACH (item, more, list) {
        if (lists_name(own, list, item->text) ||
            lists_name(known, list, item->text)) {
            continue;
        }
        if (!adds) {
            json_write_array(w, list);
            JSON_EACH (kept, own, list) {
                json_write_text(w, NULL, kept->text);
            }
        }
        adds = true;
        json_write_text(w, NULL, item->text);
    }
    if (adds) {
        json_write_end(w);
    }
    return adds;
}

static bool put_unions(struct json_writer *w, const struct json_node *own,
                       const struct json_node *more,
                       const struct json_node *known)
{
    bool adds = false;

    for (size_t i = 0; i < LISTS; i++) {
        adds = put_union(w, lists[i], own, more, known) || adds;
    }
    return adds;
}

char *former_policy_in_force(const char *document)
{
    struct json_tree *tree = json_tree_of(document), *patch;
    const struct json_node *root = json_tree_root(tree);
    const struct json_node *policy = json_at(root, "policy");
    char *own = policy != NULL ? json_merge_text(policy) : mem_strdup("{}");
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    char *all;

    json_write_object(&w, "redact");
    (void)put_unions(&w, json_at(policy, "redact"), json_at(root, "redact"),
                     NULL);
    if (json_is_text(root, "redact.unreadable", "refuse")) {
        json_write_text(&w, "unreadable", "refuse");
    }
    json_write_finish(&w);
    patch = json_tree_of((const char *)text.data);
    all = json_merge(own, json_tree_root(patch));
    json_tree_free(patch);
    json_tree_free(tree);
    buf_free(&text);
    free(own);
    return all;
}

char *former_policy_patch(const struct json_node *former, const char *document,
                          bool keeps)
{
    struct json_tree *tree = json_tree_of(document);
    const struct json_node *root = json_tree_root(tree);
    const struct json_node *own = json_at(root, "policy.redact");
    const struct json_node *keep = json_at(former, "keep");
    const char *unreadable = json_text_or(former, "redact.unreadable", NULL);
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    bool adds;

    json_write_object(&w, "redact");
    adds =
        put_unions(&w, own, json_at(former, "redact"), json_at(root, "redact"));
    /* "seal" would weaken a redaction that the new store has. */
    if (unreadable != NULL && json_at(own, "unreadable") == NULL &&
        (json_is_text(former, "redact.unreadable", "refuse") ||
         (adds && own == NULL && json_at(root, "redact") == NULL))) {
        json_write_text(&w, "unreadable", unreadable);
        adds = true;
    }
    json_write_end(&w);
    if (keeps && keep != NULL) {
        buf_append(json_write_value(&w, "keep"), keep->raw, keep->raw_len);
    }
    json_write_finish(&w);
    json_tree_free(tree);
    if (!adds) {
        buf_free(&text);
    }
    return (char *)text.data;
}

char *former_policy_added(const char *bucket, const char *group,
                          const char *policy)
{
    struct json_tree *of_bucket = json_tree_of(bucket);
    struct json_tree *of_group = json_tree_of(group);
    struct json_tree *of_device = json_tree_of(policy);
    const struct json_node *more = json_at(json_tree_root(of_group), "redact");
    const struct json_node *own = json_at(json_tree_root(of_device), "redact");
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    bool adds = put_unions(&w, json_tree_root(of_bucket), more, own);

    if (json_is_text(more, "unreadable", "refuse") &&
        !json_is_text(own, "unreadable", "refuse")) {
        json_write_text(&w, "unreadable", "refuse");
        adds = true;
    }
    json_write_finish(&w);
    struct json_tree *patch = json_tree_of((const char *)text.data);
    char *added =
        adds ? json_merge(bucket, json_tree_root(patch)) : mem_strdup(bucket);

    json_tree_free(patch);
    buf_free(&text);
    json_tree_free(of_device);
    json_tree_free(of_group);
    json_tree_free(of_bucket);
    return added;
}

char *former_policy_tightened(const char *group, const char *policy)
{
    struct json_tree *of_group = json_tree_of(group);
    struct json_tree *of_device = json_tree_of(policy);
    const struct json_node *rules = json_at(json_tree_root(of_group), "redact");
    char *tightened = nullptr;

    /* A document cannot state the default, as it does a group's "refuse". */
    if (json_first(rules, "json") != nullptr &&
        json_at(rules, "unreadable") == nullptr &&
        json_is_text(json_tree_root(of_device), "redact.unreadable", "seal")) {
        struct json_tree *patch =
            json_tree_of("{\"redact\":{\"unreadable\":null}}");

        tightened = json_merge(policy, json_tree_root(patch));
        json_tree_free(patch);
    }
    json_tree_free(of_device);
    json_tree_free(of_group);
    return tightened;
}
