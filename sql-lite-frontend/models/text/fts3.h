/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3.h: what FTS3 and FTS4 tables do differently from FTS5 tables (sqlite.org/fts3.html).
 *
 * They share storage, scans and writes. `docid` takes the place of the rank column, and the
 * language column of the `languageid` option follows it.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS3_H
#define SDB_SQL_MODELS_TEXT_FTS3_H

#include "sql-lite-frontend/models/text/fts_query.h"

/* ---- fts3_tokenizer.c, fts3_tokenize_table.c ---------------------------------------------- */

/* Each language has its own terms: except for 0, they start with a NUL and the language's id. */
enum { FTS3_LANGUAGE_PREFIX_MAX = 5 };
size_t sdb__fts3_language_prefix(int32_t language, uint8_t out[FTS3_LANGUAGE_PREFIX_MAX]);

/* `words` are the name and the arguments; none means `simple`. Each run reads *language. */
SDB_MUST_USE sdb_status sdb__fts3_tokenizer(const sdb_allocator *allocator,
                                            const char *const *words, unsigned count,
                                            const int32_t *language, bool has_sqlite_unicode,
                                            struct tokenizer **out);

extern const struct method sdb__fts3tokenize_method;

/* ---- fts3_table.c ------------------------------------------------------------------------- */

/* Gives a configuration without columns those of a query. */
SDB_MUST_USE sdb_status sdb__fts3_columns_of(struct arena *arena, sdb_stmt *query,
                                             struct fts_config *config);
/* Sets table->config. */
SDB_MUST_USE sdb_status sdb__fts3_configure(struct fts_table *table, unsigned version);
sdb_status sdb__fts3_write(struct instance *instance, struct method_change *change);

/* ---- fts3_hits.c -------------------------------------------------------------------------- */

/* A matchable phrase: one that is not on the right side of a NOT. */
struct fts3_phrase {
    const struct text_phrase *syntax;
    uint32_t first_term;    /* the number of terms in the phrases before it */
    struct fts_match *leaf; /* searches the NEAR chain or lone phrase that it starts; or NULL */
};

/* An occurrence of a matchable phrase, whether or not its branch of the query matches the row. */
struct fts3_hit {
    uint32_t column, last; /* `last` is the position of its last token */
    uint32_t phrase;
};

/* The matchable phrases of a match, and their hits in one row. The match owns it. */
struct fts3_hits {
    struct fts_match *match;
    struct fts3_phrase *phrases;
    uint32_t phrase_count, term_count;
    uint32_t *numbers; /* by phrase of the query: its index in `phrases` */
    uint32_t *totals;  /* for matchinfo: hits and rows, by phrase and column; NULL at first */
    uint64_t total_bytes;
    int64_t rowid;
    struct fts3_hit *list; /* in the order of sdb__fts3_compare_hits */
    size_t count, capacity;
};

int sdb__fts3_compare_hits(const void *left, const void *right);

/* The value of matchinfo(), offsets() or snippet() for one row. */
SDB_MUST_USE sdb_status sdb__fts3_evaluate(struct fts_match *match, const struct fts_call *call,
                                           int64_t rowid, struct arena *arena, struct value *out);

/* ---- fts3_matchinfo.c, fts3_snippet.c ----------------------------------------------------- */

/* One call of a function. */
struct fts3_request {
    struct fts3_hits *hits;
    const struct fts_call *call;
    struct arena scratch;
    struct buffer result;
    bool is_null;
};

SDB_MUST_USE sdb_status sdb__fts3_matchinfo(struct fts3_request *request);
SDB_MUST_USE sdb_status sdb__fts3_offsets(struct fts3_request *request);
SDB_MUST_USE sdb_status sdb__fts3_snippet(struct fts3_request *request);

/* ---- content tables whose columns have changed (fts3_table.c, fts_table.c) ----------------- */

/* Describes the index as it is stored: without the columns that were added since it was built. */
SDB_MUST_USE sdb_status sdb__fts_stored_index(const struct fts_table *table, sdb_txn *txn,
                                              struct inv_index *out);
/* Like sdb__fts_writer, for all columns. The caller must clear the index. */
SDB_MUST_USE sdb_status sdb__fts_writer_to_clear(struct fts_table *table, struct inv_writer **out);

#endif
