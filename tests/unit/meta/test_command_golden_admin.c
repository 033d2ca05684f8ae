/* test_command_golden_admin.c: the bytes of the commands that manage a cluster.
 *
 * Goal and method: see test_command_golden.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/command/command_account.h"
#include "meta/command/command_backup.h"
#include "meta/command/command_device.h"
#include "meta/command/command_doubt.h"
#include "meta/command/command_follow.h"
#include "meta/command/command_link.h"
#include "meta/command/command_purge.h"
#include "meta/command/command_refused.h"
#include "meta/command/command_secret.h"
#include "meta/command/command_shares.h"
#include "meta/command/command_site.h"
#include "meta/command/command_task.h"
#include "meta/command/command_timeline.h"
#include "meta/command/command_usage.h"
#include "meta/command/command_user.h"
#include "meta/command/values.h"
#include "tests/lib/command_golden.h"

#define GOLDEN "tests/golden/commands-all-admin-v9.bin"

/* Fields that many samples decode to. */
#define NAME .name = B("name")
#define NAME_TIME NAME, .time_ms = TIME
#define SERVER                                                          \
    NAME_TIME, .address = B("address"), .endpoint = B("endpoint"),      \
               .zone = B("zone"), .roles = 6, .fingerprint = ID("key"), \
               .format = U32(1)
#define DRIVES                              \
    {.weight = U32(2), .uuid = ID("one")},  \
    {                                       \
        .weight = U32(3), .uuid = ID("two") \
    }

static const struct command_drive drives[] = {{U32(2), "one-0123456789AB"},
                                              {U32(3), "two-0123456789AB"}};

static void servers(void)
{
    struct command_server s = {"name",
                               "address",
                               "endpoint",
                               "zone",
                               META_SERVER_NODE | META_SERVER_META,
                               ID("key"),
                               U32(1),
                               drives,
                               2};

    command_cluster_init(out, ID("cluster"), &s, TIME);
    SAMPLE(CLUSTER_INIT, SERVER, .cluster = ID("cluster"), .count = 2);
    ITEMS(DRIVES);
    command_server_join(out, ID("token"), &s, TIME);
    SAMPLE(SERVER_JOIN, SERVER, .token = ID("token"), .count = 2);
    ITEMS(DRIVES);
    s.drive_count = 0;
    command_server_join(out, ID("token"), &s, TIME);
    SAMPLE(SERVER_JOIN, SERVER, .token = ID("token"));
    command_server_return(out, ID("token"), 0x1234, &s, TIME);
    SAMPLE(SERVER_RETURN, .token = ID("token"), .time_ms = TIME,
           .server = 0x1234, .address = B("address"), .fingerprint = ID("key"),
           .format = U32(1));
    command_token_create(out, ID("token"), 0x12345, LATER, "note", TIME);
    SAMPLE(TOKEN_CREATE, .token = ID("token"), .uses = 0x12345,
           .expires_ms = LATER, .note = B("note"), .time_ms = TIME);
    command_token_revoke(out, ID("token"));
    SAMPLE(TOKEN_REVOKE, .token = ID("token"));
    command_server_update(out, 0x1234,
                          &(struct command_server_update){"address", "endpoint",
                                                          "zone", 5, U32(1)});
    SAMPLE(SERVER_UPDATE, .server = 0x1234, .address = B("address"),
           .endpoint = B("endpoint"), .zone = B("zone"), .roles = 5,
           .format = U32(1));
    command_server_update(out, 0x1234, &(struct command_server_update){0});
    SAMPLE(SERVER_UPDATE, .server = 0x1234);
    command_server_update(out, 0x1234,
                          &(struct command_server_update){.endpoint = ""});
    SAMPLE(SERVER_UPDATE, .server = 0x1234, .endpoint = B(""));
    command_server_state(out, 0x1234, META_SERVER_DRAINING);
    SAMPLE(SERVER_STATE, .server = 0x1234, .state = 1);
    for (int force = 0; force <= 1; force++) {
        command_server_remove(out, 0x1234, force);
        SAMPLE(SERVER_REMOVE, .server = 0x1234, .force = force);
        command_drive_state(out, 0x2345, META_DRIVE_REMOVED, U32(1), force);
        SAMPLE(DRIVE_STATE, .drive = 0x2345, .state = 2, .epoch = U32(1),
               .force = force);
    }
    command_drive_add(out, 0x1234, &drives[0], TIME);
    SAMPLE(DRIVE_ADD, .server = 0x1234, .weight = U32(2), .uuid = ID("one"),
           .time_ms = TIME);
    command_drive_weight(out, 0x2345, U32(1));
    SAMPLE(DRIVE_WEIGHT, .drive = 0x2345, .weight = U32(1));
    command_layout_set(out, U32(1), BLOB("layout"));
    SAMPLE(LAYOUT_SET, .epoch = U32(1), .content = B("layout"));
    command_layout_change(out, U32(1), U64(2), BLOB("layout"));
    SAMPLE(LAYOUT_CHANGE, .epoch = U32(1), .revision = U64(2),
           .content = B("layout"));
}

