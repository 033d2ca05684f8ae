#include "cluster/survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/threads/latch.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "object/lost.h"
#include "object/repair/object_mend.h"

/* A poll is repeated soon, so it need not wait long. */
#define POLL_WAIT_MS 1000
/* With this pause between polls, no server gets more than 50 a second. */
#define POLL_MS_PER_SERVER 20
/* An older poll says nothing, because the job that polls is paused or busy. */
#define POLL_VALID_MS 1000

enum question { POLL, BEGIN, REPORT, LOSSES };

enum report_flag { UNCHECKED = 1, PAUSED = 2, CUT_OFF = 4 };

struct surveyor {
    uint64_t process; /* random */
    atomic_uint_least64_t checked_view;
    /* The next three belong to the thread that runs the checks. */
    uint64_t begun_view;
    uint32_t begun_epoch;
    uint64_t poll_at_ms;
    void (*on_demand)(void *arg); /* guarded by the cluster's mutex */
    void *on_demand_arg;
    /* When the last round that showed no lost chunk began, and when the last
     * one that showed any ended. Rounds overlap, so one flag would not do. */
    atomic_uint_least64_t no_loss_ms, loss_ms;
    atomic_uint_least64_t surveys; /* that have begun */
    pthread_mutex_t mutex;         /* is held during a survey; guards @last */
    struct survey last;
};

struct surveyor *cluster_surveyor_new(void)
{
    struct surveyor *v = mem_alloc(sizeof *v);

    v->process = rng_u64();
    CHECK(pthread_mutex_init(&v->mutex, NULL) == 0);
    return v;
}

void cluster_surveyor_free(struct surveyor *v)
{
    pthread_mutex_destroy(&v->mutex);
    free(v);
}

/* ---- answering ---- */

struct answer {
    uint64_t token;
    uint32_t epoch;
    uint64_t checked_view;       /* this and the report only for REPORT */
    struct object_report report; /* chunks_lost for every question */
    struct lost_chunk *lost;     /* only for LOSSES */
    size_t lost_count;
};

static uint64_t own_token(struct cluster *c, struct object_store *objects)
{
    struct net_stats net;

    net_stats(c->net, &net);
    return c->surveyor->process + net.links_lost +
           (objects != NULL ? object_mend_mishaps(objects) : 0);
}

static void demand_check(struct cluster *c)
{
    pthread_mutex_lock(&c->mutex);
    if (c->surveyor->on_demand != NULL) {
        c->surveyor->on_demand(c->surveyor->on_demand_arg);
    }
    pthread_mutex_unlock(&c->mutex);
}

/* A doubt moves from a new layout to a check, then to the repair queue, and
 * from there perhaps to the token. Reading in that order cannot miss it. */
static void answer_here(struct cluster *c, enum question q, uint32_t epoch,
                        struct answer *a)
{
    struct object_store *objects = cluster_objects_take(c);

    *a =
        (struct answer){.epoch = cluster_epoch(c),
                        .checked_view = atomic_load(&c->surveyor->checked_view),
                        .report.unchecked = true};
    if (objects != NULL && q == REPORT) {
        object_mend_report(objects, &a->report);
    } else if (objects != NULL) {
        a->report.chunks_lost = object_lost_count(objects);
    }
    if (objects != NULL && q == LOSSES) {
        a->lost = object_lost_list(objects, &a->lost_count);
    }
    a->token = own_token(c, objects);
    if (objects != NULL && q == BEGIN) {
        object_doubt_puts(objects);
    }
    if (objects != NULL && a->epoch < epoch) {
        cluster_wake(c); /* to follow the layout that the asker knows */
    }
    if (objects != NULL) {
        cluster_objects_give(c);
    }
    if (q == BEGIN || q == REPORT) {
        demand_check(c);
    }
}

