/* level.h: says which level (base/feature.h) a command or a verb has.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_LEVEL_H
#define GODWIT_CLI_LEVEL_H

/* Returns a sentence with the level of @command, or of its @verb unless that is
 * NULL. It also names the verbs and parts below it that have another level. The
 * caller frees it. */
char *level_sentence(const char *command, const char *verb);

#endif
