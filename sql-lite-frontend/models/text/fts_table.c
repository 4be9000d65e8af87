/* SPDX-License-Identifier: Apache-2.0 */
/* fts_table.c: the full-text access methods: opening, closing and transactions. */
#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/models/text/fts3.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"

/* The planner's guess for a table whose rows cannot be counted without a transaction. */
enum { UNKNOWN_ROWS = 100000 };

/* ---- opening and closing ------------------------------------------------------------------ */

static void close_table(struct instance *instance)
{
    struct fts_table *table = instance->self;

    sdb__inv_writer_close(table->writer);
    sdb__tokenizer_free(table->tokenizer);
    sdb_stmt_free(table->lookup);
    sdb__buffer_done(instance->allocator, &table->record);
    sdb__arena_done(&table->scratch);
    sdb__arena_done(&table->arena);
    sdb__mem_free(instance->allocator, table);
    instance->self = NULL;
}

static void add_query_column(struct fts_table *table, struct sql_text *text, const char *name)
{
    if (!ascii_casecmp(name, "rank") && !table->config.fts3_version) return;
    sdb__text_name(text, name);
    sdb__text_add(text, " HIDDEN, ");
    table->rank_column++;
}

static sdb_status declare_columns(struct fts_table *table)
{
    struct instance *instance = table->instance;
    struct sql_text text = {.allocator = instance->allocator};
    const char *declaration;

    table->rank_column = (int)table->config.column_count;
    sdb__text_add(&text, "CREATE TABLE x(");
    if (instance->method->is_index) {
        add_query_column(table, &text, instance->table);
    } else {
        for (unsigned i = 0; i < table->config.column_count; i++) {
            sdb__text_name(&text, table->config.names[i]);
            sdb__text_add(&text, ", ");
        }
    }
    add_query_column(table, &text, instance->name);
    sdb__text_add(&text, table->config.fts3_version ? "docid INTEGER HIDDEN" : "rank HIDDEN");
    if (table->config.language) {
        sdb__text_add(&text, ", ");
        sdb__text_name(&text, table->config.language);
        sdb__text_add(&text, " INTEGER HIDDEN");
    }
    sdb__text_add(&text, ")");
    TRY(sdb__text_keep(&text, &table->scratch, &declaration));
    return sdb__method_declare(instance, declaration);
}

static sdb_status configure_table(struct fts_table *table)
{
    const struct instance *instance = table->instance;

    if (instance->method->is_index)
        return sdb__fts_config_index(&table->arena, instance->keys, instance->key_count,
                                     instance->args, instance->arg_count, &table->config);
    if (instance->method == &sdb__fts5_method)
        return sdb__fts_config_table(&table->arena, instance->name, instance->args,
                                     instance->arg_count, &table->config);
    return sdb__fts3_configure(table, instance->method == &sdb__fts3_method ? 3 : 4);
}

static sdb_status set_up(struct fts_table *table, bool is_new)
{
    const struct instance *instance = table->instance;
    struct tokenizer *tokenizer;
    unsigned count;

    TRY(configure_table(table));
    table->tag = (uint32_t)sdb__digest(instance->name, strlen(instance->name),
                                       (uint64_t)instance->database);
    count = fts_record_width(&table->config);
    /* Positions are kept at every `detail`: ranking and highlighting then need no content. */
    table->index =
        (struct inv_index){instance->keyspaces[0], table->config.column_count, INV_DETAIL_FULL};
    table->row = sdb__arena_alloc(&table->arena, count * sizeof *table->row);
    table->fields = sdb__arena_alloc(&table->arena, count * sizeof(struct value *));
    table->numbers = sdb__arena_alloc(&table->arena, count * sizeof *table->numbers);
    table->weights = sdb__arena_alloc(&table->arena, count * sizeof *table->weights);
    if (!table->row || !table->fields || !table->numbers || !table->weights) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        table->fields[i] = &table->row[i];
        table->numbers[i] = (uint16_t)i;
    }
    table->has_sqlite_unicode = !instance->method->is_index;
    if (is_new) TRY(sdb__fts_tokenizer(table, &tokenizer));
    if (is_new) TRY(sdb__fts_unicode_use_sqlite(table));
    return declare_columns(table);
}

