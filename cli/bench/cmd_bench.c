/* godwit bench: how fast a server is, and what it costs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/units.h"
#include "cli/bench/load.h"
#include "cli/bench/server_cost.h"
#include "cli/frame/cli.h"
#include "cli/frame/syntax.h"
#include "cli/frame/warnings.h"
#include "client/credentials.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "client/tls_socket.h"

#define PREPARED_BYTES (256 * MIB) /* to read, unless --objects says more */
#define PREPARED_MAX 1000
#define DELETED_MAX 50000
#define LARGE MIB        /* from here PUTs go round few keys */
#define LARGE_OBJECTS 4  /* for each connection */
#define WARP_OBJECTS 250 /* warp's own 2,500 would take 25 GiB */
#define PREPARE_CONNECTIONS 64
#define ERRORS_SHARE 100 /* more than 1 of so many: the run failed */

struct options {
    struct cli_options common;
    uint64_t size;
    uint64_t concurrency;
    uint64_t threads;
    uint64_t duration_ms;
    uint64_t requests;
    uint64_t objects;
    char *bucket;
    char *payload;
    char *servers;
    uint64_t pid;
    bool unsigned_requests;
    bool reuse;
    bool cleanup;
    bool json;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "size", SIZE, size, "4KiB", 0, 5 * GIB, "BYTES",
            "Size of each object."),
    CLI_ROW(struct options, "parallel", UINT, concurrency, "32", 1,
            LOAD_CONNECTIONS_MAX, "N",
            "Connections, with one request in flight on each."),
    CLI_ROW(struct options, "duration", DURATION, duration_ms, "5s", 10,
            86400000, "TIME", "How long to measure."),
    CLI_ROW(struct options, "requests", UINT, requests, "0", 0, 1000000000, "N",
            "End after this many requests, if --duration has not passed by "
            "then. 0 means no limit."),
    CLI_ROW(struct options, "objects", UINT, objects, "0", 0, 1000000000, "N",
            "Number of objects that the test reads, overwrites or deletes. The "
            "default depends on --size. By default, a put test with small "
            "objects writes a new key with every request."),
    CLI_ROW(struct options, "bucket", STRING, bucket, "godwit-bench", 0, 0,
            "NAME", "Bucket to use; created if missing."),
    CLI_ROW(struct options, "threads", UINT, threads, "1", 1, LOAD_THREADS_MAX,
            "N", "Number of threads that send requests."),
    CLI_FLAG("unsigned", unsigned_requests,
             "Do not sign requests. Use this to measure a plain HTTP server "
             "such as nginx."),
    CLI_ROW(
        struct options, "payload", STRING, payload, "unsigned", 0, 0, "KIND",
        "Whether the signature of a PUT covers its body: unsigned or sha256. "
        "With sha256, each thread sends the same body again and again."),
    CLI_ROW(struct options, "pid", UINT, pid, "0", 0, 4194304, "PID",
            "Report the resource use of the process with this id. Use it for "
            "servers other than Godwit."),
    CLI_NAMES(
        "servers", servers, "URL,...",
        "Report the total resource use of these servers. Default: the one "
        "at --endpoint."),
    CLI_FLAG(
        "reuse", reuse,
        "Read the objects of an earlier run with the same options, instead "
        "of writing them first. Since warp deletes objects, its earlier run "
        "needs --requests 1."),
    CLI_FLAG("cleanup", cleanup, "Remove the objects afterwards."),
    CLI_FLAG("json", json, "Print one line of JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static const char *const op_names[] = {"put",   "get",  "list", "delete",
                                       "mixed", "warp", NULL};

/* ---- a run ---- */

static double own_cpu_s(void)
{
    struct rusage r;

    getrusage(RUSAGE_SELF, &r);
    return (double)(r.ru_utime.tv_sec + r.ru_stime.tv_sec) +
           (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec) / 1e6;
}

struct bench {
    const struct options *o;
    enum load_op op;
    struct http_endpoint endpoint;
    struct tls_dialer *tls; /* NULL: plain HTTP */
    struct credentials place, keys;
    struct load_options load;
    char *prefix;
    uint64_t rss_most;
    struct server_cost before, after;
    double own_before, own_after;
    struct load_result result;
};

static void watch(void *arg)
{
    struct bench *b = arg;
    struct server_cost c = {0};

    if (server_cost_of_process(b->o->pid, &c, NULL) == 0) {
        b->rss_most = c.rss_bytes > b->rss_most ? c.rss_bytes : b->rss_most;
    }
}

