#include "gateway/admin/status/support_filter.h"

#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "store/options.h"

/* Each list has a space before and after each word. */

/* The paths of texts in /-/status. What an alarm says and what a job works on
 * are left out, because they quote keys, buckets and other stores' answers. */
static const char status_texts[] =
    " version unready ec drives.path drives.state drives.reason cluster.id"
    " cluster.servers.name cluster.servers.address cluster.servers.endpoint"
    " cluster.servers.zone cluster.servers.roles cluster.servers.version"
    " cluster.servers.state cluster.servers.catalogue cluster.drives.zone"
    " cluster.drives.label cluster.drives.state cluster.drives.reason"
    " cluster.drives.holds cluster.layout.survives labels.name jobs.name"
    " jobs.purpose jobs.runs_on jobs.state oldest_due.job"
    " oldest_due.waits_for redundancy.state redundancy.says"
    " redundancy.todo alarms.name alarms.title alarms.todo catalogue.no_room"
    " follow.state mirror.state mirror.why mirror.restores"
    " clock.says clock.todo checks.name"
    " checks.state checks.todo findings.name findings.severity findings.title"
    " findings.todo records.state records.key_source records.data_folder.disk"
    " records.drives.state records.drives.disk survives.says survives.title"
    " survives.summary survives.details ";

static const char setting_texts[] =
    " data listen admin-listen drive catalogue-mirror ec cluster advertise join"
    " peer zone name roles region domain tls tls-name trusted-proxy log-level ";

static const char metric_labels[] =
    " op outcome le drive job kind severity waits_for ";

static bool is_listed(const char *list, const char *word, size_t len)
{
    for (const char *p = list + 1; *p != '\0'; p += strcspn(p, " ") + 1) {
        if (strcspn(p, " ") == len && memcmp(p, word, len) == 0) {
            return true;
        }
    }
    return false;
}

static void put_if(struct json_writer *w, const char *name, const char *text,
                   bool allowed)
{
    json_write_text(w, name,
                    allowed || text[0] == '\0' ? text : SUPPORT_WITHHELD);
}

/* ---- status ---- */

/* The items of an array have the array's @path. */
static void put_node(struct json_writer *w, const char *name,
                     const struct json_node *n, struct buf *path)
{
    size_t len = path->len;

    if (n->kind == JSON_STRING) {
        put_if(w, name, n->text,
               is_listed(status_texts, (const char *)path->data, len));
    } else if (n->kind != JSON_OBJECT && n->kind != JSON_ARRAY) {
        json_write_raw(w, name, "%.*s", (int)n->raw_len, n->raw);
    } else if (w->depth == JSON_WRITE_DEPTH_MAX) {
        json_write_text(w, name, SUPPORT_WITHHELD);
    } else {
        (n->kind == JSON_OBJECT ? json_write_object : json_write_array)(w,
                                                                        name);
        for (const struct json_node *m = n->first; m != NULL; m = m->next) {
            if (m->name != NULL) {
                buf_printf(path, "%s%s", len > 0 ? "." : "", m->name);
            }
            put_node(w, m->name, m, path);
            path->len = len;
        }
        json_write_end(w);
    }
}

void support_filter_status(struct json_writer *w, const char *name,
                           const struct json_node *status)
{
    struct buf path = {0};

    put_node(w, name, status, &path);
    buf_free(&path);
}

/* ---- settings ---- */

static void put_setting(struct json_writer *w, const struct config_row *row,
                        const void *value)
{
    bool allowed = is_listed(setting_texts, row->key, strlen(row->key));

    if (row->type == CONFIG_BOOL) {
        json_write_bool(w, row->key, *(const bool *)value);
    } else if (row->type == CONFIG_STRING || row->type == CONFIG_NAMES) {
        const char *text = *(char *const *)value;
        put_if(w, row->key, text != NULL ? text : "", allowed);
    } else if (row->type == CONFIG_LIST) {
        const struct config_list *list = value;
        json_write_array(w, row->key);
        for (size_t i = 0; i < list->count; i++) {
            put_if(w, NULL, list->items[i], allowed);
        }
        json_write_end(w);
    } else {
        json_write_u64(w, row->key, *(const uint64_t *)value);
    }
}

void support_filter_settings(struct json_writer *w, const char *name,
                             const struct server_options *o)
{
    json_write_object(w, name);
    for (const struct config_row *row = server_table; row->key != NULL; row++) {
        put_setting(w, row, (const char *)o + row->offset);
    }
    json_write_end(w);
}

/* ---- metrics ---- */

/* No allowed label has a comma in its value. */
static bool has_allowed_labels(const char *line)
{
    const char *p = line + strcspn(line, "{\n");

    for (; *p == '{' || *p == ','; p += 1 + strcspn(p + 1, ",\n")) {
        if (!is_listed(metric_labels, p + 1, strcspn(p + 1, "=\n"))) {
            return false;
        }
    }
    return true;
}

void support_filter_metrics(const char *text, struct buf *out)
{
    buf_str(out, "");
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");
        len += text[len] == '\n';
        if (*text == '#' || has_allowed_labels(text)) {
            buf_append(out, text, len);
        }
        text += len;
    }
}
