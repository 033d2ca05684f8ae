/* watch_spare.h: the files in watched folders that must not be taken.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_SPARE_H
#define GODWIT_EDGE_WATCH_SPARE_H

#include <stdbool.h>

struct agent_config;
struct config_list;
struct err;
struct stat;
struct watch_tree;

/* Returns true if a writer will give the file another name when it is whole. */
bool watch_spare_is_temporary(const char *name);
/* Returns true if the name is that of a hidden or unfinished file. A file that
 * the agent has hidden is not spared, and sets *@delivered (watch_file_was). */
bool watch_spare_name(const char *name, const struct stat *st, bool *delivered);
/* Returns true for one of the files of --tail, which are in @followed. */
bool watch_spare_log(const struct config_list *followed, const struct stat *st);
/* Returns ERR_BAD_INPUT if one of the agent's own files would be taken. */
int watch_spare_own_files(const struct watch_tree *tree,
                          const struct agent_config *c, struct err *err);
/* Returns ERR_BAD_INPUT if one of those files is among the logs @followed. */
[[nodiscard]] int watch_spare_validate_logs(const struct config_list *followed,
                                            const struct agent_config *c,
                                            struct err *err);

#endif
