/* godwit proxy: a read-only S3 endpoint that opens sealed objects. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/client_key.h"
#include "cli/frame/link.h"
#include "cli/frame/result.h"
#include "cli/proxy/plain_view.h"
#include "cli/transfer/unseal.h"
#include "client/credentials.h"
#include "client/s3_client.h"
#include "gateway/readonly/readonly.h"

#define HASTY_STALL_MS 10000

struct options {
    struct cli_options common;
    struct config_list identity;
    char *names, *credentials;
    char *listen, *tls_cert, *tls_key;
    struct config_list cors;
    bool hls;
};

static const struct config_row table[] = {
    CLI_LIST("identity", identity, "FILE",
             "Open sealed objects with the identities in FILE. Required."),
    CLI_TEXT("credentials", credentials, "FILE",
             "The access key that clients must sign with, in the format of "
             "~/.aws/credentials. If FILE is missing, it is created with a new "
             "key. Required."),
    CLI_TEXT("names", names, "FILE",
             "Serve only the objects whose names are sealed with the first "
             "identity in FILE, under their plain names."),
    CLI_ROW(struct options, "listen", STRING, listen, CLI_PROXY_ADDRESS, 0, 0,
            "ADDR:PORT",
            "Address to serve. Any but the loopback needs --tls-cert."),
    CLI_TEXT("tls-cert", tls_cert, "FILE",
             "Serve HTTPS with this certificate chain (PEM). It is reloaded "
             "when it changes."),
    CLI_TEXT("tls-key", tls_key, "FILE",
             "The private key of --tls-cert (PEM)."),
    CLI_LIST("cors", cors, "ORIGIN",
             "Let web pages of this origin, such as https://app.example.org, "
             "read the answers. It may have one *."),
    CLI_FLAG("hls", hls,
             "Let a link to an HLS playlist also open the files that it names "
             "in its folder."),
    CLI_ROW_JSON_AS(struct options, "Print the address as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

struct secrets {
    struct unseal_identities identities;
    struct seal_names names;
    struct credentials store, clients;
};

static int read_secrets(const struct options *o, struct secrets *s,
                        struct err *err)
{
    int rc = unseal_read_identity_files(&o->identity, &s->identities, err);

    if (rc == 0 && o->names != NULL) {
        rc = unseal_read_names(o->names, &s->names, err);
    }
    if (rc == 0) {
        rc = cli_credentials(&o->common, &s->store, err);
    }
    if (rc != 0) {
        return rc;
    }
    return client_key_read(o->credentials, &s->store, &s->clients, err);
}

/* A browser sends an origin as SCHEME://HOST[:PORT], and nothing else matches.
 */
static int check_origins(const struct config_list *origins, struct err *err)
{
    for (size_t i = 0; i < origins->count; i++) {
        const char *origin = origins->items[i], *host = strstr(origin, "://");

        if (strcmp(origin, "*") != 0 &&
            (host == NULL || strpbrk(host + 3, "/, ") != NULL ||
             strchr(origin, '*') != strrchr(origin, '*'))) {
            return err_set(err, ERR_BAD_INPUT,
                           "--cors: \"%.100s\" is not one origin such as "
                           "https://app.example.org, without a final slash",
                           origin);
        }
    }
    return 0;
}

/* Returns 0 if the endpoint is a store that knows the keys. These need no right
 * to list its buckets. */
static int ask_store(struct s3_client *client, struct err *err)
{
    struct s3_buckets all = {0};
    int rc = s3_client_list_buckets(client, &all, err);

    s3_buckets_free(&all);
    return rc == ERR_DENIED && text_starts(err->text, "AccessDenied") ? 0 : rc;
}

/* A store that does not answer may just be starting, so the proxy waits for it.
 * *@is_ready stays false if one of the signals @ends comes first. */
