/* Inline policies in MinIO's admin API, which knows only policies with a name
 * in the whole store.
 *
 * The console, `godwit apply` and a migration give inline policies. So that mc
 * shows all rights, each gets the name inline:KIND/HOLDER/NAME. No managed
 * policy can have a colon in its name.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/minio/minio_call.h"

#define INLINE "inline:"

size_t minio_policy_count(const struct iam_record *record)
{
    return record->attached.count + record->policies.count;
}

char *minio_policy_name(const struct iam_sort *kind, const char *holder,
                        const struct iam_record *record, size_t i)
{
    CHECK(i < minio_policy_count(record));
    if (i < record->attached.count) {
        return mem_strdup(minio_attached(record, i));
    }
    return mem_printf(
        INLINE "%s/%s/%s", kind->type, holder,
        record->policies.entries[i - record->attached.count].name);
}

bool minio_is_inline(const char *name)
{
    return text_starts(name, INLINE);
}

const char *minio_inline_of(const struct iam_sort *kind, const char *holder,
                            const char *name)
{
    char *start = mem_printf(INLINE "%s/%s/", kind->type, holder);
    const char *rest = text_starts(name, start) ? name + strlen(start) : NULL;

    free(start);
    return rest;
}

/* Leaves *@document as it is if the @kind @holder has no policy @name. */
static int read_from(struct minio_call *c, const struct iam_sort *kind,
                     const char *holder, const char *name, char **document,
                     struct err *err)
{
    const char *within = minio_inline_of(kind, holder, name), *text;
    char row[META_USER_MAX + 1];
    struct meta_user found;
    struct iam_record record;
    int rc;

    if (within == NULL || identities_row(kind, "", holder, row, NULL) != 0) {
        return 0;
    }
    rc = identities_read(c->r, kind, row, &found, &record, err);
    text = rc == 0 ? iam_list_find(&record.policies, within) : NULL;
    if (text != NULL) {
        *document = mem_strdup(text);
    }
    meta_user_free(&found);
    iam_record_free(&record);
    return rc;
}

int minio_inline_read(struct minio_call *c, const char *name, char **document,
                      struct err *err)
{
    const char *slash = strchr(name, '/');
    const char *start = slash != NULL ? slash + 1 : "";
    char *holder = mem_strndup(start, strcspn(start, "/"));
    int rc;

    *document = NULL;
    rc = read_from(c, &iam_users, holder, name, document, err);
    if (rc == 0) {
        rc = read_from(c, &iam_groups, holder, name, document, err);
    }
    free(holder);
    if (rc == 0 && *document == NULL) {
        return err_set(err, ERR_NOT_FOUND, "%.256s: there is no such policy",
                       name);
    }
    return rc;
}
