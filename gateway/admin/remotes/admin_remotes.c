/* Other stores below /-/: /-/remotes and the routes below it. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/http_endpoint.h"
#include "crypto/tls/ca_bundle.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_names.h"
#include "store/keys/remote.h"
#include "store/remotes/guard/remote_identity.h"
#include "store/remotes/guard/remote_marks.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/links/link_rights.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define LOSES "ids,times"
#define LITERAL_KEYS "literal-keys"
#define DEFAULT_REGION "us-east-1"
#define ACCEPT_MAX 64 /* more than all that can be accepted */

static int write_abilities(struct request *r, const char *name, struct err *err)
{
    struct remote_marks m;
    int rc = remote_recorded(r->store, name, "", &m, err);
    uint64_t protocol = remote_marks_protocol(&m);

    json_write_text(
        r->json, "store",
        protocol != 0 ? remote_kind_name(remote_kind_of(protocol)) : "");
    json_write_text(
        r->json, "assume",
        (m.of[MARK_ASSUMED] & REMOTE_LITERAL_KEYS) != 0 ? LITERAL_KEYS : "");
    json_write_text(
        r->json, "accept",
        (m.of[MARK_ASSUMED] & REMOTE_MAY_LOSE_LOCKS) != 0 ? "locks" : "");
    return rc;
}

int admin_remotes(struct request *r, struct err *err)
{
    struct json_writer *w = r->json;
    struct meta_remote *list = NULL;
    size_t count = 0;
    int rc = meta_remotes(r->store->meta, &list, &count, err);

    json_write_array(w, "remotes");
    for (size_t i = 0; i < count && rc == 0; i++) {
        json_write_object(w, NULL);
        json_write_text(w, "name", list[i].name);
        json_write_text(w, "url", list[i].url);
        json_write_text(w, "region", list[i].region);
        json_write_text(w, "access_key", list[i].access_key);
        json_write_text(w, "users", list[i].users);
        json_write_u64(w, "created_ms", list[i].created_ms);
        ca_bundle_describe(list[i].ca, w, "ca");
        rc = write_abilities(r, list[i].name, err);
        json_write_end(w);
    }
    meta_remotes_free(list, count);
    return rc;
}

/* ---- adding ---- */

/* A name stands in the place of a region in an ARN. Whoever can change the
 * remote of a site receives all secret keys. */
static int check_name(struct request *r, const char *name, struct err *err)
{
    if (!name_is_plain(name, "-", META_REMOTE_NAME_MAX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "name: must have 1 to %d letters, digits or hyphens",
                       META_REMOTE_NAME_MAX);
    }
    return !site_is_remote_name(name) || admin_may_manage_sites(r)
               ? 0
               : ADMIN_REPLIED;
}

/* Returns false, with a message, if the member @name is too short or long. */
static bool fits(const char *name, const char *text, size_t min, size_t max,
                 struct err *err)
{
    bool good = strlen(text) >= min && strlen(text) <= max;

    if (!good) {
        err_set(err, ERR_BAD_INPUT, "%s: must have %zu to %zu bytes", name, min,
                max);
    }
    return good;
}

/* A request to add or change a remote. What it does not name is NULL. */
struct wish {
    const char *name, *url, *region, *access_key, *secret, *users, *ca;
    const char *accept, *assume;
    struct meta_remote old; /* zeroed for a new remote */
    bool overtaken; /* @old was replaced before the change could be stored */
};

typedef int wish_fn(struct request *r, struct wish *w, struct err *err);

struct wish_attempt {
    struct request *request;
    struct wish *wish;
    wish_fn *change;
};

static int attempt_wish(void *arg, const struct meta_remote *stored,
                        bool *overtaken, struct err *err)
{
    const struct wish_attempt *a = arg;
    int rc;

    a->wish->old = *stored;
    a->wish->overtaken = false;
    rc = a->change(a->request, a->wish, err);
    a->wish->old = (struct meta_remote){0}; /* it was borrowed */
    *overtaken = a->wish->overtaken;
    return rc;
}

/* Has @change work on the stored remote, as often as remote_change needs. */
static int change_remote(struct request *r, struct wish *w, wish_fn *change,
                         struct err *err)
{
    struct wish_attempt a = {r, w, change};
    int rc = remote_change(r->store, w->name, attempt_wish, &a, err);

    return rc == ERR_BUSY && w->overtaken ? err_wrap(err, rc, "%s", w->name)
                                          : rc;
}

/* Reads the body's member "ca" into @out. Without that member, a remote keeps
 * the CA that it has. */
static int read_ca(const struct wish *w, const char *url, struct buf *out,
                   struct err *err)
{
    if (w->ca != NULL) {
        return remote_read_ca("ca", w->ca, url, out, err);
    }
    buf_str(out, w->old.name != NULL ? w->old.ca : "");
    return 0;
}

