#include "store/repair/replace_turn.h"

#include "base/clock.h"
#include "base/wire.h"
#include "cluster/cluster.h"
#include "cluster/topics.h"
#include "meta/damage/meta_damage.h"
#include "store/store.h"

#define ANSWER_MS 3000
/* A turn is the time of its end, followed by the id of its server. */
#define SERVER_BITS 16

/* The numbers are sent to other servers. */
enum turn_answer { TURN_TAKEN, TURN_GRANTED, TURN_DAMAGED };

bool replace_turn_grant(_Atomic uint64_t *turn, uint16_t server, bool ends,
                        uint64_t now_ms)
{
    uint64_t end_ms = ends ? 0 : now_ms + REPLACE_TURN_MS;
    uint64_t seen = atomic_load(turn);

    do {
        if ((uint16_t)seen != server && seen >> SERVER_BITS > now_ms) {
            return false;
        }
    } while (!atomic_compare_exchange_weak(turn, &seen,
                                           end_ms << SERVER_BITS | server));
    return true;
}

static int answer_turn(void *arg, const uint8_t *question, size_t len,
                       struct buf *answer, struct err *err)
{
    struct store *store = arg;
    struct wire_reader in;
    uint16_t server;
    bool ends, granted;

    wire_init(&in, question, len);
    server = get_u16(&in);
    ends = get_u8(&in) != 0;
    if (!wire_ok(&in)) {
        return err_set(err, ERR_BAD_INPUT, "the question is invalid");
    }
    granted =
        replace_turn_grant(&store->replace_turn, server, ends, clock_mono_ms());
    if (meta_damaged(store->meta)) {
        put_u8(answer, TURN_DAMAGED);
    } else {
        put_u8(answer, granted ? TURN_GRANTED : TURN_TAKEN);
    }
    return 0;
}

const struct topic replace_turn_topic = {TOPIC_REPLACE_TURN, ANSWER_MS,
                                         answer_turn};

static bool ask(struct store *store, bool ends)
{
    struct topic_answers answers;
    struct buf question = {0};
    size_t granted = 0, damaged = 0, count;

    put_u16(&question, (uint16_t)cluster_server(store->cluster));
    put_u8(&question, ends);
    topic_ask(store->cluster, &replace_turn_topic, store, &question, &answers);
    count = answers.count;
    for (const struct topic_answer *a = answers.items;
         a < answers.items + count; a++) {
        if (a->status == 0 && a->bytes.len > 0) {
            granted += a->bytes.data[0] == TURN_GRANTED;
            damaged += a->bytes.data[0] == TURN_DAMAGED;
        }
    }
    topic_answers_free(&answers);
    buf_free(&question);
    return 2 * granted > count && damaged == 0;
}

bool replace_turn_ask(struct store *store)
{
    return ask(store, false);
}

void replace_turn_end(struct store *store)
{
    ask(store, true);
}
