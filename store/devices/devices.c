/* devices.c: raises an alarm for each kind of trouble that devices report. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "fleet/agent_needs.h"
#include "fleet/habit.h"
#include "fleet/handover.h"
#include "fleet/key_id.h"
#include "fleet/obedience.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/devices/meta_kept.h"
#include "meta/tables/users/meta_user.h"
#include "store/devices/fleet_growth.h"
#include "store/devices/rollouts.h"
#include "store/jobs/jobs.h"
#include "store/keys/cluster_recipient.h"
#include "store/store.h"

#define PAUSE_MS 2000
#define PAUSE_PER_DEVICE_MS 5 /* a round reads every device */
#define DEVICES_NAMED 3       /* more do not fit into an alarm */
#define REASON_MAX 120
#define LOSS_SHOWN_MS DAY_MS /* whoever looks once a day sees each loss */
#define CLOCK_ERROR_MAX_MS (5 * MINUTE_MS) /* no report travels so long */

/* The last key that a round has looked up. Finding one takes a multiplication
 * on a curve, and most devices have the same. */
struct known_key {
    struct store *store;
    struct key_id id;
    bool is_lost;
};

/* A device, and its last report. */
struct reported {
    struct known_key *key;
    struct meta *meta;
    const struct meta_device *device;
    const struct json_node *settings, *report;
    struct habit habit;
    /* These are empty unless its policy has keep rules. */
    struct meta_kept kept;
    const struct json_node *holdings;
};

static uint64_t figure(const struct reported *r, const char *name)
{
    return json_u64_or(r->report, name, 0);
}

static bool is_recent(uint64_t time_ms)
{
    return time_ms != 0 && clock_real_ms() < time_ms + LOSS_SHOWN_MS;
}

static bool has_lost(const struct reported *r, struct buf *why)
{
    buf_printf(why,
               "in all %" PRIu64 " shed, %" PRIu64 " rejected, %" PRIu64
               " damaged",
               figure(r, "shed"), figure(r, "rejected"), figure(r, "damaged"));
    return is_recent(r->habit.lost_ms);
}

static void append_total(const struct reported *r, const char *counter,
                         const char *words, struct buf *why)
{
    if (figure(r, counter) > 0) {
        buf_printf(why, "; %s lost in all: %" PRIu64, words,
                   figure(r, counter));
    }
}

static bool has_unplanned_loss(const struct reported *r, struct buf *why)
{
    buf_printf(
        why,
        "%" PRIu64 " damaged, %" PRIu64 " discarded, %" PRIu64 " overwritten",
        figure(r, "damaged"), figure(r, "discarded"), figure(r, "overwritten"));
    append_total(r, "lost_files", "watched files", why);
    append_total(r, "lost_logs", "unread log files", why);
    append_total(r, "lost_messages", "lines or messages", why);
    return is_recent(r->habit.unplanned_ms);
}

static bool has_stopped_suddenly(const struct reported *r, struct buf *why)
{
    char after[TEXT_TIME_MAX];

    buf_printf(why,
               "possible losses: %" PRIu64 ", lost lines: %" PRIu64
               ", files perhaps repeated: %" PRIu64,
               figure(r, "possible_losses"), figure(r, "vanished_lines"),
               figure(r, "repeated_files"));
    if (figure(r, "stopped_after_ms") > 0) {
        buf_printf(why, "; the last possible loss was after %s",
                   text_iso8601(figure(r, "stopped_after_ms"), after));
    }
    return is_recent(r->habit.stopped_ms);
}

static bool has_absent_files(const struct reported *r, struct buf *why)
{
    buf_printf(why, "%" PRIu64 " files", figure(r, "absent_files"));
    return figure(r, "absent_files") > 0 && is_recent(r->habit.absent_ms);
}

static bool has_rejected(const struct reported *r, struct buf *why)
{
    buf_printf(why, "%" PRIu64 " in all", figure(r, "rejected"));
    return is_recent(r->habit.rejected_ms);
}

