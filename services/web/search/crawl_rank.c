/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crawl_rank.c: the last step of a crawl.
 *
 * PageRank runs on a temporary graph in memory. A redirect or duplicate has one edge, to the page
 * that stands for it.
 */
#include <sdb/graph.h>

#include "engine/base/clock.h"
#include "services/web/search/crawler.h"

struct page_ranking {
    struct crawl *crawl;
    sdb_db *db;
    sdb_txn *txn;
    sdb_graph *graph;
    sdb_graph_loader *loader;
    sdb_graph_cursor *cursor;
    uint64_t count;
    struct buffer attributes;
};

/* Pages of other sources stay. So do all pages, if a limit has cut the crawl short. */
static sdb_status sweep_or_add(void *context, uint64_t rowid, sdb_slice value)
{
    struct page_ranking *r = context;
    struct crawl *crawl = r->crawl;
    struct page_record page;

    TRY(sdb__crawl_decode_page(value, &page));
    if (page.generation != crawl->numbers[CRAWL_GENERATION] && !crawl->numbers[CRAWL_OVER_LIMIT] &&
        sdb__crawl_scope_of(&crawl->options, page.url)) {
        TRY(sdb__site_del(crawl->txn, crawl->index, RECORD_PAGE, rowid));
        return page.content ? sdb__crawl_remove_document(crawl, rowid) : SDB_OK;
    }
    if (!page.content && !page.links.size) return SDB_OK;
    r->count++;
    return sdb_graph_load_node(r->loader, &(sdb_graph_element){.id = rowid});
}

static sdb_status add_edge(const struct page_ranking *r, uint64_t source, sdb_slice url)
{
    const sdb_graph_element edge = {.type = "link", .source = source, .target = rowid_of(url)};
    const sdb_status status = sdb_graph_load_edge(r->loader, &edge);

    return status == SDB_CONSTRAINT ? SDB_OK : status; /* the target is not a page */
}

static sdb_status add_edges(void *context, uint64_t rowid, sdb_slice value)
{
    const struct page_ranking *r = context;
    struct page_record page;
    sdb_status status;
    sdb_slice first;

    TRY(sdb__crawl_decode_page(value, &page));
    status = sdb__site_get(r->crawl->txn, r->crawl->index, RECORD_CONTENT, page.content, &first);
    TRY(ok_if_missing(status));
    if (status == SDB_OK && rowid_of(first) != rowid) return add_edge(r, rowid, first);
    for (const char *link = page.links.data, *end = link + page.links.size; link < end;
         link += strlen(link) + 1)
        TRY(add_edge(r, rowid, text_slice(link)));
    return SDB_OK;
}

static sdb_status store_rank(struct page_ranking *r, const sdb_graph_step *step)
{
    const uint64_t rank = (uint64_t)(step->score * (double)r->count * RANK_UNIT);
    const struct crawl *crawl = r->crawl;
    sdb_slice value;

    TRY(sdb__site_get(crawl->txn, crawl->index, RECORD_ATTRIBUTES, step->node, &value));
    if (value.size < ATTRIBUTES_HEADER || get_u64((const char *)value.data + 8) == rank)
        return SDB_OK;
    r->attributes.size = 0;
    TRY(sdb__buffer_append(crawl->index->allocator, &r->attributes, value.data, value.size));
    put_u64(r->attributes.data + 8, rank);
    value.data = r->attributes.data;
    return sdb__site_put(crawl->txn, crawl->index, RECORD_ATTRIBUTES, step->node, value);
}

static int is_cancelled(void *index) { return sdb__site_poll(index) != SDB_OK; }

static sdb_status rank_pages(struct page_ranking *r)
{
    sdb_search *index = r->crawl->index;
    const sdb_graph_options options = {sizeof options, .tolerance = 1e-6, .cancel = is_cancelled,
                                       .context = index};
    sdb_graph_step step;
    sdb_status status;

    TRY(sdb_open(":memory:", NULL, &r->db));
    TRY(sdb_graph_open(r->db, "links", 0, &r->graph));
    TRY(sdb_txn_begin(r->db, SDB_TXN_WRITE, &r->txn));
    TRY(sdb_graph_load_begin(r->txn, r->graph, &options, &r->loader));
    TRY(sdb__site_scan(r->crawl->txn, index, RECORD_PAGE, sweep_or_add, r));
    TRY(sdb__site_scan(r->crawl->txn, index, RECORD_PAGE, add_edges, r));
    status = sdb_graph_load_finish(r->loader);
    r->loader = NULL;
    TRY(status);
    TRY(sdb_graph_run(r->txn, r->graph, SDB_GRAPH_PAGERANK, &options, &r->cursor));
    while ((status = sdb_graph_next(r->cursor, &step)) == SDB_OK)
        TRY(ok_if_missing(store_rank(r, &step)));
    return ok_if_missing(status);
}

sdb_status sdb__crawl_finish(struct crawl *crawl)
{
    struct page_ranking r = {.crawl = crawl};
    sdb_status status;

    crawl->numbers[CRAWL_FINISHED_MS] = sdb__clock_unix_ms();
    crawl->numbers[CRAWL_PHASE] = crawl->numbers[CRAWL_READ] ? CRAWL_DONE : CRAWL_FAILED;
    if (!crawl->numbers[CRAWL_READ]) { /* a mistyped URL must not empty the index */
        if (!*crawl->error) crawl->error = "no page or file was found";
        return SDB_OK;
    }
    status = rank_pages(&r);
    sdb_graph_cursor_close(r.cursor);
    sdb_graph_load_abort(r.loader);
    sdb_txn_abort(r.txn);
    sdb_graph_close(r.graph);
    (void)sdb_close(r.db);
    sdb__buffer_done(crawl->index->allocator, &r.attributes);
    return status;
}
