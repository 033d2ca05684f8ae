#include "meta/command/command_refusal.h"

#include "base/check.h"
#include "base/err.h"
#include "meta/command/command_decode.h"

static const struct {
    enum command_type type;
    const char *holder;
    int max;
    const char *things;
} limits[] = {
    {COMMAND_GROUP_MEMBER, "a user can be in", META_GROUPS_OF_USER_MAX,
     "groups"},
    {COMMAND_CLASS_PUT, "a store can have", META_CLASSES_MAX,
     "storage classes"},
    {COMMAND_MASTER_KEY_PUT, "a store can have", META_MASTER_KEYS_MAX,
     "versions of master keys"},
};

void command_refusal(const void *command, size_t len, int status,
                     struct err *err)
{
    struct command c;

    CHECK(status != 0);
    err_set(err, status, "%s", err_text(status));
    if (status != ERR_LIMIT || command_decode(command, len, &c, NULL) != 0) {
        return;
    }
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        if (limits[i].type == c.type) {
            err_set(err, status, "%s at most %d %s", limits[i].holder,
                    limits[i].max, limits[i].things);
        }
    }
}