static sdb_status open_table(struct instance *instance, bool is_new)
{
    struct fts_table *table = sdb__mem_zalloc(instance->allocator, 1, sizeof *table);
    sdb_status status;

    if (!table) return SDB_NOMEM;
    instance->self = table;
    table->instance = instance;
    table->arena.allocator = table->scratch.allocator = instance->allocator;
    status = set_up(table, is_new);
    if (status != SDB_OK) close_table(instance);
    return status;
}

static sdb_status rename_table(struct instance *instance, const char *name)
{
    const struct fts_table *table = instance->self;

    if (!ascii_casecmp(name, table->config.fts3_version ? "docid" : "rank"))
        return FAIL(SDB_INVALID, "reserved %s table name: %s", instance->method->name, name);
    for (unsigned i = 0; i < fts_row_width(&table->config); i++)
        if (!ascii_casecmp(name, fts_row_name(&table->config, i)))
            return FAIL(SDB_INVALID, "an %s table cannot have the name of its column %s",
                        instance->method->name, name);
    return SDB_OK;
}

bool sdb__fts_is_method(const struct method *method)
{
    return method && method->open == open_table;
}

sdb_status sdb__fts_use(struct run *run, const char *schema, const char *name,
                        struct instance **out)
{
    sdb_status status = sdb__method_use(run, schema, name, out);

    if (status == SDB_OK && !sdb__fts_is_method((*out)->method)) {
        sdb__method_unuse(*out);
        status = SDB_NOTFOUND;
    }
    if (status == SDB_OK) return SDB_OK;
    *out = NULL;
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_INVALID, "no such fts5 table: %s%s%s", schema ? schema : "", schema ? "." : "",
                name);
}

sdb_status sdb__fts_tokenizer(struct fts_table *table, struct tokenizer **out)
{
    const struct fts_config *config = &table->config;

    if (!table->tokenizer && config->fts3_version)
        TRY(sdb__fts3_tokenizer(table->instance->allocator, config->tokenizer_words,
                                config->tokenizer_word_count, &table->language,
                                table->has_sqlite_unicode, &table->tokenizer));
    if (!table->tokenizer)
        TRY(sdb__fts5_tokenizer(table->instance->sql, config->tokenize, table->has_sqlite_unicode,
                                &table->tokenizer));
    *out = table->tokenizer;
    return SDB_OK;
}

static uint64_t estimate_rows(struct instance *instance)
{
    uint64_t count = UNKNOWN_ROWS;

    if (fts_has_records(instance->self))
        ASIDE(sdb_count_approx(instance->keyspaces[1], NULL, &count));
    return count;
}

static sdb_status check_table(struct instance *instance, struct run *run, struct method_rows *rows)
{
    struct fts_table *table = instance->self;
    struct tokenizer *tokenizer;
    sdb_status status;

    /*
     * As in FTS5, external content may differ from the index. Without the program's tokenizer, too,
     * only the index's own structure can be checked.
     */
    ASIDE(status = sdb__fts_tokenizer(table, &tokenizer));
    return sdb__fts_verify(table, run, rows,
                           table->config.content != FTS_CONTENT_EXTERNAL && status != SDB_INVALID);
}

int sdb__fts_progress(void *run, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return run_check(run) != SDB_OK;
}

sdb_status sdb__fts_stopped(const struct run *run, sdb_status status)
{
    if (status == SDB_CANCELLED) TRY(run_check(run));
    return status;
}

/* ---- transactions ------------------------------------------------------------------------- */

static sdb_status open_index_writer(struct fts_table *table, struct inv_writer **out)
{
    if (!table->writer) {
        TRY(sdb__inv_writer_open(table->instance->txn, &table->index, &table->writer));
        if (table->is_marked) sdb__inv_writer_mark(table->writer);
    }
    *out = table->writer;
    return SDB_OK;
}

sdb_status sdb__fts_writer(struct fts_table *table, struct inv_writer **out)
{
    if (!table->writer) TRY(sdb__fts_stored_index(table, table->instance->txn, &table->index));
    return open_index_writer(table, out);
}

sdb_status sdb__fts_writer_to_clear(struct fts_table *table, struct inv_writer **out)
{
    if (table->writer && table->index.column_count != table->config.column_count)
        return FAIL(SDB_INVALID, "the content table of %s has new columns, so 'rebuild' must be "
                    "its first change in the transaction", table->instance->name);
    table->index.column_count = table->config.column_count;
    return open_index_writer(table, out);
}

