/* What a member knows of its own past, and how it catches up when it has
 * forgotten (meta/raft/core.h, F1 to F6). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/command/command.h"
#include "meta/command/command_batch.h"
#include "meta/damage/meta_compare.h"
#include "meta/meta_net_internal.h"
#include "meta/tables/objects/command_object.h"

/* The index up to which the database came from another member, as a u64. */
#define COPIED_FILE "copied"
/* The same number, once a comparison has confirmed that copy. */
#define CONFIRMED_FILE "confirmed"
/* A member that lacks fewer entries has them in a moment. */
#define LAG_ENTRIES 10000

/* ---- at the start ---- */

static int write_index(const struct meta *m, const char *name, uint64_t index,
                       struct err *err)
{
    char *path = mem_printf("%s/%s", m->dir, name);
    uint8_t bytes[8];
    int rc;

    store_u64(bytes, index);
    rc = fs_write(path, bytes, sizeof bytes, 0600, err);
    free(path);
    return rc;
}

/* Returns UINT64_MAX if the file cannot be read. */
static uint64_t read_index(const struct meta *m, const char *name)
{
    char *path = mem_printf("%s/%s", m->dir, name);
    struct buf file = {0};
    int rc = fs_read(path, 8, &file, NULL);
    uint64_t index = rc == ERR_NOT_FOUND        ? 0
                     : rc == 0 && file.len == 8 ? load_u64(file.data)
                                                : UINT64_MAX;

    buf_free(&file);
    free(path);
    return index;
}

int meta_note_copy(struct meta *m, uint64_t applied, struct err *err)
{
    /* On an idle log, two copies have the same index. */
    int rc = read_index(m, CONFIRMED_FILE) == applied
                 ? write_index(m, CONFIRMED_FILE, 0, err)
                 : 0;

    return rc == 0 ? write_index(m, COPIED_FILE, applied, err) : rc;
}

uint64_t meta_unconfirmed_copy(const struct meta *m)
{
    uint64_t copy = read_index(m, COPIED_FILE);

    return copy == read_index(m, CONFIRMED_FILE) ? 0 : copy;
}

void meta_confirm_copy(const struct meta *m, uint64_t copy)
{
    write_index(m, CONFIRMED_FILE, copy, NULL);
}

void meta_recall(const struct meta *m, struct raft_core_saved *saved)
{
    uint64_t applied = m->apply.state.applied;

    /* A copy says nothing about this member's log, which may still end with
     * entries that were never committed. */
    if (applied > read_index(m, COPIED_FILE)) {
        saved->applied = saved->witnessed = applied;
    }
    /* What the drives saw may be a copy that the log has not reached yet. */
    if (atomic_load(&m->db_era) <= m->witnessed.era &&
        applied < m->witnessed.index) {
        saved->witnessed = m->witnessed.index;
    }
}

/* ---- the target ---- */

static void on_index(struct loop_call *back)
{
    struct call *c = LIST_OF(back, struct call, back);

    c->n->asking_target = false;
    if (c->call.status == 0 && c->call.reply_head.len == 8 &&
        !c->n->m->raft_closed) {
        raft_driver_target(c->n->m->driver, c->number,
                           load_u64(c->call.reply_head.data));
    }
    meta_call_free(c);
}

static void on_committed(struct loop_call *back)
{
    struct call *c = LIST_OF(back, struct call, back);
    struct wire_reader r;

    wire_init(&r, c->call.reply_head.data, c->call.reply_head.len);
    c->n->asking_target = c->call.status == 0 && get_u32(&r) == 1 &&
                          get_u8(&r) == 0 && wire_ok(&r) &&
                          !c->n->m->raft_closed;
    if (c->n->asking_target) {
        struct call *next = meta_call_new(c->n, META_READ_INDEX,
                                          META_CALL_TIMEOUT_MS, on_index);
        next->number = c->number;
        meta_call_send(next, c->to);
    }
    meta_call_free(c);
}

/* The new entry removes no rows from the garbage list. Every release takes
 * that command, in every partition, and also when its disk is nearly full. */
void meta_net_ask_target(void *arg, uint64_t to, uint64_t round)
{
    struct meta_net *n = ((struct meta *)arg)->net_calls;
    struct buf command = {0};
    struct call *c;

    if (n->asking_target) {
        return;
    }
    n->asking_target = true;
    c = meta_call_new(n, META_PROPOSE, META_PROPOSE_TIMEOUT_MS, on_committed);
    c->to = to;
    c->number = round;
    COMMAND(&command, GARBAGE_DONE, 0);
    c->body.cap = c->body.len = command_batch_size(1, command.len);
    c->body.data = mem_alloc(c->body.len);
    command_batch_put(command_batch_head(c->body.data, 1), command.data,
                      command.len);
    buf_free(&command);
    meta_call_send(c, to);
}

/* ---- as others see it ---- */

void meta_show_forgot(struct meta *m, bool forgot)
{
    if (forgot == (m->forgot_since_ms != 0)) {
        return;
    }
    pthread_mutex_lock(&m->apply_mutex);
    m->forgot_since_ms = forgot ? clock_mono_ms() : 0;
    pthread_mutex_unlock(&m->apply_mutex);
    log_errf(LOG_INFO,
             forgot ? "catalogue: this server does not vote until it has "
                      "caught up"
                    : "catalogue: this server has caught up",
             "partition %u: its log ends at entry %llu", m->partition,
             (unsigned long long)meta_raft(m).last);
}

void meta_lag_text(const struct meta *m, char out[META_COPYING_MAX])
{
    memcpy(out, m->copying, META_COPYING_MAX);
    if (out[0] == '\0' && m->leader_commit > m->applied + LAG_ENTRIES) {
        (void)snprintf(out, META_COPYING_MAX,
                       "catching up with the leader's log: %llu entries behind",
                       (unsigned long long)(m->leader_commit - m->applied));
    }
}

void meta_show_lag(struct meta *m)
{
    char text[META_COPYING_MAX];
    bool copies;

    pthread_mutex_lock(&m->apply_mutex);
    m->leader_commit = meta_raft(m).leader_commit;
    copies = m->copying[0] != '\0'; /* that logs by itself */
    meta_lag_text(m, text);
    pthread_mutex_unlock(&m->apply_mutex);
    if (!copies && text[0] != '\0' &&
        clock_mono_ms() - m->lag_said_ms >= META_PROGRESS_MS) {
        m->lag_said_ms = clock_mono_ms();
        log_errf(LOG_INFO, "catalogue: this server lags", "partition %u: %s",
                 m->partition, text);
    }
}
