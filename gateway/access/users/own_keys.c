#include "gateway/access/users/own_keys.h"

#include "base/err.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/users/identities.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "store/identity/person_keys.h"
#include "store/identity/session.h"

bool own_keys_are_asked(const struct request *r)
{
    return s3_op_has(r->op, ROUTE_OWN_KEYS) && admin_boolean(r, "own");
}

int own_keys_check(const struct request *r, struct err *err)
{
    const struct session *s = r->session;

    return s != NULL && s->claims.kind == SESSION_PERSON && s->policy == NULL
               ? person_keys_check(r->store, &s->claims, err)
               : err_set(err, ERR_DENIED,
                         "this request must be signed with temporary "
                         "credentials. Get them by signing in through an "
                         "identity provider, without a session policy");
}

bool own_keys_authorize(struct request *r, const char *action)
{
    struct err err = {{0}};
    int rc = own_keys_check(r, &err);

    r->rule = rc == 0 ? AUDIT_BY_OWNER : AUDIT_BY_OTHER;
    if (rc == 0 && s3_is_forbidden(r, action)) {
        r->rule = AUDIT_BY_USER_POLICY;
        rc = err_set(&err, ERR_DENIED, "a policy denies %s", action);
    }
    if (rc != 0) {
        identities_reply_err(r, rc, &err);
    }
    return rc == 0;
}
