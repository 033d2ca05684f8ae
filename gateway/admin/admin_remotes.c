/* Other stores below /-/: /-/remotes and /-/remotes/ca. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "crypto/ca_bundle.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_link.h"
#include "meta/read/meta_link.h"
#include "store/keys/remote.h"
#include "store/links/link_remote.h"
#include "store/objects/away_put.h"
#include "store/sites/site_group.h"
#include "store/sites/site_state.h"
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
        put_json_u64(&r->reply_body, "created_ms", list[i].created_ms, false);
        buf_str(&r->reply_body, "\"ca\":");
        ca_bundle_describe(list[i].ca, &r->reply_body);
        buf_char(&r->reply_body, '}');
    }
    buf_str(&r->reply_body, "]}\n");
    meta_remotes_free(list, count);
}

/* ---- adding ---- */

/* A name stands in the place of a region in an ARN. Whoever can change the
 * remote of a site receives all secret keys. False: a reply was made. */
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
    return good && (!site_is_remote_name(name) || admin_may_manage_sites(r));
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

/* Reads the body's member "ca" into @out. Without that member, a remote keeps
 * the CA that it has. False: a reply was made. */
static bool read_ca(struct request *r, const struct json_node *root,
                    const struct meta_remote *remote, struct buf *out)
{
    const struct json_node *n = json_tree_member(root, "ca");
    struct meta_remote old = {0};
    struct err err = {{0}};
    int rc;

    if (n == NULL) {
        rc = meta_remote_get(r->store->meta, remote->name, &old, &err);
        buf_str(out, rc == 0 ? old.ca : "");
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
        meta_remote_free(&old);
    } else if (n->kind != JSON_STRING) {
        rc = err_set(&err, ERR_BAD_INPUT, "ca: must be a string");
    } else {
        rc = remote_read_ca(r->store, "ca", n->text, remote->url, out, &err);
    }
    if (rc == ERR_BAD_INPUT || rc == ERR_PRECONDITION) {
        reply_error(
            r, rc == ERR_BAD_INPUT ? S3_InvalidArgument : S3_PreconditionFailed,
            "%s", err.text);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    }
    return rc == 0;
}

static void save(struct request *r, const struct meta_remote *remote,
                 enum remote_kind kind)
{
    struct err err = {{0}};
    int rc;

    remote_put_command(remote, r->time_ms, &r->command);
    rc = request_propose_wait(r, NULL, &err);
    if (rc == ERR_LIMIT) {
        reply_error(r, S3_PreconditionFailed,
                    "the limit of %d remotes is reached", META_REMOTES_MAX);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_printf(&r->reply_body,
                   "{\"store\":\"%s\",\"ca\":", remote_kind_name(kind));
        ca_bundle_describe(remote->ca, &r->reply_body);
        buf_str(&r->reply_body, "}\n");
    }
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
        save(r, remote, kind);
    }
    buf_free(&sealed);
}

void admin_remote_put(struct request *r)
{
    struct meta_remote remote = {0};
    const struct json_node *root;
    const char *secret, *accept;
    struct buf ca = {0};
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
        (secret = text_of(r, root, "secret", 1, META_SECRET_KEY_MAX)) != NULL &&
        read_ca(r, root, &remote, &ca)) {
        remote.ca = (char *)ca.data;
        put_remote(r, &remote, secret, accept);
    }
    buf_free(&ca);
    json_tree_free(tree);
}

/* ---- another CA ---- */

/* @remote is a copy, which gets the CA in @root. */
static void trust(struct request *r, const struct json_node *root,
                  struct meta_remote remote)
{
    bool is_site = site_is_remote_name(remote.name) &&
                   text_starts(remote.access_key, SITE_KEY_PREFIX);
    enum remote_kind kind = REMOTE_PLAIN;
    struct err err = {{0}};
    struct buf ca = {0};
    int rc;

    if (!read_ca(r, root, &remote, &ca)) {
        buf_free(&ca);
        return;
    }
    remote.ca = (char *)ca.data;
    if (remote_try(r->store, &remote, &kind, &err) != 0) {
        reply_error(r, S3_InvalidArgument, "%s: %s", remote.name, err.text);
    } else if (is_site &&
               (rc = site_trust(r->store,
                                remote.name + strlen(SITE_REMOTE_PREFIX),
                                remote.ca, &err)) != 0) {
        reply_err(r, rc, &err);
    } else {
        save(r, &remote, kind);
    }
    buf_free(&ca);
}

void admin_remote_trust(struct request *r)
{
    struct meta_remote remote = {0};
    const struct json_node *root, *member;
    struct json_tree *tree = NULL;
    struct err err = {{0}};
    const char *name;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    if (json_tree_read(r->document.data, r->document.len, &tree, &err) != 0) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
        return;
    }
    root = json_tree_root(tree);
    member = json_tree_member(root, "name");
    name = member != NULL ? member->text : "";
    if (json_tree_member(root, "ca") == NULL) {
        reply_error(r, S3_InvalidArgument, "ca: is missing");
    } else if (check_name(r, name)) {
        rc = meta_remote_get(r->store->meta, name, &remote, &err);
        if (rc == 0) {
            trust(r, root, remote);
        } else if (rc == ERR_NOT_FOUND) {
            reply_error(r, S3_NotFound, "%s", err.text);
        } else {
            reply_err(r, rc, &err);
        }
    }
    meta_remote_free(&remote);
    json_tree_free(tree);
}

/* ---- removing ---- */

void admin_remote_remove(struct request *r)
{
    const char *name = request_param(r, "name");
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r) || !check_name(r, name)) {
        return;
    }
    COMMAND(&r->command, REMOTE_REMOVE, .name = bytes_of(name));
    rc = request_propose_wait(r, NULL, &err);
    if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed,
                    "%s: the remote is still used by a bucket link, a move, "
                    "a storage class or godwit catalogue follow",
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