static void clocks(void)
{
    const struct command_clock votes[] = {{U32(1), U64(2)}, {U32(3), U64(4)}};

    command_clock_vote(out, votes, 2);
    SAMPLE(CLOCK_VOTE, .count = 2);
    ITEMS({.number = U32(1), .id = U64(2)}, {.number = U32(3), .id = U64(4)});
    command_clock_follow(out, votes, 2);
    SAMPLE(CLOCK_FOLLOW, .count = 2);
    ITEMS({.number = U32(1), .id = U64(2)}, {.number = U32(3), .id = U64(4)});
    command_clock_set_back(out, LATER, TIME);
    SAMPLE(CLOCK_SET_BACK, .after = LATER, .time_ms = TIME);
}

#define POLICY NAME_TIME, .content = B("policy")

static void users(void)
{
    for (int create = 0; create <= 1; create++) {
        command_user_put(out, "name", create, BLOB("policy"), TIME);
        SAMPLE(USER_PUT, POLICY, .force = create);
    }
    command_user_put(out, "name", true, BLOB("policy"), TIME);
    command_add_alone(out, 0);
    SAMPLE(USER_PUT, POLICY, .force = true, .alone = true);
    command_user_replace(out, "name", BLOB("read"), BLOB("policy"), TIME);
    SAMPLE(USER_PUT, POLICY, .attrs = B("read"));
    command_user_replace(out, "name", NULL, 0, BLOB("policy"), TIME);
    SAMPLE(USER_PUT, POLICY, .attrs = B(""));
    command_user_rename(out, "name", "to");
    SAMPLE(USER_RENAME, NAME, .owner = B("to"));
    command_user_rename(out, "name", "to");
    command_add_alone(out, 0);
    SAMPLE(USER_RENAME, NAME, .owner = B("to"), .alone = true);
    command_user_remove(out, "name");
    SAMPLE(USER_REMOVE, NAME);
    command_user_remove_if(out, "name", BLOB("read"));
    SAMPLE(USER_REMOVE_IF, NAME, .attrs = B("read"));
    command_root_account(out, "name", TIME);
    SAMPLE(ROOT_ACCOUNT, NAME_TIME);
    command_account_terms(out, "name",
                          &(struct meta_account){META_ACCOUNT_TENANT, U64(1)},
                          COMMAND_ACCOUNT_KEEP);
    SAMPLE(ACCOUNT_TERMS, NAME, .number = 1, .revision = U64(1), .flags = 2);
    command_users_follow(out, "name", "to");
    SAMPLE(USERS_FOLLOW, NAME, .note = B("to"));
    command_users_follow(out, "name", "");
    SAMPLE(USERS_FOLLOW, NAME, .note = B(""));
}

