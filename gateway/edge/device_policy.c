#include "gateway/edge/device_policy.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/threads/latch.h"
#include "crypto/base64.h"
#include "crypto/tls/pki.h"
#include "fleet/agent_needs.h"
#include "fleet/edge_policy.h"
#include "fleet/former_policy.h"
#include "fleet/obedience.h"
#include "fleet/rollout.h"
#include "gateway/edge/device_ended.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/stale_redaction.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/tls_auto.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/bucket_policy.h"
#include "store/jobs/policy_walk.h"

#define PAGE 200 /* devices that are read, and then changed together */
#define RENEW_ROUNDS_MAX 4
#define NAMED_MAX 3 /* devices; more do not fit into an error */

_Static_assert(STORE_POLICY_REDACT_BYTES <= EDGE_POLICY_REDACT_BYTES &&
                   STORE_POLICY_REDACT_MAX <= EDGE_REDACT_MAX,
               "a device takes what a bucket may want");

/* The last value that was read for a name. Neighbours in the list of devices
 * mostly have the same bucket and the same group. */
struct known {
    char *name, *value;
};

/* The state of one change to any number of devices. */
struct round {
    struct request *r;
    struct device_change change;
    struct known redaction, group_policy;
    struct json_tree *defaults; /* of that group; may be NULL */
    bool proposed;              /* any command of a page */
};

static void known_set(struct known *k, const char *name, const char *value)
{
    free(k->name);
    free(k->value);
    k->name = name != NULL ? mem_strdup(name) : NULL;
    k->value = value != NULL ? mem_strdup(value) : NULL;
}

static void round_free(struct round *w)
{
    known_set(&w->redaction, NULL, NULL);
    known_set(&w->group_policy, NULL, NULL);
    json_tree_free(w->defaults);
}

/* ---- what a policy is made of ---- */

/* Reads what the policy of bucket @name redacts into w->redaction. */
static int read_redaction(struct round *w, const char *name, struct err *err)
{
    struct meta_bucket bucket = {.owner = NULL};
    struct store_policy *policy;
    int rc;

    if (w->redaction.name != NULL && strcmp(w->redaction.name, name) == 0) {
        return 0;
    }
    rc = meta_bucket_get(w->r->store->meta, name, &bucket, err);
    if (rc != 0 && rc != ERR_NO_BUCKET) {
        return rc;
    }
    policy = rc == 0 ? policy_of_bucket(&bucket) : NULL;
    known_set(&w->redaction, name,
              policy != NULL && policy->redact != NULL ? policy->redact : "");
    store_policy_free(policy);
    meta_bucket_free(&bucket);
    return 0;
}

/* Reads the policy of group @name into w->group_policy. */
static int read_group(struct round *w, const char *name, struct err *err)
{
    struct meta_device_group g = {.policy = NULL};
    int rc;

    if (w->group_policy.name != NULL &&
        strcmp(w->group_policy.name, name) == 0) {
        return 0;
    }
    rc = *name != '\0' ? meta_device_group_get(w->r->store->meta, name, &g, err)
                       : ERR_NOT_FOUND;
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    known_set(&w->group_policy, name,
              rc == 0 && *g.policy != '\0' ? g.policy : "{}");
    json_tree_free(w->defaults);
    w->defaults = json_tree_of(g.defaults);
    meta_device_group_free(&g);
    return 0;
}

/* Returns a copy of the JSON value at @path, or of @otherwise. */
static char *copy_value(const struct json_tree *json, const char *path,
                        const char *otherwise)
{
    const struct json_node *n = json_at(json_tree_root(json), path);

    return n != NULL ? mem_strndup(n->raw, n->raw_len) : mem_strdup(otherwise);
}

static bool is_empty(const char *object)
{
    return strchr(object, '"') == NULL;
}

int device_policy_check(const char *policy, size_t len, struct err *err)
{
    struct edge_policy parsed;

    if (edge_policy_read(policy, len, &parsed, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "policy");
    }
    edge_policy_free(&parsed);
    return 0;
}

