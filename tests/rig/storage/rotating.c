/* rotating.c: a model of rotating drives, behind the drives' seam.
 *
 * `make build/tests/godwit-rotating` links the server with this file in the
 * place of drive_posix(). The bytes still go to the system's disks. Each
 * drive's folder has one arm, which serves requests in the order of their
 * arrival, and the caller waits as long as that would take:
 *
 *   read, write   one access, unless it continues where the arm is, and the
 *                 time of its bytes
 *   sync          one access, of a file or of the folder
 *   open          one access, the first time for each name
 *   list          one access, and the time of the names
 *
 * Nothing is cached, because a full drive is far larger than the memory.
 *
 * ROTATING_SLOWER=N makes everything N times as slow, for a machine that cannot
 * feed several drives at full speed. The server's timers do not slow down, so
 * only every Nth use of a drive's identity and note then counts. With
 * ROTATING_COUNTS=FOLDER, each drive has a file there, named by its path with
 * '_' for '/', that holds its struct counts.
 */
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "node/drive.h"
#include "node/drive_identity.h"
#include "node/drive_note.h"

#define ACCESS_NS 8000000
#define BYTE_NS 5     /* 200 MB/s */
#define NAME_BYTES 32 /* of an entry in a folder */
#define SECOND_NS 1000000000
#define ARMS_MAX 256
#define NAMES_MAX (1u << 20) /* far more than the segments of a drive */

struct counts {
    uint64_t accesses, read_bytes, written_bytes, syncs, busy_ns;
};

enum timed_use { TIMED_READ, TIMED_WRITE, TIMED_SYNC, TIMED_USES };

/* Guarded by `lock`. */
struct arm {
    char *dir;
    uint64_t free_at_ns;
    uint32_t name; /* where the last transfer ended */
    uint64_t offset;
    bool opened[NAMES_MAX];
    struct counts *counts;
    atomic_uint timed_uses[TIMED_USES];
};

struct file {
    struct drive_file *real;
    struct arm *arm;
    uint32_t name;
    bool timed; /* the server uses it at fixed intervals */
};

const struct drive_ops *__real_drive_posix(void);
const struct drive_ops *__wrap_drive_posix(void);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct arm *arms[ARMS_MAX];
static const struct drive_ops *real;
static struct drive_ops model;
static uint64_t slower = 1;

static struct counts *counts_of(const char *dir)
{
    const char *folder = getenv("ROTATING_COUNTS");
    struct counts *counts;
    char *path, *slash;
    int fd;

    if (folder == NULL) {
        return mem_calloc(1, sizeof *counts);
    }
    path = mem_printf("%s/%s", folder, dir);
    while ((slash = strchr(path + strlen(folder) + 1, '/')) != NULL) {
        *slash = '_';
    }
    fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    CHECK(fd >= 0 && ftruncate(fd, sizeof *counts) == 0);
    counts =
        mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    CHECK(counts != MAP_FAILED);
    close(fd);
    free(path);
    return counts;
}

static struct arm *arm_of(const char *dir)
{
    size_t i = 0;

    pthread_mutex_lock(&lock);
    while (arms[i] != NULL && strcmp(arms[i]->dir, dir) != 0) {
        i++;
        CHECK(i < ARMS_MAX);
    }
    if (arms[i] == NULL) {
        arms[i] = mem_calloc(1, sizeof *arms[i]);
        arms[i]->dir = mem_printf("%s", dir);
        arms[i]->counts = counts_of(dir);
    }
    pthread_mutex_unlock(&lock);
    return arms[i];
}

/* FNV-1a. No name has the number 0, which stands for any other place. */
static uint32_t number_of(const char *name)
{
    uint32_t hash = 2166136261u;

    for (; *name != '\0'; name++) {
        hash = (hash ^ (uint8_t)*name) * 16777619u;
    }
    return hash | 1u << 31;
}

/* Wait for the arm, and then for a transfer of @bytes. */
static void use(struct arm *arm, uint32_t name, uint64_t offset, uint64_t bytes,
                uint64_t *counter, uint64_t amount)
{
    struct timespec t;
    uint64_t now_ns, busy_ns;
    bool seeks;

    clock_gettime(CLOCK_MONOTONIC, &t);
    now_ns = (uint64_t)t.tv_sec * SECOND_NS + (uint64_t)t.tv_nsec;
    pthread_mutex_lock(&lock);
    seeks = name == 0 || name != arm->name || offset != arm->offset;
    busy_ns = ((seeks ? ACCESS_NS : 0) + bytes * BYTE_NS) * slower;
    arm->name = name;
    arm->offset = offset + bytes;
    arm->free_at_ns =
        (arm->free_at_ns > now_ns ? arm->free_at_ns : now_ns) + busy_ns;
    arm->counts->accesses += seeks;
    arm->counts->busy_ns += busy_ns;
    *counter += amount;
    t.tv_sec = (time_t)(arm->free_at_ns / SECOND_NS);
    t.tv_nsec = (long)(arm->free_at_ns % SECOND_NS);
    pthread_mutex_unlock(&lock);
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL) != 0) {
    }
}

