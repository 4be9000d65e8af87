/* SPDX-License-Identifier: Apache-2.0 */
/* sqlitefile_copy.h: the state of a copy between an SQLite file and sdb, in either direction. */
#ifndef SDB_TOOLS_SQLITEFILE_COPY_H
#define SDB_TOOLS_SQLITEFILE_COPY_H

#if HAVE_SQLITE_FILES
#include <sqlite3.h>
#include <sdb/sql.h>

#include "tools/common/bytebuf.h"
#include "tools/common/progress.h"
#include "tools/common/tool.h"

struct object {
    char *type, *name, *sql, *table;
    bool is_skipped;    /* the target cannot hold it */
    bool is_not_stored; /* by the target: a shadow table */
    bool is_deferred; /* a virtual table that is copied after the table whose columns it takes */
};

struct copy {
    struct tool *tool;
    const char *path; /* SQLite's file */
    sqlite3 *lite;
    sdb_sql *sql;
    bool import;
    bool keeps_going; /* an import may skip what sdb cannot hold */
    struct object *objects;
    size_t count;
    char **columns; /* of the table that is copied */
    size_t column_count;
    uint64_t rows, tables;
    struct progress progress;
    struct bytebuf last; /* statements that need the whole schema */
    bool can_send_tokens, sends_tokens; /* fts5_tokens.h */
};

/* Reports SQLite's last error. Returns STATUS_FAILED. */
int sqlitefile_fail(const struct copy *c);
/* Runs `insert` on the target for each row that `select` gives on the source. */
int sqlitefile_copy_query(struct copy *c, const char *select, const char *insert);
/* Exports the rows that a query of a view or virtual table gives, as an ordinary table. */
int sqlitefile_copy_result(struct copy *c, const char *name);
/* Fails an import for an object that sdb cannot hold, or with --keep-going skips that. */
int sqlitefile_skip(const struct copy *c, struct object *o, const char *reason);
/* Creates and fills a virtual table. */
int sqlitefile_copy_virtual(struct copy *c, struct object *o);
#endif

#endif
