/* orphans.h: what other jobs know of the job "orphans". */
#ifndef GODWIT_STORE_ORPHANS_H
#define GODWIT_STORE_ORPHANS_H

/* While any server raises the alarm of this name, the job pauses on all of
 * them, because nobody knows whose copy of the catalogue is right. */
#define ORPHANS_PAUSING_ALARM "catalogue-copies-differ"

#endif
