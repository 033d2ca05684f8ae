#include "cli/admin/follow.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "client/s3_client.h"
#include "meta/restore/meta_rebuild.h"
#include "store/open/way_back.h"

#define ROUTE "/-/catalogue/follow"

void follow_print_window(const struct json_node *source)
{
    const struct json_node *window = answer_at(source, "window?");

    if (window == NULL) {
        return;
    }
    answer_print(window, "           goes back to {oldest_ms:time} UTC");
    if (answer_u64(window, "unbroken_ms") > answer_u64(window, "oldest_ms")) {
        answer_print(window, ", but may have gaps before {unbroken_ms:time}");
    }
    putchar('\n');
}

bool follow_print(const struct json_node *json)
{
    const struct json_node *follow = answer_at(json, "follow?");

    if (answer_is(follow, "remote?", "")) {
        return false;
    }
    answer_print(follow, "Followed   to {remote}/{path}");
    if (answer_is(follow, "state", "following")) {
        printf(", at most %llu s behind",
               answer_u64(follow, "age_ms?") / 1000 + 1);
    } else if (answer_is(follow, "state", "starting")) {
        printf(", waiting for a new full backup");
    } else {
        printf(", by the leader");
    }
    answer_print_set(follow, "\n           {trouble}");
    putchar('\n');
    follow_print_window(follow);
    return true;
}

/* Returns @path without slashes at its end. The caller frees it. */
static char *trimmed(const char *path)
{
    size_t len = strlen(path);

    while (len > 0 && path[len - 1] == '/') {
        len--;
    }
    return mem_strndup(path, len);
}

static int start(const struct cli_options *o, const char *place,
                 struct err *err)
{
    char *remote = trimmed(place), *slash = strchr(remote, '/');
    int rc;

    if (slash == NULL || slash == remote || slash[1] == '/') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected REMOTE/BUCKET or REMOTE/BUCKET/PREFIX; godwit "
                     "remote ls lists the remotes");
    } else {
        struct answer a = {0};
        *slash = '\0';
        rc = cli_ask(o, "POST", ROUTE,
                     STRINGS("remote", remote, "path", slash + 1), &a, err);
        if (rc == 0) {
            answer_warn(&a);
            answer_show(o, &a, NULL);
        }
        answer_free(&a);
    }
    if (rc == 0) {
        printf(
            "the catalogue is now copied there; godwit status shows how far "
            "the copy is behind\n"
            "a restore needs the root key, and the remote's address and keys: "
            "keep them elsewhere\n");
    }
    free(remote);
    return rc;
}

int follow_run(const struct cli_options *o, const char *place, bool stop,
               struct err *err)
{
    struct answer a = {0};
    int rc;

    if (place != NULL) {
        return stop ? err_set(err, ERR_BAD_INPUT,
                              "--stop: takes no REMOTE/BUCKET")
                    : start(o, place, err);
    }
    rc = cli_ask(o, stop ? "DELETE" : "GET", ROUTE, NULL, &a, err);
    if (rc == 0 && o->json) {
        answer_show(o, &a, NULL);
    } else if (rc == 0 && stop) {
        puts("stopped; the copy stays, and later erasures do not reach it");
    } else if (rc == 0 && !follow_print(a.root)) {
        puts(
            "the catalogue is not being followed: there is no continuous "
            "backup");
    }
    answer_free(&a);
    return rc;
}

int follow_restore(const struct cli_options *o,
                   const struct server_options *server, struct meta_rebuild *r,
                   struct piece_label *newest, struct err *err)
{
    char *path = trimmed(r->from + strlen("s3://"));
    struct s3_client *client;
    int rc = cli_open(o, &client, err);

    if (rc == 0) {
        rc = way_back_restore(server, client, path, r, newest, err);
        s3_client_free(client);
    }
    free(path);
    return rc;
}
