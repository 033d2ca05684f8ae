/* Master keys below /-/: GET and POST of /-/master-keys. No key ever leaves the
 * server: names, numbers and states do.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/cluster.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/privacy/root_loss.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/keys/meta_retired.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_encryption.h"
#include "store/erase/cleanness.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_change.h"
#include "store/keys/root_file.h"
#include "store/keys/root_source.h"
#include "store/mirror/mirror_reader.h"
#include "store/open/lost_files.h"
#include "store/options.h"
#include "store/secrets/secrets.h"
#include "store/store.h"

/* Whoever sets a longer --gc-delay than this default may want to go back. */
#define BRIEF_GC_DELAY_MS 60000

/* Rows of one name stand together, the newest last. */
static void show(struct store *store, struct json_writer *w,
                 const struct meta_master_key *keys, size_t count)
{
    json_write_array(w, "keys");
    for (size_t i = 0; i < count; i++) {
        size_t first = i;
        uint64_t unreadable = 0;
        while (i + 1 < count && strcmp(keys[i + 1].name, keys[i].name) == 0) {
            i++;
        }
        for (size_t n = first; n <= i; n++) {
            unreadable +=
                !master_keys_is_readable(store, keys[n].name, keys[n].number);
        }
        json_write_object(w, NULL);
        json_write_text(w, "name", keys[i].name);
        json_write_u64(w, "number", keys[i].number);
        json_write_u64(w, "created_ms", keys[first].created_ms);
        json_write_u64(w, "rotated_ms", keys[i].created_ms);
        json_write_u64(w, "unreadable_versions", unreadable);
        json_write_bool(w, "disabled", keys[i].disabled);
        json_write_end(w);
    }
    json_write_end(w);
}

/* An unused key in front of the current one stays in DATA/master.key until the
 * next rotation. It came back with an old copy of the data folder, or is left
 * from a rotation that did not finish. Only after a restore that has brought
 * back a retired key is it known to be a later key, and so no trace. */
static bool keeps_unused_key(struct store *store)
{
    struct master_roots own;
    uint64_t retired_ms;
    bool keeps;

    if (root_source_is_provided(store) ||
        (meta_retired_ms(store->meta, &retired_ms, NULL) == 0 &&
         retired_ms != 0)) {
        return false;
    }
    master_keys_roots(store, &own);
    keeps = own.has_current && (~own.in_use & ((1u << own.current) - 1)) != 0;
    mem_wipe(&own, sizeof own);
    return keeps;
}

/* What wraps them: its mark, where this server has it from, and since when. */
static int show_root(struct request *r, struct json_writer *w, struct err *err)
{
    struct store *store = r->store;
    struct cleanness c = {.said = NULL};
    struct meta_root_key changed = {.entry = 0};
    uint8_t root[ROOT_KEY], mark[ROOT_MARK];
    char hex[2 * ROOT_MARK + 1] = "", *source = root_source_text(store);
    int rc = meta_root_key(store->meta, &changed, err);

    if (rc == 0 || rc == ERR_NOT_FOUND) {
        rc = cleanness_read(store, &c, err);
    }
    if (rc == 0 && master_keys_root(store, root)) {
        root_key_mark(root, mark);
        text_hex(mark, sizeof mark, hex);
        mem_wipe(root, sizeof root);
    }
    if (rc == 0) {
        bool keeps_unused = changed.entry != 0 && keeps_unused_key(store);
        bool is_stale = changed.entry != 0 && root_file_is_stale(store);

        c.has_own_traces = keeps_unused || is_stale;
        if (is_stale && c.aside == NULL) { /* the operator must remove it */
            c.aside = root_source_file(store);
        }
        json_write_object(w, "root");
        json_write_text(w, "mark", hex);
        json_write_text(w, "source", source);
        json_write_u64(w, "changed_ms", changed.changed_ms);
        cleanness_json(w, &c, changed.entry, NULL, true);
        json_write_bool(w, "unused_key", keeps_unused);
        json_write_end(w);
        rc = secrets_json(store, w, err);
    }
    cleanness_free(&c);
    free(source);
    return rc;
}

