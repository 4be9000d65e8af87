/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/text.h: full-text indexes without SQL. examples/text_search.c is a complete program.
 *
 * An index maps the words of documents to their ids. A document is an int64 id and one UTF-8 text
 * for each column. The index does not store the texts: keep them in a keyspace of your own, and
 * write both in one transaction.
 *
 *   - Changes are part of the caller's transaction. They are buffered, and written automatically
 *     before a search, a savepoint or the commit, which can therefore report their errors.
 *   - A transaction sees its own changes. Concurrent transactions conflict only if they write the
 *     same id, or if one is serializable and has searched an index that the other changes.
 *   - A call that fails changes nothing. Besides the errors named below, any call may return
 *     SDB_NOMEM, SDB_IO or SDB_CORRUPT, and SDB_INVALID for a NULL or out-of-range argument.
 *   - Any number of threads may use one sdb_text at once, each with its own transaction. Results
 *     belong to their transaction's thread.
 */
#ifndef SDB_TEXT_H
#define SDB_TEXT_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_TEXT_COLUMNS_MAX 2000u

typedef struct sdb_text sdb_text;
typedef struct sdb_text_results sdb_text_results;

/* ---- indexes ------------------------------------------------------------------------------ */

/* What an index stores for each word of a document. Less detail makes it smaller. */
typedef enum sdb_text_detail {
    SDB_TEXT_POSITIONS = 0, /* its column and position */
    SDB_TEXT_COLUMNS,       /* its column: no phrases, NEAR, ^, highlights or snippets */
    SDB_TEXT_FREQUENCIES    /* neither: also no column filters or weights */
} sdb_text_detail;

/* Zero in a field means its default. Set `size` to sizeof(sdb_text_options). */
typedef struct sdb_text_options {
    size_t size;
    const char *const *columns; /* distinct names, for queries; default: one column, "text" */
    size_t column_count;
    /*
     * As FTS5's `tokenize` option: "unicode61" (the default), "english", "porter", "trigram",
     * "snowball german" and others. docs/models/text.md lists them.
     */
    const char *tokenizer;
    sdb_text_detail detail;
} sdb_text_options;

/*
 * Creates an index in the keyspace `name`, commits that, and opens it. The options (NULL: the
 * defaults) are stored with it. SDB_EXISTS if that keyspace exists and is not empty. SDB_INVALID
 * for an unknown tokenizer or a repeated column name; SDB_LIMIT for too many columns.
 */
SDB_API SDB_MUST_USE sdb_status sdb_text_create(sdb_db *db, const char *name,
                                                const sdb_text_options *options,
                                                sdb_text **out_text);

/* SDB_NOTFOUND if the keyspace is missing or empty; SDB_INVALID if it holds something else. */
SDB_API SDB_MUST_USE sdb_status sdb_text_open(sdb_db *db, const char *name, sdb_text **out_text);

/*
 * Frees the handle, after its results have been closed and before sdb_close. Open transactions keep
 * their changes. Accepts NULL.
 */
SDB_API void sdb_text_close(sdb_text *text);

/* The index's options, borrowed until it is closed. */
SDB_API const sdb_text_options *sdb_text_get_options(const sdb_text *text);

/* The index's keyspace. Pass it to sdb_keyspace_drop to remove the index; do not write to it. */
SDB_API sdb_keyspace *sdb_text_keyspace(const sdb_text *text);

/* ---- documents; `txn` must be an SDB_TXN_WRITE transaction -------------------------------- */

/*
 * Adds a document. `count` must be the number of columns. SDB_EXISTS if the id is in use.
 * SDB_LIMIT if a text has 2 GiB or more. Only the first 32,768 bytes of a word are indexed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_text_add(sdb_txn *txn, sdb_text *text, int64_t id,
                                             const sdb_slice *columns, size_t count);

/* The same, but it replaces the document with this id if there is one. */
SDB_API SDB_MUST_USE sdb_status sdb_text_replace(sdb_txn *txn, sdb_text *text, int64_t id,
                                                 const sdb_slice *columns, size_t count);

/* SDB_NOTFOUND if there is no such document. */
SDB_API SDB_MUST_USE sdb_status sdb_text_delete(sdb_txn *txn, sdb_text *text, int64_t id);

/* ---- searching ---------------------------------------------------------------------------- */

typedef enum sdb_text_syntax {
    /*
     * a b, a AND b, a OR b, a NOT b, (groups), "a phrase", NEAR(a b, 5), ^first, prefix*, *suffix,
     * fuzzy~1, fuzzy~2, column: a, {column column}: a
     */
    SDB_TEXT_QUERY = 0,
    SDB_TEXT_ANY_WORDS, /* free text without operators; a document must have one of its words */
    SDB_TEXT_ALL_WORDS  /* the same, but a document must have all of them */
} sdb_text_syntax;

typedef enum sdb_text_order {
    SDB_TEXT_BY_SCORE = 0, /* highest first; equal scores by ascending id */
    SDB_TEXT_BY_ID,
    SDB_TEXT_BY_ID_DESC
} sdb_text_order;

