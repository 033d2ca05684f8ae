/* s3_copy_header.h: what Godwit adds to CopyObject. */
#ifndef GODWIT_BASE_S3_COPY_HEADER_H
#define GODWIT_BASE_S3_COPY_HEADER_H

/* With the value "target", a copy gets only its bucket's default encryption, as
 * at AWS. The name begins with x-amz-, so the header must be signed. */
#define S3_COPY_ENCRYPTION "x-amz-godwit-copy-encryption"

#endif
