#include "edge-agent/agent.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/files/folder_lock.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/loop.h"
#include "crypto/seal/seal_name.h"
#include "edge-agent/flags.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/keep/erase_file.h"
#include "edge-agent/keep/keep.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/proxy.h"
#include "edge-agent/link/s3_sign.h"
#include "edge-agent/link/state_file.h"
#include "edge-agent/local/cache.h"
#include "edge-agent/local/fetch.h"
#include "edge-agent/local/http.h"
#include "edge-agent/local/local_s3.h"
#include "edge-agent/mqtt/mqtt.h"
#include "edge-agent/mqtt/mqtt_session.h"
#include "edge-agent/sockets.h"
#include "edge-agent/source/outage.h"
#include "edge-agent/source/sources.h"
#include "edge-agent/sync/backlog.h"
#include "edge-agent/sync/orders.h"
#include "edge-agent/sync/rules.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/update/parcel_state.h"
#include "edge-agent/watch/watch.h"

#define READ_AGAIN_MS 10000 /* for a lost policy, or a source's state */
#define COMPANY_BYTES (4 * SPOOL_BLOCK) /* a write of so many wastes little */

struct agent {
    struct loop *loop;
    struct spool_disk disk;
    struct intake *intake;
    struct local_s3 *s3;
    struct http_server *http;
    struct watch *watch; /* NULL: not open yet */
    struct sync *sync;   /* NULL: not enrolled */
    struct keep *keep;   /* NULL: not enrolled */
    struct device_id id;
    struct device_id_settings settings;
    struct agent_config c; /* as given, and by the settings; borrows */
    char *below;           /* "BUCKET/PREFIX" */
    char *prefix;          /* that of @c, once it is enrolled */
    struct rules flags;    /* by the flags alone */
    struct orders *orders; /* NULL: not enrolled */
    struct parcel_state parcels;
    struct seal_names names; /* with settings.names */
    struct cache *cache;     /* NULL: none */
    struct fetch *fetch;
    struct mqtt *mqtt;
    struct sources *sources;
    /* The policy is lost (orders.h), so nothing is taken or delivered, and no
     * source is open yet. */
    bool halted;
    struct state_wait watch_state, mqtt_state;
    struct loop_timer read_timer;
    int code;        /* of a failure that ends the loop */
    struct err *err; /* receives its text */
    struct outages_told outages_told;
    uint64_t accounts_told; /* accounts_news at the last report */
    size_t gathered;        /* objects that wait for a commit */
    uint64_t
        commit_ms; /* with --commit-delay: when they wait no longer; or 0 */
    char *budget_path;
    struct s3_keys keys; /* for another store */
    struct proxy proxy;
    struct loop_fd signals;
    int signo;
    char *token;
    struct folder_lock lock;
};

char *agent_path(const char *data, const char *name)
{
    return mem_printf("%s/%s", data, name);
}

char *agent_socket(const struct agent_config *c)
{
    return c->socket != NULL && *c->socket != '\0'
               ? mem_strdup(c->socket)
               : agent_path(c->data, "socket");
}

/* ---- settings ---- */

/* Deliver to a store that is no cluster of ours. */
static int use_store(struct agent *a, struct err *err)
{
    const struct agent_config *c = &a->c;

    if (c->s3_endpoint == NULL) {
        return 0;
    }
    if (a->below != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--s3-endpoint: this device is enrolled with a cluster "
                       "(remove DATA/identity to leave it)");
    }
    if (c->access_key_file == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--s3-endpoint needs --access-key-file");
    }
    a->below = mem_printf("%s/%s", c->bucket, c->prefix);
    if (c->backlog != NULL && strcmp(c->backlog, "move") == 0) {
        a->id.moved_from = mem_strdup("");
        a->id.moved_to = mem_printf("%s/", c->bucket);
    }
    return s3_keys_read(c->access_key_file, c->region, &a->keys, err);
}

