/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collate.h: comparing by any collation, also by one of the program's own.
 *
 * Idea: such a one is a function that gives a text's place in the order (sdb/function.h). A
 *   connection numbers the names that it meets, behind those that are built in (ordered.h): so
 *   expressions and plans hand all of them on alike. The function is looked for when texts are
 *   compared: a connection that lacks it can still read a column that has it.
 * Invariants: I1 texts stay between numbers and bytes. I2 no result of the function is stored,
 *   because it may hold for only one statement (exec/stored_key.h).
 * Costs: a call for each text of a key or a comparison, on the connection's thread.
 */
#ifndef SDB_SQL_COLLATE_H
#define SDB_SQL_COLLATE_H

#include "sql-lite-frontend/expr/code.h"

enum { COLLATION_FIRST_OWN = ORDERED_NESTED + 1 };

/* Those that a connection has met, by their numbers from that on. */
struct collations {
    struct arena arena;
    struct collation {
        const char *name;
        const struct function *function; /* NULL: it has to be looked for */
    } *items;
    unsigned count;
};

static inline bool collation_is_own(unsigned collation)
{
    return collation >= COLLATION_FIRST_OWN;
}

/* For the two below: by a collation of the program's. */
SDB_MUST_USE sdb_status sdb__collate_compare(struct run *run, const struct value *a,
                                             const struct value *b, unsigned collation, int *out);
SDB_MUST_USE sdb_status sdb__collate_key(struct run *run, struct buffer *to, const struct value *v,
                                         unsigned collation);

#define NO_SUCH_COLLATION "no such collation sequence: %s"

struct own_function;

/* The function of a user-defined collation, or NULL. */
const struct function *sdb__collate_function(const struct own_function *functions,
                                             const char *name);
/* The same for a run. SDB_INVALID: the connection lacks it. */
SDB_MUST_USE sdb_status sdb__collate_find(const struct run *run, const char *name,
                                          const struct function **out);
/* Compares two texts with such a function. */
SDB_MUST_USE sdb_status sdb__collate_texts(struct run *run, const struct function *function,
                                           const struct value *a, const struct value *b, int *out);

/* As sdb__value_compare. */
static inline sdb_status collate_compare(struct run *run, const struct value *a,
                                         const struct value *b, unsigned collation, int *out)
{
    if (collation_is_own(collation)) return sdb__collate_compare(run, a, b, collation, out);
    *out = sdb__value_compare(a, b, (enum ordered_text)collation);
    return SDB_OK;
}

/* As sdb__value_ordered. */
static inline sdb_status collate_key(struct run *run, struct buffer *to, const struct value *v,
                                     unsigned collation)
{
    return collation_is_own(collation)
               ? sdb__collate_key(run, to, v, collation)
               : sdb__value_ordered(run->allocator, to, v, (enum ordered_text)collation);
}

#endif