static void groups(void)
{
    for (int yes = 0; yes <= 1; yes++) {
        command_group_put(out, "name", yes, BLOB("policy"), TIME);
        SAMPLE(GROUP_PUT, POLICY, .force = yes);
        command_group_member(out, "name", "user", yes);
        SAMPLE(GROUP_MEMBER, NAME, .by = B("user"), .force = yes);
    }
    command_group_put(out, "name", true, BLOB("policy"), TIME);
    command_add_alone(out, 0);
    SAMPLE(GROUP_PUT, POLICY, .force = true, .alone = true);
    command_group_replace(out, "name", BLOB("read"), BLOB("policy"), TIME);
    SAMPLE(GROUP_PUT, POLICY, .attrs = B("read"));
    command_group_rename(out, "name", "to");
    SAMPLE(GROUP_RENAME, NAME, .owner = B("to"));
    command_group_rename(out, "name", "to");
    command_add_alone(out, 0);
    SAMPLE(GROUP_RENAME, NAME, .owner = B("to"), .alone = true);
    command_group_remove(out, "name");
    SAMPLE(GROUP_REMOVE, NAME);
}

#define ACCESS .access_key = B("access-key")
#define KEY NAME_TIME, ACCESS
#define FIFTY "abcdefghijklmnopqrstuvwxyABCDEFGHIJKLMNOPQRSTUVWXY"
/* Only an encrypted secret may be this long. */
#define ENCRYPTED "encrypted " FIFTY FIFTY FIFTY FIFTY FIFTY

static void keys(void)
{
    const struct meta_master_key rewrapped[] = {
        {.name = "first", .number = U32(2), .wrapped = "one", .wrapped_len = 3},
        {.name = "second",
         .number = U32(3),
         .wrapped = "other",
         .wrapped_len = 5}};

    command_key_put(out, "name", "access-key", "the-secret", TIME);
    SAMPLE(KEY_PUT, KEY, .secret = B("the-secret"));
    command_key_put(out, "name", "access-key", ENCRYPTED, TIME);
    SAMPLE(KEY_PUT, KEY, .secret = B(ENCRYPTED));
    command_key_remove(out, "access-key");
    SAMPLE(KEY_REMOVE, ACCESS);
    command_key_create(out, "name", "access-key", "the-secret", BUF("terms"),
                       TIME);
    SAMPLE(KEY_SET, KEY, .force = true, .secret = B("the-secret"),
           .content = B("terms"));
    command_key_change(out, "name", "access-key", ENCRYPTED, BUF("terms"),
                       "read", TIME);
    SAMPLE(KEY_SET, KEY, .secret = B(ENCRYPTED), .content = B("terms"),
           .attrs = B("read"));
    command_key_change(out, "name", "access-key", NULL, BUF("terms"), NULL,
                       TIME);
    SAMPLE(KEY_SET, KEY, .secret = B(""), .content = B("terms"),
           .attrs = B(""));
    command_key_used(out, "access-key", "service", TIME);
    SAMPLE(KEY_USED, ACCESS, .field = B("service"), .time_ms = TIME);
    command_master_key_put(out, "name", U32(1), BLOB("wrapped"), TIME);
    SAMPLE(MASTER_KEY_PUT, NAME_TIME, .number = U32(1),
           .content = B("wrapped"));
    for (int disabled = 0; disabled <= 1; disabled++) {
        command_master_key_state(out, "name", disabled);
        SAMPLE(MASTER_KEY_STATE, NAME, .force = disabled);
    }
    command_root_key(out, ID("from"), ID("to"), U64(1), rewrapped, 2, TIME);
    SAMPLE(ROOT_KEY, .from = ID("from"), .to = ID("to"), .revision = U64(1),
           .time_ms = TIME, .count = 2);
    ITEMS({.key = B("first"), .number = U32(2), .etag = B("one")},
          {.key = B("second"), .number = U32(3), .etag = B("other")});
}

