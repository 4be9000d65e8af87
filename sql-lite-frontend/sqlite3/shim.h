/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim.h: libsdb-sqlite3, which programs use in the place of libsqlite3.so.0.
 *
 * Idea: SQLite's interface over sdb's public one (sdb/sql.h, sdb/function.h and their like), and
 *   nothing else of it. What differs is hidden here: that a process has one handle of a file, which
 *   its connections share; that writers do not wait for each other; and what errors are called.
 * Invariants: I1 a connection's mutex is held while it works: any thread may use any.
 *   I2 of the connections of a database one writes at a time (shim_txn.c), so that no COMMIT meets
 *   another's change: programs do not expect that.
 * Costs: a lock for each step, and checks only after a change of the connection (enum shim_need);
 *   text is copied once, for its NUL.
 * Absent: writing through a VFS. docs/compatibility.md.
 */
#ifndef SDB_SQLITE3_SHIM_H
#define SDB_SQLITE3_SHIM_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <sdb/connection.h>
#include <sdb/hook.h>
#include <sdb/module.h>

#include "engine/base/list.h"
#include "engine/text/warning_list.h"
#include "index/kv/core/wait_observer.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/sqlite3/abi.h"

#define MEMORY_NAME_PREFIX "memory:"

/* A handle that connections share. */
struct database {
    struct database *next;
    char *name;           /* a real path, or one in memory; NULL: nobody joins it */
    char *temporary;      /* a file that goes with the handle; NULL: none */
    sqlite3_vfs *scratch_vfs; /* that gets a copy of that file at the end; or NULL */
    bool readonly;
    bool is_placeholder;  /* for an encrypted file whose key the connection lacks (shim_key.c) */
    char *lock_reason;    /* why it lacks it; may be NULL */
    bool is_evicted;      /* the placeholder stands for a new file (shim_new_file.c) */
    bool for_readers;     /* read-only although the file may be writable: writers do not join it */
    uint64_t copy_stamp;  /* of the SQLite file of which it is a copy (shim_convert.c); else 0 */
    atomic_bool has_moved; /* it has given up its path, and is read-only since */
    atomic_bool wants_wal; /* a connection has asked for PRAGMA journal_mode = WAL */
    unsigned forks;       /* shim_forks when it was opened: a child process must not close it */
    dev_t device;         /* and which file that was: another may have its name by now */
    ino_t file;
    sdb_db *db;
    sdb_db *_Atomic archiver; /* NULL, `db` or a second handle (bridge_archive.h) */
    uint64_t id;          /* unlike its address, never used again */
    atomic_uint uses;     /* reaches 0 only under the lock of the table of databases */
    pthread_mutex_t mutex; /* of what follows */
    pthread_cond_t freed;
    sqlite3 *writer;      /* NULL: nobody writes */
    uint64_t commits;     /* how often somebody has */
    unsigned committers;  /* concurrent transactions (bridge.h) that are committing */
    const struct database *_Atomic awaited; /* by `writer`, so far in vain; only compared */
};

/* What a connection has of a database that it may write to: its own, or an attached one. */
struct hold {
    struct hold *next;    /* by the addresses of their databases */
    struct database *database;
    bool writes;          /* it is database->writer, which only it changes then */
    bool took;            /* the statement that runs has made it that */
    bool has_changes;     /* a concurrent transaction has written to it */
    bool is_committing;   /* it is one of database->committers */
    bool has_lost_commits; /* and bridge_sync_before_close has said so */
};

/* A copy of a text, with its NUL. */
struct shim_text {
    char *data;
    size_t capacity;
    bool is_borrowed; /* `data` is not from malloc */
};

/* A column of a statement's current row. */
struct shim_column {
    sdb_type type;
    atomic_bool has_text; /* `text` and `size` are of this row, and stay until the next step */
    union {
        int64_t integer;
        double real;
    };
    size_t size;
    struct shim_text text;
};

