/* local_s3.h: the S3-like way in, and what the command line asks.
 *
 *     PUT, GET, HEAD, DELETE /BUCKET/KEY
 *     the four requests of a multipart upload
 *     GET /BUCKET?list-type=2[&prefix][&delimiter][&max-keys]
 *                [&start-after][&continuation-token]
 *     GET /-/status, GET /-/metrics, POST /-/flush, GET /-/ready
 *     POST /-/trigger, with parameters or a JSON body (keep/trigger.h)
 *     GET /-/refused[?after=ID], GET /-/refused/ID
 *     DELETE /-/refused/ID|all|backlog
 *
 * One sees what is buffered, and with a cache gets what the cluster has. Bodies
 * may be aws-chunked. Trailers are refused, as is whatever else would be stored
 * otherwise than asked. Headers kept: Content-Type, x-amz-meta-*, and
 * those that S3 keeps, like Cache-Control;
 * x-godwit-class (0 to 9) gives the class. local_admit.c decides whose requests
 * are heard.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_LOCAL_S3_H
#define GODWIT_EDGE_LOCAL_S3_H

#include "edge-agent/intake/unspooled.h"

struct fetch;
struct http_handler;
struct intake;
struct json_writer;
struct keep;
struct local_s3;
struct loop;
struct sync;

#define LOCAL_S3_LIST_MAX 1000 /* S3: keys in a page */

struct local_s3_options {
    struct loop *loop;  /* kept */
    const char *token;  /* that requests over TCP need, or NULL. Kept. */
    bool guards_socket; /* so do all requests at the socket file */
    /* Writes the members that /-/status shows beside the spool. */
    void (*status)(void *arg, struct json_writer *w);
    struct sync *sync;        /* kept; NULL if the agent delivers nowhere */
    void (*flush)(void *arg); /* tells the sources that one begins */
    struct unspooled (*unspooled)(void *arg);
    struct keep *keep; /* kept; NULL unless the device is enrolled */
    bool (*is_write_only)(void *arg);
    struct fetch *fetch; /* what is not held comes from there; or NULL. Kept */
    /* Keys below "BUCKET/PREFIX" alone; NULL: all. Kept. */
    const char *below;
    void *arg;
};

/* Fills @handler, which is to be given to http_server_new. */
struct local_s3 *local_s3_new(struct intake *in,
                              const struct local_s3_options *options,
                              struct http_handler *handler);
void local_s3_free(struct local_s3 *s);

#endif