static struct command_bytes bytes_of(const struct buf *b)
{
    return (struct command_bytes){(const uint8_t *)b->data, b->len};
}

static void secrets(void)
{
    const struct site_item from = {
        .name = "name", .value = *BUF("old"), .seen = U64(1)};
    const struct site_item to = {.value = *BUF("encrypted new"),
                                 .seen = U64(2)};
    const enum meta_secret_kind kinds[] = {
        META_SECRET_OF_KEY, META_SECRET_OF_TARGET, META_SECRET_OF_ITEM};
    uint8_t digest[META_SECRET_DIGEST];
    struct buf list = {0};
    struct wire_reader r;

    for (int i = 0; i < 3; i++) {
        command_secret_put(&list, kinds[i], &from, &to);
    }
    command_secrets_replace(out, &list);
    SAMPLE(SECRETS_REPLACE, .content = bytes_of(&list));
    command_secret_digest(BLOB("old"), U64(1), digest);
    wire_init(&r, list.data, list.len);
    for (int i = 0; i < 3; i++) {
        struct command_secret secret;
        const struct command_secret *have = &secret;
        const struct command_secret *want = &(struct command_secret){
            kinds[i], B("name"), digest, B("encrypted new"), U64(2)};

        command_secret_get(&r, &secret);
        SAME(kind);
        SAME_BYTES(name);
        SAME_ID(expected, sizeof digest);
        SAME_BYTES(value);
        SAME(seen);
    }
    assert_true(wire_done(&r));
    buf_free(&list);
}

#define DEVICE POLICY, .settings = B("settings"), .expires_ms = LATER

static void devices(void)
{
    const uint8_t *const codes[] = {ID("code"), NULL};
    uint8_t digest[META_FINGERPRINT];

    for (int i = 0; i < 2; i++) {
        const struct command_device d = {"name", "policy", "settings", codes[i],
                                         LATER};
        const struct command_device_group g = {"name",   "settings", "policy",
                                               codes[i], LATER,      U32(1)};

        command_device_put(out, "name", BLOB("policy"), BLOB("settings"),
                           codes[i], LATER, TIME);
        SAMPLE(DEVICE_PUT, DEVICE, .code = codes[i]);
        command_device_digest(BLOB("old policy"), BLOB("old settings"), digest);
        command_device_put_if(out, &d, "old policy", "old settings", TIME);
        SAMPLE(DEVICE_PUT_IF, DEVICE, .code = codes[i], .fingerprint = digest);
        command_device_group_put(out, &g, TIME);
        SAMPLE(DEVICE_GROUP_PUT, DEVICE, .code = codes[i], .uses = U32(1));
        command_device_digest(BLOB("old settings"), BLOB(""), digest);
        command_device_group_if(out, &g, "old settings", TIME);
        SAMPLE(DEVICE_GROUP_IF, DEVICE, .code = codes[i], .uses = U32(1),
               .fingerprint = digest);
    }
    command_device_group_put(
        out, &(struct command_device_group){.name = "name"}, TIME);
    SAMPLE(DEVICE_GROUP_PUT, NAME_TIME, .content = B(""), .settings = B(""));
    command_device_group_remove(out, "name", TIME);
    SAMPLE(DEVICE_GROUP_REMOVE, NAME_TIME);
    command_device_join(out, "name", "policy", "settings", ID("code"),
                        ID("key"), TIME);
    SAMPLE(DEVICE_JOIN, POLICY, .settings = B("settings"), .code = ID("code"),
           .fingerprint = ID("key"));
    command_device_enroll(out, ID("code"), ID("key"), TIME);
    SAMPLE(DEVICE_ENROLL, .code = ID("code"), .fingerprint = ID("key"),
           .time_ms = TIME);
    command_device_key(out, U64(1), ID("key"), TIME);
    SAMPLE(DEVICE_KEY, .device = U64(1), .fingerprint = ID("key"),
           .time_ms = TIME);
    command_device_revoke(out, "name", TIME);
    SAMPLE(DEVICE_REVOKE, NAME_TIME);
    command_device_remove(out, "name");
    SAMPLE(DEVICE_REMOVE, NAME);
    command_device_report(out, U64(1), BLOB("report"), TIME);
    SAMPLE(DEVICE_REPORT, .device = U64(1), .content = B("report"),
           .time_ms = TIME);
    command_device_end(out, U64(1));
    SAMPLE(DEVICE_END, .device = U64(1));
}

