/* SPDX-License-Identifier: Apache-2.0 */
/* memory_log.c: see memory_log.h. */
#include "tests/engine/raft/memory_log.h"

#include <stdlib.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"

uint64_t memory_log_last(const struct memory_log *log)
{
    return log->compacted_index + log->count;
}

const sdb_raft_entry *memory_log_at(const struct memory_log *log, uint64_t index)
{
    if (index <= log->compacted_index || index > memory_log_last(log)) return NULL;
    return &log->entries[index - log->compacted_index - 1];
}

static void free_data(const sdb_raft_entry *entry)
{
    free((void *)entry->data.data);
}

void memory_log_put(struct memory_log *log, const sdb_raft_entry *entry)
{
    void *data = malloc(entry->data.size + 1);

    if (!data || entry->index <= log->compacted_index || entry->index > memory_log_last(log) + 1 ||
        sdb__mem_reserve(&sdb__mem_default, &log->entries, &log->capacity, log->count + 1,
                         sizeof *log->entries) != SDB_OK)
        abort();
    while (memory_log_last(log) >= entry->index) free_data(&log->entries[--log->count]);
    if (entry->data.size) memcpy(data, entry->data.data, entry->data.size);
    log->entries[log->count] = *entry;
    log->entries[log->count++].data.data = data;
}

void memory_log_store(struct memory_log *log, const sdb_raft_output *output)
{
    if (output->snapshot) memory_log_reset(log, output->snapshot->index, output->snapshot->term);
    for (size_t i = 0; i < output->entry_count; i++) memory_log_put(log, &output->entries[i]);
}

void memory_log_reset(struct memory_log *log, uint64_t index, uint64_t term)
{
    while (log->count) free_data(&log->entries[--log->count]);
    log->compacted_index = index;
    log->compacted_term = term;
}

void memory_log_compact(struct memory_log *log, uint64_t index)
{
    const sdb_raft_entry *last = memory_log_at(log, index);
    size_t count = index - log->compacted_index;

    if (!last) return;
    log->compacted_index = index;
    log->compacted_term = last->term;
    for (size_t i = 0; i < count; i++) free_data(&log->entries[i]);
    log->count -= count;
    memmove(log->entries, log->entries + count, log->count * sizeof *log->entries);
}

void memory_log_done(struct memory_log *log)
{
    memory_log_reset(log, 0, 0);
    sdb__mem_free(&sdb__mem_default, log->entries);
    *log = (struct memory_log){0};
}

sdb_status memory_log_read(void *context, uint64_t index, sdb_raft_entry *out_entry)
{
    struct memory_log *log = context;
    const sdb_raft_entry *entry = memory_log_at(log, index);

    log->reads++;
    if (!entry) return FAIL(SDB_IO, "not in the log");
    *out_entry = *entry;
    return SDB_OK;
}

void memory_log_describe(struct memory_log *log, sdb_raft_options *options)
{
    options->read_entry = memory_log_read;
    options->context = log;
    options->compacted_index = log->compacted_index;
    options->compacted_term = log->compacted_term;
    options->last_index = memory_log_last(log);
}
