/* admin_switch.h: how the admin API reads true and false in a query.
 *
 * admin_switch_parse knows the words. Releases have three kinds of switches,
 * whose meanings programs rely on. All are off if they are missing.
 *
 *     value                 is_true        is_on   is_given
 *     true, 1               on             on      on
 *     false, 0, no, off     off            off     on, and a notice
 *     empty, or any other   off, a notice  on      on
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_ADMIN_SWITCH_H
#define GODWIT_GATEWAY_ADMIN_SWITCH_H

#include <stdbool.h>

struct request;

enum admin_switch {
    ADMIN_SWITCH_MISSING,
    ADMIN_SWITCH_FALSE,
    ADMIN_SWITCH_TRUE,
    ADMIN_SWITCH_OTHER,
};

/* Reads a parameter's @value, which may be NULL. Case does not matter. */
enum admin_switch admin_switch_parse(const char *value);

/* Reads a parameter that docs/openapi.yaml calls a boolean. */
bool admin_switch_is_true(struct request *r, const char *name);
/* Reads a switch that needs no value, and can destroy something if it is on. */
bool admin_switch_is_on(const struct request *r, const char *name);
/* Reads any other switch of a change that needs no value, such as "dry-run". */
bool admin_switch_is_given(struct request *r, const char *name);

#endif
