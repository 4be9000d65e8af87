/* SPDX-License-Identifier: Apache-2.0 */
/* message_loss.h: refuses a query that could drop rows of a function that takes messages. */
#ifndef SDB_SQL_RESOLVE_MESSAGE_LOSS_H
#define SDB_SQL_RESOLVE_MESSAGE_LOSS_H

#include "sql-lite-frontend/parse/parse.h"

/* Checks a select once it and its subqueries have been resolved. */
void sdb__message_loss_check(struct parse *p, struct select *select);
/* The same for the subquery of an expression. */
void sdb__message_loss_check_subquery(struct parse *p, struct expr *x);
/* Checks a resolved SELECT of a trigger's body, whose rows are discarded. */
void sdb__message_loss_check_trigger(struct parse *p, struct select *select);
/* Whether its result is count(*) alone, which is the way to skip messages on purpose. */
bool sdb__message_loss_only_counts(const struct select *select);

#endif
