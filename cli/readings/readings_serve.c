#include "cli/readings/readings_serve.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/rng.h"
#include "cli/frame/cli.h"
#include "cli/frame/client_key.h"
#include "cli/frame/result.h"
#include "cli/readings/readings_feed.h"
#include "cli/readings/readings_follow.h"
#include "cli/readings/readings_latest.h"
#include "cli/readings/readings_site.h"
#include "cli/transfer/objects.h"
#include "client/credentials.h"
#include "gateway/readonly/readonly.h"
#include "gateway/readonly/readonly_site.h"

struct serving {
    const struct readings_job *job;
    const struct readings_address *address;
    struct readings_site site;
    struct readonly *endpoint;
    bool has_announced, has_told_bound;
};

static void announce(const struct serving *s)
{
    const char *url = readonly_url(s->endpoint), *key = s->address->credentials;

    if (result_texts(s->job->json, STRINGS("endpoint", url))) {
        printf("Serving readings at %s%s%s\n", url,
               key != nullptr ? ", for the key in " : "",
               key != nullptr ? key : "");
    }
    fflush(stdout);
}

/* Only this thread changes the board, so it reads without the lock. */
static void tell_bound(struct serving *s)
{
    if (s->site.board.bound != nullptr && !s->has_told_bound) {
        s->has_told_bound = true;
        readings_say("%s", s->site.board.bound);
    }
}

static int take_reading(void *arg, const struct reading *r, struct err *)
{
    struct serving *s = arg;

    pthread_mutex_lock(&s->site.lock);
    readings_board_add(&s->site.board, r);
    pthread_mutex_unlock(&s->site.lock);
    tell_bound(s);
    return 0;
}

struct loading {
    struct readings_board board;
    uint64_t covered_erasure;
    /* A server has kept a piece of these through all later erasures. So their
     * lines still wait on their devices, and none of those selects them. */
    uint64_t *streams;
    size_t count;
};

static int load_reading(void *arg, const struct reading *r, struct err *)
{
    struct loading *l = arg;

    readings_board_add(&l->board, r);
    if (r->origin->is_waiting && r->origin->erasure <= l->covered_erasure &&
        (l->count == 0 || l->streams[l->count - 1] != r->stream)) {
        l->streams = array_grow(l->streams, l->count, sizeof *l->streams);
        l->streams[l->count++] = r->stream;
    }
    return 0;
}

/* Leaves the former board in @board. */
static void replace_board(struct readings_site *site,
                          struct readings_board *board, bool is_loaded,
                          bool is_for_erasure)
{
    struct readings_board former = site->board;

    pthread_mutex_lock(&site->lock);
    site->board = *board;
    site->era = rng_u64();
    site->erasures += is_for_erasure;
    site->is_loaded = is_loaded;
    pthread_mutex_unlock(&site->lock);
    *board = former;
}

/* Only the store knows what is gone, so the values are loaded anew. The former
 * ones stay meanwhile, because Prometheus ends the alert of a missing series.
 */
static int renew(void *arg, const struct readings_renewal *r, struct err *err)
{
    struct serving *s = arg;
    struct loading l = {.covered_erasure = r->covered_erasure};
    int rc = readings_latest_read(s->job, r->client, r->pending, load_reading,
                                  &l, err);

    if (rc != 0) {
        readings_board_clear(&l.board);
    } else if (l.count > 0) {
        qsort(l.streams, l.count, sizeof *l.streams, order_u64);
        readings_board_carry(&l.board, &s->site.board, l.streams, l.count);
    }
    if (rc == 0 || r->is_for_erasure) {
        replace_board(&s->site, &l.board, rc == 0, r->is_for_erasure);
    }
    readings_board_clear(&l.board);
    free(l.streams);
    tell_bound(s);
    if (rc == 0 && !s->has_announced) {
        s->has_announced = true;
        announce(s);
    }
    return rc;
}

static void note_trouble(void *arg, const char *why)
{
    struct serving *s = arg;

    pthread_mutex_lock(&s->site.lock);
    free(s->site.trouble);
    s->site.trouble = why != nullptr ? mem_strdup(why) : nullptr;
    pthread_mutex_unlock(&s->site.lock);
}

static char *describe(const struct readings_source *s)
{
    char *plain =
        s->names != nullptr ? objects_plain_key(s->names, s->prefix) : nullptr;
    char *text = mem_printf("s3://%s/%s", s->bucket,
                            plain != nullptr ? plain : readings_scope(s).text);

    free(plain);
    return text;
}

static int run(struct serving *s, const struct cli_options *o,
               const char *listen, const struct credentials *key,
               struct err *err)
{
    const struct readonly_site site = {"live/index.html", readings_site_answer,
                                       &s->site};
    const struct readonly_options how = {.listen = listen,
                                         .tls_cert = s->address->tls_cert,
                                         .tls_key = s->address->tls_key,
                                         .access_key = key->access_key,
                                         .secret_key = key->secret_key,
                                         .site = &site};
    const struct readings_feed feed = {.job = s->job,
                                       .options = o,
                                       .takes_earlier = true,
                                       .must_stop = readings_stop_on_signal(),
                                       .reading = take_reading,
                                       .renew = renew,
                                       .trouble = note_trouble,
                                       .arg = s};
    int rc = readonly_start(&how, &s->endpoint, err);

    if (rc != 0) {
        return rc;
    }
    rc = readings_feed_run(&feed, err);
    readings_history_break(s->site.history);
    readonly_stop(s->endpoint);
    return rc;
}

static int read_key(const struct cli_options *o, const char *path,
                    struct credentials *out, struct err *err)
{
    struct credentials store = {};
    int rc = cli_credentials(o, &store, err);

    if (rc == 0) {
        rc = client_key_read(path, &store, out, err);
    }
    credentials_free(&store);
    return rc;
}

/* The resolver would take 70000 for the port 4464. */
static int complete_address(const char *given, char **out, struct err *err)
{
    const char *colon = strrchr(given, ':');
    uint64_t port;

    if (!text_u64(colon != nullptr ? colon + 1 : given, &port) ||
        port > UINT16_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "--serve: expected a port such as 9071, or ADDR:PORT");
    }
    *out = mem_printf("%s%s", colon != nullptr ? "" : "127.0.0.1:", given);
    return 0;
}

int readings_serve(const struct readings_job *job, const struct cli_options *o,
                   const struct readings_address *address, struct err *err)
{
    struct serving s = {
        .job = job, .address = address, .site.lock = PTHREAD_MUTEX_INITIALIZER};
    struct credentials key = {};
    char *listen = nullptr;
    int rc = complete_address(address->listen, &listen, err);

    CHECK(job->folder == nullptr);
    if (rc == 0 && address->credentials != nullptr) {
        rc = read_key(o, address->credentials, &key, err);
    }
    if (rc == 0) {
        prctl(PR_SET_DUMPABLE, 0); /* A core dump would hold plaintext. */
        s.site.source = describe(&job->source);
        s.site.history = readings_history_new(job, o);
        rc = run(&s, o, listen, &key, err);
        readings_history_free(s.site.history);
    }
    readings_board_clear(&s.site.board);
    free(s.site.source);
    free(s.site.trouble);
    free(listen);
    credentials_free(&key);
    return rc;
}
