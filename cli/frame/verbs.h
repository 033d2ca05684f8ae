/* verbs.h: the subcommands of a command, as its usage line names them.
 *
 * A usage line has forms, separated by " | ". The subcommands of a form are the
 * words in lower case at its start, such as "target add|rm" in "target add|rm
 * NAME". Whatever follows them is the user's, and is never taken for a verb.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_VERBS_H
#define GODWIT_CLI_VERBS_H

#include <stdbool.h>
#include <stddef.h>

struct err;

#define VERBS_MAX 32 /* in one place of one command */
#define VERB_SIZE 16

struct verbs {
    char words[VERBS_MAX][VERB_SIZE];
    size_t count;
    bool or_name; /* a word of the user's choice may stand there instead */
};

/* Adds to @out the subcommands that @usage, which may be NULL, has after the
 * @count words in @before. */
void verbs_after(const char *usage, char *const *before, int count,
                 struct verbs *out);

/* Returns true if some form of @usage has the word @verb. */
bool verbs_has(const char *usage, const char *verb);

/* Returns "list" for "ls", "ls" for "list", and likewise for rm and remove, and
 * for add and create. Returns NULL for any other word. */
const char *verbs_twin(const char *word);

/* Replaces each subcommand among the @count @words by its twin, if @usage and
 * @unlisted have only that one. Returns ERR_BAD_INPUT, with a suggestion, for a
 * word that looks like a misspelt subcommand. It leaves other unknown words for
 * the command to refuse. */
int verbs_respell(const char *usage, const char *unlisted, char **words,
                  int count, struct err *err);

#endif
