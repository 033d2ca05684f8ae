/* test_findings.c: records become findings.
 *
 * Goal: each fault has its finding, and a healthy store has none.
 * Method: one measurement of three healthy servers after the other is made bad.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/monitor/alarm.h"
#include "base/units.h"
#include "store/health/findings.h"

#define SERVERS 3

static struct measured_server servers[SERVERS];
static struct measured_drive drives[SERVERS];
static struct measured m;
static struct server_record *const second = &servers[1].record;

static const struct alarm_kind smoke ALARM_IS_ADVICE = {"smoke", "T.", "Act."};

static int make_healthy(void **state)
{
    (void)state;
    for (uint16_t i = 0; i < SERVERS; i++) {
        servers[i] =
            (struct measured_server){.id = i + 1u,
                                     .record = {.has_leader = true,
                                                .applied_index = 50000,
                                                .gc_delay_ms = HOUR_MS,
                                                .scrub_interval_ms = WEEK_MS}};
        drives[i] = (struct measured_drive){
            .server = i + 1u,
            .stats = {.drive = i, .size_bytes = 100, .free_bytes = 10}};
    }
    m = (struct measured){.servers = servers,
                          .server_count = SERVERS,
                          .drives = drives,
                          .drive_count = SERVERS};
    return 0;
}

/* @list has "SEVERITY NAME SERVER;" for each finding, and one of them has
 * @words in its details. Afterwards the store is healthy again. */
static void expect(const char *list, const char *words)
{
    struct buf found = {0}, said = {0};
    struct findings f;

    buf_str(&found, "");
    buf_str(&said, "");
    findings_judge(&m, &f);
    for (size_t i = 0; i < f.count; i++) {
        buf_printf(&found, "%s %s %u;", severity_name(f.items[i].severity),
                   f.items[i].name, f.items[i].server);
        buf_str(&said, f.items[i].says);
        assert_string_not_equal(f.items[i].todo, "");
        /* Otherwise /-/health would be ok while `godwit status` fails. */
        assert_true(f.items[i].severity == SEVERITY_ADVICE ||
                    f.items[i].check != HEALTH_NO_CHECK);
    }
    assert_string_equal((const char *)found.data, list);
    assert_non_null(strstr((const char *)said.data, words));
    findings_free(&f);
    buf_free(&found);
    buf_free(&said);
    make_healthy(NULL);
}

static void lose_record(size_t i, enum record_state state)
{
    servers[i].state = state;
    servers[i].record = (struct server_record){0};
}

static void a_healthy_store_has_no_finding(void **state)
{
    (void)state;
    expect("", "");
}

static bool serves(void)
{
    struct findings f;

    findings_judge(&m, &f);
    const bool result = f.serves;

    findings_free(&f);
    make_healthy(NULL);
    return result;
}

static void service_is_promised_only_on_evidence(void **state)
{
    (void)state;
    lose_record(2, RECORD_SILENT);
    assert_true(serves());
    for (size_t i = 0; i < SERVERS; i++) {
        servers[i].record.has_leader = false;
    }
    assert_false(serves());
    m.lacks_write_quorum = true;
    drives[0].condition = CONDITION_AWAITED;
    assert_false(serves());
    m.layout.groups_lost = 1;
    assert_false(serves());
    m.shards.chunks_lost = 1;
    assert_false(serves());
    second->data_folder.refuses_writes = true;
    assert_false(serves());
    second->service.phase = PHASE_STOPPING;
    assert_false(serves());
}

static void a_name_of_a_server_needs_a_signature(void **state)
{
    struct findings f;

    (void)state;
    strcpy(servers[2].name, "s3");
    m.shards.silent = (struct survey_servers){1, 3};
    findings_judge(&m, &f);
    assert_true(f.items[0].is_private);
    findings_free(&f);
    expect("degraded shards-missing 0;", "server s3 did not answer");
}

static void a_missing_record_is_a_finding(void **state)
{
    (void)state;
    lose_record(1, RECORD_STALE);
    expect("degraded record-stale 2;", "no health report");
    lose_record(1, RECORD_AWAITED);
    expect("degraded server-awaited 2;", "");
    lose_record(1, RECORD_SILENT);
    drives[1].condition = CONDITION_UNREACHABLE;
    expect("degraded server-down 2;", "");
}

