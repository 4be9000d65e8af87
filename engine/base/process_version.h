/* SPDX-License-Identifier: Apache-2.0 */
/*
 * process_version.h: a counter of the events that any SQL connection of the process must notice.
 *
 * It is raised in the child of a fork(), and whenever a transaction may see another schema than
 * before. Only libsdb itself can read it.
 */
#ifndef SDB_ENGINE_BASE_PROCESS_VERSION_H
#define SDB_ENGINE_BASE_PROCESS_VERSION_H

#include <stdatomic.h>
#include <stdint.h>

extern __attribute__((visibility("hidden"))) _Atomic uint64_t sdb__process_version;

static inline uint64_t process_version(void)
{
    return atomic_load(&sdb__process_version);
}

/* Returns the new value. It is async-signal-safe. */
static inline uint64_t process_version_raise(void)
{
    return atomic_fetch_add(&sdb__process_version, 1) + 1;
}

#endif
