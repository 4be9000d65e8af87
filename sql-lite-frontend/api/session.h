/* SPDX-License-Identifier: Apache-2.0 */
/* session.h: statements, and the functions that run them on a connection (connection.h). */
#ifndef SDB_SQL_SESSION_H
#define SDB_SQL_SESSION_H

#include <stdatomic.h>

#include "sql-lite-frontend/dml/change.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/schema/connection.h"

/* A loop over the database slots for code that every statement runs. Most slots are empty. */
#define EACH_DATABASE(i) _Pragma("GCC unroll 12") for (int i = 0; (i) < DATABASES_MOST; (i)++)

/* Whether the main database is the only one that the connection has ever had. */
static inline bool session_has_only_main(const struct sdb_sql *sql)
{
    return sql->attached == 1;
}

enum stmt_state { STMT_READY, STMT_ROWS /* there may be more */, STMT_BROKEN /* rolled back */ };

/* Something outside the database that a plan was made for, such as a file. */
struct plan_input {
    const struct plan_input *next;
    bool (*has_changed)(const struct plan_input *input);
};

struct sdb_stmt {
    struct sdb_sql *sql;
    struct sdb_stmt *next, *before;
    char *text;
    size_t size;
    struct arena arena;        /* all that is made of the text */
    struct parse parse;
    struct planner planner;
    struct run run;
    struct op *rows;           /* that it gives; NULL: it gives none, or `returned` */
    struct changer *changer;
    struct database_uses uses;
    struct op *databases;      /* ATTACH, DETACH, VACUUM INTO: a row with what they are told */
    struct op *entries;        /* UPDATE, DELETE of sqlite_schema: those that are meant */
    struct rowlist returned;
    const struct fact *columns;
    unsigned column_count;
    /* After it was planned again for speed: its first `arena`, and the columns in that. */
    struct arena first_arena;
    struct fact *first_columns;
    bool has_first_arena;
    bool counts;               /* it gives a row with the number of those that were changed */
    bool is_planned;           /* false also after that has failed */
    bool may_be_cached;        /* a query or a change of the program's own */
    bool is_cached;
    struct plan_template *template; /* NULL: its plan serves only this text (plan_template.h) */
    bool avoids_vectors;       /* for its next plan (stmt_retry.c) */
    bool is_ignored;           /* it does nothing: somebody who was asked wants it so */
    unsigned settings;         /* sql->settings, by then */
    struct buffer *bound;      /* what each parameter points to */
    struct param_type *param_types; /* NULL without parameters */
    enum stmt_state state;
    bool steps;                /* it is within a step */
    bool own_txns;             /* run.txns end with the statement */
    bool kept;                 /* what is left of its rows is in `returned` */
    bool failed;               /* OR FAIL: what it did before stays */
    unsigned row;              /* the present one, in its batch */
    const struct value *present; /* or of `returned` */
    unsigned want;
    bool reads_single_rows;    /* stmt_read_ahead.h */
    struct arena texts;        /* made for sdb_stmt_text */
    /* Access methods (method/instance.h). */
    const struct run *caller;  /* a method's query reads in the transactions of this run */
    bool calls_method;         /* a definition, whose method may run definitions of its own */
    bool reads_index_keys;     /* its expressions are those of an index definition */
    bool tests_check;          /* its condition is that of a CHECK */
    bool ignores_dialect;      /* it is in SQLite's dialect unless it has a dialect comment */
    bool is_untrusted;         /* see sdb_stmt_prepare_untrusted */
    /* Other query languages (language.h). */
    const struct language *language; /* NULL: SQL */
    void *options;
    bool owns_options;
    struct stmt_warnings *warnings; /* NULL: it has never had one (method/stmt_warnings.h) */
    const struct plan_input *inputs; /* in `arena`; a run plans again if one has changed */
};

static inline bool stmt_has_current_schema(const struct sdb_stmt *s)
{
    return s->planner.schema == s->sql->schema && s->settings == s->sql->settings;
}

/* Is its plan one for the schema that was read last, and for the connection's settings? */
static inline bool stmt_is_current(const struct sdb_stmt *s)
{
    return s->is_planned && stmt_has_current_schema(s);
}

/* A statement that a function runs leaves a pending interrupt for the statement that called it. */
static inline void session_begin_statement(struct sdb_sql *sql)
{
    /* The store is a full barrier, and the flag is rarely set. */
    if (sql->running <= 1 && atomic_load(&sql->watch.interrupted))
        atomic_store(&sql->watch.interrupted, false);
    sql->violation = SDB_VIOLATION_OTHER;
}

