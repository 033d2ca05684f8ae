/* enrolment_notices.h: warns of terms that are probably a mistake.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ENROLMENT_NOTICES_H
#define GODWIT_GATEWAY_ENROLMENT_NOTICES_H

struct request;

/* @terms are those of a device or a group, as device_terms_put writes them. */
void enrolment_notices(struct request *r, const char *terms);

#endif
