/* Master keys below /-/: GET and POST of /-/master-keys. No key ever leaves the
 * server: names, numbers and states do.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/root_loss.h"
#include "gateway/http/request.h"
#include "meta/read/meta_user.h"
#include "store/jobs/cleanness.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_change.h"
#include "store/keys/root_source.h"
#include "store/secrets/secrets.h"
#include "store/store.h"

/* Rows of one name stand together, the newest last. */
static void show(struct store *store, struct buf *b,
                 const struct meta_master_key *keys, size_t count)
{
    const char *comma = "";

    buf_str(b, ",\"keys\":[");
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
        buf_printf(b, "%s{", comma);
        put_json_member(b, "name", keys[i].name, false);
        put_json_u64(b, "number", keys[i].number, false);
        put_json_u64(b, "created_ms", keys[first].created_ms, false);
        put_json_u64(b, "rotated_ms", keys[i].created_ms, false);
        put_json_u64(b, "unreadable_versions", unreadable, false);
        put_json_bool(b, "disabled", keys[i].disabled, true);
        buf_char(b, '}');
        comma = ",";
    }
    buf_str(b, "]}\n");
}

/* What wraps them: its mark, where this server has it from, and since when. */
static int show_root(struct request *r, struct buf *b, struct err *err)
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
        buf_str(b, "\"root\":{");
        put_json_member(b, "mark", hex, false);
        put_json_member(b, "source", source, false);
        put_json_u64(b, "changed_ms", changed.changed_ms, false);
        cleanness_json(b, &c, changed.entry, NULL, true);
        buf_str(b, "},");
        rc = secrets_json(store, b, err);
    }
    cleanness_free(&c);
    free(source);
    return rc;
}

static int replace_lost_root(struct request *r, struct err *err)
{
    struct buf loss = {0};
    int rc = root_may_replace_lost(r->store, err);

    if (rc == 0 && !admin_param_is_true(r, "accept-loss")) {
        rc = root_loss_describe(r->store, &loss, err);
    }
    if (rc == 0 && loss.len > 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "without the lost root key, these stay unreadable (%s). "
                     "Restore that key, or use --accept-loss",
                     (const char *)loss.data);
    }
    buf_free(&loss);
    return rc == 0 ? root_replace_lost(r->store, err) : rc;
}

static int rotate_root(struct request *r, struct err *err)
{
    uint8_t root[ROOT_KEY];
    bool has_root = master_keys_root(r->store, root);

    mem_wipe(root, sizeof root);
    return has_root ? root_change(r->store, err) : replace_lost_root(r, err);
}

static void change_root(struct request *r)
{
    struct err err = {{0}};
    int rc = request_param(r, "save-root") != NULL ? root_save(r->store, &err)
                                                   : rotate_root(r, &err);

    if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed, "%s", err.text);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

void admin_master_keys(struct request *r)
{
    struct meta_master_key *keys = NULL;
    struct buf root = {0};
    struct err err = {{0}};
    size_t count = 0;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = meta_master_keys(r->store->meta, false, &keys, &count, &err);
    if (rc == 0) {
        rc = show_root(r, &root, &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_char(&r->reply_body, '{');
        buf_append(&r->reply_body, root.data, root.len);
        show(r->store, &r->reply_body, keys, count);
    }
    buf_free(&root);
    free(keys);
}

static void refuse(struct request *r, const char *name, int rc,
                   const struct err *err)
{
    switch (rc) {
        case ERR_EXISTS:
            reply_error(r, S3_PreconditionFailed, "%s: already exists", name);
            break;
        case ERR_NOT_FOUND:
            reply_error(r, S3_NotFound, "%s: there is no such key", name);
            break;
        case ERR_DENIED:
            reply_error(r, S3_PreconditionFailed, "%s: is disabled", name);
            break;
        case ERR_LIMIT:
            reply_error(r, S3_PreconditionFailed, "too many keys");
            break;
        default:
            reply_err(r, rc, err);
    }
}

/* ?name=NAME and what to do: create, rotate, disable or enable; or ?root, to
 * have another root key; or ?save-root, to write the root key's file again. */
void admin_master_key_set(struct request *r)
{
    const char *name = request_param(r, "name");
    struct err err = {{0}};
    uint32_t number = 0;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    if (request_param(r, "root") != NULL ||
        request_param(r, "save-root") != NULL) {
        change_root(r);
        return;
    }
    if (name == NULL || !master_key_name_valid(name)) {
        reply_error(r, S3_InvalidArgument,
                    "name: must have 1 to %d letters, digits or any of -_./",
                    META_MASTER_NAME_MAX);
        return;
    }
    if (request_param(r, "create") != NULL) {
        rc = master_keys_add(r->store, name, false, &number, &err);
    } else if (request_param(r, "rotate") != NULL) {
        rc = master_keys_add(r->store, name, true, &number, &err);
    } else if (request_param(r, "disable") != NULL ||
               request_param(r, "enable") != NULL) {
        rc = master_keys_disable(r->store, name,
                                 request_param(r, "disable") != NULL, &err);
    } else {
        reply_error(r, S3_InvalidArgument,
                    "expected create, rotate, disable or enable");
        return;
    }
    if (rc != 0) {
        refuse(r, name, rc, &err);
        return;
    }
    reply_json(r);
    buf_char(&r->reply_body, '{');
    put_json_member(&r->reply_body, "name", name, false);
    put_json_u64(&r->reply_body, "number", number, true);
    buf_str(&r->reply_body, "}\n");
}
