/* godwit provider: identity providers, by whose tokens programs become a role.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/text_file.h"
#include "cli/cli.h"

#define TOKEN_MAX 20000

struct options {
    struct cli_options common;
    char *data;
    bool json;
    char *clients;
    char *token_file;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_ROW(struct options, "client-id", STRING, clients, NULL, 0, 0, "LIST",
            "add: the accepted audiences (aud) of its tokens, separated by "
            "commas."),
    CLI_ROW(struct options, "token-file", STRING, token_file, NULL, 0, 0,
            "FILE", "test: the token."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "ls, test: print all details as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* The texts of an array, with commas between. */
static void print_texts(const char *item, const char *name)
{
    size_t count = json_count(item, name);

    for (size_t i = 0; i < count; i++) {
        char path[32];
        char *text;
        snprintf(path, sizeof path, "%s.%zu", name, i);
        text = json_text(item, path);
        printf("%s%s", i > 0 ? "," : "", text);
        free(text);
    }
    putchar('\n');
}

/* A line for each item of @list: its text @name, and the texts of @texts. */
static void print_items(const char *json, const char *list, const char *name,
                        const char *texts)
{
    const char *item = json_item(json, list, 0);

    for (; item != NULL; item = json_next(item)) {
        char *text = json_text(item, name);
        printf("%-56s ", text);
        free(text);
        print_texts(item, texts);
    }
}

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc =
        cli_ask(&o->common, o->data, "GET", "/-/providers", NULL, &json, err);

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-56s %s\n", "ISSUER", "CLIENTS");
        print_items((const char *)json.data, "providers", "url", "clients");
    }
    buf_free(&json);
    return rc;
}

static void put_clients(struct buf *body, const char *clients)
{
    buf_str(body, ",\"clients\":[");
    while (clients[0] != '\0') {
        struct buf one = {0};
        size_t len = strcspn(clients, ",");
        buf_append(&one, clients, len);
        buf_char(&one, '\0');
        put_json_text(body, (const char *)one.data);
        buf_free(&one);
        clients += len;
        if (clients[0] == ',') {
            buf_char(body, ',');
            clients++;
        }
    }
    buf_char(body, ']');
}

static int add(const struct options *o, const char *url, struct err *err)
{
    struct buf json = {0}, body = {0};
    int rc;

    if (o->clients == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--client-id is needed");
    }
    buf_str(&body, "{\"url\":");
    put_json_text(&body, url);
    put_clients(&body, o->clients);
    buf_char(&body, '}');
    rc = cli_tell(&o->common, o->data, "/-/providers", NULL, body.data,
                  body.len, &json, err);
    buf_free(&body);
    buf_free(&json);
    return rc;
}

static int test(const struct options *o, struct err *err)
{
    struct buf json = {0}, token = {0}, body = {0};
    int rc = o->token_file == NULL
                 ? err_set(err, ERR_BAD_INPUT, "--token-file is needed")
                 : text_file_value(o->token_file, TOKEN_MAX, &token, err);

    if (rc == 0) {
        buf_char(&token, '\0');
        buf_char(&body, '{');
        put_json_member(&body, "token", (const char *)token.data, true);
        buf_char(&body, '}');
        rc = cli_tell(&o->common, o->data, "/-/providers/test", NULL, body.data,
                      body.len, &json, err);
    }
    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-56s %s\n", "GOOD; POLICIES KNOW", "AS");
        print_items((const char *)json.data, "claims", "name", "values");
    }
    buf_wipe(&token);
    buf_wipe(&body);
    buf_free(&json);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(o, err);
    }
    if (rest == 1 && strcmp(argv[1], "test") == 0) {
        return test(o, err);
    }
    if (rest == 2 && strcmp(argv[1], "add") == 0) {
        return add(o, argv[2], err);
    }
    if (rest == 2 && strcmp(argv[1], "rm") == 0) {
        const char *const pairs[] = {"url", argv[2], NULL};
        return cli_order(&o->common, o->data, "DELETE", "/-/providers", pairs,
                         err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, add URL --client-id LIST, rm URL, or test "
                   "--token-file FILE");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_provider, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_provider = {
    "provider",
    "ls | add URL --client-id LIST | rm URL | test --token-file FILE",
    "manage OpenID Connect identity providers",
    "URL is the issuer of an OpenID Connect provider. Its tokens can assume "
    "the roles that trust it (AssumeRoleWithWebIdentity). test checks a token "
    "in the same way, and names the check that fails or shows the values that "
    "policy conditions see. The IAM API manages the same providers.",
    table,
    run,
};