sdb_status sdb__fts_reader(struct fts_table *table, sdb_txn *txn, struct inv_reader **out)
{
    struct inv_index index;

    if (table->writer && txn == table->instance->txn && !MUTANT(fts_reads_without_flush))
        return sdb__inv_writer_read(table->writer, out);
    TRY(sdb__fts_stored_index(table, txn, &index));
    return sdb__inv_reader_open(txn, &index, out);
}

static sdb_status flush(struct instance *instance)
{
    struct fts_table *table = instance->self;

    return table->writer ? sdb__inv_writer_flush(table->writer) : SDB_OK;
}

static void mark(struct instance *instance)
{
    struct fts_table *table = instance->self;

    table->is_marked = true;
    if (table->writer) sdb__inv_writer_mark(table->writer);
}

static void release(struct instance *instance)
{
    struct fts_table *table = instance->self;

    table->is_marked = false;
    if (table->writer) sdb__inv_writer_release(table->writer);
}

static void forget_writes(struct fts_table *table)
{
    table->generation++;
    if (!MUTANT(fts_highest_survives_rollback)) table->knows_highest = false;
}

static void rollback_to_mark(struct instance *instance)
{
    struct fts_table *table = instance->self;

    forget_writes(table);
    table->is_marked = false;
    if (table->writer) sdb__inv_writer_rollback_to_mark(table->writer);
}

static void discard(struct instance *instance)
{
    struct fts_table *table = instance->self;

    forget_writes(table);
    if (table->writer && table->is_marked) {
        sdb__inv_writer_discard(table->writer); /* it still holds the buffer of the mark */
        return;
    }
    sdb__inv_writer_close(table->writer);
    table->writer = NULL;
}

/*
 * reads_buffer: sdb__fts_reader flushes when it has to. A lookup by rowid does not, so a loop of
 * single-row updates does not write a segment for each row.
 */
#define SHARED_CALLBACKS                                                                           \
    .reads_buffer = true, .open = open_table, .close = close_table, .plan = sdb__fts_plan,         \
    .start = sdb__fts_start, .next = sdb__fts_next, .close_cursor = sdb__fts_close_cursor,         \
    .find_function = sdb__fts_find_function, .call = sdb__fts_call, .calls_through_views = true,   \
    .free_call_state = sdb__fts_free_call_state, .check = check_table, .flush = flush,             \
    .mark = mark, .rollback_to_mark = rollback_to_mark, .release = release, .discard = discard,    \
    .open_models = sdb__inv_open_model, .migrate = sdb__fts_migrate

const struct method sdb__fts5_method = {
    .convert = sdb__convert_fts5,
    .name = "fts5",
    .computes_hidden = true,
    .extra_keyspaces = 1,
    .rename = rename_table,
    .estimate = estimate_rows,
    .write = sdb__fts_table_write,
    SHARED_CALLBACKS,
};

#define FTS3_CALLBACKS                                                                             \
    .convert = sdb__convert_fts3, .computes_hidden = true, .extra_keyspaces = 1,                   \
    .upgrade_advice = "export the database to an SQLite file and run 'sdb convert' on that",       \
    .rename = rename_table, .estimate = estimate_rows, .write = sdb__fts3_write, SHARED_CALLBACKS

const struct method sdb__fts3_method = {.name = "fts3", FTS3_CALLBACKS};
const struct method sdb__fts4_method = {.name = "fts4", FTS3_CALLBACKS};

const struct method sdb__fulltext_method = {
    .name = "fulltext",
    .is_index = true,
    .default_option = "tokenize = 'unspaced'",
    .write = sdb__fts_index_write,
    .clear = sdb__fts_clear,
    SHARED_CALLBACKS,
};

const struct data_kind sdb__kind_fts3 = {
    KIND_SQLITE_FACTS("fts3-tables"), .rebuild = "INSERT INTO @(@) VALUES ('rebuild')",
    .methods = KIND_NAMES("fts3", "fts4", "fts4aux", "fts3tokenize")};

const struct data_kind sdb__kind_fts5 = {
    KIND_SQLITE_FACTS("fts5-tables"), .methods = KIND_NAMES("fts5", "fts5vocab"),
    .rebuild = "INSERT INTO @(@) VALUES ('rebuild')"};

const struct data_kind sdb__kind_fulltext = {
    KIND_FACTS("fulltext-indexes"), .methods = KIND_NAMES("fulltext")};
