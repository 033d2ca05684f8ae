/* readings_seen.h: remembers which lines a follower has given out.
 *
 * A line may come live any number of times, and comes from the listing of the
 * archive exactly once. It is known by its *stream*, which is a group of
 * gathered readings or else one object, and by its number there. A stream is
 * forgotten once the listing has had all its lines, and no live piece of it can
 * come any more.
 *
 * It does no I/O. Times are the store's.
 * Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_SEEN_H
#define GODWIT_CLI_READINGS_SEEN_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct wire_reader;

/* They take about 70 MiB. A fleet of 10,000 devices that each deliver every
 * minute has a third of them. */
constexpr size_t READINGS_STREAMS_MAX = 500'000;

/* It starts zeroed. */
struct readings_seen {
    void *tree;
    size_t count;
};

/* Some lines of a stream, without the line @to. */
struct readings_range {
    uint32_t from, to;
};
/* All the lines of a stream, however many it has. */
constexpr struct readings_range READINGS_WHOLE = {0, UINT32_MAX};

/* Returns true if all lines of @r were given out. */
[[nodiscard]] bool readings_seen_has(const struct readings_seen *s,
                                     uint64_t stream, struct readings_range r);
/* Notes lines that the store got at @received_ms, and that came from the
 * listing if @is_listed. */
void readings_seen_add(struct readings_seen *s, uint64_t stream,
                       struct readings_range r, bool is_listed,
                       uint64_t received_ms);
/* Call it only when the listing cannot bring again what it has brought. If it
 * @is_complete up to @now_ms, it will not bring a replaced object either. */
void readings_seen_prune(struct readings_seen *s, uint64_t now_ms,
                         bool is_complete);

void readings_seen_write(const struct readings_seen *s, struct buf *out);
/* Adds what readings_seen_write wrote. wire_ok tells whether that was valid. */
void readings_seen_read(struct readings_seen *s, struct wire_reader *in);
void readings_seen_free(struct readings_seen *s);

#endif
