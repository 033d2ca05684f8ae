/* chain.h: a base and the journals that continue it, as found on drives.
 *
 * Threads: one at a time; the functions block.
 */
#ifndef GODWIT_STORE_MIRROR_CHAIN_H
#define GODWIT_STORE_MIRROR_CHAIN_H

#include "meta/backup/copy_order.h"
#include "meta/restore/source.h"
#include "store/mirror/journal_frame.h"
#include "store/mirror/stream_reader.h"

struct chain {
    const struct mirror_folders *folders;
    const struct listed *base;
    struct stream_head head;    /* of the base */
    struct journal_terms terms; /* after chain_follow */
    /* Also after chain_follow. The log itself may never have stored the last
     * frame, so @change is the last one before that. */
    struct raft_point change, last_change;
    uint64_t last_ms;
    /* If set, it is told how many bytes of fragments each frame took. */
    void (*progress)(void *arg, uint64_t bytes);
    /* If set, it gets each frame's size, and ends the stream with false. */
    bool (*pace)(void *arg, uint64_t bytes);
    void *arg;
    /* If set, chain_is_intact ends after @open_bytes of the journal @open. */
    uint64_t open, open_bytes;
};

/* Returns true, and gets its head, if @s is one of the journals. */
bool chain_has_journal(const struct chain *c, const struct listed *s,
                       struct stream_head *head);
/* Returns the size of the fragments of the base, and of the later journals. */
void chain_bytes(const struct chain *c, uint64_t *base, uint64_t *journals);
/* Finds how far the journals reach. */
void chain_follow(struct chain *c);
/* Returns how far it reaches, once chain_follow has found that. */
struct copy_reach chain_reach(const struct chain *c);
/* Reads all fragments, and returns false if any of them is damaged. */
bool chain_is_intact(const struct chain *c);
/* Writes the base to the new file @path. Returns ERR_CORRUPT if it is damaged
 * on too many drives. */
int chain_write_base(const struct chain *c, const char *path, struct err *err);
/* Like meta_source's entries. */
int chain_entries(const struct chain *c, uint64_t after, meta_source_fn *fn,
                  void *arg, struct err *err);
void chain_close(struct chain *c);

/* How a journal ends. A point's index is 0 if there is none. */
struct journal_end {
    struct stream_head head;
    struct raft_point last;
    /* Before the last frame, which the log itself may never have stored. */
    struct raft_point certain;
    bool is_whole;
    bool has_jump; /* it leaves out entries that a snapshot has replaced */
};
int journal_read_end(const struct mirror_folders *f, const struct listed *s,
                     struct journal_end *out, struct err *err);

#endif
