/* admin_input.h: the values of a request to the admin API.
 *
 * When a handler runs, its request fits the route's row (admin_row.h), so
 * nothing here can fail. Each function CHECKs that the row declares @name with
 * the type that it returns. Texts and nodes belong to the request.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_ADMIN_INPUT_H
#define GODWIT_GATEWAY_ADMIN_INPUT_H

#include <stdint.h>

struct admin_row;
struct json_node;
struct request;

/* Returns the row of the request's route, which is one of ADMIN_ROUTES. */
const struct admin_row *admin_input_row(const struct request *r);

/* ---- parameters ---- */

/* Returns true if the text or number @name is there. */
bool admin_has(const struct request *r, const char *name);
/* Returns nullptr for a text that is missing. */
const char *admin_param(const struct request *r, const char *name);
/* Returns "" for a text that is missing. */
const char *admin_param_text(const struct request *r, const char *name);
/* Returns the row's default for a number that is missing. */
uint64_t admin_number(const struct request *r, const char *name);
uint64_t admin_number_or(const struct request *r, const char *name,
                         uint64_t otherwise);
/* Authorization may call this before the request is validated. A value that is
 * no boolean is then off, and the request is refused later. */
bool admin_boolean(const struct request *r, const char *name);

/* ---- members of the body; one that is null counts as missing ---- */

/* Returns a member of any type, or nullptr. */
const struct json_node *admin_member(const struct request *r, const char *name);
const char *admin_member_text(const struct request *r, const char *name,
                              const char *otherwise);
/* Returns the row's default for a number that is missing. */
uint64_t admin_member_number(const struct request *r, const char *name);
bool admin_member_boolean(const struct request *r, const char *name);

#endif
