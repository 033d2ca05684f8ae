/* godwit explain: where every shard of an object lies, and what is lost. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"

struct options {
    struct cli_options common;
    char *data;
    bool lost;
    bool json;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "lost", BOOL, lost, NULL, 0, 0, NULL,
            "List the unreadable versions below a prefix, and exit with 1 if "
            "there are any."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_shard(const char *s)
{
    char *kind = json_text(s, "kind"), *state = json_text(s, "state");
    char *name = json_text(s, "name"), *zone = json_text(s, "zone");

    printf("    slot %-3llu %-7s drive %-5llu %10llu bytes  %-8s",
           (unsigned long long)json_u64(s, "slot"), kind,
           (unsigned long long)json_u64(s, "drive"),
           (unsigned long long)json_u64(s, "bytes"),
           strcmp(state, "here") == 0      ? "here"
           : strcmp(state, "missing") == 0 ? "MISSING"
                                           : "SILENT");
    if (name[0] != '\0') {
        printf(" server %llu (%s), zone %s",
               (unsigned long long)json_u64(s, "server"), name, zone);
    }
    putchar('\n');
    free(kind);
    free(state);
    free(name);
    free(zone);
}

static void print_chunk(const char *c)
{
    char *ec = json_text(c, "ec"), *id = json_text(c, "id");
    uint64_t part = json_u64(c, "part");
    size_t count = json_count(c, "shards");

    printf("\n  ");
    if (part > 0) {
        printf("part %llu ", (unsigned long long)part);
    }
    printf("chunk %llu: %llu bytes", (unsigned long long)json_u64(c, "chunk"),
           (unsigned long long)json_u64(c, "bytes"));
    if (json_u64(c, "slice_bytes") > 0) {
        printf(", of which %llu at offset %llu belong to this object",
               (unsigned long long)json_u64(c, "slice_bytes"),
               (unsigned long long)json_u64(c, "slice_at"));
    }
    if (json_u64(c, "plain_bytes") > json_u64(c, "bytes")) {
        printf(" (zstd, of %llu)",
               (unsigned long long)json_u64(c, "plain_bytes"));
    }
    printf(", code %s, placement group %llu, id %s\n", ec,
           (unsigned long long)json_u64(c, "group"), id);
    for (size_t i = 0; i < count; i++) {
        print_shard(json_item(c, "shards", i));
    }
    free(ec);
    free(id);
}

static void print_away(const char *a)
{
    char *remote = json_text(a, "remote"), *bucket = json_text(a, "bucket");
    char *class = json_text(a, "class");

    printf("\n  ");
    if (json_u64(a, "part") > 0) {
        printf("part %llu: ", (unsigned long long)json_u64(a, "part"));
    }
    printf("%llu bytes in bucket %s of remote %s, %s%s\n",
           (unsigned long long)json_u64(a, "bytes"), bucket, remote,
           class[0] != '\0' ? "encrypted, class "
                            : "not yet fetched by godwit move",
           class);
    free(remote);
    free(bucket);
    free(class);
}

static void print_object(const char *json)
{
    char *kept = json_text(json, "kept");
    size_t count = json_count(json, "chunks");

    printf("%llu bytes", (unsigned long long)json_u64(json, "bytes"));
    if (strcmp(kept, "catalogue") == 0) {
        printf(", stored in the catalogue itself on every server\n");
    } else if (strcmp(kept, "parts") == 0) {
        printf(" in %llu parts\n", (unsigned long long)json_u64(json, "parts"));
    } else {
        putchar('\n');
    }
    for (size_t i = 0; i < count; i++) {
        print_chunk(json_item(json, "chunks", i));
    }
    for (size_t i = 0; i < json_count(json, "away"); i++) {
        print_away(json_item(json, "away", i));
    }
    if (json_true(json, "truncated")) {
        printf("\n  ... and more chunks\n");
    }
    if (json_u64(json, "shards_lost") > 0) {
        printf(
            "\n"
            "%llu shards are missing from their drives\n",
            (unsigned long long)json_u64(json, "shards_lost"));
    }
    free(kept);
}

static int explain(const struct options *o, const char *name, struct err *err)
{
    struct buf json = {0};
    struct cli_target t;
    int rc = cli_object(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    const char *const pairs[] = {"bucket", t.bucket, "key", t.key, NULL};
    rc = cli_ask(&o->common, o->data, "GET", "/-/explain", pairs, &json, err);
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0) {
        print_object((char *)json.data);
    }
    buf_free(&json);
    cli_target_free(&t);
    return rc;
}

/* ---- --lost ---- */

static void print_lost(const char *json)
{
    size_t count = json_count(json, "lost");

    for (size_t i = 0; i < count; i++) {
        const char *v = json_item(json, "lost", i);
        char *key = json_text(v, "key"), *version = json_text(v, "version");
        char *why = json_text(v, "why");
        cli_print_name(key);
        printf("  version %s, %llu bytes: %s%s\n", version,
               (unsigned long long)json_u64(v, "bytes"), why,
               json_true(v, "silent")
                   ? "; the data may still exist on an unreachable drive"
                   : "");
        free(key);
        free(version);
        free(why);
    }
}

/* One call; *@key is "" when the server has looked at all. */
static int look_on(const struct options *o, const struct cli_target *t,
                   char **key, char **version, uint64_t *looked, uint64_t *lost,
                   struct err *err)
{
    const char *const pairs[] = {"bucket", t->bucket, "prefix", t->key, "key",
                                 *key,     "version", *version, NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", "/-/lost", pairs, &json, err);

    free(*key);
    free(*version);
    *key = *version = NULL;
    if (rc == 0) {
        const char *text = (const char *)json.data;
        if (o->json) {
            fputs(text, stdout);
        } else {
            print_lost(text);
        }
        *lost += json_count(text, "lost");
        *looked += json_u64(text, "looked");
        *key = json_text(text, "next.key");
        *version = json_text(text, "next.version");
    }
    buf_free(&json);
    return rc;
}

static int list_lost(const struct options *o, const char *name, struct err *err)
{
    char *key = NULL, *version = NULL;
    uint64_t looked = 0, lost = 0;
    struct cli_target t;
    int rc = cli_target(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    do {
        rc = look_on(o, &t, &key, &version, &looked, &lost, err);
    } while (rc == 0 && key[0] != '\0');
    free(key);
    free(version);
    cli_target_free(&t);
    if (rc == 0 && lost > 0) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "%llu of %llu versions cannot be read",
                     (unsigned long long)lost, (unsigned long long)looked);
    } else if (rc == 0 && !o->json) {
        printf("all %llu versions can be read\n", (unsigned long long)looked);
    }
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;

    (void)rest;
    return o->lost ? list_lost(o, argv[1], err) : explain(o, argv[1], err);
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_explain, &o, argc, argv, 1, 1, act);
}

const struct cli_command cli_explain = {
    "explain",
    "s3://BUCKET/KEY | --lost s3://BUCKET[/PREFIX]",
    "show where each shard of an object is stored",
    "For each chunk of an object, show its erasure code and placement group. "
    "For each shard, show its drive, server and zone, and whether it is "
    "present. With --lost, list the versions below a prefix that have lost too "
    "many shards.",
    table,
    run,
};
