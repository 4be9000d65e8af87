/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_link.h: a foreign key, resolved against the schema, and the queries for its parents.
 *
 * A child row refers to the parent row that `parent_column = ?` finds when the child's stored value
 * is bound. So the parent column's affinity, type and collation apply, and the child's do not.
 */
#ifndef SDB_SQL_DML_FOREIGN_LINK_H
#define SDB_SQL_DML_FOREIGN_LINK_H

#include <sdb/sql.h>

#include "sql-lite-frontend/schema/schema.h"

struct link {
    const struct table *child, *parent; /* parent NULL: there is no table of that name */
    const struct reference *reference;
    int parent_columns[REFERENCE_MOST];
    bool has_parent_columns; /* the parent is a row table, and has those columns */
    bool is_mismatch;        /* it has not, or they are not a unique key */
};

/* How a key column compares. It does not point into a table, except for `collation`. */
struct key_type {
    enum affinity affinity;
    struct strict strict;
    const char *collation;
};

struct link sdb__link_resolve(const struct schema *schema, const struct table *child,
                              const struct reference *reference);
/* Returns SDB_INVALID, with a message that says why the link is a mismatch. */
sdb_status sdb__link_fail_mismatch(const struct link *link);

struct key_type sdb__column_key_type(const struct column *column);
bool sdb__key_types_equal(struct key_type a, struct key_type b);

static inline const struct column *link_child_column(const struct link *link, unsigned i)
{
    return &link->child->columns[link->reference->columns[i]];
}

static inline const struct column *link_parent_column(const struct link *link, unsigned i)
{
    assert(link->has_parent_columns);
    return &link->parent->columns[link->parent_columns[i]];
}

/* Appends ?number. */
void sdb__text_parameter(struct sql_text *t, unsigned number);
/* Appends a column of the table `c` as its stored value, without an affinity or a type. */
void sdb__text_stored_value(struct sql_text *t, const struct column *column);
/* Appends a condition: row `c` of the child has a key without a NULL, and has no parent. */
void sdb__link_write_is_orphan(struct sql_text *t, const struct link *link);
/* SDB_OK if a parent row has the key, SDB_END if none has. Prepares *query if that is NULL. */
SDB_MUST_USE sdb_status sdb__link_find_parent(struct sdb_sql *sql, const struct link *link,
                                              sdb_stmt **query, const struct value *key);
/* SDB_OK if any row of the child is an orphan, SDB_END if none is. It scans the child. */
SDB_MUST_USE sdb_status sdb__link_find_orphan(struct sdb_sql *sql, const struct link *link);
/* SDB_OK if any row of the child has a key without a NULL, SDB_END if none has. */
SDB_MUST_USE sdb_status sdb__link_find_any_key(struct sdb_sql *sql, const struct link *link);

#endif
