/* update_state.h: the programs that a device has received as updates.
 *
 *     DATA/update/state.json         struct update_state; replaced atomically
 *     DATA/update/godwit-edge-HASH   a program, by the start of its SHA-256
 *     DATA/update/lock               held by the launcher
 *
 * The installed program is never changed. A received one runs only after its
 * signature and digest were checked again, so a torn or damaged file is never
 * executed. The launcher (launcher.h) writes the state only while no agent
 * runs. The two may be of different versions, so the file's format must stay as
 * it is described below.
 *
 *     none or failed -> downloading -> trial -> none, and next becomes current
 *                            \-----------\----> failed
 *
 * HASH has 16 hex digits, and the program may be incomplete. The state is:
 *
 *   {"current":LINE,"next":LINE,"phase":"none|downloading|trial|failed",
 *    "offer":N,"starts":N,"error":TEXT}
 *
 * Each LINE is the signed first line of a release (fleet/release.h), and may be
 * absent. "current" has passed its trial, and is not run any more if
 * "given_up":true follows it. The other members refer to "next", but "offer"
 * stays when that becomes "current". The installed program adds 1 to "starts"
 * before it executes "next". An agent asks for a trial by saving "trial" with 0
 * starts and exiting with status 0, and passes it by saving "next" as
 * "current". Until then it must write nothing to DATA that the previous agent
 * cannot read. It finds its version in the variable GODWIT_EDGE_RELEASE.
 *
 * Threads: any; a state belongs to its caller.
 */
#ifndef GODWIT_EDGE_UPDATE_STATE_H
#define GODWIT_EDGE_UPDATE_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/settings/config.h"
#include "fleet/release.h"

/* The launcher sets this variable to the version of the update that it runs. */
#define UPDATE_VARIABLE "GODWIT_EDGE_RELEASE"

struct update_options {
    const char *data;
    const struct config_list *keys; /* whose signatures are accepted */
    uint64_t trial_ms;
};

enum update_phase {
    UPDATE_NONE,
    UPDATE_DOWNLOADING,
    UPDATE_TRIAL,
    UPDATE_FAILED
};

struct update_state {
    struct release current; /* the last update that passed its trial */
    bool given_up;          /* @current kept failing, and is not run again */
    struct release next;    /* the one that @phase refers to */
    enum update_phase phase;
    uint64_t offer;            /* the cluster's number for its offer of @next */
    uint64_t starts;           /* of @next during its trial */
    char error[ERR_TEXT_SIZE]; /* why it failed */
};

const char *update_phase_name(enum update_phase phase);
/* An unknown name gives UPDATE_NONE. */
enum update_phase update_phase_named(const char *name);

/* A missing or unreadable file gives the state of a device without updates. */
void update_state_load(const char *data, struct update_state *out);
/* Saves @s, and then removes the programs that it no longer names. */
int update_state_save(const char *data, const struct update_state *s,
                      struct err *err);
/* Moves @s to UPDATE_FAILED, logs @why, and saves it if the disk allows. */
void update_state_fail(const char *data, struct update_state *s,
                       const char *why);

/* Returns the path of a release's program. The caller frees it. */
char *update_program_path(const char *data, const struct release *r);
/* Writes bytes of the program at @offset, durably. */
int update_program_write(const char *data, const struct release *r,
                         uint64_t offset, const void *p, size_t len,
                         struct err *err);
/* Returns ERR_MISMATCH unless the file has the release's digest. */
int update_program_check(const char *data, const struct release *r,
                         struct err *err);

/* Returns true if one of the @keys has signed the @len bytes at @p. */
bool update_is_signed(const struct config_list *keys, const void *p, size_t len,
                      const void *signature, size_t signature_len);
/* Returns ERR_DENIED with the reason unless @r is signed by one of the keys, is
 * for this processor, and is newer than the version @running. */
int update_judge(const struct update_options *o, const struct release *r,
                 const char *running, struct err *err);

/* What an agent has done since it started on trial. */
struct update_evidence {
    bool reported;  /* the cluster has accepted a report */
    bool delivered; /* and an object */
    bool waiting;   /* it holds objects that it may send now */
    uint64_t elapsed_ms;
};
/* Returns true if the trial is passed. An agent with nothing to deliver passes
 * after half of the time, which gives an object the chance to arrive. */
bool update_is_proven(const struct update_evidence *e, uint64_t trial_ms);

#endif
