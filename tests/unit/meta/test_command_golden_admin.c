/* test_command_golden_admin.c: the bytes of the commands that manage a cluster.
 *
 * Goal and method: see test_command_golden.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/command/revision.h"
#include "meta/command/values.h"
#include "meta/tables/devices/command_claim.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/command_fetch.h"
#include "meta/tables/erasures/command_purge.h"
#include "meta/tables/events/command_refused.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/history/command_backup.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/history/command_follow.h"
#include "meta/tables/history/command_timeline.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/keys/command_shares.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/command_site.h"
#include "meta/tables/usage/command_usage.h"
#include "meta/tables/users/command_account.h"
#include "meta/tables/users/command_user.h"
#include "tests/lib/command_golden.h"
#include "tests/lib/commands.h"
#include "tests/lib/fixed_id.h"

#define GOLDEN "tests/golden/commands/all-admin-v9.bin"

static const struct command_drive drives[] = {
    {U32(2), FIXED_ID("one-0123456789AB")},
    {U32(3), FIXED_ID("two-0123456789AB")}};

static void servers(void)
{
    struct command_server s = {BYTES("name"),
                               BYTES("address"),
                               BYTES("endpoint"),
                               BYTES("zone"),
                               META_SERVER_NODE | META_SERVER_META,
                               ID("key"),
                               U32(1),
                               COMMAND_LIST(drives, 2)};

    COMMAND(out, CLUSTER_INIT, .cluster = ID("cluster"), .server = s,
            .time_ms = TIME);
    sample();
    COMMAND(out, SERVER_JOIN, .token = ID("token"), .server = s,
            .time_ms = TIME);
    sample();
    s.drives.count = 0;
    COMMAND(out, SERVER_JOIN, .token = ID("token"), .server = s,
            .time_ms = TIME);
    sample();
    COMMAND(out, SERVER_RETURN, .token = ID("token"), .server = 0x1234,
            .address = s.address, .fingerprint = s.fingerprint,
            .format = s.format, .time_ms = TIME);
    sample();
    COMMAND(out, TOKEN_CREATE, .token = ID("token"), .uses = 0x12345,
            .expires_ms = LATER, .note = bytes_of("note"), .time_ms = TIME);
    sample();
    COMMAND(out, TOKEN_REVOKE, .token = ID("token"));
    sample();
    encode_server_update(
        out, 0x1234,
        &(struct command_server_update){.address = BYTES("address"),
                                        .endpoint = BYTES("endpoint"),
                                        .zone = BYTES("zone"),
                                        .roles = 5,
                                        .format = U32(1)});
    sample();
    encode_server_update(out, 0x1234, &(struct command_server_update){0});
    sample();
    encode_server_update(
        out, 0x1234, &(struct command_server_update){.endpoint = BYTES("")});
    sample();
    COMMAND(out, SERVER_STATE, .server = 0x1234, .state = META_SERVER_DRAINING);
    sample();
    for (int force = 0; force <= 1; force++) {
        COMMAND(out, SERVER_REMOVE, .server = 0x1234, .force = force);
        sample();
        COMMAND(out, DRIVE_STATE, .drive = 0x2345, .state = META_DRIVE_REMOVED,
                .epoch = U32(1), .force = force);
        sample();
    }
    COMMAND(out, DRIVE_ADD, .server = 0x1234, .drive = drives[0],
            .time_ms = TIME);
    sample();
    COMMAND(out, DRIVE_WEIGHT, .drive = 0x2345, .weight = U32(1));
    sample();
    COMMAND(out, LAYOUT_SET, .epoch = U32(1), .layout = bytes_of("layout"));
    sample();
    COMMAND(out, LAYOUT_CHANGE, .epoch = U32(1), .revision = U64(2),
            .layout = bytes_of("layout"));
    sample();
}

static void clocks(void)
{
    const struct command_clock votes[] = {{U32(1), U64(2)}, {U32(3), U64(4)}};

    COMMAND(out, CLOCK_VOTE, .votes = COMMAND_LIST(votes, 2));
    sample();
    COMMAND(out, CLOCK_FOLLOW, .votes = COMMAND_LIST(votes, 2));
    sample();
    COMMAND(out, CLOCK_SET_BACK, .latest_ms = LATER, .time_ms = TIME);
    sample();
}

static void users(void)
{
    for (int create = 0; create <= 1; create++) {
        COMMAND(out, USER_PUT, .name = bytes_of("name"),
                .mode = command_put_mode(create), .policy = bytes_of("policy"),
                .time_ms = TIME);
        sample();
    }
    COMMAND(out, USER_PUT, .name = bytes_of("name"), .mode = COMMAND_PUT_CREATE,
            .policy = bytes_of("policy"), .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.alone = true});
    sample();
    COMMAND(out, USER_PUT, .name = bytes_of("name"),
            .mode = COMMAND_PUT_REPLACE, .read = bytes_of("read"),
            .policy = bytes_of("policy"), .time_ms = TIME);
    sample();
    COMMAND(out, USER_PUT, .name = bytes_of("name"),
            .mode = COMMAND_PUT_REPLACE, .policy = bytes_of("policy"),
            .time_ms = TIME);
    sample();
    COMMAND(out, USER_RENAME, .name = bytes_of("name"), .to = bytes_of("to"));
    sample();
    COMMAND(out, USER_RENAME, .name = bytes_of("name"), .to = bytes_of("to"));
    command_add_more(out, 0, &(struct command_more){.alone = true});
    sample();
    COMMAND(out, USER_REMOVE, .name = bytes_of("name"));
    sample();
    COMMAND(out, USER_REMOVE_IF, .name = bytes_of("name"),
            .read = bytes_of("read"));
    sample();
    COMMAND(out, ROOT_ACCOUNT, .name = bytes_of("name"), .time_ms = TIME);
    sample();
    COMMAND(out, ACCOUNT_TERMS, .name = bytes_of("name"),
            .kind = (struct meta_account){META_ACCOUNT_TENANT, U64(1)}.kind,
            .epoch = (struct meta_account){META_ACCOUNT_TENANT, U64(1)}.epoch,
            .mode = COMMAND_ACCOUNT_KEEP);
    sample();
    COMMAND(out, USERS_FOLLOW, .from = bytes_of("name"), .to = bytes_of("to"));
    sample();
    COMMAND(out, USERS_FOLLOW, .from = bytes_of("name"), .to = bytes_of(""));
    sample();
}

static void groups(void)
{
    for (int yes = 0; yes <= 1; yes++) {
        COMMAND(out, GROUP_PUT, .name = bytes_of("name"),
                .mode = command_put_mode(yes), .policy = bytes_of("policy"),
                .time_ms = TIME);
        sample();
        COMMAND(out, GROUP_MEMBER, .group = bytes_of("name"),
                .user = bytes_of("user"), .in = yes);
        sample();
    }
    COMMAND(out, GROUP_PUT, .name = bytes_of("name"),
            .mode = COMMAND_PUT_CREATE, .policy = bytes_of("policy"),
            .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.alone = true});
    sample();
    COMMAND(out, GROUP_PUT, .name = bytes_of("name"),
            .mode = COMMAND_PUT_REPLACE, .read = bytes_of("read"),
            .policy = bytes_of("policy"), .time_ms = TIME);
    sample();
    COMMAND(out, GROUP_RENAME, .name = bytes_of("name"), .to = bytes_of("to"));
    sample();
    COMMAND(out, GROUP_RENAME, .name = bytes_of("name"), .to = bytes_of("to"));
    command_add_more(out, 0, &(struct command_more){.alone = true});
    sample();
    COMMAND(out, GROUP_REMOVE, .name = bytes_of("name"));
    sample();
}

#define FIFTY "abcdefghijklmnopqrstuvwxyABCDEFGHIJKLMNOPQRSTUVWXY"
/* Only an encrypted secret may be this long. */
#define ENCRYPTED "encrypted " FIFTY FIFTY FIFTY FIFTY FIFTY

