#include "cli/frame/warnings.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "cli/frame/cli.h"
#include "cli/frame/progress.h"

#define SHOWN_BYTES_MAX                                  \
    (64 << 10) /* beyond this, a warning may be repeated \
                */

static pthread_mutex_t showing = PTHREAD_MUTEX_INITIALIZER;
static struct buf shown; /* each text ends with a NUL */
static struct buf *collected;

/* @command is NULL if the line does not name it. */
static void print(const char *command, const char *format, va_list args)
{
    struct buf line = {0};

    if (command != NULL) {
        buf_printf(&line, "godwit %s: ", command);
    }
    buf_str(&line, "warning: ");
    buf_vprintf(&line, format, args);
    cli_mask_controls((char *)line.data);
    flockfile(stdout);
    fflush(stdout);
    progress_hide();
    fprintf(stderr, "%s\n", (const char *)line.data);
    funlockfile(stdout);
    buf_free(&line);
}

void warnings_print(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print(NULL, format, args);
    va_end(args);
}

void warnings_print_as(const char *command, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print(command, format, args);
    va_end(args);
}

static bool was_shown(const char *text)
{
    const char *all = (const char *)shown.data;

    for (size_t at = 0; at < shown.len; at += strlen(all + at) + 1) {
        if (strcmp(all + at, text) == 0) {
            return true;
        }
    }
    return false;
}

static void show_once(const char *text)
{
    if (text[0] == '\0' || was_shown(text)) {
        return;
    }
    if (collected != NULL) {
        buf_printf(collected, "%s\n", text);
        return;
    }
    if (shown.len < SHOWN_BYTES_MAX) {
        buf_append(&shown, text, strlen(text) + 1);
    }
    progress_wipe();
    warnings_print("%s", text);
}

void warnings_show(const char *text)
{
    pthread_mutex_lock(&showing);
    show_once(text);
    pthread_mutex_unlock(&showing);
}

void warnings_show_lines(const struct buf *lines)
{
    char *copy = mem_strdup(lines->len > 0 ? (const char *)lines->data : "");

    for (char *rest = copy; rest != NULL;) {
        warnings_show(strsep(&rest, "\n"));
    }
    free(copy);
}

void warnings_show_answer(const struct json_node *root)
{
    warnings_show(json_text_or(root, "name_warning", ""));
    JSON_EACH (notice, root, "notices") {
        warnings_show(json_text_or(notice, "", ""));
    }
}

void warnings_collect(struct buf *lines)
{
    collected = lines;
}
