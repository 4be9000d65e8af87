/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_children.h: statements over the child rows that refer to one key.
 *
 * Where a child column has another affinity or type than its parent, several stored values refer to
 * the same key: the texts '1', '01' and '1.0' all refer to the integer 1. The condition for such a
 * column depends on the key's value, and is written so that the child's index can still serve it
 * (types/spelled_keys.h). A statement is prepared for each combination of conditions.
 */
#ifndef SDB_SQL_DML_FOREIGN_CHILDREN_H
#define SDB_SQL_DML_FOREIGN_CHILDREN_H

#include <sdb/sql.h>

#include "sql-lite-frontend/dml/foreign_link.h"

enum child_action {
    CHILDREN_FIND,
    CHILDREN_FIND_ORPHAN, /* only those that have no parent now */
    CHILDREN_DELETE,
    CHILDREN_SET_KEY,
    CHILDREN_SET_NULL,
    CHILDREN_SET_DEFAULT
};

enum { CHILD_VARIANTS = 3 };

/* Set the first three fields, and zero the rest. What they point to is borrowed. */
struct child_statement {
    const struct link *link;
    const struct key_type *types; /* by key column: how the children are compared with the key */
    enum child_action action;
    struct child_variant {
        sdb_stmt *stmt;
        uint8_t matches[REFERENCE_MOST]; /* by key column: its kind of condition */
    } variants[CHILD_VARIANTS];
    unsigned next_variant; /* the one to replace */
};

/*
 * Prepares the statement for `key`, and binds that. `new_key` is for CHILDREN_SET_KEY. The caller
 * runs *out_stmt with sdb__nested_step, and does not own it.
 */
SDB_MUST_USE sdb_status sdb__children_bind(struct sdb_sql *sql, struct child_statement *statement,
                                           const struct value *key, const struct value *new_key,
                                           sdb_stmt **out_stmt);
/* Runs a CHILDREN_FIND or CHILDREN_FIND_ORPHAN. SDB_OK: there is such a row. SDB_END: none. */
SDB_MUST_USE sdb_status sdb__children_find(struct sdb_sql *sql, struct child_statement *statement,
                                           const struct value *key);
/* Frees what was prepared. The statement can be used again. */
void sdb__children_done(struct child_statement *statement);

#endif
