/* readings_output.h: what `godwit readings` writes to its standard streams.
 *
 * Names and values from the store stay text on a terminal.
 * Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_OUTPUT_H
#define GODWIT_CLI_READINGS_OUTPUT_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct reading;

constexpr size_t READINGS_PRINT_BYTES = 64 << 10; /* collected for one write */

enum readings_format : uint8_t {
    READINGS_JSONL,
    READINGS_CSV,
    READINGS_INFLUX
};

/* Appends a line in a @format that needs no columns. */
void readings_line(enum readings_format format, const struct reading *r,
                   struct buf *out);
/* Writes @text to standard output, and empties it. */
[[nodiscard]] int readings_print(struct buf *text, struct err *err);

/* Writes one line to standard error. */
[[gnu::format(printf, 1, 2)]] void readings_say(const char *fmt, ...);
/* Says that the line of @r stands for a reading that was too large for it. */
void readings_say_left_out(const struct reading *r);

#endif
