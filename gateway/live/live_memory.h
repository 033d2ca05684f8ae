/* live_memory.h: who follows what, and the newest pieces of those devices.
 *
 * An *interest* says that somebody at a server follows a prefix. It lapses
 * unless it is renewed. A piece is kept only while an interest covers it.
 * Pieces are numbered in the order of their arrival here.
 *
 * It does no I/O. Times are the caller's, and monotonic.
 * Threads: one at a time.
 */
#ifndef GODWIT_GATEWAY_LIVE_MEMORY_H
#define GODWIT_GATEWAY_LIVE_MEMORY_H

#include "fleet/live.h"

struct live_memory;
struct meta_erase;

/* An agent sends at most ten requests a second, so a follower can be over a
 * second late before it misses a piece. It may have as many stored objects. */
constexpr size_t LIVE_DEVICE_PIECES_MAX = 2 * LIVE_RECAP_PIECES;
/* It holds those of about 8,000 devices. Beyond it, the oldest give way. */
constexpr size_t LIVE_BYTES_MAX = 64 << 20;
/* Each piece is compared with all of them. */
constexpr size_t LIVE_INTERESTS_MAX = 1024;
/* Stands for this server in an interest. */
constexpr uint32_t LIVE_SELF = UINT32_MAX;

struct live_interest {
    uint32_t server;
    const char *bucket, *prefix;
    uint64_t until_ms;
    bool is_new;       /* live_memory_take_new has not given it yet */
    bool has_deletion; /* nor has live_memory_take_deletion */
};

struct live_memory *live_memory_new(void);
void live_memory_free(struct live_memory *m);

/* Copies or renews @i, and sets *@is_new. Returns ERR_BUSY at the limit. */
[[nodiscard]] int live_memory_follow(struct live_memory *m,
                                     const struct live_interest *i,
                                     bool *is_new);
/* The array is valid until the next call that changes the interests. */
[[nodiscard]] const struct live_interest *live_memory_interests(
    const struct live_memory *m, size_t *count);
/* Returns an interest of another server that it has not returned before. */
[[nodiscard]] const struct live_interest *live_memory_take_new(
    struct live_memory *m);
/* Marks the interests that cover a deleted object. */
void live_memory_note_deletion(struct live_memory *m, const char *bucket,
                               const char *key);
/* Returns an interest that is so marked, and clears its mark. */
[[nodiscard]] const struct live_interest *live_memory_take_deletion(
    struct live_memory *m);
[[nodiscard]] bool live_interest_covers(const struct live_interest *i,
                                        const struct live_piece *p);
/* Returns true if an interest can cover some key below @prefix. */
[[nodiscard]] bool live_memory_is_followed(const struct live_memory *m,
                                           const char *bucket,
                                           const char *prefix);

/* Copies @p, unless no interest covers it. It @is_own if a device has sent it
 * to this server. An object without bytes only replaces its pieces. */
void live_memory_add(struct live_memory *m, const struct live_piece *p,
                     bool is_own, uint64_t now_ms);

struct live_query {
    const char *bucket, *prefix;
    uint64_t after;      /* a sequence number */
    uint64_t age_max_ms; /* older pieces are left out */
    uint64_t erasure;    /* so are those that have not outlived this one */
    bool wants_own;      /* and with this, those from other servers */
    size_t enough_bytes; /* No piece is begun beyond these. */
};

/* Appends the pieces that @q asks for, oldest first. Returns the number after
 * which the next call goes on. */
[[nodiscard]] uint64_t live_memory_read(const struct live_memory *m,
                                        const struct live_query *q,
                                        uint64_t now_ms, struct buf *out);
/* Returns the number of the newest piece that was ever added. */
[[nodiscard]] uint64_t live_memory_sequence(const struct live_memory *m);
[[nodiscard]] size_t live_memory_bytes(const struct live_memory *m);

/* Returns the newest erasure that all pieces have outlived, or UINT64_MAX. */
[[nodiscard]] uint64_t live_memory_outlived(const struct live_memory *m);
/* Drops the pieces that a later erasure selects, and lets the others outlive
 * those. @erasures are the next ones above the id @after, in order. */
void live_memory_erase(struct live_memory *m, uint64_t after,
                       const struct meta_erase *erasures, size_t count);
/* Drops lapsed interests, and the pieces that are too old, that have not
 * outlived @erasure, or that no interest has covered for a while. */
void live_memory_sweep(struct live_memory *m, uint64_t erasure,
                       uint64_t now_ms);
/* Gives the numbers of the devices that have pieces. The caller frees them. */
[[nodiscard]] uint64_t *live_memory_devices(const struct live_memory *m,
                                            size_t *count);
void live_memory_drop_device(struct live_memory *m, uint64_t number);

#endif
