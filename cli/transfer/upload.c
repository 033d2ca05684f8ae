#include "cli/transfer/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/s3/media_type.h"
#include "base/text.h"
#include "base/units.h"
#include "cli/frame/parallel.h"
#include "cli/frame/progress.h"
#include "cli/transfer/objects.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"
#include "crypto/digest.h"

#define PIECE ((size_t)256 << 10)
#define STATE_MAX ((size_t)128 << 10) /* it holds an upload's headers */
#define STREAM_STEP 2000 /* parts of a stream after which they double */
#define MEMORY_MAX GIB   /* for parts from elsewhere at a time */

/* ---- parts in parallel ---- */

struct job {
    const struct upload_options *o;
    struct s3_client_upload upload;
    pthread_mutex_t mutex;
    int fd;
    const struct stat *before;          /* of @fd, if it is a regular file */
    const struct upload_source *source; /* instead of @fd; or NULL */
    bool stream;                        /* read in order, size not known */
    uint64_t size;                      /* of the file */
    uint64_t part_bytes;
    /* under mutex */
    unsigned next;         /* number of the part to take */
    bool ended;            /* nothing is left to take */
    struct s3_part *parts; /* by number - 1 */
    size_t count;
    int rc;
    struct err err;
};

static void on_bytes(void *arg, int64_t bytes)
{
    progress_add(arg, bytes);
}

static struct s3_body body_of(const struct upload_options *o)
{
    struct s3_body b = {.fd = -1};

    if (o->progress != NULL) {
        b.progress = on_bytes;
        b.progress_arg = o->progress;
    }
    return b;
}

/* Fill @p from @fd; *@len is less than @max only at the end. */
static int read_full(int fd, uint8_t *p, size_t max, size_t *len,
                     struct err *err)
{
    size_t n = 0;

    while (n < max) {
        ssize_t got = read(fd, p + n, max - n);
        /* Any process that shares a pipe can make it non-blocking. */
        if (got < 0 && errno == EAGAIN &&
            poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) >= 0) {
            continue;
        }
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got < 0) {
            return err_errno(err, "read");
        }
        if (got == 0) {
            break;
        }
        n += (size_t)got;
    }
    *len = n;
    return 0;
}

static void fail_job(struct job *j, int rc, const struct err *err)
{
    if (j->rc == 0) {
        j->rc = rc;
        j->err = *err;
    }
    j->ended = true;
}

static void reserve_part(struct job *j, unsigned number)
{
    if (number > j->count) {
        j->parts = mem_realloc(j->parts, number * sizeof *j->parts);
        memset(j->parts + j->count, 0, (number - j->count) * sizeof *j->parts);
        j->count = number;
    }
}

/* The next part of a file that is not there yet; mutex held. */
static unsigned take_file_part(struct job *j, struct s3_body *b)
{
    while (!j->ended) {
        unsigned number = j->next++;
        uint64_t at = (uint64_t)(number - 1) * j->part_bytes;
        if (at >= j->size) {
            j->ended = true;
            return 0;
        }
        if (j->parts[number - 1].etag == NULL) {
            b->fd = j->fd;
            b->offset = at;
            b->size = smaller_u64(j->size - at, j->part_bytes);
            return number;
        }
    }
    return 0;
}

static uint64_t stream_part_bytes(const struct job *j, unsigned number)
{
    uint64_t bytes = j->part_bytes << (number - 1) / STREAM_STEP;

    return bytes < S3_CLIENT_PART_MAX ? bytes : S3_CLIENT_PART_MAX;
}