static int replace(struct request *r, const struct meta_remote *old,
                   const struct meta_remote *remote, struct err *err)
{
    buf_clear(&r->command);
    remote_put_command(old, remote, r->time_ms, &r->command);
    return request_propose_wait(r, NULL, err);
}

struct reversal {
    struct request *request;
    const struct meta_remote *refused, *old;
};

/* If a later change has named other users or another address, that was reported
 * as done, and so it stays. */
static int attempt_reversal(void *arg, const struct meta_remote *stored,
                            bool *overtaken, struct err *err)
{
    const struct reversal *v = arg;
    struct meta_remote back = *v->old;
    int rc;

    if (stored->name == NULL || strcmp(stored->url, v->refused->url) != 0) {
        return 0;
    }
    if (strcmp(stored->users, v->refused->users) != 0) {
        back.users = stored->users;
    }
    rc = replace(v->request, stored, &back, err);
    *overtaken = rc == ERR_PRECONDITION;
    return rc;
}

/* Puts @old in the place of @refused. */
static void take_back(struct request *r, const struct meta_remote *refused,
                      const struct meta_remote *old)
{
    struct reversal v = {r, refused, old};
    struct err ignored = {{0}}; /* the caller reports the refusal */

    (void)remote_change(r->store, old->name, attempt_reversal, &v, &ignored);
}

static int save(struct request *r, struct wish *w,
                const struct meta_remote *remote, enum remote_kind kind,
                struct err *err)
{
    const struct meta_remote *old = &w->old;
    bool same_url =
        old->name == NULL || http_endpoint_same(old->url, remote->url);
    int rc;

    if (!same_url && site_is_remote_name(remote->name) &&
        site_move(r->store, remote, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "%s: url", remote->name);
    }
    rc = replace(r, old, remote, err);
    if (rc == ERR_PRECONDITION) {
        w->overtaken = true;
        return rc;
    }
    if (rc == 0 && !site_owns_remote(remote) &&
        remote_accept(r->store, remote,
                      same_url ? REMOTE_SAME_URL : REMOTE_NEW_URL, NULL,
                      err) != 0) {
        if (old->name != NULL) { /* nothing has counted at the new address */
            take_back(r, remote, old);
        }
        rc = err_wrap(err, ERR_BAD_INPUT, "%s: url", remote->name);
    }
    if (rc == ERR_LIMIT) {
        return admin_refuse(r, S3_PreconditionFailed,
                            "the limit of %d remotes is reached",
                            META_REMOTES_MAX);
    }
    json_write_text(r->json, "store", remote_kind_name(kind));
    json_write_text(r->json, "users", remote->users);
    ca_bundle_describe(remote->ca, r->json, "ca");
    return rc;
}

static char *choose(const char *named, char *old, const char *otherwise)
{
    if (named != NULL) {
        return (char *)named;
    }
    return old != NULL ? old : (char *)otherwise;
}

/* The result borrows from @w. Receipts, proofs and the followed copy name a
 * remote by its address, so that keeps its first spelling. */
static struct meta_remote merge(const struct wish *w)
{
    struct meta_remote m = w->old;

    m.name = (char *)w->name;
    if (m.url == NULL ||
        (w->url != NULL && !http_endpoint_same(w->url, m.url))) {
        m.url = choose(w->url, NULL, "");
    }
    m.region = choose(w->region, m.region, DEFAULT_REGION);
    m.access_key = choose(w->access_key, m.access_key, "");
    m.users = choose(w->users, m.users, "");
    return m;
}

static int check_fields(const struct wish *w, const struct meta_remote *m,
                        struct err *err)
{
    if (!(fits("url", m->url, 1, META_REMOTE_URL_MAX, err) &&
          fits("region", m->region, 1, META_REMOTE_REGION_MAX, err) &&
          fits("access_key", m->access_key, 1, META_ACCESS_KEY_MAX, err) &&
          fits("users", m->users, 0, META_REMOTE_USERS_MAX, err) &&
          fits("accept", w->accept, 0, ACCEPT_MAX, err))) {
        return ERR_BAD_INPUT;
    }
    if ((w->access_key != NULL || w->secret != NULL) &&
        !fits("secret", choose(w->secret, NULL, ""), 1, META_SECRET_KEY_MAX,
              err)) {
        return ERR_BAD_INPUT;
    }
    if (strstr(m->users, ", ") != NULL || strstr(m->users, " ,") != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "users: must be separated by commas without spaces");
    }
    if (w->assume != NULL &&
        !names_have(STRINGS("", LITERAL_KEYS), w->assume)) {
        return err_set(err, ERR_BAD_INPUT,
                       "assume: must be " LITERAL_KEYS ", or empty");
    }
    return 0;
}

