/* SPDX-License-Identifier: Apache-2.0 */
/*
 * failed_values.h: VIRTUAL columns whose expression fails for rows that are older than they are.
 *
 * SQLite computes a VIRTUAL column when it is read, so ADD COLUMN accepts a row for which that
 * fails. sdb stores the column. It stores NULL for such a row and sets table->has_failed_values.
 * A statement that reads the value then evaluates the expression again, and gets its error.
 *
 * Invariants: INSERT and UPDATE never store a failed value. No indexed column has one.
 */
#ifndef SDB_SQL_RESOLVE_FAILED_VALUES_H
#define SDB_SQL_RESOLVE_FAILED_VALUES_H

#include "sql-lite-frontend/resolve/resolve.h"

/* Whether ADD COLUMN can do without the column's value. Constraints and types need it. */
static inline bool column_may_fail(const struct table *table, const struct column *column)
{
    return column->generated && !column->stored && !column->not_null && !column->strict.type &&
           !table->strict && !table->spec;
}

/* Whether a status is that of an expression which rejects its operands, or overflows. */
static inline bool status_is_failed_value(sdb_status status)
{
    return status == SDB_INVALID || status == SDB_LIMIT;
}

/* Whether a stored NULL may stand for a failed value. `column` may be any number. */
bool sdb__column_may_have_failed(const struct table *table, int column);

/*
 * Makes a column of `source` a call with the column's type. Its first arguments are the stored
 * value, and one that is NULL only if an outer join has no row.
 */
void sdb__column_wrap(struct parse *p, struct expr *x, const struct source *source,
                      const struct function *function);
/* If `x` reads such a column of a source of `core`, makes it raise the error of a failed value. */
void sdb__check_failed_column(struct resolver *r, struct expr *x, const struct select *core);

#endif
