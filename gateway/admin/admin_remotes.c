/* Other stores below /-/: GET, POST and DELETE of /-/remotes. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/read/meta_link.h"
#include "policy/json_tree.h"
#include "store/keys/remote.h"
#include "store/links/link_remote.h"
#include "store/objects/away_put.h"
#include "store/store.h"

#define LOSES "ids,times"

void admin_remotes(struct request *r)
{
    struct meta_remote *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = meta_remotes(r->store->meta, &list, &count, &err);
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_str(&r->reply_body, "{\"remotes\":[");
    for (size_t i = 0; i < count; i++) {
        buf_str(&r->reply_body, i > 0 ? ",{" : "{");
        put_json_member(&r->reply_body, "name", list[i].name, false);
        put_json_member(&r->reply_body, "url", list[i].url, false);
        put_json_member(&r->reply_body, "region", list[i].region, false);
        put_json_member(&r->reply_body, "access_key", list[i].access_key,
                        false);
        put_json_member(&r->reply_body, "users", list[i].users, false);
        put_json_u64(&r->reply_body, "created_ms", list[i].created_ms, true);
        buf_char(&r->reply_body, '}');
    }
    buf_str(&r->reply_body, "]}\n");
    meta_remotes_free(list, count);
}

/* ---- adding ---- */

/* It stands in the place of a region in an ARN. False: a reply was made. */
static bool check_name(struct request *r, const char *name)
{
    size_t len = name != NULL ? strlen(name) : 0;
    bool good = len > 0 && len <= META_REMOTE_NAME_MAX;

    for (size_t i = 0; i < len; i++) {
        good = good && (isalnum((unsigned char)name[i]) || name[i] == '-');
    }
    if (!good) {
        reply_error(r, S3_InvalidArgument,
                    "name: must have 1 to %d letters, digits or hyphens",
                    META_REMOTE_NAME_MAX);
    }
    return good;
}

/* A member of the body, of at most @max bytes. NULL: a reply was made. */
static const char *text_of(struct request *r, const struct json_node *root,
                           const char *name, size_t min, size_t max)
{
    const struct json_node *n = json_tree_member(root, name);
    const char *text = n != NULL && n->text != NULL ? n->text : "";
    size_t len = strlen(text);

    if (len < min || len > max) {
        reply_error(r, S3_InvalidArgument, "%s: must have %zu to %zu bytes",
                    name, min, max);
        return NULL;
    }
    return text;
}

static void put_remote(struct request *r, struct meta_remote *remote,
                       const char *secret, const char *accept)
{
    enum remote_kind kind = REMOTE_PLAIN;
    struct buf sealed = {0};
    struct err err = {{0}};
    int rc = remote_seal(r->store, remote->name, secret, &sealed, &err);

    remote->secret = sealed.data;
    remote->secret_len = sealed.len;
    if (rc == 0) {
        rc = remote_try(r->store, remote, &kind, &err);
    }
    if (rc == 0) {
        rc = away_try_address(r->store, remote, &err);
    }
    if (rc != 0) {
        reply_error(r, S3_InvalidArgument, "%s: %s", remote->name, err.text);
    } else if (kind == REMOTE_PLAIN && strcmp(accept, LOSES) != 0) {
        reply_error(r, S3_PreconditionFailed,
                    "%s accepts the access key, but does not identify itself "
                    "as Godwit or MinIO, so replicas there will not keep their "
                    "version ids and times. To allow this, add --accept " LOSES,
                    remote->name);
    } else {
        const struct command_remote c = {
            .name = remote->name,
            .url = remote->url,
            .region = remote->region,
            .access_key = remote->access_key,
            .secret = sealed.data,
            .secret_len = sealed.len,
            .users = remote->users,
        };
        command_remote_put(&r->command, &c, r->time_ms);
        rc = request_propose_wait(r, NULL, &err);
        if (rc == ERR_LIMIT) {
            reply_error(r, S3_PreconditionFailed,
                        "the limit of %d remotes is reached", META_REMOTES_MAX);
        } else if (rc != 0) {
            reply_err(r, rc, &err);
        } else {
            reply_json(r);
            buf_printf(&r->reply_body, "{\"store\":\"%s\"}\n",
                       remote_kind_name(kind));
        }
    }
    buf_free(&sealed);
}

void admin_remote_put(struct request *r)
{
    struct meta_remote remote = {0};
    const struct json_node *root;
    const char *secret, *accept;
    struct json_tree *tree = NULL;
    struct err err = {{0}};

    if (!admin_is_ready(r)) {
        return;
    }
    if (json_tree_read(r->document.data, r->document.len, &tree, &err) != 0) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
        return;
    }
    root = json_tree_root(tree);
    remote.name = (char *)text_of(r, root, "name", 1, META_REMOTE_NAME_MAX);
    if (remote.name != NULL && check_name(r, remote.name) &&
        (remote.url =
             (char *)text_of(r, root, "url", 1, META_REMOTE_URL_MAX)) != NULL &&
        (remote.region = (char *)text_of(r, root, "region", 1,
                                         META_REMOTE_REGION_MAX)) != NULL &&
        (remote.access_key = (char *)text_of(r, root, "access_key", 1,
                                             META_ACCESS_KEY_MAX)) != NULL &&
        (remote.users = (char *)text_of(r, root, "users", 0,
                                        META_REMOTE_USERS_MAX)) != NULL &&
        (accept = text_of(r, root, "accept", 0, 64)) != NULL &&
        (secret = text_of(r, root, "secret", 1, META_SECRET_KEY_MAX)) != NULL) {
        put_remote(r, &remote, secret, accept);
    }
    json_tree_free(tree);
}

void admin_remote_remove(struct request *r)
{
    const char *name = request_param(r, "name");
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r) || !check_name(r, name)) {
        return;
    }
    command_remote_remove(&r->command, name);
    rc = request_propose_wait(r, NULL, &err);
    if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed,
                    "%s: the remote is still used by a bucket link, a move or "
                    "a storage class",
                    name);
    } else if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s: there is no such remote", name);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}
