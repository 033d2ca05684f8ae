#include "edge-agent/watch/watch_mode.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/prim.h"
#include "edge-agent/agent.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/source/known_sources.h"
#include "edge-agent/watch/watch_spare.h"
#include "edge-agent/watch/watch_taken.h"
#include "edge-agent/watch/watch_tree.h"

static constexpr size_t HASH_BYTES = 8;
static constexpr size_t ENTRIES_MAX = 200; /* one block; the oldest gives way */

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

struct record {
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
    return f.has_new_files ? WATCH_MODE_UNDECIDED : WATCH_MODE_DELETE;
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
static struct entry *find(const struct record *r, const struct entry *wanted,
                          bool by_given)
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

static void add(struct record *r, const struct entry *e)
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
static bool was_emptied_before(const struct record *r, const char *dir)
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

static enum watch_mode settle(struct record *r, const char *dir)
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
    if (old != nullptr && old->mode <= WATCH_MODE_UNDECIDED) {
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

int watch_modes_settle(const struct agent_config *c, const char *const *dirs,
                       size_t count, enum watch_mode *out, struct err *err)
{
    struct record r = {.config = c};
    char *path = agent_path(c->data, "watch-modes");
    struct err why;
    int code = count > 0 ? small_file_load(&format, path, &r.entries, &why) : 0;

    r.is_first = code == ERR_NOT_FOUND;
    if (code != 0) {
        buf_clear(&r.entries);
    }
    for (size_t i = 0; i < count; i++) {
        out[i] = settle(&r, dirs[i]);
    }
    code = r.has_changed
               ? small_file_save(&format, c->data, path, &r.entries, &why)
               : 0;
    buf_free(&r.entries);
    free(path);
    if (code != 0 && r.must_be_saved) {
        return err_set(err, code, "record the modes of the watched folders: %s",
                       why.text);
    }
    if (code != 0) {
        log_line(LOG_WARN, "could not record the modes of the watched folders",
                 "err", why.text, nullptr);
    }
    return 0;
}
