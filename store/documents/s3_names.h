/* s3_names.h: which names buckets and objects may have.
 *
 * Source: AWS S3 User Guide, "General purpose bucket naming rules", "Naming
 * Amazon S3 objects".
 * Threads: any.
 */
#ifndef GODWIT_STORE_S3_NAMES_H
#define GODWIT_STORE_S3_NAMES_H

#include <stdbool.h>
#include <stddef.h>

/* Checks a name against AWS's rules for general purpose buckets. On failure
 * *@why is a static message. */
bool s3_bucket_name_valid(const char *name, const char **why);

/* Checks that a key is 1..META_KEY_MAX bytes of UTF-8 without NUL. On failure
 * *@why is a static message. */
bool s3_key_valid(const char *key, size_t len, const char **why);

#endif
