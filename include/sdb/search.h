/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/search.h: a search engine for JSON documents, web sites and folders. It is part of
 * libsdb-server, but needs no running server. docs/web/search.md describes all JSON and parameters.
 *
 *     sdb_search_open(db, "books", 0, &index);
 *     sdb_search_add(NULL, index, json, NULL);
 *     sdb_search_query(index, "dune", "facet=genre&limit=5", &reply);
 *     sdb_search_close(index);
 *
 * One thread at a time may use a handle; an index may have any number of handles. A reply is
 * NUL-terminated JSON, borrowed until the next call with the handle. A NULL `txn` means a
 * transaction of the call's own. Bad input is SDB_INVALID or SDB_LIMIT, and changes no document.
 */
#ifndef SDB_SEARCH_H
#define SDB_SEARCH_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_search sdb_search;

/*
 * Creates an index, or replaces its options, and commits. Empty `options` or {} select the
 * defaults for a new index, and leave an existing one unchanged.
 * SDB_EXISTS: the index has other fields or another tokenizer.
 */
SDB_API SDB_MUST_USE sdb_status sdb_search_create(sdb_db *db, const char *name, sdb_slice options);
/* Deletes an index with its documents and its crawl. SDB_NOTFOUND: there is none. */
SDB_API SDB_MUST_USE sdb_status sdb_search_drop(sdb_db *db, const char *name);

/*
 * With `flags` 0, a missing index is created, for transactions that begin afterwards. With
 * SDB_KEYSPACE_MUST_EXIST it is SDB_NOTFOUND. The handle keeps the options that it found.
 */
SDB_API SDB_MUST_USE sdb_status sdb_search_open(sdb_db *db, const char *name, unsigned flags,
                                                sdb_search **out_index);
/* Call it before sdb_close. Accepts NULL. */
SDB_API void sdb_search_close(sdb_search *index);
/*
 * Long calls poll `progress`, and fail with SDB_CANCELLED if it does not return 0. A crawl passes
 * the numbers of finished and known URLs; other calls pass zeros.
 */
SDB_API void sdb_search_on_progress(sdb_search *index, sdb_progress_fn progress, void *context);

/* Adds or replaces documents: an object, an array, or JSON Lines. `out_count` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_search_add(sdb_txn *txn, sdb_search *index, sdb_slice json,
                                               uint64_t *out_count);
/* Both return SDB_NOTFOUND if there is no such document. */
SDB_API SDB_MUST_USE sdb_status sdb_search_delete(sdb_txn *txn, sdb_search *index, sdb_slice id);
SDB_API SDB_MUST_USE sdb_status sdb_search_get(sdb_search *index, sdb_slice id,
                                               sdb_slice *out_reply);

/* `parameters` is a percent-encoded query string, or NULL. If `text` is NULL, its q is used. */
SDB_API SDB_MUST_USE sdb_status sdb_search_query(sdb_search *index, const char *text,
                                                 const char *parameters, sdb_slice *out_reply);
/* The same for completions of the last word of `text`. */
SDB_API SDB_MUST_USE sdb_status sdb_search_suggest(sdb_search *index, const char *text,
                                                   const char *parameters, sdb_slice *out_reply);
/* The options, the number of documents, and the state of the crawl. */
SDB_API SDB_MUST_USE sdb_status sdb_search_status(sdb_search *index, sdb_slice *out_reply);
/* The URLs of the last crawl that failed or were left out, up to 1,000 of each, with reasons. */
SDB_API SDB_MUST_USE sdb_status sdb_search_problems(sdb_search *index, sdb_slice *out_reply);

/* Where a crawl may go. Set `size` to sizeof(sdb_search_access). */
typedef struct sdb_search_access {
    size_t size;
    const char *allow;   /* addresses, as in the setting outbound.allow; default: loopback */
    const char *ca_file; /* default: the system's certificates */
    const char *folders; /* separated by commas; default: none */
} sdb_search_access;

/*
 * Crawls to the end, and commits about once a second. It resumes an unfinished crawl with the same
 * JSON `options`; empty ones mean those of the last crawl. `access` may be NULL.
 * SDB_DENIED: the source is not allowed. SDB_IO: no page could be read.
 */
SDB_API SDB_MUST_USE sdb_status sdb_search_crawl(sdb_search *index, sdb_slice options,
                                                 const sdb_search_access *access);

#ifdef __cplusplus
}
#endif
#endif
