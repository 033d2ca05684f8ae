#include "gateway/http/admin_switch.h"

#include <stddef.h>

#include "base/text.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"

enum admin_switch admin_switch_parse(const char *value)
{
    if (value == NULL) {
        return ADMIN_SWITCH_MISSING;
    }
    if (text_ieq(value, "true") || text_ieq(value, "1")) {
        return ADMIN_SWITCH_TRUE;
    }
    if (text_ieq(value, "false") || text_ieq(value, "0") ||
        text_ieq(value, "no") || text_ieq(value, "off")) {
        return ADMIN_SWITCH_FALSE;
    }
    return ADMIN_SWITCH_OTHER;
}

bool admin_switch_is_true(struct request *r, const char *name)
{
    enum admin_switch s = admin_switch_parse(request_param(r, name));

    if (s == ADMIN_SWITCH_OTHER) {
        notices_add(r, "%s was taken as false; to turn it on, write %s=true",
                    name, name);
    }
    return s == ADMIN_SWITCH_TRUE;
}

bool admin_switch_is_on(const struct request *r, const char *name)
{
    enum admin_switch s = admin_switch_parse(request_param(r, name));

    return s == ADMIN_SWITCH_TRUE || s == ADMIN_SWITCH_OTHER;
}

bool admin_switch_is_given(struct request *r, const char *name)
{
    enum admin_switch s = admin_switch_parse(request_param(r, name));

    if (s == ADMIN_SWITCH_FALSE) {
        notices_add(r,
                    "%s is on whatever its value; to turn it off, leave it out",
                    name);
    }
    return s != ADMIN_SWITCH_MISSING;
}
