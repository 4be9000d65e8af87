/* SPDX-License-Identifier: Apache-2.0 */
/*
 * highlight.h: highlights and snippets of a matching document, as FTS5 computes them.
 *
 * The index stores token positions, not byte offsets, so both functions tokenize the text again.
 * Instances that lie outside the text, as with stale external content, are harmless.
 */
#ifndef SDB_INDEX_INVERTED_ANALYSIS_HIGHLIGHT_H
#define SDB_INDEX_INVERTED_ANALYSIS_HIGHLIGHT_H

#include <sdb/kv.h>
#include "index/inverted/analysis/text_query.h"

/* One occurrence of a query's phrase in a document. */
struct text_instance {
    uint32_t phrase;
    uint32_t column;
    uint32_t position; /* of the phrase's first token */
};

struct text_highlight {
    const sdb_allocator *allocator;
    struct tokenizer *tokenizer;
    const struct text_query *query;
    const struct text_instance *instances; /* sorted by column, position and phrase */
    size_t instance_count;
    const char *open, *close; /* inserted around each match; NULL inserts nothing */
    bool escape_html;         /* escapes & < > " ' in the document, not in markers or ellipsis */
    const char *const *locales; /* for the tokenizer, by column; may be NULL */
};

/* Appends `text`, the value of `column`, with its matches marked, to `out`. It adds no NUL. */
sdb_status sdb__text_highlight(const struct text_highlight *highlight, uint32_t column,
                               sdb_slice text, struct buffer *out);

/*
 * Appends the best fragment of at most `max_tokens` tokens to `out`, with `ellipsis` (or nothing,
 * if it is NULL) wherever text was cut. A negative `column` chooses among all columns.
 *
 * `texts` has query->column_count entries, of which only the candidate columns are read. An SQL
 * NULL has a NULL `data`. *out_column, if the pointer is not NULL, is the chosen column: FTS5
 * returns NULL if that column is NULL. SDB_INVALID if `column` is too large.
 */
sdb_status sdb__text_snippet(const struct text_highlight *highlight, int column,
                             const sdb_slice *texts, const char *ellipsis, int max_tokens,
                             struct buffer *out, uint32_t *out_column);

#endif
