/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_raft.c: the Raft message decoder, and a core that receives whatever it accepts.
 *
 * The input is a series of steps: an action byte, a size byte, and a message. Node 1 of the group
 * {1, 2, 3} must not crash, must keep its log consistent, and must send only valid messages.
 */
#include <stdlib.h>

#include "engine/cluster/raft/raft_core.h"
#include "tests/engine/raft/memory_log.h"

enum { PERSIST = 1, APPLY = 2, PROPOSE = 4, READ = 8, WAIT = 16, COMPACT = 32, CHANGE = 64 };
enum { MAX_POLLS = 1000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static void check_round_trip(sdb_raft *raft, const sdb_raft_message *message)
{
    size_t size = sdb_raft_encoded_size(message);
    uint8_t *first = malloc(size), *second = malloc(size);
    sdb_raft_message decoded;

    require(first && second);
    sdb_raft_encode(message, first);
    require(sdb_raft_decode(raft, (sdb_slice){first, size}, &decoded) == SDB_OK);
    require(sdb_raft_encoded_size(&decoded) == size);
    sdb_raft_encode(&decoded, second);
    require(!memcmp(first, second, size));
    free(first);
    free(second);
}

static void run_host(sdb_raft *raft, struct memory_log *log, unsigned action)
{
    const struct raft_log *state = &raft->log;
    sdb_raft_output output = {.size = sizeof output};
    sdb_status status = SDB_OK;

    for (unsigned polls = 0; status == SDB_OK; polls++) {
        if (action & PERSIST) sdb_raft_persisted(raft, raft->write_id);
        if (action & APPLY) sdb_raft_applied(raft, state->applying);
        status = sdb_raft_poll(raft, raft->now_ms + (action & WAIT && !polls ? 700 : 0), &output);
        require(status >= 0 && polls < MAX_POLLS);
        for (size_t i = 0; i < output.message_count; i++)
            check_round_trip(raft, &output.messages[i]);
        memory_log_store(log, &output);
        require(state->applied <= state->applying && state->applying <= state->commit &&
                state->commit <= state->last && state->last == memory_log_last(log));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_raft_config config = {
        3, false, {{1, SDB_RAFT_VOTER}, {2, SDB_RAFT_VOTER}, {3, SDB_RAFT_VOTER}}};
    sdb_raft_options options = {
        .size = sizeof options, .id = 1, .config = &config, .cache_bytes = 200};
    struct memory_log log = {0};
    sdb_raft *raft;

    memory_log_describe(&log, &options);
    require(sdb_raft_new(&options, 0, &raft) == SDB_OK);
    sdb_raft_campaign(raft, 0);
    while (size >= 2) {
        sdb_slice bytes = {data + 2, raft_min(data[1], size - 2)};
        sdb_raft_member change = {1 + data[1] % 5, data[0] & 5};
        unsigned action = data[0];
        sdb_raft_message message;

        if (sdb_raft_decode(raft, bytes, &message) == SDB_OK) {
            sdb_raft_step(raft, raft->now_ms, &message);
            check_round_trip(raft, &message);
        }
        if (action & PROPOSE) (void)!sdb_raft_propose(raft, bytes, NULL);
        if (action & CHANGE) (void)!sdb_raft_change(raft, &change, 1, bytes, NULL);
        if (action & READ) sdb_raft_read(raft);
        if (action & COMPACT) require(sdb_raft_compact(raft, raft->log.applied) == SDB_OK);
        run_host(raft, &log, action);
        data += 2 + bytes.size;
        size -= 2 + bytes.size;
    }
    sdb_raft_free(raft);
    memory_log_done(&log);
    return 0;
}
