/* Policies of buckets: whatever is read is judged by, and never weakens itself.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "policy/store_policy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool needs_no_rules(const uint8_t *document, size_t len)
{
    struct json_tree *tree;
    const struct json_node *root;
    bool found;

    CHECK(json_tree_read(document, len, &tree, NULL) == 0);
    root = json_tree_root(tree);
    found = json_tree_member(root, "subject") != NULL ||
            json_tree_member(root, "redact") != NULL ||
            json_tree_member(root, "residency") != NULL;
    json_tree_free(tree);
    return found;
}

/* The attrs of an object are what stands behind the first NUL. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = memchr(data, 0, size);
    size_t len = end != NULL ? (size_t)(end - data) : size;
    size_t attrs_len = end != NULL ? size - len - 1 : 0;
    struct store_policy *p = NULL;
    struct object_facts facts;
    struct store_version v = {
        .key = "a/b", .modified_ms = 1000, .is_latest = true};
    struct store_verdict verdict;
    struct err err = {{0}};
    const char *master;

    object_facts_read(end != NULL ? end + 1 : data, attrs_len, &facts);
    if (store_policy_read(data, len, &p, &err) != 0) {
        CHECK(p == NULL && err.text[0] != '\0');
        return 0;
    }
    CHECK(p->count > 0 || needs_no_rules(data, len));
    CHECK((p->realm != 0) == (p->data.count > 0));
    CHECK(store_policy_weakens(p, p) == NULL);
    store_policy_judge(p, &v, 2000, &verdict);
    CHECK(verdict.kept != STORE_KEPT_RETENTION || verdict.until_ms > 2000);
    store_policy_unsealed(p, v.key, 3, &facts);
    store_policy_readable(p, v.key, 3);
    store_policy_seals(p, v.key, &master);
    store_policy_free(p);
    return 0;
}
