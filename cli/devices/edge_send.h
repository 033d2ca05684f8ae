/* edge_send.h: `godwit edge send`, which gives a group of devices a parcel.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_SEND_H
#define GODWIT_CLI_EDGE_SEND_H

struct edge_options;
struct err;

/* With --key, it signs, uploads and offers a new parcel. With only --share, it
 * repeats the offer. Then it shows the parcel, and each device of --group. */
int edge_send(const struct edge_options *o, struct err *err);

#endif
