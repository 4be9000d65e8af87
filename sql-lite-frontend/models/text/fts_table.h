/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_table.h: an open fts5 table or fulltext index. See README.md in this folder.
 *
 * Both have the same columns: the text columns, then one or two query columns (named after the
 * table and the index), then rank. Keyspace 0 holds the inverted index and the settings. Keyspace 1
 * of an fts5 table holds stored content as records, by rowid. fts3.h describes FTS3 and FTS4.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS_TABLE_H
#define SDB_SQL_MODELS_TEXT_FTS_TABLE_H

#include "index/inverted/store/inv_reader.h"
#include "index/inverted/store/inv_writer.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/models/text/fts_config.h"

struct fts_match;
struct parse;
struct schema;
struct shadow_table;

struct fts_table {
    struct instance *instance;
    struct arena arena; /* of the configuration and the arrays below */
    struct fts_config config;
    struct inv_index index;
    int rank_column;             /* in FTS3 it is `docid` */
    uint32_t tag;                /* tells its query values from those of other tables */
    int32_t language;            /* of the text that FTS4's tokenizer is given next */
    struct tokenizer *tokenizer; /* see sdb__fts_tokenizer */
    bool has_sqlite_unicode;     /* of the tokenizer (fts_unicode.c) */
    struct fts_match *matches;   /* the queries in use, newest first */
    uint64_t generation;         /* raised by every write and rollback */
    uint64_t snapshot_without_old_reals; /* the last that was searched (fts_old_reals.c), or 0 */

    /* The write transaction. */
    struct inv_writer *writer; /* NULL before its first write */
    bool is_marked;
    bool knows_highest; /* `highest` is the highest rowid, and the table is not empty */
    int64_t highest;

    /* Content. */
    sdb_stmt *lookup;      /* reads one row of the external content table */
    bool is_in_content;    /* a query of that table is being prepared or stepped */
    struct value *row;     /* scratch space for one record */
    struct value **fields; /* &row[0], &row[1], … */
    uint16_t *numbers;     /* 0, 1, … */
    double *weights;       /* scratch space for one ranking */
    struct buffer record;
    struct arena scratch;
};

static inline bool fts_is_text_column(const struct fts_table *table, int column)
{
    return column >= 0 && column < (int)table->config.column_count;
}

static inline bool fts_is_query_column(const struct fts_table *table, int column)
{
    return column >= (int)table->config.column_count && column < table->rank_column;
}

/* Only if config.language is set. */
static inline int fts_language_column(const struct fts_table *table)
{
    return table->rank_column + 1;
}

static inline int32_t fts_language_of(const struct value *value)
{
    return (int32_t)sdb__value_integer(value);
}

static inline bool fts_is_command(const struct fts_table *table, const struct method_change *change)
{
    return change->kind == CHANGE_INSERT &&
           change->values[table->config.column_count].type != VALUE_NULL;
}

/* FTS4 reads a row that its external content lacks as NULLs. For FTS5 that is an error. */
static inline bool fts_may_lack_rows(const struct fts_table *table)
{
    return table->config.fts3_version && table->config.content == FTS_CONTENT_EXTERNAL;
}

/* Whether the content keyspace has a record for each row. */
static inline bool fts_has_records(const struct fts_table *table)
{
    return table->config.content == FTS_CONTENT_STORED || table->config.contentless_unindexed;
}

/* ---- fts_table.c -------------------------------------------------------------------------- */

extern const struct method sdb__fts3_method, sdb__fts4_method, sdb__fts5_method,
    sdb__fulltext_method;

/* Whether it is one of these. Accepts NULL. */
bool sdb__fts_is_method(const struct method *method);

/*
 * Creates the tokenizer on first use. So a table whose tokenizer this build lacks can still be read
 * by rowid, and dropped.
 */
SDB_MUST_USE sdb_status sdb__fts_tokenizer(struct fts_table *table, struct tokenizer **out);

/* The writer of instance->txn. */
SDB_MUST_USE sdb_status sdb__fts_writer(struct fts_table *table, struct inv_writer **out);

/* Opens a reader that sees all that `txn` has written. The caller closes it. */
SDB_MUST_USE sdb_status sdb__fts_reader(struct fts_table *table, sdb_txn *txn,
                                        struct inv_reader **out);

/* Opens an fts5 table or a fulltext index by name. Give it back with sdb__method_unuse. */
SDB_MUST_USE sdb_status sdb__fts_use(struct run *run, const char *schema, const char *name,
                                     struct instance **out);

