#include "cli/devices/edge_send.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/devices/edge_groups.h"
#include "cli/devices/edge_rollouts.h"
#include "cli/devices/parcel_files.h"
#include "cli/files/copy.h"
#include "cli/frame/answer.h"
#include "cli/frame/pager.h"
#include "cli/frame/progress.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"
#include "cli/transfer/upload.h"
#include "client/s3_client.h"

#define ROUTE "/-/devices/groups/parcels"
#define PART_BYTES (16U << 20) /* as in godwit cp */
#define PARTS_AT_ONCE 4
/* How far ahead of the clock a serial may be that the key does not vouch for.
 */
#define AHEAD_MAX_S 86400

/* ---- making a parcel ---- */

struct sending {
    const struct edge_options *o;
    struct s3_client *client;
    struct buf key;
    struct answer group; /* as it was before; the server may lie in it */
    struct parcel previous;
    bool trusted; /* @previous is signed by the key, and for this group */
    struct cli_target from, to; /* the prefixes of the previous and this one */
    struct parcel_files files;
    struct buf sources; /* the text of --sources */
    struct parcel parcel;
};

static void read_previous(struct sending *s)
{
    const struct json_node *root = s->group.root;
    const char *text = answer_text(root, "parcel.text?");
    struct parcel *p = &s->previous;

    s->trusted = parcel_parse(text, strlen(text), p, NULL) == 0 &&
                 strcmp(p->place, answer_text(root, "place")) == 0 &&
                 pki_is_signed(&s->key, p->text, p->signed_len, p->signature,
                               p->signature_len);
    s->from.bucket = mem_strdup(answer_text(root, "parcel.bucket?"));
    s->from.key = mem_strdup(answer_text(root, "parcel.prefix?"));
}

static int choose_store(struct sending *s, struct err *err)
{
    char *place;
    bool inside;

    if (s->o->store != NULL) {
        char *folder = copy_as_folder(s->o->store);
        int rc = cli_target(folder, true, &s->to, err);
        free(folder);
        if (rc != 0) {
            return err_wrap(err, rc, "--store");
        }
    } else {
        s->to.bucket = mem_strdup(s->from.bucket);
        s->to.key = mem_strdup(s->from.key);
    }
    if (*s->to.bucket == '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "--store s3://BUCKET/PREFIX is required for a group's "
                       "first parcel: where to keep it and its files");
    }
    place = mem_printf("%s/%s", s->to.bucket, s->to.key);
    inside = text_starts(place, answer_text(s->group.root, "place"));
    free(place);
    return inside ? err_set(err, ERR_BAD_INPUT,
                            "--store: the group's devices can write and delete "
                            "below this prefix; choose another")
                  : 0;
}

/* Returns the first option whose part comes from the previous parcel, or NULL.
 */
static const char *kept_option(const struct sending *s)
{
    if (s->o->recipient.count == 0 && s->previous.recipient_count > 0) {
        return "--recipient";
    }
    if (s->o->folder == NULL && s->previous.file_count > 0) {
        return "--folder";
    }
    return s->o->sources == NULL && s->previous.sources.size > 0 ? "--sources"
                                                                 : NULL;
}

/* Checks that the previous parcel may supply what the options leave out. */
static int check_kept(const struct sending *s, struct err *err)
{
    const struct edge_options *o = s->o;
    const struct parcel *p = &s->previous;
    const struct json_node *root = s->group.root;
    bool lost = answer_at(root, "parcel?") != NULL && p->serial == 0;
    const char *kept = kept_option(s);

    if (lost && o->recipient.count == 0 &&
        !answer_is(root, "seal", "cluster")) {
        return err_set(err, ERR_BAD_INPUT,
                       "--recipient is required, because the previous parcel "
                       "cannot be read and may have changed the recipients");
    }
    if (lost && o->folder == NULL) {
        fputs("The previous parcel cannot be read, so no file is kept of it.\n",
              stderr);
    }
    if (kept != NULL && answer_bool(root, "parcel.restored?")) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s is required, because the catalogue was restored, and may have "
            "lost a later parcel that replaced this part",
            kept);
    }
    if (kept != NULL && !s->trusted) {
        return err_set(err, ERR_DENIED,
                       "%s is required, because the previous parcel was signed "
                       "with another key or for another prefix",
                       kept);
    }
    if (o->sources == NULL && p->sources.size > 0 && o->share == NULL &&
        answer_u64(root, "parcel.halted_ms?") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "give --sources or --share: the previous parcel has "
                       "halted, and this would pass its sources on to all");
    }
    if (kept != NULL && o->share == NULL &&
        answer_u64(root, "parcel.share") < 100) {
        return err_set(err, ERR_BAD_INPUT,
                       "give %s or --share: the previous parcel is offered to "
                       "only %llu%% of the devices, and this would pass its "
                       "content on to all",
                       kept, answer_u64(root, "parcel.share"));
    }
    return 0;
}

