/* admin_query.h: keeps a change from doing more than its query says.
 *
 * The admin API ignores parameters that it does not know. That is harmless
 * unless a parameter was meant to narrow the change or to prevent it.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_ADMIN_QUERY_H
#define GODWIT_GATEWAY_ADMIN_QUERY_H

struct err;
struct request;

/* Returns ERR_BAD_INPUT if the switch @name is on only in another spelling. */
int admin_query_check_switch(const struct request *r, const char *name,
                             struct err *err);

/* Returns ERR_BAD_INPUT if a change asks for a dry run that its route would not
 * make. */
int admin_query_check_dry_run(const struct request *r, struct err *err);

/* Returns ERR_BAD_INPUT if one of @names, which NULL ends, is given with two
 * values or only in another spelling, such as "versionId" for "version". */
int admin_query_check_selection(const struct request *r,
                                const char *const *names, struct err *err);

#endif
