/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_driver.h: the parts of the driver, which runs programs through SQLite's C API.
 *
 * It is linked once with SQLite and once with the drop-in library. README.md describes its input
 * and output.
 */
#ifndef SDB_TESTS_SQL_WRITES_WRITE_DRIVER_H
#define SDB_TESTS_SQL_WRITES_WRITE_DRIVER_H

#include <stdbool.h>
#include <stddef.h>

#include "sql-lite-frontend/sqlite3/session/abi_session.h"

enum { CACHE_SLOTS = 256, UNFINISHED_MAX = 32 };

/* At most one of the two is set. */
struct unfinished {
    sqlite3_stmt *stmt;
    sqlite3_blob *blob;
};

struct connection {
    sqlite3 *db;
    sqlite3_stmt *cache[CACHE_SLOTS]; /* prepared statements, by a hash of their text */
    sqlite3_session *session;         /* NULL unless changes are being recorded */
    sqlite3_blob *blob;               /* NULL unless a handle is open */
    bool vetoes_commit;               /* the commit hook refuses to commit the next statement */
    struct unfinished unfinished[UNFINISHED_MAX]; /* the oldest first */
    size_t unfinished_count;
    bool has_old_snapshot; /* in SQLite, because of those; the state is then not printed */
};

/* Ends the driver with a message. For faults in its input, and for lack of memory. */
__attribute__((noreturn)) void driver_fail(const char *what, const char *detail);
/* Returns a statement that the connection owns, or NULL with the error in the connection. */
sqlite3_stmt *driver_prepare(struct connection *c, const char *sql);
/* Decodes hexadecimal digits in place, and returns the number of bytes. */
int driver_decode_hex(char *text);

/* Prints a space and the bytes, or their number and a hash if there are many. */
void print_bytes(const unsigned char *bytes, int size, bool is_text);
/* Prints a space and the value, with its type and all its digits. NULL prints as "-". */
void print_value(sqlite3_value *value);
/* Steps to the end, prints each row after the prefix, resets, and returns the last status. */
int print_rows(sqlite3_stmt *stmt, const char *prefix);
/* Prints the rows of all tables. With reads_schema, it first lists and prints the schema. */
void print_state(struct connection *c, bool reads_schema);
/* Whether SQLite keeps the data of a virtual table in the table of this name. */
bool is_shadow_table(const char *name);

/* Sets the update, pre-update, commit and rollback hooks, which print their arguments. */
void events_set_hooks(struct connection *c);
void events_start_session(struct connection *c, const char *schema);
/* Ends the session, if any, and prints its changes. README.md lists the options. */
void events_end_session(struct connection *c, const char *options);
/* Applies changesets in hexadecimal, separated by spaces, until one is refused. */
void events_apply(struct connection *c, char *changesets);

/* Runs the calls of a `.blob` directive, and prints their results. */
void blobs_run(struct connection *c, char *calls);
/* Closes the handle, if there is one. */
int blobs_close(struct connection *c);

/* These print their status. The query takes one step, and the handle is read-only. */
void unfinished_start_query(struct connection *c, const char *sql);
void unfinished_open_blob(struct connection *c, char *place);
/* Ends the oldest of them, if any, or all. */
void unfinished_end(struct connection *c, bool ends_all);

#endif
