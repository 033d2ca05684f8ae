/* minio_rule_form.h: writes lifecycle rules that only MinIO accepts in the form
 * that AWS accepts, which servers of any release can read.
 *
 * Nothing expires by the result that MinIO would keep.
 *
 * Source: the answers of MinIO 2025-01-20, and its package
 * internal/bucket/lifecycle.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_RULE_FORM_H
#define GODWIT_STORE_MINIO_RULE_FORM_H

#include "store/documents/config_judge.h"

/* Like s3_lifecycle_judge, whose result stands if it accepts the document. */
s3_config_judge minio_rule_form_judge;

#endif
