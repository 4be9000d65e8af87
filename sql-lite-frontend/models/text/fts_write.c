/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_write.c: INSERT, UPDATE and DELETE, and the check that the index agrees with the content.
 *
 * The index deletes and replaces documents by rowid, so no change needs the old text. Only a table
 * with stored content refuses a duplicate rowid; in the others the new document replaces the old.
 */
#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/inverted/store/inv_check.h"
#include "engine/pager/superblock.h"
#include "index/inverted/store/inv_remove.h"
#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts3.h"
#include "sql-lite-frontend/models/text/fts_locale.h"
#include "sql-lite-frontend/method/drift.h"

enum { RANDOM_ROWID_TRIES = 100, TOKENS_PER_CHECK = 65536 };

/* ---- tokenizing a row --------------------------------------------------------------------- */

/* The tokens of a row, on their way to a writer, a checksum or a list. */
struct feed {
    struct run *run;
    struct inv_writer *writer;
    struct inv_checksum checksum;
    struct arena texts; /* of `terms` */
    sdb_slice *terms;
    size_t term_count, term_capacity;
    uint32_t column, positions;
    struct inv_rowids *drifting; /* if set, a checksum lists here the rows that may drift */
};

static uint32_t next_offset(struct feed *feed, const struct text_token *token)
{
    if (!token->colocated || !feed->positions) feed->positions++;
    return feed->positions - 1;
}

static sdb_status write_token(void *context, const struct text_token *token)
{
    struct feed *feed = context;
    const uint32_t offset = next_offset(feed, token);

    if (feed->positions % TOKENS_PER_CHECK == 0) TRY(run_check(feed->run));
    return sdb__inv_writer_token(feed->writer, token->text, token->size, feed->column, offset);
}

static sdb_status sum_token(void *context, const struct text_token *token)
{
    struct feed *feed = context;
    const uint32_t offset = next_offset(feed, token);

    sdb__inv_checksum_token(&feed->checksum, token->text, token->size, feed->column, offset);
    return feed->positions % TOKENS_PER_CHECK ? SDB_OK : run_check(feed->run);
}

static sdb_status list_token(void *context, const struct text_token *token)
{
    struct feed *feed = context;
    const char *term = sdb__string_keep(&feed->texts, token->text, token->size);

    if (!term) return SDB_NOMEM;
    TRY(sdb__mem_reserve(feed->texts.allocator, &feed->terms, &feed->term_capacity,
                         feed->term_count + 1, sizeof *feed->terms));
    feed->terms[feed->term_count++] = (sdb_slice){term, token->size};
    return feed->term_count % TOKENS_PER_CHECK ? SDB_OK : run_check(feed->run);
}

static sdb_status tokenize_row(struct fts_table *table, const struct value *values,
                               text_token_fn emit, struct feed *feed)
{
    const struct instance *instance = table->instance;
    struct tokenizer *tokenizer;

    TRY(sdb__fts_unicode_read(table, feed->writer ? instance->txn
                                                  : instance_txn(instance, feed->run)));
    TRY(sdb__fts_tokenizer(table, &tokenizer));
    if (table->config.language)
        table->language = fts_language_of(&values[table->config.column_count]);
    for (unsigned i = 0; i < table->config.column_count; i++) {
        struct value text = values[i];
        sdb_status status;

        if (table->config.unindexed[i] || text.type == VALUE_NULL) continue;
        if (!value_is_bytes(&text)) {
            sdb__arena_reset(&table->scratch);
            TRY(sdb__value_to_text(&table->scratch, &values[i], &text));
        }
        feed->column = i;
        feed->positions = 0;
        tokenizer->locale = table->config.locale ? sdb__fts_locale_take(&text) : NULL;
        status = sdb__tokenizer_run(tokenizer, TOKENIZE_DOCUMENT, text.data, text.size, emit, feed);
        tokenizer->locale = NULL;
        TRY(status);
    }
    return SDB_OK;
}

/* Whether another build may have indexed other tokens for this value of a column. */
static bool may_drift(const struct fts_table *table, unsigned column, struct value text)
{
    char old[NUMERAL_MOST];

    if (table->config.unindexed[column] || text.type == VALUE_NULL) return false;
    if (sdb__fts_old_real_text(&text, old)) return true;
    if (!value_is_bytes(&text)) return table->tokenizer->drift == TOKENIZER_DRIFT_ANY;
    if (table->config.locale) (void)sdb__fts_locale_take(&text);
    return sdb__tokenizer_may_drift(table->tokenizer, text.data, text.size);
}