/* The policy that a device is to follow, and where it comes from. */
struct composed {
    char *policy;
    char *overrides; /* NULL: none */
    char *added;     /* the document's "redact" */
    bool inherited;
    const char *of_group; /* borrowed from the round */
    uint64_t rollout;     /* the id of the one that gives it that; or 0 */
};

static void composed_free(struct composed *c)
{
    free(c->policy);
    free(c->overrides);
    free(c->added);
}

static bool is_other(const char *policy, const char *old)
{
    return strcmp(policy, old) != 0 && !(is_empty(policy) && is_empty(old));
}

static bool is_edit(const struct device_change *change)
{
    return change->own != NULL || change->patch != NULL;
}

/* Replaces *@text by the result of @patch, unless that is NULL. */
static void apply_patch(char **text, const struct json_node *patch)
{
    if (patch != NULL) {
        char *merged = json_merge(*text, patch);

        free(*text);
        *text = merged;
    }
}

/* For a device without a policy of its own. @overrides may be NULL. */
static int inherit(struct round *w, const struct json_node *overrides,
                   struct composed *out, struct err *err)
{
    struct json_tree *tree;
    char *text = NULL;

    out->policy = mem_strdup(out->of_group);
    out->inherited = !is_empty(out->policy);
    apply_patch(&text, overrides);
    apply_patch(&text, w->change.patch);
    if (text == NULL || is_empty(text)) {
        free(text);
        return 0;
    }
    out->overrides = text;
    tree = json_tree_of(text);
    apply_patch(&out->policy, json_tree_root(tree));
    json_tree_free(tree);
    return device_policy_check(out->policy, strlen(out->policy), err);
}

/* @present is the member "policy" of the settings, and @old the policy in its
 * document. */
static int compose_own(struct round *w, const struct json_node *present,
                       const char *old, struct composed *out, struct err *err)
{
    const struct json_node *overrides = json_at(present, "overrides");
    const char *given = w->change.own;
    char *own;

    if (given == NULL &&
        (overrides != NULL || json_is_true(present, "inherited") ||
         is_empty(old))) {
        return inherit(w, overrides, out, err);
    }
    own = mem_strdup(given != NULL ? given : old);
    apply_patch(&own, w->change.patch);
    if (is_empty(own)) {
        free(own);
        return inherit(w, NULL, out, err);
    }
    out->policy = own;
    return w->change.patch != NULL ? device_policy_check(own, strlen(own), err)
                                   : 0;
}

/* Agents of every release refuse a document that exceeds these limits. */
static int validate_added(const char *added, struct err *err)
{
    struct json_tree *tree = json_tree_of(added);
    const struct json_node *root = json_tree_root(tree);
    bool fits = strlen(added) <= EDGE_POLICY_REDACT_BYTES;

    for (const struct json_node *list = root != nullptr ? root->first : nullptr;
         list != nullptr; list = list->next) {
        fits &= list->count <= EDGE_REDACT_MAX;
    }
    json_tree_free(tree);
    if (!fits) {
        return err_set(err, ERR_LIMIT,
                       "policy: the bucket and the group together may add at "
                       "most %d names to a list of redact, and %u bytes; add "
                       "some of the group's names to the device's own policy",
                       EDGE_REDACT_MAX, EDGE_POLICY_REDACT_BYTES);
    }
    return 0;
}

/* A rollout gives a device the group's newest policy only when it reports or is
 * new, so that a halt keeps it from all others. */
static void choose_of_group(const struct round *w, const struct meta_device *d,
                            const struct json_node *settings,
                            struct composed *out)
{
    const struct rollout_device member = {.name = d->name,
                                          .settings = settings};
    const bool is_due = w->change.report != nullptr || d->report == nullptr;
    struct rollout r;

    out->of_group = w->group_policy.value;
    if (!rollout_read(json_tree_root(w->defaults), ROLLOUT_OF_POLICY, &r)) {
        return;
    }
    if (rollout_has_begun(&r, &member)
            ? release_is_in_share(d->name, r.share)
            : is_due && rollout_reaches(&r, &member)) {
        out->rollout = r.id;
    } else {
        out->of_group = json_text_or(r.offer, "earlier", "{}");
    }
}

