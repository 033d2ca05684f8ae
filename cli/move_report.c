#include "cli/move_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/cli.h"
#include "crypto/jws.h"

static unsigned long long number(const char *json, const char *path)
{
    return json_u64(json, path);
}

/* @text is changed. */
static void print_lines(const char *before, char *text)
{
    for (char *line; (line = strtok_r(text, "\n", &text)) != NULL;) {
        printf("    %s", before);
        cli_print_name(line);
        printf("\n");
    }
}

void move_report_lines(const char *json, const char *path)
{
    char *text = json_text(json, path);

    print_lines("", text);
    free(text);
}

void move_report_left_out(char *lines)
{
    if (lines != NULL) {
        print_lines("Not copied: ", lines);
    }
}

void move_report_head(void)
{
    printf("%-24s %-12s %12s %10s %10s %8s  %s\n", "BUCKET", "FROM", "VERSIONS",
           "SIZE", "TO FETCH", "FAILED", "STATE");
}

void move_report_row(const char *move)
{
    size_t len;
    const char *pass = json_find(
        move, json_u64(move, "last.done_ms") != 0 ? "last" : "pass", &len);
    char *bucket = json_text(move, "bucket");
    char *remote = json_text(move, "remote");
    char *state = json_text(move, "state");
    char *unread = json_text(move, "read_trouble");
    char size[24], away[24];

    pass = pass != NULL ? pass : "{}";
    printf("%-24s %-12s %12llu %10s %10s %8llu  %s%s\n", bucket, remote,
           number(pass, "versions"),
           cli_size(json_u64(pass, "bytes"), true, size),
           cli_size(json_u64(move, "away_bytes"), true, away),
           number(pass, "failed") + number(move, "fetched.failed"), state,
           strcmp(state, "ready") == 0 ? ": clients may be switched" : "");
    if (number(move, "rate") > 0) {
        printf("    The move fetches at most %s a second.\n",
               cli_size(json_u64(move, "rate"), true, size));
    }
    if (number(move, "last.only_listed") > 0) {
        printf("    Expires headers and checksums are still being copied.\n");
    }
    if (json_u64(move, "switched_ms") == 0) {
        char *left_out = json_text(move, "left_out");
        move_report_left_out(left_out);
        free(left_out);
    }
    print_lines("Objects that are not fetched yet cannot be read: ", unread);
    move_report_lines(move, "pass.trouble");
    move_report_lines(pass, "problems");
    move_report_lines(move, "fetched.problems");
    free(bucket);
    free(remote);
    free(state);
    free(unread);
}

static void print_text(const char *json, const char *path, const char *after)
{
    char *text = json_text(json, path);

    cli_print_name(text);
    fputs(after, stdout);
    free(text);
}

static void print_proof(const char *json, const char *key)
{
    print_text(json, "bucket", " and ");
    print_text(json, "old_store", ", compared at ");
    print_text(json, "done",
               json_true(json, "bytes_compared") ? ", with all bytes:\n"
                                                 : ", without their bytes:\n");
    printf("%llu versions equal, %llu missing, %llu different, %llu failed\n",
           number(json, "equal"), number(json, "missing"),
           number(json, "different"), number(json, "failed"));
    printf(
        "%llu versions were changed in this store, %llu were deleted in it, "
        "and %llu exist only in it\n",
        number(json, "changed_here"), number(json, "deleted_here"),
        number(json, "only_here"));
    if (json_u64(json, "away") > 0) {
        printf(
            "The data of %llu versions had not yet been fetched from the old "
            "store.\n",
            number(json, "away"));
    }
    if (json_u64(json, "taken") > 0) {
        printf("%llu versions differed at first, and were fetched again.\n",
               number(json, "taken"));
    }
    move_report_lines(json, "problems");
    move_report_lines(json, "notes");
    printf("Signed by: %s\n", key);
}

int move_report_proof(const struct buf *token, const char *key, struct err *err)
{
    const char *text = (const char *)token->data;
    char hex[2 * JWS_KEY + 1], *kind;
    struct buf payload = {0};
    uint8_t signer[JWS_KEY];
    int rc = jws_open(text, strcspn(text, "\n"), &payload, signer, err);

    if (rc != 0) {
        buf_free(&payload);
        return rc;
    }
    buf_char(&payload, '\0');
    text = (const char *)payload.data;
    kind = json_text(text, "godwit");
    text_hex(signer, sizeof signer, hex);
    if (strcmp(kind, "move proof") != 0) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the file is not a proof made by godwit move prove");
    } else if (key != NULL && !text_ieq(key, hex)) {
        rc = err_set(
            err, ERR_MISMATCH,
            "the proof is signed by %s, which is not the key given with --key",
            hex);
    } else {
        print_proof(text, hex);
        if (!json_true(text, "complete")) {
            rc = err_set(err, ERR_PRECONDITION, "%s",
                         number(text, "missing") + number(text, "different") > 0
                             ? "the two stores differ"
                             : "not everything could be compared");
        }
    }
    free(kind);
    buf_free(&payload);
    return rc;
}