/* What the flags say of what a policy may change. */
static int read_flags(struct agent *a, struct err *err)
{
    const struct agent_config *c = &a->c;
    struct rules *r = &a->flags;
    int code = flags_when_full(c->when_full, &r->intake.spool.when_full, err);

    if (code == 0) {
        code = sync_hours_parse(c->hours, &r->sync.hours, err);
    }
    if (code == 0 && c->proxy != NULL) {
        code = proxy_parse(c->proxy, &a->proxy, err);
    }
    if (code == 0 && c->receive != NULL &&
        (*c->receive == '\0' || c->update_key.count == 0)) {
        code = err_set(err, ERR_BAD_INPUT,
                       "--receive needs a folder, and an --update-key");
    }
    if (code == 0 && c->trigger_topic != NULL && c->mqtt == NULL) {
        code = err_set(err, ERR_BAD_INPUT, "--trigger-topic needs --mqtt");
    }
    if (c->mqtt_topic.count > 0 && c->mqtt == NULL) {
        log_line(LOG_WARN, "--mqtt-topic collects nothing without --mqtt",
                 NULL);
    }
    a->budget_path = agent_path(c->data, "flash.json");
    r->intake.spool.max_bytes = c->max_bytes;
    r->intake.spool.max_objects = c->max_objects;
    r->intake.budget_path = a->budget_path;
    r->intake.zstd = c->zstd;
    r->intake.local_read = c->local_read;
    r->intake.never_metadata = &c->redact_metadata;
    r->intake.revealed = &c->reveal_subject;
    r->sync.rate = c->rate;
    r->sync.budget = (struct edge_data_budget){
        c->data_day, c->data_month, EDGE_DATA_RESERVED, EDGE_CLASSES - 1};
    r->sync.report_ms = c->report;
    r->sync.idle_report_ms = c->idle_report;
    for (uint8_t i = 0; i < SPOOL_CLASSES; i++) {
        r->intake.spool.priority[i] = i;
        r->sync.order.priority[i] = i;
        r->sync.order.newest_first[i] = c->newest_first;
    }
    return code;
}

/* ---- running ---- */

/* Returns true, and shortens the loop's wait, while a commit is to be delayed.
 */
static bool waits_for_company(struct agent *a, size_t waiting, int *timeout_ms)
{
    uint64_t now;

    if (a->c.commit_delay == 0 || waiting == 0 ||
        intake_answers_due(a->intake) ||
        intake_round_bytes(a->intake) >= COMPANY_BYTES) {
        return false;
    }
    now = clock_mono_ms();
    if (a->commit_ms == 0) {
        a->commit_ms = now + a->c.commit_delay;
    }
    if (now >= a->commit_ms) {
        return false;
    }
    if (*timeout_ms < 0 || (uint64_t)*timeout_ms > a->commit_ms - now) {
        *timeout_ms = (int)(a->commit_ms - now);
    }
    return true;
}

/* One write and one sync for all who are ready: while each turn of the loop
 * brings more, it takes another one first. And another one at once when
 * something was acknowledged: its connection may have more. */
static void before_wait(void *arg, int *timeout_ms)
{
    struct agent *a = arg;
    size_t waiting;

    intake_tick(a->intake, timeout_ms);
    waiting = intake_waiting(a->intake);
    if (waiting > a->gathered) {
        a->gathered = waiting;
        *timeout_ms = 0;
        return;
    }
    if (waits_for_company(a, waiting, timeout_ms)) {
        return;
    }
    a->gathered = 0;
    a->commit_ms = 0;
    if (intake_commit(a->intake)) {
        *timeout_ms = 0;
        if (a->sync != NULL) {
            sync_kick(a->sync);
        }
    }
}

static void on_signal(struct loop_fd *f, uint32_t events)
{
    struct agent *a = LIST_OF(f, struct agent, signals);
    struct signalfd_siginfo info;

    (void)events;
    if (read(f->fd, &info, sizeof info) == (ssize_t)sizeof info) {
        a->signo = (int)info.ssi_signo;
        loop_stop(a->loop);
    }
}

