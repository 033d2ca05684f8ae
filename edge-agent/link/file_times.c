#include "edge-agent/link/file_times.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define WANT_BIRTH 0x800U  /* STATX_BTIME */
#define WANT_UNIQUE_MOUNT 0x4000U                /* STATX_MNT_ID_UNIQUE */
#define WANT_MOUNT (0x1000U | WANT_UNIQUE_MOUNT) /* or else STATX_MNT_ID */
#define IS_MOUNT_ROOT 0x2000U                    /* STATX_ATTR_MOUNT_ROOT */

/* The kernel's struct statx, which musl does not declare in all versions. */
struct facts {
    uint32_t mask;
    uint32_t block_bytes;
    uint64_t attributes;
    uint8_t owner_and_size[40];
    uint64_t known_attributes;
    uint8_t accessed[16];
    uint64_t birth_s;
    uint32_t birth_ns;
    uint8_t between[52];
    uint64_t mount_id;
    uint8_t after[104];
};

_Static_assert(sizeof(struct facts) == 256, "it has the size of struct statx");

uint64_t file_modified_ms(const struct stat *st)
{
    if (st->st_mtim.tv_sec <= 0) {
        return 1;
    }
    return (uint64_t)st->st_mtim.tv_sec * 1000 +
           (uint64_t)st->st_mtim.tv_nsec / 1000000;
}

uint64_t file_modified_ns(const struct stat *st)
{
    return (uint64_t)st->st_mtim.tv_sec * 1000000000 +
           (uint64_t)st->st_mtim.tv_nsec;
}

uint64_t file_birth_ms(int dir, const char *last)
{
    return file_birth_ns(dir, last) / 1000000;
}

uint64_t file_birth_ns(int dir, const char *last)
{
    struct facts facts = {0};

    if (syscall(SYS_statx, dir, last, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW,
                WANT_BIRTH, &facts) != 0 ||
        (facts.mask & WANT_BIRTH) == 0) {
        return 0;
    }
    return facts.birth_s * 1000000000 + facts.birth_ns;
}

static uint64_t mount_id(int dir, const char *path, unsigned wanted)
{
    struct facts facts = {0};

    if (syscall(SYS_statx, dir, path, AT_EMPTY_PATH, wanted, &facts) != 0 ||
        (facts.mask & wanted) == 0) {
        return 0;
    }
    return facts.mount_id;
}

uint64_t file_mount_id(const char *path)
{
    return mount_id(AT_FDCWD, path, WANT_MOUNT);
}

uint64_t file_mount_id_of(int fd)
{
    return mount_id(fd, "", WANT_MOUNT);
}

uint64_t file_unique_mount_id_of(int fd)
{
    return mount_id(fd, "", WANT_UNIQUE_MOUNT);
}

bool file_may_be_mount_root(int fd)
{
    struct facts facts = {};

    return syscall(SYS_statx, fd, "", AT_EMPTY_PATH, 0, &facts) != 0 ||
           (facts.known_attributes & IS_MOUNT_ROOT) == 0 ||
           (facts.attributes & IS_MOUNT_ROOT) != 0;
}
