#include "cli/remotes/move_steps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/whole_file.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/result.h"
#include "cli/frame/summary.h"
#include "cli/frame/warnings.h"
#include "cli/remotes/move_compare.h"
#include "cli/remotes/move_godwit.h"
#include "cli/remotes/move_left_out.h"
#include "cli/remotes/move_report.h"
#include "cli/remotes/move_settings.h"
#include "cli/remotes/move_space.h"
#include "cli/remotes/move_users.h"
#include "client/s3_address.h"
#include "client/s3_client.h"
#include "store/documents/move_state.h"

#define POLL_FIRST_MS 20
#define POLL_MAX_MS 1000

/* One command on its buckets. */
struct run {
    const struct move_options *o;
    struct s3_client *client;
    const char *action, *remote;
    struct answer before; /* /-/moves when the command began */
    bool whole;           /* nothing has failed */
    bool all;             /* no bucket was named */
    struct old_godwit *old;
};

static int read_moves(const struct run *r, struct answer *out, struct err *err)
{
    return answer_ask(r->client, "GET", "/-/moves", NULL, out, err);
}

/* Returns the item of @bucket in @moves, or NULL. */
static const struct json_node *find_move(const struct answer *moves,
                                         const char *bucket)
{
    return answer_find(moves->root, "moves", "bucket", bucket);
}

static bool was_switched(const struct run *r, const char *bucket)
{
    return json_u64_or(find_move(&r->before, bucket), "switched_ms", 0) != 0;
}

static int request_with(struct run *r, const char *bucket, const char *left_out,
                        struct err *err)
{
    const char *const pairs[] = {
        "action",
        r->action,
        "remote",
        r->remote,
        "bucket",
        bucket,
        "force",
        r->o->force ? "true" : NULL,
        "bytes",
        r->o->bytes ? "true" : NULL,
        "rate",
        r->o->rate_bytes[0] != '\0' ? r->o->rate_bytes : NULL,
        "left_out",
        left_out,
        "rules",
        r->o->rules ? "true" : NULL,
        "no_events", /* for a server of release 0.8.0 */
        strcmp(r->action, "start") == 0 ? "true" : NULL,
        "all",
        r->all ? "true" : NULL,
        NULL};

    return answer_ask(r->client, "POST", "/-/moves", pairs, NULL, err);
}

static int request(struct run *r, const char *bucket, struct err *err)
{
    return request_with(r, bucket, NULL, err);
}

/* Polls until the server has carried out the request. *@move is then the
 * bucket's item in @moves, or NULL if its move has ended. */
static int await(const struct run *r, const char *bucket, struct answer *moves,
                 const struct json_node **move, struct err *err)
{
    bool proof = strcmp(r->action, "prove") == 0;

    for (uint64_t ms = POLL_FIRST_MS;; ms += ms < POLL_MAX_MS ? ms / 4 : 0) {
        const char *trouble;
        int rc = answer_ask(r->client, "GET", "/-/moves",
                            STRINGS("bucket", bucket), moves, err);
        if (rc != 0 || (*move = find_move(moves, bucket)) == NULL ||
            (proof ? answer_u64(*move, "proof.done_ms") != 0
                   : answer_is(*move, "order", ""))) {
            return rc;
        }
        trouble = answer_text(*move, proof ? "proof.trouble" : "pass.trouble");
        if (trouble[0] != '\0') {
            return err_set(
                err, ERR_UNAVAILABLE,
                "the server will keep trying%s; its last error was: %s",
                strcmp(r->action, "end") == 0 && !r->o->force
                    ? ", and --force ends the move without the old store"
                    : "",
                trouble);
        }
        clock_sleep_ms(ms);
    }
}

/* ---- the actions: each begins on all buckets before it waits for one ---- */

/* Copies or names what only a Godwit has. @is_switched says that all objects
 * have arrived, and @replaces that the rules here give way. */
