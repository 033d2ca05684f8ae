#include "meta/meta_copy.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/backup/meta_backup.h"
#include "meta/damage/meta_damage.h"
#include "meta/db/db_files.h"
#include "meta/db/page_file.h"
#include "meta/disk/meta_reserve.h"
#include "meta/meta_core.h"
#include "meta/meta_net_internal.h"
#include "meta/read/meta_internal.h"
#include "meta/read/meta_size.h"

#define PIECE_BYTES ((size_t)1 << 20)
/* If a large database takes longer, the next request gets the same copy. */
#define OPEN_TIMEOUT_MS 600000
#define READ_TIMEOUT_MS 20000
/* Since the last request. A member that was cut off may be back by then. */
#define KEEP_MS 600000
#define HEAD_BYTES 56
#define GIVER_QUEUE META_MEMBERS_MAX /* each asks for one thing at a time */

/* What this member gives. The giver's. */
struct source {
    uint64_t id; /* 0: none */
    struct page_file file;
    uint64_t size, applied, made_ms, used_ms;
    uint8_t sha256[32];
    bool given; /* to its end */
};

struct meta_copy {
    struct meta *m;
    struct workers *giver;
    char *out_path, *in_path;
    struct source source;
    struct work fetch_work;
    struct loop_call fetched_call;
    uint32_t from;  /* whom ... */
    uint64_t index; /* ... to ask for a copy of at least this */
    bool fetched;   /* the database is that far */
    uint64_t logged_ms;
    uint64_t part_id, part_bytes,
        part_applied; /* what in_path has of a copy that broke off */
    struct work wipe_work;
    struct loop_call wiped_call;
    uint64_t erased; /* index: no older copy is given; the giver's */
    bool all_wiped;
    /* The loop's. */
    bool fetching, wiping;
    uint64_t wipe_to, wiped; /* indexes, as erased */
    unsigned serving;
    uint64_t served_ms; /* when the last request ended; 0: no copy is kept */
};

struct copy_job {
    struct work work;
    struct loop_call call;
    struct meta_copy *copy;
    struct net_request *request; /* NULL: the copy is to be removed */
};

/* ---- giving ---- */

static void forget_source(struct meta_copy *c)
{
    if (c->source.id != 0) {
        page_file_close(&c->source.file);
        db_files_remove(c->out_path);
    }
    c->source = (struct source){.file.fd = -1};
}

static size_t piece_bytes(uint64_t size, uint64_t at)
{
    return size - at < PIECE_BYTES ? (size_t)(size - at) : PIECE_BYTES;
}

/* Reads all of @f, and so verifies it. */
static int digest_file(const struct meta_copy *c, const struct page_file *f,
                       uint8_t sha256[32], struct err *err)
{
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    uint8_t sum[DIGEST_MAX];
    struct digest d;
    int rc = 0;

    digest_init(&d, DIGEST_SHA256);
    for (uint64_t at = 0; at < f->size && rc == 0; at += PIECE_BYTES) {
        size_t n = piece_bytes(f->size, at);
        rc = meta_readers_ended(c->m->readers)
                 ? err_set(err, ERR_CLOSED, "the catalogue is closing")
                 : page_file_read(f, piece, n, at, err);
        digest_update(&d, piece, n);
    }
    digest_final(&d, sum);
    memcpy(sha256, sum, 32);
    free(piece);
    return rc;
}

/* With a connection of the pool, so that the keeper cannot replace the database
 * meanwhile. */
static int copy_database(struct meta_copy *c, struct err *err)
{
    struct meta_db *db = NULL;
    int rc = meta_read_begin_as(c->m, true, &db, err);

    if (rc == 0) {
        rc = meta_backup_copy_open(db, c->out_path, c->m->readers, err);
    }
    meta_read_end(c->m, db);
    return rc;
}

/* A copy that cannot fit would fill the disk at each attempt. One that fits is
 * made even if it takes the reserve, because a server cannot do without it. */
