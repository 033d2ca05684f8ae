/* log_tally.h: which messages this process has logged, how often and when.
 *
 * A message is a constant text, whereas the fields of a log line may name
 * objects and people. So a bug report can have the tally, but not the log.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_LOG_TALLY_H
#define GODWIT_BASE_LOG_TALLY_H

struct json_writer;

/* More than a server usually logs. A further message replaces the one that was
 * logged longest ago. */
#define LOG_TALLY_MAX 128

/* Both texts are kept, so they must be constants. */
void log_tally_add(const char *level, const char *msg);
/* Writes the array @name, in the order in which each was last logged. */
void log_tally_json(struct json_writer *w, const char *name);

#endif
