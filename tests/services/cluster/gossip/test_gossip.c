/* SPDX-License-Identifier: Apache-2.0 */
/* test_gossip.c: tests of the gossip and election cores. This file has those of a single core. */
#include <sdb/election.h>

#include "engine/base/clock.h"
#include "engine/cluster/gossip/gossip_core.h"
#include "tests/services/cluster/gossip/gossip_cases.h"

uint64_t gossip_seed;

static uint8_t last_sent[SDB_GOSSIP_MAX_PACKET];
static size_t last_size, sent_count, allocations_left;

static void keep_message(void *context, const sdb_gossip_message *message)
{
    (void)context;
    sent_count++;
    if (message->bytes.size > sizeof last_sent) return;
    memcpy(last_sent, message->bytes.data, last_size = message->bytes.size);
}

static sdb_gossip_options base_options(void)
{
    return (sdb_gossip_options){
        .size = sizeof(sdb_gossip_options), .id = 1, .address = SLICE("a"), .send = keep_message};
}

static struct gossip_record record_of(uint64_t id, sdb_gossip_state state, uint64_t incarnation,
                                      uint64_t accuser)
{
    return (struct gossip_record){id, incarnation, state, accuser, SLICE("b"), SLICE("")};
}

/* Member 2 sends one more record. */
static sdb_status tell(sdb_gossip *gossip, struct gossip_header header, struct gossip_record record)
{
    const struct gossip_record sender = record_of(2, SDB_GOSSIP_ALIVE, 1, 0);
    uint8_t bytes[SDB_GOSSIP_MAX_PACKET];
    size_t size = GOSSIP_HEADER_SIZE;

    sdb__gossip_put_header(&header, bytes);
    size += sdb__gossip_put_record(&sender, bytes + size);
    size += sdb__gossip_put_record(&record, bytes + size);
    return sdb_gossip_receive(gossip, 0, (sdb_slice){bytes, size});
}

static sdb_status spread(sdb_gossip *gossip, struct gossip_record record)
{
    return tell(gossip, (struct gossip_header){.type = GOSSIP_RUMORS}, record);
}

/* Member 1, who knows of the members up to `count`. */
static sdb_gossip *new_group(sdb_gossip_options options, uint64_t count)
{
    sdb_gossip *gossip;

    MUST(sdb_gossip_new(&options, 0, &gossip));
    for (uint64_t id = 3; id <= count; id++)
        MUST(spread(gossip, record_of(id, SDB_GOSSIP_ALIVE, 1, 0)));
    return gossip;
}

static sdb_gossip_member member(const sdb_gossip *gossip, uint64_t id)
{
    sdb_gossip_member found;

    MUST(sdb_gossip_find(gossip, id, &found));
    return found;
}

START_TEST(the_newest_record_wins_in_any_order)
{
    uint64_t random = gossip_seed;

    for (int round = 0; round < 200; round++) {
        sdb_gossip *gossip = new_group(base_options(), 3);
        uint64_t newest = 4; /* incarnation * 4 + state */

        for (int i = 0; i < 6; i++) {
            uint64_t rank = random_below(&random, 16);

            MUST(spread(gossip, record_of(3, (sdb_gossip_state)(rank % 4), rank / 4, 0)));
            if (rank > newest) newest = rank;
            ck_assert_uint_eq(member(gossip, 3).incarnation * 4 + member(gossip, 3).state, newest);
        }
        sdb_gossip_free(gossip);
    }
}

START_TEST(only_independent_accusers_shorten_a_suspicion)
{
    static const struct {
        uint64_t accusers[4], dies_at_ms;
    } cases[] = {{{4, 4, 4, 4}, 24000}, {{4, 5, 5, 0}, 14000}, {{4, 5, 6, 7}, 4000}};

    for (size_t i = 0; i < 3; i++) {
        sdb_gossip *gossip = new_group(base_options(), 8);

        for (size_t j = 0; j < 4; j++)
            MUST(spread(gossip, record_of(3, SDB_GOSSIP_SUSPECT, 1, cases[i].accusers[j])));
        sdb_gossip_tick(gossip, cases[i].dies_at_ms - 1);
        ck_assert_int_eq(member(gossip, 3).state, SDB_GOSSIP_SUSPECT);
        ck_assert_uint_eq(sdb_gossip_deadline(gossip), cases[i].dies_at_ms);
        sdb_gossip_tick(gossip, cases[i].dies_at_ms);
        ck_assert_int_eq(member(gossip, 3).state, SDB_GOSSIP_DEAD);
        sdb_gossip_free(gossip);
    }
}

