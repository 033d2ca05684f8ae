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

int admin_query_check_dry_run(const struct request *r, struct err *err)
{
    if (strcmp(r->method, "GET") == 0 || strcmp(r->method, "HEAD") == 0) {
        return 0;
    }
    for (size_t i = 0; i < r->param_count; i++) {
        const struct request_param *p = &r->params[i];

        if (!resembles(p->name, DRY_RUN) ||
            admin_switch_parse(p->value) == ADMIN_SWITCH_FALSE) {
            continue;
        }
        if (r->op != S3_OP_AdminErase && r->op != S3_OP_AdminPolicyPut) {
            return err_set(err, ERR_BAD_INPUT,
                           "%.64s: this operation has no dry run", p->name);
        }
        if (request_param(r, DRY_RUN) == NULL) {
            return refuse_spelling(p->name, DRY_RUN, err);
        }
    }
    return 0;
}

static int check_param(const struct request *r, const struct request_param *p,
                       const char *name, struct err *err)
{
    const char *first = request_param(r, name);

    if (!resembles(p->name, name)) {
        return 0;
    }
    if (first == NULL) {
        return refuse_spelling(p->name, name, err);
    }
    if (strcmp(p->value, first) != 0) {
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
