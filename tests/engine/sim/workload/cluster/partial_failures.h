/* SPDX-License-Identifier: Apache-2.0 */
/* partial_failures.h: faults after which a member works in part. The supervisor injects them. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_PARTIAL_FAILURES_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_PARTIAL_FAILURES_H

#include <stdint.h>

/* No link that drops large segments passes more. */
enum { SMALL_SEGMENT_BYTES = 1400 };

/* The members of a cluster that can still get writes through, if there is no other fault. */
enum survivors { SURVIVORS_NONE, SURVIVORS_OTHERS, SURVIVORS_ALL };

/* Begins a failure of a random kind at a member. It spares the supervisor's new connections. */
enum survivors inject_partial_failure(unsigned machine, uint64_t ns);
/* Closes the stalled clients whose time is up. */
void tend_partial_failures(void);
/* Ends the stalled outputs. sim_network_heal ends the other failures. */
void end_partial_failures(void);

#endif
