#include "gateway/admin/users/admin_sign_out.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/names.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/signin/directory.h"
#include "gateway/signin/dn.h"
#include "gateway/signin/signin.h"
#include "store/identity/person.h"
#include "store/identity/person_keys.h"
#include "store/identity/sign_out.h"
#include "store/remotes/sites/site_state.h"

static void add_hash(const struct record_row *p, const char *login,
                     struct buf *hashes)
{
    char hash[RECORD_ROW_HASH + 1];

    record_row_hash(p->stored.name, login, hash);
    provider_list_add(hashes, hash);
}

static int sign_out_each(struct request *r, const struct buf *hashes,
                         struct err *err)
{
    const char *rest = (const char *)hashes->data;

    CHECK(hashes->len > 0); /* a success must have signed somebody out */
    for (char *hash; (hash = provider_list_next(&rest)) != nullptr;) {
        buf_clear(&r->command);
        int rc = sign_out_person_command(r->store, hash, &r->command, err);
        free(hash);
        if (rc != 0 || (rc = request_propose_wait(r, nullptr, err)) != 0) {
            return rc;
        }
    }
    return 0;
}

/* The directory knows further names of a person, such as a mail address. If it
 * does not confirm @login, @why says so, and only the records count. */
static void ask_directory(struct request *r, const struct record_row *p,
                          const char *login, struct buf *hashes,
                          struct err *why)
{
    struct directory_person who = {.dn = nullptr};

    if (signin_ask_directory(r->gateway->signin, p, login, nullptr, &who,
                             why) == 0 ||
        who.disabled) {
        add_hash(p, who.name, hashes);
    }
    directory_person_free(&who);
}

/* @login is the @name as a session would carry it. */
static int sign_out_named(struct request *r, const struct record_row *p,
                          const char *name, const char *login, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf hashes = {};
    char *dn = provider_is_directory(p) ? dn_canonical(name) : nullptr;
    struct err why = {};
    int rc =
        person_keys_find(r->store, p, STRINGS(name, login, dn), &hashes, err);

    free(dn);
    if (rc != 0) {
        return rc;
    }
    if (provider_is_directory(p)) {
        ask_directory(r, p, person_login_in(p, name), &hashes, &why);
    }
    if (hashes.len > 0) {
        return sign_out_each(r, &hashes, err);
    }
    /* An unused token has left no record, and neither has release 0.8.0. */
    add_hash(p, login, &hashes);
    rc = sign_out_each(r, &hashes, err);
    if (rc != 0) {
        return rc;
    }
    if (provider_is_directory(p)) {
        return err_set(err, ERR_NOT_FOUND,
                       "nobody is known to be signed in as %.128s, and the "
                       "directory does not confirm that name: %s",
                       name, why.text);
    }
    return err_set(err, ERR_NOT_FOUND,
                   "nobody is known to have signed in as %.128s in the last 30 "
                   "days; give the person's claim preferred_username, upn, oid "
                   "or sub, or a verified email. Only the sessions and tokens "
                   "whose sub is exactly this name have ended",
                   name);
}

static void tell_of_other_sites(struct request *r)
{
    struct site_state group = {.sites = nullptr};

    if (site_state_read(r->store, false, &group, &(struct err){}) != 0 ||
        group.own != nullptr) {
        notices_add(r,
                    "each site has its own identity providers, so repeat this "
                    "at the other sites");
    }
    site_state_free(&group);
}

int admin_sign_out(struct request *r, const struct record_row *p,
                   const char *name, struct err *err)
{
    const char *login = person_login_in(p, name);
    char *folded =
        provider_is_directory(p) ? dn_fold(login, strlen(login)) : nullptr;
    int rc =
        sign_out_named(r, p, name, folded != nullptr ? folded : login, err);

    free(folded);
    tell_of_other_sites(r);
    return rc;
}
