/* Keeps servers that differ by more than one release apart (meta/format.h).
 *
 * - Before a program first opens a member's catalogue, it asks the other
 * servers for their versions, and does not start if one is too old. The old
 * program can then still use the folder.
 * - Later starts do not ask, since there is no way back by then, and one old
 *   server must not keep the others down. Instead every connection is screened
 *   (net/screen.c), so that an old server counts as down.
 * - A member refuses the join of an old server (join.c).
 *
 * A server that is down stops nothing, whatever format the registry has for it.
 *
 * The question is a PING without an address. Every release refuses that,
 * changes nothing, and still gives its usual reply.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/workers.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "meta/format.h"

static constexpr uint64_t ASK_MS = 2000; /* as long as a ping may take */
/* Servers that are asked at once, so that few silent ones delay a start. */
static constexpr unsigned ASKERS_MAX = 32;
static constexpr char STARTED_FILE[] = "started";

/* Returns the version in the reply to a PING, or nullptr. The caller frees it.
 */
static char *version_in(const struct buf *pong)
{
    struct wire_reader in;

    wire_init(&in, pong->data, pong->len);
    get_u64(&in);
    return get_text(&in, CLUSTER_VERSION_MAX);
}

/* ---- connections ---- */

/* Returns false if @server was already known to run @version. */
static bool note_version(struct cluster *c, uint32_t server,
                         const char *version)
{
    bool is_news = true;

    pthread_mutex_lock(&c->mutex);
    for (struct peer *p = c->peers; p != nullptr; p = p->next) {
        if (p->id == server) {
            is_news = strcmp(p->version, version) != 0;
            snprintf(p->version, sizeof p->version, "%s", version);
        }
    }
    pthread_mutex_unlock(&c->mutex);
    return is_news;
}

static int validate(void *arg, uint32_t server, const struct buf *pong,
                    struct err *err)
{
    char *version = version_in(pong);
    int rc;

    if (version == nullptr) {
        return err_set(err, ERR_BAD_INPUT, "it does not say its version");
    }
    rc = format_check_version(version, err);
    if (rc != 0 && note_version(arg, server, version)) {
        log_errf(LOG_ERROR, "a server is too old, and counts as down",
                 "server %u: %s; stop that server, and start it with this "
                 "version",
                 server, err->text);
    }
    free(version);
    return rc;
}

struct net_screen cluster_screen(void)
{
    return (struct net_screen){.own_format = format_own(),
                               .oldest_format = format_oldest(),
                               .service = NET_CLUSTER,
                               .type = CLUSTER_PING,
                               .validate = validate};
}

/* ---- the first start of a version ---- */

struct inquiry {
    struct work work;
    const struct peer *peer;
    struct tls_context *tls;
    char *version; /* nullptr: it has not answered */
};

static void inquire(struct work *w)
{
    struct inquiry *q = LIST_OF(w, struct inquiry, work);
    struct net_call call = {
        .service = NET_CLUSTER, .type = CLUSTER_PING, .timeout_ms = ASK_MS};

    (void)cluster_call_outside(q->tls, q->peer->address, &call);
    q->version = version_in(&call.reply_head);
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
}

/* Fills in one of the @count items of @all for each peer. */
[[nodiscard]] static int ask_all(const struct cluster *c, struct inquiry *all,
                                 unsigned count, struct err *err)
{
    struct workers *askers =
        workers_new("versions", count < ASKERS_MAX ? count : ASKERS_MAX, count);
    int rc = 0;

    /* The list has the highest id first. */
    for (const struct peer *p = c->peers; p != nullptr; p = p->next) {
        struct inquiry *q = &all[--count];
        *q = (struct inquiry){.work.fn = inquire, .peer = p};
        rc = identity_tls(&c->identity, &q->tls, err);
        if (rc != 0) {
            break;
        }
        CHECK(workers_run(askers, &q->work));
    }
    workers_free(askers);
    return rc;
}

[[nodiscard]] static int check_answer(const struct cluster *c,
                                      const struct inquiry *q, struct err *err)
{
    struct err why;

    if (q->version == nullptr || format_check_version(q->version, &why) == 0) {
        return 0;
    }
    if (c->is_new) { /* only a member is told a version */
        return err_set(err, ERR_VERSION,
                       "server %u at %s: %s; start this server with %s, or "
                       "undo its join with godwit node rm %u --force",
                       q->peer->id, q->peer->address, why.text, q->version,
                       c->identity.server);
    }
    return err_set(err, ERR_VERSION,
                   "server %u at %s: %s; upgrade one release at a time, or "
                   "stop all servers first",
                   q->peer->id, q->peer->address, why.text);
}

static bool has_started_before(const struct cluster *c)
{
    char *path = mem_printf("%s/%s", c->identity.dir, STARTED_FILE);
    const char *own = format_program();
    struct buf text = {};
    /* A file that cannot be read only causes the question again. */
    bool has = fs_read(path, CLUSTER_VERSION_MAX, &text, nullptr) == 0 &&
               text.len == strlen(own) && memcmp(text.data, own, text.len) == 0;

    buf_free(&text);
    free(path);
    return has;
}

int cluster_check_versions(const struct cluster *c, struct err *err)
{
    struct inquiry *all;
    unsigned count = 0;
    int rc;

    for (const struct peer *p = c->peers; p != nullptr; p = p->next) {
        count++;
    }
    if (count == 0 || has_started_before(c)) {
        return 0;
    }
    all = mem_calloc(count, sizeof *all);
    rc = ask_all(c, all, count, err);
    for (unsigned i = 0; i < count; i++) {
        if (rc == 0) {
            rc = check_answer(c, &all[i], err);
        }
        free(all[i].version);
    }
    free(all);
    return rc;
}

void cluster_note_start(const struct cluster *c)
{
    struct buf text = {};
    struct err err;

    if (has_started_before(c)) {
        return;
    }
    buf_str(&text, format_program());
    if (identity_save(&c->identity, STARTED_FILE, &text, &err) != 0) {
        log_errf(LOG_WARN, "could not record this server's version", "%s",
                 err.text);
    }
    buf_free(&text);
}
