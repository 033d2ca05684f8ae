#include "edge-agent/watch/watch_mode.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/mount.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/prim.h"
#include "edge-agent/agent.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/file_volume.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/source/known_sources.h"
#include "edge-agent/watch/watch_spare.h"
#include "edge-agent/watch/watch_taken.h"
#include "edge-agent/watch/watch_tree.h"

static const char FILE_NAME[] = "watch-modes";
static constexpr size_t HASH_BYTES = 8;
static constexpr size_t ENTRIES_MAX = 200; /* one block; the oldest gives way */
static constexpr uint32_t TYPE_JFFS2 = 0x72b6;
/* They keep their inodes, but their f_fsid is only the number of a device. */
static constexpr uint32_t TYPE_F2FS = 0xf2f52010;
static constexpr uint32_t TYPE_XFS = 0x58465342;

struct entry {
    uint8_t real[HASH_BYTES], given[HASH_BYTES];
    enum watch_mode mode;
    uint8_t has_subfolders;
};
static_assert(sizeof(struct entry) == 2 * HASH_BYTES + 2);

static const struct small_format format = {
    .damage =
        "the record of the watched folders' modes is damaged; nothing is "
        "deleted in a folder that has files",
    .bytes_max = 4096,
    .magic = 0x4d575747, /* "GWWM" */
    .sum = SMALL_FILE_SUM_LAST,
    .entry_bytes = sizeof(struct entry),
    .reserve_bytes_max = 4096};

struct watch_record {
    const struct agent_config *config;
    struct buf entries;
    bool is_first; /* No start has written one. */
    bool has_changed;
    bool must_be_saved;
};

enum watch_mode watch_mode_decide(struct watch_mode_facts f)
{
    CHECK(f.stated != WATCH_MODE_UNDECIDED); /* No option says that. */
    if (f.stated != WATCH_MODE_NONE) {
        return f.stated;
    }
    if (f.recorded == WATCH_MODE_LEAVE || f.recorded == WATCH_MODE_UNDECIDED) {
        return f.recorded;
    }
    if (f.has_new_files) {
        return WATCH_MODE_UNDECIDED;
    }
    return f.recorded == WATCH_MODE_DELETE ? f.recorded
                                           : WATCH_MODE_FOUND_EMPTY;
}

bool watch_mode_leaves(enum watch_mode mode)
{
    return mode == WATCH_MODE_LEAVE || mode == WATCH_MODE_UNDECIDED;
}

/* Returns true unless it is sure that no file would be taken from the depths
 * @least to @most below the folder @name in @parent. */
static bool may_have_files(int parent, const char *name, int least, int most)
{
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : nullptr;
    bool found = false;

    if (dir == nullptr) {
        /* Only root can read this folder of a card, and it is normally empty.
         */
        found = strcmp(name, "lost+found") != 0;
        if (fd >= 0) {
            close(fd);
        }
        return found;
    }
    for (struct dirent *e;
         !found && (errno = 0, e = readdir(dir)) != nullptr;) {
        struct stat st;

        if (e->d_name[0] == '.') {
            continue;
        }
        if (fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
            found = errno != ENOENT;
        } else if (S_ISDIR(st.st_mode)) {
            found =
                most > 0 && may_have_files(fd, e->d_name, least - 1, most - 1);
        } else {
            found = least <= 0 && S_ISREG(st.st_mode) &&
                    !watch_spare_is_temporary(e->d_name);
        }
    }
    found = found || errno != 0;
    closedir(dir);
    return found;
}

static void hash(const char *path, uint8_t out[HASH_BYTES])
{
    uint8_t digest[PRIM_SHA256];

    prim_sha256(path, strlen(path), digest);
    memcpy(out, digest, HASH_BYTES);
}

/* A folder that is missing has no real path, so it is known @by_given. */
static struct entry *find(const struct watch_record *r,
                          const struct entry *wanted, bool by_given)
{
    struct entry *all = (void *)r->entries.data, *alike = nullptr;

    for (size_t i = 0; i < r->entries.len / sizeof *all; i++) {
        if (memcmp(all[i].real, wanted->real, HASH_BYTES) == 0) {
            return &all[i];
        }
        if (by_given && memcmp(all[i].given, wanted->given, HASH_BYTES) == 0) {
            alike = &all[i];
        }
    }
    return alike;
}

