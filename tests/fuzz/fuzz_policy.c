/* fuzz_policy.c: no policy makes the reader, the judge or the translation from
 * MinIO crash, leak or pass their bounds, and what is refused says why.
 *
 * The first byte chooses the kind and who asks; the rest is the policy.
 */
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "policy/iam.h"
#include "store/identity/minio_policy.h"
#include "store/identity/minio_view.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const name[] = {"ann"};
static const char *const ip[] = {"10.1.2.3"};
static const char *const two[] = {"a", "b*"};

static void show_to_mc(const struct buf *stored)
{
    struct buf shown = {0}, merged = {0};
    struct err err = {{0}};

    if (minio_view_show("b", stored->data, stored->len, &shown)) {
        minio_view_merge("b", stored->data, stored->len, &shown, &merged, &err);
    }
    buf_free(&shown);
    buf_free(&merged);
}

static void translate(enum iam_kind kind, const uint8_t *text, size_t len)
{
    struct json_tree *tree;
    struct buf out = {0};
    struct err err = {{0}};
    int rc;

    if (json_tree_read(text, len, &tree, NULL) != 0) {
        return;
    }
    rc = kind == IAM_RESOURCE
             ? minio_policy_of_bucket(json_tree_root(tree), "b", &out, &err)
             : minio_policy_rewrite(json_tree_root(tree), &out, &err);
    CHECK(rc == 0 ||
          (rc == ERR_BAD_INPUT && out.len == 0 && err.text[0] != '\0'));
    if (kind == IAM_RESOURCE && out.len > 0) {
        show_to_mc(&out);
    }
    buf_free(&out);
    json_tree_free(tree);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct iam_key keys[] = {
        {"aws:username", name, 1},
        {"aws:sourceip", ip, 1},
        {"aws:tagkeys", two, 2},
    };
    struct iam_request q = {.principal = "",
                            .account = "",
                            .canonical = "",
                            .action = "s3:getobject",
                            .resource = "arn:aws:s3:::b/k",
                            .keys = keys,
                            .key_count = 3};
    struct iam_policy *p = NULL;
    struct err err = {{0}};
    enum iam_kind kind;
    int rc;

    if (size == 0) {
        return 0;
    }
    kind = data[0] % 2 == 0 ? IAM_IDENTITY : IAM_RESOURCE;
    translate(kind, data + 1, size - 1);
    if (data[0] % 4 < 2) {
        q.principal = "arn:aws:iam::111122223333:user/ann";
        q.account = "111122223333";
        q.unbacked = size % 2 == 0;
        q.canonical = "c0ffee";
    }
    rc = iam_read(kind, kind == IAM_RESOURCE ? "b" : NULL, data + 1, size - 1,
                  &p, &err);
    if (rc != 0) {
        CHECK((rc == ERR_BAD_INPUT || rc == ERR_LIMIT) && p == NULL);
        CHECK(err.text[0] != '\0');
        return 0;
    }
    CHECK(iam_explain(p, &q).effect <= IAM_DENY);
    if (kind == IAM_RESOURCE) { /* the same, or refused */
        struct iam_policy *new = NULL;
        rc = iam_read_new("b", (struct iam_text){NULL, 0, NULL},
                          (struct iam_text){data + 1, size - 1, NULL}, &new,
                          &err);
        CHECK(rc != 0 ||
              iam_explain(new, &q).effect == iam_explain(p, &q).effect);
        iam_free(new);
    }
    (void)iam_is_public(p);
    iam_free(p);
    return 0;
}
