#include "cli/server/systemd.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"

/* Returns 0 or an errno value. */
static int send_state(const char *name, const char *state)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t len = strlen(name);
    int fd, error = 0;

    if (len >= sizeof to.sun_path) {
        return ENAMETOOLONG;
    }
    memcpy(to.sun_path, name, len);
    if (name[0] == '@') { /* an abstract address */
        to.sun_path[0] = '\0';
    }
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return errno;
    }
    if (sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&to,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) < 0) {
        error = errno;
    }
    close(fd);
    return error;
}

void systemd_notify(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    int error = name != NULL && name[0] != '\0' ? send_state(name, state) : 0;

    if (error != 0) {
        log_errf(LOG_WARN, "could not notify systemd", "NOTIFY_SOCKET: %s",
                 strerror(error));
    }
}