static void keys(void)
{
    const struct command_rewrapped rewrapped[] = {
        {.name = BYTES("first"), .number = U32(2), .wrapped = BYTES("one")},
        {.name = BYTES("second"), .number = U32(3), .wrapped = BYTES("other")}};

    COMMAND(out, KEY_PUT, .user = bytes_of("name"),
            .access_key = bytes_of("access-key"),
            .secret = bytes_of("the-secret"), .time_ms = TIME);
    sample();
    COMMAND(out, KEY_PUT, .user = bytes_of("name"),
            .access_key = bytes_of("access-key"), .secret = bytes_of(ENCRYPTED),
            .time_ms = TIME);
    sample();
    COMMAND(out, KEY_REMOVE, .access_key = bytes_of("access-key"));
    sample();
    COMMAND(out, KEY_SET, .user = bytes_of("name"),
            .access_key = bytes_of("access-key"), .create = true,
            .secret = bytes_of("the-secret"), .terms = bytes_of("terms"),
            .time_ms = TIME);
    sample();
    COMMAND(out, KEY_SET, .user = bytes_of("name"),
            .access_key = bytes_of("access-key"), .secret = bytes_of(ENCRYPTED),
            .terms = bytes_of("terms"), .read = bytes_of("read"),
            .time_ms = TIME);
    sample();
    COMMAND(out, KEY_SET, .user = bytes_of("name"),
            .access_key = bytes_of("access-key"), .secret = bytes_of(""),
            .terms = bytes_of("terms"), .time_ms = TIME);
    sample();
    COMMAND(out, KEY_USED, .access_key = bytes_of("access-key"),
            .service = bytes_of("service"), .time_ms = TIME);
    sample();
    COMMAND(out, MASTER_KEY_PUT, .name = bytes_of("name"), .number = U32(1),
            .wrapped = bytes_of("wrapped"), .time_ms = TIME);
    sample();
    for (int disabled = 0; disabled <= 1; disabled++) {
        COMMAND(out, MASTER_KEY_STATE, .name = bytes_of("name"),
                .disabled = disabled);
        sample();
    }
    COMMAND(out, ROOT_KEY, .from = ID("from"), .to = ID("to"),
            .revision = U64(1), .keys = COMMAND_LIST(rewrapped, 2),
            .time_ms = TIME);
    sample();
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
    COMMAND(out, SECRETS_REPLACE, .list = bytes_of_buf(&list));
    sample();
    command_secret_digest(BLOB("old"), U64(1), digest);
    wire_init(&r, list.data, list.len);
    for (int i = 0; i < 3; i++) {
        struct command_secret secret;
        const struct command_secret *have = &secret;
        const struct command_secret *want = &(struct command_secret){
            kinds[i], BYTES("name"), digest, BYTES("encrypted new"), U64(2)};

        command_secret_get(&r, &secret);
        SAME(kind);
        SAME_ID(name.p, want->name.len);
        SAME_ID(expected, sizeof digest);
        SAME_ID(value.p, want->value.len);
        SAME(seen);
    }
    assert_true(wire_done(&r));
    buf_free(&list);
}

