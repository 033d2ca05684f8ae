#include "cli/devices/edge_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/devices/edge_gather.h"
#include "cli/frame/answer.h"
#include "cli/frame/result.h"
#include "cli/frame/table.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/unseal.h"
#include "crypto/tls/pki.h"
#include "fleet/edge_policy.h"
#include "gateway/edge/pattern_warnings.h"

#define GROUPS "/-/devices/groups"

int edge_prefix(const struct edge_options *o, const char *name, char **out,
                struct err *err)
{
    char *prefix =
        o->prefix != NULL ? mem_strdup(o->prefix) : mem_printf("%s/", name);
    size_t len = strlen(prefix);
    struct seal_names names;
    int rc = 0;

    *out = prefix;
    edge_warn_of_pattern("--prefix", prefix);
    if (len == 0) {
        warnings_show(
            "--prefix is empty, so its rights cover the whole bucket");
    }
    if (o->names == NULL) {
        return 0;
    }
    if (len > 0 && prefix[len - 1] != '/') {
        rc = err_set(err, ERR_BAD_INPUT, "--names: the prefix must end in '/'");
    }
    if (rc == 0) {
        rc = unseal_read_names(o->names, &names, err);
    }
    if (rc == 0) {
        rc = unseal_name(&names, prefix, out, err);
        mem_wipe(&names, sizeof names);
    }
    free(prefix);
    return rc;
}

int edge_check_names(const struct edge_options *o, const char *device,
                     struct err *err)
{
    const struct json_node *d;
    const char *sealed;
    struct seal_names names;
    struct buf plain = {0};
    struct answer a = {0};
    int rc;

    /* A user may be allowed to enrol devices but not to see them. */
    if (o->names == NULL || cli_ask(&o->common, "GET", "/-/devices",
                                    STRINGS("name", device), &a, err) != 0) {
        return 0;
    }
    d = json_first(a.root, "devices");
    sealed = json_text_or(d, "settings.prefix", "");
    rc = unseal_read_names(o->names, &names, err);
    if (rc == 0 && json_is_true(d, "settings.names") && *sealed != '\0' &&
        seal_name_open(&names, sealed, strlen(sealed), &plain, NULL) != 0) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--names: %s seals names with another key than that of %s",
                     device, o->names);
    }
    mem_wipe(&names, sizeof names);
    buf_free(&plain);
    answer_free(&a);
    return rc;
}

int edge_code(const struct edge_options *o, const struct answer *a, char **out,
              struct err *err)
{
    const char *code = answer_text(a->root, "code");
    uint8_t key[SEAL_NAMES_KEY];
    char text[PKI_NAMES_TEXT];
    int rc;

    if (o->names == NULL) {
        *out = mem_strdup(code);
        return 0;
    }
    rc = unseal_read_names_key(o->names, key, err);
    if (rc == 0) {
        pki_names_format(key, text);
        *out = mem_printf("%s.%s", code, text);
        mem_wipe(key, sizeof key);
        mem_wipe(text, sizeof text);
    }
    return rc;
}

bool edge_code_show(const struct edge_options *o, const struct answer *a,
                    const char *code)
{
    struct result r;

    result_members(result_start(&r, STRINGS("code", code)), a->root, "code");
    result_finish(&r, o->common.json);
    return !o->common.json;
}

void edge_code_free(char *code)
{
    if (code != NULL) {
        mem_wipe(code, strlen(code));
        free(code);
    }
}

void edge_recommend_spare(const struct edge_options *o)
{
    for (size_t i = 1; i < o->recipient.count; i++) {
        if (!text_ieq(o->recipient.items[i], o->recipient.items[0])) {
            return;
        }
    }
    if (o->recipient.count > 0) {
        fputs(UNSEAL_SPARE_ADVICE, stderr);
    }
}

void edge_warn_of_pattern(const char *field, const char *prefix)
{
    struct buf lines = {0};

    pattern_warnings_prefix(field, prefix, &lines);
    warnings_show_lines(&lines);
    buf_free(&lines);
}

bool edge_has_terms(const struct edge_options *o)
{
    return o->bucket != NULL || o->prefix != NULL || o->recipient.count > 0 ||
           o->read || o->write_only || strcmp(o->seal, "end-to-end") != 0;
}