static bool has_wrong_clock(const struct reported *r, struct buf *why)
{
    uint64_t ours = r->device->seen_ms;
    uint64_t theirs = json_u64_or(r->report, "time_ms", ours);
    uint64_t error_ms = larger_u64(ours, theirs) - smaller_u64(ours, theirs);

    buf_printf(why, "%" PRIu64 " minutes %s", (uint64_t)(error_ms / MINUTE_MS),
               theirs > ours ? "ahead" : "behind");
    return error_ms > CLOCK_ERROR_MAX_MS;
}

/* The reserve of a data budget is closed to ordinary objects. */
static bool has_spent_budget(const struct reported *r, struct buf *why)
{
    uint64_t flash = figure(r, "flash_budget_bytes");

    if (json_at(r->report, "data_budget") != NULL) {
        buf_str(why, "data_budget");
        return true;
    }
    buf_str(why, "flash_budget");
    return flash > 0 && figure(r, "flash_today_bytes") >= flash;
}

static bool has_foreign_policy(const struct reported *r, struct buf *why)
{
    (void)why;
    return figure(r, "policy_version") != 0 &&
           obedience_of(json_at(r->settings, "policy"), r->report) ==
               OBEDIENCE_FOREIGN;
}

static bool is_in_state(const struct reported *r, enum handover_state state,
                        struct buf *why)
{
    char reason[REASON_MAX + 1];

    json_copy_text(r->report, "handover_reason", reason, sizeof reason);
    name_make_printable(reason);
    buf_str(why, reason);
    return handover_state_of(r->settings, r->device->number, r->report) ==
           state;
}

static bool is_changing_hands(const struct reported *r, struct buf *why)
{
    return is_in_state(r, HANDOVER_CHANGING, why);
}

static bool has_refused_handover(const struct reported *r, struct buf *why)
{
    return is_in_state(r, HANDOVER_REFUSED, why);
}

static bool has_old_agent(const struct reported *r, struct buf *why)
{
    const struct agent_need need = agent_need_of_settings(
        agent_release_reported(r->device->report), r->device->settings);

    if (need.fit == AGENT_OBEYS) {
        return false;
    }
    buf_printf(why, AGENT_NEED_FORMAT "%s", AGENT_NEED_ARGS(need),
               need.fit == AGENT_LEAKS ? "; its objects are held back" : "");
    return true;
}

static bool lacks_versioning(const struct reported *r, struct buf *why)
{
    const char *name = json_text_or(r->settings, "bucket", "");
    struct meta_bucket bucket = {.owner = NULL};
    bool kept;

    if (meta_bucket_local(r->meta, name, &bucket, NULL) != 0) {
        return false;
    }
    kept = meta_device_history_is_kept(&bucket);
    meta_bucket_free(&bucket);
    buf_printf(why, "bucket %s", name);
    return !kept;
}

static bool can_destroy_history(const struct reported *r, struct buf *why)
{
    return json_is_true(r->settings, "write_only") && lacks_versioning(r, why);
}

static bool has_replaced_files(const struct reported *r, struct buf *why)
{
    return is_recent(r->habit.replaced_ms) && lacks_versioning(r, why);
}

static bool has_endless_trigger(const struct reported *r, struct buf *why)
{
    (void)why;
    return json_is_true(r->holdings, "trigger_endless");
}

static bool has_refused_triggers(const struct reported *r, struct buf *why)
{
    (void)why;
    return is_recent(r->kept.refused_ms);
}

static bool has_damaged_recordings(const struct reported *r, struct buf *why)
{
    (void)why;
    return is_recent(r->kept.damaged_ms);
}

static bool has_damaged_erasures(const struct reported *r, struct buf *why)
{
    (void)why;
    return figure(r, "erasures_damaged") > 0;
}

/* Until the device has learnt the time, its objects may still get their date.
 */
