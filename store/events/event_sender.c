#include "store/events/event_sender.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/text.h"
#include "base/threads/workers.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "client/http_redirect.h"
#include "crypto/digest.h"
#include "events/protocol.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/events/command_event.h"
#include "meta/tables/events/command_refused.h"
#include "meta/tables/events/meta_event.h"
#include "meta/tables/users/meta_user.h"
#include "store/events/event_alarms.h"
#include "store/events/event_batch.h"
#include "store/events/event_holds.h"
#include "store/events/event_pace.h"
#include "store/events/event_process.h"
#include "store/events/event_record.h"
#include "store/events/minio_hooks.h"
#include "store/jobs/jobs.h"
#include "store/jobs/sender.h"
#include "store/keys/secret.h"
#include "store/store.h"
#include "store/tasks/task.h"

/* Threads of one target, which its partitions share. */
#define SENDERS_MAX 4
/* After this many failures in a row, a later event is tried. It is one of the
 * first WINDOW_MAX, which are read for each attempt. */
#define SUSPECT_FAILS 4
#define WINDOW_MAX 1000
#define CONNECT_MS 5000 /* this and the next are the target's */
#define ANSWER_MS 10000
/* The receivers of MinIO's webhooks rely on its limits. */
#define MINIO_ANSWER_MS 60000
#define MINIO_REDIRECTS_MAX 10
#define SETTLE_TRIES 3
#define AGAIN_MIN_MS 250
#define AGAIN_MAX_MS 60000
/* An idle lane gives up its threads, and its sender program is ended before a
 * broker or firewall drops it. */
#define IDLE_MS 30000

_Static_assert(EVENT_PACE_BATCH_MAX <= PROTOCOL_BATCH_MAX,
               "a sender takes every batch");

/* What one partition sends to one target. It belongs to its worker while that
 * runs, and otherwise to the job's thread. */
struct lane {
    struct sender_lane base;
    struct work work;
    struct event_sender *sender;
    char name[META_EVENT_NAME_MAX + 1];
    char *url, *secret; /* NULL until the lane first has work */
    char *trouble;      /* as the catalogue has it */
    struct http_client *client;
    struct event_process *process; /* for a broker; NULL if none runs */
    struct workers *workers; /* shared by the target's lanes; NULL if idle */
    uint64_t used_ms;        /* when the lane last had work */
    bool removed; /* the job thread's: the last poll did not find the target */
    /* Messages start again at one event when the target refuses one, until the
     * event that may be the cause goes alone. */
    struct event_pace pace;
    bool requeue; /* an operator has asked to retry refused events */
    /* The revision and the time for which the holds are settled. */
    uint64_t settled, settled_until_ms;
};

struct event_sender {
    struct sender base;           /* its mutex also guards the lanes' clients */
    struct metric *sent, *failed; /* events; messages */
    struct metric *waiting, *lost, *failing; /* events; events; targets */
    struct metric *refused;
};

/* ---- a message ---- */

int event_url_check(const char *url, struct err *err)
{
    struct http_endpoint parsed;
    int rc;

    for (const char *p = url; *p != '\0'; p++) {
        if (*p <= ' ' || *p >= 127 || *p == '#') {
            return err_set(err, ERR_BAD_INPUT,
                           "url: special characters must be percent-encoded");
        }
    }
    rc = http_url_endpoint(url, &parsed, err);
    if (rc == 0) {
        http_endpoint_free(&parsed);
    }
    return rc == 0 ? 0 : err_wrap(err, ERR_BAD_INPUT, "url");
}

static void sign(const char *secret, const struct buf *body, char out[128])
{
    uint8_t mac[DIGEST_MAX];
    char hex[2 * DIGEST_MAX + 1];
    struct buf signed_text = {0};
    unsigned long long now = clock_real_ms() / 1000;

    buf_printf(&signed_text, "%llu.", now);
    buf_append(&signed_text, body->data, body->len);
    hmac_sha256(secret, strlen(secret), signed_text.data, signed_text.len, mac);
    snprintf(out, 128, "t=%llu,v1=%s", now, text_hex(mac, 32, hex));
    buf_free(&signed_text);
}

