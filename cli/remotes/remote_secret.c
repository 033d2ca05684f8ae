#include "cli/remotes/remote_secret.h"

#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"

#define SECRET_MAX 4096

static int ask_secret(struct buf *out, struct err *err)
{
    char line[SECRET_MAX] = "";
    struct termios before, quiet;
    bool terminal = tcgetattr(STDIN_FILENO, &before) == 0;
    int rc = 0;

    if (terminal) {
        quiet = before;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet);
        fputs("secret key: ", stderr);
    }
    if (fgets(line, sizeof line, stdin) == nullptr || ferror(stdin)) {
        rc = ferror(stdin) ? err_errno(err, "standard input") : 0;
    } else {
        line[strcspn(line, "\r\n")] = '\0';
        buf_str(out, line);
    }
    if (terminal) {
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
        fputc('\n', stderr);
    }
    mem_wipe(line, sizeof line);
    if (rc != 0) {
        return rc;
    }
    return out->len > 0 ? 0
                        : err_set(err, ERR_BAD_INPUT, "no secret was given");
}

int remote_secret_read(const char *file, struct buf *out, struct err *err)
{
    int rc = file != NULL ? text_file_value(file, SECRET_MAX, out, err)
                          : ask_secret(out, err);

    buf_char(out, '\0');
    return rc;
}
