/* SPDX-License-Identifier: Apache-2.0 */
/* fts_table.c: the fts5 and fulltext access methods: opening, closing and transactions. */
#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/models/text/fts_query.h"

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
    if (!ascii_casecmp(name, "rank")) return;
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
    sdb__text_add(&text, "rank HIDDEN)");
    TRY(sdb__text_keep(&text, &table->scratch, &declaration));
    return sdb__method_declare(instance, declaration);
}

static sdb_status set_up(struct fts_table *table, bool is_new)
{
    const struct instance *instance = table->instance;
    struct tokenizer *tokenizer;
    unsigned count;

    TRY(instance->method->is_index
            ? sdb__fts_config_index(&table->arena, instance->keys, instance->key_count,
                                    instance->args, instance->arg_count, &table->config)
            : sdb__fts_config_table(&table->arena, instance->name, instance->args,
                                    instance->arg_count, &table->config));
    count = table->config.column_count;
    /* Positions are kept at every `detail`: ranking and highlighting then need no content. */
    table->index = (struct inv_index){instance->keyspaces[0], count, INV_DETAIL_FULL};
    table->row = sdb__arena_alloc(&table->arena, count * sizeof *table->row);
    table->fields = sdb__arena_alloc(&table->arena, count * sizeof(struct value *));
    table->numbers = sdb__arena_alloc(&table->arena, count * sizeof *table->numbers);
    table->weights = sdb__arena_alloc(&table->arena, count * sizeof *table->weights);
    if (!table->row || !table->fields || !table->numbers || !table->weights) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        table->fields[i] = &table->row[i];
        table->numbers[i] = (uint16_t)i;
    }
    if (is_new) TRY(sdb__fts_tokenizer(table, &tokenizer));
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

    if (!ascii_casecmp(name, "rank"))
        return FAIL(SDB_INVALID, "reserved fts5 table name: %s", name);
    for (unsigned i = 0; i < table->config.column_count; i++)
        if (!ascii_casecmp(name, table->config.names[i]))
            return FAIL(SDB_INVALID, "an fts5 table cannot have the name of its column %s", name);
    return SDB_OK;
}

sdb_status sdb__fts_use(struct run *run, const char *schema, const char *name,
                        struct instance **out)
{
    sdb_status status = sdb__method_use(run, schema, name, out);

    if (status == SDB_OK && (*out)->method->open != open_table) {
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
    if (!table->tokenizer)
        TRY(sdb__tokenizer_parse(table->instance->allocator, NULL, table->config.tokenize,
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

    /* As in FTS5, external content may differ from the index. */
    return sdb__fts_verify(table, run, rows, table->config.content != FTS_CONTENT_EXTERNAL);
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

sdb_status sdb__fts_writer(struct fts_table *table, struct inv_writer **out)
{
    if (!table->writer) {
        TRY(sdb__inv_writer_open(table->instance->txn, &table->index, &table->writer));
        if (table->is_marked) sdb__inv_writer_mark(table->writer);
    }
    *out = table->writer;
    return SDB_OK;
}

sdb_status sdb__fts_reader(struct fts_table *table, sdb_txn *txn, struct inv_reader **out)
{
    if (table->writer && txn == table->instance->txn && !MUTANT(fts_reads_without_flush))
        return sdb__inv_writer_read(table->writer, out);
    return sdb__inv_reader_open(txn, &table->index, out);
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
    .find_function = sdb__fts_find_function, .call = sdb__fts_call,                                \
    .free_call_state = sdb__fts_free_call_state, .check = check_table, .flush = flush,             \
    .mark = mark, .rollback_to_mark = rollback_to_mark, .release = release, .discard = discard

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

const struct method sdb__fulltext_method = {
    .name = "fulltext",
    .is_index = true,
    .write = sdb__fts_index_write,
    .clear = sdb__fts_clear,
    SHARED_CALLBACKS,
};

const struct data_kind sdb__kind_fts5 = {
    KIND_SQLITE_FACTS("fts5-tables"), .methods = KIND_NAMES("fts5", "fts5vocab"),
    .rebuild = "INSERT INTO @(@) VALUES ('rebuild')"};

const struct data_kind sdb__kind_fulltext = {
    KIND_FACTS("fulltext-indexes"), .methods = KIND_NAMES("fulltext")};
