/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_flags.h: the flags of db_bench that the benchmark does not obey. */
#ifndef SDB_BENCH_DRIVER_FOREIGN_FLAGS_H
#define SDB_BENCH_DRIVER_FOREIGN_FLAGS_H

#include <stdbool.h>

/* If ignoring the flag would change what a run means, returns its only safe value. Else NULL. */
const char *bench_foreign_flag_default(const char *name);

/* Whether a flag without such a value is accepted, with a note that it has no effect. */
bool bench_foreign_flag_is_inert(const char *name);

#endif