static void warn_of_devices(struct request *r)
{
    struct meta_fleet fleet = {0};

    if (meta_fleet_local(r->store->meta, 0, &fleet, NULL) != 0 ||
        fleet.devices > 0) {
        notices_add(r,
                    "each device with --seal cluster seals to the lost key "
                    "until you enrol it again; godwit status names them");
    }
}

static int check_drives_lack(struct store *store, const uint8_t mark[ROOT_MARK],
                             struct err *err)
{
    struct buf shares = {0};
    int rc;

    if (lost_files_have_root_key(store, mark)) {
        return err_set(err, ERR_PRECONDITION,
                       "the drives still have the root key; start this server "
                       "without --master-key none to get it back");
    }
    if (store->cluster == NULL) {
        return 0;
    }
    lost_files_list_shares(store, &shares);
    rc = cluster_list_shares(store->cluster, &shares, err);
    if (rc == 0 && mirror_reader_shares_suffice(&shares, mark)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the cluster's drives still have the root key; start all "
                     "servers without --master-key none, and if none gets the "
                     "key, use `godwit catalogue restore --from-drives`");
    }
    buf_free(&shares);
    return rc;
}

/* A new key would destroy the shares, which may be the last copy. The current
 * root key is the one whose mark begins the newest version of "s3". */
static int check_drives_lack_key(struct store *store, struct err *err)
{
    struct meta_master_key *keys = NULL;
    const struct meta_master_key *newest = NULL;
    size_t count = 0;
    int rc = meta_master_keys(store->meta, false, &keys, &count, err);

    for (size_t i = 0; i < count; i++) {
        newest = strcmp(keys[i].name, MASTER_S3) == 0 ? &keys[i] : newest;
    }
    if (newest != NULL) {
        rc = check_drives_lack(store, newest->wrapped, err);
    }
    free(keys);
    return rc;
}

/* The key protects  The drives have it  Result
 * nothing           either              it is replaced, as by any rotation
 * something         yes                 refused, even with accept-loss
 * something         no                  it is replaced only with accept-loss
 */
static int replace_lost_root(struct request *r, const struct command_actor *by,
                             struct err *err)
{
    struct buf loss = {0};
    struct err why = {{0}};
    int rc = root_may_replace_lost(r->store, err);
    int refusal = rc == 0 ? check_drives_lack_key(r->store, &why) : 0;

    if (rc == 0 && (refusal != 0 || !admin_boolean(r, "accept-loss"))) {
        rc = root_loss_describe(r->store, &loss, err);
    }
    if (rc == 0 && loss.len > 0 && refusal != 0) {
        rc = err_set(err, refusal, "%s", why.text);
    } else if (rc == 0 && loss.len > 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "without the lost root key, these stay unreadable (%s). "
                     "Restore that key, or use --accept-loss",
                     (const char *)loss.data);
    }
    buf_free(&loss);
    rc = rc == 0 ? root_replace_lost(r->store, by, err) : rc;
    if (rc == 0) {
        warn_of_devices(r);
    }
    return rc;
}

/* The mirror's earlier states are under the old key, which may have leaked. */
static void warn_of_history(struct request *r)
{
    const struct server_options *o = r->store->options;

    if (o->gc_delay_ms > BRIEF_GC_DELAY_MS &&
        strcmp(o->catalogue_mirror, "off") != 0) {
        notices_add(r,
                    "the mirror's history ends with the old key, so only a "
                    "backup or a continuous backup can go back to before now");
    }
}

/* Of 32 random bytes, fewer than 16 are distinct once in over 10^15 keys. */
static void warn_of_weak_key(struct request *r)
{
    uint8_t root[ROOT_KEY];
    size_t distinct = 0;

    if (!master_keys_root(r->store, root)) {
        return;
    }
    for (size_t i = 0; i < sizeof root; i++) {
        distinct += memchr(root, root[i], i) == NULL;
    }
    mem_wipe(root, sizeof root);
    if (distinct < sizeof root / 2) {
        notices_add(r,
                    "the new root key is not random, so it can be guessed. "
                    "Make one with `openssl rand -hex 32`, and rotate again");
    }
}

static int rotate_root(struct request *r, const struct command_actor *by,
                       struct err *err)
{
    uint8_t root[ROOT_KEY];
    bool has_root = master_keys_root(r->store, root);

