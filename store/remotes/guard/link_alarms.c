/* Raises alarms for the links that fail, are late, or differ from their remote.
 */
#include <stdarg.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/units.h"
#include "meta/meta.h"
#include "meta/tables/users/meta_user.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/jobs.h"
#include "store/remotes/links/link_backlog.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/sites/site_group.h"
#include "store/store.h"

#define LOOK_MS 1000
#define REST_PER_WORK 20 /* the job takes at most 5% of a core */
#define REST_MAX_MS 60000
#define LATE_MS (15 * 60000)
#define LINKS_NAMED 2 /* more do not fit into an alarm */
#define REASON_MAX 200

enum trouble { FAILING, LATE, DIFFERS, UNCHECKED, UNDECIDED, TROUBLES };

static const struct alarm_kind alarms[TROUBLES] = {
    [FAILING] = {"link-failing",
                 "A remote store is unreachable, or refuses changes that must "
                 "be replicated to it.",
                 "Remove the cause that godwit link ls shows. The changes are "
                 "kept, and are tried again."},
    [LATE] = {"link-late",
              "A change has waited for replication for more than 15 minutes.",
              "See godwit link ls. If nothing fails, the remote, the network "
              "or the link's --rate is too slow for the bucket's changes."},
    [DIFFERS] = {"link-differs",
                 "The last replication check has left differences between the "
                 "bucket and its remote.",
                 "The server's log names the versions. Settle them as "
                 "docs/operate/LINKS.md describes, and run godwit link check."},
    [UNCHECKED] = {"link-unchecked",
                   "A replicated bucket cannot be compared with its remote.",
                   "Remove the cause that godwit link ls shows. The check is "
                   "tried again every minute, or at once by godwit link "
                   "check."},
    [UNDECIDED] = {"link-keeps-expired",
                   "What a bucket's policy expires stays at its link's remote.",
                   "Choose: repeat godwit link add with --expiry to delete "
                   "those replicas too, or with --no-expiry to keep them."}};

struct watch {
    struct store *store;
    struct job *job;
    struct metric *different;
};

struct survey {
    struct store *store;
    size_t counts[TROUBLES];
    struct buf texts[TROUBLES];
    uint64_t different;
};

__attribute__((format(printf, 4, 5))) static void note(
    struct survey *s, enum trouble trouble, const struct link_backlog *b,
    const char *fmt, ...)
{
    char reason[REASON_MAX];
    va_list args;

    if (++s->counts[trouble] > LINKS_NAMED) {
        return;
    }
    va_start(args, fmt);
    vsnprintf(reason, sizeof reason, fmt, args);
    va_end(args);
    buf_printf(&s->texts[trouble], "%s%s to %s (%s)",
               s->counts[trouble] > 1 ? "; " : "", b->bucket, b->rules->remote,
               reason);
}

/* A change may have to wait for the link's hours. */
static uint64_t patience_ms(const struct s3_link_options *o)
{
    return LATE_MS +
           (uint64_t)((o->from_hour + 24 - o->to_hour) % 24) * HOUR_MS;
}

/* Every link sends erasures, and the sites of a group have the same policy. */
static bool needs_choice(struct store *store, const struct link_backlog *b)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    struct store_policy *policy;
    bool deletes = false;

    if ((b->rules->flags & LINK_EXPIRY) != 0 || b->rules->options.group ||
        meta_format(store->meta) < LINK_FLAGS_FORMAT ||
        meta_bucket_local(store->meta, b->bucket, &bucket, NULL) != 0) {
        return false;
    }
    policy = policy_of_bucket(&bucket);
    for (size_t i = 0; policy != NULL && i < policy->count; i++) {
        const struct store_rule *rule = &policy->rules[i];
        deletes |= (rule->maximum_ms > 0 || rule->versions_said) &&
                   rule->at_end == STORE_END_DELETE;
    }
    store_policy_free(policy);
    return deletes;
}

static void look_at(void *survey, const struct link_backlog *b)
{
    struct survey *s = survey;
    uint64_t now_ms = clock_real_ms();
    uint64_t unmended = link_check_unmended(b->check);

    if (b->failed > 0) {
        note(s, FAILING, b, "%llu failed: %s", (unsigned long long)b->failed,
             b->trouble);
    } else if (b->owed > 0 &&
               now_ms > b->oldest_ms + patience_ms(&b->rules->options)) {
        note(s, LATE, b, "%llu waiting, the oldest for %llu minutes",
             (unsigned long long)b->owed,
             (unsigned long long)(now_ms - b->oldest_ms) / 60000);
    }
    if (unmended > 0) {
        note(s, DIFFERS, b, "%llu different, %llu withheld, %llu lost here",
             (unsigned long long)b->check->found[LINK_DIFFERENT],
             (unsigned long long)b->check->found[LINK_WITHHELD],
             (unsigned long long)b->check->found[LINK_LOST]);
    }
    if (b->check->trouble[0] != '\0') {
        note(s, UNCHECKED, b, "%s", b->check->trouble);
    }
    if (needs_choice(s->store, b)) {
        note(s, UNDECIDED, b, "bucket %s", b->rules->bucket);
    }
    s->different += unmended;
}

static void show(const struct watch *w, struct survey *s)
{
    for (int i = 0; i < TROUBLES; i++) {
        if (s->counts[i] > LINKS_NAMED) {
            buf_printf(&s->texts[i], "; and %zu more",
                       s->counts[i] - LINKS_NAMED);
        }
        if (s->counts[i] > 0) {
            alarm_raise(&alarms[i], 0, "This concerns the link of %s.",
                        (const char *)s->texts[i].data);
        } else {
            alarm_clear(&alarms[i], 0);
        }
    }
    metric_set(w->different, (int64_t)s->different);
}

static uint64_t alarms_round(void *state)
{
    struct watch *w = state;
    struct survey s = {.store = w->store};
    uint64_t began_ms = clock_mono_ms(), rest_ms;

    if (!store_leads(w->store) ||
        link_backlog_each(w->store, NULL, look_at, &s, NULL) == 0) {
        show(w, &s);
    }
    if (!store_leads(w->store)) {
        site_clear_alarm();
    }
    for (int i = 0; i < TROUBLES; i++) {
        buf_free(&s.texts[i]);
    }
    rest_ms = REST_PER_WORK * (clock_mono_ms() - began_ms);
    return LOOK_MS + (rest_ms < REST_MAX_MS ? rest_ms : REST_MAX_MS);
}

static void alarms_begin(void *state)
{
    struct watch *w = state;

    w->different = metric_gauge(
        "godwit_link_different", NULL,
        "Versions that the last checks of the links have left missing or "
        "different at the remote; reported by the leader.");
}

static void alarms_close(void *state)
{
    struct survey none = {.different = 0};

    show(state, &none);
}

/* It runs everywhere, so that a server that stops leading clears its alarms. */
const struct job_kind link_alarms_job = {
    JOB_NAME("link_alarms"),
    .purpose = "raises alarms for links that fail, are late or differ",
    .place = JOB_EVERY_SERVER,
    .always = true,
    JOB_STATE(struct watch),
    .begin = alarms_begin,
    .round = alarms_round,
    .close = alarms_close,
};
