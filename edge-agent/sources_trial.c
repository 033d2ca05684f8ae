#include "edge-agent/sources_trial.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/names.h"
#include "edge-agent/agent.h"
#include "edge-agent/update/sent_sources.h"
#include "edge-agent/update/supervisor.h"
#include "edge-agent/watch/watch_spare.h"
#include "fleet/parcel_sources.h"

struct trial {
    struct supervisor supervisor;
    struct sent_sources sent;
};

static struct config_row row_of(const char *key)
{
    const struct config_row *row = agent_table;

    for (; strcmp(row->key, key) != 0; row++) {
        CHECK(row[1].key != nullptr); /* A parcel sets options of the agent. */
    }
    return *row;
}

/* Replaces settings of @c, which owns those that the zeroed @rows then name. */
static int apply(const char *text, struct config_row *rows,
                 struct agent_config *c, struct err *err)
{
    [[gnu::cleanup(parcel_sources_free)]] struct parcel_sources s = {};

    if (parcel_sources_read(text, strlen(text), &s, err) != 0) {
        return ERR_BAD_INPUT;
    }
    for (size_t i = 0; s.keys[i] != nullptr; i++) {
        rows[i] = row_of(s.keys[i]);
        config_init(&rows[i], c);
        for (size_t v = 0; v < s.values[i].count; v++) {
            if (config_set(rows, c, s.keys[i], s.values[i].items[v], err) !=
                0) {
                return ERR_BAD_INPUT;
            }
        }
    }
    if (names_have(s.keys, "tail") &&
        watch_spare_validate_logs(&c->sources.tail, c, err) != 0) {
        return ERR_BAD_INPUT;
    }
    c->watch_leave_is_stated |= names_have(s.keys, "watch");
    if (!names_have(s.keys, "mqtt-topic")) {
        return 0;
    }
    if (c->mqtt_topic.count > 0 && c->mqtt == nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "mqtt-topic needs the device's own setting mqtt");
    }
    if (c->mqtt_topic.count == 0 && c->trigger_topic == nullptr) {
        c->mqtt = nullptr;
    }
    return 0;
}

/* Sources without topics leave the broker only when they have passed. */
static int run(struct agent_config c, int *signo, struct err *err)
{
    if (c.mqtt == nullptr && c.fallback != nullptr &&
        c.fallback->mqtt != nullptr) {
        c.mqtt = c.fallback->mqtt;
        c.mqtt_topic = c.fallback->mqtt_topic;
        c.trigger_topic = c.fallback->trigger_topic;
    }
    return agent_run(&c, signo, err);
}

static int run_with(const struct agent_config *own, struct sent_sources *sent,
                    const char *text, int *signo, struct err *err)
{
    struct config_row rows[PARCEL_SOURCES_KEYS + 1] = {};
    struct config_row fallback_rows[PARCEL_SOURCES_KEYS + 1] = {};
    struct agent_config c = *own, fallback = *own;
    struct err why;
    int code = apply(text, rows, &c, err);

    /* There is no going back to sources that have become invalid. */
    if (text != sent->current &&
        apply(sent->current, fallback_rows, &fallback, &why) == 0) {
        c.fallback = &fallback;
    }
    c.sent = sent;
    c.are_sources_on_trial = sent->phase == UPDATE_TRIAL;
    if (*text != '\0') {
        log_line(LOG_INFO,
                 c.are_sources_on_trial ? "trying the sources of a parcel"
                                        : "using the sources of a parcel",
                 nullptr);
    }
    code = code == 0 ? run(c, signo, err) : code;
    config_free(rows, &c);
    config_free(fallback_rows, &fallback);
    return code;
}

static bool is_unproven(struct supervisor *s)
{
    struct trial *t = LIST_OF(s, struct trial, supervisor);

    sent_sources_load(&t->sent);
    return t->sent.phase == UPDATE_TRIAL;
}

[[noreturn]] static void be_tried(const struct agent_config *c, struct trial *t)
{
    struct sent_sources *sent = &t->sent;
    struct err why = {};
    int signo, code;

    do { /* An agent also starts anew for other reasons than having passed. */
        code = run_with(c, sent, sent->next, &signo, &why);
    } while (code == 0 && signo == AGENT_ENROLLED &&
             is_unproven(&t->supervisor));
    if (code != 0) {
        err_wrap(&why, code, "rolled back");
        sent_sources_fail(sent, why.text);
    }
    exit(code != 0);
}

/* Leaves the state on trial only if the process is to stop. */
static void try_next(const struct agent_config *c, struct trial *t)
{
    struct supervisor *s = &t->supervisor;
    struct err why;

    if (supervisor_count_start(s, &t->sent.starts, &why) != 0 ||
        sent_sources_save(&t->sent, &why) != 0) {
        sent_sources_fail(&t->sent, why.text);
        return;
    }
    pid_t child = supervisor_fork(s);

    if (child == 0) {
        be_tried(c, t);
    }
    if (child < 0) {
        err_errno(&why, "fork");
        sent_sources_fail(&t->sent, why.text);
        return;
    }
    int status = supervisor_wait(s, child, true);

    if (is_unproven(s) && (s->timed_out || !s->stopping)) {
        supervisor_explain(s, status, &why);
        sent_sources_fail(&t->sent, why.text);
    }
}

int sources_trial_run(const struct agent_config *c, int *signo, struct err *err)
{
    struct trial t = {
        .supervisor = {.subject = "the agent with the new sources",
                       .trial_ms = c->update_trial,
                       .is_unproven = is_unproven},
        .sent.data = c->data};
    struct sent_sources *sent = &t.sent;

    if (c->update_key.count == 0) {
        return agent_run(c, signo, err);
    }
    sent_sources_load(sent);
    if (sent->phase == UPDATE_TRIAL) {
        supervisor_begin(&t.supervisor);
        try_next(c, &t);
        supervisor_end(&t.supervisor);
    }
    if (t.supervisor.stopping) {
        *signo = SIGTERM;
        return 0;
    }
    CHECK(sent->phase != UPDATE_TRIAL);
    int code = run_with(c, sent, sent->current, signo, err);

    if (code == 0 || *sent->current == '\0' || sent->phase == UPDATE_TRIAL) {
        return code;
    }
    /* Nothing is saved, so the next start tries them again. */
    err_wrap(err, code, "the device runs without the parcel's sources");
    log_line(LOG_ERROR, err->text, nullptr);
    memcpy(sent->error, err->text, sizeof sent->error);
    memcpy(sent->next, sent->current, sizeof sent->next);
    sent->phase = UPDATE_FAILED;
    sent->is_given_up = true;
    return run_with(c, sent, "", signo, err);
}