void agent_block_signals(sigset_t *out)
{
    sigemptyset(out);
    sigaddset(out, SIGTERM);
    sigaddset(out, SIGINT);
    sigaddset(out, AGENT_ENROLLED);
    sigprocmask(SIG_BLOCK, out, NULL);
}

static int watch_signals(struct agent *a, struct err *err)
{
    sigset_t set;
    int fd;

    agent_block_signals(&set);
    fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (fd < 0) {
        return err_errno(err, "signalfd");
    }
    a->signals = (struct loop_fd){fd, on_signal};
    loop_add_fd(a->loop, &a->signals, EPOLLIN);
    return 0;
}

static int open_spool(struct agent *a, const struct agent_config *c,
                      struct err *err)
{
    struct seal_recipient recipients[INTAKE_RECIPIENTS_MAX];
    struct intake_options options;
    char *path = agent_path(c->data, "spool");
    int code = flags_intake(c, a->settings.names, recipients, &options, err);

    if (code == 0) {
        code = spool_disk_open(path, &a->disk, err);
    }
    if (code == 0) {
        code = intake_new(&a->disk, &options, &a->intake, err);
    }
    if (code == 0) {
        accounts_load(intake_accounts(a->intake), c->data);
        code = intake_open_ring(a->intake, c->data, a->below, err);
    }
    if (code == 0 && a->id.drop_outside != NULL) {
        intake_drop_strays(a->intake);
    }
    free(path);
    return code;
}

static struct outages find_outages(const struct agent *a)
{
    struct outages o = {0};

    if (a->halted) {
        return o;
    }
    if (a->mqtt != NULL) {
        mqtt_outages(a->mqtt, &o);
    }
    if (a->mqtt_state.waits) {
        outages_add(&o, "mqtt", "session", STATE_UNREADABLE);
    }
    if (a->watch != NULL) {
        watch_outages(a->watch, &o);
    } else {
        outages_add(&o, "watch", "folders", STATE_UNREADABLE);
    }
    sources_outages(a->sources, &o);
    return o;
}

static void put_recipients(const struct agent *a, struct json_writer *w)
{
    json_write_array(w, "recipients");
    for (size_t i = 0; i < a->c.recipient.count; i++) {
        json_write_text(w, NULL, a->c.recipient.items[i]);
    }
    json_write_end(w);
}

static void on_status(void *arg, struct json_writer *w)
{
    struct agent *a = arg;
    const struct outages outages = find_outages(a);
    struct watch_status st = {0};

    if (a->sync != NULL) {
        sync_status(a->sync, w);
        json_write_text(w, "below", a->below);
        if (a->orders != NULL) {
            orders_report(a->orders, w);
        }
    } else {
        json_write_text(w, "link", "off");
    }
    put_recipients(a, w);
    intake_status(a->intake, w);
    erase_file_status(a->c.data, w);
    intake_keep_status(a->intake, w);
    if (a->fetch != NULL) {
        fetch_status(a->fetch, w);
    }
    if (a->mqtt != NULL) {
        mqtt_status(a->mqtt, w);
    }
    outages_put(&outages, w);
    json_write_u64(w, "lines_waiting",
                   a->halted ? 0 : sources_waiting(a->sources));
    if (a->watch != NULL) {
        watch_status(a->watch, &st);
    }
    json_write_u64(w, "watch_taken", st.taken);
    json_write_u64(w, "watch_refused", st.refused);
    json_write_u64(w, "watch_waiting", st.waiting);
    if (st.question != nullptr) {
        json_write_text(w, "watch_question", st.question);
    }
    accounts_put(intake_accounts(a->intake), w);
}

