/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/http/admin_row.h"
#include "gateway/http/watches.h"

/* clang-format off */

constexpr uint64_t DAY_MS = 86'400'000;

ADMIN_INPUTS(Status,
    PARAMS(
        IN_TEXT("history",
            "Also ask all servers for the S3 traffic of this period",
            .words = "hour day week"),
        IN_RETIRED("shown")));

ADMIN_INPUTS(AdminTrace,
    PARAMS(
        IN_REQUIRED("watcher", "16 random hex digits"),
        IN_TEXT("bucket", "", .max = WATCH_TEXT_MAX),
        IN_TEXT("user", "", .max = WATCH_TEXT_MAX),
        IN_TEXT("status", "Statuses or their classes, such as 403,5xx",
            .max = WATCH_TEXT_MAX),
        IN_NUMBER("least_ms", "The shortest duration", 0, DAY_MS),
        IN_BOOLEAN("all", "Also the routes that need no signature")));

ADMIN_INPUTS(AdminSupport);
