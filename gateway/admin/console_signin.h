/* console_signin.h: what the console's sign-in page needs to know.
 *
 * Threads: as request.h. The handler runs on a worker and finishes the request.
 */
#ifndef GODWIT_GATEWAY_CONSOLE_SIGNIN_H
#define GODWIT_GATEWAY_CONSOLE_SIGNIN_H

struct request;

/* GET /-/console/sign-in: the names of the directories and of the providers
 * that have a button; no provider is asked for this. With ?provider=NAME: where
 * to send the browser for that provider. Neither needs a signature. */
void console_show_sign_in(struct request *r);

#endif
