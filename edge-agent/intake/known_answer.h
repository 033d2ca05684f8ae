/* known_answer.h: tests the cryptographic library before anything is sealed.
 *
 * A library that computes wrongly may still agree with itself. The agent would
 * then confirm and deliver objects that nobody can open.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_KNOWN_ANSWER_H
#define GODWIT_EDGE_KNOWN_ANSWER_H

#include "crypto/prim.h"

struct err;

/* Returns ERR_MISMATCH unless sealing and opening give the known results. */
int known_answer_check(enum prim_algorithm algorithm, struct err *err);

#endif