static bool has_locale(const struct fts_table *table, const struct value *values)
{
    for (unsigned i = 0; i < table->config.column_count; i++) {
        struct value value = values[i];

        if (sdb__fts_locale_take(&value)) return true;
    }
    return false;
}

sdb_status sdb__fts_index_row(struct fts_table *table, struct run *run, int64_t rowid,
                              const struct value *values)
{
    struct feed feed = {.run = run};

    /* Earlier releases would drop the locale, and index the row again without it. */
    if (table->config.locale && has_locale(table, values))
        TRY(sdb__txn_need_feature(table->instance->txn, FEATURE_SQL_3_54));
    TRY(sdb__fts_writer(table, &feed.writer));
    for (unsigned i = table->index.column_count; i < table->config.column_count; i++)
        if (values[i].type != VALUE_NULL)
            return FAIL(SDB_INVALID, "column %s was added after %s was built; run its 'rebuild' "
                        "command", table->config.names[i], table->instance->name);
    table->generation++;
    TRY(sdb__inv_writer_begin(feed.writer, rowid));
    TRY(tokenize_row(table, values, write_token, &feed));
    return sdb__inv_writer_end(feed.writer);
}

sdb_status sdb__fts_delete_row(struct fts_table *table, int64_t rowid)
{
    struct inv_writer *writer;

    TRY(sdb__fts_writer(table, &writer));
    table->generation++;
    if (rowid == table->highest) table->knows_highest = false;
    TRY(sdb__inv_writer_delete(writer, rowid));
    return fts_has_records(table) ? sdb__fts_record_delete(table, rowid) : SDB_OK;
}

/* Without the content, no migration can replace the terms of old reals (fts_old_reals.c). */
static sdb_status list_old_reals(struct fts_table *table, const struct value *values,
                                 struct feed *feed)
{
    for (unsigned i = 0; i < table->config.column_count; i++) {
        char text[NUMERAL_MOST];
        const size_t size = sdb__fts_old_real_text(&values[i], text);

        if (size && !table->config.unindexed[i])
            TRY(sdb__tokenizer_run(table->tokenizer, TOKENIZE_DOCUMENT, (const uint8_t *)text,
                                   (uint32_t)size, list_token, feed));
    }
    return SDB_OK;
}

sdb_status sdb__fts_delete_terms(struct fts_table *table, const struct method_change *change)
{
    const sdb_allocator *allocator = table->instance->allocator;
    struct feed feed = {.run = change->run, .texts.allocator = allocator};
    sdb_status status;

    TRY(sdb__fts_writer(table, &feed.writer));
    table->generation++;
    status = tokenize_row(table, change->values, list_token, &feed);
    if (status == SDB_OK) status = list_old_reals(table, change->values, &feed);
    if (status == SDB_OK)
        status = sdb__inv_remove_terms(
            feed.writer, &(struct inv_removal){allocator, change->rowid.i, feed.terms,
                                               feed.term_count, sdb__fts_progress, change->run});
    sdb__mem_free(allocator, feed.terms);
    sdb__arena_done(&feed.texts);
    return status == SDB_END ? sdb__fts_delete_row(table, change->rowid.i)
                             : sdb__fts_stopped(change->run, status);
}

sdb_status sdb__fts_clear(struct instance *instance)
{
    struct fts_table *table = instance->self;
    struct inv_writer *writer;

    TRY(sdb__fts_writer_to_clear(table, &writer));
    table->generation++;
    table->knows_highest = false;
    TRY(sdb__inv_writer_clear(writer));
    return sdb__fts_unicode_use_sqlite(table);
}

sdb_status sdb__fts_index_write(struct instance *instance, struct method_change *change)
{
    bool has_entry = true;

    if (change->kind != CHANGE_DELETE)
        return sdb__fts_index_row(instance->self, change->run, change->rowid.i, change->values);
    if (instance->drift & DRIFT_FILTER) {
        struct inv_writer *writer;

        TRY(sdb__fts_writer(instance->self, &writer));
        TRY(sdb__inv_writer_contains(writer, change->old_rowid.i, &has_entry));
    }
    return has_entry ? sdb__fts_delete_row(instance->self, change->old_rowid.i) : SDB_OK;
}