static void check_draft(const struct audit_entry *want)
{
    struct audit_entry entry;
    const struct audit_entry *have = &entry;
    struct command_item item;
    size_t at = 0;

    command_item(&samples.last, &at, &item);
    assert_int_equal(audit_draft_read(item.key.p, item.key.len, &entry, NULL),
                     0);
    SAME(time_ms);
    SAME(kind);
    SAME(denied);
    SAME(rule);
    SAME(status);
    SAME(server);
    SAME(version);
    SAME(device);
    SAME(count);
    for (int i = 0; i < AUDIT_TEXT_COUNT; i++) {
        SAME(text[i].len);
        SAME_ID(text[i].p, want->text[i].len);
    }
}

static void audit(void)
{
    struct audit_entry e = {.time_ms = TIME,
                            .kind = AUDIT_CHANGE,
                            .denied = true,
                            .rule = AUDIT_BY_LOCK,
                            .status = 403,
                            .server = U32(1),
                            .version = U64(2),
                            .device = U64(3),
                            .count = U64(4)};
    struct audit_checkpoint point = {
        .number = U64(1), .clock_ms = TIME, .server = U32(2)};
    struct buf draft = {0};

#define X(name, json, max) audit_set_text(&e, AUDIT_TEXT_##name, json);
    AUDIT_TEXTS(X)
#undef X
    command_audit_draft(&draft, &e);
    command_audit_append(out, NULL, draft.data, draft.len, 1);
    SAMPLE(AUDIT_APPEND, .count = 1);
    check_draft(&e);
    command_audit_append(out, NULL, draft.data, draft.len, 1);
    command_of_partition(out, 0, 0xc5, U64(5), U64(6));
    SAMPLE(AUDIT_APPEND, .count = 1, .partition = 0xc5, .after = U64(5),
           .upto = U64(6));
    for (int hash = 0; hash <= 1; hash++) {
        const struct audit_settings set = {AUDIT_LEVEL_ALL, hash, U64(7)};

        command_audit_append(out, &set, draft.data, draft.len, 1);
        SAMPLE(AUDIT_APPEND, .count = 1, .audit_set = true, .audit = set);
        check_draft(&e);
    }
    buf_free(&draft);
    memcpy(point.hash, ID("hash"), AUDIT_HASH);
    memcpy(point.key, ID("key"), AUDIT_KEY);
    memcpy(point.signature, "the signature " FIFTY, AUDIT_SIGNATURE);
    command_audit_checkpoint(out, &point);
    SAMPLE(AUDIT_CHECKPOINT, .revision = U64(1), .time_ms = TIME,
           .server = U32(2), .code = ID("hash"), .fingerprint = ID("key"),
           .content = B("the signature " FIFTY));
}

#define TARGET NAME_TIME, .address = B("https://url"), .revision = U64(1)

