/* redact_check.h: the last check, which finds a redacted name as a member.
 *
 * It parses nothing, and so cannot be misled by what wraps or breaks the JSON.
 * It looks for a name between double or single quotes, followed by a colon. It
 * sees through any number of backslashes, \uXXXX, \xXX, %XX, &quot;, the NULs
 * of UTF-16 and UTF-32, and a terminal's colours. It takes one pass over bytes
 * that come in any runs, and allocates nothing.
 *
 * Threads: a check belongs to its caller.
 */
#ifndef GODWIT_EDGE_REDACT_CHECK_H
#define GODWIT_EDGE_REDACT_CHECK_H

#include <stddef.h>
#include <stdint.h>

struct config_list;

#define REDACT_CHECK_FOUND \
    "a member that the policy redacts is where the agent cannot remove it"

/* The fields are private, except for the last. */
struct redact_check {
    const struct config_list *names;
    uint8_t recent[256]; /* a ring of decoded bytes; a name has up to 128 */
    uint8_t next;        /* in the ring */
    char escape[8];      /* the one that has begun */
    uint8_t escape_len;
    uint32_t high_surrogate;
    size_t found_end; /* how many bytes of its run lead to the colon found */
};

/* Keeps @names. */
void redact_check_init(struct redact_check *c, const struct config_list *names);
/* Takes more bytes, and returns true at the first such member. Unless the bytes
 * are JSON that @is_parsed and redacted, "b" counts for the name "a.b" too. */
[[nodiscard]] bool redact_check_finds(struct redact_check *c, const void *p,
                                      size_t len, bool is_parsed);

#endif
