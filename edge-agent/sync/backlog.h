/* backlog.h: the objects that a device holds when it is enrolled for another
 * bucket or prefix.
 *
 * The cluster would deny them under their old names. So an enrolment stops
 * until the owner says whether they move to the new place or are given up. A
 * place is "BUCKET/PREFIX".
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_BACKLOG_H
#define GODWIT_EDGE_BACKLOG_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct device_id;
struct err;
struct spool;

/* At the local interface, this bucket stands for the device's place. Objects
 * that arrive before there is one keep such a relative name in the spool. */
#define BACKLOG_OWN_PLACE "this-device/"

/* Returns true if @key is relative to @place. None is if the real bucket has
 * that name. */
bool backlog_is_relative(const char *place, const char *key, size_t len);

enum backlog_fate { BACKLOG_ASK, BACKLOG_MOVE, BACKLOG_DROP };

/* As the origin of a move, this keeps the old buckets in the new keys. */
#define BACKLOG_WHOLE_NAMES "/"

/* Appends the name of @key in the place @to: without @from, or without its
 * bucket if it is not below @from. Returns false, with nothing appended, if it
 * is below @to already, or if @to is NULL. */
bool backlog_rename(const char *from, const char *to, const char *key,
                    size_t len, struct buf *out);

/* Returns the longest place of those that @id had before it changed hands, if
 * @key is below any, and otherwise NULL. */
[[nodiscard]] const char *backlog_former_place(const struct device_id *id,
                                               const char *key, size_t len);
/* Returns the device's own --prefix @given, which may have been written for
 * such a place, as it is below the present @prefix. Returns NULL if it is below
 * none of them. The caller frees it. */
[[nodiscard]] char *backlog_own_prefix(const struct device_id *id,
                                       const char *prefix, const char *given);

/* Returns true, and warns, if a move from @from to @to would give one name to
 * objects of different buckets in @s. It must then keep their whole names. */
bool backlog_would_collide(struct spool *s, const char *from, const char *to);

/* Returns true if @place is not NULL, and @key is neither below it nor
 * relative. */
bool backlog_is_outside(const char *place, const char *key, size_t len);

/* Opens the spool in @data for reading, and calls @visit with it, unless there
 * is none. Errors are those of spool_open. */
int backlog_inspect(const char *data, void (*visit)(struct spool *s, void *arg),
                    void *arg, struct err *err);

/* Looks at the spool in @data before the identity @next replaces the present
 * one, and notes a move or a drop, and the time of a handover, in @next.
 * Returns ERR_PRECONDITION if objects need a decision that @fate does not make,
 * if a moved key would be too long, or if objects from before a handover would
 * reach another owner. */
int backlog_judge(const char *data, enum backlog_fate fate,
                  struct device_id *next, struct err *err);

#endif
