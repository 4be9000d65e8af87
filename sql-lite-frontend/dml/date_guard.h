/* SPDX-License-Identifier: Apache-2.0 */
/*
 * date_guard.h: keeps the clock and the process's time zone out of stored expressions.
 *
 * As in SQLite, a date function fails in an index, a generated column or a CHECK when it is given
 * 'now', 'localtime' or 'utc'. Any of these can come from a row, so the test is made at each call.
 */
#ifndef SDB_SQL_DML_DATE_GUARD_H
#define SDB_SQL_DML_DATE_GUARD_H

#include "sql-lite-frontend/dml/writer.h"

/* These change the calls in `x`, a resolved expression of w->table or NULL, and return it. */
struct expr *sdb__guard_index_dates(struct writer *w, const struct index *index, struct expr *x);
/* `column` is the generated one, or NULL for a CHECK. */
struct expr *sdb__guard_table_dates(struct writer *w, const struct resolver *r,
                                    const struct column *column, struct expr *x);

#endif
