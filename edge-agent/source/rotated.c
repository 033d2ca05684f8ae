#include "edge-agent/source/rotated.h"

#include <ctype.h>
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
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/source/gunzip.h"
#include "edge-agent/source/tail_place.h"
#include "edge-agent/spool/spool_format.h"

/* A program may write to a rotated file for so long, until it reopens its log.
 */
#define LATE_NS ((uint64_t)60 * 1000000000)
#define HEAD_BYTES 256
#define PRINT_BYTES 20
#define OLD_BYTES_MAX (PRINT_BYTES << 20)
#define DIGITS "0123456789"
#define GZIP_SUFFIX ".gz"
#define GZIP_EMPTY_BYTES 20
#define DATE_BYTES_MIN 8    /* 20261225 */
#define WORDED_DIGITS_MIN 2 /* W53 */
#define LISTINGS_MAX 3      /* of a folder that keeps changing */

static const struct small_format format = {
    .damage =
        "the list of rotated files is damaged; their times decide which of "
        "them are read",
    .bytes_max = OLD_BYTES_MAX,
    .entry_bytes = PRINT_BYTES};

/* A list without this entry is from an agent that ignored compressed files. */
static const uint8_t covers_gzip[PRINT_BYTES] = {0};

/* The agent cannot decode these formats, so their files are opaque. */
static const struct {
    const char *suffix;
    uint64_t empty_bytes; /* the size of a file that holds nothing */
} opaque_formats[] = {{".zst", 13}, {".xz", 32}, {".bz2", 14}, {".lz4", 15}};

enum kind { READABLE, OPAQUE, DENIED };

struct visitor {
    void (*fn)(void *arg, struct log_file *f, char style);
    void *arg;
    enum kind wants;
    /* If this is set, it gets every name instead, or those of one inode. */
    void (*named)(void *arg, int folder, const char *name, const char *base);
};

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

/* Returns the length of the word at @p if a date may have it, or else 0. */
static size_t date_word_len(const char *p)
{
    static const char words[] =
        " w cw kw week q jan january feb february mar march apr april may jun "
        "june jul july aug august sep september oct october nov november dec "
        "december mon tue wed thu fri sat sun ";
    char word[sizeof " september "] = " ";
    size_t len = 0;

    for (; isalpha((unsigned char)p[len]); len++) {
        if (len + 3 >= sizeof word) {
            return 0;
        }
        word[len + 1] = (char)tolower((unsigned char)p[len]);
    }
    word[len + 1] = ' ';
    return strstr(words, word) != NULL ? len : 0;
}

/* Returns true if the @len bytes at @p are a date with words, such as
 * "-2026W53" or ".25-Dec-2026". A word alone may name another file. */
static bool is_worded_date(const char *p, size_t len)
{
    size_t digits = 0;

    for (size_t at = 0, step; at < len; at += step) {
        step = date_word_len(p + at);
        if (step == 0 && strchr("0123456789.-_T :", p[at]) == NULL) {
            return false;
        }
        digits += isdigit((unsigned char)p[at]) != 0;
        step += step == 0;
    }
    return digits >= WORDED_DIGITS_MIN;
}

/* Returns true if the @len bytes at @p are a separator and numbers. These may
 * end in a time of day, such as "T10:30:00+01:00" or " 10h30m". */
static bool is_numbering(const char *p, size_t len)
{
    size_t date = strspn(p, "0123456789.-_T");

    return len > 1 && strchr(".-_", *p) != NULL &&
           (date >= len || is_worded_date(p, len) ||
            (date > DATE_BYTES_MIN &&
             strspn(p, "0123456789.-_T :,+Zhms") >= len));
}

/* Returns how @name is made of the log's name @base: ROTATED_SUFFIX; or the
 * character before the numbers if they precede the extension, as in app.1.log
 * and app-2026-12-25.log; or 0 if it is not a rotated name. Pure. */
static char rotated_style(const char *name, const char *base)
{
    const char *dot = strrchr(base, '.');
    size_t len = strlen(name), whole = strlen(base);
    size_t stem = dot != NULL ? (size_t)(dot - base) : whole;

    if (len <= whole || strncmp(name, base, stem) != 0) {
        return 0;
    }
    if (strncmp(name, base, whole) == 0 && name[whole] != '_' &&
        is_numbering(name + whole, len - whole)) {
        return ROTATED_SUFFIX;
    }
    return strcmp(name + stem + len - whole, base + stem) == 0 &&
                   is_numbering(name + stem, len - whole)
               ? name[stem]
               : 0;
}

