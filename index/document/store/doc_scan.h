/* SPDX-License-Identifier: Apache-2.0 */
/* doc_scan.h: finds the documents that match a filter, and updates or deletes them. */
#ifndef SDB_INDEX_DOCUMENT_DOC_SCAN_H
#define SDB_INDEX_DOCUMENT_DOC_SCAN_H

#include <sdb/table.h>

#include "index/document/query/doc_update.h"
#include "index/document/store/doc_bounds.h"

struct doc_search {
    const struct doc_filter *filter; /* a FILTER_AND */
    const struct doc_order *order;   /* NULL, or an order that is welcome if an index has it */
    bool has_limit;                  /* the reader stops early */
    const char *hint;                /* NULL, or the name of the index to use */
    doc_ref variables;
};

/* The chosen way to read. */
struct doc_access {
    struct doc_ranges ranges;
    const struct doc_filter *text; /* not NULL: search the text index instead */
    struct doc_near *near;         /* not NULL: read `near_index` in order of distance */
    const struct doc_index *near_index;
    bool is_full_scan;
    bool is_sorted, is_backward;   /* in the order that was asked for */
    bool may_repeat;               /* a document can have several entries in the ranges */
};

/* Chooses among the collection's indexes (doc_plan.c). The result lies in env->arena. */
SDB_MUST_USE sdb_status sdb__doc_choose(struct doc_collection *c, const struct doc_search *search,
                                        struct doc_env *env, struct doc_access *out);
/* About how many committed documents or entries the ranges hold. */
double sdb__doc_estimate(const struct doc_collection *c, struct doc_ranges ranges);
/* Appends text such as "index age_1, 2 ranges". */
void sdb__doc_describe(const struct doc_collection *c, const struct doc_access *access,
                       struct doc_builder *b);

/* Zero it before the first start. It may be started again without being closed. */
struct doc_scan {
    struct doc_collection *collection;
    struct doc_catalog *catalog;
    sdb_txn *txn;
    struct doc_host host;
    struct doc_search search;
    struct doc_access access;
    struct arena plan, scratch;
    struct doc_env env;
    size_t ranges_done;
    const struct doc_range *range;
    sdb_cursor *cursor;
    sdb_text_results *text;
    struct doc_text_scorer *text_scorer;   /* may be NULL */
    struct doc_text_phrases *text_phrases; /* may be NULL */
    sdb_table *seen;
    size_t seen_bytes;
};

/* The collection must be attached. The scan keeps its transaction and a copy of its host. */
SDB_MUST_USE sdb_status sdb__doc_scan_start(struct doc_scan *scan, struct doc_collection *c,
                                            const struct doc_search *search);
/* The next match, validated, or SDB_END. It is valid until the next use of the transaction. */
SDB_MUST_USE sdb_status sdb__doc_scan_next(struct doc_scan *scan, struct doc_record *out);
/* The same in the order of the ranges, even if the scan is by distance. */
SDB_MUST_USE sdb_status sdb__doc_scan_next_match(struct doc_scan *scan, struct doc_record *out);
/* `stop` releases all that belongs to the transaction, and `done` also frees the memory. */
void sdb__doc_scan_stop(struct doc_scan *scan);
void sdb__doc_scan_done(struct doc_scan *scan);

/* ---- updates and deletions (doc_modify.c) ------------------------------------------------- */

struct doc_modification {
    struct doc_search search;
    const struct doc_update *update; /* NULL: delete */
    bool is_many, is_upsert;
    uint64_t version; /* not 0: a match with another version is SDB_CONSTRAINT */
    /* Results. */
    uint64_t matched, modified;
    doc_ref upserted_id; /* valid until the next write */
};

/* Uses `scan`, and stops it. After any failure the caller must roll back. */
SDB_MUST_USE sdb_status sdb__collection_modify(struct doc_collection *c, struct doc_scan *scan,
                                               struct doc_modification *m);

/* ---- $out and $merge (doc_merge.c) -------------------------------------------------------- */

/* Call it once, before the documents: it empties the collection for $out. */
SDB_MUST_USE sdb_status sdb__collection_begin_merge(struct doc_collection *c,
                                                    const struct doc_merge *m);
/* Uses `scan`, and stops it. After any failure the caller must roll back. */
SDB_MUST_USE sdb_status sdb__collection_merge(struct doc_collection *c, struct doc_scan *scan,
                                              const struct doc_merge *m, doc_ref document,
                                              struct arena *arena);

#endif
