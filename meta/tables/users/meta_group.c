#include "meta/tables/users/meta_group.h"

#include <string.h>

#include "base/err.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/users/span.h"

int meta_groups_in(struct meta *m, struct meta_span span,
                   struct meta_user **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT name, created, policy FROM user_group WHERE" IN_SPAN(
                "name"),
            SPAN_VALUES(span)));

    return QUERY_ROWS(q, meta_user_row, meta_user_drop, out, count);
}

int meta_groups(struct meta *m, struct meta_user **out, size_t *count,
                struct err *err)
{
    return meta_groups_in(m, (struct meta_span){"", "", 0}, out, count, err);
}

int meta_group_get(struct meta *m, const char *name, struct meta_user *out,
                   struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT name, created, policy FROM user_group WHERE name = ?1",
            STRING(name)));

    if (query_expect(&q, ERR_NOT_FOUND, "there is no group %s", name)) {
        meta_user_row(q.row, out);
    }
    return query_close(&q);
}

int meta_group_members_in(struct meta *m, const char *group,
                          struct meta_span span, struct meta_user **out,
                          size_t *count, struct err *err)
{
    struct query q =
        meta_query(m, err,
                   SQL("SELECT u.name, u.created, u.policy FROM group_member m"
                       " JOIN user u ON u.name = m.user WHERE m.user_group = ?4"
                       " AND" IN_SPAN("m.user"),
                       SPAN_VALUES(span), STRING(group)));

    return QUERY_ROWS(q, meta_user_row, meta_user_drop, out, count);
}

int meta_group_members(struct meta *m, const char *group,
                       struct meta_user **out, size_t *count, struct err *err)
{
    return meta_group_members_in(m, group, (struct meta_span){"", "", 0}, out,
                                 count, err);
}

int meta_groups_of(struct meta *m, const char *user, bool local,
                   struct meta_user **out, size_t *count, struct err *err)
{
    struct query q = meta_query_as(
        m, local, err,
        SQL("SELECT g.name, g.created, g.policy FROM group_member m"
            " JOIN user_group g ON g.name = m.user_group WHERE m.user = ?1"
            " ORDER BY g.name",
            STRING(user)));

    return QUERY_ROWS(q, meta_user_row, meta_user_drop, out, count);
}
