/* Renders the findings (store/health/findings.h) for /-/health, /-/status and
 * /-/metrics. /-/health needs no signature, so it omits private details.
 */
#include <inttypes.h>
#include <sys/param.h>

#include "base/json/json_write.h"
#include "cluster/cluster.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_row.h"
#include "gateway/http/request.h"
#include "store/health/health.h"
#include "store/store.h"

enum check_state { STATE_OK, STATE_WARNING, STATE_FAILING };

static const char *const state_names[] = {"ok", "warning", "failing"};

/* What each check says while it has no finding. /-/status gives the @todo even
 * then. */
static const struct {
    const char *name, *says, *todo;
} checks[HEALTH_CHECKS] = {
    [HEALTH_READY] = {"ready", "serves requests", "read the server's log"},
    [HEALTH_CATALOGUE] = {"catalogue", "has a leader",
                          "bring back a majority of the voters"},
    [HEALTH_SERVERS] = {"servers", "all servers answer",
                        "start the servers that are down"},
    [HEALTH_DRIVES] = {"drives", "no drive has failed", "replace the disk"},
    [HEALTH_SPACE] = {"space", "no drive is short of space",
                      "add a drive or a server"},
    [HEALTH_DATA] = {"data", "every object has all its shards", ""},
    [HEALTH_MEMORY] = {"memory", "no upload waits for memory",
                       "raise --memory, or add a server"},
    [HEALTH_EVENTS] = {"events", "no target is failing",
                       "run `godwit event ls`"},
    [HEALTH_CLOCK] = {"clock", "the clocks agree", ""},
    [HEALTH_ALARMS] = {"alarms", "no alarm is raised", ""},
};

static uint32_t own_id(const struct store *store)
{
    return store->cluster != NULL ? cluster_server(store->cluster) : 0;
}

/* A monitor of the server @own also learns if requests fail only there. */
static enum check_state state_of(const struct finding *f, uint32_t own)
{
    if (f->check == HEALTH_NO_CHECK) {
        return STATE_OK;
    }
    if (f->severity == SEVERITY_CRITICAL ||
        (f->fails_server && f->server == own)) {
        return STATE_FAILING;
    }
    return STATE_WARNING;
}

/* Returns the first of the worst findings of @check, or NULL. */
static const struct finding *worst_of(const struct findings *found,
                                      enum health_check check, uint32_t own,
                                      size_t *count)
{
    const struct finding *worst = NULL;

    *count = 0;
    for (size_t i = 0; i < found->count; i++) {
        const struct finding *f = &found->items[i];
        if (f->check != check) {
            continue;
        }
        ++*count;
        if (worst == NULL || state_of(f, own) > state_of(worst, own)) {
            worst = f;
        }
    }
    return worst;
}

static void put_says(struct json_writer *w, const struct finding *f,
                     size_t count, uint32_t own)
{
    struct buf says = {0};

    if (f->is_alarm) {
        json_write_textf(w, "says", "%zu raised, the first being %s: %s", count,
                         f->name, f->title);
        return;
    }
    if (f->server != 0 && f->server != own) {
        buf_printf(&says, "server %u: ", f->server);
    }
    buf_str(&says, f->is_private ? f->title : f->says);
    if (count > 1) {
        buf_printf(&says, " (and %zu more)", count - 1);
    }
    json_write_text(w, "says", (const char *)says.data);
    buf_free(&says);
}

static void put_checks(struct json_writer *w, const struct findings *found,
                       uint32_t own, bool every_todo)
{
    json_write_array(w, "checks");
    for (enum health_check c = 0; c < HEALTH_CHECKS; c++) {
        size_t count;
        const struct finding *f = worst_of(found, c, own, &count);
        json_write_object(w, NULL);
        json_write_text(w, "name", checks[c].name);
        if (f == NULL) {
            json_write_text(w, "state", state_names[STATE_OK]);
            json_write_text(w, "says", checks[c].says);
            json_write_text(w, "todo", every_todo ? checks[c].todo : "");
        } else {
            json_write_text(w, "state", state_names[state_of(f, own)]);
            put_says(w, f, count, own);
            json_write_text(w, "todo", f->todo);
        }
        json_write_end(w);
    }
    json_write_end(w);
}

