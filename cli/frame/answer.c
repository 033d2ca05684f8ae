#include "cli/frame/answer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "client/s3_client.h"

/* A list of 100,000 users or devices has about a million values. */
#define VALUES_MAX ((size_t)16 << 20)
#define SPEC_SIZE 96 /* a path, or what a template has between two braces */

void answer_parse(struct answer *a)
{
    json_tree_free(a->tree);
    a->tree = NULL;
    json_tree_read_lax(a->text.data, a->text.len, VALUES_MAX, &a->tree, NULL);
    a->root = json_tree_root(a->tree);
}

void answer_free(struct answer *a)
{
    json_tree_free(a->tree);
    buf_wipe(&a->text);
    *a = (struct answer){.root = NULL};
}

/* ---- requests ---- */

/* A request with a @body is a POST. */
static int request(struct s3_client *c, const char *method, const char *path,
                   const char *const *pairs, const struct buf *body,
                   struct answer *out, struct err *err)
{
    struct answer a = {0};
    int rc = body != NULL ? s3_client_tell(c, path, pairs, body->data,
                                           body->len, &a.text, err)
                          : s3_client_ask(c, method, path, pairs, &a.text, err);

    if (rc == 0) {
        answer_parse(&a);
        warnings_show_answer(a.root);
    }
    if (rc == 0 && out != NULL) {
        answer_free(out);
        *out = a;
    } else {
        answer_free(&a);
    }
    return rc;
}

static int request_once(const struct cli_options *o, const char *method,
                        const char *path, const char *const *pairs,
                        const struct buf *body, struct answer *out,
                        struct err *err)
{
    struct s3_client *c;
    int rc = cli_open_admin(o, &c, err);

    if (rc == 0) {
        rc = request(c, method, path, pairs, body, out, err);
        s3_client_free(c);
    }
    return rc;
}

int answer_ask(struct s3_client *c, const char *method, const char *path,
               const char *const *pairs, struct answer *out, struct err *err)
{
    return request(c, method, path, pairs, NULL, out, err);
}

bool answer_is_out_of_reach(int rc)
{
    return rc == ERR_DENIED || rc == ERR_NOT_FOUND || rc == ERR_BAD_INPUT;
}

int answer_post(struct s3_client *c, const char *path, const char *const *pairs,
                const struct buf *body, struct answer *out, struct err *err)
{
    return request(c, "POST", path, pairs, body, out, err);
}

int cli_ask(const struct cli_options *o, const char *method, const char *path,
            const char *const *pairs, struct answer *out, struct err *err)
{
    return request_once(o, method, path, pairs, NULL, out, err);
}

int cli_post(const struct cli_options *o, const char *path,
             const char *const *pairs, const struct buf *body,
             struct answer *out, struct err *err)
{
    return request_once(o, "POST", path, pairs, body, out, err);
}

int cli_show(const struct cli_options *o, const char *method, const char *path,
             const char *const *pairs, answer_printer *print, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(o, method, path, pairs, &a, err);

    return answer_end(o, &a, print, rc);
}

int cli_show_post(const struct cli_options *o, const char *path,
                  const char *const *pairs, const struct buf *body,
                  answer_printer *print, struct err *err)
{
    struct answer a = {0};
    int rc = cli_post(o, path, pairs, body, &a, err);

    return answer_end(o, &a, print, rc);
}

void cli_write_texts(struct json_writer *w, const char *const *pairs)
{
    for (; pairs[0] != NULL; pairs += 2) {
        if (pairs[1] != NULL) {
            json_write_text(w, pairs[0], pairs[1]);
        }
    }
}

/* ---- members ---- */

enum type { TYPE_ANY, TYPE_TEXT, TYPE_NUMBER, TYPE_BOOL, TYPE_LIST };

static bool has_type(const struct json_node *n, enum type type)
{
    switch (type) {
        case TYPE_TEXT:
            return n->kind == JSON_STRING;
        case TYPE_NUMBER:
            return json_u64_or(n, "", 0) == json_u64_or(n, "", 1);
        case TYPE_BOOL:
            return n->kind == JSON_TRUE || n->kind == JSON_FALSE;
        case TYPE_LIST:
            return n->kind == JSON_ARRAY;
        default:
            return true;
    }
}

/* Returns NULL only for an optional member. */
static const struct json_node *member(const struct json_node *n,
                                      const char *path, enum type type)
{
    static const char *const types[] = {"a value", "a string", "a whole number",
                                        "true or false", "a list"};
    size_t len = strcspn(path, "?");
    char plain[SPEC_SIZE];

    CHECK(len < sizeof plain);
    snprintf(plain, len + 1, "%s", path);
    n = json_at(n, plain);
    if (n != NULL && has_type(n, type)) {
        return n;
    }
    if (path[len] == '?') {
        return NULL;
    }
    fflush(stdout);
    fprintf(stderr, "godwit: unexpected JSON: the member \"%s\" is %s%s\n",
            path, n == NULL ? "missing" : "not ", n == NULL ? "" : types[type]);
    exit(CLI_FAILED);
}