static bool accepts(const struct wish *w, const char *loss)
{
    char list[ACCEPT_MAX + 3], item[ACCEPT_MAX];

    snprintf(list, sizeof list, ",%s,", w->accept);
    snprintf(item, sizeof item, ",%s,", loss);
    return strstr(list, item) != NULL;
}

/* Whoever added a plain store has given the consent already. */
static bool has_consent(struct store *store, const struct wish *w)
{
    struct remote_marks m;

    if (accepts(w, "ids") && accepts(w, "times")) {
        return true;
    }
    return remote_recorded(store, w->name, "", &m, NULL) == 0 &&
           remote_marks_exist(&m) &&
           remote_kind_of(remote_marks_protocol(&m)) == REMOTE_PLAIN;
}

static void set_assumed(const void *wish, struct remote_marks *m)
{
    const struct wish *w = wish;
    uint64_t *assumed = &m->of[MARK_ASSUMED];

    if (w->assume != NULL) {
        *assumed &= ~(uint64_t)REMOTE_LITERAL_KEYS;
        *assumed |= w->assume[0] != '\0' ? REMOTE_LITERAL_KEYS : 0;
    }
    *assumed |= accepts(w, "locks") ? REMOTE_MAY_LOSE_LOCKS : 0;
}

static int assume(struct request *r, const struct wish *w,
                  const struct meta_remote *remote, struct err *err)
{
    struct command_actor actor;
    int rc;

    request_who(r, &actor);
    rc = remote_change_marks(r->store, remote, "", set_assumed, w, &actor, err);
    return admin_show_error(r, rc, err);
}

struct new_key {
    struct request *request;
    const struct meta_remote *remote;
};

static int tell_denied_rights(void *new_key, struct remote_use u,
                              struct err *err)
{
    const struct new_key *k = new_key;
    struct buf warning = {0};

    (void)err;
    if (u.kind == USE_LINK) {
        link_rights_try_key(k->request->store, k->remote, u.rules, &warning);
    } else if (u.kind == USE_CLASS) {
        remote_try_deletion(k->request->store, k->remote, u, &warning);
    }
    if (warning.len > 0) {
        json_write_text(k->request->json, NULL, (const char *)warning.data);
    }
    buf_free(&warning);
    return 0;
}

/* The key is stored by now, so a failure only shortens the list. */
static void try_uses(struct request *r, const struct meta_remote *remote)
{
    struct new_key k = {r, remote};

    json_write_array(r->json, "denied_rights");
    remote_uses_each(r->store, remote->name, tell_denied_rights, &k,
                     &(struct err){{0}});
    json_write_end(r->json);
}

/* Nothing is stored unless the store has passed the trials. */
static int put_remote(struct request *r, struct wish *w,
                      const struct meta_remote *remote, struct err *err)
{
    enum remote_kind kind = REMOTE_PLAIN;
    bool changes_key = w->old.name != NULL &&
                       strcmp(remote->access_key, w->old.access_key) != 0;
    int rc = remote_try(r->store, remote, &kind, err);

    if (rc == 0 && changes_key) {
        rc = remote_try_rights(r->store, &w->old, remote, err);
    }
    if (rc != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "%s", remote->name);
    }
    if (kind == REMOTE_PLAIN && !has_consent(r->store, w)) {
        return admin_refuse(
            r, S3_PreconditionFailed,
            "%s accepts the access key, but speaks only plain S3, so replicas "
            "there will not keep their "
            "version ids and times. To allow this, add --accept " LOSES,
            remote->name);
    }
    rc = save(r, w, remote, kind, err);
    if (rc == 0 && changes_key) {
        try_uses(r, remote);
    }
    if (rc != 0 || (w->assume == NULL && !accepts(w, "locks"))) {
        return rc;
    }
    return assume(r, w, remote, err);
}

/* Unless the request names a region, the store at a new address does. It is
 * written to @found, which @remote then borrows. */
static int find_region(struct request *r, const struct wish *w,
                       struct meta_remote *remote, char found[S3_REGION_SIZE],
                       struct err *err)
{
    if (w->region != nullptr || (w->old.name != nullptr &&
                                 http_endpoint_same(w->old.url, remote->url))) {
        return 0;
    }
    if (remote_find_region(r->store, remote, found, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "%s", remote->name);
    }
    if (found[0] != '\0') {
        remote->region = found;
    }
    return 0;
}

