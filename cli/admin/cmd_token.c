/* godwit token: who may join the cluster. */
#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"
#include "crypto/digest.h"
#include "crypto/tls/pki.h"
#include "meta/tables/registry/meta_cluster.h"

struct options {
    struct cli_options common;
    uint64_t expires_ms;
    uint64_t uses;
    char *note;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "expires", DURATION, expires_ms, "1h", 1000,
            (uint64_t)365 * 86400 * 1000, "TIME",
            "add: how long the token is valid."),
    CLI_ROW(struct options, "uses", UINT, uses, "1", 1, 1000, "N",
            "add: how many servers may join with the token."),
    CLI_TEXT("note", note, "TEXT", "add: a note, shown by godwit token ls."),
    CLI_ROW_DATA(struct options),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_token(const struct json_node *json)
{
    answer_print(json, "{token}\n");
}

static void print_tokens(const struct json_node *json)
{
    static const struct column columns[] = {
        {"TOKEN", -16, "{id}"},
        {"CREATED", -19, "{created_ms:time}"},
        {"EXPIRES", -19, "{expires_ms:time}"},
        {"USES", 5, "{uses:n}"},
        COLUMN_GAP,
        {"NOTE", 0, "{note}"},
        COLUMNS_END};

    table_print(columns, json, "tokens");
}

static int create(const struct options *o, struct err *err)
{
    return cli_show(&o->common, "POST", "/-/tokens",
                    STRINGS("expires", DECIMAL((o->expires_ms + 999) / 1000),
                            "uses", DECIMAL(o->uses), "note", o->note),
                    print_token, err);
}

/* The token itself stands for its id, so that no secret gets into a URL. */
static int revoke_token(const struct options *o, const char *given,
                        struct err *err)
{
    char id[2 * META_TOKEN_HASH + 1];
    uint8_t hash[META_TOKEN_HASH];
    struct pki_token t;

    if (pki_token_parse(given, &t, NULL) == 0) {
        digest_of(DIGEST_SHA256, t.secret, sizeof t.secret, hash);
        mem_wipe(&t, sizeof t);
        given = text_hex(hash, sizeof hash, id);
    }
    return cli_show(&o->common, "DELETE", "/-/tokens", STRINGS("id", given),
                    NULL, err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    if (strcmp(argv[1], "add") == 0 && rest == 1) {
        rc = create(o, err);
    } else if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        rc = cli_show(&o->common, "GET", "/-/tokens", NULL, print_tokens, err);
    } else if ((strcmp(argv[1], "revoke") == 0 || strcmp(argv[1], "rm") == 0) &&
               rest == 2) {
        rc = revoke_token(o, argv[2], err);
    } else {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "expected ls, add, or revoke followed by a token or its id");
    }
    return rc;
}

static const struct cli_verb verbs[] = {
    {"ls", "List valid and recent tokens, each by the start of its hash."},
    {"add", "Create a token, and print it once."},
    {"revoke TOKEN", "Invalidate a token, given itself or its id."},
    {NULL, NULL},
};

const struct cli_command cli_token = {
    "token",
    NULL,
    "create and revoke join tokens",
    "A server needs a token to join the cluster: godwit server --join "
    "ADDR:PORT --token TOKEN.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .unlisted = "rm TOKEN",
    .verbs = verbs,
};
