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
    char *type, *name, *sql;
    bool is_skipped;
    bool is_deferred; /* a virtual table that is copied after the table whose columns it takes */
};

struct copy {
    struct tool *tool;
    const char *path; /* SQLite's file */
    sqlite3 *lite;
    sdb_sql *sql;
    bool import;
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
/* Creates and fills a virtual table, or skips it with a note. */
int sqlitefile_copy_virtual(struct copy *c, struct object *o);
#endif

#endif