static void a_servers_fault_is_critical_if_no_other_one_serves(void **state)
{
    (void)state;
    second->service.clock_outvoted = true;
    expect("degraded server-not-ready 2;", "clock");
    second->service.leaderless_ms = 6000;
    expect("degraded server-not-ready 2;", "no leader");
    second->service.phase = PHASE_REMOVED;
    expect("degraded server-removed 2;", "");
    servers[0].record.service.phase = PHASE_STARTING;
    second->data_folder.refuses_writes = true;
    m.server_count = 2;
    expect("degraded server-not-ready 1;degraded data-folder-full 2;", "");
    servers[0].record.service.phase = PHASE_STARTING;
    second->data_folder.refuses_writes = true;
    second->data_folder.refuses_deletes = true;
    m.server_count = 2;
    expect("critical server-not-ready 1;critical data-folder-full 2;", "");
}

static void a_stalled_catalogue_fails_its_server(void **state)
{
    (void)state;
    second->service.fitness = RAFT_SHOULD_NOT_LEAD;
    second->data_folder.stalled_ms = 9000;
    expect("", "");
    second->service.fitness = RAFT_UNHEARD;
    expect("degraded server-not-ready 2;", "cannot reach");
    second->data_folder.stalled_ms = 11000;
    expect("critical catalogue-stalled 2;", "11 seconds");
    second->data_folder.stalled_ms = 11000;
    second->service.fitness = RAFT_STALLED;
    expect("degraded server-not-ready 2;degraded catalogue-stalled 2;", "");
    servers[0].record.data_folder.stalled_ms = 11000;
    m.server_count = 1;
    expect("critical catalogue-stalled 1;", "");
}

static void requests_that_fail_or_wait_fail_their_server(void **state)
{
    struct request_record *uploads = &second->frontend.requests[KIND_UPLOADS];

    (void)state;
    *uploads = (struct request_record){.failing_ms = 4000, .waiting_ms = 9000};
    expect("", "");
    uploads->failing_ms = 6000;
    expect("degraded requests-failing 2;", "every upload has failed for 6 s");
    uploads->waiting_ms = 11000;
    second->pool_percent = 75;
    expect("advice memory-short 2;", "");
    uploads->waiting_ms = second->data_folder.stalled_ms = 11000;
    expect("critical catalogue-stalled 2;", "");
    uploads->waiting_ms = 11000;
    servers[0].record.frontend.certificate.from_ms = 1;
    m.server_count = 2;
    expect("critical certificate-invalid 1;critical requests-waiting 2;", "");
}

static void a_store_that_refuses_every_write_is_critical(void **state)
{
    struct alarm alarm = {0, "catalogue-all-damaged", "title", "todo", "says"};

    (void)state;
    m.alarms = (struct alarms){&alarm, 1};
    expect("critical catalogue-all-damaged 0;", "");
    alarm.name = "catalogue-missing";
    m.alarms = (struct alarms){&alarm, 1};
    expect("degraded catalogue-missing 0;", "");
    m.alarms = (struct alarms){&alarm, 1};
    m.server_count = 1;
    servers[0].id = 0;
    expect("critical catalogue-missing 0;", "");
    m.server_count = 1;
    servers[0].record.data_folder.refuses_writes = true;
    expect("critical writes-refused 0;degraded data-folder-full 1;", "");
}

static void be_leaderless(uint64_t ms)
{
    m.server_count = 1;
    servers[0].record.has_leader = false;
    servers[0].record.service.leaderless_ms = ms;
}

static void an_election_or_a_start_is_no_lost_quorum(void **state)
{
    (void)state;
    be_leaderless(1000);
    expect("degraded no-leader-yet 0;", "");
    be_leaderless(6000);
    m.starting = true;
    expect("critical server-not-ready 1;degraded no-leader-yet 0;", "");
    be_leaderless(6000);
    expect("critical no-quorum 0;critical server-not-ready 1;",
           "reads and writes fail");
}

