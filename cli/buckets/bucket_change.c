#include "cli/buckets/bucket_change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"
#include "cli/frame/answer.h"
#include "client/s3_client.h"
#include "policy/decision.h"
#include "store/identity/access.h"
#include "store/keys/master_keys.h"

#define XMLNS " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\""

/* ---- what is wished ---- */

static int read_switch(const char *option, const char *word, enum wish *out,
                       struct err *err)
{
    static const char *const words[] = {
        "on", "off",     "true",     "false",  "yes",
        "no", "enabled", "disabled", "enable", "suspended"};

    for (size_t i = 0; word != NULL && i < sizeof words / sizeof *words; i++) {
        if (text_ieq(word, words[i])) {
            *out = i % 2 == 0 ? WISH_ON : WISH_OFF;
            return 0;
        }
    }
    return word == NULL
               ? 0
               : err_set(err, ERR_BAD_INPUT, "--%s: \"%s\" is not on or off",
                         option, word);
}

/* S3 counts years by the calendar, so they are not turned into days. */
static bool read_period(const char *text, struct bucket_lock *out)
{
    size_t digits = strspn(text, "0123456789");
    const char *unit = text + digits + strspn(text + digits, " ");
    uint64_t ms = 0;

    if (typed_duration_ms(text, &ms) != NULL || ms == 0 || ms % DAY_MS != 0) {
        return false;
    }
    out->count = ms / DAY_MS;
    out->years =
        (*unit == 'y' || *unit == 'Y') && strpbrk(unit, "0123456789") == NULL;
    return out->years ? text_u64_n(text, digits, &out->count) &&
                            out->count <= META_LOCK_COUNT_MAX / 365
                      : out->count <= META_LOCK_COUNT_MAX;
}

static int read_retention(const char *word, struct bucket_wishes *out,
                          struct err *err)
{
    const size_t len = strlen("governance:"); /* and of the other mode */

    if (word == NULL || text_ieq(word, "off") || text_ieq(word, "none")) {
        out->retention = word == NULL ? WISH_KEEP : WISH_OFF;
        return 0;
    }
    out->retention = WISH_ON;
    out->lock.compliance = strncasecmp(word, "compliance:", len) == 0;
    if (!out->lock.compliance && strncasecmp(word, "governance:", len) != 0) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--retention: \"%s\" is not a mode and a period, such as "
            "governance:30d or compliance:7y, or off",
            word);
    }
    return read_period(word + len, &out->lock)
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "--retention: \"%s\" is not a whole number of days or "
                         "years, from 1d to 100y",
                         word + len);
}

static const char *contradiction(const struct bucket_wishes *w)
{
    bool locks = w->object_lock == WISH_ON || w->retention == WISH_ON;

    return locks && w->versioning == WISH_OFF
               ? "--versioning off: Object Lock needs versioning"
           : locks && w->object_lock == WISH_OFF
               ? "--object-lock off: a retention needs Object Lock"
           : w->kms_key[0] != '\0' && w->encryption == WISH_OFF
               ? "--encryption off: --kms-key needs encryption"
               : NULL;
}

int bucket_wishes_read(const struct bucket_words *words,
                       struct bucket_wishes *out, struct err *err)
{
    struct bucket_wishes w = {.versioning = WISH_KEEP};

    if (read_switch("versioning", words->versioning, &w.versioning, err) != 0 ||
        read_switch("object-lock", words->object_lock, &w.object_lock, err) !=
            0 ||
        read_switch("encryption", words->encryption, &w.encryption, err) != 0 ||
        read_switch("public-read", words->public_read, &w.public_read, err) !=
            0 ||
        read_retention(words->retention, &w, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (words->kms_key != NULL && !s3_sse_key_name(words->kms_key, w.kms_key)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--kms-key: \"%s\" is not the name of a key",
                       words->kms_key);
    }
    if (contradiction(&w) != NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s", contradiction(&w));
    }
    w.object_lock = w.retention == WISH_ON ? WISH_ON : w.object_lock;
    w.versioning = w.object_lock == WISH_ON ? WISH_ON : w.versioning;
    w.encryption = w.kms_key[0] != '\0' ? WISH_ON : w.encryption;
    *out = w;
    return 0;
}

/* The store would refuse the key only after the plan's earlier steps. */
int bucket_wishes_check(const struct bucket *b, const struct bucket_wishes *w,
                        struct err *err)
{
    const char *name = w->kms_key[0] != '\0' ? w->kms_key : MASTER_S3;
    const struct json_node *key;
    struct answer a = {0};
    int rc;

