/* admin_jobs.h: what the routes of jobs share with their rows. */
#ifndef GODWIT_GATEWAY_ADMIN_JOBS_H
#define GODWIT_GATEWAY_ADMIN_JOBS_H

#include <stdint.h>

/* The highest id of a request for a round. Every reader of JSON keeps such a
 * number exact. */
constexpr uint64_t JOB_REQUEST_MAX = ((uint64_t)1 << 53) - 1;

#endif