/* For @d with these @settings. The caller frees @out, also after a failure. */
static int compose(struct round *w, const struct meta_device *d,
                   const struct json_node *settings, const char *old,
                   const char *group, struct composed *out, struct err *err)
{
    int rc = read_redaction(w, json_text_or(settings, "bucket", ""), err);

    if (rc != 0) {
        return rc;
    }
    rc = read_group(w, group, err);
    if (rc != 0) {
        return rc;
    }
    choose_of_group(w, d, settings, out);
    rc = compose_own(w, json_at(settings, "policy"), old, out, err);
    if (rc != 0) {
        return rc;
    }
    char *tightened = former_policy_tightened(out->of_group, out->policy);

    if (tightened != nullptr) {
        free(out->policy);
        out->policy = tightened;
    }
    out->added =
        former_policy_added(w->redaction.value, out->of_group, out->policy);
    return validate_added(out->added, err);
}

/* ---- agents that are too old ---- */

struct too_old {
    size_t count;
    struct buf names;
    struct agent_need need; /* the newest of their needs */
};

static void add_too_old(struct too_old *found, const char *device,
                        struct agent_need need)
{
    if (found->count == 0 ||
        release_is_newer(need.release, found->need.release)) {
        found->need = need;
    }
    if (++found->count <= NAMED_MAX) {
        buf_printf(&found->names, "%s%s", found->count > 1 ? ", " : "", device);
    }
}

/* A device whose agent fits its present policy no better has its alarm already,
 * and must not block the changes of its group. Whether the new policy is valid
 * is left to the change itself. */
static void note_if_too_old(struct round *w, const struct meta_device *d,
                            struct too_old *found)
{
    struct json_tree *tree, *document;
    const struct json_node *settings;
    struct composed c = {.policy = NULL};
    const char *group = w->change.group;
    const struct agent_release agent = agent_release_settled(d->report);
    char *old, *redact;

    if (d->state != META_DEVICE_ENROLLED) {
        return;
    }
    tree = json_tree_of(d->settings);
    settings = json_tree_root(tree);
    document = json_tree_of(json_text_or(settings, "policy.document", ""));
    old = copy_value(document, "policy", "{}");
    redact = copy_value(document, "redact", "");
    if (group == NULL) {
        group = json_text_or(settings, "group", "");
    }
    if (compose(w, d, settings, old, group, &c, NULL) == 0) {
        struct agent_need need = agent_need_of_policy(agent, c.policy, c.added);

        if (need.fit > agent_need_of_policy(agent, old, redact).fit) {
            add_too_old(found, d->name, need);
        }
    }
    composed_free(&c);
    free(redact);
    free(old);
    json_tree_free(document);
    json_tree_free(tree);
}

/* Checks @one device, or else those of @group, or else all. It frees @w. */
static int check_agents(struct round *w, const struct meta_device *one,
                        const char *group, struct err *err)
{
    struct too_old found = {.count = 0};
    int rc = 0;

    if (one != NULL) {
        note_if_too_old(w, one, &found);
    } else {
        struct device_walk walk = device_walk(w->r->store->meta, err);
        const struct meta_device *d;

        while ((d = device_walk_next(&walk)) != NULL) {
            if (group == NULL || device_setting_is(d, "group", group)) {
                note_if_too_old(w, d, &found);
            }
        }
        rc = device_walk_close(&walk);
    }
    if (found.count > NAMED_MAX) {
        buf_printf(&found.names, " and %zu more", found.count - NAMED_MAX);
    }
    if (found.count > 0) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "policy: " AGENT_NEED_FORMAT "; first update it on %s",
                     AGENT_NEED_ARGS(found.need),
                     (const char *)found.names.data);
    }
    buf_free(&found.names);
    round_free(w);
    return rc;
}

