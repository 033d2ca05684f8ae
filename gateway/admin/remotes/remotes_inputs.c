/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/http/admin_row.h"
#include "meta/command/command.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/replication/command_link.h"
#include "store/documents/move_state.h"
#include "store/events/event_sender.h"

/* clang-format off */

/* Most clients wait a minute for an answer. */
constexpr uint64_t ERASURES_DEFAULT_MS = 15'000;
constexpr uint64_t DAY_MS = 86'400'000;

#define NAME IN_REQUIRED("name", "")
#define BUCKET IN_REQUIRED("bucket", "")

/* ---- events ---- */

ADMIN_INPUTS(AdminEvents);

ADMIN_INPUTS(AdminEventTarget,
    MEMBERS(
        NAME,
        IN_REQUIRED("url",
            "An HTTP endpoint or a message broker: docs/operate/EVENTS.md"),
        IN_TEXT("secret",
            "It signs the messages. Without it, an existing target keeps its "
            "own", .min = META_EVENT_SECRET_MIN, .max = META_EVENT_SECRET_MAX),
        IN_TEXT("password",
            "For a broker. If omitted, it is kept while scheme, user and "
            "hosts stay the same; an empty one removes it"),
        IN_TEXT("users",
            "Who may send events to it (docs/reference/ACCESS.md), separated "
            "by commas, or *. If omitted, an existing target keeps its users"),
        IN_NUMBER("room", "The size of its queue. If omitted, an existing target keeps its size, and a new one gets 100000", 1, EVENT_ROOM_MAX,
            .nullable = true)));

ADMIN_INPUTS(AdminEventTargetRemove, PARAMS(NAME));

#define EVENT IN_REQUIRED("id", "An event's id, or all")

ADMIN_INPUTS(AdminEventsRefused,
    PARAMS(
        NAME,
        IN_TEXT("after", "The next of the previous page")));

ADMIN_INPUTS(AdminEventRetry, PARAMS(NAME, EVENT));
ADMIN_INPUTS(AdminEventDrop, PARAMS(NAME, EVENT));

/* ---- remotes and links ---- */

ADMIN_INPUTS(AdminRemotes);

ADMIN_INPUTS(AdminRemotePut,
    MEMBERS(
        IN_TEXT("name",
            "A new remote needs url, access_key and secret. An existing one "
            "keeps what is not named", .required = true, .min = 1,
            .max = META_REMOTE_NAME_MAX),
        IN_TEXT("url", ""),
        IN_TEXT("region",
            "By default the one that the store names, or else us-east-1"),
        IN_TEXT("access_key", ""),
        IN_TEXT("secret", ""),
        IN_TEXT("users",
            "Who may replicate to it (docs/reference/ACCESS.md), separated "
            "by commas, or *"),
        IN_TEXT("accept",
            "What replicas may lose: ids,times in a store other than Godwit or "
            "MinIO, and locks in a bucket without Object Lock",
            .nullable = true),
        IN_TEXT("assume",
            "What to assume where it cannot be tested: literal-keys, or "
            "nothing"),
        IN_TEXT("ca",
            "The only CA certificates to trust for it, as PEM of up to 32 "
            "KiB. If it is empty, the system's are trusted")));

ADMIN_INPUTS(AdminRemoteTrust,
    MEMBERS(
        NAME,
        IN_REQUIRED("ca",
            "As PEM of up to 32 KiB. If it is empty, the system's CAs are "
            "trusted")));

ADMIN_INPUTS(AdminRemoteAccept, PARAMS(NAME));

ADMIN_INPUTS(AdminRemoteBucket,
    PARAMS(
        IN_REQUIRED("name", "Of the remote"),
        BUCKET,
        IN_BOOLEAN("lock", "Give a new bucket Object Lock",
            .needs_value = true)));

ADMIN_INPUTS(AdminRemoteRemove, PARAMS(NAME));

