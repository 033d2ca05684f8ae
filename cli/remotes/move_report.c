#include "cli/remotes/move_report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/table.h"
#include "cli/frame/warnings.h"
#include "crypto/jws.h"
#include "store/documents/move_state.h"

static void print_lines(const char *before, const char *text)
{
    char *copy = mem_strdup(text), *rest = copy;

    for (char *line; (line = strtok_r(rest, "\n", &rest)) != NULL;) {
        printf("    %s", before);
        cli_print_line("", line);
    }
    free(copy);
}

void move_report_lines(const struct json_node *json, const char *path)
{
    print_lines("", answer_text(json, path));
}

void move_report_problems(const struct json_node *tally)
{
    move_report_lines(tally, "problems");
    if (strlen(answer_text(tally, "problems")) > MOVE_PROBLEMS_SIZE / 2) {
        puts(
            "    There may be more. The leader's log names every key that "
            "differs.");
    }
}

void move_report_warning(const char *format, ...)
{
    char line[MOVE_PROBLEMS_SIZE / 2], printable[MOVE_PROBLEMS_SIZE] = "";
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    move_lines_add(printable, "%s", line);
    printable[strcspn(printable, "\n")] = '\0';
    fflush(stdout);
    warnings_show(printable);
}

void move_report_deleted(const char *bucket, const struct json_node *tally)
{
    char *text;

    if (answer_u64(tally, "deleted_here") == 0) {
        return;
    }
    text = mem_printf(
        "%s: %llu versions that the old store still has were deleted in this "
        "store, by a rule, a client or an erasure, and are not fetched again; "
        "if that was not meant, correct the rules here, and copy those "
        "versions from the old store before you shut it down",
        bucket, answer_u64(tally, "deleted_here"));
    fflush(stdout);
    warnings_show(text);
    free(text);
}

void move_report_left_out(const char *lines)
{
    if (lines != NULL) {
        print_lines("Not copied: ", lines);
    }
}

void move_report_newly_left_out(const struct json_node *before,
                                const struct json_node *move)
{
    char lines[MOVE_PROBLEMS_SIZE] = "";
    size_t known;

    move_lines_merge(lines, json_text_or(before, "left_out", ""));
    known = strlen(lines);
    move_lines_merge(lines, answer_text(move, "left_out?"));
    move_report_left_out(lines + known);
}

static const struct column columns[] = {{"BUCKET", -24, "{bucket}"},
                                        {"FROM", -12, "{remote}"},
                                        {"VERSIONS", 12, NULL},
                                        {"SIZE", 10, NULL},
                                        {"TO FETCH", 10, "{away_bytes:size}"},
                                        {"FAILED", 8, NULL},
                                        COLUMN_GAP,
                                        {"STATE", 0, "{state}"},
                                        COLUMNS_END};

void move_report_head(void)
{
    table_head(columns);
}

void move_report_row(const struct json_node *move)
{
    const struct json_node *pass = answer_at(
        move, answer_u64(move, "last.done_ms") != 0 ? "last" : "pass");
    char versions[24], size[24], failed[24];

    cli_size(answer_u64(pass, "versions"), false, versions);
    cli_size(answer_u64(pass, "bytes"), true, size);
    cli_size(answer_u64(pass, "failed") + answer_u64(move, "fetched.failed"),
             false, failed);
    table_cells(columns, move, STRINGS(versions, size, failed));
    /* Scripts wait for these words. */
    puts(answer_is(move, "state", "ready")
             ? ": clients may be switched after godwit move cutover"
             : "");
    answer_print_set(move,
                     "    The move fetches at most {rate:size} a second.\n");
    answer_print_if(
        move, "last.only_listed",
        "    Expires headers and checksums are still being copied.\n");
    if (answer_u64(move, "switched_ms") == 0) {
        move_report_left_out(answer_text(move, "left_out?"));
    }
    print_lines("Objects that are not fetched yet cannot be read: ",
                answer_text(move, "read_trouble?"));
    move_report_lines(move, "pass.trouble");
    move_report_lines(pass, "problems");
    move_report_lines(move, "fetched.problems");
}

static void print_proof(const struct json_node *json, const char *key)
{
    answer_print(json, "{bucket} and {old_store}, compared at {done}");
    puts(answer_bool(json, "bytes_compared") ? ", with all bytes:"
                                             : ", without their bytes:");
    answer_print(json,
                 "{equal:n} versions equal, {missing:n} missing, {different:n} "
                 "different, {failed:n} failed\n"
                 "{changed_here:n} versions were changed in this store, "
                 "{deleted_here:n} were deleted in it, and {only_here:n} exist "
                 "only in it\n");
    answer_print_set(json,
                     "The data of {away:n} versions had not yet been fetched "
                     "from the old store.\n");
    answer_print_set(
        json,
        "{taken:n} versions differed at first, and were fetched again.\n");
    answer_print_set(json,
                     "{conflicts?:n} keys were changed in both stores.\n");
    answer_print_if(
        json, "conflicts_accepted?",
        "The operator has accepted this store's side of each conflict.\n");
    move_report_problems(json);
    move_report_lines(json, "notes?");
    move_report_deleted(answer_text(json, "bucket"), json);
    printf("Signed by: %s\n", key);
}

static const char *why_incomplete(const struct json_node *proof)
{
    if (answer_u64(proof, "missing") + answer_u64(proof, "different") > 0) {
        return "the two stores differ";
    }
    if (answer_u64(proof, "conflicts?") > 0 &&
        !answer_bool(proof, "conflicts_accepted?")) {
        return MOVE_CONFLICT_ADVICE;
    }
    return "not everything could be compared";
}

int move_report_proof(const struct buf *token, const char *key, bool json,
                      struct err *err)
{
    const char *text = (const char *)token->data;
    char hex[2 * JWS_KEY + 1];
    struct answer proof = {0};
    uint8_t signer[JWS_KEY];
    int rc = jws_open(text, strcspn(text, "\n"), &proof.text, signer, err);

    if (rc != 0) {
        answer_free(&proof);
        return rc;
    }
    answer_parse(&proof);
    text_hex(signer, sizeof signer, hex);
    if (!answer_is(proof.root, "godwit?", "move proof")) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the file is not a proof made by godwit move prove");
    } else if (key != NULL && !text_ieq(key, hex)) {
        rc = err_set(
            err, ERR_MISMATCH,
            "the proof is signed by %s, which is not the key given with --key",
            hex);
    } else {
        if (json) {
            result_line((const char *)proof.text.data);
        }
        print_proof(proof.root, hex);
        if (!answer_bool(proof.root, "complete")) {
            rc = err_set(err, ERR_PRECONDITION, "%s",
                         why_incomplete(proof.root));
        }
    }
    answer_free(&proof);
    return rc;
}
