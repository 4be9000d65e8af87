/* SPDX-License-Identifier: Apache-2.0 */
/* crawler.h: the crawler of web sites and folders. README.md describes how a crawl proceeds. */
#ifndef SDB_SERVICES_WEB_SEARCH_CRAWLER_H
#define SDB_SERVICES_WEB_SEARCH_CRAWLER_H

#include "engine/net/web_url.h"
#include "services/core/outbound.h"
#include "services/core/parser_process.h"
#include "services/web/search/robots_txt.h"

#define CRAWL_CHANNEL "sdb/search" /* is signalled when a crawl starts */
#define CRAWL_IDLE UINT64_MAX
#define SITEMAP_DEPTH UINT32_MAX /* marks an item of the frontier as a sitemap */

enum { CRAWL_LIST_MAX = 64, CRAWL_NOTE_BYTES = 300, CRAWL_REDIRECTS_MAX = 10 };

struct crawler;

/* Starts or resumes a crawl. Empty `options` mean the last ones. Steps then do the work. */
sdb_status sdb__crawl_start(sdb_txn *txn, sdb_search *index, sdb_slice options,
                            const sdb_search_access *access);
/* `error` is NULL to pause the crawl. */
sdb_status sdb__crawl_stop(sdb_txn *txn, sdb_search *index, const char *error);

/* A crawler holds only caches, and serves any number of indexes. It borrows `access`. */
sdb_status sdb__crawler_new(const sdb_allocator *allocator, const sdb_search_access *access,
                            struct crawler **out_crawler);
void sdb__crawler_free(struct crawler *crawler);
/* Does one transaction of work. The next step is due after *out_wait_ms, or CRAWL_IDLE. */
sdb_status sdb__crawl_step(struct crawler *crawler, sdb_search *index, uint64_t *out_wait_ms);

/* ---- the rest is for the crawl_*.c files -------------------------------------------------- */

struct text_list {
    const char *items[CRAWL_LIST_MAX];
    size_t count;
};

struct crawl_options {
    struct text_list seeds, scope, exclude; /* a folder has one seed, which is also its scope */
    struct text_list sitemaps;
    bool finds_sitemaps; /* in robots.txt */
    const char *folder;
    uint64_t max_pages, max_depth, delay_ms, timeout_ms, retry_ms, repeat_ms, part, parts;
    uint64_t digest; /* of their text */
};

enum crawl_phase { CRAWL_RUNNING, CRAWL_PAUSED, CRAWL_DONE, CRAWL_FAILED };

/* The stored numbers of a crawl. Those from CRAWL_INDEXED on are reported. */
enum crawl_number {
    CRAWL_PHASE,
    CRAWL_GENERATION,
    CRAWL_HEAD, /* the frontier is the records from the head to the tail */
    CRAWL_TAIL,
    CRAWL_KNOWN,
    CRAWL_PROBLEMS,
    CRAWL_READ, /* pages with text, including those of other parts */
    CRAWL_INDEXED,
    CRAWL_UNCHANGED,
    CRAWL_DUPLICATES,
    CRAWL_SKIPPED,
    CRAWL_ERRORS,
    CRAWL_REMOVED,
    CRAWL_OVER_LIMIT,
    CRAWL_STARTED_MS,
    CRAWL_FINISHED_MS,
    CRAWL_NUMBERS
};

/* The documents that a step has yet to index, oldest first. */
struct crawl_backlog {
    struct queued_document *first, *last;
    size_t bytes;
    sdb_status status; /* of the latest one that left the queue */
};

/* A crawl within one transaction. */
struct crawl {
    sdb_search *index;
    sdb_txn *txn;
    struct arena arena;
    uint64_t numbers[CRAWL_NUMBERS];
    const char *json, *error;
    struct crawl_options options;
    struct crawl_backlog backlog;
};

struct frontier_item {
    const char *url;
    uint32_t depth;
    uint8_t attempts, redirects;
};

/* What a visit leaves for PageRank and for the next crawl. */
struct page_record {
    uint64_t generation, options_digest;
    uint64_t content; /* the hash of its text, or 0 */
    const char *url, *etag, *modified;
    sdb_slice links; /* URLs in scope, each followed by a NUL */
};

enum fetch_outcome {
    FETCH_CONTENT,
    FETCH_UNCHANGED,
    FETCH_REDIRECT,
    FETCH_FOLDER,
    FETCH_SKIPPED,     /* not allowed, or not a page */
    FETCH_GONE,        /* a permanent error */
    FETCH_UNAVAILABLE, /* a temporary one */
    FETCH_LATER        /* politeness asks for a pause */
};

struct fetched {
    enum fetch_outcome outcome;
    struct arena arena;
    struct text_writer body;
    enum page_format format;
    const char *content_type, *etag, *modified, *location; /* each may be NULL */
    bool no_index, no_follow;
    bool has_rules;     /* the host's robots.txt is known */
    sdb_slice sitemaps; /* of the host, as in struct robots; borrowed until the next fetch */
    int64_t date;
    uint64_t wait_ms;
    char note[CRAWL_NOTE_BYTES]; /* why there is no content */
};

