/* redact_stream.h: applies redact_json to an object of any size as it arrives.
 *
 * The content decides, not the content type: most programs send none. The
 * stream is split into records, which are the JSON objects at its top level or
 * in arrays there. That covers one JSON document, a batch of readings in an
 * array, and JSON Lines. Bytes between records are copied.
 *
 * Anything else is unreadable: other formats, invalid JSON, and a record of
 * more than REDACT_RECORD_MAX bytes. The caller chooses whether that is an
 * error, or whether it is copied as it is.
 *
 * Threads: a stream belongs to its caller.
 */
#ifndef GODWIT_EDGE_REDACT_STREAM_H
#define GODWIT_EDGE_REDACT_STREAM_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct config_list;
struct err;
struct redact_stream;

#define REDACT_RECORD_MAX (64U * 1024) /* a record is held in memory */

/* What happens to unreadable content. */
enum redact_unreadable {
    /* Refuse it if it is declared as JSON or begins a record with {" and copy
     * it otherwise, so that a camera's images pass and cut-off JSON does not.
     */
    REDACT_REFUSE_JSON,
    REDACT_REFUSE,
    REDACT_COPY,
};

/* Copies @names. @content_type may be NULL. */
struct redact_stream *redact_stream_new(const struct config_list *names,
                                        enum redact_unreadable unreadable,
                                        const char *content_type);
void redact_stream_free(struct redact_stream *r); /* wipes; accepts NULL */

/* Both append the bytes that are ready to @out. They return ERR_BAD_INPUT or
 * ERR_LIMIT if unreadable content is refused; only free the stream then. */
int redact_stream_update(struct redact_stream *r, const void *p, size_t len,
                         struct buf *out, struct err *err);
int redact_stream_final(struct redact_stream *r, struct buf *out,
                        struct err *err);

/* Returns why some bytes were copied unchecked, or NULL if none were. */
const char *redact_stream_unchecked(const struct redact_stream *r);

#endif