static void events(void)
{
    command_event_target(out, "name", "https://url", "the target's secret",
                         U64(1), TIME);
    SAMPLE(EVENT_TARGET, TARGET, .secret = B("the target's secret"));
    command_event_target(out, "name", "https://url", ENCRYPTED, U64(1), TIME);
    SAMPLE(EVENT_TARGET, TARGET, .secret = B(ENCRYPTED));
    command_event_target(out, "name", "https://url", NULL, U64(1), TIME);
    SAMPLE(EVENT_TARGET, TARGET);
    /* A broker's secret may be longer than any other. */
    command_event_target(out, "name", "nats://url", FIFTY ENCRYPTED ENCRYPTED,
                         U64(1), TIME);
    SAMPLE(EVENT_TARGET, NAME_TIME, .address = B("nats://url"),
           .revision = U64(1), .secret = B(FIFTY ENCRYPTED ENCRYPTED));
    command_event_target_remove(out, "name");
    SAMPLE(EVENT_TARGET_REMOVE, NAME);
    command_event_sent(out, "name", U64(1), "trouble", TIME);
    SAMPLE(EVENT_SENT, NAME_TIME, .revision = U64(1), .reason = B("trouble"));
    command_target_users(out, "name", "users");
    SAMPLE(TARGET_USERS, NAME, .note = B("users"));
    command_event_hold(out, "name", "bucket", HOLD_DROP);
    SAMPLE(EVENT_HOLD, NAME, .bucket = B("bucket"), .flags = 2);
    command_event_set_aside(out, "name", U64(1), "reason", TIME);
    SAMPLE(EVENT_SET_ASIDE, NAME_TIME, .revision = U64(1),
           .reason = B("reason"));
    command_event_requeue(out, "name");
    SAMPLE(EVENT_REQUEUE, NAME);
    command_event_retry(out, "name", U32(1), U64(2), TIME);
    SAMPLE(EVENT_RETRY, NAME_TIME, .number = U32(1), .revision = U64(2));
    command_event_drop(out, "name", U32(1), U64(2), TIME);
    SAMPLE(EVENT_DROP, NAME_TIME, .number = U32(1), .revision = U64(2));
}

#define REMOTE                                                             \
    KEY, .address = B("url"), .field = B("region"), .secret = B("secret"), \
         .by = B("users")

static void remotes(void)
{
    struct command_remote r = {"name",         "url",   "region", "access-key",
                               BLOB("secret"), "users", NULL};

    command_remote_put(out, &r, TIME);
    SAMPLE(REMOTE_PUT, REMOTE);
    r.ca = "";
    command_remote_put(out, &r, TIME);
    SAMPLE(REMOTE_PUT, REMOTE);
    r.ca = "certificate";
    command_remote_put(out, &r, TIME);
    SAMPLE(REMOTE_PUT_CA, REMOTE, .content = B("certificate"));
    command_remote_remove(out, "name");
    SAMPLE(REMOTE_REMOVE, NAME);
    command_follow_set(out, "name", "url", "path", BUF("author"), TIME);
    SAMPLE(FOLLOW_SET, NAME_TIME, .address = B("url"), .note = B("path"),
           .value = B("author"));
    command_follow_stop(out, TIME);
    SAMPLE(FOLLOW_STOP, .time_ms = TIME);
    for (int whole = 0; whole <= 1; whole++) {
        command_follow_done(out, "url", "path", TIME, U64(1), whole);
        SAMPLE(FOLLOW_DONE, .address = B("url"), .note = B("path"),
               .time_ms = TIME, .upto = U64(1), .force = whole);
    }
}

static void sites(void)
{
    const struct site_item items[] = {
        {.name = "shared", .stamp = NEAR_TIME, .value = *BUF("one")},
        {.name = "local",
         .stamp = NEAR_TIME + 1,
         .value = *BUF("other"),
         .local = true,
         .seen = U64(1),
         .trouble = "trouble"},
        {.name = "removed",
         .stamp = NEAR_TIME + 2,
         .local = true,
         .seen = U64(2)}};
    struct site_items decoded = {0};
    struct buf list = {0};

    for (int i = 0; i < 3; i++) {
        site_item_encode(&items[i], &list);
    }
    for (int clear = 0; clear <= 1; clear++) {
        command_site_items(out, clear, &list);
        SAMPLE(SITE_ITEMS, .force = clear, .content = bytes_of(&list));
    }
    assert_true(site_items_decode(list.data, list.len, &decoded));
    assert_int_equal(decoded.count, 3);
    for (int i = 0; i < 3; i++) {
        const struct site_item *have = &decoded.list[i], *want = &items[i];

        assert_string_equal(have->name, want->name);
        SAME(stamp);
        SAME(value.len);
        SAME_ID(value.data, want->value.len);
        SAME(local);
        SAME(seen);
    }
    assert_string_equal(decoded.list[1].trouble, "trouble");
    assert_string_equal(decoded.list[2].trouble, "");
    site_items_free(&decoded);
    buf_free(&list);
}

