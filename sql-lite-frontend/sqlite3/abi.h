/* SPDX-License-Identifier: Apache-2.0 */
/*
 * abi.h: what libsdb-sqlite3 has of SQLite's interface in C (sqlite.org/c3ref): names, shapes and
 * numbers that programs were compiled with. They never change.
 */
#ifndef SDB_SQLITE3_ABI_H
#define SDB_SQLITE3_ABI_H

#include <stdarg.h>

#define ABI __attribute__((visibility("default")))

typedef struct sqlite3 sqlite3;
typedef struct sqlite3_stmt sqlite3_stmt;
typedef struct sqlite3_value sqlite3_value;
typedef struct sqlite3_context sqlite3_context;
typedef struct sqlite3_blob sqlite3_blob;
typedef struct sqlite3_backup sqlite3_backup;
typedef struct sqlite3_mutex sqlite3_mutex;
typedef struct sqlite3_str sqlite3_str;
typedef long long sqlite3_int64;
typedef unsigned long long sqlite3_uint64;
typedef void (*sqlite3_free_fn)(void *);
typedef void (*sqlite3_call_fn)(sqlite3_context *, int, sqlite3_value **);
typedef void (*sqlite3_outcome_fn)(sqlite3_context *);
typedef int (*sqlite3_row_fn)(void *, int, char **, char **);

#define SQLITE_STATIC ((sqlite3_free_fn)0)
#define SQLITE_TRANSIENT ((sqlite3_free_fn)-1) /* NOLINT(performance-no-int-to-ptr): a marker */

enum {
    SQLITE_OK, SQLITE_ERROR, SQLITE_INTERNAL, SQLITE_PERM, SQLITE_ABORT, SQLITE_BUSY, SQLITE_LOCKED,
    SQLITE_NOMEM, SQLITE_READONLY, SQLITE_INTERRUPT, SQLITE_IOERR, SQLITE_CORRUPT, SQLITE_NOTFOUND,
    SQLITE_FULL, SQLITE_CANTOPEN, SQLITE_PROTOCOL, SQLITE_EMPTY, SQLITE_SCHEMA, SQLITE_TOOBIG,
    SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_MISUSE, SQLITE_NOLFS, SQLITE_AUTH, SQLITE_FORMAT,
    SQLITE_RANGE, SQLITE_NOTADB, SQLITE_NOTICE, SQLITE_WARNING,
    SQLITE_ROW = 100, SQLITE_DONE,
    SQLITE_CONSTRAINT_CHECK = SQLITE_CONSTRAINT | 1 << 8,
    SQLITE_CONSTRAINT_COMMITHOOK = SQLITE_CONSTRAINT | 2 << 8,
    SQLITE_CONSTRAINT_FOREIGNKEY = SQLITE_CONSTRAINT | 3 << 8,
    SQLITE_CONSTRAINT_NOTNULL = SQLITE_CONSTRAINT | 5 << 8,
    SQLITE_CONSTRAINT_PRIMARYKEY = SQLITE_CONSTRAINT | 6 << 8,
    SQLITE_CONSTRAINT_TRIGGER = SQLITE_CONSTRAINT | 7 << 8,
    SQLITE_CONSTRAINT_UNIQUE = SQLITE_CONSTRAINT | 8 << 8,
    SQLITE_CONSTRAINT_ROWID = SQLITE_CONSTRAINT | 10 << 8,
    SQLITE_CONSTRAINT_PINNED = SQLITE_CONSTRAINT | 11 << 8,
    SQLITE_CONSTRAINT_DATATYPE = SQLITE_CONSTRAINT | 12 << 8,
    SQLITE_ERROR_MISSING_COLLSEQ = SQLITE_ERROR | 1 << 8,
    SQLITE_ABORT_ROLLBACK = SQLITE_ABORT | 2 << 8,
    SQLITE_CANTOPEN_SYMLINK = SQLITE_CANTOPEN | 6 << 8,
    SQLITE_READONLY_DBMOVED = SQLITE_READONLY | 4 << 8,
    SQLITE_BUSY_SNAPSHOT = SQLITE_BUSY | 2 << 8,
    SQLITE_IOERR_DELETE = SQLITE_IOERR | 10 << 8,
    SQLITE_IOERR_DELETE_NOENT = SQLITE_IOERR | 23 << 8
};

