/* godwit stat: what the server says of an object. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "client/s3_about.h"
#include "client/s3_client.h"

struct options {
    struct cli_options common;
    char *version;
};

static const struct config_row table[] = {
    CLI_TEXT("version-id", version, "ID",
             "Show this version instead of the current one."),
    CLI_ROW_JSON_AS(struct options, "Print one line of JSON for each object."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_line(const char *name, const char *value)
{
    printf("%-16s", name);
    cli_print_line("", value);
}

/* Headers that describe the object, beside those with lines of their own. */
static bool worth_showing(const char *name)
{
    return s3_about_is_header(name) ||
           strncasecmp(name, "x-amz-checksum-", 15) == 0 ||
           strncasecmp(name, "x-amz-object-lock-", 18) == 0 ||
           strncasecmp(name, "x-amz-server-side-encryption", 28) == 0 ||
           names_have_any_case(
               STRINGS("x-amz-version-id", "x-amz-tagging-count",
                       "x-amz-storage-class"),
               name);
}

static void print_info(const char *name, const struct s3_info *i)
{
    char size[24];
    char human[24];
    char when[40];

    print_line("Name:", name);
    printf("%-16s%s (%s)\n", "Size:", cli_size(i->size, false, size),
           cli_size(i->size, true, human));
    printf("%-16s%s UTC\n", "Modified:", cli_time(i->time_ms, when));
    print_line("ETag:", i->etag);
    print_line("Type:", i->content_type);
    for (size_t n = 0; n < i->response.header_count; n++) {
        const struct http_header *h = &i->response.headers[n];
        if (worth_showing(h->name)) {
            cli_print_name(h->name);
            cli_print_line(": ", h->value);
        }
    }
}

static void print_json(const struct cli_target *t, const struct s3_info *i)
{
    char when[TEXT_TIME_MAX];
    struct result r;
    struct json_writer *w = result_start(
        &r, STRINGS("bucket", t->bucket, "key", t->key, "modified",
                    text_iso8601(i->time_ms, when), "type", i->content_type));

    result_etag(w, i->etag);
    json_write_u64(w, "size", i->size);
    json_write_object(w, "headers");
    for (size_t n = 0; n < i->response.header_count; n++) {
        char *name = mem_strdup(i->response.headers[n].name);
        text_lower(name);
        if (worth_showing(name)) {
            json_write_text(w, name, i->response.headers[n].value);
        }
        free(name);
    }
    result_finish(&r, true);
}

static int stat_object(const struct options *o, const char *name,
                       struct err *err)
{
    struct cli_target t = {NULL, NULL};
    struct s3_client *c = NULL;
    struct s3_info info = {.size = 0};
    int rc = cli_object(name, false, &t, err);

    rc = rc == 0 ? cli_open(&o->common, &c, err) : rc;
    if (rc == 0 && (rc = s3_client_head_version(c, t.bucket, t.key, o->version,
                                                &info, err)) != 0) {
        err_wrap(err, rc, "%s", name);
    } else if (rc == 0 && o->common.json) {
        print_json(&t, &info);
    } else if (rc == 0) {
        print_info(name, &info);
    }
    s3_info_free(&info);
    s3_client_free(c);
    cli_target_free(&t);
    return rc;
}

static int run(int argc, char **argv)
{
    struct options o;
    struct err err = {{0}};
    int code = CLI_OK;
    int rest;

    if (!cli_args(&cli_stat, &o, argc, argv, 1, 1000000, &rest, &code)) {
        return code;
    }
    for (int i = 1; i <= rest; i++) {
        int rc = stat_object(&o, argv[i], &err);
        if (rc != 0) {
            code = cli_fail(&cli_stat, rc, &err);
        }
    }
    config_free(table, &o);
    return code;
}

const struct cli_command cli_stat = {
    "stat",
    "[options] s3://BUCKET/KEY ...",
    "show size, time, ETag and metadata of objects",
    "Show an object's size, time, ETag, content type, checksum and metadata.",
    table,
    .run = run,
};
