/* s3_router.h: which operation a request is, and which names are names.
 *
 * Pure functions. A request is an operation by its method, whether it names a
 * bucket and a key, and its sub-resource: the one query parameter that changes
 * what is meant (?acl, ?uploads). A sub-resource that S3 has and we have not is
 * refused by name, never taken for the plain operation. So is a write with an
 * unknown parameter without a value, unless it shows its operation otherwise.
 *
 * Source: AWS S3 API Reference, operations; "General purpose bucket naming
 * rules"; "Naming Amazon S3 objects"; "Virtual hosting of general purpose
 * buckets".
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_S3_ROUTER_H
#define GODWIT_GATEWAY_S3_ROUTER_H

#include <stdbool.h>
#include <stddef.h>

#include "gateway/http/s3_ops.h"
#include "meta/command/command.h"
#include "store/documents/s3_error.h"

struct config_list;
struct request_param;

#define S3_ROUTE_SHORT_PATH                                                  \
    "the path lacks a bucket or key that this operation needs. If the host " \
    "names the bucket, set the client to path style, or start the server "   \
    "with --domain"

struct s3_route_input {
    const char *method;
    bool has_bucket;
    bool has_key;
    bool has_copy_source; /* x-amz-copy-source */
    const struct request_param *params;
    size_t param_count;
};

/* The operation, or S3_OP_NONE with the error in *@refusal and one sentence in
 * *@why (NULL: the table's message; static). */
enum s3_op s3_route(const struct s3_route_input *in, enum s3_error *refusal,
                    const char **why);

/* Some operations differ from ours only by the service that they are signed
 * for. Returns the sentence that refuses a request with this Authorization
 * header (which may be NULL), or NULL. */
const char *s3_route_absent_service(const char *authorization);

/* The sub-resource names that the router knows; NULL past the last. */
const char *s3_subresource(size_t i);

/* Finds the name in the value of --domain or --website-domain, without a port
 * or a dot at either end. Returns its start within @option, and sets *@len. */
const char *s3_domain_name(const char *option, size_t *len);

/* The bucket that a Host header (with or without a port) names in front of
 * ".@domain", in lower case; false when it names none, or more than a bucket's
 * name can hold. The name need not be a valid one. */
bool s3_host_bucket(const char *host, const char *domain,
                    char bucket[META_BUCKET_MAX + 1]);

/* Is the host that of a website: one of @names, or a name in front of one? When
 * it also ends in @domain, that of S3, the longer one decides. Gives the bucket
 * in lower case: the whole host, or what stands in front; "" when no bucket can
 * have such a name. */
bool s3_host_website(const char *host, const struct config_list *names,
                     const char *domain, char bucket[META_BUCKET_MAX + 1]);

#endif