/* An argument of the call that is at work, or a copy (shim_value.c). */
struct sqlite3_value {
    sdb_call *call; /* NULL: it is a copy */
    unsigned arg;
    sdb_type type;  /* of a copy, as the next three */
    int64_t integer;
    double real;
    size_t size;
    struct shim_text text, wide; /* a copy always has the first; else once they were asked for */
    const sdb_pointer *pointer; /* of a copy, as the next two */
    unsigned char subtype;
    bool is_parameter;
    bool is_unchanged; /* an argument of xUpdate for a column that SET does not name */
    struct sqlite3_value *item; /* of an IN list: the value that was last read; may be NULL */
};

/* The arguments of a call, in the form that SQLite's callbacks take. */
enum { ARGS_ON_STACK = 16, ARG_TEXT_ON_STACK = 112 };
struct shim_args {
    unsigned count;
    sqlite3_value **pointers, *values; /* the arrays below, or allocated */
    sqlite3_value *few_pointers[ARGS_ON_STACK], few_values[ARGS_ON_STACK];
    char few_texts[ARGS_ON_STACK][ARG_TEXT_ON_STACK];
};

struct sqlite3_context {
    sdb_call *call;
    sqlite3 *db;
    void *user_data;
    sdb_status status;
    sqlite3_call_fn function; /* NULL: an aggregate's result, or a column */
};

/* The program's pre-update hook, or a session (ext/shim_preupdate.h). */
struct row_observer {
    struct row_observer *next;
    sdb_row_update_fn fn;
    void *context;
};

struct sqlite3 {
    struct database *database;
    sdb_sql *sql;
    pthread_mutex_t mutex; /* recursive: functions may use their connection */
    atomic_uint forks;     /* shim_forks when `inherited` was last determined */
    bool inherited;        /* unusable: it came through fork() (shim_fork.c) */
    int attach_code;       /* of an ATTACH that could not open its file; else SQLITE_OK */
    int flags;             /* of sqlite3_open_v2: ATTACH opens as the connection was */
    sdb_backend backend;   /* of the files that it opens, unless their URIs choose */
    char *filename;        /* with its options (shim_uri.c); NULL: it has been replaced */
    sdb_encryption_key *key; /* from sqlite3_key; may be NULL */
    struct list_link listing; /* among the connections to files (shim_new_file.c) */
    unsigned listed_in;    /* 1 + shim_forks of the process in whose list it is, or 0 */
    struct attached *attached;
    int code;              /* of the last call, with what is more exact in its upper bytes */
    char message[1000];
    char *long_message;    /* a function's last error, if sdb_errmsg() has only its start */
    struct shim_text wide_message; /* as sqlite3_errmsg16 gave it */
    int wrong_at;
    int system_error;      /* errno, of the last failure that was about a file */
    bool extended, readonly;
    atomic_bool interrupted; /* until a statement starts while no other is active */
    bool loads_extensions, loads_from_sql;
    struct shim_extension *extensions;
    unsigned toggled;      /* options that only the library keeps, and that are not at default */
    struct client_data *client_data; /* ext/shim_client_data.c */
    uint64_t spilled_at_reset; /* for SQLITE_DBSTATUS_TEMPBUF_SPILL */
    void *wal_context;
    bool is_private;       /* shim_open_private has opened it */
    bool closing;          /* it goes with its last statement, blob or backup */
    unsigned blobs, writing_blobs; /* that are open; while one may write, it stays the writer */
    bool may_have_committed; /* meanwhile */
    unsigned backups;      /* that read it */
    bool has_pending_begin;    /* a BEGIN that nothing has needed yet, */
    char *pending_savepoints;  /* and the text of such SAVEPOINTs after it; may be NULL */
    bool is_concurrent;    /* the open transaction takes no write lock (bridge.h) */
    struct hold own, *holds; /* that of `database`; and all */
    int busy_ms;
    int (*busy)(void *, int);
    void *busy_context;
    struct wait_observer on_wait; /* of bridge_on_wait; each call works with a copy */
    struct publication *publication; /* what its readers follow (shim_reader.c), or NULL */
    struct reader_state *reader;     /* NULL unless it is a reader */
    int (*progress)(void *);
    void *progress_context;
    int progress_steps, progress_left; /* instructions between two calls; until the next */
    int (*authorize)(void *, int, const char *, const char *, const char *, const char *);
    void *authorize_context;
    void (*profile)(void *, const char *, sqlite3_uint64);
    void *profile_context;
    void (*updated)(void *, int, const char *, const char *, sqlite3_int64);
    int (*commits)(void *);
    void (*rolled_back)(void *);
    void *updated_context, *commits_context, *rolled_back_context;
    struct row_observer *observers, preupdate_observer;
    void (*preupdate)(void *, sqlite3 *, int, const char *, const char *, sqlite3_int64,
                      sqlite3_int64);
    void *preupdate_context;
    struct preupdate_call *preupdating; /* while that runs */
    sqlite3_vfs *vfs;      /* that it was opened with, and that ATTACH uses */
    void (*needed)(void *, sqlite3 *, int, const char *); /* of a collation that is not there */
    void (*needed16)(void *, sqlite3 *, int, const void *); /* or this one */
    void *needed_context;
    struct shim_collation *collations;
    struct program *functions; /* that the program has defined (shim_function.c) */
    struct shim_module *modules;   /* that the program has registered (shim_module.c) */
    struct fts5_api *fts5;         /* NULL until the program asks for it */
    struct shim_vtab *connecting;  /* the table whose xCreate or xConnect is running */
    unsigned module_calls;         /* nested callbacks of virtual tables that are running */
    int on_conflict;               /* for sqlite3_vtab_on_conflict, during xUpdate */
    sqlite3 *principal;    /* of a private connection: the program's connection that it works for */
    bool internal;         /* the statement being prepared or stepped is the library's own */
    unsigned authorizers;  /* incremented by sqlite3_set_authorizer */
    bool ignored;          /* the authorizer's last answer was SQLITE_IGNORE */
    unsigned steps;        /* that are being done: functions may run statements, too */
    sqlite3_stmt *stepping; /* the innermost of them */
    int instructions, threads; /* SQLITE_LIMIT_VDBE_OP and _WORKER_THREADS: only remembered */
    void (*told)(void *, const char *); /* sqlite3_trace, with told_context */
    void *told_context;
    unsigned trace_mask;
    int (*trace)(unsigned, void *, void *, void *);
    void *trace_context;
    sqlite3_stmt *stmts;
    struct warning_list warnings; /* that a language binding has not taken yet (bridge.h) */
};

