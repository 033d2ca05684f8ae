/* key_command.h: runs the shell command of --master-key-command.
 *
 * The command's text may hold a PIN or a token, so no message quotes any of it.
 * The command inherits the environment and the standard error of this process.
 *
 * Threads: any; the function blocks.
 */
#ifndef GODWIT_STORE_KEY_COMMAND_H
#define GODWIT_STORE_KEY_COMMAND_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct err;
struct root_keys;

/* What messages call the command. */
#define KEY_COMMAND_NAME "--master-key-command"

struct key_command {
    const char *text;
    /* The command gets no input and no terminal, so it cannot ask a person. If
     * it has to be killed, so are the processes that it has started. */
    bool unattended;
    uint64_t notice_ms;        /* after this time, the log names the wait */
    uint64_t timeout_ms;       /* 0 for no limit */
    const atomic_bool *cancel; /* ends the run when it is set; may be NULL */
};

/* Runs the command, and reads root keys from its output. Returns ERR_IO if it
 * fails or exceeds its time, ERR_CLOSED if the run was cancelled, or an error
 * of root_keys_parse. */
int key_command_run(const struct key_command *command, struct root_keys *out,
                    struct err *err);

#endif
