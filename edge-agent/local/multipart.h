/* multipart.h: one multipart upload by a local program.
 *
 * Its parts wait as stages (edge-agent/intake/stage.h). When it is complete
 * they are put in order as one object, which takes over their room as they are
 * read. So only the finished object is durable, and a restart forgets the
 * upload.
 *
 * Source: AWS API reference, CompleteMultipartUpload.
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MULTIPART_H
#define GODWIT_EDGE_MULTIPART_H

#include "edge-agent/intake/intake.h"

struct multipart;
struct stage;

#define MULTIPART_PARTS_MAX 10000 /* as in S3 */
#define MULTIPART_ETAG_MAX (2 * PRIM_MD5 + 8)

/* Copies @what. Fails as intake_put_open would. */
int multipart_new(struct intake *in, const struct intake_what *what,
                  struct multipart **out, struct err *err);
void multipart_free(struct multipart *m);
bool multipart_is_of(const struct multipart *m, const void *key, size_t len);

/* Opens a stage for a part of @size bytes (0: not known). Nothing is shed for
 * an upload beyond half of the spool, because it may never fit. ERR_FULL:
 * it certainly does not. */
int multipart_stage(struct multipart *m, uint64_t size, struct stage **out,
                    struct err *err);
/* Takes the ended @stage, in place of an earlier part of this number. */
void multipart_add(struct multipart *m, unsigned number, struct stage *stage,
                   uint64_t size, const uint8_t md5[PRIM_MD5]);

/* Chooses the parts by the XML of a CompleteMultipartUpload. ERR_BAD_INPUT,
 * ERR_BAD_PART, ERR_PART_ORDER. */
int multipart_complete(struct multipart *m, const char *xml,
                       char etag[MULTIPART_ETAG_MAX], struct err *err);
/* Call this afterwards, until it has opened the put of the object. Meanwhile it
 * makes room, a little at a time. It fails as intake_put_open does. The upload
 * can be completed again after an error of either function. */
int multipart_open(struct multipart *m, struct intake_put **put,
                   struct err *err);
/* Appends the next run of the chosen parts; *@more is false with the last. */
int multipart_next(struct multipart *m, struct buf *out, bool *more,
                   struct err *err);
/* Adds the cause to an error of the put, and returns @code. */
int multipart_explain(const struct multipart *m, int code, struct err *err);
/* Gives back the reserved room, after a completion has failed. */
void multipart_pause(struct multipart *m);
/* Returns true once multipart_next has freed a run: it cannot begin again. */
bool multipart_is_spent(const struct multipart *m);

#endif
