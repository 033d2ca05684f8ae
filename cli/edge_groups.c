#include "cli/edge_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"

#define GROUPS "/-/devices/groups"

void edge_put_terms(const struct edge_options *o, const char *prefix,
                    struct buf *b)
{
    put_json_member(b, "bucket", o->bucket, false);
    put_json_member(b, "prefix", prefix, false);
    put_json_member(b, "seal", o->seal, false);
    put_json_bool(b, "read", o->read, false);
    put_json_bool(b, "names", o->names != NULL, false);
    buf_str(b, "\"recipients\":[");
    for (size_t i = 0; i < o->recipient.count; i++) {
        buf_str(b, i > 0 ? "," : "");
        put_json_text(b, o->recipient.items[i]);
    }
    buf_str(b, "]}");
}

int edge_group_put(const struct edge_options *o, const char *name,
                   struct err *err)
{
    struct buf body = {0}, json = {0};
    char *prefix;
    int rc;

    if (o->bucket == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--bucket is required: the bucket that the group's "
                       "devices deliver to");
    }
    prefix =
        o->prefix != NULL ? mem_strdup(o->prefix) : mem_printf("%s/", name);
    buf_char(&body, '{');
    put_json_member(&body, "name", name, false);
    edge_put_terms(o, prefix, &body);
    rc = cli_tell(&o->common, o->data, GROUPS, NULL, body.data, body.len, &json,
                  err);
    if (rc == 0) {
        printf("New devices of %s deliver to s3://%s/%sDEVICE/\n", name,
               o->bucket, prefix);
    }
    free(prefix);
    buf_free(&body);
    buf_free(&json);
    return rc;
}

static void print_code(const struct edge_options *o, const char *json)
{
    char *endpoint = cli_admin_endpoint(&o->common, o->data);
    char *code = json_text(json, "code");

    printf(
        "On each device:\n\n    godwit-edge enroll --gateway %s --code CODE "
        "[--name NAME]\n\nThe code, valid for %s devices and %llu minutes:\n"
        "%s\n",
        endpoint, o->limit, (unsigned long long)(o->expires_ms + 59999) / 60000,
        code);
    mem_wipe(code, strlen(code));
    free(code);
    free(endpoint);
}

int edge_group_code(const struct edge_options *o, struct err *err)
{
    char expires[24];
    const char *const pairs[] = {"name",       o->group, "limit", o->limit,
                                 "expires_ms", expires,  NULL};
    struct buf json = {0};
    uint64_t limit;
    int rc;

    if (o->limit == NULL || !text_u64(o->limit, &limit)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--limit N is required: how many devices the code may "
                       "enrol");
    }
    snprintf(expires, sizeof expires, "%llu",
             (unsigned long long)o->expires_ms);
    rc =
        cli_ask(&o->common, o->data, "POST", GROUPS "/code", pairs, &json, err);
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0 && limit == 0) {
        printf("%s now has no valid enrolment code\n", o->group);
    } else if (rc == 0) {
        print_code(o, (char *)json.data);
    }
    buf_wipe(&json);
    return rc;
}

static void print_group(const char *g, uint64_t now_ms)
{
    char *name = json_text(g, "name");
    char *bucket = json_text(g, "defaults.bucket");
    char *prefix = json_text(g, "defaults.prefix");
    bool valid = json_u64(g, "code_expires_ms") > now_ms;
    char bytes[24];

    printf("%-20s %8llu %8llu %10llu %10s %8llu %10llu  s3://%s/%s\n", name,
           (unsigned long long)json_u64(g, "devices"),
           (unsigned long long)json_u64(g, "overdue"),
           (unsigned long long)json_u64(g, "backlog_objects"),
           cli_size(json_u64(g, "backlog_bytes"), true, bytes),
           (unsigned long long)json_u64(g, "shed_objects"),
           (unsigned long long)(valid ? json_u64(g, "code_uses") : 0), bucket,
           prefix);
    free(name);
    free(bucket);
    free(prefix);
}

int edge_groups_list(const struct edge_options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", GROUPS, NULL, &json, err);
    const char *text = (const char *)json.data;

    if (rc == 0 && o->json) {
        fputs(text, stdout);
    } else if (rc == 0) {
        printf("%-20s %8s %8s %10s %10s %8s %10s  %s\n", "GROUP", "DEVICES",
               "OVERDUE", "OBJECTS", "BYTES", "SHED", "CODE-USES", "BELOW");
        for (const char *g = json_item(text, "groups", 0); g != NULL;
             g = json_next(g)) {
            print_group(g, json_u64(text, "now_ms"));
        }
    }
    buf_free(&json);
    return rc;
}

int edge_group_show_policy(const struct edge_options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", GROUPS, NULL, &json, err);
    const char *g = rc == 0 ? json_item((char *)json.data, "groups", 0) : NULL;
    const char *policy = NULL;
    size_t len = 0;

    for (; g != NULL && policy == NULL; g = json_next(g)) {
        char *name = json_text(g, "name");
        if (strcmp(name, o->group) == 0) {
            policy = json_find(g, "policy", &len);
        }
        free(name);
    }
    if (policy != NULL) {
        printf("%.*s\n", (int)len, policy);
    } else if (rc == 0) {
        rc =
            err_set(err, ERR_NOT_FOUND, "%s: there is no such group", o->group);
    }
    buf_free(&json);
    return rc;
}