/* The next part of a stream, read into *@memory; mutex held. */
static unsigned take_stream_part(struct job *j, struct s3_body *b,
                                 uint8_t **memory)
{
    struct err err = {{0}};
    size_t max = (size_t)stream_part_bytes(j, j->next);
    size_t len = 0;
    int rc;

    if (j->ended) {
        return 0;
    }
    if (j->next > S3_CLIENT_PARTS_MAX) {
        rc = err_set(&err, ERR_LIMIT,
                     "the stream is too long for %d parts: give a larger "
                     "--part-size",
                     S3_CLIENT_PARTS_MAX);
        fail_job(j, rc, &err);
        return 0;
    }
    *memory = mem_realloc(*memory, max);
    rc = read_full(j->fd, *memory, max, &len, &err);
    if (rc != 0) {
        fail_job(j, rc, &err);
        return 0;
    }
    j->ended = len < max;
    if (len == 0) {
        return 0;
    }
    b->data = *memory;
    b->size = len;
    reserve_part(j, j->next);
    return j->next++;
}

static void send_parts(void *arg, size_t thread)
{
    struct job *j = arg;
    uint8_t *memory = NULL;

    (void)thread;
    for (;;) {
        struct s3_body b = body_of(j->o);
        struct err err = {{0}};
        struct s3_part part = {.etag = NULL};
        unsigned number;
        int rc = 0;
        pthread_mutex_lock(&j->mutex);
        number = j->stream ? take_stream_part(j, &b, &memory)
                           : take_file_part(j, &b);
        pthread_mutex_unlock(&j->mutex);
        if (number == 0) {
            break;
        }
        if (j->source != NULL) {
            b.data = memory = mem_realloc(memory, (size_t)b.size);
            rc = j->source->read(j->source->arg, b.offset, memory,
                                 (size_t)b.size, &err);
        }
        if (rc == 0) {
            rc = s3_client_upload_part(j->o->client, &j->upload, number, &b,
                                       &part, &err);
        }
        pthread_mutex_lock(&j->mutex);
        if (rc != 0) {
            err_wrap(&err, rc, "part %u", number);
            fail_job(j, rc, &err);
        } else {
            j->parts[number - 1] = part;
        }
        pthread_mutex_unlock(&j->mutex);
    }
    free(memory);
}

static uint64_t mtime_ns(const struct stat *st)
{
    return (uint64_t)st->st_mtim.tv_sec * 1000000000 +
           (uint64_t)st->st_mtim.tv_nsec;
}

static bool has_changed(int fd, const struct stat *before)
{
    struct stat now;

    return fstat(fd, &now) != 0 || now.st_size != before->st_size ||
           mtime_ns(&now) != mtime_ns(before);
}

/* Send what is missing and complete. */
static int run_job(struct job *j, struct err *err)
{
    CHECK(j->o->parallel >= 1 && j->o->parallel <= UPLOAD_PARALLEL_MAX);
    pthread_mutex_init(&j->mutex, NULL);
    parallel_each(j->o->parallel, j->o->parallel, send_parts, j);
    pthread_mutex_destroy(&j->mutex);
    if (j->rc != 0) {
        return err_set(err, j->rc, "%s", j->err.text);
    }
    if (j->before != NULL && has_changed(j->fd, j->before)) {
        return err_set(err, ERR_MISMATCH, "changed during the upload");
    }
    j->upload.etag = j->o->etag;
    return s3_client_complete_upload(j->o->client, &j->upload, j->parts,
                                     j->count, err);
}

static void free_parts(struct job *j)
{
    struct s3_parts p = {j->parts, j->count};

    s3_parts_free(&p);
    j->parts = NULL;
    j->count = 0;
}

/* ---- what is there already ---- */

bool upload_same_md5(int fd, uint64_t offset, uint64_t size, const char *etag)
{
    uint8_t *piece = mem_realloc(NULL, PIECE);
    uint8_t sum[DIGEST_MAX];
    char quoted[40] = "\"";
    struct digest md5 = {0};
    bool whole = true;

    digest_init(&md5, DIGEST_MD5);
    while (size > 0 && whole) {
        size_t max = size < PIECE ? (size_t)size : PIECE;
        ssize_t n = pread(fd, piece, max, (off_t)offset);
        whole = n > 0;
        if (whole) {
            digest_update(&md5, piece, (size_t)n);
            offset += (uint64_t)n;
            size -= (uint64_t)n;
        }
    }
    digest_final(&md5, sum);
    free(piece);
    text_hex(sum, 16, quoted + 1);
    quoted[33] = '"';
    quoted[34] = '\0';
    /* Some servers leave the quotes out. */
    return whole &&
           (strcmp(etag, quoted) == 0 ||
            (strlen(etag) == 32 && strncmp(etag, quoted + 1, 32) == 0));
}