static bool has_undated_recordings(const struct reported *r, struct buf *why)
{
    uint64_t count = 0;

    JSON_EACH (rule, r->holdings, "rules") {
        count += json_u64_or(rule, "uncertain_objects", 0);
    }
    buf_printf(why, "%" PRIu64 " in all", count);
    return count > 0 && json_is_text(r->holdings, "clock", "confirmed");
}

/* A device keeps the recipient of its enrolment until it is enrolled again, so
 * its report counts before its settings. */
static bool seals_to_lost_key(const struct reported *r, struct buf *why)
{
    const struct json_node *first = json_first(r->report, "recipients");
    struct key_id id;
    uint32_t number;

    (void)why;
    if (!json_is_text(r->settings, "format", EDGE_FORMAT_CLUSTER)) {
        return false;
    }
    if (first == NULL) {
        first = json_first(r->settings, "recipients");
    }
    id = key_id_of_recipient(json_text_or(first, "", ""));
    if (strcmp(id.text, r->key->id.text) != 0) {
        r->key->id = id;
        r->key->is_lost =
            id.text[0] != '\0' &&
            cluster_recipient_find(r->key->store, id.text, &number) ==
                EDGE_KEY_MAYBE_LOST;
    }
    return r->key->is_lost;
}

static const struct alarm_kind data_lost_alarm ALARM_IS_ADVICE = {
    "device-data-lost",
    "A device has reported in the last day that it lost data.",
    "The agent's log names the objects and the reasons. If the device is not "
    "meant to drop them, give its spool more space."};
static const struct alarm_kind loss_unplanned_alarm = {
    "device-loss-unplanned",
    "A device has lost data in the last day that it was not told to drop.",
    "The agent's log names the objects and the reasons. Give the spool more "
    "space, correct the sensor or the redact rule, or replace a failing card."};
static const struct alarm_kind files_replaced_alarm ALARM_IS_ADVICE = {
    "device-files-replaced",
    "In the last day, a device's watched file has replaced an earlier one of "
    "the same name.",
    "Update the agent to 0.9.0 or later, which gives such a file a key of its "
    "own."};
static const struct alarm_kind stopped_suddenly_alarm ALARM_IS_ADVICE = {
    "device-stopped-suddenly",
    "In the last day, a device has reported that a power cut or a kill may "
    "have lost the last data of a source.",
    "godwit-edge status names the sources. Let programs sync their files, "
    "lower --lines-wait, or stop the agent before the power goes."};
static const struct alarm_kind files_absent_alarm ALARM_IS_ADVICE = {
    "device-files-absent",
    "In the last day, a device has lost a card or disk on which files were "
    "waiting.",
    "Put it back, and the files arrive. Otherwise they are lost."};
static const struct alarm_kind objects_rejected_alarm ALARM_IS_ADVICE = {
    "device-objects-rejected",
    "A device has reported in the last day that it rejected objects.",
    "The agent's log names the objects and the reasons. Check that their "
    "sender tries again."};
static const struct alarm_kind clock_wrong_alarm ALARM_IS_ADVICE = {
    "device-clock-wrong",
    "A device's clock is wrong, and so are the times of its readings.",
    "Set the device's clock, and let NTP keep it right."};
static const struct alarm_kind budget_spent_alarm ALARM_IS_ADVICE = {
    "device-budget-spent",
    "A device has spent its data or flash budget, and holds back or refuses "
    "objects.",
    "Raise the budget with godwit edge policy, or wait for the next day or "
    "month."};
static const struct alarm_kind source_down_alarm = {
    "device-source-down", "A device reports that one of its sources is down.",
    "Run godwit edge ls and godwit edge show DEVICE. Repair the source, or "
    "remove it from the agent's options."};
static const struct alarm_kind objects_refused_alarm = {
    "device-objects-refused",
    "A device holds objects that the store has refused.",
    "Correct the policy or setting that refuses them. On the device, "
    "godwit-edge refused lists, retries, exports or drops them."};
