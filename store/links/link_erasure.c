#include "store/links/link_erasure.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/read/meta_erase.h"
#include "meta/read/meta_link.h"
#include "meta/read/meta_timeline.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/erase_walk.h"
#include "store/keys/remote.h"
#include "store/store.h"

#define DATE_STEP_MS 1000 /* of the header Date */
#define ASK_MS 5000       /* that a receipt waits for another site */

/* Reads the rules of @name, which stay zeroed if it is not linked. */
static int read_rules(struct store *store, const char *name,
                      struct s3_replication *out, struct err *err)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    int rc = meta_bucket_get(store->meta, name, &bucket, err);

    s3_replication_read(c->value, c->len, out);
    meta_bucket_free(&bucket);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

static bool is_carried(const struct s3_replication *rules,
                       const struct meta_erase *e)
{
    return rules->ordered && rules->since_ms <= e->created_ms;
}

/* ---- a replica that arrives ---- */

int link_erasure_covers(struct store *store, const char *bucket,
                        const struct meta_list_entry *entry, bool *covered,
                        struct err *err)
{
    struct s3_replication rules = {.count = 0};
    uint64_t *ids;
    size_t count;
    int rc = meta_erasures_since(store->meta, bucket, entry->name,
                                 entry->modified_ms + 1, &ids, &count, err);

    *covered = false;
    if (rc == 0 && count > 0) {
        rc = read_rules(store, bucket, &rules, err);
    }
    for (size_t i = 0; i < count && rc == 0 && rules.ordered && !*covered;
         i++) {
        struct meta_erase e;
        rc = meta_erase_get(store->meta, ids[i], &e, err);
        if (rc == 0) {
            *covered =
                is_carried(&rules, &e) && e.state != META_ERASE_CANCELLED &&
                e.selector != META_ERASE_POLICY && erase_selects(&e, entry);
            meta_erase_free(&e);
        }
    }
    s3_replication_free(&rules);
    free(ids);
    return rc;
}

/* ---- the other site's backlog ---- */

int link_erasure_backlog(struct store *store, const char *bucket,
                         uint64_t age_ms, bool *owes, struct err *err)
{
    uint64_t now_ms = store_date_ms(store);
    struct s3_replication rules;
    int rc = read_rules(store, bucket, &rules, err);

    if (rc == 0 && rules.count == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket %s is not linked to a remote", bucket);
    }
    if (rc == 0) {
        rc = meta_owes_versions(store->meta, bucket,
                                now_ms > age_ms ? now_ms - age_ms : 0,
                                rules.walk, owes, err);
    }
    s3_replication_free(&rules);
    return rc;
}

/* What a site says of its backlog, from the best answer to the worst. */
enum backlog {
    BACKLOG_NONE,
    BACKLOG_UNTOLD, /* it is not linked, is no Godwit, or is of release 0.2.0 */
    BACKLOG_SILENT,
    BACKLOG_SOME,
};

/* If the clock of the site that sent @r is certainly ahead, this raises
 * *@lead_ms to the most that it can be. The request left at @asked_ms. */
static void note_lead(const struct http_response *r, uint64_t asked_ms,
                      uint64_t *lead_ms)
{
    const char *date = http_response_header(r, "date");
    uint64_t there_ms;

    if (date != NULL && text_parse_http_date(date, &there_ms) &&
        there_ms > clock_real_ms()) {
        uint64_t most_ms = there_ms + DATE_STEP_MS - asked_ms;
        *lead_ms = most_ms > *lead_ms ? most_ms : *lead_ms;
    }
}

static enum backlog ask_client(struct s3_client *client, const char *bucket,
                               uint64_t age_ms, uint64_t *lead_ms)
{
    const char *const pairs[] = {"versioning", "", NULL};
    char age[24];
    const struct http_header header = {REPLICA_AGE_HEADER, age};
    const struct s3_put p = {
        .bucket = bucket, .headers = &header, .header_count = 1};
    struct http_response response = {0};
    struct err err = {{0}};
    uint64_t asked_ms = clock_real_ms();
    enum backlog backlog;
    const char *said;

    snprintf(age, sizeof age, "%llu", (unsigned long long)age_ms);
    if (s3_client_call(client, "GET", &p, pairs, &response, &err) != 0) {
        return BACKLOG_SILENT;
    }
    note_lead(&response, asked_ms, lead_ms);
    said = http_response_header(&response, REPLICA_BACKLOG_HEADER);
    backlog = said == NULL             ? BACKLOG_UNTOLD
              : strcmp(said, "0") == 0 ? BACKLOG_NONE
                                       : BACKLOG_SOME;
    http_response_free(&response);
    return backlog;
}

