/* object_facts.h: what the attrs of an object tell of how it is sealed.
 *
 * attrs are the store's (store/documents/s3_attrs.h): u8 version (1), then for
 * each a name and a value, u32 length and bytes. Of interest here:
 *
 * godwit-sse-key: sealed by a master key, whose name the value begins with;
 * godwit-sse-c-key: sealed by the client's key; godwit-envelope: it came as an
 * envelope, to the recipients' ids in hex, joined by commas, or "age", which
 * does not tell them; x-amz-meta-purpose: what for, as who put it says.
 *
 * Reads what stands there and copies nothing, so apply may ask for each put.
 * Threads: any.
 */
#ifndef GODWIT_POLICY_OBJECT_FACTS_H
#define GODWIT_POLICY_OBJECT_FACTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define OBJECT_RECIPIENT \
    8 /* bytes of a recipient's id, docs/internals/SEAL.md */
#define OBJECT_ENVELOPE "godwit-envelope"
#define OBJECT_ENVELOPE_AGE "age"
#define OBJECT_PURPOSE "x-amz-meta-purpose"

/* Borrows from the attrs. */
struct object_facts {
    bool by_cluster, by_client, envelope;
    const char *master; /* by_cluster: name of the key; no NUL behind */
    size_t master_len;
    const char *recipients; /* envelope: the value; no NUL behind */
    size_t recipients_len;
    const char *purpose; /* NULL: none was said; no NUL behind */
    size_t purpose_len;
};

/* Damaged attrs tell nothing. */
void object_facts_read(const void *attrs, size_t len, struct object_facts *out);

#endif
