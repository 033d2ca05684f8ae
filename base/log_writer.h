/* log_writer.h: keeps a standard error that blocks from stopping the server.
 *
 * A thread writes the lines of log.h. Whoever logs still waits until the line
 * is written, so the last line before an exit is not lost. But once a line has
 * taken longer than LOG_WRITER_WAIT_MS, nobody waits until the thread has
 * caught up. Lines beyond LOG_WRITER_QUEUE_MAX are dropped, and a warning in
 * their place says how many.
 *
 * Threads: the main one, before there are others.
 */
#ifndef GODWIT_BASE_LOG_WRITER_H
#define GODWIT_BASE_LOG_WRITER_H

#include <stddef.h>

/* Well below the time after which other servers count this one as silent. */
#define LOG_WRITER_WAIT_MS 500
/* Some thousand lines, which is days of a healthy server's log. */
#define LOG_WRITER_QUEUE_MAX ((size_t)1 << 20)

/* Starts the thread, which runs until the process ends. Call it once. */
void log_writer_start(void);

#endif
