/* SPDX-License-Identifier: Apache-2.0 */
/* search_index.h: the handle of <sdb/search.h>, and its records (docs/format/search.md). */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_INDEX_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_INDEX_H

#include <sdb/search.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "engine/text/text_writer.h"
#include "index/ann/ann_distance.h"
#include "index/inverted/search/text_api.h"
#include "services/core/slice_compare.h"

enum {
    SEARCH_NAME_MAX = 64,
    SEARCH_FIELDS_MAX = 32,
    SEARCH_ID_MAX = 2048,
    ATTRIBUTES_HEADER = 16, /* the date and the rank */
    RANK_UNIT = 1000000     /* the stored PageRank of an average page */
};

/* The first byte of a key. A 64-bit number follows. */
enum record_kind {
    RECORD_ATTRIBUTES = 'a',
    RECORD_CRAWL = 'c',
    RECORD_DOCUMENT = 'd',
    RECORD_PROBLEM = 'e',
    RECORD_FRONTIER = 'f',
    RECORD_CONTENT = 'h',
    RECORD_OPTIONS = 'o',
    RECORD_PAGE = 'p',
    RECORD_SEEN = 's',
    RECORD_VECTOR = 'v'
};

struct vector_option {
    const char *field; /* NULL: documents have no vectors */
    uint32_t dimensions;
    enum ann_metric metric;
};

struct index_options {
    const char *fields[SEARCH_FIELDS_MAX]; /* sorted; "*" stands for all other members */
    double weights[SEARCH_FIELDS_MAX];
    size_t field_count;
    const char *tokenizer;
    double pagerank, recency, half_life_days;
    bool is_distributed, is_public, is_strict;
    struct vector_option vector;
};

struct sdb_search {
    sdb_db *db;
    const sdb_allocator *allocator;
    char name[SEARCH_NAME_MAX + 1];
    struct arena arena; /* for the options */
    struct index_options options;
    sdb_keyspace *records;
    sdb_text *text;  /* stemmed, with positions */
    sdb_text *words; /* as written: the dictionary for wildcards, spelling and suggestions */
    struct ann *ann; /* NULL without the option "vector" */
    struct text_writer columns[SEARCH_FIELDS_MAX], reply;
    sdb_progress_fn progress;
    void *context;
    uint64_t done, total; /* for `progress` */
};

static inline sdb_slice text_slice(const char *text) { return (sdb_slice){text, strlen(text)}; }
static inline sdb_slice json_slice(struct json json)
{
    return (sdb_slice){json.from, json_size(json)};
}

static inline sdb_slice written(const struct text_writer *out)
{
    return out->buffer.size ? (sdb_slice){out->buffer.data, out->buffer.size} : text_slice("");
}

static inline bool is_vector_member(const sdb_search *index, struct json key)
{
    const char *field = index->options.vector.field;

    return field && sdb__json_is_key(key, field, strlen(field));
}

/* A NUL-terminated copy. */
static inline sdb_status keep_slice(struct arena *arena, sdb_slice text, const char **out_copy)
{
    char *copy = sdb__arena_alloc(arena, text.size + 1);

    if (!copy) return SDB_NOMEM;
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    *out_copy = copy;
    return SDB_OK;
}

/* The rowid of a document or page. It is also a valid id of a graph node. */
static inline uint64_t rowid_of(sdb_slice id) { return sdb__digest(id.data, id.size, 0) >> 4; }
static inline sdb_status ok_if_missing(sdb_status status)
{
    return status == SDB_NOTFOUND || status == SDB_END ? SDB_OK : status;
}

/* ---- search_index.c ----------------------------------------------------------------------- */

sdb_status sdb__site_get(sdb_txn *txn, const sdb_search *index, enum record_kind kind,
                         uint64_t number, sdb_slice *out_value);
sdb_status sdb__site_put(sdb_txn *txn, const sdb_search *index, enum record_kind kind,
                         uint64_t number, sdb_slice value);
sdb_status sdb__site_del(sdb_txn *txn, const sdb_search *index, enum record_kind kind,
                         uint64_t number);
/* Calls `fn`, which may write, for each record of a kind. */
typedef sdb_status record_fn(void *context, uint64_t number, sdb_slice value);
sdb_status sdb__site_scan(sdb_txn *txn, sdb_search *index, enum record_kind kind, record_fn *fn,
                          void *context);

/* Replaces `name`, which is empty at first, with that of the next index. SDB_END after the last. */
sdb_status sdb__site_next_index(sdb_db *db, char name[SEARCH_NAME_MAX + 1]);
/* Fails with SDB_CANCELLED if the progress callback says so. */
sdb_status sdb__site_poll(const sdb_search *index);
/* Runs `fn`, which writes index->reply, in a read transaction. */
sdb_status sdb__site_reply(sdb_search *index, sdb_txn_fn fn, void *context, sdb_slice *out_reply);
void sdb__site_write_options(const struct index_options *options, struct text_writer *out);
/* Whether the index's tokenizer begins with the wrapper for scripts without spaces. */
bool sdb__site_splits_unspaced(const sdb_search *index);
/* The column of a field, or -1. */
int sdb__site_column(const sdb_search *index, sdb_slice name);
/* Reads a finite number in JSON syntax. */
bool sdb__site_number(sdb_slice text, double *out_number);

/* ---- search_document.c -------------------------------------------------------------------- */

/* After a failure of either, the transaction must be rolled back. */
sdb_status sdb__site_store(sdb_txn *txn, sdb_search *index, struct json document);
sdb_status sdb__site_remove(sdb_txn *txn, sdb_search *index, uint64_t rowid);
/* Both outputs are borrowed as from sdb_get. */
sdb_status sdb__site_load(sdb_txn *txn, const sdb_search *index, uint64_t rowid, sdb_slice *out_id,
                          struct json *out_document);
/* The text of each column, borrowed until the next call. */
sdb_status sdb__site_columns(sdb_search *index, struct json document, sdb_slice *out_columns);
/*
 * The same for one column. `ends` gets the offset after each of its values, as a size_t.
 * SDB_END, without either: it has only one value.
 */
sdb_status sdb__site_column_values(sdb_search *index, struct json document, uint32_t column,
                                   sdb_slice *out_text, struct text_writer *ends);
/* Reads a date that is not ambiguous, such as one in ISO 8601, as Unix seconds. */
bool sdb__site_parse_date(sdb_slice text, int64_t *out_seconds);
/* The same with the fraction of a second. */
bool sdb__site_parse_instant(sdb_slice text, double *out_seconds, bool *out_has_time);

#endif
