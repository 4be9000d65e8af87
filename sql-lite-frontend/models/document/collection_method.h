/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collection_method.h: a collection as a SQL table, and how the document API talks to it.
 *
 * The API runs ordinary SQL statements. It passes compiled filters, updates and stages to them as
 * pointer parameters, which SQL text cannot forge: integers with a tag that no function sets.
 */
#ifndef SDB_SQL_MODELS_DOCUMENT_COLLECTION_METHOD_H
#define SDB_SQL_MODELS_DOCUMENT_COLLECTION_METHOD_H

#include "index/document/store/doc_scan.h"
#include "sql-lite-frontend/method/method.h"

/* doc_find() has the collection and the filter in place of the third and fourth. */
enum collection_column {
    COLLECTION_ID, COLLECTION_DOC,
    COLLECTION_FILTER,  /* a term gives JSON text, or points to a `doc_request` */
    COLLECTION_COMMAND, /* INSERT gives a name such as "create_index", or a `doc_command` */
    COLLECTION_VERSION, COLLECTION_CREATED, COLLECTION_UPDATED, COLLECTION_SCORE,
    /* For generated SQL. */
    COLLECTION_KEY, COLLECTION_ROW, COLLECTION_VARIABLES, COLLECTION_JOIN,
    COLLECTION_COLUMNS
};

extern const struct method sdb__collection_method, sdb__doc_find_method, sdb__doc_indexes_method,
    sdb__doc_validator_method;

/* ---- values ------------------------------------------------------------------------------- */

enum { POINTER_SUBTYPE = 0x70, POINTER_MARK = 0x646f6370 };

static inline struct value value_pointer(const void *pointer)
{
    return (struct value){.data = pointer, .size = POINTER_MARK, .type = VALUE_INT,
                          .subtype = POINTER_SUBTYPE};
}

/* NULL if the value is no pointer. */
static inline void *pointer_of(const struct value *v)
{
    return v->type == VALUE_INT && v->subtype == POINTER_SUBTYPE && v->size == POINTER_MARK
               ? (void *)v->data : NULL;
}

/* A "row" is the blob that passes between stages: a document, then its `struct doc_meta`. */
SDB_MUST_USE sdb_status sdb__doc_row(struct arena *arena, doc_ref document,
                                     const struct doc_meta *meta, struct value *out);
/* JSON text in `arena` that reads back exactly. `scratch` is overwritten. */
SDB_MUST_USE sdb_status sdb__doc_text_value(const struct run *run, struct doc_builder *scratch,
                                            struct arena *arena, doc_ref v, struct value *out);
/* Parses a text argument. `what` names it in errors. */
SDB_MUST_USE sdb_status sdb__doc_parse_value(struct doc_program *p, const char *what,
                                             const struct value *v, doc_ref *out);
/* Gives the document layer the deadline, memory budget and time of a statement. */
struct doc_host sdb__doc_host(struct run *run);

/* ---- requests ----------------------------------------------------------------------------- */

struct doc_request {
    struct doc_search search; /* with an order, the scan fails unless an index has it */
    bool lacks_order;         /* set by such a scan */
    const struct doc_path *join_path; /* the field that must equal a value of COLLECTION_JOIN */
    struct doc_builder *description;  /* not NULL: describe the scan here, and return no rows */
};

enum command_kind {
    COMMAND_INSERT, COMMAND_MODIFY, COMMAND_CREATE_INDEX, COMMAND_DROP_INDEX, COMMAND_SET_VALIDATOR,
    COMMAND_MERGE /* the column doc has a row, or before the first of them an integer */
};

/* A command may run more than once, if its transaction is retried. */
struct doc_command {
    enum command_kind kind;
    doc_ref operand; /* the documents, or the definition */
    sdb_slice name;  /* of the index to drop */
    struct doc_modification modification;
    const struct doc_merge *merge;
    uint64_t inserted;
    struct doc_builder *last_id; /* NULL, or receives the last inserted _id as JSON */
};

/* ---- the instance ------------------------------------------------------------------------- */

struct collection_table {
    struct doc_collection collection;
    struct doc_host host;
    struct doc_program program;     /* for one written row */
    struct doc_scan scan;           /* for one command */
    struct collection_cursor *idle; /* kept for the next scan */
    uint64_t estimate;              /* of the number of documents */
    unsigned estimate_uses;
};

/* Attaches the collection to the transaction in which `run` uses it. */
SDB_MUST_USE sdb_status sdb__collection_use(struct instance *instance, struct run *run);
/* sdb__method_use, with an error unless the table is a collection. `schema` may be NULL. */
SDB_MUST_USE sdb_status sdb__collection_named(struct run *run, const char *default_schema,
                                              const struct value *schema, const struct value *name,
                                              struct instance **out);

/* The callbacks for reading (collection_scan.c). */
sdb_status sdb__collection_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__collection_start(struct instance *instance, const struct method_scan *scan,
                                 void **cursor);
sdb_status sdb__collection_next(void *cursor, struct method_batch *batch);
void sdb__collection_close_cursor(void *cursor);
void sdb__collection_free_cursor(struct collection_cursor *cursor);

/* ---- table functions ---------------------------------------------------------------------- */

/* Plans a table function whose arguments are the columns from `first` on. */
sdb_status sdb__doc_plan_arguments(struct method_path *path, int first, int count);
/* The argument in that column, or NULL if it was omitted. */
const struct value *sdb__doc_argument(const struct method_scan *scan, int column);
void sdb__doc_close_function(struct instance *instance);

#endif