static int check_room(struct meta *m, struct err *err)
{
    uint64_t needed_bytes, free_bytes, size_bytes;
    char needed[TEXT_SIZE_MAX], has[TEXT_SIZE_MAX];
    int rc = meta_size_local(m, &needed_bytes, err);

    if (rc != 0 || fs_space(m->dir, &free_bytes, &size_bytes, NULL) != 0 ||
        needed_bytes <= free_bytes + meta_reserve_left(m->dir)) {
        return rc;
    }
    return err_set(err, ERR_FULL,
                   "%s: a copy of the catalogue needs %s, but %s are free",
                   m->dir, text_size_human(needed_bytes, needed),
                   text_size_human(free_bytes, has));
}

static int make_source(struct meta_copy *c, struct err *err)
{
    struct source s = {.file.fd = -1, .made_ms = clock_mono_ms()};
    int rc;

    forget_source(c);
    rc = check_room(c->m, err);
    if (rc == 0) {
        rc = copy_database(c, err);
    }
    if (rc == 0) {
        rc = meta_backup_applied(c->out_path, &s.applied, err);
    }
    if (rc == 0) {
        rc = page_file_open(&s.file, c->out_path, err);
    }
    if (rc == 0) {
        rc = digest_file(c, &s.file, s.sha256, err);
    }
    if (rc != 0) {
        page_file_close(&s.file);
        db_files_remove(c->out_path);
        return rc;
    }
    s.id = s.made_ms << 8 | (uint8_t)c->m->server;
    s.size = s.file.size;
    c->source = s;
    return 0;
}

static bool source_serves(const struct meta_copy *c, uint64_t index)
{
    return c->source.id != 0 && c->source.applied >= index &&
           c->source.applied >= c->erased;
}

static void give_open(struct meta_copy *c, struct net_request *r)
{
    struct buf head = {0};
    struct err err = {{0}};
    int rc = 0;

    if (r->head_len != 8) {
        rc =
            err_set(&err, ERR_BAD_INPUT, "COPY_OPEN: the log index is missing");
    } else if (!source_serves(c, load_u64(r->head))) {
        rc = meta_wait_applied(c->m, load_u64(r->head))
                 ? make_source(c, &err)
                 : err_set(&err, ERR_IO, META_STALLED_TEXT);
        /* Not for a copy that went wrong: the next one may be good. */
        rc = rc == ERR_CORRUPT && !meta_damaged(c->m) ? ERR_IO : rc;
    }
    if (rc == 0) {
        c->source.given = false;
        c->source.used_ms = clock_mono_ms();
        put_u64(&head, c->source.id);
        put_u64(&head, c->source.size);
        put_u64(&head, c->source.applied);
        put_bytes(&head, c->source.sha256, 32);
    } else {
        log_errf(LOG_WARN,
                 "catalogue: could not make a copy for another server", "%s",
                 err.text);
    }
    net_reply(c->m->net, r, rc, err.text, head.data, head.len, NULL, 0, NULL,
              NULL);
    buf_free(&head);
}

static void give_piece(struct meta_copy *c, struct net_request *r)
{
    uint64_t id = r->head_len == 16 ? load_u64(r->head) : 0;
    uint64_t offset = r->head_len == 16 ? load_u64(r->head + 8) : 0;
    uint8_t *piece;
    struct err err;
    size_t n;

    if (id == 0 || id != c->source.id || offset >= c->source.size) {
        net_reply(c->m->net, r, ERR_NOT_FOUND,
                  "the requested copy no longer exists", NULL, 0, NULL, 0, NULL,
                  NULL);
        return;
    }
    c->source.used_ms = clock_mono_ms();
    piece = mem_alloc(PIECE_BYTES);
    n = piece_bytes(c->source.size, offset);
    if (page_file_read(&c->source.file, piece, n, offset, &err) != 0) {
        free(piece);
        forget_source(c);
        net_reply(c->m->net, r, ERR_IO, err.text, NULL, 0, NULL, 0, NULL, NULL);
        return;
    }
    c->source.given = offset + n == c->source.size;
    net_reply(c->m->net, r, 0, NULL, NULL, 0, piece, n, free, piece);
}

