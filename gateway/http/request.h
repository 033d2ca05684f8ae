/* request.h: one HTTP request, from its first header to its last byte.
 *
 * http.c makes it when a request line has come and frees it when the last byte
 * of the answer is gone. A handler (s3_ops.h) reads the fields under "asked"
 * and calls the reply_* functions; exactly one reply is made, and request_done
 * follows when the handler did not run to its end on the spot. Headers and
 * parameters stay valid until the request is freed.
 *
 * Its life, by enum request_state:
 *
 *   state        what holds                    who moves it on, and to what
 *   -----------  ----------------------------  -------------------------------
 *   LINE         the request line has come,    http.c, when it has judged the
 *                the headers have not          headers: RECEIVING, or
 *                                              DISCARDING with a refusal.
 *                                              http_current.c: CATCHING_UP
 *   CATCHING_UP* the headers have come, but    http_current.c: LINE
 *                the catalogue's copy may be
 *                too old to judge them by
 *   RECEIVING    the headers are good; the     http.c: HANDLING at its end,
 *                body comes, if there is one   DISCARDING when there is a
 *                                              reply before that. s3_upload.c:
 *                                              STALLED
 *   STALLED *    the body has to wait for a    s3_upload.c: RECEIVING.
 *                buffer or a worker; or the    request_done: DISCARDING
 *                upload has failed, and a
 *                worker still has it
 *   HANDLING     all has come; the operation   request_done: ANSWERED,
 *                runs on the loop              HELD_BACK. http.c: AWAY when
 *                                              the operation goes on elsewhere
 *   AWAY *       a worker or the catalogue     request_done: ANSWERED,
 *                has the request, or a small   HELD_BACK
 *                body waits for its digest
 *   DISCARDING   there is a reply; the rest    http.c: ANSWERED or HELD_BACK
 *                of the body is thrown away    at its end; ENDING at once when
 *                                              much is left
 *   HELD_BACK *  there is a reply, for         http.c, by a timer: ANSWERED
 *                somebody who guesses at keys
 *                (strikes.h)
 *   ANSWERED     all has come, and the reply   http.c: SENDING when
 *                may go out                    libmicrohttpd asks for it
 *   SENDING      libmicrohttpd has the reply   http_stream.c: STARVED
 *   STARVED *    the next bytes of the reply   http_stream.c: SENDING
 *                are still being read
 *   ENDING       the reply was written past    nobody: the connection ends
 *                libmicrohttpd, in mid-body
 *   GONE         libmicrohttpd has forgotten   nobody: the last
 *                the request                   request_release frees it
 *
 * A transfer above its limit of bandwidth also waits in STALLED, HELD_BACK or
 * STARVED, until pace.c moves it on.
 *
 * The connection is suspended in the states with a star. In any other but
 * HANDLING, which is over when the loop goes on, the client may go: GONE.
 *
 * Threads: the request belongs to its I/O loop; while it is AWAY it belongs to
 * who has it, and comes back by request_done, which any thread may call. The
 * state belongs to the loop at all times.
 */
#ifndef GODWIT_GATEWAY_REQUEST_H
#define GODWIT_GATEWAY_REQUEST_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/threads/loop.h"
#include "base/threads/workers.h"
#include "crypto/requests/sigv4.h"
#include "gateway/http/s3_ops.h"
#include "gateway/http/s3_permit.h"
#include "meta/meta.h"
#include "store/documents/s3_error.h"
#include "store/limits/rates.h"

struct access_bucket;
struct access_user;
struct json_node;
struct json_writer;
struct MHD_Connection;
struct MHD_Response;
struct object_bytes;
struct store;
struct gateway;
struct http_connection;
struct http_loop;
struct request_watch;
struct s3_node;
struct s3_upload;
struct session;
struct web_token;

#define REQUEST_MAGIC 0x47525131u
#define REQUEST_HEADERS_MAX 128
#define REQUEST_HEADER_BYTES_MAX                 \
    (16 << 10) /* names and values, with the URI \
                */