static int await_store(struct s3_client *client, const sigset_t *ends,
                       bool *is_ready, struct err *err)
{
    const struct timespec pause = {.tv_sec = 1};
    int rc = ask_store(client, err);

    for (bool has_told = false; readonly_may_pass(rc); has_told = true) {
        if (!has_told) {
            log_line(LOG_WARN,
                     "not serving until the store at --endpoint answers", "err",
                     err->text, NULL);
        }
        if (sigtimedwait(ends, NULL, &pause) > 0) {
            return 0;
        }
        rc = ask_store(client, err);
    }
    *is_ready = rc == 0;
    if (rc != 0) {
        return err_wrap(err, rc, "cannot use the store at --endpoint");
    }
    return 0;
}

static void announce(const struct options *o, const char *url)
{
    if (result_texts(o->common.json,
                     STRINGS("endpoint", url, "credentials", o->credentials))) {
        printf("Serving plaintext at %s, for the key in %s\n", url,
               o->credentials);
    }
    fflush(stdout);
}

static int open_hasty(const struct options *o, const struct credentials *keys,
                      struct s3_client **out, struct err *err)
{
    struct s3_client_options options = cli_client_options(&o->common, keys);

    options.attempts_max = 1;
    options.stall_timeout_ms = HASTY_STALL_MS;
    return s3_client_new(&options, out, err);
}

static int serve(const struct options *o, const struct secrets *s,
                 struct s3_client *client, struct s3_client *hasty,
                 struct err *err)
{
    struct plain_view *view = plain_view_new(
        client, hasty, &s->identities, o->names != NULL ? &s->names : NULL);
    const struct readonly_options how = {
        .listen = o->listen,
        .tls_cert = o->tls_cert,
        .tls_key = o->tls_key,
        .access_key = s->clients.access_key,
        .secret_key = s->clients.secret_key,
        .origins = {o->cors.count, o->cors.items},
        .signs_playlists = o->hls,
        .source = plain_view_source(view)};
    struct readonly *endpoint;
    sigset_t ends;
    int rc, number;

    sigemptyset(&ends);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &ends, NULL); /* before any thread is made */
    rc = readonly_start(&how, &endpoint, err);
    if (rc == 0) {
        bool is_ready = false;

        rc = await_store(hasty, &ends, &is_ready, err);
        if (is_ready) {
            announce(o, readonly_url(endpoint));
            CHECK(sigwait(&ends, &number) == 0);
        }
        s3_client_break(hasty);
        s3_client_break(client);
        readonly_stop(endpoint);
    }
    plain_view_free(view);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct secrets s = {.identities.count = 0};
    struct s3_client *client = NULL, *hasty = NULL;
    int rc;

    (void)rest;
    (void)argv;
    if (o->identity.count == 0 || o->credentials == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--identity FILE and --credentials FILE are required; "
                       "the second file is created if it is missing");
    }
    if ((o->tls_cert == NULL) != (o->tls_key == NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--tls-cert and --tls-key must be given together");
    }
    if (check_origins(&o->cors, err) != 0) {
        return ERR_BAD_INPUT;
    }
    rc = read_secrets(o, &s, err);
    if (rc == 0) {
        rc = cli_open(&o->common, &client, err);
    }
    if (rc == 0) {
        rc = open_hasty(o, &s.store, &hasty, err);
    }
    if (rc == 0) {
        prctl(PR_SET_DUMPABLE, 0); /* a core dump would hold plaintext */
        rc = serve(o, &s, client, hasty, err);
    }
    s3_client_free(hasty);
    s3_client_free(client);
    unseal_identities_free(&s.identities);
    mem_wipe(&s.names, sizeof s.names);
    credentials_free(&s.store);
    credentials_free(&s.clients);
    return rc;
}

const struct cli_command cli_proxy = {
    "proxy",
    "[options] --identity FILE --credentials FILE",
    "serve sealed objects as plaintext to any S3 client",
    "Serve a read-only S3 endpoint that decrypts the sealed objects of the "
    "store at --endpoint. Run it where the owner's identity is: the store sees "
    "neither that key nor any plaintext, and no plaintext is written to "
    "disk.\n\n"
    "Clients can list, HEAD and GET, with ranges and presigned links. They "
    "sign with the key in --credentials, and can read whatever this command "
    "may read at the store. An object that is damaged, not sealed, or sealed "
    "to others gives an error (docs/reference/PROXY.md).",
    table,
    CLI_ACT(act, struct options, 0, 0),
};
