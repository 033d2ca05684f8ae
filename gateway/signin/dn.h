/* dn.h: gives all spellings of a distinguished name (DN) one form.
 *
 * Spellings may differ in case, also beyond ASCII, in blanks, in escapes, in
 * the names of attribute types, in the order within a multi-valued part, and in
 * Unicode's composed and decomposed letters.
 *
 * Source: RFC 4514 (DNs as text), RFC 4518 (preparing strings).
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_DN_H
#define GODWIT_GATEWAY_DN_H

#include <stddef.h>

#define DN_MAX 1000 /* bytes; it must fit into a rule */

/* Returns the canonical form, which the caller frees, or NULL if @dn is empty,
 * too long or not a DN. */
char *dn_canonical(const char *dn);
/* Returns one value in lower case, composed and with single blanks, or NULL if
 * it is not UTF-8. The caller frees it. */
char *dn_fold(const char *value, size_t len);

#endif
