/* redact_records.h: applies redact_json to plain content of any size.
 *
 * The content is split into records, which are the JSON objects at its top
 * level or in arrays there. That covers one JSON document, a batch of readings
 * in an array, and JSON Lines. Bytes between records are copied.
 *
 * Anything else is unreadable: other formats, invalid JSON, and a record of
 * more than REDACT_RECORD_MAX bytes. The rules say whether that is an error.
 * All of the output passes the last check (redact_check.h).
 *
 * Threads: it belongs to its caller.
 */
#ifndef GODWIT_EDGE_REDACT_RECORDS_H
#define GODWIT_EDGE_REDACT_RECORDS_H

#include <stddef.h>

struct buf;
struct err;
struct redact_records;
struct redact_rules;

#define REDACT_RECORD_MAX (64U * 1024) /* a record is held in memory */

/* Keeps @rules. With @claims_json, the content was declared to be JSON. */
struct redact_records *redact_records_new(const struct redact_rules *rules,
                                          bool claims_json);
void redact_records_free(struct redact_records *r); /* wipes; accepts NULL */

/* Both append the bytes that are ready to @out. They return ERR_BAD_INPUT or
 * ERR_LIMIT if the content is refused; then discard @out, and only free @r. */
[[nodiscard]] int redact_records_update(struct redact_records *r, const void *p,
                                        size_t len, struct buf *out,
                                        struct err *err);
[[nodiscard]] int redact_records_final(struct redact_records *r,
                                       struct buf *out, struct err *err);

/* Returns why some bytes were copied without being parsed, or NULL. */
const char *redact_records_unchecked(const struct redact_records *r);
/* Returns true once a member has been left out. */
bool redact_records_has_cut(const struct redact_records *r);

#endif
