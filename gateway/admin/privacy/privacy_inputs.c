/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/admin/slice_inputs.h"
#include "gateway/http/admin_row.h"
#include "meta/tables/erasures/command_erase.h"

/* clang-format off */

constexpr uint64_t PAGE = 1000;
constexpr uint64_t AUDIT_PAGE_MAX = 5000;
constexpr uint64_t AUDIT_WORDS_BYTES_MAX = 2048; /* a bucket, a key and a user */
constexpr uint64_t NAMES_MAX = 1000; /* a dry run's counts cover the rest */

/* ---- the audit log ---- */

ADMIN_INPUTS(AdminAudit,
    PARAMS(
        IN_BOOLEAN("state", "Show the log's state instead of its lines"),
        IN_BOOLEAN("sign", "Sign the last entry first", .with = "state",
            .allows = "state"),
        IN_TEXT("account", "A name to look up", .with = "state",
            .allows = "state"),
        IN_NUMBER("verify",
            "Check one page on the way to the checkpoint with this number", 1,
            INT64_MAX, .with = "state"),
        IN_TEXT("resume", "That member of the previous answer",
            .with = "verify"),
        IN_BOOLEAN("rotated", "Accept up to 16 signing keys", .with = "verify"),
        IN_NUMBER("after", "Behind this number; without it, from the head on",
            0, INT64_MAX, .without = "state since"),
        IN_NUMBER("since",
            "From the last checkpoint before this time on, in milliseconds", 0,
            INT64_MAX, .without = "state"),
        IN_TEXT("containing",
            "Leave out the checkpoints, and the entries whose texts lack one of "
            "these words, whatever the case of A to Z. The first and the last "
            "entry of the page stay, so that the reader can go on from them",
            .max = AUDIT_WORDS_BYTES_MAX, .with = "after since"),
        IN_NUMBER("max", "The entries of a page", 1, AUDIT_PAGE_MAX,
            .otherwise = PAGE, .with = "verify !state")));

ADMIN_INPUTS(AdminAuditSet,
    PARAMS(
        IN_TEXT("level", "", .words = "none denied writes all"),
        IN_TEXT("keys", "", .words = "plain hashed"),
        IN_NUMBER("keep_ms", "0 means for ever", 0, INT64_MAX),
        IN_BOOLEAN("checkpoint", "Sign the last entry")));

/* ---- erasures ---- */

#define ERASURE(name, about, ...) \
    IN_NUMBER(name, about, 1, INT64_MAX, __VA_ARGS__)
#define BUCKET(...) IN_TEXT("bucket", "", .max = META_BUCKET_MAX, __VA_ARGS__)

ADMIN_INPUTS(AdminErasures,
    PARAMS(
        ERASURE("id", "Only this one", .without = "after max"),
        IN_TEXT("left",
            "Say what it has not reached. The value all scans the bucket",
            .words = "devices all", .with = "id"),
        IN_BOOLEAN("replicas",
            "If it is finished, ask the bucket's remotes, as for a receipt",
            .with = "id"),
        IN_NUMBER("after", "", 0, INT64_MAX),
        IN_NUMBER("max", "", 1, PAGE, .otherwise = PAGE)));

ADMIN_INPUTS(AdminErase,
    PARAMS(
        ERASURE("start",
            "The id of a finished erasure whose start_ms is not 0: remove its "
            "traces now", .allows = ""),
        BUCKET(),
        IN_TEXT("key", "", .max = META_KEY_MAX),
        IN_TEXT("version", "", .with = "key"),
        IN_BOOLEAN(META_ERASE_HIDE_OLDER, "Let no older version become current",
            .with = "version !key"),
        IN_TEXT("prefix", "", .max = META_KEY_MAX),
        IN_TEXT("pattern",
            "Folders, of which each * stands for any one, such as fleet/*/cam/",
            .max = META_KEY_MAX),
        IN_TEXT("field", "A name of metadata", .max = META_ERASE_FIELD_MAX),
        IN_TEXT("value",
            "It belongs to field. An empty value selects the objects whose "
            "field is empty", .max = META_ERASE_VALUE_MAX),
        IN_TEXT("subject",
            "A value of the metadata that the bucket's policy names", .min = 1,
            .max = META_ERASE_VALUE_MAX),
        IN_TEXT("device", "", .max = META_ERASE_VALUE_MAX),
        IN_TEXT("reason", "", .max = META_ERASE_REASON_MAX),
        IN_BOOLEAN("dry-run", "Only say what it would erase"),
        IN_TEXT("preview",
            "That member of a dry run's first slice. The answer is 412 if the "
            "erasure would cover a later version, upload or link",
            .without = "dry-run"),
        IN_NUMBER("names",
            "How many versions to name, if the caller has "
            "s3:ListBucketVersions", 0, NAMES_MAX, .with = "dry-run"),
        IN_SLICE("dry-run")));

ADMIN_INPUTS(AdminEraseCancel, PARAMS(ERASURE("id", "", .required = true)));

ADMIN_INPUTS(AdminEraseReceipt,
    PARAMS(ERASURE("id", "Without it, the answer has only the public key")));

ADMIN_INPUTS(AdminSubject,
    PARAMS(
        BUCKET(.required = true),
        IN_REQUIRED("value", ""),
        IN_TEXT("field",
            "A name of metadata; by default the subject of the bucket's "
            "policy"),
        IN_TEXT("prefix", "", .max = META_KEY_MAX),
        IN_NUMBER("max", "", 1, PAGE, .otherwise = PAGE),
        IN_TEXT("continuation-token", "The member next of the previous page")));

/* ---- master keys ---- */

ADMIN_INPUTS(AdminMasterKeys);

ADMIN_INPUTS(AdminMasterKeySet,
    PARAMS(
        IN_TEXT("name", ""),
        IN_BOOLEAN("create", "", .allows = "name"),
        IN_BOOLEAN("rotate", "", .allows = "name"),
        IN_BOOLEAN("disable", "", .allows = "name"),
        IN_BOOLEAN("enable", "", .allows = "name"),
        IN_BOOLEAN("root", "Replace the root key, which wraps the master keys",
            .allows = "accept-loss"),
        IN_BOOLEAN("accept-loss",
            "Replace a lost root key although something was encrypted with it",
            .needs_value = true, .with = "root"),
        IN_BOOLEAN("save-root",
            "Write the root key to DATA/master.key again, on every server",
            .allows = ""),
        IN_BOOLEAN("confirm-root",
            "Note that the operator keeps a copy of the present root key",
            .allows = "")));