const struct json_node *answer_at(const struct json_node *n, const char *path)
{
    return member(n, path, TYPE_ANY);
}

const char *answer_text(const struct json_node *n, const char *path)
{
    return json_text_or(member(n, path, TYPE_TEXT), "", "");
}

unsigned long long answer_u64(const struct json_node *n, const char *path)
{
    return json_u64_or(member(n, path, TYPE_NUMBER), "", 0);
}

bool answer_bool(const struct json_node *n, const char *path)
{
    return json_is_true(member(n, path, TYPE_BOOL), "");
}

const struct json_node *answer_list(const struct json_node *n, const char *path)
{
    static const struct json_node empty = {.kind = JSON_ARRAY, .text = ""};

    n = member(n, path, TYPE_LIST);
    return n != NULL ? n : &empty;
}

bool answer_is(const struct json_node *n, const char *path, const char *text)
{
    return strcmp(answer_text(n, path), text) == 0;
}

const struct json_node *answer_find(const struct json_node *n, const char *list,
                                    const char *member, const char *text)
{
    ANSWER_EACH (item, n, list) {
        if (answer_is(item, member, text)) {
            return item;
        }
    }
    return NULL;
}

/* ---- printing ---- */

/* Returns the text for @spec, which is "path[:format][|fallback]" and is
 * changed. */
static const char *expand(const struct json_node *n, char *spec, char out[40])
{
    char *fallback = spec, *format = strsep(&fallback, "|");
    const char *path = strsep(&format, ":");
    uint64_t v;

    if (format == NULL) {
        const char *text = answer_text(n, path);
        return *text == '\0' && fallback != NULL ? fallback : text;
    }
    v = answer_u64(n, path);
    if (v == 0 && fallback != NULL) {
        return fallback;
    }
    if (strcmp(format, "time") == 0) {
        return cli_time(v, out);
    }
    if (strcmp(format, "s") == 0) {
        return v == 1 ? "" : "s";
    }
    CHECK(strcmp(format, "n") == 0 || strcmp(format, "size") == 0);
    return cli_size(v, *format == 's', out);
}

/* Prints instead if @out is NULL. */
void answer_format(const struct json_node *n, const char *template,
                   struct buf *out)
{
    for (;;) {
        size_t plain = strcspn(template, "{"), len;
        char spec[SPEC_SIZE], number[40];
        if (out != NULL) {
            buf_append(out, template, plain);
        } else {
            fwrite(template, 1, plain, stdout);
        }
        if (template[plain] == '\0') {
            return;
        }
        template += plain + 1;
        len = strcspn(template, "}");
        CHECK(len < sizeof spec && template[len] == '}');
        snprintf(spec, len + 1, "%s", template);
        template += len + 1;
        if (out != NULL) {
            buf_str(out, expand(n, spec, number));
        } else {
            cli_print_name(expand(n, spec, number));
        }
    }
}

void answer_print(const struct json_node *n, const char *template)
{
    answer_format(n, template, NULL);
}

void answer_print_if(const struct json_node *n, const char *path,
                     const char *template)
{
    const struct json_node *m = answer_at(n, path);

    if (!json_is_text(m, "", "") || json_u64_or(m, "", 0) != 0 ||
        json_is_true(m, "")) {
        answer_print(n, template);
    }
}

void answer_print_set(const struct json_node *n, const char *template)
{
    const char *first = strchr(template, '{') + 1;
    char *path = mem_strndup(first, strcspn(first, ":|}"));

    answer_print_if(n, path, template);
    free(path);
}

void answer_print_each(const struct json_node *n, const char *path,
                       const char *template)
{
    ANSWER_EACH (item, n, path) {
        answer_print(item, template);
    }
}

void answer_print_list(const struct json_node *n, const char *path,
                       const char *between)
{
    ANSWER_EACH (item, n, path) {
        cli_print_name(answer_text(item, ""));
        fputs(item->next != NULL ? between : "", stdout);
    }
    putchar('\n');
}

void answer_print_raw(const struct json_node *n)
{
    char *text = mem_strndup(n->raw, n->raw_len);

    result_line(text);
    free(text);
}

void answer_warn(const struct answer *a)
{
    warnings_show(json_text_or(a->root, "warning", ""));
}

bool answer_show(const struct cli_options *o, const struct answer *a,
                 answer_printer *print)
{
    if (o->json) {
        result_line(a->text.len > 0 ? (const char *)a->text.data : "{}");
    } else if (print != NULL) {
        print(a->root);
    }
    return !o->json;
}

int answer_end(const struct cli_options *o, struct answer *a,
               answer_printer *print, int rc)
{
    if (rc == 0) {
        answer_show(o, a, print);
    }
    answer_free(a);
    return rc;
}