START_TEST(an_accused_member_refutes_and_doubts_its_own_health)
{
    sdb_gossip *gossip = new_group(base_options(), 3);
    sdb_gossip_stats stats = {.size = sizeof stats};
    struct gossip_record own;

    MUST(tell(gossip, (struct gossip_header){.type = GOSSIP_PING, .to = 1},
              record_of(1, SDB_GOSSIP_SUSPECT, 9, 3)));
    ck_assert(sdb__gossip_get_record(last_sent + GOSSIP_HEADER_SIZE, last_sent + last_size, &own));
    ck_assert(own.state == SDB_GOSSIP_ALIVE && own.incarnation == 10);
    sdb_gossip_stat(gossip, &stats);
    ck_assert(stats.refutations == 1 && stats.health_score == 1 && stats.alive == 3);
    sent_count = 0;
    MUST(tell(gossip, (struct gossip_header){.type = GOSSIP_PING, .to = 77},
              record_of(3, SDB_GOSSIP_ALIVE, 1, 0)));
    ck_assert_uint_eq(sent_count, 0); /* it was meant for an earlier owner of the address */
    sdb_gossip_free(gossip);
}

START_TEST(limits_and_bad_input_are_refused)
{
    static const char large[SDB_GOSSIP_MAX_METADATA + 1];
    sdb_gossip_options options = base_options();
    sdb_gossip *gossip;

    options.probe_timeout_ms = 1000;
    ck_assert_int_eq(sdb_gossip_new(&options, 0, &gossip), SDB_INVALID);
    ck_assert_str_eq(sdb_errmsg(), "gossip option probe_timeout_ms must be at most 999, got 1000");
    options = base_options();
    options.max_members = 4;
    gossip = new_group(options, 4);
    ck_assert_int_eq(sdb_gossip_set_metadata(gossip, (sdb_slice){large, sizeof large}), SDB_LIMIT);
    MUST(sdb_gossip_set_metadata(gossip, (sdb_slice){large, sizeof large - 1}));
    ck_assert_int_eq(spread(gossip, record_of(5, SDB_GOSSIP_ALIVE, 1, 0)), SDB_LIMIT);
    MUST(spread(gossip, record_of(4, SDB_GOSSIP_DEAD, 1, 0)));
    MUST(spread(gossip, record_of(5, SDB_GOSSIP_ALIVE, 1, 0)));
    ck_assert_int_eq(sdb_gossip_find(gossip, 4, &(sdb_gossip_member){0}), SDB_NOTFOUND);
    ck_assert_int_eq(spread(gossip, record_of(3, SDB_GOSSIP_DEAD, UINT64_MAX, 0)), SDB_CORRUPT);
    sdb_gossip_leave(gossip, 0);
    for (size_t size = 0; size < 500; size++)
        ck_assert_int_eq(sdb_gossip_receive(gossip, 0, (sdb_slice){last_sent, size}), SDB_CORRUPT);
    ck_assert_int_eq(sdb_gossip_join(gossip, SLICE("b")), SDB_INVALID);
    ck_assert_str_eq(sdb_gossip_state_name(member(gossip, 1).state), "left");
    sdb_gossip_free(gossip);
}

START_TEST(a_message_has_the_documented_bytes)
{
    static const uint8_t expected[] = {
        1, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,    0, 0,   0,   0,  0, 0, 0, 0, 0, /* header */
        0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 2, 0, 0xad, 2, 'a', 'h', 'i'};
    sdb_gossip_options options = base_options();
    sdb_gossip *gossip;

    options.incarnation = 300;
    options.metadata = SLICE("hi");
    gossip = new_group(options, 0);
    MUST(sdb_gossip_join(gossip, SLICE("b")));
    ck_assert_uint_eq(last_size, sizeof expected);
    ck_assert_mem_eq(last_sent, expected, sizeof expected);
    sdb_gossip_free(gossip);
}

