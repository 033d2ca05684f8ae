#include "edge-agent/watch/watch_keys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "crypto/prim.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_queue.h"

static constexpr int SLOT = 8;

/* Sets *@used if a folder other than the first has used @key. */
static int read_slot(int fd, const char *key, bool *used, struct err *err)
{
    uint8_t digest[PRIM_SHA256], slot[SLOT] = {};

    prim_sha256(key, strlen(key), digest);
    if (pread(fd, slot, SLOT, (1 + (digest[8] << 8 | digest[9])) * SLOT) < 0) {
        return err_errno(err, "read watch-keys");
    }
    *used = slot[0] != 0 && memcmp(slot + 1, digest + 1, SLOT - 1) == 0;
    return 0;
}

static int look_up(const char *data, const char *key, bool *used,
                   struct err *err)
{
    char *path = mem_printf("%s/watch-keys", data);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int code = 0;

    if (fd >= 0) {
        code = read_slot(fd, key, used, err);
        close(fd);
    } else if (errno != ENOENT) {
        code = err_errno(err, "open %s", path);
    }
    free(path);
    return code;
}

int watch_keys_choose(const char *data, const struct watch_name *name,
                      const struct watched *f, char **key, struct err *err)
{
    char *path = watch_file_own_name(f->name, &f->seen);
    bool used = false;
    int code = 0;

    if (f->root == 0 && name->own != nullptr) {
        code = look_up(data, path, &used, err);
    }
    if (code == 0) {
        *key = mem_printf("%s%s", used ? name->own : name->below, path);
    }
    free(path);
    return code;
}
