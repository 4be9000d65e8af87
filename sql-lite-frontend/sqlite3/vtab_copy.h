/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vtab_copy.h: the SQL that copies a virtual table into a new one with the same definition.
 *
 * sqlite3_backup and the sdb program (import, export, .dump) both compile this file. It needs only
 * libc and sdb's public headers. The caller runs the SQL, on sdb or on SQLite.
 *
 * An R*Tree or a full-text table with stored content is copied by its rows. A contentless table is
 * copied by the tokens in its index. An external-content table is rebuilt if it indexes exactly the
 * rows of its content table, and otherwise copied by its tokens.
 */
#ifndef SDB_SQLITE3_VTAB_COPY_H
#define SDB_SQLITE3_VTAB_COPY_H

#include <stdbool.h>
#include <sdb/kinds.h>
#include <sdb/module.h>

enum vtab_kind {
    VTAB_OF_PROGRAM,  /* a module that some program registers; its data is in ordinary tables */
    VTAB_UNSUPPORTED, /* a module of SQLite's own that sdb lacks, such as geopoly */
    VTAB_VOCABULARY,  /* fts5vocab and the like, which store nothing */
    VTAB_MODEL,       /* one of sdb's own modules, whose kind of data supplies the SQL */
    VTAB_UNCOPYABLE,  /* the same without that SQL: the copy must fail with sdb_errmsg() */
    VTAB_RTREE, VTAB_TEXT_STORED, VTAB_TEXT_EXTERNAL, VTAB_TEXT_CONTENTLESS
};

/* Each row of `select` goes to INSERT INTO `into` VALUES(...). `select` is NULL for no step. */
struct vtab_step {
    char *select, *into;
    unsigned width;
};

struct vtab_copy {
    /* Set by the caller. The destination is the table of the same name in the default schema. */
    const char *schema, *name;
    sdb_sql *source; /* may be NULL; finds FTS3 tables that are still in SQLite's format */
    bool from_sqlite;
    bool to_sqlite; /* tokens are then inserted as text, for a tokenizer that decodes them */

    enum vtab_kind kind;
    char *module;
    unsigned fts3_version; /* 3, 4, or 0 for another module */
    const sdb_table_copy *model; /* NULL unless the kind is VTAB_MODEL */
    unsigned arg_count, column_count;
    unsigned auxiliary_count; /* of an R*Tree's columns */
    size_t arguments_at;      /* the offset in the definition after the opening parenthesis */
    bool has_content_option, has_tokenize_option, has_sizes, keeps_unindexed, has_locales;
    char *setup;             /* NULL, or statements to run on the source first */
    struct vtab_step settings, rows;
    char *count_locales; /* NULL, or a query of the rows whose locales SQLite cannot be given */
    bool rows_are_tokens;
    bool cannot_copy_rows; /* they are FTS4's tokens, which SQLite neither lists nor accepts */
    /* External content: if this query returns 1, skip `rows` and run `rebuild` at the very end. */
    char *can_rebuild, *rebuild;
};

/* Both take a text of sqlite_schema. */
bool vtab_is_definition(const char *sql);
bool vtab_is_method_index(const char *sql);
/* Whether it defines a REFRESH ON DEMAND view, whose rows cannot be computed again. */
bool vtab_is_on_demand_view(const char *sql);

/* Fills in the rest of `copy`. Returns false if there is no memory. Free it in either case. */
bool vtab_copy_init(struct vtab_copy *copy, const char *definition);
void vtab_copy_done(struct vtab_copy *copy);

/* Is the table's module built into sdb? */
static inline bool vtab_is_builtin(const struct vtab_copy *copy)
{
    return copy->kind >= VTAB_VOCABULARY;
}

/* What a table of an SQLite file is to the virtual table. */
enum vtab_shadow { SHADOW_NONE, SHADOW_INDEX, SHADOW_DATA /* the only copy of its rows */ };
enum vtab_shadow vtab_shadow_of(const struct vtab_copy *copy, const char *table);

/* Runs a definition with a placeholder (sdb/convert.h) for a module that the connection lacks. */
sdb_status vtab_create_without_module(sdb_sql *sql, const struct vtab_copy *copy,
                                      const char *definition);

#endif
