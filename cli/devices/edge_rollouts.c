#include "cli/devices/edge_rollouts.h"

#include <stdio.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/text.h"
#include "cli/devices/edge_groups.h"
#include "cli/frame/answer.h"
#include "cli/frame/table.h"

#define ROUTE "/-/devices/groups/rollouts"

static const struct column columns[] = {{"ROLLOUT", -22, nullptr},
                                        {"STATE", -7, "{state}"},
                                        {"SHARE", 5, "{share:n}%"},
                                        {"SELECTED", 8, "{selected:n}"},
                                        {"CURRENT", 7, "{current:n}"},
                                        {"TRYING", 6, nullptr},
                                        {"WAITING", 7, nullptr},
                                        {"FAILED", 6, "{failed:n}"},
                                        {"SILENT", 6, "{silent:n}"},
                                        {"UNABLE", 6, "{unable:n}"},
                                        COLUMNS_END};

static void name_of(const struct json_node *r, struct buf *out)
{
    if (answer_is(r, "kind", "update")) {
        answer_format(r, "update {version} {arch}", out);
    } else {
        answer_format(
            r, answer_is(r, "kind", "parcel") ? "parcel {serial:n}" : "{kind}",
            out);
    }
}

static void print_row(const struct json_node *r)
{
    [[gnu::cleanup(buf_free)]] struct buf name = {};

    name_of(r, &name);
    table_row(
        columns, r,
        STRINGS((const char *)name.data,
                DECIMAL(answer_u64(r, "trial") + answer_u64(r, "downloading") +
                        answer_u64(r, "paused")),
                DECIMAL(answer_u64(r, "waiting") + answer_u64(r, "held"))));
}

static void print_problems(const struct json_node *r)
{
    [[gnu::cleanup(buf_free)]] struct buf name = {};

    name_of(r, &name);
    if (answer_is(r, "state", "halted")) {
        printf("\nThe rollout of the %s", (const char *)name.data);
        answer_print(r,
                     " halted at {halted_ms:time}, because more than "
                     "{tolerate:n}% of the devices that it had reached failed "
                     "or fell silent. Repeat --share {share:n} to resume it, "
                     "or withdraw it with --share 0.\n");
    } else if (answer_list(r, "problems")->count > 0) {
        printf("\nProblems with the %s:\n", (const char *)name.data);
    }
    answer_print_each(r, "problems", "  {name}: {state}: {reason}\n");
}

static void print_rollouts(const struct json_node *json)
{
    if (answer_list(json, "rollouts")->count == 0) {
        puts("the group has no rollout");
        return;
    }
    table_head(columns);
    ANSWER_EACH (r, json, "rollouts") {
        print_row(r);
    }
    ANSWER_EACH (r, json, "rollouts") {
        print_problems(r);
    }
    if (!answer_bool(json, "available")) {
        puts("\nNo rollout halts until all servers are upgraded.");
    }
}

int edge_rollouts(const struct edge_options *o, struct err *err)
{
    if (o->group == nullptr) {
        return err_set(err, ERR_BAD_INPUT, "rollouts needs --group");
    }
    return cli_show(&o->common, "GET", ROUTE, STRINGS("name", o->group),
                    print_rollouts, err);
}

static bool is_percent(const char *text)
{
    uint64_t percent;

    return text == nullptr || (text_u64(text, &percent) && percent <= 100);
}

int edge_rollout_validate(const struct edge_options *o, struct err *err)
{
    if (!is_percent(o->share) || !is_percent(o->tolerate)) {
        return err_set(err, ERR_BAD_INPUT, "--%s: must be 0 to 100",
                       is_percent(o->share) ? "tolerate" : "share");
    }
    if (o->tolerate != nullptr && o->share == nullptr) {
        return err_set(err, ERR_BAD_INPUT, "--tolerate needs --share");
    }
    return 0;
}

int edge_rollout_validate_servers(const struct edge_options *o,
                                  const char *option, struct err *err)
{
    [[gnu::cleanup(answer_free)]] struct answer a = {};
    int rc =
        cli_ask(&o->common, "GET", ROUTE, STRINGS("name", o->group), &a, err);
    /* For a missing group, a server gives a reason of its own. */
    const bool lacks_route =
        rc == ERR_NOT_FOUND && text_ends(err->text, "Not Found");

    if (rc != 0 && !lacks_route) {
        return err_wrap(err, rc, "%s: read the group's rollouts", option);
    }
    return rc == 0 && answer_bool(a.root, "available")
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "%s: upgrade all servers of the cluster first",
                         option);
}
