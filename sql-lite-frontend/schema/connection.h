/* SPDX-License-Identifier: Apache-2.0 */
/* connection.h: the state of a connection: its databases, transactions, settings and limits. */
#ifndef SDB_SQL_SCHEMA_CONNECTION_H
#define SDB_SQL_SCHEMA_CONNECTION_H

#include <sdb/access.h>
#include <sdb/connection.h>
#include <sdb/hook.h>
#include <sdb/txn.h>
#include <stdatomic.h>

#include "engine/batch/memory_pool.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/expr/collate.h"
#include "sql-lite-frontend/expr/optimizations.h"
#include "sql-lite-frontend/schema/read_mark.h"
#include "sql-lite-frontend/schema/schema.h"

/* What all connections to one database handle share. */
struct sql_counters {
    _Atomic unsigned writers;                /* connections that may write */
    _Atomic unsigned committers;             /* those whose commit is not counted yet */
    _Atomic uint64_t plan_hits, plan_misses; /* these and `morsels` are for sdb_stat */
    _Atomic uint64_t morsels;                /* pieces of work offered to other threads */
};

static inline void sql_count(_Atomic uint64_t *counter)
{
    atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
}

/* The connections that may write to it. All other processes and nodes count as one more. */
static inline unsigned database_writers(const struct database *d)
{
    return atomic_load(&d->counters->writers) + sdb__db_has_other_writers(d->db);
}

/* Somebody who is asked what may be done (access.c). */
struct guard {
    sdb_access_fn fn;
    void *context;
    bool is_sqlite; /* set by sdb_sql_on_sqlite_access */
};

/* A keyspace that may belong to nobody once the transaction has ended: it was made or dropped. */
struct loose {
    struct loose *next;
    sdb_keyspace *keyspace;
    int database;
};

/* The sizes of the stacks of foreign key checks (dml/foreign_pending.h). */
struct pending_mark {
    size_t immediate, deferred, keys;
    size_t waived; /* the oldest deferred ones, which are not evaluated */
};

struct pending_checks {
    struct pending_check *immediate, *deferred;
    struct pending_key *keys;
    struct pending_mark size;
    uint64_t generation; /* raised when one of `keys` is freed or gets a new version */
};

struct mark {
    struct mark *next;
    char *name;
    uint64_t savepoints[DATABASES_MOST];
    struct pending_mark pending;
};

#define STATEMENT_MEMORY (UINT64_C(1) << 30) /* bytes, unless somebody says otherwise */

/* Who is told of what (hook.h). */
struct hooks {
    sdb_row_change_fn row;
    int (*commit)(void *context);
    void (*rollback)(void *context);
    void (*omission)(void *context, const char *message);
    void *row_context, *commit_context, *rollback_context, *omission_context;
    sdb_row_update_fn before_row;
    void *before_row_context;
};

/* Statements that were freed, and may be asked for again (plan_cache.c). */
enum { PLANS_SEEN = 512, PLAN_BYTES = 1024 * 1024 };
struct plans {
    struct sdb_cache *cache;     /* NULL: there are none */
    struct plan_template *templates; /* of those that have one, the most recently used first */
    const struct schema *schema; /* theirs; only compared */
    unsigned heads;              /* times that functions were asked what columns they have now */
    uint16_t seen[PLANS_SEEN];   /* marks of texts, in pairs */
};

/* Access methods (method/instance.h). */
struct methods {
    struct registration *registrations;
    struct opened *instances;
    struct method_state *states;
    unsigned generation; /* raised when an instance is retired or closed */
    unsigned writers;    /* instances that have written in the open transaction */
    unsigned statements; /* savepoints of running statements */
    unsigned depth;      /* of methods that run SQL inside each other */
};

/* The databases that a statement uses, with a bit for each place. */
struct database_uses {
    unsigned reads, writes;
};

/* sdb/locking.h */
struct sql_locking {
    bool is_used;
    bool is_exclusive;            /* the locking mode of databases that are attached from now on */
    struct database_uses planned; /* by the statement that is being planned */
    /* Of sdb__sql_set_write_turn (api/front_end.h); may be NULL. */
    sdb_status (*write_turn)(void *context, sdb_db *db, sdb_status (*write)(void *), void *job);
};

