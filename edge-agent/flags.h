/* flags.h: turns the texts of the agent's flags into values.
 *
 * Each function returns ERR_BAD_INPUT with the flag's name for an invalid text.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_FLAGS_H
#define GODWIT_EDGE_FLAGS_H

#include "edge-agent/intake/intake.h"

struct agent_config;

/* Fills @c from the flags and from the file of --config, as config_args does.
 * The caller frees @c, also after an error. */
int flags_read(struct agent_config *c, int argc, char **argv, int *rest,
               struct err *err);
int flags_when_full(const char *text, enum spool_full *out, struct err *err);
int flags_cipher(const char *text, enum prim_algorithm *out, struct err *err);
/* @out borrows @recipients, which has room for INTAKE_RECIPIENTS_MAX. */
int flags_intake(const struct agent_config *c, bool names,
                 struct seal_recipient *recipients, struct intake_options *out,
                 struct err *err);
/* Reads --token-file, unless @path is NULL. The caller frees *@out. */
int flags_token(const char *path, char **out, struct err *err);

#endif