/* The same for a compressed file, or 0 until its compression has ended and the
 * original is gone. */
static char compressed_style(int folder, const char *name, const char *base)
{
    char *original = mem_strndup(name, (size_t)(strrchr(name, '.') - name));
    char style = rotated_style(original, base);

    if (style != 0 && faccessat(folder, original, F_OK, 0) == 0) {
        style = 0;
    }
    free(original);
    return style;
}

/* Opens @name if it is a compressed rotated file of the log @base. */
static struct log_file open_compressed(int folder, const char *name,
                                       const char *base, char *style)
{
    struct log_file f = {.fd = -1};

    *style = compressed_style(folder, name, base);
    if (*style != 0) {
        f = open_in(folder, name, O_NOFOLLOW);
    }
    if (f.fd >= 0 && text_ends(name, GZIP_SUFFIX)) {
        f.gzip = gunzip_new(f.fd);
        (void)log_file_stat(&f); /* It has just succeeded. */
    }
    return f;
}

/* Returns the size of an empty file whose name ends in @suffix, or 0 if that is
 * not the suffix of a compressed file. */
static uint64_t empty_bytes_of(const char *suffix)
{
    for (size_t i = 0; i < sizeof opaque_formats / sizeof *opaque_formats;
         i++) {
        if (strcmp(suffix, opaque_formats[i].suffix) == 0) {
            return opaque_formats[i].empty_bytes;
        }
    }
    return strcmp(suffix, GZIP_SUFFIX) == 0 ? GZIP_EMPTY_BYTES : 0;
}

/* Returns true if the compressor gave @f the time of the original. */
static bool has_original_time(const struct log_file *f)
{
    uint64_t born_ns = file_birth_ns(f->fd, "");
    struct stat st;

    if (fstat(f->fd, &st) != 0) {
        return false;
    }
    return born_ns != 0 ? file_modified_ns(&st) < born_ns
                        : st.st_mtime < st.st_ctime;
}

/* Opens @name if it is an opaque rotated file that holds something. */
static struct log_file open_opaque(int folder, const char *name,
                                   const char *base, char *style)
{
    for (size_t i = 0; i < sizeof opaque_formats / sizeof *opaque_formats;
         i++) {
        if (text_ends(name, opaque_formats[i].suffix)) {
            struct log_file f = open_compressed(folder, name, base, style);
            if (f.size <= opaque_formats[i].empty_bytes) {
                log_file_close(&f);
            }
            return f;
        }
    }
    return (struct log_file){.fd = -1};
}

/* Returns a handle that cannot be read, if @name is a rotated file that holds
 * something and that the agent fails to open. */
static struct log_file open_denied(int folder, const char *name,
                                   const char *base, char *style)
{
    const char *dot = strrchr(name, '.');
    uint64_t empty_bytes = 0;
    struct log_file f = {.fd = -1};

    if (*style == 0 && dot != NULL) {
        empty_bytes = empty_bytes_of(dot);
    }
    if (empty_bytes > 0) {
        *style = compressed_style(folder, name, base);
    }
    if (*style == 0) {
        return f;
    }
    f = open_in(folder, name, O_NOFOLLOW);
    if (f.fd >= 0 || errno == ENOENT) {
        log_file_close(&f);
        return f;
    }
    f = open_in(folder, name, O_NOFOLLOW | O_PATH);
    /* Only the time of the original says when its lines were written. */
    if (f.size <= empty_bytes || (empty_bytes > 0 && !has_original_time(&f))) {
        log_file_close(&f);
    }
    return f;
}

/* Links are not followed: whoever can write to the folder must not choose what
 * is uploaded. */
static void each_in(DIR *dir, const char *base, uint64_t inode,
                    const struct visitor *v)
{
    rewinddir(dir);
    for (struct dirent *e; (e = readdir(dir)) != NULL;) {
        char style = rotated_style(e->d_name, base);
        struct log_file f = {.fd = -1};
        if (v->named != NULL) {
            if (inode == 0 || e->d_ino == inode) {
                v->named(v->arg, dirfd(dir), e->d_name, base);
            }
        } else if (v->wants == DENIED) {
            f = open_denied(dirfd(dir), e->d_name, base, &style);
        } else if (v->wants == OPAQUE) {
            f = open_opaque(dirfd(dir), e->d_name, base, &style);
        } else if (style == 0 && text_ends(e->d_name, GZIP_SUFFIX)) {
            f = open_compressed(dirfd(dir), e->d_name, base, &style);
        } else if (style != 0 || e->d_ino == inode) {
            f = open_in(dirfd(dir), e->d_name, O_NOFOLLOW);
        }
        if (f.fd >= 0) {
            v->fn(v->arg, &f, style);
        }
        log_file_close(&f);
    }
}

