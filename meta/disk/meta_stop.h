/* meta_stop.h: stops the process after a fatal error of the catalogue.
 *
 * If a log write fails or the database cannot apply an entry, the server cannot
 * give correct answers. It logs why and exits; the next start replays the log.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_STOP_H
#define GODWIT_META_META_STOP_H

#define META_STOP_EXIT 70 /* EX_SOFTWARE of sysexits.h */

/* Logs "<what>: <text>" as an error and exits at once. */
_Noreturn void meta_stop(const char *what, const char *text);

#endif
