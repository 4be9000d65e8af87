/* SPDX-License-Identifier: Apache-2.0 */
/* new_names.c: see new_names.h. */
#include "sql-lite-frontend/legacy/resolve/new_names.h"

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"

void sdb__new_names_check(struct resolver *r, const struct expr *x)
{
    const char *caller = sdb__function_is_analytic(x->function) ||
                                 sdb__function_is_nested(x->function) ||
                                 sdb__semantics_is_vector_name(x->name)
                             ? sdb__semantics_find_caller(r->schema, x->name) : NULL;

    if (caller)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "no such function: %s; %s needs the one of the "
                        "program that created it", x->name, caller);
}