static uint64_t folder_changed_ns(DIR *dir)
{
    struct stat st;

    return fstat(dirfd(dir), &st) == 0 ? file_modified_ns(&st) : 0;
}

/* A listing can miss a file that is renamed or compressed meanwhile. Returns
 * false if the folder may not be listed. */
static bool each_beside(const char *path, uint64_t inode,
                        const struct visitor *v)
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
        each_in(dir, base, inode, v);
        if (folder_changed_ns(dir) == before_ns) {
            break;
        }
    }
    closedir(dir);
    return true;
}

static bool visit(const char *path, uint64_t inode, const struct visitor *v)
{
    char *real = realpath(path, NULL), byte;
    bool listed = each_beside(path, inode, v);

    if (real != NULL && readlink(path, &byte, 1) > 0) {
        listed &= each_beside(real, inode, v);
    }
    free(real);
    return listed;
}

void rotated_each(const char *path, uint64_t inode,
                  void (*fn)(void *arg, struct log_file *f, char style),
                  void *arg)
{
    visit(path, inode, &(struct visitor){fn, arg, READABLE, NULL});
}

/* ---- files with other names ---- */

struct gap_search {
    const struct rotated_gap *gap;
    char *name;       /* of the file that was found */
    bool is_usual;    /* the log has got a rotated name since the gap began */
    bool was_rotated; /* it was not merely emptied or deleted */
    struct visitor visitor;
};

/* Returns true if @name differs from @model only in numbers, and keeps all that
 * @model has kept of the log's name @base. Pure. */
static bool is_renumbered(const char *name, const char *model, const char *base)
{
    const char *n = name + strlen(name), *m = model + strlen(model);
    const char *b = base + strlen(base);

    for (; *base != '\0' && *base == *model; base++, model++, name++) {
        if (*name != *base) {
            return false;
        }
    }
    for (; b > base && m > model && b[-1] == m[-1]; b--, m--, n--) {
        if (n == name || n[-1] != b[-1]) {
            return false;
        }
    }
    while (name < n && model < m) {
        size_t ours = strspn(name, DIGITS), theirs = strspn(model, DIGITS);
        bool are_numbers = ours > 0 && theirs > 0;
        if (!are_numbers && *name != *model) {
            return false;
        }
        name += are_numbers ? ours : 1;
        model += are_numbers ? theirs : 1;
    }
    return name >= n && model >= m;
}

static uint64_t gap_start_ns(const struct rotated_gap *g)
{
    return larger_u64(g->place->changed_ns, g->seen_ns);
}

/* A log that was truncated has no new birth to show when it began. */
static uint64_t gap_end_ns(const struct rotated_gap *g)
{
    uint64_t born_ns;

    if (g->next->fd < 0) {
        return UINT64_MAX;
    }
    born_ns = file_birth_ns(g->next->fd, "");
    return born_ns > g->place->born_ns ? born_ns : g->next->changed_ns;
}

/* A later file of a log is created, written and renamed after an earlier one.
 * But it may be created before the last writes to that one. */
static bool follows_left(const struct rotated_gap *g, const struct log_file *f)
{
    uint64_t born_ns = file_birth_ns(f->fd, "");
    bool is_open = g->left->fd >= 0;

    return f->size > 0 && f->changed_ns > gap_start_ns(g) &&
           (g->next->fd < 0 || f->inode != g->next->inode) &&
           (born_ns == 0 ||
            born_ns >= (is_open ? g->place->born_ns : gap_start_ns(g))) &&
           (!is_open || (f->inode != g->left->inode &&
                         !log_file_was_named_before(f, g->left)));
}

static void find_left(void *arg, int folder, const char *name, const char *base)
{
    struct gap_search *s = arg;
    struct stat st;

    if (s->name == NULL &&
        fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        st.st_ino == s->gap->left->inode && st.st_dev == s->gap->left->device &&
        rotated_style(name, base) == 0) {
        s->name = mem_strdup(name);
    }
}