static int bring_rules(const struct run *r, const struct move_bucket *b,
                       bool is_switched, bool replaces, struct err *err)
{
    const struct json_node *move = find_move(&r->before, b->name);
    /* What the operator removes here after the switch must not come back. */
    const struct move_godwit_how how = {
        .copies = r->o->rules || (json_is_true(move, "copies_rules") &&
                                  !was_switched(r, b->name)),
        .replaces = replaces,
        .has_objects = is_switched || was_switched(r, b->name)};

    return move_godwit_bring(r->old, b, how, err);
}

/* Until the switch, copied rules follow those of the old store. */
static int renew_rules(const struct run *r, const char *bucket, struct err *err)
{
    const struct move_bucket b = {r->client, r->remote, bucket, NULL};
    const struct json_node *move = find_move(&r->before, bucket);

    if (!json_is_true(move, "copies_rules") ||
        json_u64_or(move, "switched_ms", 0) != 0) {
        return 0;
    }
    return move_godwit_renew_rules(&b, json_u64_or(move, "rules", 0), err);
}

/* After the switch, rules delete without asking the old store. */
static int begin_last_pass(struct run *r, const char *bucket, struct err *err)
{
    int rc = renew_rules(r, bucket, err);

    return rc == 0 || r->o->force ? request(r, bucket, err) : rc;
}

static int read_moves_with_ended(struct run *r, struct err *err)
{
    return answer_ask(r->client, "GET", "/-/moves",
                      STRINGS("migration", r->remote), &r->before, err);
}

static bool has_ended(const struct run *r, const char *bucket)
{
    const struct json_node *name =
        json_first(json_at(r->before.root, "migration"), "ended");

    while (name != NULL && !answer_is(name, "", bucket)) {
        name = name->next;
    }
    return name != NULL;
}

/* A new move would undo what was done here to a bucket that is finished. While
 * other buckets are being moved, a --force without names is meant for those. */
static int check_ended(const struct run *r, const char *bucket, struct err *err)
{
    const bool is_meant =
        !r->all || !answer_find(r->before.root, "moves", "remote", r->remote);

    if (!has_ended(r, bucket) || (r->o->force && is_meant)) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "skipped, because it was moved in before, and a new move "
                   "can bring back the settings and objects that were removed "
                   "here; to accept that, run godwit move start %s %s --force",
                   r->remote, bucket);
}

/* After the switch, the settings here are the operator's own. */
static int check_public(const struct run *r, const char *bucket,
                        struct err *err)
{
    const struct move_bucket b = {r->client, r->remote, bucket, NULL};

    return r->o->allows_wider || was_switched(r, bucket)
               ? 0
               : move_compare_public(&b, err);
}

/* Only --force copies the settings again, so that later changes here stay. */
static int begin_start(struct run *r, const char *bucket, struct err *err)
{
    struct buf left_out = {0};
    const struct move_bucket b = {r->client, r->remote, bucket, &left_out};
    char kept[MOVE_PROBLEMS_SIZE] = "";
    bool is_new = find_move(&r->before, bucket) == NULL;
    int rc = check_ended(r, bucket, err);

    if (rc == 0 && is_new && !r->o->force) {
        rc = move_compare_private(&b, err);
    }
    if (rc == 0 && (is_new || r->o->force)) {
        rc = move_bucket(&b, r->o->force, err);
    }
    if (rc != 0 && strstr(err->text, S3_OTHER_REGION) != NULL) {
        return err_wrap(err, rc,
                        "skipped; move it through a remote for its region");
    }
    /* No object may arrive before the rules that restrict it. */
    if (rc == 0) {
        rc = renew_rules(r, bucket, err);
    }
    if (rc == 0) {
        rc = bring_rules(r, &b, false, r->o->force, err);
    }
    if (rc == 0 && (is_new || r->o->force)) {
        r->whole = move_settings(&b, !is_new) && r->whole;
        move_compare_settings(&b);
        move_find_left_out(&b, move_godwit_usage(r->old, &b));
        move_lifecycle(&b, MOVE_RULES_PREVIEW, &(struct err){{0}});
        rc = check_public(r, bucket, err); /* as the settings have left it */
    }
    if (rc == 0) {
        move_lines_merge(kept, left_out.len > 0 ? (char *)left_out.data : "");
        rc = request_with(r, bucket, kept[0] != '\0' ? kept : NULL, err);
    }
    if (rc == 0) {
        result_texts(r->o->common.json,
                     STRINGS("bucket", bucket, "state",
                             is_new ? "started" : "looking again", "left_out",
                             (char *)left_out.data));
        printf("%s: %s\n", bucket, is_new ? "started" : "looking again");
        move_report_left_out((char *)left_out.data);
    }
    buf_free(&left_out);
    return rc;
}