static int open_client(struct lane *l, const char *endpoint, struct err *err)
{
    struct http_client_options options = {
        .endpoint = endpoint,
        .connect_timeout_ms = CONNECT_MS,
        .stall_timeout_ms =
            minio_hooks_owns(l->url) ? MINIO_ANSWER_MS : ANSWER_MS};
    struct http_client *c;
    int rc = l->client == NULL ? http_client_new(&options, &c, err) : 0;

    if (rc == 0 && l->client == NULL) {
        pthread_mutex_lock(&l->sender->base.mutex);
        l->client = c;
        if (l->sender->base.stopping) {
            http_client_break(c);
        }
        pthread_mutex_unlock(&l->sender->base.mutex);
    }
    return rc;
}

/* Sends @q, and follows up to @redirects redirects that keep the method. They
 * must stay at @endpoint, because the request carries a token. */
static int send_following(struct lane *l, const char *endpoint,
                          struct http_request q, unsigned redirects,
                          struct http_response *response, struct err *err)
{
    int rc = http_client_request(l->client, &q, response, err);
    char *target;

    if (rc != 0 || redirects == 0 ||
        (response->status != 307 && response->status != 308)) {
        return rc;
    }
    target = http_redirect_target(endpoint, q.target,
                                  http_response_text(response, "location"));
    if (target == NULL) {
        return err_set(err, ERR_UNAVAILABLE,
                       "it answered %d, but not with an address of the same "
                       "scheme, host and port",
                       response->status);
    }
    http_response_free(response);
    *response = (struct http_response){0};
    q.target = target;
    rc = send_following(l, endpoint, q, redirects - 1, response, err);
    free(target);
    return rc;
}

/* Returns 0 if the target has accepted @body. Sets *@status if it answered.
 * @hook is NULL unless MinIO's variables have made the target. */
static int post(struct lane *l, const struct minio_hook *hook,
                const struct buf *body, int *status, struct err *err)
{
    const char *authorization = hook != NULL ? hook->authorization : NULL;
    struct http_response response = {0};
    char signature[128];
    const struct http_header headers[] = {
        {"content-type", "application/json"},
        {"user-agent", "godwit/" GODWIT_VERSION},
        {"x-godwit-signature", signature},
        {"authorization", authorization},
    };
    const char *path;
    char *endpoint, *target;
    struct secret secret;
    int rc = secret_read(l->sender->base.store, META_SECRET_OF_TARGET, l->name,
                         l->secret, &secret, err);

    if (rc != 0) {
        return rc;
    }
    http_url_split(hook != NULL ? hook->url : l->url, &endpoint, &path);
    target = mem_printf("%s%s", path[0] == '/' ? "" : "/", path);
    sign(secret.text, body, signature);
    mem_wipe(&secret, sizeof secret);
    rc = open_client(l, endpoint, err);
    if (rc == 0) {
        rc = send_following(l, endpoint,
                            (struct http_request){
                                .method = "POST",
                                .target = target,
                                .headers = headers,
                                .header_count = 3 + (authorization != NULL),
                                .body = body->data,
                                .body_len = body->len,
                            },
                            hook != NULL ? MINIO_REDIRECTS_MAX : 0, &response,
                            err);
    }
    if (rc == 0 && (response.status < 200 || response.status > 299)) {
        rc = err_set(err, ERR_UNAVAILABLE, "it answered %d", response.status);
    }
    *status = response.status;
    http_response_free(&response);
    free(endpoint);
    free(target);
    return rc;
}

/* What became of the events that were to be sent. */
struct delivery {
    size_t taken; /* from the start, that the target has accepted */
    bool invalid; /* it works, but does not take one of the others */
    bool suspect; /* it has refused, and may or may not work */
};

/* Endpoints also answer 400 to a wrong signature, and to HTTP on a port for
 * TLS. So @refused is to blame only if a test event gets through, and it is
 * then refused once more. */
