#include "meta/restore/edits.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/db/query.h"
#include "meta/tables/audit/audit_entry.h"

/* Audit logs store these words, so they must not change. */
static const char *const topic_words[EDIT_TOPICS] = {
    [EDIT_BUCKET_POLICY] = "bucket_policy=",
    [EDIT_BUCKET_ACL] = "bucket_acl=",
    [EDIT_ACCESS_BLOCK] = "public_access_block=",
    [EDIT_OBJECT_ACL] = "object_acl=",
    [EDIT_USER] = "name=",
    [EDIT_DEVICE_END] = "device=",
    [EDIT_CODES] = "enrolment_codes",
    [EDIT_TOKENS] = "join_tokens"};

/* Which entries show an edit of which topic. */
static const struct sign {
    const char *operation; /* or its beginning */
    const char *word;      /* in the detail */
    enum edit_topic topic;
    enum { BY_NOTHING, BY_BUCKET, BY_KEY, BY_WORD } named;
} signs[] = {
    {"BUCKET_CONFIG", "kind=POLICY", EDIT_BUCKET_POLICY, BY_BUCKET},
    {"BUCKET_CONFIG", "kind=ACL", EDIT_BUCKET_ACL, BY_BUCKET},
    {"BUCKET_CONFIG", "kind=PUBLIC_ACCESS", EDIT_ACCESS_BLOCK, BY_BUCKET},
    {"OBJECT_ATTRS", "", EDIT_OBJECT_ACL, BY_KEY},
    {"USER_PUT", "name=", EDIT_USER, BY_WORD},
    {"USER_REMOVE", "name=", EDIT_USER, BY_WORD},
    {"DEVICE_REVOKE", "name=", EDIT_DEVICE_END, BY_WORD},
    {"DEVICE_REMOVE", "name=", EDIT_DEVICE_END, BY_WORD},
    /* These two precede or make an enrolment that replaces the former one. */
    {"DEVICE_PUT", "name=", EDIT_DEVICE_END, BY_WORD},
    {"DEVICE_JOIN", "name=", EDIT_DEVICE_END, BY_WORD},
    {"DEVICE_ENROLL", "", EDIT_CODES, BY_NOTHING},
    {"DEVICE_JOIN", "", EDIT_CODES, BY_NOTHING},
    {"DEVICE_PUT", "", EDIT_CODES, BY_NOTHING},
    {"DEVICE_REVOKE", "", EDIT_CODES, BY_NOTHING},
    {"DEVICE_REMOVE", "", EDIT_CODES, BY_NOTHING},
    {"DEVICE_GROUP_", "", EDIT_CODES, BY_NOTHING},
    {"TOKEN_REVOKE", "", EDIT_TOKENS, BY_NOTHING},
    {"SERVER_JOIN", "", EDIT_TOKENS, BY_NOTHING},
    {"SERVER_RETURN", "", EDIT_TOKENS, BY_NOTHING}};

/* A log may have only the hashes of keys, so all keys are compared as those. */
void edits_name_object(struct command_bytes bucket, struct command_bytes key,
                       char out[EDITS_OBJECT_NAME])
{
    audit_hash_key((const char *)bucket.p, bucket.len, (const char *)key.p,
                   key.len, out);
}

static char *subject_of(enum edit_topic topic, const char *name)
{
    CHECK(topic < EDIT_TOPICS);
    return mem_printf("%s%s", topic_words[topic], name);
}

/* Takes @subject. */
static void append(struct edits *e, char *subject)
{
    e->subjects = array_grow(e->subjects, e->count, sizeof subject);
    e->subjects[e->count++] = subject;
}

