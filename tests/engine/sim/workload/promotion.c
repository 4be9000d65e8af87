/* SPDX-License-Identifier: Apache-2.0 */
/*
 * promotion.c: promotes the first replica at the end of a run, while its primary writes.
 *
 * The primary puts numbered keys until it is fenced. If the two can reach each other, the successor
 * must have every acknowledged key, and the primary must refuse each write that begins after the
 * promotion. Across a partition, the successor must have a prefix of the keys, and the fence must
 * arrive when the partition ends. The successor must then accept writes, and match all models.
 */
#include <inttypes.h>
#include <sdb/client.h>

#include "tests/engine/sim/workload/replicated.h"

#define PROMOTION_NS (120 * SIM_SECOND)
#define PARTITION_NS (7 * SIM_SECOND) /* the successor waits 5 s for the primary */

enum { SUCCESSOR_MACHINE = DATABASE_MACHINE + 1, BURST_WRITES = 8 };

struct promotion {
    uint64_t acknowledged; /* the primary's keys are the numbers below it */
    bool is_partitioned, is_promoted, is_fenced, is_verified;
};

/* ---- the old primary ---- */

static void write_until_fenced(struct promotion *promotion, struct client *client)
{
    sdb_keyspace *keyspace = find_keyspace(client, PROBE_KEYSPACE);

    for (uint64_t left = sim_scale(1, BURST_WRITES); keyspace && left; left--) {
        const bool is_too_late = promotion->is_promoted && !promotion->is_partitioned;
        const uint64_t number = promotion->acknowledged;
        const sdb_status status =
            sdb_put(NULL, keyspace, slice_of(&number, sizeof number), slice_of("", 0));

        promotion->is_fenced = status == SDB_READONLY;
        if (promotion->is_fenced || !succeeds(client, "sdb_put", status)) return;
        if (is_too_late) sim_fail("%s accepts a write after its replica's promotion", client->name);
        promotion->acknowledged++;
        sim_sleep(sim_scale(SIM_US, 20 * SIM_MS));
    }
}

/* ---- the successor ---- */

static void promote(sdb_replica *replica)
{
    char url[ADDRESS_BYTES];
    sdb_client *http;

    if (replica) {
        REQUIRE(sdb_replica_promote(replica, 0));
        return;
    }
    REQUIRE(sdb_client_open(format_address("http://", SUCCESSOR_MACHINE, HTTP_PORT, url), NULL,
                            &http));
    REQUIRE(sdb_client_call(http, "POST", "/v1/replica/promote", slice_of("", 0), NULL));
    sdb_client_close(http);
}

static bool verify_successor(const struct promotion *promotion, struct client *client)
{
    sdb_keyspace *keyspace = find_keyspace(client, PROBE_KEYSPACE);
    bool has_gap = false;

    for (uint64_t number = 0; keyspace && number < promotion->acknowledged; number++) {
        char room[1];
        size_t size;
        const sdb_slice key = slice_of(&number, sizeof number);
        const sdb_status status =
            CALL(client, sdb_get_copy(keyspace, key, room, sizeof room, &size));

        if (status < 0) return false;
        if (status == SDB_OK ? has_gap : !promotion->is_partitioned)
            sim_fail("%s: key %" PRIu64 " of the old primary's %" PRIu64 " %s", client->name,
                     number, promotion->acknowledged, has_gap ? "follows a lost one" : "is lost");
        has_gap |= status != SDB_OK;
    }
    return keyspace &&
           SUCCEEDS(client, sdb_put(NULL, keyspace, slice_of("new", 3), slice_of("", 0))) &&
           verify_models(client, next_moment());
}

void take_part_in_promotion(struct client *client, sdb_replica *replica)
{
    struct promotion *promotion = world->promotion;

    if (sim_machine_self() == DATABASE_MACHINE && !promotion->is_fenced)
        write_until_fenced(promotion, client);
    if (sim_machine_self() != SUCCESSOR_MACHINE || promotion->is_verified) return;
    if (!promotion->is_promoted) {
        sim_sleep(sim_scale(SIM_MS, 200 * SIM_MS));
        promote(replica);
        promotion->is_promoted = true;
    }
    if (promotion->is_fenced) promotion->is_verified = verify_successor(promotion, client);
}

/* ---- the supervisor ---- */

void run_promotion(struct nemesis *nemesis)
{
    struct promotion *promotion = world->promotion = sim_allocate(sizeof *promotion);
    const uint64_t end_ns = sim_now_ns() + PROMOTION_NS;

    promotion->is_partitioned = sim_flag("partitioned_promotion", 25);
    if (promotion->is_partitioned) {
        sim_network_cut(DATABASE_MACHINE, SUCCESSOR_MACHINE, PARTITION_NS);
        sim_network_cut(SUCCESSOR_MACHINE, DATABASE_MACHINE, PARTITION_NS);
    }
    while (!promotion->is_verified) {
        if (sim_now_ns() > end_ns)
            sim_fail("although there are no faults, %s",
                     !promotion->is_promoted ? "the promotion does not end"
                     : promotion->is_fenced  ? "the successor cannot be used"
                                             : "the old primary is not fenced");
        nemesis_tend(nemesis);
        sim_sleep(20 * SIM_MS);
    }
    sim_count("promotions");
}
