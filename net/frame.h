/* frame.h: encodes and decodes the frames that servers send to each other.
 *
 * A frame is one request, reply, one-way message, ping or pong (net.h). It
 * starts with a fixed header of FRAME_BYTES bytes. Two parts of variable length
 * follow: the head, which holds the service's own fields, and the body, which
 * holds bulk data. All integers are little-endian.
 *
 *     offset  size  field
 *          0     4  magic "GWNF" (0x464e5747)
 *          4     1  version, 1
 *          5     1  kind: 1 request, 2 reply, 3 message, 4 ping, 5 pong
 *          6     1  the service that handles the frame (enum net_service)
 *          7     1  type of operation, as defined by that service
 *          8     8  request id; a reply repeats the id of its request
 *         16     4  in a request, the ms left until it times out;
 *                   in a reply, the status (0 or an ERR_* code);
 *                   in a hello, the sender's format
 *         20     4  length of the head, at most NET_HEAD_MAX
 *         24     4  length of the body, at most NET_BODY_MAX
 *         28     4  CRC32C of the head
 *         32     4  CRC32C of the body
 *         36     4  CRC32C of bytes 0 to 35
 *         40        the head, then the body
 *
 * The type of a ping or pong is an enum frame_ping.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_NET_FRAME_H
#define GODWIT_NET_FRAME_H

#include <stdint.h>

struct err;

#define FRAME_BYTES 40

enum frame_kind {
    FRAME_REQUEST = 1,
    FRAME_REPLY = 2,
    FRAME_MESSAGE = 3,
    FRAME_PING = 4,
    FRAME_PONG = 5,
};

enum frame_ping {
    FRAME_ALIVE = 0,
    /* The first ping on a connection, and its pong. The id is that of the
     * sender's process, and the value is its format, or 0 (net/screen.c). */
    FRAME_HELLO = 1,
    FRAME_PROBE = 2, /* the pong repeats the ping's id */
    /* A pong that says that another process has the recipient's identity. */
    FRAME_CLONE = 3,
};

/* The decoded fields of a frame's fixed header. */
struct frame {
    enum frame_kind kind;
    uint8_t service, type;
    uint64_t id;
    uint32_t value; /* a request's timeout in ms, or a reply's status */
    uint32_t head_len, body_len;
    uint32_t head_crc, body_crc;
};

/* Writes the fixed header of a frame, including its checksum, to @out. */
void frame_encode(const struct frame *f, uint8_t out[FRAME_BYTES]);
/* Decodes the fixed header of a frame. Returns ERR_CORRUPT if the magic number
 * or the header's checksum is wrong, or if the kind or service is unknown.
 * Returns ERR_VERSION for an unknown version, and ERR_LIMIT if the head or body
 * is too long. The caller must verify the checksums of the head and the
 * body. */
int frame_decode(const uint8_t in[FRAME_BYTES], struct frame *out,
                 struct err *err);

#endif
