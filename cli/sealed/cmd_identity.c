/* godwit identity: identities to open what is sealed. */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/whole_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/transfer/unseal.h"
#include "crypto/seal/seal_key.h"
#include "store/open/self_test.h"

struct options {
    struct cli_options common; /* only json */
    char *output;
};

static const struct config_row table[] = {
    CLI_TEXT("output", output, "FILE",
             "add: write the identity to FILE, which must not exist."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS_END,
};

static int create(const struct options *o, struct err *err)
{
    char recipient[SEAL_RECIPIENT_TEXT], secret[SEAL_IDENTITY_TEXT];
    char time[TEXT_TIME_MAX];
    struct seal_identity identity;
    struct seal_recipient r;
    struct buf b = {0};
    int rc = self_test_sealing(err);

    if (rc != 0) {
        return rc;
    }
    seal_identity_new(&identity);
    seal_identity_recipient(&identity, &r);
    seal_recipient_format(&r, recipient);
    buf_reserve(&b, 512); /* so that no copy is left behind by growing */
    buf_printf(&b, "# created: %s\n# public key: %s\n%s\n",
               text_iso8601(clock_real_ms(), time), recipient,
               seal_identity_format(&identity, secret));
    if (o->output != NULL) {
        rc = whole_file_create(o->output, &b, 0600, err);
        if (rc == ERR_EXISTS) {
            err_set(err, rc, "%s: already exists", o->output);
        }
        if (rc == 0 &&
            result_texts(o->common.json,
                         STRINGS("recipient", recipient, "file", o->output))) {
            printf("%s\n", recipient);
        }
    } else if (result_texts(o->common.json, STRINGS("recipient", recipient,
                                                    "identity", secret))) {
        fwrite(b.data, 1, b.len, stdout);
    }
    buf_wipe(&b);
    mem_wipe(secret, sizeof secret);
    mem_wipe(&identity, sizeof identity);
    return rc;
}

static int show(const struct options *o, const char *path, struct err *err)
{
    struct unseal_identities all;
    int rc = unseal_read_identities(path, &all, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < all.count; i++) {
        char recipient[SEAL_RECIPIENT_TEXT];
        struct seal_recipient r;
        seal_identity_recipient(&all.items[i], &r);
        seal_recipient_format(&r, recipient);
        if (result_texts(o->common.json, STRINGS("recipient", recipient))) {
            printf("%s\n", recipient);
        }
    }
    unseal_identities_free(&all);
    return 0;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    if (strcmp(argv[1], "add") == 0 && rest == 1) {
        rc = create(o, err);
    } else if (strcmp(argv[1], "show") == 0 && rest == 2) {
        rc = show(o, argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT, "expected add, or show FILE");
    }
    return rc;
}

static const struct cli_verb verbs[] = {
    {"add",
     "Generate an identity. With --output, it writes the identity to a file "
     "with mode 0600 and prints its recipient. Keep the file: without it, "
     "nobody can open what was sealed. So also seal to a spare identity, and "
     "keep that one elsewhere."},
    {"show FILE", "Print the recipients of the identities in FILE."},
    {NULL, NULL},
};

const struct cli_command cli_identity = {
    "identity",
    NULL,
    "create identities (private keys) for sealed objects",
    "An identity is a private key in the format of age-keygen. Its recipient "
    "(age1...) is the public key, for godwit seal, age and devices.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
