/* Drive labels: the member "labels" of /-/status, and POST /-/drives with the
 * action label. */
#include <stdlib.h>
#include <string.h>

#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "erasure/map_label.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/tables/registry/meta_cluster.h"
#include "store/open/labels.h"
#include "store/store.h"

/* ---- status ---- */

/* @r is empty on a single server, whose removed drives keep their labels. */
static bool is_removed(const struct meta_registry *r, uint16_t drive)
{
    const struct meta_drive *d = meta_registry_drive(r, drive);

    return d != NULL && (d->state == META_DRIVE_REMOVED ||
                         d->server_state == META_SERVER_REMOVED);
}

static int by_name(const void *a, const void *b)
{
    const struct map_label *x = a, *y = b;
    int order = strcmp(x->name, y->name);

    return order != 0 ? order : x->drive - y->drive;
}

void admin_labels_json(const struct map_list *maps,
                       const struct meta_registry *r, struct json_writer *w)
{
    struct map_label *all = mem_calloc(maps->label_count + 1, sizeof *all);
    size_t n = 0;

    for (size_t i = 0; i < maps->label_count; i++) {
        const struct map_label *l = &maps->labels[i];
        if (l->name[0] != '\0' && !is_removed(r, l->drive)) {
            all[n++] = *l;
        }
    }
    qsort(all, n, sizeof *all, by_name);
    json_write_array(w, "labels");
    for (size_t i = 0; i < n;) {
        const char *name = all[i].name;
        json_write_object(w, NULL);
        json_write_text(w, "name", name);
        json_write_bool(w, "reserved", map_label_is_reserved(maps, name));
        json_write_array(w, "drives");
        for (; i < n && strcmp(name, all[i].name) == 0; i++) {
            json_write_u64(w, NULL, all[i].drive);
        }
        json_write_end(w);
        json_write_end(w);
    }
    json_write_end(w);
    free(all);
}

/* ---- changing ---- */

#define DRIVES_IN_ENTRY 32

/* Parses ids that are separated by commas. The caller frees *@out, also after
 * an error. */
static int parse_ids(const char *text, uint16_t **out, size_t *count,
                     struct err *err)
{
    *out = mem_calloc(strlen(text) / 2 + 1, sizeof **out);
    do {
        size_t len = strcspn(text, ",");
        uint64_t id;
        if (!text_u64_n(text, len, &id) || id > META_DRIVE_ID_MAX) {
            return err_set(err, ERR_BAD_INPUT,
                           "drive: \"%.*s\" is not the id of a drive",
                           len < 40 ? (int)len : 40, text);
        }
        (*out)[(*count)++] = (uint16_t)id;
        text += len;
    } while (*text++ == ',');
    return 0;
}

/* One entry names a few drives only, because its detail has a limit. */
static void log_labels(struct request *r, const uint16_t *ids, size_t count,
                       const char *label)
{
    for (size_t first = 0; first < count; first += DRIVES_IN_ENTRY) {
        struct buf detail = {0};
        for (size_t i = first; i < count && i < first + DRIVES_IN_ENTRY; i++) {
            buf_printf(&detail, "%s%u", i == first ? "drive=" : ",", ids[i]);
        }
        buf_printf(&detail, " %s%s", label[0] != '\0' ? "label=" : "removed",
                   label);
        audit_change(r, "DRIVE_LABEL", (const char *)detail.data);
        buf_free(&detail);
    }
}

int admin_label_drives(struct request *r, struct err *err)
{
    char warning[LABELS_WARNING_MAX] = "";
    const char *drives = admin_param(r, "drive");
    const char *label = admin_param(r, "label");
    uint16_t *ids = NULL;
    size_t count = 0;
    int rc;

    if (label == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "label: this parameter is required; to remove a drive's "
                       "label, give an empty value");
    }
    rc = parse_ids(drives, &ids, &count, err);
    rc = rc == 0 ? labels_set(r->store, ids, count, label, warning, err) : rc;
    if (rc == 0) {
        log_labels(r, ids, count, label);
    }
    admin_warn(r, warning);
    free(ids);
    return rc;
}