/* ---- rowids ------------------------------------------------------------------------------- */

sdb_status sdb__fts_require_rowid(const struct fts_table *table, struct method_change *change)
{
    if (change->rowid.type == VALUE_INT) return SDB_OK;
    change->conflict = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "datatype mismatch; the rowid of table \"%s\" must be an integer",
                table->instance->name);
}

static sdb_status learn_highest(struct fts_table *table)
{
    sdb_status status;

    if (table->knows_highest) return SDB_OK;
    status = sdb__fts_highest_rowid(table, &table->highest);
    table->knows_highest = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status choose_rowid(struct fts_table *table, struct method_change *change)
{
    const struct instance *instance = table->instance;
    bool is_taken = true;

    TRY(learn_highest(table));
    if (!table->knows_highest || table->highest < INT64_MAX) {
        change->rowid = value_int(sdb__number_next(instance->txn, instance->keyspaces[1],
                                                   table->knows_highest ? table->highest : 0));
        return SDB_OK;
    }
    for (int i = 0; i < RANDOM_ROWID_TRIES && is_taken; i++) {
        change->rowid = value_int((int64_t)(random_next(change->run->random) >> 2) + 1);
        TRY(sdb__fts_row_exists(table, instance->txn, change->rowid.i, &is_taken));
    }
    if (!is_taken) return SDB_OK;
    return FAIL(SDB_FULL, "database or disk is full; table \"%s\" has no rowid left",
                instance->name);
}

static sdb_status check_unique(struct fts_table *table, const struct method_change *change)
{
    const int64_t rowid = change->rowid.i;
    bool is_taken;

    if (table->config.content != FTS_CONTENT_STORED || change->conflict == CONFLICT_REPLACE)
        return SDB_OK;
    TRY(learn_highest(table));
    if (!table->knows_highest || rowid > table->highest) return SDB_OK;
    TRY(sdb__fts_row_exists(table, table->instance->txn, rowid, &is_taken));
    if (!is_taken) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "constraint failed; rowid %" PRId64 " already exists in %s", rowid,
                table->instance->name);
}

/* ---- changes of an fts5 table ------------------------------------------------------------- */

static sdb_status put_row(struct fts_table *table, const struct method_change *change)
{
    const int64_t rowid = change->rowid.i;

    TRY(sdb__fts_index_row(table, change->run, rowid, change->values));
    if (rowid > table->highest) table->highest = rowid;
    return fts_has_records(table) ? sdb__fts_record_put(table, rowid, change->values) : SDB_OK;
}

static sdb_status insert_row(struct fts_table *table, struct method_change *change)
{
    /* FTS5 chooses rowids by its content or its sizes, and with neither it needs them given. */
    const bool chooses = table->config.content == FTS_CONTENT_STORED || table->config.columnsize;

    if (change->rowid.type == VALUE_NULL && chooses) {
        TRY(choose_rowid(table, change));
    } else {
        TRY(sdb__fts_require_rowid(table, change));
        TRY(check_unique(table, change));
    }
    return put_row(table, change);
}

static sdb_status replace_row(struct fts_table *table, const struct method_change *change)
{
    if (change->rowid.i != change->old_rowid.i && !MUTANT(fts_update_keeps_old_rowid))
        TRY(sdb__fts_delete_row(table, change->old_rowid.i));
    return put_row(table, change);
}

/* Updates the unindexed columns of a contentless row, if it still exists. */
static sdb_status update_record(struct fts_table *table, const struct method_change *change)
{
    bool exists;

    TRY(sdb__fts_row_exists(table, table->instance->txn, change->rowid.i, &exists));
    return exists ? sdb__fts_record_put(table, change->rowid.i, change->values) : SDB_OK;
}

/* The columns that an UPDATE does not assign keep their locales, which a scan does not return. */
static sdb_status update_localized(struct fts_table *table, const struct method_change *change,
                                   struct arena *arena)
{
    const unsigned count = table->config.column_count;
    struct value *values = sdb__arena_alloc(arena, count * sizeof *values);
    struct method_change localized = *change;
    sdb_status status;

