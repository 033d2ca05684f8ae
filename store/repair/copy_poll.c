#include "store/repair/copy_poll.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "cluster/cluster.h"
#include "cluster/topics.h"
#include "meta/damage/meta_compare.h"
#include "meta/meta.h"
#include "store/store.h"

#define ANSWER_MS 10000 /* a slice may take 256 seeks of a rotating disk */
#define CURSOR_MAX ((size_t)1 << 16)
/* The lead is more than the entries of a round trip, and is reached in time. */
#define LEAD_MAX 1023
#define LEAD_GROWTH 4
#define ATTEMPTS_MAX 8

/* The votes of all servers at one attempt. */
struct ballot {
    struct copy_vote *votes;
    size_t count;
    const struct copy_vote *own; /* NULL if this server has not answered */
};

static int answer_slice(void *arg, const uint8_t *question, size_t len,
                        struct buf *answer, struct err *err)
{
    struct store *store = arg;
    struct meta_log_place at;
    struct row_slice slice;
    struct wire_reader in;
    const uint8_t *cursor;
    size_t cursor_len = 0;
    uint32_t partition;
    int rc;

    wire_init(&in, question, len);
    partition = get_u32(&in);
    at.era = get_u64(&in);
    at.index = get_u64(&in);
    cursor = get_blob(&in, CURSOR_MAX, &cursor_len);
    if (!wire_ok(&in) || partition >= meta_partitions(store->meta)) {
        return err_set(err, ERR_BAD_INPUT, "the question is invalid");
    }
    rc = meta_compare_read(meta_partition(store->meta, partition), &at, cursor,
                           cursor_len, &slice, err);
    if (rc != 0) {
        return rc;
    }
    put_u64(answer, at.index);
    put_u32(answer, slice.shape);
    put_bytes(answer, slice.digest, sizeof slice.digest);
    put_u64(answer, slice.bytes);
    put_blob(answer, slice.next.data, slice.next.len);
    put_u8(answer,
           meta_unconfirmed_copy(meta_partition(store->meta, partition)) != 0);
    buf_free(&slice.next);
    return 0;
}

const struct topic copy_poll_topic = {TOPIC_SLICE, ANSWER_MS, answer_slice};

/* Also fills in what @own says of the slice, unless that is NULL. */
static struct copy_vote read_vote(const struct topic_answer *a,
                                  struct copy_poll_result *own)
{
    struct copy_vote vote = {.server = a->server};
    const uint8_t *digest, *next;
    struct wire_reader in;
    size_t next_len = 0;
    uint64_t bytes;

    wire_init(&in, a->bytes.data, a->bytes.len);
    vote.index = get_u64(&in);
    vote.shape = get_u32(&in);
    digest = get_bytes(&in, sizeof vote.digest);
    bytes = get_u64(&in);
    next = get_blob(&in, CURSOR_MAX, &next_len);
    vote.answered = a->status == 0 && wire_ok(&in);
    if (!vote.answered) {
        return vote;
    }
    vote.is_unconfirmed = get_u8(&in) != 0; /* Release 0.8.0 sends none. */
    memcpy(vote.digest, digest, sizeof vote.digest);
    if (own != NULL) {
        own->index = vote.index;
        own->bytes = bytes;
        buf_clear(&own->next);
        buf_append(&own->next, next, next_len);
    }
    return vote;
}

static struct ballot ask(struct copy_poll *p, const struct buf *cursor,
                         struct meta_log_place at, size_t others_max,
                         struct copy_poll_result *result)
{
    struct cluster *cluster = p->store->cluster;
    struct topic_answers answers;
    struct buf question = {0};
    struct ballot b = {.own = NULL};

    put_u32(&question, p->partition);
    put_u64(&question, at.era);
    put_u64(&question, at.index);
    put_blob(&question, cursor->data, cursor->len);
    topic_ask_some(cluster, &copy_poll_topic, p->store, &question, others_max,
                   &answers);
    b.count = answers.count;
    b.votes = mem_calloc(b.count, sizeof *b.votes);
    for (size_t i = 0; i < b.count; i++) {
        bool is_own = answers.items[i].server == cluster_server(cluster);
        b.votes[i] = read_vote(&answers.items[i], is_own ? result : NULL);
        if (is_own && b.votes[i].answered) {
            b.own = &b.votes[i];
        }
    }
    topic_answers_free(&answers);
    buf_free(&question);
    return b;
}

/* Learns from the answers to a question about @index how to choose the next.
 * Returns true if all answers were of the same index. */
static bool adjust_lead(struct copy_poll *p, const struct ballot *b,
                        uint64_t index)
{
    bool is_aligned = true;

    p->highest = 0;
    for (const struct copy_vote *v = b->votes; v < b->votes + b->count; v++) {
        if (v->answered) {
            p->highest = larger_u64(p->highest, v->index);
            is_aligned = is_aligned && v->index == b->own->index;
        }
    }
    if (p->highest > index) {
        p->lead = smaller_u64(p->lead * LEAD_GROWTH + 1, LEAD_MAX);
    } else if (p->highest < index) {
        p->lead = 0; /* the log has not come so far */
    } else {
        p->lead = p->lead * 7 / 8;
    }
    return is_aligned;
}

/* Returns true if another attempt could not tell more. */
static bool attempt(struct copy_poll *p, const struct buf *cursor,
                    bool asks_all, struct copy_poll_result *result)
{
    struct meta_log_place at =
        meta_compare_place(meta_partition(p->store->meta, p->partition));
    struct ballot b;
    bool is_aligned;

    at.index = larger_u64(at.index, p->highest) + p->lead;
    b = ask(p, cursor, at, asks_all ? SIZE_MAX : COPY_VOTE_WITNESSES, result);
    if (b.own == NULL) {
        free(b.votes);
        result->verdict = COPY_UNSURE;
        return true;
    }
    result->verdict = copy_vote_decide(b.votes, b.count, b.own, &result->rival);
    result->lacks_witness =
        b.own->is_unconfirmed && !copy_vote_confirms(b.votes, b.count, b.own);
    is_aligned = adjust_lead(p, &b, at.index);
    free(b.votes);
    return (result->verdict == COPY_AGREED && !result->lacks_witness) ||
           result->verdict == COPY_OUTVOTED || (asks_all && is_aligned);
}

struct copy_poll_result copy_poll_slice(struct copy_poll *p,
                                        const struct buf *cursor)
{
    struct copy_poll_result result = {.verdict = COPY_UNSURE};

    CHECK(cursor->len > 0);
    for (int i = 0; i < ATTEMPTS_MAX; i++) {
        if (attempt(p, cursor, i > 0, &result)) {
            break;
        }
    }
    return result;
}
