/* link.h: makes presigned links.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_LINK_H
#define GODWIT_CLI_LINK_H

#include <stdint.h>

struct credentials;
struct http_endpoint;

#define CLI_PROXY_ADDRESS "127.0.0.1:9070" /* of `godwit proxy`, by default */

struct link {
    const char *method, *bucket, *key;
    const char *version; /* or NULL */
    uint64_t now_ms, expires_ms;
};

/* Returns the URL, which the caller frees. */
char *link_sign(const struct link *l, const struct http_endpoint *e,
                const struct credentials *keys);

#endif
