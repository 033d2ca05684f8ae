#include "gateway/http/s3_router.h"

#include <ctype.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "base/names.h"
#include "base/settings/config.h"
#include "gateway/http/request.h"

#define NAMES(a) (sizeof(a) / sizeof(a)[0])
#define UNKNOWN "this sub-resource is not implemented"
#define AMZ "x-amz-"

enum level { SERVICE, BUCKET, KEY, NOWHERE };

/* Sub-resources that some operation of ours answers. */
static const char *const known[] = {
    "annotation",
    "uploadId",
    "uploads",
    "delete",
    "attributes",
    "location",
    "acl",
    "policy",
    "lifecycle",
    "cors",
    "tagging",
    "website",
    "replication",
    "encryption",
    "object-lock",
    "logging",
    "accelerate",
    "notification",
    "requestPayment",
    "versioning",
    "list-type",
    "versions",
    "retention",
    "legal-hold",
    "restore",
    "policyStatus",
    "publicAccessBlock",
    "ownershipControls",
    "analytics",
    "intelligent-tiering",
    "inventory",
    "metrics",
    "abac",
    "godwit-replica",
    "godwit-reseal",
};

/* What S3 or MinIO has beside, with the sentence that refuses it. */
#define ABSENT(X)                 \
    X("append")                   \
    X("default-storage-class")    \
    X("metadataAnnotationTable")  \
    X("metadataConfiguration")    \
    X("metadataInventoryTable")   \
    X("metadataJournalTable")     \
    X("metadataTable")            \
    X("renameObject")             \
    X("replication-check")        \
    X("replication-metrics")      \
    X("replication-reset-status") \
    X("select")                   \
    X("session")                  \
    X("torrent")

static const struct {
    const char *name;
    const char *why;
} absent[] = {
#define X(name) {name, "?" name " is not implemented"},
    ABSENT(X)
#undef X
};

#define ON_SERVICE(method) #method, SERVICE, NULL
#define ON_BUCKET(method, sub) #method, BUCKET, sub
#define ON_KEY(method, sub) #method, KEY, sub
#define UNROUTED NULL, NOWHERE, NULL
#define ROW(op, body, handler, route, ...) {route, S3_OP_##op},

/* The first row that fits is the operation. */
static const struct route {
    const char *method;
    enum level level;
    const char *sub; /* NULL: none */
    enum s3_op op;
} routes[] = {
    {"GET", BUCKET, "analytics", S3_OP_GetBucketAbsent},
    {"DELETE", BUCKET, "analytics", S3_OP_DeleteBucketAbsent},
    {"GET", BUCKET, "intelligent-tiering", S3_OP_GetBucketAbsent},
    {"DELETE", BUCKET, "intelligent-tiering", S3_OP_DeleteBucketAbsent},
    {"GET", BUCKET, "metrics", S3_OP_GetBucketAbsent},
    {"GET", BUCKET, "abac", S3_OP_GetBucketAbsent},
    {"DELETE", BUCKET, "metrics", S3_OP_DeleteBucketAbsent},
    S3_OPS_TABLE(ROW)};

/* Sub-resources that S3 has only by the methods of our own routes: another
 * method is a mistake, not something that is missing here. */
static const char *const complete[] = {
    "uploadId",    "uploads",    "delete",   "attributes", "location",
    "list-type",   "versioning", "versions", "retention",  "legal-hold",
    "object-lock", "restore",    NULL};

/* Arguments of operations that have no name in the query. Clients also send
 * them empty. */
static const char *const object_arguments[] = {
    "versionId",          "uploadId",      "partNumber", "max-parts",
    "part-number-marker", "encoding-type", NULL};

const char *s3_subresource(size_t i)
{
    if (i < NAMES(known)) {
        return known[i];
    }
    i -= NAMES(known);
    return i < NAMES(absent) ? absent[i].name : NULL;
}

static const char *find_param(const struct s3_route_input *in, const char *name)
{
    for (size_t i = 0; i < in->param_count; i++) {
        if (strcmp(in->params[i].name, name) == 0) {
            return in->params[i].value;
        }
    }
    return NULL;
}

static enum s3_op refuse(enum s3_error *refusal, const char **why,
                         enum s3_error e, const char *text)
{
    *refusal = e;
    *why = text;
    return S3_OP_NONE;
}

static enum s3_op refuse_sub(const char *sub, enum s3_error *refusal,
                             const char **why)
{
    if (names_have(complete, sub)) {
        return refuse(refusal, why, S3_MethodNotAllowed, NULL);
    }
    return refuse(refusal, why, S3_NotImplemented,
                  "this operation on the sub-resource is not implemented");
}

