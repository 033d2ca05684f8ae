/* console_rights.h: which buttons the console offers to the signed-in user.
 *
 * The answer leaves out only what is ruled out. It grants nothing, because
 * every request is still authorized itself.
 *
 * Threads: as console_user.h.
 */
#ifndef GODWIT_GATEWAY_CONSOLE_RIGHTS_H
#define GODWIT_GATEWAY_CONSOLE_RIGHTS_H

struct request;

/* GET /-/console/permissions: the "operations" of the admin API that the user
 * may call, and the S3 "actions" for pages that are about no single bucket.
 * With --admin-listen, "s3_endpoint" is where the server listens for S3.
 *
 * With ?bucket=NAME, it has only the "actions" that the user's rights and the
 * bucket's state leave possible there. Those on objects are for &key=KEY, or
 * else for any key below &prefix=PREFIX. Whoever may remove delete markers
 * there also gets "link_keeps_markers" if a remote may not follow that. */
void console_show_permissions(struct request *r);

#endif
