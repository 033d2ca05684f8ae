/* live_pattern.h: the parameter "pattern" of a follower's requests.
 *
 * It only narrows the parameter "prefix", by which the request is authorized.
 *
 * Threads: the request's.
 */
#ifndef GODWIT_GATEWAY_LIVE_PATTERN_H
#define GODWIT_GATEWAY_LIVE_PATTERN_H

#include "base/err.h"
#include "base/s3/key_scope.h"
#include "gateway/http/request.h"

/* Returns false after an error reply. */
[[nodiscard]] static inline bool live_pattern_validate(struct request *r)
{
    const char *pattern = request_param(r, "pattern");
    struct err why = {};

    return pattern == nullptr || key_pattern_validate(pattern, &why) == 0 ||
           reply_refuse(r, S3_InvalidArgument, "pattern: %s", why.text);
}

#endif
