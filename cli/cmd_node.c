/* godwit node and godwit drive: what a cluster is made of. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"

struct options {
    struct cli_options common;
    char *data;
    bool force;
    bool accept_loss;
    bool json;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "force", BOOL, force, NULL, 0, 0, NULL,
            "remove: treat the server or drive as lost, and rebuild its data "
            "from the other shards."),
    CLI_ROW(struct options, "accept-loss", BOOL, accept_loss, NULL, 0, 0, NULL,
            "remove --force: proceed even if objects become unreadable. godwit "
            "explain --lost lists them."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "list: print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_nodes(const char *json)
{
    size_t count = json_count(json, "cluster.servers");

    printf("%-4s %-20s %-10s %-9s %-9s %-6s %-8s %-22s %s\n", "ID", "NAME",
           "ZONE", "STATE", "CATALOGUE", "HEARD", "VERSION", "ADDRESS",
           "ENDPOINT");
    for (size_t i = 0; i < count; i++) {
        const char *s = json_item(json, "cluster.servers", i);
        char *name = json_text(s, "name"), *zone = json_text(s, "zone");
        char *state = json_text(s, "state"), *role = json_text(s, "catalogue");
        char *address = json_text(s, "address");
        char *endpoint = json_text(s, "endpoint");
        char *version = json_text(s, "version");
        uint64_t id = json_u64(s, "id");
        bool leads = json_u64(json, "catalogue.leader") == id;
        printf("%-4llu %-20s %-10s %-9s %-9s %-6s %-8s %-22s %s\n",
               (unsigned long long)id, name, zone, state,
               leads ? "leads" : role, json_true(s, "heard") ? "yes" : "NO",
               *version != '\0' ? version : "?", address, endpoint);
        free(name);
        free(zone);
        free(state);
        free(role);
        free(address);
        free(endpoint);
        free(version);
    }
}

static void print_drives(const char *json)
{
    size_t count = json_count(json, "cluster.drives");

    printf("%-5s %-6s %-10s %-9s %8s %8s %10s %10s %10s  %s\n", "DRIVE", "NODE",
           "ZONE", "STATE", "SLOTS", "SHARDS", "USED", "FREE", "SIZE", "LABEL");
    for (size_t i = 0; i < count; i++) {
        const char *d = json_item(json, "cluster.drives", i);
        char *zone = json_text(d, "zone"), *state = json_text(d, "state");
        char *reason = json_text(d, "reason"), *label = json_text(d, "label");
        char used[24], room[24], size[24];
        printf("%-5llu %-6llu %-10s %-9s %8llu %8llu %10s %10s %10s  %s\n",
               (unsigned long long)json_u64(d, "id"),
               (unsigned long long)json_u64(d, "server"), zone, state,
               (unsigned long long)json_u64(d, "slots"),
               (unsigned long long)json_u64(d, "shards"),
               cli_size(json_u64(d, "used_bytes"), true, used),
               cli_size(json_u64(d, "free_bytes"), true, room),
               cli_size(json_u64(d, "size_bytes"), true, size),
               label[0] != '\0' ? label : "-");
        if (reason[0] != '\0') {
            printf("      %s\n", reason);
        }
        free(zone);
        free(state);
        free(reason);
        free(label);
    }
}

static int list(const struct options *o, bool nodes, struct err *err)
{
    struct buf json = {0};
    size_t len;
    int rc = cli_ask(&o->common, o->data, "GET", "/-/status", NULL, &json, err);

    if (rc == 0 && json_find((char *)json.data, "cluster", &len) == NULL) {
        rc = err_set(
            err, ERR_PRECONDITION,
            "this server is not in a cluster; godwit status shows its drives");
    }
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0 && nodes) {
        print_nodes((char *)json.data);
    } else if (rc == 0) {
        print_drives((char *)json.data);
    }
    buf_free(&json);
    return rc;
}

static void print_warning(const char *json)
{
    char *warning = json_text(json, "warning");

    if (warning[0] != '\0') {
        fprintf(stderr, "warning: %s\n", warning);
    }
    free(warning);
}

static int act(const struct options *o, bool node, const char *action,
               const char *which, struct err *err)
{
    const char *const pairs[] = {node ? "server" : "drive",
                                 which,
                                 "action",
                                 action,
                                 "force",
                                 o->force ? "true" : NULL,
                                 "accept-loss",
                                 o->accept_loss ? "true" : NULL,
                                 NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "POST",
                     node ? "/-/servers" : "/-/drives", pairs, &json, err);

    if (rc == 0 && strcmp(action, "drain") == 0) {
        printf("%s %s is being emptied; godwit status shows the progress\n",
               node ? "server" : "drive", which);
    } else if (rc == 0) {
        printf("%s %s %s\n", node ? "server" : "drive", which,
               strcmp(action, "remove") == 0 ? "was removed"
                                             : "accepts new data again");
    }
    if (rc == 0) {
        print_warning((char *)json.data);
    }
    buf_free(&json);
    return rc;
}

/* Gives @label to the @count drives @ids; "" removes their label. */
static int set_label(const struct options *o, const char *label, char **ids,
                     int count, struct err *err)
{
    const char *pairs[] = {"drive", NULL,  "action", "label",
                           "label", label, NULL};
    struct buf drives = {0}, json = {0};
    int rc;

    for (int i = 0; i < count; i++) {
        buf_printf(&drives, "%s%s", i > 0 ? "," : "", ids[i]);
    }
    pairs[1] = (const char *)drives.data;
    rc = cli_ask(&o->common, o->data, "POST", "/-/drives", pairs, &json, err);
    if (rc == 0) {
        print_warning((char *)json.data);
    }
    buf_free(&drives);
    buf_free(&json);
    return rc;
}

