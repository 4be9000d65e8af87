/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_fetch.c: reads the Raft log on a worker, for entries that have left the core's cache.
 *
 * Each consumer (a follower, the local database or a backup) has a window of its own, so that none
 * can evict what another is waiting for. The log may be truncated or compacted during a read. An
 * index and a term identify an entry, so one is used only if the core has that term at its index.
 *
 * Costs: WINDOW_CHUNKS chunks and one entry of memory for each consumer, until it is idle.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

#define WINDOW_IDLE_NS NET_SECOND

enum { WINDOW_CHUNKS = 2 };

sdb_status sdb__node_submit_read(struct raft_node *node, struct node_job *job)
{
    if (!node->options.has_no_threads && !node->is_halted && !node->read_worker.has_thread)
        TRY(sdb__node_worker_start_thread(&node->read_worker, "sdb-raft-read"));
    sdb__node_worker_submit(&node->read_worker, job);
    return SDB_OK;
}

/* ---- On the worker ---- */

static sdb_status add_to_window(struct log_window *window, uint64_t index)
{
    sdb_raft_entry entry;

    TRY(sdb__node_read_entry(window->node, index, &entry));
    if (index == window->first && entry.term != window->first_term)
        return FAIL(SDB_CORRUPT, "Raft entry %" PRIu64 " has the wrong term on disk", index);
    return sdb__node_item_add(
        window->node, &window->items,
        (struct node_item){index, entry.term, (uint32_t)entry.data.size, entry.type},
        entry.data.data);
}

/* A later entry that cannot be read ends the window. It fails when a window begins with it. */
static sdb_status read_window(void *context)
{
    struct log_window *window = context;
    const size_t max_bytes = (size_t)WINDOW_CHUNKS * window->node->options.chunk_bytes;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&window->node->storage.read_lock);
    for (uint64_t index = window->first; status == SDB_OK && window->items.size < max_bytes;)
        status = add_to_window(window, index++);
    (void)pthread_mutex_unlock(&window->node->storage.read_lock);
    return window->items.size ? SDB_OK : status;
}

/* ---- On the loop ---- */

static void on_window_read(void *context, sdb_status status)
{
    struct log_window *window = context;

    window->used_ns = node_now_ns(window->node);
    window->failure = status;
    if (status != SDB_OK) (void)snprintf(window->error, sizeof window->error, "%s", sdb_errmsg());
    node_schedule(window->node);
}

/* Returns NULL while consumers that have just left still have all of them. */
static struct log_window *window_for(struct raft_node *node, uint64_t consumer)
{
    struct log_window *unused = NULL;

    for (struct log_window *at = node->windows; at < node->windows + NODE_MAX_WINDOWS; at++) {
        if (at->consumer == consumer) return at;
        if (!at->consumer && !unused) unused = at;
    }
    if (unused)
        *unused = (struct log_window){
            node, consumer, .job = {.run = read_window, .done = on_window_read, .context = unused}};
    return unused;
}

static bool find_in_window(struct log_window *window, uint64_t index, sdb_raft_entry *out_entry)
{
    for (size_t next = window->offset; index >= window->first && next < window->items.size;) {
        const size_t offset = next;
        struct node_item item;
        const sdb_slice data = node_item_next(&window->items, &next, &item);

        if (item.index > index) next = 0; /* the consumer has gone back */
        if (item.index != index) continue;
        window->offset = offset;
        *out_entry = (sdb_raft_entry){index, item.term, (sdb_raft_entry_type)item.kind, data};
        return true;
    }
    return false;
}

sdb_status sdb__node_fetch_entry(void *context, uint64_t consumer, uint64_t index,
                                 sdb_raft_entry *out_entry)
{
    struct raft_node *node = context;
    struct log_window *window = window_for(node, consumer);
    const uint64_t term = sdb_raft_term_at(node->raft, index);
    sdb_status failure;

    assert(consumer && term);
    if (!window || window->job.is_active) return SDB_END;
    window->used_ns = node_now_ns(node);
    if (find_in_window(window, index, out_entry) && out_entry->term == term) return SDB_OK;
    failure = window->failure;
    window->failure = SDB_OK;
    /* An entry cannot be removed and come back within a term, so it was there during the read. */
    if (failure != SDB_OK && window->first == index && window->first_term == term &&
        window->core_term == node_core(node).term)
        return FAIL(failure, "%s", window->error);
    window->first = index;
    window->first_term = term;
    window->core_term = node_core(node).term;
    window->offset = window->items.size = 0;
    TRY(sdb__node_submit_read(node, &window->job));
    return SDB_END;
}

void sdb__node_fetch_tick(struct raft_node *node)
{
    for (struct log_window *at = node->windows; at < node->windows + NODE_MAX_WINDOWS; at++) {
        if (!at->consumer || at->job.is_active || node_now_ns(node) - at->used_ns < WINDOW_IDLE_NS)
            continue;
        sdb__buffer_done(node->allocator, &at->items);
        at->consumer = 0;
    }
}