/* ---- statements that are kept (plan_cache.c) ---------------------------------------------- */

/* The one that is all of a text; it is the caller's then. SDB_NOTFOUND: none is kept. */
SDB_MUST_USE sdb_status sdb__plans_take(struct sdb_sql *sql, const char *text, size_t size,
                                        bool ignores_dialect, struct sdb_stmt **out_stmt);
/* Takes one that is stopped, and not in sql->stmts: to keep it, or to destroy it. */
void sdb__plans_give(struct sdb_stmt *stmt);
void sdb__plans_done(struct sdb_sql *sql);
/* Frees such a one (stmt.c). */
void sdb__stmt_destroy(struct sdb_stmt *stmt);

/* ---- values that are open (blob/blobs.c) -------------------------------------------------- */

/* A statement begins: stores what was written to them, if that matters to it. */
SDB_MUST_USE sdb_status sdb__blobs_before(const struct sdb_stmt *s);
/* They keep their values readable across a commit. The second follows one that has succeeded. */
SDB_MUST_USE sdb_status sdb__blobs_before_commit(struct sdb_sql *sql);
void sdb__blobs_after_commit(struct sdb_sql *sql);
/* Drops what is not stored; each looks whether its value is still there before it goes on. */
void sdb__blobs_undo(struct sdb_sql *sql);
/* A row of a table changes; NULL: all of them. */
void sdb__blobs_expire(struct sdb_sql *sql, const struct table *table, const int64_t *row);

/* ---- databases (attach.c) ----------------------------------------------------------------- */

/* Takes a connection's first one, and gives all up at its end. */
SDB_MUST_USE sdb_status sdb__databases_begin(struct sdb_sql *sql, sdb_db *db);
void sdb__databases_end(struct sdb_sql *sql);
/* Makes the temporary one, if there is none yet. */
SDB_MUST_USE sdb_status sdb__attach_temporary(struct sdb_sql *sql);
SDB_MUST_USE sdb_status sdb__attach(struct sdb_sql *sql, const char *path, const char *name);
SDB_MUST_USE sdb_status sdb__detach(struct sdb_sql *sql, const char *name);
/* VACUUM name INTO path, for the statement of `run`. */
SDB_MUST_USE sdb_status sdb__vacuum_into(struct run *run, const char *name, const char *path);

/* ---- transactions (session.c) ------------------------------------------------------------- */

/*
 * Asks whether transactions that have changed something may be committed. SDB_CONSTRAINT: they are
 * to be rolled back.
 */
SDB_MUST_USE sdb_status sdb__session_may_commit(const struct sdb_sql *sql, sdb_txn *const *txns);
/* Tells whoever wants to know that a transaction was rolled back. */
void sdb__session_tell_rollback(const struct sdb_sql *sql);
/* Has sql->schema be what the transactions see; sdb__session_look: what a statement would. */
SDB_MUST_USE sdb_status sdb__session_schema(struct sdb_sql *sql, sdb_txn *const *txns);
SDB_MUST_USE sdb_status sdb__session_look(struct sdb_sql *sql);
/* Drops what a process left in a database that died within a definition, before `mark`. */
SDB_MUST_USE sdb_status sdb__session_sweep(struct sdb_sql *sql, int database, uint32_t mark);
/* Remembers a keyspace that was made, or is dropped, in the transaction. */
SDB_MUST_USE sdb_status sdb__session_loosen(struct sdb_sql *sql, int database,
                                            sdb_keyspace *keyspace);
/* The transaction has ended: drops of those what is not in the schema. */
void sdb__session_settle(struct sdb_sql *sql);
/* PRAGMA cache_size. `place` is DATABASES_MOST if it names no database. */
SDB_MUST_USE sdb_status sdb__session_set_cache(struct sdb_sql *sql, int place, int64_t size);
/* PRAGMA shrink_memory: frees cached plans, spare blocks, and the pages of its databases. */
void sdb__session_release_memory(struct sdb_sql *sql);
/* Does a statement of the transaction run whose function has this one run? Then it must go on. */
bool sdb__session_is_called(const struct sdb_sql *sql);
/* BEGIN, COMMIT, ROLLBACK and savepoints. */
SDB_MUST_USE sdb_status sdb__session_run(struct sdb_sql *sql, const struct statement *statement);
/* sdb__txns_end for PREPARE TRANSACTION; COMMIT PREPARED and ROLLBACK PREPARED (prepared_sql.c). */
SDB_MUST_USE sdb_status sdb__txns_prepare(struct sdb_sql *sql, sdb_txn **txns, const char *id);
SDB_MUST_USE sdb_status sdb__session_finish_prepared(struct sdb_sql *sql, const char *id,
                                                     bool commits);
