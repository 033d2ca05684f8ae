#include "gateway/admin/buckets/rule_slips.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "gateway/admin/buckets/pattern_guard.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/policy_slips.h"
#include "store/store.h"

struct search {
    struct store *store;
    const char *bucket;
    void (*fn)(void *arg, const char *line);
    void *arg;
};

static int is_meant(const struct search *s, const struct policy_slip *slip,
                    bool *is, struct err *err)
{
    *is = false;
    if (slip->unless_key.text == nullptr) {
        return 0;
    }
    return meta_scope_has_versions(s->store->meta, s->bucket, slip->unless_key,
                                   is, err);
}

static int refuse(void *search, const struct policy_slip *slip, struct err *err)
{
    bool is;
    int rc = is_meant(search, slip, &is, err);

    if (rc != 0 || is) {
        return rc;
    }
    return err_set(err, ERR_BAD_INPUT, "%s%s", slip->text,
                   slip->unless_key.text != nullptr
                       ? "; if keys really begin so, store one of them first"
                       : "");
}

int rule_slips_refuse(struct store *store, const char *bucket,
                      const struct buf *stored,
                      const struct store_policy *present, struct err *err)
{
    struct search s = {.store = store, .bucket = bucket};
    int rc =
        policy_slips_each(stored->data, stored->len, present, refuse, &s, err);

    return rc != 0 ? rc : pattern_guard_rules(store, stored, present, err);
}

static int tell(void *search, const struct policy_slip *slip, struct err *err)
{
    const struct search *s = search;
    bool is;
    int rc = is_meant(s, slip, &is, err);

    if (rc != 0 || is) {
        return rc;
    }
    char *line = mem_printf("bucket %s, %s", s->bucket, slip->text);

    s->fn(s->arg, line);
    free(line);
    return 0;
}

int rule_slips_each_stored(struct store *store,
                           void (*fn)(void *arg, const char *line), void *arg,
                           struct err *err)
{
    struct meta_record *list = nullptr;
    size_t count = 0;
    int rc = meta_records_local(store->meta,
                                (enum meta_record_kind)META_CONFIG_STORE_POLICY,
                                &list, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct search s = {store, list[i].bucket, fn, arg};

        rc = policy_slips_each(list[i].value, list[i].len, nullptr, tell, &s,
                               err);
    }
    meta_records_free(list, count);
    return rc;
}