static int no_move(struct err *err)
{
    return err_set(err, ERR_NOT_FOUND,
                   "the bucket is not being moved from another store");
}

static bool needs_attention(const struct json_node *move)
{
    static const char *const texts[] = {"left_out?", "read_trouble?",
                                        "pass.trouble", "last.problems",
                                        "fetched.problems"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (!answer_is(move, texts[i], "")) {
            return true;
        }
    }
    return answer_u64(move, "last.done_ms") == 0;
}

static int show_status(struct run *r, const char *bucket, struct err *err)
{
    const struct json_node *move = find_move(&r->before, bucket);

    if (move == NULL) {
        return no_move(err);
    }
    if (r->o->common.json) {
        answer_print_raw(move);
    } else if (needs_attention(move) ||
               summary_shows("buckets without problems")) {
        move_report_row(move);
    }
    return 0;
}

static int refuse_failures(const struct json_node *move, struct err *err)
{
    move_report_lines(move, "last.problems");
    return err_set(err, ERR_IO,
                   "%llu versions could not be copied, or the old store has "
                   "changed as shown; try again, or use --force",
                   answer_u64(move, "last.failed"));
}

/* Copies what has had to wait until the bucket is switched. */
static int complete_switch(const struct run *r, const char *bucket,
                           struct err *err)
{
    struct buf left_out = {0};
    const struct move_bucket b = {r->client, r->remote, bucket, &left_out};
    const struct json_node *before = find_move(&r->before, bucket);
    bool is_first = before != NULL && answer_u64(before, "switched_ms") == 0 &&
                    !r->o->resumes;
    struct err of_rules = {{0}};
    int rc =
        move_lifecycle(&b, is_first ? MOVE_RULES_COPY : MOVE_RULES_REMIND, err);

    if (bring_rules(r, &b, true, false, &of_rules) != 0 && rc == 0) {
        rc = err_set(err, ERR_IO, "%s", of_rules.text);
    }

    move_report_left_out((char *)left_out.data);
    if (rc == 0) {
        result_texts(r->o->common.json,
                     STRINGS("bucket", bucket, "state", "switched", "left_out",
                             (char *)left_out.data));
    }
    buf_free(&left_out);
    return rc;
}

static void compare_until_switched(const struct run *r, const char *bucket)
{
    const struct move_bucket b = {r->client, r->remote, bucket, NULL};

    if (!was_switched(r, bucket)) {
        move_compare_settings(&b);
    }
}

/* If the old store has withdrawn public access, a pass withdraws it here too.
 */
static int check_public_after_pass(const struct run *r, const char *bucket,
                                   struct err *err)
{
    [[gnu::cleanup(answer_free)]] struct answer moves = {};
    const struct json_node *move = nullptr;
    struct run pass = *r;

    pass.action = "catch-up";
    int rc = begin_last_pass(&pass, bucket, err);
    if (rc == 0) {
        rc = await(&pass, bucket, &moves, &move, err);
    }
    return rc == 0 ? check_public(r, bucket, err) : rc;
}

static int begin_switch(struct run *r, const char *bucket, struct err *err)
{
    int rc = check_public(r, bucket, err) == 0
                 ? 0
                 : check_public_after_pass(r, bucket, err);

    return rc == 0 ? begin_last_pass(r, bucket, err) : rc;
}

