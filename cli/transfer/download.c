#include "cli/transfer/download.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/files/whole_file.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/frame/progress.h"
#include "cli/transfer/part_record.h"
#include "cli/transfer/transfer_rule.h"
#include "cli/transfer/unseal.h"
#include "client/s3_client.h"
#include "client/s3_head.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "store/documents/s3_attrs.h"

#define PIECE ((size_t)256 << 10)
#define ERR_CONTINUE 1000 /* not an error: ask again from an offset */

struct job {
    const struct download_options *o;
    const char *bucket;
    const char *key;
    const char *path;
    int fd; /* of the part file; -1 before the answer */
    char *part_path;
    char *etag;
    char *checksum; /* of the whole object, in base64; NULL: none */
    enum digest_kind kind;
    struct part_record record; /* it is kept only if there is no checksum */
    enum resume_step resume;
    uint64_t have; /* bytes that were there */
};

static int on_bytes(void *arg, const void *p, size_t len, struct err *err)
{
    struct job *j = arg;
    int rc = fs_write_all(j->fd, p, len) == 0 ? 0 : err_errno(err, "write");

    if (rc == 0) {
        part_record_add(&j->record, p, len);
    }
    if (rc == 0 && j->o->progress != NULL) {
        progress_add(j->o->progress, (int64_t)len);
    }
    return rc;
}

char *download_part_path(const char *endpoint, const char *bucket,
                         const char *key, const char *etag, uint64_t size,
                         const char *path)
{
    struct buf b = {0};
    uint8_t sum[DIGEST_MAX];
    char hex[17];

    buf_printf(&b, "%s\n%s\n%s\n%s\n%llu", endpoint, bucket, key, etag,
               (unsigned long long)size);
    digest_of(DIGEST_SHA256, b.data, b.len, sum);
    buf_free(&b);
    return whole_file_part_path(path,
                                strtoull(text_hex(sum, 8, hex), NULL, 16));
}

/* Open the part file for this process alone: two that write one would spoil
 * it. */