/* Mark the parts that the server has and that are the file's. */
static void adopt_parts(struct job *j, struct s3_parts *there)
{
    for (size_t i = 0; i < there->count; i++) {
        struct s3_part *p = &there->items[i];
        uint64_t at = (uint64_t)(p->number - 1) * j->part_bytes;
        uint64_t due;
        if (p->number > j->count) {
            continue;
        }
        due = smaller_u64(j->size - at, j->part_bytes);
        if (p->size == due && upload_same_md5(j->fd, at, due, p->etag)) {
            j->parts[p->number - 1] = *p;
            p->etag = NULL;
            if (j->o->progress != NULL) {
                progress_skip(j->o->progress, due);
            }
        }
    }
}

/* Sets *@id to the upload named in @state, whose first line is the id and whose
 * others are its @traits. ERR_NO_UPLOAD: there is none, or it cannot be used
 * and is aborted. */
static int resume(struct job *j, const char *state, const char *traits,
                  char **id, struct err *err)
{
    struct s3_client_upload old = j->upload;
    struct buf text = {0};
    struct s3_parts there;
    size_t len;
    char *end;
    bool same;
    int rc;

    if (state == NULL || fs_read(state, STATE_MAX, &text, NULL) != 0 ||
        text.len == 0) {
        buf_free(&text);
        return ERR_NO_UPLOAD;
    }
    *id = (char *)buf_take(&text, &len);
    end = *id + strcspn(*id, "\n");
    old.id = *id;
    same = *end == '\n' && strcmp(end + 1, traits) == 0;
    *end = '\0';
    rc = same ? s3_client_list_parts(j->o->client, &old, &there, err) : 0;
    if (!same || s3_trial_is_refusal(rc) || rc == ERR_CORRUPT) {
        s3_client_abort_upload(j->o->client, &old, NULL);
        rc = ERR_NO_UPLOAD;
    }
    if (rc != 0) {
        free(*id);
        *id = NULL;
        return rc;
    }
    adopt_parts(j, &there);
    s3_parts_free(&there);
    return 0;
}

char *upload_state_folder(const char *name)
{
    const char *base = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");

    if (base != NULL && *base == '/') {
        return mem_printf("%s/godwit/%s", base, name);
    }
    if (home != NULL && *home != '\0') {
        return mem_printf("%s/.local/state/godwit/%s", home, name);
    }
    return NULL;
}

char *upload_state_path(const char *endpoint, const char *bucket,
                        const char *key, const char *path)
{
    char *folder, *state;
    char whole[PATH_MAX];
    uint8_t sum[DIGEST_MAX];
    char hex[65];
    struct buf b = {0};

    if (realpath(path, whole) == NULL ||
        (folder = upload_state_folder("uploads")) == NULL) {
        return NULL;
    }
    buf_printf(&b, "%s\n%s\n%s\n%s", endpoint, bucket, key, whole);
    digest_of(DIGEST_SHA256, b.data, b.len, sum);
    buf_free(&b);
    state = mem_printf("%s/%s", folder, text_hex(sum, 16, hex));
    free(folder);
    return state;
}

/* Remember the upload for another run. That it cannot be is no failure: it
 * only cannot be continued. */
static void keep_state(const char *state, const char *id, const char *traits)
{
    char *folder;
    char *slash;
    char *text;

    if (state == NULL) {
        return;
    }
    folder = mem_strdup(state);
    slash = strrchr(folder, '/');
    *slash = '\0';
    text = mem_printf("%s\n%s", id, traits);
    if (fs_mkdirs(folder, NULL) == 0) {
        (void)fs_write(state, text, strlen(text), 0600, NULL);
    }
    free(text);
    free(folder);
}

