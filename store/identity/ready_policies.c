#include "store/identity/ready_policies.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "policy/iam_record.h"
#include "store/identity/minio_policy.h"

#define ALLOW_ON(resource, actions)                                     \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\"," \
    "\"Action\":[" actions "],\"Resource\":" resource "}]}"
#define ALLOW(actions) ALLOW_ON("\"*\"", actions)
#define IN_MINIO(actions) ALLOW_ON("[\"arn:aws:s3:::*\"]", actions)

/* MinIO's documents are what `mc admin policy info` shows for 2025-01-20. */
static const struct {
    const char *name, *document, *of_minio;
} ready[] = {
    {"consoleAdmin", ALLOW("\"*\""), nullptr},
    {"diagnostics", ALLOW("\"godwit:Status\",\"godwit:AdminExplain\""),
     IN_MINIO("\"admin:BandwidthMonitor\",\"admin:ConsoleLog\","
              "\"admin:OBDInfo\",\"admin:Profiling\",\"admin:Prometheus\","
              "\"admin:ServerInfo\",\"admin:ServerTrace\","
              "\"admin:TopLocksInfo\"")},
    {"readonly", ALLOW("\"s3:Get*\",\"s3:List*\""),
     IN_MINIO("\"s3:GetBucketLocation\",\"s3:GetObject\"")},
    {"readwrite", ALLOW("\"s3:*\""), IN_MINIO("\"s3:*\"")},
    {"writeonly",
     ALLOW("\"s3:PutObject\",\"s3:AbortMultipartUpload\","
           "\"s3:ListMultipartUploadParts\""),
     IN_MINIO("\"s3:PutObject\"")},
};
#define COUNT (sizeof ready / sizeof ready[0])

const char *ready_policies_name(size_t i)
{
    return i < COUNT ? ready[i].name : NULL;
}

static size_t index_of(const char *name)
{
    size_t i = 0;

    while (i < COUNT && strcmp(name, ready[i].name) != 0) {
        i++;
    }
    return i;
}

const char *ready_policies_of_minio(const char *name)
{
    const size_t i = index_of(name);

    return i < COUNT ? ready[i].of_minio : nullptr;
}

static struct buf translations[COUNT];

static void translate_all(void)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (ready[i].of_minio == nullptr) {
            continue;
        }
        struct json_tree *tree = json_tree_of(ready[i].of_minio);
        /* The documents are constants, and use nothing that is refused. */
        CHECK(minio_policy_rewrite(json_tree_root(tree), &translations[i],
                                   nullptr) == 0);
        json_tree_free(tree);
    }
}

const char *ready_policies_find_as(bool as_minio, const char *name)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const size_t i = index_of(name);

    if (i == COUNT) {
        return nullptr;
    }
    if (!as_minio || ready[i].of_minio == nullptr) {
        return ready[i].document;
    }
    pthread_once(&once, translate_all);
    return (const char *)translations[i].data;
}

const char *ready_policies_built_in_as(bool as_minio, const char *name)
{
    char *arn = mem_printf("arn:aws:iam::aws:policy/%s", name);
    const char *text = iam_managed_policy(arn);

    free(arn);
    return text != NULL ? text : ready_policies_find_as(as_minio, name);
}

const char *ready_policies_find(const char *name)
{
    return ready_policies_find_as(false, name);
}
