#include "store/identity/ready_policies.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "policy/iam_record.h"

#define ALLOW(actions)                                                  \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\"," \
    "\"Action\":[" actions "],\"Resource\":\"*\"}]}"

static const struct {
    const char *name, *document;
} ready[] = {
    {"consoleAdmin", ALLOW("\"*\"")},
    {"diagnostics", ALLOW("\"godwit:Status\",\"godwit:AdminExplain\"")},
    {"readonly", ALLOW("\"s3:Get*\",\"s3:List*\"")},
    {"readwrite", ALLOW("\"s3:*\"")},
    {"writeonly", ALLOW("\"s3:PutObject\",\"s3:AbortMultipartUpload\","
                        "\"s3:ListMultipartUploadParts\"")},
};
#define COUNT (sizeof ready / sizeof ready[0])

const char *ready_policies_name(size_t i)
{
    return i < COUNT ? ready[i].name : NULL;
}

const char *ready_policies_find(const char *name)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (strcmp(name, ready[i].name) == 0) {
            return ready[i].document;
        }
    }
    return NULL;
}

const char *ready_policies_built_in(const char *name)
{
    char *arn = mem_printf("arn:aws:iam::aws:policy/%s", name);
    const char *text = iam_managed_policy(arn);

    free(arn);
    return text != NULL ? text : ready_policies_find(name);
}
