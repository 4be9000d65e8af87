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
struct resolver;
struct writer;

/* An instance, with the connection's bookkeeping. */
struct opened {
    struct instance instance;
    struct opened *next;
    struct registration *registration; /* NULL: the method is built in */
    struct arena arena;
    const char *text;        /* of the definition; NULL: the table is eponymous */
    const char *declaration; /* NULL: it declared no columns */
    const char *key_query;   /* of an index: SELECT rowid, keys FROM table WHERE (…) */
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

/* ---- names (method_resolve.c) ------------------------------------------------------------- */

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

/* ---- scans (op_method.c) ------------------------------------------------------------------ */

struct method_plan {
    struct method_ref ref;
    struct method_path path;
    unsigned column_count;
    struct code **operands; /* of the used terms, then of the sorted orders */
    uint8_t *affinities;    /* for each of those */
    struct op **lists;      /* by term: the values of one with `wants_list`, which has no operand */
    uint64_t expected;
    struct code *page_rows; /* not NULL: the LIMIT, without OFFSET, which replaces `expected` */
    struct code *threshold; /* not NULL: the scan ends after a batch whose last row fails this */
};

struct op *sdb__op_method(struct planner *planner, const struct source *source,
                          const struct method_plan *plan, struct code **filters, unsigned count);

/* ---- writes (method_write.c) -------------------------------------------------------------- */

/* Sets w->method_refs if the table, which has so many indexes, needs any. */
void sdb__method_plan_writer(struct writer *w, unsigned index_count);
/* Inserts or deletes the entry with `keys` in the index that `ref` names. */
SDB_MUST_USE sdb_status sdb__method_write_entry(struct run *run, struct method_ref *ref,
                                                enum change_kind kind, int64_t rowid,
                                                const struct value *keys);
/* Can DELETE empty a table at once? Then sdb__method_clear empties each index with a method. */
bool sdb__method_can_clear(const struct sdb_sql *sql, const struct table *table);
SDB_MUST_USE sdb_status sdb__method_clear(struct sdb_sql *sql, const struct index *index);

/* ---- definitions (method_ddl.c) ----------------------------------------------------------- */

/* The page compression for the keyspace that a definition creates. */
sdb_compression sdb__method_compression(const struct sdb_sql *sql, const struct definition *d);
/* CREATE … USING, once the name and the table are checked. */
SDB_MUST_USE sdb_status sdb__method_create(struct sdb_stmt *stmt, const struct definition *d,
                                           const char *table);
/* DROP TABLE of a virtual table. */
SDB_MUST_USE sdb_status sdb__method_drop(struct sdb_stmt *stmt, const struct table *table);
/* Has the extra keyspaces of `first`, if there are any, dropped after the commit. */
SDB_MUST_USE sdb_status sdb__method_drop_keyspaces(struct sdb_stmt *stmt, int database,
                                                   const sdb_keyspace *first);
/* Called after the entry of a virtual table has got its new name. */
SDB_MUST_USE sdb_status sdb__method_rename(struct sdb_stmt *stmt, const struct table *table,
                                           const char *name);
/* Runs the checks of a virtual table, or of the indexes of a row table. */
SDB_MUST_USE sdb_status sdb__method_check(struct run *run, const struct table *table);
/* Opens the instance of a table or index whose entry was just written. */
SDB_MUST_USE sdb_status sdb__method_open_new(struct sdb_stmt *stmt, const struct definition *d,
                                             const struct method *method);

/* ---- table engines (table_engine.c) ------------------------------------------------------- */

/* NULL: there is none. */
const struct method *sdb__engine_find(const char *name);
/* Appends the ENGINE clause of a definition, if it has one. */
void sdb__engine_text(struct sql_text *text, const struct definition *d);
/* CREATE TABLE, once its entry is written. */
SDB_MUST_USE sdb_status sdb__engine_create(struct sdb_stmt *stmt, const struct definition *d);
/* SDB_OK if a table that has a `spec` supports this; otherwise an error that names it. */
enum method_feature { ALLOW_TRIGGERS, ALLOW_INDEXES, ALLOW_ALTER };
SDB_MUST_USE sdb_status sdb__method_allows(const struct table *table, enum method_feature feature);
/* Adds a column of `wider` to a table; if `wider` is NULL, drops that column of the table. */
SDB_MUST_USE sdb_status sdb__engine_alter(struct sdb_stmt *stmt, const struct table *table,
                                          const struct table *wider, unsigned column);
/* DELETE without WHERE. */
SDB_MUST_USE sdb_status sdb__engine_truncate(struct writer *w);
/* Stores the writer's row, which is validated, under its own rowid. */
SDB_MUST_USE sdb_status sdb__engine_rewrite(struct writer *w);

#endif