/* Opens the sources that are not open yet, if their saved state can be read. */
static int open_waiting(struct agent *a, struct err *err)
{
    const struct agent_config *c = &a->c;
    int code = 0;

    if (a->watch == NULL &&
        (c->watch.count == 0 ||
         !state_files_wait(&a->watch_state, c->data, "watch", '-'))) {
        code = watch_new(a->loop, a->intake, a->sync, c, &a->watch, err);
    }
    if (code == 0 && a->mqtt == NULL && c->mqtt != NULL &&
        !state_files_wait(&a->mqtt_state, c->data, "mqtt-session", '\0')) {
        code = mqtt_new(a->loop, a->intake, a->keep, c, &a->mqtt, err);
    }
    if (sources_open_waiting(a->sources) || a->watch_state.waits ||
        a->mqtt_state.waits) {
        loop_timer_set(a->loop, &a->read_timer, READ_AGAIN_MS);
    }
    return code;
}

/* A failure ends the agent, as it would have ended the start. */
static void open_late(struct agent *a)
{
    a->code = a->code == 0 ? open_waiting(a, a->err) : a->code;
    if (a->code != 0) {
        loop_stop(a->loop);
    }
}

/* Starts everything that brings objects in, except for the local S3 interface.
 */
static int open_sources(struct agent *a, struct err *err)
{
    const struct agent_config *c = &a->c;
    char *place = mem_printf("%s/%s", c->bucket, c->prefix);
    int code = sources_new(a->loop, a->intake, place, c, &a->sources, err);

    free(place);
    return code == 0 ? open_waiting(a, err) : code;
}

static struct unspooled find_unspooled(void *arg)
{
    const struct agent *a = arg;
    struct unspooled sum = {0};

    if (a->watch != NULL) {
        sum = watch_backlog(a->watch);
    }
    if (!a->halted) {
        sources_backlog(a->sources, &sum);
    }
    keep_backlog(a->keep, &sum);
    return sum;
}

static struct unspooled_debt collect_sources(struct agent *a)
{
    struct unspooled_debt debt = {0};

    if (a->watch != NULL) {
        debt = watch_debt(a->watch);
    }
    if (a->watch == NULL || a->mqtt_state.waits) {
        debt.stuck = STATE_UNREADABLE;
    }
    sources_collect(a->sources, &debt);
    if (a->mqtt != NULL) {
        mqtt_collect(a->mqtt, &debt);
    }
    return debt;
}

static struct unspooled_debt on_collect(void *arg)
{
    struct agent *a = arg;
    struct unspooled_debt debt = collect_sources(a);

    keep_collect(a->keep, &debt);
    return debt;
}

static void on_flush(void *arg)
{
    struct agent *a = arg;

    if (a->halted) {
        return;
    }
    open_late(a);
    if (a->watch != NULL) {
        watch_flush(a->watch);
    }
    keep_flush(a->keep);
    sources_flush(a->sources);
    if (a->mqtt != NULL) {
        mqtt_flush(a->mqtt);
    }
    intake_flush(a->intake);
}

static struct unspooled_debt on_drain(void *arg, bool begins)
{
    struct agent *a = arg;

    if (begins) {
        on_flush(a);
    }
    return a->halted ? (struct unspooled_debt){} : collect_sources(a);
}

/* A parcel's recipients replace all others. Returns false if it has none. */
static bool use_parcel(struct agent *a)
{
    struct parcel *p = parcel_state_in_force(&a->parcels);

    if (p->recipient_count > 0) {
        a->c.recipient =
            (struct config_list){p->recipients, p->recipient_count};
    }
    return p->recipient_count > 0;
}

static void on_parcel(void *arg)
{
    struct agent *a = arg;
    const struct parcel *p = parcel_state_in_force(&a->parcels);
    struct seal_recipient keys[PARCEL_RECIPIENTS_MAX];

    for (size_t i = 0; i < p->recipient_count; i++) {
        (void)seal_recipient_parse(p->recipients[i], &keys[i], NULL);
    }
    if (use_parcel(a)) {
        intake_set_recipients(a->intake, keys, p->recipient_count);
    }
}

