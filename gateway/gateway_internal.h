/* gateway_internal.h: the gateway, as all of its rooms see it.
 *
 * Threads: written at start and stop; read by all between.
 */
#ifndef GODWIT_GATEWAY_GATEWAY_INTERNAL_H
#define GODWIT_GATEWAY_GATEWAY_INTERNAL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gateway/gateway.h"
#include "store/store.h"

struct http;
struct job;
struct live_hub;
struct signin;
struct sigv4_keys;
struct tls_auto;
struct tls_files;
struct watches;

struct gateway {
    struct store *store;
    const char *domain; /* "" when virtual-host style is off */
    char *endpoint, *admin_endpoint;
    char control_secret[48];
    struct sigv4_keys *keys;
    struct signin *signin;
    struct job *control; /* keeps DATA/control */
    struct http *http;
    struct watches *watches;
    struct live_hub *live;
    struct tls_auto *tls;        /* NULL: not --tls auto */
    struct tls_files *tls_files; /* NULL: no --tls-cert */
    atomic_uint streams;         /* replies from drives: sets window sizes */
    atomic_uint slow_uploads;    /* they share the memory for stashes */
    atomic_uint chunk_jobs;      /* large chunks that were given to workers */
    /* When those were last so many that the workers needed no more. */
    atomic_uint_least64_t chunk_jobs_enough_ms;
    atomic_uint_least64_t small_bytes; /* bundle_saving of inline uploads */
};

/* Is S3 served by TLS? */
bool gateway_is_https(const struct gateway *g);
/* Tells those who follow readings that @key was deleted. It never blocks. */
void gateway_tell_deletion(struct gateway *g, const char *bucket,
                           const char *key);

/* The access key by which local commands sign (DATA/control). */
#define CONTROL_KEY "GWCONTROL"

#define CONSOLE_PATH "/-/console"

#endif