static int finish_switch(const struct run *r, const char *bucket,
                         const struct json_node *move, struct err *err)
{
    if (answer_u64(move, "switched_ms") == 0 ||
        (answer_u64(move, "last.failed") > 0 && !r->o->force)) {
        return refuse_failures(move, err);
    }
    printf(
        "%s: switched; the last check of the old store found %llu new versions "
        "and %llu deletions\n",
        bucket, answer_u64(move, "last.taken"),
        answer_u64(move, "last.removed"));
    move_report_lines(move, "last.problems");
    move_report_newly_left_out(find_move(&r->before, bucket), move);
    move_report_deleted(bucket, answer_at(move, "last"));
    compare_until_switched(r, bucket);
    return complete_switch(r, bucket, err);
}

/* Shows what is known to be wrong before the operator stops any application. */
static int preview_cutover(struct run *r, const char *bucket, struct err *err)
{
    const struct json_node *move = find_move(&r->before, bucket);

    if (move == NULL) {
        return no_move(err);
    }
    move_report_row(move);
    if (answer_u64(move, "last.done_ms") == 0) {
        return err_set(err, ERR_PRECONDITION,
                       "wait until godwit move status shows it as ready");
    }
    compare_until_switched(r, bucket);
    if (check_public(r, bucket, err) != 0) { /* the last pass may end that */
        move_report_warning("%s: %s", bucket, err->text);
    }
    return 0;
}

static int finish_catch_up(const struct run *r, const char *bucket,
                           const struct json_node *move, struct err *err)
{
    const char *unreadable = answer_text(move, "read_trouble");

    move_report_problems(answer_at(move, "last"));
    move_report_newly_left_out(find_move(&r->before, bucket), move);
    move_report_deleted(bucket, answer_at(move, "last"));
    if (unreadable[0] != '\0') {
        return err_set(err, ERR_UNAVAILABLE,
                       "objects that are not fetched yet cannot be read: %s",
                       unreadable);
    }
    if (answer_bool(move, "caught_up")) {
        printf("%s: up to date\n", bucket);
        /* Only now, because the last pass may have restricted the bucket. */
        return check_public(r, bucket, err);
    }
    if (answer_u64(move, "last.failed") + answer_u64(move, "last.different") >
        0) {
        return err_set(err, ERR_IO,
                       "the stores differ as shown; put that right, or accept "
                       "it with godwit move switch --force");
    }
    if (answer_bool(move, "conflicts_open")) {
        return err_set(err, ERR_PRECONDITION, MOVE_CONFLICT_ADVICE);
    }
    return err_set(
        err, ERR_BUSY,
        "something still writes to the old store; stop it, and try again");
}

/* No later run copies these rules to a switched bucket, because the operator
 * may have removed them. So a cut-over that must survive a kill copies them
 * just before the switch, when all versions have arrived. */
static int copy_lifecycle_first(const struct run *r, const char *bucket,
                                struct err *err)
{
    struct buf left_out = {0};
    const struct move_bucket b = {r->client, r->remote, bucket, &left_out};
    int rc = move_lifecycle(&b, MOVE_RULES_COPY, err);

    move_report_left_out((char *)left_out.data);
    buf_free(&left_out);
    return rc;
}

static int begin_cutover(struct run *r, const char *bucket, struct err *err)
{
    int rc = r->o->resumes && !was_switched(r, bucket)
                 ? copy_lifecycle_first(r, bucket, err)
                 : 0;

    if (rc == 0) {
        rc = request(r, bucket, err);
    }
    if (rc != 0) {
        return rc;
    }
    printf("%s: switched\n", bucket);
    return complete_switch(r, bucket, err);
}

static int begin_prove(struct run *r, const char *bucket, struct err *err)
{
    if (r->o->resumes &&
        json_is_true(find_move(&r->before, bucket), "proved")) {
        return 0;
    }
    return request(r, bucket, err);
}

static int write_proof(const char *path, const struct buf *token,
                       struct err *err)
{
    struct whole_file file;
    int rc = whole_file_open(path, &file, err);

    if (rc != 0) {
        return rc;
    }
    rc = whole_file_write(&file, token->data, token->len, err);
    return whole_file_end(&file, rc, err);
}