static void add(struct watch_record *r, const struct entry *e)
{
    if (r->entries.len >= ENTRIES_MAX * sizeof *e) {
        r->entries.len -= sizeof *e;
        memmove(r->entries.data, r->entries.data + sizeof *e, r->entries.len);
    }
    buf_append(&r->entries, e, sizeof *e);
    r->has_changed = true;
}

/* Agents before 0.9.0 record no mode. One that has never left a file has
 * deleted in every folder that it knows. */
static bool was_emptied_before(const struct watch_record *r, const char *dir)
{
    return r->is_first && known_sources_has(r->config->data, dir) &&
           !watch_taken_may_exist(r->config->data);
}

static enum watch_mode stated_mode(const struct agent_config *c)
{
    if (!c->watch_leave_is_stated) {
        return WATCH_MODE_NONE;
    }
    return c->watch_leave ? WATCH_MODE_LEAVE : WATCH_MODE_DELETE;
}

static enum watch_mode settle(struct watch_record *r, const char *dir)
{
    const struct agent_config *c = r->config;
    struct entry now = {.has_subfolders = c->watch_subfolders}, *old;
    struct watch_mode_facts f = {.stated = stated_mode(c)};
    char *real = realpath(dir, nullptr);
    const bool exists = real != nullptr;
    int least = 0; /* the first depth at which nothing has been deleted */

    hash(exists ? real : dir, now.real);
    hash(dir, now.given);
    free(real);
    old = find(r, &now, !exists || dir[0] == '/');
    if (old != nullptr && old->mode <= WATCH_MODE_FOUND_EMPTY) {
        f.recorded = old->mode;
        least = old->has_subfolders || !exists ? WATCH_DEPTH_MAX + 1 : 1;
    } else if (was_emptied_before(r, dir)) {
        f.recorded = WATCH_MODE_DELETE;
        least = WATCH_DEPTH_MAX + 1;
    }
    const int most = c->watch_subfolders ? WATCH_DEPTH_MAX : 0;

    f.has_new_files = f.stated == WATCH_MODE_NONE && least <= most &&
                      may_have_files(AT_FDCWD, dir, least, most);
    now.mode = watch_mode_decide(f);
    if (old != nullptr) {
        now.has_subfolders = exists ? now.has_subfolders : old->has_subfolders;
        r->has_changed |=
            old->mode != now.mode || old->has_subfolders != now.has_subfolders;
        old->mode = now.mode;
        old->has_subfolders = now.has_subfolders;
    } else if (exists || now.mode != WATCH_MODE_UNDECIDED) {
        add(r, &now); /* A misspelt or missing folder decides nothing. */
    }
    r->must_be_saved |= now.mode == WATCH_MODE_UNDECIDED && r->is_first &&
                        !watch_taken_may_exist(c->data);
    return now.mode;
}

static int save(struct watch_record *r, struct err *err)
{
    if (!r->has_changed) {
        return 0;
    }
    char *path = agent_path(r->config->data, FILE_NAME);
    int code =
        small_file_save(&format, r->config->data, path, &r->entries, err);

    free(path);
    r->has_changed = false;
    if (code != 0) {
        log_line(LOG_WARN, "could not record the modes of the watched folders",
                 "err", err->text, nullptr);
    }
    return code;
}

int watch_modes_settle(const struct agent_config *c, const char *const *dirs,
                       size_t count, enum watch_mode *out,
                       struct watch_record **record, struct err *err)
{
    struct watch_record *r = mem_alloc(sizeof *r);
    char *path = agent_path(c->data, FILE_NAME);
    struct err why;
    int code =
        count > 0 ? small_file_load(&format, path, &r->entries, &why) : 0;

    free(path);
    r->config = c;
    r->is_first = code == ERR_NOT_FOUND;
    if (code != 0) {
        buf_clear(&r->entries);
    }
    /* After a failed trial, a folder must have the mode that it had before. */
    const bool is_passing = c->are_sources_on_trial && c->watch_leave_is_stated;

    r->has_changed = is_passing && r->is_first; /* see was_emptied_before */
    for (size_t i = 0; i < count; i++) {
        out[i] = is_passing ? stated_mode(c) : settle(r, dirs[i]);
    }
    code = save(r, &why);
    if (code != 0 && r->must_be_saved) {
        watch_modes_free(r);
        return err_set(err, code, "record the modes of the watched folders: %s",
                       why.text);
    }
    *record = r;
    return 0;
}

void watch_modes_free(struct watch_record *r)
{
    buf_free(&r->entries);
    free(r);
}

