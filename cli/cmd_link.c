/* godwit link: what linked buckets still owe to other stores. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "cli/cli.h"

static void show(const char *item)
{
    uint64_t oldest = json_u64(item, "oldest_ms"), now = clock_real_ms();
    char *bucket = json_text(item, "bucket");
    char *remote = json_text(item, "remote");
    char *target = json_text(item, "target");
    char *existing = json_text(item, "existing");
    char *trouble = json_text(item, "trouble");
    char *to = mem_printf("%s/%s", remote, target);
    char size[24], age[24] = "-";

    if (oldest != 0) {
        snprintf(age, sizeof age, "%llus",
                 (unsigned long long)(now > oldest ? now - oldest : 0) / 1000);
    }
    printf("%-24s %-32s %10llu %10s %8s %8llu  %-8s  %s\n", bucket, to,
           (unsigned long long)json_u64(item, "owed"),
           cli_size(json_u64(item, "owed_bytes"), true, size), age,
           (unsigned long long)json_u64(item, "failed"), existing, trouble);
    free(bucket);
    free(remote);
    free(target);
    free(existing);
    free(trouble);
    free(to);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct cli_admin_options *o = options;
    struct buf json = {0};
    const char *item;
    int rc;

    (void)rest;
    if (strcmp(argv[1], "ls") != 0) {
        return err_set(err, ERR_BAD_INPUT, "say ls");
    }
    rc = cli_ask(&o->common, o->data, "GET", "/-/links", NULL, &json, err);
    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-24s %-32s %10s %10s %8s %8s  %-8s  %s\n", "BUCKET", "TO",
               "OWED", "BYTES", "OLDEST", "FAILED", "EXISTING", "");
        item = json_item((const char *)json.data, "links", 0);
        for (; item != NULL; item = json_next(item)) {
            show(item);
        }
    }
    buf_free(&json);
    return rc;
}

static int run(int argc, char **argv)
{
    struct cli_admin_options o;

    return cli_do(&cli_link, &o, argc, argv, 1, 1, act);
}

const struct cli_command cli_link = {
    "link",
    "ls",
    "show the replication backlog of linked buckets",
    "PutBucketReplication links a bucket to a bucket of another store (see "
    "godwit remote). Every acknowledged change is then owed to that store "
    "until it has confirmed it.\n\n"
    "ls shows for each linked bucket how many changes it owes, the age of the "
    "oldest, how many have failed, and one reason for a failure. EXISTING is "
    "walking while objects from before the link are being scanned, and done "
    "afterwards.",
    cli_admin_table,
    run,
};