int device_policy_check_agents(struct request *r, const struct meta_device *d,
                               const struct device_change *change,
                               struct err *err)
{
    struct round w = {.r = r, .change = *change};

    return check_agents(&w, d, NULL, err);
}

int device_policy_check_members(struct request *r, const char *group,
                                const char *policy, struct err *err)
{
    struct round w = {.r = r};

    known_set(&w.group_policy, group, policy);
    return check_agents(&w, NULL, group, err);
}

/* ---- versions ---- */

static uint64_t era_of(const struct request *r)
{
    return meta_point_now(r->store->meta, 0).era;
}

/* See device_policy_insist. @before is the stored report. */
static bool must_insist(const struct request *r, const struct json_node *policy,
                        const struct json_node *before,
                        const struct json_node *report)
{
    return report != NULL &&
           obedience_of(policy, report) == OBEDIENCE_FOREIGN &&
           obedience_of(policy, before) == OBEDIENCE_BEHIND &&
           json_u64_or(policy, "era", 0) == era_of(r);
}

/* ---- the new settings ---- */

/* Writes the members of @settings but the policy, with @group as the group. */
static void put_others(struct json_writer *out,
                       const struct json_node *settings, const char *group)
{
    for (const struct json_node *n = settings->first; n != NULL; n = n->next) {
        if (strcmp(n->name, "policy") != 0 && strcmp(n->name, "group") != 0) {
            device_copy_member(out, n);
        }
    }
    if (*group != '\0') {
        json_write_text(out, "group", group);
    }
}

static bool has_keep_rules(const char *policy)
{
    struct json_tree *tree = json_tree_of(policy);
    const struct json_node *rules = json_at(json_tree_root(tree), "keep");
    bool has = rules != nullptr && rules->count > 0;

    json_tree_free(tree);
    return has;
}

/* Writes the member "policy". */
static int put_signed(struct round *w, const char *device, uint64_t version,
                      const struct composed *c, struct json_writer *out,
                      struct err *err)
{
    char text[BASE64_MAX(PKI_SIGNATURE_MAX)];
    struct buf redact = {0}, document = {0}, signature = {0};
    struct tls_auto *tls = w->r->gateway->tls;
    int rc;

    if (tls == NULL) {
        return err_set(err, ERR_UNAVAILABLE,
                       "policies of devices are signed by the cluster's CA: "
                       "start the server with --tls auto");
    }
    buf_str(&redact, c->added);
    edge_policy_document(device, version, c->policy, strlen(c->policy), &redact,
                         &document);
    rc =
        tls_auto_sign_policy(tls, document.data, document.len, &signature, err);
    if (rc == 0) {
        json_write_object(out, "policy");
        json_write_u64(out, "version", version);
        if (era_of(w->r) != 0) {
            json_write_u64(out, "era", era_of(w->r));
        }
        if (c->overrides != NULL) {
            json_write_raw(out, "overrides", "%s", c->overrides);
        }
        if (c->inherited) {
            json_write_bool(out, "inherited", true);
        }
        if (c->rollout != 0) {
            json_write_u64(out, "rollout", c->rollout);
        }
        if (has_keep_rules(c->policy)) {
            json_write_bool(out, "keeps", true);
        }
        json_write_text(out, "document", (const char *)document.data);
        json_write_text(out, "signature",
                        base64_write(signature.data, signature.len, text));
        json_write_end(out);
    }
    buf_free(&redact);
    buf_free(&document);
    buf_free(&signature);
    return rc;
}

/* Writes the member "policy" of the device's new settings, if it has one.
 * *@version is 0 if that is the present one. */
static int put_policy(struct round *w, const struct meta_device *d,
                      const struct json_node *settings, const char *group,
                      struct json_writer *out, uint64_t *version,
                      struct err *err)
{
    const struct json_node *present = json_at(settings, "policy");
    const char *text = json_text_or(present, "document", "");
    struct json_tree *document = json_tree_of(text);
    char *old = copy_value(document, "policy", "{}");
    char *old_redaction = copy_value(document, "redact", "");
    struct json_tree *stored = json_tree_of(d->report);
    const struct json_node *before = json_tree_root(stored);
    const struct json_node *report = w->change.report;
    struct composed c = {.policy = NULL};
    int rc = compose(w, d, settings, old, group, &c, err);

