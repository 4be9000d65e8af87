/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_entries.c: the Raft core's view of its log.
 *
 * The host stores the log. The core keeps only the first index of each term, the unapplied
 * configurations, and a cache of the newest entries. The cache holds every entry that is not yet
 * durable; older ones are read through the host's callback. Memory therefore does not grow with
 * the length of the log.
 */
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/cluster/raft/raft_core.h"

static size_t cached_count(const struct raft_log *log)
{
    return log->cache_end - log->cache_head;
}

static uint64_t first_cached(const struct raft_log *log)
{
    return log->last + 1 - cached_count(log);
}

/* The run that holds `index`, which is at least log->compacted. */
static size_t find_run(const struct raft_log *log, uint64_t index)
{
    size_t low = 0, high = log->run_count - 1;

    if (log->runs[high].first <= index) return high;
    while (low < high) {
        size_t middle = high - (high - low) / 2;

        if (log->runs[middle].first <= index) low = middle;
        else high = middle - 1;
    }
    return low;
}

uint64_t sdb_raft_term_at(const sdb_raft *raft, uint64_t index)
{
    const struct raft_log *log = &raft->log;

    if (index < log->compacted || index > log->last) return 0;
    return log->runs[find_run(log, index)].term;
}

bool sdb__raft_entries_match(const sdb_raft *raft, uint64_t index, uint64_t term)
{
    return index >= raft->log.compacted && index <= raft->log.last &&
           sdb_raft_term_at(raft, index) == term;
}

uint64_t sdb__raft_entries_last_with_term(const sdb_raft *raft, uint64_t index, uint64_t term)
{
    const struct raft_log *log = &raft->log;

    index = raft_min(index, log->last);
    while (index && index >= log->compacted) {
        const struct raft_term_run *run = &log->runs[find_run(log, index)];

        if (run->term <= term) break;
        index = run->first - 1;
    }
    return index;
}

static sdb_status reserve_run(sdb_raft *raft)
{
    struct raft_log *log = &raft->log;

    return sdb__mem_reserve(&raft->allocator, &log->runs, &log->run_capacity, log->run_count + 1,
                            sizeof *log->runs);
}

/* Decodes a CONFIG entry and makes room for it in log->configs. */
static sdb_status prepare_config(sdb_raft *raft, const sdb_raft_entry *entry,
                                 struct raft_pending_config *out)
{
    struct raft_log *log = &raft->log;

    out->index = entry->index;
    TRY(sdb_raft_config_decode(entry->data, &out->config, NULL));
    return sdb__mem_reserve(&raft->allocator, &log->configs, &log->config_capacity,
                            log->config_count + 1, sizeof *log->configs);
}

/*
 * A leader appends a configuration only after it has applied the previous one, so that one is
 * committed. Deriving this from the log keeps a candidate at most one configuration behind, even
 * if the host does not store the commit index.
 */
static void push_config(struct raft_log *log, const struct raft_pending_config *pending)
{
    if (log->config_count)
        log->commit = raft_max(log->commit, log->configs[log->config_count - 1].index);
    log->configs[log->config_count++] = *pending;
}

static sdb_status read_stored(sdb_raft *raft, uint64_t consumer, uint64_t index,
                              sdb_raft_entry *out)
{
    sdb_status status;

    *out = (sdb_raft_entry){0};
    status = raft->fetch ? raft->fetch(raft->options.context, consumer, index, out)
                         : raft->options.read_entry(raft->options.context, index, out);
    if (raft->fetch && status == SDB_END) return SDB_END;
    if (status < 0) return sdb__status_add(status, "cannot read Raft log entry %" PRIu64, index);
    if (status != SDB_OK || out->index != index || !out->term || out->term >= RAFT_MAX_NUMBER ||
        (unsigned)out->type > SDB_RAFT_ENTRY_CONFIG || out->data.size > SDB_RAFT_MAX_ENTRY_BYTES)
        return FAIL(SDB_CORRUPT, "Raft log entry %" PRIu64 " is missing or invalid", index);
    return SDB_OK;
}

static sdb_status term_out_of_order(uint64_t index)
{
    return FAIL(SDB_CORRUPT, "the term of Raft log entry %" PRIu64 " is out of order", index);
}

