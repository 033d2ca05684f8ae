/* The job that keeps a cluster alike with the other sites of its group
 * (site_state.h). Whenever a user, a bucket or an item has changed, it
 *
 *     1. records what was changed here,
 *     2. applies what was changed elsewhere,
 *     3. links the buckets to the other sites, and
 *     4. sends each other site the items that it has not been sent.
 *
 * Each step can be repeated, so a crash or a new leader only starts over. An
 * idle site asks the others every half minute whether they answer.
 *
 * The other sites do not notice that a restore has lost items that this site
 * once took. A restore needs a restart, so after each start the job also
 * fetches their items.
 */
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/replication/command_site.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/meta_user.h"
#include "store/jobs/jobs.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_owners.h"
#include "store/remotes/sites/site_renames.h"
#include "store/remotes/sites/site_rotation.h"
#include "store/remotes/sites/site_rules.h"
#include "store/remotes/sites/site_secret.h"
#include "store/remotes/sites/site_state.h"
#include "store/remotes/sites/site_upgrade.h"
#include "store/store.h"

#define ALONE_MS 1000 /* between looks at the catalogue's revision */
#define LOOK_MS 200   /* the same in a group */
#define AGAIN_MIN_MS 250
#define AGAIN_MAX_MS 30000
#define ALL_MS 3600000 /* between two sendings of all items */
#define ASK_MS 30000
#define FAILS_FORGIVEN 3 /* the site may be joining or restarting */
#define SEND_BYTES (512 << 10)
#define PEERS (2 * SITES_MAX) /* two joins at once can exceed the limit */

static const struct alarm_kind behind_alarm = {
    "site-behind",
    "This site was once restored, and may lack users, keys or settings of its "
    "site group, or still have removed ones.",
    "See godwit site ls. Bring the other site back, or remove it from the "
    "group."};

static const struct alarm_kind silent_alarm = {
    "site-unreachable",
    "Another site does not answer, or refuses changed users and settings.",
    "Bring it back, or remove it from the group (godwit site ls). Until then, "
    "keys that you remove here still work there."};

static const struct alarm_kind keys_alarm = {
    "site-keys-not-rotated",
    "A site has left the group, and still knows the root keys with which the "
    "other sites sign.",
    "Bring the named site back, or remove it (godwit site leave ID "
    "--force). The sites then rotate these keys by themselves."};

/* What is known of another site, until this server stops. */
struct peer {
    char id[SITE_ID_TEXT];
    uint64_t sent; /* the highest number of the items that it has taken */
    bool fetched;  /* this site has had all its items */
    unsigned fails;
    uint64_t next_ms, ask_ms;
};

struct sites {
    struct store *store;
    struct job *job;
    uint64_t revision; /* of the catalogue at the last round */
    bool member;       /* at the last round */
    bool live;         /* store_may_send, at the last round */
    bool has_compared, has_compared_rules; /* since this server started */
    bool caught_up;    /* all sites' items were fetched and applied */
    unsigned fails;    /* rounds in a row that left something undone */
    uint64_t again_ms; /* when to look again even if nothing changes */
    uint64_t all_ms;   /* when to send all items again */
    struct peer peers[PEERS];
    struct metric *unsettled;
};

/* ---- sending ---- */

/* Each request lists all sites, so that a cluster never sees half a group. A
 * site that has left is told only that, and learns no new secret. */
static int post(struct s3_client *client, const struct site_state *state,
                const struct site *to, struct buf *body, struct err *err)
{
    struct buf answer = {0};
    int rc;

    for (size_t i = 0; i < state->stored.count; i++) {
        const struct site_item *item = &state->stored.list[i];
        if (site_kind_of(item->name) == SITE_SITE &&
            (to->member || !site_exists(item))) {
            site_item_encode(item, body);
        }
    }
    rc = s3_client_tell(client, SITE_ITEMS_PATH, NULL, body->data, body->len,
                        &answer, err);
    buf_free(&answer);
    buf_wipe(body);
    return rc;
}

/* Sends @to the items numbered above @after. With @ask, it only greets it. */
static int send_items(struct sites *s, const struct site_state *state,
                      const struct site *to, uint64_t after, bool ask,
                      struct err *err)
{
    struct s3_client *client = NULL;
    struct buf body = {0};
    int rc = state->locked ? err_set(err, ERR_UNAVAILABLE, SITE_LOCKED)
                           : site_client(s->store, to, &client, err);