static int finish_prove(const struct run *r, const char *bucket,
                        const struct json_node *move, struct err *err)
{
    char *path = mem_printf("%s/%s.proof", r->o->proofs, bucket);
    struct buf token = {0};
    int rc = s3_client_ask(r->client, "GET", "/-/moves/proof",
                           STRINGS("bucket", bucket), &token, err);

    if (rc == 0) {
        rc = write_proof(path, &token, err);
    }
    if (rc == 0) {
        rc = move_report_proof(&token, NULL, r->o->common.json, err);
        printf("Written to: %s\n", path);
    }
    /* New versions may have come, or another command may have begun a proof. */
    if (rc == 0 && r->o->bytes &&
        (!answer_bool(move, "proof_bytes") ||
         answer_u64(move, "proof.away") > 0)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "not all bytes were compared between the two stores; run "
                     "prove --bytes again");
    }
    buf_free(&token);
    free(path);
    return rc;
}

/* A forced end does not wait for the pass that adds what a listing omits. */
static int begin_end(struct run *r, const char *bucket, struct err *err)
{
    const struct json_node *move = find_move(&r->before, bucket);
    int rc = request(r, bucket, err);
    uint64_t listed = 0;

    if (rc == 0 && r->o->force && move != NULL) {
        listed = answer_u64(move, answer_u64(move, "last.done_ms") != 0
                                      ? "last.only_listed"
                                      : "pass.only_listed");
    }
    if (listed > 0) {
        printf(
            "%s: the Expires headers and checksums of up to %llu versions have "
            "not been copied\n",
            bucket, (unsigned long long)listed);
    }
    return rc;
}

/* It is called only if the move is still there. */
static int finish_end(const struct run *r, const char *bucket,
                      const struct json_node *move, struct err *err)
{
    (void)bucket;
    if (answer_u64(move, "last.failed") > 0 && !r->o->force) {
        return refuse_failures(move, err);
    }
    if (answer_bool(move, "conflicts_open?") && !r->o->force) {
        move_report_lines(move, "last.problems");
        return err_set(err, ERR_PRECONDITION, MOVE_CONFLICT_ADVICE);
    }
    return err_set(err, ERR_IO,
                   "new versions were found in the old store; stop the "
                   "clients that write to it, and try again once these "
                   "versions have been fetched; --force ends the move without "
                   "this last check");
}

static const struct action {
    const char *name;
    int (*begin)(struct run *r, const char *bucket, struct err *err);
    int (*finish)(const struct run *r, const char *bucket,
                  const struct json_node *move, struct err *err);
} actions[] = {
    {"start", begin_start, NULL},
    {"status", show_status, NULL},
    {"switch", begin_switch, finish_switch},
    {"prove", begin_prove, finish_prove},
    {"end", begin_end, finish_end},
    {"cutover", begin_cutover, NULL},
};

static int finish(const struct run *r, const struct action *a,
                  const char *bucket, struct err *err)
{
    struct answer moves = {0};
    const struct json_node *move = NULL;
    int rc = await(r, bucket, &moves, &move, err);

    if (rc == 0 && move != NULL) {
        rc = a->finish(r, bucket, move, err);
    } else if (rc == 0 && a->finish == finish_end) {
        result_texts(r->o->common.json,
                     STRINGS("bucket", bucket, "state", "ended"));
        printf("%s: ended\n", bucket);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "the bucket's move has already ended");
    }
    answer_free(&moves);
    return rc;
}

/* Prints the error, if there is one, and returns false then. */
static bool went_well(struct run *r, const char *bucket, int rc,
                      struct err *err)
{
    fflush(stdout);
    if (rc != 0) {
        err_wrap(err, rc, "%s", bucket);
        cli_fail(&cli_move, ERR_IO, err);
        r->whole = false;
    }
    return rc == 0;
}

/* The server refuses this too. But several actions copy settings and rules
 * before they ask it. */
