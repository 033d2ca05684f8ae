#include "gateway/http/minio_metrics.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/jwt.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_auth.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "store/identity/access.h"

#define BEARER "Bearer "
#define THEIRS "admin:Prometheus"
#define OURS "godwit:Metrics"

bool minio_metrics_is(const struct request *r)
{
    return dialect_is_minio(r) && !r->by_host &&
           names_have(STRINGS("GET", "HEAD"), r->method) &&
           (text_starts(r->path, "/minio/v2/metrics/") ||
            text_starts(r->path, "/minio/metrics/v3") ||
            strcmp(r->path, "/minio/prometheus/metrics") == 0);
}

/* MinIO signs its console's tokens with the same secrets, so the issuer says
 * what a token is for. */
static bool is_for_metrics(const struct json_node *claims, uint64_t now_ms)
{
    const struct json_node *expiry = json_at(claims, "exp");

    return json_is_text(claims, "iss", "prometheus") && expiry != nullptr &&
           expiry->kind == JSON_NUMBER &&
           strtod(expiry->text, nullptr) * 1000 > (double)now_ms;
}

static bool authenticate_bearer(struct request *r, const char *text)
{
    [[gnu::cleanup(jwt_free)]] struct jwt token = {};
    struct json_tree *tree = nullptr;
    struct err err = {{0}};

    if (jwt_read(text, &token, &err) != 0 ||
        json_tree_read(token.payload.data, token.payload.len, &tree, &err) !=
            0) {
        return reply_refuse(r, S3_AccessDenied, "the bearer token: %s",
                            err.text);
    }
    const struct json_node *claims = json_tree_root(tree);
    const bool good =
        is_for_metrics(claims, r->time_ms)
            ? s3_authenticate_token(r, json_text_or(claims, "sub", ""), &token)
            : reply_refuse(r, S3_AccessDenied,
                           "the bearer token has expired, or does not come "
                           "from `mc admin prometheus generate`");
    json_tree_free(tree);
    return good;
}

bool minio_metrics_admit(struct request *r)
{
    const char *given = request_header(r, "authorization");

    CHECK(dialect_is_minio(r)); /* otherwise the metrics are public */
    if (r->store->options->minio.has_public_metrics) {
        return true;
    }
    const bool is_bearer = given != nullptr && text_starts(given, BEARER);
    if (given != nullptr &&
        !(is_bearer ? authenticate_bearer(r, given + strlen(BEARER))
                    : s3_authenticate(r))) {
        return false;
    }
    if (r->user == nullptr) {
        return reply_refuse(
            r, S3_AccessDenied,
            "as in MinIO, the metrics need the token of `mc admin prometheus "
            "generate`, unless MINIO_PROMETHEUS_AUTH_TYPE is public");
    }
    if ((s3_may_administer(r, THEIRS) || s3_may_administer(r, OURS)) &&
        !s3_is_forbidden(r, THEIRS) && !s3_is_forbidden(r, OURS)) {
        return true;
    }
    return reply_refuse(r, S3_AccessDenied,
                        "User %.128s is not authorized to perform " THEIRS
                        " or " OURS,
                        r->user->arn);
}