/* What a statement does to the transaction, by its first words. */
enum shim_kind {
    KIND_OTHER, KIND_TIMEOUT, KIND_BEGIN, KIND_BEGIN_NOW, KIND_COMMIT, KIND_ROLLBACK,
    KIND_SAVEPOINT, KIND_TO_SAVEPOINT /* RELEASE, ROLLBACK TO */,
    KIND_COPY /* VACUUM INTO, which writes, but waits for no writer */
};

/* The steps that an execution needs, as the last check of the connection has found them. */
enum shim_need {
    SHIM_NEEDS_CALLBACKS = 1 << 0, /* a trace, a profile, a progress handler or collations */
    SHIM_NEEDS_SETUP = 1 << 1,     /* a key, a fresh copy of the file, or leave to run at all */
    SHIM_NEEDS_LOCKS = 1 << 2,     /* shim_txn_before */
    SHIM_NEEDS_WAL_HOOK = 1 << 3
};

struct sqlite3_stmt {
    sqlite3 *db;
    const uint64_t *version; /* the connection's counter of changes (api/front_end.h) */
    uint64_t checked_version; /* its value when `needs` was found; 0: it is found for each run */
    unsigned needs;          /* enum shim_need */
    bool may_hold_locks;     /* shim_txn_after must follow this step */
    sqlite3_stmt *next, *before;
    sdb_stmt *stmt;
    char *text;
    char *original_text;     /* if sqlite3_stmt_explain has replaced `text`; otherwise NULL */
    char *new_key;           /* of PRAGMA rekey; otherwise NULL */
    enum shim_kind kind;
    bool has_row;
    bool internal;           /* from shim_prepare_internal */
    bool is_of_module;       /* prepared in a callback of a virtual table */
    bool stepping;           /* sqlite3_step is running it */
    bool must_clear;         /* sqlite3_clear_bindings takes effect when this execution ends */
    bool ignored;            /* of transaction control: the authorizer answered SQLITE_IGNORE */
    unsigned authorizers;    /* db->authorizers when it was prepared */
    bool is_legacy;          /* from sqlite3_prepare: a step that fails returns SQLITE_ERROR */
    unsigned flags;          /* SQLITE_PREPARE_* */
    bool has_run;            /* since it was reset */
    int runs;
    char (*numbered)[8];     /* by parameter: its name if it is written "?5"; NULL until asked */
    int code;                /* of the last step */
    char *message;           /* the same; sqlite3_reset makes it the connection's again */
    struct shim_owned **bound, *results, *auxdata; /* shim_owned.c */
    uint64_t begun_ns;       /* the run that is to be timed; 0: none */
    struct shim_column *columns;
    atomic_uint row_columns; /* how many of them shim_copy_row has filled; 0 without a row */
    struct shim_text *wides; /* columns in UTF-16, with their names and others (shim_text16.c) */
    sqlite3_value *values;   /* the same as sqlite3_column_value gave them */
    unsigned column_count, wide_count, value_count;
};

