/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/admin/cluster/admin_jobs.h"
#include "gateway/http/admin_row.h"

/* clang-format off */

constexpr uint64_t HOUR_S = 3600;
constexpr uint64_t USES_MAX = 1000;

ADMIN_INPUTS(AdminExplain,
    PARAMS(
        IN_REQUIRED("bucket", ""),
        IN_REQUIRED("key", ""),
        IN_TEXT("version", "Its id; without it, the current version")));

static const struct admin_input of_lost[] = {
    IN_REQUIRED("bucket", ""),
    IN_TEXT("prefix", ""),
    IN_TEXT("key", "Go on behind this one"),
    IN_TEXT("version", "Of that key", .with = "key"),
    {}};
ADMIN_INPUTS(AdminLost, .params = of_lost);
ADMIN_INPUTS(AdminHeal, .params = of_lost);

ADMIN_INPUTS(AdminTokens);

ADMIN_INPUTS(AdminTokenCreate,
    PARAMS(
        IN_NUMBER("expires", "In seconds", 1, 365 * 24 * HOUR_S,
            .otherwise = HOUR_S),
        IN_NUMBER("uses", "", 1, USES_MAX, .otherwise = 1),
        IN_TEXT("note", "")));

ADMIN_INPUTS(AdminTokenRevoke, PARAMS(IN_REQUIRED("id", "")));

#define OF_REMOVAL                                                           \
    IN_BOOLEAN("force", "Treat it as lost for ever", .needs_value = true,    \
               .with = "action=remove"),                                     \
        IN_BOOLEAN("accept-loss", "Go on even if objects become unreadable", \
                   .needs_value = true, .with = "force")

ADMIN_INPUTS(AdminServer,
    PARAMS(
        IN_REQUIRED("server", "Its number or name"),
        IN_TEXT("action", "", .required = true,
            .words = "drain resume remove forecast"),
        OF_REMOVAL));

ADMIN_INPUTS(AdminDrive,
    PARAMS(
        IN_REQUIRED("drive", "An id; for label, also several with commas"),
        IN_TEXT("action", "", .required = true,
            .words = "drain resume remove forecast label"),
        IN_TEXT("label",
            "It works on a single server too. An empty one removes the label",
            .with = "action=label"),
        OF_REMOVAL));

ADMIN_INPUTS(AdminRebalance);

#define JOB_NAME IN_REQUIRED("name", "As jobs of /-/status has it")

ADMIN_INPUTS(AdminJob,
    PARAMS(
        JOB_NAME,
        IN_BOOLEAN("paused", "", .required = true, .needs_value = true)));

ADMIN_INPUTS(AdminJobRun,
    PARAMS(
        JOB_NAME,
        IN_BOOLEAN("wait",
            "Answer when the round has ended, or after ten seconds"),
        IN_NUMBER("request",
            "From an earlier answer, to ask about that round instead of "
            "starting another", 1, JOB_REQUEST_MAX)));

ADMIN_INPUTS(AdminClock);
ADMIN_INPUTS(AdminClockSetBack);
