/* SPDX-License-Identifier: Apache-2.0 */
/* asof_term.h: the terms of an ASOF join, for its resolver and its planner. */
#ifndef SDB_SQL_RESOLVE_ASOF_TERM_H
#define SDB_SQL_RESOLVE_ASOF_TERM_H

#include "sql-lite-frontend/parse/parse.h"

enum { READS_RIGHT = 1, READS_OTHERS = 2 };
/* The sides whose columns `x` reads. `right` is the number of a source. */
unsigned sdb__sides_read_by(struct expr *x, int right);

/* `key op probe`. The key reads only the right side, and the probe only other sources. */
struct asof_term {
    struct expr *key, *probe;
    enum expr_op op;
    uint8_t affinity, collation;
};

/* Whether `x` is such an equation or inequality. `right` is the number of a source. */
bool sdb__asof_term(struct expr *x, int right, struct asof_term *out);
/* All columns of a source, with NULL in place of the unused ones. */
struct items sdb__asof_columns(struct parse *p, const struct source *source);

#endif