    if (w->encryption != WISH_ON) {
        return 0;
    }
    rc = answer_ask(b->client, "GET", "/-/master-keys", NULL, &a, err);
    key = answer_find(a.root, "keys?", "name", name);
    if (answer_is_out_of_reach(rc)) {
        rc = 0;
    } else if (rc == 0 && key == NULL && strcmp(name, MASTER_S3) != 0) {
        rc = err_set(
            err, ERR_NOT_FOUND,
            "--kms-key: there is no key %s; create it with godwit kms add %s",
            name, name);
    } else if (rc == 0 && answer_bool(key, "disabled?")) {
        rc = err_set(err, ERR_PRECONDITION,
                     "--encryption: the key %s is disabled", name);
    } else if (rc == 0 &&
               answer_is(a.root, "root.source?", "--master-key none")) {
        rc = err_set(err, ERR_PRECONDITION,
                     "--encryption: the server runs with --master-key none");
    }
    answer_free(&a);
    return rc;
}

/* ---- planning ---- */

static struct buf *add_step(struct bucket_plan *plan, const char *sub)
{
    plan->steps[plan->count].sub = sub;
    return &plan->steps[plan->count++].document;
}

static bool may_put(const struct bucket *b, const char *sub)
{
    const struct bucket_step step = {.sub = sub};

    return bucket_step_check(b, &step, NULL) == 0;
}

/* Returns true if the store knows no public access blocks, as MinIO. */
static bool lacks_blocks(const struct bucket *b)
{
    char *text = nullptr;
    const bool lacks =
        !b->absent &&
        s3_client_get_document(b->client, b->name, "publicAccessBlock", &text,
                               &(struct err){{0}}) == ERR_UNSUPPORTED;

    free(text);
    return lacks;
}

/* Any object may have a public ACL, and only the bucket's public access block
 * voids them all. Success says that the bucket is closed, so if the block is
 * out of reach, the plan says why it may stay open. */
[[nodiscard]] static int plan_closing_acls(const struct bucket *b,
                                           struct bucket_plan *plan,
                                           struct err *err)
{
    static const char sub[] = "publicAccessBlock";
    static const char *const names[] = {"BlockPublicAcls", "IgnorePublicAcls",
                                        "BlockPublicPolicy",
                                        "RestrictPublicBuckets"};
    struct buf *document;
    char *text;
    int rc = bucket_document(b, sub, &text, err);
    unsigned block = text != nullptr ? access_block_of(text, strlen(text)) : 0;

    free(text);
    if ((rc != 0 && rc != ERR_DENIED) || (block & ACCESS_IGNORE_ACLS) != 0) {
        return rc;
    }
    if (rc == ERR_DENIED || (!b->absent && !may_put(b, sub))) {
        plan->still_public =
            "ACLs may still admit everyone, and to void them you need "
            "s3:GetBucketPublicAccessBlock and s3:PutBucketPublicAccessBlock";
        return 0;
    }
    if (block == 0 && lacks_blocks(b)) {
        return 0;
    }
    block |= ACCESS_IGNORE_ACLS;
    document = add_step(plan, sub);
    buf_str(document, "<PublicAccessBlockConfiguration" XMLNS ">");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        buf_printf(document, "<%s>%s</%s>", names[i],
                   (block >> i & 1) != 0 ? "true" : "false", names[i]);
    }
    buf_str(document, "</PublicAccessBlockConfiguration>");
    return 0;
}

static int plan_public(const struct bucket *b, const struct bucket_wishes *w,
                       struct bucket_plan *plan, struct err *err)
{
    bool on = w->public_read == WISH_ON;
    struct bucket_public now;
    char *policy;
    int rc = bucket_document(b, "policy", &policy, err);

