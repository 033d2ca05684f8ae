/* What the routes of this room take (gateway/http/admin_row.h). */
#include "fleet/keep_orders.h"
#include "fleet/periods.h"
#include "fleet/rollout.h"
#include "gateway/http/admin_row.h"

/* clang-format off */

constexpr uint64_t PAGE_MAX = 1000; /* an answer then has at most 4 MB */
constexpr uint64_t FETCHES_PAGE = 100;
/* That is more devices than one catalogue is meant to hold. */
constexpr uint64_t CODE_USES_MAX = 1'000'000;
constexpr uint64_t HOUR_MS = 3'600'000;

#define NAME IN_REQUIRED("name", "")
#define DRY_RUN                                                              \
    "Change nothing. The answer has the warning, and as its member policy " \
    "what the device would follow"
#define CODE_EXPIRES                                         \
    IN_NUMBER("expires_ms", "How long the code is valid", 1, \
              365 * 24 * HOUR_MS, .otherwise = HOUR_MS)

#define TOLERATE                                                              \
    IN_NUMBER("tolerate",                                                     \
              "The rollout halts if a higher percentage of the devices that " \
              "it has reached fail or fall silent",                           \
              0, 100, .otherwise = ROLLOUT_TOLERATE, .with = "share")

/* The members of gateway/edge/device_terms.h. */
#define TERMS(...)                                                             \
    IN_TEXT("bucket", "", __VA_ARGS__),                                        \
        IN_TEXT("prefix",                                                      \
                "A device without one has the whole bucket. Unless that has "  \
                "versioning, no two living devices' may overlap. A group's "   \
                "must not be empty, and each device gets PREFIX/NAME/",        \
                __VA_ARGS__),                                                  \
        IN_TEXT("seal", "end-to-end, age or cluster", __VA_ARGS__),            \
        IN_BOOLEAN("names",                                                    \
                   "Seal the names of objects. The prefix must then be "       \
                   "sealed, and a group's must end in /",                      \
                   __VA_ARGS__),                                               \
        IN_BOOLEAN("read", "", __VA_ARGS__),                                   \
        IN_BOOLEAN("write_only",                                               \
                   "Allow no deletions. The bucket needs versioning",          \
                   __VA_ARGS__),                                               \
        IN_TEXT(                                                               \
            "recipients",                                                      \
            "One to seven public keys of age, but none with the seal cluster", \
            .is_list = true, __VA_ARGS__)
#define MERGE                                                              \
    IN_OBJECT(                                                             \
        "merge",                                                           \
        "Instead of the settings: a JSON Merge Patch of the present ones", \
        MEMBERS(TERMS(.nullable = true)))

/* ---- devices ---- */

ADMIN_INPUTS(AdminDevices,
    PARAMS(
        IN_TEXT("name", "Only this one", .without = "after"),
        IN_BOOLEAN("removal", "Give the notices that removing it would",
            .with = "name"),
        IN_TEXT("group", "Only the devices of this group"),
        IN_TEXT("after", ""),
        IN_NUMBER("max", "", 1, PAGE_MAX, .otherwise = PAGE_MAX)));

ADMIN_INPUTS(AdminDevicePut,
    PARAMS(IN_BOOLEAN("new", "Refuse a name that exists, with 412")),
    MEMBERS(
        NAME,
        IN_TEXT("group", "Without a bucket, the group's defaults apply"),
        IN_TEXT("sealed_prefix",
            "With the defaults of a group that seals names: the group's "
            "prefix, the device's sealed name and /"),
        CODE_EXPIRES,
        TERMS(),
        MERGE));

ADMIN_INPUTS(AdminDeviceRevoke, PARAMS(NAME));
ADMIN_INPUTS(AdminDeviceRemove, PARAMS(NAME));
ADMIN_INPUTS(AdminDeviceMetrics);

ADMIN_INPUTS(AdminDeviceApprove,
    PARAMS(
        NAME,
        IN_TEXT("fingerprint",
            "That of the machine. It is required if several wait")));

ADMIN_INPUTS(AdminDeviceMove,
    PARAMS(
        NAME,
        IN_TEXT("group", "Without one, the device leaves its group"),
        IN_BOOLEAN("dry-run", DRY_RUN)));

ADMIN_INPUTS(AdminDeviceHandover,
    MEMBERS(
        NAME,
        IN_REQUIRED("group", "The new owner's"),
        IN_REQUIRED("order", "The document of docs/internals/WIRE.md"),
        IN_REQUIRED("signature", "Of the order, in hexadecimal")));

