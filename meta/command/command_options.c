/* The options that may follow the fields of a command (struct command_more).
 * Each is its number in one byte, and a blob with its own fields. */
#include "meta/command/command_decode.h"
#include "meta/command/partition.h"
#include "meta/tables/audit/audit_stamp.h"
#include "meta/tables/replication/lock_setter.h"

#define OPTION_REPLICA 23
#define OPTION_FIELDS_MAX 6

struct option {
    uint8_t number;
    const char *name;
    /* The option is written unless this member is zero. If the option has no
     * fields, the member is a bool that says so. */
    size_t offset, size;
    uint32_t format; /* of the first program that knew it (meta/format.h) */
    struct field fields[OPTION_FIELDS_MAX + 1];
    enum command_type only[5]; /* if any, only these commands may have it */
};

typedef struct command_more self;
#define OPTION(number, name, m, ...)                          \
    {number, name, offsetof(self, m), sizeof(((self *)0)->m), \
     .format = __VA_ARGS__}

/* In the order of the log. The actor and its session are last, so that they can
 * be added behind any other. */
/* clang-format off */
static const struct option options[] = {
    OPTION(1, "version", version, 1, {FIELD_U64(version, FIELD_ANY)}),
    OPTION(2, "versions", versions.len, 1,
           {FIELD_REST(versions, 0, META_DELETE_MAX * sizeof(uint64_t))}),
    OPTION(3, "tags", tags.p, 1, {FIELD_REST(tags, 0, META_TAGS_MAX)}),
    OPTION(4, "lock", lock, 1,
           {FIELD_U8(lock, META_LOCK_GOVERNANCE, META_LOCK_COMPLIANCE),
            FIELD_U64(retain_ms, FIELD_SIGNED)}),
    OPTION(5, "hold", hold, 1),
    OPTION(6, "bypass", bypass, 1),
    OPTION(7, "locked", locked, 1),
    OPTION(8, "device", device, 1,
           {FIELD_U64(device, 1, UINT64_MAX),
            FIELD_U64(sequence, 1, INT64_MAX), FIELD_U64(floor, FIELD_SIGNED)},
           {COMMAND_OBJECT_PUT, COMMAND_OBJECT_DELETE,
            COMMAND_UPLOAD_COMPLETE}),
    OPTION(10, "versioned", versioned, 9),
    OPTION(20, "posted", posted, 1),
    OPTION(21, "copied", copied, 1),
    OPTION(22, "mark", mark, 7, {FIELD_U64(mark, 1, INT64_MAX)}),
    OPTION(OPTION_REPLICA, "replica", replica.site, 7,
           {FIELD_U64(replica.site, 1, INT64_MAX),
            FIELD_U64(replica.origin, 1, META_OWED_REMOVAL - 1),
            FIELD_U64(replica.modified_ms, 0, REPLICA_TIME_MAX),
            FIELD_U64(replica.here, 1, INT64_MAX),
            FIELD_U64(replica.stamp, 0, REPLICA_STAMP_MAX),
            FIELD_U8(replica.how, 0, REPLICA_ERASE)}),
    OPTION(24, "ordered", ordered, 10),
    OPTION(40, "ticket", ticket, 1, {FIELD_U64(ticket, FIELD_ANY)}),
    OPTION(41, "rules", rules.len, 1, {FIELD_REST(rules, 0, META_CONFIG_MAX)}),
    OPTION(42, "origin", origin.partition, 1,
           {FIELD_U64(origin.partition, 1, META_PARTITIONS_MAX - 1),
            FIELD_U64(origin.after, FIELD_ANY),
            FIELD_U64(origin.upto, FIELD_ANY)},
           {COMMAND_AUDIT_APPEND}),
    OPTION(43, "policy", policy.len, 1,
           {FIELD_REST(policy, 0, META_CONFIG_MAX)}),
    OPTION(44, "alone", alone, 3),
    OPTION(45, "owner", owner.p, 6,
           {FIELD_REST(owner, 0, META_USER_MAX)}, {COMMAND_BUCKET_SHADOW}),
    OPTION(46, "upload", upload, 6,
           {FIELD_ID(upload, META_UPLOAD_ID)}, {COMMAND_OBJECT_PUT}),
    OPTION(57, "readmitted", readmitted, 15),
    OPTION(60, "keeps_link", keeps_link, 11,
           .only = {COMMAND_BUCKET_CONFIG}),
    OPTION(61, "itemized", itemized, 11,
           .only = {COMMAND_OBJECTS_DELETE}),
    OPTION(62, "basis", basis, 11,
           {FIELD_DIGEST(basis, META_BASIS)},
           {COMMAND_REMOTE_PUT, COMMAND_REMOTE_PUT_CA,
            COMMAND_REMOTE_IDENTITY}),
    OPTION(70, "ledger", ledger_ms, 11,
           {FIELD_U64(ledger_ms, 1, REPLICA_TIME_MAX)}),
    OPTION(71, "ledger_ids", ledger_ids, 12),
    OPTION(72, "lock_setter", lock_setter, 12,
           {FIELD_U8(lock_setter, LOCK_BY_CLIENT, LOCK_BY_STORE)}),
    OPTION(77, "default_lock", default_lock, 15,
           .only = {COMMAND_OBJECT_PUT, COMMAND_UPLOAD_COMPLETE}),
    OPTION(78, "with_replicas", with_replicas, 15,
           .only = {COMMAND_EXPIRE, COMMAND_OBJECT_RESEAL, COMMAND_UPLOAD_RESEAL}),
    OPTION(79, "monotonic", monotonic, 12),
    OPTION(80, "with_rules", with_rules, 13),
    OPTION(85, "silent", silent, 14),
    OPTION(90, "keeps_ages", keeps_ages, 14,
           .only = {COMMAND_CLOCK_FOLLOW}),
    OPTION(91, "hides_prefix", hides_prefix, 14,
           .only = {COMMAND_FETCH_ASK}),
    OPTION(95, "replaces", replaces, 14,
           {FIELD_DIGEST(replaces, META_RECORD_DIGEST)},
           {COMMAND_BUCKET_CONFIG, COMMAND_AUDIT_APPEND, COMMAND_PART_PUT}),
    OPTION(124, "revision", revision, 15,
           {FIELD_DIGEST(revision, META_RECORD_DIGEST)},
           {COMMAND_ACCOUNT_TERMS, COMMAND_DEVICE_PUT, COMMAND_DEVICE_GROUP_PUT,
            COMMAND_EVENT_TARGET, COMMAND_FOLLOW_SET}),
    OPTION(254, "session", session.len, 11,
           {FIELD_REST(session, 1, META_SESSION_MAX)}),
    OPTION(255, "actor", actor.p, 1, {FIELD_REST(actor, 0, META_TAGS_MAX)}),
};
/* clang-format on */
static const struct option *const options_end =
    options + sizeof options / sizeof options[0];

