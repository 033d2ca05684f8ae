#include "tests/lib/held_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/check.h"

/* Each takes a descriptor, of which a program usually has 1024. */
#define HELD_MAX 512

const char *held_address(void)
{
    static char texts[HELD_MAX][sizeof "127.0.0.1:65535"];
    static unsigned count;
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof address;
    const int on = 1;
    /* It stays open: the system hands out no port that a socket is bound to. */
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    CHECK(count < HELD_MAX);
    CHECK(fd >= 0);
    CHECK(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0);
    CHECK(bind(fd, (struct sockaddr *)&address, len) == 0);
    CHECK(getsockname(fd, (struct sockaddr *)&address, &len) == 0);
    snprintf(texts[count], sizeof texts[count], "127.0.0.1:%u",
             ntohs(address.sin_port));
    return texts[count++];
}
