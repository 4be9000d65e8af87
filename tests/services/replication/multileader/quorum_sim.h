/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quorum_sim.h: leaderless members on a simulated network, driven by one seed.
 *
 * A member's unsynced writes are an open transaction on a database in memory. A sync commits it and
 * releases the messages that waited, and a crash aborts it.
 */
#ifndef SDB_TESTS_SERVICES_REPLICATION_MULTILEADER_QUORUM_SIM_H
#define SDB_TESTS_SERVICES_REPLICATION_MULTILEADER_QUORUM_SIM_H

#include <sdb/quorum.h>

#include "tests/services/replication/multileader/multileader_cases.h"

enum { SIM_MEMBERS = 5, SIM_TIMEOUT_MS = 200, SIM_NEVER_MS = 1000000000 };

struct sim_member {
    sdb_quorum *quorum; /* NULL while it is down */
    sdb_db *db;
    sdb_keyspace *storage;
    sdb_txn *unsynced;
    struct sim_packet *held;
    uint64_t tick_ms, skew_ms;
};

struct quorum_sim {
    sdb_quorum_options options; /* for the next start */
    uint64_t random;
    void (*report)(struct quorum_sim *sim, const sdb_quorum_result *result);
    unsigned fault_percent;             /* of messages: each of lost, repeated and long delayed */
    bool cut[SIM_MEMBERS][SIM_MEMBERS]; /* by sender and receiver */

    struct sim_member members[SIM_MEMBERS];
    struct sim_packet *in_flight;
    uint64_t now_ms, trace; /* the hash of all delivered messages and their times */
};

/* Starts options.member_count members. The first three fields must be set. */
void sim_open(struct quorum_sim *sim);
void sim_close(struct quorum_sim *sim);
void sim_start(struct quorum_sim *sim, unsigned member);
void sim_crash(struct quorum_sim *sim, unsigned member);
sdb_status sim_step(struct quorum_sim *sim, unsigned member, sdb_quorum_event event);
void sim_run(struct quorum_sim *sim, uint64_t duration_ms);

#endif
