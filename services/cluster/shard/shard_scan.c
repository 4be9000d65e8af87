/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_scan.c: scatter-gather scans and counts.
 *
 * A page of a hash keyspace asks all of its groups, and merges their entries up to the first key at
 * which one of them stopped. A page of any other keyspace asks the group of the next shard. Only
 * the bounds are kept between pages, so shards may move during a scan.
 */
#include <stdio.h>

#include "services/cluster/shard/host_state.h"

enum { ENTRIES_PER_PAGE = 8192, MIN_ENTRIES_PER_GROUP = 64 };

struct source {
    struct field_reader entries;
    struct shard_op head;
};

struct shard_scan {
    struct shard_host *host;
    struct shard_scan_options options;
    struct row_key lower, upper; /* of the rest of the scan */
    uint64_t started_ns, deadline_ns;
    uint64_t call_deadline_ns; /* later, while a count makes progress */

    /* Of this page. It covers the keys below `edge`, or in reverse, those from `edge` on. */
    struct shard_message request;
    struct row_key edge;
    bool has_edge;
    size_t calls, source_count;
    uint64_t count;
    sdb_status status;
    char error[256];
    struct arena replies;
    struct source *sources;
    struct text_writer merged;
};

static shard_reply_fn on_reply, retry;

static sdb_slice set_key(struct row_key *key, sdb_slice bytes)
{
    key->size = 0;
    return row_append(key, bytes);
}

static bool is_reverse(const struct shard_scan *scan)
{
    return scan->options.flags & SHARD_REVERSE;
}

static bool is_in_page(const struct shard_scan *scan, sdb_slice key)
{
    return !scan->has_edge || (slice_order(key, row_slice(&scan->edge)) < 0) != is_reverse(scan);
}

static void note_failure(struct shard_scan *scan, sdb_status status)
{
    if (status == SDB_OK || scan->status != SDB_OK) return;
    scan->status = status == SDB_IN_DOUBT ? SDB_BUSY : status;
    (void)snprintf(scan->error, sizeof scan->error, "%s", sdb_errmsg());
}

static sdb_status ask(struct shard_scan *scan, uint32_t group, sdb_slice lower)
{
    struct shard_message request = scan->request;

    request.group = group;
    request.lower = lower;
    TRY(sdb__shard_call(scan->host, request, scan->call_deadline_ns, on_reply, scan));
    scan->calls++;
    return SDB_OK;
}

/* ---- Scatter ---- */

/* Limits the page to the next shard and its neighbours in the same group, which it returns. */
static uint32_t clip_to_shard(struct shard_scan *scan, const sdb_shard_map *map)
{
    struct shard_message *request = &scan->request;
    size_t index = sdb_shard_map_find(map, is_reverse(scan) ? request->upper : request->lower);
    sdb_slice edge;

    if (is_reverse(scan)) {
        if (!request->upper.size) index = map->count - 1;
        else if (slice_order(map->shards[index].start, request->upper) == 0) index--;
        while (index && map->shards[index - 1].group == map->shards[index].group) index--;
        edge = map->shards[index].start;
        scan->has_edge = slice_order(edge, request->lower) > 0;
        if (scan->has_edge) request->lower = set_key(&scan->edge, edge);
    } else {
        while (index + 1 < map->count && map->shards[index + 1].group == map->shards[index].group)
            index++;
        edge = sdb_shard_map_get(map, index).end;
        scan->has_edge =
            edge.size && (!request->upper.size || slice_order(edge, request->upper) < 0);
        if (scan->has_edge) request->upper = set_key(&scan->edge, edge);
    }
    return map->shards[index].group;
}

static sdb_status start_page(struct shard_scan *scan)
{
    struct shard_catalog *catalog = sdb__shard_host_catalog(scan->host);
    struct shard_message *request = &scan->request;
    bool is_used[SDB_SHARD_MAX_GROUPS + 1] = {false};
    const struct sharded_keyspace *keyspace;

    TRY(sdb__group_keyspace(catalog, scan->options.keyspace, &keyspace));
    sdb__arena_reset(&scan->replies);
    scan->sources = sdb__arena_alloc(&scan->replies, catalog->group_count * sizeof *scan->sources);
    if (!scan->sources) return SDB_NOMEM;
    scan->status = SDB_OK;
    scan->has_edge = false;
    scan->count = scan->source_count = scan->merged.buffer.size = 0;
    *request = (struct shard_message){
        .type = SHARD_SCAN, .flags = scan->options.flags, .keyspace = keyspace->id,
        .version = keyspace->version, .number = ENTRIES_PER_PAGE,
        .lower = row_slice(&scan->lower), .upper = row_slice(&scan->upper)};
    if (keyspace->map.strategy == SDB_SHARD_HASH) {
        for (size_t i = 0; i < keyspace->map.count; i++)
            is_used[keyspace->map.shards[i].group] = true;
        request->number = MIN_ENTRIES_PER_GROUP + ENTRIES_PER_PAGE / catalog->group_count;
    } else {
        is_used[clip_to_shard(scan, &keyspace->map)] = true;
    }
    if (request->number > scan->options.limit) request->number = scan->options.limit;
    if (request->flags & SHARD_COUNT_ONLY) request->number = UINT64_MAX;
    for (uint32_t group = 1; group <= SDB_SHARD_MAX_GROUPS && scan->status == SDB_OK; group++)
        if (is_used[group]) note_failure(scan, ask(scan, group, request->lower));
    return scan->calls ? SDB_OK : scan->status;
}

