#include "cli/devices/edge_set_policy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_write.h"
#include "base/settings/typed.h"
#include "cli/devices/edge_groups.h"
#include "cli/devices/edge_rollouts.h"
#include "cli/frame/answer.h"
#include "cli/frame/summary.h"
#include "fleet/edge_policy.h"
#include "fleet/policy_units.h"

int edge_no_devices(struct err *err)
{
    return err_set(err, ERR_NOT_FOUND, "there are no devices");
}

/* Sets the policy of @device; if that is NULL, of --group or of all devices. */
static int tell_policy(const struct edge_options *o, const char *device,
                       const struct buf *policy, struct err *err)
{
    struct cli_options common = o->common;
    struct answer a = {0};
    int rc;

    if (device == NULL && common.answer_timeout_ms == 0) {
        common.answer_timeout_ms = EDGE_POLICY_TIMEOUT_MS;
    }
    rc =
        cli_post(&common, "/-/devices/policy",
                 STRINGS("name", device, "all", o->all ? "true" : NULL, "group",
                         o->group, "share", o->share, "tolerate", o->tolerate),
                 policy, &a, err);
    answer_warn(&a);
    if (rc == 0 && common.json) {
        answer_show(&common, &a, NULL);
    } else if (rc == 0 && o->share != NULL) {
        rc = edge_rollouts(o, err);
    } else if (rc == 0 && device != NULL) {
        printf("%s: version %llu\n", device, answer_u64(a.root, "version"));
    } else if (rc == 0 && o->all) {
        ANSWER_EACH (d, a.root, "devices") {
            if (summary_shows("updated devices")) {
                answer_print(d, "{name}: version {version:n}\n");
            }
        }
        summary_end();
    } else if (rc == 0) {
        printf("%s: the policy was updated for %zu devices\n", o->group,
               answer_list(a.root, "devices")->count);
    }
    answer_free(&a);
    return rc;
}

/* Returns ERR_NOT_FOUND if the store has no device. */
static int check_any(const struct edge_options *o, struct err *err)
{
    struct answer a = {0};
    int rc =
        cli_ask(&o->common, "GET", "/-/devices", STRINGS("max", "1"), &a, err);

    if (rc == 0 && answer_list(a.root, "devices")->count == 0) {
        rc = edge_no_devices(err);
    }
    answer_free(&a);
    return rc;
}

static void tell_of_times(const char *policy)
{
    char words[TYPED_WORDS_MAX];
    struct edge_policy p;

    if (edge_policy_read(policy, strlen(policy), &p, NULL) != 0) {
        return;
    }
    for (unsigned i = 0; i < EDGE_CLASSES; i++) {
        if (p.classes[i].deadline_ms != 0) {
            fprintf(stderr,
                    "A device that runs out of space drops the objects of "
                    "class %u that are older than %s.\n",
                    i, typed_duration_words(p.classes[i].deadline_ms, words));
        }
    }
    for (size_t i = 0; i < p.gather_count; i++) {
        if (p.gather[i].wait_ms < EDGE_GATHER_WAIT_AMPLE_MS &&
            p.gather[i].count > 1) {
            fprintf(stderr,
                    "The rule gather.%zu waits %s, so readings that are as far "
                    "apart each become an object. "
                    "For such sensors, set \"wait\": \"1h\".\n",
                    i, typed_duration_words(p.gather[i].wait_ms, words));
        }
    }
    edge_policy_free(&p);
}

/* @body is one that the server has accepted. */
static void tell_consequences(const struct buf *body, bool is_patch)
{
    struct json_tree *tree = json_tree_of((const char *)body->data);
    const struct json_node *given =
        json_at(json_tree_root(tree), is_patch ? "merge" : "");

    if (given != NULL) {
        char *fields = json_merge("{}", given);

        tell_of_times(fields);
        free(fields);
    }
    json_tree_free(tree);
}

int edge_set_policy(const struct edge_options *o, const char *device,
                    bool is_step, struct err *err)
{
    struct buf policy = {0};
    int rc = 0;

    if (o->set != NULL) {
        rc = edge_read_file(o->set, &policy, err);
        err_wrap(err, rc, "--set");
    } else if (o->merge != NULL) {
        struct json_writer w = json_write_start(&policy);

        rc = edge_put_patch(o, &w, err);
        json_write_finish(&w);
    } else {
        buf_str(&policy, is_step ? "{\"merge\":{}}" : "{}");
    }
    if (rc == 0 && o->share != NULL) {
        rc = edge_rollout_validate_servers(o, "--share", err);
    }
    if (rc == 0 && o->all) {
        rc = check_any(o, err);
    }
    if (rc == 0) {
        rc = tell_policy(o, device, &policy, err);
    }
    if (rc == 0 && policy_units_shorten(&policy, NULL) == 0) {
        tell_consequences(&policy, o->merge != NULL || is_step);
    }
    buf_free(&policy);
    return rc;
}
