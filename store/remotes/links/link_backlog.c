#include "store/remotes/links/link_backlog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/jobs.h"
#include "store/remotes/links/link_check.h"
#include "store/store.h"

/* All lists are in the order of the buckets' names. */
struct lists {
    struct meta_record *configs, *checks;
    size_t config_count, check_count;
    struct {
        struct meta_link *links;
        size_t count;
    } parts[META_PARTITIONS_MAX];
    unsigned part_count;
};

static int read_lists(struct meta *m, struct lists *l, struct err *err)
{
    int rc = meta_records(m, (enum meta_record_kind)META_CONFIG_REPLICATION,
                          &l->configs, &l->config_count, err);

    if (rc != 0 || l->config_count == 0) {
        return rc;
    }
    rc = meta_records(m, META_RECORD_CHECK, &l->checks, &l->check_count, err);
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = meta_links(meta_partition(m, i), &l->parts[i].links,
                        &l->parts[i].count, err);
        l->part_count++;
    }
    return rc;
}

static int order_of_link(const void *name, const void *link)
{
    return strcmp(name, ((const struct meta_link *)link)->bucket);
}

static int order_of_record(const void *name, const void *record)
{
    return strcmp(name, ((const struct meta_record *)record)->bucket);
}

static void add_queue(struct link_backlog *b, const struct meta_queue *q,
                      uint64_t walk)
{
    b->owed += q->owed;
    b->bytes += q->bytes;
    b->failed += q->failed;
    if (q->owed > 0 && (b->oldest_ms == 0 || q->oldest_ms < b->oldest_ms)) {
        b->oldest_ms = q->oldest_ms;
    }
    if (b->trouble[0] == '\0' && q->failed > 0) {
        snprintf(b->trouble, sizeof b->trouble, "%s", q->trouble);
    }
    b->walking = b->walking || (walk != 0 && (q->walk != walk || !q->walked));
}

/* The bucket has rules, but queues no change, so an empty backlog proves
 * nothing. Releases up to 0.4.0 leave it so when a policy first locks it. */
static void add_stop(struct link_backlog *b)
{
    b->failed++;
    snprintf(b->trouble, sizeof b->trouble,
             "a retention rule has stopped the link: repeat godwit link add, "
             "then run godwit link check");
}

static void add_up(const struct lists *l, struct link_backlog *b)
{
    static const struct meta_link none = {.id = 0};

    for (unsigned i = 0; i < l->part_count; i++) {
        const struct meta_link *link =
            l->parts[i].count > 0
                ? bsearch(b->bucket, l->parts[i].links, l->parts[i].count,
                          sizeof *link, order_of_link)
                : NULL;
        /* The first partition has both the rules and the flag. */
        if (i == 0 && link != NULL && !link->linked) {
            add_stop(b);
        }
        b->walking = b->walking || (link != NULL && link->scans_locks);
        for (unsigned n = 0; n < META_QUEUES; n++) {
            add_queue(b, &(link != NULL ? link : &none)->queues[n],
                      s3_replication_walk(b->rules, n));
        }
    }
}

static void find_check(const struct lists *l, const struct link_backlog *b,
                       struct link_check *out)
{
    const struct meta_record *r =
        l->check_count > 0 ? bsearch(b->bucket, l->checks, l->check_count,
                                     sizeof *r, order_of_record)
                           : NULL;

    link_check_decode(r != NULL ? r->value : NULL, r != NULL ? r->len : 0,
                      b->rules->since_ms, out);
}

int link_backlog_each(struct store *store, const char *bucket,
                      void (*fn)(void *arg, const struct link_backlog *b),
                      void *arg, struct err *err)
{
    struct lists l = {.configs = NULL};
    int rc = read_lists(store->meta, &l, err);

    for (size_t i = 0; i < l.config_count && rc == 0; i++) {
        const struct meta_record *config = &l.configs[i];
        struct s3_replication rules;
        struct link_check check;
        struct link_backlog b = {
            .bucket = config->bucket, .rules = &rules, .check = &check};
        if ((bucket == NULL || strcmp(bucket, b.bucket) == 0) &&
            s3_replication_read(config->value, config->len, &rules)) {
            add_up(&l, &b);
            find_check(&l, &b, &check);
            fn(arg, &b);
            s3_replication_free(&rules);
        }
    }
    for (unsigned i = 0; i < l.part_count; i++) {
        meta_links_free(l.parts[i].links, l.parts[i].count);
    }
    meta_records_free(l.configs, l.config_count);
    meta_records_free(l.checks, l.check_count);
    return rc;
}

bool link_backlog_awaits_check(const struct link_backlog *b)
{
    return b->check->required != 0 && b->failed == 0 && !b->rules->disabled;
}

static bool are_checks_paused(struct store *store, const struct link_backlog *b)
{
    struct job *job = jobs_find(store->jobs, "link_checks");
    struct job_progress progress = {.state = JOB_IDLE};

    if (job != NULL) {
        job_look(job, &progress);
    }
    return progress.state == JOB_PAUSED ||
           !s3_link_is_open(&b->rules->options, clock_real_ms());
}

/* While the check has to wait, a backlog shows that the link is behind. */
bool link_backlog_is_catching_up(struct store *store,
                                 const struct link_backlog *b)
{
    return b->walking || (b->rules->flags & LINK_REPLACED) != 0 ||
           (link_backlog_awaits_check(b) &&
            (b->owed == 0 || !are_checks_paused(store, b)));
}
