/* GET, POST and DELETE of /-/catalogue/follow: the copy of the catalogue that
 * is kept up to date in another store. */
#include <stdlib.h>

#include "base/err.h"
#include "base/json.h"
#include "gateway/access/s3_task.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_follow.h"
#include "meta/format.h"
#include "meta/read/meta_follow.h"
#include "store/jobs/follower.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

static void put_follow(struct buf *b, struct store *store,
                       const struct meta_follow *at)
{
    struct follower_state s;

    buf_str(b, "\"follow\":");
    if (at == NULL) {
        buf_str(b, "null");
        return;
    }
    follower_look(&s);
    s.uploads = s.uploads && s.since_ms == at->since_ms;
    buf_char(b, '{');
    put_json_member(b, "remote", at->remote, false);
    put_json_member(b, "url", at->url, false);
    put_json_member(b, "path", at->path, false);
    put_json_u64(b, "since_ms", at->since_ms, false);
    if (s.uploads) {
        put_json_u64(b, "age_ms", s.age_ms, false);
    }
    put_json_member(b, "trouble", s.uploads ? s.trouble.text : "", false);
    put_json_member(b, "state",
                    s.uploads && s.is_whole ? "following"
                    : store_leads(store)    ? "starting"
                                            : "elsewhere",
                    true);
    buf_char(b, '}');
}

void admin_follow_json(struct store *store, struct buf *b)
{
    struct meta_follows all = {.count = 0};

    if (atomic_load(&store->ready)) {
        meta_follows_get(store->meta, &all, NULL);
    }
    put_follow(b, store, all.active);
    buf_char(b, ',');
    meta_follows_free(&all);
}

void admin_follow(struct request *r)
{
    struct meta_follows all = {.count = 0};
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = meta_barrier(r->store->meta, &err);
    rc = rc == 0 ? meta_follows_get(r->store->meta, &all, &err) : rc;
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_char(&r->reply_body, '{');
        put_follow(&r->reply_body, r->store, all.active);
        buf_str(&r->reply_body, "}\n");
    }
    meta_follows_free(&all);
}

/* False: a reply was made. */
static bool is_possible(struct request *r)
{
    if (!admin_is_ready(r)) {
        return false;
    }
    if (meta_format(r->store->meta) < format_of_command(COMMAND_FOLLOW_SET)) {
        reply_error(r, S3_PreconditionFailed,
                    "all servers of the cluster must be upgraded first");
        return false;
    }
    return true;
}

static void propose(struct request *r, const char *not_found)
{
    struct err err = {{0}};
    int rc = request_propose_wait(r, NULL, &err);

    if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s", not_found);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        job_wake(jobs_find(r->store->jobs, follow_job.name));
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

/* ?remote and ?path. */
void admin_follow_set(struct request *r)
{
    const char *remote = request_param(r, "remote");
    const char *path = request_param(r, "path");
    struct buf author = {0};
    struct err err = {{0}};
    char *url = NULL;
    int rc;

    if (!is_possible(r)) {
        return;
    }
    if (remote == NULL || path == NULL) {
        reply_error(r, S3_InvalidArgument, "remote and path are required");
        return;
    }
    s3_task_put_caller(r, &author);
    rc = follower_try(r->store, remote, path, &author, &url, &err);
    if (rc == 0) {
        COMMAND(&r->command, FOLLOW_SET, .remote = bytes_of(remote),
                .url = bytes_of(url), .path = bytes_of(path),
                .author = bytes_of_buf(&author), .time_ms = r->time_ms);
        propose(r, "remote: there is no such remote");
    } else if (rc == ERR_BAD_INPUT) {
        reply_error(r, S3_InvalidArgument, "path: %s", err.text);
    } else if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s", err.text);
    } else if (rc == ERR_DENIED) {
        reply_error(r, S3_AccessDenied, "%s", err.text);
    } else if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed, "%s/%s: %s", remote, path,
                    err.text);
    } else {
        reply_err(r, rc, &err);
    }
    free(url);
    buf_free(&author);
}

void admin_follow_stop(struct request *r)
{
    if (is_possible(r)) {
        COMMAND(&r->command, FOLLOW_STOP, .time_ms = r->time_ms);
        propose(r, "the catalogue is not being followed");
    }
}
