#include "store/witness/doubt_alarms.h"

#include "base/buf.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/text.h"

#define DRIVES_NAMED 24 /* more do not fit into an alarm */

static const struct alarm_kind restored_alarm = {
    "catalogue-restored",
    "The catalogue was restored or recovered, so deletion is paused.",
    "Check the store, and run godwit diagnose. To undo the restore, stop the "
    "servers and put the old "
    "catalogue back, if there is one. To keep it, start all servers and run "
    "godwit catalogue "
    "resume. No space is freed until then."};

static const struct alarm_kind behind_alarm = {
    "catalogue-behind",
    "The drives have seen changes that the catalogue lacks, so deletion is "
    "paused.",
    "Run godwit diagnose. If a newer catalogue exists, stop the servers and "
    "put it back. To give "
    "those changes up, run godwit catalogue resume. No space is freed until "
    "then."};

static const struct alarm_kind rolled_back_alarm = {
    "catalogue-rolled-back",
    "The catalogue is older than the drives, or belongs to another store, so "
    "the store is read-only.",
    "Run godwit diagnose. Stop the server, and put the newest DATA/meta back, "
    "or run godwit catalogue restore --from-drives --force."};

static const struct alarm_kind kept_alarm = {
    "shards-kept",
    "Drives hold shards that the catalogue does not know. They are kept.",
    "They may belong to objects of a newer catalogue, so run godwit diagnose. "
    "If no such catalogue will be put back, run godwit catalogue resume to "
    "delete them."};

struct drive_list {
    struct buf text;
    size_t count;
};

static void list_add(struct drive_list *l, uint16_t id)
{
    if (l->count < DRIVES_NAMED) {
        buf_printf(&l->text, "%s%u", l->count > 0 ? ", " : "", (unsigned)id);
    } else if (l->count == DRIVES_NAMED) {
        buf_str(&l->text, " and more");
    }
    l->count++;
}

/* Raises @kind if there are drives in @l, and frees that. */
static void show_drives(const struct alarm_kind *kind, struct drive_list *l,
                        const char *more)
{
    if (l->count > 0) {
        alarm_raise(kind, 0, "This concerns %s %s.%s",
                    l->count > 1 ? "the drives" : "drive",
                    (const char *)l->text.data, more);
    } else {
        alarm_clear(kind, 0);
    }
    buf_free(&l->text);
}

static void show_pause(const struct meta_doubts *doubts,
                       const struct doubt_drive *drives, size_t count,
                       bool rolled_back)
{
    const struct meta_doubt *restored =
        meta_doubt_of(doubts, DOUBT_OF_CATALOGUE);
    bool explained = restored != NULL && !restored->resolved;
    struct drive_list behind = {0}, ahead = {0};
    char when[TEXT_TIME_MAX];

    /* After a restore, a drive without marks has a doubt without evidence. */
    for (size_t i = 0; i < doubts->count; i++) {
        const struct meta_doubt *d = &doubts->items[i];
        if (!d->resolved && d->kind == DOUBT_HISTORY &&
            (!explained || d->evidence != 0)) {
            list_add(&behind, d->drive);
        }
    }
    /* The catalogue may be unable to record a doubt, as on a full disk. */
    for (size_t i = 0; i < count; i++) {
        if (drives[i].ahead && rolled_back) {
            list_add(&ahead, drives[i].id);
        } else if (drives[i].ahead &&
                   meta_doubt_of(doubts, drives[i].id) == NULL) {
            list_add(&behind, drives[i].id);
        }
    }
    if (explained && behind.count > 0) {
        alarm_raise(&restored_alarm, 0,
                    "It has the changes up to %s. These drives have seen later "
                    "ones: %s. An earlier mirror on them may keep those "
                    "changes until you resume. To look for it, stop all "
                    "servers, and run godwit catalogue restore --from-drives "
                    "--dry-run with the drives of all servers.",
                    text_iso8601(restored->since_ms, when),
                    (const char *)behind.text.data);
        behind.count = 0; /* One alarm says it all. */
    } else if (explained) {
        alarm_raise(&restored_alarm, 0, "It has the changes up to %s.",
                    text_iso8601(restored->since_ms, when));
    } else {
        alarm_clear(&restored_alarm, 0);
    }
    show_drives(&behind_alarm, &behind, "");
    show_drives(&rolled_back_alarm, &ahead, "");
}

static void show_kept(const struct meta_doubts *doubts,
                      const struct doubt_drive *drives, size_t count,
                      bool paused)
{
    uint64_t shards = 0, bytes = 0;
    struct drive_list kept = {0};
    struct buf amount = {0};
    char size[TEXT_SIZE_MAX];

    for (size_t i = 0; i < count; i++) {
        const struct meta_doubt *d = meta_doubt_of(doubts, drives[i].id);
        if ((paused && drives[i].kept_shards > 0) ||
            (d != NULL && !d->resolved && d->kind == DOUBT_ORPHANS)) {
            list_add(&kept, drives[i].id);
            shards += drives[i].kept_shards;
            bytes += drives[i].kept_bytes;
        }
    }
    buf_printf(&amount, " So far %llu shards with %s were counted.",
               (unsigned long long)shards, text_size_human(bytes, size));
    show_drives(&kept_alarm, &kept, (const char *)amount.data);
    buf_free(&amount);
    metric_set(metric_gauge("godwit_kept_shards", NULL,
                            "Shards that the catalogue does not know, and that "
                            "are kept until an operator decides."),
               (int64_t)shards);
    metric_set(metric_gauge("godwit_kept_bytes", NULL,
                            "The size of the shards in godwit_kept_shards."),
               (int64_t)bytes);
}

void doubt_alarms_show(const struct meta_doubts *doubts,
                       const struct doubt_drive *drives, size_t count,
                       bool rolled_back)
{
    bool paused = rolled_back || meta_doubts_pause(doubts);

    show_pause(doubts, drives, count, rolled_back);
    show_kept(doubts, drives, count, paused);
    metric_set(metric_gauge("godwit_deletion_paused", NULL,
                            "1 while lifecycle rules, expiry and garbage "
                            "collection wait for an operator."),
               paused);
}