/* ---- Gather ---- */

static sdb_status keep_reply(struct shard_scan *scan, const struct shard_message *reply)
{
    struct source *source = &scan->sources[scan->source_count];
    void *copy;

    TRY(sdb__shard_reply_status(reply));
    if (scan->options.flags & SHARD_COUNT_ONLY) {
        scan->count += reply->number;
        if (!(reply->flags & SHARD_MORE) || scan->status != SDB_OK) return SDB_OK;
        scan->call_deadline_ns = host_deadline_ns(scan->host);
        return ask(scan, reply->group, reply->lower);
    }
    if ((reply->flags & SHARD_MORE) && is_in_page(scan, reply->lower)) {
        scan->has_edge = true;
        (void)set_key(&scan->edge, reply->lower);
        if (is_reverse(scan)) (void)row_append(&scan->edge, (sdb_slice){"", 1});
    }
    copy = sdb__arena_alloc(&scan->replies, reply->ops.size + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, reply->ops.data, reply->ops.size);
    source->entries = (struct field_reader){.rest = {copy, reply->ops.size}};
    scan->source_count += sdb__shard_read_op(&source->entries, &source->head);
    return SDB_OK;
}

static sdb_status merge(struct shard_scan *scan)
{
    for (; scan->source_count && scan->options.limit; scan->options.limit--, scan->count++) {
        struct source *first = scan->sources;

        for (size_t i = 1; i < scan->source_count; i++)
            if ((slice_order(scan->sources[i].head.key, first->head.key) < 0) != is_reverse(scan))
                first = &scan->sources[i];
        if (!is_in_page(scan, first->head.key)) break;
        sdb__shard_write_op(&scan->merged, &first->head);
        if (!sdb__shard_read_op(&first->entries, &first->head))
            *first = scan->sources[--scan->source_count];
    }
    if (scan->merged.failed) return SDB_NOMEM;
    if (!scan->has_edge || !scan->options.limit) return SDB_END;
    (void)set_key(is_reverse(scan) ? &scan->upper : &scan->lower, row_slice(&scan->edge));
    return SDB_OK;
}

static void deliver(struct shard_scan *scan, sdb_status status)
{
    scan->options.page(scan->options.context, status, written_bytes(&scan->merged), scan->count);
}

static void retry(void *context, const struct shard_message *reply)
{
    sdb_status status = sdb__shard_reply_status(reply);

    if (status == SDB_OK) status = start_page(context);
    if (status != SDB_OK) deliver(context, status);
}

static void on_reply(void *context, const struct shard_message *reply)
{
    struct shard_scan *scan = context;
    sdb_status status;

    note_failure(scan, keep_reply(scan, reply));
    if (--scan->calls) return;
    if (scan->status == SDB_OK) {
        deliver(scan, merge(scan));
        return;
    }
    if (scan->status == SDB_BUSY && host_now_ns(scan->host) < scan->deadline_ns)
        status = sdb__shard_back_off(scan->host, scan->started_ns, retry, scan);
    else
        status = FAIL(scan->status, "%s", scan->error);
    if (status != SDB_OK) deliver(scan, status);
}

sdb_status sdb__shard_scan_next(struct shard_scan *scan)
{
    scan->started_ns = host_now_ns(scan->host);
    scan->deadline_ns = scan->call_deadline_ns = host_deadline_ns(scan->host);
    return start_page(scan);
}

sdb_status sdb__shard_scan_new(struct shard_host *host, const struct shard_scan_options *options,
                               struct shard_scan **out_scan)
{
    struct shard_scan *scan;

    if (options->lower.size > SHARD_MAX_KEY + 1 || options->upper.size > SHARD_MAX_KEY + 1)
        return FAIL(SDB_LIMIT, "in a sharded keyspace a key may have %d bytes", SHARD_MAX_KEY);
    scan = sdb__mem_zalloc(host->allocator, 1, sizeof *scan);
    if (!scan) return SDB_NOMEM;
    scan->host = host;
    scan->options = *options;
    scan->replies.allocator = scan->merged.allocator = host->allocator;
    (void)set_key(&scan->lower, options->lower);
    (void)set_key(&scan->upper, options->upper);
    *out_scan = scan;
    return SDB_OK;
}

void sdb__shard_scan_free(struct shard_scan *scan)
{
    if (!scan) return;
    sdb__arena_done(&scan->replies);
    writer_done(&scan->merged);
    sdb__mem_free(scan->host->allocator, scan);
}
