/* protocol.h: the protocol between the server and a sender program.
 *
 * A sender, such as godwit-send-kafka, publishes events to one broker. It is a
 * separate process, so that a fault in a broker's library cannot crash the
 * server. The server starts the sender without arguments, and gives it one end
 * of a stream socket pair as its standard input. Frames travel over that socket
 * in both directions.
 *
 * A frame is a u32 length and that many bytes, encoded as base/wire.h does:
 *
 *     hello   u32 PROTOCOL_VERSION, text URL, text password or none
 *     batch   u32 count, then for each message: text key, text body
 *     reply   u32 confirmed, text error, and u8 1 only if it is invalid
 *
 * The server sends one hello, which gets no reply. Then it sends a batch, waits
 * for its reply, and repeats.
 *
 * - "confirmed" says how many messages, from the start of the batch, the broker
 *   has confirmed. The server removes only those from the catalogue, and sends
 *   the others again. A reply without an error confirms at least one message,
 *   unless the batch is empty. An empty batch only makes the sender connect and
 *   log in.
 * - A sender publishes a message only after the broker has confirmed all
 *   earlier ones with the same key, so no failure can reorder them.
 * - "error" is empty if nothing failed. After an error the sender exits, and
 *   the server starts a new sender for the next attempt. So a sender never
 *   reconnects.
 * - "invalid" says that the broker works, but has refused one of the messages
 *   that are not confirmed because of its size or content.
 * - A sender replies within the URL's timeout. The server kills a sender that
 *   takes 1.5 times as long, or whose reply breaks these rules.
 * - When the server closes the socket, the sender disconnects and exits.
 *
 * Threads: a socket belongs to one thread at a time.
 */
#ifndef GODWIT_EVENTS_PROTOCOL_H
#define GODWIT_EVENTS_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define PROTOCOL_VERSION 1
/* The maximum number of messages in a batch. HTTP targets have the same
 * limit. */
#define PROTOCOL_BATCH_MAX 100
/* The maximum size of a frame. A full batch always fits, because each message
 * is smaller than 20 KiB. */
#define PROTOCOL_FRAME_MAX (4 << 20)

struct protocol_message {
    char *key;  /* "bucket/key" */
    char *body; /* JSON */
};

struct protocol_batch {
    struct protocol_message messages[PROTOCOL_BATCH_MAX];
    size_t count;
};
/* Frees the messages, and leaves @b empty. */
void protocol_batch_clear(struct protocol_batch *b);

/* ---- the contents of frames ---- */

/* Encodes the "hello" frame, which gives the sender program the broker's URL
 * and password. @password is NULL if there is none. The caller must wipe @out
 * after use, because it may contain the password. */
void protocol_put_hello(struct buf *out, const char *url, const char *password);
/* Decodes the "hello" frame, which holds the broker's URL and password. The
 * caller frees *@url and *@password. Returns ERR_VERSION for another protocol
 * version, and ERR_CORRUPT for a malformed frame. */
int protocol_get_hello(const struct buf *frame, char **url, char **password,
                       struct err *err);

void protocol_put_batch(struct buf *out, const struct protocol_batch *b);
/* Decodes @frame into the empty batch @out. Returns ERR_CORRUPT if the frame is
 * malformed. */
int protocol_get_batch(const struct buf *frame, struct protocol_batch *out,
                       struct err *err);

void protocol_put_reply(struct buf *out, size_t confirmed, const char *error,
                        bool invalid);
/* Decodes the reply to a batch of @count messages. Returns ERR_CORRUPT if the
 * reply breaks the rules at the top of this file. If the sender program reports
 * an error, the function still sets *@confirmed, and returns ERR_BAD_INPUT for
 * an invalid message and otherwise ERR_UNAVAILABLE. The error message is then
 * the sender's own message, converted to one line of ASCII. */
int protocol_get_reply(const struct buf *frame, size_t count, size_t *confirmed,
                       struct err *err);

/* ---- the socket ---- */

/* How long a read or write may wait. */
struct protocol_wait {
    /* When the wait ends, as a clock_mono_ms time. UINT64_MAX means never. */
    uint64_t deadline_ms;
    /* An optional callback that is polled during the wait. If it returns true,
     * the wait ends. */
    bool (*stops)(void *arg);
    void *arg;
};

/* protocol_write sends one frame, and protocol_read receives one. Both return
 * ERR_CLOSED if the other process has closed the socket, and ERR_TIMEOUT if the
 * deadline or the callback in @wait ends the wait. protocol_read replaces the
 * contents of @frame, and returns ERR_CORRUPT if the incoming frame is too
 * long. */
int protocol_write(int fd, const struct buf *frame,
                   const struct protocol_wait *wait, struct err *err);
int protocol_read(int fd, struct buf *frame, const struct protocol_wait *wait,
                  struct err *err);

#endif