    job_use_client(s->job, client);
    if (rc == 0 && ask) {
        rc = s3_client_ask(client, "GET", "/", NULL, &body, err);
        buf_free(&body);
    }
    for (size_t i = 0; i < state->stored.count && rc == 0 && !ask; i++) {
        const struct site_item *item = &state->stored.list[i];
        if (item->number > after && site_kind_of(item->name) != SITE_SITE) {
            site_item_encode(item, &body);
        }
        if (body.len >= SEND_BYTES || i + 1 == state->stored.count) {
            rc = post(client, state, to, &body, err);
        }
    }
    job_use_client(s->job, NULL);
    s3_client_free(client);
    return rc;
}

static struct peer *peer_of(struct sites *s, size_t i, const struct site *site)
{
    struct peer *p = &s->peers[i % PEERS];

    if (strcmp(p->id, site->id) != 0) {
        *p = (struct peer){.sent = 0};
        memcpy(p->id, site->id, sizeof p->id);
    }
    return p;
}

static int fetch_from(struct sites *s, const struct site_state *state,
                      const struct site *site, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = site_client(s->store, site, &client, err);

    job_use_client(s->job, client);
    if (rc == 0) {
        rc = site_catch_up(s->store, state, client, err);
    }
    job_use_client(s->job, NULL);
    s3_client_free(client);
    return rc;
}

/* Returns true while a rotation between this site and @site is under way. Its
 * steps fail until the other site has taken its own, which is no fault. */
static bool follow_rotation(struct sites *s, const struct site_state *state,
                            const struct site *site, bool may_ask)
{
    bool open = site_rotation_is_open(s->store, state, site);
    bool awaited = site_rotation_is_due(state, site);
    struct err err = {{0}};

    if (may_ask && open) {
        open = site_rotation_end(s->store, s->job, state, site, &err) != 0;
    }
    /* If this site has just joined, the other one has no old secret for it. */
    if (may_ask && awaited) {
        fetch_from(s, state, site, &err);
    }
    return open || awaited;
}

/* Returns how many sites have not taken all items, or else how many are
 * rotating their keys. */
static size_t send_all(struct sites *s, const struct site_state *state)
{
    uint64_t newest = 0;
    size_t behind = 0, rotating = 0, n = 0;

    for (size_t i = 0; i < state->stored.count; i++) {
        uint64_t number = state->stored.list[i].number;
        newest = number > newest ? number : newest;
    }
    for (size_t i = 0; i < state->site_count && job_goes_on(s->job); i++) {
        const struct site *site = &state->sites[i];
        struct err err = {{0}};
        struct peer *p;
        if (!site->member || site == state->own) {
            continue;
        }
        p = peer_of(s, n++, site);
        rotating +=
            follow_rotation(s, state, site, job_clock_ms() >= p->next_ms);
        if (job_clock_ms() >= p->next_ms &&
            (p->sent < newest || job_is_due(s->job, p->ask_ms))) {
            if (send_items(s, state, site, p->sent, p->sent >= newest, &err) ==
                0) {
                p->sent = newest;
                p->fails = 0;
                p->ask_ms = job_clock_ms() + ASK_MS / 2;
            } else {
                if (p->fails >= FAILS_FORGIVEN) {
                    alarm_raise(&silent_alarm, 0, "%s: %s.", site->url,
                                err.text);
                }
                log_errf(LOG_WARN, "a site does not accept changes", "%s: %s",
                         site->url, err.text);
                p->next_ms =
                    job_clock_ms() +
                    rng_pause_ms(p->fails++, AGAIN_MIN_MS, AGAIN_MAX_MS);
            }
        }
        behind += p->sent < newest || p->fails > 0;
    }
    if (behind == 0) {
        alarm_clear(&silent_alarm, 0);
    }
    return behind > 0 ? behind : rotating;
}

/* ---- catching up ---- */

void site_clear_alarm(void)
{
    alarm_clear(&behind_alarm, 0);
    site_rules_report(NULL, NULL);
    alarm_clear(&keys_alarm, 0);
    alarm_clear(&silent_alarm, 0);
}

/* Fetches the items of each site once. @unapplied items have failed in this
 * round. Returns true if another round must follow. */
