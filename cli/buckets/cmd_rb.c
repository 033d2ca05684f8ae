/* godwit rb: remove buckets. */
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/outcome.h"
#include "cli/frame/parallel.h"
#include "cli/frame/slips.h"
#include "cli/transfer/buckets.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/objects.h"
#include "cli/transfer/replication.h"
#include "client/s3_trial.h"
#include "policy/store_policy.h"

#define THREADS 16     /* for requests about single versions */
#define LOCKS_SHOWN 10 /* enough to see why; the rest are counted */

struct options {
    struct cli_options common;
    bool force, versions, dry_run;
};

static const struct config_row table[] = {
    CLI_FLAG("force", force,
             "Remove the bucket's objects first, without asking."),
    CLI_FLAG("versions", versions,
             "With --force: permanently remove every version in a bucket that "
             "has versioning."),
    OUTCOME_ROWS(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

struct bucket {
    struct objects b;
    struct store_policy *policy; /* NULL: none that the caller may read */
    const struct s3_versions *page;
    _Atomic uint64_t kept;
};

static void keep(struct bucket *k, const struct s3_version *v, struct err *why)
{
    if (k->kept++ < LOCKS_SHOWN) {
        err_wrap(why, ERR_RETAINED, "s3://%s/%s, version %s", k->b.bucket,
                 v->key, v->version);
        outcome_failed(k->b.outcome, ERR_RETAINED, why);
    }
}

/* A rule's hold, and its minimum for older objects, show in no header. */
static bool is_kept_by_rule(const struct bucket *k, const struct s3_version *v,
                            struct err *why)
{
    const struct store_version facts = {.key = v->key,
                                        .modified_ms = v->time_ms};
    struct store_verdict verdict;
    char until[40];

    store_policy_judge(k->policy, &facts, clock_real_ms(), &verdict);
    if (verdict.kept == STORE_KEPT_HOLD) {
        err_set(why, ERR_RETAINED, "is held by the policy's rule %s",
                verdict.kept_by->name);
    } else if (verdict.kept == STORE_KEPT_RETENTION) {
        err_set(why, ERR_RETAINED,
                "is retained by the policy's rule %s until %s UTC",
                verdict.kept_by->name, cli_time(verdict.until_ms, until));
    }
    return verdict.kept != STORE_KEPT_NOT;
}

/* If a version cannot be examined, the store still refuses to delete it. */
static void check_lock(void *arg, size_t index)
{
    struct bucket *k = arg;
    const struct s3_version *v = &k->page->items[index];
    struct s3_info info;
    struct err why = {{0}};

    if (!v->is_marker && is_kept_by_rule(k, v, &why)) {
        keep(k, v, &why);
        return;
    }
    if (v->is_marker || s3_client_head_version(k->b.client, k->b.bucket, v->key,
                                               v->version, &info, NULL) != 0) {
        return;
    }
    if (objects_check_unlocked(&info, &why) != 0) {
        keep(k, v, &why);
    }
    s3_info_free(&info);
}

static int check_locks(void *arg, const struct s3_versions *v, struct err *err)
{
    struct bucket *k = arg;

    (void)err;
    k->page = v;
    parallel_each(v->count, THREADS, check_lock, k);
    return 0;
}

/* Other stores have no such policy, and refuse the request in many ways. */
static void read_policy(struct bucket *k)
{
    struct answer a = {0};
    const struct json_node *policy = NULL;

    if (answer_ask(k->b.client, "GET", "/-/policy",
                   STRINGS("bucket", k->b.bucket), &a, NULL) == 0 &&
        a.root != NULL) {
        policy = answer_at(a.root, "policy?");
    }
    if (policy != NULL) {
        (void)store_policy_read(policy->raw, policy->raw_len, &k->policy, NULL);
    }
    answer_free(&a);
}

/* The bucket's end would also discard the backlog, and so leave its replica
 * half emptied. The sites of a group share the bucket itself. */
static int check_link(const struct objects *b, struct err *err)
{
    struct replication r;
    int rc = replication_read(b->client, b->bucket, NULL, &r, err);

    return rc != 0 || !r.removals || r.of_site_group
               ? rc
               : err_set(err, ERR_DENIED,
                         "nothing was removed, because its replica would lose "
                         "its versions too; first run godwit link rm %s",
                         b->bucket);
}

static void remove_version(void *arg, size_t index)
{
    struct bucket *k = arg;
    const struct s3_version *v = &k->page->items[index];
    struct err why = {{0}};

    if (k->b.outcome->dry_run ||
        s3_client_delete_version(k->b.client, k->b.bucket, v->key, v->version,
                                 &why) == 0) {
        outcome_deleted(k->b.outcome, k->b.bucket, v->key, v->version);
    } else {
        keep(k, v, &why);
    }
}

static int remove_versions(void *arg, const struct s3_versions *v,
                           struct err *err)
{
    struct bucket *k = arg;

    if (objects_remove_versions_at_once(&k->b, v)) {
        return 0;
    }
    /* A version's own request tells why it stays. */
    k->page = v;
    parallel_each(v->count, k->b.outcome->dry_run ? 1 : THREADS, remove_version,
                  k);
    return k->kept == 0
               ? 0
               : err_set(err, ERR_DENIED,
                         "stopped, because %llu versions could not be removed",
                         (unsigned long long)k->kept);
}

/* Godwit shows a version id for every object of a bucket that has had
 * versioning. Other stores may leave out the id "null", so they prove nothing.
 */
static bool shows_no_versioning(const struct objects *b)
{
    const struct s3_list l = {.bucket = b->bucket, .max_keys = 1};
    struct s3_page p = {0};
    struct s3_info info;
    bool shows = false;

    if (s3_client_list_objects(b->client, &l, &p, NULL) == 0 &&
        p.object_count > 0 &&
        s3_client_head_object(b->client, b->bucket, p.objects[0].key, &info,
                              NULL) == 0) {
        shows = s3_trial_offer(&info.response) == REMOTE_GODWIT &&
                *http_response_text(&info.response, "x-amz-version-id") == '\0';
        s3_info_free(&info);
    }
    s3_page_free(&p);
    return shows;
}

static int read_versioning(const struct objects *b, bool *versioned,
                           struct err *err)
{
    int rc = buckets_is_versioned(b->client, b->bucket, versioned, err);

    if (rc != ERR_DENIED) {
        return rc;
    }
    return shows_no_versioning(b) ? 0
                                  : err_wrap(err, rc,
                                             "nothing was removed, because the "
                                             "bucket may keep versions");
}

/* Removes nothing unless the whole bucket can go, as far as that can be told.
 */
static int empty_bucket(const struct buckets_removal *o, struct bucket *k,
                        struct err *err)
{
    const struct filter all = {.count = 0};
    bool versioned, locked = false;
    int rc = read_versioning(&k->b, &versioned, err);

    if (rc == 0 && versioned) {
        rc = buckets_is_locked(k->b.client, k->b.bucket, &locked, err);
    }
    if (rc == 0 && versioned && o->versions) {
        rc = check_link(&k->b, err);
    }
    if (rc == 0 && locked && o->force) {
        read_policy(k);
        rc = objects_each_version_page(&k->b, NULL, check_locks, k, err);
    }
    if (rc != 0) {
        return o->force ? rc
                        : err_set(err, ERR_BUCKET_NOT_EMPTY,
                                  "the bucket is not empty");
    }
    if (k->kept > 0) {
        return err_set(
            err, ERR_RETAINED,
            "nothing was removed, because Object Lock keeps %llu version%s",
            (unsigned long long)k->kept, k->kept == 1 ? "" : "s");
    }
    if (versioned && !o->versions) {
        return err_set(
            err, ERR_BUCKET_NOT_EMPTY,
            "the bucket is not empty: it keeps versions, which `godwit ls "
            "--versions` lists; --force --versions removes them for good%s",
            locked ? ", unless Object Lock keeps them" : "");
    }
    if (!o->force) {
        return err_set(
            err, ERR_BUCKET_NOT_EMPTY,
            "the bucket is not empty; --force removes its objects too");
    }
    return versioned
               ? objects_each_version_page(&k->b, NULL, remove_versions, k, err)
               : objects_remove_below(&k->b, "", &all, err);
}

/* A site group refuses an empty bucket while deletions are being replicated. */
static bool is_empty(const struct objects *b)
{
    return buckets_check_empty(b->client, b->bucket, NULL) == 0;
}

/* Whoever may not list versions can still see that there are objects. */
static int check_empty(const struct objects *b, struct err *err)
{
    bool any = false, itself;
    int rc = buckets_check_empty(b->client, b->bucket, err);

    if (rc == ERR_DENIED && objects_peek(b, "", &any, &itself, NULL) == 0 &&
        any) {
        return err_set(err, ERR_BUCKET_NOT_EMPTY, "the bucket is not empty");
    }
    return rc;
}

int buckets_remove(struct s3_client *c, const char *name,
                   const struct buckets_removal *o, struct err *err)
{
    struct outcome outcome = {
        .command = &cli_rb, .json = o->json, .dry_run = o->dry_run};
    struct bucket k = {.b = {.client = c, .bucket = name, .outcome = &outcome}};
    /* This also shows, before anything is lost, whether it is allowed. */
    int rc = o->dry_run ? check_empty(&k.b, err)
                        : s3_client_delete_bucket(c, name, err);

    if (rc == ERR_BUCKET_NOT_EMPTY && !is_empty(&k.b)) {
        rc = empty_bucket(o, &k, err);
        rc = rc != 0 || o->dry_run ? rc : s3_client_delete_bucket(c, name, err);
        store_policy_free(k.policy);
    }
    if (rc == 0) {
        outcome_deleted(&outcome, name, "", NULL);
    }
    return rc != 0 ? err_wrap(err, rc, "s3://%s", name) : 0;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    const struct buckets_removal how = {o->force, o->versions, o->common.json,
                                        o->dry_run};
    struct cli_target *targets = mem_calloc((size_t)rest, sizeof *targets);
    struct s3_client *c = NULL;
    int rc = slips_check_removed(argv + 1, rest, err);

    if (o->versions && !o->force) {
        rc = err_set(err, ERR_BAD_INPUT, "--versions: works only with --force");
    }
    for (int i = 0; rc == 0 && i < rest; i++) {
        rc = cli_target(argv[i + 1], false, &targets[i], err);
        if (rc == 0 &&
            (targets[i].bucket[0] == '\0' || targets[i].key[0] != '\0')) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "%s: give s3://BUCKET without a key; godwit rm -r "
                         "removes a prefix",
                         argv[i + 1]);
        }
    }
    rc = rc != 0 ? rc : cli_open(&o->common, &c, err);
    for (int i = 0; i < rest; i++) {
        rc = rc != 0 ? rc : buckets_remove(c, targets[i].bucket, &how, err);
        cli_target_free(&targets[i]);
    }
    s3_client_free(c);
    free(targets);
    return outcome_json_error(o->common.json, rc, err);
}

const struct cli_command cli_rb = {
    "rb",
    "[options] s3://BUCKET ...",
    "remove buckets",
    "Remove empty buckets, and stop at the first that cannot be removed. "
    "--force "
    "removes the objects too. If the bucket has versioning, that also needs "
    "--versions. If Object Lock keeps a version, nothing is removed, and the "
    "version is named with its retention or hold. A bucket that replicates "
    "the removal of versions is refused.",
    table,
    OUTCOME_OTHER_NAMES,
    CLI_ACT(act, struct options, 1, 1000000),
};