/* The enrolment's settings count where no option was given. A device may put
 * only below its bucket and prefix, so those count in any case. */
static int use_settings(struct agent *a, struct err *err)
{
    struct agent_config *c = &a->c;
    const struct device_id_settings *s = &a->settings;
    int code = device_id_load(c->data, &a->id, err);

    if (code == ERR_NOT_FOUND) {
        return 0;
    }
    if (code == 0) {
        code = device_id_settings_read(&a->id.settings, &a->settings, err);
    }
    if (code == 0) {
        code = device_id_open_prefix(&a->id, &a->settings, &a->names, err);
    }
    if (code == 0) {
        code = parcel_state_load(c->data, &a->id, &c->update_key, &a->parcels,
                                 err);
    }
    if (code != 0) {
        return code;
    }
    c->bucket = s->bucket;
    a->below =
        mem_printf("%s/%s", s->bucket, s->prefix != NULL ? s->prefix : "");
    a->prefix =
        backlog_own_prefix(&a->id, a->below + strlen(s->bucket) + 1, c->prefix);
    if (a->prefix == nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--prefix %s: this device may only write below %s",
                       c->prefix, a->below);
    }
    c->prefix = a->prefix;
    if (!use_parcel(a) && c->recipient.count == 0) {
        c->recipient = s->recipients;
        if (device_id_seals_to_cluster(s) && strcmp(c->format, "age") == 0) {
            c->format = s->format; /* A cluster cannot open an age file. */
        }
    }
    if (s->cipher != NULL && strcmp(c->cipher, "auto") == 0) {
        c->cipher = s->cipher;
    }
    if (s->format != NULL && strcmp(c->format, "godwit") == 0) {
        c->format = s->format;
    }
    if (s->when_full != NULL && strcmp(c->when_full, "refuse") == 0) {
        c->when_full = s->when_full;
    }
    return 0;
}

/* Do as the flags say, and the policy that counts. */
static void obey(struct agent *a)
{
    struct edge_policy none;
    struct rules r;

    edge_policy_init(&none);
    rules_make(&a->flags, a->orders != NULL ? orders_policy(a->orders) : &none,
               &r);
    if (a->orders == NULL) { /* @none goes */
        r.intake.drop_metadata = NULL;
        r.intake.drop_json = NULL;
    } else if (a->halted) {
        r.intake.barrier = r.sync.barrier = ORDERS_LOST;
    } else {
        orders_apply_keep(a->orders, a->intake, a->c.fetch_limit == 0);
    }
    r.intake.gather_below = a->below;
    intake_set_rules(a->intake, &r.intake);
    if (a->sync != NULL) {
        sync_set_rules(a->sync, &r.sync);
    }
}

/* The policy that was lost is known. */
static void resume(struct agent *a)
{
    loop_timer_clear(&a->read_timer);
    a->halted = false;
    obey(a);
    a->code = open_sources(a, a->err);
    if (a->code != 0) { /* as at any start */
        a->halted = true;
        obey(a);
        loop_stop(a->loop);
    } else if (sync_is_flushing(a->sync)) {
        on_flush(a);
    }
}

static void on_read_timer(struct loop_timer *t)
{
    struct agent *a = LIST_OF(t, struct agent, read_timer);

    if (!a->halted) {
        open_late(a);
        return;
    }
    orders_load(a->orders);
    if (orders_lost(a->orders)) {
        loop_timer_set(a->loop, t, READ_AGAIN_MS);
    } else {
        resume(a);
    }
}

static void on_settings(void *arg, const struct buf *json)
{
    struct agent *a = arg;

    if (!orders_take(a->orders, json)) {
        return;
    }
    if (a->halted) {
        resume(a);
    } else {
        obey(a);
    }
}

static bool has_news(void *arg)
{
    const struct agent *a = arg;
    const struct outages outages = find_outages(a);

    return accounts_news(intake_accounts(a->intake)) != a->accounts_told ||
           outages_are_news(&a->outages_told, &outages, clock_elapsed_ms());
}