/* held_reads.h */
struct held_reads {
    unsigned readers;
    unsigned writable_blobs;   /* among those */
    unsigned databases, stale; /* a bit for each place */
    bool precede_txn;          /* there was a reader when the last transaction began */
    struct read_mark remote;   /* of a query that another connection runs for this one */
};

/* file_access.h */
enum file_access {
    FILES_BY_DEFAULT,
    FILES_GRANTED, /* the program has turned SDB_FEATURE_FILES on, which overrides query_only */
    FILES_CONFINED /* it is off on a read-only connection, which also refuses ATTACH */
};

/* A text dump that is being loaded (legacy/exec/dump_mode.h), until a transaction ends. */
struct dump_state {
    enum { DUMP_NONE, DUMP_POSSIBLE, DUMP_DECLARED } mode;
    bool lacks_exception; /* the running statement has needed one, which was not declared */
    bool names_dialect;   /* it has chosen SQLite's, as dumps of standard databases do */
    bool has_statement;   /* the rows of the running statement may be the dump's */
    uint32_t equal_key;   /* not 0: the entry whose key must hold equal rows for that statement */
    int equal_key_database;
};

/* The settings that can change a query. Readers copy and compare its bytes (reader_profile.h). */
struct sql_pragmas {
    unsigned disabled;              /* a bit for each sdb_feature that is off */
    uint16_t disabled_optimizations; /* enum optimization; this width leaves no padding */
    uint16_t file_access;           /* enum file_access; so does this */
    bool references;                /* foreign_keys */
    bool has_set_references;        /* otherwise `references` follows the dialect */
    bool exact_like;                /* case_sensitive_like */
    bool ignores_checks;            /* ignore_check_constraints */
    bool bears_mistakes;            /* writable_schema: ALTER skips invalid definitions */
    bool recursive_triggers, query_only, count_changes;
};

struct sdb_sql {
    uint64_t version; /* see session_changed; never 0 */
    struct dump_state dump;
    struct hooks hooks;
    struct methods methods;
    struct sql_locking locking;
    struct held_reads held;
    struct database databases[DATABASES_MOST];
    sdb_txn *txns[DATABASES_MOST]; /* that BEGIN began: one of each; NULL: see session_is_open */
    const sdb_allocator *allocator;
    struct spare_blocks spares; /* of sorts and groupings */
    sdb_allocator own_allocator; /* a copy, because the main database can be replaced */
    struct schema *schema;     /* as it was read last; NULL: not yet */
    uint64_t schema_stirred;   /* sdb__schema_stirred when `txns` had this schema; 0: look */
    struct schema *schemas;    /* all that it has read and that are still in use */
    unsigned attached;         /* raised when a database comes or goes: then it is read anew */
    bool serializable;         /* BEGIN has said so of the transaction */
    bool is_explicit;          /* it is not the transaction of a single statement */
    bool txn_by_savepoint;     /* no: SAVEPOINT did, and releasing it commits */
    struct mark *marks;        /* the last first */
    struct loose *loose;
    struct sdb_stmt *stmts;
    struct sdb_blob *blobs;
    struct plans plans;
    struct pending_checks pending;
    struct sequence_counter **counters; /* of the running statement (dml/sequences.c), or NULL */
    int64_t cache_size;        /* as PRAGMA was told; 0: it was not */
    uint64_t mmap_bytes;       /* PRAGMA mmap_size, for databases that are attached later */
    bool cache_spill;          /* changes beyond that go to the file before the commit */
    bool has_quota;            /* one of its databases was given a `pages_most` */
    struct sql_pragmas pragmas;
    bool is_standard;          /* the dialect of the main database in `schema` */
    unsigned settings;         /* raised when a statement has to be planned anew */
    bool defer_references;     /* PRAGMA defer_foreign_keys: until the transaction ends */
    int depth;                 /* of statements that run within others */
    int no_triggers;           /* > 0: what is planned runs none */
    bool has_read_zone;        /* while it is migrating, a function has used the time zone */
    bool is_migrating;         /* outdated data is compared or rebuilt (legacy/api/migrate.h) */
    bool has_outlived_sight;   /* a commit has ended a schema that `has_one_sight` */
    bool is_converting;        /* user-defined collations are only placeholders (files/convert) */
    bool is_judging;           /* sdb__nested_judge plans, with this trigger alone: */
    const struct trigger *judged;
    bool renames_alone;        /* legacy_alter_table: others go on saying a table's old name */
    bool reads_uncommitted;    /* only remembered: no connection sees uncommitted rows */
    sdb_violation violation;   /* of the running or last statement */
    unsigned running_checks;   /* of a database, which skip a CHECK that has side effects */
    uint8_t drift_check;       /* enum drift_check (method/drift.h): what those do about drift */
    unsigned trigger_depth;    /* triggers and foreign keys' actions that run */
    const struct firing *firing; /* the triggers that run, innermost first */
    uint32_t limits[LIMITS];   /* by sdb_limit */
    struct guard guard;        /* fn NULL: there is none */
    const struct table *hidden_work; /* its object, or NULL (exec/use_guard.h) */
    struct watching *watching; /* whoever renames something that triggers may name */
    int64_t changes, total_changes, last_rowid;
    const struct changer *last_changer; /* that has written last in the transaction; NULL: ? */
    uint64_t changer_epoch;    /* see take_turn in dml/change.c */
    struct taken_messages *taken; /* exec/taken_messages.h */
    struct bulk_run *bulk;     /* the running sdb__bulk_insert, or NULL */
    struct own_function *functions; /* func_own.c */
    struct collations collations;
    uint64_t effects;          /* counts what cannot be repeated: impure calls, reads of pipes */
    int running;               /* statements that are within a step */
    uint64_t random;
    sdb_sql_options options;
    size_t wrong_at;
    struct watch watch;
    struct sample *samples;
    struct sdb_ids *ids;       /* NULL: nobody has asked for one yet */
    sdb_warning_fn warn;       /* may be NULL (exec/stmt_warnings.h) */
    void *warn_context;
    struct sdb_stmt *planning; /* the outermost statement that is being planned, or NULL */
    char disabled_optimization_names[OPTIMIZATION_LIST_SIZE]; /* as the pragma returns them */
};

