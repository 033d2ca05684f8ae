#include "meta/db/wal_copied.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/db/db_damage.h"
#include "meta/db/meta_wal.h"
#include "meta/db/page_sum.h"

#define RECORD_BYTES 20
#define RECORD_CRC_AT 16
/* In SQLite's WAL ("Database File Format", 4.1). */
#define HEADER_SALT_AT 16
#define HEADER_SUM_AT 24
#define FRAME_SALT_AT 8
#define FRAME_SUM_AT 16

/* ---- the record ---- */

void wal_copied_write(const char *path, const struct wal_copied *c)
{
    char *name = mem_printf("%s" WAL_COPIED_SUFFIX, path);
    int fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    uint8_t record[RECORD_BYTES];

    memcpy(record, c->salt, WAL_SALT);
    store_u32(record + 8, c->frames);
    store_u32(record + 12, c->whole);
    store_u32(record + RECORD_CRC_AT, crc32c(0, record, RECORD_CRC_AT));
    if (fd < 0 || pwrite(fd, record, sizeof record, 0) != sizeof record ||
        fdatasync(fd) != 0) {
        unlink(name);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(name);
}

static bool read_record(const char *name, struct wal_copied *out)
{
    int fd = open(name, O_RDONLY | O_CLOEXEC);
    uint8_t record[RECORD_BYTES];
    bool good =
        fd >= 0 && pread(fd, record, sizeof record, 0) == sizeof record &&
        load_u32(record + RECORD_CRC_AT) == crc32c(0, record, RECORD_CRC_AT);

    if (good) {
        memcpy(out->salt, record, WAL_SALT);
        out->frames = load_u32(record + 8);
        out->whole = load_u32(record + 12) != 0;
    }
    if (fd >= 0) {
        close(fd);
    }
    return good;
}

/* ---- the WAL, as SQLite will judge it ---- */

struct wal_sum {
    bool big_endian;
    uint32_t a, b;
};

static uint32_t load_word(const uint8_t *p, bool big_endian)
{
    return big_endian ? __builtin_bswap32(load_u32(p)) : load_u32(p);
}

static void sum_add(struct wal_sum *s, const uint8_t *p, size_t n)
{
    for (size_t i = 0; i < n; i += 8) {
        s->a += load_word(p + i, s->big_endian) + s->b;
        s->b += load_word(p + i + 4, s->big_endian) + s->a;
    }
}

static bool sum_is(const struct wal_sum *s, const uint8_t *p)
{
    return s->a == load_word(p, true) && s->b == load_word(p + 4, true);
}

/* Returns true if SQLite will accept the frames that were copied, or if the WAL
 * has restarted since. Otherwise *@at is the offset of the damage. */
static bool is_intact(int fd, const struct wal_copied *c, uint64_t *at)
{
    uint8_t bytes[META_WAL_FRAME_HEADER + PAGE_SUM_PAGE] = {0};
    ssize_t got = pread(fd, bytes, META_WAL_HEADER, 0);
    struct wal_sum sum = {.big_endian = (bytes[3] & 1) != 0};

    *at = 0;
    sum_add(&sum, bytes, HEADER_SUM_AT);
    if (got != META_WAL_HEADER || bytes[0] == 0 ||
        !sum_is(&sum, bytes + HEADER_SUM_AT)) {
        return got == 0;
    }
    if (memcmp(bytes + HEADER_SALT_AT, c->salt, WAL_SALT) != 0) {
        return true;
    }
    for (uint32_t i = 0; i < c->frames; i++) {
        *at = META_WAL_HEADER + i * (uint64_t)sizeof bytes;
        got = pread(fd, bytes, sizeof bytes, (off_t)*at);
        sum_add(&sum, bytes, FRAME_SALT_AT);
        sum_add(&sum, bytes + META_WAL_FRAME_HEADER, PAGE_SUM_PAGE);
        if (got != sizeof bytes || !sum_is(&sum, bytes + FRAME_SUM_AT) ||
            memcmp(bytes + FRAME_SALT_AT, c->salt, WAL_SALT) != 0) {
            return false;
        }
    }
    return true;
}

static bool check_wal(const char *path, const char *wal, int fd,
                      const struct wal_copied *c)
{
    uint64_t at;

    if (is_intact(fd, c, &at)) {
        return true;
    }
    if (c->whole && unlink(wal) == 0) {
        log_errf(LOG_WARN, "catalogue: a damaged WAL was discarded",
                 "%s: offset %llu; the Raft log has what the database lacks",
                 wal, (unsigned long long)at);
        return true;
    }
    db_damage_note(path, DB_DAMAGE_FILE,
                   "%s: is damaged at offset %llu, and the database is "
                   "incomplete without it",
                   wal, (unsigned long long)at);
    return false;
}

bool wal_copied_check(const char *path)
{
    char *name = mem_printf("%s" WAL_COPIED_SUFFIX, path);
    char *wal = mem_printf("%s-wal", path);
    int fd = open(wal, O_RDONLY | O_CLOEXEC);
    struct wal_copied c;
    bool good = true;

    if (fd < 0) { /* SQLite removes a WAL once it has copied all of it */
        unlink(name);
    } else {
        good = !read_record(name, &c) || check_wal(path, wal, fd, &c);
        close(fd);
    }
    free(wal);
    free(name);
    return good;
}