static void devices(void)
{
    const uint8_t *const codes[] = {ID("code"), NULL};

    for (int i = 0; i < 2; i++) {
        const struct command_device d = {BYTES("name"), BYTES("policy"),
                                         BYTES("settings"), codes[i], LATER};
        const struct command_device_group g = {
            BYTES("name"), BYTES("settings"), BYTES("policy"), codes[i], LATER,
            U32(1)};

        COMMAND(out, DEVICE_PUT, .device.name = bytes_of("name"),
                .device.policy = bytes_of("policy"),
                .device.settings = bytes_of("settings"),
                .device.code_hash = codes[i], .device.expires_ms = LATER,
                .time_ms = TIME);
        sample();

        COMMAND(out, DEVICE_PUT_IF, .device = d,
                .read = REVISION_OF(bytes_of("old policy"),
                                    bytes_of("old settings"))
                            .bytes,
                .time_ms = TIME);
        sample();
        COMMAND(out, DEVICE_GROUP_PUT, .group = g, .time_ms = TIME);
        sample();

        COMMAND(
            out, DEVICE_GROUP_IF, .group = g,
            .read = REVISION_OF(bytes_of("old settings"), bytes_of("")).bytes,
            .time_ms = TIME);
        sample();
    }
    COMMAND(out, DEVICE_GROUP_PUT, .group = {.name = BYTES("name")},
            .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_GROUP_REMOVE, .name = bytes_of("name"),
            .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_JOIN, .name = bytes_of("name"),
            .policy = bytes_of("policy"), .settings = bytes_of("settings"),
            .code_hash = ID("code"), .fingerprint = ID("key"), .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_ENROLL, .code_hash = ID("code"),
            .fingerprint = ID("key"), .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_KEY, .number = U64(1), .fingerprint = ID("key"),
            .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_REVOKE, .name = bytes_of("name"), .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_REMOVE, .name = bytes_of("name"));
    sample();
    COMMAND(out, DEVICE_REPORT, .number = U64(1), .report = bytes_of("report"),
            .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_END, .number = U64(1));
    sample();
}

