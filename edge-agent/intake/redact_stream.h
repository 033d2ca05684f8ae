/* redact_stream.h: redacts an object of any kind and size as it arrives.
 *
 * Its first bytes decide how (content_kind.h). Plain content goes through
 * redact_records.h. Pictures and video are unreadable, but are not searched.
 * Compressed content is unpacked, redacted and packed again. It keeps its own
 * bytes if it loses nothing and is small, or if it does not hold JSON.
 * Archives, other compressions and a compression within another cannot be
 * checked, and are refused. With REDACT_COPY, nothing is unpacked or refused.
 *
 * Threads: streams that share a count of memory belong to one thread.
 */
#ifndef GODWIT_EDGE_REDACT_STREAM_H
#define GODWIT_EDGE_REDACT_STREAM_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct redact_rules;
struct redact_stream;

/* Content may unpack to so many bytes, and to so many times its own size beyond
 * that. The agent does nothing else while it unpacks a run. */
constexpr uint64_t REDACT_UNPACKED_BYTES = 16 << 20;
constexpr uint64_t REDACT_UNPACKED_RATIO = 250;
/* For all streams: two of zstd's largest windows. The agent may use 64 MiB. */
constexpr size_t REDACT_UNPACKING_BYTES_MAX = 20 << 20;

/* Copies @rules and its names. With @claims_json, the content was declared to
 * be JSON. While it unpacks, its memory counts in *@unpacking_bytes. */
struct redact_stream *redact_stream_new(const struct redact_rules *rules,
                                        bool claims_json,
                                        size_t *unpacking_bytes);
void redact_stream_free(struct redact_stream *r); /* wipes; accepts NULL */

/* Both append the bytes that are ready to @out. They return ERR_BAD_INPUT or
 * ERR_LIMIT if the content is refused, and ERR_BUSY if other streams have the
 * memory to unpack it. Then discard @out, and only free the stream. */
[[nodiscard]] int redact_stream_update(struct redact_stream *r, const void *p,
                                       size_t len, struct buf *out,
                                       struct err *err);
[[nodiscard]] int redact_stream_final(struct redact_stream *r, struct buf *out,
                                      struct err *err);

/* Returns why some bytes were copied without being parsed, or NULL. */
const char *redact_stream_unchecked(const struct redact_stream *r);

#endif