enum { SQLITE_INTEGER = 1, SQLITE_FLOAT, SQLITE_TEXT, SQLITE_BLOB, SQLITE_NULL };

enum {
    SQLITE_OPEN_READONLY = 1, SQLITE_OPEN_READWRITE = 2, SQLITE_OPEN_CREATE = 4,
    SQLITE_OPEN_URI = 0x40, SQLITE_OPEN_MEMORY = 0x80, SQLITE_OPEN_SHAREDCACHE = 0x20000,
    SQLITE_OPEN_PRIVATECACHE = 0x40000, SQLITE_OPEN_NOFOLLOW = 0x1000000,
    SQLITE_OPEN_EXRESCODE = 0x2000000
};

enum { SQLITE_TRACE_STMT = 1, SQLITE_TRACE_PROFILE = 2, SQLITE_TRACE_ROW = 4,
       SQLITE_TRACE_CLOSE = 8 };

enum { SQLITE_UTF8 = 1, SQLITE_UTF16LE, SQLITE_UTF16BE, SQLITE_UTF16, SQLITE_UTF16_ALIGNED = 8 };
enum { SQLITE_CONFIG_LOG = 16 };
enum { SQLITE_DETERMINISTIC = 0x800, SQLITE_DIRECTONLY = 0x80000, SQLITE_INNOCUOUS = 0x200000 };
enum { SQLITE_PREPARE_NO_VTAB = 4, SQLITE_PREPARE_DONT_LOG = 0x10, SQLITE_PREPARE_FROM_DDL = 0x20 };
enum { SQLITE_COPY, SQLITE_XFER, SQLITE_FINISH };
enum { SQLITE_CHECKPOINT_NOOP = -1, SQLITE_CHECKPOINT_PASSIVE = 0, SQLITE_CHECKPOINT_TRUNCATE = 3 };
enum { SQLITE_MUTEX_FAST, SQLITE_MUTEX_RECURSIVE, SQLITE_MUTEX_STATIC_MAIN };
enum { SQLITE_SERIALIZE_NOCOPY = 1, SQLITE_DESERIALIZE_FREEONCLOSE = 1,
       SQLITE_DESERIALIZE_READONLY = 4 };

/* ---- connections (shim_open.c, shim_state.c, shim_uri.c) ---------------------------------- */

ABI int sqlite3_open(const char *name, sqlite3 **out);
ABI int sqlite3_open_v2(const char *name, sqlite3 **out, int flags, const char *vfs);
ABI int sqlite3_close(sqlite3 *db);
ABI int sqlite3_close_v2(sqlite3 *db);

ABI int sqlite3_errcode(sqlite3 *db);
ABI int sqlite3_extended_errcode(sqlite3 *db);
ABI const char *sqlite3_errmsg(sqlite3 *db);
ABI const char *sqlite3_errstr(int code);
ABI int sqlite3_error_offset(sqlite3 *db);
ABI int sqlite3_set_errmsg(sqlite3 *db, int code, const char *message);
ABI int sqlite3_system_errno(sqlite3 *db);
ABI int sqlite3_extended_result_codes(sqlite3 *db, int on);
ABI int sqlite3_busy_timeout(sqlite3 *db, int ms);
ABI int sqlite3_setlk_timeout(sqlite3 *db, int ms, int flags);
ABI int sqlite3_busy_handler(sqlite3 *db, int (*fn)(void *, int), void *context);
ABI int sqlite3_changes(sqlite3 *db);
ABI sqlite3_int64 sqlite3_changes64(sqlite3 *db);
ABI int sqlite3_total_changes(sqlite3 *db);
ABI sqlite3_int64 sqlite3_total_changes64(sqlite3 *db);
ABI sqlite3_int64 sqlite3_last_insert_rowid(sqlite3 *db);
ABI void sqlite3_set_last_insert_rowid(sqlite3 *db, sqlite3_int64 number);
ABI int sqlite3_get_autocommit(sqlite3 *db);
ABI void sqlite3_interrupt(sqlite3 *db);
ABI int sqlite3_is_interrupted(sqlite3 *db);
ABI void *sqlite3_get_clientdata(sqlite3 *db, const char *name);
ABI int sqlite3_set_clientdata(sqlite3 *db, const char *name, void *data, sqlite3_free_fn done);
ABI int sqlite3_limit(sqlite3 *db, int which, int value);
ABI void sqlite3_progress_handler(sqlite3 *db, int steps, int (*fn)(void *), void *context);
ABI int sqlite3_set_authorizer(sqlite3 *db,
                               int (*fn)(void *, int, const char *, const char *, const char *,
                                         const char *),
                               void *context);