/* An upload keeps the headers and encryption that it began with. Only a new
 * upload shows which encryption the bucket gives now, so one is begun even if
 * the old one can then be resumed. */
static int begin_or_resume(struct job *j, const struct s3_put *put,
                           const char *state, char **id, struct err *err)
{
    char *fresh, *encryption, *traits;
    struct buf text = {0};
    int rc =
        s3_client_create_upload(j->o->client, put, &fresh, &encryption, err);

    if (rc != 0) {
        return rc;
    }
    buf_printf(&text, "%s\n%s\n%llu\n%llu\n%llu", put->content_type, encryption,
               (unsigned long long)j->size,
               (unsigned long long)mtime_ns(j->before),
               (unsigned long long)j->part_bytes);
    for (size_t i = 0; i < put->header_count; i++) {
        buf_printf(&text, "\n%s:%s", put->headers[i].name,
                   put->headers[i].value);
    }
    traits = (char *)text.data;
    rc = resume(j, state, traits, id, err);
    if (rc == ERR_NO_UPLOAD) {
        keep_state(state, fresh, traits);
        *id = fresh;
        rc = 0;
    } else {
        j->upload.id = fresh;
        s3_client_abort_upload(j->o->client, &j->upload, NULL);
        free(fresh);
    }
    j->upload.id = *id;
    buf_free(&text);
    free(encryption);
    return rc;
}

/* ---- files and streams ---- */

const char *upload_content_type(const char *key)
{
    const char *type = media_type_of(key);

    return type != NULL ? type : "application/octet-stream";
}

static struct s3_put put_of(const struct upload_options *o, const char *bucket,
                            const char *key)
{
    return (struct s3_put){.bucket = bucket,
                           .key = key,
                           .content_type = o->content_type != NULL
                                               ? o->content_type
                                               : upload_content_type(key),
                           .headers = o->headers,
                           .header_count = o->header_count,
                           .if_none_match = o->no_clobber ? "*" : NULL};
}

static int put_single(const struct upload_options *o, struct s3_body body,
                      const char *bucket, const char *key, struct err *err)
{
    struct s3_put p = put_of(o, bucket, key);

    p.body = body;
    return s3_client_put_object(o->client, &p, o->etag, err);
}

int upload_bytes(const struct upload_options *o, const void *p, size_t len,
                 const char *bucket, const char *key, struct err *err)
{
    struct s3_body body = body_of(o);

    body.data = p;
    body.size = len;
    return put_single(o, body, bucket, key, err);
}

static int check_clobber(const struct upload_options *o, const char *bucket,
                         const char *key, bool is_plain_put, struct err *err)
{
    const struct objects b = {.client = o->client, .bucket = bucket};
    struct clobber_facts facts = {.honours_condition = o->honours_condition,
                                  .is_plain_put = is_plain_put};
    enum clobber_step step;
    int rc;

    if (!o->no_clobber) {
        return 0;
    }
    if (transfer_rule_clobber(facts) == CLOBBER_LOOK &&
        (rc = objects_look(&b, key, &facts.key, err)) != 0) {
        return rc;
    }
    step = transfer_rule_clobber(facts);
    CHECK(step != CLOBBER_LOOK);
    if (step == CLOBBER_EXISTS) {
        return err_set(err, ERR_PRECONDITION, "already exists");
    }
    if (step == CLOBBER_WRITE_BLINDLY && o->wrote_blindly != NULL) {
        *o->wrote_blindly = true;
    }
    return step == CLOBBER_REFUSE ? ERR_DENIED : 0;
}

int upload_refuse_clobber(const struct upload_options *o, const char *bucket,
                          const char *key, struct err *err)
{
    return check_clobber(o, bucket, key, false, err);
}

