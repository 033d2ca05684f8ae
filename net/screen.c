/* Keeps a server whose program is too old from taking part (struct net_screen).
 *
 * A hello names its sender's format. If that is too low, or none is named, the
 * other end is asked for its version on the same link. Until the answer, an
 * outbound link sends nothing else, and an inbound link holds its requests.
 *
 * An outbound link that fails the test is closed. An inbound one stays open and
 * refuses every request, because its caller would connect again at once.
 */
#include "base/clock.h"
#include "base/mem.h"
#include "net/net_internal.h"

/* As long as a link may be silent. */
static constexpr uint64_t ANSWER_MS = 5000;

static void refuse(struct link *l, struct incoming *in)
{
    atomic_fetch_add(&l->net->refused, 1);
    net_reply(l->net, &in->request, ERR_UNAVAILABLE, l->question.err.text,
              nullptr, 0, nullptr, 0, nullptr, nullptr);
}

static void release_held(struct link *l)
{
    for (struct list_node *node; (node = list_pop(&l->held)) != nullptr;) {
        struct incoming *in = LIST_OF(node, struct incoming, held);
        if (l->screening == SCREEN_PASSED) {
            net_dispatch(in);
        } else {
            refuse(l, in);
        }
    }
}

/* Two kinds of callers have no version to give, and nothing to fear. One calls
 * by address and offers no service. The other does not count this server as a
 * member, which its refusals of the real requests must be able to say. */
static enum screening judge(struct link *l, struct net_call *c)
{
    const struct net *n = l->net;

    if (c->reply_head.len == 0) {
        return c->status == ERR_UNSUPPORTED || c->status == ERR_DENIED
                   ? SCREEN_PASSED
                   : SCREEN_UNANSWERED;
    }
    if (n->screen.validate(n->arg, l->server, &c->reply_head, &c->err) != 0) {
        return SCREEN_REFUSED;
    }
    process_pass(l);
    return SCREEN_PASSED;
}

static void on_answer(struct net_call *c)
{
    struct link *l = LIST_OF(c, struct link, question);

    l->screening = l->state == LINK_OPEN ? judge(l, c) : SCREEN_UNANSWERED;
    buf_free(&c->reply_head);
    buf_free(&c->reply_body);
    release_held(l);
    if (l->screening == SCREEN_PASSED) {
        link_end_greeting(l);
    } else if (l->screening == SCREEN_UNANSWERED || l->peer != nullptr) {
        link_fail(l, c->err.text);
    }
}

/* Bypasses the queue, which has written no part of a frame: before the first
 * request of either end, it has held only pings and short replies. */
static void write_now(struct link *l, const struct frame *frame)
{
    uint8_t header[FRAME_BYTES];

    frame_encode(frame, header);
    tls_write(l->tls, header, sizeof header);
}

static void ask(struct link *l)
{
    struct flight *f = mem_alloc(sizeof *f);
    const struct frame frame = {.kind = FRAME_REQUEST,
                                .service = l->net->screen.service,
                                .type = l->net->screen.type,
                                .id = l->lane->next_id++,
                                .value = ANSWER_MS};

    l->screening = SCREEN_ASKED;
    l->question.done = on_answer;
    *f = (struct flight){.call = &l->question,
                         .id = frame.id,
                         .deadline_ms = clock_mono_ms() + ANSWER_MS,
                         .sent = true};
    list_push(&l->flights, &f->node);
    /* The other end chooses the link's lane by the first service that is used.
     * Without this empty message, shards would share the thread of Raft. */
    if (l->peer != nullptr && l->slot >= SLOT_BULK) {
        write_now(l,
                  &(struct frame){.kind = FRAME_MESSAGE, .service = NET_SHARD});
    }
    write_now(l, &frame);
}

void screen_take_hello(struct link *l, uint32_t format)
{
    if (format >= l->net->screen.oldest_format) {
        l->screening = SCREEN_PASSED;
    }
}

bool screen_passes(struct link *l)
{
    if (l->screening != SCREEN_DUE) {
        return l->screening == SCREEN_PASSED;
    }
    if (l->server == 0 || l->net->screen.oldest_format == 0 ||
        process_has_passed(l)) {
        l->screening = SCREEN_PASSED;
        return true;
    }
    ask(l);
    return false;
}

void screen_hold(struct link *l, struct incoming *in)
{
    if (l->screening == SCREEN_ASKED) {
        list_push(&l->held, &in->held);
    } else {
        refuse(l, in);
    }
}
