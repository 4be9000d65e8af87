/* SPDX-License-Identifier: Apache-2.0 */
/* shard_http_scan.c: streams a scan of a sharded keyspace, one page for each drained buffer. */
#include "engine/base/status.h"
#include "services/protocols/rest/rest_kv.h"
#include "services/cluster/shard/shard_service.h"

struct listing {
    struct api_request *request;
    struct arena arena;
    struct kv_scan_query query;
    struct shard_scan *scan;
    struct text_writer out;
    uint64_t count;
    bool has_more, is_streaming, is_paused;
};

/* After SDB_END, `out` has the rest of the reply. */
static void finish(struct listing *listing, sdb_status status)
{
    struct http_request *http = listing->request->http;
    const struct buffer *text = &listing->out.buffer;

    if (status == SDB_END && listing->is_streaming) {
        (void)sdb__http_write(http, text->data, text->size);
        sdb__http_end(http);
    } else if (status == SDB_END) {
        sdb__http_reply(http, 200, CONTENT_JSON, text->data, text->size);
    } else if (listing->is_streaming) {
        sdb__http_abort(http);
    } else {
        /* The name of a dropped keyspace may have a new one by now. */
        sdb__api_fail(listing->request, status == SDB_NOTFOUND ? SDB_BUSY : status);
    }
    sdb__shard_scan_free(listing->scan);
    sdb__arena_done(&listing->arena);
    writer_done(&listing->out);
    sdb__mem_free(listing->out.allocator, listing);
}

static void next_page(struct listing *listing)
{
    sdb_status status;

    listing->is_paused = false;
    if (sdb__http_is_closed(listing->request->http) || listing->request->is_revoked)
        status = FAIL(SDB_DENIED, "the token was revoked, or the client has left");
    else
        status = sdb__shard_scan_next(listing->scan);
    if (status != SDB_OK) finish(listing, status);
}

static void on_event(struct http_request *http, enum http_event event)
{
    struct listing *listing = ((struct api_request *)http->user)->user;

    if (listing->is_paused && event != HTTP_HANGUP) next_page(listing);
}

static void on_page(void *context, sdb_status status, sdb_slice entries, uint64_t count)
{
    struct listing *listing = context;
    struct http_request *http = listing->request->http;
    struct field_reader in = {.rest = entries};
    struct buffer *text = &listing->out.buffer;
    struct shard_op entry;

    if (listing->query.counts) listing->count += count;
    while (sdb__shard_read_op(&in, &entry)) {
        listing->has_more = listing->count == listing->query.limit;
        if (listing->has_more) break;
        sdb__kv_write_entry(&listing->out, listing->count++, entry.key,
                            listing->query.keys_only ? NULL : &entry.value);
    }
    if (status == SDB_END)
        sdb__kv_write_scan_end(&listing->out, &listing->query, listing->count, listing->has_more);
    if (status != SDB_OK || listing->out.failed) {
        finish(listing, listing->out.failed ? SDB_NOMEM : status);
        return;
    }
    if (text->size >= NET_LOW_WATER) { /* until then, a failure still gets an error reply */
        if (!listing->is_streaming) sdb__http_begin(http, 200, CONTENT_JSON, HTTP_UNKNOWN_LENGTH);
        listing->is_streaming = true;
        listing->is_paused = !sdb__http_write(http, text->data, text->size);
        text->size = 0;
    }
    if (!listing->is_paused || sdb__http_is_closed(http)) next_page(listing);
}

/* Narrows the bounds to the keys with the prefix. */
static sdb_status apply_prefix(struct kv_scan_query *query, struct arena *arena)
{
    size_t size = query->prefix.size;
    uint8_t *end = sdb__arena_alloc(arena, size + 1);

    if (!end) return SDB_NOMEM;
    if (size) memcpy(end, query->prefix.data, size);
    if (slice_order(query->prefix, query->lower) > 0) query->lower = query->prefix;
    while (size && ++end[size - 1] == 0) size--;
    if (size && (!query->upper.data || slice_order((sdb_slice){end, size}, query->upper) < 0))
        query->upper = (sdb_slice){end, size};
    return SDB_OK;
}

static sdb_status begin(struct listing *listing, uint32_t keyspace)
{
    struct kv_scan_query *query = &listing->query;
    struct shard_scan_options options = {.keyspace = keyspace, .page = on_page, .context = listing};

    TRY(sdb__kv_read_scan_query(listing->request, &listing->arena, query));
    TRY(apply_prefix(query, &listing->arena));
    if (!query->counts) write_text(&listing->out, KV_SCAN_OPENING);
    if (query->upper.data && slice_order(query->lower, query->upper) >= 0) return SDB_END;
    options.lower = query->lower;
    options.upper = query->upper;
    options.limit = query->limit + (query->limit != UINT64_MAX); /* one more shows "more" */
    if (query->is_reversed) options.flags |= SHARD_REVERSE;
    if (query->keys_only) options.flags |= SHARD_KEYS_ONLY;
    if (query->counts) options.flags = SHARD_COUNT_ONLY;
    TRY(sdb__shard_scan_new(host_of(listing->request), &options, &listing->scan));
    return sdb__shard_scan_next(listing->scan);
}

void sdb__shard_http_scan(struct api_request *request, uint32_t keyspace)
{
    const sdb_allocator *allocator = request->server->allocator;
    struct listing *listing = sdb__mem_zalloc(allocator, 1, sizeof *listing);
    sdb_status status;

    if (!listing) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    listing->request = request;
    listing->arena.allocator = listing->out.allocator = allocator;
    request->user = listing;
    sdb__http_watch(request->http, on_event);
    status = begin(listing, keyspace);
    if (status != SDB_OK) on_page(listing, status, (sdb_slice){NULL, 0}, 0);
}