static int put_plain(const struct upload_options *o, struct s3_body body,
                     const char *bucket, const char *key, struct err *err)
{
    int rc = check_clobber(o, bucket, key, true, err);

    return rc != 0 ? rc : put_single(o, body, bucket, key, err);
}

/* Room for all parts, whose size is known. */
static int reserve_parts(struct job *j, struct err *err)
{
    if (j->part_bytes > S3_CLIENT_PART_MAX) {
        return err_set(err, ERR_LIMIT,
                       "an object has at most %d parts of 5 GiB (48.8 TiB)",
                       S3_CLIENT_PARTS_MAX);
    }
    reserve_part(j, (unsigned)((j->size + j->part_bytes - 1) / j->part_bytes));
    return 0;
}

static int put_parts(const struct upload_options *o, int fd,
                     const struct stat *st, const char *path,
                     const char *bucket, const char *key, struct err *err)
{
    uint64_t size = (uint64_t)st->st_size;
    struct job j = {
        .o = o,
        .upload = {.bucket = bucket, .key = key, .no_clobber = o->no_clobber},
        .fd = fd,
        .before = st,
        .size = size,
        .part_bytes = upload_part_size(size, o->part_bytes),
        .next = 1};
    char *state = upload_state_path(o->endpoint, bucket, key, path);
    struct s3_put put = put_of(o, bucket, key);
    char *id = NULL;
    bool useless;
    int rc = reserve_parts(&j, err);

    rc = rc != 0 ? rc : upload_refuse_clobber(o, bucket, key, err);
    if (rc != 0) {
        goto done;
    }
    rc = begin_or_resume(&j, &put, state, &id, err);
    rc = rc != 0 ? rc : run_job(&j, err);
    /* An object came there meanwhile, the store rejects a part that it lists,
     * or the parts are of an older file. */
    useless = id != NULL && (rc == ERR_PRECONDITION || rc == ERR_BAD_PART ||
                             (rc != 0 && has_changed(fd, st)));
    if (useless) {
        s3_client_abort_upload(o->client, &j.upload, NULL);
    }
    /* Aborted under our hands it is begun anew next time. */
    if (state != NULL && (rc == 0 || useless || rc == ERR_NO_UPLOAD)) {
        unlink(state);
    }
done:
    free_parts(&j);
    free(id);
    free(state);
    return rc;
}

/* The files of /proc and /sys, and of some FUSE mounts, give a wrong size. */
static bool ends_at(int fd, off_t size)
{
    char probe[2];

    return pread(fd, probe, sizeof probe, size - (size > 0)) == (size > 0);
}

/* A store that serves a folder has each object in the file BUCKET/KEY. */
static bool may_be_target(const char *path, const char *bucket, const char *key)
{
    char *real = realpath(path, nullptr);
    char *place = mem_printf("/%s/%s", bucket, key);
    bool may_be = real != nullptr && text_ends(real, place);

    free(real);
    free(place);
    return may_be;
}

/* rclone empties a file before it has read the request that replaces it. */
static int put_from_memory(const struct upload_options *o, const char *path,
                           const char *bucket, const char *key, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf bytes = {};
    int rc = fs_read(path, o->multipart_min, &bytes, err);

    if (rc == 0) {
        rc = check_clobber(o, bucket, key, true, err);
    }
    return rc != 0 ? rc
                   : upload_bytes(o, bytes.data, bytes.len, bucket, key, err);
}

static int send_file(const struct upload_options *o, int fd,
                     const struct stat *st, const char *path,
                     const char *bucket, const char *key, struct err *err)
{
    struct s3_body body = body_of(o);

    if ((uint64_t)st->st_size >= o->multipart_min) {
        return put_parts(o, fd, st, path, bucket, key, err);
    }
    if (!ends_at(fd, st->st_size)) {
        return upload_stream(o, fd, bucket, key, err);
    }
    if (st->st_size > 0 && may_be_target(path, bucket, key)) {
        return put_from_memory(o, path, bucket, key, err);
    }
    body.fd = fd;
    body.size = (uint64_t)st->st_size;
    return put_plain(o, body, bucket, key, err);
}

