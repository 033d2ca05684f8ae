#include "cli/readings/readings_output.h"

#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/text.h"
#include "cli/readings/readings_influx.h"
#include "cli/readings/readings_rows.h"
#include "cli/readings/readings_text.h"

void readings_line(enum readings_format format, const struct reading *r,
                   struct buf *out)
{
    CHECK(format != READINGS_CSV);
    if (format == READINGS_INFLUX) {
        readings_influx_line(r, out);
    } else {
        readings_json_line(r, out);
    }
}

int readings_print(struct buf *text, struct err *err)
{
    if (text->len > 0 && isatty(STDOUT_FILENO)) {
        struct buf safe = {};

        readings_for_terminal((const char *)text->data, &safe);
        buf_free(text);
        *text = safe;
    }
    if (fs_write_all(STDOUT_FILENO, text->data, text->len) != 0) {
        return err_errno(err, "could not write to standard output");
    }
    buf_clear(text);
    return 0;
}

void readings_say(const char *fmt, ...)
{
    struct buf text = {}, safe = {};
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&text, fmt, ap);
    va_end(ap);
    for (size_t i = 0; i < text.len; i++) {
        text.data[i] = text.data[i] == '\n' ? '?' : text.data[i];
    }
    readings_for_terminal((const char *)text.data, &safe);
    fprintf(stderr, "%sgodwit readings: %s\n",
            isatty(STDERR_FILENO) ? "\r\033[K" : "", safe.data);
    buf_free(&text);
    buf_free(&safe);
}

void readings_say_left_out(const struct reading *r)
{
    char time[TEXT_TIME_MAX];

    CHECK(r->left_out);
    readings_say(
        "left out the reading %s of %s at %s: it was too large for a line, and "
        "is an object of its own",
        r->key, r->device != nullptr ? r->device : "a device",
        text_iso8601(r->time_ms, time));
}
