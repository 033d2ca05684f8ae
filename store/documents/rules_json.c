#include "store/documents/rules_json.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json_tree.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "store/documents/s3_xml.h"

#define ELEMENT_NAME_MAX 64 /* the longest has 30 letters */

const struct rules_kind rules_json_lifecycle = {
    "lifecycle", "LifecycleConfiguration", "Rules", s3_lifecycle_judge};

static int write_value(const char *name, const struct json_node *n,
                       struct buf *out, struct err *err);

static int write_list(const char *plural, const struct json_node *list,
                      struct buf *out, struct err *err)
{
    char *name = mem_strndup(plural, strlen(plural) - strlen("s"));
    int rc = 0;

    for (const struct json_node *n = list->first; n != NULL && rc == 0;
         n = n->next) {
        rc = write_value(name, n, out, err);
    }
    free(name);
    return rc;
}

static int write_value(const char *name, const struct json_node *n,
                       struct buf *out, struct err *err)
{
    int rc = 0;

    if (!name_is_plain(name, "", ELEMENT_NAME_MAX)) {
        return err_set(err, ERR_BAD_INPUT, "%.64s: is not known here", name);
    }
    /* Without its filter, a rule would delete more than was meant. */
    if (n->kind == JSON_NULL ||
        (n->kind == JSON_ARRAY && !text_ends(name, "s"))) {
        return err_set(err, ERR_BAD_INPUT, "%s: cannot be null or a list",
                       name);
    }
    switch (n->kind) {
        case JSON_ARRAY:
            return write_list(name, n, out, err);
        case JSON_OBJECT:
            xml_open(out, name);
            for (const struct json_node *m = n->first; m != NULL && rc == 0;
                 m = m->next) {
                rc = write_value(m->name, m, out, err);
            }
            xml_close(out, name);
            return rc;
        case JSON_TRUE:
        case JSON_FALSE:
            xml_bool(out, name, n->kind == JSON_TRUE);
            return 0;
        default:
            xml_text(out, name, n->text);
            return 0;
    }
}

int rules_json_read(const struct rules_kind *kind, const struct json_node *n,
                    struct buf *out, struct err *err)
{
    const struct json_node *list = json_at(n, kind->list);
    enum s3_error refusal = S3_OK;
    struct err why = {{0}};
    struct buf xml = {0};
    int rc;

    if (list == NULL || list->kind != JSON_ARRAY || n->count != 1) {
        return err_set(err, ERR_BAD_INPUT, "must have only the list %s",
                       kind->list);
    }
    rc = write_value(kind->root, n, &xml, err);
    if (rc == 0 && list->count > 0) {
        refusal = kind->judge(xml.data, xml.len, out, &why);
    }
    buf_free(&xml);
    if (refusal != S3_OK) {
        return err_set(
            err, ERR_BAD_INPUT, "%s",
            why.text[0] != '\0' ? why.text : s3_error_message(refusal));
    }
    return rc;
}