ADMIN_INPUTS(AdminLinks,
    PARAMS(
        IN_TEXT("review", "Only this bucket"),
        IN_BOOLEAN("removal", "Give the notices that removing its link would",
            .with = "review"),
        IN_TEXT("remote", "Of a link that this bucket is to get",
            .max = META_REMOTE_NAME_MAX, .with = "review"),
        IN_TEXT("target",
            "That link's destination. The answer has a notice if another "
            "bucket sends the same keys there", .max = META_BUCKET_MAX,
            .with = "remote"),
        IN_TEXT("prefix", "That link's prefix", .max = META_KEY_MAX,
            .with = "target")));

ADMIN_INPUTS(AdminLinkCheck,
    PARAMS(
        BUCKET,
        IN_BOOLEAN("force", "Also send what would be withheld",
            .needs_value = true)));

/* ---- storage classes ---- */

#define OF_REMOTE_CLASS                                                       \
    IN_TEXT("keep", "How long unused data stays at the remote; default 7d"),  \
        IN_TEXT("read-max",                                                   \
                "The size that each server may read in a day; default 0, no " \
                "limit"),                                                     \
        IN_TEXT("check-every",                                                \
                "The time between comparisons with the remote; default 7d"),  \
        IN_TEXT("piece-bytes",                                                \
                "A power of two from 1MiB to 4GiB; default 128MiB")

ADMIN_INPUTS(AdminClasses);

ADMIN_INPUTS(AdminClassPut,
    PARAMS(
        NAME,
        IN_TEXT("ec", "An erasure code, K+M or K+L+G"),
        IN_TEXT("drives",
            "A label of drives, which the class reserves; otherwise zones, "
            "separated by commas"),
        IN_TEXT("remote", "Instead of ec and drives"),
        IN_TEXT("bucket", "The remote's bucket"),
        OF_REMOTE_CLASS));

ADMIN_INPUTS(AdminClassEmpty, PARAMS(NAME, OF_REMOTE_CLASS));
ADMIN_INPUTS(AdminClassCheck, PARAMS(NAME));
ADMIN_INPUTS(AdminClassRemove, PARAMS(NAME));

/* ---- moves ---- */

/* The command gives its switches to every step of a move. */
#define OF_MOVE .without = "action=keep-key action=record"

ADMIN_INPUTS(AdminMoves,
    PARAMS(
        IN_TEXT("bucket", "Only the move of this bucket"),
        IN_TEXT("migration",
            "The name of a remote, which need not exist. The answer then "
            "has migration too")));

ADMIN_INPUTS(AdminMove,
    PARAMS(
        IN_TEXT("action", "", .required = true,
            .words = "start catch-up cutover switch prove end keep-key record"),
        IN_REQUIRED("remote", ""),
        IN_TEXT("stage",
            "As in Migration. An earlier one than the recorded changes nothing",
            .words = "open proved complete", .with = "action=record"),
        IN_TEXT("bucket", "Every other action needs it", OF_MOVE),
        IN_BOOLEAN("force",
            "start: the caller has copied the settings again; switch: even if "
            "versions fail or settings have changed; prove: accept this "
            "store's side of conflicts; end: without a last pass",
            .needs_value = true, OF_MOVE),
        IN_NUMBER("rate",
            "The bytes a second that fetching and proofs may read; 0 means "
            "any. Without it, the rate stays", 0, MOVE_RATE_MAX,
            .with = "action=start"),
        IN_BOOLEAN("all",
            "start: all buckets of the remote are being moved, so a new one "
            "stops the switch", OF_MOVE),
        IN_BOOLEAN("rules", "start: sets copies_rules", OF_MOVE),
        IN_RETIRED("no_events"),
        IN_TEXT("left_out",
            "start: a line for each setting that the caller has not copied",
            OF_MOVE),
        IN_BOOLEAN("bytes", "prove: compare all bytes too", OF_MOVE)));

ADMIN_INPUTS(AdminMoveProof, PARAMS(BUCKET));