/* A part is a part only with both parameters; and what was meant as a part
 * must never become the object. */
static enum s3_op judge_put(const struct s3_route_input *in, enum s3_op op,
                            enum s3_error *refusal, const char **why)
{
    const char *number = find_param(in, "partNumber");

    if (op == S3_OP_UploadPart && (number == NULL || number[0] == '\0')) {
        return refuse(refusal, why, S3_InvalidArgument,
                      "partNumber must be given with uploadId");
    }
    if (op == S3_OP_PutObject && number != NULL) {
        return refuse(refusal, why, S3_InvalidArgument,
                      "uploadId must be given with partNumber");
    }
    if (in->has_copy_source) {
        return op == S3_OP_UploadPart ? S3_OP_UploadPartCopy : S3_OP_CopyObject;
    }
    return op;
}

/* S3 names each new operation by a parameter without a value. */
static bool is_operation_name(const struct request_param *p)
{
    return p->value[0] == '\0' && p->name[0] != '\0' &&
           !names_have(object_arguments, p->name) &&
           strncasecmp(p->name, AMZ, strlen(AMZ)) != 0;
}

static bool names_unknown_operation(const struct s3_route_input *in)
{
    for (size_t i = 0; i < in->param_count; i++) {
        if (is_operation_name(&in->params[i])) {
            return true;
        }
    }
    return false;
}

/* Returns true if the request fits @found, but seems meant for an operation
 * that is unknown here. Pages and probes add words such as ?nocache to what
 * they read, so a read is refused only for a name that S3 is known to have. A
 * write that is mistaken could destroy data. */
static bool means_other_operation(const struct s3_route_input *in,
                                  const struct route *found)
{
    if (found->op == S3_OP_ListParts) {
        const char *get_part = find_param(in, "part");
        return get_part != NULL && get_part[0] == '\0';
    }
    if (found->op == S3_OP_ListObjectAnnotations) {
        return find_param(in, "annotationName") != NULL;
    }
    if (names_have(STRINGS("GET", "HEAD"), in->method)) {
        return false;
    }
    /* Any operation on an upload has its uploadId. */
    return (found->sub == NULL || strcmp(found->sub, "uploadId") == 0) &&
           names_unknown_operation(in);
}

/* Some SDKs name the operation in the parameter x-id. */
static bool is_for_object(const struct s3_route_input *in)
{
    const char *name = find_param(in, "x-id");
    const char *version = find_param(in, "versionId");

    if (name != NULL &&
        names_have(STRINGS("GetObject", "PutObject", "DeleteObject"), name)) {
        return true;
    }
    return in->has_copy_source || (version != NULL && version[0] != '\0');
}

/* Returns true if the path is too short for what the request asks. That
 * happens when a client names the bucket in a host that is unknown here. */
static bool path_is_short(const struct s3_route_input *in,
                          const struct route *found)
{
    const char *sub;

    if (found->level != SERVICE) {
        return found->level == BUCKET && found->sub == NULL &&
               is_for_object(in);
    }
    for (size_t i = 0; (sub = s3_subresource(i)) != NULL; i++) {
        if (find_param(in, sub) != NULL) {
            return true;
        }
    }
    return false;
}

/* These parameters are Godwit's own, and mean nothing to other stores. */
static enum s3_op own_listing(const struct s3_route_input *in)
{
    static const struct {
        const char *param;
        enum s3_op op;
    } rows[] = {{"query", S3_OP_FindObjects},
                {"calendar", S3_OP_Calendar},
                {"arrivals", S3_OP_ListArrivals},
                {"live", S3_OP_GetLivePieces}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (find_param(in, rows[i].param) != nullptr) {
            return rows[i].op;
        }
    }
    return S3_OP_ListObjects;
}

static enum s3_op judge(const struct s3_route_input *in,
                        const struct route *found, enum s3_error *refusal,
                        const char **why)
{
    if (means_other_operation(in, found)) {
        return refuse(refusal, why, S3_NotImplemented, UNKNOWN);
    }
    if (path_is_short(in, found)) {
        return refuse(refusal, why, S3_InvalidRequest, S3_ROUTE_SHORT_PATH);
    }
    switch (found->op) {
        case S3_OP_PutObject:
        case S3_OP_UploadPart:
            return judge_put(in, found->op, refusal, why);
        case S3_OP_ListObjects:
            return own_listing(in);
        case S3_OP_GetBucketInventoryConfiguration:
            return find_param(in, "id") != NULL
                       ? found->op
                       : S3_OP_ListBucketInventoryConfigurations;
        case S3_OP_ListObjectsV2:
            if (strcmp(find_param(in, "list-type"), "2") != 0) {
                return refuse(refusal, why, S3_InvalidArgument,
                              "list-type must be 2");
            }
            return found->op;
        default:
            return found->op;
    }
}