/* Such a name is evidence enough to allow for late writes after the gap. */
static void visit_renumbered(void *arg, int folder, const char *name,
                             const char *base)
{
    const struct gap_search *s = arg;
    const struct rotated_gap *g = s->gap;
    struct log_file f;

    if (!is_renumbered(name, s->name, base)) {
        return;
    }
    f = open_in(folder, name, O_NOFOLLOW);
    if (f.fd >= 0 && follows_left(g, &f) &&
        file_birth_ns(f.fd, "") <= gap_end_ns(g) &&
        (g->next->fd < 0 ||
         f.changed_ns <=
             smaller_u64(g->next->changed_ns, gap_end_ns(g) + LATE_NS))) {
        s->visitor.fn(s->visitor.arg, &f, ROTATED_SUFFIX);
    }
    log_file_close(&f);
}

void rotated_each_in_gap(const char *log, const struct rotated_gap *g,
                         void (*fn)(void *arg, struct log_file *f, char style),
                         void *arg)
{
    struct gap_search s = {.gap = g, .visitor = {.fn = fn, .arg = arg}};

    visit(log, g->left->inode,
          &(struct visitor){.arg = &s, .named = find_left});
    if (s.name != NULL) {
        visit(log, 0, &(struct visitor){.arg = &s, .named = visit_renumbered});
    }
    free(s.name);
}

/* Returns the size of @name if it has what was read before @place, or 0. */
static uint64_t size_of_copy(int folder, const char *name,
                             const struct tail_place *place)
{
    struct log_file f = open_in(folder, name, O_NOFOLLOW);
    bool is_copy;

    if (f.fd >= 0 && text_ends(name, GZIP_SUFFIX)) {
        f.gzip = gunzip_new(f.fd);
    }
    is_copy = f.fd >= 0 && place->offset > 0 && log_file_stat(&f) &&
              tail_place_is_in(place, &f);
    log_file_close(&f);
    return is_copy ? f.size : 0;
}

static bool was_renamed(const struct log_file *f)
{
    struct stat st;

    return fstat(f->fd, &st) == 0 && (st.st_ctim.tv_sec != st.st_mtim.tv_sec ||
                                      st.st_ctim.tv_nsec != st.st_mtim.tv_nsec);
}

static void find_stranger(void *arg, int folder, const char *name,
                          const char *base)
{
    struct gap_search *s = arg;
    const struct rotated_gap *g = s->gap;
    const char *dot = strrchr(name, '.');
    struct log_file f = open_in(folder, name, O_NOFOLLOW | O_PATH);
    char style = rotated_style(name, base);

    if (f.fd < 0) {
        return;
    }
    if (dot != NULL && empty_bytes_of(dot) > 0) {
        style = compressed_style(folder, name, base);
    }
    if (style == ROTATED_SUFFIX || (style != 0 && style == g->style)) {
        s->is_usual |= f.changed_ns >= g->place->changed_ns;
    } else if (f.changed_ns <= gap_end_ns(g) && follows_left(g, &f)) {
        uint64_t size = size_of_copy(folder, name, g->place);
        s->was_rotated |= size > 0 || was_renamed(&f);
        if (s->name == NULL && (size == 0 || size > g->place->offset)) {
            s->name = mem_strdup(name);
        }
    }
    log_file_close(&f);
}

