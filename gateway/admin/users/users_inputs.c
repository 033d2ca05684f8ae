/* What the routes of this room take (gateway/http/admin_row.h). */
#include "gateway/http/admin_row.h"
#include "store/identity/key_terms.h"

/* clang-format off */

#define NAME IN_REQUIRED("name", "")
#define REMOVAL                                                          \
    IN_BOOLEAN("removal", "Add the notices that its removal would give", \
               .with = "name")

ADMIN_INPUTS(AdminAccessWho,
    PARAMS(
        IN_REQUIRED("resource",
            "s3://BUCKET, s3://BUCKET/PREFIX/ or s3://BUCKET/KEY")));

ADMIN_INPUTS(AdminAccessCan,
    PARAMS(
        IN_REQUIRED("user",
            "A user, a role, device/NAME, an access key, root or anonymous"),
        IN_REQUIRED("action", ""),
        IN_REQUIRED("resource", "s3://BUCKET[/KEY], an ARN, or *")));

/* ---- users ---- */

#define OF_IMPORT .with = "import"
#define OF_KEY .with = "import=key import=root-key"

ADMIN_INPUTS(AdminUsers,
    PARAMS(
        IN_TEXT("name",
            "Only the user that this name means. A bare name means an "
            "account, or else a user in root's account")));

ADMIN_INPUTS(AdminUserPut,
    PARAMS(
        IN_BOOLEAN("update", "Change a user's policies, or an account's kind",
            .without = "import"),
        IN_TEXT("import",
            "Bring such an item from MinIO's export into root's account",
            .words = "group policy user key root-key"),
        IN_TEXT("compare",
            "Answer with the rights of a user or group that no import has "
            "made, and let imported users join such a group. With the value "
            "accept, an account may have other rights too", OF_IMPORT),
        IN_TEXT("label", "The name of a key, unless it has one here",
            .max = KEY_LABEL_MAX, OF_KEY),
        IN_TEXT("description",
            "The description of a key, unless it has one here",
            .max = KEY_LABEL_MAX, OF_KEY),
        IN_TEXT("parts",
            "Which of MinIO's policies the policy consists of "
            "(store/identity/minio_parts.h)", OF_IMPORT),
        IN_BOOLEAN("revoke", "Disable the user or group, or remove the key",
            OF_IMPORT),
        IN_BOOLEAN("check", "Change nothing", OF_IMPORT),
        IN_RETIRED("unique")),
    MEMBERS(
        NAME,
        IN_TEXT("policy", "An IAM policy, as text"),
        IN_TEXT("account", "Create the user within this account, such as root",
            .without = "update import"),
        IN_TEXT("kind",
            "Of an account: tenant, or by default colleague. With update, it "
            "changes the kind and keeps the policy", .without = "import"),
        IN_TEXT("attach",
            "With account or update: managed or ready-made policies, "
            "separated by commas", .without = "import"),
        IN_TEXT("detach",
            "Names or ARNs of attached policies, separated by commas. An "
            "update with attach or detach keeps the user's own policy unless "
            "it has the member policy", .with = "update"),
        IN_TEXT("access_key", "Random if it is left out",
            .without = "update import"),
        IN_TEXT("secret_key", "", .without = "update"),
        IN_TEXT("source", "A name for the MinIO that the item comes from",
            OF_IMPORT),
        IN_TEXT("user", "The user of a key", OF_KEY),
        IN_TEXT("expires", "When a key expires", OF_KEY),
        IN_TEXT("removed", "", .retired = true),
        IN_TEXT("groups", "The groups of a user", .is_list = true,
            .with = "import=user")));

ADMIN_INPUTS(AdminUserRemove, PARAMS(NAME));

/* ---- access keys ---- */

ADMIN_INPUTS(AdminKeys,
    PARAMS(
        IN_TEXT("user", "NAME, ACCOUNT/NAME or root", .allows = ""),
        IN_BOOLEAN("all", "The keys of all users", .allows = ""),
        IN_BOOLEAN("own",
            "The keys of the person who signed in; needs no permission")));

