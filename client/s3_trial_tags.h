/* s3_trial_tags.h: finds out whether a store refuses tags.
 *
 * Backblaze B2 and Cloudflare R2 refuse an upload that has tags. Other stores
 * take it and drop them, which only a request for the tags shows.
 *
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_S3_TRIAL_TAGS_H
#define GODWIT_CLIENT_S3_TRIAL_TAGS_H

#include <stdbool.h>

struct err;
struct s3_client;

/* Returns true if an upload may have failed because the store has no tags. That
 * is certain once the same upload succeeds without them. */
bool s3_trial_may_refuse_tags(int rc, const struct err *why);

/* Sets *@lacks if @bucket shows that it keeps no tags. It may begin uploads
 * below @prefix, and aborts them. After an error, nothing is known. */
int s3_trial_tags(struct s3_client *c, const char *bucket, const char *prefix,
                  bool *lacks, struct err *err);

#endif
