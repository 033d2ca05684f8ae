#include "meta/restore/new_era.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "meta/apply/apply_step.h"
#include "meta/db/lookup.h"
#include "meta/db/meta_era.h"
#include "meta/db/query.h"
#include "meta/format.h"
#include "meta/restore/undone.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/history/command_timeline.h"

static const struct {
    const char *select;
    uint64_t least, per_second; /* what is skipped */
    uint64_t end;               /* of the counter's range */
} counters[ERA_COUNTERS] = {
    [ERA_ERA] = {"SELECT id FROM era", 1, 0, META_ERA_MAX},
    /* A version id has 40 bits for the index. */
    [ERA_INDEX] = {"SELECT applied FROM state", 1u << 31, 1024, 1ull << 40},
    [ERA_AUDIT] = {"SELECT number FROM audit_state", 1000000000, 10000,
                   1ull << 53},
    [ERA_ERASURE] = {"SELECT max((SELECT ifnull(max(id), 0) FROM erasure),"
                     " (SELECT ifnull(max(erasures), 0) FROM restored))",
                     10000, 10, 1ull << 53},
    [ERA_SERVER] = {"SELECT next_server FROM cluster", 100, 0, UINT16_MAX},
    [ERA_DRIVE] = {"SELECT next_drive FROM cluster", 1000, 0, UINT16_MAX},
};

void era_used_add(struct era_used *used, struct meta_db *db)
{
    uint64_t format = 0;

    if (lookup_lowest_format(db, nullptr, &format) == 0) {
        used->format = larger_u64(used->format, format);
    }
    for (size_t i = 0; i < ERA_COUNTERS; i++) {
        uint64_t value = 0;
        query_number(sql_open_once(db, NULL, counters[i].select), &value);
        used->value[i] = value > used->value[i] ? value : used->value[i];
    }
}

uint64_t era_skip(enum era_counter counter, uint64_t used, uint64_t age_ms)
{
    uint64_t end = counters[counter].end;
    uint64_t skip = counters[counter].least +
                    age_ms / 100 * counters[counter].per_second / 10;
    /* No number of restores may use up a range. */
    uint64_t most = used < end ? (end - used) / 16 : 0;

    return used + (skip < most ? skip : most);
}

static uint64_t skipped(const struct era_start *s, enum era_counter counter)
{
    return era_skip(counter, s->used.value[counter],
                    s->now_ms > s->as_of_ms ? s->now_ms - s->as_of_ms : 0);
}

/* Applies @command as the next entry, and frees it. */
static int apply_next(struct meta_apply *a, struct buf *command,
                      struct err *err)
{
    size_t size = command_batch_size(1, command->len);
    uint8_t *entry = mem_alloc(size);
    int rc;

    command_batch_put(command_batch_head(entry, 1), command->data,
                      command->len);
    rc = meta_apply_entry(a, a->state.applied + 1, entry, size, NULL, err);
    free(entry);
    buf_free(command);
    return rc;
}

/* Without a place, an erasure that is repeated goes by its time. */
static int record_restore(struct meta_apply *a, const struct era_start *s,
                          struct err *err)
{
    return sql_run(
        a->db, err,
        SQL("INSERT OR REPLACE INTO restored VALUES (1, ?1, ?2, ?3)",
            U64(s->as_of_ms),
            U64(s->has_later ? 0 : version_number_from(a->state.applied)),
            U64(skipped(s, ERA_ERASURE))));
}

/* Another site may still have versions that were made in the lost history. */
static int record_skipped(struct meta_apply *a, uint64_t first, struct err *err)
{
    return sql_run(a->db, err,
                   SQL("INSERT OR REPLACE INTO skipped VALUES (?1, ?2)",
                       U64(version_number_from(first)),
                       U64(version_number_from(a->state.applied))));
}

static int record_recovery(struct meta_apply *a, uint64_t era, struct err *err)
{
    return sql_run(
        a->db, err,
        SQL("INSERT OR REPLACE INTO recovered VALUES (1, ?1)", U64(era)));
}

/* Servers of older releases would not heed what a restore records, such as its
 * doubt. So the registry shuts them out. */