static void encode_answer(const struct answer *a, struct buf *out)
{
    put_u64(out, a->token);
    put_u32(out, a->epoch);
    put_u64(out, a->checked_view);
    put_u8(out, (uint8_t)((a->report.unchecked ? UNCHECKED : 0) |
                          (a->report.paused ? PAUSED : 0) |
                          (a->report.cut_off ? CUT_OFF : 0)));
    put_u64(out, a->report.chunks_queued);
    put_u64(out, a->report.chunks_lost);
}

static void encode_losses(const struct answer *a, struct buf *out)
{
    put_u32(out, (uint32_t)a->lost_count);
    for (size_t i = 0; i < a->lost_count; i++) {
        put_u64(out, a->lost[i].hi);
        put_u64(out, a->lost[i].lo);
        put_u8(out, a->lost[i].is_unsolved);
    }
}

static bool decode_losses(struct wire_reader *in, struct answer *a)
{
    uint32_t count = get_u32(in);

    if (!wire_ok(in) || count > LOST_MAX) {
        return false;
    }
    a->lost = mem_calloc(count + 1, sizeof *a->lost);
    for (uint32_t i = 0; i < count; i++) {
        a->lost[i].hi = get_u64(in);
        a->lost[i].lo = get_u64(in);
        a->lost[i].is_unsolved = get_u8(in) != 0;
    }
    a->lost_count = wire_ok(in) ? count : 0;
    return wire_ok(in);
}

/* A later release may append more. */
static bool decode_answer(const struct buf *head, enum question q,
                          struct answer *a)
{
    struct wire_reader in;
    uint8_t flags;

    wire_init(&in, head->data, head->len);
    a->token = get_u64(&in);
    a->epoch = get_u32(&in);
    a->checked_view = get_u64(&in);
    flags = get_u8(&in);
    a->report.unchecked = (flags & UNCHECKED) != 0;
    a->report.paused = (flags & PAUSED) != 0;
    a->report.cut_off = (flags & CUT_OFF) != 0;
    a->report.chunks_queued = get_u64(&in);
    a->report.chunks_lost = get_u64(&in);
    return q == LOSSES ? decode_losses(&in, a) : wire_ok(&in);
}

void cluster_answer_survey(struct cluster *c, struct net_request *r)
{
    struct buf reply = {0};
    struct wire_reader in;
    struct answer a;
    uint32_t epoch;
    uint8_t q;
    int rc = 0;

    wire_init(&in, r->head, r->head_len);
    q = get_u8(&in);
    epoch = get_u32(&in);
    if (wire_ok(&in) && q <= LOSSES) {
        answer_here(c, (enum question)q, epoch, &a);
        encode_answer(&a, &reply);
        if (q == LOSSES) {
            encode_losses(&a, &reply);
        }
        free(a.lost);
    } else {
        rc = ERR_BAD_INPUT;
    }
    net_reply(c->net, r, rc, err_text(rc), reply.data, reply.len, NULL, 0, NULL,
              NULL);
    buf_free(&reply);
}

/* ---- asking ---- */

enum outcome {
    SILENT, /* was not asked, because its heartbeat has stopped */
    FAILED, /* was asked in vain */
    ANSWERED,
};

struct asked {
    uint32_t server;
    enum question question;
    enum outcome outcome;
    struct answer answer;
    struct net_call call;
    struct buf head; /* of a relayed call */
    struct latch *latch;
};

struct round {
    struct asked *servers;
    size_t count;   /* 0 if this server does not know the cluster yet */
    uint32_t epoch; /* of the layout in this server's catalogue */
};

static void on_answer(struct net_call *call)
{
    struct asked *s = LIST_OF(call, struct asked, call);

    if (call->status == 0 &&
        decode_answer(&call->reply_head, s->question, &s->answer)) {
        s->outcome = ANSWERED;
    } else {
        s->outcome = FAILED;
    }
    buf_free(&call->reply_head);
    buf_free(&call->reply_body);
    buf_free(&s->head);
    latch_signal(s->latch);
}

