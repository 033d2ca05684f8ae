#include "edge-agent/source/rotated.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/source/gunzip.h"
#include "edge-agent/spool/spool_format.h"

#define SECOND_NS 1000000000
#define HEAD_BYTES 256
#define PRINT_BYTES 20
#define OLD_BYTES_MAX (PRINT_BYTES << 20)
#define GZIP_SUFFIX ".gz"
#define LISTINGS_MAX 3 /* of a folder that keeps changing */

static const struct small_format format = {
    .damage =
        "the list of rotated files is damaged; their times decide which of "
        "them are read",
    .bytes_max = OLD_BYTES_MAX,
    .entry_bytes = PRINT_BYTES};

/* A list without this entry is from an agent that ignored compressed files. */
static const uint8_t covers_gzip[PRINT_BYTES] = {0};

/* Of these formats, the agent can decode only gzip. */
static const struct {
    char suffix[5];
    uint8_t empty_bytes; /* the size of a file that holds nothing */
} packed_formats[] = {
    {GZIP_SUFFIX, 20}, {".zst", 13}, {".xz", 32}, {".bz2", 14}, {".lz4", 15}};

bool log_file_stat(struct log_file *f)
{
    struct stat st;
    uint8_t size[4];

    if (fstat(f->fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        return false;
    }
    f->device = st.st_dev;
    f->inode = st.st_ino;
    f->size = (uint64_t)st.st_size;
    f->changed_ns = file_modified_ns(&st);
    f->named_ns = (uint64_t)st.st_ctime * SECOND_NS + st.st_ctim.tv_nsec;
    f->born_ns = file_birth_ns(f->fd, "");
    /* A gzip file ends with the size of its contents. */
    if (f->gzip != NULL && pread(f->fd, size, 4, st.st_size - 4) == 4) {
        f->size = load_u32(size);
    }
    return true;
}

void log_file_close(struct log_file *f)
{
    if (f->fd >= 0) {
        gunzip_free(f->gzip);
        close(f->fd);
    }
    f->fd = -1;
    f->gzip = NULL;
}

ssize_t log_file_read(const struct log_file *f, void *out, size_t len,
                      uint64_t offset)
{
    return f->gzip != NULL ? gunzip_read(f->gzip, out, len, offset)
                           : pread(f->fd, out, len, (off_t)offset);
}

static struct log_file open_in(int folder, const char *name, int flags)
{
    struct log_file f = {
        .fd = openat(folder, name, flags | O_RDONLY | O_NONBLOCK | O_CLOEXEC)};

    if (f.fd >= 0 && !log_file_stat(&f)) {
        log_file_close(&f);
        errno = EINVAL;
    }
    return f;
}

struct log_file log_file_open(const char *path)
{
    return open_in(AT_FDCWD, path, 0);
}

uint32_t log_target_hash(const char *path)
{
    char *real = realpath(path, NULL);
    uint32_t hash = real != NULL ? spool_hash(real, strlen(real)) : 0;

    free(real);
    return hash;
}

bool log_file_is_abandoned(const struct log_file *f)
{
    struct stat st;

    return fstat(f->fd, &st) == 0 && st.st_nlink == 0 && st.st_size > 0 &&
           (f->gzip != NULL || (uint64_t)st.st_size == f->size) &&
           file_lease_probe(f->fd, &st) == FILE_WRITER_NONE;
}

/* Returns the size of an empty file called @name, or 0 if that is not the name
 * of a compressed file. */
static uint64_t empty_bytes_of(const char *name)
{
    for (size_t i = 0; i < sizeof packed_formats / sizeof *packed_formats;
         i++) {
        if (text_ends(name, packed_formats[i].suffix)) {
            return packed_formats[i].empty_bytes;
        }
    }
    return 0;
}

/* Returns true if the compressor gave @f the time of the original. */
static bool has_original_time(const struct log_file *f)
{
    return f->born_ns != 0
               ? f->changed_ns < f->born_ns
               : f->changed_ns / SECOND_NS < f->named_ns / SECOND_NS;
}

/* Links are not followed: whoever can write to the folder must not choose what
 * is uploaded. Nor is a pipe or a device opened. */
static void open_candidate(struct candidate *c, int folder, const char *name)
{
    uint64_t empty_bytes = empty_bytes_of(name);
    struct log_file readable;

    c->file = open_in(folder, name, O_NOFOLLOW | O_PATH);
    if (c->file.fd < 0) {
        return;
    }
    readable = open_in(folder, name, O_NOFOLLOW);
    c->is_denied = readable.fd < 0 && errno != ENOENT;
    if (!c->is_denied) {
        log_file_close(&c->file);
        c->file = readable;
    }
    if (readable.fd >= 0 && text_ends(name, GZIP_SUFFIX)) {
        c->file.gzip = gunzip_new(readable.fd);
        (void)log_file_stat(&c->file); /* It has just succeeded. */
    } else if (empty_bytes > 0) {
        c->is_opaque = !c->is_denied;
        c->has_own_time = !has_original_time(&c->file);
        c->file.size = c->file.size > empty_bytes ? c->file.size : 0;
    }
}

static bool is_other_log(int folder, const char *name, const char *own)
{
    struct stat st;

    return log_name_classify(name, own, own, "") == NAME_OTHER &&
           fstatat(folder, name, &st, 0) == 0 && S_ISREG(st.st_mode);
}

/* Returns true if @name extends that of another file than @own, as cam2.log.1
 * does. Two logs may have the same lines, so contents cannot tell that. */
static bool is_of_other_log(int folder, const char *name, const char *own)
{
    const char *extension = strrchr(name, '.');
    bool found = false;

    for (size_t len = 1; name[len] != '\0' && !found; len++) {
        if (strchr(".-_", name[len]) == nullptr ||
            strncmp(name, own, len) == 0) {
            continue;
        }
        char *other = mem_printf("%.*s%s", (int)len, name,
                                 extension != nullptr ? extension : "");

        found = strcmp(other, name) != 0 && is_other_log(folder, other, own);
        other[len] = '\0';
        found = found || is_other_log(folder, other, own);
        free(other);
    }
    return found;
}

/* A compressed file counts once its original is gone. */
static void visit_entry(const struct rotated_visitor *v, int folder,
                        const struct dirent *e, const char *base,
                        const char *own)
{
    bool is_packed = empty_bytes_of(e->d_name) > 0;
    char *plain = mem_strdup(e->d_name);
    struct candidate c = {.file.fd = -1, .name = plain};

    if (is_packed) {
        *strrchr(plain, '.') = '\0';
    }
    c.kind = log_name_classify(plain, base, own, v->model);
    if ((c.kind == NAME_INFIXED || (c.kind == NAME_OTHER && v->wants_all)) &&
        !log_name_may_count_on(plain, own, v->model) &&
        is_of_other_log(folder, plain, own)) {
        c.kind = NAME_NEIGHBOUR;
    }
    if (c.kind != NAME_NEIGHBOUR) {
        c.is_alike = log_name_may_count_on(plain, own, v->model);
        c.is_dated_alike = log_name_is_dated_alike(plain, own, v->model);
        c.may_follow = log_name_may_follow(plain, own, v->model);
    }
    if ((c.kind >= NAME_RENUMBERED || c.is_alike || v->wants_all ||
         e->d_ino == v->inode) &&
        (!is_packed || faccessat(folder, plain, F_OK, 0) != 0)) {
        open_candidate(&c, folder, e->d_name);
    }
    if (c.file.fd >= 0) {
        v->fn(v->arg, &c);
    }
    log_file_close(&c.file);
    free(plain);
}

static uint64_t folder_changed_ns(DIR *dir)
{
    struct stat st;

    return fstat(dirfd(dir), &st) == 0 ? file_modified_ns(&st) : 0;
}

/* A listing can miss a file that is renamed or compressed meanwhile. Returns
 * false if the folder may not be listed. */
static bool each_beside(const char *path, const char *own,
                        const struct rotated_visitor *v)
{
    const char *base = strrchr(path, '/') + 1;
    char *folder = mem_strndup(path, (size_t)(base - path));
    DIR *dir = opendir(folder);
    bool is_denied = dir == NULL && errno == EACCES;

    free(folder);
    if (dir == NULL) {
        return !is_denied;
    }
    for (int i = 0; i < LISTINGS_MAX; i++) {
        uint64_t before_ns = folder_changed_ns(dir);
        rewinddir(dir);
        for (struct dirent *e; (e = readdir(dir)) != NULL;) {
            visit_entry(v, dirfd(dir), e, base, own);
        }
        if (folder_changed_ns(dir) == before_ns) {
            break;
        }
    }
    closedir(dir);
    return true;
}

bool rotated_each(const char *path, const struct rotated_visitor *v)
{
    char byte;
    char *real = readlink(path, &byte, 1) > 0 ? realpath(path, NULL) : NULL;
    const char *own = strrchr(real != NULL ? real : path, '/') + 1;
    bool listed = each_beside(path, own, v);

    if (real != NULL) {
        listed &= each_beside(real, own, v);
    }
    free(real);
    return listed;
}

/* ---- old files ---- */

static void fingerprint(const struct log_file *f, uint8_t out[PRINT_BYTES])
{
    char bytes[HEAD_BYTES];
    ssize_t n = log_file_read(f, bytes, sizeof bytes, 0);

    store_u64(out, f->size);
    store_u64(out + 8, f->changed_ns);
    store_u32(out + 16, spool_hash(bytes, n > 0 ? (size_t)n : 0));
    mem_wipe(bytes, sizeof bytes);
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, PRINT_BYTES);
}

