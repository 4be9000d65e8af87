/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_api_write.c: the documents and the maintenance of <sdb/text.h>.
 *
 * The first change to an index attaches a writer to the transaction, through a hook that flushes it
 * before a commit or savepoint and frees it at the end. The hook is keyed by the keyspace and does
 * not refer to the handle, so all handles of an index share it and any may be closed early.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/inverted/search/text_api.h"
#include "index/inverted/store/inv_check.h"
#include "index/inverted/store/inv_writer.h"
#include "index/kv/core/txn_hook.h"

struct attached_writer {
    struct txn_hook hook;
    const sdb_allocator *allocator;
    struct inv_writer *writer;
};

static sdb_status notify(struct txn_hook *hook, enum txn_hook_event event)
{
    struct attached_writer *attached = (struct attached_writer *)hook;

    if (MUTANT(text_savepoint_not_flushed) && event == TXN_BEFORE_SAVEPOINT) return SDB_OK;
    if (event == TXN_BEFORE_COMMIT || event == TXN_BEFORE_SAVEPOINT)
        return sdb__inv_writer_flush(attached->writer);
    if (event == TXN_AFTER_ROLLBACK) {
        sdb__inv_writer_discard(attached->writer);
    } else {
        sdb__inv_writer_close(attached->writer);
        sdb__mem_free(attached->allocator, attached);
    }
    return SDB_OK;
}

/* *out is NULL if the transaction has not changed the index. */
static sdb_status find_writer(const sdb_txn *txn, const sdb_text *text, struct inv_writer **out)
{
    const struct txn_hook *hook;

    *out = NULL;
    if (!txn || !text) return FAIL(SDB_INVALID, "a transaction and a full-text index are required");
    hook = sdb__txn_hook_find(txn, text->index.keyspace);
    if (hook) *out = ((const struct attached_writer *)hook)->writer;
    return SDB_OK;
}

static sdb_status need_writer(sdb_txn *txn, const sdb_text *text, struct inv_writer **out)
{
    struct attached_writer *attached;

    TRY(find_writer(txn, text, out));
    if (*out) return SDB_OK;
    TRY(sdb__inv_writer_open(txn, &text->index, out));
    attached = sdb__mem_alloc(text->allocator, sizeof *attached);
    if (!attached) {
        sdb__inv_writer_close(*out);
        return FAIL(SDB_NOMEM, "out of memory changing a full-text index");
    }
    *attached = (struct attached_writer){
        {.owner = text->index.keyspace, .notify = notify}, text->allocator, *out};
    sdb__txn_hook_add(txn, &attached->hook);
    return SDB_OK;
}

sdb_status sdb__text_api_read(sdb_txn *txn, sdb_text *text, struct inv_reader **out)
{
    struct inv_writer *writer;

    TRY(find_writer(txn, text, &writer));
    if (writer) return sdb__inv_writer_read(writer, out);
    return sdb__inv_reader_open(txn, &text->index, out);
}

/* ---- documents ---------------------------------------------------------------------------- */

struct token_sink {
    struct inv_writer *writer;
    uint32_t column, count;
};

static sdb_status add_token(void *context, const struct text_token *token)
{
    struct token_sink *sink = context;

    if (!token->colocated || !sink->count) sink->count++;
    return sdb__inv_writer_token(sink->writer, token->text, token->size, sink->column,
                                 sink->count - 1);
}

static sdb_status write_document(struct inv_writer *writer, struct tokenizer *tokenizer, int64_t id,
                                 const sdb_slice *columns, size_t count)
{
    TRY(sdb__inv_writer_begin(writer, id));
    for (uint32_t i = 0; i < count; i++) {
        struct token_sink sink = {writer, i, 0};

        if (!columns[i].size) continue;
        if (!columns[i].data) return FAIL(SDB_INVALID, "column %u has a size but no data", i);
        TRY(sdb__tokenizer_run(tokenizer, TOKENIZE_DOCUMENT, columns[i].data, columns[i].size,
                               add_token, &sink));
    }
    return sdb__inv_writer_end(writer);
}

static sdb_status put(sdb_txn *txn, sdb_text *text, int64_t id, const sdb_slice *columns,
                      size_t count, bool must_be_new)
{
    struct inv_writer *writer;
    struct tokenizer *tokenizer;
    bool exists = false;
    sdb_status status;

    TRY(need_writer(txn, text, &writer));
    if (!columns || count != text->index.column_count)
        return FAIL(SDB_INVALID, "the full-text index has %u columns, but the document has %zu",
                    text->index.column_count, columns ? count : 0);
    if (must_be_new) TRY(sdb__inv_writer_contains(writer, id, &exists));
    if (exists)
        return FAIL(SDB_EXISTS, "the full-text index already has document %lld", (long long)id);
    TRY(sdb__text_api_borrow_tokenizer(text, &tokenizer));
    status = write_document(writer, tokenizer, id, columns, count);
    sdb__text_api_return_tokenizer(text, tokenizer);
    return status;
}

sdb_status sdb_text_add(sdb_txn *txn, sdb_text *text, int64_t id, const sdb_slice *columns,
                        size_t count)
{
    return put(txn, text, id, columns, count, true);
}

sdb_status sdb_text_replace(sdb_txn *txn, sdb_text *text, int64_t id, const sdb_slice *columns,
                            size_t count)
{
    return put(txn, text, id, columns, count, false);
}

sdb_status sdb_text_delete(sdb_txn *txn, sdb_text *text, int64_t id)
{
    struct inv_writer *writer;
    bool exists;

    TRY(need_writer(txn, text, &writer));
    TRY(sdb__inv_writer_contains(writer, id, &exists));
    if (!exists)
        return FAIL(SDB_NOTFOUND, "the full-text index has no document %lld", (long long)id);
    return sdb__inv_writer_delete(writer, id);
}

/* ---- maintenance -------------------------------------------------------------------------- */

sdb_status sdb__text_api_clear(sdb_txn *txn, sdb_text *text)
{
    struct inv_writer *writer;

    TRY(need_writer(txn, text, &writer));
    return sdb__inv_writer_clear(writer);
}

sdb_status sdb_text_optimize(sdb_txn *txn, sdb_text *text, sdb_progress_fn progress, void *context)
{
    struct inv_writer *writer;

    TRY(need_writer(txn, text, &writer));
    return sdb__inv_writer_optimize(writer, progress, context);
}

sdb_status sdb_text_check(sdb_txn *txn, sdb_text *text, sdb_progress_fn progress, void *context)
{
    struct inv_writer *writer;
    struct inv_summary summary;

    TRY(find_writer(txn, text, &writer));
    if (writer) TRY(sdb__inv_writer_flush(writer));
    return sdb__inv_check(txn, &text->index, progress, context, &summary);
}

sdb_status sdb_text_stat(sdb_txn *txn, sdb_text *text, sdb_text_stats *out_stats)
{
    sdb_text_stats stats = {.size = sizeof stats};
    struct inv_reader *reader;

    if (!out_stats || out_stats->size < sizeof out_stats->size)
        return FAIL(SDB_INVALID, "the size field of the full-text statistics is not set");
    TRY(sdb__text_api_read(txn, text, &reader));
    stats.documents = reader->doc_count;
    stats.words = reader->token_count;
    stats.segments = reader->segment_count;
    for (size_t i = 0; i < reader->segment_count; i++)
        stats.deleted_documents += reader->segments[i].doc_count - reader->segments[i].live_count;
    sdb__inv_reader_close(reader);
    sdb__mem_give(out_stats, &stats, sizeof stats);
    return SDB_OK;
}