static void served(struct loop_call *call)
{
    struct copy_job *j = LIST_OF(call, struct copy_job, call);

    j->copy->serving--;
    j->copy->served_ms = j->request != NULL ? clock_mono_ms() : 0;
    free(j);
}

static void serve_in_giver(struct work *w)
{
    struct copy_job *j = LIST_OF(w, struct copy_job, work);

    if (j->request == NULL) {
        forget_source(j->copy);
    } else if (j->request->type == META_COPY_OPEN) {
        give_open(j->copy, j->request);
    } else {
        give_piece(j->copy, j->request);
    }
    j->call.fn = served;
    loop_post(j->copy->m->loop, &j->call);
}

/* The giver must not wait for an index that this member does not have. */
static int admit_open(struct meta_copy *c, uint64_t index, struct err *err)
{
    struct meta *m = c->m;
    bool has;

    if (meta_damaged(m)) {
        return err_set(err, ERR_CORRUPT, "its own copy is damaged");
    }
    pthread_mutex_lock(&m->apply_mutex);
    has = index <= m->applied || index <= m->handed;
    pthread_mutex_unlock(&m->apply_mutex);
    if (c->fetching || (!has && index > m->given)) {
        return err_set(err, ERR_BUSY, "its own copy is not up to date");
    }
    if (!has) { /* the last entries had no commands */
        struct meta_entry *e = mem_alloc(sizeof *e);
        e->index = m->given;
        meta_hand_over(m, e);
    }
    return 0;
}

static bool hand_to_giver(struct meta_copy *c, struct net_request *r)
{
    struct copy_job *j = mem_alloc(sizeof *j);

    j->work.fn = serve_in_giver;
    j->copy = c;
    j->request = r;
    if (!workers_run(c->giver, &j->work)) {
        free(j);
        return false;
    }
    c->serving++;
    return true;
}

void meta_copy_serve(struct meta_copy *c, struct net_request *r)
{
    struct err err;
    int rc = r->type == META_COPY_OPEN && r->head_len == 8
                 ? admit_open(c, load_u64(r->head), &err)
                 : 0;

    if (rc != 0) {
        net_reply(c->m->net, r, rc, err.text, NULL, 0, NULL, 0, NULL, NULL);
    } else if (!hand_to_giver(c, r)) {
        net_reply(c->m->net, r, ERR_BUSY, "the server is too busy", NULL, 0,
                  NULL, 0, NULL, NULL);
    }
}

void meta_copy_tick(struct meta_copy *c)
{
    /* On a full disk, the copy may be why writes are refused. */
    uint64_t keep_ms =
        atomic_load(&c->m->room) == META_ROOM ? KEEP_MS : READ_TIMEOUT_MS;

    if (c->serving == 0 && c->served_ms != 0 &&
        clock_mono_ms() - c->served_ms > keep_ms) {
        hand_to_giver(c, NULL);
    }
}

/* ---- fetching ---- */

