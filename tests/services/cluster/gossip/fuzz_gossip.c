/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_gossip.c: arbitrary messages to a gossip core and an election core.
 *
 * The input is a series of a delay (1 byte), a size (1 byte) and a message. Whatever arrives, the
 * core must send only valid messages, keep its table consistent, and see itself as alive.
 */
#include <sdb/election.h>
#include <stdlib.h>

#include "engine/cluster/gossip/gossip_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { OWN_ID = 5, MAX_MEMBERS = 6 };

static void require(bool holds)
{
    if (!holds) abort();
}

static void send_gossip(void *context, const sdb_gossip_message *message)
{
    struct gossip_header header;

    (void)context;
    require(sdb__gossip_check_message(message->bytes, &header) == SDB_OK);
    require(message->to != OWN_ID);
    require(message->is_bulk || message->bytes.size <= SDB_GOSSIP_MAX_PACKET);
}

static void send_election(void *context, uint64_t to, sdb_slice bytes)
{
    (void)context;
    require(to && to != OWN_ID && bytes.size);
}

static void check_table(const sdb_gossip *gossip, sdb_election *election, uint64_t now_ms)
{
    sdb_gossip_stats stats = {.size = sizeof stats};
    uint64_t ids[MAX_MEMBERS];
    sdb_gossip_member member;
    size_t count = 0;

    for (; sdb_gossip_member_at(gossip, count, &member) == SDB_OK; count++) {
        require(count < MAX_MEMBERS && (!count || ids[count - 1] < member.id));
        ids[count] = member.id;
    }
    sdb_gossip_stat(gossip, &stats);
    require(stats.alive + stats.suspect + stats.dead + stats.left == count);
    require(stats.rumors <= count && sdb_gossip_deadline(gossip) > now_ms);
    require(sdb_gossip_find(gossip, OWN_ID, &member) == SDB_OK && member.state == SDB_GOSSIP_ALIVE);
    require(sdb_election_set_members(election, now_ms, ids, count) == SDB_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_gossip_options options = {.size = sizeof options,
                                        .id = OWN_ID,
                                        .address = {"a", 1},
                                        .send = send_gossip,
                                        .forget_after_ms = 20000,
                                        .max_members = MAX_MEMBERS};
    const sdb_election_options election_options = {
        .size = sizeof election_options, .id = OWN_ID, .send = send_election};
    sdb_election *election;
    sdb_gossip *gossip;
    uint64_t now_ms = 0;

    require(sdb_gossip_new(&options, now_ms, &gossip) == SDB_OK);
    require(sdb_election_new(&election_options, now_ms, &election) == SDB_OK);
    for (size_t at = 0; at + 2 <= size; at += 2 + (size_t)data[at + 1]) {
        size_t rest = size - at - 2;
        const sdb_slice message = {data + at + 2, data[at + 1] < rest ? data[at + 1] : rest};
        sdb_status status = sdb_gossip_receive(gossip, now_ms, message);

        require(status == SDB_OK || status == SDB_CORRUPT || status == SDB_LIMIT);
        require(sdb_election_receive(election, now_ms, message) == SDB_CORRUPT ||
                status == SDB_CORRUPT);
        now_ms += (uint64_t)data[at] * data[at];
        sdb_gossip_tick(gossip, now_ms);
        sdb_election_tick(election, now_ms);
        check_table(gossip, election, now_ms);
    }
    sdb_election_free(election);
    sdb_gossip_free(gossip);
    return 0;
}