static enum backlog ask_site(struct store *store, const char *name,
                             const char *bucket, const struct meta_erase *e,
                             uint64_t *lead_ms)
{
    uint64_t now_ms = store_date_ms(store);
    struct meta_remote remote = {.name = NULL};
    enum backlog backlog = BACKLOG_SILENT;
    struct s3_client *client;
    struct err err = {{0}};

    if (meta_remote_get(store->meta, name, &remote, &err) == 0 &&
        remote_client(store, &remote, ASK_MS, &client, &err) == 0) {
        backlog = ask_client(
            client, bucket, now_ms > e->created_ms ? now_ms - e->created_ms : 0,
            lead_ms);
        s3_client_free(client);
    }
    meta_remote_free(&remote);
    return backlog;
}

/* Returns the worst answer of the other sites. A remote whose link is not known
 * to go both ways counts only if it says that it is linked. */
static enum backlog ask_sites(struct store *store,
                              const struct s3_replication *rules,
                              const struct meta_erase *e, uint64_t *lead_ms)
{
    enum backlog next =
        ask_site(store, rules->remote, rules->bucket, e, lead_ms);
    enum backlog previous = rules->options.previous[0] != '\0'
                                ? ask_site(store, rules->options.previous,
                                           rules->bucket, e, lead_ms)
                                : BACKLOG_NONE;

    if (!rules->options.both && next == BACKLOG_SILENT) {
        return BACKLOG_UNTOLD;
    }
    return next > previous ? next : previous;
}

/* ---- the receipt ---- */

static bool is_found(void *found)
{
    return *(bool *)found;
}

static int see_left(void *found, const struct meta_list_entry *e,
                    enum meta_erased_how how, struct err *err)
{
    (void)how;
    (void)err;
    *(bool *)found = *(bool *)found || (e->is_replica && !e->is_marker);
    return 0;
}

/* Looks for a replica that is dated before @e, and was not erased on arrival:
 * it was already on its way, or came without its age. Another site's clock may
 * be @lead_ms ahead. */
static int find_left(struct store *store, const struct meta_erase *e,
                     uint64_t lead_ms, bool *found, struct err *err)
{
    struct meta_erase by_time = *e;
    int rc;

    by_time.created_ms += lead_ms;
    by_time.places = NULL;
    by_time.version = e->selector == META_ERASE_VERSION ? e->version : 0;
    rc = erase_walk(&(struct erase_walk){.store = store,
                                         .erase = &by_time,
                                         .stopping = is_found,
                                         .version = see_left,
                                         .arg = found},
                    err);
    return *found ? 0 : rc;
}

/* The order matters: a version leaves the other site's backlog only when it is
 * here, or when this site owes its erasure. A bucket's erasures are confirmed
 * together. A restore may have lost what was owed. */
static int judge_replicas(struct store *store,
                          const struct s3_replication *rules,
                          const struct meta_erase *e, const char **out,
                          struct err *err)
{
    uint64_t restored_ms = meta_point_now(store->meta, 0).era;
    bool spans = e->created_ms < restored_ms && e->done_ms >= restored_ms;
    bool asks = e->selector != META_ERASE_POLICY, owes = false, left = false;
    uint64_t lead_ms = 0;
    enum backlog backlog =
        asks ? ask_sites(store, rules, e, &lead_ms) : BACKLOG_NONE;
    bool untold = backlog == BACKLOG_UNTOLD && rules->options.both;
    int rc = 0;

    if (asks && (backlog == BACKLOG_NONE || untold)) {
        rc = find_left(store, e, lead_ms, &left, err);
    }
    if (rc == 0) {
        rc = meta_owes_erasure(store->meta, e->bucket, &owes, err);
    }
    *out = owes || backlog > BACKLOG_UNTOLD ? "pending"
           : left                           ? "incomplete"
           : spans || untold                ? "unknown"
                                            : "confirmed";
    return rc;
}

int link_erasure_replicas(struct store *store, const struct meta_erase *e,
                          const char **out, struct err *err)
{
    struct s3_replication rules;
    int rc = read_rules(store, e->bucket, &rules, err);

    *out = "none";
    if (rc == 0 && is_carried(&rules, e)) {
        rc = judge_replicas(store, &rules, e, out, err);
    }
    s3_replication_free(&rules);
    return rc;
}
