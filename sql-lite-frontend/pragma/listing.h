/* SPDX-License-Identifier: Apache-2.0 */
/* listing.h: rows that are known when a statement is planned, such as those of sqlite_schema. */
#ifndef SDB_SQL_PRAGMA_LISTING_H
#define SDB_SQL_PRAGMA_LISTING_H

#include "sql-lite-frontend/exec/row_generator.h"

struct listed_row {
    struct listed_row *next;
    struct value values[];
};

/* It lives in the arena of `p`, and a failure to allocate sets p->status. */
struct listing {
    struct row_generator generator;
    struct parse *p;
    const char *const *names;
    struct listed_row *first, *last;
    size_t count;
};

struct listing sdb__listing_begin(struct parse *p, const char *const *names, unsigned width);
/* Copies `width` values. What they point to must outlive the plan. */
void sdb__listing_add(struct listing *list, const struct value *values);
/* Returns a query that gives the rows. */
struct select *sdb__listing_select(const struct listing *list);

#endif