/* An sdb_progress_fn whose context is a run: it stops when the statement is cancelled. */
int sdb__fts_progress(void *run, uint64_t done, uint64_t total);
/* The status of a call that used it: SDB_CANCELLED becomes the run's own reason to stop. */
SDB_MUST_USE sdb_status sdb__fts_stopped(const struct run *run, sdb_status status);

/* ---- fts_content.c ------------------------------------------------------------------------ */

/* Where the text columns of a row go. */
struct fts_row {
    struct value *values; /* fts_row_width of them; those that are not needed become NULL */
    const bool *needed;   /* by column; NULL: all */
    struct arena *arena;  /* for text and blobs */
    bool is_localized;    /* values that have a locale keep it (fts_locale.h) */
};

/* SDB_INVALID if the table is being used by a query of its own external content. */
SDB_MUST_USE sdb_status sdb__fts_check_recursion(const struct fts_table *table);

/* Reads a row. SDB_NOTFOUND, without a message, if the content does not have it. */
SDB_MUST_USE sdb_status sdb__fts_content_get(struct fts_table *table, struct run *run,
                                             int64_t rowid, const struct fts_row *row);
/* The error for a row that the index has and the content lacks. */
SDB_MUST_USE sdb_status sdb__fts_content_missing(const struct fts_table *table, int64_t rowid);
/* On a reader, shows its guard the names that external content needs (expr/name_guard.h). */
void sdb__fts_content_guard(struct fts_table *table);

SDB_MUST_USE sdb_status sdb__fts_record_put(struct fts_table *table, int64_t rowid,
                                            const struct value *values);
SDB_MUST_USE sdb_status sdb__fts_record_delete(struct fts_table *table, int64_t rowid);

/* Whether an fts5 table that does not have external content has a row. */
SDB_MUST_USE sdb_status sdb__fts_row_exists(struct fts_table *table, sdb_txn *txn, int64_t rowid,
                                            bool *out_found);

/* The highest rowid in the records or the index, as instance->txn sees it. SDB_END: none. */
SDB_MUST_USE sdb_status sdb__fts_highest_rowid(struct fts_table *table, int64_t *out_rowid);

/* Rowids from min to max, inclusive. It is empty if min > max. */
struct fts_range {
    int64_t min, max;
    bool descending;
};

#define FTS_ALL_ROWS ((struct fts_range){INT64_MIN, INT64_MAX, false})

/* Returns the first rowid of the index in a range, and removes it from the range. Or SDB_END. */
SDB_MUST_USE sdb_status sdb__fts_take_rowid(const struct inv_reader *reader,
                                            struct fts_range *range, int64_t *out_rowid);

/* Removes a rowid, and all before it in the range's direction. */
void sdb__fts_range_pass(struct fts_range *range, int64_t rowid);

/* The tokens of a row in one column, or in all if `column` is negative. 0 if it is not indexed. */
uint32_t sdb__fts_row_tokens(const struct inv_reader *reader, int64_t rowid, int column);

/* A cursor over the rows of an fts5 table, or the rowids of an index. Zeroed, it is closed. */
struct fts_rows {
    struct fts_table *table;
    struct run *run;
    struct fts_range range;
    sdb_cursor *records;       /* one of these three is set */
    sdb_stmt *external;
    struct inv_reader *reader;
};

SDB_MUST_USE sdb_status sdb__fts_rows_open(struct fts_rows *rows, struct fts_table *table,
                                           struct run *run, struct fts_range range);
/* SDB_END after the last row; do not call it again then. */
SDB_MUST_USE sdb_status sdb__fts_rows_next(struct fts_rows *rows, int64_t *out_rowid,
                                           const struct fts_row *row);
void sdb__fts_rows_close(struct fts_rows *rows);

/* ---- fts_write.c -------------------------------------------------------------------------- */

/* Adds a document to the index, in place of any with its rowid. */
SDB_MUST_USE sdb_status sdb__fts_index_row(struct fts_table *table, struct run *run, int64_t rowid,
                                           const struct value *values);
/* Removes a row from the index and the records, if it is there. */
SDB_MUST_USE sdb_status sdb__fts_delete_row(struct fts_table *table, int64_t rowid);
/* Removes the terms of the change's values from its row, and the row if it has no others. */
SDB_MUST_USE sdb_status sdb__fts_delete_terms(struct fts_table *table,
                                              const struct method_change *change);