static bool takes_test(struct lane *l, const struct meta_event *refused)
{
    struct buf body = {0};
    struct event e;
    int status;
    bool taken = false;

    if (event_read(refused->content, refused->len, &e) &&
        e.type != EVENT_TEST) {
        event_test_message(&body, &e);
        taken = post(l, NULL, &body, &status, NULL) == 0;
    }
    buf_free(&body);
    return taken;
}

static void judge_answer(int rc, int status, bool blames_400,
                         struct delivery *out)
{
    out->invalid = status == 413 /* Content Too Large */ ||
                   status == 422 /* Unprocessable Content */ ||
                   (status == 400 && blames_400);
    out->suspect = rc != 0 && !out->invalid && status != 0 &&
                   status != 429 /* Too Many Requests */ &&
                   status != 503 /* Service Unavailable */;
}

/* MinIO's receivers expect one event in a message, and no test event. */
static int send_as_minio(struct lane *l, const struct meta_event *event,
                         struct delivery *out, struct err *err)
{
    struct store *store = l->sender->base.store;
    const struct minio_hook *hook = NULL;
    struct buf body = {0};
    int status = 0;
    int rc = minio_hooks_find(store, l->name, &hook, err);

    if (rc == 0 && minio_hooks_message(store, event, &body)) {
        rc = post(l, hook, &body, &status, err);
    }
    out->taken = rc == 0;
    judge_answer(rc, status, false, out);
    buf_free(&body);
    return rc;
}

static int send_as_s3(struct lane *l, const struct meta_event *list,
                      size_t count, struct delivery *out, struct err *err)
{
    struct buf body = {0};
    size_t composed =
        event_batch_for_http(l->sender->base.store, list, count, &body);
    int status = 0;
    int rc = post(l, NULL, &body, &status, err);
    bool works = status == 400 && count == 1 && takes_test(l, list);

    if (works) {
        rc = post(l, NULL, &body, &status, err);
    }
    out->taken = rc == 0 ? composed : 0;
    judge_answer(rc, status, count > 1 || works, out);
    buf_free(&body);
    return rc;
}

/* Sends the first of @count events by HTTP. */
static int send_by_http(struct lane *l, const struct meta_event *list,
                        size_t count, struct delivery *out, struct err *err)
{
    return minio_hooks_owns(l->url) ? send_as_minio(l, list, out, err)
                                    : send_as_s3(l, list, count, out, err);
}

/* The target has refused the first of @count events again and again, with @rc.
 * That event is to blame only if the target accepts a later one, and then still
 * refuses it. A test event would not show that: an endpoint whose database is
 * down may accept it. The later event stays in the queue, and is sent again. */
static int try_later_event(struct lane *l, const struct meta_event *list,
                           size_t count, int rc, struct delivery *out,
                           struct err *err)
{
    const struct meta_event *later = event_batch_overtaker(list, count);
    struct delivery d;

    if (later == NULL ||
        send_by_http(l, later, 1, &d, &(struct err){{0}}) != 0) {
        return rc;
    }
    rc = send_by_http(l, list, 1, out, err);
    out->invalid = out->invalid || out->suspect;
    return rc;
}

/* ---- a batch for a broker ---- */

static void end_process(struct lane *l)
{
    event_process_end(l->process);
    l->process = NULL;
}

/* Like send_by_http. A broker may confirm some events and then fail. */
static int send_to_broker(struct lane *l, const struct meta_event *list,
                          size_t count, struct delivery *out, struct err *err)
{
    struct event_sender *s = l->sender;
    struct protocol_batch batch = {.count = 0};
    size_t places[EVENT_PACE_BATCH_MAX] = {0}, confirmed = 0;
    int rc = 0;

    if (l->process == NULL) {
        rc = event_process_start(s->base.store, l->url, l->secret,
                                 sender_is_stopping, s, &l->process, err);
    }
    if (rc == 0) {
        event_batch_for_broker(s->base.store, list, count, &batch, places);
        rc = event_process_send(l->process, &batch, &confirmed, err);
        out->invalid = rc == ERR_BAD_INPUT;
    }
    if (rc != 0) {
        end_process(l);
    }
    out->taken = rc == 0 && confirmed == batch.count ? count
                 : confirmed > 0                     ? places[confirmed - 1] + 1
                                                     : 0;
    protocol_batch_clear(&batch);
    return rc;
}

