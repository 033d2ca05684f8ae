/* godwit job: what a server does in the background. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/settings/typed.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"

struct options {
    struct cli_options common;
    bool wait;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "wait", BOOL, wait, NULL, 0, 0, NULL,
            "run: return when the round has ended."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_oldest_due(const struct json_node *item)
{
    char age[TYPED_WORDS_MAX];

    printf("; %soldest item due for %s",
           answer_bool(item, "late") ? "LATE, " : "",
           typed_duration_words(answer_u64(item, "age_s") * 1000, age));
    answer_print_set(item, " in {bucket}");
    if (answer_is(item, "waits_for", "pause")) {
        printf(" (paused)");
    } else if (!answer_is(item, "waits_for", "nothing")) {
        answer_print(item, " (waits for a {waits_for})");
    }
}

static void print_jobs(const struct json_node *status)
{
    static const struct column columns[] = {{"JOB", -11, "{name}"},
                                            {"STATE", -10, "{state}"},
                                            {"WHAT IT DOES", 0, NULL},
                                            COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (job, status, "jobs?") {
        bool busy = !answer_is(job, "task", "");
        unsigned long long done = answer_u64(job, "done"),
                           total = answer_u64(job, "total");
        table_cells(columns, job,
                    STRINGS(answer_text(job, busy ? "task" : "purpose")));
        if (busy && total > 0) {
            printf(", %llu%%", done < total ? done * 100 / total : 100);
        }
        answer_print_set(job, ", about {eta_s?:n} s left");
        ANSWER_EACH (item, status, "oldest_due?") {
            if (answer_is(item, "job", answer_text(job, "name"))) {
                print_oldest_due(item);
            }
        }
        putchar('\n');
    }
}

static int list(const struct cli_options *o, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(o, "GET", "/-/status", NULL, &a, err);

    if (rc == 0 && o->json) {
        answer_print_raw(answer_list(a.root, "jobs"));
    } else if (rc == 0) {
        print_jobs(a.root);
    }
    answer_free(&a);
    return rc;
}

static void print_run(const struct json_node *root)
{
    answer_print(root, answer_bool(root, "done")
                           ? "{name} has finished a round\n"
                           : "{name} is starting a round\n");
}

static int run(const struct options *o, const char *name, struct err *err)
{
    const char *wait = o->wait ? "true" : NULL;
    struct answer a = {0};
    int rc = cli_ask(&o->common, "POST", "/-/jobs/run",
                     STRINGS("name", name, "wait", wait), &a, err);

    /* The server waits for some seconds before each answer. */
    while (rc == 0 && o->wait && !answer_bool(a.root, "done")) {
        char id[24];
        snprintf(id, sizeof id, "%llu", answer_u64(a.root, "request"));
        rc = cli_ask(&o->common, "POST", "/-/jobs/run",
                     STRINGS("name", name, "wait", wait, "request", id), &a,
                     err);
    }
    if (rc == 0) {
        answer_warn(&a);
    }
    return answer_end(&o->common, &a, print_run, rc);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct cli_options *o = options;

    if (rest == 2 && strcmp(argv[1], "run") == 0) {
        return run(options, argv[2], err);
    }
    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(o, err);
    }
    if (rest == 2 &&
        (strcmp(argv[1], "pause") == 0 || strcmp(argv[1], "resume") == 0)) {
        return cli_show(o, "POST", "/-/jobs",
                        STRINGS("name", argv[2], "paused",
                                argv[1][0] == 'p' ? "true" : "false"),
                        NULL, err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, pause JOB or resume JOB, or run JOB");
}

static const struct cli_verb verbs[] = {
    {"ls",
     "Show each job's progress and state. The state is running, idle, paused, "
     "or elsewhere (the job runs on another server). The leader also shows "
     "how long each job's oldest item has been due, and what it waits for."},
    {"pause JOB",
     "Stop a job at its next step, to free drives and processors. The job "
     "continues after resume or a restart. While a job is paused, its work is "
     "not done: for example, expired objects stay, or lost shards go "
     "unnoticed."},
    {"resume JOB", "Continue a paused job."},
    {"run JOB",
     "Start a round of a job now, instead of at its next interval. In a "
     "cluster, the leader runs it too. "
     "Delays, pauses, hours and the store's time hold as in any other round."},
    {NULL, NULL},
};

const struct cli_command cli_job = {
    "job",
    NULL,
    "show, run, pause and resume background jobs",
    "These subcommands act on the background jobs of one server.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
