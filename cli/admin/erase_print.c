#include "cli/admin/erase_print.h"

#include "base/buf.h"
#include "base/json/json_write.h"
#include "cli/admin/erase_copies.h"
#include "cli/frame/answer.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"
#include "gateway/admin/privacy/erase_report.h"

constexpr size_t LOCKED_SHOWN_MAX = 20;

void erase_print_target(const struct json_node *e)
{
    if (answer_is(e, "selector", "pattern")) {
        answer_print(e, "s3://{bucket} with the pattern {key}");
        return;
    }
    answer_print(e, answer_is(e, "selector", "subject")
                        ? "s3://{bucket} with {field}={value}"
                    : answer_is(e, "selector", "device")
                        ? "s3://{bucket} of device {value}"
                    : answer_is(e, "selector", "prefix")
                        ? "s3://{bucket}/{key}*"
                        : "s3://{bucket}/{key}");
    answer_print_set(e, " version {version}");
}

const char *erase_what_waits(const struct json_node *e)
{
    return answer_is(e, "drives?", "pending") ? "the drives are not yet wiped"
                                              : "the receipt waits";
}

static void print_unclean(const struct json_node *e)
{
    const char *waiting = answer_text(e, "waiting?");
    size_t servers = answer_list(e, "unclean")->count;

    if (servers > 0) {
        printf(", but traces of the erased objects remain on server");
    }
    ANSWER_EACH (server, e, "unclean") {
        printf(" %llu", answer_u64(server, ""));
    }
    answer_print_set(e, "; remove the old catalogue {aside}");
    if (waiting[0] != '\0') {
        printf("%s %s (%s)", servers > 0 ? ";" : ", but", erase_what_waits(e),
               waiting);
    }
}

static void print_clean(const struct json_node *e)
{
    printf(answer_is(e, "drives?", "wiped")
               ? ", no traces remain on any server"
               : ", no traces remain in any server's catalogue, but the drives "
                 "were not wiped");
    erase_copies_print(e);
    printf(answer_bool(e, "in_backups")
               ? "; earlier backups still reveal the erased data until you run "
                 "`godwit kms root rotate` and destroy your copies of the old "
                 "root key"
               : "; earlier backups can no longer be decrypted, except with a "
                 "copy of an old root key");
}

/* "running", "blocked: 2 held", "done, not clean on server 3" */
static void print_state(const struct json_node *e)
{
    bool blocked = answer_is(e, "state", "blocked");
    bool done = answer_is(e, "state", "done");

    answer_print(e, "{state}");
    if (blocked && answer_u64(e, "held") + answer_u64(e, "retained") == 0) {
        printf(": it goes on when deletion is not paused");
    } else if (blocked) {
        answer_print(e, ": {held:n} on hold, {retained:n} retained");
        answer_print_set(e, " (the earliest retention ends {until_ms:time})");
    } else if (done && !answer_bool(e, "clean")) {
        print_unclean(e);
    } else if (done) {
        print_clean(e);
    }
    if (answer_is(e, "replicas?", "pending")) {
        printf("; replicas remain until the link has sent the erasure");
    } else if (answer_is(e, "replicas?", "unknown")) {
        printf("; replicas may remain where the bucket was linked to");
    }
    answer_print_set(e, "; the job {paused_job?} is paused at this server");
    answer_print_if(e, "interim?", "; interim receipt {interim:n}");
    answer_print_if(e, "interim_of?", "; a part of erasure {interim_of:n}");
}

static void format_locked(const struct json_node *json, struct buf *b)
{
    size_t shown = 0;

    if (answer_at(json, "locked?") == NULL) {
        return;
    }
    answer_format(json,
                  "Not erased yet: {locked.held:n} versions under legal hold, "
                  "and {locked.retained:n} under retention\n",
                  b);
    ANSWER_EACH (v, json, "locked.versions") {
        if (shown++ == LOCKED_SHOWN_MAX) {
            buf_str(b, "  and more, which --json shows\n");
            break;
        }
        buf_str(b, "  ");
        json_write_quoted(b, answer_text(v, "key"));
        answer_format(v, ", version {version}", b);
        if (answer_bool(v, "legal_hold")) {
            buf_str(b, ", under legal hold");
        }
        if (answer_u64(v, "until_ms") != 0) {
            answer_format(v, ", retained until {until_ms:time}", b);
        }
        buf_char(b, '\n');
    }
}

void erase_print_left(const struct json_node *json, FILE *to)
{
    struct buf b = {0};

    format_locked(json, &b);
    erase_report(json, &b);
    if (b.len > 0) {
        fputs((char *)b.data, to);
    }
    buf_free(&b);
}

/* A terminal gets the newest erasures, and older ones that are unfinished. */
static bool shows_erasure(const struct json_node *e, size_t newer)
{
    if (newer < SUMMARY_ROWS_MAX) {
        return true;
    }
    if (answer_is(e, "state", "blocked")) {
        return summary_shows("older erasures that are blocked");
    }
    if (answer_is(e, "state", "running")) {
        return summary_shows("older erasures that are running");
    }
    if (answer_is(e, "state", "done") && !answer_bool(e, "clean")) {
        return summary_shows_minor("older erasures whose traces remain");
    }
    return summary_shows_minor("older erasures that have ended");
}

void erase_print_list(const struct json_node *json)
{
    static const struct column columns[] = {{"ID", 6, "{id:n}"},
                                            COLUMN_GAP,
                                            {"ASKED", -19, "{created_ms:time}"},
                                            COLUMN_GAP,
                                            {"ERASED", 10, "{versions:n}"},
                                            {"BYTES", 10, "{bytes:size}"},
                                            COLUMN_GAP,
                                            {"OF, STATE", 0, ""},
                                            COLUMNS_END};
    size_t newer = answer_list(json, "erasures")->count;

    table_head(columns);
    ANSWER_EACH (e, json, "erasures") {
        if (!shows_erasure(e, --newer)) {
            continue;
        }
        table_cells(columns, e, NULL);
        erase_print_target(e);
        printf("  ");
        print_state(e);
        printf("\n");
    }
    summary_end();
    erase_print_left(json, stdout);
}