/* ---- a target ---- */

/* Tell the catalogue: all up to @upto were taken, or what is in the way. */
static int tell(struct lane *l, uint64_t upto, const char *trouble,
                struct err *err)
{
    int rc = PROPOSE(l->base.part, err, EVENT_SENT, .target = bytes_of(l->name),
                     .upto = upto, .trouble = bytes_of(trouble),
                     .time_ms = clock_real_ms());

    if (rc == 0 && strcmp(l->trouble, trouble) != 0) {
        free(l->trouble);
        l->trouble = mem_strdup(trouble);
    }
    return rc;
}

static void note_trouble(struct lane *l, const struct err *err)
{
    char text[META_EVENT_TROUBLE_MAX + 1];

    metric_add(l->sender->failed, 1);
    snprintf(text, sizeof text, "%.*s", META_EVENT_TROUBLE_MAX, err->text);
    if (strcmp(l->trouble, text) != 0 && !sender_is_stopping(l->sender)) {
        log_errf(LOG_WARN, "could not deliver events to a target", "%s: %s",
                 l->name, text);
        tell(l, 0, text, NULL);
    }
}

/* Moves the event @number out of the queue. @err says why the target has
 * refused it. If this fails, the event stays, and @err says that too. */
static int set_aside(struct lane *l, uint64_t number, struct err *err)
{
    char reason[META_EVENT_TROUBLE_MAX + 1];
    int rc;

    snprintf(reason, sizeof reason, "%.*s", META_EVENT_TROUBLE_MAX, err->text);
    rc = PROPOSE(l->base.part, NULL, EVENT_SET_ASIDE,
                 .target = bytes_of(l->name), .number = number,
                 .reason = bytes_of(reason), .time_ms = clock_real_ms());
    if (rc == 0) {
        metric_add(l->sender->failed, 1);
        l->trouble[0] = '\0';
    }
    return rc == ERR_LIMIT
               ? err_wrap(
                     err, rc,
                     "too many refused events are kept; retry or drop them")
               : rc;
}

static bool serves(const struct lane *l, const struct meta_event_target *t)
{
    return l->url != NULL && strcmp(l->name, t->name) == 0 &&
           strcmp(l->url, t->url) == 0 && strcmp(l->secret, t->secret) == 0;
}

/* Sets *@same to false if the lane's target was changed or removed. */
static int check_target(struct lane *l, bool *same, struct err *err)
{
    struct meta_event_target *list = NULL;
    size_t count = 0;
    int rc = meta_event_targets(l->base.part, &list, &count, err);

    *same = false;
    for (size_t i = 0; i < count; i++) {
        if (serves(l, &list[i])) {
            *same = true;
            l->requeue = list[i].retrying > 0;
        }
    }
    meta_event_targets_free(list, count);
    return rc;
}

static bool is_settled(const struct lane *l)
{
    return l->settled == meta_access_revision(l->sender->base.store->meta) &&
           clock_mono_ms() < l->settled_until_ms;
}

static int settle(struct lane *l, struct err *err)
{
    struct store *store = l->sender->base.store;
    uint64_t until_ms = clock_mono_ms() + TASK_CHECK_MS;
    int rc;

    l->settled = meta_access_revision(store->meta);
    rc = event_holds_settle(store, l->base.part, l->name, &until_ms, err);
    l->settled_until_ms = rc == 0 ? until_ms : 0;
    return rc;
}

static bool suspects_first(const struct lane *l)
{
    return l->pace.batch_max == 1 && l->base.fails >= SUSPECT_FAILS;
}

/* Reads the first events that may be sent. If the rights keep changing, it
 * takes those of the last check, so that no load can stop the events. */
static int read_events(struct lane *l, struct meta_event **list, size_t *count,
                       struct err *err)
{
    size_t max = suspects_first(l) ? WINDOW_MAX : l->pace.batch_max;