ABI int sqlite3_trace_v2(sqlite3 *db, unsigned mask, int (*fn)(unsigned, void *, void *, void *),
                         void *context);
ABI void *sqlite3_profile(sqlite3 *db, void (*fn)(void *, const char *, sqlite3_uint64),
                          void *context);
ABI void *sqlite3_update_hook(sqlite3 *db,
                              void (*fn)(void *, int, const char *, const char *, sqlite3_int64),
                              void *context);
ABI void *sqlite3_commit_hook(sqlite3 *db, int (*fn)(void *), void *context);
ABI void *sqlite3_rollback_hook(sqlite3 *db, void (*fn)(void *), void *context);
ABI int sqlite3_collation_needed(sqlite3 *db, void *context,
                                 void (*fn)(void *, sqlite3 *, int, const char *));
ABI int sqlite3_txn_state(sqlite3 *db, const char *schema);
ABI int sqlite3_table_column_metadata(sqlite3 *db, const char *schema, const char *table,
                                      const char *column, const char **type,
                                      const char **collation, int *not_null, int *key,
                                      int *counts);
ABI int sqlite3_load_extension(sqlite3 *db, const char *file, const char *entry, char **error);
ABI const char *sqlite3_db_filename(sqlite3 *db, const char *schema);
ABI const char *sqlite3_db_name(sqlite3 *db, int number);
ABI const char *sqlite3_uri_key(const char *name, int number);
ABI const char *sqlite3_uri_parameter(const char *name, const char *key);
ABI int sqlite3_uri_boolean(const char *name, const char *key, int otherwise);
ABI sqlite3_int64 sqlite3_uri_int64(const char *name, const char *key, sqlite3_int64 otherwise);
ABI int sqlite3_db_readonly(sqlite3 *db, const char *schema);
ABI int sqlite3_enable_load_extension(sqlite3 *db, int on);
ABI int sqlite3_enable_shared_cache(int on);
ABI int sqlite3_db_release_memory(sqlite3 *db);
ABI int sqlite3_db_config(sqlite3 *db, int what, ...);
ABI int sqlite3_db_status(sqlite3 *db, int what, int *now, int *most, int reset);
ABI int sqlite3_db_status64(sqlite3 *db, int what, sqlite3_int64 *now, sqlite3_int64 *most,
                            int reset);
ABI int sqlite3_file_control(sqlite3 *db, const char *schema, int what, void *argument);
ABI void *sqlite3_trace(sqlite3 *db, void (*fn)(void *, const char *), void *context);
ABI int sqlite3_wal_checkpoint(sqlite3 *db, const char *schema);
ABI int sqlite3_wal_checkpoint_v2(sqlite3 *db, const char *schema, int mode, int *out_frames,
                                  int *out_written);
ABI void *sqlite3_wal_hook(sqlite3 *db, int (*fn)(void *, sqlite3 *, const char *, int),
                           void *context);
ABI int sqlite3_wal_autocheckpoint(sqlite3 *db, int frames);
ABI int sqlite3_db_cacheflush(sqlite3 *db);
ABI int sqlite3_autovacuum_pages(sqlite3 *db,
                                 unsigned (*fn)(void *, const char *, unsigned, unsigned, unsigned),
                                 void *context, sqlite3_free_fn done);
ABI int sqlite3_unlock_notify(sqlite3 *db, void (*fn)(void **, int), void *context);

/* ---- statements (shim_stmt.c, shim_bind.c) ------------------------------------------------ */

ABI int sqlite3_prepare(sqlite3 *db, const char *text, int size, sqlite3_stmt **out,
                        const char **tail);
ABI int sqlite3_prepare_v2(sqlite3 *db, const char *text, int size, sqlite3_stmt **out,
                           const char **tail);
ABI int sqlite3_prepare_v3(sqlite3 *db, const char *text, int size, unsigned flags,
                           sqlite3_stmt **out, const char **tail);
