/* SPDX-License-Identifier: Apache-2.0 */
/* differences.h: notes on where a run differs from the same command line in db_bench. */
#ifndef SDB_BENCH_DRIVER_DIFFERENCES_H
#define SDB_BENCH_DRIVER_DIFFERENCES_H

#include <stdio.h>

#include "bench/driver/bench_flags.h"

/* Prints a note on standard error, and adds it to `notes` as a line. */
void bench_note(FILE *notes, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Notes the flags that have no counterpart, and each flag or workload with another meaning. */
void bench_note_differences(FILE *notes, const bench_flags *flags);

#endif