static void each_state_of_a_drive_has_its_finding(void **state)
{
    (void)state;
    drives[1].condition = CONDITION_FAILED;
    expect("degraded drive-failed 2;", "drive 1");
    drives[1].condition = CONDITION_UNWRITABLE;
    m.garbage = 5;
    expect("degraded drive-unwritable 2;", "");
    drives[1].condition = CONDITION_FULL;
    m.garbage = 5;
    m.lacks_write_quorum = true;
    expect(
        "critical writes-refused 0;degraded drive-full 2;advice space-pending "
        "0;",
        "--gc-delay, which is 1 hour");
    drives[1].condition = CONDITION_AWAITED;
    m.lacks_write_quorum = true;
    expect("degraded drive-unreachable 2;", "");
    drives[1].emptying = true;
    expect("degraded data-moving 2;", "drained");
    m.layout.lacking_bytes = 3 * GIB;
    m.layout.moves_left = 4;
    expect("degraded rebuild-lacks-space 0;degraded data-moving 0;", "GiB");
    second->unmirrored_drives = 1;
    expect("degraded mirror-pending 2;", "their part of the mirror: 1");
}

static void data_is_healthy_only_if_all_was_checked_and_repaired(void **state)
{
    (void)state;
    m.shards = (struct survey){.unchecked = {1, 0}};
    expect("degraded shards-unchecked 0;", "has not finished on this server");
    m.shards = (struct survey){.unchecked = {3, 2}};
    expect("degraded shards-unchecked 0;", "on server 2 and 2 more");
    m.shards = (struct survey){.unchecked = {1, 2}, .paused = {1, 2}};
    expect("degraded shards-unchecked 0;", "not running on server 2");
    m.shards = (struct survey){.chunks_queued = 7};
    expect("degraded shards-rebuilding 0;", "(chunks: 7)");
    m.shards = (struct survey){.chunks_queued = 7, .unchecked = {1, 2}};
    expect("degraded shards-rebuilding 0;", "chunks: at least 7");
    m.shards = (struct survey){.silent = {1, 3}};
    expect("degraded shards-missing 0;", "server 3 did not answer");
    m.shards = (struct survey){.chunks_lost = 2};
    expect("critical data-unreadable 0;", "2 chunks");
}

static void an_outage_is_critical_while_it_lasts_and_affects_chunks(
    void **state)
{
    (void)state;
    m.layout.groups_lost = 1;
    second->outage_chunks = 9;
    expect("critical data-unreadable 0;", "9 chunks");
    second->outage_chunks = 9;
    expect("", "");
    m.layout.groups_lost = 1;
    m.shards = (struct survey){.cut_off = {1, 3}};
    expect("degraded shards-missing 0;", "server 3 cannot use every drive");
}

static void a_drive_that_is_not_in_use_is_advice(void **state)
{
    (void)state;
    second->drives_given = 1;
    expect("", "");
    second->drives_given = 2;
    expect("advice drive-unused 2;", "only 1 of the 2 drives");
    drives[2].unassigned = true;
    expect("advice drive-unused 3;", "drive 2 is empty");
    drives[2].unassigned = true;
    m.layout.moves_left = 1;
    expect("degraded data-moving 0;", "");
}

static void planning_and_tuning_are_only_advice(void **state)
{
    struct alarm raised[] = {{0, "smoke", "T.", "Act.", ""},
                             {3, "fire", "T.", "Act.", ""}};

    (void)state;
    m.alarms = (struct alarms){raised, 2};
    expect("degraded fire 3;advice smoke 0;", "");
    m.layout.unabsorbed_server = 3;
    m.layout.unabsorbed_bytes = GIB;
    expect("advice loss-not-absorbed 0;", "if server 3 were lost");
    drives[0].stats.free_bytes = 9;
    drives[2].stats.free_bytes = 8;
    expect("advice space-low 3;", "8% free");
    drives[1].stats.scrub_age_ms = 4 * WEEK_MS;
    expect("advice scrub-late 2;", "28 days");
    second->data_folder.size_bytes = 100;
    second->applied_index = 1;
    expect("advice catalogue-lagging 2;advice data-folder-low 2;", "49999");
    second->time = (struct time_facts){.own_ms = DAY_MS, .agreed_ms = 1};
    second->certificate_until_ms = WEEK_MS;
    expect("advice clock-wrong 2;advice certificate-unrenewed 2;", "");
    second->pool_percent = 95;
    second->events_lost = 1;
    second->slots_homeless = 1;
    expect(
        "advice memory-short 2;advice events-undelivered 2;advice "
        "too-few-drives 0;",
        "");
}