int edge_read_file(const char *path, struct buf *out, struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = text_file_value(strcmp(path, "-") == 0 ? "/dev/stdin" : path,
                             EDGE_POLICY_MAX, out, err);

    if (rc != 0) {
        return rc;
    }
    if (seal_holds_identity((char *)out->data)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the file holds a private key, which no server may see");
    }
    rc = json_tree_read(out->data, out->len, &tree, err);
    json_tree_free(tree);
    return rc;
}

int edge_put_patch(const struct edge_options *o, struct json_writer *w,
                   struct err *err)
{
    struct json_tree *tree = NULL;
    struct buf text = {0};
    int rc = edge_read_file(o->merge, &text, err);

    if (rc == 0) {
        tree = json_tree_of((const char *)text.data);
        edge_warn_of_pattern("prefix",
                             json_text_or(json_tree_root(tree), "prefix", ""));
        buf_append(json_write_value(w, "merge"), text.data, text.len);
    }
    json_tree_free(tree);
    buf_wipe(&text);
    return rc == 0 ? 0 : err_wrap(err, rc, "--merge");
}

int edge_change(const struct edge_options *o, const char *path,
                const char *const *pairs, const struct buf *body,
                struct err *err)
{
    struct answer a = {0};
    int rc = cli_post(&o->common, path, pairs, body, &a, err);

    answer_warn(&a);
    return answer_end(&o->common, &a, NULL, rc);
}

void edge_put_terms(const struct edge_options *o, const char *prefix,
                    struct json_writer *w)
{
    cli_write_texts(
        w, STRINGS("bucket", o->bucket, "prefix", prefix, "seal", o->seal));
    json_write_bool(w, "read", o->read);
    json_write_bool(w, "names", o->names != NULL);
    json_write_bool(w, "write_only", o->write_only);
    json_write_array(w, "recipients");
    for (size_t i = 0; i < o->recipient.count; i++) {
        json_write_text(w, NULL, o->recipient.items[i]);
    }
    json_write_end(w);
}

static int patch_group(const struct edge_options *o, const char *name,
                       struct err *err)
{
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    int rc = edge_put_patch(o, &w, err);

    json_write_text(&w, "name", name);
    json_write_finish(&w);
    if (rc == 0) {
        rc = edge_change(o, GROUPS, NULL, &body, err);
    }
    if (rc == 0 && !o->common.json) {
        printf("%s: the change applies to devices that enrol from now on\n",
               name);
    }
    buf_free(&body);
    return rc;
}

int edge_group_put(const struct edge_options *o, const char *name,
                   struct err *err)
{
    struct buf body = {0};
    struct json_writer w;
    char *prefix;
    int rc;

    if (o->merge != NULL) {
        return patch_group(o, name, err);
    }
    if (o->bucket == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--bucket is required: the bucket that the group's "
                       "devices deliver to");
    }
    rc = edge_prefix(o, name, &prefix, err);
    if (rc != 0) {
        return rc;
    }
    w = json_write_start(&body);
    json_write_text(&w, "name", name);
    edge_put_terms(o, prefix, &w);
    json_write_finish(&w);
    rc = edge_change(o, GROUPS, NULL, &body, err);
    if (rc == 0) {
        edge_recommend_spare(o);
    }
    if (rc == 0 && !o->common.json) {
        printf("New devices of %s deliver to s3://%s/%s%sDEVICE/%s\n", name,
               o->bucket, o->prefix != NULL ? o->prefix : name,
               o->prefix != NULL ? "" : "/",
               o->names != NULL ? ", with sealed names" : "");
    }
    free(prefix);
    buf_free(&body);
    return rc;
}