static bool is_action(const char *word)
{
    return strcmp(word, "drain") == 0 || strcmp(word, "resume") == 0 ||
           strcmp(word, "remove") == 0;
}

static int act_on(struct options *o, bool node, int rest, char **argv,
                  struct err *err)
{
    if (o->accept_loss && (strcmp(argv[1], "remove") != 0 || !o->force)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--accept-loss requires remove --force");
    }
    if (strcmp(argv[1], "list") == 0 && rest == 1) {
        return list(o, node, err);
    }
    if (is_action(argv[1]) && rest == 2) {
        return act(o, node, argv[1], argv[2], err);
    }
    if (!node && strcmp(argv[1], "label") == 0) {
        return rest >= 3 && argv[2][0] != '\0'
                   ? set_label(o, argv[2], argv + 3, rest - 2, err)
                   : err_set(err, ERR_BAD_INPUT,
                             "label: expected a label, and the ids of drives");
    }
    if (!node && strcmp(argv[1], "unlabel") == 0) {
        return rest >= 2 ? set_label(o, "", argv + 2, rest - 1, err)
                         : err_set(err, ERR_BAD_INPUT,
                                   "unlabel: expected the ids of drives");
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected list, or drain, resume or remove followed by %s",
                   node ? "a server's id or name" : "a drive's id");
}

static int act_on_node(void *options, int rest, char **argv, struct err *err)
{
    return act_on(options, true, rest, argv, err);
}

static int act_on_drive(void *options, int rest, char **argv, struct err *err)
{
    return act_on(options, false, rest, argv, err);
}

static int run_node(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_node, &o, argc, argv, 1, 2, act_on_node);
}

static int run_drive(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_drive, &o, argc, argv, 1, INT_MAX, act_on_drive);
}

const struct cli_command cli_node = {
    "node",
    "list|drain|resume|remove [options] [SERVER]",
    "list, drain and remove the servers of a cluster",
    "list shows the servers of the cluster. drain moves all data off a server, "
    "and resume cancels that. remove permanently removes a server that is "
    "empty or, with --force, lost. Name a server by its id or its name. To add "
    "a server, use godwit server --join.",
    table,
    run_node,
};

const struct cli_command cli_drive = {
    "drive",
    "list | drain DRIVE | resume DRIVE | remove DRIVE | label LABEL DRIVE... | "
    "unlabel DRIVE...",
    "list, label, drain and remove drives",
    "list shows the drives of all servers. drain moves all data off a drive, "
    "and resume cancels that. remove permanently removes a drive that is empty "
    "or, with --force, lost. To add a drive, restart its server with one more "
    "--drive.\n\n"
    "label gives drives a label such as hdd, and unlabel removes it. Both work "
    "on a single server too, and godwit status shows the labels. A storage "
    "class can reserve the drives of a label (godwit class add --drives). "
    "After that, a drive's data is moved whenever the drive gains or loses the "
    "label.",
    table,
    run_drive,
};
