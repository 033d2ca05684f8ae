#include "cli/devices/edge_waiting.h"

#include <stdio.h>

#include "cli/devices/edge_groups.h"
#include "cli/frame/answer.h"

bool edge_is_waiting(const struct json_node *device)
{
    ANSWER_EACH (machine, device, "waiting?") {
        if (!answer_bool(machine, "contested")) {
            return true;
        }
    }
    return false;
}

void edge_waiting_print_note(const struct json_node *device)
{
    if (edge_is_waiting(device)) {
        printf("  needs approval");
        fputs(answer_is(device, "state", "revoked") ? ", but was revoked" : "",
              stdout);
    } else if (answer_list(device, "waiting?")->count > 0) {
        printf("  another machine asks for its name");
    }
}

void edge_waiting_print(const struct json_node *device)
{
    ANSWER_EACH (machine, device, "waiting?") {
        answer_print(machine,
                     "waiting       since {since_ms:time}, fingerprint "
                     "{fingerprint}");
        answer_print_set(machine, " from {address?}");
        answer_print(machine, ", with the code of {code_group?|another group}");
        puts(answer_bool(machine, "contested")
                 ? "; the device has reported since, so this is another machine"
                 : "");
    }
}

static void print_approval(const struct json_node *json)
{
    answer_print(json,
                 "{name} is approved with the fingerprint {fingerprint}, and "
                 "enrols when it next asks. Its former key is refused.\n");
}

int edge_approve(const struct edge_options *o, const char *device,
                 struct err *err)
{
    return cli_show(&o->common, "POST", "/-/devices/approve",
                    STRINGS("name", device, "fingerprint", o->fingerprint),
                    print_approval, err);
}
