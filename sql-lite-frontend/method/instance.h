/* SPDX-License-Identifier: Apache-2.0 */
/*
 * instance.h: how the rest of the front end drives access methods (method.h).
 *
 * A schema is replaced after every definition, and a plan may outlive it. Instances therefore
 * belong to the connection, and are identified by their keyspace and the text that defines them.
 * A plan holds a `struct method_ref`, which finds its instance again, or reopens it, after any
 * instance was closed. An instance stays open while a cursor or a write transaction uses it.
 */
#ifndef SDB_SQL_METHOD_INSTANCE_H
#define SDB_SQL_METHOD_INSTANCE_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/method.h"

struct registration;

/* An instance, with the connection's bookkeeping. */
struct opened {
    struct instance instance;
    struct opened *next;
    struct registration *registration; /* NULL: the method is built in */
    struct arena arena;
    const char *text;        /* of the definition; NULL: the table is eponymous */
    const char *declaration; /* NULL: it declared no columns */
    const char *key_query;   /* of an index: SELECT rowid, keys FROM table WHERE (…) */
    const char *lookup_query; /* the same for one rowid, and without a WHERE that may drift */
    const char *rowid_query;  /* only the rowids, and without such a WHERE */
    const char *rowid_name;
    sdb_stmt *key_lookup;
    struct value *key_values;
    struct arena key_texts;
    struct keyspace_holds holds; /* on instance.keyspaces */
    unsigned users;
    unsigned busy;   /* callbacks that are running, which may run statements of their own */
    bool is_retired; /* it is no longer found, and closes when it is idle */
    bool is_dirty;   /* its buffer may hold writes */
    bool is_marked;
};

/* A virtual table, or one index of a row table. */
struct method_ref {
    const struct table *table;
    const struct index *index;
    struct opened *cached;
    unsigned generation; /* of the connection, when `cached` was found */
};

static inline const struct method_spec *ref_spec(const struct method_ref *ref)
{
    return ref->index ? ref->index->spec : ref->table->spec;
}

/* ---- instances (instance.c) --------------------------------------------------------------- */

/* The access method of the stored rows of a materialized view. SQL cannot name it. */
extern const struct method sdb__matview_method;
/* NULL: there is none. */
const struct method *sdb__method_find(const struct sdb_sql *sql, const char *name, bool is_index);
/* The method of a table or index, which may be a table engine. NULL: there is none. */
const struct method *sdb__method_of(const struct sdb_sql *sql, const struct method_spec *spec,
                                    bool is_index);
/* The name of table method number `number`, for PRAGMA module_list; NULL after the last. */
const char *sdb__method_name(const struct sdb_sql *sql, unsigned number);
/* The name of extra keyspace `number`, from 1. */
void sdb__method_keyspace_name(const sdb_keyspace *first, unsigned number,
                               char out[SDB_KEYSPACE_NAME_MAX + 1]);
/* Whether a table was defined by a release that lacked its method; see upgrade_advice. */
bool sdb__method_predates(const struct method *method, const struct table *table);
/* The definition of an open index, in the schema of a statement. */
SDB_MUST_USE sdb_status sdb__method_index(const struct instance *instance, const struct run *run,
                                          const struct index **out);
/* Finds or opens an instance, and counts a user: sdb__instance_put. `is_new`: this is CREATE. */
SDB_MUST_USE sdb_status sdb__instance_get(struct sdb_sql *sql, struct method_ref *ref, bool is_new,
                                          struct opened **out);
void sdb__instance_put(struct opened *opened);
/* Whether the connection has registered a module of that name. */
bool sdb__method_is_registered(const struct sdb_sql *sql, const char *name);
/* Closes the retired instances that are idle. */
void sdb__instances_collect(struct sdb_sql *sql);
/* Retires the instances of a keyspace, or if that is NULL, all instances in a database. */
void sdb__instances_retire(struct sdb_sql *sql, int database, const sdb_keyspace *keyspace);
/* The connection closes. */
void sdb__methods_done(struct sdb_sql *sql);
/* Gives a virtual table, or an index with a method, the columns that its instance declares. */
SDB_MUST_USE sdb_status sdb__method_connect(const struct schema *schema, struct arena *arena,
                                            struct table *table, struct index *index);

