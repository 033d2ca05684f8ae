/* text.h: parses and formats numbers, hex, URIs and dates.
 *
 * A parser succeeds only if the whole string is valid. On failure the parsers
 * return false and leave the output untouched.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_TEXT_H
#define GODWIT_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;

/* Parses decimal digits, without sign or spaces. Fails on overflow. */
bool text_u64(const char *s, uint64_t *out);
bool text_u64_n(const char *s, size_t len, uint64_t *out);

/* text_size_human formats a size for people to read, such as "1.5 GiB". @out
 * needs TEXT_SIZE_MAX bytes. */
#define TEXT_SIZE_MAX 24
char *text_size_human(uint64_t bytes, char *out);

bool text_starts(const char *s, const char *prefix);
bool text_ends(const char *s, const char *suffix);
/* Compares two elements of an array of strings, for qsort and bsearch. */
int text_order(const void *a, const void *b);
bool text_ieq_all(const char *a, const char *b);
/* Compares ASCII strings, ignoring case. The first letter is checked inline,
 * because most strings differ there. */
static inline bool text_ieq(const char *a, const char *b)
{
    return ((*a ^ *b) & ~0x20) == 0 && text_ieq_all(a, b);
}
void text_lower(char *s); /* converts to lower case in place */

/* Writes lower-case hex. @out needs 2 * len + 1 bytes. */
char *text_hex(const void *p, size_t len, char *out);
/* Decodes 2 * @len hex digits, of either case, into exactly @len bytes. */
bool text_unhex(const char *s, size_t s_len, void *out, size_t len);

/* Appends @s percent-encoded for SigV4. Every byte is encoded except letters,
 * digits, '-', '_', '.' and '~'. If @keep_slash is true, '/' is not encoded
 * either. Source: AWS "Create a signed AWS API request", UriEncode. */
void text_uri_encode(struct buf *b, const void *s, size_t len, bool keep_slash);
/* Appends @s with each %XX decoded; '+' stays '+'. Returns false for an invalid
 * escape. */
bool text_uri_decode(struct buf *b, const char *s, size_t len);
/* Like text_uri_decode, for a query or form, where '+' means a space. */
bool text_query_decode(struct buf *b, const char *s, size_t len);

/* Returns true if the bytes are valid UTF-8 according to Unicode table 3-7 (no
 * surrogates, no overlong forms). */
bool text_utf8(const void *p, size_t len);
/* Returns true if @s contains DEL or a control character other than tab. */
bool text_has_control(const char *s, size_t len);
/* Returns the length of the character at @s if a terminal would obey it, or 0.
 * These are C0, DEL and C1, and those that change the direction of the text. */
size_t text_control_len(const char *s);

/* The functions below take times in milliseconds since 1970-01-01T00:00:00Z. An
 * output buffer of TEXT_TIME_MAX bytes holds any formatted time. */
#define TEXT_TIME_MAX 40
char *text_iso8601(uint64_t time_ms, char *out); /* 2026-11-23T01:02:03.000Z */
char *text_basic8601(uint64_t time_ms, char *out); /* 20261123T010203Z */
/* Formats a time for HTTP, such as "Mon, 23 Nov 2026 01:02:03 GMT". */
char *text_http_date(uint64_t time_ms, char *out);
bool text_parse_basic8601(const char *s, uint64_t *time_ms);
/* Parses "2026-11-23T01:02:03Z", with or without fractions of a second. It may
 * end in an offset such as +02:00 or -0930 instead of Z. As RFC 3339 allows, it
 * may be in lower case, and have a space for the T. */
bool text_parse_rfc3339(const char *s, uint64_t *time_ms);
/* The same without lower case or a space. The year must have four digits in
 * UTC. */
bool text_parse_iso8601(const char *s, uint64_t *time_ms);
/* Parses a time of ISO 8601, or a day such as "2026-11-23", which begins at
 * midnight UTC. */
bool text_parse_day_or_time(const char *s, uint64_t *time_ms);
/* Parses an HTTP date in any of the three forms of RFC 9110 section 5.6.7. In
 * the usual form (IMF-fixdate), the time zones of RFC 5322 are accepted as well
 * as GMT. */
bool text_parse_http_date(const char *s, uint64_t *time_ms);

#endif
