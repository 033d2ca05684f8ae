/* Refuses a command, a site or a link that is too old (client/peer_release.h).
 */
#include <string.h>

#include "base/text.h"
#include "client/peer_release.h"
#include "gateway/http/request.h"
#include "gateway/serve/http_internal.h"
#include "meta/format.h"
#include "store/documents/replica_name.h"

/* Returns "" for any other client, such as an agent. */
static const char *release_of_caller(const struct request *r)
{
    const char *agent = request_header(r, "user-agent");

    return agent != nullptr && text_starts(agent, PEER_RELEASE_AGENT)
               ? agent + strlen(PEER_RELEASE_AGENT)
               : "";
}

static bool is_godwits_own(const struct request *r)
{
    return request_is_admin(r) ||
           request_header(r, REPLICA_HEADER) != nullptr ||
           request_header(r, REPLICA_LINK_HEADER) != nullptr;
}

bool http_caller_is_too_old(const struct request *r)
{
    return peer_release_is_too_old(release_of_caller(r)) && is_godwits_own(r);
}

/* Old releases take 400, 404 and 501 for a feature that this server lacks, and
 * go on without it. After a 503, a link keeps its changes and tries again. */
bool http_validate_release(struct request *r)
{
    return !http_caller_is_too_old(r) ||
           reply_refuse(
               r,
               request_is_admin(r) ? S3_PreconditionFailed
                                   : S3_ServiceUnavailable,
               "the request comes from release %.32s, " PEER_RELEASE_TOO_OLD
               " a server of release %s; upgrade the sender "
               "to " PEER_RELEASE_OLDEST " or later",
               release_of_caller(r), format_program());
}
