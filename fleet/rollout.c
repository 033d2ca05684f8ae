#include "fleet/rollout.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/number.h"
#include "base/text.h"
#include "fleet/handover.h"
#include "fleet/obedience.h"

constexpr uint64_t NO_CHANCE = 3; /* devices that count against a rollout */
/* What befalls a device later than this after it was told has other causes. */
constexpr uint64_t BLAMED_MS = HABIT_DAY_MS;
/* A device's pauses between failed reports double up to its --idle-report. */
constexpr uint64_t RETRY_MAX_MS = HABIT_DAY_MS / 4;

static_assert(ROLLOUT_UPDATE + 1 == HABIT_OFFERS);

/* ---- records ---- */

bool rollout_read(const struct json_node *defaults, const char *name,
                  struct rollout *out)
{
    const struct json_node *record =
        json_tree_member(json_at(defaults, "rollouts"), name);
    struct rollout r = {.kind = ROLLOUT_POLICY,
                        .name = name,
                        .offer = record,
                        .since_ms = json_u64_or(record, "since_ms", 0),
                        .tolerate = json_u64_or(record, "tolerate", 100),
                        .halted_ms = json_u64_or(record, "halted_ms", 0)};
    struct release release;

    if (strcmp(name, ROLLOUT_OF_PARCEL) == 0) {
        r.kind = ROLLOUT_PARCEL;
        r.offer = json_first(defaults, "parcels");
    } else if (strcmp(name, ROLLOUT_OF_POLICY) != 0) {
        r.kind = ROLLOUT_UPDATE;
        r.offer = json_tree_member(json_at(defaults, "updates"), name);
        if (release_parse(json_text_or(r.offer, "release", ""), &release,
                          nullptr) != 0) {
            return false;
        }
        memcpy(r.version, release.version, sizeof r.version);
    }
    if (r.offer == nullptr) {
        return false;
    }
    r.id = json_u64_or(r.offer, "id", 0);
    r.share = json_u64_or(r.offer, "share", 0);
    *out = r;
    return true;
}

size_t rollouts_read(const struct json_node *defaults,
                     struct rollout out[ROLLOUTS_MAX])
{
    size_t count = rollout_read(defaults, ROLLOUT_OF_POLICY, out);

    count += rollout_read(defaults, ROLLOUT_OF_PARCEL, &out[count]);
    for (size_t i = 0; i < RELEASE_ARCHS; i++) {
        count += rollout_read(defaults, release_archs[i], &out[count]);
    }
    return count;
}

int rollout_put_step(const struct rollout *old, const struct rollout_step *step,
                     struct json_writer *w, struct err *err)
{
    const uint64_t last_ms = old != nullptr ? old->since_ms : 0;
    const bool rises =
        last_ms != 0 && step->is_same && step->share > old->share;

    CHECK(step->share <= 100 && step->tolerate <= 100);
    if (rises && old->halted_ms != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "share: the rollout has halted, because devices failed "
                       "or fell silent; godwit edge rollouts names them. To "
                       "resume it, repeat the share of %llu first",
                       (unsigned long long)old->share);
    }
    json_write_u64(w, "since_ms",
                   rises ? last_ms : larger_u64(step->now_ms, last_ms + 1));
    json_write_u64(w, "tolerate", step->tolerate);
    json_write_u64(w, "halted_ms", 0);
    return 0;
}

/* ---- what a report says ---- */

static struct rollout_standing standing(enum rollout_state state,
                                        const char *reason)
{
    return (struct rollout_standing){.state = state, .reason = reason};
}

static bool was_told(const struct rollout *r, const struct rollout_device *d)
{
    return r->since_ms != 0 && d->habit.told[r->kind].since_ms == r->since_ms;
}

static bool has_accepted(const struct rollout *r,
                         const struct json_node *report)
{
    const char *sha256 = json_text_or(r->offer, "sha256", "");

    /* Agents of release 0.3.0 report only the serial. */
    return json_u64_or(report, "parcel_serial", 0) ==
               json_u64_or(r->offer, "serial", 0) &&
           strcmp(json_text_or(report, "parcel_sha256", sha256), sha256) == 0;
}

