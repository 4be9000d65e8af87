/* SPDX-License-Identifier: Apache-2.0 */
/* method_traits.c: what the planner may ask of the access method of any table. */
#include "sql-lite-frontend/method/instance.h"

static const struct method *method_of_table(const struct table *table)
{
    static const struct method none;
    const struct method *method =
        table->spec && table->sql ? sdb__method_of(table->sql, table->spec, false) : NULL;

    return method ? method : &none;
}

bool sdb__virtual_takes_lists(const struct table *table)
{
    return method_of_table(table)->takes_lists;
}

bool sdb__virtual_is_user_defined(const struct table *table)
{
    return method_of_table(table)->is_user_defined;
}

bool sdb__virtual_sorts_like_index(const struct table *table)
{
    return method_of_table(table)->sorts_like_index;
}

int sdb__virtual_number_expression(const struct source *source, const struct expr *x)
{
    const struct method *method = method_of_table(source->table);

    return method->number_expression ? method->number_expression(source, x) : ROWID - 1;
}
