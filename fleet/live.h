/* live.h: what devices, servers and followers know of live readings.
 *
 * The archive is complete, and the live path is fast: any piece may be lost or
 * repeated on it. A line is known by its group's tag (readings_name.h) and its
 * number in that group, so a follower can join the pieces with the objects that
 * arrive later. docs/internals/WIRE.md has the requests.
 *
 * Between servers and to followers, a piece has these little-endian fields:
 *
 *     u64 age     u64 received   u64 taken   u64 site   u64 device's number
 *     u64 erasure u64 outlived   u32 first line   u8 kind (enum live_kind)
 *     the blobs bucket, key and device's name, each with a NUL at its end
 *     the blobs of its metadata and of its bytes
 *
 * The answer to a follower begins with the magic "GWLV", u64 memory, u64
 * sequence, u32 denied and u8 has_begun. Pieces follow up to its end.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_LIVE_H
#define GODWIT_FLEET_LIVE_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct wire_reader;

#define LIVE_PATH "/-/edge/v1/live"
/* The content type of gathered readings and of log lines. */
#define LIVE_CONTENT_TYPE "application/x-ndjson"

/* A follower joins no piece that a server has had for longer, so it need not
 * remember an object's lines for much longer either. */
constexpr uint64_t LIVE_JOIN_MS = 10 * 60 * 1000;
/* A followed device that has sent nothing for so long asks whether it is still
 * followed. Only once it knows that it is not, does it give the next follower
 * its waiting lines again. So servers keep its pieces until then. */
constexpr uint64_t LIVE_QUIET_MS = 20'000;
/* Servers keep twice as many pieces of a device. So after these, it sends a
 * *recap*, which has the newest line of each key again. */
constexpr unsigned LIVE_RECAP_PIECES = 8;
/* Stands for the number of a first line that an older agent has not told. */
constexpr uint32_t LIVE_LINE_UNKNOWN = UINT32_MAX;

/* The numbers are sent. */
enum live_kind : uint8_t {
    LIVE_PIECE,    /* lines that still wait on their device */
    LIVE_GATHERED, /* an object of readings that has just been stored */
    LIVE_STORED,   /* the same for log lines, or for a single reading */
    /* Readings were deleted below its key, which is a followed prefix. It has
     * no device and no bytes. */
    LIVE_DELETION,
};

/* It borrows its texts and bytes. */
struct live_piece {
    uint64_t age_ms;      /* since its request reached a server */
    uint64_t received_ms; /* by that server's clock */
    uint64_t taken_ms;    /* of its last line, by the device's clock */
    uint64_t erasure;     /* the id of the newest one at its arrival */
    /* Only servers are told these: which bucket of its name it belongs to, its
     * device, and the erasure up to which none selects it. */
    uint64_t site, number, outlived;
    uint32_t first_line;
    enum live_kind kind;
    const char *bucket, *key, *device;
    /* Its object's metadata as in s3_attrs.h, but none of a gather rule's. */
    const uint8_t *attrs;
    size_t attrs_len;
    const uint8_t *bytes;
    size_t len;
};

void live_piece_write(struct buf *out, const struct live_piece *p);
/* Returns false at the end of @in, and for bytes that are no piece. wire_done
 * tells the two apart. @out points into those bytes. */
[[nodiscard]] bool live_piece_read(struct wire_reader *in,
                                   struct live_piece *out);

struct live_answer {
    /* The next request names these, to get only later pieces of this server. */
    uint64_t memory, sequence;
    uint32_t denied; /* pieces that the follower may not read */
    bool has_begun;  /* Nobody followed this prefix here, so more may come. */
};

void live_answer_write(struct buf *out, const struct live_answer *a);
/* Returns false if @in has no such answer. */
[[nodiscard]] bool live_answer_read(struct wire_reader *in,
                                    struct live_answer *out);

/* Returns the number of an object's first line in its group, from the values of
 * its metadata EDGE_FIRST_LINE and EDGE_INDEX. Each may be nullptr. */
[[nodiscard]] uint32_t live_first_line(const char *first_line,
                                       const char *index);

#endif