/* ---- errors (shim_state.c) ---------------------------------------------------------------- */

/* Has a connection of sdb's ask and tell who asked this one for it. */
void shim_watch(sqlite3 *db, sdb_sql *sql);
/* The sdb_warning_fn of a connection: logs the message, and keeps it for a language binding. */
void shim_warn(void *db, const char *message);
/* Some work was done: calls the handler of `db`, which has one, if that is due. Not 0: stop. */
int shim_progress(void *db);
/* What a call answers, with the sentence for sqlite3_errmsg. */
int shim_note(sqlite3 *db, sdb_status status);
static inline void shim_note_ok(sqlite3 *db)
{
    db->code = SQLITE_OK;
    db->wrong_at = -1;
}
int shim_fail(sqlite3 *db, int code, const char *message);
/* Formats the message as sqlite3_mprintf does. */
int shim_failf(sqlite3 *db, int code, const char *format, ...);
/* A user-defined function failed: shim_note will keep its message unchanged. */
void shim_note_function_error(void);
/* Fails a callback of a virtual table: shim_note will report exactly this code and message. */
sdb_status shim_fail_callback(int code, const char *message);
/* A statement has ended: its callbacks' errors must not be taken for a later one's. */
void shim_forget_callback_errors(void);
/* Copies sdb's message to `to` without its position and hint (shim_message.c). */
void shim_message(const char *message, char *to, size_t size);
/* Skips any number of `view "v": `, `trigger "g": ` and `line 1, column 8: `. */
const char *shim_skip_location(const char *text);
/* Returns the extended result code for the message of an SDB_CONSTRAINT. */
int shim_constraint_code(sdb_violation violation, const char *message);
/* The same for an SDB_INVALID. */
int shim_invalid_code(const char *message);
/* Which resource ran out, if the errno value says so; else NULL. */
const char *shim_exhausted(int error);
/* Gives another connection of sdb's the limits that this one has. */
int shim_pass_limits(sqlite3 *db, sdb_sql *to);
enum { INSTRUCTIONS_MOST = 250000000 };
/* As the program wants it: the lower byte, unless it asked for more. */
int shim_code(const sqlite3 *db);
/* Zeroed memory; NULL: there is none. */
void *shim_new(size_t size);

/* ---- fork() and locking (shim_fork.c) ----------------------------------------------------- */

extern unsigned shim_forks; /* written only by the fork handler, while the child has one thread */
/* Sets db->inherited on the first use after a fork, and makes its mutex usable. */
void shim_adopt(sqlite3 *db);
/* In the fork handler: whether new connections of the child may join a database of the parent. */
bool shim_adopt_database(struct database *d);
/* Records the error for an inherited handle on `db`, and returns SQLITE_MISUSE. */
int shim_fail_inherited(sqlite3 *db);
void shim_init_mutex(sqlite3 *db);
/* These reset their file's global state in the child. */
void shim_databases_after_fork(void);
void shim_process_after_fork(void);
void shim_vfs_after_fork(void);

