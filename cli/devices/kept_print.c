#include "cli/devices/kept_print.h"

#include <stdio.h>

#include "base/settings/typed.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/moment.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"

#define DELIVERED                                        \
    "{delivered_objects:n} object{delivered_objects:s} " \
    "({delivered_bytes:size}) delivered"
#define PENDING ", {pending_objects:n} ({pending_bytes:size}) on the way"
#define UNDATED "unknown, because the device did not know the date"

static void print_period(const char *label, struct moment_period p)
{
    char text[MOMENT_PERIOD_TEXT], length[TYPED_WORDS_MAX];
    uint64_t ms = p.until_ms - p.since_ms;

    if (ms >= 1000) {
        ms = (p.until_ms / 1000 - p.since_ms / 1000) * 1000;
    }
    printf("%-13s %s (%s)\n", label, moment_format_period(p, text),
           typed_duration_words(ms, length));
}

static void print_periods(const char *label, const struct json_node *n,
                          const char *path)
{
    ANSWER_EACH (p, n, path) {
        if (p->count >= 2) {
            print_period(
                label, (struct moment_period){answer_u64(p->first, ""),
                                              answer_u64(p->first->next, "")});
        }
    }
}

static struct moment_period period_of(const struct json_node *request)
{
    return (struct moment_period){answer_u64(request, "since_ms"),
                                  answer_u64(request, "until_ms")};
}

static bool is_of_group(const struct json_node *request)
{
    return !answer_is(request, "group?", "");
}

/* ---- one request ---- */

void kept_print_request(const struct json_node *request)
{
    answer_print(request, answer_bool(request, "trigger")
                              ? "trigger       {id}"
                              : "request       {id}, by {by}");
    answer_print_if(request, "urgent", ", urgent");
    answer_print_set(request, ": {reason}");
    answer_print(request, is_of_group(request) ? "\ngroup         {group}\n"
                                               : "\ndevice        {device}\n");
    answer_print_set(request, "prefix        {prefix}\n");
    if (period_of(request).until_ms == 0) {
        puts("period        " UNDATED);
    } else {
        print_period("period", period_of(request));
    }
}

static bool has_stopped(const struct json_node *d)
{
    return answer_is(d, "state", "cancelled") ||
           answer_is(d, "state", "failed");
}

static void format_device(const struct json_node *d, struct buf *out)
{
    if (answer_is(d, "state", "waiting") && answer_u64(d, "reported_ms") == 0) {
        buf_str(out, "waiting: the device has not answered yet");
        return;
    }
    answer_format(d, "{state}: " DELIVERED, out);
    if (!answer_is(d, "error?", "")) {
        answer_format(d, "; {error}", out);
    }
    if (has_stopped(d)) {
        return;
    }
    if (answer_u64(d, "pending_objects") > 0) {
        answer_format(d, PENDING, out);
    }
    if (!answer_is(d, "waiting_reason", "")) {
        answer_format(d, "; {waiting_reason}", out);
    }
}

void kept_format_progress(const struct json_node *request, struct buf *out)
{
    const struct json_node *totals = answer_at(request, "totals");
    const struct json_node *first = answer_list(request, "devices")->first;

    if (!is_of_group(request) && first != NULL) {
        format_device(first, out);
        return;
    }
    answer_format(request, "{state}: ", out);
    answer_format(totals,
                  "{done:n} of {devices:n} device{devices:s} done, " DELIVERED,
                  out);
    if (!has_stopped(request) && answer_u64(totals, "pending_objects") > 0) {
        answer_format(totals, PENDING, out);
    }
}

static void print_device(const struct json_node *request,
                         const struct json_node *d)
{
    struct buf state = {0};

    format_device(d, &state);
    cli_print_line("state         ", (const char *)state.data);
    buf_free(&state);
    print_periods("delivered", d, "delivered");
    if (json_at(d, "estimated") != NULL) {
        print_periods("estimated", d, "estimated");
        puts(
            "              (the delivered time may have gaps there; a keep "
            "rule's start\n"
            "              and length can declare the times of clips)");
    }
    print_periods(has_stopped(d) ? "not delivered" : "on its way", d,
                  "pending");
    print_periods("not there", d, "missing");
    if (answer_list(d, "missing")->count > 0) {
        puts(
            "              (no longer on the device, or never kept; whatever "
            "no keep\n"
            "              rule covered goes to the bucket without a request)");
    }
    if (*answer_text(d, "gaps_under?") != '\0') {
        answer_print(d,
                     "gaps          a part of the delivered time is not there "
                     "under {gaps_under}\n");
    }
    if (json_is_true(d, "lacks_init")) {
        puts("not playable  " KEPT_LACKS_INIT);
    }
    if (!has_stopped(d)) {
        answer_print_set(
            d,
            "note          new recordings may overwrite "
            "{unprotected_bytes:size} of it, because so much is asked for\n");
    }
    answer_print_set(d,
                     "note          only the device's own clock dates "
                     "{unconfirmed_objects:n} object{unconfirmed_objects:s}\n");
    if (answer_u64(d, "uncertain_objects") > 0) {
        bool included = answer_bool(request, "uncertain") ||
                        answer_bool(request, "trigger");

        answer_print(
            d,
            "note          {uncertain_objects:n} object{uncertain_objects:s} "
            "of unknown date may belong to the period");
        puts(included ? "" : "; --uncertain fetches those too");
    }
}