static struct http_client_options trust_of(const struct bench *b)
{
    return (struct http_client_options){.endpoint = b->place.endpoint,
                                        .ca_file = b->place.ca_file,
                                        .insecure = b->o->common.insecure};
}

/* What the servers have used until now. Whoever is asked by default need not be
 * one that tells. */
static int look(const struct bench *b, struct server_cost *out, struct err *err)
{
    const struct options *o = b->o;
    struct http_client_options trust = trust_of(b);
    int rc;

    if (o->pid != 0) {
        rc = server_cost_of_process(o->pid, out, err);
        return rc != 0 ? err_wrap(err, rc, "--pid") : 0;
    }
    if (o->servers == NULL) {
        server_cost_ask(b->place.endpoint, &trust, out, NULL);
        return 0;
    }
    rc = server_cost_ask(o->servers, &trust, out, err);
    if (rc != 0) {
        return err_wrap(err, rc, "--servers");
    }
    return out->known
               ? 0
               : err_set(err, ERR_UNSUPPORTED,
                         "--servers: one of the servers does not report its "
                         "resource use; all must run this version of Godwit");
}

/* How many objects the run goes round; 0: each PUT has a new key. */
static uint64_t objects_of(const struct options *o, enum load_op op)
{
    uint64_t fit = o->size > 0 ? PREPARED_BYTES / o->size : PREPARED_MAX;

    if (o->objects != 0) {
        return o->objects;
    }
    if (op == LOAD_PUT) {
        return o->size < LARGE ? 0 : o->concurrency * LARGE_OBJECTS;
    }
    if (op == LOAD_LIST) {
        return PREPARED_MAX;
    }
    if (op == LOAD_WARP) {
        return o->concurrency > WARP_OBJECTS ? o->concurrency : WARP_OBJECTS;
    }
    fit = smaller_u64(fit, op == LOAD_DELETE ? DELETED_MAX : PREPARED_MAX);
    return fit < o->concurrency ? o->concurrency : fit;
}

/* One request at the bucket itself, by the load's own means: nginx may be the
 * peer, which knows no S3. */
static int make_bucket(struct bench *b, struct err *err)
{
    struct s3_client *client;
    int rc;

    if (b->o->unsigned_requests) {
        return 0;
    }
    rc = cli_open(&b->o->common, &client, err);
    if (rc != 0) {
        return rc;
    }
    rc = s3_client_head_bucket(client, b->o->bucket, NULL);
    if (rc != 0) { /* of one that is there the ACL would be set anew */
        rc = s3_client_create_bucket(client, b->o->bucket, false, err);
    }
    s3_client_free(client);
    return rc == ERR_BUCKET_EXISTS ? 0 : rc;
}

static int expect_all(const struct load_result *r, uint64_t count,
                      const char *what, struct err *err)
{
    if (r->requests == count) {
        return 0;
    }
    return err_set(err, ERR_IO, "%s: %llu of %llu requests failed: %s", what,
                   (unsigned long long)(count - r->requests),
                   (unsigned long long)count, r->first_error);
}

/* Write what the run reads, lists or deletes. */
static int prepare(struct bench *b, struct err *err)
{
    struct load_options l = b->load;
    int rc;

    if (b->op == LOAD_PUT || b->o->reuse) {
        return 0;
    }
    l.op = LOAD_PUT;
    l.size = b->op == LOAD_LIST ? 1 : l.size;
    l.requests = l.objects;
    l.duration_ms = 0;
    l.tick = NULL;
    l.connections = (unsigned)smaller_u64(
        l.size < LARGE ? PREPARE_CONNECTIONS : 8, l.objects);
    l.threads = 1;
    rc = load_run(&l, &b->result, err);
    return rc != 0 ? rc : expect_all(&b->result, l.objects, "prepare", err);
}

static int measure(struct bench *b, struct err *err)
{
    struct load_options *l = &b->load;
    int rc;

    l->requests = b->o->requests;
    if (b->op == LOAD_DELETE &&
        (l->requests == 0 || l->requests > l->objects)) {
        l->requests = l->objects; /* each once */
    }
    rc = look(b, &b->before, err);
    if (rc != 0) {
        return rc;
    }
    b->own_before = own_cpu_s();
    rc = load_run(l, &b->result, err);
    b->own_after = own_cpu_s();
    return rc != 0 ? rc : look(b, &b->after, err);
}

