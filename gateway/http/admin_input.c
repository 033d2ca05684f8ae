#include "gateway/http/admin_input.h"

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "gateway/http/admin_row.h"
#include "gateway/http/request.h"

/* A route without a row does not link. */
#define X(method, path, op, handler, flags) \
    extern const struct admin_row admin_row_##op;
ADMIN_ROUTES(X)
#undef X

#define X(method, path, op, handler, flags) [S3_OP_##op] = &admin_row_##op,
static const struct admin_row *const rows[S3_OPS_COUNT] = {ADMIN_ROUTES(X)};
#undef X

const struct admin_row *admin_input_row(const struct request *r)
{
    CHECK(r->op < S3_OPS_COUNT && rows[r->op] != nullptr);
    return rows[r->op];
}

/* A handler that reads an undeclared input has a feature that nobody can use.
 */
static const struct admin_input *declared(const struct admin_input *list,
                                          const char *name)
{
    const struct admin_input *in = admin_row_find(list, name);

    CHECK(in != nullptr && !in->retired);
    return in;
}

static const struct admin_input *param(const struct request *r,
                                       const char *name)
{
    return declared(admin_input_row(r)->params, name);
}

static const struct admin_input *member(const struct request *r,
                                        const char *name)
{
    return declared(admin_input_row(r)->members, name);
}

bool admin_has(const struct request *r, const char *name)
{
    CHECK(param(r, name)->type !=
          INPUT_BOOLEAN); /* that may be there and off */
    return request_param(r, name) != nullptr;
}

const char *admin_param(const struct request *r, const char *name)
{
    CHECK(param(r, name)->type == INPUT_TEXT);
    return request_param(r, name);
}

const char *admin_param_text(const struct request *r, const char *name)
{
    const char *text = admin_param(r, name);

    return text != nullptr ? text : "";
}

uint64_t admin_number_or(const struct request *r, const char *name,
                         uint64_t otherwise)
{
    const char *text = request_param(r, name);
    uint64_t value = otherwise;
    bool is_number = text == nullptr || text_u64(text, &value);

    CHECK(param(r, name)->type == INPUT_NUMBER && is_number);
    return value;
}

uint64_t admin_number(const struct request *r, const char *name)
{
    return admin_number_or(r, name, param(r, name)->otherwise);
}

bool admin_boolean(const struct request *r, const char *name)
{
    CHECK(param(r, name)->type == INPUT_BOOLEAN);
    return admin_row_boolean(request_param(r, name)) == ADMIN_ON;
}

const struct json_node *admin_member(const struct request *r, const char *name)
{
    const struct json_node *n =
        json_tree_member(r->body, member(r, name)->name);

    return n != nullptr && n->kind != JSON_NULL ? n : nullptr;
}

const char *admin_member_text(const struct request *r, const char *name,
                              const char *otherwise)
{
    CHECK(member(r, name)->type == INPUT_TEXT);
    return json_text_or(r->body, name, otherwise);
}

uint64_t admin_member_number(const struct request *r, const char *name)
{
    const struct admin_input *in = member(r, name);

    CHECK(in->type == INPUT_NUMBER);
    return json_u64_or(r->body, name, in->otherwise);
}

bool admin_member_boolean(const struct request *r, const char *name)
{
    CHECK(member(r, name)->type == INPUT_BOOLEAN);
    return json_is_true(r->body, name);
}
