#include "store/remotes/sites/site_patterns.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "policy/store_policy.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

static int refuse_silent(const char *url, struct err *err)
{
    return err_wrap(err, ERR_PRECONDITION,
                    "cannot ask the site %s whether it reads patterns", url);
}

static int ask(struct s3_client *client, const char *url, struct err *err)
{
    struct json_tree *status = nullptr;
    int rc = site_ask_status(client, &status, err);
    bool takes = json_is_true(json_tree_root(status), SITE_TAKES_PATTERNS);

    json_tree_free(status);
    if (rc != 0) {
        return refuse_silent(url, err);
    }
    return takes ? 0
                 : err_set(err, ERR_PRECONDITION,
                           "the site %s cannot read a rule with a pattern; "
                           "upgrade all its servers first",
                           url);
}

int site_patterns_validate_group(struct store *store, struct err *err)
{
    [[gnu::cleanup(site_state_free)]] struct site_state s = {};
    int rc = site_state_read(store, false, &s, err);

    for (size_t i = 0; rc == 0 && s.own != nullptr && i < s.site_count; i++) {
        const struct site *site = &s.sites[i];
        struct s3_client *client = nullptr;

        if (site->member && site != s.own) {
            rc = site_client(store, site, &client, err) == 0
                     ? ask(client, site->url, err)
                     : refuse_silent(site->url, err);
        }
        s3_client_free(client);
    }
    return rc;
}

/* ---- joining ---- */

static int find_patterns(struct store *store, bool *found, struct err *err)
{
    struct meta_record *list = nullptr;
    size_t count = 0;
    int rc = meta_barrier(store->meta, err);

    CHECK(!*found);
    if (rc != 0) {
        return rc;
    }
    rc = meta_records_local(store->meta,
                            (enum meta_record_kind)META_CONFIG_STORE_POLICY,
                            &list, &count, err);
    for (size_t i = 0; i < count && rc == 0 && !*found; i++) {
        struct store_policy *policy = nullptr;

        rc = store_policy_read(list[i].value, list[i].len, &policy, err);
        *found = store_policy_has_patterns(policy);
        store_policy_free(policy);
    }
    meta_records_free(list, count);
    return rc;
}

int site_patterns_validate_peer(struct store *store, struct s3_client *client,
                                const char *url, struct err *err)
{
    bool found = false;
    int rc = find_patterns(store, &found, err);

    return rc == 0 && found ? ask(client, url, err) : rc;
}

/* It does not know this cluster's key yet, but it accepts its own. */
static int ask_as_itself(struct store *store, const struct site_items *there,
                         struct site site, struct err *err)
{
    const char *moved = site_text(site_find_note(there, SITE_ADDRESS, site.id));
    const char *ca = site_text(site_find_note(there, SITE_CA, site.id));
    struct s3_client *client = nullptr;

    site.url = moved[0] != '\0' ? moved : site.url;
    if (site_connect_as_itself(store, &site, ca, &client, err) != 0) {
        return refuse_silent(site.url, err);
    }
    int rc = ask(client, site.url, err);

    s3_client_free(client);
    return rc;
}

int site_patterns_validate_join(struct store *store, struct s3_client *client,
                                const char *url, const struct site_items *there,
                                const char *asked, struct err *err)
{
    bool found = false;
    int rc = find_patterns(store, &found, err);

    if (rc == 0 && found) {
        rc = ask(client, url, err);
    }
    for (size_t i = 0; found && rc == 0 && i < there->count; i++) {
        struct site site;

        if (!site_read(&there->list[i], &site)) {
            continue;
        }
        if (site.member && strcmp(site.cluster, asked) != 0) {
            rc = ask_as_itself(store, there, site, err);
        }
        site_fields_free(&site.fields);
    }
    return rc;
}
