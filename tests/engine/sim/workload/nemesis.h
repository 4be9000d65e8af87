/* SPDX-License-Identifier: Apache-2.0 */
/* nemesis.h: keeps the clients running, and injects the faults that the seed has chosen. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_NEMESIS_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_NEMESIS_H

#include "tests/engine/sim/workload/world.h"

/* A place for a client, whose processes follow each other. */
struct participant {
    char name[16];
    unsigned machine;
    struct sim_process *process; /* NULL while it waits for its restart */
    struct client client;
    bool is_starting; /* it is not ready for faults yet */
    bool is_idle; /* it has done its work and its probe */
    uint64_t restart_ns, faults_end_ns, full_disk_end_ns;
};

struct nemesis {
    struct participant participants[CLIENTS_MAX];
    unsigned count;
    void (*start)(struct participant *participant, unsigned number); /* sets `process` */
    void (*run_outage)(struct nemesis *nemesis); /* optional; once, in place of other faults */
};

/* Restarts the clients that have ended, and ends the faults whose time is up. */
void nemesis_tend(struct nemesis *nemesis);
/* Returns when the clients have done their steps. They are still working. */
void nemesis_run(struct nemesis *nemesis);
/* Ends the faults that last for a time. */
void nemesis_end_faults(struct nemesis *nemesis);
/* Records a fault of these kinds, which ends within `ns`. */
void note_fault(unsigned kinds, uint64_t ns);
/* Kills all clients, by power loss if the run has that. */
void nemesis_crash_all(struct nemesis *nemesis);
/* Ends all faults, begins PHASE_PROBE, and waits until each client is idle or gone. */
void nemesis_calm_down(struct nemesis *nemesis);

/* NULL is allowed. */
void await_process(struct sim_process *process);

#endif
