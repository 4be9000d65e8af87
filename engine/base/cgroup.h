/* SPDX-License-Identifier: Apache-2.0 */
/* cgroup.h: reads the limits of this process's control group, v1 or v2. Any thread. */
#ifndef SDB_ENGINE_BASE_CGROUP_H
#define SDB_ENGINE_BASE_CGROUP_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the limit that one group sets, or UINT64_MAX. */
typedef uint64_t (*cgroup_limit_fn)(const char *folder, bool is_v2);

/*
 * The lowest limit of the process's group and its ancestors; UINT64_MAX if there is none. Reads
 * ROOT/proc/self/cgroup and the standard mount points below ROOT/sys/fs/cgroup.
 */
uint64_t sdb__cgroup_lowest(const char *root, const char *controller, cgroup_limit_fn limit_in);

/* The word at `index` of a file, if it is a positive number. Anything else gives UINT64_MAX. */
uint64_t sdb__cgroup_number(const char *folder, const char *file, unsigned index);

#endif