#define REQUEST_PARAMS_MAX 64
#define REQUEST_DOCUMENT_MAX                        \
    (4 << 20) /* a 10,000 part completion is 2.5 MB \
               */
#define REQUEST_ID_HEX 16

enum request_state {
    REQUEST_LINE,
    REQUEST_CATCHING_UP,
    REQUEST_RECEIVING,
    REQUEST_STALLED,
    REQUEST_HANDLING,
    REQUEST_AWAY,
    REQUEST_DISCARDING,
    REQUEST_HELD_BACK,
    REQUEST_ANSWERED,
    REQUEST_SENDING,
    REQUEST_STARVED,
    REQUEST_ENDING,
    REQUEST_GONE,
    REQUEST_STATES
};

struct request_param {
    char *name;  /* decoded */
    char *value; /* decoded; "" when there was no '=' */
};

/* Whether the answer waits until the other servers have all changes so far
 * (cluster/spread.h). */
enum request_spreading {
    SPREADING_IF_CHANGED, /* if the request changes how others are judged */
    SPREADING_NOW,
    SPREADING_LATER, /* the client's next request will wait instead */
};

struct request {
    uint32_t magic;
    struct store *store;
    struct gateway *gateway; /* what serves it */
    struct http_loop *http;  /* the loop that owns this request */
    struct MHD_Connection *connection;
    enum request_state at; /* moved by request_move */

    /* asked */
    char id[REQUEST_ID_HEX + 1];
    uint64_t time_ms; /* when it came; the time that commands carry */
    uint64_t date_ms; /* the same of what it makes: store_date_ms */
    uint64_t start_us;
    uint64_t queued_us; /* of a backlog: when it began to wait for a worker */
    uint64_t answer_us; /* when the answer went out; 0: not yet */
    char *uri;          /* raw, as sent */
    const char *method;
    char *path;  /* raw, without the query */
    char *query; /* raw, without '?'; "" for none */
    size_t header_count;
    uint64_t header_bits; /* of all names in @headers: request_header_bit */
    size_t param_count;
    enum s3_op op;
    char bucket[META_BUCKET_MAX + 1]; /* "" for none */
    bool by_host;                     /* that the Host header names */
    char *key;                        /* decoded; NULL for none */
    bool by_version_2;                /* signed by sigv2.h */
    struct access_user *user;         /* who asks; NULL: nobody knows */
    struct session *session;      /* by temporary credentials; NULL: by a key */
    struct access_bucket *target; /* of s3_authorize; NULL: none, or unknown */
    char peer[46];                /* address that it came from; "": unknown */
    bool recheck;         /* to be authorized again, on a worker: s3_access.c */
    enum audit_rule rule; /* that let it be done, or did not */
    struct s3_permit permit; /* for its object, before that is read */
    uint8_t signing_key[32];
    uint64_t content_length; /* of the HTTP body; 0 when there is none */
    bool has_length;
    bool is_https; /* the client used TLS, to us or to a trusted proxy */
    /* @peer is a proxy's, and no trusted proxy has named the client. */
    bool is_client_unknown;
    bool lacked_address; /* so a policy could not test aws:SourceIp */
    /* A refused key is not answered before this time of clock_mono_ms. It is 0
     * until the refusal has been counted. */
    uint64_t penalty_ends_ms;
    bool is_private;          /* nobody between can read it: TLS, or loopback */
    bool chunked;             /* Transfer-Encoding: chunked */
    struct buf document;      /* of XML operations */
    struct s3_upload *upload; /* of OBJECT operations */

    /* replied */
    int status;               /* 0: there is no reply yet */
    enum s3_error error;      /* S3_OK when it went well */
    struct buf reply_headers; /* name NUL value NUL ... */
    struct buf reply_body;
    struct buf error_more;         /* reply_error_more */
    struct MHD_Response *response; /* made by the handler instead of
                                      reply_body; taken by http.c */
    bool has_head_bytes;           /* reply_length */
    uint64_t head_bytes;
    struct err err; /* for the log; may hold more than the client sees */
    uint64_t bytes_in, bytes_out;