static void use_to_sync(struct arm *arm)
{
    use(arm, 0, 0, 0, &arm->counts->syncs, 1);
}

static void use_to_read(struct arm *arm, uint32_t name, uint64_t offset,
                        uint64_t bytes)
{
    use(arm, name, offset, bytes, &arm->counts->read_bytes, bytes);
}

static struct file *file_of(struct drive_file *file)
{
    return (struct file *)file;
}

static bool is_counted(const struct file *f, enum timed_use what)
{
    return !f->timed || f->arm->timed_uses[what]++ % slower == 0;
}

struct listing {
    void (*fn)(void *arg, const char *name);
    void *arg;
    uint64_t count;
};

static void count_name(void *arg, const char *name)
{
    struct listing *listing = arg;

    listing->count++;
    listing->fn(listing->arg, name);
}

static int model_list(void *data, const char *dir,
                      void (*fn)(void *arg, const char *name), void *arg,
                      struct err *err)
{
    struct listing listing = {fn, arg, 0};
    int status = real->list(data, dir, count_name, &listing, err);

    use_to_read(arm_of(dir), 0, 0, listing.count * NAME_BYTES);
    return status;
}

static int model_sync_dir(void *data, const char *dir, struct err *err)
{
    use_to_sync(arm_of(dir));
    return real->sync_dir(data, dir, err);
}

static int model_open(void *data, const char *dir, const char *name,
                      unsigned flags, struct drive_file **out, struct err *err)
{
    struct file file = {.arm = arm_of(dir), .name = number_of(name)};
    int status = real->open(data, dir, name, flags & ~(unsigned)DRIVE_DIRECT,
                            &file.real, err);
    bool known;

    if (status != 0) {
        return status;
    }
    file.timed = strcmp(name, DRIVE_IDENTITY_NAME) == 0 ||
                 strcmp(name, DRIVE_NOTE_NAME) == 0;
    pthread_mutex_lock(&lock);
    known = file.arm->opened[file.name % NAMES_MAX];
    file.arm->opened[file.name % NAMES_MAX] = true;
    pthread_mutex_unlock(&lock);
    if (!known) {
        use_to_read(file.arm, 0, 0, 0);
    }
    *out = memcpy(mem_alloc(sizeof file), &file, sizeof file);
    return 0;
}

static void model_close(void *data, struct drive_file *file)
{
    if (file != NULL) {
        real->close(data, file_of(file)->real);
        free(file);
    }
}

static int model_size(void *data, struct drive_file *file, uint64_t *bytes,
                      struct err *err)
{
    return real->size(data, file_of(file)->real, bytes, err);
}

static bool model_is_replaced(void *data, struct drive_file *file,
                              const char *dir, const char *name)
{
    return real->is_replaced(data, file_of(file)->real, dir, name);
}

static int model_write(void *data, struct drive_file *file,
                       const struct iovec *iov, int count, uint64_t offset,
                       struct err *err)
{
    struct file *f = file_of(file);
    uint64_t bytes = 0;

    for (int i = 0; i < count; i++) {
        bytes += iov[i].iov_len;
    }
    if (is_counted(f, TIMED_WRITE)) {
        use(f->arm, f->name, offset, bytes, &f->arm->counts->written_bytes,
            bytes);
    }
    return real->write(data, f->real, iov, count, offset, err);
}

static int model_read(void *data, struct drive_file *file,
                      const struct iovec *iov, int count, uint64_t offset,
                      size_t *got, struct err *err)
{
    struct file *f = file_of(file);
    int status = real->read(data, f->real, iov, count, offset, got, err);

    if (is_counted(f, TIMED_READ)) {
        use_to_read(f->arm, f->name, offset, status == 0 ? *got : 0);
    }
    return status;
}

static int model_sync(void *data, struct drive_file *file, struct err *err)
{
    if (is_counted(file_of(file), TIMED_SYNC)) {
        use_to_sync(file_of(file)->arm);
    }
    return real->sync(data, file_of(file)->real, err);
}

static int model_allocate(void *data, struct drive_file *file, uint64_t offset,
                          uint64_t bytes, struct err *err)
{
    return real->allocate(data, file_of(file)->real, offset, bytes, err);
}

static int model_truncate(void *data, struct drive_file *file, uint64_t bytes,
                          struct err *err)
{
    return real->truncate(data, file_of(file)->real, bytes, err);
}

__attribute__((constructor)) static void make_model(void)
{
    const char *factor = getenv("ROTATING_SLOWER");

    slower = factor != NULL ? strtoull(factor, NULL, 10) : 1;
    real = __real_drive_posix();
    model = *real;
    model.list = model_list;
    model.sync_dir = model_sync_dir;
    model.open = model_open;
    model.close = model_close;
    model.size = model_size;
    model.is_replaced = model_is_replaced;
    model.write = model_write;
    model.read = model_read;
    model.read_now = NULL;
    model.is_uncached = NULL;
    model.cache_page = NULL;
    model.sync = model_sync;
    model.allocate = model_allocate;
    model.truncate = model_truncate;
}

const struct drive_ops *__wrap_drive_posix(void)
{
    return &model;
}
