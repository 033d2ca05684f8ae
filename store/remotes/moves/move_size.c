/* Measures the space that a move needs (move.h).
 *
 * Once a move has begun, the catalogue knows how much its passes have left to
 * fetch.
 * Before that, the estimate is the larger of two lower bounds: the versions on
 * the first pages of a listing, and MinIO's own count, which lags behind. */
#include <stdlib.h>
#include <sys/param.h>

#include "client/s3_client.h"
#include "meta/tables/replication/meta_link.h"
#include "object/object_space.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/tiering/away_remote.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/moves/move_count.h"
#include "store/remotes/moves/move_source.h"
#include "store/store.h"

#define PAGES_MAX 10 /* an operator waits for the answer */

static uint64_t bytes_of_page(const struct s3_versions *page)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < page->count; i++) {
        bytes += page->items[i].size;
    }
    return bytes;
}

static int add_versions(const struct move_source *s, uint64_t *bytes,
                        struct err *err)
{
    struct s3_versions page = {0};
    int rc = 0;

    for (unsigned i = 0; rc == 0 && i < PAGES_MAX; i++) {
        struct s3_versions before = page;
        const struct s3_list_versions list = {
            .bucket = s->bucket,
            .after_key = before.next_key,
            .after_version = before.next_version};
        page = (struct s3_versions){0};
        rc = s3_client_list_versions(s->client, &list, &page, err);
        s3_versions_free(&before);
        *bytes += bytes_of_page(&page);
        if (page.next_key == NULL) {
            break;
        }
    }
    s3_versions_free(&page);
    return rc;
}

static int add_objects(const struct move_source *s, uint64_t *bytes,
                       struct err *err)
{
    struct s3_versions all = {0};
    char *token = NULL;
    unsigned pages = 0;
    int rc;

    do {
        rc = move_source_objects(s, &token, &all, err);
    } while (token != NULL && ++pages < PAGES_MAX);
    *bytes += bytes_of_page(&all);
    s3_versions_free(&all);
    free(token);
    return rc;
}

static int estimate(struct store *store, const char *remote, const char *bucket,
                    uint64_t *out, struct err *err)
{
    struct remote_bucket there = {.kind = REMOTE_PLAIN};
    struct move_source s = {.bucket = bucket};
    struct meta_remote known = {0};
    uint64_t listed = 0, counted;
    int rc = move_get_remote(store, remote, &known, err);

    meta_remote_free(&known);
    if (rc == 0) {
        rc = away_client_get(store, remote, &s.client, err);
    }
    if (rc != 0) {
        return rc;
    }
    /* A store that does not answer this question can still list objects. */
    (void)remote_ask_bucket(s.client, bucket, &there, err);
    s.kind = there.kind;
    rc = there.versioned ? add_versions(&s, &listed, err)
                         : add_objects(&s, &listed, err);
    counted = rc == 0 ? move_count_bytes(&s) : 0;
    *out = MAX(listed, counted);
    away_client_put(store, s.client);
    return rc != 0 ? err_wrap(err, ERR_PRECONDITION, "%s", remote) : 0;
}

static int bytes_to_fetch(struct store *store, const char *remote,
                          const char *bucket, uint64_t *out, struct err *err)
{
    struct meta_away_count away = {0};
    struct move_state s;
    int rc = move_get(store, bucket, &s, err);

    if (rc == ERR_NO_BUCKET || rc == ERR_NOT_FOUND) {
        return estimate(store, remote, bucket, out, err);
    }
    if (rc == 0) {
        rc = move_away(store, bucket, &away, err);
    }
    *out = away.bytes;
    return rc;
}

int move_measure(struct store *store, const char *remote, const char *bucket,
                 struct move_size *out, struct err *err)
{
    struct bucket_rule rule;
    uint64_t bytes = 0;
    int rc = bytes_to_fetch(store, remote, bucket, &bytes, err);

    if (rc == 0) {
        rc = bucket_rules_get(store, bucket, &rule, err);
    }
    if (rc != 0) {
        return rc;
    }
    out->needed_bytes = bytes + bytes / rule.policy.k * rule.policy.m;
    out->spare_bytes = object_space_left(store->objects, rule.realm);
    return 0;
}
