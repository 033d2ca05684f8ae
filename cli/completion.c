#include "cli/completion.h"

#include <stdbool.h>
#include <string.h>

#include "base/buf.h"
#include "cli/cli.h"

static const char head[] =
    "# Completion of godwit for bash; made by `godwit completion`.\n"
    "_godwit()\n"
    "{\n"
    "    local cur=${COMP_WORDS[COMP_CWORD]} words=\n"
    "    local before=${COMP_WORDS[*]:1:COMP_CWORD-1} next=\n"
    "    COMPREPLY=()\n";

/* Readline splits words at ':', so "s3:" may already be a word of its own. */
static const char tail[] =
    "    esac\n"
    "    if [[ $COMP_CWORD -eq 1 || $cur == -* ]]; then\n"
    "        COMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n"
    "    elif [[ $next ]] && COMPREPLY=($(compgen -W \"$next\" -- \"$cur\"))\n"
    "    then\n"
    "        return\n"
    "    elif [[ $COMP_LINE =~ (^|[[:space:]])s3://[^/[:space:]]*$ ]]; then\n"
    "        words=$(godwit ls 2>/dev/null | sed -n "
    "'s,.*\\(s3://.*\\),\\1,p')\n"
    "        [[ $cur == s3:* ]] || words=${words//s3:/}\n"
    "        COMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n"
    "        compopt -o nospace\n"
    "    else\n"
    "        COMPREPLY=($(compgen -f -- \"$cur\"))\n"
    "        compopt -o filenames\n"
    "    fi\n"
    "}\n"
    "complete -F _godwit godwit\n";

static void put_options(const struct config_row *table, struct buf *out)
{
    for (; table != NULL && table->key != NULL; table++) {
        buf_printf(out, "--%s ", table->key);
    }
}

/* Returns true if the @len bytes at @word are literal words of a usage line,
 * such as "add|remove", and not a placeholder, a flag or "options". */
static bool is_literal(const char *word, size_t len)
{
    return len > 0 && word[0] != '-' && strncmp(word, "options", 7) != 0 &&
           strspn(word, "abcdefghijklmnopqrstuvwxyz-|") >= len;
}

/* Writes a rule for each literal word at the start of each form of @c's usage
 * line. Forms are separated by " | ". */
static void put_subcommands(const struct cli_command *c, struct buf *out)
{
    struct buf before = {0}; /* pattern of the literal words so far */
    bool leading = true;

    buf_str(&before, c->name);
    for (const char *p = c->usage; *p != '\0'; p += strspn(p, "] ")) {
        size_t len;

        p += *p == '[';
        len = strcspn(p, "] ");
        if (len == 1 && *p == '|') {
            before.len = strlen(c->name);
            leading = true;
        } else if (leading && is_literal(p, len)) {
            buf_printf(out, "    [[ $before == %.*s ]] && next+=\" ",
                       (int)before.len, (const char *)before.data);
            for (size_t i = 0; i < len; i++) {
                buf_char(out, p[i] == '|' ? ' ' : p[i]);
            }
            buf_str(out, "\"\n");
            buf_printf(&before, "\\ @(%.*s)", (int)len, p);
        } else {
            leading = false;
        }
        p += len;
    }
    buf_free(&before);
}

void completion_bash(const struct cli_command *const *commands, size_t count,
                     struct buf *out)
{
    buf_str(out, head);
    buf_str(out, "    [[ $COMP_CWORD -gt 1 ]] || words=\"help man completion");
    for (size_t i = 0; i < count; i++) {
        buf_printf(out, " %s", commands[i]->name);
    }
    buf_str(out, "\"\n");
    for (size_t i = 0; i < count; i++) {
        put_subcommands(commands[i], out);
    }
    buf_str(out, "    [[ $COMP_CWORD -eq 1 ]] || case ${COMP_WORDS[1]} in\n");
    for (size_t i = 0; i < count; i++) {
        buf_printf(out, "    %s) words=\"", commands[i]->name);
        put_options(commands[i]->table, out);
        buf_str(out, "--help\" ;;\n");
    }
    buf_str(out, tail);
}
