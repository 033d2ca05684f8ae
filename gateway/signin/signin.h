/* signin.h: what a server keeps for signing people in.
 *
 * Anybody can ask to sign in, and the request then waits for a provider on one
 * of the store's workers. So that a provider that hangs starves nothing else,
 * one provider may hold a quarter of the workers, and all together half.
 *
 * Threads: new and free from one thread; the rest from any worker.
 */
#ifndef GODWIT_GATEWAY_SIGNIN_H
#define GODWIT_GATEWAY_SIGNIN_H

struct buf;
struct directory_person;
struct err;
struct record_row;
struct signin;
struct store;

/* Also starts the job of recheck.h. */
struct signin *signin_new(struct store *store);
/* Call it after store_leave and before store_end. Accepts NULL. */
void signin_free(struct signin *s);

/* Append the names of the directories, and of the providers that the console
 * has a button for, to two lists (provider.h). They are cached. */
int signin_offers(struct signin *s, struct buf *directories,
                  struct buf *buttons, struct err *err);
/* Reads the provider @name if it is one of those, or returns ERR_NOT_FOUND.
 * Call record_row_free even after a failure. */
int signin_provider(struct signin *s, const char *name, struct record_row *out,
                    struct err *err);

/* Takes a place among those who wait for @p, or returns ERR_BUSY. After
 * success, signin_leave must follow. */
int signin_enter(struct signin *s, const struct record_row *p, struct err *err);
void signin_leave(struct signin *s, const struct record_row *p);

/* Takes a place, connects, and calls directory_find. With a NULL @login it only
 * connects. Call directory_person_free even after a failure. */
int signin_ask_directory(struct signin *s, const struct record_row *p,
                         const char *login, const char *password,
                         struct directory_person *out, struct err *err);

#endif