/* A serial follows the clock, so it also rises after the catalogue was restored
 * or the group made anew. */
static uint64_t next_serial(const struct sending *s)
{
    uint64_t now = clock_real_ms() / 1000;
    uint64_t last = s->trusted ? s->previous.serial
                               : answer_u64(s->group.root, "parcel.serial?");

    return last >= now && (s->trusted || last < now + AHEAD_MAX_S) ? last + 1
                                                                   : now;
}

static int choose_recipients(const struct sending *s, struct parcel *draft,
                             struct err *err)
{
    const struct config_list *given = &s->o->recipient;

    if (given->count == 0) {
        return 0;
    }
    if (answer_is(s->group.root, "seal", "cluster")) {
        return err_set(err, ERR_BAD_INPUT, "the group seals to the cluster");
    }
    if (given->count > PARCEL_RECIPIENTS_MAX) {
        return err_set(err, ERR_BAD_INPUT, "give at most %d",
                       PARCEL_RECIPIENTS_MAX);
    }
    draft->recipient_count = given->count;
    memcpy(draft->recipients, given->items, given->count * sizeof(char *));
    return parcel_check_recipients(draft, err);
}

static int sign(struct sending *s, const struct parcel *draft, struct err *err)
{
    struct buf text = {0}, signature = {0};
    int rc;

    parcel_statement(draft, &text);
    rc = pki_sign(&s->key, text.data, text.len, &signature, err);
    if (rc == 0) {
        parcel_put_signature(&signature, &text);
        rc = parcel_parse(text.data, text.len, &s->parcel, err);
    }
    buf_free(&text);
    buf_free(&signature);
    return rc;
}

static int make_parcel(struct sending *s, struct err *err)
{
    struct parcel draft = s->previous;
    int rc = choose_recipients(s, &draft, err);

    if (rc != 0) {
        return err_wrap(err, rc, "--recipient");
    }
    if (s->o->folder != NULL) {
        rc = parcel_files_read(s->o->folder, (const char *)s->key.data,
                               &s->files, err);
        if (rc != 0) {
            return err_wrap(err, rc, "--folder");
        }
        draft.files = s->files.items;
        draft.file_count = s->files.count;
    }
    if (s->o->sources != NULL) {
        rc = parcel_files_read_sources(s->o->sources, &s->sources,
                                       &draft.sources, err);
        if (rc != 0) {
            return err_wrap(err, rc, "--sources");
        }
    }
    if (draft.recipient_count + draft.file_count + draft.sources.size == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "give --folder, --sources or --recipient");
    }
    draft.serial = next_serial(s);
    draft.place = answer_text(s->group.root, "place");
    /* With a line feed, a server could add its own lines to what is signed. */
    if (text_has_control(draft.place, strlen(draft.place))) {
        return err_set(err, ERR_DENIED,
                       "the group's prefix has a control character");
    }
    return sign(s, &draft, err);
}