    /* for handlers */
    /* While the handler of an admin route runs: its body if the route has
     * ROUTE_JSON, and its answer (gateway/admin/admin.h). */
    const struct json_node *body;
    struct json_writer *json;
    struct meta_proposal proposal;
    struct buf command;
    void *stream; /* of http_stream.c; freed with the request, before state */
    void (*stream_free)(void *stream);
    void *state; /* of the handler; freed by @state_free when not NULL */
    void (*state_free)(void *state);

    /* of request.c and http.c */
    struct work work;
    void (*work_fn)(struct request *r);
    struct loop_call call;
    struct http_connection *conn; /* NULL once it is gone */
    unsigned holds;               /* loop: who may still touch this struct */
    /* The access revision by which it was judged, and why that may have been
     * out of date, or NULL. */
    uint64_t revision;
    const char *doubt;
    enum request_spreading spreading;
    bool has_caught_up; /* the first partition has passed a barrier for it */
    struct loop_timer penalty; /* while it is HELD_BACK, or paced */
    uint64_t drained;          /* body bytes thrown away after a refusal */
    /* For the minimum rate: since when, the bytes that came since then, and
     * those that the client had taken by then, and one (0: not known). */
    uint64_t rate_mark_us, rate_bytes, rate_taken;
    struct { /* of pace.c */
        enum rate_kind kind;
        uint64_t queued; /* bytes of the body that have passed, or wait to */
        struct rate_ticket ticket;
        bool waits;   /* it is suspended for them */
        bool counted; /* it was allowed, so the limits apply to it */
        bool refused; /* it was one request too many */
    } pace;
    /* For http_health.c. @watch is NULL if the request says nothing about the
     * store's health. */
    struct request_watch *watch;
    uint64_t seen_waiting_us; /* since when ticks have seen its present wait */
    atomic_bool reads_remote; /* so a fault may be another store's */
    struct list_node node;    /* in http.c's list of requests */
    /* A handler that was started on a worker may set this once, and return
     * without a reply or any effect. It is then called again on these threads.
     */
    struct workers *again_on;
    struct buf values; /* of its effect on its bucket or object: s3_effect.h */
    bool values_stated;
    const char *tls_version; /* of the client, such as "1.3"; NULL: unknown */
    const struct s3_tags *existing; /* the object's, while they are judged */
    const struct web_token *web;    /* who asks by it, while a role is chosen */

    struct sigv4_auth auth; /* asked */

    /* Not zeroed, as the long text at the end of @auth: as many as are counted
     * above. */
    struct sigv4_header headers[REQUEST_HEADERS_MAX];
    struct request_param params[REQUEST_PARAMS_MAX];
};

/* ---- asked ---- */

/* One of 64 bits for a header's name, whatever its case. */
static inline uint64_t request_header_bit(const char *name)
{
    size_t len = strlen(name);
    unsigned last = len > 0 ? (unsigned char)name[len - 1] | 0x20 : 0;

    return (uint64_t)1 << ((len * 7 + last * 3) % 64);
}

/* There must be room: header_count below REQUEST_HEADERS_MAX. Borrows both for
 * as long as @r lives. */
void request_add_header(struct request *r, const char *name, const char *value);
const char *request_find_header(const struct request *r, const char *name);
/* The value of a header by lower-case or any-case name; NULL when missing. Most
 * that are asked for are: their bit tells that without a look at any name. */
static inline const char *request_header(const struct request *r,
                                         const char *name)
{
    return (r->header_bits & request_header_bit(name)) != 0
               ? request_find_header(r, name)
               : NULL;
}
/* Is it for the gateway itself, below /-/? In the host of a bucket that is the
 * beginning of a key. */