static void check_draft(const struct audit_entry *want)
{
    struct audit_entry entry;
    const struct audit_entry *have = &entry;
    struct command_list rest = samples.last.as_AUDIT_APPEND.drafts;
    struct command_draft item;

    assert_true(COMMAND_NEXT(&rest, &item));
    assert_int_equal(
        audit_draft_read(item.draft.p, item.draft.len, &entry, NULL), 0);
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
    COMMAND(out, AUDIT_APPEND,
            .drafts = {.count = 1, .encoded = bytes_of_buf(&draft)});
    sample();
    check_draft(&e);
    COMMAND(out, AUDIT_APPEND,
            .drafts = {.count = 1, .encoded = bytes_of_buf(&draft)});
    command_add_more(out, 0,
                     &(struct command_more){.origin = {0xc5, U64(5), U64(6)}});
    sample();
    for (int hash = 0; hash <= 1; hash++) {
        const struct audit_settings set = {AUDIT_LEVEL_ALL, hash, U64(7)};

        COMMAND(out, AUDIT_APPEND, .set = true, .settings = set,
                .drafts = {.count = 1, .encoded = bytes_of_buf(&draft)});
        sample();
        check_draft(&e);
    }
    buf_free(&draft);
    memcpy(point.hash, ID("hash"), AUDIT_HASH);
    memcpy(point.key, ID("key"), AUDIT_KEY);
    memcpy(point.signature, "the signature " FIFTY, AUDIT_SIGNATURE);
    COMMAND(out, AUDIT_CHECKPOINT, .point = point);
    sample();
}

static void events(void)
{
    COMMAND(out, EVENT_TARGET, .name = bytes_of("name"),
            .url = bytes_of("https://url"),
            .secret = bytes_of("the target's secret"), .room = U64(1),
            .time_ms = TIME);
    sample();
    COMMAND(out, EVENT_TARGET, .name = bytes_of("name"),
            .url = bytes_of("https://url"), .secret = bytes_of(ENCRYPTED),
            .room = U64(1), .time_ms = TIME);
    sample();
    COMMAND(out, EVENT_TARGET, .name = bytes_of("name"),
            .url = bytes_of("https://url"), .room = U64(1), .time_ms = TIME);
    sample();
    /* A broker's secret may be longer than any other. */
    COMMAND(out, EVENT_TARGET, .name = bytes_of("name"),
            .url = bytes_of("nats://url"),
            .secret = bytes_of(FIFTY ENCRYPTED ENCRYPTED), .room = U64(1),
            .time_ms = TIME);
    sample();
    COMMAND(out, EVENT_TARGET_REMOVE, .name = bytes_of("name"));
    sample();
    COMMAND(out, EVENT_SENT, .target = bytes_of("name"), .upto = U64(1),
            .trouble = bytes_of("trouble"), .time_ms = TIME);
    sample();
    COMMAND(out, TARGET_USERS, .target = bytes_of("name"),
            .users = bytes_of("users"));
    sample();
    COMMAND(out, EVENT_HOLD, .target = bytes_of("name"),
            .bucket = bytes_of("bucket"), .mode = HOLD_DROP);
    sample();
    COMMAND(out, EVENT_SET_ASIDE, .target = bytes_of("name"), .number = U64(1),
            .reason = bytes_of("reason"), .time_ms = TIME);
    sample();
    COMMAND(out, EVENT_REQUEUE, .target = bytes_of("name"));
    sample();
    COMMAND(out, EVENT_RETRY, .target = bytes_of("name"), .partition = U32(1),
            .number = U64(2), .time_ms = TIME);
    sample();
    COMMAND(out, EVENT_DROP, .target = bytes_of("name"), .partition = U32(1),
            .number = U64(2), .time_ms = TIME);
    sample();
}