static inline bool shim_is_inherited(sqlite3 *db)
{
    if (atomic_load(&db->forks) != shim_forks) shim_adopt(db);
    return db->inherited;
}

/* Must a call on `db` return SQLITE_MISUSE? Records the reason if it is inherited. */
static inline bool shim_refuses(sqlite3 *db)
{
    return !db || (shim_is_inherited(db) && shim_fail_inherited(db));
}

static inline bool shim_refuses_stmt(const sqlite3_stmt *stmt)
{
    return !stmt || shim_refuses(stmt->db);
}

static inline void shim_lock(sqlite3 *db)
{
    (void)shim_is_inherited(db);
    (void)pthread_mutex_lock(&db->mutex);
}

static inline void shim_unlock(sqlite3 *db)
{
    (void)pthread_mutex_unlock(&db->mutex);
}

/* Call it under the lock after a change to anything that decides an enum shim_need. */
static inline void shim_changed(const sqlite3 *db)
{
    if (db->sql) ++*sdb__sql_version(db->sql);
}

static inline bool shim_has_pending(const sqlite3 *db)
{
    return db->has_pending_begin || db->pending_savepoints;
}

/* The lock waits between these two calls report to the callback of bridge_on_wait. */
struct wait_scope {
    struct wait_observer observer, *outer;
};

static inline void shim_waits_begin(const sqlite3 *db, struct wait_scope *scope)
{
    scope->observer = (db->principal ? db->principal : db)->on_wait;
    scope->outer = scope->observer.fn ? sdb__wait_observe(&scope->observer) : NULL;
}

static inline void shim_waits_end(const struct wait_scope *scope)
{
    if (scope->observer.fn) (void)sdb__wait_observe(scope->outer);
}

/* ---- the rest ------------------------------------------------------------------------------ */

/*
 * The library's own statements (shim_stmt.c), formatted as by sqlite3_mprintf. The authorizer, the
 * progress handler, tracing and the log do not see them. Their text must qualify every table with
 * its database and must call no function, because the program can shadow or override both.
 */
int shim_prepare_internal(sqlite3 *db, sqlite3_stmt **out, const char *format, ...);
/* Runs one such statement. *out_value (may be NULL) is its first value; 0 if there is no row. */
int shim_run_internal(sqlite3 *db, sqlite3_int64 *out_value, const char *format, ...);
/*
 * Opens a second connection to a database of `db`, with the same limits and busy handler,
 * but no temporary or attached objects, callbacks or functions. Errors are reported on `db`.
 */
int shim_open_private(sqlite3 *db, const char *schema, sqlite3 **out);
/* Defines the functions, or the collations, of `from` on `to`. `from` still owns their contexts. */
int shim_lend_functions(const sqlite3 *from, sqlite3 *to);
int shim_lend_collations(const sqlite3 *from, sqlite3 *to);
/* Lets `to` use the FTS5 tokenizers of two connections, which outlive it (shim_fts5.c). */
int shim_lend_tokenizers(const sqlite3 *first, const sqlite3 *second, sqlite3 *to);
/* Called before a pointer is bound. If it is for fts5(), this sets that function up. */
void shim_expect_pointer(sqlite3 *db, const char *type);
/* Wraps the arguments of `call`. After a failure there are none. Free them in either case. */
sdb_status shim_args_init(struct shim_args *args, sdb_call *call);
void shim_args_done(struct shim_args *args);
/* Calls a scalar function of the program with the arguments of `call`. */
sdb_status shim_call(sdb_call *call, sqlite3 *db, void *user_data, sqlite3_call_fn fn);

/* The program's objects that a statement holds (shim_owned.c). */
void shim_hold_parameter(sqlite3_stmt *stmt, int number, const void *data, sqlite3_free_fn done);
void shim_release_parameter(sqlite3_stmt *stmt, int number); /* needs stmt->bound */
void shim_release_parameters(sqlite3_stmt *stmt);
void shim_release_results(sqlite3_stmt *stmt);

