#include "store/remotes/sites/site_preview.h"

#include <string.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "store/jobs/policy_walk.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

/* Most clients wait a minute for an answer, and a site ten seconds. */
#define COUNTING_MS 15000
#define VERSIONS_MAX 20000 /* of a bucket */

struct count {
    uint64_t now_ms, versions, due;
    bool is_whole;
};

static int count_version(void *count, const struct policy_seen *seen,
                         struct err *err)
{
    struct count *c = count;

    if (c->versions == VERSIONS_MAX) {
        return err_set(err, ERR_LIMIT, "the bucket has too many versions");
    }
    c->versions++;
    c->due += policy_is_due(seen, c->now_ms);
    return 0;
}

static void count_here(struct store *store, const struct store_policy *policy,
                       struct count *out)
{
    const struct policy_walk walk = {.store = store,
                                     .bucket = policy->bucket,
                                     .prefix = "",
                                     .policy = policy,
                                     .now_ms = meta_clock_ms(store->meta),
                                     .see = count_version,
                                     .arg = out};

    out->now_ms = walk.now_ms;
    out->is_whole = policy_walk(&walk, &(struct err){{0}}) == 0;
}

static void count_there(struct store *store, const struct site *site,
                        const char *text, struct count *out)
{
    struct s3_client *client = NULL;
    struct json_tree *answer = NULL;
    struct err err = {{0}};
    struct buf json = {0};

    if (site_client(store, site, &client, &err) == 0 &&
        s3_client_tell(client, "/-/policy",
                       STRINGS("dry-run", "", "copied", "", "slice",
                               DECIMAL(VERSIONS_MAX)),
                       text, strlen(text), &json, &err) == 0) {
        answer = json_tree_of((const char *)json.data);
    }
    out->versions = json_u64_or(json_tree_root(answer), "versions", 0);
    out->due = json_u64_or(json_tree_root(answer), "due", 0);
    out->is_whole = answer != NULL && out->versions < VERSIONS_MAX;
    json_tree_free(answer);
    buf_free(&json);
    s3_client_free(client);
}

static void say(const struct store_policy *policy, const struct site *site,
                const struct count *c, struct buf *lines)
{
    buf_printf(lines, "bucket %s gets rules at %s that delete what has expired",
               policy->bucket, site->url);
    if (c->is_whole || c->versions > 0) {
        buf_printf(lines,
                   ": %llu of %s %llu versions there go at once, and others as "
                   "they expire",
                   (unsigned long long)c->due,
                   c->is_whole ? "its" : "the first",
                   (unsigned long long)c->versions);
    }
    buf_char(lines, '\n');
}

void site_preview_rules(const struct site_preview *p, const struct site *site,
                        const char *text)
{
    bool has_time = clock_mono_ms() < p->began_ms + COUNTING_MS;
    struct store_policy *policy = NULL;
    struct count c = {.due = 0};

    if (store_policy_read(text, strlen(text), &policy, NULL) != 0 ||
        !store_policy_ends(policy)) {
        store_policy_free(policy);
        return;
    }
    if (has_time && site == p->own) {
        count_here(p->store, policy, &c);
    } else if (has_time) {
        count_there(p->store, site, text, &c);
    }
    say(policy, site, &c, p->lines);
    store_policy_free(policy);
}
