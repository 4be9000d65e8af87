/* SPDX-License-Identifier: Apache-2.0 */
/*
 * method.h: access methods, the interface between SQL and a data model.
 *
 * A table method implements CREATE VIRTUAL TABLE t USING name(arguments). An index method
 * implements CREATE INDEX i ON t USING name(keys) WITH (arguments), for a row table with rowids.
 * Both are a `struct method`. The planner offers it terms, an order and a limit; the executor then
 * reads its cursor a batch at a time. An index method returns rowids, and the executor fetches the
 * rows.
 *
 * A table engine implements CREATE TABLE t(columns) ENGINE = name(arguments). It is a table method
 * whose columns are those of the statement. SQL applies defaults, affinities, generated columns,
 * STRICT types, NOT NULL, CHECK and REFERENCES, and refuses keys and indexes.
 *
 * A connection opens one `struct instance` for each such table or index when it first needs it.
 * All callbacks run on the connection's thread. They report errors as the rest of the library does.
 *
 * Column numbers. For a table method they count the declared columns, hidden ones included. For an
 * index method, 0 to key_count - 1 are the keys, and the columns that it declares follow: queries
 * of the table see those as hidden columns, which are NULL unless this index produces the rows.
 * ROWID is the rowid in both cases.
 */
#ifndef SDB_SQL_METHOD_METHOD_H
#define SDB_SQL_METHOD_METHOD_H

#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/schema/connection.h"

struct conversion;
struct rowset;
struct source_object;
struct vector;
struct vector_bounds;
struct vector_source;

enum { METHOD_KEYSPACES_MAX = 4, METHOD_TERM_ARGS_MAX = 8 };

/* A table or index, opened by one connection. Its strings and arrays last until `close`. */
struct instance {
    const struct method *method;
    void *self; /* the method's own state */
    struct sdb_sql *sql;
    const sdb_allocator *allocator;
    sdb_db *db;
    int database;
    const char *schema, *name;
    /* The text of each argument, trimmed but not unquoted. */
    const char *const *args;
    unsigned arg_count;
    /* Of an index: its table, and each key's column name, or NULL for an expression. */
    const char *table;
    const char *const *keys;
    const char *const *key_types; /* as declared; "" for an expression */
    unsigned key_count;
    unsigned drift; /* the DRIFT_ bits of its keys and WHERE (method/drift.h) */
    /* Of a table engine: the columns, with their declared types, affinities and collations. */
    const struct table *definition;
    /* 1 + method->extra_keyspaces, which SQL creates and drops. An eponymous table has none. */
    sdb_keyspace *keyspaces[METHOD_KEYSPACES_MAX];
    /* The write transaction, from the first write until it ends; otherwise NULL. */
    sdb_txn *txn;
    /* Set by sdb__method_declare; for a table engine, before `open`. */
    unsigned column_count;
    bool without_rowid;
    bool is_direct_only; /* `open` may set it: views and triggers in a file cannot use the table */
    bool needs_trust;    /* the same, but only with PRAGMA trusted_schema = OFF */
};

/* The transaction in which a statement reads. It may be older than instance->txn. */
static inline sdb_txn *instance_txn(const struct instance *instance, const struct run *run)
{
    return run->txns[instance->database];
}

/*
 * Where a table function looks up a name: in the attached database whose view or trigger calls it.
 * NULL: in all databases.
 */
static inline const char *instance_home(const struct instance *instance)
{
    return instance->database >= DATABASE_ATTACHED ? instance->schema : NULL;
}

/* ---- planning ----------------------------------------------------------------------------- */

enum term_op {
    TERM_EQ, TERM_NE, TERM_LT, TERM_LE, TERM_GT, TERM_GE, TERM_IS, TERM_IS_NOT,
    TERM_IS_NULL, TERM_NOT_NULL,
    TERM_CALL,  /* function(…, column, …). `a MATCH b`, LIKE, GLOB and REGEXP are f(b, a). */
    TERM_COLUMN /* only in an order: the column itself */
};

/*
 * A conjunct of WHERE or ON, or a term of ORDER BY, in which one operand is a column and the others
 * do not depend on this table. A comparison is turned so that the column is on the left, and its
 * value has had the comparison's affinity applied. FROM t(a, b) is a TERM_EQ on each of the first
 * hidden columns.
 *
 * A method that sets `takes_lists` is also offered `column IN (…)`, as a TERM_EQ with `is_list`. If
 * it uses the term without setting `wants_list`, it is scanned once for each value.
 */