static int begin(struct run *r, const struct action *a, const char *bucket,
                 struct err *err)
{
    const struct json_node *move = find_move(&r->before, bucket);

    if (a->begin != show_status && move != NULL &&
        !answer_is(move, "remote", r->remote)) {
        return err_set(err, ERR_PRECONDITION,
                       "the bucket is already being moved in from %s",
                       answer_text(move, "remote"));
    }
    return a->begin(r, bucket, err);
}

/* Each of the @names is followed by a NUL. */
static void act_on_all(struct run *r, const struct action *a,
                       const struct buf *names)
{
    struct buf begun = {0};
    struct err err = {{0}};

    r->action = a->name;
    for (size_t at = 0; at < names->len;) {
        const char *name = (const char *)names->data + at;
        at += strlen(name) + 1;
        if (went_well(r, name, begin(r, a, name, &err), &err)) {
            buf_append(&begun, name, strlen(name) + 1);
        }
    }
    for (size_t at = 0; a->finish != NULL && at < begun.len;) {
        const char *name = (const char *)begun.data + at;
        at += strlen(name) + 1;
        went_well(r, name, finish(r, a, name, &err), &err);
    }
    buf_free(&begun);
}

/* Only the operator can freeze the old store: a move never writes to it, and no
 * bucket policy would stop MinIO's users. */
static bool is_frozen(const struct move_options *o)
{
    fflush(stdout);
    return o->frozen ||
           (isatty(STDIN_FILENO) == 1 &&
            cli_confirm("Stop everything that writes to these buckets in the "
                        "old store. Have all writes stopped?"));
}

/* No bucket is switched until all have caught up, so that after a failure the
 * applications can go on with the old store. */
static int cut_over(struct run *r, const struct action *cutover,
                    const struct buf *names, struct err *err)
{
    static const struct action preview = {"status", preview_cutover, NULL};
    static const struct action catch_up = {"catch-up", begin_last_pass,
                                           finish_catch_up};

    move_report_head();
    act_on_all(r, &preview, names);
    if (r->whole && !is_frozen(r->o)) {
        return err_set(err, ERR_PRECONDITION,
                       "stop everything that writes to the old store, and then "
                       "run this command with --frozen");
    }
    if (r->whole) {
        act_on_all(r, &catch_up, names);
    }
    if (!r->whole) {
        return err_set(
            err, ERR_PRECONDITION,
            "no bucket was switched; keep the clients on the old store");
    }
    act_on_all(r, cutover, names);
    if (r->whole && !r->old->has_failed) {
        puts("This store has every write: clients may be switched.");
    }
    return 0;
}

/* Finds all buckets of the old store for start, and otherwise those that are
 * being moved in from it. */
static int find_names(const struct run *r, bool starts, struct buf *out,
                      struct err *err)
{
    struct answer source = {0};
    int rc = starts ? answer_ask(r->client, "GET", "/-/moves/source",
                                 STRINGS("remote", r->remote), &source, err)
                    : 0;

    if (rc != 0) {
        return rc;
    }
    ANSWER_EACH (item, starts ? source.root : r->before.root,
                 starts ? "buckets" : "moves") {
        const char *name = answer_text(item, starts ? "name" : "bucket");
        if (starts || r->remote == NULL ||
            answer_is(item, "remote", r->remote)) {
            buf_append(out, name, strlen(name) + 1);
        }
    }
    answer_free(&source);
    if (out->len == 0 && r->remote != NULL) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: %s", r->remote,
                     starts ? "the remote has no buckets"
                            : "no bucket is being moved from this remote");
    }
    return rc;
}

int move_steps_keep_key(struct s3_client *client, const char *remote,
                        struct err *err)
{
    struct answer a = {0};
    int rc =
        answer_ask(client, "POST", "/-/moves",
                   STRINGS("action", "keep-key", "remote", remote), &a, err);

    if (rc == 0) {
        printf("key %s: %s\n", answer_text(a.root, "access_key"),
               answer_bool(a.root, "added")
                   ? "is now a root access key of this store"
                   : "works here already");
    }
    answer_free(&a);
    return rc != 0 ? err_wrap(err, rc, "--keep-key") : 0;
}

