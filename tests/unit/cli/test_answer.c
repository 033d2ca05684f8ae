/* test_answer.c: reading and printing the answers of the admin API.
 *
 * Goal: a member that is missing or has another type ends the command with its
 * name, unless it is optional; templates and tables print what they say.
 * Method: each case runs in a child process, whose output is captured.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/frame/answer.h"
#include "cli/frame/table.h"

static const char document[] =
    "{\"name\":\"caf\xe9 {x}\",\"empty\":\"\",\"zero\":0,\"minus\":-1,"
    "\"one\":1,\"report\":null,\"in\":{\"bytes\":1536,\"ms\":86400000},"
    "\"list\":[{\"id\":7,\"zone\":\"east\"},{\"id\":12345,\"zone\":\"\"}]}\n";

static void print_table(const struct json_node *root)
{
    const struct column columns[] = {
        {"ID", 4, "{id:n}"},
        COLUMN_GAP,
        {"Z", table_fit(root, "list", "zone", 1), "{zone|-}"},
        {"NOTE", 0, NULL},
        COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (item, root, "list") {
        table_row(columns, item, STRINGS("a note"));
    }
}

/* Prints @template, or the table if it is NULL. */
static void expect(const char *template, int code, const char *output)
{
    char text[256] = "";
    int fds[2], status;
    FILE *from_child;
    pid_t child;

    assert_int_equal(pipe(fds), 0);
    fflush(NULL);
    child = fork();
    if (child == 0) {
        static struct answer a; /* reachable at exit, for the leak checker */
        dup2(fds[1], STDOUT_FILENO);
        dup2(fds[1], STDERR_FILENO);
        buf_str(&a.text, document);
        answer_parse(&a);
        if (template != NULL) {
            answer_print(a.root, template);
        } else {
            print_table(a.root);
        }
        fflush(stdout);
        _exit(0);
    }
    close(fds[1]);
    from_child = fdopen(fds[0], "r");
    assert_true(fread(text, 1, sizeof text - 1, from_child) > 0);
    fclose(from_child);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_string_equal(text, output);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), code);
}

static void templates_print_members(void **state)
{
    (void)state;
    expect("<{name}> {empty|-} {zero:n} {zero:time|never}", 0,
           "<caf\xe9 {x}> - 0 never");
    expect("{in.bytes:size}, 5% at {in.ms:time}\n", 0,
           "1.5 KiB, 5% at 1970-01-02 00:00:00\n");
    expect("[{nmae?}] {report.shed?:n} {name?:n} {zero?|none}", 0,
           "[] 0 0 none");
    expect("{zero:n} day{zero:s}, {one:n} day{one:s}, byte{in.bytes:s}", 0,
           "0 days, 1 day, bytes");
}

static void a_wrong_member_is_an_error(void **state)
{
    (void)state;
    expect("{nmae}", 1,
           "godwit: unexpected JSON: the member \"nmae\" is missing\n");
    expect("{report.shed:n}", 1,
           "godwit: unexpected JSON: the member \"report.shed\" is missing\n");
    expect("{zero}", 1,
           "godwit: unexpected JSON: the member \"zero\" is not a string\n");
    expect("{minus:n}", 1,
           "godwit: unexpected JSON: the member \"minus\" is not a whole "
           "number\n");
}

static void tables_align_their_cells(void **state)
{
    (void)state;
    expect(NULL, 0,
           "  ID  Z    NOTE\n"
           "   7  east a note\n"
           "12345  -    a note\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(templates_print_members),
        cmocka_unit_test(a_wrong_member_is_an_error),
        cmocka_unit_test(tables_align_their_cells),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