static const struct alarm_kind gathers_nothing_alarm ALARM_IS_ADVICE = {
    "device-gathers-nothing",
    "A device stores nearly every reading as an object, despite its gather "
    "rule.",
    "Give the rule a longer wait, such as 1h, with godwit edge policy. If each "
    "reading must arrive at once, set its count to 1."};
static const struct alarm_kind cannot_deliver_alarm = {
    "device-cannot-deliver",
    "A device reaches the store, but cannot deliver its objects.",
    "Run godwit edge ls for the reasons, and remove their cause. The device "
    "keeps its objects and tries again."};
static const struct alarm_kind policy_unknown_alarm = {
    "device-policy-unknown",
    "A device follows a policy that the store does not have, probably because "
    "the catalogue was restored.",
    "Check the policy with godwit edge policy DEVICE show, and set it again."};
static const struct alarm_kind agent_too_old_alarm = {
    "device-agent-too-old", "A device's agent is too old for its policy.",
    "Update the agent, or remove the field from its policy. Objects that were "
    "held back then arrive as the old agent has queued them, so erase what "
    "must not be kept."};
static const struct alarm_kind trigger_endless_alarm ALARM_IS_ADVICE = {
    "device-trigger-endless", "A trigger on a device fires without end.",
    "Repair the sensor or the program that fires it. The device goes on "
    "recording."};
static const struct alarm_kind triggers_refused_alarm = {
    "device-triggers-refused",
    "In the last day, a device had no space to protect what a trigger asked "
    "for.",
    "Fetch the period while the device still has it. Let triggers fire less "
    "often, or give the keep rule a larger size."};
static const struct alarm_kind recordings_damaged_alarm = {
    "device-recordings-damaged",
    "In the last day, a device has found kept recordings damaged.",
    "Fetch what you need from the device, and replace its card or disk."};
static const struct alarm_kind erasures_damaged_alarm ALARM_IS_ADVICE = {
    "device-erasures-damaged",
    "A device has lost its list of erasures, and may keep recordings that were "
    "erased before its last enrolment.",
    "Repeat those erasures with godwit erase. Then remove the file "
    "erasures.damaged from the agent's data folder."};
static const struct alarm_kind recordings_undated_alarm ALARM_IS_ADVICE = {
    "device-recordings-undated",
    "A device keeps recordings whose date is unknown, because its clock was "
    "unset or wrong.",
    "Fetch them with godwit edge fetch --uncertain. Give the device a clock "
    "with a battery."};
static const struct alarm_kind history_unprotected_alarm = {
    "device-history-unprotected",
    "A write-only device can overwrite objects, because its bucket's "
    "versioning is not on.",
    "Run godwit bucket set BUCKET --versioning on."};
static const struct alarm_kind policy_unsaved_alarm = {
    "device-policy-unsaved",
    "A device cannot save its policy, and a restart would bring back the "
    "previous one.",
    "Free some space on the device's disk, or repair it."};
static const struct alarm_kind settings_ignored_alarm = {
    "device-settings-ignored",
    "A device ignores settings that were changed after its enrolment.",
    "Enrol the device with the new code, or repeat godwit edge enroll with its "
    "old settings. If nobody changed them, check the audit log."};
static const struct alarm_kind key_lost_alarm = {
    "device-key-lost",
    "A device seals its objects to a key that was lost with the root key, so "
    "nobody can read them.",
    "Enrol the device again with a new code from godwit edge enroll. If you "
    "find the lost root key, add it as a second line to DATA/master.key."};
static const struct alarm_kind parcel_failed_alarm = {
    "device-parcel-failed",
    "A device has refused a parcel, has rolled back its sources, or cannot "
    "store its files.",
    "Run godwit edge send --group NAME for the reasons. Remove the cause, and "
    "repeat the offer with --share."};