static bool is_updating(const struct rollout *r, const struct json_node *report,
                        const char *phase)
{
    return json_is_text(report, "update", phase) &&
           json_is_text(report, "update_version", r->version);
}

bool rollout_has_begun(const struct rollout *r, const struct rollout_device *d)
{
    if (r->kind == ROLLOUT_POLICY) {
        return json_u64_or(d->settings, "policy.rollout", 0) == r->id;
    }
    if (r->kind == ROLLOUT_PARCEL) {
        return has_accepted(r, d->report) ||
               json_u64_or(d->report, "parcel_failed", 0) == r->id;
    }
    return is_updating(r, d->report, "trial") ||
           is_updating(r, d->report, "failed");
}

bool rollout_holds_back(const struct json_node *defaults, const char *name,
                        const struct json_node *report)
{
    struct rollout r;

    return rollout_read(defaults, name, &r) && r.halted_ms != 0 &&
           !rollout_has_begun(&r, &(struct rollout_device){.report = report});
}

static bool has_own_policy(const struct json_node *policy)
{
    if (json_is_true(policy, "inherited") ||
        json_at(policy, "overrides") != nullptr) {
        return false;
    }
    struct json_tree *document =
        json_tree_of(json_text_or(policy, "document", ""));
    const struct json_node *own = json_at(json_tree_root(document), "policy");
    const bool has = own != nullptr && own->count > 0;

    json_tree_free(document);
    return has;
}

static struct rollout_standing of_policy(const struct rollout *r,
                                         const struct rollout_device *d)
{
    const struct json_node *policy = json_at(d->settings, "policy");
    const char *error = json_text_or(d->report, "policy_error", "");
    char refused[48];

    if (has_own_policy(policy)) {
        return standing(ROLLOUT_UNABLE, "it has a policy of its own");
    }
    if (!rollout_has_begun(r, d)) {
        return was_told(r, d) ? standing(ROLLOUT_FAILED,
                                         "its own fields do not fit the policy")
                              : standing(ROLLOUT_WAITING, "");
    }
    if (obedience_of(policy, d->report) != OBEDIENCE_CURRENT) {
        snprintf(refused, sizeof refused, "policy %llu refused",
                 (unsigned long long)json_u64_or(policy, "version", 0));
        return text_starts(error, refused) ? standing(ROLLOUT_FAILED, error)
                                           : standing(ROLLOUT_DOWNLOADING, "");
    }
    error = json_text_or(d->report, "policy_unsaved_error", "");
    return standing(*error != '\0' ? ROLLOUT_FAILED : ROLLOUT_CURRENT, error);
}

static struct rollout_standing of_accepted(const struct json_node *report)
{
    if (json_is_text(report, "parcel", "current")) {
        return standing(ROLLOUT_CURRENT, "");
    }
    if (json_is_text(report, "parcel", "trial")) {
        return standing(ROLLOUT_TRIAL, "");
    }
    if (json_is_text(report, "parcel", "paused")) {
        return standing(
            ROLLOUT_PAUSED,
            "it waits for its hours, its data budget or a better link");
    }
    return standing(json_is_text(report, "parcel", "downloading")
                        ? ROLLOUT_DOWNLOADING
                        : ROLLOUT_WAITING,
                    "");
}

static struct rollout_standing of_parcel(const struct rollout *r,
                                         const struct rollout_device *d)
{
    const struct json_node *report = d->report;
    const bool accepted = has_accepted(r, report);
    /* The other devices are offered the earlier parcel. */
    const struct json_node *own =
        release_is_in_share(d->name, r->share) ? r->offer : r->offer->next;

    if (json_at(report, "parcel") == nullptr) {
        return standing(ROLLOUT_UNABLE, "its agent is too old for parcels");
    }
    if (accepted && json_is_true(r->offer, "sources") &&
        !json_is_true(report, "parcel_sources")) {
        return standing(ROLLOUT_UNABLE, "its agent is too old for sources");
    }
    if (own != nullptr &&
        json_u64_or(report, "parcel_failed", 0) == json_u64_or(own, "id", 0)) {
        return standing(ROLLOUT_FAILED,
                        json_text_or(report, "parcel_error", ""));
    }
    return accepted ? of_accepted(report) : standing(ROLLOUT_WAITING, "");
}