static int open_part(struct job *j, struct err *err)
{
    struct stat own, now;

    for (;;) {
        j->fd =
            open(j->part_path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666);
        if (j->fd < 0) {
            return err_errno(err, "%s", j->part_path);
        }
        if (flock(j->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
            return err_set(err, ERR_LOCKED,
                           "%s: another process is writing this file",
                           j->part_path);
        }
        /* Who had it may have given it its name just now. */
        if (fstat(j->fd, &own) == 0 && stat(j->part_path, &now) == 0 &&
            own.st_ino == now.st_ino) {
            return 0;
        }
        close(j->fd);
    }
}

const char *download_crc_of(const struct s3_info *info)
{
    return s3_head_checksum(&info->response, "x-amz-checksum-crc64nvme");
}

static void tell_headers(const struct download_options *o,
                         const struct s3_info *info)
{
    if (o->on_headers != NULL) {
        o->on_headers(o->arg, info);
    }
}

char *download_checksum_of(const struct s3_info *info, enum digest_kind *kind)
{
    for (int n = 0; n < DIGEST_KINDS; n++) {
        const char *value = s3_head_checksum(
            &info->response, s3_checksum_header((enum digest_kind)n));

        if (value != NULL) {
            *kind = (enum digest_kind)n;
            return mem_strdup(value);
        }
    }
    return NULL;
}

int download_compare(struct digest *d, const char *checksum, struct err *err)
{
    const char *name = digest_name(d->kind);
    uint8_t sum[DIGEST_MAX];
    char text[BASE64_MAX(DIGEST_MAX)];
    size_t len = digest_final(d, sum);

    if (strcmp(base64_write(sum, len, text), checksum) != 0) {
        return err_set(err, ERR_MISMATCH,
                       "the bytes do not match the stored %s", name);
    }
    return 0;
}

/* The answer's head came: open the part file. When it holds bytes already, end
 * this answer and ask for the rest. */
static int on_begin(void *arg, const struct s3_info *info, struct err *err)
{
    struct job *j = arg;
    struct stat st;
    int rc;

    if (j->fd >= 0) {
        return 0; /* the rest comes */
    }
    j->checksum = download_checksum_of(info, &j->kind);
    tell_headers(j->o, info);
    j->etag = mem_strdup(info->etag);
    j->part_path = download_part_path(j->o->endpoint, j->bucket, j->key,
                                      info->etag, info->size, j->path);
    rc = open_part(j, err);
    if (rc != 0) {
        return rc;
    }
    if (j->checksum == NULL && s3_head_is_etag(info->etag)) {
        j->record.path = whole_file_part_path(
            j->path, crc64nvme(0, name_last(j->part_path),
                               strlen(name_last(j->part_path))));
    }
    whole_file_inherit(j->fd, j->path, S_IRUSR | S_IWUSR); /* for a next run */
    j->have = fstat(j->fd, &st) == 0 ? (uint64_t)st.st_size : 0;
    j->resume = transfer_rule_resume(
        (struct resume_facts){.part_bytes = j->have,
                              .object_bytes = info->size,
                              .has_etag = s3_head_is_etag(info->etag),
                              .has_checksum = j->checksum != NULL});
    if (j->resume != RESUME_ANEW) {
        return ERR_CONTINUE;
    }
    if (ftruncate(j->fd, 0) != 0) {
        return err_errno(err, "%s", j->part_path);
    }
    return 0;
}

/* Returns ERR_MISMATCH unless the part file has the object's checksum. */
static int check_part(const struct job *j, struct err *err)
{
    uint8_t *piece = mem_realloc(NULL, PIECE);
    struct digest d = {0};
    off_t at = 0;
    ssize_t n;
    int rc;

    digest_init(&d, j->kind);
    while ((n = pread(j->fd, piece, PIECE, at)) > 0) {
        digest_update(&d, piece, (size_t)n);
        at += n;
    }
    rc = n < 0 ? err_errno(err, "%s", j->part_path)
               : download_compare(&d, j->checksum, err);
    digest_free(&d);
    free(piece);
    return rc;
}

static int fetch(struct job *j, struct err *err)
{
    struct s3_get g = {.bucket = j->bucket,
                       .key = j->key,
                       .version = j->o->version,
                       .if_match = j->o->etag,
                       .begin = on_begin,
                       .sink = on_bytes,
                       .arg = j};
    struct s3_info info;
    int rc = s3_client_get_object(j->o->client, &g, err);

    if (rc != ERR_CONTINUE) {
        return rc;
    }
    if (j->resume == RESUME_BY_RECORD) {
        part_record_verify(&j->record, j->fd);
        j->have = j->record.bytes;
    }
    if (j->o->progress != NULL) {
        progress_skip(j->o->progress, j->have);
    }
    if (ftruncate(j->fd, (off_t)j->have) != 0 ||
        lseek(j->fd, 0, SEEK_END) < 0) {
        return err_errno(err, "%s", j->part_path);
    }
    /* All may be there: a range would be past the end. */
    rc = s3_client_head_version(j->o->client, j->bucket, j->key, j->o->version,
                                &info, err);
    if (rc != 0) {
        return rc;
    }
    g.offset = j->have;
    g.if_match = j->etag;
    rc = 0;
    if (info.size > j->have || strcmp(info.etag, j->etag) != 0) {
        rc = s3_client_get_object(j->o->client, &g, err);
    }
    s3_info_free(&info);
    return rc == 0 && j->resume == RESUME_BY_CHECKSUM ? check_part(j, err) : rc;
}

int download_make_folders(const char *path, struct err *err)
{
    char *folder = mem_strdup(path);
    int rc = 0;

    for (char *p = folder + 1; rc == 0 && (p = strchr(p, '/')) != NULL; p++) {
        *p = '\0';
        if (mkdir(folder, 0777) != 0 && errno != EEXIST) {
            rc = err_errno(err, "%s", folder);
        }
        *p = '/';
    }
    free(folder);
    return rc;
}

int download_check_inside(const char *path, size_t root_len, struct err *err)
{
    char *folder = mem_strdup(path);
    struct stat st;
    int rc = 0;

    for (char *p = folder + root_len; rc == 0 && (p = strchr(p, '/')) != NULL;
         p++) {
        *p = '\0';
        if (lstat(folder, &st) == 0 && !S_ISDIR(st.st_mode)) {
            rc = err_set(
                err, ERR_DENIED, "%s: not written: %s is %s", path, folder,
                S_ISLNK(st.st_mode)
                    ? "a link, which may lead outside the target folder"
                    : "not a folder");
        }
        *p = '/';
    }
    free(folder);
    return rc;
}

const char *download_name(const char *relative, char **path)
{
    const char *last = name_last(relative);
    struct buf b = {0};
    size_t len;

    for (const char *p = relative; *p != '\0'; p += strspn(p, "/")) {
        len = strcspn(p, "/");
        if (len == 2 && p[0] == '.' && p[1] == '.') {
            buf_free(&b);
            return "the key would lead outside the target folder";
        }
        if (len > 0 && !(len == 1 && p[0] == '.')) {
            buf_printf(&b, "%s%.*s", b.len > 0 ? "/" : "", (int)len, p);
        }
        p += len;
    }
    if (*last == '\0' || strcmp(last, ".") == 0) {
        buf_free(&b);
        return "the key is not a valid file name";
    }
    *path = (char *)buf_take(&b, &len);
    return NULL;
}

/* ---- in one pass: to a special file, or opened on the way ---- */

struct pass {
    const struct download_options *o;
    struct whole_file out;
    struct unseal *unseal; /* NULL: as stored */
    struct progress *progress;
    uint8_t first[UNSEAL_SNIFF];
    size_t first_len;
};

static int on_pass_begin(void *arg, const struct s3_info *info, struct err *err)
{
    const struct pass *pass = arg;

    (void)err;
    tell_headers(pass->o, info);
    return 0;
}

static int on_pass(void *arg, const void *p, size_t len, struct err *err)
{
    struct pass *pass = arg;
    size_t kept = smaller_u64(len, sizeof pass->first - pass->first_len);
    int rc = pass->unseal != NULL ? unseal_update(pass->unseal, p, len, err)
                                  : whole_file_write(&pass->out, p, len, err);

    memcpy(pass->first + pass->first_len, p, kept);
    pass->first_len += kept;
    if (rc == 0 && pass->progress != NULL) {
        progress_add(pass->progress, (int64_t)len);
    }
    return rc;
}

static int download_in_one_pass(const struct download_options *o,
                                const char *bucket, const char *key,
                                const char *path, bool only_new,
                                struct err *err)
{
    struct pass pass = {.o = o, .progress = o->progress};
    struct s3_get g = {.bucket = bucket,
                       .key = key,
                       .version = o->version,
                       .if_match = o->etag,
                       .begin = on_pass_begin,
                       .sink = on_pass,
                       .arg = &pass};
    int rc = whole_file_open(path, &pass.out, err);

    if (rc != 0) {
        return rc;
    }
    pass.out.only_new = only_new;
    if (o->identities != NULL) {
        pass.unseal = unseal_new(o->identities, whole_file_write, &pass.out);
    }
    rc = s3_client_get_object(o->client, &g, err);
    if (pass.unseal != NULL) {
        rc = rc == 0 ? unseal_final(pass.unseal, err) : rc;
        unseal_free(pass.unseal);
    } else if (o->left_sealed != NULL) {
        *o->left_sealed = unseal_is_sealed(pass.first, pass.first_len);
    }
    return whole_file_end(&pass.out, rc, err);
}

static bool is_sealed_file(int fd)
{
    uint8_t first[UNSEAL_SNIFF];
    ssize_t len = pread(fd, first, sizeof first, 0);

    return len > 0 && unseal_is_sealed(first, (size_t)len);
}

static int name_part(const struct download_options *o, const char *part,
                     const char *path, bool only_new, struct err *err)
{
    return o->is_in_tree ? whole_file_rename_unsynced(part, path, only_new, err)
                         : whole_file_rename(part, path, only_new, err);
}

int download_file(const struct download_options *o, const char *bucket,
                  const char *key, const char *path, struct err *err)
{
    struct job j = {
        .o = o, .bucket = bucket, .key = key, .path = path, .fd = -1};
    struct stat there;
    bool only_new;
    int rc;

    if (strcmp(path, "-") == 0) {
        return download_in_one_pass(o, bucket, key, path, false, err);
    }
    if (o->no_clobber && stat(path, &there) == 0) {
        return S_ISDIR(there.st_mode)
                   ? err_set(err, ERR_BAD_INPUT, "%s: is a folder", path)
                   : err_set(err, ERR_EXISTS, "%s: already exists", path);
    }
    rc = lstat(path, &there);
    if (rc != 0 && errno == ENAMETOOLONG) {
        return err_set(err, ERR_IO, "the name is too long for this disk");
    }
    if (rc == 0 && S_ISDIR(there.st_mode)) {
        return err_set(err, ERR_IO, "%s: is a folder", path);
    }
    /* Another program may create the file during the download. */
    only_new = o->only_new || (o->no_clobber && rc != 0);
    if (o->identities != NULL || special_is(path)) {
        return download_in_one_pass(o, bucket, key, path, only_new, err);
    }
    rc = fetch(&j, err);
    if (rc == 0) {
        whole_file_inherit(j.fd, path, 0);
    }
    if (rc == 0 && o->left_sealed != NULL) {
        *o->left_sealed = is_sealed_file(j.fd);
    }
    /* The disk may refuse only now what was written; then it cannot be told
     * which bytes a next run would find. */
    if (rc == 0 && fdatasync(j.fd) != 0) {
        rc = err_errno(err, "%s", path);
        unlink(j.part_path);
    }
    if (rc == 0 && (rc = name_part(o, j.part_path, path, only_new, err)) != 0) {
        unlink(j.part_path);
    }
    /* Bytes that are wrong or of an old object are of no use to a next run, nor
     * are those to which the store cannot send the rest. */
    if ((rc == ERR_MISMATCH || rc == ERR_PRECONDITION || rc == ERR_CORRUPT) &&
        j.part_path != NULL) {
        unlink(j.part_path);
    }
    if (rc != 0 && j.part_path != NULL && !fs_lacks(j.part_path)) {
        part_record_flush(&j.record);
    } else {
        part_record_remove(&j.record);
    }
    if (j.fd >= 0) {
        close(j.fd);
    }
    free(j.record.path);
    free(j.part_path);
    free(j.etag);
    free(j.checksum);
    return rc;
}
