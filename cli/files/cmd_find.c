/* godwit find: objects by what is known of them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/progress.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/objects.h"
#include "client/s3_client.h"
#include "gateway/s3/listing/find_expr.h"

struct options {
    struct cli_options common;
    bool human;
    bool json;
    uint64_t limit;
};

static const struct config_row table[] = {
    CLI_FLAG("human", human, "Print sizes with units, such as 1.5 GiB."),
    CLI_FLAG("json", json,
             "Print one JSON object per line, with type, metadata and tags."),
    CLI_ROW(struct options, "limit", UINT, limit, NULL, 0, UINT32_MAX, "N",
            "End after N objects. Default: all."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_object(const struct options *o, const struct json_node *item)
{
    uint64_t time_ms = 0;
    char when[40];
    char size[24];

    text_parse_iso8601(answer_text(item, "modified"), &time_ms);
    printf("%s  %12s  ", cli_time(time_ms, when),
           cli_size(answer_u64(item, "size"), o->human, size));
    answer_print(item, "{key}\n");
}

/* Returns how many of the @left objects are still to be printed. */
static uint64_t print_page(const struct options *o,
                           const struct json_node *json, uint64_t left)
{
    for (const struct json_node *item = answer_list(json, "objects")->first;
         item != NULL && left > 0; item = item->next, left--) {
        if (o->json) {
            answer_print_raw(item);
        } else {
            print_object(o, item);
        }
    }
    return left;
}

static int find(const struct options *o, const struct cli_target *target,
                const char *expression, struct err *err)
{
    uint64_t left = o->limit > 0 ? o->limit : UINT64_MAX, looked = 0;
    char *path = mem_printf("/%s", target->bucket);
    char *folder = NULL;
    const char *prefix = target->key, *next = NULL;
    struct answer page = {0};
    struct s3_client *c = NULL;
    const char *slip = expression != NULL ? find_expr_slip(expression) : NULL;
    int rc = cli_open(&o->common, &c, err);

    if (slip != NULL) {
        warnings_print("%s", slip);
    }
    while (rc == 0 && left > 0 && (next == NULL || next[0] != '\0')) {
        if (next != NULL) {
            progress_looked(looked);
        }
        rc = answer_ask(c, "GET", path,
                        STRINGS("query", expression, "prefix", prefix,
                                "continuation-token", next),
                        &page, err);
        progress_wipe();
        if (rc == 0) {
            looked += answer_u64(page.root, "looked");
            left = print_page(o, page.root, left);
            next = answer_text(page.root, "next?");
        } else if (next == NULL && folder == NULL &&
                   (folder = objects_folder_instead(prefix, rc)) != NULL) {
            prefix = folder;
            rc = 0;
        }
    }
    answer_free(&page);
    free(folder);
    free(path);
    s3_client_free(c);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct cli_target target = {0};
    struct buf expression = {0};
    int rc = cli_target(argv[1], false, &target, err);

    if (rc == 0 && target.bucket[0] == '\0') {
        rc = err_set(err, ERR_BAD_INPUT, "%s: the bucket name is missing",
                     argv[1]);
    }
    for (int i = 2; i <= rest; i++) {
        buf_str(&expression, i > 2 ? " " : "");
        buf_str(&expression, argv[i]);
    }
    if (rc == 0) {
        rc = find(options, &target, (const char *)expression.data, err);
    }
    buf_free(&expression);
    cli_target_free(&target);
    return rc;
}

const struct cli_command cli_find = {
    "find",
    "[options] s3://BUCKET[/PREFIX] EXPRESSION",
    "find objects by size, time, type, tags or metadata",
    "List the objects for which EXPRESSION holds, in the order of their keys:\n"
    "godwit find s3://photos 'size > 1MiB and tag.project = apollo'\n\n"
    "Fields are key, size, modified, age, type, etag, tag.NAME and meta.NAME; "
    "they are compared by = != < <= > >= and like (* and ? are wildcards), and "
    "joined by and, or, not and parentheses. tag.NAME alone tests whether the "
    "tag exists. A comparison with a missing tag is false, so 'not tag.x = 1' "
    "also finds objects without the tag x. Quote text that contains spaces. "
    "Write sizes as 4096 or 1MiB, times as 2026-01-31 or 2026-01-31T08:00:00Z "
    "(UTC, unless they end in an offset such as +02:00), and ages as 24h or "
    "7d. "
    "With < <= > >=, a tag or metadata is compared as a number or as a time, "
    "whichever the expression gives; a value of another kind does not match.",
    table,
    CLI_ACT(act, struct options, 2, 64),
};
