/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_config.h: parsers for the arguments of full-text tables and indexes, and for rank functions.
 *
 * They touch no database. Results lie in the caller's arena. Bad input is SDB_INVALID, with FTS5's
 * message where it has one.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS_CONFIG_H
#define SDB_SQL_MODELS_TEXT_FTS_CONFIG_H

#include "engine/value/value.h"
#include "index/inverted/analysis/text_query.h"

enum { FTS_RANK_ARGS_MAX = 2000, FTS_PREFIXES_MAX = 31 };

/* Where the text of the documents is kept. */
enum fts_content {
    FTS_CONTENT_STORED,   /* in the fts5 table */
    FTS_CONTENT_NONE,     /* content='' */
    FTS_CONTENT_EXTERNAL, /* content=table */
    FTS_CONTENT_INDEXED   /* in the table of a fulltext index */
};

/* A call such as bm25(10.0, 1.0), which computes the rank column. */
struct fts_rank {
    const char *function; /* in lower case */
    const struct value *args;
    unsigned arg_count;
};

struct fts_config {
    unsigned column_count;
    const char *const *names;
    const bool *unindexed; /* by column */
    const char *tokenize;  /* NULL: the default tokenizer */
    enum text_query_detail detail;
    enum fts_content content;
    const char *content_table, *content_rowid; /* FTS_CONTENT_EXTERNAL */
    bool columnsize, contentless_delete, contentless_unindexed, locale, tokendata;
    struct fts_rank rank; /* the default; an fts5 table may store another */
    unsigned prefix_count;
    uint16_t prefix_lengths[FTS_PREFIXES_MAX]; /* only of FTS5 */

    unsigned fts3_version; /* 3 or 4; otherwise 0, as are the following */
    const char **tokenizer_words, **notindexed;
    unsigned tokenizer_word_count, notindexed_count;
    const char *language; /* the column of the `languageid` option, or NULL */
    bool is_descending;
};

/* A row of the content has the text columns, and then the language if there is one. */
static inline unsigned fts_row_width(const struct fts_config *config)
{
    return config->column_count + (config->language != NULL);
}

/* A stored record may go on with the locale of each column. */
static inline unsigned fts_record_width(const struct fts_config *config)
{
    return config->locale ? 2 * config->column_count : fts_row_width(config);
}

static inline const char *fts_row_name(const struct fts_config *config, unsigned column)
{
    return column < config->column_count ? config->names[column] : config->language;
}

/* The arguments of CREATE VIRTUAL TABLE `table` USING fts5(…). */
SDB_MUST_USE sdb_status sdb__fts_config_table(struct arena *arena, const char *table,
                                              const char *const *args, unsigned arg_count,
                                              struct fts_config *out);

/* The keys, which are not copied, and the WITH arguments of CREATE INDEX … USING fulltext. */
SDB_MUST_USE sdb_status sdb__fts_config_index(struct arena *arena, const char *const *keys,
                                              unsigned key_count, const char *const *args,
                                              unsigned arg_count, struct fts_config *out);

/* Parses `name(literal, …)`. As in FTS5, what follows the closing parenthesis is ignored. */
SDB_MUST_USE sdb_status sdb__fts_rank_parse(struct arena *arena, const char *text,
                                            struct fts_rank *out);

/*
 * The arguments of USING fts3(…) or fts4(…). If the columns are those of the content table,
 * column_count is 0, and sdb__fts3_config_columns completes the result.
 */
SDB_MUST_USE sdb_status sdb__fts3_config(struct arena *arena, unsigned version,
                                         const char *const *args, unsigned arg_count,
                                         struct fts_config *out);
SDB_MUST_USE sdb_status sdb__fts3_config_columns(struct arena *arena, const char *const *names,
                                                 unsigned count, struct fts_config *config);

#endif