static void list_servers(struct cluster *c, struct round *out)
{
    struct meta_registry r = {0};
    bool known = meta_registry_local(c->meta, &r, NULL) == 0;

    *out = (struct round){
        .servers = mem_calloc(r.server_count + 1, sizeof *out->servers),
        .epoch = r.epoch};
    for (size_t i = 0; known && i < r.server_count; i++) {
        if (r.servers[i].state != META_SERVER_REMOVED) {
            out->servers[out->count++].server = r.servers[i].id;
        }
    }
    meta_registry_free(&r);
}

static void note_losses(struct surveyor *v, const struct round *r,
                        uint64_t began_ms)
{
    for (const struct asked *s = r->servers; s < r->servers + r->count; s++) {
        if (s->outcome == ANSWERED && s->answer.report.chunks_lost > 0) {
            atomic_store(&v->loss_ms, clock_mono_ms());
            return;
        }
    }
    atomic_store(&v->no_loss_ms, began_ms);
}

/* Asks all servers at once. This one lists no losses here. It answers first, so
 * the others doubt their puts after every event that its token covers. Free
 * @out->servers. */
static void ask_all(struct cluster *c, enum question q, struct round *out)
{
    struct buf question = {0};
    struct answer own;
    struct latch latch;
    uint64_t calls = 0, began_ms = clock_mono_ms();

    list_servers(c, out);
    answer_here(c, q == LOSSES ? POLL : q, out->epoch, &own);
    put_u8(&question, (uint8_t)q);
    put_u32(&question, out->epoch);
    latch_init(&latch);
    for (struct asked *s = out->servers; s < out->servers + out->count; s++) {
        if (s->server == c->identity.server) {
            s->outcome = ANSWERED;
            s->answer = own;
        } else if (cluster_reaches(c, s->server)) {
            s->question = q;
            s->latch = &latch;
            s->call = (struct net_call){
                .service = NET_CLUSTER,
                .type = CLUSTER_SURVEY,
                .head = question.data,
                .head_len = question.len,
                .timeout_ms = q == POLL ? POLL_WAIT_MS : SURVEY_WAIT_MS,
                .done = on_answer};
            cluster_call(c, s->server, &s->call, &s->head);
            calls++;
        }
    }
    while (!latch_wait(&latch, calls, SURVEY_WAIT_MS)) {
        /* Every call ends by its timeout. */
    }
    latch_close(&latch);
    buf_free(&question);
    note_losses(c->surveyor, out, began_ms);
}

/* A server counts as silent if its layout is older than @epoch, because it may
 * go on writing to drives that have lost their slots. */
static uint64_t view_of(const struct round *r, uint32_t epoch)
{
    uint64_t view = 1;

    for (const struct asked *s = r->servers; s < r->servers + r->count; s++) {
        uint64_t token = s->outcome == ANSWERED && s->answer.epoch >= epoch
                             ? s->answer.token
                             : 0;
        view = (view ^ token ^ (uint64_t)s->server << 48) * 0x9e3779b97f4a7c15u;
        view ^= view >> 32;
    }
    return view;
}

/* ---- checks ---- */

/* One slow answer must not cause a check. If the server is down, its heartbeat
 * stops soon, and if it is restarting, only one check is needed. */
bool cluster_check_is_outdated(struct cluster *c)
{
    struct round r;
    bool outdated;

    if (c == NULL || clock_mono_ms() < c->surveyor->poll_at_ms) {
        return false;
    }
    ask_all(c, POLL, &r);
    outdated = r.count > 0 &&
               view_of(&r, c->surveyor->begun_epoch) != c->surveyor->begun_view;
    for (size_t i = 0; i < r.count; i++) {
        outdated = outdated && r.servers[i].outcome != FAILED;
    }
    c->surveyor->poll_at_ms = clock_mono_ms() + r.count * POLL_MS_PER_SERVER;
    free(r.servers);
    return outdated;
}