bool request_is_admin(const struct request *r);
/* Returns the host and port that the client asked for, or "". */
const char *request_host(const struct request *r);
/* Appends "SCHEME://HOST", the address by which the client reached this server.
 * Behind a trusted proxy, that is the proxy's. Every absolute address in an
 * answer begins with it. */
void request_put_origin(const struct request *r, struct buf *out);
/* Why it cannot be one (a name is a token, a value has no control bytes); NULL
 * when it can. */
const char *request_header_bad(const char *name, const char *value);
/* The decoded value of a query parameter; NULL when missing. */
const char *request_param(const struct request *r, const char *name);
/* The same, but a missing parameter is "". */
const char *request_param_text(const struct request *r, const char *name);
/* Returns true if the repeatable parameter @name has the value @value. */
bool request_param_has(const struct request *r, const char *name,
                       const char *value);
/* A number parameter within bounds: missing gives @deflt; false (and a reply
 * of InvalidArgument was made) when it is malformed or out of bounds. */
bool request_param_u64(struct request *r, const char *name, uint64_t deflt,
                       uint64_t min, uint64_t max, uint64_t *out);
/* Sets *@encode if ?encoding-type=url asks for percent-encoded keys. For any
 * other encoding, it replies InvalidArgument and returns false. */
bool request_url_encoding(struct request *r, bool *encode);
/* The upload id of ?uploadId=; false (NoSuchUpload was replied) when it is
 * not one. */
bool request_upload_id(struct request *r, uint8_t out[META_UPLOAD_ID]);

/* Parses the body, whose root element must be @root; see s3_tree_read. Returns
 * false if an error reply was sent. */
bool request_read_xml(struct request *r, const char *root,
                      struct s3_node **out);
/* Reads the request's bucket. With @out NULL it only checks that there is one.
 * Returns false if an error reply was sent. */
bool request_bucket(struct request *r, struct meta_bucket *out);

/* ---- replied ---- */