/* Removes what was written. Connections number their keys at their own pace, so
 * the highest number can be far above the count of requests. */
static int cleanup(struct bench *b, struct err *err)
{
    struct load_options l = b->load;
    struct load_result r;
    int rc;

    l.op = LOAD_DELETE;
    l.duration_ms = 0;
    l.tick = NULL;
    l.threads = 1;
    if (l.objects == 0 || b->op == LOAD_WARP) {
        l.objects = b->result.keys;
    }
    l.requests = l.objects;
    if (l.requests == 0) { /* which would mean no bound */
        return 0;
    }
    rc = load_run(&l, &r, err);
    /* A plain HTTP server answers 404 for a number that was skipped. */
    if (rc == 0 && r.errors > r.absent) {
        warnings_print(
            "--cleanup: %llu deletions failed, so objects may remain in "
            "s3://%s/%s",
            (unsigned long long)(r.errors - r.absent), l.bucket, l.prefix);
    }
    return rc;
}

/* ---- what was found ---- */

struct figures {
    double seconds, ops_per_s, mb_per_s, gb;
    double p50_ms, p99_ms, max_ms;
    double client_us; /* of its processor for each request */
    bool server_known, written_known, sent_known;
    double server_s, server_s_per_gb, server_us;
    uint64_t rss_bytes;
    uint64_t written_bytes, sent_bytes;
    double written; /* for each byte stored; 0: none was */
    double sent;    /* for each byte put or got */
};

static void judge_server(const struct bench *b, struct figures *f)
{
    const struct server_cost *before = &b->before, *after = &b->after;
    double stored = (double)b->result.stored;

    f->server_known = before->known && after->known;
    f->written_known = before->written_known && after->written_known;
    f->sent_known = before->sent_known && after->sent_known;
    f->server_s = after->cpu_s - before->cpu_s;
    f->rss_bytes =
        b->rss_most > after->rss_bytes ? b->rss_most : after->rss_bytes;
    f->written_bytes = after->written_bytes - before->written_bytes;
    f->sent_bytes = after->sent_bytes - before->sent_bytes;
    f->written = stored > 0 ? (double)f->written_bytes / stored : 0;
    f->sent = b->result.bytes > 0
                  ? (double)f->sent_bytes / (double)b->result.bytes
                  : 0;
}

static struct figures figures_of(const struct bench *b)
{
    const struct load_result *r = &b->result;
    double n = r->requests > 0 ? (double)r->requests : 1;
    struct figures f = {0};

    f.seconds = (double)r->elapsed_us / 1e6;
    f.gb = (double)r->bytes / 1e9;
    f.ops_per_s = (double)r->requests / f.seconds;
    f.mb_per_s = (double)r->bytes / 1e6 / f.seconds;
    f.p50_ms = (double)load_percentile(r, 0.5) / 1e3;
    f.p99_ms = (double)load_percentile(r, 0.99) / 1e3;
    f.max_ms = (double)r->max_us / 1e3;
    f.client_us = (b->own_after - b->own_before) * 1e6 / n;
    judge_server(b, &f);
    f.server_us = f.server_s * 1e6 / n;
    f.server_s_per_gb = f.gb > 0 ? f.server_s / f.gb : 0;
    return f;
}

static void print_server_json(const struct figures *f)
{
    if (f->server_known) {
        printf(
            ",\"server_cpu_s\":%.2f,\"server_cpu_us_per_op\":%.2f,"
            "\"server_cpu_s_per_gb\":%.3f,\"server_rss_bytes\":%llu",
            f->server_s, f->server_us, f->server_s_per_gb,
            (unsigned long long)f->rss_bytes);
    }
    if (f->written_known) {
        printf(",\"server_written_bytes\":%llu",
               (unsigned long long)f->written_bytes);
    }
    if (f->written_known && f->written > 0) {
        printf(",\"server_written_per_byte\":%.3f", f->written);
    }
    if (f->sent_known) {
        printf(",\"peers_sent_bytes\":%llu", (unsigned long long)f->sent_bytes);
    }
    if (f->sent_known && f->sent > 0) {
        printf(",\"peers_sent_per_byte\":%.3f", f->sent);
    }
}

