/* s3_inputs.h: the headers that change what a write means, and the operations
 * that obey them.
 *
 * A write that has such a header obeys it or is refused, before its body is
 * read. Any other header passes, as at AWS. A document is held to the same
 * rule by its reader, which lists the elements that it knows, and refuses all
 * others (s3_tree.h, s3_xml.h).
 *
 * Source: AWS S3 API Reference. tests/e2e/s3/test_inputs.py compares the tables
 * with botocore's model of it.
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_INPUTS_H
#define GODWIT_GATEWAY_S3_INPUTS_H

struct request;

/* Refuses a write with a header that its operation would not obey. Reads always
 * pass. Returns false if an error reply was sent. */
[[nodiscard]] bool s3_inputs_validate(struct request *r);

#endif
