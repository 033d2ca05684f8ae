#include "meta/tables/objects/version_order.h"

#include "base/buf.h"
#include "base/check.h"
#include "meta/command/command.h"

static bool creates_version(int type)
{
    return type == COMMAND_OBJECT_PUT || type == COMMAND_OBJECT_COPY ||
           type == COMMAND_UPLOAD_COMPLETE || type == COMMAND_OBJECT_DELETE ||
           type == COMMAND_OBJECTS_DELETE;
}

void version_order_add_option(struct buf *command)
{
    CHECK(command->len > 0);
    if (creates_version(command->data[0])) {
        command_add_more(command, 0, &(struct command_more){.monotonic = true});
    }
}