    if (rc == 0 &&
        (is_edit(&w->change) || w->change.row != nullptr ||
         is_other(c.policy, old) || strcmp(old_redaction, c.added) != 0 ||
         (c.rollout != 0 && c.rollout != json_u64_or(present, "rollout", 0)) ||
         must_insist(w->r, present, before, report))) {
        *version = obedience_next_version(
            present, report != NULL ? report : before,
            era_of(w->r) != 0 ? w->r->time_ms / 1000 : 0);
        rc = put_signed(w, d->name, *version, &c, out, err);
    } else if (*text != '\0') {
        device_copy_member(out, present);
    }
    json_tree_free(stored);
    json_tree_free(document);
    composed_free(&c);
    free(old);
    free(old_redaction);
    return rc;
}

/* Leaves the command that changes @d in the request's command buffer, which
 * stays empty if nothing changes. The new @settings go into an empty buffer. */
static int make_command(struct round *w, const struct meta_device *d,
                        struct buf *settings, uint64_t *version,
                        struct err *err)
{
    const struct device_row *row = w->change.row;
    const char *text =
        row != nullptr ? (const char *)row->settings.data : d->settings;
    const char *present, *group;
    const struct json_node *old;
    struct json_tree *tree;
    int rc;

    *version = 0;
    buf_clear(&w->r->command);
    if (json_tree_read(text, strlen(text), &tree, err) != 0) {
        return err_wrap(err, ERR_CORRUPT, "settings");
    }
    old = json_tree_root(tree);
    present = json_text_or(old, "group", "");
    group = w->change.group != NULL ? w->change.group : present;
    struct json_writer out = json_write_start(settings);

    put_others(&out, old, group);
    rc = put_policy(w, d, old, group, &out, version, err);
    json_write_finish(&out);
    if (rc == 0 && settings->len > META_DEVICE_SETTINGS_MAX) {
        rc = err_set(err, ERR_LIMIT,
                     "policy: the policy and the device's other settings are "
                     "longer than %d bytes together",
                     META_DEVICE_SETTINGS_MAX);
    }
    if (rc == 0 && (*version != 0 || strcmp(group, present) != 0)) {
        uint8_t nobodys[META_CODE_HASH];
        struct command_device next = {
            .name = bytes_of(d->name),
            .policy = bytes_of(d->policy),
            .settings = bytes_of((const char *)settings->data)};

        /* Whoever manages the former group may have an unused enrolment code.
         */
        if (row != nullptr ||
            (*present != '\0' && strcmp(group, present) != 0)) {
            rng_bytes(nobodys, sizeof nobodys);
            next.code_hash = nobodys;
        }
        if (row != nullptr) {
            next.policy = bytes_of_buf(&row->iam);
        }
        device_row_command(d, &next, w->r->time_ms, &w->r->command);
    }
    json_tree_free(tree);
    return rc;
}

/* ---- one device ---- */

static void write_planned(const struct buf *settings, struct json_writer *w)
{
    struct json_tree *tree = json_tree_of((const char *)settings->data);
    struct json_tree *document =
        json_tree_of(json_text_or(json_tree_root(tree), "policy.document", ""));
    char *policy = copy_value(document, "policy", "{}");

    json_write_raw(w, "policy", "%s", policy);
    free(policy);
    json_tree_free(document);
    json_tree_free(tree);
}

/* Returns ERR_PRECONDITION if the device has changed since @d was read. */
static int try_change(struct request *r, const struct meta_device *d,
                      const struct device_change *change, uint64_t *version,
                      struct err *err)
{
    struct round w = {.r = r, .change = *change};
    struct buf settings = {0};
    int rc = make_command(&w, d, &settings, version, err);

