#include "base/files/disk.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/btrfs.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/mount.h"
#include "base/mem.h"
#include "base/text.h"

#define ATTRIBUTE_MAX 4096 /* the kernel gives at most a page */
#define CRC64_NVME 0x9a6c9329ac4bc9b5u

/* ---- the machine ---- */

static uint64_t machine;

/* Servers compare the results, so the function is part of the wire format. */
static uint64_t hash(const void *bytes, size_t len)
{
    uint64_t crc = UINT64_MAX;

    for (size_t i = 0; i < len; i++) {
        crc ^= ((const uint8_t *)bytes)[i];
        for (int bit = 0; bit < CHAR_BIT; bit++) {
            crc = crc >> 1 ^ (crc & 1) * CRC64_NVME;
        }
    }
    return ~crc;
}

/* Containers share the boot id with their host, as they share its disks. But
 * systemd's ProcSubset=pid hides it. The host name tells apart machines that
 * were cloned together with their machine id. */
static void identify_machine(void)
{
    char host[HOST_NAME_MAX + 1] = "";
    struct buf name = {0};

    fs_read("/proc/sys/kernel/random/boot_id", ATTRIBUTE_MAX, &name, NULL);
    if (name.len == 0) {
        fs_read("/etc/machine-id", ATTRIBUTE_MAX, &name, NULL);
        gethostname(host, sizeof host - 1);
        buf_printf(&name, "host %s", host);
    }
    machine = hash(name.data, name.len);
    buf_free(&name);
}

static uint64_t on_this_machine(uint64_t local_id)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, identify_machine);
    return machine ^ local_id;
}

uint64_t disk_untraced_id(void)
{
    return on_this_machine(0);
}

/* ---- block devices ---- */

/* A set of block devices. */
struct devices {
    const char *sys;
    dev_t *all;
    size_t count;
};

static void add_device(struct devices *set, dev_t device)
{
    for (size_t i = 0; i < set->count; i++) {
        if (set->all[i] == device) {
            return;
        }
    }
    set->all = array_grow(set->all, set->count, sizeof *set->all);
    set->all[set->count++] = device;
}

/* Parses "MAJOR:MINOR". */
static dev_t parse_device(const char *text)
{
    char *colon;
    unsigned high = (unsigned)strtoul(text, &colon, 10);

    if (*colon != ':') {
        return 0;
    }
    return makedev(high, (unsigned)strtoul(colon + 1, NULL, 10));
}

/* Adds the devices whose numbers are in the files that match @pattern. */
static void add_matching(struct devices *set, const char *pattern)
{
    glob_t found = {0};

    glob(pattern, GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct buf text = {0};
        if (fs_read(found.gl_pathv[i], ATTRIBUTE_MAX, &text, NULL) == 0 &&
            text.len > 0) {
            add_device(set, parse_device((const char *)text.data));
        }
        buf_free(&text);
    }
    globfree(&found);
}

static char *attribute_path(const char *sys, dev_t device, const char *name)
{
    return mem_printf("%s/dev/block/%u:%u/%s", sys, major(device),
                      minor(device), name);
}

static bool has_attribute(const char *sys, dev_t device, const char *name)
{
    char *path = attribute_path(sys, device, name);
    bool has = access(path, F_OK) == 0;

    free(path);
    return has;
}

static bool is_rotational(const char *sys, dev_t device)
{
    bool is_partition = has_attribute(sys, device, "partition");
    char *path = attribute_path(
        sys, device, is_partition ? "../queue/rotational" : "queue/rotational");
    struct buf text = {0};
    bool does = fs_read(path, ATTRIBUTE_MAX, &text, NULL) == 0 &&
                text.len > 0 && text.data[0] == '1';

    buf_free(&text);
    free(path);
    return does;
}

static void add_related(struct devices *set, dev_t device, const char *pattern)
{
    char *path = attribute_path(set->sys, device, pattern);

    add_matching(set, path);
    free(path);
}

static void add_below(struct devices *set, dev_t device)
{
    bool is_partition = has_attribute(set->sys, device, "partition");

    add_related(set, device, is_partition ? "../dev" : "slaves/*/dev");
}

/* Adds the volumes that are lost with @device. An array that can be degraded is
 * not, so a mirrored system partition does not make two disks one. */
static void add_above(struct devices *set, dev_t device)
{
    struct devices above = {.sys = set->sys};

    add_related(&above, device, "holders/*/dev");
    add_related(&above, device, "*/holders/*/dev"); /* of its partitions */
    for (size_t i = 0; i < above.count; i++) {
        if (!has_attribute(set->sys, above.all[i], "md/degraded")) {
            add_device(set, above.all[i]);
        }
    }
    free(above.all);
}

/* A loop device is taken for a disk, as that of a virtual machine is. */
static bool is_disk(const char *sys, dev_t device)
{
    return has_attribute(sys, device, "device") ||
           has_attribute(sys, device, "loop");
}

/* This also finds the disks of a virtio SCSI controller. */
static bool is_virtio(const char *sys, dev_t device)
{
    char *link = attribute_path(sys, device, "device");
    char *path = realpath(link, NULL);
    bool is = path != NULL && strstr(path, "/virtio") != NULL;

    free(path);
    free(link);
    return is;
}