/* Fails with "datatype mismatch" if an INSERT gives no rowid. */
SDB_MUST_USE sdb_status sdb__fts_require_rowid(const struct fts_table *table,
                                               struct method_change *change);

/* An INSERT, UPDATE or DELETE that is not a command. */
SDB_MUST_USE sdb_status sdb__fts_change_row(struct fts_table *table, struct method_change *change);

sdb_status sdb__fts_table_write(struct instance *instance, struct method_change *change);
sdb_status sdb__fts_index_write(struct instance *instance, struct method_change *change);
sdb_status sdb__fts_clear(struct instance *instance);

/* Verifies the index. With `compares`, it must also agree with the content, or with `rows`. */
SDB_MUST_USE sdb_status sdb__fts_verify(struct fts_table *table, struct run *run,
                                        struct method_rows *rows, bool compares);

/* ---- fts_command.c, fts_settings.c -------------------------------------------------------- */

/* Runs INSERT INTO t(t, …) VALUES('command', …). */
SDB_MUST_USE sdb_status sdb__fts_command(struct fts_table *table, struct method_change *change);

/* Validates and stores a setting. SDB_NOTFOUND, without a message, if there is no such setting. */
SDB_MUST_USE sdb_status sdb__fts_setting_put(struct fts_table *table, const char *name,
                                             const struct value *value);
/* The stored rank function, or else the default. */
SDB_MUST_USE sdb_status sdb__fts_setting_rank(struct fts_table *table, sdb_txn *txn,
                                              struct arena *arena, struct fts_rank *out);
/* Lists the stored settings. *position starts at 0. SDB_END after the last one. */
SDB_MUST_USE sdb_status sdb__fts_setting_next(struct fts_table *table, sdb_txn *txn,
                                              struct arena *arena, unsigned *position,
                                              struct value *out_name, struct value *out_value);
/* After a write that may have deleted terms. Fails if 'secure-delete' is set but impossible. */
SDB_MUST_USE sdb_status sdb__fts_apply_secure_delete(struct fts_table *table);

/* ---- fts_unicode.c ------------------------------------------------------------------------ */

/* Sets has_sqlite_unicode from the file. If that changes it, the tokenizer is created again. */
SDB_MUST_USE sdb_status sdb__fts_unicode_read(struct fts_table *table, sdb_txn *txn);
/* Gives SQLite's character properties to a table without documents. */
SDB_MUST_USE sdb_status sdb__fts_unicode_use_sqlite(struct fts_table *table);
/* Gives it utf8proc's, to take the tokens of an older table. A table with documents is left. */
SDB_MUST_USE sdb_status sdb__fts_unicode_use_utf8proc(struct fts_table *table);

/* ---- fts_old_reals.c ---------------------------------------------------------------------- */

/* Writes the text that earlier releases indexed for a value. Returns 0 if that has not changed. */
size_t sdb__fts_old_real_text(const struct value *value, char to[NUMERAL_MOST]);
/* The `migrate` callback. */
sdb_status sdb__fts_migrate(struct instance *instance, struct run *run);
SDB_MUST_USE sdb_status sdb__fts_awaits_migration(const struct instance *instance,
                                                  const struct run *run, bool *out_awaits);
/* Fails if the parsed query could miss a row, because the table has not been migrated. */
SDB_MUST_USE sdb_status sdb__fts_check_old_reals(const struct fts_match *match);

/* ---- fts_vocab.c -------------------------------------------------------------------------- */

extern const struct method sdb__fts5vocab_method, sdb__fts5_instances_method,
    sdb__fts5_documents_method, sdb__fts5_config_method, sdb__fts5_sizes_method,
    sdb__fts5_blocks_method, sdb__fts5_unicode_method, sdb__fts4aux_method;

/* ---- fts_shadow.c, convert_fts3.c, convert_fts5.c ------------------------------------------ */

/* The feature's `find_table` and `add_shadows` callbacks. */
struct table *sdb__fts_find_shadow(struct resolver *r, struct source *source);
void sdb__fts_add_shadows(struct parse *p, const struct schema *schema, const struct table *owner,
                          struct shadow_table **list);

/* The `convert` callbacks. */
SDB_MUST_USE sdb_status sdb__convert_fts3(struct conversion *c, const struct source_object *o,
                                          const struct method_spec *spec);
SDB_MUST_USE sdb_status sdb__convert_fts5(struct conversion *c, const struct source_object *o,
                                          const struct method_spec *spec);

#endif