static void print_json(const struct bench *b, const struct figures *f)
{
    const struct options *o = b->o;
    const struct load_result *r = &b->result;

    printf(
        "{\"op\":\"%s\",\"size\":%llu,\"concurrency\":%llu,\"seconds\":%.3f,"
        "\"ops\":%llu,\"errors\":%llu,\"bytes\":%llu,\"ops_per_s\":%.2f,"
        "\"mb_per_s\":%.2f,\"p50_ms\":%.3f,\"p99_ms\":%.3f,\"max_ms\":%.3f,"
        "\"client_cpu_us_per_op\":%.2f",
        op_names[b->op], (unsigned long long)o->size,
        (unsigned long long)o->concurrency, f->seconds,
        (unsigned long long)r->requests, (unsigned long long)r->errors,
        (unsigned long long)r->bytes, f->ops_per_s, f->mb_per_s, f->p50_ms,
        f->p99_ms, f->max_ms, f->client_us);
    print_server_json(f);
    printf("}\n");
}

static void print_server(const struct figures *f)
{
    char rss[TEXT_SIZE_MAX];

    if (f->server_known) {
        printf(
            "  the server: %.2f s of processor time, %.1f us for each request",
            f->server_s, f->server_us);
        if (f->gb > 0) {
            printf(", %.2f s for each GB", f->server_s_per_gb);
        }
        printf("; %s of memory\n", text_size_human(f->rss_bytes, rss));
    }
    if (f->written_known && f->written > 0) {
        printf("  written to disks: %.2f bytes for each byte stored\n",
               f->written);
    }
    if (f->sent_known && f->sent > 0) {
        printf(
            "  sent between servers: %.2f bytes for each byte uploaded or "
            "downloaded\n",
            f->sent);
    }
}

static void print_text(const struct bench *b, const struct figures *f)
{
    const struct load_result *r = &b->result;
    char size[TEXT_SIZE_MAX];

    printf("%s of %s, %llu connections, %.1f s\n", op_names[b->op],
           text_size_human(b->o->size, size),
           (unsigned long long)b->o->concurrency, f->seconds);
    printf("  %.1f ops/s, %.1f MB/s\n", f->ops_per_s, f->mb_per_s);
    printf("  latency p50 %.2f ms, p99 %.2f ms, max %.2f ms\n", f->p50_ms,
           f->p99_ms, f->max_ms);
    printf("  %llu requests, %llu errors\n", (unsigned long long)r->requests,
           (unsigned long long)r->errors);
    printf("  this program: %.1f us of processor time for each request\n",
           f->client_us);
    print_server(f);
}

static int find_op(const char *name, enum load_op *op, struct err *err)
{
    if (!names_have(op_names, name)) {
        return err_set(err, ERR_BAD_INPUT,
                       "\"%s\" is not put, get, list, delete, mixed or warp",
                       name);
    }
    *op = (enum load_op)names_find(op_names, name);
    return 0;
}

static int check_options(const struct options *o, enum load_op op,
                         struct err *err)
{
    if (strcmp(o->payload, "unsigned") != 0 &&
        strcmp(o->payload, "sha256") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--payload: \"%s\" is not unsigned or sha256",
                       o->payload);
    }
    if (strlen(o->bucket) > 63 || strpbrk(o->bucket, "/?# %") != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--bucket: \"%s\" is not a valid bucket name",
                       o->bucket);
    }
    if (o->reuse && (op == LOAD_PUT || op == LOAD_DELETE)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--reuse works only with get, list, mixed and warp");
    }
    if (o->pid != 0 && o->servers != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--pid cannot be combined with --servers");
    }
    return 0;
}

