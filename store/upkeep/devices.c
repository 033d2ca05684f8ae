/* devices.c: raises an alarm for each kind of trouble that devices report. */
#include <string.h>

#include "base/alarm.h"
#include "base/buf.h"
#include "base/json_tree.h"
#include "base/names.h"
#include "fleet/obedience.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define PAUSE_MS 2000
#define PAUSE_PER_DEVICE_MS 5 /* a round reads every device */
#define DEVICES_NAMED 3       /* more do not fit into an alarm */
#define REASON_MAX 120

static const struct trouble {
    /* Members of the report: a number that is above 0, and its reason. Without
     * them, the trouble is a foreign policy (fleet/obedience.h). */
    const char *count, *reason;
    struct alarm_kind alarm;
} troubles[] = {
    {"sources_down",
     "source_error",
     {"device-source-down", "A device reports that one of its sources is down.",
      "Run godwit edge ls and godwit edge show DEVICE. Repair the source, or "
      "remove it from the agent's options."}},
    {"set_aside_objects",
     "set_aside_reason",
     {"device-objects-refused",
      "A device holds objects that the store has refused.",
      "Correct the policy or setting that refuses them. On the device, "
      "godwit-edge refused lists, retries, exports or drops them."}},
    {"sparse_objects",
     "sparse_reason",
     {"device-gathers-nothing",
      "A device stores nearly every reading as an object, despite its gather "
      "rule.",
      "Give the rule a longer wait, such as 1h, with godwit edge policy. If "
      "each "
      "reading must arrive at once, set its count to 1."}},
    {"delivery_failures",
     "delivery_error",
     {"device-cannot-deliver",
      "A device reaches the store, but cannot deliver its objects.",
      "Run godwit edge ls for the reasons, and remove their cause. The device "
      "keeps its objects and tries again."}},
    {NULL,
     NULL,
     {"device-policy-unknown",
      "A device follows a policy that the store does not have, probably "
      "because the catalogue was restored.",
      "Check the policy with godwit edge policy DEVICE show, and set it "
      "again."}},
    {"policy_unsaved",
     "policy_unsaved_error",
     {"device-policy-unsaved",
      "A device cannot save its policy, and a restart would bring back the "
      "previous one.",
      "Make room on the device's disk, or repair it."}},
    {"settings_ignored",
     "settings_error",
     {"device-settings-ignored",
      "A device ignores settings that were changed after its enrolment.",
      "Enrol the device with the new code, or repeat godwit edge enroll with "
      "its old settings. If nobody changed them, check the audit log."}},
    {"parcel_failed",
     "parcel_error",
     {"device-parcel-failed",
      "A device has refused a parcel, or cannot store its files.",
      "Run godwit edge send --group NAME for the reasons. Remove the cause, "
      "and "
      "repeat the offer with --share."}},
};

#define TROUBLES (sizeof troubles / sizeof troubles[0])

/* The devices that have one kind of trouble. */
struct affected {
    size_t count;
    struct buf text;
};

static bool has_trouble(const struct trouble *t, const struct meta_device *d,
                        const struct json_node *report)
{
    struct json_tree *settings;
    bool foreign;

    if (t->count != NULL || json_u64_or(report, "policy_version", 0) == 0) {
        return t->count != NULL && json_u64_or(report, t->count, 0) > 0;
    }
    settings = json_tree_of(d->settings);
    foreign = obedience_of(json_at(json_tree_root(settings), "policy"),
                           report) == OBEDIENCE_FOREIGN;
    json_tree_free(settings);
    return foreign;
}

static void note_device(const struct trouble *t, const struct meta_device *d,
                        const struct json_node *report, struct affected *a)
{
    char reason[REASON_MAX + 1];

    if (!has_trouble(t, d, report) || ++a->count > DEVICES_NAMED) {
        return;
    }
    buf_printf(&a->text, "%s%s", a->count > 1 ? ", " : "", d->name);
    if (t->reason == NULL) {
        return;
    }
    json_copy_text(report, t->reason, reason, sizeof reason);
    name_make_printable(reason); /* a device may send any bytes */
    buf_printf(&a->text, " (%s)", reason);
}

/* Adds the number of devices to *@total. */
static int read_reports(struct store *store, struct affected *affected,
                        uint64_t *total)
{
    struct device_walk walk = device_walk(store->meta, NULL);
    const struct meta_device *d;

    walk.local = true;
    for (; (d = device_walk_next(&walk)) != NULL; ++*total) {
        struct json_tree *report =
            json_tree_of(d->state == META_DEVICE_ENROLLED ? d->report : NULL);
        for (size_t t = 0; t < TROUBLES; t++) {
            note_device(&troubles[t], d, json_tree_root(report), &affected[t]);
        }
        json_tree_free(report);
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

static uint64_t devices_round(void *store)
{
    struct affected affected[TROUBLES] = {{0}};
    uint64_t total = 0;
    int rc = read_reports(store, affected, &total);

    for (size_t t = 0; t < TROUBLES; t++) {
        if (rc == 0) {
            show(&troubles[t].alarm, &affected[t]);
        }
        buf_free(&affected[t].text);
    }
    return PAUSE_MS + total * PAUSE_PER_DEVICE_MS;
}

static void devices_close(void *store)
{
    (void)store;
    for (size_t t = 0; t < TROUBLES; t++) {
        alarm_clear(&troubles[t].alarm, 0);
    }
}

const struct job_kind devices_job = {
    JOB_NAME("devices"),
    .purpose = "raises alarms for the trouble that devices report",
    .place = JOB_EVERY_SERVER,
    .always = true,
    .round = devices_round,
    .close = devices_close,
};
