/* slips.h: refuses a command line on which a slip has turned into a name.
 *
 * A command that takes many names would act on the others, and without the
 * option that was meant, before it failed at that one.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_SLIPS_H
#define GODWIT_CLI_SLIPS_H

struct cli_command;
struct err;

/* Checks the @count @words after the command's name, with their options. It
 * refuses an option with a long dash, and a switch whose value is a word of its
 * own. The name of a file that exists is no slip, nor is a word after "--". */
int slips_check_options(const struct cli_command *c, char *const *words,
                        int count, struct err *err);

/* Checks the @count @names of what is to be removed. They may lack s3://, but a
 * space in an unquoted key must not make a bucket of its second half. */
int slips_check_removed(char *const *names, int count, struct err *err);

#endif
