/* driver.h: carries out what the core says, over a disk, a network, a clock and
 * a state machine that are given to it. The server and the simulator run the
 * same one.
 *
 * No function of struct raft_io calls the driver: what is done is told later,
 * by raft_driver_saved and the like, on the same thread.
 *
 * What is asked of the disk (save, cut, append, install, put) is done one after
 * the other in the order of the calls: after a crash a beginning of them is
 * there, and of the one that was cut off any part.
 *
 * Threads: one at a time; the functions of struct raft_io run on it.
 */
#ifndef GODWIT_META_RAFT_DRIVER_H
#define GODWIT_META_RAFT_DRIVER_H

#include "meta/raft/core.h"

struct buf;
struct err;
struct raft_driver;

/* What is pointed to is borrowed; references to entries may be taken. */
struct raft_io {
    uint64_t (*now_ms)(void *arg); /* never goes back */

    /* Then raft_driver_saved with the same term and vote. */
    void (*save)(void *arg, const struct raft_vote *v);
    /* Forget entries from @index on. Nothing is told. */
    void (*cut)(void *arg, uint64_t index);
    /* Then raft_driver_stored with the last index and @term. What waits for the
     * disk, of one term, may be written and told as one. */
    void (*append)(void *arg, struct raft_entry *const *entries, size_t count,
                   uint64_t term);
    /* Store a snapshot of another member, in place of the whole log. The state
     * machine holds it. Then raft_driver_installed. */
    void (*install)(void *arg, const struct raft_base *base);
    /* Store our own, once the state machine holds it durably; then let go of
     * entries up to @cut, and raft_driver_put. */
    void (*put)(void *arg, const struct raft_base *base, uint64_t cut);
    /* Read the entry @index and up to @count - 1 that follow it, as far as they
     * fit into RAFT_CORE_BATCH_BYTES. Then raft_driver_loaded. */
    void (*load)(void *arg, uint64_t index, size_t count);

    /* A message to another member; it may be lost. @note may be empty, and may
     * be left out if the message is large. */
    void (*send)(void *arg, uint64_t to, const struct buf *message,
                 const struct buf *note);
    /* Ask @to for its term (docs/internals/WIRE.md, CONFIRM);
     * raft_driver_confirmed with the answer. What is asked answers
     * raft_core_see's read_term. */
    void (*confirm)(void *arg, uint64_t to, uint64_t term, uint64_t round);
    /* Have @to commit a new entry, and then ask it for a read index. Pass that
     * index to raft_driver_target. After a failure the core asks again. */
    void (*ask_target)(void *arg, uint64_t to, uint64_t round);

    /* The next entry is committed, and on this member's disk. */
    void (*apply)(void *arg, struct raft_entry *e);
    /* The state machine is to have what that of @from has, at least up to
     * @index. Then raft_driver_fetched. */
    void (*fetch)(void *arg, uint64_t from, uint64_t index);

    /* Answers to raft_driver_read, _change and _hand_over. */
    void (*read)(void *arg, const struct raft_read *read);
    void (*changed)(void *arg, enum raft_outcome outcome);
    void (*handed_over)(void *arg, enum raft_outcome outcome);

    /* This member must end: what it sees cannot be. */
    void (*wrong)(void *arg, const char *why);
};

/* @io and @arg are kept. */
struct raft_driver *raft_driver_new(const struct raft_core_options *options,
                                    const struct raft_core_saved *saved,
                                    const struct raft_io *io, void *arg);
void raft_driver_free(struct raft_driver *d); /* NULL is nothing */
const struct raft_core *raft_driver_core(const struct raft_driver *d);

/* At least every heartbeat_ms. */
void raft_driver_time(struct raft_driver *d,
                      const struct raft_machine *machine);
/* ERR_BAD_INPUT: that is no message. */
int raft_driver_receive(struct raft_driver *d, uint64_t from, const void *bytes,
                        size_t len, const void *note, size_t note_len,
                        struct err *err);
void raft_driver_confirmed(struct raft_driver *d, uint64_t from, uint64_t term,
                           uint64_t round);
void raft_driver_target(struct raft_driver *d, uint64_t round, uint64_t index);

void raft_driver_saved(struct raft_driver *d, uint64_t term, uint64_t vote);
void raft_driver_stored(struct raft_driver *d, uint64_t index, uint64_t term);
void raft_driver_installed(struct raft_driver *d);
void raft_driver_put(struct raft_driver *d, bool done);
/* @count is 0 if the entry @index could not be read. */
void raft_driver_loaded(struct raft_driver *d, uint64_t index,
                        struct raft_entry *const *entries, size_t count);
void raft_driver_fetched(struct raft_driver *d, bool done);

/* Gives the index of the first; 0: refused, ask who leads. It is committed when
 * it comes to apply with the same term, and lost when another does. */
uint64_t raft_driver_propose(struct raft_driver *d,
                             struct raft_entry *const *entries, size_t count);
/* @asker is the member that asks for this read, or 0 for our own. @term is the
 * term that the asker had after its read began, or 0 if that is unknown. */
void raft_driver_read(struct raft_driver *d, uint64_t read, uint64_t asker,
                      uint64_t term);
void raft_driver_change(struct raft_driver *d, uint64_t server,
                        const char *address, enum raft_role role, bool remove);
void raft_driver_hand_over(struct raft_driver *d, uint64_t to);
/* Take a snapshot of all up to @index, which is applied, and let go of entries
 * up to @cut; those behind it help who lags, and so do the last @filed before,
 * which stay in the files. False: there is nothing to take, or one is being
 * taken. */
bool raft_driver_snapshot(struct raft_driver *d, uint64_t index, uint64_t cut,
                          uint64_t filed, const uint8_t data[RAFT_BASE_DATA]);

#endif
