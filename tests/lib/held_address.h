/* held_address.h: a loopback address that stays the test's own while no server
 * listens on it.
 *
 * The port of a server that listened on port 0 is free once it stops, so any
 * process may be given it before that server starts again.
 *
 * Threads: one.
 */
#ifndef GODWIT_TESTS_LIB_HELD_ADDRESS_H
#define GODWIT_TESTS_LIB_HELD_ADDRESS_H

/* Gives a new "127.0.0.1:PORT", which refuses connections until a server with
 * SO_REUSEADDR listens on it. The text and the port last until the program
 * ends. */
const char *held_address(void);

#endif