ABI int sqlite3_step(sqlite3_stmt *stmt);
ABI int sqlite3_reset(sqlite3_stmt *stmt);
ABI int sqlite3_finalize(sqlite3_stmt *stmt);
ABI int sqlite3_exec(sqlite3 *db, const char *text, sqlite3_row_fn fn, void *context, char **error);
ABI int sqlite3_get_table(sqlite3 *db, const char *text, char ***out_cells, int *out_rows,
                          int *out_columns, char **error);
ABI void sqlite3_free_table(char **cells);
ABI sqlite3 *sqlite3_db_handle(sqlite3_stmt *stmt);
ABI sqlite3_stmt *sqlite3_next_stmt(sqlite3 *db, sqlite3_stmt *stmt);
ABI const char *sqlite3_sql(sqlite3_stmt *stmt);
ABI char *sqlite3_expanded_sql(sqlite3_stmt *stmt);
ABI int sqlite3_stmt_readonly(sqlite3_stmt *stmt);
ABI int sqlite3_stmt_busy(sqlite3_stmt *stmt);
ABI int sqlite3_stmt_isexplain(sqlite3_stmt *stmt);
ABI int sqlite3_stmt_explain(sqlite3_stmt *stmt, int mode);
ABI int sqlite3_expired(sqlite3_stmt *stmt);

ABI int sqlite3_bind_blob(sqlite3_stmt *stmt, int number, const void *data, int size,
                          sqlite3_free_fn done);
ABI int sqlite3_bind_blob64(sqlite3_stmt *stmt, int number, const void *data, sqlite3_uint64 size,
                            sqlite3_free_fn done);
ABI int sqlite3_bind_double(sqlite3_stmt *stmt, int number, double value);
ABI int sqlite3_bind_int(sqlite3_stmt *stmt, int number, int value);
ABI int sqlite3_bind_int64(sqlite3_stmt *stmt, int number, sqlite3_int64 value);
ABI int sqlite3_bind_null(sqlite3_stmt *stmt, int number);
ABI int sqlite3_bind_text(sqlite3_stmt *stmt, int number, const char *text, int size,
                          sqlite3_free_fn done);
ABI int sqlite3_bind_text64(sqlite3_stmt *stmt, int number, const char *text, sqlite3_uint64 size,
                            sqlite3_free_fn done, unsigned char encoding);
ABI int sqlite3_bind_zeroblob(sqlite3_stmt *stmt, int number, int size);
ABI int sqlite3_bind_zeroblob64(sqlite3_stmt *stmt, int number, sqlite3_uint64 size);
ABI int sqlite3_bind_value(sqlite3_stmt *stmt, int number, const sqlite3_value *value);
ABI int sqlite3_bind_pointer(sqlite3_stmt *stmt, int number, void *object, const char *type,
                             sqlite3_free_fn done);
ABI int sqlite3_bind_parameter_count(sqlite3_stmt *stmt);
ABI int sqlite3_bind_parameter_index(sqlite3_stmt *stmt, const char *name);
ABI const char *sqlite3_bind_parameter_name(sqlite3_stmt *stmt, int number);
ABI int sqlite3_clear_bindings(sqlite3_stmt *stmt);