/* @group is the group as the server shows it. */
static int seal_folder(const struct edge_options *o,
                       const struct json_node *group, const char *device,
                       char **out, struct err *err)
{
    const char *sealed = answer_text(group, "defaults.prefix");
    struct seal_names names;
    struct buf plain = {0};
    int rc;

    if (!answer_bool(group, "defaults.names?")) {
        return err_set(err, ERR_BAD_INPUT,
                       "--names: the group %s does not seal names; set that "
                       "with godwit edge group",
                       o->group);
    }
    rc = unseal_read_names(o->names, &names, err);
    if (rc == 0 &&
        seal_name_open(&names, sealed, strlen(sealed), &plain, NULL) != 0) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--names: the group %s seals names with another key than "
                     "that of %s",
                     o->group, o->names);
    }
    if (rc == 0) {
        buf_printf(&plain, "%s/", device);
        rc = unseal_name(&names, (const char *)plain.data, out, err);
    }
    mem_wipe(&names, sizeof names);
    buf_free(&plain);
    return rc;
}

int edge_group_find(const struct edge_options *o, struct answer *a,
                    const struct json_node **out, struct err *err)
{
    int rc = cli_ask(&o->common, "GET", GROUPS, NULL, a, err);

    *out = rc == 0 ? answer_find(a->root, "groups", "name", o->group) : NULL;
    if (rc == 0 && *out == NULL) {
        rc =
            err_set(err, ERR_NOT_FOUND, "%s: there is no such group", o->group);
    }
    return rc;
}

int edge_group_prefix(const struct edge_options *o, const char *device,
                      char **out, struct err *err)
{
    const struct json_node *group;
    struct answer a = {0};
    int rc;

    if (o->names == NULL) {
        *out = NULL;
        return 0;
    }
    rc = edge_group_find(o, &a, &group, err);
    if (rc == 0) {
        rc = seal_folder(o, group, device, out, err);
    }
    answer_free(&a);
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
    const char *const pairs[] = {"name",       o->group,
                                 "limit",      o->limit,
                                 "expires_ms", DECIMAL(o->expires_ms),
                                 "names",      o->names != NULL ? "true" : NULL,
                                 NULL};
    char *prefix = NULL, *code = NULL;
    struct answer a = {0};
    uint64_t limit;
    int rc;

    if (o->limit == NULL || !text_u64(o->limit, &limit)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--uses N is required: how many devices the code may "
                       "enrol");
    }
    /* A code with the wrong key for names would replace one that works. */
    rc = edge_group_prefix(o, "", &prefix, err);
    free(prefix);
    if (rc == 0) {
        rc = edge_gather_apply(o, NULL, err);
    }
    if (rc == 0) {
        rc = cli_ask(&o->common, "POST", GROUPS "/code", pairs, &a, err);
    }
    if (rc == 0 && limit > 0) {
        rc = edge_code(o, &a, &code, err);
        if (rc == 0 && edge_code_show(o, &a, code)) {
            print_code(o, code);
        }
    } else if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        printf("%s now has no valid enrolment code\n", o->group);
    }
    edge_code_free(code);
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
        table_cells(columns, g,
                    STRINGS(DECIMAL(valid ? answer_u64(g, "code_uses") : 0)));
        answer_print_set(g, "  {changing_hands?:n} changing hands");
        putchar('\n');
    }
}

int edge_groups_list(const struct edge_options *o, struct err *err)
{
    return cli_show(&o->common, "GET", GROUPS, NULL, print_groups, err);
}

int edge_group_show_policy(const struct edge_options *o, struct err *err)
{
    const struct json_node *group;
    struct answer a = {0};
    int rc = edge_group_find(o, &a, &group, err);

    if (rc == 0) {
        answer_print_raw(answer_at(group, "policy"));
    }
    answer_free(&a);
    return rc;
}

int edge_group_remove_device(const struct edge_options *o, const char *device,
                             struct err *err)
{
    struct answer a = {0};
    /* A user may be allowed to remove devices but not to see them. */
    bool is_outside =
        o->group != NULL &&
        cli_ask(&o->common, "GET", "/-/devices", STRINGS("name", device), &a,
                err) == 0 &&
        !answer_is(json_first(a.root, "devices"), "settings.group?", o->group);

    answer_free(&a);
    if (is_outside) {
        return err_set(err, ERR_NOT_FOUND, "%s is not in the group %s", device,
                       o->group);
    }
    return cli_show(&o->common, "DELETE", "/-/devices", STRINGS("name", device),
                    NULL, err);
}
