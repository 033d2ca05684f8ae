/* hidden_part.h: keeps plain parts off the disks under a rule of end-to-end
 * sealing (P7 in docs/internals/ARCHITECTURE.md).
 *
 * Only an object's beginning shows whether it is sealed, and clients send parts
 * in any order. So a part that cannot be judged yet is *hidden*: it is
 * encrypted with a key that ends with its row in the catalogue
 * (store/objects/sse.h). The completion judges the object, and only then stores
 * those parts anew as they came. A sealed object therefore never depends on a
 * key of the store.
 *
 * Under such a rule, every part of an upload without encryption is hidden, but:
 * - an uploaded part 1, which is judged by its first bytes;
 * - a part 1 that is copied from the beginning of a sealed object;
 * - another part that is copied from a sealed object;
 * - another part that begins once such a part 1 is stored.
 *
 * The catalogue has another ETag for a hidden part than its client, so apply
 * refuses a completion that would make it a part of an object.
 *
 * Threads: as request.h; only hidden_part_prepare may run on the loop.
 */
#ifndef GODWIT_GATEWAY_HIDDEN_PART_H
#define GODWIT_GATEWAY_HIDDEN_PART_H

#include <stdbool.h>
#include <stddef.h>

struct err;
struct meta_upload;
struct request;
struct sse;
struct store_get;
struct xml_complete;

/* Sets *@sse if the part that @r brings must be hidden. It does nothing if
 * *@sse is set, because the upload is then encrypted anyway. @source is the
 * reader of a copied part, or NULL. Returns false if an error reply was sent.
 */
bool hidden_part_prepare(struct request *r, const struct store_get *source,
                         struct sse **sse);

/* Stores the hidden parts among the first @count @wanted parts of @upload as
 * they came. Returns ERR_POLICY, and stores nothing, if a rule refuses their
 * object. A part that is done stays so, and a repeated completion goes on with
 * the others. */
int hidden_parts_reveal(struct request *r, const struct meta_upload *upload,
                        const struct xml_complete *wanted, size_t count,
                        struct err *err);

#endif
