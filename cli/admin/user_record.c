#include "cli/admin/user_record.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "policy/iam_record.h"

static void print_names(const char *label, const struct iam_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        cli_print_line(label, list->entries[i].name);
    }
}

static void print_setting(const struct iam_entry *e)
{
    bool is_tag = text_starts(e->name, IAM_TAG);

    if (strcmp(e->name, IAM_IMPORTED) == 0) {
        cli_print_line("imported from ",
                       e->text[0] != '\0' ? e->text : "MinIO");
        return;
    }
    /* The state has its own line, and an import's digest tells a reader
     * nothing. */
    if (strcmp(e->name, IAM_DISABLED) == 0 ||
        text_starts(e->name, IAM_IMPORTED)) {
        return;
    }
    fputs(is_tag ? "tag           " : "setting       ", stdout);
    cli_print_name(is_tag ? e->name + strlen(IAM_TAG) : e->name);
    cli_print_line("=", e->text);
}

static void print_record(const struct iam_record *r)
{
    cli_print_line("IAM id        ", r->id);
    cli_print_line("path          ", r->path);
    cli_print_line("state         ",
                   iam_record_is_disabled(r) ? "disabled" : "active");
    for (size_t i = 0; i < r->about.count; i++) {
        print_setting(&r->about.entries[i]);
    }
    print_names("inactive key  ", &r->inactive);
    print_names("attached      ", &r->attached);
    for (size_t i = 0; i < r->policies.count; i++) {
        cli_print_line("policy        ", r->policies.entries[i].name);
        puts(r->policies.entries[i].text);
    }
}

void user_record_print(const struct json_node *user)
{
    const char *policy = answer_text(user, "policy");
    struct iam_record record = {.path = ""};

    if (iam_record_read(policy, strlen(policy), &record, NULL) == 0) {
        answer_print_set(user, "ARN           {arn?}\n");
        print_record(&record);
    } else if (policy[0] != '\0') {
        puts(policy);
    }
    iam_record_free(&record);
}