    if (rc != 0) {
        return rc;
    }
    rc = bucket_public(b, policy, &now, err);
    if (rc == ERR_DENIED && on) {
        buf_str(&plan->warnings,
                "you may not read the bucket's ACL or its public access block, "
                "so it is not checked whether the bucket is public\n");
    }
    rc = rc == ERR_DENIED ? 0 : rc;
    if (rc == 0 && on &&
        (now.block & (ACCESS_BLOCK_POLICY | ACCESS_RESTRICT)) != 0) {
        rc = err_set(
            err, ERR_DENIED,
            "--public-read: the bucket's public access block forbids it");
    }
    if (rc == 0 &&
        (now.read.on != on || (on && !now.read.any_owner && !w->keeps_reach))) {
        rc = public_read_set(b->name, policy,
                             on ? PUBLIC_ALL_OBJECTS : PUBLIC_NOTHING,
                             add_step(plan, "policy"), err);
        buf_str(&plan->warnings, on ? BUCKET_PUBLIC_WARNING : "");
    }
    if (rc == 0 && !on && now.by_statement) {
        plan->still_public =
            "the bucket is still public, by another statement of its policy";
    } else if (rc == 0 && !on && now.read.otherwise && lacks_blocks(b)) {
        plan->still_public = "the bucket is still public, by its ACL";
    }
    free(policy);
    return rc;
}

static void write_default_encryption(const char *kms_key, bool bucket_key,
                                     struct buf *out)
{
    buf_str(out, "<ApplyServerSideEncryptionByDefault>");
    if (kms_key[0] != '\0') {
        buf_printf(out,
                   "<SSEAlgorithm>aws:kms</SSEAlgorithm>"
                   "<KMSMasterKeyID>%s</KMSMasterKeyID>",
                   kms_key);
    } else {
        buf_str(out, "<SSEAlgorithm>AES256</SSEAlgorithm>");
    }
    buf_str(out, "</ApplyServerSideEncryptionByDefault>");
    if (bucket_key) {
        buf_str(out, "<BucketKeyEnabled>true</BucketKeyEnabled>");
    }
}

/* "on" alone keeps the key that the bucket has. A block of SSE-C is in the same
 * document, and stays. */
static int plan_encryption(const struct bucket *b,
                           const struct bucket_wishes *w,
                           struct bucket_plan *plan, struct err *err)
{
    struct s3_encryption now;
    struct buf *document;
    int rc = bucket_encryption(b, &now, err);

    if (rc != 0 ||
        (w->kms_key[0] != '\0'
             ? now.kind == SSE_KMS && strcmp(now.name, w->kms_key) == 0
             : (now.kind != SSE_NONE) == (w->encryption == WISH_ON))) {
        return rc;
    }
    document = add_step(plan, "encryption");
    if (w->encryption == WISH_OFF && !now.blocks_sse_c) {
        return 0;
    }
    buf_str(document, "<ServerSideEncryptionConfiguration" XMLNS "><Rule>");
    if (w->encryption != WISH_OFF) {
        write_default_encryption(w->kms_key, now.bucket_key, document);
    }
    if (now.blocks_sse_c) {
        buf_str(document,
                "<BlockedEncryptionTypes><EncryptionType>SSE-C"
                "</EncryptionType></BlockedEncryptionTypes>");
    }
    buf_str(document, "</Rule></ServerSideEncryptionConfiguration>");
    return 0;
}

/* What the caller may not read is left for the store to judge. */
static int check_suspending(const struct bucket *b, struct err *err)
{
    struct bucket_lock lock;
    char *link;
    bool linked =
        bucket_document(b, "replication", &link, NULL) == 0 && link != NULL;

    free(link);
    if (bucket_lock(b, &lock, NULL) == 0 && lock.on) {
        return err_set(err, ERR_PRECONDITION,
                       "--versioning off: the bucket has Object Lock, which "
                       "needs versioning");
    }
    return linked ? err_set(err, ERR_PRECONDITION,
                            "--versioning off: the bucket is replicated, which "
                            "needs versioning; see godwit link rm")
                  : 0;
}

static int plan_versioning(const struct bucket *b,
                           const struct bucket_wishes *w,
                           struct bucket_plan *plan, struct err *err)
{
    bool on = w->versioning == WISH_ON;
    enum versioning now;
    int rc = bucket_versioning(b, &now, err);

    if (rc != ERR_DENIED && (rc != 0 || (now == VERSIONING_ON) == on)) {
        return rc;
    }
    /* It may be on already. If it is not, the store refuses Object Lock. */
    if (rc == ERR_DENIED && w->object_lock == WISH_ON &&
        !may_put(b, "versioning")) {
        return 0;
    }
    buf_printf(add_step(plan, "versioning"),
               "<VersioningConfiguration" XMLNS
               "><Status>%s</Status></VersioningConfiguration>",
               on ? "Enabled" : "Suspended");
    if (now == VERSIONING_OFF) {
        buf_str(&plan->warnings, SETTING_WARNING_VERSIONING);
    }
    return on ? 0 : check_suspending(b, err);
}

