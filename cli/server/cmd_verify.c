/* godwit verify: check the catalogue and every shard of a stopped store. */
#include <stdio.h>

#include "base/err.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/help.h"
#include "cli/frame/result.h"
#include "gateway/gateway.h"
#include "store/open/stopped.h"
#include "store/options.h"

#define DEFECTS_SHOWN_MAX 1000

struct tally {
    uint64_t lines;
    bool json;
};

static void on_defect(void *arg, const char *line)
{
    struct tally *t = arg;

    if (t->json) {
        result_texts(true, STRINGS("defect", line));
    } else if (t->lines++ < DEFECTS_SHOWN_MAX) {
        printf("%s\n", line);
        fflush(stdout); /* or a line of the log may land inside it */
    } else if (t->lines == DEFECTS_SHOWN_MAX + 1) {
        printf(
            "... more than %d defects; the rest are counted but not listed\n",
            DEFECTS_SHOWN_MAX);
    }
}

static void usage(FILE *out)
{
    fprintf(
        out,
        "usage: godwit verify --data DIR [--repair] [--json] [options of "
        "godwit "
        "server]\n\n"
        "Check a stopped store: the catalogue's database and references, "
        "and every shard\n"
        "of every object, block by block. The shards of each chunk are also "
        "compared with\n"
        "each other and with the chunk's checksum. Prints one line for each "
        "defect.\n\n"
        "  --repair    Rebuild damaged and wrong shards where possible.\n"
        "  --json      Print one line of JSON for each defect, and one with "
        "the total.\n\n"
        "On a server of a cluster, only its own drives and its copy of the "
        "catalogue are\n"
        "checked, and shards are compared only where those drives hold enough "
        "of them.\n"
        "Such a server repairs its drives itself while it runs.\n\n"
        "Pass the server's --ec, --drives or --drive, or its --config. "
        "Exits with 0 if\n"
        "there are no defects, 1 if there are, and 2 if the check could "
        "not run.\n");
}

static int run(int argc, char **argv)
{
    struct server_options o = {0};
    struct tally tally = {.json = cli_take_flag(&argc, argv, "--json")};
    struct result r;
    struct err err = {{0}};
    uint64_t defects = 0;
    bool repair = cli_take_flag(&argc, argv, "--repair");
    int rc;

    if (cli_wants_help(argc, argv)) {
        usage(stdout);
        help_print_level(&cli_verify, NULL);
        return 0;
    }
    rc = cli_server_options(server_table, argc, argv, &o, &err);
    if (rc == 0) {
        rc = store_verify(&o, repair, on_defect, &tally, &defects, &err);
    }
    config_free(server_table, &o);
    if (rc != 0) {
        fprintf(stderr, "godwit verify: %s\n", err.text);
        return 2;
    }
    json_write_u64(result_start(&r, NULL), "defects", defects);
    result_finish(&r, tally.json);
    if (!tally.json) {
        printf("%llu defect%s found%s\n", (unsigned long long)defects,
               defects == 1 ? "" : "s",
               repair ? "; repaired where possible" : "");
    }
    return defects > 0 ? 1 : 0;
}

const struct cli_command cli_verify = {
    "verify",
    "--data DIR [--repair] [--json] [options of godwit server]",
    "check the catalogue and every shard of a stopped store",
    "Check a stopped store: the catalogue's database and references, and "
    "every shard of every object. The shards of each chunk are also compared "
    "with each other and with the chunk's checksum, where the server has "
    "enough of them. Prints one line for each defect. With "
    "--repair, which a server of a cluster refuses, damaged and wrong shards "
    "are "
    "rebuilt where possible. Exits with 0 if there "
    "are no defects, 1 if there are, and 2 if the check could not run.",
    NULL,
    .run = run,
};
