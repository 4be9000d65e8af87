/* SPDX-License-Identifier: Apache-2.0 */
/* planted_faults.h: tests of the simulator's own reports. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_PLANTED_FAULTS_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_PLANTED_FAULTS_H

#include <stdbool.h>

/* Returns false, and does nothing, unless the command line sets the knob `planted_fault`. */
bool run_planted_fault(void);

#endif
