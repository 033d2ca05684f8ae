#include "cli/edge_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/answer.h"
#include "cli/table.h"

#define GROUPS "/-/devices/groups"

void edge_put_terms(const struct edge_options *o, const char *prefix,
                    struct json_writer *w)
{
    cli_write_texts(
        w, STRINGS("bucket", o->bucket, "prefix", prefix, "seal", o->seal));
    json_write_bool(w, "read", o->read);
    json_write_bool(w, "names", o->names != NULL);
    json_write_array(w, "recipients");
    for (size_t i = 0; i < o->recipient.count; i++) {
        json_write_text(w, NULL, o->recipient.items[i]);
    }
    json_write_end(w);
}

int edge_group_put(const struct edge_options *o, const char *name,
                   struct err *err)
{
    struct buf body = {0};
    struct json_writer w;
    char *prefix;
    int rc;

    if (o->bucket == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--bucket is required: the bucket that the group's "
                       "devices deliver to");
    }
    prefix =
        o->prefix != NULL ? mem_strdup(o->prefix) : mem_printf("%s/", name);
    w = json_write_start(&body);
    json_write_text(&w, "name", name);
    edge_put_terms(o, prefix, &w);
    json_write_finish(&w);
    rc = cli_post(&o->common, GROUPS, NULL, &body, NULL, err);
    if (rc == 0) {
        printf("New devices of %s deliver to s3://%s/%sDEVICE/\n", name,
               o->bucket, prefix);
    }
    free(prefix);
    buf_free(&body);
    return rc;
}

static void print_code(const struct edge_options *o, const char *code)
{
    char *endpoint = cli_admin_endpoint(&o->common);

    printf(
        "On each device:\n\n    godwit-edge enroll --gateway %s --code CODE "
        "[--name NAME]\n\nThe code, valid for %s devices and %llu minutes:\n"
        "%s\n",
        endpoint, o->limit, (unsigned long long)(o->expires_ms + 59999) / 60000,
        code);
    free(endpoint);
}

int edge_group_code(const struct edge_options *o, struct err *err)
{
    char expires[24];
    const char *const pairs[] = {"name",       o->group, "limit", o->limit,
                                 "expires_ms", expires,  NULL};
    struct answer a = {0};
    uint64_t limit;
    int rc;

    if (o->limit == NULL || !text_u64(o->limit, &limit)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--limit N is required: how many devices the code may "
                       "enrol");
    }
    snprintf(expires, sizeof expires, "%llu",
             (unsigned long long)o->expires_ms);
    rc = cli_ask(&o->common, "POST", GROUPS "/code", pairs, &a, err);
    if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        if (limit == 0) {
            printf("%s now has no valid enrolment code\n", o->group);
        } else {
            print_code(o, answer_text(a.root, "code"));
        }
    }
    answer_free(&a);
    return rc;
}

static void print_groups(const struct json_node *json)
{
    static const struct column columns[] = {
        {"GROUP", -20, "{name}"},
        {"DEVICES", 8, "{devices:n}"},
        {"OVERDUE", 8, "{overdue:n}"},
        {"OBJECTS", 10, "{backlog_objects:n}"},
        {"BYTES", 10, "{backlog_bytes:size}"},
        {"SHED", 8, "{shed_objects:n}"},
        {"CODE-USES", 10, NULL},
        COLUMN_GAP,
        {"BELOW", 0, "s3://{defaults.bucket}/{defaults.prefix}"},
        COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (g, json, "groups") {
        bool valid =
            answer_u64(g, "code_expires_ms") > answer_u64(json, "now_ms");
        char uses[24];
        cli_size(valid ? answer_u64(g, "code_uses") : 0, false, uses);
        table_row(columns, g, STRINGS(uses));
    }
}

int edge_groups_list(const struct edge_options *o, struct err *err)
{
    return cli_show(&o->common, "GET", GROUPS, NULL, print_groups, err);
}

int edge_group_show_policy(const struct edge_options *o, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, "GET", GROUPS, NULL, &a, err);
    const struct json_node *g =
        rc == 0 ? answer_find(a.root, "groups", "name", o->group) : NULL;

    if (g != NULL) {
        answer_print_raw(answer_at(g, "policy"));
    } else if (rc == 0) {
        rc =
            err_set(err, ERR_NOT_FOUND, "%s: there is no such group", o->group);
    }
    answer_free(&a);
    return rc;
}
