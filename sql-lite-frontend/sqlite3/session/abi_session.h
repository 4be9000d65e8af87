/* SPDX-License-Identifier: Apache-2.0 */
/* abi_session.h: the interface of SQLite's session extension (sqlite.org/sessionintro.html). */
#ifndef SDB_SQLITE3_SESSION_ABI_SESSION_H
#define SDB_SQLITE3_SESSION_ABI_SESSION_H

#include "sql-lite-frontend/sqlite3/ext/abi_ext.h"

typedef struct sqlite3_session sqlite3_session;
typedef struct sqlite3_changeset_iter sqlite3_changeset_iter;
typedef struct sqlite3_changegroup sqlite3_changegroup;
typedef struct sqlite3_rebaser sqlite3_rebaser;
typedef int (*sqlite3_input_fn)(void *context, void *to, int *size);
typedef int (*sqlite3_output_fn)(void *context, const void *data, int size);
typedef int (*sqlite3_filter_fn)(void *context, const char *table);
typedef int (*sqlite3_change_filter_fn)(void *context, sqlite3_changeset_iter *iter);
typedef int (*sqlite3_conflict_fn)(void *context, int type, sqlite3_changeset_iter *iter);

enum {
    SQLITE_CHANGESET_DATA = 1, SQLITE_CHANGESET_NOTFOUND, SQLITE_CHANGESET_CONFLICT,
    SQLITE_CHANGESET_CONSTRAINT, SQLITE_CHANGESET_FOREIGN_KEY
};
enum { SQLITE_CHANGESET_OMIT, SQLITE_CHANGESET_REPLACE, SQLITE_CHANGESET_ABORT };
enum {
    SQLITE_CHANGESETAPPLY_NOSAVEPOINT = 1, SQLITE_CHANGESETAPPLY_INVERT = 2,
    SQLITE_CHANGESETAPPLY_IGNORENOOP = 4, SQLITE_CHANGESETAPPLY_FKNOACTION = 8,
    SQLITE_CHANGESETAPPLY_NOUPDATELOOP = 16
};
enum { SQLITE_CHANGESETSTART_INVERT = 2 };
enum { SQLITE_SESSION_CONFIG_STRMSIZE = 1, SQLITE_SESSION_OBJCONFIG_SIZE = 1,
       SQLITE_SESSION_OBJCONFIG_ROWID = 2 };
enum { SQLITE_CHANGEGROUP_CONFIG_PATCHSET = 1 };

ABI int sqlite3session_create(sqlite3 *db, const char *schema, sqlite3_session **out);
ABI void sqlite3session_delete(sqlite3_session *s);
ABI int sqlite3session_config(int what, void *argument);
ABI int sqlite3session_object_config(sqlite3_session *s, int what, void *argument);
ABI int sqlite3session_enable(sqlite3_session *s, int on);
ABI int sqlite3session_indirect(sqlite3_session *s, int on);
ABI int sqlite3session_attach(sqlite3_session *s, const char *table);
ABI void sqlite3session_table_filter(sqlite3_session *s, sqlite3_filter_fn fn, void *context);
ABI int sqlite3session_diff(sqlite3_session *s, const char *from, const char *table, char **error);
ABI int sqlite3session_isempty(sqlite3_session *s);
ABI sqlite3_int64 sqlite3session_memory_used(sqlite3_session *s);
ABI sqlite3_int64 sqlite3session_changeset_size(sqlite3_session *s);
ABI int sqlite3session_changeset(sqlite3_session *s, int *out_size, void **out);
ABI int sqlite3session_patchset(sqlite3_session *s, int *out_size, void **out);
ABI int sqlite3session_changeset_strm(sqlite3_session *s, sqlite3_output_fn output, void *sink);
ABI int sqlite3session_patchset_strm(sqlite3_session *s, sqlite3_output_fn output, void *sink);

ABI int sqlite3changeset_start(sqlite3_changeset_iter **out, int size, void *data);
ABI int sqlite3changeset_start_v2(sqlite3_changeset_iter **out, int size, void *data, int flags);
ABI int sqlite3changeset_start_strm(sqlite3_changeset_iter **out, sqlite3_input_fn input,
                                    void *source);
ABI int sqlite3changeset_start_v2_strm(sqlite3_changeset_iter **out, sqlite3_input_fn input,
                                       void *source, int flags);
ABI int sqlite3changeset_next(sqlite3_changeset_iter *iter);
ABI int sqlite3changeset_op(sqlite3_changeset_iter *iter, const char **out_table, int *out_columns,
                            int *out_op, int *out_indirect);
