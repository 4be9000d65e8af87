/* SPDX-License-Identifier: Apache-2.0 */
/*
 * from_columns.h: the columns of a FROM clause, and which of them a name or a star means.
 *
 * A *merged column* is one that USING or NATURAL names. Its bare name means the left table's
 * column after an inner or LEFT join, the right table's after a RIGHT join, and the first that is
 * not NULL after a FULL join. `merged` is set in the right source's fact.
 *
 * A *group* is a join in parentheses. It is a subquery that returns every column and rowid of its
 * tables, and its merged columns. Each fact of that subquery keeps its table's name, and has
 * `merged` set if `*` leaves it out. Its result item has the name that it had in that table. In
 * SQLite's dialect the facts have unique names such as "id:1", which are also the result names.
 *
 * SQLite refuses some names in a group that can mean only one column. A statement in its dialect
 * does too, but stored text keeps working: see group_has_sqlite_limits(). A materialized view has
 * the standard dialect's order and names, by which its rows are stored.
 *
 * The rows of a materialized view can be read only if its query resolves. If a stored one does not,
 * it is resolved with `has_old_names`, by the rules of release 0.6.0: a group with an alias is a
 * plain subquery, a subquery calls a rowid "rowid", and of several rowids, hidden columns or left
 * columns of USING, the first is meant.
 */
#ifndef SDB_SQL_FROM_COLUMNS_H
#define SDB_SQL_FROM_COLUMNS_H

#include "sql-lite-frontend/resolve/resolve.h"

struct column_match {
    const struct source *source;
    unsigned column;
    struct column_match *next; /* supplies the value if this one is NULL */
};

/* The meaning of a name in one FROM clause. Initialize it to zero, and do not copy it. */
struct column_lookup {
    unsigned count; /* 0: no such column; above 1: ambiguous */
    struct column_match first, *last;
};

/* The name that qualifies a source's columns; NULL for a subquery without an alias. */
static inline const char *source_qualifier(const struct source *source)
{
    return source->alias ? source->alias : source->name;
}

/* Whether names in or over `core` are subject to SQLite's restrictions on groups. */
static inline bool group_has_sqlite_limits(const struct resolver *r, const struct select *core)
{
    return !core->is_standard && !resolver_is_stored(r) && !r->is_materialized;
}

/* In the standard dialect, the alias of a group replaces the names of its tables. */
static inline bool group_hides_tables(const struct source *source)
{
    return source_is_group(source) && source->alias && source->select->is_standard;
}

/* Whether a group leaves this column out of `*`. False for other sources. */
static inline bool group_omits(const struct source *source, unsigned column)
{
    return source_is_group(source) && source->select->columns[column].merged;
}

/* ---- column_lookup.c ------------------------------------------------------------------------- */

/* Looks for the name `x` among the visible columns, or among the hidden columns and rowids. */
void sdb__column_lookup(struct resolver *r, const struct expr *x, const struct select *core,
                        bool hidden, struct column_lookup *out);
/* Makes that column the only match, or the one that is used if all before it are NULL. */
void sdb__lookup_set(struct column_lookup *lookup, const struct source *source, unsigned column);
void sdb__lookup_append(struct parse *p, struct column_lookup *lookup, const struct source *source,
                        unsigned column);
/* Fails the resolver because the name `x` is ambiguous. */
void sdb__column_fail_ambiguous(struct parse *p, const struct expr *x);
/* Turns `x` into the value of the match. With `asks`, the authorizer decides on each column. */
void sdb__column_read(struct resolver *r, struct expr *x, const struct select *core,
                      const struct column_lookup *lookup, bool asks);
/* The database of a column's table: "*" for a subquery or CTE, and NULL if any name matches. */
const char *sdb__column_schema(const struct source *source, unsigned column);
/* Whether the qualifier of the name or star `x` is the table of this column. */
bool sdb__column_is_of(const struct source *source, unsigned column, const struct expr *x);

/* The column of that name by which `source` is joined to the sources before it, or -1. */
int sdb__using_column(const struct source *source, const char *name);
/* The column that USING(name) can refer to in `source`, or -1. */
int sdb__using_candidate(const struct source *source, const char *name, bool takes_hidden);
/* Adds the conditions of USING or NATURAL to the ON clause of `right`. */
void sdb__resolve_using(struct resolver *r, struct select *core, struct source *right);
/* The value of a column's bare name after the joins that follow its source. */
void sdb__using_merge(struct parse *p, const struct source *source, unsigned column,
                      struct column_lookup *out);

/* ---- star_columns.c -------------------------------------------------------------------------- */

/* Replaces each star in the results of `core` by its columns. */
void sdb__expand_stars(struct resolver *r, struct select *core);
/* Sets the results of a group. Returns their labels for sdb__group_label, or NULL on failure. */
struct fact *sdb__group_expand(struct resolver *r, struct select *group);
/* Copies the labels to the group's facts, once those exist. */
void sdb__group_label(struct select *group, const struct fact *labels);

/* Whether a group's fact is the merged column of one of its own joins, in SQLite's layout. */
static inline bool fact_is_using_term(const struct fact *fact)
{
    return fact->table && !*fact->table;
}

#endif