    for (int tries = 1;; tries++) {
        int rc = is_settled(l) ? 0 : settle(l, err);
        if (rc == 0) {
            rc = meta_events(l->base.part, l->name, max, list, count, err);
        }
        if (rc != 0 || tries == SETTLE_TRIES ||
            l->settled == meta_access_revision(l->sender->base.store->meta)) {
            return rc;
        }
        meta_events_free(*list, *count);
        *list = NULL;
        *count = 0;
    }
}

/* Sends one message, and tells the catalogue what became of its events. */
static int deliver(struct lane *l, const struct meta_event *list, size_t read)
{
    size_t count = read < l->pace.batch_max ? read : l->pace.batch_max;
    struct delivery d = {.taken = 0};
    struct err err = {{0}};
    uint64_t began_ms = clock_mono_ms();
    int told = 0;
    int rc = broker_url_is_broker(l->url)
                 ? send_to_broker(l, list, count, &d, &err)
                 : send_by_http(l, list, count, &d, &err);
    uint64_t took_ms = clock_mono_ms() - began_ms;

    if (d.suspect && suspects_first(l)) {
        rc = try_later_event(l, list, read, rc, &d, &err);
    }
    /* A new leader may have released events with lower numbers. */
    if (d.taken > 0 && sender_leads(&l->sender->base, l->base.part, NULL)) {
        told = tell(l, list[d.taken - 1].number, "", NULL);
        metric_add(l->sender->sent, told == 0 ? d.taken : 0);
    }
    if (rc != 0) {
        event_pace_failed(&l->pace, count, took_ms);
    }
    if (d.invalid) {
        l->pace.batch_max = 1;
        rc = count > 1 ? 0 : set_aside(l, list->number, &err);
    } else if (d.suspect) {
        l->pace.batch_max = 1;
    } else if (rc == 0) {
        event_pace_accepted(&l->pace, took_ms);
    }
    if (rc != 0) {
        note_trouble(l, &err);
    }
    return rc != 0 ? rc : told;
}

/* Sends one message, and sets *@more if others may wait. The target is read
 * after the events, so no event goes to a URL that was replaced before it. */
static int send_some(struct lane *l, bool *more)
{
    struct meta_event *list = NULL;
    size_t count = 0;
    struct err err = {{0}};
    int rc = l->requeue ? PROPOSE(l->base.part, &err, EVENT_REQUEUE,
                                  .target = bytes_of(l->name))
                        : 0;

    *more = false;
    if (rc == 0) {
        rc = read_events(l, &list, &count, &err);
    }
    if (rc == 0 && count > 0) {
        rc = check_target(l, more, &err);
    }
    if (*more) {
        rc = deliver(l, list, count);
    }
    meta_events_free(list, count);
    return rc;
}

/* After each message the lane goes to the back of the queue, so that the
 * target's other partitions get their turn. */
static void send_next(struct work *w)
{
    struct lane *l = LIST_OF(w, struct lane, work);
    struct event_sender *s = l->sender;
    bool more = false;
    int rc = 0;

    if (job_goes_on(s->base.job) && store_may_send(s->base.store, NULL) &&
        sender_leads(&s->base, l->base.part, NULL)) {
        rc = send_some(l, &more);
    }
    l->used_ms = clock_mono_ms();
    if (rc != 0) {
        sender_lane_back_off(&l->base, AGAIN_MIN_MS, AGAIN_MAX_MS);
    } else {
        sender_lane_recover(&l->base);
    }
    if (rc == 0 && more && workers_run(l->workers, w)) {
        return;
    }
    pthread_mutex_lock(&s->base.mutex);
    l->base.running = 0;
    pthread_mutex_unlock(&s->base.mutex);
    job_wake(s->base.job); /* something may have come since it looked */
}

/* ---- looking ---- */

/* Returns the threads that another lane of the same target has, or NULL. */
static struct workers *shared_workers(const struct lane *l)
{
    for (const struct sender_lane *b = l->sender->base.lanes; b != NULL;
         b = b->next) {
        const struct lane *other = (const struct lane *)b;
        if (other != l && other->workers != NULL &&
            strcmp(other->name, l->name) == 0) {
            return other->workers;
        }
    }
    return NULL;
}

