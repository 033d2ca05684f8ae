#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/tables/classes/apply_away.h"
#include "meta/tables/moves/apply_move.h"

int apply_bucket_create(struct step *s, const struct command_bucket_create *c)
{
    static const uint8_t enabled[1] = {META_VERSIONING_ENABLED};
    static const uint8_t no_default[META_LOCK_CONFIG];
    bool versioned = s->c->more.locked || s->c->more.versioned;
    uint64_t id;
    int rc = step_bucket(s, &c->bucket, &id);

    if (rc != 0) {
        return rc;
    }
    if (s->status == 0) {
        s->status = ERR_BUCKET_EXISTS;
        return 0;
    }
    s->status = 0;
    s->a->access_changes++;
    rc = bucket_insert(s, c->owner, c->time_ms,
                       (versioned ? BUCKET_VERSIONED : 0) |
                           (s->c->more.locked ? BUCKET_LOCKED : 0));
    if (rc == 0 && versioned) {
        rc = version_config_put(s, s->id, META_CONFIG_VERSIONING, enabled,
                                sizeof enabled);
    }
    if (rc == 0 && s->c->more.locked) {
        rc = version_config_put(s, s->id, META_CONFIG_OBJECT_LOCK, no_default,
                                sizeof no_default);
    }
    return rc;
}

int apply_bucket_delete(struct step *s, const struct command_bucket_delete *c)
{
    uint64_t id;
    bool has;
    int rc = step_bucket(s, &c->bucket, &id);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = bucket_has_any(s, id, &has);
    if (rc == 0) {
        rc = bucket_judge_ticket(s, id);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (has) {
        s->status = ERR_BUCKET_NOT_EMPTY;
        return 0;
    }
    s->a->access_changes++;
    return bucket_remove(s, id);
}

static const char *config_name(enum meta_config_kind kind)
{
    static const char *const names[] = {
#define X(name, value) [value] = #name,
        META_CONFIG_TABLE(X)
#undef X
    };

    return names[kind];
}

int apply_bucket_config(struct step *s, const struct command_bucket_config *c)
{
    uint64_t id;
    int rc = step_bucket(s, &c->bucket, &id);

    audit_detail(s, "kind=%s%s", config_name(c->kind),
                 c->value.len == 0 ? " removed" : "");
    if (rc == 0 && s->status == 0) {
        rc = version_config(s, c, id);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->access_changes++;
    return version_config_put(s, id, c->kind, c->value.p, c->value.len);
}
