/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/http/admin_row.h"

/* clang-format off */

ADMIN_INPUTS(AdminCatalogue,
    PARAMS(
        IN_BOOLEAN("unconfirmed",
            "Let the backup end the alarm backup-needed when it is "
            "confirmed, and not when it is sent"),
        IN_TEXT("confirm",
            "The header x-godwit-backup of an unconfirmed backup that is now "
            "safely stored; no backup is sent", .allows = "")));

ADMIN_INPUTS(AdminCatalogueShrink);
ADMIN_INPUTS(AdminRehearse);

ADMIN_INPUTS(AdminCatalogueResume,
    PARAMS(
        IN_BOOLEAN("force",
            "Give up small objects that have not been found again"),
        IN_BOOLEAN("drill",
            "Go on as a drill, which changes nothing outside itself",
            .without = "live"),
        IN_BOOLEAN("live", "End a drill")));

ADMIN_INPUTS(AdminFollow);

ADMIN_INPUTS(AdminFollowSet,
    PARAMS(
        IN_REQUIRED("remote",
            "The caller must be among its users or an administrator of "
            "remotes"),
        IN_REQUIRED("path", "BUCKET or BUCKET/PREFIX")));

ADMIN_INPUTS(AdminFollowStop);
