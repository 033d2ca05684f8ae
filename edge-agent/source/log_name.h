/* log_name.h: says what a file's name has to do with a log.
 *
 * Threads: any; it is pure.
 */
#ifndef GODWIT_EDGE_LOG_NAME_H
#define GODWIT_EDGE_LOG_NAME_H

#include <stdbool.h>

enum log_name {
    NAME_OTHER,
    NAME_NEIGHBOUR,  /* cam2-DATE.log, if the log's own name begins with cam1 */
    NAME_RENUMBERED, /* the model with another count or date */
    NAME_INFIXED,    /* app-2.log beside app.log, which may be another log */
    NAME_SERIES,     /* the same, and the model is formed alike */
    NAME_SUFFIXED    /* app.log.1 or app.log-20261225 */
};

/* @base is the log's name in the file's folder, and @own the name to which its
 * links lead. @model is the name that a file of the log has got, or "". */
enum log_name log_name_classify(const char *name, const char *base,
                                const char *own, const char *model);
/* Returns true if @name differs from @model only in numbers that may all count
 * rotations, as a date and an index do. A camera's number may be among them. */
bool log_name_may_count_on(const char *name, const char *own,
                           const char *model);
/* Returns true if both have a date in the same part of the name @own. */
bool log_name_is_dated_alike(const char *name, const char *own,
                             const char *model);
/* Returns false if a rotation that has made @model cannot make @name. */
bool log_name_may_follow(const char *name, const char *own, const char *model);

#endif
