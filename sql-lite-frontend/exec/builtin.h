/* SPDX-License-Identifier: Apache-2.0 */
/*
 * builtin.h: built-in SQL functions that work in the statement's transaction. They use the main
 * database, or the attached one that holds the trigger or view that calls them.
 * Their callbacks use sdb/function.h. A table of them ends with BUILTIN_END, and is listed in
 * its feature's descriptor.
 *
 * A SELECT that calls a function that writes is a writing statement. Like INSERT ... RETURNING,
 * it runs to its end before the first row, is atomic, is retried after a conflict in autocommit
 * mode, and is refused under PRAGMA query_only. Triggers may call such a function; views and table
 * definitions may not.
 */
#ifndef SDB_SQL_API_BUILTIN_H
#define SDB_SQL_API_BUILTIN_H

#include "engine/text/json_fields.h"
#include "sql-lite-frontend/exec/own.h"

enum builtin_access {
    BUILTIN_READS,
    BUILTIN_WRITES,
    BUILTIN_TAKES /* writes, and returns a row for each message that it takes (taken_messages.h) */
};

struct builtin {
    struct own_function base;
    sdb_call_fn run; /* SDB_NOTFOUND and SDB_EXISTS fail the statement, with sdb_errmsg() */
    enum builtin_access access;
    int database; /* a call in an attached database has its own copy of this struct */
};

#define BUILTIN_SCALAR(sql_name, min_args, max_args, access, fn)                                   \
    {{.function = {.name = (sql_name), (min_args), (max_args), IMPURE, sdb__builtin_scalar},       \
      .own = {.name = (sql_name)}}, (fn), (access), DATABASE_MAIN}
/*
 * `fn` is called until it returns SDB_END, and returns at least one row with each SDB_OK. It keeps
 * its position in sdb_call_state, and no cursor between calls. `column_names` is like "id, body".
 */
#define BUILTIN_TABLE(sql_name, min_args, max_args, access, fn, column_names)                      \
    {{.function = {.name = (sql_name), (min_args), (max_args), IMPURE},                            \
      .own = {.name = (sql_name), .rows = sdb__builtin_rows, .columns = (column_names)}},          \
     (fn), (access), DATABASE_MAIN}
#define BUILTIN_END {.run = NULL}

int sdb__builtin_database(const sdb_call *call);
sdb_db *sdb__builtin_db(const sdb_call *call);
sdb_txn *sdb__builtin_txn(const sdb_call *call);
/* For memory that lasts at least until the callback returns. */
struct arena *sdb__builtin_arena(const sdb_call *call);
/* For a long search: fails once the statement is interrupted, or out of time. */
sdb_status sdb__builtin_check(const sdb_call *call);

/* Arguments count from 0. A mistake is SDB_INVALID, with a message that names the function. */

/* A required text without NUL characters. */
sdb_status sdb__builtin_text(sdb_call *call, unsigned arg, const char **out_text);
/* The bytes of a required text, blob or number. */
sdb_status sdb__builtin_bytes(sdb_call *call, unsigned arg, sdb_slice *out_bytes);
/* An integer, or its digits. An absent or NULL argument leaves the output unchanged. */
sdb_status sdb__builtin_number(sdb_call *call, unsigned arg, uint64_t min, uint64_t max,
                               uint64_t *out_number);
/* A JSON object, for json_fields.h. An absent or NULL argument counts as {}. */
sdb_status sdb__builtin_object(sdb_call *call, unsigned arg, struct json *out_object);

/* Returns text if the bytes are UTF-8 without NUL characters, and otherwise a blob. */
void sdb__builtin_give_bytes(sdb_call *call, sdb_slice bytes);
/* Returns NULL for a NULL or empty string. */
void sdb__builtin_give_string(sdb_call *call, const char *text);

/* ---- for the engine ----------------------------------------------------------------------- */

/* For PRAGMA function_list. Returns NULL past the last function. */
const struct function *sdb__builtin_at(size_t index);
sdb_status sdb__builtin_scalar(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out);
sdb_status sdb__builtin_rows(sdb_call *call);

#endif
