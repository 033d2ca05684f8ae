/* journal_frame.h: the frames of a journal, and the log that they amount to.
 *
 * A journal has every entry that was ever appended. Some are there twice, and
 * some were replaced by a later leader. So it is read in two passes: the first
 * finds the term that each index had in the end, and the second takes the
 * entries of those terms. Raft guarantees that they are one history.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MIRROR_JOURNAL_FRAME_H
#define GODWIT_STORE_MIRROR_JOURNAL_FRAME_H

#include "base/wire.h"
#include "meta/raft/raft_log.h"
#include "meta/raft/raft_tap.h"

struct buf;

/* The type of a note that the entry with its index was passed over. */
#define JOURNAL_VOID 0xffff

/* @before is the entry before the first one; its term is 0 if not known. */
void journal_frame_encode(struct buf *out, uint64_t time_ms,
                          struct raft_point before,
                          const struct raft_log_entry *entries, size_t count);

struct journal_frame {
    uint64_t time_ms;
    struct raft_point at; /* the entry that was read last, or the one before */
    struct wire_reader rest;
};
bool journal_frame_open(struct journal_frame *f, const void *p, size_t len);
bool journal_frame_next(struct journal_frame *f, struct raft_log_entry *out);

/* The terms of a log. It starts zeroed, but for @last.index. */
struct journal_terms {
    struct raft_point last;
    struct raft_point *runs; /* the first entry of each term */
    size_t count;
    uint64_t *voids; /* the indexes that were passed over, ascending */
    size_t void_count;
};
/* Appends the rest of @f. Returns false if it does not continue the log. */
bool journal_terms_add(struct journal_terms *t, struct journal_frame *f);
/* Returns 0 if it is not known. */
uint64_t journal_term_at(const struct journal_terms *t, uint64_t index);
bool journal_is_void(const struct journal_terms *t, uint64_t index);
void journal_terms_free(struct journal_terms *t);

#endif
