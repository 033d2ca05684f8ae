#include "policy/holder.h"

#include <string.h>

#include "policy/iam_record.h"

bool holder_shuts_out(const struct iam_record *group)
{
    const char *mark = iam_list_find(&group->about, IAM_DISABLED);

    return mark != NULL && strcmp(mark, HOLDER_BY_IMPORT) != 0;
}