static struct rollout_standing of_update(const struct rollout *r,
                                         const struct json_node *report)
{
    if (is_updating(r, report, "failed")) {
        return standing(ROLLOUT_FAILED,
                        json_text_or(report, "update_error", ""));
    }
    if (!release_is_newer(r->version, json_text_or(report, "version", ""))) {
        return standing(json_is_text(report, "update", "trial")
                            ? ROLLOUT_TRIAL
                            : ROLLOUT_CURRENT,
                        "");
    }
    if (is_updating(r, report, "trial")) {
        return standing(ROLLOUT_TRIAL, "");
    }
    return standing(is_updating(r, report, "downloading") ? ROLLOUT_DOWNLOADING
                                                          : ROLLOUT_WAITING,
                    "");
}

static struct rollout_standing as_reported(const struct rollout *r,
                                           const struct rollout_device *d)
{
    if (r->kind == ROLLOUT_POLICY) {
        return of_policy(r, d);
    }
    if (json_at(d->report, "arch") == nullptr &&
        json_at(d->report, "parcel") == nullptr) {
        return standing(ROLLOUT_UNABLE, "it runs without --update-key");
    }
    return r->kind == ROLLOUT_PARCEL ? of_parcel(r, d)
                                     : of_update(r, d->report);
}

/* Returns what goes wrong on @d, counting losses after @after_ms; or NULL. */
static const char *trouble_of(const struct rollout_device *d, uint64_t after_ms)
{
    if (json_u64_or(d->report, "sources_down", 0) > 0) {
        return json_text_or(d->report, "source_error", "");
    }
    if (json_u64_or(d->report, "delivery_failures", 0) > 0) {
        return json_text_or(d->report, "delivery_error", "");
    }
    return larger_u64(d->habit.unplanned_ms, d->habit.rejected_ms) > after_ms
               ? "it has begun to lose or reject objects"
               : nullptr;
}

/* ---- one device ---- */

const char *rollout_state_name(enum rollout_state state)
{
    static const char *const names[] = {
#define X(NAME, name) #name,
        ROLLOUT_STATES(X)
#undef X
    };

    CHECK(state < ROLLOUT_STATE_COUNT);
    return names[state];
}

bool rollout_concerns(const struct rollout *r, const struct rollout_device *d)
{
    return r->kind != ROLLOUT_UPDATE ||
           strcmp(json_text_or(d->report, "arch", r->name), r->name) == 0;
}

bool rollout_reaches(const struct rollout *r, const struct rollout_device *d)
{
    return r->since_ms != 0 && r->halted_ms == 0 && rollout_concerns(r, d) &&
           release_is_in_share(d->name, r->share);
}

void rollout_note_told(const struct rollout *r, struct rollout_device *d)
{
    const uint64_t lately_ms = d->seen_ms - smaller_u64(d->seen_ms, BLAMED_MS);

    if (!was_told(r, d)) {
        d->habit.told[r->kind] = (struct habit_told){
            .since_ms = r->since_ms,
            .at_ms = d->seen_ms,
            .had_trouble = trouble_of(d, lately_ms) != nullptr};
    }
}

/* Adds what has befallen a device that was told of @r. New devices are often
 * switched off after a test, so this blames the offer only for the others. */
