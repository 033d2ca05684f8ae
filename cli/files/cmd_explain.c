/* godwit explain: where every shard of an object lies, and what is lost. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/pager.h"
#include "cli/frame/progress.h"
#include "cli/frame/summary.h"
#include "cli/frame/warnings.h"

struct options {
    struct cli_options common;
    bool lost, heal;
};

static const struct config_row table[] = {
    CLI_FLAG("lost", lost,
             "Read all versions below a prefix, including those at remotes. "
             "List the unreadable ones, and exit with 1 if there are any. "
             "Unfinished uploads that have lost a part are listed too, with a "
             "warning."),
    CLI_FLAG("heal", heal,
             "With --lost: first fetch them from the remote of the bucket's "
             "link, if its bytes match this store's checksums."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_shard(const struct json_node *s)
{
    printf("    slot %-3llu %-7s drive %-5llu %10llu bytes  %-8s",
           answer_u64(s, "slot"), answer_text(s, "kind"),
           answer_u64(s, "drive"), answer_u64(s, "bytes"),
           answer_is(s, "state", "here")      ? "here"
           : answer_is(s, "state", "missing") ? "MISSING"
                                              : "SILENT");
    answer_print_if(s, "name?", " server {server:n} ({name}), zone {zone}");
    putchar('\n');
}

static void print_chunk(const struct json_node *c)
{
    printf("\n  ");
    answer_print_set(c, "part {part?:n} ");
    answer_print(c, "chunk {chunk:n}: {bytes:n} bytes");
    answer_print_set(
        c,
        ", of which {slice_bytes?:n} at offset {slice_at:n} belong "
        "to this object");
    if (answer_u64(c, "plain_bytes") > answer_u64(c, "bytes")) {
        answer_print(c, " (zstd, of {plain_bytes:n})");
    }
    answer_print(c, ", code {ec}, placement group {group:n}, id {id}\n");
    ANSWER_EACH (s, c, "shards") {
        print_shard(s);
    }
}

static void print_away(const struct json_node *a)
{
    printf("\n  ");
    answer_print_set(a, "part {part:n}: ");
    answer_print(a, "{bytes:n} bytes in bucket {bucket} of remote {remote}, ");
    answer_print(a, answer_is(a, "class", "")
                        ? "not yet fetched by godwit move\n"
                        : "encrypted, class {class}\n");
}

static void print_object(const struct json_node *json)
{
    answer_print(json, answer_is(json, "kept", "catalogue")
                           ? "{bytes:n} bytes, stored in the catalogue itself "
                             "on every server\n"
                       : answer_is(json, "kept", "parts")
                           ? "{bytes:n} bytes in {parts:n} part{parts:s}\n"
                           : "{bytes:n} bytes\n");
    ANSWER_EACH (c, json, "chunks") {
        print_chunk(c);
    }
    ANSWER_EACH (a, json, "away?") {
        print_away(a);
    }
    answer_print_if(json, "truncated", "\n  ... and more chunks\n");
    answer_print_set(
        json, "\n{shards_lost:n} shards are missing from their drives\n");
}

static int explain(const struct options *o, const char *name, struct err *err)
{
    struct cli_target t;
    int rc = cli_object(name, false, &t, err);

    if (rc == 0) {
        rc = cli_show(&o->common, "GET", "/-/explain",
                      STRINGS("bucket", t.bucket, "key", t.key), print_object,
                      err);
        cli_target_free(&t);
    }
    return rc;
}

/* ---- --lost ---- */

#define ANSWER_MS 86400000 /* an answer waits for a whole version */

struct losses {
    uint64_t looked, unread, versions, uploads;
};

static void end_lost_line(const struct json_node *item)
{
    puts(answer_bool(item, "silent")
             ? "; the data may still exist on an unreachable drive or store"
             : "");
}

static void print_lost(const struct json_node *json)
{
    answer_print_set(json, "{healed?:n} versions were healed\n");
    ANSWER_EACH (v, json, "lost") {
        if (summary_shows("versions that cannot be read")) {
            answer_print(v, "{key}  version {version}, {bytes:n} bytes: {why}");
            end_lost_line(v);
        }
    }
    ANSWER_EACH (u, json, "lost_uploads?") {
        if (summary_shows("unfinished uploads that have lost a part")) {
            answer_print(
                u,
                "{key}  unfinished upload {upload_id}, part {part:n}: {why}");
            end_lost_line(u);
        }
    }
}

static int show_lost_pages(const struct options *o, const struct cli_target *t,
                           struct losses *found, struct err *err)
{
    const struct buf empty = {0};
    struct pager p = {.list = &pager_lost,
                      .options = &o->common,
                      .query = STRINGS("bucket", t->bucket, "prefix", t->key),
                      .body = o->heal ? &empty : NULL};

    while (pager_next(&p, err)) {
        progress_wipe();
        answer_show(&o->common, &p.page, print_lost);
        found->versions += answer_list(p.page.root, "lost")->count;
        found->uploads += answer_list(p.page.root, "lost_uploads?")->count;
        found->looked += answer_u64(p.page.root, "looked");
        found->unread += answer_u64(p.page.root, "unread?");
        if (pager_has_more(&p)) {
            progress_looked(found->looked);
        }
    }
    progress_wipe();
    summary_end();
    return pager_close(&p);
}

static int sum_up(const struct options *o, const struct losses *found,
                  struct err *err)
{
    const unsigned long long looked = found->looked, lost = found->versions;

    /* Scripts take the exit code for a statement about versions alone. */
    if (found->uploads > 0) {
        char *text = mem_printf(
            "%llu unfinished %s lost a part. Send such a part again, or abort "
            "its upload with aws s3api abort-multipart-upload",
            (unsigned long long)found->uploads,
            found->uploads == 1 ? "upload has" : "uploads have");
        warnings_show(text);
        free(text);
    }
    if (lost > 0) {
        return err_set(err, ERR_UNAVAILABLE,
                       "%llu of %llu versions cannot be read", lost, looked);
    }
    if (!o->common.json && found->unread > 0) {
        printf(
            "%llu of %llu versions can be read; the others were not tried, "
            "because a remote has archived them, or their class has a "
            "--read-max\n",
            looked - found->unread, looked);
    } else if (!o->common.json) {
        printf("all %llu versions can be read\n", looked);
    }
    return 0;
}

static int list_lost(struct options *o, const char *name, struct err *err)
{
    struct losses found = {0};
    struct cli_target t;
    int rc = cli_target(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    o->common.answer_timeout_ms = ANSWER_MS;
    rc = show_lost_pages(o, &t, &found, err);
    cli_target_free(&t);
    return rc == 0 ? sum_up(o, &found, err) : rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;

    o->lost = o->lost || o->heal;
    return o->lost ? list_lost(o, argv[rest], err)
                   : explain(o, argv[rest], err);
}

const struct cli_command cli_explain = {
    "explain",
    "s3://BUCKET/KEY | --lost [--heal] s3://BUCKET[/PREFIX]",
    "show where each shard of an object is stored",
    "For each chunk of an object, show its erasure code and placement group. "
    "For each shard, show its drive, server and zone, and whether it is "
    "present. With --lost, list the versions and unfinished uploads below a "
    "prefix that cannot be read.",
    table,
    CLI_ACT(act, struct options, 1, 1),
};
