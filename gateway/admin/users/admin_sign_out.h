/* admin_sign_out.h: signs a person out by a name that an operator knows.
 *
 * Threads: a worker.
 */
#ifndef GODWIT_GATEWAY_ADMIN_SIGN_OUT_H
#define GODWIT_GATEWAY_ADMIN_SIGN_OUT_H

struct err;
struct record_row;
struct request;

/* Signs out everybody of the provider @p who has the @name (sign_out.h). That
 * can be several subjects, because Entra gives a person one for each
 * application. Returns ERR_NOT_FOUND if nobody is known by that name. */
[[nodiscard]] int admin_sign_out(struct request *r, const struct record_row *p,
                                 const char *name, struct err *err);

#endif
