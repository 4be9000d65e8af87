/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_stmt.h: a Cypher statement, as a language of the SQL connection (api/language.h). */
#ifndef SDB_SQL_MODELS_CYPHER_CYPHER_STMT_H
#define SDB_SQL_MODELS_CYPHER_CYPHER_STMT_H

#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_write.h"

/* The subtype of a parameter's null until a value is bound. */
enum { CY_UNBOUND = CY_SUBTYPE + CY_NULL };

/* sdb_stmt.options */
struct cy_options {
    sdb_cypher_notation notation;
    bool has_graph; /* the caller named it */
    const char *schema; /* of the graph; NULL: any */
    char graph[];
};

/* It lives in the statement's arena, until the text is parsed again. */
struct cy_statement {
    struct statement statement; /* sdb_stmt.parse.statement points here */
    struct cy_compiler compiler;
    struct cy_command *command;
    struct cy_context context;
    struct op *root;            /* NULL: not planned yet */
    /* What the plan was made for. */
    uint64_t identity;
    uint64_t index_version, node_count;
};

extern const struct language sdb__cypher_language;

/* sdb_cypher_prepare() for a graph of one database. `schema` must outlive the statement. */
SDB_MUST_USE sdb_status sdb__cypher_prepare_in(sdb_sql *sql, const char *schema,
                                               const sdb_cypher_options *options, const char *text,
                                               size_t size, sdb_stmt **out_stmt, size_t *out_size);

static inline void cy_unbind(struct sdb_stmt *stmt)
{
    for (unsigned i = 0; i < stmt->run.param_count; i++)
        stmt->run.params[i] = (struct value){.subtype = CY_UNBOUND};
}

/* cypher_schema.c */
/* CREATE and DROP of an index or constraint. */
SDB_MUST_USE sdb_status sdb__cy_define(struct cy_context *context,
                                       const struct cy_command *command);
/* The columns and rows of SHOW INDEXES and SHOW CONSTRAINTS. */
unsigned sdb__cy_show_width(bool only_constraints);
const char *sdb__cy_show_column(bool only_constraints, unsigned column);
SDB_MUST_USE sdb_status sdb__cy_show(struct cy_context *context, bool only_constraints,
                                     sdb_cypher_notation notation, struct rowset *rows);

#endif