static struct rollout_standing after_telling(const struct rollout *r,
                                             const struct rollout_device *d,
                                             struct rollout_standing s,
                                             bool is_overdue)
{
    const struct habit_told *told = &d->habit.told[r->kind];
    const bool is_blamed =
        d->enrolled_ms <= r->since_ms && d->seen_ms < told->at_ms + BLAMED_MS;
    const char *trouble = trouble_of(d, told->at_ms);

    if (s.state == ROLLOUT_FAILED) {
        /* The report that was answered with the offer tells of an earlier try,
         * and the device has not got a policy that does not fit. */
        s.is_against = d->seen_ms > told->at_ms ||
                       (r->kind == ROLLOUT_POLICY && !rollout_has_begun(r, d));
    } else if (is_overdue && (is_blamed || s.state == ROLLOUT_TRIAL)) {
        s = standing(ROLLOUT_SILENT, "it fell silent after the offer");
        s.is_against = true;
    } else if (s.state == ROLLOUT_CURRENT && is_blamed && !told->had_trouble &&
               trouble != nullptr) {
        s = standing(ROLLOUT_FAILED, trouble);
        s.is_against = true;
    }
    s.is_reached = true;
    return s;
}

struct rollout_standing rollout_standing_of(const struct rollout *r,
                                            const struct rollout_device *d,
                                            uint64_t now_ms)
{
    /* Until then it takes updates, but nothing else from its new group. */
    if (r->kind != ROLLOUT_UPDATE &&
        handover_is_unconfirmed(handover_state_of(
            d->settings, json_u64_or(d->settings, "handover.number", 0),
            d->report))) {
        return standing(ROLLOUT_WAITING, "it is changing hands");
    }
    if (d->report == nullptr) {
        return standing(ROLLOUT_SILENT, "it has not reported yet");
    }
    const bool is_selected = release_is_in_share(d->name, r->share);
    const bool is_overdue =
        now_ms > d->seen_ms + habit_limit_ms(&d->habit, d->seen_ms);
    struct rollout_standing s = as_reported(r, d);

    if (s.state != ROLLOUT_UNABLE && is_selected && was_told(r, d)) {
        s = after_telling(r, d, s, is_overdue);
    }
    if (s.is_against || s.state == ROLLOUT_UNABLE ||
        s.state == ROLLOUT_FAILED) {
        return s;
    }
    if (s.state == ROLLOUT_CURRENT) {
        s.is_reached = is_selected;
    } else if (!is_selected) {
        s = standing(ROLLOUT_UNSELECTED, "");
    } else if (r->halted_ms != 0 && !rollout_has_begun(r, d)) {
        s = standing(ROLLOUT_HELD, "the rollout has halted");
    } else if (is_overdue) {
        s = standing(ROLLOUT_SILENT, "its report is overdue");
    }
    return s;
}

/* ---- outages of the store ---- */

void rollout_hear(struct rollout_hearing *h, const struct rollout_device *d,
                  uint64_t now_ms)
{
    const uint64_t due_ms =
        d->seen_ms + habit_limit_ms(&d->habit, d->seen_ms) / 2;
    bool is_bystander = d->report != nullptr;

    for (size_t i = 0; i < HABIT_OFFERS; i++) {
        is_bystander &= d->seen_ms >= d->habit.told[i].at_ms + BLAMED_MS;
    }
    h->heard_ms = larger_u64(h->heard_ms, d->seen_ms);
    if (is_bystander && due_ms < now_ms) {
        h->missed_ms = larger_u64(h->missed_ms, due_ms);
    }
}

bool rollout_is_cut_off(struct rollout_hearing h, uint64_t now_ms)
{
    return h.missed_ms > h.heard_ms &&
           now_ms > h.heard_ms + HABIT_LIMIT_MIN_MS / 2;
}

bool rollout_excuses(const struct rollout_device *d, uint64_t outage_ms,
                     uint64_t now_ms)
{
    return d->seen_ms < outage_ms &&
           now_ms <= outage_ms +
                         smaller_u64(outage_ms - d->seen_ms, RETRY_MAX_MS) +
                         habit_limit_ms(&d->habit, d->seen_ms);
}

/* ---- all devices ---- */

bool rollout_must_halt(const struct rollout *r, struct rollout_tally t)
{
    CHECK(t.against <= t.reached && t.reached <= t.selected);
    return r->halted_ms == 0 && t.against * 100 > r->tolerate * t.reached &&
           (t.against >= NO_CHANCE ||
            t.against * 100 > r->tolerate * t.selected);
}
