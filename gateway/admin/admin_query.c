#include "gateway/admin/admin_query.h"

#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text.h"
#include "gateway/http/admin_switch.h"
#include "gateway/http/request.h"

#define DRY_RUN "dry-run"
#define SEPARATORS "-_"

/* Returns true if @given is @name, apart from case, separators and a final
 * "id". */
static bool resembles(const char *given, const char *name)
{
    for (;; given++, name++) {
        given += strspn(given, SEPARATORS);
        name += strspn(name, SEPARATORS);
        if (*name == '\0') {
            return *given == '\0' || text_ieq(given, "id");
        }
        if (strncasecmp(given, name, 1) != 0) {
            return false;
        }
    }
}

static int refuse_spelling(const char *given, const char *name, struct err *err)
{
    return err_set(err, ERR_BAD_INPUT, "%.64s: is not known; write %s", given,
                   name);
}

/* Returns the name, in any spelling, by which @r turns @name on; or NULL. */
static const char *find_switch(const struct request *r, const char *name)
{
    for (size_t i = 0; i < r->param_count; i++) {
        const struct request_param *p = &r->params[i];

        if (resembles(p->name, name) &&
            admin_switch_parse(p->value) != ADMIN_SWITCH_FALSE) {
            return p->name;
        }
    }
    return NULL;
}

int admin_query_check_switch(const struct request *r, const char *name,
                             struct err *err)
{
    const char *given = find_switch(r, name);

    return given != NULL && request_param(r, name) == NULL
               ? refuse_spelling(given, name, err)
               : 0;
}

static bool has(const struct request *r, const char *name)
{
    return request_param(r, name) != NULL;
}

static bool changes_nothing(const struct request *r)
{
    switch (r->op) {
        case S3_OP_AdminApply:
            return has(r, "check") || (has(r, "bucket") && !has(r, "retain"));
        case S3_OP_AdminUserPut:
            return has(r, "import") && has(r, "check");
        case S3_OP_AdminServer:
        case S3_OP_AdminDrive:
            return strcmp(request_param_text(r, "action"), "forecast") == 0;
        case S3_OP_AdminProviderTest:
            return true;
        default:
            return strcmp(r->method, "GET") == 0 ||
                   strcmp(r->method, "HEAD") == 0;
    }
}

/* The request          With dry-run    With another spelling alone
 * changes nothing      is answered     is answered
 * has a dry run        makes that      is refused
 * is any other change  is refused      is refused
 */
int admin_query_check_dry_run(const struct request *r, struct err *err)
{
    const char *given = find_switch(r, DRY_RUN);

    if (given == NULL || changes_nothing(r)) {
        return 0;
    }
    if (r->op == S3_OP_AdminPolicyPut ||
        (r->op == S3_OP_AdminErase && !has(r, "start"))) {
        return admin_query_check_switch(r, DRY_RUN, err);
    }
    return err_set(err, ERR_BAD_INPUT, "%.64s: this operation has no dry run",
                   given);
}

static int check_param(const struct request *r, const struct request_param *p,
                       const char *name, struct err *err)
{
    const char *first = request_param(r, name);

    if (first == NULL) {
        return resembles(p->name, name) ? refuse_spelling(p->name, name, err)
                                        : 0;
    }
    if (strcmp(p->name, name) == 0 && strcmp(p->value, first) != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: has two values; make a request for each", name);
    }
    return 0;
}

int admin_query_check_selection(const struct request *r,
                                const char *const *names, struct err *err)
{
    int rc = 0;

    for (; *names != NULL && rc == 0; names++) {
        for (size_t i = 0; i < r->param_count && rc == 0; i++) {
            rc = check_param(r, &r->params[i], *names, err);
        }
    }
    return rc;
}
