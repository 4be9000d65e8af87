/* SPDX-License-Identifier: Apache-2.0 */
/* processors.h: how many processors this process can keep busy. Any thread. */
#ifndef SDB_ENGINE_BASE_PROCESSORS_H
#define SDB_ENGINE_BASE_PROCESSORS_H

#include <stdint.h>

/*
 * The processors in the process's affinity mask, or its cgroup's CPU quota if that is lower; at
 * least 1. The quota is read at most once a second.
 */
unsigned sdb__processor_count(void);

/* The quota in processors, rounded up; UINT64_MAX without one. `root` is "" except in tests. */
uint64_t sdb__cgroup_processor_limit(const char *root);

#endif
