/* owner_id.h: canonical user ids, by which S3 names owners and grantees.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_OWNER_ID_H
#define GODWIT_STORE_OWNER_ID_H

/* Computes the canonical user id of @name, which is its SHA-256 in hex. */
void owner_id(const char *name, char out[65]);

#endif