static bool catch_up(struct sites *s, const struct site_state *state,
                     size_t unapplied)
{
    bool restored = meta_point_now(s->store->meta, 0).era != 0, again = false;
    size_t n = 0;

    for (size_t i = 0; i < state->site_count; i++) {
        const struct site *site = &state->sites[i];
        struct err err = {"it is unreachable, or refuses this site"};
        struct peer *p;
        if (!site->member || site == state->own) {
            continue;
        }
        p = peer_of(s, n++, site);
        if (p->fetched) {
            continue;
        }
        again = true;
        p->fetched = p->fails == 0 && job_goes_on(s->job) &&
                     fetch_from(s, state, site, &err) == 0;
        if (!p->fetched && restored) {
            alarm_raise(&behind_alarm, 0,
                        "The users and settings of %s cannot be fetched: %s.",
                        site->url, err.text);
        }
    }
    s->caught_up = !again && unapplied == 0;
    if (!again && unapplied > 0 && restored) {
        alarm_raise(&behind_alarm, 0,
                    "Changes of other sites that cannot be applied here: %zu.",
                    unapplied);
    }
    return again;
}

/* ---- applying ---- */

/* Returns true if it has failed. */
static bool apply_one(struct sites *s, const struct site_state *state,
                      const struct site_item *item)
{
    const struct site_item *stored = site_find(&state->stored, item->name);
    const char *before = stored != NULL ? stored->trouble : NULL;
    struct site_items result = {.count = 0};
    struct site_item *copy = site_copy(item, &result);
    struct err err = {{0}};
    int rc = site_apply(s->store, state, item, &err);

    copy->local = true;
    copy->seen =
        rc == 0 ? site_seen(site_digest(item), site_digest(item)) : item->seen;
    if (rc != 0) {
        copy->trouble =
            mem_printf("%.*s", META_OWED_TROUBLE_MAX,
                       err.text[0] != '\0' ? err.text : err_text(rc));
    }
    if (rc == 0 || before == NULL || strcmp(before, copy->trouble) != 0) {
        site_store(s->store, &result, NULL); /* or the next round does */
    }
    site_items_free(&result);
    return rc != 0;
}

/* Returns true if @item ends something that a namesake would inherit. */
static bool goes_first(const struct site_state *state,
                       const struct site_item *item)
{
    enum site_kind kind = site_kind_of(item->name);

    return site_exists(item) ? site_owners_ends_policy(state, item)
                             : kind == SITE_KEY || kind == SITE_MEMBER;
}

/* Creates things before what needs them, and deletes them in the opposite
 * order. Returns how many items could not be applied. */
static size_t apply_all(struct sites *s, const struct site_state *state,
                        const struct site_items *wanted)
{
    size_t failed = 0;

    for (size_t n = 0; n < wanted->count && job_goes_on(s->job); n++) {
        if (goes_first(state, &wanted->list[n])) {
            failed += apply_one(s, state, &wanted->list[n]);
        }
    }
    for (int pass = 0; pass < 2 * SITE_SITE; pass++) {
        bool creates = pass < SITE_SITE;
        int kind = creates ? pass : 2 * SITE_SITE - 1 - pass;
        for (size_t n = 0; n < wanted->count && job_goes_on(s->job); n++) {
            const struct site_item *item =
                &wanted->list[creates ? n : wanted->count - 1 - n];
            if ((int)site_kind_of(item->name) == kind &&
                (item->value.len > 0) == creates && !goes_first(state, item)) {
                failed += apply_one(s, state, item);
            }
        }
    }
    return failed;
}

/* Links all buckets, or unlinks them. Returns how many have failed. */
static size_t link_all(struct sites *s, const struct site_state *state,
                       bool linked)
{
    size_t failed = 0;

    for (size_t i = 0; i < state->present.count; i++) {
        struct site_fields name;
        struct err err = {{0}};
        if (site_kind_of(state->present.list[i].name) == SITE_BUCKET) {
            site_split_name(state->present.list[i].name, &name);
            failed += !job_goes_on(s->job) ||
                      site_link(s->store, name.at[0], linked ? state : NULL,
                                &err) != 0;
            site_fields_free(&name);
        }
    }
    return failed;
}

static int merge_ledger(struct sites *s, const struct site_state *state,
                        struct err *err)
{
    struct site_items facts = {.count = 0};
    int rc;