/* Terms never decrease along the log, so a binary search finds where each one begins. */
static sdb_status load_runs(sdb_raft *raft)
{
    struct raft_log *log = &raft->log;
    struct raft_term_run run = {log->compacted, raft->options.compacted_term};

    while (run.first <= log->last) {
        struct raft_term_run next = {log->last + 1, 0};
        uint64_t same = run.first;

        TRY(reserve_run(raft));
        log->runs[log->run_count++] = run;
        while (same + 1 < next.first) {
            uint64_t middle = same + (next.first - same) / 2;
            sdb_raft_entry entry;

            TRY(read_stored(raft, raft->id, middle, &entry));
            if (entry.term < run.term) return term_out_of_order(middle);
            if (entry.term == run.term) same = middle;
            else next = (struct raft_term_run){middle, entry.term};
        }
        run = next;
    }
    return SDB_OK;
}

static sdb_status read_checked(sdb_raft *raft, uint64_t consumer, uint64_t index,
                               sdb_raft_entry *out)
{
    TRY(read_stored(raft, consumer, index, out));
    return out->term == sdb_raft_term_at(raft, index) ? SDB_OK : term_out_of_order(index);
}

sdb_status sdb__raft_entries_load(sdb_raft *raft)
{
    const sdb_raft_options *options = &raft->options;
    struct raft_log *log = &raft->log;

    log->compacted = options->compacted_index;
    log->last = log->writing = log->durable = options->last_index;
    log->applied = log->applying = options->applied;
    log->commit = raft_max(log->applied, raft_min(options->hard_state.commit, log->last));
    TRY(load_runs(raft));
    for (uint64_t index = log->applied + 1; index <= log->last; index++) {
        struct raft_pending_config pending;
        sdb_raft_entry entry;

        TRY(read_checked(raft, raft->id, index, &entry));
        if (entry.type != SDB_RAFT_ENTRY_CONFIG) continue;
        TRY(prepare_config(raft, &entry, &pending));
        push_config(log, &pending);
    }
    return SDB_OK;
}

/* An output may still point to the data, so it is freed with the next batch. */
static void retire(sdb_raft *raft, const sdb_raft_entry *entry)
{
    raft->log.cached_bytes -= raft_entry_cost(entry);
    if (entry->data.size) {
        struct raft_payload *payload = (struct raft_payload *)entry->data.data - 1;

        payload->next = raft->next.retired;
        raft->next.retired = payload;
    }
}

static void clear_cache(sdb_raft *raft)
{
    struct raft_log *log = &raft->log;

    while (cached_count(log)) retire(raft, &log->cache[--log->cache_end]);
}

void sdb__raft_entries_done(sdb_raft *raft)
{
    clear_cache(raft);
    sdb__mem_free(&raft->allocator, raft->log.runs);
    sdb__mem_free(&raft->allocator, raft->log.cache);
    sdb__mem_free(&raft->allocator, raft->log.configs);
    sdb__mem_free(&raft->allocator, raft->log.writes);
}

/* Writes in progress hold the removed entries, so they must not vouch for their replacements. */
static void truncate_after(sdb_raft *raft, uint64_t index)
{
    struct raft_log *log = &raft->log;

    assert(raft->role != SDB_RAFT_LEADER); /* a leader only appends */
    assert(log->commit <= index && index <= log->last);
    for (; log->last > index && cached_count(log); log->last--)
        retire(raft, &log->cache[--log->cache_end]);
    log->last = index;
    log->writing = raft_min(log->writing, index);
    log->durable = raft_min(log->durable, index);
    for (size_t i = 0; i < log->write_count; i++)
        log->writes[i].last_index = raft_min(log->writes[i].last_index, index);
    log->run_count = find_run(log, index) + 1;
    while (log->config_count && log->configs[log->config_count - 1].index > index)
        log->config_count--;
}

sdb_status sdb__raft_entries_put(sdb_raft *raft, const sdb_raft_entry *entry)
{
    struct raft_log *log = &raft->log;
    struct raft_pending_config pending;
    sdb_raft_entry copy = {entry->index, entry->term, entry->type, {NULL, entry->data.size}};
    bool is_config = entry->type == SDB_RAFT_ENTRY_CONFIG;

    assert(log->commit < entry->index && entry->index <= log->last + 1);
    assert(entry->term <= raft->term);
    TRY(reserve_run(raft));
    TRY(sdb__mem_reserve(&raft->allocator, &log->cache, &log->cache_capacity, log->cache_end + 1,
                         sizeof *log->cache));
    if (is_config) TRY(prepare_config(raft, entry, &pending));
    if (entry->data.size) {
        struct raft_payload *payload =
            sdb__mem_alloc(&raft->allocator, sizeof *payload + entry->data.size);

        if (!payload) return FAIL(SDB_NOMEM, "out of memory for a Raft log entry");
        copy.data.data = memcpy(payload->data, entry->data.data, entry->data.size);
    }

    if (entry->index <= log->last) truncate_after(raft, entry->index - 1);
    if (log->runs[log->run_count - 1].term != entry->term)
        log->runs[log->run_count++] = (struct raft_term_run){entry->index, entry->term};
    if (is_config) push_config(log, &pending);
    log->cache[log->cache_end++] = copy;
    log->cached_bytes += raft_entry_cost(&copy);
    log->last = entry->index;
    return SDB_OK;
}

