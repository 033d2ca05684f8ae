#include "edge-agent/intake/budget.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/units.h"
#include "edge-agent/link/cert_time.h"
#include "edge-agent/link/small_file.h"

#define FILE_MAX 1024

/* Days of running are few, so they are told from those of a clock. */
static uint64_t day_of(uint64_t now_ms)
{
    bool set = now_ms >= CERT_TIME_FLOOR_MS;

    return (set ? now_ms : clock_elapsed_ms()) / DAY_MS + 1;
}

static void load(struct budget *b)
{
    struct json_tree *tree = small_file_load_json(b->path, FILE_MAX);

    b->day = json_u64_or(json_tree_root(tree), "day", 0);
    b->base = json_u64_or(json_tree_root(tree), "flash_bytes", 0);
    json_tree_free(tree);
    if (b->day <= CERT_TIME_FLOOR_MS / DAY_MS) {
        b->day = 0; /* counted without a clock, and perhaps before a boot */
    }
}

static void save(const struct budget *b)
{
    struct buf json = {0};
    struct json_writer w;
    struct err err;

    if (b->path == NULL) {
        return;
    }
    w = json_write_start(&json);
    json_write_u64(&w, "day", b->day);
    json_write_u64(&w, "flash_bytes", b->base);
    if (small_file_save_json(b->path, SMALL_JSON_SECTOR, &w, &err) != 0) {
        log_line(LOG_WARN,
                 "could not save today's count of bytes written to flash",
                 "err", err.text, NULL);
    }
}

void budget_set(struct budget *b, const char *path, uint64_t per_day)
{
    if (b->path == NULL && path != NULL) {
        b->path = mem_strdup(path);
        load(b);
    }
    b->per_day = per_day;
}

void budget_free(struct budget *b)
{
    free(b->path);
    *b = (struct budget){0};
}

uint64_t budget_today(struct budget *b, uint64_t flash_bytes, uint64_t now_ms)
{
    uint64_t day = day_of(now_ms);

    /* A counter that went back is another spool's, or lost its last seconds. */
    if (day != b->day || flash_bytes < b->base) {
        b->day = day;
        b->base = flash_bytes;
        save(b);
    }
    return flash_bytes - b->base;
}

bool budget_left(struct budget *b, uint64_t flash_bytes, uint64_t now_ms)
{
    return b->per_day == 0 || budget_today(b, flash_bytes, now_ms) < b->per_day;
}