void edits_add(struct edits *e, enum edit_topic topic, const char *name)
{
    append(e, subject_of(topic, name));
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void edits_sort(struct edits *e)
{
    size_t kept = 1;

    if (e->count == 0) {
        return;
    }
    qsort(e->subjects, e->count, sizeof *e->subjects, compare);
    for (size_t i = 1; i < e->count; i++) {
        if (strcmp(e->subjects[i], e->subjects[kept - 1]) == 0) {
            free(e->subjects[i]);
        } else {
            e->subjects[kept++] = e->subjects[i];
        }
    }
    e->count = kept;
}

/* The texts of an entry. */
struct texts {
    char *operation, *bucket, *key, *detail;
};

/* A session's name precedes the other words, and may look like one of them. */
static void add_named(struct edits *e, const struct sign *s, const char *detail)
{
    for (const char *at = detail; (at = strstr(at, s->word)) != NULL;) {
        char *name;
        at += strlen(s->word);
        name = mem_strndup(at, strcspn(at, " "));
        edits_add(e, s->topic, name);
        free(name);
    }
}

static void add_signed(struct edits *e, const struct sign *s,
                       const struct texts *t)
{
    char hash[EDITS_OBJECT_NAME];

    switch (s->named) {
        case BY_NOTHING:
            edits_add(e, s->topic, "");
            break;
        case BY_BUCKET:
            edits_add(e, s->topic, t->bucket);
            break;
        case BY_KEY: /* The entry does not say whether it has the hash. */
            edits_name_object(bytes_of(t->bucket), bytes_of(t->key), hash);
            edits_add(e, s->topic, hash);
            edits_add(e, s->topic, t->key);
            break;
        case BY_WORD:
            add_named(e, s, t->detail);
            break;
    }
}

static char *copy_text(const struct audit_entry *entry, enum audit_text which)
{
    const struct audit_bytes text = entry->text[which];

    return mem_strndup(text.len > 0 ? text.p : "", text.len);
}

static void add_change(struct edits *e, const struct audit_entry *entry)
{
    const struct texts t = {copy_text(entry, AUDIT_TEXT_OPERATION),
                            copy_text(entry, AUDIT_TEXT_BUCKET),
                            copy_text(entry, AUDIT_TEXT_KEY),
                            copy_text(entry, AUDIT_TEXT_DETAIL)};

    if (strcmp(t.operation, EDITS_KEPT) == 0) {
        append(e, mem_strdup(t.detail));
    }
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        if (text_starts(t.operation, signs[i].operation) &&
            strstr(t.detail, signs[i].word) != NULL) {
            add_signed(e, &signs[i], &t);
        }
    }
    free(t.operation);
    free(t.bucket);
    free(t.key);
    free(t.detail);
}

/* Returns false if an entry after the number @after cannot be read. */
static bool add_entries(struct edits *e, struct meta_db *db, uint64_t after,
                        uint64_t made_ms)
{
    struct query q = sql_open(
        db, NULL,
        SQL("SELECT content FROM audit WHERE number > ?1", U64(after)));

    while (query_next(&q)) {
        const struct command_bytes content = column_bytes(q.row, 0);
        struct audit_entry entry;
        q.status = audit_entry_read(content.p, content.len, &entry, NULL);
        if (q.status == 0 && entry.kind == AUDIT_CHANGE &&
            entry.time_ms > made_ms) {
            add_change(e, &entry);
        }
    }
    return query_close(&q) == 0;
}

/* In the first partition, a restore goes on beyond all numbers that were used.
 * The others have only the entries that the first has not gathered yet. */
void edits_read(struct edits *e, unsigned partition, struct meta_db *db,
                struct meta_db *made, uint64_t made_ms)
{
    const struct sql last = SQL("SELECT number FROM audit_state");
    uint64_t after = 0, end = 0, expired = 0;
    bool is_read;

    if (partition == 0) {
        sql_number(made, NULL, &after, last);
        sql_number(db, NULL, &end, last);
        sql_number(db, NULL, &expired, SQL("SELECT base FROM audit_state"));
    }
    is_read = add_entries(e, db, after, made_ms);
    e->is_partial |= end > after && (expired > after || !is_read);
    edits_sort(e);
}

bool edits_may_have(const struct edits *e, enum edit_topic topic,
                    const char *name)
{
    char *subject = subject_of(topic, name);
    const bool has = e->count > 0 && bsearch(&subject, e->subjects, e->count,
                                             sizeof subject, compare) != NULL;

    free(subject);
    return has || e->is_partial;
}

void edits_free(struct edits *e)
{
    names_free(e->subjects, e->count);
}
