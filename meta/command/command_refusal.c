#include "meta/command/command_refusal.h"

#include "base/check.h"
#include "base/err.h"
#include "meta/command/command_decode.h"

void command_refusal_explain(const void *command, size_t len, int status,
                             uint64_t body, struct err *err)
{
    struct command c;

    CHECK(status != 0);
    err_set(err, status, "%s", err_text(status));
    if (status != ERR_LIMIT || command_decode(command, len, &c, NULL) != 0) {
        return;
    }
    if (c.type == COMMAND_GROUP_MEMBER) {
        err_set(err, status, "a user can be in at most %d groups",
                META_GROUPS_OF_USER_MAX);
    } else if (body == COMMAND_REFUSED_TOKENS_MAX) {
        err_set(err, status, "%s: the limit is %d", command_refusal_text(body),
                META_TOKENS_MAX);
    } else if (body == COMMAND_REFUSED_SERVERS_MAX) {
        err_set(err, status, "%s: the limit is %d", command_refusal_text(body),
                META_SERVERS_MAX);
    } else if (body == COMMAND_REFUSED_ZONES_MAX) {
        err_set(err, status, "%s: the limit is %u", command_refusal_text(body),
                META_ZONE_ID_MAX);
    } else if (body == COMMAND_REFUSED_DRIVES_MAX) {
        err_set(err, status, "%s: the limit is %d for a server, and %d in all",
                command_refusal_text(body), META_SERVER_DRIVES_MAX,
                META_DRIVES_MAX);
    }
}
