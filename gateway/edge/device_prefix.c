#include "gateway/edge/device_prefix.h"

#include "base/err.h"
#include "base/json/json_tree.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

static int validate(struct meta *m, const char *name, const char *bucket,
                    const char *prefix, struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket b = {};
    char other[META_DEVICE_MAX + 1];
    int rc = meta_bucket_get(m, bucket, &b, err);

    /* A group's bucket may have gone, and come back without versioning. */
    if (rc != 0 && rc != ERR_NO_BUCKET) {
        return rc;
    }
    if (meta_device_history_is_kept(&b)) {
        return 0;
    }
    rc = meta_device_sharing(m, name, bucket, prefix, other, err);
    if (rc != 0) {
        return rc == ERR_NOT_FOUND ? 0 : rc;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "prefix: the prefixes of %s and %s overlap, so one could "
                   "replace the other's objects; give each a prefix of its own "
                   "that ends in /, or revoke %s first",
                   name, other, other);
}

int device_prefix_validate(struct store *store, const char *name,
                           const char *settings, struct err *err)
{
    struct json_tree *tree = json_tree_of(settings);
    const struct json_node *root = json_tree_root(tree);
    int rc = validate(store->meta, name, json_text_or(root, "bucket", ""),
                      json_text_or(root, "prefix", ""), err);

    json_tree_free(tree);
    return rc;
}

int device_prefix_confirm(struct request *r, const char *name,
                          const char *settings,
                          const struct meta_device *before, struct err *err)
{
    int refusal = device_prefix_validate(r->store, name, settings, err);

    if (refusal != ERR_BAD_INPUT) {
        return refusal;
    }
    buf_clear(&r->command);
    if (before != nullptr) {
        const struct command_device d = {
            .name = bytes_of(name),
            .policy = bytes_of(before->policy),
            .settings = bytes_of(before->settings)};

        device_row_command(nullptr, &d, r->time_ms, &r->command);
    } else {
        COMMAND(&r->command, DEVICE_REVOKE, .name = bytes_of(name),
                .time_ms = r->time_ms);
    }
    struct err why = {{0}};
    int rc = request_propose_wait(r, nullptr, &why);

    buf_clear(&r->command);
    return rc != 0
               ? err_set(
                     err, rc,
                     "the prefix of %s overlaps another's, so revoke it: %s",
                     name, why.text)
               : refusal;
}
