#include "edge-agent/link/file_volume.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"

#define TYPE_FAT 0x00004d44
#define TYPE_XFS 0x58465342
#define TYPE_F2FS 0xf2f52010
#define TYPE_FUSE 0x65735546

/* Not all headers have these requests. */
#define GET_FAT_SERIAL _IOR('r', 0x13, uint32_t) /* FAT_IOCTL_GET_VOLUME_ID */
#define GET_UUID _IOR(0x15, 0, uint8_t[17])      /* FS_IOC_GETFSUUID, of 6.9 */
#define GET_XFS_GEOMETRY _IOR('X', 100, uint8_t[112]) /* its version 1 */
#define XFS_UUID_AT 64

#define SECTOR_BYTES 512
#define EXFAT_NAME "EXFAT   "
#define EXFAT_NAME_AT 3
#define EXFAT_SERIAL_AT 100
#define TEXT_BYTES_MAX (64 * 1024)

/* These also keep their inode numbers. */
static bool has_lasting_fsid(uint32_t type)
{
    switch (type) {
        case 0x9123683e: /* Btrfs */
        case 0x0000ef53: /* ext2, ext3 and ext4 */
        case 0x01021994: /* tmpfs */
        case 0x24051905: /* UBIFS */
        case 0x2fc12fc1: /* ZFS */
            return true;
        default:
            return false;
    }
}

/* Puts the bytes in the order in which the number is printed. */
static size_t put_serial(uint32_t serial, uint8_t *out)
{
    for (size_t i = 0; i < sizeof serial; i++) {
        out[i] = (uint8_t)(serial >> (24 - 8 * i));
    }
    return sizeof serial;
}

static size_t ask_kernel(int fd, uint32_t type, uint8_t *out)
{
    uint8_t answer[112] = {0};
    uint32_t serial = 0;

    if (type == TYPE_FAT &&
        syscall(SYS_ioctl, fd, GET_FAT_SERIAL, &serial) == 0) {
        return put_serial(serial, out);
    }
    if (type == TYPE_XFS &&
        syscall(SYS_ioctl, fd, GET_XFS_GEOMETRY, answer) == 0) {
        memcpy(out, answer + XFS_UUID_AT, FILE_SERIAL_MAX);
        return FILE_SERIAL_MAX;
    }
    if (type != TYPE_FUSE && syscall(SYS_ioctl, fd, GET_UUID, answer) == 0 &&
        answer[0] == FILE_SERIAL_MAX) {
        memcpy(out, answer + 1, FILE_SERIAL_MAX);
        return FILE_SERIAL_MAX;
    }
    return 0;
}

/* Returns the text of the file at @path, or "". Frees @path. */
static const char *read_text(char *path, struct buf *text)
{
    int code = fs_read(path, TEXT_BYTES_MAX, text, NULL);

    free(path);
    buf_char(text, '\0');
    return code == 0 ? (const char *)text->data : "";
}

/* Returns -1 unless the agent may read the block @device. */
static int open_device(dev_t device)
{
    struct buf text = {0};
    const char *name =
        strstr(read_text(mem_printf("/sys/dev/block/%u:%u/uevent",
                                    major(device), minor(device)),
                         &text),
               "DEVNAME=");
    struct stat st;
    int fd = -1;

    if (name != NULL) {
        char *path;

        name += strlen("DEVNAME=");
        path = mem_printf("/dev/%.*s", (int)strcspn(name, "\n"), name);
        if (stat(path, &st) == 0 && S_ISBLK(st.st_mode) &&
            st.st_rdev == device) {
            fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        }
        free(path);
    }
    buf_free(&text);
    return fd;
}

/* No driver of exFAT tells the serial number. */
static size_t read_boot_sector(dev_t device, uint8_t *out)
{
    uint8_t sector[SECTOR_BYTES];
    int fd = open_device(device);
    bool is_exfat;

    if (fd < 0) {
        return 0;
    }
    is_exfat =
        pread(fd, sector, sizeof sector, 0) == sizeof sector &&
        memcmp(sector + EXFAT_NAME_AT, EXFAT_NAME, strlen(EXFAT_NAME)) == 0;
    close(fd);
    return is_exfat ? put_serial(load_u32(sector + EXFAT_SERIAL_AT), out) : 0;
}

size_t file_volume_parse_udev(const char *text, uint8_t out[FILE_SERIAL_MAX])
{
    const char *at = strstr(text, "E:ID_FS_UUID=");
    size_t len = 0;

    if (at == NULL) {
        return 0;
    }
    for (at += strlen("E:ID_FS_UUID="); *at != '\n'; at += 2) {
        at += *at == '-';
        if (len == FILE_SERIAL_MAX ||
            !text_unhex(at, strnlen(at, 2), out + len++, 1)) {
            return 0;
        }
    }
    return len;
}

/* Every user may read udev's records, also where /dev is hidden. */
static size_t ask_udev(dev_t device, uint8_t *out)
{
    struct buf text = {0};
    size_t len = file_volume_parse_udev(
        read_text(
            mem_printf("/run/udev/data/b%u:%u", major(device), minor(device)),
            &text),
        out);

    buf_free(&text);
    return len;
}

static size_t find_serial(int fd, uint32_t type, uint8_t *out)
{
    struct stat st;
    size_t len;

    if (has_lasting_fsid(type) || fstat(fd, &st) != 0 ||
        major(st.st_dev) == 0) {
        return 0;
    }
    len = ask_kernel(fd, type, out);
    if (len == 0) {
        len = read_boot_sector(st.st_dev, out);
    }
    return len > 0 ? len : ask_udev(st.st_dev, out);
}

bool file_volume_identify(int fd, uint32_t seed, struct file_volume *out)
{
    uint8_t serial[FILE_SERIAL_MAX];
    struct statfs fs;
    uint32_t type;
    size_t len;

    if (fstatfs(fd, &fs) != 0) {
        return false;
    }
    type = (uint32_t)fs.f_type;
    len = find_serial(fd, type, serial);
    seed = crc32c(seed, &fs.f_type, sizeof fs.f_type);
    out->fsid_id = crc32c(seed, &fs.f_fsid, sizeof fs.f_fsid);
    out->id = len > 0 ? crc32c(seed, serial, len) : out->fsid_id;
    out->keeps_inodes =
        has_lasting_fsid(type) || type == TYPE_XFS || type == TYPE_F2FS;
    return true;
}
