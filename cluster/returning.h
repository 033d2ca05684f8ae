/* returning.h: decides whether a server that lost its data folder may return
 * with its drives, and as which server.
 *
 * The drives hold nothing secret. They only say which server is meant, and the
 * join token is the authority. The server keeps its id, name, zone, roles and
 * drives, and gets a certificate of a new generation, which voids its old one.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLUSTER_RETURNING_H
#define GODWIT_CLUSTER_RETURNING_H

struct err;
struct join_answer;
struct join_question;
struct meta_registry;

/* Sets the server and the drives of @a. These are first the drive of each
 * folder of @q, and then the server's drives that have no folder. A folder
 * without a drive takes the place of a missing drive, or else is a new one.
 * Returns ERR_MISMATCH or ERR_VERSION with advice. The caller must still check
 * that the server is not running. */
int returning_judge(const struct meta_registry *r,
                    const struct join_question *q, struct join_answer *a,
                    struct err *err);

#endif