/* Compression keeps only 32 bits of the size, and not always the time. */
static bool same_contents(const uint8_t *a, const uint8_t *b)
{
    return (uint32_t)load_u64(a) == (uint32_t)load_u64(b) &&
           load_u32(a + 16) == load_u32(b + 16);
}

bool log_file_is_copy(const struct log_file *a, const struct log_file *b)
{
    uint8_t print_a[PRINT_BYTES], print_b[PRINT_BYTES];

    if ((uint32_t)a->size != (uint32_t)b->size) {
        return false;
    }
    fingerprint(a, print_a);
    fingerprint(b, print_b);
    return same_contents(print_a, print_b);
}

bool log_file_shares_head(const struct log_file *a, const struct log_file *b)
{
    char heads[2][HEAD_BYTES];
    ssize_t n = log_file_read(a, heads[0], HEAD_BYTES, 0);
    bool shares = n > 0 && log_file_read(b, heads[1], (size_t)n, 0) == n &&
                  memcmp(heads[0], heads[1], (size_t)n) == 0;

    mem_wipe(heads, sizeof heads);
    return shares;
}

static bool has_print(const struct old_files *old, const uint8_t *print)
{
    return old->prints.len > 0 &&
           bsearch(print, old->prints.data, old->prints.len / PRINT_BYTES,
                   PRINT_BYTES, compare) != NULL;
}

