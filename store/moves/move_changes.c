/* Notices what has changed in the old store besides its objects: a bucket's
 * settings, and the list of buckets (move_page.h). */
#include <stdlib.h>
#include <string.h>

#include "crypto/digest.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/meta_record.h"
#include "store/identity/access.h"
#include "store/moves/move_freeze.h"
#include "store/moves/move_page.h"
#include "store/store.h"

#define DEPTH_MAX 16
#define DIGEST_BITS 52
#define DIGEST_MARK 4
#define POLICY 0                /* its place among the settings */
enum { UNKNOWN, NONE, HIDDEN }; /* in place of a digest */

/* The state of a move has them in this order. */
static const char *const names[MOVE_SETTINGS] = {
    "policy",  "versioning", "object-lock", "cors",
    "tagging", "website",    "encryption"};

static uint64_t mix(uint64_t n)
{
    return crc64nvme(0, &n, sizeof n) * (n | 1);
}

/* Hashes JSON or XML up to the end of the element at *@p. The order of siblings
 * does not count, because MinIO changes it from answer to answer. */
static uint64_t digest(const char **p, unsigned depth)
{
    uint64_t sum = 0, word = 0;

    for (char c; (c = **p) != '\0';) {
        ++*p;
        if (depth > 0 && (c == '}' || c == ']' || (c == '<' && **p == '/'))) {
            *p += c == '<' ? strcspn(*p, ">\"") : 0;
            break;
        }
        if (c == ',' || (strchr("{[<", c) != NULL && depth < DEPTH_MAX)) {
            uint64_t inner = c != ',' ? digest(p, depth + 1) : 0;
            sum += c == '<' ? mix(inner) : mix(word + inner);
            word = c == '<' ? word : 0;
        } else if (word != 0 || (unsigned char)c > ' ') {
            word = crc64nvme(word, &c, 1);
        }
    }
    return mix(sum + mix(word));
}

/* It fits a number of JSON, and differs from the three names above. */
static uint64_t digest_of_setting(const char *text)
{
    return digest(&text, 0) >> (64 - DIGEST_BITS) | DIGEST_MARK;
}

int move_read_settings(struct s3_client *c, const char *bucket,
                       uint64_t out[MOVE_SETTINGS], struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < MOVE_SETTINGS; i++) {
        char *text = NULL;
        int got =
            rc != 0 ? rc : move_get_document(c, bucket, names[i], &text, err);
        bool none = got == 0 || got == ERR_NOT_FOUND || got == ERR_UNSUPPORTED;
        bool hidden = move_source_refuses(got) || (got == ERR_IO && i > 0);
        if (got == 0 && text[0] != '\0') {
            out[i] = digest_of_setting(text);
        } else {
            out[i] = none ? NONE : HIDDEN;
        }
        rc = hidden ? 0 : got;
        free(text);
    }
    return rc;
}

static uint64_t digest_without_layout(const char *json, size_t len)
{
    struct buf tight = {0};
    bool quoted = false, escaped = false;
    uint64_t sum;

    for (size_t i = 0; i < len; i++) {
        quoted ^= json[i] == '"' && !escaped;
        escaped = json[i] == '\\' && !escaped;
        if (quoted || (unsigned char)json[i] > ' ') {
            buf_char(&tight, json[i]);
        }
    }
    buf_char(&tight, '\0');
    sum = digest_of_setting((const char *)tight.data);
    buf_free(&tight);
    return sum;
}

struct copied_policy {
    uint64_t
        recorded;  /* of the old store's text, which may have been translated */
    uint64_t here; /* without layout, which a script that edits it changes */
};

static bool is_copied_policy(void *copied_policy, const char *text)
{
    const struct copied_policy *c = copied_policy;

    if (text == NULL) {
        return c->recorded == NONE;
    }
    return digest_of_setting(text) == c->recorded ||
           digest_without_layout(text, strlen(text)) == c->here;
}

/* Returns true if the old store's policy has only gained Denies of writes. */
static bool is_only_frozen(const struct move_page *p)
{
    struct err err = {{0}};
    struct buf here = {0};
    char *there = NULL;
    bool frozen = false;

    if (move_get_document(p->source.client, p->bucket, names[POLICY], &there,
                          &err) == 0 &&
        meta_record_get(p->store->meta, p->bucket, META_RECORD_POLICY, &here,
                        &err) == 0) {
        struct copied_policy c = {
            p->state->settings[POLICY],
            digest_without_layout((const char *)here.data, here.len)};
        frozen = move_freeze_explains(there, is_copied_policy, &c);
    }
    buf_free(&here);
    free(there);
    return frozen;
}