enum s3_op s3_route(const struct s3_route_input *in, enum s3_error *refusal,
                    const char **why)
{
    enum level level = in->has_key ? KEY : in->has_bucket ? BUCKET : SERVICE;
    bool may_have_sub = level != SERVICE && in->param_count > 0;
    const char *sub = NULL;

    if (!names_have(STRINGS("GET", "HEAD", "PUT", "POST", "DELETE"),
                    in->method)) {
        return refuse(refusal, why, S3_MethodNotAllowed, NULL);
    }
    for (size_t i = 0; i < NAMES(absent) && may_have_sub; i++) {
        if (find_param(in, absent[i].name) != NULL) {
            return refuse(refusal, why, S3_NotImplemented, absent[i].why);
        }
    }
    for (size_t i = 0; i < NAMES(known) && may_have_sub; i++) {
        if (sub == NULL && find_param(in, known[i]) != NULL) {
            sub = known[i];
        }
    }
    for (size_t i = 0; i < NAMES(routes); i++) {
        const struct route *row = &routes[i];
        bool same_sub = row->sub == NULL
                            ? sub == NULL
                            : sub != NULL && strcmp(row->sub, sub) == 0;
        if (row->level == level && same_sub &&
            strcmp(row->method, in->method) == 0) {
            return judge(in, row, refusal, why);
        }
    }
    if (sub != NULL) {
        return refuse_sub(sub, refusal, why);
    }
    if (may_have_sub && names_unknown_operation(in)) {
        return refuse(refusal, why, S3_NotImplemented, UNKNOWN);
    }
    return refuse(refusal, why, S3_MethodNotAllowed, NULL);
}

const char *s3_route_absent_service(const char *authorization)
{
    if (authorization == NULL) {
        return NULL;
    }
    if (strstr(authorization, "/s3express/aws4_request") != NULL) {
        return "directory buckets are not implemented";
    }
    if (strstr(authorization, "/s3-object-lambda/aws4_request") != NULL) {
        return "S3 Object Lambda is not implemented";
    }
    return NULL;
}

/* ---- names ---- */

/* Returns the length of a host's name without its port, and without the final
 * dot of a fully qualified name. */
static size_t name_length(const char *host)
{
    size_t len = strcspn(host, ":");

    return len > 0 && host[len - 1] == '.' ? len - 1 : len;
}

const char *s3_domain_name(const char *option, size_t *len)
{
    const char *name = option + (option[0] == '.'); /* as for nginx */

    *len = name_length(name);
    return name;
}

/* Is the host @domain, or below it? Gives how many bytes of its name stand in
 * front of the dot. */
static bool is_within(const char *host, const char *domain, size_t *front)
{
    size_t len = name_length(host), domain_len;

    domain = s3_domain_name(domain, &domain_len);
    if (domain_len == 0 || len < domain_len ||
        strncasecmp(host + len - domain_len, domain, domain_len) != 0) {
        return false;
    }
    len -= domain_len;
    if (len > 0 && (len == 1 || host[len - 1] != '.')) {
        return false;
    }
    *front = len > 0 ? len - 1 : 0;
    return true;
}

static bool copy_name(const char *host, size_t len,
                      char bucket[META_BUCKET_MAX + 1])
{
    if (len == 0 || len > META_BUCKET_MAX) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        bucket[i] = (char)tolower((unsigned char)host[i]);
    }
    bucket[len] = '\0';
    return true;
}

bool s3_host_bucket(const char *host, const char *domain,
                    char bucket[META_BUCKET_MAX + 1])
{
    size_t front;

    return is_within(host, domain, &front) && copy_name(host, front, bucket);
}

bool s3_host_website(const char *host, const struct config_list *names,
                     const char *domain, char bucket[META_BUCKET_MAX + 1])
{
    size_t least = SIZE_MAX, front;
    const char *name = NULL;

    if (is_within(host, domain, &front)) {
        least = front;
    }
    for (size_t i = 0; i < names->count; i++) {
        if (is_within(host, names->items[i], &front) && front < least) {
            least = front;
            name = names->items[i];
        }
    }
    if (name == NULL) {
        return false;
    }
    if (!copy_name(host, least > 0 ? least : name_length(host), bucket)) {
        bucket[0] = '\0';
    }
    return true;
}
