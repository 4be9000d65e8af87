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
 * The value of the query column is the descriptor, the rowid (u64) and the table's tag (u32). So it
 * is all that a function needs, also outside the view or subquery that reads the table.
 *
 * A match is a parsed descriptor with a reader of the index. The scan and the functions of one run
 * of a statement share it, so they see the same documents and statistics.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS_QUERY_H
#define SDB_SQL_MODELS_TEXT_FTS_QUERY_H

#include "index/inverted/search/text_search.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/text/fts_table.h"

/* ---- fts_match.c -------------------------------------------------------------------------- */

enum fts_condition { FTS_MATCH, FTS_LIKE, FTS_GLOB, FTS_LANGUAGE /* of the entries after it */ };

/* Appends a condition on a text or query column to a descriptor. NULL counts as empty text. */
SDB_MUST_USE sdb_status sdb__fts_describe(struct fts_table *table, struct buffer *descriptor,
                                          enum fts_condition condition, int column,
                                          const struct value *operand);

/* Makes the value of the query column, or takes it apart. */
SDB_MUST_USE sdb_status sdb__fts_query_value(const struct fts_table *table,
                                             const struct buffer *descriptor, int64_t rowid,
                                             struct arena *arena, struct value *out);
SDB_MUST_USE sdb_status sdb__fts_query_value_read(const struct fts_table *table,
                                                  const struct value *value,
                                                  sdb_slice *out_descriptor, int64_t *out_rowid);

/* What a function keeps from one row of a match to the next. */
struct fts_attachment {
    struct fts_attachment *next;
    const void *key;
    void *data;
    void (*destroy)(void *data); /* may be NULL */
};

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
    bool is_part; /* see sdb__fts_match_part */
    int32_t language;
    struct fts_attachment *attachments;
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
 * Makes *match, which is NULL or held by the caller, the match of a descriptor. `is_fresh`: it must
 * see all writes so far. After a failure *match is NULL.
 */
SDB_MUST_USE sdb_status sdb__fts_match_acquire(struct fts_table *table, struct run *run,
                                               sdb_slice descriptor, bool is_fresh,
                                               struct fts_match **match);
/* A match for one phrase or one leaf of another, whose reader it borrows. Release it first. */
SDB_MUST_USE sdb_status sdb__fts_match_part(const struct fts_match *whole,
                                            struct text_phrase *const *phrases, uint32_t count,
                                            struct fts_match **out);
/* Finds the attachment with a key, or adds an empty one. NULL: out of memory. */
struct fts_attachment *sdb__fts_match_attachment(struct fts_match *match, const void *key);
/* Accepts NULL. */
void sdb__fts_match_release(struct fts_match *match);

/* Whether a document matches. If so, it is the current document of match->probe. */
SDB_MUST_USE sdb_status sdb__fts_match_find(struct fts_match *match, int64_t rowid,
                                            bool *out_found);

/* The instances in a document, if it matches. They are borrowed until the probe moves. */
SDB_MUST_USE sdb_status sdb__fts_match_instances(struct fts_match *match, int64_t rowid,
                                                 const struct text_instance **out,
                                                 size_t *out_count);
/* Returns the first match in *rest, which starts as FTS_ALL_ROWS, and passes it. Or SDB_END. */
SDB_MUST_USE sdb_status sdb__fts_match_take(struct fts_match *match, struct fts_range *rest,
                                            int64_t *out_rowid);

/* `options` gives the order, the bounds, the ranking and the limit. */
SDB_MUST_USE sdb_status sdb__fts_search_open(struct fts_search *search, struct fts_match *match,
                                             struct text_search_options options);
void sdb__fts_search_close(struct fts_search *search);

/* ---- fts_functions.c ---------------------------------------------------------------------- */

enum fts_function {
    FTS_NO_FUNCTION, /* or MATCH itself */
    FTS_BM25, FTS_TFIDF, FTS_HIGHLIGHT, FTS_SNIPPET, FTS_GET_LOCALE,
    FTS3_MATCHINFO, FTS3_OFFSETS, FTS3_SNIPPET,
    FTS_DESCRIBE, FTS_COMBINE, FTS_RANK, /* only for fts_rewrite.c */
    FTS_PROGRAM                          /* its definition starts a `struct fts5_entry` */
};

/* What find_function returns. */
struct fts_definition {
    const char *name;
    enum fts_function function;
    unsigned min_args, max_args; /* after the query column */
};

extern const struct fts_definition sdb__fts_builtins[FTS_PROGRAM];

static inline bool fts_is_score(enum fts_function function)
{
    return function == FTS_BM25 || function == FTS_TFIDF;
}

/* A call of an auxiliary function, without its first argument. */
struct fts_call {
    enum fts_function function;
    const struct fts_definition *definition;
    const struct value *const *args;
    unsigned arg_count;
};

/* Its function is FTS_NO_FUNCTION if the table has none of that name. */
struct fts_call sdb__fts_call_named(const struct fts_table *table, const char *name,
                                    const struct value *const *args, unsigned arg_count);
/* Parses the operand of `rank MATCH`. Without one it reads the table's setting. */
SDB_MUST_USE sdb_status sdb__fts_rank_of(struct fts_table *table, sdb_txn *txn,
                                         const struct value *operand, struct arena *arena,
                                         struct fts_rank *out);
SDB_MUST_USE sdb_status sdb__fts_rank_call(const struct fts_table *table,
                                           const struct fts_rank *rank, struct arena *arena,
                                           struct fts_call *out);

/* NULL stays NULL. */
SDB_MUST_USE sdb_status sdb__fts_string_argument(struct arena *arena, const struct value *value,
                                                 const char **out);
/* Reads the locale of each column of a row, which is NULL if it has none. */
SDB_MUST_USE sdb_status sdb__fts_read_locales(struct fts_match *match, int64_t rowid,
                                              struct arena *arena, const char *const **out);
/* Reads one column of a row as text, or all if `column` is negative. The others become NULL. */
SDB_MUST_USE sdb_status sdb__fts_read_texts(struct fts_match *match, int64_t rowid, int column,
                                            struct arena *arena, sdb_slice **out_texts);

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

/* ---- fts_rewrite.c ------------------------------------------------------------------------ */

/* The feature's `rewrite` callback. */
bool sdb__fts_rewrite(struct planner *planner, struct select *core);

/* ---- fts_plan.c, fts_scan.c --------------------------------------------------------------- */

/* What a term of a path means to a scan. */
enum fts_role {
    FTS_ROLE_NONE,
    FTS_ROLE_MATCH,
    FTS_ROLE_LIKE,
    FTS_ROLE_GLOB,
    FTS_ROLE_RANK, /* rank MATCH 'function(…)' */
    FTS_ROLE_LANGUAGE,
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
