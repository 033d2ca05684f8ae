#include "store/garbage/pin_poll.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "cluster/topics.h"
#include "store/store.h"

#define ANSWER_MS 2000
/* An announcement outlasts the next round and the compaction that follows. */
#define ANNOUNCE_EXTRA_MS 30000

static int answer_poll(void *arg, const uint8_t *question, size_t len,
                       struct buf *answer, struct err *err)
{
    struct store *store = arg;
    struct pin_run runs[PIN_POLL_RUNS_MAX];
    bool pinned[PIN_POLL_RUNS_MAX] = {false};
    /* A server that is not ready has no reads, and maybe no store->objects. */
    bool ready = atomic_load(&store->ready);
    struct wire_reader r;
    uint32_t garbage_ms, count;

    wire_init(&r, question, len);
    garbage_ms = get_u32(&r);
    count = get_u32(&r);
    for (uint32_t i = 0; i < count && i < PIN_POLL_RUNS_MAX; i++) {
        runs[i].hi = get_u64(&r);
        runs[i].lo = get_u64(&r);
    }
    if (!wire_ok(&r) || count > PIN_POLL_RUNS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "runs: the list is cut off or too long");
    }
    if (ready && garbage_ms > 0) {
        pins_note_garbage(store->objects, store->options->reserve_bytes,
                          garbage_ms);
    }
    if (ready && count > 0) {
        pins_find(store->objects, runs, count, clock_mono_ms(), pinned);
    }
    for (uint32_t i = 0; i < count; i++) {
        put_u8(answer, pinned[i]);
    }
    return 0;
}

const struct topic pin_poll_topic = {TOPIC_PINS, ANSWER_MS, answer_poll};

static void ask_all(struct store *store, uint64_t garbage_ms,
                    const struct pin_run *runs, size_t count,
                    struct topic_answers *out)
{
    struct buf question = {0};

    CHECK(count <= PIN_POLL_RUNS_MAX);
    CHECK(garbage_ms <= UINT32_MAX);
    put_u32(&question, (uint32_t)garbage_ms);
    put_u32(&question, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_u64(&question, runs[i].hi);
        put_u64(&question, runs[i].lo);
    }
    topic_ask(store->cluster, &pin_poll_topic, store, &question, out);
    buf_free(&question);
}

bool pin_poll_must_wait(struct pin_server *server, enum pin_answer answer,
                        uint64_t gc_delay_ms, uint64_t now_ms)
{
    if (answer == PIN_ANSWER_SOME) {
        server->reading_until_ms = now_ms + PIN_POLL_SILENCE_MS;
    }
    if (!server->is_silent) {
        server->silent_since_ms = now_ms;
    }
    server->is_silent = answer == PIN_ANSWER_SILENT;
    if (!server->is_silent) {
        return false;
    }
    return now_ms < server->reading_until_ms ||
           now_ms - server->silent_since_ms <
               smaller_u64(gc_delay_ms, PIN_POLL_SILENCE_MS);
}

/* Adds the pins of one server to the @count flags in @pinned. */
static enum pin_answer merge_answer(const struct topic_answer *a, size_t count,
                                    bool *pinned)
{
    enum pin_answer answer = PIN_ANSWER_NONE;

    if (a->status != 0 || a->bytes.len < count) {
        return PIN_ANSWER_SILENT;
    }
    for (size_t i = 0; i < count; i++) {
        if (a->bytes.data[i] != 0) {
            pinned[i] = true;
            answer = PIN_ANSWER_SOME;
        }
    }
    return answer;
}

static struct pin_server find_server(const struct pin_poll *poll, uint32_t id)
{
    for (size_t i = 0; i < poll->count; i++) {
        if (poll->servers[i].id == id) {
            return poll->servers[i];
        }
    }
    return (struct pin_server){.id = id};
}

bool pin_poll_ask(struct pin_poll *poll, struct store *store,
                  const struct pin_run *runs, size_t count, bool *pinned)
{
    struct topic_answers answers;
    struct pin_server *servers;
    bool known = true;

    memset(pinned, 0, count * sizeof *pinned);
    ask_all(store, 0, runs, count, &answers);
    servers = mem_calloc(answers.count, sizeof *servers);
    for (size_t i = 0; i < answers.count; i++) {
        const struct topic_answer *a = &answers.items[i];
        servers[i] = find_server(poll, a->server);
        if (pin_poll_must_wait(&servers[i], merge_answer(a, count, pinned),
                               store->options->gc_delay_ms, clock_mono_ms())) {
            known = false;
        }
    }
    free(poll->servers);
    *poll = (struct pin_poll){servers, answers.count};
    topic_answers_free(&answers);
    return known;
}

void pin_poll_announce(struct store *store)
{
    struct topic_answers answers;

    ask_all(store, store->options->gc_interval_ms + ANNOUNCE_EXTRA_MS, NULL, 0,
            &answers);
    topic_answers_free(&answers);
}

void pin_poll_close(struct pin_poll *poll)
{
    free(poll->servers);
    *poll = (struct pin_poll){0};
}
