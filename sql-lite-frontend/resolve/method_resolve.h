/* SPDX-License-Identifier: Apache-2.0 */
/* method_resolve.h: the names that access methods add to a query. */
#ifndef SDB_SQL_RESOLVE_METHOD_RESOLVE_H
#define SDB_SQL_RESOLVE_METHOD_RESOLVE_H

#include "sql-lite-frontend/method/instance.h"

struct resolver;

/* The virtual table that FROM name(…) or an unknown name stands for; NULL: there is none. */
struct table *sdb__resolve_virtual(struct resolver *r, const struct source *source);
/* Connects a virtual table that a statement names. False: r->p has failed. */
bool sdb__resolve_connect(struct resolver *r, const struct source *source, struct table *table);
/* For PRAGMA table_info: any table, with its columns. NULL: there is none, or `p` has failed. */
struct table *sdb__method_listed_table(struct parse *p, const struct schema *schema, int database,
                                       const char *name);
/* Adds the column of that name that an index of a source in `core` declares. False: none does. */
bool sdb__resolve_index_column(struct resolver *r, const struct expr *x, struct select *core);
/* Turns the resolved arguments of FROM t(…) into terms of ON. */
void sdb__resolve_table_args(struct resolver *r, struct source *source);
/* Resolves a call as a method's function, if it is one. The arguments are left to the caller. */
bool sdb__resolve_method_call(struct resolver *r, struct expr *x, struct select *core);
/* A function's name as a method gets it. NULL: `p` has failed. */
const char *sdb__method_lower_case(struct parse *p, const char *name);
/* Such a call has the rowid as an extra, last argument. */
bool sdb__function_is_method(const struct function *function);
/*
 * A function that the method of `ref` implements; `id` and `column` are as in struct method_call.
 * NULL: `p` has failed.
 */
const struct function *sdb__method_function(struct parse *p, struct method_ref ref,
                                            const char *name, const void *id, int column);
/* The index whose method implements such a function; NULL for a virtual table. */
const struct index *sdb__method_function_index(const struct function *function);
/* Whether a term of the source's ON was written as an argument: FROM t(a, b). */
bool sdb__is_table_argument(const struct source *source, const struct expr *term);
/* Whether the table, or one of its indexes, has an access method. */
bool sdb__table_has_method(const struct table *table);
/* The function to run for one call site. NULL: planner->p has failed. */
const struct function *sdb__method_call_site(struct planner *planner,
                                             const struct function *function);
/* The method's number for a column of a source; below ROWID if it has none. */
int sdb__method_column_number(const struct source *source, const struct index *index,
                              unsigned column);

#endif
