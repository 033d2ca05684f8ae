/* rules_json.h: reads a bucket's CORS or lifecycle rules in the JSON of AWS's
 * command line. That has the elements of S3's XML as members, and a list with a
 * name in the plural for each element that can be repeated.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_RULES_JSON_H
#define GODWIT_STORE_RULES_JSON_H

#include "store/documents/config_judge.h"

struct json_node;

struct rules_kind {
    const char *sub;  /* the sub-resource of S3 */
    const char *root; /* of the XML document */
    const char *list; /* the member that holds the rules */
    s3_config_judge *judge;
};
extern const struct rules_kind rules_json_lifecycle;

/* Writes the stored form of the object @n to the empty @out, or nothing if its
 * list is empty. Can return ERR_BAD_INPUT. */
int rules_json_read(const struct rules_kind *kind, const struct json_node *n,
                    struct buf *out, struct err *err);

#endif