    site_ledger_unmerged(state, &facts);
    rc = meta_site_merge_facts(s->store->meta, &facts, err);
    site_items_free(&facts);
    return rc;
}

/* ---- joining and leaving ---- */

static const struct site *find_unreachable(struct sites *s,
                                           const struct site_state *state)
{
    size_t n = 0;

    for (size_t i = 0; i < state->site_count; i++) {
        const struct site *site = &state->sites[i];
        if (site->member && site != state->own &&
            peer_of(s, n++, site)->fails > FAILS_FORGIVEN) {
            return site;
        }
    }
    return NULL;
}

static int rotate(struct sites *s, const struct site_state *state,
                  struct err *err)
{
    const struct site *down = find_unreachable(s, state);

    if (down != NULL && site_rotation_is_exposed(state)) {
        alarm_raise(&keys_alarm, 0, "The rotation waits for %s.", down->url);
    } else {
        alarm_clear(&keys_alarm, 0);
    }
    return site_rotation_begin(s->store, state, err);
}

static int admit_members(struct sites *s, const struct site_state *state,
                         struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < state->site_count && rc == 0; i++) {
        const struct site *site = &state->sites[i];
        rc = site_set_key(s->store, site, site->member, err);
        if (rc == 0 && site->member && site != state->own) {
            rc = site_set_remote(s->store, state->own, site, err);
        }
    }
    return rc;
}

/* Removes the keys of the sites that have left, or with @all of every site.
 * Each is told once if it can be reached. */
static int remove_keys(struct sites *s, const struct site_state *state,
                       bool all, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < state->site_count && rc == 0; i++) {
        const struct site *site = &state->sites[i];

        if (all || !site->member) {
            send_items(s, state, site, UINT64_MAX, false, err);
            rc = site_set_key(s->store, site, false, err);
        }
    }
    return rc;
}

/* Removes their keys and remotes. All keys go first, because they have root's
 * rights, and a remote that is in use may stay for long. */
static int part(struct sites *s, const struct site_state *state, bool all,
                struct err *err)
{
    int rc = remove_keys(s, state, all, err);

    for (size_t i = 0; i < state->site_count && rc == 0; i++) {
        const struct site *site = &state->sites[i];

        if (all || !site->member) {
            rc = site_set_remote(s->store, NULL, site, err);
        }
        if (rc == ERR_PRECONDITION) {
            err_set(err, rc,
                    "the remote " SITE_REMOTE_PREFIX
                    "%s is still used by a link, a move, a storage class or "
                    "godwit catalogue follow, although its site is gone",
                    site->id);
        }
    }
    return rc;
}

/* This cluster has left, or all others have. It keeps all that it has. */
static int dissolve(struct sites *s, const struct site_state *state,
                    struct err *err)
{
    const struct buf none = {0};
    size_t linked = link_all(s, state, false);
    int rc = part(s, state, true, err);

    if (rc == 0 && linked > 0) {
        rc = err_set(err, ERR_BUSY, "a bucket is still linked to another site");
    }
    if (rc == 0) {
        rc = merge_ledger(s, state, err);
    }
    if (rc == 0) {
        rc = PROPOSE(s->store->meta, err, SITE_ITEMS, .clear = true,
                     .encoded = bytes_of_buf(&none));
    }
    return rc;
}

/* ---- a round ---- */

/* Returns true if the group has yet to share its rules. */
static bool follow_rules(struct sites *s, const struct site_state *state)
{
    bool shared = site_rules_are_shared(&state->stored);
    struct err err = {};
    int rc = 0;

    if (!shared && s->live && find_unreachable(s, state) == NULL) {
        rc = site_upgrade(s->store, s->job, state, &err);
    }
    if (rc != 0) {
        log_errf(LOG_WARN, "the sites do not share their rules yet", "%s",
                 err.text);
    }
    site_rules_report(state, rc == ERR_BAD_INPUT ? err.text : NULL);
    return !shared;
}

/* Sets *@left to the number of things that must be tried again. */
static int settle(struct sites *s, const struct site_state *state, size_t *left,
                  struct err *err)
{
    struct site_items record = {.count = 0}, wanted = {.count = 0};
    int rc = admit_members(s, state, err);