/* Says in `status` how far the copy has come, and now and then in the log. */
__attribute__((format(printf, 2, 3))) static void show(struct meta_copy *c,
                                                       const char *fmt, ...)
{
    char text[META_COPYING_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    pthread_mutex_lock(&c->m->apply_mutex);
    memcpy(c->m->copying, text, sizeof text);
    pthread_mutex_unlock(&c->m->apply_mutex);
    if (text[0] != '\0' && clock_mono_ms() - c->logged_ms >= META_PROGRESS_MS) {
        c->logged_ms = clock_mono_ms();
        log_errf(LOG_INFO, "catalogue: taking a copy", "partition %u: %s",
                 c->m->partition, text);
    }
}

static void show_download(struct meta_copy *c, uint32_t from, uint64_t at,
                          uint64_t size)
{
    char done[TEXT_SIZE_MAX], all[TEXT_SIZE_MAX];

    show(c, "downloading a copy of the catalogue from server %u: %s of %s",
         from, text_size_human(at, done), text_size_human(size, all));
}

static int ask(struct meta_copy *c, uint32_t from, struct net_call *call,
               uint8_t type, const void *head, size_t len, uint64_t timeout_ms,
               struct err *err)
{
    struct buf whole = {0};
    int rc;

    put_u64(&whole, meta_stamp(c->m));
    put_bytes(&whole, head, len);
    *call = (struct net_call){.service = NET_META,
                              .type = type,
                              .head = whole.data,
                              .head_len = whole.len,
                              .timeout_ms = timeout_ms};
    rc = net_call_wait(c->m->net, from, call);
    buf_free(&whole);
    if (rc != 0) {
        err_set(err, rc, "%s", call->err.text);
    }
    return rc;
}

/* From where it broke off. */
static int fetch_pieces(struct meta_copy *c, uint32_t from,
                        const struct source *s, int fd, struct err *err)
{
    uint64_t at = c->part_bytes;
    int rc = 0;

    while (at < s->size && rc == 0) {
        struct net_call call;
        uint8_t head[16];
        size_t n;
        show_download(c, from, at, s->size);
        store_u64(head, s->id);
        store_u64(head + 8, at);
        rc = ask(c, from, &call, META_COPY_READ, head, sizeof head,
                 READ_TIMEOUT_MS, err);
        n = call.reply_body.len;
        if (rc == 0 && (n == 0 || n > s->size - at)) {
            rc = err_set(err, ERR_CORRUPT,
                         "received a piece with an invalid size of %zu bytes",
                         n);
        }
        if (rc == 0 &&
            pwrite(fd, call.reply_body.data, n, (off_t)at) != (ssize_t)n) {
            rc = err_errno(err, "%s: write", c->in_path);
        }
        at += rc == 0 ? n : 0;
        buf_free(&call.reply_head);
        buf_free(&call.reply_body);
    }
    c->part_id = rc == ERR_CORRUPT ? 0 : s->id;
    c->part_bytes = at;
    c->part_applied = s->applied;
    return rc;
}

static int open_remote(struct meta_copy *c, uint32_t from, uint64_t index,
                       struct source *s, struct err *err)
{
    struct net_call call;
    uint8_t head[8];
    int rc;

    store_u64(head, index);
    rc = ask(c, from, &call, META_COPY_OPEN, head, sizeof head, OPEN_TIMEOUT_MS,
             err);
    if (rc == 0 && call.reply_head.len != HEAD_BYTES) {
        rc = err_set(err, ERR_CORRUPT, "the response is invalid");
    }
    if (rc == 0) {
        const uint8_t *p = call.reply_head.data;
        s->id = load_u64(p);
        s->size = load_u64(p + 8);
        s->applied = load_u64(p + 16);
        memcpy(s->sha256, p + 24, 32);
    }
    if (rc == 0 && s->applied < index) {
        rc = err_set(err, ERR_BUSY, "its own copy is not up to date");
    }
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
    return rc;
}

/* Verifies what arrived as the copy @s. */
static int verify(struct meta_copy *c, const struct source *s, struct err *err)
{
    struct page_file f;
    uint8_t sha256[32];
    uint64_t applied = 0;
    int rc = page_file_open(&f, c->in_path, err);

    if (rc == 0) {
        rc = digest_file(c, &f, sha256, err);
    }
    if (rc == 0 && (f.size != s->size || memcmp(sha256, s->sha256, 32) != 0)) {
        rc = err_set(err, ERR_IO, "its SHA-256 does not match");
    }
    page_file_close(&f);
    if (rc == 0) {
        rc = meta_backup_examine(c->in_path, c->m->readers, err);
    }
    if (rc == 0) {
        rc = meta_backup_applied(c->in_path, &applied, err);
    }
    if (rc == 0 && applied != s->applied) {
        rc = err_set(
            err, ERR_CORRUPT,
            "its log index differs from the one that the sender announced");
    }
    return rc;
}

static int download(struct meta_copy *c, uint32_t from, const struct source *s,
                    struct err *err)
{
    int fd, rc;

    if (s->id != c->part_id) {
        c->part_bytes = 0;
        db_files_remove(c->in_path);
    } else if (c->part_bytes > 0) {
        log_errf(LOG_INFO, "catalogue: resuming the download of a copy",
                 "from byte %llu", (unsigned long long)c->part_bytes);
    }
    c->part_id = 0;
    fd = open(c->in_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return err_errno(err, "%s: open", c->in_path);
    }
    rc = fetch_pieces(c, from, s, fd, err);
    if (rc == 0) {
        c->part_id = 0; /* all is there */
        c->logged_ms = 0;
        show(c, "checking the copy of the catalogue from server %u", from);
        rc = fsync(fd) == 0 ? 0 : err_errno(err, "%s: fsync", c->in_path);
    }
    close(fd);
    return rc;
}

/* Leaves a verified copy at in_path. *@applied: up to where it goes. */
static int fetch(struct meta_copy *c, uint32_t from, uint64_t index,
                 uint64_t *applied, struct err *err)
{
    struct source s = {0};
    int rc;

    show(c, "waiting for server %u to make a copy of the catalogue", from);
    rc = open_remote(c, from, index, &s, err);
    rc = rc == 0 ? download(c, from, &s, err) : rc;
    rc = rc == 0 ? verify(c, &s, err) : rc;
    show(c, "%s", "");
    if (rc == 0) {
        *applied = s.applied;
    } else if (c->part_id == 0) {
        db_files_remove(c->in_path);
    }
    return rc;
}

int meta_copy_take(struct meta_copy *c, uint32_t from, uint64_t index,
                   const char *path, struct err *err)
{
    uint64_t applied;
    int rc = fetch(c, from, index, &applied, err);

    if (rc == 0) {
        rc = meta_note_copy(c->m, applied, err);
        rc = rc == 0 ? db_files_replace(c->in_path, path, err) : rc;
        db_files_remove(c->in_path);
    }
    return rc;
}

static void on_fetched(struct loop_call *call)
{
    struct meta_copy *c = LIST_OF(call, struct meta_copy, fetched_call);

    c->fetching = false;
    if (!c->m->raft_closed) {
        raft_driver_fetched(c->m->driver, c->fetched);
    }
}

/* Is the database as far as was asked? */
static bool has(struct meta_copy *c)
{
    pthread_mutex_lock(&c->m->apply_mutex);
    c->fetched = c->m->applied >= c->index;
    pthread_mutex_unlock(&c->m->apply_mutex);
    return c->fetched;
}

static void fetch_in_keeper(struct work *w)
{
    struct meta_copy *c = LIST_OF(w, struct meta_copy, fetch_work);
    struct err err = {{0}};
    uint64_t applied = 0;
    int rc = 0;

    if (has(c)) {
        loop_post(c->m->loop, &c->fetched_call);
        return;
    }
    rc = fetch(c, c->from, c->index, &applied, &err);
    if (rc == 0 && !meta_swap_database(c->m, c->in_path, applied)) {
        db_files_remove(c->in_path); /* the log was faster */
    } else if (rc == 0) {
        log_errf(LOG_INFO, "catalogue: copy taken", "from server %u", c->from);
    } else {
        log_errf(LOG_WARN, "catalogue: could not download a copy",
                 "from server %u: %s", c->from, err.text);
    }
    has(c);
    loop_post(c->m->loop, &c->fetched_call);
}

void meta_copy_fetch(struct meta_copy *c, uint32_t from, uint64_t index)
{
    CHECK(!c->fetching);
    c->from = from;
    c->index = index;
    c->fetched = false;
    c->fetch_work.fn = fetch_in_keeper;
    c->fetched_call.fn = on_fetched;
    c->fetching = true;
    if (!workers_run(c->m->keeper, &c->fetch_work)) {
        loop_post(c->m->loop, &c->fetched_call);
    }
}

/* ---- wiping ---- */

static bool is_being_fetched(const struct source *s)
{
    return !s->given && clock_mono_ms() - s->used_ms < READ_TIMEOUT_MS;
}

/* A copy that is cut off would begin anew: where much is erased, a member that
 * lags would never have a whole one. */
static int wipe_source(struct meta_copy *c, struct err *err)
{
    int rc;

    if (c->source.id == 0 || c->source.applied >= c->erased) {
        return 0;
    }
    if (is_being_fetched(&c->source)) {
        return ERR_BUSY;
    }
    rc = fs_wipe(c->out_path, err);
    if (rc == 0) {
        forget_source(c);
    }
    return rc;
}

static int wipe_part(struct meta_copy *c, struct err *err)
{
    int rc;

    if (c->part_id == 0 || c->part_applied >= c->wipe_to) {
        return 0;
    }
    rc = fs_wipe(c->in_path, err);
    c->part_id = rc == 0 ? 0 : c->part_id;
    return rc;
}

static void on_wiped(struct loop_call *call)
{
    struct meta_copy *c = LIST_OF(call, struct meta_copy, wiped_call);

    c->wiping = false;
    c->wiped = c->all_wiped ? c->wipe_to : c->wiped;
}

static void end_wipe(struct meta_copy *c, int rc, const struct err *err)
{
    if (rc != 0 && rc != ERR_BUSY) {
        log_errf(LOG_WARN, "catalogue: could not wipe erased data from a copy",
                 "%s", err->text);
    }
    c->all_wiped = rc == 0;
    loop_post(c->m->loop, &c->wiped_call);
}

static void wipe_in_keeper(struct work *w)
{
    struct meta_copy *c = LIST_OF(w, struct meta_copy, wipe_work);
    struct err err = {{0}};

    end_wipe(c, wipe_part(c, &err), &err);
}

static void wipe_in_giver(struct work *w)
{
    struct meta_copy *c = LIST_OF(w, struct meta_copy, wipe_work);
    struct err err = {{0}};
    int rc;

    c->erased = c->wipe_to;
    rc = wipe_source(c, &err);
    w->fn = wipe_in_keeper;
    if (rc != 0 || !workers_run(c->m->keeper, w)) {
        end_wipe(c, rc != 0 ? rc : ERR_BUSY, &err);
    }
}

bool meta_copy_wiped(struct meta_copy *c, uint64_t index)
{
    if (!c->wiping && c->wiped < index) {
        c->wipe_to = index;
        c->wipe_work.fn = wipe_in_giver;
        c->wiped_call.fn = on_wiped;
        c->wiping = workers_run(c->giver, &c->wipe_work);
    }
    return c->wiped >= index;
}

bool meta_copy_idle(const struct meta_copy *c)
{
    return c == NULL || (!c->fetching && !c->wiping && c->serving == 0);
}

struct meta_copy *meta_copy_new(struct meta *m)
{
    struct meta_copy *c = mem_alloc(sizeof *c);

    c->m = m;
    c->giver = workers_new("meta-giver", 1, GIVER_QUEUE);
    c->source.file.fd = -1;
    c->out_path = mem_printf("%s/copy.out", m->dir);
    c->in_path = mem_printf("%s/copy.in", m->dir);
    db_files_remove(c->out_path); /* of a process that was cut off */
    db_files_remove(c->in_path);
    return c;
}

void meta_copy_free(struct meta_copy *c)
{
    if (c == NULL) {
        return;
    }
    workers_free(c->giver);
    forget_source(c);
    free(c->out_path);
    free(c->in_path);
    free(c);
}
