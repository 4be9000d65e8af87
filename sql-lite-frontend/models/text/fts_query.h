/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_query.h: the reading side of fts5 tables and fulltext indexes.
 *
 * bm25(t), highlight(t, …) and snippet(t, …) may be evaluated long after the scan has moved on, for
 * instance after a sort. So the scan returns a descriptor of its query as the value of the query
 * column `t`, and a function finds the row's matches from the descriptor and the rowid.
 *
 * A descriptor is a blob with one entry for each text condition of the scan:
 *
 *     kind (1 byte) | column (u16) | size (u32) | the query or pattern
 *
 * A match is a parsed descriptor with a reader of the index. The scan and the functions of one run
 * of a statement share it, so they see the same documents and statistics.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS_QUERY_H
#define SDB_SQL_MODELS_TEXT_FTS_QUERY_H

#include "index/inverted/search/text_search.h"
#include "sql-lite-frontend/models/text/fts_table.h"

/* ---- fts_match.c -------------------------------------------------------------------------- */

enum fts_condition { FTS_MATCH, FTS_LIKE, FTS_GLOB };

/* Appends a condition on a text or query column to a descriptor. NULL counts as empty text. */
SDB_MUST_USE sdb_status sdb__fts_describe(struct fts_table *table, struct buffer *descriptor,
                                          enum fts_condition condition, int column,
                                          const struct value *operand);

/* A search whose memory counts towards a statement's limit. It must not move while it is open. */
struct fts_search {
    struct text_search *cursor; /* NULL: closed */
    struct run *run;
    uint64_t held_bytes;
};

struct fts_match {
    struct fts_match *next;
    struct fts_table *table;
    unsigned references;
    struct run *run;
    uint64_t run_number, generation;
    struct text_query *query; /* NULL: the descriptor does not restrict the rows */
    struct inv_reader *reader;
    uint64_t *phrase_documents; /* statistics, shared by all searches */
    /* For sdb__fts_match_find. No document from probe_from to below probe_at matches. */
    struct fts_search probe;
    enum { PROBE_UNPLACED, PROBE_AT_DOCUMENT, PROBE_AT_END } probe_state;
    int64_t probe_from, probe_at;
    size_t descriptor_size;
    uint8_t descriptor[];
};

/* Whether the connection has changed the table since: a matching row may then be gone. */
static inline bool fts_is_stale(const struct fts_match *match)
{
    return match->generation != match->table->generation;
}

/*
 * Makes *match, which is NULL or held by the caller, the match of a descriptor. `is_scan`: it must
 * see all writes so far. After a failure *match is NULL.
 */
SDB_MUST_USE sdb_status sdb__fts_match_acquire(struct fts_table *table, struct run *run,
                                               sdb_slice descriptor, bool is_scan,
                                               struct fts_match **match);
/* Accepts NULL. */
void sdb__fts_match_release(struct fts_match *match);

/* Whether a document matches. If so, it is the current document of match->probe. */
SDB_MUST_USE sdb_status sdb__fts_match_find(struct fts_match *match, int64_t rowid,
                                            bool *out_found);

/* `options` gives the order, the bounds, the ranking and the limit. */
SDB_MUST_USE sdb_status sdb__fts_search_open(struct fts_search *search, struct fts_match *match,
                                             struct text_search_options options);
void sdb__fts_search_close(struct fts_search *search);

/* ---- fts_functions.c ---------------------------------------------------------------------- */

enum fts_function { FTS_NO_FUNCTION, FTS_BM25, FTS_TFIDF, FTS_HIGHLIGHT, FTS_SNIPPET };

enum fts_function sdb__fts_function_named(const char *name);

static inline bool fts_is_score(enum fts_function function)
{
    return function == FTS_BM25 || function == FTS_TFIDF;
}

/* A call of an auxiliary function, without its first argument. */
struct fts_call {
    enum fts_function function;
    const struct value *const *args;
    unsigned arg_count;
};

/* What a score function computes. `weights` has room for each text column. */
struct text_ranking sdb__fts_ranking(const struct fts_table *table, const struct fts_call *call,
                                     double *weights);

/* The value of a call for one row. Text lies in `arena`. */
SDB_MUST_USE sdb_status sdb__fts_evaluate(struct fts_match *match, const struct fts_call *call,
                                          int64_t rowid, struct arena *arena, struct value *out);

const void *sdb__fts_find_function(struct instance *instance, const char *name, unsigned count,
                                   int column, struct arena *arena);
sdb_status sdb__fts_call(struct instance *instance, const struct method_call *call,
                         struct value *out);
void sdb__fts_free_call_state(struct instance *instance, void *state);

/* ---- fts_plan.c, fts_scan.c --------------------------------------------------------------- */

/* What a term of a path means to a scan. */
enum fts_role {
    FTS_ROLE_NONE,
    FTS_ROLE_MATCH,
    FTS_ROLE_LIKE,
    FTS_ROLE_GLOB,
    FTS_ROLE_RANK, /* rank MATCH 'function(…)' */
    FTS_ROLE_ROWID
};

enum fts_order {
    FTS_BY_ROWID,
    FTS_BY_ROWID_DESC,
    FTS_BY_RANK, /* the rank column */
    FTS_BY_CALL  /* the score function that is the path's first order */
};

/* method_path.data */
struct fts_plan {
    enum fts_order order;
    uint8_t roles[]; /* an enum fts_role for each term */
};

sdb_status sdb__fts_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__fts_start(struct instance *instance, const struct method_scan *scan, void **cursor);
sdb_status sdb__fts_next(void *cursor, struct method_batch *batch);
void sdb__fts_close_cursor(void *cursor);

#endif