static const struct alarm_kind changing_hands_alarm ALARM_IS_ADVICE = {
    "device-changing-hands",
    "A device is changing hands, and its data may still be its former owner's.",
    "Wait for its next report, or run godwit-edge flush on it."};
static const struct alarm_kind handover_refused_alarm = {
    "device-handover-refused",
    "A device that is changing hands has refused its order, so its data is "
    "still its former owner's.",
    "Remove the cause, and repeat godwit edge move with the device's key."};

static const struct trouble {
    /* Members of the report: a number that is above 0, and its reason. */
    const char *count, *reason;
    /* Or else a test, which may append a reason to @why. */
    bool (*test)(const struct reported *r, struct buf *why);
    const struct alarm_kind *alarm;
    bool needs_no_report;
} troubles[] = {
    {.test = has_lost, .alarm = &data_lost_alarm},
    {.test = has_unplanned_loss, .alarm = &loss_unplanned_alarm},
    {.test = has_replaced_files, .alarm = &files_replaced_alarm},
    {.test = has_stopped_suddenly, .alarm = &stopped_suddenly_alarm},
    {.test = has_absent_files, .alarm = &files_absent_alarm},
    {.test = has_rejected, .alarm = &objects_rejected_alarm},
    {.test = has_wrong_clock, .alarm = &clock_wrong_alarm},
    {.test = has_spent_budget, .alarm = &budget_spent_alarm},
    {.count = "sources_down",
     .reason = "source_error",
     .alarm = &source_down_alarm},
    {.count = "set_aside_objects",
     .reason = "set_aside_reason",
     .alarm = &objects_refused_alarm},
    {.count = "sparse_objects",
     .reason = "sparse_reason",
     .alarm = &gathers_nothing_alarm},
    {.count = "delivery_failures",
     .reason = "delivery_error",
     .alarm = &cannot_deliver_alarm},
    {.test = has_foreign_policy, .alarm = &policy_unknown_alarm},
    {.test = is_changing_hands,
     .alarm = &changing_hands_alarm,
     .needs_no_report = true},
    {.test = has_refused_handover, .alarm = &handover_refused_alarm},
    {.test = seals_to_lost_key, .alarm = &key_lost_alarm},
    {.test = has_old_agent, .alarm = &agent_too_old_alarm},
    {.test = has_endless_trigger, .alarm = &trigger_endless_alarm},
    {.test = has_refused_triggers, .alarm = &triggers_refused_alarm},
    {.test = has_damaged_recordings, .alarm = &recordings_damaged_alarm},
    {.test = has_damaged_erasures, .alarm = &erasures_damaged_alarm},
    {.test = has_undated_recordings, .alarm = &recordings_undated_alarm},
    {.test = can_destroy_history, .alarm = &history_unprotected_alarm},
    {.count = "policy_unsaved",
     .reason = "policy_unsaved_error",
     .alarm = &policy_unsaved_alarm},
    {.count = "settings_ignored",
     .reason = "settings_error",
     .alarm = &settings_ignored_alarm},
    {.count = "parcel_failed",
     .reason = "parcel_error",
     .alarm = &parcel_failed_alarm},
};

#define TROUBLES (sizeof troubles / sizeof troubles[0])

/* The devices that have one kind of trouble. */
struct affected {
    size_t count;
    struct buf text;
};

static bool has_trouble(const struct trouble *t, const struct reported *r,
                        struct buf *why)
{
    char reason[REASON_MAX + 1];

    if (t->test != NULL) {
        return t->test(r, why);
    }
    if (figure(r, t->count) == 0) {
        return false;
    }
    json_copy_text(r->report, t->reason, reason, sizeof reason);
    name_make_printable(reason); /* a device may send any bytes */
    buf_str(why, reason);
    return true;
}

static void note_device(const struct trouble *t, const struct reported *r,
                        struct affected *a)
{
    struct buf why = {0};

