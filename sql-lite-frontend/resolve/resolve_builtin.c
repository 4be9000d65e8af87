/* SPDX-License-Identifier: Apache-2.0 */
/* resolve_builtin.c: finds the functions of exec/builtin.h, and checks where they are used. */
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/resolve/resolve.h"

static const struct builtin *find(const char *name, bool is_table)
{
    EACH_FEATURE(feature)
        for (const struct builtin *each = (*feature)->txn_functions; each && each->run; each++)
            if (!each->base.function.scalar == is_table &&
                sdb__name_compare(each->base.function.name, name) == 0)
                return each;
    return NULL;
}

const struct function *sdb__builtin_resolve(struct resolver *r, const char *name, unsigned count,
                                            bool is_table, uint32_t at, bool *out_exists)
{
    const struct builtin *builtin = find(name, is_table);
    struct statement *statement = r->p->statement;
    const struct function *function;
    struct builtin *bound;

    if (!builtin) return NULL;
    *out_exists = true;
    function = &builtin->base.function;
    if (count < (unsigned)function->least || count > (unsigned)function->most)
        sdb__parse_fail(r->p, SDB_INVALID, at, "wrong number of arguments to function %s()", name);
    else if (r->is_definition || (builtin->access != BUILTIN_READS && r->views && !r->watch))
        sdb__parse_fail(r->p, SDB_INVALID, at, "%s() cannot be used in %s", name,
                        r->is_definition ? "the definition of a table or index" : "a view");
    else if (builtin->access != BUILTIN_READS && statement && statement->kind == STATEMENT_SELECT)
        statement->name = function->name; /* see is_writing_select */
    if (statement && builtin->access == BUILTIN_TAKES) statement->takes_messages = true;
    if (statement && builtin->access == BUILTIN_WRITES && !is_table)
        statement->calls_writers = true;
    if (builtin->access != BUILTIN_READS && r->schema->sql)
        r->schema->sql->locking.planned.writes |=
            1u << (r->only - 1 < DATABASE_ATTACHED ? DATABASE_MAIN : r->only - 1);
    if (r->only - 1 < DATABASE_ATTACHED) return function;
    bound = sdb__parse_array(r->p, 1, sizeof *bound);
    if (!bound) return function; /* r->p has failed */
    *bound = *builtin;
    bound->database = r->only - 1;
    return &bound->base.function;
}

bool sdb__builtin_writes(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->scalar == sdb__builtin_scalar &&
           ((const struct builtin *)x->function)->access == BUILTIN_WRITES;
}

static bool only_reads(void *context, struct expr *x)
{
    (void)context;
    return !sdb__builtin_writes(x);
}

void sdb__builtin_check_alias(struct parse *p, const struct item *column, uint32_t at)
{
    if (p->status == SDB_OK && !sdb__expr_walk(column->expr, only_reads, NULL))
        sdb__parse_fail(p, SDB_INVALID, at, "using the alias %s here would repeat its write; "
                        "compute it in a subquery", column->name);
}
