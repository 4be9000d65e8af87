/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_ast.c: memory, errors and constructors for the passes over a syntax tree. */
#include "sql-lite-frontend/models/cypher/syntax/cypher_ast.h"

void sdb__cy_stop(struct cy_compiler *c, uint32_t at, enum cy_error error, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    c->parse->status = sdb__cy_report(c->parse, at, error, format, arguments);
    va_end(arguments);
    c->parse->wrong_at = at;
    longjmp(c->escape, 1);
}

void sdb__cy_need_stack(struct cy_compiler *c, uint32_t at, uint32_t bytes)
{
    if (bytes > c->parse->stack_bytes) c->parse->stack_bytes = bytes;
    if (!stack_admits(bytes, STACK_FOR_STORAGE))
        sdb__cy_stop(c, at, CY_E_LIMIT, "the query is nested too deeply for this thread's stack");
}

void *sdb__cy_need(struct cy_compiler *c, void *pointer)
{
    if (pointer && c->parse->status == SDB_OK) return pointer;
    if (c->parse->status == SDB_OK) c->parse->status = SDB_NOMEM;
    longjmp(c->escape, 1);
}

void *sdb__cy_new(struct cy_compiler *c, size_t count, size_t size)
{
    return sdb__cy_need(c, sdb__parse_array(c->parse, count, size));
}

/* The capacity is the next power of two, so it need not be stored. */
void *sdb__cy_grow(struct cy_compiler *c, void *array, unsigned count, size_t size)
{
    void *larger;

    if (count & (count - 1)) return array;
    larger = sdb__cy_new(c, count ? 2 * (size_t)count : 1, size);
    return count ? memcpy(larger, array, count * size) : larger;
}

void sdb__cy_add_arg(struct cy_compiler *c, struct cy_expr *x, struct cy_expr *arg)
{
    CY_APPEND(c, x->args, arg);
    if (x->depth <= arg->depth) x->depth = (uint16_t)(arg->depth + 1);
    x->is_random |= arg->is_random;
}

struct cy_expr *sdb__cy_expr(struct cy_compiler *c, enum cy_expr_kind kind, uint32_t at,
                             struct cy_expr *first, struct cy_expr *second)
{
    struct cy_expr *x = sdb__cy_new(c, 1, sizeof *x);

    x->kind = (uint8_t)kind;
    x->at = x->end = at;
    x->types = x->item_types = T_ANY;
    if (first) sdb__cy_add_arg(c, x, first);
    if (second) sdb__cy_add_arg(c, x, second);
    return x;
}

struct cy_expr *sdb__cy_comparison(struct cy_compiler *c, struct cy_expr *left,
                                   enum cy_comparison op, struct cy_expr *right)
{
    struct cy_expr *x = sdb__cy_expr(c, X_COMPARE, left->at, left, right);

    x->ops = sdb__cy_new(c, 1, 1);
    x->ops[0] = (uint8_t)op;
    return x;
}

struct cy_variable *sdb__cy_variable(struct cy_compiler *c, const char *name, unsigned types)
{
    struct cy_variable *v = sdb__cy_new(c, 1, sizeof *v);

    *v = (struct cy_variable){name, (int)c->variables.count, (uint16_t)types, .item_types = T_ANY};
    CY_APPEND(c, c->variables, v);
    return v;
}

struct cy_expr *sdb__cy_reference(struct cy_compiler *c, struct cy_variable *variable, uint32_t at)
{
    struct cy_expr *x = sdb__cy_expr(c, X_VARIABLE, at, NULL, NULL);

    x->variable = variable;
    x->name = variable->name;
    x->types = variable->types;
    x->item_types = variable->item_types;
    return x;
}

bool sdb__cy_uses(const struct cy_expr *x, const struct cy_variable *variable)
{
    if (x->kind == X_VARIABLE) return x->variable == variable;
    for (unsigned i = 0; i < x->args.count; i++)
        if (sdb__cy_uses(x->args.at[i], variable)) return true;
    return false;
}