static int upload(struct sending *s, struct err *err)
{
    const struct parcel *p = &s->parcel;
    char *endpoint = cli_admin_endpoint(&s->o->common);
    char *key = mem_printf("%s%s", s->to.key, p->sha256);
    struct upload_options u = {
        .client = s->client,
        .endpoint = endpoint,
        .parallel = PARTS_AT_ONCE,
        .part_bytes = PART_BYTES,
        .multipart_min = 2 * PART_BYTES,
        .progress =
            progress_new("parcel", p->bytes + p->sources.size + p->len, false)};
    int rc = s3_client_head_bucket(s->client, s->to.bucket, err);

    if (rc == ERR_NO_BUCKET || rc == ERR_NOT_FOUND) {
        err_set(err, rc, "--store: there is no such bucket");
    } else {
        rc = parcel_files_store(&u, p, s->o->folder, &s->from, &s->to, err);
    }
    u.content_type = "text/plain; charset=utf-8";
    if (rc == 0) {
        rc = parcel_files_store_sources(&u, p, &s->sources, &s->from, &s->to,
                                        err);
    }
    if (rc == 0) {
        rc = upload_bytes(&u, p->text, p->len, s->to.bucket, key, err);
    }
    progress_free(u.progress);
    free(key);
    free(endpoint);
    return rc;
}

static int read_key(struct sending *s, struct err *err)
{
    struct buf trial = {0};
    int rc = text_file_value(s->o->key, PKI_PEM_MAX, &s->key, err);

    rc = rc == 0 ? pki_sign(&s->key, "", 0, &trial, err) : rc;
    buf_free(&trial);
    return rc == 0 ? 0 : err_wrap(err, rc, "--key");
}

/* It is printed from what was signed, because the server's answers may lie. */
static void print_signed(const struct sending *s)
{
    const struct parcel *p = &s->parcel;
    const char *kept = " (kept)";
    char size[TEXT_SIZE_MAX];

    fprintf(stderr, "Signed parcel %llu for the devices below s3://%s\n",
            (unsigned long long)p->serial, p->place);
    for (size_t i = 0; i < p->recipient_count; i++) {
        fprintf(stderr, "  recipient %s%s\n", p->recipients[i],
                s->o->recipient.count == 0 ? kept : "");
    }
    if (p->file_count > 0) {
        fprintf(stderr, "  %zu file%s, %s%s\n", p->file_count,
                p->file_count == 1 ? "" : "s", text_size_human(p->bytes, size),
                s->o->folder == NULL ? kept : "");
    }
    if (p->sources.size > 0) {
        fprintf(stderr, "  sources%s\n", s->o->sources == NULL ? kept : "");
    }
    if (s->o->recipient.count > 0) {
        fputs(
            "Keep the old identities, because stored objects stay sealed to "
            "them.\nFor new devices, also change the recipients with godwit "
            "edge group.\n",
            stderr);
    }
}

static int send_parcel(struct s3_client *client, const struct edge_options *o,
                       struct err *err)
{
    struct sending s = {.o = o, .client = client};
    int rc = read_key(&s, err);

    if (rc == 0) {
        rc = answer_ask(client, "GET", ROUTE,
                        STRINGS("name", o->group, "max", "0"), &s.group, err);
    }
    if (rc == 0) {
        read_previous(&s);
        rc = choose_store(&s, err);
    }
    rc = rc == 0 ? check_kept(&s, err) : rc;
    rc = rc == 0 ? make_parcel(&s, err) : rc;
    rc = rc == 0 ? upload(&s, err) : rc;
    if (rc == 0) {
        const char *previous = answer_text(s.group.root, "parcel.sha256?");
        rc = answer_ask(client, "POST", ROUTE,
                        STRINGS("name", o->group, "share",
                                o->share != NULL ? o->share : "100", "tolerate",
                                o->tolerate, "bucket", s.to.bucket, "prefix",
                                s.to.key, "sha256", s.parcel.sha256, "previous",
                                *previous != '\0' ? previous : "none"),
                        NULL, err);
    }
    if (rc == 0) {
        print_signed(&s);
    }
    buf_wipe(&s.key);
    buf_free(&s.sources);
    answer_free(&s.group);
    parcel_free(&s.previous);
    parcel_free(&s.parcel);
    parcel_files_free(&s.files);
    cli_target_free(&s.from);
    cli_target_free(&s.to);
    return rc;
}

/* ---- showing ---- */

static const struct column columns[] = {
    {"DEVICE", -24, "{name}"},       {"STATE", -16, NULL},
    {"PARCEL", -10, "{serial:n|-}"}, {"FILES", -10, "{files_serial:n|-}"},
    {"SEEN", 0, "{seen_ms:time|-}"}, COLUMNS_END};

