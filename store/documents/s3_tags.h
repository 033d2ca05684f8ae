/* s3_tags.h: tag sets, of buckets and of objects.
 *
 * An object has at most S3_TAGS_OBJECT_MAX tags, and a bucket has at most
 * S3_TAGS_BUCKET_MAX tags. Keys are unique, have 1 to 128 characters, and do
 * not begin with "aws:". Values have 0 to 256 characters. Keys and values may
 * contain letters of any script, digits, spaces and + - = . _ : / @.
 *
 * Source: AWS "Categorizing your objects using tags"; "Using cost allocation S3
 * bucket tags"; PutObjectTagging, PutBucketTagging; CreateMultipartUpload,
 * x-amz-tagging.
 * Threads: any; a set belongs to its caller.
 */
#ifndef GODWIT_STORE_S3_TAGS_H
#define GODWIT_STORE_S3_TAGS_H

#include <stdbool.h>
#include <stddef.h>

#include "store/documents/s3_error.h"

struct buf;
struct err;
struct s3_node;

#define S3_TAGS_OBJECT_MAX 10
#define S3_TAGS_BUCKET_MAX 50
#define S3_TAG_KEY_MAX 128   /* characters */
#define S3_TAG_VALUE_MAX 256 /* characters */

struct s3_tag {
    char *key;
    char *value;
};
struct s3_tags {
    size_t count;
    struct s3_tag *list; /* in the order sent */
};

/* The following parsers return S3_OK or an S3 error. After an error, @out is
 * unchanged and @err holds the message, or is empty if S3's standard message
 * applies. @max is S3_TAGS_OBJECT_MAX or S3_TAGS_BUCKET_MAX. It limits the
 * number of tags, and also tells the parser whether they belong to an object or
 * to a bucket. Free the result with s3_tags_free. */

/* Parses a <Tagging> document. */
enum s3_error s3_tags_read(const void *p, size_t len, size_t max,
                           struct s3_tags *out, struct err *err);
/* Adds every <Tag> of @set to @out. After a failure, some may have been added.
 */
enum s3_error s3_tags_take(const struct s3_node *set, size_t max,
                           struct s3_tags *out, struct err *err);
/* The same for a @parent that may also have other children. */
enum s3_error s3_tags_take_among(const struct s3_node *parent, size_t max,
                                 struct s3_tags *out, struct err *err);
/* Parses the header x-amz-tagging: k1=v1&k2=v2, escaped as in a query. */
enum s3_error s3_tags_query(const char *query, size_t max, struct s3_tags *out,
                            struct err *err);
/* The same for the @len bytes in which an object's tags are stored. */
enum s3_error s3_tags_stored(const void *p, size_t len, struct s3_tags *out,
                             struct err *err);
/* Adds a copy of @t to @set, with the same checks as the parsers. */
enum s3_error s3_tags_add(struct s3_tags *set, const struct s3_tag *t,
                          size_t max, struct err *err);
void s3_tags_free(struct s3_tags *t);

/* Appends a <Tag> element for each tag. */
void s3_tags_write_each(const struct s3_tags *t, struct buf *out);
/* Appends a whole <Tagging> document, without the XML declaration. */
void s3_tags_write(const struct s3_tags *t, struct buf *out);
/* Appends the tags in the form that s3_tags_query reads, which is also how they
 * are stored. */
void s3_tags_write_query(const struct s3_tags *t, struct buf *out);
/* Returns the value of @key, or NULL if there is no such tag. */
const char *s3_tags_value(const struct s3_tags *t, const char *key);
/* Returns true if @t has every tag of @wanted with the same value. A NULL @t is
 * an empty set. */
bool s3_tags_include(const struct s3_tags *t, const struct s3_tags *wanted);

/* Validates the key and value of one tag. */
enum s3_error s3_tag_judge(const struct s3_tag *t, struct err *err);
/* Parses and validates one <Tag> of a filter. The caller frees its key and
 * value. */
enum s3_error s3_tag_read(const struct s3_node *tag, struct s3_tag *out,
                          struct err *err);

#endif