/* Each target has its own threads, so one that hangs delays no other. */
static void take_workers(struct lane *l)
{
    unsigned parts = meta_partitions(l->sender->base.store->meta);

    if (l->workers == NULL) {
        l->workers = shared_workers(l);
    }
    if (l->workers == NULL) {
        l->workers = workers_new(
            "events", parts < SENDERS_MAX ? parts : SENDERS_MAX, parts);
    }
}

/* The process goes first, because it dies with the thread that started it. */
static void rest_lane(struct lane *l)
{
    end_process(l);
    if (l->workers != NULL && shared_workers(l) == NULL) {
        workers_free(l->workers);
    }
    l->workers = NULL;
}

static void clear_lane(struct lane *l)
{
    struct http_client *c = l->client;

    pthread_mutex_lock(&l->sender->base.mutex);
    l->client = NULL;
    pthread_mutex_unlock(&l->sender->base.mutex);
    http_client_free(c);
    rest_lane(l);
    if (l->secret != NULL) {
        mem_wipe(l->secret, strlen(l->secret));
    }
    free(l->secret);
    free(l->url);
    free(l->trouble);
    l->secret = l->url = l->trouble = NULL;
    sender_lane_recover(&l->base);
    l->settled_until_ms = 0;
}

/* Returns the lane of the target @name in @part, which may be a new one. */
static struct lane *lane_of(struct event_sender *s, struct meta *part,
                            const char *name)
{
    struct lane *l = (struct lane *)s->base.lanes;

    while (l != NULL && (l->base.part != part || strcmp(l->name, name) != 0)) {
        l = (struct lane *)l->base.next;
    }
    if (l == NULL) {
        l = mem_alloc(sizeof *l);
        *l = (struct lane){.work.fn = send_next, .sender = s};
        snprintf(l->name, sizeof l->name, "%s", name);
        sender_add_lane(&s->base, &l->base, part);
    }
    l->base.seen = true;
    l->removed = false;
    return l;
}

/* Send what waits for the target, unless it is too early: gives by how much. */
static uint64_t start_lane(struct event_sender *s, struct lane *l,
                           const struct meta_event_target *t)
{
    uint64_t now = job_clock_ms();

    if (!serves(l, t)) {
        clear_lane(l); /* the target is new, or was changed */
        l->url = mem_strdup(t->url);
        l->secret = mem_strdup(t->secret);
        l->pace = EVENT_PACE_START;
    }
    l->requeue = t->retrying > 0;
    free(l->trouble); /* the target may have been removed and added again */
    l->trouble = mem_strdup(t->trouble);
    if (now < l->base.next_ms) {
        return l->base.next_ms - now;
    }
    take_workers(l);
    pthread_mutex_lock(&s->base.mutex);
    l->base.running = 1;
    pthread_mutex_unlock(&s->base.mutex);
    CHECK(workers_run(l->workers, &l->work)); /* a place for each lane */
    return SENDER_POLL_MS;
}

static bool has_work(const struct lane *l, const struct meta_event_target *t)
{
    return t->waiting > 0 || t->retrying > 0 ||
           (t->held > 0 && !(serves(l, t) && is_settled(l)));
}

/* What was seen in all partitions that are led here. */
struct seen {
    uint64_t again_ms; /* when to look again */
    uint64_t waiting, lost, failing, refused;
    struct event_alarms alarms;
    bool unread; /* a partition could not be read */
};