static const char *kind_of_device(const struct json_node *d)
{
    if (has_stopped(d)) {
        return "devices that failed or were cancelled";
    }
    if (!answer_is(d, "state", "done")) {
        return "devices that have not finished";
    }
    return answer_list(d, "missing")->count > 0 ||
                   *answer_text(d, "gaps_under?") != '\0' ||
                   json_is_true(d, "lacks_init")
               ? "devices that lack a part"
               : "devices that delivered everything";
}

void kept_print_outcome(const struct json_node *request)
{
    struct buf state = {0};

    ANSWER_EACH (d, request, "devices") {
        if (!is_of_group(request)) {
            print_device(request, d);
            return;
        }
        if (summary_shows(kind_of_device(d))) {
            answer_print(d, "\ndevice        {name}\n");
            print_device(request, d);
        }
    }
    summary_end();
    kept_format_progress(request, &state);
    cli_print_line("\nin all        ", (const char *)state.data);
    buf_free(&state);
    answer_print_set(
        request,
        "with gaps     {totals.incomplete:n} device{totals.incomplete:s}\n");
    answer_print_if(
        request, "totals.estimated?",
        "estimated     {totals.estimated:n} device{totals.estimated:s}\n");
    answer_print_set(
        request, "failed        {totals.failed:n} device{totals.failed:s}\n");
    answer_print_set(
        request,
        "not asked     {totals.skipped:n} device{totals.skipped:s} (without a "
        "keep rule, or not enrolled)\n");
}

/* ---- the list ---- */

static const struct column columns[] = {
    {"ID", -16, "{id}"},
    {"OF", -16, NULL},
    {"STATE", -10, NULL},
    {"DELIVERED", 10, "{totals.delivered_bytes:size}"},
    COLUMN_GAP,
    {"PERIOD", -37, NULL},
    {"BY", 0, "{by|trigger}"},
    COLUMNS_END};

void kept_print_list_head(void)
{
    table_head(columns);
}

static void print_row(const struct json_node *request)
{
    const char *state = answer_text(request, "state");
    char period[MOMENT_PERIOD_TEXT] = "unknown";
    struct buf of = {0};

    if (period_of(request).until_ms != 0) {
        moment_format_period(period_of(request), period);
    }
    if (answer_is(request, "state", "done") &&
        answer_u64(request, "totals.incomplete") > 0) {
        state = "done, gaps";
    }
    answer_format(request, is_of_group(request) ? "group {group}" : "{device}",
                  &of);
    table_cells(columns, request,
                STRINGS((const char *)of.data, state, period));
    answer_print_set(request, ": {reason}");
    putchar('\n');
    buf_free(&of);
}

void kept_print_list(const struct json_node *page)
{
    ANSWER_EACH (request, page, "fetches") {
        if (summary_shows(answer_is(request, "state", "done")
                              ? "requests that are done"
                              : "other requests")) {
            print_row(request);
        }
    }
}

/* ---- holdings ---- */

static void print_rule(const struct json_node *rule)
{
    answer_print(rule,
                 "keeps         {prefix|everything}: {objects:n} "
                 "object{objects:s}, {bytes:size} of {size:size}");
    answer_print_set(rule, ", {asked_bytes:size} asked for");
    answer_print_if(rule, "recording", ", still recording");
    answer_print_if(rule, "ended", "; the rule has ended");
    answer_print_if(rule, "disk_limited", "; the disk is too small for it");
    putchar('\n');
    print_periods("holds", rule, "periods");
    answer_print_set(rule,
                     "holds         {uncertain_objects:n} "
                     "object{uncertain_objects:s} of unknown date\n");
}

void kept_print_holdings(const struct json_node *kept)
{
    if (answer_list(kept, "rules")->count == 0) {
        answer_print_if(
            kept, "keeps",
            "keeps         the device has not yet said what it holds\n");
        return;
    }
    ANSWER_EACH (rule, kept, "rules") {
        print_rule(rule);
    }
    answer_print(kept, "held as of    {reported_ms:time} UTC\n");
    puts("note          times without a zone are in UTC");
    if (!answer_is(kept, "clock", "confirmed")) {
        puts("note          the cluster has not confirmed the device's clock");
    }
    answer_print_set(kept, "fetch limit   {fetch_limit?:size} a day\n");
    answer_print_set(kept,
                     "note          triggers had filled their share "
                     "{triggers_refused?:n} time{triggers_refused?:s}\n");
    answer_print_if(kept, "trigger_endless?",
                    "note          a trigger keeps firing\n");
    answer_print_set(kept,
                     "note          damage has destroyed {damaged_objects?:n} "
                     "kept object{damaged_objects?:s}\n");
}