/* Success: status, then headers and body with the functions below. */
void reply(struct request *r, int status);
void reply_header(struct request *r, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* The same with "%s", for those that every answer has. */
void reply_header_text(struct request *r, const char *name, const char *value);
/* The answer has no body but tells the length that a GET's would have: of HEAD
 * and of 304. Without this it tells the length of r->reply_body. */
void reply_length(struct request *r, uint64_t bytes);
/* Replies with a body of @content_type, and returns r->reply_body for it. */
struct buf *reply_typed(struct request *r, int status,
                        const char *content_type);
/* 200, with JSON to come in r->reply_body. */
void reply_json(struct request *r);
/* Finishes the document that @w writes to r->reply_body, and replies with it.
 */
void reply_json_finish(struct request *r, int status, struct json_writer *w);
/* Forget the reply that was made: another one comes. */
void reply_forget(struct request *r);
/* Begin an XML body in r->reply_body and return it: declaration and open root
 * element with S3's namespace. */
struct buf *reply_xml(struct request *r, int status, const char *root);
/* As reply_xml, with the declaration alone. */
struct buf *reply_document(struct request *r, int status);
/* An S3 error; @fmt NULL: the table's message. */
void reply_error(struct request *r, enum s3_error e, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* The same with the value false, for a function that returns that after an
 * error reply. As a macro, it lets compilers see which outputs stay unset. */
#define reply_refuse(...) (reply_error(__VA_ARGS__), false)

/* Replies MalformedXML, and returns false. The message quotes @err. */
static inline bool reply_malformed(struct request *r, const struct err *err)
{
    r->err = *err;
    return reply_refuse(r, S3_MalformedXML, NULL);
}

/* One more element of the error document that is replied next. */
void reply_error_more(struct request *r, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* The S3 error of an ERR_* code with what @err says, as far as a client may
 * see it. */
void reply_err(struct request *r, int code, const struct err *err);

/* Returns true if @rc is 0. Otherwise it replies as reply_err does. */
static inline bool request_ok(struct request *r, int rc, const struct err *err)
{
    if (rc != 0) {
        reply_err(r, rc, err);
    }
    return rc == 0;
}

/* ---- moving ---- */

/* Go on in @fn on a worker; the handler returns at once after this. Replies
 * SlowDown by itself when the workers' queue is full. */
void request_in_worker(struct request *r, void (*fn)(struct request *r));
/* The same on one of @workers. */
void request_in_workers(struct request *r, struct workers *workers,
                        void (*fn)(struct request *r));
/* Propose r->command, which says who has it proposed, and wait; the status.
 * For what changes who may what: for apply's entry in the audit log. @p may be
 * NULL. */
int request_propose_wait(struct request *r, struct meta_proposal *p,
                         struct err *err);
/* The same for one setting of @bucket. An empty @value removes it. */
int request_configure(struct request *r, const char *bucket,
                      enum meta_config_kind kind, struct command_bytes value,
                      struct err *err);
/* Aborts the upload @id of @key in the request's bucket, and waits. */
int request_abort_upload(struct request *r, const char *key,
                         const uint8_t id[META_UPLOAD_ID], struct err *err);
/* Like request_propose_wait, for what changes objects: who has it proposed is
 * said where somebody hears of it. */
int request_change_wait(struct request *r, struct meta_proposal *p,
                        struct err *err);
/* Propose r->command; @then runs on the request's loop with r->proposal
 * answered, and replies. The handler returns at once after this. */
void request_propose(struct request *r, void (*then)(struct request *r));
/* The reply is made: send it. Any thread; the last call on @r. Handlers of the
 * kinds NONE and XML need not call it: it is done for them on return, unless
 * they proposed. */
void request_done(struct request *r);

/* ---- its state: request_state.c ---- */

/* Does the table above lead from one to the other? */
bool request_may_move(enum request_state from, enum request_state to);
/* Move @r on, as the table has it, and suspend or resume its connection with
 * that. Loop only. */
void request_move(struct request *r, enum request_state to);
/* Does the loop read what the client sends of @r? Loop only. */
bool request_is_read(const struct request *r);
/* Is the connection suspended? Loop only. */
bool request_is_still(const struct request *r);
/* Is this the I/O loop of @r? A request that nobody sent has none. */
bool request_on_loop(const struct request *r);

/* ---- its connection and its loop: serve/http.c ---- */

/* Keep @r although its connection may end; the matching release may free it.
 * Loop only. */
void request_hold(struct request *r);
void request_release(struct request *r);

/* ---- many bytes: http_stream.c ---- */

/* Gives bytes in order. */
struct reply_source {
    /* Up to @max bytes, none only at the end. On a worker; may block. */
    int (*next)(struct request *r, size_t max, struct object_bytes *out,
                struct err *err);
    /* The same to @out, without waiting: how many. 0: ask next. On the loop,
     * too. NULL: never. */
    size_t (*now)(struct request *r, void *out, size_t max);
    /* Returns the threads on which to call @next. It is called on a worker.
     * NULL: the store's. */
    struct workers *(*workers)(struct request *r);
};

/* Reply with @size bytes of @from (kept). The first window is at hand when the
 * status goes out: to be called on a worker; on failure (ERR_* of the first
 * read) nothing was replied. */
int reply_stream(struct request *r, int status, uint64_t size,
                 const struct reply_source *from, struct err *err);
/* The same from any thread, if the first bytes are to be had now; false:
 * nothing was replied or read. */
bool reply_stream_now(struct request *r, int status, uint64_t size,
                      const struct reply_source *from);

/* ---- who asks, of what, by which API ---- */

/* Who asks, as the catalogue is told; borrowed from @r. */
void request_who(const struct request *r, struct command_actor *out);
/* Say in r->command who has it proposed. */
void request_say_who(struct request *r);
#define S3_CONTROL_PATH "/v20180820/"
/* Is it to the S3 Control API (s3_control.h)? */
bool s3_control_is(const struct request *r);
/* May a signature, or a bucket's location, name this region? Any, unless
 * --region was given. */
bool s3_is_region(const struct store *store, const char *name);

#endif
