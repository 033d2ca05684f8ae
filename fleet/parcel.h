/* parcel.h: the recipients and files that an owner gives to a group of devices.
 *
 * A parcel is a text whose lines all end in a line feed:
 *
 *     godwit-edge-parcel-1 SERIAL BUCKET/PREFIX
 *     recipient age1...
 *     file SHA256 SIZE PATH
 *     signature HEX
 *
 * It has any number of recipients and of files, but not none of both. The files
 * are sorted by the bytes of their paths. The signature covers all earlier
 * lines, and is made like that of a release, with the same key (release.h).
 *
 * A small file with the path PARCEL_SOURCES holds the settings of sources
 * (parcel_sources.h), and is not among the files of a struct parcel. An agent
 * that knows no sources thus still takes the recipients.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_PARCEL_H
#define GODWIT_FLEET_PARCEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/prim.h"
#include "crypto/tls/pki.h"

struct buf;
struct err;

/* A device holds a parcel in memory, and a server reads it for each piece. */
#define PARCEL_TEXT_MAX (64U << 10)
#define PARCEL_FILES_MAX 256
#define PARCEL_BYTES_MAX ((uint64_t)4 << 30) /* of all files together */
#define PARCEL_RECIPIENTS_MAX 7              /* one more may be the device's */
#define PARCEL_PATH_MAX 1024                 /* as an object's key */
#define PARCEL_NAME_MAX 255                  /* of a part of it, as in Linux */
#define PARCEL_DEPTH_MAX 16 /* parts; each takes a descriptor */
#define PARCEL_SERIAL_MAX (((uint64_t)1 << 53) - 1) /* exact in JavaScript */
#define PARCEL_PIECE_MAX (512U << 10) /* bytes per download request */
#define PARCEL_DIGEST_TEXT (2 * PRIM_SHA256 + 1) /* in hex, with its NUL */
#define PARCEL_SOURCES ".godwit-sources"
#define PARCEL_SOURCES_MAX 4096U /* bytes; a device holds two such texts */

struct parcel_file {
    char sha256[PARCEL_DIGEST_TEXT];
    uint64_t size;
    const char *path;
};

struct parcel {
    uint64_t serial;   /* 0: there is no parcel */
    const char *place; /* "BUCKET/PREFIX" of the devices that it is for */
    char *recipients[PARCEL_RECIPIENTS_MAX];
    size_t recipient_count;
    struct parcel_file *files;
    size_t file_count;
    struct parcel_file sources; /* its size is 0 if there are none */

    /* Only parcel_parse sets the rest. The strings above point into @words. */
    uint64_t bytes; /* of all files */
    char *text, *words;
    size_t len, signed_len; /* of the text; of what the signature covers */
    char sha256[PARCEL_DIGEST_TEXT]; /* of the text */
    uint8_t signature[PKI_SIGNATURE_MAX];
    size_t signature_len;
};

/* Parses a parcel, without checking its signature. Returns ERR_BAD_INPUT with
 * the reason. Release @out with parcel_free. */
int parcel_parse(const void *text, size_t len, struct parcel *out,
                 struct err *err);
void parcel_free(struct parcel *p); /* leaves it zeroed */

/* Appends the lines that the signature covers. */
void parcel_statement(const struct parcel *p, struct buf *out);
/* Appends the last line. */
void parcel_put_signature(const struct buf *signature, struct buf *out);

/* Returns ERR_BAD_INPUT with the reason unless a parcel may list @path. */
int parcel_check_path(const char *path, struct err *err);
/* Returns ERR_BAD_INPUT unless objects can be sealed to all recipients. */
int parcel_check_recipients(const struct parcel *p, struct err *err);
/* Returns true if the @place of a @device lies below that of a @group. A
 * group's may end within a folder's name, which each device completes with its
 * own. So site1 has the folder site1cam/, and not site10/. */
[[nodiscard]] bool parcel_is_below(const char *group, const char *place,
                                   const char *device);
/* Returns ERR_DENIED with the reason unless @next may replace @held on the
 * @device that writes below @place. The signature is the caller's to check. */
int parcel_check_follows(const struct parcel *next, const struct parcel *held,
                         const char *place, const char *device,
                         struct err *err);

/* Returns the first file, or else the sources, with this digest; or NULL. */
const struct parcel_file *parcel_find(const struct parcel *p,
                                      const char *sha256);
/* Gives the digest of @len bytes as a parcel lists it, and returns @out. */
const char *parcel_digest(const void *p, size_t len,
                          char out[PARCEL_DIGEST_TEXT]);
/* Returns true if @text is a SHA-256 in lower-case hex. */
bool parcel_is_digest(const char *text);

#endif
