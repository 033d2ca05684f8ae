/* replace_turn.h: lets one server at a time replace a copy of the catalogue
 * that a majority contradicts.
 *
 * Each server grants the *turn* to one server, for a limited time. Whoever has
 * it from a majority may go on, and renews it meanwhile. Nobody has the turn
 * while a server says that its copy is damaged, because that one is being
 * replaced already.
 *
 * Threads: any; calls block.
 */
#ifndef GODWIT_STORE_REPLACE_TURN_H
#define GODWIT_STORE_REPLACE_TURN_H

#include <stdbool.h>
#include <stdint.h>

struct store;
struct topic;

#define REPLACE_TURN_MS 60000 /* after the last renewal */
#define REPLACE_TURN_RENEW_MS 5000

/* Serve it with the struct store. */
extern const struct topic replace_turn_topic;

/* Asks all servers for the turn, or renews it. Returns true if this server has
 * it. Call replace_turn_end in either case. */
bool replace_turn_ask(struct store *store);
void replace_turn_end(struct store *store);

/* One server's side of it. *@turn starts as 0. Grants the turn to @server, or
 * with @ends takes it back. Returns false if another server has it. */
bool replace_turn_grant(_Atomic uint64_t *turn, uint16_t server, bool ends,
                        uint64_t now_ms);

#endif