/* ---- /-/health ---- */

bool admin_health_json(struct store *store, const struct findings *found,
                       bool detail, struct json_writer *w)
{
    enum check_state worst = STATE_OK;

    for (size_t i = 0; i < found->count; i++) {
        worst = MAX(worst, state_of(&found->items[i], own_id(store)));
    }
    json_write_text(w, "state", state_names[worst]);
    if (detail) {
        put_checks(w, found, own_id(store), false);
    }
    return worst != STATE_FAILING;
}

void admin_health(struct request *r)
{
    struct json_writer w = json_write_start(&r->reply_body);
    bool detail = admin_row_boolean(request_param(r, "detail")) != ADMIN_OFF;
    struct health health;
    bool passes;

    health_take(r->store, &health);
    passes = admin_health_json(r->store, &health.found, detail, &w);
    health_free(&health);
    reply_json_finish(r, passes ? 200 : 503, &w);
}

/* ---- /-/status ---- */

static void put_findings(struct json_writer *w, const char *name,
                         const struct findings *found, bool only_alarms)
{
    json_write_array(w, name);
    for (size_t i = 0; i < found->count; i++) {
        const struct finding *f = &found->items[i];
        if (only_alarms && !f->is_alarm) {
            continue;
        }
        json_write_object(w, NULL);
        json_write_text(w, "name", f->name);
        json_write_u64(w, "server", f->server);
        json_write_text(w, "title", f->title);
        json_write_text(w, "says", f->says);
        json_write_text(w, "todo", f->todo);
        if (!only_alarms) {
            json_write_text(w, "severity", severity_name(f->severity));
            json_write_bool(w, "alarm", f->is_alarm);
        }
        json_write_end(w);
    }
    json_write_end(w);
}

void admin_findings_json(struct store *store, const struct health *health,
                         struct json_writer *w)
{
    const struct findings *found = &health->found;
    const struct survey *shards = &health->measured.shards;

    json_write_bool(w, "serves", found->serves);
    json_write_object(w, "redundancy");
    json_write_text(w, "state", found->redundancy.name);
    json_write_text(w, "says", found->redundancy.says);
    json_write_text(w, "todo", found->redundancy.todo);
    json_write_u64(w, "servers_unchecked",
                   shards->unchecked.count + shards->silent.count);
    json_write_u64(w, "chunks_queued", shards->chunks_queued);
    json_write_u64(w, "chunks_lost", found->chunks_lost);
    json_write_end(w);
    proof_report_json(&found->proof, w);
    put_checks(w, found, own_id(store), true);
    put_findings(w, "alarms", found, true);
    put_findings(w, "findings", found, false);
}

/* ---- /-/metrics ---- */

void admin_findings_metrics(struct store *store, const struct findings *found,
                            struct buf *out)
{
    size_t counts[SEVERITIES] = {0};
    bool clock_wrong = false;

    for (size_t i = 0; i < found->count; i++) {
        const struct finding *f = &found->items[i];
        counts[f->severity]++;
        clock_wrong |= f->check == HEALTH_CLOCK && f->server == own_id(store);
    }
    admin_gauge_head(out, "godwit_findings",
                     "Findings of the whole store, by their severity.");
    for (enum severity s = 0; s < SEVERITIES; s++) {
        buf_printf(out, "godwit_findings{severity=\"%s\"} %zu\n",
                   severity_name(s), counts[s]);
    }
    admin_gauge_head(
        out, "godwit_chunks_lost",
        "Chunks that cannot be read because too many shards are missing.");
    buf_printf(out, "godwit_chunks_lost %" PRIu64 "\n", found->chunks_lost);
    admin_gauge_head(out, "godwit_proved_timestamp_seconds",
                     "When the last pass began that proved the redundancy of "
                     "every chunk, as a Unix time; 0 if none has yet.");
    buf_printf(out, "godwit_proved_timestamp_seconds %" PRIu64 "\n",
               found->proof.proved_ms / 1000);
    admin_gauge_head(
        out, "godwit_clock_wrong",
        "1 when this machine's clock or the store's time is wrong, else 0.");
    buf_printf(out, "godwit_clock_wrong %d\n", clock_wrong);
}