struct method_term {
    int column;
    uint8_t op;           /* enum term_op */
    uint8_t collation;    /* of a comparison or order: enum ordered_text, or as in collate.h */
    const char *function; /* TERM_CALL: its name in lower case */
    bool is_user_function; /* TERM_CALL: the program defined it, so its meaning is unknown */
    unsigned position;    /* TERM_CALL: the argument that is the column */
    unsigned arg_count;   /* the other operands */
    /* While planning, each literal and otherwise NULL. During a scan, all of a used term's. */
    const struct value *args[METHOD_TERM_ARGS_MAX];
    /* During `start`: the bound parameter of which args[0] is an unchanged copy, or NULL. */
    const struct value *parameter;
    /* During a scan with `wants_list`, in place of `args`: the distinct values other than NULL. */
    const struct rowset *list;
    bool is_list;
    bool converts_column; /* the comparison applies another affinity to the column than its own */
    bool usable;                 /* false: an operand comes from a table that is joined later */
    bool descending, nulls_last; /* in an order */
    /* Set by the method. */
    bool used;  /* its operands are passed to the scan */
    bool exact; /* and SQL need not check it again */
    bool wants_list; /* with `is_list`: one scan handles all the values */
};

enum path_verdict {
    PATH_NONE,      /* an index cannot help */
    PATH_FOUND,
    PATH_REQUIRED,  /* this index must produce the rows, whatever it costs */
    PATH_IMPOSSIBLE /* the method needs a term that is not usable in this join order */
};

/* A request for the best way to read. The planner makes several, and runs at most one. */
struct method_path {
    struct run *run; /* has no transaction yet */
    const struct source *source; /* of the query */
    struct method_term *terms, *orders;
    unsigned term_count, order_count;
    const bool *needed;  /* by column: the query reads it, if only in a term */
    const bool *carried; /* by column: it is read only for an UPDATE to write it back unchanged */
    bool has_limit;      /* LIMIT applies to these rows, if all terms are exact and all sorted */
    double limit;        /* with `orders`: about how many rows the query returns; 0: all */
    double table_rows;   /* an estimate */
    struct arena *arena; /* the plan's */
    /* Set by the method. */
    uint8_t verdict;     /* enum path_verdict */
    unsigned sorted;     /* rows come in the order of so many leading `orders` */
    double rows;         /* for each scan */
    double cost;         /* reading a row in sequence costs 1, a search 10; without row fetches */
    const void *data;    /* in `arena`; not pointing into the instance, which may be reopened */
    const char *description; /* for EXPLAIN; may be NULL */
    /*
     * The order is approximate: the first scan->limit rows, or all if that is 0, are sorted, but
     * better ones may be missing. The planner takes such a path only under a LIMIT. If rows can be
     * discarded above the scan, it sets `is_resorted`, and they need only come roughly in order.
     * That order may then depend on scan->expected, which is the same for every OFFSET.
     */
    bool is_approximate, is_resorted;
};

/* ---- reading ------------------------------------------------------------------------------ */

/* One run of a path. It and the operands stay valid until the cursor is restarted or closed. */
struct method_scan {
    struct run *run;
    sdb_txn *txn;
    const struct method_path *path;
    const bool *needed; /* by column: the batch has a place for it */
    uint64_t limit;     /* no more rows than this will be read; 0: unknown */
    uint64_t expected;  /* about so many will be read, but perhaps all; 0: unknown */
};

struct method_batch {
    unsigned want;  /* 1 to ROWS: return at most so many */
    unsigned count; /* 0 on entry */
    int64_t *rowids;
    bool needs_rowids;            /* if not, they may be left unset */
    struct value *const *columns; /* by column; NULL: not needed. The keys of an index never are. */
    struct arena *texts;          /* for text and blobs, which must last until the next call */
};

/* A call of one of the method's functions. */
struct method_call {
    const struct call *call; /* the run, and the arena for the result */
    sdb_txn *txn;
    const void *function; /* as find_function returned it */
    int column;           /* the argument that selected the method */
    /* Of that column's row; NULL where an outer join found none, or the table has no rowids. */
    const struct value *rowid;
    const struct value *const *args; /* all of them, in the order of the call */
    unsigned count;
    bool follows_writes; /* it runs between its statement's writes, as in RETURNING */
    void **state; /* for this call site: NULL at first; free_call_state gets it when the run ends */
};

/* ---- writing ------------------------------------------------------------------------------ */

enum change_kind { CHANGE_INSERT, CHANGE_UPDATE, CHANGE_DELETE };