/* The policy stays, because it may also deny. */
static int guard_access(const struct move_page *p, bool doubt,
                        struct move_tally *t, struct err *err)
{
    static const char all[] =
        "<PublicAccessBlockConfiguration><BlockPublicAcls>%s</BlockPublicAcls>"
        "<IgnorePublicAcls>%s</IgnorePublicAcls><BlockPublicPolicy>%s"
        "</BlockPublicPolicy><RestrictPublicBuckets>true"
        "</RestrictPublicBuckets></PublicAccessBlockConfiguration>";
    struct buf value = {0};
    struct access_bucket *b = NULL;
    char *there = NULL;
    int rc = access_bucket_read(p->store, p->bucket, &b, err);

    if (rc == 0 && b->policy_public && !doubt) {
        rc = move_get_document(p->source.client, p->bucket, "publicAccessBlock",
                               &there, err);
        doubt =
            rc == 0 && access_block_of(there, strlen(there)) & ACCESS_RESTRICT;
        rc = move_source_refuses(rc) ? 0 : rc;
    }
    if (rc == 0 && b->policy_public && doubt) {
        move_lines_add(t->notes,
                       "public access: the old store may no longer grant it, "
                       "so RestrictPublicBuckets was set here");
        buf_printf(&value, all, b->block & ACCESS_BLOCK_ACLS ? "true" : "false",
                   b->block & ACCESS_IGNORE_ACLS ? "true" : "false",
                   b->block & ACCESS_BLOCK_POLICY ? "true" : "false");
        rc = b->block & ACCESS_RESTRICT
                 ? 0
                 : PROPOSE(p->store->meta, err, BUCKET_CONFIG,
                           .bucket = bytes_of(p->bucket),
                           .kind = META_CONFIG_PUBLIC_ACCESS,
                           .value = bytes_of_buf(&value));
    }
    access_bucket_free(b);
    buf_free(&value);
    free(there);
    return rc;
}

/* After the switch the old store's settings are no longer the clients'. */
static void report(const struct move_page *p, struct move_tally *t,
                   const char *what, const char *name, const char *advice)
{
    bool open = p->state->switched_ms == 0;

    t->count[p->is_proof ? MOVE_DIFFERENT : MOVE_FAILED] += open;
    move_lines_add(open ? t->problems : t->notes,
                   "the old store has %s \"%.64s\"%s", what, name,
                   open ? advice : "");
}

static int find_buckets(const struct move_page *p, struct move_tally *t,
                        struct err *err)
{
    struct s3_buckets all = {.count = 0};
    int rc = s3_client_list_buckets(p->source.client, &all, err);

    for (size_t i = 0; i < all.count; i++) {
        struct buf moved = {0};
        meta_record_get(p->store->meta, all.items[i].name, META_RECORD_MOVED,
                        &moved, NULL);
        if (moved.len == 0) {
            report(p, t, "the unmoved bucket", all.items[i].name,
                   "; run godwit move start again");
        }
        buf_free(&moved);
    }
    s3_buckets_free(&all);
    return rc;
}

int move_find_changes(const struct move_page *p, struct move_tally *t,
                      struct err *err)
{
    const struct move_state *s = p->state;
    uint64_t now[MOVE_SETTINGS], was = s->settings[POLICY];
    int rc = move_read_settings(p->source.client, p->bucket, now, err);

    if (rc == 0 && was != UNKNOWN && was != now[POLICY] && is_only_frozen(p)) {
        move_lines_add(t->notes,
                       "policy: the old store has a new Deny of writes, which "
                       "was not copied");
        now[POLICY] = was;
    }
    for (size_t i = 0; i < MOVE_SETTINGS && rc == 0; i++) {
        if (s->settings[i] != UNKNOWN && s->settings[i] != now[i]) {
            report(p, t, "changed the setting", names[i],
                   "; godwit move start --force copies it again");
        }
    }
    /* A move that an older release has started has recorded no policy. */
    if (rc == 0 && s->switched_ms == 0) {
        rc = guard_access(
            p, was != UNKNOWN ? was != now[POLICY] : now[POLICY] == NONE, t,
            err);
    }
    return rc == 0 && s->all_buckets && (p->is_proof || s->order == MOVE_SWITCH)
               ? find_buckets(p, t, err)
               : rc;
}
