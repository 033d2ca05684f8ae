/* erase_copies.h: what godwit erase and godwit receipt say of the versions that
 * shared their data with a copy.
 *
 * A version is marked when it is erased, and the same request may then erase
 * the copy. The words say so only if the catalogue has recorded it.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_ERASE_COPIES_H
#define GODWIT_CLI_ERASE_COPIES_H

struct json_node;

#define ERASE_COPIES_MARK "shared with a copy" /* how a version was erased */

/* Continues the line of the erasure @e. */
void erase_copies_print(const struct json_node *e);
/* Both take the @answer about what one erasure has left. The first returns true
 * if a copy may still have its data, and the second writes to standard error.
 */
bool erase_copies_remain(const struct json_node *answer);
void erase_copies_warn(const struct json_node *answer);
/* Prints the lines for a @receipt. */
void erase_copies_print_receipt(const struct json_node *receipt);

#endif