/* The transaction may yet take effect, so none of its new keyspaces may be dropped (txns.c). */
void sdb__txns_keep_loose(struct sdb_sql *sql);
/* One of them, of that database; 0: it has not been set (func_verify.c). */
SDB_MUST_USE sdb_status sdb__setting_read(const struct run *run, int64_t place, sdb_slice name,
                                          struct value *out);
/* That, or another one that is told when a PRAGMA runs; NULL: there is none (settings.c). */
SDB_MUST_USE sdb_status sdb__setting_tell(const struct run *run, int64_t place, sdb_slice name,
                                          struct value *out);
/* Sets the option `compatibility` (pragma/compatibility_setting.c). `name` may be NULL. */
SDB_MUST_USE sdb_status sdb__compatibility_set(struct sdb_sql *sql, const char *name);
/* PRAGMA dialect = … (pragma/dialect_setting.c). */
SDB_MUST_USE sdb_status sdb__dialect_set(struct sdb_sql *sql, int place, bool is_standard);
/* Does a PRAGMA change one that is kept? */
bool sdb__session_keeps(const struct statement *pragma);
/* PRAGMA (settings.c) changes a setting of the connection, or of the database; what it answers. */
SDB_MUST_USE sdb_status sdb__session_set(struct sdb_sql *sql, const struct statement *pragma);
struct select *sdb__session_pragma(const struct sdb_sql *sql, struct parse *p,
                                   const struct statement *pragma);
/* Ends the transaction, and whatever reads in it. */
void sdb__session_rollback(struct sdb_sql *sql);

/* The connection ends: so do its functions (func_own.c). */
void sdb__functions_free(struct sdb_sql *sql);

/* ---- definitions (ddl.c) ------------------------------------------------------------------ */

/* CREATE and DROP, in stmt->run.txns. */
SDB_MUST_USE sdb_status sdb__ddl_run(struct sdb_stmt *stmt);
/* OK: the name is free. END: it is not, and that does not matter. */
SDB_MUST_USE sdb_status sdb__ddl_judge_name(const struct sdb_sql *sql, const struct definition *d);
/*
 * Goes through a table for a statement that has a plan of its own. VERIFY: is each row in its
 * indexes as it should be? SDB_CORRUPT: no. WIDEN: writes each with all of its columns. `schema` is
 * what the transactions of `run` see.
 */
SDB_MUST_USE sdb_status sdb__ddl_pass_apart(const struct run *run, const struct schema *schema,
                                            enum statement_kind kind, const struct table *table);
/*
 * The same for stored results. SDB_CORRUPT: an index, or the generated columns if it is NULL, have
 * other results than the current release computes.
 */
SDB_MUST_USE sdb_status sdb__ddl_compare_results(const struct run *run, const struct table *table,
                                                 const struct index *index);
/* Enters all rows of a table into index `name`, which is new; or SHORTEN: has them without it. */
SDB_MUST_USE sdb_status sdb__ddl_pass(struct sdb_stmt *stmt, enum statement_kind kind,
                                      const char *name, int database, const char *table);
/* Do the rules of a table make sense, such as its CHECKs? SDB_INVALID: no. */
SDB_MUST_USE sdb_status sdb__ddl_judge_rules(struct sdb_stmt *stmt, int database,
                                             const char *table);
/*
 * Of a new column. SDB_INVALID: it is computed by something like random(); or its DEFAULT (…) names
 * a column, where a word alone is a text.
 */
SDB_MUST_USE sdb_status sdb__ddl_judge_column(struct sdb_sql *sql, const struct column *c);
/* Writes the entry of the table or index that `d` defines, with a new keyspace. */
SDB_MUST_USE sdb_status sdb__ddl_put_entry(struct sdb_stmt *stmt, const struct definition *d,
                                           const char *table);