/*
 * A change of one row, in instance->txn. An index gets an update as a delete and an insert, and
 * only if a key changed; `values` are its keys, also for a delete. With DRIFT_KEYS, the entry to
 * delete may have other keys. With DRIFT_FILTER it may be missing, and the rows that WHERE excludes
 * are deleted too, with `is_excluded`; their `values` are NULL if the keys cannot be computed.
 * A table gets all columns as they were given, without affinity, or NULL for a delete; the old row
 * may be gone already. A table engine gets them validated and with affinity, and no new rowid.
 */
struct method_change {
    struct run *run;
    uint8_t kind;     /* enum change_kind */
    uint8_t conflict; /* enum conflict: the OR clause; the method may change it to ABORT */
    bool is_excluded;
    /* A WITHOUT ROWID table has the first column of its primary key in these. */
    struct value old_rowid; /* update and delete */
    struct value rowid;     /* insert and update, as given. If it is NULL, a table chooses one. */
    const struct value *values;
    const struct value *old; /* of a table engine: the columns that were read; may be NULL */
    const bool *assigned; /* by column, whether SET or a virtual table's INSERT names it */
    bool keeps_last_rowid; /* set by the method: this INSERT was a command, and added no row */
    /* A virtual table may replace these with what it stored, for RETURNING. They are `values`. */
    struct value *returned;
    struct arena *returned_texts;
};

/* The rows that an index covers, in rowid order. */
struct method_rows;
/* SDB_END after the last. The keys are valid until the next call. */
SDB_MUST_USE sdb_status sdb__method_rows_next(struct method_rows *rows, int64_t *out_rowid,
                                              const struct value **out_keys);
void sdb__method_rows_rewind(struct method_rows *rows);

/* As SQLite's xBegin to xRollbackTo. Every statement inside a transaction is a savepoint. */
enum txn_event {
    TXN_BEGIN, TXN_SYNC, TXN_COMMIT, TXN_ROLLBACK, TXN_SAVEPOINT, TXN_RELEASE, TXN_ROLLBACK_TO
};

/* ---- the method --------------------------------------------------------------------------- */

/* Only open, close, plan, start, next and close_cursor are required. */
struct method {
    const char *name;
    bool is_index;
    bool is_engine;      /* ENGINE = name; built in only. See sdb__method_declare. */
    bool is_eponymous;   /* FROM name works without CREATE */
    bool is_eponymous_only;
    bool reads_buffer;   /* scans and calls see buffered writes, so SQL does not flush first */
    bool computes_hidden; /* hidden columns are not stored, so UPDATE passes NULL for them */
    bool shares_rows;     /* queries can also read its rows under other names */
    bool calls_through_views; /* a function of a hidden column needs only its value, no rowid */
    bool takes_lists;     /* see struct method_term */
    /* It may need any condition of a query in order to list its rows, and may refuse others. */
    bool is_user_defined;
    bool needs_connection; /* its rows depend on the connection (expr/name_guard.h) */
    bool prepares_sql;     /* a scan may prepare SQL, which can call the program's functions */
    /* It is offered orders in any collation, and those of groups and joins under a LIMIT. */
    bool sorts_like_index;
    bool returns_documents; /* its text is Extended JSON (types/type_document.h) */
    unsigned extra_keyspaces;
    /* If releases without the method could define its tables, which lack those: what to do. */
    const char *upgrade_advice;
    /* Of an index: "name = value", which is stored in a new definition that omits the name. */
    const char *default_option;
    sdb_compression compression; /* of the pages of keyspaces[0] */
    /* Of a table engine with its own operator, which replaces `plan` and the cursor. */
    const struct table_method *table_method;
    /* For typed pipelines (batch/vector_source.h). NULL: they cannot read its tables. */
    const struct vector_source *vectors;
    /* Of an eponymous table whose columns depend on its arguments. NULL: r->p has failed. */
    struct table *(*resolve_call)(struct resolver *r, struct source *source);
    /* Creates a table, filled from an SQLite file's shadow tables (files/convert/conversion.h). */
    sdb_status (*convert)(struct conversion *conversion, const struct source_object *table,
                          const struct method_spec *spec);
    /* Runs a CREATE INDEX without USING that is in a peer's syntax. SDB_END: it is not. */
    sdb_status (*adopt_index)(struct sdb_stmt *stmt, const struct definition *definition);

    /*
     * Checks the arguments, sets `self` and calls sdb__method_declare. `is_new`: this is CREATE,
     * and instance->txn is set. After a failure, `close` is not called.
     */
    sdb_status (*open)(struct instance *instance, bool is_new);
    void (*close)(struct instance *instance);
    /* For columns that follow another table's: must the instance be opened again? May be NULL. */
    bool (*is_outdated)(const struct instance *instance);
    /* For secure delete: opens the model (index/model) of keyspaces[0], if `open` does not. */
    sdb_status (*open_models)(sdb_keyspace *keyspace);
    /* DROP TABLE and ALTER TABLE RENAME TO, for state outside the keyspaces. `close` follows. */
    sdb_status (*drop)(struct instance *instance);
    sdb_status (*rename)(struct instance *instance, const char *name);