/*
 * Makes every statement check the connection again before its next execution (api/stmt_checks.h).
 * Call it, or one of the next three, after any change to what those checks read.
 */
static inline void session_changed(struct sdb_sql *sql)
{
    sql->version++;
}

/* Every statement is planned again. */
static inline void session_expire_plans(struct sdb_sql *sql)
{
    sql->settings++;
    session_changed(sql);
}

/* The schema is read again, for example because a database has come or gone. */
static inline void session_expire_schema(struct sdb_sql *sql)
{
    sql->attached++;
    session_changed(sql);
}

/* The open transaction may see another schema, so its version is read again. */
static inline void session_doubt_schema(struct sdb_sql *sql)
{
    sql->schema_stirred = 0;
    session_changed(sql);
}

/* A loop over the database slots for code that every statement runs. Most slots are empty. */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): `i` is declared */
#define EACH_DATABASE(i) _Pragma("GCC unroll 12") for (int i = 0; (i) < DATABASES_MOST; (i)++)

/* Whether the main database is the only one that the connection has ever had. */
static inline bool session_has_only_main(const struct sdb_sql *sql)
{
    return sql->attached == 1;
}

/* Has BEGIN begun a transaction that is open still? */
static inline bool session_is_open(const struct sdb_sql *sql)
{
    return sql->txns[DATABASE_MAIN] != NULL;
}

static inline bool session_has(const struct sdb_sql *sql, sdb_feature feature)
{
    return !sql || !(sql->pragmas.disabled & 1u << feature);
}

static inline bool session_optimizes(const struct sdb_sql *sql, unsigned optimization)
{
    return !(sql->pragmas.disabled_optimizations & optimization);
}

/* The threads that help with queries. SDB_END: there are none. */
static inline sdb_status session_scanners(const struct sdb_sql *sql, sdb_workers **out)
{
    return session_optimizes(sql, OPTIMIZE_THREADS)
               ? sdb__db_scanners(sql->databases[DATABASE_MAIN].db, out) : SDB_END;
}

/* The statement that is being planned reads a database. DATABASE_ANY stands for main. */
static inline void session_note_read(struct sdb_sql *sql, int place)
{
    if (sql) sql->locking.planned.reads |= 1u << (place == DATABASE_ANY ? DATABASE_MAIN : place);
}