    site_renames_pending(state, &record);
    if (rc == 0 && record.count > 0) {
        rc = site_store(s->store, &record, err);
        site_items_free(&record);
        *left = 1;
        return rc;
    }
    site_compare(state, store_date_ms(s->store), &record, &wanted);
    if (rc == 0) {
        rc = rotate(s, state, err);
    }
    if (rc == 0) {
        rc = site_store(s->store, &record, err);
    }
    if (rc == 0) {
        s->has_compared = true;
        s->has_compared_rules = site_rules_are_shared(&state->stored);
        rc = merge_ledger(s, state, err);
    }
    if (rc == 0) {
        size_t unapplied = apply_all(s, state, &wanted);
        *left = unapplied + link_all(s, state, true);
        /* A cluster that is joined must get the list of sites together with
         * what this round has recorded, and so only in the next one. */
        if (!s->member) {
            *left += 1;
        } else if (s->live) {
            *left += send_all(s, state);
        }
        if (!s->caught_up && catch_up(s, state, unapplied) && *left == 0) {
            *left = 1;
        }
        if (follow_rules(s, state) && *left == 0) {
            *left = 1;
        }
        rc = part(s, state, false, err);
    }
    site_items_free(&record);
    site_items_free(&wanted);
    return rc;
}

static void look(struct sites *s)
{
    struct site_state state = {.own = NULL};
    struct err err = {{0}};
    size_t left = 0;
    int rc = site_state_read(s->store, false, &state, &err);

    if (rc == 0 && state.next == NULL) {
        s->has_compared = s->has_compared_rules = true;
    }
    state.is_first = !s->has_compared;
    state.is_first_for_rules = !s->has_compared_rules;
    if (rc == 0 && state.next != NULL) {
        rc = state.locked ? err_set(&err, ERR_UNAVAILABLE, SITE_LOCKED)
                          : settle(s, &state, &left, &err);
    } else if (rc == 0 && state.stored.count > 0) {
        rc = dissolve(s, &state, &err);
    }
    s->member = state.next != NULL;
    /* A cluster that joins later fetches all items then. */
    s->caught_up = s->caught_up || (rc == 0 && !s->member);
    if (rc == 0 && !s->member) {
        site_clear_alarm();
    } else if (s->caught_up) {
        alarm_clear(&behind_alarm, 0);
    }
    if (rc != 0 && state.stored.count > 0) {
        log_errf(LOG_WARN, "could not sync with the site group", "%s",
                 err.text);
    }
    left += rc != 0;
    metric_set(s->unsettled, state.stored.count > 0 ? (int64_t)left : 0);
    s->fails = left > 0 ? s->fails + 1 : 0;
    s->again_ms =
        left > 0    ? job_clock_ms() +
                          rng_pause_ms(s->fails - 1, AGAIN_MIN_MS, AGAIN_MAX_MS)
        : s->member ? job_clock_ms() + ASK_MS
                    : s->all_ms;
    site_state_free(&state);
}

static uint64_t sites_round(void *state)
{
    struct sites *s = state;
    uint64_t revision = meta_access_revision(s->store->meta);
    uint64_t now_ms = job_clock_ms();
    bool live = store_may_send(s->store, NULL);

    if (live != s->live) {
        s->live = live;
        s->again_ms = 0;
    }
    if (now_ms >= s->all_ms) {
        for (size_t i = 0; i < PEERS; i++) {
            s->peers[i].sent = 0;
        }
        s->all_ms = now_ms + ALL_MS;
    }
    if (revision != s->revision) {
        s->fails = 0;
    }
    if (revision != s->revision || job_is_due(s->job, s->again_ms)) {
        s->revision = revision;
        look(s);
    }
    if (!s->member) {
        return ALONE_MS;
    }
    return meta_access_revision(s->store->meta) != revision ? 1 : LOOK_MS;
}

/* ---- life ---- */

static void sites_begin(void *state)
{
    struct sites *s = state;

    s->unsettled = metric_gauge(
        "godwit_site_unsettled", NULL,
        "Number of site sync problems: users and settings that this site "
        "received but could not apply, and other sites that do not accept this "
        "site's changes. Reported by the leader.");
}

const struct job_kind sites_job = {
    JOB_NAME("sites"),
    .purpose = "keeps users, buckets and settings in sync across a site group",
    .place = JOB_LEADER,
    JOB_STATE(struct sites),
    .begin = sites_begin,
    .round = sites_round,
};
