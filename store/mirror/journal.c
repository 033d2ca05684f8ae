#include "store/mirror/journal.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "store/mirror/journal_frame.h"

#define FRAME_KEPT_BYTES ((size_t)1 << 20)

struct journal {
    struct raft_tap tap;
    struct meta *partition;
    /* The log writer's. */
    struct raft_point last;
    enum journal_wait wait;
    struct buf frame;
    /* It guards all below. The log's writer alone changes @stream, so it may
     * read that without the mutex. */
    pthread_mutex_t mutex;
    pthread_cond_t switched;
    struct stream_writer *stream, *next;
    enum journal_wait next_wait;
    struct journal_state state;
};

/* The mutex is held. */
static void look_at_stream(struct journal *j)
{
    if (j->stream != NULL) {
        stream_state(j->stream, &j->state.stream);
    }
    if (j->state.stream.status != 0) {
        j->state.flawed = j->state.stream.name.sequence;
        j->state.flaw = j->state.stream.why;
    }
}

/* The sync comes before the next stream's writes, so that a power cut leaves no
 * gap between the two. The mutex is held. */
static void end_stream(struct journal *j)
{
    look_at_stream(j);
    if (j->stream != NULL) {
        stream_sync(j->stream, MIRROR_FAST);
        stream_writer_free(j->stream);
    }
}

/* The mutex is held. */
static void write_frame(struct journal *j, const struct raft_log_entry *entries,
                        size_t count)
{
    buf_clear(&j->frame);
    journal_frame_encode(&j->frame, clock_real_ms(), j->last, entries, count);
    stream_append(j->stream, MIRROR_FAST, j->frame.data, j->frame.len,
                  j->wait == JOURNAL_SYNCED);
    if (j->frame.len > FRAME_KEPT_BYTES) {
        buf_free(&j->frame);
    }
}

/* The empty frame says where the log stood, even if nothing follows. */
static void on_restart(struct raft_tap *tap, struct raft_point after)
{
    struct journal *j = LIST_OF(tap, struct journal, tap);

    pthread_mutex_lock(&j->mutex);
    end_stream(j);
    j->stream = j->next;
    j->wait = j->next_wait;
    j->last = after;
    j->state.is_open = true;
    j->state.first = after.index;
    write_frame(j, NULL, 0);
    j->next = NULL;
    pthread_cond_broadcast(&j->switched);
    pthread_mutex_unlock(&j->mutex);
}

/* The next frame names @to, so a reader does not take it for the sequel of
 * entries that the snapshot has replaced. */
static void on_jump(struct raft_tap *tap, struct raft_point to)
{
    struct journal *j = LIST_OF(tap, struct journal, tap);

    j->last = to;
    pthread_mutex_lock(&j->mutex);
    look_at_stream(j);
    j->state.flawed = j->state.stream.name.sequence;
    j->state.flaw.text[0] = '\0'; /* no drive is at fault */
    pthread_mutex_unlock(&j->mutex);
}

static void on_append(struct raft_tap *tap,
                      const struct raft_log_entry *entries, size_t count)
{
    struct journal *j = LIST_OF(tap, struct journal, tap);
    uint64_t before = entries[0].index - 1;

    if (before > j->last.index) {
        on_jump(tap, (struct raft_point){.index = before});
    } else if (before < j->last.index) {
        j->last = (struct raft_point){.index = before};
    }
    pthread_mutex_lock(&j->mutex);
    write_frame(j, entries, count);
    pthread_mutex_unlock(&j->mutex);
    j->last =
        (struct raft_point){entries[count - 1].index, entries[count - 1].term};
}

/* If drives fail, the catalogue goes on without them. An alarm says so. */
static void on_wait(struct raft_tap *tap)
{
    struct journal *j = LIST_OF(tap, struct journal, tap);

    if (j->wait != JOURNAL_NO_WAIT) {
        stream_wait(j->stream, MIRROR_FAST, NULL);
    }
}

/* Otherwise a recovery would carry out what the clients were told had failed.
 */
static void on_pass_over(struct raft_tap *tap, uint64_t index)
{
    struct journal *j = LIST_OF(tap, struct journal, tap);
    const struct raft_log_entry note = {.type = JOURNAL_VOID, .data = ""};
    struct buf frame = {0};

    journal_frame_encode(&frame, clock_real_ms(),
                         (struct raft_point){.index = index - 1}, &note, 1);
    pthread_mutex_lock(&j->mutex);
    if (j->stream != NULL) {
        stream_append(j->stream, MIRROR_FAST, frame.data, frame.len, true);
        stream_wait(j->stream, MIRROR_FAST, NULL);
    }
    pthread_mutex_unlock(&j->mutex);
    buf_free(&frame);
}

struct journal *journal_new(struct meta *partition)
{
    struct journal *j = mem_alloc(sizeof *j);

    j->tap = (struct raft_tap){on_restart, on_append, on_wait, on_jump,
                               on_pass_over};
    j->partition = partition;
    CHECK(pthread_mutex_init(&j->mutex, NULL) == 0);
    latch_cond_init(&j->switched);
    return j;
}

void journal_free(struct journal *j)
{
    if (j == NULL) {
        return;
    }
    end_stream(j);
    stream_writer_free(j->next);
    buf_free(&j->frame);
    pthread_cond_destroy(&j->switched);
    pthread_mutex_destroy(&j->mutex);
    free(j);
}

bool journal_switch(struct journal *j, struct stream_writer *w,
                    enum journal_wait wait, const struct raft_point *from)
{
    pthread_mutex_lock(&j->mutex);
    CHECK(j->next == NULL);
    j->next = w;
    j->next_wait = wait;
    pthread_mutex_unlock(&j->mutex);
    return meta_export_log(j->partition, &j->tap, from);
}

bool journal_switched(struct journal *j, uint64_t ms)
{
    bool switched;

    pthread_mutex_lock(&j->mutex);
    while (j->next != NULL && ms > 0 &&
           latch_cond_wait(&j->switched, &j->mutex, ms)) {
    }
    switched = j->next == NULL;
    pthread_mutex_unlock(&j->mutex);
    return switched;
}

void journal_sync(struct journal *j)
{
    pthread_mutex_lock(&j->mutex);
    if (j->stream != NULL) {
        stream_sync(j->stream, MIRROR_SLOW);
    }
    pthread_mutex_unlock(&j->mutex);
}

void journal_leave_drive(struct journal *j, const struct mirror_drive *d)
{
    pthread_mutex_lock(&j->mutex);
    if (j->stream != NULL) {
        stream_leave_drive(j->stream, d);
    }
    if (j->next != NULL) {
        stream_leave_drive(j->next, d);
    }
    pthread_mutex_unlock(&j->mutex);
}

void journal_state(struct journal *j, struct journal_state *out)
{
    pthread_mutex_lock(&j->mutex);
    look_at_stream(j);
    *out = j->state;
    pthread_mutex_unlock(&j->mutex);
}

void journal_written(struct journal *j, struct journal_state *out)
{
    journal_state(j, out);
    pthread_mutex_lock(&j->mutex);
    if (j->stream != NULL) {
        stream_wait(j->stream, MIRROR_FAST, NULL);
    }
    pthread_mutex_unlock(&j->mutex);
}
