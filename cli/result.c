#include "cli/result.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/answer.h"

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

/* It goes through stdout, where main looks for failed writes. */
void result_line(const char *json)
{
    print_to(output);
    printf("%s%s", json, text_ends(json, "\n") ? "" : "\n");
    print_to(STDERR_FILENO);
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
