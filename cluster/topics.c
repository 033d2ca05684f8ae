#include "cluster/topics.h"

#include <stdlib.h>

#include "base/list.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "cluster/cluster_internal.h"

/* ---- answering ---- */

void topic_serve(struct cluster *c, const struct topic *t, void *arg)
{
    if (c != NULL) {
        c->topics[t->id] = (struct served_topic){t, arg};
    }
}

void topics_close(struct cluster *c)
{
    if (c == NULL) {
        return;
    }
    pthread_mutex_lock(&c->mutex);
    c->topics_closed = true;
    while (c->topics_used > 0) {
        pthread_cond_wait(&c->unused, &c->mutex);
    }
    pthread_mutex_unlock(&c->mutex);
}

static bool begin_answer(struct cluster *c)
{
    bool open;

    pthread_mutex_lock(&c->mutex);
    open = !c->topics_closed;
    c->topics_used += open;
    pthread_mutex_unlock(&c->mutex);
    return open;
}

static void end_answer(struct cluster *c)
{
    pthread_mutex_lock(&c->mutex);
    c->topics_used--;
    pthread_cond_broadcast(&c->unused);
    pthread_mutex_unlock(&c->mutex);
}

int cluster_answer_topic(struct cluster *c, struct net_request *r,
                         struct buf *answer, struct err *err)
{
    const struct served_topic *s =
        r->head_len > 0 && r->head[0] < TOPICS ? &c->topics[r->head[0]] : NULL;
    int rc;

    if (s == NULL || s->topic == NULL) {
        return err_set(err, ERR_UNSUPPORTED, "unknown topic");
    }
    if (!begin_answer(c)) {
        return err_set(err, ERR_CLOSED, "it is stopping");
    }
    rc = s->topic->answer(s->arg, r->head + 1, r->head_len - 1, answer, err);
    end_answer(c);
    return rc;
}

/* ---- asking ---- */

struct asked {
    struct net_call call;
    struct buf head; /* of a relayed call */
    struct topic_answer *answer;
    struct latch *latch;
};

static void set_status(struct topic_answer *a, int status, const char *text)
{
    if (status == ERR_UNAVAILABLE || status == ERR_TIMEOUT ||
        status == ERR_UNKNOWN) {
        a->status = err_set(&a->why, ERR_UNAVAILABLE, "it does not answer");
    } else if (status != 0) {
        a->status = err_set(&a->why, status, "%s", text);
    }
}

static void on_answer(struct net_call *call)
{
    struct asked *s = LIST_OF(call, struct asked, call);

    set_status(s->answer, call->status, call->err.text);
    s->answer->bytes = call->reply_body;
    buf_free(&call->reply_head);
    latch_signal(s->latch);
}

/* Returns the entry of this server, which a new catalogue does not list yet. */
static struct topic_answer *list_servers(struct cluster *c,
                                         struct topic_answers *out)
{
    uint32_t self = c != NULL ? cluster_server(c) : 0;
    struct topic_answer *own = NULL;
    struct meta_registry r = {0};
    bool known = c != NULL && meta_registry_local(c->meta, &r, NULL) == 0;

    *out = (struct topic_answers){
        .items = mem_calloc(r.server_count + 1, sizeof *out->items)};
    for (size_t i = 0; known && i < r.server_count; i++) {
        if (r.servers[i].state != META_SERVER_REMOVED) {
            struct topic_answer *a = &out->items[out->count++];
            a->server = r.servers[i].id;
            a->name = mem_strdup(r.servers[i].name);
            own = a->server == self ? a : own;
        }
    }
    if (own == NULL) {
        own = &out->items[out->count++];
        own->server = self;
        own->name = mem_strdup("");
    }
    meta_registry_free(&r);
    return own;
}

void topic_ask(struct cluster *c, const struct topic *t, void *arg,
               const struct buf *question, struct topic_answers *out)
{
    topic_ask_some(c, t, arg, question, SIZE_MAX, out);
}

void topic_ask_some(struct cluster *c, const struct topic *t, void *arg,
                    const struct buf *question, size_t others_max,
                    struct topic_answers *out)
{
    struct topic_answer *own = list_servers(c, out);
    struct asked *asked = mem_calloc(out->count, sizeof *asked);
    struct buf head = {0};
    struct latch latch;
    uint64_t calls = 0;

    buf_char(&head, (char)t->id);
    buf_append(&head, question->data, question->len);
    latch_init(&latch);
    for (size_t i = 1; i < out->count; i++) {
        struct topic_answer *a =
            &out->items[((size_t)(own - out->items) + i) % out->count];
        if (calls == others_max ||
            (!cluster_reaches(c, a->server) && !cluster_awaits(c, a->server))) {
            set_status(a, ERR_UNAVAILABLE, NULL);
            continue;
        }
        asked[calls] = (struct asked){.call = {.service = NET_CLUSTER,
                                               .type = CLUSTER_TOPIC,
                                               .head = head.data,
                                               .head_len = head.len,
                                               .timeout_ms = t->timeout_ms,
                                               .done = on_answer},
                                      .answer = a,
                                      .latch = &latch};
        cluster_call(c, a->server, &asked[calls].call, &asked[calls].head);
        calls++;
    }
    own->status =
        t->answer(arg, question->data, question->len, &own->bytes, &own->why);
    while (!latch_wait(&latch, calls, t->timeout_ms)) {
        /* Every call ends by its timeout. */
    }
    latch_close(&latch);
    buf_free(&head);
    for (size_t i = 0; i < calls; i++) {
        buf_free(&asked[i].head);
    }
    free(asked);
}

void topic_answers_free(struct topic_answers *a)
{
    for (size_t i = 0; i < a->count; i++) {
        free(a->items[i].name);
        buf_free(&a->items[i].bytes);
    }
    free(a->items);
}