/* Start what waits in a partition. */
static void poll_targets(struct sender *base, struct meta *part, uint64_t term,
                         void *arg)
{
    struct event_sender *s = (struct event_sender *)base;
    struct seen *seen = arg;
    struct meta_event_target *list = NULL;
    uint64_t failing = 0;
    size_t count = 0;
    struct err err = {{0}};
    int rc = meta_event_targets(part, &list, &count, &err);

    (void)term;
    if (job_fails(base->job, "list the targets", rc, &err)) {
        seen->unread = true;
        return;
    }
    for (struct sender_lane *b = base->lanes; b != NULL; b = b->next) {
        ((struct lane *)b)->removed |= b->part == part;
    }
    for (size_t i = 0; i < count; i++) {
        struct lane *l = lane_of(s, part, list[i].name);
        seen->waiting += list[i].waiting + list[i].held + list[i].retrying;
        seen->refused += list[i].refused;
        event_alarms_add(&seen->alarms, &list[i]);
        seen->lost += list[i].lost;
        failing += event_alarms_target_fails(&list[i]);
        if (!sender_lane_is_running(&l->base) && has_work(l, &list[i]) &&
            store_may_send(base->store, NULL)) {
            uint64_t wait = start_lane(s, l, &list[i]);
            seen->again_ms = wait < seen->again_ms ? wait : seen->again_ms;
        }
    }
    seen->failing = failing > seen->failing ? failing : seen->failing;
    meta_event_targets_free(list, count);
}

/* Ends the threads and the sender program of a lane that is idle, or whose
 * target was removed or is now served by another leader. Only the removal ends
 * the lane's backoff. */
static bool keep_lane(struct sender_lane *base)
{
    struct lane *l = (struct lane *)base;

    if (l->workers != NULL && !sender_lane_is_running(base) &&
        (!base->seen || clock_mono_ms() - l->used_ms > IDLE_MS)) {
        rest_lane(l);
    }
    return !l->removed;
}

static void interrupt_lane(struct sender_lane *base)
{
    struct http_client *c = ((struct lane *)base)->client;

    if (c != NULL) {
        http_client_break(c);
    }
}

static void free_lane(struct sender_lane *base)
{
    clear_lane((struct lane *)base);
    free(base);
}

static const struct sender_kind events_kind = {poll_targets, keep_lane,
                                               interrupt_lane, free_lane};

static uint64_t events_round(void *state)
{
    struct event_sender *s = state;
    struct seen seen = {.again_ms = SENDER_POLL_MS};

    sender_poll(&s->base, &seen);
    metric_set(s->waiting, (int64_t)seen.waiting);
    metric_set(s->lost, (int64_t)seen.lost);
    metric_set(s->failing, (int64_t)seen.failing);
    metric_set(s->refused, (int64_t)seen.refused);
    if (!seen.unread) {
        event_alarms_show(&seen.alarms);
    }
    event_alarms_free(&seen.alarms);
    return seen.again_ms;
}

/* ---- life ---- */

static void wake(void *job)
{
    job_wake(job);
}

static void *events_open(void *arg, struct job *job)
{
    struct event_sender *s = mem_alloc(sizeof *s);
    struct store *store = arg;

    sender_init(&s->base, &events_kind, store, job);
    s->sent = metric_counter("godwit_events_sent_total", NULL,
                             "Events delivered to their targets.");
    s->failed = metric_counter("godwit_event_messages_failed_total", NULL,
                               "Event messages that a target did not accept.");
    s->waiting =
        metric_gauge("godwit_events_waiting", NULL,
                     "Events waiting for delivery; reported by the leader.");
    s->lost = metric_gauge(
        "godwit_events_lost", NULL,
        "Events dropped because a queue was full; reported by the leader.");
    s->failing =
        metric_gauge("godwit_event_targets_failing", NULL,
                     "Targets that are failing; reported by the leader.");
    s->refused = metric_gauge("godwit_events_refused", NULL,
                              "Events that were set aside because their target "
                              "refused them; reported by the leader.");
    meta_on_events(store->meta, wake, job);
    store->events = s;
    return s;
}

static void events_close(void *state)
{
    struct event_sender *s = state;

    meta_on_events(s->base.store->meta, NULL, NULL);
    s->base.store->events = NULL;
    sender_close(&s->base);
    free(s);
}

const struct job_kind events_job = {
    JOB_NAME("events"),
    .purpose = "sends events of buckets to their targets",
    .place = JOB_EACH_PARTITION,
    .open = events_open,
    .round = events_round,
    .leave = sender_leave,
    .close = events_close,
};

void event_sender_look(struct event_sender *s, uint64_t *failing,
                       uint64_t *lost)
{
    *failing = metric_value(s->failing);
    *lost = metric_value(s->lost);
}
