/* SPDX-License-Identifier: Apache-2.0 */
/* conversion.h: the state of a copy from a SQLite file into an sdb database. */
#ifndef SDB_SQL_FILES_CONVERT_CONVERSION_H
#define SDB_SQL_FILES_CONVERT_CONVERSION_H

#include <sdb/convert.h>

#include "index/kv/core/missing_objects.h"
#include "sql-lite-frontend/files/convert/sqlite_btree.h"
#include "sql-lite-frontend/parse/sql_text.h"

struct method_spec;

/* A row of the file's sqlite_schema. */
struct source_object {
    const char *type, *name, *table, *sql;
    uint32_t root; /* 0: it has no B-tree */
    bool is_done;  /* copied, skipped, or a shadow table that is not needed */
};

struct conversion {
    struct sqlite_file *file;
    sdb_convert_options options;
    const sdb_encryption_key *key; /* of the file that sdb__convert_to_file creates, or NULL */
    uint64_t tables, rows;
    /* A private copy stands for the file, so it records what it skips. */
    bool is_private;
    struct missing_object *missing;
    sdb_status missing_status; /* a failure to add to that list */
    /* The rest is set by sdb__convert_copy. */
    sdb_db *db;
    sdb_sql *sql;
    struct arena arena; /* lasts for the whole copy */
    struct source_object *objects;
    size_t count, capacity;
    size_t pending_bytes; /* inserted since the last commit */
    unsigned placeholders;
};

/* ---- convert_schema.c --------------------------------------------------------------------- */

/* `options` may be NULL. */
struct conversion sdb__convert_begin(struct sqlite_file *file, const sdb_convert_options *options);
/* Copies the file, which is locked and loaded. */
SDB_MUST_USE sdb_status sdb__convert_copy(struct conversion *c, sdb_db *db);
/* Runs the first statement of a text, with placeholders for the functions that it only names. */
SDB_MUST_USE sdb_status sdb__convert_run(struct conversion *c, const char *text);
/* The same for a statement that is run later. Frees the text. */
SDB_MUST_USE sdb_status sdb__convert_prepare(struct conversion *c, struct sql_text *text,
                                             sdb_stmt **out);
/* The table with this name plus suffix, or NULL. */
struct source_object *sdb__convert_table(const struct conversion *c, const char *name,
                                         const char *suffix);
/* Copies an ordinary table now, if the file has it, because a virtual table needs its columns. */
SDB_MUST_USE sdb_status sdb__convert_dependency(struct conversion *c, const char *name);
/* Counts a table that was filled, or drops one that sdb cannot hold. Returns `status`. */
SDB_MUST_USE sdb_status sdb__convert_end_table(struct conversion *c, const char *name,
                                               sdb_status status);
/* May an unsupported object be left out? If so, reports it with the last error as the reason. */
bool sdb__convert_skips(struct conversion *c, const struct source_object *o);
/* Calls the progress callback. */
SDB_MUST_USE sdb_status sdb__convert_poll(struct conversion *c);

/* ---- convert_snapshot.c ------------------------------------------------------------------- */

/* sdb__convert_copy into a new database file, which is closed and durable if this succeeds. */
SDB_MUST_USE sdb_status sdb__convert_to_file(struct conversion *c, const char *path);
/* Calls `copy`, on another thread if this one has little stack (convert_thread.c). */
typedef sdb_status (*convert_fn)(struct conversion *c, const char *path);
SDB_MUST_USE sdb_status sdb__convert_on_large_stack(struct conversion *c, const char *path,
                                                    convert_fn copy);

/* ---- convert_rows.c ----------------------------------------------------------------------- */

/* Copies the rows of an ordinary table into the table of the same name, which exists. */
SDB_MUST_USE sdb_status sdb__convert_rows(struct conversion *c, const struct source_object *o);
/* Ends an INSERT's text with VALUES and `count` parameters, and prepares it. */
SDB_MUST_USE sdb_status sdb__convert_prepare_insert(struct conversion *c, struct sql_text *text,
                                                    unsigned count, sdb_stmt **out);
/* Binds a value, and counts its size towards the next commit. */
SDB_MUST_USE sdb_status sdb__convert_bind(struct conversion *c, sdb_stmt *insert, unsigned number,
                                          struct value value);
/* Runs an INSERT, reports progress, and commits now and then. */
SDB_MUST_USE sdb_status sdb__convert_insert(struct conversion *c, sdb_stmt *insert);

/* ---- convert_virtual.c -------------------------------------------------------------------- */

/* Creates and fills a virtual table, and marks the shadow tables that it replaces as done. */
SDB_MUST_USE sdb_status sdb__convert_virtual(struct conversion *c, const struct source_object *o,
                                             const struct method_spec *spec);
/* Finds a shadow table's root page and marks it as done. SDB_CORRUPT: it is missing. */
SDB_MUST_USE sdb_status sdb__convert_shadow(struct conversion *c, const struct source_object *o,
                                            const char *suffix, uint32_t *out_root);

/* Starts the text "INSERT OR ABORT INTO main.name". */
static inline struct sql_text convert_insert_into(const struct conversion *c, const char *name)
{
    struct sql_text text = {.allocator = c->file->allocator};

    sdb__text_add(&text, "INSERT OR ABORT INTO ");
    sdb__text_place(&text, "main", name);
    return text;
}

#endif
