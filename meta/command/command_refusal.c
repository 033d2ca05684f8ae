#include "meta/command/command_refusal.h"

#include "base/check.h"
#include "base/err.h"
#include "meta/command/command_decode.h"

void command_refusal(const void *command, size_t len, int status,
                     struct err *err)
{
    struct command c;

    CHECK(status != 0);
    if (status == ERR_LIMIT && command_decode(command, len, &c, NULL) == 0 &&
        c.type == COMMAND_GROUP_MEMBER) {
        err_set(err, status, "a user can be in at most %d groups",
                META_GROUPS_OF_USER_MAX);
        return;
    }
    err_set(err, status, "%s", err_text(status));
}
