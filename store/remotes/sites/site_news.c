#include "store/remotes/sites/site_news.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "store/jobs/job.h"
#include "store/remotes/sites/site_group.h"

#define OTHERS (SITES_MAX - 1)

/* Returns NULL if the group has no such site. */
static const struct site *other(const struct site_news *n, size_t i)
{
    return i == 0 ? n->before.next : n->before.previous;
}

/* Returns NULL for a site that is not to be asked. End with hang_up. */
static struct s3_client *call(struct site_news *n, struct job *job, size_t i)
{
    struct s3_client *client = NULL;

    if (other(n, i) != NULL && !n->silent[i]) {
        n->silent[i] = site_client(n->store, other(n, i), &client,
                                   &(struct err){{0}}) != 0;
        job_use_client(job, client);
    }
    return client;
}

static void hang_up(struct job *job, struct s3_client *client)
{
    job_use_client(job, NULL);
    s3_client_free(client);
}

void site_news_fetch(struct store *store, struct job *job,
                     struct site_news *out)
{
    struct site_items record = {.count = 0};
    struct err err = {{0}};

    out->store = store;
    if (site_state_read(store, false, &out->before, &err) != 0 ||
        out->before.locked) {
        return;
    }
    for (size_t i = 0; i < OTHERS; i++) {
        struct s3_client *client = call(out, job, i);
        if (client != NULL) {
            out->silent[i] =
                site_catch_up(store, &out->before, client, &err) != 0;
        }
        hang_up(job, client);
    }
    out->is_read = site_state_read(store, false, &out->after, &err) == 0;
    site_compare(&out->after, 0, &record, &out->wanted);
    site_items_free(&record);
}

void site_news_free(struct site_news *n)
{
    site_state_free(&n->before);
    site_state_free(&n->after);
    site_items_free(&n->wanted);
    *n = (struct site_news){.store = NULL};
}

/* A bucket that another site has deleted keeps its rules while it has objects.
 */
static bool bears_on_expiry(const struct site_news *n,
                            const struct site_item *item, const char *bucket)
{
    enum site_kind kind = site_kind_of(item->name);
    struct site_fields name;
    uint64_t setting = 0;
    bool bears;
    char *id;

    if (kind != SITE_RULES && kind != SITE_SETTING) {
        return false;
    }
    site_split_name(item->name, &name);
    text_u64(name.at[2], &setting);
    id = mem_printf("%s\n%s", name.at[0], name.at[1]);
    bears = strcmp(name.at[0], bucket) == 0 &&
            (kind == SITE_RULES || setting == META_CONFIG_LIFECYCLE ||
             setting == META_CONFIG_OBJECT_LOCK) &&
            site_exists(site_find_note(&n->after.stored, SITE_BUCKET, id));
    free(id);
    site_fields_free(&name);
    return bears;
}

bool site_news_changes_rules(const struct site_news *n, const char *bucket)
{
    for (size_t i = 0; i < n->wanted.count; i++) {
        if (bears_on_expiry(n, &n->wanted.list[i], bucket)) {
            return true;
        }
    }
    return !n->is_read;
}

/* While a link walks, the locks of a rule may not be queued yet. */
static bool owes_earlier(const struct json_node *link, uint64_t before_ms)
{
    return json_is_text(link, "existing", "walking") ||
           (json_u64_or(link, "owed", 0) > 0 &&
            json_u64_or(link, "oldest_ms", 0) <= before_ms);
}

static int ask_backlog(struct s3_client *client, const char *bucket,
                       uint64_t before_ms, bool *has, uint64_t *progress)
{
    struct json_tree *answer = NULL;
    struct err err = {{0}};
    struct buf json = {0};
    int rc = s3_client_ask(client, "GET", "/-/links", STRINGS("review", bucket),
                           &json, &err);

    if (rc == 0) {
        rc = json_tree_read(json.data, json.len, &answer, &err);
    }
    JSON_EACH (link, json_tree_root(answer), "links") {
        if (json_is_text(link, "bucket", bucket) &&
            owes_earlier(link, before_ms)) {
            *has = true;
            *progress += json_u64_or(link, "oldest_ms", 0);
        }
    }
    json_tree_free(answer);
    buf_free(&json);
    /* That site lacks the bucket. */
    return rc == ERR_NO_BUCKET || rc == ERR_NOT_FOUND ? 0 : rc;
}

bool site_news_has_backlog(struct site_news *n, struct job *job,
                           const char *bucket, uint64_t before_ms,
                           uint64_t *progress)
{
    bool has = false;

    for (size_t i = 0; i < OTHERS; i++) {
        struct s3_client *client = call(n, job, i);
        if (client != NULL) {
            n->silent[i] =
                ask_backlog(client, bucket, before_ms, &has, progress) != 0;
        }
        hang_up(job, client);
    }
    return has;
}

const char *site_news_silent(const struct site_news *n)
{
    for (size_t i = 0; i < OTHERS; i++) {
        if (n->silent[i]) {
            return other(n, i)->url;
        }
    }
    return NULL;
}
