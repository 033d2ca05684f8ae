/* GET, POST and DELETE of /-/catalogue/follow: the copy of the catalogue that
 * is kept up to date in another store. */
#include <stdlib.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "gateway/access/s3_task.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/history/command_follow.h"
#include "meta/tables/history/meta_follow.h"
#include "store/follow/follower.h"
#include "store/jobs/jobs.h"
#include "store/store.h"
#include "store/tasks/residency.h"

void admin_window_json(const struct recovery_window *window,
                       struct json_writer *w)
{
    if (window->oldest_ms == 0) {
        return;
    }
    json_write_object(w, "window");
    json_write_u64(w, "oldest_ms", window->oldest_ms);
    json_write_u64(w, "unbroken_ms", window->unbroken_ms);
    json_write_end(w);
}

static void put_follow(struct json_writer *w, struct store *store,
                       const struct meta_follow *at)
{
    struct follower_state s;

    if (at == NULL) {
        json_write_raw(w, "follow", "null");
        return;
    }
    follower_look(&s);
    s.uploads = s.uploads && s.since_ms == at->since_ms;
    json_write_object(w, "follow");
    json_write_text(w, "remote", at->remote);
    json_write_text(w, "url", at->url);
    json_write_text(w, "path", at->path);
    json_write_u64(w, "since_ms", at->since_ms);
    if (s.uploads) {
        json_write_u64(w, "age_ms", s.age_ms);
        admin_window_json(&s.window, w);
    }
    json_write_text(w, "trouble", s.uploads ? s.trouble.text : "");
    json_write_text(w, "state",
                    s.uploads && s.is_whole ? "following"
                    : store_leads(store)    ? "starting"
                                            : "elsewhere");
    json_write_end(w);
}

void admin_follow_json(struct store *store, struct json_writer *w)
{
    struct meta_follows all = {.count = 0};

    if (atomic_load(&store->ready)) {
        meta_follows_get(store->meta, &all, NULL);
    }
    put_follow(w, store, all.active);
    meta_follows_free(&all);
}

int admin_follow(struct request *r, struct err *err)
{
    struct meta_follows all = {.count = 0};
    int rc = meta_barrier(r->store->meta, err);

    rc = rc == 0 ? meta_follows_get(r->store->meta, &all, err) : rc;
    put_follow(r->json, r->store, all.active);
    meta_follows_free(&all);
    return rc;
}

static int propose(struct request *r, const char *not_found, struct err *err)
{
    int rc = request_propose_wait(r, NULL, err);

    if (rc == 0) {
        job_wake(jobs_find(r->store->jobs, follow_job.name));
    }
    return rc == ERR_NOT_FOUND ? admin_refuse(r, S3_NotFound, "%s", not_found)
                               : rc;
}

/* ?remote and ?path. */
static void warn_of_residency(struct request *r)
{
    struct err why = {{0}};

    if (residency_warn_of_copy(r->store, &why) == ERR_DENIED) {
        json_write_text(r->json, "warning", why.text);
    }
}

int admin_follow_set(struct request *r, struct err *err)
{
    const char *remote = admin_param(r, "remote");
    const char *path = admin_param(r, "path");
    struct buf author = {0};
    char *url = NULL;
    struct follower_trial trial = {.is_shared = false};
    int rc;

    s3_task_put_caller(r, &author);
    rc = follower_try(r->store, remote, path, &author, &url, &trial, err);
    if (trial.is_shared) {
        notices_add(r,
                    "%s/%s already has the copy of another store; give each "
                    "store a prefix of its own",
                    remote, path);
    }
    if (trial.soft_deletes) {
        notices_add(
            r,
            "%s may keep deleted objects (soft delete), so every receipt will "
            "say that a copy of the catalogue may remain there",
            remote);
    }
    if (rc == 0) {
        warn_of_residency(r);
        COMMAND(&r->command, FOLLOW_SET, .remote = bytes_of(remote),
                .url = bytes_of(url), .path = bytes_of(path),
                .author = bytes_of_buf(&author), .time_ms = r->time_ms);
        rc = propose(r, "remote: there is no such remote", err);
    } else if (rc == ERR_BAD_INPUT) {
        err_wrap(err, rc, "path");
    } else if (rc == ERR_DENIED) {
        rc = admin_refuse(r, S3_AccessDenied, "%s", err->text);
    } else if (rc == ERR_PRECONDITION) {
        err_wrap(err, rc, "%s/%s", remote, path);
    }
    free(url);
    buf_free(&author);
    return admin_show_error(r, rc, err);
}

int admin_follow_stop(struct request *r, struct err *err)
{
    COMMAND(&r->command, FOLLOW_STOP, .time_ms = r->time_ms);
    return propose(r, "the catalogue is not being followed", err);
}