static int apply_wish(struct request *r, struct wish *w, struct err *err)
{
    struct meta_remote remote = merge(w);
    struct buf ca = {0}, sealed = {0};
    char region[S3_REGION_SIZE];
    int rc = check_fields(w, &remote, err);

    if (rc == 0) {
        rc = read_ca(w, remote.url, &ca, err);
        remote.ca = (char *)ca.data;
    }
    if (rc == 0 && w->secret != NULL) {
        if (remote_seal(r->store, w->name, w->secret, &sealed, err) != 0) {
            rc = err_wrap(err, ERR_BAD_INPUT, "%s", w->name);
        }
        remote.secret = sealed.data;
        remote.secret_len = sealed.len;
    }
    if (rc == 0) {
        rc = find_region(r, w, &remote, region, err);
    }
    if (rc == 0) {
        rc = put_remote(r, w, &remote, err);
    }
    buf_free(&sealed);
    buf_free(&ca);
    return rc;
}

int admin_remote_put(struct request *r, struct err *err)
{
    struct wish w = {.name = admin_member_text(r, "name", ""),
                     .url = admin_member_text(r, "url", NULL),
                     .region = admin_member_text(r, "region", NULL),
                     .access_key = admin_member_text(r, "access_key", NULL),
                     .secret = admin_member_text(r, "secret", NULL),
                     .users = admin_member_text(r, "users", NULL),
                     .accept = admin_member_text(r, "accept", ""),
                     .assume = admin_member_text(r, "assume", NULL),
                     .ca = admin_member_text(r, "ca", NULL)};
    int rc = check_name(r, w.name, err);

    return rc == 0 ? change_remote(r, &w, apply_wish, err) : rc;
}

/* ---- another CA ---- */

static int trust(struct request *r, struct wish *w, struct err *err)
{
    struct meta_remote remote = w->old;
    enum remote_kind kind = REMOTE_PLAIN;
    struct buf ca = {0};
    int rc;

    if (remote.name == NULL) { /* @err says so already */
        return admin_show_error(r, ERR_NOT_FOUND, err);
    }
    rc = read_ca(w, remote.url, &ca, err);
    remote.ca = (char *)ca.data;
    if (rc == 0 && remote_try(r->store, &remote, &kind, err) != 0) {
        rc = err_wrap(err, ERR_BAD_INPUT, "%s", remote.name);
    }
    if (rc == 0 && site_owns_remote(&remote)) {
        rc = site_trust(r->store, remote.name + strlen(SITE_REMOTE_PREFIX),
                        remote.ca, err);
    }
    rc = rc == 0 ? save(r, w, &remote, kind, err) : rc;
    buf_free(&ca);
    return rc;
}

int admin_remote_trust(struct request *r, struct err *err)
{
    struct wish w = {.name = admin_member_text(r, "name", ""),
                     .ca = admin_member_text(r, "ca", "")};
    int rc = check_name(r, w.name, err);

    return rc == 0 ? change_remote(r, &w, trust, err) : rc;
}

int admin_remote_accept(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    struct meta_remote remote = {0};
    struct command_actor actor;
    int rc = check_name(r, name, err);

    request_who(r, &actor);
    rc = rc == 0 ? meta_remote_get(r->store->meta, name, &remote, err) : rc;
    if (rc == 0 && site_owns_remote(&remote)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "a replaced site must leave the group, and join it again");
    } else if (rc == 0 && remote_accept(r->store, &remote, REMOTE_REPLACED,
                                        &actor, err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION, "%s", name);
    }
    json_write_text(r->json, "name", name);
    meta_remote_free(&remote);
    return admin_show_error(r, rc, err);
}

/* ---- a bucket there ---- */

/* ?name of the remote, ?bucket, and ?lock for a bucket that is created. */
int admin_remote_bucket(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    const char *bucket = admin_param_text(r, "bucket"), *why;
    struct meta_remote remote = {0};
    bool created = false;
    int rc = check_name(r, name, err);

    if (rc == 0 && !s3_bucket_name_valid(bucket, &why)) {
        rc = err_set(err, ERR_BAD_INPUT, "bucket: %s", why);
    }
    rc = rc == 0 ? meta_remote_get(r->store->meta, name, &remote, err) : rc;
    if (rc == 0 &&
        remote_prepare_bucket(r->store, &remote, bucket,
                              admin_boolean(r, "lock"), &created, err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION, "%s/%s", name, bucket);
    }
    json_write_bool(r->json, "created", created);
    meta_remote_free(&remote);
    return admin_show_error(r, rc, err);
}

/* ---- removing ---- */

int admin_remote_remove(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    int rc = check_name(r, name, err);

    if (rc == 0) {
        COMMAND(&r->command, REMOTE_REMOVE, .name = bytes_of(name));
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == ERR_PRECONDITION) {
        err_set(err, rc,
                "%s: the remote is still used by a bucket link, a move, "
                "a storage class or godwit catalogue follow",
                name);
    } else if (rc == ERR_NOT_FOUND) {
        err_set(err, rc, "%s: there is no such remote", name);
    }
    return admin_show_error(r, rc, err);
}