/* Extensions (shim_extension.c, shim_routines.c). */
typedef void (*shim_routine)(void);
extern const shim_routine shim_routines[];
void shim_unload_extensions(sqlite3 *db);

/* Calls the destructors of sqlite3_set_clientdata. */
void shim_free_client_data(sqlite3 *db);
/* Registers the carray() function. */
int shim_add_carray(sqlite3 *db);
/* The flags with which ATTACH or VACUUM INTO opens its file (shim_config.c). */
int shim_attach_flags(const sqlite3 *db);

/* Has the program registered a module of this name? */
bool shim_has_module(sqlite3 *db, const char *name);
/* Disconnects virtual tables before a close, so that they finalize their statements. */
void shim_disconnect_tables(sqlite3 *db);
void shim_free_modules(sqlite3 *db);

/* Has the program defined a function of this name? */
bool shim_has_function(const sqlite3 *db, const char *name);

/* The same for what it does (shim_hook.c). */
void shim_hook(sqlite3 *db, sdb_sql *sql);
/* For the WAL hook: notes the last commits before a statement, or compares them after it. */
void shim_wal_note_commits(const sqlite3 *db, bool is_after);
void shim_wal_call_hook(sqlite3_stmt *stmt);
/* Is there a statement with a row? */
bool shim_is_reading(const sqlite3 *db);
/* Forgets which texts were compared, while nothing is being read (shim_collation.c). */
void shim_collations_forget(sqlite3 *db);
/* Unlocks a connection, and frees it if it is closing and nothing needs it (shim_open.c). */
void shim_let_go(sqlite3 *db);
/*
 * Replaces a database of the connection with the content of a temporary file in sdb's or SQLite's
 * format. On success it owns the path and the file. A failure changes nothing. If `temporary` is
 * NULL, the content is `image`, in sdb's format.
 */
int shim_replace(sqlite3 *db, const char *schema, char *temporary, sdb_slice image, bool readonly);
/* Before a statement, if main is a copy of a SQLite file: opens the file again if it changed. */
int shim_refresh_copy(sqlite3 *db);
/* Main or an attached database; NULL for temp and unknown names. */
struct database *shim_database_named(const sqlite3 *db, const char *schema);
bool shim_has_moved(const struct database *d);
const char *shim_temporary_folder(void);
/* Moves a descriptor off 0, 1 and 2, which the program may use as its standard streams. */
int shim_above_standard(int file);
/* Copies `size` bytes to a new temporary file. The caller unlinks and frees *out_path. */
typedef int (*shim_read_fn)(void *source, void *to, int size, sqlite3_int64 offset);
int shim_write_image(sqlite3 *db, shim_read_fn read_part, void *source, sqlite3_int64 size,
                     char **out_path);
/* Would further text be dropped? */
bool shim_str_is_full(const sqlite3_str *str);

/* Calls what sqlite3_auto_extension was given, up to the first that fails (shim_process.c). */
int shim_start_extensions(sqlite3 *db);
/* Whether a name can be a URI without SQLITE_OPEN_URI: the setting of SQLITE_CONFIG_URI. */
bool shim_takes_uris(void);

/* The absolute path without symbolic links (shim_path.c). Owned: free. NULL: no memory. */
char *shim_resolve_path(const char *path);
/* A name with its options, of a URI from its path on (shim_uri.c). Owned: free. NULL: no memory. */
char *shim_uri_read(const char *at);
/* The same of a path, with the options of another such name; NULL: with none. */
char *shim_uri_name(const char *path, const char *with);
/* What follows the NUL of a text. */
static inline const char *shim_behind(const char *text)
{
    return text + strlen(text) + 1;
}

