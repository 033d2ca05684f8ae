/* s3_code.h: what the error code in another store's answer means here.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLIENT_S3_CODE_H
#define GODWIT_CLIENT_S3_CODE_H

/* Maps an S3 error code to an ERR_* code, such as NoSuchKey to ERR_NO_KEY. Uses
 * @status if the code is empty or unknown. Never returns 0. */
int s3_code_error(const char *code, int status);

#endif