struct renewal {
    struct buf *prints;
    uint64_t changed_ns;
    bool only_gzip;
};

static void add(void *arg, struct candidate *c)
{
    const struct renewal *r = arg;
    uint8_t print[PRINT_BYTES];

    if (c->file.changed_ns <= r->changed_ns &&
        (c->file.gzip != NULL || !r->only_gzip)) {
        fingerprint(&c->file, print);
        buf_append(r->prints, print, sizeof print);
    }
}

static void save(struct old_files *old)
{
    char *folder =
        mem_strndup(old->path, (size_t)(strrchr(old->path, '/') - old->path));
    struct buf *prints = &old->prints;
    struct err err = {{0}};

    if (prints->len > 0) {
        qsort(prints->data, prints->len / PRINT_BYTES, PRINT_BYTES, compare);
    }
    if (fs_mkdirs(folder, &err) != 0 ||
        small_file_save(&format, old->data, old->path, prints, &err) != 0) {
        log_line(LOG_WARN, "could not save which rotated files are read", "err",
                 err.text, NULL);
    }
    free(folder);
}

static void add_rotated(struct old_files *old, const char *log,
                        uint64_t changed_ns, bool only_gzip)
{
    struct renewal r = {&old->prints, changed_ns, only_gzip};

    buf_append(&old->prints, covers_gzip, PRINT_BYTES);
    rotated_each(log,
                 &(struct rotated_visitor){.fn = add, .arg = &r, .model = ""});
    save(old);
}

bool old_files_load(struct old_files *old, const char *data, const char *name,
                    const char *log)
{
    *old = (struct old_files){.data = data,
                              .path = mem_printf("%s/tail/%s.old", data, name)};
    if (small_file_load(&format, old->path, &old->prints, NULL) != 0) {
        return false;
    }
    if (!has_print(old, covers_gzip)) {
        add_rotated(old, log, UINT64_MAX, true);
    }
    return true;
}

void old_files_renew(struct old_files *old, const char *log,
                     uint64_t changed_ns)
{
    buf_clear(&old->prints);
    add_rotated(old, log, changed_ns, false);
}

void old_files_add(struct old_files *old, const struct log_file *f)
{
    struct candidate now = {.file = *f};

    if (log_file_stat(&now.file)) {
        add(&(struct renewal){&old->prints, UINT64_MAX, false}, &now);
        save(old);
    }
}

bool old_files_have(const struct old_files *old, const struct log_file *f,
                    enum old_match by)
{
    uint8_t print[PRINT_BYTES];

    fingerprint(f, print);
    if (by == OLD_EXACTLY && f->gzip == NULL) {
        return has_print(old, print);
    }
    for (size_t at = 0; at + PRINT_BYTES <= old->prints.len;
         at += PRINT_BYTES) {
        const uint8_t *known = old->prints.data + at;

        if (by == OLD_BY_TIME ? load_u64(known + 8) == f->changed_ns
                              : same_contents(known, print)) {
            return true;
        }
    }
    return false;
}

void old_files_free(struct old_files *old)
{
    free(old->path);
    buf_free(&old->prints);
}
