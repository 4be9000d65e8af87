/* SPDX-License-Identifier: Apache-2.0 */
/* backoff.h: the backoff of retry.c, for callers that store their own count of attempts. */
#ifndef SDB_ENGINE_GUARD_BACKOFF_H
#define SDB_ENGINE_GUARD_BACKOFF_H

#include <stdint.h>

/* `first`, doubled for each failure after the first, and at most `max`. Any unit of time works. */
uint64_t sdb__retry_backoff(uint64_t first, uint64_t max, uint64_t failures);

#endif
