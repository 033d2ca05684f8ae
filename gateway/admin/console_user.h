/* console_user.h: what the console shows to the user who is signed in.
 *
 * The requests must be signed, but need no permission: they tell users only
 * what they are allowed to use.
 *
 * Threads: as request.h. The handlers run on a worker, after s3_authenticate,
 * and finish the request.
 */
#ifndef GODWIT_GATEWAY_CONSOLE_USER_H
#define GODWIT_GATEWAY_CONSOLE_USER_H

struct request;

/* GET /-/console/buckets[?bucket=NAME]: the buckets that the user owns or may
 * list, their usage, whether they are public, and whether the user could delete
 * them. ListBuckets cannot serve here: as on AWS, it needs s3:ListAllMyBuckets
 * and shows only an account's own buckets. */
void console_show_buckets(struct request *r);

/* GET /-/console/principal?bucket=NAME&name=USER: the "arn" of a user, for
 * those who may put that bucket's policy. An unknown or ambiguous name is an
 * error. */
void console_show_principal(struct request *r);

/* GET /-/console/warnings: the "notices" about switching on each setting that
 * the query names: versioning, object-lock, public-read, public, and
 * compliance=N with unit=Days or Years. */
void console_show_warnings(struct request *r);

#endif
