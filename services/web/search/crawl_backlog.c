/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crawl_backlog.c: queues documents, so that they are indexed while the child parses later pages.
 *
 * A step empties the queue before it commits. A crawl reads each URL's content once, so no visit
 * depends on a document that is still queued.
 */
#include <assert.h>

#include "services/web/search/crawler.h"

enum { BACKLOG_BYTES_MAX = 2 << 20 };

struct queued_document {
    struct queued_document *next;
    struct text_writer json;
};

static void drop_oldest_document(struct crawl *crawl)
{
    struct queued_document *oldest = crawl->backlog.first;

    assert(crawl->backlog.bytes >= oldest->json.buffer.size);
    crawl->backlog.first = oldest->next;
    crawl->backlog.bytes -= oldest->json.buffer.size;
    writer_done(&oldest->json);
    sdb__mem_free(crawl->index->allocator, oldest);
}

static sdb_status store_oldest_document(struct crawl *crawl)
{
    const struct buffer *json;

    assert(crawl->backlog.first && crawl->backlog.status == SDB_OK);
    json = &crawl->backlog.first->json.buffer;
    crawl->backlog.status = sdb__site_store(crawl->txn, crawl->index,
                                            (struct json){json->data, json->data + json->size});
    drop_oldest_document(crawl);
    return crawl->backlog.status;
}

/* A long document waits for a long page, or the child would be idle for most of its indexing. */
sdb_status sdb__crawl_backlog_work(void *context, size_t html_size)
{
    enum { INDEXED_BYTES_PER_PARSED_BYTE = 3 };
    struct crawl *crawl = context;
    const struct queued_document *oldest = crawl->backlog.first;

    if (!oldest || oldest->json.buffer.size > INDEXED_BYTES_PER_PARSED_BYTE * html_size)
        return SDB_END;
    return store_oldest_document(crawl);
}

sdb_status sdb__crawl_backlog_add(struct crawl *crawl, struct text_writer *json)
{
    struct crawl_backlog *backlog = &crawl->backlog;
    struct queued_document *added = sdb__mem_alloc(crawl->index->allocator, sizeof *added);

    if (!added) return SDB_NOMEM;
    *added = (struct queued_document){NULL, *json};
    json->buffer = (struct buffer){0};
    if (backlog->first) backlog->last->next = added;
    else backlog->first = added;
    backlog->last = added;
    backlog->bytes += added->json.buffer.size;
    while (backlog->bytes > BACKLOG_BYTES_MAX) TRY(store_oldest_document(crawl));
    return SDB_OK;
}

sdb_status sdb__crawl_backlog_end(struct crawl *crawl, sdb_status status)
{
    while (crawl->backlog.first) {
        if (status == SDB_OK) status = store_oldest_document(crawl);
        else drop_oldest_document(crawl);
    }
    return status;
}
