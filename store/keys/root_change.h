/* root_change.h: rotates the root key, in three steps.
 *
 *   1. The new key is sent to every server that has root keys, so all of them
 *      must be up. Nothing is wrapped by the new key yet.
 *   2. One command (COMMAND_ROOT_KEY) wraps all master keys with the new key.
 *      The catalogue refuses it if a server has joined or another rotation has
 *      happened meanwhile.
 *   3. Each server removes the old key from DATA/master.key once it has applied
 *      that command. It also overwrites the old wrapped keys in its catalogue,
 *      so that the files keep no trace of them (meta/space/meta_wipe.c).
 *
 * A crash between two steps does no harm, because the server then has both
 * keys, and the catalogue says which one is current. Every rotation draws its
 * own key: an unused one in the file may have encrypted a later backup. Each
 * wrapped master key records which root key wrapped it, so the catalogue
 * refuses a master key from a server that missed the rotation.
 *
 * The steps are the same for every key source (store/keys/root_source.h). But
 * if the source is not DATA/master.key, the operator must add the new key and
 * remove the old one by hand.
 *
 * A rotation replaces the root key itself, because that also changes the
 * derived keys for sessions, receipts and the audit log. Anyone who had
 * the old root key can then no longer sign. Encrypting DATA/master.key with an
 * outer key and rotating only the outer key would not achieve this.
 *
 * If no server has the root key any more, root_replace_lost takes the same
 * steps, but cannot wrap the master keys again. It keeps them as they are, and
 * adds new versions for new objects.
 *
 * Threads: any; functions that block say so.
 */
#ifndef GODWIT_STORE_ROOT_CHANGE_H
#define GODWIT_STORE_ROOT_CHANGE_H

#include <stdint.h>

struct command_actor;
struct buf;
struct err;
struct store;

/* Rotates the root key: sends the new key to all servers, and wraps the master
 * keys with it (steps 1 and 2 above). It blocks. Returns ERR_PRECONDITION if
 * the new key is missing from the key source of some server, and
 * ERR_UNAVAILABLE if a server does not answer. */
int root_change(struct store *store, const struct command_actor *by,
                struct err *err);
/* Accepts a new root key on this server (step 1 above). @keys holds the new
 * key, followed by the current one. @arg is the struct store. */
int root_change_take(void *arg, const uint8_t *keys, struct err *err);
/* Returns ERR_PRECONDITION, or another error, unless root_replace_lost may be
 * called: all servers must answer, and none may have the root key. It blocks.
 */
int root_may_replace_lost(struct store *store, struct err *err);
/* Makes a new root key in place of a lost one, and stores it in DATA/master.key
 * of every server. What the lost key protects stays unreadable. It blocks. */
int root_replace_lost(struct store *store, const struct command_actor *by,
                      struct err *err);
/* Writes the root keys to DATA/master.key again, on every server that keeps
 * them there. Returns ERR_PRECONDITION if this server does not, or if a file
 * holds another key. It blocks. */
int root_save(struct store *store, struct err *err);
/* Lets the other servers of the cluster ask this one about root keys, and
 * about the shares of them on its drives, which @list_shares appends. */
void root_change_serve(struct store *store,
                       void (*list_shares)(void *store, struct buf *list));
/* Removes the old root key from DATA/master.key if a rotation has made it
 * unnecessary (step 3 above). */
void root_change_end(struct store *store);

#endif