/* Linux marks virtio disks as rotational by default, and volumes inherit that.
 * So only the mark of another disk below @device counts. */
static bool has_rotating_disk(const char *sys, dev_t device)
{
    struct devices below = {.sys = sys};
    bool found = false;

    add_device(&below, device);
    for (size_t i = 0; i < below.count && !found; i++) {
        dev_t one = below.all[i];
        found = is_disk(sys, one) && is_rotational(sys, one) &&
                !is_virtio(sys, one);
        add_below(&below, one);
    }
    free(below.all);
    return found;
}

/* Takes @set, which holds the devices of one file system. */
static void trace(struct devices *set, struct disk *out)
{
    size_t disks = 0;
    dev_t lowest = 0;

    out->may_rotate = set->count > 0 && is_rotational(set->sys, set->all[0]);
    out->rotates = out->may_rotate && has_rotating_disk(set->sys, set->all[0]);
    for (size_t i = 0; i < set->count; i++) {
        dev_t device = set->all[i];
        add_below(set, device);
        add_above(set, device);
        if (is_disk(set->sys, device) && (disks++ == 0 || device < lowest)) {
            lowest = device;
        }
    }
    out->id = on_this_machine(lowest);
    out->ambiguous = disks != 1;
    free(set->all);
}

void disk_trace(const char *sys, dev_t device, struct disk *out)
{
    struct devices set = {.sys = sys};

    add_device(&set, device);
    trace(&set, out);
}

/* ---- file systems without a block device of their own ---- */

static void trace_btrfs(int fd, struct disk *out)
{
    struct btrfs_ioctl_fs_info_args info = {0};
    struct devices set = {.sys = "/sys"};
    char hex[2 * BTRFS_FSID_SIZE + 1], *pattern;

    if (ioctl(fd, BTRFS_IOC_FS_INFO, &info) != 0) {
        return;
    }
    text_hex(info.fsid, BTRFS_FSID_SIZE, hex);
    pattern = mem_printf("/sys/fs/btrfs/%.8s-%.4s-%.4s-%.4s-%s/devices/*/dev",
                         hex, hex + 8, hex + 12, hex + 16, hex + 20);
    add_matching(&set, pattern);
    free(pattern);
    trace(&set, out);
}

static int open_folder(const char *path)
{
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Opens the folder that takes an overlay's writes. Returns -1 if it is out of
 * sight, as in a container. */
static int open_upper(const struct mount *overlay)
{
    static const char option[] = ",upperdir=/";
    const char *at = strstr(overlay->options, option);
    struct buf path = {0};
    int fd;

    if (at == NULL) {
        return -1;
    }
    for (at = strchr(at, '/'); *at != '\0' && *at != ','; at++) {
        char octal[4] = "";
        if (*at != '\\' || sscanf(at, "\\%3[0-7]", octal) != 1) {
            buf_char(&path, *at);
            continue;
        }
        buf_char(&path, (char)strtoul(octal, NULL, 8));
        at += strlen(octal);
    }
    fd = open_folder((const char *)path.data);
    buf_free(&path);
    return fd;
}

/* An overlay may hide its own upper folder, so only one is looked through. */
static void identify(int fd, bool is_upper, struct disk *out)
{
    struct stat folder = {0};
    struct mount m = {0};

    fstat(fd, &folder);
    out->file_system = on_this_machine(folder.st_dev);
    disk_trace("/sys", folder.st_dev, out);
    if (major(folder.st_dev) != 0 || !mount_find(fd, &m)) {
        free(m.line);
        return;
    }
    out->file_system = on_this_machine(m.device);
    if (strcmp(m.type, "btrfs") == 0) {
        trace_btrfs(fd, out);
    } else if (strcmp(m.type, "zfs") == 0) { /* the source is POOL/DATASET */
        out->file_system =
            on_this_machine(hash(m.source, strcspn(m.source, "/")));
    } else if (strcmp(m.type, "overlay") == 0 && !is_upper) {
        int upper = open_upper(&m);
        if (upper >= 0) {
            identify(upper, true, out);
            close(upper);
        }
    }
    free(m.line);
}

int disk_measure(const char *folder, struct disk *out, struct err *err)
{
    struct statvfs space;
    int fd;

    if (statvfs(folder, &space) != 0) {
        return err_errno(err, "%s: statvfs", folder);
    }
    fd = open_folder(folder);
    if (fd < 0) {
        return err_errno(err, "open folder %s", folder);
    }
    *out = (struct disk){
        .size_bytes = (uint64_t)space.f_blocks * space.f_frsize,
        .free_bytes = (uint64_t)space.f_bavail * space.f_frsize,
        .unwritable = faccessat(AT_FDCWD, folder, W_OK, AT_EACCESS) != 0,
    };
    identify(fd, false, out);
    close(fd);
    return 0;
}

bool disk_is_same(const struct disk *a, const struct disk *b)
{
    if (a->ambiguous || b->ambiguous) {
        return a->file_system == b->file_system;
    }
    return a->id == b->id;
}