/* ---- encoding ---- */

static void put_option(struct buf *out, const struct option *o,
                       const struct command_more *more)
{
    size_t at;

    put_u8(out, o->number);
    put_u32(out, 0);
    at = out->len;
    field_encode(out, o->fields, more);
    if (o->number == OPTION_REPLICA && more->replica.id != NULL) {
        put_u8(out, more->replica.moved);
        put_bytes(out, more->replica.id, more->replica.id_len);
    }
    store_u32(out->data + at - sizeof(uint32_t), (uint32_t)(out->len - at));
}

void command_add_more(struct buf *out, size_t start,
                      const struct command_more *more)
{
    static const uint64_t zero;

    out->data[start + 1] = COMMAND_WITH_OPTIONS;
    for (const struct option *o = options; o < options_end; o++) {
        if (memcmp((const char *)more + o->offset, &zero, o->size) != 0) {
            put_option(out, o, more);
        }
    }
}

static void put_short(struct buf *out, const char *s, size_t max)
{
    size_t len = s != NULL ? strlen(s) : 0;

    len = len < max ? len : max;
    put_u8(out, (uint8_t)len);
    put_bytes(out, s, len);
}

void command_add_actor(struct buf *out, size_t start,
                       const struct command_actor *actor)
{
    struct buf value = {0};
    struct command c;

    /* Without an actor, a command stays as it is. So does a bad one, which is
     * refused when it is proposed. */
    if (actor == NULL ||
        command_decode(out->data + start, out->len - start, &c, NULL) != 0 ||
        c.more.actor.p != NULL) {
        return;
    }
    put_u32(&value, actor->server);
    put_short(&value, actor->request, 32);
    put_short(&value, actor->user, 192);
    put_short(&value, actor->access_key, 128);
    put_short(&value, actor->address, 64);
    command_add_more(out, start,
                     &(struct command_more){.session = bytes_of(actor->session),
                                            .actor = bytes_of_buf(&value)});
    buf_free(&value);
}

/* ---- decoding ---- */

static bool read_actor(const struct command *c, uint32_t *server,
                       struct command_bytes out[4], struct audit_stamp *stamp)
{
    struct wire_reader r;

    if (c->more.actor.p == NULL) {
        return false;
    }
    wire_init(&r, c->more.actor.p, c->more.actor.len);
    *server = get_u32(&r);
    for (int i = 0; i < 4; i++) {
        out[i].len = get_u8(&r);
        out[i].p = get_bytes(&r, out[i].len);
    }
    if (wire_ok(&r) && r.left > 0) {
        stamp->time_ms = get_u64(&r);
        stamp->words.p = get_blob(&r, AUDIT_WORDS_MAX, &stamp->words.len);
        stamp->names_result = r.left > 0;
        return (!stamp->names_result || get_u8(&r) == 1) && wire_done(&r) &&
               stamp->time_ms != 0;
    }
    return wire_done(&r);
}