    /* About how many rows a table has. It is asked at every planning, so it must be cheap. */
    uint64_t (*estimate)(struct instance *instance);
    /* Estimates of a column over the whole table, valid until the next call. False: unknown. */
    bool (*statistics)(struct instance *instance, int column, struct vector_bounds *out);
    sdb_status (*plan)(struct instance *instance, struct method_path *path);
    /*
     * If the table can be searched by an expression of its columns: the column number, from
     * column_count on, that its terms and orders get. Otherwise it is below ROWID. May be NULL.
     */
    int (*number_expression)(const struct source *source, const struct expr *x);

    /*
     * Begins a scan. *cursor is NULL, or the cursor of the previous scan of this path in this run.
     * If it is not NULL afterwards, close_cursor gets it, also after a failure. A cursor must stay
     * safe if its transaction writes to the instance between two calls of `next`.
     */
    sdb_status (*start)(struct instance *instance, const struct method_scan *scan, void **cursor);
    /* Returns at least one row, or SDB_END. A long search calls run_check() (exec/op.h). */
    sdb_status (*next)(void *cursor, struct method_batch *batch);
    void (*close_cursor)(void *cursor);

    /*
     * Overloads a scalar function whose first argument is one of the columns; for match, like, glob
     * and regexp it is the second. `name` is in lower case. Returns NULL, or an identifier that is
     * static or lies in `arena`. A term that the path does not make exact is also evaluated so.
     */
    const void *(*find_function)(struct instance *instance, const char *name, unsigned count,
                                 int column, struct arena *arena);
    sdb_status (*call)(struct instance *instance, const struct method_call *call,
                       struct value *out);
    void (*free_call_state)(struct instance *instance, void *state);

    /*
     * NULL: the table is read-only. A table method resolves OR REPLACE itself. For any other
     * conflict it returns SDB_CONSTRAINT before it changes anything, and SQL applies the clause.
     */
    sdb_status (*write)(struct instance *instance, struct method_change *change);
    /* Of an index: deletes all entries, as REINDEX needs; loads a new index. Both may be NULL. */
    sdb_status (*clear)(struct instance *instance);
    sdb_status (*build)(struct instance *instance, struct run *run, struct method_rows *rows);
    /*
     * Of a table engine; each may be NULL. The last three run with the keyspace locked.
     *   define       adjusts or refuses a definition, each time that it is parsed
     *   append       inserts validated rows: a vector for each column (dml/bulk_insert.h)
     *   fetch        reads a row as it is now, with its text in `arena`, or returns SDB_NOTFOUND.
     *                Without it the table can have no triggers.
     *   truncate     deletes all rows and counts them. Without it DELETE removes them one by one.
     *   add_column   appends a column, which is column->missing in the existing rows. Without it
     *                ALTER TABLE can only rename the table. The instance is reopened afterwards,
     *                as it is after any other ALTER TABLE.
     *   drop_column  without it DROP COLUMN is refused
     *   has_expiry   whether a table with these options deletes old rows by itself; may be NULL
     */
    void (*define)(struct parse *p, struct table *table);
    sdb_status (*has_expiry)(struct arena *arena, const struct method_spec *spec, bool *out_has);
    sdb_status (*append)(struct instance *instance, const struct vector *columns, unsigned count,
                         int64_t *out_last_rowid);
    sdb_status (*fetch)(struct instance *instance, struct run *run, int64_t rowid,
                        struct arena *arena, struct value *out_row);
    sdb_status (*truncate)(struct instance *instance, struct run *run, uint64_t *out_count);
    sdb_status (*add_column)(struct instance *instance, const struct column *column);
    sdb_status (*drop_column)(struct instance *instance, unsigned column);
    /* PRAGMA integrity_check and sdb check. `rows` is NULL for a table. SDB_CORRUPT says why. */
    sdb_status (*check)(struct instance *instance, struct run *run, struct method_rows *rows);
    /* Updates what an earlier release stored (made_has_old_terms in outdated.h). May be NULL. */
    sdb_status (*migrate)(struct instance *instance, struct run *run);

