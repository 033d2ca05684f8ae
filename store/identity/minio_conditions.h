/* minio_conditions.h: translates the conditions and variables of MinIO's
 * policies. Operators and keys that MinIO does not have keep their meaning.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_CONDITIONS_H
#define GODWIT_STORE_MINIO_CONDITIONS_H

#include <stdbool.h>

struct err;
struct json_node;

/* The statement in which a condition stands. */
struct minio_setting {
    bool anonymous;  /* it is in a bucket policy */
    unsigned traits; /* of all its actions: enum minio_trait */
};

/* Sets *@out to the operator that tests @key in Godwit as the operator @op
 * does in MinIO. @key is a member of that operator's object. The caller frees
 * *@out. Returns ERR_BAD_INPUT, with the reason, if there is no such
 * operator. */
int minio_conditions_operator(const struct minio_setting *in, const char *op,
                              const struct json_node *key, char **out,
                              struct err *err);

/* Returns ERR_BAD_INPUT if a variable in @text has another value in Godwit. */
int minio_conditions_variables(const struct minio_setting *in, const char *text,
                               struct err *err);

#endif