bool command_read_actor(const struct command *c, uint32_t *server,
                        struct command_bytes out[4])
{
    return read_actor(c, server, out, &(struct audit_stamp){0});
}

struct audit_stamp audit_stamp_of(const struct command *c)
{
    struct audit_stamp stamp = {0};
    struct command_bytes who[4] = {{0}};
    uint32_t server = 0;

    return read_actor(c, &server, who, &stamp) ? stamp
                                               : (struct audit_stamp){0};
}

static void get_replica_id(struct wire_reader *r, struct command_replica *to)
{
    to->moved = get_u8(r) != 0;
    to->id_len = r->left;
    to->id = (const char *)get_bytes(r, to->id_len);
    to->name = version_name_of(to->id, to->id_len);
    if (to->name == 0) {
        wire_fail(r);
    }
}

static bool get_option(struct wire_reader *r, const struct option *o,
                       struct command *c)
{
    struct field_decoder d = {.failed = NULL};
    size_t len;
    const uint8_t *value = get_blob(r, META_COMMAND_MAX, &len);

    if (value == NULL) {
        return false;
    }
    wire_init(&d.r, value, len);
    field_decode(&d, o->fields, &c->more);
    if (o->fields[0].kind == FIELD_IS_END) {
        *(bool *)((char *)&c->more + o->offset) = true;
    }
    if (o->number == OPTION_REPLICA && wire_ok(&d.r) && d.r.left > 0) {
        get_replica_id(&d.r, &c->more.replica);
    }
    bool fits = o->only[0] == 0;

    for (size_t i = 0; i < sizeof o->only / sizeof *o->only; i++) {
        fits |= c->type == o->only[i];
    }
    return fits && wire_done(&d.r);
}

static bool replica_fits(const struct command *c)
{
    switch (c->type) {
        case COMMAND_OBJECT_DELETE:
            return c->more.replica.how != 0;
        case COMMAND_OBJECT_PUT:
        case COMMAND_UPLOAD_COMPLETE:
        case COMMAND_OBJECT_TAGS:
        case COMMAND_OBJECT_RETAIN:
        case COMMAND_OBJECT_HOLD:
            return c->more.replica.how == 0;
        case COMMAND_OBJECT_ATTRS:
            return c->more.replica.how == 0 && c->more.replica.moved;
        default:
            return false;
    }
}

static bool alone_fits(const struct command *c)
{
    if (c->type == COMMAND_USER_PUT || c->type == COMMAND_GROUP_PUT) {
        return c->as_USER_PUT.mode == COMMAND_PUT_CREATE;
    }
    return c->type == COMMAND_USER_RENAME || c->type == COMMAND_GROUP_RENAME;
}

/* Returns the name of an option that does not fit the rest of @c, or NULL. */
static const char *find_misfit(const struct command *c)
{
    const struct command_list *items = command_field(c, AS_ITEMS);
    const struct command_more *m = &c->more;
    size_t count = items != NULL ? items->count : 0;
    struct command_bytes who[4];
    uint32_t server;

    if (m->versions.p != NULL && m->versions.len != count * sizeof(uint64_t)) {
        return "versions";
    }
    if (m->mark != 0 && m->device == 0) {
        return "mark";
    }
    if (m->replica.site != 0 && !replica_fits(c)) {
        return "replica";
    }
    if (m->origin.upto < m->origin.after) {
        return "origin";
    }
    if (m->alone && !alone_fits(c)) {
        return "alone";
    }
    return m->actor.p != NULL && !command_read_actor(c, &server, who) ? "actor"
                                                                      : NULL;
}

void command_options_decode(struct field_decoder *d, struct command *c)
{
    const struct option *o = options;

    while (d->failed == NULL && d->r.left > 0) {
        unsigned number = get_u8(&d->r);
        while (o < options_end && o->number != number) {
            o++;
        }
        if (o == options_end) {
            d->failed = "option";
        } else if (!get_option(&d->r, o, c)) {
            d->failed = o->name;
        } else {
            d->format = o->format > d->format ? o->format : d->format;
            o++;
        }
    }
    if (audit_stamp_of(c).names_result && d->format < AUDIT_RESULT_FORMAT) {
        d->format = AUDIT_RESULT_FORMAT;
    }
    d->failed = d->failed != NULL ? d->failed : find_misfit(c);
    if (d->failed != NULL) {
        wire_fail(&d->r);
    }
}