    if (!values) return SDB_NOMEM;
    status = sdb__fts_content_get(table, change->run, change->old_rowid.i,
                                  &(struct fts_row){values, NULL, arena, true});
    if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    for (unsigned i = 0; i < count; i++)
        if (change->assigned[i] || status == SDB_NOTFOUND) values[i] = change->values[i];
    localized.values = values;
    return replace_row(table, &localized);
}

static sdb_status update_row(struct fts_table *table, struct method_change *change)
{
    const struct fts_config *config = &table->config;
    const char *name = table->instance->name;
    const bool moves = change->rowid.i != change->old_rowid.i;
    struct arena old_texts = {.allocator = table->instance->allocator};
    bool sets_any = false, sets_all = true;
    sdb_status status;

    for (unsigned i = 0; i < config->column_count; i++) {
        sets_any |= !config->unindexed[i] && change->assigned[i];
        sets_all &= config->unindexed[i] || change->assigned[i];
    }
    if (!moves && !sets_any && config->contentless_unindexed) return update_record(table, change);
    if (config->content == FTS_CONTENT_NONE && !config->contentless_delete)
        return FAIL(SDB_INVALID, "cannot UPDATE contentless %s table: %s",
                    table->instance->method->name, name);
    if (config->content == FTS_CONTENT_NONE && !moves && !sets_any) return SDB_OK;
    if (config->content == FTS_CONTENT_NONE && !sets_all)
        return FAIL(SDB_INVALID,
                    "cannot UPDATE a subset of columns on fts5 contentless-delete table: %s", name);
    if (moves) TRY(check_unique(table, change));
    if (!config->locale || config->content == FTS_CONTENT_NONE) return replace_row(table, change);
    status = update_localized(table, change, &old_texts);
    sdb__arena_done(&old_texts);
    return status;
}

sdb_status sdb__fts_change_row(struct fts_table *table, struct method_change *change)
{
    if (change->kind == CHANGE_UPDATE) return update_row(table, change);
    if (change->kind == CHANGE_INSERT) return insert_row(table, change);
    if (table->config.content == FTS_CONTENT_NONE && !table->config.contentless_delete)
        return FAIL(SDB_INVALID, "cannot DELETE from contentless %s table: %s",
                    table->instance->method->name, table->instance->name);
    return sdb__fts_delete_row(table, change->old_rowid.i);
}

sdb_status sdb__fts_table_write(struct instance *instance, struct method_change *change)
{
    struct fts_table *table = instance->self;
    const struct fts_config *config = &table->config;
    const bool is_command = fts_is_command(table, change);

    TRY(sdb__fts_check_recursion(table));
    if (!config->locale && !config->fts3_version && change->kind != CHANGE_DELETE &&
        has_locale(table, change->values))
        return FAIL(SDB_INVALID, "datatype mismatch; fts5_locale() requires locale=1");
    TRY(is_command ? sdb__fts_command(table, change) : sdb__fts_change_row(table, change));
    if (change->kind == CHANGE_INSERT && !is_command && change->conflict != CONFLICT_REPLACE)
        return SDB_OK;
    return sdb__fts_apply_secure_delete(table);
}

/* ---- checking ----------------------------------------------------------------------------- */

static sdb_status sum_row(struct fts_table *table, struct feed *feed, int64_t rowid,
                          const struct value *values)
{
    TRY(run_check(feed->run));
    sdb__inv_checksum_document(&feed->checksum, rowid);
    for (unsigned i = 0; feed->drifting && i < table->config.column_count; i++) {
        struct inv_rowids *list = feed->drifting;

        if (!may_drift(table, i, values[i])) continue;
        TRY(sdb__mem_reserve(table->instance->allocator, &list->items, &list->capacity,
                             list->count + 1, sizeof *list->items));
        list->items[list->count++] = rowid;
        return SDB_OK;
    }
    return tokenize_row(table, values, sum_token, feed);
}