static void write_lock(const struct bucket_lock *lock, struct buf *out)
{
    const char *unit = lock->years ? "Years" : "Days";

    buf_str(out, "<ObjectLockConfiguration" XMLNS
                 "><ObjectLockEnabled>Enabled</ObjectLockEnabled>");
    if (lock->count > 0) {
        buf_printf(out,
                   "<Rule><DefaultRetention><Mode>%s</Mode><%s>%llu</%s></"
                   "DefaultRetention></Rule>",
                   lock->compliance ? "COMPLIANCE" : "GOVERNANCE", unit,
                   (unsigned long long)lock->count, unit);
    }
    buf_str(out, "</ObjectLockConfiguration>");
}

static int plan_lock(const struct bucket *b, const struct bucket_wishes *w,
                     struct bucket_plan *plan, struct err *err)
{
    struct bucket_lock now, next;
    int rc = bucket_lock(b, &now, err);

    /* A new retention replaces the whole document. */
    if (rc == ERR_DENIED && w->retention == WISH_ON) {
        rc = 0;
    }
    if (rc == 0 && now.on && w->object_lock == WISH_OFF) {
        rc = err_set(err, ERR_PRECONDITION,
                     "--object-lock off: Object Lock cannot be switched off; "
                     "--retention off ends the default retention");
    }
    next = w->retention == WISH_KEEP ? now : w->lock;
    next.on = now.on || w->object_lock == WISH_ON;
    if (rc != 0 ||
        (next.on == now.on && next.count == now.count &&
         next.years == now.years && next.compliance == now.compliance)) {
        return rc;
    }
    write_lock(&next, add_step(plan, "object-lock"));
    if (!now.on) {
        buf_str(&plan->warnings, SETTING_WARNING_OBJECT_LOCK);
    }
    if (next.compliance) {
        setting_warnings_compliance(next.count, next.years, &plan->warnings);
    }
    plan->locks = !now.on || next.compliance;
    return 0;
}

/* S3 has no way to ask for a right. But a store checks the right before it
 * reads the document, so one that is malformed tells, and changes nothing.
 * Only deleting a policy takes another right than putting it. */
int bucket_step_check(const struct bucket *b, const struct bucket_step *step,
                      struct err *err)
{
    return (step->document.len > 0 || strcmp(step->sub, "policy") != 0) &&
                   s3_client_put_document(b->client, b->name, NULL, NULL,
                                          step->sub, "-", err) == ERR_DENIED
               ? err_wrap(err, ERR_DENIED, "change the bucket's %s", step->sub)
               : 0;
}

int bucket_plan_make(const struct bucket *b, const struct bucket_wishes *w,
                     bool more, struct bucket_plan *plan, struct err *err)
{
    int rc = 0;

    if (w->public_read != WISH_KEEP && !w->keeps_policy) {
        rc = plan_public(b, w, plan, err);
    }
    if (rc == 0 && w->public_read == WISH_OFF) {
        rc = plan_closing_acls(b, plan, err);
    }
    if (rc == 0 && w->encryption != WISH_KEEP) {
        rc = plan_encryption(b, w, plan, err);
    }
    if (rc == 0 && w->versioning != WISH_KEEP) {
        rc = plan_versioning(b, w, plan, err);
    }
    if (rc == 0 && (w->object_lock != WISH_KEEP || w->retention != WISH_KEEP)) {
        rc = plan_lock(b, w, plan, err);
    }
    /* The refusal of the very first change leaves nothing half done. */
    for (size_t i = !more; rc == 0 && !b->absent && i < plan->count; i++) {
        rc = bucket_step_check(b, &plan->steps[i], err);
    }
    return rc;
}

int bucket_plan_apply(const struct bucket *b, const struct bucket_plan *plan,
                      struct err *err)
{
    for (size_t i = 0; i < plan->count; i++) {
        const struct bucket_step *s = &plan->steps[i];
        int rc =
            s->document.len > 0
                ? s3_client_put_document(b->client, b->name, NULL, NULL, s->sub,
                                         (const char *)s->document.data, err)
                : s3_client_delete_document(b->client, b->name, s->sub, err);
        if (rc != 0) {
            return err_wrap(err, rc, "%schange the bucket's %s",
                            i > 0 ? "only some settings were changed (see "
                                    "godwit bucket show): "
                                  : "",
                            s->sub);
        }
    }
    return 0;
}

void bucket_plan_free(struct bucket_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        buf_free(&plan->steps[i].document);
    }
    buf_free(&plan->warnings);
}