/* PRAGMA cache_size is told SQLite's pages, or KiB as a number below zero. */
static inline uint64_t cache_size_bytes(int64_t size)
{
    return (uint64_t)(size < 0 ? -size * 1024 : size * 4096);
}

/* Who is asked what a statement may do that is planned now; NULL: nobody. */
static inline const struct guard *session_guard(const struct sdb_sql *sql)
{
    return sql->guard.fn && !sql->depth ? &sql->guard : NULL;
}

/* A trigger or a foreign key's action begins; the caller lowers trigger_depth when it ends. */
static inline sdb_status session_descend(struct sdb_sql *sql)
{
    sdb_status status = limit_judge(sql->limits, SDB_LIMIT_TRIGGER_DEPTH, sql->trigger_depth + 1);

    if (status == SDB_OK) sql->trigger_depth++;
    return status;
}

/*
 * How a transaction that writes is begun. A foreign key is about two rows, of which two
 * transactions may each change one: they have to notice what the other read.
 */
static inline unsigned sdb__session_writing(const struct sdb_sql *sql)
{
    return SDB_TXN_WRITE |
           (sql->pragmas.references || sql->serializable ? SDB_TXN_SERIALIZABLE : 0u);
}

/* ---- a transaction of each database (txns.c) ---------------------------------------------- */

/*
 * Notes what others have committed: before a transaction begins, since they count after their
 * commits. So what data_version tells is never newer than the rows that are read with it.
 */
static inline void database_see(struct database *d)
{
    d->seen_commits = sdb__db_data_version(d->db) - d->own_commits;
}

/* The count of all connections' commits after the last one of another connection that it saw. */
static inline uint64_t database_own_since(const struct database *d)
{
    return d->seen_commits == d->noted_commits ? d->own_since : d->seen_commits + d->own_commits;
}

/* The connection has committed a change to it. */
static inline void database_count(struct database *d)
{
    d->own_since = database_own_since(d);
    d->noted_commits = d->seen_commits;
    sdb__db_raise_data_version(d->db);
    d->own_commits++;
}

/* `flags` as of sdb_txn_begin; who is open for reading only is read. */
SDB_MUST_USE sdb_status sdb__txns_begin(struct sdb_sql *sql, unsigned flags, sdb_txn **txns);
SDB_MUST_USE sdb_status sdb__txns_begin_one(struct sdb_sql *sql, int place, unsigned flags,
                                            sdb_txn **out);
/* SDB_READONLY unless the connection may change it: for what goes past its transaction. */
SDB_MUST_USE sdb_status sdb__database_may_write(const struct database *d);
/* They end in any case, and are NULL then. */
SDB_MUST_USE sdb_status sdb__txns_end(struct sdb_sql *sql, sdb_txn **txns);
void sdb__txns_abort(sdb_txn **txns);
/* Savepoints of all of them. */
SDB_MUST_USE sdb_status sdb__txns_mark(sdb_txn *const *txns, uint64_t *savepoints);
SDB_MUST_USE sdb_status sdb__txns_rollback(sdb_txn *const *txns, const uint64_t *savepoints);
void sdb__txns_release(sdb_txn *const *txns, const uint64_t *savepoints);

/* The transaction may yet take effect, so none of its new keyspaces may be dropped. */
void sdb__txns_keep_loose(struct sdb_sql *sql);

/* ---- its schema and its switches (connection.c) ------------------------------------------- */

/* Has sql->schema be what the transactions see; sdb__session_look: what a statement would. */
SDB_MUST_USE sdb_status sdb__session_schema(struct sdb_sql *sql, sdb_txn *const *txns);
SDB_MUST_USE sdb_status sdb__session_look(struct sdb_sql *sql);
/* Remembers a keyspace that was made, or is dropped, in the transaction. */
SDB_MUST_USE sdb_status sdb__session_loosen(struct sdb_sql *sql, int database,
                                            sdb_keyspace *keyspace);
/* SDB_READONLY while PRAGMA query_only is on. */
SDB_MUST_USE sdb_status sdb__session_may_write(const struct sdb_sql *sql);

/*
 * Reads between these two calls do not tie the open transaction to its snapshots. That is right
 * for the schema and for planning, which are repeated if a new snapshot has another schema.
 */
unsigned sdb__locking_unread(const struct sdb_sql *sql);
void sdb__locking_keep_unread(struct sdb_sql *sql, unsigned unread);

#endif