static void only_a_proof_that_is_overdue_is_advice(void **state)
{
    static const struct {
        uint64_t first_day, proved_day, interval_ms;
        const char *list, *words;
    } cases[] = {
        {0, 0, WEEK_MS, "", ""}, /* no pass has begun */
        {79, 0, WEEK_MS, "", ""},
        {78, 0, WEEK_MS, "advice proof-late 0;", "22 days"},
        {1, 79, WEEK_MS, "", ""},
        {1, 70, WEEK_MS, "advice proof-late 0;", "30 days"},
        {1, 70, 0, "", ""},
        {1, 70, 2 * WEEK_MS, "", ""},
        {1, 200, WEEK_MS, "", ""}, /* by a clock that was ahead */
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        m.now_ms = 100 * DAY_MS;
        m.proof.first_ms = cases[i].first_day * DAY_MS;
        m.proof.proved_ms = cases[i].proved_day * DAY_MS;
        m.proof.doubts_global_parity = true;
        second->scrub_interval_ms = cases[i].interval_ms;
        expect(cases[i].list, cases[i].words);
    }
}

static void root_keys_that_differ_are_advice(void **state)
{
    (void)state;
    second->root_keys_mark = 7;
    expect("", ""); /* the others are not ready */
    servers[0].record.root_keys_mark = second->root_keys_mark = 7;
    expect("", "");
    servers[0].record.root_keys_mark = 7;
    second->root_keys_mark = 8;
    expect("advice root-credentials-differ 0;", "server 1 and server 2");
}

static void a_record_may_grow_but_not_end_early(void **state)
{
    struct buf sent = {0}, again = {0};
    struct server_record read;

    (void)state;
    second->events_lost = 7;
    strcpy(second->data_folder.why.text, "it is full");
    strcpy(second->paused_jobs.text, "purge");
    strcpy(second->late_jobs.text, "eraser");
    record_encode(second, &sent);
    for (size_t len = 0; len < sent.len; len++) {
        assert_false(record_decode(sent.data, len, &read));
    }
    buf_char(&sent, 'x');
    assert_true(record_decode(sent.data, sent.len, &read));
    record_encode(&read, &again);
    assert_int_equal(again.len, sent.len - 1);
    assert_memory_equal(again.data, sent.data, again.len);
    sent.data[0] = PHASES;
    assert_false(record_decode(sent.data, sent.len, &read));
    buf_free(&sent);
    buf_free(&again);
}

#define TEST(name) cmocka_unit_test_setup(name, make_healthy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_healthy_store_has_no_finding),
        TEST(service_is_promised_only_on_evidence),
        TEST(a_name_of_a_server_needs_a_signature),
        TEST(a_missing_record_is_a_finding),
        TEST(a_servers_fault_is_critical_if_no_other_one_serves),
        TEST(a_stalled_catalogue_fails_its_server),
        TEST(requests_that_fail_or_wait_fail_their_server),
        TEST(a_store_that_refuses_every_write_is_critical),
        TEST(an_election_or_a_start_is_no_lost_quorum),
        TEST(each_state_of_a_drive_has_its_finding),
        TEST(data_is_healthy_only_if_all_was_checked_and_repaired),
        TEST(an_outage_is_critical_while_it_lasts_and_affects_chunks),
        TEST(a_drive_that_is_not_in_use_is_advice),
        TEST(planning_and_tuning_are_only_advice),
        TEST(root_keys_that_differ_are_advice),
        TEST(only_a_proof_that_is_overdue_is_advice),
        TEST(a_record_may_grow_but_not_end_early),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
