#include "gateway/edge/device_prefix.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "crypto/seal/seal_name.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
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

/* Returns how many bytes at the end of its prefix follow from a device's name.
 */
static size_t named_len(const char *name, const struct json_node *settings)
{
    const char *prefix = json_text_or(settings, "prefix", "");

    if (json_is_true(settings, "names")) {
        const size_t sealed_len = SEAL_NAME_LEN(strlen(name)) + 1;

        return sealed_len <= strlen(prefix) ? sealed_len : 0;
    }
    char *parent = parent_of(name, prefix);
    const size_t len = parent != nullptr ? strlen(name) + 1 : 0;

    free(parent);
    return len;
}

/* Returns true if it is the @name of a group's device that leads its folder
 * into the place @p of another group. Whoever has a group's code, or rights on
 * that group, chooses that name. */
static bool intrudes(const char *name, const struct json_node *settings,
                     const struct device_group_place *p)
{
    const char *group = json_text_or(settings, "group", "");
    const char *prefix = json_text_or(settings, "prefix", "");
    const size_t len = named_len(name, settings);

    return *group != '\0' && strcmp(group, p->group) != 0 && len > 0 &&
           json_is_text(settings, "bucket", p->bucket) &&
           strlen(p->prefix) + len > strlen(prefix) &&
           (text_starts(p->prefix, prefix) || text_starts(prefix, p->prefix));
}

static int validate_name(struct meta *m, const char *name,
                         const struct json_node *settings, struct err *err)
{
    struct meta_device_group *list = nullptr;
    size_t count = 0;
    bool is_taken = false;
    int rc = meta_device_groups(m, &list, &count, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count; i++) {
        struct json_tree *tree = json_tree_of(list[i].defaults);
        const struct device_group_place p = {
            list[i].name, json_text_or(json_tree_root(tree), "bucket", ""),
            json_text_or(json_tree_root(tree), "prefix", "")};

        is_taken = is_taken || intrudes(name, settings, &p);
        json_tree_free(tree);
        meta_device_group_free(&list[i]);
    }
    free(list);
    return is_taken ? err_set(err, ERR_BAD_INPUT,
                              "name: the device's folder would overlap another "
                              "group's prefix; choose another name")
                    : 0;
}

int device_prefix_validate_group(struct store *store,
                                 const struct device_group_place *p,
                                 struct err *err)
{
    struct device_walk walk = device_walk(store->meta, err);
    char found[META_DEVICE_MAX + 1] = "";

    for (const struct meta_device *d;
         *found == '\0' && (d = device_walk_next(&walk)) != nullptr;) {
        struct json_tree *settings = json_tree_of(d->settings);

        if (d->state != META_DEVICE_REVOKED &&
            intrudes(d->name, json_tree_root(settings), p)) {
            snprintf(found, sizeof found, "%s", d->name);
        }
        json_tree_free(settings);
    }
    int rc = device_walk_close(&walk);

    if (rc != 0 || *found == '\0') {
        return rc;
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "prefix: it overlaps the folder of the device %s, which is "
        "in another group; choose another prefix, or revoke %s first",
        found, found);
}

int device_prefix_validate(struct store *store, const char *name,
                           const char *settings, struct err *err)
{
    struct json_tree *tree = json_tree_of(settings);
    const struct json_node *root = json_tree_root(tree);
    int rc = validate_name(store->meta, name, root, err);

    if (rc == 0) {
        rc = validate(store->meta, name, json_text_or(root, "bucket", ""),
                      json_text_or(root, "prefix", ""), err);
    }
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
