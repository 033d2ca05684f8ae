#include "edge-agent/intake/local_zone.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void local_zone_adopt(const char *tz, const char *localtime)
{
    char zone[128] = "";
    int fd;

    if (access(localtime, F_OK) == 0 ||
        (fd = open(tz, O_RDONLY | O_CLOEXEC)) < 0) {
        return;
    }
    if (read(fd, zone, sizeof zone - 1) > 0) {
        zone[strcspn(zone, "\n")] = '\0';
        (void)setenv("TZ", zone, 0);
    }
    close(fd);
}
