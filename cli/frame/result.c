#include "cli/frame/result.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/json/json_mend.h"
#include "base/text.h"
#include "cli/frame/answer.h"

static int output = -1; /* standard output, after result_only */

static void print_to(int fd)
{
    if (output >= 0) {
        fflush(stdout);
        dup2(fd, STDOUT_FILENO);
    }
}

void result_only(bool json)
{
    if (json && output < 0) {
        output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
        print_to(STDERR_FILENO);
    }
}

/* Control characters that begin with a byte below @lowest stay as they are.
 * None has more than three bytes. */
static void print_escaped(FILE *out, const char *text, unsigned lowest)
{
    for (const unsigned char *p = (const unsigned char *)text; *p != '\0';) {
        size_t len = *p >= lowest ? text_control_len((const char *)p) : 0;
        unsigned code = len > 1 ? *p & (0x7fu >> len) : *p;

        for (size_t i = 1; i < len; i++) {
            code = code << 6 | (p[i] & 0x3fu);
        }
        fprintf(out, len > 0 ? "\\u%04x" : "%c", code);
        p += len > 0 ? len : 1;
    }
}

void result_log_line(FILE *out, struct buf *line)
{
    print_escaped(out, (const char *)line->data, 0);
    fputc('\n', out);
    buf_free(line);
}

/* It goes through stdout, where main looks for failed writes. */
void result_line(const char *json)
{
    struct buf valid = {0};

    buf_str(&valid, json);
    json_mend(&valid);
    json = (const char *)valid.data;
    print_to(output);
    if (isatty(STDOUT_FILENO)) {
        print_escaped(stdout, json, 0x7f); /* those are only in strings */
    } else {
        fputs(json, stdout);
    }
    fputs(text_ends(json, "\n") ? "" : "\n", stdout);
    print_to(STDERR_FILENO);
    buf_wipe(&valid);
}

struct json_writer *result_start(struct result *r, const char *const *pairs)
{
    r->text = (struct buf){0};
    r->writer = json_write_start(&r->text);
    if (pairs != NULL) {
        cli_write_texts(&r->writer, pairs);
    }
    return &r->writer;
}

void result_members(struct json_writer *w, const struct json_node *object,
                    const char *except)
{
    for (const struct json_node *m = object != NULL ? object->first : NULL;
         m != NULL; m = m->next) {
        if (m->name != NULL &&
            (except == NULL || strcmp(m->name, except) != 0)) {
            json_write_raw(w, m->name, "%.*s", (int)m->raw_len, m->raw);
        }
    }
}

void result_etag(struct json_writer *w, const char *etag)
{
    if (etag != NULL) {
        etag += *etag == '"';
        json_write_textf(w, "etag", "%.*s", (int)strcspn(etag, "\""), etag);
    }
}

void result_finish(struct result *r, bool json)
{
    json_write_finish(&r->writer);
    if (json) {
        result_line((const char *)r->text.data);
    }
    buf_wipe(&r->text);
}

bool result_texts(bool json, const char *const *pairs)
{
    struct result r;

    result_start(&r, pairs);
    result_finish(&r, json);
    return !json;
}