static void print_sources(const char *text)
{
    char *lines = mem_strdup(text);

    for (char *rest = lines; rest != NULL;) {
        char *line = text_file_trim_line(strsep(&rest, "\n"));

        if (*line != '\0' && *line != '#') {
            printf("source     %s\n", text_has_control(line, strlen(line))
                                          ? "(a line with control characters)"
                                          : line);
        }
    }
    free(lines);
}

static void print_parcel(const struct json_node *p)
{
    answer_print(p,
                 "parcel     {serial:n}, offered to {share:n}% of the devices");
    answer_print_set(p, "; the others are offered {earlier_serial?:n}");
    answer_print(p, "\nobject     s3://{bucket}/{prefix}{sha256}\n");
    answer_print_set(
        p, "halted     {halted_ms?:time}; see godwit edge rollouts\n");
    answer_print_set(p, "error      {error?}\n");
    if (answer_bool(p, "restored?")) {
        puts(
            "note       the catalogue was restored since, so devices may have "
            "a later parcel");
    }
    answer_print_each(p, "recipients", "recipient  {}\n");
    answer_print_each(p, "files", "file       {path} ({size:size})\n");
    print_sources(answer_text(p, "sources?"));
    putchar('\n');
    table_head(columns);
}

static const char *kind_of_row(const struct json_node *d)
{
    if (answer_is(d, "state", "failed")) {
        return "devices that have failed";
    }
    return answer_is(d, "state", "current") ? "devices with the parcel"
                                            : "devices without the parcel";
}

static void print_devices(const struct json_node *page)
{
    ANSWER_EACH (d, page, "devices") {
        struct buf state = {0};
        if (!summary_shows(kind_of_row(d))) {
            continue;
        }
        answer_format(d,
                      answer_at(d, "percent?") != NULL ? "{state} {percent:n}%"
                                                       : "{state}",
                      &state);
        table_cells(columns, d, STRINGS((const char *)state.data));
        answer_print_set(d, "  {reason}");
        putchar('\n');
        buf_free(&state);
    }
}

static int show(struct s3_client *client, const struct edge_options *o,
                struct err *err)
{
    struct pager p = {.list = &pager_parcels,
                      .client = client,
                      .query = STRINGS("name", o->group)};

    while (pager_next(&p, err)) {
        if (!answer_show(&o->common, &p.page, NULL)) {
            continue;
        }
        if (answer_at(p.page.root, "parcel?") == NULL) {
            printf("no parcel was sent to the group %s\n", o->group);
        } else if (p.pages == 1) {
            print_parcel(answer_at(p.page.root, "parcel"));
        }
        print_devices(p.page.root);
    }
    summary_end();
    return pager_close(&p);
}

/* ---- the command ---- */

static int check_options(const struct edge_options *o, struct err *err)
{
    if (o->group == NULL) {
        return err_set(err, ERR_BAD_INPUT, "send needs --group");
    }
    if (o->key == NULL && (o->folder != NULL || o->sources != NULL ||
                           o->store != NULL || o->recipient.count > 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--key is required: the file from godwit edge keygen, "
                       "which signs the parcel");
    }
    if (o->prefix != NULL || o->bucket != NULL || o->names != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "a parcel is for the whole group, and cannot change "
                       "--bucket, --prefix or --names");
    }
    if (o->sources != nullptr || o->tolerate != nullptr) {
        return edge_rollout_validate_servers(
            o, o->sources != nullptr ? "--sources" : "--tolerate", err);
    }
    return 0;
}

int edge_send(const struct edge_options *o, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = check_options(o, err);

    if (rc == 0) {
        rc = o->key != NULL ? cli_open_root(&o->common, &client, err)
                            : cli_open_admin(&o->common, &client, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (o->key != NULL) {
        rc = send_parcel(client, o, err);
    } else if (o->share != NULL) {
        rc = answer_ask(client, "POST", ROUTE,
                        STRINGS("name", o->group, "share", o->share, "tolerate",
                                o->tolerate),
                        NULL, err);
    }
    rc = rc == 0 ? show(client, o, err) : rc;
    s3_client_free(client);
    return rc;
}
