/* bench_probe.c: times the requests of an ordinary client, at a steady pace.
 *
 * usage: bench_probe put|get BUCKET CA_FILE ENDPOINT...
 *
 * It sends a request for an object of 4 KiB every INTERVAL_US, to each endpoint
 * in turn and over connections that it keeps, until its input ends. Keys come
 * from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. It prints "ready", and then
 * a line with the microseconds of each request. A request that is slower than
 * the pace also gets a line for each one that it has held up, so that a stall
 * counts for as long as it lasts.
 *
 * Threads: one.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "client/s3_client.h"

#define INTERVAL_US 25000
#define ENDPOINTS_MAX 8

static int ignore(void *arg, const void *p, size_t len, struct err *err)
{
    (void)arg;
    (void)p;
    (void)len;
    (void)err;
    return 0;
}

static int ask(struct s3_client *c, bool puts, const char *bucket,
               const char *key, struct err *err)
{
    static const char bytes[4096];
    const struct s3_put put = {
        .bucket = bucket,
        .key = key,
        .body = {.data = bytes, .fd = -1, .size = sizeof bytes}};
    const struct s3_get get = {.bucket = bucket, .key = key, .sink = ignore};

    return puts ? s3_client_put_object(c, &put, NULL, err)
                : s3_client_get_object(c, &get, err);
}

/* Prints the time of a request, and returns false at the end of the input. */
static bool note_and_wait(uint64_t took_us)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};

    printf("%llu\n", (unsigned long long)took_us);
    while (took_us > INTERVAL_US) {
        took_us -= INTERVAL_US;
        printf("%llu\n", (unsigned long long)took_us);
    }
    return poll(&input, 1, (int)((INTERVAL_US - took_us) / 1000)) == 0;
}

int main(int argc, char **argv)
{
    struct s3_client *clients[ENDPOINTS_MAX];
    struct err err = {{0}};
    int count = argc - 4, rc = 0;
    bool more = true;

    if (count < 1 || count > ENDPOINTS_MAX) {
        fprintf(stderr,
                "usage: bench_probe put|get BUCKET CA_FILE ENDPOINT...\n");
        return 2;
    }
    for (int i = 0; i < count && rc == 0; i++) {
        const struct s3_client_options o = {
            .endpoint = argv[4 + i],
            .access_key = getenv("AWS_ACCESS_KEY_ID"),
            .secret_key = getenv("AWS_SECRET_ACCESS_KEY"),
            .ca_file = argv[3],
            .attempts_max = 1};
        rc = s3_client_new(&o, &clients[i], &err);
        rc = rc == 0 ? ask(clients[i], true, argv[2], argv[1], &err) : rc;
    }
    printf("ready\n");
    fflush(stdout);
    for (int i = 0; rc == 0 && more; i = (i + 1) % count) {
        uint64_t begun_us = clock_mono_us();
        rc = ask(clients[i], strcmp(argv[1], "put") == 0, argv[2], argv[1],
                 &err);
        more = note_and_wait(clock_mono_us() - begun_us);
    }
    if (rc != 0) {
        fprintf(stderr, "bench_probe: %s\n", err.text);
    }
    return rc != 0;
}
