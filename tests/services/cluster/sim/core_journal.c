/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core_journal.c: the storage of a simulated node: one append-only file on the simulated disk.
 *
 * Records are replayed into memory only once they are durable, so the core cannot read an entry
 * early, and the invariants can see what a crash would leave. Recovery stops at the first record
 * whose checksum fails.
 */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "tests/services/cluster/sim/core_sim.h"

static const char path[] = "/journal";

enum record_kind { HARD_STATE, ENTRY, SNAPSHOT, CHECKPOINT };

/* `size` bytes follow. The checksum covers all that follows it, and the record's offset. */
struct record {
    uint64_t checksum, kind, size;
    uint64_t numbers[3];
};

static void add_record(struct core_journal *journal, struct record record, const void *data)
{
    struct buffer *buffer = &journal->waiting;
    size_t at = buffer->size;

    if (sdb__buffer_append(&sdb__mem_default, buffer, &record, sizeof record) != SDB_OK ||
        sdb__buffer_append(&sdb__mem_default, buffer, data, record.size) != SDB_OK)
        abort();
    put_u64(buffer->data + at,
            sdb__digest(buffer->data + at + 8, buffer->size - at - 8, journal->size + at));
}

static void replay_record(struct core_journal *journal, const struct record *record,
                          const uint8_t *data)
{
    const uint64_t *numbers = record->numbers;
    struct core_state state;

    if (record->kind == HARD_STATE) {
        journal->hard_state = (sdb_raft_hard_state){numbers[0], numbers[1], numbers[2]};
    } else if (record->kind == ENTRY) {
        memory_log_put(&journal->log, &(sdb_raft_entry){numbers[0], numbers[1],
                                                        (sdb_raft_entry_type)numbers[2],
                                                        {data, record->size}});
    } else {
        memcpy(&state, data, sizeof state);
        if (state.at.index < journal->checkpoint.at.index) return; /* a snapshot overtook it */
        journal->checkpoint = state;
        if (record->kind == SNAPSHOT)
            memory_log_reset(&journal->log, state.at.index, state.at.term);
        else memory_log_compact(&journal->log, numbers[0]);
    }
}

/* Returns the size of the intact records at the start of `bytes`. */
static size_t replay(struct core_journal *journal, const struct buffer *bytes, uint64_t offset)
{
    struct record record;
    size_t at = 0;

    for (; bytes->data && bytes->size - at >= sizeof record; at += sizeof record + record.size) {
        memcpy(&record, bytes->data + at, sizeof record);
        if (record.size > bytes->size - at - sizeof record ||
            get_u64(bytes->data + at) !=
                sdb__digest(bytes->data + at + 8, sizeof record - 8 + record.size, offset + at))
            break;
        replay_record(journal, &record, bytes->data + at + sizeof record);
    }
    return at;
}

static void write_waiting(struct core_node *node)
{
    struct core_journal *journal = &node->journal;
    struct buffer spare = journal->syncing;

    journal->syncing = journal->waiting;
    journal->syncing_id = journal->waiting_id;
    journal->waiting = spare;
    sim_ok(node->sim->run, sdb__io_write(journal->queue, journal->file, journal->syncing.data,
                                         journal->syncing.size, journal->size), "write");
    journal->size += journal->syncing.size;
}

static void start_sync(struct core_node *node)
{
    struct core_sim *sim = node->sim;
    uint64_t delay_ms = sim_below(sim->run, sim->plan.max_sync_ms + 1);

    if (node->journal.syncing.size || !node->journal.waiting.size) return;
    write_waiting(node);
    if (sim->is_chaos && sim_chance(sim->run, sim->plan.late_percent))
        delay_ms += sim_below(sim->run, 2 * (uint64_t)CORE_ELECTION_MS);
    core_schedule(node, delay_ms, (struct core_event){.kind = CORE_SYNCED});
}

uint64_t core_journal_synced(struct core_node *node)
{
    struct core_journal *journal = &node->journal;
    uint64_t id = journal->syncing_id;

    sim_ok(node->sim->run, sdb__io_sync(journal->queue, journal->file), "sync");
    replay(journal, &journal->syncing, journal->size - journal->syncing.size);
    journal->syncing.size = 0;
    start_sync(node);
    return id;
}