static int put_file(const struct upload_options *o, int fd,
                    const struct stat *before, const char *path,
                    const char *bucket, const char *key, struct err *err)
{
    int rc = send_file(o, fd, before, path, bucket, key, err);

    if (rc != 0) {
        return err_wrap(err, rc, "%s", path);
    }
    if (has_changed(fd, before)) {
        return err_set(err, ERR_IO,
                       "%s: changed during the upload; the object may mix old "
                       "and new bytes",
                       path);
    }
    return 0;
}

int upload_file(const struct upload_options *o, const char *path,
                const char *bucket, const char *key, struct err *err)
{
    struct stat before;
    int rc;
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return err_errno(err, "%s", path);
    }
    if (fstat(fd, &before) != 0) {
        rc = err_errno(err, "%s", path);
    } else if (S_ISDIR(before.st_mode)) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: is a folder; use -r", path);
    } else if (S_ISREG(before.st_mode)) {
        rc = put_file(o, fd, &before, path, bucket, key, err);
    } else {
        rc = upload_stream(o, fd, bucket, key, err);
    }
    close(fd);
    return rc;
}

int upload_stream(const struct upload_options *o, int fd, const char *bucket,
                  const char *key, struct err *err)
{
    struct job j = {
        .o = o,
        .upload = {.bucket = bucket, .key = key, .no_clobber = o->no_clobber},
        .fd = fd,
        .stream = true,
        .part_bytes = o->part_bytes};
    size_t max = (size_t)o->part_bytes;
    uint8_t *first = mem_realloc(NULL, max);
    struct s3_body body = body_of(o);
    struct s3_put put = put_of(o, bucket, key);
    char *id = NULL;
    size_t len;
    int rc = read_full(fd, first, max, &len, err);

    if (rc != 0) {
        goto done;
    }
    body.data = first;
    body.size = len;
    if (len < max) { /* all of it */
        rc = put_plain(o, body, bucket, key, err);
        goto done;
    }
    rc = upload_refuse_clobber(o, bucket, key, err);
    if (rc == 0) {
        rc = s3_client_create_upload(o->client, &put, &id, NULL, err);
    }
    if (rc != 0) {
        goto done;
    }
    j.upload.id = id;
    reserve_part(&j, 1);
    rc =
        s3_client_upload_part(o->client, &j.upload, 1, &body, &j.parts[0], err);
    if (rc == 0) {
        j.next = 2;
        rc = run_job(&j, err);
    }
    if (rc != 0) {
        s3_client_abort_upload(o->client, &j.upload, NULL);
    }
done:
    free_parts(&j);
    free(first);
    free(id);
    return rc;
}

int upload_source(const struct upload_options *o, const struct upload_source *s,
                  const char *bucket, const char *key, struct err *err)
{
    struct upload_options own = *o;
    struct job j = {.o = &own,
                    .upload = {.bucket = bucket,
                               .key = key,
                               .no_clobber = o->no_clobber,
                               .crc64nvme = s->crc64nvme},
                    .fd = -1,
                    .source = s,
                    .size = s->size,
                    .part_bytes = upload_part_size(s->size, o->part_bytes),
                    .next = 1};
    struct s3_put put = put_of(o, bucket, key);
    char *id = NULL;
    int rc = reserve_parts(&j, err);

    rc = rc != 0 ? rc : upload_refuse_clobber(o, bucket, key, err);
    rc =
        rc != 0 ? rc : s3_client_create_upload(o->client, &put, &id, NULL, err);
    if (rc == 0) {
        while (own.parallel > 1 && own.parallel * j.part_bytes > MEMORY_MAX) {
            own.parallel--;
        }
        j.upload.id = id;
        rc = run_job(&j, err);
        if (rc != 0) {
            s3_client_abort_upload(o->client, &j.upload, NULL);
        }
    }
    free_parts(&j);
    free(id);
    return rc;
}