static int renew_registry(struct meta_apply *a, const struct era_start *s,
                          struct err *err)
{
    int rc =
        sql_run(a->db, err,
                SQL("UPDATE cluster SET next_server = ?1, next_drive = ?2",
                    U64(skipped(s, ERA_SERVER)), U64(skipped(s, ERA_DRIVE))));

    if (rc != 0) {
        return rc;
    }
    /* Rules and erasures that outlive the restore need the format that the
     * cluster had reached. */
    const uint64_t reached =
        larger_u64(smaller_u64(s->used.format, format_own()), FORMAT_OLDEST);
    /* The previous release would admit everybody. */
    const uint64_t format =
        access_origin_admits_only_root(s->access) ? format_own() : reached;
    return sql_run(
        a->db, err,
        SQL("UPDATE server SET format = max(format, ?1)", U64(format)));
}

static int audit_append(struct meta_apply *a, const struct audit_entry *e,
                        struct err *err)
{
    struct buf draft = {0}, command = {0};

    command_audit_draft(&draft, e);
    COMMAND(&command, AUDIT_APPEND,
            .drafts = {.count = 1, .encoded = bytes_of_buf(&draft)});
    buf_free(&draft);
    return apply_next(a, &command, err);
}

static int audit_restore(struct meta_apply *a, const struct era_start *s,
                         struct err *err)
{
    struct audit_entry e = {
        .kind = AUDIT_CHANGE, .time_ms = s->now_ms, .server = s->server};
    char when[TEXT_TIME_MAX], detail[TEXT_TIME_MAX + 16];
    uint64_t last = 0;
    int rc = query_number(sql_open_once(a->db, err, counters[ERA_AUDIT].select),
                          &last);

    if (rc == 0) {
        rc = sql_run(a->db, err,
                     SQL("UPDATE audit_state SET number = ?1",
                         U64(skipped(s, ERA_AUDIT))));
    }
    if (rc != 0) {
        return rc;
    }
    e.count = skipped(s, ERA_AUDIT) - last;
    text_iso8601(s->as_of_ms, when);
    snprintf(detail, sizeof detail, "as_of=%s", when);
    audit_set_text(&e, AUDIT_TEXT_OPERATION,
                   s->recovered ? AUDIT_RECOVER : AUDIT_RESTORE);
    audit_set_text(&e, AUDIT_TEXT_DETAIL, detail);
    return audit_append(a, &e, err);
}

int era_begin(struct meta_apply *a, const struct era_start *s, struct err *err)
{
    uint64_t era = skipped(s, ERA_ERA), first = a->state.applied + 1;
    struct buf command = {0};
    int rc;

    era = s->now_ms > era ? s->now_ms : era;
    /* The backup's timeline ends here, so that what it went on to do is
     * lacking.
     */
    COMMAND(&command, TIMELINE_BEGIN, .id = rng_u64() >> 1 | 1,
            .time_ms = s->now_ms);
    rc = apply_next(a, &command, err);
    meta_apply_empty(a, skipped(s, ERA_INDEX));
    if (rc == 0) {
        rc = record_restore(a, s, err);
    }
    if (rc == 0) {
        rc = record_skipped(a, first, err);
    }
    if (rc == 0 && s->supersedes) {
        rc = record_recovery(a, era, err);
    }
    if (rc == 0 && a->partition == 0) {
        COMMAND(&command, DOUBT_RAISE, .drive = DOUBT_OF_CATALOGUE,
                .kind = DOUBT_RESTORED, .evidence = era,
                .time_ms = s->as_of_ms);
        rc = apply_next(a, &command, err);
        rc = rc == 0 ? renew_registry(a, s, err) : rc;
        rc = rc == 0 ? undone_record(s->undone, a->db, s->now_ms, err) : rc;
        rc = rc == 0 ? audit_restore(a, s, err) : rc;
        rc = rc == 0 ? meta_access_origin_write(a->db, s->access, err) : rc;
    }
    return rc == 0 ? meta_era_set(a->db->sqlite, era, err) : rc;
}