/* A start that adds no bucket may only be meant to lower the rate. */
static int check_space(const struct run *r, const struct buf *names,
                       struct err *err)
{
    bool adds = false;

    for (size_t at = 0; at < names->len;) {
        const char *name = (const char *)names->data + at;
        at += strlen(name) + 1;
        adds |= find_move(&r->before, name) == nullptr;
    }
    return move_space_validate(r->client, r->remote, names,
                               adds && !r->o->force, err);
}

static int run_action(struct run *r, const struct action *a,
                      char *const *buckets, int count, struct err *err)
{
    struct buf names = {0};
    int rc = a->begin == begin_start ? read_moves_with_ended(r, err)
                                     : read_moves(r, &r->before, err);

    r->all = count == 0;
    for (int i = 0; i < count; i++) {
        const char *name = buckets[i] + (cli_is_remote(buckets[i]) ? 5 : 0);
        buf_append(&names, name, strlen(name) + 1);
    }
    if (rc == 0 && count == 0) {
        rc = find_names(r, a->begin == begin_start, &names, err);
    }
    if (rc == 0 && a->begin == begin_start) {
        rc = check_space(r, &names, err);
    }
    if (rc == 0 && r->o->keep_key) {
        rc = move_steps_keep_key(r->client, r->remote, err);
    }
    if (rc == 0 && a->begin == show_status && !r->o->common.json) {
        move_report_head();
    }
    if (rc == 0 && a->begin == begin_cutover) {
        rc = cut_over(r, a, &names, err);
    } else if (rc == 0) {
        act_on_all(r, a, &names);
    }
    summary_end();
    buf_free(&names);
    answer_free(&r->before);
    return rc;
}

static const struct action *find_action(const char *name)
{
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        if (strcmp(name, actions[i].name) == 0) {
            return &actions[i];
        }
    }
    return NULL;
}

bool move_steps_has(const char *action)
{
    return find_action(action) != NULL;
}

static int require_whole(int rc, bool whole, struct err *err)
{
    return rc == 0 && !whole
               ? err_set(err, ERR_IO, "the move is incomplete: see above")
               : rc;
}

int move_steps_act(const struct move_options *o, struct s3_client *client,
                   const struct move_step *step, struct err *err)
{
    const struct action *a = find_action(step->action);
    struct old_godwit old = {.has_failed = false};
    struct run r = {.o = o,
                    .client = client,
                    .remote = step->remote,
                    .whole = true,
                    .old = &old};
    int rc;

    CHECK(a != NULL);
    rc = run_action(&r, a, step->buckets, step->count, err);
    rc = require_whole(rc, r.whole && !old.has_failed, err);
    move_godwit_free(&old);
    return rc;
}

int move_steps_users(const struct move_options *o, struct s3_client *client,
                     struct err *err)
{
    const struct move_users_options how = {.folder = o->users,
                                           .source = o->source,
                                           .check = o->check,
                                           .force = o->force,
                                           .root_keys = o->root_keys,
                                           .allows_wider = o->allows_wider,
                                           .json = o->common.json};
    bool whole = true;
    int rc = move_users(&how, client, &whole, err);

    return require_whole(rc, whole, err);
}

int move_steps_validate_all(struct s3_client *client, const char *remote,
                            struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf names = {};
    struct run r = {
        .o = &(struct move_options){}, .client = client, .remote = remote};
    int rc = read_moves_with_ended(&r, err);

    if (rc == 0) {
        rc = find_names(&r, true, &names, err);
    }
    for (size_t at = 0; rc == 0 && at < names.len;) {
        const char *name = (const char *)names.data + at;
        at += strlen(name) + 1;
        if (check_ended(&r, name, err) != 0) {
            rc = err_wrap(err, ERR_PRECONDITION, "%s", name);
        }
    }
    answer_free(&r.before);
    return rc == 0 ? move_space_validate(client, remote, &names, true, err)
                   : rc;
}
