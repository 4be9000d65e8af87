/* SPDX-License-Identifier: Apache-2.0 */
/* write_order.h: the order in which UPDATE and DELETE visit rows, and when SET is evaluated. */
#ifndef SDB_SQL_DML_WRITE_ORDER_H
#define SDB_SQL_DML_WRITE_ORDER_H

#include "sql-lite-frontend/dml/changer.h"

/* What changing one row may do besides that. */
struct row_effects {
    bool *changes;         /* by column, and last for the rowid: the UPDATE may change it */
    bool changes_key;      /* the rowid, or the key of a WITHOUT ROWID table */
    bool changes_unique;   /* that, or an entry of a unique index */
    bool may_replace;      /* rows that are in the way are deleted */
    bool has_triggers;
    bool has_foreign_keys; /* as a child or as a parent, the row needs a check */
    bool may_cascade;      /* a foreign key action may change rows */
};

/* For an UPDATE or DELETE whose targets are known. False: planning has failed. */
bool sdb__row_effects(struct planner *planner, const struct changer *c, struct row_effects *out);

/* Whether changing one row may change a row that the statement visits later. */
static inline bool effects_reach_later_rows(const struct row_effects *e)
{
    return e->has_triggers || e->may_cascade || (e->may_replace && e->changes_key);
}

/* Whether a foreign key with an action refers to the table. */
bool sdb__table_cascades(const struct schema *schema, const struct table *table);

/*
 * Makes `search`, the resolved SELECT that finds the rows, return them in SQLite's order if a
 * program could tell. Returns whether SQLite changes each row during its scan (one pass).
 */
bool sdb__order_as_sqlite(struct planner *planner, struct resolver *r, struct changer *c,
                          const struct change *change, const struct row_effects *effects,
                          struct select *search);
/* Decides when a planned INSERT computes the rows of `select`, which may be NULL. */
void sdb__order_insert(struct changer *c, struct select *select);

#endif