/* The kind of a statement (shim_txn.c). */
enum shim_kind shim_kind_of(const char *text);
/* The name in a CREATE TABLE, VIEW or TRIGGER as it is written, with any quotes. Else empty. */
sdb_slice shim_created_name(const char *text);
/* The text with the prefix for a mode of sqlite3_stmt_explain. Owned: free. NULL: no memory. */
char *shim_explain_text(const char *text, int mode);
void shim_note_journal_mode(const sqlite3 *db, const char *text);
/* The code for a stale snapshot. Only programs that ask for WAL mode know SQLITE_BUSY_SNAPSHOT. */
int shim_conflict_code(const sqlite3 *db);
/*
 * Before it runs: waits until it may write, begins what BEGIN has put off. *out_done: that was all.
 * Not SQLITE_OK: it fails so.
 */
int shim_txn_before(sqlite3_stmt *stmt, bool *out_done);
/* Whether the open transaction has what the statement needs, and keeps it until it ends. */
bool shim_txn_covers(const sqlite3_stmt *stmt);
/* Passes the busy timeout to the databases, whose other connections may have another one. */
void shim_set_owner_timeout(const sqlite3 *db);
void shim_forget_pending(sqlite3 *db);
/* The same for what is no statement. `schema`: what it writes to; NULL: any. */
int shim_txn_enter(sqlite3 *db, bool writes, const char *schema);
/* The same for reading the main database. */
int shim_txn_read(sqlite3 *db);
/*
 * Before a concurrent transaction commits: waits for the writers of the databases that it changed,
 * and keeps new ones out until shim_txn_after. Those of other processes are kept out by
 * SDB_OPEN_TAKE_TURNS, with which files are opened if shim_takes_turns is set.
 */
int shim_txn_join_committers(sqlite3 *db);
extern bool shim_takes_turns;
write_turn_fn shim_txn_write_turn;
/* A database comes to a connection, before its snapshot; and goes. It need not have come. */
void shim_txn_join(sqlite3 *db, struct hold *hold, struct database *database);
void shim_txn_leave(sqlite3 *db, struct hold *hold);
/* Returns NULL if the connection has no hold on that database. */
struct hold *shim_find_hold(const sqlite3 *db, const sdb_db *handle);
/*
 * Behind each step: others may write if the transaction has ended, or the statement that first
 * wanted to write has not `changed` anything.
 */
void shim_txn_after(sqlite3 *db, bool changed);
/* A number that changes with each commit to the database, by any connection or process. */
uint64_t shim_txn_commits(struct database *d);

/* Binds a text in one of the encodings of UTF-16 (shim_text16.c). */
sdb_status shim_bind_16(sdb_stmt *stmt, unsigned number, const void *text, size_t bytes,
                        int encoding);
/* The same as a function's result. `bytes` is at most INT_MAX. */
void shim_result_16(sqlite3_context *context, const void *text, size_t bytes, int encoding);
/* Copies a text of UTF-8 into one of those encodings, with a NUL. NULL: no memory. */
const void *shim_keep_16(struct shim_text *to, sdb_slice text, int encoding, size_t *out_bytes);
/* Of a value, as text or blob, without a NUL; and its end (shim_value.c). */
sdb_slice shim_value_bytes(sqlite3_value *value);
const sdb_pointer *shim_value_pointer(const sqlite3_value *value);
static inline void shim_value_done(sqlite3_value *value)
{
    if (!value->text.is_borrowed) free(value->text.data);
    if (value->wide.data) free(value->wide.data);
    if (value->item) sqlite3_value_free(value->item);
}
/* These make a value that sqlite3_value_free frees. NULL: no memory. */
sqlite3_value *shim_value_of_integer(int64_t integer);
sqlite3_value *shim_value_of_real(double real);
sqlite3_value *shim_value_of_bytes(sdb_type type, sdb_slice bytes);
/* Copies a new row's numbers and short texts, which are then read without the lock. */
void shim_copy_row(sqlite3_stmt *stmt);
/* Copies a text into one that grows; NULL: no memory. */
const char *shim_keep(struct shim_text *to, const void *data, size_t size);
static inline int shim_type(sdb_type type)
{
    return type == SDB_NULL ? SQLITE_NULL : (int)type;
}
/* Tells who gave memory that it is not needed any more. */
static inline void shim_done(sqlite3_free_fn done, const void *memory)
{
    if (memory && done != SQLITE_STATIC && done != SQLITE_TRANSIENT) done((void *)memory);
}

#endif