    if (rc == 0 && change->dry_run != nullptr) {
        write_planned(&settings, change->dry_run);
    } else if (rc == 0 && r->command.len > 0) {
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == 0) {
        device_ended_note(w.change.ended, w.r->store->meta, d, &settings);
    }
    buf_free(&settings);
    buf_clear(&r->command);
    round_free(&w);
    return rc;
}

int device_policy_change(struct request *r, const char *device,
                         const struct device_change *change, uint64_t *version,
                         struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; revision_retry(i, &rc, err); i++) {
        struct meta_device d = {.policy = NULL};
        rc = meta_device_get(r->store->meta, device, &d, err);
        if (rc == 0) {
            rc = try_change(r, &d, change, version, err);
            meta_device_free(&d);
        }
    }
    return rc;
}

int device_policy_replace(struct request *r, const struct meta_device *d,
                          const struct device_row *row, struct ended *ended,
                          struct err *err)
{
    uint64_t version;

    return try_change(r, d, &(struct device_change){.row = row, .ended = ended},
                      &version, err);
}

/* The group's policy may change between reading it and storing the device's
 * copy, so this looks again after each change. */
int device_policy_renew(struct request *r, const char *device,
                        struct ended *ended, struct err *err)
{
    const struct device_change none = {.ended = ended};
    uint64_t version = 1;
    int rc = 0;

    for (int i = 0; i < RENEW_ROUNDS_MAX && rc == 0 && version != 0; i++) {
        rc = device_policy_change(r, device, &none, &version, err);
    }
    return rc;
}

int device_policy_insist(struct request *r, const struct meta_device *d,
                         const struct json_node *report, struct err *err)
{
    struct json_tree *settings = json_tree_of(d->settings);
    struct json_tree *before = json_tree_of(d->report);
    const struct device_change change = {.report = report};
    bool must =
        must_insist(r, json_at(json_tree_root(settings), "policy"),
                    json_tree_root(before), report) ||
        stale_redaction_found(r->store->meta, json_tree_root(settings), report);
    uint64_t version;

    json_tree_free(settings);
    json_tree_free(before);
    return must ? device_policy_change(r, d->name, &change, &version, err) : 0;
}

/* ---- many devices ---- */

struct item {
    struct meta_proposal proposal;
    struct buf command; /* empty if the device stays as it is */
    struct buf settings;
    uint64_t version;
};

static void committed(struct meta_proposal *p)
{
    latch_signal(p->owner);
}

/* Proposes all commands at once, so that they share entries of the log. */
static void propose_all(struct meta *m, struct item *items, size_t count)
{
    struct latch latch;
    size_t proposed = 0;

    latch_init(&latch);
    for (size_t i = 0; i < count; i++) {
        if (items[i].command.len > 0) {
            items[i].proposal =
                (struct meta_proposal){.command = items[i].command.data,
                                       .command_len = items[i].command.len,
                                       .done = committed,
                                       .owner = &latch};
            proposed++;
            meta_propose(m, &items[i].proposal);
        }
    }
    while (!latch_wait(&latch, proposed, 60000)) {
        log_line(LOG_WARN,
                 "changes of device policies are still waiting to be committed "
                 "to the catalogue",
                 NULL);
    }
    latch_close(&latch);
}

/* Which devices a change applies to: those whose settings have this value. */
struct filter {
    const char *field, *value; /* a NULL field selects all devices */
};

/* The first device of a walk that could not take the change. */
struct misfit {
    int rc;
    struct err why;
};

/* A device whose own settings do not fit fails in every repetition, so it must
 * not keep the change from those after it. Returns 0 for such a failure. */
static int pass_misfit(struct misfit *first, const char *device, int rc,
                       const struct err *why, struct err *err)
{
    if (rc != ERR_BAD_INPUT && rc != ERR_LIMIT && rc != ERR_CORRUPT) {
        return err_set(err, rc, "device %s: %s", device, why->text);
    }
    if (first->rc == 0) {
        first->rc =
            err_set(&first->why, rc, "device %s: %s", device, why->text);
    }
    return 0;
}