    /*
     * For a method that buffers writes. These are called only while instance->txn is set.
     *   flush             writes the buffer to the transaction: before a commit, a savepoint, a
     *                     nested statement that writes, a definition, and a read
     *   mark              a statement is about to write, after a storage savepoint. Must be O(1).
     *                     There is at most one mark.
     *   rollback_to_mark  storage is back at that savepoint. The buffer must again hold what it
     *                     held at the mark, even if it was flushed since. The mark ends.
     *   release           the mark ends, and the writes stay
     *   discard           drops the buffer and all that is cached from this transaction: after a
     *                     rollback to a point where it was flushed, and when the transaction has
     *                     ended either way. Storage must not be touched. A mark stays valid.
     */
    sdb_status (*flush)(struct instance *instance);
    void (*mark)(struct instance *instance);
    void (*rollback_to_mark)(struct instance *instance);
    void (*release)(struct instance *instance);
    void (*discard)(struct instance *instance);
    /*
     * Tells a method of the transactions in which it writes. `level` numbers savepoints from 0.
     * Only TXN_BEGIN, TXN_SYNC and TXN_SAVEPOINT may fail. TXN_COMMIT follows the storage commit.
     */
    sdb_status (*on_txn)(struct instance *instance, enum txn_event event, unsigned level);
};

/* ---- services for methods ----------------------------------------------------------------- */

/*
 * During `open`: declares the columns by the text of a CREATE TABLE, which is copied. HIDDEN in a
 * type hides the column. An index need not declare any, and all of its columns are hidden.
 * A built-in method may declare a STRICT table, whose types queries then see. A table engine need
 * not call this. If it does, it declares the defined columns first, and may add hidden ones and a
 * WITHOUT ROWID key. The defined columns get the declared types, and keep their constraints.
 */
SDB_MUST_USE sdb_status sdb__method_declare(struct instance *instance, const char *text);

/*
 * The keys of an index for one row, valid until the next call. SDB_NOTFOUND: there is no such row,
 * or a WHERE that cannot drift excludes it.
 */
SDB_MUST_USE sdb_status sdb__method_read_keys(struct instance *instance, struct run *run,
                                              int64_t rowid, const struct value **out_keys);

/* Whether an index has an entry for the row: SDB_OK or SDB_NOTFOUND. */
typedef sdb_status (*method_entry_fn)(void *context, int64_t rowid);
/*
 * For the check of an index that may drift, has `entry_count` entries, and differs from its rows.
 * Reports drift if entries and rows match one to one, and otherwise damage (SDB_CORRUPT). With
 * DRIFT_FILTER, a row need not have an entry.
 */
SDB_MUST_USE sdb_status sdb__method_judge_index(struct instance *instance, struct run *run,
                                                uint64_t entry_count, method_entry_fn find,
                                                void *context);

/*
 * Queries of other tables. The statement is the caller's, and may be kept until `close`: bind,
 * read, reset and free it with sdb/sql.h. sdb__method_step reads in the transactions of `run`;
 * reset the statement before that run ends. Nesting beyond METHOD_DEPTH_MAX is SDB_LIMIT.
 */
enum { METHOD_DEPTH_MAX = 8 };
SDB_MUST_USE sdb_status sdb__method_prepare(struct instance *instance, const char *text,
                                            sdb_stmt **out);
SDB_MUST_USE sdb_status sdb__method_step(struct run *run, sdb_stmt *stmt);
/* A column of its present row. */
const struct value *sdb__method_column(const sdb_stmt *stmt, unsigned column);

/*
 * Finds and opens another virtual table, or an index with a method, flushed for reading in `run`.
 * sdb__method_unuse gives it back. SDB_NOTFOUND has no message. `schema` may be NULL.
 */
SDB_MUST_USE sdb_status sdb__method_use(struct run *run, const char *schema, const char *name,
                                        struct instance **out);
void sdb__method_unuse(struct instance *instance);

/*
 * Adds a method to a connection. It hides a built-in one of the same name and kind, and replaces
 * one that was added before. `release` is called when nothing needs the method any more, also if
 * this fails.
 */
SDB_MUST_USE sdb_status sdb__method_register(struct sdb_sql *sql, const struct method *method,
                                             void (*release)(const struct method *method));
/* Removes the table method of that name, if one was added. */
void sdb__method_unregister(struct sdb_sql *sql, const char *name);
/* What the instances of a connection share. `done` is called after they have all closed. */
struct method_state_type {
    size_t size;
    void (*done)(void *state);
};
/* NULL if none of this type was added. */
void *sdb__method_state(const struct sdb_sql *sql, const struct method_state_type *type);
/* Returns the new state, zeroed, or NULL. */
void *sdb__method_state_add(struct sdb_sql *sql, const struct method_state_type *type);
/* Closes the instances that no cursor or transaction uses. They are reopened on demand. */
void sdb__methods_close_idle(struct sdb_sql *sql);

#endif
