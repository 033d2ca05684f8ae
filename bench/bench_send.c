/* bench_send.c: the processor time that it costs to send a cached file to a
 * socket, with and without checking its blocks first.
 *
 * usage: bench_send FILE
 * Prints one line of JSON: the sender's seconds for each GiB, by method.
 *
 * Threads: one sends; another discards what arrives, without copying it.
 */
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "crypto/digest.h"

#define STEP ((size_t)256 << 10) /* as in gateway/http/http_stream.c */
#define GIB ((size_t)1 << 30)

struct source {
    int file, socket;
    size_t bytes;
    const char *mapped; /* the whole file */
    char buffer[STEP];
};

static void check_and_send(const struct source *s, const char *p)
{
    static volatile uint32_t sum;

    sum = crc32c(sum, p, STEP);
    CHECK(send(s->socket, p, STEP, 0) == STEP);
}

static void by_copy(struct source *s, off_t at)
{
    CHECK(pread(s->file, s->buffer, STEP, at) == STEP);
    check_and_send(s, s->buffer);
}

static void by_brief_mapping(struct source *s, off_t at)
{
    char *p =
        mmap(NULL, STEP, PROT_READ, MAP_SHARED | MAP_POPULATE, s->file, at);

    CHECK(p != MAP_FAILED);
    check_and_send(s, p);
    munmap(p, STEP);
}

static void by_lasting_mapping(struct source *s, off_t at)
{
    check_and_send(s, s->mapped + at);
}

static void by_sendfile(struct source *s, off_t at)
{
    CHECK(sendfile(s->socket, s->file, &at, STEP) == STEP);
}

static double own_seconds(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double send_a_gib(struct source *s,
                         void (*method)(struct source *s, off_t at))
{
    double began = own_seconds();

    for (size_t sent = 0; sent < GIB; sent += STEP) {
        method(s, (off_t)(sent % s->bytes));
    }
    return own_seconds() - began;
}

static void *discard(void *listener)
{
    static char unused[4 * STEP];
    int fd = accept(*(int *)listener, NULL, NULL);

    while (recv(fd, unused, sizeof unused, MSG_TRUNC) > 0) {
    }
    return NULL;
}

static int connect_to_discard(void)
{
    static int listener;
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof a;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    pthread_t thread;

    listener = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(bind(listener, (struct sockaddr *)&a, len) == 0);
    CHECK(listen(listener, 1) == 0);
    CHECK(getsockname(listener, (struct sockaddr *)&a, &len) == 0);
    CHECK(connect(fd, (struct sockaddr *)&a, len) == 0);
    CHECK(pthread_create(&thread, NULL, discard, &listener) == 0);
    return fd;
}

int main(int argc, char **argv)
{
    static struct source s;
    off_t size = -1;

    if (argc == 2 && (s.file = open(argv[1], O_RDONLY)) >= 0) {
        size = lseek(s.file, 0, SEEK_END);
    }
    if (size < (off_t)STEP) {
        fprintf(stderr, "usage: bench_send FILE, of at least 256 KiB\n");
        return 2;
    }
    s.bytes = (size_t)size / STEP * STEP;
    s.socket = connect_to_discard();
    /* Fill the page cache as the store does: by reads without read-ahead. */
    posix_fadvise(s.file, 0, 0, POSIX_FADV_DONTNEED);
    posix_fadvise(s.file, 0, 0, POSIX_FADV_RANDOM);
    send_a_gib(&s, by_copy);
    printf("{\"copy\":%.3f", send_a_gib(&s, by_copy));
    printf(",\"brief\":%.3f", send_a_gib(&s, by_brief_mapping));
    printf(",\"sendfile\":%.3f", send_a_gib(&s, by_sendfile));
    s.mapped =
        mmap(NULL, s.bytes, PROT_READ, MAP_SHARED | MAP_POPULATE, s.file, 0);
    CHECK(s.mapped != MAP_FAILED);
    printf(",\"lasting\":%.3f}\n", send_a_gib(&s, by_lasting_mapping));
    return 0;
}
