#include "edge-agent/sync/policy_handover.h"

#include <stdlib.h>
#include <string.h>

#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/sync/orders.h"
#include "fleet/ended.h"
#include "fleet/former_policy.h"

struct policy_handover {
    struct device_id former;
    char *policy; /* that was in force */
};

struct policy_handover *policy_handover_new(const char *data)
{
    struct policy_handover *h = mem_alloc(sizeof *h);
    char *document;

    if (device_id_load(data, &h->former, NULL) != 0) {
        free(h);
        return NULL;
    }
    document = orders_stored_document(data, &h->former);
    h->policy = former_policy_in_force(document);
    free(document);
    return h;
}

void policy_handover_free(struct policy_handover *h)
{
    if (h != NULL) {
        device_id_free(&h->former);
        free(h->policy);
        free(h);
    }
}

static void copy_member(struct json_writer *w, const struct json_tree *from,
                        const char *name)
{
    const struct json_node *n = json_at(json_tree_root(from), name);

    if (n != NULL) {
        buf_append(json_write_value(w, name), n->raw, n->raw_len);
    }
}

void policy_handover_ask(const struct policy_handover *h, struct json_writer *w)
{
    struct json_tree *policy = h != NULL ? device_id_parse(h->policy) : NULL;
    const struct json_node *redact = json_at(json_tree_root(policy), "redact");

    if (redact != NULL && redact->count > 0) {
        struct json_tree *settings =
            device_id_parse((const char *)h->former.settings.data);

        json_write_object(w, FORMER_POLICY);
        json_write_text(w, "ca", (const char *)h->former.ca.data);
        copy_member(w, settings, "bucket");
        copy_member(w, policy, "redact");
        copy_member(w, policy, "keep");
        json_write_end(w);
        json_tree_free(settings);
    }
    json_tree_free(policy);
}

/* The log cuts long lines, so each field gets its own. */
static void warn_of_field(const struct json_node *field, const char *device,
                          const char *after, bool has_policy)
{
    struct buf before = {0}, unused = {0};
    struct json_writer w = json_write_start(&before);
    struct ended ended = {.fields = NULL};
    bool lasts = !has_policy && strcmp(field->name, "keep") == 0;
    char *text;

    buf_append(json_write_value(&w, field->name), field->raw, field->raw_len);
    json_write_finish(&w);
    ended_compare(&ended, device, (const char *)before.data, after);
    text = ended_text(&ended);
    if (text != NULL) {
        log_line(LOG_WARN,
                 lasts
                     ? "the keep rules last only until this store gives the "
                       "device a policy; set them there with godwit edge policy"
                     : "the new enrolment lacks a setting of the device's "
                       "policy; set it with godwit edge policy",
                 "setting", text, NULL);
    }
    w = json_write_start(&unused);
    ended_finish(&ended, &w);
    buf_free(&unused);
    buf_free(&before);
    free(text);
}

void policy_handover_warn(const struct policy_handover *h,
                          const struct device_id *next)
{
    struct json_tree *settings, *before;
    const char *document;
    char *after;

    if (h == NULL) {
        return;
    }
    settings = device_id_parse((const char *)next->settings.data);
    document = json_text_or(json_tree_root(settings), "policy.document", "");
    after = former_policy_in_force(document);
    before = device_id_parse(h->policy);
    for (const struct json_node *field =
             before != NULL ? json_tree_root(before)->first : NULL;
         field != NULL; field = field->next) {
        warn_of_field(field, next->device, after, *document != '\0');
    }
    json_tree_free(before);
    json_tree_free(settings);
    free(after);
}

void policy_handover_end(const struct policy_handover *h, const char *data,
                         const struct device_id *next)
{
    if (h != NULL && strcmp((const char *)h->former.ca.data,
                            (const char *)next->ca.data) != 0) {
        orders_remove_saved(data);
    }
}