ABI int sqlite3changeset_pk(sqlite3_changeset_iter *iter, unsigned char **out, int *out_columns);
ABI int sqlite3changeset_old(sqlite3_changeset_iter *iter, int column, sqlite3_value **out);
ABI int sqlite3changeset_new(sqlite3_changeset_iter *iter, int column, sqlite3_value **out);
ABI int sqlite3changeset_conflict(sqlite3_changeset_iter *iter, int column, sqlite3_value **out);
ABI int sqlite3changeset_fk_conflicts(sqlite3_changeset_iter *iter, int *out);
ABI int sqlite3changeset_finalize(sqlite3_changeset_iter *iter);
ABI int sqlite3changeset_invert(int size, const void *data, int *out_size, void **out);
ABI int sqlite3changeset_invert_strm(sqlite3_input_fn input, void *source, sqlite3_output_fn output,
                                     void *sink);

ABI int sqlite3changegroup_new(sqlite3_changegroup **out);
ABI void sqlite3changegroup_delete(sqlite3_changegroup *group);
ABI int sqlite3changegroup_config(sqlite3_changegroup *group, int what, void *argument);
ABI int sqlite3changegroup_schema(sqlite3_changegroup *group, sqlite3 *db, const char *schema);
ABI int sqlite3changegroup_add_change(sqlite3_changegroup *group, sqlite3_changeset_iter *iter);
ABI int sqlite3changegroup_add(sqlite3_changegroup *group, int size, void *data);
ABI int sqlite3changegroup_add_strm(sqlite3_changegroup *group, sqlite3_input_fn input,
                                    void *source);
ABI int sqlite3changegroup_output(sqlite3_changegroup *group, int *out_size, void **out);
ABI int sqlite3changegroup_output_strm(sqlite3_changegroup *group, sqlite3_output_fn output,
                                       void *sink);
ABI int sqlite3changeset_concat(int a_size, void *a, int b_size, void *b, int *out_size,
                                void **out);
ABI int sqlite3changeset_concat_strm(sqlite3_input_fn a, void *a_source, sqlite3_input_fn b,
                                     void *b_source, sqlite3_output_fn output, void *sink);

ABI int sqlite3changegroup_change_begin(sqlite3_changegroup *group, int op, const char *table,
                                        int is_indirect, char **error);
ABI int sqlite3changegroup_change_null(sqlite3_changegroup *group, int is_new, int column);
ABI int sqlite3changegroup_change_int64(sqlite3_changegroup *group, int is_new, int column,
                                        sqlite3_int64 value);
ABI int sqlite3changegroup_change_double(sqlite3_changegroup *group, int is_new, int column,
                                         double value);
ABI int sqlite3changegroup_change_text(sqlite3_changegroup *group, int is_new, int column,
                                       const char *text, int size);
ABI int sqlite3changegroup_change_blob(sqlite3_changegroup *group, int is_new, int column,
                                       const void *data, int size);
ABI int sqlite3changegroup_change_finish(sqlite3_changegroup *group, int discards, char **error);

ABI int sqlite3changeset_apply(sqlite3 *db, int size, void *data, sqlite3_filter_fn filter,
                               sqlite3_conflict_fn handler, void *context);
ABI int sqlite3changeset_apply_v2(sqlite3 *db, int size, void *data, sqlite3_filter_fn filter,
                                  sqlite3_conflict_fn handler, void *context, void **out_rebase,
                                  int *out_rebase_size, int flags);
ABI int sqlite3changeset_apply_strm(sqlite3 *db, sqlite3_input_fn input, void *source,
                                    sqlite3_filter_fn filter, sqlite3_conflict_fn handler,
                                    void *context);
ABI int sqlite3changeset_apply_v2_strm(sqlite3 *db, sqlite3_input_fn input, void *source,
                                       sqlite3_filter_fn filter, sqlite3_conflict_fn handler,
                                       void *context, void **out_rebase, int *out_rebase_size,
                                       int flags);
ABI int sqlite3changeset_apply_v3(sqlite3 *db, int size, void *data,
                                  sqlite3_change_filter_fn filter, sqlite3_conflict_fn handler,
                                  void *context, void **out_rebase, int *out_rebase_size,
                                  int flags);
ABI int sqlite3changeset_apply_v3_strm(sqlite3 *db, sqlite3_input_fn input, void *source,
                                       sqlite3_change_filter_fn filter, sqlite3_conflict_fn handler,
                                       void *context, void **out_rebase, int *out_rebase_size,
                                       int flags);

ABI int sqlite3rebaser_create(sqlite3_rebaser **out);
ABI void sqlite3rebaser_delete(sqlite3_rebaser *rebaser);
ABI int sqlite3rebaser_configure(sqlite3_rebaser *rebaser, int size, const void *data);
ABI int sqlite3rebaser_rebase(sqlite3_rebaser *rebaser, int size, const void *data, int *out_size,
                              void **out);
ABI int sqlite3rebaser_rebase_strm(sqlite3_rebaser *rebaser, sqlite3_input_fn input, void *source,
                                   sqlite3_output_fn output, void *sink);

#endif