/* Takes the catalogue's answer for @device. A device that was changed meanwhile
 * is tried again, and one that was removed is skipped. */
static int settle(struct round *w, const char *device, struct item *item,
                  struct json_writer *changed, struct misfit *misfit,
                  struct err *err)
{
    int rc = item->proposal.status;

    if (rc == ERR_PRECONDITION) {
        rc = device_policy_change(w->r, device, &w->change, &item->version,
                                  &item->proposal.err);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return pass_misfit(misfit, device, rc, &item->proposal.err, err);
    }
    if (rc == 0 && changed != NULL && item->version != 0) {
        json_write_object(changed, NULL);
        json_write_text(changed, "name", device);
        json_write_u64(changed, "version", item->version);
        json_write_end(changed);
    }
    return 0;
}

static int change_page(struct round *w, const struct filter *f,
                       const struct meta_device *list, size_t count,
                       struct json_writer *changed, struct misfit *misfit,
                       struct err *err)
{
    struct item *items = mem_calloc(count + 1, sizeof *items);
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct err why = {{0}};

        if (f->field != NULL &&
            !device_setting_is(&list[i], f->field, f->value)) {
            continue;
        }
        rc = make_command(w, &list[i], &items[i].settings, &items[i].version,
                          &why);
        if (rc != 0) {
            rc = pass_misfit(misfit, list[i].name, rc, &why, err);
        } else if (w->r->command.len > 0) {
            w->proposed = true;
            request_say_who(w->r);
            buf_append(&items[i].command, w->r->command.data,
                       w->r->command.len);
        }
    }
    buf_clear(&w->r->command);
    propose_all(w->r->store->meta, items, count);
    for (size_t i = 0; i < count; i++) {
        if (items[i].command.len > 0 && items[i].proposal.status == 0) {
            device_ended_note(w->change.ended, w->r->store->meta, &list[i],
                              &items[i].settings);
        }
        if (rc == 0 && items[i].command.len > 0) {
            rc = settle(w, list[i].name, &items[i], changed, misfit, err);
        }
        buf_free(&items[i].command);
        buf_free(&items[i].settings);
    }
    free(items);
    return rc;
}

static int change_many(struct request *r, const struct filter *f,
                       const struct device_change *change,
                       struct json_writer *changed, struct err *err)
{
    char after[META_DEVICE_MAX + 1] = "";
    struct misfit misfit = {.rc = 0};
    bool more = true;
    unsigned tries = 0;
    int rc = 0;

    while (rc == 0 && more) {
        struct round w = {.r = r, .change = *change};
        struct meta_device *list = NULL;
        size_t count;
        rc = meta_devices(r->store->meta, after, PAGE, &list, &count, err);
        if (rc != 0) {
            break;
        }
        rc = change_page(&w, f, list, count, changed, &misfit, err);
        /* A group or a bucket may have changed after it was read for this page,
         * so the page is repeated until it needs no change. */
        if (is_edit(change) || !w.proposed) {
            more = count == PAGE;
            tries = 0;
            if (more) {
                memcpy(after, list[count - 1].name, sizeof after);
            }
        } else {
            more = revision_retry_if(++tries, rc == 0, &rc, err);
        }
        for (size_t i = 0; i < count; i++) {
            meta_device_free(&list[i]);
        }
        free(list);
        round_free(&w);
    }
    return rc == 0 && misfit.rc != 0
               ? err_set(err, misfit.rc, "%s", misfit.why.text)
               : rc;
}

int device_policy_renew_all(struct request *r, const char *bucket,
                            struct err *err)
{
    const struct filter f = {"bucket", bucket};
    const struct device_change none = {.own = NULL};

    return change_many(r, &f, &none, NULL, err);
}

int device_policy_spread(struct request *r, const char *group,
                         const struct device_change *change,
                         struct json_writer *changed, struct err *err)
{
    const struct filter f = {group != NULL ? "group" : NULL, group};

    return change_many(r, &f, change, changed, err);
}
