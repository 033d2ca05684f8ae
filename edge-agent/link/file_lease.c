#include "edge-agent/link/file_lease.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

/* The types are numbers here, because linux/magic.h lacks several of them. */
static bool sees_all_writers(const struct file_lease *l)
{
    switch (l->fs_type) {
        case 0xca451a4e: /* bcachefs */
        case 0x9123683e: /* Btrfs */
        case 0x2011bab0: /* exFAT */
        case 0x0000ef53: /* ext2, ext3 and ext4 */
        case 0xf2f52010: /* F2FS */
        case 0x00004d44: /* FAT */
        case 0x0000482b: /* HFS+ */
        case 0x000072b6: /* JFFS2 */
        case 0x3153464a: /* JFS */
        case 0x00003434: /* NILFS */
        case 0x5346544e: /* NTFS */
        case 0x7366746e: /* NTFS3 */
        case 0x794c7630: /* overlay, whose layers must not be written directly
                          */
        case 0x858458f6: /* ramfs */
        case 0x52654973: /* ReiserFS */
        case 0x01021994: /* tmpfs */
        case 0x24051905: /* UBIFS */
        case 0x15013346: /* UDF */
        case 0x58465342: /* XFS */
        case 0x2fc12fc1: /* ZFS */
            return true;
        case 0x65735546: /* FUSE is local if it owns a disk, as ntfs-3g does. */
            return l->on_block_device;
        default:
            return false;
    }
}

static bool needs_delegation(uint32_t fs_type)
{
    return fs_type == 0x00006969 || /* NFS */
           fs_type == 0xff534d42 || /* CIFS */
           fs_type == 0xfe534d42;   /* SMB 2 and 3 */
}

enum file_writer file_lease_classify(const struct file_lease *l)
{
    if (l->error == 0 && sees_all_writers(l)) {
        return FILE_WRITER_NONE;
    }
    if (l->error == EAGAIN && !needs_delegation(l->fs_type)) {
        return FILE_WRITER_OPEN;
    }
    return FILE_WRITER_UNKNOWN;
}

/* Returns 0 if the lease was granted, or else errno. */
static int try_lease(int fd)
{
    /* If a writer opens the file just now, the kernel sends a signal. SIGURG
     * does nothing, whereas the default, SIGIO, would end the process. */
    if (fcntl(fd, F_SETSIG, SIGURG) != 0 ||
        fcntl(fd, F_SETLEASE, F_RDLCK) != 0) {
        return errno;
    }
    fcntl(fd, F_SETLEASE, F_UNLCK);
    return 0;
}

bool file_is_same(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino &&
           a->st_size == b->st_size && a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
           a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

bool file_lease_is_local(int fd)
{
    struct statfs fs;
    struct stat st;

    return fstatfs(fd, &fs) == 0 && fstat(fd, &st) == 0 &&
           sees_all_writers(
               &(struct file_lease){.fs_type = (uint32_t)fs.f_type,
                                    .on_block_device = major(st.st_dev) != 0});
}

enum file_writer file_lease_probe(int fd, const struct stat *seen)
{
    struct file_lease l = {.error = try_lease(fd),
                           .on_block_device = major(seen->st_dev) != 0};
    struct statfs fs;
    struct stat now;

    /* @seen may come from the cache of a network file system, which opening
     * the file has refreshed. */
    if (fstat(fd, &now) == 0 && !file_is_same(&now, seen)) {
        return FILE_WRITER_OPEN;
    }
    if (fstatfs(fd, &fs) == 0) {
        l.fs_type = (uint32_t)fs.f_type;
    }
    return file_lease_classify(&l);
}
