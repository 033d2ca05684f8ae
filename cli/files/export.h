/* export.h: copies every version of a person's objects into a folder.
 *
 * Files are numbered, because several versions share a key and not every key
 * can be a file's name. An index describes them, one JSON object on each line.
 * It is called index.jsonl only if nothing is missing (SUBJECT.md).
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_EXPORT_H
#define GODWIT_CLI_EXPORT_H

struct copy;
struct err;

/* Exports the versions below @prefix that belong to the subject of @c's
 * options. Returns ERR_EXISTS if @folder is not empty. */
int export_subject(const struct copy *c, const char *prefix, const char *folder,
                   struct err *err);

#endif