void core_journal_write(struct core_node *node, const sdb_raft_output *output)
{
    struct core_journal *journal = &node->journal;
    sdb_raft_hard_state state = output->hard_state;
    bool stores_commit = node->sim->plan.stores_commit;

    if (output->vote_changed || stores_commit)
        add_record(journal, (struct record){.kind = HARD_STATE,
                                            .numbers = {state.term, state.vote,
                                                        stores_commit ? state.commit : 0}}, NULL);
    if (output->snapshot)
        add_record(journal, (struct record){.kind = SNAPSHOT, .size = sizeof node->received},
                   &node->received);
    for (size_t i = 0; i < output->entry_count; i++) {
        const sdb_raft_entry *entry = &output->entries[i];

        add_record(journal, (struct record){.kind = ENTRY, .size = entry->data.size,
                                            .numbers = {entry->index, entry->term, entry->type}},
                   entry->data.data);
    }
    journal->waiting_id = output->write_id;
    start_sync(node);
}

void core_journal_checkpoint(struct core_node *node, uint64_t compact_to)
{
    add_record(&node->journal, (struct record){.kind = CHECKPOINT, .size = sizeof node->state,
                                               .numbers = {compact_to}}, &node->state);
    start_sync(node);
}

static bool open_file(struct core_node *node)
{
    struct core_journal *journal = &node->journal;

    return sim_ok(node->sim->run, sdb__io_open(journal->disk, path, IO_OPEN_WRITE | IO_OPEN_CREATE,
                                               &journal->file), "open");
}

void core_journal_create(struct core_node *node, const struct core_state *initial)
{
    struct core_journal *journal = &node->journal;

    if (sdb__sim_new(&sdb__mem_default, node->id, &journal->disk) != SDB_OK ||
        sdb__io_queue_new(journal->disk, 1, &journal->queue) != SDB_OK || !open_file(node) ||
        sdb__io_parent_sync(journal->disk, path) != SDB_OK)
        abort();
    if (initial) {
        add_record(journal, (struct record){.kind = SNAPSHOT, .size = sizeof *initial}, initial);
        write_waiting(node);
        core_journal_synced(node);
    }
    core_journal_crash(node, false);
}

void core_journal_recover(struct core_node *node)
{
    struct core_journal *journal = &node->journal;
    struct buffer bytes = {0};

    memory_log_done(&journal->log);
    journal->hard_state = (sdb_raft_hard_state){0};
    journal->checkpoint = (struct core_state){0};
    if (!open_file(node) || sdb__io_size(journal->file, &journal->size) != SDB_OK ||
        sdb__buffer_reserve(&sdb__mem_default, &bytes, journal->size + 1) != SDB_OK ||
        sdb__io_read(journal->queue, journal->file, bytes.data, journal->size, 0) != SDB_OK)
        abort();
    bytes.size = journal->size;
    journal->size = replay(journal, &bytes, 0);
    sdb__buffer_done(&sdb__mem_default, &bytes);
    sim_ok(node->sim->run, sdb__io_truncate(journal->file, journal->size), "truncate");
    sim_ok(node->sim->run, sdb__io_sync(journal->queue, journal->file), "sync");
}

void core_journal_crash(struct core_node *node, bool power_fails)
{
    struct core_journal *journal = &node->journal;
    struct sim_run *run = node->sim->run;

    sdb__io_close(journal->file);
    journal->file = NULL;
    journal->waiting.size = journal->syncing.size = 0;
    journal->waiting_id = journal->syncing_id = 0;
    if (power_fails)
        sim_ok(run, sdb__sim_restart(journal->disk, sim_crash_seed(run)), "restart");
}

void core_journal_destroy(struct core_node *node)
{
    struct core_journal *journal = &node->journal;

    sdb__io_close(journal->file);
    sdb__io_queue_free(journal->queue);
    sdb__io_free(journal->disk);
    sdb__buffer_done(&sdb__mem_default, &journal->waiting);
    sdb__buffer_done(&sdb__mem_default, &journal->syncing);
    memory_log_done(&journal->log);
}
