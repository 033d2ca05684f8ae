/* server_cost.h: what a server, or all of a cluster, has used since it began,
 * by its metrics or by this machine's /proc.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_SERVER_COST_H
#define GODWIT_CLI_SERVER_COST_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct http_client_options;

#define SERVER_COST_MAX 64 /* servers in a list */

struct server_cost {
    bool known; /* the two below */
    double cpu_s;
    uint64_t rss_bytes;
    bool written_known;
    uint64_t written_bytes; /* to disks */
    bool sent_known;
    uint64_t sent_bytes; /* to other servers of the cluster */
};

/* Read /-/metrics of each endpoint in @urls ("http://a:9000,http://b:9000") and
 * add them up. A figure that one of them does not tell is not known. Of @trust,
 * which may be NULL, only ca_file and insecure count.
 * ERR_BAD_INPUT: no endpoint; ERR_UNAVAILABLE and others: no answer. */
int server_cost_ask(const char *urls, const struct http_client_options *trust,
                    struct server_cost *out, struct err *err);

/* The same of a page of metrics: adds to @sum what the server tells. */
void server_cost_add(const char *page, struct server_cost *sum);

/* Of process @pid on this machine. ERR_NOT_FOUND. */
int server_cost_of_process(uint64_t pid, struct server_cost *out,
                           struct err *err);

#endif
