#include "gateway/edge/device_prefix.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

/* Folders in which each device was seen to have only the subfolder of its name,
 * so that the next member of a group does not cost a pass over the fleet. */
static struct tidy {
    char *folder;    /* "BUCKET/PREFIX" */
    uint64_t number; /* the highest that a device had then */
} tidy[64];
static pthread_mutex_t tidy_lock = PTHREAD_MUTEX_INITIALIZER;

/* Raises the number for @folder to @number, and returns it. */
static uint64_t raise_tidy(const char *folder, uint64_t number)
{
    struct tidy *t =
        &tidy[crc32c(0, folder, strlen(folder)) % (sizeof tidy / sizeof *tidy)];

    pthread_mutex_lock(&tidy_lock);
    if (t->folder == nullptr || strcmp(t->folder, folder) != 0) {
        free(t->folder);
        *t = (struct tidy){.folder = mem_strdup(folder)};
    }
    number = t->number = number > t->number ? number : t->number;
    pthread_mutex_unlock(&tidy_lock);
    return number;
}

/* Returns ERR_NOT_FOUND if all keys below @parent belong to such subfolders. */
static int find_stranger(struct meta *m, const char *bucket, const char *parent,
                         char out[META_DEVICE_MAX + 1], struct err *err)
{
    uint64_t last;
    int rc = meta_device_last_number(m, &last, err);

    if (rc != 0) {
        return rc;
    }
    char *folder = mem_printf("%s/%s", bucket, parent);
    const struct meta_device_place all = {"", bucket, parent, parent,
                                          raise_tidy(folder, 0)};

    rc = meta_device_sharing(m, &all, out, err);
    if (rc == ERR_NOT_FOUND) {
        (void)raise_tidy(folder, last);
    }
    free(folder);
    return rc;
}

/* Returns the PARENT of a @prefix that is PARENT NAME/, or else NULL. */
static char *parent_of(const char *name, const char *prefix)
{
    size_t len = strlen(prefix), own = strlen(name) + 1;

    if (len < own || prefix[len - 1] != '/' ||
        strncmp(prefix + len - own, name, own - 1) != 0) {
        return nullptr;
    }
    return mem_strndup(prefix, len - own);
}

static int find_sharing(struct meta *m, const char *name, const char *bucket,
                        const char *prefix, char out[META_DEVICE_MAX + 1],
                        struct err *err)
{
    char *parent = parent_of(name, prefix);
    const struct meta_device_place p = {name, bucket, prefix, parent, 0};
    int rc = parent != nullptr ? find_stranger(m, bucket, parent, out, err) : 0;

    if (rc == 0) {
        rc = meta_device_sharing(m, &p, out, err);
    }
    free(parent);
    return rc;
}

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
    rc = find_sharing(m, name, bucket, prefix, other, err);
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