/* Nobody exchanges the root file system, or flash that is soldered on. */
static bool is_built_in(int fd, const struct statfs *fs)
{
    struct stat own, root;

    return (uint32_t)fs->f_type == TYPE_JFFS2 ||
           (fstat(fd, &own) == 0 && stat("/", &root) == 0 &&
            own.st_dev == root.st_dev);
}

/* Before Linux 5.13, every tmpfs has an f_fsid of zeros. */
static bool has_serial_number(const struct file_volume *v,
                              const struct statfs *fs)
{
    const uint32_t type = (uint32_t)fs->f_type;

    return v->id != v->fsid_id ||
           (v->keeps_inodes && type != TYPE_F2FS && type != TYPE_XFS &&
            memcmp(&fs->f_fsid, &(fsid_t){}, sizeof fs->f_fsid) != 0);
}

/* Returns a name that ends with this mount, or NULL. Before Linux 6.8 there is
 * none, because the next mount gets the same id and the same device. */
static char *name_mount(int fd)
{
    [[gnu::cleanup(buf_free)]] struct buf boot = {};
    const uint64_t mount = file_unique_mount_id_of(fd);
    struct stat st;
    struct err why;

    if (mount == 0 || fstat(fd, &st) != 0 ||
        fs_read("/proc/sys/kernel/random/boot_id", 64, &boot, &why) != 0) {
        return nullptr;
    }
    return mem_printf("%.*s %llu %llu", (int)boot.len, (const char *)boot.data,
                      (unsigned long long)mount, (unsigned long long)st.st_dev);
}

/* The inode tells the folders of one disk apart that are bound to this place.
 * All volumes there that are known only by their mount get the same
 * @out->given.
 */
static bool hash_open_volume(int fd, const char *place, struct entry *out)
{
    struct file_volume v;
    struct statfs fs;
    struct stat st;

    if (!file_volume_identify(fd, 0, &v) || fstatfs(fd, &fs) != 0 ||
        fstat(fd, &st) != 0) {
        return false;
    }
    const bool has_serial = has_serial_number(&v, &fs);
    const bool is_bound = v.keeps_inodes && file_may_be_mount_root(fd);
    char *name = has_serial || is_built_in(fd, &fs) ? mem_printf("%s", "")
                                                    : mount_share_name(fd);
    const bool lasts = name != nullptr;

    if (!lasts && (name = name_mount(fd)) == nullptr) {
        return false;
    }
    char *text = mem_printf(
        "%x %x %llu %s%s", (unsigned)fs.f_type, has_serial ? v.id : 0,
        is_bound ? (unsigned long long)st.st_ino : 0, name, place);
    char *slot = mem_printf("mount %s", place);

    hash(text, out->real);
    hash(lasts ? text : slot, out->given);
    free(slot);
    free(text);
    free(name);
    return true;
}

static bool hash_volume(const char *place, struct entry *out)
{
    int fd = open(place, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    bool is_known = hash_open_volume(fd, place, out);

    close(fd);
    return is_known;
}

/* A mount replaces the one before it, so that mounts do not fill the record. */
static void add_volume(struct watch_record *r, const struct entry *volume)
{
    struct entry *before = find(r, volume, true);

    if (before == nullptr) {
        add(r, volume);
        return;
    }
    *before = *volume;
    r->has_changed = true;
}

enum watch_mode watch_modes_meet(struct watch_record *r, const char *dir,
                                 const char *path, bool is_empty)
{
    struct entry volume = {.mode = WATCH_MODE_FOUND_EMPTY}, folder = {};
    char *real = realpath(dir, nullptr);
    char *place = mem_printf("%s/%s", real != nullptr ? real : dir, path);
    bool is_known = hash_volume(place, &volume);
    struct err why;

    hash(real != nullptr ? real : dir, folder.real);
    hash(dir, folder.given);
    free(place);
    free(real);
    if (is_known && find(r, &volume, false) != nullptr) {
        return WATCH_MODE_FOUND_EMPTY;
    }
    struct entry *old = find(r, &folder, true);

    if (is_empty && is_known) {
        add_volume(r, &volume);
    } else if (!is_empty && old != nullptr) {
        old->mode = WATCH_MODE_UNDECIDED;
        r->has_changed = true;
    }
    (void)save(r, &why); /* Without it, the next start finds the volume new. */
    return is_empty ? WATCH_MODE_FOUND_EMPTY : WATCH_MODE_UNDECIDED;
}