static void on_report(void *arg, struct json_writer *w)
{
    struct agent *a = arg;
    const struct outages outages = find_outages(a);
    struct spool_status st;
    struct watch_status watched = {0};

    spool_status(intake_spool(a->intake), &st);
    json_write_u64(w, "expired", st.expired);
    if (a->watch != NULL) {
        watch_status(a->watch, &watched);
    }
    json_write_u64(w, "watch_waiting", watched.unstored);
    outages_put(&outages, w);
    outages_tell(&a->outages_told, &outages, clock_elapsed_ms());
    a->accounts_told = accounts_news(intake_accounts(a->intake));
    put_recipients(a, w);
    intake_status(a->intake, w);
    erase_file_status(a->c.data, w);
    orders_save(a->orders);
    orders_report(a->orders, w);
}

static int start_sync(struct agent *a, struct err *err)
{
    const struct sync_options o = {
        .config = &a->c,
        .below = a->below,
        .keys = &a->keys,
        .proxy = a->c.proxy != NULL ? &a->proxy : NULL,
        .names = a->settings.names ? &a->names : NULL,
        .parcel = &a->parcels.held,
        .parcel_taken = on_parcel,
        .settings = on_settings,
        .report = on_report,
        .has_news = has_news,
        .unspooled = find_unspooled,
        .collect = on_collect,
        .drain = on_drain,
        .arg = a,
    };
    int code = 0;

    if (a->below != NULL) {
        a->orders =
            a->c.s3_endpoint == NULL ? orders_new(a->c.data, &a->id) : NULL;
    }
    if (a->orders != NULL) {
        a->halted = orders_lost(a->orders);
        code = keep_new(a->loop, a->intake, a->c.data, a->c.fetch_limit,
                        &a->keep, err);
    }
    if (code == 0 && a->below != NULL) {
        code = sync_new(a->loop, a->intake, &a->id, &o, &a->sync, err);
    }
    if (code == 0 && a->keep != NULL) {
        keep_start(a->keep, a->sync);
    }
    if (code == 0) {
        obey(a);
    }
    return code;
}

/* Before @a->id goes to the sync: the cache is sealed by what follows from its
 * key. */
static int open_cache(struct agent *a, struct err *err)
{
    const struct agent_config *c = &a->c;
    enum prim_algorithm algorithm;
    char *path;
    int code;

    /* A device that is yet to enrol itself starts anew when it has done so. */
    if (c->cache == 0 ||
        (a->below == NULL && c->code != NULL && c->gateway != NULL)) {
        return 0;
    }
    if (a->id.key.len == 0 || c->s3_endpoint != NULL) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--cache requires a device that is enrolled with a cluster");
    }
    if (c->cache < CACHE_BYTES_MIN) {
        return err_set(err, ERR_BAD_INPUT,
                       "--cache: must be at least 1MiB, or 0");
    }
    code = flags_cipher(c->cipher, &algorithm, err);
    if (code == 0) {
        path = agent_path(c->data, "cache");
        code =
            cache_open(path, &a->id.key, algorithm, c->cache, &a->cache, err);
        free(path);
    }
    if (err_is_no_room(code)) { /* the spool must be delivered all the same */
        log_line(LOG_ERROR, "running without the cache", "err", err->text,
                 NULL);
        return 0;
    }
    return code;
}

static bool is_write_only(void *arg)
{
    const struct agent *a = arg;

    return a->orders != NULL && orders_write_only(a->orders);
}

static void on_key_changed(void *arg, const char *key, size_t len)
{
    fetch_changed(arg, key, len);
}

static int start(struct agent *a, const struct agent_config *given,
                 struct err *err)
{
    struct local_s3_options options = {.status = on_status,
                                       .flush = on_flush,
                                       .is_write_only = is_write_only,
                                       .unspooled = find_unspooled,
                                       .arg = a};
    const struct agent_config *c = &a->c;
    struct http_handler handler;
    int code = fs_mkdirs(given->data, err);

