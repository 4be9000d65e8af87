/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_generator.h: the rows of a VALUES that the library writes, such as sqlite_schema.
 *
 * The syntax tree has one sample row, which gives the columns and their types. The real rows come
 * from an operator, so they are never resolved or compiled as expressions.
 */
#ifndef SDB_SQL_EXEC_ROW_GENERATOR_H
#define SDB_SQL_EXEC_ROW_GENERATOR_H

#include "sql-lite-frontend/exec/op.h"

/* The first member of a struct with the generator's data, which lives in the statement's arena. */
struct row_generator {
    /* Returns an operator with `width` columns, or NULL with an error in planner->p. */
    struct op *(*plan)(struct planner *planner, const struct row_generator *generator);
    unsigned width;
};

/* Both arrays have `generator->width` entries. `names` and all text must outlive the statement. */
static inline struct select *select_of_generator(struct parse *p, const char *const *names,
                                                 const struct value *sample,
                                                 const struct row_generator *generator)
{
    struct select *select = sdb__parse_alloc(p, sizeof *select);
    struct rows *row = sdb__parse_alloc(p, sizeof *row);

    for (unsigned i = 0; i < generator->width; i++) {
        struct expr *x = sdb__parse_alloc(p, sizeof *x);

        x->value = sample[i];
        row->items = sdb__parse_add(p, row->items, x, (struct token){0});
    }
    row->last = row;
    select->values = row;
    select->value_names = names;
    select->generator = generator;
    return select;
}

#endif
