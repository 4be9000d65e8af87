/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tunable.h: thresholds that the simulator lowers, so that a small workload reaches rare paths.
 *
 *     #define LARGE_COMMIT_OPS TUNABLE("large_commit_ops", 16384, 16)
 *
 * In a normal build this is the constant 16384. In a simulated run it is a value from 16 to 16384,
 * the same in all processes. The code must be correct for each of them.
 */
#ifndef SDB_ENGINE_PLATFORM_TUNABLE_H
#define SDB_ENGINE_PLATFORM_TUNABLE_H

#ifdef SDB_SIMULATED
int sim_tunable(const char *name, int normal, int min);

#define TUNABLE(name, normal, min)                                                                 \
    __extension__({                                                                                \
        static int chosen_;                                                                        \
        chosen_ ? chosen_ : (chosen_ = sim_tunable(name, normal, min));                            \
    })
#else
#define TUNABLE(name, normal, min) (normal)
#endif

#endif