bool rotated_warn_of_gap(const char *log, const struct rotated_gap *g)
{
    struct gap_search s = {.gap = g, .was_rotated = g->left->fd >= 0};
    bool warns;

    visit(log, 0, &(struct visitor){.arg = &s, .named = find_stranger});
    warns = s.name != NULL && s.was_rotated && !s.is_usual;
    if (warns) {
        log_line(LOG_WARN,
                 "a file with an unknown name may hold rotated lines, and is "
                 "not read",
                 "path", log, "file", s.name, NULL);
    }
    free(s.name);
    return warns;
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

bool log_file_was_named_before(const struct log_file *a,
                               const struct log_file *b)
{
    struct stat x, y;

    if (fstat(a->fd, &x) != 0 || fstat(b->fd, &y) != 0) {
        return false;
    }
    return x.st_ctim.tv_sec != y.st_ctim.tv_sec
               ? x.st_ctim.tv_sec < y.st_ctim.tv_sec
               : x.st_ctim.tv_nsec < y.st_ctim.tv_nsec;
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
};

static void add(void *arg, struct log_file *f, char style)
{
    const struct renewal *r = arg;
    uint8_t print[PRINT_BYTES];

    (void)style;
    if (f->changed_ns <= r->changed_ns) {
        fingerprint(f, print);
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

static void add_compressed(void *arg, struct log_file *f, char style)
{
    if (f->gzip != NULL) {
        add(arg, f, style);
    }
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
        buf_append(&old->prints, covers_gzip, PRINT_BYTES);
        rotated_each(log, 0, add_compressed,
                     &(struct renewal){&old->prints, UINT64_MAX});
        save(old);
    }
    return true;
}

void old_files_renew(struct old_files *old, const char *log,
                     uint64_t changed_ns)
{
    struct renewal r = {&old->prints, changed_ns};

    buf_clear(&old->prints);
    buf_append(&old->prints, covers_gzip, PRINT_BYTES);
    rotated_each(log, 0, add, &r);
    visit(log, 0, &(struct visitor){add, &r, OPAQUE, NULL});
    visit(log, 0, &(struct visitor){add, &r, DENIED, NULL});
    save(old);
}

void old_files_add(struct old_files *old, const struct log_file *f)
{
    struct log_file now = *f;

    if (log_file_stat(&now)) {
        add(&(struct renewal){&old->prints, UINT64_MAX}, &now, 0);
        save(old);
    }
}

bool old_files_have(const struct old_files *old, const struct log_file *f)
{
    uint8_t print[PRINT_BYTES];

    if (f->gzip != NULL) {
        return old_files_have_like(old, f);
    }
    fingerprint(f, print);
    return has_print(old, print);
}

bool old_files_have_like(const struct old_files *old, const struct log_file *f)
{
    uint8_t print[PRINT_BYTES];

    fingerprint(f, print);
    for (size_t at = 0; at + PRINT_BYTES <= old->prints.len;
         at += PRINT_BYTES) {
        if (same_contents(old->prints.data + at, print)) {
            return true;
        }
    }
    return false;
}

static bool has_time(const struct old_files *old, uint64_t changed_ns)
{
    for (size_t at = 0; at + PRINT_BYTES <= old->prints.len;
         at += PRINT_BYTES) {
        if (load_u64(old->prints.data + at + 8) == changed_ns) {
            return true;
        }
    }
    return false;
}

struct skipping {
    struct old_files *old;
    char style;
    uint64_t after_ns, before_ns;
    size_t count;
};

static void skip(void *arg, struct log_file *f, char style)
{
    struct skipping *s = arg;

    if ((style == ROTATED_SUFFIX || style == s->style) &&
        f->changed_ns > s->after_ns && f->changed_ns < s->before_ns &&
        has_original_time(f) && !has_time(s->old, f->changed_ns)) {
        old_files_add(s->old, f);
        s->count++;
    }
}

size_t old_files_skip_opaque(struct old_files *old, const char *log, char style,
                             uint64_t after_ns, uint64_t before_ns)
{
    struct skipping s = {old, style, after_ns, before_ns, 0};

    visit(log, 0, &(struct visitor){skip, &s, OPAQUE, NULL});
    return s.count;
}

static void learn_denied_style(void *arg, struct log_file *f, char style)
{
    struct denied_search *s = arg;

    if (f->inode == s->inode) {
        s->style = style;
    }
}

static void count_denied(void *arg, struct log_file *f, char style)
{
    struct denied_search *s = arg;
    bool is_read = f->inode == s->inode && (s->is_open || f->size == s->offset);

    if (is_read || (style != ROTATED_SUFFIX && style != s->style) ||
        f->changed_ns <= s->after_ns || f->changed_ns > s->until_ns ||
        has_time(s->old, f->changed_ns)) {
        return;
    }
    if (s->expects_copy && f->size == s->offset) {
        s->expects_copy = false;
    } else {
        s->count++;
    }
    if (s->skips) {
        old_files_add(s->old, f);
    }
}

bool rotated_count_denied(const char *log, struct denied_search *s)
{
    visit(log, 0, &(struct visitor){learn_denied_style, s, DENIED, NULL});
    return visit(log, 0, &(struct visitor){count_denied, s, DENIED, NULL});
}

void old_files_free(struct old_files *old)
{
    free(old->path);
    buf_free(&old->prints);
}
