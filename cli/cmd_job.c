/* godwit job: what a server does in the background. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"

static void print_job(const char *job)
{
    char *name = json_text(job, "name"), *state = json_text(job, "state");
    char *task = json_text(job, "task"), *purpose = json_text(job, "purpose");
    uint64_t done = json_u64(job, "done"), total = json_u64(job, "total");

    printf("%-11s %-10s %s", name, state, task[0] != '\0' ? task : purpose);
    if (task[0] != '\0' && total > 0) {
        printf(", %llu%%",
               (unsigned long long)(done < total ? done * 100 / total : 100));
    }
    if (json_u64(job, "eta_s") > 0) {
        printf(", about %llu s left",
               (unsigned long long)json_u64(job, "eta_s"));
    }
    putchar('\n');
    free(name);
    free(state);
    free(task);
    free(purpose);
}

static int list(const struct cli_admin_options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", "/-/status", NULL, &json, err);
    const char *status = (const char *)json.data;

    if (rc == 0 && o->json) {
        size_t len;
        const char *jobs = json_find(status, "jobs", &len);
        printf("%.*s\n", (int)len, jobs);
    } else if (rc == 0) {
        printf("%-11s %-10s %s\n", "JOB", "STATE", "WHAT IT DOES");
        for (const char *job = json_item(status, "jobs", 0); job != NULL;
             job = json_next(job)) {
            print_job(job);
        }
    }
    buf_free(&json);
    return rc;
}

static int pause_job(const struct cli_admin_options *o, const char *name,
                     bool paused, struct err *err)
{
    const char *const pairs[] = {"name", name, "paused",
                                 paused ? "true" : "false", NULL};

    return cli_order(&o->common, o->data, "POST", "/-/jobs", pairs, err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct cli_admin_options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(o, err);
    }
    if (rest == 2 &&
        (strcmp(argv[1], "pause") == 0 || strcmp(argv[1], "resume") == 0)) {
        return pause_job(o, argv[2], argv[1][0] == 'p', err);
    }
    return err_set(err, ERR_BAD_INPUT, "expected ls, pause JOB or resume JOB");
}

static int run(int argc, char **argv)
{
    struct cli_admin_options o;

    return cli_do(&cli_job, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_job = {
    "job",
    "ls | pause JOB | resume JOB",
    "show, pause and resume background jobs",
    "ls shows each background job of one server, with its progress and its "
    "state: running, idle, paused, or elsewhere (the job runs on another "
    "server).\n\n"
    "pause stops a job on that server at its next step, which frees drives and "
    "processors for requests. The job continues after resume or a restart. "
    "While a job is paused, its work is not done: for example, expired objects "
    "stay, or lost shards go unnoticed.",
    cli_admin_table,
    run,
};
