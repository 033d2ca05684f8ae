#include "cli/frame/outcome.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/progress.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"

/* Keeps other threads' lines out, and wipes the line of progress.h. */
static void begin_line(void)
{
    flockfile(stdout);
    if (isatty(STDOUT_FILENO) == 1 && isatty(STDERR_FILENO) == 1) {
        fputs("\r\033[K", stderr);
    }
}

struct json_writer outcome_json_start(const struct outcome *o,
                                      const char *action, struct buf *line)
{
    struct json_writer w = json_write_start(line);

    json_write_text(&w, "action", action);
    if (o->dry_run) {
        json_write_bool(&w, "dry_run", true);
    }
    return w;
}

void outcome_json_print(struct json_writer *w)
{
    struct buf *line = w->out;

    json_write_finish(w);
    if (!text_utf8(line->data, line->len)) { /* a file's name need not be */
        for (size_t i = 0; i < line->len; i++) {
            line->data[i] = line->data[i] < 0x80 ? line->data[i] : '?';
        }
    }
    begin_line();
    result_line((const char *)line->data);
    funlockfile(stdout);
    buf_free(line);
}

/* Prints "ACTION FIRST JOINT SECOND"; @second may be NULL. */
static void print_text(const struct outcome *o, const char *action,
                       const char *first, const char *joint, const char *second)
{
    if (!o->verbose && !o->dry_run) {
        return;
    }
    begin_line();
    printf("%s%s ", o->dry_run ? "would " : "", action);
    cli_print_name(first);
    if (second != NULL) {
        printf(" %s ", joint);
        cli_print_name(second);
    }
    putchar('\n');
    funlockfile(stdout);
}

void outcome_copied(struct outcome *o, const char *action, const char *source,
                    const char *target, const uint64_t *bytes)
{
    o->copied++;
    if (o->json) {
        struct buf line = {0};
        struct json_writer w = outcome_json_start(o, action, &line);
        json_write_text(&w, "source", source);
        json_write_text(&w, "target", target);
        if (bytes != NULL) {
            json_write_u64(&w, "bytes", *bytes);
        }
        outcome_json_print(&w);
    } else {
        print_text(o, action, source, "to", target);
    }
}

void outcome_deleted(struct outcome *o, const char *bucket, const char *name,
                     const char *version)
{
    char *target = bucket == NULL ? mem_strdup(name)
                                  : mem_printf("s3://%s%s%s", bucket,
                                               *name != '\0' ? "/" : "", name);

    o->deleted++;
    if (o->json) {
        struct buf line = {0};
        struct json_writer w = outcome_json_start(o, "delete", &line);
        json_write_text(&w, "target", target);
        if (version != NULL) {
            json_write_text(&w, "version", version);
        }
        outcome_json_print(&w);
    } else {
        print_text(o, "delete", target, "version", version);
    }
    free(target);
}

int outcome_json_error(bool json, int rc, const struct err *err)
{
    if (json && rc != 0) {
        struct buf line = {0};
        struct json_writer w = json_write_start(&line);
        json_write_text(&w, "action", "error");
        json_write_text(&w, "error", err->text);
        outcome_json_print(&w);
    }
    return rc;
}

int outcome_failed(struct outcome *o, int rc, const struct err *err)
{
    int code;

    o->failed++;
    outcome_json_error(o->json, rc, err);
    flockfile(stdout);
    progress_hide();
    code = cli_fail(o->command, rc, err);
    funlockfile(stdout);
    return code;
}

void outcome_warn(const struct outcome *o, const char *format, ...)
{
    struct err says;
    va_list args;

    va_start(args, format);
    vsnprintf(says.text, sizeof says.text, format, args);
    va_end(args);
    begin_line();
    warnings_print_as(o->command->name, "%s", says.text);
    funlockfile(stdout);
}