/* A prefix, suffix or fuzzy term is scored as one word. */
typedef enum sdb_text_ranking {
    SDB_TEXT_BM25 = 0,  /* k1 = 1.2, b = 0.75, idf = ln(1 + (N - n + 0.5) / (n + 0.5)) */
    SDB_TEXT_BM25_FTS5, /* the value of FTS5's bm25(), with a positive sign */
    SDB_TEXT_TFIDF      /* (1 + ln((N + 1) / (n + 1))) * sqrt(frequency / document length) */
} sdb_text_ranking;

/* Zero in a field means its default. Set `size` to sizeof(sdb_text_search_options). */
typedef struct sdb_text_search_options {
    size_t size;
    uint64_t limit; /* the maximum number of results; default: all. A low one speeds ranking up. */
    sdb_text_syntax syntax;
    sdb_text_order order;
    sdb_text_ranking ranking;
    const double *weights; /* of the first `weight_count` columns: finite, at least 0; default 1 */
    size_t weight_count;
    /*
     * Default 256 MiB. A prefix, suffix or fuzzy term takes 8 bytes per matching document, and 8
     * more per document and per occurrence if positions are needed. Ranking takes 24 per result.
     */
    size_t memory_bytes;
    /* Called in long loops with (context, 0, 0). A non-zero result gives SDB_CANCELLED. */
    sdb_progress_fn progress;
    void *context;
} sdb_text_search_options;

/*
 * Parses `query` and opens its results, which do not see later changes. `options` may be NULL.
 * SDB_INVALID for a malformed query, with its position in the message. SDB_LIMIT for more than
 * 65,536 terms or 256 levels. Use the results only while the transaction is open.
 */
SDB_API SDB_MUST_USE sdb_status sdb_text_search(sdb_txn *txn, sdb_text *text, const char *query,
                                                const sdb_text_search_options *options,
                                                sdb_text_results **out_results);

/*
 * Moves to the next result, or returns SDB_END. `out_score` may be NULL. SDB_LIMIT if the search
 * exceeds memory_bytes, or a fuzzy term has more than 255 characters. An error in the search, or a
 * cancellation, is final: later calls return it again.
 */
SDB_API SDB_MUST_USE sdb_status sdb_text_next(sdb_text_results *results, int64_t *out_id,
                                              double *out_score);

/* Counts all matches, whatever the limit. It does not move the results. */
SDB_API SDB_MUST_USE sdb_status sdb_text_count(sdb_text_results *results, uint64_t *out_count);

/* Accepts NULL. It may be called after the transaction has ended. */
SDB_API void sdb_text_results_close(sdb_text_results *results);

/* Zero in a field means its default. Set `size` to sizeof(sdb_text_markup). */
typedef struct sdb_text_markup {
    size_t size;
    const char *open, *close; /* around each match; default "<b>" and "</b>" */
    const char *ellipsis;     /* where a snippet cuts the text; default "..." */
    unsigned max_words;       /* in a snippet; default 16 */
    unsigned escape_html;     /* not 0: escapes & < > " and ' in the document's text */
} sdb_text_markup;

/*
 * Marks the matches of the current result in `original`, the text that was indexed for `column`.
 * `markup` may be NULL. *out_marked is followed by a NUL, and is borrowed until the next call of
 * either function on these results. SDB_INVALID without a current result, or without positions.
 */
SDB_API SDB_MUST_USE sdb_status sdb_text_highlight(sdb_text_results *results, size_t column,
                                                   sdb_slice original,
                                                   const sdb_text_markup *markup,
                                                   sdb_slice *out_marked);

/* The same for the fragment of `original` that shows the most of the query. */
SDB_API SDB_MUST_USE sdb_status sdb_text_snippet(sdb_text_results *results, size_t column,
                                                 sdb_slice original, const sdb_text_markup *markup,
                                                 sdb_slice *out_marked);

/* ---- maintenance -------------------------------------------------------------------------- */

/*
 * Merges the index into one segment without deleted documents. Background merges make this
 * optional. The transaction then conflicts with all concurrent writers of the index. `progress`
 * may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_text_optimize(sdb_txn *txn, sdb_text *text,
                                                  sdb_progress_fn progress, void *context);

/* Reads and verifies the whole index. SDB_CORRUPT names the first fault. `progress` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_text_check(sdb_txn *txn, sdb_text *text,
                                               sdb_progress_fn progress, void *context);

typedef struct sdb_text_stats {
    size_t size; /* sizeof(sdb_text_stats), set by the caller */
    uint64_t documents;
    uint64_t words;             /* in all documents, with repetitions */
    uint64_t deleted_documents; /* that take space until they are merged away */
    uint64_t segments;
} sdb_text_stats;

SDB_API SDB_MUST_USE sdb_status sdb_text_stat(sdb_txn *txn, sdb_text *text,
                                              sdb_text_stats *out_stats);

#ifdef __cplusplus
}
#endif
#endif
