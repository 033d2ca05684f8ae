#include "meta/format.h"

#include "meta/command/command.h"
#include "meta/command/command_account.h"
#include "meta/command/command_away.h"
#include "meta/command/command_bundle.h"
#include "meta/command/command_decode.h"
#include "meta/command/command_link.h"
#include "meta/command/command_mend.h"
#include "meta/command/command_record.h"
#include "meta/command/command_secret.h"
#include "meta/command/event.h"
#include "meta/read/meta_cluster.h"

/* The tests build a program of the next format out of this one (Makefile). */
#ifndef GODWIT_FORMAT
#define GODWIT_FORMAT 9
#endif

/* Of what older programs do not know though they know its command. */
#define FORMAT_ALONE 3
#define FORMAT_SLICE 4
#define FORMAT_CONFIG 5
#define FORMAT_USAGE 6
#define FORMAT_BROKER 7
#define FORMAT_MARK 7

uint32_t format_own(void)
{
    return GODWIT_FORMAT;
}

const char *format_program(void)
{
    return GODWIT_VERSION;
}

uint32_t format_of_command(int type)
{
    switch (type) {
#define X(name, number, format, decode, apply) \
    case COMMAND_##name:                       \
        return format;
        COMMAND_TABLE(X)
#undef X
        default:
            return 1;
    }
}

static uint32_t later(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

uint32_t format_of_options(const struct command *c)
{
    uint32_t format = format_of_command((int)c->type);

    if (c->alone) {
        format = later(format, FORMAT_ALONE);
    }
    if (c->type == COMMAND_OBJECT_PUT && c->kind == COMMAND_MANIFEST &&
        command_is_slice(&c->content)) {
        format = later(format, FORMAT_SLICE);
    }
    if (c->type == COMMAND_BUCKET_CONFIG &&
        c->config >= META_CONFIG_REPLICATION) {
        format = later(format, FORMAT_CONFIG);
    }
    if ((c->type == COMMAND_BUCKET_SHADOW && c->owner.p != NULL) ||
        (c->type == COMMAND_OBJECT_PUT && c->upload != NULL)) {
        format = later(format, FORMAT_USAGE);
    }
    if (c->type == COMMAND_EVENT_TARGET && event_target_is_broker(c)) {
        format = later(format, FORMAT_BROKER);
    }
    if (c->mark != 0) {
        format = later(format, FORMAT_MARK);
    }
    if (c->replica.site != 0 ||
        (c->type == COMMAND_BUCKET_CONFIG &&
         c->config == META_CONFIG_REPLICATION &&
         command_link_is_ordered(c->content.p, c->content.len))) {
        format = later(format, META_FORMAT_REPLICAS);
    }
    if (c->kind == COMMAND_MANIFEST &&
        command_is_away(c->content.p, c->content.len)) {
        format = later(format, META_FORMAT_AWAY);
    }
    if (c->type == COMMAND_AWAY_CHANGE && c->state == META_AWAY_DAMAGE) {
        format = later(format, META_FORMAT_DAMAGE);
    }
    if (c->type == COMMAND_BUCKET_RECORD && c->number == META_CONFIG_POLICY) {
        format = later(format, META_FORMAT_ACCOUNTS);
    }
    if (c->type == COMMAND_BUCKET_RECORD &&
        (c->number == META_RECORD_CHECK ||
         c->number == META_RECORD_DESTINATIONS)) {
        format = later(format, META_FORMAT_MEND);
    }
    if (c->replica.name != 0) {
        format = later(format, META_FORMAT_IDS);
    }
    if (c->versioned || (c->replica.site != 0 && c->bypass) ||
        (c->type == COMMAND_OWED_TOLD && c->after >= META_OWED_PARKED)) {
        format = later(format, META_FORMAT_BACKLOG);
    }
    if (command_secret_is_encrypted(c->secret.p, c->secret.len)) {
        format = later(format, META_FORMAT_SECRETS);
    }
    return format;
}

uint32_t format_of_cluster(const struct meta_registry *r)
{
    uint32_t lowest = 0;

    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        if (s->state != META_SERVER_REMOVED &&
            (lowest == 0 || s->format < lowest)) {
            lowest = s->format;
        }
    }
    return lowest != 0 ? lowest : format_own();
}
