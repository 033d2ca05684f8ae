/* Prints the rows of the admin routes (gateway/http/admin_row.h) as JSON, for
 * reference_openapi.py. */
#include <inttypes.h>
#include <stdio.h>

#include "gateway/http/admin_routes.h"
#include "gateway/http/admin_row.h"

#define X(method, path, op, handler, flags) \
    extern const struct admin_row admin_row_##op;
ADMIN_ROUTES(X)
#undef X

static void put_text(const char *name, const char *text)
{
    printf("\"%s\": \"", name);
    for (; text != nullptr && *text != '\0'; text++) {
        printf("%s%c", *text == '"' || *text == '\\' ? "\\" : "", *text);
    }
    printf("\", ");
}

static void put_inputs(const char *name, const struct admin_input *list)
{
    static const char *const types[] = {[INPUT_TEXT] = "string",
                                        [INPUT_NUMBER] = "integer",
                                        [INPUT_BOOLEAN] = "boolean",
                                        [INPUT_OBJECT] = "object",
                                        [INPUT_ANY] = ""};

    printf("\"%s\": [", name);
    for (const struct admin_input *in = list;
         in != nullptr && in->name != nullptr; in++) {
        printf("%s{", in > list ? ", " : "");
        put_text("name", in->name);
        put_text("about", in->about);
        put_text("type", types[in->type]);
        put_text("words", in->words);
        put_text("with", in->with);
        put_text("without", in->without);
        if (in->allows != nullptr) {
            put_text("allows", in->allows);
        }
        printf(
            "\"required\": %d, \"is_list\": %d, \"nullable\": %d, "
            "\"needs_value\": %d, \"retired\": %d, ",
            in->required, in->is_list, in->nullable, in->needs_value,
            in->retired);
        printf("\"min\": %" PRIu64 ", \"max\": %" PRIu64
               ", \"otherwise\": %" PRIu64 ", ",
               in->min, in->max, in->otherwise);
        put_inputs("members", in->members);
        printf("}");
    }
    printf("]");
}

static void put_row(const char *operation, const struct admin_row *row)
{
    printf("{");
    put_text("operation", operation);
    put_text("document", row->document);
    printf("\"is_binary\": %d, ", row->is_binary);
    put_inputs("params", row->params);
    printf(", ");
    put_inputs("members", row->members);
    printf("}\n");
}

int main(void)
{
#define X(method, path, op, handler, flags) put_row(#op, &admin_row_##op);
    ADMIN_ROUTES(X)
#undef X
    return 0;
}