static void check_amounts(const uint64_t *want, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        check_field(command_amount(&samples.last, i) == want[i], "amount");
    }
}

static void usage(void)
{
    uint64_t amounts[META_LIMIT_KINDS] = {U64(1), U64(2), 83,
                                          U64(4), U64(5), U64(6)};

    command_usage_count(out, 0x1234);
    SAMPLE(USAGE_COUNT, .number = 0x1234);
    command_allowance_lower(out, "name", U64(7), amounts);
    SAMPLE(ALLOWANCE_LOWER, NAME, .revision = U64(7));
    check_amounts(amounts, META_QUOTAS);
    command_allowance_set(out, "name", U64(7), amounts);
    SAMPLE(ALLOWANCE_SET, NAME, .revision = U64(7));
    check_amounts(amounts, META_QUOTAS);
    command_limit_set(out, "name", amounts, TIME);
    SAMPLE(LIMIT_SET, NAME_TIME);
    check_amounts(amounts, META_LIMIT_KINDS);
    amounts[META_LIMIT_BYTES] = META_UNLIMITED;
    amounts[META_LIMIT_WARN] = META_LIMIT_KEEP;
    command_limit_set(out, "name", amounts, TIME);
    SAMPLE(LIMIT_SET, NAME_TIME);
    check_amounts(amounts, META_LIMIT_KINDS);
}

static void upkeep(void)
{
    command_timeline_begin(out, U64(1), TIME);
    SAMPLE(TIMELINE_BEGIN, .timeline = U64(1), .time_ms = TIME);
    command_doubt_raise(out, 0x2345, DOUBT_HISTORY, U64(1), TIME);
    SAMPLE(DOUBT_RAISE, .drive = 0x2345, .state = 2, .evidence = U64(1),
           .time_ms = TIME);
    command_doubt_raise(out, DOUBT_OF_CATALOGUE, DOUBT_RESTORED, U64(1), TIME);
    SAMPLE(DOUBT_RAISE, .drive = 0xffff, .state = 3, .evidence = U64(1),
           .time_ms = TIME);
    command_deletion_resume(out, TIME);
    SAMPLE(DELETION_RESUME, .time_ms = TIME);
    command_doubt_forget(out, 0x2345, U64(1));
    SAMPLE(DOUBT_FORGET, .drive = 0x2345, .evidence = U64(1));
    command_purge_ask(out, META_PURGE_WIPE, U64(1));
    SAMPLE(PURGE_ASK, .state = 3, .upto = U64(1));
    command_purge_tell(out, U32(1), U64(2), "waiting");
    SAMPLE(PURGE_TELL, .server = U32(1), .request = U64(2),
           .reason = B("waiting"));
    command_backup_made(out, U64(1), TIME);
    SAMPLE(BACKUP_MADE, .upto = U64(1), .time_ms = TIME);
    command_shares_renew(out);
    SAMPLE(SHARES_RENEW, .count = 0);
}

static void the_samples_are_those_of_the_golden_file(void **state)
{
    (void)state;
    servers();
    clocks();
    users();
    groups();
    keys();
    secrets();
    devices();
    audit();
    events();
    remotes();
    sites();
    usage();
    upkeep();
    assert_samples(GOLDEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_samples_are_those_of_the_golden_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