void sdb__raft_entries_reset(sdb_raft *raft, uint64_t index, uint64_t term)
{
    struct raft_log *log = &raft->log;

    assert(index > log->commit);
    truncate_after(raft, log->commit);
    clear_cache(raft);
    log->runs[0] = (struct raft_term_run){index, term};
    log->run_count = 1;
    log->config_count = 0;
    log->compacted = log->last = log->writing = log->commit = log->applying = index;
}

void sdb__raft_set_fetch(sdb_raft *raft, raft_fetch_fn *fetch)
{
    raft->fetch = fetch;
}

const sdb_raft_entry *sdb__raft_cached_entry(const sdb_raft *raft, uint64_t index)
{
    const struct raft_log *log = &raft->log;

    if (index < first_cached(log) || index > log->last) return NULL;
    return &log->cache[log->cache_head + (index - first_cached(log))];
}

/* Gets an entry whose data lasts as long as the next output. SDB_END: it is being fetched. */
static sdb_status get_entry(sdb_raft *raft, uint64_t consumer, uint64_t index, sdb_raft_entry *out)
{
    const sdb_raft_entry *cached = sdb__raft_cached_entry(raft, index);
    void *copy;

    if (cached) {
        *out = *cached;
        return SDB_OK;
    }
    TRY(read_checked(raft, consumer, index, out));
    if (!out->data.size) return SDB_OK;
    copy = sdb__arena_alloc(&raft->next.arena, out->data.size);
    if (!copy) return FAIL(SDB_NOMEM, "out of memory for a Raft log entry");
    out->data.data = memcpy(copy, out->data.data, out->data.size);
    return SDB_OK;
}

sdb_status sdb__raft_entries_slice(sdb_raft *raft, uint64_t consumer, uint64_t first, uint64_t last,
                                   size_t max_bytes, size_t max_count, struct raft_slice *out)
{
    sdb_raft_entry *entries;

    *out = (struct raft_slice){0};
    if (first > last) return SDB_OK;
    max_count = (size_t)raft_min(raft_min(max_count, last - first + 1),
                                 max_bytes / RAFT_ENTRY_OVERHEAD + 1);
    entries = sdb__arena_alloc(&raft->next.arena, max_count * sizeof *entries);
    if (!entries) return FAIL(SDB_NOMEM, "out of memory for Raft log entries");
    out->entries = entries;
    do {
        sdb_raft_entry *entry = &entries[out->count];
        const sdb_status status = get_entry(raft, consumer, first + out->count, entry);

        if (status == SDB_END) break;
        TRY(status);
        if (out->count && raft_entry_cost(entry) > max_bytes - out->bytes) break;
        out->bytes += raft_entry_cost(entry);
    } while (++out->count < max_count && out->bytes < max_bytes);
    return SDB_OK;
}

void sdb__raft_entries_evict(sdb_raft *raft)
{
    struct raft_log *log = &raft->log;

    while (cached_count(log) && first_cached(log) <= log->durable &&
           (log->cached_bytes > raft->options.cache_bytes || first_cached(log) <= log->compacted))
        retire(raft, &log->cache[log->cache_head++]);
    if (log->cache_head > cached_count(log)) {
        memmove(log->cache, log->cache + log->cache_head, cached_count(log) * sizeof *log->cache);
        log->cache_end -= log->cache_head;
        log->cache_head = 0;
    }
}

sdb_status sdb_raft_compact(sdb_raft *raft, uint64_t index)
{
    struct raft_log *log = &raft->log;
    size_t run;

    if (index <= log->compacted) return SDB_OK;
    if (index > log->applied)
        return FAIL(SDB_INVALID, "cannot compact the Raft log to entry %" PRIu64
                    ": the last applied entry is %" PRIu64, index, log->applied);
    run = find_run(log, index);
    log->run_count -= run;
    memmove(log->runs, log->runs + run, log->run_count * sizeof *log->runs);
    log->runs[0].first = log->compacted = index;
    return SDB_OK;
}