void cluster_check_begin(struct cluster *c)
{
    if (c != NULL) {
        struct round r;
        ask_all(c, BEGIN, &r);
        c->surveyor->begun_view = view_of(&r, r.epoch);
        c->surveyor->begun_epoch = r.epoch;
        free(r.servers);
    }
}

void cluster_check_end(struct cluster *c)
{
    if (c != NULL) {
        atomic_store(&c->surveyor->checked_view, c->surveyor->begun_view);
    }
}

void cluster_check_on_demand(struct cluster *c, void (*fn)(void *arg),
                             void *arg)
{
    if (c != NULL) {
        pthread_mutex_lock(&c->mutex);
        c->surveyor->on_demand = fn;
        c->surveyor->on_demand_arg = arg;
        pthread_mutex_unlock(&c->mutex);
    }
}

/* ---- the survey ---- */

static void count_if(bool is, uint32_t server, struct survey_servers *out)
{
    if (is && out->count++ == 0) {
        out->first = server;
    }
}

static void add_report(const struct object_report *r, uint32_t server,
                       struct survey *out)
{
    count_if(r->cut_off, server, &out->cut_off);
    count_if(r->unchecked, server, &out->unchecked);
    count_if(r->unchecked && r->paused, server, &out->paused);
    out->chunks_queued += r->chunks_queued;
    if (r->chunks_lost > out->chunks_lost) {
        out->chunks_lost = r->chunks_lost;
    }
}

static void survey_now(struct cluster *c, struct survey *out)
{
    struct round r;
    uint64_t view;

    ask_all(c, REPORT, &r);
    view = view_of(&r, 0);
    *out = (struct survey){0};
    count_if(r.count == 0, c->identity.server, &out->unchecked);
    for (struct asked *s = r.servers; s < r.servers + r.count; s++) {
        struct answer *a = &s->answer;
        if (s->outcome != ANSWERED) {
            count_if(true, s->server, &out->silent);
            continue;
        }
        a->report.unchecked |= a->checked_view != view || a->epoch < r.epoch;
        add_report(&a->report, s->server, out);
    }
    free(r.servers);
}

void cluster_survey(struct cluster *c, struct object_store *objects,
                    struct survey *out)
{
    struct object_report own;
    uint64_t before;

    if (c == NULL) {
        *out = (struct survey){0};
        object_mend_report(objects, &own);
        add_report(&own, 0, out);
        return;
    }
    before = atomic_load(&c->surveyor->surveys);
    pthread_mutex_lock(&c->surveyor->mutex);
    if (atomic_load(&c->surveyor->surveys) == before) {
        atomic_fetch_add(&c->surveyor->surveys, 1);
        survey_now(c, &c->surveyor->last);
    }
    *out = c->surveyor->last;
    pthread_mutex_unlock(&c->surveyor->mutex);
}

/* ---- losses ---- */

static bool polls_show_no_loss(const struct surveyor *v)
{
    uint64_t no_loss_ms = atomic_load(&v->no_loss_ms);

    return no_loss_ms > atomic_load(&v->loss_ms) &&
           clock_mono_ms() < no_loss_ms + POLL_VALID_MS;
}

struct lost_chunk *cluster_losses(struct cluster *c,
                                  struct object_store *objects, size_t *count)
{
    struct lost_chunk *all = object_lost_list(objects, count);
    struct round r;

    if (c == NULL || polls_show_no_loss(c->surveyor)) {
        return all;
    }
    ask_all(c, LOSSES, &r);
    for (struct asked *s = r.servers; s < r.servers + r.count; s++) {
        const struct answer *a = &s->answer;
        if (a->lost_count > 0) {
            all = mem_realloc(all, (*count + a->lost_count) * sizeof *all);
            memcpy(all + *count, a->lost, a->lost_count * sizeof *all);
            *count += a->lost_count;
        }
        free(a->lost);
    }
    free(r.servers);
    return all;
}
