#include "meta/damage/meta_damage.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/damage/meta_repair.h"
#include "meta/db/db_damage.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/page_file.h"
#include "meta/db/page_sum.h"
#include "meta/meta_core.h"
#include "meta/meta_groups.h"
#include "meta/read/meta_internal.h"

#define STEP_PAGES 256
#define PAGE_COUNT_AT 28 /* in SQLite's header */

bool meta_damaged(struct meta *m)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        if (db_watch_found(meta_partition(m, i)->damage, NULL) != 0) {
            return true;
        }
    }
    return false;
}

/* Scrubs what follows the first @done of @pages. Returns how many it took. */
static uint32_t scrub_step(sqlite3 *db, uint32_t done, uint64_t pages,
                           void (*report)(void *arg, const char *what),
                           void *arg)
{
    uint64_t left = pages > done ? pages - done : 0;
    uint32_t count = left < STEP_PAGES ? (uint32_t)left : STEP_PAGES;

    if (count > 0) {
        meta_vfs_scrub(db, done + 1, count, report, arg);
    }
    return count;
}

/* ---- a running server ---- */

/* The watch of the database has the damage already. */
static void report_nothing(void *arg, const char *what)
{
    (void)arg;
    (void)what;
}

static uint32_t scrub_partition(struct meta *one, struct meta_scrub *at)
{
    struct meta_db *db;
    uint64_t pages = 0;
    uint32_t count = 0;

    if (meta_readers_take(one->readers, &db, NULL) != 0) {
        at->has_failed = true;
        return 0;
    }
    if (meta_vfs_has_sums(db->sqlite)) {
        const struct query q = sql_open_once(db, NULL, "PRAGMA page_count");
        at->has_failed |= query_number(q, &pages) != 0;
        count = scrub_step(db->sqlite, at->pages, pages, report_nothing, NULL);
    }
    meta_readers_give(one->readers, db);
    return count;
}

uint64_t meta_scrub(struct meta *m, struct meta_scrub *at)
{
    for (; at->partition < meta_partitions(m); at->partition++, at->pages = 0) {
        struct meta *one = meta_partition(m, at->partition);
        uint32_t count = scrub_partition(one, at);
        if (db_watch_found(one->damage, nullptr) != 0) {
            meta_repair_tick_now(one->repair);
        }
        if (count > 0) {
            at->pages += count;
            return (uint64_t)count * PAGE_SUM_PAGE;
        }
    }
    return 0;
}

/* ---- a stopped server ---- */

struct tally {
    void (*report)(void *arg, const char *what);
    void *arg;
    uint64_t defects;
};

static void count_defect(void *arg, const char *what)
{
    struct tally *t = arg;

    t->defects++;
    t->report(t->arg, what);
}

/* Returns how many pages with checksums the file has or, if that is more, its
 * header says it has. SQLite does not tell that of a damaged database. */
static uint64_t pages_to_verify(const char *path)
{
    struct page_file f;
    uint64_t pages = 0, said = 0;
    uint8_t count[4];

    if (page_file_open(&f, path, NULL) == 0 && f.has_sums) {
        pages = (f.size + PAGE_SUM_PAGE - 1) / PAGE_SUM_PAGE;
        if (page_file_read(&f, count, sizeof count, PAGE_COUNT_AT, NULL) == 0) {
            said = __builtin_bswap32(load_u32(count));
        }
    }
    page_file_close(&f);
    return said > pages ? said : pages;
}

static void verify_file(const char *path, struct tally *t)
{
    uint64_t pages = pages_to_verify(path);
    uint32_t done = 0;
    sqlite3 *db = NULL;
    struct err err;
    int code;

    if (pages == 0) {
        return;
    }
    code = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, meta_vfs());
    if (code != SQLITE_OK) {
        meta_db_failure(db, sqlite3_extended_errcode(db), path, &err);
        count_defect(t, err.text);
    } else {
        sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
        /* This reads the WAL. If it fails, the pages tell why. */
        sqlite3_exec(db, "PRAGMA schema_version", NULL, NULL, NULL);
        while (done < pages) {
            done += scrub_step(db, done, pages, count_defect, t);
        }
    }
    sqlite3_close(db);
}

uint64_t meta_verify_pages(const char *dir, unsigned partitions,
                           void (*report)(void *arg, const char *what),
                           void *arg)
{
    struct tally t = {.report = report, .arg = arg};

    for (unsigned i = 0; i < partitions; i++) {
        char *one = meta_partition_dir(dir, i);
        char *path = mem_printf("%s/" META_DB_FILE, one);
        verify_file(path, &t);
        free(path);
        free(one);
    }
    return t.defects;
}