struct crawler {
    const sdb_allocator *allocator;
    const sdb_search_access *access;
    struct allow_list allowed;
    struct crawl_host *hosts;
    int64_t visits;
    void *connections; /* libcurl's; they are closed after each step */
    struct parser_process parser;
};

/* crawl_options.c */
sdb_status sdb__crawl_read_options(struct crawl *crawl, const sdb_search_access *access);
/* Resolves a link and appends its normal form with a NUL, or fails and appends nothing. */
sdb_status sdb__crawl_resolve(sdb_slice link, const struct web_url *base, struct text_writer *out);
/* Parses a normalized URL, which may be file:///, as a base for links. */
sdb_status sdb__crawl_base(const char *url, struct web_url *out_base);
/* The prefix of the scope that `url` starts with, or NULL. */
const char *sdb__crawl_scope_of(const struct crawl_options *options, const char *url);
bool sdb__crawl_wants(const struct crawl_options *options, const char *url);

/* The path and query of a normalized URL. */
static inline const char *url_target(const char *url)
{
    url += strcspn(url, "/");
    url += !strncmp(url, "//", 2) ? 2 : 0;
    return url + strcspn(url, "/");
}

/* crawl_state.c. Loading returns SDB_NOTFOUND before the first crawl. */
sdb_status sdb__crawl_load(struct crawl *crawl);
sdb_status sdb__crawl_save(const struct crawl *crawl);
sdb_status sdb__crawl_restart(struct crawl *crawl);
/* Unless the item is a retry, this skips a URL that is known or beyond a limit. */
sdb_status sdb__crawl_enqueue(struct crawl *crawl, struct frontier_item item);
sdb_status sdb__crawl_peek(struct crawl *crawl, struct arena *arena, struct frontier_item *out);
sdb_status sdb__crawl_report(struct crawl *crawl, enum crawl_number counter, const char *url,
                             const char *reason);
sdb_status sdb__crawl_decode_page(sdb_slice value, struct page_record *out);
sdb_status sdb__crawl_save_page(struct crawl *crawl, const struct page_record *page);
sdb_status sdb__crawl_remove_document(struct crawl *crawl, uint64_t rowid);

/* crawl_visit.c: handles the head of the frontier, or sets *out_wait_ms. */
sdb_status sdb__crawl_visit(struct crawler *crawler, struct crawl *crawl, uint64_t *out_wait_ms);
/* Sets the outcome and its note, and returns SDB_OK. */
sdb_status sdb__crawl_outcome(struct fetched *out, enum fetch_outcome outcome, const char *note);
/* crawl_rank.c: removes the pages that were not reached, and computes PageRank. */
sdb_status sdb__crawl_finish(struct crawl *crawl);

/* crawl_backlog.c. Adding takes the buffer of `json`. An error must end the step. */
sdb_status sdb__crawl_backlog_add(struct crawl *crawl, struct text_writer *json);
/* The `work` of struct parser_process, for the crawl `context`. It indexes one document. */
sdb_status sdb__crawl_backlog_work(void *context, size_t html_size);
/* Indexes the rest if `status` is SDB_OK, and otherwise discards it. Returns the outcome. */
sdb_status sdb__crawl_backlog_end(struct crawl *crawl, sdb_status status);

/* crawl_sitemaps.c. `links` are NUL-terminated, and relative to `base`. */
sdb_status sdb__crawl_queue_sitemaps(struct crawl *crawl, const char *base, sdb_slice links);
sdb_status sdb__crawl_take_sitemap(struct crawl *crawl, const struct frontier_item *item,
                                   struct fetched *fetched);

/* crawl_transport.c. An error of a callback ends the request, which returns it. */
struct crawl_request {
    const char *url;
    const char *condition; /* a header line, or NULL */
    uint64_t timeout_ms;
    const sdb_search *index; /* is polled */
    sdb_status (*on_header)(void *context, const char *lower_case_name, const char *value);
    sdb_status (*on_body)(void *context, sdb_slice piece);
    void *context;
    int status;       /* of the reply, before the first callback */
    bool is_loopback; /* changes only if a connection is opened */
};

/* SDB_INVALID: libcurl is missing. SDB_DENIED, SDB_PEER and SDB_TIMEOUT concern this request. */
sdb_status sdb__crawl_get(struct crawler *crawler, struct crawl_request *request);
void sdb__crawl_disconnect(struct crawler *crawler);

/* crawl_http.c and crawl_folder.c. `old` has the validators. An error ends the step. */
sdb_status sdb__crawl_fetch(struct crawler *crawler, const struct crawl *crawl,
                            const struct frontier_item *item, const struct page_record *old,
                            struct fetched *out);
sdb_status sdb__crawl_read_file(struct crawl *crawl, const struct frontier_item *item,
                                const struct page_record *old, struct fetched *out);
/* Resolves `*folder`. SDB_DENIED unless it lies within one of `allowed`. */
sdb_status sdb__crawl_check_folder(const char *allowed, struct arena *arena, const char **folder);
void sdb__crawl_escape_path(const char *path, struct text_writer *out);

#endif
