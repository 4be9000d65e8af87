/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_unicode.c: records which character properties the tokens of an FTS table come from.
 *
 * A table uses SQLite's, and has a marker that says so. Releases up to 0.6.0 used utf8proc's, as a
 * fulltext index does. Their tables have no marker, and keep those properties until they are
 * emptied, because a query must be tokenized as the documents were.
 *
 * Another connection or a rollback can change the marker, so each query and each row reads it.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/models/text/fts_table.h"

/* The bit of semantics version 7, which 0.6.0 refuses. */
enum { FEATURE_SQL_SQLITE_TOKENS = 1 << 30 };

static const uint8_t marker_bytes[] = {INV_FIRST_FREE_PREFIX, 'u', 'n', 'i', 'c', 'o', 'd', 'e'};
static const sdb_slice marker = {marker_bytes, sizeof marker_bytes};

static bool may_have_marker(const struct fts_table *table)
{
    const struct fts_config *config = &table->config;

    if (!config->fts3_version) return !table->instance->method->is_index;
    return config->tokenizer_word_count && !ascii_casecmp(config->tokenizer_words[0], "unicode61");
}

sdb_status sdb__fts_unicode_read(struct fts_table *table, sdb_txn *txn)
{
    sdb_slice value;

    if (!may_have_marker(table)) return SDB_OK;
    const sdb_status status = sdb_get(txn, table->index.keyspace, marker, &value);

    if (status != SDB_NOTFOUND) TRY(status);
    if (table->has_sqlite_unicode == (status == SDB_OK)) return SDB_OK;
    table->has_sqlite_unicode = status == SDB_OK;
    sdb__tokenizer_free(table->tokenizer);
    table->tokenizer = NULL;
    return SDB_OK;
}

sdb_status sdb__fts_unicode_use_sqlite(struct fts_table *table)
{
    sdb_txn *txn = table->instance->txn;

    if (!may_have_marker(table)) return SDB_OK;
    TRY(sdb__txn_need_feature(txn, FEATURE_SQL_SQLITE_TOKENS));
    return sdb_put(txn, table->index.keyspace, marker, (sdb_slice){"6.1", strlen("6.1")});
}

sdb_status sdb__fts_unicode_use_utf8proc(struct fts_table *table)
{
    int64_t highest;

    TRY(sdb__fts_unicode_read(table, table->instance->txn));
    if (!may_have_marker(table) || !table->has_sqlite_unicode) return SDB_OK;
    const sdb_status status = sdb__fts_highest_rowid(table, &highest);

    return status == SDB_END ? sdb_del(table->instance->txn, table->index.keyspace, marker)
                             : status;
}