static int open_bench(struct bench *b, struct err *err)
{
    const struct options *o = b->o;
    int rc = cli_place(&o->common, &b->place, err);

    if (rc == 0) {
        rc = http_endpoint_parse(b->place.endpoint, &b->endpoint, err);
    }
    if (rc == 0 && b->endpoint.tls) {
        struct http_client_options trust = trust_of(b);
        rc = tls_dialer_new(&trust, &b->tls, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (!o->unsigned_requests) {
        rc = cli_credentials(&o->common, &b->keys, err);
        if (rc != 0) {
            return rc;
        }
        if (b->keys.session_token != NULL) {
            return err_set(
                err, ERR_UNSUPPORTED,
                "bench needs a user's access key, not temporary credentials");
        }
    }
    /* New keys in each run of PUTs, the same ones for what is read. */
    b->prefix = b->op == LOAD_PUT && objects_of(o, b->op) == 0
                    ? mem_printf("put-%08x/", (unsigned)rng_u64())
                    : mem_printf("%s-%llu/", op_names[b->op],
                                 (unsigned long long)o->size);
    b->load = (struct load_options){
        .endpoint = &b->endpoint,
        .tls = b->tls,
        .identity = {.authority = b->endpoint.authority,
                     .access_key = b->keys.access_key,
                     .secret_key = b->keys.secret_key,
                     .region = b->keys.region,
                     .unsigned_requests = o->unsigned_requests},
        .op = b->op,
        .bucket = o->bucket,
        .prefix = b->prefix,
        .size = o->size,
        .hash_payload = strcmp(o->payload, "sha256") == 0,
        .connections = (unsigned)o->concurrency,
        .threads = (unsigned)smaller_u64(o->threads, o->concurrency),
        .objects = objects_of(o, b->op),
        .duration_ms = o->duration_ms,
        .tick = o->pid != 0 ? watch : NULL,
        .tick_arg = b,
    };
    return 0;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct bench *b = mem_alloc(sizeof *b);
    struct figures f;
    int rc;

    b->o = o;
    rc = find_op(argv[rest], &b->op, err);
    rc = rc != 0 ? rc : check_options(o, b->op, err);
    rc = rc != 0 ? rc : open_bench(b, err);
    rc = rc != 0 ? rc : make_bucket(b, err);
    rc = rc != 0 ? rc : prepare(b, err);
    rc = rc != 0 ? rc : measure(b, err);
    if (rc == 0) {
        f = figures_of(b);
        if (o->json) {
            print_json(b, &f);
        } else {
            print_text(b, &f);
        }
        if (o->cleanup) {
            rc = cleanup(b, err);
        }
    }
    if (rc == 0 && b->result.errors >
                       (b->result.requests + b->result.errors) / ERRORS_SHARE) {
        rc = err_set(err, ERR_IO, "%llu requests failed: %s",
                     (unsigned long long)b->result.errors,
                     b->result.first_error);
    }
    free(b->prefix);
    credentials_free(&b->keys);
    credentials_free(&b->place);
    tls_dialer_free(b->tls);
    http_endpoint_free(&b->endpoint);
    free(b);
    return rc;
}

static const struct cli_verb verbs[] = {
    {"put", "Measure uploads."},
    {"get", "Measure downloads."},
    {"list", "Measure listings."},
    {"delete", "Measure deletions."},
    {"mixed", "Measure a mix of three GETs for each PUT."},
    {"warp",
     "Measure the default mix of MinIO's benchmark warp: 45 % GET, 30 % HEAD, "
     "15 % PUT and 10 % DELETE. "
     "Here --size is 10MiB by default, and --parallel is 20. Each PUT adds a "
     "new object, and the other requests "
     "choose an object at random. This imitates warp, and is not warp: it "
     "begins with 250 objects instead of 2,500, "
     "runs for seconds instead of minutes, and has a lighter client. Do not "
     "compare its figures with those of warp."},
    {NULL, NULL},
};

/* The verb warp has other defaults, so it reads its options by another table.
 */
static int run(int argc, char **argv)
{
    const struct cli_verb *verb =
        syntax_find_verb(&cli_bench, argv + 1, argc - 1);
    struct config_row rows[sizeof table / sizeof *table];
    struct cli_command command = cli_bench;

    if (verb == NULL || strcmp(verb->usage, "warp") != 0) {
        return cli_do(&cli_bench, argc, argv);
    }
    memcpy(rows, table, sizeof rows);
    for (struct config_row *row = rows; row->key != NULL; row++) {
        if (strcmp(row->key, "size") == 0) {
            row->deflt = "10MiB";
        } else if (strcmp(row->key, "parallel") == 0) {
            row->deflt = "20";
        }
    }
    command.table = rows;
    return cli_do(&command, argc, argv);
}

const struct cli_command cli_bench = {
    "bench",
    NULL,
    "measure a server's speed",
    "Send requests to a server, and print requests and megabytes (10^6 bytes) "
    "per second, latencies and errors. It also prints the server's processor "
    "time per request, and the bytes written to disk per byte stored. These "
    "come from the server's metrics, so they include its other work.\n\n"
    "Objects that are read, listed or deleted are written before the "
    "measurement begins. Each PUT sends a body that differs from all others in "
    "every 4 KiB. The command itself uses little processor time, except "
    "for the cipher of https. Exits with 1 if more than 1 % of the requests "
    "failed.",
    table,
    .run = run,
    CLI_ACT(act, struct options, 1, 1),
    CLI_OTHER_NAMES("concurrency", "parallel"),
    .verbs = verbs,
};
