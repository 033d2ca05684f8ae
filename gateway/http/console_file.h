/* console_file.h: the files of console/, which the program has in itself.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_CONSOLE_FILE_H
#define GODWIT_GATEWAY_CONSOLE_FILE_H

struct request;

/* Replies with the file @name, such as "live/main.js", or with 304. Returns
 * false, and makes no reply, if there is no such file. */
[[nodiscard]] bool console_file_reply(struct request *r, const char *name);
/* Adds the headers that keep other sites and injected text out of a page. */
void console_file_protect(struct request *r);

#endif