static void *resize_until_empty(void *context, void *memory, size_t size)
{
    (void)context;
    if (!size) {
        free(memory);
        return NULL;
    }
    if (!allocations_left) return NULL;
    allocations_left--;
    return realloc(memory, size);
}

START_TEST(every_allocation_may_fail)
{
    const sdb_allocator allocator = {resize_until_empty, NULL};
    sdb_gossip_options options = base_options();
    sdb_status status = SDB_NOMEM;

    options.allocator = &allocator;
    for (size_t allowed = 0; status != SDB_OK; allowed++) {
        sdb_gossip *gossip = NULL;

        allocations_left = allowed;
        status = sdb_gossip_new(&options, 0, &gossip);
        if (status == SDB_OK) status = sdb_gossip_set_metadata(gossip, SLICE("m"));
        if (status == SDB_OK)
            status = tell(gossip, (struct gossip_header){.type = GOSSIP_SYNC},
                          record_of(3, SDB_GOSSIP_ALIVE, 1, 0));
        ck_assert(status == SDB_OK || status == SDB_NOMEM);
        for (uint64_t now_ms = 0; gossip && now_ms < 99000; now_ms += 500)
            sdb_gossip_tick(gossip, now_ms);
        sdb_gossip_free(gossip);
    }
}

static void count_election_message(void *context, uint64_t to, sdb_slice bytes)
{
    (void)context;
    (void)to;
    (void)bytes;
    sent_count++;
}

START_TEST(an_election_follows_only_listed_members)
{
    const sdb_election_options options = {sizeof options, 5, .send = count_election_message};
    const sdb_slice announcement = SLICE("\1\2\11\0\0\0\0\0\0\0");
    const uint64_t ids[] = {2, 5, 2, 9, 0};
    sdb_election *election;

    MUST(sdb_election_new(&options, 0, &election));
    MUST(sdb_election_receive(election, 0, announcement));
    ck_assert(sdb_election_coordinator(election) == 0 && sdb_election_deadline(election) == 2000);
    ck_assert_int_eq(sdb_election_set_members(election, 0, ids, 5), SDB_INVALID);
    MUST(sdb_election_set_members(election, 0, ids, 4));
    ck_assert_int_eq(sdb_election_receive(election, 0, SLICE("\1\2\11")), SDB_CORRUPT);
    MUST(sdb_election_receive(election, 0, announcement));
    ck_assert_uint_eq(sdb_election_coordinator(election), 9);
    sent_count = 0;
    MUST(sdb_election_set_members(election, 0, ids, 3));
    ck_assert(sdb_election_coordinator(election) == 5 && sent_count == 1);
    sdb_election_free(election);
}

static void add_core_cases(TCase *cases)
{
    tcase_add_test(cases, the_newest_record_wins_in_any_order);
    tcase_add_test(cases, only_independent_accusers_shorten_a_suspicion);
    tcase_add_test(cases, an_accused_member_refutes_and_doubts_its_own_health);
    tcase_add_test(cases, limits_and_bad_input_are_refused);
    tcase_add_test(cases, a_message_has_the_documented_bytes);
    tcase_add_test(cases, every_allocation_may_fail);
    tcase_add_test(cases, an_election_follows_only_listed_members);
}

int main(void)
{
    static const struct {
        const char *name;
        void (*add)(TCase *cases);
    } parts[] = {{"core", add_core_cases}, {"swarm", add_swarm_cases}, {"scale", add_scale_cases}};
    Suite *suite = suite_create("gossip");

    gossip_seed = suite_seed("test_gossip", 1);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        TCase *cases = tcase_create(parts[i].name);

        tcase_set_timeout(cases, suite_count(120, 3600));
        parts[i].add(cases);
        suite_add_tcase(suite, cases);
    }
    return suite_run(suite);
}