ADMIN_INPUTS(AdminMoveSource,
    PARAMS(
        IN_TEXT("remote", "It is required, except with count"),
        IN_TEXT("bucket", "", .with = "setting space count"),
        IN_TEXT("setting", "",
            .words =
            "versioning object-lock policy lifecycle cors tagging website "
            "encryption notification replication quota acl publicAccessBlock "
            "ownershipControls logging inventory uploads rules",
            .with = "bucket"),
        IN_BOOLEAN("space",
            "Measure the space that the move of the bucket needs here",
            .allows = "remote bucket"),
        IN_BOOLEAN("count",
            "Compare MinIO's own count of the bucket's objects with the last "
            "pass of its move", .allows = "remote bucket"),
        IN_TEXT("list",
            "The document is another Godwit's answer to GET /-/LIST",
            .words = "usage erasures devices devices/groups",
            .without = "bucket"),
        IN_TEXT("after", "Where its page begins",
            .with = "list=erasures list=devices"),
        IN_NUMBER("id", "One erasure, and the versions that it waits for", 1,
            INT64_MAX, .with = "list=erasures")));

/* ---- sites ---- */

#define OF_JOIN(name, about, limit) \
    IN_TEXT(name, about, .required = true, .min = 1, .max = limit)
#define BINARY .document = "See docs/internals/WIRE.md", .is_binary = true

ADMIN_INPUTS(AdminSite,
    PARAMS(IN_BOOLEAN("alone", "Report only on this cluster")));

ADMIN_INPUTS(AdminSiteJoin,
    PARAMS(
        IN_NUMBER("erasures_timeout_ms",
            "How long a site that returns may look for what the group has "
            "erased", 0, DAY_MS, .otherwise = ERASURES_DEFAULT_MS),
        IN_RETIRED("report"), IN_RETIRED("share-rules")),
    MEMBERS(
        OF_JOIN("url", "", META_REMOTE_URL_MAX),
        OF_JOIN("region", "", META_REMOTE_REGION_MAX),
        OF_JOIN("access_key", "Of root at the other cluster",
            META_ACCESS_KEY_MAX),
        OF_JOIN("secret", "", META_SECRET_KEY_MAX),
        OF_JOIN("own_url", "Where the other sites reach this cluster",
            META_REMOTE_URL_MAX),
        IN_TEXT("ca",
            "The CA certificates for url, as PEM. Default: the system's",
            .nullable = true),
        IN_TEXT("own_ca",
            "The same for own_url. Default: the CA of --tls auto if it fits, "
            "or else the system's", .nullable = true)));

ADMIN_INPUTS(AdminSiteLeave,
    PARAMS(
        IN_TEXT("id", "Default: this cluster", .min = 1),
        IN_BOOLEAN("force", "Even if a site is behind or unreachable",
            .needs_value = true)));

ADMIN_INPUTS(AdminSiteRotate);
ADMIN_INPUTS(AdminSiteRules);

ADMIN_INPUTS(AdminSiteOffer,
    PARAMS(
        IN_BOOLEAN("stored",
            "For a site of the group that catches up, and not for a join"),
        IN_RETIRED("rules")));

ADMIN_INPUTS(AdminSiteTake, BINARY);

ADMIN_INPUTS(AdminSiteInvite,
    PARAMS(IN_TEXT("bucket", "Instead say which of its versions are erased")),
    BINARY);

ADMIN_INPUTS(AdminSiteDevices,
    PARAMS(
        BUCKET,
        IN_TEXT("device", ""),
        IN_NUMBER("age", "Of the erasure, in milliseconds", 0, INT64_MAX),
        IN_NUMBER("selector", "1 version, 2 key, 3 prefix, 4 subject, 5 device",
            META_ERASE_VERSION, META_ERASE_DEVICE),
        IN_TEXT("key", ""),
        IN_TEXT("pattern", "It replaces the prefix in key", .with = "selector",
            .max = META_KEY_MAX),
        IN_TEXT("selection",
            "Its digest, as in a device's orders; absent for an export"),
        IN_TEXT("ca",
            "The fingerprint of a CA's key. It asks instead for the "
            "unfinished erasures of that CA's device, whose prefix is in key",
            .allows = "bucket device key number"),
        IN_NUMBER("number", "Of that device", 0, INT64_MAX, .with = "ca"),
        IN_BOOLEAN("enrolled",
            "Ask instead for the bucket's devices that have reported since "
            "their enrolment", .allows = "bucket")));