/* Makes a table of the database's own, if it is not there: sqlite_sequence and the like. */
SDB_MUST_USE sdb_status sdb__ddl_own_table(struct sdb_stmt *stmt, int database, const char *name,
                                           const char *text);
/* Removes what such a table, if it is there, has of `name` in a column; NULL: all that it has. */
SDB_MUST_USE sdb_status sdb__ddl_forget(struct sdb_sql *sql, int database, const char *table,
                                        const char *column, const char *name);
/* Makes sqlite_sequence so. */
SDB_MUST_USE sdb_status sdb__ddl_sequences(struct sdb_stmt *stmt, int database);
/* The text that is kept of the CREATE that `p` has read, in its arena. */
SDB_MUST_USE sdb_status sdb__ddl_text(const struct parse *p, const char **out);
/* SDB_INVALID: such a view reads another database; a trigger of this table cannot have its time. */
SDB_MUST_USE sdb_status sdb__ddl_judge_view(const struct schema *schema, const struct parse *p);
SDB_MUST_USE sdb_status sdb__ddl_judge_time(const struct definition *d, const struct table *table);
/* SDB_BUSY: it was called by a statement that writes rows and entries as that had planned. */
SDB_MUST_USE sdb_status sdb__ddl_judge_callers(const struct sdb_stmt *stmt);
/*
 * Before what a table's writers have to know of: none of them commits who does not. SDB_CONFLICT:
 * one has, since the transaction began.
 */
SDB_MUST_USE sdb_status sdb__ddl_claim(struct sdb_stmt *stmt, const struct table *table);
/* Removes an entry of the schema; its keyspace, which may be NULL, goes behind the commit. */
SDB_MUST_USE sdb_status sdb__ddl_drop_entry(struct sdb_stmt *stmt, int database, uint32_t id,
                                            sdb_keyspace *keyspace);
/* An UPDATE or DELETE of sqlite_schema that is allowed (redefine.c); its `entries`; doing it. */
bool sdb__redefine_is_asked(const struct sdb_stmt *stmt);
struct op *sdb__redefine_plan(struct sdb_stmt *stmt, struct resolver *r);
SDB_MUST_USE sdb_status sdb__redefine_run(struct sdb_stmt *stmt);
/* ANALYZE (analyze.c). */
SDB_MUST_USE sdb_status sdb__analyze_run(struct sdb_stmt *stmt);
/* ALTER TABLE (alter.c). */
SDB_MUST_USE sdb_status sdb__alter_run(struct sdb_stmt *stmt);

/* Has a statement that was parsed know its parameters, and forget them (params.c). */
SDB_MUST_USE sdb_status sdb__params_begin(struct sdb_stmt *stmt);
void sdb__params_done(struct sdb_stmt *stmt);
/* Sets a parameter to any value; it is copied. */
SDB_MUST_USE sdb_status sdb__stmt_bind(struct sdb_stmt *stmt, unsigned number, struct value value);
/* The same with a type as in struct bound_type. `typed` is ignored if that is STRICT_NONE. */
SDB_MUST_USE sdb_status sdb__stmt_bind_typed(struct sdb_stmt *stmt, unsigned number,
                                             struct value plain, struct value typed,
                                             unsigned type);
/* Gives a parameter of `to` the value and the type that it has in `from`. */
SDB_MUST_USE sdb_status sdb__stmt_copy_binding(const struct sdb_stmt *from, struct sdb_stmt *to,
                                               unsigned number);
/* Sets all parameters to NULL. */
void sdb__params_clear(struct sdb_stmt *stmt);
/* Whether the plan was made for other types of parameters than those that are bound. */
bool sdb__params_change_plan(const struct sdb_stmt *stmt);
/* Has the next plan record which types of parameters it depends on. */
void sdb__params_begin_plan(struct sdb_stmt *stmt);
/* Reads the rest of a SELECT's rows, and keeps them: its transaction ends. */
SDB_MUST_USE sdb_status sdb__stmt_keep(struct sdb_stmt *stmt);
/* Runs a statement that has begun to its end, and replaces its rows with the measured plan. */
SDB_MUST_USE sdb_status sdb__stmt_measure(struct sdb_stmt *s);
/* Ends what a statement is doing (stmt.c). */
void sdb__stmt_stop(struct sdb_stmt *stmt, bool broken);
/* SDB_READONLY while PRAGMA query_only is on. */
SDB_MUST_USE sdb_status sdb__session_may_write(const struct sdb_sql *sql);

#endif