ADMIN_INPUTS(AdminKeyPut,
    PARAMS(IN_BOOLEAN("own", "The key is for the person who signed in")),
    MEMBERS(
        IN_TEXT("name", "NAME, ACCOUNT/NAME or root", .without = "own rotate"),
        IN_TEXT("access_key", "Random if it is left out"),
        IN_TEXT("secret_key", ""),
        IN_TEXT("key_policy", "An IAM policy, as text, that narrows the key",
            .without = "rotate"),
        IN_TEXT("expires", "Such as 90d or 2030-06-01T00:00:00Z"),
        IN_TEXT("rotate", "The key to replace", .min = 1),
        IN_TEXT("old_for",
            "How long that key stays valid; 7d if it is left out",
            .with = "rotate")));

ADMIN_INPUTS(AdminKeyRemove,
    PARAMS(
        IN_REQUIRED("access_key", ""),
        IN_BOOLEAN("own", "It is a key of the person who signed in")));

/* ---- groups ---- */

ADMIN_INPUTS(AdminGroups,
    PARAMS(
        IN_TEXT("name", "Only the group that this name means"),
        REMOVAL));

ADMIN_INPUTS(AdminGroupPut,
    PARAMS(
        NAME,
        IN_BOOLEAN("update", "Replace the policy of an existing group")),
    .document = "The policy; empty for none");

ADMIN_INPUTS(AdminGroupRemove, PARAMS(NAME));
ADMIN_INPUTS(AdminGroupJoin, PARAMS(NAME, IN_REQUIRED("user", "")));
ADMIN_INPUTS(AdminGroupLeave, PARAMS(NAME, IN_REQUIRED("user", "")));

/* ---- identity providers ---- */

#define PROVIDER IN_REQUIRED("provider", "Its name or issuer")

ADMIN_INPUTS(AdminProviders);
/* gateway/signin/provider_settings.c knows which kind of provider has which
 * setting, and the limits of each. */
ADMIN_INPUTS(AdminProviderPut,
    PARAMS(
        IN_TEXT("provider",
            "The name or issuer of the one to change. An empty text in the "
            "body removes a setting. `godwit provider --help` explains the "
            "settings", .without = "sign_out")),
    MEMBERS(
        IN_TEXT("name", ""),
        IN_TEXT("url", "The issuer, or ldaps://HOST or ldap://HOST"),
        IN_TEXT("ca", "Certificates in PEM form"),
        IN_NUMBER("timeout_ms", "", 0, INT64_MAX),
        IN_TEXT("clients", "", .is_list = true),
        IN_TEXT("client_secret", ""),
        IN_TEXT("jwks", "A key set or its URL"),
        IN_TEXT("hosts",
            "Other hosts of the keys and the token endpoint, separated by "
            "commas"),
        IN_TEXT("policy_claim", ""),
        IN_TEXT("scopes", ""),
        IN_BOOLEAN("console", ""),
        IN_BOOLEAN("starttls", ""),
        IN_TEXT("base", ""),
        IN_TEXT("bind_dn", ""),
        IN_TEXT("bind_password", "It must be given again with a new url"),
        IN_TEXT("user_filter", ""),
        IN_TEXT("group_base", ""),
        IN_BOOLEAN("nested", ""),
        IN_BOOLEAN("keys", "Its people may create access keys for themselves"),
        IN_NUMBER("recheck_ms", "", 0, INT64_MAX),
        IN_TEXT("sign_out",
            "End the sessions of the person with this login name or subject",
            .min = 1, .with = "provider", .allows = "provider"),
        IN_TEXT("provider", "Its name or issuer", .with = "sign_out")));

ADMIN_INPUTS(AdminProviderRemove, PARAMS(PROVIDER));

ADMIN_INPUTS(AdminProviderMap,
    MEMBERS(
        PROVIDER,
        IN_REQUIRED("match",
            "CLAIM=VALUE; for a directory, group=DN or user=DN"),
        IN_TEXT("policies", "An empty list removes the rule", .required = true,
            .is_list = true, .min = 1)));

ADMIN_INPUTS(AdminProviderTest,
    MEMBERS(
        IN_TEXT("provider", "It is needed without a token", .nullable = true),
        IN_TEXT("token", "", .allows = "provider"),
        IN_TEXT("user", "A login name", .nullable = true),
        IN_TEXT("password", "", .with = "user")));