    mem_wipe(root, sizeof root);
    return has_root ? root_change(r->store, by, err)
                    : replace_lost_root(r, by, err);
}

int admin_master_keys(struct request *r, struct err *err)
{
    struct meta_master_key *keys = NULL;
    size_t count = 0;
    int rc = meta_master_keys(r->store->meta, false, &keys, &count, err);

    rc = rc == 0 ? show_root(r, r->json, err) : rc;
    if (rc == 0) {
        show(r->store, r->json, keys, count);
    }
    free(keys);
    return rc;
}

static int show_key_error(struct request *r, const char *name, int rc)
{
    switch (rc) {
        case ERR_EXISTS:
            return admin_refuse(r, S3_PreconditionFailed, "%s: already exists",
                                name);
        case ERR_NOT_FOUND:
            return admin_refuse(r, S3_NotFound, "%s: there is no such key",
                                name);
        case ERR_DENIED:
            return admin_refuse(r, S3_PreconditionFailed, "%s: is disabled",
                                name);
        case ERR_LIMIT:
            return admin_refuse(
                r, S3_PreconditionFailed,
                "the limit of %d versions of master keys is reached",
                META_MASTER_KEYS_MAX);
        default:
            return rc;
    }
}

/* Only the operator can remove what keeps the root key's file from being
 * written, so the cause of an internal error is not just for the log. */
static int show_root_error(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_IO) {
        r->err = *err;
        return admin_refuse(r, S3_InternalError, "%s", err->text);
    }
    return rc == ERR_PRECONDITION ? admin_show_error(r, rc, err) : rc;
}

/* Uploads take "alias/NAME" for NAME, and "aws/s3" for "s3". So they cannot
 * select a key with such a name. */
static int create_key(struct request *r, const char *name, uint32_t *number,
                      const struct command_actor *by, struct err *err)
{
    char selected[META_MASTER_NAME_MAX + 1];
    int rc = master_keys_add(r->store, name, false, number, by, err);

    if (rc == 0 && s3_sse_key_name(name, selected) &&
        strcmp(selected, name) != 0) {
        notices_add(
            r,
            "uploads that name %s get the key %s, so they do not use this one",
            name, selected);
    }
    return rc;
}

/* ?name=NAME and what to do: create, rotate, disable or enable; or ?root, to
 * have another root key; or ?save-root, to write the root key's file again. */
int admin_master_key_set(struct request *r, struct err *err)
{
    const char *name = admin_param(r, "name");
    bool saves = admin_boolean(r, "save-root");
    struct command_actor by;
    uint32_t number = 0;
    int rc;

    request_who(r, &by);
    if (admin_boolean(r, "confirm-root")) {
        rc = root_file_confirmation(r->store, true, err);
        if (rc == 0) {
            audit_change(r, "ROOT_KEY_CONFIRMED", "");
        }
        return admin_show_error(r, rc, err);
    }
    if (saves || admin_boolean(r, "root")) {
        rc = saves ? root_save(r->store, err) : rotate_root(r, &by, err);
        if (rc == 0 && saves) {
            audit_change(r, "ROOT_KEY_SAVED", "");
        } else if (rc == 0) {
            warn_of_weak_key(r);
            warn_of_history(r);
        }
        return show_root_error(r, rc, err);
    }
    if (name == NULL || !master_key_name_valid(name)) {
        return err_set(err, ERR_BAD_INPUT,
                       "name: must have 1 to %d letters, digits or any of -_./",
                       META_MASTER_NAME_MAX);
    }
    if (admin_boolean(r, "create")) {
        rc = create_key(r, name, &number, &by, err);
    } else if (admin_boolean(r, "rotate")) {
        rc = master_keys_add(r->store, name, true, &number, &by, err);
    } else if (admin_boolean(r, "disable") || admin_boolean(r, "enable")) {
        rc = master_keys_disable(r->store, name, admin_boolean(r, "disable"),
                                 &by, err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected create, rotate, disable or enable");
    }
    json_write_text(r->json, "name", name);
    json_write_u64(r->json, "number", number);
    return show_key_error(r, name, rc);
}