/* ---- transactions (method_txn.c) ---------------------------------------------------------- */

/* Called before each use of an instance. */
SDB_MUST_USE sdb_status sdb__instance_begin_write(struct opened *opened, sdb_txn *txn);
SDB_MUST_USE sdb_status sdb__instance_begin_read(struct opened *opened, const sdb_txn *txn);
/* Takes an instance out of its transaction, without telling it of a commit or a rollback. */
void sdb__instance_leave_txn(struct opened *opened);
bool sdb__methods_have_written(const struct sdb_sql *sql, int database);

/* Called before the storage savepoint of a statement, and after its release or rollback. */
SDB_MUST_USE sdb_status sdb__methods_begin_statement(struct sdb_sql *sql, bool is_definition);
void sdb__methods_end_statement(struct sdb_sql *sql, bool succeeded);
/* Called before SAVEPOINT, and after RELEASE and ROLLBACK TO have updated sql->marks. */
SDB_MUST_USE sdb_status sdb__methods_savepoint(struct sdb_sql *sql);
void sdb__methods_release(struct sdb_sql *sql);
void sdb__methods_rollback_to(struct sdb_sql *sql);
/* Called before a commit, while sql->txns is still open, and after the transaction has ended. */
SDB_MUST_USE sdb_status sdb__methods_sync(struct sdb_sql *sql);
void sdb__methods_end_txn(struct sdb_sql *sql, bool committed);
/* True if a method that has been written to keeps a transaction of its own. */
bool sdb__methods_have_outside_writes(const struct sdb_sql *sql);

/* ---- the rows of an index (method_query.c) ------------------------------------------------ */

struct method_rows {
    struct opened *opened;
    struct run *run;
    sdb_stmt *stmt;
    struct value *keys;
    bool is_over;
};

/* Prepares the texts by which an index reads its table. */
SDB_MUST_USE sdb_status sdb__method_plan_queries(struct opened *opened, const struct index *index);
/* sdb__method_rows_done follows, also after a failure. */
SDB_MUST_USE sdb_status sdb__method_rows_init(struct method_rows *rows, struct opened *opened,
                                              struct run *run);
void sdb__method_rows_done(struct method_rows *rows);

/* ---- table engines (table_engine.c) ------------------------------------------------------- */

/* NULL: there is none. */
const struct method *sdb__engine_find(const char *name);
/* Hands a new table to its table engine, which sets table->method. Fails `p` if there is none. */
void sdb__engine_define(struct parse *p, struct table *table, uint32_t at);
/* Appends the ENGINE clause of a definition, if it has one. */
void sdb__engine_text(struct sql_text *text, const struct definition *d);
/* SDB_OK if a table that has a `spec` supports this; otherwise an error that names it. */
enum method_feature { ALLOW_TRIGGERS, ALLOW_INDEXES, ALLOW_ALTER };
SDB_MUST_USE sdb_status sdb__method_allows(const struct table *table, enum method_feature feature);

/* Returns the error that says that the engine of a table does not support `what`. */
sdb_status sdb__engine_refuse(const struct table *table, const char *what);

/* ---- method_traits.c ---------------------------------------------------------------------- */

/* Whether IN is offered to the table's method, so that the planner must not join its values. */
bool sdb__virtual_takes_lists(const struct table *table);
bool sdb__virtual_is_user_defined(const struct table *table);
/* As the members of struct method. Any table may be asked. */
bool sdb__virtual_sorts_like_index(const struct table *table);
int sdb__virtual_number_expression(const struct source *source, const struct expr *x);

#endif