    a->c = *given;
    loop_timer_init(&a->read_timer, on_read_timer);
    if (given->mqtt != NULL) {
        mqtt_session_adopt(given->data);
    }
    if (code == 0) {
        code = folder_lock_take(&a->lock, given->data, err);
    }
    if (code == 0) {
        state_files_repair(c->data);
        code = flags_token(c->token_file, &a->token, err);
    }
    if (code == 0) {
        code = use_settings(a, err);
    }
    if (code == 0) {
        code = use_store(a, err);
    }
    if (code == 0) {
        code = read_flags(a, err);
    }
    if (code == 0) {
        code = open_spool(a, c, err);
    }
    if (code != 0) {
        return code;
    }
    if (c->watch.count > 0) {
        intake_await_watcher(a->intake);
    }
    a->loop = loop_new();
    code = open_cache(a, err);
    if (code == 0) {
        code = start_sync(a, err);
    }
    if (code != 0) {
        return code;
    }
    if (a->cache != NULL) {
        a->fetch = fetch_new(a->loop, a->cache, a->sync);
        intake_watch_keys(a->intake, on_key_changed, a->fetch);
    }
    options.loop = a->loop;
    options.token = a->token;
    options.guards_socket = c->retired.token_always;
    options.below = a->below;
    options.fetch = a->fetch;
    options.sync = a->sync;
    options.keep = a->keep;
    a->s3 = local_s3_new(a->intake, &options, &handler);
    a->http = http_server_new(a->loop, &handler);
    code = watch_signals(a, err);
    if (a->halted) {
        loop_timer_set(a->loop, &a->read_timer, READ_AGAIN_MS);
    } else if (code == 0) {
        code = open_sources(a, err);
    }
    return code == 0 ? sockets_open(a->http, c, a->token != NULL, err) : code;
}

static void stop(struct agent *a)
{
    loop_timer_clear(&a->read_timer);
    sources_free(a->sources);
    http_server_free(a->http);
    local_s3_free(a->s3);
    watch_free(a->watch);
    mqtt_free(a->mqtt);
    sync_free(a->sync);
    keep_free(a->keep);
    fetch_free(a->fetch);
    cache_free(a->cache);
    device_id_free(&a->id);
    device_id_settings_free(&a->settings);
    mem_wipe(&a->names, sizeof a->names);
    orders_free(a->orders);
    parcel_state_free(&a->parcels);
    s3_keys_free(&a->keys);
    free(a->below);
    free(a->prefix);
    if (a->signals.fd >= 0) {
        loop_remove_fd(a->loop, &a->signals);
        close(a->signals.fd);
    }
    if (a->loop != NULL) {
        loop_free(a->loop);
    }
    intake_free(a->intake);
    free(a->budget_path);
    spool_disk_close(&a->disk);
    if (a->token != NULL) {
        mem_wipe(a->token, strlen(a->token));
        free(a->token);
    }
    folder_lock_close(&a->lock);
}

int agent_run(const struct agent_config *c, int *signo, struct err *err)
{
    struct agent a = {.signals = {.fd = -1}, .err = err};
    uint64_t begun = clock_mono_ms();
    struct spool_status st;
    int code = start(&a, c, err);

    if (code == 0) {
        spool_status(intake_spool(a.intake), &st);
        log_line(LOG_INFO, "ready", "data", c->data, "held",
                 DECIMAL(st.objects), "start_ms",
                 DECIMAL(clock_mono_ms() - begun), NULL);
        loop_run(a.loop, before_wait, &a);
        intake_flush(a.intake);
        intake_commit(a.intake); /* who waited is answered */
        log_line(LOG_INFO, "stopped", NULL);
        code = a.code;
    }
    stop(&a);
    *signo = a.signo;
    return code;
}
