/* Runs the routes of the admin API, and has what their handlers share. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "cluster/topics.h"
#include "gateway/access/users/identities.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/admin_row.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "store/identity/access.h"
#include "store/jobs/key_slice.h"
#include "store/store.h"

/* ---- what a route requires ---- */

bool admin_is_ready(struct request *r)
{
    return atomic_load(&r->store->ready) ||
           reply_refuse(r, S3_ServiceUnavailable, "the server is starting");
}

bool admin_is_in_cluster(struct request *r)
{
    return r->store->cluster != NULL ||
           reply_refuse(
               r, S3_InvalidRequest,
               "this server is not in a cluster: start it with --cluster "
               "ADDR:PORT to create one");
}

/* A site of a site group learns every secret key. */
bool admin_may_manage_sites(struct request *r)
{
    if (!r->user->root || r->session != NULL || r->user->key_expires_ms != 0) {
        return reply_refuse(
            r, S3_AccessDenied,
            "this operation requires one of root's permanent access keys");
    }
    return true;
}

static bool may_run(struct request *r)
{
    return (!s3_op_has(r->op, ROUTE_ROOT_KEY) || admin_may_manage_sites(r)) &&
           (s3_op_has(r->op, ROUTE_EARLY) || admin_is_ready(r)) &&
           (!s3_op_has(r->op, ROUTE_CLUSTER) || admin_is_in_cluster(r));
}

/* The caller frees *@tree in any case. */
static int parse_body(struct request *r, struct json_tree **tree,
                      struct err *err)
{
    if (json_tree_read(r->document.data, r->document.len, tree, err) != 0) {
        return ERR_BAD_INPUT;
    }
    r->body = json_tree_root(*tree);
    return r->body->kind == JSON_OBJECT
               ? 0
               : err_set(err, ERR_BAD_INPUT, "body: must be a JSON object");
}

/* Many clients send {} where they have nothing to say. */
static bool is_empty(const struct buf *body)
{
    struct json_tree *tree = nullptr;

    if (body->len == 0) {
        return true;
    }
    bool is = json_tree_read(body->data, body->len, &tree, nullptr) == 0 &&
              json_tree_root(tree)->kind == JSON_OBJECT &&
              json_tree_root(tree)->count == 0;

    json_tree_free(tree);
    return is;
}

static int run(struct request *r, struct json_tree **tree, struct err *err)
{
    const struct admin_row *row = admin_input_row(r);

    /* The route's flags must agree with its row. */
    CHECK(s3_op_has(r->op, ROUTE_JSON) == (row->members != nullptr));
    CHECK(!s3_op_has(r->op, ROUTE_BODY) || row->document != nullptr);
    if (!may_run(r)) {
        return ADMIN_REPLIED;
    }
    if (!s3_op_has(r->op, ROUTE_JSON | ROUTE_BODY) && !is_empty(&r->document)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "body: this route takes none; its parameters belong in the query");
    }
    if (row->members != nullptr && parse_body(r, tree, err) != 0) {
        return ERR_BAD_INPUT;
    }
    const struct admin_given given = {r->params, r->param_count, r->body};

    if (admin_row_validate(row, &given, err) != 0) {
        return ERR_BAD_INPUT;
    }
    return s3_operation(r->op)->admin(r, err);
}

void admin_dispatch(struct request *r)
{
    struct buf answer = {0};
    struct noticed_answer a = {.json = json_write_start(&answer)};
    struct json_tree *tree = NULL;
    struct err err = {{0}};

    r->json = &a.json;
    int rc = run(r, &tree, &err);

    if (r->status == 0 && rc == 0) {
        notices_finish(&a);
        buf_append(&r->reply_body, answer.data, answer.len);
        reply_json_finish(r, 200, &a.json);
    } else if (r->status == 0) {
        reply_err(r, rc, &err);
    }
    r->json = NULL;
    r->body = NULL;
    json_tree_free(tree);
    buf_free(&a.notices);
    buf_wipe(&answer); /* it may hold a secret that was not sent */
}

/* ---- the request ---- */

struct key_slice admin_read_slice(const struct request *r)
{
    return (struct key_slice){.after = admin_param(r, "slice-after"),
                              .versions = admin_number(r, "slice")};
}

void admin_write_slice(struct request *r, const struct key_slice *s)
{
    if (s->versions > 0) {
        json_write_text(r->json, "slice_next", key_slice_next(s));
    }
}

/* ---- the reply ---- */

int admin_refuse(struct request *r, enum s3_error e, const char *fmt, ...)
{
    char message[ERR_TEXT_SIZE];
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(message, sizeof message, fmt, ap);
    va_end(ap);
    reply_error(r, e, "%s", message);
    return ADMIN_REPLIED;
}

int admin_show_error(struct request *r, int rc, const struct err *err)
{
    return rc == ERR_NOT_FOUND ? admin_refuse(r, S3_NotFound, "%s", err->text)
           : rc == ERR_PRECONDITION
               ? admin_refuse(r, S3_PreconditionFailed, "%s", err->text)
               : rc;
}

int admin_identity_error(struct request *r, int rc, const struct err *err)
{
    if (rc == 0 || rc == ADMIN_REPLIED) {
        return rc;
    }
    identities_reply_err(r, rc, err);
    return ADMIN_REPLIED;
}

int admin_propose(struct request *r, const char *what)
{
    struct err err = {{0}};
    int rc = request_propose_wait(r, NULL, &err);

    buf_clear(&r->command);
    switch (rc) {
        case 0:
            return 0;
        case ERR_EXISTS:
            return admin_refuse(r, S3_PreconditionFailed, "%s: already exists",
                                what);
        case ERR_NOT_FOUND:
            return admin_refuse(r, S3_NotFound, "%s: does not exist", what);
        case ERR_PRECONDITION:
            return admin_refuse(r, S3_PreconditionFailed,
                                "%s: still owns buckets", what);
        default:
            reply_err(r, rc, &err);
            return ADMIN_REPLIED;
    }
}

void admin_warn(struct request *r, const char *text)
{
    if (text[0] != '\0') {
        json_write_text(r->json, "warning", text);
    }
}

bool admin_begin_server(struct json_writer *w, const struct topic_answer *a)
{
    json_write_object(w, NULL);
    json_write_u64(w, "id", a->server);
    json_write_text(w, "name", a->name);
    if (a->status != 0) {
        json_write_text(w, "error", a->why.text);
    }
    return a->status == 0;
}

int admin_reply_raw(struct request *r, const char *content_type)
{
    reply_typed(r, 200, content_type);
    return 0;
}
