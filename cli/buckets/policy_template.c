#include "cli/buckets/policy_template.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "store/documents/s3_names.h"

#define ENCRYPT "\"privacy\": {\"sealing\": \"cluster\"}"

/* No template uses compliance mode, because that can never be taken back. */
static const struct {
    const char *name;
    const char *top;  /* further lines for the whole bucket */
    const char *rule; /* the members of the only rule, besides its name */
} templates[] = {
    {"records", "",
     "\"retention\": {\"minimum\": \"7y\", \"mode\": \"governance\"}"},
    {"expiring", "",
     "\"retention\": {\"maximum\": \"30d\", \"at_end\": \"erase\"},\n"
     "      " ENCRYPT},
    {"personal", "  \"subject\": \"person\",\n",
     "\"privacy\": {\"sealing\": \"cluster\", \"access_log\": \"all\"}"},
    {"encrypted", "", ENCRYPT},
};

int policy_template(const char *name, const char *bucket, struct buf *out,
                    struct err *err)
{
    const char *why;

    /* A valid name needs no escaping in JSON. */
    if (!s3_bucket_name_valid(bucket, &why)) {
        return err_set(err, ERR_BAD_INPUT, "%s: %s", bucket, why);
    }
    for (size_t i = 0; i < sizeof templates / sizeof templates[0]; i++) {
        if (strcmp(name, templates[i].name) == 0) {
            buf_printf(out,
                       "{\n"
                       "  \"version\": 1,\n"
                       "  \"bucket\": \"%s\",\n"
                       "%s"
                       "  \"rules\": [\n"
                       "    {\n"
                       "      \"name\": \"%s\",\n"
                       "      %s\n"
                       "    }\n"
                       "  ]\n"
                       "}\n",
                       bucket, templates[i].top, name, templates[i].rule);
            return 0;
        }
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "there is no template \"%s\": expected " POLICY_TEMPLATE_NAMES, name);
}