static void remotes(void)
{
    struct command_remote r = {BYTES("name"),   BYTES("url"),
                               BYTES("region"), BYTES("access-key"),
                               BYTES("secret"), BYTES("users")};

    command_remote_put(out, &r, NULL, TIME);
    sample();
    command_remote_put(out, &r, "", TIME);
    sample();
    command_remote_put(out, &r, "certificate", TIME);
    sample();
    COMMAND(out, REMOTE_REMOVE, .name = bytes_of("name"));
    sample();
    COMMAND(out, FOLLOW_SET, .remote = bytes_of("name"), .url = bytes_of("url"),
            .path = bytes_of("path"), .author = bytes_of("author"),
            .time_ms = TIME);
    sample();
    COMMAND(out, FOLLOW_STOP, .time_ms = TIME);
    sample();
    for (int whole = 0; whole <= 1; whole++) {
        COMMAND(out, FOLLOW_DONE, .url = bytes_of("url"),
                .path = bytes_of("path"), .copied_ms = TIME, .wiped = U64(1),
                .whole = whole);
        sample();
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
        COMMAND(out, SITE_ITEMS, .clear = clear,
                .encoded = bytes_of_buf(&list));
        sample();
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

static void usage(void)
{
    uint64_t amounts[META_LIMIT_KINDS] = {U64(1), U64(2), 83,
                                          U64(4), U64(5), U64(6)};

    COMMAND(out, USAGE_COUNT, .rows = 0x1234);
    sample();
    COMMAND(out, ALLOWANCE_LOWER, .subject = bytes_of("name"), .turn = U64(7),
            .amounts = bytes_at(amounts, META_QUOTAS_BYTES));
    sample();
    COMMAND(out, ALLOWANCE_SET, .subject = bytes_of("name"), .turn = U64(7),
            .amounts = bytes_at(amounts, META_QUOTAS_BYTES));
    sample();
    COMMAND(out, LIMIT_SET, .subject = bytes_of("name"),
            .values = bytes_at(amounts, META_LIMITS_BYTES), .time_ms = TIME);
    sample();
    amounts[META_LIMIT_BYTES] = META_UNLIMITED;
    amounts[META_LIMIT_WARN] = META_LIMIT_KEEP;
    COMMAND(out, LIMIT_SET, .subject = bytes_of("name"),
            .values = bytes_at(amounts, META_LIMITS_BYTES), .time_ms = TIME);
    sample();
}

static void upkeep(void)
{
    COMMAND(out, TIMELINE_BEGIN, .id = U64(1), .time_ms = TIME);
    sample();
    COMMAND(out, DOUBT_RAISE, .drive = 0x2345, .kind = DOUBT_HISTORY,
            .evidence = U64(1), .time_ms = TIME);
    sample();
    COMMAND(out, DOUBT_RAISE, .drive = DOUBT_OF_CATALOGUE,
            .kind = DOUBT_RESTORED, .evidence = U64(1), .time_ms = TIME);
    sample();
    COMMAND(out, DELETION_RESUME, .time_ms = TIME);
    sample();
    COMMAND(out, DOUBT_FORGET, .drive = 0x2345, .evidence = U64(1));
    sample();
    COMMAND(out, PURGE_ASK, .task = META_PURGE_WIPE, .upto = U64(1));
    sample();
    COMMAND(out, PURGE_TELL, .server = U32(1), .step = U64(2),
            .waiting = bytes_of("waiting"));
    sample();
    COMMAND(out, BACKUP_MADE, .entry = U64(1), .made_ms = TIME);
    sample();
    COMMAND(out, SHARES_RENEW, 0);
    sample();
}

static void remote_identities(void)
{
    COMMAND(out, REMOTE_IDENTITY, .name = bytes_of("name"),
            .bucket = bytes_of("bucket"), .marks = bytes_of("marks"));
    sample();
}

static void revocations(void)
{
    const struct site_item fact = {
        .name = (char *)"access\n01", .stamp = NEAR_TIME, .value = *BUF("+1")};
    struct buf encoded = {0};

    site_item_encode(&fact, &encoded);
    COMMAND(out, REVOCATIONS_MERGE, .encoded = bytes_of_buf(&encoded));
    sample();
    COMMAND(out, KEY_REMOVE, .access_key = bytes_of("access key"));
    command_add_more(out, 0, &(struct command_more){.ledger_ms = NEAR_TIME});
    sample();
    buf_free(&encoded);
}

static void group_policies(void)
{
    COMMAND(out, DEVICE_GROUP_POLICY_IF,
            .group = {.name = BYTES("name"), .policy = BYTES("policy")},
            .read = (const uint8_t[META_FINGERPRINT]){1}, .time_ms = TIME);
    sample();
}

static void remote_bases(void)
{
    COMMAND(out, REMOTE_IDENTITY, .name = bytes_of("name"),
            .bucket = bytes_of("bucket"), .marks = bytes_of("marks"));
    command_add_more(
        out, 0,
        &(struct command_more){.basis = (const uint8_t[META_BASIS]){1}});
    sample();
}

static void fetches(void)
{
    const struct command_fetch_trigger trigger = {
        1, 2, 3, bytes_of("prefix"), bytes_of("reason"), true};
    const struct command_fetch_progress progress = {
        1, 2, 3, 4, 5, 6, true, false, bytes_of("json")};

    COMMAND(out, FETCH_ASK, .id = 1, .target = bytes_of("target"),
            .of_group = true, .since_ms = 2, .until_ms = 3,
            .prefix = bytes_of("prefix"), .uncertain = true,
            .user = bytes_of("user"), .user_arn = bytes_of("arn"),
            .time_ms = TIME);
    sample();
    COMMAND(out, FETCH_CANCEL, .id = 1, .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_KEPT, .number = 1, .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_KEPT, .number = 1, .holdings = bytes_of("holdings"),
            .objects = 2, .triggers_refused = 3, .damaged_objects = 4,
            .mark = bytes_of("mark"), .triggers = COMMAND_LIST(&trigger, 1),
            .progress = COMMAND_LIST(&progress, 1), .time_ms = TIME);
    sample();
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
    remote_identities();
    revocations();
    group_policies();
    remote_bases();
    fetches();
    COMMAND(out, UNDONE_ADD, .era = TIME, .time_ms = TIME + 1);
    sample();
    COMMAND(out, PROOF_SET, .kind = 1, .state = bytes_of("state"));
    sample();
    COMMAND(out, WALK_SET, .bucket = bytes_of("bucket"), .kind = 1,
            .key = bytes_of("key"), .state = bytes_of("state"));
    sample();
    COMMAND(out, MIGRATION_SET, .remote = bytes_of("old"),
            .url = bytes_of("http://old"), .stage = META_MIGRATION_COMPLETE,
            .time_ms = TIME);
    sample();
    COMMAND(out, CLOCK_FOLLOW, .votes = {0});
    command_add_more(out, 0, &(struct command_more){.keeps_ages = true});
    sample();
    COMMAND(out, FETCH_ASK, .id = 1, .target = bytes_of("target"),
            .prefix = bytes_of("prefix"), .user = bytes_of("user"),
            .user_arn = bytes_of("arn"), .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.hides_prefix = true});
    sample();
    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of("bucket"),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_of("value"));
    command_config_replaces(out, bytes_of("read"));
    sample();
    COMMAND(out, ACCOUNT_TERMS, .name = bytes_of("name"), .epoch = 2);
    revision_add(out, 15, REVISION_OF(bytes_of("1")));
    sample();
    COMMAND(out, EXPIRE, .bucket = bytes_of("bucket"), .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.with_replicas = true});
    sample();
    COMMAND(out, OBJECT_PUT, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .etag = bytes_of("etag"),
            .content = command_content(&(struct meta_content){}),
            .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.default_lock = true});
    sample();
    COMMAND(out, DEVICE_GROUP_BOTH_IF,
            .group = {.name = BYTES("name"),
                      .defaults = BYTES("defaults"),
                      .policy = BYTES("policy")},
            .read = (const uint8_t[META_FINGERPRINT]){1}, .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_CLAIM, .name = bytes_of("name"),
            .address = bytes_of("address"), .code_hash = ID("code"),
            .fingerprint = ID("key"), .time_ms = TIME);
    sample();
    COMMAND(out, DEVICE_APPROVE, .name = bytes_of("name"),
            .fingerprint = ID("key"), .time_ms = TIME);
    sample();
    assert_samples(GOLDEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_samples_are_those_of_the_golden_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