ADMIN_INPUTS(AdminDevicePolicy,
    PARAMS(
        IN_TEXT("name", "Give one of name, group and all"),
        IN_TEXT("group", ""),
        IN_BOOLEAN("all", "", .needs_value = true),
        IN_BOOLEAN("dry-run", DRY_RUN, .with = "name"),
        IN_NUMBER("share",
            "Roll the policy out to this percentage of the group. With an "
            "empty patch it is the present one, which 0 withdraws", 0, 100,
            .with = "group"),
        TOLERATE),
    .document =
        "The whole policy, or {\"merge\": PATCH} with a JSON Merge Patch "
        "(RFC 7396) of it");

/* ---- fetches ---- */

ADMIN_INPUTS(AdminFetch,
    MEMBERS(
        IN_TEXT("device", "Give one of device and group"),
        IN_TEXT("group", ""),
        IN_NUMBER("since_ms", "", 0, PERIODS_TIME_MAX, .required = true),
        IN_NUMBER("until_ms", "", 0, PERIODS_TIME_MAX, .required = true),
        IN_TEXT("prefix",
            "It follows the device's own. With sealed names, it must be that "
            "of a keep rule", .max = KEEP_PREFIX_MAX),
        IN_BOOLEAN("urgent", "Ignore budgets, hours and metered links"),
        IN_BOOLEAN("uncertain",
            "Also take objects with an unknown or unconfirmed date that may "
            "belong to the period"),
        IN_BOOLEAN("again", "Also send objects that were delivered before")));

ADMIN_INPUTS(AdminFetches,
    PARAMS(
        IN_TEXT("id", "Show this one; after and max then apply to its devices",
            .without = "device group"),
        IN_TEXT("device", "Those in which this device takes part"),
        IN_TEXT("group", ""),
        IN_TEXT("after", "The member next of the previous answer"),
        IN_NUMBER("max", "It may be 0 only with id", 0, PAGE_MAX,
            .otherwise = FETCHES_PAGE)));

ADMIN_INPUTS(AdminFetchCancel, PARAMS(IN_REQUIRED("id", "")));
ADMIN_INPUTS(AdminKept, PARAMS(NAME));

/* ---- groups ---- */

ADMIN_INPUTS(AdminDeviceGroups);
ADMIN_INPUTS(AdminDeviceGroupPut, MEMBERS(NAME, TERMS(), MERGE));
ADMIN_INPUTS(AdminDeviceGroupRemove, PARAMS(NAME));

ADMIN_INPUTS(AdminDeviceGroupCode,
    PARAMS(
        NAME,
        IN_NUMBER("limit", "How many devices it may enrol", 0, CODE_USES_MAX,
            .otherwise = 1),
        IN_BOOLEAN("names",
            "Must be true if the group seals names, to say that the caller "
            "appends their key to the code", .needs_value = true),
        CODE_EXPIRES));

ADMIN_INPUTS(AdminDeviceRollouts, PARAMS(NAME));
ADMIN_INPUTS(AdminDeviceUpdates, PARAMS(NAME));

ADMIN_INPUTS(AdminDeviceUpdatePut,
    PARAMS(
        NAME,
        IN_NUMBER("share",
            "Percent. 0 withdraws the offer for the release's processor, or "
            "without bucket and key all offers", 0, 100, .required = true),
        TOLERATE,
        IN_TEXT("bucket", ""),
        IN_TEXT("key", "")));

ADMIN_INPUTS(AdminDeviceParcels,
    PARAMS(
        NAME,
        IN_TEXT("device", "List only this device", .without = "after"),
        IN_TEXT("after", ""),
        IN_NUMBER("max", "", 0, PAGE_MAX, .otherwise = PAGE_MAX)));

ADMIN_INPUTS(AdminDeviceParcelPut,
    PARAMS(
        NAME,
        IN_NUMBER("share", "Percent", 0, 100, .required = true),
        TOLERATE,
        IN_TEXT("sha256",
            "Of the parcel. Without it, the newest offer is repeated"),
        IN_TEXT("bucket", "", .with = "sha256"),
        IN_TEXT("prefix",
            "It precedes the SHA-256 in the keys of the parcel and its files",
            .with = "sha256"),
        IN_TEXT("previous",
            "The SHA-256 that the newest parcel must have, or none")));
