#include "store/mirror/census.h"

#include "base/err.h"
#include "store/mirror/plan.h"

static bool suffice(unsigned seen, struct census_size size)
{
    return plan_has_every_write(size.servers, size.voters, seen);
}

/* A server that was still joining is not part of what the others know. */
static bool counts(const struct census_server *s)
{
    return s->is_read && s->knows.servers != 0;
}

int census_judge(struct census_size own, const struct census_server *all,
                 size_t count, struct err *err)
{
    struct census_size strictest = own;
    unsigned read = 0, seen = 0;

    for (size_t i = 0; i < count; i++) {
        read += all[i].is_read;
        seen += counts(&all[i]);
    }
    /* No other mirror exists. */
    if (own.servers <= count && (read == count || count == 1)) {
        return 0;
    }
    if (own.servers == 0) {
        return err_set(err, ERR_PRECONDITION,
                       "this server was still joining, so its mirror does not "
                       "say how many servers there are: restore another "
                       "server, or add --incomplete");
    }
    /* A server that was stopped knows nothing of those that joined later. */
    for (size_t i = 0; i < count && suffice(seen, strictest); i++) {
        strictest = counts(&all[i]) ? all[i].knows : strictest;
    }
    if (suffice(seen, strictest)) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "these are the usable mirrors of only %u of %llu servers, "
                   "and the others may have later writes: add their drives "
                   "with --other-drive. If those are lost, add --incomplete",
                   seen, (unsigned long long)strictest.servers);
}