ABI int sqlite3_column_count(sqlite3_stmt *stmt);
ABI int sqlite3_data_count(sqlite3_stmt *stmt);
ABI const char *sqlite3_column_name(sqlite3_stmt *stmt, int column);
ABI const char *sqlite3_column_decltype(sqlite3_stmt *stmt, int column);
ABI int sqlite3_column_type(sqlite3_stmt *stmt, int column);
ABI int sqlite3_column_int(sqlite3_stmt *stmt, int column);
ABI sqlite3_int64 sqlite3_column_int64(sqlite3_stmt *stmt, int column);
ABI double sqlite3_column_double(sqlite3_stmt *stmt, int column);
ABI const unsigned char *sqlite3_column_text(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_column_blob(sqlite3_stmt *stmt, int column);
ABI int sqlite3_column_bytes(sqlite3_stmt *stmt, int column);
ABI sqlite3_value *sqlite3_column_value(sqlite3_stmt *stmt, int column);

ABI const char *sqlite3_column_database_name(sqlite3_stmt *stmt, int column);
ABI const char *sqlite3_column_table_name(sqlite3_stmt *stmt, int column);
ABI const char *sqlite3_column_origin_name(sqlite3_stmt *stmt, int column);
ABI int sqlite3_stmt_status(sqlite3_stmt *stmt, int what, int reset);

/* ---- in UTF-16 (shim_text16.c) ------------------------------------------------------------ */

ABI int sqlite3_open16(const void *name, sqlite3 **out);
ABI const void *sqlite3_errmsg16(sqlite3 *db);
ABI int sqlite3_prepare16_v2(sqlite3 *db, const void *text, int bytes, sqlite3_stmt **out,
                             const void **tail);
ABI int sqlite3_prepare16(sqlite3 *db, const void *text, int bytes, sqlite3_stmt **out,
                          const void **tail);
ABI int sqlite3_prepare16_v3(sqlite3 *db, const void *text, int bytes, unsigned flags,
                             sqlite3_stmt **out, const void **tail);
ABI int sqlite3_complete16(const void *text);
ABI int sqlite3_bind_text16(sqlite3_stmt *stmt, int number, const void *text, int bytes,
                            sqlite3_free_fn done);
ABI const void *sqlite3_column_text16(sqlite3_stmt *stmt, int column);
ABI int sqlite3_column_bytes16(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_column_name16(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_column_decltype16(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_column_table_name16(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_column_database_name16(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_column_origin_name16(sqlite3_stmt *stmt, int column);
ABI const void *sqlite3_value_text16(sqlite3_value *value);
ABI const void *sqlite3_value_text16le(sqlite3_value *value);
ABI const void *sqlite3_value_text16be(sqlite3_value *value);
ABI int sqlite3_value_bytes16(sqlite3_value *value);
ABI void sqlite3_result_text16(sqlite3_context *context, const void *text, int bytes,
                               sqlite3_free_fn done);
ABI void sqlite3_result_text16le(sqlite3_context *context, const void *text, int bytes,
                                 sqlite3_free_fn done);
ABI void sqlite3_result_text16be(sqlite3_context *context, const void *text, int bytes,
                                 sqlite3_free_fn done);
ABI void sqlite3_result_error16(sqlite3_context *context, const void *text, int bytes);
ABI int sqlite3_create_function16(sqlite3 *db, const void *name, int args, int flags, void *context,
                                  sqlite3_call_fn each, sqlite3_call_fn step,
                                  sqlite3_outcome_fn finish);
ABI int sqlite3_create_collation16(sqlite3 *db, const void *name, int encoding, void *context,
                                   int (*compare)(void *, int, const void *, int, const void *));
ABI int sqlite3_collation_needed16(sqlite3 *db, void *context,
                                   void (*fn)(void *, sqlite3 *, int, const void *));

/* ---- functions (shim_function.c, shim_value.c) ----------------------------------------------- */

ABI int sqlite3_create_function(sqlite3 *db, const char *name, int args, int flags, void *context,
                                sqlite3_call_fn each, sqlite3_call_fn step,
                                sqlite3_outcome_fn finish);
ABI int sqlite3_create_function_v2(sqlite3 *db, const char *name, int args, int flags,
                                   void *context, sqlite3_call_fn each, sqlite3_call_fn step,
                                   sqlite3_outcome_fn finish, sqlite3_free_fn done);
ABI int sqlite3_create_window_function(sqlite3 *db, const char *name, int args, int flags,
                                       void *context, sqlite3_call_fn step,
                                       sqlite3_outcome_fn finish, sqlite3_outcome_fn value,
                                       sqlite3_call_fn inverse, sqlite3_free_fn done);
ABI int sqlite3_create_collation(sqlite3 *db, const char *name, int encoding, void *context,
                                 int (*compare)(void *, int, const void *, int, const void *));
ABI int sqlite3_create_collation_v2(sqlite3 *db, const char *name, int encoding, void *context,
                                    int (*compare)(void *, int, const void *, int, const void *),
                                    sqlite3_free_fn done);

ABI void *sqlite3_user_data(sqlite3_context *context);
ABI sqlite3 *sqlite3_context_db_handle(sqlite3_context *context);
ABI void *sqlite3_aggregate_context(sqlite3_context *context, int size);
ABI void *sqlite3_get_auxdata(sqlite3_context *context, int arg);
ABI void sqlite3_set_auxdata(sqlite3_context *context, int arg, void *data, sqlite3_free_fn done);

ABI int sqlite3_value_type(sqlite3_value *value);
ABI int sqlite3_value_int(sqlite3_value *value);
ABI sqlite3_int64 sqlite3_value_int64(sqlite3_value *value);
ABI double sqlite3_value_double(sqlite3_value *value);
ABI const unsigned char *sqlite3_value_text(sqlite3_value *value);
ABI const void *sqlite3_value_blob(sqlite3_value *value);
ABI int sqlite3_value_bytes(sqlite3_value *value);
ABI int sqlite3_value_numeric_type(sqlite3_value *value);
ABI int sqlite3_value_encoding(sqlite3_value *value);
ABI void *sqlite3_value_pointer(sqlite3_value *value, const char *type);
ABI unsigned sqlite3_value_subtype(sqlite3_value *value);
ABI int sqlite3_value_frombind(sqlite3_value *value);
ABI sqlite3_value *sqlite3_value_dup(const sqlite3_value *value);
ABI void sqlite3_value_free(sqlite3_value *value);

ABI void sqlite3_result_null(sqlite3_context *context);
ABI void sqlite3_result_int(sqlite3_context *context, int value);
ABI void sqlite3_result_int64(sqlite3_context *context, sqlite3_int64 value);
ABI void sqlite3_result_double(sqlite3_context *context, double value);
ABI void sqlite3_result_text(sqlite3_context *context, const char *text, int size,
                             sqlite3_free_fn done);
ABI void sqlite3_result_blob(sqlite3_context *context, const void *data, int size,
                             sqlite3_free_fn done);
ABI void sqlite3_result_text64(sqlite3_context *context, const char *text, sqlite3_uint64 size,
                               sqlite3_free_fn done, unsigned char encoding);
ABI void sqlite3_result_blob64(sqlite3_context *context, const void *data, sqlite3_uint64 size,
                               sqlite3_free_fn done);
ABI void sqlite3_result_zeroblob(sqlite3_context *context, int size);
ABI int sqlite3_result_zeroblob64(sqlite3_context *context, sqlite3_uint64 size);
ABI void sqlite3_result_value(sqlite3_context *context, sqlite3_value *value);
ABI void sqlite3_result_str(sqlite3_context *context, sqlite3_str *str, int ownership);
ABI void sqlite3_result_pointer(sqlite3_context *context, void *object, const char *type,
                                sqlite3_free_fn done);
ABI void sqlite3_result_subtype(sqlite3_context *context, unsigned subtype);
ABI void sqlite3_result_error(sqlite3_context *context, const char *text, int size);
ABI void sqlite3_result_error_code(sqlite3_context *context, int code);
ABI void sqlite3_result_error_nomem(sqlite3_context *context);
ABI void sqlite3_result_error_toobig(sqlite3_context *context);

/* ---- parts and copies (shim_blob.c, shim_copy.c) ------------------------------------------ */

ABI int sqlite3_blob_open(sqlite3 *db, const char *schema, const char *table, const char *column,
                          sqlite3_int64 row, int writes, sqlite3_blob **out);
ABI int sqlite3_blob_reopen(sqlite3_blob *blob, sqlite3_int64 row);
ABI int sqlite3_blob_close(sqlite3_blob *blob);
ABI int sqlite3_blob_bytes(sqlite3_blob *blob);
ABI int sqlite3_blob_read(sqlite3_blob *blob, void *to, int size, int offset);
ABI int sqlite3_blob_write(sqlite3_blob *blob, const void *from, int size, int offset);

ABI sqlite3_backup *sqlite3_backup_init(sqlite3 *to, const char *to_schema, sqlite3 *from,
                                        const char *from_schema);
ABI int sqlite3_backup_step(sqlite3_backup *backup, int pages);
ABI int sqlite3_backup_finish(sqlite3_backup *backup);
ABI int sqlite3_backup_remaining(sqlite3_backup *backup);
ABI int sqlite3_backup_pagecount(sqlite3_backup *backup);
ABI unsigned char *sqlite3_serialize(sqlite3 *db, const char *schema, sqlite3_int64 *out_size,
                                     unsigned flags);
ABI int sqlite3_deserialize(sqlite3 *db, const char *schema, unsigned char *data,
                            sqlite3_int64 size, sqlite3_int64 capacity, unsigned flags);

/* ---- memory, text, the library (shim_text.c, shim_library.c) ------------------------------ */

ABI void *sqlite3_malloc(int size);
ABI void *sqlite3_malloc64(sqlite3_uint64 size);
ABI void *sqlite3_realloc(void *memory, int size);
ABI void *sqlite3_realloc64(void *memory, sqlite3_uint64 size);
ABI void sqlite3_free(void *memory);
ABI sqlite3_uint64 sqlite3_msize(void *memory);
ABI char *sqlite3_mprintf(const char *format, ...);
ABI char *sqlite3_vmprintf(const char *format, va_list list);
ABI char *sqlite3_snprintf(int size, char *to, const char *format, ...);
ABI char *sqlite3_vsnprintf(int size, char *to, const char *format, va_list list);
ABI int sqlite3_stricmp(const char *a, const char *b);
ABI int sqlite3_strnicmp(const char *a, const char *b, int size);
ABI int sqlite3_strlike(const char *pattern, const char *text, unsigned escape);
ABI int sqlite3_strglob(const char *pattern, const char *text);
ABI int sqlite3_complete(const char *text);
ABI sqlite3_int64 sqlite3_incomplete(const char *text);
ABI void sqlite3_randomness(int size, void *to);
/* SQLCipher's */
ABI int sqlite3_key(sqlite3 *db, const void *key, int size);
ABI int sqlite3_key_v2(sqlite3 *db, const char *schema, const void *key, int size);
ABI int sqlite3_rekey(sqlite3 *db, const void *key, int size);
ABI int sqlite3_rekey_v2(sqlite3 *db, const char *schema, const void *key, int size);

ABI int sqlite3_keyword_count(void);
ABI int sqlite3_keyword_name(int number, const char **out_name, int *out_size);
ABI int sqlite3_keyword_check(const char *word, int size);

ABI sqlite3_str *sqlite3_str_new(sqlite3 *db);
ABI char *sqlite3_str_finish(sqlite3_str *str);
ABI void sqlite3_str_free(sqlite3_str *str);
ABI void sqlite3_str_append(sqlite3_str *str, const char *text, int size);
ABI void sqlite3_str_appendall(sqlite3_str *str, const char *text);
ABI void sqlite3_str_appendchar(sqlite3_str *str, int count, char c);
ABI void sqlite3_str_appendf(sqlite3_str *str, const char *format, ...);
ABI void sqlite3_str_vappendf(sqlite3_str *str, const char *format, va_list list);
ABI void sqlite3_str_reset(sqlite3_str *str);
ABI void sqlite3_str_truncate(sqlite3_str *str, int size);
ABI int sqlite3_str_errcode(sqlite3_str *str);
ABI int sqlite3_str_length(sqlite3_str *str);
ABI char *sqlite3_str_value(sqlite3_str *str);

ABI sqlite3_mutex *sqlite3_mutex_alloc(int kind);
ABI void sqlite3_mutex_free(sqlite3_mutex *mutex);
ABI void sqlite3_mutex_enter(sqlite3_mutex *mutex);
ABI int sqlite3_mutex_try(sqlite3_mutex *mutex);
ABI void sqlite3_mutex_leave(sqlite3_mutex *mutex);
ABI sqlite3_mutex *sqlite3_db_mutex(sqlite3 *db);

extern ABI const char sqlite3_version[];
extern ABI char *sqlite3_temp_directory, *sqlite3_data_directory;
ABI const char *sqlite3_libversion(void);
ABI int sqlite3_libversion_number(void);
ABI const char *sqlite3_sourceid(void);
ABI int sqlite3_threadsafe(void);
ABI int sqlite3_initialize(void);
ABI int sqlite3_shutdown(void);
ABI int sqlite3_os_init(void);
ABI int sqlite3_os_end(void);
ABI int sqlite3_sleep(int ms);
ABI sqlite3_int64 sqlite3_memory_used(void);
ABI sqlite3_int64 sqlite3_memory_highwater(int reset);
ABI sqlite3_int64 sqlite3_soft_heap_limit64(sqlite3_int64 size);
ABI void sqlite3_soft_heap_limit(int size);
ABI sqlite3_int64 sqlite3_hard_heap_limit64(sqlite3_int64 size);
ABI const char *sqlite3_compileoption_get(int number);
ABI int sqlite3_compileoption_used(const char *name);
ABI int sqlite3_status(int what, int *now, int *most, int reset);
ABI int sqlite3_status64(int what, sqlite3_int64 *now, sqlite3_int64 *most, int reset);
ABI int sqlite3_release_memory(int size);
ABI int sqlite3_global_recover(void);
ABI void sqlite3_thread_cleanup(void);
ABI int sqlite3_memory_alarm(void (*fn)(void *, sqlite3_int64, int), void *context,
                             sqlite3_int64 size);

/* ---- arrays as tables (ext/shim_carray.c) -------------------------------------------------- */

enum {
    SQLITE_CARRAY_INT32, SQLITE_CARRAY_INT64, SQLITE_CARRAY_DOUBLE, SQLITE_CARRAY_TEXT,
    SQLITE_CARRAY_BLOB /* struct iovec */
};

ABI int sqlite3_carray_bind(sqlite3_stmt *stmt, int number, void *data, int count, int type,
                            sqlite3_free_fn done);
ABI int sqlite3_carray_bind_v2(sqlite3_stmt *stmt, int number, void *data, int count, int type,
                               sqlite3_free_fn done, void *owner);

/* ---- obsolete, or for SQLite's tests (ext/shim_legacy.c) ----------------------------------- */

ABI int sqlite3_aggregate_count(sqlite3_context *context);
ABI int sqlite3_transfer_bindings(sqlite3_stmt *from, sqlite3_stmt *to);
ABI int sqlite3_test_control(int what, ...);

/* ---- file systems (vfs/) ------------------------------------------------------------------ */

typedef struct sqlite3_file sqlite3_file;
typedef struct sqlite3_vfs sqlite3_vfs;
/* Version 2. sdb calls none of the methods that version 3 appends. */
struct sqlite3_vfs {
    int version, file_size, path_size;
    sqlite3_vfs *next;
    const char *name;
    void *data;
    int (*open)(sqlite3_vfs *, const char *, void *file, int, int *);
    int (*remove)(sqlite3_vfs *, const char *, int);
    int (*access)(sqlite3_vfs *, const char *, int, int *);
    int (*full_path)(sqlite3_vfs *, const char *, int, char *);
    void *(*load)(sqlite3_vfs *, const char *);
    void (*load_error)(sqlite3_vfs *, int, char *);
    void (*(*symbol)(sqlite3_vfs *, void *, const char *))(void);
    void (*unload)(sqlite3_vfs *, void *);
    int (*randomness)(sqlite3_vfs *, int, char *);
    int (*sleep)(sqlite3_vfs *, int);
    int (*day)(sqlite3_vfs *, double *);
    int (*last_error)(sqlite3_vfs *, int, char *);
    int (*day_ms)(sqlite3_vfs *, sqlite3_int64 *);
};
ABI sqlite3_vfs *sqlite3_vfs_find(const char *name);
ABI int sqlite3_vfs_register(sqlite3_vfs *vfs, int is_default);
ABI int sqlite3_vfs_unregister(sqlite3_vfs *vfs);
ABI const char *sqlite3_create_filename(const char *database, const char *journal, const char *wal,
                                        int count, const char **parameters);
ABI void sqlite3_free_filename(const char *name);
ABI const char *sqlite3_filename_database(const char *name);
ABI const char *sqlite3_filename_journal(const char *name);
ABI const char *sqlite3_filename_wal(const char *name);
ABI sqlite3_file *sqlite3_database_file_object(const char *name);

/* ---- for all connections (shim_process.c) ------------------------------------------------- */

ABI int sqlite3_config(int what, ...);
ABI void sqlite3_log(int code, const char *format, ...);
ABI int sqlite3_auto_extension(void (*fn)(void));
ABI int sqlite3_cancel_auto_extension(void (*fn)(void));
ABI void sqlite3_reset_auto_extension(void);

/* `module` is an sqlite3_module. The rest of this interface is in abi_vtab.h. */
ABI int sqlite3_create_module_v2(sqlite3 *db, const char *name, const void *module, void *context,
                                 sqlite3_free_fn done);
ABI int sqlite3_declare_vtab(sqlite3 *db, const char *text);

#endif