    if (has_trouble(t, r, &why) && ++a->count <= DEVICES_NAMED) {
        buf_printf(&a->text, "%s%s", a->count > 1 ? ", " : "", r->device->name);
        if (why.len > 0) {
            buf_printf(&a->text, " (%s)", (const char *)why.data);
        }
    }
    buf_free(&why);
}

static void note_troubles(struct meta *m, const struct meta_device *d,
                          struct known_key *key, struct affected *affected)
{
    struct json_tree *report = json_tree_of(d->report);
    struct json_tree *settings = json_tree_of(d->settings);
    struct json_tree *holdings = NULL;
    struct reported r = {.key = key,
                         .meta = m,
                         .device = d,
                         .settings = json_tree_root(settings),
                         .report = json_tree_root(report)};

    habit_read(d->report, &r.habit);
    if (json_is_true(r.settings, "policy.keeps") &&
        meta_kept_local(m, d->number, &r.kept, NULL) == 0) {
        holdings = json_tree_of(r.kept.holdings);
        r.holdings = json_tree_root(holdings);
    }
    for (size_t t = 0; t < TROUBLES; t++) {
        if (report != NULL || troubles[t].needs_no_report) {
            note_device(&troubles[t], &r, &affected[t]);
        }
    }
    json_tree_free(holdings);
    meta_kept_free(&r.kept);
    json_tree_free(settings);
    json_tree_free(report);
}

/* Adds the number of devices to *@total. */
static int read_reports(struct store *store, struct affected *affected,
                        uint64_t *total)
{
    struct device_walk walk = device_walk(store->meta, NULL);
    struct known_key key = {.store = store};
    const struct meta_device *d;

    walk.local = true;
    for (; (d = device_walk_next(&walk)) != NULL; ++*total) {
        if (d->state == META_DEVICE_ENROLLED) {
            note_troubles(store->meta, d, &key, affected);
        }
    }
    return device_walk_close(&walk);
}

static void show(const struct alarm_kind *alarm, struct affected *a)
{
    if (a->count > DEVICES_NAMED) {
        buf_printf(&a->text, " and %zu more", a->count - DEVICES_NAMED);
    }
    if (a->count > 0) {
        alarm_raise(alarm, 0, "This concerns %s.", (const char *)a->text.data);
    } else {
        alarm_clear(alarm, 0);
    }
}

struct devices {
    struct store *store;
    struct fleet_growth *growth;
    uint64_t outage_ms; /* see rollouts_watch */
};

static void *devices_open(void *store, struct job *job)
{
    struct devices *d = mem_alloc(sizeof *d);

    (void)job;
    *d = (struct devices){store, fleet_growth_new(store), clock_real_ms()};
    return d;
}

static uint64_t devices_round(void *state)
{
    struct devices *d = state;
    struct affected affected[TROUBLES] = {{0}};
    uint64_t total = 0;

    rollouts_watch(d->store, &d->outage_ms);
    int rc = read_reports(d->store, affected, &total);

    for (size_t t = 0; t < TROUBLES; t++) {
        if (rc == 0) {
            show(troubles[t].alarm, &affected[t]);
        }
        buf_free(&affected[t].text);
    }
    fleet_growth_check(d->growth);
    return PAUSE_MS + total * PAUSE_PER_DEVICE_MS;
}

static void devices_close(void *state)
{
    struct devices *d = state;

    fleet_growth_free(d->growth);
    free(d);
    rollouts_clear_alarm();
    for (size_t t = 0; t < TROUBLES; t++) {
        alarm_clear(troubles[t].alarm, 0);
    }
}

const struct job_kind devices_job = {
    JOB_NAME("devices"),
    .purpose =
        "raises alarms for the trouble that devices report, and halts failing "
        "rollouts",
    .place = JOB_EVERY_SERVER,
    .always = true,
    .open = devices_open,
    .round = devices_round,
    .close = devices_close,
};
