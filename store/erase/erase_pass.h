/* erase_pass.h: erases what one request can erase now.
 *
 * The first pass resolves the request's selector (erase_walk.h). Later ones
 * look only at the versions that it had to keep, and write nothing unless one
 * of those has changed. A pass that erases some versions and must keep others
 * ends with an interim receipt.
 *
 * Threads: the job's.
 */
#ifndef GODWIT_STORE_ERASE_PASS_H
#define GODWIT_STORE_ERASE_PASS_H

struct err;
struct job;
struct meta;
struct meta_erase;
struct metric;
struct store;

/* Adds the versions that it proposes to @selected. After an error or a crash,
 * the next pass goes on. Returns ERR_BUSY if the @job must stop. */
int erase_pass(struct store *store, struct job *job, struct metric *selected,
               const struct meta_erase *erase, struct err *err);
/* Returns the flags that each ERASE_SOME of @erase has. */
unsigned erase_pass_flags(const struct meta *m, const struct meta_erase *erase);

#endif