static sdb_status sum_keys(struct fts_table *table, struct feed *feed, struct method_rows *rows,
                           uint64_t *count)
{
    const struct value *keys;
    sdb_status status;
    int64_t rowid;

    while ((status = sdb__method_rows_next(rows, &rowid, &keys)) == SDB_OK) {
        TRY(sum_row(table, feed, rowid, keys));
        ++*count;
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status sum_content(struct fts_table *table, struct feed *feed, uint64_t *count)
{
    struct arena texts = {.allocator = table->instance->allocator};
    const struct fts_row row = {.values = table->row, .arena = &texts, .is_localized = true};
    struct fts_rows rows;
    sdb_status status = sdb__fts_rows_open(&rows, table, feed->run, FTS_ALL_ROWS);

    while (status == SDB_OK) {
        int64_t rowid;

        sdb__arena_reset(&texts);
        status = sdb__fts_rows_next(&rows, &rowid, &row);
        if (status == SDB_OK) status = sum_row(table, feed, rowid, row.values);
        *count += status == SDB_OK;
    }
    sdb__fts_rows_close(&rows);
    sdb__arena_done(&texts);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status sum_rows(struct fts_table *table, struct feed *feed, struct method_rows *rows,
                           uint64_t *count)
{
    sdb__inv_checksum_init(&feed->checksum, table->index.detail);
    return rows ? sum_keys(table, feed, rows, count) : sum_content(table, feed, count);
}

static sdb_status find_document(void *reader, int64_t rowid)
{
    uint32_t ordinal;

    return sdb__inv_reader_find(reader, rowid, &ordinal) ? SDB_OK : SDB_NOTFOUND;
}

static sdb_status judge_keys(struct fts_table *table, struct run *run, uint64_t document_count)
{
    struct inv_reader *reader;

    TRY(sdb__fts_reader(table, instance_txn(table->instance, run), &reader));
    const sdb_status status =
        sdb__method_judge_index(table->instance, run, document_count, find_document, reader);

    sdb__inv_reader_close(reader);
    return status;
}

/* Compares again, without the tokens that may have drifted. Rows come in rowid order. */
static sdb_status judge_tokens(struct fts_table *table, struct run *run, struct method_rows *rows,
                               const struct inv_index *index)
{
    const struct instance *instance = table->instance;
    struct inv_rowids drifting = {0};
    struct feed feed = {.run = run, .drifting = &drifting};
    struct inv_summary summary = {0};
    uint64_t count = 0;
    bool awaits_migration;

    if (rows) sdb__method_rows_rewind(rows);
    sdb_status status = sum_rows(table, &feed, rows, &count);

    if (status == SDB_OK)
        status = sdb__fts_stopped(run, sdb__inv_check_except(instance_txn(instance, run), index,
                                                             &drifting, sdb__fts_progress, run,
                                                             &summary));
    sdb__mem_free(instance->allocator, drifting.items);
    TRY(status);
    if (feed.checksum.sum != summary.checksum)
        return FAIL(SDB_CORRUPT, "the full-text index of %s does not match its content",
                    instance->name);
    TRY(sdb__fts_awaits_migration(instance, run, &awaits_migration));
    if (awaits_migration) return SDB_OK; /* a search that could miss an old real fails */
    return rows ? sdb__drift_fail("index", instance->name, "run REINDEX")
                : sdb__drift_fail("table", instance->name, "run its 'rebuild' command");
}

sdb_status sdb__fts_verify(struct fts_table *table, struct run *run, struct method_rows *rows,
                           bool compares)
{
    const struct instance *instance = table->instance;
    struct feed feed = {.run = run};
    struct inv_summary summary;
    struct inv_index index;
    uint64_t count = 0;

    if (table->writer) TRY(sdb__inv_writer_flush(table->writer));
    TRY(sdb__fts_stored_index(table, instance_txn(instance, run), &index));
    TRY(sdb__fts_stopped(run, sdb__inv_check(instance_txn(instance, run), &index,
                                             sdb__fts_progress, run, &summary)));
    if (!compares) return SDB_OK;
    TRY(sum_rows(table, &feed, rows, &count));
    if (instance->drift && feed.checksum.sum != summary.checksum)
        return judge_keys(table, run, summary.doc_count);
    if (count != summary.doc_count)
        return FAIL(SDB_CORRUPT, "the full-text index of %s has %" PRIu64 " rows, but its content "
                    "has %" PRIu64, instance->name, summary.doc_count, count);
    if (table->config.content == FTS_CONTENT_NONE || feed.checksum.sum == summary.checksum)
        return SDB_OK;
    /* Programs compare external content to learn that it has changed, which looks like drift. */
    if (table->config.content == FTS_CONTENT_EXTERNAL)
        return FAIL(SDB_CORRUPT, "the full-text index of %s does not match its content; the "
                    "content or the tokenizer has changed, so run the 'rebuild' command",
                    instance->name);
    return judge_tokens(table, run, rows, &index);
}
