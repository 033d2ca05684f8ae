/* godwit support: one archive for a bug report. */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/whole_file.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "client/s3_client.h"
#include "fleet/tar.h"
#include "gateway/admin/status/support_filter.h"
#include "gateway/admin/status/support_system.h"
#include "meta/format.h"

#define FOLDER "godwit-support"

struct options {
    struct cli_options common;
    char *output;
};

static const struct config_row table[] = {
    CLI_TEXT("output", output, "FILE",
             "The archive, which must not exist yet. Default: "
             "godwit-support-TIME.tar in the current folder."),
    CLI_FLAG("json", common.json,
             "Print the archive's name and what is missing as JSON."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

struct archive {
    struct buf tar;
    uint64_t time_ms;
    unsigned reports;   /* servers of which it has something */
    struct buf missing; /* a line for each gap */
};

/* ---- files ---- */

static void add_file(struct archive *a, const char *folder, const char *name,
                     const void *p, size_t len)
{
    char *path = mem_printf(FOLDER "/%s%s", folder, name);

    tar_header(&a->tar, path, len, a->time_ms / 1000);
    buf_append(&a->tar, p, len);
    tar_pad(&a->tar, len);
    free(path);
}

/* Appends @n with a line for each value, so that people can check it. */
static void indent(const struct json_node *n, int depth, struct buf *out)
{
    if (n->first == NULL) {
        buf_append(out, n->raw, n->raw_len);
        return;
    }
    buf_char(out, n->kind == JSON_OBJECT ? '{' : '[');
    for (const struct json_node *m = n->first; m != NULL; m = m->next) {
        buf_printf(out, "\n%*s", 2 * depth + 2, "");
        if (m->name != NULL) {
            json_write_quoted(out, m->name);
            buf_str(out, ": ");
        }
        indent(m, depth + 1, out);
        buf_str(out, m->next != NULL ? "," : "");
    }
    buf_printf(out, "\n%*s%c", 2 * depth, "",
               n->kind == JSON_OBJECT ? '}' : ']');
}

/* Each member of @report becomes a file. */
static void add_files(struct archive *a, const char *folder,
                      const struct json_node *report)
{
    for (const struct json_node *m = report->first; m != NULL; m = m->next) {
        struct buf name = {0}, text = {0};
        text_uri_encode(&name, m->name, strlen(m->name), false);
        buf_str(&name, m->kind == JSON_STRING ? ".txt" : ".json");
        if (m->kind == JSON_STRING) {
            buf_str(&text, m->text);
        } else {
            indent(m, 0, &text);
            buf_char(&text, '\n');
        }
        add_file(a, folder, (const char *)name.data, text.data, text.len);
        buf_free(&name);
        buf_free(&text);
    }
}

static void add_report(struct archive *a, uint64_t server,
                       const struct json_node *report)
{
    char folder[32];

    snprintf(folder, sizeof folder, "server-%llu/", (unsigned long long)server);
    add_files(a, folder, report);
    a->reports++;
}

static void add_summary(struct archive *a)
{
    struct buf text = {0};
    char time[TEXT_TIME_MAX];

    buf_printf(
        &text,
        "Written by godwit %s at %s.\n"
        "Servers in this archive: %u\n\n"
        "It has the servers' names, addresses and folders. It has no "
        "secrets, and no names of\nobjects, buckets, users or devices. "
        "Texts that could have any read " SUPPORT_WITHHELD
        ".\n\n"
        "Missing:\n%s",
        format_program(), text_iso8601(a->time_ms, time), a->reports,
        a->missing.len > 0 ? (const char *)a->missing.data : "nothing\n");
    add_file(a, "", "README.txt", text.data, text.len);
    buf_free(&text);
}

/* ---- without a server ---- */

/* Objects are not stored under their names, least of all in these folders. */
static void put_file_sizes(struct json_writer *w, const char *data)
{
    static const char *const patterns[] = {"meta/*", "meta/*/*", "identity/*"};

    json_write_array(w, "files");
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        char *pattern = mem_printf("%s/%s", data, patterns[i]);
        glob_t found = {0};
        struct stat s;
        glob(pattern, GLOB_NOESCAPE, NULL, &found);
        for (size_t n = 0; n < found.gl_pathc; n++) {
            if (lstat(found.gl_pathv[n], &s) == 0) {
                json_write_object(w, NULL);
                json_write_text(w, "path", found.gl_pathv[n]);
                json_write_i64(w, "bytes", s.st_size);
                json_write_textf(w, "mode", "%o", (unsigned)s.st_mode);
                json_write_i64(w, "modified_s", s.st_mtime);
                json_write_end(w);
            }
        }
        globfree(&found);
        free(pattern);
    }
    json_write_end(w);
}

static void add_this_machine(struct archive *a, const char *data)
{
    struct answer report = {0};
    struct json_writer w = json_write_start(&report.text);

    json_write_object(&w, "system");
    support_system_json(&w);
    if (data != NULL) {
        support_system_folder(&w, "data", data);
        put_file_sizes(&w, data);
    }
    json_write_finish(&w);
    answer_parse(&report);
    add_files(a, "this-machine/", report.root);
    answer_free(&report);
}

/* ---- asking ---- */

static void add_servers(struct archive *a, const struct json_node *root)
{
    ANSWER_EACH (s, root, "servers") {
        if (answer_is(s, "error?", "")) {
            add_report(a, answer_u64(s, "id"), answer_at(s, "report"));
        } else {
            answer_format(s, "server {id:n} ({name}): {error}\n", &a->missing);
        }
    }
}

static int ask(const struct cli_options *o, struct archive *a, struct err *err)
{
    struct answer all = {0};
    struct s3_client *c;
    int rc = cli_open_admin(o, &c, err);

    if (rc != 0) {
        return rc;
    }
    rc = answer_ask(c, "GET", "/-/support", NULL, &all, err);
    if (rc == 0) {
        add_servers(a, all.root);
    }
    answer_free(&all);
    s3_client_free(c);
    return rc;
}

/* ---- the command ---- */

static void print_summary(const struct json_node *n)
{
    answer_print(n, "Wrote {file}. Servers in it: {servers:n}\n");
    answer_print_each(n, "missing", "Missing: {}\n");
}

/* It cuts @a->missing into its lines. */
static void show(const struct cli_options *o, const char *path,
                 struct archive *a)
{
    struct answer summary = {0};
    struct json_writer w = json_write_start(&summary.text);
    char *rest = (char *)a->missing.data;

    json_write_text(&w, "file", path);
    json_write_u64(&w, "servers", a->reports);
    json_write_array(&w, "missing");
    while (rest != NULL && *rest != '\0') {
        json_write_text(&w, NULL, strsep(&rest, "\n"));
    }
    json_write_finish(&w);
    buf_char(&summary.text, '\n');
    answer_parse(&summary);
    answer_end(o, &summary, print_summary, 0);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct archive a = {.time_ms = clock_real_ms()};
    char time[TEXT_TIME_MAX];
    char *path =
        o->output != NULL
            ? mem_strdup(o->output)
            : mem_printf(FOLDER "-%s.tar", text_basic8601(a.time_ms, time));
    int asked = ask(&o->common, &a, err), rc = asked;

    (void)rest;
    (void)argv;
    if (asked != ERR_DENIED && asked != ERR_BAD_INPUT) {
        if (asked != 0) { /* its message may quote anything */
            buf_str(&a.missing,
                    "all servers: the one that was asked gave no report\n");
            add_this_machine(&a, o->common.data);
        }
        add_summary(&a);
        tar_end(&a.tar);
        rc = whole_file_create(path, &a.tar, 0600, err) == 0 ? 0 : ERR_IO;
    }
    if (rc == 0) {
        show(&o->common, path, &a);
    }
    if (rc == 0 && asked != 0) {
        rc = err_wrap(err, asked,
                      "the archive describes only this machine; ask another "
                      "server if one is running");
    }
    buf_free(&a.tar);
    buf_free(&a.missing);
    free(path);
    return rc;
}

const struct cli_command cli_support = {
    "support",
    "[--output FILE]",
    "write an archive for a bug report",
    "Writes a tar archive with each server's version, system, settings, "
    "status, health, alarms, jobs and metrics, and a tally of its log "
    "messages. Nothing is sent anywhere.\n\n"
    "The archive has the servers' names, addresses and folders. It has no "
    "secrets, and no names of objects, buckets, users or devices.\n\n"
    "It needs no leader and no majority. The servers that do not answer are "
    "listed as missing. If the server that it asks is down, it describes only "
    "this machine, and exits with 1. Users other than root need the right "
    "godwit:AdminSupport.",
    table,
    CLI_ACT(act, struct options, 0, 0),
};
