/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_document.h: the dates and numbers that a stored document writes in Extended JSON.
 *
 * `doc ->> 'at'` returns a date as the text {"$date":"2026-01-05T10:00:00Z"}, which sorts after all
 * times. Where such a member is compared, sorted, cast, computed with or given to a date function,
 * it is read as the value that it stands for. Strings and other members keep their meaning.
 */
#ifndef SDB_SQL_TYPES_TYPE_DOCUMENT_H
#define SDB_SQL_TYPES_TYPE_DOCUMENT_H

#include "sql-lite-frontend/types/typing.h"

/* If `x` takes a member from the JSON in a column, returns that column. Otherwise NULL. */
const struct expr *sdb__member_source(const struct expr *x);
/* Marks `x`, which is typed, as a member of a stored document. min() and max() order by value. */
void sdb__type_as_member(struct parse *p, struct expr *x);
/* Whether `x` returns one of its operands, and such a member is among those. */
bool sdb__expr_chooses_member(const struct expr *x);
/* Converts the marked operands of `x`, before the other rules see it. */
void sdb__type_member_operands(struct parse *p, struct expr *x);
/* Converts the marked terms of an ORDER BY. */
void sdb__type_member_order(struct parse *p, struct item *terms);
/* A compound can sort only by its results, so it refuses Extended JSON and quoted numbers. */
void sdb__type_compound_member_order(struct parse *p, struct select *last);

#endif
